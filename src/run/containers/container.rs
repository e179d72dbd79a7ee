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
/// # Ok::<(), meta0::AnyError>(())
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
    const fn new(reference: Reference) -> Self {
        Self { reference, sequence: None, url: None }
    }

    fn from_id(text: &str) -> Result<Self, ContainerError> {
        let id = ContainerId::parse(text).ok_or(ContainerError)?;
        Ok(Self::new(id.reference()))
    }

    /// The container of an entry in an index.
    pub(super) fn listed(url: String, id: &str) -> Self {
        let container = id.parse().unwrap_or_else(|_| Self::new(Reference::Cid(id.to_owned())));
        Self { url: Some(url), ..container }
    }

    /// The reference if the name is read as `NAMESPACE/ACCOUNT/NAME`.
    pub(super) fn without_namespace(&self, namespace: &str) -> Option<Reference> {
        let Reference::Named { account, name } = &self.reference else { return None };
        if account != namespace {
            return None;
        }
        let rest: Self = name.parse().ok()?;
        match rest.reference {
            Reference::Named { .. } => Some(rest.reference),
            Reference::Cid(_) => None,
        }
    }

    pub(super) fn id(&self) -> Option<ContainerId> {
        if let Reference::Cid(id) = &self.reference { ContainerId::parse(id) } else { None }
    }
}

impl FromStr for Container {
    type Err = ContainerError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        // OpenIO would end a name at a zero byte, and so reach another container.
        if text.contains('\0') {
            return Err(ContainerError);
        }
        if let Some((account, name)) = text.split_once('/')
            && !account.is_empty()
            && !name.is_empty()
        {
            return Ok(Self::new(Reference::named(account, name)));
        }
        let Some((id, sequence)) = text.split_once('.') else { return Self::from_id(text) };
        let sequence = sequence.parse().map_err(|_| ContainerError)?;
        Ok(Self { sequence: Some(sequence), ..Self::from_id(id)? })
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
