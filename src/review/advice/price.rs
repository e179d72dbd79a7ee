//! What advice costs in moves and in loads.

use super::Advice;
use crate::check::{CheckReport, ServiceLoad};
use crate::plan::Plan;
use crate::review::{Concern, Review};
use crate::util::{grouped, plural};

/// The advice with its moves at the end of its effect, and with its side effect on the loads. `old`
/// is the result without it.
pub(super) fn with_price(mut advice: Advice, old: &Review) -> Advice {
    let new = &advice.review;
    // A first mapping and a check copy nothing.
    if new.wish.is_bootstrap() || new.wish.is_check() {
        return advice;
    }
    // Stricter rules cost what their complete plan needs. A higher limit costs what it allows.
    let cost = |plan: &Plan| match plan.lower_bound() {
        Some(complete) if advice.concern != Concern::Limit => complete.max(plan.moves()),
        _ => plan.moves(),
    };
    let old_moves = cost(&old.plan);
    let new_moves = cost(&new.plan);
    let is_complete = new_moves == new.plan.moves();
    let moves = plural(new_moves as u64, "move") + if is_complete { "" } else { " in all" };
    let price = if old.wish.is_check() {
        format!(", with {moves}")
    } else if new_moves == old_moves {
        format!(", with the same {moves}")
    } else {
        format!(", with {moves} instead of {}", grouped(old_moves as u64))
    };
    let was = &old.safety.check_after;
    let is = &new.safety.check_after;
    let mut side_effect = if is_complete { uneven_loads(was, is) } else { None };
    // Otherwise a cap looks free, and one wonders why the plan doesn't keep it anyway.
    if side_effect.is_none() && new_moves == old_moves && advice.concern < Concern::Load {
        side_effect = other_shares(was, is);
    }
    advice.proposal.effect += &price;
    Advice { side_effect, ..advice }
}

/// A sentence if the fair shares differ, with the highest one if that rises.
fn other_shares(was: &CheckReport, is: &CheckReport) -> Option<String> {
    let shares = |check: &CheckReport| -> Vec<_> {
        check.loads().iter().filter_map(ServiceLoad::band).map(|band| band.ceil).collect()
    };
    let old = shares(was);
    let new = shares(is);
    let old_most = *old.iter().max()?;
    let new_most = *new.iter().max()?;
    if new_most > old_most {
        return Some(format!(
            "the highest load is {} instead of {}",
            plural(new_most, "base"),
            grouped(old_most)
        ));
    }
    (old != new).then(|| "the fair shares change".to_owned())
}

/// A sentence if the loads of services, or else those of domains, end further from their bands.
fn uneven_loads(was: &CheckReport, is: &CheckReport) -> Option<String> {
    let (loads, before, after) = if was.outside_band() == is.outside_band() {
        ("the loads of domains", was.domains_outside_band()?, is.domains_outside_band()?)
    } else {
        ("loads", was.outside_band()?, is.outside_band()?)
    };
    let missed = plural(after, "replica");
    (after > before)
        .then(|| format!("{loads} miss their bands by {missed} instead of {}", grouped(before)))
}
