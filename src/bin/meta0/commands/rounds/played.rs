//! Plays rounds, and keeps what the report needs. Only the last round keeps its check, so that the memory
//! doesn't grow with the product of the rounds and the services.

use std::cell::RefCell;
use std::io::{self, BufRead, BufReader, BufWriter, Seek, Write};

use meta0::questions::{Outcome, Round, RoundFile, Scenario};
use meta0::reports::UsableSpace;
use meta0::review::{Drawback, Verdict};
use meta0::{CheckReport, Level};
use serde::ser::{Error, SerializeSeq};
use serde::{Serialize, Serializer};
use serde_json::value::RawValue;
use tempfile::SpooledTempFile;

use crate::args::{Format, PageArgs, ReportArgs};
use crate::cluster::topology::named_levels;
use crate::failure::Failure;
use crate::output::{StagedFolder, cant_write, fail_if_interrupted, is_quiet};
use crate::report::{Miniature, RoomChange, Snapshot};
use crate::text::note::Note;

/// The bytes of JSON that wait in memory. More go to a temporary file.
const MAX_JSON_IN_MEMORY: usize = 64 << 20;

#[derive(Debug, Serialize)]
pub(super) struct PlayedRounds {
    /// The levels that the locations have before the first round.
    #[serde(skip)]
    pub(super) levels: Vec<Level>,
    #[serde(skip)]
    pub(super) rounds: Vec<PlayedRound>,
    #[serde(skip)]
    pub(super) last_check: Option<CheckReport>,
    #[serde(rename = "rounds")]
    json: JsonLines,
    #[serde(flatten)]
    pub(super) room: Option<RoomChange>,
    #[serde(skip)]
    pub(super) where_to_buy: Vec<Note>,
}

/// The figures of a round.
#[derive(Debug)]
pub(super) struct PlayedRound {
    pub(super) name: String,
    pub(super) verdict: Verdict,
    pub(super) drawbacks: Vec<Drawback>,
    /// The differences from the expected result.
    pub(super) missed: Vec<String>,
    /// What the last plan leaves undone, if the mapping still has problems.
    pub(super) shortfall: Option<String>,
    pub(super) moves: usize,
    pub(super) lower_bound: Option<usize>,
    pub(super) dead: u64,
    pub(super) without_quorum: u64,
    pub(super) outside_band: Option<u64>,
    /// For each of the levels.
    pub(super) tolerated: Vec<Option<u32>>,
    /// `None` unless the sizes are known.
    pub(super) space: Option<UsableSpace>,
    /// The SVG of the cluster, if there is a page.
    pub(super) picture: Option<String>,
}

/// Plays the rounds in turn, and adds their plans to a folder. If the rules can't be satisfied in a round,
/// that is an unexpected result, and the next round still follows.
pub(super) fn play(
    scenario: &mut Scenario,
    (rounds, files): (&[Round], &[RoundFile]),
    (page, report): (&PageArgs, ReportArgs),
    mut plans: Option<&mut StagedFolder>,
) -> Result<PlayedRounds, Failure> {
    let mut played = PlayedRounds {
        levels: named_levels(scenario.topology()).collect(),
        rounds: Vec::new(),
        last_check: None,
        json: JsonLines(RefCell::new(SpooledTempFile::new(MAX_JSON_IN_MEMORY))),
        room: None,
        where_to_buy: Vec::new(),
    };
    for (place, (round, file)) in rounds.iter().zip(files).enumerate() {
        // While a folder is staged, a signal doesn't end the program by itself.
        fail_if_interrupted()?;
        let name = file.title(place);
        let failed = |error| Failure::because(&name, &error);
        let (outcome, refused) = scenario.play_or_skip_plans(round).map_err(failed)?;
        let mut round = PlayedRound::new(name, &outcome, scenario, &played.levels);
        round.missed.extend(refused.map(|error| format!("the rules can't be satisfied: {error}")));
        round.missed.extend(file.expect.differences(&outcome));

        if page.is_requested() {
            round.picture = Some(Miniature::new(outcome.report()).to_string());
        }
        if report.format == Format::Json && !is_quiet() {
            let added = played.json.add(&round.json(&outcome));
            added.map_err(|error| cant_write("a temporary file", &error))?;
        }
        if let Some(folder) = &mut plans {
            for (plan, number) in outcome.plans().iter().zip(1..) {
                folder.add(format!("round-{:02}-{number}.json", place + 1), &plan.to_json())?;
            }
        }
        played.rounds.push(round);
        played.last_check = Some(outcome.report().clone());
    }
    Ok(played)
}

impl PlayedRound {
    fn new(name: String, outcome: &Outcome, after: &Scenario, levels: &[Level]) -> Self {
        let check = outcome.report();
        let last_plan = outcome.plans().last().filter(|_| !check.is_clean());
        Self {
            name,
            verdict: outcome.verdict(),
            drawbacks: outcome.drawbacks().to_vec(),
            missed: Vec::new(),
            shortfall: last_plan.and_then(|plan| plan.shortfall()).map(ToString::to_string),
            moves: outcome.moves(),
            lower_bound: outcome.lower_bound(),
            dead: check.dead(),
            without_quorum: check.without_quorum(),
            outside_band: check.outside_band(),
            tolerated: levels.iter().map(|&level| check.tolerated(level)).collect(),
            space: Snapshot::new("", check, (after.mapping(), after.topology())).sized_space(),
            picture: None,
        }
    }

    fn json<'a>(&'a self, outcome: &'a Outcome) -> impl Serialize {
        #[derive(Serialize)]
        struct Json<'r> {
            name: &'r str,
            #[serde(flatten)]
            outcome: &'r Outcome,
            missed: &'r [String],
            #[serde(skip_serializing_if = "Option::is_none")]
            space_after: Option<UsableSpace>,
        }
        Json { name: &self.name, outcome, missed: &self.missed, space_after: self.space }
    }
}

/// Objects that serialize as an array.
#[derive(Debug)]
struct JsonLines(RefCell<SpooledTempFile>);

impl JsonLines {
    fn add(&mut self, object: &impl Serialize) -> io::Result<()> {
        let mut out = BufWriter::new(self.0.get_mut());
        serde_json::to_writer(&mut out, object)?;
        out.write_all(b"\n")?;
        out.flush()
    }
}

impl Serialize for JsonLines {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut file = self.0.borrow_mut();
        file.rewind().map_err(S::Error::custom)?;
        let mut array = serializer.serialize_seq(None)?;
        for line in BufReader::new(&mut *file).lines() {
            let line = line.map_err(S::Error::custom)?;
            array.serialize_element(&RawValue::from_string(line).map_err(S::Error::custom)?)?;
        }
        array.end()
    }
}
