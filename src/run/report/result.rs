//! How far a run has come, and what it has left.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::Serialize;

use super::brief::BriefMap;
use super::hindrance::Hindrance;
use crate::cluster::Base;
use crate::util::{Brief, debug_struct};

/// How far a [`Run`](crate::run::Run) has come.
///
/// Prints as one line. Serializes as an object with its fields.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct RunProgress {
    /// The number of changes to make.
    pub changes: usize,
    /// The number of changes that have begun.
    pub begun: usize,
    /// The number of changes that are done.
    pub done: usize,
    /// All work, in parts that take about the same time.
    pub parts: usize,
    /// The number of parts that are done or left out.
    pub parts_done: usize,
    /// The number of bases that wait, for about a minute, until a request without an answer can't
    /// take effect. The request can come from an earlier run.
    pub waiting: usize,
    /// The number of bases that wait for a service which doesn't answer.
    pub waiting_for_services: usize,
    /// The number of bases that repeat a failing request or election.
    pub retrying: usize,
    /// The remaining seconds of a wait: the first of the three kinds above that has any bases.
    pub wait_seconds: u64,
}

/// The result of a [`Run`](crate::run::Run).
///
/// Prints as the number of changes, and a line for each problem and for old copies. Serializes as
/// an object with its fields.
#[derive(Clone, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct RunReport {
    /// The number of changes that the run made, and that the replicas were seen with.
    pub done: usize,
    /// The number of changes that it was to make, and did not.
    pub left: usize,
    /// Whether it ended before it had looked at all bases.
    pub stopped: bool,
    /// The reason why it gave up, if it did.
    pub failure: Option<String>,
    /// The bases that did not reach their planned state, ascending.
    pub stuck: Vec<StuckBase>,
    /// The bases that have fewer replicas up than the plan or their row gives them, ascending. A run
    /// asks only the services that share a base with its plan.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub under_replicated: Vec<Base>,
    /// The services that did not answer a run of a plan, and that the mapping still names.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub down_in_mapping: BTreeSet<String>,
    /// The files that may still be on services outside the mapping.
    pub old_copies: Vec<OldCopies>,
    /// For each service, its old copies that were seen to be newer than their masters. These bases may
    /// lack acknowledged writes, so the copies are [kept](Retention::Kept).
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub newer_copies: BTreeMap<String, BTreeMap<Base, NewerTable>>,
    /// For each service, the bases whose old copies it [keeps](Retention::Kept) because their master and
    /// another peer were away during the move, ascending. Such a copy may be the only one with an acknowledged
    /// write. Each later run names it again, until [`RunOptions::remove_kept`](crate::run::RunOptions::remove_kept).
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub kept_after_restarts: BTreeMap<String, Vec<Base>>,
    /// For each service, the bases whose files it was seen to rename to `*.corrupted`, ascending.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub renamed: BTreeMap<String, Vec<Base>>,
    /// The bases in which the repair of an [audit](crate::run::Run::audit) has found a copy that doesn't show
    /// the row as its peers, ascending. Each is repaired or [stuck](Self::stuck).
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub other_peers: Vec<Base>,
    /// The proxies that missed the last flush, counted from 0.
    pub unflushed: Vec<usize>,
    /// The proxies that the conscience lists as down, and whose
    /// [addresses](crate::run::RunOptions::proxy_addresses) the options lack. One that still serves clients
    /// was not flushed, and needs a restart.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub down_proxies: BTreeSet<String>,
    /// Whether the conscience has given no statistics at some time, so that the run couldn't see a full disk.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub lacks_statistics: bool,
    /// The number of copies that ran into the time-out of the proxy.
    pub slow_copies: usize,
    /// The meta2 services for which a run on containers has gone on without a replica of their index,
    /// each with the first failure. That replica may be out of date.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub skipped_indexes: BTreeMap<String, String>,
    /// The services of the directory that did not answer: meta0 services for bases, and meta1 services
    /// for containers. No plan or move replaces such a service, if it is [down](Hindrance::Down).
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub down_in_directory: BTreeSet<String>,
    /// The services that the conscience doesn't list, each with its number of containers among those
    /// that were [elsewhere](crate::meta2::ContainerOutcome::Elsewhere). One of these names can be the
    /// ID of the service that the caller has named by its address.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub unlisted: BTreeMap<String, usize>,
    /// Whether a container has had a [problem](crate::meta2::Handled::is_problem), or a database may
    /// have lost writes.
    #[serde(skip)]
    pub(in crate::run) has_failed_database: bool,
}

impl fmt::Debug for RunReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        debug_struct! { f, self => RunReport {
            done, left, stopped, failure, stuck: Brief(stuck),
            under_replicated: Brief(under_replicated), down_in_mapping,
            old_copies: Brief(old_copies), newer_copies: BriefMap(newer_copies),
            kept_after_restarts: BriefMap(kept_after_restarts), renamed: BriefMap(renamed),
            other_peers: Brief(other_peers), unflushed, down_proxies, lacks_statistics, slow_copies,
            skipped_indexes, down_in_directory, unlisted, has_failed_database,
        }}
    }
}

impl RunReport {
    /// Whether every base has its planned services, and every proxy knows them. Old copies can be
    /// left, but no [newer ones](Self::newer_copies).
    #[must_use]
    pub const fn is_complete(&self) -> bool {
        self.left == 0 && !self.stopped && !self.has_problems()
    }

    /// Whether anything went wrong with the run, a base or a container.
    /// A stop on request is no problem.
    #[must_use]
    pub const fn has_problems(&self) -> bool {
        self.failure.is_some()
            || self.has_failed_database
            || !self.stuck.is_empty()
            || !self.unflushed.is_empty()
    }
}

/// A base that a [`Run`](crate::run::Run) could not bring to its planned state.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct StuckBase {
    /// The base.
    pub base: Base,
    /// The reason.
    pub reason: Hindrance,
    /// Whether it is left in the middle of a change. Only a run of the same plan can end that.
    pub half_changed: bool,
    /// The services to start if it has no quorum, or to restart if it has no master. A service that has
    /// hung can block the election, even after it has left the base. After a [failure](Hindrance::Failed): the services that
    /// can't read their old files, such as the empty ones that a full disk leaves.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub restart: Vec<String>,
}

/// Old copies that a [`Run`](crate::run::Run) left on one service for one reason.
#[derive(Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct OldCopies {
    /// The service.
    pub service: String,
    /// The reason.
    pub reason: Retention,
    /// The bases, ascending.
    pub bases: Vec<Base>,
}

impl fmt::Debug for OldCopies {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        debug_struct! { f, self => OldCopies {
            service, reason, bases: Brief(bases),
        }}
    }
}

/// A table that has a higher version in an old copy than on the master. Each write raises the version.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct NewerTable {
    /// The name of the table.
    pub table: String,
    /// Its version in the old copy.
    pub version: u64,
    /// Its version on the master.
    pub master_version: u64,
}

/// The reason why an old copy was not removed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Retention {
    /// Its service is down. A later run removes it.
    Down,
    /// A service that holds the base is down. A later run removes it, unless it is kept.
    PeerDown,
    /// It may have data that the base lacks: see [`RunOptions::remove_kept`](crate::run::RunOptions::remove_kept).
    Kept,
}
