//! The reasons why a base or a container is stuck.

use std::fmt;

use serde::Serialize;

use crate::plan::WithoutSteps;
use crate::proxy::Request;
use crate::util::{Shown, first_few};

/// The reason why a base or a container is stuck. Prints as a sentence.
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
    /// Too few replicas are up. Their base waits for the others, or for
    /// [`RunOptions::restore`](crate::run::RunOptions::restore).
    Unrestored,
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
    /// A copy would overwrite one that is [kept](crate::run::RunOptions::remove_kept), or that may be newer
    /// than the survivors of a base without a quorum.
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
    /// [`RunOptions::clients_stopped`](crate::run::RunOptions::clients_stopped).
    SingleReplica,
    /// The database has a single replica, whose file a run can't check. A copy empties such a database
    /// if the file is damaged: see [`RunOptions::restore`](crate::run::RunOptions::restore).
    #[serde(rename = "unprobed")]
    OnlyFile {
        /// The service of the file.
        service: String,
    },
    /// The base started empty. While it returns to its old copies, the request of a client can
    /// overwrite them: see [`RunOptions::clients_stopped`](crate::run::RunOptions::clients_stopped).
    ClientsRunning,
    /// No service that is up has a file of the container.
    NoFile,
    /// A service has answered a copy, a removal or the check before a removal with an error, as it does if
    /// its volume is full.
    Refused {
        /// The service.
        service: String,
        /// The request, and the answer.
        message: String,
    },
    /// A meta1 service keeps an old file, since its setting `resolver.cache.enabled` can make a removal
    /// crash it.
    ResolverCache {
        /// The service.
        service: String,
    },
    /// The database has lost its data: its services have added `.corrupted` to the names of all its
    /// files. It stays stuck until [`RunOptions::repaired`](crate::run::RunOptions::repaired).
    Damaged {
        /// The service.
        service: String,
    },
    /// The base has no file, although the other bases have too many containers for any to be unused. It
    /// stays stuck until [`RunOptions::repaired`](crate::run::RunOptions::repaired).
    Destroyed,
    /// A service answers only the requests that need no disk.
    DiskHangs {
        /// The service.
        service: String,
    },
    /// A [proxy has missed its flush](crate::run::RunReport::unflushed). With a single replica, its clients
    /// could write to a second copy.
    Unflushed,
    /// A client has deleted the container during its move or its rebuild, but the container is in use
    /// again.
    Undeleted,
    /// A file has failed its check. The database works, but a check of its other files could rename
    /// them all. It stays stuck until [`RunOptions::repaired`](crate::run::RunOptions::repaired).
    MayBeDamaged {
        /// The service of that file.
        service: String,
    },
    /// A service reports errors of its disk, and rejects all requests about databases.
    DiskFails {
        /// The service.
        service: String,
        /// Its message.
        message: String,
    },
    /// The base was to start empty, but a meta0 service hangs. It could later send clients to the old
    /// services. A service that the conscience doesn't list counts as gone for good.
    Meta0Hangs {
        /// The meta0 service.
        service: String,
    },
    /// A service is up, but can't read its directory through the proxy that its own `sds.conf` names.
    /// It would refuse the clients of a new base.
    OwnProxy {
        /// The service.
        service: String,
    },
    /// The disk of the receiver is nearly full, and the plan hasn't opened it. The move has not begun.
    FullDisk {
        /// The receiver.
        service: String,
    },
}

impl Hindrance {
    pub(in crate::run) fn failed(request: &Request, answer: impl fmt::Display) -> Self {
        let action = request.action();
        let message = if request.services().is_empty() {
            format!("{action} failed: {answer}")
        } else {
            let services = first_few(request.services().iter(), 6);
            format!("{action} on {services} failed: {answer}")
        };
        Self::Failed { message }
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
            Self::Unrestored => f.write_str("too few replicas are up, and they may lack writes"),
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
                write!(f, "the old copy on {} may have data that the replicas lack", Shown(service))
            }
            Self::Dead => f.write_str("no replica is up"),
            Self::Returned => f.write_str("the plan starts the base empty, but a replica is up"),
            Self::NoOldCopy => f.write_str("no old service has a copy to return to"),
            Self::OldAddress { service } => {
                write!(f, "the old address {} still has the base", Shown(service))
            }
            Self::LastReplica => f.write_str("meta0 can't remove the last replica of a base"),
            Self::Foreign => f.write_str("somebody else changed the services"),
            Self::OtherPeers => {
                f.write_str("the replicas have other peers than the directory names")
            }
            Self::Failed { message } => Shown(message).fmt(f),
            Self::Unanswered { request } => {
                write!(
                    f,
                    "{} may still take effect, since this run has no answer to it",
                    Shown(request)
                )
            }
            Self::Stranded => {
                f.write_str("only services that the directory doesn't name have a file")
            }
            Self::SingleReplica => f.write_str(
                "this version of OpenIO can lose writes while it moves a single replica",
            ),
            Self::OnlyFile { service } => write!(
                f,
                "the only file is on {}, and its copy would destroy it if it is damaged",
                Shown(service)
            ),
            Self::Refused { service, message } => {
                write!(f, "{} refused {}", Shown(service), Shown(message))
            }
            Self::ResolverCache { service } => write!(
                f,
                "{} has resolver.cache.enabled=on, so the removal of its old file could crash it",
                Shown(service)
            ),
            Self::Damaged { service } => write!(
                f,
                "the data is gone: OpenIO renames damaged files to *.corrupted, as on {}",
                Shown(service)
            ),
            Self::MayBeDamaged { service } => write!(
                f,
                "the file on {} was damaged, and a check of the other files could destroy them",
                Shown(service)
            ),
            Self::Destroyed => f.write_str(
                "all files are gone: the other bases have too many containers for any to be unused",
            ),
            Self::DiskFails { service, message } => {
                write!(f, "the disk of {} fails: {}", Shown(service), Shown(message))
            }
            Self::DiskHangs { service } => {
                write!(f, "{} is up, but answers no request that needs its disk", Shown(service))
            }
            Self::Meta0Hangs { service } => write!(
                f,
                "the meta0 {} doesn't answer, and could later send clients to the old services",
                Shown(service)
            ),
            Self::OwnProxy { service } => write!(
                f,
                "{} is up, but can't read the directory through the proxy of its own sds.conf",
                Shown(service)
            ),
            Self::FullDisk { service } => {
                write!(f, "the disk of {} is nearly full", Shown(service))
            }
            Self::Unflushed => {
                f.write_str("a single replica can't move while a proxy misses its flush")
            }
            Self::Undeleted => {
                f.write_str("a client has just deleted the container, but it exists again")
            }
            Self::NoFile => f.write_str("no service that is up has a file"),
            Self::ClientsRunning => {
                f.write_str("a client can make the old services lose their data in a rollback")
            }
        }
    }
}
