//! The serde form of bases in options: short names, whose length is the number of digits.

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use super::prefix::{Base, Digits, PrefixError};

/// A base that is read and written as its short name.
struct ShortName(Base);

impl Serialize for ShortName {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(&self.0)
    }
}

impl<'de> Deserialize<'de> for ShortName {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        parse(&text).map(Self).map_err(de::Error::custom)
    }
}

fn parse(text: &str) -> Result<Base, PrefixError> {
    let digits = u8::try_from(text.len()).ok().and_then(Digits::new);
    // A text that is too long fails with any digits. The error then asks for four.
    Base::parse(text, digits.unwrap_or(Digits::MAX))
}

pub(crate) fn serialize<S: Serializer>(bases: &[Base], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(bases.iter().copied().map(ShortName))
}

pub(crate) fn deserialize<'de, D: Deserializer<'de>>(reader: D) -> Result<Vec<Base>, D::Error> {
    let names = Vec::<ShortName>::deserialize(reader)?;
    Ok(names.into_iter().map(|ShortName(base)| base).collect())
}

/// The same for an optional list.
pub(crate) mod optional {
    use super::{Base, Deserialize, Deserializer, Serializer, ShortName};

    #[expect(clippy::ref_option, reason = "serde hands out references")]
    pub(crate) fn serialize<S: Serializer>(
        bases: &Option<Vec<Base>>,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        match bases {
            Some(bases) => super::serialize(bases, serializer),
            None => serializer.serialize_none(),
        }
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(
        reader: D,
    ) -> Result<Option<Vec<Base>>, D::Error> {
        let names = Option::<Vec<ShortName>>::deserialize(reader)?;
        Ok(names.map(|names| names.into_iter().map(|ShortName(base)| base).collect()))
    }
}
