//! Gathers the facts about a database. A question that fails leaves its fact unknown.

use std::collections::BTreeMap;

use super::directory::{Directory, Entry};
use super::replicas::{Election, Files, Properties, Replicas, Roles};
use super::strays::add_strays;
use crate::plan::course::Peers;
use crate::run::database::{
    Content, Depth, Fact, Facts, Inspection, KeptCopies, Memory, Presence, Replica, Stray, Version,
    only, single,
};
use crate::run::engine::checks::read_cache_setting;
use crate::run::report::Hindrance;

/// Asks services for their files. This changes nothing. `seen` are the files that need no question.
/// It is `None` at the first look, where the directory shows some.
pub(super) async fn look(
    directory: &impl Directory,
    services: &Peers,
    memory: &mut Memory,
    seen: Option<Files>,
) -> Result<Facts, Hindrance> {
    let replicas @ Replicas { handle, id } = directory.replicas();
    let seen = match seen {
        Some(seen) => seen,
        None => directory.first_files(memory).await?,
    };
    let present = presences(replicas, services, seen).await?;
    let Entry { row, silent, hanging_meta0 } = directory.look(memory).await?;
    handle.with(|state| state.report.down_in_directory.extend(silent.clone()));
    Ok(handle.with(|state| Facts {
        row,
        silent_directory: silent,
        hanging_meta0,
        is_flushed: state.report.unflushed.is_empty(),
        hanging: &state.services.hanging & services,
        unloaded: Peers::new(),
        without_proxy: Peers::new(),
        replicas: present,
        strays: BTreeMap::new(),
        caches: BTreeMap::new(),
        depth: Depth::Files,
        master: Fact::Unknown,
        late: state.late.of(*id),
        memory: memory.clone(),
    }))
}

/// `files` are the answers that this look has had already.
async fn presences(
    replicas: &Replicas<impl Send + 'static>,
    services: &Peers,
    mut files: Files,
) -> Result<BTreeMap<String, Replica>, Hindrance> {
    files.extend(replicas.files(&(services - &files.up)).await?);
    let presence = |service: &String| {
        if files.held.contains(service) {
            Presence::WithFile
        } else if files.up.contains(service) {
            Presence::WithoutFile
        } else {
            silence(replicas, service)
        }
    };
    Ok(services.iter().map(|service| (service.clone(), Replica::new(presence(service)))).collect())
}

fn silence(replicas: &Replicas<impl Send + 'static>, service: &str) -> Presence {
    replicas.handle.lock(|exchange, state| Presence::Silent {
        is_awaited: state.is_awaited(service, exchange.now),
        is_dead: state.services.dead.contains(service),
    })
}

/// Adds the answers of an inspection to the facts.
pub(super) async fn inspect(
    replicas: &Replicas<impl Send + 'static>,
    facts: &mut Facts,
    inspection: Inspection,
) -> Result<(), Hindrance> {
    match inspection {
        Inspection::Elections(read) => {
            facts.depth = Depth::Elections;
            add_masterless_copies(replicas, facts, read).await;
            add_elections(replicas, facts, &facts.asked()).await?;
            add_services(replicas, facts, facts.memory.kept.clone()).await
        }
        Inspection::Master(services) => {
            facts.depth = Depth::Master;
            add_master(replicas, facts, &services).await
        }
        Inspection::Strays { master, services } => {
            add_strays(replicas, facts, &master, services).await;
            Ok(())
        }
        Inspection::Settings(service) => {
            let has_cache = read_cache_setting(&replicas.handle, &service).await?;
            facts.caches.insert(service, has_cache);
            Ok(())
        }
    }
}

/// Makes `services` join the election. If they agree on a master, adds it and the copies.
async fn add_master(
    replicas: &Replicas<impl Send + 'static>,
    facts: &mut Facts,
    services: &Peers,
) -> Result<(), Hindrance> {
    let Roles { mut masters, without_proxy } = replicas.roles(services).await?;
    facts.without_proxy = without_proxy;
    add_elections(replicas, facts, &facts.asked()).await?;
    if masters.len() > 1 {
        // A single replica needs no election. Any other master writes to it too.
        masters.retain(|master| facts.is_idle(master) && services.contains(master));
    }
    let Some(master) = single(&masters) else { return Ok(()) };
    add_services(replicas, facts, only(master)).await?;
    if !facts.is_up(master) {
        return Ok(());
    }
    // Slaves also name a candidate that has no majority. Only its answer would show that. And a
    // master keeps its role when its file is deleted. Both cases need another election, so a failed
    // read only leaves the master unknown.
    let is_readable = services.contains(master) && facts.has_file(master);
    match add_copies(replicas, facts, master.clone()).await {
        Err(failure) if is_readable => Err(failure),
        _ => Ok(()),
    }
}

