//! What advice costs in moves and in loads.

use std::num::NonZeroU16;

use super::Advice;
use crate::check::{CheckReport, ServiceLoad};
use crate::cluster::{Ratio, service_label};
use crate::plan::Plan;
use crate::review::{Concern, Review};
use crate::util::{Shown, grouped, plural};

/// The advice with its moves at the end of its effect, and with its side effect on the loads. `old`
/// is the result without it.
pub(super) fn with_price(mut advice: Advice, old: &Review) -> Advice {
    let new = &advice.review;
    let old_check = &old.safety.check_after;
    let new_check = &new.safety.check_after;
    // A cap gives the load of large domains to small ones, whatever it does to the moves.
    if advice.concern < Concern::Load {
        advice.side_effect = higher_load(old, new);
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
    let bases = |check| Share::all(check).into_iter().map(|share| share.bases);
    bases(old_check).ne(bases(new_check)).then(|| "the fair shares change".to_owned())
}

/// A sentence if the highest load for a weight rises.
fn higher_load(old: &Review, new: &Review) -> Option<String> {
    let old_check = &old.safety.check_after;
    let new_check = &new.safety.check_after;
    // With equal shares, the loads of two plans differ only by chance.
    let by_shares = higher_share(&Share::all(old_check), &Share::all(new_check))?;
    // A check and a limited plan reach their loads later.
    if new.wish.is_check() || new.plan.shortfall().is_some_and(|left| left.moves() > 0) {
        return Some(by_shares);
    }
    higher_share(&Share::reached(old_check), &Share::reached(new_check))
}

/// A sentence if a plan raises the highest load for a weight by more than rounding does.
pub(super) fn higher_load_than_now(review: &Review) -> Option<String> {
    if !review.wish.has_moves() || !review.target.has_weights() {
        return None;
    }
    let mut now = Share::reached(&review.safety.check_before);
    now.retain(|share| share.service.service().is_some());
    let planned = Share::reached(&review.safety.check_after);
    let one_less =
        planned.iter().map(|share| Share { bases: share.bases.saturating_sub(1), ..*share });
    higher_share(&now, &one_less.collect::<Vec<_>>()).and(higher_share(&now, &planned))
}

/// A sentence if the highest share for a weight rises.
fn higher_share(old: &[Share<'_>], new: &[Share<'_>]) -> Option<String> {
    let old_highest = old.iter().max_by_key(|share| share.by_weight())?;
    let new_highest = new.iter().max_by_key(|share| share.by_weight())?;
    if new_highest.by_weight() <= old_highest.by_weight() {
        return None;
    }

    let bases = plural(new_highest.bases, "base");
    if new_highest.service.weight().is_none() {
        return Some(format!(
            "the highest load is {bases} instead of {}",
            grouped(old_highest.bases)
        ));
    }
    // The loads of two services with different weights can't be compared as numbers of bases.
    let name = new_highest.service.name();
    let without_advice = old.iter().find(|share| share.service.name() == name)?;
    Some(format!(
        "{} gets {bases} instead of {}, the highest load for its weight",
        Shown(service_label(name)),
        grouped(without_advice.bases)
    ))
}

/// The number of bases that a service gets.
struct Share<'a> {
    service: &'a ServiceLoad,
    bases: u64,
}

impl<'a> Share<'a> {
    /// The upper end of the band of each service.
    fn all(check: &'a CheckReport) -> Vec<Self> {
        let share = |service: &'a ServiceLoad| Some(Self { service, bases: service.band()?.ceil });
        check.loads().iter().filter_map(share).collect()
    }

    /// The load of each service.
    fn reached(check: &'a CheckReport) -> Vec<Self> {
        check.loads().iter().map(|service| Self { service, bases: service.load() }).collect()
    }

    fn by_weight(&self) -> Ratio {
        let weight = self.service.weight().map_or(1, NonZeroU16::get);
        Ratio::new(self.bases, weight.into())
    }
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
