//! `max_moves`: what a budget of moves buys, held against all there is.

mod within_loads;

use itertools::Itertools;
use meta0::proof::{Budget, Goal};
use meta0::{Level, Plan, RebalanceOptions, Rules};

use crate::bands::Bands;
use crate::depth;
use crate::exhaustive::{self, Left, Repairs};
use crate::instance::{Instance, Size, for_all, satisfiable};
use crate::judge::{self, assert_valid_and_balanced};
use crate::notation::{filled, mapping, rules, topology};
use crate::verify::forged::{FORGERIES, Forger};

fn options(instance: &Instance) -> RebalanceOptions {
    RebalanceOptions::new(instance.rules).tolerance(instance.tolerance)
}

fn plan(instance: &Instance, most: usize) -> Plan {
    let options = options(instance).max_moves(most);
    instance.mapping.rebalance(&instance.topology, &options).unwrap()
}

/// What a plan leaves by its own word, which has to be that of who verifies it.
#[track_caller]
fn budget(instance: &Instance, plan: &Plan) -> Budget {
    let verified = plan.verify(&instance.mapping, &instance.topology).unwrap();
    let budget = *verified.budget().expect("moves are limited, and nothing is held");
    if let Some(left) = plan.shortfall() {
        assert_eq!(left.budget(), Some(&budget));
    }
    let least = (budget.least_to_revive(), budget.least_to_mend());
    assert!((budget.to_revive(), budget.to_mend()) >= least, "{budget:?}");
    assert!(budget.to_mend() > 0 || budget.misplaced() >= budget.least_misplaced(), "{budget:?}");
    budget
}

/// Quorums that come first, or loads that must not get worse, may leave more bases invalid than a curve
/// says. Returns whether the loads are the reason. The budget then has to state this assumption, and
/// the caller bounds how often it does. `within_loads` judges such bounds by trying every plan.
#[track_caller]
fn assert_least_to_mend(budget: &Budget, of_curve: usize) -> bool {
    assert!(budget.least_to_mend() >= of_curve, "{of_curve}: {budget:?}");
    let is_by_loads = budget.least_to_mend() > of_curve && budget.to_revive_before() == 0;
    assert!(!is_by_loads || budget.to_string().contains("a load worse"), "{of_curve}: {budget:?}");
    is_by_loads
}

/// Whether some loads are no further from their bands than those of an instance.
fn is_harmless(instance: &Instance, loads: &[u64]) -> bool {
    let Instance { topology, mapping, rules, tolerance, .. } = instance;
    let bands = Bands::new(topology, mapping.digits(), *rules, *tolerance).unwrap();
    let before = judge::loads(&mapping.resolve(topology), topology);
    let [before, after] = [&*before, loads].map(|loads| bands.distances(loads));
    before.iter().zip(after).all(|(before, after)| after <= *before)
}

#[test]
fn no_plan_beats_a_budget_and_hardly_any_that_makes_nothing_worse_does() {
    let (mut all, mut best, mut to_revive, mut revived) = (0, 0, 0, 0);
    for_all(600, satisfiable(Size::TINY), |instance, _| {
        let Some(free) = exhaustive::curve(&instance, |_| true) else { return };
        let harmless = exhaustive::curve(&instance, |loads| is_harmless(&instance, loads));
        let harmless = harmless.expect("the balanced mapping is harmless");
        for (most, Left { repairs, misplaced, .. }) in free.into_iter().enumerate() {
            let Repairs { to_revive: least_to_revive, to_mend: least_to_mend } = repairs;
            let bases = (least_to_revive, least_to_mend);
            let budget = budget(&instance, &plan(&instance, most));
            let least = (budget.least_to_revive(), budget.least_to_mend());
            // `within_loads` judges a higher bound, which is for plans that make no load worse.
            let is_for_all = (budget.to_revive(), budget.to_mend()) == bases;
            assert!(least == bases || !is_for_all && least > bases, "{most}, {budget:?}");
            if budget.to_revive_before() > budget.least_to_revive() {
                let is_revived = budget.to_revive() == budget.least_to_revive();
                (to_revive, revived) = (to_revive + 1, revived + usize::from(is_revived));
            }
            let Some(misplaced) = misplaced else { continue };
            assert!(budget.least_misplaced() <= misplaced, "{most}, {budget:?}");
            let Some(harmless) = harmless[most.min(harmless.len() - 1)].misplaced else { continue };
            assert!(budget.to_mend() > 0 || budget.misplaced() >= harmless, "{most}");
            all += 1;
            best += usize::from((budget.to_mend(), budget.misplaced()) == (0, harmless));
        }
    });
    assert_if_deep!(all > 600 && best * 1000 >= all * 985, "{best} of {all}");
    // On few services there may be no room that makes no load worse.
    assert_if_deep!(to_revive > 500 && revived * 100 >= to_revive * 98, "{revived} of {to_revive}");
}

