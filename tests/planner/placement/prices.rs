//! Under any mix of maximum loads, holds and closed services, a plan has the fewest missing replicas, then the least
//! excess, the best loads and the fewest moves.

mod squeeze;

use itertools::Itertools;
use meta0::files::Setup;
use meta0::proof::Goal;
use meta0::reports::BreachKind;
use meta0::review::Wish;
use meta0::{
    Base, BootstrapOptions, CheckOptions, Plan, PrefixMapping, RebalanceError, RebalanceOptions,
    Rules, Service, Tolerance,
};

use self::squeeze::{Operation, Squeeze};
use crate::bands::{Bands, Kept};
use crate::instance::{Size, for_all_core, satisfiable, seeds};
use crate::judges::excess;
use crate::oracle::{self, Restrictions};
use crate::verify::Cases;
use crate::{depth, domains, figures, judge};

/// Runs a test on the random changes that have a plan, and records how many have prices and short bases.
fn for_all_plans(cases: u32, mut test: impl FnMut(&Squeeze, &Plan)) {
    let [mut priced, mut short, mut closed] = [0; 3];
    for seed in seeds(depth::cases(cases).max(200)) {
        let case = Squeeze::draw(seed);
        let Some(plan) = case.plan() else { continue };
        let _context = OnPanic(seed, &case);
        test(&case, &plan);
        let claims = Kept::claims(&plan);
        priced += u32::from(claims.has_prices);
        short += u32::from(!claims.short.is_empty());
        closed += u32::from(!claims.closed_at.is_empty());
    }
    figures::coverage("prices, short bases, closed loads", [priced, short, closed]);
}

/// Names the case of a failure.
struct OnPanic<'a>(u64, &'a Squeeze);

impl Drop for OnPanic<'_> {
    #[expect(clippy::print_stderr, reason = "a failure names its case")]
    fn drop(&mut self) {
        let Self(seed, Squeeze { mapping, topology, options, operation, leaver }) = self;
        if std::thread::panicking() {
            let (services, rows) =
                (serde_json::to_string(topology).unwrap(), crate::notation::show(mapping));
            eprintln!("seed {seed}: {operation:?} {leaver}, {options:?}\n{services}\n{rows}");
        }
    }
}

impl Squeeze {
    fn moves_nothing_else(&self) -> bool {
        matches!(self.operation, Operation::Decommission | Operation::ReplaceOnly)
    }

    fn is_up(&self, name: &str) -> bool {
        domains::find(&self.topology, name).is_some_and(Service::is_up)
    }

    /// The numbers of replicas up, ascending.
    fn up(&self, mapping: &PrefixMapping) -> Vec<usize> {
        mapping
            .iter()
            .map(|(_, row)| row.filter(|name| self.is_up(name)).count())
            .sorted()
            .collect()
    }

    /// The most replicas up after any plan in which no replica that is up has to leave its service.
    fn most_up(&self, replicas: usize) -> Vec<usize> {
        let Self { mapping, topology, options, leaver, .. } = self;
        let is_held = |service: &Service| {
            let name = service.address();
            let load = mapping.managed_bases(name).count();
            let is_leaver = name == leaver
                && (self.operation != Operation::Rebalance || !options.get_drain().is_empty());
            let is_overloaded =
                service.max_load().is_some_and(|max_load| load > max_load.get() as usize);
            options.get_hold().iter().any(|held| held == name) || is_overloaded || is_leaver
        };
        let stays = |_, name: &str| {
            if self.moves_nothing_else() {
                name != leaver || self.is_up(name)
            } else {
                self.is_up(name) && is_held(domains::find(topology, name).unwrap())
            }
        };
        let is_open = |service: &Service| {
            let gets_nothing = self.moves_nothing_else() && domains::is_closed(service);
            !is_held(service) && !gets_nothing
        };
        let most = |base: Base| {
            if self.moves_nothing_else() { mapping.services_of(base).len() } else { replicas }
        };
        oracle::most_up(mapping, topology, options.get_rules(), stays, (is_open, most))
    }

    /// The rules of a plan: a repair keeps the number of replicas if more don't fit.
    fn rules_of(&self, plan: &Plan) -> Rules {
        let rules = self.options.get_rules();
        plan.rules().map_or(rules, |in_force| rules.with_replicas(in_force.replicas()).unwrap())
    }
}

