//! The oracle of the oracle: everything is tried.
//!
//! Every row that a base may have is listed by definition; then, base by base,
//! every vector of loads that can be reached, with the fewest
//! moves to it. It takes `(bases + 1)^services` states, so few services.

use std::iter;

use itertools::Itertools;
use meta0::parts::ServiceIndex;
use meta0::{Base, Level, PrefixMapping, Rules, Service, Tolerance, Topology};

use crate::bands::Bands;
use crate::instance::Instance;
use crate::judge::{self, Caps, Standing};
use crate::oracle::Restrictions;

/// The most services that may get something.
const LIMIT: usize = 4;

/// What may be placed, on which services; a set of them is a bit for each.
struct Choices<'a> {
    topology: &'a Topology,
    caps: Caps<'a>,
    /// The services that may get something.
    open: Vec<ServiceIndex>,
    /// What stays where it is, and the loads of it.
    kept: PrefixMapping,
    kept_loads: Vec<u64>,
}

impl<'a> Choices<'a> {
    /// `None` when there are too many open services to try everything.
    fn new(
        mapping: &PrefixMapping,
        topology: &'a Topology,
        rules: Rules,
        is_open: impl Fn(ServiceIndex) -> bool,
        keeps: impl Fn(Base, &str) -> bool,
    ) -> Option<Self> {
        let mut kept = PrefixMapping::new(mapping.digits());
        for base in mapping.digits().bases() {
            let row = mapping.services_of(base).filter(|name| keeps(base, name));
            kept.assign_services(base, row.unique()).expect("part of a row");
        }
        let available = |index: &ServiceIndex| topology.services()[index.index()].is_available();
        let open = topology.by_location().iter().copied().filter(available);
        let open: Vec<_> = open.filter(|index| is_open(*index)).collect();
        let limit = if mapping.num_bases() == 1 { 2 * LIMIT } else { LIMIT };
        let kept_loads = judge::loads(&kept, topology);
        let caps = Caps::new(topology, mapping.digits(), rules);
        (open.len() <= limit).then_some(Self { topology, caps, open, kept, kept_loads })
    }

    /// Every set of open services that may join what a base keeps: as many as
    /// it wants, or as fit.
    fn of(&self, base: Base, wants: usize) -> Vec<u32> {
        let allowed = |set: &u32| set.count_ones() as usize <= wants && self.fits(base, *set);
        let sets: Vec<u32> = (0..1 << self.open.len()).filter(allowed).collect();
        let most = sets.iter().map(|set| set.count_ones()).max().unwrap_or_default();
        sets.into_iter().filter(|set| set.count_ones() == most).collect()
    }

    /// Whether no new replica breaks a rule with another one.
    fn fits(&self, base: Base, set: u32) -> bool {
        let service = |index: ServiceIndex| &self.topology.services()[index.index()];
        let new: Vec<&Service> = self.members(set).map(service).collect();
        let kept = self.kept.services_of(base).filter_map(|name| self.topology.find(name));
        let all: Vec<&Service> = kept.map(service).chain(new.iter().copied()).collect();
        new.iter().all(|service| {
            Level::ALL.into_iter().all(|level| {
                let alike = |s: &&&Service| s.location().shares(service.location(), level);
                all.iter().filter(alike).count() <= self.caps.of(level, service)
            })
        })
    }

    fn members(&self, set: u32) -> impl Iterator<Item = ServiceIndex> {
        self.open.iter().enumerate().filter(move |(bit, _)| set >> bit & 1 == 1).map(|(_, s)| *s)
    }

    /// The fewest replicas above maximum loads, the least distance of services, of domains, and
    /// number of moves; each base takes one of its sets, of which each costs what it says.
    fn best(&self, bands: &Bands, sets: &[Vec<(u32, u64)>]) -> (u64, u64, u64, u64) {
        let rated = self.reached(sets).into_iter().map(|(loads, moves)| {
            let (services, domains) = judge::distance_of_loads(&loads, self.topology, bands);
            (judge::overload(&self.kept_loads, &loads, self.topology), services, domains, moves)
        });
        rated.min().expect("every base has a set, if only the empty one")
    }

