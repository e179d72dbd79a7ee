//! The scenario file, and its conversion into a [`Scenario`] and its rounds.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use serde::de::{Deserializer, Error as _};
use serde::ser::{Error as _, Serializer};
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use serde_json::{Value, json};

use super::{Outcome, Round, Scenario};
use crate::cluster::{Base, InputError, Level, Location, Service, Topology};
use crate::files::{RulesFile, level_named, names, texts, truth, unquoted, whole};
use crate::mapping::{Naming, PrefixMapping};
use crate::operations::BootstrapOptions;
use crate::util::{Shown, distinct, read_whole};

/// A scenario file: what `meta0 scenario` plays.
///
/// Reads and writes with serde. `docs/formats.md` describes the keys. The library reads no files,
/// so a program that plays a scenario opens the files of each [`FilePart`] itself.
///
/// # Examples
///
/// ```
/// use meta0::questions::{RoundRebalance, RoundFile, ScenarioFile, FilePart};
///
/// let mut file = ScenarioFile::new(FilePart::Path("services.json".to_owned()));
/// let mut failure = RoundFile::default();
/// failure.lose.push("par1.r01".to_owned());
/// failure.rebalance = Some(RoundRebalance::Limited { max_moves: 2000 });
/// failure.expect.dead.at_most = Some(0);
/// file.rounds.push(failure);
///
/// let text = serde_json::to_string(&file)?;
/// assert_eq!(
///     text,
///     r#"{"services":"services.json","rounds":[{"lose":["par1.r01"],"rebalance":{"max_moves":2000},"expect":{"dead":{"at_most":0}}}]}"#
/// );
/// assert_eq!(serde_json::from_str::<ScenarioFile>(&text)?, file);
/// # Ok::<(), serde_json::Error>(())
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, expecting = "an object with services and rounds")]
#[non_exhaustive]
pub struct ScenarioFile {
    /// The list of services.
    pub services: FilePart,
    /// The mapping. Without it, a bootstrap makes one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mapping: Option<FilePart>,
    /// The [`RulesFile`]. Without it, the defaults of the command line apply.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rules: Option<FilePart>,
    /// The rounds, in their order.
    pub rounds: Vec<RoundFile>,
}

impl ScenarioFile {
    /// A scenario without rounds.
    #[must_use]
    pub const fn new(services: FilePart) -> Self {
        Self { services, mapping: None, rules: None, rounds: Vec::new() }
    }

    /// Plays all rounds as `meta0 scenario` does, and returns their outcomes. `read` returns the
    /// text of a file that the scenario names.
    ///
    /// # Errors
    ///
    /// [`InputError`] if an input can't be read or is invalid, or a round fails. A round whose
    /// rules can't be satisfied is played [without plans](Scenario::play_or_skip_plans).
    ///
    /// # Examples
    ///
    /// ```
    /// let file: meta0::questions::ScenarioFile = serde_json::from_str(r#"{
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
        let cluster = rules.read_cluster(&list)?;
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

/// A part of a [`ScenarioFile`]: the path of a file, or its content.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FilePart {
    /// A path. It is relative to the folder of the scenario file.
    Path(String),
    /// JSON.
    Json(String),
}

impl Serialize for FilePart {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Path(path) => serializer.serialize_str(path),
            Self::Json(text) => serde_json::from_str::<&RawValue>(text)
                .map_err(S::Error::custom)?
                .serialize(serializer),
        }
    }
}

impl<'de> Deserialize<'de> for FilePart {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let value = Box::<RawValue>::deserialize(deserializer)?;
        let path = serde_json::from_str(value.get());
        Ok(path.map_or_else(|_| Self::Json(Box::<str>::from(value).into()), Self::Path))
    }
}

