//! Spends the last moves of a limited plan on single moves that are harmless and help.
//!
//! A move is *harmless* if it takes no service or domain further from its band. It *helps* if it
//! makes a base valid, or brings a load nearer to its band. The earlier steps can miss such moves.
//! For example, their paths aim at the loads of the complete plan.
//! Beside a hold, these loads can be beyond the bounds, and a series of plans would stall.
//!
//! A move changes only the loads below the finest domain that has both services. So the search
//! climbs from the service that loses the replica, as long as the nodes can spare one. From each
//! domain on this way, it descends along nodes that have room. It finds a move whenever there is
//! one.

use std::collections::BTreeSet;

use super::draft::{Draft, Repair};
use super::loads::Loads;
use crate::planner::flow::{CapKind, NodeSpec, Solver};
use crate::planner::room::FullDomains;
use crate::util::{Node, Place};

/// Makes harmless moves that help, until there is none or the limits allow none. `bands` are the
/// real bands, which a hold doesn't widen.
pub(super) fn make_harmless_moves(draft: &mut Draft<'_>, bands: &[NodeSpec]) {
    if draft.moves_left == 0 {
        return;
    }
    let mut room = Room::new(bands, &draft.loads);
    for cap_kind in [CapKind::Floors, CapKind::Even, CapKind::Rules] {
        if !draft.solver.differs(cap_kind) {
            continue;
        }
        draft.solver.cap_kind = cap_kind;
        // A move can make room for a base that an earlier pass has already seen. The loads get
        // moves only after a pass that repairs no base.
        let mut has_moved = true;
        while has_moved {
            has_moved = repair_bases(draft, &mut room) || balance_loads(draft, &mut room);
        }
    }
}

/// Tries each base that one move makes valid. Returns whether a base moved.
fn repair_bases(draft: &mut Draft<'_>, room: &mut Room<'_>) -> bool {
    let repairs = draft.pending(|base| {
        let lacks_one_move = base.needed - base.moves.unwrap_or(0) == 1;
        (base.can_be_valid && lacks_one_move).then_some(base.needed)
    });
    let mut has_moved = false;
    for repair in repairs {
        if draft.can_afford(repair) {
            has_moved |= repair_base(draft, room, repair);
        }
    }
    has_moved
}

/// Makes a base valid by one harmless move, if there is one.
fn repair_base(draft: &mut Draft<'_>, room: &mut Room<'_>, repair: Repair) -> bool {
    let base = usize::from(draft.base_of(repair).base);
    if !draft.solver.may_move(base, Place::NONE) {
        return false;
    }
    let Some(row) = current_row(draft, repair) else { return false };
    let departures = departures(draft, base, row);
    let caps = match draft.solver.cap_kind {
        CapKind::Rules => draft.solver.caps,
        _ => draft.solver.even_caps(),
    };
    for Departure { from, row } in departures {
        let solver = &mut draft.solver;
        let staying = row.iter().copied().filter(|place| place.is_some());
        solver.full_domains.fill(staying, caps, None);
        let seed = solver.random.below(1 << 16);
        let search = Search { room, loads: &draft.loads, full_domains: &solver.full_domains, seed };
        if let Some(to) = search.target(from, Need::Room) {
            draft.repair_with(repair, row, to);
            room.update(from, to, &draft.loads);
            return true;
        }
    }
    false
}

/// A way to make room in a base for the move that repairs it.
#[derive(Debug)]
struct Departure {
    /// The service that loses its replica; none if no load falls.
    from: Place,
    /// The services that stay, and an empty cell.
    row: Vec<Place>,
}

/// The services of a base that needs one more move, without those whose load doesn't count. `None`
/// if the base also has to drop a replica, since the search follows only one falling load.
fn current_row(draft: &Draft<'_>, repair: Repair) -> Option<Vec<Place>> {
    let invalid = draft.base_of(repair);
    let base = usize::from(invalid.base);
    let bases = &draft.solver.bases;
    if invalid.moves.is_some() {
        return Some(bases.row(base).to_vec());
    }
    let kept = draft.kept(base);
    let mut not_kept = bases.distinct_own(base).filter(|place| !kept.contains(place));
    let mut row = kept.to_vec();
    if let Some(surplus) = not_kept.next() {
        *row.iter_mut().find(|cell| cell.is_none())? = surplus;
    }
    not_kept.next().is_none().then_some(row)
}

