//! Notes about a plan: what users should know before they carry it out.

use std::collections::BTreeSet;
use std::num::NonZeroU64;

use meta0::files::Setup;
use meta0::input::Naming;
use meta0::review::{Advice, Concern, Drawback, Review};
use meta0::{Level, Service, Topology};

use crate::cluster::states::RELIEVE;
use crate::cluster::topology::find_service;
use crate::failure::advice::{Wording, priced_hint, unlock_command};
use crate::text::note::{About, Hint, Note};
use crate::text::words::{first_n, fitting, quoted_option};

/// A drawback without a hint.
pub(crate) fn plain_note(drawback: &Drawback) -> Note {
    let note = Note {
        reason: drawback.reason().map(str::to_owned),
        relevance: drawback.relevance,
        ..Note::new(drawback.concern, drawback.fact())
    };
    if drawback.is_warning { note.warning() } else { note }
}

/// A drawback with its advice. Without any, the hint says what helps outside of this command.
pub(crate) fn drawback_note(
    drawback: &Drawback,
    remedy: Option<&Advice>,
    wording: &Wording<'_>,
) -> Note {
    let mut note =
        Note { implies: implied_state(drawback, wording.cluster), ..plain_note(drawback) };
    if let Some(hint) = best_hint(drawback, remedy, wording) {
        note = note.hint(hint);
    }
    if drawback.concern == Concern::Removals && drawback.is_warning {
        let replicas = wording.options.get_rules().replicas();
        note = note.hint(format!("--replicas {replicas} confirms the removals")).with_best_hints(1);
    }
    note
}

/// The subject of the note about a state of services, if a drawback is about all these services.
fn implied_state(drawback: &Drawback, cluster: &Topology) -> Option<&'static str> {
    match drawback.concern {
        Concern::Evacuation => Some("score"),
        Concern::Absent => {
            let absent = Naming { cluster, mapping: None }.services(&drawback.names).ok()?;
            let down = cluster.services().iter().filter(|service| !service.is_up());
            (absent.len() == down.count()).then_some("down")
        }
        _ => None,
    }
}

/// The words for a warning in the first line of a report.
pub(crate) fn first_line_text(warning: &Note) -> String {
    // The reason of these warnings counts a milder loss than the worst one.
    let is_larger_loss =
        matches!(warning.about, About::Concern(Concern::LargerLoss | Concern::LargerDataLoss));
    if is_larger_loss { warning.text.clone() } else { fitting(warning.sentence(), &warning.text) }
}

/// What to do about a drawback, if anything helps. `remedy` is the advice against it.
fn best_hint(drawback: &Drawback, remedy: Option<&Advice>, wording: &Wording<'_>) -> Option<Hint> {
    match (drawback.concern, remedy) {
        (Concern::Evacuation, _) => {
            let unlock = unlock_command(&drawback.names);
            let text =
                format!("unlock them with {unlock}, or name them with --drain to empty them");
            Some(match remedy {
                Some(advice) => priced_hint(text, advice),
                None => text.into(),
            })
        }
        (_, Some(remedy)) => Some(wording.hint(remedy)),
        // The reason names the domains that are full, so no maximum load helps.
        (Concern::NoRoom, None) if drawback.reason().is_some() => {
            Some("add failure domains, drain fewer services, or ask for fewer replicas".into())
        }
        (Concern::NoRoom, None) => Some(more_room(wording.cluster).into()),
        (Concern::Overfill, None) => overfill_hint(drawback, wording.cluster).map(Hint::from),
        (concern, None) => general_hint(concern).map(Hint::from),
    }
}

fn more_room(cluster: &Topology) -> &'static str {
    let has_max_loads = cluster.services().iter().any(|service| service.max_load().is_some());
    if has_max_loads {
        "add services, or raise the maximum loads"
    } else {
        "add services, or free space on the disks"
    }
}

/// What keeps a disk from getting too full, or shows that it doesn't. A report adds the hint for the sizes of disks.
fn overfill_hint(drawback: &Drawback, cluster: &Topology) -> Option<&'static str> {
    let disk = find_service(cluster, drawback.names.first()?)?;
    let is_exact = cluster.base_size().is_some() && cluster.weight_unit().is_some();
    if disk.max_load().is_some() && (is_exact || disk.low_space().is_some()) {
        return Some("lower the maximum load of this service, or add services");
    }
    if is_exact {
        return Some("add services");
    }
    cluster.base_size().is_none().then_some(
        "add --base-size SIZE: \"A full disk\" of docs/recipes.md shows how to measure it",
    )
}

/// What helps against a kind of drawback, whatever the options are.
const fn general_hint(concern: Concern) -> Option<&'static str> {
    Some(match concern {
        Concern::EmptyStart => "if one of their services can return, wait for it",
        Concern::OddWeight => {
            "give each service a weight, all in one unit. To empty a service, drain it"
        }
        Concern::NewBases => "if these bases have had services, dump the mapping again",
        Concern::Waiting => "start the peer first, or repeat `meta0 plan run` when it is up",
        Concern::WithoutQuorum => "bring back one of their services, or add services",
        Concern::NearlyFull => RELIEVE,
        Concern::Missing => "`meta0 rebalance --missing place` places bases that aren't held",
        Concern::LastCopies => {
            "if the services that are down can return, start them. Otherwise `meta0 plan run` needs \
             --restore"
        }
        Concern::Peak => "check that the disks have room for this load before you run the plan",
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

    let old = review.options.get_drain().iter().flat_map(|name| setup.topology.select(name));
    let old_weights: BTreeSet<_> =
        old.filter_map(|index| setup.topology.service(index)).map(Service::weight).collect();
    let mut heirs = Vec::new();
    for (service, listed) in review.topology.services().iter().zip(setup.topology.services()) {
        if has_inherited_weight(service, listed) && old_weights.contains(&service.weight()) {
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
