//! What a plan knows about its topology beyond a list of services: weights, maximum loads, closed services,
//! and the caps in force. Its shares and its proof depend on them.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::num::{NonZeroU16, NonZeroU32};

use super::Plan;
use crate::cluster::{Service, Topology};
use crate::mapping::PrefixMapping;
use crate::placement::{Bounds, RulesInForce, ShareKind, ShortBases, Unsatisfiable};
use crate::proof::Goal;
use crate::util::{Brief, debug_struct};

/// The settings of the topology that a plan was made for.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Settings {
    /// The services with a weight other than 1, by address. Empty if all services have the same
    /// weight, since only proportions count.
    pub(super) weights: BTreeMap<Box<str>, NonZeroU16>,
    /// By address.
    pub(super) max_loads: BTreeMap<Box<str>, NonZeroU32>,
    /// The closed services by address, each with the load that limits its share.
    pub(super) closed: BTreeMap<Box<str>, Option<u32>>,
    /// The addresses of the nearly full disks that a maximum load opens.
    pub(super) opened: BTreeSet<Box<str>>,
    pub(super) short: ShortBases,
    /// By the name of the domain.
    pub(super) caps: BTreeMap<Box<str>, NonZeroU16>,
    pub(super) shares: ShareKind,
    /// `None` for a plan without a goal.
    pub(super) rules: Option<RulesInForce>,
}

impl fmt::Debug for Settings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        debug_struct! { f, self => Settings {
            weights: Brief(weights), max_loads: Brief(max_loads), caps: Brief(caps),
            closed: Brief(closed), opened: Brief(opened), short: Brief(&short.0), shares, rules,
        }}
    }
}

impl Settings {
    pub(super) const NONE: Self = Self {
        weights: BTreeMap::new(),
        max_loads: BTreeMap::new(),
        closed: BTreeMap::new(),
        opened: BTreeSet::new(),
        short: ShortBases::NONE,
        caps: BTreeMap::new(),
        shares: ShareKind::Plain,
        rules: None,
    };

    /// `rules` are those of the bounds, with the caps that the plan reaches.
    pub(crate) fn of(topology: &Topology, bounds: &Bounds, rules: RulesInForce) -> Self {
        let closed = topology.closed().map(|service| topology.at(service));
        let opened = topology.services().iter().filter(|service| service.is_opened());
        let has_weights = topology.has_weights();
        let weight_entry = |service: &Service| {
            let is_listed = has_weights && service.weight() > NonZeroU16::MIN;
            is_listed.then(|| (service.address().into(), service.weight()))
        };
        let max_load_entry = |service: &Service| {
            let max_load = service.maximum()?;
            Some((service.address().into(), max_load))
        };
        Self {
            weights: topology.services().iter().filter_map(weight_entry).collect(),
            max_loads: topology.services().iter().filter_map(max_load_entry).collect(),
            caps: topology.at_most().map(|(name, cap)| (name.into(), cap)).collect(),
            closed: closed.map(|service| (service.address().into(), service.closed_at())).collect(),
            opened: opened.map(|service| service.address().into()).collect(),
            short: bounds.short.clone(),
            shares: bounds.shares.kind(),
            rules: Some(rules),
        }
    }

    pub(super) fn may_leave_bases_short(&self) -> bool {
        !self.closed.is_empty() || !self.short.is_empty()
    }

    /// The service with the limits that it had at the time of the plan.
    fn limit(&self, service: Service) -> Service {
        let address = service.address();
        let max_load = self.max_loads.get(address).copied();
        let closed = self.closed.get(address).copied();
        let is_opened = self.opened.contains(address);
        let is_same = service.maximum() == max_load
            && service.is_closed() == closed.is_some()
            && service.is_opened() == is_opened;
        let limited = |mut service: Service| {
            service.set_disk_limit(None);
            service.with_max_load(max_load)
        };
        match closed {
            _ if is_same => service.with_closed_at(closed.flatten()),
            Some(load) => limited(service).with_put_locked(true).with_closed_at(load),
            None if is_opened => limited(service),
            None => limited(service).with_space(),
        }
    }

