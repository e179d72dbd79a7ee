//! `rebalance` under restrictions: what is held or drained, and limits.

use itertools::Itertools;
use meta0::{
    Base, BootstrapOptions, BreachKind, DecommissionOptions, Level, PrefixMapping,
    RebalanceOptions, Rules, Service, Tolerance, Topology,
};

use crate::bands::Bands;
use crate::instance::{Instance, Size, for_all, satisfiable};
use crate::judge::{self, Standing};
use crate::notation::{base, digits, filled, mapping, show, topology};
use crate::oracle::{self, Restrictions};
use crate::plan::assert_waves_are_safe;
use crate::rebalance::rules;

#[test]
fn held_and_drained_services_cost_what_the_oracle_says() {
    let mut compared = 0;
    for_all(3_000, satisfiable(Size::SMALL), |instance, seed| {
        let held = instance.some_services(seed);
        let mut drained = instance.some_services(seed + 1_000_000);
        drained.retain(|name| !held.contains(name));
        let options = RebalanceOptions::new(instance.rules)
            .tolerance(instance.tolerance)
            .hold(held.iter().copied())
            .drain(drained.iter().copied());
        let restrictions = Restrictions { held: &held, drained: &drained, held_bases: &[] };
        compared += u32::from(costs_what_the_oracle_says(&instance, &options, restrictions));
    });
    assert!(compared > 1_500, "{compared}");
}

#[test]
fn held_bases_cost_what_the_oracle_says() {
    let mut compared = 0;
    for_all(3_000, satisfiable(Size::SMALL), |instance, seed| {
        let held_bases = instance.some_bases(seed);
        let services = instance.some_services(seed);
        let (held, drained) = services.split_at(services.len() / 2);
        let options = RebalanceOptions::new(instance.rules)
            .tolerance(instance.tolerance)
            .hold(held.iter().copied())
            .drain(drained.iter().copied())
            .hold_bases(held_bases.iter().copied());
        let restrictions = Restrictions { held, drained, held_bases: &held_bases };
        compared += u32::from(costs_what_the_oracle_says(&instance, &options, restrictions));
    });
    assert!(compared > 1_500, "{compared}");
}

#[test]
fn a_held_base_keeps_what_it_has() {
    let topology = topology("a=h1 b=h2 c=h3 d=h4");
    let mapping = mapping(1, "0: a a2 | 1: a b c d | 2: | 3: a b c");
    let held = mapping.digits().bases().take(3);
    let options = RebalanceOptions::new(Rules::default()).hold_bases(held.clone());
    let plan = mapping.rebalance(&topology, &options).unwrap();
    assert!(plan.changed_bases().all(|base| base.index() > 2));
    let left = plan.shortfall().unwrap().report();
    let kinds = [BreachKind::Missing, BreachKind::Short, BreachKind::Excess, BreachKind::Unknown];
    assert_eq!(kinds.map(|kind| left.count(kind)), [1, 1, 1, 1]);
    let all = RebalanceOptions::new(Rules::default()).hold_bases(mapping.digits().bases());
    assert!(mapping.rebalance(&topology, &all).unwrap().is_empty());
}

/// Panics unless the plan leaves what is held as it is, takes nothing away for
/// nothing, and is the oracle's equal. Says whether the two could be compared.
#[track_caller]
fn costs_what_the_oracle_says(
    instance: &Instance,
    options: &RebalanceOptions,
    restrictions: Restrictions<'_>,
) -> bool {
    let Instance { topology, mapping, rules, tolerance } = instance;
    let Restrictions { held, drained, held_bases } = restrictions;
    let plan = mapping.rebalance(topology, options);
    let Some(least) = oracle::least(mapping, topology, *rules, *tolerance, restrictions) else {
        assert!(plan.is_err(), "the rules can't be satisfied");
        return false;
    };
    let plan = plan.unwrap_or_else(|error| panic!("{error}, by {restrictions:?}"));
    let after = mapping.apply(&plan).unwrap().resolve(topology);
    let before = mapping.resolve(topology);
    for name in held {
        assert!(before.managed_bases(name).eq(after.managed_bases(name)), "{name} is held");
    }
    assert!(plan.changed_bases().all(|base| !held_bases.contains(&base)), "{held_bases:?}");
    assert_none_taken(&before, &after, topology, *rules);
    assert!(plan.is_minimal(), "{:?} by {restrictions:?}", plan.lower_bound());
    assert!(after.rebalance(topology, options).unwrap().is_empty(), "{restrictions:?}");
    if least.takes_too_much {
        return false;
    }
    let drained: Vec<_> = drained.iter().filter_map(|name| topology.find(name)).collect();
    let found = judge::distance_from_bands(&after, &topology.drained(&drained), *rules, *tolerance);
    let wanted = (least.service_distance, least.domain_distance);
    assert_eq!(found, wanted, "the loads, by {restrictions:?}");
    assert_eq!(plan.moves() as u64, least.moves, "{restrictions:?}");
    true
}

