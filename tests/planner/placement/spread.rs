//! Plans keep bases spread where this is free, the rule `spread` pays for it, and ties mix.
//!
//! Even caps come from the shares of [`crate::bands`], and optima from [`crate::oracle`].

mod aged;

use std::collections::BTreeMap;

use itertools::Itertools;
use meta0::reports::{BreachKind, Shares};
use meta0::{
    Base, BootstrapOptions, CheckOptions, Digits, Level, MinDist, Plan, PrefixMapping,
    RebalanceOptions, Rules, Service, Tolerance, Topology,
};
use proptest::collection::{btree_set, vec};
use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::RngSeed;

use crate::bands::{self, Exact};
use crate::depth;
use crate::judge;
use crate::oracle::{self, Least, Restrictions};

/// The even cap of each domain, by level.
struct EvenCaps<'a> {
    topology: &'a Topology,
    caps: [Vec<usize>; 4],
}

impl<'a> EvenCaps<'a> {
    fn new(topology: &'a Topology, digits: Digits, rules: Rules) -> Self {
        let shares = bands::shares(topology, digits, rules).unwrap();
        let cap = |members: &[meta0::parts::ServiceIndex]| {
            let names = members.iter().map(|it| topology.services()[it.index()].address());
            let share = names.filter_map(|name| shares.get(name)).fold(Exact::ZERO, |a, &b| a + b);
            match usize::try_from(share.over(digits.count()).ceil()).unwrap().max(1) {
                // As with `at_most`, a cap of all replicas is none.
                cap if cap >= rules.replicas().into() => usize::MAX,
                cap => cap,
            }
        };
        let caps = Level::ALL.map(|level| {
            topology.domains(level).iter().map(|it| cap(topology.members(it))).collect()
        });
        Self { topology, caps }
    }

    /// The replicas of a base in each domain that has some.
    fn counts(&self, mapping: &PrefixMapping, base: Base) -> BTreeMap<(Level, usize), usize> {
        let services =
            mapping.services_of(base).filter_map(|name| self.topology.find(name)).unique();
        let domains = services.cartesian_product(Level::ALL);
        let domains =
            domains.map(|(it, level)| (level, self.topology.domain_of(level, it).unwrap()));
        domains.counts().into_iter().collect()
    }

    /// The bases with more replicas in a domain than its even cap, and than `before`.
    fn crowded(&self, mapping: &PrefixMapping, before: Option<&PrefixMapping>) -> Vec<Base> {
        let is_crowded = |&base: &Base| {
            let had = before.map(|before| self.counts(before, base)).unwrap_or_default();
            self.counts(mapping, base).into_iter().any(|(at @ (level, domain), count)| {
                count > self.caps[level.index()][domain]
                    && had.get(&at).is_none_or(|&it| count > it)
            })
        };
        mapping.digits().bases().filter(is_crowded).collect()
    }
}

/// A mapping of 16 bases that needs a rebalance.
#[derive(Debug, Clone)]
struct Case {
    topology: Topology,
    mapping: PrefixMapping,
    rules: Rules,
    tolerance: Tolerance,
    held: Vec<String>,
}

impl Case {
    fn options(&self, rules: Rules) -> RebalanceOptions {
        RebalanceOptions::new(rules).tolerance(self.tolerance).hold(&self.held)
    }

    /// A verified plan, and its result.
    fn plan(&self, rules: Rules) -> (Plan, PrefixMapping) {
        let plan = self.mapping.rebalance(&self.topology, &self.options(rules)).unwrap();
        let read = Plan::from_json(plan.to_json()).unwrap();
        assert!(read.verify(&self.mapping, &self.topology).is_ok() && read.is_minimal());
        assert_eq!(read.goal().unwrap().rules(), rules);
        let after = self.mapping.apply(&plan).unwrap();
        (plan, after)
    }