#[test]
fn no_plan_adds_more_missing_replicas_or_serves_other_bases_first() {
    let mut refused = 0;
    let mut short = 0;
    for seed in seeds(depth::cases(20_000).max(200)) {
        let case = Squeeze::draw(seed);
        let _context = OnPanic(seed, &case);
        let plan = case.plan();
        let mut replicas = usize::from(case.options.get_rules().replicas());
        if plan.is_none() {
            // A number of replicas that no base has yet is a wish, and needs no repair.
            replicas = case.mapping.iter().map(|(_, row)| row.len()).max().unwrap();
        }
        let (before, most) = (case.up(&case.mapping), case.most_up(replicas));
        match plan {
            Some(plan) if judge::lacks_room(&plan) => {
                if case.rules_of(&plan) == case.options.get_rules() {
                    assert_eq!(case.up(&case.mapping.apply(&plan).unwrap()), most);
                }
            }
            Some(plan) => {
                let after = case.up(&case.mapping.apply(&plan).unwrap());
                let is_short = after.iter().sum::<usize>() < most.iter().sum();
                // See the known gap in `repairs`.
                let drains_despite_holds =
                    plan.drained().next().is_some() && plan.held().next().is_some();
                assert!(!is_short || drains_despite_holds, "{after:?} for {most:?}");
                short += u32::from(is_short);
            }
            // A decommission refuses if the replicas that stay leave a base no room.
            None if case.moves_nothing_else() => refused += u32::from(before != most),
            None => assert_eq!(before, most),
        }
    }
    figures::quality("decommissions that refuse a repair", refused);
    figures::quality("drains that leave a base short", short);
}

#[test]
fn a_plan_has_the_least_excess_and_then_the_best_loads_and_the_fewest_moves() {
    let mut kept_leavers = 0;
    for_all_plans(20_000, |case, plan| {
        let Squeeze { mapping, topology, .. } = case;
        let mut after = mapping.apply(plan).unwrap();
        let rules = case.rules_of(plan);
        let kept = Kept::of(plan, mapping, topology, rules);
        for &base in kept.short.keys().filter(|base| !is_frozen(plan, **base)) {
            let row = after.services_of(base).filter(|name| case.is_up(name) || case.keeps(name));
            after.assign_services(base, row.map(str::to_owned).collect_vec()).unwrap();
        }
        let remaining = &domains::drained(topology, plan.drained());
        let distance = || {
            judge::distance_keeping(&after, remaining, rules, case.options.get_tolerance(), &kept)
        };

        match plan.goal() {
            Some(Goal::Rebalance(_)) => {
                let least = oracle::least_for(plan, mapping, topology, rules);
                // `restricted::fewest_broken` judges the bases that have to keep a drained replica.
                if least.lacks_replacement {
                    kept_leavers += 1;
                    return;
                }
                assert!(!least.overloads);
                let found = (
                    excess::of_mapping(&after, topology, &least.bare),
                    distance(),
                    plan.moves() as u64,
                );
                assert_eq!(found, (least.excess, least.distance, least.moves));
            }
            Some(_) => {
                let (least, excess, bare) =
                    oracle::least_decommission_for(plan, mapping, topology, rules);
                assert_eq!(
                    (excess::of_mapping(&after, topology, &bare), plan.moves() as u64),
                    (excess, least.moves)
                );
                if plan.certificate().is_some() {
                    assert_eq!(distance().services, least.service_distance);
                }
            }
            // A replacement may take more moves than a rebalance, but not more excess.
            None => {
                let rebalance = mapping
                    .rebalance(topology, &case.options.clone().drain([&case.leaver]))
                    .unwrap();
                let least = oracle::least_for(&rebalance, mapping, topology, rules);
                assert!(
                    least.lacks_replacement
                        || excess::of_mapping(&after, topology, &least.bare) == least.excess
                );
            }
        }
    });
    figures::quality("rebalances that keep a drained replica", kept_leavers);
}

impl Squeeze {
    /// Whether the replicas of a service stay, although it is down.
    fn keeps(&self, name: &str) -> bool {
        self.moves_nothing_else() && name != self.leaver
    }
}

fn is_frozen(plan: &Plan, base: Base) -> bool {
    match plan.goal() {
        Some(Goal::Rebalance(options)) => options.get_hold_bases().contains(&base),
        Some(Goal::Decommission { options, .. }) => {
            options.get_bases().is_some_and(|bases| !bases.contains(&base))
        }
        _ => false,
    }
}

#[test]
fn a_stored_plan_verifies_and_keeps_all_limits() {
    for_all_plans(20_000, |case, plan| {
        let Squeeze { mapping, topology, .. } = case;
        let stored = Plan::from_json(plan.to_json()).unwrap();
        assert_eq!(stored, *plan);
        let verified = stored.verify(mapping, topology).unwrap();
        assert!(plan.goal().is_none() || verified.is_minimal());

        let after = mapping.apply(plan).unwrap();
        judge::assert_max_loads_kept(mapping, &after, topology);
        for change in plan.changes() {
            assert!(
                change
                    .to
                    .is_none_or(|name| !domains::is_closed(domains::find(topology, name).unwrap()))
            );
            let is_short =
                plan.shortfall().is_some_and(|left| left.without_room.contains(&change.base));
            assert!(
                !is_short
                    || after
                        .services_of(change.base)
                        .all(|name| case.is_up(name) || case.keeps(name))
            );
        }
    });
}

