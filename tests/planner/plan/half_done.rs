//! Random plans that are interrupted half way, for the tests in `progress.rs` and `rest.rs`.

use std::collections::BTreeMap;

use itertools::Itertools;
use meta0::{Base, Change, Plan, PrefixMapping, Topology};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::plans;
use super::waves::apply_to_row;
use crate::figures;
use crate::instance::{Size, for_all, satisfiable};

/// A plan of which some changes are done.
pub(super) struct HalfDone<'a> {
    /// Names the plan among those of its instance, for the message of a failure.
    pub(super) name: &'a str,
    pub(super) topology: &'a Topology,
    /// The mapping before the plan.
    pub(super) before: &'a PrefixMapping,
    pub(super) plan: &'a Plan,
    /// For each change of the plan, whether it is done.
    pub(super) is_done: &'a [bool],
    /// The mapping after the changes that are done.
    pub(super) now: &'a PrefixMapping,
}

impl HalfDone<'_> {
    pub(super) fn done_changes(&self) -> impl Iterator<Item = Change<'_>> {
        let changes = self.plan.changes().zip(self.is_done);
        changes.filter_map(|(change, is_done)| is_done.then_some(change))
    }

    pub(super) fn open_changes(&self) -> impl Iterator<Item = Change<'_>> {
        let changes = self.plan.changes().zip(self.is_done);
        changes.filter_map(|(change, is_done)| (!is_done).then_some(change))
    }
}

/// Runs a test on the plans of random instances. Each plan is interrupted at two random points.
///
/// Mappings in which a base names a service twice are skipped: `progress.rs` has a test for them.
pub(super) fn for_all_half_done(instances: u32, mut test: impl FnMut(&HalfDone<'_>)) {
    let mut cases = 0;
    for_all(instances, satisfiable(Size::SMALL).mostly_default(), |instance, seed| {
        let plans = plans(&instance, seed);
        let topology = &instance.topology;
        let before = &instance.mapping;
        if names_a_service_twice(&before.resolve(topology)) {
            return;
        }

        for (number, plan) in plans.into_iter().enumerate() {
            let name = &format!("plan {number}");
            let plan = &if seed % 2 == 0 {
                plan
            } else {
                plan.max_per_live_service(1 + number % 2, before, topology)
            };
            for _ in 0..2 {
                cases += 1;
                let is_done = &choose_done_changes(plan, cases);
                let now = &apply_changes(before, topology, plan, is_done);
                test(&HalfDone { name, topology, before, plan, is_done, now });
            }
        }
    });
    figures::coverage("interrupted plans", cases);
}

/// Whether some base names a service twice.
pub(super) fn names_a_service_twice(mapping: &PrefixMapping) -> bool {
    mapping.digits().bases().any(|base| !mapping.services_of(base).all_unique())
}

/// Chooses for each change whether it is done. The changes of one base are done in their order.
fn choose_done_changes(plan: &Plan, seed: u64) -> Vec<bool> {
    let mut rng = StdRng::seed_from_u64(seed);
    let mut done_by_base = if seed.is_multiple_of(3) {
        stop_each_base_anywhere(plan, &mut rng)
    } else {
        stop_within_a_wave(plan, &mut rng)
    };

    let mut is_done = Vec::new();
    for change in plan.changes() {
        let remaining = done_by_base.entry(change.base).or_default();
        is_done.push(*remaining > 0);
        *remaining = remaining.saturating_sub(1);
    }
    is_done
}

/// The number of completed changes of each base, if the bases advance independently.
fn stop_each_base_anywhere(plan: &Plan, rng: &mut StdRng) -> BTreeMap<Base, usize> {
    let changes_by_base = plan.changes().map(|change| change.base).counts();
    let mut done_by_base = BTreeMap::new();
    for (base, changes) in changes_by_base.into_iter().sorted_unstable() {
        done_by_base.insert(base, rng.random_range(0..=changes));
    }
    done_by_base
}

/// The number of completed changes of each base, after some waves and a part of the next wave.
fn stop_within_a_wave(plan: &Plan, rng: &mut StdRng) -> BTreeMap<Base, usize> {
    let complete_waves = rng.random_range(0..=plan.waves().len());
    let mut done_by_base = BTreeMap::new();
    for change in plan.waves().take(complete_waves).flat_map(|wave| wave.changes()) {
        *done_by_base.entry(change.base).or_default() += 1;
    }
    if let Some(next_wave) = plan.wave(complete_waves) {
        for change in next_wave.changes() {
            if rng.random_bool(0.5) {
                *done_by_base.entry(change.base).or_default() += 1;
            }
        }
    }
    done_by_base
}

/// The mapping after the changes that are done, computed without the library's `apply`.
///
/// Changed bases name their services by address. The other bases keep their names.
pub(super) fn apply_changes(
    before: &PrefixMapping,
    topology: &Topology,
    plan: &Plan,
    is_done: &[bool],
) -> PrefixMapping {
    let resolved = before.resolve(topology);
    let mut changed_rows = BTreeMap::new();
    for (change, &is_done) in plan.changes().zip(is_done) {
        if is_done {
            let old_row = || resolved.services_of(change.base).collect_vec();
            apply_to_row(change, changed_rows.entry(change.base).or_insert_with(old_row));
        }
    }

    // Like a dump of meta0, a new mapping has only the names that some base uses.
    let mut now = PrefixMapping::new(before.digits());
    for base in before.digits().bases() {
        let row = changed_rows.remove(&base).unwrap_or_else(|| before.services_of(base).collect());
        now.assign_services(base, row).unwrap();
    }
    now
}
