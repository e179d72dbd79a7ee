//! Fair shares by their definition, which is progressive filling.
//!
//! All shares grow from 0, each at the rate of its weight. When a set of them reaches a limit, the
//! shares of this set stop, and the others grow on. The limits are the room of each domain and of
//! each service.
//!
//! The filling runs twice. First it divides all replicas between the *units*, which are the domains
//! of the rules' level, and have equal weights. Then it divides the share of each unit between its
//! services.

use std::collections::{BTreeMap, BTreeSet};

use itertools::Itertools;
use meta0::{Digits, Level, Rules, Service, Topology};

use super::Exact;
use super::room::Room;
use crate::domains;

/// The share of each available service, by address. `None` if the rules can't be satisfied.
pub(crate) fn shares(
    topology: &Topology,
    digits: Digits,
    rules: Rules,
) -> Option<BTreeMap<&str, Exact>> {
    shares_beside(topology, digits, rules, 0)
}

/// The shares for a plan that leaves some replicas [`absent`](super::absent).
pub(crate) fn shares_beside(
    topology: &Topology,
    digits: Digits,
    rules: Rules,
    absent: usize,
) -> Option<BTreeMap<&str, Exact>> {
    let available = domains::available(topology.services());
    if available.is_empty() {
        return None;
    }
    let room = Room::new(topology, rules, digits.count());
    let mut units = vec![available.clone()];
    let mut levels_of_units = 0;
    if !rules.is_cluster_level() {
        units = domains::group(&available, rules.get_level());
        levels_of_units = rules.get_level().index() + 1;
    }
    let (coarse_levels, fine_levels) = Level::ALL.split_at(levels_of_units);

    let total = replicas_to_share(topology, digits.count(), rules, absent);
    let one_of_each_unit = units.iter().map(|members| members[0]).collect_vec();
    let limits = limits_of_domains(&available, &one_of_each_unit, coarse_levels, &room);
    let unit_shares = fill(&vec![1; units.len()], limits, Exact::whole(total))?;

    let mut shares = BTreeMap::new();
    for (members, unit_share) in units.iter().zip(unit_shares) {
        let mut limits = limits_of_domains(members, members, fine_levels, &room);
        for (index, service) in members.iter().enumerate() {
            let room = Exact::whole(room.of_service(service));
            limits.push(Limit { growing: [index].into(), room });
        }
        let weights = members.iter().map(|service| service.weight().get().into()).collect_vec();
        for (service, share) in members.iter().zip(fill(&weights, limits, unit_share)?) {
            shares.insert(service.address(), share);
        }
    }
    Some(shares)
}

/// The number of replicas that the available services divide between them. These three cases are
/// part of the definition of fair shares, in `docs/algorithm.md`.
fn replicas_to_share(topology: &Topology, bases: usize, rules: Rules, absent: usize) -> usize {
    let replicas = usize::from(rules.replicas());
    let room = Room::new(topology, rules, bases);
    if absent == 0 || room.is_enough(topology.services()) {
        return bases * replicas;
    }
    // Not all replicas have room, but the absent ones need none.
    let present = (bases * replicas).saturating_sub(absent);
    let room_under_caps = bases * Room::new(topology, rules, 1).of_cluster(topology.services());
    if present >= room_under_caps + bases {
        return present;
    }
    // They exceed the caps by less than one replica for each base, so the services share what fits.
    present.min(room.of_cluster(topology.services()))
}

/// One limit for each domain that `services` have at these levels.
///
/// `owners` has one service for each share. A share counts towards the domains of this service.
fn limits_of_domains(
    services: &[&Service],
    owners: &[&Service],
    levels: &[Level],
    room: &Room<'_>,
) -> Vec<Limit> {
    let mut limits = Vec::new();
    for &level in levels {
        for members in domains::group(services, level) {
            let addresses: BTreeSet<_> = members.iter().map(|member| member.address()).collect();
            let inside = owners.iter().positions(|owner| addresses.contains(owner.address()));
            let room = Exact::whole(room.of_domain(&members, level));
            limits.push(Limit { growing: inside.collect(), room });
        }
    }
    limits
}

/// A limit on the sum of some shares.
struct Limit {
    /// The indices of its shares that still grow.
    growing: BTreeSet<usize>,
    /// The limit minus its shares that have stopped.
    room: Exact,
}

