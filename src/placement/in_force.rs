//! The rules that are in force on a cluster: the stated ones, and the default caps.

use std::fmt;

use serde::Serialize;

use super::default_caps::{Fixed, default_caps};
use crate::cluster::{AtMost, Digits, Level, Rules, RulesObject, Topology};
use crate::util::padded;

/// The rules that an operation applies to a cluster. Each level has its stated cap, or else its
/// *default cap*.
///
/// The *bare* cluster has no maximum loads, holds or put locks. Of the caps under which all replicas
/// fit there, the default caps guarantee the most survived losses: of sites first, then of racks, then
/// of hosts. Among these, hosts get the smallest cap, then racks, then sites. With three replicas, a
/// level with three or more domains gets the cap 1, one with two gets 2, and one with a single domain
/// gets 3, which means none. A level that divides no domain follows a cap that is stated above it.
///
/// Maximum loads, holds and put locks can leave too little room under these [bare caps](Self::bare_cap).
/// The [caps](Self::cap) are then looser, but only the replicas that lack room exceed the bare caps: a
/// domain whose [share](crate::reports::Shares) is within its bare cap keeps this cap. A domain whose share
/// is above it has this cap as its *floor*, which every base has to reach there.
///
/// [`Rules::in_force`] makes them, and [`Plan::rules`](crate::Plan::rules) and
/// [`CheckReport::rules`](crate::CheckReport::rules) have them. They print and serialize as
/// [`RulesInForce::to_rules`], with the `bare_caps` that are tighter.
///
/// # Examples
///
/// The two hosts of `rack3` can take only 14 of 16 bases, so 2 bases need another rack twice:
///
/// ```
#[doc = crate::util::example!(racks)]
///
/// let limit = 7.try_into().ok();
/// let limited = cluster.services().iter().cloned().map(|service| match service.address() {
///     "s5" | "s6" => service.with_max_load(limit),
///     _ => service,
/// });
/// let rules = Rules::new(3)?.in_force(&Topology::new(limited)?, Digits::try_from(1)?);
/// assert_eq!((rules.bare_cap(Level::Rack), rules.cap(Level::Rack)), (1, 2));
/// # Ok::<(), meta0::AnyError>(())
/// ```
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize)]
#[serde(into = "RulesObject")]
pub struct RulesInForce {
    /// They state the cap of each level.
    rules: Rules,
    /// By level: the bare cap, if it is tighter.
    bare_caps: [Option<u16>; 4],
    /// Whether the bare caps bind as floors and caps of single domains. Otherwise only the shares keep them.
    has_floors: bool,
}

impl Rules {
    /// The rules that are in force on a cluster. Only available services count, within their maximum
    /// loads. If no caps fit, the levels get none.
    ///
    /// This method knows no mapping, and so no held loads:
    /// [`PrefixMapping::rules_in_force`](crate::PrefixMapping::rules_in_force) does.
    ///
    /// # Examples
    ///
    /// One site has three racks. Without one of them, a rack needs two replicas of a base:
    ///
    /// ```
    #[doc = crate::util::example!(racks)]
    ///
    /// let rules = Rules::new(3)?;
    /// let caps = |cluster| Level::ALL.map(|level| rules.in_force(cluster, Digits::MAX).cap(level));
    /// assert_eq!(caps(&cluster), [3, 1, 1, 1]);
    /// assert_eq!(caps(&cluster.with_down_named(["rack3"])?), [3, 2, 1, 1]);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn in_force(self, topology: &Topology, digits: Digits) -> RulesInForce {
        RulesInForce::new(self, topology, digits, &Fixed::default())
    }
}

impl RulesInForce {
    /// The rules in force if some services get no replicas.
    pub(crate) fn new(rules: Rules, topology: &Topology, digits: Digits, fixed: &Fixed) -> Self {
        let (rules, bare_caps) = default_caps(rules, topology, digits, fixed);
        Self::stated(rules).with_bare_caps(bare_caps)
    }

    /// The tightest default caps that `fits` accepts, with the same bare caps. `given` are the rules from
    /// which these are derived.
    pub(crate) fn loosened(
        self,
        given: Rules,
        topology: &Topology,
        fits: impl Fn(Self) -> bool,
    ) -> Self {
        let bare_caps = Level::ALL.map(|level| Some(self.bare_cap(level)));
        let in_force = |rules| Self::stated(rules).with_bare_caps(bare_caps);
        in_force(given.with_following_caps(topology).tightest(|rules| fits(in_force(rules))))
    }

    /// Rules of which nothing is derived, such as those of a stored plan: a level without a cap has none.
    pub(crate) fn stated(rules: Rules) -> Self {
        Self {
            rules: rules.without_default_caps().pinned(),
            bare_caps: [None; 4],
            has_floors: false,
        }
    }

