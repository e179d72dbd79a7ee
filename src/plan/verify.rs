//! Verifies plans without the planner.
//!
//! The digests are computed again, the changes are applied to the mapping, the check judges the
//! result, the moves are counted, and the lower bound is computed again from the certificate and
//! the input. So the result relies on this file, the check, the certificate code and the fair
//! shares, but not on the planner.

use std::borrow::Cow;
use std::fmt;

use serde::Serialize;

use super::rest::without_gone;
use super::{Origin, Plan, Proof, VerifyError};
use crate::check::{BreachKind, CheckOptions, CheckReport};
use crate::cluster::Topology;
use crate::mapping::change::RawChange;
use crate::mapping::{Alias, PrefixMapping};
use crate::placement::Shares;
use crate::proof::{Budget, CertificateError, DOMAIN_WEIGHT, Goal, RebalanceOptions, Terms};
use crate::util::{Name, PlanName};

/// The verified facts about a plan. [`Plan::verify`] returns them, and has an example.
///
/// Prints as three lines: the plan, its result, and what is proven. Serializes as an object with
/// the keys `moves`, `lower_bound`, `report` and `budget`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Verified {
    #[serde(skip)]
    plan: String,
    moves: usize,
    lower_bound: Option<usize>,
    report: Option<CheckReport>,
    budget: Option<Budget>,
}

impl Verified {
    /// The number of moves of the plan.
    #[must_use]
    pub const fn moves(&self) -> usize {
        self.moves
    }

    /// The lower bound on the moves, recomputed.
    ///
    /// A decommission with a strategy other than the optimal one has no certificate. Its bound is
    /// the number of replicas that have to move in any case, whatever the loads are. `None` for a
    /// plan without a goal.
    #[must_use]
    pub const fn lower_bound(&self) -> Option<usize> {
        self.lower_bound
    }

    /// Whether no plan with the same goal has fewer moves.
    #[must_use]
    pub fn is_minimal(&self) -> bool {
        self.lower_bound == Some(self.moves)
    }

    /// The check of the mapping after the plan, by the rules of the plan and with its drained
    /// services unavailable. `None` for a plan without rules, such as a diff.
    #[must_use]
    pub const fn report(&self) -> Option<&CheckReport> {
        self.report.as_ref()
    }

    /// A comparison with all other plans that have as many moves; recomputed.
    ///
    /// `None` without a maximum number of moves for the whole plan, or if services or bases are
    /// held.
    #[must_use]
    pub const fn budget(&self) -> Option<&Budget> {
        self.budget.as_ref()
    }
}

impl fmt::Display for Verified {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "plan: {}", self.plan)?;
        match &self.report {
            Some(report) if report.is_clean() => {
                writeln!(f, "result: every base is valid, every load is in its band")?;
            }
            Some(report) => {
                writeln!(f, "result: {} left", report.faults())?;
            }
            None => writeln!(f, "result: as claimed; the plan has no rules")?,
        }
        match (self.lower_bound, &self.budget) {
            (Some(_), _) if self.is_minimal() => write!(f, "proven: no plan has fewer moves"),
            (Some(bound), Some(budget)) => {
                write!(f, "proven: {budget}; a complete plan has at least {bound} moves")
            }
            (Some(bound), None) => write!(f, "proven: a complete plan has at least {bound} moves"),
            (None, _) => f.write_str("proven: nothing, since the plan has no certificate"),
        }
    }
}

