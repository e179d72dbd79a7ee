//! The answer of a proxy to a request.

use std::collections::BTreeMap;
use std::fmt;

use serde::Deserialize;
use serde_json::Value;

use super::cause::Cause;
use super::directory::LinkedService;
use super::history::History;
use super::status::is_final;
use crate::cluster::ServiceList;
use crate::mapping::PrefixMapping;
use crate::util::Shown;

/// The maximum number of characters of a message.
const MESSAGE: usize = 300;

/// The answer to a [`Request`](crate::proxy::Request). Prints as the reason of a failure.
/// [`Answer::into_result`] makes a failure an error.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Answer {
    /// The request succeeded, and its answer says nothing else.
    Done,
    /// The answer of each service to which the proxy forwarded the request.
    Peers(BTreeMap<String, PeerAnswer>),
    /// The settings of a proxy or a service, or the system properties of a copy. A service without
    /// the base has none.
    Properties(BTreeMap<String, String>),
    /// The mapping of meta0.
    Mapping(PrefixMapping),
    /// Facts about a service.
    Info {
        /// `NONE` if the service doesn't replicate its bases. Otherwise `QUORUM` or `GROUP`.
        replication: Option<String>,
        /// Its version, such as `master/7.2`.
        version: Option<String>,
    },
    /// The proxy reported an error.
    Error {
        /// The status of OpenIO, or else that of HTTP. From 1 to 99, a service did not answer.
        status: u16,
        /// The reason.
        message: String,
    },
    /// The answer is not what a proxy sends for this request.
    Unreadable {
        /// The reason.
        reason: String,
    },
    /// No answer arrived. The request may have had an effect, or may still have one.
    None {
        /// The reason.
        reason: String,
    },
    /// The meta1 services of the conscience. A [`Meta2Request`](crate::proxy::Meta2Request) gets the
    /// services of other types.
    Services(ServiceList),
    /// The result of an election.
    Roles {
        /// The peers that answered as the master, ascending. Without replication, all do.
        masters: Vec<String>,
        /// The peers that answered as a slave, ascending.
        slaves: Vec<String>,
        /// The answer of each peer, also of those that failed.
        peers: BTreeMap<String, PeerAnswer>,
    },
    /// The answer of each peer, with the data that it sent.
    Details {
        /// The answer of each peer.
        peers: BTreeMap<String, PeerAnswer>,
        /// The data of those peers that sent some. It differs between versions of OpenIO.
        bodies: BTreeMap<String, Value>,
    },
    /// The properties of one copy of a database. A service without the database has none.
    DatabaseProperties {
        /// The user properties, without `user.`.
        user: BTreeMap<String, String>,
        /// All others, such as `sys.peers`.
        system: BTreeMap<String, String>,
    },
    /// The caches of a proxy.
    Caches {
        /// The cache for the conscience and for meta0.
        high: CacheStatus,
        /// The cache for meta1.
        low: CacheStatus,
    },
    /// For each setting, whether its new value was accepted. Old versions of OpenIO answer
    /// [`Answer::Done`] instead.
    Accepted(BTreeMap<String, bool>),
    /// All that a service reports about itself, such as `elections`, `cache` and `version`.
    Facts(BTreeMap<String, Value>),
    /// The number of elections that a master has left.
    Released(u64),
    /// Whether the reference is new. If not, it existed before.
    Created(bool),
    /// Whether the reference exists.
    Exists(bool),
    /// The services of a reference.
    Reference {
        /// Its container ID, if the proxy sends it.
        cid: Option<String>,
        /// Its account, if the proxy sends it.
        account: Option<String>,
        /// Its name, if the proxy sends it.
        name: Option<String>,
        /// The meta0 services, and the meta1 services of its base.
        directory: Vec<LinkedService>,
        /// The services that are linked to it.
        linked: Vec<LinkedService>,
    },
    /// The properties of a reference.
    ReferenceProperties {
        /// Its container ID, if the proxy sends it.
        cid: Option<String>,
        /// The properties.
        properties: BTreeMap<String, String>,
    },
    /// The services that meta1 has linked to a reference.
    Linked(Vec<LinkedService>),
    /// The addresses of some services.
    Addresses(Vec<String>),
    /// A page of the index of a meta2 service.
    Records {
        /// The container ID for each `NAMESPACE/ACCOUNT/NAME`.
        entries: BTreeMap<String, String>,
        /// Whether more entries may follow.
        truncated: bool,
    },
}

