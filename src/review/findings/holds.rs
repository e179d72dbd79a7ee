//! Put locks and holds that keep loads uneven.

use std::collections::BTreeSet;

use crate::check::ServiceLoad;
use crate::cluster::service_label;
use crate::placement::Shares;
use crate::review::case::Case;
use crate::review::{Concern, Drawback, Proposal, Review, Setting};
use crate::util::{Shown, first_few, plural};

impl Case<'_> {
    /// Put-locked services above their plain bands. Their loads count as their shares, so a check
    /// calls them balanced, although a full disk is a usual reason for a lock.
    pub(super) fn full_and_locked(&self, review: &Review) -> Option<Drawback> {
        let Review { target, options, safety, .. } = review;
        target.put_locked().next()?;
        let plain =
            Shares::under(target, self.mapping.digits(), safety.check_after.rules()).ok()?;
        let plain = plain.tolerance(options.tolerance);

        let mut names = Vec::new();
        let mut excess = 0;
        for load in safety.check_after.loads() {
            let Some(service) = load.service else { continue };
            let ceil = plain.service_band(service).ceil;
            if target.at(service).is_put_locked() && load.load > ceil {
                names.push(load.name());
                excess += load.load - ceil;
            }
        }
        if names.is_empty() {
            return None;
        }

        let moves = plural(excess, "move");
        let services = plural(names.len(), "overloaded service");
        let examples = first_few(names.iter().map(|name| Shown(service_label(name))), 2);
        let fact = format!("put locks prevent {moves} off {services}");
        // Unlocking ends no hold.
        let held = self.addresses(&self.options.hold);
        let is_any_held = names.iter().any(|name| held.contains(name));
        let effect = if is_any_held { "relieves those that aren't held" } else { "relieves them" };
        let note = Drawback::new(Concern::Lock, fact)
            .because(format!("no replica can leave {examples}"))
            .with_names(names)
            .with_proposals([Proposal::new(self.in_rebalance(Setting::Unlock), effect)]);
        // A plan neither causes nor worsens the overload, so it must not wait for a person. And a
        // decommission wouldn't relieve these services without the locks either.
        Some(note.mild_if(!review.plan.is_empty() || self.wish.moves_nothing_else()))
    }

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
