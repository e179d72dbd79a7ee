//! The note about two hosts that a plan leaves with many bases in common.

use std::collections::BTreeSet;

use meta0::{BootstrapOptions, CheckReport, Level, PrefixMapping};

use crate::safety::{SEARCH_STEPS, Transition, stopped, worst_loss};
use crate::text::note::Note;
use crate::text::words::{grouped, plural};

/// If more hosts than this receive replicas, they share the bases that have to move. No pair then
/// stands out, and the note isn't worth its time.
const MAX_RECEIVERS: usize = 8;

/// A note if a host that gets replicas has far more bases in common with another than any two hosts
/// of a bootstrap. `is` is the check after the plan.
pub(super) fn pair_note(transition: &Transition<'_>, is: &CheckReport) -> Option<Note> {
    let Transition { rules, plan, after: after @ (mapping, cluster), .. } = *transition;
    // Otherwise, the bases that two hosts stop are not those that they have in common.
    is.tolerated(Level::Host).filter(|&hosts| hosts == 1)?;
    let mut receivers = BTreeSet::new();
    for service in plan.changes().filter_map(|change| cluster.find(change.to?)) {
        receivers
            .insert(cluster.domains(Level::Host)[cluster.domain_of(Level::Host, service)?].name());
        (receivers.len() <= MAX_RECEIVERS).then_some(())?;
    }
    receivers.first()?;
    let losses = worst_loss(after, Level::Host, 2, SEARCH_STEPS);
    let worst =
        losses.worst().first().filter(|it| it.domains().any(|it| receivers.contains(it)))?;
    let fresh =
        PrefixMapping::bootstrap(cluster, mapping.digits(), &BootstrapOptions::new(rules)).ok()?;
    let usual = stopped(&worst_loss((&fresh, cluster), Level::Host, 2, SEARCH_STEPS));
    // Among few bases, chance alone makes a difference of some times the square root.
    (worst.hurt() > usual + (usual / 2).max(3 * usual.isqrt() + 3)).then(|| {
        let text = format!(
            "hosts {} have {} in common, which stop if both fail; after a bootstrap, two hosts have \
             at most {}",
            worst.domains().collect::<Vec<_>>().join(" and "),
            plural(worst.hurt(), "base"),
            grouped(usual)
        );
        Note::new("pair", text)
    })
}
