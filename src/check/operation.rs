//! The steps of a check: shares, inspection, report.

use std::borrow::Cow;

use super::CheckOptions;
use super::inspection::Inspection;
use super::report::CheckReport;
use super::spread::{CappedServices, Spread};
use crate::cluster::{Rules, Tolerance, Topology};
use crate::mapping::PrefixMapping;
use crate::placement::{DomainCaps, Excess, Held, RulesInForce, Shares, Unsatisfiable};

/// # Check
impl PrefixMapping {
    /// Finds every broken rule, every load outside its band, bases without a quorum, and exactly
    /// how many domains can fail.
    ///
    /// The check uses no code of the planner, and never fails. If the topology can't satisfy the
    /// rules, the report has a [proof](CheckReport::unsatisfiable) instead of bands. A
    /// [closed](crate::Service::is_closed) service below its band counts with the load that it has.
    ///
    /// Bases may exceed the [default caps](RulesInForce) if the shares prove that no mapping has less excess.
    /// With closed services, only a plan can prove some such cases, so a review of a check makes one.
    ///
    /// # Examples
    ///
    /// A service is down, so its 12 replicas break a rule, and no further host may fail:
    ///
    /// ```
    /// use meta0::reports::BreachKind;
    #[doc = crate::util::example!(mapping)]
    ///
    /// let report = mapping.check(&cluster.with_down_named(["s4"])?, &CheckOptions::new(rules));
    /// assert_eq!(report.count(BreachKind::Unavailable), 12);
    /// assert_eq!(report.tolerated(Level::Host), Some(0));
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[doc(alias = "check_replicas")]
    #[must_use]
    pub fn check(&self, topology: &Topology, options: &CheckOptions) -> CheckReport {
        let rules = self.rules_of_most_bases(options.rules);
        self.check_with_holds(topology, &CheckOptions { rules, ..*options }, &[])
    }

    /// The check with the bands that a plan aims at if it holds some services.
    pub(crate) fn check_with_holds(
        &self,
        topology: &Topology,
        options: &CheckOptions,
        names: &[String],
    ) -> CheckReport {
        Checker::new(self, topology, options, names).check()
    }

    /// The check by the rules of a plan, which need not be the default ones of its result. The result of a complete
    /// plan has the least excess.
    pub(crate) fn check_under(
        &self,
        topology: &Topology,
        rules: RulesInForce,
        tolerance: Tolerance,
        is_complete: bool,
    ) -> CheckReport {
        let options = CheckOptions::default().tolerance(tolerance);
        let checker = Checker::under(self, topology, &options, &[], |_| rules);
        Checker { has_least_excess: is_complete, ..checker }.check()
    }

    /// Finds the crowded bases, and counts those that the loss of one domain would destroy.
    ///
    /// # Examples
    ///
    /// A base has both replicas in `rack1`, although three racks have room for them:
    ///
    /// ```
    #[doc = crate::util::example!(racks)]
    ///
    /// let mapping = PrefixMapping::from_json(r#"{"0000": ["s1", "s2"]}"#, Digits::try_from(0)?)?;
    /// let spread = mapping.spread(&cluster, Rules::new(2)?);
    /// assert_eq!(spread.crowded().len(), 1);
    /// assert_eq!(spread.confined(Level::Rack), 1);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn spread(&self, topology: &Topology, rules: Rules) -> Spread {
        Checker::new(self, topology, &CheckOptions::new(self.rules_of_most_bases(rules)), &[])
            .spread()
    }
}

/// A mapping with the bounds by which it is checked.
#[derive(Clone)]
pub(crate) struct Checker<'a> {
    mapping: &'a PrefixMapping,
    topology: Cow<'a, Topology>,
    options: CheckOptions,
    rules: RulesInForce,
    shares: Result<Shares, Unsatisfiable>,
    /// Whether a plan has shown that no mapping within reach has less excess.
    has_least_excess: bool,
}

impl<'a> Checker<'a> {
    /// With the bounds that a plan aims at if it holds some services.
    pub(crate) fn new(
        mapping: &'a PrefixMapping,
        topology: &'a Topology,
        options: &CheckOptions,
        names: &[String],
    ) -> Self {
        Self::under(mapping, topology, options, names, |held| held.rules_in_force(options.rules))
    }

    /// The result of `rules_of` replaces the rules of the options.
    fn under(
        mapping: &'a PrefixMapping,
        topology: &'a Topology,
        options: &CheckOptions,
        names: &[String],
        rules_of: impl Fn(&Held<'_>) -> RulesInForce,
    ) -> Self {
        let bounds_of = |topology: &Topology| {
            let held = Held::new(mapping, topology, names);
            let rules = rules_of(&held);
            (rules, held.shares_of_check(rules, options.tolerance))
        };
        let topology =
            mapping.closing(Cow::Borrowed(topology), |topology| bounds_of(topology).1.ok());
        let (rules, shares) = bounds_of(&topology);
        Self { mapping, topology, options: *options, rules, shares, has_least_excess: false }
    }

    /// Accepts the excess of the mapping, which a plan has proven to be the least.
    #[cfg(feature = "review")]
    pub(crate) fn with_least_excess(self) -> Self {
        let rules = if self.rules.is_loosened() {
            self.rules
        } else {
            self.rules.with_prices(self.options.rules, &self.topology)
        };
        Self { rules, has_least_excess: true, ..self }
    }

    /// Accepts the loads of a check, which no plan improves.
    #[cfg(feature = "review")]
    pub(crate) fn with_loads_of(mut self, check: &CheckReport) -> Self {
        let mut loads = vec![0; self.topology.services().len()];
        for load in check.loads() {
            if let Some(service) = load.service {
                loads[service.index()] = load.load;
            }
        }
        self.shares = self.shares.map(|shares| shares.of_loads(&self.topology, &loads));
        self
    }

    pub(crate) fn check(self) -> CheckReport {
        let Self { mapping, ref topology, mut rules, shares, .. } = self;
        let mut judged = rules.to_rules();
        let mut above_bare_caps = 0;
        if rules.has_prices() {
            let excess = Excess::new(mapping, topology, rules);
            let is_avoidable = shares.as_ref().is_ok_and(|shares| excess.total > shares.excess);
            above_bare_caps = excess.bases;
            judged = rules.hard();
            if is_avoidable && !self.has_least_excess {
                judged = rules.bare().unwrap_or(judged);
                rules = rules.reaching_shares(|| shares.clone().ok());
            } else {
                rules = rules.reaching(excess.most);
            }
        }

        let options = CheckOptions { rules: judged, ..self.options };
        let caps = DomainCaps::new(topology, judged, shares.as_ref().ok());
        let findings = Inspection::new(mapping, topology, &options).run(&caps);
        let bases = mapping.num_bases() as u64;
        let mut report = CheckReport::new(topology, rules, bases, shares, findings);
        report.above_bare_caps = above_bare_caps;
        report
    }

    pub(crate) fn spread(&self) -> Spread {
        CappedServices::even(&self.topology, self.rules.hard(), self.shares.as_ref().ok())
            .spread(self.mapping)
    }
}
