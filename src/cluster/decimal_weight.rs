//! Weights as people and tools write them, and the whole numbers with the same proportions.

use std::fmt;
use std::num::{NonZeroU16, NonZeroU64};
use std::str::FromStr;

use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;

use super::ratio::{Ratio, common_divisor, whole};
use crate::util::{Scalar, Shown, padded};

/// The maximum number of digits after the point.
const DECIMALS: usize = 18;

/// The number of units in 1.
const ONE: u128 = 1_000_000_000_000_000_000;

/// The largest weight of a service.
const MAX_WEIGHT: u128 = u16::MAX as u128;

/// The largest weight if whole numbers have to be rounded.
const MAX_ROUNDED_WEIGHT: u128 = 1000;

/// A weight as a decimal number above 0, such as the capacity `3.63869`.
///
/// It is exact, with a whole part below 2^64 and up to 18 digits after the point.
/// [`DecimalWeight::scale`] makes [weights of services](crate::Service::with_weight) from such
/// numbers. With serde, it is a number or a text.
///
/// # Examples
///
/// ```
/// use meta0::input::DecimalWeight;
///
/// let disks = ["3.63869".parse()?, "3.63869".parse()?, "7.27738".parse()?];
/// assert!(DecimalWeight::scale(&disks).iter().map(|weight| weight.get()).eq([1, 1, 2]));
/// assert_eq!("100.0".parse::<DecimalWeight>()?.to_string(), "100");
/// # Ok::<(), meta0::input::DecimalWeightError>(())
/// ```
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct DecimalWeight(u128);

impl DecimalWeight {
    pub(crate) const ONE: Self = Self(ONE);

    /// The weight, if it is a whole number.
    #[must_use]
    pub fn whole(self) -> Option<NonZeroU64> {
        if !self.0.is_multiple_of(ONE) {
            return None;
        }
        u64::try_from(self.0 / ONE).ok().and_then(NonZeroU64::new)
    }

    /// Whether the weight is at least `factor` times another one.
    #[cfg(feature = "review")]
    pub(crate) const fn is_times(self, factor: u128, other: Self) -> bool {
        self.0 / factor >= other.0
    }

    /// The weight times a fraction, with 12 decimals: this is exact for whole bytes in TB. `None` if it
    /// is out of range.
    pub(crate) fn times(self, numerator: u128, denominator: u128) -> Option<Self> {
        const STEP: u128 = 1_000_000;
        let steps = (self.0 / STEP).checked_mul(numerator)? / denominator;
        let is_in_range = steps > 0 && u64::try_from(steps / (ONE / STEP)).is_ok();
        is_in_range.then(|| Self(steps * STEP))
    }

    /// The numerator, and the denominator that all weights have: a power of ten.
    pub(crate) const fn parts(self) -> (u128, u128) {
        (self.0, ONE)
    }

    /// The largest power of ten that isn't above the weight, and at least 1.
    pub(crate) fn magnitude(self) -> u64 {
        let whole = u64::try_from(self.0 / ONE).unwrap_or(u64::MAX);
        10_u64.pow(whole.max(1).ilog10())
    }

    /// The part of an amount that falls to `unit` of this weight.
    pub(crate) fn share_of(self, amount: u64, unit: u64) -> Ratio {
        Ratio::wide(u128::from(amount) * ONE, (self.0 / u128::from(unit)).max(1))
    }

