//! Names of several services, and of bases.

use std::collections::BTreeSet;

use meta0::{Base, Digits, Level, ServiceIndex, Topology};

use crate::failure::{Failure, RejectedName};

/// Takes the domains out of `some` that it fills, and returns their names, the coarsest first. Only
/// services that `counts` accepts count, and only domains with at least `least` of them.
pub(crate) fn take_domains<'a>(
    cluster: &'a Topology,
    some: &mut BTreeSet<ServiceIndex>,
    counts: impl Fn(&ServiceIndex) -> bool,
    least: usize,
) -> Vec<&'a str> {
    let mut names = Vec::new();
    for domain in Level::ALL.iter().flat_map(|&level| cluster.domains(level)) {
        let members = cluster.members(domain).iter().copied().filter(&counts);
        // The domain of services without this level has no name.
        if domain.name() != "-"
            && members.clone().all(|it| some.contains(&it))
            && members.clone().count() >= least
        {
            for service in members {
                some.remove(&service);
            }
            names.push(domain.name());
        }
    }
    names
}

/// Parses the bases of an option, in ascending order, without repetitions. Empty names are ignored.
pub(crate) fn bases(option: &str, names: &[String], digits: Digits) -> Result<Vec<Base>, Failure> {
    let parse = |name: &String| {
        Base::parse(name, digits).map_err(|error| {
            let rejected = RejectedName::Base { option: option.to_owned(), name: name.clone() };
            Failure::because(option, &error).caused_by(rejected)
        })
    };
    let bases = names.iter().filter(|name| !name.is_empty()).map(parse);
    Ok(bases.collect::<Result<BTreeSet<_>, _>>()?.into_iter().collect())
}
