//! Finds the cause behind the last failure of a database, from all that the run has heard.

use super::hanging::hung_disks;
use super::state::{Handle, State};
use crate::plan::{Peers, has_quorum};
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
    let (hindrance, suspects) = handle.with(|state| state.suspects(hindrance, members, dropped));
    let mut failing = handle.with(|state| state.services.failing.clone()).into_iter();
    if let Some((service, message)) = failing.find(|(service, _)| suspects.contains(service)) {
        return (Hindrance::DiskFails { service, message }, Peers::new());
    }
    match hung_disks(handle, id, &suspects).await.pop_first() {
        Some(service) => (Hindrance::DiskHangs { service }, Peers::new()),
        None if matches!(hindrance, Hindrance::Down { .. }) => (hindrance, Peers::new()),
        None => (hindrance, suspects),
    }
}

impl<O> State<O> {
    fn suspects(
        &self,
        hindrance: Hindrance,
        members: &Peers,
        dropped: &Peers,
    ) -> (Hindrance, Peers) {
        let (silent, hanging) = (members & &self.silent(), &self.services.hanging);
        let hindrance = self
            .culprit(&hindrance, members)
            .map_or(hindrance, |service| Hindrance::Down { service });
        let suspects = match &hindrance {
            Hindrance::Down { service } => Peers::from([service.clone()]),
            Hindrance::NoQuorum | Hindrance::NoFile => silent,
            // A service deletes its orphan node when it joins the election, but a dropped service
            // can't join.
            Hindrance::NoMaster => [members & hanging, dropped - &silent, members - &silent]
                .into_iter()
                .find(|it| !it.is_empty())
                .unwrap_or_default(),
            _ => Peers::new(),
        };
        (hindrance, suspects)
    }

    /// The silent service that explains a failure. A run works around services that are down from
    /// its start, as long as the others are a majority.
    fn culprit(&self, hindrance: &Hindrance, members: &Peers) -> Option<String> {
        let is_blocked = !has_quorum(members, |service| !self.is_silent(service));
        (members & &self.silent()).into_iter().find(|service| {
            let (is_new, hangs) =
                (!self.services.dead.contains(service), self.services.hanging.contains(service));
            match hindrance {
                Hindrance::Failed { message } => {
                    is_blocked
                        || self.services.failing.contains_key(service)
                        || is_new && (hangs || message.contains(service))
                }
                Hindrance::SlowCopy { .. } | Hindrance::Unanswered { .. } => is_new,
                Hindrance::NoMaster => (is_new || is_blocked) && !hangs,
                Hindrance::Behind { .. } => is_blocked,
                _ => false,
            }
        })
    }
}
