//! Breaches: the ways in which a base can break the rules.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::cluster::{Base, Level, MinDist};
use crate::util::{Listed, Shown, WordError, read_word};

/// A kind of problem that a base can have.
///
/// Prints, and reads and writes with serde, as its name in reports, such as `missing` or
/// `too_close`. [`CheckReport::count`](crate::CheckReport::count) counts breaches by kind.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum BreachKind {
    /// The base has replicas, but none on a service that is up. There is nothing to copy from.
    Dead,
    /// The base has replicas, but too few on services that are up. Nothing can be written to it.
    /// Dead bases count here too.
    WithoutQuorum,
    /// The base has no replica.
    Missing,
    /// The base has fewer replicas than wanted, but at least one.
    Short,
    /// The base has more replicas than wanted.
    Excess,
    /// The base names one service more than once, by address and by ID.
    Duplicate,
    /// The replica is on a service that the topology lacks.
    Unknown,
    /// The replica is on a service that is down, or has a score of 0 or less.
    Unavailable,
    /// Two replicas of the base are closer than the minimum distance.
    TooClose,
    /// A domain has more replicas of the base than the degradation allows.
    Degradation,
    /// A domain has more replicas of the base than [`Rules::at_most`] or [`Rules::spread`] allows.
    ///
    /// [`Rules::at_most`]: crate::Rules::at_most
    /// [`Rules::spread`]: crate::Rules::spread
    Crowded,
}

impl BreachKind {
    /// All kinds, in the order of reports.
    pub const ALL: [Self; 11] = [
        Self::Dead,
        Self::WithoutQuorum,
        Self::Missing,
        Self::Short,
        Self::Excess,
        Self::Duplicate,
        Self::Unknown,
        Self::Unavailable,
        Self::TooClose,
        Self::Degradation,
        Self::Crowded,
    ];

    /// The name of the kind in reports, such as `too_close`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Dead => "dead",
            Self::WithoutQuorum => "without_quorum",
            Self::Missing => "missing",
            Self::Short => "short",
            Self::Excess => "excess",
            Self::Duplicate => "duplicate",
            Self::Unknown => "unknown",
            Self::Unavailable => "unavailable",
            Self::TooClose => "too_close",
            Self::Degradation => "degradation",
            Self::Crowded => "crowded",
        }
    }

    /// Whether breaches of this kind are counted in replicas. All others are counted in bases.
    #[must_use]
    pub const fn is_per_replica(self) -> bool {
        matches!(self, Self::Unknown | Self::Unavailable)
    }
}

impl fmt::Display for BreachKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

impl FromStr for BreachKind {
    type Err = WordError;

    fn from_str(text: &str) -> Result<Self, WordError> {
        read_word(text, &Self::ALL)
    }
}

/// A rule that a base breaks, and the services that cause it.
///
/// Prints as a sentence. Serializes as an object with `base` (its 4-digit prefix), `kind`, the
/// fields of the [`BrokenRule`], and `services`.
///
/// # Examples
///
/// ```
/// use meta0::reports::{BreachKind, BrokenRule};
/// use meta0::{CheckOptions, Digits, Level, PrefixMapping, Rules, Service, Topology};
///
/// let services = ["a", "b", "c"].map(|name| Service::new(name, "paris.r.h.d".parse().unwrap()));
/// let topology = Topology::new(services)?.with(Service::new("d", "rome.r.h.d".parse()?))?;
/// let mut mapping = PrefixMapping::new(Digits::try_from(1)?);
/// mapping.assign_services(mapping.digits().base(10).unwrap(), ["a", "d"])?;
///
/// let rules = Rules::new(2)?.at_most(Level::Site, 1)?;
/// let base = mapping.digits().base(7).unwrap();
/// mapping.assign_services(base, ["a", "b"])?;
/// let report = mapping.check(&topology, &CheckOptions::new(rules));
/// let breach = &report.examples(BreachKind::Crowded)[0];
/// assert_eq!(breach.base(), base);
/// let BrokenRule::Crowded(over) = breach.rule() else { panic!("another rule") };
/// assert_eq!((over.level, &*over.domain, over.cap), (Level::Site, "paris", 1));
/// assert_eq!(
///     serde_json::to_string(breach)?,
///     r#"{"base":"7000","kind":"crowded","level":"site","domain":"paris","cap":1,"services":["a","b"]}"#
/// );
/// # Ok::<(), meta0::AnyError>(())
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Breach {
    base: Base,
    #[serde(flatten)]
    rule: BrokenRule,
    services: Vec<String>,
}

