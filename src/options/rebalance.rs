//! The options of a rebalance.

use std::collections::BTreeSet;
use std::{fmt, mem};

use serde::{Deserialize, Serialize};

use super::data::{DeadBases, MissingBases, is_default};
use crate::cluster::{Base, Rules, Tolerance, Topology, short_names};
use crate::util::{Brief, debug_struct};

/// Options of [`PrefixMapping::rebalance`](crate::PrefixMapping::rebalance): the rules and the
/// restrictions.
///
/// Services are named by address, by ID, or by a location that stands for all its services
/// (`paris.rack1`). Names are resolved when the plan is made. A name that matches two things is then an
/// error. So is one that neither the topology nor any base has, except in a review, which has a note for it.
/// A service can't be both drained and held, unless it is down: the drain then wins.
///
/// | restriction | the plan | may leave |
/// |---|---|---|
/// | none, [`tolerance`](Self::tolerance), [`drain`](Self::drain) | has the fewest moves | nothing |
/// | [`hold`](Self::hold), [`hold_bases`](Self::hold_bases) | has the fewest broken rules, then the loads nearest to their bands, then the fewest moves | rules that held replicas break, loads outside their bands |
/// | [`max_moves`](Self::max_moves), [`max_moves_per_base`](Self::max_moves_per_base) | is the first part of the complete plan, the worst dangers first | the rest |
///
/// [`Plan::shortfall`] lists what is left, with the reasons.
///
/// With serde, the options are an object with a key for each setter: `rules`, `tolerance`, `drain`,
/// `hold`, `hold_bases`, `max_moves`, `max_moves_per_base`, `dead` and `missing`. Absent keys have their defaults, and
/// unknown keys are an error. Bases have their short names, such as `"0A"` for a base of 2 digits.
/// The options of a `Setup` can also have the key `immovable_bases`: the held
/// bases that the caller hasn't asked to hold.
///
/// # Examples
///
/// ```
/// use meta0::{Base, Digits, RebalanceOptions, Rules};
///
/// let options = RebalanceOptions::new(Rules::new(3)?)
///     .tolerance("5%".parse()?)
///     .drain(["paris.rack1"])
///     .drain(["10.0.0.9:6001"])
///     .hold(["rome"])
///     .hold_bases([Base::parse("0A", Digits::try_from(2)?)?])
///     .max_moves(1_000);
/// assert_eq!(options.get_drain(), ["paris.rack1", "10.0.0.9:6001"]);
/// assert_eq!((options.get_max_moves(), options.get_max_moves_per_base()), (Some(1_000), None));
///
/// let json = r#"{"rules": {"replicas": 3}, "drain": ["paris"], "hold_bases": ["0A"]}"#;
/// let options: RebalanceOptions = serde_json::from_str(json)?;
/// assert_eq!(options.get_hold_bases()[0].digits(), Digits::try_from(2)?);
/// # Ok::<(), meta0::AnyError>(())
/// ```
///
/// [`Plan::shortfall`]: crate::Plan::shortfall
#[derive(Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct RebalanceOptions {
    pub(crate) rules: Rules,
    pub(crate) tolerance: Tolerance,
    pub(crate) drain: Vec<String>,
    pub(crate) hold: Vec<String>,
    #[serde(with = "short_names")]
    pub(crate) hold_bases: Vec<Base>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) max_moves: Option<usize>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) max_moves_per_base: Option<usize>,
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) dead: DeadBases,
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) missing: MissingBases,
    /// Those of `hold_bases` that are held only because OpenIO couldn't move them when a setup was
    /// made. A review finds such bases again, since the services can have changed.
    #[serde(with = "short_names", skip_serializing_if = "Vec::is_empty")]
    pub(crate) immovable_bases: Vec<Base>,
}

