//! The bases that break rules before a limited plan, and the moves that each of them needs.
//!
//! An invalid base needs a fixed number of moves, whatever other bases do: the number of replicas that
//! it lacks beside the own ones that the rules let it keep.

use crate::mapping::moves_to_quorum;
use crate::planner::flow::{Bases, Solver};
use crate::planner::task::Task;
use crate::proof::Role;
use crate::util::{Lists, Place};

/// A base that breaks rules before the plan.
#[derive(Debug, Clone, Copy)]
pub(super) struct InvalidBase {
    pub(super) base: u16,
    /// The number of moves that repair it completely.
    pub(super) needed: u16,
    /// Whether it is valid after that. Beside held services, it can still break rules.
    pub(super) can_be_valid: bool,
    /// The number of its replicas before the plan.
    pub(super) all: u16,
    /// The number of these that are up.
    up: u16,
    /// The number of moves that restore its quorum; `None` if it has one, or has no replica up.
    pub(super) for_quorum: Option<u16>,
    /// The current number of its moves; `None` until its repair starts.
    pub(super) moves: Option<u16>,
}

impl InvalidBase {
    /// Takes the invalid bases from a solver at its start, and sorts them by rank.
    ///
    /// Those of one rank are in a random order. Adjacent bases may have the same services, and these
    /// would lose all their replicas if the bases were repaired in ascending order.
    pub(super) fn list(task: &Task<'_>, solver: &mut Solver<'_>) -> Vec<Self> {
        let short = std::mem::take(&mut solver.short);
        if short.is_empty() && !solver.bases.is_any_changed {
            return Vec::new();
        }
        let mut needed = vec![0; task.mapping.num_bases()];
        let mut list = Vec::with_capacity(short.len());
        for (base, lacking) in short {
            needed[base as usize] = lacking;
        }
        for base in solver.random.order(needed.len()) {
            if needed[base] > 0 || solver.bases.is_changed(base) {
                list.push(Self::new(task, &solver.bases, base, needed[base]));
            }
        }
        if list.is_sorted_by_key(Self::rank) {
            return list;
        }
        let ranks = list.iter().map(Self::rank).max().unwrap_or(0) + 1;
        Lists::sorted(ranks, list.iter().map(|it| (it.rank(), *it)), list[0]).into_items()
    }

    fn new(task: &Task<'_>, bases: &Bases<'_>, base: usize, needed: u16) -> Self {
        let count = |(all, up), id| (all + 1, up + usize::from(task.caps.is_up(id)));
        let (all, up) = task.ids_of(base).fold((0, 0), count);
        let narrow = |number| u16::try_from(number).expect("bases and names have 16 bits");
        let for_quorum = moves_to_quorum(all, up, task.replicas.into());
        let for_quorum = for_quorum.map(|moves| narrow(moves).min(needed));
        let placed = || bases.movable(base).count() + usize::from(needed);
        let can_be_valid = !bases.waivers.contains_key(&base)
            && (task.roles.fixed_place.is_empty() || is_valid_with(task, base, placed()));
        let (base, all, up) = (narrow(base), narrow(all), narrow(up));
        Self { base, needed, can_be_valid, all, up, for_quorum, moves: None }
    }

    /// Bases that need few moves come first. Among them, those that can become valid come first, and
    /// then those with few replicas up.
    fn rank(&self) -> usize {
        let group = 2 * usize::from(self.needed) + usize::from(!self.can_be_valid);
        group * 16 + usize::from(self.up).min(15)
    }

    /// Whether the base has replicas, but none that is up.
    pub(super) const fn is_dead(&self) -> bool {
        self.up == 0 && self.all > 0
    }
}

/// Whether a base is valid with its fixed replicas and `placed` others. The fixed ones can break rules
/// themselves.
#[inline(never)]
fn is_valid_with(task: &Task<'_>, base: usize, placed: usize) -> bool {
    let fixed: Vec<_> = task.ids_with(base, Role::Fixed).map(|id| task.ids.place(id)).collect();
    let is_valid = |(at, &place): (usize, &Place)| {
        task.topology.index_at(place).is_some_and(|it| task.topology.at(it).is_available())
            && task.caps.allows(&fixed[..at].iter().copied(), place)
    };
    fixed.len() + placed == usize::from(task.replicas) && fixed.iter().enumerate().all(is_valid)
}
