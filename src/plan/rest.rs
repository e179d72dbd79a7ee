//! The rest of a partly completed plan, and the undo of its completed changes.
//!
//! # Why the rest keeps the proof
//!
//! A minimal plan reaches the lower bound of its certificate. So each term of the bound is at its
//! minimum: each base ends on a set of services with the lowest cost, by the numbers `p` of the
//! certificate. Suppose that one move of a base is done, from `s` to `t`.
//!
//! - **Rebalance:** the base holds `t` instead of `s`. The plan's set for this base contains `t`
//!   and not `s`, so it costs one less than before. Any other set costs at most one less. So the
//!   minimum of the base falls by one. All other terms stay the same, so the bound falls by one.
//! - **Decommission:** the moved replica is fixed, and the base places one replica fewer. Its
//!   minimum falls by `1 - p(t)`, since `t` together with a set for the rest is a set for the
//!   whole. Each service or domain above `t` has one more fixed replica and one fewer placed
//!   replica. So its minimum falls by its slope, `p(x) - p(parent of x)`. The slopes and the number
//!   of the root add up to `p(t)`, so the bound falls by one.
//!
//! A removal costs nothing and changes no minimum. So the bound falls by the number of completed
//! moves, as does the number of moves that are left.
//!
//! A plan with limited moves may not be part of a minimal plan. A completed move still lowers the
//! minimum of its base by at most one, since no set gets cheaper by more. So the bound falls by at
//! most the number of completed moves, and the bound that the rest claims is still true.
//!
//! A plan with limits or holds also claims that nothing ends worse than it was before the plan. Its
//! rest would claim the same of the current state, which can be better than the end. Such a rest has
//! only its changes.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;

use thiserror::Error;

use super::ownership::{Extent, Intent};
use super::position::Position;
use super::progress::{CHANGED_ELSEWHERE, describe_foreign};
use super::{ApplyError, Digests, Origin, Plan};
use crate::cluster::{Base, Digits, Topology};
use crate::mapping::{PrefixMapping, RawChange, distinct};
use crate::proof::Goal;
use crate::util::{Brief, PlanIndex, debug_struct, distinct_sorted, plural};

impl Plan {
    /// Splits the plan after the first `waves` waves. `mapping` is the one before the plan.
    ///
    /// The [steps](Plan::steps) of a dead or missing base change all its services in the first
    /// wave. So a part that has only some of its waves has no steps for it.
    ///
    /// The first part has no goal and no proof. The second part usually keeps those of the whole
    /// plan, as in [`Plan::own_rest`]. Takes as long as [`PrefixMapping::apply_waves`].
    ///
    /// # Errors
    ///
    /// [`ApplyError`] when the plan was made for another mapping.
    pub fn split_at(
        &self,
        mapping: &PrefixMapping,
        waves: usize,
    ) -> Result<(Self, Self), ApplyError> {
        let middle = mapping.apply_waves(self, waves)?;
        let end = self.end_of(waves);
        let if_early = |index: usize| (index < end).then_some(self.changes[index]);
        let if_late = |index: usize| (index >= end).then_some(self.changes[index]);
        let digests = Digests { before: self.before, after: middle.digest() };
        let first_part = self.subset(if_early, digests, Origin::Part);
        Ok((first_part, self.rest(if_late, &middle, None)))
    }

    /// The changes that are left. Fails if the mapping has changes that the plan lacks.
    pub(crate) fn exact_rest(&self, now: &PrefixMapping) -> Result<Self, RestError> {
        let (now, position) = self.position_in(now, Intent::LOOK)?;
        self.check_no_other_changes(&position)?;
        Ok(self.rest(|index| position.left(index), &now, None))
    }

