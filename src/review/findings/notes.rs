//! Notes about what a plan does, and what it leaves undone.

use std::slice;

use crate::cluster::{Level, Service};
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
            self.crowded(review),
            self.balance(review),
            self.refill(),
        ];
        notes.into_iter().flatten().collect()
    }

    pub(super) fn unfinished(&self, review: &Review) -> Option<Drawback> {
        if review.is_clean() {
            return None;
        }
        if self.wish.is_check() {
            let repair = self.as_rebalance().map(|all| Proposal::new([all], "repairs the mapping"));
            let note = Drawback::note(Concern::Unfinished, "the mapping has problems");
            return Some(note.with_proposals(repair));
        }
        // To empty an absent site is no repair.
        let rebalance = self.as_rebalance().filter(|_| self.down_domains(Level::Site).is_empty());
        let repair = rebalance.map(|rebalance| Proposal::new([rebalance], "repairs more"));
        let note = Drawback::note(Concern::Unfinished, "the mapping has problems after this plan");
        Some(note.with_proposals(repair))
    }

    /// Sites that are down. Racks count too, if it is less safe to do without them.
    fn absent(&self, Review { safety, .. }: &Review) -> Option<Drawback> {
        let mut names = self.down_domains(if safety.is_kept() { Level::Site } else { Level::Rack });
        names.retain(|name| self.load(&safety.check_before, slice::from_ref(name)) > 0);
        if names.is_empty() || self.wish.bases.is_some() {
            return None;
        }
        let mut hold = Vec::from_iter(self.as_rebalance());
        hold.push(Setting::Hold(names.clone()));
        // Without caps, the other domains still share all replicas.
        let caps = self.keeping_tolerance(self.exposure()).ok().map(|case| case.caps());
        let caps = caps.filter(|caps| *caps != self.caps());
        let capped = caps.map(|caps| Setting::merged(&hold, &[caps]));
        let some = first_few(names.iter().map(|name| Shown(name)), 4);
        let effect = format!("leaves the replicas of {some} in place");
        let ways = capped.into_iter().chain([hold]).map(|way| Proposal::new(way, &*effect));
        let text = format!("a rebalance moves all replicas off {some}, where no service is up");
        Some(Drawback::note(Concern::Absent, text).with_names(names).with_proposals(ways))
    }

    /// Some moves are only possible together: otherwise a load gets worse, or a dead base gets only
    /// some of its services.
    fn limit(&self, plan: &Plan) -> Option<Drawback> {
        let left = plan.shortfall()?.moves();
        let in_all = self.options.max_moves;
        let per_base = self.options.max_moves_per_base;
        if !plan.is_empty() || left == 0 || in_all == Some(0) || per_base == Some(0) {
            return None;
        }
        // A limit that allows the complete plan is not too low.
        let in_all = in_all.filter(|&most| most < left);
        let mut ways = Vec::new();
        for raise in RAISES {
            let in_all = in_all.map(|most| Setting::MaxMoves(most + raise));
            let per_base =
                per_base.map(|most| Setting::MaxMovesPerBase(most.saturating_add(raise)));
            let raised: Vec<_> = in_all.into_iter().chain(per_base).collect();
            ways.extend(raised.iter().map(|limit| vec![limit.clone()]));
            ways.extend((raised.len() > 1).then_some(raised));
        }
        let raised = ways.into_iter().map(|way| Proposal::new(way, "allows the first ones"));
        let unlimited = Proposal::new([Setting::NoLimit], "allows the remaining moves");
        let text = if in_all.is_none() && per_base.is_none() {
            "only a plan without a limit gets further, since a limited plan makes no load worse"
        } else {
            "the remaining moves have to be made together"
        };
        let note = Drawback::note(Concern::Limit, text);
        Some(note.with_proposals(raised.chain([unlimited])))
    }

    /// Bases that were crowded before a clean plan, and still are.
    fn crowded(&self, review: &Review) -> Option<Drawback> {
        let bases = review.safety.spread_after.crowded().len() as u64;
        if bases == 0 || review.safety.crowded > 0 || !review.is_clean() || self.has_holds() {
            return None;
        }
        let are = if bases == 1 { "is" } else { "are" };
        let some = plural(bases, "base");
        let text = format!("{some} {are} crowded: more replicas share a domain than necessary");
        let mut settings = Vec::from_iter(self.as_rebalance());
        settings.push(Setting::Spread(true));
        let spread = Proposal::new(settings, "spreads them");
        Some(Drawback::note(Concern::Crowded, text).with_bases(bases).with_proposals([spread]))
    }

    /// The moves of a replacement that don't go from an old service to a new one.
    fn balance(&self, Review { plan, immovable, .. }: &Review) -> Option<Drawback> {
        if self.wish.joining().is_empty() || self.wish.moves_nothing_else() {
            return None;
        }
        let only = self.plan_with(&[Setting::Only(true)], immovable)?;
        let new = self.addresses(self.wish.joining());
        let received = |plan: &Plan| {
            plan.changes().filter(|change| change.to.is_some_and(|to| new.contains(to))).count()
        };
        let more = plan.moves().saturating_sub(only.moves()) as u64;
        let diverted = received(&only).saturating_sub(received(plan)) as u64;
        let all = plural(plan.moves() as u64, "move");
        let text = if more > 0 {
            format!("{} of {all} will only balance or repair", grouped(more))
        } else if diverted > 0 {
            format!(
                "for balance, other services than the new ones get {} of {all}",
                grouped(diverted)
            )
        } else {
            return None;
        };
        let effect = "replaces the old services and moves nothing else";
        let only = Proposal::new([Setting::Only(true)], effect);
        Some(Drawback::note(Concern::Balance, text).with_proposals([only]))
    }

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
        let them = if names.len() > 1 { "these services" } else { names.first()? };
        let text = format!("the next rebalance fills {} again", Shown(them));
        Some(Drawback::note(Concern::Refill, text).with_names(names))
    }
}
