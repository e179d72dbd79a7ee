//! Changes the peers of a base that has a master, by one service at a time.

use super::{AfterLook, Job};
use crate::plan::{Peers, has_quorum};
use crate::run::replicas::{Files, only};
use crate::run::report::Hindrance;
use crate::run::view::View;

/// Whether two lists differ by at most one service, so that their majorities overlap.
pub(super) fn is_adjacent(one: &Peers, other: &Peers) -> bool {
    one.symmetric_difference(other).count() <= 1
}

impl Job {
    /// Advances a base whose lists of peers differ.
    pub(super) async fn reconcile(
        &mut self,
        view: &View,
        target: &Peers,
        files: Files,
    ) -> Result<AfterLook, Hindrance> {
        let View { row, stored, cached, .. } = view;
        let (all, common) = (&(row | stored) | cached, &(row & stored) & cached);
        let extra = &all - row;
        let is_on_course =
            |peers: &Peers| self.course.has_copies && self.course.point(peers).is_some();
        if is_adjacent(&all, &common) {
            // One service is being added or dropped.
            let next = if (&all - &common).is_subset(target) { &all } else { &common };
            return self
                .change_peers(view, if is_on_course(next) { next } else { row }, files)
                .await;
        }
        // A restored base gets its row before its peers.
        let is_restored = cached == row && (stored - row).is_subset(self.original());
        let is_between = is_adjacent(&all, stored) && is_adjacent(&all, cached);
        if is_between
            && is_on_course(&all)
            && !is_restored
            && extra.is_disjoint(&view.properties.kept)
        {
            // A peer that missed a whole move can return, and elect the service that was dropped.
            if stored == row && view.is_overtaken(&self.replicas).await? {
                view.elect(&self.replicas, view.members(|peers| peers != row), row).await;
                return Ok(AfterLook::Again);
            }
            // One service was replaced in one step. The list with both is adjacent to the others.
            self.wait_for(&all)?;
            if extra.iter().all(|service| view.is_up(service)) {
                return self.change_peers(view, &all, files).await;
            }
        }
        if self.course.has_copies {
            self.kept.extend(stored - row);
        }
        // Services that the master doesn't write to are always behind. They fetch the base when
        // it leaves.
        if has_quorum(row, |service| cached.contains(service)) {
            view.compare(&self.replicas, row, false).await?;
        } else if self.course.has_copies {
            self.kept.extend(extra);
        }
        // A master that a former peer refuses can't write. The next one stores the kept copies.
        self.store_peers(view, row)
            .await
            .or_else(|it| if stored == row { Ok(()) } else { Err(it) })?;
        view.elect(&self.replicas, view.members(|peers| peers != row), row).await;
        Ok(AfterLook::Again)
    }

