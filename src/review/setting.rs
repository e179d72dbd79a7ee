//! A change of one option, or of the cluster.

use std::collections::BTreeMap;
use std::mem::discriminant;

use serde::Serialize;

use crate::cluster::{Level, MinDist, Rules, Topology};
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
    /// These caps of levels and of single domains, in place of all others.
    AtMost(BTreeMap<Level, u16>, BTreeMap<String, u16>),
    /// [`Rules::spread`].
    Spread(bool),
    /// [`Rules::min_dist`].
    MinDist(MinDist),
    /// [`Rules::level`]; `None` for the whole cluster.
    Level(Option<Level>),
    /// [`Rules::degradation`].
    Degradation(u16),
    /// [`Rules::with_replicas`].
    Replicas(u16),
    /// Raise all lower maximum loads to this number.
    MaxLoad(u64),
    /// The maximum number of moves.
    MaxMoves(usize),
    /// The maximum number of moves of each base.
    MaxMovesPerBase(usize),
    /// Whether a replacement moves nothing else.
    Only(bool),
    /// Use [`Strategy::Optimal`](crate::Strategy::Optimal).
    Optimal,
    /// Do without [`Wish::keep_tolerance`](super::Wish::keep_tolerance).
    DropTolerance,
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
    /// The caps that some rules and a topology have.
    pub(super) fn caps(rules: Rules, topology: &Topology) -> Self {
        Self::AtMost(level_caps(rules), domain_caps(topology))
    }

    /// The same caps, with a new cap for one domain.
    pub(super) fn caps_and(rules: Rules, topology: &Topology, domain: &str, cap: u16) -> Self {
        let mut domains = domain_caps(topology);
        domains.insert(domain.to_owned(), cap);
        Self::AtMost(level_caps(rules), domains)
    }

    pub(super) const fn unlocks(&self) -> bool {
        matches!(self, Self::Unlock | Self::UnlockScore(_))
    }

    /// Whether this changes the cluster, and not the input of a plan.
    pub(super) const fn changes_cluster(&self) -> bool {
        self.unlocks() || matches!(self, Self::Add(_))
    }

    /// Some settings followed by later ones. A later value replaces that of the same option, but
    /// lists of services add up.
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
                // Later additions are for the cluster that already has the earlier ones.
                (None, _) | (Some(_), Self::Add(_)) => merged.push(setting.clone()),
                (Some(existing), _) => existing.clone_from(setting),
            }
        }
        merged
    }
}

fn level_caps(rules: Rules) -> BTreeMap<Level, u16> {
    Level::ALL.into_iter().filter_map(|level| Some((level, rules.get_at_most(level)?))).collect()
}

fn domain_caps(topology: &Topology) -> BTreeMap<String, u16> {
    topology.at_most().map(|(name, cap)| (name.to_owned(), cap.get())).collect()
}
