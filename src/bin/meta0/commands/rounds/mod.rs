//! Plays the rounds of `meta0 grow` and `meta0 scenario`, and reports their results.

pub(super) mod grow;
pub(super) mod scenario;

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
pub(crate) struct NamedRound {
    name: String,
    round: Round,
    expected: ExpectedOutcome,
}

/// A scenario with its rounds, as [`Scenario::of_files`] makes them.
pub(crate) fn prepare(
    rules: &RulesFile,
    files: &[RoundFile],
    cluster: &Cluster,
    mapping: Option<PrefixMapping>,
    dead: Dead,
) -> Result<(Scenario, Vec<NamedRound>), InputError> {
    let (mut scenario, rounds) =
        Scenario::of_files(rules, files, &cluster.topology, &cluster.list, mapping)?;
    if dead == Dead::Recreate {
        scenario = scenario.recreate_dead_bases();
    }
    let mut named = Vec::new();
    for (place, (round, file)) in rounds.into_iter().zip(files).enumerate() {
        named.push(NamedRound { name: file.title(place), round, expected: file.expect.clone() });
    }
    Ok((scenario, named))
}

/// Plays the rounds in turn. If the rules can't be satisfied in a round, that is an unexpected
/// result, and the next round still follows.
pub(crate) fn play(
    scenario: &mut Scenario,
    rounds: Vec<NamedRound>,
) -> Result<PlayedRounds, Failure> {
    let levels = named_levels(scenario.topology()).collect();
    let mut played = Vec::new();
    for NamedRound { name, round, expected } in rounds {
        let failed = |error| Failure::because(&name, &error);
        let (outcome, refused) = scenario.play_or_skip_plans(&round).map_err(failed)?;
        let mut missed = Vec::new();
        if let Some(error) = refused {
            missed.push(format!("the rules can't be satisfied: {error}"));
        }
        missed.extend(expected.differences(&outcome));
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

impl PlayedRound {
    /// What the last plan of the round leaves undone, if the mapping still has problems.
    fn shortfall(&self) -> Option<&Shortfall> {
        if self.outcome.report().is_clean() {
            return None;
        }
        self.outcome.plans().last()?.shortfall()
    }

    /// A note that names the round, and says a fact about it.
    fn note(&self, about: &'static str, fact: impl Into<String>) -> Note {
        // Alone, "now" would read as the state before any plan.
        let name = if self.name == "now" { "after a rebalance now" } else { &self.name };
        Note::new(about, name).because(fact)
    }

    /// The row of the table, with a column for each of these levels.
    fn row(&self, levels: &[Level]) -> Vec<Cell> {
        let Self { name, outcome, .. } = self;
        let report = outcome.report();
        let mut row = vec![
            Cell::new(name),
            Cell::new(outcome.moves()),
            Cell::optional(outcome.lower_bound()),
            Cell::positive(report.dead()).bad(),
            Cell::positive(report.without_quorum()).bad(),
        ];
        for &level in levels {
            row.push(match report.tolerated(level) {
                Some(losses) => Cell::new(losses),
                None => Cell::new("-").bad(),
            });
        }
        row.push(Cell::new(Verdict::for_plan(outcome.verdict()).word));
        row
    }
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
        let mut report = Report::new(command, self.verdict(), self.head())
            .notes(self.notes())
            .warnings(warnings);
        report.sections.push(self.section());
        report.cluster = self.rounds.last().map(|last| {
            let placement = (end.mapping(), end.topology());
            Snapshot::new("after the last round", last.outcome.report(), placement).into()
        });
        report.publish(self, format, page)
    }

    /// The first lines of the report: the verdict, the worst warning, and the state at the end.
    fn head(&self) -> String {
        let moves: usize = self.rounds.iter().map(|round| round.outcome.moves()).sum();
        let size = format!("{} and {}", plural(self.rounds.len(), "round"), plural(moves, "move"));
        let end_line = match self.rounds.last() {
            Some(last) => format!("after {size}, {}", self.end_text(last)),
            None => format!("after {size}"),
        };

        let verdict = self.verdict();
        let is_clean = self.rounds.last().is_none_or(|last| last.outcome.report().is_clean());
        match self.worst_warning() {
            Some((name, warning)) if verdict.is_ok() => {
                let first = fitting(format!("in the round \"{name}\", {warning}"), &warning.text);
                format!("{verdict}, BUT {first}\n{end_line}\n")
            }
            _ if verdict.is_ok() && !is_clean => format!("{verdict}, BUT {end_line}\n"),
            _ => format!("{verdict}: {end_line}\n"),
        }
    }

    /// What is most wrong after the `last` round.
    fn end_text(&self, last: &PlayedRound) -> String {
        let unexpected = self.rounds.iter().filter(|round| !round.missed.is_empty()).count();
        let state = last.outcome.report();
        if unexpected > 0 {
            format!("{} ended unexpectedly", plural(unexpected, "round"))
        } else if state.without_quorum() > 0 {
            format!("{} can't reach a quorum", plural(state.without_quorum(), "base"))
        } else if state.is_clean() {
            "every base is valid, every load is in its band".to_owned()
        } else {
            "the mapping has problems".to_owned()
        }
    }

    /// The worst warning of all rounds, with the name of its round. Among equals, it is the first.
    fn worst_warning(&self) -> Option<(String, &Drawback)> {
        let warnings = self.rounds.iter().flat_map(|round| {
            round.outcome.drawbacks().iter().map(move |drawback| (round, drawback))
        });
        let (round, warning) = warnings.min_by_key(|(_, drawback)| drawback.concern)?;
        Some((escaped(&round.name), warning))
    }

    /// The differences from the expected results, the warnings, and the work that is left.
    fn notes(&self) -> Vec<Note> {
        let mut problems = Vec::new();
        let mut others = Vec::new();
        for round in &self.rounds {
            for difference in &round.missed {
                problems.push(round.note("unexpected", difference).problem());
            }
            for warning in round.outcome.drawbacks() {
                others.push(round.note(warning.concern.name(), warning.to_string()).warning());
            }
            if let Some(shortfall) = round.shortfall() {
                others.push(round.note("unfinished", shortfall.to_string()));
            }
        }
        // The hint is the same for all warnings, so only the first warning gets it.
        if let Some(first) = others.iter_mut().find(|note| note.is_warning()) {
            let hint = "`meta0 rebalance` plans a single round, with hints for its warnings. Name \
                        new services with --add";
            first.hints.push(hint.into());
        }
        [problems, others].concat()
    }

    /// A row for each round.
    fn table(&self) -> Table {
        let levels: Vec<_> = self.levels.iter().map(|level| format!(">{level}s")).collect();
        let mut titles = vec!["round", ">moves", ">minimum", ">dead", ">no quorum"];
        titles.extend(levels.iter().map(String::as_str));
        // The column of the verdict has no title.
        titles.push("");
        Table::new(titles).rows(self.rounds.iter().map(|round| round.row(&self.levels)))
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
        let explanation = "Each picture shows the cluster after a round. The colours are explained \
            below. A complete plan has at least as many moves as the column minimum shows. The \
            columns from sites to volumes show how many can fail after the round without stopping \
            a base.";
        // Only the table of the page has this column.
        let mut table = self.table();
        let outside_band = self.rounds.iter().map(|round| round.outcome.report().outside_band());
        table.push_column(">replicas outside bands", outside_band.map(Cell::optional));

        let mut section =
            Section::new("Rounds", explanation).table("Rounds", table).text(self.text());
        for PlayedRound { name, outcome, .. } in &self.rounds {
            let caption = format!("{name}: {}", plural(outcome.moves(), "move"));
            section = section.figure(&caption, &Miniature::new(outcome.report()));
        }
        section
    }
}
