//! How to end the holds and put locks that keep loads uneven.

use std::collections::BTreeSet;

use meta0::Topology;
use meta0::input::Naming;
use meta0::parts::ServiceIndex;
use meta0::review::{Drawback, Review};

use crate::args::RuleArgs;
use crate::failure::advice::{priced_hint, unlock_command};
use crate::text::note::Hint;
use crate::text::words::{first_names, repeated_option};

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

/// The hints for the put-locked services of a drawback that no advice relieves. Advice only
/// unlocks, so it relieves no held service.
pub(crate) fn lock_hints(
    drawback: &Drawback,
    review: &Review,
    rule_args: &RuleArgs,
) -> Vec<String> {
    let (cluster, rules) = (&review.topology, rule_args.loaded.as_ref());
    let covered = services_of(cluster, review.options.get_hold());
    let is_held =
        |name: &String| cluster.find(name).is_some_and(|service| covered.contains(&service));
    let (held, free): (Vec<_>, Vec<_>) = drawback.names.iter().cloned().partition(is_held);

    let mut hints = Vec::new();
    if !free.is_empty() && review.advice_against(drawback).is_none() {
        let names = if held.is_empty() { "them".to_owned() } else { first_names(&free) };
        hints.push(format!("unlock {names} with {}, and then rebalance", unlock_command(&free)));
    }
    if !held.is_empty() {
        let kept = services_of(cluster, &held);
        let is_cause =
            |hold: &String| cluster.select(hold).iter().any(|service| kept.contains(service));
        let mut steps = Vec::new();
        let typed = matching(&rule_args.typed.held, cluster, is_cause);
        if !typed.is_empty() {
            steps.push(format!("leave out {}", repeated_option("--hold", &typed)));
        }
        if let Some(rules) = rules {
            steps.extend(rules.ending_holds(&matching(&rules.stored.held, cluster, is_cause)));
        }
        hints.push(format!(
            "a hold also keeps the replicas of {}: {}; then run {}, and rebalance",
            first_names(&held),
            steps.join("; "),
            unlock_command(&held)
        ));
    }
    hints
}

/// The services that some exact names stand for.
fn services_of(cluster: &Topology, names: &[String]) -> BTreeSet<ServiceIndex> {
    names.iter().flat_map(|name| cluster.select(name)).collect()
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
