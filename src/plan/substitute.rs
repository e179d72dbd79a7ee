//! Puts the changes of one plan under the goal and the proof of another.
//!
//! A certificate bounds all plans to a goal. So it also proves any other changes that reach this
//! goal with as many moves.

use super::{Plan, Shortfall};
use crate::check::{CheckOptions, CheckReport};
use crate::cluster::{Level, Topology};
use crate::mapping::PrefixMapping;
use crate::proof::{Budget, Goal};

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
    /// let plain = plan(Rules::new(2)?)?;
    /// let apart = plan(Rules::new(2)?.at_most(Level::Host, 1)?)?;
    ///
    /// let safer = plain.with_changes_of(&apart, &mapping, &cluster).unwrap();
    /// assert!(safer.changes().eq(apart.changes()) && safer.goal() == plain.goal());
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn with_changes_of(
        &self,
        other: &Self,
        mapping: &PrefixMapping,
        topology: &Topology,
    ) -> Option<Self> {
        if self.lower_bound()? != other.lower_bound()? || self.moves() != other.moves() {
            return None;
        }
        let plan = Self {
            settings: self.settings.clone(),
            origin: self.origin.clone(),
            namespace: self.namespace.clone(),
            proof: self.proof.clone(),
            shortfall: None,
            ..other.clone()
        };

        // The verification of a limited plan doesn't prove that its result is the best.
        if let Some(goal) = self.goal()
            && goal.limits_moves()
            && !self.is_matched_by(&plan, goal, mapping, topology)
        {
            return None;
        }

        let verified = plan.verify(mapping, topology).ok()?;
        let report = verified.report()?;
        let Some(old) = self.shortfall() else { return Some(plan) };
        if report.is_clean() {
            return Some(plan);
        }
        let budget = verified.budget().copied();
        if budget.map(Remaining::of) > old.budget.map(Remaining::of) {
            return None;
        }
        Some(plan.with_shortfall(Shortfall {
            report: report.clone(),
            held: old.held.clone(),
            held_bases: old.held_bases.clone(),
            moves: old.moves,
            budget,
        }))
    }

    /// Whether `substitute` leaves no more problems than this plan, by the rules of its `goal`.
    fn is_matched_by(
        &self,
        substitute: &Self,
        goal: &Goal,
        mapping: &PrefixMapping,
        topology: &Topology,
    ) -> bool {
        let target = self.target(topology);
        let options = CheckOptions::new(goal.rules()).tolerance(goal.tolerance());
        let hold: Vec<_> = self.held().map(str::to_owned).collect();
        let check = |mapping: &PrefixMapping| mapping.check_with_holds(&target, &options, &hold);
        let (Ok(new), Ok(old)) = (mapping.apply(substitute), mapping.apply(self)) else {
            return false;
        };
        let report = check(&new);
        report.is_clean() || leaves_no_more(&report, &check(&old), &check(mapping))
    }
}

/// The work that a limited plan leaves. Less is better, and an earlier field outweighs all later
/// fields.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Remaining {
    bases_without_quorum: usize,
    invalid_bases: usize,
    misplaced_replicas: usize,
}

impl Remaining {
    const fn of(budget: Budget) -> Self {
        Self {
            bases_without_quorum: budget.to_revive(),
            invalid_bases: budget.to_mend(),
            misplaced_replicas: budget.misplaced(),
        }
    }
}

/// Whether the result of a `new` limited plan has no more problems than that of the `old` plan. No
/// load may be worse than both `before` the plans and after the old plan.
fn leaves_no_more(new: &CheckReport, old: &CheckReport, before: &CheckReport) -> bool {
    let allowed_distances = distances(before).zip(distances(old)).map(|(a, b)| a.max(b));
    new.unsatisfiable().is_none()
        && new.without_quorum() <= old.without_quorum()
        && new.breaches() <= old.breaches()
        && distances(new).sum::<u64>() <= distances(old).sum::<u64>()
        && distances(new).zip(allowed_distances).all(|(distance, allowed)| distance <= allowed)
}

/// The distance of each available service and each domain from its band.
fn distances(report: &CheckReport) -> impl Iterator<Item = u64> {
    let services = report.loads().iter().filter(|service| service.is_available());
    let of_services =
        services.map(|service| service.band().map_or(0, |band| band.distance(service.load())));
    let domains = Level::ALL.into_iter().flat_map(|level| report.domain_loads(level));
    let of_domains =
        domains.map(|domain| domain.band().map_or(0, |band| band.distance(domain.load())));
    of_services.chain(of_domains)
}
