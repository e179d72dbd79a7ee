//! The task whose replicas fit.
//!
//! The shares prove that all replicas fit under the default caps only if all can move. Otherwise a flow decides.
//! If they fit, no plan pays a price, so the task needs none. If they don't fit at any price, only a
//! [repair](super::repair) is left.

use super::error::RebalanceError;
use super::task::{Presets, Task};
use crate::cluster::Topology;
use crate::mapping::PrefixMapping;
use crate::placement::Unsatisfiable;
use crate::proof::Goal;
use crate::util::bisect;

impl<'a> Task<'a> {
    /// Resolves the names of a goal, and prepares its task.
    pub(crate) fn new(
        mapping: &'a PrefixMapping,
        topology: &'a Topology,
        goal: &Goal,
    ) -> Result<Self, RebalanceError> {
        let mut proof = match Self::fitting(mapping, topology, goal, Presets::NONE) {
            Err(RebalanceError::Unsatisfiable(proof)) if proof.max_load.is_some() => proof,
            result => return result,
        };
        let with_max_load = |load| {
            Task::fitting(mapping, &topology.with_max_loads_raised(load), goal, Presets::NONE)
                .map(drop)
        };

        // The load in an error is a lower bound, since the shares ignore fixed replicas.
        while let Some(load) = proof.max_load.filter(|&load| load < mapping.num_bases() as u64)
            && let Err(RebalanceError::Unsatisfiable(next)) = with_max_load(load)
        {
            proof.max_load = next.max_load.max(Some(load + 1));
        }
        // Exception: a higher maximum can loosen the even caps, so the bound may be too high.
        let fits = |load| with_max_load(load).is_ok();
        if let Some(load @ 2..) = proof.max_load
            && goal.rules().is_spread()
            && fits(load - 1)
        {
            proof.max_load = Some(bisect(1, load - 1, fits));
        }
        proof.lacks_space |= proof.max_load.is_some_and(|load| topology.has_disk_limit_below(load));
        Err(RebalanceError::Unsatisfiable(proof))
    }

    /// Like [`Task::new`]. The maximum load in an error is only a lower bound.
    pub(crate) fn fitting(
        mapping: &'a PrefixMapping,
        topology: &'a Topology,
        goal: &Goal,
        presets: Presets<'_>,
    ) -> Result<Self, RebalanceError> {
        let may_get_prices = goal.rules().has_default_caps() && !presets.has_prices;
        let with_prices =
            || Self::fitting(mapping, topology, goal, Presets { has_prices: true, ..presets });
        let task = match Self::under(mapping, topology, goal.clone(), presets) {
            Err(RebalanceError::Unsatisfiable(_)) if may_get_prices => return with_prices(),
            task => task?,
        };

        let may_get_prices = may_get_prices && !task.bounds.rules.has_prices();
        if may_get_prices && task.has_base_without_room() {
            return with_prices();
        }
        match task.needed_max_load() {
            None => Ok(task),
            Some(_) if may_get_prices => with_prices(),
            Some(load) => {
                let proof =
                    Unsatisfiable::overloaded(&task.topology, task.bounds.rules.hard(), load);
                Err(RebalanceError::Unsatisfiable(proof))
            }
        }
    }
}
