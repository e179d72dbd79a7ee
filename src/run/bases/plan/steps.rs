//! The steps of a plan: the requests of a run on a namespace where all goes well.

use std::collections::BTreeMap;
use std::time::Duration;

use super::agenda::Agenda;
use super::batches;
use crate::cluster::{Base, Level, Topology};
use crate::mapping::PrefixMapping;
use crate::plan::{ApplyError, Courses, Peers, Plan, PlanFileError, has_quorum};
use crate::proxy::status::{NO_BASE, NO_CONTAINER, OK, REFUSED, SLAVE};
use crate::proxy::{
    AdminRequest, Answer, Fetch, History, KEPT_KEY, PEERS_KEY, PeerAnswer, RECEIVER_KEY, Request,
    Step, percent_encode,
};
use crate::run::bases::meta0::VERSION_KEY;
use crate::run::bases::state::Bases;
use crate::run::engine::Machine;
use crate::run::options::RunOptions;

impl Plan {
    /// Returns the requests that a [`Run`](crate::Run) sends after its checks, if all goes well and every base
    /// is in use. Its options are the defaults, with the [sites](RunOptions::sites) of `topology`.
    ///
    /// They are for review. **Don't send them as a list:** a run decides by the answers whether it
    /// may drop a peer or remove a file. Without that, a service that restarts can lose writes.
    ///
    /// `topology` tells which services are up *today*. A service that it doesn't have counts as
    /// down. The bases of [`Plan::bases_without_steps`] are left out. Services are named by their
    /// address, and the first one of a base that is up and stays stands for its first master.
    ///
    /// A move has about 30 steps. They are made on demand.
    ///
    /// # Errors
    ///
    /// [`ApplyError`] when the plan was made for another mapping.
    ///
    /// # Examples
    ///
    /// ```
    /// use meta0::plans::WithoutSteps;
    /// use meta0::proxy::{Step, StepKind};
    /// use meta0::{Digits, PrefixMapping, Service, Topology};
    ///
    /// let service = |name: &str| Service::new(name, format!("host-{name}.d0").parse().unwrap());
    /// let cluster = Topology::new(["a", "b", "c", "d"].map(service))?;
    /// let old = PrefixMapping::from_json(r#"{"00AF": ["a", "b", "c"]}"#, Digits::MAX)?;
    /// let new = PrefixMapping::from_json(r#"{"00AF": ["b", "c", "d"]}"#, Digits::MAX)?;
    ///
    /// let plan = old.diff(&new)?;
    /// let steps: Vec<_> = plan.steps(&old, &cluster, "NS")?.collect();
    /// assert!(steps.iter().filter_map(Step::body).eq([
    ///     r#"{"system":{"sys.meta0.copy":"d"}}"#,
    ///     r#"{"from":"a","to":"d"}"#,
    ///     r#"{"system":{"sys.peers":"a,b,c,d"}}"#,
    ///     r#"{"00AF":["a","b","c","d"]}"#,
    ///     r#"{"system":{"sys.meta0.copy":"","sys.peers":"b,c,d"}}"#,
    ///     r#"{"00AF":["b","c","d"]}"#,
    /// ]));
    /// let copy = steps.iter().find(|step| step.kind() == StepKind::Copy).ok_or("no copy")?;
    /// assert_eq!(copy.route(), "/v3.0/NS/admin/copy");
    /// assert_eq!(copy.alternatives(), ["b", "c"]);
    ///
    /// // While `d` is down, the base can't change.
    /// let (base, reason) = &plan.bases_without_steps(&old, &cluster.with_up("d", false)?)?[0];
    /// assert_eq!(base.to_string(), "00AF");
    /// assert_eq!(*reason, WithoutSteps::Down { service: "d".to_owned() });
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn steps<'a>(
        &'a self,
        mapping: &'a PrefixMapping,
        topology: &'a Topology,
        namespace: &str,
    ) -> Result<impl Iterator<Item = Step> + use<'a>, ApplyError> {
        self.rehearse(mapping, topology, Some(topology), percent_encode(namespace))
    }

    /// Checks that the steps in a plan file are those of [`Plan::steps`] for a mapping and the
    /// current services. Returns their number, which is 0 for a file without steps.
    ///
    /// Steps depend on which services are up. After a change, write new ones with
    /// [`Plan::write_json_with_steps`]. The steps of a run that doesn't know the
    /// [sites](RunOptions::sites) are accepted too.
    ///
    /// `text` must be accepted by [`Plan::from_json`]. If it ends without steps, it is not read again.
    ///
    /// # Errors
    ///
    /// [`PlanFileError`] for the first step that differs, with its path and byte offset; if the text
    /// has no key for steps; if the plan was made for another mapping; and for the steps of earlier
    /// releases ([`PlanFileError::has_outdated_steps`]).
    ///
    /// # Examples
    ///
    /// ```
    /// # use meta0::{Digits, PrefixMapping, Service, Topology};
    /// # let topology = Topology::new([
    /// #     Service::new("a", "h1.d".parse()?),
    /// #     Service::new("b", "h2.d".parse()?),
    /// # ])?;
    /// # let mut old = PrefixMapping::new(Digits::MAX);
    /// # let base = old.digits().base(0xAF).ok_or("no such base")?;
    /// # old.assign_services(base, ["a"])?;
    /// # let mut new = old.clone();
    /// # new.assign_services(base, ["b"])?;
    /// let plan = old.diff(&new)?;
    /// let mut file = Vec::new();
    /// plan.write_json_with_steps(&mut file, plan.steps(&old, &topology, "OPENIO")?)?;
    /// assert!(plan.verify_steps(&file, &old, &topology)? > 20);
    ///
    /// let forged = String::from_utf8(file)?.replace(r#"\"to\":\"b\""#, r#"\"to\":\"c\""#);
    /// let error = plan.verify_steps(&forged, &old, &topology).unwrap_err();
    /// assert_eq!(error.path(), "steps[7].body");
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn verify_steps(
        &self,
        text: impl AsRef<[u8]>,
        mapping: &PrefixMapping,
        topology: &Topology,
    ) -> Result<usize, PlanFileError> {
        let compare = |sites| {
            Self::compare_steps(text.as_ref(), |name| self.rehearse(mapping, topology, sites, name))
        };
        compare(Some(topology)).or_else(|error| {
            let has_sites = topology.domains(Level::Site).len() > 1;
            has_sites.then(|| compare(None).ok()).flatten().ok_or(error)
        })
    }

    /// `namespace` is percent-encoded.
    fn rehearse(
        &self,
        mapping: &PrefixMapping,
        topology: &Topology,
        sites: Option<&Topology>,
        namespace: String,
    ) -> Result<Rehearsal, ApplyError> {
        let left_out = self.bases_without_steps(mapping, topology)?;
        let mapping = self.accept(mapping)?.into_owned();
        let down = self.down_in(&mapping, topology);
        let plan = self.clone().starting_on(&mapping, topology);
        let mut agenda =
            Agenda::whole(Courses::starting_at(plan, mapping.clone()).with_senders(&down, sites));
        agenda.left_out = left_out.into_iter().map(|(base, _)| base).collect();
        Ok(Rehearsal::new(agenda, &RunOptions::new(""), namespace, mapping, down))
    }
}

