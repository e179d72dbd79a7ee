//! Finds out what has room under the maximum loads.
//!
//! These flows ignore the bands: each service lacks as many replicas as it has room for. So they move only
//! the replicas that have to move.

use crate::planner::flow::{LoadTree, Overflow, Short, Solver};
use crate::planner::room::Capacity;
use crate::planner::survey::Survey;
use crate::planner::task::Task;
use crate::util::{Place, bisect};

impl Task<'_> {
    /// The smallest load to which all lower maximum loads have to rise, so that all replicas have room under
    /// the caps of this task. `None` if they have room already.
    pub(in crate::planner) fn needed_max_load(&self) -> Option<u64> {
        // If all replicas can move, the shares prove that they fit.
        let is_restricted = self.goal.may_miss_bands()
            || !self.caps.closed.is_empty()
            || !self.bounds.short.is_empty();
        let has_limits = || {
            self.topology.has_max_loads()
                || (self.goal.rules().is_spread() && self.topology.has_closed_loads())
        };
        if !is_restricted || !has_limits() {
            return None;
        }
        let caps = self.caps.clone().without_prices();
        let (start, load_nodes) = self.start_under(&caps, self.survey_under(&caps));
        let bases = self.mapping.num_bases() as u64;
        let services: Vec<_> = self.topology.by_place().collect();
        let takes_part = caps.taking_part();
        let room = |place: Place, max_load: u64| {
            let service = services[place.index()];
            let highest = service.closed_at().map_or(bases, u64::from);
            let limit = if takes_part[place.index()] {
                service.limit(bases).max(max_load).min(highest)
            } else {
                0
            };
            limit.saturating_sub(load_nodes.fixed[place.index()]).cast_signed()
        };
        let places = Place::all(services.len());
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

    /// Whether the caps leave some base no room, whatever the loads are.
    pub(in crate::planner) fn has_base_without_room(&self) -> bool {
        // A replica that stays takes the room of at most one other. So most plans need no survey.
        let replicas = usize::from(self.replicas);
        let room = || Capacity::new(&self.caps).fill(&mut Vec::new(), &[], replicas, None);
        if !self.may_miss_bands || (self.mapping.width() <= replicas && room() == replicas) {
            return false;
        }
        let survey = self.survey();
        !survey.bases.waivers.is_empty() || survey.broken.iter().any(|broken| broken.stuck > 0)
    }

    /// A solver without sources, in which each service lacks as many replicas as it has room for. Returns the bases
    /// that lack replicas too.
    pub(in crate::planner) fn solver_of_rooms<'s>(
        &'s self,
        survey: Survey<'s>,
    ) -> (Solver<'s>, Vec<Short>) {
        let (mut start, load_nodes) = self.start(survey);
        let loads = load_nodes.with_fixed(&start.kept.loads);
        let bases = self.mapping.num_bases() as u64;
        let rooms = self
            .topology
            .by_place()
            .zip(loads)
            .map(|(service, load)| service.limit(bases).saturating_sub(load));
        let tree = LoadTree::without_arcs(rooms.map(|room| -room.cast_signed()));
        let short = std::mem::take(&mut start.kept.short);
        (start.solver_on(tree), short)
    }
}
