//! Replaces services by others, and keeps their replicas together.
//!
//! If servers only get new addresses, they keep their data, and [`PrefixMapping::readdress`] just
//! replaces the names. The rest of this text is about [`PrefixMapping::replace`].
//!
//! # The problem
//!
//! When a disk or host is exchanged, its replicas should go to the new one, so that one machine is
//! copied to another and the rest of the cluster stays. A rebalance that drains the old one has the
//! fewest moves, but may spread its replicas over the cluster.
//!
//! # Algorithm
//!
//! 1. Each replica on an old service goes to the new service of the same rank. There are three
//!    exceptions: the base has enough replicas without it, it already has one there, or a domain
//!    would be over its cap.
//! 2. This mapping is rebalanced with the old services drained. So replicas without a new place get
//!    one, and all other problems are corrected, with the fewest moves from there.
//! 3. The changes of both steps together are put in an order that breaks no rule.
//!
//! A rebalance that drains the old services is planned too. If the replacement doesn't have more
//! moves, the proof of this rebalance is valid for both.

use std::collections::BTreeMap;

use thiserror::Error;

use crate::cluster::{ServiceIndex, Topology};
use crate::mapping::PrefixMapping;
use crate::plan::{Origin, Plan};
use crate::planner::{RebalanceError, Role, Selection, Task, count_moves};
use crate::proof::{Goal, RebalanceOptions};
use crate::util::{Shown, plural};

impl PrefixMapping {
    /// Plans to replace services by others.
    ///
    /// The replicas of an old service go to its new one where the rules allow it. The fewest
    /// further moves make the mapping valid and balanced.
    ///
    /// Both arguments name services as in [`RebalanceOptions::drain`]: one service, or a location
    /// for all its services. These are paired in the order of their locations. The old services can
    /// be unknown to the topology. They lose all replicas, except those for which the other
    /// services have no room.
    ///
    /// If no plan that drains the old services has fewer moves, the plan has the
    /// [certificate](Plan::certificate) of this rebalance. Otherwise it has no goal and no proof,
    /// like a [diff](PrefixMapping::diff).
    ///
    /// This takes as long as two rebalances.
    ///
    /// # Errors
    ///
    /// [`ReplaceError`] if the numbers of old and new services differ, if a new service can't get
    /// replicas, if the options limit moves, or if the rebalance fails.
    ///
    /// # Examples
    ///
    /// ```
    /// use meta0::{
    ///     BootstrapOptions, Digits, PrefixMapping, RebalanceOptions, Rules, Service, Topology,
    /// };
    ///
    /// let host = |n: u8| Service::new(format!("10.0.0.{n}:6001"), format!("host{n}.d0").parse().unwrap());
    /// let rules = Rules::new(3)?.min_dist("2".parse()?);
    /// let old = Topology::new((1..=6).map(host))?;
    /// let mapping = PrefixMapping::bootstrap(&old, Digits::MAX, &BootstrapOptions::new(rules))?;
    ///
    /// let both = old.with(host(7))?;
    /// let options = RebalanceOptions::new(rules);
    /// let plan = mapping.replace(&both, "host3", "host7", &options)?;
    /// assert_eq!((plan.moves(), plan.is_minimal()), (65_536 * 3 / 6, true));
    /// assert!(plan.changes().all(|change| change.to == Some("10.0.0.7:6001")));
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn replace(
        &self,
        topology: &Topology,
        old: &str,
        new: &str,
        options: &RebalanceOptions,
    ) -> Result<Plan, ReplaceError> {
        if options.get_max_moves().is_some() || options.get_max_moves_per_base().is_some() {
            return Err(ReplaceError::Limited);
        }
        let options = options.clone().drain([old]);
        let goal = Goal::Rebalance(options.clone());
        let task = Task::new(self, topology, goal)?;
        let pairs = Pairs::new(&task.mapping, topology, old, new)?;
        if let Some(&closed) = pairs.new.iter().find(|&&new| !task.may_get(new)) {
            let service = topology.at(closed).address().to_owned();
            return Err(ReplaceError::Closed { service });
        }
        let after = pairs.replace(&task, topology, &options)?;
        let whole = task.solve(task.survey());
        // With held services, the exchange can break other rules than a rebalance would. Then the
        // changes of the rebalance are used.
        let is_like_rebalance = !task.may_miss_bands || task.terms().penalty_after(&after).is_ok();
        let changes =
            if is_like_rebalance { task.changes_to(&after) } else { whole.changes.clone() };
        if count_moves(&changes) > count_moves(&whole.changes) {
            return Ok(task.plan_from(Origin::Diff, changes, None));
        }
        let proof = task.prove(&whole);
        Ok(task.plan(changes, Some(proof)))
    }
}

