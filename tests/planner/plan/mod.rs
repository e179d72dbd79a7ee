//! Plans as data: applied, turned back, cut into waves, and compared.

mod file;
mod partial;
mod prepared;
mod progress;
mod replace;
mod senders;

use std::collections::{BTreeMap, BTreeSet};

use itertools::Itertools;
use meta0::parts::ServiceIndex;
use meta0::proxy::StepKind;
use meta0::{
    Base, Change, DecommissionOptions, Plan, PrefixMapping, RebalanceOptions, Rules, Topology,
};
use serde_json::Value;

use crate::instance::{Instance, Leavers, Size, for_all, satisfiable};
use crate::judge;
use crate::notation::{filled, mapping, topology};
use crate::restricted::crowded_rack;

/// The plans for an instance, complete and restricted.
pub(crate) fn plans(instance: &Instance, seed: u64) -> Vec<Plan> {
    let Instance { topology, mapping, rules, .. } = instance;
    let Leavers { services, bases } = instance.leavers(seed);
    let names: Vec<_> = services.iter().map(String::as_str).collect();
    let mut options = DecommissionOptions::new(*rules);
    if let Some(bases) = bases {
        options = options.bases(bases);
    }
    let decommission = mapping.decommission(topology, &names, &options).ok();
    let rebalances = restrictions(instance).map(|options| instance.rebalance(&options));
    rebalances.into_iter().flatten().chain(decommission).collect()
}

/// A whole rebalance; one with services and bases held; and both with limits.
fn restrictions(instance: &Instance) -> [RebalanceOptions; 6] {
    let whole = RebalanceOptions::new(instance.rules);
    let held = whole.clone().hold(instance.some_services());
    let held = held.hold_bases(instance.some_bases());
    let small = instance.picks.max_moves % 7;
    let limits = |options: &RebalanceOptions| {
        [options.clone().max_moves(small), options.clone().max_moves_per_base(1 + small % 2)]
    };
    let ([a, b], [c, d]) = (limits(&whole), limits(&held));
    [whole, held, a, b, c, d]
}

#[test]
fn apply_then_inverse_is_the_identity() {
    for_all(1_500, satisfiable(Size::SMALL), |instance, seed| {
        let plans = plans(&instance, seed);
        let Instance { topology, mapping, .. } = instance;
        if mapping.resolve(&topology) != mapping {
            return;
        }
        for plan in plans {
            let after = mapping.apply(&plan).unwrap();
            assert_eq!(after.apply(&plan.inverse()).unwrap(), mapping);
            assert_eq!(plan.inverse().digest(), after.digest());
            assert_eq!(plan.digest(), mapping.digest());
        }
    });
}

#[test]
fn a_plan_for_another_mapping_is_refused() {
    let topology = topology("a=h1 b=h2 c=h3 d=h4");
    let options = RebalanceOptions::new(Rules::default());
    let plan = mapping(0, ": a b dead").rebalance(&topology, &options).unwrap();
    assert!(mapping(0, ": a b dead").apply(&plan).is_ok());
    assert!(mapping(0, ": a b other").apply(&plan).is_err());
    assert!(mapping(1, "0: a b dead").apply(&plan).is_err());
}

#[test]
fn counts_are_those_of_the_changes() {
    for_all(1_500, satisfiable(Size::SMALL), |instance, seed| {
        let plans = plans(&instance, seed);
        for plan in plans {
            let moves = plan.changes().filter(|change| change.to.is_some());
            let by_base = moves.map(|change| change.base).counts();
            assert_eq!(plan.moves(), by_base.values().sum::<usize>());
            assert_eq!(plan.moved_bases(), by_base.len());
            let multi = by_base.into_values().filter(|count| *count > 1).count();
            assert_eq!(plan.multi_move_bases(), multi);
            let removals = plan.changes().filter(|change| change.to.is_none()).count();
            assert_eq!(plan.removals(), removals);
            let in_waves: usize = plan.waves().map(|wave| wave.changes().count()).sum();
            assert_eq!(in_waves, plan.changes().len());
            let changed: BTreeSet<_> = plan.changes().map(|change| change.base).collect();
            assert_eq!(plan.changed_bases().collect::<BTreeSet<_>>(), changed);
            assert_eq!(plan.is_empty(), changed.is_empty());
        }
    });
}