    /// Sets the bare caps, as far as they are tighter than the caps. They bind as floors.
    pub(crate) fn with_bare_caps(mut self, mut caps: [Option<u16>; 4]) -> Self {
        for level in Level::ALL {
            caps[level.index()].take_if(|cap| *cap >= self.rules.most_in(level));
        }
        self.bare_caps = caps;
        self.has_floors = self.is_loosened();
        self
    }

    /// The same rules, if only the shares keep the bare caps.
    pub(crate) const fn without_floors(self) -> Self {
        Self { has_floors: false, ..self }
    }

    pub(crate) const fn has_floors(self) -> bool {
        self.has_floors
    }

    /// By level: the bare cap, if a limit has loosened it.
    pub(crate) const fn bare_caps(self) -> [Option<u16>; 4] {
        self.bare_caps
    }

    pub(crate) fn is_loosened(self) -> bool {
        self.bare_caps != [None; 4]
    }

    /// The rules of a goal. A stated cap would have no bare one, so the loosened levels stay at their default.
    pub(crate) fn for_goal(self) -> Rules {
        let loosened =
            Level::ALL.into_iter().filter(|level| self.bare_caps[level.index()].is_some());
        loosened.fold(self.rules, Rules::default_cap)
    }

    /// Rules that state these [caps](Self::cap), so that they stay the same on any cluster. A stated cap
    /// has no tighter [bare cap](Self::bare_cap).
    #[must_use]
    pub const fn to_rules(self) -> Rules {
        self.rules
    }

    /// The same caps, if no domains get equal loads.
    #[cfg(feature = "review")]
    pub(crate) fn by_weight(self) -> Self {
        // A degradation moves to another level, so the cap of its old level has to stay.
        let level = self.rules.get_level();
        let rules = self.rules.cluster_level().with_cap(level, self.cap(level));
        Self { rules, ..self }
    }

    /// The wanted number of replicas.
    #[must_use]
    pub const fn replicas(self) -> u16 {
        self.rules.replicas()
    }

    /// The maximum number of replicas of a base in a domain of a level: the smallest cap that
    /// applies, or `replicas` if there is none. Even caps and those of named domains don't count,
    /// since they differ between domains.
    #[must_use]
    pub const fn cap(self, level: Level) -> u16 {
        self.rules.stated_cap(level)
    }

    /// The cap that a level has without maximum loads, holds and put locks. It is at most its
    /// [cap](Self::cap).
    #[must_use]
    pub const fn bare_cap(self, level: Level) -> u16 {
        match self.bare_caps[level.index()] {
            Some(cap) => cap,
            None => self.cap(level),
        }
    }

    /// Rules that state the bare caps. `None` unless a limit has loosened one.
    pub(crate) fn bare(self) -> Option<Rules> {
        let state = |rules: Rules, level: Level| match self.bare_caps[level.index()] {
            Some(cap) => rules.with_cap(level, cap),
            None => rules,
        };
        self.is_loosened().then(|| Level::ALL.into_iter().fold(self.rules, state))
    }

    /// The coarsest level whose domains may have fewer replicas of a base than under `other` rules.
    pub(crate) fn tighter_level(self, other: Self) -> Option<Level> {
        Level::ALL.into_iter().find(|&level| self.rules.most_in(level) < other.rules.most_in(level))
    }

    /// The number of domains of a level that can fail, whichever they are, while every base keeps
    /// its quorum. The caps guarantee this for every mapping that keeps them.
    ///
    /// A mapping can survive more than that, until the next plan.
    /// [`CheckReport::tolerated`](crate::CheckReport::tolerated) returns the number for one
    /// mapping.
    ///
    /// # Examples
    ///
    /// A base with 5 replicas can spare 2: those of one of three racks, or those of two hosts:
    ///
    /// ```
    #[doc = crate::util::example!(racks)]
    ///
    /// let rules = Rules::new(5)?.in_force(&cluster, Digits::MAX);
    /// assert_eq!((rules.tolerated(Level::Rack), rules.tolerated(Level::Host)), (1, 2));
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub const fn tolerated(self, level: Level) -> u16 {
        self.rules.tolerated(level)
    }
}

impl From<RulesInForce> for Rules {
    fn from(in_force: RulesInForce) -> Self {
        in_force.rules
    }
}

impl From<RulesInForce> for RulesObject {
    fn from(in_force: RulesInForce) -> Self {
        Self { bare_caps: in_force.bare_caps.into(), ..in_force.rules.into() }
    }
}

impl fmt::Display for RulesInForce {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.is_loosened() {
            return self.rules.fmt(f);
        }
        padded(f, format_args!("{}, bare_caps {}", self.rules, AtMost::from(self.bare_caps)))
    }
}
