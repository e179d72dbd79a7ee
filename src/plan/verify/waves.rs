//! Verifies that the waves of a plan are safe.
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

use crate::cluster::Topology;
use crate::mapping::{PrefixMapping, RawChange};
use crate::placement::Bounds;
use crate::plan::Plan;
use crate::util::{MappingIndex, Place, PlanIndex};

/// A name of the mapping or the plan, as an index into the names of both. Those of the mapping come
/// first, so they keep their indices.
type Holder = usize;

/// Checks the intermediate states of one base after the other.
pub(super) struct SafetyCheck {
    /// The holder for each name of the plan.
    plan_holders: Vec<Holder>,
    /// Whether each holder is up.
    is_up: Vec<bool>,
    /// The caps of each rule, coarsest level first. They are separate, since a base that already
    /// breaks one rule must still keep the others.
    caps: Vec<Cap>,
    /// The distinct holders of the base before the plan.
    before: Vec<Holder>,
    /// The distinct holders of the base in the current state.
    current: Vec<Holder>,
    /// Holders that are in the row a second time. Removing such a repeat removes no replica.
    repeats: Vec<Holder>,
}

/// The maximum number of replicas of a base in each domain of a level.
struct Cap {
    /// By domain.
    max_replicas: Vec<u16>,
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
    pub(super) fn new(
        plan: &Plan,
        before: &PrefixMapping,
        mut places: Vec<Place>,
        topology: &Topology,
        bounds: &Bounds,
    ) -> Self {
        let mut plan_holders = Vec::with_capacity(plan.names.len());
        for name in &plan.names {
            if let Some(known) = before.index_of(name) {
                plan_holders.push(known.index());
            } else {
                plan_holders.push(places.len());
                places.push(
                    topology.find(name).map_or(Place::NONE, |service| topology.place(service)),
                );
            }
        }

        let mut caps = Vec::new();
        for rule in &bounds.caps.by_rule {
            // A rule that allows all replicas in every domain restricts nothing.
            if rule.most.iter().all(|&cap| cap >= bounds.rules.replicas()) {
                continue;
            }
            let domain = |&place| Some(topology.domain_at(rule.level, topology.index_at(place)?));
            let domains = places.iter().map(domain).collect();
            caps.push(Cap { max_replicas: rule.most.clone(), domains });
        }

        Self {
            plan_holders,
            is_up: topology.are_up(&places),
            caps,
            before: Vec::new(),
            current: Vec::new(),
            repeats: Vec::new(),
        }
    }

    /// Whether every state of a base is safe. If moves are limited, `wanted` is the number of
    /// replicas that the rules want, and the last state is checked too.
    pub(super) fn is_safe(
        &mut self,
        row: &[MappingIndex],
        changes: &[RawChange<PlanIndex>],
        wanted: Option<usize>,
    ) -> bool {
        let checked_states = if wanted.is_some() { changes.len() } else { changes.len() - 1 };
        if checked_states == 0 {
            return true;
        }

        self.start(row);
        let before = self.count();
        let mut lowest = before;
        for (index, &change) in changes.iter().enumerate() {
            let receiver = self.apply(change);
            if index < checked_states {
                let count = self.count();
                lowest.replicas = lowest.replicas.min(count.replicas);
                lowest.up = lowest.up.min(count.up);
                if receiver.is_some_and(|receiver| self.exceeds_cap(receiver)) {
                    return false;
                }
            }
        }

        let after = self.count();
        let required_replicas = before.replicas.min(wanted.unwrap_or(after.replicas));
        let required_up = before.up.min(wanted.unwrap_or(after.up));
        lowest.replicas >= required_replicas && lowest.up >= required_up
    }

    /// Loads a row of the mapping, in which equal names are adjacent.
    fn start(&mut self, row: &[MappingIndex]) {
        self.before.clear();
        self.repeats.clear();
        for holder in row.iter().map(|name| name.index()) {
            if self.before.last() == Some(&holder) {
                self.repeats.push(holder);
            } else {
                self.before.push(holder);
            }
        }
        self.current.clone_from(&self.before);
    }

    fn count(&self) -> Count {
        let up = self.current.iter().filter(|&&holder| self.is_up[holder]).count();
        Count { replicas: self.current.len(), up }
    }

    /// Applies a change. Returns the holder that receives a replica.
    fn apply(&mut self, change: RawChange<PlanIndex>) -> Option<Holder> {
        if let Some(&leaver) = self.plan_holders.get(change.from.index()) {
            let is_leaver = |&holder: &Holder| holder == leaver;
            if let Some(repeat) = self.repeats.iter().position(is_leaver) {
                self.repeats.swap_remove(repeat);
            } else if let Some(replica) = self.current.iter().position(is_leaver) {
                self.current.swap_remove(replica);
            }
        }

        let receiver = *self.plan_holders.get(change.to.index())?;
        if self.current.contains(&receiver) {
            self.repeats.push(receiver);
        } else {
            self.current.push(receiver);
        }
        Some(receiver)
    }

    /// Whether a domain of `holder` has more replicas than its cap and than before the plan.
    fn exceeds_cap(&self, holder: Holder) -> bool {
        for Cap { max_replicas, domains } in &self.caps {
            let Some(domain) = domains[holder] else { return false };
            let is_in_domain = |other: &&Holder| domains[**other] == Some(domain);
            let count = self.current.iter().filter(is_in_domain).count();
            // A replica that is alone in a domain is also alone in the smaller domains within it.
            if count <= 1 {
                return false;
            }
            let is_above_cap = count > max_replicas[domain].into();
            if is_above_cap && count > self.before.iter().filter(is_in_domain).count() {
                return true;
            }
        }
        false
    }
}
