//! The changes that no master can make: of bases without a quorum, of dead bases, and to new
//! addresses. Here the link comes first. The job then finds a master, and stores the peers.

use super::Job;
use crate::plan::{CoursePoint, Method, Peers, has_quorum};
use crate::run::replicas::{Files, only};
use crate::run::report::Hindrance;

impl Job {
    /// Gives the base a new row if no master can do that. Returns false for a normal move.
    pub(super) async fn bypass_master(
        &mut self,
        row: &Peers,
        point: CoursePoint,
        files: &Files,
    ) -> Result<bool, Hindrance> {
        if self.starts_empty && self.is_back {
            return self.return_to_data(row, files).await.map(|()| true);
        }
        let method = self.course.method(row, point.done, |service| files.up.contains(service));
        if self.starts_empty && !files.up.is_disjoint(row) {
            return Err(Hindrance::Returned);
        }
        let next = match method? {
            Method::Move => return Ok(false),
            Method::Restore(later) => {
                let base = self.replicas.base;
                if !self.handle().with(|state| state.may_restore(base)) {
                    return Err(Hindrance::NoQuorum);
                }
                self.confirm_dead(&(row - &files.up))?;
                let next = self.course.rows[later].clone();
                self.copy_from_survivor(row, &next, files).await?;
                // A service that has returned meanwhile gives the base a master of its own.
                self.replicas.files(&(row - &files.up)).await?;
                self.confirm_dead(&(row - &files.up))?;
                self.kept.extend(row - &next);
                next
            }
            Method::StartEmpty => {
                self.confirm_dead(row)?;
                self.starts_empty.then(|| self.course.last().clone()).ok_or(Hindrance::Dead)?
            }
            Method::Link => {
                if let Some(service) = (&(row & &files.held) - self.course.last()).pop_first() {
                    return Err(Hindrance::OldAddress { service });
                }
                self.course.last().clone()
            }
        };
        self.link(row, &next, None).await?;
        self.outcome.is_half_changed = true;
        if !files.held.is_empty() {
            self.favour_receiver(&next, files).await?;
        }
        Ok(true)
    }

    /// Fails unless the services have been down since the start, and for long enough. The preview
    /// names the bases that lose them. A service that stopped later may only be restarting.
    fn confirm_dead(&self, services: &Peers) -> Result<(), Hindrance> {
        let is_dead = self.handle().lock(|exchange, state| {
            let is_dead =
                |it: &String| state.dead.contains(it) && !state.is_awaited(it, exchange.now);
            state.stop.is_none() && services.iter().all(is_dead)
        });
        is_dead.then_some(()).ok_or(Hindrance::NoQuorum)
    }

    async fn copy_from_survivor(
        &self,
        row: &Peers,
        next: &Peers,
        files: &Files,
    ) -> Result<(), Hindrance> {
        let Some(survivor) = row.intersection(&files.held).next() else { return Ok(()) };
        for receiver in next - row {
            if files.held.contains(&receiver) {
                // OpenIO 7 and older can't tell this without a master.
                let known = self.replicas.properties(survivor).await.ok();
                // A receiver that is a peer already can have writes that the survivor lacks.
                if let Some(known) = &known
                    && known.peers.as_ref().is_some_and(|peers| peers.contains(&receiver))
                    && self
                        .replicas
                        .properties(&receiver)
                        .await
                        .is_ok_and(|it| it.has_all_of(known))
                {
                    continue;
                }
                let kept = known.map(|it| it.kept).unwrap_or_default();
                self.overwrite(&receiver, &kept, row, files).await?;
            } else {
                self.replicas.copy(self.sources(row, files), &receiver, false).await?;
            }
        }
        Ok(())
    }

    /// Links a base that started empty with its old services. Nothing is copied.
    async fn return_to_data(&mut self, row: &Peers, files: &Files) -> Result<(), Hindrance> {
        let old = self.course.last().clone();
        if !has_quorum(&old, |service| files.up.contains(service)) {
            return Err(Hindrance::NoQuorum);
        }
        self.wait_for(&old)?;
        if files.held.is_disjoint(&old) {
            return Err(Hindrance::NoOldCopy);
        }
        self.outcome.is_half_changed = true;
        let mut master = row.last().cloned();
        if has_quorum(row, |service| files.held.contains(service)) {
            // With these peers, the present services can't join an election after the link.
            self.replicas.set_peers(&old, None).await?;
            master = self.replicas.master(row).await?.or(master);
        }
        self.link(row, &old, master).await
    }

    /// Makes a service that has received the base the first candidate. If the stored peers have no
    /// quorum, only this service can be elected: it isn't among them, and so uses the row.
    pub(super) async fn favour_receiver(
        &mut self,
        row: &Peers,
        files: &Files,
    ) -> Result<(), Hindrance> {
        if row.len() == 1 {
            // A second peer that meta0 doesn't name votes only with a copy that names it.
            let peers = self.replicas.elections(row).await?.into_values().flatten().flatten();
            for peer in peers.filter(|it| files.up.contains(it) && !row.contains(it)) {
                // One that is in the election can become master before the copy arrives.
                if self.replicas.elections(&only(&peer)).await?.values().all(Option::is_none) {
                    self.replicas.copy(self.sources(row, files), &peer, true).await?;
                }
            }
        }
        let receivers = &(row & &files.up) - &self.course.rows[0];
        // A candidate gives way to a newer copy, so each attempt takes another one.
        self.attempts += 1;
        let Some(receiver) = receivers.iter().cycle().nth(self.attempts - 1) else {
            self.replicas.leave(&(&files.up - row)).await;
            return Ok(());
        };
        self.replicas.leave(&(&files.up - &only(receiver))).await;
        self.replicas.master(&only(receiver)).await.map(drop)
    }

    /// Fails until no service outside the row is in the election of a base that started empty. Its
    /// old and its new services have different data, and each would overwrite the other's.
    pub(super) async fn separate(&self, row: &Peers, files: &Files) -> Result<(), Hindrance> {
        let mut others = self.replicas.elections(&(&files.up - row)).await?;
        others.retain(|_, peers| peers.is_some());
        if others.is_empty() {
            return Ok(());
        }
        self.replicas.leave(&others.into_keys().collect()).await;
        Err(Hindrance::NoMaster)
    }
}
