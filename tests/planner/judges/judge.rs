//! An independent check of a mapping: nothing but definitions, pair by pair.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use itertools::Itertools;
use meta0::{Base, Digits, Level, PrefixMapping, Rules, Service, Tolerance, Topology};

use crate::bands::{self, Bands, Exact};

/// Panics unless every base is valid and every load is in its band.
#[track_caller]
pub(crate) fn assert_valid_and_balanced(
    mapping: &PrefixMapping,
    topology: &Topology,
    rules: Rules,
    tolerance: Tolerance,
) {
    let caps = Caps::new(topology, mapping.digits(), rules);
    for base in mapping.digits().bases() {
        if let Err(fault) = judge_base(mapping, &caps, base) {
            let row = mapping.services_of(base).join(" ");
            panic!("base {:?} ({row}) {fault}, by {rules:?}", base.to_string());
        }
    }
    let distance = distance_from_bands(mapping, topology, rules, tolerance);
    assert_eq!(distance, (0, 0), "services and domains outside their bands, by {rules:?}");
}

/// Panics if a service ends above its maximum load with more bases than it had.
#[track_caller]
pub(crate) fn assert_max_loads_kept(
    before: &PrefixMapping,
    after: &PrefixMapping,
    topology: &Topology,
) {
    if has_max_loads(topology) {
        assert_eq!(overload(&loads(before, topology), &loads(after, topology), topology), 0);
    }
}

pub(crate) fn has_max_loads(topology: &Topology) -> bool {
    topology.services().iter().any(|service| service.max_load().is_some())
}

/// The number of replicas above both the maximum load of their service and its `allowed` load.
pub(crate) fn overload(allowed: &[u64], loads: &[u64], topology: &Topology) -> u64 {
    let above = |(at, service): (usize, &Service)| {
        Some(loads[at].saturating_sub(allowed[at].max(service.max_load()?.get().into())))
    };
    topology.services().iter().enumerate().filter_map(above).sum()
}

pub(crate) fn count_invalid(mapping: &PrefixMapping, topology: &Topology, rules: Rules) -> usize {
    let caps = Caps::new(topology, mapping.digits(), rules);
    mapping.digits().bases().filter(|&base| judge_base(mapping, &caps, base).is_err()).count()
}

/// What is wrong with a base, if anything.
pub(crate) fn judge_base(
    mapping: &PrefixMapping,
    caps: &Caps<'_>,
    base: Base,
) -> Result<(), String> {
    match mapping.services_of(base).len() {
        replicas if replicas == usize::from(caps.rules.replicas()) => {
            judge_row(mapping.services_of(base), caps)
        }
        replicas => Err(format!("has {replicas} replicas")),
    }
}

/// What is wrong with some replicas of a base, however many they are.
pub(crate) fn judge_row<'a>(
    names: impl Iterator<Item = &'a str>,
    caps: &Caps<'_>,
) -> Result<(), String> {
    let mut services: Vec<&Service> = Vec::new();
    for name in names {
        let service = find(caps.topology, name);
        services.push(service.ok_or_else(|| format!("has {name}, which nobody knows"))?);
    }
    judge_services(&services, caps)
}

/// What is wrong with a base on some services, however many they are.
pub(crate) fn judge_services(services: &[&Service], caps: &Caps<'_>) -> Result<(), String> {
    if let Some(service) = services.iter().find(|service| !service.is_up() || service.score() <= 0)
    {
        return Err(format!("has {service}, which is unavailable"));
    }
    if let Some(service) = services.iter().duplicates_by(|service| service.address()).next() {
        return Err(format!("has {service} twice"));
    }
    for (level, near) in Level::ALL.into_iter().cartesian_product(services) {
        let (most, cap) = (count_near(services, near, level), caps.of(level, near));
        if most > cap {
            return Err(format!("has {most} replicas in one {level}, not {cap} or fewer"));
        }
    }
    Ok(())
}

pub(crate) fn find<'a>(topology: &'a Topology, name: &str) -> Option<&'a Service> {
    topology.find(name).map(|index| &topology.services()[index.index()])
}

/// The most replicas of a base that a domain of a level may hold, from what
/// each rule says of it.
pub(crate) fn cap(rules: Rules, level: Level) -> usize {
    let replicas = rules.replicas();
    // Two services of a domain have as many tokens in common, or more.
    let farthest = [3, 2, 1, 0][level.index()];
    let apart = (farthest < rules.get_min_dist().get()).then_some(1);
    let spread = (level == rules.get_level()).then(|| degradation_cap(rules)).flatten();
    let caps = [apart, spread, rules.get_at_most(level), Some(replicas)];
    caps.into_iter().flatten().min().expect("as many as there are").into()
}

