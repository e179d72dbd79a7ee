//! A limited plan with moves to spare leaves no single move that helps and makes nothing worse.
//!
//! The judge tries every single move on the result of the plan.

use itertools::Itertools;
use meta0::{
    Base, BootstrapOptions, Plan, PrefixMapping, RebalanceOptions, Service, Tolerance, Topology,
};

use super::{is_any_further, kept, moves_by_base, rebalanced, unrestricted};
use crate::bands::{Bands, Kept};
use crate::depth;
use crate::figures;
use crate::instance::{Instance, Size, for_all, satisfiable};
use crate::judge::{self, Caps};
use crate::notation::{digits, rebalancing, rules, topology};

struct Judge<'a> {
    /// The cluster, in which drained services are unavailable.
    topology: &'a Topology,
    options: &'a RebalanceOptions,
    after: PrefixMapping,
    caps: Caps<'a>,
    bands: Bands,
    loads: Vec<u64>,
}

impl<'a> Judge<'a> {
    fn new(
        after: &PrefixMapping,
        topology: &'a Topology,
        options: &'a RebalanceOptions,
        kept: &Kept,
    ) -> Self {
        let after = after.resolve(topology);
        let rules = options.get_rules();
        let caps = Caps::beside(topology, after.digits(), rules, [], kept);
        let bands =
            Bands::beside(topology, after.digits(), rules, options.get_tolerance(), kept).unwrap();
        let loads = judge::loads(&after, topology);
        Self { topology, options, after, caps, bands, loads }
    }

    /// Describes a move of one of these bases that helps and makes nothing worse.
    fn harmless_move(&self, bases: impl Iterator<Item = Base>) -> Option<String> {
        let is_free = |name: &&str| !self.options.get_hold().iter().any(|held| held == name);
        let targets = self.topology.services().iter().map(Service::address).filter(is_free);

        for base in bases.filter(|base| !self.options.get_hold_bases().contains(base)) {
            let row = self.after.services_of(base).collect_vec();
            let is_repair = judge::judge_base(&self.after, &self.caps, base).is_err();
            // A move without a source adds a missing replica.
            let sources = row.iter().copied().filter(is_free).map(Some).chain([None]);
            for (from, to) in sources.cartesian_product(targets.clone()) {
                if self.leaves_base_valid(&row, from, to) && self.only_helps(is_repair, from, to) {
                    return Some(format!("base {base} {row:?}: {from:?} to {to}"));
                }
            }
        }
        None
    }

    fn leaves_base_valid(&self, row: &[&str], from: Option<&str>, to: &str) -> bool {
        let new_row = row.iter().copied().filter(|&name| Some(name) != from).chain([to]);
        !row.contains(&to)
            && new_row.clone().count() == usize::from(self.options.get_rules().replicas())
            && judge::judge_row(new_row, &self.caps).is_ok()
    }

    /// Whether a move repairs a base or improves a load, and makes no load worse.
    fn only_helps(&self, is_repair: bool, from: Option<&str>, to: &str) -> bool {
        let mut new_loads = self.loads.clone();
        new_loads[self.topology.find(to).unwrap().index()] += 1;
        if let Some(source) = from.and_then(|name| self.topology.find(name)) {
            new_loads[source.index()] -= 1;
        }

        let old = self.bands.distances(&self.loads);
        let new = self.bands.distances(&new_loads);
        let improves_a_load = is_any_further(&old, &new);
        let worsens_a_load = is_any_further(&new, &old);
        (is_repair || improves_a_load) && !worsens_a_load
    }
}

/// Whether a plan could have one more move. An incomplete plan has fewer moves than the complete
/// one, or else it would count as minimal.
fn has_moves_to_spare(plan: &Plan, max_moves: usize, complete: &Plan) -> bool {
    plan.moves() < max_moves && plan.moves() + 1 < complete.moves()
}

