//! The replicas that a plan leaves where they are, as far as they change the fair shares.

use std::collections::{BTreeMap, BTreeSet};

use itertools::Itertools;
use meta0::proof::Goal;
use meta0::{Base, Level, Plan, Prefix, PrefixMapping, Rules, Service, Tolerance, Topology};

use super::{Bands, Distance};
use crate::default_caps::{self, Staying};
use crate::judge::Caps;
use crate::{domains, judge};

pub(crate) type BareCaps = BTreeMap<Level, usize>;

#[derive(Debug, Clone, Default)]
pub(crate) struct Kept {
    /// The number of *absent* replicas: a plan leaves them on unavailable or unknown services.
    pub(super) absent: usize,
    /// The further replicas that need no room if the maximum loads are too small: those of held bases on such
    /// services, and those that have to stay above a maximum load.
    pub(super) further: usize,
    /// Whether the default caps have prices, even if the shares have room under them.
    pub(crate) has_prices: bool,
    /// The loads that limit the shares of closed services, by address.
    pub(crate) closed_at: BTreeMap<String, usize>,
    /// The number of replicas that a repair leaves to each short base.
    pub(crate) short: BTreeMap<Base, usize>,
    /// The load of each held service, by address or by an unknown name.
    pub(super) held: BTreeMap<String, usize>,
    /// Whether the even caps of the cluster without the hold limit the shares.
    pub(super) is_capped: bool,

    /// The loads that count for the default caps, whether they change the shares or not.
    pub(super) staying: Staying,
}

impl Kept {
    pub(crate) fn priced(has_prices: bool) -> Self {
        Self { has_prices, ..Self::default() }
    }

    /// For a decommission of some services, from all their bases or from some.
    pub(crate) fn decommission(
        mapping: &PrefixMapping,
        topology: &Topology,
        given: (Rules, Tolerance),
        services: &[&str],
        bases: Option<&[Base]>,
    ) -> Self {
        Self::default().of_decommission(mapping, topology, given, (services, &[]), bases)
    }

    /// The same with held services. It keeps the prices and the short bases.
    pub(crate) fn of_decommission(
        self,
        mapping: &PrefixMapping,
        topology: &Topology,
        (rules, tolerance): (Rules, Tolerance),
        (services, held): (&[&str], &[&str]),
        bases: Option<&[Base]>,
    ) -> Self {
        let mapping = mapping.resolve(topology);
        let address = |name| domains::find(topology, name).map_or(name, Service::address);
        let leaving = services.iter().copied().map(address).collect_vec();
        let drained = if bases.is_none() { leaving.clone() } else { Vec::new() };
        let remaining = domains::drained(topology, drained.clone());
        let is_leaving = |name: &str| leaving.contains(&name);
        let is_freed = |base: &Base| {
            bases.is_none_or(|bases| bases.contains(base))
                && mapping.services_of(*base).any(is_leaving)
        };

        let full = remaining.services().iter().filter(|service| domains::is_closed(service));
        let held = held.iter().copied().chain(full.map(Service::address)).collect_vec();
        let is_open = |name: &str| {
            domains::find(&remaining, name).is_some_and(domains::is_available)
                && !held.contains(&name)
        };
        let mut closed = mapping.names().chain(leaving.iter().chain(&held).copied()).collect_vec();
        closed.retain(|name| !drained.contains(name) && (is_leaving(name) || !is_open(name)));
        let staying = |bases: &[Base]| {
            let keeps = |base: &Base, name| {
                mapping.services_of(*base).contains(&name) && !(is_freed(base) && is_leaving(name))
            };
            let load = |name| bases.iter().filter(|base| keeps(base, name)).count();
            closed.iter().map(|&name| (name.to_owned(), load(name))).collect::<Staying>()
        };

        let all = mapping.digits().bases().collect_vec();
        let absent = Self::absent(&mapping, &remaining, |name| !is_leaving(name));
        let is_frozen = |base: Base| bases.is_some_and(|bases| !bases.contains(&base));
        let further = further(&mapping, &remaining, |name| !is_leaving(name), is_frozen);
        let kept = Self { staying: staying(&all), further, absent: absent.absent, ..self };
        let has_prices = !kept.bare_caps(&remaining, all.len(), rules).is_empty();
        let is_overloaded = |service: &&Service| {
            let load = mapping.managed_bases(service.address()).unique().count();
            has_prices && service.max_load().is_some_and(|max_load| load > max_load.get() as usize)
        };
        let overloaded = domains::available(remaining.services()).into_iter().filter(is_overloaded);
        let held = overloaded
            .map(Service::address)
            .chain(held.iter().copied())
            .filter(|name| !is_leaving(name));
        kept.holding(&mapping, &remaining, (rules, tolerance), held.map(str::to_owned).collect())
    }