/// Panics when a base has fewer replicas than before, in all or up, and than
/// the rules want.
#[track_caller]
fn assert_none_taken(
    before: &PrefixMapping,
    after: &PrefixMapping,
    topology: &Topology,
    rules: Rules,
) {
    for base in before.digits().bases() {
        let [had, has] =
            [before, after].map(|mapping| Standing::of(mapping.services_of(base), topology, rules));
        assert!(!oracle::takes_too_much(&had, &has, rules), "base {base}: {had:?}, {has:?}");
    }
}

#[test]
fn most_moves_at_once_are_kept_to_and_nearly_all_are_made() {
    let (mut made, mut allowed) = (0, 0);
    for_all(1_000, satisfiable(Size::SMALL), |instance, seed| {
        let Instance { topology, mapping, rules, tolerance } = instance;
        let options = RebalanceOptions::new(rules).tolerance(tolerance);
        let whole = mapping.rebalance(&topology, &options).unwrap();
        for most in [0, 1, whole.moves() / 2, whole.moves()] {
            let plan = mapping.rebalance(&topology, &options.clone().max_moves(most)).unwrap();
            assert!(plan.moves() <= most, "{most}");
            (made, allowed) = (made + plan.moves(), allowed + most.min(whole.moves()));
            let after = mapping.apply(&plan).unwrap();
            assert_no_worse(&mapping, &after, &topology, rules, tolerance, seed);
            if most == whole.moves() {
                judge::assert_valid_and_balanced(&after, &topology, rules, tolerance);
            }
        }
    });
    assert!(made * 1000 >= allowed * 995, "{made} of {allowed}");
}

#[test]
fn most_moves_of_a_base_are_kept_to() {
    for_all(1_000, satisfiable(Size::SMALL), |instance, seed| {
        let Instance { topology, mapping, rules, tolerance } = instance;
        for most in 0..3 {
            let options =
                RebalanceOptions::new(rules).tolerance(tolerance).max_moves_per_base(most);
            let plan = mapping.rebalance(&topology, &options).unwrap();
            let after = mapping.apply(&plan).unwrap();
            for base in plan.changed_bases() {
                let moves = plan.changes().filter(|c| c.base == base && c.to.is_some()).count();
                assert!(moves <= most, "base {base}");
            }
            assert_no_worse(&mapping, &after, &topology, rules, tolerance, seed);
        }
    });
}

/// Of more than 256 bases, most are repaired at once, and not one by one.
#[test]
fn limits_make_nothing_worse_if_many_bases_are_invalid() {
    let mut large = Vec::new();
    for_all(80, satisfiable(Size::LARGE), |instance, seed| {
        let Instance { topology, mapping, rules, tolerance } = &instance;
        let is_among_first = large.len() < 24 || large.contains(&seed);
        if !is_among_first || count_invalid(mapping, topology, *rules) <= 600 {
            return;
        }
        if !large.contains(&seed) {
            large.push(seed);
        }
        let options = RebalanceOptions::new(*rules).tolerance(*tolerance);
        let all = mapping.rebalance(topology, &options).unwrap().moves();
        for (most, per_base) in [(all / 3, 5), (all - all / 9, 5), (all, 1)] {
            let limited = options.clone().max_moves(most).max_moves_per_base(per_base);
            let plan = mapping.rebalance(topology, &limited).unwrap();
            let moves = plan.changes().filter(|it| it.to.is_some()).map(|it| it.base);
            assert!(plan.moves() <= most && moves.counts().values().all(|it| *it <= per_base));
            let after = mapping.apply(&plan).unwrap();
            assert_no_worse(mapping, &after, topology, *rules, *tolerance, seed);
            let budget = *plan.verify(mapping, topology).unwrap().budget().unwrap();
            assert_eq!(budget.to_mend(), count_invalid(&after, topology, *rules));
            let missed = budget.to_mend().saturating_sub(budget.least_to_mend());
            assert!(per_base == 1 || missed * 100 <= budget.to_mend_before());
        }
    });
    assert_eq!(large.len(), 24);
}