impl Plan {
    /// Verifies that the plan is what it claims to be.
    ///
    /// Everything is recomputed from the arguments, without the planner. `topology` has all
    /// services, including those that the plan drains. If it has no weights, those of the plan are
    /// used ([`Plan::weigh`]).
    ///
    /// Every plan claims that it leads from one mapping to another. Plans with a goal claim more:
    ///
    /// - **Rebalance** without held services or bases, and without limits on moves: the mapping
    ///   after the plan is valid and balanced, and no plan that achieves this has fewer moves.
    /// - **Rebalance with held services or bases, and decommission:** fixed replicas stay, and each
    ///   base gets as many replicas as the rules allow. No plan that achieves this has a lower
    ///   cost, which counts replicas outside their bands first, then moves. Decommissions with a
    ///   strategy other than the optimal one don't claim the lowest cost.
    /// - **Rebalance with limits on moves:** the limits are kept, and no base is worse off. The
    ///   complete plan has at least as many moves as the lower bound. [`Verified::budget`] has the
    ///   result of a limit on all moves.
    ///
    /// Drained and leaving services that neither the mapping nor the topology has count as empty. So
    /// the rest of a plan can still be verified after they left the cluster.
    ///
    /// Takes as long as one [`PrefixMapping::apply`], one [`PrefixMapping::check`], and the lower
    /// bound, `O(bases * replicas^2 + services * log(services))`. If bases change more than once,
    /// each change takes `O(replicas)` more.
    ///
    /// # Errors
    ///
    /// [`VerifyError`] for the first claim that isn't true.
    ///
    /// # Examples
    ///
    /// ```
    /// # use meta0::{BootstrapOptions, Digits, PrefixMapping, RebalanceOptions, Rules, Service, Topology};
    /// # let cluster = |hosts: u8| {
    /// #     let service = |n| Service::new(format!("s{n}"), format!("host{n}.d0").parse().unwrap());
    /// #     Topology::new((1..=hosts).map(service))
    /// # };
    /// # let (rules, digits) = (Rules::new(3)?, Digits::try_from(2)?);
    /// # let mapping = PrefixMapping::bootstrap(&cluster(9)?, digits, &BootstrapOptions::new(rules))?;
    /// # let topology = cluster(12)?;
    /// let plan = mapping.rebalance(&topology, &RebalanceOptions::new(rules))?;
    /// let verified = plan.verify(&mapping, &topology)?;
    /// assert!(verified.is_minimal());
    /// assert_eq!(
    ///     verified.to_string(),
    ///     "plan: 192 moves of 156 bases in 2 waves\n\
    ///      result: every base is valid, every load is in its band\n\
    ///      proven: no plan has fewer moves"
    /// );
    ///
    /// // The proof alone, computed from the input.
    /// let (Some(certificate), Some(goal)) = (plan.certificate(), plan.goal()) else {
    ///     return Err("a rebalance has both".into());
    /// };
    /// assert_eq!(certificate.lower_bound(&mapping, &topology, goal)?, 192);
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn verify(
        &self,
        mapping: &PrefixMapping,
        topology: &Topology,
    ) -> Result<Verified, VerifyError> {
        let topology = &*self.weigh(topology);
        self.refuse_other_names(topology)?;
        let before = self.accept(mapping)?;
        let after = before.apply(self)?;
        if after.digest() != self.after {
            return Err(VerifyError::DigestAfter { claimed: self.after, found: after.digest() });
        }
        let moves = self.moves();
        let (report, lower_bound, budget) = match &self.origin {
            Origin::Goal(goal) => {
                self.refuse_other_weights(topology)?;
                let case = Case { plan: self, moves, before: &before, after: &after, goal };
                let (report, lower_bound, budget) = case.verify(topology)?;
                (Some(report), lower_bound, budget)
            }
            Origin::Diff | Origin::Undo | Origin::Part => (None, None, None),
        };
        Ok(Verified { plan: self.to_string(), moves, lower_bound, report, budget })
    }
}

impl Plan {
    /// Verifies that all replaced names are IDs of services with the given addresses.
    fn refuse_other_names(&self, topology: &Topology) -> Result<(), VerifyError> {
        let is_another = |(name, address): &&Alias| {
            topology.find(name).is_none_or(|it| topology.at(it).address() != &**address)
        };
        match self.aliases.iter().find(is_another) {
            Some((name, address)) => {
                Err(VerifyError::Renamed { name: name.to_string(), address: address.to_string() })
            }
            None => Ok(()),
        }
    }
}

/// Verifies that a rebalance holds all put-locked services that it doesn't drain.
fn refuse_unheld(goal: &Goal, topology: &Topology) -> Result<(), VerifyError> {
    let Goal::Rebalance(options) = goal else { return Ok(()) };
    let mut locked = topology.put_locked().map(|service| topology.at(service).address());
    // The names in a goal ascend.
    match locked.find(|&address| options.hold.binary_search_by(|it| (**it).cmp(address)).is_err()) {
        Some(address) => Err(VerifyError::NotHeld { service: address.to_owned() }),
        None => Ok(()),
    }
}