#[test]
fn waves_are_safe_at_every_step() {
    for_all(1_500, satisfiable(Size::SMALL), |instance, seed| {
        let plans = plans(&instance, seed);
        for plan in plans {
            assert_waves_are_safe(&instance, &plan);
            let narrow = usize::try_from(1 + seed % 3).unwrap();
            assert_waves_are_safe(&instance, &plan.max_per_service(narrow));
        }
    });
}

/// Only others like them keep the first changes of bases that don't work out of a wave.
#[test]
fn bases_that_do_not_work_begin_before_all_others() {
    let mut waited = 0;
    for_all(1_500, satisfiable(Size::SMALL), |instance, seed| {
        let plans = plans(&instance, seed);
        let Instance { topology, mapping, .. } = &instance;
        let first = mapping.bases_to_revive(topology);
        for plan in plans.into_iter().map(|it| it.max_per_live_service(1, mapping, topology)) {
            assert_waves_are_safe(&instance, &plan);
            assert!(plan.waves().all(|wave| wave.changes().is_sorted_by_key(|it| it.base)));
            let mut begun = BTreeSet::new();
            let mut is_first =
                |change: &Change<'_>| first.contains(&change.base) && begun.insert(change.base);
            let waves = plan.waves().map(|wave| wave.changes().filter(&mut is_first).collect_vec());
            let waves = waves.collect_vec();
            for (number, &change) in numbered(&waves) {
                // If the old service is down, another one sends the copy.
                let from = |it: &Change<'_>| {
                    it.from.filter(|name| is_up(topology, name)).map(str::to_owned)
                };
                let has_other_sender = |it: &Change<'_>| from(it).is_none() && it.to.is_some();
                let keeps_out = |it: &Change<'_>| {
                    let is_same = from(it).is_some() && from(it) == from(&change);
                    is_same
                        || has_other_sender(it)
                        || has_other_sender(&change)
                        || it.to.is_some() && it.to == change.to
                };
                let mut passed = waves[..number].iter();
                waited += passed.len();
                assert!(passed.all(|wave| wave.iter().any(keeps_out)));
            }
        }
    });
    assert_if_deep!(waited > 100, "{waited}");
}

/// The last replica of each base has to move too, but only after the first new copy.
#[test]
fn every_base_works_after_as_few_waves_as_possible() {
    let cluster = topology("a=h1.v1 b=h1.v2 c=h2.v!down d=h3.v!down e=h4.v f=h5.v");
    let before = filled(1, &["a", "c", "d"], "");
    let rules = Rules::new(3).unwrap().min_dist("2".parse().unwrap());
    let plan = before.rebalance(&cluster, &RebalanceOptions::new(rules)).unwrap();
    let stopped = |plan: &Plan, waves| {
        before.apply_waves(plan, waves).unwrap().bases_without_quorum(&cluster).len()
    };
    assert_eq!(stopped(&plan, 1), 0, "{plan}");
    let narrow = plan.max_per_live_service(4, &before, &cluster);
    assert_eq!([1, 2, 3, 4].map(|waves| stopped(&narrow, waves)), [12, 8, 4, 0], "{narrow}");
}

#[test]
fn no_service_sends_more_copies_in_a_wave_than_allowed_while_others_are_down() {
    let cluster = topology("a=h1!down b=h2 c=h3 d=h4 e=h5 f=h6");
    let before = filled(2, &["a", "b", "c"], "");
    let options = RebalanceOptions::new(Rules::new(3).unwrap());
    let plan = before.rebalance(&cluster, &options).unwrap();
    let plan = plan.max_per_live_service(10, &before, &cluster);
    let steps = plan.steps(&before, &cluster, "NS").unwrap();
    let copies = steps.filter(|step| step.kind() == StepKind::Copy).map(|step| {
        let body: Value = serde_json::from_str(step.body().unwrap()).unwrap();
        (step.wave(), body["from"].as_str().unwrap().to_owned())
    });
    let copies = copies.counts();
    assert!(copies.values().all(|&count| count <= 10), "{copies:?}");
    // Both survivors send, so it takes no more waves than necessary.
    assert!(plan.waves().len() <= plan.moves().div_ceil(20) + 2, "{plan}");
}

/// Each change with the number of its wave.
fn numbered<T>(waves: &[Vec<T>]) -> impl Iterator<Item = (usize, &T)> {
    waves.iter().enumerate().flat_map(|(number, wave)| wave.iter().map(move |it| (number, it)))
}

fn is_up(topology: &Topology, name: &str) -> bool {
    topology.find(name).is_some_and(|service| topology.services()[service.index()].is_up())
}

