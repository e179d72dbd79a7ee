//! Prefixes of container IDs, and the bases that they belong to.
//!
//! A container ID has 64 hex digits. meta0 has an entry for each value of the first four, the
//! *prefix*. A namespace has a number of *digits* (`ns.meta1_digits`, 0 to 4). All prefixes with
//! the same first digits form a *base*: one meta1 database on each of its services.

use std::fmt;
use std::str::FromStr;

use serde::de::{self, Unexpected, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::util::{padded, plural};

/// The number of prefixes of a mapping, whatever its digits: 65,536.
pub const PREFIXES: usize = 1 << 16;

/// The first four hex digits of a container ID.
///
/// Prints as four upper-case hex digits. Lower case can be read too. With serde, a prefix is this
/// string.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Prefix(u16);

impl Prefix {
    /// Creates the prefix with this value: `Prefix::new(0xAF)` is `00AF`.
    #[must_use]
    pub const fn new(value: u16) -> Self {
        Self(value)
    }

    /// The value, 0 to 65,535.
    #[must_use]
    pub const fn get(self) -> u16 {
        self.0
    }
}

impl fmt::Display for Prefix {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        padded(f, format_args!("{:04X}", self.0))
    }
}

impl FromStr for Prefix {
    type Err = PrefixError;

    fn from_str(text: &str) -> Result<Self, PrefixError> {
        // `from_str_radix` alone would accept a sign, and other lengths.
        let is_four_digits = text.len() == 4 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
        match u16::from_str_radix(text, 16) {
            Ok(value) if is_four_digits => Ok(Self(value)),
            _ => Err(PrefixError::NotAPrefix { text: text.to_owned() }),
        }
    }
}

/// The number of leading digits of a prefix that name a base: 0 to 4.
///
/// Defaults to 4. Reads and prints as a number, with serde too.
///
/// # Examples
///
/// ```
/// use meta0::Digits;
///
/// let digits = Digits::try_from(2)?;
/// assert_eq!((digits.count(), digits.bases().len()), (256, 256));
/// assert!(digits.bases().rev().take(2).map(|base| base.to_string()).eq(["FF", "FE"]));
/// assert!(Digits::try_from(5).is_err());
///
/// const DIGITS: Digits = Digits::new(3).unwrap();
/// assert_eq!(DIGITS.count(), 4096);
/// # Ok::<(), meta0::parts::PrefixError>(())
/// ```
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Digits(u8);

impl Digits {
    /// Four digits: each prefix is a base.
    pub const MAX: Self = Self(4);

    /// Creates a number of digits; `None` if it is above 4. `Digits::try_from` returns an error
    /// with the reason instead.
    #[must_use]
    pub const fn new(digits: u8) -> Option<Self> {
        if digits <= 4 { Some(Self(digits)) } else { None }
    }

    /// The digits as a number, from 0 to 4.
    #[must_use]
    pub const fn get(self) -> u8 {
        self.0
    }

    /// The number of bases, `16^digits`.
    #[must_use]
    pub const fn count(self) -> usize {
        1 << (4 * self.0)
    }

    /// The number of prefixes of each base, `16^(4 - digits)`.
    #[must_use]
    pub const fn siblings(self) -> usize {
        PREFIXES >> (4 * self.0)
    }

    /// The base with this index; `None` if there is none.
    #[must_use]
    pub const fn base(self, index: usize) -> Option<Base> {
        if index < self.count() {
            #[expect(clippy::cast_possible_truncation, reason = "less than 65,536")]
            Some(Base { digits: self, index: index as u16 })
        } else {
            None
        }
    }

    /// All bases, in ascending order.
    pub fn bases(self) -> impl DoubleEndedIterator<Item = Base> + ExactSizeIterator + Clone {
        #[expect(clippy::cast_possible_truncation, reason = "below 65,536")]
        (0..self.count()).map(move |index| Base { digits: self, index: index as u16 })
    }
}

impl Default for Digits {
    fn default() -> Self {
        Self::MAX
    }
}

