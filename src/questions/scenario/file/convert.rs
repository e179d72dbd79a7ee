//! Converts the inputs and rounds of a scenario file into a [`Scenario`] and its rounds.
//!
//! The rules may name services that join in a later round. So all services are first added to one
//! cluster, in which the rules are resolved. Then each service goes to the round in which it joins.

use std::collections::{BTreeMap, BTreeSet};

use itertools::concat;

use super::round::RoundFile;
use crate::cluster::{InputError, Location, Rules, Service, Topology};
use crate::files::{RulesFile, Setup};
use crate::mapping::{Naming, PrefixMapping};
use crate::operations::bootstrap::BootstrapOptions;
use crate::questions::scenario::{Round, Scenario};
use crate::util::Limit;

/// A scenario before its first round.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct PreparedScenario {
    /// The scenario.
    pub scenario: Scenario,
    /// Its rounds, with exact names.
    pub rounds: Vec<Round>,
    /// The given mapping, and the cluster with all services that join.
    pub setup: Setup,
}

impl Scenario {
    /// The scenario and the rounds that [`ScenarioFile::play`](super::ScenarioFile::play) plays, from
    /// inputs as [`RulesFile::setup`] takes them. Without a mapping, a bootstrap makes one.
    ///
    /// The rules also apply to the services that join. If the cluster has a planned service at a
    /// location that a round adds, this service joins in that round.
    ///
    /// # Errors
    ///
    /// [`InputError`] if the rules or a round are invalid, or don't fit the cluster, or if a service
    /// lacks its size.
    pub fn of_files(
        rules: &RulesFile,
        rounds: &[RoundFile],
        cluster: &Topology,
        mapping: Option<PrefixMapping>,
    ) -> Result<PreparedScenario, InputError> {
        Limit::Rounds.check(rounds.len())?;
        let cluster = &rules.located(cluster);
        let mut joins = joining_locations(rounds)?;
        if rules.location_from_address == Some(true) {
            place_on_hosts(cluster, &mut joins);
        }
        let whole_cluster = with_joining_services(cluster, &joins)?;

        let in_rules = |error: InputError| error.under("rules");
        let has_mapping = mapping.is_some();
        let mapping = mapping.unwrap_or_else(|| PrefixMapping::new(rules.digits()));
        let setup = rules.setup(&whole_cluster, mapping).map_err(in_rules)?;
        setup.require_sizes()?;

        let Split { existing, joining } = Split::new(&setup.topology, &joins);
        let drained = addresses(&setup.topology, setup.options.get_drain());
        let scenario = Self::initial(&setup, existing, has_mapping, &drained).map_err(in_rules)?;
        let mut rules = rules.clone();
        // The rules of a later round can depend on the replicas of the mapping, as a degradation does.
        let found =
            Some(scenario.rules.replicas()).filter(|&found| found != Rules::default().replicas());
        rules.replicas = rules.replicas.or(found);
        let rounds = scenario.resolve_rounds(rounds, joining, rules, &drained)?;
        Ok(PreparedScenario { scenario, rounds, setup })
    }

    /// The scenario before the first round, with the services that exist then. `drained` are the
    /// addresses that the setup drains.
    fn initial(
        setup: &Setup,
        topology: Topology,
        has_mapping: bool,
        drained: &BTreeSet<String>,
    ) -> Result<Self, InputError> {
        let options = &setup.options;
        let held = addresses(&setup.topology, options.get_hold());
        if let Some(address) = drained.intersection(&held).next() {
            let text = format!("service {address} can't be both held and drained: choose one");
            return Err(InputError::new(text));
        }

        let mapping = if has_mapping {
            setup.mapping.clone()
        } else {
            // Drained and held services get no new replicas, so a new mapping avoids them.
            let closed: Vec<_> =
                drained.iter().chain(&held).filter_map(|address| topology.find(address)).collect();
            let open = topology.drained(&closed);
            let options = BootstrapOptions::new(options.rules);
            PrefixMapping::bootstrap(&open, setup.mapping.digits(), &options)
                .map_err(|error| InputError::of(&error))?
        };
        Ok(Self::new(topology, mapping, options.rules)
            .tolerance(options.tolerance)
            .hold(held)
            .hold_bases(options.asked_holds()))
    }

    /// Converts the rounds that follow this initial scenario. Each round resolves its names among
    /// the services that have joined so far. `drained` are the addresses that the rules drain.
    fn resolve_rounds(
        &self,
        files: &[RoundFile],
        joining: Vec<Vec<Option<Service>>>,
        mut rules: RulesFile,
        drained: &BTreeSet<String>,
    ) -> Result<Vec<Round>, InputError> {
        let mut cluster = self.topology().clone();
        let mut rounds = Vec::new();
        for (place, (file, new_services)) in files.iter().zip(joining).enumerate() {
            let new_services: Vec<_> = new_services.into_iter().flatten().collect();
            if !new_services.is_empty() {
                let services = cluster.services().iter().chain(&new_services).cloned();
                cluster = Topology::new(services).map_err(InputError::new)?;
            }

            // Each round drains those of its new services that the rules name. In the first round,
            // all services count as new.
            let arrivals = if place == 0 { cluster.services() } else { &new_services };
            let to_drain: Vec<_> = arrivals
                .iter()
                .map(Service::address)
                .filter(|&address| drained.contains(address))
                .map(str::to_owned)
                .collect();

            let naming = Naming { cluster: &cluster, mapping: Some(self.mapping()) };
            let round = resolve_round(file, naming, &mut rules)
                .map_err(|error| error.under(&file.title(place)))?;
            rounds.push(round.add(new_services).drain(to_drain));
        }
        Ok(rounds)
    }
}

