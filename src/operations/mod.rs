//! The operations that make a mapping or a plan, and the file with their options.

mod bootstrap;
mod decommission;
mod naming;
mod numbers;
mod prepared;
mod readdress;
mod rebalance;
mod replace;
mod rules_file;
mod setup;
mod weights;

pub use bootstrap::{BootstrapError, BootstrapOptions};
pub use decommission::{DecommissionError, Stuck};
pub use naming::Naming;
pub use prepared::Prepared;
pub use readdress::ReaddressError;
pub use replace::ReplaceError;
pub use rules_file::{Degradation, RulesFile, RulesFileError};
pub use setup::Setup;

pub(crate) use rules_file::{names, whole};
pub(crate) use setup::read_cluster;
