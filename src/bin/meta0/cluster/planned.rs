//! The patterns of planned services, and the guess at the full form of a location that lacks a part.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use meta0::{Level, Location, Service, Topology};

use crate::cluster::topology::part_count;
use crate::text::note::Note;
use crate::text::words::quoted;

/// The volume that a hint offers if the host has the volume of the neighbour already.
const NEW_VOLUME: &str = "new";

/// A pattern with braces, such as `par1.r09.h{1..4}`, and the locations of its planned services.
#[derive(Debug, Clone)]
pub(crate) struct Added {
    pub(crate) pattern: String,
    pub(crate) locations: Vec<Location>,
}

/// Checks the pattern of an argument. It is expanded later, if all patterns together are not too large.
pub(crate) fn parse_pattern(pattern: &str) -> Result<String, String> {
    Location::count(pattern).map(|_| pattern.to_owned()).map_err(|error| error.reason)
}

/// The note about a `short` location, and the `pattern` that has made it. `cluster` has the planned
/// services too.
pub(super) fn short_location_note(
    cluster: &Topology,
    short: &Location,
    pattern: Option<&str>,
) -> Note {
    let completion = Completion::guess(cluster, short);
    let typed = pattern.map_or_else(|| short.to_string(), str::to_owned);
    let hint = match pattern.and_then(|pattern| completion.complete(cluster, pattern)) {
        Some(full) => format!("write {} instead of {}", quoted(full), quoted(&typed)),
        None => completion.hint(cluster),
    };
    Note::with_hint("location", format!("{typed} seems to lack {}", completion.cause()), hint)
}

/// A short location, and the parts that it lacks.
struct Completion<'a> {
    short: &'a Location,
    /// The level of each lacking part with a value for it, the coarsest first.
    lacking: Vec<(Level, &'a str)>,
}

impl<'a> Completion<'a> {
    fn guess(cluster: &'a Topology, short: &'a Location) -> Self {
        let neighbours = neighbours(cluster);
        let usual_count = neighbours.first().map_or(0, |neighbour| part_count(neighbour));

        // Which levels has the user typed? Each choice is tried against each neighbour.
        let choices = level_choices(usual_count, part_count(short));
        let guesses = neighbours.into_iter().flat_map(|neighbour| {
            let choices = choices.iter().enumerate();
            choices.map(move |(choice, levels)| Guess { neighbour, levels, choice })
        });
        let best = guesses.min_by_key(|guess| guess.rank(short));
        // No longer location shows the lacking part.
        let Some(best) = best.filter(|_| part_count(short) < usual_count) else {
            return Self { short, lacking: vec![(Level::Volume, "d1")] };
        };

        let mut lacking = Vec::new();
        for level in Level::ALL {
            if !best.levels.contains(&level)
                && let Some(value) = best.neighbour.token(level)
            {
                lacking.push((level, value));
            }
        }
        Self { short, lacking }
    }

    /// The lacking levels and the result: `the volume, so it is read as rack.host.volume`.
    fn cause(&self) -> String {
        let lacking: Vec<_> = self.lacking.iter().map(|(level, _)| level.to_string()).collect();
        let lacking_text = match lacking.split_last() {
            Some((last, others)) if !others.is_empty() => {
                format!("{} and {last}", others.join(", "))
            }
            _ => lacking.concat(),
        };

        let levels = Level::ALL.into_iter().filter(|&level| self.short.token(level).is_some());
        let present: Vec<_> = levels.map(|level| level.to_string()).collect();
        let reading = match present.len() {
            1 => "a volume without a host".to_owned(),
            _ => present.join("."),
        };
        format!("the {lacking_text}, so it is read as {reading}")
    }

    /// The hint with the full form of the short location.
    fn hint(&self, cluster: &Topology) -> String {
        match self.complete(cluster, &self.short.to_string()) {
            Some(full) => format!("write the locations in full, like {}", quoted(full)),
            None => "write the locations with as many parts as those of the list".to_owned(),
        }
    }

    /// A pattern with the lacking parts. `None` if no pattern can have them.
    fn complete(&self, cluster: &Topology, pattern: &str) -> Option<String> {
        let mut parts = pattern_parts(pattern);
        if parts.len() != part_count(self.short) {
            return None;
        }

        // The index of the first level of the complete location.
        let coarsest = Level::ALL.len() - parts.len() - self.lacking.len();
        for &(level, value) in &self.lacking {
            // A pattern would read braces in a listed name as a range or a list.
            if value.contains(['{', '}']) {
                return None;
            }
            parts.insert(level.index() - coarsest, value);
        }

        let locations = Location::expand(&parts.join(".")).ok()?;
        // Services at the same location would count as one volume.
        let is_taken = |location: &Location| !cluster.in_location(&location.to_string()).is_empty();
        let lacks_volume = self.lacking.iter().any(|&(level, _)| level == Level::Volume);
        if lacks_volume && locations.iter().any(is_taken) {
            *parts.last_mut()? = NEW_VOLUME;
        }
        Some(parts.join("."))
    }
}

/// The listed locations of the most common length. Without a list, the longest planned locations.
fn neighbours(cluster: &Topology) -> Vec<&Location> {
    let has_list = !cluster.services().iter().all(Service::is_imagined);
    let mut by_length = BTreeMap::<_, Vec<_>>::new();
    for service in cluster.services().iter().filter(|service| !has_list || !service.is_imagined()) {
        by_length.entry(part_count(service.location())).or_default().push(service.location());
    }

    let mut groups = by_length.into_values();
    let usual = if has_list { groups.max_by_key(Vec::len) } else { groups.next_back() };
    usual.unwrap_or_default()
}