/// In these clusters, an early path takes a domain out of its band, and no later one corrects this.
/// So it is undone, and with it all paths after it.
#[test]
fn moves_of_undone_paths_are_spent_again() {
    for seed in [9_245, 10_325] {
        let Instance { topology, mapping, rules, tolerance } =
            Instance::satisfiable(seed, Size::MIDDLE);
        let options = RebalanceOptions::new(rules).tolerance(tolerance);
        let all = mapping.rebalance(&topology, &options).unwrap().moves();
        for most in [all / 2, all - all / 8 - 1] {
            let plan = mapping.rebalance(&topology, &options.clone().max_moves(most)).unwrap();
            assert_eq!(plan.moves(), most, "seed {seed}");
            let after = mapping.apply(&plan).unwrap();
            assert_no_worse(&mapping, &after, &topology, rules, tolerance, seed);
        }
    }
}

/// After 15 moves, each shortest path can need two moves of the last base without one.
#[test]
fn a_plan_ends_if_only_paths_with_too_many_moves_of_a_base_are_left() {
    let topology = topology(
        "a=s0.r1.h0.v2 b=s0.r0.h0.v0 c=s1.r1.h0.v0 d=s0.r1.h0.v2 e=s0.r1.h0.v0 f=s0.r0.h0.v1 \
         g=s1.r0.h0.v1 h=s0.r0.h0.v2 i=s1.r0.h0.v0 j=s0.r1.h0.v0 k=s2.r0.h0.v0",
    );
    let mapping = mapping(
        1,
        "0: d g h | 1: b c d | 2: d g h | 3: b c d | 4: b c d | 5: d g h | 6: b c d | 7: b d g | \
         8: g h j | 9: b d g | A: b c d | B: b d g | C: g h j | D: d g h | E: g h j | F: d g h",
    );
    let rules = Rules::new(3).unwrap().min_dist("3".parse().unwrap()).level(Level::Volume);
    let tolerance = "1/5".parse().unwrap();
    let options = RebalanceOptions::new(rules).tolerance(tolerance).max_moves_per_base(1);
    let plan = mapping.rebalance(&topology, &options).unwrap();
    assert!(plan.moves() >= 15 && plan.multi_move_bases() == 0, "{plan}");
    assert_no_worse(&mapping, &mapping.apply(&plan).unwrap(), &topology, rules, tolerance, 0);
}

#[track_caller]
fn assert_no_worse(
    before: &PrefixMapping,
    after: &PrefixMapping,
    topology: &Topology,
    rules: Rules,
    tolerance: Tolerance,
    seed: u64,
) {
    let worse = worse_load(&[before], after, topology, rules, tolerance, seed);
    assert_eq!(worse, None, "seed {seed}");
}

/// A service or domain that is further from its band than in each of the other mappings, by its
/// place. The first of them is the one before the plan. No base may break a rule that it kept there,
/// or lose what it had.
#[track_caller]
fn worse_load(
    others: &[&PrefixMapping],
    after: &PrefixMapping,
    topology: &Topology,
    rules: Rules,
    tolerance: Tolerance,
    seed: u64,
) -> Option<usize> {
    let others: Vec<_> = others.iter().map(|mapping| mapping.resolve(topology)).collect();
    let (before, after) = (&others[0], &after.resolve(topology));
    for base in before.digits().bases() {
        let [was, is] = [before, after].map(|m| Standing::of(m.services_of(base), topology, rules));
        assert_eq!(is.worse_than(&was, rules), None, "seed {seed}: base {base}");
    }
    let bands = Bands::new(topology, before.digits(), rules, tolerance).unwrap();
    let distances = |mapping: &PrefixMapping| {
        let loads = judge::loads(mapping, topology);
        let (services, domains) = judge::distances_of_loads(&loads, topology, &bands);
        [services, domains].concat()
    };
    let (was, is) = (others.iter().map(distances).collect::<Vec<_>>(), distances(after));
    (0..is.len()).find(|&at| was.iter().all(|was| is[at] > was[at]))
}

fn count_invalid(mapping: &PrefixMapping, topology: &Topology, rules: Rules) -> usize {
    let is_invalid = |base: &Base| judge::judge_base(mapping, topology, rules, *base).is_err();
    mapping.digits().bases().filter(is_invalid).count()
}

