//! Bootstrap: creates a valid, balanced and mixed mapping.
//!
//! # The problem
//!
//! Place `B` bases with `R` replicas each, so that:
//!
//! - the load of every service and domain is in its band;
//! - every base has `floor` or `ceil` of each domain's share of a base in this domain, at every
//!   level;
//! - the bases of a service are spread over about as many partner services as in a random
//!   placement.
//!
//! # Algorithm
//!
//! 1. *Layout.* The services lie on a line in the order of their locations, each as long as its
//!    share. The whole numbers on the line are *positions*, `B * R` in total. A position belongs to
//!    the service at this point of the line. A domain is an interval, so it has `floor` or `ceil`
//!    of its share of positions.
//! 2. *Blocks.* The bases are divided into `m` blocks of `B / m`. Position `p` goes to block
//!    `p mod m`. An interval of `n` positions has `floor(n/m)` or `ceil(n/m)` of them in each
//!    block.
//! 3. *Order.* Each block gets its own random order of its positions. The *leaves* are the largest
//!    domains with at most `B` positions. The children of each larger domain are put in random
//!    order, down to the leaves, so that every larger domain stays an interval. Consecutive leaves
//!    of a domain form a *run* as long as they have at most `B/m` positions in the block together.
//!    The positions of a run are shuffled.
//! 4. *Sampling.* Base `t` of a block takes the positions `t`, `t + B/m`, `t + 2B/m`, … of this
//!    order: a systematic sample.
//!
//! `layout` has step 1, and `blocks` has the other steps.
//!
//! # Why it keeps the rules
//!
//! A systematic sample with step `B/m` takes `floor` or `ceil` of `n / (B/m)` positions from an
//! interval of `n`. An interval with `N` positions in total has between `floor(N/m)` and
//! `ceil(N/m)` of them in the block. So each base gets between `floor(N/B)` and `ceil(N/B)` of
//! them, since rounding twice can't pass a whole number. These are `floor` or `ceil` of the
//! domain's share of a base. If a domain has a cap, its share of a base is at most this cap, so no
//! base gets more replicas there.
//!
//! Within a run, the positions are shuffled, and each base gets at most one of them. This is enough
//! for the domains in the run: each either has a share of less than one replica of a base, or is
//! the whole run.
//!
//! Steps 1 and 2 don't depend on the seed. It changes only which services have bases in common.
//!
//! # Complexity
//!
//! `O(B * R + m * services)` time. Since `m` is at most the mean load, this is linear in the size
//! of the table. The heap holds the table, and `O(services + B * R / m)` more.
//!
//! A single order, shifted by one for each base, would be balanced too. But a service would then
//! share its bases with as few as four partners.

mod blocks;
mod layout;

use std::borrow::Cow;

use itertools::Itertools;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use self::blocks::TableBuilder;
use self::layout::lay_out;
use crate::cluster::{Digits, Level, Rules, Service, ServiceIndex, Topology};
use crate::mapping::PrefixMapping;
use crate::placement::{Shares, Unsatisfiable};
use crate::util::{Shown, first_few, plural};

/// Options of [`PrefixMapping::bootstrap`]: the rules and the seed.
///
/// With serde, the options are an object with a key for each setter: `rules` and `seed`. Absent
/// keys have their defaults, and unknown keys are an error.
#[must_use]
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct BootstrapOptions {
    rules: Rules,
    seed: u64,
}

impl BootstrapOptions {
    /// Creates options with these rules and the seed 0.
    ///
    /// # Examples
    ///
    /// With 4 replicas on four hosts, each host gets all 16 bases:
    ///
    /// ```
    #[doc = crate::util::example!(hosts)]
    ///
    /// let options = BootstrapOptions::new(Rules::new(4)?);
    /// let mapping = PrefixMapping::bootstrap(&cluster, Digits::try_from(1)?, &options)?;
    /// assert_eq!(mapping.managed_bases("s1").count(), 16);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub const fn new(rules: Rules) -> Self {
        Self { rules, seed: 0 }
    }

    /// Sets the seed. Another seed changes which services have bases in common, and nothing else.
    /// Defaults to 0.
    ///
    /// # Examples
    ///
    /// Another seed gives another mapping with the same loads:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let other = PrefixMapping::bootstrap(&cluster, digits, &BootstrapOptions::new(rules).seed(7))?;
    /// assert_ne!(other, mapping);
    /// assert!(other.count_bases_by_service().eq(mapping.count_bases_by_service()));
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub const fn seed(mut self, seed: u64) -> Self {
        self.seed = seed;
        self
    }
}

