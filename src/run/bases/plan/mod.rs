//! Carries out a plan: its checks, its preview, and its jobs.

mod agenda;
mod batches;
mod disks;
mod ideal;
mod order;
mod queue;
mod steps;

use self::agenda::Agenda;
use self::steps::Rehearsal;
use super::state::{Handle, State, confirm};
use super::{checks, meta0, running};
use crate::plan::Plan;
use crate::proxy::{Step, percent_encode};
use crate::run::engine::Ending;
use crate::run::report::{Preview, RunError};

/// An agenda, and what it is about to do.
struct Prepared {
    agenda: Agenda,
    preview: Preview,
}

/// The main task of a run with a plan.
pub(super) async fn carry_out(handle: &Handle, plan: Plan) -> Ending {
    let checks::CheckedPlan { preview: checked, mut settings } =
        checks::check(handle, &plan).await?;
    running::check(handle)?;
    let directed = if handle.with(|state| state.options.back) { &plan.inverse() } else { &plan };
    disks::look(handle, directed).await;
    let Prepared { mut agenda, preview } =
        prepare(handle, &plan).map_err(|error| blame_stale(error, &checked.stale_meta0))?;
    let receivers = handle.with(|state| agenda.receivers(&state.own.mapping));
    settings.check_digits(handle, &receivers, plan.digits()).await?;
    settings.check_caches(agenda.services_with_removals())?;
    note_abandoned(handle, &preview);
    confirm(handle, with_checks(preview, checked)).await;

    // The agenda may come from an old mapping.
    if handle.with(|state| state.lacks_known_mapping()) && meta0::list(handle).await.is_ok() {
        agenda = prepare(handle, &plan)?.agenda;
    }
    if !handle.with(|state| state.own.meta0.is_known) {
        // The run has given up or was stopped. Its mark would only wait for meta0 again.
        return Ok(batches::give_up(handle, &agenda).await);
    }
    drop(plan);

    let Some(earlier) = running::begin(handle).await? else {
        return Ok(batches::give_up(handle, &agenda).await);
    };
    let mut report = batches::carry_out(handle, &agenda).await;
    running::end(handle, &mut report, earlier).await;
    Ok(report)
}

/// Fails if the plan doesn't fit the mapping, or another wave has to come first.
fn prepare(handle: &Handle, plan: &Plan) -> Result<Prepared, RunError> {
    handle.with(|state| {
        let agenda = Agenda::new(plan.clone(), state)?;
        agenda.check_wave_order(state)?;
        let preview = agenda.preview(state);
        Ok(Prepared { agenda, preview })
    })
}

/// If meta0 services are stale, a mapping that doesn't fit the plan may only be old.
fn blame_stale(error: RunError, stale: &[String]) -> RunError {
    let is_about_mapping =
        matches!(error, RunError::OtherMapping { .. } | RunError::WaveOrder { .. });
    if is_about_mapping && !stale.is_empty() {
        return RunError::StaleMeta0 { services: stale.to_vec() };
    }
    error
}

/// Records the bases that the preview names as restored or starting empty.
fn note_abandoned(handle: &Handle, preview: &Preview) {
    let mut abandoned = preview.restored.clone();
    abandoned.extend(&preview.starting_empty);
    abandoned.sort_unstable();
    handle.with(|state| state.own.abandoned = Some(abandoned));
}

/// Adds the results of the checks to the preview of an agenda.
fn with_checks(preview: Preview, checked: Preview) -> Preview {
    let Preview { hanging, stale_meta0, down_meta0, meta0_failure, mark, .. } = checked;
    Preview { hanging, stale_meta0, down_meta0, meta0_failure, mark, ..preview }
}

/// The requests that a run sends after its checks, if all goes well.
pub(super) fn steps(plan: Plan, state: &State) -> Option<impl Iterator<Item = Step> + use<>> {
    let agenda = Agenda::new(plan, state).ok()?;
    let namespace = percent_encode(&state.options.namespace);
    let mapping = state.own.mapping.clone();
    let down = state.services.dead.clone();
    let full = state.services.full.clone();
    Some(Rehearsal::new(agenda, &state.options, namespace, mapping, down).with_full(full))
}
