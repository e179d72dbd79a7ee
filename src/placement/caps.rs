//! The cap of each domain: the maximum number of replicas of a base in it.
//!
//! Most rules give all domains of a level the same cap. Those of named domains differ, and so do
//! even caps, which follow from the shares. A share keeps all other caps, so an even cap is never
//! above them. In a stored plan, some domains can have a [floor](super::floors).

use super::floors::{Floor, Floors};
use super::held::Held;
use super::in_force::RulesInForce;
use super::share::Shares;
use super::tile::Tile;
use crate::cluster::{CapRule, Level, Ratio, Rules, Topology};

/// The cap of a domain in which a base may have any number of replicas.
const NO_CAP: u16 = u16::MAX;

impl Shares {
    /// The even cap of every domain of a level. It is 1 for a domain without a share, whose
    /// replicas have to leave anyway.
    pub(crate) fn even_caps(&self, level: Level, rules: Rules) -> Vec<u16> {
        self.domains_with_absent(level).iter().map(|&share| self.even_cap(share, rules)).collect()
    }

    /// The even cap of a domain with this share; [`NO_CAP`] if it allows all replicas of a base.
    fn even_cap(&self, share: Ratio, rules: Rules) -> u16 {
        let per_base = share.ceil().div_ceil(self.bases).max(1);
        match u16::try_from(per_base) {
            Ok(cap) if cap < rules.replicas() => cap,
            _ => NO_CAP,
        }
    }
}

/// The caps that one rule sets at one level.
#[derive(Debug, Clone)]
pub(crate) struct RuleCaps {
    pub(crate) rule: CapRule,
    pub(crate) level: Level,
    /// The cap of each domain of the level.
    pub(crate) most: Vec<u16>,
}

impl RuleCaps {
    /// The domains of the level, with their caps.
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
    pub(crate) floors: Floors,
    /// The smallest cap of each domain, by level, if it *binds*. A cap binds if it is less than the
    /// number of replicas, and less than the caps of the coarser domains. Each service is in
    /// exactly one domain with the binding cap 1, which is its *exclusive* domain.
    binding: [Vec<u16>; 4],
}

impl DomainCaps {
    /// The caps of the rules. Without `shares`, there are no even caps.
    pub(crate) fn new(topology: &Topology, rules: Rules, shares: Option<&Shares>) -> Self {
        let even_shares = if rules.is_spread() { shares } else { None };
        let mut by_rule = Vec::new();
        for level in Level::ALL {
            for rule in CapRule::ALL {
                if let Some(caps) = caps_of_rule(topology, rules, even_shares, rule, level) {
                    by_rule.push(RuleCaps { rule, level, most: caps });
                }
            }
        }
        let binding = binding_caps(topology, rules, &by_rule);
        Self { by_rule, floors: Floors::default(), binding }
    }

    /// Adds the bare caps and the floors that the shares call for.
    pub(super) fn keeping_bare_caps(
        mut self,
        held: &Held<'_>,
        rules: RulesInForce,
        shares: &Shares,
    ) -> Self {
        let topology = held.topology;
        let mut floors = Vec::new();
        let mut all = self.by_rule.clone();
        for (level, cap) in Level::ALL.into_iter().zip(rules.bare_caps()) {
            let Some(cap) = cap else { continue };
            let full = Ratio::whole(shares.bases * u64::from(cap));
            let shares = shares.domains_with_absent(level);
            let most: Vec<_> =
                shares.iter().map(|&share| if share > full { NO_CAP } else { cap }).collect();
            // If no domain is above its bare cap, the caps alone leave no excess.
            if most.contains(&NO_CAP) {
                for (index, domain) in topology.domains(level).iter().enumerate() {
                    if shares[index] >= full && held.has_free_service(domain) {
                        floors.push(Floor { places: domain.members(), least: cap });
                    }
                }
            }
            all.push(RuleCaps { rule: CapRule::AtMost, level, most });
        }
        floors.reverse();
        self.floors = Floors::new(floors, rules.replicas());
        self.binding = binding_caps(topology, rules.to_rules(), &all);
        self
    }

    /// The cap of a domain, if it binds. An unknown service has a number that no domain has.
    #[inline]
    pub(crate) fn binding(&self, level: Level, domain: usize) -> Option<u16> {
        self.binding[level.index()].get(domain).copied().filter(|&cap| cap != NO_CAP)
    }

    /// All caps that bind: the exclusive domains, and then each level with higher caps, finest
    /// first. Exclusive domains can be of different levels.
    pub(crate) fn tiers(&self, topology: &Topology) -> Vec<Vec<Tile>> {
        let mut tiers = vec![self.exclusive_tier(topology)];
        for level in Level::ALL.into_iter().rev() {
            let caps = &self.binding[level.index()];
            let has_higher_cap = caps.iter().any(|cap| (2..NO_CAP).contains(cap));
            if has_higher_cap {
                // The first tier already has the caps of 1.
                let higher_caps = caps.iter().map(|&cap| if cap == 1 { NO_CAP } else { cap });
                tiers.push(tiles(topology, level, higher_caps).collect());
            }
        }
        tiers
    }

    /// The exclusive domains, in the order of their places.
    fn exclusive_tier(&self, topology: &Topology) -> Vec<Tile> {
        let mut exclusive = Vec::new();
        for level in Level::ALL {
            let caps = &self.binding[level.index()];
            if caps.contains(&1) {
                let domains = tiles(topology, level, caps.iter().copied());
                exclusive.extend(domains.filter(|tile| tile.most == 1));
            }
        }
        exclusive.sort_by_key(|tile| tile.places.start);
        exclusive
    }
}

