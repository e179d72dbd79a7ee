//! What advice costs in moves, in loads and in room for data.

use super::Advice;
use crate::check::{CheckReport, UsableSpace};
use crate::plan::Plan;
use crate::review::{Concern, Review};
use crate::util::{grouped, plural};

/// The advice with its moves at the end of its effect, and with its side effect on the loads. `old`
/// is the result without it.
pub(super) fn with_price(mut advice: Advice, old: &Review) -> Advice {
    let is_about_safety = advice.concern < Concern::Load;
    let has_sizes = old.target.has_sizes();
    if old.wish.is_check() && (has_sizes || old.find(Concern::NewDomain).is_some()) {
        // Without the advice, the mapping stays as it is. A small new domain can cost most of the room.
        advice.add_room(old.present_space());
    } else if has_sizes || (is_about_safety && raises_shares(old, &advice.review)) {
        // Without sizes, a figure has to assume equal disks. It is worth a line only if a cap gives
        // the load of large domains to small ones.
        advice.add_room(old.final_space());
    }

    let new = &advice.review;
    let old_check = &old.safety.check_after;
    let new_check = &new.safety.check_after;
    // A first mapping and a check copy nothing.
    if !new.wish.has_moves() {
        return advice;
    }

    let old_moves = cost(&old.plan, advice.concern);
    let new_moves = cost(&new.plan, advice.concern);
    let is_complete = new_moves == new.plan.moves();
    let in_all = if is_complete { "" } else { " in all" };
    let moves = plural(new_moves, "move") + in_all;
    let price = if old.wish.is_check() && new.plan.removals() > 0 {
        format!(", with {moves} and {}", plural(new.plan.removals(), "removal"))
    } else if old.wish.is_check() {
        format!(", with {moves}")
    } else if new_moves == old_moves {
        format!(", with the same {moves}")
    } else {
        format!(", with {moves} instead of {}", grouped(old_moves))
    };

    advice.proposal.effect += &price;

    let uneven = if is_complete { uneven_loads(old_check, new_check) } else { None };
    // A cap without further moves looks free, and the reader wonders why the plan lacks it.
    let looks_free = is_about_safety && new_moves == old_moves;
    advice.side_effect = match (advice.side_effect, uneven) {
        (Some(room), Some(uneven)) => Some(format!("{room}, and {uneven}")),
        (None, None) if looks_free => other_shares(old_check, new_check),
        (room, uneven) => room.or(uneven),
    };
    advice
}

/// The moves that count as the price of a plan. Stricter rules cost what their complete plan needs.
/// A higher limit costs what it allows.
fn cost(plan: &Plan, concern: Concern) -> usize {
    match plan.lower_bound() {
        Some(complete) if concern != Concern::Limit => complete.max(plan.moves()),
        _ => plan.moves(),
    }
}

/// A sentence if the fair shares differ.
fn other_shares(old_check: &CheckReport, new_check: &CheckReport) -> Option<String> {
    let tops = |check: &CheckReport| -> Vec<_> {
        check.loads().iter().filter_map(|load| Some(load.band?.ceil)).collect()
    };
    (tops(old_check) != tops(new_check)).then(|| "the fair shares change".to_owned())
}

impl Advice {
    /// Says how the room for data differs from that of `old_space`. A loss is a side effect. A gain is
    /// a part of the promise, but only if the advice is for more even shares.
    pub(super) fn add_room(&mut self, old_space: Option<UsableSpace>) {
        let (Some(old), Some(new)) = (old_space, self.review.final_space()) else { return };
        let Some(room) = new.room_instead_of(&old) else { return };
        let is_limited = self.review.options.max_moves.is_some()
            || self.review.options.max_moves_per_base.is_some();
        let when = if is_limited { " after all plans" } else { "" };
        if new.room < old.room {
            self.side_effect = Some(format!("this leaves {room}{when}{}", new.assumption()));
        } else if new.has_sizes && matches!(self.concern, Concern::Room | Concern::Load) {
            self.proposal.effect = format!("{}, and makes {room}{when}", self.proposal.effect);
        }
    }
}

/// Whether the `new` rules have more replicas, or a higher share. Otherwise the loads
/// of two plans differ only by chance.
fn raises_shares(old: &Review, new: &Review) -> bool {
    new.options.rules.replicas() > old.options.rules.replicas()
        || highest_share(new) > highest_share(old)
}

fn highest_share(review: &Review) -> Option<u64> {
    review.safety.check_after.loads().iter().filter_map(|load| Some(load.band?.ceil)).max()
}

/// A sentence if the loads of services, or else those of domains, end further from their bands.
fn uneven_loads(old_check: &CheckReport, new_check: &CheckReport) -> Option<String> {
    if old_check.outside_band() == new_check.outside_band() {
        let old_miss = old_check.domains_outside_band()?;
        let new_miss = new_check.domains_outside_band()?;
        larger_miss("the loads of domains", old_miss, new_miss)
    } else {
        larger_miss("loads", old_check.outside_band()?, new_check.outside_band()?)
    }
}

/// A sentence if some loads miss their bands by more replicas than without the advice.
fn larger_miss(loads: &str, old_miss: u64, new_miss: u64) -> Option<String> {
    if new_miss <= old_miss {
        return None;
    }
    let replicas = plural(new_miss, "replica");
    Some(format!("{loads} miss their bands by {replicas} instead of {}", grouped(old_miss)))
}

impl UsableSpace {
    /// The words for this room compared with another: `room for 8 TB of data instead of 12 TB`. `None` if the
    /// rounded figures are the same.
    pub(crate) fn room_instead_of(&self, other: &Self) -> Option<String> {
        let other_room = other.room_size();
        (self.room_size() != other_room)
            .then(|| format!("{} instead of {other_room}", self.room_text()))
    }
}