#[test]
fn a_budget_buys_what_the_curve_says() {
    let (mut all, mut best, mut to_revive, mut revived) = (0, 0, 0, 0);
    let mut by_loads = 0;
    for_all(600, satisfiable(Size::SMALL).every(4, Size::MIDDLE), |instance, _| {
        let Instance { topology, mapping, .. } = &instance;
        let curve = mapping.rebalance_curve(topology, &options(&instance)).unwrap();
        for most in (0..curve.moves()).step_by(1 + curve.moves() / 7) {
            let budget = budget(&instance, &plan(&instance, most));
            let at = curve.after(most);
            by_loads += usize::from(assert_least_to_mend(&budget, at.to_mend()));
            if budget.to_mend() == 0 {
                assert_eq!(budget.least_misplaced(), at.misplaced(), "{most}");
            } else if budget.to_mend() == at.to_mend() {
                assert!(budget.misplaced() >= at.misplaced(), "{most}, {budget:?}");
            }
            let is_best = (budget.to_revive(), budget.to_mend())
                == (budget.least_to_revive(), budget.least_to_mend())
                && (budget.to_mend() > 0 || budget.misplaced() == budget.least_misplaced());
            (all, best) = (all + 1, best + usize::from(is_best));
            if budget.to_revive_before() > budget.least_to_revive() {
                let is_revived = budget.to_revive() == budget.least_to_revive();
                (to_revive, revived) = (to_revive + 1, revived + usize::from(is_revived));
            }
        }
    });
    // A deep run has 46 of 2,657. A quick run may have the seven limits of one cluster.
    assert!(by_loads <= depth::pick(7, 55), "{by_loads} of {all}");
    assert_if_deep!(all > 2_000 && best * 100 >= all * 85, "{best} of {all}");
    assert_if_deep!(to_revive > 200 && revived * 100 >= to_revive * 99, "{revived} of {to_revive}");
}

#[test]
fn a_budget_each_night_leads_to_the_goal_by_hardly_more_moves() {
    let (mut all, mut made, mut nights, mut fewest, mut stuck) = (0, 0, 0, 0, 0);
    for_all(400, satisfiable(Size::SMALL).every(4, Size::MIDDLE), |mut instance, _| {
        let whole = instance.mapping.rebalance(&instance.topology, &options(&instance)).unwrap();
        let most = 1 + whole.moves() / 5;
        (all, fewest) = (all + whole.moves(), fewest + whole.moves().div_ceil(most));
        loop {
            let plan = plan(&instance, most);
            instance.mapping = instance.mapping.apply(&plan).unwrap();
            (made, nights) = (made + plan.moves(), nights + usize::from(plan.moves() > 0));
            if plan.is_empty() {
                break;
            }
        }
        let Instance { topology, mapping, rules, tolerance, .. } = &instance;
        if mapping.rebalance(topology, &options(&instance)).unwrap().is_empty() {
            assert_valid_and_balanced(mapping, topology, *rules, *tolerance);
        } else {
            stuck += 1;
        }
    });
    // What has to move together may be more than a small budget.
    assert!(stuck < 8, "{stuck}");
    assert_if_deep!(
        made * 100 <= all * 103 && nights * 100 <= fewest * 105,
        "{made} {all}, {nights} {fewest}"
    );
}

/// Two racks are in their bands, each with a service that has a replica too many, `a` and `c`, and
/// one that lacks one, `b` and `d`. All bases of `a` have a replica on the host of `b`, so that it can
/// give to `d` alone; likewise `c`. After one move both racks are off their bands, and after
/// two they are not.
#[test]
fn the_best_move_is_not_made_where_it_makes_something_worse() {
    let topology = topology("a=r1.h1.v b=r1.h2.v x=r1.h2.w c=r2.h3.v d=r2.h4.v y=r2.h4.w");
    let rows = ["ax"; 5].iter().chain(&["ab"; 2]).chain(&["cy"; 5]).chain(&["cd"; 2]);
    let rows = rows.chain(&["bd"; 2]).enumerate().map(|(base, row)| {
        let (first, second) = row.split_at(1);
        format!("{base:X}: {first} {second}")
    });
    let mapping = mapping(1, &rows.collect::<Vec<_>>().join(" | "));
    let options = RebalanceOptions::new(rules(2, 2).level(Level::Volume));
    let curve = mapping.rebalance_curve(&topology, &options).unwrap();
    assert_eq!((curve.moves(), curve.after(1).misplaced()), (2, 1));
    let plan = |most| mapping.rebalance(&topology, &options.clone().max_moves(most)).unwrap();
    assert_eq!([0, 1, 2].map(|most| plan(most).moves()), [0, 0, 2]);
    let budget = *plan(1).shortfall().unwrap().budget().unwrap();
    assert_eq!((budget.misplaced(), budget.least_misplaced(), budget.is_best()), (2, 1, false));
}

