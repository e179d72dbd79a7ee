//! Compares a mapping with the files that exist, and repairs the differences.
//!
//! A repair is a [`Job`] that changes no row. A service without its file joins
//! the election, and fetches the base as any slave that is behind. A stray file is removed as the
//! old copy of a move is.
//!
//! A read opens a file, and up to OpenIO 7 it starts an election. So only a repair reads all copies. Before
//! that, one copy of each base with a stray file shows why that file is kept.

use std::collections::BTreeMap;
use std::time::Duration;

use super::checks::{CheckedCluster, check_cluster};
use super::destroyed::are_destroyed;
use super::directory::InMeta0;
use super::outcomes::{record, with_outcomes};
use super::state::{Bases, Handle, State, confirm};
use super::{link, meta0};
use crate::cluster::Base;
use crate::plan::course::{Peers, has_quorum};
use crate::run::database::{Fact, KeptCopies};
use crate::run::engine::{Retry, Task};
use crate::run::job::{Directory, Files, Job, Outcome, Replicas};
use crate::run::report::{Audit, Preview, RunError, RunProgress, RunReport, StuckBase};

impl Audit {
    /// Compares the row of a base with its files.
    fn add(&mut self, base: Base, row: &Peers, files: &Files) {
        let is_seen = row.is_subset(&files.up);
        let row_has_file = !row.is_disjoint(&files.held);
        if !is_seen {
            self.unseen.push(base);
        } else if files.held.is_empty() {
            self.unused.push(base);
        } else if !row_has_file {
            self.stranded.push(base);
        }

        let missing = missing_files(row, files);
        if !missing.is_empty() && !has_quorum(row, |service| files.held.contains(service)) {
            self.endangered.push(base);
        }
        for service in missing {
            self.missing.entry(service).or_default().push(base);
        }
        for service in &files.held - row {
            self.stray.entry(service).or_default().push(base);
        }
    }

    fn sort(&mut self) {
        self.endangered.sort_unstable();
        self.stranded.sort_unstable();
        self.unused.sort_unstable();
        self.unseen.sort_unstable();
        let by_service = [&mut self.missing, &mut self.stray, &mut self.kept_after_restarts];
        for bases in by_service.into_iter().flat_map(BTreeMap::values_mut) {
            bases.sort_unstable();
        }
    }

    /// The bases to repair, each with the services that have a stray file of it.
    fn repairs(&self) -> BTreeMap<Base, Peers> {
        let mut repairs = BTreeMap::new();
        let damaged = self.damaged.iter().map(|stuck| stuck.base);
        for base in self.differing().into_iter().chain(damaged) {
            repairs.insert(base, Peers::new());
        }
        for (service, bases) in &self.stray {
            for &base in bases {
                repairs.entry(base).or_default().insert(service.clone());
            }
        }
        repairs
    }
}

/// The services of a row that answer and lack the file, although another service of the row has it.
fn missing_files(row: &Peers, files: &Files) -> Peers {
    if row.is_disjoint(&files.held) {
        return Peers::new();
    }
    let up = row & &files.up;
    &up - &files.held
}

/// Looks at all bases, shows the result, and repairs them if the caller goes on.
pub(super) async fn audit(handle: &Handle, services: Peers) -> Result<RunReport, RunError> {
    let CheckedCluster { services, preview } = check_cluster(handle, services).await?;
    let mut audit = survey(handle, &services).await?;
    judge_unused(handle, &mut audit).await;
    add_damaged(handle, &mut audit);

    let repairs = audit.repairs();
    let down = handle.with(|state| state.silent().into_iter().collect());
    let changes = repairs.len();
    let mut others = whole_bases(handle, &audit);
    others.retain(|base| !repairs.contains_key(base));
    confirm(handle, Preview { changes, down, audit: Some(audit), ..preview }).await;
    Ok(repair(handle, &repairs, &others).await)
}

/// Decides whether the bases without a file are unused, destroyed, or of unknown state.
async fn judge_unused(handle: &Handle, audit: &mut Audit) {
    let whole = whole_bases(handle, audit);
    match are_destroyed(handle, audit.unused.len(), &whole).await {
        Fact::Known(true) => audit.destroyed = std::mem::take(&mut audit.unused),
        Fact::Known(false) => {}
        Fact::Unknown => audit.unseen.append(&mut audit.unused),
    }
    audit.sort();
}