/// A round of a [`ScenarioFile`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields, expecting = "a round, which is an object")]
#[non_exhaustive]
pub struct RoundFile {
    /// The name in the report.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub name: String,
    /// The rules that change from this round on: `replicas`, `min_dist`, `level`, `degradation` and
    /// `at_most`.
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "changed_rules")]
    pub rules: Option<RulesFile>,
    /// The locations of new services, as patterns like `par1.r09.h{1..4}.d0`.
    #[serde(skip_serializing_if = "Vec::is_empty", deserialize_with = "texts")]
    pub add: Vec<String>,
    /// Services that were lost or drained, and return.
    #[serde(rename = "return", skip_serializing_if = "Vec::is_empty", deserialize_with = "names")]
    pub returns: Vec<String>,
    /// Services that go down.
    #[serde(skip_serializing_if = "Vec::is_empty", deserialize_with = "names")]
    pub lose: Vec<String>,
    /// Services that are drained.
    #[serde(skip_serializing_if = "Vec::is_empty", deserialize_with = "names")]
    pub drain: Vec<String>,
    /// Pairs of an old and a new service.
    #[serde(skip_serializing_if = "Vec::is_empty", deserialize_with = "pairs")]
    pub replace: Vec<[String; 2]>,
    /// Services that are emptied without other moves.
    #[serde(skip_serializing_if = "Vec::is_empty", deserialize_with = "names")]
    pub decommission: Vec<String>,
    /// Whether the mapping is rebalanced, and by how many moves.
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "rebalance")]
    pub rebalance: Option<RoundRebalance>,
    /// The expected result.
    #[serde(skip_serializing_if = "ExpectedOutcome::is_empty")]
    pub expect: ExpectedOutcome,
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

    /// The round, without its rules. `added` are the locations that the patterns of
    /// [`RoundFile::add`] stand for. It takes only exact names, and added services get no weights
    /// from the rules: [`ScenarioFile::play`] does all that the command line does.
    pub fn to_round(&self, added: impl IntoIterator<Item = Location>) -> Round {
        let round = Round::new().imagine(added).bring_back(&self.returns);
        let mut round = round.lose(&self.lose).drain(&self.drain);
        for [old, new] in &self.replace {
            round = round.replace(old.trim(), new.trim());
        }
        if !self.decommission.is_empty() {
            round = round.decommission(&self.decommission);
        }
        match self.rebalance {
            None | Some(RoundRebalance::All(false)) => round,
            Some(RoundRebalance::All(true)) => round.rebalance(),
            Some(RoundRebalance::Limited { max_moves }) => round.rebalance_by(max_moves),
        }
    }
}

/// How many moves a rebalance in a [`RoundFile`] can have.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged, expecting = "expected true, or an object with a whole number under max_moves")]
pub enum RoundRebalance {
    /// Any number if true. If false, there is no rebalance.
    All(bool),
    /// A maximum number.
    Limited {
        /// The maximum number of moves.
        #[serde(deserialize_with = "max_moves")]
        max_moves: usize,
    },
}

fn rebalance<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<RoundRebalance>, D::Error> {
    let value = Value::deserialize(deserializer)?;
    let all = truth(&value).map(|all| all.map(RoundRebalance::All));
    all.or_else(|_| Option::deserialize(&value)).map_err(D::Error::custom)
}

fn max_moves<'de, D: Deserializer<'de>>(deserializer: D) -> Result<usize, D::Error> {
    whole(deserializer, "max_moves", "")?.ok_or_else(|| D::Error::missing_field("max_moves"))
}

/// The expected result of a [`RoundFile`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields, expecting = "an object")]
#[non_exhaustive]
pub struct ExpectedOutcome {
    /// The number of moves.
    #[serde(skip_serializing_if = "ExpectedNumber::is_empty", deserialize_with = "expected")]
    pub moves: ExpectedNumber,
    /// The number of dead bases.
    #[serde(skip_serializing_if = "ExpectedNumber::is_empty", deserialize_with = "expected")]
    pub dead: ExpectedNumber,
    /// The number of bases without a quorum.
    #[serde(skip_serializing_if = "ExpectedNumber::is_empty", deserialize_with = "expected")]
    pub without_quorum: ExpectedNumber,
    /// For each level, how many domains can at least fail while every base keeps its quorum.
    #[serde(skip_serializing_if = "BTreeMap::is_empty", deserialize_with = "tolerated")]
    pub tolerated: BTreeMap<Level, u32>,
    /// Whether every base is valid and every load is in its band.
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "truth")]
    pub clean: Option<bool>,
}

