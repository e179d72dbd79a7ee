//! The replicas that a plan leaves where they are, as far as they change the fair shares.

use std::collections::{BTreeMap, BTreeSet};

use itertools::Itertools;
use meta0::proof::Goal;
use meta0::{Base, Level, Plan, PrefixMapping, Rules, Service, Tolerance, Topology};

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
    /// Whether the floors leave no room under the maximum loads.
    pub(crate) drops_floors: bool,
    /// The load of each held service, by address or by an unknown name.
    pub(super) held: BTreeMap<String, usize>,
    /// The same names, also if their loads don't count.
    pub(super) closed: BTreeSet<String>,
    /// Whether the even caps of the cluster without the hold limit the shares.
    pub(super) is_capped: bool,

    /// The loads that count for the default caps, whether they change the shares or not.
    pub(super) staying: Staying,
    /// The replicas that stay in each base which needs room.
    pub(super) rows: BTreeSet<Staying>,
}

impl Kept {
    /// For a decommission of some services, from all their bases or from some.
    pub(crate) fn decommission(
        mapping: &PrefixMapping,
        topology: &Topology,
        (rules, tolerance): (Rules, Tolerance),
        services: &[&str],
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

        let is_open =
            |name: &str| domains::find(&remaining, name).is_some_and(domains::is_available);
        let mut closed = mapping.names().chain(leaving.iter().copied()).collect_vec();
        closed.retain(|name| !drained.contains(name) && (is_leaving(name) || !is_open(name)));
        let staying = |bases: &[Base]| {
            let keeps = |base: &Base, name| {
                mapping.services_of(*base).contains(&name) && !(is_freed(base) && is_leaving(name))
            };
            let load = |name| bases.iter().filter(|base| keeps(base, name)).count();
            closed.iter().map(|&name| (name.to_owned(), load(name))).collect::<Staying>()
        };

        let all = mapping.digits().bases().collect_vec();
        let rows = all.iter().copied().filter(is_freed).map(|base| staying(&[base])).collect();
        let absent = Self::absent(&mapping, &remaining, |name| !is_leaving(name));
        let is_frozen = |base: Base| bases.is_some_and(|bases| !bases.contains(&base));
        let further = further(&mapping, &remaining, |name| !is_leaving(name), is_frozen);
        let kept = Self { staying: staying(&all), rows, further, ..absent };
        if kept.bare_caps(&remaining, all.len(), rules).is_empty() {
            return kept;
        }
        let is_overloaded = |service: &&Service| {
            let load = mapping.managed_bases(service.address()).unique().count();
            service.max_load().is_some_and(|max_load| load > max_load.get() as usize)
        };
        let overloaded = domains::available(remaining.services()).into_iter().filter(is_overloaded);
        let held = overloaded.map(Service::address).filter(|name| !is_leaving(name));
        kept.holding(&mapping, &remaining, (rules, tolerance), held.map(str::to_owned).collect())
    }

    /// The rules with all caps stated. Drained services must be unavailable.
    pub(crate) fn in_force(&self, topology: &Topology, bases: usize, rules: Rules) -> Rules {
        let rules = default_caps::following(topology, rules);
        let room = |rules, row| default_caps::room(topology, 1, rules, row);
        default_caps::best(rules, |capped| {
            default_caps::fits(topology, bases, capped, &self.staying)
                && self.rows.iter().all(|row| room(capped, row) == room(rules, row))
        })
    }

    /// Whether a service keeps its replicas, and gets no others.
    pub(crate) fn holds(&self, service: &Service) -> bool {
        self.closed.contains(service.address())
    }

    /// Whether all replicas may move.
    pub(crate) fn is_empty(&self) -> bool {
        self.staying.is_empty() && self.rows.is_empty()
    }

    /// The bare caps that are tighter than those in force.
    pub(crate) fn bare_caps(&self, topology: &Topology, bases: usize, rules: Rules) -> BareCaps {
        if default_caps::are_stated(rules) {
            return BareCaps::new();
        }
        let in_force = self.in_force(topology, bases, rules);
        let bare = default_caps::bare(topology, bases, rules, &self.staying);
        let caps = Level::ALL.into_iter().map(|level| (level, domains::cap(bare, level)));
        caps.filter(|&(level, cap)| cap < default_caps::most_in(in_force, level)).collect()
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
        if let Goal::Decommission { services, options } = goal {
            let leaving = services.iter().map(String::as_str).collect_vec();
            return Self::decommission(mapping, topology, given, &leaving, options.get_bases());
        }
        let Goal::Rebalance(options) = goal else { panic!("an unknown goal") };
        let remaining = domains::drained(topology, plan.drained());
        Self::rebalance(mapping, &remaining, given, plan.held(), options.get_hold_bases())
    }

    /// For a rebalance that holds some services and bases. Its caps leave room for the replicas that are down.
    pub(crate) fn rebalance(
        mapping: &PrefixMapping,
        topology: &Topology,
        given: (Rules, Tolerance),
        held: impl IntoIterator<Item: AsRef<str>>,
        held_bases: &[Base],
    ) -> Self {
        let mapping = &mapping.resolve(topology);
        let (mut kept, held) = Self::with_loads(mapping, topology, held);
        kept.further = further(
            mapping,
            topology,
            |name| held.contains(name),
            |base| held_bases.contains(&base),
        );
        let is_lost = |name| {
            !held.contains(name) && !domains::find(topology, name).is_some_and(Service::is_up)
        };
        for (base, row) in mapping {
            if !held.is_empty() && !held_bases.contains(&base) && row.clone().any(is_lost) {
                let load =
                    |name: &String| (name.clone(), usize::from(row.clone().contains(&**name)));
                kept.rows.insert(kept.staying.keys().map(load).collect());
            }
        }
        kept.holding(mapping, topology, given, held)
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
        let mut kept = Self { closed: held.clone(), ..self };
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