impl fmt::Display for Digits {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl TryFrom<u8> for Digits {
    type Error = PrefixError;

    fn try_from(digits: u8) -> Result<Self, PrefixError> {
        Self::new(digits).ok_or(PrefixError::DigitsOutOfRange { digits })
    }
}

impl FromStr for Digits {
    type Err = PrefixError;

    fn from_str(text: &str) -> Result<Self, PrefixError> {
        let digits: u8 =
            text.parse().map_err(|_| PrefixError::NotDigits { text: text.to_owned() })?;
        Self::try_from(digits)
    }
}

/// One meta1 database: all prefixes with the same first digits.
///
/// Bases are ordered by digits, then by index. A base prints as its short name, which has as many
/// digits as the namespace.
///
/// With serde, a base is written as its first prefix, with four digits. It can't be read without
/// the number of digits, since `BE00` can be a base of 2, 3 or 4 digits. So there is no
/// `Deserialize` and no `FromStr`: use [`Base::parse`].
///
/// # Examples
///
/// ```
/// use meta0::{Base, Digits, Prefix};
///
/// let digits = Digits::try_from(2)?;
/// let prefix: Prefix = "beef".parse()?;
/// assert_eq!((prefix.get(), prefix.to_string()), (0xBEEF, "BEEF".to_owned()));
/// let base = Base::of(prefix, digits);
/// assert_eq!(base.to_string(), "BE");
/// assert_eq!(base.first_prefix().to_string(), "BE00");
/// assert_eq!(base.prefixes().count(), 256);
/// assert_eq!(base.cid(), format!("BE{}", "0".repeat(62)));
///
/// assert_eq!([Base::parse("be", digits)?, Base::parse("BE00", digits)?], [base; 2]);
/// assert!(Base::parse("BEEF", digits).is_err());
/// # Ok::<(), meta0::parts::PrefixError>(())
/// ```
#[doc(alias = "shard")]
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Base {
    digits: Digits,
    index: u16,
}

impl Base {
    /// The base of a prefix. [`prefix_to_base`] is the same as a function.
    #[must_use]
    pub const fn of(prefix: Prefix, digits: Digits) -> Self {
        // With 0 digits, all 16 bits are dropped. This shift would overflow a `u16`.
        let dropped_bits = 16 - 4 * digits.0;
        #[expect(clippy::cast_possible_truncation, reason = "a u16 shifted right")]
        Self { digits, index: (prefix.0 as u32 >> dropped_bits) as u16 }
    }

    /// Reads a base from its short name, with as many hex digits as `digits`, or from its file
    /// name, which is the short name padded with `0` to four digits.
    ///
    /// # Errors
    ///
    /// [`PrefixError::NotABase`] for any other text.
    pub fn parse(text: &str, digits: Digits) -> Result<Self, PrefixError> {
        let refused = || PrefixError::NotABase { text: text.to_owned(), digits };
        if text.len() != usize::from(digits.0) && text.len() != 4 {
            return Err(refused());
        }

        let file_name = format!("{text:0<4}");
        let prefix = file_name.parse().map_err(|_| refused())?;
        let base = Self::of(prefix, digits);
        // The other prefixes of a base don't name it: with 2 digits, `BEEF` is not `BE`.
        if base.first_prefix() == prefix { Ok(base) } else { Err(refused()) }
    }

    /// The number of digits that name the base.
    #[must_use]
    pub const fn digits(self) -> Digits {
        self.digits
    }

    /// The index among all bases with as many digits, from 0.
    #[must_use]
    pub const fn index(self) -> usize {
        self.index as usize
    }

    /// The same as [`Base::index`], in 16 bits.
    pub(crate) const fn number(self) -> u16 {
        self.index
    }

    /// The first prefix. It is also the file name of the base.
    #[must_use]
    pub const fn first_prefix(self) -> Prefix {
        #[expect(clippy::cast_possible_truncation, reason = "below 65,536 by construction")]
        Prefix((self.index() * self.digits.siblings()) as u16)
    }

