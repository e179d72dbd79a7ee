//! No plan gives up data unasked: the options decide on dead and on missing bases.

use super::error::RebalanceError;
use super::task::Task;
use crate::cluster::Base;
use crate::options::{DeadBases, MissingBases};
use crate::plan::Plan;

impl Task<'_> {
    /// The plan, unless it gives a service to a base that has nothing to copy from, and the options
    /// of the task refuse this.
    pub(crate) fn keeping_data(&self, plan: Plan) -> Result<Plan, RebalanceError> {
        let Self { mapping, topology, .. } = self;
        if self.dead == DeadBases::Refuse
            && let Some((first, count)) = filled(&plan, &mapping.dead_bases(topology))
        {
            return Err(RebalanceError::DeadBases { count, first });
        }
        // Only an addition can place a missing base. Most plans have none, and need no search.
        if self.missing == MissingBases::Refuse && plan.has_additions() {
            let missing: Vec<_> = mapping.missing_bases().collect();
            if missing.len() < mapping.num_bases()
                && let Some((first, count)) = filled(&plan, &missing)
            {
                return Err(RebalanceError::MissingBases { count, first });
            }
        }
        Ok(plan)
    }
}

/// The first of some ascending bases to which a plan gives a service, and the number of such bases.
fn filled(plan: &Plan, bases: &[Base]) -> Option<(Base, usize)> {
    if bases.is_empty() {
        return None;
    }
    let mut gets_service = vec![false; plan.digits().count()];
    for change in plan.changes().filter(|change| change.to.is_some()) {
        gets_service[change.base.index()] = true;
    }
    let mut filled = bases.iter().filter(|base| gets_service[base.index()]);
    Some((*filled.next()?, 1 + filled.count()))
}