    /// Whole numbers up to 65,535 with the same proportions, in the same order.
    ///
    /// If the weights are such numbers, they stay. Otherwise they are divided by their greatest
    /// common divisor, which is exact. If that isn't enough, they are rounded: whole numbers so that
    /// the largest becomes 1000, and decimals so that it becomes 65,535.
    #[must_use]
    pub fn scale(weights: &[Self]) -> Vec<NonZeroU16> {
        let largest = weights.iter().max().map_or(ONE, |weight| weight.0);
        let are_whole = weights.iter().all(|weight| weight.0.is_multiple_of(ONE));
        let divisor = if are_whole && largest <= MAX_WEIGHT * ONE {
            ONE
        } else {
            weights.iter().map(|weight| weight.0).fold(0, common_divisor)
        };
        let largest_quotient = largest / divisor;
        let largest_rounded = if are_whole { MAX_ROUNDED_WEIGHT } else { MAX_WEIGHT };

        let mut scaled = Vec::with_capacity(weights.len());
        for weight in weights {
            let mut number = weight.0 / divisor;
            if largest_quotient > MAX_WEIGHT {
                number = rescale(number, largest_quotient, largest_rounded);
            }
            // A number that is rounded to 0 gets the smallest weight.
            let nonzero = u16::try_from(number).ok().and_then(NonZeroU16::new);
            scaled.push(nonzero.unwrap_or(NonZeroU16::MIN));
        }
        scaled
    }
}

/// `number * new_largest / largest`, rounded to the nearest whole number.
fn rescale(number: u128, largest: u128, new_largest: u128) -> u128 {
    // The shift keeps the product within 128 bits, and more digits than the result has.
    let shift = largest.ilog2().saturating_sub(100);
    let numerator = (number >> shift) * new_largest;
    let denominator = largest >> shift;
    (numerator + denominator / 2) / denominator
}

impl From<NonZeroU64> for DecimalWeight {
    fn from(whole: NonZeroU64) -> Self {
        Self(u128::from(whole.get()) * ONE)
    }
}

impl FromStr for DecimalWeight {
    type Err = DecimalWeightError;

    fn from_str(text: &str) -> Result<Self, DecimalWeightError> {
        match read_units(text) {
            Some(units) if units > 0 => Ok(Self(units)),
            _ => Err(DecimalWeightError { text: text.to_owned() }),
        }
    }
}

/// Reads a decimal number such as `4`, `+3.64` or `.5`, in units of `1 / ONE`.
fn read_units(text: &str) -> Option<u128> {
    let number = text.trim_prefix('+');
    let (before_point, after_point) = number.split_once('.').unwrap_or((number, ""));
    let decimals = after_point.trim_end_matches('0');
    if decimals.len() > DECIMALS {
        return None;
    }

    let ones: u64 = if before_point.is_empty() { 0 } else { whole(before_point)? };
    let fraction: u128 = whole(&format!("{decimals:0<DECIMALS$}"))?;
    Some(u128::from(ones) * ONE + fraction)
}

impl fmt::Display for DecimalWeight {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = format!("{}.{:0DECIMALS$}", self.0 / ONE, self.0 % ONE);
        let trimmed = text.trim_end_matches('0').trim_end_matches('.');
        padded(f, format_args!("{trimmed}"))
    }
}

impl Serialize for DecimalWeight {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if let Some(whole) = self.whole() {
            return serializer.serialize_u64(whole.get());
        }

        let text = self.to_string();
        // A float holds 15 digits. With the point, these are 16 characters.
        let fits_float = text.len() <= 16;
        match text.parse() {
            Ok(float) if fits_float => serializer.serialize_f64(float),
            _ => serializer.serialize_str(&text),
        }
    }
}

impl<'de> Deserialize<'de> for DecimalWeight {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let Scalar(value) = Scalar::deserialize(deserializer)?;
        decimal_text(&value).parse().map_err(D::Error::custom)
    }
}

/// A JSON value as the text that a weight is read from.
pub(super) fn decimal_text(value: &Value) -> String {
    if let Some(text) = value.as_str() {
        return text.trim().to_owned();
    }
    if value.is_f64()
        && let Some(float) = value.as_f64()
    {
        // This is the shortest decimal that stands for the float, and has no exponent.
        return float.to_string();
    }
    value.to_string()
}

/// Text that is no [`DecimalWeight`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{} is not a weight: expected a number above 0, like 4 or 3.64", Shown(.text))]
pub struct DecimalWeightError {
    text: String,
}
