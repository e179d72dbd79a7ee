//! The start of a flow: the replicas that bases keep, and the preferences that break ties.

use crate::cluster::Tolerance;
use crate::planner::caps::Caps;
use crate::planner::flow::{Bases, FairLoad, LoadTree, NodeSpec, Random, Solver, TieBreakers};
use crate::planner::load_nodes::LoadNodes;
use crate::planner::survey::{Kept, Survey};
use crate::planner::task::Task;

/// The number of bases on which the random numbers of a plan depend.
const SAMPLE: usize = 256;

impl Task<'_> {
    /// The start of a flow, in which each base keeps as many own services as the rules allow, and
    /// the nodes that carry its loads.
    pub(super) fn start<'s>(&'s self, survey: Survey<'s>) -> (InitialFlow<'s>, LoadNodes) {
        self.start_under(&self.caps, survey)
    }

    /// The same under the caps of the survey.
    pub(super) fn start_under<'s>(
        &'s self,
        caps: &'s Caps,
        mut survey: Survey<'s>,
    ) -> (InitialFlow<'s>, LoadNodes) {
        let fixed_loads = std::mem::take(&mut survey.fixed_loads);
        // The urgent copies are placed as if each cost only its move.
        let has_urgent_copies =
            !self.roles.is_decommission && caps.prices.is_empty() && self.replaces_down();
        let has_free_loads =
            has_urgent_copies || self.may_miss_bands || self.goal.tolerance() != Tolerance::ZERO;
        let ties = TieBreakers {
            even: self.even.as_ref(),
            floors: &self.floors,
            hosts: &self.hosts,
            fair: if has_free_loads { self.fair_loads(&fixed_loads) } else { Vec::new() },
            has_urgent_copies,
            waiting: &self.waiting,
            random: self.random(&survey.loads, &fixed_loads),
        };
        let load_nodes = LoadNodes::new(
            &self.topology,
            &self.bounds.shares,
            caps,
            fixed_loads,
            self.may_miss_bands,
        );

        let total = survey.replicas_to_place();
        let kept = survey.keep(caps, ties.even, |place| load_nodes.nodes[place.index()].high);
        (InitialFlow { caps, ties, bases: survey.bases, kept, total }, load_nodes)
    }

    /// The fair load of each place.
    fn fair_loads(&self, fixed_loads: &[u64]) -> Vec<FairLoad> {
        let services = self.topology.by_location().iter().zip(fixed_loads);
        let fair_loads = services.map(|(&service, fixed)| {
            let share = self.bounds.shares.services()[service.index()];
            FairLoad {
                twice_share: (share.floor() + share.ceil()).cast_signed(),
                weight: self.topology.at(service).weight().get().into(),
                fixed: fixed.cast_signed(),
            }
        });
        fair_loads.collect()
    }

    /// The random numbers that break ties. Successive plans need different numbers to keep a
    /// mapping mixed. So the seed depends on all loads and on a sample of the bases. Hashing the
    /// whole table would take longer and mix no better.
    fn random(&self, movable: &[i64], fixed: &[u64]) -> Random {
        let loads =
            movable.iter().zip(fixed).map(|(movable, fixed)| movable.unsigned_abs() + fixed);

        let num_bases = self.mapping.num_bases();
        let sample = (0..num_bases).step_by(num_bases.div_ceil(SAMPLE));
        let names = sample.flat_map(|base| self.mapping.row(base));
        let ids = names.map(|&name| self.ids.id(name).index() as u64);
        Random::new(loads.chain(ids))
    }
}

/// The bases at the start of a flow.
#[derive(Debug, Clone)]
pub(super) struct InitialFlow<'a> {
    caps: &'a Caps,
    ties: TieBreakers<'a>,
    bases: Bases<'a>,
    pub(super) kept: Kept,
    /// The number of replicas to place: those that stay, and those that bases lack.
    total: i64,
}

impl<'a> InitialFlow<'a> {
    /// False if each flow to these bands gives a base more than `max_moves`.
    pub(super) fn may_keep_limit(&self, max_moves: usize, bands: &[NodeSpec]) -> bool {
        let tree = LoadTree::new(bands.to_vec(), &self.kept.loads, self.total);
        tree.total_deficit() <= max_moves * self.bases.changed.len()
            && self.kept.short.iter().all(|short| usize::from(short.lacking) <= max_moves)
    }

    /// A solver that takes the loads to these bands.
    pub(super) fn solver(self, bands: &[NodeSpec]) -> Solver<'a> {
        let tree = LoadTree::new(bands.to_vec(), &self.kept.loads, self.total);
        self.solver_on(tree)
    }

    pub(super) fn solver_on(self, tree: LoadTree) -> Solver<'a> {
        Solver::new(self.caps, self.ties, self.bases, tree, self.kept.short)
    }
}
