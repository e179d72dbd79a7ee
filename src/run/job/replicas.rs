//! The questions about the replicas of one database, and the requests about its election.

use std::collections::BTreeMap;

use crate::cluster::Base;
use crate::plan::course::Peers;
use crate::proxy::status::{self, is_silence};
use crate::proxy::{
    Answer, CREATED_KEY, Cause, DatabaseId, History, KEPT_KEY, PEERS_KEY, PeerAnswer, RECEIVER_KEY,
    Request, names_in, version_in,
};
use crate::run::database::{KeptCopies, Notice, Returns, only};
use crate::run::engine::{Handle, hanging};
use crate::run::report::{Hindrance, NewerTable};

/// The maximum number of services in one request. A proxy asks them one after the other.
const SERVICES: usize = 50;

/// The services that answer, and those of them that have a file of the base.
#[derive(Debug, Clone, Default)]
pub(in crate::run) struct Files {
    pub(in crate::run) up: Peers,
    pub(in crate::run) held: Peers,
}

impl Files {
    fn new(peers: &BTreeMap<String, PeerAnswer>) -> Result<Self, Hindrance> {
        for (service, PeerAnswer { status, message, .. }) in peers {
            if Cause::of(*status, message) == Cause::Inaccessible {
                return Err(Hindrance::DiskFails {
                    service: service.clone(),
                    message: message.clone(),
                });
            }
        }
        let with = |statuses: &[u16]| {
            let peers = peers.iter().filter(|(_, peer)| statuses.contains(&peer.status));
            peers.map(|(name, _)| name.clone()).collect()
        };
        Ok(Self { up: with(&[status::OK, status::NO_BASE]), held: with(&[status::OK]) })
    }

    pub(super) fn extend(&mut self, other: Self) {
        self.up.extend(other.up);
        self.held.extend(other.held);
    }
}

/// What one copy of a base stores about itself.
#[derive(Debug, Clone)]
pub(in crate::run) struct Properties {
    /// `None` if the base has never had more than one replica.
    pub(in crate::run) peers: Option<Peers>,
    pub(in crate::run) kept: KeptCopies,
    /// The receiver of the latest copy.
    pub(in crate::run) receiver: Option<String>,
    pub(super) notice: Notice,
    /// Whether it takes no writes of clients. A deletion begins by freezing the container.
    pub(in crate::run) is_frozen: bool,
    /// The time at which the container was created. A base and an empty file have none.
    created: Option<String>,
    /// The number of writes to each table.
    versions: BTreeMap<String, u64>,
}

impl Properties {
    /// `None` unless there are versions, and all can be read.
    pub(in crate::run) fn new(system: &BTreeMap<String, String>) -> Option<Self> {
        let mut versions = BTreeMap::new();
        for (key, value) in system.iter().filter(|(key, _)| key.starts_with("version:")) {
            versions.insert(key.clone(), version_in(value)?);
        }
        if versions.is_empty() {
            return None;
        }
        let names = |key| system.get(key).map_or_else(Peers::new, |text| names_in(text).collect());
        let mut entries = names_in(system.get(RECEIVER_KEY).map_or("", String::as_str));
        let peers = names(PEERS_KEY);
        Some(Self {
            peers: if peers.is_empty() { None } else { Some(peers) },
            kept: KeptCopies::read(names(KEPT_KEY)),
            receiver: entries.next(),
            notice: Notice::read(entries),
            is_frozen: system.get("sys.status").is_some_and(|status| status != "0"),
            created: system.get(CREATED_KEY).cloned(),
            versions,
        })
    }

    pub(super) fn writes(&self) -> u64 {
        self.versions.values().fold(0, |sum, version| sum.saturating_add(*version))
    }

    /// Whether the copies belong to two containers with the same name.
    pub(super) fn is_of_other_container(&self, other: &Self) -> bool {
        matches!((&self.created, &other.created), (Some(own), Some(other)) if own != other)
    }

    /// Whether no table has a higher version in the other copy.
    pub(in crate::run) fn has_all_of(&self, other: &Self) -> bool {
        let has = |(table, version)| self.versions.get(table).is_some_and(|own| own >= version);
        other.versions.iter().all(has)
    }

    /// The tables that have a higher version than in the copy of the master.
    pub(super) fn newer_tables(&self, master: &Self) -> impl Iterator<Item = NewerTable> {
        self.versions.iter().filter_map(|(key, &version)| {
            // An empty table has the version 1.
            let master_version = master.versions.get(key).copied().unwrap_or(1);
            let table = key.trim_start_matches("version:main.").to_owned();
            (version > master_version).then_some(NewerTable { table, version, master_version })
        })
    }
}

