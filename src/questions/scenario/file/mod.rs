//! The scenario file: its inputs, its [rounds](round) and their [expected] results. [`convert`]
//! turns it into a [`Scenario`] and its rounds.

mod convert;
mod expected;
mod round;

pub use convert::PreparedScenario;
pub use expected::{ExpectedNumber, ExpectedOutcome};
pub use round::{RoundFile, RoundRebalance};

use std::io;

use serde::de::Deserializer;
use serde::ser::{Error as _, Serializer};
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

use self::round::read_rounds;
use super::{Outcome, Scenario};
use crate::cluster::InputError;
use crate::files::{RulesFile, read_dump};

/// Some editors begin a file with this character, which is not JSON.
const BYTE_ORDER_MARK: char = '\u{FEFF}';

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
    /// The rounds, in their order. There can be 1,000.
    #[serde(deserialize_with = "read_rounds")]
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
    /// Each outcome has its plans and the loads of all services. To keep less, take the rounds of
    /// [`Scenario::of_files`], and [play](Scenario::play) one at a time.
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
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn play(
        &self,
        mut read: impl FnMut(&str) -> io::Result<String>,
    ) -> Result<Vec<Outcome>, InputError> {
        let rules = match &self.rules {
            Some(part) => parse_rules(&part.text(&mut read)?)?,
            None => RulesFile::default(),
        };
        let cluster = rules.read_cluster(&self.services.text(&mut read)?)?;
        let mapping = match &self.mapping {
            Some(part) => Some(read_dump(&part.text(&mut read)?)?),
            None => None,
        };
        let PreparedScenario { mut scenario, rounds, .. } =
            Scenario::of_files(&rules, &self.rounds, &cluster, mapping)?;

        let mut outcomes = Vec::new();
        for (place, round) in rounds.iter().enumerate() {
            let (outcome, _) = scenario
                .play_or_skip_plans(round)
                .map_err(|error| InputError::of(&error).under(&self.rounds[place].title(place)))?;
            outcomes.push(outcome);
        }
        Ok(outcomes)
    }
}

fn parse_rules(text: &str) -> Result<RulesFile, InputError> {
    let json = text.trim_start_matches(BYTE_ORDER_MARK);
    serde_json::from_str(json).map_err(|error| InputError::new(error).under("rules"))
}

/// A part of a [`ScenarioFile`]: the path of a file, or its content.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FilePart {
    /// A path. It is relative to the folder of the scenario file.
    Path(String),
    /// JSON.
    Json(String),
}

impl FilePart {
    /// The content of the part. `read` returns the text of a file.
    fn text(
        &self,
        read: &mut impl FnMut(&str) -> io::Result<String>,
    ) -> Result<String, InputError> {
        match self {
            Self::Path(path) => read(path).map_err(|error| InputError::new(error).under(path)),
            Self::Json(text) => Ok(text.clone()),
        }
    }
}

impl Serialize for FilePart {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Path(path) => serializer.serialize_str(path),
            Self::Json(text) => {
                let json: &RawValue = serde_json::from_str(text).map_err(S::Error::custom)?;
                json.serialize(serializer)
            }
        }
    }
}

impl<'de> Deserialize<'de> for FilePart {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let json = Box::<RawValue>::deserialize(deserializer)?;
        // A string is a path, and any other value is the content itself.
        if let Ok(path) = serde_json::from_str(json.get()) {
            return Ok(Self::Path(path));
        }
        Ok(Self::Json(Box::<str>::from(json).into()))
    }
}
