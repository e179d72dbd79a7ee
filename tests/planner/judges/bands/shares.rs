//! Fair shares by their definition, which is progressive filling.
//!
//! All shares grow from 0, each at the rate of its weight. When a set of them reaches a limit, the
//! shares of this set stop, and the others grow on. The limits are the room of each domain and of
//! each service.
//!
//! The filling runs twice. First it divides all replicas between the *units*, which are the domains
//! of the rules' level, and have equal weights. Then it divides the share of each unit between its
//! services. The share of a held service is its load. A unit with held replicas joins in when the
//! others have grown as far. So does a share in a domain with a least load, which is divided first.

use std::collections::{BTreeMap, BTreeSet};

use itertools::Itertools;
use meta0::{Digits, Level, Rules, Service, Topology};

use super::room::Room;
use super::{BareCaps, Exact, Kept, least_excess};
use crate::{domains, notation};

/// The share of each available service, by address. `None` if the rules can't be satisfied.
pub(crate) fn shares(
    topology: &Topology,
    digits: Digits,
    rules: Rules,
) -> Option<BTreeMap<&str, Exact>> {
    shares_keeping(topology, digits, rules, &Kept::default())
}

/// The share of each available or held service, for a plan that leaves some replicas in place.
pub(crate) fn shares_keeping<'a>(
    topology: &'a Topology,
    digits: Digits,
    rules: Rules,
    kept: &Kept,
) -> Option<BTreeMap<&'a str, Exact>> {
    let bare = kept.bare_caps(topology, digits.count(), rules);
    shares_under(topology, digits, kept.in_force(topology, digits.count(), rules), &bare, kept)
}

/// The same for rules that state every cap.
fn shares_under<'a>(
    topology: &'a Topology,
    digits: Digits,
    rules: Rules,
    bare: &BareCaps,
    kept: &Kept,
) -> Option<BTreeMap<&'a str, Exact>> {
    let room = Room::new(topology, rules, digits.count());
    let mut absent = kept.absent;
    let mut total = replicas_to_share(topology, digits.count(), rules, absent);
    let room_under_caps =
        digits.count() * Room::new(topology, rules, 1).of_cluster(topology.services());
    // Only the maximum loads are too small.
    if room.of_cluster(topology.services()) < total && total <= room_under_caps {
        absent += kept.further;
        total = replicas_to_share(topology, digits.count(), rules, absent);
    }
    let mut is_roomy = room.is_enough(topology.services());
    let room = room.closing(kept);
    if !kept.short.is_empty() {
        let replicas = usize::from(rules.replicas());
        absent = kept.absent
            + kept.short.values().map(|&short| replicas.saturating_sub(short)).sum::<usize>();
        total = (digits.count() * replicas).saturating_sub(absent);
        is_roomy = false;
    }
    if !kept.short.is_empty() || !kept.closed_at.is_empty() {
        total = total.min(room.of_cluster(topology.services()));
    }
    if room.members(topology.services()).is_empty() || room.of_cluster(topology.services()) < total
    {
        return None;
    }
    let mut room = room.keeping(kept);
    let available = room.members(topology.services());
    if !kept.held.is_empty() {
        let held: usize = kept.held.values().sum();
        let present = room.held(&domains::available(topology.services()));
        let elsewhere = if is_roomy { held - present } else { absent.max(held - present) };
        let rest =
            (digits.count() * usize::from(rules.replicas())).saturating_sub(present + elsewhere);
        total = (room.held(&available) + rest).min(room.of_cluster(topology.services()));
    }

    room.bounds = least_excess::bounds(&available, &room, bare, total);
    if kept.is_capped {
        for (level, caps) in even_caps_after_hold(topology, digits, rules, bare, kept) {
            room.even_caps.insert(level, caps);
            if !room.holds(topology.services(), total) {
                room.even_caps.remove(&level);
            }
        }
    }

    let mut units = vec![available.clone()];
    let mut levels_of_units = 0;
    if !rules.is_cluster_level() {
        units = domains::group(&available, rules.get_level());
        levels_of_units = rules.get_level().index() + 1;
    }
    let (coarse_levels, fine_levels) = Level::ALL.split_at(levels_of_units);

    let one_of_each_unit = units.iter().map(|members| members[0]).collect_vec();
    let limits = limits_of_domains(&available, &one_of_each_unit, coarse_levels, &room);
    let starts = units.iter().map(|members| Share::new(1, room.held(members))).collect();
    let unit_shares = fill(starts, limits, Exact::whole(total));

    let mut shares = BTreeMap::new();
    for (members, unit_share) in units.iter().zip(unit_shares) {
        let mut limits = limits_of_domains(members, members, fine_levels, &room);
        for (index, service) in members.iter().enumerate() {
            let room = Exact::whole(room.of_service(service));
            limits.push(Limit::new(vec![index], room));
        }
        let start =
            |service: &&Service| Share::new(service.weight().get().into(), room.held(&[service]));
        let starts = members.iter().map(start).collect();
        for (service, share) in members.iter().zip(fill(starts, limits, unit_share)) {
            shares.insert(service.address(), share);
        }
    }
    Some(shares)
}

