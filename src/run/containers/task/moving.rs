//! Moves one container off a service. The move itself is a [`Job`], as that of a base.

use super::claim::{self, Claim, Claims};
use super::subject::{Attempt, Subject};
use super::{leftovers, receiver};
use crate::plan::{Method, Peers};
use crate::run::containers::deletion::Deletion;
use crate::run::containers::event::ContainerOutcome as Outcome;
use crate::run::containers::index;
use crate::run::containers::reference::{self, KEPT};
use crate::run::database::permit::Leftovers;
use crate::run::database::{Kind, only};
use crate::run::job::{self, Job};
use crate::run::report::{Hindrance, Retention};
use crate::run::times::CLIENT_TIME;

struct Move<'a, 'b> {
    subject: &'a mut Subject<'b>,
    from: &'a str,
    to: Option<&'a String>,
    claims: Claims<'a>,
    /// Whether the container had no claim.
    is_new: bool,
    failed_receivers: Peers,
}

/// Moves a container, and corrects the indexes. Returns `None` if the run stops before the move.
pub(super) async fn move_away(
    subject: &mut Subject<'_>,
    from: &str,
    to: Option<&String>,
) -> Attempt<Option<Outcome>> {
    subject.refresh().await?;
    let (row, mut claims) = (subject.row()?, Claims::read(subject, from).await?);
    let (begun, is_new) = (claims.begun(&row), claims.is_empty());
    if begun.is_none() && !row.is_empty() {
        // Otherwise two killed runs could wait for each other.
        claims.end(subject).await?;
    }
    let mut task = Move { subject, from, to, claims, is_new, failed_receivers: Peers::new() };
    let outcome = match begun {
        Some(claim) => task.carry_out(claim, true).await?,
        None if row.is_empty() => task.clear_deleted(task.subject.gone()).await?,
        None => match task.begin(&row).await {
            Ok(Some(claim)) => task.carry_out(claim, false).await?,
            Ok(None) => Some(Outcome::Elsewhere),
            Err(outcome) if task.subject.is_deleted(&outcome).await => {
                task.clear_deleted(Outcome::Deleted).await?
            }
            Err(outcome) => return Err(outcome),
        },
    };
    match &outcome {
        Some(Outcome::Moved { .. } | Outcome::Deleted) => task.leave_index().await,
        // An earlier run may have failed to correct the indexes.
        Some(Outcome::Elsewhere | Outcome::Cleared) => {
            task.enter_indexes(&row).await;
            task.leave_index().await;
        }
        _ => {}
    }
    Ok(outcome)
}

impl Move<'_, '_> {
    /// Whether the source has not answered since the start.
    fn is_dead(&self) -> bool {
        self.subject.handle.with(|state| state.services.dead.contains(self.from))
    }

    /// Checks that a move can begin, and chooses its receiver. This changes nothing.
    async fn prepare(&mut self, row: &Peers) -> Attempt<Claim> {
        self.claims.refuse_others(self.subject).await?;
        // A move is stuck with both its services in the row if another peer dies. The receiver of
        // that move then already replaces the dead peer.
        let has_surplus = self.claims.has_surplus(row);
        let to = self.to.filter(|_| !has_surplus);
        let (handle, from) = (self.subject.handle, self.from);
        let mut services = row.clone();
        // A proxy repeats a request that names a service without a file.
        services.extend(to.filter(|to| handle.with(|state| state.is_silent(to))).cloned());
        let files = self.subject.files(&services).await?;
        if self.is_new {
            leftovers::unlink(self.subject, row, &files).await?;
        }
        if let Some(to) = to {
            handle.with(|state| receiver::check(state, row, from, to))?;
        }
        self.subject.admit(row, &files).await?;
        let to = match to {
            None if !has_surplus => {
                Some(receiver::choose(handle, row, from, &self.failed_receivers).await?)
            }
            to => to.cloned(),
        };
        if !reference::fits(&row.iter().chain(&to).cloned().collect()) {
            return Err(Outcome::LinkTooLong);
        }
        let claim = Claim::new(row.clone(), to);
        let is_up = |service: &str| files.up.contains(service) || !services.contains(service);
        match claim.course(self.from).method(row, 0, is_up).map_err(Hindrance::from)? {
            Method::Move => Ok(claim),
            _ => Err(Hindrance::NoQuorum.into()),
        }
    }

