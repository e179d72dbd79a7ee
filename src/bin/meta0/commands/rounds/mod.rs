//! Plays the rounds of `meta0 grow` and `meta0 scenario`, and reports their results.

pub(super) mod grow;
pub(super) mod scenario;

use std::cmp::Reverse;

use meta0::Level;
use meta0::plans::Shortfall;
use meta0::questions::{Outcome, Round, RoundFile, Scenario};
use meta0::reports::UsableSpace;
use meta0::review::{Concern, Drawback};
use serde::Serialize;

use crate::args::{PageArgs, ReportArgs};
use crate::cluster::added::added_text;
use crate::cluster::topology::named_levels;
use crate::failure::Failure;
use crate::input::Placement;
use crate::notes::plan::{first_line_text, plain_note};
use crate::report::{
    Cell, Fact, Miniature, Report, RoomChange, Section, Snapshot, Table, Verdict, room_figure,
};
use crate::text::note::{KEEP_OPTIONS, Note};
use crate::text::selection::Detail;
use crate::text::words::{escaped, fitting, plural, repeated_option};

/// Where the rounds come from.
#[derive(Clone, Copy)]
pub(crate) enum Source<'a> {
    /// The steps of `grow`. A round without a step comes before them.
    Steps(&'a [String]),
    /// The file of `scenario`.
    File,
}

impl Source<'_> {
    const fn command(self) -> &'static str {
        match self {
            Self::Steps(_) => "grow",
            Self::File => "scenario",
        }
    }

    /// The words for the round at this place, if its name is too long.
    fn round_by_number(self, place: usize) -> String {
        match self {
            Self::Steps(_) if place == 0 => "before step 1".to_owned(),
            Self::Steps(_) => format!("in step {place}"),
            Self::File => format!("in round {}", place + 1),
        }
    }

    /// The hint for the warnings of the round at this place.
    fn hint(self, place: usize) -> String {
        let Self::Steps(steps) = self else {
            return "`meta0 rebalance` plans a single round, with hints for its warnings. Name new \
                    services with --add"
                .to_owned();
        };
        let added = repeated_option("--add", &steps[..place]);
        let command = format!("meta0 rebalance {added}");
        format!("`{}` plans this state at once, with hints{KEEP_OPTIONS}", command.trim_end())
    }
}

/// A warning or a larger loss, and the place of its round.
struct Warning<'a> {
    place: usize,
    drawback: &'a Drawback,
}

/// Plays the rounds in turn. If the rules can't be satisfied in a round, that is an unexpected
/// result, and the next round still follows.
pub(crate) fn play(
    scenario: &mut Scenario,
    rounds: &[Round],
    files: &[RoundFile],
) -> Result<PlayedRounds, Failure> {
    let levels = named_levels(scenario.topology()).collect();
    let mut played = Vec::new();
    for (place, (round, file)) in rounds.iter().zip(files).enumerate() {
        let name = file.title(place);
        let failed = |error| Failure::because(&name, &error);
        let (outcome, refused) = scenario.play_or_skip_plans(round).map_err(failed)?;
        let mut missed = Vec::new();
        if let Some(error) = refused {
            missed.push(format!("the rules can't be satisfied: {error}"));
        }
        missed.extend(file.expect.differences(&outcome));
        played.push(PlayedRound { name, outcome, missed, space: None });
    }
    Ok(PlayedRounds { levels, rounds: played, room: None, where_to_buy: Vec::new() })
}

#[derive(Debug, Serialize)]
pub(crate) struct PlayedRounds {
    /// The levels that the locations have before the first round.
    #[serde(skip)]
    levels: Vec<Level>,
    pub(crate) rounds: Vec<PlayedRound>,
    #[serde(flatten)]
    room: Option<RoomChange>,
    #[serde(skip)]
    where_to_buy: Vec<Note>,
}

#[derive(Debug, Serialize)]
pub(crate) struct PlayedRound {
    name: String,
    #[serde(flatten)]
    pub(crate) outcome: Outcome,
    /// The differences from the expected result.
    missed: Vec<String>,
    #[serde(rename = "space_after", skip_serializing_if = "Option::is_none")]
    space: Option<UsableSpace>,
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
            Cell::optional(self.space.map(room_figure)),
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
    /// Adds the room after each round, and the domains that limit it at the end, if the sizes are
    /// known. `end` is the cluster after the last round, so it has all services that join.
    pub(crate) fn add_room(&mut self, before: Snapshot<'_>, end: Placement<'_>) {
        for round in &mut self.rounds {
            round.space = Snapshot::new("", round.outcome.report(), end).sized_space();
        }
        let Some(check) = self.rounds.last().map(|last| last.outcome.report()) else { return };
        self.room = Snapshot::new("", check, end).room_since(Some(before));
        if self.room.and_then(RoomChange::line).is_none() {
            return;
        }

        let (mapping, topology) = end;
        let closed = check.loads().iter().filter(|load| !load.is_available());
        let open = topology.drained(&closed.filter_map(|load| load.service).collect::<Vec<_>>());
        self.where_to_buy =
            Drawback::of_shares(&open, mapping.digits(), check).iter().map(plain_note).collect();
    }

    /// `NOT OK` unless all rounds ended as expected.
    fn verdict(&self) -> Verdict {
        let has_warning = !self.warnings().is_empty();
        let is_clean = self.rounds.last().is_none_or(|last| last.outcome.report().is_clean());
        if self.rounds.iter().any(|round| !round.missed.is_empty()) {
            Verdict::NOT_OK
        } else if has_warning || !is_clean {
            Verdict::OK_BUT
        } else {
            Verdict::OK
        }
    }

