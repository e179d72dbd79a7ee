//! Notes about a plan: what users should know before they carry it out.

use std::num::NonZeroU64;

use meta0::files::Setup;
use meta0::review::{Advice, Concern, Drawback, Review};
use meta0::{Level, Service};

use crate::failure::advice::{Wording, is_about_loads};
use crate::text::note::Note;
use crate::text::words::{first_n, quoted_option, repeated_option};

/// A drawback with its advice. Without any, the hint says what helps outside of this command.
pub(crate) fn drawback_note(drawback: &Drawback, advice: &[Advice], wording: Wording<'_>) -> Note {
    let about = drawback.concern.name();
    // The reason is kept apart, since the layout gives a long reason its own line.
    let mut note = match drawback.text.split_once(": ") {
        Some((fact, reason)) => Note::new(about, fact).because(reason),
        None => Note::new(about, &drawback.text),
    };

    let remedy = advice.iter().find(|advice| advice.drawback.as_ref() == Some(drawback));
    if let Some(remedy) = remedy
        && !is_repeated(remedy, advice)
    {
        note = note.hint(wording.hint(remedy));
    }
    if drawback.concern == Concern::Removals && drawback.is_warning {
        let replicas = wording.options.get_rules().replicas();
        note = note.hint(format!("--replicas {replicas} confirms the removals"));
    } else if remedy.is_none()
        && let Some(hint) = hint_without_advice(drawback)
    {
        note = note.hint(hint);
    }

    if drawback.is_warning { note.warning() } else { note }
}

/// The hint for a drawback against which the review has no advice.
fn hint_without_advice(drawback: &Drawback) -> Option<String> {
    match (drawback.concern, &drawback.obstacle) {
        (Concern::Refill, _) => {
            Some(repeated_option("--drain", &drawback.names) + " keeps this from happening")
        }
        (Concern::Crowding, Some(obstacle)) => {
            Some(format!("spreading is no way out: {}", without_details(obstacle)))
        }
        (Concern::DataLoss | Concern::QuorumLoss, Some(obstacle)) => {
            Some(format!("a cap is no way out: {}", without_details(obstacle)))
        }
        (concern, _) => general_hint(concern).map(str::to_owned),
    }
}

/// The first clause of an obstacle. The rest is about rules that the user hasn't set.
fn without_details(obstacle: &str) -> &str {
    let clause = obstacle.split_once(": ").map_or(obstacle, |(clause, _)| clause);
    clause.split_once("; ").map_or(clause, |(clause, _)| clause)
}

/// Whether an earlier note about loads has the same hint.
fn is_repeated(advice: &Advice, all_advice: &[Advice]) -> bool {
    all_advice.iter().any(|other| {
        let is_earlier = other.concern < advice.concern;
        is_earlier && is_about_loads(other) && other.proposal.settings == advice.proposal.settings
    })
}

/// What helps against a kind of drawback, whatever the options are.
const fn general_hint(concern: Concern) -> Option<&'static str> {
    Some(match concern {
        Concern::EmptyStart => "if one of their services can return, wait for it",
        Concern::NewBases => "if these bases have had services, dump the mapping again",
        Concern::Waiting => "start the peer first, or repeat `meta0 plan run` when it is up",
        Concern::WithoutQuorum => "bring back one of their services, or add services",
        Concern::Missing => "`meta0 rebalance --missing place` places bases that aren't held",
        Concern::LastCopies => "if the services that are down can return soon, wait for them",
        Concern::Waves => "carry out all waves without a long break",
        _ => return None,
    })
}

/// A note if new services have inherited the weights of those that they replace. Later commands
/// need these weights as options.
pub(crate) fn weight_note(setup: &Setup, review: &Review) -> Option<Note> {
    let rules = review.options.get_rules();
    // At this level, weights have no effect.
    if rules.get_level() == Level::Volume && !rules.is_cluster_level() {
        return None;
    }

    let mut heirs = Vec::new();
    for (service, listed) in review.topology.services().iter().zip(setup.topology.services()) {
        if has_inherited_weight(service, listed) {
            heirs.push(service);
        }
    }
    let names = first_n(2, heirs.iter().copied().map(name_in_options));
    let text = match heirs.len() {
        0 => return None,
        1 => format!("{names} has the weight of the service that it replaces"),
        _ => format!("{names} have the weights of the services that they replace"),
    };

    let options: Vec<_> = heirs.into_iter().map(weight_option).collect();
    let hint = format!("{} keeps this in later plans", options.join(" "));
    Some(Note::with_hint("weight", text, hint))
}

/// Whether the plan gives a service another weight than the list does.
fn has_inherited_weight(service: &Service, listed: &Service) -> bool {
    // A planned service starts with the usual weight, but will be listed without one.
    let is_planned_with_weight =
        service.is_imagined() && service.unscaled_weight().whole() != Some(NonZeroU64::MIN);
    service.weight() != listed.weight() || is_planned_with_weight
}

/// The option that gives a service its weight: `--weight 10.0.0.1:6111=2`.
fn weight_option(service: &Service) -> String {
    let option = quoted_option("--weight", &name_in_options(service));
    format!("{option}={}", service.unscaled_weight())
}

/// The address of a service. A planned service has no address, so it is named by its location.
fn name_in_options(service: &Service) -> String {
    if service.is_imagined() {
        service.location().to_string()
    } else {
        service.address().to_owned()
    }
}
