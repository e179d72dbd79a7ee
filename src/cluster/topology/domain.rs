//! Domains: sites, racks, hosts and volumes.

use std::fmt;
use std::ops::Range;
use std::sync::Arc;

use crate::cluster::location::Level;
use crate::util::Shown;

/// A site, a rack, a host or a volume: all services with the same location down to a level.
///
/// Prints as the tokens that its services share, without the missing ones, or as `-` if all are
/// missing. [`Topology`](crate::Topology) has an example.
#[doc(alias = "failure domain")]
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Domain {
    pub(super) level: Level,
    /// Shared with the reports about the domain.
    pub(super) name: Arc<str>,
    pub(super) members: Range<usize>,
}

impl Domain {
    /// The level of the domain.
    #[must_use]
    pub const fn level(&self) -> Level {
        self.level
    }

    /// The tokens that its services share, separated by dots.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    pub(crate) fn shared_name(&self) -> Arc<str> {
        Arc::clone(&self.name)
    }

    /// The range of its services in [`Topology::by_location`](crate::Topology::by_location), which
    /// is never empty.
    ///
    /// [`Topology::members`](crate::Topology::members) returns the services.
    #[must_use]
    pub fn members(&self) -> Range<usize> {
        self.members.clone()
    }
}

impl fmt::Display for Domain {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&Shown(&self.name).to_string())
    }
}
