//! The lines of a text, their cells, and the error that names a line.

use csv::StringRecord;

/// The characters between the cells of a table.
pub(super) const BARS: [char; 5] = ['|', '│', '┃', '║', '┆'];

/// The words that name a row of totals.
pub(super) const TOTALS: [&str; 10] = [
    "total", "totals", "subtotal", "sum", "count", "average", "summe", "gesamt", "somme", "totaal",
];

/// Why rows can't be read.
#[derive(Debug)]
pub(crate) struct RowsError {
    /// The number of the line, from 1.
    pub(crate) line: usize,
    /// The words after `line 3`.
    pub(crate) what: String,
    pub(crate) hints: Vec<String>,
}

impl RowsError {
    /// Adds a hint below the others.
    pub(super) fn hint(mut self, hint: impl Into<String>) -> Self {
        self.hints.push(hint.into());
        self
    }
}

/// A line without its end, and without the `>` of a quoted mail.
#[derive(Clone, Copy)]
pub(super) struct Line<'a> {
    /// From 1.
    pub(super) number: usize,
    pub(super) text: &'a str,
    /// The text of this line and of all below it.
    pub(super) onward: &'a str,
}

impl<'a> Line<'a> {
    pub(super) fn error(self, what: impl Into<String>) -> RowsError {
        RowsError { line: self.number, what: what.into(), hints: Vec::new() }
    }

    pub(super) fn too_large(self, max_bytes: usize) -> RowsError {
        self.error(format!("makes the list larger than the limit of {} MB", max_bytes / 1_000_000))
            .hint("remove the rows and columns that are not needed")
    }

    pub(super) fn wrapped(self) -> RowsError {
        self.error("continues the line above: the table is wrapped").hint(
            "`openio cluster list meta1 -f csv > services.csv` saves a list that is never wrapped",
        )
    }

    pub(super) fn has_bars(self) -> bool {
        self.text.contains(BARS)
    }

    /// Whether this is an empty row, a code fence or a border.
    pub(super) fn is_empty(self) -> bool {
        is_drawing(self.text)
    }

    /// The border of a table. A log has its time stamp before it.
    pub(super) fn border(self) -> Option<&'a str> {
        let start = if self.is_empty() { 0 } else { self.text.find("+-").or(self.corner())? };
        let (margin, border) = self.text.split_at(start);
        let has_stroke = ["--", "==", "─", "━", "═"].iter().any(|stroke| border.contains(stroke));
        let is_border = has_stroke && is_drawing(border) && !margin.trim_start().starts_with(BARS);
        is_border.then(|| border.trim())
    }

    fn corner(self) -> Option<usize> {
        self.text.find(is_box_drawing)
    }
}

pub(super) fn is_box_drawing(letter: char) -> bool {
    ('\u{2500}'..='\u{257F}').contains(&letter)
}

fn is_drawing(text: &str) -> bool {
    let is_drawn = |letter| is_blank(letter) || is_box_drawing(letter);
    text.chars().all(|letter| is_drawn(letter) || "+-=|:,;_~`\"}".contains(letter))
}

/// White space, also of no width. Joined files have byte order marks in their middle.
pub(super) fn is_blank(letter: char) -> bool {
    letter.is_whitespace() || matches!(letter, '\u{FEFF}' | '\u{200B}')
}

/// Whether a text begins with the mark of a comment, or is struck out.
pub(super) fn is_comment(text: &str) -> bool {
    let is_failed_formula = ["#N/A", "#REF!", "#VALUE!", "#NAME?", "#DIV/0!"].contains(&text);
    let marks = ["#", "//", "/*", "-- ", "<!--", "~~"];
    !is_failed_formula && marks.iter().any(|mark| text.starts_with(mark))
}

/// The lines of a text that aren't blank. A line ends with LF, CRLF or CR.
#[derive(Clone)]
pub(super) struct Lines<'a> {
    rest: &'a str,
    number: usize,
}

impl<'a> Lines<'a> {
    pub(super) const fn new(text: &'a str) -> Self {
        Self { rest: text, number: 0 }
    }
}

impl<'a> Iterator for Lines<'a> {
    type Item = Line<'a>;

    fn next(&mut self) -> Option<Line<'a>> {
        while !self.rest.is_empty() {
            let onward = self.rest.trim_start_matches(['>', ' ', '\u{A0}', '\u{FEFF}']);
            let end = onward.bytes().position(|byte| matches!(byte, b'\n' | b'\r'));
            let (text, below) = onward.split_at(end.unwrap_or(onward.len()));
            self.rest = below.strip_prefix("\r\n").or(below.get(1..)).unwrap_or_default();
            self.number += 1;
            if !text.is_empty() {
                return Some(Line { number: self.number, text, onward });
            }
        }
        None
    }
}

/// A line and its cells, without the white space around each.
pub(super) struct Row<'a> {
    pub(super) line: Line<'a>,
    pub(super) cells: StringRecord,
}

impl Row<'_> {
    /// Empty if the row is too short.
    pub(super) fn cell(&self, index: usize) -> &str {
        self.cells.get(index).unwrap_or_default()
    }

    pub(super) fn filled(&self) -> impl Iterator<Item = &str> {
        self.cells.iter().filter(|cell| !cell.is_empty())
    }

    /// The number of cells up to the last one with a text.
    pub(super) fn width(&self) -> usize {
        self.cells.len() - self.cells.iter().rev().take_while(|cell| cell.is_empty()).count()
    }

    pub(super) fn is_total(&self) -> bool {
        let mut words = self.filled().flat_map(|cell| cell.split([' ', ':']));
        words.any(|word| is_one_of(word, &TOTALS))
    }
}

/// Whether a word is in a list, in any letter case.
pub(super) fn is_one_of(word: &str, words: &[&str]) -> bool {
    words.iter().any(|other| other.eq_ignore_ascii_case(word))
}
