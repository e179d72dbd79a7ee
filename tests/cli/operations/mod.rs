//! The commands that check and plan.

mod check;
mod decommission;
mod parity;
mod rebalance;
mod replace;
mod restrictions;