/// The ways in which a base with this [row](current_row) can make room for its last move.
fn departures(draft: &Draft<'_>, base: usize, row: Vec<Place>) -> Vec<Departure> {
    let Solver { bases, caps, .. } = &draft.solver;
    let fits =
        |row: &[Place], place: Place| place.is_none() || caps.allows_replacing(row, place, place);
    let keeps_caps = |row: &[Place]| row.iter().all(|&place| fits(row, place));
    let mut departures = Vec::new();
    if row.contains(&Place::NONE) {
        // The base lacks a replica, so it can't spare another one.
        departures.extend(keeps_caps(&row).then_some(Departure { from: Place::NONE, row }));
        return departures;
    }

    let may_leave = |from| bases.own(base).chain(bases.movable(base)).any(|place| place == from);
    for &from in row.iter().filter(|&&from| !fits(&row, from) && may_leave(from)) {
        let rest: Vec<_> =
            row.iter().map(|&place| if place == from { Place::NONE } else { place }).collect();
        if keeps_caps(&rest) {
            departures.push(Departure { from, row: rest });
        }
    }
    departures
}

/// Tries each replica for a move that brings a load nearer to its band. Returns whether one moved.
fn balance_loads(draft: &mut Draft<'_>, room: &mut Room<'_>) -> bool {
    // A look at each service is much faster than a pass over all bases.
    if !draft.solver.caps.open().any(|from| room.may_help(from, &draft.loads)) {
        return false;
    }
    let num_bases = draft.solver.bases.changed.len();
    let mut has_moved = false;
    for base in draft.solver.random.order(num_bases) {
        if draft.moves_left == 0 {
            break;
        }
        has_moved |= move_replica(draft, room, base);
    }
    has_moved
}

/// Moves one replica of a base, if this is harmless and brings a load nearer to its band.
fn move_replica(draft: &mut Draft<'_>, room: &mut Room<'_>, base: usize) -> bool {
    let Draft { solver, loads, moves_left, .. } = draft;
    let has_spare_move = solver.may_move(base, Place::NONE);
    for cell in 0..solver.bases.width {
        let from = solver.bases.row(base)[cell];
        // Without a spare move, only a replica that has moved can move again. This test is the fastest.
        let is_stuck = !has_spare_move && !solver.bases.before.differs(base, cell, from);
        if from.is_none() || is_stuck || !room.may_help(from, loads) {
            continue;
        }
        if solver.bases.before.is_fixed(base, cell, from) || !solver.may_move(base, from) {
            continue;
        }

        solver.find_full_domains(base, from, solver.cap_kind);
        let seed = solver.random.below(1 << 16);
        let search = Search { room, loads, full_domains: &solver.full_domains, seed };
        let Some(to) = search.target(from, Need::Deficit) else { continue };

        // A replica that has already moved only changes its target, which takes no further move.
        *moves_left += solver.bases.moves(base);
        solver.bases.set(base, cell, to);
        *moves_left -= solver.bases.moves(base);
        loads.shift(from, to);
        room.update(from, to, loads);
        return true;
    }
    false
}

/// What a way down to a service has to offer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Need {
    /// Each load on the way is below the upper end of its band.
    Room,
    /// In addition, one of these loads is below its band.
    Deficit,
}

/// The ways down the load tree to services that can get a replica without harm.
#[derive(Debug)]
struct Room<'b> {
    bands: &'b [NodeSpec],
    /// For each node, the children at which a way for [`Need::Room`] starts.
    receiving_children: Vec<BTreeSet<Node>>,
    /// For each node, the children at which a way for [`Need::Deficit`] starts.
    lacking_children: Vec<BTreeSet<Node>>,
    num_services: usize,
}

impl<'b> Room<'b> {
    fn new(bands: &'b [NodeSpec], loads: &Loads) -> Self {
        let mut room = Self {
            bands,
            receiving_children: vec![BTreeSet::new(); bands.len()],
            lacking_children: vec![BTreeSet::new(); bands.len()],
            num_services: loads.services().len(),
        };
        // Children come before their parents.
        for node in Node::all(bands.len()) {
            room.update_node(node, loads);
        }
        room
    }

    /// The children of a node at which a way down for a need starts.
    fn children(&self, node: Node, need: Need) -> &BTreeSet<Node> {
        match need {
            Need::Room => &self.receiving_children[node.index()],
            Need::Deficit => &self.lacking_children[node.index()],
        }
    }

    const fn is_service(&self, node: Node) -> bool {
        node.index() < self.num_services
    }

    /// Follows a move from one service to another. The loads must already include it.
    fn update(&mut self, from: Place, to: Place, loads: &Loads) {
        for place in [from, to] {
            let mut node = loads.node(place);
            while node.is_some() {
                self.update_node(node, loads);
                node = self.bands[node.index()].parent;
            }
        }
    }

