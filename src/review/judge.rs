//! From a case to its final plan and its verdict.

use std::collections::BTreeSet;

use super::case::Case;
use super::guards::{Exposure, Safety, State};
use super::planning::Feasible;
use super::{Concern, Drawback, Review, ReviewError, Verdict};
use crate::cluster::Level;
use crate::impact::Harm;
use crate::operations::ReplaceError;

/// A way in which a plan is less safe than the mapping before it. A flaw doesn't say how many
/// bases it affects.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Flaw {
    Destroys(Level),
    Stops(Level),
    DestroysMore(Level),
    StopsMore(Level),
    Crowds,
}

impl Flaw {
    fn all(safety: &Safety) -> BTreeSet<Self> {
        let mut flaws = BTreeSet::new();
        flaws.extend(safety.confined.iter().map(|loss| Self::Destroys(loss.level)));
        flaws.extend(safety.losses.iter().map(|loss| Self::Stops(loss.level)));
        flaws.extend(safety.grown.iter().map(|loss| match loss.harm {
            Harm::Dead => Self::DestroysMore(loss.level),
            Harm::WithoutQuorum => Self::StopsMore(loss.level),
        }));
        if safety.crowded > 0 {
            flaws.insert(Self::Crowds);
        }
        flaws
    }
}

impl Case<'_> {
    /// The final plan with its verdict, and the drawbacks that decide on them.
    pub(super) fn assess(&self) -> Result<Review, ReviewError> {
        if self.wish.keeps_tolerance && !self.wish.is_check() {
            Ok(self.keeping_tolerance(self.exposure())?.settle()?)
        } else {
            Ok(self.settle()?)
        }
    }

    /// Plans, and takes safer plans while they cost nothing. The loop ends, since each safer plan
    /// has fewer flaws, or the same flaws and fewer vital sites.
    pub(super) fn settle(&self) -> Result<Review, ReplaceError> {
        let mut review = self.judge(self.feasible_plan()?);
        while let Some(safer) =
            review.drawbacks.iter().find_map(|drawback| self.safer(&review, drawback))
        {
            review = safer;
        }
        Ok(review)
    }

    /// The review of a plan, with the drawbacks that decide on plan and verdict.
    pub(super) fn judge(&self, feasible: Feasible) -> Review {
        let Feasible { plan, immovable, blocked } = feasible;
        let after = self.apply(&plan);
        let options = self.holding(&immovable).drain(self.wish.emptied());
        let target = plan.target(&self.open_topology());

        let before =
            State { mapping: self.mapping, topology: &self.topology, exposure: self.exposure() };
        let exposure =
            if plan.is_empty() { before.exposure.clone() } else { Exposure::new(&after, &target) };
        let result = State { mapping: &after, topology: &target, exposure: &exposure };

        // The holds of a check apply only to its advice.
        let mut judged = options.clone();
        if self.wish.is_check() {
            judged.hold.clear();
        }

        // The drawbacks and the verdict are derived from the other fields, so they are set last.
        let mut review = Review {
            safety: Safety::new(before, result, &judged),
            plan: match &self.shared.namespace {
                Some(name) => plan.with_namespace(name),
                None => plan,
            },
            verdict: Verdict::NotOk,
            mistakes: Vec::new(),
            drawbacks: Vec::new(),
            advice: Vec::new(),
            after,
            wish: self.wish.clone(),
            topology: (*self.topology).clone(),
            options,
            target,
            exposure,
            immovable,
            blocked: blocked.len(),
            needs_unlocking: self.needs_unlocking,
        };
        review.drawbacks = self.decisive_drawbacks(&review, blocked);
        review.verdict = self.verdict(&review);
        review
    }

    fn verdict(&self, review: &Review) -> Verdict {
        if review.find(Concern::Unfinished).is_none() {
            return if review.warnings().next().is_some() { Verdict::OkBut } else { Verdict::Ok };
        }

        // Problems remain. They are expected only if something has restricted the plan.
        let is_restricted = self.wish.moves_nothing_else()
            || self.is_limited()
            || self.has_holds()
            || !review.immovable.is_empty();
        if self.wish.is_check() || !is_restricted {
            return Verdict::NotOk;
        }
        let is_emptied = self.load(&review.safety.check_after, self.wish.emptied()) == 0;
        if review.plan.shortfall().is_none() && is_emptied {
            Verdict::Done
        } else {
            Verdict::Partly
        }
    }

    /// The review of a plan for the stricter rules that a drawback proposes. `None` unless this
    /// plan also reaches the original goal with as many moves, and is safer.
    fn safer(&self, review: &Review, drawback: &Drawback) -> Option<Review> {
        let is_harm = drawback.concern.is_loss()
            || matches!(drawback.concern, Concern::Crowding | Concern::VitalSite);
        // Only a certificate shows that other changes serve the same goal.
        if !is_harm || review.plan.lower_bound().is_none() {
            return None;
        }
        // A free rebalance crowds a base only if every plan with as many moves does.
        let is_restricted = self.is_limited() || self.has_holds() || !review.immovable.is_empty();
        if drawback.concern == Concern::Crowding && self.wish.is_rebalance() && !is_restricted {
            return None;
        }
        let proposal = drawback.proposals.first()?;
        let stricter = self.with(&proposal.settings)?;
        if !stricter.may_keep_loads_of(review) {
            return None;
        }

        let stricter_plan = stricter.plan(&review.immovable).ok()?;
        let plan = review.plan.with_changes_of(&stricter_plan, self.mapping, &self.topology)?;
        let feasible = self.with_obstacles(plan, review.immovable.clone());
        // The other changes are not free if a run can make fewer of them.
        if feasible.blocked.len() > review.blocked {
            return None;
        }

        let candidate = self.judge(feasible);
        let old_flaws = Flaw::all(&review.safety);
        let new_flaws = Flaw::all(&candidate.safety);
        if !new_flaws.is_subset(&old_flaws) {
            return None;
        }
        // A vital site is no flaw, since it was vital before the plan too. Its proposal has been
        // planned already, and leaves fewer vital sites.
        let is_safer = new_flaws != old_flaws || drawback.concern == Concern::VitalSite;
        is_safer.then_some(candidate)
    }

    /// Whether the caps of this case leave room for the loads that a clean review has to keep. If
    /// not, planning with them for a safer plan would be in vain.
    fn may_keep_loads_of(&self, review: &Review) -> bool {
        if !review.is_clean() {
            return true;
        }
        let bases = self.mapping.num_bases() as u64;
        for level in Level::ALL {
            let cap_of = self.topology.caps(self.options.rules, level);
            for (domain, load) in review.safety.check_after.domain_loads(level).iter().enumerate() {
                let capacity = bases * u64::from(cap_of(domain));
                if load.band().is_some_and(|band| band.floor > capacity) {
                    return false;
                }
            }
        }
        true
    }
}
