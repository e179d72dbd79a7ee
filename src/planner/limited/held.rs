//! Held bases that need no move. They must not change the result of a limited plan.
//!
//! The heuristics break ties differently if a base is held, and a hold lets loads get worse. So
//! the planner first plans without the hold, and uses that plan if it leaves the held bases alone.

use crate::cluster::Base;
use crate::planner::solve::{CompletePlan, Solution};
use crate::planner::task::Task;
use crate::proof::Goal;
use crate::util::Place;

impl Task<'_> {
    /// The same task without its held bases. `None` if there are none, or if one is invalid.
    pub(super) fn without_held_bases(&self) -> Option<Task<'_>> {
        let Goal::Rebalance(options) = &self.goal else { return None };
        if options.hold_bases.is_empty() || !options.hold_bases.iter().all(|&it| self.is_valid(it))
        {
            return None;
        }
        let mut options = options.clone();
        options.hold_bases.clear();
        Task::new(&self.mapping, &self.topology, Goal::Rebalance(options)).ok()
    }

    /// Accepts a solution of the task without held bases, if neither it nor the complete plan needs
    /// them. With the hold, the complete plan has `moves` and leads to `loads`.
    pub(super) fn adopt(&self, unheld: Solution, moves: usize, loads: &[u64]) -> Option<Solution> {
        let (terms, complete) = (self.terms(), unheld.complete?);
        let penalty = |loads: &[u64]| if loads.is_empty() { 0 } else { terms.penalty(loads) };
        let is_same_cost = complete.moves == moves && penalty(&complete.loads) == penalty(loads);
        let changes_held = unheld.changes.iter().any(|it| terms.is_frozen(it.base.into()));
        // A hold only removes choices, so the same numbers prove at least the same bound.
        let complete = Some(CompletePlan { loads: loads.to_vec(), ..complete });
        (is_same_cost && !changes_held).then_some(Solution { changes: unheld.changes, complete })
    }

    /// Whether a hold may force loads to rise: services are held, or the complete plan leads to
    /// `loads` that are outside their bands.
    pub(super) fn is_hindered(&self, loads: &[u64]) -> bool {
        let holds_services = matches!(&self.goal, Goal::Rebalance(it) if !it.hold.is_empty());
        holds_services || self.may_miss_bands && self.terms().penalty(loads) > 0
    }

    /// Whether a base is valid before the plan.
    fn is_valid(&self, base: Base) -> bool {
        let places: Vec<_> = self.ids_of(base.index()).map(|id| self.ids.place(id)).collect();
        let is_allowed = |(at, &place): (usize, &Place)| {
            self.topology.index_at(place).is_some_and(|it| self.topology.at(it).is_available())
                && self.caps.allows(&places[..at].iter().copied(), place)
        };
        [places.len(), self.mapping.row(base.index()).len()] == [usize::from(self.replicas); 2]
            && places.iter().enumerate().all(is_allowed)
    }
}
