//! Reports. Each command describes its result once, as a [`Report`]. This file prints it as text or
//! JSON, and `html/` shows it as a web page.

mod assessment;
mod cluster;
mod copies;
mod data;
mod facts;
mod html;
mod loads;
mod outage;
mod price;
mod problems;
mod purpose;
mod review;
mod room;
mod sentences;
mod summary;
mod table;
mod verdict;
mod worst;

use std::{fmt, iter};

use meta0::reports::{Breach, BreachKind};
use meta0::{CheckReport, Level, Plan, Topology};
use serde::Serialize;

pub(crate) use self::assessment::Assessment;
pub(crate) use self::cluster::{ClusterView, Snapshot, Tables};
pub(crate) use self::copies::Copies;
pub(crate) use self::data::{Data, transfer_text};
pub(crate) use self::html::{Chart, Miniature};
use self::html::{Page, Picture};
pub(crate) use self::price::load_change;
pub(crate) use self::purpose::loss_title;
pub(crate) use self::review::ReviewKeys;
pub(crate) use self::room::{Mention, RoomChange};
pub(crate) use self::sentences::{
    Risk, kept_data, max_load_text, minimum, rules_lines, survived_losses, weights_text, worst_harm,
};
pub(crate) use self::summary::{Fact, Medium};
pub(crate) use self::table::{Cell, Table};
pub(crate) use self::verdict::Verdict;
pub(crate) use self::worst::{Worst, losses_table, outlive_hint};
use crate::args::{Format, PageArgs};
use crate::failure::Failure;
use crate::notes::plan::first_line_text;
use crate::output::{SOURCE, Staged, is_quiet, print_json, print_text};
use crate::system::terminal::wrap;
use crate::text::note::{Note, Role, Severity};
use crate::text::selection::{Detail, Selection};
use crate::text::words::escaped;

/// The number of services above which a report shortens its tables.
pub(crate) const WIDE: usize = 32;

/// The result of a command. The text has its parts in the order of the fields.
#[derive(Debug)]
pub(crate) struct Report<'a> {
    command: &'static str,
    verdict: Verdict,
    /// The first lines, each with its newline: the verdict with the fact that matters most, and
    /// what the command has done. A short report has nothing else.
    pub(crate) head: String,
    /// The title of the page, if the command knows what changes.
    pub(crate) title: Option<String>,
    /// The first lines of the page, if they differ.
    pub(crate) page_head: Option<String>,
    /// The findings with their hints, the most important first.
    pub(crate) notes: Vec<Note>,
    /// How much of the notes the text has.
    pub(crate) detail: Detail,
    /// Whether advice was left unplanned, since the short text wouldn't show it.
    pub(crate) lacks_advice: bool,
    /// The lines about written files and the next command. A page leaves them out.
    pub(crate) outcome: Vec<String>,
    /// The risks that a page draws, each after the words that say when it applies.
    pub(crate) risks: Vec<(&'static str, Risk)>,
    pub(crate) facts: Vec<Fact>,
    pub(crate) sections: Vec<Section>,
    pub(crate) cluster: Option<ClusterView<'a>>,
    /// The notes that only the JSON has, since a run has printed them before it began.
    pub(crate) earlier_notes: Vec<Note>,
    /// Whether `--quiet` prints the problems too, as for a run. It always prints the warnings.
    pub(crate) insists: bool,
}

