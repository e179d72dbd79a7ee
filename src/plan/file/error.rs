//! Errors of reading a plan file: the reason, the path and the byte offset.

use std::error::Error;
use std::io;

use serde::de::IgnoredAny;

use super::FORMAT;
use super::path::Path;
use crate::util::{Shown, byte_offset};

/// Why a text can't be read as a plan, with the position of the error.
///
/// # Examples
///
/// ```
/// use meta0::{Digits, Plan, PrefixMapping};
///
/// let mapping = PrefixMapping::new(Digits::MAX);
/// let text = mapping.diff(&mapping)?.to_json().replace("\"moves\":0", "\"moves\":1");
/// let error = Plan::from_json(&text).unwrap_err();
/// assert_eq!(error.path(), "moves");
/// assert_eq!(error.offset(), text.find("1,\"removals\""));
/// assert_eq!(error.to_string(), "moves at byte 123: expected 0, the number in the waves");
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Debug, thiserror::Error)]
#[error("{}{message}", self.position())]
pub struct PlanFileError {
    path: String,
    offset: Option<usize>,
    message: String,
    source: Option<Box<dyn Error + Send + Sync>>,
    pub(super) has_outdated_steps: bool,
}

impl PlanFileError {
    fn new(path: &Path, offset: Option<usize>, message: impl Into<String>) -> Self {
        let (path, message) = (path.to_string(), message.into());
        Self { path, offset, message, source: None, has_outdated_steps: false }
    }

    pub(super) fn caused_by(self, source: impl Error + Send + Sync + 'static) -> Self {
        Self { source: Some(Box::new(source)), ..self }
    }

    /// The path of the rejected value, such as `waves[0][17].base`. Empty for the whole document.
    #[must_use]
    pub fn path(&self) -> &str {
        &self.path
    }

    /// The start of this value, in bytes from the start of the text, including the byte order mark.
    /// If the text is not JSON or not UTF-8, this is the position of the error. `None` if the input
    /// can't be read.
    #[must_use]
    pub const fn offset(&self) -> Option<usize> {
        self.offset
    }

    /// Whether the text has the steps of an earlier release, which can lose writes.
    /// [`Plan::write_json_with_steps`](crate::Plan::write_json_with_steps) writes new ones.
    #[must_use]
    pub const fn has_outdated_steps(&self) -> bool {
        self.has_outdated_steps
    }

    /// The start of the message, such as `moves at byte 123: `.
    fn position(&self) -> String {
        let path = if self.path.is_empty() { "the plan" } else { &self.path };
        self.offset.map_or_else(String::new, |offset| format!("{path} at byte {offset}: "))
    }
}

impl From<io::Error> for PlanFileError {
    fn from(source: io::Error) -> Self {
        Self::new(&Path::default(), None, "the plan can't be read").caused_by(source)
    }
}

/// A rejected value and the reason, without a byte offset.
#[derive(Debug, thiserror::Error)]
#[error("{path}{}{message}", if path.is_root() { "" } else { ": " })]
pub(super) struct Invalid {
    path: Path,
    message: String,
}

impl Invalid {
    pub(super) fn new(path: Path, message: impl Into<String>) -> Self {
        Self { path, message: message.into() }
    }

    pub(super) fn other_format(found: &str) -> Self {
        Self::new(Path::key("format"), format!("this is format {found:?}: expected {FORMAT:?}"))
    }
}

/// The text of a plan file. It gives errors their byte offsets.
#[derive(Clone, Copy)]
pub(super) struct Text<'a> {
    pub(super) json: &'a str,
    /// The length of the byte order mark before the JSON, or 0.
    start: usize,
}

impl<'a> Text<'a> {
    pub(super) fn new(bytes: &'a [u8]) -> Result<Self, PlanFileError> {
        let json = bytes.strip_prefix("\u{FEFF}".as_bytes()).unwrap_or(bytes);
        let start = bytes.len() - json.len();
        str::from_utf8(json).map(|json| Self { json, start }).map_err(|error| {
            let offset = start + error.valid_up_to();
            PlanFileError::new(&Path::default(), Some(offset), "this is not UTF-8")
        })
    }

    /// Adds the byte offset to a rejected value.
    pub(super) fn locate(self, Invalid { path, message }: Invalid) -> PlanFileError {
        PlanFileError::new(&path, Some(self.start + path.offset(self.json)), message)
    }

    /// Converts an error of `serde_json`. Two other errors take precedence over it: invalid JSON
    /// anywhere in the text, and then an unknown format.
    pub(super) fn explain(self, error: &serde_json::Error) -> PlanFileError {
        if let Err(source) = serde_json::from_str::<IgnoredAny>(self.json) {
            let offset = Some(self.start + byte_offset(self.json, &source));
            return PlanFileError::new(&Path::default(), offset, "this is not JSON")
                .caused_by(source);
        }
        let format = Path::key("format").find(self.json);
        match format.and_then(|format| serde_json::from_str::<String>(format).ok()) {
            Some(format) if format != FORMAT => self.locate(Invalid::other_format(&format)),
            _ => self.explain_value(error),
        }
    }

    /// Converts an error of `serde_json` about a value in valid JSON.
    fn explain_value(self, error: &serde_json::Error) -> PlanFileError {
        let message = error.to_string();
        let message = message.rsplit_once(" at line ").map_or(&*message, |(message, _)| message);
        // `serde_json` reports an unexpected array or object one byte before its start.
        let is_early = ["invalid type: map", "invalid type: sequence"]
            .iter()
            .any(|start| message.starts_with(start) && error.column() > 0);
        let byte = byte_offset(self.json, error) + usize::from(is_early);
        let (mut path, mut offset) = Path::at_byte(self.json, byte);
        if message.starts_with("missing field") {
            path = path.element();
            offset = path.offset(self.json);
        }
        let message = match message.split_once(", expected one of") {
            Some((unknown, _)) if unknown.starts_with("unknown field") => {
                format!("{}: expected only keys of format {FORMAT:?}", Shown(unknown))
            }
            _ => Shown(message).to_string(),
        };
        PlanFileError::new(&path, Some(self.start + offset), message)
    }
}