/// A run, and a namespace that answers it. Nothing fails, and no service starts or stops.
pub(super) struct Rehearsal {
    run: Machine<Bases>,
    now: Duration,
    /// Percent-encoded.
    namespace: String,
    mapping: PrefixMapping,
    /// The properties of meta0.
    meta0: BTreeMap<String, String>,
    down: Peers,
    /// The plan, whose services have no files to begin with, unless they only get new addresses.
    agenda: Agenda,
    /// The bases that a job has touched and may touch again.
    bases: BTreeMap<Base, Database>,
    /// The base of the latest step, and the latest wave.
    latest: Option<Base>,
    wave: usize,
    has_begun: bool,
}

/// All copies of a base.
struct Database {
    files: Peers,
    stored: Peers,
    kept: String,
    receiver: String,
    /// The services after the plan.
    last: Peers,
    version: u32,
    /// The peers of its election, if it has one.
    cached: Option<Peers>,
    /// The services that have joined the election, the oldest first.
    queue: Vec<String>,
    /// The latest fetch of the receiver. A load makes it fetch before the source is elected.
    fetch: Fetch,
}

impl Rehearsal {
    pub(super) fn new(
        agenda: Agenda,
        options: &RunOptions,
        namespace: String,
        mapping: PrefixMapping,
        down: Peers,
    ) -> Self {
        let options = RunOptions { mark: None, ..options.clone() };
        let options = options.proxies(1).patience(Duration::ZERO);
        let own = agenda.clone();
        let run = Machine::new(&options, Bases::new(mapping.digits()), |handle| {
            handle.with(|state| {
                state.set_mapping(mapping.clone(), Duration::ZERO);
                state.set_dead(down.clone(), Duration::ZERO);
            });
            Box::pin(async move { Ok(batches::carry_out(&handle, &own).await) })
        });
        let latest =
            agenda.courses.plan().changed_bases().find(|base| !agenda.left_out.contains(base));
        Self {
            run,
            now: Duration::ZERO,
            namespace,
            mapping,
            meta0: [(VERSION_KEY.to_owned(), "1".to_owned())].into(),
            down,
            agenda,
            bases: BTreeMap::new(),
            latest,
            wave: 0,
            has_begun: false,
        }
    }

