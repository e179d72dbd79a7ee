//! Locations and names from a pattern with braces.

use std::net::{IpAddr, SocketAddr};

use crate::cluster::input_error::InputError;
use crate::cluster::location::{Level, Location};
use crate::util::Limit;

impl Location {
    /// The locations of a pattern with ranges and lists in braces, as a shell expands it.
    ///
    /// # Errors
    ///
    /// [`InputError`] if this is no pattern of locations, or is past a [`Limit`].
    /// [`Location::count`] tells beforehand how large the result is.
    ///
    /// # Examples
    ///
    /// ```
    /// assert_eq!(meta0::Location::expand("par1.r09.h{1..4}.d{1,2}")?.len(), 8);
    /// # Ok::<(), meta0::input::InputError>(())
    /// ```
    pub fn expand(pattern: &str) -> Result<Vec<Self>, InputError> {
        let parts = of_locations(pattern)?;
        (0..parts.count).map(|index| location(&parts, index)).collect()
    }

    /// The number of locations in a pattern. Its time follows the length of the pattern, so use it to
    /// check that the patterns of a user fit into [one cluster](Limit::Services).
    ///
    /// # Errors
    ///
    /// Those of [`Location::expand`], except that only the first location has to be valid.
    ///
    /// # Examples
    ///
    /// ```
    /// assert_eq!(meta0::Location::count("par1.r{1..500}.h{1..100}.d")?, 50_000);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn count(pattern: &str) -> Result<usize, InputError> {
        let parts = of_locations(pattern)?;
        location(&parts, 0).map(|_| parts.count)
    }
}

/// Parses a pattern of locations, and checks its limits.
fn of_locations(pattern: &str) -> Result<Sequence, InputError> {
    Limit::Pattern.check(pattern.len())?;
    if pattern.parse::<SocketAddr>().is_ok() || pattern.parse::<IpAddr>().is_ok() {
        return Err(Fault::Address.into());
    }
    let mut parts = Sequence::parse(pattern)?;
    if !parts.has_groups() {
        // A plain location has no escapes, except for a comma.
        parts = Sequence::new(vec![Part::Letters(pattern.replace(r"\,", ","))]);
    }
    if parts.count == 0 {
        return Err(Fault::Empty.into());
    }
    parts.check_limits()?;
    Ok(parts)
}

/// The location at an index of a pattern.
fn location(parts: &Sequence, index: usize) -> Result<Location, InputError> {
    let text = parts.text(index);
    if text.contains([';', '[', ']', '*']) {
        return Err(Fault::NoBraces.into());
    }
    let is_long = text.split('.').count() > Level::ALL.len();
    let advice = if is_long { ", with dashes for the dots in the name of a host" } else { "" };
    text.parse().map_err(|error| InputError::new(format!("{error}{advice}")))
}

/// The names of services that a pattern stands for. Unlike locations, they can be addresses, and can
/// begin with `*.`. There are none unless this is a valid pattern with braces.
pub(crate) fn names_of(
    pattern: &str,
) -> Result<impl ExactSizeIterator<Item = String> + use<>, Limit> {
    let mut parts = Sequence::new(vec![Part::List(Vec::new())]);
    if pattern.contains('{') {
        Limit::Pattern.check(pattern.len())?;
        if let Ok(parsed) = Sequence::parse(pattern)
            && parsed.has_groups()
        {
            parsed.check_limits()?;
            parts = parsed;
        }
    } else {
        Limit::Name.check(pattern.len())?;
    }
    Ok((0..parts.count).map(move |index| parts.text(index)))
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
}

impl From<Fault> for InputError {
    fn from(fault: Fault) -> Self {
        Self::new(format!("{fault}: expected locations like par1.r09.h{{1..4}}.d{{1,2}}"))
    }
}

enum Part {
    Letters(String),
    /// The numbers from `first` on, with leading zeros up to `width` digits.
    Range {
        first: u64,
        count: usize,
        width: usize,
    },
    List(Vec<Sequence>),
}

impl Part {
    /// The number of texts. It saturates.
    fn count(&self) -> usize {
        match self {
            Self::Letters(_) => 1,
            Self::Range { count, .. } => *count,
            Self::List(options) => {
                options.iter().map(|option| option.count).fold(0, usize::saturating_add)
            }
        }
    }

