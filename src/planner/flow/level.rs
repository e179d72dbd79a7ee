//! Among the flows of minimum cost, finds one with loads near their shares. A tolerance leaves many
//! loads free, and paths would fill one service after another to the end of its band.
//!
//! # How
//!
//! This is the decomposition algorithm (Fujishige 1980; Groenevelt 1991). At first, all services are
//! one *group*.
//!
//! 1. Water filling divides the replicas of each group among its services: each *target* is equally
//!    far from its share, or at an end of the [free range](LoadTree::free_range) of the service.
//! 2. Paths of tight arcs within the groups bring the loads to their targets.
//! 3. If excess is left, no tight arc leaves the services that it reaches. So no flow of minimum cost
//!    gives these services fewer replicas. They become a group of their own, with a higher level.
//!    Continue with 1.
//!
//! One flow serves all groups at once, and each split separates the levels above a mean from those
//! below. So a few flows are enough, however wide the bands are.
//!
//! # Domains
//!
//! A domain is *pinned* if its load must not change. A *pool* has the services of a group with the
//! same potential and the same finest pinned domain. Step 1 divides the replicas of each pool on its
//! own. At first, only the domains whose free range is a single load are pinned. If the new loads take
//! another domain out of its free range, paths bring it back. It is then pinned, and the loads are
//! levelled again. Each repetition pins a further domain, so this ends.
//!
//! If only one pool can change its loads, the result has the least sum of squared distances from the
//! shares, up to rounding. With several pools, this is not guaranteed.
//!
//! # Why the cost stays the minimum
//!
//! Bases change only along tight arcs, and each load ends in its free range. So the potentials
//! still prove the flow. The flow before this pass shows that paths can always bring the domains back.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use super::load_tree::{LoadTree, NodeSpec};
use super::solver::{CapKind, Mixing, Solver};
use super::sorted_services::Layer;
use crate::proof::SERVICE_WEIGHT;
use crate::util::Node;

const CAP_KINDS: [CapKind; 3] = [CapKind::Floors, CapKind::Even, CapKind::Rules];

/// A change of a base costs -1, 0 or 1. So no arc is tight between potentials that are this far apart.
const GAP: i64 = 2;

/// A service whose load is being levelled. All numbers count only movable replicas.
#[derive(Debug)]
struct Member {
    place: usize,
    group: usize,
    pool: usize,
    /// Its potential within its group.
    potential: i64,
    /// The floor plus the ceiling of its share.
    twice_share: i64,
    /// Its free range.
    range: RangeInclusive<i64>,
    /// Its loads at the level of its pool, and at the next level.
    band: RangeInclusive<i64>,
    load: i64,
    /// The load in its band that the last paths aimed at.
    target: i64,
    /// Whether the excess that the last paths left can reach it.
    is_reached: bool,
}

impl Member {
    /// The load that is `level` half replicas above the share, within the free range.
    fn load_at(&self, level: i64) -> i64 {
        (self.twice_share + level).div_euclid(2).clamp(*self.range.start(), *self.range.end())
    }
}

impl Solver<'_> {
    /// Brings the loads of a complete flow near their shares, without crowding a base.
    pub(super) fn level_loads(&mut self) {
        if self.fair.is_empty() {
            return;
        }
        let strictest = CAP_KINDS.into_iter().find(|&kind| self.differs(kind));
        let mut is_pinned = vec![false; self.tree.nodes.len()];
        loop {
            let mut members = self.members(&is_pinned);
            self.level_groups(&mut members, strictest.as_slice());
            for member in &members {
                self.tree.excess[member.place] = member.load - self.tree.flow[member.place];
            }
            self.tree.carry_excess();
            let mut has_new_pin = false;
            for (is_pinned, &excess) in is_pinned.iter_mut().zip(&self.tree.excess) {
                has_new_pin |= excess != 0 && !*is_pinned;
                *is_pinned |= excess != 0;
            }
            self.take_all_paths(strictest.as_slice());
            // The strictest caps can forbid the way back to the loads before this pass. Looser caps
            // allow it, but may crowd bases again.
            if self.has_source() {
                self.take_all_paths(&CAP_KINDS);
                self.uncrowd(Mixing::Free);
            }
            if !has_new_pin {
                return;
            }
        }
    }

    /// All services as one group, with their loads as targets.
    fn members(&self, is_pinned: &[bool]) -> Vec<Member> {
        let tree = &self.tree;
        let is_free = |node: Node| {
            let range = tree.free_range(node);
            !is_pinned[node.index()] && range.start() < range.end()
        };
        let mut pools = BTreeMap::new();
        let member = |(place, share): (usize, &RangeInclusive<i64>)| {
            // The root is never free, so the climb ends there at the latest.
            let mut pinned = Node::new(place);
            while is_free(pinned) {
                pinned = tree.parent(pinned);
            }
            let potential = tree.potential[place];
            let load = tree.flow[place];
            let new_pool = pools.len();
            Member {
                place,
                group: 0,
                pool: *pools.entry((pinned, potential)).or_insert(new_pool),
                potential,
                twice_share: share.start() + share.end(),
                range: tree.free_range(Node::new(place)),
                band: load..=load,
                load,
                target: load,
                is_reached: false,
            }
        };
        self.fair.iter().enumerate().map(member).collect()
    }

    /// Runs the steps at the top of this file. Changes the bases and the loads of the members, and
    /// leaves the load tree as it is.
    fn level_groups(&mut self, members: &mut [Member], cap_kinds: &[CapKind]) {
        let tree = std::mem::take(&mut self.tree);
        let mut groups = 0;
        loop {
            let former_groups = groups;
            let totals = divide(members);
            groups = split_groups(members);
            if groups == former_groups {
                break;
            }
            self.set_tree(tree_to_targets(members, &totals));
            self.take_all_paths(cap_kinds);
            for member in &mut *members {
                let excess = self.tree.excess[member.place];
                let has_layer = self.layer[member.place] != Layer::NONE;
                member.target = self.tree.flow[member.place];
                member.load = member.target + excess;
                // A base that already exceeds the caps can block all paths to a deficit. The layers
                // are then incomplete, but the services with excess still form a group.
                member.is_reached = excess > 0 || excess == 0 && has_layer;
            }
            if !self.has_source() {
                break;
            }
        }
        self.set_tree(tree);
    }
}

