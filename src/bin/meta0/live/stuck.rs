//! What a run has left, and the one table of hints for stuck bases and containers.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;

use meta0::Base;
use meta0::run::{Hindrance, NewerTable, Retention, RunReport, StuckBase};

use super::stale::GONE_META0;
use crate::text::note::Note;
use crate::text::words::{agree, first_bases, first_names, if_any, plural, quoted, quoted_option};

/// The maximum number of reasons that get a note. Each base can have another reason.
const SHOWN_REASONS: usize = 10;

const SLOW_COPY: &str = "raise proxy.outgoing.timeout.common on the proxies (30 s by default, at \
                         most 60), or lower --jobs";

const IN_LOGS: &str =
    "the logs of the proxy and of the services have the cause. Correct it, and repeat the command";

pub(crate) const RENAMED: &str = "check this disk. Keep the files of stuck databases, and old \
    copies that may have unique writes. The other files were replaced by those of their peers";

/// How to copy the only file of a database, which a run can't check.
const ONLY_FILE: [&str; 2] = [
    "save a COPY of each such FILE, and run `sqlite3 COPY 'PRAGMA integrity_check'`. Repair a damaged \
     one as \"Damaged files\" of docs/recovery.md shows",
    "only if each file is ok, add --restore to the command",
];

/// The hints for such databases before a run, which may have the option already.
pub(crate) fn only_file_hints(has_restore: bool) -> Vec<&'static str> {
    let [check, restore] = ONLY_FILE;
    if has_restore { vec![check] } else { vec![check, restore] }
}

/// A count reads an index, so it also counts the rows on the damaged pages of a table. The table
/// `admin` has properties of the run, in which whole files differ.
const COUNT_ROWS: &str = "count the rows of each TABLE except admin, in the old file and in NEW: \
    `sqlite3 NEW .tables 'SELECT count(*) FROM TABLE'`. If that fails, add NOT INDEXED";

const DAMAGED: &[&str] = &[
    "clients now use an empty database. Stop its services, and save each FILE and FILE.corrupted",
    "run `sqlite3 FILE.corrupted '.clone NEW'` for each. This can drop readable rows without an \
     error",
    COUNT_ROWS,
    "only if a NEW lacks no row that you need, copy it to FILE on each of these services",
    "then start them, and repeat the command with --repaired",
];

/// A repeat checks only the files of services that are up, and renames each that is damaged. A
/// service that returns is behind, so a damaged file replaces its own.
const MAY_BE_DAMAGED: &[&str] = &[
    "stop the clients if you can: a request that meets the damage can empty the database",
    "save the FILE of each service that is down, and leave this service down",
    "on each service that is up, save a COPY of the FILE, and run `sqlite3 COPY 'PRAGMA \
     integrity_check'`. An empty file is ok too, so check that it has its rows",
    "only if a service that has stayed up has a file that is ok and has its rows, repeat the \
     command with --repaired",
    "otherwise stop these services, save the files again, and run `sqlite3 COPY '.clone NEW'`. If \
     FILE is missing or empty, take FILE.corrupted",
    "an intact file of a service that is down can serve as NEW, without the writes that it has missed",
    COUNT_ROWS,
    "only if NEW lacks no row that you need, copy it to FILE on each service that you stopped. \
     Otherwise keep the files",
    "start these services again. If you have replaced the files, repeat the command with --repaired",
];

/// The first hint for a database that has no file, or only an empty one.
pub(crate) const FIND_RENAMED: &str = "first search the volumes for these files with the suffix \
    .corrupted: OpenIO renames a damaged file, and most of its data can be saved as \"Damaged \
    files\" of docs/recovery.md shows";

/// The help of the option `--repaired`.
pub(crate) const REPAIRED: &str = "Confirm that each database that is stuck as damaged has an intact \
    file on a service that has stayed up. The file of a service that is down doesn't count: OpenIO would \
    rename the others, and leave the database empty. That file becomes a kept copy";

