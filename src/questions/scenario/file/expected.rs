//! The result that a scenario file expects of a round.

use std::collections::BTreeMap;

use serde::de::{Deserializer, Error as _};
use serde::{Deserialize, Serialize};

use crate::cluster::Level;
use crate::files::{level_named, read_by_name, truth, unquoted, whole};
use crate::questions::scenario::Outcome;
use crate::util::{Shown, flat, read_whole};

/// The expected result of a [`RoundFile`](super::RoundFile).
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
    pub(super) fn is_empty(&self) -> bool {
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

        let mut differences = Vec::new();
        for (key, range, found) in numbers {
            if let Some(expected) = range.missed(found) {
                differences.push(format!("{key} is {found}, expected {expected}"));
            }
        }
        for (&level, &minimum) in &self.tolerated {
            let found = match report.tolerated(level) {
                Some(tolerated) if tolerated >= minimum => continue,
                Some(tolerated) => tolerated.to_string(),
                None => "null".to_owned(),
            };
            let text = format!("tolerated is {found} for {level}, expected {minimum} or more");
            differences.push(text);
        }
        if let Some(expected) = self.clean
            && expected != report.is_clean()
        {
            differences.push(format!("clean is {}, expected {expected}", report.is_clean()));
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
        match (self.at_least, self.at_most) {
            (Some(min), Some(max)) if min == max && number != min => Some(min.to_string()),
            (Some(min), _) if number < min => Some(format!("{min} or more")),
            (_, Some(max)) if number > max => Some(format!("{max} or fewer")),
            _ => None,
        }
    }
}

/// Reads a range, or a single number as both of its ends.
fn expected<'de, D: Deserializer<'de>>(deserializer: D) -> Result<ExpectedNumber, D::Error> {
    let value = flat(deserializer)?;
    match read_whole(&unquoted(&value)) {
        Some(number) => Ok(ExpectedNumber { at_least: Some(number), at_most: Some(number) }),
        // `Deserialize` alone would read an array as the values of the fields.
        None if value.is_array() => {
            Err(D::Error::custom("expected a number or an object, not an array"))
        }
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
    for (name, value) in read_by_name(deserializer)? {
        let level = match level_named(&name) {
            Some(level) => level,
            // The parser of exact names words the error.
            None => name.parse().map_err(D::Error::custom)?,
        };
        let text = unquoted(&value);
        let Some(number) = read_whole(&text) else {
            let message = format!("{level} is {}: expected a whole number", Shown(&text));
            return Err(D::Error::custom(message));
        };
        // Different keys can name one level, such as `rack` and `racks`.
        if numbers.insert(level, number).is_some() {
            return Err(D::Error::custom(format_args!("{level} stands twice: expected it once")));
        }
    }
    Ok(numbers)
}
