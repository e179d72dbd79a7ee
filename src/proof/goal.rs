//! The goal of a plan: an operation with its options.
//!
//! A caller gives options. The plan keeps them as its goal, with all names resolved.

use crate::cluster::{Rules, Tolerance, Topology};
use crate::options::{DecommissionOptions, RebalanceOptions};
use crate::placement::Bounds;

/// The goal of a plan: the operation that made it, with its options.
///
/// [`Plan::goal`](crate::Plan::goal) returns the goal with all names resolved, and
/// [`Plan::verify`](crate::Plan::verify) checks the plan against it. Make a goal yourself to
/// compute the bound of a certificate
/// ([`Certificate::lower_bound`](crate::proof::Certificate::lower_bound)).
///
/// # Examples
///
/// ```
/// use meta0::proof::Goal;
/// use meta0::{DecommissionOptions, RebalanceOptions, Rules, Tolerance};
///
/// let rules = Rules::new(3)?;
/// let goal = Goal::Rebalance(RebalanceOptions::new(rules).drain(["10.0.0.9:6001"]));
/// assert_eq!((goal.rules(), goal.tolerance()), (rules, Tolerance::ZERO));
/// assert!(goal.drained_names().eq(["10.0.0.9:6001"]));
/// assert!(!goal.may_miss_bands());
///
/// let services = vec!["10.0.0.9:6001".to_owned()];
/// let goal = Goal::Decommission { services, options: DecommissionOptions::new(rules) };
/// assert!(goal.drained_names().eq(["10.0.0.9:6001"]));
/// assert!(goal.may_miss_bands());
/// # Ok::<(), meta0::AnyError>(())
/// ```
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Goal {
    /// Make the mapping valid and balanced with the fewest moves.
    Rebalance(RebalanceOptions),
    /// Take bases off services and move nothing else.
    Decommission {
        /// The services, by address or by a name that only the mapping has.
        services: Vec<String>,
        /// The options.
        options: DecommissionOptions,
    },
}

impl Goal {
    /// The rules. In the goal of a plan, they state the caps that were [in force](crate::Plan::rules).
    /// A level whose [bare cap](crate::RulesInForce::bare_cap) was tighter keeps its default.
    #[must_use]
    pub const fn rules(&self) -> Rules {
        match self {
            Self::Rebalance(options) => options.rules,
            Self::Decommission { options, .. } => options.rules,
        }
    }

    /// The tolerance, which widens the bands.
    #[must_use]
    pub const fn tolerance(&self) -> Tolerance {
        match self {
            Self::Rebalance(options) => options.tolerance,
            Self::Decommission { options, .. } => options.tolerance,
        }
    }

    /// The names of the services that get no replicas and have no fair share.
    ///
    /// This includes the services of a decommission, unless they lose only some of their bases.
    pub fn drained_names(&self) -> impl Iterator<Item = &String> + Clone {
        let drain = match self {
            Self::Rebalance(options) => &options.drain,
            Self::Decommission { options, .. } => &options.drain,
        };
        let emptied: &[String] = match self {
            Self::Decommission { services, options } if options.bases.is_none() => services,
            Self::Decommission { .. } | Self::Rebalance(_) => &[],
        };
        drain.iter().chain(emptied)
    }

    /// Whether the moves are limited, in total or for each base.
    pub(crate) const fn limits_moves(&self) -> bool {
        match self {
            Self::Rebalance(options) => {
                options.max_moves.is_some() || options.max_moves_per_base.is_some()
            }
            Self::Decommission { .. } => false,
        }
    }

    /// Whether loads may end up outside their bands because some replicas can't move.
    ///
    /// This is the case in a decommission, and if services or bases are held. Limits of the cluster can have this effect too.
    #[must_use]
    pub const fn may_miss_bands(&self) -> bool {
        match self {
            Self::Rebalance(options) => !options.hold.is_empty() || !options.hold_bases.is_empty(),
            Self::Decommission { .. } => true,
        }
    }

    /// The same for a plan with these bounds. Closed services can't get every base, and prices outrank loads.
    pub(crate) fn may_miss_bands_of(&self, bounds: &Bounds, topology: &Topology) -> bool {
        self.may_miss_bands()
            || bounds.rules.has_prices()
            || !bounds.short.is_empty()
            || topology.has_closed()
    }
}
