//! Faults of disks and proxies that last until an operator removes them.

use std::time::Duration;

use meta0::Base;
use serde::{Deserialize, Serialize};

use super::Namespace;
use super::damage::Check;
use super::database::{File, Orphan};
use super::message::{Reply, Request};
use super::set::{Id, Set};
use super::settings::Release;

/// Longer than any schedule.
pub(crate) const FOREVER: Duration = Duration::from_hours(1000);

/// The time after which a caller gives up a flush.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(8);

/// The time for which a misled slave hangs. A request to it fails sooner.
const HANG: Duration = Duration::from_secs(90);

/// How a slave misses the write that hides its other data.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Absence {
    Restart,
    /// Its log doesn't show this.
    Hang,
    /// Its disk stalls through both writes, and it commits the first one late. It answers all the while.
    Stall,
    /// It restarts. Then the master restarts too, misses a write, and fetches from this slave.
    RestartAsMaster,
}

#[derive(Debug, Clone, Default)]
pub(crate) struct Defects {
    /// The services whose volumes have no room for a file.
    pub(crate) full: Set,
    /// Those of them on which a failed copy leaves an empty file, which they can read only after a restart.
    pub(crate) leaving_empty_files: Set,
    /// A proxy that serves clients, and gets no flush.
    pub(crate) unflushed: Option<usize>,
    /// A service that gets no request to leave an election, and the time at which this ends.
    pub(crate) deaf: Option<(Id, Duration)>,
    /// The services that confirm the removal of a file, and can't delete it.
    pub(crate) immutable: Set,
    /// The services with `sqliterepo.dump.check_type=0`. They check a file only if a fetch asks for it.
    pub(crate) unchecking: Set,
    /// The meta1 services with `resolver.cache.enabled=on`. The removal of a file crashes them.
    pub(crate) caching: Set,
    /// The services whose own proxies are dead. They can't read the mapping.
    pub(crate) without_proxy: Set,
    /// The services that have their files, and can't open them.
    pub(crate) unreadable: Set,
    /// Whether the election of meta0 has no result, as when all its services have new addresses.
    pub(crate) is_meta0_masterless: bool,
    /// The services that reject all requests because of errors of their disks.
    pub(super) failing: Set,
    /// The slaves whose answers to a change come after the time-out of their master.
    pub(super) stalled: Set,
    /// The frozen services that still answer the requests which need no disk.
    pub(super) hung: Set,
    /// The services whose orphan nodes only a restart deletes.
    pub(super) orphaned: Set,
}

impl Namespace {
    /// The disk of a service hangs. The conscience doesn't notice.
    pub(crate) fn hang_disk(&mut self, service: Id) {
        if self.up.has(service) {
            self.freeze(service, FOREVER);
            self.hosts[service].known_at = FOREVER;
            self.defects.hung.insert(service);
        }
    }

    /// The volume of a service becomes read-only. Before master, the service keeps its nodes.
    pub(crate) fn fail_disk(&mut self, service: Id) {
        if !self.up.has(service) {
            return;
        }
        let is_member = |base: &Base| self.databases[base.index()].queue.contains(&service);
        let bases: Vec<_> = self.digits.bases().filter(is_member).collect();
        self.stop(&self.hosts[service].address.clone());
        self.defects.failing.insert(service);
        if self.settings.release < Release::Master {
            for base in bases {
                self.add_orphan(base, service);
            }
        }
    }

    /// A service leaves a node behind the present members of an election.
    pub(crate) fn add_orphan(&mut self, base: Base, service: Id) {
        // A node ends with the session of its service.
        if !self.up.has(service) {
            return;
        }
        let database = &mut self.databases[base.index()];
        database.orphan = Some(Orphan::behind(&database.queue, service));
        self.defects.orphaned.insert(service);
    }

