//! The input of a decision, and the parts of steps that several situations share.

use super::facts::{Facts, Lead, Replica, Version, only, single};
use super::goal::Goal;
use super::memory::Copied;
use super::permit::{Check, CopyFile, needs_reading};
use super::step::{Action, Inspection, Step};
use crate::plan::course::{Peers, has_quorum};
use crate::run::report::Hindrance;

#[derive(Clone, Copy)]
pub(super) struct View<'a> {
    pub(super) facts: &'a Facts,
    pub(super) goal: &'a Goal<'a>,
    pub(super) row: &'a Peers,
}

impl View<'_> {
    /// Fails while the run waits for one of these services, unless the plan replaces it as dead.
    pub(super) fn wait_for(&self, services: &Peers) -> Check<()> {
        if !self.goal.is_advancing {
            return Ok(());
        }
        match self.facts.first_awaited(services, self.goal.course.last()) {
            Some(service) => Err(Hindrance::Down { service: service.clone() }),
            None => Ok(()),
        }
    }

    /// The step that makes a receiver among `services` load the base, if one still has to.
    pub(super) fn load(&self, services: &Peers) -> Option<Step> {
        let receiver = self.facts.first_unloaded(services)?;
        Some(Step::of(vec![Action::Load(receiver.clone())]))
    }

    /// The step that brings slaves up to date, if any is behind: those among `needed`, or any if the
    /// master has no majority without them. A slave fetches the database when it joins the election.
    pub(super) fn catch_up(&self, lead: &Lead<'_>, needed: &Peers) -> Option<Step> {
        let Self { facts, row, .. } = *self;
        let mut behind = needed.clone();
        if !has_quorum(&lead.cached, |peer| facts.is_current(peer)) {
            // A service that was dropped can't fetch.
            behind.extend(&lead.cached & &(row | &lead.stored));
        }
        behind.retain(|service| facts.is_up(service) && !facts.is_current(service));
        let service = behind.first()?.clone();
        let mut actions = vec![Action::Leave(&behind - &only(lead.master))];
        if behind.iter().any(|slave| self.rejects_master(lead, slave)) {
            let lags =
                |peer: &str| facts.lacks_file(peer) || facts.has_version(peer, Version::Behind);
            if has_quorum(row, lags) {
                // These peers could elect a master without the latest writes.
                actions.push(Action::Keep(only(lead.master)));
            }
            actions.push(Action::Leave(only(lead.master)));
        }
        // The next look makes only the services of the row join, and not a majority without files. A
        // master invites no peer.
        let is_outnumbered = has_quorum(row, |peer| facts.lacks_file(peer));
        let unasked = if is_outnumbered { behind } else { &behind - row };
        actions.extend(unasked.into_iter().map(Action::Join));
        Some(Step::against(Hindrance::Behind { service }, actions))
    }

    /// Whether a service can't become a slave of this master, but could follow another peer.
    ///
    /// A service follows no master outside its stored peers and the row. So a peer without a file
    /// stays behind for as long as a dropped service is the master, and that master refuses clients.
    fn rejects_master(&self, lead: &Lead<'_>, slave: &str) -> bool {
        let Self { facts, row, .. } = *self;
        let knows_master = row.contains(lead.master)
            || facts.stored(slave).is_some_and(|peers| peers.contains(lead.master));
        !knows_master && row.iter().any(|peer| facts.is_current(peer))
    }

    /// The step that reads the files of some services outside the row, if any still needs this.
    pub(super) fn read_strays(&self, lead: &Lead<'_>, mut services: Peers) -> Option<Step> {
        let Self { facts, goal, .. } = *self;
        services.retain(|service| {
            let is_unread = facts.has_file(service) && !facts.strays.contains_key(service);
            is_unread && needs_reading(facts, goal, service)
        });
        // The versions of two histories can't be compared, and their files are kept anyway.
        if services.is_empty() || goal.has_two_histories() {
            return None;
        }
        Some(Step::inspect(Inspection::Strays { master: lead.master.clone(), services }))
    }

    /// The action that gives a receiver the database.
    pub(super) fn copy_to(&self, receiver: &String) -> Check<Action> {
        let permit = CopyFile::check(self.facts, self.goal, receiver)?;
        match self.facts.memory.copies.get(receiver) {
            // A second copy would take as long.
            Some(Copied::Slow { .. }) => Err(Hindrance::SlowCopy { service: receiver.clone() }),
            _ => Ok(Action::Copy(permit)),
        }
    }

    /// Ends the elections with other peers, so that the next one has the peers `next`.
    pub(super) fn elect(&self, lead: &Lead<'_>, next: &Peers) -> Vec<Action> {
        let mut stale = self.facts.members(|peers| peers != next);
        // A peer that was down can have returned, with peers that are older still.
        stale.extend(self.row.iter().filter(|peer| !self.facts.is_up(peer)).cloned());
        let members = self.facts.all_members();
        if lead.cached != *next && members.iter().any(|peer| self.facts.is_doubted(peer)) {
            // A leave can end a log. A later run would take the peer that has not left for the best known.
            stale.extend(members);
        }
        let mut added = next.difference(&lead.cached);
        let receiver = added.find(|service| self.facts.is_copied(service));
        if lead.cached.len() > 1 {
            stale.extend(receiver.cloned());
        }
        // If the master leaves last, the next master already has the new peers. But a single
        // replica takes writes as soon as it has left, so no other may be master then.
        let last = stale.take(single(next).unwrap_or(lead.master));
        // One request would not do: a proxy shuffles the services that it names.
        let mut actions = vec![Action::Leave(stale), Action::Leave(Peers::from_iter(last))];
        // A receiver fetches from the next master, which should be the sender of its copy.
        if receiver.is_some() {
            actions.extend(self.facts.memory.checked.clone().map(Action::Join));
        }
        actions
    }

    /// Makes a service the first candidate.
    pub(super) fn favour(&self, service: &str) -> Vec<Action> {
        let others = &self.facts.services(Replica::is_up) - &only(service);
        vec![Action::Leave(others), Action::Join(service.to_owned())]
    }

    /// Favours a service that is new in a row. If the stored peers have no quorum, only such a
    /// service can be elected: it isn't among them, and so uses the row.
    pub(super) fn favour_receiver(&self, row: &Peers) -> Vec<Action> {
        let up = self.facts.services(Replica::is_up);
        let receivers = &(row & &up) - &self.goal.course.rows[0];
        // A candidate gives way to a newer copy, so each attempt takes another candidate. Finally
        // all services leave the election, since a slave can keep following a former master.
        let turn = self.facts.memory.attempts % (2 * receivers.len() + 1);
        match receivers.iter().chain(&receivers).nth(turn) {
            Some(receiver) => self.favour(receiver),
            None => vec![Action::Leave(up)],
        }
    }
}
