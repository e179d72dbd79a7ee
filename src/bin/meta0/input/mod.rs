//! Reads input files. Each becomes text in the same way, and is JSON. A list of services can also be
//! [`rows`].

pub(crate) mod containers;
mod kind;
mod mapping;
mod rows;
mod services;

use std::error::Error;
use std::ffi::OsString;
use std::fs::File;
use std::io::{self, Read};
use std::path::PathBuf;
use std::{fmt, iter};

use encoding_rs_io::DecodeReaderBytesBuilder;
use meta0::{Plan, PrefixMapping, Topology};
use serde::de::{DeserializeOwned, Error as _};
use serde_path_to_error::Segment;

pub(crate) use self::kind::FileKind;
pub(crate) use self::services::{ANY_LOCATIONS, READING};
use crate::failure::{Failure, Kind};
use crate::text::words::{escaped, grouped};

/// The character that stands for bytes that aren't text. They are an error only in a value that is
/// used.
const DAMAGED: char = char::REPLACEMENT_CHARACTER;

const SAVE_AS_UTF8: &str = "save the file as UTF-8; a spreadsheet calls this \"CSV UTF-8\"";

/// A mapping, and the cluster that it is for.
pub(crate) type Placement<'a> = (&'a PrefixMapping, &'a Topology);

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Input {
    Stdin,
    File(PathBuf),
    /// A text from a scenario file or from a proxy.
    Text {
        name: String,
        text: String,
    },
}

impl From<OsString> for Input {
    fn from(path: OsString) -> Self {
        if path == "-" { Self::Stdin } else { Self::File(path.into()) }
    }
}

impl fmt::Display for Input {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Stdin => f.write_str("standard input"),
            Self::File(path) => escaped(&path.to_string_lossy()).fmt(f),
            Self::Text { name, .. } => f.write_str(name),
        }
    }
}

impl Input {
    pub(crate) fn read_plan(&self) -> Result<Plan, Failure> {
        let text = self.read_intact(FileKind::PLAN)?;
        Plan::from_json(&text).map_err(|error| self.invalid(FileKind::PLAN, &text, &error))
    }

    /// Reads some keys of a plan file. `None` if they are invalid.
    pub(crate) fn read_plan_as<T: DeserializeOwned>(&self) -> Result<Option<T>, Failure> {
        Ok(serde_json::from_str(&self.read(FileKind::PLAN)?).ok())
    }

    /// Reads a file that is an object. `Deserialize` alone would also accept an array with the
    /// values of the fields.
    pub(crate) fn read_object<T: DeserializeOwned>(&self, kind: FileKind) -> Result<T, Failure> {
        let text = self.read_intact(kind)?;
        let object = if text.trim_ascii_start().starts_with('[') {
            Err(serde_json::Error::custom("this is an array: expected an object"))
        } else {
            parse_object(&text)
        };
        object.map_err(|error| self.invalid(kind, &text, &error))
    }

    /// A reader of the text in UTF-8, and the size of the file if it has one.
    fn open(&self) -> io::Result<(impl Read, u64)> {
        let (bytes, size): (Box<dyn Read>, _) = match self {
            Self::Stdin => (Box::new(io::stdin().lock()), 0),
            Self::Text { text, .. } => (Box::new(text.as_bytes()), 0),
            // For a folder, Windows only says that access is denied.
            Self::File(path) if path.is_dir() => return Err(io::ErrorKind::IsADirectory.into()),
            Self::File(path) => (Box::new(File::open(path)?), path.metadata()?.len()),
        };
        let mut decoder = DecodeReaderBytesBuilder::new();
        decoder.encoding(Some(encoding_rs::UTF_8)).bom_override(true);
        Ok((decoder.build_with_buffer(bytes, vec![0; 64 << 10])?, size))
    }

    pub(crate) fn read(&self, kind: FileKind) -> Result<String, Failure> {
        let unreadable = |error| self.unreadable(&error, kind.source);
        let too_large = || {
            let what =
                format!("is larger than the limit of {} MB for {}", kind.megabytes, kind.name);
            self.rejected(what).hints(kind.source.lines())
        };
        let (reader, size) = self.open().map_err(unreadable)?;
        if size > kind.max_bytes() {
            return Err(too_large());
        }

        let mut text = String::with_capacity(size.try_into().unwrap_or(0));
        let mut reader = reader.take(kind.max_bytes() + 1);
        let result = reader.read_to_string(&mut text);
        if reader.limit() == 0 {
            return Err(too_large());
        }
        result.map_err(unreadable)?;
        Ok(text)
    }

