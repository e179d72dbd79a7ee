//! The thorough reader, for documents that the quick one declines. It finds out whether they are
//! wrong or only unusual.
//!
//! `serde_json` finds the keys and values, and returns them as parts of the text. So an offset is
//! the difference of two addresses. When `serde_json` fills a map, it keeps only the last of two
//! equal keys. So the entries are read one by one here, and the first error of the text is
//! reported.

use std::fmt;

use serde::de::{self, Deserializer as _, MapAccess, Visitor};
use serde_json::value::RawValue;

use super::Document;
use super::error::{JsonError, SyntaxError};
use crate::cluster::{PREFIXES, Prefix};
use crate::mapping::{Declined, PackedName};
use crate::util::{Limit, MappingIndex, byte_offset};

const BYTE_ORDER_MARK: char = '\u{FEFF}';

/// Reads a document, or finds its first error.
pub(super) fn read(document: &str) -> Result<Document, JsonError> {
    let reader = ThoroughReader {
        text: document,
        last_key: None,
        key_parts: vec![None; PREFIXES],
        document: Document::new(),
        entry_error: None,
    };
    reader.run()
}

/// Reads a text with `serde_json`. A *part* is a slice of this text, such as a key or a value.
struct ThoroughReader<'a> {
    text: &'a str,
    /// The key of the current entry, or of the last one between entries.
    last_key: Option<String>,
    /// For each prefix, the part with its key.
    key_parts: Vec<Option<&'a str>>,
    document: Document,
    /// The error with which an entry has stopped the reading.
    entry_error: Option<JsonError>,
}

impl<'a> ThoroughReader<'a> {
    fn run(mut self) -> Result<Document, JsonError> {
        let text = self.text.trim_prefix(BYTE_ORDER_MARK);
        let mut parser = serde_json::Deserializer::from_str(text);
        let result = parser.deserialize_map(&mut self);
        if let Some(error) = self.entry_error {
            return Err(error);
        }
        match result {
            // Entries are read as raw values, so only the outermost value can have a wrong type.
            Err(error) if error.is_data() => {
                return Err(JsonError::NotAnObject {
                    offset: self.offset_of(text.trim_ascii_start()),
                });
            }
            Err(error) => return Err(self.syntax_error(text, &error)),
            Ok(()) => {}
        }
        if let Err(error) = parser.end() {
            return Err(JsonError::Trailing { offset: self.offset_of_error(text, &error) });
        }
        Ok(self.document)
    }

    /// Reads the key of an entry. Fails unless it is a prefix that has had no key.
    fn read_key(&mut self, part: &'a str) -> Result<Prefix, JsonError> {
        let key = self.parse_string(part)?;
        let offset = self.offset_of(part);
        let Ok(prefix) = key.parse::<Prefix>() else {
            return Err(JsonError::Key { offset, key });
        };
        if let Some(first) = self.key_parts[usize::from(prefix.get())].replace(part) {
            let first_offset = self.offset_of(first);
            return Err(JsonError::RepeatedKey {
                offset,
                key,
                first_offset,
                first: self.parse_string(first)?,
            });
        }
        self.last_key = Some(key);
        Ok(prefix)
    }

    /// Reads the value of an entry into the row of its prefix.
    fn read_row(&mut self, prefix: Prefix, part: &'a str) -> Result<(), JsonError> {
        if !part.starts_with('[') {
            let offset = self.offset_of(part);
            return Err(JsonError::NotAnArray { offset, key: self.key(), found: kind(part) });
        }
        let values = first_values(part);
        // A prefix with an empty array counts as absent.
        if values.is_empty() {
            return Ok(());
        }

        for value in values {
            let index = self.read_address(prefix, value)?;
            self.document.rows.push(index);
        }
        let closed = self.document.rows.close(prefix.get().into());
        closed.expect("the first array of its prefix, and not empty");
        Ok(())
    }

