//! Stores, renews and removes the mark of a run.
//!
//! Each run stores its mark under a key of its own, and then reads all marks from the master of meta0.
//! Of two runs, the one that stores later sees the other, however long their requests take. If both see
//! each other, neither begins.

use std::collections::BTreeMap;

use super::meta0;
use super::state::{Handle, Meta0};
use crate::run::engine::{Retry, persist};
use crate::run::mark::RunMark;
use crate::run::report::{Hindrance, RunError, RunReport};
use crate::run::times::MARK_RENEWAL;

/// What the mark in meta0 has shown of earlier runs of this plan.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum EarlierRun {
    NoTrace,
    Interrupted,
}

/// The mark of this run, with the present time.
fn own_mark(handle: &Handle) -> Option<RunMark> {
    let mark = handle.with(|state| state.options.mark.clone())?;
    Some(RunMark { time: mark.time.saturating_add(handle.now().as_secs()), ..mark })
}

/// The marks that meta0 has shown last, by property.
fn shown_marks(handle: &Handle) -> BTreeMap<String, RunMark> {
    handle.with(|state| state.own.meta0.marks.clone())
}

/// Fails if meta0 has shown the mark of another run that is under way.
pub(super) fn check(handle: &Handle) -> Result<(), RunError> {
    let Some(own) = own_mark(handle) else { return Ok(()) };
    let is_rival = |mark: &RunMark| mark.is_running(own.time) && !mark.is_same_plan(&own);
    match shown_marks(handle).into_values().find(is_rival) {
        Some(mark) => Err(RunError::Running { mark }),
        None => Ok(()),
    }
}

/// Stores the mark, and fails if another run has begun since the checks. If that is unknown, the run gives
/// up, and the result is `None`.
pub(super) async fn begin(handle: &Handle) -> Result<Option<EarlierRun>, RunError> {
    let Some(own) = own_mark(handle) else { return Ok(Some(EarlierRun::NoTrace)) };
    let is_interrupted = shown_marks(handle).values().any(|mark| mark.is_same_plan(&own));
    let earlier = if is_interrupted { EarlierRun::Interrupted } else { EarlierRun::NoTrace };

    let is_stored = persist(handle, || meta0::store(handle, property(&own, Some(&own)))).await;
    let is_alone = check(handle);
    if is_stored.is_err() || is_alone.is_err() {
        let ended = RunMark { has_ended: true, ..own.clone() };
        _ = meta0::store(handle, property(&own, is_interrupted.then_some(&ended))).await;
    }
    is_alone?;
    if let Err(failure) = is_stored {
        let reason = format!("its mark was not stored in meta0: {failure}");
        handle.lock(|exchange, state| state.give_up(reason, exchange.now));
        return Ok(None);
    }

    let renewal = handle.now().saturating_add(MARK_RENEWAL);
    handle.with(|state| state.own.meta0.renew_mark_at = renewal);
    // The other marks are those of runs that have ended. If they stay, the next run removes them.
    let others = shown_marks(handle).into_keys().filter(|key| *key != own.key());
    let removals: BTreeMap<_, _> = others.map(|key| (key, String::new())).collect();
    if !removals.is_empty() {
        _ = store(handle, removals).await;
    }
    Ok(Some(earlier))
}

/// Stores the mark again, if that is due and the run has not given up on meta0. Gives up if another run has
/// begun, which happens if this one was suspended until its mark expired.
pub(super) async fn renew(handle: &Handle) {
    let now = handle.now();
    let is_due =
        |meta0: &Meta0| now >= meta0.renew_mark_at && meta0.is_known && meta0.rival.is_none();
    if !handle.with(|state| is_due(&state.own.meta0)) {
        return;
    }
    let Some(own) = own_mark(handle) else { return };
    handle.with(|state| state.own.meta0.renew_mark_at = now.saturating_add(MARK_RENEWAL));
    _ = store(handle, property(&own, Some(&own))).await;

    // The clock of this run can have stood still meanwhile.
    let is_rival =
        |mark: &RunMark| mark.is_running(own.time.max(mark.time)) && !mark.is_same_plan(&own);
    let Some(rival) = shown_marks(handle).into_values().find(is_rival) else { return };
    handle.lock(|exchange, state| {
        state.give_up(format!("another run has begun meanwhile: {rival}"), exchange.now);
        state.own.meta0.rival = Some(rival);
    });
    // Otherwise the other run would give up too.
    _ = store(handle, property(&own, Some(&RunMark { has_ended: true, ..own.clone() }))).await;
}

/// Removes the mark, or changes it to say that the run was interrupted.
pub(super) async fn end(handle: &Handle, report: &mut RunReport, earlier: EarlierRun) {
    let Some(own) = own_mark(handle) else { return };
    let ended = RunMark { has_ended: true, ..own.clone() };
    let mark = may_leave_half_changed(handle, report, earlier).then_some(&ended);
    if let Err(failure) = store(handle, property(&own, mark)).await
        && report.is_complete()
    {
        report.failure = Some(format!("its mark stays in meta0: {failure}"));
    }
}

/// Whether bases may be half changed after this run.
fn may_leave_half_changed(handle: &Handle, report: &RunReport, earlier: EarlierRun) -> bool {
    if report.failure.is_some() || report.stuck.iter().any(|stuck| stuck.half_changed) {
        return true;
    }
    let has_seen_all = !report.stopped && handle.with(|state| state.options.wave.is_none());
    earlier == EarlierRun::Interrupted && !has_seen_all
}

/// The property of the run that has the mark `own`. Without a `mark` to store, it is removed.
fn property(own: &RunMark, mark: Option<&RunMark>) -> BTreeMap<String, String> {
    let text = mark.and_then(|mark| serde_json::to_string(mark).ok());
    [(own.key(), text.unwrap_or_default())].into()
}

async fn store(handle: &Handle, properties: BTreeMap<String, String>) -> Result<(), Hindrance> {
    let attempt = || meta0::store(handle, properties.clone());
    if !handle.with(|state| state.own.meta0.is_known) {
        // Each attempt can take 20 s, and meta0 has had its time.
        return attempt().await;
    }
    Retry::brief().run(handle, attempt).await
}