impl Report<'_> {
    pub(crate) fn new(command: &'static str, verdict: Verdict, head: String) -> Self {
        Self {
            command,
            verdict,
            head,
            title: None,
            page_head: None,
            notes: Vec::new(),
            detail: Detail::All,
            lacks_advice: false,
            outcome: Vec::new(),
            risks: Vec::new(),
            facts: Vec::new(),
            sections: Vec::new(),
            cluster: None,
            earlier_notes: Vec::new(),
            insists: false,
        }
    }

    /// Adds what looks like a mistake in the input. It comes first, since it may be the cause of
    /// all other findings.
    pub(crate) fn warnings(mut self, warnings: &[Note]) -> Self {
        self.notes.splice(..0, warnings.iter().map(|note| note.clone().warning()));
        self
    }

    /// Adds a warning that matters more than all else. It replaces the head, with `detail` below it.
    pub(crate) fn led_by(mut self, warning: Note, detail: &str) -> Self {
        self.verdict = self.verdict.with_but();
        self.head = format!("{} {}\n{detail}", self.verdict, escaped(&first_line_text(&warning)));
        self.warnings(&[warning])
    }

    pub(crate) fn notes(mut self, notes: impl IntoIterator<Item = Note>) -> Self {
        self.notes.extend(notes);
        self
    }

    pub(crate) fn detail(self, detail: Detail) -> Self {
        Self { detail, ..self }
    }

    /// For `--strict`: a warning or a problem gives exit status 1. Call this after the last note is added.
    pub(crate) fn strict(mut self) -> Self {
        let is_serious = |note: &Note| note.severity != Severity::Note;
        if !self.verdict.passes_strict || self.notes.iter().any(is_serious) {
            self.verdict = self.verdict.failing();
        }
        self
    }

    /// Whether the exit status is 0.
    pub(crate) fn passes(&self) -> bool {
        self.verdict.is_ok()
    }

    /// The first problem or warning, if the command itself has found its result `OK`.
    fn objection(&self) -> Option<&Note> {
        if !self.verdict.is_plain_ok() {
            return None;
        }
        self.notes.iter().find(|note| note.role == Role::Finding && note.severity != Severity::Note)
    }

    /// The verdict, which is no plain `OK` if there is an objection.
    fn verdict(&self) -> Verdict {
        if self.objection().is_some() { self.verdict.with_but() } else { self.verdict }
    }

    /// A head whose plain `OK` has given way to a line with the [objection](Self::objection).
    fn with_objection(&self, head: &str) -> String {
        let rest = head.strip_prefix(&format!("{}: ", self.verdict));
        let (Some(objection), Some(rest)) = (self.objection(), rest) else {
            return head.to_owned();
        };
        format!("{} {}\n{rest}", self.verdict(), escaped(&first_line_text(objection)))
    }

    /// The report as text.
    pub(crate) fn text(&self) -> String {
        let mut outcome = String::new();
        for lines in self.outcome.iter().filter(|lines| !lines.is_empty()) {
            outcome.push_str(lines);
            outcome.push('\n');
        }

        // The outcome has no paragraph of its own: it ends that of the notes, or else the head.
        let mut selection = Selection::new(&self.findings(), self.detail);
        if self.lacks_advice {
            selection = selection.without_advice();
        }
        let ending = selection.text() + &outcome;
        let head = self.with_objection(&self.head);
        let mut paragraphs =
            if selection.notes.is_empty() { vec![head + &ending] } else { vec![head, ending] };
        let facts = self.facts_for(Medium::Text).into_iter().map(|fact| fact.to_string() + "\n");
        paragraphs.push(facts.collect());
        paragraphs.extend(self.sections.iter().map(Section::to_text));
        if let Some(cluster) = &self.cluster {
            paragraphs.extend(cluster.paragraphs());
        }

        paragraphs.retain(|paragraph| !paragraph.is_empty());
        paragraphs.join("\n")
    }

    fn findings(&self) -> Vec<Note> {
        self.notes.iter().filter(|note| note.role != Role::Fact).cloned().collect()
    }

    fn facts_for(&self, medium: Medium) -> Vec<Fact> {
        summary::summary(&self.facts, &self.notes, medium)
    }

    /// The report as one line of JSON. `keys` is an object with the keys of the command.
    pub(crate) fn json(&self, keys: &impl Serialize) -> impl Serialize {
        #[derive(Serialize)]
        struct Json<'a, T> {
            command: &'a str,
            #[serde(flatten)]
            verdict: Verdict,
            #[serde(flatten)]
            keys: T,
            #[serde(skip_serializing_if = "Option::is_none")]
            input: Option<&'a String>,
            notes: Vec<&'a Note>,
        }

        let command = self.command;
        let verdict = self.verdict();
        let notes = self.earlier_notes.iter().chain(&self.notes).collect();
        Json { command, verdict, keys, input: SOURCE.get(), notes }
    }

    /// Prints the report, with these `keys` if it is JSON. Returns the verdict.
    pub(crate) fn print(
        &self,
        keys: &impl Serialize,
        format: Format,
        to_stderr: bool,
    ) -> Result<Verdict, Failure> {
        if is_quiet() {
            let mut notes = self.notes.clone();
            notes.retain(|note| self.is_printed_when_quiet(note));
            print_text(&wrap(Selection::new(&notes, self.detail).text(), true), true)?;
        } else if format == Format::Json {
            print_json(&self.json(keys), to_stderr)?;
        } else {
            let mut text = self.text();
            if let Some(source) = SOURCE.get() {
                text = format!("{text}\ninput: {source}\n");
            }
            print_text(&wrap(text, to_stderr), to_stderr)?;
        }
        Ok(self.verdict)
    }

    fn is_printed_when_quiet(&self, note: &Note) -> bool {
        note.is_warning() || (self.insists && note.severity == Severity::Problem)
    }

    /// The title for a plan that fills new services or empties old ones.
    fn purpose(&self) -> Option<String> {
        if !matches!(self.command, "rebalance" | "decommission" | "replace") {
            return None;
        }
        let view = self.cluster.as_ref()?;
        let before = view.earlier.first()?;
        let (_, topology) = view.latest.placement;
        purpose::title(topology, before.check, view.latest.check)
    }

    /// Adds the page and its picture to the output files, if the user named files for them.
    pub(crate) fn stage_page<'b>(
        &self,
        args: &'b PageArgs,
        files: &mut Staged<'b>,
    ) -> Result<(), Failure> {
        if !args.is_requested() {
            return Ok(());
        }
        let cluster_sections = self.cluster.as_ref().map_or_default(ClusterView::sections);
        let page = Page::new(self, cluster_sections, args);
        files.add("page", args.html.as_ref(), |out| page.write_html(out))?;
        files.add("picture", args.svg.as_ref(), |out| page.write_svg(out))
    }

    /// Prints the report and writes its page, for a command that has no other files.
    pub(crate) fn publish(
        self,
        keys: &impl Serialize,
        format: Format,
        page: &PageArgs,
    ) -> Result<Verdict, Failure> {
        self.publish_with(keys, format, page, Staged::default())
    }

    /// Prints the report, and writes its page together with other `files`.
    pub(crate) fn publish_with<'b>(
        mut self,
        keys: &impl Serialize,
        format: Format,
        page: &'b PageArgs,
        mut files: Staged<'b>,
    ) -> Result<Verdict, Failure> {
        self.stage_page(page, &mut files)?;
        self.outcome.push(files.describe(""));
        self.print_and_commit(keys, format, files)
    }

    /// Prints the report, with the notes about its files. Then gives the files their names.
    pub(crate) fn print_and_commit(
        mut self,
        keys: &impl Serialize,
        format: Format,
        files: Staged<'_>,
    ) -> Result<Verdict, Failure> {
        self.notes.extend_from_slice(&files.notes);
        let to_stderr = files.use_stdout();
        files.commit()?;
        self.print(keys, format, to_stderr)?;
        Ok(self.verdict)
    }
}

