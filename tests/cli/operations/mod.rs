//! The commands that check and plan.

mod bootstrap;
mod check;
mod decommission;
mod parity;
mod rebalance;
mod replace;
mod restrictions;
