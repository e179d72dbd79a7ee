//! The failure of a command that finds no plan. Its hint is tried before it is given.

use std::collections::BTreeSet;

use meta0::{Plan, RebalanceOptions, ReplaceError, Rules, ServiceIndex, Topology};

use super::PlanContext;
use crate::cluster::topology::take_domains;
use crate::failure::Failure;
use crate::text::words::{first_names, repeated_option};

impl PlanContext<'_> {
    /// The failure for an error of the planner on a cluster.
    pub(crate) fn refused(&self, error: ReplaceError, cluster: &Topology) -> Failure {
        let drained = self.options.get_drain().iter().chain(&self.leavers);
        Failure::from_library("no plan", error, cluster, drained, &self.input.rules.max_load)
    }

    /// Plans with the caps of `--keep-tolerance`. They are blamed only if there is a plan without
    /// them.
    pub(crate) fn attempt(
        &self,
        plan: impl Fn(&Topology, Rules) -> Result<Plan, Failure>,
    ) -> Result<Plan, Failure> {
        match (plan(&self.cluster.topology, self.options.get_rules()), &self.uncapped) {
            (Err(failure), Some(uncapped)) if failure.is_impossible() => {
                _ = plan(uncapped, self.input.rules.to_rules()?)?;
                Err(failure.hint(
                    "leave out --keep-tolerance: the report then says what can be lost after the plan",
                ))
            }
            (result, _) => result,
        }
    }

    /// Makes a plan. If that is impossible only because services are down, the hint holds them.
    pub(super) fn plan_or_hint(
        &self,
        cluster: &Topology,
        options: &RebalanceOptions,
        plan: impl Fn(&Topology, RebalanceOptions) -> Result<Plan, ReplaceError>,
    ) -> Result<Plan, Failure> {
        plan(cluster, options.clone()).map_err(|error| {
            let failure = self.refused(error, cluster);
            let holding = |names: &[&str]| plan(cluster, options.clone().hold(names));
            let down = self.down_domains();
            let count = (1..=down.len().min(MAX_HOLDS)).find(|&it| holding(&down[..it]).is_ok());
            let helps = |names: &&[&str]| holding(names).is_ok_and(|plan| !plan.is_empty());
            let Some(held) = count.map(|count| &down[..count]).filter(helps) else {
                return failure;
            };
            failure.first_hint(&format!(
                "if {} will return, {} plans for the other services under the same rules",
                first_names(held),
                repeated_option("--hold", held)
            ))
        })
    }

    /// The domains that are down and not drained, the coarsest first.
    fn down_domains(&self) -> Vec<&str> {
        let cluster = &self.cluster.topology;
        let drained = self.options.get_drain().iter().chain(&self.leavers);
        let drained: BTreeSet<_> = drained.flat_map(|name| cluster.select(name)).collect();
        let is_down =
            |it: &ServiceIndex| !cluster.services()[it.index()].is_up() && !drained.contains(it);
        let mut down = cluster.by_location().iter().copied().filter(is_down).collect();
        take_domains(cluster, &mut down, |_| true, 1)
    }
}

/// The maximum number of domains that a hint holds. Each takes one more plan.
const MAX_HOLDS: usize = 4;