#[test]
fn moves_that_need_each_other_are_made_together() {
    // Loads are to be 4: a has 6, c has 2, and the bases of a all have a replica
    // on the host of c: another service takes from a and gives to c.
    let topology = topology("a=h1.v1 x=h1.v2 b=h2.v1 y=h2.v2 c=h3.v1 p=h3.v2 d=h4.v1 z=h4.v2");
    let rules = rules(2, 2);
    let rows = "ap ap ap ap ac ac xb xy xd xz bd bd bz yd yz yz";
    let mut rows: Vec<_> = rows.split(' ').map(|row| row.split("").join(" ")).collect();
    for _ in 0..2 {
        rows.reverse();
        let mut bases = rows.iter().enumerate().map(|(base, row)| format!("{base:X}: {row}"));
        let mapping = mapping(1, &bases.join(" | "));
        for (most, wanted) in [(0, 0), (1, 0), (2, 2), (3, 2), (4, 4)] {
            let options = RebalanceOptions::new(rules).max_moves(most);
            let plan = mapping.rebalance(&topology, &options).unwrap();
            assert_eq!(plan.moves(), wanted, "{most} at most");
            let after = mapping.apply(&plan).unwrap();
            assert_no_worse(&mapping, &after, &topology, rules, Tolerance::default(), 0);
        }
    }
}

#[test]
fn a_base_without_a_service_is_repaired_before_loads_are() {
    let topology = topology("a=h1 b=h2");
    let rows = "0123456789ABCDE".chars().map(|base| format!("{base}: a | "));
    let mapping = mapping(1, &(rows.collect::<String>() + "F: dead"));
    let plan = |most| {
        let options = RebalanceOptions::new(rules(1, 1)).max_moves(most);
        mapping.rebalance(&topology, &options).unwrap()
    };
    assert_eq!((plan(8).moves(), plan(7).moves()), (8, 7));
    assert_eq!(plan(1).changed_bases().map(|base| base.to_string()).collect::<Vec<_>>(), ["F"]);
}

#[test]
fn a_hold_deletes_no_live_copy() {
    let topology = topology("a=h1.v1 b=h1.v2 c=h2.v1");
    let mapping = filled(1, &["a", "b"], "");
    let options = RebalanceOptions::new(rules(2, 2)).hold(["c"]);
    for options in [options.clone(), options.max_moves(0)] {
        let plan = mapping.rebalance(&topology, &options).unwrap();
        assert!(plan.is_empty(), "{plan}");
        let left = plan.shortfall().unwrap().report();
        assert_eq!(left.count(BreachKind::TooClose), 16);
        assert_eq!(left.count(BreachKind::Short), 0);
    }
}

/// The copy on `c`, which is drained, is the only one that is up. It goes once `b` has it.
#[test]
fn a_limit_deletes_no_live_copy_beside_one_that_is_held_and_down() {
    let topology = topology("a=h1.v1!down b=h2.v1 c=h1.v2");
    let mapping = filled(1, &["a", "c"], "");
    let options = RebalanceOptions::new(rules(1, 2)).hold(["a"]).drain(["c"]);
    for most in [0, 3, 16] {
        let plan = mapping.rebalance(&topology, &options.clone().max_moves(most)).unwrap();
        assert_eq!((plan.moves(), plan.removals()), (most, 0));
        assert!(mapping.apply(&plan).unwrap().dead_bases(&topology).is_empty());
    }
}

/// `y` is held and down. One new copy gives the base a quorum only if `x` keeps its copy until the
/// next plan.
#[test]
fn a_drained_copy_stays_while_a_limit_leaves_no_quorum_without_it() {
    let topology = topology("a=h1 b=h2 c=h3 x=h4 y=h5!down");
    let mapping = filled(1, &["a", "b", "c"], "F: x y");
    let options = RebalanceOptions::new(rules(3, 1));
    let options = options.hold(["y"]).drain(["x"]).max_moves(1);
    let plan = mapping.rebalance(&topology, &options).unwrap();
    let after = mapping.apply(&plan).unwrap();
    let with = |new: &str| filled(1, &["a", "b", "c"], &format!("F: {new} x y"));
    assert!(["a", "b", "c"].map(with).contains(&after), "{}", show(&after));
}