    /// The undo of the completed changes. Fails if the mapping has changes that the plan lacks.
    pub(crate) fn exact_undo(&self, now: &PrefixMapping) -> Result<Self, RestError> {
        let (now, position) = self.position_in(now, Intent::LOOK)?;
        self.check_no_other_changes(&position)?;
        let undo = self.undo(&position, now.digest());
        if self.starting_empty.is_empty() {
            return Ok(undo);
        }
        // The undo leaves bases out, so it may not lead back to the mapping before the plan.
        Ok(undo.rebased_on(&now))
    }

    /// Returns the plan for the changes that are left, and the *foreign* bases, which it leaves out.
    /// Unlike [`Plan::rest_on`], it ignores which services are up: `locations` only says where they are.
    ///
    /// No base is foreign if the mapping [has only changes of the plan](super::Progress::is_on_the_way).
    /// Otherwise a base is foreign if it is in none of the plan's states, or if its changes could
    /// do harm:
    ///
    /// - A rebalance without limits and holds doesn't end with the number of replicas of its rules.
    /// - The base looks half changed, but the rules or other bases have as many replicas.
    /// - A change takes a replica away, or adds one beyond the rules. A plan without a goal may add
    ///   as many as other bases have.
    /// - A change breaks a cap of the plan or [of `locations`](crate::files::RulesFile::cap), puts more
    ///   replicas on one host, or more in a rack or site than any base has there. Without a goal, or with
    ///   [`Rules::spread`](crate::Rules::spread), no domain may get a second replica.
    /// - A change [without a copy](Plan::has_copies) leads to an address that is in use.
    ///
    /// Without `locations`, the addresses show only the hosts, and **no cap of a rack or site is checked**.
    ///
    /// The rest has no goal and no proof if somebody else has changed the mapping. The same holds if a
    /// plan with limits or holds has passed a state that may be better than its end: the rest fills a
    /// service beyond its maximum load again, or takes a replica from a base that has got one.
    ///
    /// # Errors
    ///
    /// [`RestError::OtherDigits`].
    pub fn own_rest(
        &self,
        now: &PrefixMapping,
        locations: Option<&Topology>,
    ) -> Result<(Self, Vec<Base>), RestError> {
        let intent = Intent { is_back: false, extent: Extent::All, locations };
        let (now, position) = self.position_in(now, intent)?;
        let left = |index| position.left(index);
        let rest = match position.is_elsewhere_changed {
            Some(false) => self.rest(left, &now, locations),
            // The goal, the proof and the digests of the plan don't hold for this mapping.
            Some(true) | None => self.subset(left, Digests::UNKNOWN, Origin::Part).rebased_on(&now),
        };
        Ok((rest, self.bases(&position.foreign)))
    }

    /// Like [`Plan::own_rest`], for the undo of the completed changes. It also leaves out the bases
    /// that [started empty](Plan::starting_empty).
    ///
    /// # Errors
    ///
    /// [`RestError::OtherDigits`].
    pub fn own_undo(
        &self,
        now: &PrefixMapping,
        locations: Option<&Topology>,
    ) -> Result<(Self, Vec<Base>), RestError> {
        let intent = Intent { is_back: true, extent: Extent::All, locations };
        let (now, position) = self.position_in(now, intent)?;
        let undo = self.undo(&position, now.digest());
        if self.starting_empty.is_empty() && position.is_elsewhere_changed == Some(false) {
            return Ok((undo, Vec::new()));
        }

        let done = (0..self.changes.len()).filter_map(|index| position.done(index));
        let started_empty = done.map(|change| change.base).filter(|&base| self.starts_empty(base));
        let left_out = distinct_sorted(started_empty.chain(position.foreign.iter().copied()));
        Ok((undo.rebased_on(&now), self.bases(&left_out)))
    }

