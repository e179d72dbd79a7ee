//! Exact fractions, such as the fair share of a load.

use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::util::padded;

/// An exact fraction, at least 0.
///
/// Fractions are compared and printed by value: `6/4` is `3/2`. With serde and `parse`, they are
/// read from the text that they print as: `7/2` or `3`. Numerators and denominators of more than 64
/// bits can't be read.
///
/// # Examples
///
/// ```
/// use meta0::reports::Ratio;
///
/// let share = Ratio::new(7, 2);
/// assert_eq!((share.floor(), share.ceil()), (3, 4));
/// assert_eq!(share.to_f64(), 3.5);
/// assert_eq!(share.to_string(), "7/2");
/// assert_eq!("14/4".parse(), Ok(share));
/// assert!("7/0".parse::<Ratio>().is_err());
/// ```
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct Ratio {
    // The terms are not always the lowest, since reducing them takes divisions. So `Eq` and `Hash`
    // can't be derived.
    numerator: u128,
    denominator: u128,
}

impl Ratio {
    /// Zero.
    pub const ZERO: Self = Self::whole(0);

    /// Creates the fraction `numerator / denominator`.
    ///
    /// # Panics
    ///
    /// If the denominator is 0.
    #[must_use]
    pub const fn new(numerator: u64, denominator: u64) -> Self {
        assert!(denominator != 0, "a fraction has a denominator");
        Self { numerator: numerator as u128, denominator: denominator as u128 }
    }

    /// The same for larger terms. The denominator must not be 0.
    pub(crate) const fn wide(numerator: u128, denominator: u128) -> Self {
        Self { numerator, denominator }
    }

    /// Creates a whole number.
    #[must_use]
    pub const fn whole(number: u64) -> Self {
        Self { numerator: number as u128, denominator: 1 }
    }

    /// Rounds down to a whole number; `u64::MAX` if the result has more than 64 bits.
    #[must_use]
    pub fn floor(self) -> u64 {
        // Nearly all shares fit in 64 bits, whose division needs no call.
        if let (Ok(numerator), Ok(denominator)) =
            (u64::try_from(self.numerator), u64::try_from(self.denominator))
        {
            return numerator / denominator;
        }
        u64::try_from(self.numerator / self.denominator).unwrap_or(u64::MAX)
    }

    /// Rounds up to a whole number; `u64::MAX` if the result has more than 64 bits.
    #[must_use]
    pub fn ceil(self) -> u64 {
        let floor = self.floor();
        floor.saturating_add(u64::from(u128::from(floor) * self.denominator < self.numerator))
    }

    /// The nearest floating-point number, for display and statistics. Different fractions can have
    /// the same one, so compare the fractions themselves.
    #[must_use]
    #[expect(clippy::cast_precision_loss, reason = "the result is rounded")]
    pub fn to_f64(self) -> f64 {
        let (numerator, denominator) = self.parts();
        numerator as f64 / denominator as f64
    }

    /// The number for people, rounded to at most so many decimals: `13107.2`, or `4`.
    ///
    /// More than 9 decimals count as 9.
    #[must_use]
    pub fn to_decimal(self, decimals: u32) -> String {
        let width = decimals.min(9);
        let scale = 10_u128.pow(width);
        let Self { numerator, denominator } = self.rounded();
        // The fixed-point number is rounded down, which must not decide a half.
        let scaled = ((numerator + 1) * scale + denominator / 2) / denominator;
        let text = format!("{}.{:02$}", scaled / scale, scaled % scale, width as usize);
        text.trim_end_matches('0').trim_end_matches('.').to_owned()
    }

    /// The numerator and the denominator in lowest terms.
    #[must_use]
    pub fn parts(self) -> (u128, u128) {
        let lowest = self.reduced();
        (lowest.numerator, lowest.denominator)
    }

    /// The same fraction in lowest terms.
    pub(crate) fn reduced(self) -> Self {
        let Self { numerator, denominator } = self;
        let divisor = common_divisor(numerator, denominator);
        Self { numerator: numerator / divisor, denominator: denominator / divisor }
    }

    /// Rounds down, and returns the remainder too.
    pub(crate) fn split(self) -> (u64, Self) {
        let whole = self.floor();
        let remainder = self.numerator - u128::from(whole) * self.denominator;
        (whole, Self { numerator: remainder, ..self })
    }

    /// Whether the denominator has more than `bits` bits, without reducing the fraction.
    pub(crate) const fn has_denominator_beyond(self, bits: u32) -> bool {
        self.denominator >> bits > 0
    }

    /// The sum. If the denominators are equal, as in the sums of a domain, this needs no division.
    #[inline]
    pub(crate) fn plus(self, other: Self) -> Self {
        if self.numerator == 0 {
            return other;
        }
        if self.denominator == other.denominator {
            return Self { numerator: self.numerator + other.numerator, ..self };
        }
        self.plus_unlike(other)
    }

