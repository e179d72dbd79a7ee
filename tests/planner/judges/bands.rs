//! Fair shares as their definition reads, by plain progressive filling.
//!
//! Everything rises from 0, each thing at the pace of its weight, until a set of things has
//! all that the rules let it hold; that set stands still, and the others rise on. First the
//! units rise, all of weight 1, then the services inside each unit. The limits are those of the
//! domains of all levels, by a recount of what the bases may have in each, and the maximum loads.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::iter::Sum;
use std::ops::{Add, Mul, Sub};

use meta0::parts::Ratio;
use meta0::reports::Band;
use meta0::{Digits, Level, Rules, Service, Tolerance, Topology};

use crate::judge::{cap, named_cap};

/// A fraction of its own, so that nothing of the library's is trusted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Exact(i128, i128);

impl Exact {
    pub(crate) const ZERO: Self = Self(0, 1);

    pub(crate) fn new(numerator: i128, denominator: i128) -> Self {
        let (mut a, mut b) = (numerator.abs(), denominator);
        while b != 0 {
            (a, b) = (b, a % b);
        }
        Self(numerator / a.max(1), denominator / a.max(1))
    }

    pub(crate) fn whole(number: usize) -> Self {
        Self(i128::try_from(number).expect("a small number"), 1)
    }

    pub(crate) fn over(self, divisor: usize) -> Self {
        Self::new(self.0, self.1 * i128::try_from(divisor).expect("a small number"))
    }

    pub(crate) fn floor(self) -> u64 {
        u64::try_from(self.0.div_euclid(self.1)).unwrap_or_default()
    }

    pub(crate) fn ceil(self) -> u64 {
        (self + Self(self.1 - 1, self.1)).floor()
    }
}

impl From<Ratio> for Exact {
    fn from(ratio: Ratio) -> Self {
        let [numerator, denominator] =
            <[u128; 2]>::from(ratio.parts()).map(|part| i128::try_from(part).expect("a share"));
        Self::new(numerator, denominator)
    }
}

impl From<Tolerance> for Exact {
    fn from(tolerance: Tolerance) -> Self {
        let text = tolerance.to_string();
        let (numerator, denominator) = text.split_once('/').unwrap_or((&text, "1"));
        let [numerator, denominator] =
            [numerator, denominator].map(|part| part.parse().expect("a whole number"));
        Self::new(numerator, denominator)
    }
}

impl Ord for Exact {
    fn cmp(&self, other: &Self) -> Ordering {
        (self.0 * other.1).cmp(&(other.0 * self.1))
    }
}

impl PartialOrd for Exact {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Add for Exact {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self::new(self.0 * other.1 + other.0 * self.1, self.1 * other.1)
    }
}

impl Sub for Exact {
    type Output = Self;

    fn sub(self, other: Self) -> Self {
        self + other * Self(-1, 1)
    }
}

impl Mul for Exact {
    type Output = Self;

    fn mul(self, other: Self) -> Self {
        Self::new(self.0 * other.0, self.1 * other.1)
    }
}

impl Sum for Exact {
    fn sum<I: Iterator<Item = Self>>(parts: I) -> Self {
        parts.fold(Self::ZERO, Self::add)
    }
}

/// Some things that still rise, and how much more they may have together.
struct Limit {
    things: BTreeSet<usize>,
    room: Exact,
}

impl Limit {
    /// How much there is for each unit of their weights when they have all of it.
    fn height(&self, weights: &[usize]) -> Exact {
        self.room.over(self.things.iter().map(|&thing| weights[thing]).sum())
    }

    fn freeze(&mut self, thing: usize, amount: Exact) {
        if self.things.remove(&thing) {
            self.room = self.room - amount;
        }
    }
}