/// How a database gets the data of a newer old copy. That copy stores its former peers, which must
/// not be elected again.
pub(crate) const GET_DATA_BACK: [&str; 6] = [
    "the next steps restore the old file, and clients then lose all writes since the old service \
     left. To keep these writes instead, only save the old file",
    "to get the data back, copy the old file to NEW. Go on only if `sqlite3 NEW 'PRAGMA \
     integrity_check'` says ok",
    "stop the present services of the database, and save each FILE: only these have the later \
     writes",
    "give NEW the present peers: `sqlite3 NEW \"ATTACH 'FILE' AS live\" \"REPLACE INTO admin SELECT \
     * FROM live.admin WHERE k IN ('sys.peers','sys.meta0.kept')\"`",
    "copy NEW to FILE on each of these services, and start them",
    "when you need no kept copy any more, repeat the command with --remove-kept",
];

/// How to find out whether a kept copy, or a slave, has a write that the master lacks.
pub(crate) const COMPARE_KEPT: &str = "compare all files of these databases, and give each master what it lacks, as \
    \"Compare the files\" of docs/recovery.md shows";

/// What follows that comparison.
pub(crate) const RELEASE_KEPT: &str = "only then add --remove-kept, which makes the slaves fetch from the master, and \
    destroys the old files";

/// The hint for a plan whose receivers lack space by now.
pub(crate) const PLAN_AGAIN: &str =
    "make a new plan, which takes the disks and the rules as they are now";

/// How to save kept copies.
pub(crate) const SAVE_KEPT: &str = "to save these files, stop their service, and copy its volume";

/// Why old copies are kept after restarts.
pub(crate) const WHY_KEPT_AFTER_RESTARTS: &str = "the master and another peer seem to have been away during the \
    move. A peer can then lack a write although it has the right version, so the master may lack it too";

/// Why old copies are kept.
pub(crate) const WHY_KEPT: &str =
    "such a copy may have data that its database lacks, or be the last backup of a single replica";

/// The evidence that an old copy is newer than its master.
pub(crate) fn newer_text(database: impl Display, newer: &NewerTable) -> String {
    let NewerTable { table, version, master_version, .. } = newer;
    format!(
        "the table {table} of {database} has version {version} in the old file, and \
         {master_version} on the master"
    )
}

/// The end of a report's first line, if old copies are newer than their bases.
pub(crate) fn newer_clause(report: &RunReport) -> String {
    let bases: BTreeSet<_> = report.newer_copies.values().flat_map(BTreeMap::keys).collect();
    if_any(bases.len(), |count| format!("; {} may have lost writes", plural(count, "base")))
}

/// What is stuck. The ways around a service differ.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Stuck {
    Bases,
    Containers,
}

impl Stuck {
    /// How to do without a service that is lost.
    fn replace_service(self, service: &str) -> String {
        match self {
            Self::Bases => format!("make a new plan with {}", quoted_option("--drain", service)),
            Self::Containers => {
                format!(
                    "first empty it with `meta0 meta2 move {}`",
                    quoted_option("--from", service)
                )
            }
        }
    }

    /// How to send the databases to another receiver.
    const fn change_receiver(self) -> &'static str {
        match self {
            Self::Bases => "plan these bases onto other services",
            Self::Containers => "name another receiver with --to",
        }
    }
}

/// The bases that are stuck for the same reason.
#[derive(Default)]
struct StuckGroup {
    bases: Vec<Base>,
    /// The services to start or restart.
    restart: BTreeSet<String>,
}

/// A note for each of the most common reasons why bases are stuck. `down_meta0` are the meta0
/// services that did not answer.
pub(crate) fn stuck_notes(all: &[StuckBase], down_meta0: &BTreeSet<String>) -> Vec<Note> {
    let mut by_reason = BTreeMap::<_, StuckGroup>::new();
    for stuck in all {
        let group = by_reason.entry(&stuck.reason).or_default();
        group.bases.push(stuck.base);
        group.restart.extend(stuck.restart.iter().cloned());
    }
    let mut groups = Vec::from_iter(by_reason);
    groups.sort_by_key(|(_, group)| Reverse(group.bases.len()));
    let (shown, hidden) = groups.split_at(groups.len().min(SHOWN_REASONS));

    let mut notes = Vec::new();
    for (reason, StuckGroup { bases, restart }) in shown {
        let text = format!("{} ({})", plural(bases.len(), "base"), first_bases(bases));
        let hints = stuck_hints(Stuck::Bases, reason, restart, down_meta0);
        notes.push(Note::new("stuck", text).because(reason.to_string()).hints(hints));
    }
    let hidden_count: usize = hidden.iter().map(|(_, group)| group.bases.len()).sum();
    if hidden_count > 0 {
        let subject = agree(hidden_count, "more base is", "more bases are");
        let text = format!("{subject} stuck for other reasons");
        notes.push(Note::with_hint("stuck", text, "--format json lists all"));
    }
    notes
}

