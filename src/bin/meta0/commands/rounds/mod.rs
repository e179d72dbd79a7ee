//! Plays the rounds of `meta0 grow` and `meta0 scenario`, and reports their results.

pub(super) mod grow;
pub(super) mod scenario;

use std::fmt::Display;
use std::iter;

use meta0::files::RulesFile;
use meta0::parts::InputError;
use meta0::plans::Shortfall;
use meta0::questions::{ExpectedOutcome, Outcome, Round, RoundFile, Scenario};
use meta0::review::Drawback;
use meta0::{Level, PrefixMapping};
use serde::Serialize;

use crate::args::{Dead, Format, PageArgs};
use crate::cluster::topology::named_levels;
use crate::failure::Failure;
use crate::input::Cluster;
use crate::report::{Cell, Miniature, Report, Section, Snapshot, Table, Verdict, fitting};
use crate::text::note::Note;
use crate::text::words::{escaped, plural};

/// A round with its name and its expected result.
pub(crate) type NamedRound = (String, Round, ExpectedOutcome);

/// A scenario with its rounds, as [`Scenario::of_files`] makes them.
pub(crate) fn prepare(
    rules: &RulesFile,
    files: &[RoundFile],
    cluster: &Cluster,
    mapping: Option<PrefixMapping>,
    dead: Dead,
) -> Result<(Scenario, Vec<NamedRound>), InputError> {
    let (scenario, rounds) =
        Scenario::of_files(rules, files, &cluster.topology, &cluster.list, mapping)?;
    let rounds = rounds.into_iter().zip(files).enumerate();
    let rounds = rounds.map(|(at, (round, file))| (file.title(at), round, file.expect.clone()));
    let scenario = if dead == Dead::Recreate { scenario.recreate_dead_bases() } else { scenario };
    Ok((scenario, rounds.collect()))
}

pub(crate) fn play(
    scenario: &mut Scenario,
    rounds: Vec<NamedRound>,
) -> Result<PlayedRounds, Failure> {
    let levels = named_levels(scenario.topology()).collect();
    let mut played = Vec::new();
    for (name, round, expected) in rounds {
        let failed = |error| Failure::because(&name, &error);
        let (outcome, refused) = scenario.play_or_skip_plans(&round).map_err(failed)?;
        let refused = refused.map(|error| format!("the rules can't be satisfied: {error}"));
        let missed = refused.into_iter().chain(expected.differences(&outcome)).collect();
        played.push(PlayedRound { name, outcome, missed });
    }
    Ok(PlayedRounds { levels, rounds: played })
}

#[derive(Debug, Serialize)]
pub(crate) struct PlayedRounds {
    /// The levels that the locations have before the first round.
    #[serde(skip)]
    levels: Vec<Level>,
    pub(crate) rounds: Vec<PlayedRound>,
}

#[derive(Debug, Serialize)]
pub(crate) struct PlayedRound {
    name: String,
    #[serde(flatten)]
    pub(crate) outcome: Outcome,
    /// The differences from the expected result.
    missed: Vec<String>,
}

/// What the last plan of a round leaves undone.
fn shortfall(outcome: &Outcome) -> Option<&Shortfall> {
    outcome.plans().last()?.shortfall()
}

impl PlayedRounds {
    /// Whether all rounds ended as expected.
    pub(crate) fn verdict(&self) -> Verdict {
        Verdict::ok_if(self.rounds.iter().all(|round| round.missed.is_empty()))
    }

    /// Prints the report, and writes its page. `end` is the scenario after the last round.
    pub(crate) fn report(
        &self,
        command: &'static str,
        warnings: &[Note],
        end: &Scenario,
        page: &PageArgs,
        format: Format,
    ) -> Result<Verdict, Failure> {
        let moves: usize = self.rounds.iter().map(|round| round.outcome.moves()).sum();
        let size = format!("{} and {}", plural(self.rounds.len(), "round"), plural(moves, "move"));
        let verdict = self.verdict();
        let end_line = match self.rounds.last() {
            Some(last) => format!("after {size}, {}", self.end(last)),
            None => format!("after {size}"),
        };
        let is_clean = self.rounds.last().is_none_or(|last| last.outcome.report().is_clean());
        let head = match self.worst_warning() {
            Some((name, warning)) if verdict.is_ok() => {
                let first = fitting(format!("in the round \"{name}\", {warning}"), &warning.text);
                format!("{verdict}, BUT {first}\n{end_line}\n")
            }
            _ if verdict.is_ok() && !is_clean => format!("{verdict}, BUT {end_line}\n"),
            _ => format!("{verdict}: {end_line}\n"),
        };
        let mut report = Report::new(command, verdict, head).notes(self.notes()).warnings(warnings);
        report.sections.push(self.section());
        report.cluster = self.rounds.last().map(|last| {
            let placement = (end.mapping(), end.topology());
            Snapshot::new("after the last round", last.outcome.report(), placement).into()
        });
        report.publish(self, format, page)
    }