/// An object as one line of JSON.
pub(crate) fn to_line(object: &impl Serialize) -> String {
    serde_json::to_string(object).expect("numbers and strings under known keys") + "\n"
}

/// A part of a report below its facts. The text shows its tables. A page also shows its title, its
/// explanation and its figures.
#[derive(Debug, Default)]
pub(crate) struct Section {
    /// `None` if only the text has the section.
    title: Option<&'static str>,
    explanation: &'static str,
    pictures: Vec<Picture>,
    /// The caption and the SVG of each figure.
    figures: Vec<(Option<String>, String)>,
    /// The tables with their captions.
    tables: Vec<(String, Table)>,
    /// What the text shows in place of the tables.
    text: Option<String>,
    /// Whether a page has room for two such sections side by side.
    is_narrow: bool,
}

impl Section {
    pub(crate) fn new(title: &'static str, explanation: &'static str) -> Self {
        Self { title: Some(title), explanation, ..Self::default() }
    }

    /// Lines that only the text has.
    pub(crate) fn plain(text: impl Into<String>) -> Self {
        Self::default().text(text.into())
    }

    /// Adds a table, unless it has no rows.
    pub(crate) fn table(mut self, caption: impl Into<String>, table: Table) -> Self {
        if table.has_rows() {
            self.tables.push((caption.into(), table));
        }
        self
    }

