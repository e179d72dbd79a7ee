//! Holds that keep loads uneven.

use std::collections::BTreeSet;

use crate::check::ServiceLoad;
use crate::review::case::Case;
use crate::review::{Concern, Drawback, Proposal, Review, Setting};
use crate::util::{Shown, first_few};

impl Case<'_> {
    /// For a check: the holds of services that are outside their bands.
    pub(super) fn uneven_and_held(&self, review: &Review) -> Option<Drawback> {
        if !self.wish.is_check() {
            return None;
        }
        let is_uneven = |load: &&ServiceLoad| {
            load.is_available() && load.band.is_some_and(|band| band.distance(load.load) > 0)
        };
        let loads = review.safety.check_after.loads().iter().filter(is_uneven);
        let uneven: BTreeSet<_> = loads.filter_map(|load| load.service).collect();
        let mut names = self.options.hold.clone();
        names.retain(|name| self.topology.select(name).iter().any(|held| uneven.contains(held)));
        if names.is_empty() {
            return None;
        }

        let held = first_few(names.iter().map(|name| Shown(name)), 4);
        let rules = review.rules();
        let (harm, effect) = match rules.tighter_level(self.in_force(self.options.rules)) {
            Some(level) => {
                let cap = rules.cap(level);
                (
                    format!("leaves too little room for the default cap {level}={cap}"),
                    "repairs the mapping",
                )
            }
            None => ("keeps loads uneven".to_owned(), "balances the loads"),
        };
        let note = Drawback::new(Concern::Hold, format!("the hold of {held} {harm}"));
        let end = Proposal::new(self.in_rebalance(Setting::NoHold), effect);
        Some(note.with_names(names).with_proposals([end]))
    }
}
