//! What a job remembers of its own requests.

use std::collections::{BTreeMap, BTreeSet};

use super::trail::Trails;
use crate::plan::course::Peers;
use crate::proxy::History;
use crate::run::report::{Damage, NewerTable};

/// What a job knows from its own requests, and no look shows.
#[derive(Debug, Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "each is an event of its own")]
pub(in crate::run) struct Memory {
    /// The copies that it has sent, by receiver.
    pub(in crate::run) copies: BTreeMap<String, Copied>,
    /// The source of the latest copy or fetch. Its file has passed the check if the heir has it.
    pub(in crate::run) checked: Option<String>,
    /// The services whose files are known to have passed.
    pub(in crate::run) passed: Peers,
    /// The latest fetch, until a look shows its result.
    pub(in crate::run) fetching: Option<Succession>,
    /// Whether the source of that fetch had stored peers that end its election. It can then leave at any time.
    pub(in crate::run) is_source_ending: bool,
    /// Whether it has seen the signs of a change with at least four peers.
    pub(in crate::run) had_fourth_peer: bool,
    /// What the election log of each peer has shown.
    pub(in crate::run) trails: Trails,
    /// The logs of the looks that have found no master.
    pub(in crate::run) masterless_logs: BTreeMap<String, History>,
    /// Whether it has put a dropped witness back into the row.
    pub(in crate::run) has_linked_witness: bool,
    /// The peers that it has told to fetch since its latest link.
    pub(in crate::run) heirs: Peers,
    /// For each peer that has accepted such a request: the master at that time.
    pub(in crate::run) sources: BTreeMap<String, String>,
    /// The services that were seen to have fetched a file.
    pub(in crate::run) fetchers: Peers,
    /// The peers that have renamed their files.
    pub(in crate::run) renamed: Peers,
    /// The other services that have renamed an old file, which says nothing about the files of the peers.
    pub(in crate::run) renamed_outside: Peers,
    /// The services that have failed to send or to remove their files.
    pub(in crate::run) refused: Peers,
    /// The services of the row that were seen with a file.
    pub(in crate::run) holders: Peers,
    /// The services that were current peers when they were last read, and have answered ever since.
    pub(in crate::run) current: Peers,
    /// The highest version that a majority was seen with.
    pub(in crate::run) writes: u64,
    /// Whether it has noticed that a client has deleted the container.
    pub(in crate::run) was_deleted: bool,
    /// Whether it has named a receiver in the database.
    pub(in crate::run) has_announced: bool,
    /// What the directory records.
    pub(in crate::run) damage: Option<Damage>,
    /// Services with kept copies that the database doesn't name yet.
    pub(in crate::run) kept: Peers,
    /// The stray files that were seen to be newer than the master, by service.
    pub(in crate::run) newer: BTreeMap<String, NewerTable>,
    /// The services whose stray files belong to an earlier container with this name.
    pub(in crate::run) earlier: Peers,
    /// The dropped services whose files are kept since no master was a witness.
    pub(in crate::run) kept_after_restarts: Peers,
    /// For each service whose copy it has read: the lists of peers that the service had then, and
    /// those that were stored since. A service that goes silent returns with one of them.
    pub(in crate::run) lists: BTreeMap<String, BTreeSet<Peers>>,
    /// The row that it has linked, or that the directory has confirmed.
    pub(in crate::run) confirmed: Option<Peers>,
    pub(in crate::run) raise: Raise,
    /// The number of failures so far. Each attempt takes another survivor or candidate.
    pub(in crate::run) attempts: usize,
}

/// A check of the file of `source`, which `heir` causes by fetching that file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::run) struct Succession {
    pub(in crate::run) source: String,
    pub(in crate::run) heir: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::run) enum Copied {
    Done,
    /// It ran out of time. `overwrites` says whether the receiver had a file before.
    Slow {
        overwrites: bool,
    },
}

/// Whether the job has raised the version of the master. The writes of a single replica raise none.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(in crate::run) enum Raise {
    /// Not since the latest copy or change of the peers.
    #[default]
    Due,
    Done,
    /// OpenIO 4 has no request for it.
    Impossible,
}

impl Memory {
    /// Whether the directory names these kept copies. It doesn't name a file that a look has found.
    pub(in crate::run) fn is_recorded(&self, services: &Peers) -> bool {
        let was_found = |service| {
            self.newer.contains_key(service)
                || self.earlier.contains(service)
                || self.kept_after_restarts.contains(service)
        };
        services.is_subset(&self.kept) && !services.iter().any(was_found)
    }

    pub(super) fn can_raise(&self) -> bool {
        self.raise != Raise::Impossible
    }

    /// Called before a request after which a copy can have the version of the master again.
    pub(in crate::run) fn forget_raise(&mut self) {
        if self.raise == Raise::Done {
            self.raise = Raise::Due;
        }
    }
}
