//! Which services send the copies of a plan.
//!
//! Each peer of a base that is up can send it. The copies are divided evenly among them, so that a
//! drained service doesn't send all its bases alone. Waves, steps and runs use the same choice.

use crate::mapping::PrefixMapping;
use crate::mapping::change::RawChange;
use crate::plan::Plan;
use crate::util::{Lists, PlanName, distinct_sorted};

/// The maximum number of passes over the changes. Each one after the first improves little.
const PASSES: usize = 8;

/// The services that send, by change.
#[derive(Debug, Clone, Default)]
pub(super) struct Senders {
    /// The place of the sender of each change in `names`. If nothing is copied, the service that
    /// leaves counts. `None` if no such service is up.
    pub(super) of_changes: Vec<Option<u32>>,
    pub(super) names: Vec<Box<str>>,
}

impl Senders {
    /// The old service of each change.
    pub(super) fn old(plan: &Plan, changes: &[RawChange<PlanName>]) -> Self {
        let from = |change: &RawChange<PlanName>| {
            change.from.is_some().then(|| number(change.from.index()))
        };
        Self { of_changes: changes.iter().map(from).collect(), names: plan.names.clone() }
    }

    /// Chooses among the peers that are up. The changes must ascend by base. `mapping` is the one
    /// before the plan, with its names.
    pub(super) fn live(
        plan: &Plan,
        changes: &[RawChange<PlanName>],
        mapping: &PrefixMapping,
        is_up: impl Fn(&str) -> bool,
    ) -> Self {
        let names = distinct_sorted(mapping.names().chain(plan.names.iter().map(|it| &**it)));
        let is_up: Vec<bool> = names.iter().map(|name| is_up(name)).collect();
        let place = |name: &str| number(names.partition_point(|other| *other < name));
        let of_mapping: Vec<_> = mapping.names().map(place).collect();
        let of_plan: Vec<_> = plan.names.iter().map(|name| place(name)).collect();
        let (mut choices, mut row) = (Lists::default(), Vec::new());
        for same in changes.chunk_by(|a, b| a.base == b.base) {
            row.clear();
            if mapping.digits() == plan.digits {
                row.extend(
                    mapping.row(same[0].base.into()).iter().map(|name| of_mapping[name.index()]),
                );
            }
            for change in same {
                let from = of_plan.get(change.from.index());
                row.retain(|name| Some(name) != from);
                let others = if change.to.is_some() && plan.has_copies { &row[..] } else { &[] };
                choices
                    .push(from.into_iter().chain(others).copied().filter(|&it| is_up[it as usize]));
                row.extend(of_plan.get(change.to.index()));
            }
        }
        let of_changes = balance(&choices, names.len());
        Self { of_changes, names: names.into_iter().map(Box::from).collect() }
    }
}

/// Takes from each list the service that has been taken least often, or the first such one. Later
/// passes revise the choices, since the first one doesn't know the lists that follow.
fn balance(choices: &Lists<u32>, services: usize) -> Vec<Option<u32>> {
    let (mut chosen, mut loads) = (vec![None::<u32>; choices.len()], vec![0_usize; services]);
    for _ in 0..PASSES {
        let busy = loads.iter().filter(|&&load| load > 0).count();
        let mean = loads.iter().sum::<usize>().div_ceil(busy.max(1));
        let mut is_changed = false;
        for (at, chosen) in chosen.iter_mut().enumerate() {
            let load = |service: u32| loads[service as usize];
            let least = choices.get(at).iter().copied().min_by_key(|&service| load(service));
            // An exchange that only passes the load on is useful if this is above the mean: the next
            // service may have another choice.
            let is_better = |&least: &u32| {
                chosen.is_none_or(|it| load(least) + usize::from(load(it) <= mean) < load(it))
            };
            if let Some(least) = least.filter(is_better) {
                loads[least as usize] += 1;
                chosen.replace(least).into_iter().for_each(|old| loads[old as usize] -= 1);
                is_changed = true;
            }
        }
        if !is_changed {
            break;
        }
    }
    chosen
}

fn number(place: usize) -> u32 {
    u32::try_from(place).expect("a plan and a mapping have fewer than 2^32 names")
}
