//! The thorough reader, for documents that the quick one declines. It finds out whether they are
//! wrong or only unusual.
//!
//! `serde_json` finds the keys and values, and returns them as parts of the text. So an offset is
//! the difference of two addresses. When `serde_json` fills a map, it keeps only the last of two
//! equal keys. So the entries are read one by one here, and the first error of the text is
//! reported.

use std::fmt;

use serde::de::{Deserializer as _, Error as _, IgnoredAny, MapAccess, Visitor};
use serde_json::value::RawValue;

use super::Document;
use super::error::{JsonError, SyntaxError};
use super::quick::{QuickReader, Section, SeenKeys};
use crate::cluster::{PREFIXES, Prefix};
use crate::mapping::{Declined, PackedName};
use crate::util::{MappingIndex, byte_offset};

const BYTE_ORDER_MARK: char = '\u{FEFF}';

/// Reads a document.
pub(super) fn read(document: &str) -> Result<Document, JsonError> {
    let text = document.strip_prefix(BYTE_ORDER_MARK).unwrap_or(document);
    ThoroughReader::new(text, document.len() - text.len()).run()
}

/// Reads the rest of a document. The start of an object is prepended, so that `serde_json` reports
/// the same errors as for the whole document.
pub(super) fn resume(begun: QuickReader, rest: &str) -> Result<Document, JsonError> {
    if begun.next == Section::Opening {
        return read(rest);
    }
    if begun.next == Section::Rest {
        return Err(JsonError::Trailing { offset: begun.read });
    }
    let last_key = begun.keys.last();
    let start = if last_key.is_some() { DUMMY } else { "{" };
    let text = format!("{start}{rest}");
    let mut reader = ThoroughReader::new(&text, begun.read);
    reader.start = start.len();
    reader.key = last_key;
    (reader.document, reader.seen) = (begun.document, begun.keys);
    reader.run()
}

/// The start of an object, with an entry that is skipped.
const DUMMY: &str = "{\"\":0,";

struct ThoroughReader<'a> {
    text: &'a str,
    /// The length of the added start in `text`.
    start: usize,
    /// The number of bytes in the document before the rest of `text`.
    skipped: usize,
    /// The keys of earlier entries, which the quick reader has read.
    seen: SeenKeys,
    /// The current key.
    key: Option<String>,
    /// The key of each prefix, as it is written in the text.
    keys: Vec<Option<&'a str>>,
    document: Document,
    refusal: Option<JsonError>,
}

impl<'a> ThoroughReader<'a> {
    fn new(text: &'a str, skipped: usize) -> Self {
        Self {
            text,
            start: 0,
            skipped,
            seen: SeenKeys::none(),
            key: None,
            keys: vec![None; PREFIXES],
            document: Document::new(),
            refusal: None,
        }
    }

    fn run(mut self) -> Result<Document, JsonError> {
        let text = self.text;
        let mut source = serde_json::Deserializer::from_str(text);
        let read = source.deserialize_map(&mut self);
        if let Some(refusal) = self.refusal {
            return Err(refusal);
        }
        if let Err(error) = read {
            let start = text.len() - text.trim_ascii_start().len();
            return Err(if error.is_data() {
                JsonError::NotAnObject { offset: self.skipped + start }
            } else {
                self.syntax(text, &error)
            });
        }
        if let Err(error) = source.end() {
            return Err(JsonError::Trailing { offset: self.offset_of(text, &error) });
        }
        Ok(self.document)
    }

    /// The offset in the document of a part of the text.
    fn offset(&self, part: &str) -> usize {
        self.in_document(part.as_ptr().addr() - self.text.as_ptr().addr())
    }

    /// The offset in the document of a position in the text.
    const fn in_document(&self, position: usize) -> usize {
        self.skipped + position - self.start
    }

    /// The offset in the document of an error in a part of the text.
    fn offset_of(&self, part: &str, error: &serde_json::Error) -> usize {
        let within = part.as_ptr().addr() - self.text.as_ptr().addr();
        self.in_document(within + byte_offset(part, error))
    }

    fn syntax(&self, part: &str, source: &serde_json::Error) -> JsonError {
        JsonError::Syntax {
            offset: self.offset_of(part, source),
            key: self.key.clone(),
            source: SyntaxError::new(source),
        }
    }

    fn string(&self, part: &str) -> Result<String, JsonError> {
        serde_json::from_str(part).map_err(|error| self.syntax(part, &error))
    }

    fn key(&self) -> String {
        self.key.clone().expect("an array comes after its key")
    }

    fn read_key(&mut self, part: &'a str) -> Result<Prefix, JsonError> {
        let key = self.string(part)?;
        let offset = self.offset(part);
        let Ok(prefix) = key.parse::<Prefix>() else {
            return Err(JsonError::Key { offset, key });
        };
        let first = match self.keys[usize::from(prefix.get())].replace(part) {
            Some(first) => Some((self.string(first)?, self.offset(first))),
            None => self.seen.get(prefix),
        };
        if let Some((first, first_offset)) = first {
            return Err(JsonError::RepeatedKey { offset, key, first_offset, first });
        }
        self.key = Some(key);
        Ok(prefix)
    }

    fn read_row(&mut self, prefix: Prefix, part: &'a str) -> Result<(), JsonError> {
        let found = kind(part);
        if !part.starts_with('[') {
            return Err(JsonError::NotAnArray {
                offset: self.offset(part),
                key: self.key(),
                found,
            });
        }
        let values: Vec<&RawValue> =
            serde_json::from_str(part).map_err(|error| self.syntax(part, &error))?;
        for value in &values {
            let number = self.read_address(prefix, value.get())?;
            self.document.rows.push(number);
        }
        // A prefix with an empty array counts as absent.
        if !values.is_empty() {
            let closed = self.document.rows.close(prefix.get().into());
            closed.expect("the first array of its prefix, and not empty");
        }
        Ok(())
    }

    fn read_address(&mut self, prefix: Prefix, part: &'a str) -> Result<MappingIndex, JsonError> {
        let offset = self.offset(part);
        if !part.starts_with('"') {
            return Err(JsonError::NotAnAddress { offset, key: self.key(), found: kind(part) });
        }
        let address = self.string(part)?;
        // The quick reader counts its entries up from 1. Counting down avoids its numbers, which
        // would make a name look repeated.
        let entry = u32::MAX - u32::from(prefix.get());
        let text = |_| Some(&*address).filter(|address| !address.is_empty());
        let packed = PackedName::from_short(&address);
        let number = self.document.names.search(packed, address.as_bytes(), entry, text);
        number.map_err(|declined| match declined {
            Declined::NoText => JsonError::EmptyAddress { offset, key: self.key() },
            Declined::NoRoom => JsonError::TooManyServices { offset, key: self.key() },
            Declined::Again => JsonError::RepeatedAddress { offset, key: self.key(), address },
        })
    }
}

impl<'de> Visitor<'de> for &mut ThoroughReader<'de> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object of prefixes and their services")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<(), A::Error> {
        if self.start == DUMMY.len() {
            entries.next_entry::<IgnoredAny, IgnoredAny>()?;
        }
        while let Some(key) = entries.next_key::<&RawValue>()? {
            let read = match self.read_key(key.get()) {
                Ok(prefix) => self.read_row(prefix, entries.next_value::<&RawValue>()?.get()),
                Err(refusal) => Err(refusal),
            };
            if let Err(refusal) = read {
                // A serde error holds only text, so `run` takes the typed error from here.
                self.refusal = Some(refusal);
                return Err(A::Error::custom("refused"));
            }
        }
        Ok(())
    }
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
