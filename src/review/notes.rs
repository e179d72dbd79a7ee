//! The drawbacks that change neither plan nor verdict.

use std::collections::BTreeSet;
use std::{iter, slice};

use super::case::Case;
use super::loads::{load_rise, pair};
use super::{Concern, Drawback, Review, Setting};
use crate::check::{BreachKind, CheckOptions};
use crate::cluster::{Level, ServiceIndex};
use crate::plan::Plan;
use crate::util::{Shown, first_few, grouped, plural};

/// The maximum number of waves after which the tolerated losses are checked.
const WAVES: usize = 8;

impl Case<'_> {
    pub(super) fn notes(&self, review @ Review { plan, after, .. }: &Review) -> Vec<Drawback> {
        let mut restored = self.mapping.bases_to_revive(&self.topology);
        restored.retain(|&it| self.mapping.services_of(it).ne(after.services_of(it)));
        let missing = after.missing_bases().filter(|_| !plan.is_empty());
        let notes = [
            Drawback::of_bases(Concern::EmptyStart, plan.starting_empty(), |bases| {
                format!("{bases} will start empty on new services: only old copies have the data")
            }),
            Drawback::of_bases(Concern::Missing, missing, |bases| {
                format!("{bases} will still be missing, so OpenIO rejects all changes")
            }),
            Drawback::of_bases(Concern::LastCopies, restored, |bases| {
                bases
                    + " will be copied from the last replicas that are up, which can be older than \
                       those on services that are down"
            }),
            self.without_quorum(review),
            self.removals(review),
            self.absent(review),
            self.waves(review),
            self.limit(plan),
            self.unfinished(review),
            load_rise(review),
            pair(review),
            self.balance(review),
            self.refill(),
        ];
        notes.into_iter().flatten().collect()
    }

    /// The rebalance that empties the same services, if the wish moves nothing else.
    pub(super) fn as_rebalance(&self) -> Option<Setting> {
        let drained = || [&self.wish.old[..], &self.options.drain].concat();
        (self.wish.only && self.wish.bases.is_none()).then(|| Setting::Rebalance(drained()))
    }

    /// The largest domains down to a level that are down, and neither held nor drained.
    pub(super) fn down_domains(&self, finest: Level) -> Vec<String> {
        let given = [&self.wish.old[..], &self.options.drain, &self.options.hold].concat();
        let (mut taken, mut names) = (BTreeSet::from_iter(self.select(&given)), Vec::new());
        for domain in Level::ALL[..=finest.index()].iter().flat_map(|&it| self.topology.domains(it))
        {
            let is_down = |it: &ServiceIndex| !self.topology.at(*it).is_up() && !taken.contains(it);
            if domain.name() != "-" && self.topology.members(domain).iter().all(is_down) {
                taken.extend(self.topology.members(domain));
                names.push(domain.name().to_owned());
            }
        }
        names
    }

    fn without_quorum(&self, Review { immovable, .. }: &Review) -> Option<Drawback> {
        let stuck = self.mapping.stuck_bases(&self.topology);
        let bases = BTreeSet::from_iter([&stuck[..], immovable].concat());
        let found = Drawback::of_bases(Concern::WithoutQuorum, bases, |bases| {
            format!("{bases} can't be changed: too few replicas are up to elect a master")
        })?;
        // A base with too many replicas needs a new one for its quorum before it can lose others.
        let sizes =
            immovable.iter().filter_map(|&it| self.mapping.services_of(it).len().try_into().ok());
        let most = sizes.max().filter(|&most| most > self.options.rules.replicas());
        let all = self.as_rebalance().into_iter().chain(most.map(Setting::Replicas));
        Some(found.propose(all.map(|it| [it]), "restores their quorum first"))
    }

    fn removals(&self, Review { plan, safety, .. }: &Review) -> Option<Drawback> {
        let removals = Some(plan.removals() as u64).filter(|&removals| removals > 0)?;
        let (wanted, bases) =
            (self.options.rules.replicas(), safety.check_before.count(BreachKind::Excess));
        let have = if bases == 1 { "has" } else { "have" };
        let mut text = format!("this plan removes {}", plural(removals, "replica"));
        text.extend(
            (bases > 0).then(|| format!(": {} {have} more than {wanted}", plural(bases, "base"))),
        );
        // Whoever adds replicas step by step, and forgets their number, would remove them again.
        let most = self.mapping.rows().filter_map(|row| row.len().try_into().ok()).max();
        let keep =
            most.filter(|_| bases > 0 && !self.states_replicas).map(|it| [Setting::Replicas(it)]);
        Some(
            Drawback { bases, ..Drawback::new(Concern::Removals, text) }
                .propose(keep, "keeps them"),
        )
    }

    fn absent(&self, Review { safety, .. }: &Review) -> Option<Drawback> {
        let mut names = self.down_domains(if safety.is_kept() { Level::Site } else { Level::Rack });
        names.retain(|name| self.load(&safety.check_before, slice::from_ref(name)) > 0);
        names.first().filter(|_| self.wish.bases.is_none())?;
        let some = first_few(names.iter().map(|it| Shown(it)), 4);
        let text = format!("a rebalance moves all replicas off {some}, where no service is up");
        let hold: Vec<_> =
            self.as_rebalance().into_iter().chain([Setting::Hold(names.clone())]).collect();
        // Without caps, the other domains still share all replicas.
        let caps =
            self.keeping_tolerance().ok().map(|it| it.caps()).filter(|it| *it != self.caps());
        let all = caps.map(|caps| [&hold[..], &[caps]].concat()).into_iter().chain([hold]);
        let found = Drawback { names, ..Drawback::new(Concern::Absent, text) };
        Some(
            found.propose(
                all,
                &format!("leaves the replicas of {some} in place until their return"),
            ),
        )
    }

    fn unfinished(&self, Review { safety, .. }: &Review) -> Option<Drawback> {
        let text = "the mapping has problems after this plan".to_owned();
        let found =
            (!safety.check_after.is_clean()).then(|| Drawback::new(Concern::Unfinished, text))?;
        // To empty an absent site is no repair.
        let rebalance = self.as_rebalance().filter(|_| self.down_domains(Level::Site).is_empty());
        Some(found.propose(rebalance.map(|it| [it]), "repairs more"))
    }

    /// While bases get more replicas, one with 4 survives no more losses than one with 3.
    fn waves(&self, Review { plan, safety, .. }: &Review) -> Option<Drawback> {
        let survived = |at| safety.check_before.tolerated(at).min(safety.check_after.tolerated(at));
        Level::ALL.into_iter().find(|&level| survived(level) > Some(0))?;
        plan.changes().find(|change| change.from.is_none())?;
        let level = (1..plan.waves().len().min(WAVES)).find_map(|waves| {
            let between = self.mapping.apply_waves(plan, waves).ok()?;
            let check = between.check(&self.topology, &CheckOptions::new(self.options.rules));
            Level::ALL.into_iter().find(|&it| check.tolerated(it) < survived(it))
        })?;
        let text = format!("between two waves, the cluster survives the loss of fewer {level}s");
        Some(Drawback::new(Concern::Waves, text + " than before and after the plan"))
    }

    /// Some moves are only possible together: otherwise a load gets worse, or a dead base gets only
    /// some of its services.
    fn limit(&self, plan: &Plan) -> Option<Drawback> {
        let limits @ [all, per_base] = [self.options.max_moves, self.options.max_moves_per_base];
        let left =
            plan.shortfall().filter(|_| plan.is_empty() && !limits.contains(&Some(0)))?.moves();
        let more =
            iter::successors(Some(1), |more| Some(more * 2)).take_while(|more| more / 2 < left);
        let raised = more.flat_map(|more| {
            let all = all.map(|it| Setting::MaxMoves(it.saturating_add(more)));
            let per_base = per_base.map(|it| Setting::MaxMovesPerBase(it.saturating_add(more)));
            let both = all.clone().zip(per_base.clone()).map(|(one, other)| vec![one, other]);
            all.into_iter().chain(per_base).map(|it| vec![it]).chain(both)
        });
        let found = Drawback::new(Concern::Limit, "some moves have to be made together".into());
        (left > 0).then(|| found.propose(raised, "allows the first ones"))
    }

    fn balance(&self, review @ Review { plan, .. }: &Review) -> Option<Drawback> {
        self.wish.new.first().filter(|_| !self.wish.only)?;
        let (only, new) =
            (self.replan(review, &[Setting::Only(true)])?, self.addresses(&self.wish.new));
        let received = |plan: &Plan| plan.changes().filter_map(|it| new.get(it.to?)).count() as u64;
        let all = plural(plan.moves() as u64, "move");
        let diverted = received(&only).saturating_sub(received(plan));
        let text = match plan.moves().saturating_sub(only.moves()) as u64 {
            0 if diverted == 0 => return None,
            0 => format!(
                "for balance, other services than the new ones get {} of {all}",
                grouped(diverted)
            ),
            more => format!("{} of {all} will only balance or repair", grouped(more)),
        };
        let effect = "replaces the old services and moves nothing else";
        Some(Drawback::new(Concern::Balance, text).propose([[Setting::Only(true)]], effect))
    }

    fn refill(&self) -> Option<Drawback> {
        let (drained, mut names) =
            (self.addresses(&self.options.drain), self.wish.emptied().to_vec());
        names.retain(|name| {
            let mut all = self.topology.select(name).into_iter().map(|it| self.topology.at(it));
            all.any(|it| {
                it.is_available() && !it.is_put_locked() && !drained.contains(it.address())
            })
        });
        let them = if names.len() > 1 { "these services" } else { names.first()? };
        let text = format!("the next rebalance fills {} again", Shown(them));
        Some(Drawback { names, ..Drawback::new(Concern::Refill, text) })
    }
}
