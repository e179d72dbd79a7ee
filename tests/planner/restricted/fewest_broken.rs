//! If held services leave a base no room, a plan breaks the fewest rules. The test tries every row.
//!
//! A held service keeps its replicas and gets no others. Any other replica may leave a base, and
//! any available service may join it, within three limits:
//!
//! - The base keeps its quorum.
//! - The numbers of its replicas and of its running replicas don't fall, except down to the number
//!   that the rules want.
//! - No domain gets more replicas than its cap and than before.
//!
//! The breaches of a base don't depend on other bases, so each base has its own search. It finds
//! the rules that the base has to go on breaking. With these rules waived, the [`oracle`] finds the
//! best loads and the fewest moves.

use std::collections::{BTreeMap, BTreeSet};

use itertools::Itertools;
use meta0::{Base, PrefixMapping, Service};

use super::holds::only_repairs;
use super::unrestricted;
use crate::instance::{Instance, Size, for_all, satisfiable};
use crate::judge::{self, Caps, Rule, Standing, crowded_by};
use crate::notation::{filled, rules, topology};
use crate::oracle::{self, Restrictions, takes_too_much};
use crate::{bands, domains, figures};

/// The services of one base.
type Row<'a> = BTreeSet<&'a str>;

fn row(mapping: &PrefixMapping, base: Base) -> Row<'_> {
    mapping.services_of(base).collect()
}

/// How bad a new row is. The first field counts most.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Rating {
    breaches: usize,
    waived_count: usize,
    /// The rules whose caps the row exceeds by replicas that are not held.
    waived: BTreeSet<Rule>,
}

struct Search<'a> {
    /// In the topology of these caps, drained services are unavailable.
    caps: Caps<'a>,
    held: Row<'a>,
}

impl<'a> Search<'a> {
    /// The best rating that each base can get, in the order of the bases.
    fn best_ratings(&self, mapping: &'a PrefixMapping) -> Vec<Rating> {
        // Many bases have the same row.
        let mut cache = BTreeMap::new();
        let mut ratings = Vec::new();
        for base in mapping.digits().bases() {
            let entry = cache.entry(row(mapping, base));
            ratings.push(entry.or_insert_with_key(|old| self.best_rating(old)).clone());
        }
        ratings
    }

    fn best_rating(&self, old: &Row<'a>) -> Rating {
        let services = self.caps.topology.services().iter();
        let available = services.filter(|service| service.is_available()).map(Service::address);
        let mut optional: Row<'_> = old.iter().copied().chain(available).collect();
        optional.retain(|name| !self.held.contains(name));
        let kept: Row<'_> = old.intersection(&self.held).copied().collect();

        let mut ratings = Vec::new();
        for chosen in optional.into_iter().powerset() {
            let new: Row<'_> = kept.iter().copied().chain(chosen).collect();
            if self.is_allowed(old, &new) {
                let waived = self.crowded_by(&kept, &new);
                let breaches = self.count_breaches(&new);
                ratings.push(Rating { breaches, waived_count: waived.len(), waived });
            }
        }
        ratings.into_iter().min().expect("the old row is allowed")
    }

    /// Whether a change of a base keeps the limits of this file's description.
    fn is_allowed(&self, old: &Row<'_>, new: &Row<'_>) -> bool {
        let before = self.standing(old);
        let after = self.standing(new);
        let loses_quorum = before.has_quorum() && !after.has_quorum();
        !loses_quorum
            && !takes_too_much(&before, &after, self.caps.rules)
            && self.crowded_by(old, new).is_empty()
    }

    fn count_breaches(&self, row: &Row<'_>) -> usize {
        self.standing(row).breaches.values().sum()
    }

    fn standing(&self, row: &Row<'_>) -> Standing {
        Standing::of(row.iter().copied(), &self.caps)
    }

    /// The rules whose caps the new row exceeds, and by more than the old row.
    fn crowded_by(&self, old: &Row<'_>, new: &Row<'_>) -> BTreeSet<Rule> {
        crowded_by(&self.known(old), &self.known(new), &self.caps)
    }

