//! A client that deletes a container: it freezes the files, removes the row, and then removes the files.

use std::time::Duration;

use super::Namespace;
use super::set::Set;
use super::writes::Writes;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Sequel {
    Deleted,
    /// The removal of the files fails. The proxy restores the row, unless the container has one.
    RolledBack,
    /// A client creates the container again, on these services.
    Recreated(Set),
}

#[derive(Debug, Clone, Copy)]
pub(crate) enum Deletion {
    /// It begins after this number of requests, and takes some time.
    Planned {
        requests: usize,
        takes: Duration,
        sequel: Sequel,
    },
    Unlinked {
        row: Set,
        until: Duration,
        sequel: Sequel,
    },
}

const STATUS: &str = "sys.status";

impl Namespace {
    /// Continues the deletions, before a request.
    pub(crate) fn advance_deletions(&mut self) {
        for base in 0..self.databases.len() {
            let mut deletion = self.databases[base].reference.deletion;
            match &mut deletion {
                Some(Deletion::Planned { requests: 0, takes, sequel }) => {
                    let (row, until) = (self.databases[base].row, self.now + *takes);
                    deletion = Some(Deletion::Unlinked { row, until, sequel: *sequel });
                    self.freeze_files(base);
                    self.unlink(base);
                }
                Some(Deletion::Planned { requests, .. }) => *requests -= 1,
                _ => {}
            }
            if let Some(Deletion::Unlinked { row, until, sequel }) = deletion
                && until <= self.now
            {
                deletion = None;
                self.end_deletion(base, row, sequel);
            }
            self.databases[base].reference.deletion = deletion;
        }
    }

    /// The freeze is a write, so it reaches only the peers of the master.
    pub(crate) fn freeze_files(&mut self, base: usize) {
        let database = &mut self.databases[base];
        for service in database.master.map_or(database.row, |it| database.cached_peers(it)).iter() {
            if let Some(file) = &mut database.replica(service).file {
                file.keys.push((STATUS.to_owned(), u32::MAX.to_string()));
                file.admin += 1;
            }
        }
    }

    pub(super) fn unlink(&mut self, base: usize) {
        self.databases[base].reference.properties.retain(|key, _| !key.starts_with("meta2."));
        self.set_row(base, Set::EMPTY);
    }

    fn set_row(&mut self, base: usize, row: Set) {
        let old = std::mem::replace(&mut self.databases[base].row, row);
        self.meta0s.commit(vec![(base, old)]);
        self.flushes[1] += 1;
        note!(self, "the row is set: {}", self.describe(self.base(base)));
    }

    fn end_deletion(&mut self, base: usize, mut row: Set, sequel: Sequel) {
        let database = &mut self.databases[base];
        if sequel == Sequel::RolledBack {
            database.files_mut().for_each(|file| file.keys.retain(|(key, _)| key != STATUS));
        } else {
            let deleted = std::mem::replace(&mut database.acknowledged, Writes::NONE);
            database.reference.predecessors.push(deleted);
            for service in row.iter() {
                database.take_file(service);
                database.forget(service);
            }
        }
        if let Sequel::Recreated(services) = sequel {
            (row, database.loaded) = (services, (0..Set::CAPACITY).collect());
        }
        if sequel != Sequel::Deleted && database.row.is_empty() {
            self.set_row(base, row);
        }
        if let Sequel::Recreated(_) = sequel {
            self.write(1, self.base(base)).ok();
        }
    }
}
