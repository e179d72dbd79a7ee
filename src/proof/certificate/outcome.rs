//! Checks the result of a plan against its goal: fixed replicas have to stay, and each base needs
//! as many replicas as the rules allow.
//!
//! The loads are those of fixed and placed replicas. So the cost of loads outside their bands can
//! be subtracted from a bound on the sum of this cost and the moves.

use super::greed::Greed;
use super::parts::{NameParts, Part, Split};
use super::terms::Terms;
use super::waiver::Waivers;
use crate::cluster::Base;
use crate::mapping::{PrefixMapping, distinct};
use crate::util::Name;

impl Terms<'_> {
    /// The cost of loads outside their bands after a plan. 0 if loads can't be outside.
    ///
    /// # Errors
    ///
    /// [`WrongResult`] for the first base that a plan to the goal would not leave like this.
    pub(crate) fn misses_after(&self, after: &PrefixMapping) -> Result<i128, WrongResult> {
        if !self.is_soft {
            return Ok(0);
        }
        let prices = vec![0; self.parts.open.len()];
        let mut greed = Greed::new(&self.caps, &self.parts.open, &prices);
        let mut loads = vec![0; self.parts.open.len()];
        let mut alone = Greed::new(&self.caps, &[], &prices);
        let mut waivers = Waivers::new(self, &prices);
        self.for_each_base_after(after, |base, is_still, was, is| {
            let want = was.counts.wanted(self.replicas, is_still, self.parts.refills_only);
            let most = greed.least(&was.own, &was.fixed, want).placed;
            if most < want && !self.parts.refills_only {
                self.judge_waiver(&mut waivers, base, was, is)?;
            } else {
                let placed = alone.least(&is.own, &was.fixed, is.own.len()).placed;
                if placed < is.own.len() || placed > want {
                    return Err(WrongResult::Crowded { base });
                }
                if placed < most {
                    return Err(WrongResult::Lacking { base, lacking: most - placed });
                }
                if is.counts.leaving > 0 {
                    return Err(WrongResult::Remains { base });
                }
            }
            for place in is.own.iter().chain(&was.fixed) {
                loads[place.index()] += 1;
            }
            Ok(())
        })?;
        Ok(self.misses(&self.of_available(loads)))
    }

    /// Checks a base that has no room for all its replicas because of held services.
    fn judge_waiver(
        &self,
        waivers: &mut Waivers<'_>,
        base: Base,
        was: &Split,
        is: &Split,
    ) -> Result<(), WrongResult> {
        let want = was.counts.wanted(self.replicas, false, false);
        let settled = waivers.settle(was, want);
        let all = [&is.own[..], &is.gone].concat();
        if is.own.len() > settled.placed || !waivers.let_all(was, settled, &all) {
            return Err(WrongResult::Crowded { base });
        }
        if is.counts.leaving > settled.stay {
            return Err(WrongResult::Remains { base });
        }
        let up = was.counts.kept_up + all.iter().filter(|&&place| self.is_up(place)).count();
        let lacking = (settled.placed + settled.stay - is.own.len() - is.counts.leaving)
            .max(was.counts.up.min(self.replicas).saturating_sub(up));
        if lacking > 0 { Err(WrongResult::Lacking { base, lacking }) } else { Ok(()) }
    }

    /// Rejects a plan that changes replicas which the goal leaves where they are.
    pub(crate) fn refuse_other_changes(&self, after: &PrefixMapping) -> Result<(), WrongResult> {
        self.for_each_base_after(after, |_, _, _, _| Ok(()))
    }

    /// Passes each base before and after a plan to `show`.
    ///
    /// # Errors
    ///
    /// The errors of `show`, and [`WrongResult::Changed`] if a fixed replica is gone, or if a service
    /// that gets no replicas has a new one.
    fn for_each_base_after(
        &self,
        after: &PrefixMapping,
        mut show: impl FnMut(Base, bool, &Split, &Split) -> Result<(), WrongResult>,
    ) -> Result<(), WrongResult> {
        let names = self.names_of(after);
        let (mut was, mut is) = (Split::default(), Split::default());
        let rows = self.mapping.rows().zip(after.rows());
        for ((index, base), (before, after)) in self.mapping.digits().bases().enumerate().zip(rows)
        {
            let is_still = self.parts.is_still(index);
            self.names.split(before, is_still, &mut was);
            self.split_after(after, &names, is_still, &was, &mut is);
            if is.counts.kept != was.counts.kept
                || !was.fixed.iter().all(|place| is.fixed.contains(place))
            {
                return Err(WrongResult::Changed { base });
            }
            show(base, is_still, &was, &is)?;
        }
        Ok(())
    }

    /// Divides the replicas of a base after a plan: the fixed ones, those on services that can get
    /// replicas, and those on services that should have lost them. A new replica on a held service
    /// counts as fixed.
    fn split_after(
        &self,
        row: &[Name],
        names: &NameParts,
        is_still: bool,
        was: &Split,
        is: &mut Split,
    ) {
        is.clear();
        for name in distinct(row).map(Name::index) {
            let place = names.place[name];
            let is_fixed = is_still || names.part[name] == Part::Fixed;
            let is_old = is_fixed && (place.is_none() || was.fixed.contains(&place));
            let is_open = place.is_some() && self.parts.open[place.index()];
            let part = match (is_fixed, is_open) {
                (_, true) if !is_old => Part::Own,
                (true, _) => Part::Fixed,
                (false, _) => Part::Leaving,
            };
            is.add(part, place, names.up[name]);
        }
    }
}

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
