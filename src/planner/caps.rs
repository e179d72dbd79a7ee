//! The rules, as caps on the places of one base.
//!
//! In location order, the services of each domain are an interval of places, at every level. So all
//! caps have the same form: a maximum number of replicas in an interval.
//!
//! There are two lists of caps. The solver uses those that bind. It leaves out a cap that a coarser
//! domain implies, so the remaining caps increase with the size of the domains. The order of
//! changes uses the caps of each rule separately, since a base that breaks one rule may still keep
//! another.

use std::cmp::{Ordering, Reverse};

use crate::cluster::{CapRule, Level, Service, Topology};
use crate::placement::{Bounds, DomainCaps, RulesInForce, Tile};
use crate::util::{Place, TaskIndex};

/// A domain, as an interval of places with a cap.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(align(8))]
pub(crate) struct CappedDomain {
    /// Its first place, which identifies it.
    pub(crate) first: Place,
    /// The place after its last.
    end: u16,
    /// The maximum number of replicas of a base in it.
    pub(crate) cap: u16,
}

impl CappedDomain {
    /// All places, without a cap.
    pub(crate) const ALL: Self = Self { first: Place::new(0), end: u16::MAX, cap: u16::MAX };

    /// Whether a place is in the domain. [`Place::NONE`] is in none.
    #[inline]
    pub(crate) const fn has(self, place: Place) -> bool {
        let first = self.first.bits();
        // One comparison tests both ends: a place before `first` wraps to a large number.
        place.bits().wrapping_sub(first) < self.end.wrapping_sub(first)
    }

    /// The smaller of two domains that have a place in common.
    #[inline]
    pub(crate) const fn narrower(self, other: Self) -> Self {
        if self.end - self.first.bits() <= other.end - other.first.bits() { self } else { other }
    }

    /// Its first place, and the one after its last.
    pub(crate) const fn interval(self) -> (Place, u16) {
        (self.first, self.end)
    }

    /// The number of these places in the domain.
    #[inline]
    pub(crate) fn count(self, places: impl Iterator<Item = Place>) -> usize {
        places.filter(|&place| self.has(place)).count()
    }

    /// The number of replicas of a row in the domain.
    #[inline]
    pub(crate) fn count_in(self, row: &[Place]) -> usize {
        let mut count = 0;
        for &place in row {
            count += usize::from(self.has(place));
        }
        count
    }

    /// The excess that a replica in the domain adds to a row from which one at `leaving` is taken.
    #[inline]
    pub(crate) fn price(self, row: &[Place], leaving: Place) -> usize {
        (self.count_in(row) + 1)
            .saturating_sub(usize::from(self.cap) + usize::from(self.has(leaving)))
    }
}

/// Domains that cover all places. Each place stores its domain, so a lookup needs no search.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Tier(Vec<CappedDomain>);

impl Tier {
    /// Makes a tier from the domains of all places, in their order.
    pub(super) fn new(tiles: impl IntoIterator<Item = Tile>, num_places: usize) -> Self {
        let mut by_place = Vec::with_capacity(num_places);
        for Tile { places, most: cap } in tiles {
            debug_assert_eq!(places.start, by_place.len(), "domains overlap or leave a gap");
            let first = Place::new(places.start);
            let end = u16::try_from(places.end).expect("at most 65,535 places");
            by_place.resize(places.end, CappedDomain { first, end, cap });
        }
        Self(by_place)
    }

    /// The first place of the domain around a place, which identifies the domain. `None` if there
    /// is no service at the place.
    #[inline]
    pub(crate) fn domain(&self, place: Place) -> Option<Place> {
        self.0.get(place.index()).map(|domain| domain.first)
    }

    /// The cap of the domain around a place. `usize::MAX` if there is no service at the place.
    #[inline]
    pub(crate) fn cap(&self, place: Place) -> usize {
        self.0.get(place.index()).map_or(usize::MAX, |domain| domain.cap.into())
    }

