//! Among the flows of minimum cost, finds one with even loads. A tolerance leaves many loads free,
//! and so does a band that is out of reach. Paths would fill one service after another, so that a
//! tolerance of 10 % would leave the highest load 9 % higher.
//!
//! # How
//!
//! This is the decomposition algorithm (Fujishige 1980; Groenevelt 1991). At first, all services
//! are one *group*.
//!
//! 1. Water filling divides the replicas of each group among its services: each *target* is at the
//!    same level of its [`Scale`], or at an end of the [free range](LoadTree::free_range) of the service.
//! 2. Paths of tight arcs within the groups bring the loads to their targets.
//! 3. If excess is left, no tight arc leaves the services that it reaches. So no flow of minimum
//!    cost gives these services fewer replicas. They become a group of their own, with a higher
//!    level. Continue with 1.
//!
//! One flow serves all groups at once, and each split separates the levels above a mean from those
//! below. So a few flows are enough, however wide the bands are.
//!
//! # Domains
//!
//! A domain is *pinned* if its load must not change. A *pool* has the services of a group with the
//! same potential and the same finest pinned domain. Step 1 divides the replicas of each pool on
//! its own. At first, only the domains whose free range is a single load are pinned. If the new
//! loads take another domain out of its free range, paths bring it back. It is then pinned, and the
//! loads are levelled again. Each repetition pins a further domain, so this ends.
//!
//! If only one pool can change its loads, the highest level of a service is the lowest possible
//! one, up to rounding. With several pools, this is not guaranteed.
//!
//! # Why the cost stays the minimum
//!
//! Bases change only along tight arcs, and each load ends in its free range. So the potentials
//! still prove the flow. The flow before this pass shows that paths can always bring the domains
//! back.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use super::Cost;
use super::load_tree::{LoadTree, NodeSpec};
use super::solver::{CapKind, FairLoad, Mixing, Solver, USUAL_CAP_KINDS};
use super::sorted_services::Layer;
use crate::proof::SERVICE_WEIGHT;
use crate::util::Node;

/// No arc is tight between potentials that are this far apart, since a change of a base costs -1, 0
/// or 1.
const GAP: Cost = 2;

/// The movable load of a service at each level: `(offset + slope * level) / divisor`, rounded down.
/// The next level has at most one replica more.
#[derive(Debug, Clone, Copy)]
struct Scale {
    offset: i64,
    slope: i64,
    divisor: i64,
}

impl Scale {
    /// Up to the end of the band, the level is the distance from the share, in half replicas.
    const fn by_share(fair: FairLoad) -> Self {
        Self { offset: fair.twice_share - 2 * fair.fixed, slope: 1, divisor: 2 }
    }

    /// Above the band, the fullest disk matters. So the level is the load for the largest weight.
    const fn by_weight(fair: FairLoad, max_weight: i64) -> Self {
        Self { offset: -fair.fixed * max_weight, slope: fair.weight, divisor: max_weight }
    }

    const fn load_at(self, level: i64) -> i64 {
        (self.offset + self.slope * level).div_euclid(self.divisor)
    }

    /// The lowest level with this load.
    const fn level_of(self, load: i64) -> i64 {
        (load * self.divisor - self.offset + self.slope - 1).div_euclid(self.slope)
    }
}

/// A service whose load is being levelled. All numbers count only movable replicas.
#[derive(Debug)]
struct Member {
    place: usize,
    group: usize,
    pool: usize,
    /// Its potential within its group.
    potential: Cost,
    scale: Scale,
    free_range: RangeInclusive<i64>,
    /// Its loads at the level of its pool, and at the next level.
    band: RangeInclusive<i64>,
    load: i64,
    /// The load in its band that the last paths aimed at.
    target: i64,
    /// Whether the excess that the last paths left can reach it.
    is_reached: bool,
}

impl Member {
    /// A member of the first group and pool, with its load as its target.
    const fn new(place: usize, load: i64, scale: Scale, free_range: RangeInclusive<i64>) -> Self {
        Self {
            place,
            group: 0,
            pool: 0,
            potential: 0,
            scale,
            free_range,
            band: load..=load,
            load,
            target: load,
            is_reached: false,
        }
    }

    /// The load at a level, within the free range.
    fn load_at(&self, level: i64) -> i64 {
        self.scale.load_at(level).clamp(*self.free_range.start(), *self.free_range.end())
    }
}

/// What the services of a pool have in common before the first split.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct PoolKey {
    /// The finest pinned node around them. Its load must not change.
    pinned: Node,
    /// A replica that passes between two potentials changes the number of moves.
    potential: Cost,
}

