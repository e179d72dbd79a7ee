//! The rules that are in force on a cluster: the stated ones, and the default caps.

use std::fmt;

use serde::Serialize;

use super::default_caps::{DefaultCaps, Fixed, default_caps};
use crate::cluster::{AtMost, Digits, Level, Rules, RulesObject, Topology};
use crate::util::padded;

/// The rules that an operation applies to a cluster. Each level has its stated cap, or else its
/// *default cap*.
///
/// The *bare* cluster has no maximum loads, holds or closed services. Of the caps under which all replicas
/// fit there, the default caps guarantee the most survived losses: of sites first, then of racks, then
/// of hosts. Among these, hosts get the smallest cap, then racks, then sites. With three replicas, a
/// level with three or more domains gets the cap 1, one with two gets 2, and one with a single domain
/// gets 3, which means none. A level that divides no domain follows a cap that is stated above it.
///
/// Such limits can leave too little room under these [bare caps](Self::bare_cap). Bases then exceed them as
/// little as possible, and the [caps](Self::cap) say how far. The *excess* counts the k-th replica above a bare
/// cap k times, in each site, rack and host.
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
    /// By level: the default cap, if bases may exceed it.
    bare_caps: [Option<u16>; 4],
    excess: ExcessRule,
}

/// What limits the replicas above the bare caps.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum ExcessRule {
    /// Each has a price.
    Prices,
    /// Only in stored plans: the shares keep the bare caps, level by level.
    Shares,
    /// The same with [floors](super::floors).
    Floors,
}

impl RulesInForce {
    /// The rules in force if some services get no replicas. They have prices if the default caps leave too
    /// little room for all replicas together.
    pub(crate) fn new(rules: Rules, topology: &Topology, digits: Digits, fixed: &Fixed) -> Self {
        let given = rules.with_following_caps(topology);
        let DefaultCaps { rules, fit } = default_caps(given, topology, digits, fixed);
        if fit { Self::stated(rules) } else { Self::stated(rules).with_prices(given, topology) }
    }

    /// Lets bases exceed the default caps at a price. `given` are the rules from which these are derived.
    pub(crate) fn with_prices(self, given: Rules, topology: &Topology) -> Self {
        let stated = given.with_following_caps(topology);
        let bare = self.bare().unwrap_or(self.rules);
        let priced = |level| bare.get_at_most(level).filter(|&cap| cap < stated.most_in(level));
        let priced = Self::stated(bare).with_bare_caps(Level::ALL.map(priced), ExcessRule::Prices);
        Self { rules: priced.hard(), ..priced }
    }

    /// Rules of which nothing is derived, such as those of a stored plan: a level without a cap has none.
    pub(crate) fn stated(rules: Rules) -> Self {
        let rules = rules.without_default_caps().pinned();
        Self { rules, bare_caps: [None; 4], excess: ExcessRule::Prices }
    }

    pub(crate) const fn with_bare_caps(
        self,
        bare_caps: [Option<u16>; 4],
        excess: ExcessRule,
    ) -> Self {
        Self { bare_caps, excess, ..self }
    }

    /// With prices, lowers the caps to the `most` replicas that a base has in a domain of each level.
    pub(crate) fn reaching(mut self, most: [u16; 4]) -> Self {
        for (level, cap) in self.priced_caps() {
            let reached = most[level.index()].min(self.replicas()).max(cap);
            self.rules = self.rules.with_cap(level, reached);
        }
        self
    }

    /// The rules that no plan breaks at any price.
    pub(crate) fn hard(self) -> Rules {
        self.priced_caps()
            .fold(self.rules, |rules, (level, _)| rules.with_cap(level, self.replicas()))
    }

    /// The default caps that bases may exceed at a price, coarsest first.
    pub(crate) fn priced_caps(self) -> impl DoubleEndedIterator<Item = (Level, u16)> {
        let caps = Level::ALL.into_iter().zip(self.bare_caps).filter(move |_| self.has_prices());
        caps.filter_map(|(level, cap)| Some((level, cap?)))
    }

    pub(crate) fn has_prices(self) -> bool {
        self.is_loosened() && self.excess == ExcessRule::Prices
    }

    pub(crate) fn has_floors(self) -> bool {
        self.excess == ExcessRule::Floors
    }

    /// By level: the bare cap, if bases may exceed it.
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

    /// The cap that a level has without maximum loads, holds and closed services. It is at most its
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
