//! Reads the mapping from meta0 services that are up to date.
//!
//! The master of meta0 commits a link by itself, and then sends its file to the others. A service
//! that misses the file keeps serving the old mapping, and any service may answer a request for the
//! mapping. So a mapping counts only if all meta0 services that answer have the same version, and
//! are a majority.

use std::collections::BTreeMap;

use super::state::Handle;
use crate::cluster::{Base, Digits};
use crate::mapping::PrefixMapping;
use crate::plan::Peers;
use crate::proxy::status::{is_hanging, is_silence};
use crate::proxy::{
    AdminRequest, Answer, Cause, Database, PEERS_KEY, Reference, Request, names_in, version_in,
};
use crate::run::engine::{Retry, persist};
use crate::run::mark::{self, RunMark};
use crate::run::report::Hindrance;
use crate::run::times::MAPPING_AGE;
use crate::util::first_few;

/// The version of the table that has the mapping.
pub(super) const VERSION_KEY: &str = "version:main.meta1";

/// The start of the property that records the damage of a base. Its first prefix follows.
pub(super) const DAMAGE_PREFIX: &str = "sys.meta0.damage.";

/// A meta0 that is killed during a link can damage its file. It then lists no base, without an
/// error and with the version of the others.
pub(super) const EMPTY_LIST: &str =
    "meta0 lists no base. If its log reports a damaged file, stop that meta0 service";

pub(super) fn is_empty(mapping: &PrefixMapping) -> bool {
    mapping.iter().all(|(_, row)| row.len() == 0)
}

/// The meta0 services, by what they have answered.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Comparison {
    /// The services that answer, and were not seen with the newest version.
    pub(super) stale: Peers,
    silent: Peers,
}

fn database(services: impl IntoIterator<Item: Into<String>>) -> Database {
    Database::new("meta0", Reference::Cid("0".repeat(64))).on(services)
}

/// Up to OpenIO 7, the routes for a database don't find the meta0 services by themselves. Returns
/// all services, and those that the conscience lists.
async fn services(handle: &Handle) -> Result<(Peers, Peers), Hindrance> {
    match handle.send(Request::Meta0Services).await {
        // After a restart, the conscience can lack some meta0 services. The listed services name
        // them as peers.
        Answer::Addresses(listed) => {
            let listed = Peers::from_iter(listed);
            Ok((handle.with(|state| &state.own.meta0.peers | &listed), listed))
        }
        answer => Err(Hindrance::failed(&Request::Meta0Services, answer)),
    }
}

/// Makes meta0 store what [bases without a master](super::masterless) can't. The run gives up if that fails for too long.
pub(super) async fn record(
    handle: &Handle,
    properties: BTreeMap<String, String>,
) -> Result<(), Hindrance> {
    if properties.is_empty() {
        return Ok(());
    }
    persist(handle, || store(handle, properties.clone())).await.inspect_err(|failure| {
        // The deadline of one base says nothing about meta0.
        if handle.has_time() {
            handle.lock(|exchange, state| state.give_up(failure.to_string(), exchange.now));
        }
    })
}

/// Makes the master of meta0 store system properties.
pub(super) async fn store(
    handle: &Handle,
    system: BTreeMap<String, String>,
) -> Result<(), Hindrance> {
    let (mut services, _) = services(handle).await?;
    handle
        .with(|state| services.retain(|service| state.own.meta0.silent.as_ref() != Some(service)));
    let request = AdminRequest::ElectionStatus(database(&services)).into();
    let master = match handle.send(Request::clone(&request)).await {
        Answer::Roles { masters, .. } if masters.len() == 1 => database(masters),
        Answer::Roles { .. } => return Err(Hindrance::failed(&request, "meta0 has no master")),
        answer => return Err(Hindrance::failed(&request, answer)),
    };
    let (database, user) = (master.clone(), BTreeMap::new());
    let request =
        AdminRequest::SetProperties { database, user, system: system.clone(), flush: false };
    let request = Request::from(request);
    let answer = handle.send(request.clone()).await;
    // The proxy drops some errors of a service that it was told to ask.
    match handle.send(AdminRequest::GetProperties(master).into()).await {
        Answer::DatabaseProperties { system: stored, .. }
            if system.iter().all(|(key, value)| stored.get(key).map_or("", |it| it) == value) =>
        {
            Ok(())
        }
        _ => Err(Hindrance::failed(&request, answer)),
    }
}