    /// The highest load that a plan may leave to a service.
    pub(crate) fn limit(&self, service: &Service) -> Option<usize> {
        let max_load = service.max_load().map(|max_load| max_load.get() as usize);
        max_load.into_iter().chain(self.closed_at.get(service.address()).copied()).min()
    }

    /// The caps that no base may exceed, all stated. Drained services must be unavailable.
    pub(crate) fn in_force(&self, topology: &Topology, bases: usize, rules: Rules) -> Rules {
        let priced = self.bare_caps(topology, bases, rules).into_keys();
        let bare = default_caps::bare(topology, bases, rules, &self.staying);
        priced.fold(bare, |bare, level| bare.at_most(level, rules.replicas()).unwrap())
    }

    /// The default caps that have a price.
    pub(crate) fn bare_caps(&self, topology: &Topology, bases: usize, rules: Rules) -> BareCaps {
        if default_caps::are_stated(rules) {
            return BareCaps::new();
        }
        let bare = default_caps::bare(topology, bases, rules, &self.staying);
        let limited = self.closed_at.clone().into_iter().chain(self.staying.clone()).collect();
        if !self.has_prices && default_caps::fits(topology, bases, bare, &limited) {
            return BareCaps::new();
        }
        let stated = default_caps::without(topology, rules);
        let caps = Level::ALL.into_iter().map(|level| (level, domains::cap(bare, level)));
        caps.filter(|&(level, cap)| cap < default_caps::most_in(stated, level)).collect()
    }

    /// For a plan without holds. `stays` says whether it leaves the replicas of a service in place.
    pub(crate) fn absent(
        mapping: &PrefixMapping,
        topology: &Topology,
        stays: impl Fn(&str) -> bool,
    ) -> Self {
        let available = domains::available(topology.services());
        let addresses: BTreeSet<_> = available.iter().map(|service| service.address()).collect();
        let mut absent = 0;
        for (_, row) in &mapping.resolve(topology) {
            let names: BTreeSet<_> = row.collect();
            absent += names.difference(&addresses).filter(|name| stays(name)).count();
        }
        Self { absent, ..Self::default() }
    }

    /// For the goal of a plan. `rules` are those that it was given.
    pub(crate) fn of(
        plan: &Plan,
        mapping: &PrefixMapping,
        topology: &Topology,
        rules: Rules,
    ) -> Self {
        let Some(goal) = plan.goal() else { return Self::default() };
        let given = (rules, goal.tolerance());
        let held = plan.held().collect_vec();
        let remaining = domains::drained(topology, plan.drained());
        let claims = Self::claims(plan);
        match goal {
            Goal::Decommission { services, options } => {
                let leaving = services.iter().map(String::as_str).collect_vec();
                claims.of_decommission(
                    mapping,
                    &remaining,
                    given,
                    (&leaving, &held),
                    options.get_bases(),
                )
            }
            Goal::Rebalance(options) => {
                claims.of_rebalance(mapping, &remaining, given, &held, options.get_hold_bases())
            }
            _ => panic!("an unknown goal"),
        }
    }

    /// What a plan file says about its prices, its closed services and its short bases. `placement::prices`
    /// judges these claims.
    pub(crate) fn claims(plan: &Plan) -> Self {
        let json: serde_json::Value = serde_json::from_str(&plan.to_json()).unwrap();
        let by_replicas: Vec<Vec<Prefix>> =
            serde_json::from_value(json["short"].clone()).unwrap_or_default();
        let mut short = BTreeMap::new();
        for (replicas, prefixes) in by_replicas.into_iter().enumerate() {
            short.extend(
                prefixes.into_iter().map(|prefix| (Base::of(prefix, plan.digits()), replicas)),
            );
        }
        let closed_at = serde_json::from_value(json["closed_at"].clone()).unwrap_or_default();
        Self { has_prices: json["prices"] == true, closed_at, short, ..Self::default() }
    }

