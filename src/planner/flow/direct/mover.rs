//! The passes over the table that make direct moves.

use std::ops::Range;

use super::domains::{DomainExcess, Gap, Sites};
use super::receivers::{Move, Receivers};
use crate::planner::caps::{CappedDomain, Caps, EvenFloors, Tier};
use crate::planner::flow::bases::{Bases, Changed, Short};
use crate::planner::flow::random::Random;
use crate::planner::flow::solver::Mixing;
use crate::util::Place;

/// The maximum number of services that are tried for a replica that a base lacks.
const TRIES_TO_FILL: usize = 24;

/// The maximum number of services that are tried for a replica that should leave its domain.
const TRIES_TO_SPREAD: usize = TRIES_TO_FILL / 2;

/// Replaces [`TRIES_TO_SPREAD`] if the replica should enter a domain that has a deficit.
const TRIES_TO_REACH_FLOOR: usize = 2 * TRIES_TO_FILL;

/// The maximum number of services that are tried for any other [optional move](OptionalMoves).
const TRIES_TO_MOVE: usize = 4;

/// Moves that only balance the loads. If one base can't make such a move, another base can.
pub(super) struct OptionalMoves {
    /// The maximum number of moves: the total excess of the services.
    pub(super) max_moves: usize,
    /// The bases that move first: the crowded ones, and then those below a floor.
    pub(super) badly_spread: Vec<u32>,
    pub(super) mixing: Mixing,
    /// The number of passes among which the remaining moves are divided.
    pub(super) passes: usize,
}

impl OptionalMoves {
    pub(super) const NONE: Self =
        Self { max_moves: 0, badly_spread: Vec::new(), mixing: Mixing::Free, passes: 0 };
}

/// Makes direct moves. `WIDTH` is the width of the rows, or 0 if it is known only at run time.
pub(super) struct Mover<'s, const WIDTH: usize> {
    rows: &'s mut [Place],
    width: usize,
    changed: &'s mut [Changed],
    /// The excess of each node of the load tree.
    excess: &'s mut [i64],
    even: &'s Caps,
    floors: &'s [EvenFloors],
    /// The excess of the domains, for each level with floors.
    levels: Vec<DomainExcess<'s>>,
    /// `None` if copies between sites don't matter.
    sites: Option<Sites<'s>>,
    /// Whether a base may move again while others have not moved.
    is_mixing: bool,
    receivers: Receivers,
    /// The total excess that is still to be moved.
    moves_left: usize,
}

impl<'s, const WIDTH: usize> Mover<'s, WIDTH> {
    #[inline]
    pub(super) fn new(
        bases: &'s mut Bases<'_>,
        excess: &'s mut [i64],
        even: &'s Caps,
        floors: &'s [EvenFloors],
        sites: Option<Sites<'s>>,
        receivers: Receivers,
        optional: &OptionalMoves,
    ) -> Self {
        let service_excess = &excess[..even.places()];
        let levels =
            floors.iter().map(|level| DomainExcess::new(&level.domains, service_excess)).collect();
        Self {
            rows: &mut bases.rows,
            width: bases.width,
            changed: &mut bases.changed,
            excess,
            even,
            floors,
            levels,
            sites,
            is_mixing: optional.passes > 1,
            receivers,
            moves_left: optional.max_moves,
        }
    }

    /// The cells of a base in `rows`.
    #[inline]
    const fn cells(&self, base: usize) -> Range<usize> {
        let width = if WIDTH == 0 { self.width } else { WIDTH };
        base * width..base * width + width
    }

    #[inline]
    fn is_changed(&self, base: usize) -> bool {
        self.changed[base] != Changed::Nowhere
    }

    /// Whether a move needs no copy between sites, or one that the loads of the sites need anyway.
    #[inline]
    fn is_economical(sites: Option<&Sites<'_>>, from: Place, to: Place) -> bool {
        sites.is_none_or(|sites| sites.excess.allows(from, to))
    }

    /// Gives bases the replicas that they lack: first those that they need for the floors, then
    /// those without a needless copy between sites. Without these steps, 1 % more bases depend on one site, and
    /// the search has up to 40 % more work.
    pub(super) fn fill_all(&mut self, short: &mut [Short]) {
        if !self.floors.is_empty() {
            self.fill_each(short, |mover, gap| {
                let row = &mover.rows[mover.cells(gap.base)];
                let Some(goal) = EvenFloors::lacking(mover.floors, row) else { return false };
                mover.fill(gap, |_, to| goal.has(to))
            });
        }
        if self.sites.is_some() {
            self.fill_each(short, Self::fill_economically);
        }
        self.fill_each(short, |mover, gap| mover.fill(gap, |_, _| true));
    }

