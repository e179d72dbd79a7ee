//! `check` against a slow recount that follows the definitions.

mod examples;
mod inputs;
mod json;
mod losses;

use std::collections::{BTreeMap, BTreeSet};

use itertools::Itertools;
use meta0::reports::{Breach, BreachKind, BrokenRule};
use meta0::{
    Base, CheckOptions, CheckReport, Level, PrefixMapping, Rules, Service, Tolerance, Topology,
};
use proptest::collection::vec;
use proptest::prelude::*;

use self::inputs::{clusters, many_replicas, patterns};
use crate::bands::Bands;
use crate::instance::{Instance, Size, for_all, for_all_core, instances, satisfiable};
use crate::judge::{Caps, Rule, Standing};
use crate::placement::share::mostly_default;
use crate::{depth, domains, notation};

/// Only these instances have the rule `spread`, caps of named domains and maximum loads.
#[test]
fn the_check_agrees_on_the_instances_of_the_planner() {
    let test = |instance: Instance, seed| {
        let examples = usize::try_from(seed % 3).unwrap();
        assert_agrees(&instance.topology, &instance.mapping, instance.rules, examples);
    };
    for_all_core(1_000, instances(Size::SMALL).mostly_default(), test);
    for_all(4_000, satisfiable(Size::SMALL).mostly_default().with_max_loads(), test);
}

/// The maximum loads of `r2` leave 10 bases no room there.
#[test]
fn the_check_counts_the_bases_above_a_default_cap_only_if_fewer_are_possible() {
    let topology = notation::topology("a=r1.h1.v b=r1.h2.v c=r2.h3.v<2 d#id=r2.h4.v<4");
    let mapping = notation::filled(1, &["a", "b"], "0: c d | 1: a c | 3: d | 4: d id");
    let rules = Rules::new(2).unwrap();
    let crowded = |mapping: &PrefixMapping| {
        mapping.check(&topology, &CheckOptions::new(rules)).count(BreachKind::Crowded)
    };
    assert_eq!([crowded(&mapping), crowded(&notation::mapping(1, "0: c d | 1: a b"))], [13, 0]);
    assert_agrees(&topology, &mapping, rules, 1);
}

proptest! {
    #![proptest_config(depth::core_config(2000))]

    #[test]
    fn the_check_agrees_on_bases_with_arbitrary_names(
        cluster in clusters(),
        rules in mostly_default(10),
        digits in 0..=2_u8,
        damage in vec((0..256_usize, vec(any::<u16>(), 0..=12)), 0..20),
    ) {
        let mut mapping = cluster.regular_mapping(rules, digits);
        for (index, codes) in damage {
            cluster.assign(&mut mapping, index, &codes);
        }
        assert_agrees(&cluster.topology(), &mapping, rules, 5);
    }

    /// Most of these bases are valid, and they differ in the losses that they survive.
    #[test]
    fn the_check_agrees_on_bases_with_many_replicas(case in many_replicas()) {
        assert_agrees(&case.topology(), &case.mapping(), case.rules(), 1);
    }

    /// The check has shortcuts for bases that are alike. Repeated rows make it take them.
    #[test]
    fn the_check_agrees_on_repeated_rows(
        cluster in clusters(),
        rules in mostly_default(10),
        patterns in vec(patterns(), 6),
        pattern_of_each_base in vec(0..6_usize, 16),
        examples in 0..3_usize,
    ) {
        let mut mapping = cluster.regular_mapping(rules, 1);
        for (index, pattern) in pattern_of_each_base.into_iter().enumerate() {
            let codes = cluster.codes_of(&patterns[pattern], rules);
            cluster.assign(&mut mapping, index, &codes);
        }
        assert_agrees(&cluster.topology(), &mapping, rules, examples);
    }
}

/// The report of an instance, with every breach as an example.
fn full_report(instance: &Instance) -> CheckReport {
    let options = CheckOptions::new(instance.rules).examples(usize::MAX);
    instance.mapping.check(&instance.topology, &options)
}

