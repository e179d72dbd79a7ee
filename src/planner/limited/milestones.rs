//! The whole curve of a task, for the question what each number of moves gains.

use super::curve::Milestone;
use super::{Problem, widened};
use crate::planner::flow::Mixing;
use crate::planner::task::Task;
use crate::proof::Certificate;

impl Task<'_> {
    /// The number of bases whose quorum a limited plan restores first, and the number of moves for
    /// that.
    pub(crate) fn to_revive(&self) -> (usize, usize) {
        self.terms().to_revive()
    }

    /// The milestones from no moves to all moves. Each has the certificate that proves the part
    /// after it, if there is one.
    pub(crate) fn milestones(&self) -> Vec<(Milestone, Option<Certificate>)> {
        let mut problem = Problem::new(self, self.survey());
        if self.may_miss_bands {
            let (bases, _) = problem.solve(Mixing::None);
            problem.reachable = widened(&problem.load_nodes.nodes, &self.final_loads(&bases));
        }

        let mut milestones = Vec::new();
        problem.follow_curve(|milestone, potentials| {
            let is_proven = !self.may_miss_bands && milestone.short == 0;
            let certificate = is_proven.then(|| {
                let potentials =
                    problem.load_nodes.potentials(&self.topology, &self.caps, potentials);
                potentials.by_name(&self.topology)
            });
            milestones.push((milestone, certificate));
        });
        milestones
    }
}
