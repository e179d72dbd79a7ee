//! Decides which rows of a mapping are still those of a plan.
//!
//! A plan has its changes, but not the other services of a base. If the digest matches, each row is
//! one that the plan was made for. Otherwise the names of a row can match by chance: a plan moves a
//! base from `b` to `d`, another moves it from `a` to `d`, and the row `b c d` looks half changed.
//!
//! So without the digest, a base that has changes left belongs to the plan only if:
//!
//! 1. its number of services is right for its state;
//! 2. no change takes this number away from the intended one;
//! 3. no change puts its replicas closer together, or breaks a cap of the plan.
//!
//! Each other base is *foreign*.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use super::Plan;
use super::course::{Course, Courses, Peers};
use super::position::Position;
use crate::cluster::{Level, Location, Rules, Service, Topology};
use crate::mapping::PrefixMapping;
use crate::proof::Goal;

/// What a caller is about to do with a plan.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Intent<'a> {
    pub(crate) is_back: bool,
    pub(crate) extent: Extent,
    /// Has the locations of the services.
    pub(crate) locations: Option<&'a Topology>,
}

/// The changes that a caller makes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Extent {
    Nothing,
    HalfDone,
    All,
}

impl Intent<'_> {
    pub(super) const LOOK: Self = Self { is_back: false, extent: Extent::Nothing, locations: None };
}

impl Plan {
    /// The progress of each base that still belongs to the plan. The `current` mapping must have the
    /// names of the plan.
    pub(super) fn position(&self, current: &PrefixMapping, intent: Intent<'_>) -> Position<'_> {
        let mut position = Position::by_names(self, current);
        if position.is_elsewhere_changed == Some(false) || self.digits != current.digits() {
            return position;
        }

        let counts = ReplicaCounts::new(self, current, &position);
        let domains = Domains::new(self, current, intent.locations);
        let courses = Courses::new(self.clone(), current);
        let is_own = |number: u16| {
            let base = self.base(number);
            let row: Peers = current.services_of(base).map(str::to_owned).collect();
            let Some(way) = Way::new(courses.get(base), &row, intent.is_back) else { return false };
            if way.ahead.is_empty() {
                return true;
            }
            let is_no_worse = |later: &Peers| {
                // A service that only gets a new address stays where it is.
                let is_placed_well = !self.has_copies
                    || later.is_subset(&way.start)
                    || domains
                        .as_ref()
                        .is_some_and(|domains| domains.allow(&row, &way.start, later));
                counts.allow(&row, later) && is_placed_well
            };
            counts.fit(&row, &way) && way.within(intent.extent).iter().all(is_no_worse)
        };
        let mut foreign = self.changed_numbers();
        foreign.retain(|&base| position.foreign.binary_search(&base).is_ok() || !is_own(base));
        position.set_foreign(foreign);
        position
    }

    /// The number of replicas that a base is meant to have in a mapping that others have changed.
    pub(crate) fn intended_replicas(&self, now: &PrefixMapping) -> usize {
        let current = now.renamed(&self.aliases);
        ReplicaCounts::new(self, &current, &Position::by_names(self, &current)).intended
    }
}

/// The rows that a base has yet to pass in one direction, if its names tell the truth.
struct Way {
    /// The present row, without the receiver of a half-done change.
    start: Peers,
    is_joined: bool,
    ahead: Vec<Peers>,
    /// The number of services after the whole plan, whatever the direction is.
    planned_count: usize,
}

impl Way {
    fn new(course: Course, row: &Peers, is_back: bool) -> Option<Self> {
        let point = course.point(row)?;
        let planned_count = course.last().len();
        let mut ahead = course.rows;
        if is_back {
            ahead.truncate(point.done + usize::from(point.is_joined) + 1);
            ahead.reverse();
        } else {
            ahead.drain(..point.done);
        }
        let start = ahead.remove(0);
        Some(Self { start, is_joined: point.is_joined, ahead, planned_count })
    }

    /// The rows that a caller reaches.
    fn within(&self, extent: Extent) -> &[Peers] {
        match extent {
            Extent::All => &self.ahead,
            Extent::HalfDone if self.is_joined => &self.ahead[..1],
            Extent::HalfDone | Extent::Nothing => &[],
        }
    }
}

/// The numbers of replicas by which a row is judged.
struct ReplicaCounts {
    /// That of most bases, without the missing ones and those that look half changed.
    usual: Option<usize>,
    /// That of the plan's rules, or else the usual one.
    intended: usize,
    has_rules: bool,
}

impl ReplicaCounts {
    fn new(plan: &Plan, current: &PrefixMapping, position: &Position<'_>) -> Self {
        let joined: BTreeSet<u16> = position.joined_bases().collect();
        let mut bases_by_count = BTreeMap::<usize, usize>::new();
        for (base, services) in current.iter() {
            if services.len() > 0 && !joined.contains(&base.number()) {
                *bases_by_count.entry(services.len()).or_default() += 1;
            }
        }
        // In a tie, the higher number of replicas counts.
        let most_common = bases_by_count.into_iter().max_by_key(|&(count, bases)| (bases, count));
        let usual = most_common.map(|(count, _)| count);
        let ruled = plan.goal().map(|goal| usize::from(goal.rules().replicas()));
        Self { usual, intended: ruled.or(usual).unwrap_or(0), has_rules: ruled.is_some() }
    }

