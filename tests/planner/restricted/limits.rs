//! Limits on moves: they are kept and used, and make nothing worse.

use itertools::Itertools;
use meta0::{
    BootstrapOptions, Level, PrefixMapping, RebalanceOptions, Rules, Service, Tolerance, Topology,
};

use super::{assert_no_worse, count_invalid, worse_load};
use crate::instance::{Instance, Size, for_all, satisfiable};
use crate::judge;
use crate::notation::{digits, mapping, rules, topology};
use crate::plan::assert_waves_are_safe;

#[test]
fn most_moves_at_once_are_kept_to_and_nearly_all_are_made() {
    let (mut made, mut allowed) = (0, 0);
    for_all(1_000, satisfiable(Size::SMALL), |instance, seed| {
        let Instance { topology, mapping, rules, tolerance, .. } = instance;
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
    assert_if_deep!(made * 1000 >= allowed * 995, "{made} of {allowed}");
}

#[test]
fn most_moves_of_a_base_are_kept_to() {
    for_all(1_000, satisfiable(Size::SMALL), |instance, seed| {
        let Instance { topology, mapping, rules, tolerance, .. } = instance;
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

/// A plan misses the bound by at most 1 % of the invalid bases.
#[test]
fn limits_make_nothing_worse_if_many_bases_are_invalid() {
    let (mut large, mut compared) = (0, 0);
    for_all(80, satisfiable(Size::LARGE), |instance, seed| {
        let Instance { topology, mapping, rules, tolerance, .. } = &instance;
        if count_invalid(mapping, topology, *rules) <= 600 {
            return;
        }
        large += 1;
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
            if (seed, most) == (54, 6_330) {
                compared += 1;
                // The linear program leaves 2,578 bases invalid; without the loads, 2,533.
                assert!((2_570..=2_578).contains(&budget.least_to_mend()), "{budget:?}");
            }
            assert!(per_base == 1 || missed * 100 <= budget.to_mend_before(), "{budget:?}");
        }
    });
    assert_if_deep!(large > 24, "{large}");
    assert_if_deep!(compared == 1 || std::env::var_os("META0_SEED").is_some());
}

/// In these clusters, an early path takes a domain out of its band, and no later one corrects this.
/// So it is undone, and with it all paths after it.
#[test]
fn moves_of_undone_paths_are_spent_again() {
    for seed in [9_245, 10_325] {
        let Instance { topology, mapping, rules, tolerance, .. } =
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
        let Instance { topology, mapping, rules, tolerance, .. } = &instance;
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
            let [without, with] = [without, &with].map(|options| instance.rebalance(options));
            assert_eq!(without.is_some(), with.is_some(), "{at}");
            let (Some(without), Some(with)) = (without, with) else { continue };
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

/// A load may get worse than in the complete plan only if no base could be repaired otherwise. This
/// is rare.
#[test]
fn two_limits_are_kept_to_whatever_is_held() {
    let (mut worse, mut further) = (0, 0);
    for_all(1_000, satisfiable(Size::SMALL), |instance, seed| {
        let Instance { topology, mapping, rules, .. } = &instance;
        let held = instance.some_services();
        let drained = instance.other_services().into_iter().filter(|it| !held.contains(it));
        let options = RebalanceOptions::new(*rules).hold(&held).hold_bases(instance.some_bases());
        let drained: Vec<_> = if seed % 2 == 0 { drained.collect() } else { Vec::new() };
        let options = options.drain(&drained);
        let Ok(whole) = mapping.rebalance(topology, &options) else { return };
        let (most, per_base) = (instance.picks.max_moves % 20, instance.picks.max_moves_per_base);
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
                *if instance.has_further_rules() { &mut further } else { &mut worse } += 1;
            }
        }
    });
    // The further rules leave less room, so about 2 % of their plans need a worse load.
    assert!(worse < 7 && further < 10, "{worse}, {further}");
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