/// What things of some weights have when they stand still, when `total` is shared out; `None`
/// when the limits leave some of it.
fn fill(weights: &[usize], mut limits: Vec<Limit>, total: Exact) -> Option<Vec<Exact>> {
    let mut amounts = vec![Exact::ZERO; weights.len()];
    limits.push(Limit { things: (0..weights.len()).collect(), room: total });
    loop {
        let rising = limits.iter().filter(|limit| !limit.things.is_empty());
        let height = |limit: &Limit| limit.height(weights);
        let Some(lowest) = rising.clone().map(height).min() else { break };
        let tight = rising.filter(|limit| height(limit) == lowest);
        let frozen: BTreeSet<usize> = tight.flat_map(|limit| limit.things.clone()).collect();
        for thing in frozen {
            amounts[thing] = lowest * Exact::whole(weights[thing]);
            for limit in &mut limits {
                limit.freeze(thing, amounts[thing]);
            }
        }
    }
    (limits.pop()?.room == Exact::ZERO).then_some(amounts)
}

/// The services alike down to a level, by their tokens, as one part each.
pub(crate) fn cut<'a>(services: &[&'a Service], level: Level) -> Vec<Vec<&'a Service>> {
    let mut domains: BTreeMap<Vec<Option<&str>>, Vec<&Service>> = BTreeMap::new();
    for service in services {
        let tokens = Level::ALL[..=level.index()].iter();
        let key = tokens.map(|&level| service.location().token(level)).collect();
        domains.entry(key).or_default().push(service);
    }
    domains.into_values().collect()
}

/// The rules, with the caps of named domains, for a number of bases.
#[derive(Clone, Copy)]
struct Room<'a> {
    named: &'a [(&'a str, usize)],
    rules: Rules,
    bases: usize,
}

impl Room<'_> {
    /// The most replicas that services alike down to a level may hold, or any services when no
    /// level is given.
    fn of(self, services: &[&Service], level: Option<Level>) -> usize {
        let finer = level.map_or(0, |level| level.index() + 1);
        let inside = match Level::ALL.get(finer) {
            Some(&finer) => cut(services, finer).iter().map(|it| self.of(it, Some(finer))).sum(),
            None => services.iter().map(|service| self.of_service(service)).sum(),
        };
        let Some(level) = level else { return inside };
        let named = named_cap(self.named, services[0], level).unwrap_or(usize::MAX);
        inside.min(self.bases * cap(self.rules, level).min(named))
    }

    /// A service holds a base once.
    fn of_service(self, service: &Service) -> usize {
        service.max_load().map_or(self.bases, |most| self.bases.min(most.get() as usize))
    }

    fn is_enough(self, services: &[Service]) -> bool {
        self.of(&available(services), None) >= self.bases * usize::from(self.rules.replicas())
    }
}

/// The caps of the named domains of a topology.
pub(crate) fn named_caps(topology: &Topology) -> Vec<(&str, usize)> {
    topology.at_most().map(|(name, cap)| (name, cap.get().into())).collect()
}

fn available(services: &[Service]) -> Vec<&Service> {
    services.iter().filter(|service| service.is_up() && service.score() > 0).collect()
}

/// Whether a base can have all its replicas on these services, if no named domain has a cap.
pub(crate) fn is_satisfiable(services: &[Service], rules: Rules) -> bool {
    Room { named: &[], rules, bases: 1 }.is_enough(services)
}

/// Whether so many bases can have all their replicas in a topology.
pub(crate) fn has_room(topology: &Topology, rules: Rules, bases: usize) -> bool {
    Room { named: &named_caps(topology), rules, bases }.is_enough(topology.services())
}

/// The limits of the domains of some levels, on parts of which each is inside
/// or outside.
fn limits(
    services: &[&Service],
    parts: &[Vec<&Service>],
    levels: &[Level],
    room: Room<'_>,
) -> Vec<Limit> {
    let limit = |(level, domain): (Level, Vec<&Service>)| {
        let addresses: BTreeSet<_> = domain.iter().map(|service| service.address()).collect();
        let is_inside = |part: &usize| addresses.contains(parts[*part][0].address());

        Limit {
            things: (0..parts.len()).filter(is_inside).collect(),
            room: Exact::whole(room.of(&domain, Some(level))),
        }
    };
    let domains = |&level: &Level| cut(services, level).into_iter().map(move |part| (level, part));
    levels.iter().flat_map(domains).map(limit).collect()
}