impl fmt::Debug for RebalanceOptions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        debug_struct! { f, self => RebalanceOptions {
            rules, tolerance, drain: Brief(drain), hold: Brief(hold), hold_bases: Brief(hold_bases),
            max_moves, max_moves_per_base, dead, missing, immovable_bases: Brief(immovable_bases),
        }}
    }
}

impl RebalanceOptions {
    /// Creates options with these rules, no tolerance and no restrictions.
    ///
    /// # Examples
    ///
    /// The rules are the goal of the plan. A fourth replica takes a move for each base:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// assert_eq!(mapping.rebalance(&cluster, &RebalanceOptions::new(rules))?.moves(), 0);
    /// assert_eq!(mapping.rebalance(&cluster, &RebalanceOptions::new(Rules::new(4)?))?.moves(), 16);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn new(rules: Rules) -> Self {
        Self::default().rules(rules)
    }

    /// Replaces the rules.
    ///
    /// # Examples
    ///
    /// The limit stays, while the new rules ask for a fourth replica of all 16 bases:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let options = RebalanceOptions::new(rules).max_moves(5);
    /// assert_eq!(mapping.rebalance(&cluster, &options)?.moves(), 0);
    /// assert_eq!(mapping.rebalance(&cluster, &options.rules(Rules::new(4)?))?.moves(), 5);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub const fn rules(mut self, rules: Rules) -> Self {
        self.rules = rules;
        self
    }

    /// Sets the tolerance, which widens the bands. A higher tolerance means fewer moves and less
    /// equal loads. The number of moves is still the exact minimum. Defaults to 0.
    ///
    /// # Examples
    ///
    /// Two new hosts need 8 replicas each. With a tolerance of 50 %, 4 are enough:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let six_hosts = Topology::new((1..=6).map(host))?;
    /// let options = RebalanceOptions::new(rules);
    /// assert_eq!(mapping.rebalance(&six_hosts, &options)?.moves(), 16);
    /// assert_eq!(mapping.rebalance(&six_hosts, &options.tolerance("50%".parse()?))?.moves(), 8);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub const fn tolerance(mut self, tolerance: Tolerance) -> Self {
        self.tolerance = tolerance;
        self
    }

    /// Adds services to drain: they lose all replicas and get none, as if their score were 0.
    ///
    /// Services are named by address, by ID, or by location (`paris.rack1`). Names that only the
    /// mapping has need not be listed: they are drained too, unless they are held. Can be called
    /// several times: the services accumulate. Defaults to none.
    ///
    /// # Examples
    ///
    /// A balanced mapping needs no move, unless a host has to give away its 12 replicas:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let options = RebalanceOptions::new(rules);
    /// assert_eq!(mapping.rebalance(&cluster, &options)?.moves(), 0);
    /// assert_eq!(mapping.rebalance(&cluster, &options.drain(["host4"]))?.moves(), 12);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[doc(alias = "evacuate")]
    #[must_use]
    pub fn drain(mut self, services: impl IntoIterator<Item: AsRef<str>>) -> Self {
        self.drain.extend(services.into_iter().map(|name| name.as_ref().to_owned()));
        self
    }

    /// Adds services to hold: they keep their replicas and get no new ones.
    ///
    /// Services are named as in [`drain`](Self::drain). Can be called several times: the
    /// services accumulate. Defaults to none.
    ///
    /// A held service counts with the load that it has, and the other services share the rest.
    /// [`Plan::shortfall`](crate::Plan::shortfall) has what is left when the hold ends. If the held
    /// replicas leave a base no room for all its replicas:
    ///
    /// - no replica on a service that is up is removed for this reason, and the base keeps its quorum;
    /// - no domain gets more replicas of the base than its cap or than it had;
    /// - within these limits, the base breaks the fewest rules, and the loads are balanced around
    ///   it.
    ///
    /// # Examples
    ///
    /// A rebalance empties a host that is down, unless the host is held:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let cluster = cluster.with_down_named(["host4"])?;
    /// let options = RebalanceOptions::new(rules);
    /// assert_eq!(mapping.rebalance(&cluster, &options)?.moves(), 12);
    /// assert_eq!(mapping.rebalance(&cluster, &options.hold(["host4"]))?.moves(), 0);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn hold(mut self, services: impl IntoIterator<Item: AsRef<str>>) -> Self {
        self.hold.extend(services.into_iter().map(|name| name.as_ref().to_owned()));
        self
    }

    /// Adds bases to hold: they keep their services and get no new ones, even if they are invalid.
    ///
    /// Loads may then have to miss their bands, by as little as possible. Can be called several
    /// times: the bases accumulate. Defaults to none.
    ///
    /// # Examples
    ///
    /// Two held bases stay on a drained host:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let options = RebalanceOptions::new(rules).drain(["s4"]);
    /// assert_eq!(mapping.rebalance(&cluster, &options)?.moves(), 12);
    /// let options = options.hold_bases(mapping.managed_bases("s4").take(2));
    /// assert_eq!(mapping.rebalance(&cluster, &options)?.moves(), 10);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn hold_bases(mut self, bases: impl IntoIterator<Item = Base>) -> Self {
        // An immovable base is listed already. It now stays held when it can move again.
        let mut immovable = BTreeSet::from_iter(self.immovable_bases);
        self.hold_bases.extend(bases.into_iter().filter(|base| !immovable.remove(base)));
        self.immovable_bases = immovable.into_iter().collect();
        self
    }

    /// Sets the maximum number of moves. Defaults to no limit.
    ///
    /// The plan is the first part of the complete plan. So the rest is minimal too, and a series of limited
    /// plans has as many moves as the complete plan. All plans and their waves have this order:
    ///
    /// 1. Restore the quorum of bases that have a replica up.
    /// 2. Replace replicas that are down or unknown, in the bases with the fewest replicas up first.
    /// 3. Give a second host, then rack, then site to each base that one loss destroys, if its caps demand this.
    /// 4. Make bases valid, those that need the fewest moves first. This empties drained services.
    /// 5. Balance the loads: first those above their maximum, then the highest for their weight.
    ///
    /// A move of the steps 4 and 5 takes a service at most one replica above its band and its old load. No
    /// service ends above its maximum load and its old load. A move waits for this room, and the moves that
    /// make it come forward.
    ///
    /// No base ends up worse than before, since the cluster may stay in this state. So some changes are made
    /// together, such as two further replicas of a base that would be less safe with only one. A lower limit
    /// gives an empty plan.
    ///
    /// # Examples
    ///
    /// A drain takes 12 moves. A plan with 5 of them leaves 7 for later:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let options = RebalanceOptions::new(rules).drain(["s4"]);
    /// assert_eq!(mapping.rebalance(&cluster, &options)?.moves(), 12);
    /// let plan = mapping.rebalance(&cluster, &options.max_moves(5))?;
    /// assert_eq!((plan.moves(), plan.shortfall().map(|left| left.moves)), (5, Some(7)));
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub const fn max_moves(mut self, most: usize) -> Self {
        self.max_moves = Some(most);
        self
    }

    /// Sets the maximum number of moves of each base. Defaults to no limit.
    ///
    /// The plan is a part of a complete plan that gives each base few moves. It has the order and the
    /// guarantees of [`max_moves`](Self::max_moves).
    ///
    /// # Examples
    ///
    /// Each of the 16 bases needs two more replicas, and gets only one:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let five_hosts = cluster.with(host(5))?;
    /// let options = RebalanceOptions::new(Rules::new(5)?);
    /// assert_eq!(mapping.rebalance(&five_hosts, &options)?.moves(), 32);
    /// assert_eq!(mapping.rebalance(&five_hosts, &options.max_moves_per_base(1))?.moves(), 16);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub const fn max_moves_per_base(mut self, most: usize) -> Self {
        self.max_moves_per_base = Some(most);
        self
    }

    /// Sets what happens to dead bases. Defaults to [`DeadBases::Refuse`].
    ///
    /// # Examples
    ///
    /// The only replica of 4 bases is down:
    ///
    /// ```
    #[doc = crate::util::example!(hosts)]
    ///
    /// let rules = Rules::new(1)?;
    /// let mapping = PrefixMapping::bootstrap(&cluster, Digits::try_from(1)?, &BootstrapOptions::new(rules))?;
    /// let cluster = cluster.with_down_named(["s1"])?;
    /// let rebalance = |dead| mapping.rebalance(&cluster, &RebalanceOptions::new(rules).dead(dead));
    /// assert!(matches!(rebalance(DeadBases::Refuse), Err(RebalanceError::DeadBases { .. })));
    /// assert_eq!(rebalance(DeadBases::Leave)?.moves(), 0);
    /// assert_eq!(rebalance(DeadBases::Recreate)?.starting_empty().len(), 4);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub const fn dead(mut self, dead: DeadBases) -> Self {
        self.dead = dead;
        self
    }

    /// Sets what happens to the bases that the mapping lacks. Defaults to [`MissingBases::Refuse`].
    ///
    /// # Examples
    ///
    /// A dump ends after the first of 16 bases:
    ///
    /// ```
    #[doc = crate::util::example!(hosts)]
    ///
    /// let mapping = PrefixMapping::from_json(r#"{"0000": ["s1", "s2", "s3"]}"#, Digits::try_from(1)?)?;
    /// let options = RebalanceOptions::new(Rules::new(3)?);
    /// let refused = mapping.rebalance(&cluster, &options);
    /// assert!(matches!(refused, Err(RebalanceError::MissingBases { .. })));
    /// assert_eq!(mapping.rebalance(&cluster, &options.missing(MissingBases::Place))?.moves(), 45);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub const fn missing(mut self, missing: MissingBases) -> Self {
        self.missing = missing;
        self
    }

    /// The same options without the holds of services that are drained and down.
    pub(crate) fn with_drains_first(mut self, topology: &Topology) -> Self {
        let names = BTreeSet::from_iter(&self.drain);
        let drained = names.iter().flat_map(|name| topology.select(name));
        let lost: BTreeSet<_> = drained.filter(|&index| !topology.at(index).is_up()).collect();
        for name in mem::take(&mut self.hold) {
            let mut services = topology.select(&name);
            if services.extract_if(.., |index| lost.contains(index)).count() > 0 {
                self.hold.extend(services.iter().map(|&index| topology.at(index).address().into()));
            } else if !(services.is_empty() && names.contains(&name)) {
                self.hold.push(name);
            }
        }
        self
    }

    /// The [rules](Self::rules).
    #[must_use]
    pub const fn get_rules(&self) -> Rules {
        self.rules
    }

    /// The [tolerance](Self::tolerance), which widens the bands.
    #[must_use]
    pub const fn get_tolerance(&self) -> Tolerance {
        self.tolerance
    }

    /// The services to [drain](Self::drain), as the caller named them.
    #[must_use]
    pub fn get_drain(&self) -> &[String] {
        &self.drain
    }

    /// The services to [hold](Self::hold), as the caller named them.
    #[must_use]
    pub fn get_hold(&self) -> &[String] {
        &self.hold
    }

    /// The bases to [hold](Self::hold_bases).
    #[must_use]
    pub fn get_hold_bases(&self) -> &[Base] {
        &self.hold_bases
    }

    /// The [maximum number of moves](Self::max_moves); `None` if there is no limit.
    #[must_use]
    pub const fn get_max_moves(&self) -> Option<usize> {
        self.max_moves
    }

    /// The [maximum number of moves of each base](Self::max_moves_per_base); `None` if there is no limit.
    #[must_use]
    pub const fn get_max_moves_per_base(&self) -> Option<usize> {
        self.max_moves_per_base
    }
}
