//! The start of a flow: each base keeps as many own services as the rules allow.
//!
//! The complete plan and a limited one have the same start.

use super::caps::Caps;
use super::flow::{Bases, LoadTree, NodeSpec, Random, Solver, Ties};
use super::load_nodes::Network;
use super::survey::Survey;
use super::task::Task;

/// The number of bases on which the random numbers of a plan depend.
const SAMPLE: usize = 256;

/// The bases at the start of a flow.
#[derive(Debug, Clone)]
pub(super) struct Start<'a> {
    caps: &'a Caps,
    ties: Ties<'a>,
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
        let random = self.random(&survey.loads, &fixed);
        let ties = Ties { even: self.even.as_ref(), floors: &self.floors, random };
        let network = Network::new(&self.topology, &self.shares, caps, fixed, self.is_soft);
        let lacking = survey.short.iter().map(|&(_, lacking)| i64::from(lacking)).sum::<i64>();
        let (kept, short) = survey.keep(caps, ties.even, |place| network.nodes[place.index()].high);
        let needs = survey.broken.iter().map(|broken| i64::from(broken.need)).sum::<i64>();
        let total = survey.loads.iter().sum::<i64>() + lacking + needs;
        (Start { caps, ties, bases: survey.bases, short, kept, total }, network)
    }

    /// The numbers that break ties. They depend on all loads, which nearly each plan changes, and on
    /// some bases. The whole table would take longer, and mix no better.
    fn random(&self, movable: &[i64], fixed: &[u64]) -> Random {
        let loads =
            movable.iter().zip(fixed).map(|(movable, fixed)| movable.unsigned_abs() + fixed);
        let count = self.mapping.num_bases();
        let sample = (0..count).step_by(count.div_ceil(SAMPLE));
        let names = sample.flat_map(|base| self.mapping.row(base));
        Random::new(loads.chain(names.map(|&name| self.ids.of_name(name).index() as u64)))
    }
}

impl<'a> Start<'a> {
    /// A solver that leads from here to these bands.
    pub(super) fn solver(self, bands: &[NodeSpec]) -> Solver<'a> {
        let tree = LoadTree::new(bands.to_vec(), &self.kept, self.total);
        Solver::new(self.caps, self.ties, self.bases, tree, self.short)
    }
}