    /// The interval of the domain around a place: its first place, and the one after its last.
    #[inline]
    pub(crate) fn interval(&self, place: Place) -> (Place, u16) {
        self.0[place.index()].interval()
    }

    /// The number of `places` in the domain that contains `around`.
    #[inline]
    pub(crate) fn count(&self, places: impl Iterator<Item = Place>, around: Place) -> usize {
        self.0.get(around.index()).map_or(0, |domain| domain.count(places))
    }

    /// All domains, in the order of their places.
    pub(crate) fn all(&self) -> impl Iterator<Item = CappedDomain> {
        let next = |domain: &&CappedDomain| self.0.get(usize::from(domain.end));
        std::iter::successors(self.0.first(), next).copied()
    }

    /// The domain around a place; `None` if there is no service at the place.
    #[inline]
    pub(crate) fn around(&self, place: Place) -> Option<CappedDomain> {
        self.0.get(place.index()).copied()
    }
}

/// The caps of one rule.
#[derive(Debug, Clone)]
pub(crate) struct RuleTier {
    pub(crate) rule: CapRule,
    pub(crate) tier: Tier,
}

/// The caps of the rules on the services of one base, by place.
#[derive(Debug, Clone)]
pub(crate) struct Caps {
    /// The caps that bind, finest domains first. They ascend from 1.
    pub(crate) tiers: Vec<Tier>,
    /// The caps of every rule, finest domains first.
    pub(crate) by_rule: Vec<RuleTier>,
    /// The default caps that a base may exceed at a price, coarsest domains first. Empty in most plans.
    pub(crate) prices: Vec<Tier>,
    /// Whether each service may receive replicas.
    pub(crate) open_flags: Vec<bool>,
    /// The closed services that may give replicas away, ascending. A base can return to them.
    pub(crate) closed: Vec<Place>,
    /// Whether each service is up.
    up: Vec<bool>,
    /// The domains of the [`Topology::traffic_level`], without caps.
    pub(crate) sites: Tier,
}

impl Caps {
    /// `open_flags` tells for each place whether it may receive replicas.
    pub(crate) fn new(topology: &Topology, caps: &DomainCaps, open_flags: Vec<bool>) -> Self {
        let num_places = open_flags.len();
        let binding = caps.tiers(topology).into_iter();
        let tiers = binding.map(|tiles| Tier::new(tiles, num_places)).collect();

        let mut finest_first: Vec<_> = caps.by_rule.iter().collect();
        finest_first.sort_by_key(|rule_caps| Reverse(rule_caps.level));
        let mut by_rule = Vec::with_capacity(finest_first.len());
        for rule_caps in finest_first {
            let tier = Tier::new(rule_caps.tiles(topology), num_places);
            by_rule.push(RuleTier { rule: rule_caps.rule, tier });
        }

        let site_domains = topology.domains(topology.traffic_level()).iter();
        let site_tiles = site_domains.map(|site| Tile { places: site.members(), most: u16::MAX });
        let sites = Tier::new(site_tiles, num_places);
        let up = topology.by_place().map(Service::is_up).collect();
        Self { tiers, by_rule, prices: Vec::new(), open_flags, closed: Vec::new(), up, sites }
    }

    /// Adds the prices of some rules.
    pub(crate) fn with_prices(self, topology: &Topology, rules: RulesInForce) -> Self {
        let tier = |(level, most)| {
            let tiles = topology
                .domains(level)
                .iter()
                .map(|domain| Tile { places: domain.members(), most });
            Tier::new(tiles, self.places())
        };
        Self { prices: rules.priced_caps().map(tier).collect(), ..self }
    }

    pub(crate) fn without_prices(self) -> Self {
        Self { prices: Vec::new(), ..self }
    }

