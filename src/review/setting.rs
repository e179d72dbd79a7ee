//! A change of one option, or of the cluster.

use std::collections::BTreeMap;
use std::mem::discriminant;

use serde::Serialize;

use crate::cluster::{Level, MinDist, Rules, Topology};
use crate::placement::Addition;

/// A change of one option, or of the cluster. Serializes under the name of the variant, such as `{"min_dist": 2}`.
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
        Self::caps_with(rules, topology, [])
    }

    /// The same with one cap for a named domain, which replaces its old one.
    pub(super) fn caps_and(rules: Rules, topology: &Topology, domain: &str, cap: u16) -> Self {
        Self::caps_with(rules, topology, [(domain, cap)])
    }

    fn caps_with<'a>(
        rules: Rules,
        topology: &'a Topology,
        more: impl IntoIterator<Item = (&'a str, u16)>,
    ) -> Self {
        let cap_of = |level| Some((level, rules.get_at_most(level)?));
        let levels = Level::ALL.into_iter().filter_map(cap_of);
        let domains = topology.at_most().map(|(name, cap)| (name, cap.get())).chain(more);
        Self::AtMost(levels.collect(), domains.map(|(name, cap)| (name.into(), cap)).collect())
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
        let mut all = earlier.to_vec();
        for setting in later {
            let same = all.iter_mut().find(|other| discriminant(*other) == discriminant(setting));
            match (same, setting) {
                (Some(Self::Hold(names)), Self::Hold(more))
                | (Some(Self::UnlockScore(names)), Self::UnlockScore(more)) => {
                    names.extend_from_slice(more);
                }
                (None, _) | (Some(_), Self::Add(_)) => all.push(setting.clone()),
                (Some(same), _) => same.clone_from(setting),
            }
        }
        all
    }
}
