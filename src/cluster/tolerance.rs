//! The tolerance, which widens the bands of fair loads.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::cluster::ratio::{Ratio, whole};

/// How far a load may be outside its fair share, as a fraction of the share. Defaults to 0.
///
/// Reads `0.05`, `5%` and `1/20`, with serde too, and writes `1/20`.
///
/// # Examples
///
/// ```
/// use meta0::Tolerance;
///
/// let tolerance: Tolerance = "5%".parse()?;
/// assert_eq!(tolerance, "0.05".parse()?);
/// assert_eq!(tolerance, Tolerance::new(1, 20)?);
/// assert_eq!(tolerance.to_string(), "1/20");
/// # Ok::<(), meta0::rules::ToleranceError>(())
/// ```
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct Tolerance(Ratio);

impl Tolerance {
    /// No tolerance: bands are only as wide as rounding makes them.
    pub const ZERO: Self = Self(Ratio::ZERO);

    /// Creates the tolerance `numerator / denominator`.
    ///
    /// # Errors
    ///
    /// [`ToleranceError`] if the denominator is 0, or if the tolerance is above 1. A load that may
    /// differ by more than its whole share is never balanced.
    pub fn new(numerator: u32, denominator: u32) -> Result<Self, ToleranceError> {
        if numerator > denominator || denominator == 0 {
            return Err(ToleranceError { text: format!("{numerator}/{denominator}") });
        }
        Ok(Self(Ratio::new(numerator.into(), denominator.into()).reduced()))
    }

    /// The tolerance as a fraction of the share, in lowest terms.
    #[must_use]
    pub const fn get(self) -> Ratio {
        self.0
    }

    /// `share * (1 - tolerance)` rounded down, and `share * (1 + tolerance)` rounded up.
    pub(crate) fn widen(self, share: Ratio) -> (u64, u64) {
        if self == Self::ZERO {
            return (share.floor(), share.ceil());
        }
        let low = share.times_one_minus(self.0);
        let high = share.times_one_plus(self.0);
        (low.floor(), high.ceil())
    }
}

/// [`Tolerance::ZERO`].
impl Default for Tolerance {
    fn default() -> Self {
        Self::ZERO
    }
}

impl From<Tolerance> for String {
    fn from(tolerance: Tolerance) -> Self {
        tolerance.to_string()
    }
}

impl TryFrom<String> for Tolerance {
    type Error = ToleranceError;

    fn try_from(text: String) -> Result<Self, ToleranceError> {
        text.parse()
    }
}

impl fmt::Display for Tolerance {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl FromStr for Tolerance {
    type Err = ToleranceError;

    fn from_str(text: &str) -> Result<Self, ToleranceError> {
        // The error has the text as it was written, not the fraction that it stands for.
        read_tolerance(text).ok_or_else(|| ToleranceError { text: text.to_owned() })
    }
}

/// Reads `1/20`, `5%` or `0.05`.
fn read_tolerance(text: &str) -> Option<Tolerance> {
    if let Some((numerator, denominator)) = text.split_once('/') {
        return Tolerance::new(whole(numerator)?, whole(denominator)?).ok();
    }
    match text.strip_suffix('%') {
        Some(percent) => read_decimal(percent, 100),
        None => read_decimal(text, 1),
    }
}

/// Reads a decimal number, and divides it by `divisor`.
fn read_decimal(text: &str, divisor: u32) -> Option<Tolerance> {
    let (before_point, after_point) = text.split_once('.').unwrap_or((text, ""));
    let ones: u32 = whole(before_point)?;
    let decimals = if after_point.is_empty() { 0 } else { whole(after_point)? };

    let decimal_places = u32::try_from(after_point.len()).ok()?;
    let scale = 10_u32.checked_pow(decimal_places)?;
    let numerator = ones.checked_mul(scale)?.checked_add(decimals)?;
    let denominator = scale.checked_mul(divisor)?;
    Tolerance::new(numerator, denominator).ok()
}

/// The text is not a tolerance, or the tolerance is above 1.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{text:?} {}", self.reason())]
pub struct ToleranceError {
    text: String,
}

impl ToleranceError {
    fn reason(&self) -> String {
        match self.text.parse::<u32>() {
            Ok(factor @ 2..=100) => {
                format!("is {factor} times the fair share: did you mean {}%?", self.text)
            }
            _ => "is not a tolerance: expected 0 to 1, like 0.05, 5% or 1/20".to_owned(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tolerance_widens_both_ways() {
        let widen = |text: &str| text.parse::<Tolerance>().unwrap().widen(Ratio::new(201, 2));
        assert_eq!(widen("0"), (100, 101));
        assert_eq!(widen("1%"), (99, 102));
        assert_eq!(widen("0.5"), (50, 151));
        assert_eq!(widen("1"), (0, 201));
        assert_eq!("5%".parse::<Tolerance>().unwrap().to_string(), "1/20");
    }

    #[test]
    fn a_tolerance_goes_through_text() {
        let json = serde_json::to_string(&Tolerance::new(2, 40).unwrap()).unwrap();
        assert_eq!(json, r#""1/20""#);
        assert_eq!(
            serde_json::from_str::<Tolerance>(r#""5%""#).unwrap(),
            Tolerance::new(1, 20).unwrap()
        );
        assert!(serde_json::from_str::<Tolerance>(r#""x""#).is_err());
    }

    #[test]
    fn what_is_no_tolerance_is_refused() {
        let malformed =
            ["", "x", "-1", "+1", "1/0", "1e3", "%", ".5%%", "9999999999", "0.00000000001"];
        let above_one = ["3/2", "101%", "1.01", "101"];
        for text in malformed.into_iter().chain(above_one) {
            let error = text.parse::<Tolerance>().unwrap_err();
            let wanted = "is not a tolerance: expected 0 to 1, like 0.05, 5% or 1/20";
            assert_eq!(error.to_string(), format!("{text:?} {wanted}"));
        }
        assert_eq!(
            "5".parse::<Tolerance>().unwrap_err().to_string(),
            "\"5\" is 5 times the fair share: did you mean 5%?"
        );
    }
}