    /// By place: whether the flow decides on the load of the service.
    pub(crate) fn taking_part(&self) -> Vec<bool> {
        let mut flags = self.open_flags.clone();
        for closed in &self.closed {
            flags[closed.index()] = true;
        }
        flags
    }

    /// The excess that a replica at `place` adds to a row from which one at `leaving` is taken.
    #[inline]
    pub(crate) fn price(&self, row: &[Place], leaving: Place, place: Place) -> usize {
        let mut price = 0;
        for domain in self.prices.iter().filter_map(|tier| tier.around(place)) {
            price += domain.price(row, leaving);
        }
        price
    }

    /// Whether a row has no more excess with a replica at `to` in place of the one at `from`.
    #[inline]
    pub(crate) fn adds_no_excess(&self, row: &[Place], from: Place, to: Place) -> bool {
        self.prices.is_empty() || self.costs_no_more(row, from, to)
    }

    #[cold]
    #[inline(never)]
    fn costs_no_more(&self, row: &[Place], from: Place, to: Place) -> bool {
        self.price(row, from, to) <= self.price(row, from, from)
    }

    /// Whether a service is up. False for an unknown service.
    pub(crate) fn is_up(&self, id: TaskIndex) -> bool {
        self.up.get(id.index()).copied().unwrap_or(false)
    }

    /// The site from which a service can send a copy. `None` if it is down or unknown.
    #[inline]
    pub(crate) fn sending_site(&self, place: Place) -> Option<CappedDomain> {
        self.sites.around(place).filter(|_| self.is_up(place.into()))
    }

    /// The number of places.
    pub(crate) const fn places(&self) -> usize {
        self.open_flags.len()
    }

    /// The coarsest domains that can have at most one replica of a base.
    #[inline]
    pub(crate) fn exclusive(&self) -> &Tier {
        &self.tiers[0]
    }

    /// The caps that bind beyond [`Caps::exclusive`].
    #[inline]
    pub(crate) fn wider(&self) -> &[Tier] {
        &self.tiers[1..]
    }

    /// Whether a service may receive replicas.
    #[inline]
    pub(crate) fn is_open(&self, place: Place) -> bool {
        self.open_flags[place.index()]
    }

    /// The places that may receive replicas, ascending.
    pub(crate) fn open(&self) -> impl Iterator<Item = Place> + Clone {
        Place::all(self.places()).filter(|&place| self.is_open(place))
    }

    /// Whether a base with replicas at `others` may have one more at `place`, at any price.
    #[inline]
    pub(crate) fn allows(
        &self,
        others: &(impl Iterator<Item = Place> + Clone),
        place: Place,
    ) -> bool {
        self.tiers.iter().all(|tier| {
            tier.around(place).is_none_or(|domain| domain.count(others.clone()) < domain.cap.into())
        })
    }

    /// Whether a row may have a replica at `to` in place of the one at `from`, without more excess. If
    /// `from` is [`Place::NONE`], the replica is added. This is faster than [`Caps::allows`].
    #[expect(clippy::inline_always, reason = "a call adds 2 % to a plan with a hold")]
    #[inline(always)]
    pub(crate) fn allows_replacing(&self, row: &[Place], from: Place, to: Place) -> bool {
        for domain in self.tiers.iter().filter_map(|tier| tier.around(to)) {
            // The row still has `from`, whose room is free after the change. This runs for each
            // move that is tried, so it is a sum and not a branch.
            let freed = usize::from(domain.has(from));
            if domain.count_in(row) >= usize::from(domain.cap) + freed {
                return false;
            }
        }
        self.adds_no_excess(row, from, to)
    }

    /// The domain that a replica of a row has to leave to make room at a place: the finest one that
    /// is full. `None` if one replica isn't enough.
    #[inline]
    pub(crate) fn to_leave(&self, row: &[Place], place: Place) -> Option<CappedDomain> {
        let mut finest = CappedDomain::ALL;
        for tier in self.tiers.iter().rev() {
            let domain = tier.around(place)?;
            match domain.count_in(row).cmp(&domain.cap.into()) {
                Ordering::Less => {}
                Ordering::Equal => finest = domain,
                Ordering::Greater => return None,
            }
        }
        Some(finest)
    }