/// Compares the versions of all meta0 services. Fails unless a majority reports a version.
pub(super) async fn compare(handle: &Handle) -> Result<Comparison, Hindrance> {
    let (services, listed) = services(handle).await?;
    // A service that hangs holds this request for 5 s, and the request for its version for 30 s.
    let info = |service: &String| (None, Request::Info { service: service.clone() });
    let answers = handle.send_all(services.iter().map(info).collect()).await;
    let is_down =
        |it: &Answer| it.error().is_some_and(is_silence) || it.cause() == Some(Cause::DiskFails);
    // A host that is off gives the same time-out as a service that hangs. The operator tells them
    // apart by deregistering the service.
    let hangs = |(service, answer): &(&String, &Answer)| {
        listed.contains(*service) && answer.error().is_some_and(is_hanging)
    };
    let hanging = services.iter().zip(&answers).find(hangs).map(|(service, _)| service.clone());
    let silent = services.iter().zip(answers).filter(|(_, it)| is_down(it));
    let silent: Peers = silent.map(|(service, _)| service.clone()).collect();
    handle.with(|state| state.own.meta0.down.clone_from(&silent));
    let up = &services - &silent;
    let read = |service| (None, AdminRequest::GetProperties(database([service])).into());
    let answers = handle.send_all(up.iter().map(read).collect()).await;
    note_marks(handle, &answers);
    let version = |(service, answer)| match answer {
        Answer::DatabaseProperties { system, .. } => {
            // A majority has each property, and a majority is read.
            handle.with(|state| {
                state.own.masterless.read(&system, state.own.mapping.digits());
                state
                    .own
                    .meta0
                    .peers
                    .extend(system.get(PEERS_KEY).into_iter().flat_map(|it| names_in(it)));
            });
            Some((service, version_in(system.get(VERSION_KEY)?)?))
        }
        _ => None,
    };
    let versions: BTreeMap<_, _> = up.iter().zip(answers).filter_map(version).collect();
    let unasked = handle.with(|state| &state.own.meta0.peers - &services);
    if let Some(service) = unasked.first() {
        return Err(Hindrance::Failed {
            message: format!("the conscience doesn't list the meta0 {service}"),
        });
    }
    if versions.len() <= services.len() / 2 {
        let (seen, all) = (versions.len(), services.len());
        let message = format!("only {seen} of {all} meta0 services show their version");
        return Err(Hindrance::Failed { message });
    }
    let newest = versions.values().max();
    let stale = up.iter().filter(|service| versions.get(service) != newest).cloned().collect();
    handle.with(|state| {
        // A meta0 service that returns has missed the link, and may still have its cached list.
        state.own.meta0.is_renewed &=
            state.own.meta0.silent.as_ref().is_none_or(|it| silent.contains(it));
        state.own.meta0.silent = silent.first().cloned();
        state.own.meta0.hanging = hanging;
    });
    Ok(Comparison { stale, silent })
}

