//! Puts the changes of one base in an order in which the way is as safe as its ends.
//!
//! 0. If the base has too many replicas and no quorum, a new service replaces one that is down. In
//!    `OpenIO`, only a master can remove a service, and the base needs this copy to elect a master.
//! 1. While the base has too many replicas, it loses those that are down. They don't help to reach a
//!    quorum, but they make the quorum larger.
//! 2. The remaining services are [paired](super::pairing), and the pairs take their [`Turn`].
//!
//! Services that are down are replaced first. That ends the danger soonest. And while a peer is down, a
//! run can't drop a service that is up: the peer could return, and elect a second master with it.
//!
//! A service that is up sends its own file, and any peer can send that of the others. So those that are
//! up choose their partners first. **No domain gets more replicas than it has at both ends**, although
//! there are two rounds: a new service is left for the second round only if no pair of the first round
//! leaves one of its domains. And the exchanges of the second round are made first.
//!
//! A domain that ends above its cap must not lose a replica and get one again, since the rest of the
//! plan would then break a rule. So all its services take part in the first round.
//!
//! If a service is listed twice, its second entry is removed first, since no replica is lost with
//! it.

use itertools::Itertools;

use super::caps::{Caps, Tier};
use super::pairing::{Exchange, Pairing};
use crate::cluster::Topology;
use crate::mapping::{RawChange, can_restore_quorum};
use crate::util::{Place, TaskIndex};

/// Puts the changes of bases in order, one base after the other.
#[derive(Debug)]
pub(crate) struct Sequencer<'a> {
    caps: &'a Caps,
    pairing: Pairing<'a>,
    /// The services after the steps so far, ascending.
    held: Vec<TaskIndex>,
    /// The services after all changes, ascending.
    wanted: Vec<TaskIndex>,
    /// The services to remove and to add that have no partner yet.
    to_remove: Vec<TaskIndex>,
    to_add: Vec<TaskIndex>,
    /// The services to remove that wait for the second round.
    down: Vec<TaskIndex>,
    /// The exchanges that are still to be made.
    pairs: Vec<Exchange>,
    /// A buffer for the services after a possible step.
    trial: Vec<TaskIndex>,
}

/// The kinds of exchanges, in their order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Turn {
    Down,
    /// The old service may not stay.
    Drain,
    Addition,
    Balance,
    /// These replicas can send copies until the end.
    Removal,
}

impl Turn {
    fn of(
        Exchange { old, new }: Exchange,
        caps: &Caps,
        may_stay: impl Fn(TaskIndex) -> bool,
    ) -> Self {
        if old.is_none() {
            Self::Addition
        } else if !caps.is_up(old) {
            Self::Down
        } else if new.is_none() {
            Self::Removal
        } else if may_stay(old) {
            Self::Balance
        } else {
            Self::Drain
        }
    }
}

impl<'a> Sequencer<'a> {
    pub(crate) fn new(caps: &'a Caps, topology: &'a Topology) -> Self {
        Self {
            caps,
            pairing: Pairing::new(topology),
            held: Vec::new(),
            wanted: Vec::new(),
            to_remove: Vec::new(),
            to_add: Vec::new(),
            down: Vec::new(),
            pairs: Vec::new(),
            trial: Vec::new(),
        }
    }

    /// Adds the changes that take a base from the services `has` to the services `wants`.
    /// `may_stay` is false for services that have to leave.
    // Few bases need this function, and the loop over all bases is faster if it isn't inlined.
    #[inline(never)]
    pub(crate) fn add(
        &mut self,
        base: u16,
        has: &[TaskIndex],
        wants: &[TaskIndex],
        may_stay: impl Fn(TaskIndex) -> bool,
        changes: &mut Vec<RawChange<TaskIndex>>,
    ) {
        let mut push = |from, to| changes.push(RawChange { base, from, to });
        self.start(has, wants, &mut push);
        if let ([old], [new]) = (&self.to_remove[..], &self.to_add[..]) {
            push(*old, *new);
            return;
        }

        if self.held.len() > self.wanted.len() {
            self.restore_quorum(&mut push);
            self.drop_surplus(&mut push);
        }
        // Otherwise the same receivers would get all urgent copies.
        let first = usize::from(base) % self.to_add.len().max(1);
        self.to_add.rotate_left(first);
        self.pair();
        let caps = self.caps;
        let turn = |&pair: &Exchange| Turn::of(pair, caps, &may_stay);
        self.pairs.sort_by_key(turn);

        // The quorum changes with the number of replicas. Until that is final, the order matters.
        while self.held.len() != self.wanted.len() && self.pairs.len() > 1 {
            let choices = match turn(&self.pairs[0]) {
                Turn::Down => 0,
                Turn::Removal => self.pairs.len(),
                _ => self.pairs.partition_point(|pair| pair.new.is_some()),
            };
            let safe = (0..choices).find(|&index| !self.weakens(self.pairs[index], has));
            let next = self.pairs.remove(safe.unwrap_or(0));
            exchange(&mut self.held, next);
            push(next.old, next.new);
        }
        for Exchange { old, new } in self.pairs.drain(..) {
            push(old, new);
        }
    }

