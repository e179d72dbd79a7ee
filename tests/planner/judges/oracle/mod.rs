//! The best result of a rebalance or a decommission, by a slow and exact solver.
//!
//! This file says which replicas have to be placed. [`task`] places them.

mod task;

use std::collections::BTreeSet;

use itertools::Itertools;
use meta0::proof::Goal;
use meta0::{Base, Plan, PrefixMapping, Rules, Service, Tolerance, Topology};

use self::task::{Costs, FurtherCap, NO_FURTHER_CAP, Task};
use crate::bands::{self, Bands, Distance};
use crate::judge::{self, Caps, Rule, Standing};
use crate::judges::excess;
use crate::{default_caps, domains, notation};

/// Within the maximum loads, a rebalance minimizes the excess, and then these three: each cost outweighs
/// any sum of the next one.
const REBALANCE_COSTS: Costs =
    Costs { service_distance: 1 << 40, domain_distance: 1 << 20, moves: 1 };

/// A decommission has a fixed number of moves, and promises only the loads of the services.
const DECOMMISSION_COSTS: Costs = Costs { service_distance: 1, domain_distance: 0, moves: 0 };

/// The best result of a rebalance.
#[derive(Debug, Clone)]
pub(crate) struct Least {
    pub(crate) excess: usize,
    /// The default caps.
    pub(crate) bare: bands::BareCaps,
    pub(crate) distance: Distance,
    pub(crate) moves: u64,
    /// A mapping that has this distance after these moves.
    pub(crate) mapping: PrefixMapping,
    /// Whether some base loses a replica, and has no room for a replacement. A plan would keep this
    /// replica, so the other fields then say nothing about a plan.
    pub(crate) lacks_replacement: bool,
    /// Whether the replicas that may move have no room under the maximum loads.
    pub(crate) overloads: bool,
    /// What decides on the bands of this result.
    pub(crate) kept: bands::Kept,
}

/// What a rebalance may not do.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Restrictions<'a> {
    /// Services that keep their bases, and get no others. They may be unavailable or unknown.
    pub(crate) held: &'a [&'a str],
    /// Services that count as unavailable.
    pub(crate) drained: &'a [&'a str],
    /// Bases that stay as they are.
    pub(crate) held_bases: &'a [Base],
}

/// The fewest moves to a valid and balanced mapping.
#[track_caller]
pub(crate) fn least_moves(
    mapping: &PrefixMapping,
    topology: &Topology,
    rules: Rules,
    tolerance: Tolerance,
) -> u64 {
    let least = least(mapping, topology, rules, tolerance, Restrictions::default());
    let least = least.expect("satisfiable rules");
    judge::assert_valid_and_balanced(&least.mapping, topology, rules, tolerance);
    least.moves
}

/// The least [`Distance`] that a rebalance can reach, and the fewest moves that reach it.
///
/// Held replicas count towards the caps, and each base gets as many other replicas as fit. `None`
/// if the rules can't be satisfied without the drained services.
pub(crate) fn least(
    mapping: &PrefixMapping,
    topology: &Topology,
    rules: Rules,
    tolerance: Tolerance,
    restrictions: Restrictions<'_>,
) -> Option<Least> {
    least_within(mapping, topology, rules, tolerance, restrictions, NO_FURTHER_CAP)
}

/// Like [`least`], with a further cap for each domain.
pub(crate) fn least_within(
    mapping: &PrefixMapping,
    topology: &Topology,
    rules: Rules,
    tolerance: Tolerance,
    restrictions: Restrictions<'_>,
    further_cap: FurtherCap<'_>,
) -> Option<Least> {
    let waived = &|_| BTreeSet::new();
    Rebalance { rules, tolerance, restrictions, waived, further_cap }.solve(mapping, topology)
}

/// Like [`least`], but each base may go on breaking its `waived` rules as far as it did before.
pub(crate) fn least_waiving(
    mapping: &PrefixMapping,
    topology: &Topology,
    rules: Rules,
    tolerance: Tolerance,
    restrictions: Restrictions<'_>,
    waived: &dyn Fn(Base) -> BTreeSet<Rule>,
) -> Option<Least> {
    let further_cap = NO_FURTHER_CAP;
    Rebalance { rules, tolerance, restrictions, waived, further_cap }.solve(mapping, topology)
}

struct Rebalance<'a> {
    rules: Rules,
    tolerance: Tolerance,
    restrictions: Restrictions<'a>,
    waived: &'a dyn Fn(Base) -> BTreeSet<Rule>,
    further_cap: FurtherCap<'a>,
}

