//! What a run has left, and the one table of hints for stuck bases and containers.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use meta0::run::{Hindrance, OldCopies, Retention, RunReport, StuckBase};

use super::stale::GONE_META0;
use crate::text::note::Note;
use crate::text::words::{agree, first_bases, first_names, plural, quoted, quoted_option};

const SLOW_COPY: &str = "raise proxy.outgoing.timeout.common on the proxies (30 s by default, at \
                         most 60), or lower --jobs";

pub(crate) const RENAMED: &str = "check this disk. Keep the files of stuck databases; the other \
                                  databases have got new files from their peers";

pub(crate) const ONLY_FILE: [&str; 2] = [
    "no order of requests avoids this",
    "first run `sqlite3 COPY 'PRAGMA integrity_check'` on a copy of each file, and repair the damaged ones",
];

/// A count reads an index, so it also counts the rows on the damaged pages of a table.
const COUNT_ROWS: &str = "count the rows of each TABLE in the old file and in NEW: `sqlite3 NEW .tables \
                          'SELECT count(*) FROM TABLE'`. If that fails, add NOT INDEXED";

/// The first hint for a database that has no file, or only an empty one.
pub(crate) const FIND_RENAMED: &str = "first search the volumes for these files with the suffix \
    .corrupted: OpenIO renames a damaged file, and most of its data can be saved as \"Damaged files\" of \
    docs/carrying-out.md shows";

/// The help of the option `--repaired`.
pub(crate) const REPAIRED: &str = "Confirm that you have checked or restored the files of the databases that are stuck as damaged";

/// What is stuck. The ways around a service differ.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Stuck {
    Bases,
    Containers,
}

/// A note for each reason why bases are stuck. `down_meta0` are the meta0 services that did not answer.
pub(crate) fn stuck_notes(all: &[StuckBase], down_meta0: &BTreeSet<String>) -> Vec<Note> {
    let mut by_reason = BTreeMap::<_, Vec<_>>::new();
    for stuck in all {
        by_reason.entry(&stuck.reason).or_default().push(stuck.base);
    }
    // Each base can have another reason, so only the 10 most common ones are shown.
    let mut by_reason = Vec::from_iter(by_reason);
    by_reason.sort_by_key(|(_, bases)| Reverse(bases.len()));
    let (shown, rest) = by_reason.split_at(by_reason.len().min(10));
    let notes = shown.iter().map(|(reason, bases)| {
        let text = format!("{} ({})", plural(bases.len(), "base"), first_bases(bases));
        let stuck = all.iter().filter(|stuck| stuck.reason == **reason);
        let restart: BTreeSet<_> = stuck.flat_map(|stuck| stuck.restart.clone()).collect();
        let note = Note::new("stuck", text).because(reason.to_string());
        note.hints(stuck_hints(Stuck::Bases, reason, &restart, down_meta0))
    });
    let more: usize = rest.iter().map(|(_, bases)| bases.len()).sum();
    let text = agree(more, "more base is", "more bases are") + " stuck for other reasons";
    notes
        .chain((more > 0).then(|| Note::with_hint("stuck", text, "--format json lists all")))
        .collect()
}

/// How to remove the cause. `restart` are the services that keep the replicas from electing a master.
pub(crate) fn stuck_hints(
    stuck: Stuck,
    reason: &Hindrance,
    restart: &BTreeSet<String>,
    down_in_directory: &BTreeSet<String>,
) -> Vec<String> {
    if let Hindrance::Down { service } = reason
        && down_in_directory.contains(service)
    {
        return directory_hints(stuck, service);
    }
    let singly = if restart.len() == 1 { "" } else { ", one at a time" };
    let restart = if restart.is_empty() {
        "their services".to_owned()
    } else {
        Vec::from_iter(restart.clone()).join(", ")
    };
    let other_receiver = match stuck {
        Stuck::Bases => "plan these bases onto other services",
        Stuck::Containers => "name another receiver with --to",
    };
    let replace = |service| match stuck {
        Stuck::Bases => format!("make a new plan with {}", quoted_option("--drain", service)),
        Stuck::Containers => {
            format!("first run `meta0 meta2 move {}`", quoted_option("--from", service))
        }
    };
    match reason {
        Hindrance::Down { service } => vec![
            format!("start {service}, and repeat the command"),
            format!("if it is gone for good, {}", replace(service)),
        ],
        Hindrance::DiskHangs { service } => vec![
            format!("repair the disk, restart {service}, and repeat the command"),
            format!("if the disk is lost, kill the service and {}", replace(service)),
        ],
        Hindrance::Meta0Hangs { service } => vec![
            format!("kill {service}, start it anew, and repeat the command"),
            format!(
                "if its host is gone for good, run `openio cluster deregister meta0 {}` instead of \
                 the restart",
                quoted(service)
            ),
        ],
        Hindrance::NoQuorum | Hindrance::NoFile => {
            vec![format!("start {restart}, and repeat the command")]
        }
        Hindrance::NoMaster => vec![format!(
            "restart {restart}{singly}, and repeat the command. A service that has hung can \
             block an election"
        )],
        Hindrance::Refused { service, .. } => vec![format!(
            "free space on the volume of {service}, or correct the error in its log. Then repeat the \
             command"
        )],
        Hindrance::Behind { service } => vec![format!(
            "check the disk of {service} for errors and free space, restart the service, and repeat \
             the command"
        )],
        Hindrance::DiskFails { service, .. } => vec![
            format!("if {service} is being emptied, kill it, and repeat the command"),
            format!("otherwise repair its disk first, or {}", replace(service)),
        ],
        Hindrance::Kept { .. } => vec![
            "save the old files, which may have the only copy of some writes".to_owned(),
            "if the quorum is lost, try to start the peers and repeat the command".to_owned(),
            format!(
                "otherwise {other_receiver}, or add --remove-kept, which destroys the old files"
            ),
        ],
        reason => plain_hints(reason).iter().map(|&hint| hint.to_owned()).collect(),
    }
}