/// The old services and their replacements.
struct Pairs<'a> {
    /// The names of the old services in the mapping.
    old: Vec<&'a str>,
    new: Vec<ServiceIndex>,
}

impl<'a> Pairs<'a> {
    /// Pairs services in the order of their locations.
    fn new(
        mapping: &'a PrefixMapping,
        topology: &'a Topology,
        old: &str,
        new: &str,
    ) -> Result<Self, ReplaceError> {
        let select = |name: &str| Selection::new(mapping, topology, &[name.to_owned()]);
        let in_order = |services: &[ServiceIndex]| -> Vec<ServiceIndex> {
            let places = topology.by_location().iter();
            places.filter(|service| services.binary_search(service).is_ok()).copied().collect()
        };
        let (leaving, joining) = (select(old)?, select(new)?);
        if let Some(&unknown) = joining.unknown.first() {
            return Err(ReplaceError::Closed { service: mapping.name(unknown).to_owned() });
        }
        let known = in_order(&leaving.services).into_iter().map(|it| topology.at(it).address());
        let unknown = leaving.unknown.iter().map(|&name| mapping.name(name));
        let pairs = Self { old: known.chain(unknown).collect(), new: in_order(&joining.services) };
        let is_both = |service: &&ServiceIndex| leaving.services.binary_search(service).is_ok();
        if let Some(&service) = joining.services.iter().find(is_both) {
            return Err(ReplaceError::Same { service: topology.at(service).address().to_owned() });
        }
        match (pairs.old.len(), pairs.new.len()) {
            (old, new) if old != new => Err(ReplaceError::Unpaired { old, new }),
            _ => Ok(pairs),
        }
    }

    /// The mapping after the exchange and a rebalance.
    fn replace(
        &self,
        task: &Task<'_>,
        topology: &Topology,
        options: &RebalanceOptions,
    ) -> Result<PrefixMapping, RebalanceError> {
        let exchanged = self.exchange(task, topology, options);
        let plan = exchanged.rebalance(topology, options)?;
        Ok(exchanged.apply(&plan).expect("the plan is for this mapping"))
    }

    /// The mapping in which each new service has the replicas of its old one, where the rules allow
    /// it.
    fn exchange(
        &self,
        task: &Task<'_>,
        topology: &Topology,
        options: &RebalanceOptions,
    ) -> PrefixMapping {
        let mapping = &*task.mapping;
        let mut exchanged = mapping.clone();
        for base in mapping.digits().bases() {
            if options.get_hold_bases().contains(&base) {
                continue;
            }
            let mut row = mapping.distinct_services_of(base);
            let mut is_changed = false;
            for (&old, &new) in self.old.iter().zip(&self.new) {
                let Some(at) = row.iter().position(|&name| name == old) else { continue };
                let others = row.iter().enumerate().filter(|&(other, _)| other != at);
                if task.needs_replica_on(others.map(|(_, name)| *name), new) {
                    row[at] = topology.at(new).address();
                    is_changed = true;
                }
            }
            if is_changed {
                exchanged
                    .assign_services(base, &row)
                    .expect("the row has no duplicates, and is as long as before");
            }
        }
        exchanged
    }
}

impl Task<'_> {
    /// Whether a base with these services needs another replica, and the rules allow it on `new`.
    ///
    /// Only services that the base keeps count: the held ones, and as many of the others as the
    /// rules allow.
    fn needs_replica_on<'a>(
        &self,
        names: impl Iterator<Item = &'a str>,
        new: ServiceIndex,
    ) -> bool {
        let ids: Vec<_> = names.map(|name| self.id(name)).collect();
        let with = |role| ids.iter().copied().filter(move |&id| self.roles.role(id) == role);
        let mut count = with(Role::Fixed).count();
        let place = |id| Some(self.ids.place(id)).filter(|place| place.is_some());
        let mut kept: Vec<_> = with(Role::Fixed).filter_map(place).collect();
        for place in with(Role::Own).filter_map(place) {
            if self.caps.allows(&kept.iter().copied(), place) {
                kept.push(place);
                count += 1;
            }
        }
        let new = self.topology.place(new);
        count < usize::from(self.replicas) && self.caps.allows(&kept.iter().copied(), new)
    }
}

