//! Tests what can be done with a plan: apply it, divide it into waves, store it, resume it and
//! undo it. This file makes the random plans that most of these tests use.

mod apply;
mod file;
mod half_done;
mod life;
mod partial;

mod progress;
mod replace;
mod rest;
#[cfg(feature = "run")]
mod senders;
mod two_plans;
mod waves;

use meta0::{Plan, RebalanceOptions, Service, Topology};

pub(crate) use self::waves::assert_waves_are_safe;
use crate::domains;
use crate::instance::Instance;
use crate::notation::rebalancing;

/// Six rebalances and a decommission for an instance, without those that the planner refuses.
pub(crate) fn plans(instance: &Instance, seed: u64) -> Vec<Plan> {
    let Instance { topology, mapping, .. } = instance;
    let leavers = instance.leavers(seed);
    let options = leavers.options(instance.rules);
    let decommission = mapping.decommission(topology, &leavers.services, &options).ok();

    let mut plans = Vec::new();
    for options in rebalance_options(instance) {
        plans.extend(instance.rebalance(&options));
    }
    plans.extend(decommission);
    plans
}

/// Options with and without holds, each with and without a limit on moves.
fn rebalance_options(instance: &Instance) -> Vec<RebalanceOptions> {
    let whole = rebalancing(instance.rules);
    let held = whole.clone().hold(instance.some_services()).hold_bases(instance.some_bases());
    let max_moves = instance.picks.max_moves % 7;
    let max_moves_per_base = 1 + max_moves % 2;
    vec![
        whole.clone(),
        held.clone(),
        whole.clone().max_moves(max_moves),
        whole.max_moves_per_base(max_moves_per_base),
        held.clone().max_moves(max_moves),
        held.max_moves_per_base(max_moves_per_base),
    ]
}

/// Whether the topology has a service with this name, and this service is up.
fn is_up(topology: &Topology, name: &str) -> bool {
    domains::find(topology, name).is_some_and(Service::is_up)
}