    /// Calls `fill` for each replica that a base lacks, until it fails for this base.
    #[inline]
    fn fill_each(&mut self, short: &mut [Short], fill: impl Fn(&mut Self, Gap) -> bool) {
        for (index, Short { base, lacking }) in short.iter_mut().enumerate() {
            let base = *base as usize;
            while *lacking > 0 && fill(self, Gap { index, base, lacking: (*lacking).into() }) {
                *lacking -= 1;
            }
        }
    }

    /// Gives a base a replica that it lacks, without a needless copy between sites.
    fn fill_economically(&mut self, gap: Gap) -> bool {
        let row = &self.rows[self.cells(gap.base)];
        let Some(sites) = &mut self.sites else { return false };
        let Some(cell) = row.iter().position(|place| place.is_none()) else { return false };
        let cell_for = |to| self.even.allows_replacing(row, Place::NONE, to).then_some(cell);
        let local = sites.senders(gap).iter().find_map(|&sender| {
            if self.even.is_full(row, self.even.sites.around(sender)?) {
                return None;
            }
            self.receivers.draw_near(sender, &self.even.sites, TRIES_TO_MOVE, self.excess, cell_for)
        });
        if let Some(drawn) = local {
            sites.assign_sender(gap, drawn.to);
            self.apply(gap.base, drawn);
            return true;
        }
        sites.may_send_out(gap)
            && self.fill(gap, |sites, to| sites.is_none_or(|sites| sites.allows_filling(gap, to)))
    }

