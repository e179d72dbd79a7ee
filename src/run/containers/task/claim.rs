//! The claims of moves, in the properties of the reference of their container.
//!
//! No plan says where a container goes. So a move stores its receiver before it begins, and a later
//! run continues from this claim. Claims also keep runs from different services off one container:
//! each run stores its own claim, and then reads all claims.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::subject::{Attempt, Subject};
use crate::plan::course::{Course, Peers};
use crate::proxy::{mark_in, names_in};
use crate::run::containers::event::ContainerOutcome as Outcome;
use crate::run::containers::reference::{self, KEPT, key_of};
use crate::run::containers::state::StoredClaim;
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

    /// Whether this row has both the source and the receiver of the move.
    fn has_joined(&self, from: &str, row: &Peers) -> bool {
        self.course(from).point(row).is_some_and(|point| point.is_joined)
    }

    /// Whether the move from a service can continue from this row.
    pub(super) fn continues(&self, from: &str, row: &Peers) -> bool {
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
        if claims.is_empty() {
            return Ok(claims);
        }
        subject.handle.lock(|exchange, state| {
            // A run from another service may have worked at the same time as this one.
            let until = if claims.others.is_empty() { state.late.start } else { exchange.now };
            state.late.add_foreign(subject.database(), Effect::Unknown, until);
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
                let kept = names_in(text);
                subject.handle.with(|state| state.own.reference(subject.id).kept.extend(kept));
            }
        }
        let own = others.remove(from);
        Ok(Self { from, own, others, keys: marks.into_keys().collect() })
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

    /// The receivers in this row that other moves can still take back. They get no index entry yet.
    pub(super) fn joining(&self, row: &Peers) -> Peers {
        let joined = self.others.iter().filter(|(from, claim)| claim.has_joined(from, row));
        joined.filter_map(|(_, claim)| claim.to.clone()).collect()
    }

    /// Whether another move has left this row with a replica too many.
    pub(super) fn has_surplus(&self, row: &Peers) -> bool {
        self.others.iter().any(|(from, claim)| {
            let only_drops = claim.to.is_none() && claim.peers == *row;
            only_drops || claim.has_joined(from, row)
        })
    }

    /// Fails if a move from another service may be under way.
    pub(super) async fn refuse_others(&self, subject: &Subject<'_>) -> Attempt<()> {
        for (from, claim) in &self.others {
            if claim.has_ended {
                continue;
            }
            // A move whose old file is gone has ended, even if a kill has left its claim.
            let files = subject.files(&only(from)).await?;
            let is_file_gone = !files.up.is_empty() && files.held.is_empty();
            let is_peer = subject.known().row().contains(from);
            if is_peer || !is_file_gone {
                return Err(Outcome::Busy { from: from.clone() });
            }
        }
        Ok(())
    }

    /// Stores a claim, and goes on only if no other run has stored a claim since the claims were read.
    pub(super) async fn take(&mut self, subject: &Subject<'_>, claim: &Claim) -> Attempt<()> {
        let is_new = self.own.is_none();
        let claim = Claim { has_ended: false, ..claim.clone() };
        self.store(subject, claim.clone()).await?;
        if let Err(outcome) = self.refuse_rivals(subject, &claim).await {
            if is_new {
                self.delete(subject).await?;
            } else {
                self.end(subject).await?;
            }
            return Err(outcome);
        }
        // This move takes over what the others have left.
        let others = std::mem::take(&mut self.others);
        let marks = others.keys().map(|from| mark_of(from)).collect();
        self.delete_marks(subject, marks).await
    }

    /// Fails if another run has claimed the container meanwhile, or its earlier move may be under way.
    async fn refuse_rivals(&self, subject: &Subject<'_>, stored: &Claim) -> Attempt<()> {
        match persist(subject.handle, || self.find_newcomer(subject, stored)).await? {
            Some(from) => Err(Outcome::Busy { from }),
            None => self.refuse_others(subject).await,
        }
    }

    /// The source of a move whose claim is new or has changed since the claims were read. `stored` is
    /// the claim of this move.
    async fn find_newcomer(
        &self,
        subject: &Subject<'_>,
        stored: &Claim,
    ) -> Result<Option<String>, Hindrance> {
        let latest = Self::read_once(subject, self.from).await?;
        for (from, claim) in latest.others {
            if self.others.get(&from) != Some(&claim) {
                return Ok(Some(from));
            }
        }
        // A replica of the base that has this claim also has all earlier claims.
        if latest.own.as_ref() == Some(stored) {
            return Ok(None);
        }
        // A deletion removes the claim. Without a row, the job ends at its first look.
        reference::read_again(subject.handle, subject.id).await?;
        let known = subject.known();
        if known.links.is_empty() {
            return Ok(None);
        }
        let Some(claim) = known.claim else { return Ok(None) };
        reference::store(subject.handle, subject.id, &claim.key, &claim.value).await?;
        let message = "the reference of the container doesn't show its claim".to_owned();
        Err(Hindrance::Failed { message })
    }

    /// Leaves the claim of this move to a later run, and lets other moves take it over.
    pub(super) async fn end(&mut self, subject: &Subject<'_>) -> Attempt<()> {
        match self.own.clone() {
            Some(claim) if !claim.has_ended => {
                self.store(subject, Claim { has_ended: true, ..claim }).await
            }
            _ => Ok(()),
        }
    }

    /// Deletes the claim of this move, unless it has to tell other runs of a request that may still
    /// arrive.
    pub(super) async fn release(&mut self, subject: &Subject<'_>) -> Attempt<()> {
        let Some(claim) = self.own.clone() else { return Ok(()) };
        if subject.is_dry() {
            return Ok(());
        }
        let id = subject.database();
        subject.handle.wait(WaitFor::LateRequest, |state, now| state.late.last_end(id, now)).await;
        if self.has_late_request(subject, &claim) {
            // A request counts as late until the row has been read after its end.
            subject.refresh().await?;
        }
        if self.has_late_request(subject, &claim) {
            self.end(subject).await
        } else {
            self.delete(subject).await
        }
    }

    /// Whether a request may still arrive of which only the claim can tell other runs.
    fn has_late_request(&self, subject: &Subject<'_>, claim: &Claim) -> bool {
        let requests = subject.handle.with(|state| state.late.of(subject.database()));
        requests.iter().any(|late| match &late.effect {
            // The container itself names an earlier receiver that hangs.
            Effect::File(service) => service == self.from || claim.to.as_ref() == Some(service),
            _ => true,
        })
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
        let Subject { handle, id, .. } = *subject;
        let key = key_of(&mark_of(self.from));
        let value = serde_json::to_string(&claim).unwrap_or_default();
        if !subject.is_dry() {
            persist(handle, || reference::store(handle, id, &key, &value)).await?;
        }
        handle.with(|state| {
            let known = state.own.reference(id);
            known.claim = Some(StoredClaim { key, value });
            known.is_released = false;
        });
        self.own = Some(claim);
        Ok(())
    }

    async fn delete(&mut self, subject: &Subject<'_>) -> Attempt<()> {
        self.own = None;
        subject.handle.with(|state| state.own.reference(subject.id).claim = None);
        self.delete_marks(subject, vec![mark_of(self.from)]).await
    }

    /// Deletes marks, with whichever prefix they were stored.
    pub(super) async fn delete_marks(
        &self,
        subject: &Subject<'_>,
        marks: Vec<String>,
    ) -> Attempt<()> {
        let mut keys = BTreeSet::new();
        for mark in &marks {
            keys.insert(key_of(mark));
            keys.extend(self.keys.iter().filter(|key| mark_in(key) == Some(mark)).cloned());
        }
        delete(subject, Vec::from_iter(keys)).await
    }
}

/// The mark for the claim of a move from a service.
fn mark_of(from: &str) -> String {
    format!("{MOVE}{from}")
}

/// The service of a move that has claimed the container, and has not finished.
pub(super) async fn unfinished(subject: &Subject<'_>) -> Attempt<Option<String>> {
    let marks = persist(subject.handle, || reference::marks(subject.handle, subject.id)).await?;
    let from = marks.keys().find_map(|key| mark_in(key)?.strip_prefix(MOVE));
    Ok(from.map(str::to_owned))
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_claim_of_a_released_version_is_read() {
        assert_eq!(key_of(MOVE), "meta2.meta0.move.");
        let text = r#"{"peers":["a:1"],"to":"b:1","has_ended":false}"#;
        let claim: Claim = serde_json::from_str(text).unwrap();
        assert_eq!(claim, Claim::new(only("a:1"), Some("b:1".into())));
    }
}
