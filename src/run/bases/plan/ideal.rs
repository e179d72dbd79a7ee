//! A simulated namespace where all goes well. Nothing fails, and no service starts or stops.

use std::collections::BTreeMap;

use super::agenda::Agenda;
use crate::cluster::Base;
use crate::mapping::PrefixMapping;
use crate::plan::course::{Course, Peers, has_quorum};
use crate::proxy::status::{NO_BASE, NO_CONTAINER, OK, REFUSED, SLAVE};
use crate::proxy::{
    AdminRequest, Answer, Fetch, History, KEPT_KEY, PEERS_KEY, PeerAnswer, RECEIVER_KEY, Request,
};
use crate::run::bases::meta0::VERSION_KEY;

/// The name of the only meta0 service.
const META0: &str = "meta0";

/// Answers the requests of a run.
pub(super) struct IdealNamespace {
    pub(super) mapping: PrefixMapping,
    pub(super) down: Peers,
    /// The properties of meta0.
    meta0: BTreeMap<String, String>,
    /// Tells which services have a file of a base before its job, and after the plan.
    agenda: Agenda,
    /// The bases that a job has touched and may touch again.
    bases: BTreeMap<Base, Database>,
}

impl IdealNamespace {
    pub(super) fn new(agenda: Agenda, mapping: PrefixMapping, down: Peers) -> Self {
        let meta0 = [(VERSION_KEY.to_owned(), "1".to_owned())].into();
        Self { mapping, down, meta0, agenda, bases: BTreeMap::new() }
    }

    pub(super) fn answer(&mut self, request: &Request) -> Answer {
        match request {
            Request::List { .. } => Answer::Mapping(self.mapping.clone()),
            Request::Meta0Services => Answer::Addresses(vec![META0.to_owned()]),
            Request::Admin(AdminRequest::ServiceGetLiveConfig { .. }) => {
                Answer::Properties(BTreeMap::new())
            }
            Request::Admin(request) => self.answer_for_meta0(request),
            Request::Link { rows } => self.link(rows),
            Request::Load { base, .. } => self.load(*base),
            _ => match request.base() {
                Some(base) => self.answer_for_base(base, request),
                None => Answer::Done,
            },
        }
    }

    fn answer_for_meta0(&mut self, request: &AdminRequest) -> Answer {
        match request {
            AdminRequest::ElectionStatus(_) => Answer::Roles {
                masters: vec![META0.to_owned()],
                slaves: Vec::new(),
                peers: BTreeMap::new(),
            },
            AdminRequest::SetProperties { system, .. } => {
                self.meta0.extend(system.clone());
                self.meta0.retain(|_, value| !value.is_empty());
                Answer::Done
            }
            _ => Answer::DatabaseProperties { user: BTreeMap::new(), system: self.meta0.clone() },
        }
    }

    fn link(&mut self, rows: &PrefixMapping) -> Answer {
        let new_rows = rows.iter().filter(|(_, row)| row.len() > 0);
        match self.mapping.try_extend(new_rows) {
            Ok(()) => Answer::Done,
            Err(error) => Answer::none(error),
        }
    }

    fn load(&mut self, base: Base) -> Answer {
        if let Some(database) = self.bases.get_mut(&base) {
            database.fetch = Fetch::Earlier;
        }
        Answer::Error { status: NO_CONTAINER, message: String::new() }
    }

    fn answer_for_base(&mut self, base: Base, request: &Request) -> Answer {
        let row: Peers = self.mapping.services_of(base).map(str::to_owned).collect();
        let database =
            self.bases.entry(base).or_insert_with(|| Database::new(&self.agenda, base, &row));
        if let Request::Has { services, .. } = request
            && services.is_empty()
        {
            return database.files_of_row(&row, &self.down);
        }
        if let Request::Properties { .. } = request {
            return database.properties();
        }
        let answer = database.answer(request, &row, &self.down);
        let may_end_job = matches!(request, Request::Announce { .. } | Request::Has { .. });
        if may_end_job && database.is_finished(&row) {
            self.bases.remove(&base);
        }
        answer
    }
}

/// All copies of a base.
struct Database {
    /// The services that have a file.
    files: Peers,
    /// The peers that the files store.
    stored: Peers,
    /// The value of [`KEPT_KEY`].
    kept: String,
    /// The value of [`RECEIVER_KEY`].
    receiver: String,
    /// The services after the plan.
    last: Peers,
    version: u32,
    /// The peers of its election, if it has one.
    election: Option<Peers>,
    /// The services that have joined the election, the oldest first.
    queue: Vec<String>,
    /// The latest fetch of the receiver. A load makes it fetch before the source is elected.
    fetch: Fetch,
}

impl Database {
    fn new(agenda: &Agenda, base: Base, row: &Peers) -> Self {
        let course = agenda.courses.get(base);
        Self {
            files: first_files(agenda, base, &course, row),
            stored: row.clone(),
            kept: String::new(),
            receiver: String::new(),
            last: course.last().clone(),
            version: 1,
            election: None,
            queue: Vec::new(),
            fetch: Fetch::FromMaster,
        }
    }