/// Adds the bases that meta0 records as damaged.
fn add_damaged(handle: &Handle, audit: &mut Audit) {
    for (base, damage) in handle.with(|state| state.own.meta0.damage.clone()) {
        let Some(reason) = damage.hindrance() else { continue };
        audit.damaged.push(StuckBase { base, reason, half_changed: false, restart: Vec::new() });
        audit.unused.retain(|&unused| unused != base);
    }
}

/// Makes the [repairs](Audit::repairs), and then repairs those of the `others` that store wrong peers.
async fn repair(handle: &Handle, repairs: &BTreeMap<Base, Peers>, others: &[Base]) -> RunReport {
    if handle.with(|state| state.lacks_known_mapping()) {
        _ = meta0::list(handle).await;
    }
    if handle.with(|state| state.stop.is_none()) {
        // Each job asks a proxy to confirm its row.
        link::flush(handle).await;
    }
    let mut ended = run_jobs(handle, repairs).await;
    find_other_peers(handle, others).await;
    let other_peers = handle.with(|state| state.report.other_peers.clone());
    let further = other_peers.iter().map(|&base| (base, Peers::new())).collect();
    ended += run_jobs(handle, &further).await;
    handle.with(|state| {
        let done = ended - state.own.jobs.outcomes.len();
        let left = repairs.len() + other_peers.len() - done;
        with_outcomes(RunReport { done, left, ..state.report.clone() }, state)
    })
}

/// Runs a job for each base, with the services that have a stray file of it. Returns the number of
/// jobs that have ended.
async fn run_jobs(handle: &Handle, repairs: &BTreeMap<Base, Peers>) -> usize {
    let bases: Vec<Base> = repairs.keys().copied().collect();
    run_tasks(handle, &bases, |directory, base| {
        let strays = repairs[&base].clone();
        Box::pin(Job::repair(directory, strays))
    })
    .await;
    handle.with(|state| state.progress.done)
}

/// Adds to the report the bases whose copies don't all show the row as their peers. Such a base works
/// until its services restart. A service that the others lack then gets no writes, but serves reads.
async fn find_other_peers(handle: &Handle, bases: &[Base]) {
    run_tasks(handle, bases, |directory, base| {
        Box::pin(async move {
            if !stores_row(&directory).await {
                directory.replicas().handle.with(|state| state.report.other_peers.push(base));
            }
            Some(Outcome::default())
        })
    })
    .await;
    handle.with(|state| state.report.other_peers.sort_unstable());
}

async fn stores_row(directory: &InMeta0) -> bool {
    let row = directory.row();
    // A single replica can't lack a peer, and a read could make it rename the only file.
    if row.len() == 1 {
        return true;
    }
    let replicas = directory.replicas();
    for service in &row {
        let copy = Retry::brief().run(&replicas.handle, || replicas.properties(service)).await;
        // A copy without stored peers uses the row.
        if !copy.is_ok_and(|copy| copy.peers.is_none_or(|peers| peers == row)) {
            return false;
        }
    }
    true
}