/// Judges the first plans of a series, and returns how many of them had moves to spare.
fn judge_series(
    mut instance: Instance,
    unlimited: &RebalanceOptions,
    max_moves: usize,
    per_base: usize,
) -> usize {
    let limited = unlimited.clone().max_moves(max_moves).max_moves_per_base(per_base);

    let mut judged = 0;
    // Plans stall late in a series.
    for _ in 0..4 {
        let Some(complete) = instance.rebalance(unlimited) else { break };
        let plan = instance.rebalance(&limited).unwrap();
        let kept = Kept::of(&plan, &instance.mapping, &instance.topology, instance.rules);
        instance.mapping = instance.mapping.apply(&plan).unwrap();
        if !has_moves_to_spare(&plan, max_moves, &complete) {
            continue;
        }

        let moves = moves_by_base(&plan);
        let may_move = |base: &Base| moves.get(base).is_none_or(|&moves| moves < per_base);
        let bases = instance.mapping.digits().bases().filter(may_move);
        let judge = Judge::new(&instance.mapping, &instance.topology, unlimited, &kept);
        assert_eq!(judge.harmless_move(bases), None);
        judged += 1;
    }
    judged
}

#[test]
fn a_plan_with_moves_to_spare_leaves_no_harmless_move() {
    let mut judged = 0;
    for_all(2_800, satisfiable(Size::SMALL).mostly_default().with_rare(&[37]), |instance, seed| {
        let held = if seed.is_multiple_of(4) { Vec::new() } else { instance.some_services() };
        let held_bases = if seed.is_multiple_of(3) { instance.some_bases() } else { Vec::new() };
        let unlimited = unrestricted(&instance).hold(held).hold_bases(held_bases);
        let max_moves = 1 + instance.picks.max_moves;
        let per_base = if seed.is_multiple_of(5) { 1 } else { usize::MAX };
        judged += judge_series(instance, &unlimited, max_moves, per_base);
    });
    figures::coverage("judged", judged);
}

#[test]
fn a_partly_repaired_base_gets_its_last_move() {
    let instance = kept(include_str!("kept/last-move.txt"));
    let options = unrestricted(&instance);
    judge_series(instance, &options, 25, usize::MAX);
}

#[test]
fn a_move_that_a_path_has_saved_is_spent_again() {
    let instance = kept(include_str!("kept/saved-move.txt"));
    let options = unrestricted(&instance)
        .hold(["e", "f", "i"])
        .hold_bases([0, 12].map(|index| digits(1).base(index).unwrap()));
    judge_series(instance, &options, 35, usize::MAX);
}

#[test]
fn a_repair_pays_again_for_a_move_that_a_path_has_saved() {
    let instance = kept(include_str!("kept/repaid-move.txt"));
    let options = unrestricted(&instance)
        .hold(["b", "d", "f"])
        .hold_bases([5, 15].map(|index| digits(1).base(index).unwrap()));
    judge_series(instance, &options, 24, usize::MAX);
}

#[test]
fn a_series_with_a_held_service_ends_without_harmless_moves() {
    let cluster = topology(
        "a=a.r0.h0.v b=a.r0.h1.v c=a.r1.h0.v d=b.r0.h0.v e=b.r1.h0.v f=b.r1.h1.v g=c.r0.h0.v \
         h=c.r0.h1.v",
    );
    let rules = rules(3, 3).cluster_level();
    let bootstrap = BootstrapOptions::new(rules);
    let mut mapping =
        PrefixMapping::bootstrap(&cluster, digits(depth::pick(2, 3)), &bootstrap).unwrap();

    let cluster = cluster.drained_named(["e"]).unwrap();
    let options = rebalancing(rules).hold(["g"]).max_moves(depth::pick(32, 500));
    for _ in 0..6 {
        mapping = rebalanced(&mapping, &cluster, &options);
    }

    let bases = mapping.digits().bases();
    let kept = Kept::held(&mapping, &cluster, (rules, Tolerance::ZERO), ["g"]);
    assert_eq!(Judge::new(&mapping, &cluster, &options, &kept).harmless_move(bases), None);
}
