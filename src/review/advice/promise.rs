//! Whether the result of a proposal is what the proposal has promised.

use std::collections::BTreeSet;

use crate::check::{BreachKind, CheckOptions, CheckReport};
use crate::review::case::Case;
use crate::review::findings::more_even_loads;
use crate::review::{Concern, Drawback, Proposal, Review};

/// A proposal against a drawback of a case.
pub(super) struct Promise<'a> {
    pub(super) case: &'a Case<'a>,
    pub(super) drawback: &'a Drawback,
    pub(super) proposal: &'a Proposal,
}

impl Promise<'_> {
    /// The effect that the `new` result has. `None` if it doesn't remove or reduce the drawback.
    pub(super) fn achieved_effect(&self, old: &Review, new: &Review) -> Option<String> {
        let concern = self.drawback.concern;
        // Holds can leave the loads less even than the proposal has expected.
        if concern == Concern::Load && new.is_clean() {
            return more_even_loads(old, new);
        }
        if !self.is_kept(old, new) {
            return None;
        }
        if concern == Concern::Unfinished && old.wish.is_check() && !unheld_check(new).is_clean() {
            return Some("repairs a part of the mapping".to_owned());
        }
        Some(self.proposal.effect.clone())
    }

    /// Whether the `new` result removes or reduces the drawback of the `old` result.
    fn is_kept(&self, old: &Review, new: &Review) -> bool {
        let Self { case, drawback, .. } = self;
        let old_check = &old.safety.check_after;
        let new_check = &new.safety.check_after;
        match drawback.concern {
            Concern::DataLoss | Concern::QuorumLoss | Concern::LooseCap => {
                drawback.is_harmless_in(&new.exposure) && self.does_as_much(old, new)
            }
            Concern::Room => new.find(Concern::Room).is_none() && self.does_as_much(old, new),
            Concern::WithoutQuorum => {
                new_check.without_quorum() + drawback.bases <= old_check.without_quorum()
            }
            Concern::NewDomain => {
                new_check.count(BreachKind::Crowded) < old_check.count(BreachKind::Crowded)
            }
            Concern::NoRoom => new.find(Concern::NoRoom).is_none(),
            Concern::Removals => new.plan.removals() == 0,
            Concern::Absent => case.empties_services(new),
            Concern::Limit => !new.plan.is_empty(),
            Concern::Unfinished if old.wish.is_check() => {
                // A hold can loosen the caps, so that an empty plan would seem to repair bases.
                !new.plan.is_empty() && Problems::of(unheld_check(new)) < Problems::of(old_check)
            }
            Concern::Unfinished => Problems::of(new_check) < Problems::of(old_check),
            Concern::Evacuation | Concern::Balance | Concern::EmptyHost => true,
            // The other promises follow from the rules, so they hold if the result keeps the rules.
            _ => new.is_clean(),
        }
    }

    /// Whether a plan for stricter rules leaves no more undone.
    fn does_as_much(&self, old: &Review, new: &Review) -> bool {
        if new.is_clean() {
            return true;
        }
        let stalls = new.plan.is_empty() && !old.plan.is_empty();
        if stalls {
            return false;
        }
        // A limited plan may repair less in this round. The price says what the complete plan
        // takes.
        if self.case.is_limited() {
            return true;
        }
        // Bases that break only the stricter rules don't count.
        let options = CheckOptions::new(old.options.rules);
        let check = new.after.check_with_holds(&old.target, &options, &old.options.hold);
        check.breaches() <= old.safety.check_after.breaches()
    }

    /// Why a plan for stricter rules is no advice.
    pub(super) fn obstacle(&self, old: &Review, new: &Review) -> String {
        let lacks_replicas = new.safety.check_after.count(BreachKind::Short) > 0;
        let reason = if self.does_as_much(old, new) && !lacks_replicas {
            "some of the replicas that cause this can't move"
        } else if new.plan.is_empty() {
            "the plan would be empty"
        } else if lacks_replicas {
            "some bases would lack replicas after the plan"
        } else {
            "the plan would leave more problems"
        };
        reason.to_owned()
    }
}

/// The result of a rebalance as the next check sees it, which ignores holds.
fn unheld_check(review: &Review) -> &CheckReport {
    review.plan.shortfall().map_or(&review.safety.check_after, |shortfall| &shortfall.report)
}

/// What is wrong with a mapping. Less is better.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Problems {
    /// Broken rules are worse than any uneven load.
    breaches: u64,
    outside_service_bands: u64,
    outside_domain_bands: u64,
}

impl Problems {
    fn of(check: &CheckReport) -> Self {
        Self {
            breaches: check.breaches(),
            // Rules that can't be satisfied have no bands.
            outside_service_bands: check.outside_band().unwrap_or(u64::MAX),
            outside_domain_bands: check.domains_outside_band().unwrap_or(u64::MAX),
        }
    }
}

impl Case<'_> {
    /// Whether a plan does what the wish is for: it leaves no replica that could move on a service
    /// that is to be emptied, unless a limit cuts it short.
    pub(super) fn empties_services(&self, review: &Review) -> bool {
        if review.plan.shortfall().is_some_and(|left| left.moves > 0) {
            return true;
        }
        let names = if self.wish.moves_nothing_else() {
            self.wish.emptied()
        } else {
            &review.options.drain
        };
        let leaving = self.addresses(names);
        if leaving.is_empty() {
            return true;
        }
        let held = BTreeSet::from_iter(&self.options.hold_bases);
        let mut movable = review.after.iter().filter(|(base, _)| !held.contains(base));
        movable.all(|(_, mut row)| row.all(|name| !leaving.contains(name)))
    }
}
