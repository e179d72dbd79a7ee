//! What is drawn covers what there is, and prints as what builds it.

use std::collections::BTreeSet;

use meta0::{Level, PrefixMapping, Rules, Topology};
use proptest::test_runner::TestError;

use super::draw::{Draw, Start};
use super::strategy::run;
use super::{Instance, Picks, Size, for_all, instances, satisfiable};
use crate::domains;
use crate::{bands, judge, notation};

#[test]
fn every_kind_of_fault_comes_up() {
    let mut found = BTreeSet::new();
    for_all(300, satisfiable(Size::SMALL), |instance, _| {
        let (mapping, caps) = (instance.mapping.resolve(&instance.topology), instance.caps());
        for base in mapping.digits().bases() {
            let standing = judge::Standing::of(mapping.services_of(base), &caps);
            found.extend(standing.breaches.into_keys());
        }
    });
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
    assert_if_deep!(found.iter().eq(&kinds), "{found:?}");
}

#[test]
fn every_kind_of_cap_comes_up() {
    let caps = |rules: Rules| -> Vec<Level> {
        Level::ALL.into_iter().filter(|&level| rules.get_at_most(level).is_some()).collect()
    };
    let binds = |rules: Rules| {
        let others = Rules::new(rules.replicas()).unwrap().min_dist(rules.get_min_dist());
        let others = others.level(rules.get_level()).degradation(rules.get_degradation()).unwrap();
        caps(rules).iter().any(|&level| domains::cap(rules, level) < domains::cap(others, level))
    };
    let kinds: [&dyn Fn(Rules) -> bool; 7] = [
        &|rules| caps(rules).is_empty(),
        &|rules| caps(rules).len() > 1,
        &binds,
        &|rules| !caps(rules).is_empty() && !binds(rules),
        &|rules| caps(rules).iter().any(|&level| level < rules.get_level()),
        &|rules| caps(rules).iter().any(|&level| level > rules.get_level()),
        &|rules| rules.get_degradation() > 0 && rules.get_level() > rules.get_min_dist().level(),
    ];
    let all: Vec<_> = (0..300).map(|seed| Instance::satisfiable(seed, Size::SMALL).rules).collect();
    let counts = kinds.map(|kind| all.iter().filter(|rules| kind(**rules)).count());
    assert!(counts.into_iter().all(|count| (10..=200).contains(&count)), "{counts:?}");
}

#[test]
fn spread_named_caps_and_maximum_loads_come_up_and_bind() {
    let mut counts = [0; 3];
    for_all(300, satisfiable(Size::SMALL), |instance, _| {
        let Instance { topology, mapping, rules, .. } = &instance;
        let services = topology.services().iter();
        let unnamed = Topology::new(services.clone().cloned()).unwrap();
        let unlimited =
            notation::with_services(topology, services.map(|it| it.clone().with_max_load(None)));
        let invalid = |topology, rules| judge::count_invalid(mapping, topology, rules);
        let shares = |topology| bands::shares(topology, mapping.digits(), *rules);
        let plain = rules.spread(false);
        counts[0] += usize::from(invalid(topology, *rules) > invalid(topology, plain));
        counts[1] += usize::from(shares(topology) != shares(&unnamed));
        counts[2] += usize::from(shares(topology) != shares(&unlimited));
    });
    assert_if_deep!(counts.into_iter().all(|count| count >= 3), "{counts:?}");
}

#[test]
fn holds_and_limits_shrink() {
    let result = run(50, &instances(Size::SMALL), |it, _| {
        assert!(
            it.some_services().is_empty() || it.some_bases().is_empty() || it.picks.max_moves < 3
        );
    });
    let Err(TestError::Fail(_, case)) = result else { panic!("no failure") };
    let (services, bases) = (case.instance.some_services(), case.instance.some_bases());
    assert_eq!((services.len(), bases.len(), case.instance.picks.max_moves), (1, 1, 3));
    assert_eq!(
        (case.instance.topology.services().len(), case.instance.mapping.num_bases()),
        (1, 1)
    );
}

#[test]
fn a_balanced_start_is_balanced() {
    for_all(200, satisfiable(Size::MIDDLE), |instance, seed| {
        let Instance { topology, mapping, rules, tolerance, .. } = instance;
        let mut draw = Draw::new(seed, Size::MIDDLE);
        let rows = draw.start(Start::Balanced, &topology, rules, mapping.digits());
        let mut balanced = PrefixMapping::new(mapping.digits());
        for (base, row) in mapping.digits().bases().zip(&rows) {
            balanced.assign_services(base, row.iter().map(String::as_str)).unwrap();
        }
        judge::assert_valid_and_balanced(&balanced, &topology, rules, tolerance);
    });
}

/// Reads the lines that an instance prints.
fn read_back(text: &str) -> Instance {
    let quoted: Vec<&str> = text.split('"').collect();
    let between = |open: &str, close: char| {
        let (_, rest) = text.split_once(open)?;
        rest.split_once(close).map(|(inside, _)| inside)
    };
    let number = |open: &str, close| between(open, close)?.parse::<u16>().ok();
    let replicas = number("Rules::new(", ')').expect("replicas");
    let mut rules = Rules::new(replicas).expect("replicas").spread(text.contains(".spread(true)"));
    rules = rules.degradation(number(".degradation(", ')').unwrap_or_default()).unwrap();
    if let Some(min_dist) = between(".min_dist(\"", '"') {
        rules = rules.min_dist(min_dist.parse().expect("a distance"));
    }
    for level in Level::ALL {
        if text.contains(&format!(".level(Level::{level:?})")) {
            rules = rules.level(level);
        }
        if let Some(cap) = number(&format!(".at_most(Level::{level:?}, "), ')') {
            rules = rules.at_most(level, cap).unwrap();
        }
    }
    let digits = number("= mapping(", ',').expect("digits");
    Instance {
        topology: notation::topology(quoted[1]),
        mapping: notation::mapping(u8::try_from(digits).expect("digits"), quoted[3]),
        rules,
        tolerance: quoted[quoted.len() - 2].parse().expect("a tolerance"),
        picks: Picks::default(),
    }
}

#[test]
fn what_an_instance_prints_builds_it() {
    for_all(300, instances(Size::SMALL), |instance, _| {
        let back = read_back(&format!("{instance:?}"));
        let level = |instance: &Instance| instance.rules.get_level();
        assert_eq!(level(&back), level(&instance));
        // The level of the distance is the one that rules have unless they name it.
        let rules = back.rules.level(level(&instance));
        assert_eq!(Instance { rules, picks: instance.picks.clone(), ..back }, instance);
    });
}

#[test]
fn a_failure_shrinks_to_one_base_and_few_services() {
    let has_full_base = |it: &Instance| it.mapping.iter().any(|(_, row)| row.len() >= 3);
    let result =
        run(50, &instances(Size::MIDDLE), |instance, _| assert!(!has_full_base(&instance)));
    let Err(TestError::Fail(_, case)) = result else { panic!("no failure") };
    let Instance { topology, mapping, rules, .. } = case.instance;
    assert_eq!((mapping.num_bases(), mapping.names().len()), (1, 3));
    assert_eq!((topology.services().len(), rules), (1, Rules::new(1).unwrap()));
}