/// The smallest and the largest value of a number in [`ExpectedOutcome`]. A file can also have a
/// single number, which is both.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[serde(expecting = "a number, or an object of at_least and at_most")]
pub struct ExpectedNumber {
    /// The smallest value.
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "at_least")]
    pub at_least: Option<u64>,
    /// The largest value.
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "at_most")]
    pub at_most: Option<u64>,
}

impl ExpectedOutcome {
    fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// The differences between the expected and the actual result, one sentence each.
    #[must_use]
    pub fn differences(&self, outcome: &Outcome) -> Vec<String> {
        let report = outcome.report();
        let moves = u64::try_from(outcome.moves()).unwrap_or(u64::MAX);
        let numbers = [
            ("moves", self.moves, moves),
            ("dead", self.dead, report.dead()),
            ("without_quorum", self.without_quorum, report.without_quorum()),
        ];
        let missed = |(key, bounds, found): (&str, ExpectedNumber, u64)| {
            Some(format!("{key} is {found}, expected {}", bounds.missed(found)?))
        };
        let mut differences: Vec<_> = numbers.into_iter().filter_map(missed).collect();
        for (&level, &least) in &self.tolerated {
            let found = report.tolerated(level);
            if found.is_none_or(|found| found < least) {
                let found = found.map_or("null".to_owned(), |found| found.to_string());
                let text = format!("tolerated is {found} for {level}, expected {least} or more");
                differences.push(text);
            }
        }
        if let Some(clean) = self.clean.filter(|&clean| clean != report.is_clean()) {
            differences.push(format!("clean is {}, expected {clean}", !clean));
        }
        differences
    }
}

impl ExpectedNumber {
    fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Describes the expected value, if `number` is outside the range.
    fn missed(self, number: u64) -> Option<String> {
        if let (Some(least), true) = (self.at_least, self.at_least == self.at_most) {
            return (number != least).then(|| least.to_string());
        }
        if let Some(least) = self.at_least.filter(|&least| number < least) {
            return Some(format!("{least} or more"));
        }
        self.at_most.filter(|&most| number > most).map(|most| format!("{most} or fewer"))
    }
}

/// Reads pairs of an old and a new service.
fn pairs<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<[String; 2]>, D::Error> {
    let pairs = Vec::<Vec<String>>::deserialize(deserializer)?;
    let pair = |names: Vec<String>| {
        let count = names.len();
        names.try_into().map_err(|_| {
            D::Error::custom(format_args!(
                "expected pairs of an old and a new service, not {count}"
            ))
        })
    };
    pairs.into_iter().map(pair).collect()
}

/// Reads a range, or a single number as both of its ends.
fn expected<'de, D: Deserializer<'de>>(deserializer: D) -> Result<ExpectedNumber, D::Error> {
    let value = Value::deserialize(deserializer)?;
    match read_whole(&unquoted(&value)) {
        Some(number) => Ok(ExpectedNumber { at_least: Some(number), at_most: Some(number) }),
        None => ExpectedNumber::deserialize(value).map_err(D::Error::custom),
    }
}

fn at_least<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<u64>, D::Error> {
    whole(deserializer, "at_least", "")
}

fn at_most<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<u64>, D::Error> {
    whole(deserializer, "at_most", "")
}

