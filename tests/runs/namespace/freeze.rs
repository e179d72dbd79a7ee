//! Services and proxies that freeze. Requests wait in their sockets, and take effect at the thaw.
//!
//! The `ZooKeeper` session of a frozen service expires at once.

use std::time::Duration;

use meta0::Base;

use super::database::Orphan;
use super::history::Origin;
use super::message::{Reply, Request};
use super::set::{Id, Set};
use super::{Namespace, Work};

/// The time after which a caller gives up a request to a proxy.
pub(crate) const CALLER_TIMEOUT: Duration = Duration::from_secs(70);

/// A waiting request is dropped if its caller gave up longer ago than this. With the time of a link,
/// this makes the 57 s that were seen. No procedure is safe against delays without a limit.
const LONGEST_DELAY: Duration = Duration::from_secs(53);

/// The maximum time until the conscience notices a frozen service.
const NOTICE: Duration = Duration::from_secs(30);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Sleeper {
    Service(Id),
    Proxy(usize),
}

/// A request in a socket.
#[derive(Debug, Clone)]
pub(super) struct Held {
    late: Late,
    expires_at: Duration,
    proxy: usize,
    /// The method, the path and the body.
    words: [String; 3],
}

impl Namespace {
    /// A service freezes for some time. [`Self::start`] ends this sooner.
    pub(crate) fn freeze(&mut self, service: Id, time: Duration) {
        if !self.up.has(service) {
            return;
        }
        note!(self, "{} freezes", self.address(service));
        self.up.remove(service);
        self.absent.insert(service);
        self.hosts[service].known_at = self.now + self.dice.time_up_to(NOTICE);
        self.fall_asleep(Sleeper::Service(service), time);
        self.abort_transfers(service);
        let time = self.next_log_time();
        for base in 0..self.databases.len() {
            let database = &mut self.databases[base];
            let was_master = database.master == Some(service);
            if database.dequeue(service) {
                database.member(service).has_resigned &= !was_master;
                // The end of its session resets only a master.
                database.member(service).keeps_id = !was_master;
                if was_master {
                    database.member(service).disconnected_at = Some(time);
                }
                self.settle(base);
                self.leave_traces(base, service, was_master);
            }
        }
    }

    /// An expired session can leave a node in the queue, and a slave that follows the former master.
    fn leave_traces(&mut self, base: usize, service: Id, was_master: bool) {
        let (database, faults) = (&mut self.databases[base], self.settings.faults);
        if let Some(&slave) = database.queue.get(1)
            && was_master
            && self.dice.chance(faults.split_slaves)
        {
            database.member(slave).follows = Some(service);
            database.member(slave).has_split_at_rest = database.reference.properties.is_empty();
        }
        if self.dice.chance(faults.orphans) {
            database.orphan = Some(Orphan::behind(&database.queue, service));
        }
    }

    /// An operator applies the remedies of the manual to the faults of a container that have struck
    /// outside of any move. Returns these faults.
    pub(crate) fn mend_faults_at_rest(&mut self, base: Base) -> Vec<FaultAtRest> {
        let database = &mut self.databases[base.index()];
        let mut faults = Vec::new();
        let mut leaving = database.queue.clone();
        if database.is_outrun_at_rest {
            faults.push(FaultAtRest::OutrunMaster);
        } else {
            leaving.retain(|&slave| {
                database.follows(slave).is_some() && database.member(slave).has_split_at_rest
            });
            faults.extend(leaving.iter().map(|_| FaultAtRest::SplitSlave));
        }
        if let Some(Orphan { service, is_first_at_rest: true, .. }) = database.orphan
            && !database.row.has(service)
        {
            faults.push(FaultAtRest::OrphanNode);
            self.restart(service);
        }
        for member in leaving {
            self.leave(base.index(), member);
        }
        faults
    }

    pub(crate) fn freeze_proxy(&mut self, proxy: usize, time: Duration) {
        if !self.sleeps(Sleeper::Proxy(proxy)) {
            self.fall_asleep(Sleeper::Proxy(proxy), time);
        }
    }

