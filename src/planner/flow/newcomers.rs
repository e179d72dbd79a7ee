//! The changes of one base in a repair: its newcomers, and the services that it gives up for them.

use super::layer::Layer;
use super::repairs::{Choices, Repair, Repairs, Wanted};
use super::solve::{Keeping, Solver};
use super::unreached::{Key, SortedServices};
use crate::cluster::RuleSet;
use crate::planner::waiver::Waiver;
use crate::util::Place;

/// The only sort key here, so that any service can be picked.
const ANY: Key = (Layer::NONE, 0);

/// The state of a base in a repair: its number of newcomers, its services, and the rules that it
/// may break.
#[derive(Debug)]
pub(super) struct State {
    newcomers: Option<u16>,
    /// Empty while the base is as before the plan.
    row: Vec<Place>,
    waiver: Option<Waiver>,
}

impl Solver<'_> {
    /// Whether a base has the wanted number of newcomers.
    pub(super) fn has(&self, repairs: &Repairs<'_>, (at, newcomers): Wanted) -> bool {
        self.bases.moves(repairs.get(at).base()) == usize::from(newcomers)
    }

    /// Repairs the first bases by direct moves, as far as the limit allows. A base stays as it is if it
    /// is repaired in several steps, or if direct moves find no services for it.
    pub(super) fn repair_directly(&mut self, repairs: &mut Repairs<'_>, wanted: &[Wanted]) {
        let mut loads = self.gate().bounds.loads(self.caps.places()).to_vec();
        let (width, mut left) = (self.bases.width, repairs.moves_left);
        for &(at, newcomers) in wanted {
            let Some(fewer) = left.checked_sub(repairs.price((at, newcomers))) else { break };
            let repair = &mut repairs.list[usize::from(at)];
            left = fewer;
            if repair.newcomers.is_none() && repair.lacking == newcomers {
                let base = repair.base();
                self.bases.row_mut(base).copy_from_slice(&repairs.kept[base * width..][..width]);
                self.bases.lost(base).for_each(|place| loads[place.index()] -= 1);
                self.short.push((repair.base.into(), newcomers));
                repair.newcomers = Some(newcomers);
                repairs.moves_left -= usize::from(newcomers);
            }
        }
        self.fill_short(loads);
        // These are in the order of `wanted`.
        let mut wanted = wanted.iter();
        for (base, lacking) in std::mem::take(&mut self.short) {
            let is_it = |it: &&Wanted| u32::from(repairs.get(it.0).base) == base;
            let &(at, _) = wanted.find(is_it).expect("a short base is a wanted one");
            repairs.moves_left += usize::from(lacking);
            let waiver = self.bases.waivers.get(&(base as usize)).cloned();
            self.put(repairs, at, State { newcomers: None, row: Vec::new(), waiver });
        }
    }

    /// Fills the short bases by direct moves. `loads` has the loads of the services before this.
    fn fill_short(&mut self, mut loads: Vec<i64>) {
        self.gate_mut().bounds.set(&loads);
        self.aim_at_bands();
        let before = self.tree.excess.clone();
        self.fill_directly();
        for ((load, before), now) in loads.iter_mut().zip(before).zip(&self.tree.excess) {
            *load += now - before;
        }
        self.gate_mut().bounds.set(&loads);
    }

    /// The number of movable replicas. The choice of newcomers starts from it, so that the next plan
    /// goes on where this one ends.
    fn held(&self) -> usize {
        let held: i64 = self.gate().bounds.loads(self.caps.places()).iter().sum();
        usize::try_from(held).unwrap_or_default()
    }

    /// Gives a base the wanted number of newcomers, and removes services that it can't keep beside
    /// them. Returns its former state. There may be room for fewer newcomers.
    ///
    /// If the base is only partly repaired, some leaving replicas stay. If there is no room beside
    /// the first ones, others are tried. At last, domains may be as crowded as before, or none stays.
    pub(super) fn change(&mut self, repairs: &mut Repairs<'_>, wanted: Wanted) -> State {
        let beyond = self.gate().bounds.beyond;
        let mut before = self.change_beside(repairs, wanted, 0);
        let count = usize::from(repairs.get(wanted.0).lacking - wanted.1);
        for skipped in 1..=count {
            if self.has(repairs, wanted) && self.gate().bounds.beyond <= beyond {
                break;
            }
            self.put(repairs, wanted.0, before);
            before = self.change_beside(repairs, wanted, skipped);
        }
        before
    }

    /// Does the same beside leaving replicas of which some are `skipped`.
    fn change_beside(
        &mut self,
        repairs: &mut Repairs<'_>,
        (at, newcomers): Wanted,
        skipped: usize,
    ) -> State {
        let (base, width) = (repairs.get(at).base(), self.bases.width);
        let (repair, kept) =
            (&mut repairs.list[usize::from(at)], &repairs.kept[base * width..][..width]);
        let before = self.set_row(repair, Some(newcomers), kept, &mut repairs.moves_left);
        let waiver = repairs.waivers.get(&base);
        self.bases.waivers.extend(waiver.map(|waiver| (base, waiver.clone())));
        let fewer = usize::from(repair.lacking - newcomers);
        // A base that keeps all its replicas within the rules has nothing to waive.
        let keeps_all =
            || waiver.is_none() && self.bases.movable(base).count() == usize::from(repair.all);
        if fewer > 0 && !keeps_all() {
            self.keep_more(base, fewer);
            let placed = self.bases.movable(base).count() + usize::from(newcomers);
            let stays = repairs.replicas.staying(base, placed, skipped);
            let had = self.bases.without(base, Place::NONE).chain(stays.iter().copied()).collect();
            self.bases.waive(base, Waiver { rules: RuleSet::EVERY, had, stays });
        }
        for _ in 0..newcomers {
            let mut place = self.find_room(base, &mut repairs.choices);
            if place.is_none()
                && skipped == fewer
                && let Some(waiver) = self.bases.waivers.get_mut(&base).filter(|_| fewer > 0)
            {
                waiver.had = repairs.replicas.had(base);
                place = self.find_room(base, &mut repairs.choices);
                if place.is_none() && self.bases.forget_stays(base) {
                    place = self.find_room(base, &mut repairs.choices);
                }
            }
            let Some(place) = place else { break };
            // Where domains may be as crowded as before, an own service can return for free.
            repairs.moves_left -= usize::from(fewer == 0 || self.bases.cost(base, place) == 1);
            self.bases.replace(base, Place::NONE, place);
            self.count(place, 1);
            if self.tree.excess[place.index()] == 0 {
                repairs.choices.roomy[0].remove(place);
                repairs.choices.any[0].remove(place);
            }
        }
        before
    }

    /// Sets the state of a base, and returns its former one.
    pub(super) fn put(&mut self, repairs: &mut Repairs<'_>, at: u16, state: State) -> State {
        let repair = &mut repairs.list[usize::from(at)];
        let before = self.set_row(repair, state.newcomers, &state.row, &mut repairs.moves_left);
        self.bases.waivers.extend(state.waiver.map(|waiver| (repair.base(), waiver)));
        before
    }

    /// Sets the services of a base, removes its waiver, and returns its former state. Without
    /// `newcomers`, the base is as before the plan.
    fn set_row(
        &mut self,
        repair: &mut Repair,
        newcomers: Option<u16>,
        row: &[Place],
        moves_left: &mut usize,
    ) -> State {
        let base = repair.base();
        let waiver = self.bases.waivers.remove(&base);
        let mut before = State { newcomers: repair.newcomers, row: Vec::new(), waiver };
        if before.newcomers.is_some() {
            before.row = self.bases.row(base).to_vec();
            *moves_left += self.count_changes(base, -1);
        }
        if newcomers.is_some() {
            self.bases.row_mut(base).copy_from_slice(row);
            *moves_left -= self.count_changes(base, 1);
        } else {
            self.bases.row_mut(base).fill(Place::NONE);
        }
        repair.newcomers = newcomers;
        before
    }

    /// Adds the changes of a base to the loads, or subtracts them if `sign` is -1. Returns the number of
    /// its moves.
    fn count_changes(&mut self, base: usize, sign: i64) -> usize {
        if !self.bases.is_changed(base) {
            return 0;
        }
        let (before, mut last, mut moves) = (self.bases.before, Place::NONE, 0);
        for own in before.own(base) {
            if std::mem::replace(&mut last, own) != own && !self.bases.holds(base, own) {
                self.count(own, -sign);
            }
        }
        for cell in 0..self.bases.width {
            let place = self.bases.row(base)[cell];
            if before.is_new(base, cell, place) {
                self.count(place, sign);
                moves += 1;
            }
        }
        moves
    }

    /// Changes the load of a service.
    #[inline]
    fn count(&mut self, place: Place, by: i64) {
        self.gate_mut().bounds.add(place, by);
        self.tree.excess[place.index()] += by;
    }

    /// Lets a base keep `count` more own services than the rules allow.
    fn keep_more(&mut self, base: usize, count: usize) {
        for place in self.bases.lost(base).take(count).collect::<Vec<_>>() {
            self.bases.replace(base, Place::NONE, place);
            self.count(place, 1);
        }
    }

    /// The services from which newcomers are chosen.
    pub(super) fn choices(&self) -> Choices {
        let of = |fits: &dyn Fn(Place) -> bool| {
            let mut services = SortedServices::default();
            services.fill(self.caps, |place| fits(place).then_some(ANY));
            services
        };
        let lacks = |place: Place| self.tree.excess[place.index()] < 0;
        Choices {
            roomy: [of(&lacks), of(&|_| true)],
            any: [of(&lacks), of(&|_| true)],
            picks: self.held(),
        }
    }

    /// Finds a newcomer for a base. Services whose load may rise come first, and among them those
    /// that lack replicas. Among equal ones, those that keep the even caps come first.
    fn find_room(&mut self, base: usize, choices: &mut Choices) -> Option<Place> {
        let Choices { roomy, any, picks } = choices;
        let roomy = roomy.iter_mut().map(|choice| (choice, true));
        for (choice, needs_room) in roomy.chain(any.iter_mut().map(|choice| (choice, false))) {
            for keeping in self.even.map(|_| Keeping::EvenCaps).into_iter().chain([Keeping::Rules])
            {
                self.find_blocked(base, Place::NONE, keeping);
                while let Some(place) = choice.pick_evenly(ANY, &self.blocked, picks) {
                    if !needs_room || self.gate().bounds.has_room(place) {
                        return Some(place);
                    }
                    choice.remove(place);
                }
            }
        }
        None
    }
}
