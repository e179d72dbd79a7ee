//! Checks that the result of a plan meets its goal, base by base.
//!
//! The bound is for plans that leave fixed replicas where they are, and that place as many replicas
//! as the rules allow. Any other plan could have fewer moves, so the bound says nothing about it.

use super::greedy::Greedy;
use super::roles::{NameRoles, Role};
use super::terms::{Replicas, Terms};
use super::waiver::Waivers;
use super::{EXCESS_WEIGHT, Potentials};
use crate::cluster::{Base, RuleSet};
use crate::mapping::{PrefixMapping, distinct};
use crate::util::MappingIndex;

/// How a base differs from the result of a plan to the goal.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum WrongResult {
    /// A fixed replica is gone, or a service that gets no replicas has a new one.
    Changed { base: Base },
    /// A replica that should be gone is still there.
    Remains { base: Base },
    /// The rules forbid its set of services, or it has too many replicas.
    Crowded { base: Base },
    /// It could have more replicas.
    Lacking { base: Base, lacking: usize },
}

/// A base before and after a plan.
#[derive(Clone, Copy)]
struct Transition<'a> {
    base: Base,
    before: &'a Replicas,
    /// Here the own replicas are those that the plan has placed, whether they are new or not.
    after: &'a Replicas,
}

impl Terms<'_> {
    /// Checks the result of a plan, and returns its penalty for excess and for loads outside their bands. Fixed
    /// replicas have to stay, and each base needs as many replicas as the rules allow. Returns 0
    /// without a check if the goal keeps all loads in their bands.
    ///
    /// # Errors
    ///
    /// [`WrongResult`] for the first base that fails the check.
    pub(crate) fn penalty_after(&self, after: &PrefixMapping) -> Result<i128, WrongResult> {
        if !self.may_miss_bands {
            return Ok(0);
        }
        // Only the sizes of sets matter here, so any prices will do.
        let zeros = Potentials::zeros(self.topology);
        let mut checker = Checker {
            terms: self,
            greedy: Greedy::new(&self.caps, &self.roles.open, &zeros.services),
            without_offers: Greedy::new(&self.caps, &[], &zeros.services),
            waivers: Waivers::new(self, &zeros),
        };

        let mut loads = vec![0; self.roles.open.len()];
        let mut taken = Vec::new();
        let mut excess = 0;
        self.for_each_transition(after, |transition| {
            checker.check(transition)?;
            if !self.priced_caps.is_empty() {
                taken.clone_from(&transition.before.fixed);
                for &place in &transition.after.own {
                    excess += checker.waivers.price(&taken, place) as i128;
                    taken.push(place);
                }
            }
            for place in transition.after.own.iter().chain(&transition.before.fixed) {
                loads[place.index()] += 1;
            }
            Ok(())
        })?;
        Ok(excess * EXCESS_WEIGHT + self.penalty(&self.without_unavailable(loads)))
    }

    /// Rejects a plan that changes replicas which the goal leaves where they are.
    pub(crate) fn refuse_other_changes(&self, after: &PrefixMapping) -> Result<(), WrongResult> {
        self.for_each_transition(after, |_| Ok(()))
    }

    /// Passes each base before and after a plan to `visit`.
    ///
    /// # Errors
    ///
    /// The errors of `visit`, and [`WrongResult::Changed`] if a fixed replica is gone, or if a
    /// service that gets no replicas has a new one.
    fn for_each_transition(
        &self,
        result: &PrefixMapping,
        mut visit: impl FnMut(Transition<'_>) -> Result<(), WrongResult>,
    ) -> Result<(), WrongResult> {
        let result_names = self.name_roles(result);
        let mut before = Replicas::default();
        let mut after = Replicas::default();
        let bases = self.mapping.digits().bases().enumerate();
        for ((index, base), new_row) in bases.zip(result.rows()) {
            let is_frozen = self.roles.is_frozen(index);
            self.split(index, &mut before);
            self.split_after(new_row, &result_names, is_frozen, &before, &mut after);
            // A short base keeps its dead peers until it changes.
            if self.is_short(index) && self.mapping.services_of(base).eq(result.services_of(base)) {
                after.leaving.clone_from(&before.leaving);
                after.counts.leaving = before.counts.leaving;
            }

            // The counts include replicas on unknown services, which have no place to compare.
            let has_same_fixed = after.counts.fixed == before.counts.fixed
                && before.fixed.iter().all(|place| after.fixed.contains(place));
            if !has_same_fixed {
                return Err(WrongResult::Changed { base });
            }
            visit(Transition { base, before: &before, after: &after })?;
        }
        Ok(())
    }

    /// Groups the replicas of a base after a plan: fixed ones, those on services that can get
    /// replicas, and those that should have left. A new replica on a held service counts as fixed.
    fn split_after(
        &self,
        row: &[MappingIndex],
        names: &NameRoles,
        is_frozen: bool,
        before: &Replicas,
        after: &mut Replicas,
    ) {
        after.clear();
        for name in distinct(row).map(MappingIndex::index) {
            let place = names.place[name];
            let is_fixed = is_frozen || names.role[name] == Role::Fixed;
            let was_there = is_fixed && (place.is_none() || before.fixed.contains(&place));
            let is_open =
                (place.is_some() && self.roles.open[place.index()]) || before.own.contains(&place);
            // In a decommission, a service can have fixed replicas and also get new ones.
            let role = if is_open && !was_there {
                Role::Own
            } else if is_fixed {
                Role::Fixed
            } else {
                Role::Leaving
            };
            after.add(role, place, names.up[name]);
        }
    }
}

