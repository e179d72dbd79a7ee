//! `rebalance` under restrictions: what is held or drained, and limits.

mod budget;
mod fewest_broken;
mod harmless;
mod holds;
mod limited;
mod limits;
mod names;
mod repairs;

use meta0::{Level, PrefixMapping, Rules, Tolerance, Topology};

use crate::bands::Bands;
use crate::judge::{self, Caps, Standing, count_invalid};
use crate::notation::{filled, rules, topology};

#[track_caller]
fn assert_no_worse(
    before: &PrefixMapping,
    after: &PrefixMapping,
    topology: &Topology,
    rules: Rules,
    tolerance: Tolerance,
    seed: u64,
) {
    let worse = worse_load(&[before], after, topology, rules, tolerance, seed);
    assert_eq!(worse, None, "seed {seed}");
}

/// A service or domain that is further from its band than in each of the other mappings, by its
/// place. The first of them is the one before the plan. No base may break a rule that it kept there,
/// or lose what it had, and no service may rise above its maximum load.
#[track_caller]
fn worse_load(
    others: &[&PrefixMapping],
    after: &PrefixMapping,
    topology: &Topology,
    rules: Rules,
    tolerance: Tolerance,
    seed: u64,
) -> Option<usize> {
    let others: Vec<_> = others.iter().map(|mapping| mapping.resolve(topology)).collect();
    let (before, after) = (&others[0], &after.resolve(topology));
    judge::assert_max_loads_kept(before, after, topology);
    let caps = Caps::new(topology, before.digits(), rules);
    for base in before.digits().bases() {
        let [was, is] = [before, after].map(|m| Standing::of(m.services_of(base), &caps));
        assert_eq!(is.worse_than(&was, rules), None, "seed {seed}: base {base}");
    }
    let bands = Bands::new(topology, before.digits(), rules, tolerance).unwrap();
    let distances = |mapping: &PrefixMapping| {
        let loads = judge::loads(mapping, topology);
        bands.distances(&loads)
    };
    let (was, is) = (others.iter().map(distances).collect::<Vec<_>>(), distances(after));
    (0..is.len()).find(|&at| was.iter().all(|was| is[at] > was[at]))
}

/// Replicas a and b share a rack and no host; d, on the host of b, is to take
/// a's place in some bases.
pub(crate) fn crowded_rack() -> (Topology, PrefixMapping, Rules) {
    let topology = topology("a=r1.h1.v1 b=r1.h2.v1 d=r1.h2.v2 c=r2.h3.v1 e=r3.h4.v1");
    let rules = rules(3, 3).level(Level::Host).degradation(1).unwrap();
    (topology, filled(1, &["a", "b", "c"], ""), rules)
}
