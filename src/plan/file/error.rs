//! Errors of reading a plan file: the reason, the path and the byte offset.
//!
//! An error of `serde_json` has only an offset, in the rejected value or just after it. An error
//! about values that contradict each other has only a path. [`Path`] converts one into the other by
//! descending from the root of the document.

use std::error::Error;
use std::{fmt, io};

use serde::de::{Deserializer as _, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde_json::value::RawValue;

use super::FORMAT;
use crate::util::{Shown, byte_offset};

/// Why a text can't be read as a plan, with the position of the error.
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
/// assert_eq!(error.offset(), text.find("1,\"removals\""));
/// assert_eq!(error.to_string(), "moves at byte 123: expected 0, the number in the waves");
/// # Ok::<(), meta0::AnyError>(())
/// ```
#[derive(Debug, thiserror::Error)]
#[error("{}{message}", self.position())]
pub struct PlanFileError {
    path: String,
    offset: Option<usize>,
    message: String,
    source: Option<Box<dyn Error + Send + Sync>>,
}

impl PlanFileError {
    fn new(path: &Path, offset: Option<usize>, message: impl Into<String>) -> Self {
        Self { path: path.to_string(), offset, message: message.into(), source: None }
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

    /// The start of the message, such as `moves at byte 123: `.
    fn position(&self) -> String {
        let Some(offset) = self.offset else { return String::new() };
        let path = if self.path.is_empty() { "the plan" } else { &self.path };
        format!("{path} at byte {offset}: ")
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
        match str::from_utf8(json) {
            Ok(json) => Ok(Self { json, start }),
            Err(error) => {
                let offset = start + error.valid_up_to();
                Err(PlanFileError::new(&Path::default(), Some(offset), "this is not UTF-8"))
            }
        }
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
        if let Some(value) = Path::key("format").find(self.json)
            && let Ok(format) = serde_json::from_str::<String>(value)
            && format != FORMAT
        {
            return self.locate(Invalid::other_format(&format));
        }
        self.explain_value(error)
    }

    /// Converts an error of `serde_json` about a value in valid JSON.
    fn explain_value(self, error: &serde_json::Error) -> PlanFileError {
        let with_position = error.to_string();
        let message = match with_position.rsplit_once(" at line ") {
            Some((message, _)) => message,
            None => &with_position,
        };

        let mut byte = byte_offset(self.json, error);
        // `serde_json` reports an unexpected array or object one byte before its start.
        let is_unexpected_container = message.starts_with("invalid type: map")
            || message.starts_with("invalid type: sequence");
        if is_unexpected_container && error.column() > 0 {
            byte += 1;
        }

        let (mut path, mut offset) = Path::at_byte(self.json, byte);
        // A missing key has no position, so the error points at the element that lacks the key.
        if message.starts_with("missing field") {
            path = path.element();
            offset = path.offset(self.json);
        }
        PlanFileError::new(&path, Some(self.start + offset), reword(message))
    }
}

/// Rewords a message of serde for the reader of a plan file.
fn reword(message: &str) -> String {
    match message.split_once(", expected one of") {
        // The name of the format replaces the list of all valid keys.
        Some((unknown, _)) if unknown.starts_with("unknown field") => {
            format!("{}: expected only keys of format {FORMAT:?}", Shown(unknown))
        }
        _ => Shown(&without_rust_type(message)).to_string(),
    }
}

/// Replaces the type of a number at the end of a message of serde by its range.
fn without_rust_type(message: &str) -> String {
    let Some((found, expected)) = message.rsplit_once(", expected ") else { return message.into() };
    let range = match expected {
        "u8" | "i64" => "",
        "u16" => ", 0 to 65535",
        "a nonzero u16" => ", 1 to 65535",
        "a nonzero u32" => ", 1 to 4294967295",
        "usize" => ", 0 or more",
        _ => return message.into(),
    };
    format!("{found}, expected a whole number{range}")
}

/// The path of a value in a JSON document. The default is the root.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(super) struct Path(Vec<Segment>);

#[derive(Debug, Clone, PartialEq, Eq)]
enum Segment {
    Key(Box<str>),
    Index(usize),
}

impl Path {
    /// The path of a top-level key.
    pub(super) fn key(key: &str) -> Self {
        Self(vec![Segment::Key(key.into())])
    }

    /// Appends a key.
    pub(super) fn then(mut self, key: &str) -> Self {
        self.0.push(Segment::Key(key.into()));
        self
    }

    /// Appends an array index.
    pub(super) fn at(mut self, index: usize) -> Self {
        self.0.push(Segment::Index(index));
        self
    }

    pub(super) fn is_root(&self) -> bool {
        self.0.is_empty()
    }

    /// The innermost array element around the value, or the value itself if there is none.
    pub(super) fn element(mut self) -> Self {
        let is_index = |segment: &Segment| matches!(segment, Segment::Index(_));
        if let Some(innermost) = self.0.iter().rposition(is_index) {
            self.0.truncate(innermost + 1);
        }
        self
    }

    /// Finds the innermost key or value that contains a byte. Returns its path and its offset.
    pub(super) fn at_byte(document: &str, byte: usize) -> (Self, usize) {
        let has_byte = |part: &str| range_in(document, part).contains(&byte);
        let mut path = Self::default();
        let mut value = document.trim_ascii();
        loop {
            let Some(child) =
                find_child(value, |child| has_byte(child.key) || has_byte(child.value))
            else {
                return (path, range_in(document, value).start);
            };
            path.0.push(child.segment);
            if has_byte(child.key) {
                return (path, range_in(document, child.key).start);
            }
            value = child.value;
        }
    }

    /// The text of the value in a document.
    pub(super) fn find<'a>(&self, document: &'a str) -> Option<&'a str> {
        let mut value = document.trim_ascii();
        for segment in &self.0 {
            value = find_child(value, |child| child.segment == *segment)?.value;
        }
        Some(value)
    }

    /// The offset of the value in a document, or of the innermost value around it if it is absent.
    pub(super) fn offset(&self, document: &str) -> usize {
        for length in (0..=self.0.len()).rev() {
            let ancestor = Self(self.0[..length].to_vec());
            if let Some(value) = ancestor.find(document) {
                return range_in(document, value).start;
            }
        }
        0
    }
}

