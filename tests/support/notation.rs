//! Topologies and mappings as one line of text, so that a test fits on a screen.

use std::collections::BTreeSet;

use itertools::Itertools;
use meta0::files::RulesFile;
use meta0::input::InputError;
use meta0::{
    Base, DeadBases, DecommissionOptions, Digits, Domain, Level, MinDist, MissingBases,
    PrefixMapping, RebalanceOptions, Rules, Service, Topology,
};
use serde_json::{Value, json};

/// Reads services and caps, such as `a=s1.r1.h1.v1 b#id=s1.r2.h2.v1*4<9!0 @s1=2`.
///
/// A service is `address=location`. It may have these parts, in this order:
///
/// | part | meaning |
/// |---|---|
/// | `#id`, after the address | its service ID |
/// | `*4` | its weight; the default is 1 |
/// | `<9` | its maximum load |
/// | `!0`, `!down` or `!locked` | its score, or that it is down or put-locked; the default score is 100 |
///
/// `@s1=2` caps the domain `s1` at 2 replicas of each base.
#[track_caller]
pub(crate) fn topology(text: &str) -> Topology {
    let mut services = Vec::new();
    let mut caps = Vec::new();
    for word in text.split_whitespace() {
        if let Some(cap) = word.strip_prefix('@') {
            let (domain, cap) = cap.split_once('=').expect("@domain=cap");
            caps.push((domain, cap.parse().expect("a cap")));
        } else {
            services.push(service(word));
        }
    }
    Topology::new(services).expect("a topology").with_at_most(caps).expect("known domains")
}

/// Replaces the services of a topology. The named domains that remain keep their caps.
#[track_caller]
pub(crate) fn with_services(
    topology: &Topology,
    services: impl IntoIterator<Item = Service>,
) -> Topology {
    let other = Topology::new(services).expect("a topology");
    let domains = Level::ALL.into_iter().flat_map(|level| other.domains(level));
    let names: BTreeSet<&str> = domains.map(Domain::name).collect();
    let caps = topology.at_most().filter(|(name, _)| names.contains(name));
    other.with_at_most(caps).expect("known domains")
}

#[track_caller]
fn service(text: &str) -> Service {
    let (name, rest) = text.split_once('=').expect("address=location");
    let (address, id) = split_off(name, '#');
    let (rest, state) = split_off(rest, '!');
    let (rest, max_load) = split_off(rest, '<');
    let (location, weight) = split_off(rest, '*');

    let mut service = Service::new(address, location.parse().expect("a location"))
        .with_weight(weight.unwrap_or("1").parse().expect("a weight"))
        .with_max_load(max_load.map(|load| load.parse().expect("a maximum load")));
    if let Some(id) = id {
        service = service.with_id(id);
    }
    match state.unwrap_or("100") {
        "down" => service.with_up(false),
        "locked" => service.with_put_locked(true),
        score => service.with_score(score.parse().expect("a score")),
    }
}

/// The text before a mark, and the text after it if there is such a mark.
fn split_off(text: &str, mark: char) -> (&str, Option<&str>) {
    match text.split_once(mark) {
        Some((before, after)) => (before, Some(after)),
        None => (text, None),
    }
}

/// Rules that leave nothing to a default, for tests of the solver: no level has a cap beyond the
/// minimum distance, and the domains of this distance get equal loads.
#[track_caller]
pub(crate) fn rules(replicas: u16, min_dist: u8) -> Rules {
    let min_dist: MinDist = min_dist.try_into().expect("a distance");
    let rules = Rules::new(replicas).expect("a number of replicas");
    let uncapped = |rules: Rules, level| rules.at_most(level, u16::MAX).expect("a cap above 0");
    let levels = [Level::Site, Level::Rack, Level::Host];
    levels.into_iter().fold(rules.min_dist(min_dist).level(min_dist.level()), uncapped)
}

/// The cap that rules state for a level, unless it allows all replicas.
pub(crate) fn limiting_cap(rules: Rules, level: Level) -> Option<u16> {
    rules.get_at_most(level).filter(|&cap| cap < rules.replicas())
}

/// The options of a rebalance that plans for any mapping: dead and missing bases start empty.
pub(crate) fn rebalancing(rules: Rules) -> RebalanceOptions {
    RebalanceOptions::new(rules).dead(DeadBases::Recreate).missing(MissingBases::Place)
}

/// The same for a decommission.
pub(crate) const fn decommissioning(rules: Rules) -> DecommissionOptions {
    DecommissionOptions::new(rules).dead(DeadBases::Recreate)
}

