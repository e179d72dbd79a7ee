//! Fair shares: the number of bases that each service and each domain should hold.
//!
//! 1. The caps and maximum loads give each domain its [`Room`]. Too little room is an error.
//!    If bases may exceed the default caps, these are [preferred](super::preferred_caps).
//! 2. Water [`filling`](super::filling) divides the replicas among the services, within this room.
//! 3. The share of a domain is the sum of its parts.
//! 4. A share, rounded down and up, is a [`Band`].

mod holds;

pub(super) use holds::HeldShares;
pub(crate) use holds::ShareKind;

use std::fmt;

use super::band::Band;
use super::default_caps::Fixed;
use super::filling::fair_shares;
use super::in_force::RulesInForce;
use super::preferred_caps::{Narrowed, Supply};
use super::room::{Room, Unsatisfiable};
use crate::cluster::{Digits, Level, Ratio, Rules, ServiceIndex, Tolerance, Topology};
use crate::util::{Brief, debug_struct, each_brief};

/// The fair share of every service and every domain: the number of bases that it should hold.
///
/// The replicas of all bases are divided among the available services in proportion to their
/// [weights](crate::Service::with_weight) (1 by default). If a cap [in force](Rules::in_force) or a
/// maximum load doesn't allow a domain or service its part, the others share the surplus in the same
/// proportions (max-min fairness, also called water filling). With [`Rules::level`], the domains of
/// this level first get equal parts. The share of a domain is the sum of the shares of its services.
///
/// If a limit leaves too little room under the [bare caps](RulesInForce::bare_cap), the domains are
/// filled under these caps first. Only the rest is divided under the looser ones.
///
/// Shares are exact fractions. All operations use them, so a mapping that one of them calls balanced
/// is balanced for all.
///
/// [`Shares::new`] knows no mapping, and so no held loads. In a plan, a held or put-locked service
/// has its load as its share, and the other services share the rest. If the replicas still fit, no
/// domain then gets more replicas of a base than it would need without the hold. A check does the
/// same for put-locked services only.
///
/// # Examples
///
/// ```
/// use meta0::reports::Shares;
/// use meta0::{Digits, Rules, Service, Topology};
///
/// let topology = Topology::new(vec![
///     Service::new("a", "h1.d1".parse()?),
///     Service::new("b", "h1.d2".parse()?),
///     Service::new("c", "h2.d1".parse()?),
/// ])?;
/// // Two replicas on different hosts: `c` holds one of each base.
/// let rules = Rules::new(2)?.min_dist("2".parse()?);
/// let shares = Shares::new(&topology, Digits::try_from(1)?, rules)?;
/// let loads: Vec<_> = shares.services().iter().map(ToString::to_string).collect();
/// assert_eq!(loads, ["8", "8", "16"]);
/// // The band of `c` goes up to 20, although there are only 16 bases: bands ignore the caps.
/// let bands: Vec<_> = shares.tolerance("25%".parse()?).service_bands().collect();
/// assert_eq!(bands.iter().map(ToString::to_string).collect::<Vec<_>>(), ["6..10", "6..10", "12..20"]);
/// assert_eq!([5, 6, 13].map(|load| bands[0].distance(load)), [1, 0, 3]);
/// # Ok::<(), meta0::AnyError>(())
/// ```
#[derive(Clone, PartialEq, Eq)]
pub struct Shares {
    services: Vec<Ratio>,
    /// By level and domain.
    domains: [Vec<Ratio>; 4],
    /// By service, with `u64::MAX` for a service without a maximum. Empty if none has a maximum.
    max_loads: Vec<u64>,
    /// The closed services whose loads limit their shares, ascending. A tolerance doesn't widen their bands.
    closed: Vec<ServiceIndex>,
    /// No mapping with all replicas has less excess. It is 0 without prices.
    pub(crate) excess: u64,
    pub(super) bases: u64,
    tolerance: Tolerance,
    /// Whether the loads of each level decide how many replicas exceed the bare caps.
    is_loosened: [bool; 4],
    /// The replicas that the available services lack room for, and that stay elsewhere.
    pub(super) absent: u64,
    /// `None` unless held services have their loads as shares.
    held: Option<Box<HeldShares>>,
}