    /// Returns the plan for the changes that are left, and the bases that it leaves out, ascending.
    /// `now` is the current mapping, and `topology` has the current services.
    ///
    /// The rest of a minimal plan is minimal too, and keeps its goal and certificate. Its lower
    /// bound, and a maximum number of moves in its goal, are reduced by the number of completed
    /// moves. If the goal is a decommission of some bases, it keeps only those that still change.
    /// After each wave, no base breaks a rule that it kept before the whole plan.
    ///
    /// These bases are left out, and stay as they are. To place them, rebalance on the same
    /// topology.
    ///
    /// - [Foreign bases](Plan::own_rest), if somebody else has changed the mapping.
    /// - Bases that the services don't allow to change. Usually, the new service is down or has
    ///   left the cluster. [`Plan::bases_without_steps`] has all reasons.
    /// - Bases that have died since the plan was made: their new services would start empty.
    ///
    /// If somebody else has changed the mapping, the rest has no goal and no proof.
    ///
    /// A service that is up receives what the plan gives it, whatever its score. If the services
    /// have changed so that the rest doesn't reach its goal, it has no goal and no proof.
    ///
    /// # Errors
    ///
    /// [`RestError::OtherDigits`].
    ///
    /// # Examples
    ///
    /// ```
    /// use meta0::{Digits, PrefixMapping, Service, Topology};
    ///
    /// let service = |name: &str| Service::new(name, format!("host-{name}.d0").parse().unwrap());
    /// let cluster = Topology::new(["a", "b", "c", "d"].map(service))?;
    /// let digits = Digits::try_from(1)?;
    /// let mapping = |rows: [[&str; 2]; 3]| PrefixMapping::from_rows(digits, digits.bases().zip(rows));
    /// let old = mapping([["a", "b"]; 3])?;
    /// let plan = old.diff(&mapping([["a", "c"], ["a", "d"], ["a", "c"]])?)?;
    ///
    /// // Since the plan was made, `d` went down, and somebody else has moved the last base.
    /// let today = cluster.with_up("d", false)?;
    /// let now = mapping([["a", "b"], ["a", "b"], ["x", "y"]])?;
    /// assert!(!plan.progress(&now).is_on_the_way());
    /// let (rest, left_out) = plan.rest_on(&now, &today)?;
    /// assert_eq!(now.apply(&rest)?, mapping([["a", "c"], ["a", "b"], ["x", "y"]])?);
    /// assert!(left_out.iter().map(|base| base.index()).eq([1, 2]));
    ///
    /// // The plan without these bases, as if it had been made so.
    /// assert_eq!(plan.without_bases(&old, &left_out)?.moves(), 1);
    ///
    /// // Without the services, only the foreign base is left out.
    /// assert_eq!(plan.own_rest(&now, None)?.1, left_out[1..]);
    /// assert_eq!(plan.own_rest(&now, Some(&today))?.1, left_out[1..]);
    /// assert!(plan.own_undo(&now, Some(&today))?.0.is_empty());
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn rest_on(
        &self,
        now: &PrefixMapping,
        topology: &Topology,
    ) -> Result<(Self, Vec<Base>), RestError> {
        let (rest, left_out) = self.own_rest(now, Some(topology))?;
        let (rest, left_out) = rest.without_impossible(now, topology, left_out);
        if rest.goal().is_none() || rest.verify(now, topology).is_ok() {
            return Ok((rest, left_out));
        }
        Ok((rest.without_goal(), left_out))
    }

    /// Returns the plan that undoes the completed changes, the last wave first, and the bases that
    /// it leaves out. `now` is the current mapping, and `topology` has the current services.
    ///
    /// Bases are left out as by [`Plan::rest_on`]. So are those that [started
    /// empty](Plan::starting_empty): an undo would copy them over their old copies, which have the
    /// data.
    ///
    /// # Errors
    ///
    /// [`RestError::OtherDigits`].
    pub fn undo_on(
        &self,
        now: &PrefixMapping,
        topology: &Topology,
    ) -> Result<(Self, Vec<Base>), RestError> {
        let (undo, left_out) = self.own_undo(now, Some(topology))?;
        Ok(undo.without_impossible(now, topology, left_out))
    }

