//! The operations that make a mapping or a plan.

// The order is that of the methods on the page of `PrefixMapping`.
mod bootstrap;

mod rebalance;

mod decommission;

mod replace;

mod readdress;

pub use bootstrap::{BootstrapError, BootstrapOptions};
pub use decommission::{DecommissionError, Stuck};
pub use readdress::ReaddressError;
pub use replace::{ReplaceError, ReplaceOptions};

pub(crate) use replace::same_restrictions;