    /// Whether the base has its last row, and no trace of a change.
    fn is_finished(&self, row: &Peers) -> bool {
        let has_last_row = *row == self.last && self.stored == *row && self.files == *row;
        let has_no_property = self.receiver.is_empty() && self.kept.is_empty();
        has_last_row && has_no_property && self.election.is_some()
    }

    /// The answer to a `Has` that names no service.
    fn files_of_row(&self, row: &Peers, down: &Peers) -> Answer {
        let mut peers = BTreeMap::new();
        for service in row {
            let status = if down.contains(service) {
                REFUSED
            } else if self.files.contains(service) {
                OK
            } else {
                NO_BASE
            };
            peers.insert(service.clone(), PeerAnswer::new(status, String::new()));
        }
        Answer::Peers(peers)
    }

    fn answer(&mut self, request: &Request, row: &Peers, down: &Peers) -> Answer {
        self.apply(request, row, down);
        if request.services().is_empty() {
            return Answer::Done;
        }
        let mut peers = BTreeMap::new();
        for service in request.services() {
            if !down.contains(service) {
                peers.insert(service.clone(), self.answer_of(service, request, down));
            }
        }
        Answer::Peers(peers)
    }

    fn properties(&self) -> Answer {
        let peers: Vec<&str> = self.stored.iter().map(String::as_str).collect();
        Answer::Properties(BTreeMap::from([
            (PEERS_KEY.to_owned(), peers.join(",")),
            (KEPT_KEY.to_owned(), self.kept.clone()),
            (RECEIVER_KEY.to_owned(), self.receiver.clone()),
            ("version:main.admin".to_owned(), self.version.to_string()),
        ]))
    }

    /// Makes the changes that a request causes.
    fn apply(&mut self, request: &Request, row: &Peers, down: &Peers) {
        match request {
            Request::SetPeers { peers, kept, .. } => {
                self.stored = peers.iter().cloned().collect();
                if let Some(kept) = kept {
                    self.kept = kept.join(",");
                }
            }
            Request::SetFinalPeers { peers, receiver, .. } => {
                self.stored = peers.iter().cloned().collect();
                self.receiver.clone_from(receiver);
            }
            Request::Announce { receiver, .. } => self.receiver.clone_from(receiver),
            Request::Vacuum { .. } => self.version += 1,
            Request::Copy { to, .. } | Request::Fetch { service: to, .. } => {
                self.files.insert(to.clone());
                self.fetch = Fetch::FromMaster;
            }
            Request::Remove { service, .. } => {
                self.files.remove(service);
            }
            Request::Leave { services, .. } => {
                self.election = None;
                self.queue.retain(|service| !services.contains(service));
            }
            Request::Status { services, .. } => {
                if self.election.is_none() {
                    self.begin_election(row, down);
                }
                self.join(services);
            }
            _ => {}
        }
    }

    /// An election creates the file on the services that lack it.
    fn begin_election(&mut self, row: &Peers, down: &Peers) {
        let starts_empty = self.stored.is_disjoint(row) && self.files.is_disjoint(row);
        if starts_empty {
            self.stored.clone_from(row);
        }
        let stored_can_elect = has_quorum(&self.stored, |service| !down.contains(service));
        let peers = if stored_can_elect { &self.stored } else { row };
        self.election = Some(peers.clone());
        self.files.extend(row.iter().cloned());
    }

    /// Adds services to the queue of the election. The services that stay after the plan come first.
    fn join(&mut self, services: &[String]) {
        let joining = services.iter().filter(|service| !self.queue.contains(service)).cloned();
        let (staying, leaving): (Vec<_>, Vec<_>) =
            joining.partition(|service| self.last.contains(service));
        self.queue.extend(staying);
        self.queue.extend(leaving);
    }

    /// The first peer in the queue that is up.
    fn master(&self, down: &Peers) -> Option<&String> {
        let peers = self.election.as_ref()?;
        self.queue.iter().find(|service| peers.contains(*service) && !down.contains(*service))
    }

    /// What one service that is up answers to a request.
    fn answer_of(&self, service: &String, request: &Request, down: &Peers) -> PeerAnswer {
        let mut answer = PeerAnswer::new(OK, String::new());
        let master = self.master(down);
        match request {
            Request::Has { .. } if !self.files.contains(service) => answer.status = NO_BASE,
            Request::Status { .. } if master != Some(service) => {
                answer.status = SLAVE;
                answer.message = master.cloned().unwrap_or_default();
            }
            Request::Election { .. } => {
                if let Some(peers) = &self.election
                    && peers.contains(service)
                {
                    answer.election = Some(peers.iter().cloned().collect());
                }
            }
            _ => {}
        }
        let fetch = if *service == self.receiver { self.fetch } else { Fetch::Never };
        answer.history = History { fetch, ..History::default() };
        answer
    }
}

/// The services that have a file of a base when its job begins.
fn first_files(agenda: &Agenda, base: Base, course: &Course, row: &Peers) -> Peers {
    let first_row = &course.rows[0];
    if first_row.is_empty() {
        return Peers::new();
    }
    if !course.has_copies {
        // The services only get new addresses.
        return course.last().clone();
    }
    if agenda.is_back && agenda.starts_empty(base) {
        let with_old_copies = &course.services() - first_row;
        return row | &with_old_copies;
    }
    row.clone()
}
