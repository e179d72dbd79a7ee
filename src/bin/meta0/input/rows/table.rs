//! The table that `openio` prints by default: cells between bars, and three rules of `+` and `-`.

use unicode_width::UnicodeWidthChar;

use super::{ABOVE, Row, Rows, RowsError};

const WRAPPED_HINTS: &[&str] =
    &["`openio cluster list meta1 -f csv > services.csv` saves a list that is never wrapped"];

const INCOMPLETE_HINTS: &[&str] = &["copy the whole table, from its first rule to its last"];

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
    fn is_rule(self) -> bool {
        self.text.starts_with("+-")
    }

    fn is_of_a_table(self) -> bool {
        self.is_rule() || self.text.starts_with('|')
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
/// rules.
pub(super) fn rows(text: &str, first_line: usize) -> Result<Rows<'_>, RowsError> {
    let mut lines = lines(text).skip_while(move |line| line.number < first_line);
    let rule = lines.next().expect("`find` has seen this line");
    if !rule.is_rule() {
        return Err(rule.error("begins a table without its first rule", INCOMPLETE_HINTS));
    }
    let truncated = || rule.error("begins a table without its closing rule", INCOMPLETE_HINTS);

    let header = lines.next().ok_or_else(truncated)?;
    if !header.text.starts_with('|') {
        return Err(header.wrapped());
    }
    let second_rule = lines.next().ok_or_else(truncated)?;
    if !second_rule.is_rule() {
        return Err(second_rule.wrapped());
    }

    // Text below the table, such as a prompt, is ignored. Further rows would be lost.
    let mut below = lines.clone().skip_while(|line| !line.is_rule());
    // A wrapped row is the more likely cause of a copy that ends early, so its error comes first.
    let last_error = if below.next().is_some() { None } else { Some(Err(truncated())) };
    if let Some(stray) = below.find(|line| line.is_of_a_table()) {
        return Err(stray.error("is below the closing rule", &["put all rows into one table"]));
    }

    let borders: Vec<_> = rule.text.match_indices('+').map(|(column, _)| column).collect();
    let header = split(header, &borders)?;
    let is_never_blank =
        |name: &String| NEVER_BLANK.iter().any(|own| own.eq_ignore_ascii_case(name));
    let is_required: Vec<_> = header.cells.iter().map(is_never_blank).collect();
    let body = lines.take_while(|line| !line.is_rule()).map(move |line| {
        let row = split(line, &borders)?;
        // The first line of a wrapped row looks valid, but has only the start of its values.
        let mut cells = row.cells.iter().zip(&is_required);
        if cells.any(|(cell, &is_required)| is_required && cell.is_empty()) {
            return Err(line.wrapped());
        }
        Ok(row)
    });
    Ok(Box::new(std::iter::once(Ok(header)).chain(body).chain(last_error)))
}

/// The cells of a line. `borders` are the columns of the terminal in which the rule has a `+`.
fn split(line: Line<'_>, borders: &[usize]) -> Result<Row, RowsError> {
    let mut bars: Vec<_> = line.text.match_indices('|').map(|(byte, _)| byte).collect();
    // A value can have a bar too. Only then do the columns count, since a ticket can drop spaces.
    if bars.len() > borders.len() {
        bars = bars_at(line.text, borders);
    }
    let is_framed = bars.first() == Some(&0) && bars.last() == Some(&(line.text.len() - 1));
    if bars.len() != borders.len() || !is_framed {
        let what = format!("doesn't have the {} cells of the table's rule", borders.len() - 1);
        return Err(line.error(&what, INCOMPLETE_HINTS));
    }
    let cells = bars.windows(2).map(|ends| line.text[ends[0] + 1..ends[1]].trim().to_owned());
    Ok(Row { line: line.number, cells: cells.collect() })
}

/// The offsets of the bars that are in these columns of the terminal.
fn bars_at(text: &str, borders: &[usize]) -> Vec<usize> {
    let mut bars = Vec::new();
    let mut column = 0;
    for (byte, letter) in text.char_indices() {
        if letter == '|' && borders.binary_search(&column).is_ok() {
            bars.push(byte);
        }
        column += letter.width().unwrap_or(0);
    }
    bars
}
