//! Puts the findings of an audit into words.

use std::collections::{BTreeMap, BTreeSet};

use meta0::Base;
use meta0::run::{Audit, Preview, Risk, RunReport};

use crate::live::{FIND_RENAMED, kept_after_restarts_notes, stuck_notes};
use crate::text::note::Note;
use crate::text::words::{agree, escaped, first_bases, first_names, fitting, plural, some_bases};

/// The maximum number of services that get a line of their own.
const LINES: usize = 10;

/// The number of files on all services together.
pub(super) fn file_count(files: &BTreeMap<String, Vec<Base>>) -> usize {
    files.values().map(Vec::len).sum()
}

/// The worst problem, unless the numbers of files show it.
pub(super) fn worst_problem(findings: &[Note], down: &[String]) -> Option<String> {
    let is_counted =
        |note: &&Note| ["missing", "stray", "endangered", "stranded"].contains(&note.about.name());
    let note = findings.iter().find(|note| !is_counted(note))?;
    Some(match note.about.name() {
        "unseen" if !down.is_empty() => {
            let services = agree(down.len(), "service is", "services are");
            format!("{services} down ({})", first_names(down))
        }
        "destroyed" => "bases are destroyed".to_owned(),
        _ => escaped(&fitting(note.sentence(), &note.text)),
    })
}

/// The numbers of files and bases, in one line.
pub(super) fn summary(audit: &Audit, namespace: &str) -> String {
    let empty = match audit.destroyed.len() {
        0 => agree(audit.unused.len(), "base was", "bases were") + " never used",
        bases => agree(bases, "base has", "bases have") + " no file",
    };
    format!(
        "{} and {} in the {} of {}; {empty}",
        plural(file_count(&audit.missing), "missing file"),
        plural(file_count(&audit.stray), "stray file"),
        plural(audit.bases, "base"),
        escaped(namespace),
    )
}

/// The limit of a repair. It compares only the copies of the bases that it repairs.
pub(super) fn versions_note() -> Note {
    Note::new("versions", "a copy that has missed writes stays behind until its base is used")
        .because("an audit compares no versions")
}

/// The bases that a repair has added to those of its preview.
pub(super) fn other_peers_note(report: &RunReport) -> Option<Note> {
    let one = "base had a copy that did not show the services of the mapping as its peers";
    let several = "bases had copies that did not show the services of the mapping as their peers";
    Some(Note::new("other_peers", some_bases(&report.other_peers, one, several)?))
}

pub(super) fn failing_note(preview: &Preview) -> Option<Note> {
    let (risk, text) = preview.risks().into_iter().find(|(risk, _)| *risk == Risk::Failing)?;
    Some(Note::with_hint(
        risk.name(),
        text,
        "repair the disk, or plan with --drain to empty the service",
    ))
}

pub(super) fn destroyed_note(audit: &Audit) -> Option<Note> {
    let bases = some_bases(&audit.destroyed, "base has no file", "bases have no file")?;
    let reason =
        "they are destroyed, since the other bases have too many containers for any to be unused";
    let hint =
        "otherwise restore the files from a backup, before a client creates such a base anew";
    Some(Note::new("destroyed", bases).hints([FIND_RENAMED, hint]).because(reason))
}

/// The problems of bases and their files, the worst first.
pub(super) fn file_findings(audit: &Audit, down: &[String]) -> Vec<Note> {
    let mut notes = Vec::from_iter(destroyed_note(audit));
    for note in stuck_notes(&audit.damaged, &BTreeSet::new()) {
        notes.push(Note { about: "damaged".into(), ..note }.hint("an audit needs --repair too"));
    }
    notes.extend(stranded_note(audit));
    notes.extend(endangered_note(audit));
    notes.extend(service_notes("missing", &audit.missing));
    notes.extend(kept_after_restarts_notes(&audit.kept_after_restarts));
    notes.extend(service_notes("stray", &other_strays(audit)));
    notes.extend(unseen_note(audit, down));
    notes
}

/// The stray files that are not kept after restarts.
fn other_strays(audit: &Audit) -> BTreeMap<String, Vec<Base>> {
    let mut strays = audit.stray.clone();
    for (service, kept) in &audit.kept_after_restarts {
        strays.entry(service.clone()).or_default().retain(|base| kept.binary_search(base).is_err());
    }
    strays.retain(|_, bases| !bases.is_empty());
    strays
}

fn stranded_note(audit: &Audit) -> Option<Note> {
    let one = "base has files only outside the mapping";
    let several = "bases have files only outside the mapping";
    let text = some_bases(&audit.stranded, one, several)?;
    let hint = "save these files: clients don't reach their data. A repair leaves them alone";
    Some(Note::with_hint("stranded", text, hint))
}

fn endangered_note(audit: &Audit) -> Option<Note> {
    let one = "base has files on no majority of its services";
    let several = "bases have files on no majority of their services";
    let text = some_bases(&audit.endangered, one, several)?;
    Some(Note::with_hint("endangered", text, "repair them while all their services are up"))
}

/// A note for each service that has files of a `kind`: missing or stray.
fn service_notes(kind: &'static str, files: &BTreeMap<String, Vec<Base>>) -> Vec<Note> {
    let mut notes = Vec::new();
    for (service, bases) in files.iter().take(LINES) {
        let count = plural(bases.len(), format!("{kind} file"));
        let text = format!("{} has {count} ({})", escaped(service), first_bases(bases));
        notes.push(Note::new(kind, text));
    }
    if files.len() > LINES {
        let have = agree(files.len() - LINES, "more service has", "more services have");
        let text = format!("{have} {kind} files");
        notes.push(Note::with_hint(kind, text, "--format json lists all"));
    }
    notes
}

pub(super) fn unseen_note(audit: &Audit, down: &[String]) -> Option<Note> {
    let one = "base was not seen on all its services";
    let several = "bases were not seen on all their services";
    let text = some_bases(&audit.unseen, one, several)?;
    let cause = match down {
        [] => "some requests failed".to_owned(),
        down => format!("{} did not answer", first_names(down)),
    };
    let hint = format!("{cause}: repeat the audit when all services are up");
    Some(Note::with_hint("unseen", text, hint))
}
