//! The rules of a mapping.

mod caps;
mod error;
mod object;

use std::fmt;
use std::hash::{Hash, Hasher};
use std::num::NonZeroU16;

use serde::{Deserialize, Serialize};

use super::location::{Level, MinDist};
use crate::util::padded;

pub use error::RulesError;

pub(crate) use caps::{CapRule, RuleSet};
pub(crate) use object::{AtMost, LoadLevel, RulesObject};

/// The number of replicas of a base, and the maximum number of them in a domain.
///
/// The maximum for the domains of a level is its *cap*. If several rules apply to a level, the
/// smallest counts:
///
/// - [`Rules::min_dist`]: the cap 1 at the level of the distance;
/// - [`Rules::degradation`] `n`: the cap `(replicas - quorum) / n` at [`Rules::level`];
/// - [`Rules::at_most`]: the cap itself;
/// - [`Rules::spread`]: the *even cap* of each domain, which follows from its fair share.
///
/// The cap of a volume is always 1. Two more rules name parts of a cluster, so its topology has
/// them: [caps of single domains](crate::Topology::with_at_most), and
/// [maximum loads](crate::Service::with_max_load).
///
/// A base is *valid* if it has exactly `replicas` replicas on distinct, known, available services,
/// and no domain has more of them than its cap. All operations and the check use the rules in this
/// sense.
///
/// [`Rules::new`] and the setters reject rules that no base could satisfy. Whether a topology can
/// satisfy them is checked by [`Shares::new`](crate::reports::Shares::new) and every operation.
///
/// Two rules are equal if they have the same effect on every operation. So these are equal: a level
/// and the same level by default, a cap of `replicas` or more and no cap, and two degradations that
/// set the same cap. Getters and error messages can still differ.
///
/// Rules print as one line. With serde, they are an object. Absent keys have their defaults, and
/// unknown keys are an error.
///
/// # Examples
///
/// Three replicas on two sites: with at most two on each, every base is on both.
///
/// ```
/// use meta0::{Level, MinDist, Rules};
///
/// let rules = Rules::new(3)?.min_dist(MinDist::HOST).at_most(Level::Site, 2)?;
/// assert_eq!(Level::ALL.map(|level| rules.cap(level)), [2, 3, 1, 1]);
/// assert_eq!(rules.to_string(), "3 replicas, min_dist 2, level host, at_most site=2");
///
/// let rules = Rules::new(5)?.min_dist(MinDist::HOST).level(Level::Rack).degradation(1)?;
/// assert_eq!((rules.quorum(), rules.cap(Level::Rack)), (3, 2));
/// let json = r#"{"replicas":5,"min_dist":2,"level":"rack","degradation":1,"at_most":{}}"#;
/// assert_eq!(serde_json::to_string(&rules)?, json);
/// assert_eq!(serde_json::from_str::<Rules>(r#"{"at_most": {"host": 3}}"#)?, Rules::new(3)?);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
///
/// Rules can be a constant:
///
/// ```
/// use meta0::{MinDist, Rules};
///
/// const RULES: Rules = match Rules::new(3) {
///     Ok(rules) => rules.min_dist(MinDist::RACK),
///     Err(_) => panic!("a base has replicas"),
/// };
/// assert_eq!(RULES.quorum(), 2);
/// ```
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
#[serde(into = "RulesObject", try_from = "RulesObject")]
pub struct Rules {
    replicas: NonZeroU16,
    min_dist: MinDist,
    level: Option<LoadLevel>,
    degradation: u16,
    at_most: [Option<u16>; 4],
    spread: bool,
}

impl Rules {
    /// Three replicas on different volumes, and no other cap.
    const DEFAULT: Self = Self {
        replicas: const { NonZeroU16::new(3).unwrap() },
        min_dist: MinDist::VOLUME,
        level: None,
        degradation: 0,
        at_most: [None; 4],
        spread: false,
    };

    /// Creates rules for `replicas` replicas of each base on different volumes, with no other cap.
    ///
    /// # Errors
    ///
    /// [`RulesError::NoReplicas`] if `replicas` is 0.
    pub const fn new(replicas: u16) -> Result<Self, RulesError> {
        match NonZeroU16::new(replicas) {
            Some(replicas) => Ok(Self { replicas, ..Self::DEFAULT }),
            None => Err(RulesError::NoReplicas),
        }
    }

    /// Sets the minimum distance between two replicas of a base. Defaults to [`MinDist::VOLUME`].
    #[must_use]
    pub const fn min_dist(mut self, min_dist: MinDist) -> Self {
        self.min_dist = min_dist;
        self
    }

