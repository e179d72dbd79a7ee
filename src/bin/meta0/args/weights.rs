//! The weights of services, from `--weight` and `--weight-from`.

use meta0::{Naming, PrefixMapping, RulesFile, Topology};

use crate::args::rules::RuleArgs;
use crate::failure::Failure;
use crate::input::Cluster;

impl RuleArgs {
    /// The services of a cluster with their weights. `mapping` has further services that can be
    /// named.
    pub(crate) fn weigh(
        &self,
        cluster: &Cluster,
        mapping: Option<&PrefixMapping>,
    ) -> Result<Topology, Failure> {
        let naming = Naming { cluster: &cluster.topology, mapping };
        let weighed =
            naming.weigh(&self.to_file_for(naming), &cluster.list, self.replaced.as_ref());
        weighed.map_err(|mut error| {
            error.key = match error.key.strip_prefix("weight_from") {
                Some(tag) => format!("--weight-from{tag}"),
                None => self.source("--weight"),
            };
            error.into()
        })
    }

    /// The rules file with these arguments, without the names that have gone.
    pub(crate) fn to_file_for(&self, naming: Naming<'_>) -> RulesFile {
        let mut rules = self.clone();
        rules.drain.retain(|name| !self.is_gone(naming, name));
        rules.hold.retain(|name| !self.is_gone(naming, name));
        rules.weight.retain(|(name, _)| !self.is_gone(naming, name));
        // A file has no order. Of the weights for the ID and the address of a service, the last counts.
        for (name, _) in &mut rules.weight {
            if let Some(service) = naming.cluster.find(name)
                && naming.cluster.in_location(name).is_empty()
            {
                naming.cluster.services()[service.index()].address().clone_into(name);
            }
        }
        rules.to_file()
    }
}
