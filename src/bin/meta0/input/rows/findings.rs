//! What a report says about the lines and columns of a list.

use std::collections::{BTreeMap, BTreeSet};

use itertools::Itertools;

use super::address::{is_placeholder, may_be_service};
use super::columns::Columns;
use super::lines::{Line, Row, is_comment, is_one_of};
use super::location;
use super::names::{Topic, normalized};
use crate::input::not_json::shortened;
use crate::text::note::Note;
use crate::text::words::{first_n, first_names};

/// The maximum number of columns, or of ranges of lines, that a note names. It counts the others.
const MAX_NAMES: usize = 100;

/// States that make a warning even if all services have the same.
const BAD_STATES: [&str; 7] =
    ["offline", "down", "failed", "inactive", "maintenance", "retired", "decommissioned"];

#[derive(Default)]
pub(super) struct Findings<'a> {
    /// The skipped lines that may be services.
    doubtful: Vec<Line<'a>>,
    /// The other skipped lines.
    remarks: Vec<Line<'a>>,
    /// The columns of locations, in words.
    origins: BTreeSet<String>,
    /// The ignored columns, by their labels in lower case.
    ignored: BTreeMap<String, Ignored>,
    /// The lines with a placeholder in their location.
    unplaced: Vec<usize>,
    /// The lines that may have a second row.
    doubled: Vec<usize>,
    services: usize,
}

/// A column that has no meaning.
struct Ignored {
    name: String,
    label: String,
    topic: Topic,
    /// Its first few values, in lower case.
    values: BTreeSet<String>,
    /// Whether it says something that the locations don't.
    adds_to_location: bool,
    has_meta1: bool,
}

impl<'a> Findings<'a> {
    pub(super) fn skip(&mut self, line: Line<'a>) {
        let content = line.text.trim_matches(|letter: char| "[]()<>|,; \t".contains(letter));
        let is_omission = content.starts_with("...") || content.starts_with('…');

        self.skip_as(line, is_omission || (may_be_service(line.text) && !is_comment(line.text)));
    }

    pub(super) fn skip_as(&mut self, line: Line<'a>, is_doubtful: bool) {
        let lines = if is_doubtful { &mut self.doubtful } else { &mut self.remarks };
        lines.push(line);
    }

    pub(super) fn add_service(
        &mut self,
        columns: &Columns<'_>,
        row: &Row<'_>,
        location: Option<&str>,
    ) {
        self.services += 1;
        if columns.may_hide_row(row) {
            self.doubled.push(row.line.number);
        }
        let parts = location.map_or_else(Vec::new, |text| text.split('.').collect());
        if location.is_some() {
            self.origins.extend(location::origin(columns, row));
        }
        // A site can be named after North America.
        if parts.iter().any(|part| is_placeholder(part) && !part.eq_ignore_ascii_case("na")) {
            self.unplaced.push(row.line.number);
        }

        for index in columns.ignored().take_while(|&index| index < row.cells.len()) {
            let name = columns.name(index);
            if !name.is_empty() || !row.cell(index).is_empty() {
                let label = columns.label(index);
                let column = self.ignored.entry(label.to_lowercase());
                column.or_insert_with(|| Ignored::new(name, label)).add(row.cell(index), &parts);
            }
        }
    }

