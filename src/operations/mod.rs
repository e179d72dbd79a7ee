//! The operations that make a mapping or a plan, and the file with their options.

// The order is that of the methods on the page of `PrefixMapping`.
mod bootstrap;

mod rebalance;

mod decommission;

mod replace;

mod readdress;
mod rules_file;

pub use bootstrap::{BootstrapError, BootstrapOptions};
pub use decommission::{DecommissionError, Stuck};
pub use readdress::ReaddressError;
pub use replace::{ReplaceError, ReplaceOptions};
pub use rules_file::{Degradation, RulesFile, RulesFileError};

pub(crate) use replace::same_restrictions;
pub(crate) use rules_file::{level_named, names, texts, truth, unquoted, whole};
