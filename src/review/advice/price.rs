//! What advice costs in moves and in loads.

use super::Advice;
use crate::check::{CheckReport, ServiceLoad, UsableSpace};
use crate::cluster::Ratio;
use crate::plan::Plan;
use crate::review::{Concern, Review};
use crate::util::{grouped, plural};

/// The advice with its moves at the end of its effect, and with its side effect on the loads. `old`
/// is the result without it.
pub(super) fn with_price(mut advice: Advice, old: &Review) -> Advice {
    let new = &advice.review;
    let old_check = &old.safety.check_after;
    let new_check = &new.safety.check_after;
    // A cap gives the load of large domains to small ones, whatever it does to the moves.
    if advice.concern < Concern::Load {
        advice.side_effect = less_space(old, new);
    }
    // A first mapping and a check copy nothing.
    if !new.wish.has_moves() {
        return advice;
    }

    let old_moves = cost(&old.plan, advice.concern);
    let new_moves = cost(&new.plan, advice.concern);
    let is_complete = new_moves == new.plan.moves();
    let in_all = if is_complete { "" } else { " in all" };
    let moves = plural(new_moves as u64, "move") + in_all;
    let price = if old.wish.is_check() && new.plan.removals() > 0 {
        format!(", with {moves} and {}", plural(new.plan.removals() as u64, "removal"))
    } else if old.wish.is_check() {
        format!(", with {moves}")
    } else if new_moves == old_moves {
        format!(", with the same {moves}")
    } else {
        format!(", with {moves} instead of {}", grouped(old_moves as u64))
    };

    let mut side_effect = if is_complete { uneven_loads(old_check, new_check) } else { None };
    // A cap without further moves looks free, and the reader wonders why the plan lacks it.
    let looks_free = side_effect.is_none() && new_moves == old_moves;
    if looks_free && advice.concern < Concern::Load {
        side_effect = other_shares(old_check, new_check);
    }
    advice.proposal.effect += &price;
    advice.side_effect = advice.side_effect.or(side_effect);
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
        check.loads().iter().filter_map(|load| Some(load.band()?.ceil)).collect()
    };
    (tops(old_check) != tops(new_check)).then(|| "the fair shares change".to_owned())
}

/// A sentence if advice lowers the capacity.
fn less_space(old: &Review, new: &Review) -> Option<String> {
    if new.options.rules.replicas() != old.options.rules.replicas() {
        return less_room(final_space(old)?, final_space(new)?);
    }
    let [old_share, new_share] =
        [old, new].map(|review| highest(review, |load| Some(load.band()?.ceil)));
    // With equal shares, the loads of two plans differ only by chance.
    if new_share <= old_share {
        return None;
    }
    fall(final_space(old)?, final_space(new)?)
}

/// A sentence if a plan lowers the capacity by more than rounding does.
pub(super) fn less_space_than_now(review: &Review) -> Option<String> {
    let Review { wish, plan, target, safety, .. } = review;
    if !wish.has_moves() || !target.has_weights() {
        return None;
    }
    let now = highest(review, |load| Some(safety.check_before.load_of(load.name())?.load()));
    if highest(review, |load| load.load().checked_sub(1)) <= now {
        return None;
    }
    let before = safety.check_before.usable_space(target)?;
    let after = safety.check_after.usable_space(target)?;
    let keeps_replicas = plan.changes().all(|change| change.from.is_some() && change.to.is_some());
    if keeps_replicas { fall(before, after) } else { less_room(before, after) }
}

/// The highest of some numbers of bases for a weight, among the services after a plan.
fn highest(review: &Review, bases: impl Fn(&ServiceLoad) -> Option<u64>) -> Option<Ratio> {
    let by_weight = |load: &ServiceLoad| {
        Some(Ratio::new(bases(load)?, review.target.at(load.service()?).weight().get().into()))
    };
    review.safety.check_after.loads().iter().filter_map(by_weight).max()
}

/// The usable space after a plan. A check and a limited plan reach their loads later, so each of
/// their loads counts as the nearest one in its band.
fn final_space(review: &Review) -> Option<UsableSpace> {
    let Review { wish, plan, target, safety, .. } = review;
    if !wish.is_check() && plan.shortfall().is_none_or(|left| left.moves() == 0) {
        return safety.check_after.usable_space(target);
    }
    let in_band = |load: &ServiceLoad| {
        let band = load.band().filter(|_| load.is_available())?;
        Some((load.service()?, load.load().clamp(band.floor, band.ceil)))
    };
    let bases = plan.digits().count() as u64;
    UsableSpace::new(target, bases, safety.check_after.loads().iter().filter_map(in_band))
}

/// The usable space counts each replica, so only the room compares different numbers of replicas.
fn less_room(old: UsableSpace, new: UsableSpace) -> Option<String> {
    Some(format!("this leaves {}{}", new.room_instead_of(&old)?, new.assumption()))
}

fn fall(old: UsableSpace, new: UsableSpace) -> Option<String> {
    if new.usable >= old.usable || new.to_string() == old.to_string() {
        return None;
    }
    let assumption = new.assumption();
    if new.total == old.total {
        return Some(format!("this leaves {new} usable instead of {}{assumption}", old.part()));
    }
    Some(format!("this leaves {}{assumption}", new.since(&old)))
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