/// Records the mark of a run and the damage of bases, as the meta0 with the newest properties has them.
fn note_marks(handle: &Handle, answers: &[Answer]) {
    let all = answers.iter().filter_map(|answer| match answer {
        Answer::DatabaseProperties { system, .. } => Some(system),
        _ => None,
    });
    let newest = all.max_by_key(|it| it.get("version:main.admin").and_then(|it| version_in(it)));
    let mark: Option<RunMark> =
        newest.and_then(|system| serde_json::from_str(system.get(mark::KEY)?).ok());
    handle.with(|state| {
        let digits = state.own.mapping.digits();
        let damage = |(key, text): (&String, &String)| {
            let base = Base::of(key.strip_prefix(DAMAGE_PREFIX)?.parse().ok()?, digits);
            Some((base, serde_json::from_str(text).ok()?))
        };
        if let Some(system) = newest {
            state.own.meta0.damage = system.iter().filter_map(damage).collect();
        }
        let is_killed = mark == state.options.killed;
        state.own.meta0.mark =
            mark.map(|it| RunMark { has_ended: it.has_ended || is_killed, ..it });
    });
}

/// Makes meta0 services join their election again. They then fetch the file of the master.
async fn update(handle: &Handle, stale: &Peers) {
    handle.send(AdminRequest::ElectionLeave(database(stale)).into()).await;
    handle.send(AdminRequest::ElectionStatus(database(stale)).into()).await;
}

/// Reads the mapping once. With `may_update`, updates the meta0 services that are stale.
async fn read(
    handle: &Handle,
    digits: Digits,
    may_update: bool,
) -> Result<PrefixMapping, Hindrance> {
    let before = compare(handle).await?;
    if !before.stale.is_empty() {
        if may_update {
            update(handle, &before.stale).await;
            handle.with(|state| (state.needs_flush, state.own.meta0.is_renewed) = (true, false));
        }
        let message = format!("meta0 stays out of date on {}", first_few(before.stale.iter(), 4));
        return Err(Hindrance::Failed { message });
    }
    let request = Request::List { digits };
    let mapping = match handle.send(request.clone()).await {
        Answer::Mapping(mapping) if mapping.digits() == digits => mapping,
        answer => return Err(Hindrance::failed(&request, answer)),
    };
    // No link takes the last services from a base.
    if is_empty(&mapping) && !handle.with(|state| is_empty(&state.own.mapping)) {
        return Err(Hindrance::Failed { message: EMPTY_LIST.to_owned() });
    }
    if before.is_still_true(handle).await {
        return Ok(mapping);
    }
    Err(Hindrance::failed(&request, "the meta0 services keep stopping and starting"))
}

impl Comparison {
    /// Whether the silent services are still silent. A service that has returned may have answered
    /// with an old mapping.
    pub(super) async fn is_still_true(&self, handle: &Handle) -> bool {
        self.silent.is_empty() || compare(handle).await.is_ok_and(|now| now == *self)
    }
}

/// Reads the mapping. The run gives up if that fails for too long.
pub(super) async fn list(handle: &Handle) -> Result<(), Hindrance> {
    let (digits, mut retry) = (handle.with(|state| state.own.mapping.digits()), Retry::new(handle));
    loop {
        let asked = handle.now();
        // During a link, the versions differ for a moment.
        let may_update = retry.has_failed() && handle.with(|state| state.own.is_confirmed);
        let failure = match read(handle, digits, may_update).await {
            Ok(mapping) => {
                handle.with(|state| state.set_mapping(mapping, asked));
                handle.end_wait();
                return Ok(());
            }
            Err(failure) => failure,
        };
        if !retry.again(handle).await {
            handle.lock(|exchange, state| {
                state.own.meta0.is_known = false;
                state.give_up(failure.to_string(), exchange.now);
            });
            return Err(failure);
        }
    }
}

/// Reads the mapping if somebody else, or a late request, may have changed it.
pub(super) async fn refresh(handle: &Handle) -> Result<(), Hindrance> {
    let is_old = handle.lock(|exchange, state| {
        let is_old = exchange.now.saturating_sub(state.own.meta0.listed) >= MAPPING_AGE;
        state.own.meta0.is_known && is_old || state.is_list_due(exchange.now)
    });
    if !is_old {
        return Ok(());
    }
    if let Some(proxy) = handle.with(|state| state.late.silent_proxy()) {
        handle.send_to(proxy, Request::Config).await;
    }
    list(handle).await
}
