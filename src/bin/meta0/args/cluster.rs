//! The cluster of a command.

use meta0::review::Drawback;
use meta0::{Location, MissingLocation, Service, Topology};

use crate::cluster::planned::Added;
use crate::cluster::warnings::location_warnings;
use crate::failure::Failure;
use crate::input::{ANY_LOCATIONS, Input, List, ListOptions, Listed, Unit};
use crate::text::note::Note;

/// The cluster of a list of services, and further facts about the list.
#[derive(Debug, Clone)]
pub(crate) struct Cluster {
    pub(crate) topology: Topology,
    /// What was skipped or ignored in the list. Every report has these notes.
    pub(crate) notes: Vec<Note>,
    /// Whether --location-from-address is given, and has changed no location.
    pub(crate) is_host_option_unused: bool,
    pub(crate) list: List,
    /// The column with the sizes, if they are the weights by default.
    pub(crate) size_key: Option<String>,
    /// The columns of the list that have different sizes, and are not its weights.
    pub(crate) size_columns: Vec<String>,
    /// The unit of the column of --weight-from, if it has sizes with units.
    pub(crate) unit: Option<Unit>,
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
            list: List::Json("[]".to_owned()),
            size_key: None,
            size_columns: Vec::new(),
            unit: None,
            unresized: None,
            obsolete: None,
            added: Vec::new(),
            warnings: Vec::new(),
        }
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
        let cluster = self.read_cluster(ANY_LOCATIONS)?;
        Ok((cluster.topology, cluster.notes))
    }

    pub(crate) fn read_cluster(&self, options: ListOptions<'_>) -> Result<Cluster, Failure> {
        let Listed { services, list, size_key, facts } = self.read_list(options)?;
        let mut topology = Topology::new(services).map_err(|error| self.failure(&error))?;

        // `--location-from-address` has two effects: it reads bare names as hosts, and it has given
        // the host of its address to each service without a location.
        let mut is_host_option_unused = false;
        if options.without_location == MissingLocation::UseHost {
            match topology.with_host_locations() {
                Some(on_hosts) => topology = on_hosts,
                None => is_host_option_unused = !topology.services().iter().any(is_at_its_address),
            }
        }
        Ok(Cluster {
            topology,
            notes: facts.notes,
            is_host_option_unused,
            list,
            size_key,
            size_columns: facts.size_columns,
            unit: facts.unit,
            ..Cluster::without_list()
        })
    }
}

/// Whether the location of a service is the host of its address.
fn is_at_its_address(service: &Service) -> bool {
    *service.location() == Location::of_host(service.address())
}
