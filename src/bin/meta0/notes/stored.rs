//! The notes about what a list changes in a rules file.

use std::collections::BTreeSet;
use std::fmt::Display;

use itertools::Itertools;
use meta0::files::RulesFile;

use crate::text::note::Note;
use crate::text::words::{agree, first_n};

/// The number of services that a note names.
const SHOWN: usize = 3;

/// Names the services whose sizes and locations are new, changed or gone, and the weights that have ended.
pub(crate) fn change_notes(old: &RulesFile, new: &RulesFile) -> Vec<Note> {
    let [before, after] = [old, new]
        .map(|file| file.size.keys().chain(file.location.keys()).collect::<BTreeSet<_>>());
    let changed = before.intersection(&after).filter_map(|&name| {
        let size = change("size", old.size.get(name), new.size.get(name));
        let location = change("location", old.location.get(name), new.location.get(name));
        let changes = size.into_iter().chain(location).join(", ");
        (!changes.is_empty()).then(|| format!("{name} ({changes})"))
    });
    let listed = |names: Vec<String>, singular, plural| {
        let subject = agree(names.len(), singular, plural);
        (!names.is_empty())
            .then(|| Note::new("stored", format!("{subject}: {}", first_n(SHOWN, names.iter()))))
    };
    let only_in = |some: &BTreeSet<&String>, others| {
        some.difference(others).map(|&name| name.clone()).collect()
    };

    let levels =
        |file: &RulesFile, name| file.location.get(name).map(|location| location.tokens().count());
    let loses_levels = new.location.keys().any(|name| levels(new, name) < levels(old, name));
    let changed =
        listed(changed.collect(), "service has changed", "services have changed").map(|note| {
            if loses_levels {
                note.hint("some locations have lost levels: is this the right list?").warning()
            } else {
                note
            }
        });
    let notes = [
        listed(only_in(&after, &before), "service is new", "services are new"),
        changed,
        listed(only_in(&before, &after), "service is gone", "services are gone"),
    ];
    notes.into_iter().flatten().collect()
}

/// Names the weights that new sizes have ended.
pub(crate) fn ended_note(old: &RulesFile, new: &RulesFile) -> Option<Note> {
    let ended = old.weight.iter().filter(|(name, _)| !new.weight.contains_key(*name));
    let ended = ended.map(|(name, weight)| format!("{name}={weight}")).collect_vec();
    let subject = agree(ended.len(), "stored weight ends", "stored weights end");
    let text =
        format!("{subject} for the services with a new size: {}", first_n(SHOWN, ended.iter()));
    (!ended.is_empty()).then(|| Note::with_hint("stored", text, "--weight stores a weight again"))
}

/// `4 TB to 8 TB`, or `None` without a change.
fn change<T: Display + PartialEq>(what: &str, old: Option<&T>, new: Option<&T>) -> Option<String> {
    let word = |value: Option<&T>| value.map_or_else(|| format!("no {what}"), T::to_string);
    (old != new).then(|| format!("{} to {}", word(old), word(new)))
}
