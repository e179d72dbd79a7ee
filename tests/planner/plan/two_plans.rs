//! Two plans on one mapping. The first stops anywhere, a second runs in part or completely, and then
//! the first is continued or undone. The tests count the replicas of each row themselves.

use std::collections::BTreeSet;

use itertools::Itertools;
use meta0::files::RulesFile;
use meta0::{Base, BootstrapOptions, Digits, Level, Plan, PrefixMapping, Rules, Service, Topology};
use proptest::prelude::*;
use proptest::sample::select;
use serde_json::json;

use crate::depth;
use crate::notation::{self, base, filled, rebalancing, topology};

type Row = BTreeSet<String>;

/// The cluster and the rules for which a mapping or a plan is made.
#[derive(Debug, Clone, Copy)]
struct Era {
    hosts: usize,
    replicas: u16,
    /// A base has at most one replica in a domain of this level.
    apart: Level,
    dead_host: Option<usize>,
}

impl Era {
    /// Six racks, and two services on each host.
    fn topology(self) -> Topology {
        let service = |(host, disk): (usize, usize)| {
            let location = format!("r{}.h{host}.d{disk}", host % 6).parse().unwrap();
            Service::new(format!("h{host}:{disk}"), location).with_up(self.dead_host != Some(host))
        };
        Topology::new((0..self.hosts).cartesian_product(0..2).map(service)).unwrap()
    }

    fn rules(self) -> Rules {
        notation::rules(self.replicas, 1).at_most(self.apart, 1).unwrap()
    }

    fn plan(self, mapping: &PrefixMapping) -> Plan {
        mapping.rebalance(&self.topology(), &rebalancing(self.rules())).unwrap()
    }
}

const MAX_HOSTS: usize = 10;

fn eras() -> impl Strategy<Value = Era> {
    let replicas = select(vec![3, 3, 3, 3, 5, 4, 2]);
    let apart = select(vec![Level::Host, Level::Rack, Level::Volume]);
    (6..=MAX_HOSTS, replicas, apart, prop::option::of(0..6_usize))
        .prop_map(|(hosts, replicas, apart, dead_host)| Era { hosts, replicas, apart, dead_host })
}

/// The number of links that each base has got. `None` if the plan is complete.
type Links = Option<[usize; 16]>;

fn links() -> impl Strategy<Value = Links> {
    prop::option::of(prop::array::uniform16(0..4_usize))
}

fn row_of(mapping: &PrefixMapping, base: Base) -> Row {
    mapping.services_of(base).map(str::to_owned).collect()
}

/// The row of a base before a plan, and after each link. A move adds before it drops.
fn linked_rows(before: &PrefixMapping, plan: &Plan, base: Base) -> Vec<Row> {
    let mut row = row_of(before, base);
    let mut rows = vec![row.clone()];
    for change in plan.changes().filter(|change| change.base == base) {
        if let Some(receiver) = change.to {
            row.insert(receiver.to_owned());
            rows.push(row.clone());
        }
        if let Some(leaver) = change.from {
            row.remove(leaver);
            rows.push(row.clone());
        }
    }
    rows
}

fn carry_out(before: &PrefixMapping, plan: &Plan, links: Links) -> PrefixMapping {
    let rows = before.digits().bases().map(|base| {
        let mut rows = linked_rows(before, plan, base);
        if let Some(links) = links {
            rows.truncate(links[base.index()] + 1);
        }
        (base, rows.pop().unwrap())
    });
    PrefixMapping::from_rows(before.digits(), rows).unwrap()
}

/// Whether no two services of a row share a domain.
fn is_apart(row: &Row, level: Level) -> bool {
    let mut hosts = row.iter().map(|name| name[1..2].parse::<usize>().unwrap());
    match level {
        Level::Rack => hosts.map(|host| host % 6).all_unique(),
        Level::Host => hosts.all_unique(),
        _ => true,
    }
}

