//! Splits lines into cells. The header shows how: as CSV, or as a table with bars.

use std::io::{Cursor, SeekFrom};

use csv::{ByteRecord, Position, Reader, ReaderBuilder, StringRecord};
use unicode_width::UnicodeWidthChar;

use super::address::{is_address, is_digits, may_be_service};
use super::lines::{BARS, Line, Lines, Row, RowsError, is_blank, is_comment};
use super::names::meanings;

/// The maximum size of a row, with all lines of its cells.
pub(super) const MAX_ROW_BYTES: usize = 1_000_000;

pub(super) const DITTO_HINT: &str =
    "write the value in each row, in place of a mark for \"as above\"";

/// How the lines below a header are written.
#[derive(Clone)]
pub(super) enum Syntax {
    /// `margin` is the number of words that a log has before each line.
    Csv { separator: char, margin: usize },
    /// Bars between and around the cells. The header has them in these `columns` of a terminal.
    Framed { columns: Vec<usize>, has_margin: bool },
    /// `! a !! b` above `| 1 || 2`.
    MediaWiki,
}

/// The separators of CSV. With bars, it is a table without a frame, as `psql` prints it.
const SEPARATORS: [u8; 4] = *b",;\t|";

/// Has a reader for each separator, since making one takes much longer than reading a line.
pub(super) struct Splitter<'a> {
    readers: [Reader<Cursor<&'a [u8]>>; SEPARATORS.len()],
}

impl<'a> Splitter<'a> {
    pub(super) fn new() -> Self {
        let mut builder = ReaderBuilder::new();
        builder.has_headers(false).flexible(true).buffer_capacity(256);
        let reader = |separator| builder.delimiter(separator).from_reader(Cursor::default());
        Self { readers: SEPARATORS.map(reader) }
    }

    /// Reads a line as a header, in the syntax that gives the most known names.
    pub(super) fn header(&mut self, line: Line<'a>) -> (Syntax, Row<'a>) {
        let mut best_syntax = Syntax::Csv { separator: ',', margin: 0 };
        let mut best = self.row(line, &best_syntax);
        for syntax in possible_syntaxes(line.text) {
            let row = self.row(line, &syntax);
            if meanings(&row).len() > meanings(&best).len() {
                best_syntax = syntax;
                best = row;
            }
        }
        (best_syntax, best)
    }

    /// The cells of one line.
    pub(super) fn row(&mut self, line: Line<'a>, syntax: &Syntax) -> Row<'a> {
        let cells = match *syntax {
            Syntax::Csv { separator, margin } => {
                let text = without_margin(line.text, margin, separator);
                if text.contains('"') {
                    cleaned(self.record(text, separator).0.iter())
                } else {
                    cleaned(text.split(separator))
                }
            }
            Syntax::Framed { ref columns, has_margin } => {
                let start = if has_margin { line.text.find(BARS) } else { None };
                framed_cells(line.text[start.unwrap_or(0)..].trim(), columns)
            }
            Syntax::MediaWiki => {
                let text = line.text.strip_prefix(['!', '|']).unwrap_or(line.text);
                cleaned(text.split("!!").flat_map(|piece| piece.split("||")))
            }
        };
        Row { line, cells }
    }

    /// Like [`Self::row`], but takes lines from `below` while a quote is open. The header has
    /// `width` cells.
    pub(super) fn whole_row(
        &mut self,
        line: Line<'a>,
        below: &mut Lines<'a>,
        syntax: &Syntax,
        width: usize,
    ) -> Result<Row<'a>, RowsError> {
        let Syntax::Csv { separator, margin: 0 } = *syntax else {
            return Ok(self.row(line, syntax));
        };

        if !line.text.contains('"') || is_comment(line.text) || !separator.is_ascii() {
            return Ok(self.row(line, syntax));
        }

        let (record, text) = self.record(start_of(line.onward, MAX_ROW_BYTES), separator);
        let further_lines = Lines::new(text).skip(1).count();
        let is_open = text.matches('"').count() % 2 == 1;
        // If the row has no space after its separators, a comma with a space is that of a sentence.
        let pause = if record.iter().any(|cell| cell.starts_with(' ')) { ", " } else { " " };
        let has_rows =
            |cell: &str| has_swallowed_rows(&cell.replace(", ", pause), separator, width);
        if (further_lines > 0 && is_open) || record.iter().any(has_rows) {
            let is_ditto = line.text.split(separator).any(|cell| cell.trim() == "\"");
            let hint = if is_ditto { DITTO_HINT } else { "remove or close the quote" };
            return Err(line.error("opens a quote that it doesn't close").hint(hint));
        }
        below.take(further_lines).for_each(drop);
        Ok(Row { line, cells: cleaned(record.iter()) })
    }

    /// The first record of a text, and its part of the text.
    fn record(&mut self, text: &'a str, separator: char) -> (StringRecord, &'a str) {
        let index = SEPARATORS.iter().position(|&byte| char::from(byte) == separator);
        let Some(index) = index else { return (text.split(separator).collect(), text) };
        let reader = &mut self.readers[index];
        *reader.get_mut() = Cursor::new(text.as_bytes());

        // The text is in memory and rows may differ in length, so the reader has no errors.
        let mut record = ByteRecord::new();
        let _ = reader.seek_raw(SeekFrom::Start(0), Position::new());
        let _ = reader.read_byte_record(&mut record);
        let length = usize::try_from(reader.position().byte()).unwrap_or(usize::MAX);
        (StringRecord::from_byte_record_lossy(record), start_of(text, length))
    }
}

