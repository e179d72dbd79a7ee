//! What a suggested change does to the loads, in words.

use meta0::{Band, CheckOptions, CheckReport, Location, Plan, ServiceLoad, Shares};

use crate::input::Placement;
use crate::text::words::{grouped, plural};

/// The end of a hint, if its `other` plan leaves loads further from their bands than `plan`. Both
/// are for `before`. Only a decommission and a plan with holds can do that. If both have as many
/// moves, it also says when the other plan has other fair shares.
pub(crate) fn load_price(plan: &Plan, other: &Plan, before: Placement<'_>) -> String {
    let price = || {
        let (with, without) = (outside_bands(other, before)?, outside_bands(plan, before)?);
        let (whose, with, without) = if with.0 == without.0 {
            ("the loads of domains", with.1, without.1)
        } else {
            ("loads", with.0, without.0)
        };
        let (replicas, instead) = (plural(with, "replica"), grouped(without));
        (with > without).then(|| {
            format!(", but {whose} become uneven: they miss their bands by {replicas} instead of {instead}")
        })
    };
    let shares =
        |plan: &Plan| Shares::new(&plan.target(before.1), plan.digits(), plan.goal()?.rules()).ok();
    let has_other_shares = || plan.moves() == other.moves() && shares(plan) != shares(other);
    price()
        .or_else(|| has_other_shares().then(|| ", but it changes the fair shares".to_owned()))
        .unwrap_or_default()
}

/// By how many replicas the loads of services, and those of domains, miss their bands after a plan
/// that may leave them so.
fn outside_bands(plan: &Plan, (mapping, cluster): Placement<'_>) -> Option<(u64, u64)> {
    let goal = plan.goal().filter(|goal| goal.may_miss_bands())?;
    let options = CheckOptions::new(goal.rules()).tolerance(goal.tolerance());
    let after = mapping.apply(plan).ok()?.check(&plan.target(cluster), &options);
    after.outside_band().zip(after.domains_outside_band())
}

/// Says how the highest load changes between two checks, and compares it with the lowest one.
pub(crate) fn load_change(before: &CheckReport, after: &CheckReport) -> Option<String> {
    let all: Vec<_> = after.loads().iter().filter(|load| load.is_available()).collect();
    let high = all.iter().copied().rev().max_by_key(|load| relative(load))?;
    let low = all.iter().copied().min_by_key(|load| relative(load))?;
    let (most, least) = (Group::around(high, &all, before), Group::around(low, &all, before));
    let tenths = (20 * relative(high)).checked_div(relative(low)).map(|it| it.div_ceil(2));
    let times = tenths.filter(|&tenths| tenths > 10 && high.band() != low.band()).map(|tenths| {
        let weighted = if high.weight().is_some() { " for their weight" } else { "" };
        format!(",{weighted} {} the load of {}", times(tenths), least.name)
    });
    Some(format!("{}{}", most.change(), times.unwrap_or_default()))
}

/// A ratio in tenths, such as `2.4 times`.
pub(crate) fn times(tenths: u128) -> String {
    match tenths % 10 {
        0 => format!("{} times", tenths / 10),
        rest => format!("{}.{rest} times", tenths / 10),
    }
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