/// What may be lost with every one of some domains, and a quorum be left.
fn degradation_cap(rules: Rules) -> Option<u16> {
    let may_be_lost = rules.replicas() - (rules.replicas() / 2 + 1);
    may_be_lost.checked_div(rules.get_degradation())
}

/// The cap of the domain of a level around a service, if `named` has its name.
pub(crate) fn named_cap(named: &[(&str, usize)], service: &Service, level: Level) -> Option<usize> {
    let tokens = Level::ALL[..=level.index()].iter().filter_map(|&it| service.location().token(it));
    let is_its_name = |name: &str| match name {
        "-" => tokens.clone().next().is_none(),
        _ => name.split('.').eq(tokens.clone()),
    };
    named.iter().find(|(name, _)| is_its_name(name)).map(|(_, cap)| *cap)
}

/// The number of services in the domain of a level around `near`.
fn count_near(services: &[&Service], near: &Service, level: Level) -> usize {
    services.iter().filter(|other| other.location().shares(near.location(), level)).count()
}

/// The rules on distance and domains that some services break, each by what it
/// alone says.
fn broken_caps(services: &[&Service], caps: &Caps<'_>) -> Vec<&'static str> {
    let min_dist = caps.rules.get_min_dist().get();
    let is_close = |[a, b]: [&&Service; 2]| a.location().distance(b.location()) < min_dist;
    let exceeds = |rule| {
        Level::ALL.into_iter().cartesian_product(services).any(|(level, near)| {
            caps.by(rule, level, near).is_some_and(|cap| count_near(services, near, level) > cap)
        })
    };
    let broken = [
        ("too_close", services.iter().array_combinations().any(is_close)),
        ("degradation", exceeds(Rule::Degradation)),
        ("crowded", exceeds(Rule::AtMost)),
    ];
    broken.into_iter().filter(|(_, is_broken)| *is_broken).map(|(rule, _)| rule).collect()
}

/// The rules of which some domain holds more services now than its cap and than before.
pub(crate) fn crowded_by(
    before: &[&Service],
    after: &[&Service],
    caps: &Caps<'_>,
) -> BTreeSet<Rule> {
    let is_over = |&rule: &Rule| {
        Level::ALL.into_iter().cartesian_product(after).any(|(level, near)| {
            let count = |services| count_near(services, near, level);
            caps.by(rule, level, near).is_some_and(|cap| count(after) > count(before).max(cap))
        })
    };
    Rule::ALL.into_iter().filter(is_over).collect()
}

/// A rule that caps what domains hold.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Rule {
    Distance,
    Degradation,
    /// The caps of levels and of named domains, and the even caps of the rule `spread`.
    AtMost,
}

impl Rule {
    pub(crate) const ALL: [Self; 3] = [Self::Distance, Self::Degradation, Self::AtMost];
}

/// The cap of each domain of a topology, by each rule.
pub(crate) struct Caps<'a> {
    pub(crate) topology: &'a Topology,
    pub(crate) rules: Rules,
    named: Vec<(&'a str, usize)>,
    /// By level, a service of each domain and its even cap. Empty without the rule `spread`.
    even: [Vec<(&'a Service, usize)>; 4],
}

impl<'a> Caps<'a> {
    pub(crate) fn new(topology: &'a Topology, digits: Digits, rules: Rules) -> Self {
        Self::draining(topology, digits, rules, [])
    }

    /// The caps for a plan that drains some services: even caps follow from the shares of the others.
    pub(crate) fn draining<'n>(
        topology: &'a Topology,
        digits: Digits,
        rules: Rules,
        drained: impl IntoIterator<Item = &'n str>,
    ) -> Self {
        Self::beside(topology, digits, rules, drained, 0)
    }

    /// The same for a plan that leaves some replicas [`bands::absent`].
    pub(crate) fn beside<'n>(
        topology: &'a Topology,
        digits: Digits,
        rules: Rules,
        drained: impl IntoIterator<Item = &'n str>,
        absent: usize,
    ) -> Self {
        let mut caps = Self {
            topology,
            rules,
            named: bands::named_caps(topology),
            even: [const { Vec::new() }; 4],
        };
        if !rules.is_spread() {
            return caps;
        }
        let drained = drained.into_iter().filter_map(|name| topology.find(name)).collect_vec();
        let target = topology.drained(&drained);
        let Some(shares) = bands::shares_beside(&target, digits, rules, absent) else {
            return caps;
        };
        let even = |domain: Vec<&'a Service>| {
            let share: Exact =
                domain.iter().filter_map(|it| shares.get(it.address())).copied().sum();
            (domain[0], usize::try_from(share.over(digits.count()).ceil()).unwrap().max(1))
        };
        // Two replicas in a volume break the minimum distance instead.
        for level in [Level::Site, Level::Rack, Level::Host] {
            let domains = bands::cut(&topology.services().iter().collect_vec(), level);
            caps.even[level.index()] = domains.into_iter().map(even).collect();
        }
        caps
    }

    /// The cap that a rule sets for the domain of a level around a service.
    pub(crate) fn by(&self, rule: Rule, level: Level, near: &Service) -> Option<usize> {
        let rules = self.rules;
        match rule {
            Rule::Distance => {
                ([3, 2, 1, 0][level.index()] < rules.get_min_dist().get()).then_some(1)
            }
            Rule::Degradation => {
                degradation_cap(rules).filter(|_| level == rules.get_level()).map(usize::from)
            }
            Rule::AtMost => {
                let mut even = self.even[level.index()].iter();
                let even = even.find(|(it, _)| it.location().shares(near.location(), level));
                let caps = [
                    rules.get_at_most(level).map(usize::from),
                    named_cap(&self.named, near, level),
                    even.map(|(_, cap)| *cap),
                ];
                // A cap of all replicas is no rule, not even for a base with too many.
                caps.into_iter().flatten().min().filter(|cap| *cap < rules.replicas().into())
            }
        }
    }

    /// The smallest of these caps, or the number of replicas.
    pub(crate) fn of(&self, level: Level, near: &Service) -> usize {
        let caps = Rule::ALL.into_iter().filter_map(|rule| self.by(rule, level, near));
        caps.min().unwrap_or(self.rules.replicas().into())
    }
}

