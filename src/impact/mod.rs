//! The effects of losses: the bases that a loss hurts, the worst losses, and rolling restarts.
//!
//! # The problem
//!
//! Services can fail together, as those of a host or a rack do, or stop for a while, as at a
//! reboot. A base works while more than half of its services in the mapping are up, as in the
//! [check](crate::check). Operators have three questions: what happens if these services
//! fail, which loss would be [the worst](worst), and which services can
//! [restart together](restart)?
//!
//! # The method
//!
//! Two numbers describe the effect of a loss of domains. A base can *spare* the replicas that are
//! up beyond its quorum. A domain holds some of its replicas. The base is hurt if the lost domains
//! hold more of its replicas than it can spare. The [`exposure`] lists these numbers by
//! base and by domain. It is made in one pass over the table, and the rest is counting:
//!
//! - **One or two domains**: the [`ranking`] compares all losses.
//! - **Three or more domains**: finding the worst loss is hard. If bases are well spread,
//!   [`counting`] finds it. Otherwise, a [`search`] finds a bad loss, and a [`bound`] limits how
//!   much worse others can be.
//! - **The share of losses that hurt a base**: [`harmful`] counts them for up to three domains.
//! - **A restart**: domains that hurt no base together can share a round. The [schedule](restart)
//!   fills one round after another.

mod bound;
mod counting;
mod exposure;
mod harmful;
mod ranking;
mod restart;
mod search;
mod worst;

pub use restart::RollingRestart;
pub use worst::{DomainsLost, WorstLosses, WorstOptions};

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::util::{WordError, read_word};

/// A kind of harm to a base: it loses its quorum, or its last replica that is up.
///
/// Prints, and reads and writes with serde, as the check names it: `without_quorum` or `dead`.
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
    pub(crate) const fn needed(self, named: u16) -> u16 {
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
