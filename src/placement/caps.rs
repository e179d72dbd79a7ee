//! The cap of each domain: the maximum number of replicas of a base in it.
//!
//! Most rules give all domains of a level the same cap. Those of named domains differ, and so do
//! even caps, which follow from the shares. A share keeps all other caps, so an even cap is never
//! above them.

use std::ops::Range;

use super::share::{NO_CAP, Shares};
use crate::cluster::{CapRule, Level, Rules, Topology};

/// The caps that one rule sets at one level.
#[derive(Debug, Clone)]
pub(crate) struct RuleCaps {
    pub(crate) rule: CapRule,
    pub(crate) level: Level,
    /// The cap of each domain of the level.
    pub(crate) most: Vec<u16>,
}

/// The places of a domain, and its cap. A list of tiles covers all places in order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Tile {
    pub(crate) places: Range<usize>,
    pub(crate) most: u16,
}

impl RuleCaps {
    pub(crate) fn tiles(&self, topology: &Topology) -> impl Iterator<Item = Tile> {
        tiles(topology, self.level, self.most.iter().copied())
    }
}

/// The caps of all domains.
#[derive(Debug, Clone)]
pub(crate) struct DomainCaps {
    /// The caps of each rule, coarsest levels first. A base that breaks one rule can still keep
    /// another: two replicas on the same site can be on different hosts.
    pub(crate) by_rule: Vec<RuleCaps>,
    /// The smallest cap of each domain, by level, if it *binds*. A cap binds if it is less than the
    /// number of replicas, and less than the caps of the coarser domains. Each service is in exactly
    /// one domain with the binding cap 1, which is its *exclusive* domain.
    binding: [Vec<u16>; 4],
}

impl DomainCaps {
    /// The caps of the rules. Without `shares`, there are no even caps.
    pub(crate) fn new(topology: &Topology, rules: Rules, shares: Option<&Shares>) -> Self {
        let even = shares.filter(|_| rules.is_spread());
        let mut by_rule = Vec::new();
        for level in Level::ALL {
            let domains = 0..topology.domains(level).len();
            for rule in CapRule::ALL {
                let common = rules.cap_of(rule, level);
                let most = match (rule, even) {
                    (CapRule::AtMost, Some(shares)) if level < Level::Volume => {
                        Some(shares.even_caps(level, rules))
                    }
                    (CapRule::AtMost, _) if topology.has_named_caps(level) => {
                        let own = |at| topology.named_cap(rules, level, at).unwrap_or(NO_CAP);
                        Some(
                            domains
                                .clone()
                                .map(|at| own(at).min(common.unwrap_or(NO_CAP)))
                                .collect(),
                        )
                    }
                    _ => common.map(|cap| vec![cap; domains.len()]),
                };
                by_rule.extend(most.map(|most| RuleCaps { rule, level, most }));
            }
        }
        let binding = binding(topology, rules, &by_rule);
        Self { by_rule, binding }
    }

    /// The cap of a domain, if it binds.
    pub(crate) fn binding(&self, level: Level, domain: usize) -> Option<u16> {
        Some(self.binding[level.index()][domain]).filter(|&most| most != NO_CAP)
    }

    /// All caps that bind: the exclusive domains, and then each level with higher caps, finest
    /// first. Exclusive domains can be of different levels.
    pub(crate) fn tiers(&self, topology: &Topology) -> Vec<Vec<Tile>> {
        let of = |level: Level| tiles(topology, level, self.binding[level.index()].iter().copied());
        let has =
            |level: &Level, test: fn(&u16) -> bool| self.binding[level.index()].iter().any(test);
        let levels = Level::ALL.into_iter().filter(|level| has(level, |&most| most == 1));
        let mut exclusive: Vec<_> = levels.flat_map(of).filter(|tile| tile.most == 1).collect();
        exclusive.sort_by_key(|tile| tile.places.start);
        let levels = Level::ALL.into_iter().rev();
        let levels = levels.filter(|level| has(level, |most| (2..NO_CAP).contains(most)));
        // The first tier already has the caps of 1.
        let wider = |tile: Tile| if tile.most == 1 { Tile { most: NO_CAP, ..tile } } else { tile };
        [exclusive].into_iter().chain(levels.map(|level| of(level).map(wider).collect())).collect()
    }
}

