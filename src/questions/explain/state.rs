//! The states of services.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::util::{WordError, read_word};

/// The state of a service, as a rebalance sees it.
///
/// Prints as words, such as `put-locked`. With serde, it is written with `_`, such as `put_locked`,
/// and `Open` is `open`, although it prints as `available`. [`str::parse`] reads both forms.
///
/// [`ExplainedBase`](crate::ExplainedBase) has an example.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum ServiceState {
    /// The service keeps its replicas and can get new ones.
    Open,
    /// The service keeps its replicas and gets no new ones, because the options hold it.
    Held,
    /// The service keeps its replicas and gets no new ones, because it is
    /// [put-locked](crate::Service::is_put_locked).
    PutLocked,
    /// The service loses its replicas, because the options drain it.
    Drained,
    /// The service loses its replicas, because its score is 0 or less.
    Unavailable,
    /// The service is down.
    Down,
    /// The mapping names the service, but the topology lacks it.
    Unknown,
}

impl ServiceState {
    /// All states.
    pub const ALL: &[Self] = &[
        Self::Open,
        Self::Held,
        Self::PutLocked,
        Self::Drained,
        Self::Unavailable,
        Self::Down,
        Self::Unknown,
    ];

    /// Whether a base can be copied from the service.
    #[must_use]
    pub const fn is_up(self) -> bool {
        !matches!(self, Self::Down | Self::Unknown)
    }
}

impl fmt::Display for ServiceState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Open => "available",
            Self::Held => "held",
            Self::PutLocked => "put-locked",
            Self::Drained => "drained",
            Self::Unavailable => "unavailable",
            Self::Down => "down",
            Self::Unknown => "unknown",
        })
    }
}

impl FromStr for ServiceState {
    type Err = WordError;

    fn from_str(text: &str) -> Result<Self, WordError> {
        if text == "open" { Ok(Self::Open) } else { read_word(text, Self::ALL) }
    }
}
