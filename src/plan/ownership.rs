//! Decides which rows of a mapping are still those of a plan.
//!
//! A plan has its changes, but not the other services of a base. If the digest matches, each row is
//! one that the plan was made for. Otherwise the names of a row can match by chance: a plan moves a
//! base from `b` to `d`, another moves it from `a` to `d`, and the row `b c d` looks half changed.
//!
//! So without the digest, a base that has changes left belongs to the plan only if:
//!
//! 1. its number of services is right for its state;
//! 2. no change takes a replica away, or adds more than are intended;
//! 3. no change breaks a cap of the plan or of the caller, or one that a later plan may have set.
//!    Without locations, only the hosts of the addresses count.
//!
//! Each other base is *foreign*.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU16;

use super::Plan;
use super::course::{Course, Courses, Peers};
use super::position::Position;
use crate::cluster::{Base, Level, Location, Rules, Service, Topology};
use crate::mapping::PrefixMapping;
use crate::proof::Goal;

/// What a caller is about to do with a plan.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Intent<'a> {
    pub(crate) is_back: bool,
    pub(crate) extent: Extent,
    /// Has the locations of the services, and the caps of the caller.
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

        let ownership = Ownership {
            plan: self,
            current,
            intent,
            courses: Courses::new(self.clone(), current),
            counts: ReplicaCounts::new(self, current, &position),
            domains: Domains::new(self, current, intent.locations),
        };
        let mut foreign = self.changed_numbers();
        foreign.retain(|&number| {
            position.foreign.binary_search(&number).is_ok() || !ownership.is_own(self.base(number))
        });
        position.set_foreign(foreign);
        position
    }

    /// The number of replicas that a base is meant to have in a mapping that others have changed.
    #[cfg(feature = "run")]
    pub(crate) fn intended_replicas(&self, now: &PrefixMapping) -> usize {
        let current = now.renamed(&self.aliases);
        ReplicaCounts::new(self, &current, &Position::by_names(self, &current)).intended()
    }
}

/// All that decides whether a row belongs to a plan, if the digest doesn't match.
struct Ownership<'a> {
    plan: &'a Plan,
    current: &'a PrefixMapping,
    intent: Intent<'a>,
    courses: Courses,
    counts: ReplicaCounts,
    domains: Option<Domains<'a>>,
}

impl Ownership<'_> {
    /// Whether a base meets the conditions at the top of this file.
    fn is_own(&self, base: Base) -> bool {
        let row: Peers = self.current.services_of(base).map(str::to_owned).collect();
        let Some(remainder) = Remainder::new(self.courses.get(base), &row, self.intent.is_back)
        else {
            return false;
        };
        if remainder.ahead.is_empty() {
            return true;
        }
        let later_rows = remainder.within(self.intent.extent);
        self.counts.fit(&row, &remainder)
            && later_rows.iter().all(|later| self.is_no_worse(&remainder.start, later))
    }

    /// Whether a `later` row has as many replicas as the `start`, and is placed as well.
    fn is_no_worse(&self, start: &Peers, later: &Peers) -> bool {
        if !self.counts.allow(start, later) {
            return false;
        }
        if self.intent.extent == Extent::HalfDone {
            // The second half of a move only removes a service.
            return true;
        }
        if !self.plan.has_copies {
            // If both addresses are in use, they can be two services with their own files.
            return !later.difference(start).any(|address| self.current.has_name(address));
        }
        self.domains.as_ref().is_none_or(|domains| domains.allow(start, later))
    }
}

/// The rows that a base has yet to pass in one direction, if its names tell the truth.
struct Remainder {
    /// The present row, without the receiver of a half-done change.
    start: Peers,
    is_joined: bool,
    ahead: Vec<Peers>,
    /// The number of services after the whole plan, whatever the direction is.
    planned_count: usize,
}

impl Remainder {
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
    /// That of the plan's rules.
    ruled: Option<usize>,
    /// Whether each base ends the plan with that number. A limit or a hold can prevent this.
    is_exact: bool,
    /// The highest number that a base has, without the receiver of a half-done move. A later plan may
    /// be raising all bases to this number.
    highest: Option<usize>,
}

impl ReplicaCounts {
    fn new(plan: &Plan, current: &PrefixMapping, position: &Position<'_>) -> Self {
        let ruled = plan.goal().map(|goal| goal.rules().replicas().into());
        let joined: BTreeSet<u16> = position.joined_bases().collect();
        let others = current.iter().filter(|(base, _)| !joined.contains(&base.number()));
        let usual = others.map(|(_, row)| row.len()).filter(|&count| count > 0).max();
        // A half-changed row has one service more than the others. A longer row has been raised.
        let longest = current.iter().map(|(_, row)| row.len()).max().unwrap_or(0);
        let is_raised = |usual: usize| longest > usual.max(ruled.unwrap_or(0)) + 1;
        Self {
            ruled,
            is_exact: !plan.settings.may_leave_bases_short()
                && plan.goal().is_some_and(|goal| !goal.limits_moves() && !goal.may_miss_bands()),
            highest: usual.map(|usual| if is_raised(usual) { longest } else { usual }),
        }
    }

    fn intended(&self) -> usize {
        self.ruled.or(self.highest).unwrap_or(0)
    }

    /// Whether a row has more services than any base may need.
    fn has_spare(&self, row: &Peers) -> bool {
        self.highest.is_some_and(|highest| row.len() > highest.max(self.intended()))
    }

