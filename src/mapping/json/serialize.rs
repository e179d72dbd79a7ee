//! Serializes a mapping within a larger document.

use serde::ser::{Serialize, SerializeMap, Serializer};

use crate::mapping::PrefixMapping;

/// Serializes the mapping as meta0 accepts it, like [`PrefixMapping::write_json`]: a map from each
/// prefix, ascending, to the services of its base. Missing bases are left out.
///
/// There is no `Deserialize`, since the format does not have the number of digits. The prefixes
/// don't tell it either: if those of each base agree, they also agree for any larger number. A
/// wrong guess would move databases. [`with_digits`](crate::with_digits) writes the digits, too. If
/// they are known, [`PrefixMapping::from_rows`] makes a mapping from a map in a larger document.
///
/// # Examples
///
/// ```
/// use std::collections::BTreeMap;
///
/// use meta0::{Base, Digits, Prefix, PrefixMapping};
///
/// let digits = Digits::try_from(3)?;
/// let mut mapping = PrefixMapping::new(digits);
/// mapping.assign_services(Base::parse("BEE", digits)?, ["b", "a"])?;
/// let json = serde_json::to_string(&mapping)?;
/// assert!(json.starts_with(r#"{"BEE0":["a","b"],"BEE1":["a","b"],"#));
///
/// let rows: BTreeMap<Prefix, Vec<String>> = serde_json::from_str(&json)?;
/// let bases = rows.into_iter().map(|(prefix, row)| (Base::of(prefix, digits), row));
/// // The prefixes of a base have the same services, so one of them is enough.
/// let bases: BTreeMap<_, _> = bases.collect();
/// assert_eq!(PrefixMapping::from_rows(digits, bases)?, mapping);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
impl Serialize for PrefixMapping {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let held = self.digits().bases().filter(|&base| self.services_of(base).len() > 0);
        let prefixes = held.clone().count() * self.digits().siblings();
        let mut map = serializer.serialize_map(Some(prefixes))?;
        for base in held {
            let services = self.distinct_services_of(base);
            for prefix in base.prefixes() {
                map.serialize_entry(&prefix, &services)?;
            }
        }
        map.end()
    }
}
