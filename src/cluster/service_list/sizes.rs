//! The sizes of a list. They are read by whole columns, since the other cells decide what a cell means.

use std::collections::BTreeMap;

use itertools::izip;

use super::fields::{Field, Fields};
use super::keys::{SizeKey, Value, absent_key_hint, own_values, value_of};
use super::numbers::Marks;
use crate::cluster::decimal_weight::DecimalWeight;
use crate::cluster::input_error::InputError;
use crate::cluster::service::{Service, WeightOrigin, scale_weights};
use crate::cluster::size::{Size, Unit};

/// The number of letters of a cell that an error shows.
const SHOWN_LETTERS: usize = 60;

/// The values of a list that may be its sizes.
#[derive(Default)]
pub(super) struct Candidates {
    /// The column of `weight_from`, if it is given.
    stated: Option<Column>,
    /// What to do if no service has a value there.
    absent_hint: Option<String>,
    named: BTreeMap<SizeKey, Column>,
    /// The line of each service, if the list has rows.
    lines: Vec<Option<usize>>,
    /// Whether each service has a weight that counts in place of a size.
    has_weight: Vec<bool>,
}

/// The values under one key.
pub(super) struct Column {
    pub(super) key: String,
    cells: Vec<Cell>,
}

struct Cell {
    /// The place of its service in the list.
    service: usize,
    text: String,
    /// Whether a program has written it, so that a point is a decimal point.
    is_json: bool,
}

/// The size in a cell. The reason of an error goes on after the cell and its place, and is empty for a
/// cell that is no number.
type Reading = Result<Size, InputError>;

impl Candidates {
    pub(super) fn new(weight_from: Option<&str>) -> Self {
        Self { stated: weight_from.map(Column::new), ..Self::default() }
    }

    /// Keeps the values of the next service.
    pub(super) fn add(&mut self, entry: &Fields<'_>, line: Option<usize>, has_weight: bool) {
        self.has_weight.push(has_weight && self.stated.is_none());
        let service = self.lines.len();
        self.lines.push(line);
        if let Some(column) = &mut self.stated {
            self.absent_hint.get_or_insert_with(|| absent_key_hint(entry, &column.key));
            if let Some(value) = value_of(entry, &column.key) {
                column.add(service, &value);
            }
            return;
        }
        for value in own_values(entry) {
            if let Some(key) = SizeKey::of(value.key) {
                let column = self.named.entry(key).or_insert_with(|| Column::new(value.key));
                column.add(service, &value);
            }
        }
    }

    /// The keys that are named like sizes, and have values.
    pub(super) fn named_keys(&self) -> impl Iterator<Item = &String> {
        self.named.values().filter(|column| !column.cells.is_empty()).map(|column| &column.key)
    }

    /// The column that is stated, or else the only one with sizes, unless all services have weights.
    pub(super) fn chosen(&self) -> Option<&Column> {
        if self.stated.is_some() || !self.has_weight.contains(&false) {
            return self.stated.as_ref();
        }
        let mut sized = self.named.iter().filter(|(_, column)| column.has_sizes());
        let (first_key, first) = sized.next()?;
        let has_rival =
            sized.next().is_some_and(|(key, _)| key.has_fillers == first_key.has_fillers);
        (!has_rival).then_some(first)
    }

    /// The number of services with a weight.
    pub(super) fn weights(&self) -> usize {
        self.has_weight.iter().filter(|&&has_weight| has_weight).count()
    }

    /// Gives each service its size in a column, or the reason why it has none. A weight counts in the unit of the sizes.
    pub(super) fn weigh(&self, column: &Column, services: &mut [Service]) {
        let readings = column.readings();
        let unit = column.unit(&readings);
        let mut cells: Vec<_> = services.iter().map(|_| None).collect();
        for (cell, reading) in column.cells.iter().zip(readings) {
            cells[cell.service] = Some((cell, reading.and_then(|size| column.convert(size, unit))));
        }

        let absent = self.absent_error(column).map(WeightOrigin::bad_cell);
        for (service, cell, &line, &has_weight) in
            izip!(&mut *services, cells, &self.lines, &self.has_weight)
        {
            service.set_weight_unit(unit);
            if has_weight {
                service.set_number(service.unscaled_weight(), WeightOrigin::BareSize);
                continue;
            }
            let place = Place { line, address: service.address(), key: &column.key };
            let origin = match (cell, &absent) {
                (Some((_, Ok((number, origin)))), _) => {
                    service.set_number(number, origin);
                    continue;
                }
                (Some((cell, Err(error))), _) => {
                    WeightOrigin::bad_cell(place.error(Some(&cell.text), error))
                }
                (None, Some(absent)) => absent.clone(),
                (None, None) => WeightOrigin::bad_cell(place.error(None, InputError::default())),
            };
            service.unset_number(origin);
        }
        scale_weights(services);
    }

