//! Preferred caps: as few replicas exceed them as the room allows.
//!
//! Two kinds of caps are preferred: those of the [bare cluster](super::RulesInForce::bare_cap), and
//! with holds the [even caps](super::held) of the cluster without the holds.
//!
//! # The method
//!
//! The k-th replica of a base above a cap has the price k. So a domain takes what its cap allows for free, and one
//! more replica of each base at each further price. The prices of nested domains add up. The *demand* of a domain
//! at a *step* is the load that it takes if no replica pays more, within its own bounds.
//!
//! From the root down, the parts of a domain get the first step at which their demand covers what the
//! domain may hold. Each part then has to hold its demand at the step before, and may hold that at this
//! step. This is the greedy solution of a convex problem on a tree: loads exceed the caps as little as
//! possible exactly if they are within these bounds. The [filling](super::filling) takes the fairest.

use std::mem;
use std::ops::Range;

use super::in_force::RulesInForce;
use super::room::Room;
use crate::cluster::{Level, Topology};

/// The replicas that each domain takes at one step, by level and domain.
type Demand = [Vec<u64>; 4];

/// The replicas that the available services share.
#[derive(Clone, Copy)]
pub(super) struct Supply<'a> {
    pub(super) topology: &'a Topology,
    pub(super) bases: u64,
    /// At most the total room.
    pub(super) replicas: u64,
}

/// A room in which some caps are exceeded as little as possible.
pub(super) struct Narrowed {
    pub(super) room: Room,
    /// Whether a free replica has to exceed them.
    pub(super) is_exceeded: bool,
    /// The least total price of the free replicas, in a room without least loads.
    pub(super) excess: u64,
}

/// The preferred cap of each domain, by level. Empty for a level without such caps.
type PreferredCaps = [Vec<u16>; 4];

impl Room {
    /// The room in which the bare caps have the least excess.
    pub(super) fn preferring_bare_caps(self, supply: Supply<'_>, rules: RulesInForce) -> Narrowed {
        let mut narrowed = Narrowed { room: self, is_exceeded: false, excess: 0 };
        let mut caps = PreferredCaps::default();
        for (level, cap) in Level::ALL.into_iter().zip(rules.bare_caps()) {
            let Some(cap) = cap else { continue };
            caps[level.index()] = vec![cap; supply.topology.domains(level).len()];
            // A stored plan without prices has its shares level by level.
            if !rules.has_prices() {
                narrowed = narrowed.room.preferring(supply, &mem::take(&mut caps));
            }
        }
        if rules.has_prices() { narrowed.room.preferring(supply, &caps) } else { narrowed }
    }

    /// The same room, in which a domain has to take what the others around it can't. Only the domains down
    /// to the finest loosened level get such a least load, since finer ones don't change the excess.
    pub(super) fn with_implied_loads(mut self, supply: Supply<'_>, rules: RulesInForce) -> Self {
        let topology = supply.topology;
        let levels = rules.bare_caps().iter().rposition(Option::is_some).map_or(0, |last| last + 1);
        let mut wholes = vec![(0..topology.domains(Level::Site).len(), supply.replicas)];
        for &level in &Level::ALL[..levels] {
            let mut next = Vec::new();
            for (parts, replicas) in wholes {
                let room: u64 = parts.clone().map(|part| self.of(level, part)).sum();
                for part in parts {
                    let most = self.of(level, part);
                    let least = replicas.saturating_sub(room - most).max(self.least(level, part));
                    self.set_bounds(level, part, least..=most);
                    next.push((topology.parts(&topology.domains(level)[part]), least));
                }
            }
            wholes = next;
        }
        self
    }