impl Limit {
    /// The share per unit of weight at which the limit is reached. `None` if no share grows.
    fn height(&self, weights: &[usize]) -> Option<Exact> {
        let weight = self.growing.iter().map(|&index| weights[index]).sum1()?;
        Some(self.room.over(weight))
    }

    fn stop(&mut self, index: usize, share: Exact) {
        if self.growing.remove(&index) {
            self.room = self.room - share;
        }
    }
}

/// Divides `total` by weight, within the limits. `None` if the limits leave some of it over.
fn fill(weights: &[usize], mut limits: Vec<Limit>, total: Exact) -> Option<Vec<Exact>> {
    let mut shares = vec![Exact::ZERO; weights.len()];
    limits.push(Limit { growing: (0..weights.len()).collect(), room: total });
    while let Some(height) = limits.iter().filter_map(|limit| limit.height(weights)).min() {
        let reached = limits.iter().filter(|limit| limit.height(weights) == Some(height));
        let stopping: BTreeSet<usize> = reached.flat_map(|limit| limit.growing.clone()).collect();
        for index in stopping {
            shares[index] = height * Exact::whole(weights[index]);
            for limit in &mut limits {
                limit.stop(index, shares[index]);
            }
        }
    }
    let sum: Exact = shares.iter().copied().sum();
    (sum == total).then_some(shares)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::bands::is_satisfiable;
    use crate::notation::{digits, topology};

    /// The shares of 16 bases, in the order of the addresses.
    fn shares_of(services: &str, rules: Rules) -> Option<Vec<Exact>> {
        Some(shares(&topology(services), digits(1), rules)?.into_values().collect())
    }

    #[test]
    fn a_capped_site_leaves_the_rest_to_the_other_site() {
        let topology = topology("a=s1.r1.h1.v b=s1.r1.h2.v c=s1.r2.h3.v d=s2.r3.h4.v");
        let rules = Rules::new(3).unwrap().at_most(Level::Site, 2).unwrap();
        let shares = shares(&topology, digits(1), rules).unwrap();
        let third = Exact::new(32, 3);
        let wanted = [("a", third), ("b", third), ("c", third), ("d", Exact::whole(16))];
        assert_eq!(shares, BTreeMap::from(wanted));
        assert!(!is_satisfiable(topology.services(), rules.at_most(Level::Site, 1).unwrap()));
    }

    #[test]
    fn a_share_follows_its_weight_until_the_service_has_every_base() {
        let shares = |replicas, level| {
            let rules = Rules::new(replicas).unwrap().level(level);
            shares_of("a=h1.v*3 b=h2.v c=h3.v*2 d=h4.v", rules).unwrap()
        };
        let sevenths = |weight: i128| Exact::new(16 * weight, 7);
        assert_eq!(shares(1, Level::Site), [3, 1, 2, 1].map(sevenths));
        assert_eq!(shares(3, Level::Site), [16, 8, 16, 8].map(Exact::whole));
        assert_eq!(shares(3, Level::Host), [12; 4].map(Exact::whole));
    }

    #[test]
    fn absent_replicas_need_no_room() {
        let topology = topology("a=h1.v b=h2.v");
        let rules = Rules::new(3).unwrap();
        let share_of_a = |absent| Some(shares_beside(&topology, digits(1), rules, absent)?["a"]);
        // The two services have room for 32 of the 48 replicas.
        assert_eq!(share_of_a(0), None);
        assert_eq!(share_of_a(1), Some(Exact::whole(16)));
        assert_eq!(share_of_a(16), Some(Exact::whole(16)));
        assert_eq!(share_of_a(20), Some(Exact::whole(14)));
    }

    #[test]
    fn named_caps_and_maximum_loads_leave_the_rest_to_the_others() {
        let shares = |services| shares_of(services, Rules::new(2).unwrap());
        let whole = |shares: [usize; 4]| Some(shares.map(Exact::whole).to_vec());
        assert_eq!(shares("a=h1.v<2 b=h1.w c=h1.x d=h2.v"), whole([2, 10, 10, 10]));
        assert_eq!(shares("a=h1.v<2 b=h1.w c=h1.x d=h2.v @h1=1"), whole([2, 7, 7, 16]));
        assert_eq!(shares("a=h1.v b=h1.w c=h1.x d=h2.v<15 @h1=1"), None);
    }
}