/// How to remove the cause. `restart` are the services to start or restart.
pub(crate) fn stuck_hints(
    stuck: Stuck,
    reason: &Hindrance,
    restart: &BTreeSet<String>,
    down_in_directory: &BTreeSet<String>,
) -> Vec<String> {
    match reason {
        Hindrance::Down { service } if down_in_directory.contains(service) => {
            directory_hints(stuck, service)
        }
        Hindrance::Down { service } => vec![
            format!("start {service}, and repeat the command"),
            format!("if it is gone for good, {}", stuck.replace_service(service)),
        ],
        Hindrance::DiskHangs { service } => vec![
            format!("repair the disk, restart {service}, and repeat the command"),
            format!("if the disk is lost, kill the service and {}", stuck.replace_service(service)),
        ],
        Hindrance::Meta0Hangs { service } => vec![
            format!("kill {service}, start it anew, and repeat the command"),
            format!(
                "if its host is gone for good, make any conscience agent stop watching it, and run \
                 `openio cluster deregister meta0 {}` instead of the restart",
                quoted(service)
            ),
        ],
        Hindrance::OwnProxy { service } => vec![
            format!("start the proxy in the sds.conf of {service}, and repeat the command"),
            format!("if that proxy is gone for good, name another one there, and restart {service}"),
        ],
        Hindrance::NoQuorum | Hindrance::NoFile => {
            vec![format!("start {}, and repeat the command", service_list(restart))]
        }
        Hindrance::Unrestored => vec![
            format!("start {}, and repeat the command", service_list(restart)),
            "only if they are gone for good, run `sqlite3 COPY 'PRAGMA integrity_check'` on a copy of each \
                remaining file, and repeat the command with --restore. Clients then lose the writes that \
                these files lack".to_owned(),
        ],
        // Only the plan that has dropped a master knows this service.
        Hindrance::NoMaster if stuck == Stuck::Bases => vec![
            no_master_hint(restart),
            "if the run of an earlier plan was killed, run that plan with --settle instead of the restarts".to_owned(),
        ],
        Hindrance::NoMaster => vec![no_master_hint(restart)],
        Hindrance::Refused { service, .. } => vec![format!(
            "free space on the volume of {service}, or correct the error in its log. Then restart this \
             service, and repeat the command"
        )],
        Hindrance::Behind { service } => vec![format!(
            "check the disk of {service} for errors and free space, restart the service, and \
             repeat the command"
        )],
        Hindrance::DiskFails { service, .. } => vec![
            format!("if {service} is being emptied, kill it, and repeat the command"),
            format!("otherwise repair its disk first, or {}", stuck.replace_service(service)),
        ],
        Hindrance::ResolverCache { service } => vec![format!(
            "set resolver.cache.enabled=off in the sds.conf of {service}, restart this service, and \
             repeat the command"
        )],
        Hindrance::Failed { .. } if !restart.is_empty() => vec![
            format!(
                "if the disk was full, free space, restart {}, and repeat the command. Until a restart, a \
                 service can't read the empty files that failed copies have left",
                service_list(restart)
            ),
            IN_LOGS.to_owned(),
        ],
        Hindrance::Kept { .. } => kept_hints(stuck),
        reason => plain_hints(reason).iter().map(|&hint| hint.to_owned()).collect(),
    }
}

/// The services to start or restart, in a sentence.
fn service_list(restart: &BTreeSet<String>) -> String {
    if restart.is_empty() {
        return "their services".to_owned();
    }
    let names: Vec<_> = restart.iter().map(String::as_str).collect();
    names.join(", ")
}

fn no_master_hint(restart: &BTreeSet<String>) -> String {
    let services = service_list(restart);
    let pace = if restart.len() == 1 { "" } else { ", one at a time" };
    format!(
        "restart {services}{pace}, and repeat the command. A service that has hung can block an \
         election"
    )
}

