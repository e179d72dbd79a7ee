//! The bases in the flow: their services before the plan, and their current ones.
//!
//! The *own* services of a base held it before and may lose it. Returning the base to an own
//! service isn't a move. *Fixed* services held it before and have to keep it.

mod before;

pub(crate) use before::Before;
use itertools::Itertools;

use super::Cost;
use crate::planner::caps::Caps;
use crate::planner::room::{FullDomains, Waiver, Waivers};
use crate::util::{Lists, MappingIndex, Place};

/// From this width on, comparing all cells of a row at once beats stopping at the first match.
const WIDE_ROW: usize = 16;

/// A base that lacks replicas. Sorts by base.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Short {
    pub(crate) base: u32,
    /// The number of replicas that it lacks.
    pub(crate) lacking: u16,
}

/// The replicas of all bases, current and before the plan.
///
/// The table has a row of places for each base, with `Place::NONE` in empty cells. Fixed replicas
/// stay in their cells. A base that takes no part in the flow may have an empty row.
#[derive(Debug, Clone)]
pub(crate) struct Bases<'a> {
    /// The number of cells in a row.
    pub(crate) width: usize,
    pub(crate) rows: Vec<Place>,
    pub(crate) before: Before<'a>,
    /// For each base, the cells that may differ from `before`. An undone change stays recorded.
    pub(crate) changed: Vec<Changed>,
    /// If false, no base has changed, and passes over `changed` can be skipped.
    pub(crate) is_any_changed: bool,
    /// The bases that may break some rules.
    pub(crate) waivers: Waivers,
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
            waivers: Waivers::default(),
        }
    }

    /// Whether all replicas before the plan are fixed or have to leave.
    pub(crate) const fn are_all_fixed(&self) -> bool {
        self.before.own.is_empty()
    }

    #[inline]
    pub(crate) fn row(&self, base: usize) -> &[Place] {
        &self.rows[base * self.width..][..self.width]
    }

    pub(crate) fn row_mut(&mut self, base: usize) -> &mut [Place] {
        &mut self.rows[base * self.width..][..self.width]
    }

    /// Lets a base keep at most `need` own services, as far as the rules allow. They are tried in
    /// the given order, and return to their old cells if possible. Passes each kept service to
    /// `on_kept`, and returns their number.
    pub(crate) fn keep(
        &mut self,
        base: usize,
        need: usize,
        caps: &Caps,
        order: impl Iterator<Item = Place>,
        mut on_kept: impl FnMut(Place),
    ) -> usize {
        let mut kept = 0;
        for service in order {
            if kept == need || !self.allows(base, Place::NONE, service, caps) {
                continue;
            }
            self.put_back(base, service);
            kept += 1;
            on_kept(service);
        }
        self.record_changes(base, need - kept);
        kept
    }

    /// Puts an own service in an empty cell of a base. Its old cell is preferred, since a service
    /// there needs no record of a change.
    #[inline]
    fn put_back(&mut self, base: usize, service: Place) {
        let old_cell = self.before.cell(base, service);
        let row = self.row_mut(base);
        let first_empty =
            row.iter().position(|place| place.is_none()).expect("need is below the width");
        let cell = match old_cell {
            Some(cell) if row.get(cell) == Some(&Place::NONE) => cell,
            _ => first_empty,
        };
        row[cell] = service;
    }

    /// Records where a base may differ from its services before the plan. `lacking` is the number
    /// of replicas that it lacks.
    ///
    /// If the base lacks one replica for each empty cell, and all other cells are as before, only
    /// the empty cells can change.
    fn record_changes(&mut self, base: usize, lacking: usize) {
        let row = self.row(base);
        let names = self.before.names(base);
        let had_more_cells = names.get(row.len()).is_some_and(|name| name.is_some());

        let mut is_as_before = !had_more_cells;
        let mut empty_cells = 0;
        let mut last_empty_cell = None;
        for (cell, &place) in row.iter().enumerate() {
            let name = names.get(cell).copied().unwrap_or(MappingIndex::NONE);
            let is_repeated = cell > 0 && name.is_some() && names[cell - 1] == name;
            if is_repeated || (place.is_some() && !self.before.is_named(place, name)) {
                is_as_before = false;
            }
            if place.is_none() {
                empty_cells += 1;
                last_empty_cell = u8::try_from(cell).ok();
            }
        }

        // `Task::changes` has to compare whole rows to find shifted or dropped replicas.
        if !is_as_before || empty_cells != lacking {
            self.change(base, Changed::Anywhere);
            return;
        }
        // Only a changed base is searched for own services that it can return to.
        let has_lost = self.own(base).any(|service| !self.holds(base, service));
        if has_lost {
            let cells = match last_empty_cell {
                Some(cell) if empty_cells == 1 => Changed::Cell(cell),
                _ => Changed::Anywhere,
            };
            self.change(base, cells);
        }
    }

    /// Like `record_changes`, for a base that has only fixed replicas, each in its cell.
    /// `is_repeated` is true if the base listed a service twice.
    pub(crate) fn record_fixed_changes(&mut self, base: usize, lacking: usize, is_repeated: bool) {
        let empty_cells = self.row(base).iter().filter(|place| place.is_none()).count();
        if is_repeated || empty_cells != lacking {
            self.change(base, Changed::Anywhere);
        }
    }

    /// Records that a base may differ from before in more cells.
    pub(crate) fn change(&mut self, base: usize, cells: Changed) {
        self.changed[base].merge(cells);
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

    /// The own services of a base that aren't in their old cells. Only these can be lost, and most
    /// bases have few.
    #[inline]
    pub(crate) fn displaced(&self, base: usize) -> impl Iterator<Item = Place> {
        let row = self.row(base);
        self.before.names(base).iter().enumerate().filter_map(|(cell, name)| {
            let own = self.before.own.get(name.index())?;
            (row.get(cell) != Some(own) && own.is_some()).then_some(*own)
        })
    }

    /// The own services that a base doesn't hold, without repeats.
    #[inline]
    pub(crate) fn lost(&self, base: usize) -> impl Iterator<Item = Place> {
        // An unchanged base has lost no service, so its row isn't read.
        let displaced = self.is_changed(base).then(|| self.displaced(base)).into_iter().flatten();
        displaced.filter(move |&service| !self.holds(base, service)).dedup()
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

    /// Whether a base has a replica on a service at the moment.
    pub(crate) fn holds(&self, base: usize, service: Place) -> bool {
        let row = self.row(base);
        match row.len() {
            0..WIDE_ROW => row.contains(&service),
            // Without a branch per cell, many cells are compared at once.
            _ => row.iter().filter(|&&place| place == service).count() > 0,
        }
    }

    /// The cost of a service for a base: 1 if it did not hold the base before.
    pub(crate) fn cost(&self, base: usize, service: Place) -> Cost {
        Cost::from(!self.before.held(base, service))
    }

    /// The number of moves of a base: the services that it holds and did not hold before the plan.
    #[inline]
    pub(crate) fn moves(&self, base: usize) -> usize {
        match self.changed[base] {
            Changed::Nowhere => 0,
            // The other services are still in their cells. So a different service in this cell is
            // new to the base.
            Changed::Cell(cell) => {
                let cell = usize::from(cell);
                let place = self.rows[base * self.width + cell];
                usize::from(self.before.differs(base, cell, place))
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

    /// The number of moves of all bases.
    pub(crate) fn total_moves(&self) -> usize {
        self.all_changed().map(|(base, _)| self.moves(base)).sum()
    }

    /// The largest number of moves of one base.
    pub(crate) fn max_moves(&self) -> usize {
        self.all_changed().map(|(base, _)| self.moves(base)).max().unwrap_or(0)
    }

    /// Whether a base may have lost own services.
    #[inline]
    pub(crate) fn is_changed(&self, base: usize) -> bool {
        self.changed[base] != Changed::Nowhere
    }

    /// The bases whose services may have changed, ascending, with the changed cells.
    #[inline]
    pub(crate) fn all_changed(&self) -> impl Iterator<Item = (usize, Changed)> {
        let bases = self.changed.iter().copied().enumerate();
        bases.filter(|(_, changed)| *changed != Changed::Nowhere)
    }

    /// Puts a service in a cell.
    #[inline]
    pub(crate) fn set(&mut self, base: usize, cell: usize, service: Place) {
        self.changed[base].add(cell);
        self.is_any_changed = true;
        self.rows[base * self.width + cell] = service;
    }

    /// Replaces a service. If `from` is [`Place::NONE`], `to` gets an empty cell.
    pub(crate) fn replace(&mut self, base: usize, from: Place, to: Place) {
        let cell = self.row(base).iter().position(|&place| place == from);
        self.set(base, cell.expect("the base has the service that leaves"), to);
    }

    /// Finds the domains that are full for a base after it has lost the service `leaving`.
    pub(crate) fn find_full_domains(
        &self,
        base: usize,
        leaving: Place,
        caps: &Caps,
        full_domains: &mut FullDomains,
    ) {
        full_domains.fill(self.without(base, leaving), caps, self.waiver(base));
    }

    /// Adds the domains in which a base pays more for a replica than for `leaving`, plus a `surcharge`.
    #[inline]
    pub(crate) fn close_dearer_domains(
        &self,
        base: usize,
        (leaving, surcharge): (Place, isize),
        caps: &Caps,
        full_domains: &mut FullDomains,
    ) {
        if !caps.prices.is_empty() {
            let price = self.price(base, leaving, caps).saturating_add_signed(surcharge);
            full_domains.add_dearer(self.row(base), leaving, caps, price);
        }
    }

    /// The excess that a base saves if it loses a service.
    pub(crate) fn price(&self, base: usize, service: Place, caps: &Caps) -> usize {
        caps.price(self.row(base), service, service)
    }

    /// The excess that the movable replicas of all bases add to the fixed ones.
    pub(crate) fn excess(&self, caps: &Caps) -> usize {
        let mut row = Vec::new();
        let of_base = |base: usize| {
            self.row(base).clone_into(&mut row);
            let mut excess = 0;
            for cell in 0..row.len() {
                let place = row[cell];
                if !self.before.is_fixed(base, cell, place) {
                    excess += caps.price(&row, place, place);
                    row[cell] = Place::NONE;
                }
            }
            excess
        };
        if caps.prices.is_empty() { 0 } else { (0..self.changed.len()).map(of_base).sum() }
    }

    /// The rules that a base may break; `None` if it has to keep all.
    #[inline]
    fn waiver(&self, base: usize) -> Option<&Waiver> {
        self.waivers.get(base).map(|waiver| &**waiver)
    }

    /// Whether a base could get a service after it has lost the service `leaving`, without more excess.
    pub(crate) fn allows(&self, base: usize, leaving: Place, service: Place, caps: &Caps) -> bool {
        match self.waiver(base) {
            None => caps.allows_replacing(self.row(base), leaving, service),
            Some(waiver) => {
                waiver.allows(&self.without(base, leaving), service, caps)
                    && caps.adds_no_excess(self.row(base), leaving, service)
            }
        }
    }

    /// Whether a base with replicas on `others` may also have one on `service`.
    pub(crate) fn allows_with(
        &self,
        base: usize,
        others: &(impl Iterator<Item = Place> + Clone),
        service: Place,
        caps: &Caps,
    ) -> bool {
        match self.waiver(base) {
            None => caps.allows(others, service),
            Some(waiver) => waiver.allows(others, service, caps),
        }
    }

    /// For each service, the bases of its movable replicas. Each list follows `order`.
    pub(super) fn by_service(
        &self,
        services: usize,
        order: impl Iterator<Item = usize>,
    ) -> Lists<u32> {
        // A counting sort. Counts are stored two slots ahead, so `starts[s + 1]` is first the write
        // position of service `s`, and ends as the start of the next service.
        let mut starts = vec![0_u32; services + 2];
        self.for_each_movable(0..self.changed.len(), |_, service| starts[service.index() + 2] += 1);
        for slot in 2..starts.len() {
            starts[slot] += starts[slot - 1];
        }

        let replicas = starts[services + 1] as usize;
        let mut bases = vec![0; replicas];
        self.for_each_movable(order, |base, service| {
            let position = &mut starts[service.index() + 1];
            bases[*position as usize] = base;
            *position += 1;
        });
        starts.pop();
        Lists::from_starts(starts, bases)
    }

    /// Passes the base and the service of each movable replica of some bases to `visit`.
    #[inline]
    fn for_each_movable(
        &self,
        bases: impl Iterator<Item = usize>,
        mut visit: impl FnMut(u32, Place),
    ) {
        let has_fixed = !self.before.fixed.is_empty();
        let are_all_fixed = self.are_all_fixed();
        // If all former replicas are fixed, only changed bases have movable ones.
        for base in bases.filter(|&base| !are_all_fixed || self.is_changed(base)) {
            let base_number = u32::try_from(base).expect("at most 65,536 bases");
            for (cell, &place) in self.row(base).iter().enumerate() {
                if place.is_some() && !(has_fixed && self.before.is_fixed(base, cell, place)) {
                    visit(base_number, place);
                }
            }
        }
    }

    /// The number of movable replicas of each service, by place.
    pub(crate) fn movable_loads(&self, services: usize) -> Vec<i64> {
        let mut loads = vec![0; services];
        self.for_each_movable(0..self.changed.len(), |_, place| loads[place.index()] += 1);
        loads
    }
}

/// The cells in which a base may have another service than before the plan. This saves comparing
/// the rows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Changed {
    Nowhere,
    /// In this cell only.
    Cell(u8),
    Anywhere,
}

impl Changed {
    /// Adds a cell.
    #[inline]
    pub(crate) fn add(&mut self, cell: usize) {
        self.merge(u8::try_from(cell).map_or(Self::Anywhere, Self::Cell));
    }

    /// Adds the cells of another change.
    #[inline]
    fn merge(&mut self, other: Self) {
        *self = if *self == Self::Nowhere || *self == other { other } else { Self::Anywhere };
    }
}

#[cfg(test)]
mod tests {
    use super::Changed;

    #[test]
    fn two_cells_are_anywhere() {
        let mut changed = Changed::Nowhere;
        changed.add(3);
        changed.add(3);
        assert_eq!(changed, Changed::Cell(3));
        changed.add(4);
        assert_eq!(changed, Changed::Anywhere);
        changed.add(4);
        assert_eq!(changed, Changed::Anywhere);
    }

    #[test]
    fn a_cell_beyond_255_is_anywhere() {
        let mut changed = Changed::Nowhere;
        changed.add(256);
        assert_eq!(changed, Changed::Anywhere);
    }
}
