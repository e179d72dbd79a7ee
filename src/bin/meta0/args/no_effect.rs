//! Notes about options that have no effect. Without one, users would take them to be in force.

use std::collections::BTreeMap;

use meta0::{Level, Rules, Topology};

use crate::args::caps::Caps;
use crate::input::Cluster;
use crate::text::note::Note;
use crate::text::words::{first_n, plural};

/// The caps of `--at-most` as they are given. The rules drop those that a base can't exceed.
pub(crate) type GivenCaps<'a> = Option<&'a Caps>;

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

/// Notes about rules that forbid nothing that `--min-dist` and `--replicas` allow.
pub(crate) fn loose_rule_notes(
    caps: GivenCaps<'_>,
    rules: Rules,
    cluster: &Topology,
) -> impl Iterator<Item = Note> {
    let named = loose_named_caps_note(rules, cluster);
    [loose_caps_note(caps, rules), named, loose_degradation_note(rules)].into_iter().flatten()
}

/// A note about the caps of single domains that are no lower than those of their levels.
fn loose_named_caps_note(rules: Rules, cluster: &Topology) -> Option<Note> {
    let caps: BTreeMap<_, _> = cluster.at_most().collect();
    let mut loose = Vec::new();
    for level in Level::ALL {
        for domain in cluster.domains(level) {
            let cap = caps.get(domain.name()).filter(|cap| cap.get() >= rules.cap(level));
            loose.extend(cap.map(|cap| format!("{}={cap}", domain.name())));
        }
    }
    let text = format!(
        "--at-most {} limits nothing: a named cap can only lower what the other rules allow",
        first_n(3, loose.iter())
    );
    (!loose.is_empty()).then(|| Note::new(NO_EFFECT, text))
}

/// A note if no cap of `--at-most` has an effect. Some of them may well have none, as in `2.2.1.1`.
fn loose_caps_note(caps: GivenCaps<'_>, rules: Rules) -> Option<Note> {
    let Caps { levels, domains } = caps?;
    if !domains.is_empty() {
        return None;
    }
    let &coarsest = levels.keys().next()?;

    // From this level down, `--min-dist` allows only one replica of a base in a domain.
    let apart = rules.get_min_dist().level();
    let has_effect = levels.iter().any(|(&level, &cap)| level < apart && cap < rules.replicas());
    if has_effect {
        return None;
    }

    let reason = if coarsest < apart {
        format!("a base has only {}", plural(rules.replicas(), "replica"))
    } else {
        format!("replicas are on different {apart}s anyway")
    };
    let parts: Vec<_> = levels.iter().map(|(level, cap)| format!("{level}={cap}")).collect();
    Some(Note::new(NO_EFFECT, format!("--at-most {} limits nothing: {reason}", parts.join(","))))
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