    pub(super) fn weight(&self, service: &Service) -> NonZeroU16 {
        self.weights.get(service.address()).copied().unwrap_or(NonZeroU16::MIN)
    }
}

impl Plan {
    /// The rules that were in force for the plan. `None` for a plan without a [goal](Plan::goal).
    #[must_use]
    pub const fn rules(&self) -> Option<RulesInForce> {
        self.settings.rules
    }

    /// The bounds that the plan was made for. `goal` is its own, and `topology` its [target](Plan::target).
    pub(super) fn bounds(
        &self,
        goal: &Goal,
        mapping: &PrefixMapping,
        topology: &Topology,
    ) -> Result<Bounds, Unsatisfiable> {
        let Settings { rules, short, shares, .. } = &self.settings;
        goal.bounds(
            mapping,
            topology,
            (rules.expect("a plan with a goal has rules"), short),
            Some(*shares),
        )
    }

    /// Returns the topology on which to check the mapping after the plan.
    ///
    /// The drained services of the plan are unavailable there, and all services have the weights of
    /// the plan ([`Plan::weigh`]).
    #[must_use]
    pub fn target(&self, topology: &Topology) -> Topology {
        let drained: Vec<_> = self.drained().filter_map(|name| topology.find(name)).collect();
        self.weigh(topology).drained(&drained)
    }

    /// The receivers that are up and nearly full in a topology, unless the plan has opened them.
    #[cfg(any(feature = "review", feature = "run"))]
    pub(crate) fn closed_disks(&self, topology: &Topology) -> BTreeSet<String> {
        let full = topology
            .services()
            .iter()
            .filter(|service| service.is_up() && service.is_nearly_full());
        let mut full: BTreeSet<_> = full.map(Service::address).collect();
        full.retain(|&address| self.has_copies && !self.settings.opened.contains(address));
        if full.is_empty() {
            return BTreeSet::new();
        }
        let receivers = self.changes().filter_map(|change| change.to);
        receivers.filter(|name| full.remove(name)).map(str::to_owned).collect()
    }

    /// The [weights](Service::with_weight) that the plan was made for.
    ///
    /// Lists the services with a weight other than 1, by address, ascending. Empty if all services
    /// had the same weight, and for a plan without a [goal](Plan::goal).
    pub fn weights(&self) -> impl ExactSizeIterator<Item = (&str, NonZeroU16)> + Clone {
        self.settings.weights.iter().map(|(address, weight)| (&**address, *weight))
    }

    /// The [maximum loads](Service::with_max_load) that the plan was made for, by address,
    /// ascending, with the [limits of the disks](Topology::with_base_size). Empty for a plan without a [goal](Plan::goal).
    pub fn max_loads(&self) -> impl ExactSizeIterator<Item = (&str, NonZeroU32)> + Clone {
        self.settings.max_loads.iter().map(|(address, max_load)| (&**address, *max_load))
    }

    /// The [caps of single domains](Topology::with_at_most) that the plan was made for, by name,
    /// ascending. Empty for a plan without a [goal](Plan::goal).
    pub fn at_most(&self) -> impl ExactSizeIterator<Item = (&str, NonZeroU16)> + Clone {
        self.settings.caps.iter().map(|(name, cap)| (&**name, *cap))
    }

