//! Keeps a new host from having too many bases in common with one other host.
//!
//! If sites grow in turn, a new host has to take the bases that lack its site. Many of these are on
//! the last host that joined, so the loss of these two hosts stops more bases than after a
//! bootstrap, by up to 23 %. The other moves to the new host can use any base. This pass transfers them to bases
//! whose hosts share fewer bases with the new host. Loads, moves and spread stay the same.

use crate::planner::flow::solver::Solver;
use crate::util::Place;

/// The pass is skipped if more hosts than this receive replicas. The forced moves are then divided
/// among enough hosts.
const MAX_RECEIVERS: usize = 4;

/// The maximum number of moves that are tried for one replica of an unchanged base.
const MOVES_TRIED: usize = 4;

/// For each host that receives replicas, the number of bases that it shares with each host.
struct Pairs<'a> {
    /// The host of each place.
    hosts: &'a [u16],
    receivers: Vec<Receiver>,
}

/// A host that receives replicas.
struct Receiver {
    host: u16,
    /// For each host, the number of bases that it shares with this receiver.
    shared: Vec<u32>,
    /// The acceptable number of shared bases: 25 % above the mean of the receiver's partners.
    acceptable: u32,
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
        let hosts = solver.hosts;
        let receivers = find_receivers(solver)?;
        let is_receiver = |&host: &u16| receivers.iter().any(|receiver| receiver.host == host);
        let is_on_receiver: Vec<_> = hosts.iter().map(is_receiver).collect();

        let mut pairs = Self { hosts, receivers };
        for row in solver.bases.rows.chunks_exact(solver.bases.width) {
            for &place in row {
                if is_on_receiver.get(place.index()) == Some(&true) {
                    pairs.add(row, place, 1);
                }
            }
        }
        for receiver in &mut pairs.receivers {
            receiver.acceptable = acceptable(&receiver.shared);
        }
        Some(pairs)
    }

    /// The index of the receiver that is the host of a place.
    fn receiver_index(&self, place: Place) -> usize {
        let host = self.hosts[place.index()];
        let index = self.receivers.iter().position(|receiver| receiver.host == host);
        index.expect("the place gets a replica")
    }

    /// The acceptable number of bases that the host of a place shares with another host.
    fn acceptable(&self, place: Place) -> u32 {
        self.receivers[self.receiver_index(place)].acceptable
    }

    /// Adds `bases` to the count of each pair that the receiver at `place` forms in this row.
    fn add(&mut self, row: &[Place], place: Place, bases: i32) {
        let index = self.receiver_index(place);
        let shared = self.receivers[index].shared.as_mut_slice();
        other_hosts(self.hosts, row, place).for_each(|host| {
            shared[host] = shared[host].saturating_add_signed(bases);
        });
    }

    /// The maximum number of bases that the host of `to` shares with a host of the row, not
    /// counting the replica at `from`. Returns at least the acceptable number.
    fn max_shared(&self, row: &[Place], from: Place, to: Place) -> u32 {
        let receiver = &self.receivers[self.receiver_index(to)];
        let shared = other_hosts(self.hosts, row, from).map(|host| receiver.shared[host]);
        shared.fold(receiver.acceptable, u32::max)
    }
}

/// The hosts that receive replicas, without counts. `None` if there are none, or more than
/// [`MAX_RECEIVERS`].
fn find_receivers(solver: &Solver<'_>) -> Option<Vec<Receiver>> {
    let mut receivers = Vec::<Receiver>::new();
    for Move { to, .. } in solver.all_moves() {
        let host = solver.hosts[to.index()];
        if receivers.iter().any(|receiver| receiver.host == host) {
            continue;
        }
        if receivers.len() == MAX_RECEIVERS {
            return None;
        }
        // There are no more hosts than places.
        receivers.push(Receiver { host, shared: vec![0; solver.hosts.len()], acceptable: 0 });
    }
    if receivers.is_empty() { None } else { Some(receivers) }
}

