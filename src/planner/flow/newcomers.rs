//! The changes of one base in a repair: its newcomers, and the services that it gives up for them.

use super::layer::Layer;
use super::repairs::{Choices, Repairs, Wanted};
use super::solve::Solver;
use super::unreached::{Key, SortedServices};
use crate::nouns::RuleSet;
use crate::planner::waiver::Waiver;
use crate::util::Place;

/// The only sort key here, so that any service can be picked.
const ANY: Key = (Layer::NONE, 0);

/// The state of a base in a repair: its number of newcomers, its services, and the rules that it
/// may break.
#[derive(Debug)]
pub(super) struct State {
    newcomers: Option<u16>,
    row: Vec<Place>,
    waiver: Option<Waiver>,
}

impl State {
    /// The services of the base; `None` while it is as before the plan.
    fn row(&self) -> Option<&[Place]> {
        self.newcomers.map(|_| &self.row[..])
    }
}

impl Solver<'_> {
    /// Whether a base has the wanted number of newcomers.
    pub(super) fn has(&self, repairs: &Repairs<'_>, (at, newcomers): Wanted) -> bool {
        self.bases.newcomers(repairs.list[at].base).count() == usize::from(newcomers)
    }

    /// Gives a base the wanted number of newcomers, and removes services that it can't keep beside
    /// them. Returns its former state. There may be room for fewer newcomers.
    ///
    /// If the base is only partly repaired, some leaving replicas stay. If there is no room beside
    /// the first ones, others are tried. At last, domains may be as crowded as before, or none stays.
    pub(super) fn change(&mut self, repairs: &mut Repairs<'_>, wanted: Wanted) -> State {
        let beyond = self.gate().bounds.beyond;
        let mut before = self.change_beside(repairs, wanted, 0);
        let count = usize::from(repairs.list[wanted.0].lacking - wanted.1);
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
        let (base, width) = (repairs.list[at].base, self.bases.width);
        let row = repairs.kept[at * width..][..width].to_vec();
        let state =
            State { newcomers: Some(newcomers), row, waiver: repairs.waivers.get(&base).cloned() };
        let before = self.put(repairs, at, state);
        let fewer = usize::from(repairs.list[at].lacking - newcomers);
        if fewer > 0 {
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
            repairs.moves_left -= 1;
            self.bases.replace(base, Place::NONE, place);
            self.count(&[], &[place]);
            if self.tree.excess[place.index()] == 0 {
                repairs.choices.roomy[0].remove(place);
                repairs.choices.any[0].remove(place);
            }
        }
        before
    }

    /// Sets the state of a base, and returns its former one.
    pub(super) fn put(&mut self, repairs: &mut Repairs<'_>, at: usize, state: State) -> State {
        let repair = &mut repairs.list[at];
        let base = repair.base;
        let row = repair.newcomers.map_or_else(Vec::new, |_| self.bases.row(base).to_vec());
        let waiver = self.bases.waivers.remove(&base);
        let before = State { newcomers: repair.newcomers, row, waiver };
        let going = self.missing(base, before.row(), state.row());
        let coming = self.missing(base, state.row(), before.row());
        self.count(&going, &coming);
        let new = |places: &[Place]| {
            places.iter().filter(|place| self.bases.cost(base, **place) == 1).count()
        };
        repairs.moves_left = repairs.moves_left + new(&going) - new(&coming);
        match state.row() {
            Some(row) => self.bases.row_mut(base).copy_from_slice(row),
            None => self.bases.row_mut(base).fill(Place::NONE),
        }
        repair.newcomers = state.newcomers;
        self.bases.waivers.extend(state.waiver.map(|waiver| (base, waiver)));
        before
    }

    /// The services of a base that are in one row and not in another. `None` stands for its
    /// services before the plan.
    fn missing(&self, base: usize, has: Option<&[Place]>, kept: Option<&[Place]>) -> Vec<Place> {
        let goes = |place: &Place| match kept {
            Some(row) => !row.contains(place),
            None => self.bases.cost(base, *place) == 1,
        };
        let mut missing: Vec<_> = match has {
            Some(row) => row.iter().copied().filter(|it| it.is_some() && goes(it)).collect(),
            None => self.bases.own(base).filter(goes).collect(),
        };
        missing.dedup();
        missing
    }

    /// Counts replicas that leave some services, and others that arrive.
    fn count(&mut self, going: &[Place], coming: &[Place]) {
        for &place in going {
            self.gate_mut().bounds.shift(place, Place::NONE);
            self.tree.excess[place.index()] -= 1;
        }
        for &place in coming {
            self.gate_mut().bounds.shift(Place::NONE, place);
            self.tree.excess[place.index()] += 1;
        }
    }

    /// Lets a base keep `count` more own services than the rules allow.
    fn keep_more(&mut self, base: usize, count: usize) {
        let own = self.bases.own(base).filter(|&own| !self.bases.holds(base, own));
        let mut own: Vec<_> = own.collect();
        own.dedup();
        own.truncate(count);
        for &place in &own {
            self.bases.replace(base, Place::NONE, place);
        }
        self.count(&[], &own);
    }

    /// The services from which newcomers are chosen.
    pub(super) fn choices(&self) -> Choices {
        let of = |fits: &dyn Fn(Place) -> bool| {
            let mut services = SortedServices::default();
            services.fill(self.caps, |place| fits(place).then_some(ANY));
            services
        };
        let lacks = |place: Place| self.tree.excess[place.index()] < 0;
        // The next plan goes on where this one ends, since it has as many replicas more.
        let held: i64 = self.gate().bounds.loads(self.caps.places()).iter().sum();
        Choices {
            roomy: [of(&lacks), of(&|_| true)],
            any: [of(&lacks), of(&|_| true)],
            picks: usize::try_from(held).unwrap_or_default(),
        }
    }

    /// Finds a newcomer for a base. Services whose load may rise come first, and among them those
    /// that lack replicas.
    fn find_room(&mut self, base: usize, choices: &mut Choices) -> Option<Place> {
        self.bases.find_full_domains(base, Place::NONE, self.caps, &mut self.blocked);
        let picks = &mut choices.picks;
        for choice in &mut choices.roomy {
            while let Some(place) = choice.pick_evenly(ANY, &self.blocked, picks) {
                if self.gate().bounds.lets(Place::NONE, place) {
                    return Some(place);
                }
                choice.remove(place);
            }
        }
        choices.any.iter_mut().find_map(|all| all.pick_evenly(ANY, &self.blocked, picks))
    }
}
