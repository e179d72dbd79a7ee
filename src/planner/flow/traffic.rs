//! Among the flows with the same loads and spread, finds one with few copies between sites.
//!
//! [Direct moves](super::direct) avoid most needless copies, but paths don't look at sites. A copy
//! can be needless if its site both sends and receives copies. If this holds for more than 2 % of
//! the moves:
//!
//! 1. Bases take such copies back, by changes with a reduced cost of 0. Loads are ignored, so
//!    services get an excess or a deficit.
//! 2. Paths of tight arcs restore the load of each service: first those that add no copy between
//!    sites, then others. All keep the even caps and the floors.
//! 3. If the loads are restored with fewer copies, continue with 1. Otherwise the bases return to
//!    their state before step 1.
//!
//! Only tight arcs are used, so the potentials still prove the flow. The result isn't always the
//! fewest copies, since the last paths of step 2 are the shortest and not the cheapest.

use super::bases::Changed;
use super::copies::{Copies, InSite};
use super::load_tree::{LoadTree, NodeSpec};
use super::solver::{CapKind, Solver};
use super::sorted_services::{Layer, SEEDS};
use crate::planner::caps::{CappedDomain, Floors};
use crate::util::Place;

/// A pass searches the table. It is worth this only if it may save one copy for this many moves.
const MOVES_PER_SAVED_COPY: usize = 50;

/// The copies that may be needless, by the first place of each site.
struct Needless(Vec<SiteMoves>);

/// A number of replicas that bases lose in a site, and a number that other bases gain there.
#[derive(Clone, Copy, Default)]
struct SiteMoves {
    lost: usize,
    gained: usize,
}

impl Needless {
    /// The most copies that a pass can save.
    fn total(&self) -> usize {
        self.0.iter().map(|site| site.lost).sum()
    }

    /// Whether a copy between two sites may be needless.
    fn has(&self, sender: CappedDomain, receiver: CappedDomain) -> bool {
        self.0[sender.first.index()].lost + self.0[receiver.first.index()].gained > 0
    }

    fn remove(&mut self, sender: CappedDomain, receiver: CappedDomain) {
        let lost = &mut self.0[sender.first.index()].lost;
        *lost = lost.saturating_sub(1);
        let gained = &mut self.0[receiver.first.index()].gained;
        *gained = gained.saturating_sub(1);
    }
}

