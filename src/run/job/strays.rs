//! Compares the files of services outside the row with the file of the master.

use super::replicas::Replicas;
use crate::plan::course::Peers;
use crate::proxy::DatabaseId;
use crate::run::database::{Effect, Facts, Presence, Stray, only};
use crate::run::report::Hindrance;

/// Adds a result for each of these services to the facts.
pub(super) async fn add_strays(
    replicas: &Replicas<impl Send + 'static>,
    facts: &mut Facts,
    master: &str,
    services: Peers,
) {
    for service in services {
        let stray = match compare(replicas, master, &service).await {
            Ok(stray) => stray,
            Err(_) if is_renamed(replicas, facts, &service).await => Stray::Renamed,
            Err(cause) => Stray::Unknown(cause),
        };
        if stray == Stray::Renamed
            && let Some(replica) = facts.replicas.get_mut(&service)
        {
            replica.presence = Presence::WithoutFile;
        }
        facts.strays.insert(service, stray);
    }
}

async fn compare(
    replicas: &Replicas<impl Send + 'static>,
    master: &str,
    service: &str,
) -> Result<Stray, Hindrance> {
    if !replicas.has_local_reads() {
        return Ok(Stray::Hidden);
    }
    let stray = replicas.properties(service).await?;
    // The master is read last. Otherwise a copy that has just arrived could seem newer.
    let live = replicas.properties(master).await?;
    // A new container starts its versions anew, so they can't be compared.
    if stray.is_of_other_container(&live) {
        return Ok(Stray::Earlier);
    }
    // The table `admin` of a container has the properties of its clients. That of a base has no data.
    let is_container = matches!(replicas.id, DatabaseId::Container(_));
    let newer = stray.newer_tables(&live).filter(|newer| is_container || newer.table != "admin");
    let clearest = newer.max_by_key(|newer| newer.version - newer.master_version);
    Ok(clearest.map_or(Stray::Superseded, Stray::Newer))
}

/// Whether a read has made a service rename its file, as it does if the first page is damaged.
async fn is_renamed(
    replicas: &Replicas<impl Send + 'static>,
    facts: &Facts,
    service: &str,
) -> bool {
    let may_be_removed =
        facts.late.iter().any(|late| matches!(&late.effect, Effect::File(of) if of == service));
    if may_be_removed {
        return false;
    }
    let files = replicas.files(&only(service)).await;
    files.is_ok_and(|files| !files.up.is_empty() && files.held.is_empty())
}