    /// The same input, which can be read several times.
    pub(crate) fn buffered(&self, kind: FileKind) -> Result<Self, Failure> {
        Ok(Self::Text { name: self.to_string(), text: self.read(kind)? })
    }

    /// Reads a file in which each value is used.
    fn read_intact(&self, kind: FileKind) -> Result<String, Failure> {
        let text = self.read(kind)?;
        // The first test is many times as fast as the search.
        let place = if text.is_ascii() { None } else { text.find(DAMAGED) };
        let Some(place) = place else { return Ok(text) };
        let line = grouped(text[..place].split('\n').count());
        let what = format!("is not UTF-8 in line {line}{}", first_line_remark(&text));
        Err(self.rejected(what).hints(iter::once(SAVE_AS_UTF8).chain(kind.source.lines())))
    }

    /// The failure for a fact about the content, such as `is empty`.
    fn rejected(&self, what: impl fmt::Display) -> Failure {
        Failure::new(format!("{self} {what}")).of_kind(Kind::Input)
    }

    /// The failure for an error in the content.
    pub(crate) fn failure(&self, error: &dyn Error) -> Failure {
        Failure::because(self, error).of_kind(Kind::Input)
    }

    /// The failure for a text that the parser of its kind rejects.
    fn invalid(&self, kind: FileKind, text: &str, error: &dyn Error) -> Failure {
        let (message, hint) = if text.trim().is_empty() {
            (
                format!("{self} is empty: expected {}", kind.name),
                Some("the command that wrote it may have failed"),
            )
        } else if let Some(found) = FileKind::of(text).filter(|&found| found != kind) {
            (format!("{self} is {}: expected {}", found.name, kind.name), Some(found.usage))
        } else {
            (self.failure(error).reason() + &first_line_remark(text), None)
        };
        Failure::new(message)
            .of_kind(Kind::Input)
            .hints(hint.into_iter().chain(kind.source.lines()))
    }

    /// `source` has the hints that say where to get the file.
    fn unreadable(&self, error: &io::Error, source: &str) -> Failure {
        let is_dash = *self == Self::File("-".into());
        let hints = if is_dash {
            "- is a file name here, not standard input: save the input to a file"
        } else {
            source
        };
        Failure::because(format_args!("can't read {self}"), error)
            .of_kind(Kind::Input)
            .hints(hints.lines())
    }
}

/// The first line of a text that isn't blank, truncated if it is long.
fn shortened(text: &str) -> String {
    const MAX_LETTERS: usize = 60;
    let line = text.trim_start().split(['\n', '\r']).next().unwrap_or_default().trim_end();
    match line.char_indices().nth(MAX_LETTERS) {
        Some((end, _)) => format!("{}…", &line[..end]),
        None => line.to_owned(),
    }
}

/// The end of a message that helps to recognize a file. A single bracket doesn't.
fn first_line_remark(text: &str) -> String {
    match shortened(text).as_str() {
        "{" | "[" => String::new(),
        line => format!(" (first line: {})", escaped(line)),
    }
}

/// Parses JSON. The error for an invalid value begins with its key, such as `rounds[0].lose`.
fn parse_object<T: DeserializeOwned>(text: &str) -> serde_json::Result<T> {
    let mut reader = serde_json::Deserializer::from_str(text);
    let object = serde_path_to_error::deserialize(&mut reader).map_err(with_path)?;
    reader.end()?;
    Ok(object)
}

/// Puts the path of an invalid value before its error. An error in the syntax stays as it is.
fn with_path(error: serde_path_to_error::Error<serde_json::Error>) -> serde_json::Error {
    let path = error.path().clone();
    let error = error.into_inner();
    let Some(last_segment) = path.iter().next_back() else { return error };
    if !error.is_data() {
        return error;
    }

    // Some messages begin with the last key themselves.
    let message = error.to_string();
    if let Segment::Map { key } = last_segment
        && let Some(rest) = message.strip_prefix(key.as_str())
        && rest.starts_with([' ', ':'])
    {
        return serde_json::Error::custom(format!("{path}{rest}"));
    }
    serde_json::Error::custom(format!("{path}: {message}"))
}
