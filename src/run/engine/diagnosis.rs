//! Finds the cause behind the last failure of a database, from all that the run has heard.

use super::hanging::hung_disks;
use super::state::{Handle, State};
use crate::plan::course::{Peers, has_quorum};
use crate::proxy::DatabaseId;
use crate::run::report::Hindrance;

/// Returns the cause behind a hindrance, and the services to start or restart. `members` are the
/// services of the database before and after its change. `dropped` are those that have left it.
pub(in crate::run) async fn diagnose<O: Send + 'static>(
    handle: &Handle<O>,
    id: DatabaseId,
    hindrance: Hindrance,
    members: &Peers,
    dropped: &Peers,
) -> (Hindrance, Peers) {
    let hindrance = match handle.with(|state| state.culprit(&hindrance, members)) {
        Some(service) => Hindrance::Down { service },
        None => hindrance,
    };
    let suspects = handle.with(|state| state.suspects(&hindrance, members, dropped));
    if let Some(of_disk) = disk_fault(handle, id, &suspects).await {
        return (of_disk, Peers::new());
    }
    match hindrance {
        // The hindrance already names the service to start.
        Hindrance::Down { .. } => (hindrance, Peers::new()),
        _ => (hindrance, suspects),
    }
}

/// Finds a suspect whose disk fails, or else a suspect whose disk hangs.
async fn disk_fault<O: Send + 'static>(
    handle: &Handle<O>,
    id: DatabaseId,
    suspects: &Peers,
) -> Option<Hindrance> {
    let failing = handle.with(|state| state.services.failing.clone());
    for (service, message) in failing {
        if suspects.contains(&service) {
            return Some(Hindrance::DiskFails { service, message });
        }
    }
    let service = hung_disks(handle, id, suspects).await.pop_first()?;
    Some(Hindrance::DiskHangs { service })
}

impl<O> State<O> {
    /// The services that may be behind a hindrance.
    fn suspects(&self, hindrance: &Hindrance, members: &Peers, dropped: &Peers) -> Peers {
        match hindrance {
            Hindrance::Down { service } => Peers::from([service.clone()]),
            Hindrance::NoQuorum | Hindrance::Unrestored | Hindrance::NoFile => {
                members & &self.silent()
            }
            Hindrance::NoMaster => self.election_blockers(members, dropped),
            _ => Peers::new(),
        }
    }

    /// The services that most probably block an election.
    fn election_blockers(&self, members: &Peers, dropped: &Peers) -> Peers {
        let hanging = members & &self.services.hanging;
        if !hanging.is_empty() {
            return hanging;
        }
        // A service deletes its orphan node when it joins the election, but a dropped service
        // can't join.
        let silent_members = members & &self.silent();
        let may_have_orphan = dropped - &silent_members;
        if !may_have_orphan.is_empty() {
            return may_have_orphan;
        }
        members - &silent_members
    }

    /// The silent service that explains a failure. A run works around services that are down from
    /// its start, as long as the others are a majority.
    fn culprit(&self, hindrance: &Hindrance, members: &Peers) -> Option<String> {
        let lacks_quorum = !has_quorum(members, |service| !self.is_silent(service));
        let explains_failure = |service: &String| {
            let was_up = !self.services.dead.contains(service);
            let hangs = self.services.hanging.contains(service);
            match hindrance {
                Hindrance::Failed { message } => {
                    let disk_fails = self.services.failing.contains_key(service);
                    let is_involved = hangs || message.contains(service);
                    let broke_request = was_up && is_involved;
                    lacks_quorum || disk_fails || broke_request
                }
                Hindrance::SlowCopy { .. } | Hindrance::Unanswered { .. } => was_up,
                Hindrance::NoMaster if hangs => false,
                // The wait for a silent service can also use up the time that a copy needs.
                Hindrance::NoMaster | Hindrance::Behind { .. } => was_up || lacks_quorum,
                _ => false,
            }
        };
        let silent_members = members & &self.silent();
        silent_members.into_iter().find(explains_failure)
    }
}
