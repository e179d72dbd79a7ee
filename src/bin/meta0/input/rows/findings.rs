//! What a report says about the lines and columns of a list.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use itertools::Itertools;
use meta0::{Level, Location};

use super::address::{USUAL_PORTS, has_row, is_address, is_placeholder, may_be_service};
use super::columns::Columns;
use super::ignored::{DomainSizes, Ignored};
use super::lines::{Line, Row, is_comment};
use super::location;
use super::names::normalized;
use crate::input::not_json::shortened;
use crate::text::note::Note;
use crate::text::words::first_n;

/// The maximum number of columns, or of ranges of lines, that a note names. It counts the others.
const MAX_NAMES: usize = 100;

#[derive(Default)]
pub(super) struct Findings<'a> {
    /// The skipped lines that may be services.
    doubtful: Vec<Line<'a>>,
    /// The skipped lines that look like titles, or like the stamps of a log. They are part of the summary.
    titles: Vec<Line<'a>>,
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
    /// Whether one of these lines has more than a plain second address.
    has_second_row: bool,
    sizes: DomainSizes,
    services: usize,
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

    pub(super) fn add_title(&mut self, line: Line<'a>) {
        self.titles.push(line);
    }

    pub(super) fn add_service(
        &mut self,
        columns: &Columns<'_>,
        row: &Row<'_>,
        address: &str,
        location: Option<&str>,
    ) {
        self.services += 1;
        if let Some(cell) = columns.hidden_row(row) {
            self.has_second_row |= !is_address(cell) && has_row(cell, &USUAL_PORTS);
            self.doubled.push(row.line.number);
        }
        let parts: Rc<[String]> = match location {
            Some(text) => text.splitn(Level::ALL.len(), '.').map(str::to_owned).collect(),
            None => Location::of_host(address).tokens().map(str::to_owned).collect(),
        };
        for length in 0..parts.len() {
            *self.sizes.entry(parts[..length].to_vec()).or_default() += 1;
        }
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
            let note = Note::new("cells", text);
            notes.push(if self.has_second_row { note.hint(hint).warning() } else { note });
        }
        if (1..self.services).contains(&self.unplaced.len()) {
            let lines = named_lines(&self.unplaced);
            let text = format!("a placeholder in the location counts as a failure domain: {lines}");
            notes.push(Note::with_hint("columns", text, "write the real location").warning());
        }

        let weight_from = weight_from.map(normalized);
        let mut labels = Vec::new();
        for column in self.ignored.values() {
            match column.warning(&self.sizes) {
                _ if weight_from == Some(normalized(&column.name)) => {}
                Some(warning) => notes.push(warning),
                None => labels.push(&column.label),
            }
        }
        notes.extend(skipped_text(self.remarks, "").map(|text| Note::new("lines", text)));
        notes.extend(skipped_text(self.titles, "").map(|text| Note::fact("lines", text)));
        for origin in &self.origins {
            notes.push(Note::fact("columns", format!("locations from {origin}")));
        }
        if !labels.is_empty() {
            let labels = first_n(MAX_NAMES, labels.iter());
            notes.push(Note::fact("columns", format!("ignored: {labels}")));
        }
        notes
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
