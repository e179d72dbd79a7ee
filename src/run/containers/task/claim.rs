//! The claims of moves, in the properties of the reference of their container.
//!
//! No plan says where a container goes. So a move stores its receiver before it begins, and a later
//! run continues from this claim. Claims also keep runs from different services off one container:
//! each run stores its own claim, and then reads all claims.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::subject::{Attempt, Subject};
use crate::plan::{Course, Peers};
use crate::proxy::{DatabaseId, MARK_PREFIX, mark_in, names_in};
use crate::run::containers::event::ContainerOutcome as Outcome;
use crate::run::containers::reference::{self, KEPT};
use crate::run::database::{Effect, only};
use crate::run::engine::{WaitFor, persist};
use crate::run::report::Hindrance;

/// The prefix of the key of a claim. The rest of the key is the source service.
const MOVE: &str = "move.";

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Claim {
    /// The row before the move.
    pub(super) peers: Peers,
    pub(super) to: Option<String>,
    /// Whether its run has left the container. Another run may then take it over.
    has_ended: bool,
}

impl Claim {
    pub(super) const fn new(peers: Peers, to: Option<String>) -> Self {
        Self { peers, to, has_ended: false }
    }

    pub(super) fn course(&self, from: &str) -> Course {
        let mut last = &self.peers - &only(from);
        last.extend(self.to.clone());
        let rows = vec![self.peers.clone(), last];
        Course { rows, waves: vec![0], senders: vec![None], has_copies: true }
    }

    fn continues(&self, from: &str, row: &Peers) -> bool {
        self.course(from).point(row).is_some()
    }
}

/// The claims of a container, as a move from one service sees them.
pub(super) struct Claims<'a> {
    from: &'a str,
    own: Option<Claim>,
    /// By the service that the container leaves.
    others: BTreeMap<String, Claim>,
    /// The keys of all marks that were read.
    keys: Vec<String>,
}

impl<'a> Claims<'a> {
    /// Reads the claims, and records the requests that their runs may have left on the way.
    pub(super) async fn read(subject: &Subject<'_>, from: &'a str) -> Attempt<Self> {
        let claims = persist(subject.handle, || Self::read_once(subject, from)).await?;
        let id = DatabaseId::Container(subject.id);
        subject.handle.lock(|exchange, state| {
            // A run from another service may have worked beside this one.
            let own = claims.own.as_ref().map(|_| state.late.start);
            let other = claims.others.values().next().map(|_| exchange.now);
            own.max(other)
                .into_iter()
                .for_each(|until| state.late.add_foreign(id, Effect::Unknown, until));
        });
        Ok(claims)
    }

    /// Also records the kept copies.
    async fn read_once(subject: &Subject<'_>, from: &'a str) -> Result<Self, Hindrance> {
        let marks = reference::marks(subject.handle, subject.id).await?;
        let mut others = BTreeMap::new();
        // A claim with the present prefix comes last, and so replaces the claim of an older release.
        for (key, text) in &marks {
            let mark = mark_in(key).unwrap_or_default();
            if let Some(from) = mark.strip_prefix(MOVE) {
                others.insert(from.to_owned(), serde_json::from_str(text).unwrap_or_default());
            } else if mark == KEPT {
                subject
                    .handle
                    .with(|state| state.own.reference(subject.id).kept.extend(names_in(text)));
            }
        }
        Ok(Self { from, own: others.remove(from), others, keys: marks.into_keys().collect() })
    }

    pub(super) fn is_empty(&self) -> bool {
        self.own.is_none() && self.others.is_empty()
    }

    /// The claim of this move, if the move can continue from this row.
    pub(super) fn begun(&self, row: &Peers) -> Option<Claim> {
        self.own.clone().filter(|claim| claim.continues(self.from, row))
    }

    /// The service of another move that can continue from this row.
    pub(super) fn other_on(&self, row: &Peers) -> Option<String> {
        self.others
            .iter()
            .find(|(from, claim)| claim.continues(from, row))
            .map(|(from, _)| from.clone())
    }

    /// Whether another move has left this row with a replica too many.
    pub(super) fn has_surplus(&self, row: &Peers) -> bool {
        self.others.iter().any(|(from, claim)| {
            let drops = claim.to.is_none() && claim.peers == *row;
            drops || claim.course(from).point(row).is_some_and(|point| point.is_joined)
        })
    }

    /// Fails if a move from another service may be under way.
    pub(super) async fn refuse_others(&self, subject: &Subject<'_>) -> Attempt<()> {
        for from in self.others.iter().filter(|(_, it)| !it.has_ended).map(|(from, _)| from) {
            // A move whose old file is gone has ended, even if a kill has left its claim.
            let files = subject.files(&only(from)).await?;
            if subject.known().row().contains(from) || files.up.is_empty() || !files.held.is_empty()
            {
                return Err(Outcome::Busy { from: from.clone() });
            }
        }
        Ok(())
    }

