//! The steps of a check: shares, inspection, report.

use super::CheckOptions;
use super::inspection::Inspection;
use super::report::CheckReport;
use super::spread::{CappedServices, Spread};
use crate::cluster::{Rules, Tolerance, Topology};
use crate::mapping::PrefixMapping;
use crate::placement::{Held, RulesInForce, Shares};

/// # Check
impl PrefixMapping {
    /// Finds every broken rule, every load outside its band, bases without a quorum, and exactly
    /// how many domains can fail.
    ///
    /// The check uses no code of the planner, and never fails. If the topology can't satisfy the
    /// rules, the report has a [proof](CheckReport::unsatisfiable) instead of bands. A
    /// [put-locked](crate::Service::is_put_locked) service counts with the load that it has.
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
        self.check_with_holds(topology, options, &[])
    }

    /// The check with the bands that a plan aims at if it holds some services.
    pub(crate) fn check_with_holds(
        &self,
        topology: &Topology,
        options: &CheckOptions,
        names: &[String],
    ) -> CheckReport {
        let held = Held::new(self, topology, names, &[]);
        self.check_beside(&held, held.rules_in_force(options.rules), options)
    }

    /// The check by the rules of a plan, which need not be the default ones of its result.
    pub(crate) fn check_under(
        &self,
        topology: &Topology,
        rules: RulesInForce,
        tolerance: Tolerance,
    ) -> CheckReport {
        let options = CheckOptions::default().tolerance(tolerance);
        self.check_beside(&Held::new(self, topology, &[], &[]), rules, &options)
    }

    /// `rules` replace those of the options.
    fn check_beside(
        &self,
        held: &Held<'_>,
        rules: RulesInForce,
        options: &CheckOptions,
    ) -> CheckReport {
        let topology = held.topology;
        let shares = Shares::beside(held, rules, options.tolerance);
        let options = CheckOptions { rules: rules.to_rules(), ..*options };
        let findings = Inspection::new(self, topology, &options).run(shares.as_ref().ok());
        CheckReport::new(topology, rules, self.num_bases() as u64, shares, findings)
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
        self.spread_with_holds(topology, rules, &[])
    }

    /// The spread with the even caps of a plan that holds some services.
    pub(crate) fn spread_with_holds(
        &self,
        topology: &Topology,
        rules: Rules,
        hold: &[String],
    ) -> Spread {
        let fixed = Held::new(self, topology, hold, &[]);
        let rules = fixed.rules_in_force(rules);
        let shares = Shares::beside(&fixed, rules, Tolerance::ZERO).ok();
        CappedServices::even(topology, rules.to_rules(), shares).spread(self)
    }
}