    /// The warnings come first.
    pub(super) fn into_notes(self, weight_from: Option<&str>) -> Vec<Note> {
        let mut notes = Vec::new();
        if let Some(text) = skipped_text(self.doubtful, ", but may stand for services") {
            let hint = "write each service as a row below the header, and remove the other lines";
            notes.push(Note::with_hint("lines", text, hint).warning());
        }
        // If most rows have a second address, it is a column of its own.
        if (1..=self.services.div_ceil(2)).contains(&self.doubled.len()) {
            let text =
                format!("{} of the list: a second address is skipped", named_lines(&self.doubled));
            let hint = "put each row on a line of its own, or remove the second address";
            notes.push(Note::with_hint("cells", text, hint).warning());
        }
        if (1..self.services).contains(&self.unplaced.len()) {
            let lines = named_lines(&self.unplaced);
            let text = format!("a placeholder in the location counts as a failure domain: {lines}");
            notes.push(Note::with_hint("columns", text, "write the real location").warning());
        }

        let weight_from = weight_from.map(normalized);
        let mut labels = Vec::new();
        for column in self.ignored.values() {
            match column.warning() {
                _ if weight_from == Some(normalized(&column.name)) => {}
                Some(warning) => notes.push(warning),
                None => labels.push(&column.label),
            }
        }
        notes.extend(skipped_text(self.remarks, "").map(|text| Note::new("lines", text)));
        for origin in &self.origins {
            notes.push(Note::new("columns", format!("locations are from the columns {origin}")));
        }
        if !labels.is_empty() {
            let labels = first_n(MAX_NAMES, labels.iter());
            notes.push(Note::new("columns", format!("ignored columns of the list: {labels}")));
        }
        notes
    }
}

impl Ignored {
    const MAX_VALUES: usize = 4;

    fn new(name: &str, label: String) -> Self {
        Self {
            name: name.to_owned(),
            label,
            topic: Topic::of(name),
            values: BTreeSet::new(),
            adds_to_location: false,
            has_meta1: false,
        }
    }

    /// Adds the cell of a service whose location has these parts.
    fn add(&mut self, cell: &str, parts: &[&str]) {
        if self.values.len() < Self::MAX_VALUES {
            self.values.insert(shortened(cell).to_lowercase());
        }
        self.has_meta1 |= cell.eq_ignore_ascii_case("meta1");
        // A location with two parts has a host, whatever it calls it. So has that of an address.
        let has_host = self.topic == Topic::Host && parts.len() != 1;
        self.adds_to_location |= !has_host && !cell.is_empty() && !is_one_of(cell, parts);
    }

    /// A warning if the column may tell services apart in a way that matters.
    fn warning(&self) -> Option<Note> {
        let differs = self.values.len() > 1;
        let has_bad_state = self.values.iter().any(|value| is_one_of(value, &BAD_STATES));
        let (subject, hint) = match self.topic {
            Topic::Domain | Topic::Host if differs && self.adds_to_location => (
                "a location",
                "if its services can fail together, move its values into the location: \
                 the columns site, rack and host, or the column location",
            ),
            _ if has_bad_state || (differs && self.topic == Topic::State) => (
                "a state",
                "replace it with a column up, which is false for services that are down",
            ),
            _ if differs && self.has_meta1 => {
                ("a type of service", "rename it to type, so that only its rows with meta1 count")
            }
            _ => return None,
        };
        let values = first_names(self.values.iter().map(|value| format!("{value:?}")));
        let text = format!("the column {} is ignored, but looks like {subject}", self.label);
        Some(
            Note::with_hint("columns", text, hint)
                .because(values)
                .hint("if it doesn't matter, remove it")
                .warning(),
        )
    }
}

/// Names skipped lines, and shows the first. `None` if there is none.
fn skipped_text(mut lines: Vec<Line<'_>>, caveat: &str) -> Option<String> {
    lines.sort_by_key(|line| line.number);
    let first = shortened(lines.first()?.text);
    let named = named_lines(&lines.iter().map(|line| line.number).collect_vec());
    Some(match lines.len() {
        1 => format!("{named} of the list is skipped{caveat}: {first:?}"),
        _ => format!("{named} of the list are skipped{caveat}; the first is {first:?}"),
    })
}

/// `line 3`, or `lines 3, 7-9`.
fn named_lines(ascending: &[usize]) -> String {
    let runs = ascending.chunk_by(|above, below| above + 1 == *below);
    let range = |run: &[usize]| run.first().into_iter().chain(run.last()).dedup().join("-");
    let noun = if ascending.len() == 1 { "line" } else { "lines" };
    format!("{noun} {}", first_n(MAX_NAMES, runs.collect_vec().into_iter().map(range)))
}
