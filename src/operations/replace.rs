//! Replaces services by others, and keeps their replicas together.
//!
//! # The problem
//!
//! When a disk or host is exchanged, its replicas should go to the new one, so that one machine is
//! copied to another and the rest of the cluster stays. A rebalance that drains the old one has the
//! fewest moves, but may spread its replicas over the cluster.
//!
//! # Algorithm
//!
//! 1. Each replica on an old service goes to the new service of the same rank. There are four
//!    exceptions: the base has enough replicas without it, it already has one there, a domain
//!    would be over its cap, or the new service is at its maximum load.
//! 2. This mapping is rebalanced with the old services drained. So replicas without a new place get
//!    one, and all other problems are corrected, with the fewest moves from there.
//! 3. The changes of both steps together are put in an order that breaks no rule.
//!
//! A rebalance that drains the old services is planned too. If the replacement doesn't have more
//! moves, the proof of this rebalance is valid for both.
//!
//! With [`ReplaceOptions::only`], step 2 is a decommission of the old services. The plan then is a
//! decommission with a strategy of its own, and is verified as one. If step 1 leaves the other
//! replicas no room under the maximum loads, it is repeated with room reserved for them.

use std::collections::BTreeSet;

use thiserror::Error;

use crate::cluster::{Base, ServiceIndex, Topology};
use crate::mapping::PrefixMapping;
use crate::operations::DecommissionError;
use crate::options::{DecommissionOptions, RebalanceOptions};
use crate::plan::{Origin, Plan};
use crate::planner::{RebalanceError, Role, Selection, Survey, Task, count_moves};
use crate::proof::Goal;
use crate::util::plural;

/// Options of [`PrefixMapping::replace_pairs`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReplaceOptions {
    rebalance: RebalanceOptions,
    only: bool,
}

impl ReplaceOptions {
    /// Creates options with the rules and the restrictions of a rebalance.
    #[must_use]
    pub const fn new(rebalance: RebalanceOptions) -> Self {
        Self { rebalance, only: false }
    }

    /// Sets whether only the replicas of the old services move. Defaults to false.
    ///
    /// Those that the rules don't allow on their new service are placed as by a
    /// [decommission](PrefixMapping::decommission). So are those beyond the maximum load of their
    /// new service. Nothing else is repaired or balanced. The plan
    /// has the goal of a decommission and no certificate; [`Plan::verify`] proves that no plan has
    /// fewer moves.
    #[must_use]
    pub const fn only(mut self, only: bool) -> Self {
        self.only = only;
        self
    }
}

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
    /// See also the [guide](crate::guide::questions).
    ///
    /// # Errors
    ///
    /// [`ReplaceError`] if the numbers of old and new services differ, if a new service can't get
    /// replicas, if the options limit moves, or if the rebalance fails.
    pub fn replace(
        &self,
        topology: &Topology,
        old: &str,
        new: &str,
        options: &RebalanceOptions,
    ) -> Result<Plan, ReplaceError> {
        self.replace_pairs(topology, [(old, new)], &ReplaceOptions::new(options.clone()))
    }

    /// Like [`PrefixMapping::replace`], for several pairs of an old and a new name in one plan.
    ///
    /// The guide has an [example](crate::guide::recipes#replace-hosts).
    ///
    /// # Errors
    ///
    /// Those of `replace`. Also if a service is in two pairs, or if only the old services are to
    /// lose replicas and one of these has no place.
    pub fn replace_pairs<O: AsRef<str>, N: AsRef<str>>(
        &self,
        topology: &Topology,
        pairs: impl IntoIterator<Item = (O, N)>,
        options: &ReplaceOptions,
    ) -> Result<Plan, ReplaceError> {
        let names: Vec<_> = pairs.into_iter().collect();
        let names: Vec<_> = names.iter().map(|(old, new)| (old.as_ref(), new.as_ref())).collect();
        let rebalance = options.rebalance.clone().drain(names.iter().map(|(old, _)| old));
        let goal = Goal::Rebalance(rebalance.clone());
        if goal.limits_moves() {
            return Err(ReplaceError::Limited);
        }
        if options.only {
            // This task only resolves the names, so its replicas don't have to fit.
            let unlimited = topology.with_each(topology.by_location(), |it| it.with_max_load(None));
            let services = names.iter().map(|(old, _)| (*old).to_owned()).collect();
            let alone = Goal::Decommission { services, options: same_restrictions(&rebalance) };
            let task = match Task::new(self, &unlimited, goal) {
                // Replicas on services that are down stay there, and need no room.
                Err(RebalanceError::Unsatisfiable(_)) => Task::new(self, &unlimited, alone),
                task => task,
            }?;
            return Ok(Pairs::new(&task, topology, &names)?.plan_alone(self, topology, &rebalance)?);
        }
        let task = Task::new(self, topology, goal)?;
        Ok(Pairs::new(&task, topology, &names)?.plan_with_rebalance(&task, topology, &rebalance)?)
    }
}

