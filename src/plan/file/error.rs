//! Errors of reading a plan file: the reason, and the path of the rejected value.

use std::io;

use crate::util::Shown;

/// Why a text can't be read as a plan.
///
/// # Examples
///
/// ```
/// use meta0::{Digits, Plan, PrefixMapping};
///
/// let mapping = PrefixMapping::new(Digits::MAX);
/// let text = mapping.diff(&mapping, None)?.to_json().replace("\"moves\":0", "\"moves\":1");
/// let error = Plan::from_json(&text).unwrap_err();
/// assert_eq!(error.path(), "moves");
/// assert_eq!(error.to_string(), "moves: expected 0, the number in the waves");
/// # Ok::<(), meta0::AnyError>(())
/// ```
#[derive(Debug, thiserror::Error)]
#[error("{}{}{}", Shown(.path), if .path.is_empty() { "" } else { ": " }, Shown(.message))]
pub struct PlanFileError {
    path: String,
    message: String,
    source: Option<io::Error>,
}

impl PlanFileError {
    pub(super) fn new(path: impl Into<String>, message: impl Into<String>) -> Self {
        Self { path: path.into(), message: message.into(), source: None }
    }

    /// An error of the parser, in the value at a path.
    pub(super) fn of_parser(path: &serde_path_to_error::Path, error: &serde_json::Error) -> Self {
        let mut message = error.to_string();
        for (rust_type, words) in WHOLE_NUMBERS {
            message =
                message.replace(&format!("expected {rust_type} "), &format!("expected {words} "));
        }
        let is_in_value = !error.is_eof() && path.iter().len() > 0;
        Self::new(if is_in_value { path.to_string() } else { String::new() }, message)
    }

    /// The path of the rejected value, such as `waves[0][17].base`. Empty for the whole document.
    #[must_use]
    pub fn path(&self) -> &str {
        &self.path
    }
}

/// The types that serde names in its errors, and their words for the reader of a plan file.
const WHOLE_NUMBERS: [(&str, &str); 6] = [
    ("u8", "a whole number"),
    ("i64", "a whole number"),
    ("u16", "a whole number, 0 to 65535"),
    ("a nonzero u16", "a whole number, 1 to 65535"),
    ("a nonzero u32", "a whole number, 1 to 4294967295"),
    ("usize", "a whole number, 0 or more"),
];

impl From<io::Error> for PlanFileError {
    fn from(source: io::Error) -> Self {
        Self { source: Some(source), ..Self::new("", "the plan can't be read") }
    }
}
