//! Reads a list of services, as JSON or as [`rows`].

use std::collections::BTreeMap;

use meta0::parts::{InputError, ServiceList, ServiceListError};
use meta0::review::Drawback;
use meta0::{Location, MissingLocation, Service, Topology};
use serde::Deserialize;
use serde_json::value::RawValue;

use super::rows::{self, BareSize, List, ListOptions, RowsError, Unit};
use super::{FileKind, Input};
use crate::cluster::planned::Added;
use crate::cluster::warnings::location_warnings;
use crate::failure::{Failure, Kind};
use crate::text::note::Note;
use crate::text::words::{first_names, grouped, plural};

/// The cluster of a list of services, and further facts about the list.
#[derive(Debug, Clone)]
pub(crate) struct Cluster {
    pub(crate) topology: Topology,
    /// What was skipped or ignored in the list. Every report has these notes.
    pub(crate) notes: Vec<Note>,
    /// Whether --location-from-address is given, and has changed no location.
    pub(crate) is_host_option_unused: bool,
    /// The list as JSON, which has the numbers for --weight-from.
    pub(crate) list: String,
    /// The column with the sizes, if they are the weights by default.
    pub(crate) size_key: Option<String>,
    /// The columns of the list that have different sizes with units.
    pub(crate) size_columns: Vec<String>,
    /// The unit of the column of --weight-from, if it has sizes with units.
    pub(crate) unit: Option<Unit>,
    /// A number that lacks the unit which the others in this column have.
    pub(crate) bare_weight: Option<BareSize>,
    /// The services with the sizes of the list and the rules file, if --weight may resize some.
    pub(crate) unresized: Option<Topology>,
    /// A note about names of the rules file that the list lacks.
    pub(crate) obsolete: Option<Note>,
    /// The patterns of the planned services.
    pub(crate) added: Vec<Added>,
    /// For a question: what looks like a mistake in its input.
    pub(crate) warnings: Vec<Note>,
}

impl Cluster {
    /// A cluster without services, to which planned services can be added.
    pub(crate) fn without_list() -> Self {
        Self {
            topology: Topology::new([]).expect("no services have no conflict"),
            notes: Vec::new(),
            is_host_option_unused: false,
            list: "[]".to_owned(),
            size_key: None,
            size_columns: Vec::new(),
            unit: None,
            bare_weight: None,
            unresized: None,
            obsolete: None,
            added: Vec::new(),
            warnings: Vec::new(),
        }
    }

    /// An error about the weights of the list, with its cause in the list. A number without a unit could have any, so
    /// no size of its column is converted, and the library rejects the first valid one.
    pub(crate) fn with_cause(&self, mut error: InputError) -> InputError {
        if let Some(BareSize { line, cell }) = &self.bare_weight {
            let line = grouped(*line);
            error.reason =
                format!("line {line} of the list has {cell} without a unit, unlike other lines");
            error.hint =
                Some("write the size of this disk with its unit, even if it is down".into());
        }
        error
    }

    /// The notes for those `drawbacks` that are about the locations of this cluster.
    pub(crate) fn location_warnings(&self, drawbacks: &[Drawback]) -> Vec<Note> {
        location_warnings(drawbacks, &self.topology, &self.added)
    }
}

impl Input {
    /// Reads a list of services for a command that doesn't need their locations. Also returns the
    /// notes about the list.
    pub(crate) fn read_topology(&self) -> Result<(Topology, Vec<Note>), Failure> {
        let options = ListOptions {
            without_location: MissingLocation::UseHost,
            weight_from: None,
            uses_sizes: false,
        };
        let cluster = self.read_cluster(options)?;
        Ok((cluster.topology, cluster.notes))
    }

    /// The addresses in a list of the conscience, each with whether the list calls it up. The
    /// locations can be invalid.
    pub(crate) fn read_states(&self) -> Result<BTreeMap<String, bool>, Failure> {
        #[derive(Deserialize)]
        struct Entry<'a> {
            addr: String,
            #[serde(borrow)]
            tags: Option<&'a RawValue>,
        }
        #[derive(Deserialize)]
        struct Tags {
            #[serde(rename = "tag.up")]
            is_up: bool,
        }

