//! Reads the mapping from meta0 services that are up to date.
//!
//! The master of meta0 commits a link by itself, and then sends its file to the others. A service
//! that misses the file keeps serving the old mapping, and any service may answer a request for the
//! mapping. So a mapping counts only if all meta0 services that answer have the same version, and
//! are a majority.
//!
//! A meta0 that can't read its table lists no base, without an error and with the version of the
//! others. So an empty list counts only if this version shows that no link was ever made, and
//! [no meta1 service has a file](super::first_mapping).

use std::collections::BTreeMap;

use super::first_mapping::check_unused;
use super::state::Handle;
use crate::cluster::{Base, Digits};
use crate::mapping::PrefixMapping;
use crate::plan::course::Peers;
use crate::proxy::status::{is_hanging, is_silence};
use crate::proxy::{
    AdminRequest, Answer, Cause, Database, PEERS_KEY, Reference, Request, names_in, version_in,
};
use crate::run::engine::{Retry, persist};
use crate::run::mark::{self, RunMark};
use crate::run::report::{Damage, Hindrance, RunError};
use crate::run::times::{GRACE, MAPPING_AGE};
use crate::util::first_few;

/// The version of the table that has the mapping.
pub(super) const VERSION_KEY: &str = "version:main.meta1";

/// The version of the table that has the properties.
const PROPERTIES_VERSION_KEY: &str = "version:main.admin";

/// The start of the property that records the damage of a base. Its first prefix follows.
pub(super) const DAMAGE_PREFIX: &str = "sys.meta0.damage.";

/// The version of a table that was never written.
const FIRST_VERSION: u64 = 1;

/// The system properties of a meta0 service.
type Properties = BTreeMap<String, String>;

fn is_empty(mapping: &PrefixMapping) -> bool {
    mapping.iter().all(|(_, row)| row.len() == 0)
}

/// The meta0 services, by what they have answered.
#[derive(Debug, Clone)]
pub(super) struct Comparison {
    /// The services that answer, and were not seen with the newest version.
    pub(super) stale: Peers,
    silent: Peers,
    /// Whether any service has shown a version of the mapping that follows a link.
    was_linked: bool,
    /// The service from which a proxy reads the mapping: the first in the list of the conscience that
    /// it can reach.
    asked_first: String,
}

impl Comparison {
    pub(super) fn has_stale(&self) -> bool {
        !self.stale.is_empty()
    }

    /// Fails unless most services have shown that they never had a mapping, and no meta0 or meta1
    /// service shows the opposite. Any other namespace would lose its data by a first link.
    pub(super) async fn check_new(&self, handle: &Handle) -> Result<(), RunError> {
        if self.has_stale() {
            return Err(RunError::StaleMeta0 { services: self.stale.iter().cloned().collect() });
        }
        if self.was_linked {
            return Err(RunError::DamagedMeta0 { service: self.asked_first.clone() });
        }
        check_unused(handle).await
    }

    /// Fails if a list is empty, although the namespace isn't new.
    pub(super) async fn check_list(
        &self,
        handle: &Handle,
        mapping: &PrefixMapping,
    ) -> Result<(), RunError> {
        if is_empty(mapping) { self.check_new(handle).await } else { Ok(()) }
    }

    /// Whether the silent services are still silent. A service that has returned may have answered
    /// with an old mapping.
    pub(super) async fn is_still_true(&self, handle: &Handle) -> bool {
        if self.silent.is_empty() {
            return true;
        }
        compare(handle).await.is_ok_and(|now| now.silent == self.silent && now.stale == self.stale)
    }
}

/// The addresses of the meta0 services.
struct Services {
    all: Peers,
    /// The services that the conscience lists, in its order.
    listed: Vec<String>,
}

/// The meta0 services that don't answer.
#[derive(Default)]
struct Absent {
    silent: Peers,
    /// The first silent service that may still run.
    hanging: Option<String>,
}

/// What a reading of the mapping does before it fails because of stale services.
#[derive(Clone, Copy, PartialEq, Eq)]
enum IfStale {
    Update,
    LeaveAlone,
}

fn database(services: impl IntoIterator<Item: Into<String>>) -> Database {
    Database::new("meta0", Reference::Cid("0".repeat(64))).on(services)
}

