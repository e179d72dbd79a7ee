//! Compares a mapping with the files that exist, and repairs the differences.
//!
//! A repair is a [`Job`] that changes no peers. A service without its file joins
//! the election, and fetches the base as any slave that is behind. A stray file is removed as the
//! old copy of a move is.

mod destroyed;

use std::collections::BTreeMap;

use self::destroyed::are_destroyed;
use super::checks::check_cluster;
use super::directory::InMeta0;
use super::outcomes::{record, with_outcomes};
use super::state::{Bases, Handle, confirm};
use super::{link, meta0};
use crate::cluster::Base;
use crate::plan::{Peers, has_quorum};
use crate::run::database::Fact;
use crate::run::engine::{Retry, Task};
use crate::run::job::{Directory, Files, Job, Outcome, Replicas};
use crate::run::report::{Audit, Preview, RunError, RunReport, StuckBase};

impl Audit {
    fn add(&mut self, base: Base, row: &Peers, files: &Files) {
        let (is_seen, is_used) = (row.is_subset(&files.up), !row.is_disjoint(&files.held));
        let missing = if is_used { &(row & &files.up) - &files.held } else { Peers::new() };
        let is_endangered = !missing.is_empty() && !has_quorum(row, |it| files.held.contains(it));
        let lists = [
            (&mut self.endangered, is_endangered),
            (&mut self.stranded, is_seen && !is_used && !files.held.is_empty()),
            (&mut self.unused, is_seen && files.held.is_empty()),
            (&mut self.unseen, !is_seen),
        ];
        lists.into_iter().filter(|(_, is_in)| *is_in).for_each(|(list, _)| list.push(base));
        for (lists, services) in
            [(&mut self.missing, missing), (&mut self.stray, &files.held - row)]
        {
            for service in services {
                lists.entry(service).or_default().push(base);
            }
        }
    }

    fn sort(&mut self) {
        let lists = [&mut self.endangered, &mut self.stranded, &mut self.unused, &mut self.unseen];
        let lists =
            lists.into_iter().chain(self.missing.values_mut().chain(self.stray.values_mut()));
        lists.for_each(|list| list.sort_unstable());
    }
}

/// Looks at all bases, shows the result, and repairs them if the caller goes on.
pub(super) async fn audit(handle: &Handle, services: Peers) -> Result<RunReport, RunError> {
    let (services, checked) = check_cluster(handle, services).await?;
    let mut audit = survey(handle, &services).await?;
    match are_destroyed(handle, audit.unused.len(), &whole_bases(handle, &audit)).await {
        Fact::Known(true) => audit.destroyed = std::mem::take(&mut audit.unused),
        Fact::Known(false) => {}
        Fact::Unknown => audit.unseen.append(&mut audit.unused),
    }
    audit.sort();
    let mut strays: BTreeMap<_, _> =
        audit.differing().into_iter().map(|base| (base, Peers::new())).collect();
    for (service, bases) in &audit.stray {
        for &base in bases {
            strays.entry(base).or_default().insert(service.clone());
        }
    }
    for (base, damage) in handle.with(|state| state.own.meta0.damage.clone()) {
        if let Some(reason) = damage.hindrance() {
            audit.damaged.push(StuckBase {
                base,
                reason,
                half_changed: false,
                restart: Vec::new(),
            });
            audit.unused.retain(|it| *it != base);
            strays.entry(base).or_default();
        }
    }
    let changes = strays.len();
    let down = handle.with(|state| state.silent().into_iter().collect());
    confirm(handle, Preview { changes, down, audit: Some(audit), ..checked }).await;
    if !handle.with(|state| state.own.meta0.is_known || state.stop.is_some()) {
        _ = meta0::list(handle).await;
    }
    if handle.with(|state| state.stop.is_none()) {
        // Each job asks a proxy to confirm its row.
        link::flush(handle).await;
    }
    for_each(handle, strays.keys().copied().collect(), |directory, base| {
        Box::pin(Job::repair(directory, strays[&base].clone()))
    })
    .await;
    Ok(handle.with(|state| {
        let done = state.progress.done - state.own.jobs.outcomes.len();
        with_outcomes(RunReport { done, left: changes - done, ..state.report.clone() }, state)
    }))
}