/// For hosts, racks and sites: the even cap around each service, once all held replicas are available.
fn even_caps_after_hold(
    topology: &Topology,
    digits: Digits,
    rules: Rules,
    bare: &BareCaps,
    kept: &Kept,
) -> Vec<(Level, BTreeMap<String, usize>)> {
    let restored = topology.services().iter().cloned().map(|service| {
        let has_held_replicas = kept.held.get(service.address()).is_some_and(|&load| load > 0);
        if has_held_replicas { service.with_up(true).with_score(1) } else { service }
    });
    let restored = notation::with_services(topology, restored);
    if !super::has_room(&restored, rules, digits.count()) {
        return Vec::new();
    }
    let closed = Kept { closed_at: kept.closed_at.clone(), ..Kept::default() };
    let shares = shares_under(&restored, digits, rules, bare, &closed).unwrap();
    let services = restored.services().iter().collect_vec();
    let of_level = |level| {
        let mut caps = BTreeMap::new();
        for members in domains::group(&services, level) {
            let share: Exact =
                members.iter().filter_map(|member| shares.get(member.address())).copied().sum();
            let cap = usize::try_from(share.over(digits.count()).ceil().max(1)).unwrap();
            caps.extend(members.iter().map(|member| (member.address().to_owned(), cap)));
        }
        (level, caps)
    };
    [Level::Host, Level::Rack, Level::Site].map(of_level).into()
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
            let least = Exact::whole(*room.bounds_of(&members, level).start());
            let room = Exact::whole(room.of_domain(&members, level));
            limits.push(Limit { shares: inside.collect(), room, least });
        }
    }
    limits
}

#[derive(Clone)]
struct Share {
    weight: usize,
    /// Its size at the start, or the size at which it has stopped.
    size: Exact,
    state: State,
}

#[derive(Clone, PartialEq)]
enum State {
    /// The others have less for their weight.
    Ahead,
    Growing,
    Stopped,
}

impl Share {
    fn new(weight: usize, held: usize) -> Self {
        Self { weight, size: Exact::whole(held), state: State::Ahead }
    }

    /// The share per unit of weight at which it starts to grow, if it hasn't yet.
    fn start(&self) -> Option<Exact> {
        (self.state == State::Ahead).then(|| self.size.over(self.weight))
    }
}

/// A limit on the sum of some shares.
#[derive(Clone)]
struct Limit {
    /// Their indices.
    shares: Vec<usize>,
    room: Exact,
    least: Exact,
}

impl Limit {
    const fn new(shares: Vec<usize>, room: Exact) -> Self {
        Self { shares, room, least: Exact::ZERO }
    }

    /// The share per unit of weight at which the limit is reached. `None` if no share grows.
    fn height(&self, shares: &[Share]) -> Option<Exact> {
        let inside = self.shares.iter().map(|&index| &shares[index]);
        let (growing, others): (Vec<_>, Vec<_>) = inside.partition(|it| it.state == State::Growing);
        let weight = growing.iter().map(|share| share.weight).sum1()?;
        Some((self.room - others.iter().map(|share| share.size).sum()).over(weight))
    }
}

