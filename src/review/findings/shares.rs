//! Fair shares that give some services far more load than others, or defeat their weights.

use std::num::NonZeroU16;

use itertools::Itertools;

use super::purchase::best_purchase_first;
use crate::check::{CheckReport, FullDomain, HighestLoad, ServiceLoad, UsableSpace};
use crate::cluster::{Digits, Level, Ratio, Rules, Service, ServiceIndex, Topology};
use crate::placement::Shares;
use crate::review::{Concern, Drawback, Proposal, Review, Setting};
use crate::util::Shown;

/// The minimum ratio of two loads that is a drawback.
const NOTABLE: Ratio = Ratio::whole(2);

/// The same if the sizes of the disks are known. Whoever gives sizes expects the loads to follow them.
const NOTABLE_WITH_SIZES: Ratio = Ratio::new(5, 4);

/// Other rules are worth a hint if they gain more than this many percent of usable space.
const MIN_GAIN: u16 = 5;

/// Shares are compared as whole numbers, in this many parts of a replica.
const PARTS: u16 = u16::MAX;

/// How far the fair shares of some rules are from loads by weight.
struct Imbalance {
    shares: Shares,
    /// Of the shares.
    highest: HighestLoad,
    space: UsableSpace,
    /// Like `highest`, without the shares that are low only because of a maximum load.
    unintended: HighestLoad,
    /// Whether the shares don't follow the weights, and equal weights would give the same shares.
    ignores_weights: bool,
}

fn percent(ratio: Ratio) -> u64 {
    ratio.times(200).floor().div_ceil(2)
}

impl Imbalance {
    fn new(cluster: &Topology, digits: Digits, rules: Rules) -> Option<Self> {
        let shares = Shares::new(cluster, digits, rules).ok()?;
        let share = |service: ServiceIndex| shares.services()[service.index()];
        let open = cluster.by_location().iter().filter(|&&at| cluster.at(at).is_available());
        let loads = open.map(|&service| (service, share(service).times(PARTS).floor()));
        let highest = HighestLoad::new(cluster, loads.clone(), 0)?;
        let bases = digits.count() as u64 * u64::from(PARTS);
        let space = UsableSpace::new(cluster, bases, loads.clone())?;
        let is_intended = |service| {
            share(service) == Ratio::whole(cluster.at(service).limit(u64::MAX))
                && highest.services.binary_search(&service).is_err()
        };
        let unintended =
            HighestLoad::new(cluster, loads.filter(|&(service, _)| !is_intended(service)), 0)?;

        let available = cluster.services().iter().filter(|service| service.is_available());
        let has_weights = !available.map(Service::weight).all_equal();
        // Equal loads on racks of equal weight follow the weights, although they don't depend on them.
        let ignores_weights = has_weights
            && highest.place.is_some()
            && !weights_have_effect(cluster, digits, rules, &shares);
        Some(Self { shares, highest, space, unintended, ignores_weights })
    }

    fn has_clearly_more_space(&self, other: &Self) -> bool {
        self.space.percent.times(100) > other.space.percent.times(100 + MIN_GAIN)
    }

    fn is_due_to_max_loads(&self, cluster: &Topology, digits: Digits, rules: Rules) -> bool {
        let unlimited =
            cluster.with_each(cluster.by_location(), |service| service.with_max_load(None));
        Self::new(&unlimited, digits, rules).is_some_and(|other| other.has_clearly_more_space(self))
    }

    /// What these shares promise, if they are clearly more even than the `old` ones.
    fn improvement_on(&self, old: &Self, has_weights: bool, space: UsableSpace) -> Option<String> {
        let is_larger = self.has_clearly_more_space(old);
        let uses_weights = old.ignores_weights && !self.ignores_weights;
        let becomes_even = old.unintended.place.is_some() && self.unintended.place.is_none();
        (is_larger || uses_weights || becomes_even).then(|| match self.unintended.place {
            None if has_weights => "gives each service a load by its weight".to_owned(),
            None => "gives all services the same load".to_owned(),
            // With sizes, this advice ends with its room.
            _ if is_larger && space.has_sizes => "evens out the loads".to_owned(),
            _ if is_larger => format!("makes {}{}", space.room_text(), space.assumption()),
            _ => "lets the weights take effect".to_owned(),
        })
    }

