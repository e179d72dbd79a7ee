//! The options of a decommission, and its strategies.

use std::collections::BTreeSet;
use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use super::data::{DeadBases, is_default};
use crate::cluster::{Base, Rules, Tolerance, short_names};
use crate::util::{Brief, WordError, debug_struct, read_word};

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
    /// Minimizes the total distance of the services from their bands, and then that of the domains.
    /// It ignores the domains if this spares the fullest receiver more than one replica.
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
/// With serde, the options have the same form as [`RebalanceOptions`](crate::RebalanceOptions),
/// with the keys `rules`, `tolerance`, `bases`, `drain`, `hold`, `strategy` and `dead`.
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
/// # Ok::<(), meta0::AnyError>(())
/// ```
#[derive(Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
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
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) dead: DeadBases,
}

impl fmt::Debug for DecommissionOptions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        debug_struct! { f, self => DecommissionOptions {
            rules, tolerance, bases: bases.as_ref().map(Brief), drain: Brief(drain),
            hold: Brief(hold), strategy, dead,
        }}
    }
}

impl DecommissionOptions {
    /// Creates options with these rules, for all bases of the services, with no tolerance and the
    /// optimal strategy.
    ///
    /// # Examples
    ///
    /// The rules say where the freed replicas may go. With one replica in each rack, the other host
    /// of `rack1` gets all of them:
    ///
    /// ```
    #[doc = crate::util::example!(racks)]
    /// let rules = Rules::new(3)?;
    /// let digits = Digits::try_from(1)?; // 16 bases, of which each host gets 8
    /// let mapping = PrefixMapping::bootstrap(&cluster, digits, &BootstrapOptions::new(rules))?;
    ///
    /// let plan = mapping.decommission(&cluster, ["s1"], &DecommissionOptions::new(rules))?;
    /// assert_eq!(mapping.apply(&plan)?.managed_bases("s2").count(), 16);
    /// let looser = DecommissionOptions::new(rules.at_most(Level::Rack, 2)?);
    /// let plan = mapping.decommission(&cluster, ["s1"], &looser)?;
    /// assert!(mapping.apply(&plan)?.managed_bases("s2").count() <= 10);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub const fn new(rules: Rules) -> Self {
        Self {
            rules,
            tolerance: Tolerance::ZERO,
            bases: None,
            drain: Vec::new(),
            hold: Vec::new(),
            strategy: Strategy::Optimal,
            dead: DeadBases::Refuse,
        }
    }

    /// Sets the tolerance, which widens the bands. Defaults to 0.
    ///
    /// # Examples
    ///
    /// Two new hosts get 6 replicas each, for a share of 9.6. The result is balanced only with a
    /// tolerance:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let six_hosts = Topology::new((1..=6).map(host))?;
    /// let options = DecommissionOptions::new(rules);
    /// let exact = mapping.decommission(&six_hosts, ["s4"], &options)?;
    /// let lax = mapping.decommission(&six_hosts, ["s4"], &options.tolerance("50%".parse()?))?;
    /// assert!(!exact.verify(&mapping, &six_hosts)?.report().unwrap().is_clean());
    /// assert!(lax.verify(&mapping, &six_hosts)?.report().unwrap().is_clean());
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub const fn tolerance(mut self, tolerance: Tolerance) -> Self {
        self.tolerance = tolerance;
        self
    }

    /// Adds bases that the services lose. Their other bases stay.
    ///
    /// Can be called several times: the bases accumulate. An empty list means no bases. Defaults to
    /// all bases of the services.
    ///
    /// # Examples
    ///
    /// A service loses only 2 of its 12 bases:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let options = DecommissionOptions::new(rules);
    /// assert_eq!(mapping.decommission(&cluster, ["s4"], &options)?.moves(), 12);
    /// let options = options.bases(mapping.managed_bases("s4").take(2));
    /// assert_eq!(mapping.decommission(&cluster, ["s4"], &options)?.moves(), 2);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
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
    ///
    /// # Examples
    ///
    /// The empty host `s5` would get the 12 freed replicas, unless it is drained:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let five_hosts = cluster.with(host(5))?;
    /// let decommission = |options| mapping.decommission(&five_hosts, ["s4"], &options);
    /// let plan = decommission(DecommissionOptions::new(rules))?;
    /// assert_eq!(mapping.apply(&plan)?.managed_bases("s5").count(), 12);
    /// let plan = decommission(DecommissionOptions::new(rules).drain(["s5"]))?;
    /// assert_eq!(mapping.apply(&plan)?.managed_bases("s5").count(), 0);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn drain(mut self, services: impl IntoIterator<Item: AsRef<str>>) -> Self {
        self.drain.extend(services.into_iter().map(|name| name.as_ref().to_owned()));
        self
    }

    /// Adds services that get no replicas. Their loads count as their [shares](crate::reports::Shares).
    ///
    /// They are named as in [`drain`](Self::drain). A service that is also drained or
    /// decommissioned isn't held. Can be called several times: the services accumulate. Defaults to
    /// none.
    ///
    /// # Examples
    ///
    /// A held host gets none of the freed replicas. Those that it has stay valid, unlike those of a
    /// drained host:
    ///
    /// ```
    #[doc = crate::util::example!(hosts)]
    /// let rules = Rules::new(1)?;
    /// let digits = Digits::try_from(1)?; // 16 bases, of which each host gets 4
    /// let mapping = PrefixMapping::bootstrap(&cluster, digits, &BootstrapOptions::new(rules))?;
    ///
    /// // The load of `s1` after the plan, and whether all bases are valid.
    /// let result = |options| -> Result<_, AnyError> {
    ///     let plan = mapping.decommission(&cluster, ["s4"], &options)?;
    ///     let check = mapping.apply(&plan)?.check(&plan.target(&cluster), &CheckOptions::new(rules));
    ///     Ok((check.loads()[0].load, check.is_valid()))
    /// };
    /// assert!(result(DecommissionOptions::new(rules))?.0 > 4);
    /// assert_eq!(result(DecommissionOptions::new(rules).hold(["s1"]))?, (4, true));
    /// assert_eq!(result(DecommissionOptions::new(rules).drain(["s1"]))?, (4, false));
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn hold(mut self, services: impl IntoIterator<Item: AsRef<str>>) -> Self {
        self.hold.extend(services.into_iter().map(|name| name.as_ref().to_owned()));
        self
    }

    /// Sets how the new service of each freed replica is chosen. Defaults to [`Strategy::Optimal`].
    ///
    /// # Examples
    ///
    /// A small new disk has a fair share of 3. The service with the fewest bases gets all 12
    /// instead:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let cluster = cluster.with(host(5))?.with_weight_named(["s1", "s2", "s3"], 5.try_into().unwrap())?;
    /// let options = DecommissionOptions::new(rules.cluster_level());
    /// let plan = mapping.decommission(&cluster, ["s4"], &options)?;
    /// assert_eq!(mapping.apply(&plan)?.managed_bases("s5").count(), 3);
    /// let plan = mapping.decommission(&cluster, ["s4"], &options.strategy(Strategy::FewestBases))?;
    /// assert_eq!(mapping.apply(&plan)?.managed_bases("s5").count(), 12);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub const fn strategy(mut self, strategy: Strategy) -> Self {
        self.strategy = strategy;
        self
    }

    /// Sets what happens to the dead bases of the services. Defaults to [`DeadBases::Refuse`].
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
    /// let empty = |dead| mapping.decommission(&cluster, ["s1"], &DecommissionOptions::new(rules).dead(dead));
    /// assert!(matches!(empty(DeadBases::Refuse), Err(DecommissionError::DeadBases { .. })));
    /// assert_eq!(empty(DeadBases::Leave)?.moves(), 0);
    /// assert_eq!(empty(DeadBases::Recreate)?.starting_empty().len(), 4);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub const fn dead(mut self, dead: DeadBases) -> Self {
        self.dead = dead;
        self
    }

    /// The rules of [`new`](Self::new).
    #[must_use]
    pub const fn get_rules(&self) -> Rules {
        self.rules
    }

    /// The [tolerance](Self::tolerance), which widens the bands.
    #[must_use]
    pub const fn get_tolerance(&self) -> Tolerance {
        self.tolerance
    }

    /// The [bases](Self::bases) that the services lose; `None` for all.
    #[must_use]
    pub fn get_bases(&self) -> Option<&[Base]> {
        self.bases.as_deref()
    }

    /// The services that stay [drained](Self::drain), as the caller named them.
    #[must_use]
    pub fn get_drain(&self) -> &[String] {
        &self.drain
    }

    /// The [held](Self::hold) services, as the caller named them.
    #[must_use]
    pub fn get_hold(&self) -> &[String] {
        &self.hold
    }
}

impl DecommissionOptions {
    /// The same options with some bases left as they are. A decommission can't hold bases, so it
    /// names the others. `freed` are all bases of the services that leave.
    pub(crate) fn sparing(mut self, held: &[Base], freed: impl Iterator<Item = Base>) -> Self {
        if !held.is_empty() {
            let held = BTreeSet::from_iter(held);
            self.bases.get_or_insert_with(|| freed.collect()).retain(|base| !held.contains(base));
        }
        self
    }
}
