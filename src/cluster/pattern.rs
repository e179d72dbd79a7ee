//! Locations and names from a pattern with braces.

use std::net::{IpAddr, SocketAddr};

use itertools::iproduct;

use crate::cluster::input_error::InputError;
use crate::cluster::location::{Level, Location};
use crate::cluster::service::ServiceIndex;

/// The maximum number of groups in or after each other. It bounds the recursion.
const MAX_DEPTH: usize = 200;

/// The maximum number of texts that a part of a pattern stands for. The exact limit of a cluster is
/// checked when the services are added.
const MAX_TEXTS: usize = 8 * ServiceIndex::LIMIT;

/// The maximum number of digits of a padded number. `format!` panics beyond it.
const MAX_WIDTH: usize = u16::MAX as usize;

/// The maximum number of bytes that an expansion writes. It bounds time and memory.
const MAX_BYTES: usize = 1 << 27;

/// The bytes that each text costs beside its letters, so that empty texts are bounded too.
const BYTES_OF_A_TEXT: usize = 8;

/// The maximum number of bytes that the expansion of one name writes, on average.
const MAX_BYTES_OF_A_NAME: usize = 4096;

impl Location {
    /// The locations of a pattern with ranges and lists in braces, as a shell expands it.
    ///
    /// # Errors
    ///
    /// [`InputError`] if this is no pattern of locations, or it has far more than a cluster can.
    /// Also if it has over 200 groups in or after each other, or locations of many kilobytes.
    /// [`Location::count`] tells beforehand how large the result is.
    ///
    /// # Examples
    ///
    /// ```
    /// assert_eq!(meta0::Location::expand("par1.r09.h{1..4}.d{1,2}")?.len(), 8);
    /// # Ok::<(), meta0::parts::InputError>(())
    /// ```
    pub fn expand(pattern: &str) -> Result<Vec<Self>, InputError> {
        let count = Self::count(pattern)?;
        Ok(first_locations(pattern, count)?.0)
    }

    /// The number of locations in a pattern. Its time follows the length of the pattern, so use it to
    /// check that the patterns of a user fit into [one cluster](ServiceIndex::LIMIT).
    ///
    /// # Errors
    ///
    /// Those of [`Location::expand`], except that only the first location has to be valid.
    ///
    /// # Examples
    ///
    /// ```
    /// assert_eq!(meta0::Location::count("par1.r{1..500}.h{1..1000}.d")?, 500_000);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn count(pattern: &str) -> Result<usize, InputError> {
        Ok(first_locations(pattern, 1)?.1)
    }
}

/// The first locations of a pattern, up to `budget` of them, and the number of all.
fn first_locations(pattern: &str, budget: usize) -> Result<(Vec<Location>, usize), InputError> {
    let texts = texts_of(pattern, budget).map_err(|fault| match fault {
        Fault::TooMany => InputError::new(fault),
        _ => {
            InputError::new(format!("{fault}: expected locations like par1.r09.h{{1..4}}.d{{1,2}}"))
        }
    })?;
    let parse = |text: String| {
        let is_long = text.split('.').count() > Level::ALL.len();
        let advice = if is_long { ", with dashes for the dots in the name of a host" } else { "" };
        text.parse().map_err(|error| InputError::new(format!("{error}{advice}")))
    };
    Ok((texts.first.into_iter().map(parse).collect::<Result<_, _>>()?, texts.count))
}

/// The names of services that a pattern stands for. Unlike locations, they can be addresses, and
/// can begin with `*.`. `None` unless this is a valid pattern with braces, and has at most `limit` names.
pub(crate) fn names_of(pattern: &str, limit: usize) -> Option<Vec<String>> {
    if !pattern.contains('{') {
        return None;
    }
    let mut reader = Reader::new(pattern, 0);
    reader.bytes_left = MAX_BYTES.min(limit * MAX_BYTES_OF_A_NAME);
    let count = reader.sequence(0).ok()?.count;
    if !reader.has_groups || !reader.rest.is_empty() || !(1..=limit).contains(&count) {
        return None;
    }
    Some(Reader::new(pattern, count).sequence(0).ok()?.first)
}