    /// For a rebalance that holds some services and bases.
    pub(crate) fn rebalance(
        mapping: &PrefixMapping,
        topology: &Topology,
        given: (Rules, Tolerance),
        held: impl IntoIterator<Item: AsRef<str>>,
        held_bases: &[Base],
    ) -> Self {
        Self::default().of_rebalance(mapping, topology, given, held, held_bases)
    }

    /// The same. It keeps the prices, the closed services and the short bases.
    pub(crate) fn of_rebalance(
        self,
        mapping: &PrefixMapping,
        topology: &Topology,
        given: (Rules, Tolerance),
        held: impl IntoIterator<Item: AsRef<str>>,
        held_bases: &[Base],
    ) -> Self {
        let mapping = &mapping.resolve(topology);
        let (Self { absent, staying, .. }, held) = Self::with_loads(mapping, topology, held);
        let further = further(
            mapping,
            topology,
            |name| held.contains(name),
            |base| held_bases.contains(&base),
        );
        Self { absent, further, staying, ..self }.holding(mapping, topology, given, held)
    }

    /// For a check in which some services are held. They don't count if nothing has to move.
    pub(crate) fn held(
        mapping: &PrefixMapping,
        topology: &Topology,
        (rules, tolerance): (Rules, Tolerance),
        held: impl IntoIterator<Item: AsRef<str>>,
    ) -> Self {
        let (kept, held) = Self::with_loads(mapping, topology, held);
        kept.holding(mapping, topology, (rules, tolerance), held)
    }

    /// The loads of some held services, and their addresses.
    fn with_loads(
        mapping: &PrefixMapping,
        topology: &Topology,
        held: impl IntoIterator<Item: AsRef<str>>,
    ) -> (Self, BTreeSet<String>) {
        let address =
            |name: &str| domains::find(topology, name).map_or(name, Service::address).to_owned();
        let held: BTreeSet<_> = held.into_iter().map(|name| address(name.as_ref())).collect();
        let mut kept = Self::absent(mapping, topology, |name| held.contains(name));
        kept.staying = default_caps::held(mapping, topology, held.iter().map(String::as_str));
        (kept, held)
    }

    /// Counts some addresses with their loads, unless nothing has to move.
    fn holding(
        self,
        mapping: &PrefixMapping,
        topology: &Topology,
        (rules, tolerance): (Rules, Tolerance),
        held: BTreeSet<String>,
    ) -> Self {
        let mut kept = self;
        if held.is_empty() {
            return kept;
        }

        let mapping = mapping.resolve(topology);
        let loads = judge::loads(&mapping, topology);
        let needs_moves = |kept: &Self| {
            let bands = Bands::keeping(topology, mapping.digits(), rules, tolerance, kept);
            let caps = Caps::keeping(topology, mapping.digits(), rules, [], kept);
            let is_valid = || judge::count_invalid_by(&mapping, &caps) == 0;
            bands.is_some_and(|bands| bands.distance(&loads) != Distance::ZERO || !is_valid())
        };
        if needs_moves(&kept) {
            for name in held {
                let bases: BTreeSet<_> = mapping.managed_bases(&name).collect();
                kept.held.insert(name, bases.len());
            }
            kept.is_capped = needs_moves(&kept);
        }
        kept
    }
}

/// Counts [`Kept::further`]. `stays` says whether a plan leaves the replicas of a service in place.
fn further(
    mapping: &PrefixMapping,
    topology: &Topology,
    stays: impl Fn(&str) -> bool,
    is_frozen: impl Fn(Base) -> bool,
) -> usize {
    let of_name = |name: &str| {
        let bases = mapping.managed_bases(name).unique();
        match domains::find(topology, name).filter(|service| domains::is_available(service)) {
            Some(service) if stays(name) => service
                .max_load()
                .map_or(0, |max_load| bases.count().saturating_sub(max_load.get() as usize)),
            None if !stays(name) => bases.filter(|&base| is_frozen(base)).count(),
            _ => 0,
        }
    };
    mapping.names().map(of_name).sum()
}