    fn answer(&mut self, request: &Request) -> Answer {
        match (request, request.base()) {
            (Request::List { .. }, _) => Answer::Mapping(self.mapping.clone()),
            (Request::Meta0Services, _) => Answer::Addresses(vec!["meta0".to_owned()]),
            (Request::Admin(AdminRequest::ElectionStatus(_)), _) => Answer::Roles {
                masters: vec!["meta0".to_owned()],
                slaves: Vec::new(),
                peers: BTreeMap::new(),
            },
            (Request::Admin(AdminRequest::SetProperties { system, .. }), _) => {
                self.meta0.extend(system.clone());
                self.meta0.retain(|_, value| !value.is_empty());
                Answer::Done
            }
            (Request::Admin(_), _) => {
                Answer::DatabaseProperties { user: BTreeMap::new(), system: self.meta0.clone() }
            }
            (Request::Link { rows }, _) => {
                let is_linked =
                    self.mapping.try_extend(rows.iter().filter(|(_, row)| row.len() > 0));
                is_linked.map_or_else(Answer::none, |()| Answer::Done)
            }
            (Request::Load { base, .. }, _) => {
                self.bases.entry(*base).and_modify(|it| it.fetch = Fetch::Earlier);
                Answer::Error { status: NO_CONTAINER, message: String::new() }
            }
            (_, Some(base)) => self.answer_for(base, request),
            (_, None) => Answer::Done,
        }
    }

    fn answer_for(&mut self, base: Base, request: &Request) -> Answer {
        let row: Peers = self.mapping.services_of(base).map(str::to_owned).collect();
        let is_up = |service: &str| !self.down.contains(service);
        let database = self.bases.entry(base).or_insert_with(|| {
            let course = self.agenda.courses.get(base);
            let files = match () {
                () if course.rows[0].is_empty() => Peers::new(),
                () if !course.has_copies => course.last().clone(),
                () if self.agenda.starts_empty(base) => {
                    &row | &(&course.services() - &course.rows[0])
                        .into_iter()
                        .filter(|_| self.agenda.is_back)
                        .collect()
                }
                () => row.clone(),
            };
            Database {
                files,
                stored: row.clone(),
                kept: String::new(),
                receiver: String::new(),
                last: course.last().clone(),
                version: 1,
                cached: None,
                queue: Vec::new(),
                fetch: Fetch::FromMaster,
            }
        });
        if matches!(request, Request::Has { services, .. } if services.is_empty()) {
            let peer = |service: &String| {
                let status = if database.files.contains(service) { OK } else { NO_BASE };
                let status = if is_up(service) { status } else { REFUSED };
                (service.clone(), PeerAnswer::new(status, String::new()))
            };
            return Answer::Peers(row.iter().map(peer).collect());
        }
        let answer = database.answer(request, &row, is_up);
        if matches!(request, Request::Announce { .. } | Request::Has { .. })
            && row == database.last
            && database.stored == row
            && database.cached.is_some()
            && database.receiver.is_empty()
            && database.files == row
            && database.kept.is_empty()
        {
            self.bases.remove(&base);
        }
        answer
    }
}