impl Solver<'_> {
    /// Runs the steps at the top of this file.
    pub(super) fn save_traffic(&mut self) {
        if !self.saves_traffic {
            return;
        }
        // A pass usually saves fewer copies than the one before.
        let mut last_savings = usize::MAX;
        loop {
            let needless = self.find_needless();
            let savings = needless.total().min(last_savings);
            if savings == 0 || MOVES_PER_SAVED_COPY * savings <= self.bases.total_moves() {
                return;
            }

            let bases_before = self.bases.clone();
            let copies_before = self.count_copies();
            let is_restored = self.replan(needless);
            last_savings = copies_before.saturating_sub(self.count_copies());
            if !is_restored || last_savings == 0 {
                self.bases = bases_before;
                return;
            }
        }
    }

    /// The number of copies between sites of all bases.
    fn count_copies(&self) -> usize {
        let mut copies = Copies::default();
        let of_base = |(base, _)| {
            copies.count(&self.bases, base, self.caps);
            copies.total()
        };
        self.bases.all_changed().map(of_base).sum()
    }

    fn find_needless(&self) -> Needless {
        let Self { bases, caps, .. } = self;
        let mut sites = vec![SiteMoves::default(); caps.places()];
        let mut copies = Copies::default();
        // A move that the spread needs is never needless.
        let mut add = |base, site: CappedDomain, moves: SiteMoves| {
            let row = bases.row(base);
            let sum = &mut sites[site.first.index()];
            if moves.lost > 0 && !self.even_caps().is_full(row, site) {
                sum.lost += moves.lost;
            }
            if moves.gained > 0 && !Floors::is_at_floor(self.floors, row, site) {
                sum.gained += moves.gained;
            }
        };

        for (base, changed) in bases.all_changed() {
            // Most bases have one change, which is much faster to look at.
            if let Changed::Cell(cell) = changed {
                let from = bases.before.place(base, cell.into());
                let Some(receiver) = caps.sites.around(bases.row(base)[usize::from(cell)]) else {
                    continue;
                };
                let has_sender = caps.is_up(from.into());
                if has_sender && receiver.has(from) {
                    continue;
                }
                add(base, receiver, SiteMoves { lost: 0, gained: 1 });
                if has_sender && let Some(sender) = caps.sites.around(from) {
                    add(base, sender, SiteMoves { lost: 1, gained: 0 });
                }
            } else if !self.stays_in_its_sites(base) {
                copies.count(bases, base, caps);
                for &site in copies.sites() {
                    add(base, site.site, SiteMoves { lost: site.lost(), gained: site.gained() });
                }
            }
        }

        // The loads need the difference between the two numbers of a site.
        for site in &mut sites {
            let needless = site.lost.min(site.gained);
            *site = SiteMoves { lost: needless, gained: needless };
        }
        Needless(sites)
    }

    /// Whether each cell of a base has a service in the same site as before the plan.
    #[inline]
    fn stays_in_its_sites(&self, base: usize) -> bool {
        let Self { bases, caps, .. } = self;
        let stays = |(cell, &place): (usize, &Place)| {
            caps.sites.domain(bases.before.place(base, cell)) == caps.sites.domain(place)
        };
        bases.row(base).iter().enumerate().all(stays)
    }

    /// Steps 1 and 2 for these copies. Returns whether each service has its load again.
    fn replan(&mut self, mut needless: Needless) -> bool {
        // In a tree without arcs, no load can pass to another service.
        let services = self.caps.places();
        let mut flat_tree = LoadTree::new(vec![NodeSpec::ROOT; services + 1], &[], 0);
        flat_tree.potential[..services].copy_from_slice(&self.tree.potential[..services]);
        let real_tree = std::mem::take(&mut self.tree);
        self.set_tree(flat_tree);
        // More moves of one base would make more waves.
        let real_limit = self.max_moves_per_base;
        self.max_moves_per_base = self.bases.max_moves();

        self.prepare_free_changes();
        let mut copies = Copies::default();
        for base in self.random.order(self.bases.changed.len()) {
            if self.bases.is_changed(base) && !self.stays_in_its_sites(base) {
                while self.take_back(base, &mut copies, &mut needless) {}
            }
        }
        self.take_all_paths(&[CapKind::Local, self.strictest_cap_kind()]);

        let is_restored = !self.has_source();
        self.max_moves_per_base = real_limit;
        self.set_tree(real_tree);
        is_restored
    }

    /// Step 1 for one copy of a base. Returns whether the base could take one back.
    fn take_back(&mut self, base: usize, copies: &mut Copies, needless: &mut Needless) -> bool {
        copies.count(&self.bases, base, self.caps);
        if copies.total() == 0 {
            return false;
        }
        // An own service can leave too, if a new one has joined its site.
        for cell in 0..self.bases.width {
            let from = self.bases.row(base)[cell];
            let Some(receiver) = self.caps.sites.around(from) else { continue };
            if self.bases.before.is_fixed(base, cell, from) {
                continue;
            }
            for &InSite { site: sender, .. } in copies.sites() {
                let is_wanted =
                    needless.has(sender, receiver) && copies.added_by(from, sender.first) < 0;
                if is_wanted && self.move_for_free(base, from, sender) {
                    needless.remove(sender, receiver);
                    return true;
                }
            }
        }
        false
    }

    /// Moves a replica into a site at a reduced cost of 0, and returns whether it could.
    fn move_for_free(&mut self, base: usize, from: Place, site: CappedDomain) -> bool {
        self.find_full_domains(base, from, CapKind::Floors);
        self.full_domains.confine(site);
        let seed = self.random.below(SEEDS);
        let Some(to) = self.next_offer(self.vacancy(base, from), Layer::NONE, seed) else {
            return false;
        };

        self.bases.replace(base, from, to);
        // Step 2 keeps the spread, so it couldn't undo a change that improves it.
        if !self.keeps_spread(base, to, from) {
            self.bases.replace(base, to, from);
            return false;
        }
        self.tree.excess[from.index()] -= 1;
        self.tree.excess[to.index()] += 1;
        true
    }
}
