//! Gathers the facts about a database. A question that fails leaves its fact unknown.

use std::collections::BTreeMap;

use super::directory::{Directory, Entry};
use super::replicas::{Files, Properties, Replicas};
use crate::plan::Peers;
use crate::run::database::{
    Content, Depth, Fact, Facts, Inspection, Memory, Presence, Replica, Version, only,
};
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
    Ok(handle.with(|state| Facts {
        row,
        silent_directory: silent,
        hanging_meta0,
        is_flushed: state.report.unflushed.is_empty(),
        hanging: &state.services.hanging & services,
        replicas: present,
        superseded: Peers::new(),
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
    let presence =
        |service: &String| match (files.up.contains(service), files.held.contains(service)) {
            (_, true) => Presence::WithFile,
            (true, false) => Presence::WithoutFile,
            (false, false) => silence(replicas, service),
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
            add_elections(replicas, facts, &facts.services(|_| true)).await
        }
        Inspection::Master(services) => {
            facts.depth = Depth::Master;
            let mut masters = replicas.masters(&services).await?;
            add_elections(replicas, facts, &facts.services(|_| true)).await?;
            if masters.len() > 1 {
                // A single replica needs no election. Any other master writes to it too.
                masters.retain(|master| facts.is_idle(master) && services.contains(master));
            }
            let Some(master) = masters.pop_first().filter(|_| masters.is_empty()) else {
                return Ok(());
            };
            add_services(replicas, facts, only(&master)).await?;
            if !facts.is_up(&master) {
                return Ok(());
            }
            // Slaves also name a candidate that has no majority. Only its answer would show that.
            // And a master keeps its role when its file is deleted. Both cases need another
            // election.
            let is_readable = services.contains(&master) && facts.has_file(&master);
            add_copies(replicas, facts, master)
                .await
                .or_else(|it| if is_readable { Err(it) } else { Ok(()) })
        }
    }
}

async fn add_masterless_copies(
    replicas: &Replicas<impl Send + 'static>,
    facts: &mut Facts,
    services: Peers,
) {
    let mut copies = Vec::new();
    for service in services {
        copies.extend(replicas.properties(&service).await.ok().map(|own| (service, own)));
    }
    let is_peer = |service: &String| facts.row.known().is_some_and(|row| row.contains(service));
    let (peers, mut others): (Vec<_>, Vec<_>) = copies.into_iter().partition(|(it, _)| is_peer(it));
    others.retain(|(_, other)| peers.iter().any(|(_, own)| own.has_all_of(other)));
    facts.superseded = others.into_iter().map(|(service, _)| service).collect();
    for (service, own) in peers {
        set_content(facts, &service, own, Fact::Unknown);
    }
}

async fn add_elections(
    replicas: &Replicas<impl Send + 'static>,
    facts: &mut Facts,
    services: &Peers,
) -> Result<(), Hindrance> {
    let mut elections = replicas.elections(services).await?;
    for (service, replica) in facts.replicas.iter_mut().filter(|(it, _)| services.contains(*it)) {
        *replica = match (elections.remove(service), replica.is_up()) {
            (Some((election, history)), true) => {
                Replica { election: Fact::Known(election), history, ..replica.clone() }
            }
            // The service has just returned, so its file is unknown. The next look shows it.
            (Some(_), false) => Replica::new(Presence::Silent { is_awaited: true, is_dead: false }),
            (None, _) => Replica::new(silence(replicas, service)),
        };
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
    let named = first
        .peers
        .iter()
        .chain([&first.kept, &cached])
        .flatten()
        .chain(&first.receiver)
        .cloned()
        .collect();
    add_services(replicas, facts, named).await?;
    // The election can still name a dropped service whose copy is kept.
    let voters = &cached - &(&first.kept - first.peers.as_ref().unwrap_or(&cached));
    let mut slaves = facts.row.known().map_or_else(Peers::new, |row| row | &voters);
    slaves.retain(|service| *service != master && facts.has_file(service));
    let mut read = Vec::new();
    for slave in slaves {
        read.extend(replicas.properties(&slave).await.ok().map(|own| (slave, own)));
    }
    // Clients may have written since the master was read.
    let is_in_doubt = read.iter().any(|(_, own)| !first.has_all_of(own));
    let last = if is_in_doubt { replicas.properties(&master).await? } else { first.clone() };
    for (slave, own) in read {
        let version = match (own.has_all_of(&first), last.has_all_of(&own)) {
            (true, true) => Version::Same,
            (true, false) if own.has_all_of(&last) => Version::Ahead,
            _ => Version::Behind,
        };
        set_content(facts, &slave, own, Fact::Known(version));
    }
    set_content(facts, &master, first, Fact::Known(Version::Same));
    facts.master = Fact::Known(master);
    Ok(())
}

fn set_content(facts: &mut Facts, service: &str, read: Properties, version: Fact<Version>) {
    if let Some(replica) = facts.replicas.get_mut(service) {
        let writes = read.writes();
        let Properties { peers, kept, receiver, is_frozen, .. } = read;
        replica.content =
            Fact::Known(Content { peers, kept, receiver, version, writes, is_frozen });
    }
}