/// The verified facts about a plan with a goal: the check of its result, the lower bound, and the
/// result of its limit on moves.
type Found = (CheckReport, Option<usize>, Option<Budget>);

/// A plan with a goal, and the mappings before and after it.
struct Case<'a> {
    plan: &'a Plan,
    /// The number of moves of the plan, since counting takes a pass.
    moves: usize,
    before: &'a PrefixMapping,
    after: &'a PrefixMapping,
    goal: &'a Goal,
}

impl Case<'_> {
    fn verify(&self, topology: &Topology) -> Result<Found, VerifyError> {
        let (goal, digits) = (self.goal, self.before.digits());
        // The mapping is borrowed if it names services only by address.
        let (Cow::Borrowed(before), places) = self.before.located(topology) else {
            return Err(VerifyError::NotResolved);
        };
        let goal = &without_gone(goal, before, topology);
        let topology = goal.drained(before, topology)?;
        refuse_unheld(goal, &topology)?;
        let shares = Shares::new(&topology, digits, goal.rules())
            .map_err(CertificateError::Unsatisfiable)?
            .tolerance(goal.tolerance());
        let terms = Terms::new((before, places), &topology, &shares, goal)?;
        self.refuse_newcomers(&topology, &terms)?;
        self.refuse_changes_of_still_bases(&terms)?;
        let options = CheckOptions::new(goal.rules()).tolerance(goal.tolerance());
        let report = self.after.check(&topology, &options);
        if report.count(BreachKind::Duplicate) > 0 {
            self.refuse_repeats()?;
        }
        self.refuse_beyond_limits()?;
        self.plan.refuse_unsafe_waves(before, &topology, &shares, goal)?;
        let Some(proof) = &self.plan.proof else {
            // A strategy chooses where freed replicas go. It doesn't change their number.
            terms.misses_after(self.after)?;
            return Ok((report, Some(terms.freed()), None));
        };
        let is_whole = !goal.limits_moves();
        if !goal.may_miss_bands() && is_whole && !report.is_clean() {
            return Err(VerifyError::NotReached { report: Box::new(report) });
        }
        let found = self.bound(&terms, &topology, proof, is_whole)?;
        if !self.is_claimed(found, proof.lower_bound) {
            return Err(VerifyError::LowerBound { claimed: proof.lower_bound, found });
        }
        if is_whole && found != self.moves {
            return Err(VerifyError::NotMinimal { moves: self.moves, lower_bound: found });
        }
        let Goal::Rebalance(RebalanceOptions { max_moves: Some(most), .. }) = *self.goal else {
            return Ok((report, Some(proof.lower_bound), None));
        };
        let numbers = proof.certificate.numbers(&topology)?;
        let budget =
            terms.budget((self.after, &self.plan.changed_flags()), (&numbers, found), most);
        Ok((report, Some(proof.lower_bound), budget))
    }

    /// Whether the plan claims this bound. If moves are limited, the rest of a plan may claim less,
    /// unless this makes it minimal.
    fn is_claimed(&self, found: usize, claimed: usize) -> bool {
        let may_claim_less = self.goal.limits_moves();
        found == claimed || may_claim_less && (self.moves + 1..found).contains(&claimed)
    }

    /// The lower bound on moves that the certificate proves.
    fn bound(
        &self,
        terms: &Terms<'_>,
        topology: &Topology,
        proof: &Proof,
        is_whole: bool,
    ) -> Result<usize, VerifyError> {
        let numbers = proof.certificate.numbers(topology)?;
        if !is_whole {
            terms.refuse_other_changes(self.after)?;
            return Ok(self.bound_of_whole(terms.bound(&numbers, None), proof.lower_bound));
        }
        let misses = terms.misses_after(self.after)?;
        // A part of the bound is enough if it already proves the claim.
        let enough = self.moves as i128 + misses;
        let bound = terms.bound(&numbers, Some(enough)) - misses;
        usize::try_from(bound).map_err(|_| {
            if self.goal.may_miss_bands() {
                // The loads of this plan alone cost more than the bound. So another plan may have
                // loads closer to their bands, whatever its moves.
                VerifyError::NotClosest
            } else {
                VerifyError::LowerBound { claimed: proof.lower_bound, found: 0 }
            }
        })
    }

    /// The lower bound on the moves of the complete plan, of which this plan is a part.
    ///
    /// `bound` is the lower bound on the cost of the complete plan: its moves, and the cost of
    /// loads outside their bands, which is a multiple of [`DOMAIN_WEIGHT`]. So the claim is right
    /// if `bound` exceeds it by such a multiple. Otherwise the result is a number other than the
    /// claim.
    fn bound_of_whole(&self, bound: i128, claimed: usize) -> usize {
        let rest = bound - claimed as i128;
        let most = self.before.num_bases() * usize::from(self.goal.rules().replicas());
        let more = usize::try_from(rest.rem_euclid(DOMAIN_WEIGHT.into())).unwrap_or(usize::MAX);
        let found = claimed.saturating_add(more);
        if self.goal.may_miss_bands() {
            // The certificate doesn't prove the claim: return any other number.
            let other = usize::from(claimed == 0);
            return if rest >= 0 && found <= most { found } else { other };
        }
        // No plan has more than `most` moves. A higher bound includes loads outside their bands,
        // and doesn't prove the claim: return any other number.
        let of_misses = if claimed > most { most } else { most + 1 };
        usize::try_from(bound.max(0)).ok().filter(|bound| *bound <= most).unwrap_or(of_misses)
    }

    /// Verifies that the plan has no changes of held bases, or of bases that a decommission doesn't
    /// name, not even changes that cancel out.
    fn refuse_changes_of_still_bases(&self, terms: &Terms<'_>) -> Result<(), VerifyError> {
        let is_still = |change: &&RawChange<PlanName>| terms.is_still(change.base.into());
        match self.plan.changes.iter().find(is_still) {
            Some(change) => Err(VerifyError::Changed { base: self.plan.base(change.base) }),
            None => Ok(()),
        }
    }

    /// Verifies that no base gets a service that it already has.
    fn refuse_repeats(&self) -> Result<(), VerifyError> {
        fn repeated<'a>(of: &'a PrefixMapping, row: &'a [Name]) -> impl Iterator<Item = &'a str> {
            row.windows(2).filter(|pair| pair[0] == pair[1]).map(|pair| of.name(pair[0]))
        }
        let rows = self.before.rows().zip(self.after.rows());
        let mut bases = self.before.digits().bases().zip(rows);
        let is_given_again = |before: &[Name], after: &[Name]| {
            let mut names = repeated(self.after, after);
            names.any(|name| repeated(self.before, before).all(|other| other != name))
        };
        match bases.find(|(_, (before, after))| is_given_again(before, after)) {
            Some((base, _)) => Err(VerifyError::Changed { base }),
            None => Ok(()),
        }
    }

    /// Verifies that only services that may receive replicas do so.
    fn refuse_newcomers(&self, topology: &Topology, terms: &Terms<'_>) -> Result<(), VerifyError> {
        let is_open =
            |name: &str| topology.find(name).is_some_and(|service| terms.is_open(service));
        let closed: Vec<_> = self.plan.names.iter().map(|name| !is_open(name)).collect();
        let takes =
            |change: &&RawChange<PlanName>| closed.get(change.to.index()).copied().unwrap_or(false);
        match self.plan.changes.iter().find(takes) {
            Some(change) => Err(VerifyError::Closed {
                base: self.plan.base(change.base),
                service: self.plan.names[change.to.index()].as_ref().to_owned(),
            }),
            None => Ok(()),
        }
    }

    fn refuse_beyond_limits(&self) -> Result<(), VerifyError> {
        let Goal::Rebalance(options) = self.goal else { return Ok(()) };
        if let Some(most) = options.get_max_moves().filter(|&most| self.moves > most) {
            return Err(VerifyError::TooManyMoves { moves: self.moves, most });
        }
        let Some(most) = options.get_max_moves_per_base() else { return Ok(()) };
        match self.plan.moves_by_base().find(|&moves| moves > most) {
            Some(moves) => Err(VerifyError::TooManyMoves { moves, most }),
            None => Ok(()),
        }
    }
}
