//! What a plan or a suggested change does to the loads, in words.

use itertools::Itertools;
use meta0::reports::{Band, ServiceLoad};
use meta0::{CheckReport, Location, Service};

use crate::report::Checks;
use crate::text::words::grouped;

/// Says how the highest load changes between two checks, and compares it with the lowest one.
pub(crate) fn load_change(before: &CheckReport, after: &CheckReport) -> Option<String> {
    let available: Vec<_> = after.loads().iter().filter(|load| load.is_available()).collect();
    // `max_by_key` takes the last of equal loads. In reverse order, that is the first by name.
    let highest = available.iter().copied().rev().max_by_key(|load| relative_load(load))?;
    let lowest = available.iter().copied().min_by_key(|load| relative_load(load))?;

    let change = Group::around(highest, &available, before).change();
    let Some(ratio) = ratio_text(highest, lowest) else { return Some(change) };
    let weighted = if highest.weight().is_some() { " for their weight" } else { "" };
    let least_loaded = Group::around(lowest, &available, before).name;
    Some(format!("{change},{weighted} {ratio} times the load of {least_loaded}"))
}

/// The highest load for its weight after a plan and before it, each compared with the lowest:
/// `32.0 bases per weight 1, 4.5 times the lowest load; before: 26.0, 3.6 times`.
pub(super) fn highest_load(checks: Checks<'_>) -> Option<String> {
    let Checks { topology, before, state } = checks;
    // Weights can be bytes. Added services don't change the unit, so purchases can be compared.
    let listed = topology.services().iter().filter(|service| !service.is_imagined());
    let smallest = listed.map(Service::unscaled_weight).min()?.to_string();
    let zeros = smallest.split('.').next()?.len() - 1;
    let unit = 10_u64.checked_pow(zeros.try_into().ok()?)?;

    let figures = |check: &CheckReport| {
        let loads = check.loads().iter().filter(|load| load.service().is_some() && load.load() > 0);
        let (lowest, highest) = loads.minmax_by_key(|load| relative_load(load)).into_option()?;
        let weight = topology.service(highest.service()?)?.unscaled_weight();
        let units: f64 = format!("{weight}e-{zeros}").parse().ok()?;
        let bases = f64::from(u32::try_from(highest.load()).ok()?) / units;
        Some((bases, ratio_text(highest, lowest).unwrap_or_else(|| "1".to_owned())))
    };
    let (old_bases, old_ratio) = figures(before?)?;
    let (bases, ratio) = figures(state)?;
    Some(format!(
        "{bases:.1} bases per weight {}, {ratio} times the lowest load; before: {old_bases:.1}, {old_ratio} times",
        grouped(unit)
    ))
}

/// The ratio of two loads, rounded to a tenth: `1.5` or `2`. `None` if the lowest load is 0, or if
/// the difference isn't worth a word.
fn ratio_text(highest: &ServiceLoad, lowest: &ServiceLoad) -> Option<String> {
    let twentieths = (20 * relative_load(highest)).checked_div(relative_load(lowest))?;
    let tenths = twentieths.div_ceil(2);
    let are_alike = highest.band() == lowest.band() && highest.weight() == lowest.weight();
    if tenths <= 10 || are_alike {
        return None;
    }
    let whole = tenths / 10;
    match tenths % 10 {
        0 => Some(whole.to_string()),
        decimal => Some(format!("{whole}.{decimal}")),
    }
}

/// The load of a service for its weight, in fixed point.
fn relative_load(load: &ServiceLoad) -> u128 {
    let weight = load.weight().map_or(1, |weight| u128::from(weight.get()));
    (u128::from(load.load()) << 32) / weight
}

/// The services of a domain that all have the same band.
struct Group {
    /// Such as `each service of r3`.
    name: String,
    /// The range of their loads. `before` is `None` for new services.
    before: Option<Band>,
    after: Option<Band>,
}

impl Group {
    /// The largest such domain around a service.
    fn around(service: &ServiceLoad, available: &[&ServiceLoad], before: &CheckReport) -> Self {
        // A depth stands for the domain that is named by so many tokens of the location. Depth 0 is
        // the whole cluster.
        let location: Vec<_> = tokens(service).collect();
        let members = |depth: usize| {
            let domain = &location[..depth];
            available.iter().copied().filter(move |load| is_in_domain(load, domain))
        };
        let has_one_band = |depth: usize| members(depth).all(|load| load.band() == service.band());
        let depth =
            (0..location.len()).find(|&depth| has_one_band(depth)).unwrap_or(location.len());

        let loads_before = range(members(depth).filter_map(|load| load_in(before, load.name())));
        let loads_after = range(members(depth).map(ServiceLoad::load));
        let name = if depth == 0 {
            "each service".to_owned()
        } else if loads_before.is_none() {
            "a new service".to_owned()
        } else {
            format!("each service of {}", location[..depth].join("."))
        };
        Self { name, before: loads_before, after: loads_after }
    }

    fn change(&self) -> String {
        let name = &self.name;
        let after = self.after.map(range_text).unwrap_or_default();
        match self.before {
            None => format!("{name} gets {after} bases"),
            Some(_) if self.before == self.after => format!("{name} keeps {after} bases"),
            Some(before) => format!("{name} goes from {} to {after} bases", range_text(before)),
        }
    }
}

/// The load of the service with this name. `None` if the check lacks the service.
fn load_in(check: &CheckReport, name: &str) -> Option<u64> {
    let loads = check.loads();
    let index = loads.binary_search_by(|load| load.name().cmp(name)).ok()?;
    Some(loads[index].load())
}

/// Whether the location of a service begins with the tokens of `domain`.
fn is_in_domain(load: &ServiceLoad, domain: &[&str]) -> bool {
    tokens(load).take(domain.len()).eq(domain.iter().copied())
}

fn tokens(load: &ServiceLoad) -> impl Iterator<Item = &str> {
    load.location().into_iter().flat_map(Location::tokens)
}

fn range(loads: impl Iterator<Item = u64> + Clone) -> Option<Band> {
    Some(Band { floor: loads.clone().min()?, ceil: loads.max()? })
}

/// A range of loads. Those that differ only by rounding are shown as the higher one.
fn range_text(Band { floor, ceil }: Band) -> String {
    if ceil - floor > 1 { format!("{}-{}", grouped(floor), grouped(ceil)) } else { grouped(ceil) }
}
