//! Fractions for the judges, which must not rely on the library's arithmetic.

use std::cmp::Ordering;
use std::iter::Sum;
use std::ops::{Add, Mul, Sub};

use meta0::Tolerance;
use meta0::reports::Ratio;

/// A fraction in lowest terms, with a positive denominator.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Exact {
    numerator: i128,
    denominator: i128,
}

impl Exact {
    pub(crate) const ZERO: Self = Self { numerator: 0, denominator: 1 };

    pub(crate) fn new(numerator: i128, denominator: i128) -> Self {
        let divisor = greatest_common_divisor(numerator.abs(), denominator);
        Self { numerator: numerator / divisor, denominator: denominator / divisor }
    }

    pub(crate) fn whole(number: usize) -> Self {
        Self::new(number.try_into().unwrap(), 1)
    }

    /// The fraction divided by a whole number.
    pub(crate) fn over(self, divisor: usize) -> Self {
        Self::new(self.numerator, self.denominator * i128::try_from(divisor).unwrap())
    }

    /// Rounds down. A negative fraction gives 0.
    pub(crate) fn floor(self) -> u64 {
        u64::try_from(self.numerator.div_euclid(self.denominator)).unwrap_or(0)
    }

    /// Rounds up. A negative fraction gives 0.
    pub(crate) fn ceil(self) -> u64 {
        Self::new(self.numerator + self.denominator - 1, self.denominator).floor()
    }
}

fn greatest_common_divisor(a: i128, b: i128) -> i128 {
    if b == 0 { a } else { greatest_common_divisor(b, a % b) }
}

impl From<Ratio> for Exact {
    fn from(ratio: Ratio) -> Self {
        let (numerator, denominator) = ratio.parts();
        Self::new(numerator.try_into().unwrap(), denominator.try_into().unwrap())
    }
}

impl From<Tolerance> for Exact {
    fn from(tolerance: Tolerance) -> Self {
        let text = tolerance.to_string();
        let (numerator, denominator) = text.split_once('/').unwrap_or((&text, "1"));
        Self::new(numerator.parse().unwrap(), denominator.parse().unwrap())
    }
}

impl Ord for Exact {
    fn cmp(&self, other: &Self) -> Ordering {
        (self.numerator * other.denominator).cmp(&(other.numerator * self.denominator))
    }
}

impl PartialOrd for Exact {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Add for Exact {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        let numerator = self.numerator * other.denominator + other.numerator * self.denominator;
        Self::new(numerator, self.denominator * other.denominator)
    }
}

impl Sub for Exact {
    type Output = Self;

    fn sub(self, other: Self) -> Self {
        let numerator = self.numerator * other.denominator - other.numerator * self.denominator;
        Self::new(numerator, self.denominator * other.denominator)
    }
}

impl Mul for Exact {
    type Output = Self;

    fn mul(self, other: Self) -> Self {
        Self::new(self.numerator * other.numerator, self.denominator * other.denominator)
    }
}

impl Sum for Exact {
    fn sum<I: Iterator<Item = Self>>(parts: I) -> Self {
        parts.fold(Self::ZERO, Self::add)
    }
}
