//! Spreads the copies that replace dead replicas.
//!
//! A run makes these copies first. If the rules keep them off the services that lack replicas, other
//! services take them, and pass their own replicas on much later. The final loads don't show which
//! service gets how many. So the solver begins as a decommission would:
//!
//! 1. Short bases get services with a deficit, as far as possible.
//! 2. The remaining short bases get any services, which then have an excess.
//! 3. The excess is [levelled](super::level).
//!
//! # Why it is exact
//!
//! Each replica that a base lacks costs one move anywhere. So if all nodes have the potential 1, all
//! arcs from short bases are tight, and no reduced cost is negative. The three steps use only tight
//! arcs. Afterwards no base is short, so the potential 0 proves the same, as at the start.

use super::load_tree::{LoadTree, NodeSpec};
use super::solver::{FairLoad, Solver, USUAL_CAP_KINDS};

impl Solver<'_> {
    /// Runs the steps at the top of this file. All potentials must be 0.
    pub(super) fn place_urgent_copies(&mut self) {
        self.tree.potential.fill(1);
        self.fill_directly();
        self.take_all_paths(&USUAL_CAP_KINDS);
        if !self.short.is_empty() {
            self.fill_anywhere();
            self.level_excess();
        }
        self.tree.potential.fill(0);
    }

    /// The highest load of a complete flow, if each service gets all its copies before it gives any
    /// replica away. Each load is lowered by `slack`, and scaled to the largest weight.
    pub(super) fn peak(&self, slack: i64) -> i64 {
        let mut loads = self.tree.flow[..self.caps.places()].to_vec();
        for (base, _) in self.bases.all_changed() {
            self.bases.lost(base).for_each(|place| loads[place.index()] += 1);
        }
        let max_weight = self.max_weight();
        let scaled = self.caps.open().map(|place| {
            let FairLoad { fixed, weight, .. } = self.fair[place.index()];
            (fixed + loads[place.index()] - slack) * max_weight / weight
        });
        scaled.max().unwrap_or(0)
    }

    /// Gives the short bases their replicas, whatever the loads are.
    fn fill_anywhere(&mut self) {
        // In this tree without arcs, each service has room for every short base.
        let services = self.caps.places();
        let room = i64::try_from(self.short.len()).expect("at most 65,536 bases");
        let deficits = vec![-room; services];
        let mut flat_tree = LoadTree::new(vec![NodeSpec::ROOT; services + 1], &deficits, 0);
        flat_tree.potential.fill(1);

        let mut real_tree = std::mem::take(&mut self.tree);
        self.set_tree(flat_tree);
        self.take_all_paths(&USUAL_CAP_KINDS);
        debug_assert!(self.short.is_empty(), "a base lacks only replicas that it has room for");
        for (excess, left) in real_tree.excess.iter_mut().zip(&self.tree.excess[..services]) {
            *excess += room + left;
        }
        self.set_tree(real_tree);
    }
}