/// Up to OpenIO 7, the routes for a database don't find the meta0 services by themselves.
async fn find_services(handle: &Handle) -> Result<Services, Hindrance> {
    let listed = match handle.send(Request::Meta0Services).await {
        Answer::Addresses(listed) => listed,
        answer => return Err(Hindrance::failed(&Request::Meta0Services, answer)),
    };
    // After a restart, the conscience can lack some meta0 services. The listed services name them as
    // peers.
    let mut all = handle.with(|state| state.own.meta0.peers.clone());
    all.extend(listed.iter().cloned());
    Ok(Services { all, listed })
}

/// Makes meta0 store what [bases without a master](super::masterless) can't. The run gives up if that
/// fails for too long.
pub(super) async fn record(handle: &Handle, properties: Properties) -> Result<(), Hindrance> {
    if properties.is_empty() {
        return Ok(());
    }
    let result = persist(handle, || store(handle, properties.clone())).await;
    // The deadline of one base says nothing about meta0.
    if let Err(failure) = &result
        && handle.has_time()
    {
        handle.lock(|exchange, state| state.give_up(failure.to_string(), exchange.now));
    }
    result
}

/// Makes the master of meta0 store system properties.
pub(super) async fn store(handle: &Handle, properties: Properties) -> Result<(), Hindrance> {
    let master = find_master(handle).await?;
    let request = Request::from(AdminRequest::SetProperties {
        database: master.clone(),
        user: BTreeMap::new(),
        system: properties.clone(),
        flush: false,
    });
    let answer = handle.send(request.clone()).await;
    // The proxy drops some errors of a service that it was told to ask, so read the properties back.
    match read_master(handle, master).await {
        Some(system) if has_all(&system, &properties) => Ok(()),
        _ => Err(Hindrance::failed(&request, answer)),
    }
}

/// Reads the properties of the master, and records its marks.
async fn read_master(handle: &Handle, master: Database) -> Option<Properties> {
    let answer = handle.send(AdminRequest::GetProperties(master).into()).await;
    let Answer::DatabaseProperties { system, .. } = answer else { return None };
    handle.with(|state| state.own.meta0.marks = marks_in(&system, state.options.killed.as_ref()));
    Some(system)
}

/// Returns the database of meta0 on its master.
async fn find_master(handle: &Handle) -> Result<Database, Hindrance> {
    let mut services = find_services(handle).await?.all;
    if let Some(silent) = handle.with(|state| state.own.meta0.silent.clone()) {
        services.remove(&silent);
    }
    let request = Request::from(AdminRequest::ElectionStatus(database(&services)));
    match handle.send(request.clone()).await {
        Answer::Roles { masters, .. } if masters.len() == 1 => Ok(database(masters)),
        Answer::Roles { .. } => Err(Hindrance::failed(&request, "meta0 has no master")),
        answer => Err(Hindrance::failed(&request, answer)),
    }
}

/// Whether all wanted properties are stored. An empty value stands for a deleted property.
fn has_all(stored: &Properties, wanted: &Properties) -> bool {
    wanted.iter().all(|(key, value)| stored.get(key).map_or("", String::as_str) == value)
}

/// Compares the versions of all meta0 services. Fails unless a majority reports a version.
pub(super) async fn compare(handle: &Handle) -> Result<Comparison, Hindrance> {
    let services = find_services(handle).await?;
    // A service that hangs holds `Info` for 5 s, and the request for its version for 30 s.
    let absent = find_absent(handle, &services).await;
    handle.with(|state| state.own.meta0.down.clone_from(&absent.silent));

    let up = &services.all - &absent.silent;
    let properties = read_properties(handle, &up).await;
    note_marks(handle, &properties);
    note_masterless_and_peers(handle, &properties);
    check_all_asked(handle, &services.all)?;
    let versions = mapping_versions(&properties);
    check_majority(versions.len(), services.all.len())?;

    let newest = versions.values().max();
    let stale = up.iter().filter(|service| versions.get(*service) != newest).cloned().collect();
    note_absent(handle, &absent);
    let was_linked = newest != Some(&FIRST_VERSION);
    let asked_first = services.listed.iter().chain(&up).find(|service| up.contains(*service));
    let asked_first = asked_first.cloned().unwrap_or_default();
    Ok(Comparison { stale, silent: absent.silent, was_linked, asked_first })
}

async fn find_absent(handle: &Handle, services: &Services) -> Absent {
    let requests = services.all.iter().map(|service| Request::Info { service: service.clone() });
    let answers = handle.send_all(requests.collect()).await;
    let mut absent = Absent::default();
    for (service, answer) in services.all.iter().zip(answers) {
        if answer.error().is_some_and(is_silence) || answer.cause() == Some(Cause::DiskFails) {
            absent.silent.insert(service.clone());
        }
        // A host that is off gives the same time-out as a service that hangs. The operator tells them
        // apart by deregistering the service.
        let hangs = answer.error().is_some_and(is_hanging) && services.listed.contains(service);
        if hangs && absent.hanging.is_none() {
            absent.hanging = Some(service.clone());
        }
    }
    absent
}