#[test]
#[ignore = "needs python3"]
fn the_second_verifier_agrees() {
    let mut cases = Cases::new("prices");
    for seed in seeds(depth::cases(2_000).max(60)) {
        let case = Squeeze::draw(seed);
        let Some(plan) = case.plan() else { continue };
        let honest: serde_json::Value = serde_json::from_str(&plan.to_json()).unwrap();
        cases.add(seed.to_string(), &case.topology, &case.mapping, &honest.to_string());
        for key in ["closed", "closed_at", "short", "prices", "excess"] {
            let mut forged = honest.clone();
            let object = if key == "excess" { &mut forged["certificate"] } else { &mut forged };
            if object.as_object_mut().is_some_and(|object| object.remove(key).is_some()) {
                cases.add(
                    format!("{seed}-{key}"),
                    &case.topology,
                    &case.mapping,
                    &forged.to_string(),
                );
            }
        }
    }
    figures::coverage("accepted", cases.assert_verifiers_agree());
}

#[test]
fn a_closed_service_counts_with_its_load_only_below_its_band() {
    let mut between = 0;
    for_all_plans(10_000, |case, plan| {
        let Squeeze { mapping, topology, options, .. } = case;
        if case.operation != Operation::Rebalance
            || judge::lacks_room(plan)
            || !options.get_hold().is_empty()
        {
            return;
        }
        let remaining = &domains::drained(topology, plan.drained());
        let claims = Kept::claims(plan);
        let closed_at = |loads: &[u64]| {
            let mut kept = Kept::priced(claims.has_prices);
            loop {
                let (rules, tolerance) = (options.get_rules(), options.get_tolerance());
                let bands =
                    Bands::keeping(remaining, mapping.digits(), rules, tolerance, &kept).unwrap();
                let services = remaining.services().iter().zip(loads).zip(bands.services);
                let below = services.filter(|((service, load), band)| {
                    domains::is_closed(service) && **load < band.floor.max(band.ceil.min(1))
                });
                let known = kept.closed_at.len();
                kept.closed_at.extend(below.map(|((service, &load), _)| {
                    (service.address().to_owned(), load.try_into().unwrap())
                }));
                if kept.closed_at.len() == known {
                    return kept.closed_at;
                }
            }
        };
        let before = judge::loads(mapping, remaining);
        let after = judge::loads(&mapping.apply(plan).unwrap(), remaining);
        if [closed_at(&before), closed_at(&after)].contains(&claims.closed_at) {
            return;
        }

        // The plan has the loads of its first solution, and the second one has given more away.
        between += 1;
        let mut first = before.clone();
        for (index, service) in remaining.services().iter().enumerate() {
            if let Some(&load) = claims.closed_at.get(service.address()) {
                first[index] = load as u64;
                assert!((after[index]..=before[index]).contains(&first[index]));
            }
        }
        assert_eq!(closed_at(&first), claims.closed_at);
    });
    figures::quality("plans with loads between both ends", between);
}

#[test]
fn a_second_rebalance_moves_nothing_and_a_check_accepts_the_result() {
    let mut refused = 0;
    let mut drains = 0;
    for_all_plans(20_000, |case, plan| {
        let Squeeze { mapping, topology, options, .. } = case;
        if case.operation != Operation::Rebalance {
            return;
        }
        let after = mapping.apply(plan).unwrap();
        let has_waited = !options.get_drain().is_empty() && plan.drained().next().is_none();
        let second = match after.rebalance(topology, options) {
            Ok(second) => second,
            Err(RebalanceError::Unsatisfiable(proof)) if judge::lacks_room(plan) => {
                // No replica is missing, or the cluster has too few domains for another.
                refused += 1;
                let is_repaired = plan.shortfall().unwrap().without_room.is_empty();
                return assert!(is_repaired || proof.max_load.is_none());
            }
            // See the known gap in `repairs`.
            Err(RebalanceError::Unsatisfiable(_)) if has_waited => {
                refused += 1;
                let replicas = usize::from(options.get_rules().replicas());
                return assert_eq!(case.up(&after), case.most_up(replicas));
            }
            Err(error) => panic!("{error}"),
        };
        // A drain that has waited for the repair can begin.
        drains += u32::from(has_waited && !second.is_empty());
        assert!(second.is_empty() || has_waited, "{second}");

        if options.get_hold().is_empty()
            && plan.shortfall().is_none_or(|left| left.report.is_valid())
            && !judge::lacks_room(plan)
        {
            let review = Setup::new(topology.clone(), after, options.clone())
                .review(&Wish::check().without_advice())
                .unwrap();
            assert!(review.safety.check_after.is_clean(), "{}", review.safety.check_after);
        }
    });
    figures::quality("refused after a complete repair", refused);
    figures::quality("drains that begin after a repair", drains);
}

