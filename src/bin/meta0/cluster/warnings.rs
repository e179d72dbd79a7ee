//! Words the library's warnings about locations, and adds their hints.

use std::collections::BTreeSet;

use meta0::review::{Concern, Drawback};
use meta0::{Location, Service, Topology};

use super::locations::location_note;
use super::planned::{Added, short_location_note};
use super::topology::{domain_level, find_service, part_count};
use crate::text::note::{Hint, Note};

/// The kinds of [`Concern::Location`], which its names tell apart.
enum Slip<'a> {
    /// The locations of planned services that lack a part.
    Short(BTreeSet<&'a Location>),
    AddedAndDrained,
    /// One of the spellings of a domain.
    Spelling(&'a str),
}

impl<'a> Slip<'a> {
    fn of(warning: &'a Drawback, cluster: &'a Topology) -> Self {
        let Some(first_name) = warning.names.first() else { return Self::AddedAndDrained };
        let services = warning.names.iter().filter_map(|name| find_service(cluster, name));
        let planned: BTreeSet<_> =
            services.filter(|service| service.is_imagined()).map(Service::location).collect();
        if planned.is_empty() { Self::Spelling(first_name) } else { Self::Short(planned) }
    }
}

/// The notes for those `drawbacks` that are about locations. They come first in a report, since it
/// may answer another question than the user meant. `added` has the patterns of the planned services.
pub(crate) fn location_warnings(
    drawbacks: &[Drawback],
    cluster: &Topology,
    added: &[Added],
) -> Vec<Note> {
    let mut notes = Vec::new();
    for warning in drawbacks.iter().filter(|drawback| drawback.concern == Concern::Location) {
        match Slip::of(warning, cluster) {
            Slip::Short(locations) => notes.extend(short_notes(&locations, cluster, added)),
            Slip::AddedAndDrained => {
                let hint = "name only the old hosts or services as those to empty";
                let note = Note::with_hint("added", warning.fact(), hint);
                notes.push(Note { reason: warning.reason().map(str::to_owned), ..note });
            }
            Slip::Spelling(name) => {
                let level = domain_level(cluster, name).map(|level| level.to_string());
                let domain = level.as_deref().unwrap_or("domain");
                let text = format!("if this is one {domain}, write its name in one way everywhere");
                let hint = Hint { remark: warning.reason().map(str::to_owned), ..text.into() };
                notes.push(location_note(warning.fact().to_owned(), hint));
            }
        }
    }
    notes.into_iter().map(Note::warning).collect()
}

/// A note for each pattern that has a `short` location. A list can have planned services too, which
/// no pattern has made.
fn short_notes(short: &BTreeSet<&Location>, cluster: &Topology, added: &[Added]) -> Vec<Note> {
    let mut notes = Vec::new();
    for Added { pattern, locations } in added {
        if let Some(location) = shortest(locations)
            && short.contains(location)
        {
            notes.push(short_location_note(cluster, location, Some(pattern)));
        }
    }
    if notes.is_empty()
        && let Some(location) = shortest(short.iter().copied())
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
    let Slip::Short(locations) = Slip::of(warnings.first()?, cluster) else { return None };
    let note = short_location_note(cluster, shortest(locations)?, None);
    Some(note.hints.into_iter().next()?.with_remark(note.text))
}
