//! The answer of a proxy to a request, and how it is read from HTTP.

use std::collections::BTreeMap;
use std::error::Error;
use std::fmt;

use serde::Deserialize;
use serde_json::value::RawValue;
use serde_json::{Value, from_slice};

use super::cause::{Cause, FOREIGN};
use super::directory::LinkedService;
use super::history::History;
use super::route::Form;
use super::status::{NO_CONTAINER, OK, SLAVE, is_final};
use crate::cluster::{ServiceList, read_services};
use crate::mapping::PrefixMapping;
use crate::util::Shown;

/// The maximum number of characters of a message.
const MESSAGE: usize = 300;

/// The answer to a [`Request`](crate::Request). Prints as the reason of a failure.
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
    /// 200 means done, or master; 303 slave; 431 no such base. Below 100, the service did not
    /// answer.
    pub status: u16,
    /// The reason of an error, or the master of a slave.
    pub message: String,
    /// For [`Request::Election`](crate::Request::Election): the other peers of the service, if it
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
            Self::Peers(peers) => !peers.is_empty() && peers.values().all(|it| is_final(it.status)),
            Self::Error { status, .. } if is_final(*status) => true,
            _ => matches!(self.cause(), Some(Cause::NotSent | Cause::DiskFails)),
        }
    }

    /// Whether a service has ended its work on a file with an error.
    pub(crate) fn is_refusal(&self) -> bool {
        match self {
            Self::Peers(peers) => {
                peers.values().any(|it| Cause::of(it.status, &it.message).is_refusal())
            }
            _ => self.cause().is_some_and(Cause::is_refusal),
        }
    }

    /// Reads an answer from its HTTP status and its body. `form` is that of a success.
    pub(super) fn read(form: Form, http_status: u16, body: &[u8]) -> Self {
        if (200..300).contains(&http_status) {
            if is_page(body) {
                return Self::Unreadable { reason: foreign(http_status, body) };
            }
            return read_success(form, http_status, body).unwrap_or_else(|error| {
                Self::Unreadable { reason: shortened(&error.to_string()) }
            });
        }
        match from_slice(body) {
            Ok(Status { status: NO_CONTAINER, .. }) if matches!(form, Form::Exists) => {
                Self::Exists(false)
            }
            Ok(Status { status, message }) => Self::Error { status, message: shortened(&message) },
            Err(_) => Self::Error { status: http_status, message: foreign(http_status, body) },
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

fn shortened(text: &str) -> String {
    text.chars().take(MESSAGE).collect()
}

fn is_page(body: &[u8]) -> bool {
    body.strip_prefix("\u{FEFF}".as_bytes()).unwrap_or(body).trim_ascii_start().starts_with(b"<")
}

/// Explains an answer of something else than a proxy, such as a load balancer.
fn foreign(http_status: u16, body: &[u8]) -> String {
    let what = match http_status {
        300..=308 => "a redirect, which is not followed".to_owned(),
        401 | 407 => "the server asks for a login, which no proxy does".to_owned(),
        _ if is_page(body) => "a web page".to_owned(),
        _ if body.trim_ascii().is_empty() => "it is empty".to_owned(),
        _ => text(body),
    };
    shortened(&format!("{FOREIGN}: {what}"))
}

fn read_success(form: Form, http_status: u16, body: &[u8]) -> Result<Answer, Box<dyn Error>> {
    Ok(match form {
        Form::Done | Form::DoneOrPeers | Form::Accepted if body.trim_ascii().is_empty() => {
            Answer::Done
        }
        Form::Done => from_slice::<&RawValue>(body).map(|_| Answer::Done)?,
        Form::DoneOrPeers => {
            let peers = peers(body)?;
            if peers.is_empty() { Answer::Done } else { Answer::Peers(peers) }
        }
        Form::Peers => Answer::Peers(peers(body)?),
        Form::Details => Answer::Details { peers: peers(body)?, bodies: bodies(body)? },
        Form::Elections => Answer::Peers(elections(body)?),
        Form::Addresses => Answer::Addresses(
            from_slice::<Vec<Listed>>(body)?.into_iter().map(|it| it.addr).collect(),
        ),
        Form::AnyServices => {
            Answer::Services(ServiceList::of_any_type(&from_slice::<Vec<_>>(body)?)?)
        }
        Form::Records => records(body)?,
        Form::Roles => roles(peers(body)?),
        Form::Info => {
            let Info { replication, version } = from_slice(body)?;
            Answer::Info { replication, version }
        }
        Form::Version => Answer::Info { replication: None, version: Some(text(body)) },
        Form::Settings => Answer::Properties(from_slice(body)?),
        Form::Accepted => Answer::Accepted(from_slice(body)?),
        Form::Caches => {
            let Caches { csm0, meta1 } = from_slice(body)?;
            Answer::Caches { high: csm0, low: meta1 }
        }
        Form::Facts => Answer::Facts(from_slice(body)?),
        Form::Released => Answer::Released(from_slice(body)?),
        Form::SystemProperties => Answer::Properties(from_slice::<Properties>(body)?.system),
        Form::DatabaseProperties => {
            let DatabaseProperties { properties, system } = from_slice(body)?;
            Answer::DatabaseProperties { user: properties, system }
        }
        Form::ReferenceProperties => {
            let ReferenceProperties { cid, properties } = from_slice(body)?;
            Answer::ReferenceProperties { cid, properties }
        }
        Form::Created => match http_status {
            201 | 202 => Answer::Created(http_status == 201),
            _ => return Err(format!("expected status 201 or 202, found {http_status}").into()),
        },
        Form::Exists => from_slice::<Entry>(body).map(|_| Answer::Exists(true))?,
        Form::Reference => {
            let Entry { cid, account, name, dir, srv } = from_slice(body)?;
            let directory = dir.unwrap_or_default();
            Answer::Reference { cid, account, name, directory, linked: srv }
        }
        Form::Linked => Answer::Linked(from_slice(body)?),
        Form::Mapping(digits) => Answer::Mapping(PrefixMapping::from_json(body, digits)?),
        Form::Services(missing) => Answer::Services(read_services(body, missing)?),
    })
}

fn peers(body: &[u8]) -> serde_json::Result<BTreeMap<String, PeerAnswer>> {
    let peers: BTreeMap<String, Peer<'_>> = from_slice(body)?;
    Ok(peers.into_iter().map(|(name, peer)| (name, peer.read())).collect())
}

/// Fails for an election that can't be read: it must not look like none.
fn elections(body: &[u8]) -> serde_json::Result<BTreeMap<String, PeerAnswer>> {
    let all: BTreeMap<String, Peer<'_>> = from_slice(body)?;
    let bodies = all.values().filter(|it| it.status.status == OK).filter_map(|it| it.body);
    for body in bodies.filter(|body| !["{}", r#""""#].contains(&body.get())) {
        serde_json::from_str::<Election>(body.get())?;
    }
    Ok(all.into_iter().map(|(name, peer)| (name, peer.read())).collect())
}

/// The bodies of the peers. A peer without one has `""` or `null`.
fn bodies(body: &[u8]) -> serde_json::Result<BTreeMap<String, Value>> {
    let peers: BTreeMap<String, Peer<'_>> = from_slice(body)?;
    let bodies = peers.into_iter().filter_map(|(name, peer)| Some((name, peer.body?.get())));
    let bodies = bodies.filter(|(_, body)| *body != r#""""#);
    bodies.map(|(name, body)| Ok((name, serde_json::from_str(body)?))).collect()
}

/// One name that isn't UTF-8 must not hide a whole page.
fn records(body: &[u8]) -> serde_json::Result<Answer> {
    let Records { records, truncated } = serde_json::from_str(&String::from_utf8_lossy(body))?;
    let entries = records.into_iter().map(|it| (it.container_url, it.container_id)).collect();
    Ok(Answer::Records { entries, truncated: truncated.unwrap_or(true) })
}

fn roles(peers: BTreeMap<String, PeerAnswer>) -> Answer {
    let with = |status| {
        let peers = peers.iter().filter(|(_, peer)| peer.status == status);
        peers.map(|(name, _)| name.clone()).collect()
    };
    Answer::Roles { masters: with(OK), slaves: with(SLAVE), peers }
}

#[derive(Deserialize)]
struct Status {
    status: u16,
    #[serde(default)]
    message: String,
}

#[derive(Deserialize)]
struct Listed {
    addr: String,
}

#[derive(Deserialize)]
struct Records {
    records: Vec<Record>,
    truncated: Option<bool>,
}

#[derive(Deserialize)]
struct Record {
    container_url: String,
    container_id: String,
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
struct DatabaseProperties {
    #[serde(default)]
    properties: BTreeMap<String, String>,
    system: BTreeMap<String, String>,
}

#[derive(Deserialize)]
struct ReferenceProperties {
    cid: Option<String>,
    properties: BTreeMap<String, String>,
}

#[derive(Deserialize)]
struct Entry {
    cid: Option<String>,
    account: Option<String>,
    name: Option<String>,
    dir: Option<Vec<LinkedService>>,
    srv: Vec<LinkedService>,
}

#[derive(Deserialize)]
struct Caches {
    csm0: CacheStatus,
    meta1: CacheStatus,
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
    log: Option<Vec<String>>,
}

#[derive(Deserialize)]
struct Member {
    state: String,
}

impl Peer<'_> {
    fn read(self) -> PeerAnswer {
        let election = self.body.and_then(|body| serde_json::from_str::<Election>(body.get()).ok());
        let log = election.as_ref().and_then(|it| it.log.as_deref());
        let history = History::read(log.unwrap_or_default());
        // In these states, a service reads the peers again before it uses them.
        let election = election.filter(|it| !["NONE", "FAILED"].contains(&&*it.local.state));
        PeerAnswer {
            status: self.status.status,
            message: shortened(&self.status.message),
            election: election.and_then(|election| election.peers),
            history,
        }
    }
}

fn text(body: &[u8]) -> String {
    shortened(String::from_utf8_lossy(body).trim())
}
