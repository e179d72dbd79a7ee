//! The bases that a repair leaves with too few replicas, since the cluster lacks room.

use std::collections::BTreeMap;

/// The number of replicas that each short base has after the plan.
///
/// Its peers that are down and have to leave don't count. It loses all of them if it changes, since a run
/// can't change a base that keeps a dead peer.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct ShortBases(pub(crate) BTreeMap<u16, u16>);

impl ShortBases {
    pub(crate) const NONE: Self = Self(BTreeMap::new());

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// `None` if the base isn't short.
    #[inline]
    pub(crate) fn replicas(&self, base: usize) -> Option<usize> {
        self.0.get(&u16::try_from(base).ok()?).map(|&replicas| replicas.into())
    }

    /// The number of replicas that these bases lack together.
    pub(crate) fn lacking(&self, wanted: u16) -> u64 {
        self.0.values().map(|&replicas| u64::from(wanted.saturating_sub(replicas))).sum()
    }
}
