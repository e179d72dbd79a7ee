//! Solves a decommission, so that no receiver ends fuller than it has to.
//!
//! If replicas exceed the bands of services, the flow keeps them in the domains that still have room
//! in their own bands. The rules may allow only a few services there, which then get all the excess.
//! So a second flow counts only the bands of services. It is as near to these bands, and has the
//! same number of moves, but it can level the excess across domains.

use super::{CompletePlan, Solution};
use crate::cluster::Ratio;
use crate::planner::survey::Survey;
use crate::planner::task::Task;
use crate::util::Place;

impl Task<'_> {
    /// Like [`Task::solve`], but ignores the bands of domains if this spares the fullest receiver
    /// more than one replica.
    pub(crate) fn solve_decommission(&self, survey: Survey<'_>) -> Solution {
        let fixed = survey.fixed_loads.clone();
        let solution = self.solve(survey);
        let first = Outcome::new(self, &fixed, &solution);
        let Some(fullest) = first.fullest_receiver() else { return solution };
        if !first.may_relieve(fullest) {
            return solution;
        }

        let (start, load_nodes) = self.start(self.survey());
        let levelled = self.solve_from(start, &load_nodes.without_domain_bands());
        let second = Outcome::new(self, &fixed, &levelled);
        let to_beat = first.load_for_weight(fullest, -1);
        let is_lower = second.receivers().all(|place| second.load_for_weight(place, 0) < to_beat);
        if is_lower { levelled } else { solution }
    }
}

/// The loads that a solution leads to.
struct Outcome<'a> {
    task: &'a Task<'a>,
    /// The replicas that stay on each service, by place.
    fixed: &'a [u64],
    plan: &'a CompletePlan,
}

impl<'a> Outcome<'a> {
    const fn new(task: &'a Task<'a>, fixed: &'a [u64], solution: &'a Solution) -> Self {
        let plan = solution.complete.as_ref().expect("the flow of a decommission has a proof");
        Self { task, fixed, plan }
    }

    /// The services that get replicas.
    fn receivers(&self) -> impl Iterator<Item = Place> {
        let has_grown = |place: &Place| self.plan.loads[place.index()] > self.fixed[place.index()];
        self.task.caps.open().filter(has_grown)
    }

    /// The last replica doesn't count, since it can be the rest of an even division.
    fn fullest_receiver(&self) -> Option<Place> {
        self.receivers().max_by_key(|&place| self.load_for_weight(place, -1))
    }

    /// The load of a service with `extra` more replicas, divided by its weight.
    fn load_for_weight(&self, place: Place, extra: i64) -> Ratio {
        let topology = &self.task.topology;
        let weight = topology.at(topology.by_location()[place.index()]).weight();
        let load = self.plan.loads[place.index()].saturating_add_signed(extra);
        Ratio::new(load, weight.get().into())
    }

    /// Whether a service is above its band, and may have a path to an emptier one. Most
    /// decommissions fail this test, and need no second flow.
    fn may_relieve(&self, fullest: Place) -> bool {
        let Task { topology, bounds, caps, .. } = self.task;
        let band = bounds.shares.service_band(topology.by_location()[fullest.index()]);
        if self.plan.loads[fullest.index()] <= band.ceil {
            return false;
        }
        // Another receiver costs no further move, so only a price leads to a higher potential.
        let potential =
            |place: Place| self.plan.potentials.wide(|numbers| numbers.services[place.index()]);
        let mut reachable = caps
            .open()
            .filter(|&place| !caps.prices.is_empty() || potential(place) <= potential(fullest));
        let to_beat = self.load_for_weight(fullest, -1);
        reachable.any(|place| self.load_for_weight(place, 1) < to_beat)
    }
}
