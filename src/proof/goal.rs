//! The goal of a plan: an operation with its options.
//!
//! A caller gives options. The plan keeps them as its goal, with all names resolved.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::cluster::{Base, Rules, Tolerance, short_names};
use crate::util::{Uncompared, WordError, read_word};

/// The goal of a plan: the operation that made it, with its options.
///
/// [`Plan::goal`](crate::Plan::goal) returns the goal with all names resolved, and
/// [`Plan::verify`](crate::Plan::verify) checks the plan against it. Make a goal yourself to
/// compute the bound of a certificate
/// ([`Certificate::lower_bound`](crate::Certificate::lower_bound)).
///
/// # Examples
///
/// ```
/// use meta0::proof::Goal;
/// use meta0::{DecommissionOptions, RebalanceOptions, Rules, Tolerance};
///
/// let rules = Rules::new(3)?;
/// let goal = Goal::Rebalance(RebalanceOptions::new(rules).drain(["10.0.0.9:6001"]));
/// assert_eq!((goal.rules(), goal.tolerance()), (rules, Tolerance::ZERO));
/// assert!(goal.drained_names().eq(["10.0.0.9:6001"]));
/// assert!(!goal.may_miss_bands());
///
/// let services = vec!["10.0.0.9:6001".to_owned()];
/// let goal = Goal::Decommission { services, options: DecommissionOptions::new(rules) };
/// assert!(goal.drained_names().eq(["10.0.0.9:6001"]));
/// assert!(goal.may_miss_bands());
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Goal {
    /// Make the mapping valid and balanced with the fewest moves.
    Rebalance(RebalanceOptions),
    /// Take bases off services and move nothing else.
    Decommission {
        /// The services, by address or by a name that only the mapping has.
        services: Vec<String>,
        /// The options.
        options: DecommissionOptions,
    },
}

impl Goal {
    /// The rules.
    #[must_use]
    pub const fn rules(&self) -> Rules {
        match self {
            Self::Rebalance(options) => options.rules,
            Self::Decommission { options, .. } => options.rules,
        }
    }

    /// The tolerance, which widens the bands.
    #[must_use]
    pub const fn tolerance(&self) -> Tolerance {
        match self {
            Self::Rebalance(options) => options.tolerance,
            Self::Decommission { options, .. } => options.tolerance,
        }
    }

    /// The names of the services that get no replicas and have no fair share.
    ///
    /// This includes the services of a decommission, unless they lose only some of their bases.
    pub fn drained_names(&self) -> impl Iterator<Item = &String> + Clone {
        let (drain, services) = match self {
            Self::Rebalance(options) => (&options.drain, &[][..]),
            Self::Decommission { services, options } if options.bases.is_none() => {
                (&options.drain, &services[..])
            }
            Self::Decommission { options, .. } => (&options.drain, &[][..]),
        };
        drain.iter().chain(services)
    }

    /// Whether the moves are limited, in total or for each base.
    pub(crate) const fn limits_moves(&self) -> bool {
        match self {
            Self::Rebalance(options) => {
                options.max_moves.is_some() || options.max_moves_per_base.is_some()
            }
            Self::Decommission { .. } => false,
        }
    }

    /// Whether loads may end up outside their bands because some replicas can't move.
    ///
    /// This is the case in a decommission, and if services or bases are held.
    #[must_use]
    pub const fn may_miss_bands(&self) -> bool {
        match self {
            Self::Rebalance(options) => !options.hold.is_empty() || !options.hold_bases.is_empty(),
            Self::Decommission { .. } => true,
        }
    }
}

