//! A model of an OpenIO namespace: it answers requests to a proxy as a running one does.
//!
//! It shares nothing with the procedure that carries out plans. It has no I/O and no clock, and the
//! same seed gives the same answers.
//!
//! | file | what it has |
//! |---|---|
//! | this one | services that stop and start, the passing of time, and what tests can inspect |
//! | `database` | the copies of a base |
//! | `election` | how the peers of a base find their master |
//! | `expiry` | the end of idle elections, and of their logs |
//! | `replication` | writes and copies |
//! | `damage` | damaged files, and the checks and queries that rename them |
//! | `meta0s` | the three meta0 services, of which one can be stale |
//! | `directory` | links, and what services and proxies remember of the mapping |
//! | `containers`, `deletion` | the routes of a namespace whose databases are containers, their indexes, and their deletion |
//! | `freeze` | services and proxies that hang, and the requests that wait for them |
//! | `defects` | faults of disks and proxies that last until an operator removes them |
//! | `history` | what is recorded for a judge |
//! | `clients` | reads and writes of clients |
//! | `message`, `proxy`, `properties` | requests and replies, and the routes |
//! | `server` | the namespace behind HTTP |
//!
//! Elections take no time, and a service that stops leaves them at once.

/// Adds a line to the trace, if there is one.
macro_rules! note {
    ($namespace:expr, $($text:tt)*) => {
        if $namespace.trace.is_some() {
            let line = format!($($text)*);
            $namespace.note(&line);
        }
    };
}

mod clients;
mod containers;
mod damage;
mod database;
mod defects;
mod deletion;
mod directory;
mod election;
mod expiry;
mod freeze;
mod history;
mod message;
mod meta0s;
#[cfg(test)]
mod orders;
mod properties;
mod proxy;
mod replication;
mod server;
mod set;
mod settings;
mod writes;

use std::time::Duration;

use itertools::Itertools;
use meta0::{Base, Digits, PrefixMapping};

pub(crate) use self::containers::{RDIRS, Rdir, container_name, container_url};
pub(crate) use self::damage::Damage;
pub(crate) use self::database::File;
pub(crate) use self::defects::{Absence, FOREVER};
pub(crate) use self::deletion::{Deletion, Sequel};
pub(crate) use self::expiry::{ELECTION_LIFE, LOG_LIFE};
pub(crate) use self::freeze::CALLER_TIMEOUT;
pub(crate) use self::freeze::FaultAtRest;
pub(crate) use self::history::{Destruction, Event, Fact, Flaw, Fork, ForkKind, Means};
pub(crate) use self::message::{Reply, Request};
pub(crate) use self::server::{Fate, Server};
pub(crate) use self::set::{Id, Set};
pub(crate) use self::settings::{Dice, Faults, Release, Settings};
pub(crate) use self::writes::Writes;

use self::database::Database;
use self::defects::Defects;
use self::directory::Link;
use self::freeze::{Held, Sleeper};
use self::meta0s::Meta0s;
use self::proxy::Serving;
use self::replication::Transfer;

/// The number of proxies.
pub(crate) const PROXIES: usize = 2;

/// The time after which a service loads its prefixes again.
const RELOAD: Duration = Duration::from_secs(61);

/// The address of a meta1 service.
#[derive(Debug, Clone)]
struct Host {
    address: String,
    /// Whether the conscience lists it.
    is_listed: bool,
    /// Until then, the conscience and the proxies don't know that it stopped or started.
    known_at: Duration,
    reloads_at: Duration,
    /// The new address of a service that was renumbered.
    moved_to: Option<Id>,
    /// The name of its machine, unless that is `h` and its number.
    name: Option<&'static str>,
    /// The per cent of its volume that are free.
    free_space: u8,
}

/// Work that continues in the background, even if its client is gone.
#[derive(Debug, Clone)]
enum Work {
    Link(Link),
    Transfer(Transfer),
    Thaw(Sleeper),
}

#[derive(Debug, Clone)]
struct Job {
    number: usize,
    ends_at: Duration,
    work: Work,
}

