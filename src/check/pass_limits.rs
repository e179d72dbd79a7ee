//! Limits that make sure that a base keeps every rule and need not be examined.

use crate::cluster::{Level, Rules};

/// Limits for the replicas of a base. Within them, it keeps every cap, and can lose as many domains
/// as the bases before it.
///
/// Invariants:
/// 1. `crowded` has levels coarser than `apart`, coarsest first, with strictly decreasing caps. A
///    cap that follows from that of a coarser level is left out.
/// 2. A cap of 0 at any level is a cap of 0 for sites.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct PassLimits {
    /// Each domain of this level has at most one of the replicas.
    pub(super) apart: Level,
    /// Each domain of these levels has at most this many of the replicas.
    pub(super) crowded: Vec<(Level, u16)>,
}

impl PassLimits {
    /// The limits that follow from the rules, if every base so far can lose `tolerated` domains of
    /// each level.
    ///
    /// A base with `spare` replicas beyond its quorum can lose `k` domains if none of them has more
    /// than `spare / k` of its replicas. No base can lose more than `spare` domains, so a larger
    /// `tolerated` sets no stricter limit.
    pub(super) fn new(rules: Rules, tolerated: [Option<u32>; 4]) -> Self {
        let spare = u32::from(rules.replicas() - rules.quorum());
        let caps = Level::ALL.map(|level| {
            let losses = tolerated[level.index()].map_or(0, |losses| losses.min(spare));
            let withstands = spare.checked_div(losses).and_then(|cap| cap.try_into().ok());
            rules.cap(level).min(withstands.unwrap_or(u16::MAX))
        });
        if caps.contains(&0) {
            return Self { apart: Level::Volume, crowded: vec![(Level::Site, 0)] };
        }
        let apart = Level::ALL.into_iter().find(|level| caps[level.index()] == 1);
        let apart = apart.unwrap_or(Level::Volume);
        let mut least = rules.replicas();
        let coarser = Level::ALL.into_iter().zip(caps).take_while(|&(level, _)| level < apart);
        let is_tighter = |&(_, cap): &(Level, u16)| {
            let is_tighter = cap < least;
            least = least.min(cap);
            is_tighter
        };
        Self { apart, crowded: coarser.filter(is_tighter).collect() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn limits(rules: Rules, tolerated: [u32; 4]) -> (Level, Vec<(Level, u16)>) {
        let limits = PassLimits::new(rules, tolerated.map(Some));
        (limits.apart, limits.crowded)
    }

    #[test]
    fn the_first_bases_are_to_be_as_far_apart_as_can_be() {
        let rules = |replicas| Rules::new(replicas).unwrap();
        assert_eq!(limits(rules(3), [u32::MAX; 4]), (Level::Site, vec![]));
        assert_eq!(limits(rules(2), [u32::MAX; 4]), (Level::Volume, vec![]));
    }

    #[test]
    fn what_may_be_lost_is_a_cap() {
        let rules = Rules::new(7).unwrap();
        assert_eq!(limits(rules, [0, 1, 2, 3]), (Level::Host, vec![(Level::Rack, 3)]));
        assert_eq!(limits(rules, [1, 1, 1, 9]), (Level::Volume, vec![(Level::Site, 3)]));
        assert_eq!(PassLimits::new(rules, [None; 4]).apart, Level::Volume);
    }

    #[test]
    fn a_cap_that_a_coarser_level_implies_is_left_out() {
        let rules = Rules::new(5).unwrap();
        let caps = |site, rack, host| {
            let rules =
                rules.at_most(Level::Site, site).unwrap().at_most(Level::Rack, rack).unwrap();
            limits(rules.at_most(Level::Host, host).unwrap(), [0; 4])
        };
        let (site, rack, host) = (Level::Site, Level::Rack, Level::Host);
        assert_eq!(caps(4, 3, 2), (Level::Volume, vec![(site, 4), (rack, 3), (host, 2)]));
        assert_eq!(caps(2, 3, 1), (host, vec![(site, 2)]));
        assert_eq!(caps(3, 3, 3), (Level::Volume, vec![(site, 3)]));
        assert_eq!(caps(9, 2, 5), (Level::Volume, vec![(rack, 2)]));
    }
}
