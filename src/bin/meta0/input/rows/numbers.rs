//! Numbers as spreadsheets write them. `1.920` and `1,920` have two readings, so the other numbers
//! of their column decide.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use super::address::is_digits;
use super::columns::Columns;
use super::lines::{Line, Row, RowsError};
use super::names::{Meaning, normalized};
use super::units::Unit;
use crate::input::not_json::shortened;

/// About the square root of 1000. A number that is this many times larger than 1.92 is nearer to
/// 1920.
const HALFWAY: u64 = 31;

/// A cell as a plain number, if its decimal mark is a point and if it is a comma.
struct Readings {
    with_point: Option<String>,
    with_comma: Option<String>,
}

impl Readings {
    fn of(cell: &str) -> Self {
        Self { with_point: read(cell, '.', ','), with_comma: read(cell, ',', '.') }
    }
}

/// A number without a unit, in a column of sizes.
#[derive(Debug, Clone)]
pub(crate) struct BareSize {
    pub(crate) line: usize,
    pub(crate) cell: String,
}

/// What the numbers of a column show.
#[derive(Default)]
struct Evidence {
    needs_point: bool,
    needs_comma: bool,
    /// The largest whole part of the numbers with one reading.
    largest_clear: u64,
    /// The smallest whole part of the numbers with two readings.
    smallest_unclear: Option<u64>,
    /// The common unit of the numbers that have one.
    unit: Option<Unit>,
    with_unit: usize,
    without_unit: usize,
    /// The first number without a unit.
    bare: Option<BareSize>,
    /// Up to two different numbers with their units.
    samples: Vec<(String, Option<Unit>)>,
}