/// A rule that a base breaks, with the numbers that show why.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
#[non_exhaustive]
pub enum BrokenRule {
    /// The base has replicas, but none on a service that is up.
    Dead,
    /// The base has too few replicas on services that are up.
    WithoutQuorum {
        /// The number of services that the mapping names for the base.
        replicas: usize,
        /// The number of them that must be up: `replicas / 2 + 1`.
        quorum: usize,
    },
    /// The base has no replica.
    Missing,
    /// The base has fewer replicas than wanted.
    Short {
        /// The number of replicas that the rules want.
        wanted: u16,
    },
    /// The base has more replicas than wanted.
    Excess {
        /// The number of replicas that the rules want.
        wanted: u16,
    },
    /// The base names a service more than once.
    Duplicate,
    /// The base is on a service that the topology lacks.
    Unknown,
    /// The base is on an unavailable service.
    Unavailable,
    /// Two replicas of the base are too close.
    TooClose {
        /// The distance of the two closest replicas, 0 if they are on one volume.
        distance: u8,
        /// The minimum distance that the rules want.
        min_dist: MinDist,
    },
    /// A domain has more replicas of the base than the degradation allows.
    Degradation(OverCap),
    /// A domain has more replicas of the base than [`Rules::at_most`] or [`Rules::spread`] allows.
    ///
    /// [`Rules::at_most`]: crate::Rules::at_most
    /// [`Rules::spread`]: crate::Rules::spread
    Crowded(OverCap),
}

/// A domain with more replicas of a base than its cap.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct OverCap {
    /// The level of the domain.
    pub level: Level,
    /// The name of the domain, as in [`Domain::name`](crate::Domain::name).
    pub domain: String,
    /// The maximum number of replicas of a base that the rule allows in the domain.
    pub cap: u16,
}

impl BrokenRule {
    /// The domain with too many replicas, if the rule is a cap.
    #[must_use]
    pub const fn over_cap(&self) -> Option<&OverCap> {
        match self {
            Self::Degradation(over) | Self::Crowded(over) => Some(over),
            Self::Dead
            | Self::WithoutQuorum { .. }
            | Self::Missing
            | Self::Short { .. }
            | Self::Excess { .. }
            | Self::Duplicate
            | Self::Unknown
            | Self::Unavailable
            | Self::TooClose { .. } => None,
        }
    }

    const fn kind(&self) -> BreachKind {
        match self {
            Self::Dead => BreachKind::Dead,
            Self::WithoutQuorum { .. } => BreachKind::WithoutQuorum,
            Self::Missing => BreachKind::Missing,
            Self::Short { .. } => BreachKind::Short,
            Self::Excess { .. } => BreachKind::Excess,
            Self::Duplicate => BreachKind::Duplicate,
            Self::Unknown => BreachKind::Unknown,
            Self::Unavailable => BreachKind::Unavailable,
            Self::TooClose { .. } => BreachKind::TooClose,
            Self::Degradation(_) => BreachKind::Degradation,
            Self::Crowded(_) => BreachKind::Crowded,
        }
    }
}

impl Breach {
    pub(super) const fn new(base: Base, services: Vec<String>, rule: BrokenRule) -> Self {
        Self { base, rule, services }
    }

    /// The kind of breach.
    #[must_use]
    pub const fn kind(&self) -> BreachKind {
        self.rule.kind()
    }

    /// The rule, with the numbers that show why it is broken.
    #[must_use]
    pub const fn rule(&self) -> &BrokenRule {
        &self.rule
    }

    /// The base.
    #[must_use]
    pub const fn base(&self) -> Base {
        self.base
    }

    /// The services that cause the breach: their addresses, or their names in the mapping if they
    /// are unknown.
    ///
    /// | kind | services |
    /// |---|---|
    /// | dead | all services of the base |
    /// | `without_quorum` | those that are not up |
    /// | missing | none |
    /// | short, excess | all services of the base |
    /// | duplicate | those that the base names more than once |
    /// | unknown, unavailable | the service of the replica |
    /// | `too_close` | the two closest |
    /// | degradation | those in the domain that has the most replicas of the base |
    /// | crowded | those in the domain that is fullest in proportion to its cap |
    #[must_use]
    pub fn services(&self) -> &[String] {
        &self.services
    }
}

