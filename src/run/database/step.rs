//! The result of a decision: some actions, and what follows them.

use super::permit::{Check, CopyFile, FetchFile, Link, RemoveFile, StorePeers};
use crate::plan::course::Peers;
use crate::run::report::{Hindrance, Retention};

/// A step, or the reason why there is none.
pub(super) type Decision = Check<Step>;

#[derive(Debug)]
pub(in crate::run) struct Step {
    /// Each is taken only if those before it have succeeded.
    pub(in crate::run) actions: Vec<Action>,
    pub(in crate::run) then: Then,
}

#[derive(Debug)]
pub(in crate::run) enum Action {
    StorePeers(StorePeers),
    Link(Link),
    Copy(CopyFile),
    Fetch(FetchFile),
    Remove(RemoveFile),
    /// Names the receiver of a file in the database, since a later run can't see a file on its way.
    Announce(String),
    /// Deletes that name.
    ForgetReceiver,
    /// Raises the version of the master, so that every other copy is behind.
    Raise(String),
    /// Makes the directory name the files of these services as kept, until the database does.
    Keep(Peers),
    /// Reads the election logs of these services before they leave. An absence ends the step.
    ReadLogs(Peers),
    /// Fails unless each of these services confirms, or was silent before.
    Leave(Peers),
    /// Makes a service join the election.
    Join(String),
    /// Makes a receiver load the base, so that it accepts clients.
    Load(String),
    /// Makes a single replica create its file.
    Create(String),
}

#[derive(Debug)]
pub(in crate::run) enum Then {
    LookAgain,
    /// Looks again, but not for the files that this look has seen: an election has just created any
    /// that were missing.
    Elected,
    /// Adds more facts to the same look.
    Inspect(Inspection),
    /// Adds to the same look that the copy to this receiver has ended.
    Copied(String),
    /// The goal is reached. These old copies stay.
    End(Vec<(String, Retention)>),
    Hindered(Hindrance),
}

#[derive(Debug)]
pub(in crate::run) enum Inspection {
    /// Asks who is in the election, and reads the copies of these services. A copy outside the row is
    /// only compared with the others: its peers are not in use.
    Elections(Peers),
    /// Makes these services join the election, and reads the copies.
    Master(Peers),
    /// Compares the files of these services outside the row with that of the master.
    Strays { master: String, services: Peers },
    /// Reads the settings of a service.
    Settings(String),
}

impl Step {
    pub(super) const fn of(actions: Vec<Action>) -> Self {
        Self { actions, then: Then::LookAgain }
    }

    pub(super) const fn inspect(inspection: Inspection) -> Self {
        Self { actions: Vec::new(), then: Then::Inspect(inspection) }
    }

    /// Actions that may remove a hindrance.
    pub(super) const fn against(hindrance: Hindrance, actions: Vec<Action>) -> Self {
        Self { actions, then: Then::Hindered(hindrance) }
    }

    pub(super) const fn end(actions: Vec<Action>, old_copies: Vec<(String, Retention)>) -> Self {
        Self { actions, then: Then::End(old_copies) }
    }
}