    /// The sum of fractions with different denominators. If the result in lowest terms has more
    /// than 128 bits, it is rounded to a multiple of 1 / 2^32.
    fn plus_unlike(self, other: Self) -> Self {
        let left = self.reduced();
        let right = other.reduced();
        if let Some(sum) = left.checked_plus(right, 1) {
            return sum;
        }

        // The product of the denominators is too large, but their least common multiple may fit.
        let divisor = common_divisor(left.denominator, right.denominator);
        if let Some(sum) = left.checked_plus(right, divisor) {
            return sum;
        }
        left.rounded().plus(right.rounded())
    }

    /// The exact sum in lowest terms; `None` on overflow. `divisor` must divide both denominators.
    #[inline]
    fn checked_plus(self, other: Self, divisor: u128) -> Option<Self> {
        let self_factor = other.denominator / divisor;
        let other_factor = self.denominator / divisor;
        let self_term = self.numerator.checked_mul(self_factor)?;
        let other_term = other.numerator.checked_mul(other_factor)?;
        let numerator = self_term.checked_add(other_term)?;
        let denominator = self.denominator.checked_mul(self_factor)?;
        Some(Self { numerator, denominator }.reduced())
    }

    /// Rounds down to a multiple of 1 / 2^32.
    fn rounded(self) -> Self {
        let (whole, rest) = self.split();
        // Both terms of the rest are cut to 96 bits, which leaves room for the shift by 32.
        let denominator_bits = rest.denominator.bit_width();
        let excess_bits = denominator_bits.saturating_sub(96);
        let numerator = rest.numerator >> excess_bits;
        let denominator = rest.denominator >> excess_bits;
        let fraction = (numerator << 32) / denominator;
        Self { numerator: (u128::from(whole) << 32) + fraction, denominator: 1 << 32 }
    }

    /// Compares two fractions whose products have more than 128 bits: first the whole parts, then
    /// the inverses of the remainders.
    fn cmp_by_parts(self, other: Self) -> Ordering {
        let whole = self.numerator / self.denominator;
        let other_whole = other.numerator / other.denominator;
        if whole != other_whole {
            return whole.cmp(&other_whole);
        }

        let rest = self.numerator % self.denominator;
        let other_rest = other.numerator % other.denominator;
        if rest == 0 || other_rest == 0 {
            return rest.cmp(&other_rest);
        }

        // The larger remainder has the smaller inverse, so the sides change. The denominators
        // shrink as in Euclid's algorithm, so the recursion ends.
        let inverse = Self { numerator: self.denominator, denominator: rest };
        let other_inverse = Self { numerator: other.denominator, denominator: other_rest };
        other_inverse.cmp_by_parts(inverse)
    }

    /// `self * (1 - part)`, for a part of at most 1.
    pub(crate) const fn times_one_minus(self, part: Self) -> Self {
        Self {
            numerator: self.numerator * (part.denominator - part.numerator),
            denominator: self.denominator * part.denominator,
        }
    }

    /// `self * (1 + part)`.
    pub(crate) const fn times_one_plus(self, part: Self) -> Self {
        Self {
            numerator: self.numerator * (part.denominator + part.numerator),
            denominator: self.denominator * part.denominator,
        }
    }

    /// The product with a factor whose parts are below 2^32, for a text. It may be rounded.
    pub(crate) fn scaled(self, factor: Self) -> Self {
        // With at most 96 bits, both products fit.
        let excess = (self.numerator | self.denominator).bit_width().saturating_sub(96);
        let numerator = (self.numerator >> excess) * factor.numerator;
        Self::wide(numerator, (self.denominator >> excess).max(1) * factor.denominator).reduced()
    }

    /// The quotient. A `divisor` of 0 counts as 1.
    pub(crate) fn over(self, divisor: u64) -> Self {
        Self { denominator: self.denominator * u128::from(divisor.max(1)), ..self }.reduced()
    }
}

/// The greatest common divisor, by Euclid's algorithm. That of 0 and a number is this number.
pub(crate) const fn common_divisor(a: u128, b: u128) -> u128 {
    let mut divisor = a;
    let mut rest = b;
    while rest != 0 {
        let next_rest = divisor % rest;
        divisor = rest;
        rest = next_rest;
    }
    divisor
}

impl Hash for Ratio {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.parts().hash(state);
    }
}

