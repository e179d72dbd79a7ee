//! Tests the safety, the order and the size of waves, by replaying plans one wave at a time.

use std::collections::{BTreeMap, BTreeSet};

use itertools::Itertools;
use meta0::{Base, Change, Plan, PrefixMapping, Topology};

use super::{is_up, plans};
use crate::bands::Kept;
use crate::figures;
use crate::instance::{Instance, Size, for_all, satisfiable};
use crate::judge::{self, Caps, Standing};
use crate::notation::{self, filled, mapping, rebalancing, rules, topology};
use crate::restricted::crowded_rack;

/// The names of the services of each base.
type Rows<'a> = BTreeMap<Base, Vec<&'a str>>;

/// Replays a plan, and panics unless:
///
/// - each wave moves at most one replica of a base,
/// - no base is worse after any wave than before the plan,
/// - the last wave ends in the mapping that `apply` returns, within the maximum loads.
#[track_caller]
pub(crate) fn assert_waves_are_safe(instance: &Instance, plan: &Plan) {
    let Instance { topology, mapping, rules, .. } = instance;
    let kept = Kept::of(plan, mapping, topology, instance.rules);
    let caps = Caps::keeping(topology, mapping.digits(), *rules, plan.drained(), &kept);
    let standing = |row: &[&str]| Standing::of(row.iter().copied(), &caps);
    let before = mapping.resolve(topology);
    let mut rows = rows_of(&before);
    let mut at_start: BTreeMap<_, _> =
        rows.iter().map(|(&base, row)| (base, standing(row))).collect();
    // A repair without enough room removes the dead peers that it can't replace.
    for base in kept.short.keys() {
        at_start.get_mut(base).unwrap().breaches.insert("short", 1);
    }

    for wave in plan.waves() {
        let mut moved_bases = BTreeSet::new();
        for change in wave.changes() {
            if change.to.is_some() {
                assert!(moved_bases.insert(change.base), "base {} moves twice", change.base);
            }
            apply_to_row(change, rows.get_mut(&change.base).unwrap());
        }
        for Change { base, .. } in wave.changes() {
            let worse = standing(&rows[&base]).worse_than(&at_start[&base], *rules);
            assert_eq!(worse, None, "base {base}");
        }
    }

    let after = mapping.apply(plan).unwrap().resolve(topology);
    assert_eq!(as_sets(rows), as_sets(rows_of(&after)));
    judge::assert_max_loads_kept(mapping, &after, topology);
}

/// Makes a change in the list of the services of its base.
#[track_caller]
pub(super) fn apply_to_row<'a>(change: Change<'a>, row: &mut Vec<&'a str>) {
    if let Some(from) = change.from {
        let position = row.iter().position(|&name| name == from);
        row.swap_remove(position.expect("the base is on the service that it leaves"));
    }
    row.extend(change.to);
}

fn rows_of(mapping: &PrefixMapping) -> Rows<'_> {
    mapping.digits().bases().map(|base| (base, mapping.services_of(base).collect())).collect()
}

fn as_sets(rows: Rows<'_>) -> Vec<BTreeSet<&str>> {
    rows.into_values().map(BTreeSet::from_iter).collect()
}

#[test]
fn waves_are_safe_with_and_without_a_limit_per_service() {
    for_all(1_500, satisfiable(Size::SMALL).mostly_default(), |instance, seed| {
        let limit = usize::try_from(1 + seed % 3).unwrap();
        for plan in plans(&instance, seed) {
            assert_waves_are_safe(&instance, &plan);
            assert_waves_are_safe(
                &instance,
                &plan.max_per_live_service(limit, &instance.mapping, &instance.topology),
            );
        }
    });
}

#[test]
fn waves_keep_a_rule_that_no_other_rule_implies() {
    let (topology, mapping, rules) = crowded_rack();
    let plan = mapping.rebalance(&topology, &rebalancing(rules)).unwrap();
    assert!(plan.multi_move_bases() > 0);
    assert_waves_are_safe(&Instance::new(topology, mapping, rules), &plan);
}

/// The unknown services sort after the known ones (`x`, `y`) or before them (`0`, `1`).
#[test]
fn removals_of_excess_replicas_keep_the_quorum_despite_unknown_services() {
    let topology = topology("a=v0 b=v1 c=v2");
    let rules = notation::rules(1, 1);
    for row in ["a b x", "a b c x y", "0 a b", "0 1 a b c"] {
        let instance = Instance::new(topology.clone(), mapping(0, &format!(": {row}")), rules);
        let whole = rebalancing(rules);
        for options in [whole.clone().max_moves(0), whole.clone().max_moves_per_base(1), whole] {
            let plan = instance.mapping.rebalance(&topology, &options).unwrap();
            assert_waves_are_safe(&instance, &plan);
        }
    }
}

