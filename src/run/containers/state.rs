//! What the tasks of a run on containers share.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::num::NonZeroU32;
use std::time::Duration;

use super::container::Container;
use super::event::{Event, IndexFault};
use super::services::Listed;
use crate::cluster::{Base, Digits};
use crate::plan::course::Peers;
use crate::proxy::{ContainerId, Index, IndexEntry, LinkedService};
use crate::run::engine;
use crate::run::job::Files;
use crate::run::report::{Damage, Hindrance};

pub(super) type State = engine::State<Containers>;
pub(super) type Handle = engine::Handle<Containers>;

pub(super) type List = Box<dyn Iterator<Item = Container> + Send>;

#[derive(Default)]
pub(super) struct Containers {
    /// The containers that the caller has named, until the main task takes them.
    pub(super) list: Option<List>,
    /// The digits of the namespace, from the checks on.
    pub(super) digits: Option<Digits>,
    pub(super) is_dry: bool,
    pub(super) rate: Option<NonZeroU32>,
    /// The start of the run, in seconds since 1970.
    pub(super) time: u64,
    /// The events that the caller has yet to take.
    pub(super) events: VecDeque<Event>,
    /// The number of containers that tasks work on.
    pub(super) active: usize,
    /// The references of the active containers whose ID is known.
    pub(super) references: BTreeMap<ContainerId, Known>,
    /// The latest comparisons of bases.
    pub(super) compared: BTreeMap<Base, Comparison>,
    /// The start of the latest complete flush of the proxies. Only a move flushes.
    pub(super) flushed: Option<Duration>,
    /// The meta2 services of the conscience.
    pub(super) services: Listed,
    /// The receivers that have refused a copy.
    pub(super) refusing: Peers,
    /// The rdir services of the conscience.
    pub(super) rdirs: Listed,
    /// The replicas of the index of each meta2 service that was looked up.
    pub(super) indexes: BTreeMap<String, Assignment>,
    pub(super) index_faults: BTreeSet<IndexFault>,
    /// Whether the run fills an index whose replicas are all lost.
    pub(super) creates_index: bool,
    /// The rdir services that have not answered, by their addresses.
    pub(super) failed_rdirs: BTreeMap<String, FailedRdir>,
    /// Deleted containers whose entries are to be removed. Only the index still has their names.
    pub(super) nameless: BTreeSet<ContainerId>,
}

/// A comparison that has found all replicas of a base up to date.
pub(super) struct Comparison {
    pub(super) services: Peers,
    pub(super) began: Duration,
    pub(super) ended: Duration,
}

/// The replicas of an index, or the reason why they are unknown.
#[derive(Clone)]
pub(super) struct Assignment {
    pub(super) replicas: Result<Vec<Index>, Hindrance>,
    pub(super) read: Duration,
}

/// An rdir service that isn't asked for a while.
#[derive(Clone)]
pub(super) struct FailedRdir {
    pub(super) until: Duration,
    /// The result of each request until then.
    pub(super) failure: Hindrance,
}

/// The files of a row, as a task has seen them.
#[derive(Debug, Clone)]
pub(super) struct SeenFiles {
    pub(super) files: Files,
    /// By the clock of the task.
    pub(super) time: Duration,
}

/// A claim, as a property of the reference.
#[derive(Debug, Clone)]
pub(super) struct StoredClaim {
    pub(super) key: String,
    pub(super) value: String,
}

/// What a run knows of the reference of a container.
#[derive(Debug, Clone, Default)]
pub(super) struct Known {
    /// `ACCOUNT/NAME`.
    pub(super) name: Option<String>,
    pub(super) links: Vec<LinkedService>,
    /// The services of its base.
    pub(super) meta1: Peers,
    /// A service of its base that doesn't answer.
    pub(super) silent_meta1: Option<String>,
    /// The time at which the links were read from a base that was up to date.
    pub(super) read: Option<Duration>,
    /// The files of the row when the container was admitted.
    pub(super) files: Option<SeenFiles>,
    /// The creation time that its file had then.
    pub(super) created: Option<String>,
    pub(super) kept: Peers,
    pub(super) damage: Option<Damage>,
    /// The claim, while a move has stored one.
    pub(super) claim: Option<StoredClaim>,
    /// Whether the move has deleted that claim before its last request.
    pub(super) is_released: bool,
    /// Whether a deletion has removed that claim.
    pub(super) was_deleted: bool,
    /// The rows that links may have stored since the claim was last seen, each with the row before.
    pub(super) unchecked_links: BTreeMap<Peers, Peers>,
    /// The row after which the proxies were last flushed for this container.
    pub(super) flushed_row: Peers,
    /// The entries that a move has to add before it removes its old file.
    pub(super) arrival: Option<Arrival>,
    /// The services whose indexes have got these entries.
    pub(super) indexed: Peers,
}

/// A container that moves from one service into the indexes of others.
#[derive(Debug, Clone)]
pub(super) struct Arrival {
    pub(super) from: String,
    pub(super) services: Peers,
    pub(super) entry: IndexEntry,
}

impl Containers {
    pub(super) fn base_of(&self, id: ContainerId) -> Base {
        id.base(self.digits.unwrap_or(Digits::MAX))
    }

    pub(super) fn reference(&mut self, id: ContainerId) -> &mut Known {
        self.references.entry(id).or_default()
    }
}

impl Known {
    pub(super) fn row(&self) -> Peers {
        self.links.iter().map(|link| link.host.clone()).collect()
    }
}
