//! Topologies and mappings as one line of text, so that a test fits on a screen.

use std::collections::BTreeSet;

use itertools::Itertools;
use meta0::{Base, Digits, Level, MinDist, PrefixMapping, Rules, Service, Topology};
use serde_json::{Value, json};

/// Reads `a=s1.r1.h1.v1 b#id=s1.r2.h2*4<9!0 @s1=2`: address, service id, location, weight (1 unless
/// said), maximum load, score (100 unless said), `!down`, or `!locked` for one that is put-locked.
/// `@` begins the cap of a named domain.
#[track_caller]
pub(crate) fn topology(text: &str) -> Topology {
    let (caps, services): (Vec<_>, Vec<_>) =
        text.split_whitespace().partition(|it| it.starts_with('@'));
    let caps = caps.iter().map(|it| it[1..].split_once('=').expect("@domain=cap"));
    let topology = Topology::new(services.into_iter().map(service)).expect("a topology");
    topology
        .with_at_most(caps.map(|(name, cap)| (name, cap.parse().expect("a cap"))))
        .expect("domains")
}

/// A topology of other services, with the caps of the named domains that it still has.
#[track_caller]
pub(crate) fn with_services(
    topology: &Topology,
    services: impl IntoIterator<Item = Service>,
) -> Topology {
    let other = Topology::new(services).expect("a topology");
    let domains = Level::ALL.into_iter().flat_map(|level| other.domains(level));
    let caps = topology.at_most().filter(|(name, _)| domains.clone().any(|it| it.name() == *name));
    other.with_at_most(caps).expect("domains that it has")
}

#[track_caller]
fn service(text: &str) -> Service {
    let (name, place) = text.split_once('=').expect("address=location");
    let (location, state) = place.split_once('!').unwrap_or((place, "100"));
    let (location, max_load) = location.split_once('<').unwrap_or((location, ""));
    let (location, weight) = location.split_once('*').unwrap_or((location, "1"));
    let (address, id) = name.split_once('#').map_or((name, None), |(name, id)| (name, Some(id)));
    let service = Service::new(address, location.parse().expect("a location"))
        .with_weight(weight.parse().expect("a weight"))
        .with_max_load(max_load.parse().ok());
    let service = match state {
        "down" => service.with_up(false),
        "locked" => service.with_put_locked(true),
        score => service.with_score(score.parse().expect("a score")),
    };
    match id {
        Some(id) => service.with_id(id),
        None => service,
    }
}

/// Rules with only a number of replicas and a minimum distance.
#[track_caller]
pub(crate) fn rules(replicas: u16, min_dist: u8) -> Rules {
    let min_dist = min_dist.try_into().expect("a distance");
    Rules::new(replicas).expect("a number of replicas").min_dist(min_dist)
}

#[track_caller]
pub(crate) fn digits(digits: u8) -> Digits {
    Digits::try_from(digits).expect("0 to 4 digits")
}

#[track_caller]
pub(crate) fn base(digits: Digits, name: &str) -> Base {
    Base::parse(name, digits).expect("a base of these digits")
}

/// Reads `0: a b c | 1: b c d`: bases by short name; those that are absent are
/// missing.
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

/// Writes what [`mapping`] reads; bases and services ascend.
pub(crate) fn show(mapping: &PrefixMapping) -> String {
    mapping
        .digits()
        .bases()
        .filter(|base| mapping.services_of(*base).len() > 0)
        .map(|base| format!("{base}: {}", mapping.services_of(base).join(" ")))
        .join(" | ")
}

/// Writes what [`topology`] reads.
pub(crate) fn show_topology(topology: &Topology) -> String {
    let service = |service: &Service| {
        let id = service.id().map(|id| format!("#{id}")).unwrap_or_default();
        let state = match service.score() {
            _ if !service.is_up() => "!down".to_owned(),
            _ if service.is_put_locked() => "!locked".to_owned(),
            100 => String::new(),
            score => format!("!{score}"),
        };
        let weight = match service.weight().get() {
            1 => String::new(),
            weight => format!("*{weight}"),
        };
        let max_load = service.max_load().map(|most| format!("<{most}")).unwrap_or_default();
        format!("{}{id}={}{weight}{max_load}{state}", service.address(), service.location())
    };
    let caps = topology.at_most().unique().map(|(name, cap)| format!("@{name}={cap}"));
    topology.services().iter().map(service).chain(caps).join(" ")
}

/// Writes the calls that build some rules.
pub(crate) fn show_rules(rules: Rules) -> String {
    let (min_dist, level) = (rules.get_min_dist(), rules.get_level());
    let degradation = rules.get_degradation();
    let calls = [
        (min_dist != MinDist::default())
            .then(|| format!(".min_dist(\"{}\".parse().unwrap())", min_dist.get())),
        (level != min_dist.level()).then(|| format!(".level(Level::{level:?})")),
        (degradation > 0).then(|| format!(".degradation({degradation}).unwrap()")),
        rules.is_spread().then(|| ".spread(true)".to_owned()),
    ];
    let caps = Level::ALL.into_iter().filter_map(|level| {
        Some(format!(".at_most(Level::{level:?}, {}).unwrap()", rules.get_at_most(level)?))
    });
    let calls = calls.into_iter().flatten().chain(caps);
    format!("Rules::new({}).unwrap(){}", rules.replicas(), calls.format(""))
}

/// Every base on the same services, but for those that a text says.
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
