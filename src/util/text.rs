//! Parts of messages: numbers, lists, padding, and text from input. Also reads values from the
//! words that they print as.

use std::fmt::{self, Write};
use std::str::FromStr;

/// Finds the value that prints as `text`. Its words can have any letter case, and can be joined by
/// `-` or `_`, as in options and keys.
pub(crate) fn read_word<T: Copy + fmt::Display>(text: &str, all: &[T]) -> Result<T, WordError> {
    let wanted = normalize_words(text);
    for &value in all {
        if normalize_words(&value.to_string()) == wanted {
            return Ok(value);
        }
    }
    let known: Vec<_> = all.iter().map(ToString::to_string).collect();
    Err(WordError { text: text.to_owned(), known: known.join(", ") })
}

/// The text in lower case, with spaces between its words.
fn normalize_words(text: &str) -> String {
    text.replace(['-', '_'], " ").to_ascii_lowercase()
}

/// Parses a whole number. It can have white space around it, and zeros after a point: `90.0`.
pub(crate) fn read_whole<T: FromStr>(text: &str) -> Option<T> {
    let text = text.trim();
    let (number, decimals) = text.split_once('.').unwrap_or((text, ""));
    if decimals.bytes().any(|digit| digit != b'0') {
        return None;
    }
    number.parse().ok()
}

/// Prints names as `a`, `a and b`, or `a, b and c`.
pub(crate) struct Listed<'a, T>(pub(crate) &'a [T]);

impl<T: AsRef<str>> fmt::Display for Listed<'_, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, name) in self.0.iter().enumerate() {
            if index > 0 {
                let is_last = index + 1 == self.0.len();
                f.write_str(if is_last { " and " } else { ", " })?;
            }
            Shown(name.as_ref()).fmt(f)?;
        }
        Ok(())
    }
}

/// Prints up to `max_shown` items, and the number of the others: `a, b and 3 more`.
pub(crate) fn first_few<T: fmt::Display>(
    items: impl Iterator<Item = T>,
    max_shown: usize,
) -> String {
    let mut texts = items.map(|item| item.to_string());
    let shown: Vec<_> = texts.by_ref().take(max_shown).collect();
    let list = shown.join(", ");
    match texts.count() {
        0 => list,
        omitted => format!("{list} and {} more", super::grouped(omitted)),
    }
}

/// The text is not a value of the type, such as [`Strategy`](crate::Strategy).
///
/// # Examples
///
/// ```
/// let error = "wrong".parse::<meta0::questions::Harm>().unwrap_err();
/// assert!(error.to_string().starts_with(r#""wrong" is unknown"#));
/// assert_eq!(error.to_string(), "\"wrong\" is unknown: expected one of without_quorum, dead");
/// ```
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{text:?} is unknown: expected one of {known}")]
pub struct WordError {
    text: String,
    /// The texts of all values of the type.
    known: String,
}

/// Prints a text with harmless escapes in place of control characters and of invisible marks that
/// change the direction of writing, such as `\n` and `\u{202e}`.
///
/// Addresses come from dumps. An address with a line break could forge a line of a report. Text
/// that is already escaped stays as it is.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Shown<'a>(pub(crate) &'a str);

impl fmt::Display for Shown<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.chars().try_for_each(|letter| match letter {
            // `escape_debug` would escape these too, although they are harmless.
            '"' | '\'' | '\\' => f.write_char(letter),
            _ => letter.escape_debug().fmt(f),
        })
    }
}

/// Prints a short value with the width of its format, such as `{:<24}`.
pub(crate) fn padded(f: &mut fmt::Formatter<'_>, text: fmt::Arguments<'_>) -> fmt::Result {
    // Only padding and truncating need the text as a string, which takes an allocation.
    if f.width().is_none() && f.precision().is_none() {
        return f.write_fmt(text);
    }
    f.pad(&text.to_string())
}

/// A text in lower case. Unlike `str::to_lowercase`, it lowers a letter alike wherever it stands, so
/// the end of a name matches the end of its location.
pub(crate) fn lower_case(text: &str) -> String {
    if text.is_ascii() {
        return text.to_ascii_lowercase();
    }
    text.chars().flat_map(char::to_lowercase).collect()
}

#[cfg(test)]
mod tests {
    use serde::Serialize;
    use serde::de::DeserializeOwned;
    use std::fmt::{Debug, Display};
    use std::str::FromStr;

    use super::*;
    use crate::Strategy;
    use crate::reports::Ratio;
    use crate::util::{grouped, plural};

    use crate::questions::{Harm, ServiceState};
    use crate::reports::Band;
    use crate::reports::BreachKind;
    use crate::{Digits, Level, Prefix, Rules, Service};

    fn assert_reads<T>(all: &[T])
    where
        T: Copy + Debug + Display + PartialEq + FromStr<Err = WordError>,
        T: Serialize + DeserializeOwned,
    {
        for &value in all {
            let text = value.to_string();
            assert_eq!(text.parse(), Ok(value));
            assert_eq!(text.replace(' ', "-").parse(), Ok(value));
            assert_eq!(format!("{value:<24}|"), format!("{text:<24}|"));
            let json = serde_json::to_value(value).unwrap();
            assert_eq!(json.as_str().unwrap().parse(), Ok(value));
            assert_eq!(serde_json::from_value::<T>(json).unwrap(), value);
        }
        assert_eq!("wrong".parse::<T>().unwrap_err().text, "wrong");
        // Serde names the wrong word and all variants, each between two backticks.
        let known = serde_json::from_str::<T>(r#""wrong""#).err().unwrap().to_string();
        assert_eq!(known.matches('`').count(), 2 * (all.len() + 1), "{known}");
    }

    #[test]
    fn kinds_are_read_from_their_words() {
        assert_reads(&BreachKind::ALL);
        assert_reads(&Harm::ALL);
        assert_reads(ServiceState::ALL);

        assert_reads(Strategy::ALL);
    }

    #[test]
    fn digits_stand_in_groups_of_three() {
        let numbers = [0, 1, 999, 1_000, 10_923, 1_234_567];
        assert_eq!(numbers.map(grouped), ["0", "1", "999", "1,000", "10,923", "1,234,567"]);
        assert_eq!([plural(1, "base"), plural(2_000, "base")], ["1 base", "2,000 bases"]);
    }

    #[test]
    fn short_values_are_as_wide_as_asked() {
        let service = Service::new("a", "h.d".parse().unwrap());
        assert_eq!(format!("{:<8}|{:>4}|", service.location(), Ratio::new(7, 2)), "h.d     | 7/2|");
        assert_eq!(format!("{service:>9}|{:^6}|", Prefix::new(0xAF)), "  a (h.d)| 00AF |");
        let first_base = |digits| Digits::new(digits).unwrap().base(0).unwrap();
        let bases = format!("{:<4}|{:<4}|{:<5}|", first_base(0), first_base(2), Level::Host);
        assert_eq!(bases, "    |00  |host |");
        let rules = Rules::new(3).unwrap();
        assert_eq!(format!("{rules:>40}"), format!("{:>40}", rules.to_string()));
        assert_eq!(
            format!("{:>6}|{:<4}|", Band { floor: 2, ceil: 4 }, Band { floor: 1, ceil: 1 }),
            "  2..4|1   |"
        );
    }
}