fn note_absent(handle: &Handle, absent: &Absent) {
    handle.with(|state| {
        let meta0 = &mut state.own.meta0;
        // A meta0 service that returns has missed the link, and may still have its cached list.
        let has_returned =
            meta0.silent.as_ref().is_some_and(|service| !absent.silent.contains(service));
        if has_returned {
            meta0.is_renewed = false;
        }
        meta0.silent = absent.silent.first().cloned();
        meta0.hanging.clone_from(&absent.hanging);
    });
}

/// The properties of each service that shows them.
async fn read_properties(handle: &Handle, services: &Peers) -> BTreeMap<String, Properties> {
    let read = |service| AdminRequest::GetProperties(database([service])).into();
    let answers = handle.send_all(services.iter().map(read).collect()).await;
    let mut by_service = BTreeMap::new();
    for (service, answer) in services.iter().zip(answers) {
        if let Answer::DatabaseProperties { system, .. } = answer {
            by_service.insert(service.clone(), system);
        }
    }
    by_service
}

/// The version of the mapping on each service that shows it.
fn mapping_versions(by_service: &BTreeMap<String, Properties>) -> BTreeMap<String, u64> {
    let mut versions = BTreeMap::new();
    for (service, properties) in by_service {
        if let Some(version) = version_of(properties, VERSION_KEY) {
            versions.insert(service.clone(), version);
        }
    }
    versions
}

fn version_of(properties: &Properties, key: &str) -> Option<u64> {
    version_in(properties.get(key)?)
}

/// Fails if the meta0 services have named a peer that was not asked.
fn check_all_asked(handle: &Handle, asked: &Peers) -> Result<(), Hindrance> {
    let unasked = handle.with(|state| &state.own.meta0.peers - asked);
    let Some(service) = unasked.first() else { return Ok(()) };
    let message = format!("the conscience doesn't list the meta0 {service}");
    Err(Hindrance::Failed { message })
}

fn check_majority(seen: usize, all: usize) -> Result<(), Hindrance> {
    if seen > all / 2 {
        return Ok(());
    }
    let message = format!("only {seen} of {all} meta0 services show their version");
    Err(Hindrance::Failed { message })
}

/// Records what any meta0 service stores about its peers, and about bases without a master. A majority
/// has each property, and a majority is read.
fn note_masterless_and_peers(handle: &Handle, by_service: &BTreeMap<String, Properties>) {
    handle.with(|state| {
        let digits = state.own.mapping.digits();
        for (service, properties) in by_service {
            state.own.masterless.read(properties, digits);
            let peers: Peers =
                properties.get(PEERS_KEY).into_iter().flat_map(|text| names_in(text)).collect();
            // OpenIO never updates this property, and a service with a new address ignores it.
            if peers.contains(service) {
                state.own.meta0.peers.extend(peers);
            }
        }
    });
}

/// Records the marks of runs and the damage of bases, as the meta0 with the newest properties has them.
fn note_marks(handle: &Handle, by_service: &BTreeMap<String, Properties>) {
    let newest =
        by_service.values().max_by_key(|properties| version_of(properties, PROPERTIES_VERSION_KEY));
    handle.with(|state| {
        let Some(properties) = newest else {
            state.own.meta0.marks.clear();
            return;
        };
        state.own.meta0.damage = damage_in(properties, state.own.mapping.digits());
        state.own.meta0.marks = marks_in(properties, state.options.killed.as_ref());
    });
}

/// The marks of runs. One counts as ended if the caller has confirmed that its run was `killed`.
fn marks_in(properties: &Properties, killed: Option<&RunMark>) -> BTreeMap<String, RunMark> {
    let mut marks = BTreeMap::new();
    for (key, text) in properties.iter().filter(|(key, _)| key.starts_with(mark::KEY)) {
        if let Ok(mut mark) = serde_json::from_str::<RunMark>(text) {
            mark.has_ended |= killed == Some(&mark);
            marks.insert(key.clone(), mark);
        }
    }
    marks
}

