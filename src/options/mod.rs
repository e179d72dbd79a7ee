//! The options of a rebalance and of a decommission.
//!
//! A plan records its options as its goal. So the options are not part of the operations: the code
//! that verifies a plan needs them, and must not use the planner.

mod data;
mod decommission;
mod rebalance;

pub use data::{DeadBases, MissingBases};
pub use decommission::{DecommissionOptions, Strategy};
pub use rebalance::RebalanceOptions;