/// Reads a number of domains for each level.
fn tolerated<'de, D: Deserializer<'de>>(deserializer: D) -> Result<BTreeMap<Level, u32>, D::Error> {
    let mut numbers = BTreeMap::new();
    for (name, value) in distinct::<_, String, Value>(deserializer)? {
        let level =
            level_named(&name).map_or_else(|| name.parse(), Ok).map_err(D::Error::custom)?;
        let text = unquoted(&value);
        let number = read_whole(&text).ok_or_else(|| {
            D::Error::custom(format_args!("{level} is {}: expected a whole number", Shown(&text)))
        })?;
        if numbers.insert(level, number).is_some() {
            return Err(D::Error::custom(format_args!("{level} stands twice: expected it once")));
        }
    }
    Ok(numbers)
}

/// Reads the rules that a round can change.
fn changed_rules<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<RulesFile>, D::Error> {
    let Some(rules) = Option::<RulesFile>::deserialize(deserializer)? else { return Ok(None) };
    let mut changed = RulesFile::default();
    changed.change_rules(&rules);
    let [given, changed] = [&rules, &changed].map(|rules| json!(rules));
    match given.as_object().into_iter().flatten().find(|(key, _)| changed.get(key).is_none()) {
        Some((key, _)) => {
            Err(D::Error::custom(format_args!("unknown field `{key}`: a round can't change it")))
        }
        None => Ok(Some(rules)),
    }
}

impl Scenario {
    /// The scenario and the rounds that [`ScenarioFile::play`] plays, from inputs that are read
    /// already. `list` is the JSON of the cluster. Without a mapping, a bootstrap makes one.
    ///
    /// The rules also apply to the services that join. If the cluster has a planned service at a
    /// location that a round adds, this service joins in that round. Names in the rules that are
    /// [gone](RulesFile::gone) have no effect.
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
        let mut joins = joins(rounds)?;
        if rules.location_from_address {
            // One call for all rounds, so that two services of one host get different volumes.
            let hosts = cluster.planned_on_hosts(joins.iter().flatten());
            for (location, host) in joins.iter_mut().flatten().zip(hosts) {
                *location = host;
            }
        }
        let (_, planned) = split_planned(cluster, &joins);
        let lacking = joins.iter().flatten().zip(planned.iter().flatten());
        let lacking = lacking.filter(|(_, service)| service.is_none()).map(|(it, _)| it.clone());
        let all =
            cluster.imagine(lacking).map_err(|error| InputError::new(error).under("rounds"))?;
        let naming = Naming { cluster: &all, mapping: mapping.as_ref() };
        let (gone, mut rules) = (rules.gone(naming), rules.clone());
        rules.remove_names(&gone);
        let rules = &rules;
        let in_rules = |error: InputError| error.under("rules");
        let weighted = naming.weigh(rules, list, None).map_err(in_rules)?;
        let drained = addresses(naming, "drained", &rules.drained).map_err(in_rules)?;
        let held = addresses(naming, "held", &rules.held).map_err(in_rules)?;
        let (existing, joining) = split_planned(&weighted, &joins);
        let scenario = Self::initial(rules, existing, mapping, &drained, held).map_err(in_rules)?;
        let (mut cluster, mut rules) = (scenario.topology().clone(), rules.clone());
        let prepare = |(place, (file, joining)): (usize, (&RoundFile, Vec<Option<Service>>))| {
            let joining: Vec<_> = joining.into_iter().flatten().collect();
            // Each round drains those of its new services that the rules name. In the first round,
            // all services count as new.
            let known = if place == 0 { 0 } else { cluster.services().len() };
            let services: Vec<_> = cluster.services().iter().chain(&joining).cloned().collect();
            let new = services[known..].iter().map(Service::address);
            let drained: Vec<_> =
                new.filter(|it| drained.contains(*it)).map(str::to_owned).collect();
            cluster = Topology::new(services).map_err(InputError::new)?;
            let naming = Naming { cluster: &cluster, mapping: Some(scenario.mapping()) };
            let round =
                resolve_round(file, naming, &mut rules).map_err(|it| it.under(&file.title(place)));
            Ok(round?.add(joining).drain(drained))
        };
        let rounds = rounds.iter().zip(joining).enumerate().map(prepare);
        let rounds = rounds.collect::<Result<_, InputError>>()?;
        Ok((scenario, rounds))
    }

    /// The scenario before the first round. `drained` and `held` are the addresses of the services
    /// that the rules file names.
    fn initial(
        file: &RulesFile,
        topology: Topology,
        mapping: Option<PrefixMapping>,
        drained: &BTreeSet<String>,
        held: BTreeSet<String>,
    ) -> Result<Self, InputError> {
        if let Some(address) = drained.intersection(&held).next() {
            let text = format!("service {address} can't be both held and drained: choose one");
            return Err(InputError::new(text));
        }
        let rules = file.rules().map_err(|error| InputError::of(&error).under(error.key()))?;
        let bootstrap = || {
            let closed = drained.iter().chain(&held).filter_map(|it| topology.find(it));
            let open = topology.drained(&closed.collect::<Vec<_>>());
            PrefixMapping::bootstrap(&open, file.digits(), &BootstrapOptions::new(rules))
        };
        let mapping = mapping.map_or_else(bootstrap, Ok).map_err(|error| InputError::of(&error))?;
        let bases = file.held_bases.iter().filter(|name| !name.is_empty());
        let bases = bases.map(|name| Base::parse(name, mapping.digits()));
        let bases = bases.collect::<Result<BTreeSet<_>, _>>();
        let bases = bases.map_err(|error| InputError::of(&error).under("held_bases"))?;
        let tolerance = file.tolerance.unwrap_or_default();
        let new = Self {
            states_replicas: file.replicas.is_some(),
            ..Self::new(topology, mapping, rules)
        };
        Ok(new.tolerance(tolerance).hold(held).hold_bases(bases))
    }
}

