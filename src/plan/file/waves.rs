//! Reads the waves of a plan file, which are nearly all of its text.
//!
//! A file repeats a few names up to 400,000 times. Derived code would allocate or copy each of
//! them. These visitors store each name once, and give the changes its index.

use std::fmt;

use serde::de::{Deserialize, DeserializeSeed, Deserializer, Error, MapAccess, SeqAccess, Visitor};

use super::values::BaseName;
use crate::cluster::Prefix;
use crate::mapping::{KnownNames, PackedName, RawChange};
use crate::util::{LIMIT, PlanIndex, renumbered};

pub(super) struct Waves {
    names: Names,
    /// `base` is the first prefix here, not the index: the digits may come later in the file.
    changes: Vec<RawChange<PlanIndex>>,
    /// The end of each wave.
    ends: Vec<usize>,
}

impl Waves {
    /// Sorts the names. Returns them, the renumbered changes, and the end of each wave.
    pub(super) fn into_sorted(mut self) -> (Vec<Box<str>>, Vec<RawChange<PlanIndex>>, Vec<usize>) {
        let mut names: Vec<_> = self.names.known.into_vec().into_iter().enumerate().collect();
        names.sort_unstable_by(|(_, a), (_, b)| a.cmp(b));
        let mut places = vec![PlanIndex::NONE; names.len()];
        for (place, (old, _)) in names.iter().enumerate() {
            places[*old] = PlanIndex::new(place);
        }
        let new = |name: PlanIndex| renumbered(name.index(), &places, PlanIndex::NONE);
        for change in &mut self.changes {
            (change.from, change.to) = (new(change.from), new(change.to));
        }
        (names.into_iter().map(|(_, name)| name).collect(), self.changes, self.ends)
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

    fn visit_seq<A: SeqAccess<'de>>(self, mut waves: A) -> Result<Waves, A::Error> {
        let names = Names { known: KnownNames::new(), count: 0 };
        let mut read = Waves { names, changes: Vec::new(), ends: Vec::new() };
        while waves.next_element_seed(WaveSeed(&mut read))?.is_some() {
            read.ends.push(read.changes.len());
        }
        Ok(read)
    }
}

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
        let mut last = None;
        while let Some(change) = wave.next_element_seed(ChangeSeed(&mut self.0.names))? {
            if last.is_some_and(|last| last >= change.base) {
                let base = Prefix::new(change.base);
                return Err(A::Error::custom(format_args!(
                    "base {base} does not come after the one before it: expected the bases of a \
                     wave to ascend, each once"
                )));
            }
            last = Some(change.base);
            self.0.changes.push(change);
        }
        if last.is_none() {
            return Err(A::Error::custom("a wave is empty: expected a change in each"));
        }
        Ok(())
    }
}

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
        let (mut base, mut from, mut to) = (None, None, None);
        while let Some(field) = fields.next_key()? {
            let is_new = match field {
                Field::Base => base.replace(fields.next_value::<BaseName>()?.0.get()).is_none(),
                Field::From => from.replace(fields.next_value_seed(NameSeed(self.0))?).is_none(),
                Field::To => to.replace(fields.next_value_seed(NameSeed(self.0))?).is_none(),
            };
            if !is_new {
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
        let number = self.0.number(name);
        number
            .ok_or_else(|| E::custom(format_args!("one name too many: a plan has at most {LIMIT}")))
    }
}