/// The bases that were seen with a file on each of their services, and on no other.
fn whole_bases(handle: &Handle, audit: &Audit) -> Vec<Base> {
    let others = [&audit.differing(), &audit.unused, &audit.unseen];
    let is_whole = |base: &Base| others.iter().all(|list| list.binary_search(base).is_err());
    mapped_bases(handle).into_iter().filter(is_whole).collect()
}

fn mapped_bases(handle: &Handle) -> Vec<Base> {
    handle.with(|state| {
        let bases = state.own.mapping.digits().bases();
        bases.filter(|&base| state.own.mapping.services_of(base).len() > 0).collect()
    })
}

/// Runs a task for each base, a few at a time, until the run stops.
async fn for_each(
    handle: &Handle,
    bases: Vec<Base>,
    task: impl Fn(InMeta0, Base) -> Task<Option<Outcome>> + Send,
) {
    handle.with(|state| {
        let progress = &mut state.progress;
        (progress.changes, progress.parts) = (bases.len(), bases.len());
        (progress.begun, progress.done, progress.parts_done) = (0, 0, 0);
    });
    for base in bases {
        wait_for_tasks(handle, handle.with(|state| state.options.jobs - 1)).await;
        if handle.with(|state| state.stop.is_some()) {
            handle.with(|state| state.report.stopped = true);
            break;
        }
        handle.with(|state| {
            state.own.jobs.active.insert(base);
            state.progress.begun += 1;
        });
        handle.start(0, |handle| {
            handle.renew_deadline();
            let task = task(InMeta0::new(&handle, base), base);
            Box::pin(async move {
                let outcome = task.await;
                let done = usize::from(outcome.is_some());
                record(&handle, base, outcome);
                handle.with(|state| {
                    state.progress.done += done;
                    state.progress.parts_done += 1;
                });
            })
        });
    }
    wait_for_tasks(handle, 0).await;
}

/// Waits until at most this number of tasks is left. Repairs need a mapping that is up to date.
async fn wait_for_tasks(handle: &Handle, most: usize) {
    loop {
        let is_done = handle.until(|exchange, state| {
            let is_done = state.own.jobs.active.len() <= most;
            (is_done || state.is_list_due(exchange.now)).then_some(is_done)
        });
        let is_done = is_done.await;
        _ = meta0::refresh(handle).await;
        if is_done {
            return;
        }
    }
}

/// Asks all services for their files. This changes nothing, and starts no election.
async fn survey(handle: &Handle, services: &Peers) -> Result<Audit, RunError> {
    let bases = mapped_bases(handle);
    for_each(handle, bases.clone(), |directory, base| {
        let services = handle.lock(|exchange, state| {
            let is_asked =
                |it: &&String| !state.is_silent(it) || state.is_awaited(it, exchange.now);
            services.iter().filter(is_asked).cloned().collect()
        });
        Box::pin(async move { Some(look(directory.replicas(), base, &services).await) })
    })
    .await;
    handle.with(|state| {
        if let Some(message) = state.report.failure.take() {
            return Err(RunError::Proxy { proxy: 0, message });
        }
        let mut audit = std::mem::take(&mut state.own.audit);
        audit.bases = bases.len();
        audit.unseen.extend(&bases[state.progress.begun..]);
        audit.sort();
        state.own.jobs.outcomes.clear();
        Ok(audit)
    })
}

/// Adds one base to the audit.
async fn look(replicas: &Replicas<Bases>, base: Base, services: &Peers) -> Outcome {
    let handle = &replicas.handle;
    let row = handle.with(|state| state.row(base));
    let mut files = replicas.all_files(services).await;
    // A client may be creating the base, so that only some services have it yet.
    let is_settled = |it: &Files| row.is_disjoint(&it.held) || (&row & &it.up).is_subset(&it.held);
    if !files.as_ref().is_ok_and(is_settled) && Retry::brief().again(handle).await {
        files = replicas.all_files(services).await;
    }
    handle
        .with(|state| state.own.audit.add(base, &row, files.as_ref().unwrap_or(&Files::default())));
    Outcome { hindrance: files.err(), ..Outcome::default() }
}