#[test]
fn a_breach_states_the_rule_that_its_services_break() {
    for_all_core(300, instances(Size::SMALL), |instance, _| {
        let report = full_report(&instance);
        let caps = instance.caps();
        for breach in BreachKind::ALL.into_iter().flat_map(|kind| report.examples(kind)) {
            assert_rule_is_broken(breach, &caps);
        }
    });
}

#[track_caller]
fn assert_rule_is_broken(breach: &Breach, caps: &Caps<'_>) {
    let count = breach.services().len();
    let names = breach.services().iter();
    let known = names.filter_map(|name| domains::find(caps.topology, name)).collect_vec();
    match breach.rule() {
        BrokenRule::Short { wanted } => {
            assert_eq!(*wanted, caps.rules.replicas());
            assert!(count < usize::from(*wanted));
        }
        BrokenRule::Excess { wanted } => {
            assert_eq!(*wanted, caps.rules.replicas());
            assert!(count > usize::from(*wanted));
        }
        BrokenRule::TooClose { distance, min_dist } => {
            assert_eq!(*min_dist, caps.rules.get_min_dist());
            assert_eq!(*distance, known[0].location().distance(known[1].location()));
            assert!(*distance < min_dist.get());
        }
        BrokenRule::Degradation(domain) | BrokenRule::Crowded(domain) => {
            let is_crowded = breach.kind() == BreachKind::Crowded;
            let rule = if is_crowded { Rule::AtMost } else { Rule::Degradation };
            assert_eq!(caps.by(rule, domain.level, known[0]), Some(domain.cap.into()));
            assert!(count > domain.cap.into());
            assert_eq!(domains::count_near(&known, known[0], domain.level), count);
        }
        // The other breaches have no numbers.
        _ => {}
    }
}

/// Panics unless `check` finds the same as the recount, both before and after IDs are resolved.
#[track_caller]
fn assert_agrees(topology: &Topology, mapping: &PrefixMapping, rules: Rules, examples: usize) {
    let options = CheckOptions::new(rules).examples(examples);
    let recount = Recount::new(mapping, topology, rules);
    let bands = Bands::new(topology, mapping.digits(), rules, Tolerance::default());
    for mapping in [&mapping.resolve(topology), mapping] {
        let report = mapping.check(topology, &options);
        recount.assert_same_breaches(&report, examples);
        recount.assert_same_loads(&report);
        for level in Level::ALL {
            assert_eq!(report.tolerated(level), recount.tolerated[level.index()], "{level}");
        }
        assert_eq!(report.unsatisfiable().is_some(), bands.is_none());
        match &bands {
            Some(bands) => recount.assert_same_bands(&report, bands),
            None => assert_no_bands(&report),
        }
    }
}

/// The findings of a check, from the definitions.
struct Recount<'a> {
    topology: &'a Topology,
    /// For each kind of breach, by its key in a report: the base of each breach, in ascending order.
    breaches: BTreeMap<&'static str, Vec<Base>>,
    /// The number of bases by address, for all services and all unknown names.
    loads: BTreeMap<String, u64>,
    /// For each level, the number of domains whose loss every base survives. `None` if a base has no
    /// quorum.
    tolerated: [Option<u32>; 4],
}

impl<'a> Recount<'a> {
    fn new(mapping: &PrefixMapping, topology: &'a Topology, rules: Rules) -> Self {
        let services = topology.services().iter();
        let mut recount = Self {
            topology,
            breaches: BTreeMap::new(),
            loads: services.map(|service| (service.address().to_owned(), 0)).collect(),
            tolerated: [Some(u32::MAX); 4],
        };
        let caps = Caps::new(topology, mapping.digits(), rules).judging(mapping);
        for (base, row) in mapping {
            let address_of = |name| find(topology, name).map_or(name, Service::address);
            let addresses = row.map(address_of).collect_vec();
            recount.add_breaches(base, &addresses, &caps);
            recount.add_replicas(&addresses.into_iter().collect());
        }
        recount
    }

