//! What the tasks of a run share: the mapping, the services that are down, and the results.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::containers::Shared;
use super::database::Fact;
use super::database::permit::Link;
use super::late::LateRequests;
use super::marks::Marks;
use super::options::RunOptions;
use super::report::{Audit, Hindrance, Preview, Retention, RunProgress, RunReport};
use super::run_mark::RunMark;
use crate::cluster::{Base, Digits};
use crate::mapping::PrefixMapping;
use crate::plan::Peers;
use crate::proxy::status::{is_hanging, is_silence};

pub(super) type Handle = super::exchange::Handle<State>;

/// The maximum time for which a run that stops waits for a service, and one that gives up for anything.
pub(super) const GRACE: Duration = Duration::from_secs(10);

/// The number of databases in a row whose requests fail, after which a run gives up.
const MAX_FAILURES: usize = 200;

/// The pause before the next attempt, after this number of failures.
pub(super) fn pause(failures: u32) -> Duration {
    Duration::from_millis(125 << failures.min(4))
}

/// Shows the caller a preview, and waits until it goes on.
pub(super) async fn confirm(handle: &Handle, preview: Preview) {
    handle.with(|state| state.preview = Some(preview));
    handle.until(|_, state| state.preview.is_none().then_some(())).await;
    handle.with(|state| state.is_confirmed = true);
}

#[expect(clippy::struct_excessive_bools, reason = "each is a fact of its own")]
pub(super) struct State {
    pub(super) options: RunOptions,
    /// The mapping that meta0 listed last, and the time at which it was asked.
    pub(super) mapping: PrefixMapping,
    pub(super) listed: Duration,
    /// Whether the meta0 services were up to date then, and have not failed since. It always holds
    /// for containers, since each job reads its own row.
    pub(super) is_mapping_known: bool,
    /// The meta0 services that have named each other as peers.
    pub(super) meta0_peers: Peers,
    /// A meta0 service that did not answer the latest comparison.
    pub(super) silent_meta0: Option<String>,
    /// Whether a stale meta0 may have given the proxies old rows.
    pub(super) needs_flush: bool,
    /// Whether a proxy has contradicted the mapping.
    pub(super) is_list_doubted: bool,
    /// Whether each meta0 has dropped its cached list for a link, and has not been stale since.
    pub(super) is_list_renewed: bool,
    /// Whether the run carries out a plan.
    pub(super) may_link: bool,
    pub(super) late: LateRequests,
    pub(super) marks: Marks,
    /// Whether the services can raise the version of a single replica.
    pub(super) has_vacuum: bool,
    /// Whether a load reaches the service that it names.
    pub(super) has_direct_loads: bool,
    /// The services that don't answer, each with the time until which it is awaited.
    silent: BTreeMap<String, Duration>,
    /// Those of them that have not answered since the start.
    pub(super) dead: Peers,
    /// Those of them that [hang](super::hanging), and the time since which tasks keep asking each.
    pub(super) hanging: Peers,
    pub(super) watched: BTreeMap<String, Duration>,
    /// The mark that meta0 showed last, and the time at which this run stores its own again.
    pub(super) seen_mark: Option<RunMark>,
    pub(super) renew_mark_at: Duration,
    /// The time of the request to stop.
    pub(super) stop: Option<Duration>,
    /// The preview, until the caller has taken it.
    pub(super) preview: Option<Preview>,
    /// Whether the caller has gone on after the preview.
    pub(super) is_confirmed: bool,
    /// The bases that the preview has named as restored or starting empty, ascending. `None` without
    /// a preview.
    pub(super) abandoned: Option<Vec<Base>>,
    /// The bases that a task works on.
    pub(super) active: BTreeSet<Base>,
    /// The links that tasks wait for, and the time at which the first one began to wait.
    pub(super) links: Vec<WaitingLink>,
    pub(super) first_link: Duration,
    /// The results of links, by task.
    pub(super) linked: BTreeMap<usize, Result<(), Hindrance>>,
    /// The time at which a task last began, ended, or began to wait for a link.
    pub(super) last_event: Duration,
    /// The number of databases since the last success whose requests failed each time.
    failures: usize,
    /// For each base that the run has linked, the number of changes that its replicas were seen with.
    pub(super) made: BTreeMap<Base, usize>,
    /// The bases that are not as planned, or have old copies.
    pub(super) outcomes: BTreeMap<Base, Outcome>,
    /// What an audit has found so far.
    pub(super) audit: Audit,
    pub(super) containers: Shared,
    pub(super) progress: RunProgress,
    pub(super) report: RunReport,
}

/// The part of a link for one base, and the task that waits for it.
pub(super) struct WaitingLink {
    pub(super) task: usize,
    pub(super) base: Base,
    pub(super) permit: Link,
}

/// The result of a job, for the report.
#[derive(Default)]
pub(super) struct Outcome {
    pub(super) hindrance: Option<Hindrance>,
    pub(super) is_half_changed: bool,
    /// Whether the job saw at last that all lists of the master were the row.
    pub(super) is_settled: bool,
    pub(super) old_copies: Vec<(String, Retention)>,
    /// The services of the base that did not answer.
    pub(super) lacked: Peers,
    /// See [`StuckBase::restart`](super::StuckBase::restart).
    pub(super) restart: Peers,
}

