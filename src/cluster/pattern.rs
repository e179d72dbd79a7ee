//! Locations from a pattern with braces.

use std::fmt;
use std::net::{IpAddr, SocketAddr};

use bracoxide::ExpansionError;
use bracoxide::parser::parse;
use bracoxide::tokenizer::{TokenizationError, tokenize};

use crate::cluster::input_error::InputError;
use crate::cluster::location::Location;
use crate::cluster::service::ServiceIndex;

impl Location {
    /// The locations of a pattern with ranges and lists in braces, as a shell expands it.
    ///
    /// # Errors
    ///
    /// [`InputError`] if this is no pattern of locations, or it has far more than a cluster can.
    ///
    /// # Examples
    ///
    /// ```
    /// assert_eq!(meta0::Location::expand("par1.r09.h{1..4}.d{1,2}")?.len(), 8);
    /// # Ok::<(), meta0::InputError>(())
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
                let tree = parse(&tokens).map_err(|error| expected(&error))?;
                // Each location takes a few steps.
                let mut left = 8 * ServiceIndex::LIMIT;
                let mut is_too_long = || {
                    left = left.saturating_sub(1);
                    left == 0
                };
                bracoxide::expand_with(&tree, &mut is_too_long).map_err(|error| match error {
                    ExpansionError::Interrupted => InputError::new(format!(
                        "too many locations: a cluster has at most {} services",
                        ServiceIndex::LIMIT
                    )),
                    error => expected(&error),
                })?
            }
        };
        let locations = texts.iter().map(|text| from_ascii(text).parse::<Self>());
        let locations: Result<Vec<_>, _> = locations.collect();
        let locations = locations.map_err(InputError::new)?;
        if locations.is_empty() {
            return Err(expected(&"no location: ranges have to ascend"));
        }
        Ok(locations)
    }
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
