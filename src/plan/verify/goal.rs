//! Verifies the claims of a plan with a goal: its result, its bound, and the safety of its waves.

use std::borrow::Cow;

use super::waves::SafetyCheck;
use super::{Verified, VerifyError};
use crate::check::BreachKind;
use crate::cluster::Topology;
use crate::mapping::{PrefixMapping, RawChange, distinct};
use crate::placement::{Bounds, Excess, RulesInForce};
use crate::plan::{Plan, Proof};
use crate::proof::{CertificateError, DOMAIN_WEIGHT, Goal, Terms};
use crate::util::{Lists, MappingIndex, Place, PlanIndex};

/// A plan with a goal, and the mappings before and after it.
pub(super) struct GoalCheck<'a> {
    pub(super) plan: &'a Plan,
    /// The number of moves of the plan, since counting takes a pass.
    pub(super) moves: usize,
    pub(super) before: &'a PrefixMapping,
    pub(super) after: &'a PrefixMapping,
    pub(super) goal: &'a Goal,
}

impl GoalCheck<'_> {
    /// Verifies all claims of the goal, and sets the report and the bound in `verified`.
    pub(super) fn verify(
        &self,
        topology: &Topology,
        verified: &mut Verified,
    ) -> Result<(), VerifyError> {
        // The mapping is borrowed if it names services only by address.
        let (Cow::Borrowed(before), places) = self.before.located(topology) else {
            return Err(VerifyError::NotResolved);
        };
        let goal = &without_removed_services(self.goal, before, topology);
        let topology = goal.drained(before, topology)?;
        self.check_put_locked(goal, &topology)?;
        let rules = self.plan.rules().expect("a plan with a goal has rules");
        let bounds = self.plan.bounds(goal, before, &topology);
        let bounds = bounds.map_err(CertificateError::Unsatisfiable)?;
        let terms = Terms::new((before, places.clone()), &topology, &bounds, goal)?;

        self.check_receivers(&topology, &terms)?;
        self.check_fixed_bases(&terms)?;
        let report =
            self.after.check_under(&topology, rules, goal.tolerance(), !goal.limits_moves());
        // The search takes a pass over both mappings, so it runs only if there is a duplicate.
        if report.count(BreachKind::Duplicate) > 0 {
            self.check_duplicates()?;
        }
        self.check_move_limits()?;
        self.check_reached_caps(&topology, rules)?;
        self.check_max_loads(&topology, &terms)?;
        self.check_waves(places, &topology, &bounds)?;

        if let Some(proof) = &self.plan.proof {
            let must_be_clean = !terms.may_miss_bands && !goal.limits_moves();
            if must_be_clean && !report.is_clean() {
                return Err(VerifyError::NotReached { report: Box::new(report) });
            }
            let terms = terms.counting(proof.bands);
            self.check_proof(proof, &terms, &topology)?;
            verified.lower_bound = Some(proof.lower_bound);
        } else {
            // Only the check of the result matters here, not the penalty.
            terms.penalty_after(self.after)?;
            // A strategy chooses where freed replicas go. It doesn't change their number.
            verified.lower_bound = Some(terms.freed());
        }
        verified.report = Some(report);
        Ok(())
    }

    /// Verifies the claimed lower bound, and that a complete plan reaches it.
    fn check_proof(
        &self,
        proof: &Proof,
        terms: &Terms<'_>,
        topology: &Topology,
    ) -> Result<(), VerifyError> {
        let found = self.bound(proof, terms, topology)?;
        if !self.is_valid_claim(found, proof.lower_bound) {
            return Err(VerifyError::LowerBound { claimed: proof.lower_bound, found });
        }
        if !self.goal.limits_moves() && found != self.moves {
            return Err(VerifyError::NotMinimal { moves: self.moves, lower_bound: found });
        }
        Ok(())
    }

    /// Whether the claimed bound agrees with the recomputed one. The rest of a limited plan may
    /// claim a lower bound than was found, as long as the claim is above its number of moves.
    fn is_valid_claim(&self, found: usize, claimed: usize) -> bool {
        if found == claimed {
            return true;
        }
        self.goal.limits_moves() && self.moves < claimed && claimed < found
    }

    /// The lower bound on moves that the certificate proves.
    fn bound(
        &self,
        proof: &Proof,
        terms: &Terms<'_>,
        topology: &Topology,
    ) -> Result<usize, VerifyError> {
        let potentials = proof.certificate.potentials(topology)?;
        let unproven = VerifyError::LowerBound { claimed: proof.lower_bound, found: 0 };
        if self.goal.limits_moves() {
            terms.refuse_other_changes(self.after)?;
            let cost_bound = terms.bound(&potentials, None);
            let found = self.bound_of_complete_plan(terms, cost_bound, proof.lower_bound);
            return found.ok_or(unproven);
        }

        // The cost of a plan is its moves, and a penalty for loads outside their bands.
        let penalty = terms.penalty_after(self.after)?;
        let cost = self.moves as i128 + penalty;
        // The computation can stop as soon as the bound proves the claim.
        let cost_bound = terms.bound(&potentials, Some(cost));
        match usize::try_from(cost_bound - penalty) {
            Ok(bound) => Ok(bound),
            // The penalty alone exceeds the bound. So another plan may have loads closer to their
            // bands.
            Err(_) if terms.may_miss_bands => Err(VerifyError::NotClosest),
            Err(_) => Err(unproven),
        }
    }

    /// For a plan with limited moves, the lower bound on the moves of the complete plan.
    ///
    /// `cost_bound` is the lower bound on the cost of the complete plan: its moves, and the penalty
    /// for loads outside their bands, which is a multiple of [`DOMAIN_WEIGHT`]. So the claim is
    /// right if `cost_bound` exceeds it by such a multiple. Returns `None` if no possible number of
    /// moves fits both.
    fn bound_of_complete_plan(
        &self,
        terms: &Terms<'_>,
        cost_bound: i128,
        claimed: usize,
    ) -> Option<usize> {
        // Even a plan that places every replica has no more moves than this.
        let max_moves = self.before.num_bases() * usize::from(self.goal.rules().replicas());

        if terms.may_miss_bands {
            let above_claim = cost_bound - claimed as i128;
            let without_penalty = above_claim.rem_euclid(DOMAIN_WEIGHT.into());
            let found = claimed.checked_add(usize::try_from(without_penalty).ok()?)?;
            return (above_claim >= 0 && found <= max_moves).then_some(found);
        }

        match usize::try_from(cost_bound.max(0)) {
            Ok(found) if found <= max_moves => Some(found),
            _ if claimed > max_moves => None,
            // A higher bound includes a penalty. It is above each possible claim.
            _ => Some(max_moves + 1),
        }
    }

    /// Verifies that the plan has no changes of held bases, or of bases that a decommission doesn't
    /// name, not even changes that cancel out.
    fn check_fixed_bases(&self, terms: &Terms<'_>) -> Result<(), VerifyError> {
        match self.plan.changes.iter().find(|change| terms.is_frozen(change.base.into())) {
            Some(change) => Err(VerifyError::Changed { base: self.plan.base(change.base) }),
            None => Ok(()),
        }
    }

    /// Verifies that a rebalance knows all put locks: it holds, drains or closes these services.
    fn check_put_locked(&self, goal: &Goal, topology: &Topology) -> Result<(), VerifyError> {
        let Goal::Rebalance(options) = goal else { return Ok(()) };
        for service in topology.put_locked() {
            let address = topology.at(service).address();
            // The names in a goal ascend.
            let is_held = options.hold.binary_search_by(|held| held.as_str().cmp(address)).is_ok();
            if !is_held && !self.plan.settings.closed.contains_key(address) {
                return Err(VerifyError::NotHeld { service: address.to_owned() });
            }
        }
        Ok(())
    }

    /// Verifies that a complete plan with prices exceeds the default caps no further than its caps say.
    fn check_reached_caps(
        &self,
        topology: &Topology,
        rules: RulesInForce,
    ) -> Result<(), VerifyError> {
        if !rules.has_prices() || self.goal.limits_moves() {
            return Ok(());
        }
        let reached = rules.reaching(Excess::new(self.after, topology, rules).most);
        match rules.tighter_level(reached) {
            Some(level) => Err(VerifyError::CapExceeded { level }),
            None => Ok(()),
        }
    }

    /// Verifies that no base gets a service that it already has.
    fn check_duplicates(&self) -> Result<(), VerifyError> {
        let rows = self.before.rows().zip(self.after.rows());
        for (base, (old_row, new_row)) in self.before.digits().bases().zip(rows) {
            // The plan is not at fault for a service that the base already named twice.
            let is_new = |name| repeated_names(self.before, old_row).all(|old| old != name);
            if repeated_names(self.after, new_row).any(is_new) {
                return Err(VerifyError::Changed { base });
            }
        }
        Ok(())
    }

    /// Verifies that only services that may receive replicas do so.
    fn check_receivers(&self, topology: &Topology, terms: &Terms<'_>) -> Result<(), VerifyError> {
        let is_open =
            |name: &str| topology.find(name).is_some_and(|service| terms.is_open(service));
        let is_closed: Vec<_> = self.plan.names.iter().map(|name| !is_open(name)).collect();
        // A removal has no receiver: `PlanIndex::NONE` is out of range.
        let has_closed_receiver = |change: &&RawChange<PlanIndex>| {
            is_closed.get(change.to.index()).copied().unwrap_or(false)
        };
        match self.plan.changes.iter().find(has_closed_receiver) {
            Some(change) => Err(VerifyError::Closed {
                base: self.plan.base(change.base),
                service: self.plan.names[change.to.index()].as_ref().to_owned(),
            }),
            None => Ok(()),
        }
    }

    /// Verifies that no base passes through an unsafe state. `places` has the place of each name of
    /// the mapping.
    fn check_waves(
        &self,
        places: Vec<Place>,
        topology: &Topology,
        bounds: &Bounds,
    ) -> Result<(), VerifyError> {
        let Self { plan, before, goal, .. } = *self;
        let wanted = goal.limits_moves().then_some(usize::from(goal.rules().replicas()));
        if wanted.is_none() && plan.waves().len() < 2 {
            // No base has more than one change, so there are no intermediate states.
            return Ok(());
        }

        let blank = RawChange { base: 0, from: PlanIndex::NONE, to: PlanIndex::NONE };
        let with_base = plan.changes.iter().map(|change| (change.base.into(), *change));
        let changes_by_base = Lists::sorted(plan.digits.count(), with_base, blank);

        let mut check = SafetyCheck::new(plan, before, places, topology, bounds);
        for (index, base) in plan.digits.bases().enumerate() {
            let changes = changes_by_base.get(index);
            let wanted =
                wanted.map(|all| bounds.short.replicas(index).map_or(all, |short| short.min(all)));
            if !changes.is_empty() && !check.is_safe(before.row(index), changes, wanted) {
                return Err(VerifyError::Unsafe { base });
            }
        }
        Ok(())
    }

    /// Verifies that only fixed replicas keep a service above its maximum load. After a limited
    /// plan, it may have as many as before.
    fn check_max_loads(&self, topology: &Topology, terms: &Terms<'_>) -> Result<(), VerifyError> {
        if !topology.has_max_loads() && !topology.has_closed_loads() {
            return Ok(());
        }
        // In a complete rebalance, only the replicas of frozen bases justify an overload.
        let may_keep_load = !matches!(self.goal, Goal::Rebalance(_)) || self.goal.limits_moves();
        let justified = loads(self.before, topology, |base| may_keep_load || terms.is_frozen(base));
        let after = loads(self.after, topology, |_| true);

        for &index in topology.by_location() {
            let service = topology.at(index);
            let load = after[index.index()];
            let is_above_max_load = load > service.limit(load);
            if terms.takes_part(index) && is_above_max_load && load > justified[index.index()] {
                return Err(VerifyError::Overloaded { service: service.address().into() });
            }
        }
        Ok(())
    }

    /// Verifies the maximum number of moves of the whole plan, and that of each base.
    fn check_move_limits(&self) -> Result<(), VerifyError> {
        let Goal::Rebalance(options) = self.goal else { return Ok(()) };
        if let Some(limit) = options.get_max_moves()
            && self.moves > limit
        {
            return Err(VerifyError::TooManyMoves { moves: self.moves, most: limit });
        }
        if let Some(limit) = options.get_max_moves_per_base()
            && let Some(moves) = self.plan.moves_by_base().find(|&moves| moves > limit)
        {
            return Err(VerifyError::TooManyMoves { moves, most: limit });
        }
        Ok(())
    }
}