/// The hints for a service that is down, and holds the directory of the stuck databases.
fn directory_hints(stuck: Stuck, service: &str) -> Vec<String> {
    let (kind, replacement) = match stuck {
        Stuck::Bases => ("meta0", GONE_META0.to_owned()),
        Stuck::Containers => {
            let down = quoted_option("--down", service);
            (
                "meta1",
                format!(
                    "if it is gone for good, first repair its bases: plan a rebalance with {down}"
                ),
            )
        }
    };
    vec![format!("start the {kind} service {service}, and repeat the command"), replacement]
}

/// The hints that name no service.
const fn plain_hints(reason: &Hindrance) -> &'static [&'static str] {
    match reason {
        Hindrance::SlowCopy { .. } => &[SLOW_COPY],
        Hindrance::Damaged { .. } => &[
            "clients now use an empty database. Stop its services, and save each FILE and FILE.corrupted",
            "run `sqlite3 FILE.corrupted '.clone NEW'` for each. This can drop readable rows without an error",
            COUNT_ROWS,
            "only if a NEW lacks no row that you need, copy it to FILE on each of these services",
            "then start them, and repeat the command with --repaired",
        ],
        Hindrance::MayBeDamaged { .. } => &[
            "on each service, save a COPY of the FILE, and run `sqlite3 COPY 'PRAGMA integrity_check'`",
            "if one is ok, repeat the command with --repaired",
            "otherwise stop the services, save the files again, and run `sqlite3 COPY '.clone NEW'`",
            COUNT_ROWS,
            "only if NEW has all rows, copy it to FILE on each service. Otherwise keep the files",
            "start the services again. If you have replaced the files, repeat the command with --repaired",
        ],
        Hindrance::Unflushed => &["restart the proxy that was not flushed, and repeat the command"],
        Hindrance::Dead => &["start one of the services, or make a new plan with --dead recreate"],
        Hindrance::Returned => {
            &["`meta0 plan rest` with the present services makes a plan that copies the data"]
        }
        Hindrance::OldAddress { .. } => &["give the service its new address first"],
        Hindrance::NoOldCopy | Hindrance::LastReplica => {
            &["a new plan from the present mapping can move these bases"]
        }
        Hindrance::Foreign => &[
            "wait until the other tool has ended. Then make a new plan, or repeat a command on containers",
        ],
        Hindrance::Unanswered { .. } => &[
            "restart the proxy or the service that hangs, which drops the request. Then repeat the command",
        ],
        Hindrance::Stranded => &[
            "save these files: they may be the only data, and no option removes them",
            "if the directory is out of date, restart its services and repeat the command",
        ],
        Hindrance::SingleReplica | Hindrance::ClientsRunning => {
            &["stop all clients, and repeat the command with --clients-stopped"]
        }
        Hindrance::Undeleted => &[
            "the deletion has failed, or the container was created again, and may list deleted objects",
            "delete what should be gone, and repeat the command",
            "if no client has deleted it, its files were damaged: search the volumes for *.corrupted, which have its data",
        ],
        Hindrance::OtherPeers => {
            &["finish the plan or the move that has begun, and repeat the command"]
        }
        _ => &[
            "the logs of the proxy and of the services have the cause. Correct it, and repeat the command",
        ],
    }
}

/// Notes about old copies that remain, renamed files, and slow copies.
pub(crate) fn leftover_notes(report: &RunReport) -> Vec<Note> {
    let mut by_reason = BTreeMap::<_, (Vec<_>, usize)>::new();
    for OldCopies { service, reason, bases, .. } in &report.old_copies {
        let (services, count) = by_reason.entry(reason).or_default();
        services.push(service);
        *count += bases.len();
    }
    let notes = by_reason.into_iter().map(|(reason, (services, count))| {
        let (why, hint) = match reason {
            Retention::Kept => (
                "such a copy may have data that its base lacks, or be the last backup of a single replica",
                "save these files if you need their data: --remove-kept then destroys them",
            ),
            Retention::PeerDown => (
                "a service that keeps the base is down",
                "repeat the command as soon as the service is up: it then gets the new peers, and \
                 the old copies are removed",
            ),
            _ => (
                "nothing can be removed from a service that is down",
                "if the service returns, the same command removes its old copies",
            ),
        };
        let copies = agree(count, "old copy stays", "old copies stay");
        Note::with_hint("old_copies", format!("{copies} on {}", first_names(services)), hint).because(why)
    });
    let slow = agree(report.slow_copies, "copy", "copies") + " ran into the time-out of the proxy";
    let is_named = report.stuck.iter().any(|it| matches!(it.reason, Hindrance::SlowCopy { .. }));
    let slow = (report.slow_copies > 0 && !is_named)
        .then(|| Note::with_hint("slow_copies", slow, SLOW_COPY));
    let renamed = report.renamed.iter().map(|(service, bases)| {
        let files = plural(bases.len(), "damaged file");
        let text = format!("{service} has renamed {files} to *.corrupted ({})", first_bases(bases));
        Note::with_hint("renamed", text, RENAMED)
    });
    renamed.chain(notes).chain(slow).collect()
}
