//! The steps of a check: shares, inspection, report.

use super::CheckOptions;
use super::inspection::Inspection;
use super::report::CheckReport;
use crate::cluster::Topology;
use crate::mapping::PrefixMapping;
use crate::placement::Shares;

/// # Check
impl PrefixMapping {
    /// Finds every broken rule, every load outside its band, bases without a quorum, and how many
    /// domains can fail.
    ///
    /// This never fails. If no mapping on this topology can satisfy the rules, for example because
    /// a site is gone, the report has a proof ([`CheckReport::unsatisfiable`]) and no bands. It is
    /// complete otherwise.
    ///
    /// Each rule is checked with its own cap: the minimum distance, the degradation
    /// ([`Rules::degradation_cap`]), and the caps that were set directly ([`Rules::get_at_most`],
    /// [`Topology::at_most`]). With [`Rules::spread`], the even caps take the place of the last.
    /// A base that breaks several rules counts once for each [kind](crate::BreachKind).
    ///
    /// The number of domains that can fail ([`CheckReport::tolerated`]) is exact.
    ///
    /// The check uses no code of the planner, so that it can judge plans.
    ///
    /// Takes `O(bases * replicas)` for bases that keep the rules, and `O(replicas * log(replicas))`
    /// for each other base. Besides the report, it allocates at most 200 bytes for each service and
    /// name, and 4 KiB.
    #[doc(alias = "check_replicas")]
    #[must_use]
    pub fn check(&self, topology: &Topology, options: &CheckOptions) -> CheckReport {
        let shares = Shares::new(topology, self.digits(), options.rules);
        let shares = shares.map(|shares| shares.tolerance(options.tolerance));
        let findings = Inspection::new(self, topology, options).run(shares.as_ref().ok());
        CheckReport::new(topology, shares, findings)
    }
}
