//! The steps of a check: shares, inspection, report.

use super::CheckOptions;
use super::inspection::Inspection;
use super::report::CheckReport;
use super::spread::{CappedServices, Spread};
use crate::cluster::{Base, Rules, Tolerance, Topology};
use crate::mapping::PrefixMapping;
use crate::placement::{Held, Shares, Unsatisfiable};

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
        self.check_beside(topology, options, &[])
    }

    /// The check with the bands that a plan aims at if it holds some services.
    pub(crate) fn check_beside(
        &self,
        topology: &Topology,
        options: &CheckOptions,
        hold: &[String],
    ) -> CheckReport {
        let shares = Shares::of_mapping(self, topology, (options.rules, options.tolerance), hold);
        let findings = Inspection::new(self, topology, options).run(shares.as_ref().ok());
        CheckReport::new(topology, shares, findings)
    }

    /// Finds the crowded bases, and counts those that the loss of one domain would destroy.
    #[must_use]
    pub fn spread(&self, topology: &Topology, rules: Rules) -> Spread {
        self.spread_beside(topology, rules, &[])
    }

    /// The spread with the even caps of a plan that holds some services.
    pub(crate) fn spread_beside(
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
        self.more_crowded_beside(other, topology, rules, &[])
    }

    /// The same with the even caps of a plan that holds some services.
    pub(crate) fn more_crowded_beside(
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

impl Shares {
    /// The shares by which a mapping is judged, beside put-locked services and the held ones in `names`.
    pub(crate) fn of_mapping(
        mapping: &PrefixMapping,
        topology: &Topology,
        (rules, tolerance): (Rules, Tolerance),
        names: &[String],
    ) -> Result<Self, Unsatisfiable> {
        let shares = Self::new(topology, mapping.digits(), rules)?.tolerance(tolerance);
        let Some(held) = Held::new(mapping, topology, names, &[]) else { return Ok(shares) };
        Ok(shares.for_holds(mapping, topology, rules, &held, None))
    }

    /// The shares that apply beside held services. `counts_held` is the choice that a plan has made.
    /// Without one, held loads count unless the mapping meets these shares.
    pub(crate) fn for_holds(
        self,
        mapping: &PrefixMapping,
        topology: &Topology,
        rules: Rules,
        held: &Held,
        counts_held: Option<bool>,
    ) -> Self {
        if counts_held.unwrap_or_else(|| !self.are_met(mapping, topology, rules, held)) {
            self.with_held(topology, mapping.digits(), rules, held)
        } else {
            self
        }
    }

    /// Whether a mapping is valid and balanced by these shares.
    ///
    /// Held loads then must not count: they would shift the other bands by their rounding, and so a
    /// put lock alone could unbalance a mapping. Balance is not enough for this. A repair could
    /// leave the bands, and the next plan would then have other shares, and further moves.
    fn are_met(
        &self,
        mapping: &PrefixMapping,
        topology: &Topology,
        rules: Rules,
        held: &Held,
    ) -> bool {
        let options = CheckOptions::new(rules).examples(0);
        self.are_reached(topology, held)
            && Inspection::new(mapping, topology, &options).run(Some(self)).breaches.is_empty()
    }
}