/// The names that a row of `mapping` has more than once. Equal names are adjacent in a row.
fn repeated_names<'a>(
    mapping: &'a PrefixMapping,
    row: &'a [MappingIndex],
) -> impl Iterator<Item = &'a str> {
    row.array_windows().filter(|[a, b]| a == b).map(|&[name, _]| mapping.name(name))
}

/// For each service, the number of its bases that count. `is_counted` gets the index of a base.
fn loads(
    mapping: &PrefixMapping,
    topology: &Topology,
    is_counted: impl Fn(usize) -> bool,
) -> Vec<u64> {
    let services: Vec<_> = mapping.names().map(|name| topology.find(name)).collect();
    let mut loads = vec![0; topology.services().len()];
    for (base, row) in mapping.rows().enumerate() {
        if !is_counted(base) {
            continue;
        }
        for service in distinct(row).filter_map(|name| services[name.index()]) {
            loads[service.index()] += 1;
        }
    }
    loads
}

/// The goal without the drained and leaving services that neither the topology nor the mapping has.
/// The rest of a plan still names such services after they have left the cluster.
fn without_removed_services(goal: &Goal, mapping: &PrefixMapping, topology: &Topology) -> Goal {
    let exists = &mapping.knows(topology);
    let mut goal = goal.clone();
    match &mut goal {
        Goal::Rebalance(options) => options.drain.retain(exists),
        Goal::Decommission { services, options } => {
            services.retain(exists);
            options.drain.retain(exists);
        }
    }
    goal
}