/// How a base stands: what no wave and no limit may make worse.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Standing {
    /// The kinds of breach that it has, in the words of a report, and how many
    /// of each.
    pub(crate) breaches: BTreeMap<&'static str, usize>,
    /// How many services it is on, known or not.
    pub(crate) replicas: usize,
    /// On how many of them that are up: the topology has them, and says so.
    pub(crate) up: usize,
}

impl Standing {
    pub(crate) fn of<'a>(row: impl Iterator<Item = &'a str>, caps: &Caps<'_>) -> Self {
        let Caps { topology, rules, .. } = *caps;
        let names: Vec<&str> = row.collect();
        let distinct: BTreeSet<&str> = names.iter().copied().collect();
        let known: Vec<_> = distinct.iter().filter_map(|name| find(topology, name)).collect();
        let (wanted, replicas) = (usize::from(rules.replicas()), distinct.len());
        let counts = [
            ("missing", usize::from(replicas == 0)),
            ("short", usize::from((1..wanted).contains(&replicas))),
            ("excess", usize::from(replicas > wanted)),
            ("duplicate", usize::from(replicas < names.len())),
            ("unknown", replicas - known.len()),
            (
                "unavailable",
                known.iter().filter(|service| !service.is_up() || service.score() <= 0).count(),
            ),
        ];
        let caps = broken_caps(&known, caps).into_iter().map(|rule| (rule, 1));
        let breaches = counts.into_iter().chain(caps).filter(|(_, count)| *count > 0).collect();
        let up = known.iter().filter(|service| service.is_up()).count();
        Self { breaches, replicas, up }
    }

    /// Whether most of the services that the base names are up.
    pub(crate) const fn has_quorum(&self) -> bool {
        self.up > self.replicas / 2
    }

    /// The fewest replicas on services that are up in place of these, beside some that stay on services
    /// that are down: as many as are up and wanted, and a quorum if there is one.
    pub(crate) fn least_up(&self, down: usize, rules: Rules) -> usize {
        let wanted = self.up.min(rules.replicas().into());
        if self.has_quorum() { wanted.max(down + 1) } else { wanted }
    }

    /// What is worse now than it was before, if anything.
    pub(crate) fn worse_than(&self, before: &Self, rules: Rules) -> Option<String> {
        // A base that was missing is short as soon as it has a replica.
        let grows = |kind: &str| kind == "short" && before.replicas == 0;
        let is_new = |kind: &&&str| !before.breaches.contains_key(**kind) && !grows(kind);
        let new: Vec<_> = self.breaches.keys().filter(is_new).collect();
        let has_fewer = self.up < before.up.min(rules.replicas().into());
        let lost_quorum = before.has_quorum() && !self.has_quorum();
        (!new.is_empty() || has_fewer || lost_quorum)
            .then(|| format!("breaks {new:?}: {before:?}, then {self:?}"))
    }
}

