//! Plans the proposals of each drawback, and offers the first one that keeps its promise.

use std::mem::take;

use super::case::Case;
use super::{Advice, Concern, Drawback, Proposal, Refusal, Review, ReviewError};
use crate::check::{BreachKind, CheckOptions, CheckReport, ServiceLoad};
use crate::cluster::Level;
use crate::plan::Plan;
use crate::util::{grouped, plural};

impl Case<'_> {
    /// The review with its advice.
    pub(super) fn review(&self) -> Result<Review, Box<Refusal>> {
        let mut review = self.assess().map_err(|error| self.refuse(error))?;
        let mut drawbacks = review.drawbacks.clone();
        review.advice = drawbacks.iter_mut().filter_map(|it| self.advise(&review, it)).collect();
        Ok(Review { drawbacks, ..review })
    }

    /// The final plan with all its drawbacks.
    pub(super) fn assess(&self) -> Result<Review, ReviewError> {
        let case = if self.wish.keeps_tolerance { &self.keeping_tolerance()? } else { self };
        let mut review = case.settle()?;
        let (digits, rules, safety) = (case.mapping.digits(), case.options.rules, &review.safety);
        let (check, spread) = (&safety.check_after, &safety.spread_after);
        let mut more = Drawback::of_rules(&review.target, digits, rules, check, spread);
        more.retain(|it| it.concern != Concern::VitalHost || safety.is_kept());
        more.extend(case.notes(&review));
        review.drawbacks.extend(more);
        review.drawbacks.sort_by_key(|it| it.concern);
        Ok(review)
    }

    /// Takes the proposals of a drawback. Leaves an obstacle unless the advice prevents all of it.
    fn advise(&self, old: &Review, drawback: &mut Drawback) -> Option<Advice> {
        for proposal in take(&mut drawback.proposals) {
            let obstacle = match self.with(&proposal.settings)?.assess() {
                Ok(new) if self.keeps_promise(drawback, proposal.level, old, &new) => {
                    let is_whole = old.safety.losses.iter().all(|it| it.level >= proposal.level);
                    drawback.obstacle.take_if(|_| is_whole);
                    return Some(self.advice(drawback.concern, proposal, Some(old), new));
                }
                Ok(new) => obstacle(old, &new).to_owned(),
                Err(error) => error.to_string(),
            };
            if drawback.concern.is_grave() || drawback.concern == Concern::Crowding {
                drawback.obstacle.get_or_insert(obstacle);
            }
        }
        None
    }

    fn keeps_promise(&self, drawback: &Drawback, level: Level, old: &Review, new: &Review) -> bool {
        let (was, is, rules) =
            (&old.safety.check_after, &new.safety.check_after, new.options.rules);
        let problems = |it: &CheckReport| (it.breaches(), it.outside_band().unwrap_or(u64::MAX));
        let (is_gone, does_as_much) =
            (new.find(drawback.concern).is_none(), does_as_much(old, new));
        match drawback.concern {
            Concern::QuorumLoss => {
                let most = Some(u32::from(rules.replicas() - rules.quorum()));
                let mut losses = new.safety.losses.iter();
                does_as_much && losses.all(|it| it.level < level || it.after >= most)
            }
            Concern::WithoutQuorum => is.without_quorum() + drawback.bases <= was.without_quorum(),
            Concern::Absent => self.makes_progress(new, false),
            Concern::Limit => !new.plan.is_empty(),
            Concern::Unfinished => problems(is) < problems(was),
            Concern::Load => does_as_much && self.load(is, &drawback.names) < drawback.bases,
            // These promises are about the rules, so they hold if the result keeps the rules.
            Concern::VitalHost | Concern::Unequal | Concern::Weight => is.is_clean(),
            Concern::VitalSite => does_as_much,
            // Under a limit, the price says how many moves the rest takes.
            Concern::Crowding if self.is_limited() => is_gone && !new.plan.is_empty(),
            Concern::Removals | Concern::Balance => is_gone,
            _ => is_gone && does_as_much,
        }
    }
}

/// Whether a plan for stricter rules leaves no more undone. Bases that break only the stricter
/// rules don't count.
fn does_as_much(old: &Review, new: &Review) -> bool {
    let breaches =
        || new.after.check(&old.target, &CheckOptions::new(old.options.rules)).breaches();
    new.safety.check_after.is_clean()
        || new.plan.is_empty() <= old.plan.is_empty()
            && breaches() <= old.safety.check_after.breaches()
}

