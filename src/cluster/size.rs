//! Sizes with units, such as `480 GB`.

use std::fmt;
use std::str::FromStr;

use itertools::Itertools;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::decimal_weight::{DecimalWeight, DecimalWeightError, decimal_text};
use super::ratio::Ratio;
use crate::util::{Scalar, grouped, padded};

/// The size of a disk, or a weight without a unit.
///
/// Reads and prints as `480 GB` or `3.64`. With serde, it is such a text, or a number.
///
/// # Examples
///
/// ```
/// use meta0::input::{Size, Unit};
///
/// let size: Size = "960GB".parse()?;
/// assert_eq!(size.to_string(), "960 GB");
/// assert_eq!(size.in_unit(Some(Unit::TB)), Some("0.96".parse()?));
/// assert_eq!(size.in_unit(None), None);
/// # Ok::<(), meta0::AnyError>(())
/// ```
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Size {
    /// The number of units.
    pub number: DecimalWeight,
    /// The unit, if it is known.
    pub unit: Option<Unit>,
}

impl Size {
    /// The number in another unit, with up to 12 decimals. `None` if only one of the two units is
    /// known, or if the result is out of range.
    #[must_use]
    pub fn in_unit(self, unit: Option<Unit>) -> Option<DecimalWeight> {
        if self.unit == unit {
            return Some(self.number);
        }
        self.number.times(self.unit?.bytes(), unit?.bytes())
    }
}

impl FromStr for Size {
    type Err = DecimalWeightError;

    fn from_str(text: &str) -> Result<Self, DecimalWeightError> {
        let (number, unit) = Unit::split(text);
        Ok(Self { number: number.parse()?, unit })
    }
}

impl fmt::Display for Size {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.unit {
            Some(unit) => padded(f, format_args!("{} {}", self.number, unit.name())),
            None => self.number.fmt(f),
        }
    }
}

impl Serialize for Size {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self.unit {
            Some(_) => serializer.collect_str(self),
            None => self.number.serialize(serializer),
        }
    }
}

impl<'de> Deserialize<'de> for Size {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let Scalar(value) = Scalar::deserialize(deserializer)?;
        decimal_text(&value).parse().map_err(D::Error::custom)
    }
}

/// A unit of bytes, from MB to PB, or from MiB to PiB. With serde, it is its [name](Unit::name).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Unit {
    base: u16,
    exponent: u8,
}

impl Serialize for Unit {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name())
    }
}

impl<'de> Deserialize<'de> for Unit {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let name = String::deserialize(deserializer)?;
        Self::named(&name).ok_or_else(|| D::Error::custom("expected a unit of bytes, such as TB"))
    }
}

impl Unit {
    /// 1000 to the power of 4 bytes.
    pub const TB: Self = Self { base: 1000, exponent: 4 };
    const TIB: Self = Self { base: 1024, exponent: 4 };

    /// Splits a cell into its number and its unit, if it ends with a unit.
    pub(crate) fn split(cell: &str) -> (&str, Option<Self>) {
        let number = cell.trim_end_matches(|letter: char| letter.is_ascii_alphabetic());
        match Self::named(&cell[number.len()..]) {
            Some(unit) => (number.trim_end(), Some(unit)),
            None => (cell, None),
        }
    }

    pub(crate) fn named(name: &str) -> Option<Self> {
        let (prefix, rest) = name.split_at_checked(1)?;
        let mut prefixes = (2..).zip(["M", "G", "T", "P"]);
        let (exponent, _) = prefixes.find(|(_, known)| known.eq_ignore_ascii_case(prefix))?;
        // French has `Go` and `Gio`.
        let base = match rest.to_lowercase().as_str() {
            "" | "b" | "o" => 1000,
            "i" | "ib" | "io" => 1024,
            _ => return None,
        };
        Some(Self { base, exponent })
    }

    /// Whether a text has a number of bytes anywhere, as in `4TB SSD` or `2 x 4 TByte`.
    #[must_use]
    pub fn is_in(text: &str) -> bool {
        // Only whole words count, so that a serial number has no unit.
        let words =
            text.split(|letter: char| !letter.is_alphanumeric()).filter(|word| !word.is_empty());
        words.chain([""]).tuple_windows().any(|(word, next)| {
            let suffix =
                word.trim_start_matches(|letter: char| letter.is_ascii_digit() || letter == 'x');
            let digits = word.len() - suffix.len();
            let name = if suffix.is_empty() { next } else { suffix };
            let unit = name.to_lowercase().replace('т', "t").replace('г', "g").replace('б', "b");
            match unit.trim_suffix('s').trim_suffix("yte") {
                // `2B` is a slot, and `2 to 4` a range.
                "b" => digits > 9,
                unit if unit.ends_with('o') && unit == name => false,
                unit => digits > 0 && unit.len() > 1 && Self::named(unit).is_some(),
            }
        })
    }

    /// Whether a size in this unit is more likely to have decimals than thousands.
    pub(crate) const fn is_large(self) -> bool {
        self.exponent >= Self::TB.exponent
    }

    /// The unit of a column whose cells have these units. It doesn't depend on the sizes, so a new
    /// row doesn't change what a stored weight means.
    pub(crate) fn common(mut units: impl Iterator<Item = Self>) -> Self {
        if units.all(|unit| unit.base == Self::TIB.base) { Self::TIB } else { Self::TB }
    }

    /// The unit in the name of a column, such as `Size TB`, `size_gb` or `Taille (To)`.
    #[must_use]
    pub fn in_name(column: &str) -> Option<Self> {
        let column = column.to_lowercase();
        let words = column.split(|letter: char| !letter.is_alphanumeric());
        // Outside of brackets, `to` and `go` are words.
        let is_unit = |word: &&str| word.ends_with('b') || column.contains(&format!("({word})"));
        let mut units = words.filter(is_unit);
        units.find_map(|word| {
            let unit = word.rsplit("size").next()?.rsplit("capacity").next()?;
            Self::named(unit.trim_prefix("in"))
        })
    }

    /// The usual spelling, such as `TB` or `GiB`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        let is_binary = self.base == Self::TIB.base;
        let names = if is_binary { ["MiB", "GiB", "TiB", "PiB"] } else { ["MB", "GB", "TB", "PB"] };
        names[self.exponent as usize - 2]
    }

    /// The unit in which a size of this unit has one to three digits before its point, as far as units
    /// exist, and the factor that converts it.
    pub(crate) fn fitting(self, size: Ratio) -> (Ratio, Self) {
        let factor = |unit: Self| Ratio::wide(self.bytes(), unit.bytes()).reduced();
        let mut units = (2..5).map(|exponent| Self { exponent, ..self });
        let fitting = units.find(|&unit| size.scaled(factor(unit)) < Ratio::new(1999, 2));
        let unit = fitting.unwrap_or(Self { exponent: 5, ..self });
        (factor(unit), unit)
    }

    pub(crate) fn bytes(self) -> u128 {
        u128::from(self.base).pow(self.exponent.into())
    }
}

/// A product with three digits, or with all those before its point.
pub(crate) fn figure(number: Ratio, factor: Ratio) -> String {
    let number = number.scaled(factor);
    match number.floor() {
        0 => number.to_decimal(3),
        1..10 => number.to_decimal(2),
        10..100 => number.to_decimal(1),
        _ => grouped(number.plus(Ratio::new(1, 2)).floor()),
    }
}
