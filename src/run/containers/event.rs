//! What a run on containers tells its caller.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use serde::Serialize;

use crate::run::engine::Call;
use crate::run::report::{
    Hindrance, NewerTable, Retention, Risk, RunError, RunReport, failing_disks,
};
use crate::util::{Shown, first_few, plural};

/// The maximum length of a row in meta1, with commas between its services.
pub(super) const LINK_BYTES: usize = 255;

/// What the caller of a [`Maintenance`](crate::meta2::Maintenance) has to do next.
#[derive(Debug, Clone, PartialEq, Eq)]
#[must_use]
pub enum Event {
    /// Send this request once, to its [rdir service](Call::rdir) or else to its proxy, and pass the
    /// result to the run. You can ask for the next event before that.
    Send(Call),
    /// Wait for this time, or until an answer arrives. It is at most a second.
    Wait(Duration),
    /// The checks have passed, and nothing has been changed. To change nothing, drop the run.
    Confirm(Workload),
    /// The run is done with a container, and forgets it.
    #[doc(alias = "warn")]
    Handled(Handled),
    /// The run has ended. In its report, each container is a change, and those with a
    /// [problem](Handled::is_problem) are left. It lists no containers.
    Done(Result<RunReport, RunError>),
}

/// What a [`Maintenance`](crate::meta2::Maintenance) is about to do.
///
/// Prints as the number of containers, and a line for each [warning](Workload::warnings).
/// Serializes as an object with its fields.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
#[expect(clippy::struct_excessive_bools, reason = "independent facts, each with its own JSON key")]
pub struct Workload {
    /// The number of containers in the index, or the lower bound of the caller's iterator.
    pub total: usize,
    /// The service of the operation, by the name that the directory uses.
    pub service: Option<String>,
    /// The receiver, by the name that the directory uses.
    pub receiver: Option<String>,
    /// The meta2 services that don't answer.
    pub down: Vec<String>,
    /// Those of them that report errors of their disks, each with its message.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub failing: BTreeMap<String, String>,
    /// Whether the first container of a move has a single replica. Such
    /// containers move only with [`RunOptions::restore`](crate::run::RunOptions::restore).
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub only_file: bool,
    /// The rdir services that have the index of the service.
    pub rdirs: Vec<String>,
    /// The rdir services whose replica of the index can't be listed, each with the reason.
    pub unread: BTreeMap<String, String>,
    /// Whether the conscience doesn't list the service, and the service has no index. It was removed
    /// from the namespace, or its name is misspelled.
    pub unknown_service: bool,
    /// Whether the source of a move still gets new containers. One of them could inherit an old file.
    pub open_source: bool,
    /// Whether the receiver has the score 0, so that the namespace gives it no new containers.
    pub locked_receiver: bool,
    /// The other services on the host of the receiver. Empty for a move within one host.
    pub neighbors: Vec<String>,
}

impl Workload {
    /// A sentence for each fact that a person should know before the run goes on, after its kind.
    #[must_use]
    pub fn warnings(&self) -> Vec<(Risk, String)> {
        let service = few_names(self.service.as_slice());
        let receiver = few_names(self.receiver.as_slice());
        let mut warnings = Vec::new();
        if self.only_file {
            let text = "containers have a single replica, whose file a run can't check. If it is \
                damaged, its copy empties the container";
            warnings.push((Risk::OnlyFile, text.to_owned()));
        }
        if !self.down.is_empty() {
            let verb = if self.down.len() == 1 { "is" } else { "are" };
            let count = plural(self.down.len(), "service");
            warnings.push((Risk::Down, format!("{count} {verb} down: {}", few_names(&self.down))));
        }
        if let Some(text) = failing_disks(&self.failing) {
            warnings.push((Risk::Failing, text));
        }
        if self.unknown_service {
            warnings
                .push((Risk::Service, format!("the conscience lists no meta2 service {service}")));
        }
        if self.open_source {
            let text = format!(
                "{service} still gets new containers. If a container is deleted and created there \
                 again during its move, its deleted objects can return"
            );
            warnings.push((Risk::Source, text));
        }
        if self.locked_receiver {
            let text = format!("the receiver {receiver} has the score 0: it may be locked or full");
            warnings.push((Risk::Receiver, text));
        }
        if !self.neighbors.is_empty() {
            let text = format!(
                "the receiver {receiver} is on the same host as {}. A container gets a second \
                 replica on this host only if no other host is free",
                few_names(&self.neighbors)
            );
            warnings.push((Risk::Receiver, text));
        }
        for reason in self.unread.values() {
            let text = "a replica of the index can't be listed, and is left out";
            warnings.push((Risk::Index, format!("{text}: {}", Shown(reason))));
        }
        warnings
    }
}