/// # Bootstrap, rebalance, decommission
impl PrefixMapping {
    /// Creates a valid, balanced and mixed mapping.
    ///
    /// - *Valid*: every base has the wanted number of replicas and keeps all caps.
    /// - *Balanced*: the load of every service and domain is in its [`Band`](crate::reports::Band).
    /// - *Spread*: each domain holds its [share](Shares) of each base, rounded down or up.
    /// - *Mixed*: a service shares its bases with about as many others as in a random placement.
    ///
    /// Unavailable and [closed](crate::Service::is_closed) services get no replicas, and
    /// a check calls the result balanced. The same input gives the same
    /// mapping on every machine, and in every version unless the changelog says otherwise.
    ///
    /// # Errors
    ///
    /// [`BootstrapError`] if the topology can't satisfy the rules. Also if services that are down or have
    /// the score 0 would allow tighter caps, unless they are [drained](Topology::drained).
    ///
    /// # Examples
    ///
    /// 16 bases with 3 replicas each give each of four hosts 12 replicas:
    ///
    /// ```
    #[doc = crate::util::example!(hosts)]
    ///
    /// let options = BootstrapOptions::new(Rules::new(3)?);
    /// let mapping = PrefixMapping::bootstrap(&cluster, Digits::try_from(1)?, &options)?;
    /// let loads: Vec<_> = mapping.count_bases_by_service().collect();
    /// assert_eq!(loads, [("s1", 12), ("s2", 12), ("s3", 12), ("s4", 12)]);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[doc(alias = "placement")]
    pub fn bootstrap(
        topology: &Topology,
        digits: Digits,
        options: &BootstrapOptions,
    ) -> Result<Self, BootstrapError> {
        let mapping =
            Self::on_available(topology, digits, options).map_err(BootstrapError::Unsatisfiable)?;
        reject_unready(topology, digits, options.rules)?;
        Ok(mapping)
    }

    /// The bootstrap on the available services, whatever the others would allow.
    pub(crate) fn on_available(
        topology: &Topology,
        digits: Digits,
        options: &BootstrapOptions,
    ) -> Result<Self, Unsatisfiable> {
        let mut shares = Shares::new(&with_closed_drained(topology), digits, options.rules)?;
        if topology.has_closed() {
            // Closed services count for the default caps, as in the check of the result.
            let closed: Vec<_> = topology.closed().collect();
            let empty = topology.with_each(&closed, |service| service.with_closed_at(Some(0)));
            shares = Shares::new(&empty, digits, options.rules)?;
        }
        let topology = with_closed_drained(topology);
        let replicas = usize::from(options.rules.replicas());

        let segments = lay_out(&topology, &shares);
        let builder =
            TableBuilder::new(&topology, segments, digits.count(), replicas, options.seed);
        let table = builder.run();
        let names = topology.services().iter().map(|service| service.address().into()).collect();
        Ok(with_evident_digits(Self::from_table(digits, names, replicas, table)))
    }
}

/// Fails if services that aren't ready would allow tighter caps. OpenIO registers a new service with the
/// score 0, so a first mapping could otherwise put all replicas into the rack that was unlocked first.
pub(crate) fn reject_unready(
    topology: &Topology,
    digits: Digits,
    rules: Rules,
) -> Result<(), BootstrapError> {
    let is_unready = |&service: &ServiceIndex| topology.at(service).is_unready();
    let unready: Vec<_> = topology.by_location().iter().copied().filter(is_unready).collect();
    if unready.is_empty() {
        return Ok(());
    }
    let topology = with_closed_drained(topology);
    let now = rules.in_force(&topology, digits);
    let ready = rules.in_force(&topology.with_each(&unready, Service::ready), digits);
    let Some(level) = ready.tighter_level(now) else { return Ok(()) };
    let addresses = unready.iter().map(|&service| topology.at(service).address().to_owned());
    Err(BootstrapError::NotReady {
        services: addresses.sorted().collect(),
        level,
        cap: now.to_rules().most_in(level),
        possible: ready.to_rules().most_in(level),
    })
}

/// Rotates the rows by one base, if the mapping looks like one with fewer digits.
///
/// On few services, long runs of bases get the same row. If all runs begin at multiples of 16, a
/// guard takes this for a wrong number of digits. After the rotation, no run begins there.
fn with_evident_digits(mapping: PrefixMapping) -> PrefixMapping {
    if mapping.coarser_digits().is_none() {
        return mapping;
    }
    let width = mapping.width();
    let mut table: Vec<_> = mapping.rows().flatten().copied().collect();
    table.rotate_left(width);
    PrefixMapping::from_table(mapping.digits(), mapping.boxed_names().to_vec(), width, table)
}

/// The topology in which closed services have no share, since they can't receive replicas.
fn with_closed_drained(topology: &Topology) -> Cow<'_, Topology> {
    let locked: Vec<_> = topology.closed().collect();
    if locked.is_empty() {
        return Cow::Borrowed(topology);
    }
    Cow::Owned(topology.drained(&locked))
}

/// The reason why there is no mapping.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum BootstrapError {
    /// The topology can't satisfy the rules. The field has the proof.
    #[error(transparent)]
    Unsatisfiable(Unsatisfiable),

    /// Services that are down or have the score 0 would keep the replicas further apart. Start and
    /// unlock them, or [drain](Topology::drained) them.
    #[error(
        "one {level} would get {cap} replicas of a base instead of {possible}, since {} {} down or {} \
         the score 0 ({})",
        plural(services.len(), "service"),
        if services.len() == 1 { "is" } else { "are" },
        if services.len() == 1 { "has" } else { "have" },
        first_few(services.iter().map(|name| Shown(name)), 3)
    )]
    #[non_exhaustive]
    NotReady {
        /// The addresses of these services, ascending.
        services: Vec<String>,
        /// The coarsest level whose cap they would tighten.
        level: Level,
        /// Its cap without them.
        cap: u16,
        /// Its cap with them.
        possible: u16,
    },
}
