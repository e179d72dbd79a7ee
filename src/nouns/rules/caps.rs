//! The caps of all rules, each with the rule that sets it.

use super::Rules;
use crate::nouns::location::Level;

/// A rule that sets caps.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CapRule {
    MinDist,
    Degradation,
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

    /// The caps of all rules, coarsest levels first. A base that breaks one rule can still keep
    /// another: two replicas on the same site can be on different hosts.
    pub(crate) fn caps(self) -> impl Iterator<Item = Cap> {
        Level::ALL.into_iter().flat_map(move |level| {
            let cap = move |rule| Some(Cap { rule, level, most: self.cap_of(rule, level)? });
            CapRule::ALL.into_iter().filter_map(cap)
        })
    }

    /// The caps that have an effect, finest levels first. Each is less than the next one, and less
    /// than the number of replicas. The cap of the minimum distance is always included.
    pub(crate) fn binding_caps(self) -> Vec<(Level, u16)> {
        let mut least = u16::MAX;
        let is_apart = |level: Level| level == self.min_dist.level();
        let caps = Level::ALL.into_iter().map(|level| (level, self.cap(level)));
        let binding = caps.filter(|&(level, cap)| {
            let binds = (cap < self.replicas() || is_apart(level)) && cap < least;
            least = if binds { cap } else { least };
            binds
        });
        let mut binding: Vec<_> = binding.collect();
        binding.reverse();
        binding
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn binding_caps_allow_the_same_as_all(
            replicas in 1..9_u16,
            min_dist in 1..5_u8,
            level in 0..4_usize,
            degradation in 0..4_u16,
            at_most in [1..9_u16, 1..9_u16, 1..9_u16, 1..9_u16],
        ) {
            let rules = Rules::new(replicas).unwrap().min_dist(min_dist.try_into().unwrap());
            let rules = rules.level(Level::ALL[level]);
            let rules = rules.degradation(degradation).unwrap_or(rules);
            let caps = Level::ALL.into_iter().zip(at_most);
            let rules = caps.fold(rules, |rules, (level, cap)| rules.at_most(level, cap).unwrap());
            let binding = rules.binding_caps();
            prop_assert!(binding.windows(2).all(|pair| pair[0].0 > pair[1].0 && pair[0].1 < pair[1].1));
            for level in Level::ALL {
                let least = |caps: &mut dyn Iterator<Item = (Level, u16)>| {
                    let coarser = caps.filter(|(other, _)| *other <= level).map(|(_, cap)| cap);
                    coarser.min().unwrap_or(replicas).min(replicas)
                };
                let all = least(&mut Level::ALL.into_iter().map(|at| (at, rules.cap(at))));
                prop_assert_eq!(least(&mut binding.iter().copied()), all);
            }
        }
    }
}