fn tiles(
    topology: &Topology,
    level: Level,
    caps: impl Iterator<Item = u16>,
) -> impl Iterator<Item = Tile> {
    topology.domains(level).iter().zip(caps).map(|(it, most)| Tile { places: it.members(), most })
}

/// The caps that bind, by level and domain.
fn binding(topology: &Topology, rules: Rules, by_rule: &[RuleCaps]) -> [Vec<u16>; 4] {
    // For each domain of the current level, the smallest cap around it. Only a lower cap binds.
    let mut around = vec![rules.replicas(); topology.domains(Level::Site).len()];
    let apart = rules.get_min_dist().level();
    Level::ALL.map(|level| {
        let mut binding = vec![NO_CAP; topology.domains(level).len()];
        // The minimum distance sets a cap of 1, so no finer cap can bind.
        if level > apart {
            return binding;
        }
        for caps in by_rule.iter().filter(|caps| caps.level == level) {
            for ((binding, least), &most) in binding.iter_mut().zip(&mut around).zip(&caps.most) {
                // Even a single replica has an exclusive domain.
                if most < *least || rules.replicas() == 1 && caps.rule == CapRule::MinDist {
                    (*binding, *least) = (most, most);
                }
            }
        }
        if level < apart {
            let domains = topology.domains(level).iter().zip(&around);
            let parts =
                domains.flat_map(|(domain, &least)| topology.parts(domain).map(move |_| least));
            around = parts.collect();
        }
        binding
    })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::cluster::{Digits, Service};

    proptest! {
        #[test]
        fn the_tiers_allow_the_same_bases_as_the_caps_of_all_rules(
            places in prop::collection::vec(0..32_u8, 1..12),
            (replicas, min_dist, level) in (1..7_u16, 1..5_u8, 0..4_usize),
            at_most in [1..7_u16, 1..7_u16, 1..7_u16, 1..7_u16],
            spread in any::<bool>(),
            named in prop::collection::vec((0..4_usize, 0..8_usize, 1..5_u16), 0..3),
        ) {
            let service = |(at, place): (usize, &u8)| {
                let location = format!("s{}.r{}.h{}.v{}", place / 16, place / 8, place / 2, place);
                Service::new(format!("a{at}"), location.parse().unwrap())
            };
            let topology = Topology::new(places.iter().enumerate().map(service)).unwrap();
            let rules = Rules::new(replicas).unwrap().min_dist(min_dist.try_into().unwrap());
            let rules = rules.level(Level::ALL[level]).spread(spread);
            let caps = Level::ALL.into_iter().zip(at_most);
            let rules = caps.fold(rules, |rules, (level, cap)| rules.at_most(level, cap).unwrap());
            let named = named.iter().map(|&(level, at, cap)| {
                let domains = topology.domains(Level::ALL[level]);
                (domains[at % domains.len()].name(), cap.try_into().unwrap())
            });
            let topology = topology.with_at_most(named).unwrap();
            let shares = Shares::new(&topology, Digits::MAX, rules).ok();
            let caps = DomainCaps::new(&topology, rules, shares.as_ref());
            let tiers = caps.tiers(&topology);
            prop_assert!(tiers[0].iter().flat_map(|tile| tile.places.clone()).eq(0..places.len()));
            let all: Vec<_> = caps.by_rule.iter().flat_map(|caps| caps.tiles(&topology)).collect();
            for set in (0..1_u32 << places.len()).filter(|set| set.count_ones() <= replicas.into()) {
                let keeps = |tile: &Tile| {
                    tile.places.clone().filter(|at| set >> at & 1 == 1).count() <= tile.most.into()
                };
                prop_assert_eq!(tiers.iter().flatten().all(keeps), all.iter().all(keeps));
            }
        }
    }
}