/// The addresses of the services that the names under a key stand for.
fn addresses(
    naming: Naming<'_>,
    key: &str,
    names: &[String],
) -> Result<BTreeSet<String>, InputError> {
    let services = naming.services(key, names)?.into_iter();
    Ok(services.map(|service| naming.cluster.at(service).address().to_owned()).collect())
}

/// The locations of the services that join in each round.
fn joins(rounds: &[RoundFile]) -> Result<Vec<Vec<Location>>, InputError> {
    let joins = |(place, round): (usize, &RoundFile)| {
        let patterns = round.add.iter().map(|pattern| Location::expand(pattern));
        let patterns = patterns.collect::<Result<Vec<_>, _>>();
        Ok(patterns.map_err(|error| error.under("add").under(&round.title(place)))?.concat())
    };
    rounds.iter().enumerate().map(joins).collect()
}

/// Splits a cluster into the services that exist before the first round, and those that join later.
/// For each location in `joins`, the second result has a planned service at this location, if one
/// is left.
fn split_planned(all: &Topology, joins: &[Vec<Location>]) -> (Topology, Vec<Vec<Option<Service>>>) {
    let (planned, mut existing): (Vec<_>, Vec<_>) =
        all.services().iter().cloned().partition(Service::is_imagined);
    let mut by_location = BTreeMap::<_, Vec<_>>::new();
    for service in planned {
        by_location.entry(service.location().clone()).or_default().push(service);
    }
    let mut join = |location: &Location| by_location.get_mut(location)?.pop();
    let joining = joins.iter().map(|locations| locations.iter().map(&mut join).collect()).collect();
    existing.extend(by_location.into_values().flatten());
    (all.with_services(existing).expect("some services of a topology"), joining)
}

/// Converts a round of a file, and resolves its names. The caller adds the services that join. If
/// the round changes rules, `rules` is updated.
fn resolve_round(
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
    let caps = changed.at_most.as_ref().map(|_| naming.caps(changed)).transpose();
    Ok(Round {
        caps: caps.map_err(|error| error.under("rules"))?,
        ..file.to_round([]).rules(rules)
    })
}
