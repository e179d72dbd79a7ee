//! Notes about options that have no effect. Without one, users would take them to be in force.

use std::collections::BTreeMap;

use meta0::{Level, Rules, Topology};

use crate::args::cluster::Cluster;
use crate::text::note::Note;
use crate::text::words::first_n;

/// The subject of these notes.
const NO_EFFECT: &str = "no_effect";

/// A note about the options that are given although a command doesn't use them. Each comes with
/// whether it is given.
pub(crate) fn ignored_note(command: &str, options: &[(&str, bool)]) -> Option<Note> {
    let given: Vec<_> =
        options.iter().filter(|(_, is_given)| *is_given).map(|(option, _)| *option).collect();
    if given.is_empty() {
        return None;
    }
    let verb = if given.len() == 1 { "has" } else { "have" };
    Some(Note::new(NO_EFFECT, format!("{} {verb} no effect on {command}", given.join(" and "))))
}

/// A note if `--location-from-address` has changed no location.
pub(crate) fn host_option_note(cluster: &Cluster) -> Option<Note> {
    let text = "--location-from-address has no effect: no location is missing or a bare host name";
    cluster.is_host_option_unused.then(|| Note::new(NO_EFFECT, text))
}

/// Notes about the rules in force that forbid nothing which the others allow.
pub(crate) fn loose_rule_notes(rules: Rules, cluster: &Topology) -> impl Iterator<Item = Note> {
    [loose_named_caps_note(rules, cluster), loose_degradation_note(rules)].into_iter().flatten()
}

/// A note about the caps of single domains that are no lower than those of their levels.
fn loose_named_caps_note(rules: Rules, cluster: &Topology) -> Option<Note> {
    let caps: BTreeMap<_, _> = cluster.at_most().collect();
    let mut loose = Vec::new();
    for level in Level::ALL {
        for domain in cluster.domains(level) {
            let cap = caps
                .get(domain.name())
                .filter(|cap| cap.get() > rules.stated_cap(level) || cap.get() >= rules.replicas());
            loose.extend(cap.map(|cap| format!("{}={cap}", domain.name())));
        }
    }
    let text = format!(
        "--at-most {} limits nothing: a named cap can only lower what the other rules allow",
        first_n(3, loose.iter())
    );
    (!loose.is_empty()).then(|| Note::new(NO_EFFECT, text))
}

/// A note if `--degradation` applies to a level whose domains have one replica of a base anyway.
fn loose_degradation_note(rules: Rules) -> Option<Note> {
    let apart = rules.get_min_dist().level();
    let level = rules.get_level();
    if rules.get_degradation() == 0 || level < apart {
        return None;
    }
    let text = format!("--degradation limits nothing: replicas are on different {apart}s anyway");
    let hint = format!("--degradation applies to the domains of --level, which are {level}s");
    Some(Note::with_hint(NO_EFFECT, text, hint))
}
