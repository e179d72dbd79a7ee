//! Tests of the generator: it draws every kind of instance, and a failure shrinks and prints well.

use std::collections::BTreeSet;

use itertools::Itertools;
use meta0::{Level, Rules, Service, Topology};
use proptest::test_runner::TestError;
use rand::SeedableRng;
use rand::rngs::StdRng;

use super::rows::{self, Start};
use super::strategy::{Instances, run};
use super::{Instance, Picks, Size, for_all, instances, satisfiable};
use crate::judge::{self, Standing};
use crate::{bands, depth, domains, figures, notation};

/// The first instances of the seed 0. Every run has the same, so a test can demand a kind of case.
fn sample() -> impl Iterator<Item = Instance> {
    (0..300).map(|seed| Instance::satisfiable(seed, Size::SMALL))
}

#[test]
fn every_kind_of_breach_occurs() {
    let mut found = BTreeSet::new();
    for instance in sample() {
        let caps = instance.caps();
        for (_, row) in &instance.mapping.resolve(&instance.topology) {
            found.extend(Standing::of(row, &caps).breaches.into_keys());
        }
    }
    let kinds = [
        "crowded",
        "degradation",
        "duplicate",
        "excess",
        "missing",
        "short",
        "too_close",
        "unavailable",
        "unknown",
    ];
    assert_eq!(found.into_iter().collect_vec(), kinds);
}

fn capped_levels(rules: Rules) -> Vec<Level> {
    Level::ALL.into_iter().filter(|&level| notation::limiting_cap(rules, level).is_some()).collect()
}

/// Whether the cap of some level is stricter than the minimum distance and the degradation.
fn has_binding_cap(rules: Rules) -> bool {
    let uncapped = notation::rules(rules.replicas(), 1).min_dist(rules.get_min_dist());
    let uncapped = uncapped.level(rules.get_level()).degradation(rules.get_degradation()).unwrap();
    let binds = |level| domains::cap(rules, level) < domains::cap(uncapped, level);
    capped_levels(rules).into_iter().any(binds)
}

#[test]
fn every_kind_of_cap_occurs_and_none_dominates() {
    let drawn = sample().map(|instance| instance.rules).collect_vec();
    let assert_common = |kind: &str, has_kind: fn(Rules) -> bool| {
        let count = drawn.iter().filter(|rules| has_kind(**rules)).count();
        assert!((10..=200).contains(&count), "{count} of 300 rules have {kind}");
    };
    assert_common("no cap", |rules| capped_levels(rules).is_empty());
    assert_common("several caps", |rules| capped_levels(rules).len() > 1);
    assert_common("a cap that binds", has_binding_cap);
    assert_common("only implied caps", |rules| {
        !capped_levels(rules).is_empty() && !has_binding_cap(rules)
    });
    assert_common("a cap above their level", |rules| {
        capped_levels(rules).iter().any(|&level| level < rules.get_level())
    });
    assert_common("a cap below their level", |rules| {
        capped_levels(rules).iter().any(|&level| level > rules.get_level())
    });
    assert_common("a degradation below the level of their distance", |rules| {
        rules.get_degradation() > 0 && rules.get_level() > rules.get_min_dist().level()
    });
}

#[test]
fn spread_named_caps_and_maximum_loads_occur_and_bind() {
    assert!(sample().any(|Instance { topology, mapping, rules, .. }| {
        let invalid = |rules| judge::count_invalid(&mapping, &topology, rules);
        invalid(rules) > invalid(rules.spread(false))
    }));

    let changes_shares = |loosen: fn(&Topology) -> Topology| {
        sample().any(|Instance { topology, mapping, rules, .. }| {
            let shares = |topology| bands::shares(topology, mapping.digits(), rules);
            shares(&topology) != shares(&loosen(&topology))
        })
    };
    assert!(changes_shares(|topology| Topology::new(topology.services().to_vec()).unwrap()));
    assert!(changes_shares(|topology| {
        let unlimited = |service: &Service| service.clone().with_max_load(None);
        notation::with_services(topology, topology.services().iter().map(unlimited))
    }));
}

#[test]
fn ordinary_instances_have_plans_and_are_of_every_kind() {
    let drawn = (0..128).map(Instance::ordinary).collect_vec();
    assert!(drawn.iter().all(Instance::is_satisfiable));
    let record = |kind: &str, has_kind: fn(&Instance) -> bool| {
        let count = drawn.iter().filter(|instance| has_kind(instance)).count();
        assert!(count >= 8, "{count} of 128 instances have {kind}");
        figures::coverage(kind, count);
    };
    record("no caps", |instance| instance.rules == notation::rules(3, 1));
    record("the level cluster", |instance| instance.rules.is_cluster_level());
    record("a degradation", |instance| instance.rules.get_degradation() > 0);
    record("the caps for two sites", |instance| instance.topology.at_most().count() == 2);
    record("weights", |instance| instance.topology.has_weights());
    record("several disks", |instance| instance.topology.find("h0d1").is_some());
    record("a dead host", |instance| !instance.topology.services().iter().all(Service::is_up));
}

