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
//! 4. otherwise the first removed service by task index.
//!
//! While a peer is down, a run can't drop a service that is up: the peer could return, and elect a
//! second master with this service. So if the next step would do so, and a new service can replace a
//! removed one that is down, this exchange comes first. A matroid has such an exchange for each
//! removed service, if `T` keeps the caps.
//!
//! Traffic between sites is slow or paid. A new service *depends* on the removed ones in its site
//! if only these can send it a local copy. Among the new services in no full domain, dependent
//! services come first. No service of another site replaces their senders.
//!
//! **No step breaks a rule that the base keeps.** There are two cases for a domain:
//!
//! - `T` keeps its cap. Suppose that the base has reached the cap when a new service joins the
//!   domain. Then it must lose a replica there, so the domain is full. Full domains around the new
//!   service are nested, so removing a replica from the finest one makes room in all.
//! - `T` exceeds its cap. Then the base had at least as many replicas there before. A service that is
//!   down leaves this domain only for a new one in it. Otherwise, the new services of this domain
//!   come before those of coarser ones. So each finds a replica to replace there.
//!
//! **After step 0, the number of replicas that are up doesn't rise and fall again.** New services
//! are up. So the number can only fall in step 3, and only if the base started with more replicas
//! than `T`. In this case, step 1 has removed those that were down. So each new service replaced
//! one that was up, and the number didn't rise.
//!
//! Most bases with several changes only exchange services that are up, and all for the same reason.
//! They take a fast path: each new service replaces a removed one that makes room under the even
//! caps. So these bases aren't crowded between two waves either. Exchanges within a site come first.
//!
//! If a service is listed twice, its second entry is removed first, since no replica is lost with
//! it.

use super::caps::{CappedDomain, Caps, Tier};
use crate::mapping::{RawChange, can_restore_quorum};
use crate::util::{Place, TaskIndex};

