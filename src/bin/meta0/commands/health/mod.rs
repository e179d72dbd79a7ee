//! The commands that find problems, and their reports for monitors.

pub(super) mod audit;
pub(super) mod check;
pub(crate) mod monitor;