#[test]
fn a_check_fails_exactly_if_a_rebalance_lowers_the_excess() {
    let (mut lowered, mut excused) = (0, 0);
    for seed in seeds(depth::cases(20_000).max(200)) {
        let case = Squeeze::draw(seed);
        let _context = OnPanic(seed, &case);
        let Some(plan) = case.plan() else { continue };
        let (after, topology) = (case.mapping.apply(&plan).unwrap(), &case.topology);
        let rules = case.options.get_rules();
        let options = RebalanceOptions::new(rules);
        let Ok(review) = Setup::new(topology.clone(), after.clone(), options.clone())
            .review(&Wish::check().without_advice())
        else {
            continue;
        };
        let report = &review.safety.check_after;
        let Some(next) =
            after.rebalance(topology, &options).ok().filter(|next| !judge::lacks_room(next))
        else {
            continue;
        };
        if report.breaches() > report.count(BreachKind::Crowded) {
            continue;
        }
        let least = oracle::least_for(&next, &after, topology, rules);
        let now = excess::of_mapping(&after, topology, &least.bare);
        assert_eq!(
            report.count(BreachKind::Crowded) > 0,
            now > least.excess,
            "{now} for {}",
            least.excess
        );
        lowered += u32::from(now > least.excess);
        excused += u32::from(now == least.excess && now > 0);
    }
    figures::coverage("lowered, excused", [lowered, excused]);
}

#[test]
fn a_series_ends_like_its_complete_plan() {
    let (mut stalled, mut longer) = (0, 0);
    for_all_plans(5_000, |case, plan| {
        let Squeeze { mapping, topology, options, .. } = case;
        if case.operation != Operation::Rebalance || judge::lacks_room(plan) {
            return;
        }
        let (mut end, mut moves) = (mapping.clone(), 0);
        let last = loop {
            let part = end.rebalance(topology, &options.clone().max_moves(6)).unwrap();
            if part.is_empty() {
                break part;
            }
            part.verify(&end, topology).unwrap();
            moves += part.moves();
            end = end.apply(&part).unwrap();
            assert!(moves <= 2 * plan.moves());
        };
        // More than 6 moves can belong together.
        if last.shortfall().is_some_and(|left| left.moves > 0) {
            stalled += 1;
            return;
        }
        let bare = oracle::least_for(plan, mapping, topology, options.get_rules()).bare;
        let rate = |mapping: &PrefixMapping| {
            (case.up(mapping), excess::of_mapping(mapping, topology, &bare))
        };
        assert_eq!(rate(&end), rate(&mapping.apply(plan).unwrap()));
        // With a hold, a mapping on the way can be balanced by the held loads alone.
        let has_hold = !options.get_hold().is_empty();
        assert!(moves >= plan.moves() || has_hold);
        // See the known gap in `repairs`.
        let has_closed = topology.services().iter().any(domains::is_closed);
        assert!(moves <= plan.moves() || (has_hold && has_closed));
        longer += u32::from(moves > plan.moves());
    });
    figures::quality("longer, with holds and closed services", longer);
    figures::quality("stalled", stalled);
}

#[test]
fn a_bootstrap_has_the_least_excess_of_any_mapping() {
    let mut exceeded = 0;
    for_all_core(3_000, satisfiable(Size::SMALL).with_max_loads(), |instance, seed| {
        let instance = if seed % 3 == 0 { instance.with_put_locked() } else { instance };
        let topology = &domains::without_unready(&instance.topology);
        let rules = Rules::new(instance.rules.replicas()).unwrap();
        let empty = PrefixMapping::new(instance.mapping.digits());
        let Ok(first) =
            PrefixMapping::bootstrap(topology, empty.digits(), &BootstrapOptions::new(rules))
        else {
            return;
        };
        let least =
            oracle::least(&empty, topology, rules, Tolerance::ZERO, Restrictions::default())
                .unwrap();
        assert_eq!(excess::of_mapping(&first, topology, &least.bare), least.excess);
        assert!(first.check(topology, &CheckOptions::new(rules)).is_clean());
        exceeded += u32::from(least.excess > 0);
    });
    figures::coverage("exceeded", exceeded);
}
