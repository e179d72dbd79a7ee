//! The serde forms: prefixes and bases are strings of four digits, and digits are a number.

use std::fmt;

use serde::de::{self, Unexpected, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::{Base, Digits, Prefix};

impl Serialize for Prefix {
    /// Makes the four digits without formatting, since plans and mappings have many prefixes.
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let digit = |shift: u16| b"0123456789ABCDEF"[usize::from(self.0 >> shift & 0xF)];
        let digits = [12, 8, 4, 0].map(digit);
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
