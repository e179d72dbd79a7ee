//! Keeps a new host from having too many bases in common with one other host.
//!
//! If sites grow in turn, a new host has to take the bases that lack its site. Many of these are on
//! the last host that joined, so the loss of these two hosts stops far more bases than after a
//! bootstrap. The other moves to the new host can use any base. This pass transfers them to bases
//! whose hosts share fewer bases with the new host. Loads, moves and spread stay the same.

use super::solver::Solver;
use crate::util::Place;

/// The pass is skipped if more hosts than this receive replicas. The forced moves are then divided
/// among enough hosts.
const MAX_RECEIVERS: usize = 4;

/// The maximum number of moves that are tried for one replica of an unchanged base.
const MOVES_TRIED: usize = 4;

/// For each host that receives replicas, the number of bases that it has in common with each host.
struct Pairs<'a> {
    /// The host of each place.
    hosts: &'a [u16],
    receivers: Vec<Receiver>,
}

struct Receiver {
    host: u16,
    /// For each host, the number of bases that it shares with this receiver.
    common: Vec<u32>,
    /// The acceptable number of shared bases: 25 % above the mean of the receiver's partners.
    usual: u32,
}

/// A move that another base could make instead.
#[derive(Clone, Copy)]
struct Move {
    base: usize,
    to: Place,
}

impl<'a> Pairs<'a> {
    /// Counts the shared bases. `None` if no host receives replicas, or more than
    /// [`MAX_RECEIVERS`].
    fn new(solver: &Solver<'a>) -> Option<Self> {
        let (hosts, mut receivers) = (solver.hosts, Vec::<Receiver>::new());
        for Move { to, .. } in solver.new_replicas() {
            let host = hosts[to.index()];
            if receivers.iter().all(|it| it.host != host) {
                if receivers.len() == MAX_RECEIVERS {
                    return None;
                }
                receivers.push(Receiver { host, common: vec![0; hosts.len()], usual: 0 });
            }
        }
        if receivers.is_empty() {
            return None;
        }
        let is_receiver = |host: &u16| receivers.iter().any(|it| it.host == *host);
        let by_place: Vec<_> = hosts.iter().map(is_receiver).collect();
        let mut pairs = Self { hosts, receivers };
        for row in solver.bases.rows.chunks_exact(solver.bases.width) {
            for &place in row.iter().filter(|it| by_place.get(it.index()) == Some(&true)) {
                pairs.add(row, place, 1);
            }
        }
        for Receiver { common, usual, .. } in &mut pairs.receivers {
            let partners = common.iter().filter(|&&bases| bases > 0).count().max(1);
            let mean = common.iter().map(|&it| u64::from(it)).sum::<u64>() / partners as u64;
            *usual = u32::try_from(mean + mean / 4).unwrap_or(u32::MAX);
        }
        Some(pairs)
    }

    fn receiver(&self, place: Place) -> usize {
        let found = self.receivers.iter().position(|it| it.host == self.hosts[place.index()]);
        found.expect("the place gets a replica")
    }

    fn usual(&self, place: Place) -> u32 {
        self.receivers[self.receiver(place)].usual
    }

    /// The hosts of a row, except for the replica at one place.
    fn others(&self, row: &[Place], except: Place) -> impl Iterator<Item = usize> {
        let others = row.iter().filter(move |&&place| place != except);
        others.filter_map(|place| self.hosts.get(place.index())).map(|&host| host.into())
    }

    /// Adds `bases` to the count of each pair that the receiver at `place` forms in this row.
    fn add(&mut self, row: &[Place], place: Place, bases: i32) {
        let at = self.receiver(place);
        let mut common = std::mem::take(&mut self.receivers[at].common);
        self.others(row, place).for_each(|it| common[it] = common[it].saturating_add_signed(bases));
        self.receivers[at].common = common;
    }

    /// The maximum number of bases that the host of `to` shares with a host of the row, not
    /// counting the replica at `from`. Returns at least `usual`.
    fn worst(&self, row: &[Place], from: Place, to: Place) -> u32 {
        let Receiver { common, usual, .. } = &self.receivers[self.receiver(to)];
        self.others(row, from).map(|host| common[host]).fold(*usual, u32::max)
    }
}

impl Solver<'_> {
    /// Transfers moves to unchanged bases, where this lowers the number of bases that two hosts
    /// share.
    pub(crate) fn separate_pairs(&mut self) {
        if self.floors.is_empty() || self.bases.are_all_fixed() {
            return;
        }
        let Some(mut pairs) = Pairs::new(self) else { return };
        // The moves that form an unusually frequent pair, by the service that they leave.
        let mut moves = vec![Vec::new(); self.caps.places()];
        for it @ Move { base, to } in self.new_replicas() {
            if pairs.worst(self.bases.row(base), to, to) > pairs.usual(to) + 1
                && let Some(from) =
                    self.bases.lost(base).find(|&it| self.keeps_spread(base, to, it))
            {
                moves[from.index()].push(it);
            }
        }
        if moves.iter().all(Vec::is_empty) {
            return;
        }
        for base in self.random.order(self.bases.changed.len()) {
            for cell in 0..self.bases.width {
                let from = self.bases.row(base)[cell];
                if let Some(moves) = moves.get_mut(from.index()).filter(|it| !it.is_empty())
                    && !self.bases.is_changed(base)
                {
                    self.take_over_one((base, from), moves, &mut pairs);
                }
            }
        }
    }

    /// Transfers one of `moves`, which all leave `from`, to `base` if the worst pair improves.
    fn take_over_one(
        &mut self,
        (base, from): (usize, Place),
        moves: &mut Vec<Move>,
        pairs: &mut Pairs<'_>,
    ) {
        for _ in 0..MOVES_TRIED.min(moves.len()) {
            let at = self.random.below(moves.len());
            let Move { base: giver, to } = moves[at];
            let (old, new) = (self.bases.row(giver), self.bases.row(base));
            // The transfer adds one shared base to each new pair.
            if pairs.worst(new, from, to) + 1 < pairs.worst(old, to, to)
                && self.can_take_over(base, giver, from, to)
            {
                pairs.add(old, to, -1);
                self.bases.replace(giver, to, from);
                self.bases.replace(base, from, to);
                pairs.add(self.bases.row(base), to, 1);
                moves.swap_remove(at);
                return;
            }
        }
    }

    /// The replicas on services that did not hold their base before.
    fn new_replicas(&self) -> impl Iterator<Item = Move> {
        self.bases.all_changed().flat_map(move |(base, _)| {
            let cells = self.bases.row(base).iter().enumerate();
            let new = cells.filter(move |&(cell, &to)| self.bases.before.is_new(base, cell, to));
            new.map(move |(_, &to)| Move { base, to })
        })
    }
}