fn damage_in(properties: &Properties, digits: Digits) -> BTreeMap<Base, Damage> {
    let mut by_base = BTreeMap::new();
    for (key, text) in properties {
        if let Some(prefix) = key.strip_prefix(DAMAGE_PREFIX)
            && let Ok(prefix) = prefix.parse()
            && let Ok(damage) = serde_json::from_str(text)
        {
            by_base.insert(Base::of(prefix, digits), damage);
        }
    }
    by_base
}

/// Makes meta0 services join their election again. They then fetch the file of the master.
async fn update(handle: &Handle, stale: &Peers) {
    handle.send(AdminRequest::ElectionLeave(database(stale)).into()).await;
    handle.send(AdminRequest::ElectionStatus(database(stale)).into()).await;
    handle.with(|state| {
        state.needs_flush = true;
        state.own.meta0.is_renewed = false;
    });
}

/// Reads the mapping once.
async fn read(handle: &Handle, if_stale: IfStale) -> Result<PrefixMapping, Hindrance> {
    let before = compare(handle).await?;
    if before.has_stale() {
        if if_stale == IfStale::Update {
            update(handle, &before.stale).await;
        }
        let message = format!("meta0 stays out of date on {}", first_few(before.stale.iter(), 4));
        return Err(Hindrance::Failed { message });
    }
    let digits = handle.with(|state| state.own.mapping.digits());
    let request = Request::List { digits };
    let mapping = match handle.send(request.clone()).await {
        Answer::Mapping(mapping) if mapping.digits() == digits => mapping,
        answer => return Err(Hindrance::failed(&request, answer)),
    };
    before
        .check_list(handle, &mapping)
        .await
        .map_err(|error| Hindrance::Failed { message: error.to_string() })?;
    if before.is_still_true(handle).await {
        return Ok(mapping);
    }
    Err(Hindrance::failed(&request, "the meta0 services keep stopping and starting"))
}

/// Reads the mapping. The run gives up if that fails for too long.
pub(super) async fn list(handle: &Handle) -> Result<(), Hindrance> {
    let grace_end = handle.now().saturating_add(GRACE);
    let mut retry = Retry::new(handle);
    loop {
        let asked = handle.now();
        // During a link, the versions differ for a moment. So the first attempt updates no service.
        let may_update = retry.has_failed() && handle.with(|state| state.own.is_confirmed);
        let if_stale = if may_update { IfStale::Update } else { IfStale::LeaveAlone };
        let failure = match read(handle, if_stale).await {
            Ok(mapping) => {
                handle.with(|state| state.set_mapping(mapping, asked));
                handle.end_wait();
                return Ok(());
            }
            Err(failure) => failure,
        };
        handle.note_failure(&failure);
        // After a stop, only the changes that have begun are worth the whole patience.
        let is_ending =
            handle.with(|state| state.stop.is_some() && state.own.jobs.active.is_empty());
        if (is_ending && handle.now() >= grace_end) || !retry.again(handle).await {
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
    let is_due = handle.lock(|exchange, state| {
        let age = exchange.now.saturating_sub(state.own.meta0.listed);
        let is_old = state.own.meta0.is_known && age >= MAPPING_AGE;
        is_old || state.is_list_due(exchange.now)
    });
    if !is_due {
        return Ok(());
    }
    // The wait for the late requests of a silent proxy begins only when that proxy answers.
    if let Some(proxy) = handle.with(|state| state.late.silent_proxy()) {
        handle.send_to(proxy, Request::Config).await;
    }
    list(handle).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_properties_of_released_versions_are_read() {
        let properties = [
            ("sys.meta0.run", r#"{"plan":"p","machine":"m","time":9,"has_ended":false}"#),
            (
                "sys.meta0.run.0123456789abcdef",
                r#"{"plan":"q","machine":"m","time":8,"has_ended":false}"#,
            ),
            ("sys.meta0.damage.1000", r#"{"checking":"a:1"}"#),
            ("sys.meta0.damage.2000", r#"{"suspected":"b:1"}"#),
            ("sys.meta0.damage.3000", r#"{"emptied":"c:1"}"#),
        ];
        let properties =
            properties.into_iter().map(|(key, text)| (key.into(), text.into())).collect();
        let marks = [RunMark::new("p", "m", 9), RunMark::new("q", "m", 8)];
        assert!(marks_in(&properties, None).into_values().eq(marks));
        let damage = [
            Damage::Checking("a:1".into()),
            Damage::Suspected("b:1".into()),
            Damage::Emptied("c:1".into()),
        ];
        assert!(damage_in(&properties, Digits::MAX).into_values().eq(damage));
    }
}