/// One new copy gives the base a quorum. It had three copies and keeps as many, although two of them
/// share a rack and one is dead.
#[test]
fn a_limit_leaves_a_base_as_many_replicas_as_it_had() {
    let topology = topology("a=r2.h.a b=r1.h.b c=r2.h.c!down d=r0.h.d!down e=r2.h.e f=r0.h.f");
    let mapping = filled(1, &["a", "b", "f"], "D: c d e");
    let options = RebalanceOptions::new(Rules::new(3).unwrap().at_most(Level::Rack, 1).unwrap());
    let plan = mapping.rebalance(&topology, &options.hold(["b"]).max_moves(1)).unwrap();
    let after = mapping.apply(&plan).unwrap();
    assert_eq!(show(&after), show(&filled(1, &["a", "b", "f"], "D: c e f")));
}

/// The base has room only where it was, since `c` is held. It keeps its live copy until the next plan.
#[test]
fn a_limit_leaves_a_crowded_base_as_many_replicas_as_it_had() {
    let topology = topology("a=s0.r.h.v!0 b=s0.r.h.v!down c=s1.r.h.v d=s0.r.h.v e=s0.r.h.v");
    let mapping = filled(1, &["c", "d"], "3: a b");
    let options = RebalanceOptions::new(rules(2, 1)).hold(["c"]).max_moves_per_base(1);
    let plan = mapping.rebalance(&topology, &options).unwrap();
    let after = mapping.apply(&plan).unwrap();
    assert!(after.services_of(base(digits(1), "3")).eq(["a", "e"]), "{}", show(&after));
}

/// Bases 0 and 1 stay invalid while `d` is held. So 8 and 9 come first.
#[test]
fn moves_go_first_to_bases_that_can_become_valid() {
    let topology = topology("a=h1 b=h2 c=h3 d=h4!0");
    let mapping = filled(1, &["a", "b"], "0: d | 1: d | 8: a | 9: b");
    let options = RebalanceOptions::new(rules(2, 1)).hold(["d"]);
    let invalid = |most| {
        let plan = mapping.rebalance(&topology, &options.clone().max_moves(most)).unwrap();
        let after = mapping.apply(&plan).unwrap();
        let bases = after.digits().bases();
        bases
            .filter(|&base| judge::judge_base(&after, &topology, rules(2, 1), base).is_err())
            .count()
    };
    assert_eq!([0, 1, 2, 3].map(invalid), [4, 3, 2, 2]);
}

/// Two bases have more replicas than wanted. Without a master, `x` and `y` can't leave them, and only a
/// new copy gives a base one. The move is enough for one of them.
#[test]
fn a_quorum_is_restored_by_a_copy_and_not_by_removals() {
    let topology = topology("a=h1 b=h2 c=h3 x=h4!down y=h5!down");
    let mapping = filled(1, &["a", "b", "c"], "E: a b x y | F: a b x y");
    let options = RebalanceOptions::new(rules(3, 1)).max_moves(1);
    let plan = mapping.rebalance(&topology, &options).unwrap();
    assert_eq!((plan.moves(), plan.bases_without_steps(&mapping, &topology)), (1, Ok(vec![])));
    assert_eq!(mapping.apply(&plan).unwrap().bases_without_quorum(&topology).len(), 1);
}

/// `a` is only drained, but the copies on `d` are lost.
#[test]
fn bases_with_a_copy_down_come_before_those_with_a_copy_to_drain() {
    let topology = topology("a=h1 b=h2 c=h3 d=h4!down e=h5 f=h6");
    let mapping = filled(1, &["a", "b", "c"], "8: d b c | 9: d b c | A: d b c | B: d b c");
    let options = RebalanceOptions::new(rules(3, 1)).drain(["a"]).max_moves(4);
    let after = mapping.apply(&mapping.rebalance(&topology, &options).unwrap()).unwrap();
    assert!(!show(&after).contains('d'), "{}", show(&after));
}

/// A base has more replicas than wanted, and needs them, since one that stays is down.
#[test]
fn no_base_loses_its_quorum_for_a_rule() {
    let [three, four] = ["", " d=h4"].map(|more| topology(&format!("a=h1!down b=h2 c=h3{more}")));
    let mapping = filled(1, &["a", "b", "c"], "");
    let options = RebalanceOptions::new(rules(1, 1)).hold(["a"]);
    let kept = mapping.rebalance(&three, &options).unwrap();
    assert!(kept.is_empty(), "{kept}");
    kept.verify(&mapping, &three).unwrap();
    let options = DecommissionOptions::new(rules(1, 1));
    let plan = mapping.decommission(&four, ["c"], &options).unwrap();
    assert_eq!(show(&mapping.apply(&plan).unwrap()), show(&filled(1, &["a", "b", "d"], "")));
    plan.verify(&mapping, &four).unwrap();
}