/// Computes [`Receiver::acceptable`]. A *partner* is a host that shares at least one base.
fn acceptable(shared: &[u32]) -> u32 {
    let partners = shared.iter().filter(|&&bases| bases > 0).count().max(1);
    let total: u64 = shared.iter().map(|&bases| u64::from(bases)).sum();
    let mean = total / partners as u64;
    u32::try_from(mean + mean / 4).unwrap_or(u32::MAX)
}

/// The hosts of the replicas of a row, except for the replica at one place.
fn other_hosts(hosts: &[u16], row: &[Place], except: Place) -> impl Iterator<Item = usize> {
    let others = row.iter().filter(move |&&place| place != except);
    others.filter_map(|place| hosts.get(place.index())).map(|&host| host.into())
}

impl Solver<'_> {
    /// Transfers moves to unchanged bases, where this lowers the number of bases that two hosts
    /// share.
    pub(crate) fn separate_pairs(&mut self) {
        if self.floors.is_empty() || self.bases.are_all_fixed() {
            return;
        }
        let Some(mut pairs) = Pairs::new(self) else { return };
        let mut moves_by_service = self.moves_of_frequent_pairs(&pairs);
        if moves_by_service.iter().all(Vec::is_empty) {
            return;
        }

        for base in self.random.order(self.bases.changed.len()) {
            for cell in 0..self.bases.width {
                let from = self.bases.row(base)[cell];
                let Some(moves) = moves_by_service.get_mut(from.index()) else { continue };
                // A transfer changes the base, so each base takes over at most one move.
                if !moves.is_empty() && !self.bases.is_changed(base) {
                    self.take_over_one(base, from, moves, &mut pairs);
                }
            }
        }
    }

    /// The moves that form an unusually frequent pair, by the service that their base could return
    /// to.
    fn moves_of_frequent_pairs(&self, pairs: &Pairs<'_>) -> Vec<Vec<Move>> {
        let mut moves_by_service = vec![Vec::new(); self.caps.places()];
        for Move { base, to } in self.all_moves() {
            // A transfer needs a gain of at least 2, and no row counts as better than acceptable.
            if pairs.max_shared(self.bases.row(base), to, to) <= pairs.acceptable(to) + 1 {
                continue;
            }
            let can_return = |&service: &Place| self.keeps_spread(base, to, service);
            // A service that has sent its copy within its site belongs to that move.
            let is_other_sender = |&service: &Place| self.added_copies(base, to, service) > 0;
            if let Some(from) = self.bases.lost(base).filter(can_return).min_by_key(is_other_sender)
            {
                moves_by_service[from.index()].push(Move { base, to });
            }
        }
        moves_by_service
    }

    /// Transfers one of `moves`, which all leave `from`, to `base` if the worst pair improves.
    fn take_over_one(
        &mut self,
        base: usize,
        from: Place,
        moves: &mut Vec<Move>,
        pairs: &mut Pairs<'_>,
    ) {
        for _ in 0..MOVES_TRIED.min(moves.len()) {
            let index = self.random.below(moves.len());
            let Move { base: giver, to } = moves[index];
            let giver_row = self.bases.row(giver);
            let shared_before = pairs.max_shared(giver_row, to, to);
            // The transfer adds one shared base to each new pair.
            let shared_after = pairs.max_shared(self.bases.row(base), from, to) + 1;

            if shared_after < shared_before && self.can_take_over(base, giver, from, to) {
                pairs.add(giver_row, to, -1);
                self.bases.replace(giver, to, from);
                self.bases.replace(base, from, to);
                pairs.add(self.bases.row(base), to, 1);
                moves.swap_remove(index);
                return;
            }
        }
    }

    /// The replicas on services that did not hold their base before.
    fn all_moves(&self) -> impl Iterator<Item = Move> {
        self.bases.all_changed().flat_map(move |(base, _)| {
            let cells = self.bases.row(base).iter().enumerate();
            let moved = cells.filter(move |&(cell, &to)| self.bases.before.is_new(base, cell, to));
            moved.map(move |(_, &to)| Move { base, to })
        })
    }
}
