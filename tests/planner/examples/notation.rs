//! The notation in which tests write clusters reads and prints as documented.

use meta0::{Level, MinDist, Rules};

use crate::notation::{filled, mapping, show, show_rules, show_topology, topology};

#[test]
fn a_topology_reads_as_written() {
    let topology = topology("b#id=s1.r2.h2!0 a=s1.r1.h1.v1");
    let [a, b] = topology.services() else { panic!("two services") };
    assert_eq!(a.address(), "a");
    assert_eq!(a.id(), None);
    assert_eq!(a.score(), 100);

    assert_eq!(b.address(), "b");
    assert_eq!(b.id(), Some("id"));
    assert_eq!(b.score(), 0);
    assert_eq!(b.location().to_string(), "s1.r2.h2");
}

#[test]
fn a_mapping_reads_as_written() {
    assert_eq!(show(&mapping(1, "A: c b | 0: a")), "0: a | A: b c");
    assert_eq!(show(&mapping(0, ": b a")), ": a b");
    assert_eq!(mapping(1, "").missing_bases().count(), 16);
}

#[test]
fn a_topology_prints_as_written() {
    let text =
        "a=s1.r1.h1.v1 b#id=s1.r2.h2!0 c=v*65535!-5 d#x=h!80 e=v*2<9 f=v!down g=v!locked @s1=2";
    assert_eq!(show_topology(&topology(text)), text);
}

#[test]
fn a_filled_mapping_has_the_same_row_for_all_other_bases() {
    let mapping = filled(1, &["b", "c"], "0: a | F: a b");
    assert_eq!(show(&mapping).matches("b c").count(), 14);
}

#[test]
fn rules_print_as_the_calls_that_build_them() {
    assert_eq!(show_rules(Rules::default()), "Rules::new(3).unwrap()");

    let rules = Rules::default().min_dist(MinDist::HOST).level(Level::Rack).degradation(1).unwrap();
    let rules = rules.at_most(Level::Site, 2).unwrap().at_most(Level::Host, 2).unwrap();
    assert_eq!(
        show_rules(rules),
        "Rules::new(3).unwrap().min_dist(\"2\".parse().unwrap()).level(Level::Rack)\
         .degradation(1).unwrap().at_most(Level::Site, 2).unwrap().at_most(Level::Host, 2).unwrap()"
    );
}
