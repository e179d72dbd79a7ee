//! What a run tells its caller: before the first change, on the way, and at the end.

use std::collections::BTreeMap;
use std::fmt;

use serde::Serialize;

use super::run_mark::RunMark;
use crate::cluster::{Base, Digits};
use crate::plan::WithoutSteps;
use crate::proxy::{Answer, Request};
use crate::util::{Shown, first_few, plural};

/// The versions of OpenIO SDS with which a run works.
const SUPPORTED: &str = "use OpenIO SDS 4.8, 5.2.3 or a later release of these, or 6 or later";

/// What a [`Run`](crate::Run), which has an example, is about to do. Bases are ascending.
///
/// Prints as the number of changes, and a line for each [risk](Preview::has_risks). Serializes as an
/// object with its fields.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Preview {
    /// The number of changes to make.
    pub changes: usize,
    /// The number of changes of the plan that the mapping already shows.
    pub done_before: usize,
    /// The services of the plan that don't answer.
    pub down: Vec<String>,
    /// Those of them that hang, although the conscience doesn't list them as down. OpenIO then makes
    /// each write to their bases wait, also those of the run.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub hanging: Vec<String>,
    /// The bases without a quorum. Each is restored from a replica that may lack the latest writes.
    pub restored: Vec<Base>,
    /// The dead bases that start empty.
    pub starting_empty: Vec<Base>,
    /// The bases that return to the data that they had before they started empty. They do so only
    /// with [`RunOptions::clients_stopped`](crate::RunOptions::clients_stopped).
    pub returning: Vec<Base>,
    /// The bases that can't change unless services return.
    pub blocked: Vec<Base>,
    /// The bases that somebody else has changed. They stay as they are.
    pub foreign: Vec<Base>,
    /// The bases with a single replica that OpenIO 4 can't move safely while clients write. They
    /// move only with [`RunOptions::clients_stopped`](crate::RunOptions::clients_stopped).
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub single: Vec<Base>,
    /// The meta0 services that may serve an old mapping. The rest of the preview may then be out of
    /// date too. If you go on, the run first brings them up to date, or gives up.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub stale_meta0: Vec<String>,
    /// The reason why the meta0 services could not be compared. If you go on, the run tries again,
    /// and changes nothing until it has succeeded.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub meta0_failure: Option<String>,
    /// The mark of a run that is under way, or was interrupted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub mark: Option<RunMark>,
    /// The result of [`Run::audit`](crate::Run::audit). The changes are then the bases to repair.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub audit: Option<Audit>,
}

/// How the files on the services differ from the mapping. Bases are ascending.
///
/// Prints as one line. [`Run::audit`](crate::Run::audit) has an example.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Audit {
    /// The number of bases in the mapping.
    pub bases: usize,
    /// For each service, the bases whose file it lacks although another of their services has one.
    pub missing: BTreeMap<String, Vec<Base>>,
    /// For each service, the bases of which it has a file although the mapping doesn't name it.
    pub stray: BTreeMap<String, Vec<Base>>,
    /// The bases with missing files, of which no majority of the services was seen with one.
    pub endangered: Vec<Base>,
    /// The bases that have only stray files. A repair leaves them alone.
    pub stranded: Vec<Base>,
    /// The bases without any file. A base gets its files with its first container.
    pub unused: Vec<Base>,
    /// The bases of which some service did not answer. Also those without a file, if the others could
    /// not be read to tell whether these are destroyed.
    pub unseen: Vec<Base>,
    /// The bases without any file, if the others have so many containers that these can't all be
    /// unused. [`Audit::unused`] is empty then.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub destroyed: Vec<Base>,
}

impl Audit {
    /// The bases with a missing or a stray file, ascending.
    #[must_use]
    pub fn differing(&self) -> Vec<Base> {
        let mut bases: Vec<_> =
            self.missing.values().chain(self.stray.values()).flatten().copied().collect();
        bases.sort_unstable();
        bases.dedup();
        bases
    }
}

/// How far a [`Run`](crate::Run), which has an example, has come.
///
/// Prints as one line. Serializes as an object with its fields.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct RunProgress {
    /// The number of changes to make.
    pub changes: usize,
    /// The number of those that have begun.
    pub begun: usize,
    /// The number of those that are done.
    pub done: usize,
    /// All work, in parts that take about the same time.
    pub parts: usize,
    /// The number of parts that are done or left out.
    pub parts_done: usize,
    /// The number of bases that wait, for about a minute, until a request without an answer can't
    /// take effect. It can be one of an earlier run.
    pub waiting: usize,
}

/// The result of a [`Run`](crate::Run), which has an example.
///
/// Prints as the number of changes, and a line for each problem and for old copies. Serializes as
/// an object with its fields.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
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
    /// The files that may still be on services outside the mapping.
    pub old_copies: Vec<OldCopies>,
    /// The proxies that missed the last flush, counted from 0.
    pub unflushed: Vec<usize>,
    /// The number of copies that ran into the time-out of the proxy.
    pub slow_copies: usize,
}

