//! Makes repairs in a draft: gives invalid bases their new services. A repair may make a load
//! worse. It is up to the caller to make room for it, or to undo it.
//!
//! A base that gets fewer moves than it needs is *partly repaired*. It then keeps as many of its
//! other replicas as it has room for, even if they are too close together. This is enough to
//! restore a quorum.

use super::candidates::Candidates;
use super::{BaseState, Draft, Repair, cap_kinds};
use crate::cluster::{Level, RuleSet};
use crate::planner::flow::{CapKind, Changed, Short};
use crate::planner::room::Waiver;
use crate::planner::task::Task;
use crate::proof::Role;
use crate::util::{Place, TaskIndex};

impl Draft<'_> {
    /// Makes pending repairs as far as there are moves. Returns the repairs that are done.
    pub(crate) fn repair_many(&mut self, repairs: &[Repair]) -> Vec<Repair> {
        let affordable = self.count_affordable(repairs);
        self.repair_directly(&repairs[..affordable]);

        self.find_candidates();
        for &kind in cap_kinds(&self.solver) {
            self.solver.cap_kind = kind;
            for &repair in repairs {
                if self.is_pending(repair) {
                    self.repair(repair);
                }
            }
        }
        repairs.iter().copied().filter(|&repair| !self.is_pending(repair)).collect()
    }

    /// Makes affordable repairs by [direct moves](crate::planner::flow::Solver::fill_directly).
    /// Skips partial repairs, bases that are already partly repaired, and bases for which direct
    /// moves find no services.
    fn repair_directly(&mut self, repairs: &[Repair]) {
        let mut loads = self.loads.services().to_vec();
        for &repair in repairs {
            let invalid = &mut self.invalid[usize::from(repair.index)];
            if invalid.moves.is_some() || invalid.needed != repair.moves {
                continue;
            }
            invalid.moves = Some(repair.moves);
            self.moves_left -= usize::from(repair.moves);
            self.solver.short.push(Short { base: invalid.base.into(), lacking: repair.moves });

            let base = usize::from(invalid.base);
            self.set_kept_services(base);
            self.solver.bases.lost(base).for_each(|place| loads[place.index()] -= 1);
        }
        self.loads.set(&loads);
        self.aim_at_bands();

        // Direct moves don't report their services, but the excess shows what each has received.
        let excess_before = self.solver.tree.excess.clone();
        self.solver.fill_directly();
        let excess_after = &self.solver.tree.excess;
        for ((load, before), after) in loads.iter_mut().zip(excess_before).zip(excess_after) {
            *load += after - before;
        }
        self.loads.set(&loads);

        self.undo_short_bases(repairs);
    }

    /// Undoes the repairs whose bases still lack replicas after the direct moves.
    fn undo_short_bases(&mut self, repairs: &[Repair]) {
        // The short bases are in the order of the repairs, so one pass finds them all.
        let mut repairs = repairs.iter().copied();
        for Short { base, lacking } in std::mem::take(&mut self.solver.short) {
            let repair = repairs.find(|&repair| u32::from(self.base_of(repair).base) == base);
            let repair = repair.expect("only repairs make bases short");
            // `swap_state` frees only the moves that the base has got.
            self.moves_left += usize::from(lacking);
            let waiver = self.waivers.get(base as usize).cloned();
            self.swap_state(repair, BaseState { waiver, ..BaseState::default() });
        }
    }

    /// Fills the row of a base with the services that it keeps within the rules.
    #[inline]
    fn set_kept_services(&mut self, base: usize) {
        let width = self.solver.bases.width;
        self.solver.bases.row_mut(base).copy_from_slice(&self.kept[base * width..][..width]);
    }

    /// Lists the services that can get replicas. Call this before a series of [`Draft::repair`].
    pub(crate) fn find_candidates(&mut self) {
        self.aim_at_bands();
        self.candidates = Candidates::new(&self.solver, &self.loads);
    }

    /// Makes a repair if there are moves for it, and if the caps allow it. Returns the former state
    /// of the base.
    ///
    /// A partly repaired base keeps some leaving replicas. If the first choice of these leaves no
    /// room for the new replicas, other choices are tried.
    pub(crate) fn repair(&mut self, repair: Repair) -> Option<BaseState> {
        self.repair_towards(repair, None)
    }

    /// Like [`Draft::repair`]. With a `goal`, the base gets only services of this row.
    pub(crate) fn repair_towards(
        &mut self,
        repair: Repair,
        goal: Option<&[Place]>,
    ) -> Option<BaseState> {
        if !self.can_afford(repair) {
            return None;
        }
        let invalid = self.base_of(repair);
        let overload_before = self.loads.overload();
        // A complete repair has only one choice.
        let last_choice = usize::from(invalid.needed - repair.moves);
        // The choice is among the replicas that are down.
        let first_choice = if invalid.up == invalid.replicas { last_choice } else { 0 };
        for choice in first_choice..=last_choice {
            let former = self.take_state(repair);
            self.apply(repair, choice, goal);

            let moves = self.solver.bases.moves(invalid.base.into());
            let has_all_moves = moves == usize::from(repair.moves);
            let is_harmless = self.loads.overload() <= overload_before;
            if has_all_moves && (is_harmless || choice == last_choice) {
                return Some(former);
            }
            self.swap_state(repair, former);
        }
        None
    }

    /// Makes a repair with one move: the base keeps the services of `row`, and gets `receiver`.
    pub(crate) fn repair_with(&mut self, repair: Repair, mut row: Vec<Place>, receiver: Place) {
        let empty_cell = row.iter_mut().find(|cell| cell.is_none());
        *empty_cell.expect("the base lacks a replica") = receiver;
        self.repair_as(repair, row);
    }

    /// Makes a repair that gives the base the services of `row`.
    pub(crate) fn repair_as(&mut self, repair: Repair, row: Vec<Place>) {
        // The row may keep other services than the start of the flow did.
        let base = usize::from(self.base_of(repair).base);
        let mut cells = Changed::Nowhere;
        for (cell, (kept, place)) in self.kept(base).iter().zip(&row).enumerate() {
            if kept != place {
                cells.add(cell);
            }
        }
        self.solver.bases.change(base, cells);
        self.swap_state(repair, BaseState { moves: Some(repair.moves), row, waiver: None });
    }

    /// Gives a base the new services of a repair, as far as it has room. The base must be in its
    /// state before the plan. `choice` selects the leaving replicas that it keeps if the repair is
    /// partial.
    fn apply(&mut self, repair: Repair, choice: usize, goal: Option<&[Place]>) {
        let invalid = self.base_of(repair);
        let base = usize::from(invalid.base);
        let missing = usize::from(invalid.needed - repair.moves);
        let is_partial = missing > 0;

        self.invalid[usize::from(repair.index)].moves = Some(repair.moves);
        self.set_kept_services(base);
        let bases = &mut self.solver.bases;
        let waiver = self.waivers.get(base);
        if let Some(waiver) = waiver {
            bases.waivers.insert(base, waiver.clone());
        }
        // A base that keeps all its replicas within the rules has nothing to waive.
        let keeps_invalid = is_partial
            && (waiver.is_some() || bases.movable(base).count() != usize::from(invalid.replicas));
        self.count_changes(base, 1);
        if keeps_invalid {
            self.keep_invalid_replicas(base, repair.moves.into(), missing, choice);
        }

        let is_last_choice = choice == missing && goal.is_none();
        for _ in 0..repair.moves {
            let mut place = match goal {
                Some(goal) => self.find_service_towards(base, goal),
                None => self.find_service(base),
            };
            if keeps_invalid && is_last_choice {
                // A base in danger doesn't wait for room in another domain.
                let is_good =
                    place.is_some_and(|place| invalid.down == 0 || self.loads.has_room(place));
                if !is_good {
                    place = self.find_service_in_former_domains(base, place);
                }
            }
            let Some(place) = place else { return };
            // A partly repaired base can get an own service back, which isn't a move.
            if !is_partial || self.solver.bases.cost(base, place) == 1 {
                self.moves_left -= 1;
            }
            self.add_replica(base, place);
            if self.solver.tree.excess[place.index()] == 0 {
                self.candidates.mark_filled(place);
            }
        }
    }

    /// Lets a partly repaired base keep replicas that break rules, in place of the `missing` new
    /// ones. It will get `moves` new replicas.
    fn keep_invalid_replicas(&mut self, base: usize, moves: usize, missing: usize, choice: usize) {
        let lost: Vec<Place> = self.solver.bases.lost(base).take(missing).collect();
        for place in lost {
            self.add_replica(base, place);
        }

        let bases = &mut self.solver.bases;
        let placed = bases.movable(base).count() + moves;
        let stays = leaving_to_keep(self.task, base, placed, choice);
        // Only the replicas that the base keeps may exceed a cap, so no new replica breaks a rule.
        let had = bases.without(base, Place::NONE).chain(stays.iter().copied()).collect();
        bases.waivers.insert(base, Waiver { rules: RuleSet::EVERY, had, stays }.into());
        bases.change(base, Changed::Anywhere);
    }

    /// The leaving replicas that a base has to keep if it places only `placed` replicas. Those that
    /// are down don't count, since a repair can choose among them.
    pub(crate) fn leaving_kept(&self, base: usize, placed: usize) -> Vec<Place> {
        let task = self.task;
        let running = task.ids_with(base, Role::Leaving).filter(|&id| task.caps.is_up(id));
        known_places(task, running.take(count_leaving_to_keep(task, base, placed)))
    }

    fn find_service(&mut self, base: usize) -> Option<Place> {
        self.candidates.find(&mut self.solver, &self.loads, base)
    }

    /// A service of the `goal` that has room. No domain gets more replicas of the base than it has
    /// both before the plan and in the goal, so no loss becomes fatal on the way.
    fn find_service_towards(&mut self, base: usize, goal: &[Place]) -> Option<Place> {
        let Self { task, solver, loads, .. } = self;
        solver.find_full_domains(base, Place::NONE, CapKind::Rules);
        let before = known_places(task, task.ids_of(base));
        let current = [solver.bases.row(base), solver.bases.stays(base)].concat();
        let count = |row: &[Place], level: Level, around: Place| {
            let domain = |place| task.topology.domain_of(level, task.topology.index_at(place)?);
            row.iter().filter(|&&place| domain(place) == domain(around)).count()
        };
        let may_grow = |level, around| {
            count(&current, level, around)
                < count(&before, level, around).max(count(goal, level, around))
        };
        // While a base has fewer replicas than its goal, fewer in one domain are half of them.
        let replicas = before.len().max(current.iter().filter(|place| place.is_some()).count() + 1);
        let becomes_fatal = |level, around| {
            2 * (count(&current, level, around) + 1) >= replicas
                && 2 * count(&before, level, around) < before.len()
        };
        let allowed = goal.iter().copied().filter(|&place| {
            place.is_some()
                && solver.full_domains.allows(place)
                && loads.has_room(place)
                && Level::ALL.into_iter().all(|level| may_grow(level, place))
        });
        allowed.min_by_key(|&place| {
            Level::ALL.into_iter().filter(|&level| becomes_fatal(level, place)).count()
        })
    }

    /// The last resort for a partly repaired base. Each domain may have as many of its replicas as
    /// before the plan. `overloaded` is an allowed service without room, and is taken unless this
    /// finds room. If no service is allowed, the base also gives up its leaving replicas.
    fn find_service_in_former_domains(
        &mut self,
        base: usize,
        overloaded: Option<Place>,
    ) -> Option<Place> {
        let former = known_places(self.task, self.task.ids_of(base));
        let kept = std::mem::replace(&mut self.solver.bases.waivers.get_mut(base)?.had, former);
        let found = self.find_service(base);
        if found.is_some_and(|place| overloaded.is_none() || self.loads.has_room(place)) {
            return found;
        }

        let waiver = self.solver.bases.waivers.get_mut(base)?;
        if overloaded.is_some() {
            waiver.had = kept;
            return overloaded;
        }
        waiver.stays.clear();
        self.find_service(base)
    }

    fn add_replica(&mut self, base: usize, place: Place) {
        self.solver.bases.replace(base, Place::NONE, place);
        self.loads.add(place, 1);
        self.solver.tree.excess[place.index()] += 1;
    }
}

