//! A mapping as a field of a type that derives `Serialize` and `Deserialize`.
//!
//! The format of meta0 does not have the number of digits, so this module adds it. The mapping is
//! an object with `digits` and `bases`. The key of each base in `bases` is its first prefix.
//! Missing bases are left out.
//!
//! # Examples
//!
//! ```
//! use meta0::{Digits, PrefixMapping};
//! use serde::{Deserialize, Serialize};
//!
//! #[derive(Serialize, Deserialize)]
//! struct Namespace {
//!     name: String,
//!     #[serde(with = "meta0::files::with_digits")]
//!     mapping: PrefixMapping,
//! }
//!
//! let mapping = PrefixMapping::from_json(r#"{"0000": ["a"], "1000": ["b"]}"#, Digits::try_from(1)?)?;
//! let json = serde_json::to_string(&Namespace { name: "OPENIO".to_owned(), mapping: mapping.clone() })?;
//! assert_eq!(
//!     json,
//!     r#"{"name":"OPENIO","mapping":{"digits":1,"bases":{"0000":["a"],"1000":["b"]}}}"#
//! );
//! assert_eq!(serde_json::from_str::<Namespace>(&json)?.mapping, mapping);
//! # Ok::<(), meta0::AnyError>(())
//! ```

use std::borrow::Cow;
use std::collections::BTreeMap;

use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::cluster::{Base, Digits, Prefix};
use crate::mapping::PrefixMapping;
use crate::util::distinct;

/// Writes a mapping with its digits. Its [replaced names](PrefixMapping::replaced_names) are left
/// out, as equality ignores them.
///
/// # Errors
///
/// The errors of the serializer.
pub fn serialize<S: Serializer>(mapping: &PrefixMapping, serializer: S) -> Result<S::Ok, S::Error> {
    let digits = mapping.digits();
    let mut bases = BTreeMap::new();
    for base in digits.bases() {
        let is_missing = mapping.services_of(base).len() == 0;
        if is_missing {
            continue;
        }
        let services = mapping.distinct_services_of(base).into_iter().map(Cow::Borrowed);
        bases.insert(base.first_prefix(), services.collect());
    }
    WithDigits { digits, bases }.serialize(serializer)
}

/// Reads a mapping with its digits.
///
/// # Errors
///
/// The errors of the deserializer. It is also an error if a key is not the first prefix of a base,
/// if a base has two keys, or if it names a service twice.
pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<PrefixMapping, D::Error> {
    let WithDigits { digits, bases } = WithDigits::deserialize(deserializer)?;
    let mut rows = Vec::with_capacity(bases.len());
    for (prefix, services) in bases {
        let base = Base::of(prefix, digits);
        let first = base.first_prefix();
        if prefix != first {
            return Err(D::Error::custom(format_args!(
                "{prefix} is not the first prefix of a base of {digits} digits: expected {first}"
            )));
        }
        rows.push((base, services));
    }
    PrefixMapping::from_rows(digits, rows).map_err(D::Error::custom)
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct WithDigits<'a> {
    digits: Digits,
    /// The services of each base, by its first prefix.
    #[serde(deserialize_with = "distinct")]
    bases: BTreeMap<Prefix, Vec<Cow<'a, str>>>,
}

#[cfg(test)]
mod tests {
    #[test]
    fn keys_are_first_prefixes_each_once() {
        let read = |text: &str| {
            super::deserialize(&mut serde_json::Deserializer::from_str(text))
                .map_err(|error| error.to_string())
        };
        let mapping = read(r#"{"bases": {"0100": ["b", "a"]}, "digits": 2}"#).unwrap();
        assert!(mapping.names().eq(["a", "b"]));
        let error = read(r#"{"digits": 2, "bases": {"0101": ["a"]}}"#).unwrap_err();
        assert!(error.contains("0101") && error.contains("expected 0100"), "{error}");
        assert!(read(r#"{"digits": 2, "bases": {"0100": ["a"], "0100": ["b"]}}"#).is_err());
        assert!(read(r#"{"digits": 5, "bases": {}}"#).is_err());
    }
}