    /// Whether the number of services in a row is right for the state that its names suggest.
    fn fit(&self, row: &Peers, way: &Way) -> bool {
        // Without rules, a base can have any number. Only a drop needs to know it.
        if !self.has_rules && way.ahead.iter().all(|later| later.len() >= row.len()) {
            return true;
        }
        // If a later plan has added a replica to all bases, this row has none to spare.
        let has_spare = self.usual.is_some_and(|usual| row.len() > usual);
        way.planned_count == self.intended && (has_spare || !way.is_joined)
    }

    /// Whether a later row has the present number of services, the intended one, or one between.
    fn allow(&self, row: &Peers, later: &Peers) -> bool {
        (row.len().min(self.intended)..=row.len().max(self.intended)).contains(&later.len())
    }
}

/// The failure domains of the services, and their caps.
struct Domains<'a> {
    topology: Cow<'a, Topology>,
    /// `None` if the caps are unknown.
    rules: Option<Rules>,
}

impl<'a> Domains<'a> {
    /// `None` if the rules of the plan need locations that are unknown.
    fn new(plan: &Plan, current: &PrefixMapping, locations: Option<&'a Topology>) -> Option<Self> {
        let topology = match locations {
            Some(topology) => plan.weigh(topology),
            None => Cow::Owned(hosts_by_address(plan, current)?),
        };
        // Even caps follow from the shares, which may have changed.
        let rules = plan.goal().map(Goal::rules).filter(|rules| !rules.is_spread());
        Some(Self { topology, rules })
    }

    /// Whether a later row is spread as well as the [start](Way::start) of the way from the present `row`.
    fn allow(&self, row: &Peers, start: &Peers, later: &Peers) -> bool {
        if later.difference(start).any(|receiver| self.topology.find(receiver).is_none()) {
            return false;
        }
        let count_listed =
            |row: &Peers| row.iter().filter_map(|name| self.topology.find(name)).count();
        let added = count_listed(later).saturating_sub(count_listed(row));
        let mut levels = Level::ALL.into_iter();
        levels.all(|level| {
            !has_several(&self.topology, level) || self.allow_at(level, start, later, added)
        })
    }

    /// `added` replicas may have to share a domain.
    fn allow_at(&self, level: Level, start: &Peers, later: &Peers, added: usize) -> bool {
        let old_counts = self.replicas_by_domain(level, start);
        let new_counts = self.replicas_by_domain(level, later);
        // A later plan can have had stricter rules, which only the row shows.
        let fullest = old_counts.values().copied().max().unwrap_or(0);
        let cap = |domain: usize| match self.rules {
            Some(rules) => {
                usize::from(self.topology.caps(rules, level)(domain)).min(fullest + added)
            }
            // No cap is below 1.
            None => 1,
        };
        new_counts.iter().all(|(&domain, &count)| {
            count <= cap(domain) || count <= old_counts.get(&domain).copied().unwrap_or(0)
        })
    }

    /// A service that the topology lacks is in no domain.
    fn replicas_by_domain(&self, level: Level, row: &Peers) -> BTreeMap<usize, usize> {
        let mut counts = BTreeMap::new();
        for service in row.iter().filter_map(|name| self.topology.find(name)) {
            *counts.entry(self.topology.domain_at(level, service)).or_default() += 1;
        }
        counts
    }
}

fn has_several(topology: &Topology, level: Level) -> bool {
    topology.domains(level).len() > 1
}

/// The services on the hosts of their addresses. `None` if the plan has a rule for domains that the
/// addresses don't show.
fn hosts_by_address(plan: &Plan, current: &PrefixMapping) -> Option<Topology> {
    let names: BTreeSet<&str> =
        current.names().chain(plan.names.iter().map(AsRef::as_ref)).collect();
    let services = names.into_iter().map(|name| Service::new(name, Location::of_host(name)));
    let topology = Topology::new(services).ok()?;
    let Some(rules) = plan.goal().map(Goal::rules) else { return Some(topology) };

    let has_hidden_cap =
        |level| rules.cap(level) < rules.replicas() && !has_several(&topology, level);
    if rules.is_spread() || plan.at_most().len() > 0 || Level::ALL.into_iter().any(has_hidden_cap) {
        return None;
    }
    Some(topology)
}
