//! Held bases that need no move. They must not change the result of a limited plan.
//!
//! The heuristics break ties differently if a base is held, and a hold lets loads get worse. So
//! the planner first plans without the hold, and uses that plan if it leaves the held bases alone.

use super::MoveLimits;
use super::invalid::are_valid_together;
use crate::cluster::Base;
use crate::planner::solve::{CompletePlan, Solution};
use crate::planner::task::Task;
use crate::proof::Goal;

impl Task<'_> {
    /// Plans as if no base were held. Returns the solution if neither it nor the complete plan
    /// needs the held bases. With the hold, the complete plan has `moves` and leads to `loads`.
    pub(super) fn solve_without_held_bases(
        &self,
        limits: MoveLimits,
        moves: usize,
        loads: &[u64],
    ) -> Option<Solution> {
        let unheld = self.without_held_bases()?;
        let Solution { changes, complete } = unheld.solve_within(unheld.survey(), limits);
        let complete = complete?;

        let terms = self.terms();
        let penalty = |loads: &[u64]| if loads.is_empty() { 0 } else { terms.penalty(loads) };
        let is_same_cost = complete.moves == moves && penalty(&complete.loads) == penalty(loads);
        let changes_held_base = changes.iter().any(|change| terms.is_frozen(change.base.into()));
        if !is_same_cost || changes_held_base {
            return None;
        }

        // A hold only removes choices, so the same potentials prove at least the same bound.
        let complete = CompletePlan { loads: loads.to_vec(), ..complete };
        Some(Solution { changes, complete: Some(complete) })
    }

    /// The same task without its held bases. `None` if there are none, or if one is invalid.
    fn without_held_bases(&self) -> Option<Task<'_>> {
        let Goal::Rebalance(options) = &self.goal else { return None };
        let held = &options.hold_bases;
        if held.is_empty() || !held.iter().all(|&base| self.is_valid(base)) {
            return None;
        }
        let mut options = options.clone();
        options.hold_bases.clear();
        Task::new(&self.mapping, &self.topology, Goal::Rebalance(options)).ok()
    }

    /// Whether a hold may force loads to rise: services are held, or the complete plan leads to
    /// `loads` that are outside their bands.
    pub(super) fn may_force_loads_up(&self, loads: &[u64]) -> bool {
        if matches!(&self.goal, Goal::Rebalance(options) if !options.hold.is_empty()) {
            return true;
        }
        self.may_miss_bands && self.terms().penalty(loads) > 0
    }

    /// Whether a base is valid before the plan.
    fn is_valid(&self, base: Base) -> bool {
        let places: Vec<_> = self.ids_of(base.index()).map(|id| self.ids.place(id)).collect();
        let has_repeats = self.mapping.row(base.index()).len() != places.len();
        let has_all_replicas = places.len() == usize::from(self.replicas);
        has_all_replicas && !has_repeats && are_valid_together(self, &places)
    }
}