fn kept_hints(stuck: Stuck) -> Vec<String> {
    let change_receiver = stuck.change_receiver();
    vec![
        "save the old files, which may have the only copy of some writes: stop their service, and copy \
         its volume".to_owned(),
        COMPARE_KEPT.to_owned(),
        "if the quorum is lost, try to start the peers and repeat the command".to_owned(),
        format!(
            "otherwise {change_receiver}, or add --remove-kept, which destroys the kept copies of \
             all databases of the run"
        ),
    ]
}

/// The hints for a service that is down, and holds the directory of the stuck databases.
fn directory_hints(stuck: Stuck, service: &str) -> Vec<String> {
    let start = |kind| format!("start the {kind} service {service}, and repeat the command");
    match stuck {
        Stuck::Bases => vec![start("meta0"), GONE_META0.to_owned()],
        Stuck::Containers => {
            let down = quoted_option("--down", service);
            let repair = format!(
                "if it is gone for good, first repair its bases: plan a rebalance with {down}"
            );
            vec![start("meta1"), repair]
        }
    }
}

/// The hints that name no service.
const fn plain_hints(reason: &Hindrance) -> &'static [&'static str] {
    match reason {
        Hindrance::SlowCopy { .. } => &[SLOW_COPY],
        Hindrance::FullDisk { .. } => {
            &[PLAN_AGAIN, "or free space on this disk, and repeat the command"]
        }
        Hindrance::Damaged { .. } => DAMAGED,
        Hindrance::Destroyed => &[
            FIND_RENAMED,
            "otherwise restore the files from a backup, and repeat the command",
            "to give their data up, repeat the command with --repaired. No audit then reports these bases",
        ],
        Hindrance::MayBeDamaged { .. } => MAY_BE_DAMAGED,
        Hindrance::Unflushed => &["restart the proxy that was not flushed, and repeat the command"],
        Hindrance::Dead => &["start one of the services, or make a new plan with --dead recreate"],
        Hindrance::Returned => {
            &["`meta0 plan rest` with the present services makes a plan that copies the data"]
        }
        Hindrance::OldAddress { .. } => &["give the service its new address first"],
        Hindrance::NoOldCopy | Hindrance::LastReplica => {
            &["a new plan from the present mapping can move these bases"]
        }
        Hindrance::Foreign => {
            &["wait until the other tool has ended. Then make a new plan, or repeat a command on \
             containers"]
        }
        Hindrance::Unanswered { .. } => &[
            "restart the proxy or the service that hangs, which drops the request. Then repeat the \
             command",
        ],
        Hindrance::Stranded => &[
            "save these files: they may be the only data, and no option removes them",
            "if the directory is out of date, restart its services and repeat the command",
        ],
        Hindrance::OnlyFile { .. } => &ONLY_FILE,
        Hindrance::SingleReplica => &[
            ONLY_FILE[0],
            "only if each file is ok, stop all clients, and repeat the command with --clients-stopped --restore",
        ],
        Hindrance::ClientsRunning => {
            &["stop all clients, and repeat the command with --clients-stopped"]
        }
        Hindrance::Undeleted => &[
            "the deletion has failed, or the container was created again, and may list deleted \
             objects",
            "delete what should be gone, and repeat the command",
            "if no client has deleted it, its files were damaged: search the volumes for \
             *.corrupted, which have its data",
        ],
        Hindrance::OtherPeers => {
            &["finish the plan or the move that has begun, and repeat the command"]
        }
        _ => &[IN_LOGS],
    }
}