/// Options of [`PrefixMapping::rebalance`](crate::PrefixMapping::rebalance): the rules and the
/// restrictions.
///
/// Services are named by address, by ID, or by a location that stands for all its services
/// (`paris.rack1`). Names are resolved when the plan is made. A name that matches nothing, or two
/// things, is then an error.
///
/// | restriction | the plan | may leave |
/// |---|---|---|
/// | none, [`tolerance`](Self::tolerance), [`drain`](Self::drain) | has the fewest moves | nothing |
/// | [`hold`](Self::hold), [`hold_bases`](Self::hold_bases) | has the fewest broken rules, then the loads nearest to their bands, then the fewest moves | rules that held replicas break, loads outside their bands |
/// | [`max_moves`](Self::max_moves) | restores quorums, then makes bases valid, then balances loads, and has a proven limit on what other plans could do. Nothing gets worse | the rest |
/// | [`max_moves_per_base`](Self::max_moves_per_base) | does the same, without a proven limit. Nothing gets worse | the rest |
///
/// [`Plan::shortfall`] lists what is left, with the reasons.
///
/// With serde, the options are an object with a key for each setter: `rules`, `tolerance`, `drain`,
/// `hold`, `hold_bases`, `max_moves` and `max_moves_per_base`. Absent keys have their defaults, and
/// unknown keys are an error. Bases have their short names, such as `"0A"` for a base of 2 digits.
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
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
///
/// [`Plan::shortfall`]: crate::Plan::shortfall
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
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
    /// The held bases that nobody has asked to hold, ascending: OpenIO couldn't move them when a
    /// setup was made. A review finds such bases again, since the services can have changed.
    #[serde(skip)]
    pub(crate) immovable: Uncompared<Vec<Base>>,
}

impl RebalanceOptions {
    /// Creates options with these rules, no tolerance and no restrictions.
    #[must_use]
    pub fn new(rules: Rules) -> Self {
        Self { rules, ..Self::default() }
    }

    /// Replaces the rules.
    #[must_use]
    pub const fn rules(mut self, rules: Rules) -> Self {
        self.rules = rules;
        self
    }

    /// Sets the tolerance, which widens the bands. A higher tolerance means fewer moves and less
    /// equal loads. The number of moves is still the exact minimum. Defaults to 0.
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
    #[doc(alias = "evacuate")]
    #[must_use]
    pub fn drain(mut self, services: impl IntoIterator<Item: AsRef<str>>) -> Self {
        self.drain.extend(services.into_iter().map(|name| name.as_ref().to_owned()));
        self
    }

    /// Adds services to hold: they keep their replicas and get no new ones.
    ///
    /// Services are named as in [`drain`](Self::drain). [Put-locked](crate::Service::is_put_locked)
    /// services are always held, unless they are drained by name. Can be called several times: the
    /// services accumulate. Defaults to none.
    ///
    /// Loads may then have to miss their bands, by as little as possible. If the held replicas
    /// leave a base no room for all its replicas:
    ///
    /// - no replica on a service that is up is removed for this reason, and the base keeps its quorum;
    /// - no domain gets more replicas of the base than its cap or than it had;
    /// - within these limits, the base breaks the fewest rules, and the loads are balanced around
    ///   it.
    #[must_use]
    pub fn hold(mut self, services: impl IntoIterator<Item: AsRef<str>>) -> Self {
        self.hold.extend(services.into_iter().map(|name| name.as_ref().to_owned()));
        self
    }

    /// Adds bases to hold: they keep their services and get no new ones, even if they are invalid.
    ///
    /// Loads may then have to miss their bands, by as little as possible. Can be called several
    /// times: the bases accumulate. Defaults to none.
    #[must_use]
    pub fn hold_bases(mut self, bases: impl IntoIterator<Item = Base>) -> Self {
        self.hold_bases.extend(bases);
        self
    }

    /// Sets the maximum number of moves. Defaults to no limit.
    ///
    /// The plan first restores the quorum of bases that still have a replica on a service that is up.
    /// Then it makes bases valid, and then it balances the loads.
    ///
    /// No base and no load ends up worse than before, since the cluster may stay in this state.
    /// There is one exception: if services or bases are held, a load may get further from its band
    /// if other bases would otherwise stay invalid.
    ///
    /// The plan is found by heuristics. [`Shortfall::budget`](crate::Shortfall::budget) tells what
    /// its moves achieve, and has a proven limit for all plans with as many moves. Most plans reach
    /// this limit. A larger maximum can occasionally give a worse plan.
    ///
    /// A limited plan is not a part of the unlimited plan. So several limited plans, one after
    /// another, may have more moves in total. A very low limit may never complete changes that need
    /// several moves together.
    #[must_use]
    pub const fn max_moves(mut self, most: usize) -> Self {
        self.max_moves = Some(most);
        self
    }