    /// The number of bytes of the longest text.
    fn longest(&self) -> usize {
        match self {
            Self::Letters(letters) => letters.len(),
            Self::Range { count, .. } => self.text(count.saturating_sub(1)).len(),
            Self::List(options) => options.iter().map(Sequence::longest).max().unwrap_or(0),
        }
    }

    fn text(&self, mut index: usize) -> String {
        match self {
            Self::Letters(letters) => letters.clone(),
            Self::Range { first, width, .. } => format!("{:0width$}", first + index as u64),
            Self::List(options) => {
                for option in options {
                    if index < option.count {
                        return option.text(index);
                    }
                    index -= option.count;
                }
                unreachable!("the index is below the count")
            }
        }
    }
}

/// Parts after each other. The last one varies fastest.
struct Sequence {
    parts: Vec<Part>,
    /// The number of texts. It saturates.
    count: usize,
}

impl Sequence {
    fn new(parts: Vec<Part>) -> Self {
        Self { count: parts.iter().map(Part::count).fold(1, usize::saturating_mul), parts }
    }

    /// The limit on the length of a pattern bounds the recursion.
    fn parse(pattern: &str) -> Result<Self, Fault> {
        let mut reader = Reader { rest: pattern };
        let sequence = reader.sequence()?;
        match reader.rest.chars().next() {
            None => Ok(sequence),
            Some('}') => Err(Fault::Unopened),
            Some(_) => Err(Fault::NoBraces),
        }
    }

    const fn has_groups(&self) -> bool {
        self.parts.len() > 1
    }

    fn check_limits(&self) -> Result<(), Limit> {
        Limit::Services.check(self.count).and(Limit::Name.check(self.longest()))
    }

    fn longest(&self) -> usize {
        self.parts.iter().map(Part::longest).sum()
    }

    /// The text at an index below the count.
    fn text(&self, index: usize) -> String {
        let mut text = String::new();
        // The number of texts in which a part stays the same.
        let mut run = self.count;
        for part in &self.parts {
            let count = part.count();
            run /= count;
            text += &part.text(index / run % count);
        }
        text
    }
}

struct Reader<'a> {
    rest: &'a str,
}

impl Reader<'_> {
    /// Reads letters and groups, up to a comma, a closing brace or the end.
    fn sequence(&mut self) -> Result<Sequence, Fault> {
        let mut parts = vec![self.letters()];
        while self.skip('{') {
            parts.push(self.group()?);
            parts.push(self.letters());
        }
        Ok(Sequence::new(parts))
    }

    /// Reads up to the next brace or comma. A backslash makes the next character a letter.
    fn letters(&mut self) -> Part {
        let mut letters = String::new();
        let mut characters = self.rest.chars();
        loop {
            self.rest = characters.as_str();
            match characters.next() {
                None | Some('{' | '}' | ',') => return Part::Letters(letters),
                Some('\\') => letters.extend(characters.next()),
                Some(letter) => letters.push(letter),
            }
        }
    }

    /// Reads a range or a list, after its opening brace.
    fn group(&mut self) -> Result<Part, Fault> {
        let end = self.rest.find(['{', '}', ',']).ok_or(Fault::Unclosed)?;
        let (content, after) = self.rest.split_at(end);
        if let Some(rest) = after.strip_prefix('}') {
            self.rest = rest;
            return range(content).ok_or_else(|| Fault::PlainGroup(content.to_owned()));
        }

        let mut options = vec![self.sequence()?];
        while self.skip(',') {
            options.push(self.sequence()?);
        }
        if self.skip('}') { Ok(Part::List(options)) } else { Err(Fault::Unclosed) }
    }

    /// Reads this character if it comes next.
    fn skip(&mut self, character: char) -> bool {
        let rest = self.rest.strip_prefix(character);
        self.rest = rest.unwrap_or(self.rest);
        rest.is_some()
    }
}

/// The numbers of `FIRST..LAST`. A leading zero pads all of them to the same width.
fn range(content: &str) -> Option<Part> {
    let (first, last) = content.split_once("..")?;
    let is_padded = (first != "0" && first.starts_with('0')) || last.starts_with('0');
    let width = if is_padded { first.len().max(last.len()) } else { 0 };

    // The parser alone would accept a sign.
    let number =
        |digits: &str| if digits.starts_with('+') { None } else { digits.parse::<u64>().ok() };
    let first = number(first)?;
    let count = number(last)?.checked_sub(first).map_or(0, |span| span.saturating_add(1));
    Some(Part::Range { first, count: count.try_into().unwrap_or(usize::MAX), width })
}