/// The shares of the available services, by address; `None` when the rules
/// can't be satisfied.
pub(crate) fn shares(
    topology: &Topology,
    digits: Digits,
    rules: Rules,
) -> Option<BTreeMap<&str, Exact>> {
    shares_beside(topology, digits, rules, 0)
}

/// The number of replicas that stay on services which are unavailable or unknown.
pub(crate) fn absent(
    mapping: &meta0::PrefixMapping,
    target: &Topology,
    stays: impl Fn(&str) -> bool,
) -> usize {
    let available = available(target.services());
    let is_absent = |name: &&str| stays(name) && available.iter().all(|it| it.address() != *name);
    mapping
        .resolve(target)
        .iter()
        .map(|(_, row)| row.filter(is_absent).collect::<BTreeSet<_>>().len())
        .sum()
}

/// The shares of a plan. If not all replicas have room, the `absent` ones need none.
pub(crate) fn shares_beside(
    topology: &Topology,
    digits: Digits,
    rules: Rules,
    absent: usize,
) -> Option<BTreeMap<&str, Exact>> {
    let bases = digits.count();
    let room = Room { named: &named_caps(topology), rules, bases };
    let available = available(topology.services());
    let (units, coarse) = if rules.is_cluster_level() {
        (vec![available.clone()], 0)
    } else {
        (cut(&available, rules.get_level()), rules.get_level().index() + 1)
    };
    let (coarse, fine) = Level::ALL.split_at(coarse);
    available.first()?;
    let absent = if room.is_enough(topology.services()) { 0 } else { absent };
    let replicas = usize::from(rules.replicas());
    let mut total = (bases * replicas).saturating_sub(absent);
    let of_one = Room { bases: 1, ..room }.of(&available, None);
    if absent > 0 && of_one + absent.div_ceil(bases) >= replicas {
        total = total.min(room.of(&available, None));
    }
    let total = Exact::whole(total);
    let alike = vec![1; units.len()];
    let of_units = fill(&alike, limits(&available, &units, coarse, room), total)?;
    let mut shares = BTreeMap::new();
    for (unit, total) in units.iter().zip(of_units) {
        let alone: Vec<_> = unit.iter().map(|service| vec![*service]).collect();
        let mut limits = limits(unit, &alone, fine, room);
        let one = |at: usize| Limit {
            things: [at].into(),
            room: Exact::whole(room.of_service(unit[at])),
        };
        limits.extend((0..unit.len()).map(one));
        let weights: Vec<_> = unit.iter().map(|service| service.weight().get().into()).collect();
        let parts = fill(&weights, limits, total)?;
        shares.extend(unit.iter().map(|service| service.address()).zip(parts));
    }
    Some(shares)
}

/// The loads that are fair: of each service of a topology, and of each domain.
#[derive(Debug)]
pub(crate) struct Bands {
    pub(crate) services: Vec<Band>,
    domains: [Vec<Band>; 4],
}

impl Bands {
    /// `None` when the rules can't be satisfied.
    pub(crate) fn new(
        topology: &Topology,
        digits: Digits,
        rules: Rules,
        tolerance: Tolerance,
    ) -> Option<Self> {
        Self::beside(topology, digits, rules, tolerance, 0)
    }

