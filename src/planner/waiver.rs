//! Rules that a base without room may break.
//!
//! The base *waives* some of the rules that it broke before the plan: in each domain of such a rule,
//! it may have as many replicas as before, if that is more than the cap. The sets of services that it
//! can have are still the independent sets of a laminar matroid. So the flow places its replicas like
//! those of other bases. The [`survey`](super::survey) chooses the rules, and describes the problem.

use super::caps::{Caps, Tier};
use crate::cluster::{CapRule, RuleSet};
use crate::util::Place;

/// The rules that these places break: some domain has more replicas than its cap.
pub(crate) fn broken_by(places: &[Place], caps: &Caps) -> RuleSet {
    let is_over = |(_, tier): &&(CapRule, Tier)| {
        places.iter().any(|&place| tier.count(places.iter().copied(), place) > tier.cap(place))
    };
    caps.by_rule.iter().filter(is_over).map(|&(rule, _)| rule).collect()
}

/// The rules that a base waives, and its replicas before the plan.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Waiver {
    pub(crate) rules: RuleSet,
    pub(crate) had: Vec<Place>,
    /// Leaving replicas that stay. The flow doesn't know them.
    pub(crate) stays: Vec<Place>,
}

impl Waiver {
    /// The maximum number of replicas of the base in the domain around a place.
    pub(crate) fn cap(&self, (rule, tier): &(CapRule, Tier), around: Place) -> usize {
        if self.rules.has(*rule) {
            tier.cap(around).max(tier.count(self.had.iter().copied(), around))
        } else {
            tier.cap(around)
        }
    }

    /// Whether the base may have a replica at `place` beside those at `others`.
    pub(crate) fn lets(
        &self,
        others: &(impl Iterator<Item = Place> + Clone),
        place: Place,
        caps: &Caps,
    ) -> bool {
        let fits =
            |rule: &(CapRule, Tier)| rule.1.count(others.clone(), place) < self.cap(rule, place);
        others.clone().all(|other| other != place) && caps.by_rule.iter().all(fits)
    }
}
