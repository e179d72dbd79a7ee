//! The requests about the replicas of one base, with answers in the terms of the procedure.

use std::collections::BTreeMap;
use std::time::Duration;

use super::report::Hindrance;
use super::state::Handle;
use crate::cluster::Base;
use crate::plan::Peers;
use crate::proxy::status::{self, is_silence};
use crate::proxy::{Answer, KEPT_KEY, PEERS_KEY, PeerAnswer, Request};

/// The time after which a service gives up a copy, whatever the proxy has answered.
const COPY_TIME: Duration = Duration::from_mins(1);

/// The services that answer, and those of them that have a file of the base.
#[derive(Debug, Clone, Default)]
pub(super) struct Files {
    pub(super) up: Peers,
    pub(super) held: Peers,
}

/// What one copy of a base stores about itself.
#[derive(Debug, Clone)]
pub(super) struct Properties {
    /// `None` if the base has never had more than one replica.
    pub(super) peers: Option<Peers>,
    /// The services whose old copies are kept.
    pub(super) kept: Peers,
    /// The number of writes to each table.
    versions: BTreeMap<String, u64>,
}

impl Properties {
    fn new(system: &BTreeMap<String, String>) -> Self {
        let names = |key| {
            let names = system.get(key)?.split(',').filter(|name| !name.is_empty());
            Some(names.map(str::to_owned).collect::<Peers>()).filter(|names| !names.is_empty())
        };
        let version = |(key, value): (&String, &String)| {
            Some((key.strip_prefix("version:")?.to_owned(), value.split(':').next()?.parse().ok()?))
        };
        Self {
            peers: names(PEERS_KEY),
            kept: names(KEPT_KEY).unwrap_or_default(),
            versions: system.iter().filter_map(version).collect(),
        }
    }

    /// Whether this copy has all writes of one that was read earlier. Clients may have written more.
    pub(super) fn has_all_of(&self, earlier: &Self) -> bool {
        let has = |(table, version)| self.versions.get(table).is_some_and(|own| own >= version);
        !earlier.versions.is_empty() && earlier.versions.iter().all(has)
    }
}

pub(super) struct Replicas {
    pub(super) handle: Handle,
    pub(super) base: Base,
}

pub(super) fn only(service: &str) -> Peers {
    Peers::from([service.to_owned()])
}

/// Whether a copy began and ran out of time. The receiver has the same deadline as the proxy. If it
/// notices first, only its message tells this from other errors of the source.
fn is_timeout(status: u16, message: &str) -> bool {
    matches!(status, status::READ_TIMEOUT | 504)
        || ["Timeout (", "Deadline reached"].iter().any(|words| message.contains(words))
}

fn list(services: &Peers) -> Vec<String> {
    services.iter().cloned().collect()
}

impl Replicas {
    /// The answers of the services that answer.
    async fn ask(&self, request: Request) -> Result<BTreeMap<String, PeerAnswer>, Hindrance> {
        if request.services().is_empty() {
            return Ok(BTreeMap::new());
        }
        let mut peers = match self.handle.send(request.clone()).await {
            Answer::Peers(peers) => peers,
            answer => return Err(Hindrance::failed(&request, answer)),
        };
        peers.retain(|name, peer| request.services().contains(name) && !is_silence(peer.status));
        self.handle.lock(|exchange, state| {
            for service in request.services() {
                state.heard(service, peers.contains_key(service), exchange.now);
            }
        });
        Ok(peers)
    }

    /// The same, for a request to which only some statuses make sense.
    async fn ask_for(
        &self,
        request: Request,
        statuses: &[u16],
    ) -> Result<BTreeMap<String, PeerAnswer>, Hindrance> {
        let peers = self.ask(request.clone()).await?;
        match peers.iter().find(|(_, peer)| !statuses.contains(&peer.status)) {
            Some((name, peer)) => {
                let answer = format!("{name} answered {}, {}", peer.status, peer.message);
                Err(Hindrance::failed(&request, answer))
            }
            None => Ok(peers),
        }
    }

    pub(super) async fn files(&self, services: &Peers) -> Result<Files, Hindrance> {
        let request = Request::Has { base: self.base, services: list(services) };
        let peers = self.ask_for(request, &[status::OK, status::NO_BASE]).await?;
        let held = peers.iter().filter(|(_, peer)| peer.status == status::OK);
        Ok(Files {
            held: held.map(|(name, _)| name.clone()).collect(),
            up: peers.into_keys().collect(),
        })
    }

