//! Solves a rebalance so that its result has the shares of its plan.
//!
//! A closed service may have to give a base away, and can't get another. If this leaves it below its band, the next
//! check counts it with its new load. So the task is solved once more, with the shares of this check.

use super::Solution;
use crate::planner::task::{Presets, Task};

/// A task with its complete solution.
pub(crate) struct Solved<'a> {
    pub(crate) task: Task<'a>,
    pub(crate) solution: Solution,
    /// Whether no base breaks a rule before the plan, except that it may lack replicas.
    pub(crate) keeps_caps: bool,
}

impl<'a> Task<'a> {
    /// Solves a rebalance. If that gives a base more than `max_moves`, all bases get as few as possible.
    pub(crate) fn solved(self, max_moves: usize) -> Solved<'a> {
        let solve = |task: Self| {
            let survey = task.survey();
            let keeps_caps = survey.broken.is_empty();
            Solved { solution: task.solve_per_base(survey, max_moves), task, keeps_caps }
        };
        let first = solve(self);
        first.task.with_final_loads(&first.solution).map_or(first, solve)
    }

    /// The same task with the shares of a result. `None` if they are the same.
    fn with_final_loads(&self, solution: &Solution) -> Option<Self> {
        let by_place = &solution.complete.as_ref()?.loads;
        let load = |service| by_place[self.topology.place(service).index()];
        let is_below = |service| self.bounds.shares.is_out_of_reach(service, load(service));
        if !self.topology.closed().any(is_below) {
            return None;
        }

        let loads = self.topology.numbered().map(|(service, _)| load(service).try_into().ok());
        let loads: Vec<_> = loads.collect::<Option<_>>()?;
        let Self { input: (mapping, topology), bounds, dead, missing, .. } = self;
        let presets = Presets {
            rules: Some(bounds.rules),
            has_prices: false,
            short: &bounds.short,
            loads: Some(&loads),
        };
        let mut task = Self::fitting(mapping, topology, &self.goal, presets).ok()?;
        (task.dead, task.missing) = (*dead, *missing);
        task.lack_of_room.clone_from(&self.lack_of_room);
        Some(task)
    }
}