/// By how much the loads of the available services are off their bands, in
/// sum; and those of the domains of every level.
#[track_caller]
pub(crate) fn distance_from_bands(
    mapping: &PrefixMapping,
    topology: &Topology,
    rules: Rules,
    tolerance: Tolerance,
) -> (u64, u64) {
    distance_beside(mapping, topology, rules, tolerance, 0)
}

/// The same after a plan that leaves some replicas [`bands::absent`].
pub(crate) fn distance_beside(
    mapping: &PrefixMapping,
    topology: &Topology,
    rules: Rules,
    tolerance: Tolerance,
    absent: usize,
) -> (u64, u64) {
    let bands = Bands::beside(topology, mapping.digits(), rules, tolerance, absent);
    let bands = bands.expect("rules that can be kept");
    distance_of_loads(&loads(mapping, topology), topology, &bands)
}

/// The same, from the loads of the services of a topology.
pub(crate) fn distance_of_loads(loads: &[u64], topology: &Topology, bands: &Bands) -> (u64, u64) {
    let (services, domains) = distances_of_loads(loads, topology, bands);
    (services.iter().sum(), domains.iter().sum())
}

/// The same, of each available service and each domain.
pub(crate) fn distances_of_loads(
    loads: &[u64],
    topology: &Topology,
    bands: &Bands,
) -> (Vec<u64>, Vec<u64>) {
    let available = |index: &usize| topology.services()[*index].is_available();
    let services = bands.services.iter().enumerate().filter(|(index, _)| available(index));
    let services = services.map(|(index, band)| band.distance(loads[index])).collect();
    let mut domains = Vec::new();
    for level in Level::ALL {
        for (domain, band) in topology.domains(level).iter().zip(bands.domains(level)) {
            let members = topology.members(domain).iter().map(|member| member.index());
            domains.push(band.distance(members.filter(available).map(|index| loads[index]).sum()));
        }
    }
    (services, domains)
}

/// How many bases each service of a topology holds.
pub(crate) fn loads(mapping: &PrefixMapping, topology: &Topology) -> Vec<u64> {
    let mut loads = vec![0; topology.services().len()];
    let places = places(mapping, topology);
    // A base that names a service twice counts once.
    let mut last = vec![None; loads.len()];
    for base in mapping.digits().bases() {
        for name in mapping.services_of(base) {
            if let Some(&place) = places.get(name)
                && last[place] != Some(base)
            {
                last[place] = Some(base);
                loads[place] += 1;
            }
        }
    }
    loads
}

/// The place in a topology of each name of a mapping that stands for a service.
pub(crate) fn places<'a>(
    mapping: &'a PrefixMapping,
    topology: &Topology,
) -> HashMap<&'a str, usize> {
    let place = |name: &'a str| Some((name, topology.find(name)?.index()));
    mapping.names().filter_map(place).collect()
}

