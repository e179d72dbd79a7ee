//! What a hold leaves of a base without room, and of the loads: every row is tried.
//!
//! What is held keeps what it has and gets nothing. Of the other replicas of a
//! base any may go, and any open service may join, unless the base then had
//! fewer replicas, in all or on services that are up, than before and than the
//! rules want, or more in some domain than its cap and than before. Bases are apart here:
//! no base's breaches depend on another's.
//!
//! Of the rows that break the fewest rules, those count that exceed the caps of the fewest
//! rules by what is not held, and then of the first. Among these rows the flow of the
//! [`oracle`] finds the best loads and the fewest moves.

use std::collections::{BTreeMap, BTreeSet};

use itertools::Itertools;
use meta0::{Base, PrefixMapping, RebalanceOptions, Rules, Service, Topology};

use crate::bands;
use crate::domains;
use crate::instance::{Instance, Size, for_all, satisfiable};
use crate::judge::{self, Caps, Rule, Standing, crowded_by};
use crate::oracle::{self, Restrictions, takes_too_much};

/// What is the same for every base.
struct Search<'a> {
    /// The topology without what is drained.
    topology: &'a Topology,
    rules: Rules,
    caps: Caps<'a>,
    held: BTreeSet<&'a str>,
    found: BTreeMap<BTreeSet<&'a str>, Fewest>,
}

/// What a plan may leave of a base.
#[derive(Clone)]
struct Fewest {
    breaches: usize,
    waives: BTreeSet<Rule>,
}

impl<'a> Search<'a> {
    /// The fewest breaches that a plan may leave in a base with these replicas.
    fn fewest(&mut self, row: &BTreeSet<&'a str>) -> Fewest {
        if let Some(found) = self.found.get(row) {
            return found.clone();
        }
        let before = self.standing(row);
        let stay: BTreeSet<&str> = row & &self.held;
        let mut free: Vec<&str> = row.difference(&self.held).copied().collect();
        let services = self.topology.services().iter().filter(|service| service.is_available());
        let others = services.map(Service::address);
        free.extend(others.filter(|name| !row.contains(name) && !self.held.contains(name)));
        let rows = free.into_iter().powerset().map(|some| &stay | &some.into_iter().collect());
        let standings = rows.map(|row| (self.standing(&row), row));
        let may_be = standings.filter(|(after, to)| {
            !takes_too_much(&before, after, self.rules) && self.crowded(row, to).is_empty()
        });
        let outcomes = may_be.map(|(after, to)| {
            let waives = self.crowded(&stay, &to);
            (breaches(&after), waives.len(), waives)
        });
        let (breaches, _, waives) = outcomes.min().expect("the row as it is");
        let fewest = Fewest { breaches, waives };
        self.found.insert(row.clone(), fewest.clone());
        fewest
    }

    fn standing(&self, row: &BTreeSet<&str>) -> Standing {
        Standing::of(row.iter().copied(), &self.caps)
    }

    /// The rules by which some domain is more crowded in one row than in another.
    fn crowded(&self, before: &BTreeSet<&str>, after: &BTreeSet<&str>) -> BTreeSet<Rule> {
        let services = |row: &BTreeSet<&str>| -> Vec<&Service> {
            row.iter().filter_map(|name| domains::find(self.topology, name)).collect()
        };
        crowded_by(&services(before), &services(after), &self.caps)
    }
}

fn breaches(standing: &Standing) -> usize {
    standing.breaches.values().sum()
}

fn row(mapping: &PrefixMapping, base: Base) -> BTreeSet<&str> {
    mapping.services_of(base).collect()
}

#[test]
fn a_hold_leaves_the_fewest_broken_rules_then_the_best_loads_by_the_fewest_moves() {
    let (mut broken, mut without_room) = (0, 0);
    for_all(6_000, satisfiable(Size::TINY), |instance, seed| {
        let Instance { topology, mapping, rules, tolerance, .. } = &instance;
        let (held, mut drained) = if seed % 2 == 0 {
            (instance.some_services(), instance.other_services())
        } else {
            (instance.far_services(), instance.near_one().into_iter().collect())
        };
        drained.retain(|name| !held.contains(name));
        let options = RebalanceOptions::new(*rules).tolerance(*tolerance);
        let options = options.hold(held.iter().copied()).drain(drained.iter().copied());
        let plan = mapping.rebalance(topology, &options);
        let whole = topology;
        let indices: Vec<_> = drained.iter().filter_map(|name| topology.find(name)).collect();
        let topology = &topology.drained(&indices);
        let absent = bands::absent(mapping, topology, |name| held.contains(&name));
        if bands::shares_beside(topology, mapping.digits(), *rules, absent).is_none() {
            return assert!(plan.is_err());
        }
        let (before, caps) = (
            mapping.resolve(topology),
            Caps::beside(topology, mapping.digits(), *rules, [], absent),
        );
        let (names, found) = (held.iter().copied().collect(), BTreeMap::new());
        let mut search = Search { topology, rules: *rules, caps, held: names, found };
        let fewest: Vec<_> =
            mapping.digits().bases().map(|base| search.fewest(&row(&before, base))).collect();
        let restrictions = Restrictions { held: &held, drained: &drained, held_bases: &[] };
        let waives = |base: Base| fewest[base.index()].waives.clone();
        let least =
            oracle::least_waiving(mapping, whole, *rules, *tolerance, restrictions, &waives)
                .unwrap();
        assert_eq!(plan.is_err(), least.overloads, "{held:?} {drained:?}");
        let Ok(plan) = plan else { return };
        let after = mapping.apply(&plan).unwrap().resolve(topology);
        for (base, fewest) in mapping.digits().bases().zip(&fewest) {
            let (was, is) = (row(&before, base), row(&after, base));
            let (had, has) = (search.standing(&was), search.standing(&is));
            assert!(!takes_too_much(&had, &has, *rules), "{base}: {had:?}, {has:?}");
            assert!(search.crowded(&was, &is).is_empty(), "{base}: {was:?} to {is:?}");
            assert_eq!(breaches(&has), fewest.breaches, "{base}: {was:?} to {is:?}");
            broken += breaches(&has);
            without_room += usize::from(!fewest.waives.is_empty());
        }
        let distance = judge::distance_beside(&after, topology, *rules, *tolerance, absent);
        assert_eq!(distance, least.distance, "{held:?} {drained:?}");
        assert_eq!(plan.moves() as u64, least.moves, "{held:?} {drained:?}");
        assert!(plan.is_minimal(), "{:?}", plan.lower_bound());
        plan.verify(mapping, whole).unwrap();
    });
    assert_if_deep!(broken > 10_000 && without_room > 200, "{broken} {without_room}");
}