/// The size of one cache of a proxy.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[non_exhaustive]
pub struct CacheStatus {
    /// The number of entries.
    pub count: u64,
    /// The maximum number of entries.
    pub max: u64,
    /// The time to live of an entry, as the proxy reports it. 0 means no limit.
    pub ttl: u64,
}

/// The answer of one service to a forwarded request.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct PeerAnswer {
    /// 200 means done, or master; 303 slave; 431 no such base. From 1 to 99, the service did
    /// not answer.
    pub status: u16,
    /// The reason of an error, or the master of a slave.
    pub message: String,
    /// For [`Request::Election`](crate::proxy::Request::Election): the other peers of the service, if it
    /// is in the election.
    pub election: Option<Vec<String>>,
    pub(crate) history: History,
}

impl PeerAnswer {
    pub(crate) fn new(status: u16, message: String) -> Self {
        Self { status, message, election: None, history: History::default() }
    }
}

impl Answer {
    /// The result of a request that got no answer, such as after a time-out. A run waits until such a
    /// request can't take effect, unless the reason contains "connection refused".
    #[must_use]
    pub fn none(reason: impl fmt::Display) -> Self {
        Self::None { reason: shortened(&reason.to_string()) }
    }

    /// The status of an error.
    pub(crate) const fn error(&self) -> Option<u16> {
        match self {
            Self::Error { status, .. } => Some(*status),
            _ => None,
        }
    }

    /// The cause of a failure. `None` if the proxy has reported none.
    pub(crate) fn cause(&self) -> Option<Cause> {
        match self {
            Self::None { reason } => Some(Cause::of_silence(reason)),
            Self::Unreadable { .. } => Some(Cause::NoProxy),
            Self::Error { status, message } => Some(Cause::of(*status, message)),
            _ => None,
        }
    }

    /// Whether a proxy of OpenIO has answered, if only with an error. If not, another proxy may do
    /// better.
    pub(crate) fn is_from_proxy(&self) -> bool {
        !matches!(self.cause(), Some(Cause::NotSent | Cause::NoProxy))
    }

    /// Whether the request has ended, so that it can have no further effect.
    pub(crate) fn is_final(&self) -> bool {
        match self {
            Self::Done => true,
            Self::Peers(peers) => {
                !peers.is_empty() && peers.values().all(|peer| is_final(peer.status))
            }
            Self::Error { status, .. } if is_final(*status) => true,
            _ => matches!(self.cause(), Some(Cause::NotSent | Cause::DiskFails)),
        }
    }

    /// Whether a service has ended its work on a file with an error.
    pub(crate) fn is_refusal(&self) -> bool {
        match self {
            Self::Peers(peers) => {
                peers.values().any(|peer| Cause::of(peer.status, &peer.message).is_refusal())
            }
            _ => self.cause().is_some_and(Cause::is_refusal),
        }
    }
}

impl fmt::Display for Answer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Error { status, message } => write!(f, "status {status}, {}", Shown(message)),
            Self::Unreadable { reason } => write!(f, "unreadable answer, {}", Shown(reason)),
            Self::None { reason } => write!(f, "no answer, {}", Shown(reason)),
            _ => f.write_str("unexpected answer"),
        }
    }
}

/// Cuts a message to its maximum length.
pub(super) fn shortened(text: &str) -> String {
    text.chars().take(MESSAGE).collect()
}