impl Solver<'_> {
    /// Evens out the loads of a complete flow, without crowding a base.
    pub(super) fn level_loads(&mut self) {
        if self.fair.is_empty() || self.are_loads_fair() {
            return;
        }
        let strictest = self.strictest_cap_kind();
        let mut is_pinned = vec![false; self.tree.nodes.len()];
        loop {
            let mut members = self.members(&is_pinned);
            self.level_groups(&mut members, strictest);

            // The load tree carries the new loads as far as this is free. A domain that keeps an
            // excess or a deficit has left its free range, so paths have to bring it back.
            self.tree.carry_excess();
            let has_new_pin = pin_unbalanced(&mut is_pinned, &self.tree.excess);
            self.take_all_paths(&[strictest]);

            // The strictest caps can forbid the way back to the loads before this pass. Looser caps
            // allow it, but may crowd bases again.
            if self.has_source() {
                self.take_all_paths(&USUAL_CAP_KINDS);
                self.uncrowd(Mixing::Free);
            }
            if !has_new_pin {
                return;
            }
        }
    }

    /// Evens out the loads of the services without a deficit, and gives none of them a deficit. All
    /// potentials must be equal.
    pub(super) fn level_excess(&mut self) {
        let max_weight = self.max_weight();
        let mut members = Vec::with_capacity(self.fair.len());
        for (place, &fair) in self.fair.iter().enumerate() {
            let flow = self.tree.flow[place];
            let load = flow + self.tree.excess[place];
            let is_free = load >= flow && self.caps.open_flags[place];
            let free_range = if is_free { flow..=i64::MAX } else { load..=load };
            members.push(Member::new(place, load, Scale::by_weight(fair, max_weight), free_range));
        }
        self.level_groups(&mut members, self.strictest_cap_kind());
    }

    /// Whether each open service has its share, rounded down or up.
    fn are_loads_fair(&self) -> bool {
        self.caps.open().all(|place| {
            let FairLoad { twice_share, fixed, .. } = self.fair[place.index()];
            twice_share.abs_diff(2 * (fixed + self.tree.flow[place.index()])) <= 1
        })
    }

    pub(super) fn max_weight(&self) -> i64 {
        self.fair.iter().map(|fair| fair.weight).max().unwrap_or(1)
    }

    pub(super) fn strictest_cap_kind(&self) -> CapKind {
        USUAL_CAP_KINDS.into_iter().find(|&kind| self.differs(kind)).unwrap_or(CapKind::Rules)
    }

    /// All services as one group, with their loads as targets.
    fn members(&self, is_pinned: &[bool]) -> Vec<Member> {
        let mut pools = BTreeMap::new();
        let mut members = Vec::with_capacity(self.fair.len());
        let max_weight = self.max_weight();
        for (place, &fair) in self.fair.iter().enumerate() {
            let node = Node::new(place);
            let potential = self.tree.potential[place];
            let key = PoolKey { pinned: finest_pinned(&self.tree, node, is_pinned), potential };
            let next_pool = pools.len();
            let pool = *pools.entry(key).or_insert(next_pool);

            let free_range = self.tree.free_range(node);
            let scale = if *free_range.end() > self.tree.nodes[place].high {
                Scale::by_weight(fair, max_weight)
            } else {
                Scale::by_share(fair)
            };
            let member = Member::new(place, self.tree.flow[place], scale, free_range);
            members.push(Member { pool, potential, ..member });
        }
        members
    }

    /// Runs the steps at the top of this file. The load tree keeps its flow, and gets the changes
    /// of the loads as excess.
    fn level_groups(&mut self, members: &mut [Member], cap_kind: CapKind) {
        let real_tree = std::mem::take(&mut self.tree);
        let mut former_groups = 0;
        loop {
            let pool_totals = divide_pools(members);
            let groups = split_groups(members);
            if groups == former_groups {
                break;
            }
            former_groups = groups;

            self.set_tree(tree_to_targets(members, &pool_totals));
            self.take_runnable_paths(&[cap_kind]);
            self.read_loads(members);
            if !self.has_source() {
                break;
            }
        }
        self.set_tree(real_tree);
        for member in members {
            self.tree.excess[member.place] = member.load - self.tree.flow[member.place];
        }
    }

    /// Copies the result of the last paths to the members.
    fn read_loads(&self, members: &mut [Member]) {
        for member in members {
            let excess = self.tree.excess[member.place];
            member.target = self.tree.flow[member.place];
            member.load = member.target + excess;
            // A base that already exceeds the caps can block all paths to a deficit. The layers
            // are then incomplete, but the services with excess still form a group.
            let has_layer = self.layers[member.place] != Layer::NONE;
            member.is_reached = excess > 0 || (excess == 0 && has_layer);
        }
    }
}

/// Pins each node with an excess or a deficit. Returns whether one of them was not pinned before.
fn pin_unbalanced(is_pinned: &mut [bool], excess: &[i64]) -> bool {
    let mut has_new_pin = false;
    for (is_pinned, &excess) in is_pinned.iter_mut().zip(excess) {
        if excess != 0 && !*is_pinned {
            *is_pinned = true;
            has_new_pin = true;
        }
    }
    has_new_pin
}

