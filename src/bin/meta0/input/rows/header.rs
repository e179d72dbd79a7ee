//! Finds the header: the first line that names a column for the address, unless another such line follows
//! before any row.

use std::cmp::Reverse;

use super::RowsError;
use super::cells::{
    Line, SEPARATORS, has_corner, is_blank, is_comment, is_drawing, may_be_service, split,
};
use super::columns::{Meaning, known_names};
use super::skipped::Skipped;
use crate::text::words::grouped;

/// The header has to end within this number of bytes.
pub(super) const MAX_HEADER_END: usize = 64 << 10;

pub(super) struct Header<'a> {
    pub(super) line: Line<'a>,
    /// The text from the header on.
    pub(super) rest: &'a str,
    pub(super) separator: u8,
    /// Whether the line above is the top border of a table.
    pub(super) is_framed: bool,
}

impl<'a> Header<'a> {
    /// Finds the header of a text whose lines end with LF, and adds the lines above it to `skipped`.
    pub(super) fn find(
        text: &'a str,
        skipped: &mut Skipped<'a>,
    ) -> Result<Option<Self>, RowsError> {
        let mut found: Option<Self> = None;
        let mut lines: Vec<Line<'_>> = Vec::new();
        let mut start = 0;
        let mut joined_end = 0;
        for (number, line) in (1..).zip(text.split('\n')) {
            let line = Line { number, text: line };
            let rest = &text[start..];
            if start + line.text.len() > MAX_HEADER_END {
                break;
            }
            // The further lines of a header belong to it.
            if start >= joined_end {
                let whole = with_quoted_lines(line.text, rest, MAX_HEADER_END - start);
                let separator = separator_of(whole).or_else(|| separator_of(line.text));
                if let Some(separator) = separator
                    && found.as_ref().is_none_or(|old| old.yields_to(line.text, separator))
                {
                    let is_framed = lines.last().is_some_and(|above| is_top_border(above.text));
                    found = Some(Self { line, rest, separator, is_framed });
                    joined_end = start + whole.len();
                } else if found.as_ref().is_some_and(|header| header.has_row(line.text)) {
                    break;
                }
            }
            lines.push(line);
            start += line.text.len() + 1;
        }

        let Some(header) = found else {
            return absence_error(&lines, text).map_or(Ok(None), Err);
        };
        let titles = lines[..header.line.number - 1].iter().filter(|line| !is_drawing(line.text));
        titles.for_each(|&line| skipped.add_title(line));
        Ok(Some(header))
    }

    /// Whether a later line with names of columns takes the place of this one. A comment on a header doesn't.
    fn yields_to(&self, later: &str, separator: u8) -> bool {
        let is_comment = |line: &str| is_comment(line.trim_start_matches(is_blank));
        if is_comment(self.line.text) {
            return later != self.line.text;
        }
        // Rows that fit both lines could be read by the wrong names. So this line then yields only if it
        // begins like a title or a prompt.
        let mut cells = split(self.line.text, self.separator);
        let has_same_shape =
            separator == self.separator && cells.clone().count() == split(later, separator).count();
        let first = cells.next().unwrap_or_default();
        let is_sentence = first.contains(' ') && Meaning::of_any(first).is_none();
        !is_comment(later) && later != self.line.text && (is_sentence || !has_same_shape)
    }

    /// Whether a line can be a row below this header, or a row that was made a comment.
    fn has_row(&self, line: &str) -> bool {
        let width = |line| split(line, self.separator).count();
        let is_text = !is_drawing(line) && !is_comment(line.trim_start_matches(is_blank));
        may_be_service(line) || (is_text && width(line) >= width(self.line.text))
    }
}

fn is_top_border(line: &str) -> bool {
    let line = line.trim_matches(is_blank);
    is_drawing(line) && (has_corner(line) || line.starts_with("|-"))
}

/// The line at the start of `rest`, with the further lines of its cells in quotes, within `max_len` bytes.
fn with_quoted_lines<'a>(line: &'a str, rest: &'a str, max_len: usize) -> &'a str {
    let opens_quote = |line: &str| line.matches('"').count() % 2 == 1;
    let mut cells = line.split(SEPARATORS.map(char::from));
    if !opens_quote(line) || !cells.any(|cell| cell.starts_with('"')) {
        return line;
    }
    let mut end = line.len();
    for further in rest.split('\n').skip(1) {
        end += 1 + further.len();
        if end > max_len {
            break;
        }
        if opens_quote(further) {
            return &rest[..end];
        }
    }
    line
}

/// If a line is a header, the separator that gives it the most known names.
pub(super) fn separator_of(line: &str) -> Option<u8> {
    let names = |separator: &u8| known_names(split(line, *separator));
    let best = SEPARATORS.into_iter().min_by_key(|separator| Reverse(names(separator)));
    best.filter(|best| names(best).is_some())
}

/// Why none of the first `lines` of a text is a header, if there is more to say than this.
fn absence_error(lines: &[Line<'_>], text: &str) -> Option<RowsError> {
    // The parser of JSON has the better message for its files.
    if text.trim_start().trim_prefix('[').trim_start().starts_with('{') {
        return None;
    }
    let is_aligned = |line: &&Line<'_>| known_names(line.text.split_whitespace()) > Some(1);
    if let Some(line) = lines.iter().find(is_aligned) {
        let hint = "put commas, semicolons, tabs or bars between the cells of each line";
        return Some(RowsError::new(line.number, "has only spaces between its columns", hint));
    }
    if text.len() <= MAX_HEADER_END || text.trim_start().starts_with('[') {
        return None;
    }
    let limit = grouped(MAX_HEADER_END);
    let what = format!(
        "is past the limit of {limit} bytes for a header, and no line above names a column address"
    );
    Some(RowsError::new(
        lines.len() + 1,
        what,
        "begin the list with a header, such as address,location",
    ))
}
