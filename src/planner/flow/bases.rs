//! The bases in the flow: their current services, and those that they could have.

use std::collections::BTreeMap;

use super::before::Before;
use super::changed::Changed;
use super::move_limits::MoveLimits;
use crate::planner::blocked::Blocked;
use crate::planner::caps::Caps;
use crate::planner::waiver::Waiver;
use crate::util::{Lists, Name, Place};

/// The replicas of all bases, current and before the plan.
///
/// The table has a row of places for each base, with `Place::NONE` in empty cells. Fixed replicas
/// stay in their cells. The row of a base that has only fixed replicas may be empty if no replica
/// is ever added.
#[derive(Debug, Clone)]
pub(crate) struct Bases<'a> {
    /// The number of cells in a row.
    pub(crate) width: usize,
    pub(super) rows: Vec<Place>,
    pub(super) before: Before<'a>,
    pub(crate) changed: Vec<Changed>,
    pub(crate) is_any_changed: bool,
    /// The bases that may break some rules.
    pub(crate) waivers: BTreeMap<usize, Waiver>,
}

impl<'a> Bases<'a> {
    /// Creates empty bases. Each has room for the wanted number of replicas. If some replicas are
    /// fixed, it also has room for all replicas before the plan.
    pub(crate) fn new(replicas: usize, before: Before<'a>, count: usize) -> Self {
        let width = if before.fixed.is_empty() { replicas } else { replicas.max(before.width) };
        Self {
            width,
            rows: vec![Place::NONE; width * count],
            before,
            changed: vec![Changed::Nowhere; count],
            is_any_changed: false,
            waivers: BTreeMap::new(),
        }
    }

    /// The rows of all bases, and their changed cells. The caller has to record each cell that it
    /// changes.
    pub(super) fn rows_and_changes(&mut self) -> (&mut [Place], &mut [Changed]) {
        self.is_any_changed = true;
        (&mut self.rows, &mut self.changed)
    }

    /// Whether all replicas before the plan are fixed or have to leave.
    pub(crate) const fn are_all_fixed(&self) -> bool {
        self.before.own.is_empty()
    }

    #[inline]
    pub(crate) fn row(&self, base: usize) -> &[Place] {
        &self.rows[base * self.width..][..self.width]
    }

    /// The cells of a base.
    pub(crate) fn row_mut(&mut self, base: usize) -> &mut [Place] {
        &mut self.rows[base * self.width..][..self.width]
    }

    /// The cells of all bases.
    pub(crate) fn rows_mut(&mut self) -> &mut [Place] {
        &mut self.rows
    }

    /// Gives a base its own services back, at most `need` and as far as the rules allow. Services
    /// are tried in the given order, and return to their old cells if possible. Shows each one, and
    /// returns their number.
    pub(crate) fn keep(
        &mut self,
        base: usize,
        need: usize,
        caps: &Caps,
        order: impl Iterator<Item = Place>,
        mut show: impl FnMut(Place),
    ) -> usize {
        let mut kept = 0;
        for service in order {
            if kept == need || !self.lets(base, Place::NONE, service, caps) {
                continue;
            }
            let cell = self.before.cell(base, service);
            let row = self.row_mut(base);
            let free = row.iter().position(|cell| cell.is_none()).expect("need is below the width");
            let cell = cell.filter(|&cell| row.get(cell).is_some_and(|cell| cell.is_none()));
            row[cell.unwrap_or(free)] = service;
            kept += 1;
            show(service);
        }
        self.compare(base, need - kept);
        kept
    }

    /// Records where a base may differ from its services before the plan. `lacking` is the number
    /// of replicas that it lacks.
    ///
    /// If these fill all its empty cells, and all other cells are as before, only the empty cells
    /// can change.
    fn compare(&mut self, base: usize, lacking: usize) {
        let (row, names) = (self.row(base), self.before.names(base));
        let mut empty = None;
        let mut count = 0;
        let mut is_alike = names.get(row.len()).is_none_or(|name| name.is_none());
        for (cell, &place) in row.iter().enumerate() {
            let name = names.get(cell).copied().unwrap_or(Name::NONE);
            let is_repeated = cell > 0 && name.is_some() && names[cell - 1] == name;
            if place.is_none() {
                (empty, count) = (u8::try_from(cell).ok(), count + 1);
            }
            is_alike &= !is_repeated && (place.is_none() || self.before.is_named(place, name));
        }
        let is_left = self.own(base).any(|own| !self.holds(base, own));
        match empty {
            _ if !is_alike || count != lacking => self.change(base, Changed::Anywhere),
            Some(cell) if is_left && count == 1 => self.change(base, Changed::Cell(cell)),
            _ if is_left => self.change(base, Changed::Anywhere),
            _ => {}
        }
    }

