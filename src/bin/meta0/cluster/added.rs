//! What `--add` has added to a cluster.

use std::collections::BTreeSet;
use std::fmt::Display;

use itertools::Itertools;
use meta0::parts::ServiceIndex;
use meta0::reports::ServiceLoad;
use meta0::{CheckReport, Level, Service, Topology};

use crate::cluster::topology::take_domains;
use crate::text::note::Note;
use crate::text::words::{agree, first_n, first_names, plural, sorted_names};

/// The maximum number of new sites and racks that are named. The others are counted.
const MAX_DOMAINS: usize = 20;

fn added(cluster: &Topology) -> BTreeSet<ServiceIndex> {
    let services = cluster.by_location().iter().copied();
    services.filter(|&index| cluster.service(index).is_some_and(Service::is_imagined)).collect()
}

/// `2 services with weight 8 and load 91 to 92; new site c`. The loads are those of a check.
pub(crate) fn added_text(cluster: &Topology, check: Option<&CheckReport>) -> Option<String> {
    let mut services = added(cluster);
    let weights = services.iter().map(|index| cluster.services()[index.index()].unscaled_weight());
    let mut text = format!("{} with weight {}", plural(services.len(), "service"), range(weights)?);

    let loads = check.into_iter().flat_map(CheckReport::loads);
    let loads = loads.filter(|load| load.service().is_some_and(|index| services.contains(&index)));
    if let Some(loads) = range(loads.map(ServiceLoad::load)) {
        text = format!("{text} and load {loads}");
    }

    let mut domains = Vec::new();
    for domain in cluster.domains(Level::Site).iter().chain(cluster.domains(Level::Rack)) {
        let members = cluster.members(domain);
        if domain.name() != "-" && members.iter().all(|member| services.contains(member)) {
            domains.push(format!("new {} {}", domain.level(), domain.name()));
            // The racks of a new site need no word.
            for member in members {
                services.remove(member);
            }
        }
    }
    if domains.is_empty() {
        return Some(text);
    }
    Some(format!("{text}; {}", first_n(MAX_DOMAINS, domains.iter())))
}

fn range<T: Ord + Clone + Display>(values: impl Iterator<Item = T>) -> Option<String> {
    let (lowest, highest) = values.minmax().into_option()?;
    Some([lowest, highest].iter().dedup().join(" to "))
}

/// A warning if some exact names of drained services include added ones.
pub(crate) fn added_and_drained(cluster: &Topology, drained: &[String]) -> Option<Note> {
    let drained = drained.iter().flat_map(|name| cluster.select(name)).collect();
    let mut services = &added(cluster) & &drained;
    if services.is_empty() {
        return None;
    }
    let subject = agree(
        services.len(),
        "added service is drained, and gets",
        "added services are drained, and get",
    );
    let names = first_names(sorted_names(take_domains(cluster, &mut services, |_| true, 1)));
    let hint = "name only the old hosts or services as those to empty";
    let note = Note::with_hint("added", format!("{subject} no replicas"), hint).warning();
    Some(if names.is_empty() { note } else { note.because(names) })
}