    fn even_caps(&self) -> EvenCaps<'_> {
        EvenCaps::new(&self.topology, self.mapping.digits(), self.rules)
    }

    /// The optimum within the even caps, if every base has room in them. With `keeps_former`, a base
    /// may have as many replicas in a domain as before.
    fn least(&self, keeps_former: bool) -> Option<Least> {
        let (even, held) = (self.even_caps(), self.held.iter().map(String::as_str).collect_vec());
        let cap = |level: Level, domain: usize, had: usize| {
            even.caps[level.index()][domain].max(if keeps_former { had } else { 0 })
        };
        let held = Restrictions { held: &held, ..Restrictions::default() };
        let Self { mapping, topology, rules, tolerance, .. } = self;
        let least = oracle::least_within(mapping, topology, *rules, *tolerance, held, &cap)?;
        (judge::count_invalid(&least.mapping, &self.topology, self.rules) == 0).then_some(least)
    }

    /// Whether a plan is no better than an optimum under further caps.
    fn is_as_good(&self, least: &Least, plan: &Plan, after: &PrefixMapping) -> bool {
        let distances =
            judge::distance_from_bands(after, &self.topology, self.rules, self.tolerance);
        (distances, plan.moves() as u64) == (least.distance, least.moves)
    }
}

fn services() -> impl Strategy<Value = Vec<Service>> {
    let place = (0..3_u8, 0..2_u8, 0..3_u8, 0..3_u8);
    let service = (place, select(&[1_u16, 1, 1, 2, 5][..]), prop::bool::weighted(0.12));
    vec(service, 3..13).prop_map(|services| {
        let service =
            |(at, ((site, rack, host, volume), weight, is_drained)): (usize, (_, u16, _))| {
                let location = format!("s{site}.r{rack}.h{host}.v{volume}").parse().unwrap();
                let service = Service::new(format!("a{at}"), location)
                    .with_weight(weight.try_into().unwrap());
                if is_drained { service.with_score(0) } else { service }
            };
        services.into_iter().enumerate().map(service).collect()
    })
}

fn rules() -> impl Strategy<Value = Rules> {
    let level = prop::option::weighted(0.7, select(&Level::ALL[..]));
    let cap = prop::option::weighted(0.25, (select(&Level::ALL[..3]), 1..4_u16));
    (2..6_u16, select(&[MinDist::VOLUME, MinDist::HOST][..]), level, cap).prop_map(
        |(replicas, min_dist, level, cap)| {
            let rules = Rules::new(replicas).unwrap().min_dist(min_dist);
            let rules = level.map_or(rules.cluster_level(), |level| rules.level(level));
            cap.map_or(rules, |(level, cap)| rules.at_most(level, cap).unwrap())
        },
    )
}

/// The mapping is a bootstrap of the first services, in which some bases have other ones.
fn cases(most_held: usize) -> impl Strategy<Value = Case> {
    let changed = vec((0..16_usize, btree_set(0..12_usize, 1..6)), 0..12);
    let changed = prop_oneof![Just(Vec::new()), changed];
    let tolerance = select(&["0", "0", "20%"][..]);
    let parts =
        (services(), rules(), 0..5_usize, changed, tolerance, vec(0..12_usize, 0..=most_held));
    parts.prop_filter_map("unsatisfiable", |(services, rules, new, changed, tolerance, held)| {
        let digits = Digits::try_from(1).unwrap();
        let old = services[..services.len().saturating_sub(new)].iter();
        let old = Topology::new(old.map(|it| it.clone().with_score(50))).ok()?;
        let mut mapping =
            PrefixMapping::bootstrap(&old, digits, &BootstrapOptions::new(rules)).ok()?;
        let name = |at: usize| format!("a{}", at % services.len());
        for (base, row) in changed {
            mapping.assign_services(digits.base(base)?, row.into_iter().map(name).unique()).ok()?;
        }
        let held = held.into_iter().map(name).collect();
        let is_satisfiable = bands::is_satisfiable(&services, rules);
        let (topology, tolerance) = (Topology::new(services).ok()?, tolerance.parse().ok()?);
        is_satisfiable.then_some(Case { topology, mapping, rules, tolerance, held })
    })
}