    fn known(&self, row: &Row<'_>) -> Vec<&Service> {
        row.iter().filter_map(|name| domains::find(self.caps.topology, name)).collect()
    }
}

/// How often the plans leave a base invalid.
#[derive(Debug, Default)]
struct Coverage {
    breaches: usize,
    bases_without_room: usize,
}

#[test]
fn a_hold_leaves_the_fewest_broken_rules_then_the_best_loads_by_the_fewest_moves() {
    let mut coverage = Coverage::default();
    for_all(18_000, satisfiable(Size::TINY).mostly_default(), |instance, seed| {
        let (held, mut drained) = if seed % 2 == 0 {
            (instance.some_services(), instance.other_services())
        } else {
            (instance.far_services(), instance.near_one().into_iter().collect())
        };
        drained.retain(|name| !held.contains(name));
        assert_plan_is_optimal(&instance, &held, &drained, &mut coverage);
    });
    figures::coverage("breaches", coverage.breaches);
    figures::coverage("bases without room", coverage.bases_without_room);
}

/// Without the drained `c`, the base would break one rule fewer, and have one of two replicas up.
#[test]
fn a_base_keeps_a_drained_replica_for_its_quorum() {
    let topology = topology("a=h1.v!down b=h2.v c=h3.v");
    let instance = Instance::new(topology, filled(0, &["a", "b", "c"], ""), rules(1, 1));
    assert_plan_is_optimal(&instance, &["a"], &["c"], &mut Coverage::default());
}

fn assert_plan_is_optimal(
    instance: &Instance,
    held: &[&str],
    drained: &[&str],
    coverage: &mut Coverage,
) {
    let Instance { topology, mapping, rules, tolerance, .. } = instance;
    let options = unrestricted(instance).hold(held).drain(drained);
    let plan = mapping.rebalance(topology, &options);

    let remaining = &domains::drained(topology, drained.iter().copied());
    let kept = bands::Kept::rebalance(mapping, remaining, (*rules, *tolerance), held, &[]);
    if bands::shares_keeping(remaining, mapping.digits(), *rules, &kept).is_none() {
        let restrictions = Restrictions { held, drained, held_bases: &[] };
        assert!(
            plan.ok().is_none_or(|plan| only_repairs(&plan, instance, restrictions, None)),
            "the rules can't be satisfied"
        );
        return;
    }

    let before = mapping.resolve(remaining);
    let stated =
        bands::Kept::priced(true).of_rebalance(mapping, remaining, (*rules, *tolerance), held, &[]);
    let caps = Caps::keeping(remaining, mapping.digits(), *rules, [], &stated);
    let search = Search { caps, held: held.iter().copied().collect() };
    let ratings = search.best_ratings(&before);

    let restrictions = Restrictions { held, drained, held_bases: &[] };
    let waived = |base: Base| ratings[base.index()].waived.clone();
    let least = oracle::least_waiving(mapping, topology, *rules, *tolerance, restrictions, &waived);
    let least = least.unwrap();
    if plan.as_ref().is_ok_and(|plan| only_repairs(plan, instance, restrictions, Some(&least))) {
        return;
    }
    assert_eq!(plan.is_err(), least.overloads, "{restrictions:?}");
    let Ok(plan) = plan else { return };

    let after = mapping.apply(&plan).unwrap().resolve(remaining);
    for (base, best) in mapping.digits().bases().zip(&ratings) {
        let old = row(&before, base);
        let new = row(&after, base);
        assert!(search.is_allowed(&old, &new), "base {base}: {old:?} to {new:?}");
        assert_eq!(search.count_breaches(&new), best.breaches, "base {base}: {old:?} to {new:?}");
        coverage.breaches += best.breaches;
        coverage.bases_without_room += usize::from(!best.waived.is_empty());
    }

    let distance = judge::distance_keeping(&after, remaining, *rules, *tolerance, &least.kept);
    assert_eq!(distance, least.distance, "{restrictions:?}");
    assert_eq!(plan.moves() as u64, least.moves, "{restrictions:?}");
    assert!(plan.is_minimal(), "{:?}", plan.lower_bound());
    plan.verify(mapping, topology).unwrap();
}
