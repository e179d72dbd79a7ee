//! What the tasks of a run on bases share: the mapping, the state of meta0, and the jobs.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::masterless::Masterless;
use crate::cluster::{Base, Digits};
use crate::mapping::PrefixMapping;
use crate::plan::course::Peers;
use crate::run::database::Fact;
use crate::run::database::permit::Link;
use crate::run::engine::{self, WaitFor};
use crate::run::job::Outcome;
use crate::run::mark::RunMark;
use crate::run::report::{Audit, Damage, Hindrance, Preview};

pub(super) type State = engine::State<Bases>;
pub(super) type Handle = engine::Handle<Bases>;

pub(super) struct Bases {
    /// The mapping that meta0 listed last.
    pub(super) mapping: PrefixMapping,
    pub(super) meta0: Meta0,
    pub(super) masterless: Masterless,
    pub(super) jobs: Jobs,
    /// For each base, the receivers that were seen to have loaded it.
    pub(super) loaded: BTreeMap<Base, Peers>,
    /// Whether the run carries out a plan.
    pub(super) may_link: bool,
    /// The time from which the free space has to be read again.
    pub(super) look_at_disks: Duration,
    /// The preview, until the caller takes it.
    pub(super) preview: Option<Preview>,
    pub(super) is_confirmed: bool,
    /// The bases that the preview has named as restored or starting empty, ascending. Without a
    /// preview, any base may be.
    pub(super) abandoned: Option<Vec<Base>>,
    pub(super) without_files: EmptyBases,
    /// The search for files, if meta0 lists no base.
    pub(super) search: Search,
    /// What an audit has found so far.
    pub(super) audit: Audit,
}

/// What the jobs of a plan know of its bases without a file.
#[derive(Default, Clone, Copy)]
pub(super) enum EmptyBases {
    #[default]
    Unjudged,
    /// A job is reading the sample.
    Pending,
    Unused,
    Destroyed,
}

/// How far the next search for files goes.
#[derive(Debug, Clone, Copy, Default)]
pub(super) enum Search {
    /// Enough to name the cause of an empty list, or to repeat a search.
    #[default]
    Sample,
    /// Before a first link, since a namespace can have a single base in use.
    EveryBase,
}

/// What a run knows of the meta0 services.
#[derive(Default)]
pub(super) struct Meta0 {
    /// The time at which the meta0 services were asked for the mapping.
    pub(super) listed: Duration,
    /// Whether they were up to date then, and have not failed since.
    pub(super) is_known: bool,
    /// The meta0 services that have named each other as peers.
    pub(super) peers: Peers,
    /// A meta0 service that did not answer the latest comparison.
    pub(super) silent: Option<String>,
    /// Such a service that may still run.
    pub(super) hanging: Option<String>,
    /// The meta0 services that did not answer the latest attempt to compare them, even if it failed.
    pub(super) down: Peers,
    /// Whether a proxy has contradicted the mapping.
    pub(super) is_doubted: bool,
    /// Whether each meta0 service has dropped its cached list for a link, and has not been stale
    /// since.
    pub(super) is_renewed: bool,
    /// The marks that meta0 has shown last, by property.
    pub(super) marks: BTreeMap<String, RunMark>,
    /// The time to renew the mark of this run.
    pub(super) renew_mark_at: Duration,
    /// The mark of a run that has begun after this one. This run then sends no link.
    pub(super) rival: Option<RunMark>,
    /// What meta0 records of damaged files.
    pub(super) damage: BTreeMap<Base, Damage>,
}

/// The jobs that are under way, and the results of the others.
#[derive(Default)]
pub(super) struct Jobs {
    pub(super) active: BTreeSet<Base>,
    /// The jobs that wait for the next link.
    pub(super) links: Vec<WaitingLink>,
    /// The time since which the first of these jobs waits.
    pub(super) first_link: Duration,
    /// The results of links, by task.
    pub(super) linked: BTreeMap<usize, Result<(), Hindrance>>,
    /// The time at which a task last began, ended, or began to wait for a link.
    pub(super) last_event: Duration,
    /// For each base that the run has linked, the number of changes that its replicas were seen with.
    pub(super) made: BTreeMap<Base, usize>,
    /// The bases that are not as planned, or have old copies.
    pub(super) outcomes: BTreeMap<Base, Outcome>,
}

impl Jobs {
    /// The outcome of the latest job of a base, if that job is stuck.
    pub(super) fn stuck(&self, base: Base) -> Option<&Outcome> {
        self.outcomes.get(&base).filter(|outcome| outcome.hindrance.is_some())
    }
}

/// The part of a link for one base, and the task that waits for it.
pub(super) struct WaitingLink {
    pub(super) task: usize,
    pub(super) base: Base,
    pub(super) permit: Link,
}

impl Bases {
    pub(super) fn new(digits: Digits) -> Self {
        Self {
            mapping: PrefixMapping::new(digits),
            meta0: Meta0::default(),
            masterless: Masterless::default(),
            jobs: Jobs::default(),
            loaded: BTreeMap::new(),
            may_link: false,
            look_at_disks: Duration::ZERO,
            preview: None,
            is_confirmed: false,
            abandoned: None,
            without_files: EmptyBases::default(),
            search: Search::default(),
            audit: Audit::default(),
        }
    }
}

impl State {
    /// The services that meta0 names for a base.
    pub(super) fn row(&self, base: Base) -> Peers {
        self.own.mapping.services_of(base).map(str::to_owned).collect()
    }

    /// The row of a base, if meta0 is known to be up to date.
    pub(super) fn known_row(&self, base: Base) -> Fact<Peers> {
        if self.own.meta0.is_known { Fact::Known(self.row(base)) } else { Fact::Unknown }
    }

    /// Records a mapping from meta0 services that are up to date.
    pub(super) fn set_mapping(&mut self, mapping: PrefixMapping, asked: Duration) {
        self.own.mapping = mapping;
        self.own.meta0.listed = asked;
        self.own.meta0.is_known = true;
        self.late.note_list(asked);
    }

    /// Whether the run goes on, but has no mapping from meta0 services that are up to date.
    pub(super) const fn lacks_known_mapping(&self) -> bool {
        !self.own.meta0.is_known && self.stop.is_none()
    }

    /// Whether jobs wait for the mapping to be read, since a late request has ended.
    pub(super) fn is_list_due(&self, now: Duration) -> bool {
        self.own.meta0.is_known
            && self.late.is_list_due(now)
            && self.waits.values().any(|wait| wait.reason == WaitFor::LateRequest)
    }

    /// Whether the main task has to renew the list of meta0. An audit sends no link for this.
    pub(super) const fn is_renewal_due(&self) -> bool {
        self.own.meta0.is_doubted && self.own.may_link && self.report.failure.is_none()
    }

    pub(super) fn may_abandon(&self, base: Base) -> bool {
        self.own.abandoned.as_ref().is_none_or(|bases| bases.binary_search(&base).is_ok())
    }
}

/// Shows the caller a preview, and waits until it goes on.
pub(super) async fn confirm(handle: &Handle, preview: Preview) {
    handle.with(|state| {
        state.own.preview = Some(Preview { failing: state.services.failing.clone(), ..preview });
    });
    handle.until_true(|_, state| state.own.preview.is_none()).await;
    handle.with(|state| state.own.is_confirmed = true);
}