    /// Like `compare`, for a base that has only fixed replicas, each in its cell. `is_repeated` tells
    /// that the base listed a service twice.
    pub(crate) fn compare_count(&mut self, base: usize, lacking: usize, is_repeated: bool) {
        let empty = self.row(base).iter().filter(|cell| cell.is_none()).count();
        if is_repeated || empty != lacking {
            self.change(base, Changed::Anywhere);
        }
    }

    fn change(&mut self, base: usize, now: Changed) {
        self.changed[base].merge(now);
        self.is_any_changed = true;
    }

    /// The current services of a base, except for `leaving`. [`Place::NONE`] excludes none.
    #[inline]
    pub(crate) fn without(
        &self,
        base: usize,
        leaving: Place,
    ) -> impl Iterator<Item = Place> + Clone {
        let row = self.row(base).iter().copied();
        row.filter(move |&place| place.is_some() && place != leaving)
    }

    /// The services that held the base before the plan and may lose it.
    pub(crate) fn own(&self, base: usize) -> impl Iterator<Item = Place> + Clone {
        self.before.own(base)
    }

    /// The same without repeats.
    #[inline]
    pub(crate) fn distinct_own(&self, base: usize) -> impl Iterator<Item = Place> {
        let mut last = Place::NONE;
        self.own(base).filter(move |&own| std::mem::replace(&mut last, own) != own)
    }

    /// The own services that a base doesn't hold, without repeats.
    #[inline]
    pub(super) fn lost(&self, base: usize) -> impl Iterator<Item = Place> {
        let own = self.is_changed(base).then(|| self.distinct_own(base));
        own.into_iter().flatten().filter(move |&own| !self.holds(base, own))
    }

    /// The current services of a base that may lose it.
    #[inline]
    pub(crate) fn movable(&self, base: usize) -> impl Iterator<Item = Place> {
        let cells = self.row(base).iter().copied().enumerate();
        let movable = cells.filter(move |&(cell, place)| {
            place.is_some() && !self.before.is_fixed(base, cell, place)
        });
        movable.map(|(_, place)| place)
    }

    pub(super) fn holds(&self, base: usize, service: Place) -> bool {
        let row = self.row(base);
        match row.len() {
            0..16 => row.contains(&service),
            // Without a branch per cell, many cells are compared at once.
            _ => row.iter().filter(|&&place| place == service).count() > 0,
        }
    }

    /// The cost of a service for a base: 1 if it did not hold the base before.
    pub(super) fn cost(&self, base: usize, service: Place) -> i64 {
        i64::from(!self.before.held(base, service))
    }

    /// The number of moves of a base: the services that it holds and did not hold before the plan.
    #[inline]
    pub(super) fn moves(&self, base: usize) -> usize {
        match self.changed[base] {
            Changed::Nowhere => 0,
            // All other services are in their cells, so another one here is new.
            Changed::Cell(cell) => {
                let cell = usize::from(cell);
                self.before.differs(base, cell, self.rows[base * self.width + cell]).into()
            }
            Changed::Anywhere => self.moves_anywhere(base),
        }
    }

    // Few bases need this function, and loops over all bases are faster if it isn't inlined.
    #[inline(never)]
    fn moves_anywhere(&self, base: usize) -> usize {
        let cells = self.row(base).iter().enumerate();
        cells.filter(|&(cell, &place)| self.before.is_new(base, cell, place)).count()
    }

    /// The lowest limits that the current moves keep.
    pub(crate) fn needed(&self) -> MoveLimits {
        let moves = self.all_changed().map(|(base, _)| self.moves(base));
        let (all, per_base) = moves.fold((0, 0), |(all, most), it| (all + it, it.max(most)));
        MoveLimits { all, per_base }
    }

    /// Whether a base may have lost own services.
    #[inline]
    pub(crate) fn is_changed(&self, base: usize) -> bool {
        self.changed[base] != Changed::Nowhere
    }

    /// The bases whose services may have changed, ascending, with the changed cells.
    #[inline]
    pub(crate) fn all_changed(&self) -> impl Iterator<Item = (usize, Changed)> {
        let all = self.changed.iter().copied().enumerate();
        all.filter(|(_, changed)| *changed != Changed::Nowhere)
    }

    /// Puts a service in a cell.
    #[inline]
    pub(super) fn set(&mut self, base: usize, cell: usize, service: Place) {
        self.changed[base].add(cell);
        self.is_any_changed = true;
        self.rows[base * self.width + cell] = service;
    }