impl Evidence {
    fn add(&mut self, cell: &str, line: usize) {
        let (cell, unit) = Unit::split(cell);
        let Readings { with_point, with_comma } = Readings::of(cell);
        let Some(number) = with_point.as_ref().or(with_comma.as_ref()) else { return };
        if self.samples.len() < 2 {
            self.samples.push((number.clone(), unit));
            self.samples.dedup();
        }
        if let Some(unit) = unit {
            self.unit = Some(unit.common(self.unit.unwrap_or(unit)));
            self.with_unit += 1;
        } else {
            self.bare.get_or_insert_with(|| BareSize { line, cell: shortened(cell) });
            self.without_unit += 1;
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

    /// Whether the numbers with two readings are nearer to the others as decimals.
    fn suggests_decimals(&self) -> bool {
        self.smallest_unclear.is_none_or(|smallest| self.largest_clear / HALFWAY <= smallest)
    }
}

/// Terms for memory and network, whose columns have units like those of disks. They count anywhere
/// in a name, as in `TotalRAM`.
const NO_DISK_TERMS: &str = "ram mem mém arbeitsspeicher hauptspeicher dimm ddr hbm gpu swap cache \
                             netw netz réseau ethernet infiniband sfp interface fabric link bandw \
                             bandbr passante speed throughput traffic b/s";

/// Terms for the used and the free part of a disk, which most tools list beside its size.
const PART_TERMS: &str = "used usage utiliz utilis occup consum alloc free avail remain belegt \
                          benutzt genutzt frei verfüg libre dispo restant";

/// Further terms for a network, and for these parts. They count only as whole words, since other
/// words contain them.
const NO_DISK_WORDS: &str =
    "nic nics eth lan vlan wan ib fc port ports bond bonding bw use left rest";

/// Whether a column with this normalized name can have the sizes of disks.
fn may_be_disk(key: &str) -> bool {
    let parts = key.split(|letter: char| !letter.is_alphabetic());
    let words: Vec<_> = parts.filter(|part| !part.is_empty()).collect();
    let mut terms = NO_DISK_TERMS.split(' ').chain(PART_TERMS.split(' '));
    let has_term = terms.any(|term| key.contains(term));
    let has_word = NO_DISK_WORDS.split(' ').any(|word| words.contains(&word));
    // `Net Gb` is the speed of a network, but `Net TB` is a net size.
    !has_term && !has_word && words != ["net", "gb"]
}

/// The numbers of a list, by the keys of their columns.
pub(super) struct Numbers {
    columns: BTreeMap<String, Evidence>,
    weight_from: Option<String>,
}

impl Numbers {
    pub(super) fn new(tables: &[(Columns<'_>, Vec<&Row<'_>>)], weight_from: Option<&str>) -> Self {
        let mut evidence: BTreeMap<_, Evidence> = BTreeMap::new();
        for (columns, rows) in tables {
            for row in rows {
                for (key, cell) in columns.fields(row) {
                    evidence.entry(key).or_default().add(cell, row.line.number);
                }
            }
        }
        let columns = evidence.into_iter().map(|(key, column)| (key.to_owned(), column)).collect();
        Self { columns, weight_from: weight_from.map(normalized) }
    }

    /// The unit of a column of sizes. A number without a unit could have any.
    fn unit_of(&self, key: &str) -> Option<Unit> {
        let column = self.columns.get(key)?;
        column.unit.filter(|_| column.bare.is_none() && Meaning::of(key).is_none())
    }

    /// The unit of the weights, if their column has units.
    pub(super) fn unit_of_weights(&self) -> Option<Unit> {
        self.unit_of(self.weight_from.as_ref()?)
    }

    /// The first weight without a unit, unless such weights are the usual ones in their column.
    pub(super) fn bare_weight(&self) -> Option<BareSize> {
        let key = self.weight_from.as_ref()?;
        let column = self.columns.get(key)?;
        let is_usual = match column.without_unit.cmp(&column.with_unit) {
            Ordering::Less => false,
            Ordering::Equal => Unit::in_name(key).is_some(),
            Ordering::Greater => true,
        };
        if is_usual { None } else { column.bare.clone() }
    }

    /// Whether some row has a cell in the column `weight`.
    pub(super) fn has_weights(&self) -> bool {
        self.columns.contains_key("weight")
    }

    /// The normalized names of the columns that have different sizes, with units in their cells or name.
    /// Empty if the weights of the list differ, since they stand for the sizes.
    pub(super) fn size_columns(&self) -> Vec<String> {
        let source = self.weight_from.as_deref().unwrap_or("weight");
        let mut weights = self.columns.iter().filter(|(key, _)| normalized(key) == source);
        if weights.any(|(_, column)| column.samples.len() > 1) {
            return Vec::new();
        }
        let has_sizes = |(key, column): &(&String, &Evidence)| {
            let has_unit = self.unit_of(key).or_else(|| Unit::in_name(key)).is_some();
            column.samples.len() > 1 && has_unit && normalized(key) == **key && may_be_disk(key)
        };
        self.columns.iter().filter(has_sizes).map(|(key, _)| key.clone()).collect()
    }

    /// A cell as the library reads it. A text that is no number stays as it is.
    pub(super) fn plain(&self, key: &str, cell: &str, line: Line<'_>) -> Result<String, RowsError> {
        let ((number, Some(unit)), Some(common)) = (Unit::split(cell), self.unit_of(key)) else {
            return self.plain_number(key, cell, line);
        };
        let size = unit.convert(&self.plain_number(key, number, line)?, common);
        Ok(size.unwrap_or_else(|| cell.to_owned()))
    }

    fn plain_number(&self, key: &str, cell: &str, line: Line<'_>) -> Result<String, RowsError> {
        let Some(column) = self.columns.get(key).filter(|_| key != "id") else {
            return Ok(cell.to_owned());
        };
        let Readings { with_point, with_comma } = Readings::of(cell);
        let (with_point, with_comma) = match (with_point, with_comma) {
            (Some(first), Some(second)) if first != second => (first, second),
            (first, second) => return Ok(first.or(second).unwrap_or_else(|| cell.to_owned())),
        };

        // A point is a decimal point unless something speaks against it. No load has decimals.
        let is_usual = cell.contains('.') && key != "max_load" && column.suggests_decimals();
        match (column.needs_point, column.needs_comma) {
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
        let is_used = matches!(key, "weight" | "max_load" | "score")
            || self.weight_from == Some(normalized(key));
        if !is_used {
            // Other rules may still name the column. The library then rejects this text.
            return Ok(both);
        }
        let what = format!("has {cell} in the column {:?}, which can mean {both}", shortened(key));
        let decimal = cell.replace(',', ".");
        Err(line
            .error(what)
            .hint(format!("write thousands without a comma or point: {}", decimal.replace('.', "")))
            .hint(format!("or give decimals a fourth digit: {decimal}0")))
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
