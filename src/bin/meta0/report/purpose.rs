//! What a plan is for: the domains that join the cluster, and those that it empties.

use std::collections::BTreeSet;

use meta0::parts::ServiceIndex;
use meta0::reports::ServiceLoad;
use meta0::{CheckReport, Level, Topology};

use crate::cluster::topology::take_domains;
use crate::text::words::{first_names, sorted_names};

/// A title such as `Plan to add rack r4`. `None` if the same services have replicas in both checks.
pub(super) fn title(
    cluster: &Topology,
    before: &CheckReport,
    after: &CheckReport,
) -> Option<String> {
    let [before, after] = [before, after].map(|check| -> BTreeSet<_> {
        check.loads().iter().filter(|it| it.load() > 0).filter_map(ServiceLoad::service).collect()
    });
    let changes = [("add", &after - &before), ("empty", &before - &after)].into_iter();
    let phrases: Vec<_> = changes
        .filter(|(_, services)| !services.is_empty())
        .map(|(verb, services)| format!("{verb} {}", first_names(names(cluster, services))))
        .collect();
    (!phrases.is_empty()).then(|| format!("Plan to {}", phrases.join(", and to ")))
}

/// The largest domains that consist of these services, and then the other services.
fn names(cluster: &Topology, mut services: BTreeSet<ServiceIndex>) -> Vec<String> {
    let domains =
        take_domains(cluster, &mut services, |_| true, 1).into_iter().filter_map(|name| {
            let has_it = |level: &Level| cluster.domains(*level).iter().any(|it| it.name() == name);
            Some(format!("{} {name}", Level::ALL.into_iter().find(has_it)?))
        });
    let others =
        services.iter().map(|it| format!("service {}", cluster.services()[it.index()].address()));
    [sorted_names(domains), sorted_names(others)].concat()
}
