//! Minimum-cost flow from bases to services to bands. It uses only integers.
//!
//! # The network
//!
//! There are four kinds of vertices, from left to right:
//!
//! - A *base* sends out as many units as it needs replicas. Inside it, each domain of each tier
//!   ([`caps`](super::caps)) is a vertex of its own, which passes on at most as many units as
//!   its cap. These are the *inner* vertices of the base. Units above a default cap can have [`prices`].
//! - A *service* takes at most one unit from each base. The cost is 0 if it held the base before,
//!   and 1 if it didn't. The services that held a base before are the base's *own* services. A closed
//!   service takes units only from these bases.
//! - A *domain* takes what its parts pass on. Services and domains together are the *nodes* of the
//!   load tree ([`load_tree`]). The arc from a node to its parent carries the load of the node. It
//!   is free inside the band, and costs `weight` for each replica outside it. The arc of a service
//!   with a maximum load has this capacity.
//! - The *root* takes everything.
//!
//! A flow of minimum cost is a mapping that has, in this order, the least price, the loads of services
//! closest to their bands, the loads of domains closest to their bands, and the fewest moves.
//!
//! Fixed replicas are not part of the flow. They take room in the domains around them, and reduce
//! the bands of these domains. If held services leave a base no room, its caps are higher in
//! domains where it was before ([`room`](super::room)). Everything below holds for any caps.
//!
//! # The algorithm
//!
//! The solver uses successive shortest paths, many at a time (the primal-dual algorithm; Ford and
//! Fulkerson 1962). The network is never built: the vertices and arcs of bases are derived from the
//! table on demand.
//!
//! 1. *Start:* Each base keeps as many own services as it can without a price. The arcs of the load tree
//!    carry loads that keep every band and leave as many replicas as possible where they are
//!    ([`load_tree`]). The replicas of a service beyond this load are its *excess*, and those that
//!    it lacks are its *deficit*. Services with excess and bases that lack replicas are the
//!    sources. No arc has a negative cost, so potentials of 0 prove that this pseudoflow is optimal
//!    for its excesses. If replicas are down, their [`urgent`] copies are placed next.
//! 2. *Layers:* A breadth-first search from the sources follows *tight* arcs, whose reduced cost is
//!    0 ([`search`]).
//! 3. If the search reached a deficit, the solver takes paths along the layers until it finds no
//!    more. This is a *round*. Continue with 2.
//! 4. Otherwise, the potentials of all unreached nodes rise by the lowest reduced cost of an arc
//!    from a reached to an unreached node. Continue with 2. When no source is left, the flow is
//!    optimal. After the first raise, most paths are a single change of one base. The solver takes
//!    these in passes over the table, without a search ([`direct`]).
//! 5. Among the flows of minimum cost, the solver chooses one with few crowded bases ([`spread`]).
//!    It changes few bases that are [`waiting`] for a service. It then evens out the loads that
//!    the bands leave free ([`level`]). [`random`] numbers break other ties.
//! 6. In a small plan, second moves are transferred to bases without a move. A move is also
//!    transferred if it lets two hosts share too many bases ([`transfers`]). Between these two
//!    passes, bases take needless copies between sites back ([`traffic`]). Here and in
//!    these modules, a *site* is a domain of the [`traffic_level`](crate::Topology::traffic_level).
//!
//! The residual arc between two services is a base: "`b` holds `s` and could hold `t` instead", at
//! cost `new(t) - new(s)`. [`vacancy`] finds these arcs without looking at each `t`. So a search
//! looks at each replica of the table once, and once more for each time that a path moved a replica
//! there.
//!
//! # Why it is optimal
//!
//! Let `p` be the potentials. Every residual arc `u -> v` satisfies `cost + p(u) - p(v) >= 0`. This
//! is true at the start. Step 4 chooses the raise so that no reduced cost falls below 0. A path of
//! tight arcs adds only the reverses of its arcs, which are tight too.
//!
//! This last argument is about arcs of the network. But a change of a base, "`t` for `s`", is a
//! *way*: up from `s` through inner vertices, and down to `t`. So the inner vertices, including the
//! base itself, need potentials too. These exist, although they are not stored:
//!
//! - *They exist.* The potential of an inner vertex is the minimum of `p(s) + cost` over the
//!   residual ways that lead to it from a service `s`. If the base lacks a replica, ways from the
//!   base count too, at potential 0, since sources are never raised. If no way leads to the vertex,
//!   its potential is a number above all others. By definition, no arc into the vertex has a
//!   negative reduced cost. Nor has an arc from it to a service `t`, since otherwise a change from
//!   `s` to `t` would have one.
//! - *A tight change consists of tight arcs.* The reduced costs of its arcs add up to its own,
//!   which is 0, and none of them is negative.
//!
//! If no residual arc has a negative reduced cost, the flow has the minimum cost among all flows
//! with the same supplies (complementary slackness). At the end, these are the supplies of the
//! problem.
//!
//! # Why the weights are large enough
//!
//! A replica outside its band costs `2^40` at a service and `2^20` at a domain. The aims are in
//! lexicographic order even if there are more than `2^20` moves. The reason is that the difference
//! of two flows is a sum of simple cycles. All are residual for the first flow, and none undoes a
//! part of another (Gallai 1958). A simple cycle passes each service and each domain at most once:
//!
//! - It has one arc of a base into, and one out of, each of at most `2^16` services. So it changes
//!   the number of moves by `c` with `|c| <= 2^17`.
//! - It has the arc to the parent at most once for each of at most `2^18` domains. So it changes
//!   the number of replicas by which domains miss their bands by `b` with `|b| <= 2^18`.
//! - Let `a` be the same change for services. The cost of the cycle is `2^40 * a + 2^20 * b + c`.
//!   So it is negative exactly if the first of `a`, `b` and `c` that isn't 0 is negative.
//!
//! Suppose that a flow of minimum cost were worse than another one in this order. Then at least one
//! cycle of their difference would improve it in this order, since sums keep the order. The cost of
//! this cycle would be negative, and using it would lower the cost. So no flow is better in this
//! order.
//!
//! For the same reasons, a path that passes no node twice costs less than `2^57` without its prices. So a
//! unit of price, which costs `2^60`, outranks all the rest. A potential is at most the cost of such a path, so
//! reduced costs don't overflow.
//!
//! # Why it ends
//!
//! *Each round takes a path.* A path can pass a base twice. Its second step then sees the base with
//! the first step applied. As long as the round has taken no path, this neither blocks a step along
//! the layers nor creates one:
//!
//! Consider a step of a base, `v` for `u`, that exists at this moment, or existed when the layers
//! were found. Suppose that its way shares inner vertices with the ways of earlier steps of the
//! path. Let `x` be the last such vertex on its way, and let `t` for `s` be the earlier step. By
//! induction, the way from `s` to `x` existed when the layers were found. So did the way from `x`
//! to `v`, since no earlier step touched it. Both are tight, since the potentials of inner vertices
//! stay valid after a step. So `v` could have replaced `s` directly, and is at most one layer after
//! `s`. But `v` is one layer after `u`, and `u` is no nearer to the sources than `t`, which is one
//! layer after `s`. This is a contradiction.
//!
//! So the steps of a path share no inner vertices. Each of them existed when the layers were found.
//! Each step that existed then can be taken, whatever the path did before. So a node is closed only
//! if it really leads nowhere, and the first path is found if the layers show one.
//!
//! *After the first path, some may be missed.* A path that was taken, or a step that is being
//! tried, may block a base for a moment. A node that finds no way at that moment is closed for the
//! rest of the round. So a round isn't a blocking flow as defined by Dinic, and the next round may
//! find a deficit in the same layer. His bound on the number of rounds doesn't apply. But each path
//! is still a change of the table at the cost of a shortest path.
//!
//! *So the solver ends.* Each round removes a unit of excess, so there are at most as many rounds
//! as units of excess at the start. After a raise, all reached nodes are reached again, since the
//! arcs between them stay tight, and at least one more node is. Only the first raise may reach
//! none, since it may be smaller than the lowest reduced cost. So between two rounds, there is at
//! most one raise more than there are nodes.
//!
//! Users need not trust this text: the [`certificate`](crate::proof) proves the result of each
//! plan. Tests also check the [`invariants`] while the solver runs.
//!
//! # Complexity
//!
//! The direct moves take one pass over the table. If services join or are drained, they usually
//! leave nothing to search for. A search takes `O(table * replicas + services * log(services))` if
//! caps are of one level, and usually stops early. There are about as many raises as different path
//! costs: as many as the longest chain, if moves have to be chained.
//!
//! An explicit graph would have 66 million arcs for 1,000 services.

mod bases;
mod by_service;
mod copies;
mod direct;
mod invariants;
mod level;
mod load_tree;
mod marks;
mod path;
mod prices;
mod random;
mod search;
mod solver;
mod sorted_services;
mod spread;
mod traffic;
mod transfers;
mod urgent;
mod vacancy;
mod waiting;

pub(crate) use bases::{Bases, Before, Changed, Short};
pub(crate) use load_tree::{LoadTree, NodeSpec};
pub(crate) use prices::split;
pub(crate) use random::Random;
pub(crate) use solver::{FairLoad, Mixing, Overflow, Solver, TieBreakers};

/// A cost or a potential.
pub(crate) type Cost = i128;

/// The cost of an arc that is full, or doesn't exist. No path costs as much.
const BLOCKED: Cost = 1 << 100;

/// The cost of a [surcharge](prices).
const fn cost_of(surcharge: isize) -> Cost {
    surcharge as Cost * crate::proof::EXCESS_WEIGHT
}
