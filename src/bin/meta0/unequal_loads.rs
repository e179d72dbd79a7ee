//! A note if the fair shares give some services far more load than others, or defeat their weights.
//!
//! There are two causes: domains of different sizes get equal loads, or a cap keeps a large domain from
//! taking its part. The shares with `--level cluster` tell them apart, since only the caps shape those.

use std::num::NonZeroU16;

use meta0::{Digits, Level, Ratio, Rules, Service, ServiceIndex, Shares, Topology};

use crate::note::Note;
use crate::words::plural;

/// The ratio of loads, in percent, from which there is a note: without weights, and with them.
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
    fn of(cluster: &Topology, shares: &Shares) -> Option<Self> {
        let height = |&index: &ServiceIndex| {
            let service = cluster.service(index).filter(|it| it.is_available())?;
            let (part, whole) = shares.services()[index.index()].parts();
            Some((part.saturating_mul(1 << 48) / whole / u128::from(service.weight().get()), index))
        };
        let heights = || cluster.by_location().iter().filter_map(height);
        let (most, high) = heights().rev().max_by_key(|(height, _)| *height)?;
        let (least, low) = heights().min_by_key(|(height, _)| *height)?;
        // Heights are rounded down, so an exact ratio can be slightly too small.
        Some(Self { high, low, percent: (200 * most / least.max(1)).div_ceil(2) })
    }

    /// The ratio, such as `2.4 times`.
    fn times(self) -> String {
        match (self.percent + 5) / 10 {
            tenths if tenths % 10 == 0 => format!("{} times", tenths / 10),
            tenths => format!("{}.{} times", tenths / 10, tenths % 10),
        }
    }
}

pub(crate) fn note(cluster: &Topology, rules: Rules) -> Option<Note> {
    let shares = Shares::new(cluster, Digits::MAX, rules).ok()?;
    let (now, has_weights) = (Extremes::of(cluster, &shares)?, cluster.has_weights());
    if now.percent < NOTABLE[usize::from(has_weights)] {
        return None;
    }
    let (other, option) = by_weight(rules, has_weights)?;
    let best_shares = Shares::new(cluster, Digits::MAX, other).ok()?;
    let best = Extremes::of(cluster, &best_shares)?;
    let (cause, hint) = if 10 * best.percent < 9 * now.percent {
        let result = match best.percent {
            ..105 if has_weights => "gives each service a load by its weight".to_owned(),
            ..105 => "gives all services the same load".to_owned(),
            _ => format!("lowers this to {}", best.times()),
        };
        (format!("all {}s get equal loads", rules.get_level()), Some(format!("{option} {result}")))
    } else {
        (limit(cluster, other, &best_shares, best.low), None)
    };
    let [high, low] = [now.high, now.low].map(|it| cluster.services()[it.index()].address());
    let times = now.times();
    let (about, effect) = match has_weights {
        true if !have_effect(cluster, rules, &shares) => {
            ("weight", "weights have no effect".to_owned())
        }
        true => ("weight", format!("for its weight, {high} gets {times} the load of {low}")),
        false => ("unequal", format!("{high} gets {times} the load of {low}")),
    };
    Some(Note { hint, ..Note::new(about, format!("{effect}: {cause}")) })
}

/// Rules with the same caps that divide the load among services, and the options for them.
fn by_weight(rules: Rules, has_weights: bool) -> Option<(Rules, String)> {
    let (other, name) = if has_weights {
        (rules.cluster_level(), "cluster")
    } else {
        (rules.level(Level::Volume), "volume")
    };
    let level = rules.get_level();
    if other.cap(level) <= rules.cap(level) {
        return Some((other, format!("--level {name}")));
    }
    // The degradation applies to another level then.
    let other = other.at_most(level, rules.cap(level)).ok()?;
    let caps =
        Level::ALL.into_iter().filter_map(|it| Some(format!("{it}={}", other.get_at_most(it)?)));
    Some((other, format!("--level {name} --at-most {}", caps.collect::<Vec<_>>().join(","))))
}

/// The cap that keeps a service from getting more.
fn limit(cluster: &Topology, rules: Rules, shares: &Shares, service: ServiceIndex) -> String {
    let full = Level::ALL.into_iter().find_map(|level| {
        let (place, cap) = (cluster.domain_of(level, service)?, rules.cap(level));
        let most = Ratio::whole(Digits::MAX.count() as u64 * u64::from(cap));
        let name = cluster.domains(level)[place].name();
        (cap < rules.replicas() && shares.domains(level)[place] == most).then(|| {
            let domain = match name {
                "-" => format!("the services without a {level}"),
                name => format!("{level} {name}"),
            };
            format!("{domain} can hold only {} of each base", plural(cap, "replica"))
        })
    });
    full.unwrap_or_else(|| "the rules leave no choice".to_owned())
}

/// Whether the shares differ from those without weights.
fn have_effect(cluster: &Topology, rules: Rules, shares: &Shares) -> bool {
    let alike = |service: &Service| service.clone().with_weight(NonZeroU16::MIN);
    let alike = Topology::new(cluster.services().iter().map(alike)).ok();
    let alike = alike.and_then(|alike| Shares::new(&alike, Digits::MAX, rules).ok());
    alike.is_none_or(|alike| alike.services() != shares.services())
}
