//! The conditions for clearing up after a client has deleted a container during its move.

use std::collections::BTreeMap;

use super::request::{Link, Permitted, RemoveFile};
use crate::plan::course::{Peers, has_quorum};
use crate::proxy::{ContainerId, DatabaseId, DirectoryRequest};
use crate::run::database::facts::Effect;

/// What was seen after a client had unlinked a container.
#[derive(Debug, Default)]
pub(in crate::run) struct Remains {
    /// The services that were seen without a file, or with a file that takes no writes.
    pub(in crate::run) dead: Peers,
    /// The services that were seen with a file that takes writes, each with its stored peers.
    pub(in crate::run) live: BTreeMap<String, Peers>,
}

/// What a move knows of the files of its deleted container.
#[derive(Debug, Default)]
pub(in crate::run) struct Leftovers {
    /// The last peers of the container.
    pub(in crate::run) peers: Peers,
    /// The source and the receiver, which a deletion can miss.
    pub(in crate::run) movers: Peers,
    /// The services that have got a copy from this run.
    pub(in crate::run) copied: Peers,
}

/// Removes the row of a container. It removes no file.
#[derive(Debug)]
pub(in crate::run) struct Unlink(());

impl Unlink {
    /// `replaced` is the row that the link was meant to replace.
    ///
    /// OpenIO links a container again if its deletion fails, and a client can create it anew. In both
    /// cases, some files take writes, on these services or on others. The file of a receiver proves
    /// nothing, since the deletion doesn't reach it. So `remains` doesn't have it as live.
    pub(in crate::run) fn check(replaced: &Peers, remains: &Remains) -> Option<Self> {
        let is_dead = has_quorum(replaced, |service| remains.dead.contains(service));
        if is_dead && remains.live.is_empty() { Some(Self(())) } else { None }
    }

    #[expect(clippy::unused_self, reason = "the request needs the permit")]
    pub(in crate::run) fn request(self, id: ContainerId) -> Permitted {
        let service_type = "meta2".to_owned();
        let request = DirectoryRequest::Unlink { reference: id.reference(), service_type };
        Permitted::new(DatabaseId::Container(id), Effect::Peers(Peers::new()), request)
    }
}

impl Link {
    /// Gives a container that was created anew its own services back. They are in use already, so this
    /// only ends the use of `row`, whose receiver has a copy of the deleted container.
    pub(in crate::run) fn to_recreated(row: &Peers, remains: &Remains) -> Option<Self> {
        let is_used = |peers: &Peers| {
            peers.is_disjoint(&remains.dead)
                && has_quorum(peers, |peer| remains.live.get(peer) == Some(peers))
        };
        let new = remains.live.values().find(|peers| is_used(peers))?;
        // If a file names the row, or a second list is in use, the files don't show the right peers.
        let is_rival = |peers: &Peers| peers == row || (peers != new && is_used(peers));
        if remains.live.values().any(is_rival) {
            return None;
        }
        Some(Self { old: row.clone(), new: new.clone(), old_master: None, kept: Peers::new() })
    }
}

impl RemoveFile {
    /// `row` is up to date. `gone` are the services that were seen without a file, or with an empty one.
    pub(in crate::run) fn of_deleted(
        service: &String,
        left: &Leftovers,
        row: &Peers,
        gone: &Peers,
    ) -> Option<Self> {
        let is_own_copy = left.copied.contains(service) && !left.peers.contains(service);
        // A lost row looks like a deletion. Only the files of the other peers tell the two apart.
        let mut others = &left.peers - &left.movers;
        if others.is_empty() {
            others.extend(left.peers.iter().filter(|peer| *peer != service).cloned());
        }
        let is_proven = row.is_empty() && !others.is_empty() && others.is_subset(gone);
        let is_unused_copy = is_own_copy && !row.contains(service);
        if is_proven || is_unused_copy { Some(Self { service: service.clone() }) } else { None }
    }
}
