//! The bases that break rules before a limited plan, and the moves that each of them needs.
//!
//! An invalid base needs a fixed number of moves, whatever other bases do: the number of replicas
//! that it lacks beside the own ones that the rules let it keep.

use std::cmp::Reverse;

use crate::cluster::Level;
use crate::mapping::{Danger, moves_to_quorum, replicas_to_replace};
use crate::planner::flow::{Bases, Short, Solver};
use crate::planner::task::Task;
use crate::proof::Role;
use crate::util::{Lists, Place};

/// The rank of a base tells this many numbers of running replicas apart. Larger numbers are equal.
pub(super) const UP_RANKS: usize = 16;

/// A base that breaks rules before the plan.
#[derive(Debug, Clone, Copy)]
pub(super) struct InvalidBase {
    pub(super) base: u16,
    /// The number of moves that repair it completely.
    pub(super) needed: u16,
    /// Whether it is valid after these moves. Beside held services, it can still break rules.
    pub(super) can_be_valid: bool,
    /// The number of its replicas before the plan.
    pub(super) replicas: u16,
    /// The number of these replicas that are up.
    pub(super) up: u16,
    /// The number of moves that restore its quorum; `None` if it has one, or has no replica up.
    pub(super) for_quorum: Option<u16>,
    /// The number of moves that replace its replicas that are down. A repair makes these first.
    pub(super) down: u16,
    /// The level at which one loss destroys it, if no replica is down and its repair ends this.
    pub(super) confinement: Option<Level>,
    /// The number of moves that take it out of that domain.
    pub(super) for_second_domain: u16,
    /// The number of moves that its repair has made; `None` until that starts.
    pub(super) moves: Option<u16>,
}

impl InvalidBase {
    /// Takes the invalid bases from a solver at its start, and sorts them by rank.
    ///
    /// Bases of one rank are in a random order. Adjacent bases may have the same services, and
    /// these would lose all their replicas if the bases were repaired in ascending order.
    pub(super) fn list(task: &Task<'_>, solver: &mut Solver<'_>) -> Vec<Self> {
        let short = std::mem::take(&mut solver.short);
        if short.is_empty() && !solver.bases.is_any_changed {
            return Vec::new();
        }

        let mut needed = vec![0; task.mapping.num_bases()];
        let mut list = Vec::with_capacity(short.len());
        for Short { base, lacking } in short {
            needed[base as usize] = lacking;
        }
        for base in solver.random.order(needed.len()) {
            // A base that only has to drop replicas needs no move, but is invalid too.
            if needed[base] > 0 || solver.bases.is_changed(base) {
                list.push(Self::new(task, &solver.bases, base, needed[base]));
            }
        }
        sorted_by_rank(list)
    }

    fn new(task: &Task<'_>, bases: &Bases<'_>, base: usize, needed: u16) -> Self {
        let mut replicas = 0;
        let mut up = 0;
        for id in task.ids_of(base) {
            replicas += 1;
            if task.caps.is_up(id) {
                up += 1;
            }
        }
        let for_quorum = moves_to_quorum(replicas, up, task.replicas.into());

        let is_any_fixed = !task.roles.fixed_place.is_empty();
        let held_down = if is_any_fixed && up < replicas {
            task.ids_with(base, Role::Fixed).filter(|&id| !task.caps.is_up(id)).count()
        } else {
            0
        };
        let down = replicas_to_replace(replicas, up, held_down, task.replicas.into());
        let can_be_valid = bases.waivers.get(base).is_none()
            && (!is_any_fixed || can_be_valid_beside_fixed(task, bases, base, needed));
        let can_leave =
            for_quorum.is_none() && up > 0 && down == 0 && bases.waivers.get(base).is_none();
        // A base that grows gets its new replicas together.
        let grows = replicas < task.replicas.into();
        Self {
            base: narrow(base),
            needed,
            can_be_valid,
            replicas: narrow(replicas),
            up: narrow(up),
            for_quorum: for_quorum.map(|moves| narrow(moves).min(needed)),
            down: narrow(down).min(needed),
            confinement: if can_leave { task.confinement(base) } else { None },
            for_second_domain: if grows { needed } else { needed.min(1) },
            moves: None,
        }
    }

    /// Bases that need few moves come first. Among them, those that can become valid come first,
    /// and then those with few replicas up. The rank is a small number, for a counting sort.
    pub(super) fn rank(&self) -> usize {
        let first_group = 2 * usize::from(self.needed);
        let group = if self.can_be_valid { first_group } else { first_group + 1 };
        group * UP_RANKS + usize::from(self.up).min(UP_RANKS - 1)
    }

    /// Whether the repair of the base has started, with at least this many moves.
    #[inline]
    pub(super) fn has_moves(&self, count: u16) -> bool {
        self.moves.is_some_and(|moves| moves >= count)
    }

    /// Whether the plan could restore the quorum of the base, and has not done so yet.
    fn awaits_quorum(&self) -> bool {
        self.for_quorum.is_some_and(|moves| !self.has_moves(moves))
    }

    /// The danger that further moves would lessen.
    #[inline]
    pub(super) fn danger(&self) -> Danger {
        let moves = self.moves.unwrap_or(0);
        if self.awaits_quorum() {
            Danger::NoQuorum { up: (self.up + moves).into() }
        } else if moves < self.down {
            Danger::ReplicasDown { up: (self.up + moves).into() }
        } else if let Some(level) = self.confinement.filter(|_| moves < self.for_second_domain) {
            Danger::Confined(Reverse(level))
        } else {
            Danger::None
        }
    }

    /// Whether the base has replicas, but none that is up.
    pub(super) const fn is_dead(&self) -> bool {
        self.up == 0 && self.replicas > 0
    }
}

/// Sorts bases by rank. Bases of one rank keep their order.
fn sorted_by_rank(list: Vec<InvalidBase>) -> Vec<InvalidBase> {
    if list.is_sorted_by_key(InvalidBase::rank) {
        return list;
    }
    let max_rank = list.iter().map(InvalidBase::rank).max().unwrap_or(0);
    let ranked = list.iter().map(|base| (base.rank(), *base));
    Lists::sorted(max_rank + 1, ranked, list[0]).into_items()
}

#[inline]
pub(super) fn narrow(number: usize) -> u16 {
    u16::try_from(number).expect("bases and names have 16 bits")
}

/// Whether a base is valid after the moves that it needs. Its fixed replicas can break rules
/// themselves.
#[inline(never)]
fn can_be_valid_beside_fixed(task: &Task<'_>, bases: &Bases<'_>, base: usize, needed: u16) -> bool {
    let fixed: Vec<_> = task.ids_with(base, Role::Fixed).map(|id| task.ids.place(id)).collect();
    let placed = bases.movable(base).count() + usize::from(needed);
    fixed.len() + placed == usize::from(task.replicas) && are_valid_together(task, &fixed)
}

/// Whether these services are all available, and keep the caps as the services of one base.
pub(super) fn are_valid_together(task: &Task<'_>, places: &[Place]) -> bool {
    places.iter().enumerate().all(|(cell, &place)| {
        let Some(service) = task.topology.index_at(place) else { return false };
        let earlier = places[..cell].iter().copied();
        task.topology.at(service).is_available() && task.caps.allows(&earlier, place)
    })
}