/// The first node from a service upwards whose load must not change. This can be the service.
fn finest_pinned(tree: &LoadTree, service: Node, is_pinned: &[bool]) -> Node {
    let mut node = service;
    // The free range of the root is a single load, so the climb ends there at the latest.
    loop {
        let free_range = tree.free_range(node);
        if is_pinned[node.index()] || free_range.start() >= free_range.end() {
            return node;
        }
        node = tree.parent(node);
    }
}

/// Divides the replicas of each pool: the reached services keep theirs, and the others share the
/// rest. Both become pools of their own, and get their bands. Returns the total of each pool.
fn divide_pools(members: &mut [Member]) -> Vec<i64> {
    // Each pool becomes a slice, with its reached services last.
    members.sort_unstable_by_key(|member| (member.pool, member.is_reached));
    let mut pool_totals = Vec::new();
    for pool in members.chunk_by_mut(|a, b| a.pool == b.pool) {
        let total: i64 = pool.iter().map(|member| member.target).sum();
        let first_reached = pool.partition_point(|member| !member.is_reached);
        let (others, reached) = pool.split_at_mut(first_reached);

        // Paths may have brought replicas from another pool. The reached services then can't keep
        // all of theirs, if this leaves the others less than their free ranges need.
        let reached_load: i64 = reached.iter().map(|member| member.load).sum();
        let others_minimum: i64 = others.iter().map(|member| member.free_range.start()).sum();
        let reached_total = reached_load.min(total - others_minimum);
        add_pool(reached, reached_total, &mut pool_totals);
        add_pool(others, total - reached_total, &mut pool_totals);
    }
    pool_totals
}

/// Makes some members a new pool with `total` replicas, and gives them their bands. Does nothing if
/// there are no members.
fn add_pool(members: &mut [Member], total: i64, pool_totals: &mut Vec<i64>) {
    let Some(level) = highest_level(members, total) else { return };
    for member in members {
        member.pool = pool_totals.len();
        // The paths choose the services that get the rest of the division. With a fixed choice,
        // each flow might split off only one service.
        member.band = member.load_at(level)..=member.load_at(level + 1);
    }
    pool_totals.push(total);
}

/// The highest level at which the loads don't exceed `total`, found by bisection. `None` if there
/// are no members.
fn highest_level(members: &[Member], total: i64) -> Option<i64> {
    let levels_of = |load| members.iter().map(move |member| member.scale.level_of(load));
    // At this level, each load is at the start of its free range.
    let mut level = levels_of(0).min()?;
    // At this level, each load alone exceeds the total, or is at the end of its free range.
    let mut too_high = levels_of(total + 1).max()?;
    while level + 1 < too_high {
        let middle = level.midpoint(too_high);
        let load: i64 = members.iter().map(|member| member.load_at(middle)).sum();
        if load <= total {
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
    // Each new group becomes a slice, with ascending potentials.
    members.sort_unstable_by_key(|member| (member.group, member.is_reached, member.potential));
    let mut groups = 0;
    let mut new_potential = 0;
    for group in members.chunk_by_mut(|a, b| a.group == b.group && a.is_reached == b.is_reached) {
        let mut previous_potential = group[0].potential;
        for member in group {
            // A larger difference than the gap has the same effect, so it shrinks to the gap.
            new_potential += GAP.min(member.potential - previous_potential);
            previous_potential = member.potential;
            member.potential = new_potential;
            member.group = groups;
        }
        groups += 1;
        new_potential += GAP;
    }
    groups
}

/// A load tree with a node for each pool. Its only tight arcs are those within the bands of the
/// services, so each pool keeps its total.
fn tree_to_targets(members: &[Member], pool_totals: &[i64]) -> LoadTree {
    // The nodes are the services, then the pools, then the root.
    let services = members.len();
    let root = services + pool_totals.len();
    let mut nodes = vec![NodeSpec::ROOT; root + 1];
    let mut loads = vec![0; services];
    let mut potentials = vec![0; root + 1];
    for member in members {
        let pool_node = services + member.pool;
        let total = pool_totals[member.pool];
        nodes[member.place] = node_with_band(pool_node, &member.band);
        nodes[pool_node] = node_with_band(root, &(total..=total));
        loads[member.place] = member.load;
        // With equal potentials, the arc from a service to its pool is tight within the band.
        potentials[member.place] = member.potential;
        potentials[pool_node] = member.potential;
    }

    let mut tree = LoadTree::new(nodes, &loads, pool_totals.iter().sum());
    tree.potential = potentials;
    tree
}

fn node_with_band(parent: usize, band: &RangeInclusive<i64>) -> NodeSpec {
    NodeSpec {
        parent: Node::new(parent),
        low: *band.start(),
        high: *band.end(),
        weight: SERVICE_WEIGHT,
        limit: i64::MAX,
    }
}
