//! How to end the holds that keep loads uneven.

use std::collections::BTreeSet;

use meta0::Topology;
use meta0::input::Naming;
use meta0::review::{Drawback, Review};

use crate::args::RuleArgs;
use crate::failure::advice::priced_hint;
use crate::text::note::Hint;

/// How to end those holds of the rules file that a drawback names, and the result of the next
/// rebalance.
pub(crate) fn stored_hold_hint(
    drawback: &Drawback,
    review: &Review,
    rule_args: &RuleArgs,
) -> Option<Hint> {
    let rules = rule_args.loaded.as_ref()?;
    let (typed, named) =
        (BTreeSet::from_iter(&rule_args.typed.held), BTreeSet::from_iter(&drawback.names));
    let mut stored = rules.stored.held.clone();
    stored.retain(|name| !typed.contains(name));
    let ended = matching(&stored, &review.topology, |hold| named.contains(hold));
    let ends_typed = !typed.is_empty() && !stored.is_empty();
    let step =
        rules.ending_holds(&ended).or_else(|| ends_typed.then(|| "leave out --hold".into()))?;
    // The advice has ended all holds, so its promise may be false if one stays.
    match review.advice_against(drawback) {
        Some(advice) if ended.len() == stored.len() => {
            let effect = &advice.proposal.effect;
            Some(priced_hint(format!("{step}; then `meta0 rebalance` {effect}"), advice))
        }
        _ => Some(format!("{step}; then rebalance").into()),
    }
}

/// The holds, as the user spells them, for which `is_meant` accepts an exact name.
fn matching(
    holds: &[String],
    cluster: &Topology,
    is_meant: impl Fn(&String) -> bool,
) -> Vec<String> {
    let naming = Naming { cluster, mapping: None };
    let mut names = holds.to_vec();
    names.retain(|name| naming.find(name).is_ok_and(|exact| exact.iter().any(&is_meant)));
    names
}
