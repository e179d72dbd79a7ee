//! Drawbacks in the way that replicas are divided among services and hosts.

use std::collections::BTreeSet;
use std::num::NonZeroU16;

use super::{Concern, Drawback, Review, Setting};
use crate::check::{CheckReport, ServiceLoad, Spread};
use crate::cluster::{Digits, Level, MinDist, Ratio, Rules, ServiceIndex, Topology};
use crate::guards::SEARCH_STEPS;
use crate::impact::WorstOptions;
use crate::mapping::PrefixMapping;
use crate::operations::BootstrapOptions;
use crate::placement::Shares;
use crate::util::{Shown, grouped, plural};

/// If more hosts than this receive replicas, no pair stands out, and a search isn't worth its time.
const MAX_RECEIVERS: usize = 8;

impl Drawback {
    /// The drawbacks that rules have without any plan: unequal shares, and hosts whose loss harms
    /// bases. Drained services must be unavailable in the topology, as for the check and the spread.
    #[must_use]
    pub fn of_rules(
        topology: &Topology,
        digits: Digits,
        rules: Rules,
        check: &CheckReport,
        spread: &Spread,
    ) -> Vec<Self> {
        let destroys = spread.confined(Level::Host) > 0;
        // Two replicas need both hosts for a quorum, wherever they are.
        let is_vital = (destroys || rules.replicas() > 2)
            && rules.cap(Level::Host) > 1
            && check.is_clean()
            && check.tolerated(Level::Host) == Some(0)
            && topology.domains(Level::Host).iter().any(|it| it.name() != "-");
        let host = is_vital.then(|| {
            let harm = if destroys { "destroy" } else { "stop" };
            let apart = Shares::new(topology, digits, rules.min_dist(MinDist::HOST));
            let apart = apart.map(|_| [Setting::MinDist(MinDist::HOST)]);
            Self::new(Concern::VitalHost, format!("the loss of one host can {harm} bases"))
                .propose(apart, "requires different hosts for the replicas of a base")
        });
        host.into_iter().chain(unequal_loads(topology, digits, rules)).collect()
    }
}

/// A host that gets far more bases in common with another than any two hosts of a bootstrap have.
pub(super) fn pair(
    Review { plan, after, target, safety, options, .. }: &Review,
) -> Option<Drawback> {
    // Otherwise, the bases that two hosts stop are not those that they have in common.
    safety.check_after.tolerated(Level::Host).filter(|&hosts| hosts == 1 && plan.moves() > 0)?;
    let (hosts, mut receivers) = (target.domains(Level::Host), BTreeSet::new());
    for service in plan.changes().filter_map(|change| target.find(change.to?)) {
        receivers.insert(hosts[target.domain_at(Level::Host, service)].name());
        (receivers.len() <= MAX_RECEIVERS).then_some(())?;
    }
    let search = WorstOptions::new(Level::Host, 2).examples(1).max_steps(SEARCH_STEPS);
    let worst = |it: &PrefixMapping| it.worst_losses(target, &search).worst().first().cloned();
    let pair = worst(after).filter(|it| it.domains().any(|it| receivers.contains(it)))?;
    let fresh =
        PrefixMapping::bootstrap(target, plan.digits(), &BootstrapOptions::new(options.rules));
    let [bases, usual] = [pair.hurt(), worst(&fresh.ok()?)?.hurt()].map(u64::from);
    let names: Vec<_> = pair.domains().map(str::to_owned).collect();
    let (both, some, most) = (names.join(" and "), plural(bases, "base"), grouped(usual));
    let text = format!(
        "hosts {} have {some} in common, which stop if both fail; after a bootstrap, two hosts have \
         at most {most}",
        Shown(&both)
    );
    // Among few bases, chance alone makes a difference of some times the square root.
    (bases > usual + (usual / 2).max(3 * usual.isqrt() + 3)).then(|| Drawback {
        bases,
        names,
        ..Drawback::new(Concern::Pair, text)
    })
}

