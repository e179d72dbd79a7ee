//! Moves one container off a service. The move itself is a [`Job`], as that of a base.

use super::claim::{self, Claim, Claims};
use super::subject::{Attempt, Subject};
use super::{leftovers, receiver};
use crate::plan::course::{Method, Peers};
use crate::run::containers::event::ContainerOutcome as Outcome;
use crate::run::containers::index::{self, Change};
use crate::run::containers::reference::{self, KEPT};
use crate::run::containers::state::Arrival;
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

/// The run that has begun a move.
#[derive(Clone, Copy, PartialEq, Eq)]
enum BegunBy {
    ThisRun,
    EarlierRun,
}

/// Moves a container, and corrects the indexes. Returns `None` if the run stops before the move.
pub(super) async fn move_away(
    subject: &mut Subject<'_>,
    from: &str,
    to: Option<&String>,
) -> Attempt<Option<Outcome>> {
    subject.refresh().await?;
    let row = subject.row()?;
    let claims = Claims::read(subject, from).await?;
    let is_new = claims.is_empty();
    let mut task = Move { subject, from, to, claims, is_new, failed_receivers: Peers::new() };
    let outcome = match task.claims.begun(&row) {
        Some(claim) => task.carry_out(claim, BegunBy::EarlierRun).await?,
        None if row.is_empty() => task.clear_deleted(task.subject.gone()).await?,
        None => task.begin(&row).await?,
    };
    match &outcome {
        Some(Outcome::Moved { .. } | Outcome::Deleted) => task.leave_index().await,
        // An earlier run may have failed to correct the indexes.
        Some(Outcome::Elsewhere | Outcome::Cleared) => {
            task.enter_indexes(&(&row - &task.claims.joining(&row))).await;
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

    /// Makes a new move of a container that has no move to continue.
    async fn begin(&mut self, row: &Peers) -> Attempt<Option<Outcome>> {
        // Otherwise two killed runs could wait for each other.
        self.claims.end(self.subject).await?;
        let prepared = if row.contains(self.from) {
            self.prepare(row).await.map(Some)
        } else {
            self.prepare_removal(row).await
        };
        match prepared {
            Ok(Some(claim)) => self.carry_out(claim, BegunBy::ThisRun).await,
            Ok(None) => Ok(Some(Outcome::Elsewhere)),
            Err(outcome) if self.subject.is_deleted(&outcome).await => {
                self.clear_deleted(Outcome::Deleted).await
            }
            Err(outcome) => Err(outcome),
        }
    }

    /// Checks that a move can begin, and chooses its receiver. This changes nothing, except that it
    /// takes back the link of a killed run if the container was deleted.
    async fn prepare(&mut self, row: &Peers) -> Attempt<Claim> {
        let handle = self.subject.handle;
        self.claims.refuse_others(self.subject).await?;
        // A move is stuck with both its services in the row if another peer dies. The receiver of
        // that move then already replaces the dead peer.
        let needs_receiver = !self.claims.has_surplus(row);
        let named_receiver = if needs_receiver { self.to } else { None };
        let mut asked = row.clone();
        // A proxy repeats a request that names a service without a file, so only a silent receiver
        // is asked.
        if let Some(to) = named_receiver
            && handle.with(|state| state.is_silent(to))
        {
            asked.insert(to.clone());
        }
        let files = self.subject.files(&asked).await?;
        if self.is_new {
            leftovers::unlink(self.subject, row, &files).await?;
        }
        if let Some(to) = named_receiver {
            handle.with(|state| receiver::check(state, row, self.from, to))?;
        }
        self.subject.admit(row, &files).await?;
        let mut to = named_receiver.cloned();
        if needs_receiver && to.is_none() {
            to = Some(receiver::choose(handle, row, self.from, &self.failed_receivers).await?);
        }
        let claim = Claim::new(row.clone(), to);
        let down = &asked - &files.up;
        self.refuse_impossible(&claim, &down)?;
        Ok(claim)
    }

    /// Fails if a row of the move doesn't fit into a link, or has no quorum without the services that
    /// are `down`.
    fn refuse_impossible(&self, claim: &Claim, down: &Peers) -> Attempt<()> {
        let mut longest_row = claim.peers.clone();
        longest_row.extend(claim.to.clone());
        if !reference::fits(&longest_row) {
            return Err(Outcome::LinkTooLong);
        }
        let is_up = |service: &str| !down.contains(service);
        match claim.course(self.from).method(&claim.peers, 0, is_up).map_err(Hindrance::from)? {
            Method::Move => Ok(()),
            _ => Err(Hindrance::NoQuorum.into()),
        }
    }

    /// The claim for a move that only removes the file of a source outside the row. `None` if the
    /// source has no file.
    async fn prepare_removal(&mut self, row: &Peers) -> Attempt<Option<Claim>> {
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
        Ok(Some(Claim::new(row | &only(self.from), None)))
    }

    /// Makes the move of a claim. While receivers fail, tries others.
    async fn carry_out(&mut self, mut claim: Claim, begun_by: BegunBy) -> Attempt<Option<Outcome>> {
        let mut outcome = self.attempt(&claim, begun_by).await?;
        while let Some(Outcome::Stuck { reason, half_changed: false }) = &outcome {
            let Some(failed) = self.replaceable_receiver(&claim, reason) else { break };
            if self.subject.row()? != claim.peers {
                break;
            }
            if let Hindrance::Refused { .. } = reason {
                self.subject.handle.with(|state| state.own.refusing.insert(failed.clone()));
            }
            self.failed_receivers.insert(failed);
            // Without another receiver, the report needs the failure of this receiver.
            let Ok(next) = self.prepare(&claim.peers).await else { break };
            claim = next;
            let Some(latest) = self.attempt(&claim, BegunBy::ThisRun).await? else {
                // The run has stopped, and still has to name the copy on the receiver that has failed.
                self.subject.handle.with(|state| state.report.stopped = true);
                break;
            };
            outcome = Some(latest);
        }
        Ok(outcome)
    }

    /// The receiver of a claim, if it has caused a hindrance and the caller has not named it.
    fn replaceable_receiver(&self, claim: &Claim, hindrance: &Hindrance) -> Option<String> {
        let culprit = receiver::culprit(hindrance)?;
        let is_receiver = claim.to.as_ref() == Some(culprit);
        let is_named = self.to == Some(culprit);
        if is_receiver && !is_named { Some(culprit.clone()) } else { None }
    }

    /// Stores a claim, makes its move, and deletes the claim unless the container may be half changed.
    async fn attempt(&mut self, claim: &Claim, begun_by: BegunBy) -> Attempt<Option<Outcome>> {
        let success = self.outcome_of_success(claim);
        if self.subject.is_dry() {
            return Ok(Some(success));
        }
        self.claims.take(self.subject, claim).await?;
        let result = self.run_job(claim).await;
        let hindrance = result.hindrance.clone();
        match (self.conclude(claim, result, begun_by, success).await, hindrance) {
            // The claim stays, as after a kill. An unsent request would hide the cause.
            (Err(_), Some(reason)) if !self.subject.handle.has_time() => {
                Err(Outcome::Stuck { reason, half_changed: true })
            }
            (outcome, _) => outcome,
        }
    }

    /// Brings the claim and the indexes in line with the result of a job.
    async fn conclude(
        &mut self,
        claim: &Claim,
        mut result: job::Outcome,
        begun_by: BegunBy,
        success: Outcome,
    ) -> Attempt<Option<Outcome>> {
        if !result.is_settled {
            self.examine(claim, &mut result).await?;
        } else if !self.subject.known().kept.is_empty() {
            // The container names its kept copies itself.
            self.claims.delete_marks(self.subject, vec![KEPT.to_owned()]).await?;
        }
        let row = self.subject.known().row();
        if row.is_empty() {
            claim::sweep(self.subject).await?;
            if self.subject.deletion().may_return() {
                self.subject.refuse_late()?;
            }
            return Ok(Some(Outcome::Deleted));
        }
        let is_moved = result.is_settled && row == *claim.course(self.from).last();
        if !is_moved {
            return self.end_unfinished(claim, result, begun_by).await;
        }
        self.enter_indexes(&self.unindexed(claim)).await;
        self.claims.finish(self.subject).await?;
        if success == Outcome::Cleared && self.subject.old_copies.contains_key(self.from) {
            // The old file stays, so nothing was cleared.
            return Ok(Some(Outcome::Elsewhere));
        }
        // A new container can have the planned row by chance, and the old data from the receiver.
        if result.hindrance == Some(Hindrance::Undeleted) {
            return Ok(Some(Hindrance::Undeleted.into()));
        }
        Ok(Some(success))
    }

    /// The outcome if the move of a claim succeeds from the present row.
    fn outcome_of_success(&self, claim: &Claim) -> Outcome {
        let is_peer = self.subject.known().row().contains(self.from);
        if is_peer || claim.to.is_some() {
            Outcome::Moved { to: claim.to.clone() }
        } else {
            Outcome::Cleared
        }
    }

    /// Runs the job of a stored claim, and records the files that it leaves.
    async fn run_job(&mut self, claim: &Claim) -> job::Outcome {
        let services = self.unindexed(claim);
        let arrival = self.subject.entry().map(|entry| Arrival {
            from: self.from.to_owned(),
            services,
            entry,
        });
        self.subject.handle.with(|state| state.own.reference(self.subject.id).arrival = arrival);

        let job = Job::new(self.subject.directory(), claim.course(self.from), Kind::Move, 1, 0);
        let mut result = Box::pin(job.carry_out()).await.unwrap_or_default();
        self.subject.old_copies.extend(result.old_copies.drain(..));
        self.subject.newer_copies.append(&mut result.newer);
        self.subject.earlier_copies.append(&mut result.earlier);
        self.subject.kept_after_restarts.append(&mut result.kept_after_restarts);
        self.subject.renamed.append(&mut result.renamed);
        self.subject.suspects.clone_from(&result.restart);
        result
    }

    /// Ends a move that its job has not completed. The claim stays if a later run needs it.
    async fn end_unfinished(
        &mut self,
        claim: &Claim,
        result: job::Outcome,
        begun_by: BegunBy,
    ) -> Attempt<Option<Outcome>> {
        let row = self.subject.known().row();
        let may_have_changed = begun_by == BegunBy::EarlierRun || result.is_half_changed;
        let half_changed = may_have_changed && !result.is_settled;
        // Without a receiver, only the claim says that the row has a replica too many.
        let only_drops = claim.to.is_none();
        // After the last link, only the claim brings a later run back to clean up.
        let has_last_row = row == *claim.course(self.from).last();
        let needs_claim = half_changed || only_drops || has_last_row;
        if needs_claim && claim.continues(self.from, &row) {
            self.claims.end(self.subject).await?;
        } else {
            self.claims.release(self.subject).await?;
        }
        Ok(result.hindrance.map(|reason| Outcome::Stuck { reason, half_changed }))
    }

    /// Finds out whether a deletion has ended a job, and takes care of the files outside the row.
    async fn examine(&mut self, claim: &Claim, result: &mut job::Outcome) -> Attempt<()> {
        match self.subject.deletion().conclude(&claim.peers).await {
            Ok(Some(hindrance)) => result.hindrance = Some(hindrance),
            // The row may have returned since it was read.
            Err(reason) if self.subject.known().links.is_empty() => return Err(reason.into()),
            Ok(None) | Err(_) => {}
        }
        let known = self.subject.known();
        if claim.continues(self.from, &known.row()) {
            return Ok(());
        }
        let course = claim.course(self.from);
        let was_deleted = known.was_deleted || known.links.is_empty();
        if !was_deleted {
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
        let files = self.subject.files(&only(self.from)).await?;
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

    /// Adds the container to the indexes of some services.
    async fn enter_indexes(&mut self, services: &Peers) {
        for service in &(services - &self.subject.known().indexed) {
            if index::is_expected(self.subject.handle, self.from, service).await {
                self.subject.update_index(service, Change::Add).await;
            }
        }
    }

    /// The services whose indexes need an entry after the move of a claim.
    fn unindexed(&self, claim: &Claim) -> Peers {
        let row = claim.course(self.from).last().clone();
        // An earlier move may have left any peer without an entry.
        let is_first_move = self.is_new && claim.to.is_some();
        if is_first_move { &row - &claim.peers } else { row }
    }

    /// The next run finds the container by the source's entry. So keep this entry while another
    /// index lacks the container, or a source that isn't dead has a copy.
    async fn leave_index(&mut self) {
        let has_copy = self.subject.old_copies.contains_key(self.from) && !self.is_dead();
        if self.subject.index_failure.is_some() || has_copy {
            return;
        }
        self.subject.update_index(self.from, Change::Delete).await;
        // The rdir services of a dead service may be gone too, and nothing needs its index.
        if self.is_dead()
            && let Some(failure) = self.subject.index_failure.take()
        {
            index::skip(self.subject.handle, self.from, &failure);
        }
    }
}