/// The first few names of a list, for a message.
fn few_names(names: &[String]) -> String {
    first_few(names.iter().map(|name| Shown(name)), 4)
}

impl fmt::Display for Workload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&plural(self.total, "container"))?;
        if let Some(service) = &self.service {
            write!(f, " of {}", Shown(service))?;
        }
        if let Some(receiver) = &self.receiver {
            write!(f, " to move to {}", Shown(receiver))?;
        }
        for (_, text) in self.warnings() {
            write!(f, "\n{text}")?;
        }
        Ok(())
    }
}

/// A reason why a run could not use an index, or one of its replicas.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum IndexFault {
    /// An rdir service doesn't answer, or answers with an error.
    Failing,
    /// The directory assigns no rdir service to the meta2 service.
    Unassigned,
    /// An rdir service answers that it doesn't have the index.
    Lost,
}

/// The result for one container. Serializes as an object with its fields, and those of its outcome.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Handled {
    /// The ID of the container, or its name if the ID is unknown.
    pub container: String,
    /// The sequence number with which the container was named, unless that number is 1.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sequence: Option<u32>,
    /// `ACCOUNT/NAME`, if the directory has shown it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// What has become of it. In a dry run, what would become of it if all went well.
    #[serde(flatten)]
    pub outcome: ContainerOutcome,
    /// The services outside the directory that may still have a file of it.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub old_copies: BTreeMap<String, Retention>,
    /// The old copies that were seen to be newer than the master, by service. The container may lack
    /// acknowledged writes, so these copies are kept.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub newer_copies: BTreeMap<String, NewerTable>,
    /// The services whose old copies belong to an earlier container with this name. That container was
    /// deleted, or has lost all its other files, and a client has created it again. The copies are kept.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub earlier_copies: Vec<String>,
    /// The services whose old copies are kept because the master and another peer were away during the move.
    /// Only such a copy may have an acknowledged write.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub kept_after_restarts: Vec<String>,
    /// The reason why an index was not corrected.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub index_failure: Option<String>,
    /// See [`StuckBase::restart`](crate::run::StuckBase::restart).
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub restart: Vec<String>,
    /// The services that were seen to rename its file to `*.corrupted`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub renamed: Vec<String>,
}

impl Handled {
    /// Whether the operation has not reached its aim for this container. Old copies are no problem.
    #[must_use]
    pub const fn is_problem(&self) -> bool {
        self.outcome.is_problem() || self.index_failure.is_some()
    }
}