impl fmt::Debug for Shares {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        debug_struct! { f, self => Shares {
            services: Brief(services), domains: each_brief(domains), max_loads: Brief(max_loads),
            closed: Brief(closed), bases, tolerance, is_loosened, excess, absent,
            held: held.as_ref().map(|held| Brief(&held.services)),
        }}
    }
}

impl Shares {
    /// Computes the shares for a mapping with this number of digits.
    ///
    /// This takes `O(services * log(services))`. The tolerance is 0 until [`Shares::tolerance`]
    /// sets another.
    ///
    /// # Errors
    ///
    /// [`Unsatisfiable`] if the topology has no room for all replicas of a base, or if its maximum
    /// loads are too small. The error has the proof.
    pub fn new(topology: &Topology, digits: Digits, rules: Rules) -> Result<Self, Unsatisfiable> {
        Self::under(topology, digits, RulesInForce::new(rules, topology, digits, &Fixed::default()))
    }

    /// The same for rules that are already in force.
    pub(crate) fn under(
        topology: &Topology,
        digits: Digits,
        rules: RulesInForce,
    ) -> Result<Self, Unsatisfiable> {
        Self::without_absent(topology, digits, rules, 0)
    }

    /// The shares if `absent` replicas stay outside the available services.
    pub(crate) fn without_absent(
        topology: &Topology,
        digits: Digits,
        in_force: RulesInForce,
        absent: u64,
    ) -> Result<Self, Unsatisfiable> {
        let rules = in_force.hard();
        let bases = digits.count() as u64;
        let room = Room::for_bases(topology, rules, bases);
        let total = replicas_to_share(topology, digits, rules, &room, absent)?;
        Ok(Self::within(topology, digits, in_force, (room, total), absent))
    }

    /// The shares of a repair that leaves some replicas `absent`. They end where the room does.
    pub(crate) fn of_repair(
        topology: &Topology,
        digits: Digits,
        in_force: RulesInForce,
        absent: u64,
    ) -> Self {
        let bases = digits.count() as u64;
        let room = Room::for_bases(topology, in_force.hard(), bases);
        let total =
            (bases * u64::from(in_force.replicas())).saturating_sub(absent).min(room.total());
        Self::within(topology, digits, in_force, (room, total), absent)
    }

    /// Divides `total` replicas, which fit in the room.
    fn within(
        topology: &Topology,
        digits: Digits,
        in_force: RulesInForce,
        (room, total): (Room, u64),
        absent: u64,
    ) -> Self {
        let rules = in_force.hard();
        let bases = digits.count() as u64;
        let Narrowed { room, excess, .. } =
            room.preferring_bare_caps(Supply { topology, bases, replicas: total }, in_force);
        let services = fair_shares(topology, digits, rules, &room, total);
        let domains = sum_by_domain(topology, &services);
        debug_assert_eq!(
            sum(domains[Level::Site.index()].iter().copied()),
            Ratio::whole(total),
            "the shares don't add up to the replicas"
        );

        let mut max_loads = Vec::new();
        let mut closed = Vec::new();
        if topology.services().iter().any(|service| service.limit(u64::MAX) < u64::MAX) {
            max_loads.extend(topology.services().iter().map(|service| service.limit(u64::MAX)));
            closed.extend(topology.closed().filter(|&at| topology.at(at).closed_at().is_some()));
        }
        let tolerance = Tolerance::default();
        // A load that shifts between two sites can add to the excess of their racks.
        let bare_caps = if in_force.has_prices() { [None; 4] } else { in_force.bare_caps() };
        let is_loosened = Level::ALL.map(|level| {
            let end = if in_force.has_floors() { bare_caps.len() } else { level.index() + 1 };
            bare_caps[level.index()..end].iter().any(Option::is_some)
        });
        Self {
            services,
            domains,
            max_loads,
            closed,
            bases,
            tolerance,
            is_loosened,
            excess,
            absent,
            held: None,
        }
    }

    /// Sets the tolerance, which widens [`Shares::service_bands`] and [`Shares::domain_bands`]. The
    /// shares stay the same. Defaults to 0.
    ///
    /// The domains of a level whose cap a limit has loosened get no tolerance, nor do those around them, or the
    /// services whose share is their maximum load then. These loads decide how many bases exceed the [bare cap](RulesInForce::bare_cap).
    #[must_use]
    pub const fn tolerance(mut self, tolerance: Tolerance) -> Self {
        self.tolerance = tolerance;
        self
    }

