//! The scenario file.

use std::collections::BTreeMap;

use serde::de::{Deserializer, Error as _};
use serde::ser::{Error as _, Serializer};
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use serde_json::{Value, json};

use crate::cluster::{Level, Location};
use crate::operations::{RulesFile, names, whole};
use crate::questions::scenario::{Outcome, Round};
use crate::util::distinct;

/// A scenario file: what `meta0 scenario` plays.
///
/// Reads and writes with serde. `docs/formats.md` describes the keys. The library reads no files, so a
/// program that plays a scenario opens the files of each [`FilePart`] itself.
///
/// # Examples
///
/// ```
/// use meta0::{RoundRebalance, RoundFile, ScenarioFile, FilePart};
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
#[serde(deny_unknown_fields)]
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
}

/// A part of a [`ScenarioFile`]: the path of a file, or its content. The scenario file has an example.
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

/// A round of a [`ScenarioFile`], which has an example.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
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
    #[serde(skip_serializing_if = "Vec::is_empty")]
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
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rebalance: Option<RoundRebalance>,
    /// The expected result.
    #[serde(skip_serializing_if = "ExpectedOutcome::is_empty")]
    pub expect: ExpectedOutcome,
}

impl RoundFile {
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

/// How many moves a rebalance in a [`RoundFile`] can have. [`ScenarioFile`] has an example.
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

fn max_moves<'de, D: Deserializer<'de>>(deserializer: D) -> Result<usize, D::Error> {
    whole(deserializer, "max_moves", "")?.ok_or_else(|| D::Error::missing_field("max_moves"))
}

/// The expected result of a [`RoundFile`]. [`ScenarioFile`] has an example.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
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
    #[serde(skip_serializing_if = "BTreeMap::is_empty", deserialize_with = "distinct")]
    pub tolerated: BTreeMap<Level, u32>,
    /// Whether every base is valid and every load is in its band.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub clean: Option<bool>,
}

/// The smallest and the largest value of a number in [`ExpectedOutcome`]. [`ScenarioFile`] has an
/// example. A file can also have a single number, which is both.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[serde(expecting = "a number, or an object of at_least and at_most")]
pub struct ExpectedNumber {
    /// The smallest value.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub at_least: Option<u64>,
    /// The largest value.
    #[serde(skip_serializing_if = "Option::is_none")]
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

    /// The bound that a number misses.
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

/// Reads the range of a number, or a number as the range of only itself.
fn expected<'de, D: Deserializer<'de>>(deserializer: D) -> Result<ExpectedNumber, D::Error> {
    let value = Value::deserialize(deserializer)?;
    match value.as_u64() {
        Some(number) => Ok(ExpectedNumber { at_least: Some(number), at_most: Some(number) }),
        None => ExpectedNumber::deserialize(value).map_err(D::Error::custom),
    }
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