/// What has become of a container. Prints as a phrase about it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(tag = "outcome", rename_all = "snake_case")]
#[non_exhaustive]
pub enum ContainerOutcome {
    /// It has left the service.
    Moved {
        /// The receiver. There is none if another move had left it with a replica too many.
        to: Option<String>,
    },
    /// The directory didn't name the service, and the old file there was removed.
    Cleared,
    /// Services with a missing or stale file have fetched it.
    Rebuilt {
        /// These services.
        services: Vec<String>,
    },
    /// Each of its services has a file, with the same versions and the right peers.
    Intact,
    /// The service holds it, and its index has an entry for it.
    Indexed,
    /// The directory doesn't name the service, so there is nothing to do.
    Elsewhere,
    /// A client has deleted it: it has no services, but an index or the directory still has its name.
    Deleted,
    /// The directory doesn't have it. This and all further outcomes are problems.
    Unknown,
    /// The service has a file of it, but the directory doesn't name the service.
    Stray,
    /// The service has a file of it, but the directory doesn't have it. No deletion is proven.
    Orphan,
    /// No service has a file of it.
    Lost,
    /// A sharding of the container is in progress, so it is left alone. Shards and their roots at rest
    /// are ordinary containers.
    Sharded,
    /// It has a sequence number other than 1, which no proxy can address. It is left alone.
    OtherSequence,
    /// Its creation has not ended. It is left alone.
    Uninitialized,
    /// The receiver holds it already. It is left alone.
    OnReceiver,
    /// The load balancer finds no receiver. It is left alone.
    NoReceiver {
        /// The answer of the load balancer.
        message: String,
    },
    /// Another run is moving the container, or has left its move unfinished. It is left alone.
    Busy {
        /// The source of that move.
        from: String,
    },
    /// The operation could not be finished.
    Stuck {
        /// The reason.
        reason: Hindrance,
        /// Whether it is left in the middle of a move.
        half_changed: bool,
    },
    /// The named receiver is on the host of another replica, although a service on a free host is
    /// available. The container is left alone.
    SharedHost {
        /// The service of that replica.
        peer: String,
    },
    /// The names of its services and of the receiver are longer than meta1 can store. The container is
    /// left alone.
    LinkTooLong,
    /// A sharding of the container has made no progress for an hour. The container is left alone.
    ShardingStalled,
    /// The service holds it, but no replica of its index has taken the entry.
    /// [`Handled::index_failure`] has the reason.
    Unindexed,
}

impl ContainerOutcome {
    /// Whether the operation has not reached its aim.
    #[must_use]
    pub const fn is_problem(&self) -> bool {
        !matches!(
            self,
            Self::Moved { .. }
                | Self::Cleared
                | Self::Rebuilt { .. }
                | Self::Intact
                | Self::Indexed
                | Self::Elsewhere
                | Self::Deleted
        )
    }
}

impl From<Hindrance> for ContainerOutcome {
    fn from(reason: Hindrance) -> Self {
        Self::Stuck { reason, half_changed: false }
    }
}

impl fmt::Display for ContainerOutcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Moved { to: Some(to) } => write!(f, "moved to {}", Shown(to)),
            Self::Moved { to: None } => write!(f, "had a replica too many, which was dropped"),
            Self::Cleared => write!(f, "old file removed"),
            Self::Rebuilt { services } => write!(f, "rebuilt on {}", few_names(services)),
            Self::Intact => write!(f, "intact"),
            Self::Indexed => write!(f, "indexed"),
            Self::Unindexed => write!(f, "not indexed"),
            Self::Elsewhere => write!(f, "not on the service"),
            Self::Deleted => write!(f, "deleted"),
            Self::Unknown => write!(f, "not found in the directory"),
            Self::Stray => {
                write!(f, "the volume has a file, but the directory doesn't name its service")
            }
            Self::Orphan => {
                write!(f, "the service has a file, but the directory has no such container")
            }
            Self::Lost => write!(f, "no service has a file"),
            Self::Sharded => write!(f, "a sharding is in progress"),
            Self::ShardingStalled => write!(f, "a sharding has made no progress for over an hour"),
            Self::OtherSequence => write!(f, "sequence numbers other than 1 are not supported"),
            Self::Uninitialized => write!(f, "the creation has not ended"),
            Self::OnReceiver => write!(f, "the receiver has a replica already"),
            Self::NoReceiver { message } => write!(f, "no receiver: {}", Shown(message)),
            Self::Busy { from } => write!(f, "a move from {} has not ended", Shown(from)),
            Self::SharedHost { peer } => {
                write!(f, "the receiver is on the same host as the replica on {}", Shown(peer))
            }
            Self::LinkTooLong => {
                write!(f, "the names of the services exceed the {LINK_BYTES} bytes of a link")
            }
            Self::Stuck { reason, .. } => reason.fmt(f),
        }
    }
}