/// Checks the number of replicas and the caps of one base after another.
struct Checker<'a> {
    terms: &'a Terms<'a>,
    /// Finds how many replicas a base can place.
    greedy: Greedy<'a>,
    /// Has no open service. So it finds how many of the given services keep the caps.
    without_offers: Greedy<'a>,
    waivers: Waivers<'a>,
}

impl Checker<'_> {
    #[inline]
    fn check(&mut self, transition: Transition<'_>) -> Result<(), WrongResult> {
        let Transition { base, before, after } = transition;
        let to_place = before.to_place;
        let mut possible = self.greedy.min_term(&before.own, &before.fixed, to_place).placed;
        let placed = after.own.len();
        let keeps_caps = if possible == to_place {
            self.without_offers.min_term(&after.own, &before.fixed, placed).placed == placed
        } else if self.terms.roles.is_decommission {
            // A decommission waives no rule. Its bases only have to place as many replicas as they can.
            possible = self.waivers.without_floors(before, to_place).placed;
            self.waivers.allows_all(before, RuleSet::default(), &after.own)
        } else {
            return self.check_without_room(transition);
        };

        if !keeps_caps || placed > to_place {
            return Err(WrongResult::Crowded { base });
        }
        if placed < possible {
            return Err(WrongResult::Lacking { base, lacking: possible - placed });
        }
        if after.counts.leaving > 0 {
            return Err(WrongResult::Remains { base });
        }
        Ok(())
    }

    /// Checks a base that has no room for all its replicas because of held services.
    fn check_without_room(&mut self, transition: Transition<'_>) -> Result<(), WrongResult> {
        let Transition { base, before, after } = transition;
        let terms = self.terms;
        let waived = self.waivers.choose(before);

        let not_fixed = [&after.own[..], &after.leaving].concat();
        if after.own.len() > waived.term.placed
            || !self.waivers.allows_all(before, waived.rules, &not_fixed)
        {
            return Err(WrongResult::Crowded { base });
        }
        if after.counts.leaving > waived.stay {
            return Err(WrongResult::Remains { base });
        }

        let lacking_replicas =
            waived.term.placed + waived.stay - after.own.len() - after.counts.leaving;
        // The base also keeps as many replicas up as it had, up to the wanted number.
        let not_fixed_up = not_fixed.iter().filter(|&&place| terms.is_up(place)).count();
        let min_up = before.counts.up.min(before.wanted);
        let lacking_up = min_up.saturating_sub(before.counts.fixed_up + not_fixed_up);
        let lacking = lacking_replicas.max(lacking_up);
        if lacking > 0 {
            return Err(WrongResult::Lacking { base, lacking });
        }
        Ok(())
    }
}
