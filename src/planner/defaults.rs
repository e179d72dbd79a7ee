//! What the caller of an operation hasn't stated. All entrances complete it here, so they agree.

use super::error::RebalanceError;
use crate::cluster::{Rules, Topology};
use crate::mapping::PrefixMapping;
use crate::options::RebalanceOptions;

impl PrefixMapping {
    /// The rules of a plan, which state their replicas.
    pub(crate) fn rules_of_plan(&self, rules: Rules) -> Result<Rules, RebalanceError> {
        let rules = self.implied_rules(rules);
        match self.contradiction(rules) {
            Some(replicas) => Err(RebalanceError::OtherReplicas { replicas }),
            None => Ok(rules.pinned()),
        }
    }

    /// The options of a plan: they state their replicas, and hold no service that is drained and down.
    pub(crate) fn options_of_plan(
        &self,
        topology: &Topology,
        options: &RebalanceOptions,
    ) -> Result<RebalanceOptions, RebalanceError> {
        let rules = self.rules_of_plan(options.rules)?;
        Ok(options.clone().rules(rules).with_drains_first(topology))
    }
}