    /// All loads of services that can be reached, and the fewest moves to each.
    fn reached(&self, sets: &[Vec<(u32, u64)>]) -> Vec<(Vec<u64>, u64)> {
        let radix = sets.len() + 1;
        let places: Vec<usize> = iter::successors(Some(1), |place| Some(place * radix))
            .take(self.open.len() + 1)
            .collect();
        let step = |set: u32| -> usize {
            let bits = (0..self.open.len()).filter(|bit| set >> bit & 1 == 1);
            bits.map(|bit| places[bit]).sum()
        };
        let mut least = vec![None; places[self.open.len()]];
        least[0] = Some(0);
        for sets in sets {
            let steps: Vec<_> = sets.iter().map(|&(set, cost)| (step(set), cost)).collect();
            let mut next = vec![None; least.len()];
            for (state, moves) in least.iter().enumerate() {
                let Some(moves) = moves else { continue };
                for &(step, cost) in &steps {
                    let slot: &mut Option<u64> = &mut next[state + step];
                    *slot = Some(slot.map_or(moves + cost, |old| old.min(moves + cost)));
                }
            }
            least = next;
        }
        let loads = |state: usize| self.loads(state, radix);
        let reached = least.iter().enumerate().filter_map(|(at, moves)| Some((at, (*moves)?)));
        reached.map(|(state, moves)| (loads(state), moves)).collect()
    }

    /// The loads of all services, as the digits of a number say what the open ones get.
    fn loads(&self, mut state: usize, radix: usize) -> Vec<u64> {
        let mut loads = self.kept_loads.clone();
        for service in &self.open {
            loads[service.index()] += (state % radix) as u64;
            state /= radix;
        }
        loads
    }

    /// All loads of so many replicas that are in their bands, whatever the rules say.
    fn balanced(&self, bands: &Bands, total: u64) -> Vec<Vec<u64>> {
        let radix = self.kept.num_bases() + 1;
        let states = 0..radix.pow(u32::try_from(self.open.len()).unwrap());
        let all = states.map(|state| self.loads(state, radix));
        all.filter(|loads| loads.iter().sum::<u64>() == total)
            .filter(|loads| judge::distance_of_loads(loads, self.topology, bands) == (0, 0))
            .collect()
    }
}

/// What [`crate::oracle::least`] finds; `None` when there is too much to try.
fn least(
    mapping: &PrefixMapping,
    topology: &Topology,
    rules: Rules,
    tolerance: Tolerance,
    restrictions: Restrictions<'_>,
) -> Option<(u64, u64, u64, u64)> {
    let Restrictions { held, drained, held_bases } = restrictions;
    let drained: Vec<_> = drained.iter().filter_map(|name| topology.find(name)).collect();
    let topology = &topology.drained(&drained);
    let mapping = &mapping.resolve(topology);
    let is_held = |name: &str| held.contains(&name);
    let is_open = |index: ServiceIndex| !is_held(topology.services()[index.index()].address());
    let keeps = |base: Base, name: &str| is_held(name) || held_bases.contains(&base);
    let choices = Choices::new(mapping, topology, rules, is_open, keeps)?;
    let replicas = usize::from(rules.replicas());
    let standing = |mapping: &PrefixMapping, base| {
        Standing::of(mapping.services_of(base).unique(), &choices.caps)
    };
    let sets = mapping.digits().bases().map(|base| {
        // No live copy goes for one that is held and down.
        let kept = standing(&choices.kept, base);
        let least_up = standing(mapping, base).least_up(kept.replicas - kept.up, rules);
        let lacking_up = least_up.saturating_sub(kept.up);
        let lacking = replicas.saturating_sub(kept.replicas);
        let wants = lacking.max(lacking_up);
        let wants = if held_bases.contains(&base) { 0 } else { wants };
        let holders: Vec<_> =
            mapping.services_of(base).filter_map(|name| topology.find(name)).collect();
        let moves = |set| choices.members(set).filter(|s| !holders.contains(s)).count() as u64;
        choices.of(base, wants).into_iter().map(|set| (set, moves(set))).collect()
    });
    let bands = Bands::new(topology, mapping.digits(), rules, tolerance)?;
    Some(choices.best(&bands, &sets.collect::<Vec<_>>()))
}

/// What some moves leave at the best.
pub(crate) struct Left {
    /// How many bases are still to revive, and of plans that leave so few, to mend.
    pub(crate) bases: (usize, usize),
    /// How many are to mend, whatever is revived.
    pub(crate) to_mend: usize,
    /// Where all are mended, how many replicas lack where they are to be.
    pub(crate) misplaced: Option<usize>,
}

