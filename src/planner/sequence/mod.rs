//! Puts the changes of one base in an order in which no step undoes the gain of an earlier one.
//!
//! A base goes from a set of services `S` to a set `T`. If one service is added and one is removed,
//! that is one step. Otherwise, the steps are these:
//!
//! 0. If the base has no quorum, a new service replaces one that is down. In `OpenIO`, only a
//!    master can remove a service, and the base needs this new copy to elect a master.
//! 1. While the base has more replicas than `T`, it loses those that are down. They don't help to
//!    reach a quorum, but they make the quorum larger.
//! 2. Each new service replaces a removed one, or is added.
//! 3. The remaining services are removed.
//!
//! A domain is *full* if the base has its cap there, or more, and loses a replica there. In step 2,
//! the new service in the finest full domain is next. It replaces
//!
//! 1. if it is in a full domain: a removed service in the finest one. One that is down comes first,
//!    then one that may not stay;
//! 2. otherwise, one that is down, so that the base regains its quorum earlier, or else one that
//!    may not stay because it is unavailable or drained;
//! 3. otherwise none, if the base lacks replicas;
//! 4. otherwise any removed service.
//!
//! While a peer is down, a run can't drop a service that is up: the peer could return, and elect a
//! second master with this service. So if the next step would do so, and a new service can replace
//! a removed one that is down, this exchange comes first. A matroid has such an exchange for each
//! removed service, if `T` keeps the caps.
//!
//! Traffic between sites is slow or paid, and a removed service that is up sends its own file. So
//! among the exchanges that these cases allow, one with the least [`Traffic`] is next.
//!
//! **No step breaks a rule that the base keeps.** There are two cases for a domain:
//!
//! - `T` keeps its cap. Suppose that the base has reached the cap when a new service joins the
//!   domain. Then it must lose a replica there, so the domain is full. Full domains around the new
//!   service are nested, so removing a replica from the finest one makes room in all.
//! - `T` exceeds its cap. Then the base had at least as many replicas there before. A service that
//!   is down leaves this domain only for a new one in it. Otherwise, the new services of this
//!   domain come before those of coarser ones. So each finds a replica to replace there.
//!
//! **After step 0, the number of replicas that are up doesn't rise and fall again.** New services
//! are up. So the number can only fall in step 3, and only if the base started with more replicas
//! than `T`. In this case, step 1 has removed those that were down. So each new service replaced
//! one that was up, and the number didn't rise.
//!
//! Most bases with several changes only exchange services that are up, and all for the same reason.
//! They take the [`fast_path`].
//!
//! If a service is listed twice, its second entry is removed first, since no replica is lost with
//! it.

mod fast_path;

use super::caps::{Caps, Tier};
use crate::mapping::{RawChange, can_restore_quorum};
use crate::placement::crosses_sites;
use crate::util::{Place, TaskIndex};

/// Puts the changes of bases in order, one base after the other.
#[derive(Debug)]
pub(crate) struct Sequencer<'a> {
    caps: &'a Caps,
    even: &'a Caps,
    replicas: usize,
    /// The services after the steps so far, in any order.
    held: Vec<TaskIndex>,
    /// The services after all changes, ascending.
    wanted: Vec<TaskIndex>,
    /// The services that are still to be removed, ascending.
    to_remove: Vec<TaskIndex>,
    /// The services to add, ascending.
    to_add: Vec<TaskIndex>,
}

/// The turn of a new service in step 2. The lowest turn is next, and an earlier field outweighs all
/// later fields.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Turn {
    /// The result of [`Sequencer::finest_full`], or `usize::MAX`. The finest full domain has the
    /// fewest replicas to replace, so it chooses first.
    finest_full: usize,
    traffic: Traffic,
    /// The index of the service in `to_add`.
    index: usize,
    /// The index in `to_remove` of the service that it replaces.
    replaced: Option<usize>,
}