/// Notes about old copies that remain, renamed files, and slow copies.
pub(crate) fn leftover_notes(report: &RunReport) -> Vec<Note> {
    let mut notes = Vec::new();
    for (service, by_base) in &report.newer_copies {
        notes.extend(newer_note(service, by_base));
    }
    notes.extend(kept_after_restarts_notes(&report.kept_after_restarts).map(Note::warning));
    for (service, bases) in &report.renamed {
        let files = plural(bases.len(), "damaged file");
        let text = format!("{service} has renamed {files} to *.corrupted ({})", first_bases(bases));
        notes.push(Note::with_hint("renamed", text, RENAMED));
    }

    let mut by_reason = BTreeMap::<_, Vec<_>>::new();
    for copies in &report.old_copies {
        // Those that are kept after restarts have their note already.
        let named = report
            .kept_after_restarts
            .get(&copies.service)
            .filter(|_| copies.reason == Retention::Kept);
        let count = count_others(&copies.bases, named);
        if count > 0 {
            by_reason.entry(copies.reason).or_default().push((&copies.service, count));
        }
    }
    for (reason, counts) in by_reason {
        notes.push(old_copies_note(reason, &counts));
    }

    // A base that is stuck for a slow copy has the same hint already.
    let is_reported =
        report.stuck.iter().any(|stuck| matches!(stuck.reason, Hindrance::SlowCopy { .. }));
    if report.slow_copies > 0 && !is_reported {
        let copies = agree(report.slow_copies, "copy", "copies");
        let text = format!("{copies} ran into the time-out of the proxy");
        notes.push(Note::with_hint("slow_copies", text, SLOW_COPY));
    }
    notes
}

/// The number of `bases` that are not among the ascending `named` ones.
fn count_others(bases: &[Base], named: Option<&Vec<Base>>) -> usize {
    bases.iter().filter(|base| named.is_none_or(|named| named.binary_search(base).is_err())).count()
}

/// A note for each service that keeps old files after restarts.
pub(crate) fn kept_after_restarts_notes(
    kept: &BTreeMap<String, Vec<Base>>,
) -> impl Iterator<Item = Note> {
    kept.iter().map(|(service, bases)| {
        let files = plural(bases.len(), "old file");
        let text = format!("{service} keeps {files} after restarts ({})", first_bases(bases));
        let note = Note::new("kept_after_restarts", text).because(WHY_KEPT_AFTER_RESTARTS);
        note.hints([COMPARE_KEPT, RELEASE_KEPT])
    })
}

/// The note about the old copies of one service that are newer than their bases.
fn newer_note(service: &str, by_base: &BTreeMap<Base, NewerTable>) -> Option<Note> {
    let (first, table) = by_base.first_key_value()?;
    let bases: Vec<Base> = by_base.keys().copied().collect();
    let files = agree(
        bases.len(),
        "old file that is newer than its base",
        "old files that are newer than their bases",
    );
    let text = format!("{service} keeps {files} ({})", first_bases(&bases));
    let others = if_any(bases.len() - 1, |_| "; --format json lists all".to_owned());
    let reason = newer_text(first.first_prefix(), table) + &others;
    Some(Note::new("newer_copies", text).because(reason).hints(GET_DATA_BACK).problem())
}

/// The note about all old copies that stay for one reason. `counts` has their number on each service.
fn old_copies_note(reason: Retention, counts: &[(&String, usize)]) -> Note {
    let count: usize = counts.iter().map(|(_, count)| count).sum();
    let subject = agree(count, "old copy stays", "old copies stay");
    let services = first_names(counts.iter().map(|(service, _)| *service));
    let note = Note::new("old_copies", format!("{subject} on {services}"));
    match reason {
        Retention::Kept => note.because(WHY_KEPT).hints([
            SAVE_KEPT,
            COMPARE_KEPT,
            "when you need none of their data, repeat the command with --remove-kept, which destroys them",
        ]),
        Retention::PeerDown => note.because("a service that keeps the base is down").hint(
            "repeat the command as soon as the service is up: it then gets the new peers, and the \
             old copies are removed",
        ),
        _ => note
            .because("nothing can be removed from a service that is down")
            .hint(
                "if the service returns, `meta0 audit --repair` removes its old copies, and the \
                 stray files of other services",
            ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_file_of_a_service_that_is_up_allows_the_repeat() {
        let reason = Hindrance::MayBeDamaged { service: "a:1".to_owned() };
        let hints = stuck_hints(Stuck::Bases, &reason, &BTreeSet::new(), &BTreeSet::new());
        let first_repeat = hints.iter().find(|hint| hint.contains("--repaired")).unwrap();
        assert!(first_repeat.contains("a service that has stayed up"), "{first_repeat}");
        assert!(hints.iter().any(|hint| hint.contains("a service that is down")));
    }
}