    /// What is most wrong after the `last` round.
    fn end(&self, last: &PlayedRound) -> String {
        let unexpected = self.rounds.iter().filter(|round| !round.missed.is_empty()).count();
        match last.outcome.report() {
            _ if unexpected > 0 => format!("{} ended unexpectedly", plural(unexpected, "round")),
            end if end.without_quorum() > 0 => {
                format!("{} can't reach a quorum", plural(end.without_quorum(), "base"))
            }
            end if !end.is_clean() => "the mapping has problems".to_owned(),
            _ => "every base is valid, every load is in its band".to_owned(),
        }
    }

    /// The worst warning of all rounds, with the name of its round.
    fn worst_warning(&self) -> Option<(String, &Drawback)> {
        let all = self.rounds.iter();
        let all = all.flat_map(|round| iter::repeat(&round.name).zip(round.outcome.drawbacks()));
        let (name, warning) = all.min_by_key(|(_, drawback)| drawback.concern)?;
        Some((escaped(name), warning))
    }

    /// The differences from the expected results, the warnings, and the work that is left.
    fn notes(&self) -> Vec<Note> {
        let mut missed = Vec::new();
        let mut others = Vec::new();
        for PlayedRound { name, outcome, missed: differences } in &self.rounds {
            // Alone, "now" would read as the state before any plan.
            let name = if name == "now" { "after a rebalance now" } else { name };
            let note = |about, text: &dyn Display| Note::new(about, name).because(text.to_string());
            missed.extend(differences.iter().map(|text| note("unexpected", text).problem()));
            let warnings = outcome.drawbacks().iter();
            others.extend(warnings.map(|warning| note(warning.concern.name(), warning).warning()));
            let left = shortfall(outcome).filter(|_| !outcome.report().is_clean());
            others.extend(left.map(|left| note("unfinished", left)));
        }
        if let Some(first) = others.iter_mut().find(|note| note.is_warning()) {
            first.hints.push("`meta0 rebalance` plans a single round, with hints for its warnings. Name new services with --add".into());
        }
        [missed, others].concat()
    }

    /// A row for each round.
    fn table(&self) -> Table {
        let levels: Vec<_> = self.levels.iter().map(|level| format!(">{level}s")).collect();
        let titles = ["round", ">moves", ">minimum", ">dead", ">no quorum"].into_iter();
        let table = Table::new(titles.chain(levels.iter().map(String::as_str)).chain([""]));
        table.rows(self.rounds.iter().map(|PlayedRound { name, outcome, .. }| {
            let report = outcome.report();
            let mut row = vec![
                Cell::new(name),
                Cell::new(outcome.moves()),
                Cell::optional(outcome.lower_bound()),
            ];
            row.extend([report.dead(), report.without_quorum()].map(|it| Cell::positive(it).bad()));
            let tolerated = self.levels.iter().map(|&level| report.tolerated(level));
            row.extend(
                tolerated.map(|losses| losses.map_or_else(|| Cell::new("-").bad(), Cell::new)),
            );
            row.push(Cell::new(Verdict::for_plan(outcome.verdict()).word));
            row
        }))
    }

    fn text(&self) -> String {
        if self.rounds.is_empty() {
            return "no rounds\n".to_owned();
        }
        let levels: Vec<_> = self.levels.iter().map(|level| format!("{level}s")).collect();
        format!(
            "{}\nminimum  a complete plan has at least this many moves\n\
             {}  how many can fail after the round without stopping a base\n",
            self.table(),
            levels.join(", "),
        )
    }

    fn section(&self) -> Section {
        let words = "Each picture shows the cluster after a round. The colours are explained below. A \
                     complete plan has at least as many moves as the column minimum shows. The columns \
                     from sites to volumes show how many can fail after the round without stopping a \
                     base.";
        let mut table = self.table();
        let off = self.rounds.iter().map(|it| Cell::optional(it.outcome.report().outside_band()));
        table.push_column(">replicas outside bands", off);
        let section = Section::new("Rounds", words).table("Rounds", table).text(self.text());
        self.rounds.iter().fold(section, |section, PlayedRound { name, outcome, .. }| {
            let caption = format!("{name}: {}", plural(outcome.moves(), "move"));
            section.figure(&caption, &Miniature::new(outcome.report()))
        })
    }
}
