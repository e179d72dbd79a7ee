//! Notes about a plan: what users should know before they carry it out.

use std::num::NonZeroU64;

use meta0::files::Setup;
use meta0::review::{Advice, Concern, Drawback, Review};
use meta0::{Level, Service};

use crate::failure::advice::{Wording, prices, unlock_command};
use crate::text::note::{Hint, Note};
use crate::text::words::{first_n, fitting, quoted_option, repeated_option};

/// A drawback without a hint.
pub(crate) fn plain_note(drawback: &Drawback) -> Note {
    let about = drawback.concern.name();
    // The reason is kept apart, since the layout gives a long reason its own line.
    let note = match drawback.text.split_once(": ") {
        Some((fact, reason)) => Note::new(about, fact).because(reason),
        None => Note::new(about, &drawback.text),
    };
    let note = Note { relevance: drawback.relevance, ..note };
    if drawback.is_warning { note.warning() } else { note }
}

/// A drawback with its advice. Without any, the hint says what helps outside of this command.
pub(crate) fn drawback_note(drawback: &Drawback, advice: &[Advice], wording: Wording<'_>) -> Note {
    let mut note = plain_note(drawback);
    let remedy = advice.iter().find(|advice| advice.drawback.as_ref() == Some(drawback));
    if let Some(hint) = best_hint(drawback, remedy, wording) {
        note = note.hint(hint);
    }
    if drawback.concern == Concern::Removals && drawback.is_warning {
        let replicas = wording.options.get_rules().replicas();
        note = note.hint(format!("--replicas {replicas} confirms the removals")).with_best_hints(1);
    }
    note
}

/// The words for a warning in the first line of a report.
pub(crate) fn first_line_text(warning: &Note) -> String {
    // The reason of these warnings counts a milder loss than the worst one.
    let is_larger_loss =
        [Concern::LargerLoss, Concern::LargerDataLoss].map(Concern::name).contains(&warning.about);
    if is_larger_loss { warning.text.clone() } else { fitting(warning.sentence(), &warning.text) }
}

/// What to do about a drawback, if anything helps. `remedy` is the advice against it.
fn best_hint(drawback: &Drawback, remedy: Option<&Advice>, wording: Wording<'_>) -> Option<Hint> {
    match (drawback.concern, remedy) {
        (Concern::Evacuation, _) => {
            let unlock = unlock_command(&drawback.names);
            let text =
                format!("unlock them with {unlock}, or name them with --drain to empty them");
            Some(Hint::from(text).with_prices(remedy.map(prices).unwrap_or_default()))
        }
        (_, Some(remedy)) => Some(wording.hint(remedy)),
        (Concern::Refill, None) => {
            let drain = repeated_option("--drain", &drawback.names);
            Some(format!("{drain} keeps this from happening").into())
        }
        (concern, None) => general_hint(concern).map(Hint::from),
    }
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
