//! A path from a source towards a deficit, while the solver tries it.

use crate::util::{Node, Place};

/// An unfinished path. The bases and the load tree already show its arcs as taken.
#[derive(Debug, Default)]
pub(crate) struct Path {
    pub(super) waypoints: Vec<Waypoint>,
}

impl Path {
    /// The changes of bases on the path.
    pub(crate) fn swaps(&self) -> impl Iterator<Item = Swap> {
        self.waypoints.iter().filter_map(|waypoint| match waypoint.arrival {
            Arrival::Swap { from, .. } => {
                Some(Swap { from, to: Place::new(waypoint.node.index()) })
            }
            Arrival::Source | Arrival::Up { .. } | Arrival::Down => None,
        })
    }
}

/// A node on a path.
#[derive(Debug, Clone, Copy)]
pub(super) struct Waypoint {
    pub(super) node: Node,
    pub(super) arrival: Arrival,
}

/// How a path reached a node. This is enough to undo the arc.
#[derive(Debug, Clone, Copy)]
pub(super) enum Arrival {
    /// The path starts at the node.
    Source,
    /// A base takes this service in place of `from`. If `from` is [`Place::NONE`], the base gets an
    /// additional replica.
    Swap { base: u32, from: Place },
    /// The path goes from a child to its parent.
    Up { child: Node },
    /// The path goes from a parent to its child.
    Down,
}

/// A change of a base from one service to another.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Swap {
    pub(crate) from: Place,
    pub(crate) to: Place,
}
