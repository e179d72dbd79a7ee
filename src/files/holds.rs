//! Held bases. Some are *immovable*: they are held only because OpenIO can't move them.
//!
//! The options of a setup hold these too, so that the plain operations spare dead bases. But which
//! bases are dead changes with the topology, so the options name the immovable ones among the held.

use std::collections::BTreeSet;

use crate::cluster::{Base, Topology};
use crate::mapping::PrefixMapping;
use crate::options::RebalanceOptions;

impl RebalanceOptions {
    /// The bases that the user has asked to hold.
    pub(crate) fn asked_holds(&self) -> BTreeSet<Base> {
        let immovable = BTreeSet::from_iter(&self.immovable_bases);
        self.hold_bases.iter().copied().filter(|base| !immovable.contains(base)).collect()
    }

    /// The same options with other immovable bases. The held bases then ascend.
    pub(crate) fn with_immovable(&self, bases: impl IntoIterator<Item = Base>) -> Self {
        let asked = self.asked_holds();
        let immovable: BTreeSet<_> =
            bases.into_iter().filter(|base| !asked.contains(base)).collect();
        Self {
            hold_bases: asked.union(&immovable).copied().collect(),
            immovable_bases: immovable.into_iter().collect(),
            ..self.clone()
        }
    }

    /// Stops holding the bases for which `keep` is false.
    pub(crate) fn retain_holds(&mut self, keep: impl Fn(&Base) -> bool) {
        self.hold_bases.retain(&keep);
        self.immovable_bases.retain(&keep);
    }
}

impl PrefixMapping {
    /// The dead and the stuck bases, ascending.
    pub(crate) fn immovable_bases(&self, topology: &Topology) -> Vec<Base> {
        self.bases_where(topology, |replicas, up| replicas > 0 && up < (replicas / 2).max(1))
    }
}