    /// Sets the maximum number of moves of each base. Defaults to no limit.
    ///
    /// The plan makes its moves in the same order as with [`max_moves`](Self::max_moves), and keeps
    /// the same promises.
    #[must_use]
    pub const fn max_moves_per_base(mut self, most: usize) -> Self {
        self.max_moves_per_base = Some(most);
        self
    }

    /// The rules.
    #[must_use]
    pub const fn get_rules(&self) -> Rules {
        self.rules
    }

    /// The tolerance, which widens the bands.
    #[must_use]
    pub const fn get_tolerance(&self) -> Tolerance {
        self.tolerance
    }

    /// The services to drain, as the caller named them.
    #[must_use]
    pub fn get_drain(&self) -> &[String] {
        &self.drain
    }

    /// The services to hold, as the caller named them.
    #[must_use]
    pub fn get_hold(&self) -> &[String] {
        &self.hold
    }

    /// The bases to hold.
    #[must_use]
    pub fn get_hold_bases(&self) -> &[Base] {
        &self.hold_bases
    }

    /// The maximum number of moves; `None` if there is no limit.
    #[must_use]
    pub const fn get_max_moves(&self) -> Option<usize> {
        self.max_moves
    }

    /// The maximum number of moves of each base; `None` if there is no limit.
    #[must_use]
    pub const fn get_max_moves_per_base(&self) -> Option<usize> {
        self.max_moves_per_base
    }
}

/// How a decommission chooses the new service of each freed replica, among those that the rules
/// allow.
///
/// Only the default strategy comes with a proof. The others place one replica after another, in
/// ascending order of bases. If all freed replicas have a place at the start, no choice leaves a
/// later replica without one. Exception: [maximum loads](crate::Service::with_max_load), which no
/// strategy exceeds, can leave a replica no place.
///
/// For your own strategy, pass a closure to
/// [`PrefixMapping::decommission_with`](crate::PrefixMapping::decommission_with).
///
/// Prints as words, such as `fewest bases`, and has the same form with serde.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum Strategy {
    /// Minimizes the total distance of all loads from their bands.
    #[default]
    Optimal,
    /// The service with the fewest bases. If several have as few, the first by address.
    #[doc(alias = "find_services_less_bases")]
    #[serde(rename = "fewest bases")]
    FewestBases,
    /// The service with the most room: the upper end of its band minus its number of bases. If
    /// several have as much, the first by address. If none has room, this is the service that is
    /// least above its band.
    #[serde(rename = "most availability")]
    MostAvailability,
}

impl Strategy {
    /// All strategies.
    pub const ALL: &[Self] = &[Self::Optimal, Self::FewestBases, Self::MostAvailability];
}

impl fmt::Display for Strategy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

impl FromStr for Strategy {
    type Err = WordError;

    fn from_str(text: &str) -> Result<Self, WordError> {
        read_word(text, Self::ALL)
    }
}

