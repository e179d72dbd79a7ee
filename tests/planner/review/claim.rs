//! Reads from a drawback which loss it reports, so that the recount can check its number of bases.

use itertools::Itertools;
use meta0::questions::Harm;
use meta0::review::{Concern, Drawback};

use super::recount::{LEVELS, Loss, Replicas};

/// The concerns whose drawbacks report a loss.
const LOSS_CONCERNS: [Concern; 7] = [
    Concern::DataAtRisk,
    Concern::LargerDataLoss,
    Concern::DataLoss,
    Concern::QuorumLoss,
    Concern::LargerLoss,
    Concern::LooseCap,
    Concern::WorstLoss,
];

/// The statement that a loss harms a number of bases.
#[derive(Debug)]
pub(super) struct Claim<'a> {
    pub(super) drawback: &'a Drawback,
    pub(super) loss: Loss,
    /// The number of domains that fail together.
    pub(super) domains: usize,
}

impl<'a> Claim<'a> {
    /// Reads a drawback; `None` if it is not about a loss. Only its text has the level and the
    /// harm.
    pub(super) fn read(drawback: &'a Drawback) -> Option<Self> {
        if !LOSS_CONCERNS.contains(&drawback.concern) {
            return None;
        }
        let harm = if drawback.text.contains("destroy") { Harm::Dead } else { Harm::WithoutQuorum };

        // The first word that names a level counts, as in "one rack" or "2 racks".
        for (previous, word) in drawback.text.split([' ', ',']).tuple_windows() {
            let noun = word.trim_end_matches('s');
            if let Some(level) = LEVELS.into_iter().find(|level| level.to_string() == noun) {
                let domains = previous.parse().unwrap_or(1);
                return Some(Self { drawback, loss: Loss { level, harm }, domains });
            }
        }
        panic!("no level is named: {drawback}");
    }

    /// Reads the drawbacks that are about a loss.
    pub(super) fn read_all(drawbacks: &'a [Drawback]) -> Vec<Self> {
        drawbacks.iter().filter_map(Self::read).collect()
    }

    /// Whether the drawback has a number of bases, in its field or in its text.
    pub(super) fn is_counted(&self) -> bool {
        let mut words = self.drawback.text.split(' ');
        self.drawback.bases > 0 || words.any(|word| word.parse::<u64>().is_ok())
    }

    /// The number of bases that this loss harms in a state.
    pub(super) fn recount(&self, state: &Replicas) -> u64 {
        match self.drawback.names.first() {
            Some(domain) => state.harmed_by(self.loss.harm, domain),
            None if self.drawback.concern == Concern::DataLoss => state.confined(self.loss.level),
            None => state.worst_of(self.loss, self.domains),
        }
    }

    /// Whether this claim warns of the worst case of a kind of loss: it is about a single domain,
    /// and names at least as much harm, and at least as many bases.
    pub(super) fn covers(&self, loss: Loss, state: &Replicas) -> bool {
        let is_as_harmful = self.loss.harm == loss.harm || self.loss.harm == Harm::Dead;
        self.domains == 1 && is_as_harmful && self.drawback.bases >= state.worst(loss)
    }
}
