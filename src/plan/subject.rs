//! The namespace and the mapping that a plan applies to.

use super::Plan;
use crate::cluster::Digits;

/// # Namespace and mapping
impl Plan {
    /// Returns the plan with the name of its namespace, which its file then has. Plans that are
    /// made from this one don't have the name.
    pub fn with_namespace(mut self, namespace: &str) -> Self {
        self.namespace = if namespace.is_empty() { None } else { Some(namespace.into()) };
        self
    }

    /// The name from [`Plan::with_namespace`].
    #[must_use]
    pub fn namespace(&self) -> Option<&str> {
        self.namespace.as_deref()
    }

    /// The number of digits that name a base.
    #[must_use]
    pub const fn digits(&self) -> Digits {
        self.digits
    }

    /// The digest of the mapping that the plan applies to: its [`PrefixMapping::digest`](crate::PrefixMapping::digest).
    #[must_use]
    pub const fn digest(&self) -> u64 {
        self.before
    }

    /// The digest of the mapping after the plan.
    #[must_use]
    pub const fn digest_afterwards(&self) -> u64 {
        self.after
    }

    /// The service IDs that the mapping named when the plan was made, each with the address that
    /// the plan uses instead; ascending. The plan also applies to a mapping with these IDs.
    pub fn replaced_names(&self) -> impl ExactSizeIterator<Item = (&str, &str)> + Clone {
        self.aliases.iter().map(|(name, address)| (&**name, &**address))
    }
}
