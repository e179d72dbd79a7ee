//! Locations from a pattern with braces.

use std::fmt;
use std::net::{IpAddr, SocketAddr};

use bracoxide::ExpansionError;
use bracoxide::parser::parse;
use bracoxide::tokenizer::{Token, TokenizationError, tokenize};

use crate::cluster::input_error::InputError;
use crate::cluster::location::Location;
use crate::cluster::service::ServiceIndex;

/// The maximum number of groups in or after each other. `bracoxide` recurses for each.
const DEPTH: usize = 200;

/// The maximum number of tokens times their depth. `bracoxide` copies them at each depth.
const TOKENS: usize = 1 << 21;

/// The maximum length of a location. `bracoxide` panics if it pads a number to more.
const LENGTH: usize = u16::MAX as usize;

/// The maximum number of bytes that an expansion writes.
const BYTES: usize = 1 << 27;

const TOO_LONG: &str = "the locations are too long";

impl Location {
    /// The locations of a pattern with ranges and lists in braces, as a shell expands it.
    ///
    /// # Errors
    ///
    /// [`InputError`] if this is no pattern of locations, or it has far more than a cluster can.
    /// Also if it has over 200 groups in or after each other, or locations of many kilobytes.
    ///
    /// # Examples
    ///
    /// ```
    /// assert_eq!(meta0::Location::expand("par1.r09.h{1..4}.d{1,2}")?.len(), 8);
    /// # Ok::<(), meta0::files::InputError>(())
    /// ```
    pub fn expand(pattern: &str) -> Result<Vec<Self>, InputError> {
        let expected = |seen: &dyn fmt::Display| {
            InputError::new(format!("{seen}: expected locations like par1.r09.h{{1..4}}.d{{1,2}}"))
        };
        if pattern.parse::<SocketAddr>().is_ok() || pattern.parse::<IpAddr>().is_ok() {
            return Err(expected(&"this is an address"));
        }
        if let Some(group) = plain_group(pattern) {
            return Err(expected(&format_args!("{{{group}}} is neither a range nor a list")));
        }
        let ascii = in_ascii(pattern);
        let texts = match tokenize(&ascii) {
            Err(TokenizationError::NoBraces) => vec![ascii],
            Err(error) => return Err(expected(&error)),
            Ok(tokens) => {
                let length = longest_location(&tokens).map_err(|reason| expected(&reason))?;
                let tree = parse(&tokens).map_err(|error| expected(&error))?;
                // Each location takes a few steps, and each step writes at most one.
                let (steps, affordable) = (8 * ServiceIndex::LIMIT, BYTES / length.max(1));
                let mut left = steps.min(affordable);
                let mut is_too_long = || {
                    left = left.saturating_sub(1);
                    left == 0
                };
                bracoxide::expand_with(&tree, &mut is_too_long).map_err(|error| match error {
                    ExpansionError::Interrupted if affordable < steps => expected(&TOO_LONG),
                    ExpansionError::Interrupted => InputError::new(format!(
                        "too many locations: a cluster has at most {} services",
                        ServiceIndex::LIMIT
                    )),
                    error => expected(&error),
                })?
            }
        };
        if texts.iter().any(|text| text.contains([',', ';', '[', ']', '*'])) {
            return Err(expected(&"a range or a list needs braces"));
        }
        let locations = texts.iter().map(|text| from_ascii(text).parse::<Self>());
        let locations: Result<Vec<_>, _> = locations.collect();
        let locations = locations.map_err(InputError::new)?;
        if locations.is_empty() {
            return Err(expected(&"no location: ranges have to ascend"));
        }
        Ok(locations)
    }
}

/// An upper bound on the length of the locations of a pattern. Fails if `bracoxide` would panic, or
/// run out of stack or memory, while it reads the pattern.
fn longest_location(tokens: &[Token]) -> Result<usize, &'static str> {
    /// An open group, with the length of the text before it, and up to the end of its longest part.
    struct Group {
        depth: usize,
        start: usize,
        longest: usize,
    }
    let mut open = Vec::<Group>::new();
    let (mut depth, mut deepest, mut length, mut longest) = (0, 0, 0, 0);
    for token in tokens {
        match (token, open.last_mut()) {
            (Token::Text(text, _) | Token::Number(text, _), _) => length += text.len(),
            (Token::OBra(_), _) => {
                depth += 1;
                open.push(Group { depth, start: length, longest: length });
            }
            (Token::Comma(_), Some(group)) => {
                group.longest = group.longest.max(length);
                (depth, length) = (group.depth, group.start);
            }
            (Token::CBra(_), Some(group)) => {
                (depth, length) = (group.depth, group.longest.max(length));
                open.pop();
            }
            _ => {}
        }
        (deepest, longest) = (deepest.max(depth), longest.max(length));
    }
    // A position in `bracoxide` overflows if an open group ends with an empty part.
    if !open.is_empty() && matches!(tokens.last(), Some(Token::OBra(_) | Token::Comma(_))) {
        return Err("a brace is not closed");
    }
    if deepest > DEPTH || tokens.len().saturating_mul(deepest) > TOKENS {
        return Err("too many braces");
    }
    if longest > LENGTH { Err(TOO_LONG) } else { Ok(longest) }
}

/// The first group of braces with a single part, such as `1-2`.
fn plain_group(pattern: &str) -> Option<&str> {
    let mut groups = pattern.split('{').skip(1).filter_map(|rest| Some(rest.split_once('}')?.0));
    groups.find(|group| !group.contains(',') && !group.contains(".."))
}

/// Writes letters that `bracoxide` can't read as `~`, their number in hex digits, and `~`.
fn in_ascii(pattern: &str) -> String {
    let letter = |letter: char| match letter {
        letter if letter.is_ascii() && letter != '~' => letter.to_string(),
        letter => format!("~{:x}~", u32::from(letter)),
    };
    pattern.chars().map(letter).collect()
}

/// Reads what [`in_ascii`] writes.
fn from_ascii(text: &str) -> String {
    let letter = |number| char::from_u32(u32::from_str_radix(number, 16).ok()?);
    let parts = text.split('~').enumerate().map(|(at, part)| match letter(part) {
        Some(letter) if at % 2 == 1 => letter.to_string(),
        _ => part.to_owned(),
    });
    parts.collect()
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
