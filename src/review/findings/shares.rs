//! Fair shares that give some services far more load than others, or defeat their weights.

use std::num::NonZeroU16;

use itertools::Itertools;

use crate::check::{CheckReport, ServiceLoad};
use crate::cluster::{Digits, Level, Ratio, Rules, Service, ServiceIndex, Topology, service_label};
use crate::placement::Shares;
use crate::review::{Concern, Drawback, Proposal, Review, Setting};
use crate::util::{Shown, plural};

/// The minimum ratio of two loads that is a drawback, in percent.
const NOTABLE: u128 = 200;

/// The same if services have weights. Whoever gives weights expects the loads to follow them.
const NOTABLE_WITH_WEIGHTS: u128 = 125;

/// Loads below this ratio count as equal, in percent.
const EQUAL: u128 = 105;

/// How far the fair shares of some rules are from loads by weight.
struct Imbalance {
    shares: Shares,
    /// The services with the highest and the lowest load for their weight.
    high: ServiceIndex,
    low: ServiceIndex,
    /// The ratio of their loads for their weight.
    percent: u128,
    /// Whether available services differ in weight, and equal weights would give the same shares.
    ignores_weights: bool,
}

/// The fair share of a service divided by its weight, as a fixed-point number.
struct RelativeLoad {
    service: ServiceIndex,
    value: u128,
}

impl RelativeLoad {
    /// `None` for a service whose low load is intended: it is unavailable, or at its maximum load.
    fn new(cluster: &Topology, shares: &Shares, index: ServiceIndex) -> Option<Self> {
        let service = cluster.at(index);
        let share = shares.services()[index.index()];
        let is_full =
            service.max_load().is_some_and(|max_load| share == Ratio::whole(max_load.get().into()));
        if is_full || !service.is_available() {
            return None;
        }
        let (numerator, denominator) = share.parts();
        let load = numerator.saturating_mul(1 << 48) / denominator;
        Some(Self { service: index, value: load / u128::from(service.weight().get()) })
    }
}

impl Imbalance {
    fn new(cluster: &Topology, digits: Digits, rules: Rules) -> Option<Self> {
        let shares = Shares::new(cluster, digits, rules).ok()?;
        let services = cluster.by_location().iter();
        let loads: Vec<_> =
            services.filter_map(|&service| RelativeLoad::new(cluster, &shares, service)).collect();
        // Both searches take the first of equals by location.
        let highest = loads.iter().rev().max_by_key(|load| load.value)?;
        let lowest = loads.iter().min_by_key(|load| load.value)?;
        // The relative loads are rounded down, so the ratio is rounded to the nearest percent.
        let percent = (200 * highest.value / lowest.value.max(1)).div_ceil(2);
        let available = cluster.services().iter().filter(|service| service.is_available());
        let has_weights = !available.map(Service::weight).all_equal();
        let ignores_weights = has_weights && !weights_have_effect(cluster, digits, rules, &shares);
        Some(Self { shares, high: highest.service, low: lowest.service, percent, ignores_weights })
    }

    /// The ratio, such as `2.4 times`.
    fn times(&self) -> String {
        let tenths = (self.percent + 5) / 10;
        format!("{}.{} times", tenths / 10, tenths % 10).replace(".0", "")
    }

    /// What these shares promise, if they are clearly more even than the `old` ones.
    fn improvement_on(&self, old: &Self, has_weights: bool) -> Option<String> {
        // The ratio has to fall by more than a tenth.
        let is_lower = 10 * self.percent < 9 * old.percent;
        let uses_weights = old.ignores_weights && !self.ignores_weights;
        if !is_lower && !uses_weights {
            return None;
        }
        let promise = match self.percent {
            ..EQUAL if has_weights => "gives each service a load by its weight".to_owned(),
            ..EQUAL => "gives all services the same load".to_owned(),
            _ if is_lower => format!("lowers the difference in load to {}", self.times()),
            _ => "lets the weights take effect".to_owned(),
        };
        Some(promise)
    }
}