    /// Narrows the room to the loads that exceed some caps least.
    pub(super) fn preferring(&self, supply: Supply<'_>, caps: &PreferredCaps) -> Narrowed {
        let topology = supply.topology;
        let is_capped = |level: &Level| !caps[level.index()].is_empty();
        let level = Level::ALL.into_iter().rfind(is_capped).unwrap_or(Level::Site);
        let narrowed = Narrowed { room: self.clone(), is_exceeded: false, excess: 0 };
        let mut search = Search { topology, level, demands: Vec::new(), narrowed };
        let room = self.demand(topology, level, |_, _, of_parts| of_parts.unwrap_or(u64::MAX));
        search.demands.push(self.demand(topology, level, |_, _, of_parts| of_parts.unwrap_or(0)));

        while search.demands.len() == 1 || search.demands.last() != Some(&room) {
            let step = search.demands.len() - 1;
            let wanted = |at: Level, domain: usize, of_parts: Option<u64>| {
                let of_parts = of_parts.unwrap_or(u64::MAX);
                let Some(&cap) = caps[at.index()].get(domain) else { return of_parts };
                let allowed = |price: usize| {
                    (supply.bases * (u64::from(cap) + price as u64))
                        .saturating_sub(self.held(at, domain))
                };
                // The domain takes a part of the price, and leaves the rest to its parts.
                let at_price =
                    |price| allowed(price).min(search.of_parts(at, domain, step - price));
                (1..=step).map(at_price).fold(allowed(0).min(of_parts), u64::max)
            };
            let demand = self.demand(topology, level, wanted);
            search.demands.push(demand);
        }

        let unplaced = |demand: &Demand| supply.replicas.saturating_sub(demand[0].iter().sum());
        search.narrowed.excess = search.demands[1..].iter().map(unplaced).sum();
        search.divide(Level::Site, 0..topology.domains(Level::Site).len(), supply.replicas);
        search.narrowed
    }

    /// The demand of the domains down to a level. `wanted` gets a domain, and the demand of its parts unless it is of
    /// that level.
    fn demand(
        &self,
        topology: &Topology,
        finest: Level,
        wanted: impl Fn(Level, usize, Option<u64>) -> u64,
    ) -> Demand {
        let mut demand = Demand::default();
        for &level in Level::ALL[..=finest.index()].iter().rev() {
            let of_domain = |(index, domain)| {
                let of_parts = (level < finest)
                    .then(|| demand[level.index() + 1][topology.parts(domain)].iter().sum());
                wanted(level, index, of_parts)
                    .min(self.of(level, index))
                    .max(self.least(level, index))
            };
            let of_level = topology.domains(level).iter().enumerate().map(of_domain).collect();
            demand[level.index()] = of_level;
        }
        demand
    }
}

/// The way from the root down to the level of the caps.
struct Search<'a> {
    topology: &'a Topology,
    level: Level,
    /// The least that the domains hold, and then their demand at each step. The last one is their room.
    demands: Vec<Demand>,
    narrowed: Narrowed,
}

impl Search<'_> {
    /// The demand of the parts of a domain at a step. The parts of the finest level have no prices.
    fn of_parts(&self, level: Level, domain: usize, step: usize) -> u64 {
        if level == self.level {
            return u64::MAX;
        }
        let parts = self.topology.parts(&self.topology.domains(level)[domain]);
        self.demands[step + 1][level.index() + 1][parts].iter().sum()
    }

    /// Sets the bounds of the parts of a domain that holds at most `replicas`, and those of their parts.
    fn divide(&mut self, level: Level, parts: Range<usize>, replicas: u64) {
        let is_short =
            |demand: &Demand| demand[level.index()][parts.clone()].iter().sum::<u64>() < replicas;
        let step = self.demands[1..].partition_point(is_short);
        self.narrowed.is_exceeded |= step > 0;
        for part in parts {
            let least = self.demands[step][level.index()][part];
            let most = self.demands[step + 1][level.index()][part];
            self.narrowed.room.set_bounds(level, part, least..=most);
            if level < self.level
                && let Some(finer) = level.finer()
            {
                self.divide(finer, self.topology.parts(&self.topology.domains(level)[part]), most);
            }
        }
    }
}
