//! Verifies that no base gets worse between the waves of a plan, or by a plan with limited moves.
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

use super::{Plan, VerifyError};
use crate::cluster::{Rules, Topology};
use crate::mapping::PrefixMapping;
use crate::mapping::change::RawChange;
use crate::placement::{DomainCaps, RuleCaps, Shares};
use crate::proof::Goal;
use crate::util::{Lists, Name, Place, PlanName};

impl Plan {
    /// Rejects the plan if a base is worse between two waves than before and after the plan. If
    /// moves are limited, also if a base is worse after the plan.
    pub(super) fn refuse_unsafe_waves(
        &self,
        before: &PrefixMapping,
        topology: &Topology,
        shares: &Shares,
        goal: &Goal,
    ) -> Result<(), VerifyError> {
        let wanted = goal.limits_moves().then_some(usize::from(goal.rules().replicas()));
        if wanted.is_none() && self.waves().len() < 2 {
            // No base has more than one change, so there are no states between changes.
            return Ok(());
        }
        let blank = RawChange { base: 0, from: PlanName::NONE, to: PlanName::NONE };
        let changes = self.changes.iter().map(|change| (change.base.into(), *change));
        let changes = Lists::sorted(self.digits.count(), changes, blank);
        let mut judge = Judge::new(self, before, topology, shares, goal.rules());
        for (index, base) in self.digits.bases().enumerate() {
            let changes = changes.get(index);
            if !changes.is_empty() && !judge.is_safe(before.row(index), changes, wanted) {
                return Err(VerifyError::Unsafe { base });
            }
        }
        Ok(())
    }
}

/// A name of the mapping or the plan, as an index into the names of both.
type Holder = usize;

/// Verifies one base after the other.
struct Judge {
    /// The holder for each name of the plan.
    of_plan: Vec<Holder>,
    /// Whether each holder is up.
    is_up: Vec<bool>,
    /// The caps of each rule by itself, since a base that breaks one may keep another. Those of the
    /// coarsest level come first.
    caps: Vec<Cap>,
    /// The holders of the base before the plan, and the current ones; each once.
    was: Vec<Holder>,
    is: Vec<Holder>,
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

impl Judge {
    fn new(
        plan: &Plan,
        before: &PrefixMapping,
        topology: &Topology,
        shares: &Shares,
        rules: Rules,
    ) -> Self {
        let mut places = topology.locate(before.boxed_names());
        let mut add = |name| {
            places.push(topology.find(name).map_or(Place::NONE, |it| topology.place(it)));
            places.len() - 1
        };
        let holder = |name| before.name_of(name).map_or_else(|| add(name), Name::index);
        let of_plan = plan.names.iter().map(AsRef::as_ref).map(holder).collect();
        let is_up = topology.are_up(&places);
        let cap = |RuleCaps { level, most, .. }| {
            let domain = |&place| Some(topology.domain_at(level, topology.index_at(place)?));
            Cap { most, domains: places.iter().map(domain).collect() }
        };
        let caps = DomainCaps::new(topology, rules, Some(shares)).by_rule.into_iter();
        let caps = caps.filter(|caps| caps.most.iter().any(|&most| most < rules.replicas()));
        let caps = caps.map(cap).collect();
        Self { of_plan, is_up, caps, was: Vec::new(), is: Vec::new(), repeats: Vec::new() }
    }

    /// Whether no state of a base is worse than before and after the plan.
    fn is_safe(
        &mut self,
        row: &[Name],
        changes: &[RawChange<PlanName>],
        wanted: Option<usize>,
    ) -> bool {
        let judged = if wanted.is_some() { changes.len() } else { changes.len() - 1 };
        if judged == 0 {
            return true;
        }
        self.start(row);
        let was = self.count();
        let mut least = was;
        for (at, &change) in changes.iter().enumerate() {
            let newcomer = self.make(change);
            if at < judged {
                let is = self.count();
                least.replicas = least.replicas.min(is.replicas);
                least.up = least.up.min(is.up);
                if newcomer.is_some_and(|newcomer| self.is_more_crowded(newcomer)) {
                    return false;
                }
            }
        }
        let is = self.count();
        least.replicas >= was.replicas.min(wanted.unwrap_or(is.replicas))
            && least.up >= was.up.min(wanted.unwrap_or(is.up))
    }

    /// Starts with a row of the mapping, in which equal names are adjacent.
    fn start(&mut self, row: &[Name]) {
        self.was.clear();
        self.repeats.clear();
        for holder in row.iter().map(|name| name.index()) {
            let is_repeat = self.was.last() == Some(&holder);
            if is_repeat { &mut self.repeats } else { &mut self.was }.push(holder);
        }
        self.is.clone_from(&self.was);
    }

    fn count(&self) -> Count {
        let up = self.is.iter().filter(|&&holder| self.is_up[holder]).count();
        Count { replicas: self.is.len(), up }
    }

    /// Applies a change. Returns the holder that receives a replica.
    fn make(&mut self, change: RawChange<PlanName>) -> Option<Holder> {
        let holder = |name: PlanName| self.of_plan.get(name.index()).copied();
        let place = |holders: &[Holder], holder| holders.iter().position(|&it| it == holder);
        if let Some(from) = holder(change.from) {
            if let Some(repeat) = place(&self.repeats, from) {
                self.repeats.swap_remove(repeat);
            } else if let Some(at) = place(&self.is, from) {
                self.is.swap_remove(at);
            }
        }
        let newcomer = holder(change.to)?;
        let is_repeat = self.is.contains(&newcomer);
        if is_repeat { &mut self.repeats } else { &mut self.is }.push(newcomer);
        Some(newcomer)
    }

    /// Whether a domain of `holder` has more replicas than its cap and than before the plan.
    fn is_more_crowded(&self, holder: Holder) -> bool {
        for Cap { most, domains } in &self.caps {
            let is_in = |other: &&Holder| domains[**other] == domains[holder];
            let is = self.is.iter().filter(is_in).count();
            let Some(domain) = domains[holder].filter(|_| is > 1) else {
                // A replica that is alone in a domain is also alone in the smaller domains within
                // it.
                return false;
            };
            if is > most[domain].into() && is > self.was.iter().filter(is_in).count() {
                return true;
            }
        }
        false
    }
}