#[track_caller]
pub(crate) fn digits(digits: u8) -> Digits {
    Digits::try_from(digits).expect("0 to 4 digits")
}

#[track_caller]
pub(crate) fn base(digits: Digits, name: &str) -> Base {
    Base::parse(name, digits).expect("a base of these digits")
}

/// Reads bases and their services, such as `0: a b c | 1: b c d`. All other bases are missing.
#[track_caller]
pub(crate) fn mapping(digits: u8, text: &str) -> PrefixMapping {
    let mut mapping = PrefixMapping::new(self::digits(digits));
    for part in text.split('|').filter(|part| !part.trim().is_empty()) {
        let (name, services) = part.split_once(':').expect("base: services");
        mapping
            .assign_services(base(mapping.digits(), name.trim()), services.split_whitespace())
            .expect("services without repeats");
    }
    mapping
}

/// Writes a mapping as [`mapping`] reads it. Bases and services are in ascending order.
pub(crate) fn show(mapping: &PrefixMapping) -> String {
    mapping
        .digits()
        .bases()
        .filter(|base| mapping.services_of(*base).len() > 0)
        .map(|base| format!("{base}: {}", mapping.services_of(base).join(" ")))
        .join(" | ")
}

/// Writes a topology as [`topology`] reads it.
pub(crate) fn show_topology(topology: &Topology) -> String {
    let caps = topology.at_most().unique().map(|(name, cap)| format!("@{name}={cap}"));
    topology.services().iter().map(show_service).chain(caps).join(" ")
}

fn show_service(service: &Service) -> String {
    let mut parts = vec![service.address().to_owned()];
    if let Some(id) = service.id() {
        parts.push(format!("#{id}"));
    }
    parts.push(format!("={}", service.location()));
    if service.weight().get() != 1 {
        parts.push(format!("*{}", service.weight()));
    }
    if let Some(max_load) = service.max_load() {
        parts.push(format!("<{max_load}"));
    }
    if !service.is_up() {
        parts.push("!down".to_owned());
    } else if service.is_put_locked() {
        parts.push("!locked".to_owned());
    } else if service.score() != 100 {
        parts.push(format!("!{}", service.score()));
    }
    parts.concat()
}

/// Writes the code that builds these rules.
pub(crate) fn show_rules(rules: Rules) -> String {
    let mut calls = vec![format!("Rules::new({}).unwrap()", rules.replicas())];
    let min_dist = rules.get_min_dist();
    if min_dist != MinDist::default() {
        calls.push(format!("min_dist(\"{}\".parse().unwrap())", min_dist.get()));
    }
    if !rules.is_cluster_level() {
        calls.push(format!("level(Level::{:?})", rules.get_level()));
    }
    if rules.get_degradation() > 0 {
        calls.push(format!("degradation({}).unwrap()", rules.get_degradation()));
    }
    if rules.is_spread() {
        calls.push("spread(true)".to_owned());
    }
    for level in Level::ALL {
        if let Some(cap) = rules.get_at_most(level) {
            calls.push(format!("at_most(Level::{level:?}, {cap}).unwrap()"));
        }
    }
    calls.join(".")
}

/// Reads `others` like [`mapping`], and puts all remaining bases on the services in `names`.
#[track_caller]
pub(crate) fn filled(digits: u8, names: &[&str], others: &str) -> PrefixMapping {
    let mut mapping = mapping(digits, others);
    let missing: Vec<_> = mapping.missing_bases().collect();
    for base in missing {
        mapping.assign_services(base, names.iter().copied()).expect("services without repeats");
    }
    mapping
}

/// Like [`PrefixMapping::to_json`], with only the first prefix of each base. Reading all 65,536
/// prefixes takes longer than the rest of most tests.
pub(crate) fn short_json(mapping: &PrefixMapping) -> String {
    let row = |base: Base| {
        let names: BTreeSet<_> = mapping.services_of(base).collect();
        (base.first_prefix().to_string(), json!(names))
    };
    let bases = mapping.digits().bases().filter(|&base| mapping.services_of(base).len() > 0);
    Value::Object(bases.map(row).collect()).to_string()
}

/// A cluster with the weights and limits of a rules file.
pub(crate) fn weighed(file: &RulesFile, cluster: &Topology) -> Result<Topology, InputError> {
    let mapping = PrefixMapping::new(file.digits.unwrap_or(digits(0)));
    Ok(file.setup(cluster, mapping)?.topology)
}