    pub(crate) fn figure(mut self, caption: Option<String>, svg: &impl fmt::Display) -> Self {
        self.figures.push((caption, svg.to_string()));
        self
    }

    /// Sets what the text shows in place of the tables, such as shorter ones.
    pub(crate) fn text(self, text: String) -> Self {
        Self { text: Some(text), ..self }
    }

    fn to_text(&self) -> String {
        if let Some(text) = &self.text {
            return text.clone();
        }
        let tables: Vec<_> = self.tables.iter().map(|(_, table)| table.to_string()).collect();
        tables.join("\n")
    }
}

/// A check of a cluster. After a change, also the check before it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Checks<'a> {
    pub(crate) topology: &'a Topology,
    pub(crate) before: Option<&'a CheckReport>,
    pub(crate) state: &'a CheckReport,
}

impl<'a> Checks<'a> {
    /// The kinds of breaches that either check has, each with the latest check that has examples of
    /// it.
    pub(crate) fn breaches(self) -> impl Iterator<Item = (BreachKind, &'a CheckReport)> {
        BreachKind::ALL.into_iter().filter_map(move |kind| {
            let mut latest_first = iter::once(self.state).chain(self.before);
            let check = latest_first.find(|check| check.count(kind) > 0)?;
            Some((kind, check))
        })
    }

    /// The word for the services that should be empty and aren't: `drained` if all of them are.
    pub(crate) fn unavailable_word(self) -> &'static str {
        let loads = self.before.unwrap_or(self.state).loads();
        let mut unavailable = loads.iter().filter(|load| !load.is_available() && load.load > 0);
        let first = unavailable.next();
        let are_drained =
            first.is_some_and(|load| load.drained) && unavailable.all(|load| load.drained);
        if are_drained { "drained" } else { "unavailable" }
    }

    /// The title of a kind of breaches.
    pub(crate) fn kind_name(self, kind: BreachKind) -> &'static str {
        if kind == BreachKind::Unavailable { self.unavailable_word() } else { kind.name() }
    }

    /// A breach as a sentence. The library counts drained services as unavailable.
    pub(crate) fn example(self, breach: &Breach) -> String {
        let loads = self.before.unwrap_or(self.state).loads();
        if let (BreachKind::Unavailable, [service]) = (breach.kind(), breach.services())
            && loads.iter().any(|load| load.drained && load.name() == service)
        {
            let base = breach.base().first_prefix();
            return format!("base {base} is on {}, which is drained", escaped(service));
        }
        breach.to_string()
    }
}

/// The keys that the JSON has for a plan.
#[derive(Debug, Serialize)]
pub(crate) struct PlanCounts {
    moves: usize,
    removals: usize,
    moved_bases: usize,
    multi_move_bases: usize,
    lower_bound: Option<usize>,
    minimal: bool,
    waves: usize,
}

impl PlanCounts {
    pub(crate) fn new(plan: &Plan) -> Self {
        Self::with_bound(plan, plan.lower_bound())
    }

    fn with_bound(plan: &Plan, lower_bound: Option<usize>) -> Self {
        Self {
            moves: plan.moves(),
            removals: plan.removals(),
            moved_bases: plan.moved_bases(),
            multi_move_bases: plan.multi_move_bases(),
            lower_bound,
            minimal: lower_bound == Some(plan.moves()),
            waves: plan.waves().len(),
        }
    }
}

/// The levels that are worth a table. The others have a single domain, the same domains as a
/// coarser level, or one service in each domain.
pub(crate) fn distinct_levels(state: &CheckReport) -> impl Iterator<Item = Level> {
    let services = state.loads().iter().filter(|load| load.location.is_some()).count();
    let mut coarser_domains = 1;
    Level::ALL.into_iter().filter(move |&level| {
        let domains = state.domain_loads(level).len();
        let is_distinct = domains > coarser_domains && domains < services;
        coarser_domains = coarser_domains.max(domains);
        is_distinct
    })
}