/// Options of [`PrefixMapping::decommission`](crate::PrefixMapping::decommission): the rules, the
/// bases and the strategy.
///
/// Loads are compared with the bands of the remaining services. If only [some bases](Self::bases)
/// leave, the bands are those of all available services.
///
/// Replicas beyond the number in the rules are not replaced. Exception: if replicas that stay are
/// down, a base may get an extra replica, to keep its quorum or the wanted number of replicas up.
///
/// With serde, the options have the same form as [`RebalanceOptions`], with the keys `rules`,
/// `tolerance`, `bases`, `drain`, `hold` and `strategy`.
///
/// # Examples
///
/// ```
/// use meta0::{Base, DecommissionOptions, Digits, Rules, Strategy};
///
/// let digits = Digits::try_from(2)?;
/// let options = DecommissionOptions::new(Rules::new(3)?)
///     .bases([Base::parse("0A", digits)?])
///     .bases([Base::parse("0B", digits)?])
///     .drain(["10.0.0.9:6001"])
///     .strategy(Strategy::FewestBases);
/// assert_eq!(options.get_bases().map(<[Base]>::len), Some(2));
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct DecommissionOptions {
    pub(crate) rules: Rules,
    pub(crate) tolerance: Tolerance,
    #[serde(with = "short_names::optional", skip_serializing_if = "Option::is_none")]
    pub(crate) bases: Option<Vec<Base>>,
    pub(crate) drain: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) hold: Vec<String>,
    pub(crate) strategy: Strategy,
}

impl DecommissionOptions {
    /// Creates options with these rules, for all bases of the services, with no tolerance and the
    /// optimal strategy.
    #[must_use]
    pub const fn new(rules: Rules) -> Self {
        Self {
            rules,
            tolerance: Tolerance::ZERO,
            bases: None,
            drain: Vec::new(),
            hold: Vec::new(),
            strategy: Strategy::Optimal,
        }
    }

    /// Sets the tolerance, which widens the bands. Defaults to 0.
    #[must_use]
    pub const fn tolerance(mut self, tolerance: Tolerance) -> Self {
        self.tolerance = tolerance;
        self
    }

    /// Adds bases that the services lose. Their other bases stay.
    ///
    /// Can be called several times: the bases accumulate. An empty list means no bases. Defaults to
    /// all bases of the services.
    #[must_use]
    pub fn bases(mut self, bases: impl IntoIterator<Item = Base>) -> Self {
        self.bases.get_or_insert_default().extend(bases);
        self
    }

    /// Adds services that are already drained and stay so: they get no replicas and have no fair
    /// share.
    ///
    /// Services are named by address, by ID, or by location. Can be called several times: the
    /// services accumulate. Defaults to none.
    #[must_use]
    pub fn drain(mut self, services: impl IntoIterator<Item: AsRef<str>>) -> Self {
        self.drain.extend(services.into_iter().map(|name| name.as_ref().to_owned()));
        self
    }

    /// Adds services that get no replicas. Unlike drained ones, they have a fair share.
    ///
    /// They are named as in [`drain`](Self::drain). A service that is also drained or decommissioned
    /// isn't held. Can be called several times: the services accumulate. Defaults to none.
    #[must_use]
    pub fn hold(mut self, services: impl IntoIterator<Item: AsRef<str>>) -> Self {
        self.hold.extend(services.into_iter().map(|name| name.as_ref().to_owned()));
        self
    }

    /// Sets how the new service of each freed replica is chosen. Defaults to [`Strategy::Optimal`].
    #[must_use]
    pub const fn strategy(mut self, strategy: Strategy) -> Self {
        self.strategy = strategy;
        self
    }

    /// The rules.
    #[must_use]
    pub const fn get_rules(&self) -> Rules {
        self.rules
    }

    /// The tolerance, which widens the bands.
    #[must_use]
    pub const fn get_tolerance(&self) -> Tolerance {
        self.tolerance
    }

    /// The bases that the services lose; `None` for all.
    #[must_use]
    pub fn get_bases(&self) -> Option<&[Base]> {
        self.bases.as_deref()
    }

    /// The services that stay drained, as the caller named them.
    #[must_use]
    pub fn get_drain(&self) -> &[String] {
        &self.drain
    }

    /// The services that get no replicas but have a fair share, as the caller named them.
    #[must_use]
    pub fn get_hold(&self) -> &[String] {
        &self.hold
    }

    /// How the new service of each freed replica is chosen.
    #[must_use]
    pub const fn get_strategy(&self) -> Strategy {
        self.strategy
    }
}
