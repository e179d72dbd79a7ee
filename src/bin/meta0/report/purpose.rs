//! What a plan is for: the domains that join the cluster, and those that it empties.

use std::collections::BTreeSet;

use meta0::parts::ServiceIndex;
use meta0::{CheckReport, Topology};

use crate::cluster::topology::{domain_level, take_domains};
use crate::text::words::{first_names, service_label, sorted_names};

/// A title such as `Rack r4 joins`. `None` if the same services have replicas in both checks.
pub(super) fn title(
    cluster: &Topology,
    before: &CheckReport,
    after: &CheckReport,
) -> Option<String> {
    let loaded_before = loaded_services(before);
    let loaded_after = loaded_services(after);
    let added = &loaded_after - &loaded_before;
    let emptied = &loaded_before - &loaded_after;

    let changes = [(added, ["joins", "join"]), (emptied, ["is emptied", "are emptied"])];
    let mut phrases = Vec::new();
    for (services, [singular, plural]) in changes {
        let names = names(cluster, services);
        if !names.is_empty() {
            let verb = if names.len() == 1 { singular } else { plural };
            phrases.push(format!("{} {verb}", first_names(names)));
        }
    }
    capitalized(&phrases.join(", and "))
}

/// A title such as `Rack r4 fails`.
pub(crate) fn loss_title(cluster: &Topology, services: &[ServiceIndex]) -> Option<String> {
    let names = names(cluster, services.iter().copied().collect());
    let verb = if names.len() == 1 { "fails" } else { "fail" };
    capitalized(&format!("{} {verb}", first_names(names)))
}

/// `None` for an empty text. Each name begins with its kind, so no letter of a user changes.
fn capitalized(text: &str) -> Option<String> {
    let (first, rest) = text.split_at_checked(1)?;
    Some(first.to_uppercase() + rest)
}

/// The listed services that hold replicas.
fn loaded_services(check: &CheckReport) -> BTreeSet<ServiceIndex> {
    check.loads().iter().filter(|load| load.load > 0).filter_map(|load| load.service).collect()
}

/// The largest domains that consist of these services, and then the other services.
fn names(cluster: &Topology, mut services: BTreeSet<ServiceIndex>) -> Vec<String> {
    let domains = take_domains(cluster, &mut services, |_| true, 1);
    let mut names = sorted_names(domains.into_iter().filter_map(|name| with_level(cluster, name)));

    let addresses = services.iter().map(|service| cluster.services()[service.index()].address());
    names.extend(sorted_names(
        addresses.map(|address| format!("service {}", service_label(address))),
    ));
    names
}

/// The name of a domain after the coarsest level that has it: `rack r4`.
fn with_level(cluster: &Topology, name: &str) -> Option<String> {
    Some(format!("{} {name}", domain_level(cluster, name)?))
}