#[derive(Debug, Clone)]
pub(crate) struct Namespace {
    pub(crate) settings: Settings,
    /// The changes since a test cleared this list.
    pub(crate) events: Vec<Event>,
    /// What happened, in words. It is written only if a test sets it to an empty text.
    pub(crate) trace: Option<String>,
    /// Whether the next link arrives late, and maybe several times.
    pub(crate) delays_a_link: bool,
    pub(crate) has_stopped_clients: bool,
    /// Whether the next copy arrives after the time-out of the proxy.
    pub(crate) delays_a_copy: bool,
    pub(crate) rdirs: Vec<Rdir>,
    /// The proxies that the conscience lists, each with whether it is up. Without any, it lacks their type.
    pub(crate) listed_proxies: Vec<(String, bool)>,
    pub(crate) defects: Defects,
    digits: Digits,
    hosts: Vec<Host>,
    /// The services that are neither stopped nor frozen.
    up: Set,
    /// The services that were unreachable at some time since the last run began.
    absent: Set,
    /// The services that were unreachable at some time before that, or have lost a file and its log.
    absent_earlier: Set,
    /// The number of runs that have begun.
    runs: usize,
    meta0s: Meta0s,
    sleepers: Vec<Sleeper>,
    held: Vec<Held>,
    serving: Serving,
    /// By the index of the base.
    databases: Vec<Database>,
    /// The bases whose row has ever changed.
    linked: Vec<usize>,
    /// How often the cache of each proxy was cleared.
    flushes: [u32; PROXIES],
    jobs: Vec<Job>,
    started_jobs: usize,
    /// The answers of jobs that have failed, by their number.
    failed_jobs: Vec<(usize, Reply)>,
    now: Duration,
    /// The time of the latest entry in the log of any election.
    log_time: u64,
    dice: Dice,
}

impl Namespace {
    /// A namespace named `NS` in which nothing was ever written.
    ///
    /// Its services are up, and are those of the mapping and those of `services`: at most 64. They
    /// and the proxies know the mapping.
    pub(crate) fn new(
        services: impl IntoIterator<Item: AsRef<str>>,
        mapping: &PrefixMapping,
        settings: Settings,
    ) -> Self {
        let mut namespace = Self {
            settings,
            events: Vec::new(),
            trace: None,
            rdirs: Vec::new(),
            listed_proxies: Vec::new(),
            defects: Defects::default(),
            digits: mapping.digits(),
            hosts: Vec::new(),
            delays_a_link: false,
            has_stopped_clients: false,
            delays_a_copy: false,
            up: Set::EMPTY,
            absent: Set::EMPTY,
            absent_earlier: Set::EMPTY,
            runs: 0,
            meta0s: Meta0s::default(),
            sleepers: Vec::new(),
            held: Vec::new(),
            serving: Serving::default(),
            databases: Vec::with_capacity(mapping.num_bases()),
            linked: Vec::new(),
            flushes: [0; PROXIES],
            jobs: Vec::new(),
            started_jobs: 0,
            failed_jobs: Vec::new(),
            now: Duration::ZERO,
            log_time: 0,
            dice: Dice::new(settings.seed),
        };
        namespace.meta0s.was_new = mapping.names().next().is_none();
        for address in services {
            namespace.id(address.as_ref());
        }
        for base in mapping.digits().bases() {
            let row = namespace.set(mapping.services_of(base));
            namespace.databases.push(Database::new(row));
        }
        for (id, host) in namespace.hosts.iter_mut().enumerate() {
            host.is_listed = true;
            namespace.up.insert(id);
        }
        namespace
    }

    /// A service stops answering, and leaves all elections.
    pub(crate) fn stop(&mut self, address: &str) {
        let service = self.id(address);
        if !(self.up | self.defects.failing).has(service) {
            return;
        }
        note!(self, "{address} stops");
        self.defects.failing.remove(service);
        self.defects.orphaned.remove(service);
        self.up.remove(service);
        self.absent.insert(service);
        self.hosts[service].known_at = self.now + self.dice.seconds_up_to(self.settings.faults.lag);
        self.abort_transfers(service);
        for base in 0..self.databases.len() {
            if self.databases[base].forget(service) {
                self.settle(base);
            }
        }
    }