    /// Makes services join the election. Returns their master, if all that have one agree on it.
    pub(super) async fn master(&self, services: &Peers) -> Result<Option<String>, Hindrance> {
        let peers = self.ask(Request::Status { base: self.base, services: list(services) }).await?;
        let masters = peers.iter().filter_map(|(name, peer)| match peer.status {
            status::OK => Some(name),
            status::SLAVE => Some(&peer.message),
            _ => None,
        });
        let mut masters: Peers = masters.cloned().collect();
        // Slaves also name a candidate that has no majority.
        let agrees = |master: &String| {
            !services.contains(master)
                || peers.get(master).is_some_and(|it| it.status == status::OK)
        };
        Ok(masters.pop_first().filter(|master| masters.is_empty() && agrees(master)))
    }

    /// For each service that answers: the peers of its election, itself included, if it is in one.
    pub(super) async fn elections(
        &self,
        services: &Peers,
    ) -> Result<BTreeMap<String, Option<Peers>>, Hindrance> {
        let request = Request::Election { base: self.base, services: list(services) };
        let peers = self.ask_for(request, &[status::OK]).await?.into_iter().map(|(name, peer)| {
            let all =
                peer.election.map(|others| others.into_iter().chain([name.clone()]).collect());
            (name, all)
        });
        Ok(peers.collect())
    }

    /// The next look shows whether the services have left, so their answers don't matter.
    pub(super) async fn leave(&self, services: &Peers) {
        _ = self.ask(Request::Leave { base: self.base, services: list(services) }).await;
    }

    pub(super) async fn properties(&self, service: &str) -> Result<Properties, Hindrance> {
        let request = Request::Properties { base: self.base, service: service.to_owned() };
        match self.handle.send(request.clone()).await {
            Answer::Properties(system) if system.is_empty() => {
                Err(Hindrance::failed(&request, format!("{service} has no copy, or is down")))
            }
            Answer::Properties(system) => Ok(Properties::new(&system)),
            answer => Err(Hindrance::failed(&request, answer)),
        }
    }

    pub(super) async fn set_peers(
        &self,
        peers: &Peers,
        kept: Option<&Peers>,
    ) -> Result<(), Hindrance> {
        let request =
            Request::SetPeers { base: self.base, peers: list(peers), kept: kept.map(list) };
        match self.handle.send(request.clone()).await {
            Answer::Done => Ok(()),
            answer => Err(Hindrance::failed(&request, answer)),
        }
    }

    /// Deletes a file. Returns false if its service doesn't answer.
    pub(super) async fn remove(&self, service: &str) -> Result<bool, Hindrance> {
        let request = Request::Remove { base: self.base, service: service.to_owned() };
        Ok(!self.ask_for(request, &[status::OK, status::NO_BASE]).await?.is_empty())
    }

    /// Makes the only service of a base create its file, as any client that reads does.
    pub(super) async fn create(&self, service: &str) {
        self.handle.send(Request::Load { base: self.base, service: service.to_owned() }).await;
    }

    /// Copies the base from the first of the sources that can send it. `overwrites` says whether
    /// the receiver may already have a file. Returns false if the receiver refuses the copy, since
    /// it is in the election with another master.
    pub(super) async fn copy(
        &self,
        sources: Vec<String>,
        to: &str,
        overwrites: bool,
    ) -> Result<bool, Hindrance> {
        let mut failure = Hindrance::NoQuorum;
        for from in sources {
            let request = Request::Copy { base: self.base, from, to: to.to_owned() };
            let answer = self.handle.send(request.clone()).await;
            failure = Hindrance::failed(&request, &answer);
            match answer {
                Answer::Done => return Ok(true),
                Answer::Error { status: status::OTHER_MASTER | status::IS_MASTER, .. } => {
                    return Ok(false);
                }
                Answer::Error { status, message } if is_timeout(status, &message) => {
                    self.handle.with(|state| state.report.slow_copies += 1);
                    failure = Hindrance::SlowCopy { service: to.to_owned() };
                }
                Answer::None { .. } => {}
                _ => continue,
            }
            // The copy may still arrive, and would then overwrite newer writes. A file at the
            // receiver doesn't show that it has ended: an election creates one too.
            self.handle.sleep(self.copy_time()).await;
            let has_arrived = !overwrites && !self.files(&only(to)).await?.held.is_empty();
            return if has_arrived { Ok(true) } else { Err(failure) };
        }
        Err(failure)
    }

    /// The time after which a copy without an answer has ended.
    pub(super) fn copy_time(&self) -> Duration {
        self.handle.with(|state| state.options.patience.min(COPY_TIME))
    }
}