    /// Changes the peers to `next`, which is adjacent to the row and to the peers of the master.
    pub(super) async fn change_peers(
        &mut self,
        view: &View,
        next: &Peers,
        mut files: Files,
    ) -> Result<AfterLook, Hindrance> {
        let View { row, stored, cached, master, .. } = view;
        let distant = &view.members(|peers| !is_adjacent(peers, next)) - &only(master);
        if !distant.is_empty() {
            self.replicas.leave(&distant).await;
            return Ok(AfterLook::Again);
        }
        self.wait_for(&(row | next))?;
        if let Some(service) = next.difference(row).find(|service| !view.is_up(service)) {
            return Err(Hindrance::Down { service: service.clone() });
        }
        let known = &(row | stored) | cached;
        if !known.is_subset(next) {
            view.compare(&self.replicas, next, true).await?;
        }
        // A service in the election gets the base from there. A copy could overwrite newer writes.
        let voters = view.members(|_| true);
        let receivers = (next - &(row & stored)).into_iter().filter(|it| view.is_up(it));
        let (old, new): (Vec<_>, Vec<_>) =
            receivers.partition(|it| files.held.contains(it) || voters.contains(it));
        // An old file has old peers, so it is overwritten before anybody asks its service.
        for receiver in old.iter().filter(|receiver| !known.contains(*receiver)) {
            self.overwrite(receiver, &view.properties.kept, row, &files).await?;
        }
        self.outcome.is_half_changed = true;
        let becomes_single = next.len() == 1 && next != row;
        // A copy of an earlier run may still arrive. It overwrites a single replica, and up to OpenIO 7
        // any master.
        let is_exposed = self.handle().with(|state| {
            if becomes_single {
                return state.has_predecessor;
            }
            (row.len() == 1 || !state.has_direct_loads) && !(&(stored & next) - row).is_empty()
        });
        let wait = self.replicas.copy_time().saturating_sub(self.handle().now());
        if is_exposed && !wait.is_zero() {
            self.handle().sleep(wait).await;
            return Ok(AfterLook::Again);
        }
        if becomes_single {
            // A single peer takes writes without an election, so clients must reach no other.
            self.link(row, next, None).await?;
            return Ok(AfterLook::Again);
        }
        self.store_peers(view, next).await?;
        // Writes to a single replica raise no version, so no election can tell that a copy lacks them.
        let is_single = row.len() == 1;
        for receiver in
            new.into_iter().chain(old.into_iter().filter(|it| is_single && !row.contains(it)))
        {
            let is_copied =
                self.replicas.copy(self.sources(row, &files), &receiver, is_single).await?;
            if is_single && !is_copied {
                self.replicas.leave(&only(&receiver)).await;
                return Ok(AfterLook::Again);
            }
            files.held.insert(receiver);
        }
        if next != row {
            self.link(row, next, None).await?;
        }
        // A receiver can have joined since the look, but then it has the new peers.
        // A peer that was down can have returned, with peers that are older still.
        let down = row.iter().filter(|peer| !view.is_up(peer)).cloned().collect();
        view.elect(&self.replicas, &view.members(|peers| peers != next) | &down, next).await;
        self.files = Some(files);
        Ok(AfterLook::Again)
    }

    /// Replaces the old file of a receiver by a copy, unless it is kept.
    pub(super) async fn overwrite(
        &self,
        receiver: &str,
        kept: &Peers,
        row: &Peers,
        files: &Files,
    ) -> Result<(), Hindrance> {
        if kept.contains(receiver) && !self.handle().with(|state| state.options.remove_kept) {
            return Err(Hindrance::Kept { service: receiver.to_owned() });
        }
        self.replicas.leave(&only(receiver)).await;
        self.replicas.copy(self.sources(row, files), receiver, true).await.map(drop)
    }

    /// The services that can send the base: first the one that the plan has chosen.
    pub(super) fn sources(&self, row: &Peers, files: &Files) -> Vec<String> {
        let done = self.course.point(row).map_or(0, |point| point.done);
        let chosen = self.course.senders.get(done).and_then(Option::as_ref);
        let mut sources: Vec<_> = row.intersection(&files.held).cloned().collect();
        sources.sort_by_key(|service| Some(service) != chosen);
        sources
    }

    /// Stores peers and the services with kept copies, unless the base has them already.
    async fn store_peers(&self, view: &View, peers: &Peers) -> Result<(), Hindrance> {
        let kept = &(&view.properties.kept | &self.kept) - peers;
        let kept = Some(&kept).filter(|kept| **kept != view.properties.kept);
        if view.stored == *peers && kept.is_none() {
            return Ok(());
        }
        let result = self.replicas.set_peers(peers, kept).await;
        if result.is_ok() {
            return result;
        }
        if is_adjacent(&view.cached, &view.stored) && is_adjacent(&view.cached, peers) {
            // Slaves can keep a write that the master has rolled back, and then refuse the next one.
            view.elect(&self.replicas, view.members(|_| true), &view.row).await;
        } else {
            // The master may need the vote of a slave that is behind. This makes it fetch the base.
            _ = view.compare(&self.replicas, &(&view.cached & &view.row), true).await;
        }
        result
    }
}
