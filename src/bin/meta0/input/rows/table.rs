//! The table that `openio` prints by default: cells between bars, and three borders of `+` and `-`.

use unicode_width::UnicodeWidthChar;

use super::{ABOVE, Row, Rows, RowsError};

const WRAPPED_HINTS: &[&str] =
    &["`openio cluster list meta1 -f csv > services.csv` saves a list that is never wrapped"];

const INCOMPLETE_HINTS: &[&str] =
    &["copy the whole table, from its top border to its bottom border"];

/// The columns of `openio` that always have a text. It prints `n/a` for an absent value.
const NEVER_BLANK: [&str; 10] =
    ["Type", "Addr", "Id", "Service Id", "Volume", "Location", "Slots", "Up", "Score", "Locked"];

/// A line that isn't blank, without the white space around it.
#[derive(Clone, Copy)]
struct Line<'a> {
    /// From 1.
    number: usize,
    text: &'a str,
}

impl Line<'_> {
    fn is_border(self) -> bool {
        self.text.starts_with("+-")
    }

    fn is_of_a_table(self) -> bool {
        self.is_border() || self.text.starts_with('|')
    }

    fn error(self, what: &str, hints: &'static [&'static str]) -> RowsError {
        RowsError { line: self.number, what: what.to_owned(), hints }
    }

    fn wrapped(self) -> RowsError {
        self.error("continues the line above: the table is wrapped", WRAPPED_HINTS)
    }
}

fn lines(text: &str) -> impl Iterator<Item = Line<'_>> + Clone {
    let all = (1..).zip(text.lines()).map(|(number, text)| Line { number, text: text.trim() });
    all.filter(|line| !line.text.is_empty())
}

/// The number of the first line of a table.
pub(super) fn find(text: &str) -> Option<usize> {
    Some(lines(text).take(ABOVE).find(|line| line.is_of_a_table())?.number)
}

/// The rows of the table that begins in a line. They have an error unless the table has its three
/// borders.
pub(super) fn rows(text: &str, first_line: usize) -> Result<Rows<'_>, RowsError> {
    let mut lines = lines(text).skip_while(move |line| line.number < first_line);
    let border = lines.next().expect("`find` has seen this line");
    if !border.is_border() {
        return Err(border.error("begins a table without its top border", INCOMPLETE_HINTS));
    }
    let truncated = || border.error("begins a table without its bottom border", INCOMPLETE_HINTS);

    let header = lines.next().ok_or_else(truncated)?;
    if !header.text.starts_with('|') {
        return Err(header.wrapped());
    }
    let middle_border = lines.next().ok_or_else(truncated)?;
    if !middle_border.is_border() {
        return Err(middle_border.wrapped());
    }

    // Text below the table, such as a prompt, is ignored. Further rows would be lost.
    let mut below = lines.clone().skip_while(|line| !line.is_border());
    // A wrapped row is the more likely cause of a copy that ends early, so its error comes first.
    let last_error = if below.next().is_some() { None } else { Some(Err(truncated())) };
    if let Some(stray) = below.find(|line| line.is_of_a_table()) {
        return Err(stray.error("is below the bottom border", &["put all rows into one table"]));
    }

    let corners: Vec<_> = border.text.match_indices('+').map(|(column, _)| column).collect();
    let header = split(header, &corners)?;
    let is_never_blank =
        |name: &String| NEVER_BLANK.iter().any(|own| own.eq_ignore_ascii_case(name));
    let is_required: Vec<_> = header.cells.iter().map(is_never_blank).collect();
    let body = lines.take_while(|line| !line.is_border()).map(move |line| {
        let row = split(line, &corners)?;
        // The first line of a wrapped row looks valid, but has only the start of its values.
        let mut cells = row.cells.iter().zip(&is_required);
        if cells.any(|(cell, &is_required)| is_required && cell.is_empty()) {
            return Err(line.wrapped());
        }
        Ok(row)
    });
    Ok(Box::new(std::iter::once(Ok(header)).chain(body).chain(last_error)))
}

/// The cells of a line. `corners` are the columns of the terminal in which the border has a `+`.
fn split(line: Line<'_>, corners: &[usize]) -> Result<Row, RowsError> {
    let mut bars: Vec<_> = line.text.match_indices('|').map(|(byte, _)| byte).collect();
    // A value can have a bar too. Only then do the columns count, since a ticket can drop spaces.
    if bars.len() > corners.len() {
        bars = bars_at(line.text, corners);
    }
    let is_framed = bars.first() == Some(&0) && bars.last() == Some(&(line.text.len() - 1));
    if bars.len() != corners.len() || !is_framed {
        let what = format!("doesn't have the table's {} cells", corners.len() - 1);
        return Err(line.error(&what, INCOMPLETE_HINTS));
    }
    let cells = bars.windows(2).map(|ends| line.text[ends[0] + 1..ends[1]].trim().to_owned());
    Ok(Row { line: line.number, cells: cells.collect() })
}

/// The offsets of the bars that are in these columns of the terminal.
fn bars_at(text: &str, corners: &[usize]) -> Vec<usize> {
    let mut bars = Vec::new();
    let mut column = 0;
    for (byte, letter) in text.char_indices() {
        if letter == '|' && corners.binary_search(&column).is_ok() {
            bars.push(byte);
        }
        column += letter.width().unwrap_or(0);
    }
    bars
}
