//! The rules that are in force on a cluster, and for a goal.

use std::borrow::Cow;
use std::collections::BTreeSet;

use super::goal::Goal;
use crate::cluster::{Digits, Rules, ServiceIndex, Topology};
use crate::mapping::{PrefixMapping, distinct};
use crate::options::{DecommissionOptions, RebalanceOptions};
use crate::placement::{Fixed, Held, RulesInForce, Shares};
use crate::util::Place;

impl Rules {
    /// The rules that are in force on a cluster. Only available services count, within their maximum
    /// loads. If no caps fit, the levels get none.
    ///
    /// This method knows no mapping, and so no loads of held or closed services:
    /// [`PrefixMapping::rules_in_force`](crate::PrefixMapping::rules_in_force) does.
    ///
    /// # Examples
    ///
    /// One site has three racks. Without one of them, a rack needs two replicas of a base:
    ///
    /// ```
    #[doc = crate::util::example!(racks)]
    ///
    /// let rules = Rules::new(3)?;
    /// let caps = |cluster| Level::ALL.map(|level| rules.in_force(cluster, Digits::MAX).cap(level));
    /// assert_eq!(caps(&cluster), [3, 1, 1, 1]);
    /// assert_eq!(caps(&cluster.with_down_named(["rack3"])?), [3, 2, 1, 1]);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn in_force(self, topology: &Topology, digits: Digits) -> RulesInForce {
        let rules = RulesInForce::new(self, topology, digits, &Fixed::default());
        rules.reaching_shares(|| Shares::under(topology, digits, rules).ok())
    }
}

impl PrefixMapping {
    /// The rules that are in force for a rebalance with these options. Drained services don't count,
    /// and held ones count with their loads, as do closed ones below their bands. Replicas that can't move may
    /// force a plan above these caps: [`Plan::rules`](crate::Plan::rules) has those that it reaches.
    ///
    /// # Examples
    ///
    /// A rack that is down keeps its replicas if it is held, so the other racks need no further ones:
    ///
    /// ```
    #[doc = crate::util::example!(racks)]
    ///
    /// let mapping = PrefixMapping::bootstrap(&cluster, Digits::MAX, &BootstrapOptions::default())?;
    /// let cluster = cluster.with_down_named(["rack3"])?;
    /// let cap = |options| mapping.rules_in_force(&cluster, &options).cap(Level::Rack);
    /// assert_eq!(cap(RebalanceOptions::default()), 2);
    /// assert_eq!(cap(RebalanceOptions::default().hold(["rack3"])), 1);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn rules_in_force(&self, topology: &Topology, options: &RebalanceOptions) -> RulesInForce {
        let options = options.clone().with_drains_first(topology);
        let drained: Vec<_> = options.drain.iter().flat_map(|name| topology.select(name)).collect();
        let rules_on = |topology: &Topology| {
            Held::new(self, topology, &options.hold)
                .rules_in_force(self.implied_rules(options.rules))
        };
        let shares_on = |topology: &Topology| {
            let held = Held::new(self, topology, &options.hold);
            held.shares_of_check(rules_on(topology), options.tolerance).ok()
        };
        let topology = self.closing(Cow::Owned(topology.drained(&drained)), shares_on);
        rules_on(&topology).reaching_shares(|| shares_on(&topology))
    }
}

impl Goal {
    /// The rules in force for this goal. The mapping must name known services by address, and `places`
    /// has the place of each name. Drained services must be unavailable.
    pub(crate) fn rules_in_force(
        &self,
        (mapping, places): (&PrefixMapping, &[Place]),
        topology: &Topology,
    ) -> RulesInForce {
        if !self.rules().has_default_caps() {
            return RulesInForce::stated(self.rules());
        }
        match self {
            Self::Rebalance(options) => {
                Held::new(mapping, topology, &options.hold).rules_in_force(options.rules)
            }
            Self::Decommission { services, options } => {
                let drained = Names::new(topology, self.drained_names());
                let leaving = Names::new(topology, services);
                let fixed =
                    fixed_replicas((mapping, places), topology, [&drained, &leaving], options);
                RulesInForce::new(options.rules, topology, mapping.digits(), &fixed)
            }
        }
    }

    pub(crate) const fn with_rules(mut self, rules: Rules) -> Self {
        match &mut self {
            Self::Rebalance(options) => options.rules = rules,
            Self::Decommission { options, .. } => options.rules = rules,
        }
        self
    }
}

/// The addresses of some services, and the names themselves, which only the mapping may have.
struct Names<'a>(BTreeSet<&'a str>);

impl<'a> Names<'a> {
    fn new(topology: &'a Topology, names: impl IntoIterator<Item = &'a String>) -> Self {
        let mut all = BTreeSet::new();
        for name in names {
            all.insert(name.as_str());
            all.extend(topology.select(name).into_iter().map(|index| topology.at(index).address()));
        }
        Self(all)
    }
}

/// The replicas that a decommission leaves on services which get none. Those of drained services
/// don't count, since they will need room on the others.
fn fixed_replicas(
    (mapping, places): (&PrefixMapping, &[Place]),
    topology: &Topology,
    [Names(drained), Names(leaving)]: [&Names<'_>; 2],
    options: &DecommissionOptions,
) -> Fixed {
    let mut fixed = Fixed::default();
    let Names(held) = Names::new(topology, &options.hold);
    let named = held.iter().chain(leaving).filter_map(|name| topology.find(name));
    let is_closed = |&index: &ServiceIndex| {
        let service = topology.at(index);
        !service.is_available() || service.is_closed()
    };
    for index in topology.by_location().iter().copied().filter(is_closed).chain(named) {
        if !drained.contains(topology.at(index).address()) {
            fixed.loads.insert(index, 0);
        }
    }
    if fixed.loads.is_empty() && !places.contains(&Place::NONE) {
        return fixed;
    }

    let services: Vec<_> = places.iter().map(|&place| topology.index_at(place)).collect();
    let is_leaving: Vec<_> = mapping.names().map(|name| leaving.contains(name)).collect();
    let is_fixed = |(name, service): (&str, &Option<ServiceIndex>)| match service {
        Some(service) => fixed.loads.contains_key(service),
        None => !drained.contains(name),
    };
    let is_fixed: Vec<_> = mapping.names().zip(&services).map(is_fixed).collect();
    let named_bases = options.bases.as_ref().map(BTreeSet::from_iter);

    for (base, row) in mapping.digits().bases().zip(mapping.rows()) {
        let is_freed = row.iter().any(|name| is_leaving[name.index()])
            && named_bases.as_ref().is_none_or(|bases| bases.contains(&base));
        let kept = distinct(row)
            .filter(|name| is_fixed[name.index()] && !(is_freed && is_leaving[name.index()]))
            .map(|name| services[name.index()]);
        for replica in kept {
            match replica {
                Some(service) => *fixed.loads.entry(service).or_default() += 1,
                None => fixed.unlisted += 1,
            }
        }
    }
    fixed
}