/// The effect of a step on the copies between sites, the best first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Traffic {
    /// The number of its two services that a local exchange would need.
    spoiled_exchanges: u8,
    /// Whether it removes the last service that can send a local copy to a new one.
    removes_last_sender: bool,
    crosses_sites: bool,
}

/// A new service in place of a removed one.
#[derive(Debug, Clone, Copy)]
struct Exchange {
    old: TaskIndex,
    new: TaskIndex,
}

impl<'a> Sequencer<'a> {
    pub(crate) const fn new(caps: &'a Caps, even: &'a Caps, replicas: usize) -> Self {
        Self {
            caps,
            even,
            replicas,
            held: Vec::new(),
            wanted: Vec::new(),
            to_remove: Vec::new(),
            to_add: Vec::new(),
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
        let len_before = changes.len();
        let push = |from, to| changes.push(RawChange { base, from, to });
        if fast_path::exchange_all(self.caps, self.even, has, wants, &may_stay, push) {
            return;
        }
        changes.truncate(len_before);

        let mut push = |from, to| changes.push(RawChange { base, from, to });
        self.start(has, wants, &mut push);
        // A single exchange has only one order.
        let had_repeats = self.held.len() != has.len();
        if !had_repeats && let ([old], [new]) = (&self.to_remove[..], &self.to_add[..]) {
            push(*old, *new);
            return;
        }

        // Step 0: without a master, no later step can remove a service.
        if let Some(Exchange { old, new }) = self.restore_quorum() {
            push(old, new);
        }
        // Step 1: extra replicas that are down only make the quorum larger.
        self.drop_surplus(&mut push);
        // Step 2
        while let Some(turn) = (0..self.to_add.len()).map(|new| self.turn(new, &may_stay)).min() {
            self.add_service(&turn, &mut push);
        }
        // Step 3: the other removals come last, so that these replicas can send copies until then.
        for &old in &self.to_remove {
            push(old, TaskIndex::NONE);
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

    /// Replaces a service that is down, if the base has no quorum. `None` if the rules forbid it.
    fn restore_quorum(&mut self) -> Option<Exchange> {
        let up = self.held.iter().filter(|&&id| self.caps.is_up(id)).count();
        if !can_restore_quorum(self.held.len(), up) {
            return None;
        }
        self.replace_down_service()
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

    /// The turn of the new service with this index in `to_add`.
    fn turn(&self, index: usize, may_stay: impl Fn(TaskIndex) -> bool) -> Turn {
        let new = self.to_add[index];
        let finest_full = self.finest_full(new);
        let full_tier = finest_full.map(|finest| &self.caps.by_rule[finest].tier);
        let replaced = self.choose_replaced(new, full_tier, may_stay);
        let old = replaced.map_or(TaskIndex::NONE, |old| self.to_remove[old]);
        let traffic = self.traffic(Exchange { old, new });
        Turn { finest_full: finest_full.unwrap_or(usize::MAX), traffic, index, replaced }
    }

    /// Adds one new service, usually the one whose turn it is.
    fn add_service(&mut self, turn: &Turn, push: &mut impl FnMut(TaskIndex, TaskIndex)) {
        let replaced = turn.replaced;
        // While a peer is down, a run can't drop a service that is up.
        let drops_running = replaced.is_some_and(|index| self.caps.is_up(self.to_remove[index]));
        if drops_running && let Some(Exchange { old, new }) = self.replace_down_service() {
            push(old, new);
            return;
        }

        let new = self.to_add.remove(turn.index);
        let old = replaced.map(|index| self.to_remove.remove(index));
        match self.held.iter_mut().find(|id| Some(**id) == old) {
            Some(id) => *id = new,
            None => self.held.push(new),
        }
        push(old.unwrap_or(TaskIndex::NONE), new);
    }

    /// Replaces a removed service that is down. `None` if there is no such service, or if the rules
    /// forbid each exchange.
    fn replace_down_service(&mut self) -> Option<Exchange> {
        let down = self.to_remove.iter().copied().filter(|&old| !self.caps.is_up(old));
        let exchanges =
            down.flat_map(|old| self.to_add.iter().map(move |&new| Exchange { old, new }));
        let allowed = exchanges.filter(|&exchange| self.allows(exchange));
        let best = allowed.min_by_key(|&exchange| self.traffic(exchange))?;

        self.to_add.retain(|&id| id != best.new);
        self.to_remove.retain(|&id| id != best.old);
        self.held.retain(|&id| id != best.old);
        self.held.push(best.new);
        Some(best)
    }

    /// Whether an exchange can be next, so that all later steps can still keep the rules.
    fn allows(&self, Exchange { old, new }: Exchange) -> bool {
        let stays_in_domain = |tier: &Tier| domain(tier, old) == domain(tier, new);
        let full_tier = self.finest_full(new).map(|finest| &self.caps.by_rule[finest].tier);
        full_tier.is_none_or(stays_in_domain) && self.tiers_over_cap(old).all(stays_in_domain)
    }

    /// Chooses the service that `new` replaces, as an index into `to_remove`. `full_tier` has the
    /// finest full domain around `new`. The documentation of the module lists the cases.
    fn choose_replaced(
        &self,
        new: TaskIndex,
        full_tier: Option<&Tier>,
        may_stay: impl Fn(TaskIndex) -> bool,
    ) -> Option<usize> {
        if let Some(index) = self.best_replaceable(new, full_tier, |old| !self.caps.is_up(old)) {
            return Some(index);
        }
        if let Some(index) = self.best_replaceable(new, full_tier, |old| !may_stay(old)) {
            return Some(index);
        }
        let lacks_replicas = self.held.len() < self.replicas.min(self.wanted.len());
        if lacks_replicas && full_tier.is_none() {
            return None;
        }
        self.best_replaceable(new, full_tier, |_| true)
    }

    /// The index of the best removed service that `new` may replace, and that passes a test.
    fn best_replaceable(
        &self,
        new: TaskIndex,
        full_tier: Option<&Tier>,
        is_wanted: impl Fn(TaskIndex) -> bool,
    ) -> Option<usize> {
        let makes_room = |old| full_tier.is_none_or(|tier| domain(tier, old) == domain(tier, new));
        let removed = self.to_remove.iter().copied().enumerate();
        let candidates = removed.filter(|&(_, old)| makes_room(old) && is_wanted(old));
        let best = candidates.min_by_key(|&(_, old)| self.traffic(Exchange { old, new }));
        best.map(|(index, _)| index)
    }

    /// The effect of an exchange on the copies between sites. `old` is none for an addition.
    fn traffic(&self, Exchange { old, new }: Exchange) -> Traffic {
        let is_sender = self.caps.is_up(old);
        let leaver = is_sender.then(|| self.site(old));
        if leaver == Some(self.site(new)) {
            return Traffic {
                spoiled_exchanges: 0,
                removes_last_sender: false,
                crosses_sites: false,
            };
        }

        let up_near = |ids: &[TaskIndex], near: TaskIndex| {
            let is_near = |id: TaskIndex| self.site(id) == self.site(near);
            ids.iter().filter(|&&id| self.caps.is_up(id) && is_near(id)).count()
        };
        let needs_new = up_near(&self.to_remove, new) >= up_near(&self.to_add, new);
        let needs_old = is_sender && up_near(&self.to_add, old) >= up_near(&self.to_remove, old);
        Traffic {
            spoiled_exchanges: u8::from(needs_new) + u8::from(needs_old),
            removes_last_sender: needs_old && up_near(&self.held, old) == 1,
            crosses_sites: crosses_sites(leaver, self.site(new), || up_near(&self.held, new) > 0),
        }
    }

    /// The index in `by_rule` of the finest tier whose domain around a new service is full.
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

    fn site(&self, id: TaskIndex) -> Option<Place> {
        domain(&self.caps.sites, id)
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
