//! The steps of a check: shares, inspection, report.

use super::CheckOptions;
use super::inspection::Inspection;
use super::report::CheckReport;
use super::spread::{CappedServices, Spread};
use crate::cluster::{Base, Rules, Tolerance, Topology};
use crate::mapping::PrefixMapping;
use crate::placement::Shares;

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
    /// ```
    /// # use meta0::*;
    /// # let host = |n| Service::new(format!("s{n}"), format!("host{n}.disk").parse().unwrap());
    /// # let four_hosts = Topology::new((1..=4).map(host))?;
    /// # let rules = Rules::new(3)?;
    /// # let before = Topology::new((1..=3).map(host))?;
    /// # let mapping = PrefixMapping::bootstrap(&before, 2.try_into()?, &BootstrapOptions::new(rules))?;
    /// // A fourth host has joined, and is still empty.
    /// let report = mapping.check(&four_hosts, &CheckOptions::new(rules));
    /// assert!(report.is_valid()); // No base breaks a rule,
    /// assert!(!report.is_clean()); // but the loads are uneven.
    /// assert_eq!(report.tolerated(Level::Host), Some(1));
    /// # Ok::<(), Box<dyn std::error::Error>>(())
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
        let shares = Shares::of_mapping(self, topology, (options.rules, options.tolerance), hold);
        let findings = Inspection::new(self, topology, options).run(shares.as_ref().ok());
        CheckReport::new(topology, self.num_bases() as u64, shares, findings)
    }

    /// Finds the crowded bases, and counts those that the loss of one domain would destroy.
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
        let shares = Shares::of_mapping(self, topology, (rules, Tolerance::ZERO), hold);
        CappedServices::even(topology, rules, shares.ok()).spread(self)
    }

    /// The bases that have more replicas in a domain than its even cap, and than they have in
    /// another mapping; ascending. With the mapping before a plan, these are the bases that the
    /// plan crowds.
    ///
    /// If the other mapping has other digits, all its bases count as missing.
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
        let shares = Shares::of_mapping(self, topology, (rules, Tolerance::ZERO), hold);
        CappedServices::even(topology, rules, shares.ok()).more_crowded(self, other)
    }
}
