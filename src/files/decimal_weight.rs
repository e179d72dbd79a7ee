//! Weights as people and tools write them, and the whole numbers with the same proportions.

use std::fmt;
use std::num::{NonZeroU16, NonZeroU64};
use std::str::FromStr;

use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;

use crate::cluster::{common_divisor, whole};
use crate::util::{Shown, padded};

/// The maximum number of digits after the point.
const DECIMALS: usize = 18;

/// The number of units in 1.
const ONE: u128 = 1_000_000_000_000_000_000;

/// The largest weight if whole numbers have to be rounded.
const ROUNDED: u128 = 1000;

/// A weight as a decimal number above 0, such as the capacity `3.63869`.
///
/// It is exact, with a whole part below 2^64 and up to 18 digits after the point.
/// [`DecimalWeight::scale`] makes [weights of services](crate::Service::with_weight) from such
/// numbers. With serde, it is a number or a text.
///
/// # Examples
///
/// ```
/// use meta0::files::DecimalWeight;
///
/// let disks = ["3.63869".parse()?, "3.63869".parse()?, "7.27738".parse()?];
/// assert!(DecimalWeight::scale(&disks).iter().map(|weight| weight.get()).eq([1, 1, 2]));
/// assert_eq!("100.0".parse::<DecimalWeight>()?.to_string(), "100");
/// # Ok::<(), meta0::files::DecimalWeightError>(())
/// ```
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct DecimalWeight(u128);

impl DecimalWeight {
    /// The weight, if it is a whole number.
    #[must_use]
    pub fn whole(self) -> Option<NonZeroU64> {
        let whole = u64::try_from(self.0 / ONE).ok().filter(|_| self.0.is_multiple_of(ONE));
        whole.and_then(NonZeroU64::new)
    }

    /// Whether another weight is more than a thousand times this one, which suggests another unit.
    #[must_use]
    pub const fn is_negligible_beside(self, other: Self) -> bool {
        self.0 < other.0 / 1000
    }

    /// Whole numbers up to 65,535 with the same proportions, in the same order.
    ///
    /// If the weights are such numbers, they stay. Otherwise they are divided by their greatest
    /// common divisor, which is exact. If that isn't enough, they are rounded: whole numbers so that
    /// the largest becomes 1000, and decimals so that it becomes 65,535.
    #[must_use]
    pub fn scale(weights: &[Self]) -> Vec<NonZeroU16> {
        const MAX: u128 = u16::MAX as u128;
        let units = || weights.iter().map(|weight| weight.0);
        let largest = units().max().unwrap_or(ONE);
        let are_whole = units().all(|units| units.is_multiple_of(ONE));
        let divisor =
            if are_whole && largest <= MAX * ONE { ONE } else { units().fold(0, common_divisor) };
        let scaled = |units: u128| {
            let (number, largest) = (units / divisor, largest / divisor);
            if largest <= MAX {
                return number;
            }
            // The shift keeps the product within 128 bits, and more digits than the result has.
            let shift = largest.ilog2().saturating_sub(100);
            let (number, largest) = (number >> shift, largest >> shift);
            (number * if are_whole { ROUNDED } else { MAX } + largest / 2) / largest
        };
        let weight = |units| u16::try_from(scaled(units)).ok().and_then(NonZeroU16::new);
        units().map(|units| weight(units).unwrap_or(NonZeroU16::MIN)).collect()
    }
}

impl From<NonZeroU64> for DecimalWeight {
    fn from(whole: NonZeroU64) -> Self {
        Self(u128::from(whole.get()) * ONE)
    }
}

impl FromStr for DecimalWeight {
    type Err = DecimalWeightError;

    fn from_str(text: &str) -> Result<Self, DecimalWeightError> {
        let number = text.strip_prefix('+').unwrap_or(text);
        let (before, after) = number.split_once('.').unwrap_or((number, ""));
        let after = after.trim_end_matches('0');
        let units = || {
            let before: u64 = if before.is_empty() { 0 } else { whole(before)? };
            let after: u128 =
                whole(&format!("{after:0<DECIMALS$}")).filter(|_| after.len() <= DECIMALS)?;
            Some(u128::from(before) * ONE + after).filter(|&units| units > 0)
        };
        units().map(Self).ok_or_else(|| DecimalWeightError { text: text.to_owned() })
    }
}

impl fmt::Display for DecimalWeight {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = format!("{}.{:0DECIMALS$}", self.0 / ONE, self.0 % ONE);
        padded(f, format_args!("{}", text.trim_end_matches('0').trim_end_matches('.')))
    }
}

impl Serialize for DecimalWeight {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let text = self.to_string();
        match (self.whole(), text.parse::<f64>()) {
            (Some(whole), _) => serializer.serialize_u64(whole.get()),
            // A float holds 15 digits.
            (None, Ok(float)) if text.len() <= 16 => serializer.serialize_f64(float),
            _ => serializer.serialize_str(&text),
        }
    }
}

impl<'de> Deserialize<'de> for DecimalWeight {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let value = Value::deserialize(deserializer)?;
        let text = match (&value, value.as_f64().filter(|_| value.is_f64())) {
            (Value::String(text), _) => text.trim().to_owned(),
            // This is the shortest decimal that stands for the float, and has no exponent.
            (_, Some(float)) => float.to_string(),
            _ => value.to_string(),
        };
        text.parse().map_err(D::Error::custom)
    }
}

/// Text that is no [`DecimalWeight`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{} is not a weight: expected a number above 0, like 4 or 3.64", Shown(.text))]
pub struct DecimalWeightError {
    text: String,
}