/// The addresses of the listed services that some exact names stand for.
fn addresses(cluster: &Topology, names: &[String]) -> BTreeSet<String> {
    let services = names.iter().flat_map(|name| cluster.select(name));
    services.map(|service| cluster.at(service).address().to_owned()).collect()
}

/// The locations of the services that join in each round.
fn joining_locations(rounds: &[RoundFile]) -> Result<Vec<Vec<Location>>, InputError> {
    let mut count = 0;
    read_patterns(rounds, |pattern| {
        count += Location::count(pattern)?;
        Ok(Limit::Services.check(count)?)
    })?;
    Ok(read_patterns(rounds, Location::expand)?.into_iter().map(concat).collect())
}

/// What `read` makes of each pattern that each round adds.
fn read_patterns<T>(
    rounds: &[RoundFile],
    mut read: impl FnMut(&str) -> Result<T, InputError>,
) -> Result<Vec<Vec<T>>, InputError> {
    let of_round = |(place, round): (usize, &RoundFile)| {
        let results: Result<_, _> = round.add.iter().map(|pattern| read(pattern)).collect();
        results.map_err(|error| error.under("add").under(&round.title(place)))
    };
    rounds.iter().enumerate().map(of_round).collect()
}

/// Replaces each bare name of a host by the location of a new service on this host.
fn place_on_hosts(cluster: &Topology, joins: &mut [Vec<Location>]) {
    // One call for all rounds, so that two services of one host get different volumes.
    let on_hosts = cluster.planned_on_hosts(joins.iter().flatten());
    for (location, on_host) in joins.iter_mut().flatten().zip(on_hosts) {
        *location = on_host;
    }
}

/// The cluster with a planned service for each location in `joins` that lacks one.
fn with_joining_services(
    cluster: &Topology,
    joins: &[Vec<Location>],
) -> Result<Topology, InputError> {
    let planned = Split::new(cluster, joins).joining;
    let mut lacking = Vec::new();
    for (location, service) in joins.iter().flatten().zip(planned.iter().flatten()) {
        if service.is_none() {
            lacking.push(location.clone());
        }
    }
    cluster.imagine(lacking).map_err(|error| InputError::new(error).under("rounds"))
}

/// A cluster, split into the services that exist before the first round, and those that join later.
struct Split {
    existing: Topology,
    /// For each round and each of its locations, a planned service there, if one is left.
    joining: Vec<Vec<Option<Service>>>,
}

impl Split {
    /// `joins` has the locations of the services that join in each round.
    fn new(cluster: &Topology, joins: &[Vec<Location>]) -> Self {
        let mut existing = Vec::new();
        let mut planned: BTreeMap<Location, Vec<Service>> = BTreeMap::new();
        for service in cluster.services() {
            if service.is_imagined() {
                planned.entry(service.location().clone()).or_default().push(service.clone());
            } else {
                existing.push(service.clone());
            }
        }

        let mut joining = Vec::new();
        for locations in joins {
            let take_planned = |location| planned.get_mut(location)?.pop();
            joining.push(locations.iter().map(take_planned).collect());
        }

        // A planned service that no round adds exists from the start.
        existing.extend(planned.into_values().flatten());
        let existing = cluster.with_services(existing).expect("some services of a topology");
        Self { existing, joining }
    }
}

/// Converts a round of a file, and resolves its names. The caller adds the services that join. If
/// the round changes rules, `rules` is updated.
fn resolve_round(
    file: &RoundFile,
    naming: Naming<'_>,
    rules: &mut RulesFile,
) -> Result<Round, InputError> {
    let file = with_exact_names(file, naming)?;
    let round = file.to_round([]);
    let Some(changed) = &file.rules else { return Ok(round) };

    rules.merge(changed);
    let new_rules = rules.rules().map_err(|error| InputError::of(&error).under("rules"))?;
    let mut round = round.rules(new_rules);
    round.caps = naming.caps(changed).map_err(|error| error.under("rules"))?;
    round.takes_caps_back = changed.takes_caps_back();
    Ok(round)
}

/// The same round with the exact names of its services.
fn with_exact_names(file: &RoundFile, naming: Naming<'_>) -> Result<RoundFile, InputError> {
    let mut exact = file.clone();
    exact.returns = naming.all(&file.returns).map_err(|error| error.under("return"))?;
    exact.lose = naming.all(&file.lose).map_err(|error| error.under("lose"))?;
    exact.drain = naming.all(&file.drain).map_err(|error| error.under("drain"))?;
    exact.decommission =
        naming.all(&file.decommission).map_err(|error| error.under("decommission"))?;
    for name in exact.replace.as_flattened_mut() {
        *name = naming.one(name).map_err(|error| error.under("replace"))?;
    }
    Ok(exact)
}
