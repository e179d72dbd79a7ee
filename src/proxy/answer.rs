//! The answer of a proxy to a request.

use std::collections::BTreeMap;
use std::fmt;

use serde::Deserialize;
use serde_json::value::RawValue;

use super::request::Request;
use crate::mapping::PrefixMapping;
use crate::util::Shown;

/// The maximum number of characters of a message.
const MESSAGE: usize = 300;

/// The answer to a [`Request`], which has an example. Prints as the reason of a failure.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Answer {
    /// The request succeeded, and its answer says nothing else.
    Done,
    /// The answer of each service to which the proxy forwarded the request.
    Peers(BTreeMap<String, PeerAnswer>),
    /// The settings of a proxy, or the system properties of a copy. A service without the base has
    /// none.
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
        /// The status of OpenIO, or else that of HTTP. Below 100, a service did not answer.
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
}

/// The answer of one service to a forwarded request. [`Request`] has an example.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct PeerAnswer {
    /// 200 means done, or master; 303 slave; 431 no such base. Below 100, the service did not
    /// answer.
    pub status: u16,
    /// The reason of an error, or the master of a slave.
    pub message: String,
    /// For [`Request::Election`]: the other peers of the service, if it is in the election.
    pub election: Option<Vec<String>>,
}

impl Answer {
    /// The result of a request that got no answer, such as after a time-out.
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

impl Request {
    /// Reads the answer to this request from its HTTP status and its body.
    #[must_use]
    pub fn answer(&self, http_status: u16, body: &[u8]) -> Answer {
        if !(200..300).contains(&http_status) {
            return match serde_json::from_slice(body) {
                Ok(Status { status, message }) => {
                    Answer::Error { status, message: shortened(&message) }
                }
                Err(_) => Answer::Error { status: http_status, message: text(body) },
            };
        }
        self.read(body)
            .unwrap_or_else(|error| Answer::Unreadable { reason: shortened(&error.to_string()) })
    }

    fn read(&self, body: &[u8]) -> Result<Answer, Box<dyn std::error::Error>> {
        Ok(match self {
            Self::Config => Answer::Properties(serde_json::from_slice(body)?),
            Self::Info { .. } => {
                let Info { replication, version } = serde_json::from_slice(body)?;
                Answer::Info { replication, version }
            }
            Self::Version { .. } => Answer::Info { replication: None, version: Some(text(body)) },
            Self::List { digits } => Answer::Mapping(PrefixMapping::from_json(body, *digits)?),
            Self::Properties { .. } => {
                Answer::Properties(serde_json::from_slice::<Properties>(body)?.system)
            }
            Self::Has { .. }
            | Self::Status { .. }
            | Self::Election { .. }
            | Self::Leave { .. }
            | Self::Remove { .. } => {
                let peers: BTreeMap<String, Peer<'_>> = serde_json::from_slice(body)?;
                Answer::Peers(peers.into_iter().map(|(name, peer)| (name, peer.read())).collect())
            }
            Self::Link { .. }
            | Self::Flush
            | Self::Load { .. }
            | Self::SetPeers { .. }
            | Self::Copy { .. } => Answer::Done,
        })
    }
}

#[derive(Deserialize)]
struct Status {
    status: u16,
    #[serde(default)]
    message: String,
}

#[derive(Deserialize)]
struct Info {
    replication: Option<String>,
    version: Option<String>,
}

#[derive(Deserialize)]
struct Properties {
    system: BTreeMap<String, String>,
}

#[derive(Deserialize)]
struct Peer<'a> {
    status: Status,
    #[serde(borrow)]
    body: Option<&'a RawValue>,
}

#[derive(Deserialize)]
struct Election {
    local: Member,
    peers: Option<Vec<String>>,
}

#[derive(Deserialize)]
struct Member {
    state: String,
}

impl Peer<'_> {
    fn read(self) -> PeerAnswer {
        let election = self.body.and_then(|body| serde_json::from_str::<Election>(body.get()).ok());
        // In these states, a service reads the peers again before it uses them.
        let election = election.filter(|it| !["NONE", "FAILED"].contains(&&*it.local.state));
        PeerAnswer {
            status: self.status.status,
            message: shortened(&self.status.message),
            election: election.and_then(|election| election.peers),
        }
    }
}

fn text(body: &[u8]) -> String {
    shortened(String::from_utf8_lossy(body).trim())
}

fn shortened(text: &str) -> String {
    text.chars().take(MESSAGE).collect()
}
