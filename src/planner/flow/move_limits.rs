//! The limits on moves.

/// The maximum number of moves, in all and for each base.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct MoveLimits {
    pub(crate) all: usize,
    pub(crate) per_base: usize,
}

impl MoveLimits {
    pub(crate) const NONE: Self = Self { all: usize::MAX, per_base: usize::MAX };

    /// The maximum number of moves that both limits allow this many bases.
    pub(crate) fn of(self, bases: usize) -> usize {
        self.all.min(self.per_base.saturating_mul(bases))
    }
}