    /// Sets the level whose domains get equal loads, and to which [`Rules::degradation`] applies.
    /// Defaults to the level of the minimum distance.
    ///
    /// Within such a domain, loads are proportional to the [weights](crate::Service::with_weight)
    /// of its services.
    #[must_use]
    pub const fn level(mut self, level: Level) -> Self {
        self.level = Some(LoadLevel::Domains(level));
        self
    }

    /// Divides the replicas among all services in proportion to their
    /// [weights](crate::Service::with_weight), as far as the caps allow. No domains get equal loads.
    ///
    /// This and [`Rules::level`] replace each other. [`Rules::degradation`] then applies to the
    /// level of the minimum distance.
    ///
    /// # Examples
    ///
    /// ```
    /// use meta0::reports::Shares;
    /// use meta0::{Digits, MinDist, Rules, Service, Topology};
    ///
    /// let service = |(name, weight): (&str, u16)| {
    ///     let location = format!("{name}.disk").parse().unwrap();
    ///     Service::new(name, location).with_weight(weight.try_into().unwrap())
    /// };
    /// let topology = Topology::new([("large", 3), ("small", 1)].map(service))?;
    /// let rules = Rules::new(1)?.min_dist(MinDist::HOST).cluster_level();
    /// let shares = Shares::new(&topology, Digits::try_from(1)?, rules)?;
    /// assert!(shares.service_bands().map(|band| band.floor).eq([12, 4]));
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub const fn cluster_level(mut self) -> Self {
        self.level = Some(LoadLevel::Cluster);
        self
    }

    /// Sets whether crowded bases are invalid. Defaults to false.
    ///
    /// The *even cap* of a domain is its [share](crate::reports::Shares) divided by the number of bases,
    /// rounded up. A base is *crowded* if it has more replicas in a domain than this. A bootstrap
    /// crowds no base, so this rule never makes the others unsatisfiable.
    ///
    /// Without this rule, a plan crowds bases only if this saves moves. With it, a rebalance
    /// repairs all crowded bases, and a check reports them as
    /// [`BreachKind::Crowded`](crate::reports::BreachKind).
    #[must_use]
    pub const fn spread(mut self, spread: bool) -> Self {
        self.spread = spread;
        self
    }

    /// Sets how many domains of [`Rules::level`] can fail while every base keeps its quorum.
    /// Defaults to 0.
    ///
    /// # Errors
    ///
    /// [`RulesError::TooMuchDegradation`] if this is more than `replicas - quorum`. The failed
    /// domains could then each have a replica of the same base, and no quorum would be left.
    ///
    /// # Examples
    ///
    /// ```
    /// use meta0::Rules;
    ///
    /// assert!(Rules::new(3)?.degradation(1).is_ok());
    /// assert_eq!(
    ///     Rules::new(3)?.degradation(2).unwrap_err().to_string(),
    ///     "a base with 3 replicas can't survive degradation 2: expected 1 or less"
    /// );
    /// # Ok::<(), meta0::parts::RulesError>(())
    /// ```
    pub const fn degradation(mut self, degradation: u16) -> Result<Self, RulesError> {
        if degradation > self.spare_replicas() {
            return Err(self.too_much_degradation(degradation));
        }
        self.degradation = degradation;
        Ok(self)
    }

    /// Sets the maximum number of replicas of a base in a domain of a level. Defaults to no maximum
    /// at any level.
    ///
    /// A cap of `replicas` or more has no effect, and is the same as none.
    ///
    /// # Errors
    ///
    /// [`RulesError::NoReplicaAllowed`] if `cap` is 0, since no base could satisfy it.
    pub const fn at_most(mut self, level: Level, cap: u16) -> Result<Self, RulesError> {
        if cap == 0 {
            return Err(RulesError::NoReplicaAllowed { level });
        }
        self.at_most[level.index()] = if cap < self.replicas() { Some(cap) } else { None };
        Ok(self)
    }

    /// Changes the number of replicas. A maximum of [`Rules::at_most`] that becomes too large to have an
    /// effect is removed.
    ///
    /// # Errors
    ///
    /// [`RulesError`] if the number is 0, or if it is too small for a quorum with the same
    /// degradation.
    pub const fn with_replicas(self, replicas: u16) -> Result<Self, RulesError> {
        let Some(replicas) = NonZeroU16::new(replicas) else { return Err(RulesError::NoReplicas) };

        let mut at_most = self.at_most;
        let mut level_index = 0;
        while level_index < at_most.len() {
            if let Some(cap) = at_most[level_index]
                && cap >= replicas.get()
            {
                at_most[level_index] = None;
            }
            level_index += 1;
        }

        // The setter checks the degradation against the new number of replicas.
        Self { replicas, at_most, ..self }.degradation(self.degradation)
    }

