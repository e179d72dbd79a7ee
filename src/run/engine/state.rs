//! What the tasks of any run share: the services that are down, the late requests, and the results.

use std::collections::BTreeMap;
use std::time::Duration;

use super::late::LateRequests;
use crate::plan::course::Peers;
use crate::proxy::status::{is_hanging, is_silence};
use crate::run::database::Returns;
use crate::run::options::RunOptions;
use crate::run::report::{Hindrance, RunProgress, RunReport};
use crate::run::times::GRACE;

pub(in crate::run) type Handle<O> = super::exchange::Handle<State<O>>;

/// The number of consecutive databases whose requests fail, after which a run gives up.
const MAX_FAILURES: usize = 200;

/// The reason why a task waits. The progress shows the last of these reasons that applies to a
/// task.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::run) enum WaitFor {
    Success,
    Service,
    LateRequest,
}

/// The wait of one task. Waits compare by reason and then by end, and the progress shows the maximum.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::run) struct TaskWait {
    pub(in crate::run) reason: WaitFor,
    /// The expected end.
    pub(super) end: Duration,
}

pub(in crate::run) struct State<O> {
    pub(in crate::run) options: RunOptions,
    pub(in crate::run) services: Services,
    pub(in crate::run) late: LateRequests,
    /// Whether the proxies may have old rows.
    pub(in crate::run) needs_flush: bool,
    /// The time at which the run was stopped, or gave up.
    pub(in crate::run) stop: Option<Duration>,
    /// The number of databases since the last success whose requests failed each time.
    failures: usize,
    pub(in crate::run) progress: RunProgress,
    /// The tasks that wait, by their numbers.
    pub(in crate::run) waits: BTreeMap<usize, TaskWait>,
    /// The reason for the latest attempt that any task repeats.
    pub(in crate::run) latest_failure: Option<Hindrance>,
    pub(in crate::run) report: RunReport,
    /// The state that is specific to bases or to containers.
    pub(in crate::run) own: O,
}

/// What the answers have shown of the services.
#[derive(Default)]
pub(in crate::run) struct Services {
    /// The services that did not answer their latest request, each with the end of the wait for it.
    silent: BTreeMap<String, Duration>,
    pub(in crate::run) returns: Returns,
    /// The services for which the election of a base has shown a second round of restarts.
    pub(in crate::run) restarted_twice: Peers,
    /// The services that have not answered since the start.
    pub(in crate::run) dead: Peers,
    /// The silent services that would delay or fail any request that names them.
    pub(in crate::run) hanging: Peers,
    /// The services that separate tasks keep polling, each with the start of the polling.
    pub(super) watched: BTreeMap<String, Duration>,
    /// The watched services that answer only `Info`, which needs no disk.
    pub(super) diskless: Peers,
    /// Whether any service runs OpenIO 4, which can't compact a database.
    pub(in crate::run) lack_vacuum: bool,
    /// Whether any service has only the quick check of a file.
    pub(in crate::run) lack_check_types: bool,
    /// The services whose copies don't show that their files are readable.
    pub(in crate::run) unchecking: Peers,
    /// Whether any proxy lacks [local reads](Self::has_local_reads).
    pub(super) lack_local_reads: bool,
    /// The services whose own proxies have stopped a database.
    pub(in crate::run) without_proxy: Peers,
    /// The services that get no copy, since their disks are nearly full.
    pub(in crate::run) full: Peers,
    /// The hanging services that report errors of their disks, each with its message.
    pub(in crate::run) failing: BTreeMap<String, String>,
}

impl Services {
    /// Whether a read starts no election, and a load reaches the service that it names. Each run
    /// [finds this out](super::checks::read_proxy_settings) before it reads a database.
    pub(in crate::run) const fn has_local_reads(&self) -> bool {
        !self.lack_local_reads
    }

    /// Records that a service doesn't hang. This ends its watch.
    fn clear_hanging(&mut self, service: &str) {
        self.hanging.remove(service);
        self.watched.remove(service);
        self.diskless.remove(service);
        self.failing.remove(service);
    }
}

impl<O> State<O> {
    pub(super) fn new(options: RunOptions, own: O) -> Self {
        Self {
            options,
            services: Services::default(),
            late: LateRequests::default(),
            needs_flush: false,
            stop: None,
            failures: 0,
            progress: RunProgress::default(),
            waits: BTreeMap::new(),
            latest_failure: None,
            report: RunReport::default(),
            own,
        }
    }

    /// Records the services that are down at the start.
    pub(in crate::run) fn set_dead(&mut self, services: Peers, now: Duration) {
        let end = now.saturating_add(self.options.patience / 4);
        self.services.silent = services.iter().map(|service| (service.clone(), end)).collect();
        for service in &services {
            self.late.note_silence(service);
        }
        self.services.dead = services;
    }

    /// Records the status of a request to a service.
    pub(in crate::run) fn heard(&mut self, service: &str, status: u16, now: Duration) {
        if is_hanging(status) {
            self.services.hanging.insert(service.to_owned());
        } else {
            self.services.clear_hanging(service);
        }
        if is_silence(status) {
            self.late.note_silence(service);
            // The wait for a service counts from its first silence.
            let end = now.saturating_add(self.options.patience);
            self.services.silent.entry(service.to_owned()).or_insert(end);
        } else {
            self.late.note_answer(service, now);
            if let Some((service, _)) = self.services.silent.remove_entry(service) {
                *self.services.returns.entry(service).or_default() += 1;
            }
            self.services.dead.remove(service);
        }
    }

    /// Whether tasks keep asking a service for a file. An answer that needs no disk doesn't end this.
    pub(in crate::run) fn is_watched(&self, service: &str) -> bool {
        self.services.watched.contains_key(service)
    }

    pub(in crate::run) fn is_silent(&self, service: &str) -> bool {
        self.services.silent.contains_key(service)
    }

    pub(in crate::run) fn silent(&self) -> Peers {
        self.services.silent.keys().cloned().collect()
    }

    /// Whether the run still waits for a service that doesn't answer. A stop shortens this.
    pub(in crate::run) fn is_awaited(&self, service: &str, now: Duration) -> bool {
        self.awaited_until(service, now).is_some()
    }

    /// The end of the wait for a silent service. `None` if the run doesn't wait for the service.
    pub(in crate::run) fn awaited_until(&self, service: &str, now: Duration) -> Option<Duration> {
        let end = *self.services.silent.get(service)?;
        if now < end && self.is_in_grace(now) { Some(end) } else { None }
    }

    /// Whether the run has given up, and its grace period is over. A stop on request ends no
    /// attempts: an election on a busy machine takes as long as without a stop.
    pub(super) fn has_given_up(&self, now: Duration) -> bool {
        self.report.failure.is_some() && !self.is_in_grace(now)
    }

    /// Whether the run has not stopped, or has stopped less than [`GRACE`] ago.
    fn is_in_grace(&self, now: Duration) -> bool {
        self.stop.is_none_or(|stop| now < stop.saturating_add(GRACE))
    }

    /// Records how a job has ended, and gives up if too many have failed. `noun` names their databases.
    pub(in crate::run) fn count_failure(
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
    pub(in crate::run) fn give_up(&mut self, reason: String, now: Duration) {
        self.report.failure.get_or_insert(reason);
        self.stop.get_or_insert(now);
    }
}
