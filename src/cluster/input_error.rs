//! The error for values of files that people write.

use std::error::Error;
use std::{fmt, iter};

use crate::util::Shown;

/// A value of a rules file or a scenario file that is invalid, or doesn't fit the cluster. Prints
/// with its key, and without its hint.
#[derive(Debug, Clone, Default, PartialEq, Eq, thiserror::Error)]
#[error("{}{}{}", Shown(.key), if .key.is_empty() { "" } else { ": " }, Shown(.reason))]
#[non_exhaustive]
pub struct InputError {
    /// Where the value is, such as `weight`. It can be empty.
    pub key: String,
    /// What is wrong.
    pub reason: String,
    /// What to do about it.
    pub hint: Option<String>,
    /// The name, if it is unknown.
    pub unknown: Option<Box<str>>,
    /// The locations that an unknown name may misspell.
    pub similar: Box<[String]>,
}

impl InputError {
    pub(crate) fn new(reason: impl fmt::Display) -> Self {
        Self { reason: reason.to_string(), ..Self::default() }
    }

    /// The message of another error, followed by those of its sources.
    pub(crate) fn of(error: &dyn Error) -> Self {
        let causes = iter::successors(error.source(), |&error| error.source());
        Self::new(causes.fold(error.to_string(), |text, cause| format!("{text}: {cause}")))
    }

    pub(crate) fn with_hint(self, hint: impl Into<String>) -> Self {
        Self { hint: Some(hint.into()), ..self }
    }

    /// The same error for a value under another key.
    pub(crate) fn under(self, key: &str) -> Self {
        let keys: Vec<_> = [key, &self.key].into_iter().filter(|key| !key.is_empty()).collect();
        Self { key: keys.join(": "), ..self }
    }
}
