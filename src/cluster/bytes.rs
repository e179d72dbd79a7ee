//! Amounts of data, such as the size of a base.

use std::fmt;
use std::str::FromStr;

use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::decimal_weight::{DecimalWeight, decimal_text};
use super::input_error::InputError;
use super::ratio::Ratio;
use super::size::{Unit, figure};
use crate::util::{Scalar, Shown, padded};

/// The units, each 1000 times the previous one.
const UNITS: [&str; 6] = ["B", "kB", "MB", "GB", "TB", "PB"];

/// An amount of data.
///
/// Reads a number with its unit, from `B` to `PB` or `PiB`. Prints with three digits. With serde, it is an exact text.
///
/// # Examples
///
/// ```
/// use meta0::input::Bytes;
///
/// let size: Bytes = "50MiB".parse()?;
/// assert_eq!(size, Bytes(52_428_800));
/// assert_eq!(size.to_string(), "52.4 MB");
/// # Ok::<(), meta0::AnyError>(())
/// ```
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Bytes(pub u64);

impl Bytes {
    /// A number of units, rounded up. `None` if it is too large.
    pub(crate) fn of(number: DecimalWeight, unit: u128) -> Option<Self> {
        let (parts, one) = number.parts();
        let bytes = (parts / one).checked_mul(unit)? + (parts % one * unit).div_ceil(one);
        bytes.try_into().ok().map(Self)
    }

    pub(crate) const fn times(self, factor: u64) -> Self {
        Self(self.0.saturating_mul(factor))
    }

    /// The number of bytes in each unit, with its name.
    fn units() -> impl DoubleEndedIterator<Item = (u64, &'static str)> {
        (0..6).zip(UNITS).map(|(exponent, name)| (1000_u64.pow(exponent), name))
    }
}

/// The number of bytes in a unit.
fn unit_named(name: &str) -> Option<u128> {
    match name.to_lowercase().as_str() {
        "b" | "bytes" => Some(1),
        "k" | "kb" | "ko" => Some(1000),
        "ki" | "kib" | "kio" => Some(1024),
        _ => Unit::named(name).map(Unit::bytes),
    }
}

impl FromStr for Bytes {
    type Err = InputError;

    fn from_str(text: &str) -> Result<Self, InputError> {
        let read = |text: &str| {
            let number = text.trim_end_matches(|letter: char| letter.is_ascii_alphabetic());
            let unit = unit_named(&text[number.len()..])?;
            match number.trim_end() {
                "0" => Some(Self(0)),
                number => Self::of(number.parse().ok()?, unit),
            }
        };
        read(text.trim()).ok_or_else(|| {
            InputError::new(format!(
                "{} is not an amount of data: expected a number with its unit, like 50MB or 1.5GiB",
                Shown(text)
            ))
        })
    }
}

impl fmt::Display for Bytes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let fitting = Self::units().rfind(|&(unit, _)| self.0 >= unit - unit / 2000);
        let (unit, name) = fitting.unwrap_or((1, UNITS[0]));
        padded(f, format_args!("{} {name}", figure(Ratio::new(self.0, unit), Ratio::whole(1))))
    }
}

impl Serialize for Bytes {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let whole = Self::units().rfind(|&(unit, _)| self.0 >= unit && self.0.is_multiple_of(unit));
        let (unit, name) = whole.unwrap_or((1, UNITS[0]));
        serializer.collect_str(&format_args!("{} {name}", self.0 / unit))
    }
}

impl<'de> Deserialize<'de> for Bytes {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let Scalar(value) = Scalar::deserialize(deserializer)?;
        decimal_text(&value).parse().map_err(D::Error::custom)
    }
}