impl Database {
    fn answer(&mut self, request: &Request, row: &Peers, is_up: impl Fn(&str) -> bool) -> Answer {
        match request {
            Request::Properties { .. } => {
                let peers = self.stored.iter().cloned().collect::<Vec<_>>().join(",");
                let system = [
                    (PEERS_KEY, &*peers),
                    (KEPT_KEY, &self.kept),
                    (RECEIVER_KEY, &self.receiver),
                    ("version:main.admin", &self.version.to_string()),
                ];
                return Answer::Properties(
                    system.map(|(key, value)| (key.to_owned(), value.to_owned())).into(),
                );
            }
            Request::SetPeers { peers, kept, .. } => {
                self.stored = peers.iter().cloned().collect();
                self.kept = kept.as_ref().map_or(std::mem::take(&mut self.kept), |it| it.join(","));
            }
            Request::SetFinalPeers { peers, .. } => {
                (self.stored, self.receiver) = (peers.iter().cloned().collect(), String::new());
            }
            Request::Announce { receiver, .. } => self.receiver.clone_from(receiver),
            Request::Vacuum { .. } => self.version += 1,
            Request::Copy { to, .. } | Request::Fetch { service: to, .. } => {
                self.files.insert(to.clone());
                self.fetch = Fetch::FromMaster;
            }
            Request::Remove { service, .. } => _ = self.files.remove(service),
            Request::Leave { services, .. } => {
                self.cached = None;
                self.queue.retain(|it| !services.contains(it));
            }
            Request::Status { .. } if self.cached.is_none() => {
                if self.stored.is_disjoint(row) && self.files.is_disjoint(row) {
                    self.stored.clone_from(row);
                }
                self.cached =
                    Some(if has_quorum(&self.stored, &is_up) { &self.stored } else { row }.clone());
                self.files.extend(row.iter().cloned());
            }
            _ => {}
        }
        if request.services().is_empty() {
            return Answer::Done;
        }
        let members = self.cached.iter().flatten();
        if let Request::Status { services, .. } = request {
            let mut joining =
                services.iter().filter(|it| !self.queue.contains(it)).collect::<Vec<_>>();
            joining.sort_by_key(|it| !self.last.contains(*it));
            self.queue.extend(joining.into_iter().cloned());
        }
        let master =
            self.queue.iter().find(|it| is_up(it) && members.clone().any(|own| own == *it));
        let peer = |service: &String| {
            let (status, message) = match request {
                Request::Has { .. } if !self.files.contains(service) => (NO_BASE, None),
                Request::Status { .. } if master != Some(service) => (SLAVE, master.cloned()),
                _ => (OK, None),
            };
            let fetch = if *service == self.receiver { self.fetch } else { Fetch::Never };
            let history = History { fetch, has_resigned: false };
            let is_member = members.clone().any(|it| it == service);
            let election = (is_member && matches!(request, Request::Election { .. }))
                .then(|| members.clone().cloned().collect());
            (
                service.clone(),
                PeerAnswer {
                    election,
                    history,
                    ..PeerAnswer::new(status, message.unwrap_or_default())
                },
            )
        };
        Answer::Peers(
            request.services().iter().filter(|service| is_up(service)).map(peer).collect(),
        )
    }
}

impl Iterator for Rehearsal {
    type Item = Step;

    fn next(&mut self) -> Option<Step> {
        loop {
            self.run.poll(self.now);
            let call = match self.run.next_call() {
                _ if self.run.ending.is_some() => return None,
                Ok(call) => call,
                Err(time) => {
                    self.now += time;
                    continue;
                }
            };
            let request = call.request();
            let answer = self.answer(request);
            self.run.answer(&call, answer);
            // Readers take the namespace from the first route, and that of a flush has none.
            self.has_begun |= *request != Request::Flush;
            if !self.has_begun {
                continue;
            }
            let Some(mut step) = Step::new(request, &self.namespace, self.latest) else { continue };
            (self.latest, self.wave) = (Some(step.base()), self.wave.max(call.wave));
            step.wave = self.wave;
            step.down =
                request.services().iter().filter(|it| self.down.contains(*it)).cloned().collect();
            if let Request::Has { base, services } = request
                && services.is_empty()
            {
                let down = self.mapping.services_of(*base).filter(|it| self.down.contains(*it));
                step.down = down.map(str::to_owned).collect();
            }
            if let Request::Copy { base, from, .. } = request {
                let others = self
                    .mapping
                    .services_of(*base)
                    .filter(|it| it != from && !self.down.contains(*it));
                step.alternatives = others.map(str::to_owned).collect();
            }
            return Some(step);
        }
    }
}