/// The part of one service in the election of a database.
pub(in crate::run) struct Election {
    /// Its cached peers, itself included. `None` if it isn't in the election.
    pub(in crate::run) peers: Option<Peers>,
    pub(in crate::run) history: History,
}

/// The answers of services that were made to join the election.
#[derive(Default)]
pub(in crate::run) struct Roles {
    /// The masters that they name.
    pub(super) masters: Peers,
    /// The services that need the row to join, and can't reach their own proxies.
    pub(in crate::run) without_proxy: Peers,
}

/// The replicas of one database, as one task can ask them.
pub(in crate::run) struct Replicas<O> {
    pub(in crate::run) handle: Handle<O>,
    pub(in crate::run) id: DatabaseId,
}

impl<O: Send + 'static> Replicas<O> {
    /// A request about the database.
    pub(in crate::run) fn request(&self, for_base: impl FnOnce(Base) -> Request) -> Request {
        Request::about(self.id, for_base)
    }

    fn askable(&self, services: &Peers) -> Vec<String> {
        hanging::askable(&self.handle, self.id, services)
    }

    fn names_silent(&self, request: &Request) -> bool {
        self.handle.with(|state| request.services().iter().any(|service| state.is_silent(service)))
    }

    /// The answers of the services that answer.
    async fn ask(&self, request: &Request) -> Result<BTreeMap<String, PeerAnswer>, Answer> {
        if request.services().is_empty() {
            return Ok(BTreeMap::new());
        }
        let start = self.handle.own_time();
        let mut peers = match self.handle.send(request.clone()).await {
            Answer::Peers(peers) => peers,
            answer => {
                hanging::find(&self.handle, self.id, request.services(), start, &answer).await;
                return Err(answer);
            }
        };
        self.handle.lock(|exchange, state| {
            for service in request.services() {
                let status = peers.get(service).map_or(status::REFUSED, |peer| peer.status);
                // A service whose disk hangs still answers the requests that need no file.
                let is_telling = request.action() == "admin/has" || is_silence(status);
                if is_telling || !state.is_watched(service) {
                    state.heard(service, status, exchange.now);
                }
            }
        });
        peers.retain(|name, peer| request.services().contains(name) && !is_silence(peer.status));
        Ok(peers)
    }

    /// The answers to a request for which only some statuses are valid.
    async fn ask_for(
        &self,
        request: Request,
        statuses: &[u16],
    ) -> Result<BTreeMap<String, PeerAnswer>, Hindrance> {
        let peers =
            self.ask(&request).await.map_err(|answer| Hindrance::failed(&request, answer))?;
        match peers.iter().find(|(_, peer)| !statuses.contains(&peer.status)) {
            Some((name, peer)) => {
                let answer = format!("{name} answered {}, {}", peer.status, peer.message);
                Err(Hindrance::failed(&request, answer))
            }
            None => Ok(peers),
        }
    }

    pub(in crate::run) async fn files(&self, services: &Peers) -> Result<Files, Hindrance> {
        let request = self.request(|base| Request::Has { base, services: self.askable(services) });
        Files::new(&self.ask_for(request, &[status::OK, status::NO_BASE]).await?)
    }

    /// The same for any number of services.
    pub(in crate::run) async fn all_files(&self, services: &Peers) -> Result<Files, Hindrance> {
        let mut all = Files::default();
        let services = Vec::from_iter(services);
        for some in services.chunks(SERVICES) {
            all.extend(self.files(&some.iter().copied().cloned().collect()).await?);
        }
        Ok(all)
    }

    /// The services that the proxy asks if none is named, and their files. `expected` are the services
    /// that can be behind a failure.
    pub(in crate::run) async fn row(&self, expected: &Peers) -> Result<(Peers, Files), Hindrance> {
        let request = self.request(|base| Request::Has { base, services: Vec::new() });
        let peers = match self.handle.send(request.clone()).await {
            Answer::Peers(peers) => peers,
            answer => {
                let expected = Vec::from_iter(expected.clone());
                let now = self.handle.own_time();
                hanging::find(&self.handle, self.id, &expected, now, &answer).await;
                return Err(Hindrance::failed(&request, answer));
            }
        };
        self.handle.lock(|exchange, state| {
            // Only a request that names a service reaches it for sure.
            for (service, peer) in peers.iter().filter(|(_, peer)| peer.status != status::AVOIDED) {
                state.heard(service, peer.status, exchange.now);
            }
        });
        let files = Files::new(&peers)?;
        Ok((peers.into_keys().collect(), files))
    }

    /// Makes services join the election.
    pub(in crate::run) async fn roles(&self, services: &Peers) -> Result<Roles, Hindrance> {
        let request =
            self.request(|base| Request::Status { base, services: self.askable(services) });
        let peers = match self.ask(&request).await {
            Ok(peers) => peers,
            // Each service waits 20 s for an election without a result, and the proxy gives up first.
            Err(answer)
                if answer.cause() == Some(Cause::Timeout) && !self.names_silent(&request) =>
            {
                return Ok(Roles::default());
            }
            Err(answer) => return Err(Hindrance::failed(&request, answer)),
        };
        let masters = peers.iter().filter_map(|(name, peer)| match peer.status {
            status::OK => Some(name),
            status::SLAVE => Some(&peer.message),
            _ => None,
        });
        let masters: Peers = masters.cloned().collect();
        // Slaves also name a candidate that has no majority, and a former master.
        let agrees = |master: &String| {
            !services.contains(master)
                || peers.get(master).is_some_and(|peer| peer.status == status::OK)
        };
        let masters = if masters.iter().all(agrees) { masters } else { Peers::new() };
        let mut without_proxy = Peers::new();
        for (service, peer) in &peers {
            if Cause::of(peer.status, &peer.message) == Cause::OwnProxy {
                without_proxy.insert(service.clone());
            }
        }
        Ok(Roles { masters, without_proxy })
    }

    /// The part in the election of each service that answers.
    pub(in crate::run) async fn elections(
        &self,
        services: &Peers,
    ) -> Result<BTreeMap<String, Election>, Hindrance> {
        let request =
            self.request(|base| Request::Election { base, services: self.askable(services) });
        let mut elections = BTreeMap::new();
        for (service, answer) in self.ask_for(request, &[status::OK]).await? {
            let peers = answer.election.map(|others| &Peers::from_iter(others) | &only(&service));
            elections.insert(service, Election { peers, history: answer.history });
        }
        Ok(elections)
    }

    /// Makes services leave the election. Fails unless each one confirms. Excused are the silent
    /// services that the caller has not seen `up`.
    pub(in crate::run) async fn leave(
        &self,
        services: &Peers,
        up: &Peers,
    ) -> Result<(), Hindrance> {
        let expected = self.handle.with(|state| services - &(&state.silent() - up));
        let request =
            self.request(|base| Request::Leave { base, services: self.askable(services) });
        let peers = self.ask_for(request.clone(), &[status::OK, status::NO_BASE]).await?;
        match expected.iter().find(|service| !peers.contains_key(*service)) {
            Some(service) => Err(Hindrance::failed(&request, format!("{service} did not answer"))),
            None => Ok(()),
        }
    }

    /// Fails if a service with a failing disk would block the next election of these peers. Up to
    /// OpenIO 7, it stays a member, and wins as soon as the others have left.
    pub(super) fn refuse_failing(&self, peers: &Peers) -> Result<(), Hindrance> {
        let mut failing = self.handle.with(|state| state.services.failing.clone()).into_iter();
        let Some((service, message)) = failing.find(|(service, _)| peers.contains(service)) else {
            return Ok(());
        };
        if self.has_local_reads() {
            return Ok(());
        }
        Err(Hindrance::DiskFails { service, message })
    }

    /// Whether a copy can be read without an election, as after OpenIO 7.
    pub(in crate::run) fn has_local_reads(&self) -> bool {
        self.handle.with(|state| state.services.has_local_reads())
    }

    pub(super) fn returns(&self) -> Returns {
        self.handle.with(|state| state.services.returns.clone())
    }

    /// The system properties of one copy. There are none if its service can't open it.
    pub(in crate::run) async fn system(
        &self,
        service: &str,
    ) -> Result<BTreeMap<String, String>, Hindrance> {
        let request =
            self.request(|base| Request::Properties { base, service: service.to_owned() });
        let start = self.handle.own_time();
        match self.handle.send(request.clone()).await {
            Answer::Properties(system) => Ok(system),
            answer => {
                hanging::find(&self.handle, self.id, request.services(), start, &answer).await;
                Err(Hindrance::failed(&request, answer))
            }
        }
    }

    pub(in crate::run) async fn properties(&self, service: &str) -> Result<Properties, Hindrance> {
        Properties::new(&self.system(service).await?).ok_or_else(|| Hindrance::Failed {
            message: format!(
                "admin/get_properties failed: {service} has no readable copy, or is down"
            ),
        })
    }
}
