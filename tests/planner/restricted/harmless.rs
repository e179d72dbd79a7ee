//! A limited plan with moves to spare leaves no single move that helps and makes nothing worse.

use itertools::Itertools;
use meta0::{
    Base, BootstrapOptions, Plan, PrefixMapping, RebalanceOptions, Rules, Service, Topology,
};

use crate::bands::Bands;
use crate::instance::{Instance, Size, for_all, satisfiable};
use crate::judge::{self, Caps};
use crate::notation::{digits, topology};

/// Tries every single move on the result of a plan.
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
    fn new(after: &PrefixMapping, topology: &'a Topology, options: &'a RebalanceOptions) -> Self {
        let after = after.resolve(topology);
        let rules = options.get_rules();
        let caps = Caps::new(topology, after.digits(), rules);
        let bands = Bands::new(topology, after.digits(), rules, options.get_tolerance()).unwrap();
        let loads = judge::loads(&after, topology);
        Self { topology, options, after, caps, bands, loads }
    }

    /// A move in one of these bases that leaves it valid, takes no load further from its band, and
    /// either repairs the base or brings a load nearer. The move may also add a missing replica.
    fn harmless_move(&self, bases: impl Iterator<Item = Base>) -> Option<String> {
        let is_free = |name: &&str| !self.options.get_hold().iter().any(|held| held == name);
        let targets = self.topology.services().iter().map(Service::address).filter(is_free);
        for base in bases.filter(|base| !self.options.get_hold_bases().contains(base)) {
            let row: Vec<_> = self.after.services_of(base).collect();
            let is_repair = judge::judge_base(&self.after, &self.caps, base).is_err();
            let sources = row.iter().copied().filter(is_free).map(Some).chain([None]);
            for (from, to) in sources.cartesian_product(targets.clone()) {
                let moved = row.iter().copied().filter(|&name| Some(name) != from).chain([to]);
                if row.contains(&to)
                    || moved.clone().count() != usize::from(self.options.get_rules().replicas())
                    || judge::judge_row(moved, &self.caps).is_err()
                {
                    continue;
                }
                let changes = self.changes_of_distances(from, to);
                let helps = is_repair || changes.iter().any(|&change| change < 0);
                if helps && changes.iter().all(|&change| change <= 0) {
                    return Some(format!("base {base} {row:?}: {from:?} to {to}"));
                }
            }
        }
        None
    }

    /// How a move changes the distance of each service and domain from its band.
    fn changes_of_distances(&self, from: Option<&str>, to: &str) -> Vec<i64> {
        let mut moved = self.loads.clone();
        moved[self.topology.find(to).unwrap().index()] += 1;
        if let Some(from) = from.and_then(|name| self.topology.find(name)) {
            moved[from.index()] -= 1;
        }
        let [before, after] = [&self.loads, &moved]
            .map(|loads| self.bands.distances(loads).into_iter().map(u64::cast_signed));
        before.zip(after).map(|(before, after)| after - before).collect()
    }
}

/// Whether a plan could have one more move. An incomplete plan has fewer moves than the complete
/// one, or else it would count as minimal.
fn has_moves_to_spare(plan: &Plan, max_moves: usize, complete: &Plan) -> bool {
    plan.moves() < max_moves && plan.moves() + 1 < complete.moves()
}

#[test]
fn a_plan_with_moves_to_spare_leaves_no_harmless_move() {
    let mut judged = 0;
    for_all(2_000, satisfiable(Size::SMALL), |instance, seed| {
        let Instance { topology, rules, tolerance, picks, .. } = &instance;
        let held = if seed % 4 == 0 { Vec::new() } else { instance.some_services() };
        let held_bases = if seed % 3 == 0 { instance.some_bases() } else { Vec::new() };
        let free = RebalanceOptions::new(*rules).tolerance(*tolerance);
        let free = free.hold(held).hold_bases(held_bases);
        let max_moves = 1 + picks.max_moves;
        let per_base = if seed % 5 == 0 { 1 } else { usize::MAX };
        let limited = free.clone().max_moves(max_moves).max_moves_per_base(per_base);
        // Plans stall late in a series.
        let mut now = instance.clone();
        for _ in 0..4 {
            let Some(complete) = now.rebalance(&free) else { return };
            let plan = now.rebalance(&limited).unwrap();
            now.mapping = now.mapping.apply(&plan).unwrap();
            if has_moves_to_spare(&plan, max_moves, &complete) {
                judged += 1;
                let moves = plan.changes().filter(|change| change.to.is_some());
                let moves = moves.counts_by(|change| change.base);
                let may_move = |base: &Base| moves.get(base).is_none_or(|&moves| moves < per_base);
                let bases = now.mapping.digits().bases().filter(may_move);
                assert_eq!(Judge::new(&now.mapping, topology, &free).harmless_move(bases), None);
            }
        }
    });
    assert_if_deep!(judged > 300, "{judged}");
}

/// The complete plan takes `h` far above its band, to make up for the held `g` in its rack.
#[test]
fn a_series_beside_a_hold_ends_only_without_harmless_moves() {
    let cluster = topology(
        "a=a.r0.h0.v b=a.r0.h1.v c=a.r1.h0.v d=b.r0.h0.v e=b.r1.h0.v f=b.r1.h1.v g=c.r0.h0.v \
         h=c.r0.h1.v",
    );
    let rules = Rules::default().min_dist("3".parse().unwrap()).cluster_level();
    let first = BootstrapOptions::new(rules);
    let mut mapping = PrefixMapping::bootstrap(&cluster, digits(3), &first).unwrap();
    let cluster = cluster.drained_named(["e"]).unwrap();
    let options = RebalanceOptions::new(rules).hold(["g"]).max_moves(500);
    for _ in 0..6 {
        mapping = mapping.apply(&mapping.rebalance(&cluster, &options).unwrap()).unwrap();
    }
    let bases = mapping.digits().bases();
    assert_eq!(Judge::new(&mapping, &cluster, &options).harmless_move(bases), None);
}
