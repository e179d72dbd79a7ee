//! Solves a task: starts the flow, and turns its result into changes and a proof.

use super::caps::Caps;
use super::flow::{Bases, Changed, LoadTree, Mixing, NodeSpec, Random, Solver, TieBreakers};
use super::load_nodes::LoadNodes;
use super::sequence::Sequencer;
use super::survey::Survey;
use super::task::Task;
use crate::cluster::Tolerance;
use crate::mapping::{PrefixMapping, RawChange};
use crate::plan::Proof;
use crate::proof::{Certificate, Numbers, Role};
use crate::util::{MappingIndex, TaskIndex};

/// The number of bases on which the random numbers of a plan depend.
const SAMPLE: usize = 256;

impl Task<'_> {
    /// Solves the flow.
    pub(crate) fn solve(&self, survey: Survey<'_>) -> Solution {
        let (start, load_nodes) = self.start(survey);
        let (bases, potentials) = start.solver(&load_nodes.nodes).run(Mixing::Free);
        self.solution(&bases, &potentials, &load_nodes)
    }

    /// Whether all replicas have room under the maximum loads. Without fixed replicas, the shares
    /// prove this.
    pub(super) fn fits_max_loads(&self) -> bool {
        if !self.may_miss_bands || !self.topology.has_max_loads() {
            return true;
        }
        let (start, load_nodes) = self.start(self.survey());
        start.solver(&load_nodes.nodes).try_run(Mixing::None).is_some()
    }

    /// The start of a flow, in which each base keeps as many own services as the rules allow, and
    /// the nodes that carry its loads.
    pub(super) fn start<'s>(&'s self, mut survey: Survey<'s>) -> (InitialFlow<'s>, LoadNodes) {
        let (caps, fixed) = (&self.caps, std::mem::take(&mut survey.fixed_loads));
        let random = self.random(&survey.loads, &fixed);
        let is_tolerant = self.goal.tolerance() != Tolerance::ZERO;
        let places = self.topology.by_location().iter().zip(&fixed).take_while(|_| is_tolerant);
        let fair = places.map(|(service, fixed)| {
            let (share, fixed) = (self.shares.services()[service.index()], fixed.cast_signed());
            share.floor().cast_signed() - fixed..=share.ceil().cast_signed() - fixed
        });
        let ties = TieBreakers {
            even: self.even.as_ref(),
            floors: &self.floors,
            hosts: &self.hosts,
            fair: fair.collect(),
            random,
        };
        let load_nodes =
            LoadNodes::new(&self.topology, &self.shares, caps, fixed, self.may_miss_bands);
        let lacking = survey.short.iter().map(|&(_, lacking)| i64::from(lacking)).sum::<i64>();
        let (kept, short) =
            survey.keep(caps, ties.even, |place| load_nodes.nodes[place.index()].high);
        let needs = survey.broken.iter().map(|broken| i64::from(broken.need)).sum::<i64>();
        let total = survey.loads.iter().sum::<i64>() + lacking + needs;
        (InitialFlow { caps, ties, bases: survey.bases, short, kept, total }, load_nodes)
    }

    /// The random numbers that break ties. Successive plans need different numbers to keep a
    /// mapping mixed. So the seed depends on all loads and on a sample of the bases. Hashing the
    /// whole table would take longer and mix no better.
    fn random(&self, movable: &[i64], fixed: &[u64]) -> Random {
        let loads =
            movable.iter().zip(fixed).map(|(movable, fixed)| movable.unsigned_abs() + fixed);
        let count = self.mapping.num_bases();
        let sample = (0..count).step_by(count.div_ceil(SAMPLE));
        let names = sample.flat_map(|base| self.mapping.row(base));
        Random::new(loads.chain(names.map(|&name| self.ids.id(name).index() as u64)))
    }

    /// The changes and the proof of a complete flow.
    pub(super) fn solution(
        &self,
        bases: &Bases<'_>,
        potentials: &[i64],
        load_nodes: &LoadNodes,
    ) -> Solution {
        let changes = if bases.is_any_changed { self.changes(bases) } else { Vec::new() };
        let moves = count_moves(&changes);
        // Zero moves need no proof, unless it has to show that no plan has better loads.
        if !self.may_miss_bands && moves == 0 {
            return changes.into();
        }
        let numbers = load_nodes.numbers(&self.topology, &self.caps, potentials);
        let loads = load_nodes.with_fixed(&self.final_loads(bases));
        Solution { changes, complete: Some(CompletePlan { moves, loads, numbers }) }
    }

    /// The number of movable replicas of each service, by place. Empty if all loads have to be in
    /// their bands.
    pub(super) fn final_loads(&self, bases: &Bases<'_>) -> Vec<i64> {
        if self.may_miss_bands { bases.movable_loads(self.caps.places()) } else { Vec::new() }
    }

    /// Proves the number of moves of a solution. The lower bound is recomputed from the input by
    /// code that is independent of the solver.
    pub(crate) fn prove(&self, solution: &Solution) -> Proof {
        let Some(CompletePlan { moves, loads, numbers }) = &solution.complete else {
            return Proof { certificate: Certificate::default(), lower_bound: 0 };
        };
        let (terms, moves) = (self.terms(), *moves as i128);
        let penalty = if loads.is_empty() { 0 } else { terms.penalty(loads) };
        // The bound covers moves and penalties together, and can't exceed their sum in this
        // solution. Without the penalty, it is a bound on the moves.
        let bound = terms.bound(numbers, Some(moves + penalty)) - penalty;
        let lower_bound = usize::try_from(bound.max(0)).unwrap_or(usize::MAX);
        let certificate = numbers.by_name(&self.topology);
        Proof { certificate, lower_bound }
    }

    /// The changes that lead to the mapping `after`, which names services by address. They are in
    /// an order that breaks no rule that a base keeps.
    pub(crate) fn changes_to(&self, after: &PrefixMapping) -> Vec<RawChange<TaskIndex>> {
        let after_ids: Vec<TaskIndex> = after.names().map(|name| self.id(name)).collect();
        let mut sequencer = Sequencer::new(&self.caps, self.even(), self.replicas.into());
        let (mut has, mut wants, mut changes) = (Vec::new(), Vec::new(), Vec::new());
        for (base, (row, row_after)) in (0..=u16::MAX).zip(self.mapping.rows().zip(after.rows())) {
            has.clear();
            has.extend(row.iter().map(|&name| self.ids.id(name)));
            wants.clear();
            wants.extend(row_after.iter().map(|name| after_ids[name.index()]));
            if has.len() != wants.len() || wants.iter().any(|id| !has.contains(id)) {
                sequencer.add(base, &has, &wants, |id| self.roles.stays(id), &mut changes);
            }
        }
        changes
    }

    /// The changes of all bases, in an order that breaks no rule that a base keeps.
    pub(crate) fn changes(&self, bases: &Bases<'_>) -> Vec<RawChange<TaskIndex>> {
        let ids = &self.ids;
        let mut changes = Vec::new();
        let mut sequencer = Sequencer::new(&self.caps, self.even(), self.replicas.into());
        // If nothing is held, every base has room for all its replicas.
        let may_lack_room = !self.roles.fixed_place.is_empty() && !self.roles.is_decommission;
        let (mut has, mut wants) = (Vec::new(), Vec::new());
        for (index, changed) in bases.all_changed() {
            let base = u16::try_from(index).expect("at most 65,536 bases");
            match changed {
                Changed::Nowhere => {}
                Changed::Cell(cell) => {
                    let cell = usize::from(cell);
                    let name =
                        self.mapping.cells(index).get(cell).copied().unwrap_or(MappingIndex::NONE);
                    let (from, to) = (ids.id(name), bases.row(index)[cell].into());
                    // A path may have returned the cell to its old service.
                    if from != to {
                        changes.push(RawChange { base, from, to });
                    }
                }
                Changed::Anywhere => {
                    has.clear();
                    has.extend(self.mapping.row(index).iter().map(|&name| ids.id(name)));
                    wants.clear();
                    let placed = bases.row(index).iter().filter(|place| place.is_some());
                    wants.extend(placed.map(|&place| TaskIndex::from(place)));
                    // Fixed replicas on unknown services have no place, so the row lacks them.
                    wants.extend(has.iter().filter(|&&id| self.roles.role(id) == Role::Fixed));
                    if may_lack_room || bases.waivers.contains_key(&index) {
                        self.keep_leaving(bases, index, &mut wants);
                    }
                    let stays = |id| self.roles.stays(id);
                    sequencer.add(base, &has, &wants, stays, &mut changes);
                }
            }
        }
        changes
    }

    /// Adds leaving replicas to the wanted services of a base that would otherwise have fewer than
    /// before. This happens if it has no room for new ones, or if moves are limited.
    ///
    /// Any copy is better than none: a service with score 0 still works, and one that is down may
    /// return. Services that are up come first, then those that are down, then unknown names. The
    /// possible sets of services form a matroid, so this greedy choice keeps as many as any other.
    fn keep_leaving(&self, bases: &Bases<'_>, base: usize, wants: &mut Vec<TaskIndex>) {
        let (counts, full) = (self.counts(base), usize::from(self.replicas));
        let (least, least_up) = (counts.all.min(full), counts.least_up(full));
        wants.sort_unstable();
        wants.dedup();
        let is_chosen = |id: TaskIndex| bases.stays(base).contains(&self.ids.place(id));
        let mut leaving: Vec<_> = self.ids_with(base, Role::Leaving).collect();
        leaving.sort_by_key(|&id| (!is_chosen(id), !self.caps.is_up(id), id));
        for id in leaving {
            let up = wants.iter().filter(|&&id| self.caps.is_up(id)).count();
            let is_lacking_up = up < least_up && self.caps.is_up(id);
            let place = self.ids.place(id);
            let others = wants.iter().map(|&other| self.ids.place(other));
            let others = others.filter(|place| place.is_some());
            if (is_chosen(id) || wants.len() < least || is_lacking_up)
                && (place.is_none() || bases.allows_beside(base, &others, place, &self.caps))
            {
                wants.push(id);
            }
        }
    }
}