    /// Removes the bases that the services of `topology` can't change, and adds them to `left_out`.
    /// The plan must be for the `current` mapping.
    fn without_impossible(
        self,
        current: &PrefixMapping,
        topology: &Topology,
        left_out: Vec<Base>,
    ) -> (Self, Vec<Base>) {
        let without_steps = self.bases_without_steps(current, topology).unwrap_or_default();
        let mut impossible: Vec<_> = without_steps.into_iter().map(|(base, _)| base).collect();

        // A plan that only changes addresses accepts receivers that are down, but they must exist.
        for change in self.changes() {
            if change.to.is_some_and(|receiver| topology.find(receiver).is_none()) {
                impossible.push(change.base);
            }
        }

        // A base that has died since the plan was made must not start empty.
        let intended: Vec<_> = self.starting_empty().collect();
        let plan = self.starting_on(current, topology);
        let is_intended = |base: &Base| intended.binary_search(base).is_ok();
        impossible.extend(plan.starting_empty().filter(|base| !is_intended(base)));

        if impossible.is_empty() {
            return (plan, left_out);
        }
        let possible = plan.without(&impossible, &current.renamed(&plan.aliases));
        (possible, distinct_sorted(left_out.into_iter().chain(impossible)))
    }

    /// The inverse of the completed changes, for the mapping with `current_digest`. Bases that
    /// started empty are left out.
    fn undo(&self, position: &Position<'_>, current_digest: u64) -> Self {
        let done = |index| position.done(index).filter(|change| !self.starts_empty(change.base));
        let digests = Digests { before: self.before, after: current_digest };
        self.subset(done, digests, Origin::Part).inverse()
    }