#[test]
fn waves_keep_a_rule_that_none_of_the_others_covers() {
    let (topology, mapping, rules) = crowded_rack();
    let plan = mapping.rebalance(&topology, &RebalanceOptions::new(rules)).unwrap();
    assert!(plan.multi_move_bases() > 0);
    assert_waves_are_safe(&Instance::new(topology, mapping, rules), &plan);
}

#[test]
fn what_is_down_leaves_before_a_quorum_is_lost() {
    let topology = topology("a=v0 b=v1 c=v2");
    let rules = Rules::new(1).unwrap();
    for row in ["a b x", "a b c x y", "0 a b", "0 1 a b c"] {
        let mapping = mapping(0, &format!(": {row}"));
        let whole = RebalanceOptions::new(rules);
        for options in [whole.clone().max_moves(0), whole.clone().max_moves_per_base(1), whole] {
            let plan = mapping.rebalance(&topology, &options).unwrap();
            let (topology, mapping) = (topology.clone(), mapping.clone());
            assert_waves_are_safe(&Instance::new(topology, mapping, rules), &plan);
        }
    }
}

/// Panics unless a wave moves at most one replica of a base, no base is worse
/// after any wave than before the plan, and the last wave ends where the plan
/// does, within the maximum loads.
#[track_caller]
pub(crate) fn assert_waves_are_safe(instance: &Instance, plan: &Plan) {
    let Instance { topology, mapping, rules, .. } = instance;
    let mut rows = rows(&mapping.resolve(topology));
    let caps = judge::Caps::draining(topology, mapping.digits(), *rules, plan.drained());
    let standing = |row: &Vec<String>| judge::Standing::of(row.iter().map(String::as_str), &caps);
    let before: BTreeMap<_, _> = rows.iter().map(|(base, row)| (*base, standing(row))).collect();
    for wave in plan.waves() {
        let mut moved = BTreeSet::new();
        for change in wave.changes() {
            if change.to.is_some() {
                assert!(moved.insert(change.base), "{} twice", change.base);
            }
            let row = rows.get_mut(&change.base).unwrap();
            if let Some(from) = change.from {
                let place = row.iter().position(|name| name == from);
                row.swap_remove(place.expect("it leaves a service that holds it"));
            }
            row.extend(change.to.map(str::to_owned));
        }
        for change in wave.changes() {
            let now = standing(&rows[&change.base]);
            let worse = now.worse_than(&before[&change.base], *rules);
            assert_eq!(worse, None, "base {}", change.base);
        }
    }
    let after = mapping.apply(plan).unwrap().resolve(topology);
    assert_eq!(sets(rows), sets(self::rows(&after)));
    judge::assert_max_loads_kept(mapping, &after, topology);
}

fn rows(mapping: &PrefixMapping) -> BTreeMap<Base, Vec<String>> {
    let row = |base| mapping.services_of(base).map(str::to_owned).collect();
    mapping.digits().bases().map(|base| (base, row(base))).collect()
}

fn sets(rows: BTreeMap<Base, Vec<String>>) -> Vec<BTreeSet<String>> {
    rows.into_values().map(BTreeSet::from_iter).collect()
}

#[test]
fn waves_and_changes_go_both_ways_and_know_their_number() {
    for_all(200, satisfiable(Size::SMALL), |instance, seed| {
        let plans = plans(&instance, seed);
        for plan in plans.into_iter().map(|plan| plan.max_per_service(2)) {
            let waves: Vec<_> = plan.waves().map(|wave| wave.changes().collect_vec()).collect();
            let back = plan.waves().rev().map(|wave| wave.changes().rev().collect_vec());
            let back: Vec<_> = back.flatten().collect();
            assert!(back.iter().rev().eq(waves.iter().flatten()));
            assert!(plan.changes().rev().eq(back));
            for (number, changes) in waves.iter().enumerate() {
                let wave = plan.wave(number).unwrap();
                assert_eq!((wave.len(), wave.changes().len()), (changes.len(), changes.len()));
                assert!(wave.changes().eq(changes.iter().copied()));
            }
            assert_eq!(plan.waves().len(), waves.len());
            assert!(plan.wave(waves.len()).is_none());
        }
    });
}

