//! Numbers as spreadsheets write them. `1.920` and `1,920` have two readings, so the other numbers
//! of their column decide.

use itertools::Itertools;

use crate::cluster::input_error::InputError;

/// A cell as a plain number, if its decimal mark is a point and if it is a comma.
fn readings(cell: &str) -> (Option<String>, Option<String>) {
    (read(cell, '.', ','), read(cell, ',', '.'))
}

/// The decimal marks that the numbers of a column show.
#[derive(Default)]
pub(super) struct Marks {
    needs_point: bool,
    needs_comma: bool,
}

impl Marks {
    pub(super) fn of<'c>(cells: impl Iterator<Item = &'c str>) -> Self {
        let mut marks = Self::default();
        for cell in cells.filter(|cell| cell.contains(['.', ','])) {
            let (with_point, with_comma) = readings(cell);
            marks.needs_point |= with_point.is_some() && with_comma.is_none();
            marks.needs_comma |= with_comma.is_some() && with_point.is_none();
        }
        marks
    }

    /// The marks for a column in which all numbers have two readings, and the same mark. Both readings then give the
    /// same proportions. `has_decimals` chooses one. Without it, a point is the decimal mark.
    pub(super) fn of_uniform<'c>(
        cells: impl Iterator<Item = &'c str>,
        has_decimals: Option<bool>,
    ) -> Option<Self> {
        let numbers =
            cells.map(|cell| (cell, readings(cell))).filter(|(_, both)| *both != (None, None));
        let mut points = numbers.map(|(cell, both)| match both {
            (Some(first), Some(second)) if first != second => Some(cell.contains('.')),
            _ => None,
        });
        let is_point = points.all_equal_value().ok()??;
        let needs_point = has_decimals.is_none_or(|has_decimals| has_decimals == is_point);
        Some(Self { needs_point, needs_comma: !needs_point })
    }

    /// A number with a decimal point, and without groups. Any other text stays as it is. The reason of
    /// an error goes on after the cell and its place.
    pub(super) fn plain(&self, cell: &str) -> Result<String, InputError> {
        let (with_point, with_comma) = match readings(cell) {
            (Some(first), Some(second)) if first != second => (first, second),
            (first, second) => return Ok(first.or(second).unwrap_or_else(|| cell.to_owned())),
        };
        if self.needs_point != self.needs_comma {
            return Ok(if self.needs_point { with_point } else { with_comma });
        }

        let short = |number: &str| match number.split_once('.') {
            Some(_) => number.trim_end_matches('0').trim_end_matches('.').to_owned(),
            None => number.to_owned(),
        };
        let reason = format!(", which can mean {} or {}", short(&with_point), short(&with_comma));
        let decimal = cell.replace(',', ".");
        let whole = decimal.replace('.', "");
        Err(InputError::new(reason).with_hint(format!(
            "write thousands without a comma or point: {whole}, or give decimals a fourth digit: {decimal}0"
        )))
    }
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
