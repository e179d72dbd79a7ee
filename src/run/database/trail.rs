//! Follows the election log of one peer, for the rule about [restarts](super::restarts).

use crate::proxy::History;

/// What the election log of a peer has shown. The times are those of its entries.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::run) enum Trail {
    /// It was steady at the latest reading, up to this time.
    Steady(u64),
    /// It was steady up to this time, and was not in the election at the latest reading.
    Unseen(u64),
    /// It was steady when the job made it leave the election.
    Left,
    /// It may have restarted. Its log began at this time.
    Broken(u64),
}

impl Trail {
    /// `log` is `None` if the peer isn't in the election.
    pub(super) const fn followed(self, log: Option<History>) -> Self {
        match (self, log) {
            (Self::Steady(time), None) => Self::Unseen(time),
            (_, None) | (Self::Broken(_), Some(History { unbroken_since: 1.., .. })) => self,
            (Self::Steady(time) | Self::Unseen(time), Some(log)) if log.unbroken_since > time => {
                Self::Broken(log.unbroken_since)
            }
            (_, Some(log)) => Self::Steady(log.latest),
        }
    }
}