    /// Whether the number of services in a row is right for the state that its names suggest.
    fn fit(&self, row: &Peers, remainder: &Remainder) -> bool {
        let ends_as_ruled = !self.is_exact || remainder.planned_count == self.intended();
        ends_as_ruled && (!remainder.is_joined || self.has_spare(row))
    }

    /// Whether a later row has as many services as the `start`, or more up to the
    /// intended number.
    fn allow(&self, start: &Peers, later: &Peers) -> bool {
        (start.len()..=start.len().max(self.intended())).contains(&later.len())
    }
}

/// The failure domains of the services, and their caps.
struct Domains<'a> {
    topology: Cow<'a, Topology>,
    /// `None` if the caps are unknown.
    rules: Option<Rules>,
    /// The caps of single domains that the caller gives, by name. `None` without locations.
    given_caps: Option<&'a BTreeMap<Box<str>, NonZeroU16>>,
    /// For the sites and for the racks, the most replicas that any base has in each domain.
    fullest: [BTreeMap<usize, usize>; 2],
}

impl<'a> Domains<'a> {
    /// `None` if there are no locations, and the addresses make no topology.
    fn new(plan: &Plan, current: &PrefixMapping, locations: Option<&'a Topology>) -> Option<Self> {
        let mut rules = plan.goal().map(Goal::rules);
        let topology = match locations {
            Some(topology) => {
                // Even caps follow from the shares, which may have changed.
                rules = rules.filter(|rules| !rules.is_spread());
                plan.weigh(topology)
            }
            None => Cow::Owned(hosts_by_address(plan, current)?),
        };
        let mut fullest = [BTreeMap::new(), BTreeMap::new()];
        // The extra replica of a half-changed base says nothing about the rules.
        let replicas = rules.map_or(0, |rules| rules.replicas().into());
        for (_, row) in current.iter().filter(|(_, row)| row.len() <= replicas) {
            for level in [Level::Site, Level::Rack] {
                for (domain, count) in replicas_by_domain(&topology, level, row.clone()) {
                    let most = fullest[level.index()].entry(domain).or_default();
                    *most = count.max(*most);
                }
            }
        }
        Some(Self { topology, rules, given_caps: locations.map(Topology::named_caps), fullest })
    }

    /// Whether a later row is spread as well as the [start](Remainder::start).
    fn allow(&self, start: &Peers, later: &Peers) -> bool {
        if later.difference(start).any(|receiver| self.topology.find(receiver).is_none()) {
            return false;
        }
        let count_listed =
            |row: &Peers| row.iter().filter_map(|name| self.topology.find(name)).count();
        let added = count_listed(later).saturating_sub(count_listed(start));
        let mut levels = Level::ALL.into_iter();
        levels.all(|level| {
            !has_several(&self.topology, level) || self.allow_at(level, start, later, added)
        })
    }

    /// `added` replicas may have to share a domain.
    fn allow_at(&self, level: Level, start: &Peers, later: &Peers, added: usize) -> bool {
        let old_counts = replicas_by_domain(&self.topology, level, start);
        let new_counts = replicas_by_domain(&self.topology, level, later);
        new_counts.iter().all(|(&domain, &count)| {
            if count <= old_counts.get(&domain).copied().unwrap_or(0) {
                return true;
            }
            // No cap is below 1.
            let Some(rules) = self.rules else { return count == 1 };
            // A later plan can have had stricter rules, which only the mapping shows. Many bases are in
            // different racks by chance, so a single row shows a rule only for hosts.
            let fullest = match level {
                Level::Site | Level::Rack => self.fullest_in(level, domain),
                Level::Host | Level::Volume => old_counts.values().copied().max().unwrap_or(0),
            };
            count <= self.cap(rules, level, domain).into() && count <= fullest + added
        })
    }

    /// The most replicas that any base has in a site or a rack. An empty domain shows nothing, and counts as
    /// the fullest one of its level.
    fn fullest_in(&self, level: Level, domain: usize) -> usize {
        let by_domain = &self.fullest[level.index()];
        by_domain.get(&domain).or_else(|| by_domain.values().max()).copied().unwrap_or(0)
    }

    /// The cap of the plan or that of the caller, whichever is smaller.
    fn cap(&self, rules: Rules, level: Level, domain: usize) -> u16 {
        let planned = self.topology.caps(rules, level)(domain);
        let Some(given_caps) = self.given_caps else {
            // The rack and the site of a host are unknown, but their caps limit the host too.
            return planned.min(rules.stated_cap(Level::Rack)).min(rules.stated_cap(Level::Site));
        };
        let given = given_caps.get(self.topology.domains(level)[domain].name());
        given.map_or(planned, |given| given.get().min(planned))
    }
}

/// A service that the topology lacks is in no domain.
fn replicas_by_domain(
    topology: &Topology,
    level: Level,
    row: impl IntoIterator<Item: AsRef<str>>,
) -> BTreeMap<usize, usize> {
    let mut counts = BTreeMap::new();
    for service in row.into_iter().filter_map(|name| topology.find(name.as_ref())) {
        *counts.entry(topology.domain_at(level, service)).or_default() += 1;
    }
    counts
}

fn has_several(topology: &Topology, level: Level) -> bool {
    topology.domains(level).len() > 1
}

/// The services on the hosts of their addresses.
fn hosts_by_address(plan: &Plan, current: &PrefixMapping) -> Option<Topology> {
    let names: BTreeSet<&str> =
        current.names().chain(plan.names.iter().map(AsRef::as_ref)).collect();
    let services = names.into_iter().map(|name| Service::new(name, Location::of_host(name)));
    Topology::new(services).ok()
}
