//! Words the library's warnings about locations, and adds their hints.

use std::collections::BTreeSet;

use meta0::review::{Drawback, Slip};
use meta0::{Location, Topology};

use super::locations::{location_note, slip_remedy};
use super::planned::{Added, short_location_note};
use super::topology::part_count;
use crate::text::note::{Hint, Note};

/// The notes for those `drawbacks` that are about locations. They come first in a report, since it
/// may answer another question than the user meant. `added` has the patterns of the planned services.
pub(crate) fn location_warnings(
    drawbacks: &[Drawback],
    cluster: &Topology,
    added: &[Added],
) -> Vec<Note> {
    let mut notes = Vec::new();
    for warning in drawbacks.iter().filter(|drawback| drawback.is_warning) {
        let remedy = || Hint::from(slip_remedy(warning, cluster));
        let reason = warning.reason().map(str::to_owned);
        match &warning.slip {
            None => {}
            Some(Slip::LackingPart(short)) => notes.extend(short_notes(short, cluster, added)),
            Some(Slip::AddedAndDrained) => {
                notes.push(Note { reason, ..Note::with_hint("added", warning.fact(), remedy()) });
            }
            Some(_) => notes.push(location_note(
                warning.fact().to_owned(),
                Hint { remark: reason, ..remedy() },
            )),
        }
    }
    notes.into_iter().map(Note::warning).collect()
}

/// The same for those that are no warnings.
pub(crate) fn location_notes(drawbacks: &[Drawback], cluster: &Topology) -> Vec<Note> {
    let guesses =
        drawbacks.iter().filter(|drawback| drawback.slip.is_some() && !drawback.is_warning);
    guesses
        .map(|guess| location_note(guess.fact().to_owned(), slip_remedy(guess, cluster)))
        .collect()
}

/// A note for each pattern that has a `short` location. A list can have planned services too, which
/// no pattern has made.
fn short_notes(short: &BTreeSet<Location>, cluster: &Topology, added: &[Added]) -> Vec<Note> {
    let mut notes = Vec::new();
    for Added { pattern, locations } in added {
        if let Some(location) = shortest(locations)
            && short.contains(location)
        {
            notes.push(short_location_note(cluster, location, Some(pattern)));
        }
    }
    if notes.is_empty()
        && let Some(location) = shortest(short)
    {
        notes.push(short_location_note(cluster, location, None));
    }
    notes
}

fn shortest<'a>(locations: impl IntoIterator<Item = &'a Location>) -> Option<&'a Location> {
    locations.into_iter().min_by_key(|location| part_count(location))
}

/// The warning about a planned location that lacks a part, as the hint of an error.
pub(crate) fn short_location_as_cause(cluster: &Topology) -> Option<Hint> {
    let warnings = Drawback::of_locations(cluster, &[]);
    let short = warnings.iter().find_map(|warning| match &warning.slip {
        Some(Slip::LackingPart(short)) => Some(short),
        _ => None,
    })?;
    let note = short_location_note(cluster, shortest(short)?, None);
    Some(note.hints.into_iter().next()?.with_remark(note.text))
}