impl PartialEq for Ratio {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for Ratio {}

impl PartialOrd for Ratio {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Ratio {
    fn cmp(&self, other: &Self) -> Ordering {
        if self.denominator == other.denominator {
            return self.numerator.cmp(&other.numerator);
        }

        // a/b < c/d if and only if a * d < c * b.
        let left = self.reduced();
        let right = other.reduced();
        let left_product = left.numerator.checked_mul(right.denominator);
        let right_product = right.numerator.checked_mul(left.denominator);
        match (left_product, right_product) {
            (Some(left_product), Some(right_product)) => left_product.cmp(&right_product),
            _ => left.cmp_by_parts(right),
        }
    }
}

impl fmt::Display for Ratio {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.parts() {
            (numerator, 1) => padded(f, format_args!("{numerator}")),
            (numerator, denominator) => padded(f, format_args!("{numerator}/{denominator}")),
        }
    }
}

impl From<Ratio> for String {
    fn from(ratio: Ratio) -> Self {
        ratio.to_string()
    }
}

impl TryFrom<String> for Ratio {
    type Error = RatioError;

    fn try_from(text: String) -> Result<Self, RatioError> {
        text.parse()
    }
}

impl FromStr for Ratio {
    type Err = RatioError;

    fn from_str(text: &str) -> Result<Self, RatioError> {
        let (numerator, denominator) = text.split_once('/').unwrap_or((text, "1"));
        match (whole(numerator), whole(denominator)) {
            (Some(numerator), Some(denominator)) if denominator > 0 => {
                Ok(Self::new(numerator, denominator))
            }
            _ => Err(RatioError { text: text.to_owned() }),
        }
    }
}

/// Reads a number that has only digits.
pub(crate) fn whole<T: FromStr>(text: &str) -> Option<T> {
    // `parse` alone would accept a sign.
    if !text.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    text.parse().ok()
}

/// The text is not a fraction.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{text:?} is not a fraction: expected 7 or 7/2")]
pub struct RatioError {
    text: String,
}

impl RatioError {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sums_are_exact() {
        let third = Ratio::new(1, 3);
        assert_eq!(third.plus(third).plus(third), Ratio::whole(1));
        assert_eq!(third.plus(Ratio::new(1, 6)).to_string(), "1/2");
        assert_eq!(Ratio::new(7, 3).over(7), third);
        assert!(Ratio::new(2, 3) > Ratio::new(3, 5));
        assert_ne!(third, Ratio::new(1, 2));
    }

    #[test]
    fn terms_of_more_than_64_bits_are_as_exact() {
        let sixth = Ratio::new(u64::MAX, 6);
        let half = sixth.plus(sixth).plus(sixth);
        assert_eq!((half.floor(), half.ceil()), (u64::MAX / 2, u64::MAX / 2 + 1));
        assert_eq!(half.parts(), (u128::from(u64::MAX), 2));
        assert_eq!(half.plus(half), Ratio::whole(u64::MAX));
    }

    #[test]
    fn a_whole_number_with_long_terms_is_below_the_next_fraction() {
        let whole = Ratio::wide(3 << 100, 1 << 100);
        let more = Ratio::wide((3 << 99) + 1, 1 << 99);
        assert_eq!((whole.cmp(&more), more.cmp(&whole)), (Ordering::Less, Ordering::Greater));
        assert_eq!(whole, Ratio::wide(3 << 99, 1 << 99));
    }

    #[test]
    fn what_128_bits_do_not_hold_is_ordered_and_rounded() {
        let long = |numerator, denominator| Ratio { numerator, denominator };
        let low = long(u128::MAX / 3, u128::MAX / 2);
        let high = long(u128::MAX / 3 + 1, u128::MAX / 2);
        assert_eq!((low.cmp(&high), high.cmp(&low)), (Ordering::Less, Ordering::Greater));
        assert_eq!(low, low.plus(Ratio::ZERO));
        assert!(Ratio::new(2, 3) < low && low > Ratio::new(u64::MAX / 2, u64::MAX));
        let (sum, rest) = low.plus(long(1, u128::MAX - 1)).plus(Ratio::whole(7)).split();
        assert_eq!((sum, (rest.to_f64() * 1e6).round()), (7, 666_667.0));
    }

    #[test]
    fn fractions_go_through_text() {
        for (text, parts) in [("0", (0, 1)), ("6/4", (3, 2)), ("7", (7, 1)), ("007/14", (1, 2))] {
            let ratio: Ratio = text.parse().unwrap();
            assert_eq!(ratio.parts(), parts);
            let json = serde_json::to_string(&ratio).unwrap();
            assert_eq!(json, format!("{:?}", ratio.to_string()));
            assert_eq!(serde_json::from_str::<Ratio>(&json).unwrap(), ratio);
        }
        for text in ["", "/", "1/", "/1", "1/0", "-1", "+1", "1/-1", "1.5", "1/2/3", " 1"] {
            let error = text.parse::<Ratio>().unwrap_err();
            let wanted = "is not a fraction: expected 7 or 7/2";
            assert_eq!(error.to_string(), format!("{text:?} {wanted}"));
        }
    }
}