    /// All prefixes, in ascending order.
    pub fn prefixes(self) -> impl DoubleEndedIterator<Item = Prefix> + ExactSizeIterator + Clone {
        let first = self.index() * self.digits.siblings();
        #[expect(clippy::cast_possible_truncation, reason = "below 65,536 by construction")]
        (first..first + self.digits.siblings()).map(|value| Prefix(value as u16))
    }

    /// The container ID that names the base: its short name padded with `0` to 64 digits.
    #[doc(alias = "get_cid_and_seq")]
    #[must_use]
    pub fn cid(self) -> String {
        // A padding format would write digit by digit.
        self.to_string() + &"0".repeat(64 - usize::from(self.digits.0))
    }
}

impl fmt::Display for Base {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.digits.0 == 0 {
            return f.pad("");
        }
        let width = usize::from(self.digits.0);
        padded(f, format_args!("{:0width$X}", self.index))
    }
}

/// The number of bases with this many digits, `16^digits`. The same as [`Digits::count`].
#[must_use]
pub const fn count_prefixes(digits: Digits) -> usize {
    digits.count()
}

/// The first prefix of every base, in ascending order: the short names padded with `0` to four
/// digits.
///
/// # Examples
///
/// ```
/// use meta0::{Digits, generate_prefixes};
///
/// assert_eq!(generate_prefixes(Digits::MAX).len(), 65_536);
///
/// let prefixes = generate_prefixes(Digits::try_from(2)?).map(|prefix| prefix.to_string());
/// assert!(prefixes.take(3).eq(["0000", "0100", "0200"]));
/// # Ok::<(), meta0::AnyError>(())
/// ```
pub fn generate_prefixes(
    digits: Digits,
) -> impl DoubleEndedIterator<Item = Prefix> + ExactSizeIterator + Clone {
    digits.bases().map(Base::first_prefix)
}

/// All bases, in ascending order. Each prints as its short name. The same as [`Digits::bases`].
pub fn generate_short_prefixes(
    digits: Digits,
) -> impl DoubleEndedIterator<Item = Base> + ExactSizeIterator + Clone {
    digits.bases()
}

/// The base of a prefix. The same as [`Base::of`].
#[must_use]
pub const fn prefix_to_base(prefix: Prefix, digits: Digits) -> Base {
    Base::of(prefix, digits)
}

/// All prefixes of the base of `prefix`, in ascending order. `prefix` is one of them.
///
/// # Examples
///
/// ```
/// use meta0::prefixes::{count_prefixes, generate_short_prefixes};
/// use meta0::generate_prefixes;
/// use meta0::prefixes::{prefix_siblings, prefix_to_base};
///
/// let prefix = "BEEF".parse()?;
/// let digits = "3".parse()?;
/// assert_eq!(prefix_to_base(prefix, digits).to_string(), "BEE");
/// assert_eq!(prefix_siblings(prefix, digits).next(), Some("BEE0".parse()?));
/// assert_eq!((prefix_siblings(prefix, digits).len(), count_prefixes(digits)), (16, 4096));
/// assert_eq!(generate_prefixes(digits).next_back(), Some("FFF0".parse()?));
/// assert_eq!(generate_short_prefixes(digits).nth(0xBEE), Some(prefix_to_base(prefix, digits)));
/// # Ok::<(), meta0::parts::PrefixError>(())
/// ```
pub fn prefix_siblings(
    prefix: Prefix,
    digits: Digits,
) -> impl DoubleEndedIterator<Item = Prefix> + ExactSizeIterator + Clone {
    Base::of(prefix, digits).prefixes()
}

impl Serialize for Prefix {
    /// Makes the four digits without formatting, since plans and mappings have many prefixes.
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        const HEX_DIGITS: &[u8; 16] = b"0123456789ABCDEF";
        let digit_at = |shift: u16| HEX_DIGITS[usize::from((self.0 >> shift) & 0xF)];
        let digits = [digit_at(12), digit_at(8), digit_at(4), digit_at(0)];
        serializer.serialize_str(str::from_utf8(&digits).expect("digits are ASCII"))
    }
}

