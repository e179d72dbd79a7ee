//! Keeps moves away from disks that have filled up since the plan was made.

use crate::cluster::{MissingLocation, Topology};
use crate::plan::Plan;
use crate::proxy::{Answer, Meta0Request};
use crate::run::bases::state::Handle;
use crate::run::times::SPACE_INTERVAL;

/// Reads the free space if that is due, and records the receivers that are nearly full. Without statistics, the
/// disks that were full stay so.
pub(super) async fn look(handle: &Handle, plan: &Plan) {
    let now = handle.now();
    if !plan.has_copies()
        || handle.with(|state| now < state.own.look_at_disks || state.stop.is_some())
    {
        return;
    }
    let request = Meta0Request::ServicesWithStats { without_location: MissingLocation::UseHost };
    let listed = match handle.send(request.into()).await {
        Answer::Services(services) => Topology::new(services).ok().filter(Topology::has_statistics),
        _ => None,
    };
    handle.lock(|exchange, state| {
        state.own.look_at_disks = exchange.now.saturating_add(SPACE_INTERVAL);
        match listed {
            Some(listed) => state.services.full = plan.closed_disks(&listed),
            None => state.report.lacks_statistics = true,
        }
    });
}
