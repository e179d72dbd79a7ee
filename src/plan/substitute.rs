//! Puts the changes of one plan under the goal and the proof of another.
//!
//! A certificate bounds all plans to a goal. So it also proves any other changes that reach this
//! goal with as many moves.

use super::{Plan, Shortfall};
use crate::check::{CheckOptions, CheckReport};
use crate::cluster::{Level, Topology};
use crate::mapping::PrefixMapping;
use crate::proof::Budget;

impl Plan {
    /// This plan with the changes of another, if they serve its goal equally well. The result has
    /// the rules and the certificate of this plan, and [verifies](Plan::verify).
    ///
    /// Use it to take a plan for stricter rules, such as those of
    /// [`PrefixMapping::keep_tolerance`], where it costs nothing. `None` if this plan has no
    /// certificate, or if the other has other counts of moves, repairs less, or leaves worse loads
    /// by the rules of this plan.
    ///
    /// # Examples
    ///
    /// ```
    /// use meta0::{Digits, Level, PrefixMapping, RebalanceOptions, Rules, Service, Topology};
    ///
    /// let service = |name: &str| Service::new(name, name.parse().unwrap());
    /// let cluster = Topology::new(["a.1", "a.2", "a.3", "b.1"].map(service))?;
    /// let mapping = PrefixMapping::from_json(r#"{"0000": ["a.1"]}"#, Digits::try_from(0)?)?;
    /// let plan = |rules| mapping.rebalance(&cluster, &RebalanceOptions::new(rules));
    /// let (plain, apart) = (plan(Rules::new(2)?)?, plan(Rules::new(2)?.at_most(Level::Host, 1)?)?);
    ///
    /// let safer = plain.with_changes_of(&apart, &mapping, &cluster).ok_or("it costs more")?;
    /// assert!(safer.changes().eq(apart.changes()) && safer.goal() == plain.goal());
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn with_changes_of(
        &self,
        other: &Self,
        mapping: &PrefixMapping,
        topology: &Topology,
    ) -> Option<Self> {
        if (self.moves(), self.lower_bound()?) != (other.moves(), other.lower_bound()?) {
            return None;
        }
        let Self { settings, origin, namespace, proof, shortfall, .. } = self.clone();
        let plan = Self { settings, origin, namespace, proof, shortfall: None, ..other.clone() };
        // The verification of a limited plan doesn't prove that its result is the best.
        if let Some(goal) = self.goal().filter(|goal| goal.limits_moves()) {
            let (target, options) = (
                self.target(topology),
                CheckOptions::new(goal.rules()).tolerance(goal.tolerance()),
            );
            let after = mapping.apply(&plan).ok()?.check(&target, &options);
            if !after.is_clean()
                && !leaves_no_more(
                    &after,
                    &shortfall.as_ref()?.report,
                    &mapping.check(&target, &options),
                )
            {
                return None;
            }
        }
        let verified = plan.verify(mapping, topology).ok()?;
        let (report, budget) = (verified.report()?.clone(), verified.budget().copied());
        let Some(old) = shortfall.filter(|_| !report.is_clean()) else { return Some(plan) };
        let left = |it: Budget| (it.to_revive(), it.to_mend(), it.misplaced());
        (budget.map(left) <= old.budget.map(left))
            .then(|| plan.with_shortfall(Shortfall { report, budget, ..*old }))
    }
}

/// Whether a limited plan leaves no more problems than `old`. No load may be worse than both
/// `before` the plans and after the old one.
fn leaves_no_more(after: &CheckReport, old: &CheckReport, before: &CheckReport) -> bool {
    let problems = |it: &CheckReport| [it.without_quorum(), it.breaches(), distances(it).sum()];
    let allowed = distances(before).zip(distances(old)).map(|(a, b)| a.max(b));
    after.unsatisfiable().is_none()
        && problems(after).into_iter().zip(problems(old)).all(|(new, old)| new <= old)
        && distances(after).zip(allowed).all(|(distance, allowed)| distance <= allowed)
}

/// The distance of each available service and each domain from its band.
fn distances(report: &CheckReport) -> impl Iterator<Item = u64> {
    let services = report.loads().iter().filter(|it| it.is_available());
    let domains = Level::ALL.into_iter().flat_map(|level| report.domain_loads(level));
    let loads =
        services.map(|it| (it.band(), it.load())).chain(domains.map(|it| (it.band(), it.load())));
    loads.map(|(band, load)| band.map_or(0, |band| band.distance(load)))
}
