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

use thiserror::Error;

use super::course::WithoutSteps;
use super::left_out::{LeftOut, Omission};
use super::ownership::{Extent, Intent};
use super::position::Position;
use super::{ApplyError, Digests, Origin, Plan};
use crate::cluster::{Digits, Topology};
use crate::mapping::{PrefixMapping, RawChange, distinct};
use crate::proof::Goal;
use crate::util::{PlanIndex, distinct_sorted, plural};

impl Plan {
    /// Splits the plan after the first `waves` waves. `mapping` is the one before the plan.
    ///
    /// A run changes all services of a dead or missing base in the first wave. So it can't carry out
    /// a part that has only some of the waves of such a base.
    ///
    /// The first part has no goal and no proof. The second part usually keeps those of the whole
    /// plan, as in [`Plan::rest_on`]. Takes as long as [`PrefixMapping::apply_waves`].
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

    /// Returns the plan for the changes that are left, and the bases that it leaves out. `now` is the
    /// current mapping, and `cluster` has the current services.
    ///
    /// The rest of a minimal plan is minimal too, and keeps its goal and certificate. Its lower
    /// bound, and a maximum number of moves in its goal, are reduced by the number of completed
    /// moves. If the goal is a decommission of some bases, it keeps only those that still change.
    /// After each wave, no base breaks a rule that it kept before the whole plan.
    ///
    /// The bases that are left out stay as they are. [`Omission`] has the reasons. To place these bases,
    /// rebalance on the same topology. A service that is up receives what the plan gives it, whatever
    /// its score.
    ///
    /// With `None` for the cluster, all services count as up, the addresses show only the hosts, and
    /// **no cap of a rack or site is checked**.
    ///
    /// The rest has no goal and no proof if somebody else has changed the mapping, or if it doesn't
    /// reach its goal with the current services. The same holds if a plan with limits or holds has
    /// passed a state that may be better than its end: the rest fills a service beyond its maximum load
    /// again, or takes a replica from a base that has got one.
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
    /// let plan = old.diff(&mapping([["a", "c"], ["a", "d"], ["a", "c"]])?, None)?;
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
    /// assert_eq!(*plan.rest_on(&now, None)?.1, left_out[1..]);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn rest_on<'a>(
        &self,
        now: &PrefixMapping,
        cluster: impl Into<Option<&'a Topology>>,
    ) -> Result<(Self, LeftOut), RestError> {
        let cluster = cluster.into();
        let intent = Intent { is_back: false, extent: Extent::All, locations: cluster };
        let (renamed, position) = self.position_in(now, intent)?;
        let left = |index| position.left(index);
        let rest = match position.is_elsewhere_changed {
            Some(false) => self.rest(left, &renamed, cluster),
            // The goal, the proof and the digests of the plan don't hold for this mapping.
            Some(true) | None => {
                self.subset(left, Digests::UNKNOWN, Origin::Part).rebased_on(&renamed)
            }
        };
        let mut left_out = LeftOut::default();
        left_out.add(self.bases(&position.foreign), &Omission::Foreign);

        let Some(cluster) = cluster else { return Ok((rest, left_out)) };
        let rest = rest.without_impossible(now, cluster, &mut left_out);
        if rest.goal().is_none() || rest.verify(now, cluster).is_ok() {
            return Ok((rest, left_out));
        }
        Ok((rest.without_goal(), left_out))
    }

    /// Returns the plan that undoes the completed changes, the last wave first, and the bases that
    /// it leaves out. The arguments are those of [`Plan::rest_on`].
    ///
    /// # Errors
    ///
    /// [`RestError::OtherDigits`].
    pub fn undo_on<'a>(
        &self,
        now: &PrefixMapping,
        cluster: impl Into<Option<&'a Topology>>,
    ) -> Result<(Self, LeftOut), RestError> {
        let cluster = cluster.into();
        let intent = Intent { is_back: true, extent: Extent::All, locations: cluster };
        let (renamed, position) = self.position_in(now, intent)?;
        let mut undo = self.undo(&position, renamed.digest());
        let mut left_out = LeftOut::default();
        if !self.starting_empty.is_empty() || position.is_elsewhere_changed != Some(false) {
            let done = (0..self.changes.len()).filter_map(|index| position.done(index));
            let started_empty =
                done.map(|change| change.base).filter(|&base| self.starts_empty(base));
            left_out.add(self.bases(&distinct_sorted(started_empty)), &Omission::StartedEmpty);
            left_out.add(self.bases(&position.foreign), &Omission::Foreign);
            undo = undo.rebased_on(&renamed);
        }
        if let Some(cluster) = cluster {
            undo = undo.without_impossible(now, cluster, &mut left_out);
        }
        Ok((undo, left_out))
    }

    /// Removes the bases that the services of `cluster` can't change, and adds them to `left_out`.
    /// The plan must be for the `current` mapping.
    fn without_impossible(
        self,
        current: &PrefixMapping,
        cluster: &Topology,
        left_out: &mut LeftOut,
    ) -> Self {
        let mut blocked =
            BTreeMap::from_iter(self.bases_without_steps(current, cluster).unwrap_or_default());
        // A plan that only changes addresses accepts receivers that are down, but they must exist.
        for change in self.changes() {
            if let Some(receiver) = change.to
                && cluster.find(receiver).is_none()
            {
                blocked.insert(change.base, WithoutSteps::Down { service: receiver.to_owned() });
            }
        }

        // A base that has died since the plan was made must not start empty.
        let intended: Vec<_> = self.starting_empty().collect();
        let plan = self.starting_on(current, cluster);
        let dead: Vec<_> =
            plan.starting_empty().filter(|base| intended.binary_search(base).is_err()).collect();

        let impossible: Vec<_> = blocked.keys().chain(&dead).copied().collect();
        if impossible.is_empty() {
            return plan;
        }
        left_out
            .extend(blocked.into_iter().map(|(base, reason)| (base, Omission::Blocked(reason))));
        left_out.add(dead, &Omission::Dead);
        plan.without(&impossible, &current.renamed(&plan.aliases))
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
        let is_restricted = self.settings.may_leave_bases_short();
        if !goal.limits_moves() && options.get_hold().is_empty() && !is_restricted {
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
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum RestError {
    /// The mapping has other digits than the plan.
    #[error("the plan has {} and the mapping {mapping}", plural(plan.get(), "digit"))]
    OtherDigits {
        /// The digits of the plan.
        plan: Digits,
        /// The digits of the mapping.
        mapping: Digits,
    },
}
