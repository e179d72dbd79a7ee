//! Notes about the list of services: their states, their locations and their shares.

use std::collections::BTreeSet;
use std::num::NonZeroU16;

use meta0::{CheckReport, Digits, Level, Ratio, Rules, Service, ServiceIndex, Shares, Topology};

use crate::args::no_effect::{GivenCaps, host_option_note, loose_rule_notes};
use crate::cluster::locations::{
    ALL_LOCKED, UNLOCK, UNLOCK_SOME, address_mistake, are_all_locked, level_remedy,
    location_mistakes, location_note,
};
use crate::cluster::topology::{has_level, take_domains, with_changed};
use crate::input::Cluster;
use crate::safety::price::times;
use crate::text::note::Note;
use crate::text::words::{agree, caps_text, first_names, plural, sorted_names};

/// The notes about a list of services.
pub(crate) fn service_notes(
    cluster: &Cluster,
    caps: GivenCaps<'_>,
    digits: Digits,
    rules: Rules,
) -> Vec<Note> {
    let mut notes = state_notes(&cluster.topology);
    notes.extend(cluster.obsolete.clone());
    for (count, what) in [
        (cluster.without_score, "without a score, which counts as 0"),
        (cluster.passed_over, "of other types in the list, ignored"),
    ] {
        if count > 0 {
            notes.push(Note::new("list", format!("{} {what}", plural(count, "service"))));
        }
    }
    if are_all_locked(&cluster.topology) {
        notes.push(Note::with_hint("score", ALL_LOCKED, UNLOCK));
    }
    let address = address_mistake(&cluster.topology);
    notes.extend(address.map(|text| Note::new("address", text)));
    notes.extend(location_mistakes(&cluster.topology));
    notes.extend(single_domain(&cluster.topology, rules));
    notes.extend(host_option_note(cluster).into_iter().chain(loose_rule_notes(caps, rules)));
    notes.extend(unequal_loads(&cluster.topology, digits, rules));
    notes
}

/// A note about services that hold replicas and are missing from the list. Those in `expected` are
/// left out, since the user named them.
pub(crate) fn unknown_services_note(state: &CheckReport, expected: &[String]) -> Option<Note> {
    let unknown = state.loads().iter().filter(|load| load.service().is_none() && load.load() > 0);
    let unknown: Vec<_> =
        unknown.filter(|it| !expected.iter().any(|name| name == it.name())).collect();
    let replicas: u64 = unknown.iter().map(|load| load.load()).sum();
    (!unknown.is_empty()).then(|| {
        let text = format!(
            "{} on {} missing from the list: {}",
            agree(replicas, "replica is", "replicas are"),
            plural(unknown.len(), "service"),
            first_names(sorted_names(unknown.iter().map(|load| load.name())))
        );
        let hint = "if they have new addresses, `meta0 replace OLD NEW --no-copy` copies nothing";
        Note::with_hint("unknown", text, hint)
    })
}

/// The services that are down, put-locked or have score 0.
fn state_notes(cluster: &Topology) -> Vec<Note> {
    let note = |about, is_so: fn(&Service) -> bool, what| {
        let services = cluster.by_location().iter().copied();
        let mut some: BTreeSet<_> =
            services.filter(|it| cluster.service(*it).is_some_and(is_so)).collect();
        let are = agree(some.len(), "service is", "services are");
        let domains = take_domains(cluster, &mut some, |_| true, 2).into_iter();
        let others = some.iter().filter_map(|&it| Some(cluster.service(it)?.address().to_owned()));
        let domains = domains.map(|name| format!("all of {name}"));
        let names = [sorted_names(domains), sorted_names(others)].concat();
        let text = format!("{are} {what}: {}", first_names(&names));
        (!names.is_empty()).then(|| Note::new(about, text))
    };
    let is_emptied = |service: &Service| service.is_up() && !service.is_available();
    [
        note("down", |service| !service.is_up(), "down"),
        note("put_locked", Service::is_put_locked, "put-locked and can get no new replicas"),
        note("score", is_emptied, "unavailable, with score 0")
            .filter(|_| !are_all_locked(cluster))
            .map(|note| Note { hint: Some(UNLOCK_SOME.to_owned()), ..note }),
    ]
    .into_iter()
    .flatten()
    .collect()
}

