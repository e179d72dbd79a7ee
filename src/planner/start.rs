//! The start of a flow: each base keeps as many own services as the rules allow.
//!
//! The complete plan and a limited one have the same start.

use super::caps::Caps;
use super::flow::{Bases, LoadTree, NodeSpec, Solver};
use super::load_nodes::Network;
use super::survey::Survey;
use super::task::Task;

/// The bases at the start of a flow.
#[derive(Debug, Clone)]
pub(super) struct Start<'a> {
    caps: &'a Caps,
    bases: Bases<'a>,
    /// The bases that lack replicas, each with the number that it lacks.
    short: Vec<(u32, u16)>,
    /// The number of replicas that stay on each service, by place. Fixed ones don't count.
    kept: Vec<i64>,
    /// The number of replicas to place: those that stay, and those that bases lack.
    total: i64,
}

impl Task<'_> {
    /// The two sides of the flow: the bases, and the loads.
    pub(super) fn start<'s>(&'s self, mut survey: Survey<'s>) -> (Start<'s>, Network) {
        let (caps, fixed) = (&self.caps, std::mem::take(&mut survey.fixed_loads));
        let network = Network::new(&self.topology, &self.shares, caps, fixed, self.is_soft);
        let lacking = survey.short.iter().map(|&(_, lacking)| i64::from(lacking)).sum::<i64>();
        let (kept, short) = survey.keep(caps, |place| network.nodes[place.index()].high);
        let needs = survey.broken.iter().map(|broken| i64::from(broken.need)).sum::<i64>();
        let total = survey.loads.iter().sum::<i64>() + lacking + needs;
        (Start { caps, bases: survey.bases, short, kept, total }, network)
    }
}

impl<'a> Start<'a> {
    /// A solver that leads from here to these bands.
    pub(super) fn solver(self, bands: &[NodeSpec]) -> Solver<'a> {
        let tree = LoadTree::new(bands.to_vec(), &self.kept, self.total);
        Solver::new(self.caps, self.bases, tree, self.short)
    }
}