    /// Whether a mapping has these shares as its loads, and fills up where they do. Holds, put locks
    /// and a tolerance give it other loads, and rounding can make a small disk the fullest.
    fn is_reached_by(&self, check: &CheckReport, cluster: &Topology) -> bool {
        let has_share = |load: &ServiceLoad| {
            load.service().is_some_and(|at| self.shares.service_band(at).distance(load.load()) == 0)
        };
        let fullest = check.highest_load(cluster).map(|highest| highest.service);
        check.loads().iter().all(has_share)
            && fullest.is_some_and(|service| self.highest.services.contains(&service))
    }

    /// The parts of the fullest services: `33% of the replicas to 6% of the space`.
    fn parts(&self, cluster: &Topology, all_replicas: u64) -> String {
        let weight = |service: &Service| u64::from(service.weight().get());
        let fullest = self.highest.services.iter();
        let of_fullest = fullest.clone().map(|&service| weight(cluster.at(service))).sum();
        let available = cluster.services().iter().filter(|service| service.is_available());
        let space = Ratio::new(of_fullest, available.map(weight).sum());

        let shares =
            fullest.map(|service| self.shares.services()[service.index()].times(PARTS).floor());
        let replicas = Ratio::new(shares.sum(), all_replicas * u64::from(PARTS));
        let [replicas, space] = [replicas, space].map(|part| {
            let decimals = if part < Ratio::new(1, 100) { 2 } else { 0 };
            part.times(100).to_decimal(decimals)
        });
        let whole = if cluster.has_sizes() { "space" } else { "services" };
        format!("{replicas}% of the replicas to {space}% of the {whole}")
    }
}

impl HighestLoad {
    /// Whether a review would mention such a difference between the loads of this cluster.
    #[must_use]
    pub fn is_notable(&self, topology: &Topology) -> bool {
        let notable = if topology.has_sizes() { NOTABLE_WITH_SIZES } else { NOTABLE };
        self.place.is_some() && percent(self.ratio) >= percent(notable)
    }
}

/// What the rules of the `new` review promise, if their shares are clearly more even.
pub(in crate::review) fn more_even_loads(old: &Review, new: &Review) -> Option<String> {
    let digits = old.plan.digits();
    let old_imbalance = Imbalance::new(&old.target, digits, old.options.rules)?;
    let new_imbalance = Imbalance::new(&new.target, digits, new.options.rules)?;
    let space = new.safety.check_after.usable_space(&new.target)?;
    new_imbalance.improvement_on(&old_imbalance, new.target.has_weights(), space)
}

/// Whether the loads of services differ clearly more after a plan than before it.
pub(super) fn makes_loads_unequal(review: &Review) -> bool {
    let ratio = |check: &CheckReport| Some(check.highest_load(&review.target)?.ratio);
    match (ratio(&review.safety.check_before), ratio(&review.safety.check_after)) {
        (Some(before), Some(after)) => after.times(4) >= before.times(5),
        _ => true,
    }
}