    /// The error for a stated key under which no service has a value.
    fn absent_error(&self, column: &Column) -> Option<InputError> {
        let reason = format!("no service has a value for {:?}", shortened(&column.key));
        let error = InputError { hint: self.absent_hint.clone(), ..InputError::new(reason) };
        column.cells.is_empty().then_some(error)
    }
}

impl Column {
    fn new(key: &str) -> Self {
        Self { key: key.to_owned(), cells: Vec::new() }
    }

    fn add(&mut self, service: usize, value: &Value<'_>) {
        if value.field != Field::Absent {
            let is_json = value.is_tag || value.field.text().is_none();
            self.cells.push(Cell { service, text: value.field.as_written(), is_json });
        }
    }

    /// Whether some cell is a size, a number with two readings, or a text with bytes. `2U` and `45%` are none.
    fn has_sizes(&self) -> bool {
        let may_be_size =
            |reading: Reading| reading.map_or_else(|error| error.hint.is_some(), |_| true);
        self.cells.iter().any(|cell| may_be_size(cell.read(&Marks::default())))
    }

    fn readings(&self) -> Vec<Reading> {
        let marks = self.chosen_marks().unwrap_or_else(|| Marks::of(self.numbers()));
        self.cells.iter().map(|cell| cell.read(&marks)).collect()
    }

    fn numbers(&self) -> impl Iterator<Item = &str> {
        self.cells.iter().map(|cell| Unit::split(&cell.text).0)
    }

    /// The marks, if no cell shows them, and they don't affect the proportions. The unit then decides.
    fn chosen_marks(&self) -> Option<Marks> {
        if self.cells.iter().any(|cell| cell.is_json) {
            return None;
        }
        let unit = self
            .cells
            .iter()
            .find_map(|cell| Unit::split(&cell.text).1)
            .or(Unit::in_name(&self.key));
        Marks::of_uniform(self.numbers(), unit.map(Unit::is_large))
    }

    /// If all sizes have two readings: the first one as it is written, and as it counts.
    pub(super) fn chosen_reading(&self) -> Option<(String, Size)> {
        let marks = self.chosen_marks()?;
        self.cells.iter().find_map(|cell| Some((cell.text.clone(), cell.read(&marks).ok()?)))
    }

    /// The common unit of the cells if most have one, or else the unit in the name of the column.
    fn unit(&self, readings: &[Reading]) -> Option<Unit> {
        let sizes = readings.iter().flatten();
        let units = sizes.clone().filter_map(|size| size.unit);
        let with_unit = units.clone().count();
        if with_unit > 0 && 2 * with_unit >= sizes.count() {
            return Some(Unit::common(units));
        }
        Unit::in_name(&self.key)
    }

    /// A size of this column as a number of its `unit`.
    fn convert(
        &self,
        size: Size,
        unit: Option<Unit>,
    ) -> Result<(DecimalWeight, WeightOrigin), InputError> {
        // The name of the column has the unit of a bare number.
        let complete = Size { unit: size.unit.or_else(|| Unit::in_name(&self.key)), ..size };
        if let Some(number) = complete.in_unit(unit) {
            return Ok((number, WeightOrigin::of(size)));
        }
        let reason = match (complete.unit, unit) {
            (None, _) => ", without a unit, unlike other services",
            (_, None) => ", with a unit, unlike most services",
            _ => return Err(InputError::default()),
        };
        Err(InputError::new(reason).with_hint("write each size with its unit"))
    }
}

impl Cell {
    fn read(&self, marks: &Marks) -> Reading {
        let (digits, unit) = Unit::split(&self.text);
        if self.is_json
            && let Ok(number) = serde_json::from_str(digits)
        {
            return Ok(Size { number, unit });
        }
        let invalid = |_| {
            let hint = Unit::is_in(&self.text)
                .then(|| "write only a number and its unit, as in 4 TB".to_owned());
            InputError { hint, ..InputError::default() }
        };
        let number = marks.plain(digits)?.parse().map_err(invalid)?;
        Ok(Size { number, unit })
    }
}

/// The place of a value in a list.
pub(super) struct Place<'a> {
    pub(super) line: Option<usize>,
    /// This names the place in a list without lines.
    pub(super) address: &'a str,
    pub(super) key: &'a str,
}

impl Place<'_> {
    /// Puts the place and its cell before the reason of an error.
    pub(super) fn error(&self, cell: Option<&str>, error: InputError) -> InputError {
        let key = shortened(self.key);
        let value = cell.map_or("no value".to_owned(), |cell| format!("{:?}", shortened(cell)));
        let start = match self.line {
            Some(line) => format!("line {line} has {value} in the column {key:?}"),
            None => format!("service {} has {value} under {key:?}", self.address),
        };
        InputError { reason: start + &error.reason, ..error }
    }
}

fn shortened(text: &str) -> String {
    match text.char_indices().nth(SHOWN_LETTERS) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}