    /// Whether a row has reached a cap of exactly this domain.
    #[inline]
    pub(crate) fn is_full(&self, row: &[Place], domain: CappedDomain) -> bool {
        let mut around = self.tiers.iter().filter_map(|tier| tier.around(domain.first));
        around.any(|capped| {
            capped.interval() == domain.interval() && capped.count_in(row) >= capped.cap.into()
        })
    }

    /// Whether the replica at a place is in a domain in which a row has more than the cap.
    #[inline]
    pub(crate) fn is_crowded(&self, row: &[Place], place: Place) -> bool {
        let mut domains = self.tiers.iter().filter_map(|tier| tier.around(place));
        domains.any(|domain| domain.count_in(row) > domain.cap.into())
    }
}

/// The even floors of the domains of one level. The *even floor* of a domain is its share divided by the
/// number of bases, rounded down. A bootstrap gives every base at least this many replicas there.
///
/// Even caps alone allow too much. If three sites have the shares 1.01, 1.01 and 0.98, two of them
/// have the cap 2. A bootstrap uses this for 2 % of the bases, and random moves would use it for
/// many more. If the third site then grows, all these bases are crowded, and it has too few moves
/// to repair them. So plans prefer the floors too ([`flow`](super::flow)).
#[derive(Debug)]
pub(crate) struct EvenFloors {
    /// The domains, with their floors in place of caps.
    pub(crate) domains: Tier,
    /// The domains with a floor above 0. There are at most as many as replicas.
    pub(crate) large: Vec<CappedDomain>,
}

impl EvenFloors {
    /// The floors of the levels at which they don't follow from the even caps.
    pub(super) fn all(topology: &Topology, bounds: &Bounds, bases: usize) -> Vec<Self> {
        let Bounds { rules, shares, .. } = bounds;
        let replicas = rules.replicas();
        let bases = bases as u64;
        let mut levels = Vec::new();
        for level in [Level::Site, Level::Rack, Level::Host] {
            let domain_shares = shares.domains_with_absent(level);
            let floors: Vec<u64> =
                domain_shares.iter().map(|share| share.floor() / bases).collect();
            // If no domain has a floor, no finer one has.
            if floors.iter().all(|&floor| floor == 0) {
                break;
            }
            let even_caps = domain_shares.iter().map(|share| share.ceil().div_ceil(bases));
            if can_fall_below(&floors, even_caps, replicas) {
                levels.push(Self::new(topology, level, &floors, replicas));
            }
        }
        // Two levels have the same domains if, for example, each site has one rack.
        levels.dedup_by(|a, b| a.domains == b.domains);
        levels
    }

    /// `floors` has the floor of each domain of the level.
    fn new(topology: &Topology, level: Level, floors: &[u64], replicas: u16) -> Self {
        let tiles = topology.domains(level).iter().zip(floors).map(|(domain, &floor)| Tile {
            places: domain.members(),
            most: u16::try_from(floor).unwrap_or(replicas),
        });
        let domains = Tier::new(tiles, topology.services().len());
        let large = domains.all().filter(|domain| domain.cap > 0).collect();
        Self { domains, large }
    }

    /// A domain in which a row has fewer replicas than the floor. Finer levels come first.
    #[inline]
    pub(crate) fn lacking(levels: &[Self], row: &[Place]) -> Option<CappedDomain> {
        let mut large = levels.iter().rev().flat_map(|level| &level.large);
        large.find(|domain| domain.count_in(row) < domain.cap.into()).copied()
    }

