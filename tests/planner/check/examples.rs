//! An example of each kind of breach, with its text.

use meta0::reports::{Band, BreachKind};
use meta0::{CheckOptions, CheckReport, Level, PrefixMapping, Rules, Topology};

use crate::notation::{self, mapping, rules, topology};

/// A mapping of 16 bases. Those that `others` doesn't list are on the services in `names`.
fn filled(names: &[&str], others: &str) -> PrefixMapping {
    notation::filled(1, names, others)
}

#[track_caller]
fn check(mapping: &PrefixMapping, topology: &Topology, rules: Rules) -> CheckReport {
    mapping.check(topology, &CheckOptions::new(rules))
}

/// Panics unless all breaches are of one kind, and have these texts.
#[track_caller]
fn assert_only(report: &CheckReport, kind: BreachKind, wanted: &[&str]) {
    for other in BreachKind::ALL.into_iter().filter(|&other| other != kind) {
        assert_eq!(report.count(other), 0, "{other}: {:?}", report.examples(other));
    }
    assert_eq!(texts(report, kind), wanted);
    assert!(report.examples(kind).iter().all(|breach| breach.kind() == kind));
    assert_eq!(report.count(kind), wanted.len() as u64);
    assert!(!report.is_valid() && !report.is_clean());
}

fn texts(report: &CheckReport, kind: BreachKind) -> Vec<String> {
    report.examples(kind).iter().map(ToString::to_string).collect()
}

const FOUR_HOSTS: &str = "a=r1.h1.d b=r1.h2.d c=r2.h3.d d=r2.h4.d";

#[test]
fn a_base_without_replicas_is_missing() {
    let mut mapping = filled(&["a", "b", "c"], "0: a b d");
    mapping.assign_services(mapping.digits().base(10).unwrap(), [""; 0]).unwrap();
    let report = check(&mapping, &topology(FOUR_HOSTS), rules(3, 2));
    assert_only(&report, BreachKind::Missing, &["base A000 has no replica"]);
    assert_eq!(report.tolerated(Level::Volume), None);
}

#[test]
fn a_base_with_too_few_replicas_is_short() {
    let mapping = filled(&["a", "b", "c"], "3: a | 5: b d");
    let report = check(&mapping, &topology(FOUR_HOSTS), rules(3, 2));
    let wanted =
        ["base 3000 has 1 of 3 replicas, on a", "base 5000 has 2 of 3 replicas, on b and d"];
    assert_only(&report, BreachKind::Short, &wanted);
    assert_eq!(report.examples(BreachKind::Short)[1].services(), ["b", "d"]);
    assert_eq!(report.examples(BreachKind::Short)[1].base().index(), 5);
}

#[test]
fn a_base_with_too_many_replicas_has_an_excess() {
    let mapping = filled(&["a", "b", "c"], "F: a b c d");
    let report = check(&mapping, &topology(FOUR_HOSTS), rules(3, 2));
    let wanted = "base F000 has 4 replicas instead of 3, on a, b, c and d";
    assert_only(&report, BreachKind::Excess, &[wanted]);
}

#[test]
fn a_service_under_two_names_is_a_duplicate() {
    let topology = topology("a#ida=h1.d b=h2.d c=h3.d");
    let mapping = filled(&["ida", "b", "c"], "1: a b c ida");
    for mapping in [mapping.resolve(&topology), mapping] {
        let report = check(&mapping, &topology, rules(3, 2));
        assert_only(&report, BreachKind::Duplicate, &["base 1000 names a more than once"]);
        assert!(report.loads().iter().all(|service| service.load == 16));
        assert_eq!(report.outside_band(), Some(0));
        assert_eq!(report.domains_outside_band(), Some(0));
    }
}

#[test]
fn a_name_that_no_service_has_is_unknown() {
    let mapping = filled(&["a", "b", "c"], "2: a b gone");
    let report = check(&mapping, &topology(FOUR_HOSTS), rules(3, 2));
    let wanted = "base 2000 is on gone, which is not in the list of services";
    assert_only(&report, BreachKind::Unknown, &[wanted]);
    let gone = report.loads().last().unwrap();
    assert_eq!(gone.name(), "gone");
    assert_eq!(gone.service, None);
    assert_eq!(gone.load, 1);
    assert_eq!(gone.band, Some(Band::default()));
}

#[test]
fn an_unknown_name_that_a_base_repeats_is_one_replica() {
    // After `resolve`, base 7 has the name x twice.
    let known = topology("b=h1 x#y=h2");
    let mapping = filled(&["b", "u", "v"], "7: b x y").resolve(&known);
    let options = CheckOptions::new(rules(3, 1)).examples(0);
    let report = mapping.check(&topology("b=h1 c=h2 d=h3"), &options);
    assert_eq!(report.count(BreachKind::Duplicate), 1);
    assert_eq!(report.count(BreachKind::Unknown), 15 * 2 + 1);
    assert_eq!(report.count(BreachKind::Short), 1);
}

