//! Reads values from the words that they print as, and prints lists of names.

use std::fmt;

use crate::util::shown::Shown;

/// Finds the value that prints as `text`. Its words can be joined by `-` or `_`, as in options and
/// keys.
pub(crate) fn read_word<T: Copy + fmt::Display>(text: &str, all: &[T]) -> Result<T, WordError> {
    let spaced = |text: &str| text.replace(['-', '_'], " ");
    let wanted = spaced(text);
    let found = all.iter().find(|value| spaced(&value.to_string()) == wanted);
    found.copied().ok_or_else(|| {
        let known = all.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
        WordError { text: text.to_owned(), known }
    })
}

/// Prints names as `a`, `a and b`, or `a, b and c`.
pub(crate) struct Listed<'a, T>(pub(crate) &'a [T]);

impl<T: AsRef<str>> fmt::Display for Listed<'_, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (place, name) in self.0.iter().enumerate() {
            f.write_str(match place {
                0 => "",
                _ if place + 1 == self.0.len() => " and ",
                _ => ", ",
            })?;
            Shown(name.as_ref()).fmt(f)?;
        }
        Ok(())
    }
}

/// Prints up to `most` items, and the number of the others: `a, b and 3 more`.
pub(crate) fn first_few<T: fmt::Display>(items: impl Iterator<Item = T>, most: usize) -> String {
    let mut items = items.map(|item| item.to_string());
    let text = items.by_ref().take(most).collect::<Vec<_>>().join(", ");
    match items.count() {
        0 => text,
        more => format!("{text} and {more} more"),
    }
}

/// The text is not a value of the type, such as [`Strategy`](crate::Strategy).
///
/// # Examples
///
/// ```
/// let error = "wrong".parse::<meta0::Harm>().unwrap_err();
/// assert_eq!(error.text(), "wrong");
/// assert_eq!(error.to_string(), "\"wrong\" is unknown: expected one of without_quorum, dead");
/// ```
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{text:?} is unknown: expected one of {known}")]
pub struct WordError {
    text: String,
    /// The texts of all values of the type.
    known: String,
}

impl WordError {
    /// The text that was read.
    #[must_use]
    pub fn text(&self) -> &str {
        &self.text
    }
}

#[cfg(test)]
mod tests {
    use std::fmt::{Debug, Display};
    use std::str::FromStr;

    use serde::Serialize;
    use serde::de::DeserializeOwned;

    use super::*;
    use crate::{BreachKind, Harm, ServiceState, StepKind, Strategy};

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
        assert_eq!("wrong".parse::<T>().unwrap_err().text(), "wrong");
        // Serde names the wrong word and all variants, each between two backticks.
        let known = serde_json::from_str::<T>(r#""wrong""#).err().unwrap().to_string();
        assert_eq!(known.matches('`').count(), 2 * (all.len() + 1), "{known}");
    }

    #[test]
    fn kinds_are_read_from_their_words() {
        assert_reads(&BreachKind::ALL);
        assert_reads(&Harm::ALL);
        assert_reads(ServiceState::ALL);
        assert_reads(StepKind::ALL);
        assert_reads(Strategy::ALL);
    }
}
