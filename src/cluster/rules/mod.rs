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
/// # Ok::<(), meta0::AnyError>(())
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
    ///
    /// # Examples
    ///
    /// With 2 replicas of 16 bases, each of four hosts gets 8 replicas:
    ///
    /// ```
    #[doc = crate::util::example!(hosts)]
    ///
    /// let options = BootstrapOptions::new(Rules::new(2)?);
    /// let mapping = PrefixMapping::bootstrap(&cluster, Digits::try_from(1)?, &options)?;
    /// assert_eq!(mapping.managed_bases("s1").count(), 8);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub const fn new(replicas: u16) -> Result<Self, RulesError> {
        match NonZeroU16::new(replicas) {
            Some(replicas) => Ok(Self { replicas, ..Self::DEFAULT }),
            None => Err(RulesError::NoReplicas),
        }
    }

    /// Sets the minimum distance between two replicas of a base. Defaults to [`MinDist::VOLUME`].
    ///
    /// # Examples
    ///
    /// Two replicas in `rack1` are valid by default, but not if replicas need different racks:
    ///
    /// ```
    #[doc = crate::util::example!(racks)]
    ///
    /// let mapping = PrefixMapping::from_json(r#"{"0000": ["s1", "s2", "s3"]}"#, Digits::try_from(0)?)?;
    /// let is_valid = |rules| mapping.check(&cluster, &CheckOptions::new(rules)).is_valid();
    /// assert!(is_valid(Rules::new(3)?));
    /// assert!(!is_valid(Rules::new(3)?.min_dist(MinDist::RACK)));
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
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
    ///
    /// # Examples
    ///
    /// Of four hosts, `s5` is alone in its rack. It gets a quarter of the 48 replicas, or with
    /// equal racks a third:
    ///
    /// ```
    #[doc = crate::util::example!(racks)]
    ///
    /// let cluster = cluster.without_named(["s4", "s6"])?;
    /// let digits = Digits::try_from(1)?;
    /// let bootstrap = |rules| PrefixMapping::bootstrap(&cluster, digits, &BootstrapOptions::new(rules));
    /// assert_eq!(bootstrap(Rules::new(3)?)?.managed_bases("s5").count(), 12);
    /// assert_eq!(bootstrap(Rules::new(3)?.level(Level::Rack))?.managed_bases("s5").count(), 16);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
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
    /// By default, all volumes get equal loads. At this level, `s1` gets 5 of 8 parts for its
    /// weight:
    ///
    /// ```
    #[doc = crate::util::example!(hosts)]
    ///
    /// let cluster = cluster.with_weight("s1", 5.try_into().unwrap())?;
    /// let digits = Digits::try_from(1)?;
    /// let bootstrap = |rules| PrefixMapping::bootstrap(&cluster, digits, &BootstrapOptions::new(rules));
    /// assert_eq!(bootstrap(Rules::new(1)?)?.managed_bases("s1").count(), 4);
    /// assert_eq!(bootstrap(Rules::new(1)?.cluster_level())?.managed_bases("s1").count(), 10);
    /// # Ok::<(), meta0::AnyError>(())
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
    ///
    /// # Examples
    ///
    /// Three equal racks have the even cap 1, so two replicas in `rack1` become invalid:
    ///
    /// ```
    #[doc = crate::util::example!(racks)]
    ///
    /// let mapping = PrefixMapping::from_json(r#"{"0000": ["s1", "s2", "s3"]}"#, Digits::try_from(0)?)?;
    /// let is_valid = |rules| mapping.check(&cluster, &CheckOptions::new(rules)).is_valid();
    /// assert!(is_valid(Rules::new(3)?));
    /// assert!(!is_valid(Rules::new(3)?.spread(true)));
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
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
    /// A base with 5 replicas can spare 2. So one rack may have 2 of them, or each of two racks 1:
    ///
    /// ```
    /// use meta0::{Level, Rules};
    ///
    /// let rules = Rules::new(5)?.level(Level::Rack);
    /// assert_eq!(rules.cap(Level::Rack), 5);
    /// assert_eq!(rules.degradation(1)?.cap(Level::Rack), 2);
    /// assert_eq!(rules.degradation(2)?.cap(Level::Rack), 1);
    /// assert!(rules.degradation(3).is_err());
    /// # Ok::<(), meta0::AnyError>(())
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
    ///
    /// # Examples
    ///
    /// Both replicas of a base are in `rack1`. This is valid until a rack may have only one:
    ///
    /// ```
    #[doc = crate::util::example!(racks)]
    ///
    /// let mapping = PrefixMapping::from_json(r#"{"0000": ["s1", "s2"]}"#, Digits::try_from(0)?)?;
    /// let is_valid = |rules| mapping.check(&cluster, &CheckOptions::new(rules)).is_valid();
    /// assert!(is_valid(Rules::new(2)?));
    /// assert!(!is_valid(Rules::new(2)?.at_most(Level::Rack, 1)?));
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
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
    ///
    /// # Examples
    ///
    /// The cap of a site stays with more replicas, and goes if one site may have all of them:
    ///
    /// ```
    /// use meta0::{Level, Rules};
    ///
    /// let rules = Rules::new(3)?.at_most(Level::Site, 2)?;
    /// assert_eq!(rules.with_replicas(5)?, Rules::new(5)?.at_most(Level::Site, 2)?);
    /// assert_eq!(rules.with_replicas(2)?, Rules::new(2)?);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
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
    /// A base with 5 replicas can spare 2. So it survives a site with 2 of them, and two hosts with
    /// 1 each:
    ///
    /// ```
    /// use meta0::{Level, Rules};
    ///
    /// let rules = Rules::new(5)?;
    /// assert_eq!((rules.cap(Level::Site), rules.cap(Level::Host)), (5, 5));
    ///
    /// let rules = rules.tolerating(Level::Site, 1)?.tolerating(Level::Host, 2)?;
    /// assert_eq!((rules.cap(Level::Site), rules.cap(Level::Host)), (2, 1));
    /// # Ok::<(), meta0::AnyError>(())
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
    /// A base with 5 replicas can spare 2: those of one site, or those of two hosts:
    ///
    /// ```
    /// use meta0::{Level, MinDist, Rules};
    ///
    /// let rules = Rules::new(5)?.min_dist(MinDist::HOST).at_most(Level::Site, 2)?;
    /// assert_eq!(rules.tolerated(Level::Site), 1);
    /// assert_eq!(rules.tolerated(Level::Host), 2);
    /// # Ok::<(), meta0::AnyError>(())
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

    /// The [wanted number](Rules::new) of replicas, at least 1.
    #[must_use]
    pub const fn replicas(self) -> u16 {
        self.replicas.get()
    }

    /// The [minimum distance](Rules::min_dist) between two replicas of a base.
    #[must_use]
    pub const fn get_min_dist(self) -> MinDist {
        self.min_dist
    }

    /// The [level](Rules::level) to which the degradation applies. Its domains get equal loads, unless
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

    /// The number of domains of the level that [can fail](Rules::degradation).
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
    ///
    /// # Examples
    ///
    /// A fourth replica raises the quorum, so only a fifth lets a further replica fail:
    ///
    /// ```
    /// use meta0::Rules;
    ///
    /// assert_eq!(Rules::new(3)?.quorum(), 2);
    /// assert_eq!(Rules::new(4)?.quorum(), 3);
    /// assert_eq!(Rules::new(5)?.quorum(), 3);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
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
    ///
    /// # Examples
    ///
    /// A base with 7 replicas can spare 3. Two failed domains must not have more together:
    ///
    /// ```
    /// use meta0::Rules;
    ///
    /// let rules = Rules::new(7)?;
    /// assert_eq!(rules.degradation_cap(), None);
    /// assert_eq!(rules.degradation(1)?.degradation_cap(), Some(3));
    /// assert_eq!(rules.degradation(2)?.degradation_cap(), Some(1));
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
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
    ///
    /// # Examples
    ///
    /// Of two rules for hosts, the stricter one counts. No rule limits a site:
    ///
    /// ```
    /// use meta0::{Level, MinDist, Rules};
    ///
    /// let rules = Rules::new(3)?.at_most(Level::Host, 2)?;
    /// assert_eq!(rules.cap(Level::Host), 2);
    /// assert_eq!(rules.min_dist(MinDist::HOST).cap(Level::Host), 1);
    /// assert_eq!(rules.cap(Level::Site), 3);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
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
