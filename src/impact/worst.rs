//! The worst losses: the domains of a level whose loss hurts the most bases.

use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::Harm;
use super::counting::worst_by_counting;
use super::exposure::{Exposure, SingleLosses, Units};
use super::ranking::{Ranking, UnitsLost};
use super::search;
use crate::cluster::{Domain, Level, Topology};
use crate::mapping::PrefixMapping;
use crate::util::index::Unit;
use crate::util::{Listed, padded};

/// The options of [`PrefixMapping::worst_losses`]: which losses to compare, and which harm counts.
///
/// With serde, they are an object with the keys `level`, `count`, `harm`, `examples` and
/// `max_steps`. An absent key has its default, and an unknown key is an error.
#[must_use]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct WorstOptions {
    pub(super) level: Level,
    pub(super) count: usize,
    pub(super) harm: Harm,
    examples: usize,
    max_steps: u64,
}

impl WorstOptions {
    /// Options for all ways to lose `count` domains of a level at once.
    pub const fn new(level: Level, count: usize) -> Self {
        let harm = Harm::WithoutQuorum;
        Self { level, count, harm, examples: 10, max_steps: search::DEFAULT_STEPS }
    }

    /// Sets the harm that counts. The default is [`Harm::WithoutQuorum`].
    pub const fn harm(mut self, harm: Harm) -> Self {
        self.harm = harm;
        self
    }

    /// Sets how many of the worst losses are kept, and how many of the best. The default is 10.
    pub const fn examples(mut self, examples: usize) -> Self {
        self.examples = examples;
        self
    }

    /// Sets the maximum number of steps of the search for the worst loss of three or more domains.
    /// With fewer steps, [`WorstLosses::at_most`] may be further from the worst loss that was
    /// found. The default is 400,000,000, which takes a few seconds.
    pub const fn max_steps(mut self, max_steps: u64) -> Self {
        self.max_steps = max_steps;
        self
    }
}

/// Options for the loss of one host.
impl Default for WorstOptions {
    fn default() -> Self {
        Self::new(Level::Host, 1)
    }
}

/// Domains that are lost at once, and the number of bases that this hurts.
///
/// Prints as `gra1.r03 and par1.r01: 12`, and serializes as an object with `domains` and `hurt`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DomainsLost {
    domains: Vec<Arc<str>>,
    hurt: u32,
}

impl DomainsLost {
    pub(super) fn new(domains: impl IntoIterator<Item = Arc<str>>, hurt: u32) -> Self {
        Self { domains: domains.into_iter().collect(), hurt }
    }

    /// The names of the domains, ascending by location.
    pub fn domains(&self) -> impl ExactSizeIterator<Item = &str> + Clone {
        self.domains.iter().map(AsRef::as_ref)
    }

    /// The number of bases that the loss hurts. Bases that were hurt before don't count.
    #[must_use]
    pub const fn hurt(&self) -> u32 {
        self.hurt
    }
}

impl fmt::Display for DomainsLost {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        padded(f, format_args!("{}: {}", Listed(&self.domains), self.hurt))
    }
}

/// The effects of losing some domains of a level, for all choices of these domains.
///
/// Prints as a short text. Serializes as an object with `level`, `count`, `harm`, `hurt_already`,
/// `at_most`, `worst`, `best` and `distribution`.
///
/// # Examples
///
/// ```
/// use meta0::questions::WorstOptions;
/// use meta0::{Digits, Level, PrefixMapping, Service, Topology};
///
/// let service = |name: &str| Service::new(name, format!("{name}.disk").parse().unwrap());
/// let topology = Topology::new(["a", "b", "c", "d"].map(service))?;
/// let digits = Digits::try_from(1)?;
/// let rows = digits.bases().map(|base| (base, ["a", "b", if base.index() == 0 { "c" } else { "d" }]));
/// let mapping = PrefixMapping::from_rows(digits, rows)?;
///
/// // Each base can lose one host. Both a and b hold every base.
/// let hosts = |count| mapping.worst_losses(&topology, &WorstOptions::new(Level::Host, count));
/// assert_eq!(hosts(1).at_most(), 0);
/// let losses = hosts(2);
/// assert_eq!(losses.worst()[0].to_string(), "a and b: 16");
/// assert_eq!(losses.best()[0].to_string(), "c and d: 0");
/// // Hosts a and c share one base, and so do b and c.
/// assert_eq!(losses.distribution(), [(0, 1), (1, 2), (15, 2), (16, 1)]);
/// # Ok::<(), meta0::AnyError>(())
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct WorstLosses {
    level: Level,
    count: usize,
    harm: Harm,
    hurt_already: u32,
    at_most: u32,
    worst: Vec<DomainsLost>,
    best: Vec<DomainsLost>,
    distribution: Vec<(u32, u64)>,
}

impl WorstLosses {
    /// The level of the domains.
    #[must_use]
    pub const fn level(&self) -> Level {
        self.level
    }