    /// Fills the lists for a base, and removes the repeated entries of its services.
    fn start(
        &mut self,
        has: &[TaskIndex],
        wants: &[TaskIndex],
        push: &mut impl FnMut(TaskIndex, TaskIndex),
    ) {
        self.held.clear();
        self.held.extend(has);
        self.held.sort_unstable();
        self.held.dedup_by(|id, previous| {
            let is_repeated = id == previous;
            if is_repeated {
                push(*id, TaskIndex::NONE);
            }
            is_repeated
        });

        self.wanted.clear();
        self.wanted.extend(wants);
        self.wanted.sort_unstable();
        self.wanted.dedup();

        find_difference(&self.held, &self.wanted, &mut self.to_remove);
        find_difference(&self.wanted, &self.held, &mut self.to_add);
    }

    /// Replaces a service that is down, if the base has no quorum and the rules allow an exchange.
    fn restore_quorum(&mut self, push: &mut impl FnMut(TaskIndex, TaskIndex)) {
        let up = self.held.iter().filter(|&&id| self.caps.is_up(id)).count();
        if !can_restore_quorum(self.held.len(), up) {
            return;
        }
        let down = self.to_remove.iter().copied().filter(|&old| !self.caps.is_up(old));
        let exchanges =
            down.flat_map(|old| self.to_add.iter().map(move |&new| Exchange { old, new }));
        let allowed = exchanges.filter(|&exchange| self.allows(exchange));
        let Some(best) = allowed.min_by_key(|exchange| !self.has_local_sender(exchange.new)) else {
            return;
        };

        self.to_add.retain(|&id| id != best.new);
        self.to_remove.retain(|&id| id != best.old);
        exchange(&mut self.held, best);
        push(best.old, best.new);
    }

    /// Removes services that are down, while the base has more replicas than wanted.
    fn drop_surplus(&mut self, push: &mut impl FnMut(TaskIndex, TaskIndex)) {
        let surplus = self.held.len().saturating_sub(self.wanted.len());
        for _ in 0..surplus {
            let Some(index) = self.to_remove.iter().position(|&id| self.can_drop(id)) else {
                return;
            };
            let old = self.to_remove.remove(index);
            self.held.retain(|&id| id != old);
            push(old, TaskIndex::NONE);
        }
    }

    /// Pairs all services that are left. The pairs of the second round come first.
    fn pair(&mut self) {
        let mut to_remove = std::mem::take(&mut self.to_remove);
        let mut down = std::mem::take(&mut self.down);
        down.extend(to_remove.extract_if(.., |&mut old| self.can_wait(old)));
        self.pairing.pair_nearest(&mut to_remove, &mut self.to_add, &mut self.pairs);
        // The other services that are up send across sites anyway. They take the receivers that no peer
        // can serve better.
        while self.to_add.len() > to_remove.len()
            && let Some(old) = to_remove.pop()
        {
            let far = self.to_add.iter().position_min_by_key(|&new| {
                let neighbours =
                    self.to_add.iter().filter(|&&other| self.pairing.is_local(new, other));
                (self.has_local_sender(new), neighbours.count())
            });
            self.pairs.push(Exchange { old, new: self.to_add.remove(far.unwrap_or(0)) });
        }
        if !to_remove.is_empty() {
            self.pairing.pair_all(&mut to_remove, &mut self.to_add, &mut self.pairs);
        }

        let first_round = self.pairs.len();
        self.pairing.pair_all(&mut down, &mut self.to_add, &mut self.pairs);
        self.pairs.rotate_left(first_round);
        self.to_remove = to_remove;
        self.down = down;
    }

