//! A round as a scenario file has it.

use std::fmt;

use serde::de::{Deserializer, Error as _, SeqAccess, Visitor};
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::expected::ExpectedOutcome;
use crate::cluster::Location;
use crate::files::{RulesFile, names, texts, truth, whole};
use crate::questions::scenario::Round;
use crate::util::{Limit, flat};

/// A round of a [`ScenarioFile`](super::ScenarioFile).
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
        if self.name.is_empty() {
            return format!("round {}", place.saturating_add(1));
        }
        self.name.clone()
    }

    /// The round, without its rules. `added` are the locations that the patterns of
    /// [`RoundFile::add`] stand for. It takes only exact names, and added services get no weights
    /// from the rules: [`ScenarioFile::play`](super::ScenarioFile::play) does all that the command
    /// line does.
    pub(super) fn to_round(&self, added: impl IntoIterator<Item = Location>) -> Round {
        let mut round = Round::new()
            .imagine(added)
            .bring_back(&self.returns)
            .lose(&self.lose)
            .drain(&self.drain);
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

/// Reads a truth value in any spelling, or else a maximum number of moves.
fn rebalance<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<RoundRebalance>, D::Error> {
    let value = flat(deserializer)?;
    match truth(&value) {
        Ok(is_wanted) => Ok(is_wanted.map(RoundRebalance::All)),
        Err(_) => Option::deserialize(&value).map_err(D::Error::custom),
    }
}

fn max_moves<'de, D: Deserializer<'de>>(deserializer: D) -> Result<usize, D::Error> {
    let max_moves = whole(deserializer, "max_moves", "")?;
    max_moves.ok_or_else(|| D::Error::missing_field("max_moves"))
}

/// Reads pairs of an old and a new service.
fn pairs<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<[String; 2]>, D::Error> {
    let mut pairs = Vec::new();
    for names in Vec::<Vec<String>>::deserialize(deserializer)? {
        let count = names.len();
        let Ok(pair) = names.try_into() else {
            let message = format!("expected pairs of an old and a new service, not {count}");
            return Err(D::Error::custom(message));
        };
        pairs.push(pair);
    }
    Ok(pairs)
}

/// Reads the rules that a round can change.
fn changed_rules<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<RulesFile>, D::Error> {
    let Some(rules) = Option::<RulesFile>::deserialize(deserializer)? else { return Ok(None) };
    if let Some(key) = first_fixed_key(&rules) {
        let message = format!("unknown field `{key}`: a round can't change it");
        return Err(D::Error::custom(message));
    }
    Ok(Some(rules))
}

/// The first key of these rules that a round can't change.
fn first_fixed_key(rules: &RulesFile) -> Option<String> {
    const CHANGEABLE: [&str; 6] =
        ["replicas", "min_dist", "level", "degradation", "at_most", "spread"];
    let mut given = json!(rules);
    // A flag that is false states nothing.
    given.as_object_mut()?.retain(|_, value| *value != false);
    given.as_object()?.keys().find(|key| !CHANGEABLE.contains(&key.as_str())).cloned()
}

/// Reads rounds, and stops at the first one too many.
pub(super) fn read_rounds<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Vec<RoundFile>, D::Error> {
    struct Rounds;

    impl<'de> Visitor<'de> for Rounds {
        type Value = Vec<RoundFile>;

        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("a sequence")
        }

        fn visit_seq<A: SeqAccess<'de>>(self, mut elements: A) -> Result<Self::Value, A::Error> {
            let mut rounds = Vec::new();
            while let Some(round) = elements.next_element()? {
                rounds.push(round);
                Limit::Rounds.check(rounds.len()).map_err(A::Error::custom)?;
            }
            Ok(rounds)
        }
    }
    deserializer.deserialize_seq(Rounds)
}
