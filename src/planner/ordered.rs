//! Puts the changes of a solution in their [order](crate::plan::order), and makes their plan.

use super::solve::count_moves;
use super::task::Task;
use crate::mapping::{PrefixMapping, RawChange};
use crate::placement::{Excess, RulesInForce};
use crate::plan::order::{Cluster, Known, MoveLimits, Order};
use crate::plan::{Origin, Plan, Proof, Settings};
use crate::util::{Holder, TaskIndex};

/// Changes that ascend by base. Those of a base are in a safe order.
type Changes = Vec<RawChange<TaskIndex>>;

impl Task<'_> {
    /// The plan of these changes for the goal of the task.
    pub(crate) fn plan(&self, changes: Changes, proof: Option<Proof>) -> Plan {
        let rules = self.reached_rules(&changes);
        self.plan_in(&self.cluster(), changes, proof, rules)
    }

    /// The plan of the first changes within limits on moves. `keeps_caps` tells whether the replicas
    /// that may stay are known to keep the caps.
    pub(crate) fn limited_plan(
        &self,
        mut changes: Changes,
        proof: Proof,
        limits: MoveLimits,
        keeps_caps: bool,
    ) -> Plan {
        let rules = self.reached_rules(&changes);
        let mut cluster = self.cluster();
        if keeps_caps && self.only_drains(&changes) {
            cluster = cluster.knowing(Known::OnlyDrains);
        }
        let moves_by_base = changes.chunk_by(|a, b| a.base == b.base).map(count_moves);
        if limits != MoveLimits::NONE && !limits.allow(moves_by_base) {
            let first = order(&cluster, &changes).cut(limits);
            changes = first.into_iter().map(|index| changes[index]).collect();
        }
        self.plan_in(&cluster, changes, Some(proof), rules)
    }

    /// The plan of changes that no goal explains.
    pub(crate) fn plan_without_goal(&self, changes: Changes) -> Plan {
        self.in_waves(&self.cluster(), changes, Origin::Diff)
    }

    /// The rules with the caps that the result of a complete plan reaches.
    fn reached_rules(&self, changes: &Changes) -> RulesInForce {
        let rules = self.bounds.rules;
        if !rules.has_prices() {
            return rules;
        }
        rules.reaching(Excess::new(&self.result(changes), &self.topology, rules).most)
    }

    /// The excess of a mapping. It is 0 unless the task has prices.
    pub(crate) fn excess(&self, mapping: &PrefixMapping) -> u64 {
        let rules = self.bounds.rules;
        if rules.has_prices() { Excess::new(mapping, &self.topology, rules).total } else { 0 }
    }

    /// The mapping after some changes.
    pub(crate) fn result(&self, changes: &Changes) -> PrefixMapping {
        let (names, numbered) = self.number_names(changes.clone());
        self.mapping.edit(&names, &numbered).expect("the changes are for this mapping")
    }

    /// What the order needs to know.
    pub(crate) fn cluster(&self) -> Cluster<'_> {
        let by_name = self.ids.by_name.iter().map(|&id| id.into()).collect();
        let cluster = Cluster::new(&self.mapping, by_name, &self.topology, self.ids.len());
        cluster.with_goal(self.bounds.free_caps(), Some(&self.bounds.shares)).knowing(Known::Paired)
    }

    /// Whether each replica is on an available service or leaves one that is up, and no change adds or
    /// removes a replica.
    fn only_drains(&self, changes: &Changes) -> bool {
        let is_calm = |&id: &TaskIndex| {
            let Some(service) = self.topology.index_at(self.ids.place(id)) else { return false };
            let service = self.topology.at(service);
            service.is_available() || (service.is_up() && !self.roles.stays(id))
        };
        self.ids.by_name.iter().all(is_calm)
            && changes.iter().all(|change| change.from.is_some() && change.to.is_some())
    }

    fn plan_in(
        &self,
        cluster: &Cluster<'_>,
        changes: Changes,
        proof: Option<Proof>,
        rules: RulesInForce,
    ) -> Plan {
        let plan = self.in_waves(cluster, changes, Origin::Goal(Box::new(self.goal.clone())));
        let plan = plan.with_settings(Settings::of(&self.topology, &self.bounds, rules));
        match proof {
            Some(proof) => plan.with_proof(proof),
            None => plan,
        }
    }

    fn in_waves(&self, cluster: &Cluster<'_>, changes: Changes, origin: Origin) -> Plan {
        let waves = order(cluster, &changes).fewest_waves();
        let (names, changes) = self.number_names(changes);
        let plan = Plan::new(&self.mapping, names, &changes, &waves, origin);
        plan.with_aliases(self.aliases.clone()).starting_on(&self.mapping, &self.topology)
    }
}

/// Ranks changes that ascend by base.
pub(crate) fn order<'a>(cluster: &'a Cluster<'a>, changes: &[RawChange<TaskIndex>]) -> Order<'a> {
    Order::new(cluster, changes.iter().map(|change| change.map(Holder::from)))
}