impl Serialize for Base {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.first_prefix().serialize(serializer)
    }
}

impl Serialize for Digits {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_u8(self.0)
    }
}

impl<'de> Deserialize<'de> for Prefix {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct FourDigits;

        impl Visitor<'_> for FourDigits {
            type Value = Prefix;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("4 hex digits")
            }

            fn visit_str<E: de::Error>(self, text: &str) -> Result<Prefix, E> {
                text.parse().map_err(|_| E::invalid_value(Unexpected::Str(text), &self))
            }
        }

        deserializer.deserialize_str(FourDigits)
    }
}

impl<'de> Deserialize<'de> for Digits {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let digits = u8::deserialize(deserializer)?;
        let refused = || de::Error::invalid_value(Unexpected::Unsigned(digits.into()), &"0 to 4");
        Self::new(digits).ok_or_else(refused)
    }
}

/// The reason why a prefix, a base or a number of digits can't be read.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum PrefixError {
    /// The text is not four hex digits.
    #[error("{text:?} is not a prefix: expected 4 hex digits")]
    NotAPrefix {
        /// The text that was read.
        text: String,
    },
    /// The text is neither the short name of a base nor its file name.
    #[error("{text:?} is not a base of {}", expected_base(*.digits))]
    NotABase {
        /// The text that was read.
        text: String,
        /// The expected number of digits of the base.
        digits: Digits,
    },
    /// The text is not a number of digits.
    #[error("{text:?} is not a number of digits: expected 0 to 4")]
    NotDigits {
        /// The text that was read.
        text: String,
    },
    /// The number of digits is above 4.
    #[error("{digits} is not a number of digits: expected 0 to 4")]
    DigitsOutOfRange {
        /// The number of digits.
        digits: u8,
    },
}

/// The end of the message of [`PrefixError::NotABase`].
fn expected_base(digits: Digits) -> String {
    let length = plural(digits.get(), "digit");
    if digits == Digits::MAX {
        format!("{length}: expected 4 hex digits")
    } else {
        format!("{length}: expected {length} in hex, or 4 that end with zeros")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_base_owns_its_prefixes() {
        for digits in (0..=4).map(|digits| Digits::try_from(digits).unwrap()) {
            let mut next = 0;
            for base in digits.bases() {
                assert_eq!(Base::parse(&base.to_string(), digits), Ok(base));
                assert_eq!(Base::parse(&base.first_prefix().to_string(), digits), Ok(base));
                for prefix in base.prefixes() {
                    assert_eq!(usize::from(prefix.get()), next);
                    assert_eq!(Base::of(prefix, digits), base);
                    next += 1;
                }
            }
            assert_eq!(next, PREFIXES);
        }
    }

    #[test]
    fn refusals() {
        let digits = Digits(2);
        let message = |text: &str| Base::parse(text, digits).unwrap_err().to_string();
        let wanted =
            "is not a base of 2 digits: expected 2 digits in hex, or 4 that end with zeros";
        assert_eq!(message("F"), format!("\"F\" {wanted}"));
        assert_eq!(message("BEEF"), format!("\"BEEF\" {wanted}"));
        assert_eq!(message("+1"), format!("\"+1\" {wanted}"));
        for (text, wanted) in [
            ("5", "5 is not a number of digits: expected 0 to 4"),
            ("200", "200 is not a number of digits: expected 0 to 4"),
            ("two", "\"two\" is not a number of digits: expected 0 to 4"),
        ] {
            assert_eq!(text.parse::<Digits>().unwrap_err().to_string(), wanted);
        }
        let error = "+0AF".parse::<Prefix>().unwrap_err();
        assert_eq!(error.to_string(), "\"+0AF\" is not a prefix: expected 4 hex digits");
    }
}