/// The maximum number of replicas of a base on the fast path.
const SHORT_ROW: usize = 24;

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
        let before = changes.len();
        if self
            .exchange(has, wants, &may_stay, |from, to| changes.push(RawChange { base, from, to }))
        {
            return;
        }
        changes.truncate(before);
        let mut add = |from, to| changes.push(RawChange { base, from, to });
        self.start(has, wants, |repeated| add(repeated, TaskIndex::NONE));
        // A single exchange has only one order.
        if let ([from], [to]) = (&self.to_remove[..], &self.to_add[..])
            && self.held.len() == has.len()
        {
            return add(*from, *to);
        }
        // Step 0: without a master, no later step can remove a service.
        if let Some((from, to)) = self.restore_quorum() {
            add(from, to);
        }
        // Step 1: extra replicas that are down only make the quorum larger.
        let surplus = self.held.len().saturating_sub(self.wanted.len());
        for _ in 0..surplus {
            let Some(at) = self.to_remove.iter().position(|&id| self.can_drop(id)) else { break };
            let old = self.to_remove.remove(at);
            self.held.retain(|&held| held != old);
            add(old, TaskIndex::NONE);
        }
        // Step 2: the finest full domain has the fewest replicas to replace, so it chooses first.
        let last = self.caps.by_rule.len();
        while let Some((at, finest)) = (0..self.to_add.len())
            .map(|at| (at, self.finest_full(self.to_add[at]).unwrap_or(last)))
            .min_by_key(|&(at, finest)| (finest, !self.depends_on_removed(self.to_add[at])))
        {
            let chosen = self.choose(self.to_add[at], finest, &may_stay);
            let drops_running = chosen.is_some_and(|old| self.caps.is_up(self.to_remove[old]));
            if drops_running && let Some((from, to)) = self.replace_down_service() {
                add(from, to);
                continue;
            }
            let new = self.to_add.remove(at);
            let old = chosen.map(|at| self.to_remove.remove(at));
            match self.held.iter_mut().find(|held| Some(**held) == old) {
                Some(held) => *held = new,
                None => self.held.push(new),
            }
            add(old.unwrap_or(TaskIndex::NONE), new);
        }
        // Step 3: the other removals come last, so that these replicas can send copies until then.
        for &old in &self.to_remove {
            add(old, TaskIndex::NONE);
        }
    }

    /// The fast path: passes the changes of a base that only exchanges services to `show`. Returns
    /// false if the base needs the general steps. The changes so far must then be discarded.
    #[expect(clippy::manual_contains, reason = "`contains` is slower for short rows")]
    fn exchange(
        &mut self,
        has: &[TaskIndex],
        wants: &[TaskIndex],
        may_stay: impl Fn(TaskIndex) -> bool,
        mut show: impl FnMut(TaskIndex, TaskIndex),
    ) -> bool {
        if has.len() != wants.len()
            || has.len() > SHORT_ROW
            || has.windows(2).any(|it| it[0] == it[1])
        {
            return false;
        }
        let mut row = [Place::NONE; SHORT_ROW];
        let row = &mut row[..has.len()];
        // A bit for each cell whose service leaves.
        let (mut to_remove, mut kinds) = (0_u32, [false; 2]);
        for (cell, &id) in has.iter().enumerate() {
            row[cell] = Place::new(id.index());
            if wants[cell] != id && !wants.iter().any(|&other| other == id) {
                to_remove |= 1 << cell;
                kinds[usize::from(may_stay(id))] = true;
                // Services that are down or may not stay have to leave before others. Only the
                // general steps keep this order.
                if !self.caps.is_up(id) || kinds == [true; 2] {
                    return false;
                }
            }
        }
        // Lets the new service in cell `own` replace a removed service in `within`. Returns
        // `Some(false)` if there is no such service, and `None` if none of them makes room.
        let mut replace = |own: usize, within: CappedDomain| {
            let to = Place::new(wants[own].index());
            let leaves = |&cell: &usize| to_remove >> cell & 1 == 1 && within.has(row[cell]);
            let mut cells = (own..has.len()).chain(0..own).filter(leaves).peekable();
            if cells.peek().is_none() {
                return Some(false);
            }
            let cell = cells.find(|&cell| self.even.allows_replacing(row, row[cell], to))?;
            (row[cell], to_remove) = (to, to_remove & !(1 << cell));
            show(has[cell], wants[own]);
            Some(true)
        };
        // A bit for each new service that replaces one in another site.
        let mut crossing = 0_u32;
        for (own, &id) in wants.iter().enumerate() {
            if has[own] != id && !has.iter().any(|&other| other == id) {
                let site = self.caps.sites.around(Place::new(id.index()));
                let Some(is_local) = site.and_then(|site| replace(own, site)) else { return false };
                crossing |= u32::from(!is_local) << own;
            }
        }
        while crossing != 0
            && replace(crossing.trailing_zeros() as usize, CappedDomain::ALL) == Some(true)
        {
            crossing &= crossing - 1;
        }
        crossing == 0 && to_remove == 0
    }

    /// Fills the lists for a base. Passes each repeated service to `show`.
    fn start(&mut self, has: &[TaskIndex], wants: &[TaskIndex], mut show: impl FnMut(TaskIndex)) {
        for list in [&mut self.held, &mut self.wanted, &mut self.to_remove, &mut self.to_add] {
            list.clear();
        }
        self.held.extend(has);
        self.held.sort_unstable();
        self.held.dedup_by(|id, last| {
            let is_repeated = id == last;
            if is_repeated {
                show(*id);
            }
            is_repeated
        });
        self.wanted.extend(wants);
        self.wanted.sort_unstable();
        self.wanted.dedup();
        add_difference(&self.held, &self.wanted, &mut self.to_remove);
        add_difference(&self.wanted, &self.held, &mut self.to_add);
    }

    /// Replaces a service that is down, if the base has no quorum. `None` if the rules forbid it.
    fn restore_quorum(&mut self) -> Option<(TaskIndex, TaskIndex)> {
        let up = self.held.iter().filter(|&&id| self.caps.is_up(id)).count();
        if !can_restore_quorum(self.held.len(), up) {
            return None;
        }
        self.replace_down_service()
    }

    /// Replaces a removed service that is down, and returns it with the new service. `None` if there
    /// is no such service, or if the rules forbid each exchange.
    fn replace_down_service(&mut self) -> Option<(TaskIndex, TaskIndex)> {
        let down = self.to_remove.iter().copied().filter(|&old| !self.caps.is_up(old));
        let exchanges = down.flat_map(|old| self.to_add.iter().map(move |&new| (old, new)));
        // A new service that can take over a running one in its site is needed for this exchange.
        let (old, new) = exchanges
            .filter(|&(old, new)| self.can_exchange(old, new))
            .min_by_key(|&(_, new)| self.has_local_predecessor(new))?;
        self.to_add.retain(|&id| id != new);
        self.to_remove.retain(|&id| id != old);
        self.held.retain(|&id| id != old);
        self.held.push(new);
        Some((old, new))
    }

    /// Whether `new` can replace `old` now, and all later steps can still keep the rules.
    fn can_exchange(&self, old: TaskIndex, new: TaskIndex) -> bool {
        let is_near = |tier: &Tier| domain(tier, old) == domain(tier, new);
        let full = self.finest_full(new).map(|finest| &self.caps.by_rule[finest].1);
        full.is_none_or(is_near) && self.tiers_over_cap(old).all(is_near)
    }

    /// Whether a removed service is up, and in the site of `new`.
    fn has_local_predecessor(&self, new: TaskIndex) -> bool {
        let site = |id| domain(&self.caps.sites, id);
        self.to_remove.iter().any(|&old| self.caps.is_up(old) && site(old) == site(new))
    }

    /// Chooses the service that `new` replaces, as an index into `to_remove`. `finest` is the
    /// result of [`Self::finest_full`], or an index after the last tier.
    fn choose(
        &self,
        new: TaskIndex,
        finest: usize,
        may_stay: impl Fn(TaskIndex) -> bool,
    ) -> Option<usize> {
        let site = |id| domain(&self.caps.sites, id);
        // Removing such a service now would force a later copy to cross sites.
        let is_sender = |old| {
            self.caps.is_up(old)
                && site(old) != site(new)
                && self
                    .to_add
                    .iter()
                    .any(|&it| site(it) == site(old) && self.depends_on_removed(it))
        };
        let first = |fits: &dyn Fn(TaskIndex) -> bool| {
            self.to_remove.iter().position(|&old| fits(old) && !is_sender(old))
        };
        let leaving = |is_near: &dyn Fn(TaskIndex) -> bool| {
            first(&|old| is_near(old) && !self.caps.is_up(old))
                .or_else(|| first(&|old| is_near(old) && !may_stay(old)))
        };
        if let Some((_, tier)) = self.caps.by_rule.get(finest) {
            let near = domain(tier, new);
            let is_near = |old| domain(tier, old) == near;
            return leaving(&is_near).or_else(|| first(&is_near));
        }
        leaving(&|_| true)
            .or_else(|| first(&|_| self.held.len() >= self.replicas.min(self.wanted.len())))
    }

    /// Whether `new` can get its copy within its site, but only from services that are to be
    /// removed.
    fn depends_on_removed(&self, new: TaskIndex) -> bool {
        let Some(site) = self.caps.sites.around(Place::new(new.index())) else { return false };
        let can_send = |id: &&TaskIndex| site.has(Place::new(id.index())) && self.caps.is_up(**id);
        let removed = self.to_remove.iter().filter(can_send).count();
        removed > 0 && removed == self.held.iter().filter(can_send).count()
    }

    /// The index in `by_rule` of the finest tier whose domain around a new service is full.
    fn finest_full(&self, new: TaskIndex) -> Option<usize> {
        self.caps.by_rule.iter().position(|(_, tier)| {
            let near = domain(tier, new);
            self.to_remove.iter().any(|&old| domain(tier, old) == near)
                && count(tier, &self.held, new) >= cap(tier, new)
        })
    }

    /// Whether a removed service is down, and no new one has to replace it in its domain.
    fn can_drop(&self, old: TaskIndex) -> bool {
        !self.caps.is_up(old) && self.tiers_over_cap(old).next().is_none()
    }

    /// The tiers whose domain around a service stays over its cap, and ends with as many replicas as
    /// it has now.
    fn tiers_over_cap(&self, old: TaskIndex) -> impl Iterator<Item = &Tier> {
        self.caps.by_rule.iter().map(|(_, tier)| tier).filter(move |tier| {
            let stay = count(tier, &self.wanted, old);
            stay > cap(tier, old) && stay >= count(tier, &self.held, old)
        })
    }
}

/// The domain of a service. An unknown service has none, since its index is after all places.
fn domain(tier: &Tier, id: TaskIndex) -> Option<Place> {
    tier.domain(Place::new(id.index()))
}

fn cap(tier: &Tier, id: TaskIndex) -> usize {
    tier.cap(Place::new(id.index()))
}

/// The number of these services in the domain around another.
fn count(tier: &Tier, ids: &[TaskIndex], around: TaskIndex) -> usize {
    let near = domain(tier, around);
    ids.iter().filter(|&&id| near.is_some() && domain(tier, id) == near).count()
}

/// Adds the services in `some` that are not in `others`. Both ascend.
fn add_difference(some: &[TaskIndex], mut others: &[TaskIndex], difference: &mut Vec<TaskIndex>) {
    for &id in some {
        while let [other, rest @ ..] = others
            && *other < id
        {
            others = rest;
        }
        if others.first() != Some(&id) {
            difference.push(id);
        }
    }
}

#[cfg(test)]
mod tests;
