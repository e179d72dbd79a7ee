//! The lines of a list that are skipped, and the notes that name them.

use itertools::Itertools;

use super::cells::{Line, SEPARATORS, may_be_service, uncommented};
use crate::input::shortened;
use crate::text::note::Note;
use crate::text::words::first_n;

/// The maximum number of columns, or of ranges of lines, that a note names. It counts the others.
pub(super) const MAX_NAMES: usize = 100;

#[derive(Default)]
pub(super) struct Skipped<'a> {
    /// The lines that may be services.
    doubtful: Vec<Line<'a>>,
    /// The other lines above the header. They are part of the summary.
    titles: Vec<Line<'a>>,
    remarks: Vec<Line<'a>>,
    /// Whether a line below the header may have been a service.
    pub(super) has_rows: bool,
}

impl<'a> Skipped<'a> {
    /// Adds a line below the header. One that `is_whole` has all that a service needs, except its address.
    pub(super) fn add(&mut self, line: Line<'a>, is_whole: bool) {
        let is_doubtful = is_whole || may_be_service(line.text);
        self.has_rows |= is_doubtful;
        if is_doubtful { &mut self.doubtful } else { &mut self.remarks }.push(line);
    }

    pub(super) fn add_title(&mut self, line: Line<'a>) {
        let is_doubtful = may_be_service(line.text) && !line.text.starts_with('#');
        if is_doubtful { &mut self.doubtful } else { &mut self.titles }.push(line);
    }

    /// A first cell like `#12` can also be the number of a service.
    pub(super) fn add_comment(&mut self, line: Line<'a>) {
        let first_cell = line.text.split(SEPARATORS.map(char::from)).next().unwrap_or_default();
        let is_number = first_cell.trim_start_matches('#').parse::<u64>().is_ok();
        self.has_rows |= may_be_service(uncommented(line.text));
        if is_number { self.add(line, false) } else { self.add_remark(line) }
    }

    pub(super) fn add_remark(&mut self, line: Line<'a>) {
        self.remarks.push(line);
    }

    pub(super) fn into_notes(self) -> Vec<Note> {
        let hint = "write each service as a row below the header, and remove the other lines";
        let warning = text(self.doubtful, ", but may stand for services")
            .map(|text| Note::with_hint("lines", text, hint).warning());
        let remark = text(self.remarks, "").map(|text| Note::new("lines", text));
        let fact = text(self.titles, "").map(|text| Note::fact("lines", text));
        [warning, remark, fact].into_iter().flatten().collect()
    }
}

/// Names skipped lines, and shows the first. `None` if there is none.
fn text(mut lines: Vec<Line<'_>>, caveat: &str) -> Option<String> {
    lines.sort_unstable_by_key(|line| line.number);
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
