//! The rules of a mapping.

mod caps;
mod error;
mod object;

use std::fmt;
use std::num::NonZeroU16;

use serde::{Deserialize, Serialize};

use super::location::{Level, MinDist};
use crate::util::{Limit, padded};

pub use error::RulesError;

pub(crate) use caps::{CapRule, RuleSet};
pub use object::LoadLevel;
pub(crate) use object::{AtMost, RulesObject};

/// The number of replicas of a base, and the maximum number of them in a domain.
///
/// The maximum for the domains of a level is its *cap*. By default, the replicas of a base are as far
/// apart as the cluster allows: sites, racks and hosts each get the tightest cap that fits.
/// The [rules in force](crate::RulesInForce) have these *default caps*. [`Rules::at_most`] replaces that of a level.
/// The other rules only tighten the caps:
///
/// - [`Rules::min_dist`]: the cap 1 at the level of the distance;
/// - [`Rules::degradation`] `n`: the cap `(replicas - quorum) / n` at [`Rules::level`];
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
/// The [default](Rules::default) states no number of replicas. An operation then takes the number that all
/// bases of its mapping have, or 3 if that is more. If most bases have another number, a plan is an error,
/// and a check takes their number.
///
/// [`Rules::new`] and the setters reject rules that no base could satisfy. Whether a topology can
/// satisfy them is checked by [`Shares::new`](crate::reports::Shares::new) and every operation.
///
/// Rules print as one line. With serde, they are an object. Absent keys have their defaults, and
/// unknown keys are an error.
///
/// # Examples
///
/// A rack may have two of the three replicas. Sites and hosts keep their default caps:
///
/// ```
/// use meta0::{Level, Rules};
///
/// let rules = Rules::new(3)?.at_most(Level::Rack, 2)?;
/// assert_eq!(rules.to_string(), "3 replicas, min_dist 1, level cluster, at_most rack=2");
///
/// let json = r#"{"replicas":3,"min_dist":1,"level":"cluster","degradation":0,"at_most":{"rack":2}}"#;
/// assert_eq!(serde_json::to_string(&rules)?, json);
/// let unstated: Rules = serde_json::from_str(r#"{"at_most": {"rack": 2}}"#)?;
/// assert_eq!((unstated.get_replicas(), unstated.with_replicas(3)?), (None, rules));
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
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(into = "RulesObject", try_from = "RulesObject")]
pub struct Rules {
    replicas: Replicas,
    min_dist: MinDist,
    level: LoadLevel,
    degradation: u16,
    /// `None` for a level that has its default cap.
    at_most: [Option<u16>; 4],
    spread: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Replicas {
    Stated(NonZeroU16),
    /// Nobody has stated a number. This one counts until a mapping shows another.
    Assumed(NonZeroU16),
}

impl Rules {
    /// The levels that have a default cap, the coarsest first.
    pub(crate) const CAPPED_LEVELS: [Level; 3] = [Level::Site, Level::Rack, Level::Host];

    const DEFAULT: Self = Self {
        replicas: Replicas::Assumed(const { NonZeroU16::new(3).unwrap() }),
        min_dist: MinDist::VOLUME,
        level: LoadLevel::Cluster,
        degradation: 0,
        at_most: [None; 4],
        spread: false,
    };

    /// Creates rules for `replicas` replicas of each base, as far apart as the cluster allows, and with
    /// loads that follow the weights.
    ///
    /// # Errors
    ///
    /// [`RulesError`] unless `replicas` is from 1 to 32.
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
        Self::DEFAULT.with_replicas(replicas)
    }

    /// Sets the minimum distance between two replicas of a base. Defaults to [`MinDist::VOLUME`].
    ///
    /// # Examples
    ///
    /// With two racks left, one of them gets two replicas of a base. A minimum distance forbids this:
    ///
    /// ```
    #[doc = crate::util::example!(racks)]
    ///
    /// let cluster = cluster.without_named(["rack3"])?;
    /// let bootstrap = |rules| PrefixMapping::bootstrap(&cluster, Digits::MAX, &BootstrapOptions::new(rules));
    /// assert!(bootstrap(Rules::new(3)?).is_ok());
    /// assert!(bootstrap(Rules::new(3)?.min_dist(MinDist::RACK)).is_err());
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub const fn min_dist(mut self, min_dist: MinDist) -> Self {
        self.min_dist = min_dist;
        self
    }

