//! Notes about what a plan does, and what it leaves undone.

use std::collections::BTreeSet;
use std::slice;

use crate::check::{BreachKind, CheckReport};
use crate::cluster::{Level, Service, ServiceIndex};
use crate::plan::Plan;
use crate::review::case::Case;
use crate::review::{Concern, Drawback, Proposal, Review, Setting};
use crate::util::{Shown, first_few, grouped, plural};

/// The numbers by which advice raises a limit on moves. If they are too small, it drops the limit.
const RAISES: [usize; 3] = [1, 2, 4];

impl Case<'_> {
    pub(super) fn plan_notes(&self, review: &Review) -> Vec<Drawback> {
        let notes = [
            self.absent(review),
            self.limit(&review.plan),
            self.balance(review),
            self.empty_hosts(review),
            self.refill(),
        ];
        notes.into_iter().flatten().collect()
    }

    /// The note that the result has problems, with a rebalance that may repair them.
    pub(super) fn unfinished(&self, review: &Review) -> Option<Drawback> {
        if review.is_clean() {
            // The loads are even beside the held services, but these don't have their own shares.
            let moves = plural(least_moves(&review.plan.shortfall()?.report), "move");
            let text = format!("the hold leaves at least {moves} for later");
            return Some(Drawback::note(Concern::Unfinished, text));
        }
        let problem = worst_problem(&review.safety.check_after);
        if self.wish.is_check() {
            let note =
                Drawback::note(Concern::Unfinished, "the mapping has problems").because(problem);
            let repair =
                self.as_rebalance().map(|setting| Proposal::new([setting], "repairs the mapping"));
            return Some(note.with_proposals(repair));
        }
        let note = Drawback::note(Concern::Unfinished, "the mapping has problems after this plan")
            .because(problem);
        // A rebalance would empty a site that is down, and that is no repair.
        if let Some(rebalance) = self.as_rebalance()
            && self.down_domains(Level::Site).is_empty()
        {
            return Some(note.with_proposals([Proposal::new([rebalance], "repairs more")]));
        }
        Some(note)
    }

    /// Sites and racks that are down and have replicas. A rack with one such host counts only if the plan is
    /// less safe.
    fn absent(&self, review: &Review) -> Option<Drawback> {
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
        let note = Drawback::note(Concern::Absent, text).unchanged_if(is_idle);
        Some(note.with_names(names).with_proposals([Proposal::new(hold, effect)]))
    }

    /// A setting, after the [change to a rebalance](Self::as_rebalance) if the wish needs one.
    pub(super) fn in_rebalance(&self, setting: Setting) -> Vec<Setting> {
        match self.as_rebalance() {
            Some(rebalance) => vec![rebalance, setting],
            None => vec![setting],
        }
    }

    /// Limits above 0 that allow no move. Some moves are only made together: otherwise a service
    /// exceeds its maximum load, or a base stays less safe than before and after the complete plan.
    fn limit(&self, plan: &Plan) -> Option<Drawback> {
        let moves_left = plan.shortfall()?.moves;
        let max_moves = self.options.max_moves;
        let max_per_base = self.options.max_moves_per_base;
        let forbids_moves = max_moves == Some(0) || max_per_base == Some(0);
        if !plan.is_empty() || moves_left == 0 || forbids_moves {
            return None;
        }

        // A limit that allows the complete plan is not too low.
        let low_max_moves = max_moves.filter(|&limit| limit < moves_left);
        let text = "the next moves have to be made together";
        let mut proposals = higher_limits(low_max_moves, max_per_base);
        proposals.push(Proposal::new([Setting::NoLimit], "allows the remaining moves"));
        Some(Drawback::note(Concern::Limit, text).with_proposals(proposals))
    }

    /// The moves of a replacement that don't go from an old service to a new one.
    fn balance(&self, review: &Review) -> Option<Drawback> {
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
            Drawback::note(Concern::Balance, fact)
                .because("the rules don't allow them on the new ones")
        });
        if self.wish.moves_nothing_else() {
            return refusal;
        }
        let extra = plan.moves().saturating_sub(bare_plan.moves()) as u64;
        let diverted = moves_to_new(&bare_plan).saturating_sub(moves_to_new(plan)) as u64;

        let moves = plural(plan.moves(), "move");
        let text = if extra > 0 {
            format!("{} of {moves} will only balance or repair", grouped(extra))
        } else if diverted > 0 {
            let diverted = grouped(diverted);
            format!("for balance, other services than the new ones get {diverted} of {moves}")
        } else {
            return refusal;
        };
        let effect = "replaces the old services and moves nothing else";
        let proposal = Proposal::new([Setting::Only(true)], effect);
        let note = refusal.unwrap_or_else(|| Drawback::note(Concern::Balance, text));
        Some(note.with_proposals([proposal]))
    }

    /// Hosts without any replica that a decommission fills. In files, a host that an earlier one has
    /// emptied looks like a new host.
    fn empty_hosts(&self, review: &Review) -> Option<Drawback> {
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
        Some(Drawback::note(Concern::EmptyHost, text).with_names(names).with_proposals([drain]))
    }

    /// Emptied services that can still get replicas.
    fn refill(&self) -> Option<Drawback> {
        let drained = self.addresses(&self.options.drain);
        let can_get_replicas = |service: &Service| {
            service.is_available()
                && !service.is_put_locked()
                && !drained.contains(service.address())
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
        Some(Drawback::note(Concern::Refill, text).with_names(names))
    }
}

/// Proposals to raise the limits that are given, the smallest raise first. Each raise applies to
/// each limit alone, and then to both.
fn higher_limits(max_moves: Option<usize>, max_per_base: Option<usize>) -> Vec<Proposal> {
    let effect = "allows the first ones";
    let mut proposals = Vec::new();
    for raise in RAISES {
        let mut raised = Vec::new();
        if let Some(limit) = max_moves {
            raised.push(Setting::MaxMoves(limit + raise));
        }
        if let Some(limit) = max_per_base {
            raised.push(Setting::MaxMovesPerBase(limit.saturating_add(raise)));
        }
        for limit in &raised {
            proposals.push(Proposal::new([limit.clone()], effect));
        }
        if raised.len() > 1 {
            proposals.push(Proposal::new(raised, effect));
        }
    }
    proposals
}

/// A lower bound on the moves that a mapping with problems needs.
fn least_moves(check: &CheckReport) -> u64 {
    let (mut above, mut below) = (0, 0);
    for load in check.loads() {
        let Some(band) = load.band else { continue };
        above += load.load.saturating_sub(band.ceil);
        below += band.floor.saturating_sub(load.load);
    }
    above.max(below).max(1)
}

/// The worst problem of a mapping that is not clean.
fn worst_problem(check: &CheckReport) -> String {
    if let Some(kind) = BreachKind::ALL.into_iter().find(|&kind| check.count(kind) > 0) {
        return match check.examples(kind).first() {
            Some(breach) if check.count(kind) == 1 => breach.to_string(),
            Some(breach) => format!("{breach} (one of {})", plural(check.count(kind), "such case")),
            None => format!("bases are invalid ({})", kind.name()),
        };
    }
    match check.outside_band().max(check.domains_outside_band()) {
        Some(replicas) => format!("loads miss their bands by {}", plural(replicas, "replica")),
        None => "the rules can't be satisfied".to_owned(),
    }
}