    /// Makes the move of a claim. While receivers fail, tries others.
    async fn carry_out(&mut self, mut claim: Claim, is_begun: bool) -> Attempt<Option<Outcome>> {
        let mut outcome = self.attempt(&claim, is_begun).await?;
        while let Some(Outcome::Stuck { reason, half_changed: false }) = &outcome
            && let Some(service) = receiver::culprit(reason)
            && claim.to.as_ref() == Some(service)
            && self.to != Some(service)
            && self.subject.row()? == claim.peers
        {
            self.failed_receivers.insert(service.clone());
            if let Hindrance::Refused { .. } = reason {
                self.subject.handle.with(|state| state.own.refusing.insert(service.clone()));
            }
            // Without another receiver, the report needs the failure of this receiver.
            let Ok(next) = self.prepare(&claim.peers).await else { break };
            claim = next;
            outcome = self.attempt(&claim, false).await?;
        }
        Ok(outcome)
    }

    /// Stores a claim, makes its move, and deletes the claim unless the container may be half changed.
    async fn attempt(&mut self, claim: &Claim, is_begun: bool) -> Attempt<Option<Outcome>> {
        let (course, to) = (claim.course(self.from), claim.to.clone());
        let is_peer = self.subject.known().row().contains(self.from);
        let moved = if is_peer || to.is_some() { Outcome::Moved { to } } else { Outcome::Cleared };
        if self.subject.is_dry() {
            return Ok(Some(moved));
        }
        self.claims.take(self.subject, claim).await?;
        let job = Job::new(self.subject.directory(), course.clone(), Kind::Move, 1, 0);
        let mut result = job.carry_out().await.unwrap_or_default();
        self.subject.old_copies.extend(result.old_copies.drain(..));
        self.subject.renamed.append(&mut result.renamed);
        if let Some(reason) = result.hindrance.take_if(|_| !self.subject.handle.has_time()) {
            // The claim stays, as after a kill.
            return Err(Outcome::Stuck { reason, half_changed: true });
        }
        let deletion = Deletion { handle: self.subject.handle, id: self.subject.id };
        if !result.is_settled {
            self.examine(claim, &mut result).await?;
        } else if !self.subject.known().kept.is_empty() {
            // The container names its kept copies itself.
            self.claims.delete_marks(self.subject, vec![KEPT.to_owned()]).await?;
        }
        let row = self.subject.known().row();
        if row.is_empty() {
            claim::sweep(self.subject).await?;
            if deletion.may_return() {
                self.subject.refuse_late()?;
            }
            return Ok(Some(Outcome::Deleted));
        }
        let is_moved = result.is_settled && row == *course.last();
        let half_changed = !result.is_settled && (is_begun || result.is_half_changed);
        // Without a receiver, only the claim says that the row has a replica too many.
        // And after the last link, only the claim brings a later run back to clean up.
        let is_open = half_changed || claim.to.is_none() || row == *course.last();
        if is_moved {
            self.enter_indexes(&if self.is_new { &row - &claim.peers } else { row.clone() }).await;
            self.claims.finish(self.subject).await?;
        } else if course.point(&row).is_some() && is_open {
            self.claims.end(self.subject).await?;
        } else {
            self.claims.release(self.subject).await?;
        }
        if is_moved && moved == Outcome::Cleared && self.subject.old_copies.contains_key(self.from)
        {
            return Ok(Some(Outcome::Elsewhere));
        }
        // A new container can have the planned row by chance, and the old data from the receiver.
        let is_moved = is_moved && result.hindrance != Some(Hindrance::Undeleted);
        let stuck = result.hindrance.map(|reason| Outcome::Stuck { reason, half_changed });
        Ok(is_moved.then_some(moved).or(stuck))
    }

