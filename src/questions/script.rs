//! Turns a scenario file into a scenario and its rounds, and plays them.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use super::scenario::{Outcome, Round, Scenario, ScenarioError};
use super::scenario_file::{FilePart, RoundFile, ScenarioFile};
use crate::cluster::{Base, InputError, Location, Service, ServiceIndex, Topology};
use crate::mapping::PrefixMapping;
use crate::operations::{
    BootstrapOptions, DecommissionError, Naming, ReplaceError, RulesFile, read_cluster,
};
use crate::planner::RebalanceError;

impl ScenarioFile {
    /// Plays all rounds as `meta0 scenario` does, and returns their outcomes. `read` returns the text
    /// of a file that the scenario names.
    ///
    /// # Errors
    ///
    /// [`InputError`] if an input can't be read or is invalid, or a round fails. A round whose rules
    /// can't be satisfied is played [without plans](Scenario::play_or_skip_plans).
    ///
    /// # Examples
    ///
    /// ```
    /// let file: meta0::ScenarioFile = serde_json::from_str(r#"{
    ///     "services": "fixtures/services-12.conscience.json",
    ///     "rules": {"digits": 2, "min_dist": 2},
    ///     "rounds": [{"add": ["par1.r04.h{01,02}.d{1,2}"], "rebalance": true}]
    /// }"#)?;
    /// let outcomes = file.play(|path| std::fs::read_to_string(path))?;
    /// assert_eq!(outcomes[0].moves(), 192);
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn play(
        &self,
        mut read: impl FnMut(&str) -> io::Result<String>,
    ) -> Result<Vec<Outcome>, InputError> {
        let mut text = |part: &FilePart| match part {
            FilePart::Path(path) => read(path).map_err(|error| InputError::new(error).under(path)),
            FilePart::Json(text) => Ok(text.clone()),
        };
        let rules = self.rules.as_ref().map(&mut text).transpose()?;
        let rules = rules.map(|it| serde_json::from_str(it.trim_start_matches('\u{FEFF}')));
        let rules = rules.transpose().map_err(|error| InputError::new(error).under("rules"))?;
        let (rules, list): (RulesFile, _) = (rules.unwrap_or_default(), text(&self.services)?);
        let cluster = read_cluster(&list)?;
        let mapping = self.mapping.as_ref().map(|it| rules.read_mapping(&text(it)?, &cluster));
        let (mut scenario, rounds) =
            Scenario::of_files(&rules, &self.rounds, &cluster, &list, mapping.transpose()?)?;
        let play = |(place, round): (usize, &Round)| {
            let played = scenario.play_or_skip_plans(round).map(|(outcome, _)| outcome);
            played.map_err(|error| InputError::of(&error).under(&self.rounds[place].title(place)))
        };
        rounds.iter().enumerate().map(play).collect()
    }
}

impl RoundFile {
    /// The name of the round, or else `round 1` for the one at place 0.
    #[must_use]
    pub fn title(&self, place: usize) -> String {
        match &*self.name {
            "" => format!("round {}", place.saturating_add(1)),
            name => name.to_owned(),
        }
    }
}

impl Scenario {
    /// The scenario and the rounds that [`ScenarioFile::play`] plays, from inputs that are read
    /// already. `list` is the JSON of the cluster. Without a mapping, a bootstrap makes one.
    ///
    /// The rules also apply to the services that join. If the cluster has a planned service at a
    /// location that a round adds, this service joins in that round.
    ///
    /// # Errors
    ///
    /// [`InputError`] if the rules or a round are invalid, or don't fit the cluster.
    pub fn of_files(
        rules: &RulesFile,
        rounds: &[RoundFile],
        cluster: &Topology,
        list: &str,
        mapping: Option<PrefixMapping>,
    ) -> Result<(Self, Vec<Round>), InputError> {
        let joins = joins(rounds)?;
        let (_, planned) = divide(cluster, &joins);
        let lacking = joins.iter().flatten().zip(planned.iter().flatten());
        let lacking = lacking.filter(|(_, service)| service.is_none()).map(|(it, _)| it.clone());
        let all =
            cluster.imagine(lacking).map_err(|error| InputError::new(error).under("rounds"))?;
        let (scenario, joining, drained) = Self::start(rules, &all, list, mapping, &joins)
            .map_err(|error| error.under("rules"))?;
        let (mut cluster, mut rules) = (scenario.topology().clone(), rules.clone());
        let prepare = |(place, (file, joining)): (usize, (&RoundFile, Vec<Service>))| {
            // The first round also drains the services that exist.
            let known = if place == 0 { 0 } else { cluster.services().len() };
            let services: Vec<_> = cluster.services().iter().chain(&joining).cloned().collect();
            let new = services[known..].iter().map(Service::address);
            let drained: Vec<_> =
                new.filter(|it| drained.contains(*it)).map(str::to_owned).collect();
            cluster = Topology::new(services).map_err(InputError::new)?;
            let naming = Naming { cluster: &cluster, mapping: Some(scenario.mapping()) };
            let round =
                to_round(file, naming, &mut rules).map_err(|it| it.under(&file.title(place)));
            Ok(round?.add(joining).drain(drained))
        };
        let rounds = rounds.iter().zip(joining).enumerate().map(prepare);
        let rounds = rounds.collect::<Result<_, InputError>>()?;
        Ok((scenario, rounds))
    }

