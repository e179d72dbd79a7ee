//! The cluster of a command.

use meta0::input::{ListOptions, Unit};
use meta0::review::Drawback;
use meta0::{Location, MissingLocation, Service, Topology};

use super::confirm::REGISTER_AGAIN;
use crate::cluster::planned::Added;
use crate::cluster::topology::{find_service, takes_replicas};
use crate::cluster::warnings::location_warnings;
use crate::failure::Failure;
use crate::input::{ANY_LOCATIONS, Input, READING};
use crate::live::States;
use crate::text::note::{About, Note};
use crate::text::words::{agree, first_names};

/// The subject of the fact about the unit of the sizes.
const UNIT: About = About::Other("weights");

/// The cluster of a list of services, and further facts about the list.
#[derive(Debug, Clone)]
pub(crate) struct Cluster {
    /// The services as they are listed. A setup has them with the values of the rules.
    pub(crate) topology: Topology,
    /// What was skipped or ignored in the list. Every report has these notes.
    pub(crate) notes: Vec<Note>,
    /// Whether --location-from-address is given, and has changed no location.
    pub(crate) is_host_option_unused: bool,
    /// The column or tag with the sizes, or the words for those of the rules.
    pub(crate) weight_source: Option<String>,
    /// The sources of the weights that count, if sizes are among them.
    pub(crate) weight_credit: Option<String>,
    /// The keys of the list that are named like sizes, and give no weights.
    pub(crate) ignored_size_keys: Vec<String>,
    /// The columns of the list that have different sizes, and are not its weights.
    pub(crate) size_columns: Vec<String>,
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
            weight_source: None,
            weight_credit: None,
            ignored_size_keys: Vec::new(),
            size_columns: Vec::new(),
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
    /// Reads a list of services for a command that needs neither their locations nor their sizes. Also
    /// returns the notes about the list.
    pub(crate) fn read_topology(
        &self,
        states: Option<&States>,
    ) -> Result<(Topology, Vec<Note>), Failure> {
        let (topology, notes) = self.read_with_sizes(states)?;
        Ok((topology.without_sizes(), notes))
    }

    /// The same, but the services keep the sizes that the list has.
    pub(crate) fn read_with_sizes(
        &self,
        states: Option<&States>,
    ) -> Result<(Topology, Vec<Note>), Failure> {
        let mut cluster = self.read_cluster(ANY_LOCATIONS, states)?;
        cluster.notes.retain(|note| note.about != UNIT && note.about != About::Other(READING));
        Ok((cluster.topology, cluster.notes))
    }

    /// `states` is the list of a namespace, if this says what is down or locked.
    pub(crate) fn read_cluster(
        &self,
        options: ListOptions<'_>,
        states: Option<&States>,
    ) -> Result<Cluster, Failure> {
        let (services, mut facts) = self.read_list(options)?;
        let weight_source = services.size_key().map(str::to_owned);
        let ignored_size_keys = services.ignored_size_keys().to_vec();
        let weights = if services.weights_among_sizes() > 0 { " and weight" } else { "" };
        let mut topology = Topology::new(services).map_err(|error| self.failure(&error))?;
        if facts.has_skipped_rows {
            topology = topology.with_skipped_rows();
        }
        if let Some(unit) = topology.weight_unit()
            && weight_source.as_deref().and_then(Unit::in_name) != Some(unit)
        {
            facts.notes.push(Note::fact(UNIT, format!("the unit of --weight is {}", unit.name())));
        }
        if let Some(states) = states {
            let (mut current, _) = states.list.read_topology(None)?;
            facts.notes.extend(self.open_again_note(&topology, &current));
            let unregistered = states.unregistered(&topology, &current);
            if !unregistered.is_empty() {
                // As without the file, such a service is unknown. It is up, so the guards refuse to empty it.
                facts.notes.push(unregistered_note(&unregistered));
                let gone: Vec<_> =
                    unregistered.iter().filter_map(|it| topology.find(it.address())).collect();
                topology = topology.without(&gone);
                let up =
                    unregistered.iter().map(|it| Service::new(it.address(), it.location().clone()));
                current = Topology::new(current.services().iter().cloned().chain(up))
                    .map_err(|error| self.failure(&error))?;
            }
            topology = topology.with_states_of(&current).map_err(|error| self.failure(&error))?;
        }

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
            weight_source: weight_source.map(|key| key + weights),
            ignored_size_keys,
            size_columns: facts.size_columns,
            ..Cluster::without_list()
        })
    }

    /// A note about the services that only this list has as down or locked.
    fn open_again_note(&self, listed: &Topology, current: &Topology) -> Option<Note> {
        let closed = listed.services().iter().filter(|service| !takes_replicas(service));
        let is_open = |name: &&str| find_service(current, name).is_some_and(takes_replicas);
        let names: Vec<_> = closed.map(Service::address).filter(is_open).collect();
        if names.is_empty() {
            return None;
        }
        let subject = agree(names.len(), "service is", "services are");
        let text = format!(
            "{subject} available in the namespace, but not in {self}: {}",
            first_names(&names)
        );
        let hint = "the namespace counts. To overrule it, use --down, --drain or --hold";
        Some(Note::with_hint("list", text, hint))
    }
}

/// Whether the location of a service is the host of its address.
fn is_at_its_address(service: &Service) -> bool {
    *service.location() == Location::of_host(service.address())
}

/// The warning about the services of a file that answer, although the conscience lacks them.
fn unregistered_note(services: &[Service]) -> Note {
    let subject =
        agree(services.len(), "service of the file answers", "services of the file answer");
    let names = first_names(services.iter().map(Service::address));
    Note::with_hint("list", format!("{subject}, but the conscience lacks {names}"), REGISTER_AGAIN)
        .warning()
}