    /// The bands of [`shares_beside`].
    pub(crate) fn beside(
        topology: &Topology,
        digits: Digits,
        rules: Rules,
        tolerance: Tolerance,
        absent: usize,
    ) -> Option<Self> {
        let shares = shares_beside(topology, digits, rules, absent)?;
        let share =
            |service: &Service| shares.get(service.address()).copied().unwrap_or(Exact::ZERO);
        let (one, off) = (Exact::whole(1), Exact::from(tolerance));
        let band = |share: Exact| Band {
            floor: (share * (one - off)).floor(),
            ceil: (share * (one + off)).ceil(),
        };
        let of_service = |service: &Service| {
            let Band { floor, ceil } = band(share(service));
            Band {
                floor,
                ceil: service.max_load().map_or(ceil, |most| ceil.min(most.get().into())),
            }
        };
        let services = topology.services().iter().map(of_service).collect();
        let domains = Level::ALL.map(|level| {
            let sum = |domain| {
                let members = topology.members(domain).iter();
                members.map(|index| share(&topology.services()[index.index()])).sum()
            };
            topology.domains(level).iter().map(|domain| band(sum(domain))).collect()
        });
        Some(Self { services, domains })
    }

    /// Those of the domains of a level, in the topology's order.
    pub(crate) fn domains(&self, level: Level) -> &[Band] {
        &self.domains[level.index()]
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::notation::{digits, topology};

    #[test]
    fn a_capped_site_leaves_the_rest_to_the_other() {
        let topology = topology("a=s1.r1.h1.v b=s1.r1.h2.v c=s1.r2.h3.v d=s2.r3.h4.v");
        let rules = Rules::new(3).unwrap().at_most(Level::Site, 2).unwrap();
        let shares = shares(&topology, digits(1), rules).unwrap();
        let third = Exact::new(32, 3);
        let wanted = [("a", third), ("b", third), ("c", third), ("d", Exact::whole(16))];
        assert_eq!(shares, BTreeMap::from(wanted));
        assert!(!is_satisfiable(topology.services(), rules.at_most(Level::Site, 1).unwrap()));
    }

    #[test]
    fn a_heavy_service_has_more_until_it_has_every_base() {
        let topology = topology("a=h1.v*3 b=h2.v c=h3.v*2 d=h4.v");
        let of = |replicas, level| -> Vec<Exact> {
            let rules = Rules::new(replicas).unwrap().level(level);
            shares(&topology, digits(1), rules).unwrap().into_values().collect()
        };
        let sevenths = |share: i128| Exact::new(16 * share, 7);
        assert_eq!(of(1, Level::Site), [3, 1, 2, 1].map(sevenths));
        assert_eq!(of(3, Level::Site), [16, 8, 16, 8].map(Exact::whole));
        assert_eq!(of(3, Level::Host), [12; 4].map(Exact::whole));
    }

    #[test]
    fn named_caps_and_maximum_loads_leave_the_rest_to_the_others() {
        let of = |text| -> Option<Vec<Exact>> {
            let rules = Rules::new(2).unwrap();
            Some(shares(&topology(text), digits(1), rules)?.into_values().collect())
        };
        let whole = |shares: [usize; 4]| Some(shares.map(Exact::whole).to_vec());
        assert_eq!(of("a=h1.v<2 b=h1.w c=h1.x d=h2.v"), whole([2, 10, 10, 10]));
        assert_eq!(of("a=h1.v<2 b=h1.w c=h1.x d=h2.v @h1=1"), whole([2, 7, 7, 16]));
        assert_eq!(of("a=h1.v b=h1.w c=h1.x d=h2.v<15 @h1=1"), None);
    }

    #[test]
    fn a_tolerance_widens_a_band() {
        let topology = topology("a=h1.v b=h2.v c=h3.v d=h3.w");
        let rules = Rules::new(1).unwrap();
        let band = |tolerance: &str| {
            let tolerance = tolerance.parse().unwrap();
            let bands = Bands::new(&topology, digits(1), rules, tolerance).unwrap();
            (bands.services[0], bands.domains(Level::Host)[2])
        };
        let band_of = |floor, ceil| Band { floor, ceil };
        assert_eq!(band("0"), (band_of(4, 4), band_of(8, 8)));
        assert_eq!(band("1/3"), (band_of(2, 6), band_of(5, 11)));
        assert_eq!(band("1"), (band_of(0, 8), band_of(0, 16)));
    }
}
