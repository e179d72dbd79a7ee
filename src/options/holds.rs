//! Tells the bases that somebody holds from those that are held because OpenIO can't move them.
//!
//! The options of a setup hold both, so that the plain operations spare dead bases too. But which
//! bases are dead changes with the topology, so the options remember who asked for what.

use std::collections::BTreeSet;

use super::rebalance::RebalanceOptions;
use crate::cluster::Base;
use crate::util::Uncompared;

impl RebalanceOptions {
    /// The bases that somebody has asked to hold.
    pub(crate) fn asked_holds(&self) -> BTreeSet<Base> {
        // An immovable base that somebody holds too is in the list twice.
        let mut immovable: BTreeSet<_> = self.immovable.0.iter().collect();
        self.hold_bases.iter().filter(|base| !immovable.remove(base)).copied().collect()
    }

    /// The same options with other immovable bases. The held bases then ascend.
    pub(crate) fn with_immovable(&self, bases: impl IntoIterator<Item = Base>) -> Self {
        let asked = self.asked_holds();
        let immovable: BTreeSet<_> =
            bases.into_iter().filter(|base| !asked.contains(base)).collect();
        Self {
            hold_bases: asked.union(&immovable).copied().collect(),
            immovable: Uncompared(immovable.into_iter().collect()),
            ..self.clone()
        }
    }

    /// Lets all bases go for which `keep` is false.
    pub(crate) fn retain_holds(&mut self, keep: impl Fn(&Base) -> bool) {
        self.hold_bases.retain(&keep);
        self.immovable.0.retain(&keep);
    }
}
