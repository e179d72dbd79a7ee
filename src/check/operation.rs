//! The steps of a check: shares, inspection, report.

use super::CheckOptions;
use super::inspection::Inspection;
use super::report::CheckReport;
use super::spread::{CappedServices, Spread};
use crate::cluster::{Base, Rules, Tolerance, Topology};
use crate::mapping::PrefixMapping;
use crate::placement::{Held, Shares};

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
        hold: &[String],
    ) -> CheckReport {
        let fixed = Held::new(self, topology, hold, &[]);
        let rules = fixed.rules_in_force(options.rules);
        let shares = Shares::beside(&fixed, rules, options.tolerance);
        let options = CheckOptions { rules, ..*options };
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
        self.even_caps(topology, rules, hold).spread(self)
    }

    /// The bases that have more replicas in a domain than its even cap, and than they have in
    /// another mapping; ascending. With the mapping before a plan, these are the bases that the
    /// plan crowds.
    ///
    /// If the other mapping has other digits, all its bases count as missing.
    ///
    /// # Examples
    ///
    /// A move from `s3` to `s2` crowds a base in `rack1`. The way back crowds nothing:
    ///
    /// ```
    #[doc = crate::util::example!(racks)]
    ///
    /// let digits = Digits::try_from(0)?;
    /// let apart = PrefixMapping::from_json(r#"{"0000": ["s1", "s3"]}"#, digits)?;
    /// let close = PrefixMapping::from_json(r#"{"0000": ["s1", "s2"]}"#, digits)?;
    /// assert_eq!(close.bases_more_crowded_than(&apart, &cluster, Rules::new(2)?).len(), 1);
    /// assert_eq!(apart.bases_more_crowded_than(&close, &cluster, Rules::new(2)?).len(), 0);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn bases_more_crowded_than(
        &self,
        other: &Self,
        topology: &Topology,
        rules: Rules,
    ) -> Vec<Base> {
        self.more_crowded_with_holds(other, topology, rules, &[])
    }

    /// The same with the even caps of a plan that holds some services.
    pub(crate) fn more_crowded_with_holds(
        &self,
        other: &Self,
        topology: &Topology,
        rules: Rules,
        hold: &[String],
    ) -> Vec<Base> {
        self.even_caps(topology, rules, hold).more_crowded(self, other)
    }

    fn even_caps<'a>(
        &self,
        topology: &'a Topology,
        rules: Rules,
        hold: &[String],
    ) -> CappedServices<'a> {
        let fixed = Held::new(self, topology, hold, &[]);
        let rules = fixed.rules_in_force(rules);
        CappedServices::even(topology, rules, Shares::beside(&fixed, rules, Tolerance::ZERO).ok())
    }
}
