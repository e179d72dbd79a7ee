//! The commands that plan a new mapping.

pub(super) mod bootstrap;
pub(super) mod decommission;
pub(super) mod rebalance;
pub(super) mod replace;