/// Says that all services are in one domain, if they are.
fn single_domain(cluster: &Topology, rules: Rules) -> Option<Note> {
    let services = cluster.services();
    let has_one_part = |service: &Service| service.location().tokens().count() == 1;
    if services.len() < 2 {
        return None;
    }
    if services.iter().all(has_one_part) {
        let text = format!(
            "locations have one part, like {}: they don't say which services fail together",
            services[0].location(),
        );
        return Some(location_note(text, level_remedy(cluster, Level::Host)));
    }
    let levels = [Level::Host, rules.get_level()].into_iter();
    let mut levels = levels.filter(|&level| level < Level::Volume);
    let level = levels.find(|&level| cluster.domains(level).len() == 1)?;
    let name = cluster.domains(level)[0].name();
    if has_level(cluster, level) {
        let text = format!("every service is in {level} {name}, whose loss stops every base");
        let remedy =
            format!("add services in other {level}s, or correct the {level} in the locations");
        return Some(location_note(text, remedy));
    }
    let text = format!("no location has a {level}, so this level is the whole cluster");
    (!rules.is_cluster_level()).then(|| location_note(text, level_remedy(cluster, level)))
}

/// The minimum ratio of two loads that gets a note, in percent: without weights, and with them.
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
        times((self.percent + 5) / 10)
    }
}

/// A note if the fair shares give some services far more load than others, or defeat their weights.
///
/// Either domains of different sizes get equal loads, or a cap limits a large domain. The shares
/// with `--level cluster` show which, since only the caps affect them.
fn unequal_loads(cluster: &Topology, digits: Digits, rules: Rules) -> Option<Note> {
    let shares = Shares::new(cluster, digits, rules).ok()?;
    let (now, has_weights) = (Extremes::new(cluster, &shares)?, cluster.has_weights());
    let are_weights_unused = has_weights && !have_effect(cluster, digits, rules, &shares);
    if now.percent < NOTABLE[usize::from(has_weights)] && !are_weights_unused {
        return None;
    }
    let (other, option) = by_weight(rules, cluster)?;
    let best_shares = Shares::new(cluster, digits, other).ok()?;
    let best = Extremes::new(cluster, &best_shares)?;
    let is_better = 10 * best.percent < 9 * now.percent
        || are_weights_unused && have_effect(cluster, digits, other, &best_shares);
    let (cause, hint) = if is_better {
        let result = match best.percent {
            ..105 if has_weights => "gives each service a load by its weight".to_owned(),
            ..105 => "gives all services the same load".to_owned(),
            _ => format!("lowers this to {}", best.times()),
        };
        (format!("all {}s get equal loads", rules.get_level()), Some(format!("{option} {result}")))
    } else {
        (limit(cluster, digits, other, &best_shares, best.low), None)
    };
    let [high, low] = [now.high, now.low].map(|it| cluster.services()[it.index()].address());
    let times = now.times();
    let (about, effect) = match has_weights {
        true if are_weights_unused => ("weight", "weights have no effect".to_owned()),
        true => ("weight", format!("for its weight, {high} gets {times} the load of {low}")),
        false => ("unequal", format!("{high} gets {times} the load of {low}")),
    };
    Some(Note { hint, ..Note::new(about, format!("{effect}: {cause}")) })
}

/// Rules that keep the caps but divide the load among services, and the options that set them.
fn by_weight(rules: Rules, cluster: &Topology) -> Option<(Rules, String)> {
    let (other, name) = if cluster.has_weights() {
        (rules.cluster_level(), "cluster")
    } else {
        (rules.level(Level::Volume), "volume")
    };
    let level = rules.get_level();
    if other.cap(level) <= rules.cap(level) {
        return Some((other, format!("--level {name}")));
    }
    // With another level, --degradation no longer sets this cap, so --at-most has to.
    let other = other.at_most(level, rules.cap(level)).ok()?;
    Some((other, format!("--level {name} --at-most {}", caps_text(other, cluster.at_most()))))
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
                name => format!("{level} {name}"),
            };
            format!("{domain} can hold only {} of each base", plural(cap, "replica"))
        })
    });
    full.unwrap_or_else(|| "the rules leave no choice".to_owned())
}

/// Whether the shares differ from those without weights.
fn have_effect(cluster: &Topology, digits: Digits, rules: Rules, shares: &Shares) -> bool {
    let equal = with_changed(cluster, cluster.by_location(), |it| it.with_weight(NonZeroU16::MIN));
    Shares::new(&equal, digits, rules).ok().is_none_or(|it| it.services() != shares.services())
}