#[test]
fn a_diff_leads_from_one_mapping_to_the_other() {
    for_all(500, satisfiable(Size::SMALL), |instance, seed| {
        let plans = plans(&instance, seed);
        let Instance { topology, mapping, .. } = instance;
        let before = mapping.resolve(&topology);
        for plan in plans {
            let after = mapping.apply(&plan).unwrap().resolve(&topology);
            let diff = before.diff(&after).unwrap();
            assert_eq!(before.apply(&diff).unwrap(), after);
            assert_eq!(diff.moves(), judge::moves_between(&before, &after));
            assert!(after.diff(&after).unwrap().is_empty());
        }
    });
}

#[test]
fn a_plan_prints_its_counts() {
    let before = mapping(1, "0: a b | 1: a b | 2: a b c");
    let plan = |after| before.diff(&mapping(1, after)).unwrap().to_string();
    assert_eq!(plan("0: a b | 1: a b | 2: a b c"), "no changes");
    assert_eq!(plan("0: a c | 1: a b | 2: a b c"), "1 move of 1 base in 1 wave");
    assert_eq!(plan("0: a b | 1: a | 2: a b c"), "1 removal of 1 base in 1 wave");
    assert_eq!(plan("0: a b | 1: a | 2: a"), "3 removals of 2 bases in 2 waves");
    assert_eq!(plan("0: a c | 1: c d | 2: a"), "3 moves of 2 bases, 2 removals in 2 waves");
}

#[test]
fn mappings_of_other_digits_have_no_diff() {
    let refused = mapping(0, ": a").diff(&mapping(1, "0: a")).unwrap_err();
    assert_eq!(
        refused.to_string(),
        "the old mapping has 0 digits, the new one 1: read both with the same"
    );
}

#[test]
fn mappings_of_more_names_than_one_holds_have_no_diff() {
    let numbered =
        |numbers: std::ops::Range<u32>| mapping(0, &format!(": {}", numbers.format(" ")));
    let most = numbered(1..1 << 16);
    assert_eq!(most.diff(&numbered(1..3)).unwrap().removals(), ServiceIndex::LIMIT - 2);
    let refused = most.diff(&numbered(0..1)).unwrap_err();
    assert_eq!(refused.to_string(), "the two mappings name 65536 services: at most 65535 fit");
}

#[test]
fn waves_are_cut_into_smaller_ones() {
    let (old, new) = (filled(1, &["a", "b"], ""), filled(1, &["c", "d"], ""));
    let plan = old.diff(&new).unwrap();
    assert!(plan.waves().map(|wave| wave.len()).eq([16, 16]));
    for most in [0, 1, 5, 16, usize::MAX] {
        let cut = plan.clone().max_per_wave(most);
        assert!(cut.changes().eq(plan.changes()));
        assert!(cut.waves().all(|wave| (1..=most.max(1)).contains(&wave.len())));
        assert_eq!(cut.waves().len(), 2 * 16_usize.div_ceil(most.max(1)));
        assert_eq!(old.apply(&cut).unwrap(), new);
        assert_eq!(Plan::from_json(cut.to_json()).unwrap(), cut);
    }
    let nothing = old.diff(&old).unwrap();
    assert_eq!(nothing.clone().max_per_wave(3), nothing);
}

#[test]
fn an_edited_plan_is_not_blamed_on_its_mapping() {
    let (old, new) = (mapping(1, "0: a b | 1: a b"), mapping(1, "0: a c | 1: a d"));
    let text = old.diff(&new).unwrap().to_json();
    let edited = |from: &str, to: &str| Plan::from_json(text.replace(from, to)).unwrap();
    let advice = "so the plan was edited or damaged: use the original file, or make a new plan";

    let plan = edited(r#""from":"b","to":"d""#, r#""from":"x","to":"d""#);
    let wanted = format!("a change removes a replica that base 1000 doesn't have, {advice}");
    let topology = topology("a=h1.d b=h2.d c=h3.d d=h4.d");
    assert_eq!(old.apply(&plan).unwrap_err().to_string(), wanted);
    assert_eq!(plan.split_at(&old, 1).unwrap_err().to_string(), wanted);
    assert_eq!(plan.verify(&old, &topology).unwrap_err().to_string(), wanted);
    assert_eq!(plan.progress(&old).to_string(), format!("0 of 2 changes done; {wanted}"));
    assert!(new.apply(&plan).unwrap_err().to_string().starts_with("the plan is for another"));

    let error = old.apply(&edited(r#""digits":1"#, r#""digits":2"#)).unwrap_err();
    let wanted = format!("\"digits\" is 2 in the plan, but 1 in its mapping, {advice}");
    assert_eq!(error.to_string(), wanted);
}