/// After each wave, each base has its present or the `intended` number of replicas, and its services
/// are still apart at these levels.
fn assert_no_harm(now: &PrefixMapping, plan: &Plan, intended: u16, levels: &[Level]) {
    for waves in 1..=plan.waves().len() {
        let later = now.apply_waves(plan, waves).unwrap();
        for base in plan.changed_bases() {
            let old = row_of(now, base);
            let new = row_of(&later, base);
            assert!(new.len() >= old.len().min(intended.into()), "{old:?} becomes {new:?}");
            for &level in levels.iter().filter(|&&level| is_apart(&old, level)) {
                assert!(is_apart(&new, level), "{old:?} becomes {new:?} in one {level}");
            }
        }
    }
}

/// The number of replicas that an old plan has to keep. A raise shows once it has reached a base that the
/// old plan doesn't change. Until then, its rows can be those of half-done moves.
fn intended_replicas(
    [start, first, second]: [Era; 3],
    old: &Plan,
    now: &PrefixMapping,
    is_second_done: bool,
) -> u16 {
    let mut others = now.iter().filter(|(base, _)| !old.changed_bases().contains(base));
    let shows_second = is_second_done || others.any(|(_, row)| row.len() >= second.replicas.into());
    match (old.goal(), shows_second) {
        (Some(_), true) => first.replicas.max(second.replicas),
        (Some(_), false) => first.replicas,
        (None, true) => second.replicas,
        (None, false) => start.replicas.min(first.replicas).min(second.replicas),
    }
}

fn bootstrap(era: Era) -> PrefixMapping {
    let digits = Digits::try_from(1).unwrap();
    PrefixMapping::bootstrap(&era.topology(), digits, &BootstrapOptions::new(era.rules())).unwrap()
}

proptest! {
    #![proptest_config(depth::config(10_000))]

    #[test]
    fn an_old_plan_takes_no_needed_replica_and_breaks_no_rule(
        eras in [eras(), eras(), eras()],
        links in [links(), links()],
        has_goal in any::<bool>(),
    ) {
        let [start, first, second] = eras;
        let before = bootstrap(start);
        let mut old = Plan::from_json(first.plan(&before).to_json()).unwrap();
        if !has_goal {
            (old, _) = old.split_at(&before, usize::MAX).unwrap();
        }
        let between = carry_out(&before, &old, links[0]);
        let now = carry_out(&between, &second.plan(&between), links[1]);

        let is_own = |base| linked_rows(&before, &old, base).contains(&row_of(&now, base));
        let is_on_the_way = before.digits().bases().all(is_own);
        assert_eq!(old.progress(&now).is_on_the_way(), is_on_the_way);
if is_on_the_way {
            return Ok(());
        }

        let intended = intended_replicas(eras, &old, &now, links[1].is_none());
        // A cap of 1 is no rule for an added replica, unless the old plan has this rule.
        let adds_replicas = has_goal && first.replicas > start.replicas;
        let mut levels = vec![first.apart];
        if !adds_replicas {
            levels.push(Level::Host);
            // A later rule for racks shows only when all bases keep it.
            if !has_goal || links[1].is_none() {
                levels.push(second.apart);
            }
        }
        let today = Era { hosts: MAX_HOSTS, ..second }.topology();
        for derived in [old.rest_on(&now, &today), old.undo_on(&now, &today)] {
            assert_no_harm(&now, &derived.unwrap().0, intended, &levels);
        }
        // Addresses show only the hosts.
        let known_level = if has_goal { first.apart.max(Level::Host) } else { Level::Host };
        for derived in [old.rest_on(&now, None), old.undo_on(&now, None)] {
            assert_no_harm(&now, &derived.unwrap().0, intended, &[known_level]);
        }
        // The caps of the present rules hold, even if the mapping doesn't show them yet.
        let rules = json!({"replicas": second.replicas, "at_most": {second.apart.to_string(): 1}});
        let capped = serde_json::from_value::<RulesFile>(rules).unwrap().cap(&old, &today).unwrap();
        for derived in [old.rest_on(&now, &capped), old.undo_on(&now, &capped)] {
            assert_no_harm(&now, &derived.unwrap().0, intended, &[first.apart, second.apart]);
        }
    }

    #[test]
    fn a_change_of_one_base_leaves_the_growth_of_all_others(
        hosts in [6..=8_usize, 8..=MAX_HOSTS],
        links in links(),
        edited in 0..16_usize,
    ) {
        let era = |hosts| Era { hosts, replicas: 3, apart: Level::Rack, dead_host: None };
        let before = bootstrap(era(hosts[0]));
        let old = era(hosts[1]).plan(&before);
        let mut now = carry_out(&before, &old, links);
        let edited = now.digits().base(edited).unwrap();
        now.assign_services(edited, ["x:1", "y:1", "z:1"]).unwrap();

        let today = era(MAX_HOSTS).topology();
        let after = before.apply(&old).unwrap();
        for locations in [Some(&today), None] {
            let after_rest = now.apply(&old.rest_on(&now, locations).unwrap().0).unwrap();
            let after_undo = now.apply(&old.undo_on(&now, locations).unwrap().0).unwrap();
            for base in now.digits().bases().filter(|&base| base != edited) {
                assert_eq!(row_of(&after_rest, base), row_of(&after, base));
                assert_eq!(row_of(&after_undo, base), row_of(&before, base));
            }
        }
    }
}