/// Whatever is changed in a plan, and whatever limit it then says it has.
#[test]
fn what_a_forged_budget_proves_is_true() {
    let (mut accepted, mut refused) = (0, 0);
    let mut by_loads = 0;
    for_all(400, satisfiable(Size::SMALL), |instance, seed| {
        let Instance { topology, mapping, .. } = &instance;
        let honest = plan(&instance, 1 + instance.picks.max_moves % 9);
        if honest.is_empty() {
            return;
        }
        for (forgery, _) in FORGERIES {
            let mut it = Forger::of(instance.clone(), &honest, seed);
            forgery(&mut it);
            let plan = Plan::from_json(it.plan.to_string()).ok();
            let Some((plan, verified)) =
                plan.and_then(|plan| plan.verify(mapping, topology).ok().map(|it| (plan, it)))
            else {
                refused += 1;
                continue;
            };
            let Some(Goal::Rebalance(options)) = plan.goal() else { continue };
            // With a hold, the curve counts fewer replicas as misplaced than a budget does.
            let is_held = !options.get_hold().is_empty() || !options.get_hold_bases().is_empty();
            let Some(budget) = verified.budget().filter(|_| !is_held) else { continue };
            let best = mapping.rebalance_curve(topology, options).unwrap().after(budget.moves());
            assert!(plan.moves() <= budget.moves());
            by_loads += usize::from(assert_least_to_mend(budget, best.to_mend()));
            let is_true = best.to_mend() > 0 || budget.least_misplaced() <= best.misplaced();
            assert!(is_true, "{budget:?}, {best:?}");
            accepted += 1;
        }
    });
    // A deep run has 10 of 1,134.
    assert!(by_loads <= 15, "{by_loads} of {accepted}");
    assert_if_deep!(accepted > 300 && refused > 2 * accepted, "{accepted}, {refused}");
}

/// Of the bases that lack a live replica, one has two dead ones, and so no quorum: what takes the most
/// moves to mend gets the first.
#[test]
fn a_base_without_quorum_gets_one_before_others_are_mended() {
    let topology = topology("a=h1 b=h2 c=h3 d=h4");
    let mapping = filled(1, &["a", "b", "x"], "0: b x y");
    let options = RebalanceOptions::new(Rules::new(3).unwrap());
    let dead = |most| {
        let plan = mapping.rebalance(&topology, &options.clone().max_moves(most)).unwrap();
        let after = mapping.apply(&plan).unwrap();
        let budget = *plan.shortfall().unwrap().budget().unwrap();
        assert!(budget.is_best(), "{budget:?}");
        (after.bases_without_quorum(&topology).len(), budget.to_mend())
    };
    assert_eq!([0, 1, 2, 16].map(dead), [(1, 16), (0, 16), (0, 15), (0, 1)]);
    let held = options.clone().hold(["a"]).max_moves(1);
    let after = mapping.apply(&mapping.rebalance(&topology, &held).unwrap()).unwrap();
    assert_eq!(after.bases_without_quorum(&topology), [], "whatever is held");
    let curve = mapping.rebalance_curve(&topology, &options).unwrap();
    assert_eq!((curve.to_revive(), curve.moves_to_revive()), (1, 1));
}

