//! The weights of services in a plan. A plan file contains them, since lists of services usually
//! don't.

use std::borrow::Cow;
use std::num::NonZeroU16;

use crate::cluster::{Service, Topology};
use crate::plan::{Plan, VerifyError};

/// The services with a weight other than 1, by address, ascending. Empty if all services have the
/// same weight, since only proportions count.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Weights(pub(crate) Vec<(Box<str>, NonZeroU16)>);

impl Weights {
    pub(crate) const fn none() -> Self {
        Self(Vec::new())
    }

    pub(crate) fn of(topology: &Topology) -> Self {
        if !topology.has_weights() {
            return Self::none();
        }
        let services = topology.services().iter().filter(|it| it.weight() > NonZeroU16::MIN);
        Self(services.map(|it| (it.address().into(), it.weight())).collect())
    }

    fn get(&self, service: &Service) -> NonZeroU16 {
        let found = self.0.binary_search_by(|(address, _)| (**address).cmp(service.address()));
        found.map_or(NonZeroU16::MIN, |at| self.0[at].1)
    }
}

impl Plan {
    /// The [weights](Service::with_weight) that the plan was made for.
    ///
    /// Lists the services with a weight other than 1, by address, ascending. Empty if all services
    /// had the same weight, and for a plan without a [goal](Plan::goal).
    #[must_use]
    pub fn weights(&self) -> impl ExactSizeIterator<Item = (&str, NonZeroU16)> + Clone {
        self.weights.0.iter().map(|(address, weight)| (&**address, *weight))
    }

    /// Returns the topology with the weights of the plan, if it has none of its own.
    ///
    /// A topology has no weights if every service has weight 1, as in the lists of `OpenIO`. Any
    /// other topology is returned unchanged, and [`Plan::verify`] rejects it if its weights differ
    /// from those of the plan.
    ///
    /// [`Plan::verify`] and [`Plan::target`] call this method themselves.
    ///
    /// # Examples
    ///
    /// ```
    /// use meta0::{BootstrapOptions, CheckOptions, Digits, Level, PrefixMapping, RebalanceOptions, Rules};
    /// use meta0::{Service, Topology};
    ///
    /// let service = |n: u8| Service::new(format!("s{n}"), format!("host{n}.d0").parse().unwrap());
    /// let (rules, digits) = (Rules::new(3)?.level(Level::Site), Digits::try_from(2)?);
    /// let listed = Topology::new((1..=9).map(service))?;
    /// let mapping = PrefixMapping::bootstrap(&listed, digits, &BootstrapOptions::new(rules))?;
    ///
    /// let weighted = listed.with_weight("s1", "2".parse()?)?;
    /// let plan = mapping.rebalance(&weighted, &RebalanceOptions::new(rules).drain(["s9"]))?;
    /// assert!(plan.weights().map(|(name, weight)| (name, weight.get())).eq([("s1", 2)]));
    /// assert_eq!(*plan.weigh(&listed), weighted);
    /// assert!(plan.verify(&mapping, &listed)?.is_minimal());
    /// assert!(plan.verify(&mapping, &listed.with_weight("s2", "2".parse()?)?).is_err());
    ///
    /// // The target has these weights, and the drained service is unavailable there.
    /// let (after, options) = (mapping.apply(&plan)?, CheckOptions::new(rules));
    /// assert!(after.check(&plan.target(&listed), &options).is_clean());
    /// assert!(!after.check(&listed, &options).is_clean());
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn weigh<'a>(&self, topology: &'a Topology) -> Cow<'a, Topology> {
        let has_none = |service: &Service| service.weight() == NonZeroU16::MIN;
        if self.weights.0.is_empty() || !topology.services().iter().all(has_none) {
            return Cow::Borrowed(topology);
        }
        let weigh = |service: Service| {
            let weight = self.weights.get(&service);
            service.with_weight(weight)
        };
        Cow::Owned(topology.with_each(topology.by_location(), weigh))
    }

    /// Rejects a topology with other weights, since the fair shares depend on them.
    pub(super) fn refuse_other_weights(&self, topology: &Topology) -> Result<(), VerifyError> {
        if self.weights.0.is_empty() && !topology.has_weights() {
            return Ok(());
        }
        let mut services = topology.services().iter();
        match services.find(|service| service.weight() != self.weights.get(service)) {
            Some(service) => Err(VerifyError::Weight {
                service: service.address().to_owned(),
                plan: self.weights.get(service),
                found: service.weight(),
            }),
            None => Ok(()),
        }
    }
}
