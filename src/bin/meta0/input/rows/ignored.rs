//! Judges a column without a meaning: may it tell services apart in a way that matters?

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use super::lines::is_one_of;
use super::names::Topic;
use crate::input::not_json::shortened;
use crate::text::note::Note;
use crate::text::words::first_names;

/// States that make a warning even if all services have the same.
const BAD_STATES: [&str; 7] =
    ["offline", "down", "failed", "inactive", "maintenance", "retired", "decommissioned"];

/// The number of values that a warning shows.
const MAX_EXAMPLES: usize = 4;

/// The number of services in each domain, by the parts of its name. No parts name the cluster.
pub(super) type DomainSizes = BTreeMap<Vec<String>, usize>;

pub(super) struct Ignored {
    pub(super) name: String,
    pub(super) label: String,
    topic: Topic,
    /// Its first few values, in lower case.
    examples: BTreeSet<String>,
    /// The services of each value, if the column may name failure domains.
    groups: BTreeMap<String, Group>,
    cells: usize,
    /// The cells that begin with a digit, as amounts and dates do.
    numbers: usize,
    /// Whether a number is neither 0 nor 1, which can mean no and yes.
    has_amount: bool,
    has_meta1: bool,
}

/// The services that have the same value.
struct Group {
    /// The location of the first service.
    first: Rc<[String]>,
    /// The number of its parts with which all locations begin.
    common_parts: usize,
    size: usize,
    /// Whether each location has the value as one of its parts.
    is_in_locations: bool,
}

impl Group {
    /// Whether the locations say already that these services can fail together.
    fn is_known(&self, sizes: &DomainSizes) -> bool {
        let is_in_one_host = self.common_parts > 0 && self.common_parts + 1 >= self.first.len();
        let is_domain = sizes.get(&self.first[..self.common_parts]) == Some(&self.size);
        self.is_in_locations || is_in_one_host || is_domain
    }
}

impl Ignored {
    pub(super) fn new(name: &str, label: String) -> Self {
        Self {
            name: name.to_owned(),
            label,
            topic: Topic::of(name),
            examples: BTreeSet::new(),
            groups: BTreeMap::new(),
            cells: 0,
            numbers: 0,
            has_amount: false,
            has_meta1: false,
        }
    }

    /// Adds the cell of a service whose location has these parts.
    pub(super) fn add(&mut self, cell: &str, parts: &Rc<[String]>) {
        if self.examples.len() < MAX_EXAMPLES {
            self.examples.insert(shortened(cell).to_lowercase());
        }
        self.has_meta1 |= cell.eq_ignore_ascii_case("meta1");
        self.cells += 1;
        if cell.starts_with(|letter: char| letter.is_ascii_digit()) {
            self.numbers += 1;
            self.has_amount |= !matches!(cell, "0" | "1");
        }

        // A location with two parts has a host, whatever it calls it.
        let is_missing_host = self.topic == Topic::Host && parts.len() == 1;
        if (self.topic == Topic::Domain || is_missing_host) && !cell.is_empty() {
            self.add_to_group(cell, parts);
        }
    }

    fn add_to_group(&mut self, cell: &str, parts: &Rc<[String]>) {
        let group = self.groups.entry(cell.to_lowercase()).or_insert_with(|| Group {
            first: Rc::clone(parts),
            common_parts: parts.len(),
            size: 0,
            is_in_locations: true,
        });
        let pairs = group.first[..group.common_parts].iter().zip(parts.iter());
        group.common_parts = pairs.take_while(|(first, part)| first == part).count();
        group.size += 1;
        group.is_in_locations &= parts.iter().any(|part| part.eq_ignore_ascii_case(cell));
    }

    pub(super) fn warning(&self, sizes: &DomainSizes) -> Option<Note> {
        let differs = self.examples.len() > 1;
        let has_bad_state = self.examples.iter().any(|value| is_one_of(value, &BAD_STATES));
        // A date in only a few rows marks them, as in a column `Retired`.
        let has_amounts = self.has_amount && 2 * self.numbers > self.cells;
        let (subject, hint) = if differs && !self.groups.values().all(|group| group.is_known(sizes))
        {
            let hint = "if its services can fail together, move its values into the location: \
                        the columns site, rack and host, or the column location";
            ("a location", hint)
        } else if has_bad_state || (differs && self.topic == Topic::State && !has_amounts) {
            ("a state", "replace it with a column up, which is false for services that are down")
        } else if differs && self.has_meta1 {
            ("a type of service", "rename it to type, so that only its rows with meta1 count")
        } else {
            return None;
        };
        let values = first_names(self.examples.iter().map(|value| format!("{value:?}")));
        let text = format!("the column {} is ignored, but looks like {subject}", self.label);
        let note = Note::with_hint("columns", text, hint).because(values);
        Some(note.hint("if it doesn't matter, remove it").warning())
    }
}