/// Services whose load rises by more than half, and to more than 1.5 times the old mean load. Both
/// limits are scaled up if the plan adds replicas.
pub(super) fn load_rise(review @ Review { safety, target, .. }: &Review) -> Option<Drawback> {
    let (was, is) = (safety.check_before.loads(), safety.check_after.loads());
    let before = |now: &ServiceLoad| {
        was.binary_search_by(|it| it.name().cmp(now.name())).map_or(0, |at| was[at].load())
    };
    let wide = |it: &ServiceLoad| u128::from(it.load());
    let (all, holders) =
        (was.iter().map(wide).sum(), was.iter().filter(|it| it.load() > 0).count());
    let new = is.iter().map(wide).sum::<u128>().max(all);
    let is_high = |it, services| 2 * wide(it) * services as u128 > 3 * new;
    let is_raised = |it| before(it) > 0 && 2 * wide(it) * all > 3 * u128::from(before(it)) * new;
    let risen: Vec<_> = is.iter().filter(|it| is_high(it, holders) && is_raised(it)).collect();
    let most = *risen.iter().rev().max_by_key(|load| load.load())?;
    let count = match risen.len() {
        1 => String::new(),
        count => format!("the load of {count} services rises by more than half: "),
    };
    let (available, small) = (target.available(), small_domain(review, most));
    let by_service = small.is_some().then_some([Setting::Level(Some(Level::Volume))]);
    let why = match most.weight().filter(|&weight| weight > target.usual_weight()) {
        Some(weight) => format!(", since its weight is {weight}"),
        // Fewer services explain only a load near the new mean.
        None if small.is_none() && available < holders && !is_high(most, available) => {
            format!(
                ", since {holders} services had bases before, and only {available} are available"
            )
        }
        None => small.unwrap_or_default(),
    };
    let (name, before, bases) = (most.name(), plural(before(most), "base"), most.load());
    let text = format!("{count}{} has {before} before and {bases} after{why}", Shown(name));
    let found = Drawback { bases, names: vec![name.into()], ..Drawback::new(Concern::Load, text) };
    Some(found.propose(by_service, "divides the load among all services"))
}

/// The reason for a high load, if domains get equal loads and that of the service is small.
fn small_domain(
    Review { plan, target, options, .. }: &Review,
    load: &ServiceLoad,
) -> Option<String> {
    let (service, rules) = (load.service()?, options.rules);
    let (level, other) = (rules.get_level(), rules.level(Level::Volume));
    // The level of volumes is no help if it is in effect already, or if it would weaken a cap.
    let is_level = level < Level::Volume && !rules.is_cluster_level();
    let helps = is_level
        && other.cap(level) <= rules.cap(level)
        && load.weight() <= Some(target.usual_weight());
    let alike = Shares::new(target, plan.digits(), other).ok()?.service_band(service).ceil;
    let domain = &target.domains(level)[target.domain_at(level, service)];
    let count = target.members(domain).iter().filter(|it| target.at(**it).is_available()).count();
    let (name, services) = (Shown(domain.name()), plural(count as u64, "available service"));
    (helps && alike < load.load())
        .then(|| format!(", since all {level}s get equal loads, and {level} {name} has {services}"))
}

/// The minimum ratio of two loads that is a drawback, in percent: without weights, and with them.
const NOTABLE: [u128; 2] = [200, 125];

/// The services with the highest and the lowest load for their weight.
#[derive(Debug, Clone, Copy)]
struct Extremes {
    high: ServiceIndex,
    low: ServiceIndex,
    /// The ratio of their loads for their weight.
    percent: u128,
}

