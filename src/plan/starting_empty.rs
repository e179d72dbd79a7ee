//! The bases that start empty on their new services, since there is nothing to copy.
//!
//! Their old copies have the data. So a way back leaves them out: it would copy the new database
//! over the old one.

use crate::cluster::{Base, Topology};
use crate::mapping::PrefixMapping;
use crate::plan::Plan;

impl Plan {
    /// Dead bases of the plan, which start empty on their new services; ascending.
    ///
    /// Their old copies are kept, and have the data. So [`Plan::undo_on`] leaves these bases out.
    /// To use the old copies again when their services are back, take the plan back with
    /// [`RunOptions::back`](crate::RunOptions::back).
    ///
    /// A rebalance, a decommission and [`Plan::rest_on`] find these bases. For other plans,
    /// [`Plan::starting_on`] does. If their services are back before the plan begins, use `rest_on`:
    /// the bases are copied then, and no old copy is kept.
    #[must_use]
    pub fn starting_empty(&self) -> impl ExactSizeIterator<Item = Base> + Clone {
        self.starting_empty.iter().map(|&base| self.base(base))
    }

    /// Finds the bases that start empty if the plan begins while the services are as in `topology`.
    /// [`Plan::starting_empty`] then returns these.
    ///
    /// They are [dead bases](PrefixMapping::dead_bases) that change all their services. `mapping` is
    /// the one that the plan is for. If it has other digits, none is found. Takes as long as a pass
    /// over the changes.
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
    /// let (old, new) = (mapping(r#"{"0000": ["a"]}"#)?, mapping(r#"{"0000": ["b"]}"#)?);
    ///
    /// // While `a` is down, nothing can be copied.
    /// let plan = old.diff(&new)?.starting_on(&old, &cluster.with_up("a", false)?);
    /// assert_eq!(plan.starting_empty().len(), 1);
    ///
    /// // `a` is up again. The way back would copy the new database over the old one.
    /// let (undo, left_out) = plan.undo_on(&new, &cluster)?;
    /// assert!(undo.is_empty() && plan.starting_empty().eq(left_out));
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn starting_on(mut self, mapping: &PrefixMapping, topology: &Topology) -> Self {
        self.starting_empty.clear();
        let is_up = topology.are_up(&topology.locate(&self.names));
        if !self.has_copies || self.digits != mapping.digits() || !is_up.contains(&false) {
            return self;
        }
        let mapping = mapping.renamed(&self.aliases);
        // The base of each replica that leaves a service that is down, and whether another service
        // gets it.
        let lost =
            self.changes.iter().filter(|change| is_up.get(change.from.index()) == Some(&false));
        let mut lost: Vec<_> = lost.map(|change| (change.base, change.to.is_some())).collect();
        lost.sort_unstable();
        let of_bases = lost.chunk_by(|a, b| a.0 == b.0);
        let starts = of_bases.filter(|lost| {
            let replicas = mapping.row(usize::from(lost[0].0)).len();
            lost.len() == replicas && lost.iter().any(|&(_, is_placed)| is_placed)
        });
        self.starting_empty.extend(starts.map(|lost| lost[0].0));
        self
    }

    /// Sets the bases that start empty. The error is a base that the plan doesn't change.
    pub(crate) fn with_starting_empty(mut self, bases: &[Base]) -> Result<Self, Base> {
        let changed: Vec<_> = self.changed_bases().collect();
        if let Some(&other) = bases.iter().find(|base| changed.binary_search(base).is_err()) {
            return Err(other);
        }
        self.starting_empty = bases.iter().map(|base| base.number()).collect();
        Ok(self)
    }
}
