//! The order in which a run takes the changes of a plan.

use crate::cluster::Base;
use crate::plan::course::Peers;

/// How urgently a base needs a copy. The most urgent sorts first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Danger {
    NoQuorum {
        up: usize,
    },
    /// It has no data left to lose.
    NoReplicaUp,
    /// Some replicas are on services that are down or unknown.
    ReplicasDown {
        up: usize,
    },
    None,
}

impl Danger {
    /// The danger that the services which are down cause.
    const fn of(replicas: usize, up: usize) -> Self {
        if up == 0 {
            Self::NoReplicaUp
        } else if up <= replicas / 2 {
            Self::NoQuorum { up }
        } else if up < replicas {
            Self::ReplicasDown { up }
        } else {
            Self::None
        }
    }
}

/// The order of the bases within a wave.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Order {
    /// The bases in the greatest [`Danger`] come first.
    ByDanger,
    /// The order of a run that has begun before a service died, and of each run up to 0.7.0.
    ByNumber,
}

impl Order {
    /// The orders that an earlier run may have had.
    pub(super) const ALL: [Self; 2] = [Self::ByDanger, Self::ByNumber];

    /// The turn of a base that has this row before its change, while the `dead` services are down.
    pub(super) fn turn(self, base: Base, row: &Peers, dead: &Peers) -> Turn {
        let danger = match self {
            Self::ByDanger => Danger::of(row.len(), row.difference(dead).count()),
            Self::ByNumber => Danger::None,
        };
        Turn { danger, base }
    }
}

/// The place of a base in its wave. The latest is the greatest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Turn {
    danger: Danger,
    pub(super) base: Base,
}
