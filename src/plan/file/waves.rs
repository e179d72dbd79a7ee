//! Reads the waves of a plan file, which are nearly all of its text.
//!
//! A file repeats a few names up to 400,000 times. Derived code would allocate or copy each of
//! them. These visitors store each name once, and give the changes its index.

use std::fmt;

use serde::de::{Deserialize, DeserializeSeed, Deserializer, Error, MapAccess, SeqAccess, Visitor};

use super::values::BaseName;
use crate::cluster::Prefix;
use crate::mapping::{KnownNames, PackedName, RawChange};
use crate::plan::schedule::Schedule;
use crate::util::{Limit, PlanIndex, renumbered};

/// The value of the key `waves`.
pub(super) struct Waves {
    names: Names,
    /// `base` is the first prefix here, not the index: the digits may come later in the file.
    changes: Vec<RawChange<PlanIndex>>,
    /// The end of each wave.
    ends: Vec<usize>,
}

impl Waves {
    /// Sorts the names. Returns them, and the waves with changes that refer to the sorted names.
    pub(super) fn into_sorted(mut self) -> (Vec<Box<str>>, Schedule) {
        let mut numbered: Vec<_> = self.names.known.into_vec().into_iter().enumerate().collect();
        numbered.sort_unstable_by(|(_, a), (_, b)| a.cmp(b));

        let mut new_indices = vec![PlanIndex::NONE; numbered.len()];
        for (new_index, (old_index, _)) in numbered.iter().enumerate() {
            new_indices[*old_index] = PlanIndex::new(new_index);
        }
        for change in &mut self.changes {
            change.from = renumbered(change.from.index(), &new_indices, PlanIndex::NONE);
            change.to = renumbered(change.to.index(), &new_indices, PlanIndex::NONE);
        }

        let names = numbered.into_iter().map(|(_, name)| name).collect();
        (names, Schedule { changes: self.changes, ends: self.ends })
    }
}

impl<'de> Deserialize<'de> for Waves {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_seq(WavesVisitor)
    }
}

struct WavesVisitor;

impl<'de> Visitor<'de> for WavesVisitor {
    type Value = Waves;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an array of waves")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut elements: A) -> Result<Waves, A::Error> {
        let names = Names { known: KnownNames::new(), count: 0 };
        let mut waves = Waves { names, changes: Vec::new(), ends: Vec::new() };
        while elements.next_element_seed(WaveSeed(&mut waves))?.is_some() {
            waves.ends.push(waves.changes.len());
        }
        Ok(waves)
    }
}

/// Reads one wave, and appends its changes.
struct WaveSeed<'a>(&'a mut Waves);

impl<'de> DeserializeSeed<'de> for WaveSeed<'_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        deserializer.deserialize_seq(self)
    }
}

impl<'de> Visitor<'de> for WaveSeed<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an array of changes")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut wave: A) -> Result<(), A::Error> {
        let mut previous_base = None;
        while let Some(change) = wave.next_element_seed(ChangeSeed(&mut self.0.names))? {
            if previous_base.is_some_and(|previous| previous >= change.base) {
                let base = Prefix::new(change.base);
                return Err(A::Error::custom(format_args!(
                    "base {base} does not come after the one before it: expected the bases of a \
                     wave to ascend, each once"
                )));
            }
            previous_base = Some(change.base);
            self.0.changes.push(change);
        }
        if previous_base.is_none() {
            return Err(A::Error::custom("a wave is empty: expected a change in each"));
        }
        Ok(())
    }
}

/// Reads one change.
struct ChangeSeed<'a>(&'a mut Names);

#[derive(serde::Deserialize)]
#[serde(field_identifier, rename_all = "lowercase")]
enum Field {
    Base,
    From,
    To,
}

impl<'de> DeserializeSeed<'de> for ChangeSeed<'_> {
    type Value = RawChange<PlanIndex>;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Self::Value, D::Error> {
        deserializer.deserialize_map(self)
    }
}

impl<'de> Visitor<'de> for ChangeSeed<'_> {
    type Value = RawChange<PlanIndex>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a change")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut fields: A) -> Result<Self::Value, A::Error> {
        let mut base = None;
        let mut from = None;
        let mut to = None;
        while let Some(field) = fields.next_key()? {
            let is_repeated = match field {
                Field::Base => {
                    let BaseName(prefix) = fields.next_value()?;
                    base.replace(prefix.get()).is_some()
                }
                Field::From => {
                    let leaver = fields.next_value_seed(NameSeed(self.0))?;
                    from.replace(leaver).is_some()
                }
                Field::To => {
                    let receiver = fields.next_value_seed(NameSeed(self.0))?;
                    to.replace(receiver).is_some()
                }
            };
            if is_repeated {
                return Err(A::Error::custom("the key stands twice: expected each key once"));
            }
        }

        let base = base.ok_or_else(|| A::Error::missing_field("base"))?;
        let from = from.ok_or_else(|| A::Error::missing_field("from"))?;
        let to = to.ok_or_else(|| A::Error::missing_field("to"))?;
        if from == to {
            return Err(A::Error::custom("\"from\" and \"to\" are the same: expected a change"));
        }
        Ok(RawChange { base, from, to })
    }
}

/// The names of a document, in the order of their first occurrence.
struct Names {
    known: KnownNames,
    /// The number of names so far, with repeats.
    count: u32,
}

impl Names {
    /// The number of a name. `None` if there are too many.
    #[inline]
    fn number(&mut self, name: &str) -> Option<PlanIndex> {
        // `KnownNames` rejects a name that one base has twice. Plans may repeat names, so each
        // occurrence counts as a base of its own.
        self.count = self.count.wrapping_add(1);
        let packed = PackedName::from_short(name);
        let number = match self.known.find(packed, self.count) {
            Some(number) => number,
            None => self.known.search(packed, name.as_bytes(), self.count, |_| Some(name)).ok()?,
        };
        Some(PlanIndex::new(number.index()))
    }
}

/// Reads a name or null.
struct NameSeed<'a>(&'a mut Names);

impl<'de> DeserializeSeed<'de> for NameSeed<'_> {
    type Value = PlanIndex;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<PlanIndex, D::Error> {
        deserializer.deserialize_option(self)
    }
}

impl<'de> Visitor<'de> for NameSeed<'_> {
    type Value = PlanIndex;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a service or null")
    }

    fn visit_none<E: Error>(self) -> Result<PlanIndex, E> {
        Ok(PlanIndex::NONE)
    }

    fn visit_some<D: Deserializer<'de>>(self, deserializer: D) -> Result<PlanIndex, D::Error> {
        deserializer.deserialize_str(self)
    }

    fn visit_str<E: Error>(self, name: &str) -> Result<PlanIndex, E> {
        if name.is_empty() {
            return Err(E::custom("the name is empty: expected a service or null"));
        }
        Limit::Name.check(name.len()).map_err(E::custom)?;
        self.0.number(name).ok_or_else(|| E::custom(Limit::Services))
    }
}
