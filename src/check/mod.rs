//! The check: every rule that a mapping breaks, every load outside its band, and how many domains
//! can fail.
//!
//! # The problem
//!
//! A mapping can come from anywhere: a planner, meta0, or a file edited by hand. The check finds,
//! for each base, the rules that it breaks; for each service and domain, whether its load is fair;
//! and for each level, how many domains can fail before a base loses its quorum. It uses no code of
//! the planner, so that it can judge plans.
//!
//! # The method
//!
//! 1. Each name is looked up in the topology once, by address or by ID. Each known service gets a
//!    [`Path`](shape::Path): its domains at the four levels in one integer. Two replicas are then
//!    compared with one exclusive or.
//! 2. One pass visits the table. A base is *plain* if it has the wanted number of replicas, all on
//!    available services and within the [limits](plain::PassLimits). These limits ensure that
//!    it keeps every cap, and that it can lose as many domains as the bases before it. A plain base
//!    only adds to the [loads](plain::PlainCounts). For any other base, the pass computes its
//!    [`Shape`](shape::Shape), which has everything that matters to the rules. If this shape has
//!    been examined before, and no more examples of its breaches are needed, the base is only
//!    counted. Otherwise it is [examined](inspection::Inspection) in full.
//! 3. The loads of names are added up for services and domains, and compared with the bands of
//!    their [`Shares`](crate::reports::Shares). If the rules can't be satisfied, there are no
//!    bands, and the report has the proof instead.
//!
//! # How many domains can fail
//!
//! A base with `n` services in the mapping works while `n / 2 + 1` of them are up. A service with
//! score 0 counts, since it gets no new replicas but serves those that it has. If `k` domains fail,
//! the worst case for a base is the loss of the `k` domains with the most of its replicas. So a
//! base can lose the largest `k` for which the other domains have a quorum. A mapping can lose as
//! many domains as its weakest base. This is exact, since each base can be considered alone.

mod breach;
pub(crate) mod highest;
mod inspection;
mod load;
mod operation;
mod plain;
mod report;
mod shape;
mod shares;
pub(crate) mod space;
mod spread;
pub(crate) mod tolerated;
mod wide;

use serde::{Deserialize, Serialize};

use crate::cluster::{Rules, Tolerance};

pub use breach::{Breach, BreachKind, BrokenRule, OverCap};
pub use highest::HighestLoad;

pub use load::{DomainLoad, ServiceLoad};
#[cfg(feature = "review")]
pub(crate) use operation::Checker;
pub use report::{CheckReport, CheckSummary};
pub use space::UsableSpace;
pub use spread::Spread;

/// The options of a check: the rules, the tolerance, and the number of examples.
///
/// Each rule is checked with its own cap: the minimum distance, the
/// [degradation](Rules::degradation_cap), and the direct caps of [levels](Rules::in_force) and
/// [domains](crate::Topology::at_most). With [`Rules::spread`], the even caps replace the direct
/// caps. A base that breaks several rules counts once for each [kind](BreachKind).
///
/// With serde, they are an object with the keys `rules`, `tolerance` and `examples`. An absent key
/// has its default, and an unknown key is an error.
#[must_use]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct CheckOptions {
    rules: Rules,
    tolerance: Tolerance,
    examples: usize,
}

impl CheckOptions {
    /// Options for these rules, without tolerance and with five examples.
    ///
    /// # Examples
    ///
    /// A mapping doesn't know its rules. For rules with 2 replicas, all 16 bases have too many:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// assert_eq!(mapping.check(&cluster, &CheckOptions::new(rules)).breaches(), 0);
    /// assert_eq!(mapping.check(&cluster, &CheckOptions::new(Rules::new(2)?)).breaches(), 16);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub const fn new(rules: Rules) -> Self {
        Self { rules, tolerance: Tolerance::ZERO, examples: 5 }
    }

    /// Sets how far a load can be outside its share, as a part of the share. The default is 0.
    ///
    /// # Examples
    ///
    /// With a weight of 4 where the others have 3, `s1` has 12 replicas for a share of 14.8. That is within 20 %:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let cluster = cluster.with_weight_named(["s2", "s3", "s4"], 3.try_into().unwrap())?;
    /// let cluster = cluster.with_weight("s1", 4.try_into().unwrap())?;
    /// let options = CheckOptions::new(rules.cluster_level());
    /// assert!(!mapping.check(&cluster, &options).is_clean());
    /// assert!(mapping.check(&cluster, &options.tolerance("20%".parse()?)).is_clean());
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub const fn tolerance(mut self, tolerance: Tolerance) -> Self {
        self.tolerance = tolerance;
        self
    }

    /// Sets the number of examples of each kind of breach. The default is 5.
    ///
    /// The report has the first examples by base, and counts all breaches.
    ///
    /// # Examples
    ///
    /// A service with 12 replicas is down. The report names 5 of them, or all:
    ///
    /// ```
    /// use meta0::reports::BreachKind::Unavailable;
    #[doc = crate::util::example!(mapping)]
    ///
    /// let cluster = cluster.with_down_named(["s4"])?;
    /// let options = CheckOptions::new(rules);
    /// assert_eq!(mapping.check(&cluster, &options).examples(Unavailable).len(), 5);
    /// assert_eq!(mapping.check(&cluster, &options.examples(100)).examples(Unavailable).len(), 12);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub const fn examples(mut self, examples: usize) -> Self {
        self.examples = examples;
        self
    }
}

/// Options for the default rules.
impl Default for CheckOptions {
    fn default() -> Self {
        Self::new(Rules::default())
    }
}