#[test]
fn a_service_with_score_0_is_unavailable() {
    let mapping = filled(&["a", "b", "c"], "2: a b e | 3: a e c");
    let topology = topology(&format!("{FOUR_HOSTS} e=r3.h5.d!0"));
    let report = check(&mapping, &topology, rules(3, 2));
    let wanted =
        ["base 2000 is on e, which is unavailable", "base 3000 is on e, which is unavailable"];
    assert_only(&report, BreachKind::Unavailable, &wanted);
    // The other services have 16, 15, 15 and 0 bases, and shares of 12. The two replicas on e are
    // breaches, and don't count here.
    assert_eq!(report.outside_band(), Some(4 + 3 + 3 + 12));
}

#[test]
fn replicas_below_the_minimum_distance_are_too_close() {
    let topology = topology("a=r1.h1.d b=r1.h1.e c=r2.h3.d d=r2.h4.d");
    let mapping = filled(&["a", "c", "d"], "7: a b c");
    let report = check(&mapping, &topology, rules(3, 2));
    let wanted = "base 7000 has 2 replicas in one host, on a and b";
    assert_only(&report, BreachKind::TooClose, &[wanted]);
}

#[test]
fn a_quorum_in_one_rack_breaks_the_degradation() {
    let topology = topology("a=r1.h1.d b=r1.h2.d c=r1.h3.d d=r2.h4.d e=r3.h5.d f=r3.h6.d");
    let mapping = filled(&["a", "b", "d", "e", "f"], "7: a b c d e");
    let rules = rules(5, 2).level(Level::Rack).degradation(1).unwrap();
    let report = check(&mapping, &topology, rules);
    let wanted = "base 7000 has 3 replicas in rack r1, at most 2 allowed, on a, b and c";
    assert_only(&report, BreachKind::Degradation, &[wanted]);
    let tolerated = Level::ALL.map(|level| report.tolerated(level).unwrap());
    assert_eq!(tolerated, [0, 0, 2, 2]);
}

#[test]
fn a_domain_above_its_cap_is_crowded() {
    let topology = topology("a=s1.r1.h1.d b=s1.r1.h2.d c=s1.r2.h3.d d=s2.r3.h4.d e=s2.r3.h5.d");
    let mapping = filled(&["a", "b", "d"], "7: a b c");
    let rules = rules(3, 2).at_most(Level::Site, 2).unwrap().at_most(Level::Rack, 3).unwrap();
    let report = check(&mapping, &topology, rules);
    let wanted = "base 7000 has 3 replicas in site s1, at most 2 allowed, on a, b and c";
    assert_only(&report, BreachKind::Crowded, &[wanted]);
    assert!(check(&mapping, &topology, rules.at_most(Level::Site, 3).unwrap()).is_valid());
}

#[test]
fn a_base_that_breaks_two_caps_is_crowded_once() {
    let topology = topology("a=s1.r1.h1.d b=s1.r1.h2.d c=s1.r1.h3.d d=s2.r3.h4.d e=s2.r4.h5.d");
    let rules = rules(3, 1).at_most(Level::Site, 2).unwrap().at_most(Level::Rack, 1).unwrap();
    let report = check(&filled(&["a", "b", "c"], ""), &topology, rules);
    assert_eq!(report.count(BreachKind::Crowded), 16);
    assert_eq!(report.count(BreachKind::TooClose) + report.count(BreachKind::Degradation), 0);

    // Other rules have their own counts.
    let close = rules.min_dist("3".parse().unwrap()).level(Level::Rack).degradation(1).unwrap();
    let report = check(&filled(&["a", "b", "c"], ""), &topology, close);
    let kinds = [BreachKind::TooClose, BreachKind::Degradation, BreachKind::Crowded];
    assert_eq!(kinds.map(|kind| report.count(kind)), [16; 3]);
}

#[test]
fn a_quorum_is_a_majority_of_the_services_that_a_base_names() {
    let topology = topology("a=h1.d b=h2.d c=h3.d d=h4.d e=h5.d");
    let tolerated = |names: &[&str]| {
        let report = check(&filled(names, ""), &topology, rules(3, 2));
        report.tolerated(Level::Host)
    };
    assert_eq!(tolerated(&["a"]), Some(0));
    assert_eq!(tolerated(&["a", "b", "c"]), Some(1));
    assert_eq!(tolerated(&["a", "b", "c", "d", "e"]), Some(2));
    assert_eq!(tolerated(&["a", "b", "x"]), Some(0));
    assert_eq!(tolerated(&["a", "b", "x", "y"]), None);
}

