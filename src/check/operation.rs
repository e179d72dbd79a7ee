//! The steps of a check: shares, inspection, report.

use super::CheckOptions;
use super::inspection::Inspection;
use super::report::CheckReport;
use super::spread::{CappedServices, Spread};
use crate::cluster::{Level, Rules, Tolerance, Topology};
use crate::mapping::PrefixMapping;
use crate::placement::{Bounds, DomainCaps, Held, RulesInForce, Unsatisfiable};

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
        let rules = self.rules_of_most_bases(options.rules);
        self.check_with_holds(&self.closing(topology), &CheckOptions { rules, ..*options }, &[])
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

    /// The check by the rules of a plan, which need not be the default ones of its result.
    pub(crate) fn check_under(
        &self,
        topology: &Topology,
        rules: RulesInForce,
        tolerance: Tolerance,
    ) -> CheckReport {
        let options = CheckOptions::default().tolerance(tolerance);
        Checker::under(&Held::new(self, topology, &[], &[]), rules, &options).check()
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
        Checker::new(
            self,
            &self.closing(topology),
            &CheckOptions::new(self.rules_of_most_bases(rules)),
            &[],
        )
        .spread()
    }
}

/// A mapping with the bounds by which it is checked.
pub(crate) struct Checker<'a> {
    mapping: &'a PrefixMapping,
    topology: &'a Topology,
    rules: RulesInForce,
    /// Their rules state the caps in force.
    options: CheckOptions,
    bounds: Result<Bounds, Unsatisfiable>,
}

impl<'a> Checker<'a> {
    /// With the bounds that a plan aims at if it holds some services.
    pub(crate) fn new(
        mapping: &'a PrefixMapping,
        topology: &'a Topology,
        options: &CheckOptions,
        names: &[String],
    ) -> Self {
        let held = Held::new(mapping, topology, names, &[]);
        Self::under(&held, held.rules_in_force(options.rules), options)
    }

    /// `rules` replace those of the options.
    fn under(held: &Held<'a>, rules: RulesInForce, options: &CheckOptions) -> Self {
        Self {
            mapping: held.mapping,
            topology: held.topology,
            rules,
            options: CheckOptions { rules: rules.to_rules(), ..*options },
            bounds: Bounds::of_check(held, rules, options.tolerance),
        }
    }

    pub(crate) fn check(self) -> CheckReport {
        let Self { mapping, topology, rules, options, bounds } = self;
        let inspection = Inspection::new(mapping, topology, &options);
        let findings = match &bounds {
            Ok(bounds) => inspection.run(&bounds.caps),
            Err(_) => inspection.run(&DomainCaps::new(topology, options.rules, None)),
        };
        let shares = bounds.map(|bounds| bounds.shares);
        let mut report =
            CheckReport::new(topology, rules, mapping.num_bases() as u64, shares, findings);
        if rules.is_loosened() {
            let caps = Level::ALL.map(|level| {
                rules.bare_caps()[level.index()]
                    .map_or_default(|cap| vec![cap; topology.domains(level).len()])
            });
            report.above_bare_caps =
                CappedServices::new(topology, &caps).spread(mapping).crowded.len() as u64;
        }
        report
    }

    pub(crate) fn spread(&self) -> Spread {
        let shares = self.bounds.as_ref().ok().map(|bounds| &bounds.shares);
        CappedServices::even(self.topology, self.options.rules, shares).spread(self.mapping)
    }
}
