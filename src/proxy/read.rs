//! Reads the answer of a proxy from its HTTP status and its body.

use std::collections::BTreeMap;
use std::error::Error;

use serde::Deserialize;
use serde_json::value::RawValue;
use serde_json::{Value, from_slice};

use super::answer::{Answer, CacheStatus, PeerAnswer, shortened};
use super::directory::LinkedService;
use super::request::Request;
use super::route::Form;
use super::status::{NO_CONTAINER, OK, SLAVE};
use crate::cluster::read_services;
use crate::mapping::PrefixMapping;

impl Request {
    /// Reads the answer to this request from its HTTP status and its body.
    #[must_use]
    pub fn answer(&self, http_status: u16, body: &[u8]) -> Answer {
        let form = self.row().form;
        if !(200..300).contains(&http_status) {
            return match from_slice(body) {
                Ok(Status { status: NO_CONTAINER, .. }) if matches!(form, Form::Exists) => {
                    Answer::Exists(false)
                }
                Ok(Status { status, message }) => {
                    Answer::Error { status, message: shortened(&message) }
                }
                Err(_) => Answer::Error { status: http_status, message: text(body) },
            };
        }
        read(form, http_status, body)
            .unwrap_or_else(|error| Answer::Unreadable { reason: shortened(&error.to_string()) })
    }
}

fn read(form: Form, http_status: u16, body: &[u8]) -> Result<Answer, Box<dyn Error>> {
    Ok(match form {
        Form::Done => Answer::Done,
        Form::DoneOrPeers | Form::Accepted if body.trim_ascii().is_empty() => Answer::Done,
        Form::DoneOrPeers => {
            let peers = peers(body)?;
            if peers.is_empty() { Answer::Done } else { Answer::Peers(peers) }
        }
        Form::Peers => Answer::Peers(peers(body)?),
        Form::Details => Answer::Details { peers: peers(body)?, bodies: bodies(body)? },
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

/// The bodies of the peers. A peer without one has `""` or `null`.
fn bodies(body: &[u8]) -> serde_json::Result<BTreeMap<String, Value>> {
    let peers: BTreeMap<String, Peer<'_>> = from_slice(body)?;
    let bodies = peers.into_iter().filter_map(|(name, peer)| Some((name, peer.body?.get())));
    let bodies = bodies.filter(|(_, body)| *body != r#""""#);
    bodies.map(|(name, body)| Ok((name, serde_json::from_str(body)?))).collect()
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