/// The bases that were seen with a file on each of their services, and on no other.
fn whole_bases(handle: &Handle, audit: &Audit) -> Vec<Base> {
    let others = [&audit.differing(), &audit.unused, &audit.destroyed, &audit.unseen];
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
async fn run_tasks(
    handle: &Handle,
    bases: &[Base],
    task: impl Fn(InMeta0, Base) -> Task<Option<Outcome>> + Send,
) {
    let total = bases.len();
    handle.with(|state| {
        state.progress = RunProgress { changes: total, parts: total, ..RunProgress::default() };
    });
    let jobs = handle.with(|state| state.options.jobs);
    for &base in bases {
        wait_for_tasks(handle, jobs - 1).await;
        if handle.with(|state| state.stop.is_some()) {
            handle.with(|state| state.report.stopped = true);
            break;
        }
        start_task(handle, base, &task);
    }
    wait_for_tasks(handle, 0).await;
}

fn start_task(
    handle: &Handle,
    base: Base,
    task: impl FnOnce(InMeta0, Base) -> Task<Option<Outcome>>,
) {
    handle.with(|state| {
        state.own.jobs.active.insert(base);
        state.progress.begun += 1;
    });
    handle.start(0, |handle| {
        handle.renew_deadline();
        let task = task(InMeta0::new(&handle, base), base);
        Box::pin(async move { end_task(&handle, base, task.await) })
    });
}

fn end_task(handle: &Handle, base: Base, outcome: Option<Outcome>) {
    handle.with(|state| {
        if outcome.is_some() {
            state.progress.done += 1;
        }
        state.progress.parts_done += 1;
    });
    record(handle, base, outcome);
}

/// Waits until at most this number of tasks is left. Repairs need a mapping that is up to date.
async fn wait_for_tasks(handle: &Handle, most: usize) {
    let are_few = |state: &State| state.own.jobs.active.len() <= most;
    loop {
        handle
            .until_true(|exchange, state| are_few(state) || state.is_list_due(exchange.now))
            .await;
        let is_done = handle.with(|state| are_few(state));
        _ = meta0::refresh(handle).await;
        if is_done {
            return;
        }
    }
}

/// Asks all services for their files. This changes nothing, and starts no election.
async fn survey(handle: &Handle, services: &Peers) -> Result<Audit, RunError> {
    let bases = mapped_bases(handle);
    run_tasks(handle, &bases, |directory, base| {
        let services =
            handle.lock(|exchange, state| services_to_ask(state, services, exchange.now));
        Box::pin(async move { Some(look(directory.replicas(), base, &services).await) })
    })
    .await;
    handle.with(|state| {
        if let Some(message) = state.report.failure.take() {
            return Err(RunError::Proxy { proxy: 0, message });
        }
        let mut audit = std::mem::take(&mut state.own.audit);
        audit.bases = bases.len();
        let skipped = &bases[state.progress.begun..];
        audit.unseen.extend(skipped);
        audit.sort();
        state.own.jobs.outcomes.clear();
        Ok(audit)
    })
}

/// The services that answer, or for which the run still waits.
fn services_to_ask(state: &State, services: &Peers, now: Duration) -> Peers {
    let may_answer = |service: &str| !state.is_silent(service) || state.is_awaited(service, now);
    services.iter().filter(|service| may_answer(service)).cloned().collect()
}

/// Adds one base to the audit.
async fn look(replicas: &Replicas<Bases>, base: Base, services: &Peers) -> Outcome {
    let handle = &replicas.handle;
    let row = handle.with(|state| state.row(base));
    let mut result = replicas.all_files(services).await;
    // A client may be creating the base, so that only some services have it yet.
    let is_settled = result.as_ref().is_ok_and(|files| missing_files(&row, files).is_empty());
    if !is_settled && Retry::brief().again(handle).await {
        result = replicas.all_files(services).await;
    }
    let hindrance = result.as_ref().err().cloned();
    let files = result.unwrap_or_default();
    let kept = kept_after_restarts(replicas, base, &row, &files).await;
    handle.with(|state| {
        state.own.audit.add(base, &row, &files);
        for service in kept {
            state.own.audit.kept_after_restarts.entry(service).or_default().push(base);
        }
    });
    Outcome { hindrance, ..Outcome::default() }
}

/// The services whose stray files the base, or meta0, names as kept after restarts.
async fn kept_after_restarts(
    replicas: &Replicas<Bases>,
    base: Base,
    row: &Peers,
    files: &Files,
) -> Peers {
    let strays = &files.held - row;
    if strays.is_empty() {
        return strays;
    }
    let recorded = replicas.handle.with(|state| state.own.masterless.kept(base));
    let mut kept = KeptCopies::read(recorded).after_restarts;
    for peer in readable_peers(replicas, row, files).await {
        if let Ok(copy) = replicas.properties(&peer).await {
            kept.extend(copy.kept.after_restarts);
            break;
        }
    }
    &kept & &strays
}

/// The services of a row whose copies can be read without harm.
async fn readable_peers(replicas: &Replicas<Bases>, row: &Peers, files: &Files) -> Peers {
    let holders = row & &files.held;
    // A read can make a service rename a damaged file.
    if holders.len() < 2 {
        return Peers::new();
    }
    if replicas.has_local_reads() {
        return holders;
    }
    // A read would start the election, in which the files of another history can replace these.
    let elections = replicas.elections(&holders).await.unwrap_or_default();
    let members =
        elections.into_iter().filter(|(_, election)| election.peers.as_ref() == Some(row));
    let members: Peers = members.map(|(service, _)| service).collect();
    if members == holders && has_quorum(row, |peer| members.contains(peer)) {
        members
    } else {
        Peers::new()
    }
}
