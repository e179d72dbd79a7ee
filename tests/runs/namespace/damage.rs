//! Damaged files. A service that notices the damage renames its file, and leaves the election.
//!
//! Its next election or client creates an empty file. If no peer has the data then, the database
//! continues empty.

use meta0::Base;

use super::Namespace;
use super::database::File;
use super::set::{Id, Set};

/// A damaged page, by the weakest [`Check`] that finds it. The versions and the peers stay readable.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Damage {
    /// Opening the file finds it.
    Header,
    /// The quick check finds it.
    Visible,
    /// Only the full check, or a query of this page, finds it.
    Hidden,
    /// A page has missed writes. No check and no query fails.
    Silent,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Check {
    Opening,
    Quick,
    Full,
}

impl Namespace {
    /// A service has the header of an open file in memory, so that damage needs a restart.
    pub(crate) fn damage_file(&mut self, base: Base, service: Id, damage: Damage) {
        let database = &mut self.databases[base.index()];
        if let Some(file) = &mut database.replica(service).file {
            file.damage = Some(damage);
        }
        if damage == Damage::Header {
            database.forget(service);
        }
    }

    /// Returns whether the service has renamed its file. The others react in [`Self::settle`].
    pub(super) fn fails(&mut self, base: usize, service: Id, check: Check) -> bool {
        let is_skipped = check == Check::Quick && self.defects.unchecking.has(service);
        let check = if is_skipped { Check::Opening } else { check };
        let database = &mut self.databases[base];
        let weakest = match database.file(service).and_then(|file| file.damage) {
            None | Some(Damage::Silent) => return false,
            Some(Damage::Header) => Check::Opening,
            Some(Damage::Visible) => Check::Quick,
            Some(Damage::Hidden) => Check::Full,
        };
        if check >= weakest {
            database.replica(service).renamed = database.take_file(service);
            database.dequeue(service);
            note!(self, "  {} renames its file", self.address(service));
        }
        check >= weakest
    }

    /// Clients query each page of each replica, until they meet no damage.
    pub(crate) fn query_all_pages(&mut self, base: Base) {
        let (index, services) = (base.index(), self.row(base) & self.up);
        loop {
            self.touch(base);
            let mut asked = self.master(base).into_iter().chain(services.iter());
            if !asked.any(|service| self.fails(index, service, Check::Full)) {
                return;
            }
            if services.iter().all(|it| self.file(base, it).is_none_or(|it| it.damage.is_some())) {
                // The peers would only pass the damage around.
                services.iter().for_each(|service| _ = self.fails(index, service, Check::Full));
            }
            self.settle(index);
        }
    }

    /// Clients read from each replica, and meet no damaged page.
    pub(crate) fn touch(&mut self, base: Base) {
        for service in (self.row(base) & self.up).iter() {
            self.read_at(base.index(), service).ok();
        }
    }

    /// Makes a member of the election its master. Returns false if the service is no member.
    pub(crate) fn crown(&mut self, base: Base, service: Id) -> bool {
        let database = &mut self.databases[base.index()];
        let Some(place) = database.queue.iter().position(|it| *it == service) else { return false };
        database.queue.swap(0, place);
        database.master = Some(service);
        for member in database.queue.clone() {
            database.member(member).is_slave = member != service;
        }
        true
    }

    /// The file `*.corrupted` of a service.
    pub(crate) fn renamed(&mut self, base: Base, service: Id) -> Option<&File> {
        self.databases[base.index()].replica(service).renamed.as_ref()
    }

    /// An operator stops some services, gives each this file, and starts them.
    pub(crate) fn restore_files(&mut self, base: Base, services: Set, file: &File) {
        let database = &mut self.databases[base.index()];
        for service in services.iter() {
            database.forget(service);
            database.replica(service).file = Some(File { damage: None, ..file.clone() });
        }
    }
}
