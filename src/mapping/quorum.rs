//! Finds bases without a quorum, and bases that can't be copied, from the services that are up.

use super::{PrefixMapping, distinct};
use crate::cluster::{Base, Topology};
use crate::util::MappingIndex;

/// Whether a base has no quorum, but still has a replica up from which the others can be copied.
pub(crate) const fn can_restore_quorum(replicas: usize, up: usize) -> bool {
    up > 0 && up <= replicas / 2
}

/// The minimum number of replicas that are up after a plan, so that a base keeps its quorum and
/// loses no copy that it should have.
///
/// The base had `replicas`, of which `up` were up, and should have `wanted`. `down` replicas stay
/// on services that are down.
pub(crate) fn least_up(replicas: usize, up: usize, down: usize, wanted: usize) -> usize {
    // A base that had a quorum keeps it if more replicas are up than down.
    let had_quorum = up > replicas / 2;
    let for_quorum = if had_quorum { down + 1 } else { 0 };
    let for_copies = up.min(wanted);
    for_copies.max(for_quorum)
}

impl PrefixMapping {
    /// The dead bases, ascending: their replicas are all on services that are down.
    ///
    /// There is nothing to copy from. A service counts as down if the topology lacks it or lists it
    /// as [not up](crate::Service::is_up). Its score does not matter. Bases without replicas are
    /// [missing](PrefixMapping::missing_bases), not dead.
    ///
    /// # Examples
    ///
    /// If only `s4` is up, the 4 bases that it lacks are dead:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let only_s4 = cluster.with_down_named(["s1", "s2", "s3"])?;
    /// assert_eq!(mapping.dead_bases(&only_s4).len(), 4);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn dead_bases(&self, topology: &Topology) -> Vec<Base> {
        self.bases_where(topology, |replicas, up| replicas > 0 && up == 0)
    }

    /// The bases without a quorum, ascending: they have replicas, but too few of them are up.
    ///
    /// A base with `n` services needs `n / 2 + 1` that are up. This includes dead bases.
    ///
    /// # Examples
    ///
    /// One host can be down. Two hosts have 8 bases in common, which lose their quorum:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// assert_eq!(mapping.bases_without_quorum(&cluster.with_down_named(["s1"])?).len(), 0);
    /// assert_eq!(mapping.bases_without_quorum(&cluster.with_down_named(["s1", "s2"])?).len(), 8);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn bases_without_quorum(&self, topology: &Topology) -> Vec<Base> {
        self.bases_where(topology, |replicas, up| replicas > 0 && up <= replicas / 2)
    }

    /// The bases without a quorum that still have a replica up, ascending.
    ///
    /// The other replicas can be copied from this replica, so restore these bases first. If this
    /// replica was down itself, it may lack the latest writes: if the others can return soon, hold
    /// the base. For bases with no replica up, see [`PrefixMapping::dead_bases`].
    ///
    /// # Examples
    ///
    /// If only `s4` is up, no base has a quorum, and its 12 bases can be restored:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let only_s4 = cluster.with_down_named(["s1", "s2", "s3"])?;
    /// let to_revive = mapping.bases_to_revive(&only_s4);
    /// assert_eq!(to_revive, mapping.managed_bases("s4").collect::<Vec<_>>());
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn bases_to_revive(&self, topology: &Topology) -> Vec<Base> {
        self.bases_where(topology, can_restore_quorum)
    }

    /// The bases that no request can move, ascending. Some of their replicas are up, but too few to
    /// elect a master together with one new replica.
    ///
    /// This can only be the case with 4 or more replicas. Such a base works again when one of its
    /// services is back. Until then, [hold](crate::RebalanceOptions::hold_bases) it: otherwise a
    /// plan has changes for it that [can't be carried out](crate::Plan::bases_without_steps).
    ///
    /// # Examples
    ///
    /// A base with 4 replicas needs 3 for a quorum. One new replica helps if two are up, but not if
    /// one is:
    ///
    /// ```
    #[doc = crate::util::example!(hosts)]
    ///
    /// let text = r#"{"0000": ["s1", "s2", "s3", "s4"]}"#;
    /// let mapping = PrefixMapping::from_json(text, Digits::try_from(0)?)?;
    /// assert_eq!(mapping.stuck_bases(&cluster.with_down_named(["s1", "s2"])?).len(), 0);
    /// assert_eq!(mapping.stuck_bases(&cluster.with_down_named(["s1", "s2", "s3"])?).len(), 1);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn stuck_bases(&self, topology: &Topology) -> Vec<Base> {
        self.bases_where(topology, |replicas, up| up > 0 && up < replicas / 2)
    }

    /// The bases for which `condition(replicas, up)` is true. It must be false if all replicas are
    /// up.
    pub(crate) fn bases_where(
        &self,
        topology: &Topology,
        condition: impl Fn(usize, usize) -> bool,
    ) -> Vec<Base> {
        // With resolved names, a service that a base names both by address and by ID counts once.
        let (mapping, places) = self.located(topology);
        let is_up = topology.are_up(&places);
        if !is_up.contains(&false) {
            return Vec::new();
        }

        let meets_condition = |row: &[MappingIndex]| {
            let replicas = distinct(row).count();
            let up = distinct(row).filter(|name| is_up[name.index()]).count();
            condition(replicas, up)
        };
        let rows = mapping.digits().bases().zip(mapping.rows());
        rows.filter(|(_, row)| meets_condition(row)).map(|(base, _)| base).collect()
    }
}
