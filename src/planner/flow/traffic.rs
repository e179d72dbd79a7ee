//! Among the flows with the same loads and spread, finds one with few copies between sites.
//!
//! [Direct moves](super::direct) avoid most needless copies, but few paths look at sites. A copy
//! can be needless if its site both sends and receives copies. If this holds for more than 3 % of
//! the moves:
//!
//! 1. Bases take such copies back, by changes with a reduced cost of 0. Loads are ignored, so
//!    services get an excess or a deficit.
//! 2. Paths of tight arcs restore the load of each service: first those that add no copy between
//!    sites, then others. All keep the even caps and the floors.
//! 3. If the loads are restored with fewer copies, continue with 1. Otherwise the bases return to
//!    their state before step 1. They also do if the pass has piled [urgent](super::urgent) copies on
//!    a few services of their site.
//!
//! On average this saves under 3 % of such copies, but in single plans all of them.
//!
//! Only tight arcs are used, so the potentials still prove the flow. The result isn't always the
//! fewest copies, since the last paths of step 2 are the shortest and not the cheapest.

use super::bases::Changed;
use super::copies::Copies;
use super::load_tree::{LoadTree, NodeSpec};
use super::solver::{CapKind, Solver};
use crate::planner::caps::{CappedDomain, EvenFloors};
use crate::util::Place;

/// A pass searches the table. It is worth this only if it may save one copy for this many moves.
const MOVES_PER_SAVED_COPY: usize = 33;

/// To save copies, the [peak](Solver::peak) of a repair may rise by this many percent.
const PEAK_RISE: i64 = 3;

/// The number of changed bases from which the savings of a pass are estimated.
const SAMPLE: usize = 1024;

/// The sample is drawn in runs of this many bases, which are faster to scan than single bases.
const RUN: usize = 64;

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
        let mut max_peak = None;
        while self.is_worth_a_pass() {
            if self.has_urgent_copies && max_peak.is_none() {
                max_peak = Some(self.peak(0) * (100 + PEAK_RISE) / 100);
            }
            let needless = self.find_needless(self.bases.all_changed().map(|(base, _)| base));
            let bases_before = self.bases.clone();
            let copies_before = self.count_copies();
            let is_restored = self.replan(needless);
            let savings = copies_before.saturating_sub(self.count_copies());
            let is_too_full = max_peak.is_some_and(|max_peak| self.peak(1) > max_peak);
            if !is_restored || savings == 0 || is_too_full {
                self.bases = bases_before;
                return;
            }
            // A pass usually saves fewer copies than the one before.
            if MOVES_PER_SAVED_COPY * savings <= self.bases.total_moves() {
                return;
            }
        }
    }

    /// Whether enough copies of a sample of the changed bases may be needless.
    fn is_worth_a_pass(&self) -> bool {
        let changed = &self.bases.changed;
        let length = RUN.min(changed.len());
        let mut sample = Vec::new();
        for run in self.random.clone().order(changed.len() / length) {
            let first = run * length;
            let cells = &changed[first..][..length];
            #[expect(clippy::needless_bitwise_bool, reason = "unlike `any`, this is vectorized")]
            if cells.iter().fold(false, |is_any, &cells| is_any | (cells != Changed::Nowhere)) {
                sample.extend((first..first + length).filter(|&base| self.bases.is_changed(base)));
            }
            if sample.len() >= SAMPLE {
                break;
            }
        }
        let moves: usize = sample.iter().map(|&base| self.bases.moves(base)).sum();
        MOVES_PER_SAVED_COPY * self.find_needless(sample.into_iter()).total() > moves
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

    fn find_needless(&self, changed: impl Iterator<Item = usize>) -> Needless {
        let mut sites = vec![SiteMoves::default(); self.caps.places()];
        let mut copies = Copies::default();
        for base in changed.filter(|&base| !self.stays_in_its_sites(base)) {
            let row = self.bases.row(base);
            copies.count(&self.bases, base, self.caps);
            for &in_site in copies.sites() {
                // A move that the spread needs is never needless.
                let sum = &mut sites[in_site.site.first.index()];
                if in_site.lost() > 0 && !self.even_caps().is_full(row, in_site.site) {
                    sum.lost += in_site.lost();
                }
                if in_site.gained() > 0 && !EvenFloors::is_at_floor(self.floors, row, in_site.site)
                {
                    sum.gained += in_site.gained();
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
            if self.bases.is_changed(base)
                && !self.stays_in_its_sites(base)
                && !self.is_waiting(base)
            {
                while self.take_back(base, &mut copies, &mut needless) {}
            }
        }
        self.take_runnable_paths(&[CapKind::Local, self.strictest_cap_kind()]);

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
        let sites = || copies.sites().iter().map(|in_site| in_site.site);
        let receivers = copies.sites().iter().filter(|in_site| in_site.gained() > 0);
        for receiver in receivers.map(|in_site| in_site.site) {
            for sender in sites() {
                let is_wanted = needless.has(sender, receiver)
                    && copies.added_by(receiver.first, sender.first) < 0;
                if is_wanted && self.return_replica(base, receiver, sender) {
                    needless.remove(sender, receiver);
                    return true;
                }
            }
        }
        false
    }

    /// Moves a replica from the site `receiver` to the site `sender`, and returns whether it could.
    /// An own service can leave too, if a new one has joined its site.
    fn return_replica(
        &mut self,
        base: usize,
        receiver: CappedDomain,
        sender: CappedDomain,
    ) -> bool {
        // Step 2 keeps the spread, so it couldn't undo a change that improves it.
        let lacking = EvenFloors::lacking(self.floors, self.bases.row(base));
        if lacking.is_some_and(|domain| sender.has(domain.first)) {
            return false;
        }
        self.change_for_free(base, |solver, from| {
            if !receiver.has(from) || !solver.keeps_even_caps(base, from, from) {
                return false;
            }
            solver.find_full_domains(base, from, CapKind::Floors);
            solver.full_domains.confine(sender);
            true
        })
    }
}
