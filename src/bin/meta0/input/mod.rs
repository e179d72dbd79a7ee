//! Reads input files. All kinds of files are read in the same way: the text is UTF-8 or UTF-16, has
//! a maximum size, and is JSON. A list of services can also be [`rows`]. If a text is neither, the
//! error says what it is instead.

pub(crate) mod containers;
mod not_json;
mod rows;
mod services;
mod text;
pub(crate) mod volume;
pub(crate) mod weights;

use std::collections::BTreeMap;
use std::error::Error;
use std::ffi::OsString;
use std::fmt;
use std::fs::File;
use std::io::{self, BufReader, Cursor};
use std::path::PathBuf;

use meta0::parts::JsonError;
use meta0::{Base, Digits, Plan, PrefixMapping, Topology};
use serde::de::{DeserializeOwned, Error as _};
use serde_path_to_error::Segment;

use self::not_json::WrongContent;
pub(crate) use self::rows::{ListOptions, Unit};
pub(crate) use self::services::Cluster;
pub(crate) use self::text::FileKind;
use self::text::{Decoder, Pieces, ReadError};
use crate::failure::{Failure, Kind, RejectedName};
use crate::text::words::escaped;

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
    /// Reads a mapping. With a topology, IDs of its services become addresses.
    pub(crate) fn read_mapping(
        &self,
        digits: Digits,
        topology: Option<&Topology>,
    ) -> Result<PrefixMapping, Failure> {
        let plain = self.read_plain_mapping(digits)?;
        self.finish_mapping(plain, digits, topology)
    }

    /// The first half of [`Self::read_mapping`], which needs no services. `None` if the input is
    /// not a regular file, is invalid, or has white space around names.
    pub(crate) fn read_plain_mapping(
        &self,
        digits: Digits,
    ) -> Result<Option<PrefixMapping>, Failure> {
        let mapping = self
            .read_in_pieces(FileKind::MAPPING, |pieces| PrefixMapping::read_json(pieces, digits))?;
        Ok(mapping.filter(|mapping| !is_padded(mapping)))
    }

    /// The second half of [`Self::read_mapping`]. `plain` is the result of the first.
    pub(crate) fn finish_mapping(
        &self,
        plain: Option<PrefixMapping>,
        digits: Digits,
        topology: Option<&Topology>,
    ) -> Result<PrefixMapping, Failure> {
        if let Some(mapping) = plain {
            return Ok(match topology {
                Some(topology) if has_ids(topology) => mapping.resolve(topology),
                _ => mapping,
            });
        }

        let text = self.read(FileKind::MAPPING)?;
        parse_mapping(&text, digits, topology).map_err(|error| match error {
            JsonError::Siblings { .. } => {
                self.failure(&error).hints(sibling_hints(&text, digits, topology))
            }
            _ => self.invalid(FileKind::MAPPING, &text, &error),
        })
    }

    pub(crate) fn read_plan(&self) -> Result<Plan, Failure> {
        let text = self.read(FileKind::PLAN)?;
        Plan::from_json(&text).map_err(|error| self.invalid(FileKind::PLAN, &text, &error))
    }

    /// Like [`Self::read_plan`], but slower and without the text in memory.
    pub(crate) fn read_large_plan(&self) -> Result<Plan, Failure> {
        match self.read_plan_as()? {
            Some(plan) => Ok(plan),
            None => self.read_plan(),
        }
    }

    /// Reads some keys of a plan file, without the text in memory. `None` if they are invalid.
    pub(crate) fn read_plan_as<T: DeserializeOwned>(&self) -> Result<Option<T>, Failure> {
        self.read_in_pieces(FileKind::PLAN, |pieces| {
            serde_json::from_reader(BufReader::new(pieces))
        })
    }

    /// Reads a file that is an object. `Deserialize` alone would also accept an array with the
    /// values of the fields.
    pub(crate) fn read_object<T: DeserializeOwned>(&self, kind: FileKind) -> Result<T, Failure> {
        let text = self.read(kind)?;
        let object = if text.trim_ascii_start().starts_with('[') {
            Err(serde_json::Error::custom("this is an array: expected an object"))
        } else {
            parse_object(&text)
        };
        object.map_err(|error| self.invalid(kind, &text, &error))
    }

    /// Reads a file without having all of it in memory. `None` if this is not a regular file, or if
    /// its content is invalid: the error needs the whole text.
    fn read_in_pieces<T, E>(
        &self,
        kind: FileKind,
        read: impl FnOnce(Pieces) -> Result<T, E>,
    ) -> Result<Option<T>, Failure> {
        if !matches!(self, Self::File(path) if path.is_file()) {
            return Ok(None);
        }
        let decoder = self.open(kind).map_err(|error| self.unreadable(kind, error))?;
        Ok(read(decoder.pieces()).ok())
    }

    fn read(&self, kind: FileKind) -> Result<String, Failure> {
        self.open(kind).and_then(Decoder::read_all).map_err(|error| self.unreadable(kind, error))
    }

    /// The failure for an error in the content.
    fn failure(&self, error: &dyn Error) -> Failure {
        Failure::because(self, error).of_kind(Kind::Input)
    }

    /// The failure for a text that is not of the expected kind. If the text is recognized, the
    /// failure says what it is. Otherwise it has the parser's error.
    fn invalid(&self, kind: FileKind, text: &str, error: &dyn Error) -> Failure {
        match not_json::recognize(text).or_else(|| kind.mistaken_for(text)) {
            Some(mistake) => self.wrong_kind(&mistake, kind),
            None => self.failure(error).hints(kind.source.lines()),
        }
    }

    fn open(&self, kind: FileKind) -> Result<Decoder, ReadError> {
        match self {
            Self::Stdin => Decoder::open(Box::new(io::stdin().lock()), 0, kind),
            Self::Text { text, .. } => Decoder::open(Box::new(Cursor::new(text.clone())), 0, kind),
            Self::File(path) => {
                let file = File::open(path)?;
                let size = file.metadata()?.len();
                Decoder::open(Box::new(file), size, kind)
            }
        }
    }

    /// The failure for a file that is something else.
    fn wrong_kind(&self, mistake: &WrongContent, wanted: FileKind) -> Failure {
        let shown = match mistake.first_line.as_str() {
            // A single bracket doesn't help the user to recognize the file.
            "" | "{" | "[" => String::new(),
            line => format!(" (first line: {line})"),
        };
        Failure::new(format!("{self} {}: expected {}{shown}", mistake.what, wanted.name))
            .of_kind(Kind::Input)
            .hints(mistake.advice.into_iter().chain(wanted.source.lines()))
    }

    fn unreadable(&self, kind: FileKind, error: ReadError) -> Failure {
        let error = match error {
            ReadError::WrongContent(content) => return self.wrong_kind(&content, kind),
            ReadError::Io(error) => error,
        };
        // For a folder, Windows only says that access is denied.
        let is_folder = matches!(self, Self::File(path) if path.is_dir());
        if is_folder || error.kind() == io::ErrorKind::IsADirectory {
            return self.wrong_kind(&WrongContent::new("is a folder", ""), kind);
        }
        let failure =
            Failure::because(format_args!("can't read {self}"), &error).of_kind(Kind::Input);
        if *self == Self::File("-".into()) {
            failure.hint("- is a file name here, not standard input: save the input to a file")
        } else {
            failure.hints(kind.source.lines())
        }
    }
}

