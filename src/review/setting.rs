//! A change of one option.

use std::collections::BTreeMap;

use serde::Serialize;

use crate::cluster::{Level, MinDist, Rules, Topology};
use crate::placement::{Remedy, Room};

/// A change of one option. Serializes under the name of the variant, such as `{"min_dist": 2}`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Setting {
    /// Rebalance instead, and drain these services.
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
}

impl Setting {
    /// The alternatives among the [remedies](Topology::remedies) that change only rules. Fewer
    /// replicas are left out, since a plan would then delete copies.
    pub(super) fn remedies(topology: &Topology, rules: Rules) -> Vec<Vec<Self>> {
        let settings = topology.remedies(rules).into_iter().filter_map(|remedy| match remedy {
            Remedy::AtMost { level, cap } => {
                Some(Self::caps(rules.at_most(level, cap).ok()?, topology, []))
            }
            Remedy::AtMostIn { domain, cap } => {
                Some(Self::caps(rules, topology, [(&*domain, cap)]))
            }
            Remedy::MinDist(min_dist) => Some(Self::MinDist(min_dist)),
            Remedy::Degradation(lost) => Some(Self::Degradation(lost)),
            Remedy::Replicas(_) | Remedy::Services(_) => None,
        });
        Self::uneven_caps(topology, rules).into_iter().chain(settings.map(|it| vec![it])).collect()
    }

    /// Caps that keep the promise of a degradation whose own cap is rounded down too far: some
    /// domains share the rest of the division.
    fn uneven_caps(topology: &Topology, rules: Rules) -> Option<Vec<Self>> {
        let (level, loose) = (rules.get_level(), rules.degradation(0).ok()?);
        let cap = rules.degradation_cap().filter(|_| !topology.can_keep(rules))?;
        let mut rest = rules.replicas() - rules.quorum() - cap * rules.get_degradation();
        let (room, mut caps) = (Room::new(topology, loose), topology.named_caps().clone());
        for (at, domain) in topology.domains(level).iter().enumerate() {
            let more = rest.min(u16::try_from(room.of(level, at)).ok()?.saturating_sub(cap));
            let own = (cap + more).min(topology.caps(loose, level)(at));
            caps.insert(Some(domain.name()).filter(|it| *it != "-")?.into(), own.try_into().ok()?);
            rest -= more;
        }
        let capped = topology.clone().with_named_caps(caps);
        capped.can_keep(loose).then(|| vec![Self::Degradation(0), Self::caps(rules, &capped, [])])
    }

    /// The caps of some rules and a topology, and further ones that override them.
    pub(super) fn caps<'a>(
        rules: Rules,
        topology: &'a Topology,
        more: impl IntoIterator<Item = (&'a str, u16)>,
    ) -> Self {
        let levels = Level::ALL.into_iter().filter_map(|it| Some((it, rules.get_at_most(it)?)));
        let domains = topology.at_most().map(|(name, cap)| (name, cap.get())).chain(more);
        Self::AtMost(levels.collect(), domains.map(|(name, cap)| (name.into(), cap)).collect())
    }
}