/// The domains of a level, each with the next of `caps`.
fn tiles(
    topology: &Topology,
    level: Level,
    caps: impl Iterator<Item = u16>,
) -> impl Iterator<Item = Tile> {
    let domains = topology.domains(level).iter();
    domains.zip(caps).map(|(domain, cap)| Tile { places: domain.members(), most: cap })
}

/// The cap that one rule sets for each domain of a level; `None` if it sets none at this level.
/// `even_shares` are the shares if the rules ask for even caps.
fn caps_of_rule(
    topology: &Topology,
    rules: Rules,
    even_shares: Option<&Shares>,
    rule: CapRule,
    level: Level,
) -> Option<Vec<u16>> {
    let domains = topology.domains(level).len();
    let common_cap = rules.cap_of(rule, level);
    if rule == CapRule::AtMost {
        // An even cap is never above a cap that the shares keep, so it replaces the named caps. Only a bare
        // cap can be lower. A volume needs none, since its cap is always 1.
        if let Some(shares) = even_shares
            && level < Level::Volume
        {
            let even_caps = shares.even_caps(level, rules).into_iter();
            return Some(even_caps.map(|even| even.min(common_cap.unwrap_or(NO_CAP))).collect());
        }
        if topology.has_named_caps(level) {
            let cap_of = |domain| {
                let named_cap = topology.named_cap(rules, level, domain).unwrap_or(NO_CAP);
                named_cap.min(common_cap.unwrap_or(NO_CAP))
            };
            return Some((0..domains).map(cap_of).collect());
        }
    }
    common_cap.map(|cap| vec![cap; domains])
}

/// The caps that bind, by level and domain. All other domains have [`NO_CAP`].
fn binding_caps(topology: &Topology, rules: Rules, by_rule: &[RuleCaps]) -> [Vec<u16>; 4] {
    let mut binding = Level::ALL.map(|level| vec![NO_CAP; topology.domains(level).len()]);
    // For each domain of the current level, the smallest cap around it. Only a lower cap binds.
    let mut smallest = vec![rules.replicas(); topology.domains(Level::Site).len()];
    let min_dist_level = rules.get_min_dist().level();
    for level in Level::ALL {
        let level_binding = &mut binding[level.index()];
        for rule_caps in by_rule.iter().filter(|caps| caps.level == level) {
            // The cap 1 is not below a single replica, but each service needs an exclusive domain.
            let always_binds = rules.replicas() == 1 && rule_caps.rule == CapRule::MinDist;
            let domains = level_binding.iter_mut().zip(&mut smallest);
            for ((binding_cap, smallest_cap), &cap) in domains.zip(&rule_caps.most) {
                if cap < *smallest_cap || always_binds {
                    *binding_cap = cap;
                    *smallest_cap = cap;
                }
            }
        }
        // The minimum distance sets a cap of 1, so no finer cap can bind.
        if level == min_dist_level {
            break;
        }
        smallest = pass_to_parts(topology, level, &smallest);
    }
    binding
}

/// Gives each domain of the next finer level the cap of the domain around it.
fn pass_to_parts(topology: &Topology, level: Level, caps: &[u16]) -> Vec<u16> {
    let domains = topology.domains(level).iter().zip(caps);
    domains.flat_map(|(domain, &cap)| topology.parts(domain).map(move |_| cap)).collect()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::cluster::{Digits, Service};

    proptest! {
        #![proptest_config(crate::util::depth::seeded())]

        #[test]
        fn the_tiers_allow_the_same_bases_as_the_caps_of_all_rules(
            places in prop::collection::vec(0..32_u8, 1..12),
            (replicas, min_dist, level) in (1..7_u16, 1..5_u8, 0..4_usize),
            at_most in [1..7_u16, 1..7_u16, 1..7_u16, 1..7_u16],
            spread in any::<bool>(),
            named in prop::collection::vec((0..4_usize, 0..8_usize, 1..5_u16), 0..3),
        ) {
            let service = |(number, place): (usize, &u8)| {
                let location = format!("s{}.r{}.h{}.v{}", place / 16, place / 8, place / 2, place);
                Service::new(format!("a{number}"), location.parse().unwrap())
            };
            let topology = Topology::new(places.iter().enumerate().map(service)).unwrap();
            let named = named.iter().map(|&(level, number, cap)| {
                let domains = topology.domains(Level::ALL[level]);
                (domains[number % domains.len()].name(), cap.try_into().unwrap())
            });
            let topology = topology.with_at_most(named).unwrap();

            let mut rules = Rules::new(replicas).unwrap().min_dist(min_dist.try_into().unwrap());
            rules = rules.level(Level::ALL[level]).spread(spread);
            for (level, cap) in Level::ALL.into_iter().zip(at_most) {
                rules = rules.at_most(level, cap).unwrap();
            }

            let shares = Shares::new(&topology, Digits::MAX, rules).ok();
            let caps = DomainCaps::new(&topology, rules, shares.as_ref());
            let tiers = caps.tiers(&topology);
            prop_assert!(tiers[0].iter().flat_map(|tile| tile.places.clone()).eq(0..places.len()));

            let rule_tiles: Vec<_> =
                caps.by_rule.iter().flat_map(|caps| caps.tiles(&topology)).collect();
            // A set of services has one bit for each place.
            let sets = 0..1_u32 << places.len();
            for set in sets.filter(|set| set.count_ones() <= replicas.into()) {
                let keeps = |tile: &Tile| {
                    let members = tile.places.clone().filter(|place| set >> place & 1 == 1);
                    members.count() <= tile.most.into()
                };
                prop_assert_eq!(tiers.iter().flatten().all(keeps), rule_tiles.iter().all(keeps));
            }
        }
    }
}
