//! The error for values of files that people write.

use std::fmt;

use crate::util::{Limit, Shown};

/// A value of a rules file or a scenario file that is invalid, or doesn't fit the cluster. Prints
/// with its key, and without its hint.
#[derive(Debug, Clone, Default, PartialEq, Eq, thiserror::Error)]
#[error("{}{}{}", Shown(.key), if .key.is_empty() { "" } else { ": " }, Shown(.reason))]
#[non_exhaustive]
pub struct InputError {
    /// Where the value is, such as `weight`. It can be empty.
    pub key: String,
    /// The key of a rules file whose value is wrong.
    pub rule: Option<RuleKey>,
    /// What is wrong.
    pub reason: String,
    /// What to do about it.
    pub hint: Option<String>,
    /// The name, if it is unknown.
    pub unknown: Option<Box<str>>,
    /// The locations that an unknown name may misspell.
    pub similar: Box<[String]>,
}

/// A key of a rules file whose value can fail to fit a cluster. Prints as in a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RuleKey {
    /// `at_most`.
    AtMost,
    /// `drained`.
    Drained,
    /// `held`.
    Held,
    /// `held_bases`.
    HeldBases,
    /// `max_load`.
    MaxLoad,
    /// `weight`.
    Weight,
    /// `weight_from`.
    WeightFrom,
}

impl fmt::Display for RuleKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::AtMost => "at_most",
            Self::Drained => "drained",
            Self::Held => "held",
            Self::HeldBases => "held_bases",
            Self::MaxLoad => "max_load",
            Self::Weight => "weight",
            Self::WeightFrom => "weight_from",
        })
    }
}

impl InputError {
    pub(crate) fn new(reason: impl fmt::Display) -> Self {
        Self { reason: reason.to_string(), ..Self::default() }
    }

    pub(crate) fn with_hint(self, hint: impl Into<String>) -> Self {
        Self { hint: Some(hint.into()), ..self }
    }

    /// The error for a cell that has no size, with the ways out unless it has a better one.
    pub(crate) fn about_size(&self) -> Self {
        const WAYS: &str = "write the size of the disk there, give the service a `weight` in the rules, \
                            or rename the column if it has no sizes of disks";
        let error = Self::new(format_args!("a size is missing: {}", self.reason));
        error.with_hint(self.hint.as_deref().unwrap_or(WAYS))
    }

    /// The same error, with the key of the enclosing object before its own. Both can be empty.
    #[must_use]
    pub fn under(self, outer_key: &str) -> Self {
        let separator = if outer_key.is_empty() || self.key.is_empty() { "" } else { ": " };
        Self { key: format!("{outer_key}{separator}{}", self.key), ..self }
    }
}

impl From<Limit> for InputError {
    fn from(limit: Limit) -> Self {
        Self::new(limit)
    }
}
