//! More about the operations that make a mapping or a plan: replacements, the reasons why a
//! decommission fails, and the input of your own strategy.
//!
//! The operations are methods of [`PrefixMapping`](crate::PrefixMapping).

// The order is that of the methods on the page of `PrefixMapping`.
pub(crate) mod bootstrap;

mod rebalance;

pub(crate) mod decommission;

pub(crate) mod replace;

mod readdress;

pub use crate::planner::{Candidate, Freed};
pub use decommission::Stuck;
pub use readdress::ReaddressError;
pub use replace::{ReplaceError, ReplaceOptions};

pub(crate) use bootstrap::BootstrapError;
pub(crate) use decommission::DecommissionError;