/// The note about unequal shares. It names the domains that fill up first, and the rule that causes
/// this.
///
/// Either domains of different sizes get equal loads, or a cap limits a large domain. The shares
/// for the whole cluster show which, since only the caps affect them.
pub(super) fn unequal_loads(
    cluster: &Topology,
    digits: Digits,
    rules: Rules,
    check: &CheckReport,
) -> Option<Drawback> {
    let current = Imbalance::new(cluster, digits, rules)?;
    let highest = &current.highest;
    if !current.unintended.is_notable(cluster) && !current.ignores_weights {
        return None;
    }

    let has_weights = cluster.has_weights();
    let by_service = RulesByService::new(rules, cluster)?;
    let best = Imbalance::new(cluster, digits, by_service.rules)?;
    let promise = best.improvement_on(&current, has_weights, best.space);
    let full = full_domain(cluster, digits, by_service.rules, &best.shares, best.unintended.lowest);
    let level = rules.get_level();

    let cause = match (&promise, full) {
        (Some(_), _) => format!("equal loads on all {level}s give"),
        (None, _) if current.is_due_to_max_loads(cluster, digits, rules) => {
            "the maximum loads give".to_owned()
        }
        (None, Some(full)) => format!("{} gives", full.rule(rules)),
        (None, None) => "the rules give".to_owned(),
    };
    let parts = current.parts(cluster, digits.count() as u64 * u64::from(rules.replicas()));

    // Loads are whole numbers, so their figure differs a little from that of the shares.
    let usable = match check.usable_space(cluster) {
        Some(space) if current.is_reached_by(check, cluster) => format!("{space} usable"),
        _ => format!("{} usable at fair shares", current.space),
    };
    let domains = best_purchase_first(&highest.domains, cluster, digits, rules);
    let fullest = FullDomain::listed(&domains).map(|place| {
        let fills = if domains.len() == 1 { "fills" } else { "fill" };
        format!("{place} {fills} up first, with {usable}{}", current.space.assumption())
    });
    let ignored = current.ignores_weights.then_some("weights have no effect");
    let fact = ignored.into_iter().chain(fullest.as_deref()).join(", so ");
    let names =
        [highest.service, current.unintended.lowest].map(|service| cluster.at(service).address());
    let concern = if has_weights { Concern::Weight } else { Concern::Unequal };
    let note = Drawback::note(concern, fact).because(format!("{cause} {parts}"));
    // The lack of names tells a program that the weights have no effect.
    let note = if current.ignores_weights { note } else { note.with_names(names) };
    let proposal = promise.map(|promise| Proposal::new(by_service.settings, promise));
    Some(note.with_proposals(proposal))
}

/// The level at which each service gets a load by its weight. `None` is the whole cluster: equal
/// loads on all volumes would defeat weights.
pub(super) fn level_of_services(cluster: &Topology) -> Option<Level> {
    if cluster.has_weights() { None } else { Some(Level::Volume) }
}

pub(super) const fn with_level(rules: Rules, level: Option<Level>) -> Rules {
    match level {
        Some(level) => rules.level(level),
        None => rules.cluster_level(),
    }
}

/// Rules that divide the load among services instead of domains.
struct RulesByService {
    rules: Rules,
    /// The settings that lead to these rules.
    settings: Vec<Setting>,
}

impl RulesByService {
    /// Changes the level of the `old` rules, and keeps their caps.
    fn new(old: Rules, cluster: &Topology) -> Option<Self> {
        let new_level = level_of_services(cluster);
        let mut rules = with_level(old, new_level);
        let mut settings = vec![Setting::Level(new_level)];

        // A degradation sets a cap at the level of the rules. If the old level loses its cap, the
        // settings have to state that cap.
        let old_level = old.get_level();
        let old_cap = old.cap(old_level);
        if rules.cap(old_level) > old_cap {
            rules = rules.at_most(old_level, old_cap).ok()?;
            settings.push(Setting::caps(rules, cluster));
        }
        Some(Self { rules, settings })
    }
}

/// A domain that has as many replicas of each base as its cap allows.
#[derive(Clone, Copy)]
struct Full<'a> {
    level: Level,
    name: &'a str,
    cap: u16,
}

impl Full<'_> {
    /// The rule that sets the cap.
    fn rule(self, rules: Rules) -> String {
        if self.cap < rules.cap(self.level) {
            return format!("at_most {}={}", Shown(self.name), self.cap);
        }
        rules.describe_cap(self.level)
    }
}

/// The domain whose cap keeps a service from getting a larger share.
fn full_domain<'a>(
    cluster: &'a Topology,
    digits: Digits,
    rules: Rules,
    shares: &Shares,
    service: ServiceIndex,
) -> Option<Full<'a>> {
    Level::ALL.into_iter().find_map(|level| {
        let domain = cluster.domain_of(level, service)?;
        let cap = cluster.caps(rules, level)(domain);
        let capacity = Ratio::whole(digits.count() as u64 * u64::from(cap));
        let is_full = cap < rules.replicas() && shares.domains(level)[domain] == capacity;
        is_full.then(|| Full { level, name: cluster.domains(level)[domain].name(), cap })
    })
}

/// Whether the shares differ from those without weights.
fn weights_have_effect(cluster: &Topology, digits: Digits, rules: Rules, shares: &Shares) -> bool {
    let unweighted =
        cluster.with_each(cluster.by_location(), |service| service.with_weight(NonZeroU16::MIN));
    let Ok(unweighted_shares) = Shares::new(&unweighted, digits, rules) else { return true };
    unweighted_shares.services() != shares.services()
}
