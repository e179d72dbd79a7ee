//! Errors of reading a plan file: the reason, the path and the byte offset.

use std::error::Error;
use std::fmt;
use std::io;

use super::FORMAT;
use super::path::Path;
use crate::plan::ApplyError;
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
#[derive(Debug)]
pub struct PlanFileError {
    path: String,
    offset: Option<usize>,
    reason: Reason,
    pub(super) has_outdated_steps: bool,
}

impl PlanFileError {
    fn new(path: String, offset: Option<usize>, reason: Reason) -> Self {
        Self { path, offset, reason, has_outdated_steps: false }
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

    /// The error of a value. `skipped` is the number of bytes before `text`, as in the functions
    /// below.
    pub(super) fn refused(refusal: Refusal, text: &str, skipped: usize) -> Self {
        let offset = skipped + refusal.path.offset(text);
        Self::new(refusal.path.to_string(), Some(offset), refusal.reason)
    }

    pub(super) fn encoding(offset: usize) -> Self {
        Self::new(String::new(), Some(offset), Reason::new("this is not UTF-8"))
    }

    pub(super) fn syntax(source: serde_json::Error, text: &str, skipped: usize) -> Self {
        let offset = Some(skipped + byte_offset(text, &source));
        Self::new(String::new(), offset, Reason::of("this is not JSON", source))
    }

    /// The error of a text that is JSON, but no plan.
    pub(super) fn data(source: &serde_json::Error, text: &str, skipped: usize) -> Self {
        let message = source.to_string();
        let message = message.rsplit_once(" at line ").map_or(&*message, |(message, _)| message);
        // The position of an unexpected array or object is just before it.
        let is_ahead = ["invalid type: map", "invalid type: sequence"]
            .iter()
            .any(|start| message.starts_with(start) && source.column() > 0);
        let byte = byte_offset(text, source) + usize::from(is_ahead);
        let (mut path, mut offset) = Path::of_byte(text, byte);
        if message.starts_with("missing field") {
            path = path.element();
            offset = path.offset(text);
        }
        let message = match message.split_once(", expected one of") {
            Some((unknown, _)) if unknown.starts_with("unknown field") => {
                format!("{}: expected only keys of format {FORMAT:?}", Shown(unknown))
            }
            _ => Shown(message).to_string(),
        };
        Self::new(path.to_string(), Some(skipped + offset), Reason::new(message))
    }
}

impl fmt::Display for PlanFileError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(offset) = self.offset {
            let path = if self.path.is_empty() { "the plan" } else { &self.path };
            write!(f, "{path} at byte {offset}: ")?;
        }
        f.write_str(&self.reason.message)
    }
}

impl Error for PlanFileError {
    fn source(&self) -> Option<&(dyn Error + 'static)> {
        self.reason.source.as_deref().map(|source| source as _)
    }
}

impl From<io::Error> for PlanFileError {
    fn from(source: io::Error) -> Self {
        Self::new(String::new(), None, Reason::of("the plan can't be read", source))
    }
}

/// A rejected value, with the reason.
#[derive(Debug)]
pub(super) struct Refusal {
    path: Path,
    reason: Reason,
}

impl Refusal {
    pub(super) fn new(path: Path, message: impl Into<String>) -> Self {
        Self { path, reason: Reason::new(message) }
    }

    pub(super) fn of(path: Path, message: &str, source: ApplyError) -> Self {
        Self { path, reason: Reason::of(message, source) }
    }

    pub(super) fn other_format(path: Path, found: &str) -> Self {
        Self::new(path, format!("this is format {found:?}: expected {FORMAT:?}"))
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.path.is_root() {
            write!(f, "{}: ", self.path)?;
        }
        f.write_str(&self.reason.message)
    }
}

#[derive(Debug)]
struct Reason {
    message: String,
    source: Option<Box<dyn Error + Send + Sync>>,
}

impl Reason {
    fn new(message: impl Into<String>) -> Self {
        Self { message: message.into(), source: None }
    }

    fn of(message: &str, source: impl Error + Send + Sync + 'static) -> Self {
        Self { source: Some(Box::new(source)), ..Self::new(message) }
    }
}