/// The reason why services can't be replaced.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum ReplaceError {
    /// The rebalance failed.
    #[error(transparent)]
    Rebalance(#[from] RebalanceError),
    /// There are more old services than new ones, or fewer.
    #[error(
        "{} can't replace {old}: name as many new services as old ones",
        plural(*new as u64, "new service")
    )]
    Unpaired {
        /// The number of old services.
        old: usize,
        /// The number of new services.
        new: usize,
    },
    /// A service is both old and new.
    #[error("service {service} can't replace itself: name another one")]
    Same {
        /// The address of the service.
        service: String,
    },
    /// A new service can't get replicas: it is unavailable, drained, held, put-locked or unknown.
    #[error(
        "service {service} can't receive replicas: it is unavailable, drained, held, put-locked or \
         unknown"
    )]
    Closed {
        /// The address of the service.
        service: String,
    },
    /// The options limit moves.
    #[error(
        "the moves of a replacement can't be limited: it moves all replicas of the old services"
    )]
    Limited,
}

impl PrefixMapping {
    /// Plans to give services new addresses, from pairs of an old and a new address.
    ///
    /// The services already have their data, so the [steps](Plan::steps) of the plan copy nothing.
    ///
    /// # Errors
    ///
    /// [`ReaddressError`] if the mapping doesn't have an old address, or if a changed base would
    /// have an address twice.
    ///
    /// # Examples
    ///
    /// ```
    /// use meta0::{Digits, PrefixMapping, Service, StepKind, Topology};
    ///
    /// let digits = Digits::try_from(0)?;
    /// let mapping = |text: &str| PrefixMapping::from_json(text, digits);
    /// let old = mapping(r#"{"0000": ["10.0.0.1:6001", "10.0.0.2:6001", "10.0.0.3:6001"]}"#)?;
    /// let plan = old.readdress([("10.0.0.3:6001", "10.9.0.3:6001")])?;
    /// let new = mapping(r#"{"0000": ["10.0.0.1:6001", "10.0.0.2:6001", "10.9.0.3:6001"]}"#)?;
    /// assert_eq!(old.apply(&plan)?, new);
    ///
    /// let today = Topology::new([
    ///     Service::new("10.0.0.1:6001", "h1.d".parse()?),
    ///     Service::new("10.0.0.2:6001", "h2.d".parse()?),
    ///     Service::new("10.9.0.3:6001", "h3.d".parse()?),
    /// ])?;
    /// assert!(plan.steps(&old, &today, "NS")?.all(|step| step.kind() != StepKind::Copy));
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn readdress<O: Into<String>, N: Into<String>>(
        &self,
        pairs: impl IntoIterator<Item = (O, N)>,
    ) -> Result<Plan, ReaddressError> {
        let pairs: BTreeMap<String, String> =
            pairs.into_iter().map(|(old, new)| (old.into(), new.into())).collect();
        let is_held = |name: &str| self.names().any(|other| other == name);
        if let Some(address) = pairs.keys().find(|old| !is_held(old)) {
            return Err(ReaddressError::Unknown { address: address.clone() });
        }
        let mut new = self.clone();
        for base in self.digits().bases() {
            let row = self.services_of(base);
            if !row.clone().any(|name| pairs.contains_key(name)) {
                continue;
            }
            let row: Vec<_> =
                row.map(|name| pairs.get(name).map_or(name, String::as_str)).collect();
            new.assign_services(base, row)
                .map_err(|_| ReaddressError::Taken { base: base.first_prefix().to_string() })?;
        }
        let plan = self.diff(&new).map_err(|_| ReaddressError::TooMany)?;
        Ok(plan.without_copies())
    }
}

/// The reason why services can't get new addresses.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum ReaddressError {
    /// The mapping doesn't have an old address.
    #[error("no base is on {}", Shown(address))]
    Unknown {
        /// The address.
        address: String,
    },
    /// A base would have two replicas at one address.
    #[error("base {base} would have two replicas on one address")]
    Taken {
        /// The first prefix of the base.
        base: String,
    },
    /// The mapping would have too many services.
    #[error("a mapping can have at most 65535 services")]
    TooMany,
}
