//! The warnings of a plan that was made earlier.

use super::case::{Case, Shared};
use super::findings::{full_receivers, overfill, peak};
use super::{Drawback, Wish};
use crate::cluster::Topology;
use crate::mapping::PrefixMapping;
use crate::options::RebalanceOptions;
use crate::plan::{ApplyError, Plan};
use crate::proof::Goal;

impl Plan {
    /// The [warnings](Drawback::is_warning) that a review would have for this plan, the worst
    /// first. Use it for a stored plan, since services can have gone down in the meantime.
    ///
    /// # Errors
    ///
    /// [`ApplyError`] if the plan was made for another mapping.
    pub fn warnings(
        &self,
        mapping: &PrefixMapping,
        topology: &Topology,
    ) -> Result<Vec<Drawback>, ApplyError> {
        let mapping = self.accept(mapping)?;
        // A case panics on a plan whose changes don't fit, so this is checked first.
        drop(mapping.apply(self)?);
        let rules = self.goal().map(Goal::rules);
        let tolerance = self.goal().map_or_default(Goal::tolerance);
        let drained: Vec<_> = self.drained().map(str::to_owned).collect();
        let case = Case {
            mapping: &mapping,
            shared: &Shared::default(),
            topology: self.weigh(topology).into_owned().into(),
            options: RebalanceOptions::new(rules.unwrap_or_default().pinned()).tolerance(tolerance),
            // A check looks for no better plan.
            wish: Wish::check(),
            needs_unlocking: false,
            location_warnings: &Drawback::of_locations_with(&mapping, topology, &drained),
        };
        let feasible = case.with_obstacles(self.clone(), Vec::new());
        let review = case.judge(feasible).ranked();

        Ok(review.warnings().cloned().map(Drawback::without_proposals).collect())
    }

    /// The warnings about the receivers of a stored plan, by the disks and the maximum loads of today: those that are
    /// nearly full or would get so, and those that would exceed their maximums. `mapping` is that before the plan.
    #[must_use]
    pub fn load_warnings(&self, mapping: &PrefixMapping, topology: &Topology) -> Vec<Drawback> {
        let disks = full_receivers(self, topology).or_else(|| overfill(self, mapping, topology));
        disks.into_iter().chain(peak(self, mapping, topology)).collect()
    }
}