/// Loads may not change, but some bases have a replica too many, of the very services that others lack.
#[test]
fn replicas_too_many_make_room_for_those_that_lack() {
    let rows = ["a b c", "b c d", "c d a", "d a b"];
    let topology = topology("a=r1.h1.v b=r2.h1.v c=r3.h1.v d=r4.h1.v e=r1.h2.v");
    let plan = |first: &[&str], most| {
        let all = first.iter().chain(rows.iter().cycle().skip(first.len())).take(16).enumerate();
        let mapping = mapping(1, &all.map(|(base, row)| format!("{base:X}: {row}")).join(" | "));
        let options = RebalanceOptions::new(rules(3, 3)).max_moves(most);
        let plan = mapping.rebalance(&topology, &options).unwrap();
        *plan.shortfall().unwrap().budget().unwrap()
    };
    let budget = plan(&["a x y", "b c d", "a b c d", "a b c d"], 1);
    assert_eq!((budget.to_revive_before(), budget.to_revive()), (1, 0));
    let budget = plan(&["a", "b c d", "a b c d", "a b c d"], 2);
    assert_eq!((budget.to_mend_before(), budget.to_mend()), (3, 0));
}

/// No plan repairs more than 2 of 7 bases, but another one leaves fewer replicas misplaced.
#[test]
fn a_budget_that_repairs_only_some_bases_claims_no_more_than_is_proven() {
    let topology = topology("a=h0.d0 b=h1.d0 c=h1.d1");
    let rows = "bc a bc ac ab ab ab ac bc ab ac a bc ab a ac".split(' ').enumerate();
    let rows = rows.map(|(base, row)| format!("{base:X}: {}", row.chars().join(" ")));
    let mapping = mapping(1, &rows.collect_vec().join(" | "));
    let options = RebalanceOptions::new(rules(2, 2)).max_moves(2);
    let plan = mapping.rebalance(&topology, &options).unwrap();
    let budget = *plan.shortfall().unwrap().budget().unwrap();
    assert_eq!((budget.to_mend(), budget.least_to_mend()), (5, 5));
    assert!(!budget.is_best() && budget.misplaced() > budget.least_misplaced(), "{budget:?}");
    assert!(budget.to_string().contains("no plan repairs more"), "{budget}");
}

/// The base with one replica on a service that is gone can only be copied to `b` or `c`, which are full.
/// Another base moves from there to `a`. Dead bases, which can't be copied, come last.
#[test]
fn another_base_makes_room_for_one_without_quorum() {
    let topology = topology("a=h1 b=h2 c=h3");
    let mapping = filled(1, &["b", "c"], "0: x y | 1: x y | 2: x y | 3: x y | D: a x");
    let options = RebalanceOptions::new(Rules::new(2).unwrap());
    for (most, to_revive) in [(1, 1), (2, 0), (5, 0)] {
        let plan = mapping.rebalance(&topology, &options.clone().max_moves(most)).unwrap();
        assert!(plan.moves() <= most);
        assert_eq!(plan.shortfall().unwrap().budget().unwrap().to_revive(), to_revive, "{most}");
    }
}

/// 256 bases of a cluster with 1,000 services are too close, each by one replica. Most loads are at an
/// end of their band, so that what one base gives up has to come from another.
#[test]
fn every_move_repairs_a_base_as_long_as_there_are_any() {
    let read = |name: &str| {
        let folder = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures");
        std::fs::read_to_string(folder.join(name)).unwrap()
    };
    let services = read("services-1000-some-ids.conscience.json");
    let services = meta0::read_services(&services, meta0::MissingLocation::Refuse).unwrap();
    let topology = meta0::Topology::new(services).unwrap();
    let text = read("mapping-1000-too-close.digits3.json");
    let mapping = meta0::PrefixMapping::from_json(&text, crate::notation::digits(3)).unwrap();
    let options = RebalanceOptions::new(rules(3, 4));
    for most in [10, 50, 100, 200] {
        let limited = options.clone().max_moves(most);
        let held = mapping.digits().base(5).unwrap();
        for options in
            [limited.clone(), limited.clone().max_moves_per_base(99), limited.max_moves_per_base(1)]
        {
            let plan = mapping.rebalance(&topology, &options).unwrap();
            let budget = *plan.shortfall().unwrap().budget().unwrap();
            assert_eq!((plan.moves(), budget.to_mend()), (most, 256 - most), "{budget:?}");
        }
        let options = options.clone().max_moves(most).hold_bases([held]);
        let after = mapping.apply(&mapping.rebalance(&topology, &options).unwrap()).unwrap();
        let report = after.check(&topology, &meta0::CheckOptions::new(rules(3, 4)));
        assert_eq!(report.count(meta0::reports::BreachKind::TooClose), 256 - most as u64);
    }
}

