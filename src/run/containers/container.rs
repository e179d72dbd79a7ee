//! A container, as a user names it.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use crate::proxy::{ContainerId, Reference};

/// The name or the ID of a container: `ACCOUNT/NAME`, 64 hex digits, or these with a sequence number,
/// as in `ID.1`. It parses, prints and serializes as such a text. A name and an ID are never equal.
///
/// OpenIO prints `NAMESPACE/ACCOUNT/NAME`. A name can contain slashes, so a run reads a text in this
/// way only if the directory doesn't have it as `ACCOUNT/NAME`.
///
/// # Examples
///
/// ```
/// use meta0::meta2::Container;
///
/// assert_eq!("shop/cats & dogs".parse::<Container>()?.to_string(), "shop/cats & dogs");
/// let id = "97ca".repeat(16) + ".1";
/// assert_eq!(id.parse::<Container>()?.to_string(), id.to_uppercase());
/// assert!("photos".parse::<Container>().is_err());
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[doc(alias("get_cid_and_seq", "string_from_item"))]
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Container {
    pub(super) reference: Reference,
    pub(super) sequence: Option<u32>,
    /// Its key in the index that has listed it.
    pub(super) url: Option<String>,
}

/// A text that names no [`Container`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("expected ACCOUNT/NAME, an ID of 64 hex digits, or ID.SEQ")]
#[non_exhaustive]
pub struct ContainerError;

impl Container {
    /// The container of an entry in an index.
    pub(super) fn listed(url: String, id: &str) -> Self {
        let reference = Reference::Cid(id.to_owned());
        let container = id.parse().unwrap_or(Self { reference, sequence: None, url: None });
        Self { url: Some(url), ..container }
    }

    /// The reference if the name is read as `NAMESPACE/ACCOUNT/NAME`.
    pub(super) fn without_namespace(&self, namespace: &str) -> Option<Reference> {
        let Reference::Named { account, name } = &self.reference else { return None };
        let rest = name.parse::<Self>().ok().filter(|it| account == namespace && it.id().is_none());
        rest.map(|it| it.reference)
    }

    pub(super) fn id(&self) -> Option<ContainerId> {
        if let Reference::Cid(id) = &self.reference { ContainerId::parse(id) } else { None }
    }
}

impl FromStr for Container {
    type Err = ContainerError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let (reference, sequence) = match (text.split_once('/'), text.split_once('.')) {
            // OpenIO would end a name at a zero byte, and so reach another container.
            (Some((account, name)), _)
                if !account.is_empty() && !name.is_empty() && !text.contains('\0') =>
            {
                (Some(Reference::named(account, name)), None)
            }
            (_, Some((id, sequence))) => {
                let sequence = sequence.parse().map_err(|_| ContainerError)?;
                (ContainerId::parse(id).map(ContainerId::reference), Some(sequence))
            }
            _ => (ContainerId::parse(text).map(ContainerId::reference), None),
        };
        Ok(Self { reference: reference.ok_or(ContainerError)?, sequence, url: None })
    }
}

impl fmt::Display for Container {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (&self.reference, self.sequence) {
            (Reference::Named { account, name }, _) => write!(f, "{account}/{name}"),
            (Reference::Cid(id), Some(sequence)) => write!(f, "{id}.{sequence}"),
            (Reference::Cid(id), None) => f.write_str(id),
        }
    }
}

impl Serialize for Container {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Container {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(de::Error::custom)
    }
}