    /// The share of every service, in bases, in the order of [`Topology::services`]. Unavailable
    /// services have the share 0.
    #[must_use]
    pub fn services(&self) -> &[Ratio] {
        &self.services
    }

    /// The share of every domain of a level, in replicas, in the order of [`Topology::domains`].
    #[must_use]
    pub fn domains(&self, level: Level) -> &[Ratio] {
        &self.domains[level.index()]
    }

    /// The band of every service, in the order of [`Topology::services`].
    pub fn service_bands(
        &self,
    ) -> impl ExactSizeIterator<Item = Band> + DoubleEndedIterator + Clone + '_ {
        (0..self.services.len()).map(|index| self.service_band(ServiceIndex::new(index)))
    }

    /// The band of one service. It ends at the maximum load of the service at the latest.
    pub(crate) fn service_band(&self, service: ServiceIndex) -> Band {
        let share = self.services[service.index()];
        let mut band = band(share, self.tolerance);
        if let Some(&max_load) = self.max_loads.get(service.index()) {
            let is_exact =
                self.is_loosened.contains(&true) || self.closed.binary_search(&service).is_ok();
            if is_exact && share == Ratio::whole(max_load) {
                band.floor = max_load;
            }
            band.ceil = band.ceil.min(max_load);
            // A held service can be above its maximum load.
            band.floor = band.floor.min(max_load);
        }
        band
    }

    /// The band of every domain of a level, in the order of [`Topology::domains`].
    pub fn domain_bands(
        &self,
        level: Level,
    ) -> impl ExactSizeIterator<Item = Band> + DoubleEndedIterator + Clone + '_ {
        let tolerance =
            if self.is_loosened[level.index()] { Tolerance::ZERO } else { self.tolerance };
        self.domains(level).iter().map(move |&share| band(share, tolerance))
    }
}

fn band(share: Ratio, tolerance: Tolerance) -> Band {
    let (floor, ceil) = tolerance.widen(share);
    Band { floor, ceil }
}

/// The number of replicas that the available services share. Fails if they lack room for them.
fn replicas_to_share(
    topology: &Topology,
    digits: Digits,
    rules: Rules,
    room: &Room,
    absent: u64,
) -> Result<u64, Unsatisfiable> {
    let bases = digits.count() as u64;
    let mut total = (bases * u64::from(rules.replicas())).saturating_sub(absent);

    // Replicas that don't move may exceed the caps. So a lack of room for less than one replica
    // per base is no error here: the shares fill the room, and the planner tests its moves.
    if absent > 0 && Room::new(topology, rules).total() >= total / bases {
        total = total.min(room.total());
    }
    // The same holds for closed services, whose loads limit only shares that exist without them.
    if topology.has_closed_loads() {
        return Ok(total.min(room.total()));
    }
    // A cluster without an available service has no shares, even if all replicas are absent.
    let needed_room = total.max(1);
    if room.total() < needed_room {
        return Err(Unsatisfiable::new(topology, rules, digits.count(), needed_room));
    }
    Ok(total)
}

/// The share of each domain: the sum of its parts, finest level first.
///
/// Full parts of a domain hold whole numbers, and the others have the same fill level. So a sum of
/// parts has at most the denominator of this fill level, which is below 2^48
/// ([`filling`](super::filling)).
pub(super) fn sum_by_domain(topology: &Topology, services: &[Ratio]) -> [Vec<Ratio>; 4] {
    let mut domains = [const { Vec::new() }; 4];
    for level in Level::ALL.into_iter().rev() {
        let share_of = |domain| match level.finer() {
            Some(finer) => sum(domains[finer.index()][topology.parts(domain)].iter().copied()),
            None => sum(topology.members(domain).iter().map(|service| services[service.index()])),
        };
        let shares = topology.domains(level).iter().map(share_of).collect();
        domains[level.index()] = shares;
    }
    domains
}

fn sum(shares: impl Iterator<Item = Ratio>) -> Ratio {
    shares.fold(Ratio::ZERO, Ratio::plus)
}