    /// Returns the mapping with the names of the plan, and the progress of each base in it.
    fn position_in<'a>(
        &self,
        mapping: &'a PrefixMapping,
        intent: Intent<'_>,
    ) -> Result<(Cow<'a, PrefixMapping>, Position<'_>), RestError> {
        if self.digits != mapping.digits() {
            return Err(RestError::OtherDigits { plan: self.digits, mapping: mapping.digits() });
        }
        let renamed = mapping.renamed(&self.aliases);
        let position = self.position(&renamed, intent);
        Ok((renamed, position))
    }

    /// Fails if anything but the plan has changed the mapping.
    fn check_no_other_changes(&self, position: &Position<'_>) -> Result<(), RestError> {
        match position.is_elsewhere_changed {
            Some(false) => Ok(()),
            Some(true) => Err(RestError::ChangedElsewhere),
            None => Err(RestError::Foreign { bases: self.bases(&position.foreign) }),
        }
    }

    /// The plan of the changes that `left` keeps, for the mapping `now`. It has the goal and the
    /// proof of the whole plan, unless these may not hold.
    fn rest(
        &self,
        left: impl Fn(usize) -> Option<RawChange<PlanIndex>>,
        now: &PrefixMapping,
        topology: Option<&Topology>,
    ) -> Self {
        let digests = Digests { before: now.digest(), after: self.after };
        let mut rest = self.subset(&left, digests, self.origin.clone());
        let moves_done = self.moves() - rest.moves();
        if let Origin::Goal(goal) = &self.origin {
            rest.origin = Origin::Goal(Box::new(rest.remaining_goal(goal, moves_done)));
            rest.settings.clone_from(&self.settings);
        }
        rest.proof.clone_from(&self.proof);
        if let Some(proof) = &mut rest.proof {
            // The top of this file shows why the certificate proves this bound.
            proof.lower_bound = proof.lower_bound.saturating_sub(moves_done);
        }
        rest.shortfall.clone_from(&self.shortfall);

        let is_in_doubt = rest.refills_a_service(now) || self.may_give_up_a_gain(&left, now);
        if is_in_doubt && topology.is_none_or(|topology| rest.verify(now, topology).is_err()) {
            return rest.without_goal();
        }
        rest
    }

    fn without_goal(&self) -> Self {
        let digests = Digests { before: self.before, after: self.after };
        self.subset(|index| Some(self.changes[index]), digests, Origin::Part)
    }

    /// Whether a limited plan raises the load of a service to more than its maximum.
    fn refills_a_service(&self, now: &PrefixMapping) -> bool {
        if self.settings.max_loads.is_empty() || !self.goal().is_some_and(Goal::limits_moves) {
            return false;
        }
        let Ok(end) = now.apply(self) else { return false };
        let loads_now = loads_by_name(now);
        let final_loads = loads_by_name(&end);
        self.max_loads().any(|(service, max_load)| {
            let final_load = final_loads.get(service);
            final_load > loads_now.get(service) && final_load > Some(&max_load.get())
        })
    }

    /// Whether a base has got a replica, has to lose one by the changes that are `left`, and may then
    /// have fewer up than wanted. Only limits and holds can leave a base so few.
    fn may_give_up_a_gain(
        &self,
        left: &dyn Fn(usize) -> Option<RawChange<PlanIndex>>,
        now: &PrefixMapping,
    ) -> bool {
        let Some(goal @ Goal::Rebalance(options)) = self.goal() else { return false };
        if !goal.limits_moves() && options.get_hold().is_empty() {
            return false;
        }
        let mut has_gained = vec![false; self.digits.count()];
        for (index, change) in self.changes.iter().enumerate() {
            let base = usize::from(change.base);
            let is_loss = match left(index) {
                None => {
                    has_gained[base] |= change.to.is_some();
                    false
                }
                Some(_) if change.to.is_none() => has_gained[base],
                // A run begins a move only if the peers that stay are up. So their number decides.
                Some(half) => {
                    half.to.is_none() && now.row(base).len() <= goal.rules().replicas().into()
                }
            };
            if is_loss {
                return true;
            }
        }
        false
    }

    /// The goal of the whole plan, reduced by `moves_done`. `self` is the rest of that plan.
    fn remaining_goal(&self, goal: &Goal, moves_done: usize) -> Goal {
        match goal.clone() {
            Goal::Rebalance(mut options) => {
                if let Some(max_moves) = options.get_max_moves() {
                    options = options.max_moves(max_moves.saturating_sub(moves_done));
                }
                Goal::Rebalance(options)
            }
            Goal::Decommission { services, mut options } => {
                if options.bases.is_some() {
                    options.bases = Some(self.changed_bases().collect());
                }
                Goal::Decommission { services, options }
            }
        }
    }
}

fn loads_by_name(mapping: &PrefixMapping) -> BTreeMap<&str, u32> {
    let mut loads = vec![0; mapping.names().count()];
    for name in mapping.rows().flat_map(distinct) {
        loads[name.index()] += 1;
    }
    mapping.names().zip(loads).collect()
}

/// The reason why a plan can't be continued or undone from a mapping.
#[derive(Clone, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum RestError {
    /// The mapping has other digits than the plan.
    #[error("the plan has {} and the mapping {mapping}", plural(plan.get().into(), "digit"))]
    OtherDigits {
        /// The digits of the plan.
        plan: Digits,
        /// The digits of the mapping.
        mapping: Digits,
    },
    /// Some bases are [foreign](Plan::progress). There is at least one, and they ascend.
    #[error("{}: make a new plan from the current mapping", describe_foreign(bases))]
    Foreign {
        /// The bases.
        bases: Vec<Base>,
    },
    /// Replicas that the plan doesn't change have changed.
    #[error("{CHANGED_ELSEWHERE}: make a new plan from the current mapping")]
    ChangedElsewhere,
}

impl fmt::Debug for RestError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::OtherDigits { plan, mapping } => debug_struct!(f, OtherDigits { plan, mapping }),
            Self::Foreign { bases } => debug_struct!(f, Foreign { bases: Brief(bases) }),
            Self::ChangedElsewhere => f.write_str("ChangedElsewhere"),
        }
    }
}