/// Divides the replicas of each pool: the reached services keep theirs, and the others share the
/// rest. Both become pools of their own, and get their bands. Returns the total of each pool.
fn divide(members: &mut [Member]) -> Vec<i64> {
    members.sort_unstable_by_key(|member| (member.pool, member.is_reached));
    let mut totals = Vec::new();
    for pool in members.chunk_by_mut(|a, b| a.pool == b.pool) {
        let total: i64 = pool.iter().map(|member| member.target).sum();
        let (others, reached) =
            pool.split_at_mut(pool.partition_point(|member| !member.is_reached));
        let load: i64 = reached.iter().map(|member| member.load).sum();
        // Paths may have brought replicas from another pool, so the others may not have enough left.
        let least: i64 = others.iter().map(|member| member.range.start()).sum();
        let kept = load.min(total - least);
        for (part, total) in [(reached, kept), (others, total - kept)] {
            let Some(level) = level(part, total) else { continue };
            for member in part {
                member.pool = totals.len();
                // The paths choose the services that get the rest of the division. With a fixed
                // choice, each flow might split off only one service.
                member.band = member.load_at(level)..=member.load_at(level + 1);
            }
            totals.push(total);
        }
    }
    totals
}

/// The highest level at which the loads don't exceed `total`, found by bisection. `None` if there are
/// no members.
fn level(members: &[Member], total: i64) -> Option<i64> {
    let shares = members.iter().map(|member| member.twice_share);
    let mut level = -shares.clone().max()?;
    let mut too_high = 2 * (total + 1) - shares.min()?;
    while level + 1 < too_high {
        let middle = level.midpoint(too_high);
        if members.iter().map(|member| member.load_at(middle)).sum::<i64>() <= total {
            level = middle;
        } else {
            too_high = middle;
        }
    }
    Some(level)
}

/// Makes the reached services of each group a new group, and returns the number of groups. Changes
/// the potentials such that arcs stay tight within a group, and none is tight between groups.
fn split_groups(members: &mut [Member]) -> usize {
    members.sort_unstable_by_key(|member| (member.group, member.is_reached, member.potential));
    let mut groups = 0;
    let mut next = 0;
    for group in members.chunk_by_mut(|a, b| (a.group, a.is_reached) == (b.group, b.is_reached)) {
        let mut previous = group[0].potential;
        for member in group {
            next += GAP.min(member.potential - previous);
            previous = member.potential;
            member.potential = next;
            member.group = groups;
        }
        groups += 1;
        next += GAP;
    }
    groups
}

/// A load tree with a node for each pool. Its only tight arcs are those within the bands of the
/// services, so each pool keeps its total.
fn tree_to_targets(members: &[Member], totals: &[i64]) -> LoadTree {
    let services = members.len();
    let root = services + totals.len();
    let spec = |parent, band: &RangeInclusive<i64>| NodeSpec {
        parent: Node::new(parent),
        low: *band.start(),
        high: *band.end(),
        weight: SERVICE_WEIGHT,
        ..NodeSpec::ROOT
    };
    let mut nodes = vec![NodeSpec::ROOT; root + 1];
    let mut loads = vec![0; services];
    let mut potential = vec![0; root + 1];
    for member in members {
        let pool = services + member.pool;
        let total = totals[member.pool];
        nodes[member.place] = spec(pool, &member.band);
        nodes[pool] = spec(root, &(total..=total));
        loads[member.place] = member.load;
        potential[member.place] = member.potential;
        potential[pool] = member.potential;
    }
    let mut tree = LoadTree::new(nodes, &loads, totals.iter().sum());
    tree.potential = potential;
    tree
}