#[test]
fn both_services_of_a_move_are_half_of_it_only_in_a_row_with_one_more() {
    let with = |rows| filled(1, &["a", "b", "c"], rows);
    let old = with("").diff(&with("0: a c d | 1: a c d"), None).unwrap();
    let now = with("0: b c d | 1: a b c d");
    let repaired = base(now.digits(), "0");
    assert_eq!(old.progress(&now).foreign(), [repaired]);

    let (rest, left_out) = old.rest_on(&now, None).unwrap();
    assert_eq!(left_out, [repaired]);
    assert_eq!(now.apply(&rest).unwrap(), with("0: b c d | 1: a c d"));
}

#[test]
fn an_old_plan_keeps_the_caps_of_named_sites() {
    let services = "a=main.r.h1.v b=main.r.h2.v c=main.r.h3.v x=far.r.h4.v y=far.r.h5.v";
    let listed = topology(services);
    let capped = listed.with_at_most([("far", 1.try_into().unwrap())]).unwrap();
    let options = rebalancing(notation::rules(3, 1)).drain(["a", "y"]);
    let old = filled(1, &["a", "b", "c"], "").rebalance(&capped, &options).unwrap();

    let now = filled(1, &["a", "b", "y"], "");
    let (rest, left_out) = old.rest_on(&now, &listed).unwrap();
    assert!(rest.is_empty());
    assert_eq!(left_out.len(), 16);
}

#[test]
fn an_undo_gives_no_site_more_replicas_of_a_base_than_any_base_has_there() {
    let cluster = topology("a=main.r.h1.v b=main.r.h2.v x=far.r.h3.v y=far.r.h4.v z=far.r.h5.v");
    let options = rebalancing(notation::rules(3, 1)).drain(["y", "z"]);
    let old = filled(1, &["a", "x", "y"], "").rebalance(&cluster, &options).unwrap();

    let now = filled(1, &["a", "b", "x"], "0: a b z");
    let (undo, left_out) = old.undo_on(&now, &cluster).unwrap();
    assert!(undo.is_empty());
    assert_eq!(left_out.len(), 16);
}

#[test]
fn a_row_with_two_services_more_shows_a_raise_that_no_rest_cuts() {
    let with = |rows| filled(1, &["a", "b", "c"], rows);
    let old = with("").diff(&with("0: b c d | 1: b c d"), None).unwrap();
    let now = with("0: a b c d e | 1: a b c d");
    let (rest, left_out) = old.rest_on(&now, None).unwrap();
    assert!(rest.is_empty());
    assert_eq!(left_out.len(), 2);
}

#[test]
fn a_real_move_is_not_undone_as_a_change_of_address() {
    let before = filled(1, &["a", "b", "c"], "");
    let old = before.readdress([("a", "d")]).unwrap();
    let now = filled(1, &["a", "b", "c"], "0: b c d | 1: a c d");
    let (undo, left_out) = old.undo_on(&now, None).unwrap();
    assert!(undo.is_empty());
    assert_eq!(left_out.len(), 2);
}
