//! Moves one container off a service. The move itself is a [`Job`], as that of a base.

use super::event::ContainerOutcome as Outcome;
use super::index;
use super::mark::{self, Mark, Marks};
use super::persist::persist;
use super::subject::{Attempt, Subject};
use crate::plan::{Method, Peers};
use crate::proxy::{Answer, Meta2Request, Request};
use crate::run::database::{Kind, only};
use crate::run::hanging;
use crate::run::job::Job;
use crate::run::reference::KEPT_KEY;
use crate::run::report::{Hindrance, Retention};

/// The status with which the load balancer says that no service fits.
const NO_SERVICE: u16 = 481;

struct Move<'a, 'b> {
    subject: &'a mut Subject<'b>,
    from: &'a str,
    to: Option<&'a String>,
    marks: Marks<'a>,
    /// Whether the container had no mark.
    is_new: bool,
}

/// Moves a container, and corrects the indexes. Returns `None` if the run stops before.
pub(super) async fn move_away(
    subject: &mut Subject<'_>,
    from: &str,
    to: Option<&String>,
) -> Attempt<Option<Outcome>> {
    subject.refresh().await?;
    let (row, mut marks) = (subject.row()?, Marks::read(subject, from).await?);
    let (begun, is_new) = (marks.begun(&row), marks.is_empty());
    if begun.is_none() {
        // Otherwise two killed runs could wait for each other.
        marks.end(subject).await?;
    }
    let mut task = Move { subject, from, to, marks, is_new };
    let outcome = match begun {
        Some(mark) => task.carry_out(&mark, true).await?,
        None if row.contains(from) => {
            let mark = task.prepare(&row).await?;
            task.carry_out(&mark, false).await?
        }
        None => task.clear(&row).await?,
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
    /// Whether the service to leave has not answered since the start.
    fn is_dead(&self) -> bool {
        self.subject.handle.with(|state| state.dead.contains(self.from))
    }

    /// Checks that a move can begin, and chooses its receiver. This changes nothing.
    async fn prepare(&mut self, row: &Peers) -> Attempt<Mark> {
        self.marks.refuse_others(self.subject).await?;
        // A move is stuck with both its services in the row if another peer dies. That peer is
        // then replaced already.
        let has_surplus = self.marks.has_surplus(row);
        let to = self.to.filter(|_| !has_surplus);
        if to.is_some_and(|to| row.contains(to)) {
            return Err(Outcome::OnReceiver);
        }
        let services = row.iter().chain(to).cloned().collect();
        let files = self.subject.files(&services).await?;
        self.subject.admit(row, &files).await?;
        let to = match to {
            None if !has_surplus => Some(self.choose(row).await?),
            to => to.cloned(),
        };
        let mark = Mark::new(row.clone(), to);
        let is_up = |service: &str| files.up.contains(service) || !services.contains(service);
        match mark.course(self.from).method(row, 0, is_up).map_err(Hindrance::from)? {
            Method::Move => Ok(mark),
            _ => Err(Hindrance::NoQuorum.into()),
        }
    }

    /// Makes the load balancer choose a receiver.
    async fn choose(&self, row: &Peers) -> Attempt<String> {
        let (handle, known) = (self.subject.handle, row - &only(self.from));
        let poll = || async {
            // The conscience takes some time to notice that a service is down.
            let (namespace, silent) = handle.with(|state| {
                let silent = &(&state.silent() & &state.containers.services) - row;
                (state.options.namespace.clone(), silent)
            });
            let request = Meta2Request::poll(&namespace, &known, &(&silent | &only(self.from)));
            let request = Request::Meta2(request);
            let message = match handle.send(request.clone()).await {
                Answer::Addresses(all) => match all.into_iter().find(|it| !row.contains(it)) {
                    Some(receiver) => return Ok(Ok(receiver)),
                    None => "the pool meta2 has fewer replicas than the container".to_owned(),
                },
                Answer::Error { status: 400 | NO_SERVICE, message } => message,
                answer => return Err(Hindrance::failed(&request, answer)),
            };
            // The only service that fits may be restarting.
            hanging::probe(handle, &Vec::from_iter(silent.clone())).await;
            let may_pass = handle.lock(|exchange, state| {
                silent.iter().any(|it| !state.is_silent(it) || state.is_awaited(it, exchange.now))
            });
            if may_pass {
                Err(Hindrance::failed(&request, message))
            } else {
                Ok(Err(Outcome::NoReceiver { message }))
            }
        };
        persist(handle, poll).await?
    }

    /// Makes the move of a mark. If its receiver fails, tries once more with another one.
    async fn carry_out(&mut self, mark: &Mark, is_begun: bool) -> Attempt<Option<Outcome>> {
        let outcome = self.attempt(mark, is_begun).await?;
        let Some(Outcome::Stuck { reason, half_changed: false }) = &outcome else {
            return Ok(outcome);
        };
        let is_receiver = match reason {
            Hindrance::Down { service } | Hindrance::Kept { service } => {
                mark.to.as_ref() == Some(service) && self.to != Some(service)
            }
            _ => false,
        };
        if !is_receiver || self.subject.row()? != mark.peers {
            return Ok(outcome);
        }
        let mark = self.prepare(&mark.peers).await?;
        self.attempt(&mark, false).await
    }

    /// Stores a mark, makes its move, and deletes the mark unless the container may be half changed.
    async fn attempt(&mut self, mark: &Mark, is_begun: bool) -> Attempt<Option<Outcome>> {
        let (course, to) = (mark.course(self.from), mark.to.clone());
        let is_peer = self.subject.known().row().contains(self.from);
        let moved = if is_peer || to.is_some() { Outcome::Moved { to } } else { Outcome::Cleared };
        if self.subject.is_dry() {
            return Ok(Some(moved));
        }
        self.marks.claim(self.subject, mark).await?;
        let job = Job::new(self.subject.replicas(), course.clone(), Kind::Move, 1, 0);
        let result = job.carry_out().await.unwrap_or_default();
        self.subject.old_copies.extend(result.old_copies);
        if !result.is_settled {
            // A client may have deleted the container. If this fails, the mark stays.
            _ = self.subject.read_again().await;
        } else if !self.subject.known().kept.is_empty() {
            // The container names its kept copies itself.
            mark::delete(self.subject, vec![KEPT_KEY.to_owned()]).await?;
        }
        let row = self.subject.known().row();
        let is_moved = result.is_settled && row == *course.last();
        let half_changed = !result.is_settled && (is_begun || result.is_half_changed);
        if is_moved {
            // Until this is done, the mark tells the next move that an index lacks the container.
            self.enter_indexes(&if self.is_new { &row - &mark.peers } else { row.clone() }).await;
        }
        // Without a receiver, only the mark says that the row has a replica too many.
        if !is_moved && course.point(&row).is_some() && (half_changed || mark.to.is_none()) {
            self.marks.end(self.subject).await?;
        } else {
            self.marks.release(self.subject).await?;
        }
        if row.is_empty() {
            // The receiver may have its copy, and may not have been a peer at the deletion.
            self.subject.old_copies.extend(mark.to.clone().map(|to| (to, Retention::Kept)));
            return Ok(Some(Outcome::Deleted));
        }
        if is_moved && moved == Outcome::Cleared && self.subject.old_copies.contains_key(self.from)
        {
            return Ok(Some(Outcome::Elsewhere));
        }
        let stuck = result.hindrance.map(|reason| Outcome::Stuck { reason, half_changed });
        Ok(is_moved.then_some(moved).or(stuck))
    }

    /// Removes the file of a service that the directory doesn't name.
    async fn clear(&mut self, row: &Peers) -> Attempt<Option<Outcome>> {
        let service = only(self.from);
        let files = self.subject.files(&service).await?;
        if files.up.is_empty() && !self.is_dead() {
            return Err(Hindrance::Down { service: self.from.to_owned() }.into());
        }
        if files.held.is_empty() || row.is_empty() {
            self.marks.release(self.subject).await?;
            return Ok(Some(match (row.is_empty(), files.held.is_empty()) {
                (true, true) => self.subject.gone(),
                (true, false) => Outcome::Orphan,
                (false, _) => Outcome::Elsewhere,
            }));
        }
        // The service may be the receiver of another move. And a claim would drop the mark of that.
        if let Some(from) = self.marks.other_on(row) {
            return Err(Outcome::Busy { from });
        }
        let files = self.subject.files(row).await?;
        self.subject.admit(row, &files).await?;
        // This is the end of a move, so the job also drops the service from lists that still have it.
        self.attempt(&Mark::new(row | &service, None), false).await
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

    /// The next run finds the container by the entry of the service. So that stays while an index
    /// lacks it, and as long as an old copy, unless the service is dead.
    async fn leave_index(&mut self) {
        let has_copy = self.subject.old_copies.contains_key(self.from) && !self.is_dead();
        if self.subject.index_failure.is_none() && !has_copy {
            self.subject.index(self.from, false).await;
        }
    }
}