/// Divides `total` by weight, within the limits. These must have room for it, and a limit comes before
/// those of its parts.
fn fill(mut shares: Vec<Share>, limits: Vec<Limit>, total: Exact) -> Vec<Exact> {
    for limit in limits.iter().rev() {
        let sum =
            |indices: &[usize]| indices.iter().map(|&index| shares[index].size).sum::<Exact>();
        if sum(&limit.shares) >= limit.least {
            continue;
        }
        let others = (0..shares.len()).filter(|index| !limit.shares.contains(index)).collect_vec();
        let outside = sum(&others);
        let frozen = [limits.as_slice(), &[Limit::new(others, outside)]].concat();
        let sizes = grow(shares.clone(), frozen, outside + limit.least);
        for (share, size) in shares.iter_mut().zip(sizes) {
            share.size = size;
        }
    }
    grow(shares, limits, total)
}

/// The same without the least loads.
fn grow(mut shares: Vec<Share>, mut limits: Vec<Limit>, total: Exact) -> Vec<Exact> {
    limits.push(Limit::new((0..shares.len()).collect(), total));
    loop {
        let heights = limits.iter().map(|limit| limit.height(&shares)).collect_vec();
        let starts = shares.iter().filter_map(Share::start);
        let Some(height) = heights.iter().flatten().copied().chain(starts).min() else { break };

        let reached = limits.iter().zip(&heights).filter(|(_, at)| **at == Some(height));
        for &index in reached.flat_map(|(limit, _)| &limit.shares) {
            let share = &mut shares[index];
            if share.state == State::Growing {
                share.size = height * Exact::whole(share.weight);
            }
            share.state = State::Stopped;
        }
        for share in shares.iter_mut().filter(|share| share.start() == Some(height)) {
            share.state = State::Growing;
        }
    }
    let sizes = shares.iter().map(|share| share.size).collect_vec();
    assert_eq!(sizes.iter().copied().sum::<Exact>(), total);
    sizes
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
        let rules = notation::rules(3, 1).at_most(Level::Site, 2).unwrap();
        let shares = shares(&topology, digits(1), rules).unwrap();
        let third = Exact::new(32, 3);
        let wanted = [("a", third), ("b", third), ("c", third), ("d", Exact::whole(16))];
        assert_eq!(shares, BTreeMap::from(wanted));
        assert!(!is_satisfiable(topology.services(), rules.at_most(Level::Site, 1).unwrap()));
    }

    #[test]
    fn a_share_follows_its_weight_until_the_service_has_every_base() {
        let shares = |replicas, level| {
            let rules = notation::rules(replicas, 1).level(level);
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
        let rules = notation::rules(3, 1);
        let share_of_a = |absent| {
            let kept = Kept { absent, ..Kept::default() };
            Some(shares_keeping(&topology, digits(1), rules, &kept)?["a"])
        };
        // The two services have room for 32 of the 48 replicas.
        assert_eq!(share_of_a(0), None);
        assert_eq!(share_of_a(1), Some(Exact::whole(16)));
        assert_eq!(share_of_a(16), Some(Exact::whole(16)));
        assert_eq!(share_of_a(20), Some(Exact::whole(14)));
    }

    #[test]
    fn a_unit_with_held_replicas_gets_more_when_the_others_have_as_many() {
        let topology = topology("a=r1.h1.v b=r1.h2.v c=r2.h3.v d=r3.h4.v");
        let rules = notation::rules(2, 1).level(Level::Rack);
        let shares = |load| {
            let kept = Kept { held: [("a".to_owned(), load)].into(), ..Kept::default() };
            shares_keeping(&topology, digits(1), rules, &kept).unwrap().into_values().collect_vec()
        };
        assert_eq!(shares(14), [14, 0, 9, 9].map(Exact::whole));
        assert_eq!(shares(2), [6, 26, 32, 32].map(|thirds| Exact::new(thirds, 3)));
    }

    #[test]
    fn named_caps_and_maximum_loads_leave_the_rest_to_the_others() {
        let shares = |services| shares_of(services, notation::rules(2, 1));
        let whole = |shares: [usize; 4]| Some(shares.map(Exact::whole).to_vec());
        assert_eq!(shares("a=h1.v<2 b=h1.w c=h1.x d=h2.v"), whole([2, 10, 10, 10]));
        assert_eq!(shares("a=h1.v<2 b=h1.w c=h1.x d=h2.v @h1=1"), whole([2, 7, 7, 16]));
        assert_eq!(shares("a=h1.v b=h1.w c=h1.x d=h2.v<15 @h1=1"), None);
    }
}
