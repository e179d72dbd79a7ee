//! What `--add` has added to a cluster.

use std::collections::BTreeSet;
use std::fmt::Display;

use itertools::Itertools;
use meta0::parts::ServiceIndex;
use meta0::{CheckReport, Level, Service, Topology};

use crate::text::words::{first_n, plural};

/// The maximum number of new sites and racks that are named. The others are counted.
const MAX_DOMAINS: usize = 20;

fn added(cluster: &Topology) -> BTreeSet<ServiceIndex> {
    let services = cluster.by_location().iter().copied();
    services.filter(|&index| cluster.service(index).is_some_and(Service::is_imagined)).collect()
}

/// `2 services with weight 8 and a load of 91 to 92; new site c`. The loads are those of a check.
pub(crate) fn added_text(cluster: &Topology, check: Option<&CheckReport>) -> Option<String> {
    let mut services = added(cluster);
    let weights = services.iter().map(|index| cluster.services()[index.index()].unscaled_weight());
    let mut text = format!("{} with weight {}", plural(services.len(), "service"), range(weights)?);

    let loads = check.into_iter().flat_map(CheckReport::loads);
    let loads = loads.filter(|load| load.service.is_some_and(|index| services.contains(&index)));
    if let Some(loads) = range(loads.map(|load| load.load)) {
        text = format!("{text} and a load of {loads}");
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