/// What each number of moves from 0 to all leaves at the best; `None` when there is too much to
/// try. Loads that `lets` refuses don't count.
pub(crate) fn curve(instance: &Instance, lets: impl Fn(&[u64]) -> bool) -> Option<Vec<Left>> {
    let Instance { topology, mapping, rules, tolerance, .. } = instance;
    let mapping = &mapping.resolve(topology);
    let choices = Choices::new(mapping, topology, *rules, |_| true, |_, _| false)?;
    let bands = Bands::new(topology, mapping.digits(), *rules, *tolerance)?;
    let sets = mapping.digits().bases().map(|base| {
        let holders: Vec<_> =
            mapping.services_of(base).filter_map(|name| topology.find(name)).collect();
        let moves = |set| choices.members(set).filter(|s| !holders.contains(s)).count() as u64;
        let sets = choices.of(base, rules.replicas().into());
        sets.into_iter().map(|set| (set, moves(set))).collect::<Vec<_>>()
    });
    let sets: Vec<_> = sets.collect();
    let prices = sets.iter().map(|sets| sets.iter().map(|(_, moves)| *moves).min().unwrap());
    let bases = mapping.digits().bases();
    let revivals = bases.map(|base| revival(mapping, topology, base, rules.replicas().into()));
    let prices: Vec<_> = revivals.zip(prices).collect();
    let total = (mapping.num_bases() * usize::from(rules.replicas())) as u64;
    let balanced = choices.balanced(&bands, total);
    let lacking = |loads: &[u64]| {
        let lacks = |goal: &Vec<u64>| -> u64 {
            goal.iter().zip(loads).map(|(goal, load)| goal.saturating_sub(*load)).sum()
        };
        balanced.iter().map(lacks).min().expect("balanced loads exist")
    };
    let reached = choices.reached(&sets);
    if reached.len() * balanced.len() > 100_000 {
        return None;
    }
    let left = reached.iter().filter(|(loads, _)| lets(loads));
    let left: Vec<_> = left.map(|(loads, moves)| (*moves, lacking(loads))).collect();
    let last = left.iter().filter(|(_, lacking)| *lacking == 0).map(|(moves, _)| *moves).min();
    let after = |most: u64| {
        let paid = left.iter().filter(|(moves, _)| *moves <= most).map(|(_, lacking)| *lacking);
        let of_any: Vec<_> = prices.iter().map(|(_, price)| (None, *price)).collect();
        Left {
            bases: least_left(&prices, most),
            to_mend: least_left(&of_any, most).1,
            misplaced: paid.min().map(|lacking| usize::try_from(lacking).unwrap()),
        }
    };
    Some((0..=last?).map(after).collect())
}

/// How many replicas have to come to other services for all loads to be in their bands, while
/// nothing has moved; `None` when there is too much to try.
pub(crate) fn misplaced(instance: &Instance) -> Option<usize> {
    let Instance { topology, mapping, rules, tolerance, .. } = instance;
    let mapping = &mapping.resolve(topology);
    let choices = Choices::new(mapping, topology, *rules, |_| true, |_, _| false)?;
    let bands = Bands::new(topology, mapping.digits(), *rules, *tolerance)?;
    let total = (mapping.num_bases() * usize::from(rules.replicas())) as u64;
    let loads = judge::loads(mapping, topology);
    let lacks = |goal: &Vec<u64>| -> u64 {
        goal.iter().zip(&loads).map(|(goal, load)| goal.saturating_sub(*load)).sum()
    };
    let least = choices.balanced(&bands, total).iter().map(lacks).min()?;
    Some(usize::try_from(least).unwrap())
}

/// The fewest newcomers that give a base a quorum again which has none, and a replica that is up.
/// Without a newcomer, no service can leave it.
fn revival(mapping: &PrefixMapping, topology: &Topology, base: Base, most: u64) -> Option<u64> {
    let is_up =
        |name: &&str| topology.find(name).is_some_and(|it| topology.services()[it.index()].is_up());
    let has = mapping.services_of(base).unique().count() as u64;
    let up = mapping.services_of(base).unique().filter(is_up).count() as u64;
    let works = |new: &u64| 2 * (up + new) > has.min(most).max(up + new);
    if up == 0 || 2 * up > has { None } else { (1..=most).find(works) }
}

