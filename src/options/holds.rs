//! Distinguishes the bases that the user holds from *immovable* bases, which are held because
//! OpenIO can't move them.
//!
//! The options of a setup hold both kinds, so that the plain operations spare dead bases too. But
//! which bases are dead changes with the topology, so the options remember the reason for each
//! hold.

use std::collections::BTreeSet;

use super::rebalance::RebalanceOptions;
use crate::cluster::Base;
use crate::util::Uncompared;

impl RebalanceOptions {
    /// The bases that the user has asked to hold.
    pub(crate) fn asked_holds(&self) -> BTreeSet<Base> {
        // An immovable base that the user holds too is in `hold_bases` twice. So each immovable
        // base cancels only one occurrence.
        let mut immovable: BTreeSet<_> = self.immovable.0.iter().collect();
        let mut asked = Vec::new();
        for base in &self.hold_bases {
            let is_automatic = immovable.remove(base);
            if !is_automatic {
                asked.push(*base);
            }
        }
        asked.into_iter().collect()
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

    /// Stops holding the bases for which `keep` is false.
    pub(crate) fn retain_holds(&mut self, keep: impl Fn(&Base) -> bool) {
        self.hold_bases.retain(&keep);
        self.immovable.0.retain(&keep);
    }
}
