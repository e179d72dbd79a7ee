//! Finds the bases that have no room under the maximum loads, if the most endangered ones choose first.

use crate::cluster::{Base, Topology};
use crate::planner::flow::{LoadTree, NodeSpec, Short};
use crate::planner::task::Task;

impl Task<'_> {
    /// The bases that keep lacking replicas: those that the flow has changed on the way, and the others.
    /// `limited` has the maximum loads.
    pub(in crate::planner) fn bases_without_room(
        &self,
        limited: &Topology,
    ) -> (Vec<Base>, Vec<Base>) {
        let survey = self.survey();
        let base_at =
            |base: u32| self.mapping.digits().base(base as usize).expect("a base of the mapping");
        // The caps leave these bases no room.
        let stuck = survey.broken.iter().filter(|broken| broken.stuck > 0);
        let stuck: Vec<_> = stuck.map(|broken| base_at(broken.base)).collect();
        if !stuck.is_empty() {
            return (stuck, Vec::new());
        }

        // In this tree without arcs, each service lacks as many replicas as it has room for.
        let (mut start, load_nodes) = self.start(survey);
        let loads = load_nodes.with_fixed(&start.kept.loads);
        let bases = self.mapping.num_bases() as u64;
        let rooms = limited
            .by_place()
            .zip(loads)
            .map(|(service, load)| service.limit(bases).saturating_sub(load));
        let deficits: Vec<_> = rooms.map(|room| -room.cast_signed()).collect();
        let tree = LoadTree::new(vec![NodeSpec::ROOT; deficits.len() + 1], &deficits, 0);

        // A dead base has no data to save.
        let turn = |short: &Short| self.counts(short.base as usize).up.wrapping_sub(1);
        let mut short = std::mem::take(&mut start.kept.short);
        short.sort_by_cached_key(turn);
        let turns = short.chunk_by(|a, b| turn(a) == turn(b));
        let (bases, left) = start.solver_on(tree).fill_in_turns(turns);

        let is_changed = |&base: &Base| {
            bases.moves(base.index()) > 0 || bases.lost(base.index()).next().is_some()
        };
        left.iter().map(|short| base_at(short.base)).partition(is_changed)
    }
}
