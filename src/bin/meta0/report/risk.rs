//! The share of the containers that a loss stops. Containers are spread evenly over the bases.

use std::fmt;

use meta0::{Level, WorstOptions};
use serde::Serialize;

use crate::input::Placement;
use crate::safety::{stopped, worst_loss};
use crate::words::plural;

/// The worst loss of some domains. Prints as `losing one site stops 50 % of the containers`.
#[derive(Debug, Clone, Copy, Serialize)]
pub(crate) struct Risk {
    pub(crate) level: Level,
    /// The number of domains that fail.
    pub(crate) losses: u16,
    /// The number of bases that the loss stops.
    #[serde(rename = "at_risk")]
    pub(crate) stopped: u32,
    /// The number of further bases, which have no quorum already.
    pub(crate) without_quorum: u32,
    /// The number of all bases.
    bases: usize,
}

impl Risk {
    pub(crate) fn new((mapping, cluster): Placement<'_>, level: Level, losses: u16) -> Self {
        let steps = WorstOptions::default().get_max_steps();
        let worst = worst_loss((mapping, cluster), level, losses.into(), steps);
        Self {
            level,
            losses,
            stopped: stopped(&worst),
            without_quorum: worst.hurt_already(),
            bases: mapping.digits().count(),
        }
    }

    /// The containers at risk, in percent, rounded.
    pub(crate) fn percent(&self) -> u64 {
        let bases = self.bases.max(1) as u64;
        (200 * u64::from(self.stopped) + bases) / (2 * bases)
    }

    /// The containers at risk in words. They are never rounded to none or to all.
    pub(crate) fn share(&self) -> String {
        match self.percent() {
            _ if self.stopped == 0 && self.without_quorum > 0 => "no further container".to_owned(),
            _ if self.stopped == 0 => "no container".to_owned(),
            0 => "less than 1 % of the containers".to_owned(),
            100 if u64::from(self.stopped) < self.bases as u64 => {
                "more than 99 % of the containers".to_owned()
            }
            percent => format!("{percent} % of the containers"),
        }
    }
}

impl fmt::Display for Risk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let lost = match self.losses {
            1 => format!("one {}", self.level),
            losses => plural(losses, self.level),
        };
        write!(f, "losing {lost} stops {}", self.share())
    }
}