impl Rebalance<'_> {
    /// A base without room for free has the shares of a plan with prices.
    fn solve(&self, mapping: &PrefixMapping, topology: &Topology) -> Option<Least> {
        let priced = bands::Kept::priced(true);
        let least = self.solve_with(mapping, topology, priced)?;
        if least.pays {
            Some(least.least)
        } else {
            Some(self.solve_with(mapping, topology, bands::Kept::default()).unwrap_or(least).least)
        }
    }

    /// The flow always has prices. The `claims` only select the shares and the short bases.
    fn solve_with(
        &self,
        mapping: &PrefixMapping,
        topology: &Topology,
        claims: bands::Kept,
    ) -> Option<Priced> {
        let Restrictions { held, drained, held_bases } = self.restrictions;
        let topology = &domains::drained(topology, drained.iter().copied());
        let before = &mapping.resolve(topology);
        let held = addresses(topology, held);
        let kept =
            claims.of_rebalance(before, topology, (self.rules, self.tolerance), &held, held_bases);
        let bands = Bands::keeping(topology, before.digits(), self.rules, self.tolerance, &kept)?;
        let caps = with_prices(topology, before, self.rules, &kept);

        // All other replicas are placed anew. A replica that returns to its service is no move.
        let keeps = |base: Base, name: &str| held_bases.contains(&base) || held.contains(name);
        let mut task = Task::new(before, &caps, keeps);
        task.open.retain(|index| !held.contains(topology.services()[index.index()].address()));
        task.further_cap = self.further_cap;
        task.bare.clone_from(&caps.bare);
        task.closed_at.clone_from(&kept.closed_at);
        for base_task in task.bases.iter_mut().filter(|task| !held_bases.contains(&task.base)) {
            let old = Standing::of(before.services_of(base_task.base).unique(), &caps);
            let fixed = Standing::of(base_task.kept.iter().copied(), &caps);
            base_task.wanted = match kept.short.get(&base_task.base) {
                Some(short) => short - fixed.replicas,
                None => wanted_replicas(&old, &fixed, self.rules),
            };
            base_task.waived = (self.waived)(base_task.base);
        }

        let solution = task.solve(&bands, REBALANCE_COSTS);
        let after = solution.mapping;
        let wanted: usize = task.bases.iter().map(|base| base.wanted).sum();
        let mut bases = before.digits().bases().filter(|base| !kept.short.contains_key(base));
        let least = Least {
            excess: excess::of_mapping(&after, topology, &caps.bare),
            bare: caps.bare.clone(),
            distance: bands.distance(&judge::loads(&after, topology)),
            moves: judge::moves_between(before, &after) as u64,
            lacks_replacement: bases.any(|base| lacks_replacement(base, before, &after, &caps)),
            overloads: solution.overloads,
            mapping: after,
            kept: kept.clone(),
        };
        let pays = least.excess > excess::of_mapping(&task.kept(), topology, &caps.bare)
            || solution.placed < wanted as u64;
        Some(Priced { least, pays })
    }
}

struct Priced {
    least: Least,
    /// Whether a replica that may move pays a price, or has no room.
    pays: bool,
}

/// The stated caps and the default ones, with the even caps of these shares.
fn with_prices<'a>(
    topology: &'a Topology,
    mapping: &PrefixMapping,
    rules: Rules,
    kept: &bands::Kept,
) -> Caps<'a> {
    let mut priced = kept.clone();
    priced.has_prices = true;
    let mut caps = Caps::keeping(topology, mapping.digits(), rules, [], kept);
    caps.bare = priced.bare_caps(topology, mapping.num_bases(), rules);
    caps.rules = priced.in_force(topology, mapping.num_bases(), rules);
    caps
}

/// The best result for the goal of a plan, with the shares and the short bases that it claims. `rules` are those
/// that it was given.
pub(crate) fn least_for(
    plan: &Plan,
    mapping: &PrefixMapping,
    topology: &Topology,
    rules: Rules,
) -> Least {
    let (held, drained) = (plan.held().collect_vec(), plan.drained().collect_vec());
    let Some(Goal::Rebalance(options)) = plan.goal() else { panic!("no rebalance") };
    let restrictions =
        Restrictions { held: &held, drained: &drained, held_bases: options.get_hold_bases() };
    let (tolerance, waived) = (options.get_tolerance(), &|_| BTreeSet::new());
    let rebalance =
        Rebalance { rules, tolerance, restrictions, waived, further_cap: NO_FURTHER_CAP };
    rebalance
        .solve_with(mapping, topology, bands::Kept::claims(plan))
        .expect("the plan has shares")
        .least
}