    pub(crate) fn thaw_proxies(&mut self) {
        (0..super::PROXIES).for_each(|proxy| self.thaw(Sleeper::Proxy(proxy)));
    }

    /// The callers of all waiting requests are gone.
    pub(crate) fn abandon_requests(&mut self) {
        for held in &mut self.held {
            held.expires_at = held.expires_at.min(self.now + LONGEST_DELAY);
        }
    }

    /// The services that have to restart: one with an orphan node, a slave that follows a former
    /// master, and a master whose slaves have kept a change that it rolled back.
    pub(crate) fn jamming(&self, base: Base) -> Set {
        let database = &self.databases[base.index()];
        let split = database.queue.iter().copied().filter(|it| database.follows(*it).is_some());
        let is_outrun = |master: &Id| {
            let own = database.file(*master);
            let mut files =
                database.cached_peers(*master).iter().filter_map(|it| database.file(it));
            !database.rolled_back.is_empty()
                && files.any(|it| own.is_some_and(|own| own.is_behind(it)))
        };
        let split = split.chain(database.master.filter(is_outrun));
        split.chain(database.orphan.map(|orphan| orphan.service)).collect()
    }

    fn fall_asleep(&mut self, sleeper: Sleeper, time: Duration) {
        self.sleepers.push(sleeper);
        self.start_job(time, Work::Thaw(sleeper));
    }

    pub(super) fn sleeps(&self, sleeper: Sleeper) -> bool {
        self.sleepers.contains(&sleeper)
    }

    /// Puts a request into a socket. Its sender waits for `timeout`.
    pub(super) fn hold(&mut self, sleeper: Sleeper, request: Request<'_>, timeout: Duration) {
        let words = [request.method, request.path, request.body].map(str::to_owned);
        let expires_at = self.now + timeout + LONGEST_DELAY;
        if self.serving.late.is_none() {
            let late = Late { sleeper, origin: self.origin() };
            self.held.push(Held { late, expires_at, proxy: request.proxy, words });
        }
        self.serving.waited += timeout;
    }

    pub(super) fn hold_at_proxy(&mut self, request: Request<'_>) -> Reply {
        self.hold(Sleeper::Proxy(request.proxy), request, CALLER_TIMEOUT);
        Reply::new(Reply::NO_ANSWER, String::new())
    }

    pub(super) fn thaw(&mut self, sleeper: Sleeper) {
        if !self.sleeps(sleeper) {
            return;
        }
        self.sleepers.retain(|other| *other != sleeper);
        self.jobs.retain(|job| !matches!(job.work, Work::Thaw(other) if other == sleeper));
        note!(self, "{sleeper:?} thaws");
        if let Sleeper::Service(service) = sleeper {
            self.up.insert(service);
            self.defects.hung.remove(service);
            let host = &mut self.hosts[service];
            (host.known_at, host.reloads_at) = (self.now, host.reloads_at.max(self.now));
        }
        let held: Vec<_> = self.held.extract_if(.., |held| held.late.sleeper == sleeper).collect();
        for Held { late, expires_at, proxy, words: [method, path, body] } in &held {
            if *expires_at >= self.now {
                let request = Request { proxy: *proxy, method, path, body };
                self.serve(request, Some(*late));
            }
        }
        (0..self.databases.len()).for_each(|base| self.settle(base));
    }
}

/// Where a request has waited, and where it comes from.
#[derive(Debug, Clone, Copy)]
pub(super) struct Late {
    pub(super) sleeper: Sleeper,
    pub(super) origin: Origin,
}

/// A fault of OpenIO that stops the writes to a container while no move looks at it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum FaultAtRest {
    /// A slave follows a former master.
    SplitSlave,
    /// Slaves have kept a write that their master rolled back.
    OutrunMaster,
    /// The node of a former peer has become the first of the election.
    OrphanNode,
}