impl State {
    pub(super) fn new(options: RunOptions, digits: Digits) -> Self {
        Self {
            options,
            mapping: PrefixMapping::new(digits),
            listed: Duration::ZERO,
            is_mapping_known: false,
            meta0_peers: Peers::new(),
            silent_meta0: None,
            needs_flush: false,
            is_list_doubted: false,
            is_list_renewed: false,
            may_link: false,
            late: LateRequests::default(),
            marks: Marks::default(),
            has_vacuum: true,
            has_direct_loads: true,
            silent: BTreeMap::new(),
            dead: Peers::new(),
            hanging: Peers::new(),
            watched: BTreeMap::new(),
            seen_mark: None,
            renew_mark_at: Duration::ZERO,
            stop: None,
            preview: None,
            is_confirmed: false,
            abandoned: None,
            active: BTreeSet::new(),
            links: Vec::new(),
            first_link: Duration::ZERO,
            linked: BTreeMap::new(),
            last_event: Duration::ZERO,
            failures: 0,
            made: BTreeMap::new(),
            outcomes: BTreeMap::new(),
            audit: Audit::default(),
            containers: Shared::default(),
            progress: RunProgress::default(),
            report: RunReport::default(),
        }
    }

    /// The services that meta0 names for a base.
    pub(super) fn row(&self, base: Base) -> Peers {
        self.mapping.services_of(base).map(str::to_owned).collect()
    }

    /// The same, if meta0 is known to be up to date.
    pub(super) fn known_row(&self, base: Base) -> Fact<Peers> {
        if self.is_mapping_known { Fact::Known(self.row(base)) } else { Fact::Unknown }
    }

    /// Records a mapping from meta0 services that are up to date.
    pub(super) fn set_mapping(&mut self, mapping: PrefixMapping, asked: Duration) {
        (self.mapping, self.listed, self.is_mapping_known) = (mapping, asked, true);
        self.late.note_list(asked);
    }

    /// Whether jobs wait for the mapping to be read, since a late request has ended.
    pub(super) fn is_list_due(&self, now: Duration) -> bool {
        self.is_mapping_known && self.progress.waiting > 0 && self.late.is_list_due(now)
    }

    /// Whether the main task has to renew the list of meta0. An audit sends no link for this.
    pub(super) const fn is_renewal_due(&self) -> bool {
        self.is_list_doubted && self.may_link && self.report.failure.is_none()
    }

    pub(super) fn may_abandon(&self, base: Base) -> bool {
        self.abandoned.as_ref().is_none_or(|bases| bases.binary_search(&base).is_ok())
    }

    /// Records the services that are down at the start.
    pub(super) fn set_dead(&mut self, services: Peers, now: Duration) {
        let end = now.saturating_add(self.options.patience / 4);
        self.silent = services.iter().map(|service| (service.clone(), end)).collect();
        for service in &services {
            self.late.heard_service(service, false, now);
        }
        self.dead = services;
    }

    /// Records the status of a request to a service.
    pub(super) fn heard(&mut self, service: &str, status: u16, now: Duration) {
        let has_answered = !is_silence(status);
        if is_hanging(status) {
            self.hanging.insert(service.to_owned());
        } else {
            self.hanging.remove(service);
            self.watched.remove(service);
        }
        self.late.heard_service(service, has_answered, now);
        if has_answered {
            self.silent.remove(service);
            self.dead.remove(service);
        } else if !self.silent.contains_key(service) {
            self.silent.insert(service.to_owned(), now.saturating_add(self.options.patience));
        }
    }

    pub(super) fn is_silent(&self, service: &str) -> bool {
        self.silent.contains_key(service)
    }

    pub(super) fn silent(&self) -> Peers {
        self.silent.keys().cloned().collect()
    }

    /// Whether the run still waits for a service that doesn't answer. A stop shortens this.
    pub(super) fn is_awaited(&self, service: &str, now: Duration) -> bool {
        self.silent.get(service).is_some_and(|&end| now < end && self.is_in_grace(now))
    }

    /// Whether there is time left until `end`. A stop on request doesn't shorten it: an election on a
    /// busy machine takes as long as without a stop.
    pub(super) fn is_before(&self, end: Duration, now: Duration) -> bool {
        now < end && (self.report.failure.is_none() || self.is_in_grace(now))
    }

    fn is_in_grace(&self, now: Duration) -> bool {
        self.stop.is_none_or(|stop| now < stop.saturating_add(GRACE))
    }

    /// Records how a job has ended, and gives up if too many have failed. `noun` names their databases.
    pub(super) fn count_failure(
        &mut self,
        hindrance: Option<&Hindrance>,
        noun: &str,
        now: Duration,
    ) {
        match hindrance {
            None => self.failures = 0,
            Some(reason @ (Hindrance::Failed { .. } | Hindrance::NoMaster)) => {
                self.failures += 1;
                if self.failures == MAX_FAILURES {
                    self.give_up(format!("{MAX_FAILURES} {noun} in a row failed: {reason}"), now);
                }
            }
            Some(_) => {}
        }
    }

    /// Stops the run because of a failure that concerns all bases.
    pub(super) fn give_up(&mut self, reason: String, now: Duration) {
        self.report.failure.get_or_insert(reason);
        self.stop.get_or_insert(now);
    }
}