    /// Reads an element of an array, and returns the index of its name.
    fn read_address(&mut self, prefix: Prefix, part: &'a str) -> Result<MappingIndex, JsonError> {
        let offset = self.offset_of(part);
        if !part.starts_with('"') {
            return Err(JsonError::NotAnAddress { offset, key: self.key(), found: kind(part) });
        }
        let address = self.parse_string(part)?;

        let within_limits = Limit::Name
            .check(address.len())
            .and(Limit::Replicas.check(self.document.rows.open_len() + 1));
        within_limits.map_err(|limit| JsonError::Limit { offset, key: self.key(), limit })?;
        let entry_number = u32::from(prefix.get());
        let unless_empty = |_| if address.is_empty() { None } else { Some(address.as_str()) };
        let packed = PackedName::from_short(&address);
        let index =
            self.document.names.search(packed, address.as_bytes(), entry_number, unless_empty);
        index.map_err(|declined| match declined {
            Declined::InvalidText => JsonError::EmptyAddress { offset, key: self.key() },
            Declined::NoRoom => {
                JsonError::Limit { offset, key: self.key(), limit: Limit::Services }
            }
            Declined::Repeated => JsonError::RepeatedAddress { offset, key: self.key(), address },
        })
    }

    /// Removes the quotes of a string, and resolves its escapes.
    fn parse_string(&self, part: &str) -> Result<String, JsonError> {
        serde_json::from_str(part).map_err(|error| self.syntax_error(part, &error))
    }

    /// The key of the current entry, for an error in its value.
    fn key(&self) -> String {
        self.last_key.clone().expect("an array comes after its key")
    }

    /// Converts an error that `serde_json` has found in a part.
    fn syntax_error(&self, part: &str, error: &serde_json::Error) -> JsonError {
        JsonError::Syntax {
            offset: self.offset_of_error(part, error),
            key: self.last_key.clone(),
            source: SyntaxError::new(error),
        }
    }

    /// Returns an error that stops `serde_json`. Such an error holds only text, so the typed error
    /// is kept for [`Self::run`].
    fn stop_with<E: de::Error>(&mut self, error: JsonError) -> E {
        self.entry_error = Some(error);
        E::custom("refused")
    }

    /// The offset of a part in the document.
    fn offset_of(&self, part: &str) -> usize {
        part.as_ptr().addr() - self.text.as_ptr().addr()
    }

    /// The offset in the document of an error in a part.
    fn offset_of_error(&self, part: &str, error: &serde_json::Error) -> usize {
        self.offset_of(part) + byte_offset(part, error)
    }
}

impl<'de> Visitor<'de> for &mut ThoroughReader<'de> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object of prefixes and their services")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<(), A::Error> {
        // The key is checked before its value is parsed, so that the first error is reported.
        while let Some(key) = entries.next_key::<&RawValue>()? {
            let prefix =
                self.read_key(key.get()).map_err(|error| self.stop_with::<A::Error>(error))?;
            let value = entries.next_value::<&RawValue>()?;
            self.read_row(prefix, value.get())
                .map_err(|error| self.stop_with::<A::Error>(error))?;
        }
        Ok(())
    }
}

/// The values of a valid array, up to the first one that is too many for a base.
fn first_values(array: &str) -> Vec<&str> {
    let mut values = Vec::new();
    // The rest begins with a bracket or a comma.
    let mut rest = array;
    while values.len() <= Limit::Replicas.max() && !rest.starts_with(']') {
        let mut parser = serde_json::Deserializer::from_str(&rest[1..]).into_iter::<&RawValue>();
        let Some(Ok(value)) = parser.next() else { break };
        values.push(value.get());
        rest = rest[1 + parser.byte_offset()..].trim_ascii_start();
    }
    values
}

/// The kind of a JSON value, by its first byte.
fn kind(value: &str) -> &'static str {
    match value.as_bytes().first() {
        Some(b'{') => "an object",
        Some(b'[') => "an array",
        Some(b'"') => "a string",
        Some(b't' | b'f') => "a boolean",
        Some(b'n') => "null",
        _ => "a number",
    }
}