/// Why a pattern is refused.
#[derive(Debug, thiserror::Error)]
enum Fault {
    #[error("this is an address")]
    Address,
    #[error("{{{0}}} is neither a range nor a list")]
    PlainGroup(String),
    #[error("a brace is not closed")]
    Unclosed,
    #[error("a brace is not opened")]
    Unopened,
    #[error("a range or a list needs braces, and a comma in a name needs a backslash")]
    NoBraces,
    #[error("no location: ranges have to ascend")]
    Empty,
    #[error("too many braces")]
    TooDeep,
    #[error("the locations are too long")]
    TooLong,
    #[error("too many locations: a cluster has at most {} services", ServiceIndex::LIMIT)]
    TooMany,
}

/// The texts that a part of a pattern stands for, with the last group varying fastest.
struct Texts {
    /// As many as the budget of the reader allows.
    first: Vec<String>,
    count: usize,
    /// No text is longer.
    longest: usize,
}

impl Texts {
    fn one(text: String) -> Self {
        Self { count: 1, longest: text.len(), first: vec![text] }
    }
}

fn texts_of(pattern: &str, budget: usize) -> Result<Texts, Fault> {
    if pattern.parse::<SocketAddr>().is_ok() || pattern.parse::<IpAddr>().is_ok() {
        return Err(Fault::Address);
    }
    let mut reader = Reader::new(pattern, budget);
    let mut texts = reader.sequence(0)?;
    if reader.rest.starts_with('}') {
        return Err(Fault::Unopened);
    }
    if !reader.has_groups {
        // A plain location has no escapes, except for a comma.
        texts = Texts::one(pattern.replace(r"\,", ","));
    }
    // The reader stops early at a comma outside of braces.
    let is_other_syntax = |text: &String| text.contains([';', '[', ']', '*']);
    if !reader.rest.is_empty() || texts.first.iter().any(is_other_syntax) {
        return Err(Fault::NoBraces);
    }
    if texts.count == 0 { Err(Fault::Empty) } else { Ok(texts) }
}

/// Counts the texts of a pattern while it reads it, and writes the first of them.
struct Reader<'a> {
    rest: &'a str,
    /// The maximum number of texts that are written for each part of the pattern.
    budget: usize,
    bytes_left: usize,
    has_groups: bool,
}

impl<'a> Reader<'a> {
    const fn new(pattern: &'a str, budget: usize) -> Self {
        Self { rest: pattern, budget, bytes_left: MAX_BYTES, has_groups: false }
    }

    /// Reads letters and groups, up to a comma, a closing brace or the end.
    fn sequence(&mut self, mut depth: usize) -> Result<Texts, Fault> {
        let mut texts = self.letters();
        while self.skip('{') {
            depth += 1;
            if depth > MAX_DEPTH {
                return Err(Fault::TooDeep);
            }
            self.has_groups = true;
            let group = self.group(depth)?;
            texts = self.combine(texts, group)?;
            let letters = self.letters();
            texts = self.combine(texts, letters)?;
        }
        Ok(texts)
    }

    /// Reads up to the next brace or comma. A backslash makes the next character a letter.
    fn letters(&mut self) -> Texts {
        let mut letters = String::new();
        let mut characters = self.rest.chars();
        loop {
            self.rest = characters.as_str();
            match characters.next() {
                None | Some('{' | '}' | ',') => return Texts::one(letters),
                Some('\\') => letters.extend(characters.next()),
                Some(letter) => letters.push(letter),
            }
        }
    }

    /// Reads a range or a list, after its opening brace.
    fn group(&mut self, depth: usize) -> Result<Texts, Fault> {
        let end = self.rest.find(['{', '}', ',']).ok_or(Fault::Unclosed)?;
        let (content, after) = self.rest.split_at(end);
        if let Some(rest) = after.strip_prefix('}') {
            self.rest = rest;
            return self.range(content);
        }
        let mut texts = self.sequence(depth)?;
        while self.skip(',') {
            let next = self.sequence(depth)?;
            texts.first.extend(next.first);
            texts.first.truncate(self.budget);
            texts.count += next.count;
            texts.longest = texts.longest.max(next.longest);
            if texts.count > MAX_TEXTS {
                return Err(Fault::TooMany);
            }
        }
        if self.skip('}') { Ok(texts) } else { Err(Fault::Unclosed) }
    }

