//! Notes about the list of services: their states and their locations.

use std::collections::BTreeSet;

use meta0::reports::BreachKind;
use meta0::review::{Concern, Review};
use meta0::{CheckReport, Level, Rules, Service, Topology};

use crate::args::Cluster;
use crate::args::no_effect::{host_option_note, loose_rule_notes};
use crate::cluster::locations::{
    ALL_LOCKED, UNLOCK, UNLOCK_SOME, address_mistake, are_all_locked, level_remedy,
};
use crate::cluster::states::state_text;
use crate::cluster::topology::has_level;
use crate::text::note::Note;
use crate::text::words::{agree, first_n, plural, sorted_names};

/// The subject of the note that all services fail together.
pub(crate) const SINGLE_DOMAIN: &str = "single_domain";

/// The notes about the list of services of a review.
pub(crate) fn service_notes(cluster: &Cluster, review: &Review) -> Vec<Note> {
    let rules = review.rules().to_rules();
    let topology = &review.topology;
    let mut notes = state_notes(topology);
    if let Some(note) = &cluster.obsolete {
        notes.push(note.clone());
    }
    notes.extend_from_slice(&cluster.notes);
    if are_all_locked(topology) {
        notes.push(Note::with_hint("score", ALL_LOCKED, UNLOCK));
    }

    if let Some(text) = address_mistake(topology) {
        notes.push(Note::new("address", text));
    }
    // A mistake in the locations is the likely cause of a single domain.
    let has_mistakes = review.find(Concern::Location).is_some();
    if let Some(note) = single_domain_note(topology, rules) {
        notes.push(if has_mistakes { note.minor() } else { note });
    }

    if let Some(note) = host_option_note(cluster) {
        notes.push(note);
    }
    notes.extend(loose_rule_notes(rules, topology));
    notes
}

/// A note about services that hold replicas and are missing from the list. Those in `expected` are
/// left out, since the user named them.
pub(crate) fn unknown_services_note(state: &CheckReport, expected: &[String]) -> Option<Note> {
    let expected: BTreeSet<_> = expected.iter().map(String::as_str).collect();
    let mut names = Vec::new();
    let mut replicas = 0;
    for load in state.loads() {
        let is_unknown = load.service.is_none() && load.load > 0;
        if is_unknown && !expected.contains(load.name()) {
            names.push(load.name());
            replicas += load.load;
        }
    }
    if names.is_empty() {
        return None;
    }

    let replicas_are = agree(replicas, "replica is", "replicas are");
    let services = plural(names.len(), "service");
    let examples = first_n(3, sorted_names(names).iter());
    let text = format!("{replicas_are} on {services} missing from the list: {examples}");
    let hint = "if they have new addresses, `meta0 replace OLD NEW --no-copy` copies nothing";
    Some(Note::with_hint(BreachKind::Unknown, text, hint))
}

/// The services that are down, put-locked or have score 0.
fn state_notes(cluster: &Topology) -> Vec<Note> {
    let mut notes = Vec::new();
    if let Some(text) = state_text(cluster, |service| !service.is_up(), "down", 2) {
        notes.push(Note::new("down", text));
    }

    let put_locked = "put-locked and can get no new replicas";
    if let Some(text) = state_text(cluster, Service::is_put_locked, put_locked, 2) {
        notes.push(Note::new("put_locked", text));
    }

    // If all services are locked, `service_notes` says so in a note of its own.
    let has_score_0 = |service: &Service| service.is_up() && !service.is_available();
    if let Some(text) = state_text(cluster, has_score_0, "unavailable, with score 0", 2)
        && !are_all_locked(cluster)
    {
        notes.push(Note::with_hint("score", text, UNLOCK_SOME));
    }
    notes
}

/// Says that all services are in one domain, if they are.
fn single_domain_note(cluster: &Topology, rules: Rules) -> Option<Note> {
    let services = cluster.services();
    if services.len() < 2 {
        return None;
    }
    if services.iter().all(|service| service.location().tokens().count() == 1) {
        let text = format!(
            "locations have one part, like {}: they don't say which services fail together",
            services[0].location(),
        );
        return Some(Note::with_hint(SINGLE_DOMAIN, text, level_remedy(cluster, Level::Host)));
    }

    let is_undivided = |level: Level| level < Level::Volume && cluster.domains(level).len() == 1;
    let level = [Level::Host, rules.get_level()].into_iter().find(|&level| is_undivided(level))?;
    if has_level(cluster, level) {
        let name = cluster.domains(level)[0].name();
        let text = format!("every service is in {level} {name}, whose loss stops every base");
        let remedy =
            format!("add services in other {level}s, or correct the {level} in the locations");
        return Some(Note::with_hint(SINGLE_DOMAIN, text, remedy));
    }
    if rules.is_cluster_level() {
        return None;
    }
    let text = format!("no location has a {level}, so this level is the whole cluster");
    Some(Note::with_hint(SINGLE_DOMAIN, text, level_remedy(cluster, level)))
}