        let text = self.read(FileKind::SERVICES)?;
        let entries: Vec<Entry<'_>> =
            serde_json::from_str(&text).map_err(|error| self.failure(&error))?;
        let is_up = |tags| Tags::deserialize(tags).map_or(true, |tags| tags.is_up);
        Ok(entries.into_iter().map(|entry| (entry.addr, entry.tags.is_none_or(is_up))).collect())
    }

    pub(crate) fn read_cluster(&self, options: ListOptions<'_>) -> Result<Cluster, Failure> {
        let ListOptions { without_location, .. } = options;
        let mut list = List { json: self.read(FileKind::SERVICES)?, ..List::default() };
        let mut services = meta0::read_services(&list.json, without_location);
        let size_key = |services: &Result<ServiceList, _>| {
            let is_wanted = options.uses_sizes && options.weight_from.is_none();
            services.as_ref().ok()?.size_key().filter(|_| is_wanted).map(str::to_owned)
        };
        if let Err(ServiceListError::Syntax { .. }) = services
            && let Some(mut rows) = self.read_rows(&list.json, options)?
        {
            services = meta0::read_services(&rows.json, without_location);
            // The cells of a column that is used are read more strictly, and with their units.
            if let Some(key) = size_key(&services) {
                let options = ListOptions { weight_from: Some(&key), ..options };
                rows = self.read_rows(&list.json, options)?.unwrap_or(rows);
            }
            list = rows;
        }
        let size_key = size_key(&services);
        let services = services.map_err(|error| self.invalid_services(&list, &error))?;
        if services.services().is_empty() {
            return Err(self.without_services(&services, &list.notes));
        }
        list.notes.extend(list_notes(&services));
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
            notes: list.notes,
            is_host_option_unused,
            list: list.json,
            size_key,
            size_columns: list.size_columns,
            unit: list.unit,
            bare_weight: list.bare_weight,
            unresized: None,
            obsolete: None,
            added: Vec::new(),
            warnings: Vec::new(),
        })
    }

    /// `None` if the text is neither a table nor CSV.
    fn read_rows(&self, text: &str, options: ListOptions<'_>) -> Result<Option<List>, Failure> {
        let max_bytes = usize::try_from(FileKind::SERVICES.max_bytes()).unwrap_or(usize::MAX);
        rows::read(text, options, max_bytes).map_err(|RowsError { line, what, hints }| {
            let failure = Failure::new(format!("{self}, line {} {what}", grouped(line)));
            failure.of_kind(Kind::Input).hints(hints)
        })
    }

    /// The failure for a text that the library rejects as a list of services.
    fn invalid_services(&self, list: &List, error: &ServiceListError) -> Failure {
        let line = address_in(error).and_then(|address| list.lines.get(address));
        let failure = match line {
            Some(&line) => {
                let place = format!("{self}, line {}", grouped(line));
                Failure::because(place, error).of_kind(Kind::Input)
            }
            None => self.failure(error),
        };
        match error {
            ServiceListError::TooManyServices => {
                failure.hint("list only the meta1 services of one namespace")
            }
            ServiceListError::NoLocation { .. } if line.is_some() => failure.hints([
                "give it in a column named location, or in columns named site, rack and host",
                "--location-from-address uses the host of the address instead",
            ]),
            ServiceListError::NoLocation { .. } => {
                failure.hint("--location-from-address uses the host of the address instead")
            }
            ServiceListError::NoScores => failure.hints([
                "`openio cluster list meta1 -f json` prints scores if it has no option -c",
                "a list needs no scores if its key or column is \"address\"",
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
            ServiceListError::Weight { text: weight, .. } if weight.contains('.') => failure
                .hint("for decimals, give the key or column another name, and use --weight-from"),
            // The file is of the right kind, so it needs no hint on where to get one.
            _ if address_in(error).is_some() => failure,
            _ => self.invalid(FileKind::SERVICES, &list.json, error),
        }
    }

    /// The failure for a valid list that has no meta1 service.
    fn without_services(&self, list: &ServiceList, notes: &[Note]) -> Failure {
        if list.passed_over() == 0 {
            let cause = notes.first().map(|note| format!(": {}", note.text)).unwrap_or_default();
            let failure = Failure::new(format!("{self} has no services{cause}"));
            return failure.of_kind(Kind::Input).hints(FileKind::SERVICES.source.lines());
        }
        Failure::new(format!("{self} has no meta1 services, only others: {}", other_types(list)))
            .of_kind(Kind::Input)
            .hints([
                "if the column or key type means something else, such as a model, rename it",
                "otherwise `openio cluster list meta1 -f json` lists the meta1 services",
            ])
    }
}

/// Whether the location of a service is the host of its address.
fn is_at_its_address(service: &Service) -> bool {
    *service.location() == Location::of_host(service.address())
}

/// The notes about the services of a list that get no replicas because of what it says or lacks.
fn list_notes(list: &ServiceList) -> Vec<Note> {
    let mut notes = Vec::new();
    if list.without_score() > 0 {
        let services = plural(list.without_score(), "service");
        notes.push(Note::new("list", format!("{services} without a score, which counts as 0")));
    }
    if list.passed_over() > 0 {
        let services = plural(list.passed_over(), "service");
        let text = format!("{services} of other types in the list, ignored: {}", other_types(list));
        notes.push(Note::new("list", text));
    }
    notes
}

fn other_types(list: &ServiceList) -> String {
    first_names(list.other_types().map(|(name, count)| format!("{count} {name}")))
}

/// The address of the service that an error is about.
fn address_in(error: &ServiceListError) -> Option<&String> {
    match error {
        ServiceListError::NoLocation { address }
        | ServiceListError::Location { address, .. }
        | ServiceListError::Score { address, .. }
        | ServiceListError::Up { address, .. }
        | ServiceListError::PutLocked { address, .. }
        | ServiceListError::MaxLoad { address, .. }
        | ServiceListError::Weight { address, .. } => Some(address),
        _ => None,
    }
}