#[test]
fn bases_without_a_quorum_start_before_all_others() {
    let mut missed_waves = 0;
    for_all(1_500, satisfiable(Size::SMALL).mostly_default(), |instance, seed| {
        // Under a maximum load, even these changes wait for room.
        if !judge::has_max_loads(&instance.topology) {
            missed_waves += assert_urgent_changes_are_first(&instance, seed);
        }
    });
    figures::coverage("missed waves", missed_waves);
}

#[test]
fn the_second_copy_of_a_dead_base_waits_for_the_bases_without_a_quorum() {
    let mapping =
        filled(1, &["x"], "2: b | 4: x y | 6: y | 7: x y | A: b | B: b y | D: b | E: b y");
    let instance = Instance::new(topology("a=h0.v b=h1.v"), mapping, rules(2, 1));
    assert_urgent_changes_are_first(&instance, 112);
}

#[test]
fn a_service_with_two_names_in_a_base_does_not_make_a_quorum() {
    let mapping = filled(1, &["b"], "0: b id | 1: b id x | 7: x | A: b id x");
    let instance = Instance::new(topology("a=h1.v b#id=h0.v*3"), mapping, rules(2, 1));
    assert_urgent_changes_are_first(&instance, 0);
}

/// The first change of base 7 only removes the second name of `a`, so the base keeps its quorum.
#[test]
fn the_removal_of_a_second_name_does_not_make_a_base_urgent() {
    let cluster = topology("a#id=h1 b=h2 c=h3 d=h4 x=h5!down");
    let before = filled(1, &["a", "b", "x"], "7: a id b x");
    let plan = before.rebalance(&cluster, &rebalancing(rules(2, 1))).unwrap();
    let plan = plan.max_per_wave(1, &before, &cluster);
    assert!(plan.changes().take(16).map(|change| change.base).eq(before.digits().bases()));
}

/// The removals of base 1 restore its quorum, and cost no move.
#[test]
fn a_copy_for_a_quorum_does_not_wait_for_the_removals_that_restore_another_one() {
    let topology = crate::notation::topology("a=r0.h0.v0 b=r0.h1.v0*500");
    let rows = (0..16).map(|base| match base {
        0 => "0: a x".to_owned(),
        1 => "1: b x y".to_owned(),
        _ => format!("{base:X}: b"),
    });
    let before = crate::notation::mapping(1, &rows.collect_vec().join(" | "));
    let options = meta0::RebalanceOptions::new(meta0::Rules::new(1).unwrap());
    let plan = before.rebalance(&topology, &options.drain(["a"])).unwrap();
    let first_copy = plan.waves().position(|wave| wave.changes().any(|change| change.is_move()));
    assert_eq!(first_copy, Some(0), "{plan}");
}

/// An urgent change is the first change of a base that gets its quorum back. It may
/// miss a wave only because another urgent change uses its sender or its receiver there. Returns
/// the number of missed waves.
fn assert_urgent_changes_are_first(instance: &Instance, seed: u64) -> usize {
    let Instance { topology, mapping, .. } = instance;
    // The bases that need several copies for a quorum follow those that need one.
    let stuck = mapping.stuck_bases(topology);
    let mut missed_waves = 0;
    for plan in plans(instance, seed) {
        let plan = plan.max_per_live_service(1, mapping, topology);
        assert_waves_are_safe(instance, &plan);
        for wave in plan.waves() {
            assert!(wave.changes().is_sorted_by_key(|change| change.base));
        }

        let left = mapping.apply(&plan).unwrap().bases_without_quorum(topology);
        let mut urgent_bases = mapping.bases_to_revive(topology);
        urgent_bases.retain(|base| !stuck.contains(base) && !left.contains(base));
        let urgent_waves = first_changes_by_wave(&plan, &urgent_bases);
        for (number, wave) in urgent_waves.iter().enumerate() {
            for &change in wave {
                assert_competes_in_each_wave(change, &urgent_waves[..number], topology);
                missed_waves += number;
            }
        }
    }
    missed_waves
}

/// The waves of a plan, reduced to the first change of each of these bases.
fn first_changes_by_wave<'a>(plan: &'a Plan, bases: &[Base]) -> Vec<Vec<Change<'a>>> {
    let mut started = BTreeSet::new();
    let mut waves = Vec::new();
    for wave in plan.waves() {
        let mut first_changes = Vec::new();
        for change in wave.changes() {
            if bases.contains(&change.base) && started.insert(change.base) {
                first_changes.push(change);
            }
        }
        waves.push(first_changes);
    }
    waves
}