    /// Updates the entries of a node in the sets of its parent. Its own sets must be up to date.
    fn update_node(&mut self, node: Node, loads: &Loads) {
        let NodeSpec { parent, low, high, .. } = self.bands[node.index()];
        if parent.is_none() {
            return;
        }
        let load = loads.of(node);
        let leads_to_room =
            self.is_service(node) || !self.receiving_children[node.index()].is_empty();
        let leads_to_deficit = load < low || !self.lacking_children[node.index()].is_empty();
        let has_room = load < high && leads_to_room;
        set_membership(&mut self.receiving_children[parent.index()], node, has_room);
        set_membership(
            &mut self.lacking_children[parent.index()],
            node,
            has_room && leads_to_deficit,
        );
    }

    /// The ways up from a service on which each node can spare a replica, the shortest first.
    fn ascents(&self, from: Place, mut need: Need, loads: &Loads) -> impl Iterator<Item = Ascent> {
        let mut child = loads.node(from);
        std::iter::from_fn(move || {
            let NodeSpec { parent, low, high, .. } = self.bands[child.index()];
            let load = loads.of(child);
            if parent.is_none() || load <= low {
                return None;
            }
            // The move relieves this node, so it helps wherever it ends.
            if load > high {
                need = Need::Room;
            }
            let ascent = Ascent { child, top: parent, need };
            child = parent;
            Some(ascent)
        })
    }

    /// Whether a harmless move from a service would help the loads, if the caps of a base allowed
    /// it.
    fn may_help(&self, from: Place, loads: &Loads) -> bool {
        self.ascents(from, Need::Deficit, loads).any(|ascent| {
            // The way down has to start at another child than the one that loses the replica.
            let ways_down = self.children(ascent.top, ascent.need);
            match ways_down.len() {
                0 => false,
                1 => !ways_down.contains(&ascent.child),
                _ => true,
            }
        })
    }
}

fn set_membership(nodes: &mut BTreeSet<Node>, node: Node, is_member: bool) {
    if is_member {
        nodes.insert(node);
    } else {
        nodes.remove(&node);
    }
}

/// A way up the load tree from a service that loses a replica.
#[derive(Debug, Clone, Copy)]
struct Ascent {
    /// The last node that loses the replica.
    child: Node,
    /// Its parent, whose load stays the same.
    top: Node,
    /// What the way down has to offer, so that the move helps.
    need: Need,
}

/// The search for the new service of one replica.
#[derive(Debug)]
struct Search<'s> {
    room: &'s Room<'s>,
    loads: &'s Loads,
    /// The domains in which the base can't get another replica.
    full_domains: &'s FullDomains,
    /// Selects among equally near services.
    seed: usize,
}

impl Search<'_> {
    /// The nearest service to which a replica can move without harm. If `from` is [`Place::NONE`],
    /// the replica is an additional one.
    fn target(&self, from: Place, need: Need) -> Option<Place> {
        if from.is_none() {
            let root = Node::new(self.room.bands.len() - 1);
            return self.best_after(Ascent { child: Node::NONE, top: root, need });
        }
        self.room.ascents(from, need, self.loads).find_map(|ascent| self.best_after(ascent))
    }

    /// The best service below the top of an ascent, and not below its child.
    fn best_after(&self, ascent: Ascent) -> Option<Place> {
        // A move to a service with a deficit helps twice.
        if let Some(place) = self.descend(ascent.top, ascent.child, Need::Deficit) {
            return Some(place);
        }
        match ascent.need {
            Need::Room => self.descend(ascent.top, ascent.child, Need::Room),
            Need::Deficit => None,
        }
    }

    /// A service below the node `top` that meets a need, and is not below the child `excluded`.
    fn descend(&self, top: Node, excluded: Node, need: Need) -> Option<Place> {
        let children = self.room.children(top, need);
        let first = children.first()?.index();
        let last = children.last()?.index();
        let start = Node::new(first + self.seed % (last + 1 - first));

        for &child in children.range(start..).chain(children.range(..start)) {
            if child == excluded || self.is_full(child) {
                continue;
            }
            if self.room.is_service(child) {
                return Some(Place::new(child.index()));
            }
            // If this domain has a deficit, the move helps with any service in it that has room.
            let has_deficit = self.loads.of(child) < self.room.bands[child.index()].low;
            let need_below = if has_deficit { Need::Room } else { need };
            if let Some(place) = self.descend(child, Node::NONE, need_below) {
                return Some(place);
            }
        }
        None
    }

    /// Whether all services below a node are in one full domain.
    fn is_full(&self, node: Node) -> bool {
        let places = self.loads.places(node);
        let end = self.full_domains.around(Place::new(places.start));
        end.is_some_and(|end| places.end <= end.into())
    }
}