/// The order in which a partly repaired base keeps its leaving replicas, the lowest first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct KeepOrder {
    /// Only a replica that is up counts for the quorum.
    is_down: bool,
    id: TaskIndex,
}

/// The leaving replicas that a base keeps if it places only `placed` replicas. Those that are up
/// come first. `choice` rotates the order of the others.
fn leaving_to_keep(task: &Task<'_>, base: usize, placed: usize, choice: usize) -> Vec<Place> {
    let mut leaving: Vec<_> = task.ids_with(base, Role::Leaving).collect();
    leaving.sort_by_key(|&id| KeepOrder { is_down: !task.caps.is_up(id), id });
    let first_down = leaving.partition_point(|&id| task.caps.is_up(id));
    let down = &mut leaving[first_down..];
    if !down.is_empty() {
        down.rotate_left(choice % down.len());
    }
    leaving.truncate(count_leaving_to_keep(task, base, placed));
    known_places(task, leaving.into_iter())
}

/// The number of leaving replicas that a base needs beside `placed` replicas, so that it has enough
/// replicas, and enough that are up.
fn count_leaving_to_keep(task: &Task<'_>, base: usize, placed: usize) -> usize {
    let counts = task.counts(base);
    let replicas = usize::from(task.replicas);
    let lacking = counts.all.min(replicas).saturating_sub(counts.fixed + placed);

    // If possible, the base gets a quorum, even if it had none.
    let fixed_down = counts.fixed - counts.fixed_up;
    let up_for_quorum = if 2 * fixed_down < replicas { fixed_down + 1 } else { 0 };
    let least_up = counts.least_up(replicas).max(up_for_quorum);
    let lacking_up = least_up.saturating_sub(counts.fixed_up + placed);
    lacking.max(lacking_up)
}

/// The places of some services. Unknown names have none, and are left out.
fn known_places(task: &Task<'_>, ids: impl Iterator<Item = TaskIndex>) -> Vec<Place> {
    ids.map(|id| task.ids.place(id)).filter(|place| place.is_some()).collect()
}