    /// The number of domains that are lost at once.
    #[must_use]
    pub const fn count(&self) -> usize {
        self.count
    }

    /// The harm that counts.
    #[must_use]
    pub const fn harm(&self) -> Harm {
        self.harm
    }

    /// The number of bases that are hurt before any loss. No other number includes them.
    #[must_use]
    pub const fn hurt_already(&self) -> u32 {
        self.hurt_already
    }

    /// The losses that hurt the most bases, the worst first.
    ///
    /// Losses that hurt equally many bases are ascending by location. For three or more domains,
    /// there is only the worst loss that was found. There is none if the level has too few domains.
    #[must_use]
    pub fn worst(&self) -> &[DomainsLost] {
        &self.worst
    }

    /// The losses that hurt the fewest bases, the best first. There are none for three or more
    /// domains.
    #[must_use]
    pub fn best(&self) -> &[DomainsLost] {
        &self.best
    }

    /// Pairs of a number of bases, and the number of losses that hurt so many. Ascending, and empty
    /// for three or more domains.
    #[must_use]
    pub fn distribution(&self) -> &[(u32, u64)] {
        &self.distribution
    }

    /// The proven maximum: no loss hurts more bases.
    #[must_use]
    pub const fn at_most(&self) -> u32 {
        self.at_most
    }

    /// Whether the first of [`WorstLosses::worst`] is proven to be the worst loss. This is always
    /// true for one or two domains.
    #[must_use]
    pub fn is_exact(&self) -> bool {
        self.worst.first().is_none_or(|worst| worst.hurt == self.at_most)
    }
}

impl fmt::Display for WorstLosses {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { level, count, .. } = self;
        let plural = if *count == 1 { "" } else { "s" };
        write!(f, "{count} {level}{plural} lost: ")?;
        let Some(worst) = self.worst.first() else { return f.write_str("the cluster has fewer") };
        let harm = match self.harm {
            Harm::WithoutQuorum => "without quorum",
            Harm::Dead => "dead",
        };
        write!(f, "at most {} bases {harm}, {worst} at worst", self.at_most)
    }
}

impl PrefixMapping {
    /// Finds the losses of domains that hurt the most and the fewest bases, and the distribution of
    /// all losses.
    ///
    /// For one or two domains, all losses are compared, and the result is exact. For three or more,
    /// the worst loss is searched for in a fixed number of steps. [`WorstLosses::at_most`] limits
    /// how much worse others can be. Whether any loss hurts a base is always exact.
    ///
    /// A replica counts if its service is up, as in a [check](PrefixMapping::check).
    ///
    /// # Examples
    ///
    /// Each host lacks 4 bases, so two hosts have 8 in common. Their loss stops these bases:
    ///
    /// ```
    /// use meta0::questions::WorstOptions;
    #[doc = crate::util::example!(mapping)]
    ///
    /// let losses = mapping.worst_losses(&cluster, &WorstOptions::new(Level::Host, 2));
    /// assert_eq!(losses.worst()[0].hurt(), 8);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn worst_losses(&self, topology: &Topology, options: &WorstOptions) -> WorstLosses {
        let WorstOptions { level, count, harm, examples, .. } = *options;
        let domains = topology.domains(level);
        let domain_of = |service| Unit::new(topology.domain_at(level, service));
        let units = Units { count: domains.len(), unit_of: &domain_of };

        let (ranking, hurt_already) = if count == 1 {
            let losses = SingleLosses::new(self, topology, harm, units);
            (Ranking::of_singles(&losses.hurt_alone, examples), losses.hurt_already)
        } else {
            let exposure = Exposure::new(self, topology, harm, units);
            (rank_losses(&exposure, options), exposure.hurt_already)
        };

        WorstLosses {
            level,
            count,
            harm,
            hurt_already,
            at_most: ranking.at_most,
            worst: with_names(ranking.worst, domains),
            best: with_names(ranking.best, domains),
            distribution: ranking.distribution,
        }
    }
}

/// Ranks the losses of any number of units but 1, with the fastest method that applies.
fn rank_losses(exposure: &Exposure, options: &WorstOptions) -> Ranking {
    let WorstOptions { count, examples, max_steps, .. } = *options;
    if count > exposure.units {
        return Ranking::default();
    }
    if count == 2 {
        return Ranking::of_pairs(exposure, examples);
    }
    match worst_by_counting(exposure, count) {
        Some(worst) => Ranking::of_worst(worst),
        None => search::worst(exposure, count, max_steps),
    }
}

/// The same losses, with the name of its domain in place of each unit.
fn with_names(losses: Vec<UnitsLost>, domains: &[Domain]) -> Vec<DomainsLost> {
    let name_of = |unit: Unit| domains[unit.index()].shared_name();
    losses
        .into_iter()
        .map(|loss| DomainsLost::new(loss.units.into_iter().map(name_of), loss.hurt))
        .collect()
}