#[track_caller]
fn assert_competes_in_each_wave(
    change: Change<'_>,
    waves: &[Vec<Change<'_>>],
    topology: &Topology,
) {
    for (number, wave) in waves.iter().enumerate() {
        let has_competitor = wave.iter().any(|&other| may_share_a_service(change, other, topology));
        assert!(has_competitor, "{change} fits into wave {number}");
    }
}

/// Whether two changes may have the same sender or the same receiver.
fn may_share_a_service(a: Change<'_>, b: Change<'_>, topology: &Topology) -> bool {
    let leaves_live_service =
        |change: Change<'_>| change.from.is_some_and(|name| is_up(topology, name));
    // If the old service is down, another one sends the copy, and the change doesn't name it.
    let has_unnamed_sender =
        |change: Change<'_>| change.to.is_some() && !leaves_live_service(change);

    let has_same_sender = leaves_live_service(a) && a.from == b.from;
    let has_same_receiver = a.to.is_some() && a.to == b.to;
    has_same_sender || has_same_receiver || has_unnamed_sender(a) || has_unnamed_sender(b)
}

/// The last replica of each base has to move too, but only after the first new copy.
#[test]
fn every_base_has_a_quorum_after_as_few_waves_as_possible() {
    let cluster = topology("a=h1.v1 b=h1.v2 c=h2.v!down d=h3.v!down e=h4.v f=h5.v");
    let before = filled(1, &["a", "c", "d"], "");
    let without_quorum = |plan: &Plan, waves| {
        before.apply_waves(plan, waves).unwrap().bases_without_quorum(&cluster).len()
    };

    let plan = before.rebalance(&cluster, &rebalancing(rules(3, 2))).unwrap();
    assert_eq!(without_quorum(&plan, 1), 0, "{plan}");

    // Only `a` can send the first copy of the 16 bases.
    let limited = plan.max_per_live_service(4, &before, &cluster);
    let after_each_wave = (1..=4).map(|waves| without_quorum(&limited, waves)).collect_vec();
    assert_eq!(after_each_wave, [12, 8, 4, 0], "{limited}");
}

#[test]
#[cfg(feature = "run")]
fn services_that_send_for_a_service_that_is_down_keep_the_limit_of_a_wave() {
    let cluster = topology("a=h1!down b=h2 c=h3 d=h4 e=h5 f=h6");
    let before = filled(2, &["a", "b", "c"], "");
    let options = rebalancing(notation::rules(3, 1));
    let plan = before.rebalance(&cluster, &options).unwrap();
    let plan = plan.max_per_live_service(10, &before, &cluster);

    let copies = super::senders::copies(&plan, &before, &cluster);
    let sent_per_wave = copies.iter().map(|copy| (copy.wave, &copy.sender)).counts();
    assert!(sent_per_wave.values().all(|&count| count <= 10), "{sent_per_wave:?}");
    // Both `b` and `c` send, so a wave has room for 20 copies.
    assert!(plan.waves().len() <= plan.moves().div_ceil(20) + 2, "{plan}");
}

#[test]
fn max_per_wave_divides_the_waves_and_keeps_the_changes() {
    let old = filled(1, &["a", "b"], "");
    let new = filled(1, &["c", "d"], "");
    let plan = old.diff(&new, None).unwrap();
    assert!(plan.waves().map(|wave| wave.len()).eq([16, 16]));

    let cluster = topology("a=h1 b=h2 c=h3 d=h4");
    for limit in [0, 1, 5, 16, usize::MAX] {
        let divided = plan.clone().max_per_wave(limit, &old, &cluster);
        // A limit of 0 counts as 1.
        let max_len = limit.max(1);
        assert!(divided.changes().sorted().eq(plan.changes().sorted()));
        assert!(divided.waves().all(|wave| (1..=max_len).contains(&wave.len())));
        assert_eq!(divided.waves().len(), 2 * 16_usize.div_ceil(max_len));
        assert_eq!(old.apply(&divided).unwrap(), new);
        assert_eq!(Plan::from_json(divided.to_json()).unwrap(), divided);
    }

    let empty = old.diff(&old, None).unwrap();
    assert_eq!(empty.clone().max_per_wave(3, &old, &cluster), empty);
}

#[test]
fn iterators_over_waves_and_changes_are_reversible_and_have_exact_lengths() {
    for_all(200, satisfiable(Size::SMALL).mostly_default(), |instance, seed| {
        for plan in plans(&instance, seed) {
            let plan = plan.max_per_live_service(2, &instance.mapping, &instance.topology);
            let waves = plan.waves().map(|wave| wave.changes().collect_vec()).collect_vec();
            let reversed = plan.waves().rev().flat_map(|wave| wave.changes().rev()).collect_vec();
            assert!(reversed.iter().rev().eq(waves.iter().flatten()));
            assert!(plan.changes().rev().eq(reversed));

            for (number, changes) in waves.iter().enumerate() {
                let wave = plan.wave(number).unwrap();
                assert_eq!(wave.len(), changes.len());
                assert_eq!(wave.changes().len(), changes.len());
                assert!(wave.changes().eq(changes.iter().copied()));
            }
            assert_eq!(plan.waves().len(), waves.len());
            assert!(plan.wave(waves.len()).is_none());
        }
    });
}