    /// Finds out whether a deletion has ended a job, and takes care of the files outside the row.
    async fn examine(&mut self, claim: &Claim, result: &mut job::Outcome) -> Attempt<()> {
        match (Deletion { handle: self.subject.handle, id: self.subject.id })
            .conclude(&claim.peers)
            .await
        {
            Ok(found) => result.hindrance = found.or(result.hindrance.take()),
            // The row may have returned since it was read.
            Err(reason) if self.subject.known().links.is_empty() => return Err(reason.into()),
            Err(_) => {}
        }
        let (course, known) = (claim.course(self.from), self.subject.known());
        if course.point(&known.row()).is_some() {
            return Ok(());
        }
        if !known.was_deleted && !known.links.is_empty() {
            return self.subject.name_files(&course.services()).await;
        }
        result.hindrance = Some(Hindrance::Undeleted);
        let left = Leftovers {
            peers: result.peers.take().unwrap_or_else(|| claim.peers.clone()),
            movers: &claim.peers ^ course.last(),
            copied: result.copied.clone(),
        };
        leftovers::remove(self.subject, &left).await
    }

    /// Whether the source has a file. A dead source counts as empty.
    async fn has_file(&self) -> Attempt<bool> {
        let files = self.subject.files(&only(self.from)).await?;
        if files.up.is_empty() && !self.is_dead() {
            return Err(Hindrance::Down { service: self.from.to_owned() }.into());
        }
        Ok(!files.held.is_empty())
    }

    /// Ends the work on a container without a row. `gone` is the outcome if the source has no file.
    async fn clear_deleted(&mut self, gone: Outcome) -> Attempt<Option<Outcome>> {
        claim::sweep(self.subject).await?;
        let source = only(self.from);
        let files = self.subject.files(&source).await?;
        if files.up.is_empty() && !self.is_dead() {
            self.subject.old_copies.insert(self.from.to_owned(), Retention::Down);
        }
        if files.held.is_empty() {
            return Ok(Some(gone));
        }
        // A deletion removes the files after the row.
        self.subject.handle.sleep(CLIENT_TIME).await;
        self.subject.read_again().await?;
        if !self.subject.known().links.is_empty() {
            return Err(Hindrance::Undeleted.into());
        }
        if let Some(left) = leftovers::behind(self.subject, self.from).await {
            // This run has not seen the deletion, so a copy needs its proof too.
            leftovers::remove(self.subject, &Leftovers { copied: Peers::new(), ..left }).await?;
            self.subject.old_copies.remove(self.from);
        }
        Ok(Some(if self.has_file().await? { Outcome::Orphan } else { Outcome::Deleted }))
    }

    /// The claim for a new move. If the row doesn't name the source, the move only removes its file.
    async fn begin(&mut self, row: &Peers) -> Attempt<Option<Claim>> {
        if row.contains(self.from) {
            return self.prepare(row).await.map(Some);
        }
        let service = only(self.from);
        if !self.has_file().await? {
            self.claims.release(self.subject).await?;
            return Ok(None);
        }
        // The service may be the receiver of another move. A new claim would replace the claim of that move.
        if let Some(from) = self.claims.other_on(row) {
            return Err(Outcome::Busy { from });
        }
        let files = self.subject.files(row).await?;
        self.subject.admit(row, &files).await?;
        // This is the end of a move, so the job also drops the service from lists that still have it.
        Ok(Some(Claim::new(row | &service, None)))
    }

    async fn enter_indexes(&mut self, services: &Peers) {
        let handle = self.subject.handle;
        let has_index =
            async |service| index::find(handle, service).await.map_or(true, |it| !it.is_empty());
        for service in services {
            // A namespace can do without indexes.
            if has_index(self.from).await || has_index(service).await {
                self.subject.index(service, true).await;
            }
        }
    }

    /// The next run finds the container by the source's entry. So keep this entry while another
    /// index lacks the container, or a source that isn't dead has a copy.
    async fn leave_index(&mut self) {
        let has_copy = self.subject.old_copies.contains_key(self.from) && !self.is_dead();
        if self.subject.index_failure.is_none() && !has_copy {
            self.subject.index(self.from, false).await;
            // The rdir services of a dead service may be gone too, and nothing needs its index.
            if self.is_dead()
                && let Some(failure) = self.subject.index_failure.take()
            {
                index::skip(self.subject.handle, self.from, &failure);
            }
        }
    }
}
