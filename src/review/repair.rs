//! The plan that only replaces the replicas that are down.
//!
//! A further replica is never less safe than a missing one. So no objection to a rebalance delays this
//! plan. Nor does one base delay another: those that need a person are left out.

use std::collections::BTreeSet;

use itertools::Itertools;

use super::case::Case;
use super::concern::Blocks;
use super::{Concern, Review, Wish};
use crate::check::ServiceLoad;
use crate::cluster::{Base, Domain, Level};
use crate::plan::Plan;
use crate::plan::order::MoveLimits;

/// What a controller does while a rebalance is blocked and replicas are down.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Repair {
    /// The services that are down or missing from the list, and aren't held. Whole hosts have their own
    /// names. Empty if all are held.
    pub services: Vec<String>,
    /// Their decommission, or its first part within the limits on moves. A part has no [goal](Plan::goal).
    pub plan: Plan,
    /// The bases on these services that need a person, ascending: they have no quorum or no room, or a run has
    /// left them half changed.
    pub left_out: Vec<Base>,
}

impl Review {
    /// Whether the plan only replaces replicas that are down, and nothing but a [mistake](Self::mistakes)
    /// can stop it. Such a plan is [approved](Self::approved_plan) despite its warnings.
    ///
    /// It has to be a decommission, or a replacement that moves nothing else. These stop it too: another
    /// run, a base that would start empty or be restored, a cluster that doesn't exist yet, and a whole rack or
    /// site of several hosts that is down and neither held nor drained.
    #[must_use]
    pub fn is_repair(&self) -> bool {
        self.only_repairs && !self.stops_repairs()
    }

    fn stops_repairs(&self) -> bool {
        self.is_for_other_cluster()
            || self.warnings().any(|warning| warning.concern.blocks() == Blocks::Repair)
    }
}

impl Case<'_> {
    /// Whether a plan for this wish only takes replicas from services that are down, as after a dead host.
    pub(super) fn only_repairs(&self, plan: &Plan) -> bool {
        self.wish.moves_nothing_else()
            && !plan.is_empty()
            && plan.changes().all(|change| change.from.is_some_and(|name| self.is_down(name)))
            && self.outages().next().is_none()
    }

    fn is_down(&self, name: &str) -> bool {
        self.topology.find(name).is_none_or(|at| !self.topology.at(at).is_up())
    }

    /// The racks and sites that are down, and have replicas on several hosts which are neither held nor
    /// drained. Their power or their network is then the likely cause, so they may return.
    pub(super) fn outages(&self) -> impl Iterator<Item = &Domain> {
        let topology = &*self.topology;
        let excused = [self.select(&self.options.hold), self.select(&self.options.drain)].concat();
        let excused = BTreeSet::from_iter(excused);
        let is_away = move |domain: &&Domain| {
            let members = topology.members(domain);
            if members.iter().any(|member| topology.at(*member).is_up()) {
                return false;
            }
            let mut lost = members.to_vec();
            lost.retain(|member| {
                !excused.contains(member)
                    && self.mapping.managed_bases(topology.at(*member).address()).next().is_some()
            });
            let hosts = lost.into_iter().map(|member| topology.domain_at(Level::Host, member));
            hosts.collect::<BTreeSet<_>>().len() > 1
        };
        [Level::Site, Level::Rack]
            .into_iter()
            .flat_map(|level| topology.domains(level))
            .filter(is_away)
    }

    /// The repair in place of a `blocked` rebalance. `None` if no replica is down, or something stops it.
    pub(super) fn repair(&self, blocked: &Review) -> Option<Repair> {
        let check = &blocked.safety.check_before;
        let is_down = |load: &&ServiceLoad| !load.up && load.load > 0;
        let held = self.addresses(&self.options.hold);
        let down = check.loads().iter().filter(is_down).map(ServiceLoad::name);
        let (waiting, lost): (Vec<_>, Vec<_>) = down.partition(|name| held.contains(name));
        let is_running = self.shared.run.as_ref().is_some_and(|run| run.is_running);
        let is_stopped =
            is_running || blocked.is_for_other_cluster() || self.outages().next().is_some();
        // Nobody waits for a reboot while bases are unavailable.
        let is_quiet = !waiting.is_empty() && check.without_quorum() == 0;
        if is_stopped || (lost.is_empty() && !is_quiet) {
            return None;
        }

        let lost: Vec<_> = lost.into_iter().map(str::to_owned).collect();
        let case = Self { wish: Wish::decommission(&lost), ..self.clone() };
        let mut left_out = self.mapping.bases_without_quorum(&self.topology);
        if blocked.find(Concern::Running).is_some() {
            let replicas = usize::from(self.options.rules.replicas());
            left_out.extend(
                self.mapping.iter().filter(|(_, row)| row.len() > replicas).map(|(base, _)| base),
            );
        }
        left_out.retain(case.may_change());
        let options = case.decommission_options(&case.holding(&left_out));
        let (plan, without_room) =
            self.mapping.decommission_within_room(&self.topology, &lost, &options)?;
        if plan.is_empty() && !lost.is_empty() {
            return None;
        }

        let plan = self.labelled(plan);
        Some(Repair {
            services: self.whole_domains(&lost),
            plan: plan.cut(MoveLimits::of(&self.options), self.mapping, &self.topology),
            left_out: left_out.into_iter().chain(without_room).sorted().dedup().collect(),
        })
    }
}
