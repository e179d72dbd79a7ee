//! The maximum loads, holds and put locks that leave too little room: for a repair, or under the caps of the
//! bare cluster.

use itertools::Itertools;

use super::caps::preventable_loss;
use crate::cluster::Topology;
use crate::placement::RulesInForce;
use crate::review::case::Case;
use crate::review::{Concern, Drawback, Proposal, Review, Setting};

#[derive(Clone, Copy, PartialEq, Eq)]
enum Limit {
    MaxLoads,
    Holds,
    PutLocks,
}

impl Limit {
    const fn name(self) -> &'static str {
        match self {
            Self::MaxLoads => "the maximum loads",
            Self::Holds => "the holds",
            Self::PutLocks => "the put locks",
        }
    }

    /// The setting that ends the limit. `max_load` is high enough.
    const fn lifted(self, max_load: u64) -> Setting {
        match self {
            Self::MaxLoads => Setting::MaxLoad(max_load),
            Self::Holds => Setting::NoHold,
            Self::PutLocks => Setting::Unlock,
        }
    }
}

impl Review {
    /// Gives the reason of a note to the warnings that imply it, since a short report has only these.
    pub(super) fn share_reason(&mut self, note: &Drawback) {
        let Some(reason) = note.reason() else { return };
        for warning in &mut self.drawbacks {
            if warning.reason().is_none() && warning.implies(note, &self.exposure) {
                *warning = warning.clone().because(reason);
            }
        }
    }
}

/// The warning if the maximum loads allow only the replacement of replicas that are down, or a part of it.
pub(super) fn no_room(review: &Review) -> Option<Drawback> {
    let shortfall = review.plan.shortfall()?;
    let max_load = shortfall.max_load?;
    let bases = shortfall.without_room.iter().copied();
    let warning =
        Drawback::about_bases(Concern::NoRoom, bases, "can't be repaired under the maximum loads");
    let text = "the maximum loads leave room only to replace the replicas that are down";
    let warning = warning.unwrap_or_else(|| Drawback::new(Concern::NoRoom, text));
    let effect = "is the smallest maximum that repairs all";
    Some(warning.with_proposals([Proposal::new([Setting::MaxLoad(max_load)], effect)]))
}

impl Case<'_> {
    /// The worst loss that harms bases only because limits loosen the caps. It names the fewest limits
    /// whose end tightens them.
    pub(super) fn limits_in_the_way(&self, review: &Review) -> Option<Drawback> {
        let limits = self.limits();
        if limits.is_empty() {
            return None;
        }
        // A check ignores holds.
        let case = if self.wish.is_check() { self.with(&[Setting::NoHold])? } else { self.clone() };
        let limited = case.in_force(self.options.rules);
        let bases = self.mapping.num_bases();
        limits.into_iter().powerset().skip(1).find_map(|limits| {
            let free = case.without(&limits, bases as u64)?;
            let level = free.tighter_level(limited)?;
            let (note, effect) = preventable_loss(review, free.to_rules())?;

            let is_enough = |raised: &Topology| {
                let raised = Case { topology: raised.clone().into(), ..case.clone() };
                raised.without(&limits, 0) == Some(free)
            };
            let max_load = self.topology.smallest_max_load(bases, is_enough);
            let mut settings = Vec::from_iter(self.as_rebalance());
            settings.extend(limits.iter().map(|limit| limit.lifted(max_load)));
            let reason = format!(
                "{} leave too little room for the default cap {level}={}",
                limits.iter().map(|limit| limit.name()).join(" and "),
                free.cap(level)
            );
            Some(note.because(reason).with_proposals([Proposal::new(settings, effect)]))
        })
    }

    fn limits(&self) -> Vec<Limit> {
        let mut limits = Vec::new();
        if self.topology.has_max_loads() {
            limits.push(Limit::MaxLoads);
        }
        if !self.options.hold.is_empty() {
            limits.push(Limit::Holds);
        }
        if self.topology.put_locked().next().is_some() {
            limits.push(Limit::PutLocks);
        }
        limits
    }

    /// The rules in force without some limits.
    fn without(&self, limits: &[Limit], max_load: u64) -> Option<RulesInForce> {
        let settings: Vec<_> = limits.iter().map(|limit| limit.lifted(max_load)).collect();
        Some(self.with(&settings)?.in_force(self.options.rules))
    }
}
