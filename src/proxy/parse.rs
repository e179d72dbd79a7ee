//! Reads the answer of a proxy from HTTP.

use std::collections::BTreeMap;
use std::error::Error;

use serde::Deserialize;
use serde_json::value::RawValue;
use serde_json::{Value, from_slice};

use super::answer::{Answer, CacheStatus, PeerAnswer, shortened};
use super::cause::FOREIGN;
use super::directory::LinkedService;
use super::history::History;
use super::route::Form;
use super::status::{NO_CONTAINER, OK, SLAVE};
use crate::cluster::{ServiceList, read_services};
use crate::mapping::PrefixMapping;

/// Reads an answer from its HTTP status and its body. `form` is that of a success.
pub(super) fn read_answer(form: Form, http_status: u16, body: &[u8]) -> Answer {
    if !(200..300).contains(&http_status) {
        return read_error(form, http_status, body);
    }
    if is_page(body) {
        return Answer::Unreadable { reason: foreign(http_status, body) };
    }
    match read_success(form, http_status, body) {
        Ok(answer) => answer,
        Err(error) => Answer::Unreadable { reason: shortened(&error.to_string()) },
    }
}

fn is_page(body: &[u8]) -> bool {
    let byte_order_mark = "\u{FEFF}".as_bytes();
    let content = body.trim_prefix(byte_order_mark);
    content.trim_ascii_start().starts_with(b"<")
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

fn read_error(form: Form, http_status: u16, body: &[u8]) -> Answer {
    match from_slice(body) {
        Ok(Status { status: NO_CONTAINER, .. }) if form == Form::Exists => Answer::Exists(false),
        Ok(Status { status, message }) => Answer::Error { status, message: shortened(&message) },
        Err(_) => Answer::Error { status: http_status, message: foreign(http_status, body) },
    }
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
        Form::Addresses => Answer::Addresses(addresses(body)?),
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
            201 => Answer::Created(true),
            202 => Answer::Created(false),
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

fn addresses(body: &[u8]) -> serde_json::Result<Vec<String>> {
    let services: Vec<Listed> = from_slice(body)?;
    Ok(services.into_iter().map(|service| service.addr).collect())
}

fn peers(body: &[u8]) -> serde_json::Result<BTreeMap<String, PeerAnswer>> {
    let peers: BTreeMap<String, Peer<'_>> = from_slice(body)?;
    Ok(peers.into_iter().map(|(name, peer)| (name, peer.read())).collect())
}

/// Fails for an election that can't be read: it must not look like none.
fn elections(body: &[u8]) -> serde_json::Result<BTreeMap<String, PeerAnswer>> {
    let peers: BTreeMap<String, Peer<'_>> = from_slice(body)?;
    for peer in peers.values() {
        if peer.status.status == OK
            && let Some(json) = peer.json()
            && json != "{}"
        {
            serde_json::from_str::<Election>(json)?;
        }
    }
    Ok(peers.into_iter().map(|(name, peer)| (name, peer.read())).collect())
}

/// The bodies of those peers that have one.
fn bodies(body: &[u8]) -> serde_json::Result<BTreeMap<String, Value>> {
    let peers: BTreeMap<String, Peer<'_>> = from_slice(body)?;
    let mut bodies = BTreeMap::new();
    for (name, peer) in peers {
        if let Some(json) = peer.json() {
            bodies.insert(name, serde_json::from_str(json)?);
        }
    }
    Ok(bodies)
}

/// One name that isn't UTF-8 must not hide a whole page.
fn records(body: &[u8]) -> serde_json::Result<Answer> {
    let Records { records, truncated } = serde_json::from_str(&String::from_utf8_lossy(body))?;
    let entries =
        records.into_iter().map(|record| (record.container_url, record.container_id)).collect();
    Ok(Answer::Records { entries, truncated: truncated.unwrap_or(true) })
}

fn roles(peers: BTreeMap<String, PeerAnswer>) -> Answer {
    let with_status = |status| {
        let peers = peers.iter().filter(|(_, peer)| peer.status == status);
        peers.map(|(name, _)| name.clone()).collect()
    };
    Answer::Roles { masters: with_status(OK), slaves: with_status(SLAVE), peers }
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
    id: Option<i64>,
    state: String,
}

impl Peer<'_> {
    /// The text of its body. A peer without a body has `""` or `null`.
    fn json(&self) -> Option<&str> {
        match self.body?.get() {
            r#""""# => None,
            json => Some(json),
        }
    }

    fn read(self) -> PeerAnswer {
        let mut answer = PeerAnswer::new(self.status.status, shortened(&self.status.message));
        if let Some(json) = self.json()
            && let Ok(election) = serde_json::from_str::<Election>(json)
        {
            answer.history = History::read(&election.log.unwrap_or_default());
            answer.history.id = election.local.id;
            // In these states, a service reads the peers again before it uses them.
            if !matches!(election.local.state.as_str(), "NONE" | "FAILED") {
                answer.election = election.peers;
            }
        }
        answer
    }
}

fn text(body: &[u8]) -> String {
    shortened(String::from_utf8_lossy(body).trim())
}
