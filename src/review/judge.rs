//! From a case to its final plan and its verdict.

use std::collections::BTreeSet;

use super::case::Case;
use super::guards::{Exposure, Safety, State};
use super::planning::Feasible;
use super::{Concern, Drawback, Review, ReviewError, Verdict};
use crate::cluster::Level;
use crate::impact::Harm;
use crate::operations::ReplaceError;

/// A way in which a plan is less safe than the mapping before it, whatever its size.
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
        let destroys = safety.confined.iter().map(|loss| Self::Destroys(loss.level));
        let stops = safety.losses.iter().map(|loss| Self::Stops(loss.level));
        let grown = safety.grown.iter().map(|loss| match loss.harm {
            Harm::Dead => Self::DestroysMore(loss.level),
            Harm::WithoutQuorum => Self::StopsMore(loss.level),
        });
        let crowds = (safety.crowded > 0).then_some(Self::Crowds);
        destroys.chain(stops).chain(grown).chain(crowds).collect()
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

    /// Plans, and takes safer plans while they cost nothing. Each has fewer flaws, or the same and
    /// fewer vital sites, so this ends.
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
    pub(super) fn judge(&self, Feasible { plan, immovable, blocked }: Feasible) -> Review {
        let after = self.apply(&plan);
        let options = self.holding(&immovable).drain(self.wish.emptied());
        let target = plan.target(&self.open_topology());
        let before =
            State { mapping: self.mapping, topology: &self.topology, exposure: self.exposure() };
        let exposure =
            if plan.is_empty() { before.exposure.clone() } else { Exposure::new(&after, &target) };
        let result = State { mapping: &after, topology: &target, exposure: &exposure };
        let mut review = Review {
            safety: Safety::new(before, result, &options),
            plan: plan.with_namespace(&self.shared.namespace),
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

    /// A plan for the stricter rules that a drawback proposes, if it serves these rules as well, and
    /// has fewer flaws.
    fn safer(&self, review: &Review, drawback: &Drawback) -> Option<Review> {
        let is_harm = drawback.concern.is_loss()
            || matches!(drawback.concern, Concern::Crowding | Concern::VitalSite);
        // Only a certificate shows that other changes serve the same goal.
        if !is_harm || review.plan.lower_bound().is_none() {
            return None;
        }
        let stricter = self.with(&drawback.proposals.first()?.settings)?;
        if !stricter.may_keep_loads_of(review) {
            return None;
        }
        let changes = stricter.plan(&review.immovable).ok()?;
        let plan = review.plan.with_changes_of(&changes, self.mapping, &self.topology)?;
        let feasible = self.with_obstacles(plan, review.immovable.clone());
        if feasible.blocked.len() > review.blocked {
            return None;
        }
        let other = self.judge(feasible);
        let old_flaws = Flaw::all(&review.safety);
        let new_flaws = Flaw::all(&other.safety);
        let is_better = new_flaws != old_flaws || drawback.concern == Concern::VitalSite;
        (is_better && new_flaws.is_subset(&old_flaws)).then_some(other)
    }

    /// Whether the caps of this case leave room for the loads that a clean review has to keep. If
    /// not, planning with them for a safer plan would be in vain.
    fn may_keep_loads_of(&self, review: &Review) -> bool {
        if !review.is_clean() {
            return true;
        }
        let bases = self.mapping.num_bases() as u64;
        Level::ALL.into_iter().all(|level| {
            let cap = self.topology.caps(self.options.rules, level);
            let mut loads = review.safety.check_after.domain_loads(level).iter().enumerate();
            loads.all(|(domain, load)| {
                load.band().is_none_or(|band| band.floor <= bases * u64::from(cap(domain)))
            })
        })
    }
}