impl Extremes {
    fn new(cluster: &Topology, shares: &Shares) -> Option<Self> {
        let relative_load = |&index: &ServiceIndex| {
            let service = cluster.service(index).filter(|it| it.is_available())?;
            let share = shares.services()[index.index()];
            // The user has asked for the low load of a service at its maximum.
            if service.max_load().is_some_and(|most| share == Ratio::whole(most.get().into())) {
                return None;
            }
            let (part, whole) = share.parts();
            Some((part.saturating_mul(1 << 48) / whole / u128::from(service.weight().get()), index))
        };
        let loads = || cluster.by_location().iter().filter_map(relative_load);
        let (most, high) = loads().rev().max_by_key(|(relative_load, _)| *relative_load)?;
        let (least, low) = loads().min_by_key(|(relative_load, _)| *relative_load)?;
        // The relative loads are rounded down, so the ratio is rounded to the nearest percent.
        Some(Self { high, low, percent: (200 * most / least.max(1)).div_ceil(2) })
    }

    /// The ratio, such as `2.4 times`.
    fn times(self) -> String {
        let tenths = (self.percent + 5) / 10;
        format!("{}.{} times", tenths / 10, tenths % 10).replace(".0", "")
    }
}

/// Fair shares that give some services far more load than others, or defeat their weights.
///
/// Either domains of different sizes get equal loads, or a cap limits a large domain. The shares
/// for the whole cluster show which, since only the caps affect them.
fn unequal_loads(cluster: &Topology, digits: Digits, rules: Rules) -> Option<Drawback> {
    let shares = Shares::new(cluster, digits, rules).ok()?;
    let (now, has_weights) = (Extremes::new(cluster, &shares)?, cluster.has_weights());
    let are_weights_unused = has_weights && !have_effect(cluster, digits, rules, &shares);
    if now.percent < NOTABLE[usize::from(has_weights)] && !are_weights_unused {
        return None;
    }
    let (other, settings) = by_weight(rules, cluster)?;
    let best_shares = Shares::new(cluster, digits, other).ok()?;
    let best = Extremes::new(cluster, &best_shares)?;
    let is_better = 10 * best.percent < 9 * now.percent
        || are_weights_unused && have_effect(cluster, digits, other, &best_shares);
    let cause = if is_better {
        format!("all {}s get equal loads", rules.get_level())
    } else {
        limit(cluster, digits, other, &best_shares, best.low)
    };
    let result = match best.percent {
        ..105 if has_weights => "gives each service a load by its weight",
        ..105 => "gives all services the same load",
        _ => &format!("lowers this to {}", best.times()),
    };
    let [high, low] = [now.high, now.low].map(|it| Shown(cluster.at(it).address()));
    let fact = format!("{high} gets {} the load of {low}", now.times());
    let (concern, fact) = match has_weights {
        true if are_weights_unused => (Concern::Weight, "weights have no effect".to_owned()),
        true => (Concern::Weight, format!("for its weight, {fact}")),
        false => (Concern::Unequal, fact),
    };
    let found = Drawback::new(concern, format!("{fact}: {cause}"));
    Some(found.propose(is_better.then_some(settings), result))
}

/// Rules that keep the caps but divide the load among services, and their settings.
fn by_weight(rules: Rules, cluster: &Topology) -> Option<(Rules, Vec<Setting>)> {
    let (old, new) = (rules.get_level(), (!cluster.has_weights()).then_some(Level::Volume));
    let other = new.map_or(rules.cluster_level(), |level| rules.level(level));
    if other.cap(old) <= rules.cap(old) {
        return Some((other, vec![Setting::Level(new)]));
    }
    // With another level, the degradation doesn't set this cap.
    let other = other.at_most(old, rules.cap(old)).ok()?;
    Some((other, vec![Setting::Level(new), Setting::caps(other, cluster, [])]))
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
        let (place, cap) = (cluster.domain_of(level, service)?, rules.cap(level));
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
    let equal = cluster.with_each(cluster.by_location(), |it| it.with_weight(NonZeroU16::MIN));
    Shares::new(&equal, digits, rules).ok().is_none_or(|it| it.services() != shares.services())
}
