//! Notes about the list of services: their states and their locations.

use std::collections::BTreeSet;

use meta0::{CheckReport, Level, Rules, Service, Topology};

use crate::args::no_effect::{GivenCaps, host_option_note, loose_rule_notes};
use crate::cluster::locations::{
    ALL_LOCKED, UNLOCK, UNLOCK_SOME, address_mistake, are_all_locked, level_remedy,
    location_mistakes, location_note,
};
use crate::cluster::topology::{has_level, take_domains};
use crate::input::Cluster;
use crate::text::note::Note;
use crate::text::words::{agree, first_n, plural, sorted_names};

/// The notes about a list of services.
pub(crate) fn service_notes(cluster: &Cluster, caps: GivenCaps<'_>, rules: Rules) -> Vec<Note> {
    let mut notes = state_notes(&cluster.topology);
    notes.extend(cluster.obsolete.clone());
    for (count, what) in [
        (cluster.without_score, "without a score, which counts as 0"),
        (cluster.passed_over, "of other types in the list, ignored"),
    ] {
        if count > 0 {
            notes.push(Note::new("list", format!("{} {what}", plural(count, "service"))));
        }
    }
    if are_all_locked(&cluster.topology) {
        notes.push(Note::with_hint("score", ALL_LOCKED, UNLOCK));
    }
    let address = address_mistake(&cluster.topology);
    notes.extend(address.map(|text| Note::new("address", text)));
    notes.extend(location_mistakes(&cluster.topology));
    notes.extend(single_domain(&cluster.topology, rules));
    notes.extend(host_option_note(cluster).into_iter().chain(loose_rule_notes(caps, rules)));
    notes
}

/// A note about services that hold replicas and are missing from the list. Those in `expected` are
/// left out, since the user named them.
pub(crate) fn unknown_services_note(state: &CheckReport, expected: &[String]) -> Option<Note> {
    let unknown = state.loads().iter().filter(|load| load.service().is_none() && load.load() > 0);
    let unknown: Vec<_> =
        unknown.filter(|it| !expected.iter().any(|name| name == it.name())).collect();
    let replicas: u64 = unknown.iter().map(|load| load.load()).sum();
    (!unknown.is_empty()).then(|| {
        let text = format!(
            "{} on {} missing from the list: {}",
            agree(replicas, "replica is", "replicas are"),
            plural(unknown.len(), "service"),
            first_n(3, sorted_names(unknown.iter().map(|load| load.name())).iter())
        );
        let hint = "if they have new addresses, `meta0 replace OLD NEW --no-copy` copies nothing";
        Note::with_hint("unknown", text, hint)
    })
}

/// The services that are down, put-locked or have score 0.
fn state_notes(cluster: &Topology) -> Vec<Note> {
    let note = |about, is_so: fn(&Service) -> bool, what| {
        let services = cluster.by_location().iter().copied();
        let mut some: BTreeSet<_> =
            services.filter(|it| cluster.service(*it).is_some_and(is_so)).collect();
        let are = agree(some.len(), "service is", "services are");
        let domains = take_domains(cluster, &mut some, |_| true, 2).into_iter();
        let others = some.iter().filter_map(|&it| Some(cluster.service(it)?.address().to_owned()));
        let domains = domains.map(|name| format!("all of {name}"));
        let names = [sorted_names(domains), sorted_names(others)].concat();
        let text = format!("{are} {what}: {}", first_n(3, names.iter()));
        (!names.is_empty()).then(|| Note::new(about, text))
    };
    let is_emptied = |service: &Service| service.is_up() && !service.is_available();
    [
        note("down", |service| !service.is_up(), "down"),
        note("put_locked", Service::is_put_locked, "put-locked and can get no new replicas"),
        note("score", is_emptied, "unavailable, with score 0")
            .filter(|_| !are_all_locked(cluster))
            .map(|note| note.hint(UNLOCK_SOME)),
    ]
    .into_iter()
    .flatten()
    .collect()
}

/// Says that all services are in one domain, if they are.
fn single_domain(cluster: &Topology, rules: Rules) -> Option<Note> {
    let services = cluster.services();
    let has_one_part = |service: &Service| service.location().tokens().count() == 1;
    if services.len() < 2 {
        return None;
    }
    if services.iter().all(has_one_part) {
        let text = format!(
            "locations have one part, like {}: they don't say which services fail together",
            services[0].location(),
        );
        return Some(location_note(text, level_remedy(cluster, Level::Host)));
    }
    let levels = [Level::Host, rules.get_level()].into_iter();
    let mut levels = levels.filter(|&level| level < Level::Volume);
    let level = levels.find(|&level| cluster.domains(level).len() == 1)?;
    let name = cluster.domains(level)[0].name();
    if has_level(cluster, level) {
        let text = format!("every service is in {level} {name}, whose loss stops every base");
        let remedy =
            format!("add services in other {level}s, or correct the {level} in the locations");
        return Some(location_note(text, remedy));
    }
    let text = format!("no location has a {level}, so this level is the whole cluster");
    (!rules.is_cluster_level()).then(|| location_note(text, level_remedy(cluster, level)))
}