/// No rule of the base can be kept, since `s1` is held: it stays as it is, and this is proven.
#[test]
fn a_base_that_needs_all_its_replicas_stays_and_verifies() {
    let topology = topology("s0=a.d0 s1=a.d1!down s2=b.d2");
    let mapping = filled(1, &["s0", "s1", "s2"], "");
    let options = RebalanceOptions::new(rules(1, 2)).hold(["s1"]);
    let plan = mapping.rebalance(&topology, &options).unwrap();
    assert!(plan.is_empty(), "{plan}");
    plan.verify(&mapping, &topology).unwrap();
}

#[test]
fn of_two_dead_replicas_the_one_that_breaks_no_further_rule_stays() {
    for (near, far) in [("b", "c"), ("c", "b")] {
        let topology = topology(&format!("a=h1.v1 {near}=h1.v2!0 {far}=h2.v1!0 d=h3 e=h4"));
        let mapping = filled(1, &["a", "b", "c"], "");
        let options = RebalanceOptions::new(rules(2, 2)).hold(["d", "e"]);
        let plan = mapping.rebalance(&topology, &options).unwrap();
        let after = mapping.apply(&plan).unwrap();
        assert_eq!(show(&after), show(&filled(1, &["a", far], "")));
    }
}

#[test]
fn a_limit_breaks_no_rule_for_good() {
    let (topology, mapping, rules) = crowded_rack();
    let options = RebalanceOptions::new(rules).max_moves_per_base(1);
    let plan = mapping.rebalance(&topology, &options).unwrap();
    let after = mapping.apply(&plan).unwrap();
    assert_no_worse(&mapping, &after, &topology, rules, Tolerance::default(), 0);
}

/// Replicas a and b share a rack and no host; d, on the host of b, is to take
/// a's place in some bases.
pub(crate) fn crowded_rack() -> (Topology, PrefixMapping, Rules) {
    let topology = topology("a=r1.h1.v1 b=r1.h2.v1 d=r1.h2.v2 c=r2.h3.v1 e=r3.h4.v1");
    let rules = rules(3, 3).level(Level::Host).degradation(1).unwrap();
    (topology, filled(1, &["a", "b", "c"], ""), rules)
}

/// 4,096 bases on 12 services of 3 hosts become so on 120 services of 30 hosts,
/// in 6 racks on 3 sites.
fn grown_tenfold(rules: Rules) -> (PrefixMapping, Topology) {
    let name = |n: usize| {
        let host = n / 4;
        format!("10.0.0.{n}:6001=s{}.r{}.h{host}.v{n}", host % 3, host / 24)
    };
    let cluster = |count| topology(&(0..count).map(name).collect::<Vec<_>>().join(" "));
    let empty = PrefixMapping::new(digits(3));
    let plan = empty.rebalance(&cluster(12), &RebalanceOptions::new(rules)).unwrap();
    let before = empty.apply(&plan).unwrap();
    (before, cluster(120))
}

#[test]
fn an_option_that_can_not_bind_changes_nothing() {
    for_all(400, satisfiable(Size::SMALL), |instance, _| {
        let Instance { topology, mapping, rules, tolerance } = &instance;
        let free = RebalanceOptions::new(*rules).tolerance(*tolerance);
        let whole = mapping.rebalance(topology, &free).unwrap().moves();
        let limited = free.clone().max_moves(whole / 2);
        let per_base = free.clone().max_moves_per_base(1);
        let replicas = usize::from(rules.replicas());
        let name = topology.services()[0].address();
        let held = free.clone().hold([name]).max_moves(whole / 3);
        let is_idle =
            |it: &&Service| !it.is_available() && !mapping.names().any(|name| name == it.address());
        let idle = topology.services().iter().filter(is_idle).map(Service::address);
        let alike = [
            (&free, free.clone().max_moves(whole)),
            (&free, free.clone().max_moves_per_base(replicas)),
            (&limited, limited.clone().max_moves_per_base(replicas)),
            (&limited, limited.clone().hold_bases([]).hold(Vec::<String>::new())),
            (&limited, limited.clone().hold(idle.clone())),
            (&free, free.clone().hold(idle)),
            (&per_base, per_base.clone().max_moves(whole)),
            (&held, held.clone().hold([name, name]).max_moves_per_base(replicas + 9)),
        ];
        for (at, (without, with)) in alike.into_iter().enumerate() {
            let [without, with] =
                [without, &with].map(|options| mapping.rebalance(topology, options).unwrap());
            assert!(without.changes().eq(with.changes()), "{at}");
            let left = |plan: &meta0::Plan| plan.shortfall().map(|left| left.report().clone());
            assert_eq!(left(&without), left(&with), "{at}");
        }
    });
}