fn has_ids(topology: &Topology) -> bool {
    topology.services().iter().any(|service| service.id().is_some())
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

/// The hints for a mapping in which the prefixes of a base have different services. With more
/// digits, these prefixes can be different bases.
fn sibling_hints(text: &str, digits: Digits, topology: Option<&Topology>) -> Vec<String> {
    let mut more_digits = (digits.get() + 1..).map_while(Digits::new);
    let Some(fits) = more_digits.find(|&more| parse_mapping(text, more, topology).is_ok()) else {
        return vec!["dump the mapping again".to_owned()];
    };
    vec![
        format!("--digits {fits} fits the file, if that is ns.meta1_digits of the namespace"),
        "otherwise dump the mapping again".to_owned(),
    ]
}

/// Parses a mapping, without white space around the names of services. The library keeps it, but
/// people who edit a file may add some. With a topology, IDs of its services become addresses.
fn parse_mapping(
    text: &str,
    digits: Digits,
    topology: Option<&Topology>,
) -> Result<PrefixMapping, JsonError> {
    let parse = |text: &str| match topology {
        Some(topology) => {
            PrefixMapping::from_json(text, Digits::MAX)?.resolve(topology).with_digits(digits)
        }
        None => PrefixMapping::from_json(text, digits),
    };
    match parse(text) {
        Ok(mapping) if is_padded(&mapping) => parse(&trimmed(text)),
        // The prefixes of a base may differ only in white space.
        Err(JsonError::Siblings { .. }) => parse(&trimmed(text)),
        result => result,
    }
}

fn is_padded(mapping: &PrefixMapping) -> bool {
    mapping.names().any(|name| name.trim() != name)
}

/// The same JSON without white space around the names.
fn trimmed(text: &str) -> String {
    let mut rows: BTreeMap<String, Vec<String>> = serde_json::from_str(text).unwrap_or_default();
    for name in rows.values_mut().flatten() {
        *name = name.trim().to_owned();
    }
    serde_json::to_string(&rows).unwrap_or_default()
}

/// Parses the bases of an option, in ascending order, without repetitions. Empty names are ignored.
pub(crate) fn bases(option: &str, names: &[String], digits: Digits) -> Result<Vec<Base>, Failure> {
    let mut bases = Vec::new();
    for name in names.iter().filter(|name| !name.is_empty()) {
        let base = Base::parse(name, digits).map_err(|error| {
            let rejected = RejectedName::Base { option: option.to_owned(), name: name.clone() };
            Failure::because(option, &error).caused_by(rejected)
        })?;
        bases.push(base);
    }
    bases.sort();
    bases.dedup();
    Ok(bases)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<String, String> {
        let mapping = parse_mapping(text, Digits::new(3).unwrap(), None);
        mapping.map(|mapping| mapping.to_json()).map_err(|error| error.to_string())
    }

    #[test]
    fn white_space_around_an_address_does_not_count() {
        let clean = read(r#"{"0000": ["a:1", "b:1"]}"#);
        assert!(clean.is_ok());
        for text in [
            r#"{"0000": [" a:1", "b:1\t"]}"#,
            r#"{"0000": ["a:1\n", "b:1"], "0001": ["b:1", "a:1"]}"#,
            "{\"0000\": [\"a:1\", \"\u{A0}b:1\"]}",
        ] {
            assert_eq!(read(text), clean, "{text}");
        }
        let twice = read(r#"{"0000": ["a:1", "a:1 "]}"#).unwrap_err();
        assert!(twice.contains("repeats \"a:1\""), "{twice}");
        let other = read(r#"{"0000": ["a:1"], "0001": ["b:1"]}"#).unwrap_err();
        assert!(other.contains("different services"), "{other}");
    }
}