/// The options of a decommission with the rules, drains and held services of a rebalance.
pub(crate) fn same_restrictions(options: &RebalanceOptions) -> DecommissionOptions {
    DecommissionOptions::new(options.get_rules())
        .tolerance(options.get_tolerance())
        .drain(options.get_drain())
        .hold(options.get_hold())
}

/// The old services and their replacements.
#[derive(Default)]
struct Pairs<'a> {
    /// The names of the old services in the mapping.
    old: Vec<&'a str>,
    new: Vec<ServiceIndex>,
}

impl<'a> Pairs<'a> {
    /// Resolves pairs of names. Fails unless each old service has a new one of its own, which can
    /// receive replicas.
    fn new(
        task: &'a Task<'_>,
        topology: &'a Topology,
        names: &[(&str, &str)],
    ) -> Result<Self, ReplaceError> {
        let mut pairs = Self::default();
        for (old, new) in names {
            pairs.add(&task.mapping, topology, old, new)?;
        }
        let address = |service| topology.at(service).address();
        let mut all = pairs.old.iter().copied().chain(pairs.new.iter().copied().map(address));
        let mut seen = BTreeSet::new();
        if let Some(service) = all.find(|name| !seen.insert(*name)) {
            return Err(ReplaceError::Repeated { service: service.to_owned() });
        }
        match pairs.new.iter().find(|&&new| !task.may_get(new)) {
            Some(&closed) => Err(ReplaceError::Closed { service: address(closed).to_owned() }),
            None => Ok(pairs),
        }
    }

    /// Pairs the services of two names in the order of their locations.
    fn add(
        &mut self,
        mapping: &'a PrefixMapping,
        topology: &'a Topology,
        old: &str,
        new: &str,
    ) -> Result<(), ReplaceError> {
        let select = |name: &str| Selection::new(mapping, topology, &[name.to_owned()]);
        let in_order = |services: &[ServiceIndex]| -> Vec<ServiceIndex> {
            let places = topology.by_location().iter();
            places.filter(|service| services.binary_search(service).is_ok()).copied().collect()
        };
        let (leaving, joining) = (select(old)?, select(new)?);
        if let Some(&unknown) = joining.unknown.first() {
            return Err(ReplaceError::Closed { service: mapping.name(unknown).to_owned() });
        }
        let is_both = |service: &&ServiceIndex| leaving.services.binary_search(service).is_ok();
        if let Some(&service) = joining.services.iter().find(is_both) {
            return Err(ReplaceError::Same { service: topology.at(service).address().to_owned() });
        }
        let (old, new) = (leaving.services.len() + leaving.unknown.len(), joining.services.len());
        if old != new {
            return Err(ReplaceError::Unpaired { old, new });
        }
        let known = in_order(&leaving.services).into_iter().map(|it| topology.at(it).address());
        self.old.extend(known.chain(leaving.unknown.iter().map(|&name| mapping.name(name))));
        self.new.extend(in_order(&joining.services));
        Ok(())
    }