impl fmt::Display for Path {
    /// Prints `waves[0][17].base`. Unusual keys are in quotes.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (depth, segment) in self.0.iter().enumerate() {
            match segment {
                Segment::Index(index) => write!(f, "[{index}]")?,
                Segment::Key(key) if !is_word(key) => write!(f, "[{key:?}]")?,
                Segment::Key(key) if depth == 0 => f.write_str(key)?,
                Segment::Key(key) => write!(f, ".{key}")?,
            }
        }
        Ok(())
    }
}

/// Whether a key can be printed without quotes.
fn is_word(key: &str) -> bool {
    !key.is_empty() && key.bytes().all(|byte| byte == b'_' || byte.is_ascii_lowercase())
}

/// The byte range of a slice of the document.
fn range_in(document: &str, part: &str) -> std::ops::Range<usize> {
    let start = part.as_ptr().addr().saturating_sub(document.as_ptr().addr());
    start..start + part.len()
}

/// A member of an object, or an element of an array.
struct Child<'a> {
    segment: Segment,
    /// Empty in an array.
    key: &'a str,
    value: &'a str,
}

/// The first wanted value of an object or array, unless a syntax error comes before it.
fn find_child<'a>(value: &'a str, is_wanted: impl Fn(&Child<'a>) -> bool) -> Option<Child<'a>> {
    let mut search = Search { is_wanted, found: None };
    // The reader fails if it ends before the last child.
    let _ = serde_json::Deserializer::from_str(value).deserialize_any(&mut search);
    search.found
}

struct Search<'a, F> {
    is_wanted: F,
    found: Option<Child<'a>>,
}

impl<'de, F: Fn(&Child<'de>) -> bool> Visitor<'de> for &mut Search<'de, F> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object or an array")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<(), A::Error> {
        while self.found.is_none()
            && let Some((key, value)) = entries.next_entry::<&RawValue, &RawValue>()?
        {
            let name: String = serde_json::from_str(key.get()).unwrap_or_default();
            let segment = Segment::Key(name.into());
            self.found =
                Some(Child { segment, key: key.get(), value: value.get() }).filter(&self.is_wanted);
        }
        Ok(())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut elements: A) -> Result<(), A::Error> {
        let mut index = 0;
        while self.found.is_none()
            && let Some(value) = elements.next_element::<&RawValue>()?
        {
            let child = Child { segment: Segment::Index(index), key: "", value: value.get() };
            self.found = Some(child).filter(&self.is_wanted);
            index += 1;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DOCUMENT: &str = r#" {"a": 1, "waves": [[], [{"base": "0000"}]], "odd key": {"b": []}}"#;

    #[test]
    fn paths_and_offsets_convert_into_each_other() {
        for (part, path) in [
            ("1", "a"),
            ("[]", "waves[0]"),
            (r#""0000""#, "waves[1][0].base"),
            (r#"{"b": []}"#, "[\"odd key\"]"),
        ] {
            let start = DOCUMENT.find(part).unwrap();
            let (found, offset) = Path::at_byte(DOCUMENT, start);
            assert_eq!(found.to_string(), path);
            assert_eq!(offset, start);
            assert_eq!(found.offset(DOCUMENT), start);
            assert_eq!(found.find(DOCUMENT), Some(part));
        }
        let key = DOCUMENT.find("\"base\"").unwrap();
        let (_, offset) = Path::at_byte(DOCUMENT, key + 3);
        assert_eq!(offset, key);
    }

    #[test]
    fn an_absent_value_has_the_offset_of_its_parent() {
        assert_eq!(Path::key("digest").offset(DOCUMENT), 1);
        let waves = Path::key("waves");
        assert_eq!(waves.clone().at(7).offset(DOCUMENT), waves.offset(DOCUMENT));
        assert_eq!(waves.at(1).at(0).then("base").element().to_string(), "waves[1][0]");
        let (path, _) = Path::at_byte("17", 1);
        assert!(path.is_root());
    }
}
