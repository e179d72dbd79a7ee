//! Removes the old copies of a base, or says why they stay.

use super::job::{Aim, Flow, Job};
use super::replicas::Replicas;
use super::report::{Hindrance, Retention};
use super::view::View;
use crate::plan::Peers;

impl Job {
    /// Checks the copies of a base that has its peers, and removes those of other services.
    pub(super) async fn finish(&mut self, view: &View) -> Result<Flow, Hindrance> {
        let row = &view.row;
        let others = &(&self.former(row) | &view.properties.kept) - row;
        if self.starts_empty {
            self.kept.extend(others.iter().cloned());
        }
        self.wait_for(&(row | &others))?;
        view.compare(&self.replicas, row, true).await?;
        self.outcome.old_copies = view.remove_others(&self.replicas, &others, &self.kept).await?;
        self.wait_for(&others).map(|()| Flow::End)
    }

    /// The services that can have a copy from the plan, and don't get one by a later job.
    fn former(&self, row: &Peers) -> Peers {
        if !self.course.has_copies {
            return Peers::new();
        }
        let done = self.course.station(row).map_or(0, |station| station.done);
        let is_last = self.aim == Aim::Retreat || self.line().with(|it| it.options.settle);
        let last = if is_last { self.course.waves.len().min(done + 1) } else { done };
        self.course.rows[..=last].iter().flatten().cloned().collect()
    }
}

impl View {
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
        let remove_kept = replicas.line.with(|state| state.options.remove_kept);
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
