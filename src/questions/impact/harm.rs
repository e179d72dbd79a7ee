//! The kinds of harm that a loss can do to a base.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::util::{WordError, read_word};

/// A kind of harm to a base: it loses its quorum, or its last replica that is up.
///
/// Prints, and reads and writes with serde, as the check names it: `without_quorum` or `dead`.
/// [`WorstLosses`](crate::WorstLosses) has an example.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Harm {
    /// Of the `n` services that the mapping names for the base, fewer than `n / 2 + 1` are up.
    /// Nothing can be written to the base until more are back.
    #[default]
    WithoutQuorum,
    /// None of its services is up. The base can't be copied until one is back.
    Dead,
}

impl Harm {
    /// Both kinds.
    pub const ALL: [Self; 2] = [Self::WithoutQuorum, Self::Dead];

    /// The number of replicas that must be up to keep a base from this harm. `named` is the number
    /// of its services in the mapping.
    pub(super) const fn needed(self, named: u16) -> u16 {
        match self {
            Self::WithoutQuorum => named / 2 + 1,
            Self::Dead => 1,
        }
    }
}

impl fmt::Display for Harm {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

impl FromStr for Harm {
    type Err = WordError;

    fn from_str(text: &str) -> Result<Self, WordError> {
        read_word(text, &Self::ALL)
    }
}