    /// Sets the level whose domains get equal loads, and to which [`Rules::degradation`] applies.
    /// Defaults to [none](Rules::cluster_level).
    ///
    /// Within such a domain, loads are proportional to the [weights](crate::Service::with_weight)
    /// of its services.
    ///
    /// # Examples
    ///
    /// Of four hosts, `s5` is alone in its rack. It gets a quarter of the 256 single replicas, or
    /// with equal racks a third:
    ///
    /// ```
    #[doc = crate::util::example!(racks)]
    ///
    /// let cluster = cluster.without_named(["s4", "s6"])?;
    /// let digits = Digits::try_from(2)?;
    /// let bootstrap = |rules| PrefixMapping::bootstrap(&cluster, digits, &BootstrapOptions::new(rules));
    /// assert_eq!(bootstrap(Rules::new(1)?)?.managed_bases("s5").count(), 64);
    /// assert_eq!(bootstrap(Rules::new(1)?.level(Level::Rack))?.managed_bases("s5").count(), 86);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub const fn level(mut self, level: Level) -> Self {
        self.level = LoadLevel::Domains(level);
        self
    }

    /// Divides the replicas among all services in proportion to their
    /// [weights](crate::Service::with_weight), as far as the caps allow. No domains get equal loads.
    ///
    /// This is the default, and takes [`Rules::level`] back. [`Rules::degradation`] then applies to
    /// the level of the minimum distance.
    ///
    /// # Examples
    ///
    /// Equal loads on all hosts defeat the weight of `s1`. At this level, it gets 5 of 8 parts:
    ///
    /// ```
    #[doc = crate::util::example!(hosts)]
    ///
    /// let cluster = cluster.with_weight("s1", 5.try_into().unwrap())?;
    /// let digits = Digits::try_from(1)?;
    /// let bootstrap = |rules| PrefixMapping::bootstrap(&cluster, digits, &BootstrapOptions::new(rules));
    /// let by_host = Rules::new(1)?.level(Level::Host);
    /// assert_eq!(bootstrap(by_host)?.managed_bases("s1").count(), 4);
    /// assert_eq!(bootstrap(by_host.cluster_level())?.managed_bases("s1").count(), 10);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub const fn cluster_level(mut self) -> Self {
        self.level = LoadLevel::Cluster;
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
    /// A rack may have two replicas. But three equal racks have the even cap 1, so two replicas in
    /// `rack1` become invalid:
    ///
    /// ```
    #[doc = crate::util::example!(racks)]
    ///
    /// let mapping = PrefixMapping::from_json(r#"{"0000": ["s1", "s2", "s3"]}"#, Digits::try_from(0)?)?;
    /// let is_valid = |rules| mapping.check(&cluster, &CheckOptions::new(rules)).is_valid();
    /// let rules = Rules::new(3)?.at_most(Level::Rack, 2)?;
    /// assert!(is_valid(rules));
    /// assert!(!is_valid(rules.spread(true)));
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
    /// assert_eq!(rules.stated_cap(Level::Rack), 5);
    /// assert_eq!(rules.degradation(1)?.stated_cap(Level::Rack), 2);
    /// assert_eq!(rules.degradation(2)?.stated_cap(Level::Rack), 1);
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

    /// States the maximum number of replicas of a base in a domain of a level. It replaces the
    /// [default cap](Rules::in_force) of this level, whether it is tighter or looser.
    ///
    /// A cap of `replicas` or more means that the level has none.
    ///
    /// # Errors
    ///
    /// [`RulesError::NoReplicaAllowed`] if `cap` is 0, since no base could satisfy it.
    ///
    /// # Examples
    ///
    /// Two replicas of a base are in `rack1`. This is valid only if a rack may have two:
    ///
    /// ```
    #[doc = crate::util::example!(racks)]
    ///
    /// let mapping = PrefixMapping::from_json(r#"{"0000": ["s1", "s2", "s3"]}"#, Digits::try_from(0)?)?;
    /// let is_valid = |rules| mapping.check(&cluster, &CheckOptions::new(rules)).is_valid();
    /// assert!(!is_valid(Rules::new(3)?));
    /// assert!(is_valid(Rules::new(3)?.at_most(Level::Rack, 2)?));
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub const fn at_most(self, level: Level, cap: u16) -> Result<Self, RulesError> {
        if cap == 0 {
            return Err(RulesError::NoReplicaAllowed { level });
        }
        Ok(self.with_cap(level, cap))
    }

    /// [`Rules::at_most`] for a cap above 0.
    pub(crate) const fn with_cap(mut self, level: Level, cap: u16) -> Self {
        debug_assert!(cap > 0);
        self.at_most[level.index()] = Some(cap);
        self
    }

    /// Takes [`Rules::at_most`] back for a level, which then has its [default cap](Rules::in_force).
    ///
    /// # Examples
    ///
    /// ```
    /// use meta0::{Level, Rules};
    ///
    /// let loose = Rules::new(3)?.at_most(Level::Rack, 2)?;
    /// assert_eq!(loose.default_cap(Level::Rack), Rules::new(3)?);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub const fn default_cap(mut self, level: Level) -> Self {
        self.at_most[level.index()] = None;
        self
    }

    /// The same rules, in which a level without a stated cap has none.
    pub(crate) fn without_default_caps(self) -> Self {
        let state = |rules: Self, level| {
            rules.with_cap(level, self.get_at_most(level).unwrap_or(self.replicas()))
        };
        Self::CAPPED_LEVELS.into_iter().fold(self, state)
    }

    /// States the number of replicas. The stated caps keep their numbers.
    ///
    /// # Errors
    ///
    /// [`RulesError`] if `replicas` is 0, or too small for the degradation.
    ///
    /// # Examples
    ///
    /// The cap 3 doesn't limit three replicas, but it limits five:
    ///
    /// ```
    /// use meta0::{Level, Rules};
    ///
    /// let rules = Rules::new(3)?.at_most(Level::Site, 3)?.with_replicas(5)?;
    /// assert_eq!((rules.replicas(), rules.stated_cap(Level::Site)), (5, 3));
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub const fn with_replicas(self, replicas: u16) -> Result<Self, RulesError> {
        let Some(replicas) = NonZeroU16::new(replicas) else { return Err(RulesError::NoReplicas) };
        if Limit::Replicas.check(replicas.get() as usize).is_err() {
            return Err(RulesError::TooManyReplicas);
        }
        // The setter checks the degradation against the new number of replicas.
        Self { replicas: Replicas::Stated(replicas), ..self }.degradation(self.degradation)
    }

    /// The same rules with another assumed number of replicas, unless they state one.
    pub(crate) fn assuming(self, replicas: u16) -> Result<Self, RulesError> {
        let Replicas::Assumed(_) = self.replicas else { return Ok(self) };
        let rules = self.with_replicas(replicas)?;
        Ok(Self { replicas: Replicas::Assumed(rules.count()), ..rules })
    }

    /// The same rules for any mapping: they state their number of replicas.
    pub(crate) const fn pinned(self) -> Self {
        Self { replicas: Replicas::Stated(self.count()), ..self }
    }

    const fn count(self) -> NonZeroU16 {
        let (Replicas::Stated(count) | Replicas::Assumed(count)) = self.replicas;
        count
    }

    /// States a cap with which every base keeps its quorum if any `losses` domains of a level fail, unless
    /// the stated caps guarantee this. It replaces the default cap, which can be tighter.
    #[cfg(feature = "review")]
    pub(crate) const fn tolerating(self, level: Level, losses: u16) -> Result<Self, RulesError> {
        if self.tolerated(level) >= losses {
            return Ok(self);
        }
        if losses > self.spare_replicas() {
            return Err(self.too_much_degradation(losses));
        }
        self.at_most(level, self.spare_replicas() / losses)
    }

    /// The number of domains of a level whose loss the stated caps make harmless.
    pub(crate) const fn tolerated(self, level: Level) -> u16 {
        self.spare_replicas() / self.most_in(level)
    }

    /// The most replicas of a base that a domain can have: no more than the domains around it.
    pub(crate) const fn most_in(self, level: Level) -> u16 {
        let mut smallest_cap = self.replicas();
        let mut level_index = 0;
        while level_index <= level.index() {
            let cap = self.stated_cap(Level::ALL[level_index]);
            if cap < smallest_cap {
                smallest_cap = cap;
            }
            level_index += 1;
        }
        smallest_cap
    }

    /// The [wanted number](Rules::new) of replicas, at least 1. If none is stated, it is 3, or the number
    /// that a `Setup` has found in its mapping.
    #[must_use]
    pub const fn replicas(self) -> u16 {
        self.count().get()
    }

    /// The stated number of replicas. `None` if the mapping decides.
    #[must_use]
    pub const fn get_replicas(self) -> Option<u16> {
        if matches!(self.replicas, Replicas::Stated(_)) { Some(self.replicas()) } else { None }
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
            LoadLevel::Domains(level) => level,
            LoadLevel::Cluster => self.min_dist.level(),
        }
    }

    /// Whether [`Rules::cluster_level`] is set.
    #[must_use]
    pub const fn is_cluster_level(self) -> bool {
        matches!(self.level, LoadLevel::Cluster)
    }

    /// Whether [`Rules::spread`] is set.
    #[must_use]
    pub const fn is_spread(self) -> bool {
        self.spread
    }

    /// The number of domains of the level that [can fail](Rules::degradation).
    #[must_use]
    pub const fn get_degradation(self) -> u16 {
        self.degradation
    }

    /// The cap that [`Rules::at_most`] has stated for a level. `None` if the level has its default cap.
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

    /// The smallest cap that the stated rules set for a level, or `replicas` if they set none. A default
    /// cap can be tighter: [`RulesInForce::cap`](crate::RulesInForce::cap) has the one that applies.
    ///
    /// # Examples
    ///
    /// Of two rules for hosts, the stricter one counts. No stated rule limits a site:
    ///
    /// ```
    /// use meta0::{Level, MinDist, Rules};
    ///
    /// let rules = Rules::new(3)?.at_most(Level::Host, 2)?;
    /// assert_eq!(rules.stated_cap(Level::Host), 2);
    /// assert_eq!(rules.min_dist(MinDist::HOST).stated_cap(Level::Host), 1);
    /// assert_eq!(rules.stated_cap(Level::Site), 3);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub const fn stated_cap(self, level: Level) -> u16 {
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
            // A cap of all replicas is no rule, not even for a base with too many.
            CapRule::AtMost => match self.get_at_most(level) {
                Some(cap) if cap < self.replicas() => Some(cap),
                _ => None,
            },
            CapRule::MinDist | CapRule::Degradation => None,
        }
    }
}

/// The replicas of the mapping, or else three, as far apart as the cluster allows.
impl Default for Rules {
    fn default() -> Self {
        Self::DEFAULT
    }
}

impl fmt::Display for Rules {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let plural = if self.replicas() == 1 { "" } else { "s" };
        let mut parts = vec![
            format!("{} replica{plural}", self.replicas()),
            format!("min_dist {}", self.min_dist),
            format!("level {}", self.level),
        ];
        if self.degradation > 0 {
            parts.push(format!("degradation {}", self.degradation));
        }

        let at_most = AtMost::from(self.at_most);
        if !at_most.is_empty() {
            parts.push(format!("at_most {at_most}"));
        }
        if self.spread {
            parts.push("spread".to_owned());
        }
        padded(f, format_args!("{}", parts.join(", ")))
    }
}
