//! Names the services that are in some state, such as down.

use std::collections::BTreeSet;

use meta0::{Service, Topology};

use super::topology::take_domains;
use crate::text::note::Note;
use crate::text::words::{agree, first_n, sorted_names};

/// Counts the services that are down, if there are any. Names their domains, as rules do.
pub(crate) fn down_text(cluster: &Topology) -> Option<String> {
    state_text(cluster, |service| !service.is_up(), "down", 1)
}

/// The hint for disks that are nearly full.
pub(crate) const RELIEVE: &str = "add services, or move bases away with --max-load ADDRESS=N";

/// Names the services that are nearly full, if there are any. A review has its own note about them.
pub(crate) fn space_note(cluster: &Topology) -> Option<Note> {
    let full = cluster
        .services()
        .iter()
        .filter_map(|service| Some((service.address(), service.low_space()?)));
    let full: Vec<_> = full.collect();
    let subject = agree(full.len(), "service is", "services are");
    let names = first_n(3, full.iter().map(|(name, free)| format!("{name} has {free}% free")));
    let hint = "such a disk gets no further bases: free some of its space, or add services";
    (!full.is_empty())
        .then(|| Note::with_hint("space", format!("{subject} nearly full: {names}"), hint))
}

/// Counts and names the services in a state: `4 services are down: all of h1, 10.0.2.1:6111`.
/// A domain is named if it has at least `min_members`. `None` if there is no such service.
pub(crate) fn state_text(
    cluster: &Topology,
    has_state: fn(&Service) -> bool,
    state: &str,
    min_members: usize,
) -> Option<String> {
    let indices = cluster.by_location().iter().copied();
    let mut services: BTreeSet<_> =
        indices.filter(|&index| cluster.service(index).is_some_and(has_state)).collect();
    let services_are = agree(services.len(), "service is", "services are");

    // Whole domains come first. Their services leave the set, and the rest is named by address.
    let domains = take_domains(cluster, &mut services, |_| true, min_members);
    let mut names = sorted_names(domains.into_iter().map(|name| format!("all of {name}")));
    let other_services = services.iter().filter_map(|&index| cluster.service(index));
    names.extend(sorted_names(other_services.map(|service| service.address().to_owned())));
    if names.is_empty() {
        return None;
    }
    Some(format!("{services_are} {state}: {}", first_n(3, names.iter())))
}