    /// Plans the exchange and a rebalance. `task` is that of the rebalance alone.
    fn plan_with_rebalance(
        &self,
        task: &Task<'_>,
        topology: &Topology,
        options: &RebalanceOptions,
    ) -> Result<Plan, RebalanceError> {
        let (exchanged, _) = self.exchange(task, options, &task.mapping);
        let rest = exchanged.rebalance(topology, options)?;
        let after = exchanged.apply(&rest).expect("the plan is for this mapping");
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

    /// Plans the exchange, and a decommission of the replicas that it leaves on the old services.
    fn plan_alone(
        &self,
        mapping: &PrefixMapping,
        topology: &Topology,
        options: &RebalanceOptions,
    ) -> Result<Plan, DecommissionError> {
        let solve = |task: &Task<'_>, _: Survey<'_>| {
            let finish = |exchanged: PrefixMapping| {
                let rest = self.decommission_options(&exchanged, options);
                let rest = exchanged.decommission(topology, &self.old, &rest)?;
                Ok(exchanged.apply(&rest).expect("the plan is for this mapping"))
            };
            let after = match finish(self.exchange(task, options, &task.mapping).0) {
                // The exchange has filled a new service that other replicas need. A decommission
                // shows which ones, and each exchange beside them can free more room.
                Err(DecommissionError::Unsatisfiable(_)) => {
                    let (mut after, mut most) = (finish(task.mapping.clone().into_owned())?, 0);
                    while let (exchanged, count) = self.exchange(task, options, &after)
                        && count > most
                    {
                        (after, most) = (finish(exchanged)?, count);
                    }
                    after
                }
                after => after?,
            };
            Ok(task.changes_to(&after).into())
        };
        let options = self.decommission_options(&mapping.resolve(topology), options);
        mapping.plan_decommission(topology, &self.old, &options, solve)
    }

    /// The options of a decommission of the old services with the same restrictions. It can't hold
    /// bases, so it names the others.
    fn decommission_options(
        &self,
        mapping: &PrefixMapping,
        options: &RebalanceOptions,
    ) -> DecommissionOptions {
        let decommission = same_restrictions(options);
        let held: BTreeSet<_> = options.get_hold_bases().iter().collect();
        if held.is_empty() {
            return decommission;
        }
        let is_freed = |base: &Base| {
            !held.contains(base) && mapping.services_of(*base).any(|name| self.old.contains(&name))
        };
        decommission.bases(mapping.digits().bases().filter(is_freed))
    }

    /// The mapping in which each new service has the replicas of its old one, where the rules allow
    /// it, and the number of these replicas. The bases that a new service has in `reserved` keep
    /// their room under its maximum load.
    fn exchange(
        &self,
        task: &Task<'_>,
        options: &RebalanceOptions,
        reserved: &PrefixMapping,
    ) -> (PrefixMapping, usize) {
        let (mapping, topology, mut count) = (&*task.mapping, &*task.topology, 0);
        let mut exchanged = mapping.clone();
        let room = |&new: &ServiceIndex| {
            let service = topology.at(new);
            let load =
                service.max_load().map(|_| reserved.managed_bases(service.address()).count());
            service.limit(u64::MAX).saturating_sub(load.unwrap_or(0) as u64)
        };
        let mut room: Vec<_> = self.new.iter().map(room).collect();
        for base in mapping.digits().bases() {
            if options.get_hold_bases().contains(&base) {
                continue;
            }
            let mut row = mapping.distinct_services_of(base);
            let mut is_changed = false;
            for ((&old, &new), room) in self.old.iter().zip(&self.new).zip(&mut room) {
                let Some(at) = row.iter().position(|&name| name == old) else { continue };
                let others = row.iter().enumerate().filter(|&(other, _)| other != at);
                let address = topology.at(new).address();
                let needed = u64::from(reserved.services_of(base).all(|name| name != address));
                if *room >= needed && task.needs_replica_on(others.map(|(_, name)| *name), new) {
                    *room -= needed;
                    count += 1;
                    row[at] = address;
                    is_changed = true;
                }
            }
            if is_changed {
                exchanged
                    .assign_services(base, &row)
                    .expect("the row has no duplicates, and is as long as before");
            }
        }
        (exchanged, count)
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
    /// A service is in two pairs.
    #[error("service {service} is in two pairs: name each service once")]
    Repeated {
        /// The address of the service.
        service: String,
    },
    /// [Only](ReplaceOptions::only) the replicas of the old services may move, and that is not
    /// possible.
    #[error(transparent)]
    Decommission(#[from] DecommissionError),
}