    /// The scenario before the first round, the services that join in each round, and the addresses
    /// of all drained ones.
    fn start(
        file: &RulesFile,
        all: &Topology,
        list: &str,
        mapping: Option<PrefixMapping>,
        joins: &[Vec<Location>],
    ) -> Result<Start, InputError> {
        let naming = Naming { cluster: all, mapping: mapping.as_ref() };
        let all = &naming.weigh(file, list, None)?;
        let addresses = |key, names| -> Result<BTreeSet<_>, InputError> {
            let address = |it: ServiceIndex| all.services()[it.index()].address().to_owned();
            Ok(naming.services(key, names)?.into_iter().map(address).collect())
        };
        let (drained, held) =
            (addresses("drained", &file.drained)?, addresses("held", &file.held)?);
        if let Some(address) = drained.intersection(&held).next() {
            let text = format!("service {address} can't be both held and drained: choose one");
            return Err(InputError::new(text));
        }
        let rules = file.rules().map_err(|error| InputError::of(&error).under(error.key()))?;
        let (topology, joining) = divide(all, joins);
        let mapping = mapping.map_or_else(
            || {
                let closed = drained.iter().chain(&held).filter_map(|it| topology.find(it));
                let open = topology.drained(&closed.collect::<Vec<_>>());
                let made =
                    PrefixMapping::bootstrap(&open, file.digits(), &BootstrapOptions::new(rules));
                made.map_err(|error| InputError::of(&error))
            },
            Ok,
        )?;
        let bases = file.held_bases.iter().filter(|name| !name.is_empty());
        let bases = bases.map(|name| Base::parse(name, mapping.digits()));
        let bases = bases.collect::<Result<BTreeSet<_>, _>>();
        let scenario = Self::new(topology, mapping, rules)
            .tolerance(file.tolerance.unwrap_or_default())
            .hold(held)
            .hold_bases(bases.map_err(|error| InputError::of(&error).under("held_bases"))?);
        let joining = joining.into_iter().map(|round| round.into_iter().flatten().collect());
        Ok((scenario, joining.collect(), drained))
    }

    /// Plays a round. If its rules can't be satisfied, plays it
    /// [without plans](Round::without_plans), since later rounds may change this, and also returns
    /// the reason.
    ///
    /// # Errors
    ///
    /// The other errors of [`Scenario::play`].
    pub fn play_or_skip_plans(
        &mut self,
        round: &Round,
    ) -> Result<(Outcome, Option<ScenarioError>), ScenarioError> {
        match self.play(round) {
            Err(
                error @ (ScenarioError::Rebalance(RebalanceError::Unsatisfiable(_))
                | ScenarioError::Replace(ReplaceError::Rebalance(
                    RebalanceError::Unsatisfiable(_),
                ))
                | ScenarioError::Decommission(DecommissionError::Unsatisfiable(_))),
            ) => Ok((self.play(&round.clone().without_plans())?, Some(error))),
            outcome => Ok((outcome?, None)),
        }
    }
}

type Start = (Scenario, Vec<Vec<Service>>, BTreeSet<String>);

/// The locations of the services that join in each round.
fn joins(rounds: &[RoundFile]) -> Result<Vec<Vec<Location>>, InputError> {
    let joins = |(place, round): (usize, &RoundFile)| {
        let patterns = round.add.iter().map(|pattern| Location::expand(pattern));
        let patterns = patterns.collect::<Result<Vec<_>, _>>();
        Ok(patterns.map_err(|error| error.under("add").under(&round.title(place)))?.concat())
    };
    rounds.iter().enumerate().map(joins).collect()
}

/// The services that exist before the first round, and the planned service for each location of
/// each round, if there is one.
fn divide(all: &Topology, joins: &[Vec<Location>]) -> (Topology, Vec<Vec<Option<Service>>>) {
    let (planned, mut existing): (Vec<_>, Vec<_>) =
        all.services().iter().cloned().partition(Service::is_imagined);
    let mut by_location = BTreeMap::<_, Vec<_>>::new();
    for service in planned {
        by_location.entry(service.location().clone()).or_default().push(service);
    }
    let mut join = |location: &Location| by_location.get_mut(location)?.pop();
    let joining = joins.iter().map(|locations| locations.iter().map(&mut join).collect()).collect();
    existing.extend(by_location.into_values().flatten());
    (Topology::new(existing).expect("some services of a topology"), joining)
}

/// A round with exact names, without the services that join. Changes `rules` as the round does.
fn to_round(
    file: &RoundFile,
    naming: Naming<'_>,
    rules: &mut RulesFile,
) -> Result<Round, InputError> {
    let mut file = file.clone();
    for (key, names) in [
        ("return", &mut file.returns),
        ("lose", &mut file.lose),
        ("drain", &mut file.drain),
        ("decommission", &mut file.decommission),
    ] {
        *names = naming.all(key, names)?;
    }
    for name in file.replace.as_flattened_mut() {
        *name = naming.one(name).map_err(|error| error.under("replace"))?;
    }
    let Some(changed) = &file.rules else { return Ok(file.to_round([])) };
    rules.change_rules(changed);
    let rules = rules.rules().map_err(|error| InputError::of(&error).under("rules"))?;
    Ok(file.to_round([]).rules(rules))
}
