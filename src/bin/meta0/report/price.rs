//! What a suggested change does to the loads, in words.

use meta0::reports::{Band, ServiceLoad};
use meta0::{CheckReport, Location};

use crate::text::words::grouped;

/// Says how the highest load changes between two checks, and compares it with the lowest one.
pub(crate) fn load_change(before: &CheckReport, after: &CheckReport) -> Option<String> {
    let all: Vec<_> = after.loads().iter().filter(|load| load.is_available()).collect();
    let high = all.iter().copied().rev().max_by_key(|load| relative(load))?;
    let low = all.iter().copied().min_by_key(|load| relative(load))?;
    let (most, least) = (Group::around(high, &all, before), Group::around(low, &all, before));
    let tenths = (20 * relative(high)).checked_div(relative(low)).map(|it| it.div_ceil(2));
    let times = tenths.filter(|&tenths| tenths > 10 && high.band() != low.band()).map(|tenths| {
        let weighted = if high.weight().is_some() { " for their weight" } else { "" };
        let ratio = format!("{}.{}", tenths / 10, tenths % 10).replace(".0", "");
        format!(",{weighted} {ratio} times the load of {}", least.name)
    });
    Some(format!("{}{}", most.change(), times.unwrap_or_default()))
}

/// The load of a service for its weight, in fixed point.
fn relative(load: &ServiceLoad) -> u128 {
    (u128::from(load.load()) << 32) / load.weight().map_or(1, |weight| u128::from(weight.get()))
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
    fn around(service: &ServiceLoad, all: &[&ServiceLoad], before: &CheckReport) -> Self {
        let own: Vec<_> = tokens(service).collect();
        let within = |depth: usize| {
            let prefix = &own[..depth];
            all.iter().copied().filter(move |it| tokens(it).take(depth).eq(prefix.iter().copied()))
        };
        let is_even = |depth: &usize| within(*depth).all(|it| it.band() == service.band());
        let depth = (0..own.len()).find(is_even).unwrap_or(own.len());
        let earlier = |load: &ServiceLoad| {
            let place = before.loads().binary_search_by(|it| it.name().cmp(load.name())).ok()?;
            Some(before.loads()[place].load())
        };
        let before = range(within(depth).filter_map(earlier));
        let name = match depth {
            0 => "each service".to_owned(),
            _ if before.is_none() => "a new service".to_owned(),
            _ => format!("each service of {}", own[..depth].join(".")),
        };
        Self { name, before, after: range(within(depth).map(ServiceLoad::load)) }
    }

    fn change(&self) -> String {
        let (name, after) = (&self.name, self.after.map(range_text).unwrap_or_default());
        match self.before {
            None => format!("{name} gets {after} bases"),
            before if before == self.after => format!("{name} keeps {after} bases"),
            Some(before) => format!("{name} goes from {} to {after} bases", range_text(before)),
        }
    }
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
