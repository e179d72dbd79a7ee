//! Finds the settings with which a refused wish has a plan.

use std::collections::{BTreeSet, VecDeque};
use std::mem::discriminant;

use super::case::Case;
use super::{Concern, Proposal, Refusal, Review, ReviewError, Setting};
use crate::cluster::{Level, MinDist};
use crate::operations::DecommissionError;
use crate::planner::RebalanceError;
use crate::replacement::ReplaceError;

/// The maximum number of alternatives that are planned.
const TRIES: usize = 32;

/// The maximum number of domains that advice holds.
const MAX_HOLDS: usize = 4;

impl Refusal {
    pub(super) fn new(error: impl Into<ReviewError>) -> Box<Self> {
        Box::new(Self { error: error.into(), mistakes: Vec::new(), advice: Vec::new() })
    }
}

impl Case<'_> {
    /// Tries each remedy. If none is enough, adds the remedies of the errors that follow.
    pub(super) fn refuse(&self, error: ReviewError) -> Box<Refusal> {
        // The caps that keep the tolerance are blamed only if there is a plan without them.
        let plain = self.wish.keeps_tolerance.then(|| self.settle().err()).flatten();
        let mut refusal = Refusal::new(plain.map_or(error, Into::into));
        let (mut queue, advice) =
            (VecDeque::from(self.remedies(&refusal.error)), &mut refusal.advice);
        let single = queue.len();
        for tried in 0..TRIES {
            let is_needed = tried < single || advice.is_empty();
            let Some(settings) = queue.pop_front().filter(|_| is_needed) else { break };
            let holds = |all: &[Setting]| matches!(all, [Setting::Hold(_), ..]);
            let is_known = holds(&settings) && advice.iter().any(|it| holds(&it.proposal.settings));
            let Some(case) = self.with(&settings).filter(|_| !is_known) else { continue };
            match case.assess() {
                Ok(review) if case.makes_progress(&review, holds(&settings)) => {
                    let proposal = Proposal::new(settings, "gives a plan");
                    advice.push(self.advice(Concern::Unfinished, proposal, None, review));
                }
                Ok(_) => {}
                Err(error) => queue.extend(case.remedies(&error).into_iter().map(|more| {
                    let mut kept = settings.clone();
                    kept.retain(|it| more.iter().all(|new| discriminant(new) != discriminant(it)));
                    [kept, more].concat()
                })),
            }
        }
        refusal
    }

    /// Whether a plan does what the wish is for: it leaves no replica that could move on a service
    /// that is to be emptied. A plan that only holds services has to change something.
    pub(super) fn makes_progress(&self, review: &Review, holds: bool) -> bool {
        let names = if self.wish.only { self.wish.emptied() } else { &review.options.drain };
        let (leaving, held) =
            (self.addresses(names), BTreeSet::from_iter(&self.options.hold_bases));
        let mut left = review.after.iter().filter(|(base, _)| !held.contains(base));
        let is_cut_short = review.plan.shortfall().is_some_and(|it| it.moves() > 0);
        !(holds && review.plan.is_empty())
            && (is_cut_short || left.all(|(_, mut row)| row.all(|it| !leaving.contains(it))))
    }

    /// The alternatives that may end an error. Those that keep the rules come first.
    fn remedies(&self, error: &ReviewError) -> Vec<Vec<Setting>> {
        use {
            DecommissionError as Why,
            ReplaceError::{Decommission, Rebalance},
        };
        let (mut all, mut looser) = (Vec::new(), Vec::new());
        match error {
            ReviewError::Operation(
                Rebalance(RebalanceError::Unsatisfiable(proof))
                | Decommission(Why::Unsatisfiable(proof)),
            ) => {
                all.extend(self.holds().into_iter().chain(proof.max_load.map(Setting::MaxLoad)));
                let drained = self.select(&[self.wish.emptied(), &self.options.drain].concat());
                looser = Setting::remedies(&self.topology.drained(&drained), self.options.rules);
            }
            ReviewError::Operation(Decommission(Why::NowhereToGo { .. })) => all = self.more_room(),
            ReviewError::Operation(Decommission(Why::Stranded { .. })) => {
                all.push(Setting::Optimal);
            }
            _ => {}
        }
        all.extend(self.wish.keeps_tolerance.then_some(Setting::DropTolerance));
        all.into_iter().map(|it| vec![it]).chain(looser).collect()
    }

    /// Holds of more and more services that are down, and then of the unlisted ones too.
    fn holds(&self) -> Vec<Setting> {
        let named = [&self.wish.old[..], &self.options.drain, &self.options.hold].concat();
        let mut unlisted: Vec<_> = self.mapping.names().map(str::to_owned).collect();
        unlisted.retain(|name| self.topology.find(name).is_none() && !named.contains(name));
        let down = self.down_domains(Level::Volume);
        let first = |least| (least..=down.len().min(MAX_HOLDS)).map(|count| down[..count].to_vec());
        let more =
            first(0).filter(|_| !unlisted.is_empty()).map(|it| [it, unlisted.clone()].concat());
        first(1).chain(more).filter(|_| !self.wish.only).map(Setting::Hold).collect()
    }

    /// What may give a freed replica a place. Each rule is loosened by one step.
    fn more_room(&self) -> Vec<Setting> {
        let (rules, mut caps) = (self.options.rules, self.caps());
        if let Setting::AtMost(levels, domains) = &mut caps {
            levels
                .values_mut()
                .chain(domains.values_mut())
                .for_each(|it| *it = it.saturating_add(1));
        }
        let all = [
            self.topology.put_locked().next().map(|_| Setting::Unlock),
            if self.wish.is_decommission() {
                self.as_rebalance()
            } else {
                Some(Setting::Only(false))
            },
            rules.is_spread().then_some(Setting::Spread(false)),
            Some(caps).filter(|caps| *caps != self.caps()),
            MinDist::new(rules.get_min_dist().get() - 1).map(Setting::MinDist),
            rules.get_degradation().checked_sub(1).map(Setting::Degradation),
        ];
        all.into_iter().flatten().collect()
    }
}