/// How many (base, service) pairs of `after` are not in `before`. Both name
/// services by address: see [`PrefixMapping::resolve`].
pub(crate) fn moves_between(before: &PrefixMapping, after: &PrefixMapping) -> usize {
    let new = |base: &Base| {
        let old: BTreeSet<_> = before.services_of(*base).collect();
        after.services_of(*base).collect::<BTreeSet<_>>().difference(&old).count()
    };
    after.digits().bases().map(|base| new(&base)).sum()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::notation::{digits, mapping, topology};

    #[test]
    fn every_fault_is_found() {
        let topology = topology("a#i=h1.v1 b=h1.v2 c=h2.v1 d=h2.v2 e=h3.v1!0");
        let rules = Rules::new(3).unwrap();
        let fault = |rules: Rules, row: &str| {
            let mapping = mapping(0, &format!(": {row}"));
            let base = mapping.digits().base(0).unwrap();
            judge_base(&mapping, &Caps::new(&topology, digits(0), rules), base)
                .err()
                .unwrap_or_default()
        };
        assert_eq!(fault(rules, "a b c"), "");
        assert_eq!(fault(rules, "a b"), "has 2 replicas");
        assert_eq!(fault(rules, "a b x"), "has x, which nobody knows");
        assert_eq!(fault(rules, "a b e"), "has e (h3.v1), which is unavailable");
        assert_eq!(fault(rules, "a b i"), "has a (h1.v1) twice");
        let far = rules.min_dist(2.try_into().unwrap());
        assert_eq!(fault(far, "a b c"), "has 2 replicas in one host, not 1 or fewer");
        let spread = rules.level(Level::Host).degradation(1).unwrap();
        assert_eq!(fault(spread, "a b c"), "has 2 replicas in one host, not 1 or fewer");
        let site = rules.at_most(Level::Site, 2).unwrap();
        assert_eq!(fault(site, "a b c"), "has 3 replicas in one site, not 2 or fewer");
    }

    #[test]
    fn the_least_cap_of_a_level_counts() {
        let rules = Rules::new(5)
            .unwrap()
            .at_most(Level::Site, 4)
            .unwrap()
            .at_most(Level::Volume, 3)
            .unwrap();
        let caps = |rules| Level::ALL.map(|level| cap(rules, level));
        assert_eq!(caps(rules), [4, 5, 5, 1]);
        let rules =
            rules.min_dist(2.try_into().unwrap()).level(Level::Rack).degradation(1).unwrap();
        assert_eq!(caps(rules), [4, 2, 1, 1]);
        assert_eq!(caps(rules.at_most(Level::Rack, 3).unwrap()), [4, 2, 1, 1]);
        assert_eq!(caps(rules.at_most(Level::Rack, 1).unwrap()), [4, 1, 1, 1]);
        assert_eq!(caps(rules.degradation(2).unwrap()), [4, 1, 1, 1]);
    }

    #[test]
    fn each_rule_is_broken_alone() {
        let topology = topology("a=r1.h1.v1 b=r1.h1.v2 c=r1.h2.v1 d=r1.h3.v1");
        let rules = Rules::new(3).unwrap();
        let broken = |rules: Rules, row: &str| {
            let standing = Standing::of(row.split(' '), &Caps::new(&topology, digits(0), rules));
            standing.breaches.into_keys().join(", ")
        };
        let close = rules.min_dist(2.try_into().unwrap());
        assert_eq!(broken(close, "a b c"), "too_close");
        assert_eq!(
            broken(rules.level(Level::Host).degradation(1).unwrap(), "a b c"),
            "degradation"
        );
        let crowded = close.at_most(Level::Rack, 2).unwrap().at_most(Level::Host, 2).unwrap();
        assert_eq!(broken(crowded, "a c d"), "crowded");
        assert_eq!(broken(crowded, "a b"), "short, too_close");
        assert_eq!(broken(crowded, "a b c"), "crowded, too_close");
    }

    #[test]
    fn named_and_even_caps_differ_between_domains() {
        let topology = topology("a=h1.v1 b=h1.v2 c=h2.v1 d=h2.v2 e=h2.v3 f=h3.v1 @h1=1");
        let rules = Rules::new(3).unwrap();
        let of_hosts = |rules, drained: &[&str]| {
            let caps = Caps::draining(&topology, digits(1), rules, drained.iter().copied());
            ["a", "c", "f"].map(|name| caps.of(Level::Host, find(&topology, name).unwrap()))
        };
        assert_eq!(of_hosts(rules, &[]), [1, 3, 3]);
        assert_eq!(of_hosts(rules.spread(true), &[]), [1, 2, 1]);
        assert_eq!(of_hosts(rules.spread(true), &["d", "e"]), [1, 1, 1]);
    }

    #[test]
    fn what_is_worse_is_found() {
        let topology = topology("a=h1 b=h2 c=h3 d=h4!0");
        let rules = Rules::new(3).unwrap();
        let worse = |before: &str, after: &str| {
            let caps = Caps::new(&topology, digits(0), rules);
            let of = |row: &str| Standing::of(row.split_whitespace(), &caps);
            of(after).worse_than(&of(before), rules).is_some()
        };
        assert!(!worse("a b x", "a c x") && !worse("a b x", "a b c"));
        assert!(worse("a b x", "a x") && worse("a b x", "a y x") && worse("a b c", "a b d"));
        assert!(!worse("a b c d", "a b c") && !worse("a b x y", "a b x"));
        assert!(worse("a b", "a b x y"), "no quorum any more");
        assert!(!worse("", "a") && worse("x", ""));
    }

    #[test]
    fn loads_are_measured_against_their_bands() {
        let topology = topology("a=h1.v1 b=h1.v2 c=h2.v1");
        let rules = Rules::new(1).unwrap().level(Level::Volume);
        let distance =
            |text| distance_from_bands(&mapping(1, text), &topology, rules, Tolerance::default());
        // Bands 5..6 of each service, 10..11 of h1 and 5..6 of h2, 16 in all.
        assert_eq!(distance("0: a | 1: b"), (4 + 4 + 5, (14 + 14) + (8 + 5) + (4 + 4 + 5)));
    }

    #[test]
    fn moves_are_new_pairs() {
        let before = mapping(1, "0: a b c | 1: a");
        assert_eq!(moves_between(&before, &mapping(1, "0: a b | 1: b c | 2: a")), 3);
    }
}