impl RunReport {
    /// Whether every base has its planned services, and every proxy knows them. Old copies can be
    /// left.
    #[must_use]
    pub const fn is_complete(&self) -> bool {
        self.left == 0 && !self.stopped && !self.has_problems()
    }

    /// Whether anything went wrong. A stop on request is no problem.
    #[must_use]
    pub const fn has_problems(&self) -> bool {
        self.failure.is_some() || !self.stuck.is_empty() || !self.unflushed.is_empty()
    }
}

/// A base that a [`Run`](crate::Run), which has an example, could not bring to its planned state.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct StuckBase {
    /// The base.
    pub base: Base,
    /// The reason.
    pub reason: Hindrance,
    /// Whether it is left in the middle of a change. Only a run of the same plan can end that.
    pub half_changed: bool,
    /// If it has no master: its services that hang, and those that have left it. A service that hung
    /// can block the election until it is restarted.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub restart: Vec<String>,
}

/// The reason why a base is stuck. Prints as a sentence about the base. [`Run`](crate::Run) has an
/// example.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
#[non_exhaustive]
pub enum Hindrance {
    /// A service that the change needs doesn't answer.
    Down {
        /// The service.
        service: String,
    },
    /// Too few replicas are up, before or after the change.
    NoQuorum,
    /// Enough replicas are up, but they elect no master with the right peers.
    NoMaster,
    /// A copy doesn't reach the version of the master.
    Behind {
        /// The service that has the copy.
        service: String,
    },
    /// A copy took longer than the proxy allows, and did not arrive.
    SlowCopy {
        /// The receiver.
        service: String,
    },
    /// A copy would overwrite one that is [kept](crate::RunOptions::remove_kept).
    Kept {
        /// The receiver.
        service: String,
    },
    /// No replica is up, and the plan doesn't say that the base starts empty.
    Dead,
    /// The base was to start empty, but one of its replicas is up again.
    Returned,
    /// The base started empty, and none of its old services has a copy to return to.
    NoOldCopy,
    /// A service that was to have a new address still has the base at the old one.
    OldAddress {
        /// The old address.
        service: String,
    },
    /// The base would lose its last replica, which meta0 doesn't allow.
    LastReplica,
    /// Somebody else has changed the base.
    Foreign,
    /// The base has other peers than the mapping, as in the middle of a plan.
    OtherPeers,
    /// A request failed each time.
    Failed {
        /// The request, and its last answer.
        message: String,
    },
    /// A request has had no answer, and may still take effect.
    Unanswered {
        /// The request.
        request: String,
    },
    /// Only services outside the mapping have a file of the base. No option removes these files.
    Stranded,
    /// The base has a single replica, and OpenIO can't move it safely while clients write: see
    /// [`RunOptions::clients_stopped`](crate::RunOptions::clients_stopped).
    SingleReplica,
    /// The base started empty. While it returns to its old copies, the request of a client can
    /// overwrite them: see [`RunOptions::clients_stopped`](crate::RunOptions::clients_stopped).
    ClientsRunning,
    /// No service that is up has a file of the container.
    NoFile,
}

impl Hindrance {
    pub(super) fn failed(request: &Request, answer: impl fmt::Display) -> Self {
        Self::Failed { message: format!("{} failed: {answer}", request.action()) }
    }
}

impl From<WithoutSteps> for Hindrance {
    fn from(reason: WithoutSteps) -> Self {
        match reason {
            WithoutSteps::Down { service } | WithoutSteps::PeerDown { service } => {
                Self::Down { service }
            }
            WithoutSteps::NoElection => Self::NoQuorum,
            WithoutSteps::LastReplica => Self::LastReplica,
        }
    }
}

impl fmt::Display for Hindrance {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Down { service } => write!(f, "{} is down", Shown(service)),
            Self::NoQuorum => f.write_str("too few replicas are up"),
            Self::NoMaster => f.write_str("the replicas elect no master with the right peers"),
            Self::Behind { service } => {
                write!(f, "the copy on {} stays behind the master", Shown(service))
            }
            Self::SlowCopy { service } => write!(
                f,
                "the copy to {} took longer than proxy.outgoing.timeout.common allows",
                Shown(service)
            ),
            Self::Kept { service } => {
                write!(f, "the old copy on {} may have data that the base lacks", Shown(service))
            }
            Self::Dead => f.write_str("no replica is up"),
            Self::Returned => f.write_str("the plan starts the base empty, but a replica is up"),
            Self::NoOldCopy => f.write_str("no old service has a copy to return to"),
            Self::OldAddress { service } => {
                write!(f, "the old address {} still has the base", Shown(service))
            }
            Self::LastReplica => f.write_str("meta0 can't remove the last replica of a base"),
            Self::Foreign => f.write_str("somebody else changed the mapping there"),
            Self::OtherPeers => f.write_str("the replicas have other peers than the mapping"),
            Self::Failed { message } => Shown(message).fmt(f),
            Self::Unanswered { request } => {
                write!(f, "{} has had no answer, and may still take effect", Shown(request))
            }
            Self::Stranded => {
                f.write_str("only services outside the mapping have a file of the base")
            }
            Self::SingleReplica => f.write_str(
                "this version of OpenIO can lose writes while it moves a single replica",
            ),
            Self::NoFile => f.write_str("no service that is up has a file"),
            Self::ClientsRunning => {
                f.write_str("a client can make the old services lose their data on the way back")
            }
        }
    }
}