/// The most replicas up that the bases can have under the stated caps and the maximum loads, ascending. The bases with
/// the fewest come first, and dead ones last. `stays` says which replicas can't move, and `most` limits each base.
pub(crate) fn most_up(
    mapping: &PrefixMapping,
    topology: &Topology,
    rules: Rules,
    stays: impl Fn(Base, &str) -> bool,
    (is_open, most): (impl Fn(&Service) -> bool, impl Fn(Base) -> usize),
) -> Vec<usize> {
    let caps = Caps::new(topology, mapping.digits(), default_caps::without(topology, rules));
    let mut task = Task::new(mapping, &caps, &stays);
    task.open.retain(|&index| is_open(topology.service(index).unwrap()));
    let up = |names: &mut dyn Iterator<Item = &str>| Standing::of(names, &caps).up;
    let kept_up = task.bases.iter().map(|base| up(&mut base.kept.iter().copied())).collect_vec();
    for base in &mut task.bases {
        base.wanted = most(base.base).saturating_sub(base.kept.len());
    }

    let turn = |base: Base, got: usize| {
        let (had, has) = (up(&mut mapping.services_of(base)), kept_up[base.index()] + got);
        let turn = if has < had { 0 } else { has + 1 + if had == 0 { 100 } else { 0 } };
        i64::try_from(turn).unwrap()
    };
    task.most_replicas(turn).iter().zip(&kept_up).map(|(got, kept)| got + kept).sorted().collect()
}

/// The number of replicas that a base needs in addition to its `kept` ones.
///
/// The base gets more replicas than the rules want if it would otherwise lose a replica that is up
/// for one that is held and down.
fn wanted_replicas(old: &Standing, kept: &Standing, rules: Rules) -> usize {
    let lacking = usize::from(rules.replicas()).saturating_sub(kept.replicas);
    let kept_down = kept.replicas - kept.up;
    let lacking_up = old.least_up(kept_down, rules).saturating_sub(kept.up);
    lacking.max(lacking_up)
}

/// Whether a base has lost a replica that it needs: it ends short although it gave up a service, it
/// has lost its quorum, or it has too few replicas by [`takes_too_much`].
fn lacks_replacement(
    base: Base,
    before: &PrefixMapping,
    after: &PrefixMapping,
    caps: &Caps<'_>,
) -> bool {
    let old = Standing::of(before.services_of(base).unique(), caps);
    let new = Standing::of(after.services_of(base).unique(), caps);
    let is_short = new.replicas < usize::from(caps.rules.replicas());
    let has_lost_one = before.services_of(base).any(|name| !after.services_of(base).contains(name));
    let has_lost_quorum = old.has_quorum() && !new.has_quorum();
    (is_short && has_lost_one) || has_lost_quorum || takes_too_much(&old, &new, caps.rules)
}

/// Whether a base has fewer replicas than it had and than the rules want. The same is asked of its
/// replicas that are up.
pub(crate) fn takes_too_much(before: &Standing, after: &Standing, rules: Rules) -> bool {
    let wanted = usize::from(rules.replicas());
    after.replicas < before.replicas.min(wanted) || after.up < before.up.min(wanted)
}

/// The best result of a decommission.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct DecommissionCost {
    pub(crate) moves: u64,
    /// The sum of the distances of the services from their bands.
    pub(crate) service_distance: u64,
}

/// The cost of taking some bases from some services, or all their bases if `bases` is `None`.
///
/// Services that lose only some bases keep their shares. `None` if the rules can't be satisfied, or
/// if a replica has no place under the caps and the maximum loads.
pub(crate) fn least_decommission(
    mapping: &PrefixMapping,
    topology: &Topology,
    rules: Rules,
    tolerance: Tolerance,
    services: &[&str],
    bases: Option<&[Base]>,
) -> Option<DecommissionCost> {
    let solve = |has_prices| {
        let claims = bands::Kept::priced(has_prices);
        let kept =
            claims.of_decommission(mapping, topology, (rules, tolerance), (services, &[]), bases);
        decommission_keeping(mapping, topology, (rules, tolerance), (services, &[], bases), &kept)
    };
    let (priced, pays, _) = solve(true)?;
    Some(if pays { priced } else { solve(false).map_or(priced, |(free, ..)| free) })
}

