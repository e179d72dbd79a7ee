//! Finds out what has room under the maximum loads.
//!
//! These flows ignore the bands: each service lacks as many replicas as it has room for. So they move only
//! the replicas that have to move.

use crate::cluster::{Base, Topology};
use crate::planner::flow::{LoadTree, Overflow, Short};
use crate::planner::task::Task;
use crate::util::{Place, bisect};

impl Task<'_> {
    /// The smallest load to which all lower maximum loads have to rise, so that all replicas have room under
    /// the caps of this task. `None` if they have room already.
    pub(in crate::planner) fn needed_max_load(&self) -> Option<u64> {
        // Without fixed replicas, the shares prove that all replicas fit.
        if !self.may_miss_bands || !self.topology.has_max_loads() {
            return None;
        }
        let (start, load_nodes) = self.start(self.survey());
        let bases = self.mapping.num_bases() as u64;
        let limits: Vec<_> = self.topology.by_place().map(|service| service.limit(bases)).collect();
        let room = |place: Place, max_load: u64| {
            let limit =
                if self.caps.is_open(place) { limits[place.index()].max(max_load) } else { 0 };
            limit.saturating_sub(load_nodes.fixed[place.index()]).cast_signed()
        };
        let places = Place::all(limits.len());
        let excess = places.clone().map(|place| start.kept.loads[place.index()] - room(place, 0));
        let tree = LoadTree::without_arcs(excess);
        let mut solver = start.solver_on(tree);
        // Each replica that a base lacks costs one move anywhere, so these moves are tight at the potential 1.
        solver.ignore_spread();
        solver.tree.potential.fill(1);
        solver.fill_directly();

        // The replicas that are left can only go to the services that they reach, and these are full. So
        // the maximum has to rise until they have this room. The same flow then continues.
        let mut max_load = 0;
        while max_load < bases
            && let Some(Overflow { replicas, full }) = solver.fill_rooms()
        {
            let gain = |place: Place, higher: u64| room(place, higher) - room(place, max_load);
            let is_enough =
                |higher| full.iter().map(|&place| gain(place, higher)).sum::<i64>() >= replicas;
            let higher = bisect(max_load, bases, is_enough);
            for place in places.clone() {
                solver.tree.excess[place.index()] -= gain(place, higher);
            }
            max_load = higher;
        }
        (max_load > 0).then_some(max_load)
    }

    /// The bases that keep lacking replicas if the most endangered ones choose first: those that the flow has
    /// changed on the way, and the others. If it has changed some, up to `skips` bases that lack several replicas
    /// count as changed too. `limited` has the maximum loads.
    pub(in crate::planner) fn bases_without_room(
        &self,
        limited: &Topology,
        skips: usize,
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

        let (mut start, load_nodes) = self.start(survey);
        let loads = load_nodes.with_fixed(&start.kept.loads);
        let bases = self.mapping.num_bases() as u64;
        let rooms = limited
            .by_place()
            .zip(loads)
            .map(|(service, load)| service.limit(bases).saturating_sub(load));
        let tree = LoadTree::without_arcs(rooms.map(|room| -room.cast_signed()));

        // A dead base has no data to save.
        let turn = |short: &Short| self.counts(short.base as usize).up.wrapping_sub(1);
        let mut short = std::mem::take(&mut start.kept.short);
        short.sort_by_cached_key(turn);
        let turns = short.chunk_by(|a, b| turn(a) == turn(b));
        let (bases, left) = start.solver_on(tree).fill_in_turns(turns);

        let is_changed = |short: &Short| {
            let base = short.base as usize;
            bases.moves(base) > 0 || bases.lost(base).next().is_some()
        };
        let (mut changed, mut others): (Vec<_>, Vec<_>) = left.into_iter().partition(is_changed);
        if !changed.is_empty() {
            changed.extend(others.extract_if(.., |short| short.lacking > 1).take(skips));
        }
        [changed, others].map(|some| some.iter().map(|short| base_at(short.base)).collect()).into()
    }
}
