//! From an input to its final plan and its verdict.

use std::collections::BTreeSet;

use super::{Concern, Review, Setting, Verdict, Wish};
use crate::check::{CheckReport, ServiceLoad};
use crate::cluster::{Base, Level, ServiceIndex, Topology};
use crate::mapping::PrefixMapping;
use crate::plan::{Plan, WithoutSteps};
use crate::planner::RebalanceError;
use crate::proof::{RebalanceOptions, Strategy};
use crate::replacement::{ReplaceError, ReplaceOptions, same_restrictions};

/// The maximum number of plans that are tried before all bases without a quorum are left out.
const TRIES: usize = 4;

/// An input with exact names.
#[derive(Debug, Clone)]
pub(super) struct Case<'a> {
    pub(super) mapping: &'a PrefixMapping,
    pub(super) namespace: &'a str,
    pub(super) topology: Topology,
    pub(super) options: RebalanceOptions,
    pub(super) wish: Wish,
    pub(super) states_replicas: bool,
}

impl Case<'_> {
    /// The same input with other settings. `None` if they contradict the rules.
    pub(super) fn with(&self, settings: &[Setting]) -> Option<Self> {
        let mut case = self.clone();
        for setting in settings {
            let Self { topology, options, wish, states_replicas, .. } = &mut case;
            let rules = &mut options.rules;
            match *setting {
                Setting::Rebalance(ref drained) => {
                    options.drain.clone_from(drained);
                    *wish = Wish::rebalance().keep_tolerance(wish.keeps_tolerance);
                }
                Setting::Hold(ref names) => options.hold.extend_from_slice(names),
                Setting::AtMost(ref levels, ref domains) => {
                    for level in Level::ALL {
                        *rules =
                            rules.at_most(level, *levels.get(&level).unwrap_or(&u16::MAX)).ok()?;
                    }
                    let caps =
                        domains.iter().filter_map(|(at, &it)| Some((at, it.try_into().ok()?)));
                    *topology = topology.with_at_most(caps).ok()?;
                }
                Setting::Spread(spread) => *rules = rules.spread(spread),
                Setting::MinDist(min_dist) => *rules = rules.min_dist(min_dist),
                Setting::Level(Some(level)) => *rules = rules.level(level),
                Setting::Level(None) => *rules = rules.cluster_level(),
                Setting::Degradation(lost) => *rules = rules.degradation(lost).ok()?,
                Setting::Replicas(n) => {
                    (*rules, *states_replicas) = (rules.with_replicas(n).ok()?, true);
                }
                Setting::MaxLoad(least) => *topology = topology.with_max_loads_raised(least),
                Setting::MaxMoves(most) => options.max_moves = Some(most),
                Setting::MaxMovesPerBase(most) => options.max_moves_per_base = Some(most),
                Setting::Only(only) => wish.only = only,
                Setting::Optimal => wish.strategy = Strategy::Optimal,
                Setting::DropTolerance => wish.keeps_tolerance = false,
                Setting::Unlock => {
                    *topology =
                        topology.with_each(topology.by_location(), |it| it.with_put_locked(false));
                }
            }
        }
        Some(case)
    }

    /// Plans, and takes safer plans while they cost nothing. Each has fewer drawbacks, or the same
    /// and fewer vital sites, so this ends.
    pub(super) fn settle(&self) -> Result<Review, ReplaceError> {
        let (plan, immovable) = self.plan_around()?;
        let mut review = self.judge(plan, immovable);
        while let Some(safer) = self.safer(&review) {
            review = safer;
        }
        Ok(review)
    }

    /// The plain operation, in which further bases stay.
    fn plan(&self, immovable: &[Base]) -> Result<Plan, ReplaceError> {
        let Self { mapping, topology, wish, .. } = self;
        let options = self.holding(immovable);
        if wish.is_decommission() {
            let (held, leaving) =
                (self.select(&options.hold), [&wish.old[..], &options.drain].concat());
            if let Some(&both) = self.select(&leaving).iter().find(|it| held.contains(it)) {
                let service = topology.at(both).address().to_owned();
                return Err(RebalanceError::HeldAndDrained { service }.into());
            }
            let mut own = same_restrictions(&options).drain(wish.emptied()).strategy(wish.strategy);
            own.bases.clone_from(&wish.bases);
            // A decommission can't hold bases, so it names the others.
            if !options.hold_bases.is_empty() {
                let all = || mapping.digits().bases().filter(self.concerns()).collect();
                let is_free = |base: &Base| options.hold_bases.binary_search(base).is_err();
                own.bases.get_or_insert_with(all).retain(is_free);
            }
            Ok(mapping.decommission(topology, &wish.old, &own)?)
        } else if wish.new.is_empty() {
            Ok(mapping.rebalance(topology, &options)?)
        } else {
            let options = ReplaceOptions::new(options).only(wish.only);
            mapping.replace_pairs(topology, wish.old.iter().zip(&wish.new), &options)
        }
    }

    /// The plain operation of a review with other settings.
    pub(super) fn replan(&self, review: &Review, settings: &[Setting]) -> Option<Plan> {
        self.with(settings)?.plan(&review.immovable).ok()
    }

    /// Plans until no changed base lacks a way to elect a master. Also returns the bases left out.
    fn plan_around(&self) -> Result<(Plan, Vec<Base>), ReplaceError> {
        let Self { mapping, topology, .. } = self;
        let (mut stopped, mut immovable) = (mapping.bases_without_quorum(topology), Vec::new());
        let mut plan = self.plan(&[])?;
        for tries in 1..=if stopped.is_empty() { 0 } else { TRIES } {
            let blocked = self.blocked(&plan).filter(|it| it.1 == WithoutSteps::NoElection);
            let mut blocked: BTreeSet<_> = blocked.map(|it| it.0).collect();
            if !stopped.iter().any(|base| blocked.contains(base)) {
                break;
            }
            // Otherwise the next base that gets no quorum would take over the moves.
            if !self.wish.only && !self.is_limited() {
                blocked.extend(self.apply(&plan).bases_without_quorum(topology));
            }
            immovable.extend(stopped.extract_if(.., |it| tries == TRIES || blocked.contains(it)));
            plan = self.plan(&immovable)?;
        }
        Ok((plan, immovable))
    }

    /// The review of a plan, with the drawbacks that decide on plan and verdict.
    fn judge(&self, plan: Plan, immovable: Vec<Base>) -> Review {
        let (topology, after) = (self.topology.clone(), self.apply(&plan));
        let options = self.holding(&immovable).drain(self.wish.emptied());
        let target = plan.target(&topology).drained(&self.select(&options.drain));
        let mut review = Review {
            safety: plan.safety_between((self.mapping, &topology), (&after, &target), &options),
            plan: plan.with_namespace(self.namespace),
            verdict: Verdict::Ok,
            mistakes: Vec::new(),
            drawbacks: Vec::new(),
            advice: Vec::new(),
            after,
            topology,
            options,
            target,
            immovable,
        };
        review.drawbacks = self.harms(&review);
        Review { verdict: self.verdict(&review), ..review }
    }

    fn verdict(&self, review: &Review) -> Verdict {
        let Review { plan, safety, options, .. } = review;
        let is_restricted = self.wish.only
            || self.is_limited()
            || options.hold.len() + options.hold_bases.len() + self.topology.put_locked().count()
                > 0;
        // A run may be under way if some bases have one replica more than most.
        let replicas = usize::from(options.rules.replicas());
        let with = |size| self.mapping.rows().filter(|row| row.len() == size).count();
        let may_run = !self.states_replicas && self.mapping.width() > replicas;
        let must_wait = review.find(Concern::Waiting).is_some()
            || may_run && (1..with(replicas)).contains(&with(replicas + 1));
        match safety.check_after.is_clean() {
            true if safety.is_kept() && !must_wait => Verdict::Ok,
            true => Verdict::OkBut,
            false if !is_restricted => Verdict::NotOk,
            false if plan.shortfall().is_some() => Verdict::Partly,
            false if self.load(&safety.check_after, self.wish.emptied()) > 0 => Verdict::Partly,
            false => Verdict::Done,
        }
    }

    /// A plan for stricter rules that serves these rules as well, and has fewer drawbacks.
    fn safer(&self, review: &Review) -> Option<Review> {
        let flaws = |Review { safety, .. }: &Review| -> BTreeSet<_> {
            let stops = safety.losses.iter().map(|it| (Concern::QuorumLoss, it.level));
            let destroys = safety.confined.iter().map(|it| (Concern::DataLoss, it.level));
            let crowds = (safety.crowded > 0).then_some((Concern::Crowding, Level::Site));
            stops.chain(destroys).chain(crowds).collect()
        };
        review.drawbacks.iter().find_map(|drawback| {
            let other =
                drawback.proposals.iter().find_map(|it| self.replan(review, &it.settings))?;
            let plan = review.plan.with_changes_of(&other, self.mapping, &self.topology)?;
            let can_run = self.blocked(&plan).count() <= self.blocked(&review.plan).count();
            let other = self.judge(plan, review.immovable.clone());
            let (old, new) = (flaws(review), flaws(&other));
            let is_safer = new != old || drawback.concern == Concern::VitalSite;
            (can_run && is_safer && new.is_subset(&old)).then_some(other)
        })
    }

    /// The options with further held bases. They ascend, and lack those that wouldn't move anyway.
    fn holding(&self, more: &[Base]) -> RebalanceOptions {
        let held = self.options.hold_bases.iter().chain(more).copied().filter(self.concerns());
        let hold_bases = held.collect::<BTreeSet<_>>().into_iter().collect();
        RebalanceOptions { hold_bases, ..self.options.clone() }
    }

    /// Tells whether the wish may change a base.
    pub(super) fn concerns(&self) -> impl Fn(&Base) -> bool {
        let leaving = self.addresses(&self.wish.old);
        let named = self.wish.bases.as_ref().map(BTreeSet::from_iter);
        move |base| {
            !self.wish.is_decommission()
                || named.as_ref().is_none_or(|named| named.contains(base))
                    && self.mapping.services_of(*base).any(|name| leaving.contains(name))
        }
    }

    pub(super) fn select(&self, names: &[String]) -> Vec<ServiceIndex> {
        names.iter().flat_map(|name| self.topology.select(name)).collect()
    }

    /// The names that the mapping can have for some services, listed or not.
    pub(super) fn addresses<'n>(&'n self, names: &'n [String]) -> BTreeSet<&'n str> {
        let listed = self.select(names).into_iter().map(|it| self.topology.at(it).address());
        listed.chain(names.iter().map(String::as_str)).collect()
    }

    /// The number of replicas on some services.
    pub(super) fn load(&self, check: &CheckReport, names: &[String]) -> u64 {
        let names = self.addresses(names);
        check.loads().iter().filter(|it| names.contains(it.name())).map(ServiceLoad::load).sum()
    }

    pub(super) fn apply(&self, plan: &Plan) -> PrefixMapping {
        self.mapping.apply(plan).expect("the plan is for this mapping")
    }

    pub(super) fn blocked(&self, plan: &Plan) -> impl Iterator<Item = (Base, WithoutSteps)> {
        plan.bases_without_steps(self.mapping, &self.topology).into_iter().flatten()
    }

    pub(super) const fn is_limited(&self) -> bool {
        self.options.max_moves.is_some() || self.options.max_moves_per_base.is_some()
    }
}