/// The bases at the start of a flow.
#[derive(Debug, Clone)]
pub(super) struct InitialFlow<'a> {
    caps: &'a Caps,
    ties: TieBreakers<'a>,
    bases: Bases<'a>,
    /// The bases that lack replicas, each with the number that it lacks.
    short: Vec<(u32, u16)>,
    /// The number of replicas that stay on each service, by place. Fixed ones don't count.
    kept: Vec<i64>,
    /// The number of replicas to place: those that stay, and those that bases lack.
    pub(super) total: i64,
}

impl<'a> InitialFlow<'a> {
    /// The number of replicas that each base lacks, if it lacks any.
    pub(super) fn lacking(&self) -> impl ExactSizeIterator<Item = usize> + Clone {
        self.short.iter().map(|&(_, lacking)| lacking.into())
    }

    /// A solver that takes the loads to these bands.
    pub(super) fn solver(self, bands: &[NodeSpec]) -> Solver<'a> {
        let tree = LoadTree::new(bands.to_vec(), &self.kept, self.total);
        Solver::new(self.caps, self.ties, self.bases, tree, self.short)
    }
}

/// The solution of a flow.
#[derive(Debug)]
pub(crate) struct Solution {
    /// The changes of a base are adjacent and in order.
    pub(crate) changes: Vec<RawChange<TaskIndex>>,
    /// `None` if no moves are needed, or if there is no proof.
    pub(crate) complete: Option<CompletePlan>,
}

/// The facts about the complete plan that a proof needs. A limited plan has them too, so that it
/// can report how many moves are left.
#[derive(Debug)]
pub(crate) struct CompletePlan {
    pub(crate) moves: usize,
    /// The load of each service, by place. Empty unless loads may have to be outside their bands.
    pub(super) loads: Vec<u64>,
    /// The numbers of the certificate.
    pub(crate) numbers: Numbers,
}

impl From<Vec<RawChange<TaskIndex>>> for Solution {
    /// A solution without a proof that it has the fewest moves.
    fn from(changes: Vec<RawChange<TaskIndex>>) -> Self {
        Self { changes, complete: None }
    }
}

/// The number of moves among these changes.
pub(crate) fn count_moves(changes: &[RawChange<TaskIndex>]) -> usize {
    changes.iter().filter(|change| change.to.is_some()).count()
}
