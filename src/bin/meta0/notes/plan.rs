//! Notes about a plan: what users should know before they carry it out.

use meta0::files::Setup;
use meta0::review::{Advice, Concern, Drawback, Review};
use meta0::{Level, Service};

use crate::failure::advice::{Wording, is_about_loads};
use crate::text::note::{Hint, Note};
use crate::text::words::{first_n, quoted_option, repeated_option};

/// A drawback with its advice. Without any, the hint says what helps outside of this command.
pub(crate) fn drawback_note(drawback: &Drawback, advice: &[Advice], wording: Wording<'_>) -> Note {
    let Drawback { concern, names, text, obstacle, .. } = drawback;
    let is_against = |advice: &&Advice| advice.drawback.as_ref() == Some(drawback);
    let own = advice.iter().find(is_against);
    let is_advised = own.is_some();
    let own = own.filter(|own| !is_repeated(own, advice));
    let mut hints = Vec::from_iter(own.map(|own| wording.hint(own)));
    let other = match (concern, obstacle) {
        (Concern::Removals, _) if drawback.is_warning => {
            let replicas = wording.options.get_rules().replicas();
            Some(format!("--replicas {replicas} confirms the removals"))
        }
        _ if is_advised => None,
        (Concern::Refill, _) => {
            Some(repeated_option("--drain", names) + " keeps this from happening")
        }
        (Concern::Crowding, Some(obstacle)) => {
            Some(format!("spreading is no way out: {}", without_details(obstacle)))
        }
        (Concern::DataLoss | Concern::QuorumLoss, Some(obstacle)) => {
            Some(format!("a cap is no way out: {}", without_details(obstacle)))
        }
        _ => general_hint(*concern).map(Into::into),
    };
    hints.extend(other.map(Hint::from));
    // The layout gives a long reason its own line.
    let note = match text.split_once(": ") {
        Some((fact, reason)) => Note::new(concern.name(), fact).because(reason),
        None => Note::new(concern.name(), text),
    };
    let note = note.hints(hints);
    if drawback.is_warning { note.warning() } else { note }
}

/// The first clause of an obstacle. The rest is about rules that the user hasn't set.
fn without_details(obstacle: &str) -> &str {
    let clause = obstacle.split_once(": ").map_or(obstacle, |(clause, _)| clause);
    clause.split_once("; ").map_or(clause, |(clause, _)| clause)
}

/// Whether an earlier note about loads has the same hint.
fn is_repeated(own: &Advice, all: &[Advice]) -> bool {
    let mut earlier =
        all.iter().filter(|other| other.concern < own.concern && is_about_loads(other));
    earlier.any(|other| other.proposal.settings == own.proposal.settings)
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

/// A note if new services have inherited the weights of those that they replace. Later commands need
/// these weights as options.
pub(crate) fn weight_note(setup: &Setup, review: &Review) -> Option<Note> {
    let rules = review.options.get_rules();
    // At this level, weights have no effect.
    if rules.get_level() == Level::Volume && !rules.is_cluster_level() {
        return None;
    }
    let services = review.topology.services().iter().zip(setup.topology.services());
    // A planned service starts with the usual weight, but will be listed without one.
    let is_heir = |now: &Service, listed: &Service| {
        now.weight() != listed.weight() || now.is_imagined() && now.weight().get() != 1
    };
    let heirs = services.filter(|(now, listed)| is_heir(now, listed));
    let heirs: Vec<_> = heirs.map(|(heir, _)| heir).collect();
    // A planned service has no address, so it is named by its location.
    let name = |heir: &&Service| {
        if heir.is_imagined() { heir.location().to_string() } else { heir.address().to_owned() }
    };
    let option =
        |heir: &&Service| format!("{}={}", quoted_option("--weight", &name(heir)), heir.weight());
    let options = heirs.iter().map(option).collect::<Vec<_>>().join(" ");
    let names = first_n(2, heirs.iter().map(name));
    let text = match heirs.len() {
        0 => return None,
        1 => format!("{names} has the weight of the service that it replaces"),
        _ => format!("{names} have the weights of the services that they replace"),
    };
    Some(Note::with_hint("weight", text, format!("{options} keeps this in later plans")))
}
