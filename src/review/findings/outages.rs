//! Services that are down or have the score 0, and what this does to a plan.

use std::collections::BTreeSet;
use std::slice;

use crate::check::ServiceLoad;
use crate::cluster::{Base, Level};
use crate::plan::WithoutSteps;
use crate::review::case::Case;
use crate::review::{Concern, Drawback, Proposal, Review, Setting};
use crate::util::{Shown, first_few, grouped, plural};

impl Case<'_> {
    /// Sites and racks that are down and have replicas. A rack with one such host counts only if the plan is
    /// less safe.
    pub(super) fn absent(&self, review: &Review) -> Option<Drawback> {
        let safety = &review.safety;
        let mut names = self.down_domains(Level::Rack);
        if safety.is_kept() {
            let sites = self.down_domains(Level::Site);
            names.retain(|name| {
                sites.contains(name) || self.outages().any(|rack| rack.name() == name)
            });
        }
        names.retain(|name| self.load(&safety.check_before, slice::from_ref(name)) > 0);
        if names.is_empty() || self.wish.bases.is_some() {
            return None;
        }

        let absent = first_few(names.iter().map(|name| Shown(name)), 4);
        let effect = format!("leaves the replicas of {absent} in place");
        let hold = self.in_rebalance(Setting::Hold(names.clone()));

        let text = format!("a rebalance moves all replicas off {absent}, where no service is up");
        // A check moves nothing. A hold matters to its reader only if another repair can't wait.
        let down = self.topology.services().iter().filter(|service| !service.is_up()).count();
        let is_idle = self.wish.is_check() && self.select(&names).len() == down;
        let note = Drawback::new(Concern::Absent, text).unchanged_if(is_idle);
        Some(note.with_names(names).with_proposals([Proposal::new(hold, effect)]))
    }

    /// Warns if the plan empties several hosts with over a quarter of the replicas, only because
    /// their scores are 0. All scores are 0 for a while after a restart of the conscience.
    pub(super) fn evacuation(&self, review: &Review) -> Option<Drawback> {
        let Review { plan, safety, .. } = review;
        let leaving_or_held = self.leaving_or_held();
        let mut intended = self.addresses(&leaving_or_held);
        intended.extend(plan.drained());
        let is_locked = |load: &&ServiceLoad| {
            let has_score_0 = load.up && !load.is_available() && !load.drained;
            has_score_0 && load.load > 0 && !intended.contains(&load.name())
        };
        let loads = safety.check_before.loads();
        let locked: Vec<_> = loads.iter().filter(is_locked).collect();

        // To lock one host is the usual way to empty it.
        let services = locked.iter().filter_map(|load| load.service);
        let hosts: BTreeSet<_> =
            services.map(|service| self.topology.domain_at(Level::Host, service)).collect();
        let replicas: u64 = locked.iter().map(|load| load.load).sum();
        let all_replicas: u64 = loads.iter().map(|load| load.load).sum();
        if hosts.len() < 2 || 4 * replicas <= all_replicas {
            return None;
        }

        // A limited plan only begins to empty them. A decommission leaves them alone.
        let names: Vec<_> = locked.iter().map(|load| load.name().to_owned()).collect();
        let left = self.load(&safety.check_after, &names);
        let has_begun = left < replicas && plan.shortfall().is_some();
        if left > 0 && !has_begun {
            return None;
        }
        let services = plural(names.len(), "service");
        let text = format!("{services} would be emptied because their score is 0");
        let held =
            format!("they hold {} of {}", grouped(replicas), plural(all_replicas, "replica"));
        let unlock = Proposal::new([Setting::UnlockScore(names.clone())], "keeps them in use");
        let warning = Drawback::new(Concern::Evacuation, text).because(held);
        Some(warning.with_names(names).with_proposals([unlock]))
    }

    pub(super) fn without_quorum(&self, review: &Review) -> Option<Drawback> {
        let mut bases = BTreeSet::from_iter(self.mapping.stuck_bases(&self.topology));
        bases.extend(&review.immovable);
        let predicate = "can't be changed, since too few replicas are up to elect a master";
        let warning = Drawback::about_bases(Concern::WithoutQuorum, bases, predicate)?;

        let effect = "restores their quorum first";
        let mut proposals = Vec::new();
        if !self.wish.is_check()
            && let Some(rebalance) = self.as_rebalance()
        {
            proposals.push(Proposal::new([rebalance], effect));
        }
        // A base with too many replicas needs a new one for its quorum before it can lose others.
        let sizes = review.immovable.iter().map(|&base| self.mapping.services_of(base).len());
        if let Some(max_replicas) = sizes.max()
            && let Some(settings) = self.more_replicas(max_replicas)
        {
            proposals.push(Proposal::new(settings, effect));
        }
        Some(warning.with_proposals(proposals))
    }
}

/// The changes that have to wait for a peer, among those that a run can't make now.
pub(super) fn waiting(blocked: Vec<(Base, WithoutSteps)>) -> Option<Drawback> {
    let mut peers = BTreeSet::new();
    let mut bases = 0_u64;
    for (_, reason) in blocked {
        if let WithoutSteps::PeerDown { service } = reason {
            peers.insert(service);
            bases += 1;
        }
    }
    if bases == 0 {
        return None;
    }
    let waiting = plural(bases, "base");
    let down = first_few(peers.iter().map(|peer| Shown(peer)), 1);
    let text = format!("the changes of {waiting} have to wait for a peer that is down ({down})");
    Some(Drawback::new(Concern::Waiting, text).with_bases(bases).with_names(peers))
}
