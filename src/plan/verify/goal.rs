//! Verifies the claims of a plan with a goal: its result, its bound, and the safety of its waves.
//!
//! # Safe waves
//!
//! A base with several changes passes through states between them. Each state is compared with the
//! ones before and after the plan. It must not have
//!
//! - fewer replicas than both,
//! - fewer replicas on services that are up than both, or
//! - a domain with more replicas than its cap and than before the plan.
//!
//! If moves are limited, nothing else proves that the state after the plan is good. So no state,
//! the last one included, may have fewer replicas than before the plan, or fewer that are up.
//! Replicas beyond the number that the rules want don't count.
//!
//! Only a change that adds a replica can fill a domain. So only the domains of the new replica are
//! counted.

use std::borrow::Cow;

use super::{Verified, VerifyError};
use crate::check::{BreachKind, CheckOptions};
use crate::cluster::{Rules, ServiceIndex, Topology};
use crate::mapping::{PrefixMapping, RawChange, distinct};
use crate::options::RebalanceOptions;
use crate::placement::{DomainCaps, RuleCaps, Shares};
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
    /// Verifies all claims of the goal, and sets the report, the bound and the budget in
    /// `verified`.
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
        check_put_locked(goal, &topology)?;
        let shares = goal.shares(before, &topology).map_err(CertificateError::Unsatisfiable)?;
        let terms = Terms::new((before, places.clone()), &topology, &shares, goal)?;
        self.check_receivers(&topology, &terms)?;
        self.check_fixed_bases(&terms)?;
        let options = CheckOptions::new(goal.rules()).tolerance(goal.tolerance());
        let report = self.after.check(&topology, &options);
        if report.count(BreachKind::Duplicate) > 0 {
            self.check_duplicates()?;
        }
        self.check_move_limits()?;
        self.check_max_loads(&topology, &terms)?;
        self.check_waves(places, &topology, &shares)?;
        let Some(proof) = &self.plan.proof else {
            // A strategy chooses where freed replicas go. It doesn't change their number.
            terms.penalty_after(self.after)?;
            (verified.report, verified.lower_bound) = (Some(report), Some(terms.freed()));
            return Ok(());
        };
        let is_complete = !goal.limits_moves();
        if !goal.may_miss_bands() && is_complete && !report.is_clean() {
            return Err(VerifyError::NotReached { report: Box::new(report) });
        }
        let found = self.bound(&terms, &topology, proof, is_complete)?;
        if !self.is_valid_claim(found, proof.lower_bound) {
            return Err(VerifyError::LowerBound { claimed: proof.lower_bound, found });
        }
        if is_complete && found != self.moves {
            return Err(VerifyError::NotMinimal { moves: self.moves, lower_bound: found });
        }
        if let Goal::Rebalance(RebalanceOptions { max_moves: Some(most), .. }) = *self.goal {
            let numbers = proof.certificate.numbers(&topology)?;
            verified.budget =
                terms.budget((self.after, &self.plan.changed_flags()), (&numbers, found), most);
        }
        (verified.report, verified.lower_bound) = (Some(report), Some(proof.lower_bound));
        Ok(())
    }

    /// Whether the claimed bound agrees with the recomputed one. The rest of a limited plan may
    /// claim a lower bound than was found, as long as the claim is above its number of moves.
    fn is_valid_claim(&self, found: usize, claimed: usize) -> bool {
        let may_claim_less = self.goal.limits_moves();
        found == claimed || may_claim_less && (self.moves + 1..found).contains(&claimed)
    }

    /// The lower bound on moves that the certificate proves.
    fn bound(
        &self,
        terms: &Terms<'_>,
        topology: &Topology,
        proof: &Proof,
        is_complete: bool,
    ) -> Result<usize, VerifyError> {
        let numbers = proof.certificate.numbers(topology)?;
        if !is_complete {
            terms.refuse_other_changes(self.after)?;
            return Ok(self.bound_of_complete_plan(terms.bound(&numbers, None), proof.lower_bound));
        }
        let misses = terms.penalty_after(self.after)?;
        // The computation can stop as soon as the bound proves the claim.
        let enough = self.moves as i128 + misses;
        let bound = terms.bound(&numbers, Some(enough)) - misses;
        usize::try_from(bound).map_err(|_| {
            if self.goal.may_miss_bands() {
                // The cost of the loads alone exceeds the bound. So another plan may have loads
                // closer to their bands.
                VerifyError::NotClosest
            } else {
                VerifyError::LowerBound { claimed: proof.lower_bound, found: 0 }
            }
        })
    }

    /// For a plan with limited moves, the lower bound on the moves of the complete plan.
    ///
    /// `bound` is the lower bound on the cost of the complete plan: its moves, and the cost of
    /// loads outside their bands, which is a multiple of [`DOMAIN_WEIGHT`]. So the claim is right
    /// if `bound` exceeds it by such a multiple. Otherwise the result is a number other than the
    /// claim.
    fn bound_of_complete_plan(&self, bound: i128, claimed: usize) -> usize {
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
        let other = if claimed > most { most } else { most + 1 };
        usize::try_from(bound.max(0)).ok().filter(|bound| *bound <= most).unwrap_or(other)
    }

    /// Verifies that the plan has no changes of held bases, or of bases that a decommission doesn't
    /// name, not even changes that cancel out.
    fn check_fixed_bases(&self, terms: &Terms<'_>) -> Result<(), VerifyError> {
        let is_still = |change: &&RawChange<PlanIndex>| terms.is_frozen(change.base.into());
        match self.plan.changes.iter().find(is_still) {
            Some(change) => Err(VerifyError::Changed { base: self.plan.base(change.base) }),
            None => Ok(()),
        }
    }

    /// Verifies that no base gets a service that it already has.
    fn check_duplicates(&self) -> Result<(), VerifyError> {
        fn repeated<'a>(
            of: &'a PrefixMapping,
            row: &'a [MappingIndex],
        ) -> impl Iterator<Item = &'a str> {
            row.windows(2).filter(|pair| pair[0] == pair[1]).map(|pair| of.name(pair[0]))
        }
        let rows = self.before.rows().zip(self.after.rows());
        let mut bases = self.before.digits().bases().zip(rows);
        let is_given_again = |before: &[MappingIndex], after: &[MappingIndex]| {
            let mut names = repeated(self.after, after);
            names.any(|name| repeated(self.before, before).all(|other| other != name))
        };
        match bases.find(|(_, (before, after))| is_given_again(before, after)) {
            Some((base, _)) => Err(VerifyError::Changed { base }),
            None => Ok(()),
        }
    }

    /// Verifies that only services that may receive replicas do so.
    fn check_receivers(&self, topology: &Topology, terms: &Terms<'_>) -> Result<(), VerifyError> {
        let is_open =
            |name: &str| topology.find(name).is_some_and(|service| terms.is_open(service));
        let closed: Vec<_> = self.plan.names.iter().map(|name| !is_open(name)).collect();
        let takes = |change: &&RawChange<PlanIndex>| {
            closed.get(change.to.index()).copied().unwrap_or(false)
        };
        match self.plan.changes.iter().find(takes) {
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
        shares: &Shares,
    ) -> Result<(), VerifyError> {
        let Self { plan, before, goal, .. } = *self;
        let wanted = goal.limits_moves().then_some(usize::from(goal.rules().replicas()));
        if wanted.is_none() && plan.waves().len() < 2 {
            // No base has more than one change, so there are no intermediate states.
            return Ok(());
        }
        let blank = RawChange { base: 0, from: PlanIndex::NONE, to: PlanIndex::NONE };
        let changes = plan.changes.iter().map(|change| (change.base.into(), *change));
        let changes = Lists::sorted(plan.digits.count(), changes, blank);
        let mut check = SafetyCheck::new(plan, before, places, topology, shares, goal.rules());
        for (index, base) in plan.digits.bases().enumerate() {
            let changes = changes.get(index);
            if !changes.is_empty() && !check.is_safe(before.row(index), changes, wanted) {
                return Err(VerifyError::Unsafe { base });
            }
        }
        Ok(())
    }

    /// Verifies that only fixed replicas keep a service above its maximum load. After a limited
    /// plan, it may have as many as before.
    fn check_max_loads(&self, topology: &Topology, terms: &Terms<'_>) -> Result<(), VerifyError> {
        if !topology.has_max_loads() {
            return Ok(());
        }
        let counts_all = !matches!(self.goal, Goal::Rebalance(_)) || self.goal.limits_moves();
        let before = loads(self.before, topology, |base| counts_all || terms.is_frozen(base));
        let after = loads(self.after, topology, |_| true);
        let is_overloaded = |&&service: &&ServiceIndex| {
            let (before, after) = (before[service.index()], after[service.index()]);
            terms.is_open(service) && after > topology.at(service).limit(after).max(before)
        };
        match topology.by_location().iter().find(is_overloaded) {
            Some(&it) => Err(VerifyError::Overloaded { service: topology.at(it).address().into() }),
            None => Ok(()),
        }
    }

    fn check_move_limits(&self) -> Result<(), VerifyError> {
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

/// For each service, the number of its bases that pass a test.
fn loads(mapping: &PrefixMapping, topology: &Topology, counts: impl Fn(usize) -> bool) -> Vec<u64> {
    let services: Vec<_> = mapping.names().map(|name| topology.find(name)).collect();
    let mut loads = vec![0; topology.services().len()];
    for (_, row) in mapping.rows().enumerate().filter(|(base, _)| counts(*base)) {
        distinct(row)
            .filter_map(|name| services[name.index()])
            .for_each(|it| loads[it.index()] += 1);
    }
    loads
}

/// The goal without the drained and leaving services that neither the topology nor the mapping has.
/// The rest of a plan still names such services after they have left the cluster.
fn without_removed_services(goal: &Goal, mapping: &PrefixMapping, topology: &Topology) -> Goal {
    let is_there = |name: &String| mapping.has_name(name) || !topology.select(name).is_empty();
    let mut goal = goal.clone();
    match &mut goal {
        Goal::Rebalance(options) => options.drain.retain(is_there),
        Goal::Decommission { services, options } => {
            services.retain(is_there);
            options.drain.retain(is_there);
        }
    }
    goal
}

/// Verifies that a rebalance holds all put-locked services that it doesn't drain.
fn check_put_locked(goal: &Goal, topology: &Topology) -> Result<(), VerifyError> {
    let Goal::Rebalance(options) = goal else { return Ok(()) };
    let mut locked = topology.put_locked().map(|service| topology.at(service).address());
    // The names in a goal ascend.
    match locked.find(|&address| options.hold.binary_search_by(|it| (**it).cmp(address)).is_err()) {
        Some(address) => Err(VerifyError::NotHeld { service: address.to_owned() }),
        None => Ok(()),
    }
}

/// A name of the mapping or the plan, as an index into the names of both.
type Holder = usize;

/// Checks the intermediate states of one base after the other.
struct SafetyCheck {
    /// The holder for each name of the plan.
    plan_holders: Vec<Holder>,
    /// Whether each holder is up.
    is_up: Vec<bool>,
    /// The caps of each rule, coarsest level first. They are separate, since a base that already
    /// breaks one rule must still keep the others.
    caps: Vec<Cap>,
    /// The distinct holders of the base before the plan, and in the current state.
    before: Vec<Holder>,
    now: Vec<Holder>,
    /// Holders that are in the row a second time. Removing such a repeat removes no replica.
    repeats: Vec<Holder>,
}

/// The maximum number of replicas of a base in each domain of a level.
struct Cap {
    /// By domain.
    most: Vec<u16>,
    /// The domain of each holder; `None` if it is not a service of the topology.
    domains: Vec<Option<usize>>,
}

/// The number of replicas of a base, and of those on services that are up.
#[derive(Debug, Clone, Copy)]
struct Count {
    replicas: usize,
    up: usize,
}

impl SafetyCheck {
    /// `places` has the place of each name of `before`.
    fn new(
        plan: &Plan,
        before: &PrefixMapping,
        mut places: Vec<Place>,
        topology: &Topology,
        shares: &Shares,
        rules: Rules,
    ) -> Self {
        let mut add = |name| {
            places.push(topology.find(name).map_or(Place::NONE, |it| topology.place(it)));
            places.len() - 1
        };
        let holder = |name| before.name_of(name).map_or_else(|| add(name), MappingIndex::index);
        let plan_holders = plan.names.iter().map(AsRef::as_ref).map(holder).collect();
        let is_up = topology.are_up(&places);
        let cap = |RuleCaps { level, most, .. }| {
            let domain = |&place| Some(topology.domain_at(level, topology.index_at(place)?));
            Cap { most, domains: places.iter().map(domain).collect() }
        };
        let caps = DomainCaps::new(topology, rules, Some(shares)).by_rule.into_iter();
        let caps = caps.filter(|caps| caps.most.iter().any(|&most| most < rules.replicas()));
        let caps = caps.map(cap).collect();
        Self { plan_holders, is_up, caps, before: Vec::new(), now: Vec::new(), repeats: Vec::new() }
    }

    /// Whether every state of a base is safe. If moves are limited, `wanted` is the number of
    /// replicas that the rules want, and the last state is checked too.
    fn is_safe(
        &mut self,
        row: &[MappingIndex],
        changes: &[RawChange<PlanIndex>],
        wanted: Option<usize>,
    ) -> bool {
        let checked = if wanted.is_some() { changes.len() } else { changes.len() - 1 };
        if checked == 0 {
            return true;
        }
        self.start(row);
        let first = self.count();
        let mut least = first;
        for (at, &change) in changes.iter().enumerate() {
            let receiver = self.apply(change);
            if at < checked {
                let count = self.count();
                least.replicas = least.replicas.min(count.replicas);
                least.up = least.up.min(count.up);
                if receiver.is_some_and(|receiver| self.exceeds_cap(receiver)) {
                    return false;
                }
            }
        }
        let after = self.count();
        least.replicas >= first.replicas.min(wanted.unwrap_or(after.replicas))
            && least.up >= first.up.min(wanted.unwrap_or(after.up))
    }

    /// Loads a row of the mapping, in which equal names are adjacent.
    fn start(&mut self, row: &[MappingIndex]) {
        self.before.clear();
        self.repeats.clear();
        for holder in row.iter().map(|name| name.index()) {
            let is_repeat = self.before.last() == Some(&holder);
            if is_repeat { &mut self.repeats } else { &mut self.before }.push(holder);
        }
        self.now.clone_from(&self.before);
    }

    fn count(&self) -> Count {
        let up = self.now.iter().filter(|&&holder| self.is_up[holder]).count();
        Count { replicas: self.now.len(), up }
    }

    /// Applies a change. Returns the holder that receives a replica.
    fn apply(&mut self, change: RawChange<PlanIndex>) -> Option<Holder> {
        let holder = |name: PlanIndex| self.plan_holders.get(name.index()).copied();
        let place = |holders: &[Holder], holder| holders.iter().position(|&it| it == holder);
        if let Some(from) = holder(change.from) {
            if let Some(repeat) = place(&self.repeats, from) {
                self.repeats.swap_remove(repeat);
            } else if let Some(at) = place(&self.now, from) {
                self.now.swap_remove(at);
            }
        }
        let receiver = holder(change.to)?;
        let is_repeat = self.now.contains(&receiver);
        if is_repeat { &mut self.repeats } else { &mut self.now }.push(receiver);
        Some(receiver)
    }

    /// Whether a domain of `holder` has more replicas than its cap and than before the plan.
    fn exceeds_cap(&self, holder: Holder) -> bool {
        for Cap { most, domains } in &self.caps {
            let is_in = |other: &&Holder| domains[**other] == domains[holder];
            let count = self.now.iter().filter(is_in).count();
            let Some(domain) = domains[holder].filter(|_| count > 1) else {
                // A replica that is alone in a domain is also alone in the smaller domains within
                // it.
                return false;
            };
            if count > most[domain].into() && count > self.before.iter().filter(is_in).count() {
                return true;
            }
        }
        false
    }
}
