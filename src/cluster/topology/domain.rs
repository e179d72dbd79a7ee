//! Domains: the sites, racks, hosts and volumes of a topology.

use std::fmt;
use std::ops::Range;
use std::sync::Arc;

use crate::cluster::location::{Level, Location};
use crate::util::Shown;

/// A site, a rack, a host or a volume: all services with the same location down to a level.
///
/// Prints as the tokens that its services share, without the missing ones, or as `-` if all are
/// missing.
#[doc(alias = "failure domain")]
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Domain {
    level: Level,
    /// Shared with the reports about the domain.
    name: Arc<str>,
    members: Range<usize>,
}

impl Domain {
    /// Creates the domain of a level around a location. `members` is the range of its services.
    pub(super) fn new(level: Level, location: &Location, members: Range<usize>) -> Self {
        let shared_levels = &Level::ALL[..=level.index()];
        let tokens: Vec<_> =
            shared_levels.iter().filter_map(|&shared| location.token(shared)).collect();
        let name = if tokens.is_empty() { "-".to_owned() } else { tokens.join(".") };
        Self { level, name: name.into(), members }
    }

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
