//! The effects of losses and restarts, compared with a plain recount of every base.

mod lose;
mod restart;
mod worst;

use std::collections::BTreeSet;

use meta0::questions::Harm;
use meta0::{Base, PrefixMapping, Topology};

/// The bases that are hurt if the services `down` fail, including those that are hurt already.
fn hurt_bases(
    mapping: &PrefixMapping,
    topology: &Topology,
    down: &[&str],
    harm: Harm,
) -> BTreeSet<Base> {
    let is_up = |name: &str| {
        let service = topology.services().iter().find(|service| service.address() == name);
        service.is_some_and(|service| service.is_up() && !down.contains(&name))
    };

    let mut hurt = BTreeSet::new();
    for (base, row) in &mapping.resolve(topology) {
        let names: BTreeSet<_> = row.collect();
        let up = names.iter().filter(|name| is_up(name)).count();
        let needed = match harm {
            Harm::WithoutQuorum => names.len() / 2 + 1,
            Harm::Dead => 1,
        };
        if !names.is_empty() && up < needed {
            hurt.insert(base);
        }
    }
    hurt
}
