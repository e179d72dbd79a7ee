//! What a plan or a suggested change does to the loads, in words.

use meta0::reports::{Band, ServiceLoad};
use meta0::{CheckReport, Location, Topology};

use crate::text::words::grouped;

/// Says how the highest load changes between two checks. `topology` is that of the check `after`.
pub(crate) fn load_change(
    before: &CheckReport,
    after: &CheckReport,
    topology: &Topology,
) -> Option<String> {
    let available: Vec<_> = after.loads().iter().filter(|load| load.is_available()).collect();
    let figures = after.highest_load(topology)?;
    let address = topology.service(figures.service)?.address();
    let highest = after.loads().iter().find(|load| load.name() == address)?;

    Some(Group::around(highest, &available, before).change())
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
        let has_one_band = |depth: usize| members(depth).all(|load| load.band == service.band);
        let depth =
            (0..location.len()).find(|&depth| has_one_band(depth)).unwrap_or(location.len());

        let loads_before = range(members(depth).filter_map(|load| load_in(before, load.name())));
        let loads_after = range(members(depth).map(|load| load.load));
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
        let after = self.after.map_or_default(range_text);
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
    Some(loads[index].load)
}

/// Whether the location of a service begins with the tokens of `domain`.
fn is_in_domain(load: &ServiceLoad, domain: &[&str]) -> bool {
    tokens(load).take(domain.len()).eq(domain.iter().copied())
}

fn tokens(load: &ServiceLoad) -> impl Iterator<Item = &str> {
    load.location.as_ref().into_iter().flat_map(Location::tokens)
}

fn range(loads: impl Iterator<Item = u64> + Clone) -> Option<Band> {
    Some(Band { floor: loads.clone().min()?, ceil: loads.max()? })
}

/// A range of loads. Those that differ only by rounding are shown as the higher one.
fn range_text(Band { floor, ceil }: Band) -> String {
    if ceil - floor > 1 { format!("{}-{}", grouped(floor), grouped(ceil)) } else { grouped(ceil) }
}