    fn add_breaches(&mut self, base: Base, addresses: &[&str], caps: &Caps<'_>) {
        let standing = Standing::of(addresses.iter().copied(), caps);
        let mut counts = standing.breaches.clone();
        if standing.replicas > 0 && !standing.has_quorum() {
            counts.insert("without_quorum", 1);
            counts.insert("dead", usize::from(standing.up == 0));
        }
        for (kind, count) in counts {
            self.breaches.entry(kind).or_default().extend(vec![base; count]);
        }
    }

    fn add_replicas(&mut self, addresses: &BTreeSet<&str>) {
        for &address in addresses {
            *self.loads.entry(address.to_owned()).or_default() += 1;
        }
        let known = addresses.iter().filter_map(|address| find(self.topology, address));
        let up = known.filter(|service| service.is_up()).collect_vec();
        let quorum = addresses.len() / 2 + 1;
        for level in Level::ALL {
            let sizes = domains::group(&up, level).iter().map(Vec::len).collect_vec();
            // `None` is less than any number.
            let tolerated = &mut self.tolerated[level.index()];
            *tolerated = tolerated_losses(&sizes, quorum).min(*tolerated);
        }
    }

    #[track_caller]
    fn assert_same_breaches(&self, report: &CheckReport, max_examples: usize) {
        for kind in BreachKind::ALL {
            let bases = self.breaches.get(&*kind.to_string()).map_or(&[][..], Vec::as_slice);
            assert_eq!(report.count(kind), bases.len() as u64, "{kind}");
            let examples = report.examples(kind).iter().map(Breach::base).collect_vec();
            assert_eq!(examples, bases[..bases.len().min(max_examples)], "{kind}");
        }
    }

    #[track_caller]
    fn assert_same_loads(&self, report: &CheckReport) {
        let found = report.loads().iter().map(|load| (load.name().to_owned(), load.load));
        itertools::assert_equal(found, self.loads.clone());
    }

    #[track_caller]
    fn assert_same_bands(&self, report: &CheckReport, bands: &Bands) {
        let services = self.topology.services();
        let loads = services.iter().map(|service| self.loads[service.address()]).collect_vec();
        let distance = bands.distance(&loads);
        assert_eq!(report.outside_band(), Some(distance.services));
        assert_eq!(report.domains_outside_band(), Some(distance.domains));

        for level in Level::ALL {
            for (index, domain) in self.topology.domains(level).iter().enumerate() {
                let members = self.topology.members(domain).iter().map(|member| member.index());
                let available = members.filter(|&member| domains::is_available(&services[member]));
                let found = &report.domain_loads(level)[index];
                assert_eq!(found.load, available.map(|member| loads[member]).sum::<u64>());
                assert_eq!(found.band, Some(bands.domains(level)[index]));
            }
        }
    }
}

/// The service with this address or ID. Unlike [`domains::find`], it uses no index of the library.
fn find<'a>(topology: &'a Topology, name: &str) -> Option<&'a Service> {
    let mut services = topology.services().iter();
    services.find(|service| service.address() == name || service.id() == Some(name))
}

/// The largest number of domains whose loss leaves a quorum, whichever domains are lost.
///
/// `sizes` has the number of replicas in each domain. `None` if they are no quorum to begin with.
fn tolerated_losses(sizes: &[usize], quorum: usize) -> Option<u32> {
    let replicas: usize = sizes.iter().sum();
    let is_tolerated = |losses: &usize| {
        let mut choices = sizes.iter().combinations(*losses);
        choices.all(|lost| replicas - lost.into_iter().sum::<usize>() >= quorum)
    };
    let most = (0..=sizes.len()).take_while(is_tolerated).last()?;
    Some(most.try_into().unwrap())
}

#[track_caller]
fn assert_no_bands(report: &CheckReport) {
    assert!(report.loads().iter().all(|load| load.band.is_none()));
    for level in Level::ALL {
        assert!(report.domain_loads(level).iter().all(|load| load.band.is_none()));
    }
    assert_eq!(report.outside_band(), None);
    assert_eq!(report.domains_outside_band(), None);
    assert!(!report.is_clean());
}
