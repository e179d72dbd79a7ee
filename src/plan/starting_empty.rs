//! The bases that start empty: all their services are down, so there is nothing to copy.

use super::Plan;
use crate::cluster::{Base, Topology};
use crate::mapping::PrefixMapping;

impl Plan {
    /// Dead bases of the plan, which start empty on their new services; ascending.
    ///
    /// Their old copies are kept, and have the data. So [`Plan::undo_on`] leaves these bases out.
    /// To use the old copies again when their services are back, take the plan back with
    /// `RunOptions::back`.
    ///
    /// A rebalance, a decommission and [`Plan::rest_on`] find these bases. For other plans,
    /// [`Plan::starting_on`] does. If their services are back before the plan begins, use
    /// `rest_on`: the bases are copied then, and no old copy is kept.
    pub fn starting_empty(&self) -> impl ExactSizeIterator<Item = Base> + Clone {
        self.starting_empty.iter().map(|&base| self.base(base))
    }

    /// Whether some base gains a replica without losing one.
    pub(crate) fn has_additions(&self) -> bool {
        self.changes.iter().any(|change| change.from.is_none())
    }

    pub(super) fn starts_empty(&self, base: u16) -> bool {
        self.starting_empty.binary_search(&base).is_ok()
    }

    /// Finds the bases that start empty if the plan begins while the services are as in `topology`.
    /// [`Plan::starting_empty`] then returns these.
    ///
    /// They are [dead bases](PrefixMapping::dead_bases) that change all their services. `mapping`
    /// is the one that the plan is for. If it has other digits, none is found. Takes as long as a
    /// pass over the changes.
    ///
    /// # Examples
    ///
    /// ```
    /// use meta0::{Digits, PrefixMapping, Service, Topology};
    ///
    /// let service = |name: &str| Service::new(name, format!("host-{name}.d0").parse().unwrap());
    /// let cluster = Topology::new(["a", "b", "c"].map(service))?;
    /// let digits = Digits::try_from(0)?;
    /// let mapping = |text: &str| PrefixMapping::from_json(text, digits);
    /// let old = mapping(r#"{"0000": ["a"]}"#)?;
    /// let new = mapping(r#"{"0000": ["b"]}"#)?;
    ///
    /// // While `a` is down, nothing can be copied.
    /// let plan = old.diff(&new, None)?.starting_on(&old, &cluster.with_up("a", false)?);
    /// assert_eq!(plan.starting_empty().len(), 1);
    ///
    /// // `a` is up again. An undo would copy the new database over the old one.
    /// let (undo, left_out) = plan.undo_on(&new, &cluster)?;
    /// assert!(undo.is_empty() && plan.starting_empty().eq(left_out.iter().copied()));
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn starting_on(mut self, mapping: &PrefixMapping, topology: &Topology) -> Self {
        self.starting_empty.clear();
        let is_up = topology.are_up(&topology.locate(&self.names));
        let is_any_down = is_up.contains(&false);
        if !self.has_copies || self.digits != mapping.digits() || !is_any_down {
            return self;
        }

        let mut lost = Vec::new();
        for change in &self.changes {
            let is_leaver_down = is_up.get(change.from.index()) == Some(&false);
            if is_leaver_down {
                lost.push(LostReplica { base: change.base, is_replaced: change.to.is_some() });
            }
        }
        lost.sort_unstable();

        let mapping = mapping.renamed(&self.aliases);
        for lost_of_base in lost.chunk_by(|a, b| a.base == b.base) {
            let base = lost_of_base[0].base;
            let loses_all = lost_of_base.len() == mapping.row(usize::from(base)).len();
            if loses_all && lost_of_base.iter().any(|replica| replica.is_replaced) {
                self.starting_empty.push(base);
            }
        }
        self
    }
}

/// A replica that leaves a service that is down. Sorting brings those of a base together.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct LostReplica {
    base: u16,
    /// Whether another service receives a replica in its place.
    is_replaced: bool,
}