    /// Three faults leave a slave with other data under the version of its master. The slave is given by
    /// its place among the peers. Nothing happens unless the base has a master and three slaves. A stall
    /// needs only two slaves.
    pub(crate) fn mislead_slave(&mut self, base: Base, place: usize, absence: Absence) -> bool {
        let Some(master) = self.master(base) else { return false };
        let peers = self.databases[base.index()].cached_peers(master);
        let slaves = (peers & self.up & self.holders(base)) - Set::of(master);
        let is_possible = slaves.len() == 3 || (slaves.len() == 2 && absence == Absence::Stall);
        let Some(slave) = slaves.iter().nth(place).filter(|_| is_possible) else { return false };
        let misled = self.address(slave).to_owned();
        let others: Vec<_> =
            (slaves - Set::of(slave)).iter().map(|it| self.address(it).to_owned()).collect();

        for address in &others {
            self.stop(address);
        }
        if absence == Absence::Stall {
            self.defects.stalled.insert(slave);
        }
        self.write(0, base).ok();
        match absence {
            Absence::Stall => {}
            Absence::Hang => {
                self.freeze(slave, HANG);
                self.databases[base.index()].member(slave).resumes_with = Some(peers);
            }
            Absence::Restart | Absence::RestartAsMaster => self.stop(&misled),
        }
        for address in &others {
            self.start(address);
        }
        self.write(0, base).ok();
        self.defects.stalled.remove(slave);
        if absence != Absence::Hang {
            self.start(&misled);
        }
        if absence == Absence::RestartAsMaster {
            let former = self.address(master).to_owned();
            self.touch(base);
            self.stop(&former);
            self.crown(base, slave);
            self.write(0, base).ok();
            self.start(&former);
            self.touch(base);
        }
        true
    }

    /// A client waits for an election that keeps failing. The attempts fill the logs of these services, and use
    /// up IDs.
    pub(crate) fn fill_logs(&mut self, base: Base, services: Set) {
        for service in services.iter() {
            let time = self.next_log_time();
            let database = &mut self.databases[base.index()];
            database.member(service).filled_at = Some(time);
            database.last_id += 100;
            database.dequeue(service);
        }
    }

    /// Whether a frozen service answers a request all the same.
    pub(super) fn needs_no_disk(&self, service: Id, request: Request<'_>) -> bool {
        self.defects.hung.has(service)
            && ["forward/info", "forward/version", "forward/config", "admin/debug", "admin/leave"]
                .contains(&request.route())
    }

    /// The reply to a request that a defect keeps from its proxy.
    pub(super) fn lose_request(&self, request: Request<'_>) -> Option<Reply> {
        let Defects { unflushed, deaf, .. } = self.defects;
        let lost = Reply::new(Reply::NO_ANSWER, String::new());
        if unflushed == Some(request.proxy) && request.route().starts_with("cache/flush") {
            return Some(lost.after(FLUSH_TIMEOUT));
        }
        let (service, _) =
            deaf.filter(|(_, end)| self.now < *end && request.route() == "admin/leave")?;
        request.parameter("service_id")?.contains(self.address(service)).then_some(lost)
    }

    /// The sender checks its file, and sets a damaged one aside. Only then does the receiver write.
    pub(super) fn refuse_copy(&mut self, base: usize, from: Id, to: Id) -> Option<Reply> {
        if self.fails(base, from, Check::Quick) {
            self.settle(base);
            return Some(Reply::error(503, 511, "invalid or corrupt database file: (11)"));
        }
        // The receiver opens its old file, to write the copy into it.
        if self.fails(base, to, Check::Opening) {
            return Some(Reply::error(503, 511, "invalid database file: (26)"));
        }
        if (self.defects.full & self.defects.leaving_empty_files).has(to) {
            let replica = self.databases[base].replica(to);
            replica.member.is_unreadable |= replica.file.is_none();
            replica.file.get_or_insert(File::EMPTY);
            return Some(Reply::error(500, 500, "backup error: (13) SQLITE_FULL"));
        }
        self.defects.full.has(to).then(|| Reply::error(500, 500, "Handler error"))
    }

    /// A proxy restarts with an empty cache.
    pub(crate) fn restart_proxy(&mut self, proxy: usize) {
        self.defects.unflushed.take_if(|it| *it == proxy);
        self.flushes[proxy] += 1;
    }

    /// The keys that runs have left for a database: in its files, its reference, or meta0.
    pub(crate) fn leftovers(&self, base: Base) -> Vec<&String> {
        let database = &self.databases[base.index()];
        let files = database.files().filter(|(service, _)| (database.row & self.up).has(*service));
        let keys = files.flat_map(|(_, file)| &file.keys).map(|(key, value)| (key, value));
        let all = keys.chain(&database.reference.properties).chain(&self.meta0s.properties);
        let is_ours = |key: &str| key.contains("meta0.") && !key.contains("meta0.kept");
        all.filter(|(key, value)| is_ours(key) && !value.is_empty()).map(|(key, _)| key).collect()
    }
}
