//! Preferred caps: as few replicas exceed them as the room allows.
//!
//! Two kinds of caps are preferred: those of the [bare cluster](super::RulesInForce::bare_cap), and
//! with holds the [even caps](super::held) of the cluster without the holds.
//!
//! # The method
//!
//! At *step* 0, the domains of the level take what their preferred caps allow. At each further step,
//! they take one more replica of each base. So no base gets a third replica in a domain while a second
//! one has room somewhere. The *demand* of a coarser domain at a step is that of its parts, within its
//! own bounds.
//!
//! From the root down, the parts of a domain get the first step at which their demand covers what the
//! domain may hold. Each part then has to hold its demand at the step before, and may hold that at this
//! step. This is the greedy solution of a convex problem on a tree: loads exceed the caps as little as
//! possible exactly if they are within these bounds. The [filling](super::filling) takes the fairest.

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
}

impl Room {
    /// The room in which only the replicas that lack room exceed the bare caps. Sites come first, as
    /// for the default caps.
    pub(super) fn preferring_bare_caps(mut self, supply: Supply<'_>, rules: RulesInForce) -> Self {
        for (level, cap) in Level::ALL.into_iter().zip(rules.bare_caps()) {
            let Some(cap) = cap else { continue };
            let caps = vec![cap; supply.topology.domains(level).len()];
            self = self.preferring(supply, level, &caps).room;
        }
        self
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

    /// Narrows the room to the loads that exceed the `caps` of the domains of a level least.
    pub(super) fn preferring(&self, supply: Supply<'_>, level: Level, caps: &[u16]) -> Narrowed {
        let allowed = |step: u64, domain: usize| {
            (supply.bases * (u64::from(caps[domain]) + step))
                .saturating_sub(self.held(level, domain))
        };
        let mut search = Search {
            topology: supply.topology,
            level,
            demands: vec![self.demand(supply.topology, level, |_| 0)],
            narrowed: Narrowed { room: self.clone(), is_exceeded: false },
        };
        for step in 0.. {
            search.demands.push(self.demand(supply.topology, level, |at| allowed(step, at)));
            if (0..caps.len()).all(|domain| allowed(step, domain) >= self.of(level, domain)) {
                break;
            }
        }
        search.divide(Level::Site, 0..supply.topology.domains(Level::Site).len(), supply.replicas);
        search.narrowed
    }

    /// The demand of the domains down to a level, if each of that level takes what it is `allowed`.
    fn demand(&self, topology: &Topology, finest: Level, allowed: impl Fn(usize) -> u64) -> Demand {
        let mut demand = Demand::default();
        for &level in Level::ALL[..=finest.index()].iter().rev() {
            let of_domain = |(index, domain)| {
                let wanted = if level == finest {
                    allowed(index)
                } else {
                    demand[level.index() + 1][topology.parts(domain)].iter().sum()
                };
                wanted.min(self.of(level, index)).max(self.least(level, index))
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