    /// Prints the report, and writes its page. `end` is the cluster after the last round.
    pub(crate) fn report(
        &self,
        source: Source<'_>,
        mistakes: &[Note],
        list_notes: Vec<Note>,
        end: Placement<'_>,
        page: &PageArgs,
        args: ReportArgs,
    ) -> Result<Verdict, Failure> {
        let (mapping, topology) = end;
        let warnings = self.warnings();
        let before_end = warnings.first().filter(|worst| worst.place + 1 < self.rounds.len());
        let at_end = before_end.and_then(|worst| worst.drawback.recounted(mapping, topology));
        let mut head = self.head(source, warnings.first(), at_end.as_ref());
        head.extend(self.room.and_then(RoomChange::line));
        let mut report = Report::new(source.command(), self.verdict(), head)
            .notes(self.notes(source, &warnings))
            .notes(self.where_to_buy.clone())
            .warnings(mistakes)
            .notes(list_notes)
            .detail(Detail::by_option(args.all));
        if self.verdict().is_ok() && at_end.is_some() {
            report.outcome.push(self.end_line());
        }
        let last_check = self.rounds.last().map(|last| last.outcome.report());
        report.facts.extend(Fact::list("added", added_text(topology, last_check)));
        report.sections.push(self.section(page));
        report.cluster = self
            .rounds
            .last()
            .map(|last| Snapshot::new("after the last round", last.outcome.report(), end).into());
        report.publish(self, args.format, page)
    }

    /// The warnings of all rounds in their order, except that the worst comes first. Those about
    /// locations repeat in each round, so a report has them once, among the mistakes of its input.
    fn warnings(&self) -> Vec<Warning<'_>> {
        let mut warnings = Vec::new();
        for (place, round) in self.rounds.iter().enumerate() {
            let drawbacks = round.outcome.drawbacks().iter();
            let of_plans = drawbacks.filter(|drawback| drawback.concern != Concern::Location);
            warnings.extend(of_plans.map(|drawback| Warning { place, drawback }));
        }
        let rank = |warning: &Warning<'_>| {
            let Drawback { is_warning, relevance, concern, bases, .. } = *warning.drawback;
            (!is_warning, relevance, concern, Reverse(bases))
        };
        if let Some(worst) = (0..warnings.len()).min_by_key(|&place| rank(&warnings[place])) {
            warnings[..=worst].rotate_right(1);
        }
        warnings
    }

    /// The first lines of the report: the verdict, the `worst` warning, and the state at the end.
    /// `at_end` is what the loss of this warning does after the last round.
    fn head(
        &self,
        source: Source<'_>,
        worst: Option<&Warning<'_>>,
        at_end: Option<&Drawback>,
    ) -> String {
        let verdict = self.verdict();
        if verdict != Verdict::OK_BUT {
            return format!("{verdict}: {}\n", self.end_line());
        }
        let Some(Warning { place, drawback }) = worst else {
            return format!("{verdict} {}\n", self.end_line());
        };

        let warning = first_line_text(&plain_note(drawback));
        let by_name = format!("in the round \"{}\", {warning}", self.rounds[*place].name);
        let first = fitting(by_name, format!("{}, {warning}", source.round_by_number(*place)));
        let second = match at_end {
            Some(loss) => format!("after the last round, {loss}"),
            None => self.end_line(),
        };
        format!("{verdict} {}\n{second}\n", escaped(&first))
    }

    /// The size of all rounds, and the state after them.
    fn end_line(&self) -> String {
        let moves: usize = self.rounds.iter().map(|round| round.outcome.moves()).sum();
        let size = format!("{} and {}", plural(self.rounds.len(), "round"), plural(moves, "move"));
        match self.rounds.last() {
            Some(last) => format!("after {size}, {}", self.end_text(last)),
            None => format!("after {size}"),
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

    /// The differences from the expected results, the warnings, and the work that is left.
    fn notes(&self, source: Source<'_>, warnings: &[Warning<'_>]) -> Vec<Note> {
        let mut notes = Vec::new();
        for round in &self.rounds {
            for difference in &round.missed {
                notes.push(round.note("unexpected", difference).problem());
            }
        }
        for (rank, &Warning { place, drawback }) in warnings.iter().enumerate() {
            let note = self.rounds[place].note(drawback.concern.name(), &drawback.text);
            let note = if drawback.is_warning { note.warning() } else { note };
            let note = Note { relevance: drawback.relevance, ..note };
            let has_hint = rank == 0 && drawback.is_warning;
            notes.push(if has_hint { note.hint(source.hint(place)) } else { note });
        }
        for round in &self.rounds {
            notes.extend(round.shortfall().map(|left| round.note("unfinished", left.to_string())));
        }
        notes
    }

    /// A row for each round.
    fn table(&self) -> Table {
        let levels: Vec<_> = self.levels.iter().map(|level| format!(">{level}s")).collect();
        let mut titles = vec!["round", ">moves", ">minimum", ">room", ">dead", ">no quorum"];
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
        let room = self.rounds.iter().find_map(|round| round.space).map(|space| {
            let unit = space.unit.unwrap_or("weight units");
            format!("room  the room for data after the round, in {unit}\n")
        });
        format!(
            "{}\nminimum  a complete plan has at least this many moves\n{}\
             {}  how many can fail after the round without stopping a base\n",
            self.table(),
            room.unwrap_or_default(),
            levels.join(", "),
        )
    }

    fn section(&self, page: &PageArgs) -> Section {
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
        for PlayedRound { name, outcome, .. } in self.rounds.iter().filter(|_| page.is_requested())
        {
            let caption = format!("{name}: {}", plural(outcome.moves(), "move"));
            section = section.figure(Some(caption), &Miniature::new(outcome.report()));
        }
        section
    }
}
