//! A change of one option, or of the cluster.

use std::collections::BTreeMap;
use std::mem::discriminant;
use std::num::NonZeroU32;

use serde::Serialize;

use crate::cluster::{Level, MinDist, Topology};
use crate::placement::Addition;

/// A change of one option, or of the cluster. Serializes under the name of the variant, such as
/// `{"min_dist": 2}`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Setting {
    /// Rebalance instead, and drain these services too.
    Rebalance(Vec<String>),
    /// Hold these services too.
    Hold(Vec<String>),
    /// Drain these services too.
    Drain(Vec<String>),
    /// These caps of levels and of single domains. The others stay. `None` is the default cap.
    AtMost(BTreeMap<Level, Option<u16>>, BTreeMap<String, u16>),
    /// [`Rules::spread`](crate::Rules::spread).
    Spread(bool),
    /// [`Rules::min_dist`](crate::Rules::min_dist).
    MinDist(MinDist),
    /// [`Rules::cluster_level`](crate::Rules::cluster_level).
    ClusterLevel,
    /// [`Rules::degradation`](crate::Rules::degradation).
    Degradation(u16),
    /// [`Rules::with_replicas`](crate::Rules::with_replicas).
    Replicas(u16),
    /// Raise all lower maximum loads to this number. The limits of the disks stay.
    MaxLoad(u64),
    /// A maximum load for each of some nearly full disks, by address. This opens them, so they can swap bases.
    Open(BTreeMap<String, NonZeroU32>),
    /// The maximum number of moves.
    MaxMoves(usize),
    /// The maximum number of moves of each base.
    MaxMovesPerBase(usize),
    /// Whether a replacement moves nothing else.
    Only(bool),
    /// Use [`Strategy::Optimal`](crate::Strategy::Optimal).
    Optimal,
    /// Unlock the put-locked services.
    Unlock,
    /// Unlock these services, which are up but have the score 0.
    UnlockScore(Vec<String>),
    /// Add these services.
    Add(Vec<Addition>),
    /// Hold no services.
    NoHold,
    /// Do without limits on moves.
    NoLimit,
}

impl Setting {
    /// New caps for some levels.
    pub(super) fn level_caps(caps: impl IntoIterator<Item = (Level, Option<u16>)>) -> Self {
        Self::AtMost(caps.into_iter().collect(), BTreeMap::new())
    }

    /// The caps of single domains that `new` has, and `old` doesn't. `None` if there are none.
    pub(super) fn named_caps(old: &Topology, new: &Topology) -> Option<Self> {
        let changed = new.at_most().filter(|(name, cap)| old.named_caps().get(*name) != Some(cap));
        let caps: BTreeMap<_, _> =
            changed.map(|(name, cap)| (name.to_owned(), cap.get())).collect();
        (!caps.is_empty()).then(|| Self::AtMost(BTreeMap::new(), caps))
    }

    pub(super) const fn unlocks(&self) -> bool {
        matches!(self, Self::Unlock | Self::UnlockScore(_))
    }

    /// Whether this changes the cluster, and not the input of a plan.
    pub(super) const fn changes_cluster(&self) -> bool {
        self.unlocks() || matches!(self, Self::Add(_))
    }

    /// Some settings followed by later ones. A later value replaces that of the same option, but
    /// lists of services and of caps add up.
    pub(super) fn merged(earlier: &[Self], later: &[Self]) -> Vec<Self> {
        let mut merged = earlier.to_vec();
        for setting in later {
            let option = discriminant(setting);
            let existing = merged.iter_mut().find(|other| discriminant(*other) == option);
            match (existing, setting) {
                (Some(Self::Hold(names)), Self::Hold(more))
                | (Some(Self::UnlockScore(names)), Self::UnlockScore(more)) => {
                    names.extend_from_slice(more);
                }
                (Some(Self::AtMost(levels, domains)), Self::AtMost(more_levels, more_domains)) => {
                    levels.extend(more_levels);
                    domains.extend(more_domains.clone());
                }
                // Later additions are for the cluster that already has the earlier ones.
                (None, _) | (Some(_), Self::Add(_)) => merged.push(setting.clone()),
                (Some(existing), _) => existing.clone_from(setting),
            }
        }
        merged
    }
}
