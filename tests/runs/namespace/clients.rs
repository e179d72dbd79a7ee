//! Clients that write and read through a proxy.

use meta0::Base;

use super::Namespace;
use super::directory::Prefix;
use super::election::Role;
use super::freeze::Sleeper;
use super::message::Status;
use super::replication::Change;
use super::set::Id;
use super::settings::Release;
use super::writes::Writes;

impl Namespace {
    /// Creates a container.
    pub(crate) fn write(&mut self, proxy: usize, base: Base) -> Result<(), Status> {
        let result = self.ask_any(proxy, base.index(), Prefix::OfClients, |namespace, service| {
            namespace.write_at(base.index(), service)
        });
        note!(self, "write through {proxy}: {result:?}; {}", self.describe(base));
        result
    }

    /// Returns the writes that the service which answers has.
    pub(crate) fn read(&mut self, proxy: usize, base: Base) -> Result<Writes, Status> {
        let result = self.ask_any(proxy, base.index(), Prefix::OfClients, |namespace, service| {
            namespace.read_at(base.index(), service)
        });
        note!(
            self,
            "read through {proxy}: {:?}; {}",
            result.as_ref().map(drop),
            self.describe(base)
        );
        result
    }

    /// Sends a request to the first service of a prefix that is up.
    pub(super) fn ask_any<T>(
        &mut self,
        proxy: usize,
        base: usize,
        prefix: Prefix,
        request: impl FnOnce(&mut Self, Id) -> Result<T, Status>,
    ) -> Result<T, Status> {
        if self.sleeps(Sleeper::Proxy(proxy)) {
            return Err(503);
        }
        let peers = self.locate(proxy, base, prefix);
        let service = peers.into_iter().find(|peer| self.up.has(*peer) && self.seems_up(*peer));
        let result = service.map_or(Err(503), |service| request(self, service));
        let is_stale = service.is_none() || matches!(result, Err(431 | 450));
        if is_stale && (self.settings.release == Release::Master || self.settings.has_containers) {
            self.decache(proxy, base, prefix);
        }
        result
    }

    fn write_at(&mut self, base: usize, service: Id) -> Result<(), Status> {
        if !self.databases[base].loaded.has(service) {
            return Err(450);
        }
        match self.role(base, service) {
            Role::Unmanaged => return Err(431),
            Role::Undecided => return Err(503),
            Role::SlaveOf(master) if self.databases[base].master == Some(master) => {
                return self.write_at(base, master);
            }
            Role::SlaveOf(candidate) => {
                if self.up.has(candidate) {
                    self.role(base, candidate);
                }
                return Err(503);
            }
            Role::Master | Role::Alone => {}
        }
        let write = Writes::of(self.databases[base].attempts);
        self.databases[base].attempts += 1;
        if !self.commit(base, service, &Change::Write(write)) {
            return Err(503);
        }
        Ok(())
    }

    /// Unlike a write, a read makes the service load its prefixes if it lacks this one.
    pub(super) fn read_at(&mut self, base: usize, service: Id) -> Result<Writes, Status> {
        if !self.databases[base].loaded.has(service) {
            self.load(service);
        }
        if !self.databases[base].loaded.has(service) {
            return Err(450);
        }
        match self.role(base, service) {
            Role::Unmanaged => Err(431),
            Role::Undecided => Err(503),
            _ => Ok(self.databases[base].open(service).writes.clone()),
        }
    }
}