/// All ways to choose `count` of the `usual` finest levels. Those without the finest levels come
/// first, since the volume is forgotten most often.
fn level_choices(usual: usize, count: usize) -> Vec<Vec<Level>> {
    // Each level doubles the list: the choices without it, and then the same choices with it.
    let mut choices = vec![Vec::new()];
    for &level in &Level::ALL[Level::ALL.len() - usual..] {
        for mut choice in choices.clone() {
            choice.push(level);
            choices.push(choice);
        }
    }
    choices.retain(|choice| choice.len() == count);
    choices
}

/// A way to read a short location: its parts are at these levels, and the neighbour has the others.
struct Guess<'a, 'c> {
    neighbour: &'a Location,
    levels: &'c [Level],
    /// The place of `levels` in [`level_choices`].
    choice: usize,
}

/// The guess with the lowest rank wins. An earlier field outweighs a later one.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    /// Whoever has no racks in the list types none.
    invents_rack: bool,
    /// A location probably resembles its neighbours.
    likeness: Reverse<Likeness>,
    /// An earlier choice lacks finer levels, which are forgotten more often.
    choice: usize,
}

impl Guess<'_, '_> {
    fn rank(&self, short: &Location) -> Rank {
        let has_only_rack = self.neighbour.token(Level::Rack) == Some(Location::ONLY_RACK);
        let mut parts = short.tokens().zip(self.levels);
        let names_rack =
            parts.any(|(part, &level)| level == Level::Rack && part != Location::ONLY_RACK);
        Rank {
            invents_rack: has_only_rack && names_rack,
            likeness: Reverse(likeness(short, self.levels, self.neighbour)),
            choice: self.choice,
        }
    }
}

/// How well the parts of a location match those of a neighbour at these levels.
#[derive(Default, PartialEq, Eq, PartialOrd, Ord)]
struct Likeness {
    /// The parts that differ at most in digits. They tell the levels apart: `h4` is a host like
    /// `h1`.
    similar: usize,
    /// The equal parts. They find the neighbour in the same rack or site.
    equal: usize,
}

fn likeness(short: &Location, levels: &[Level], neighbour: &Location) -> Likeness {
    let mut likeness = Likeness::default();
    for (part, &level) in short.tokens().zip(levels) {
        let neighbour_part = neighbour.token(level).unwrap_or_default();
        if without_digits(part).eq(without_digits(neighbour_part)) {
            likeness.similar += 1;
        }
        if part == neighbour_part {
            likeness.equal += 1;
        }
    }
    likeness
}

fn without_digits(part: &str) -> impl Iterator<Item = char> {
    part.chars().filter(|letter| !letter.is_ascii_digit())
}

/// Splits a pattern at the dots outside of braces.
fn pattern_parts(pattern: &str) -> Vec<&str> {
    let mut depth = 0_usize;
    let is_separator = |letter| {
        match letter {
            '{' => depth += 1,
            '}' => depth = depth.saturating_sub(1),
            _ => {}
        }
        letter == '.' && depth == 0
    };
    pattern.split(is_separator).collect()
}

#[cfg(test)]
mod tests {
    use meta0::review::{Drawback, Slip};

    use super::*;

    /// The full pattern that is offered for some listed locations.
    fn offer(listed: &str, pattern: &str) -> Option<String> {
        let service = |location: &str| Service::new(location, location.parse().unwrap());
        let listed = Topology::new(listed.split_whitespace().map(service)).unwrap();
        let locations = Location::expand(pattern).unwrap();
        let cluster = listed.imagine(locations.clone()).unwrap();
        let findings = Drawback::of_locations(&cluster, &[]);
        findings.iter().find(|finding| matches!(finding.slip, Some(Slip::LackingPart(_))))?;
        Completion::guess(&cluster, &locations[0]).complete(&cluster, pattern)
    }

    #[test]
    fn the_lacking_parts_are_those_of_the_most_similar_neighbour() {
        for (pattern, full) in [
            ("dc.r1.h{4..5}", "dc.r1.h{4..5}.d1"),
            ("r2.h4.d{1,2}", "west.r2.h4.d{1,2}"),
            ("dc.h4.d1", "dc.r1.h4.d1"),
            ("h4", "dc.r1.h4.d1"),
            ("x.y.z", "x.y.z.d1"),
            ("dc.r1.h1", "dc.r1.h1.new"),
        ] {
            assert_eq!(offer("dc.r1.h1.d1 west.r2.h2.d1", pattern).as_deref(), Some(full));
        }
    }

    #[test]
    fn with_a_list_without_racks_the_rack_is_lacking() {
        assert_eq!(offer("dc.all.a.6110", "dc.b.d1").as_deref(), Some("dc.all.b.d1"));
    }

    #[test]
    fn without_a_list_the_volumes_of_a_single_host_look_like_hosts() {
        assert_eq!(offer("", "dc.r1.h{1..3}").as_deref(), Some("dc.r1.h{1..3}.d1"));
        assert_eq!(offer("", "h{1..3}.d1"), None);
    }

    #[test]
    fn a_location_as_long_as_most_listed_ones_is_complete() {
        assert_eq!(offer("h1.d1 h2.d1 r1.h3.d1", "h4.d1"), None);
        assert_eq!(offer("h1.d1", "r1.h4.d1"), None);
    }

    #[test]
    fn no_pattern_is_offered_that_would_be_misread() {
        assert_eq!(offer("a,b.h1.d1", "h4.d1"), None);
        assert_eq!(offer("{a,b}.h1.d1", "h4.d1"), None);
    }
}