proptest! {
    #![proptest_config(ProptestConfig {
        rng_seed: RngSeed::Fixed(0),
        ..depth::config(2500)
    })]

    #[test]
    fn no_base_gets_more_crowded_if_a_plan_with_as_few_moves_avoids_it(case in cases(1)) {
        let (plan, after) = case.plan(case.rules);
        let crowded = case.even_caps().crowded(&after, Some(&case.mapping));
        prop_assert_eq!(&after.bases_more_crowded_than(&case.mapping, &case.topology, case.rules), &crowded);
        if case.least(true).is_some_and(|least| case.is_as_good(&least, &plan, &after)) {
            prop_assert_eq!(crowded, []);
        }
    }

    #[test]
    fn no_base_stays_crowded_if_a_plan_with_as_few_moves_avoids_it(case in cases(0)) {
        let (plan, after) = case.plan(case.rules);
        if case.is_as_good(&case.least(false).unwrap(), &plan, &after) {
            prop_assert_eq!(case.even_caps().crowded(&after, None), []);
        }
    }

    #[test]
    fn the_rule_repairs_crowded_bases_with_the_fewest_moves(case in cases(1)) {
        let rules = case.rules.spread(true);
        let (plan, after) = case.plan(rules);
        if case.held.is_empty() {
            prop_assert_eq!(case.even_caps().crowded(&after, None), []);
            prop_assert!(after.check(&case.topology, &CheckOptions::new(rules).tolerance(case.tolerance)).is_clean());
        }
        prop_assert!(case.least(false).is_none_or(|least| case.is_as_good(&least, &plan, &after)));
        for waves in 0..=plan.waves().len() {
            let between = case.mapping.apply_waves(&plan, waves).unwrap();
            prop_assert_eq!(case.even_caps().crowded(&between, Some(&case.mapping)), []);
        }
    }

    #[test]
    fn a_limited_plan_keeps_the_rule(case in cases(0), most in 0..20_usize) {
        let options = case.options(case.rules.spread(true)).max_moves(most);
        let plan = case.mapping.rebalance(&case.topology, &options).unwrap();
        prop_assert!(plan.verify(&case.mapping, &case.topology).is_ok());
        let after = case.mapping.apply(&plan).unwrap();
        prop_assert_eq!(case.even_caps().crowded(&after, Some(&case.mapping)), []);
    }

    #[test]
    fn crowded_and_confined_bases_are_counted_as_defined(case in cases(0)) {
        let Case { topology, mapping, rules, .. } = &case;
        let (spread, even) = (mapping.spread(topology, *rules), case.even_caps());
        prop_assert_eq!(spread.crowded(), even.crowded(mapping, None));
        for level in Level::ALL {
            let domains = |&base: &Base| even.counts(mapping, base).keys().filter(|it| it.0 == level).count();
            let confined = mapping.digits().bases().filter(|base| domains(base) == 1);
            prop_assert_eq!(spread.confined(level), confined.count() as u64);
        }
        // Two replicas in a volume break the minimum distance instead.
        let even = EvenCaps { caps: std::array::from_fn(|at| {
            even.caps[at].iter().map(|&cap| if at == 3 { usize::MAX } else { cap }).collect()
        }), topology };
        let report = mapping.check(topology, &CheckOptions::new(rules.spread(true)).examples(16));
        let breaches = report.examples(BreachKind::Crowded).iter().map(meta0::reports::Breach::base);
        prop_assert_eq!(breaches.collect_vec(), even.crowded(mapping, None));
    }

    #[test]
    fn a_bootstrap_has_the_fair_shares_and_no_crowded_base(Case { topology, rules, .. } in cases(0)) {
        let digits = Digits::try_from(1).unwrap();
        let exact = bands::shares(&topology, digits, rules).unwrap();
        let shares = Shares::new(&topology, digits, rules).unwrap();
        for (service, share) in topology.services().iter().zip(shares.services()) {
            let (part, whole) = share.parts();
            let share = Exact::new(part.try_into().unwrap(), whole.try_into().unwrap());
            prop_assert_eq!(share, exact.get(service.address()).copied().unwrap_or(Exact::ZERO));
        }
        let mapping = PrefixMapping::bootstrap(&topology, digits, &BootstrapOptions::new(rules)).unwrap();
        judge::assert_valid_and_balanced(&mapping, &topology, rules, Tolerance::ZERO);
        prop_assert_eq!(EvenCaps::new(&topology, digits, rules).crowded(&mapping, None), []);
    }
}
