//! Where the replicas of a decommission or a replacement go, and whether its services stay empty.

use std::collections::BTreeSet;

use crate::check::CheckReport;
use crate::cluster::{Level, Service, ServiceIndex};
use crate::plan::Plan;
use crate::review::case::Case;
use crate::review::{Concern, Drawback, Proposal, Review, Setting};
use crate::util::{Shown, first_few, grouped, plural};

impl Case<'_> {
    /// The moves of a replacement that don't go from an old service to a new one.
    pub(super) fn balance(&self, review: &Review) -> Option<Drawback> {
        if self.wish.joining().is_empty() {
            return None;
        }
        let plan = &review.plan;
        let bare_plan = self.plan_with(&[Setting::Only(true)], &review.immovable)?;
        let new_services = self.addresses(self.wish.joining());
        let moves_to_new = |plan: &Plan| {
            let receivers = plan.changes().filter_map(|change| change.to);
            receivers.filter(|receiver| new_services.contains(receiver)).count()
        };
        let kept_off = (bare_plan.moves() - moves_to_new(&bare_plan)) as u64;
        let refusal = (kept_off > 0).then(|| {
            let replicas = plural(bare_plan.moves(), "replica");
            let fact = format!(
                "other services than the new ones get {} of the {replicas}",
                grouped(kept_off)
            );
            Drawback::new(Concern::Balance, fact)
                .because("the rules don't allow them on the new ones")
        });
        if self.wish.moves_nothing_else() {
            return refusal;
        }
        let extra = plan.moves().saturating_sub(bare_plan.moves()) as u64;
        let diverted = moves_to_new(&bare_plan).saturating_sub(moves_to_new(plan)) as u64;

        let moves = plural(plan.moves(), "move");
        let text = if extra > 0 {
            format!(
                "{} of {moves} are not for the replacement: they balance or repair the mapping",
                grouped(extra)
            )
        } else if diverted > 0 {
            let diverted = grouped(diverted);
            format!("for balance, other services than the new ones get {diverted} of {moves}")
        } else {
            return refusal;
        };
        let effect = "replaces the old services and moves nothing else";
        let proposal = Proposal::new([Setting::Only(true)], effect);
        let note = refusal.unwrap_or_else(|| Drawback::new(Concern::Balance, text));
        Some(note.with_proposals([proposal]))
    }

    /// Hosts without any replica that a decommission fills. In files, a host that an earlier one has
    /// emptied looks like a new host.
    pub(super) fn empty_hosts(&self, review: &Review) -> Option<Drawback> {
        if !self.wish.moves_nothing_else() {
            return None;
        }
        let Review { topology, safety, .. } = review;
        let joining = BTreeSet::from_iter(self.select(self.wish.joining()));
        let is_new =
            |index: &ServiceIndex| topology.at(*index).is_imagined() || joining.contains(index);
        let load = |check: &CheckReport, host| -> u64 {
            let services = topology.members(host).iter().map(|&index| topology.at(index));
            services
                .filter_map(|service| check.load_of(service.address()))
                .map(|load| load.load)
                .sum()
        };
        let mut names = Vec::new();
        let mut replicas = 0;
        for host in topology.domains(Level::Host).iter().filter(|host| host.name() != "-") {
            if load(&safety.check_before, host) > 0 || topology.members(host).iter().any(is_new) {
                continue;
            }
            let gained = load(&safety.check_after, host);
            if gained > 0 {
                names.push(host.name().to_owned());
                replicas += gained;
            }
        }

        let (hosts, effect) = match names.len() {
            0 => return None,
            1 => ("host", "keeps it empty"),
            _ => ("hosts", "keeps them empty"),
        };
        let listed = first_few(names.iter().map(|name| Shown(name)), 4);
        let text = format!(
            "this plan gives {} to the empty {hosts} {listed}",
            plural(replicas, "replica")
        );
        let drain = Proposal::new([Setting::Drain(names.clone())], effect);
        Some(Drawback::new(Concern::EmptyHost, text).with_names(names).with_proposals([drain]))
    }

    /// Emptied services that can still get replicas.
    pub(super) fn refill(&self) -> Option<Drawback> {
        let drained = self.addresses(&self.options.drain);
        let can_get_replicas = |service: &Service| {
            service.is_available() && !service.is_closed() && !drained.contains(service.address())
        };
        let mut names = self.wish.emptied().to_vec();
        names.retain(|name| {
            let services = self.topology.select(name);
            services.into_iter().any(|service| can_get_replicas(self.topology.at(service)))
        });
        let refilled = match names.as_slice() {
            [] => return None,
            [name] => name.as_str(),
            _ => "these services",
        };
        let text = format!("the next plan fills {} again", Shown(refilled));
        Some(Drawback::new(Concern::Refill, text).with_names(names))
    }
}
