//! The report about the rounds of `meta0 grow` and `meta0 scenario`.

pub(super) mod grow;
mod played;
pub(super) mod scenario;

use std::cmp::Reverse;

use meta0::CheckReport;
use meta0::reports::UsableSpace;
use meta0::review::{Concern, Drawback};

use self::played::{PlayedRound, PlayedRounds, play};
use crate::args::{PageArgs, ReportArgs};
use crate::cluster::added::added_text;
use crate::failure::Failure;
use crate::input::Placement;
use crate::notes::plan::{first_line_text, plain_note};
use crate::output::{Staged, StagedFolder};
use crate::report::{Cell, Fact, Report, RoomChange, Section, Snapshot, Table, Verdict};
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

impl PlayedRound {
    /// A note that names the round, and says a fact about it.
    fn note(&self, about: &'static str, fact: impl Into<String>) -> Note {
        Note::new(about, format!("{}, {}", self.when(), fact.into()))
    }

    /// The words for this round. One without a name is called `round 2`.
    fn when(&self) -> String {
        let name = &self.name;
        if name.starts_with("round ") {
            format!("in {name}")
        } else {
            format!("in the round \"{name}\"")
        }
    }

    /// The row of the table.
    fn row(&self) -> Vec<Cell> {
        let mut row = vec![
            Cell::new(&self.name),
            Cell::new(self.moves),
            Cell::optional(self.lower_bound),
            Cell::optional(self.space.as_ref().map(UsableSpace::room_size)),
            Cell::positive(self.dead).bad(),
            Cell::positive(self.without_quorum).bad(),
        ];
        for losses in &self.tolerated {
            row.push(losses.map_or_else(|| Cell::new("-").bad(), Cell::new));
        }
        row.push(Cell::new(Verdict::for_plan(self.verdict).word));
        row
    }
}

impl PlayedRounds {
    /// Adds the change of the room, and the domains that limit it at the end, if the sizes are known. `end` is
    /// the cluster after the last round.
    fn add_room(&mut self, before: Snapshot<'_>, end: Placement<'_>) {
        let Some(check) = &self.last_check else { return };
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
        let is_clean = self.last_check.as_ref().is_none_or(CheckReport::is_clean);
        if self.rounds.iter().any(|round| !round.missed.is_empty()) {
            Verdict::NOT_OK
        } else if has_warning || !is_clean {
            Verdict::OK_BUT
        } else {
            Verdict::OK
        }
    }

    /// Prints the report, and writes its page and `plans`. `end` is the cluster after the last round.
    fn report(
        &self,
        source: Source<'_>,
        mistakes: &[Note],
        list_notes: Vec<Note>,
        end: Placement<'_>,
        (page, args): (&PageArgs, ReportArgs),
        plans: Option<StagedFolder>,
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
        if let Source::Steps(steps) = source {
            report.title = Some(format!("The cluster grows in {}", plural(steps.len(), "step")));
        }
        let last_check = self.last_check.as_ref();
        report.facts.extend(Fact::list("added", added_text(topology, last_check)));
        report.sections.push(self.section());
        report.cluster =
            last_check.map(|check| Snapshot::new("after the last round", check, end).into());

        let mut files = Staged::default();
        files.folder = plans.map(StagedFolder::place).transpose()?;
        report.publish_with(self, args.format, page, files)
    }

    /// The warnings of all rounds in their order, except that the worst comes first. Those about
    /// locations repeat in each round, so a report has them once, among the mistakes of its input.
    fn warnings(&self) -> Vec<Warning<'_>> {
        let mut warnings = Vec::new();
        for (place, round) in self.rounds.iter().enumerate() {
            let drawbacks = round.drawbacks.iter();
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
        let by_name = format!("{}, {warning}", self.rounds[*place].when());
        let first = fitting(by_name, format!("{}, {warning}", source.round_by_number(*place)));
        let second = match at_end {
            Some(loss) => format!("after the last round, {loss}"),
            None => self.end_line(),
        };
        format!("{verdict} {}\n{second}\n", escaped(&first))
    }

    /// The size of all rounds, and the state after them.
    fn end_line(&self) -> String {
        let moves: usize = self.rounds.iter().map(|round| round.moves).sum();
        let size = format!("{} and {}", plural(self.rounds.len(), "round"), plural(moves, "move"));
        match &self.last_check {
            Some(state) => format!("after {size}, {}", self.end_text(state)),
            None => format!("after {size}"),
        }
    }

    /// What is most wrong in the `state` after the last round.
    fn end_text(&self, state: &CheckReport) -> String {
        let unexpected = self.rounds.iter().filter(|round| !round.missed.is_empty()).count();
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
            notes.extend(round.shortfall.as_ref().map(|left| round.note("unfinished", left)));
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
        Table::new(titles).rows(self.rounds.iter().map(PlayedRound::row))
    }

    fn text(&self) -> String {
        if self.rounds.is_empty() {
            return "no rounds\n".to_owned();
        }
        let levels: Vec<_> = self.levels.iter().map(|level| format!("{level}s")).collect();
        let room = self.rounds.iter().find_map(|round| round.space).map(|space| {
            let unit = if space.unit.is_some() { "" } else { ", in weight units" };
            format!("room  the room for data after the round{unit}\n")
        });
        format!(
            "{}\nminimum  a complete plan has at least this many moves\n{}\
             {}  how many can fail after the round without stopping a base\n",
            self.table(),
            room.unwrap_or_default(),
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
        let outside_band = self.rounds.iter().map(|round| round.outside_band);
        table.push_column(">replicas outside bands", outside_band.map(Cell::optional));

        let mut section =
            Section::new("Rounds", explanation).table("Rounds", table).text(self.text());
        for PlayedRound { name, moves, picture, .. } in &self.rounds {
            if let Some(picture) = picture {
                section =
                    section.figure(Some(format!("{name}: {}", plural(*moves, "move"))), picture);
            }
        }
        section
    }
}