/// The same for the goal of a plan, with the shares and the short bases that it claims. Returns the least excess
/// and the default caps too.
pub(crate) fn least_decommission_for(
    plan: &Plan,
    mapping: &PrefixMapping,
    topology: &Topology,
    rules: Rules,
) -> (DecommissionCost, usize, bands::BareCaps) {
    let Some(goal @ Goal::Decommission { services, options }) = plan.goal() else {
        panic!("no decommission")
    };
    let (services, held) =
        (services.iter().map(String::as_str).collect_vec(), plan.held().collect_vec());
    let kept = bands::Kept::of(plan, mapping, topology, rules);
    let remaining = &domains::drained(topology, plan.drained());
    let names = (&services[..], &held[..], options.get_bases());
    let (cost, _, excess) =
        decommission_keeping(mapping, remaining, (rules, goal.tolerance()), names, &kept).unwrap();
    (cost, excess, with_prices(remaining, mapping, rules, &kept).bare)
}

/// The cost with some shares, whether a freed replica pays a price, and the excess.
fn decommission_keeping(
    mapping: &PrefixMapping,
    topology: &Topology,
    (rules, tolerance): (Rules, Tolerance),
    (services, held, bases): (&[&str], &[&str], Option<&[Base]>),
    kept: &bands::Kept,
) -> Option<(DecommissionCost, bool, usize)> {
    let before = &mapping.resolve(topology);
    let leaving = addresses(topology, services);
    let remaining = match bases {
        Some(_) => topology.clone(),
        None => domains::drained(topology, services.iter().copied()),
    };
    let bands = Bands::keeping(&remaining, before.digits(), rules, tolerance, kept)?;
    let caps = with_prices(&remaining, before, rules, kept);

    let is_selected = |base: Base| bases.is_none_or(|bases| bases.contains(&base));
    let keeps = |base: Base, name: &str| !leaving.contains(name) || !is_selected(base);
    let mut task = Task::new(before, &caps, keeps);
    task.bare.clone_from(&caps.bare);
    task.open.retain(|&index| {
        let service = topology.service(index).unwrap();
        !leaving.contains(service.address())
            && !held.contains(&service.address())
            && !domains::is_closed(service)
    });
    let mut moves = 0;
    for base_task in &mut task.bases {
        let replicas = before.services_of(base_task.base).unique().count();
        let replicas = kept.short.get(&base_task.base).copied().unwrap_or(replicas);
        base_task.wanted = replicas.saturating_sub(base_task.kept.len());
        moves += base_task.wanted as u64;
    }

    let solution = task.solve(&bands, DECOMMISSION_COSTS);
    if solution.placed < moves || solution.overloads {
        return None;
    }
    let excess = excess::of_mapping(&solution.mapping, &remaining, &caps.bare);
    let distance = bands.distance(&judge::loads(&solution.mapping, &remaining));
    let pays = excess > excess::of_mapping(&task.kept(), &remaining, &caps.bare);
    Some((DecommissionCost { moves, service_distance: distance.services }, pays, excess))
}

/// Replaces each ID by the address of its service. Unknown names stay.
fn addresses<'a>(topology: &'a Topology, names: &[&'a str]) -> BTreeSet<&'a str> {
    names.iter().map(|name| domains::find(topology, name).map_or(*name, Service::address)).collect()
}

/// A mapping whose balance needs a chain of moves, if the two replicas of a base need two hosts.
///
/// The service `a0` has too many bases, and `d` has too few. But all bases of `a0` are on `d`
/// already.
pub(crate) fn crossed_hosts() -> (Topology, PrefixMapping) {
    let topology = notation::topology("a0=a.0 a1=a.1 a2=a.2 a3=a.3 d=d.0 e=e.0");
    let mapping = notation::mapping(
        1,
        "0: a0 d | 1: a0 d | 2: d e | 3: a1 e | 4: a2 e | 5: a3 e | 6: a0 d | 7: a0 d | \
         8: d e | 9: a1 e | A: a2 e | B: a3 e | C: a0 d | D: a0 d | E: d e | F: a1 e",
    );
    (topology, mapping)
}

#[test]
fn a_valid_replica_moves_to_make_room() {
    let (topology, mapping) = crossed_hosts();
    let rules = notation::rules(2, 2);
    // Three replicas leave a0. A fourth replica, of another service, makes room for them.
    assert_eq!(least_moves(&mapping, &topology, rules, Tolerance::default()), 4);
}