    /// Replaces a service. If `from` is [`Place::NONE`], `to` gets an empty cell.
    pub(crate) fn replace(&mut self, base: usize, from: Place, to: Place) {
        let cell = self.row(base).iter().position(|&cell| cell == from);
        self.set(base, cell.expect("the base holds what it gives"), to);
    }

    /// Finds the domains that are full for a base after it has lost the service `leaving`.
    pub(crate) fn find_full_domains(
        &self,
        base: usize,
        leaving: Place,
        caps: &Caps,
        blocked: &mut Blocked,
    ) {
        let held = self.without(base, leaving);
        match self.waiver(base) {
            None => blocked.fill(held, caps, None),
            waiver => blocked.fill(held.chain(self.stays(base).iter().copied()), caps, waiver),
        }
    }

    /// The rules that a base may break; `None` if it has to keep all.
    #[inline]
    fn waiver(&self, base: usize) -> Option<&Waiver> {
        if self.waivers.is_empty() { None } else { self.waivers.get(&base) }
    }

    /// Lets a base waive rules. Any of its cells may then differ from before.
    pub(super) fn waive(&mut self, base: usize, waiver: Waiver) {
        self.waivers.insert(base, waiver);
        self.changed[base] = Changed::Anywhere;
        self.is_any_changed = true;
    }

    /// Removes the staying replicas that the flow doesn't know, so that they take no room. Returns
    /// whether there were any.
    pub(super) fn forget_stays(&mut self, base: usize) -> bool {
        self.waivers.get_mut(&base).is_some_and(|it| !std::mem::take(&mut it.stays).is_empty())
    }

    /// The leaving replicas of a base that stay, as far as they are chosen.
    #[inline]
    pub(crate) fn stays(&self, base: usize) -> &[Place] {
        self.waiver(base).map_or(&[], |waiver| &waiver.stays)
    }

    /// Whether a base could get a service after it has lost the service `leaving`.
    pub(crate) fn lets(&self, base: usize, leaving: Place, service: Place, caps: &Caps) -> bool {
        let held = self.without(base, leaving);
        match self.waiver(base) {
            None => caps.lets_replace(self.row(base), leaving, service),
            Some(waiver) => waiver.lets(&held.chain(waiver.stays.iter().copied()), service, caps),
        }
    }

    /// Whether a base could have a service beside these others.
    pub(crate) fn lets_beside(
        &self,
        base: usize,
        others: &(impl Iterator<Item = Place> + Clone),
        service: Place,
        caps: &Caps,
    ) -> bool {
        match self.waiver(base) {
            None => caps.lets(others, service),
            Some(waiver) => waiver.lets(others, service, caps),
        }
    }

    /// The bases of each service that may lose them, in the given order of all bases.
    pub(super) fn by_service(
        &self,
        services: usize,
        order: impl Iterator<Item = usize>,
    ) -> Lists<u32> {
        let mut start = vec![0_u32; services + 2];
        self.for_each_movable(0..self.changed.len(), |_, service| start[service.index() + 2] += 1);
        for service in 2..start.len() {
            start[service] += start[service - 1];
        }
        let mut list = vec![0; start[services + 1] as usize];
        self.for_each_movable(order, |base, service| {
            let slot = &mut start[service.index() + 1];
            list[*slot as usize] = base;
            *slot += 1;
        });
        start.pop();
        Lists::from_starts(start, list)
    }

    /// Shows some bases, each with each of its current services that may lose it.
    #[inline]
    fn for_each_movable(
        &self,
        bases: impl Iterator<Item = usize>,
        mut show: impl FnMut(u32, Place),
    ) {
        let (has_fixed, are_all_fixed) = (!self.before.fixed.is_empty(), self.are_all_fixed());
        // If all replicas are fixed, only those that bases got in the flow may leave again.
        for base in bases.filter(|&base| !are_all_fixed || self.is_changed(base)) {
            let number = u32::try_from(base).expect("at most 65,536 bases");
            for (cell, &place) in self.row(base).iter().enumerate() {
                if place.is_some() && !(has_fixed && self.before.is_fixed(base, cell, place)) {
                    show(number, place);
                }
            }
        }
    }

    /// The number of replicas of each service that it may lose, by place.
    pub(crate) fn movable_loads(&self, services: usize) -> Vec<i64> {
        let mut loads = vec![0; services];
        self.for_each_movable(0..self.changed.len(), |_, place| loads[place.index()] += 1);
        loads
    }
}
