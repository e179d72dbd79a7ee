//! The operations that make a mapping or a plan, and the file with their options.

mod bootstrap;
mod decommission;
mod prepared;
mod readdress;
mod rebalance;
mod replace;
mod rules_file;

pub use bootstrap::{BootstrapError, BootstrapOptions};
pub use decommission::{DecommissionError, Stuck};
pub use prepared::Prepared;
pub use readdress::ReaddressError;
pub use replace::ReplaceError;
pub use rules_file::{Degradation, RulesFile, RulesFileError};

pub(crate) use rules_file::{names, whole};
