//! The caps of all rules, each with the rule that sets it.

use super::Rules;
use crate::cluster::location::Level;

/// A rule that sets caps.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CapRule {
    MinDist,
    Degradation,
    /// The caps that are set directly, and the even caps of [`Rules::spread`].
    AtMost,
}

/// The maximum number of replicas of a base in a domain of a level.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Cap {
    pub(crate) rule: CapRule,
    pub(crate) level: Level,
    pub(crate) most: u16,
}

impl CapRule {
    pub(crate) const ALL: [Self; 3] = [Self::MinDist, Self::Degradation, Self::AtMost];
}

impl Rules {
    /// The cap that a rule sets at a level.
    pub(super) const fn cap_of(self, rule: CapRule, level: Level) -> Option<u16> {
        match rule {
            CapRule::MinDist if level.index() >= self.min_dist.level().index() => Some(1),
            CapRule::Degradation if level.index() == self.get_level().index() => {
                self.degradation_cap()
            }
            CapRule::AtMost => self.get_at_most(level),
            CapRule::MinDist | CapRule::Degradation => None,
        }
    }

    /// The caps that are the same for all domains of a level, coarsest levels first.
    pub(crate) fn caps(self) -> impl Iterator<Item = Cap> {
        Level::ALL.into_iter().flat_map(move |level| {
            let cap = move |rule| Some(Cap { rule, level, most: self.cap_of(rule, level)? });
            CapRule::ALL.into_iter().filter_map(cap)
        })
    }
}
