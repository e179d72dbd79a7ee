//! Plans in which the caller names the successor of a service: another service, or a new address.

// The order is that of the methods on the page of `PrefixMapping`.
mod replace;

mod readdress;

pub use readdress::ReaddressError;
pub use replace::{ReplaceError, ReplaceOptions};

pub(crate) use replace::same_restrictions;