    /// Adds a cap with which every base keeps its quorum if any `losses` domains of a level fail.
    ///
    /// This is [`Rules::at_most`] with `(replicas - quorum) / losses`. Then `losses` domains have
    /// at most `replicas - quorum` replicas of a base, which leaves a quorum. Rules that guarantee
    /// this already stay the same. Unlike [`Rules::degradation`], this can be set for several
    /// levels, and doesn't depend on the level whose domains get equal loads.
    ///
    /// For one loss, this is the largest cap that works. For several, it can be stricter than
    /// necessary. For example, 7 replicas on 6 sites, with two on one of them, survive the loss of
    /// any 2 sites. But no cap can say that only one site may have two replicas.
    ///
    /// # Errors
    ///
    /// [`RulesError::TooMuchDegradation`] if `losses` is more than `replicas - quorum`. The failed
    /// domains could then each have a replica of the same base, and no quorum would be left.
    ///
    /// # Examples
    ///
    /// ```
    /// use meta0::{Level, Rules};
    ///
    /// let rules = Rules::new(5)?.tolerating(Level::Site, 1)?.tolerating(Level::Host, 2)?;
    /// assert_eq!(rules.to_string(), "5 replicas, min_dist 1, level volume, at_most site=2,host=1");
    /// # Ok::<(), meta0::parts::RulesError>(())
    /// ```
    pub const fn tolerating(self, level: Level, losses: u16) -> Result<Self, RulesError> {
        if self.tolerated(level) >= losses {
            return Ok(self);
        }
        if losses > self.spare_replicas() {
            return Err(self.too_much_degradation(losses));
        }
        self.at_most(level, self.spare_replicas() / losses)
    }

    /// The number of domains of a level that can fail, whichever they are, while every base keeps
    /// its quorum. The rules guarantee this for every mapping that keeps them.
    ///
    /// A mapping can survive more than that, until the next plan.
    /// [`CheckReport::tolerated`](crate::CheckReport::tolerated) returns the number for one
    /// mapping.
    ///
    /// # Examples
    ///
    /// ```
    /// use meta0::{Level, MinDist, Rules};
    ///
    /// let rules = Rules::new(5)?.min_dist(MinDist::HOST).at_most(Level::Site, 2)?;
    /// assert_eq!(Level::ALL.map(|level| rules.tolerated(level)), [1, 1, 2, 2]);
    /// # Ok::<(), meta0::parts::RulesError>(())
    /// ```
    #[must_use]
    pub const fn tolerated(self, level: Level) -> u16 {
        // A domain has no more replicas than the coarser domain around it.
        let mut smallest_cap = self.replicas();
        let mut level_index = 0;
        while level_index <= level.index() {
            let cap = self.cap(Level::ALL[level_index]);
            if cap < smallest_cap {
                smallest_cap = cap;
            }
            level_index += 1;
        }
        self.spare_replicas() / smallest_cap
    }

    /// The wanted number of replicas, at least 1.
    #[must_use]
    pub const fn replicas(self) -> u16 {
        self.replicas.get()
    }

    /// The minimum distance between two replicas of a base.
    #[must_use]
    pub const fn get_min_dist(self) -> MinDist {
        self.min_dist
    }

    /// The level to which the degradation applies. Its domains get equal loads, unless
    /// [`Rules::is_cluster_level`] is true.
    #[must_use]
    pub const fn get_level(self) -> Level {
        match self.level {
            Some(LoadLevel::Domains(level)) => level,
            Some(LoadLevel::Cluster) | None => self.min_dist.level(),
        }
    }

    /// Whether the level was chosen, and doesn't follow from the minimum distance.
    pub(crate) const fn states_level(self) -> bool {
        self.level.is_some()
    }

    /// Whether [`Rules::cluster_level`] is set.
    #[must_use]
    pub const fn is_cluster_level(self) -> bool {
        matches!(self.level, Some(LoadLevel::Cluster))
    }

    /// Whether [`Rules::spread`] is set.
    #[must_use]
    pub const fn is_spread(self) -> bool {
        self.spread
    }

