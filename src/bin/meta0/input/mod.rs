//! Reads input files. All kinds of files are read in the same way: the text is UTF-8 or UTF-16, has
//! a maximum size, and is JSON. A list of services can also be [`rows`]. If a text is neither, the
//! error says what it is instead.

pub(crate) mod containers;
mod not_json;
mod rows;
mod text;
pub(crate) mod volume;

use std::collections::BTreeMap;
use std::error::Error;
use std::ffi::OsString;
use std::fmt;
use std::fs::File;
use std::io::{self, BufReader, Cursor};
use std::path::PathBuf;

use meta0::parts::{JsonError, ServiceList, ServiceListError};
use meta0::{Base, Digits, Location, MissingLocation, Plan, PrefixMapping, Service, Topology};
use serde::de::{DeserializeOwned, Error as _};
use serde_path_to_error::Segment;

use self::not_json::WrongContent;
use self::rows::RowsError;
pub(crate) use self::text::FileKind;
use self::text::{Decoder, Pieces, ReadError};
use crate::failure::{Failure, Kind, RejectedName};
use crate::text::note::Note;
use crate::text::words::{escaped, first_names, grouped};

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

/// The cluster of a list of services, and further facts about the list.
#[derive(Debug, Clone)]
pub(crate) struct Cluster {
    pub(crate) topology: Topology,
    /// The number of services of other types.
    pub(crate) passed_over: usize,
    /// The number of services without a score.
    pub(crate) without_score: usize,
    /// Whether --location-from-address is given, and has changed no location.
    pub(crate) is_host_option_unused: bool,
    /// The list as JSON, which has the numbers for --weight-from.
    pub(crate) list: String,
    /// A note about names of the rules file that the list lacks.
    pub(crate) obsolete: Option<Note>,
    /// Warnings about the locations of planned services. They come first in a report, since it may
    /// answer another question than the user meant.
    pub(crate) warnings: Vec<Note>,
}

impl Cluster {
    /// A cluster without services, to which planned services can be added.
    pub(crate) fn without_list() -> Self {
        Self {
            topology: Topology::new([]).expect("no services have no conflict"),
            passed_over: 0,
            without_score: 0,
            is_host_option_unused: false,
            list: "[]".to_owned(),
            obsolete: None,
            warnings: Vec::new(),
        }
    }
}

impl Input {
    /// Reads a list of services for a command that doesn't need their locations.
    pub(crate) fn read_topology(&self) -> Result<Topology, Failure> {
        Ok(self.read_cluster(MissingLocation::UseHost)?.topology)
    }

    pub(crate) fn read_cluster(
        &self,
        without_location: MissingLocation,
    ) -> Result<Cluster, Failure> {
        let mut text = self.read(FileKind::SERVICES)?;
        let mut services = meta0::read_services(&text, without_location);
        if let Err(ServiceListError::Syntax { .. }) = services
            && let Some(json) = self.convert_rows(&text)?
        {
            text = json;
            services = meta0::read_services(&text, without_location);
        }
        let services = services.map_err(|error| self.invalid_services(&text, &error))?;
        if services.services().is_empty() {
            return Err(self.without_services(&services));
        }
        let passed_over = services.passed_over();
        let without_score = services.without_score();
        let mut topology = Topology::new(services).map_err(|error| self.failure(&error))?;

        // `--location-from-address` has two effects: it reads bare names as hosts, and it has given
        // the host of its address to each service without a location.
        let mut is_host_option_unused = false;
        if without_location == MissingLocation::UseHost {
            match topology.with_host_locations() {
                Some(on_hosts) => topology = on_hosts,
                None => is_host_option_unused = !topology.services().iter().any(is_at_its_address),
            }
        }
        Ok(Cluster {
            topology,
            passed_over,
            without_score,
            is_host_option_unused,
            list: text,
            obsolete: None,
            warnings: Vec::new(),
        })
    }

    /// The JSON for a table or CSV. `None` if the text is neither.
    fn convert_rows(&self, text: &str) -> Result<Option<String>, Failure> {
        let max_bytes = usize::try_from(FileKind::SERVICES.max_bytes()).unwrap_or(usize::MAX);
        rows::to_json(text, max_bytes).transpose().map_err(|RowsError { line, what, hints }| {
            let failure = Failure::new(format!("{self}, line {} {what}", grouped(line)));
            failure.of_kind(Kind::Input).hints(hints.iter().copied())
        })
    }

    /// The failure for a text that the library rejects as a list of services.
    fn invalid_services(&self, text: &str, error: &ServiceListError) -> Failure {
        let failure = self.failure(error);
        match error {
            ServiceListError::NoLocation { .. } => {
                failure.hint("--location-from-address uses the host of the address instead")
            }
            ServiceListError::NoScores => failure.hints([
                "`openio cluster list meta1 -f json` prints scores if it has no option -c",
                "a list that is written by hand needs no scores if its key or column is \"address\"",
            ]),
            ServiceListError::Weight { text: weight, .. } if weight == "0" => {
                failure.hint("to empty a service, use --drain, or `drained` in a rules file")
            }
            ServiceListError::Score { text: number, .. }
            | ServiceListError::MaxLoad { text: number, .. }
            | ServiceListError::Weight { text: number, .. }
                if number.contains(',') =>
            {
                failure.hint("write the number without a comma: 1,500 can mean 1500 or 1.5")
            }
            ServiceListError::Weight { text: weight, .. } if weight.contains('.') => {
                failure.hint("for decimals, give the key or column another name, and use --weight-from")
            }
            // The file is of the right kind, so it needs no hint on where to get one.
            ServiceListError::Location { .. }
            | ServiceListError::Score { .. }
            | ServiceListError::Up { .. }
            | ServiceListError::MaxLoad { .. }
            | ServiceListError::Weight { .. } => failure,
            _ => self.invalid(FileKind::SERVICES, text, error),
        }
    }

    /// The failure for a valid list that has no meta1 service.
    fn without_services(&self, list: &ServiceList) -> Failure {
        if list.passed_over() == 0 {
            let failure = Failure::new(format!("{self} has no services"));
            return failure.of_kind(Kind::Input).hints(FileKind::SERVICES.source.lines());
        }
        let others: Vec<_> =
            list.other_types().map(|(name, count)| format!("{count} {name}")).collect();
        Failure::new(format!("{self} has no meta1 services, only others: {}", first_names(others)))
            .of_kind(Kind::Input)
            .hint("`openio cluster list meta1 -f json` lists the meta1 services")
    }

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
        match self.read_in_pieces(FileKind::PLAN, Plan::read_json)? {
            Some(plan) => Ok(plan),
            None => self.read_plan_and_text().map(|(plan, _)| plan),
        }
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

    /// Reads a plan file, and also returns its text, which has the steps.
    pub(crate) fn read_plan_and_text(&self) -> Result<(Plan, String), Failure> {
        let text = self.read(FileKind::PLAN)?;
        let plan =
            Plan::from_json(&text).map_err(|error| self.invalid(FileKind::PLAN, &text, &error))?;
        Ok((plan, text))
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
        if error.kind() == io::ErrorKind::IsADirectory {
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

/// Whether the location of a service is the host of its address.
fn is_at_its_address(service: &Service) -> bool {
    *service.location() == Location::of_host(service.address())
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
        Some(topology) => PrefixMapping::from_json_resolved(text, digits, topology),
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