#[test]
fn nearly_every_base_moves_once_where_it_may_move_once() {
    let rules = rules(3, 2);
    let (before, topology) = grown_tenfold(rules);
    for (most, per_cent) in [(1, 97), (2, 95)] {
        let options = RebalanceOptions::new(rules).max_moves_per_base(most);
        let plan = before.rebalance(&topology, &options).unwrap();
        assert!(plan.moves() * 100 >= most * 4_096 * per_cent, "{} moves", plan.moves());
        let after = before.apply(&plan).unwrap();
        assert_no_worse(&before, &after, &topology, rules, Tolerance::default(), 0);
    }
}

#[test]
fn as_many_moves_are_made_as_are_allowed() {
    let rules = rules(3, 2);
    let (before, topology) = grown_tenfold(rules);
    for most in [1, 1_000, 4_000, 8_000] {
        let options = RebalanceOptions::new(rules).max_moves(most);
        let plan = before.rebalance(&topology, &options).unwrap();
        assert_eq!(plan.moves(), most);
        let after = before.apply(&plan).unwrap();
        assert_no_worse(&before, &after, &topology, rules, Tolerance::default(), 0);
    }
}

#[test]
fn bases_that_lack_replicas_are_filled_where_their_domains_have_room() {
    // All is on s1, where no load may grow: what comes has to come to s2 first.
    let topology =
        topology("a=s1.r1.h1.v1 b=s1.r1.h2.v1 c=s1.r1.h3.v1 d=s2.r2.h4.v1 e=s2.r2.h5.v1");
    let rows: Vec<_> = (0..16).map(|base| format!("{base:X}: a b")).collect();
    let mapping = mapping(1, &rows.join(" | "));
    let options = RebalanceOptions::new(rules(4, 2)).max_moves_per_base(1);
    let plan = mapping.rebalance(&topology, &options).unwrap();
    assert_eq!(plan.moves(), 16);
}

/// Services on two sites, and one whose address is its location. The mapping also names `dead` and
/// `s1`.
fn named() -> (Topology, PrefixMapping) {
    let topology = topology(
        "a=s1.r1.h1.v1 b=s1.r1.h1.v2 c=s1.r2.h1.v1 d=s2.r1.h1.v1 e#s2=s2.r2.h1.v1 f#id-f=f",
    );
    (topology, mapping(0, ": dead s1 a"))
}

#[test]
fn a_name_is_an_address_an_id_a_location_or_one_of_the_mapping() {
    let (topology, mapping) = named();
    for (names, wanted) in [
        (&[][..], &[][..]),
        (&["b", "a", "b"], &["a", "b"]),
        (&["id-f", "s1.r1"], &["a", "b", "f"]),
        (&["dead", "d"], &["d", "dead"]),
        (&["f"], &["f"]),
        (&["s1.r1", "dead", "id-f"], &["a", "b", "dead", "f"]),
    ] {
        let options = RebalanceOptions::new(Rules::default()).drain(names.iter().copied());
        let plan = mapping.rebalance(&topology, &options.hold(["c"])).unwrap();
        assert!(plan.drained().eq(wanted.iter().copied()), "{names:?}");
        assert!(plan.held().eq(["c"]));
        assert_eq!(plan.inverse().drained().len() + plan.inverse().held().len(), 0);
    }
}

#[test]
fn a_name_that_is_nothing_or_two_things_is_refused() {
    let (topology, mapping) = named();
    for (names, wanted) in [
        (["a", "zz"], "no service or location is named \"zz\""),
        (["a", "s1.r3"], "no service or location is named \"s1.r3\""),
        (
            ["a", "s1"],
            "\"s1\" is both a name that only the mapping has and a location of 3 services: name a \
             service by its address, and a location by its parts",
        ),
        (
            ["a", "s2"],
            "\"s2\" is both the service e and a location of 2 services: name a service by its \
             address, and a location by its parts",
        ),
    ] {
        let options = RebalanceOptions::new(Rules::default()).drain(names);
        let refused = mapping.rebalance(&topology, &options).unwrap_err();
        assert_eq!(refused.to_string(), wanted);
        let options = DecommissionOptions::new(Rules::default());
        let refused = mapping.decommission(&topology, &names, &options).unwrap_err();
        assert_eq!(refused.to_string(), wanted);
    }
}

