//! Which copies cross sites. The planner, the order of changes and the senders share this rule.
//!
//! For traffic, a *site* is a domain of the [`traffic_level`](crate::Topology::traffic_level). So
//! the racks of a cluster with one site count as its sites.
//!
//! A service that leaves sends its own file if it is up, since any other file could replace a whole
//! one by a damaged one. Otherwise a peer sends, from the site of the receiver if possible.

/// Whether one copy crosses sites. `leaver` is the site of the service that leaves, if it is up.
/// `has_local_peer` tells whether a replica is up in the site of the receiver.
#[inline]
pub(crate) fn crosses_sites<S: Copy + PartialEq>(
    leaver: Option<S>,
    receiver: S,
    has_local_peer: impl FnOnce() -> bool,
) -> bool {
    match leaver {
        Some(site) => site != receiver,
        None => !has_local_peer(),
    }
}

/// The replicas that the sites of one base gain. Only replicas that are up count.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Gains {
    pub(crate) all: usize,
    /// Those in sites that had no replica.
    pub(crate) far: usize,
    /// The number that peers may send, since no service that is up leaves for them.
    pub(crate) from_peers: usize,
}

impl Gains {
    /// The number of copies that [cross sites](crosses_sites), if each new service replaces the
    /// best one.
    pub(crate) fn crossing_copies(self) -> usize {
        self.all.saturating_sub(self.from_peers).max(self.far)
    }
}