    /// Gives a base a replica that it lacks, on a service that passes a test. Returns whether it
    /// could.
    #[inline]
    fn fill(&mut self, gap: Gap, is_wanted: impl Fn(Option<&Sites<'_>>, Place) -> bool) -> bool {
        let row = &self.rows[self.cells(gap.base)];
        let Some(cell) = row.iter().position(|place| place.is_none()) else { return false };
        let sites = self.sites.as_ref();
        let fits = |to| is_wanted(sites, to) && self.even.allows_replacing(row, Place::NONE, to);
        let Some(drawn) =
            self.receivers.draw(TRIES_TO_FILL, self.excess, |to| fits(to).then_some(cell))
        else {
            return false;
        };
        if let Some(sites) = &mut self.sites {
            sites.assign_sender(gap, drawn.to);
        }
        self.apply(gap.base, drawn);
        true
    }

    /// Moves replicas out of crowded domains, and up to the floors. The bases take turns. If the search
    /// did this, it would take up to 70 % more work, and two hosts would share up to 28 % more bases.
    pub(super) fn spread_all(&mut self, mut badly_spread: Vec<u32>, mixing: Mixing) {
        // A base stays listed as long as it improves.
        while !badly_spread.is_empty() {
            badly_spread.retain(|&base| {
                let base = base as usize;
                let may_move =
                    self.moves_left > 0 && (mixing == Mixing::Free || !self.is_changed(base));
                may_move && (self.move_crowded(base) || self.move_to_floor(base))
            });
        }
    }

    /// Moves a replica out of a crowded domain. Returns whether it could.
    fn move_crowded(&mut self, base: usize) -> bool {
        let row = &self.rows[self.cells(base)];
        let is_crowded = |place| self.even.is_crowded(row, place);
        let Some(cell) = most_overloaded(row, self.excess, is_crowded) else { return false };
        // If the base is also below a floor, one move can repair both.
        if let Some(goal) = EvenFloors::lacking(self.floors, row)
            && self.move_into(base, cell, goal)
        {
            return true;
        }
        self.move_into(base, cell, CappedDomain::ALL)
    }

    /// Moves a replica into a domain where the base is below the floor. Returns whether it could.
    fn move_to_floor(&mut self, base: usize) -> bool {
        let row = &self.rows[self.cells(base)];
        let Some(goal) = EvenFloors::lacking(self.floors, row) else { return false };
        let cell = EvenFloors::cell_for(self.floors, row, goal, |may_leave| {
            most_overloaded(row, self.excess, may_leave)
        });
        let Some(cell) = cell else { return false };
        self.move_into(base, cell, goal)
    }

    /// Moves the replica in a cell to a service in a domain. Returns whether it could.
    fn move_into(&mut self, base: usize, cell: usize, goal: CappedDomain) -> bool {
        let row = &self.rows[self.cells(base)];
        let from = row[cell];
        let confining = EvenFloors::confining(self.floors, row, from);
        let fits =
            |to| goal.has(to) && confining.has(to) && self.even.allows_replacing(row, from, to);

        // A base that stays below a floor needs a slow search later. So a domain with a deficit
        // gets more draws.
        let has_deficit =
            goal != CappedDomain::ALL && self.levels.iter().any(|level| level.excess_of(goal) < 0);
        let tries = if has_deficit { TRIES_TO_REACH_FLOOR } else { TRIES_TO_SPREAD };

        // The spread is worth a copy between sites, but another receiver may need none.
        let economical = self.sites.as_ref().and_then(|sites| {
            let is_best = |to| sites.excess.allows(from, to) && fits(to);
            self.receivers.draw(tries, self.excess, |to| is_best(to).then_some(cell))
        });
        let drawn = economical
            .or_else(|| self.receivers.draw(tries, self.excess, |to| fits(to).then_some(cell)));
        let Some(drawn) = drawn else { return false };
        self.apply(base, drawn);
        true
    }

    /// Stops looking at the sites if they have floors. The further moves keep these, which is
    /// stricter.
    pub(super) fn leave_sites_to_floors(&mut self) {
        let intervals = |tier: &'s Tier| tier.all().map(CappedDomain::interval);
        let is_of_sites =
            |level: &'s EvenFloors| intervals(&level.domains).eq(intervals(&self.even.sites));
        if self.floors.iter().any(is_of_sites) {
            self.sites = None;
        }
    }

    /// Moves replicas out of the overloaded domains that have a floor. Only bases above the floor
    /// can make such a move, so each domain gets a pass of its own. That saves the search up to 24 % of its work.
    pub(super) fn relieve_domains(&mut self, waiting: &[bool], random: &mut Random) {
        for (level, floors) in self.floors.iter().enumerate() {
            for &domain in &floors.large {
                for base in random.order(self.changed.len()) {
                    if self.levels[level].excess_of(domain) <= 0 {
                        break;
                    }
                    if waiting.get(base) != Some(&true) {
                        self.move_out_of(base, domain);
                    }
                }
            }
        }
    }

    /// Moves a replica out of a domain, if the base has more than the floor there. The cap of
    /// `domain` is its floor.
    #[inline]
    fn move_out_of(&mut self, base: usize, domain: CappedDomain) {
        let row = &self.rows[self.cells(base)];
        let is_above_floor = domain.count_in(row) > domain.cap.into();
        if !is_above_floor || (!self.is_mixing && self.is_changed(base)) {
            return;
        }
        let Some(cell) = most_overloaded(row, self.excess, |place| domain.has(place)) else {
            return;
        };

        let from = row[cell];
        let confining = EvenFloors::confining(self.floors, row, from);
        let fits = |to| {
            confining.has(to)
                && !domain.has(to)
                && self.even.allows_replacing(row, from, to)
                && self.levels.iter().all(|level| level.allows(from, to))
                && Self::is_economical(self.sites.as_ref(), from, to)
        };
        if let Some(drawn) =
            self.receivers.draw(TRIES_TO_SPREAD, self.excess, |to| fits(to).then_some(cell))
        {
            self.apply(base, drawn);
        }
    }

    /// Divides the remaining moves equally among `passes` passes, and adds passes while they help.
    pub(super) fn move_in_passes(&mut self, passes: usize, waiting: &[bool], random: &mut Random) {
        let bases = self.changed.len();
        for pass in 0.. {
            let left_before = self.moves_left;
            // The last planned pass, and each further pass, aims at no excess.
            let passes_left = passes.saturating_sub(pass).max(1);
            let left_at_goal = left_before - left_before / passes_left;
            let may_move_again = self.is_mixing || pass > 0;
            let has_prices = !self.even.prices.is_empty();

            for base in random.order(bases) {
                if self.moves_left == left_at_goal || self.receivers.is_empty() {
                    break;
                }
                if (!may_move_again && self.is_changed(base)) || waiting.get(base) == Some(&true) {
                    continue;
                }
                if has_prices {
                    self.move_without_excess(base, random);
                } else if self.sites.is_some() {
                    self.move_any::<true, false>(base, random);
                } else {
                    self.move_any::<false, false>(base, random);
                }
            }

            let is_worth_another = if self.is_mixing {
                self.moves_left < left_before
            } else {
                needs_another_pass(left_before, self.moves_left, bases)
            };
            if pass + 1 >= passes && !is_worth_another {
                return;
            }
        }
    }

    /// Draws a new service for a base, and moves a replica there. If several replicas can make
    /// room, the one on the service with the most excess moves. With `HAS_SITES`, the first draw is
    /// in the site of one of the replicas. Without it, the code has no test of sites.
    #[inline]
    fn move_any<const HAS_SITES: bool, const HAS_PRICES: bool>(
        &mut self,
        base: usize,
        random: &mut Random,
    ) {
        let row = &self.rows[self.cells(base)];
        let has_excess =
            |place: &Place| self.excess.get(place.index()).is_some_and(|&excess| excess > 0);
        if !row.iter().any(has_excess) {
            return;
        }

        // As a function, this makes a growth take 3 % more instructions.
        let cell_for = |to| {
            let mut sources = self.even.to_leave(row, to)?;
            // A site with a deficit takes replicas from sites with an excess. Others take none.
            let mut sites = None;
            if HAS_SITES && let Some(Sites { excess, .. }) = &self.sites {
                let site = excess.around(to);
                if excess.excess_of(site) >= 0 {
                    sources = sources.narrower(site);
                } else {
                    sites = self.sites.as_ref();
                }
            }

            // This case gets its own loop, which has no test of floors or sites.
            if !HAS_PRICES && self.levels.is_empty() && sites.is_none() {
                return most_overloaded(row, self.excess, |from| sources.has(from));
            }
            let may_leave = |from| {
                sources.has(from)
                    && self.levels.iter().all(|level| level.allows_in_row(row, from, to))
                    && Self::is_economical(sites, from, to)
                    && (!HAS_PRICES || self.even.adds_no_excess(row, from, to))
            };
            most_overloaded(row, self.excess, may_leave)
        };
        let mut drawn = None;
        if HAS_SITES && let Some(sender) = draw_overloaded(row, self.excess, random) {
            let sites = &self.even.sites;
            drawn = self.receivers.draw_near(sender, sites, 1, self.excess, cell_for);
        }
        if let Some(drawn) =
            drawn.or_else(|| self.receivers.draw(TRIES_TO_MOVE, self.excess, cell_for))
        {
            self.apply(base, drawn);
        }
    }

    /// The same with prices. Few plans have any, and their test slows all others down by 3 %.
    #[inline(never)]
    fn move_without_excess(&mut self, base: usize, random: &mut Random) {
        if self.sites.is_some() {
            self.move_any::<true, true>(base, random);
        } else {
            self.move_any::<false, true>(base, random);
        }
    }

    /// Makes a move, and updates the excess of the services and their domains.
    #[inline(always)]
    #[expect(clippy::inline_always, reason = "a call costs as much as the work")]
    fn apply(&mut self, base: usize, Move { cell, to }: Move) {
        let index = self.cells(base).start + cell;
        let from = std::mem::replace(&mut self.rows[index], to);
        self.changed[base].add(cell);

        self.excess[to.index()] += 1;
        // A replica that the base lacked leaves no service, and is no optional move.
        if from.is_some() {
            self.excess[from.index()] -= 1;
            self.moves_left -= 1;
        }
        for level in &mut self.levels {
            level.add(from, -1);
            level.add(to, 1);
        }
        if let Some(sites) = &mut self.sites {
            sites.excess.add(from, -1);
            sites.excess.add(to, 1);
        }
    }
}

/// Whether another pass is worth its time in a plan with few moves per base. It is if most bases
/// moved in the last pass, or if about as many moves are left as there are bases.
fn needs_another_pass(left_before: usize, left_after: usize, bases: usize) -> bool {
    if left_after >= left_before {
        return false;
    }
    let moved = left_before - left_after;
    let most_bases = bases - bases / 8;
    moved >= most_bases || left_after >= most_bases
}

/// Draws a service of a row, in proportion to its excess. `None` if none has any excess.
///
/// [`most_overloaded`] would mix badly: of two services, the same one would mostly leave their
/// common bases. So its successors would share too many bases with the other.
#[inline]
fn draw_overloaded(row: &[Place], excess: &[i64], random: &mut Random) -> Option<Place> {
    let excess_of = |place: &Place| {
        excess.get(place.index()).map_or(0, |&excess| usize::try_from(excess).unwrap_or(0))
    };
    let drawn = random.below(row.iter().map(excess_of).sum());
    let mut sum = 0;
    row.iter().copied().find(|place| {
        sum += excess_of(place);
        sum > drawn
    })
}

/// The cell whose service has the most excess, among the services that may leave. `None` if none
/// has any excess.
#[inline]
fn most_overloaded(
    row: &[Place],
    excess: &[i64],
    may_leave: impl Fn(Place) -> bool,
) -> Option<usize> {
    let mut best_cell = None;
    let mut max_excess = 0;
    for (cell, &place) in row.iter().enumerate() {
        // An empty cell is beyond the end of the list.
        let service_excess = excess.get(place.index()).copied().unwrap_or(0);
        if service_excess > max_excess && may_leave(place) {
            best_cell = Some(cell);
            max_excess = service_excess;
        }
    }
    best_cell
}