/// What the rules of the `new` review promise, if their shares are clearly more even.
pub(in crate::review) fn more_even_loads(old: &Review, new: &Review) -> Option<String> {
    let digits = old.plan.digits();
    let old_imbalance = Imbalance::new(&old.target, digits, old.options.rules)?;
    let new_imbalance = Imbalance::new(&new.target, digits, new.options.rules)?;
    new_imbalance.improvement_on(&old_imbalance, new.target.has_weights())
}

/// Whether the loads of services differ clearly more after a plan than before it.
pub(super) fn makes_loads_unequal(review: &Review) -> bool {
    let percent = |check: &CheckReport| {
        let by_weight = |load: &ServiceLoad| {
            let weight = load.weight().map_or(1, NonZeroU16::get);
            (u128::from(load.load()) << 48) / u128::from(weight)
        };
        let loads = || check.loads().iter().map(by_weight).filter(|&load| load > 0);
        Some(100 * loads().max()? / loads().min()?)
    };
    match (percent(&review.safety.check_before), percent(&review.safety.check_after)) {
        (Some(before), Some(after)) => 100 * after >= NOTABLE_WITH_WEIGHTS * before,
        _ => true,
    }
}

/// The note about unequal shares.
///
/// Either domains of different sizes get equal loads, or a cap limits a large domain. The shares
/// for the whole cluster show which, since only the caps affect them.
pub(super) fn unequal_loads(cluster: &Topology, digits: Digits, rules: Rules) -> Option<Drawback> {
    let current = Imbalance::new(cluster, digits, rules)?;
    let has_weights = cluster.has_weights();
    let notable = if has_weights { NOTABLE_WITH_WEIGHTS } else { NOTABLE };
    if current.percent < notable && !current.ignores_weights {
        return None;
    }

    let by_service = RulesByService::new(rules, cluster)?;
    let best = Imbalance::new(cluster, digits, by_service.rules)?;
    let promise = best.improvement_on(&current, has_weights);
    let cause = match promise {
        Some(_) => format!("all {}s get equal loads", rules.get_level()),
        None => limiting_cap(cluster, digits, by_service.rules, &best.shares, best.low),
    };

    let names = [current.high, current.low].map(|service| cluster.at(service).address());
    let [high, low] = names.map(|name| Shown(service_label(name)));
    let fact = format!("{high} gets {} the load of {low}", current.times());
    let note = if current.ignores_weights {
        Drawback::note(Concern::Weight, "weights have no effect")
    } else if has_weights {
        Drawback::note(Concern::Weight, format!("for its weight, {fact}")).with_names(names)
    } else {
        Drawback::note(Concern::Unequal, fact).with_names(names)
    };
    let proposal = promise.map(|promise| Proposal::new(by_service.settings, promise));
    Some(note.because(cause).with_proposals(proposal))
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

/// The words for the cap that keeps a service from getting a larger share.
fn limiting_cap(
    cluster: &Topology,
    digits: Digits,
    rules: Rules,
    shares: &Shares,
    service: ServiceIndex,
) -> String {
    for level in Level::ALL {
        let Some(domain) = cluster.domain_of(level, service) else { continue };
        let cap = cluster.caps(rules, level)(domain);
        let capacity = Ratio::whole(digits.count() as u64 * u64::from(cap));
        let is_full = cap < rules.replicas() && shares.domains(level)[domain] == capacity;
        if is_full {
            let subject = match cluster.domains(level)[domain].name() {
                "-" => format!("the services without a {level}"),
                name => format!("{level} {}", Shown(name)),
            };
            let replicas = plural(cap.into(), "replica");
            return format!("{subject} can hold only {replicas} of each base");
        }
    }
    "the rules leave no choice".to_owned()
}

/// Whether the shares differ from those without weights.
fn weights_have_effect(cluster: &Topology, digits: Digits, rules: Rules, shares: &Shares) -> bool {
    let unweighted =
        cluster.with_each(cluster.by_location(), |service| service.with_weight(NonZeroU16::MIN));
    let Ok(unweighted_shares) = Shares::new(&unweighted, digits, rules) else { return true };
    unweighted_shares.services() != shares.services()
}
