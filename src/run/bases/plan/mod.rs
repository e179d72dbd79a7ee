//! Carries out a plan: its checks, its preview, and its jobs.

mod agenda;
mod batches;
mod steps;

use self::agenda::Agenda;
use self::steps::Rehearsal;
use super::state::{Handle, State, confirm};
use super::{checks, meta0, running};
use crate::plan::Plan;
use crate::proxy::{Step, percent_encode};
use crate::run::engine::Ending;
use crate::run::report::{Preview, RunError};

/// The main task of a run with a plan.
pub(super) async fn carry_out(handle: &Handle, plan: Plan) -> Ending {
    let Preview { stale_meta0, down_meta0, meta0_failure, mark, hanging, .. } =
        checks::check(handle, &plan).await?;
    running::check(handle)?;
    let prepare = |state: &mut State| {
        let agenda = Agenda::new(plan.clone(), state)?;
        agenda.preview(state).map(|preview| (agenda, preview))
    };
    let (mut agenda, preview) = handle.with(prepare).map_err(|error| match error {
        RunError::OtherMapping { .. } | RunError::WaveOrder { .. } if !stale_meta0.is_empty() => {
            RunError::StaleMeta0 { services: stale_meta0.clone() }
        }
        error => error,
    })?;
    let mut abandoned = [&preview.restored[..], &preview.starting_empty].concat();
    abandoned.sort_unstable();
    handle.with(|state| state.own.abandoned = Some(abandoned));
    let was_stale = !stale_meta0.is_empty();
    confirm(handle, Preview { hanging, stale_meta0, down_meta0, meta0_failure, mark, ..preview })
        .await;
    if !handle.with(|state| state.own.meta0.is_known || state.stop.is_some())
        && meta0::list(handle).await.is_ok()
    {
        agenda = handle.with(prepare)?.0;
    }
    if was_stale {
        checks::check_missing(handle, &plan).await?;
    }
    drop(plan);
    let was_interrupted = running::begin(handle).await?;
    let mut report = batches::carry_out(handle, &agenda).await;
    running::end(handle, &mut report, was_interrupted).await;
    Ok(report)
}

/// The requests that a run sends after its checks, if all goes well.
pub(super) fn steps(plan: Plan, state: &State) -> Option<impl Iterator<Item = Step> + use<>> {
    let agenda = Agenda::new(plan, state).ok()?;
    let namespace = percent_encode(&state.options.namespace);
    let (mapping, down) = (state.own.mapping.clone(), state.services.dead.clone());
    Some(Rehearsal::new(agenda, &state.options, namespace, mapping, down))
}
