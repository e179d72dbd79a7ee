//! One look at a base with a master, and the requests that rely on it.

use std::collections::BTreeMap;

use super::replicas::{Properties, Replicas, only};
use super::report::{Hindrance, Retention};
use crate::plan::{Peers, has_quorum};

/// A base with a master, as one look shows it.
pub(super) struct View {
    pub(super) row: Peers,
    pub(super) master: String,
    /// The properties of the master's copy.
    pub(super) properties: Properties,
    pub(super) stored: Peers,
    /// The peers with which the master was elected.
    pub(super) cached: Peers,
    /// The services that answer, each with its cached peers if it is in the election.
    elections: BTreeMap<String, Option<Peers>>,
}

impl View {
    /// Starts the election of a base, and reads all its lists of peers. `services` are all that may
    /// be in the election. `None` if there is no master.
    pub(super) async fn new(
        replicas: &Replicas,
        row: &Peers,
        services: &Peers,
    ) -> Result<Option<Self>, Hindrance> {
        let Some(master) = replicas.master(row).await? else { return Ok(None) };
        let elections = replicas.elections(&(services | &only(&master))).await?;
        // A master that has left is elected again without help.
        let cached = match elections.get(&master) {
            Some(Some(peers)) => peers.clone(),
            // A single replica has no election.
            Some(None) if row.len() <= 2 => only(&master),
            _ => return Err(Hindrance::NoMaster),
        };
        // A master stays one when it loses its majority, but it can't write.
        if !has_quorum(&cached, |it| elections.contains_key(it) || !services.contains(it)) {
            return Ok(None);
        }
        let properties = replicas.properties(&master).await?;
        let stored = properties.peers.clone().unwrap_or_else(|| cached.clone());
        if cached.len() == 1 && stored.len() > 1 && stored.contains(&master) {
            return Err(Hindrance::NoMaster);
        }
        Ok(Some(Self { row: row.clone(), master, properties, stored, cached, elections }))
    }

    pub(super) fn is_up(&self, service: &str) -> bool {
        self.elections.contains_key(service)
    }

    /// The services whose cached peers pass a test.
    pub(super) fn members(&self, test: impl Fn(&Peers) -> bool) -> Peers {
        let members = self.elections.iter().filter(|(_, peers)| peers.as_ref().is_some_and(&test));
        members.map(|(service, _)| service.clone()).collect()
    }

    /// Whether a slave has the writes of the master. If it has other peers in spite of that, the two
    /// files were created apart, and it gets that of the master.
    pub(super) async fn is_current(
        &self,
        replicas: &Replicas,
        slave: &str,
    ) -> Result<bool, Hindrance> {
        let own = replicas.properties(slave).await?;
        let is_current = own.has_all_of(&self.properties);
        if let Some(peers) = own.peers.filter(|peers| is_current && *peers != self.stored) {
            if peers.contains(&self.master) && !self.stored.contains(&self.master) {
                // The master has a copy from before it was added, so the file of the slave is newer.
                replicas.leave(&only(&self.master)).await;
            } else {
                replicas.copy(vec![self.master.clone()], slave, true).await?;
            }
            return Ok(false);
        }
        Ok(is_current)
    }

    /// Whether a service of the row to which the master doesn't write has writes that it lacks.
    pub(super) async fn is_overtaken(&self, replicas: &Replicas) -> Result<bool, Hindrance> {
        for service in self.row.difference(&self.cached).filter(|service| self.is_up(service)) {
            let own = replicas.properties(service).await?;
            // Clients may have written since the look.
            let master = replicas.properties(&self.master).await?;
            if own.has_all_of(&master) && !master.has_all_of(&own) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Checks that a majority of `peers` has the writes of the master. With `all_up`, each one that
    /// answers must have them.
    pub(super) async fn compare(
        &self,
        replicas: &Replicas,
        peers: &Peers,
        all_up: bool,
    ) -> Result<(), Hindrance> {
        let (mut current, mut behind) = (peers & &only(&self.master), Peers::new());
        for service in peers.iter().filter(|it| **it != self.master && self.is_up(it)) {
            let is_current = self.is_current(replicas, service).await?;
            if is_current { &mut current } else { &mut behind }.insert(service.clone());
        }
        let has_majority = has_quorum(peers, |service| current.contains(service));
        match behind.first() {
            Some(service) if all_up || !has_majority => {
                // A slave fetches the base when it joins the election.
                replicas.leave(&behind).await;
                Err(Hindrance::Behind { service: service.clone() })
            }
            _ => has_majority.then_some(()).ok_or(Hindrance::NoQuorum),
        }
    }

    /// Ends the elections of some services, so that the next one has the peers `next`.
    pub(super) async fn elect(&self, replicas: &Replicas, mut stale: Peers, next: &Peers) {
        // If the master leaves last, the next master already has the new peers. But a single
        // replica takes writes as soon as it has left, so no other may be master then.
        let last = next.first().filter(|_| next.len() == 1).unwrap_or(&self.master);
        let last = stale.take(last);
        replicas.leave(&stale).await;
        replicas.leave(&last.into_iter().collect()).await;
    }

    /// Removes the files of services outside the row, once its copies have been compared. Returns
    /// those that stay. `kept` are to be kept besides those that the base names.
    pub(super) async fn remove_others(
        &self,
        replicas: &Replicas,
        others: &Peers,
        kept: &Peers,
    ) -> Result<Vec<(String, Retention)>, Hindrance> {
        let files = replicas.files(others).await?;
        let kept = &self.properties.kept | kept;
        let remove_kept = replicas.handle.with(|state| state.options.remove_kept);
        let mut old_copies = Vec::new();
        for service in others - &(&files.up - &files.held) {
            let retention = if kept.contains(&service) && !remove_kept {
                Retention::Kept
            } else if !self.row.iter().all(|peer| self.is_up(peer)) {
                Retention::PeerDown
            } else if files.up.contains(&service) && replicas.remove(&service).await? {
                continue;
            } else {
                Retention::Down
            };
            old_copies.push((service, retention));
        }
        let kept = &kept & &old_copies.iter().map(|(service, _)| service.clone()).collect();
        if kept != self.properties.kept {
            replicas.set_peers(&self.row, Some(&kept)).await?;
        }
        Ok(old_copies)
    }
}