/// One service has room for two replicas, and a base that has none needs two.
#[test]
fn a_missing_base_gets_the_one_replica_that_moves_allow() {
    let topology = topology("a=h1 b=h2 c=h3 d=h4");
    let rows = "ab ac - bc bd cd ab ac ad bc bd cd ab ac ad bc";
    let rows = rows.split(' ').enumerate().filter(|(_, row)| *row != "-");
    let rows = rows.map(|(base, row)| format!("{base:X}: {} {}", &row[..1], &row[1..]));
    let mapping = mapping(1, &rows.collect::<Vec<_>>().join(" | "));
    let options = RebalanceOptions::new(Rules::new(2).unwrap());
    let plan = mapping.rebalance(&topology, &options.clone().max_moves(1)).unwrap();
    let changes: Vec<_> = plan.changes().map(|it| (it.base.index(), it.from, it.to)).collect();
    assert_eq!(changes, [(2, None, Some("d"))]);
    let budget = *plan.shortfall().unwrap().budget().unwrap();
    assert_eq!((budget.to_mend(), budget.misplaced()), (1, 1));
    let curve = mapping.rebalance_curve(&topology, &options).unwrap();
    assert_eq!([0, 1, 2, 3].map(|moves| curve.after(moves).misplaced()), [2, 1, 1, 0]);
}

/// Bases of which no replica was up have one after a move each, and no quorum: they were not to revive.
#[test]
fn a_base_that_was_dead_is_not_to_revive() {
    let topology = topology("a=h1 b=h2 c=h3 d=h4 e=h5 f=h6");
    let mapping = filled(1, &["a", "b", "c"], "0: a x y | 1: x y z | 2: x y z");
    let options = RebalanceOptions::new(Rules::new(3).unwrap()).max_moves(3);
    for options in [options.clone(), options.max_moves_per_base(1)] {
        let plan = mapping.rebalance(&topology, &options).unwrap();
        let budget = plan.shortfall().unwrap().budget().unwrap();
        assert_eq!((budget.to_revive_before(), budget.to_revive()), (1, 0));
        assert!(budget.to_string().contains(" 1 of 1 base, "), "{budget}");
    }
}

/// Ten bases take two moves each, so that ten moves are enough for five.
#[test]
fn moves_are_not_spread_over_more_bases_than_they_revive() {
    let topology = topology("a=h1 b=h2 c=h3 d=h4 e=h5 f=h6 g=h7");
    let dead = (0..10).map(|base| format!("{base}: a v w x y")).collect::<Vec<_>>().join(" | ");
    let mapping = filled(1, &["a", "b", "c", "d", "e"], &dead);
    let options = RebalanceOptions::new(Rules::new(5).unwrap()).max_moves(10);
    for options in [options.clone(), options.hold(["b"])] {
        let after = mapping.apply(&mapping.rebalance(&topology, &options).unwrap()).unwrap();
        assert_eq!(after.bases_without_quorum(&topology).len(), 5);
    }
}

#[test]
fn a_budget_is_printed() {
    let topology = topology("a=h1 b=h2 c=h3 d=h4");
    let mapping = filled(1, &["a", "b", "x"], "");
    let text = |most| {
        let options = RebalanceOptions::new(Rules::new(3).unwrap()).max_moves(most);
        let plan = mapping.rebalance(&topology, &options).unwrap();
        plan.shortfall().unwrap().budget().unwrap().to_string()
    };
    assert_eq!(
        text(9),
        "9 moves repair 9 of 16 invalid bases, leave 15 of 24 replicas misplaced; no plan does \
         more; the next improvement takes 1 move"
    );
    assert_eq!(
        text(20),
        "20 moves repair 16 of 16 invalid bases, leave 4 of 24 replicas misplaced; no plan does \
         more; the next improvement takes 1 move"
    );
}

#[test]
fn one_move_restores_a_quorum_before_anything_else() {
    let topology = topology(
        "a0=s1.r0.h0.d0 a2=s1.r0.h1.d0 a4=s2.r0.h0.d1 a5=s0.r0.h0.d0 a6=s2.r0.h0.d2 a7=s2.r0.h1.d1",
    );
    let down = ["a0", "a4"].iter().fold(topology, |all, name| all.with_up(name, false).unwrap());
    let mapping = filled(1, &["a2", "a5", "a6"], "E: a6 a7 | F: a0 a4 a5");
    let rules = Rules::new(3).unwrap().min_dist("3".parse().unwrap());
    for most in 1..4 {
        let options = RebalanceOptions::new(rules).max_moves(most);
        let after = mapping.apply(&mapping.rebalance(&down, &options).unwrap()).unwrap();
        assert_eq!(after.bases_without_quorum(&down), [], "{most}");
    }
}