    /// The domains that get equal loads, with the default filled in.
    const fn load_level(self) -> LoadLevel {
        if self.is_cluster_level() {
            LoadLevel::Cluster
        } else {
            LoadLevel::Domains(self.get_level())
        }
    }

    /// The number of domains of the level that can fail.
    #[must_use]
    pub const fn get_degradation(self) -> u16 {
        self.degradation
    }

    /// The cap that [`Rules::at_most`] has set at a level.
    ///
    /// `None` if there is none, or if it was `replicas` or more. Such a cap is no rule, not even
    /// for a base with too many replicas.
    #[must_use]
    pub const fn get_at_most(self, level: Level) -> Option<u16> {
        self.at_most[level.index()]
    }

    /// The number of replicas that a base needs to work: `replicas / 2 + 1`.
    #[must_use]
    pub const fn quorum(self) -> u16 {
        self.replicas() / 2 + 1
    }

    /// The number of replicas that a base can lose while it keeps its quorum.
    const fn spare_replicas(self) -> u16 {
        self.replicas() - self.quorum()
    }

    const fn too_much_degradation(self, degradation: u16) -> RulesError {
        let most = self.spare_replicas();
        RulesError::TooMuchDegradation { degradation, replicas: self.replicas(), most }
    }

    /// The cap that the degradation sets at [`Rules::level`]: `(replicas - quorum) / degradation`,
    /// at least 1. `None` without degradation.
    #[must_use]
    pub const fn degradation_cap(self) -> Option<u16> {
        match self.degradation {
            0 => None,
            degradation => Some(self.spare_replicas() / degradation),
        }
    }

    /// The maximum number of replicas of a base in a domain of a level: the smallest cap that
    /// applies, or `replicas` if there is none. Even caps don't count, since they differ between
    /// domains.
    #[must_use]
    pub const fn cap(self, level: Level) -> u16 {
        let mut smallest_cap = self.replicas();
        let mut rule_index = 0;
        while rule_index < CapRule::ALL.len() {
            if let Some(cap) = self.cap_of(CapRule::ALL[rule_index], level)
                && cap < smallest_cap
            {
                smallest_cap = cap;
            }
            rule_index += 1;
        }
        smallest_cap
    }

    /// The cap that a rule sets at a level.
    pub(crate) const fn cap_of(self, rule: CapRule, level: Level) -> Option<u16> {
        // Levels are compared by index, since their own comparisons are not `const`.
        match rule {
            CapRule::MinDist if level.index() >= self.min_dist.level().index() => Some(1),
            CapRule::Degradation if level.index() == self.get_level().index() => {
                self.degradation_cap()
            }
            CapRule::AtMost => self.get_at_most(level),
            CapRule::MinDist | CapRule::Degradation => None,
        }
    }

    fn effect(self) -> Effect {
        let caps_by_level = |rule| Level::ALL.map(|level| self.cap_of(rule, level));
        Effect {
            replicas: self.replicas(),
            load_level: self.load_level(),
            caps: CapRule::ALL.map(caps_by_level),
            spread: self.spread,
        }
    }
}

/// The values that decide whether two rules are equal.
#[derive(PartialEq, Eq, Hash)]
struct Effect {
    replicas: u16,
    load_level: LoadLevel,
    /// By rule, then by level.
    caps: [[Option<u16>; 4]; CapRule::ALL.len()],
    spread: bool,
}

/// Three replicas on different volumes, and no other cap.
impl Default for Rules {
    fn default() -> Self {
        Self::DEFAULT
    }
}

impl PartialEq for Rules {
    fn eq(&self, other: &Self) -> bool {
        self.effect() == other.effect()
    }
}

impl Eq for Rules {}

impl Hash for Rules {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.effect().hash(state);
    }
}

impl fmt::Display for Rules {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let plural = if self.replicas() == 1 { "" } else { "s" };
        let mut parts = vec![
            format!("{} replica{plural}", self.replicas),
            format!("min_dist {}", self.min_dist),
            format!("level {}", self.load_level()),
        ];
        if self.degradation > 0 {
            parts.push(format!("degradation {}", self.degradation));
        }

        let mut caps = Vec::new();
        for level in Level::ALL {
            if let Some(cap) = self.get_at_most(level) {
                caps.push(format!("{level}={cap}"));
            }
        }
        if !caps.is_empty() {
            parts.push(format!("at_most {}", caps.join(",")));
        }

        if self.spread {
            parts.push("spread".to_owned());
        }
        padded(f, format_args!("{}", parts.join(", ")))
    }
}