#[test]
fn a_balanced_start_is_balanced() {
    for_all(200, satisfiable(Size::MIDDLE), |instance, seed| {
        let Instance { topology, mapping, rules, tolerance, .. } = instance;
        let mut rng = StdRng::seed_from_u64(seed);
        let rows = Start::Balanced.rows(&mut rng, &topology, rules, mapping.digits());
        let balanced = rows::to_mapping(mapping.digits(), &rows);
        judge::assert_valid_and_balanced(&balanced, &topology, rules, tolerance);
    });
}

/// The instance to which a test shrinks if it fails under this condition.
fn smallest_failure(instances: &Instances, fails: impl Fn(&Instance) -> bool) -> Instance {
    match run(depth::config(50), instances, |instance, _| assert!(!fails(&instance))) {
        Err(TestError::Fail(_, case)) => case.instance,
        _ => panic!("no instance fails"),
    }
}

#[test]
fn holds_and_limits_shrink() {
    let smallest = smallest_failure(&instances(Size::SMALL), |instance| {
        let has_holds = !instance.some_services().is_empty() && !instance.some_bases().is_empty();
        has_holds && instance.picks.max_moves >= 3
    });
    assert_eq!(smallest.some_services().len(), 1);
    assert_eq!(smallest.some_bases().len(), 1);
    assert_eq!(smallest.picks.max_moves, 3);
    assert_eq!(smallest.topology.services().len(), 1);
    assert_eq!(smallest.mapping.num_bases(), 1);
}

#[test]
fn a_failure_shrinks_to_one_base_and_few_services() {
    let smallest = smallest_failure(&instances(Size::MIDDLE), |instance| {
        instance.mapping.iter().any(|(_, row)| row.len() >= 3)
    });
    assert_eq!(smallest.mapping.num_bases(), 1);
    assert_eq!(smallest.mapping.names().len(), 3);
    assert_eq!(smallest.topology.services().len(), 1);
    assert_eq!(smallest.rules, notation::rules(1, 1));
}

/// The text between `start` and the next `end`.
fn between<'a>(code: &'a str, start: &str, end: &str) -> Option<&'a str> {
    let (_, rest) = code.split_once(start)?;
    let (inside, _) = rest.split_once(end)?;
    Some(inside)
}

fn read_rules(code: &str) -> Rules {
    let number_after = |start: &str| between(code, start, ")").map(|text| text.parse().unwrap());
    let replicas = number_after("Rules::new(").unwrap();
    let mut rules = notation::rules(replicas, 1).spread(code.contains(".spread(true)"));
    rules = rules.degradation(number_after(".degradation(").unwrap_or(0)).unwrap();
    if let Some(min_dist) = between(code, ".min_dist(\"", "\"") {
        rules = rules.min_dist(min_dist.parse().unwrap());
    }
    for level in Level::ALL {
        if code.contains(&format!(".level(Level::{level:?})")) {
            rules = rules.level(level);
        }
        if let Some(cap) = number_after(&format!(".at_most(Level::{level:?}, ")) {
            rules = rules.at_most(level, cap).unwrap();
        }
    }
    rules
}

/// Reads the code that an instance prints.
fn read_instance(code: &str) -> Instance {
    let services = between(code, "= topology(\"", "\"").unwrap();
    let (digits, rows) = between(code, "= mapping(", "\");").unwrap().split_once(", \"").unwrap();
    Instance {
        topology: notation::topology(services),
        mapping: notation::mapping(digits.parse().unwrap(), rows),
        rules: read_rules(code),
        tolerance: between(code, "Tolerance = \"", "\"").unwrap().parse().unwrap(),
        picks: Picks::default(),
    }
}

#[test]
fn an_instance_prints_the_code_that_builds_it() {
    for_all(300, instances(Size::SMALL), |instance, _| {
        let mut read = read_instance(&format!("{instance:?}"));
        assert_eq!(read.rules.get_level(), instance.rules.get_level());
        // The code omits a level that the minimum distance implies, and has no picks.
        read.rules = read.rules.level(instance.rules.get_level());
        read.picks = instance.picks.clone();
        assert_eq!(read, instance);
    });
}