    /// Stores a claim, and goes on only if no other run has stored a claim since the claims were read.
    pub(super) async fn take(&mut self, subject: &Subject<'_>, claim: &Claim) -> Attempt<()> {
        let (is_new, claim) = (self.own.is_none(), Claim { has_ended: false, ..claim.clone() });
        self.store(subject, claim.clone()).await?;
        let newcomer = persist(subject.handle, || async {
            let Self { own, mut others, .. } = Self::read_once(subject, self.from).await?;
            others.retain(|from, claim| self.others.get(from) != Some(claim));
            // A replica of the base that has this claim also has all earlier claims.
            if others.is_empty() && own.as_ref() != Some(&claim) {
                // A deletion removes the claim. Without a row, the job ends at its first look.
                reference::read_again(subject.handle, subject.id).await?;
                let known = subject.known();
                let Some((key, text)) = known.claim.filter(|_| !known.links.is_empty()) else {
                    return Ok(None);
                };
                reference::store(subject.handle, subject.id, &key, &text).await?;
                let message = "the reference of the container doesn't show its claim".to_owned();
                return Err(Hindrance::Failed { message });
            }
            Ok(others.into_keys().next())
        });
        let free = match newcomer.await {
            Ok(None) => self.refuse_others(subject).await,
            Ok(Some(from)) => Err(Outcome::Busy { from }),
            Err(failure) => Err(failure.into()),
        };
        match free {
            // This move takes over what the others have left.
            Ok(()) => {
                let others = std::mem::take(&mut self.others);
                self.delete_marks(
                    subject,
                    others.keys().map(|from| format!("{MOVE}{from}")).collect(),
                )
                .await?;
            }
            Err(_) if is_new => self.delete(subject).await?,
            Err(_) => self.end(subject).await?,
        }
        free
    }

    /// Leaves the claim of this move to a later run, and lets other moves take it over.
    pub(super) async fn end(&mut self, subject: &Subject<'_>) -> Attempt<()> {
        match self.own.clone().filter(|claim| !claim.has_ended) {
            Some(claim) => self.store(subject, Claim { has_ended: true, ..claim }).await,
            None => Ok(()),
        }
    }

    /// Deletes the claim of this move, unless it has to tell other runs of a request that may still
    /// arrive.
    pub(super) async fn release(&mut self, subject: &Subject<'_>) -> Attempt<()> {
        let (handle, id) = (subject.handle, DatabaseId::Container(subject.id));
        let Some(Claim { to, .. }) = self.own.clone().filter(|_| !subject.is_dry()) else {
            return Ok(());
        };
        handle.wait(WaitFor::LateRequest, |state, now| state.late.last_end(id, now)).await;
        // The container itself names an earlier receiver that hangs.
        let counts = |effect: &Effect| !matches!(effect, Effect::File(it) if it != self.from && Some(it) != to.as_ref());
        let has_late =
            || handle.with(|state| state.late.of(id).iter().any(|it| counts(&it.effect)));
        if has_late() {
            subject.refresh().await?;
        }
        if has_late() { self.end(subject).await } else { self.delete(subject).await }
    }

    /// Like [`Self::release`], after a complete move. Its job has usually deleted the claim.
    pub(super) async fn finish(&mut self, subject: &Subject<'_>) -> Attempt<()> {
        if subject.known().is_released && self.keys.is_empty() {
            return Ok(());
        }
        self.release(subject).await?;
        if self.own.is_some() { subject.refuse_late() } else { Ok(()) }
    }

    async fn store(&mut self, subject: &Subject<'_>, claim: Claim) -> Attempt<()> {
        let (key, text) = (key(self.from), serde_json::to_string(&claim).unwrap_or_default());
        if !subject.is_dry() {
            persist(subject.handle, || reference::store(subject.handle, subject.id, &key, &text))
                .await?;
        }
        subject.handle.with(|state| {
            let known = state.own.reference(subject.id);
            (known.claim, known.is_released) = (Some((key, text)), false);
        });
        self.own = Some(claim);
        Ok(())
    }

    async fn delete(&mut self, subject: &Subject<'_>) -> Attempt<()> {
        self.own = None;
        subject.handle.with(|state| state.own.reference(subject.id).claim = None);
        self.delete_marks(subject, vec![format!("{MOVE}{}", self.from)]).await
    }

    /// Deletes marks, with whichever prefix they were stored.
    pub(super) async fn delete_marks(
        &self,
        subject: &Subject<'_>,
        marks: Vec<String>,
    ) -> Attempt<()> {
        let is_meant = |key: &&String| marks.iter().any(|mark| mark_in(key) == Some(mark));
        let mut keys: BTreeSet<_> = self.keys.iter().filter(is_meant).cloned().collect();
        keys.extend(marks.iter().map(|mark| format!("{MARK_PREFIX}{mark}")));
        delete(subject, Vec::from_iter(keys)).await
    }
}

fn key(from: &str) -> String {
    format!("{MARK_PREFIX}{MOVE}{from}")
}

/// The service of a move that has claimed the container, and has not finished.
pub(super) async fn unfinished(subject: &Subject<'_>) -> Attempt<Option<String>> {
    let marks = persist(subject.handle, || reference::marks(subject.handle, subject.id)).await?;
    Ok(marks.keys().find_map(|key| Some(mark_in(key)?.strip_prefix(MOVE)?.to_owned())))
}

/// Deletes the remaining marks of a deleted container. They would keep its reference from being
/// deleted.
pub(super) async fn sweep(subject: &Subject<'_>) -> Attempt<()> {
    if subject.is_dry() {
        return Ok(());
    }
    let marks = persist(subject.handle, || reference::marks(subject.handle, subject.id)).await?;
    delete(subject, marks.into_keys().collect()).await
}

/// Deletes properties of the reference.
async fn delete(subject: &Subject<'_>, keys: Vec<String>) -> Attempt<()> {
    let Subject { handle, id, .. } = *subject;
    Ok(persist(handle, || reference::delete(handle, id, keys.clone())).await?)
}
