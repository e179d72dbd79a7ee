//! Tables with bars around their cells: their borders, and rows that are wrapped or cut.

use super::address::{is_address, may_be_service};
use super::lines::{BARS, Line, Row, RowsError, is_box_drawing, is_comment, is_one_of};
use super::sections::Section;
use super::syntax::Syntax;

/// The columns of `openio` that always have a text. It prints `n/a` for an absent value.
const NEVER_BLANK: [&str; 10] =
    ["Type", "Addr", "Id", "Service Id", "Volume", "Location", "Slots", "Up", "Score", "Locked"];

pub(super) const INCOMPLETE_HINT: &str =
    "copy the whole table, from its top border to its bottom border";

/// The first border of a table that has borders all around. `next` is the line below its header.
pub(super) fn top_border<'a>(
    syntax: &Syntax,
    border_above: Option<Line<'a>>,
    next: Option<Line<'a>>,
) -> Option<Line<'a>> {
    let is_corner = |letter| letter == '+' || is_box_drawing(letter);
    let has_corner =
        |line: &Line<'_>| line.border().is_some_and(|text| text.starts_with(is_corner));
    match (syntax, next.filter(has_corner)) {
        (Syntax::Framed { .. }, Some(below)) => border_above.or(Some(below)),
        (Syntax::Framed { .. }, None) if next.and_then(Line::border).is_none() => {
            border_above.filter(has_corner)
        }
        _ => None,
    }
}

/// Rejects a line of a table whose cells are in doubt. `next` is the line below it.
pub(super) fn check_frame(
    section: &Section<'_>,
    row: &Row<'_>,
    next: Option<Line<'_>>,
) -> Result<(), RowsError> {
    let Row { line, cells } = row;
    let width = section.header.cells.len();
    if cells.len() != width {
        let error = line.error(format!("doesn't have the table's {width} cells"));
        let is_joined = cells.len() > 2 * width
            || ["+|", "|+", "┤│", "│└"].iter().any(|seam| line.text.contains(seam));
        let is_last = next.is_none_or(|next| !next.has_bars() && next.border().is_none());
        return Err(match next {
            _ if is_joined => error.hint("put each row and each border on a line of its own"),
            Some(next) if is_continued(*line, next) => next.wrapped(),
            _ if is_last && cells.len() < width => error.hint(INCOMPLETE_HINT),
            _ => error.hint("give the line the bars of the header, and no text outside them"),
        });
    }

    // The first line of a wrapped row looks valid, but has only the start of its values.
    let mut named_cells = section.header.cells.iter().zip(cells);
    if section.top.is_some()
        && section.has_column(&["Addr", "Score"])
        && named_cells.any(|(name, cell)| cell.is_empty() && is_one_of(name, &NEVER_BLANK))
        && !row.is_total()
        && !row.filled().any(is_address)
    {
        return Err(line.wrapped());
    }
    Ok(())
}

/// Whether a mail or a terminal has broken a line of a table in two.
fn is_continued(line: Line<'_>, next: Line<'_>) -> bool {
    let is_cut_border = line.text.starts_with("+-") && line.text.ends_with('-');
    let is_end_of_row = next.text.trim_end().ends_with(BARS) && !next.text.trim().starts_with(BARS);
    (is_cut_border && next.text.starts_with(['-', '+']))
        || (line.text.starts_with(BARS) && is_end_of_row && !is_comment(next.text))
}

pub(super) fn is_wrapped_header(header: Line<'_>, next: Line<'_>) -> bool {
    is_continued(header, next) && !next.text.starts_with("+-") && !may_be_service(next.text)
}

/// Whether a line can be a row of a section. A prompt below a table can have the bars of pipes.
pub(super) fn is_of(line: Line<'_>, section: &Section<'_>) -> bool {
    let Syntax::Framed { .. } = section.syntax else { return true };
    let text = line.text.trim();
    (text.starts_with(BARS) || text.ends_with(BARS)) && !is_comment(text)
}