    /// A service starts with the files that it had, and loads its prefixes. A frozen one thaws.
    pub(crate) fn start(&mut self, address: &str) {
        let service = self.id(address);
        self.thaw(Sleeper::Service(service));
        if self.up.has(service) {
            return;
        }
        note!(self, "{address} starts");
        self.up.insert(service);
        let host = &mut self.hosts[service];
        host.is_listed = true;
        host.known_at = self.now + self.dice.seconds_up_to(self.settings.faults.lag);
        host.reloads_at = self.now + RELOAD;
        self.load(service);
        for base in 0..self.databases.len() {
            self.settle(base);
        }
    }

    /// A service restarts with its files at a new address.
    pub(crate) fn renumber(&mut self, old: &str, new: &str) {
        self.stop(old);
        let (from, to) = (self.id(old), self.id(new));
        (self.hosts[from].is_listed, self.hosts[from].moved_to) = (false, Some(to));
        for database in &mut self.databases {
            if let Some(file) = database.take_file(from) {
                database.replica(to).file = Some(file);
            }
        }
        self.start(new);
    }

    /// A service loses its file of a base, and leaves the election.
    pub(crate) fn delete_file(&mut self, base: Base, address: &str) {
        note!(self, "{address} loses its file of {base}");
        let service = self.id(address);
        self.absent_earlier.insert(service);
        self.databases[base.index()].take_file(service);
        self.databases[base.index()].forget(service);
        self.settle(base.index());
    }

    /// The file of a base is deleted from a disk. Its service stays in the election, even as the master.
    pub(crate) fn delete_file_unnoticed(&mut self, base: Base, service: Id) {
        self.databases[base.index()].take_file(service);
    }

    /// The time since the namespace was made.
    pub(crate) fn now(&self) -> Duration {
        self.now
    }

    /// Time passes: links and copies end, and services load their prefixes.
    pub(crate) fn pass(&mut self, time: Duration) {
        let end = self.now + time;
        loop {
            let jobs = self.jobs.iter().enumerate().map(|(place, job)| (job.ends_at, place));
            let job = jobs.min().filter(|(at, _)| *at <= end);
            let reloads = self.up.iter().map(|service| (self.hosts[service].reloads_at, service));
            let reload = reloads.min().filter(|(at, _)| *at <= job.map_or(end, |(at, _)| at));
            if let Some((at, service)) = reload {
                self.now = at;
                self.reload(service);
            } else if let Some((at, place)) = job {
                self.now = at;
                let job = self.jobs.remove(place);
                let result = match job.work {
                    Work::Link(link) => self.end_link(&link),
                    Work::Transfer(transfer) => self.end_transfer(transfer),
                    Work::Thaw(sleeper) => {
                        self.thaw(sleeper);
                        Ok(())
                    }
                };
                self.failed_jobs.extend(result.err().map(|reply| (job.number, reply)));
            } else {
                self.now = end;
                self.expire_elections();
                return;
            }
        }
    }

    /// The time for a new entry in the log of an election.
    fn next_log_time(&mut self) -> u64 {
        self.log_time += 1;
        self.log_time
    }

    /// Returns the number of the job.
    fn start_job(&mut self, takes: Duration, work: Work) -> usize {
        self.started_jobs += 1;
        self.jobs.push(Job { number: self.started_jobs, ends_at: self.now + takes, work });
        self.started_jobs
    }

    pub(crate) fn rename_host(&mut self, address: &str, name: &'static str) {
        let id = self.id(address);
        self.hosts[id].name = Some(name);
    }

    pub(crate) fn set_free_space(&mut self, address: &str, percent: u8) {
        let id = self.id(address);
        self.hosts[id].free_space = percent;
    }

    /// The service of an address. An unknown address becomes a service that is down.
    pub(crate) fn id(&mut self, address: &str) -> Id {
        self.hosts.iter().position(|host| host.address == address).unwrap_or_else(|| {
            assert!(self.hosts.len() < Set::CAPACITY, "too many addresses");
            let (address, known_at) = (address.to_owned(), Duration::ZERO);
            let reloads_at = self.now + self.dice.time_up_to(RELOAD);
            self.hosts.push(Host {
                address,
                is_listed: false,
                known_at,
                reloads_at,
                moved_to: None,
                name: None,
                free_space: 70,
            });
            self.hosts.len() - 1
        })
    }