    /// The numbers of `FIRST..LAST`. A leading zero pads all of them to the same width.
    fn range(&mut self, content: &str) -> Result<Texts, Fault> {
        let is_number =
            |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
        let (first, last) = match content.split_once("..") {
            Some((first, last)) if is_number(first) && is_number(last) => (first, last),
            _ => return Err(Fault::PlainGroup(content.to_owned())),
        };
        let longest = first.len().max(last.len());
        if longest > MAX_WIDTH {
            return Err(Fault::TooLong);
        }
        let is_padded = (first != "0" && first.starts_with('0')) || last.starts_with('0');
        let width = if is_padded { longest } else { 0 };

        let parse = |digits: &str| digits.parse::<usize>().map_err(|_| Fault::TooMany);
        let first = parse(first)?;
        let last = parse(last)?;
        let count = last.checked_sub(first).map_or(0, |span| span.saturating_add(1));
        self.reserve(count, longest)?;
        let numbers = (first..=last).take(self.budget).map(|number| format!("{number:0width$}"));
        Ok(Texts { first: numbers.collect(), count, longest })
    }

    /// Each of the `heads`, followed by each of the `tails`.
    fn combine(&mut self, mut heads: Texts, tails: Texts) -> Result<Texts, Fault> {
        if heads.count == 1 && heads.longest == 0 {
            return Ok(tails);
        }
        let count = heads.count.saturating_mul(tails.count);
        let longest = if count == 0 { 0 } else { heads.longest + tails.longest };
        self.reserve(count, if tails.count == 1 { tails.longest } else { longest })?;
        if let [tail] = &tails.first[..] {
            // Most tails are single, and need no copy of the heads.
            heads.first.iter_mut().for_each(|head| head.push_str(tail));
            return Ok(Texts { count, longest, ..heads });
        }
        let pairs = iproduct!(&heads.first, &tails.first).take(self.budget);
        Ok(Texts {
            first: pairs.map(|(head, tail)| format!("{head}{tail}")).collect(),
            count,
            longest,
        })
    }

    /// Fails unless `count` texts of this length may still be written.
    fn reserve(&mut self, count: usize, length: usize) -> Result<(), Fault> {
        if count > MAX_TEXTS {
            return Err(Fault::TooMany);
        }
        let bytes = count.saturating_mul(length + BYTES_OF_A_TEXT);
        self.bytes_left = self.bytes_left.checked_sub(bytes).ok_or(Fault::TooLong)?;
        Ok(())
    }

    /// Reads this character if it comes next.
    fn skip(&mut self, character: char) -> bool {
        let rest = self.rest.strip_prefix(character);
        self.rest = rest.unwrap_or(self.rest);
        rest.is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(pattern: &str) -> Vec<String> {
        Location::expand(pattern).unwrap().iter().map(Location::to_string).collect()
    }

    #[test]
    fn braces_stand_for_each_of_their_parts() {
        assert_eq!(read("r1.h1.v1"), ["r1.h1.v1"]);
        assert_eq!(read("r.h{8..10}.v{0,1}").len(), 6);
        assert_eq!(read("r.h{08..10}"), ["r.h08", "r.h09", "r.h10"]);
        assert_eq!(read("{paris,rome}.r"), ["paris.r", "rome.r"]);
        assert_eq!(read("Zürich.r~1.h{1,2}"), ["Zürich.r~1.h1", "Zürich.r~1.h2"]);
        assert_eq!(read("{東,京}.r"), ["東.r", "京.r"]);
    }

    #[test]
    fn what_is_no_pattern_is_refused() {
        for wrong in
            ["", "r.{", "r.{1..}", "a.b.c.d.{1,2}", "h{1..4000000000}", "h{1,2}..v", "h{3..1}"]
        {
            assert!(Location::expand(wrong).is_err(), "{wrong}");
        }
        for (wrong, why) in [
            ("10.0.9.9:6111", "this is an address"),
            ("10.0.9.9", "this is an address"),
            ("r1.h1.d{1-2}", "{1-2} is neither a range nor a list"),
        ] {
            let error = Location::expand(wrong).unwrap_err().reason;
            assert!(error.starts_with(why), "{error}");
        }
    }
}
