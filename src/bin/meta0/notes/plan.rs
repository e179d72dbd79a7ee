//! Notes about a plan: what users should know before they carry it out.

use std::slice;

use meta0::review::{Advice, Concern, Drawback};
use meta0::{Level, Naming, Service};

use crate::args::RuleArgs;
use crate::failure::Failure;
use crate::failure::advice::Wording;
use crate::text::note::Note;
use crate::text::words::{quoted_option, repeated_option};

/// A drawback with its advice. Without any, the hint says what helps outside of this command.
pub(crate) fn drawback_note(drawback: &Drawback, all: &[Advice], wording: Wording<'_>) -> Note {
    let Drawback { concern, names, text, proposals, .. } = drawback;
    let advice = all.iter().find(|it| it.concern == *concern).map(|it| wording.sentence(it));
    let proposal =
        proposals.first().map(|it| format!("{} {}", wording.options(&it.settings), it.effect));
    let other = match concern {
        Concern::WithoutQuorum => Some("bring back one of their services, or add services"),
        Concern::Missing => Some("`meta0 rebalance --missing place` places bases that aren't held"),
        Concern::LastCopies => Some("if the services that are down can return soon, wait for them"),
        Concern::Waves => Some("carry out all waves without a long break"),
        _ => None,
    };
    let hint = match concern {
        Concern::Refill => Some(repeated_option("--drain", names) + " prevents this"),
        Concern::Removals => advice.map(|it| {
            format!("{it}. Or confirm the removals with --replicas {}", wording.rules.replicas())
        }),
        _ => advice.or(proposal).or(other.map(Into::into)),
    };
    Note { hint, ..Note::new(concern.name(), text) }
}

/// A note if the service `new` inherits the weight of the one that it replaces. Later commands need
/// this weight as an option.
pub(crate) fn weight_note(
    new: &String,
    rules: &RuleArgs,
    naming: Naming<'_>,
) -> Result<Option<Note>, Failure> {
    if rules.to_rules().map(|it| it.get_level() == Level::Volume && !it.is_cluster_level())? {
        // Weights have no effect.
        return Ok(None);
    }
    let services = naming.services("", slice::from_ref(new))?;
    let obsolete = rules.obsolete(naming);
    for (name, _) in rules.weight.iter().filter(|(name, _)| !obsolete.contains(name)) {
        let weighted = naming.services("--weight", slice::from_ref(name))?;
        if services.iter().any(|service| weighted.contains(service)) {
            return Ok(None);
        }
    }
    let services = services.iter().filter_map(|&service| naming.cluster.service(service));
    let services: Vec<_> = services.filter(|service| service.weight().get() > 1).collect();
    Ok((!services.is_empty() && rules.weight_from.is_none()).then(|| {
        // A planned service has no address, so it is named by its location.
        let option = |it: &&Service| {
            let location = it.location().to_string();
            let name = if it.is_imagined() { &location } else { it.address() };
            format!("{}={}", quoted_option("--weight", name), it.weight())
        };
        let options = services.iter().map(option).collect::<Vec<_>>().join(" ");
        let text = format!("{new} has the weight of the service that it replaces");
        Note::with_hint("weight", text, format!("{options} keeps it in later plans"))
    }))
}