    /// Whether a domain has a floor, and a row has no more replicas there.
    #[inline]
    pub(crate) fn is_at_floor(levels: &[Self], row: &[Place], domain: CappedDomain) -> bool {
        let mut large = levels.iter().flat_map(|level| &level.large);
        large.any(|floor| {
            floor.interval() == domain.interval() && floor.count_in(row) <= floor.cap.into()
        })
    }

    /// The cell whose replica should move to a domain in which the row is below the floor. `choose`
    /// selects one among the places that pass a test.
    ///
    /// Replicas in domains where the base exceeds the floor are preferred. Taking a replica from a
    /// domain without a floor would leave the base below the floor once that domain grows.
    pub(crate) fn cell_for(
        levels: &[Self],
        row: &[Place],
        goal: CappedDomain,
        choose: impl Fn(&dyn Fn(Place) -> bool) -> Option<usize>,
    ) -> Option<usize> {
        let may_leave =
            |from| !goal.has(from) && Self::confining(levels, row, from).has(goal.first);
        let has_other_floor = |from| {
            let mut large = levels.iter().flat_map(|level| &level.large);
            large.any(|domain| domain.has(from) && !domain.has(goal.first))
        };
        let preferred = choose(&|from| may_leave(from) && has_other_floor(from));
        preferred.or_else(|| choose(&may_leave))
    }

    /// The domain in which the replica at `from` has to stay, since the row would otherwise be
    /// below a floor. For [`Place::NONE`], the domain that a new replica has to be in.
    #[inline]
    pub(crate) fn confining(levels: &[Self], row: &[Place], from: Place) -> CappedDomain {
        if from.is_none() {
            return Self::lacking(levels, row).unwrap_or(CappedDomain::ALL);
        }
        let mut around = levels.iter().rev().filter_map(|level| level.domains.around(from));
        let at_floor = around.find(|domain| domain.count_in(row) <= domain.cap.into());
        at_floor.unwrap_or(CappedDomain::ALL)
    }
}

/// Whether a base that keeps the even caps of the domains of a level can be below one of their
/// floors.
fn can_fall_below(
    floors: &[u64],
    even_caps: impl Iterator<Item = u64> + Clone,
    replicas: u16,
) -> bool {
    // If a base fills all other domains to their even caps, `cap - spare` replicas remain for this
    // domain. Only a floor above this number restricts anything.
    let spare = even_caps.clone().sum::<u64>().saturating_sub(replicas.into());
    even_caps.zip(floors).any(|(cap, &floor)| floor > cap.saturating_sub(spare))
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use crate::cluster::Rules;
    use crate::planner::tests::{caps_in, cluster};

    /// 12 services: 2 sites of 2 racks of 3 hosts.
    pub(in crate::planner) fn twelve() -> Topology {
        cluster((0..12).map(|n| format!("s{}.r{}.h{}.v", n / 6, n / 3 % 2, n % 3)))
    }

    pub(in crate::planner) fn caps_of(rules: Rules) -> Caps {
        caps_in(&twelve(), rules)
    }

    #[test]
    fn a_cap_that_a_coarser_one_implies_is_no_tier() {
        let tier_caps = |rules: Rules| -> Vec<usize> {
            caps_of(rules).tiers.iter().map(|tier| tier.cap(Place::new(0))).collect()
        };
        let rules = Rules::new(5).unwrap();
        let per_site = |cap| rules.at_most(Level::Site, cap).unwrap();
        assert_eq!(tier_caps(rules), [1]);
        assert_eq!(tier_caps(per_site(3).at_most(Level::Rack, 3).unwrap()), [1, 3]);
        assert_eq!(tier_caps(per_site(3).at_most(Level::Rack, 2).unwrap()), [1, 2, 3]);
        assert_eq!(tier_caps(per_site(1).at_most(Level::Host, 2).unwrap()), [1]);
        assert_eq!(tier_caps(per_site(5)), [1]);
        assert_eq!(tier_caps(Rules::new(1).unwrap()), [1]);
    }
}
