//! Fair shares that give some services far more load than others, or defeat their weights.

use std::num::NonZeroU16;

use crate::cluster::{Digits, Level, Ratio, Rules, ServiceIndex, Topology};
use crate::placement::Shares;
use crate::review::{Concern, Drawback, Proposal, Setting};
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
    /// Whether there are weights, and the shares would be the same without them.
    ignores_weights: bool,
}

impl Imbalance {
    fn new(cluster: &Topology, digits: Digits, rules: Rules) -> Option<Self> {
        let shares = Shares::new(cluster, digits, rules).ok()?;
        let relative_load = |&index: &ServiceIndex| {
            let service = cluster.at(index);
            let share = shares.services()[index.index()];
            // The user has asked for the low load of a service at its maximum.
            let is_full =
                service.max_load().is_some_and(|most| share == Ratio::whole(most.get().into()));
            if is_full || !service.is_available() {
                return None;
            }
            let (part, whole) = share.parts();
            Some((part.saturating_mul(1 << 48) / whole / u128::from(service.weight().get()), index))
        };
        let loads: Vec<_> = cluster.by_location().iter().filter_map(relative_load).collect();
        let &(most, high) = loads.iter().rev().max_by_key(|(relative_load, _)| *relative_load)?;
        let &(least, low) = loads.iter().min_by_key(|(relative_load, _)| *relative_load)?;
        // The relative loads are rounded down, so the ratio is rounded to the nearest percent.
        let percent = (200 * most / least.max(1)).div_ceil(2);
        let ignores_weights =
            cluster.has_weights() && !have_effect(cluster, digits, rules, &shares);
        Some(Self { shares, high, low, percent, ignores_weights })
    }

    /// The ratio, such as `2.4 times`.
    fn times(&self) -> String {
        let tenths = (self.percent + 5) / 10;
        format!("{}.{} times", tenths / 10, tenths % 10).replace(".0", "")
    }

    /// What these shares promise, if they are clearly more even than the `old` ones.
    fn improvement_on(&self, old: &Self, has_weights: bool) -> Option<String> {
        let is_lower = 10 * self.percent < 9 * old.percent;
        let uses_weights = old.ignores_weights && !self.ignores_weights;
        let promise = match self.percent {
            _ if !is_lower && !uses_weights => return None,
            ..EQUAL if has_weights => "gives each service a load by its weight".to_owned(),
            ..EQUAL => "gives all services the same load".to_owned(),
            _ if is_lower => format!("lowers the difference in load to {}", self.times()),
            _ => "lets the weights take effect".to_owned(),
        };
        Some(promise)
    }
}

/// What the `new` rules promise, if their shares are clearly more even. Each side has the topology
/// with its caps.
pub(in crate::review) fn more_even_loads(
    digits: Digits,
    (old_cluster, old): (&Topology, Rules),
    (new_cluster, new): (&Topology, Rules),
) -> Option<String> {
    let old = Imbalance::new(old_cluster, digits, old)?;
    Imbalance::new(new_cluster, digits, new)?.improvement_on(&old, new_cluster.has_weights())
}

/// The note about unequal shares.
///
/// Either domains of different sizes get equal loads, or a cap limits a large domain. The shares
/// for the whole cluster show which, since only the caps affect them.
pub(super) fn unequal_loads(cluster: &Topology, digits: Digits, rules: Rules) -> Option<Drawback> {
    let now = Imbalance::new(cluster, digits, rules)?;
    let has_weights = cluster.has_weights();
    let notable = if has_weights { NOTABLE_WITH_WEIGHTS } else { NOTABLE };
    if now.percent < notable && !now.ignores_weights {
        return None;
    }
    let (other, settings) = by_weight(rules, cluster)?;
    let best = Imbalance::new(cluster, digits, other)?;
    let promise = best.improvement_on(&now, has_weights);
    let cause = match promise {
        Some(_) => format!("all {}s get equal loads", rules.get_level()),
        None => limit(cluster, digits, other, &best.shares, best.low),
    };
    let high = Shown(cluster.at(now.high).address());
    let low = Shown(cluster.at(now.low).address());
    let fact = format!("{high} gets {} the load of {low}", now.times());
    let note = if now.ignores_weights {
        Drawback::note(Concern::Weight, format!("weights have no effect: {cause}"))
    } else if has_weights {
        Drawback::note(Concern::Weight, format!("for its weight, {fact}: {cause}"))
    } else {
        Drawback::note(Concern::Unequal, format!("{fact}: {cause}"))
    };
    Some(note.with_proposals(promise.map(|promise| Proposal::new(settings, promise))))
}

/// Rules that keep the caps but divide the load among services, and their settings.
fn by_weight(rules: Rules, cluster: &Topology) -> Option<(Rules, Vec<Setting>)> {
    let old_level = rules.get_level();
    let new_level = (!cluster.has_weights()).then_some(Level::Volume);
    let other = new_level.map_or(rules.cluster_level(), |level| rules.level(level));
    if other.cap(old_level) <= rules.cap(old_level) {
        return Some((other, vec![Setting::Level(new_level)]));
    }
    // With another level, the degradation doesn't set this cap.
    let other = other.at_most(old_level, rules.cap(old_level)).ok()?;
    Some((other, vec![Setting::Level(new_level), Setting::caps(other, cluster)]))
}

/// The cap that keeps a service from getting more.
fn limit(
    cluster: &Topology,
    digits: Digits,
    rules: Rules,
    shares: &Shares,
    service: ServiceIndex,
) -> String {
    let full = Level::ALL.into_iter().find_map(|level| {
        let place = cluster.domain_of(level, service)?;
        let cap = rules.cap(level);
        let most = Ratio::whole(digits.count() as u64 * u64::from(cap));
        let name = cluster.domains(level)[place].name();
        (cap < rules.replicas() && shares.domains(level)[place] == most).then(|| {
            let domain = match name {
                "-" => format!("the services without a {level}"),
                name => format!("{level} {}", Shown(name)),
            };
            format!("{domain} can hold only {} of each base", plural(cap.into(), "replica"))
        })
    });
    full.unwrap_or_else(|| "the rules leave no choice".to_owned())
}

/// Whether the shares differ from those without weights.
fn have_effect(cluster: &Topology, digits: Digits, rules: Rules, shares: &Shares) -> bool {
    let equal =
        cluster.with_each(cluster.by_location(), |service| service.with_weight(NonZeroU16::MIN));
    Shares::new(&equal, digits, rules)
        .ok()
        .is_none_or(|equal| equal.services() != shares.services())
}
