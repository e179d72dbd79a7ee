//! A change with its rank.

use std::cmp::Reverse;

use crate::mapping::RawChange;
use crate::util::Holder;

/// The steps of the order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Step {
    Quorum,
    /// Replaces a replica that is down or unknown, in a base that has so many `up`.
    Down {
        up: u8,
    },
    /// Gives a second domain to a base with this [confinement](super::Cluster::confinement). A host is lost
    /// more often than a site.
    SecondDomain(Reverse<u8>),
    Repair,
    Balance,
}

impl Step {
    /// Whether the base is in danger. Such a move doesn't wait for the band of its receiver.
    #[inline]
    pub(super) const fn is_urgent(self) -> bool {
        !matches!(self, Self::Repair | Self::Balance)
    }
}

/// The changes that share waves, in their order. Each change is compared several times, so a stage is one
/// number. Its parts are, the most significant first:
///
/// 1. the old wave, if waves are only divided;
/// 2. the step;
/// 3. whether a base in no danger keeps an unavailable service. It stays invalid, and a run can't change
///    it while this service is down;
/// 4. the moves that the base needs for this step, except for the balance;
/// 5. the [batch](number_batches).
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Stage(u64);

impl Stage {
    #[inline]
    pub(super) const fn new(step: Step, stays_invalid: bool, moves: u8) -> Self {
        let (kind, detail, moves) = match step {
            Step::Quorum => (0, 0, moves),
            Step::Down { up } => (1, up, moves),
            Step::SecondDomain(Reverse(confinement)) => (2, !confinement, moves),
            Step::Repair => (3, stays_invalid as u8, moves),
            Step::Balance => (4, stays_invalid as u8, 0),
        };
        Self(u32::from_be_bytes([kind, detail, moves, 0]) as u64)
    }

    pub(super) const fn in_old_wave(self, wave: usize) -> Self {
        Self(self.0 | (wave as u64) << u32::BITS)
    }

    pub(super) const fn old_wave(self) -> u64 {
        self.0 >> u32::BITS
    }

    fn in_batch(self, batch: u8) -> Self {
        Self(self.0 | u64::from(batch))
    }
}

/// A change with its rank.
#[derive(Debug, Clone, Copy)]
pub(super) struct Item {
    source: u32,
    pub(super) base: u16,
    pub(super) from: Holder,
    pub(super) to: Holder,
    pub(super) step: Step,
    pub(super) stage: Stage,
    /// The number of earlier changes of its base.
    pub(super) position: u32,
    /// The number of earlier changes of its base in this stage.
    pub(super) layer: u32,
    /// The number of changes of its base that have to precede it. These are the first ones.
    pub(super) follows: u32,
    /// Whether the next change of the base has to follow at once.
    pub(super) is_tied: bool,
    /// Whether a later change of the base waits for this one, and takes a replica from a service.
    pub(super) unlocks: bool,
    /// A bit for each level at which the base gets a second domain, the highest for hosts.
    pub(super) gain: u8,
}

impl Item {
    /// The only change of a valid base.
    #[inline]
    pub(super) const fn new(source: u32, RawChange { base, from, to }: RawChange<Holder>) -> Self {
        Self {
            source,
            base,
            from,
            to,
            step: Step::Balance,
            stage: Stage::new(Step::Balance, false, 0),
            position: 0,
            layer: 0,
            follows: 0,
            is_tied: false,
            unlocks: false,
            gain: 0,
        }
    }

    /// Its position in the input of the order.
    #[inline]
    pub(super) const fn source(&self) -> usize {
        self.source as usize
    }
}

/// Divides the bases that have to pass a weaker state into batches. Each batch has its own waves, so a
/// run that stops leaves only one batch in this state.
pub(super) fn number_batches(items: &mut [Item], bases: usize) {
    // The largest batch keeps a run with its default options busy.
    let size = (bases / 16).clamp(16, 600);
    let mut tied_bases = 0;
    for of_stage in items.chunk_by_mut(|a, b| a.base == b.base && a.stage == b.stage) {
        let replaces_down = matches!(of_stage[0].step, Step::Down { .. });
        if !replaces_down && of_stage.iter().any(|item| item.is_tied) {
            let batch = u8::try_from(tied_bases / size).unwrap_or(u8::MAX);
            tied_bases += 1;
            for item in of_stage {
                item.stage = item.stage.in_batch(batch);
            }
        }
    }
}
