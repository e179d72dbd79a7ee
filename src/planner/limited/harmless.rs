//! Spends the last moves of a limited plan on single moves that are harmless and help.
//!
//! A move is *harmless* if it takes no service or domain further from its band. It *helps* if it makes
//! a base valid, or brings a load nearer to its band. The earlier steps can miss such moves. For
//! example, the paths of [`balance`](super::balance) aim at the loads of the complete plan. Beside a
//! hold, these loads can be beyond the bounds, and a series of plans would stall.
//!
//! A move changes only the loads below the finest domain that has both services. So the search climbs
//! from the service that loses the replica, as long as the nodes can spare one. From each domain on
//! this way, it descends along nodes that have room. It finds a move whenever there is one.

use std::collections::BTreeSet;

use super::draft::{Draft, Repair};
use super::loads::Loads;
use crate::planner::flow::{CapKind, NodeSpec};
use crate::planner::room::FullDomains;
use crate::util::{Node, Place};

/// Makes harmless moves that help, until there is none or the limits allow none. `bands` are the real
/// bands, which a hold doesn't widen.
pub(super) fn make_harmless_moves(draft: &mut Draft<'_>, bands: &[NodeSpec]) {
    if draft.moves_left == 0 {
        return;
    }
    let mut room = Room::new(bands, &draft.loads);
    for cap_kind in [CapKind::Floors, CapKind::Even, CapKind::Rules] {
        if draft.solver.differs(cap_kind) {
            draft.solver.cap_kind = cap_kind;
            // A move can make room for a base that an earlier pass has already seen.
            while repair_bases(draft, &mut room) || balance_loads(draft, &mut room) {}
        }
    }
}

/// Tries each base that one move makes valid. Returns whether a base moved.
fn repair_bases(draft: &mut Draft<'_>, room: &mut Room<'_>) -> bool {
    let mut has_moved = false;
    for repair in draft.pending(|base| (base.can_be_valid && base.needed == 1).then_some(1)) {
        has_moved |= draft.can_afford(repair) && repair_base(draft, room, repair);
    }
    has_moved
}

/// Makes a base valid by one harmless move, if there is one.
fn repair_base(draft: &mut Draft<'_>, room: &mut Room<'_>, repair: Repair) -> bool {
    let base = usize::from(draft.base_of(repair).base);
    let caps = draft.solver.caps;
    let kept = draft.kept(base);
    let own: Vec<_> = draft.solver.bases.distinct_own(base).collect();
    let surplus: Vec<_> = own.iter().copied().filter(|place| !kept.contains(place)).collect();
    let choices = match surplus[..] {
        // The base lacks a replica, or has one on a service whose load doesn't count.
        [] => vec![(Place::NONE, kept.to_vec())],
        // Any replica may leave if the surplus one fits in its place.
        [surplus] => {
            let fits =
                |from: &Place| *from == surplus || caps.allows_replacing(kept, *from, surplus);
            let without = |from| kept.iter().map(move |&at| if at == from { surplus } else { at });
            own.into_iter().filter(fits).map(|from| (from, without(from).collect())).collect()
        }
        _ => return false,
    };
    let caps =
        if draft.solver.cap_kind == CapKind::Rules { caps } else { draft.solver.even_caps() };
    for (from, row) in choices {
        let solver = &mut draft.solver;
        solver.full_domains.fill(row.iter().copied().filter(|place| place.is_some()), caps, None);
        let search = Search { room, loads: &draft.loads, full_domains: &solver.full_domains };
        if let Some(to) = search.target(from, Need::Room, solver.random.below(1 << 16)) {
            draft.repair_with(repair, row, to);
            room.update(from, to, &draft.loads);
            return true;
        }
    }
    false
}