impl fmt::Display for Breach {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "base {} ", self.base.first_prefix())?;
        let count = self.services.len();
        let services = Listed(&self.services);
        let are = if count == 1 { "is" } else { "are" };
        match &self.rule {
            BrokenRule::Dead => write!(f, "has no replica up: it is on {services}"),
            BrokenRule::WithoutQuorum { replicas, quorum } => {
                // The breach lists the services that are not up.
                let up = replicas - count;
                write!(f, "has {up} of {replicas} replicas up and needs {quorum}: ")?;
                write!(f, "{services} {are} not up")
            }
            BrokenRule::Missing => f.write_str("has no replica"),
            BrokenRule::Short { wanted } => {
                write!(f, "has {count} of {wanted} replicas, on {services}")
            }
            BrokenRule::Excess { wanted } => {
                write!(f, "has {count} replicas instead of {wanted}, on {services}")
            }
            BrokenRule::Duplicate => write!(f, "names {services} more than once"),
            BrokenRule::Unknown => {
                write!(f, "is on {services}, which is not in the list of services")
            }
            BrokenRule::Unavailable => write!(f, "is on {services}, which is unavailable"),
            BrokenRule::TooClose { distance, .. } => {
                // The distance counts levels from the finest one: 0 is a shared volume.
                let level = Level::ALL.iter().rev().nth((*distance).into());
                let shared = level.map_or_else(|| "cluster".to_owned(), Level::to_string);
                write!(f, "has 2 replicas in one {shared}, on {services}")
            }
            BrokenRule::Degradation(OverCap { level, domain, cap })
            | BrokenRule::Crowded(OverCap { level, domain, cap }) => {
                write!(f, "has {count} replicas ")?;
                match &**domain {
                    "-" => write!(f, "on services without a {level}")?,
                    name => write!(f, "in {level} {}", Shown(name))?,
                }
                write!(f, ", at most {cap} allowed, on {services}")
            }
        }
    }
}

const KINDS: usize = BreachKind::ALL.len();

/// The number of breaches of each kind that one base has.
pub(super) type BaseBreaches = [u8; KINDS];

/// The number of breaches of each kind, and the first examples.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(super) struct Breaches {
    counts: [u64; KINDS],
    examples: [Vec<Breach>; KINDS],
    /// The maximum number of examples of each kind.
    max_examples: usize,
}

impl Breaches {
    pub(super) fn new(max_examples: usize) -> Self {
        Self { max_examples, ..Self::default() }
    }

    /// Counts a breach, and keeps it as an example if there are fewer than wanted.
    pub(super) fn add(&mut self, kind: BreachKind, breach: impl FnOnce() -> Breach) {
        self.counts[kind as usize] += 1;
        let examples = &mut self.examples[kind as usize];
        if examples.len() < self.max_examples {
            examples.push(breach());
        }
    }

    /// Counts the breaches of `bases` bases that have `counts` each. No more examples of them are
    /// needed.
    pub(super) fn add_counts(&mut self, counts: BaseBreaches, bases: u32) {
        for (total, per_base) in self.counts.iter_mut().zip(counts) {
            *total += u64::from(per_base) * u64::from(bases);
        }
    }

    /// The number of breaches of each kind since `before`. `None` if more examples of one of these
    /// kinds are needed, or if a number is too large.
    pub(super) fn counts_since(&self, before: &[u64; KINDS]) -> Option<BaseBreaches> {
        let mut counts = BaseBreaches::default();
        for (kind, count) in counts.iter_mut().enumerate() {
            let added = self.counts[kind] - before[kind];
            let needs_examples = self.examples[kind].len() < self.max_examples;
            if added > 0 && needs_examples {
                return None;
            }
            *count = added.try_into().ok()?;
        }
        Some(counts)
    }

    pub(super) const fn counts(&self) -> [u64; KINDS] {
        self.counts
    }

    pub(super) const fn count(&self, kind: BreachKind) -> u64 {
        self.counts[kind as usize]
    }

    pub(super) fn examples(&self, kind: BreachKind) -> &[Breach] {
        &self.examples[kind as usize]
    }

    pub(super) fn is_empty(&self) -> bool {
        self.counts == [0; KINDS]
    }
}