    /// Returns the topology with the weights of the plan, if it has none of its own.
    ///
    /// A topology has no weights if every service has weight 1, as in the lists of `OpenIO`. Any
    /// other topology keeps its weights, and [`Plan::verify`] rejects it if they differ from those
    /// of the plan. Exception: a service without a weight of its own can have that of a service
    /// that the plan empties, as after a replacement. Maximum loads and caps of single domains are
    /// rules, so those of a plan with a goal always replace those of the topology. Exactly the disks that were
    /// nearly full at the time of the plan count as such.
    ///
    /// [`Plan::verify`] and [`Plan::target`] call this method themselves.
    ///
    /// # Examples
    ///
    /// ```
    /// use meta0::{BootstrapOptions, CheckOptions, Digits, Level, PrefixMapping, RebalanceOptions, Rules};
    /// use meta0::{Service, Topology};
    ///
    /// let service = |n: u8| Service::new(format!("s{n}"), format!("host{n}.d0").parse().unwrap());
    /// let rules = Rules::new(3)?.level(Level::Site);
    /// let digits = Digits::try_from(2)?;
    /// let listed = Topology::new((1..=9).map(service))?;
    /// let mapping = PrefixMapping::bootstrap(&listed, digits, &BootstrapOptions::new(rules))?;
    ///
    /// let weighted = listed.with_weight("s1", 2.try_into().unwrap())?;
    /// let plan = mapping.rebalance(&weighted, &RebalanceOptions::new(rules).drain(["s9"]))?;
    /// assert!(plan.weights().map(|(name, weight)| (name, weight.get())).eq([("s1", 2)]));
    /// assert_eq!(*plan.weigh(&listed), weighted);
    /// assert!(plan.verify(&mapping, &listed)?.is_minimal());
    /// assert!(plan.verify(&mapping, &listed.with_weight("s2", 2.try_into().unwrap())?).is_err());
    ///
    /// // The target has these weights, and the drained service is unavailable there.
    /// let after = mapping.apply(&plan)?;
    /// let options = CheckOptions::new(rules);
    /// assert!(after.check(&plan.target(&listed), &options).is_clean());
    /// assert!(!after.check(&listed, &options).is_clean());
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn weigh<'a>(&self, topology: &'a Topology) -> Cow<'a, Topology> {
        let mut topology = self.with_planned_weights(topology);
        // A plan without a goal has no rules that could replace those of the topology.
        if self.goal().is_none() {
            return topology;
        }

        let Settings { max_loads, closed, caps, .. } = &self.settings;
        if !max_loads.is_empty()
            || !closed.is_empty()
            || topology.has_max_loads()
            || topology.has_closed()
        {
            let limit = |service| self.settings.limit(service);
            topology = Cow::Owned(topology.with_each(topology.by_location(), limit));
        }
        if caps != topology.named_caps() {
            topology = Cow::Owned(topology.into_owned().with_named_caps(caps.clone()));
        }
        topology
    }

    /// The topology with the weights of the plan, as far as it has none of its own.
    fn with_planned_weights<'a>(&self, topology: &'a Topology) -> Cow<'a, Topology> {
        if topology.has_weights() {
            return Cow::Owned(self.with_inherited_weights(topology));
        }
        // All services have the same weight here. If it is not 1, the topology has its own weights.
        let has_weight_one = |service: &Service| service.weight() == NonZeroU16::MIN;
        if self.settings.weights.is_empty() || !topology.services().iter().all(has_weight_one) {
            return Cow::Borrowed(topology);
        }
        let set_weight = |service: Service| {
            let weight = self.settings.weight(&service);
            service.with_weight(weight)
        };
        Cow::Owned(topology.with_each(topology.by_location(), set_weight))
    }

    /// The topology with the weights that new services have inherited in this plan. The topology is
    /// unchanged unless each of them comes from a service that the plan empties.
    fn with_inherited_weights(&self, topology: &Topology) -> Topology {
        let emptied = self.drained().filter_map(|name| topology.find(name));
        let mut freed_weights: Vec<_> =
            emptied.map(|service| topology.at(service).weight()).collect();
        freed_weights.sort_unstable();

        let planned_weight = |service: &Service| match freed_weights.first() {
            // A plan stores no weights if all are equal.
            Some(&common) if self.settings.weights.is_empty() => common,
            _ => self.settings.weight(service),
        };
        let is_heir = |service: &Service| {
            let weight = planned_weight(service);
            let differs = !service.has_own_weight() && weight != service.weight();
            differs && freed_weights.binary_search(&weight).is_ok()
        };
        let mut heirs = topology.by_location().to_vec();
        heirs.retain(|&service| is_heir(topology.at(service)));

        // An emptied service has at most one heir.
        if heirs.len() > freed_weights.len() {
            return topology.clone();
        }
        topology.with_each(&heirs, |heir| {
            let weight = planned_weight(&heir);
            heir.with_weight_as(weight, false)
        })
    }
}
