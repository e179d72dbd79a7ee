//! The plan that only replaces the replicas that are down.
//!
//! A further replica is never less safe than a missing one. So no objection to a rebalance delays this
//! plan, and few warnings of its own do.

use std::collections::BTreeSet;

use super::case::Case;
use super::{Concern, Review, Wish};
use crate::check::ServiceLoad;
use crate::cluster::{Domain, Level};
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
    /// Whether the rebalance leaves more replicas down. Its caps hold for all bases together, so put locks
    /// can leave one base without room.
    pub(super) replaces_more: bool,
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
        use Concern::{EmptyStart, LastCopies, NewBases, Running};
        let is_grave = |concern| matches!(concern, EmptyStart | NewBases | LastCopies | Running);
        self.is_for_other_cluster() || self.warnings().any(|warning| is_grave(warning.concern))
    }
}

impl Case<'_> {
    /// Whether a plan for this wish only takes replicas from services that are down, as after a dead host.
    pub(super) fn only_repairs(&self, plan: &Plan) -> bool {
        self.wish.moves_nothing_else()
            && !plan.is_empty()
            && plan.changes().all(|change| change.from.is_some_and(|name| self.is_down(name)))
            && !self.has_outage()
    }

    fn is_down(&self, name: &str) -> bool {
        self.topology.find(name).is_none_or(|at| !self.topology.at(at).is_up())
    }

    /// The number of replicas that a plan takes from services that are down.
    fn count_replaced(&self, plan: &Plan) -> usize {
        plan.changes().filter(|change| change.from.is_some_and(|name| self.is_down(name))).count()
    }

    /// Whether a rack or site is down that has replicas on several hosts. Its power or its network is
    /// then the likely cause, so it may return.
    fn has_outage(&self) -> bool {
        let topology = &*self.topology;
        let excused = [self.select(&self.options.hold), self.select(&self.options.drain)].concat();
        let excused = BTreeSet::from_iter(excused);
        let is_away = |domain: &Domain| {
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
            .any(is_away)
    }

    /// The repair beside a `blocked` rebalance. `None` if no replica is down, or something stops it.
    pub(super) fn repair(&self, blocked: &Review) -> Option<Repair> {
        let check = &blocked.safety.check_before;
        let is_down = |load: &&ServiceLoad| !load.up && load.load > 0;
        let held = self.addresses(&self.options.hold);
        let down = check.loads().iter().filter(is_down).map(ServiceLoad::name);
        let (waiting, lost): (Vec<_>, Vec<_>) = down.partition(|name| held.contains(name));
        if waiting.is_empty() && lost.is_empty() {
            return None;
        }

        let lost: Vec<_> = lost.into_iter().map(str::to_owned).collect();
        let mut case = Self { wish: Wish::decommission(&lost), ..self.clone() };
        case.options.max_moves = None;
        case.options.max_moves_per_base = None;
        let review = case.settle().ok()?;
        // Nobody waits for a reboot while bases are unavailable.
        let is_quiet = lost.is_empty() && check.without_quorum() == 0 && !review.stops_repairs();
        if !is_quiet && !review.is_repair() {
            return None;
        }

        let plan = review.plan.cut(MoveLimits::of(&self.options), self.mapping, &self.topology);
        let replaces_more = self.count_replaced(&plan) > self.count_replaced(&blocked.plan);
        Some(Repair { services: self.whole_domains(&lost), plan, replaces_more })
    }
}
