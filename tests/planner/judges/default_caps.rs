//! The default caps, by trying all caps for sites, racks and hosts.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use itertools::iproduct;
use meta0::{Level, PrefixMapping, Rules, Service, Topology};

use crate::domains::{self, NamedCaps};
use crate::notation;

const LEVELS: [Level; 3] = [Level::Site, Level::Rack, Level::Host];

/// The number of replicas that stay on each service which gets none, by address or unknown name.
pub(crate) type Staying = BTreeMap<String, usize>;

/// The loads of some names.
pub(crate) fn held<'a>(
    mapping: &PrefixMapping,
    topology: &'a Topology,
    names: impl IntoIterator<Item = &'a str>,
) -> Staying {
    let mapping = mapping.resolve(topology);
    let names = names.into_iter();
    names.map(|name| (name.to_owned(), mapping.managed_bases(name).count())).collect()
}

/// The rules with all caps stated. Drained services must be unavailable.
pub(crate) fn in_force(
    topology: &Topology,
    bases: usize,
    rules: Rules,
    staying: &Staying,
) -> Rules {
    best(following(topology, rules), |capped| fits(topology, bases, capped, staying))
}

/// The caps without limits: each service that may have a replica has room for every base.
pub(crate) fn bare(topology: &Topology, bases: usize, rules: Rules, staying: &Staying) -> Rules {
    let unlimited = |(name, &load): (&String, &usize)| {
        let service = domains::find(topology, name);
        let counts = service.is_some_and(|service| load > 0 || domains::is_closed(service));
        (name.clone(), if counts { bases } else { load })
    };
    let staying = staying.iter().map(unlimited).collect();
    let services = topology.services().iter().map(|service| service.clone().with_max_load(None));
    in_force(&notation::with_services(topology, services), bases, rules, &staying)
}

/// Whether the rules state the caps of all levels.
pub(crate) fn are_stated(rules: Rules) -> bool {
    LEVELS.into_iter().all(|level| rules.get_at_most(level).is_some())
}

/// A level whose domains are those of the level above it has the cap that is stated there.
pub(crate) fn following(topology: &Topology, mut rules: Rules) -> Rules {
    let services: Vec<_> = topology.services().iter().collect();
    for [above, level] in [[Level::Site, Level::Rack], [Level::Rack, Level::Host]] {
        if let (Some(cap), None) = (rules.get_at_most(above), rules.get_at_most(level))
            && domains::group(&services, above) == domains::group(&services, level)
        {
            rules = rules.at_most(level, cap).unwrap();
        }
    }
    rules
}

/// The best of the caps that `fits` accepts.
pub(crate) fn best(rules: Rules, fits: impl Fn(Rules) -> bool) -> Rules {
    if are_stated(rules) {
        return rules;
    }
    let replicas = rules.replicas();
    let [sites, racks, hosts] =
        LEVELS.map(|level| rules.get_at_most(level).map_or(1..=replicas, |cap| cap..=cap));
    let with_caps = |caps: [u16; 3]| {
        LEVELS
            .into_iter()
            .zip(caps)
            .fold(rules, |rules, (level, cap)| rules.at_most(level, cap).unwrap())
    };
    let rank = |&(site, rack, host): &(u16, u16, u16)| {
        let capped = with_caps([site, rack, host]);
        let spare = usize::from((replicas - 1) / 2);
        let mut most = usize::MAX;
        let survived = LEVELS.map(|level| {
            most = most.min(domains::cap(capped, level));
            spare / most
        });
        (Reverse(survived), host, rack, site)
    };

    let mut all: Vec<_> = iproduct!(sites, racks, hosts).collect();
    let loosest = *all.last().unwrap();
    all.sort_by_cached_key(rank);
    let caps = all.into_iter().find(|&caps| fits(with_caps(caps.into()))).unwrap_or(loosest);
    with_caps(caps.into())
}

/// Whether the replicas of so many bases have room under the stated caps.
pub(crate) fn fits(topology: &Topology, bases: usize, rules: Rules, staying: &Staying) -> bool {
    room(topology, bases, rules, staying) == bases * usize::from(rules.replicas())
}

/// The number of their replicas that have room.
pub(crate) fn room(topology: &Topology, bases: usize, rules: Rules, staying: &Staying) -> usize {
    let unknown = staying.iter().filter(|(name, _)| topology.find(name).is_none());
    let services: Vec<_> = topology.services().iter().collect();
    let space = Space { named: NamedCaps::new(topology), bases, rules, staying };
    let room = space.room(&services, &Level::ALL) + unknown.map(|(_, load)| load).sum::<usize>();
    room.min(bases * usize::from(rules.replicas()))
}

struct Space<'a> {
    named: NamedCaps<'a>,
    bases: usize,
    rules: Rules,
    staying: &'a Staying,
}

impl Space<'_> {
    fn room(&self, services: &[&Service], levels: &[Level]) -> usize {
        let Some((&level, finer)) = levels.split_first() else {
            return services.iter().map(|service| self.of_service(service)).sum();
        };
        let of_domain = |members: &Vec<&Service>| {
            let named = self.named.of(level, members[0]).unwrap_or(usize::MAX);
            self.room(members, finer).min(self.bases * domains::cap(self.rules, level).min(named))
        };
        domains::group(services, level).iter().map(of_domain).sum()
    }

    fn of_service(&self, service: &Service) -> usize {
        let load = self.staying.get(service.address()).copied();
        if !domains::is_available(service) {
            return load.unwrap_or(0);
        }
        let max_load = service.max_load().map_or(usize::MAX, |load| load.get() as usize);
        load.unwrap_or(self.bases).min(max_load)
    }
}

/// States the cap with which every base survives some losses, unless the rules guarantee this already.
/// `None` if they have too few replicas.
pub(crate) fn tolerating(rules: Rules, level: Level, losses: u16) -> Option<Rules> {
    if tolerated(rules, level) >= losses {
        return Some(rules);
    }
    rules.at_most(level, (rules.replicas() - 1) / 2 / losses).ok()
}

/// The losses of a level that the stated caps make harmless.
fn tolerated(rules: Rules, level: Level) -> u16 {
    (rules.replicas() - 1) / 2 / u16::try_from(most_in(rules, level)).unwrap()
}

/// The smallest cap of a level and of those above it.
pub(crate) fn most_in(rules: Rules, level: Level) -> usize {
    Level::ALL[..=level.index()].iter().map(|&outer| domains::cap(rules, outer)).min().unwrap()
}

/// The rules in which a level without a stated cap has none.
pub(crate) fn without(topology: &Topology, rules: Rules) -> Rules {
    best(following(topology, rules), |_| false)
}