/// Tries each replica for a move that brings a load nearer to its band. Returns whether one moved.
fn balance_loads(draft: &mut Draft<'_>, room: &mut Room<'_>) -> bool {
    if !draft.solver.caps.open().any(|from| room.may_help(from, &draft.loads)) {
        return false;
    }
    let mut has_moved = false;
    for base in draft.solver.random.order(draft.solver.bases.changed.len()) {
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
    for cell in 0..solver.bases.width {
        let from = solver.bases.row(base)[cell];
        if from.is_none()
            || !room.may_help(from, loads)
            || solver.bases.before.is_fixed(base, cell, from)
            || !solver.may_move(base, from)
        {
            continue;
        }
        solver.find_full_domains(base, from, solver.cap_kind);
        let search = Search { room, loads, full_domains: &solver.full_domains };
        if let Some(to) = search.target(from, Need::Deficit, solver.random.below(1 << 16)) {
            // A replica that has already moved only changes its target, which takes no further move.
            *moves_left += solver.bases.moves(base);
            solver.bases.set(base, cell, to);
            *moves_left -= solver.bases.moves(base);
            loads.shift(from, to);
            room.update(from, to, loads);
            return true;
        }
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
    /// For each [`Need`] and node, the children at which such a way starts.
    children: [Vec<BTreeSet<Node>>; 2],
    services: usize,
}

impl<'b> Room<'b> {
    fn new(bands: &'b [NodeSpec], loads: &Loads) -> Self {
        let children = [(); 2].map(|()| vec![BTreeSet::new(); bands.len()]);
        let mut room = Self { bands, children, services: loads.services().len() };
        // Children come before their parents.
        for node in Node::all(bands.len()) {
            room.update_node(node, loads);
        }
        room
    }

    fn children(&self, node: Node, need: Need) -> &BTreeSet<Node> {
        &self.children[need as usize][node.index()]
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

    fn update_node(&mut self, node: Node, loads: &Loads) {
        let NodeSpec { parent, low, high, .. } = self.bands[node.index()];
        if parent.is_none() {
            return;
        }
        let load = loads.of(node);
        let leads_on = node.index() < self.services || !self.children(node, Need::Room).is_empty();
        let has_room = load < high && leads_on;
        let has_deficit =
            has_room && (load < low || !self.children(node, Need::Deficit).is_empty());
        for (need, is_met) in [(Need::Room, has_room), (Need::Deficit, has_deficit)] {
            let siblings = &mut self.children[need as usize][parent.index()];
            if is_met {
                siblings.insert(node);
            } else {
                siblings.remove(&node);
            }
        }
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
            Some(Ascent { child: std::mem::replace(&mut child, parent), top: parent, need })
        })
    }

    /// Whether a harmless move from a service would help the loads, if the caps of a base allowed it.
    fn may_help(&self, from: Place, loads: &Loads) -> bool {
        self.ascents(from, Need::Deficit, loads).any(|Ascent { child, top, need }| {
            let children = self.children(top, need);
            children.len() > usize::from(children.contains(&child))
        })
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
#[derive(Debug, Clone, Copy)]
struct Search<'s> {
    room: &'s Room<'s>,
    loads: &'s Loads,
    /// The domains in which the base can't get another replica.
    full_domains: &'s FullDomains,
}

impl Search<'_> {
    /// The nearest service to which a replica can move without harm. If `from` is [`Place::NONE`],
    /// the replica is an additional one. `seed` selects among equally near services.
    fn target(self, from: Place, need: Need, seed: usize) -> Option<Place> {
        let descend = |ascent: Ascent| {
            // A move to a service with a deficit helps twice.
            let best = self.descend(Ascent { need: Need::Deficit, ..ascent }, seed);
            if best.is_some() || ascent.need == Need::Deficit {
                best
            } else {
                self.descend(ascent, seed)
            }
        };
        if from.is_none() {
            let root = Node::new(self.room.bands.len() - 1);
            return descend(Ascent { child: Node::NONE, top: root, need });
        }
        self.room.ascents(from, need, self.loads).find_map(descend)
    }

    /// A service below the top of an ascent, and not below its child.
    fn descend(self, Ascent { child: left, top, need }: Ascent, seed: usize) -> Option<Place> {
        let children = self.room.children(top, need);
        let first = children.first()?.index();
        let start = Node::new(first + seed % (children.last()?.index() + 1 - first));
        let children = children.range(start..).chain(children.range(..start));
        children.filter(|&&child| child != left && !self.is_full(child)).find_map(|&child| {
            if child.index() < self.room.services {
                return Some(Place::new(child.index()));
            }
            let has_deficit = self.loads.of(child) < self.room.bands[child.index()].low;
            let need = if has_deficit { Need::Room } else { need };
            self.descend(Ascent { child: Node::NONE, top: child, need }, seed)
        })
    }

    /// Whether all services below a node are in one full domain.
    fn is_full(self, node: Node) -> bool {
        let places = self.loads.places(node);
        let end = self.full_domains.around(Place::new(places.start));
        end.is_some_and(|end| places.end <= end.into())
    }
}