/// Why a plan with more caps doesn't help.
fn obstacle(old: &Review, new: &Review) -> &'static str {
    if new.safety.check_after.count(BreachKind::Short) > 0 {
        "with such a cap, some bases would lack replicas after the plan"
    } else if does_as_much(old, new) {
        "replicas that would have to move can't move"
    } else {
        "with such a cap, the plan would leave more problems"
    }
}

impl Review {
    /// The drawback of a kind.
    #[must_use]
    pub fn find(&self, concern: Concern) -> Option<&Drawback> {
        self.drawbacks.iter().find(|it| it.concern == concern)
    }

    /// Whether a drawback of `other` is no news: this review has it too, and no milder.
    fn covers(&self, drawback: &Drawback, other: &Self) -> bool {
        let (own, other) = (&self.safety, &other.safety);
        let is_same = |it: &Drawback| drawback.names.iter().all(|name| it.names.contains(name));
        let stops = |level| own.losses.iter().any(|it| it.level == level);
        let destroys = |level| own.confined.iter().any(|it| it.level == level);
        self.find(drawback.concern).is_some_and(|it| it.bases >= drawback.bases && is_same(it))
            && match drawback.concern {
                Concern::QuorumLoss => other.losses.iter().all(|it| stops(it.level)),
                Concern::DataLoss => other.confined.iter().all(|it| destroys(it.level)),
                _ => true,
            }
    }
}

impl Case<'_> {
    /// `old` is the result without the advice, if there is one.
    pub(super) fn advice(
        &self,
        concern: Concern,
        mut proposal: Proposal,
        old: Option<&Review>,
        mut review: Review,
    ) -> Advice {
        review.drawbacks.iter_mut().for_each(|it| it.proposals.clear());
        let mut risks = review.drawbacks.clone();
        risks.retain(|it| {
            it.concern <= Concern::Crowding && !old.is_some_and(|old| old.covers(it, &review))
        });
        // A new mapping has nothing to lose.
        risks.retain(|_| self.mapping.names().len() > 0);
        // The first plan, or the first rules, may have made the cluster safer than it is.
        let weaker = Level::ALL.into_iter().find(|&level| {
            let [was, is] = [&self.options, &review.options].map(|it| it.rules.tolerated(level));
            let promised = (is < was).then_some(was.into());
            let expected = old.map_or(promised, |old| old.safety.check_after.tolerated(level));
            review.safety.check_after.tolerated(level) < expected
        });
        let text = weaker.map(|level| format!("the result survives the loss of fewer {level}s"));
        risks.extend(text.map(|text| Drawback::new(Concern::QuorumLoss, text)));
        risks.sort_by_key(|it| it.concern);
        proposal.effect.extend(old.map(|old| price(old, &review, concern)));
        Advice { concern, proposal, risks, review }
    }
}

/// What other settings cost in moves and loads, as the end of a sentence.
fn price(old: &Review, new: &Review, concern: Concern) -> String {
    // Stricter rules cost what their complete plan needs.
    let bound = |plan: &Plan| plan.lower_bound().filter(|_| concern != Concern::Limit).unwrap_or(0);
    let [before, all] = [old, new].map(|it| bound(&it.plan).max(it.plan.moves()) as u64);
    let in_all = if all > new.plan.moves() as u64 { " in all" } else { "" };
    let moves = plural(all, "move") + in_all;
    let moves = if all == before {
        format!("the same {moves}")
    } else {
        format!("{moves} instead of {}", grouped(before))
    };
    let checks = [old, new].map(|it| &it.safety.check_after);
    let (whose, outside) = match checks.map(CheckReport::outside_band) {
        [was, is] if was == is => {
            ("the loads of domains", checks.map(CheckReport::domains_outside_band))
        }
        outside => ("loads", outside),
    };
    let [was, is] = checks.map(|it| it.loads().iter().filter_map(ServiceLoad::band));
    let loads = match outside {
        [Some(was), Some(is)] if is > was && in_all.is_empty() => {
            let (is, was) = (plural(is, "replica"), grouped(was));
            &format!(", but {whose} become uneven: they miss their bands by {is} instead of {was}")
        }
        _ if all == before && concern < Concern::Load && was.ne(is) => {
            ", but it changes the fair shares"
        }
        _ => "",
    };
    format!(", with {moves}{loads}")
}
