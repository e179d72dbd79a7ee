//! Solves a task: starts the flow, and turns its result into changes and a proof.

use super::caps::Caps;
use super::flow::{
    Bases, Changed, FairLoad, LoadTree, Mixing, NodeSpec, Random, Solver, TieBreakers,
};
use super::load_nodes::LoadNodes;
use super::sequence::Sequencer;
use super::survey::{Kept, Survey};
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
        let fixed_loads = std::mem::take(&mut survey.fixed_loads);
        let has_urgent_copies = self.has_urgent_copies();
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
        let caps = &self.caps;
        let load_nodes =
            LoadNodes::new(&self.topology, &self.shares, caps, fixed_loads, self.may_miss_bands);

        let total = survey.replicas_to_place();
        let kept = survey.keep(caps, ties.even, |place| load_nodes.nodes[place.index()].high);
        (InitialFlow { caps, ties, bases: survey.bases, kept, total }, load_nodes)
    }

    /// Whether a rebalance replaces replicas that are down or unknown.
    fn has_urgent_copies(&self) -> bool {
        let is_lost = |&id: &TaskIndex| !self.caps.is_up(id) && !self.roles.stays(id);
        !self.roles.is_decommission && self.ids.by_name.iter().any(is_lost)
    }

    /// The fair load of each place.
    fn fair_loads(&self, fixed_loads: &[u64]) -> Vec<FairLoad> {
        let services = self.topology.by_location().iter().zip(fixed_loads);
        let fair_loads = services.map(|(&service, fixed)| {
            let share = self.shares.services()[service.index()];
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
        let terms = self.terms();
        let penalty = if loads.is_empty() { 0 } else { terms.penalty(loads) };
        // The bound covers moves and penalties together, and can't exceed their sum in this
        // solution. Without the penalty, it is a bound on the moves.
        let bound = terms.bound(numbers, Some(*moves as i128 + penalty)) - penalty;
        let lower_bound = usize::try_from(bound.max(0)).unwrap_or(usize::MAX);
        let certificate = numbers.by_name(&self.topology);
        Proof { certificate, lower_bound }
    }

    /// The changes that lead to the mapping `after`, which names services by address. They are in
    /// an order that breaks no rule that a base keeps.
    pub(crate) fn changes_to(&self, after: &PrefixMapping) -> Vec<RawChange<TaskIndex>> {
        let after_ids: Vec<TaskIndex> = after.names().map(|name| self.id(name)).collect();
        let mut sequencer = Sequencer::new(&self.caps, &self.topology);
        let mut changes = Vec::new();
        let mut has = Vec::new();
        let mut wants = Vec::new();
        let rows = self.mapping.rows().zip(after.rows());
        for (base, (row_before, row_after)) in (0..=u16::MAX).zip(rows) {
            has.clear();
            has.extend(row_before.iter().map(|&name| self.ids.id(name)));
            wants.clear();
            wants.extend(row_after.iter().map(|name| after_ids[name.index()]));
            let differs = has.len() != wants.len() || wants.iter().any(|id| !has.contains(id));
            if differs {
                sequencer.add(base, &has, &wants, |id| self.roles.stays(id), &mut changes);
            }
        }
        changes
    }

    /// The changes of all bases, in an order that breaks no rule that a base keeps.
    pub(crate) fn changes(&self, bases: &Bases<'_>) -> Vec<RawChange<TaskIndex>> {
        let mut sequencer = Sequencer::new(&self.caps, &self.topology);
        let mut changes = Vec::new();
        let mut has = Vec::new();
        let mut wants = Vec::new();
        for (index, changed) in bases.all_changed() {
            let base = u16::try_from(index).expect("at most 65,536 bases");
            match changed {
                Changed::Nowhere => {}
                Changed::Cell(cell) => {
                    let cell = usize::from(cell);
                    let old_name = self.mapping.cells(index).get(cell).copied();
                    let from = self.ids.id(old_name.unwrap_or(MappingIndex::NONE));
                    let to = TaskIndex::from(bases.row(index)[cell]);
                    // A path may have returned the cell to its old service.
                    if from != to {
                        changes.push(RawChange { base, from, to });
                    }
                }
                Changed::Anywhere => {
                    has.clear();
                    has.extend(self.mapping.row(index).iter().map(|&name| self.ids.id(name)));
                    self.find_wanted(bases, index, &has, &mut wants);
                    sequencer.add(base, &has, &wants, |id| self.roles.stays(id), &mut changes);
                }
            }
        }
        changes
    }

    /// Sets `wants` to the services of a base after the plan, possibly with repeats. `has` lists
    /// its services before the plan.
    #[inline]
    fn find_wanted(
        &self,
        bases: &Bases<'_>,
        base: usize,
        has: &[TaskIndex],
        wants: &mut Vec<TaskIndex>,
    ) {
        wants.clear();
        let placed = bases.row(base).iter().filter(|place| place.is_some());
        wants.extend(placed.map(|&place| TaskIndex::from(place)));
        // Fixed replicas on unknown services have no place, so the row lacks them.
        wants.extend(has.iter().filter(|&&id| self.roles.role(id) == Role::Fixed));

        // If nothing is held, every base has room for all its replicas.
        let may_lack_room = !self.roles.fixed_place.is_empty() && !self.roles.is_decommission;
        if may_lack_room || bases.waivers.contains_key(&base) {
            self.keep_leaving(bases, base, wants);
        }
    }

    /// Adds leaving replicas to the wanted services of a base that would otherwise have fewer than
    /// before. This happens if it has no room for new ones, or if moves are limited.
    ///
    /// Any copy is better than none: a service with score 0 still works, and one that is down may
    /// return. The possible sets of services form a matroid, so this greedy choice keeps as many as
    /// any other.
    fn keep_leaving(&self, bases: &Bases<'_>, base: usize, wants: &mut Vec<TaskIndex>) {
        let counts = self.counts(base);
        let least = counts.all.min(self.replicas.into());
        let least_up = counts.least_up(self.replicas.into());
        wants.sort_unstable();
        wants.dedup();

        let is_chosen = |id: TaskIndex| bases.stays(base).contains(&self.ids.place(id));
        let mut leaving: Vec<_> = self.ids_with(base, Role::Leaving).collect();
        leaving.sort_by_key(|&id| KeepOrder {
            is_unchosen: !is_chosen(id),
            is_down: !self.caps.is_up(id),
            id,
        });
        for id in leaving {
            let up = wants.iter().filter(|&&other| self.caps.is_up(other)).count();
            let is_needed_up = up < least_up && self.caps.is_up(id);
            let is_needed = is_chosen(id) || wants.len() < least || is_needed_up;
            if is_needed && self.fits_beside(bases, base, wants, id) {
                wants.push(id);
            }
        }
    }

    /// Whether a base with replicas on `others` may also have one on the service `id`.
    fn fits_beside(
        &self,
        bases: &Bases<'_>,
        base: usize,
        others: &[TaskIndex],
        id: TaskIndex,
    ) -> bool {
        let place = self.ids.place(id);
        // An unknown service is in no domain.
        if place.is_none() {
            return true;
        }
        let places = others.iter().map(|&other| self.ids.place(other));
        bases.allows_beside(base, &places.filter(|place| place.is_some()), place, &self.caps)
    }
}

/// The order in which a base keeps its leaving replicas, the lowest first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct KeepOrder {
    /// A limited plan has left room for the replicas that it has chosen to keep.
    is_unchosen: bool,
    /// Only a replica that is up counts for the quorum.
    is_down: bool,
    /// Known services come before unknown names.
    id: TaskIndex,
}

/// The bases at the start of a flow.
#[derive(Debug, Clone)]
pub(super) struct InitialFlow<'a> {
    caps: &'a Caps,
    ties: TieBreakers<'a>,
    bases: Bases<'a>,
    kept: Kept,
    /// The number of replicas to place: those that stay, and those that bases lack.
    pub(super) total: i64,
}

impl<'a> InitialFlow<'a> {
    /// The number of replicas that each base lacks, if it lacks any.
    pub(super) fn lacking(&self) -> impl Iterator<Item = usize> {
        self.kept.short.iter().map(|&(_, lacking)| lacking.into())
    }

    /// Whether a base has to drop a replica that is allowed to stay on its service.
    pub(super) const fn has_broken_bases(&self) -> bool {
        self.bases.is_any_changed
    }

    /// Whether held services leave a base no room within the rules.
    pub(super) fn has_waivers(&self) -> bool {
        !self.bases.waivers.is_empty()
    }

    /// A solver that takes the loads to these bands.
    pub(super) fn solver(self, bands: &[NodeSpec]) -> Solver<'a> {
        let tree = LoadTree::new(bands.to_vec(), &self.kept.loads, self.total);
        Solver::new(self.caps, self.ties, self.bases, tree, self.kept.short)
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