    pub(crate) fn set<'a>(&mut self, addresses: impl IntoIterator<Item = &'a str>) -> Set {
        addresses.into_iter().map(|address| self.id(address)).collect()
    }

    pub(crate) fn address(&self, service: Id) -> &str {
        &self.hosts[service].address
    }

    /// The addresses of some services, sorted, with commas between them.
    pub(crate) fn addresses(&self, services: Set) -> String {
        services.iter().map(|service| self.address(service)).sorted_unstable().join(",")
    }

    /// The services that are up.
    pub(crate) fn up(&self) -> Set {
        self.up
    }

    /// The addresses that the conscience lists.
    pub(crate) fn listed(&self) -> impl Iterator<Item = &str> {
        self.hosts.iter().filter(|host| host.is_listed).map(|host| host.address.as_str())
    }

    /// The services that the master of meta0 names for a base.
    pub(crate) fn row(&self, base: Base) -> Set {
        self.databases[base.index()].row
    }

    /// The master of a base, if it has one.
    pub(crate) fn master(&self, base: Base) -> Option<Id> {
        self.databases[base.index()].master
    }

    /// A service stops, and starts at once. A frozen one thaws first.
    pub(crate) fn restart(&mut self, service: Id) {
        self.thaw(Sleeper::Service(service));
        let address = self.address(service).to_owned();
        self.stop(&address);
        self.start(&address);
    }

    /// The mapping that meta0 has.
    pub(crate) fn mapping(&self) -> PrefixMapping {
        let mut mapping = PrefixMapping::new(self.digits);
        for base in self.digits.bases().filter(|base| !self.row(*base).is_empty()) {
            let row = self.row(base).iter().map(|service| self.address(service));
            mapping.assign_services(base, row).unwrap();
        }
        mapping
    }

    /// The file of a base on the disk of a service.
    pub(crate) fn file(&self, base: Base, service: Id) -> Option<&File> {
        self.databases[base.index()].file(service)
    }

    /// The services that have a file of a base.
    pub(crate) fn holders(&self, base: Base) -> Set {
        self.databases[base.index()].files().map(|(service, _)| service).collect()
    }

    /// The writes to a base that were acknowledged to clients.
    pub(crate) fn acknowledged(&self, base: Base) -> Writes {
        self.databases[base.index()].acknowledged.clone()
    }

    /// The writes that any of some services has.
    pub(crate) fn on_disks(&self, base: Base, services: Set) -> Writes {
        self.databases[base.index()].on_disks(services)
    }

    /// The number of acknowledged writes that no service in the row of a base has.
    pub(crate) fn lost(&self, base: Base) -> u32 {
        (self.acknowledged(base) - &self.on_disks(base, self.row(base))).len()
    }

    /// The row of a base, its election and its files, in one line.
    pub(crate) fn describe(&self, base: Base) -> String {
        let database = &self.databases[base.index()];
        let member = |service: &Id| {
            let mark = if database.master == Some(*service) { "*" } else { "" };
            let peers = self.addresses(database.cached_peers(*service));
            format!("{mark}{}({peers})", self.address(*service))
        };
        let file = |service| {
            let File { admin, users, peers, writes, damage, .. } = database.file(service)?;
            let (address, peers) = (self.address(service), self.addresses(*peers));
            let lacks = (database.acknowledged.clone() - writes).len();
            let lacks = if lacks > 0 { format!(" lacks {lacks}") } else { String::new() };
            let damage = damage.map_or_default(|it| format!(" {it:?}"));
            Some(format!("{address}(v{admin}/{users} {peers}{lacks}{damage})"))
        };
        format!(
            "{base}: row {} | queue {} | files {}",
            self.addresses(database.row),
            database.queue.iter().map(member).join(" "),
            (0..self.hosts.len()).filter_map(file).join(" "),
        )
    }

    /// Adds a line to the trace, if there is one.
    pub(crate) fn note(&mut self, line: &str) {
        if let Some(trace) = &mut self.trace {
            let line = format!("{:8.3} {line}\n", self.now.as_secs_f64());
            trace.push_str(&line);
        }
    }

    fn base(&self, index: usize) -> Base {
        self.digits.base(index).unwrap()
    }
}