#[test]
fn the_text_of_a_clean_mapping_has_three_lines() {
    let topology = topology("a=h1.d b=h2.d c=h3.d");
    let report = check(&filled(&["a", "b", "c"], "0: a b c"), &topology, rules(3, 2));
    assert!(report.is_valid() && report.is_clean());
    let wanted = "every base is valid\n\
                  replicas outside bands: 0 on services, 0 on domains\n\
                  tolerated: site 0, rack 0, host 1, volume 1";
    assert_eq!(report.to_string(), wanted);
}

#[test]
fn the_text_of_a_broken_mapping_has_a_count_and_examples_of_each_breach() {
    let topology = topology("a=h1.d b=h2.d c=h3.d");
    let options = CheckOptions::new(rules(3, 2)).examples(1);
    let report = mapping(0, ":x y").check(&topology, &options);
    let wanted = "dead: 1 base\n  base 0000 has no replica up: it is on x and y\n\
                  without_quorum: 1 base\n  base 0000 has 0 of 2 replicas up and needs 2: x and y \
                  are not up\n\
                  short: 1 base\n  base 0000 has 2 of 3 replicas, on x and y\n\
                  unknown: 2 replicas\n  base 0000 is on x, which is not in the list of services\n  \
                  and 1 more\n\
                  replicas outside bands: 3 on services, 12 on domains\n\
                  tolerated: no loss, since bases have no quorum";
    assert_eq!(report.to_string(), wanted);
    assert_eq!(report.count(BreachKind::Unknown), 2);
}

#[test]
fn unsatisfiable_rules_leave_breaches_but_no_bands() {
    let topology = topology("a=s1.r.h1.d b=s1.r.h2.d c=s2.r.h3.d!0");
    let report = check(&filled(&["a", "b", "c"], ""), &topology, rules(3, 2));
    let proof = report.unsatisfiable().unwrap();
    assert_eq!(proof.wanted, 3);
    assert_eq!(proof.capacity, 2);
    assert_eq!(report.outside_band(), None);
    assert_eq!(report.domains_outside_band(), None);
    assert_eq!(report.count(BreachKind::Unavailable), 16);
    assert_eq!(report.loads()[0].to_string(), "a: 16");
    assert!(!report.is_clean());
    let wanted = "unavailable: 16 replicas\n  base 0000 is on c, which is unavailable\n  and 15 more\n\
                  the rules can't be satisfied: a base can have at most 2 replicas, not 3: min_dist 2 \
                  allows 1 in each of 2 hosts (s1.r.h1, s1.r.h2)\n\
                  tolerated: site 0, rack 0, host 1, volume 1";
    let options = CheckOptions::new(rules(3, 2)).examples(1);
    let mapping = filled(&["a", "b", "c"], "");
    assert_eq!(mapping.check(&topology, &options).to_string(), wanted);
}

#[test]
fn a_base_without_quorum_is_dead_only_if_no_replica_is_up() {
    let topology = topology("a=h1.d!down b=h2.d!down c=h3.d!0 d=h4.d");
    let mapping = filled(&["a", "c", "d"], "3: a b x | 5: a b c | 7: a x c d");
    let report = check(&mapping, &topology, rules(3, 2));
    assert_eq!(report.dead(), 1);
    assert_eq!(report.without_quorum(), 3);
    assert_eq!(
        texts(&report, BreachKind::Dead),
        ["base 3000 has no replica up: it is on a, b and x"]
    );
    assert_eq!(
        texts(&report, BreachKind::WithoutQuorum),
        [
            "base 3000 has 0 of 3 replicas up and needs 2: a, b and x are not up",
            "base 5000 has 1 of 3 replicas up and needs 2: a and b are not up",
            "base 7000 has 2 of 4 replicas up and needs 3: a and x are not up",
        ]
    );
}

#[test]
fn a_tolerance_widens_the_bands() {
    let mapping = filled(&["a", "b", "c"], "0: a b d | 1: a b d | 2: a b d | 3: a b d");
    let topology = topology(FOUR_HOSTS);
    let options = CheckOptions::new(rules(3, 2));
    let outside = |tolerance: &str| {
        let options = options.tolerance(tolerance.parse().unwrap());
        mapping.check(&topology, &options).outside_band()
    };
    assert_eq!(outside("0"), Some(16));
    assert_eq!(outside("25%"), Some(7));
    assert_eq!(outside("2/3"), Some(0));
}