/// A load may get worse than in the complete plan only if no base could be repaired otherwise. This
/// is rare.
#[test]
fn two_limits_are_kept_to_whatever_is_held() {
    let mut worse = 0;
    for_all(1_000, satisfiable(Size::SMALL), |instance, seed| {
        let Instance { topology, mapping, rules, .. } = &instance;
        let held = instance.some_services(seed);
        let drained = instance.some_services(seed + 1).into_iter().filter(|it| !held.contains(it));
        let options =
            RebalanceOptions::new(*rules).hold(&held).hold_bases(instance.some_bases(seed));
        let drained: Vec<_> = if seed % 2 == 0 { drained.collect() } else { Vec::new() };
        let options = options.drain(&drained);
        let Ok(whole) = mapping.rebalance(topology, &options) else { return };
        let [most, per_base] = [seed % 20, seed / 20 % 4].map(|it| usize::try_from(it).unwrap());
        let limited = options.max_moves(most).max_moves_per_base(per_base);
        let plan = mapping.rebalance(topology, &limited).unwrap();
        let moves = plan.changes().filter(|change| change.to.is_some()).map(|change| change.base);
        assert!(moves.counts().values().all(|moves| *moves <= per_base));
        assert!(plan.moves() <= most.min(whole.moves()));
        assert_waves_are_safe(&instance, &plan);
        if !plan.changes().eq(whole.changes()) {
            let after = mapping.apply(&plan).unwrap();
            let drained: Vec<_> = drained.iter().filter_map(|name| topology.find(name)).collect();
            let topology = &topology.drained(&drained);
            let most = &mapping.apply(&whole).unwrap();
            let (others, tolerance) = ([mapping, most], Tolerance::default());
            if worse_load(&others, &after, topology, *rules, tolerance, seed).is_some() {
                let [was, is] = [mapping, &after].map(|it| count_invalid(it, topology, *rules));
                assert!(is < was);
                worse += 1;
            }
        }
    });
    assert!(worse < 10, "{worse}");
}

/// The cluster may stay in this state for weeks, and each service has to write what it gets.
#[test]
fn a_part_of_the_moves_goes_to_all_services_alike() {
    let mut hosts = (0..60).map(|at| format!("{at:02}=s{}.r{}.h{at}.v", at / 10, at / 5));
    let cluster = topology(&hosts.join(" "));
    let apart = Rules::new(3).unwrap().min_dist("3".parse().unwrap());
    let before =
        PrefixMapping::bootstrap(&cluster, digits(3), &BootstrapOptions::new(apart)).unwrap();
    for (options, most) in [
        (RebalanceOptions::new(apart.with_replicas(5).unwrap()), 600),
        (RebalanceOptions::new(apart).drain(["s0"]), 500),
    ] {
        let plan = before.rebalance(&cluster, &options.max_moves(most)).unwrap();
        assert_eq!(plan.moves(), most);
        let received = plan.changes().filter_map(|change| change.to).counts();
        let mean = most.div_ceil(received.len());
        assert!(received.len() >= 50, "{received:?}");
        assert!(received.values().all(|&bases| bases <= mean + 3), "{received:?}");
    }
}

/// Beside held services, small plans one after the other make as many bases valid as one plan.
#[test]
fn evening_by_evening_all_bases_become_valid() {
    for_all(400, satisfiable(Size::SMALL), |instance, seed| {
        let Instance { topology, mapping, rules, .. } = &instance;
        let options = RebalanceOptions::new(*rules).hold(instance.some_services(seed));
        let Ok(whole) = mapping.rebalance(topology, &options) else { return };
        // A dead base needs all its replicas at once, and perhaps a move that keeps loads even.
        let evening = options.clone().max_moves(usize::from(rules.replicas()) + 1);
        let mut now = mapping.clone();
        for _ in 0..200 {
            let plan = now.rebalance(topology, &evening).unwrap();
            if plan.is_empty() {
                break;
            }
            now = now.apply(&plan).unwrap();
        }
        let whole = mapping.apply(&whole).unwrap();
        let [at_last, at_once] = [&now, &whole].map(|it| count_invalid(it, topology, *rules));
        assert!(at_last <= at_once);
    });
}