/// The fewest bases that so many moves leave to revive and then to mend, by all ways to spend
/// them. Each base has what it takes to revive, if it is to, and to mend.
fn least_left(prices: &[(Option<u64>, u64)], moves: u64) -> (usize, usize) {
    let mut left = vec![(0, 0); usize::try_from(moves).unwrap() + 1];
    for &(revival, price) in prices {
        let before = left.clone();
        for (moves, left) in left.iter_mut().enumerate() {
            let after = |price: u64| Some(before[moves.checked_sub(usize::try_from(price).ok()?)?]);
            let revived = revival.and_then(after).map(|(revive, mend)| (revive, mend + 1));
            let nothing = before[moves];
            let nothing = (nothing.0 + usize::from(revival.is_some()), nothing.1 + 1);
            *left = after(price).into_iter().chain(revived).chain([nothing]).min().unwrap();
        }
    }
    left[left.len() - 1]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::instance::{Leavers, Size, for_all, instances, satisfiable};
    use crate::oracle;

    #[test]
    fn the_oracle_finds_the_least_of_all() {
        let mut tried = 0;
        for_all(800, satisfiable(Size::TINY), |instance, seed| {
            let Instance { topology, mapping, rules, tolerance, .. } = instance;
            let all = least(&mapping, &topology, rules, tolerance, Restrictions::default());
            let Some(all) = all else { return };
            assert_eq!((all.0, all.1, all.2), (0, 0, 0), "a balanced mapping exists, seed {seed}");
            let moves = oracle::least_moves(&mapping, &topology, rules, tolerance);
            assert_eq!(moves, all.3);
            tried += 1;
        });
        assert_if_deep!(tried > 500, "{tried}");
    }

    #[test]
    fn the_oracle_finds_the_least_under_restrictions() {
        let mut tried = 0;
        for_all(1_000, satisfiable(Size::TINY), |instance, seed| {
            let Instance { topology, mapping, rules, tolerance, .. } = &instance;
            let held_bases = instance.some_bases();
            let restrictions = Restrictions {
                held: &instance.some_services(),
                drained: &instance.other_services(),
                held_bases: if seed % 2 == 0 { &held_bases } else { &[] },
            };
            let of_oracle = oracle::least(mapping, topology, *rules, *tolerance, restrictions);
            let all = least(mapping, topology, *rules, *tolerance, restrictions);
            let (Some(least), Some(all)) = (of_oracle, all) else { return };
            assert_eq!(least.overloads, all.0 > 0, "{restrictions:?}");
            let found = (0, least.service_distance, least.domain_distance, least.moves);
            assert!(least.overloads || found == all, "{found:?}, {all:?} by {restrictions:?}");
            tried += 1;
        });
        assert_if_deep!(tried > 300, "{tried}");
    }

    #[test]
    fn the_oracle_finds_the_least_decommission() {
        let mut tried = 0;
        for_all(1_000, satisfiable(Size::TINY), |instance, seed| {
            let Leavers { services, bases } = instance.leavers(seed);
            let Instance { topology, mapping, rules, tolerance, .. } = &instance;
            let mapping = &mapping.resolve(topology);
            let names: Vec<_> = services.iter().map(String::as_str).collect();
            let left: Vec<_> = names.iter().filter_map(|name| topology.find(name)).collect();
            let of_bands = if bases.is_some() { topology } else { &topology.drained(&left) };
            let keeps = |base, name: &str| {
                !names.contains(&name) || bases.as_ref().is_some_and(|some| !some.contains(&base))
            };
            let is_open = |index| !left.contains(&index);
            let Some(mut choices) = Choices::new(mapping, of_bands, *rules, is_open, keeps) else {
                return;
            };
            let absent = crate::bands::absent(mapping, of_bands, |name| !names.contains(&name));
            choices.caps = Caps::beside(of_bands, mapping.digits(), *rules, [], absent);
            let frees = |base| {
                mapping.services_of(base).unique().count() - choices.kept.services_of(base).len()
            };
            let sets = mapping.digits().bases().map(|base| choices.of(base, frees(base)));
            let sets: Vec<Vec<_>> = sets
                .map(|sets| sets.into_iter().map(|s| (s, s.count_ones().into())).collect())
                .collect();
            let all_fit = mapping
                .digits()
                .bases()
                .zip(&sets)
                .all(|(base, sets)| sets.iter().all(|(_, moves)| *moves == frees(base) as u64));
            let bands = Bands::beside(of_bands, mapping.digits(), *rules, *tolerance, absent);
            let all = bands.filter(|_| all_fit).and_then(|bands| {
                let (overload, distance, ..) = choices.best(&bands, &sets);
                let moves = mapping.digits().bases().map(frees).sum::<usize>() as u64;
                (overload == 0).then_some((moves, distance))
            });
            let found = oracle::least_decommission(
                mapping,
                topology,
                *rules,
                *tolerance,
                &names,
                bases.as_deref(),
            );
            assert_eq!(found, all);
            tried += 1;
        });
        assert_if_deep!(tried > 500, "{tried}");
    }

    #[test]
    fn rules_that_cannot_be_satisfied_have_no_valid_base() {
        let mut unsatisfiable = 0;
        for_all(3_000, instances(Size::TINY), |instance, _| {
            let Instance { topology, mapping, rules, .. } = &instance;
            let empty = PrefixMapping::new(crate::notation::digits(0));
            let base = empty.digits().base(0).unwrap();
            let choices = Choices::new(&empty, topology, *rules, |_| true, |_, _| true).unwrap();
            let sets = choices.of(base, rules.replicas().into());
            let is_full = |set: &u32| set.count_ones() == u32::from(rules.replicas());
            assert_eq!(sets.iter().any(is_full), crate::bands::has_room(topology, *rules, 1));
            unsatisfiable += u32::from(!instance.is_satisfiable());
            assert!(mapping.num_bases() <= 16);
        });
        assert_if_deep!(unsatisfiable > 300, "{unsatisfiable}");
    }
}
