//! `rebalance` under restrictions: held and drained services, held bases, and limits on moves.
//!
//! A *limited* plan has a limit on its moves. The *complete* plan has the same input and no limit.
//! This file has the helpers that the tests share.

mod budget;
mod fewest_broken;
mod growths;
mod harmless;
pub(crate) mod holds;
mod limited;
mod limits;
mod names;
mod repairs;
mod series;

use std::collections::HashMap;
use std::fs;
use std::path::Path;

use itertools::Itertools;
use meta0::proof::Budget;
use meta0::{
    Base, Level, MissingLocation, Plan, PrefixMapping, RebalanceOptions, Rules, Tolerance, Topology,
};

use crate::bands::{Bands, Kept};
use crate::default_caps;
use crate::instance::Instance;
use crate::judge::{self, Caps, Standing};
use crate::notation::{filled, mapping, rebalancing, rules, topology};

/// Every base has `a` and `b`, which share a rack but no host. The service `d`, on the host of `b`,
/// has to replace `a` in some bases.
pub(crate) fn crowded_rack() -> (Topology, PrefixMapping, Rules) {
    let topology = topology("a=r1.h1.v1 b=r1.h2.v1 d=r1.h2.v2 c=r2.h3.v1 e=r3.h4.v1");
    let rules = rules(3, 3).level(Level::Host).degradation(1).unwrap();
    (topology, filled(1, &["a", "b", "c"], ""), rules)
}

/// Each word is a base, and each letter a service. `-` is a missing base.
fn lettered(words: &str) -> PrefixMapping {
    let digits = words.split_whitespace().count().ilog(16) as usize;
    let mut rows = Vec::new();
    for (base, word) in words.split_whitespace().enumerate() {
        if word != "-" {
            rows.push(format!("{base:0digits$X}: {}", word.chars().join(" ")));
        }
    }
    mapping(digits.try_into().unwrap(), &rows.join(" | "))
}

/// Reads a counterexample of the folder `kept`. No level has a default cap. Its paragraphs are the [`topology`], the rules, the
/// tolerance and the [`lettered`] mapping.
fn kept(text: &str) -> Instance {
    let text = text.replace('\r', "");
    let [services, rules, tolerance, rows] = text.split("\n\n").collect_array().unwrap();
    let rules = default_caps::best(serde_json::from_str(rules).unwrap(), |_| false);
    let tolerance = tolerance.parse().unwrap();
    Instance { tolerance, ..Instance::new(topology(services), lettered(rows), rules) }
}

fn read_fixture(name: &str) -> String {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures");
    fs::read_to_string(folder.join(name)).unwrap()
}

fn read_topology(fixture: &str) -> Topology {
    let services = meta0::read_services(read_fixture(fixture), MissingLocation::Refuse).unwrap();
    Topology::new(services).unwrap()
}

/// Options with the rules and the tolerance of an instance, and no restrictions.
fn unrestricted(instance: &Instance) -> RebalanceOptions {
    rebalancing(instance.rules).tolerance(instance.tolerance)
}

/// Some services of an instance, none of which is held.
fn services_to_drain<'a>(instance: &'a Instance, held: &[&str]) -> Vec<&'a str> {
    let mut services = instance.other_services();
    services.retain(|name| !held.contains(name));
    services
}

/// Plans a rebalance, and returns its result.
#[track_caller]
fn rebalanced(
    mapping: &PrefixMapping,
    topology: &Topology,
    options: &RebalanceOptions,
) -> PrefixMapping {
    let plan = mapping.rebalance(topology, options).unwrap();
    mapping.apply(&plan).unwrap()
}

/// The budget that a limited plan reports. Panics if it reports none.
#[track_caller]
fn reported_budget(plan: &Plan) -> Budget {
    plan.shortfall().unwrap().budget.unwrap()
}

/// The number of moves of each base that has any. A removal is no move.
fn moves_by_base(plan: &Plan) -> HashMap<Base, usize> {
    let moves = plan.changes().filter(|change| change.to.is_some());
    moves.counts_by(|change| change.base)
}

/// Panics if a base or a load is worse than before.
#[track_caller]
fn assert_no_worse(
    before: &PrefixMapping,
    after: &PrefixMapping,
    topology: &Topology,
    rules: Rules,
    tolerance: Tolerance,
) {
    let kept = &Kept::default();
    assert_bases_and_max_loads_kept(before, after, topology, rules, kept);
    assert!(!has_worse_load(before, after, topology, (rules, tolerance), kept), "a load is worse");
}

/// Panics if a base gets a new breach, or loses a replica or its quorum. Also panics if a
/// service rises above its maximum load.
#[track_caller]
fn assert_bases_and_max_loads_kept(
    before: &PrefixMapping,
    after: &PrefixMapping,
    topology: &Topology,
    rules: Rules,
    kept: &Kept,
) {
    let before = before.resolve(topology);
    let after = after.resolve(topology);
    judge::assert_max_loads_kept(&before, &after, topology);

    let caps = Caps::beside(topology, before.digits(), rules, [], kept);
    for base in before.digits().bases() {
        let old = Standing::of(before.services_of(base), &caps);
        let new = Standing::of(after.services_of(base), &caps);
        assert_eq!(new.worse_than(&old, rules), None, "base {base}");
    }
}

/// Whether some service or domain is further from its band than before.
fn has_worse_load(
    before: &PrefixMapping,
    after: &PrefixMapping,
    topology: &Topology,
    (rules, tolerance): (Rules, Tolerance),
    kept: &Kept,
) -> bool {
    let bands = Bands::beside(topology, before.digits(), rules, tolerance, kept).unwrap();
    is_any_further(&distances(after, topology, &bands), &distances(before, topology, &bands))
}

/// The distance of each service and domain from its band.
fn distances(mapping: &PrefixMapping, topology: &Topology, bands: &Bands) -> Vec<u64> {
    bands.distances(&judge::loads(&mapping.resolve(topology), topology))
}

/// Whether some service or domain has a larger distance in `a` than in `b`.
fn is_any_further(a: &[u64], b: &[u64]) -> bool {
    a.iter().zip(b).any(|(a, b)| a > b)
}
