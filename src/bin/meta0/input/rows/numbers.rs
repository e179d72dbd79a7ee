//! Numbers as spreadsheets write them. `1.920` and `1,920` have two readings, so the other numbers
//! of their column decide.

use super::RowsError;
use super::units::Unit;
use crate::input::shortened;

/// About the square root of 1000. A number that is this many times larger than 1.92 is nearer to
/// 1920.
const HALFWAY: u64 = 31;

/// A cell as a plain number, if its decimal mark is a point and if it is a comma.
fn readings(cell: &str) -> (Option<String>, Option<String>) {
    (read(cell, '.', ','), read(cell, ',', '.'))
}

/// What the numbers of a column show.
#[derive(Default)]
pub(super) struct Numbers<'a> {
    name: &'a str,
    needs_point: bool,
    needs_comma: bool,
    /// The largest whole part of the numbers with one reading.
    largest_clear: u64,
    /// The smallest whole part of the numbers with two readings.
    smallest_unclear: Option<u64>,
    /// The common unit of the numbers that have one.
    pub(super) unit: Option<Unit>,
}

impl<'a> Numbers<'a> {
    pub(super) fn new<'c>(name: &'a str, cells: impl Iterator<Item = &'c str>) -> Self {
        let mut column = Self { name, ..Self::default() };
        cells.for_each(|cell| column.add(cell));
        column
    }

    fn add(&mut self, cell: &str) {
        let (cell, unit) = Unit::split(cell);
        let (with_point, with_comma) = readings(cell);
        let Some(number) = with_point.as_ref().or(with_comma.as_ref()) else { return };
        if let Some(unit) = unit {
            self.unit = Some(unit.common(self.unit.unwrap_or(unit)));
        }

        self.needs_point |= with_comma.is_none();
        self.needs_comma |= with_point.is_none();
        if with_point.is_some() && with_comma.is_some() && with_point != with_comma {
            self.smallest_unclear =
                self.smallest_unclear.into_iter().chain([whole_part(cell)]).min();
        } else {
            self.largest_clear = self.largest_clear.max(whole_part(number));
        }
    }

    /// A size in the unit of the column. A text that is no number stays as it is.
    pub(super) fn size(&self, cell: &str, line: usize) -> Result<String, RowsError> {
        let Some(common) = self.unit else { return self.plain(cell, line) };
        match Unit::split(cell) {
            (number, Some(unit)) => {
                let size = unit.convert(&self.plain(number, line)?, common);
                Ok(size.unwrap_or_else(|| cell.to_owned()))
            }
            _ if cell.starts_with(|letter: char| letter.is_ascii_digit()) => {
                let what = format!(
                    "has {} without a unit in the column {:?}, unlike other lines",
                    shortened(cell),
                    shortened(self.name)
                );
                Err(RowsError::new(
                    line,
                    what,
                    "write the size of this disk with its unit, even if it is down",
                ))
            }
            _ => Ok(cell.to_owned()),
        }
    }

    /// A number with a decimal point, and without groups. Any other text stays as it is.
    pub(super) fn plain(&self, cell: &str, line: usize) -> Result<String, RowsError> {
        let (with_point, with_comma) = match readings(cell) {
            (Some(first), Some(second)) if first != second => (first, second),
            (first, second) => return Ok(first.or(second).unwrap_or_else(|| cell.to_owned())),
        };

        // A point is a decimal point unless something speaks against it. No load has decimals.
        let is_near_others =
            self.smallest_unclear.is_none_or(|smallest| self.largest_clear / HALFWAY <= smallest);
        let is_usual = cell.contains('.') && self.name != "max_load" && is_near_others;
        match (self.needs_point, self.needs_comma) {
            (true, false) => return Ok(with_point),
            (false, true) => return Ok(with_comma),
            _ if is_usual => return Ok(with_point),
            _ => {}
        }

        let short = |number: &str| match number.split_once('.') {
            Some(_) => number.trim_end_matches('0').trim_end_matches('.').to_owned(),
            None => number.to_owned(),
        };
        let both = format!("{} or {}", short(&with_point), short(&with_comma));
        let what =
            format!("has {cell} in the column {:?}, which can mean {both}", shortened(self.name));
        let decimal = cell.replace(',', ".");
        let whole = decimal.replace('.', "");
        let hint = format!(
            "write thousands without a comma or point: {whole}, or give decimals a fourth digit: {decimal}0"
        );
        Err(RowsError::new(line, what, hint))
    }
}

fn whole_part(number: &str) -> u64 {
    number.split(['.', ',']).next().and_then(|digits| digits.parse().ok()).unwrap_or(u64::MAX)
}

/// A number with a decimal point, and without groups and an exponent. `None` if the cell is no
/// number with these marks.
fn read(cell: &str, decimal_mark: char, group_mark: char) -> Option<String> {
    if !cell.starts_with(|letter: char| letter.is_ascii_digit()) {
        return None;
    }
    if cell.contains(['e', 'E']) {
        // A float prints the 15 digits of a spreadsheet as they were read.
        let number: f64 = cell.replace(decimal_mark, ".").parse().ok()?;
        let is_valid = !cell.contains(group_mark) && number.is_finite();
        return is_valid.then(|| number.to_string());
    }

    let is_digits = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    let (whole, decimals) = cell.split_once(decimal_mark).unzip();
    let marks = [group_mark, ' ', '\u{A0}', '\u{202F}', '\'', '’'];
    let groups: Vec<_> = whole.unwrap_or(cell).split(marks).collect();
    let (first, others) = groups.split_first()?;
    let are_thousands =
        first.len() <= 3 && !first.starts_with('0') && others.iter().all(|group| group.len() == 3);
    if !groups.iter().copied().chain(decimals).all(is_digits)
        || !(others.is_empty() || are_thousands)
    {
        return None;
    }
    Some(match decimals {
        Some(decimals) => format!("{}.{decimals}", groups.concat()),
        None => groups.concat(),
    })
}
