//! The columns without a meaning whose names say that they may matter.

use std::collections::{BTreeMap, BTreeSet};

use meta0::input::Unit;
use meta0::{Level, Location, Service};

use super::columns::{FILLERS, Meaning, is_filler, is_place, words};
use crate::input::shortened;
use crate::text::note::Note;
use crate::text::words::first_names;

const DOMAINS: &str = "zone az region country city campus facility building floor room hall cage aisle \
                       row pod enclosure chassis domain location loc";
const STATES: &str = "status state health active enabled online available retired maintenance";
const TYPES: &str = "role service type kind";
const DISKS: &str = "size capacity disk volume ssd hdd storage total usable";

/// Columns with these words have other bytes than the sizes of disks.
const OTHER_BYTES: &str = "used usage free avail available memory mem ram";

/// States that make a warning even if all services have the same.
const BAD_STATES: &str = "offline down failed inactive maintenance retired decommissioned";

fn has(words: &str, word: &str) -> bool {
    words.split(' ').any(|listed| listed == word)
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Topic {
    Domain,
    /// Something else about the domains of a level, such as `Rack unit`.
    Level,
    State,
    Type,
    Size,
}

impl Topic {
    /// The last word of a name decides, as in `Availability Zone`. `Zone ID` is a zone too.
    pub(super) fn of(name: &str) -> Option<Self> {
        let last_word = &stems(name).pop()?;
        if is_place(name) || is_domain(last_word) {
            Some(Self::Domain)
        } else if has(STATES, last_word) {
            Some(Self::State)
        } else if has(TYPES, last_word) {
            Some(Self::Type)
        } else if is_about_disks(name) {
            Some(Self::Size)
        } else {
            levels_in(name).first().map(|_| Self::Level)
        }
    }
}

/// The words of a name, without fillers and digits.
fn stems(name: &str) -> Vec<String> {
    let words = words(name);
    let words = words.iter().flat_map(|word| word.split(|letter: char| !letter.is_alphabetic()));
    words.filter(|word| !word.is_empty() && !is_filler(word)).map(stem).map(str::to_owned).collect()
}

/// The word for a domain in `racks`, `zoneid` or `racklocation`. Other words stay.
fn stem(word: &str) -> &str {
    let endings = FILLERS.into_iter().chain(DOMAINS.split(' ')).chain(["s"]);
    let mut stems = endings.filter_map(|ending| word.strip_suffix(ending));
    stems.find(|stem| is_domain(stem)).unwrap_or(word)
}

fn is_domain(word: &str) -> bool {
    has(DOMAINS, word) || level_named(word).is_some()
}

/// Whether a name has only words about disks, and units.
fn is_about_disks(name: &str) -> bool {
    // `words` would split `GiB` in two.
    let name = name.to_lowercase();
    let mut words =
        name.split(|letter: char| !letter.is_alphabetic()).filter(|word| !word.is_empty());
    !name.contains('%') && words.all(|word| has(DISKS, word) || Unit::in_name(word).is_some())
}

/// Whether a column with bytes may have the sizes of disks.
pub(super) fn may_have_sizes(name: &str) -> bool {
    !stems(name).iter().any(|word| has(OTHER_BYTES, word))
}

/// The levels that the words of a name stand for, alone or in pairs, as in `data center`.
fn levels_in(name: &str) -> Vec<Level> {
    let words = stems(name);
    let pairs = words.array_windows().map(|[first, second]| format!("{first}{second}"));
    words.iter().cloned().chain(pairs).filter_map(|word| level_named(stem(&word))).collect()
}

/// The level of a site, rack or host that a word names.
fn level_named(word: &str) -> Option<Level> {
    match Meaning::of_letters(word)? {
        Meaning::Part(level) if level != Level::Volume => Some(level),
        _ => None,
    }
}

/// The warning about an ignored column, if its values tell services apart in a way that matters.
pub(super) fn warning<'c>(
    name: &str,
    services: &[Service],
    cell_of: impl Fn(&Service) -> &'c str,
) -> Option<Note> {
    let cells = &services.iter().map(|service| (service, cell_of(service))).collect::<Vec<_>>();
    let values: BTreeSet<_> =
        cells.iter().map(|(_, cell)| shortened(cell).to_lowercase()).collect();
    let differs = values.len() > 1;
    let lacks = |level| {
        let mut parts = services.iter().map(|service| service.location().token(level));
        parts.all(|part| part.is_none_or(|name| name == Location::ONLY_RACK))
    };
    let move_hint = if is_place(name) {
        "remove the column location, or the other column with this meaning, so that this one counts"
    } else {
        "if its services can fail together, move its values into the location: the columns site, \
         rack and host, or the column location"
    };
    let topic = Topic::of(name)?;
    let may_be_domain = topic == Topic::Domain || levels_in(name).into_iter().any(lacks);
    let (subject, hint) = match topic {
        Topic::State if differs || values.iter().any(|value| has(BAD_STATES, value)) => {
            ("a state", "replace it with a column up, which is false for services that are down")
        }
        Topic::Type if differs && values.contains("meta1") => {
            ("a type of service", "rename it to type, so that only its rows with meta1 count")
        }
        _ if may_be_domain && differs && !is_in_locations(cells) => ("a location", move_hint),
        _ => return None,
    };
    let text = format!("the column {:?} is ignored, but looks like {subject}", shortened(name));
    let note = Note::with_hint("columns", text, hint)
        .because(first_names(values.iter().map(|value| format!("{value:?}"))));
    Some(note.hint("if it doesn't matter, remove it").warning())
}

/// Whether the locations say already that the services of each value can fail together.
fn is_in_locations(cells: &[(&Service, &str)]) -> bool {
    let mut groups: BTreeMap<&str, Vec<Vec<&str>>> = BTreeMap::new();
    // The number of services in each domain, by the parts of its name. No parts name the cluster.
    let mut sizes: BTreeMap<Vec<&str>, usize> = BTreeMap::new();
    for (service, cell) in cells {
        let parts: Vec<_> = service.location().tokens().collect();
        for length in 0..=parts.len() {
            *sizes.entry(parts[..length].to_vec()).or_default() += 1;
        }
        groups.entry(cell).or_default().push(parts);
    }

    groups.remove("");
    groups.iter().all(|(value, locations)| {
        let first = &locations[0];
        let common_length =
            |parts: &Vec<&str>| parts.iter().zip(first).take_while(|(a, b)| a == b).count();
        let common = &first[..locations.iter().map(common_length).min().unwrap_or(0)];
        let is_domain = sizes.get(common) == Some(&locations.len());
        is_domain || locations.iter().all(|parts| parts.contains(value))
    })
}