/// The whole characters in the first bytes of a text.
pub(super) fn start_of(text: &str, bytes: usize) -> &str {
    (0..=bytes.min(text.len())).rev().find_map(|end| text.get(..end)).unwrap_or_default()
}

/// The syntaxes that a header may have, the most likely first.
fn possible_syntaxes(text: &str) -> Vec<Syntax> {
    let mut syntaxes = Vec::new();
    if text.starts_with('!') {
        syntaxes.push(Syntax::MediaWiki);
    }
    if let Some(start) = text.find(BARS)
        && text.trim_end().ends_with(BARS)
    {
        let framed = with_single_bars(text[start..].trim());
        let columns = bars(&framed).iter().map(|bar| bar.column).collect();
        syntaxes.push(Syntax::Framed { columns, has_margin: !text[..start].trim().is_empty() });
    }
    for separator in [',', ';', '\t', '|', '│'] {
        if text.contains(separator) {
            syntaxes.push(Syntax::Csv { separator, margin: margin_of(text, separator) });
        }
    }
    syntaxes
}

/// Whether a word is the time of a log, or the bar after the name of a container.
fn is_stamp(word: &str, separator: char) -> bool {
    let is_time = word.split(':').count() > 2 && word.split(':').any(is_digits);
    is_time || (word == "|" && separator != '|')
}

/// The number of words before the first name of a header, if one of them is a stamp.
fn margin_of(header: &str, separator: char) -> usize {
    let words: Vec<_> = header.split(' ').filter(|word| !word.is_empty()).collect();
    let ends_name = |word: &&str| word.contains(separator) && !is_stamp(word, separator);
    let Some(end) = words.iter().position(ends_name) else { return 0 };
    if !words[..end].iter().any(|word| is_stamp(word, separator)) {
        return 0;
    }
    if words[end].starts_with(separator) { end - 1 } else { end }
}

/// A line without its first words, if one of them is a stamp.
fn without_margin(text: &str, words: usize, separator: char) -> &str {
    let mut rest = text;
    let mut has_stamp = false;
    for _ in 0..words {
        let Some((word, after)) = rest.split_once(' ') else { return text };
        has_stamp |= is_stamp(word, separator);
        rest = after.trim_start_matches(' ');
    }
    if has_stamp { rest } else { text }
}

/// Whether a cell in quotes has parts of other rows. A remark can have several lines too.
fn has_swallowed_rows(cell: &str, separator: char, width: usize) -> bool {
    // From a quote to the one in the next row, there are as many separators as a row has.
    let spans_a_row = cell.split(separator).count() >= width;
    if !cell.contains(['\n', '\r']) {
        let ends_like_a_row = cell.ends_with(separator) && may_be_service(cell);
        let begins_like_a_row = cell.starts_with(separator) && cell.contains(char::is_numeric);
        return spans_a_row && (begins_like_a_row || ends_like_a_row);
    }
    let is_row = |line: Line<'_>| {
        let mut pieces = line.text.split([',', ';', '\t', '|']).map(str::trim);
        let count = pieces.clone().count();
        (count > 1 && pieces.any(is_address)) || (count > 2 && may_be_service(line.text))
    };

    let is_prose = cell.contains(&format!("{separator} ")) && !may_be_service(cell);
    cell.starts_with(separator) || (spans_a_row && !is_prose) || Lines::new(cell).any(is_row)
}

/// The cells without the white space, quotes and emphasis around each.
fn cleaned<'c>(cells: impl Iterator<Item = &'c str>) -> StringRecord {
    const PAIRS: [(&str, &str); 5] =
        [("**", "**"), ("`", "`"), ("\"", "\""), ("'", "'"), ("“", "”")];
    let clean = |cell: &'c str| {
        let cell = cell.trim_matches(is_blank);
        // Two apostrophes are a mark for "as above".
        if cell == "''" {
            return cell;
        }
        let inside = |(open, close)| cell.strip_prefix(open)?.strip_suffix(close);
        PAIRS.into_iter().find_map(inside).unwrap_or(cell).trim()
    };
    cells.map(clean).collect()
}

/// A bar in a line.
struct Bar {
    /// The offsets of the bar and of the text after it.
    start: usize,
    end: usize,
    /// Its column on a terminal.
    column: usize,
}

fn bars(text: &str) -> Vec<Bar> {
    let mut bars = Vec::new();
    let mut column = 0;
    for (start, letter) in text.char_indices() {
        if BARS.contains(&letter) && !text[..start].ends_with('\\') {
            bars.push(Bar { start, end: start + letter.len_utf8(), column });
        }
        column += letter.width().unwrap_or(0);
    }
    bars
}

/// Some wikis double all bars of a line.
fn with_single_bars(text: &str) -> String {
    let is_doubled = text.starts_with("||") && !text.replace("||", "").contains('|');
    if is_doubled { text.replace("||", "|") } else { text.to_owned() }
}

/// The cells of a line of a table. A line without a bar at both ends is one cell.
fn framed_cells(text: &str, columns: &[usize]) -> StringRecord {
    let text = with_single_bars(text);
    let mut bars = bars(&text);
    if !text.starts_with(BARS) || bars.last().is_none_or(|bar| bar.end < text.len()) {
        return StringRecord::from(vec![text]);
    }
    // A value can have a bar too. Only then do the columns count, since a ticket can drop spaces.
    let is_aligned = |bar: &Bar| columns.binary_search(&bar.column).is_ok();
    if bars.iter().filter(|bar| is_aligned(bar)).count() == columns.len()
        && bars.last().is_some_and(is_aligned)
    {
        bars.retain(is_aligned);
    }
    cleaned(bars.windows(2).map(|ends| &text[ends[0].end..ends[1].start]))
}
