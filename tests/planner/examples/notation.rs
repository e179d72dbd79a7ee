//! The notation in which tests write clusters.

use meta0::{Level, Rules};

use crate::notation::{filled, mapping, show, show_rules, show_topology, topology};

#[test]
fn a_topology_reads_as_written() {
    let topology = topology("b#id=s1.r2.h2!0 a=s1.r1.h1.v1");
    let [a, b] = topology.services() else { panic!("two services") };
    assert_eq!((a.address(), a.id(), a.score()), ("a", None, 100));
    assert_eq!((b.address(), b.id(), b.score()), ("b", Some("id"), 0));
    assert_eq!(b.location().to_string(), "s1.r2.h2");
}

#[test]
fn a_mapping_reads_as_written() {
    assert_eq!(show(&mapping(1, "A: c b | 0: a")), "0: a | A: b c");
    assert_eq!(show(&mapping(0, ": b a")), ": a b");
    assert_eq!(mapping(1, "").missing_bases().count(), 16);
}

#[test]
fn what_is_shown_reads_back() {
    let text =
        "a=s1.r1.h1.v1 b#id=s1.r2.h2!0 c=v*65535!-5 d#x=h!80 e=v*2<9 f=v!down g=v!locked @s1=2";
    assert_eq!(show_topology(&topology(text)), text);
    assert_eq!(show(&filled(1, &["b", "c"], "0: a | F: a b")).matches("b c").count(), 14);
    assert_eq!(show_rules(Rules::default()), "Rules::new(3).unwrap()");
    let rules =
        Rules::default().min_dist("2".parse().unwrap()).level(Level::Rack).degradation(1).unwrap();
    assert_eq!(
        show_rules(rules.at_most(Level::Site, 2).unwrap().at_most(Level::Host, 2).unwrap()),
        "Rules::new(3).unwrap().min_dist(\"2\".parse().unwrap()).level(Level::Rack)\
         .degradation(1).unwrap().at_most(Level::Site, 2).unwrap().at_most(Level::Host, 2).unwrap()"
    );
}