    /// Whether a removed service is paired in the second round.
    fn can_wait(&self, old: TaskIndex) -> bool {
        !self.caps.is_up(old)
            && self.tiers().all(|tier| count(tier, &self.wanted, old) <= cap(tier, old))
    }

    fn has_local_sender(&self, new: TaskIndex) -> bool {
        self.held.iter().any(|&peer| self.caps.is_up(peer) && self.pairing.is_local(peer, new))
    }

    /// Whether a step lets the loss of a domain stop the base, which survives it `before` and at the end.
    fn weakens(&mut self, step: Exchange, before: &[TaskIndex]) -> bool {
        let Self { pairing, held, wanted, trial, .. } = self;
        trial.clone_from(held);
        exchange(trial, step);
        // The services of a domain are adjacent. If they are half of all, one of them is in the middle.
        let middle = &trial[trial.len().saturating_sub(1) / 2..];
        middle.iter().take(2).any(|&around| {
            let fatal = pairing.fatal_domains(trial, around);
            fatal > 0
                && fatal > pairing.fatal_domains(before, around)
                && fatal > pairing.fatal_domains(wanted, around)
        })
    }

    /// Whether an exchange can be next, so that all later steps can still keep the rules.
    fn allows(&self, Exchange { old, new }: Exchange) -> bool {
        let stays_in_domain = |tier: &Tier| domain(tier, old) == domain(tier, new);
        let full_tier = self.finest_full(new).map(|finest| &self.caps.by_rule[finest].tier);
        full_tier.is_none_or(stays_in_domain) && self.tiers_over_cap(old).all(stays_in_domain)
    }

    /// The index in `by_rule` of the finest tier whose domain around a new service is *full*:
    /// the base has its cap there, or more, and loses a replica there.
    fn finest_full(&self, new: TaskIndex) -> Option<usize> {
        self.tiers().position(|tier| {
            let new_domain = domain(tier, new);
            let loses_replica = self.to_remove.iter().any(|&old| domain(tier, old) == new_domain);
            loses_replica && count(tier, &self.held, new) >= cap(tier, new)
        })
    }

    /// Whether a removed service is down, and no new one has to replace it in its domain.
    fn can_drop(&self, old: TaskIndex) -> bool {
        !self.caps.is_up(old) && self.tiers_over_cap(old).next().is_none()
    }

    /// The tiers whose domain around a service stays over its cap, and ends with as many replicas
    /// as it has now.
    fn tiers_over_cap(&self, old: TaskIndex) -> impl Iterator<Item = &Tier> {
        self.tiers().filter(move |tier| {
            let final_count = count(tier, &self.wanted, old);
            final_count > cap(tier, old) && final_count >= count(tier, &self.held, old)
        })
    }

    /// The caps of each rule, the finest domains first.
    fn tiers(&self) -> impl Iterator<Item = &Tier> {
        self.caps.by_rule.iter().map(|rule| &rule.tier)
    }
}

/// Makes an exchange in an ascending row.
fn exchange(row: &mut Vec<TaskIndex>, Exchange { old, new }: Exchange) {
    row.retain(|&id| id != old);
    if new.is_some() {
        row.insert(row.partition_point(|&id| id < new), new);
    }
}

/// The place of a service. An unknown service gets a number after all places, so it is in no
/// domain.
#[inline]
const fn as_place(id: TaskIndex) -> Place {
    Place::new(id.index())
}

/// The domain of a service; `None` for an unknown service.
fn domain(tier: &Tier, id: TaskIndex) -> Option<Place> {
    tier.domain(as_place(id))
}

fn cap(tier: &Tier, id: TaskIndex) -> usize {
    tier.cap(as_place(id))
}

/// The number of these services in the domain around another.
fn count(tier: &Tier, ids: &[TaskIndex], around: TaskIndex) -> usize {
    let Some(counted) = domain(tier, around) else { return 0 };
    ids.iter().filter(|&&id| domain(tier, id) == Some(counted)).count()
}

/// Sets `difference` to the services in `ids` that are not in `excluded`. Both ascend.
fn find_difference(ids: &[TaskIndex], mut excluded: &[TaskIndex], difference: &mut Vec<TaskIndex>) {
    difference.clear();
    for &id in ids {
        while let [first, rest @ ..] = excluded
            && *first < id
        {
            excluded = rest;
        }
        if excluded.first() != Some(&id) {
            difference.push(id);
        }
    }
}

#[cfg(test)]
mod tests;