/// Old copies that a [`Run`](crate::Run), which has an example, left on one service for one reason.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct OldCopies {
    /// The service.
    pub service: String,
    /// The reason.
    pub reason: Retention,
    /// The bases, ascending.
    pub bases: Vec<Base>,
}

/// The reason why an old copy was not removed. [`Run`](crate::Run) has an example.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Retention {
    /// Its service is down. A later run removes it.
    Down,
    /// A service that holds the base is down. A later run removes it.
    PeerDown,
    /// It may have data that the base lacks: see [`RunOptions::remove_kept`](crate::RunOptions::remove_kept).
    Kept,
}

/// The reason why a run did not begin. It has changed nothing.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum RunError {
    /// A proxy doesn't answer, or doesn't serve the namespace.
    #[error("proxy {proxy}: {}", Shown(.message))]
    Proxy {
        /// The proxy, counted from 0.
        proxy: usize,
        /// The request, and its answer.
        message: String,
    },
    /// The namespace has other digits than the plan.
    #[error(
        "the plan has {}, but ns.meta1_digits is {}",
        plural(.plan.get().into(), "digit"),
        Shown(.namespace)
    )]
    OtherDigits {
        /// The digits of the plan.
        plan: Digits,
        /// The setting `ns.meta1_digits` of the proxy.
        namespace: String,
    },
    /// A service doesn't replicate its bases.
    #[error("{} does not replicate its bases: it needs ZooKeeper", Shown(.service))]
    NoReplication {
        /// The service.
        service: String,
    },
    /// A service is older than the supported versions.
    #[error("{} runs version {}: {SUPPORTED}", Shown(.service), Shown(.version))]
    OldVersion {
        /// The service.
        service: String,
        /// Its version.
        version: String,
    },
    /// The proxy lists the prefix `ABCD` as `CDAB`, as versions before 4.8.0 and 5.2.3 do.
    #[error("meta0_list has swapped keys, so the plan names the wrong bases: {SUPPORTED}")]
    SwappedKeys,
    /// The mapping is not that of the plan at any point.
    #[error("the plan does not fit the mapping: {}", misfit(.foreign))]
    OtherMapping {
        /// The bases of the plan that are in none of its states, ascending. If there are none,
        /// other replicas have changed.
        foreign: Vec<Base>,
    },
    /// The mapping doesn't fit the plan, but some meta0 services may serve an old one.
    #[error("meta0 is out of date on {}", first_few(.services.iter().map(|it| Shown(it)), 4))]
    StaleMeta0 {
        /// These services.
        services: Vec<String>,
    },
    /// The plan doesn't have the wave.
    #[error("the plan has only {}", plural(*.waves as u64, "wave"))]
    NoSuchWave {
        /// The number of waves of the plan.
        waves: usize,
    },
    /// Another wave has to come first.
    #[error("wave {}, counted from 1, has to come first", .wave.saturating_add(1))]
    WaveOrder {
        /// This wave, counted from 0.
        wave: usize,
    },
    /// Another run is under way.
    #[error("another run is under way: {mark}")]
    Running {
        /// Its mark.
        mark: RunMark,
    },
    /// The plan names another namespace than the options.
    #[error("the plan is for the namespace {}, not {}", Shown(.plan), Shown(.namespace))]
    OtherNamespace {
        /// The namespace of the plan.
        plan: String,
        /// The namespace of the options.
        namespace: String,
    },
    /// The namespace doesn't know a service that an [`Operation`](crate::meta2::Operation) names.
    #[error("the conscience lists no meta2 service {}", Shown(.service))]
    NoSuchService {
        /// The service.
        service: String,
    },
    /// An [`Operation`](crate::meta2::Operation) needs the index of a service, and can't use it.
    #[error("{} has no usable index: {}", Shown(.service), Shown(.reason))]
    NoIndex {
        /// The service.
        service: String,
        /// The reason.
        reason: String,
    },
}

impl RunError {
    pub(super) fn proxy(proxy: usize, request: &Request, answer: &Answer) -> Self {
        Self::Proxy { proxy, message: Hindrance::failed(request, answer).to_string() }
    }
}

fn misfit(foreign: &[Base]) -> String {
    if foreign.is_empty() {
        return "replicas outside the plan have changed".to_owned();
    }
    let first = first_few(foreign.iter().map(|base| base.first_prefix()), 4);
    format!("somebody else changed {} of the plan ({first})", plural(foreign.len() as u64, "base"))
}