/// The copies of those services that show theirs.
async fn read_copies(
    replicas: &Replicas<impl Send + 'static>,
    services: Peers,
) -> BTreeMap<String, Properties> {
    let mut copies = BTreeMap::new();
    for service in services {
        if let Ok(copy) = replicas.properties(&service).await {
            copies.insert(service, copy);
        }
    }
    copies
}

/// Adds the copies of the row, and compares those of other services with them.
async fn add_masterless_copies(
    replicas: &Replicas<impl Send + 'static>,
    facts: &mut Facts,
    services: Peers,
) {
    let copies = read_copies(replicas, services).await;
    let is_peer = |service: &String| facts.row.known().is_some_and(|row| row.contains(service));
    let (of_peers, mut of_others): (BTreeMap<_, _>, BTreeMap<_, _>) =
        copies.into_iter().partition(|(service, _)| is_peer(service));
    of_others.retain(|_, other| of_peers.values().any(|copy| copy.has_all_of(other)));
    facts.strays = of_others.into_keys().map(|service| (service, Stray::Superseded)).collect();
    for (service, copy) in of_peers {
        set_content(facts, &service, copy, Fact::Unknown);
    }
}

async fn add_elections(
    replicas: &Replicas<impl Send + 'static>,
    facts: &mut Facts,
    services: &Peers,
) -> Result<(), Hindrance> {
    let mut elections = replicas.elections(services).await?;
    for service in services {
        let Some(replica) = facts.replicas.get_mut(service) else { continue };
        match elections.remove(service) {
            Some(Election { peers, history }) if replica.is_up() => {
                replica.election = Fact::Known(peers);
                replica.history = history;
            }
            // The service has just returned, so its file is unknown. The next look shows it.
            Some(_) => {
                *replica = Replica::new(Presence::Silent { is_awaited: true, is_dead: false });
            }
            None => *replica = Replica::new(silence(replicas, service)),
        }
    }
    Ok(())
}

/// Adds the services that the database names, and that the job did not expect.
async fn add_services(
    replicas: &Replicas<impl Send + 'static>,
    facts: &mut Facts,
    mut services: Peers,
) -> Result<(), Hindrance> {
    services.retain(|service| !facts.replicas.contains_key(service));
    facts.replicas.extend(presences(replicas, &services, Files::default()).await?);
    add_elections(replicas, facts, &services).await
}

/// Reads the copies of the master, of its cached peers and of the row. Any other service would join
/// the election for this, and so lose a kept copy.
async fn add_copies(
    replicas: &Replicas<impl Send + 'static>,
    facts: &mut Facts,
    master: String,
) -> Result<(), Hindrance> {
    let first = replicas.properties(&master).await?;
    let cached = facts.cached(&master).cloned().unwrap_or_default();
    let mut named = &first.kept.services | &cached;
    named.extend(first.peers.iter().flatten().cloned());
    named.extend(first.receiver.clone());
    add_services(replicas, facts, named).await?;
    // The election can still name a dropped service whose copy is kept.
    let dropped = &first.kept.services - first.peers.as_ref().unwrap_or(&cached);
    let voters = &cached - &dropped;
    let mut slaves = facts.row.known().map_or_else(Peers::new, |row| row | &voters);
    slaves.retain(|service| *service != master && facts.has_file(service));
    let copies = read_copies(replicas, slaves).await;
    // Clients may have written since the master was read.
    let is_in_doubt = copies.values().any(|copy| !first.has_all_of(copy));
    let last = if is_in_doubt { replicas.properties(&master).await? } else { first.clone() };
    for (slave, copy) in copies {
        let version = compare(&copy, &first, &last);
        set_content(facts, &slave, copy, Fact::Known(version));
    }
    set_content(facts, &master, first, Fact::Known(Version::Same));
    facts.master = Fact::Known(master);
    Ok(())
}

/// Compares the copy of a slave with that of its master, which was read `before` and `after` it.
fn compare(slave: &Properties, before: &Properties, after: &Properties) -> Version {
    if !slave.has_all_of(before) {
        Version::Behind
    } else if after.has_all_of(slave) {
        Version::Same
    } else if slave.has_all_of(after) {
        Version::Ahead
    } else {
        // Each has a write that the other lacks.
        Version::Behind
    }
}

fn set_content(facts: &mut Facts, service: &str, read: Properties, version: Fact<Version>) {
    if let Some(replica) = facts.replicas.get_mut(service) {
        let writes = read.writes();
        let Properties { peers, kept, receiver, notice, is_frozen, .. } = read;
        let KeptCopies { services: kept, after_restarts: kept_after_restarts } = kept;
        replica.content = Fact::Known(Content {
            peers,
            kept,
            kept_after_restarts,
            receiver,
            notice,
            version,
            writes,
            is_frozen,
        });
    }
}
