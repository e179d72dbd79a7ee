//! Counts what becomes of the containers, and prints the report. Its memory doesn't grow with them.

use std::collections::BTreeMap;
use std::io::{self, BufWriter, Seek, Write};
use std::mem;
use std::time::Instant;

use meta0::meta2::{ContainerOutcome, ContainerOutcome as Outcome, Handled, Workload};
use meta0::run::RunReport;
use serde::Serialize;
use tempfile::SpooledTempFile;

use super::groups::Groups;
use super::{Checked, CommonArgs, refusal};
use crate::args::Format;
use crate::commands::meta2::volume::{CORRUPTED, Volume};
use crate::failure::Failure;
use crate::input::containers::to_line;
use crate::live::running::{down_proxies_note, unflushed_notes};
use crate::live::{Namespace, rounded};
use crate::output::{is_quiet, print_text, print_with};
use crate::report::{self, Report, Verdict};
use crate::system::signals::interrupt;
use crate::text::note::Note;
use crate::text::words::{agree, escaped, first_names, grouped, if_any, quoted_option};

/// The number of bytes of a report that stay in memory.
const IN_MEMORY: usize = 1 << 20;

/// The maximum number of unlisted services that get a note.
const UNLISTED: usize = 10;

/// The outcomes in which a container has reached its goal: the name in the JSON, and the words in
/// the first line of the report.
const GOOD_OUTCOMES: [(&str, &str); 7] = [
    ("moved", "moved"),
    ("rebuilt", "rebuilt"),
    ("indexed", "indexed"),
    ("intact", "intact"),
    ("cleared", "with an old file removed"),
    ("elsewhere", "not on the service"),
    ("deleted", "deleted by clients"),
];

/// The keys of the JSON report that all commands have.
#[derive(Default, Serialize)]
struct Counts {
    namespace: String,
    dry_run: bool,
    done: usize,
    left: usize,
    stopped: bool,
    failure: Option<String>,
    /// The number of containers with each outcome.
    outcomes: BTreeMap<String, usize>,
    skipped_indexes: BTreeMap<String, String>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    unlisted: BTreeMap<String, usize>,
}

/// An entry of `containers` in the JSON report.
#[derive(Serialize)]
struct ContainerJson<'a> {
    #[serde(flatten)]
    handled: &'a Handled,
    #[serde(skip_serializing_if = "Option::is_none")]
    volume: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    path: Option<String>,
}

/// The results of the runs of one command.
pub(super) struct Tally<'a> {
    command: &'static str,
    args: &'a CommonArgs,
    namespace: &'a Namespace,
    start: Instant,
    /// The time from which --for counts.
    limit_start: Instant,
    counts: Counts,
    /// The containers of the present run that are left, and don't count.
    uncounted: usize,
    /// Whether any container was on the service.
    has_containers: bool,
    groups: Groups,
    /// The notes that were shown before the run.
    risks: Vec<Note>,
    /// The problems that belong to no group of containers.
    other_problems: Vec<Note>,
    /// The last notes of the report.
    advice: Vec<Note>,
    /// The end of the report: the JSON of each container after a comma, or a line for each stray
    /// file.
    spool: BufWriter<SpooledTempFile>,
}

impl<'a> Tally<'a> {
    pub(super) fn new(
        command: &'static str,
        args: &'a CommonArgs,
        namespace: &'a Namespace,
        risks: Vec<Note>,
    ) -> Self {
        Self {
            command,
            args,
            namespace,
            start: Instant::now(),
            limit_start: Instant::now(),
            counts: Counts {
                namespace: namespace.name.clone(),
                dry_run: args.dry_run,
                ..Counts::default()
            },
            uncounted: 0,
            has_containers: false,
            groups: Groups::new(namespace),
            risks,
            other_problems: Vec::new(),
            advice: Vec::new(),
            spool: BufWriter::new(tempfile::spooled_tempfile(IN_MEMORY)),
        }
    }

    pub(super) const fn count_limit_from(&mut self, start: Instant) {
        self.limit_start = start;
    }

    pub(super) fn add_advice(&mut self, notes: impl IntoIterator<Item = Note>) {
        self.advice.extend(notes);
    }

    pub(super) fn add_problems(&mut self, problems: impl IntoIterator<Item = Note>) {
        self.other_problems.extend(problems);
    }

    /// Carries out a run, unless an earlier run was stopped. `volume` has its containers.
    pub(super) fn carry_out(
        &mut self,
        checked: Checked,
        volume: Option<&Volume>,
    ) -> Result<(), Failure> {
        let Checked { mut driver, workload, list_error } = checked;
        if self.counts.stopped {
            self.counts.left += workload.total;
            return Ok(());
        }

        let limit = self.args.limit.map(|limit| limit.saturating_sub(self.limit_start.elapsed()));
        let mut write_error = None;
        let report = driver.carry_out(limit, |handled| {
            if let Err(error) = self.add(handled, volume) {
                write_error.get_or_insert(error);
            }
            // The run goes on only while its results can be printed.
            write_error.is_none()
        });
        let report = report.map_err(|error| refusal(&error, &driver.run, self.namespace))?;

        self.groups.index_faults.extend(driver.run.index_faults());
        self.add_report(report, &workload);
        // Only the first failure is reported.
        let read_error =
            list_error.get().map(|error| format!("can't read the containers: {error}"));
        self.counts.failure = self.counts.failure.take().or(read_error).or(write_error);
        Ok(())
    }

    /// Adds the notes and the numbers of a run that has ended.
    fn add_report(&mut self, report: RunReport, workload: &Workload) {
        self.groups.down_meta1.extend(report.down_in_directory.iter().cloned());
        self.groups.down_proxies.extend(report.down_proxies.iter().cloned());
        self.other_problems.extend(unflushed_notes(self.namespace, &report));
        // A stopped run may not have reached the containers that name the service.
        if !report.stopped {
            self.other_problems.extend(self.unknown_service_note(workload, &report));
        }
        self.advice.extend(report.unlisted.iter().take(UNLISTED).map(unlisted_note));
        self.advice.extend(skipped_note(&report.skipped_indexes));

        let uncounted = mem::take(&mut self.uncounted);
        let counts = &mut self.counts;
        counts.done += report.done;
        counts.left += report.left.saturating_sub(uncounted);
        counts.stopped = report.stopped;
        counts.unlisted.extend(report.unlisted);
        counts.skipped_indexes.extend(report.skipped_indexes);
        counts.failure = counts.failure.take().or(report.failure);
    }

    /// Counts a container, and lists it if the report needs it. Fails with the reason if the
    /// container can't be printed.
    fn add(&mut self, handled: &Handled, volume: Option<&Volume>) -> Result<(), String> {
        let outcome = &handled.outcome;
        let path = volume.and_then(|volume| volume.take_path(handled));
        let is_unassigned = matches!(outcome, Outcome::Stray | Outcome::Orphan);
        // No service uses a renamed file, so it counts only while the directory names its service.
        let is_renamed = path.as_ref().is_some_and(|path| path.ends_with(CORRUPTED));
        if is_renamed && is_unassigned {
            self.uncounted += 1;
            return Ok(());
        }

        self.has_containers |= !matches!(
            outcome,
            ContainerOutcome::Elsewhere | ContainerOutcome::Unknown | ContainerOutcome::Deleted
        );
        // Outcomes are counted by their names in the JSON.
        let json = serde_json::to_value(outcome).unwrap_or_default();
        let outcome_name = json["outcome"].as_str().unwrap_or("");
        *self.counts.outcomes.entry(outcome_name.to_owned()).or_default() += 1;
        self.groups.add(handled, volume);

        let is_routine =
            matches!(outcome, Outcome::Intact | Outcome::Indexed) && !handled.is_problem();
        let spool_error = |error: io::Error| format!("can't write a temporary file: {error}");
        if is_quiet() || is_routine {
            Ok(())
        } else if self.args.report.format == Format::Json {
            let volume = volume.map(|volume| volume.name.as_str());
            self.spool_json(&ContainerJson { handled, volume, path }).map_err(spool_error)
        } else if self.args.dry_run {
            let line = list_line(handled, path.as_deref());
            print_text(&line, false).map_err(|failure| failure.reason())
        } else if let Some(path) = path
            && is_unassigned
        {
            writeln!(self.spool, "{outcome_name}: {}", escaped(&path)).map_err(spool_error)
        } else {
            Ok(())
        }
    }

    fn spool_json(&mut self, container: &ContainerJson<'_>) -> io::Result<()> {
        self.spool.write_all(b",")?;
        serde_json::to_writer(&mut self.spool, container)?;
        Ok(())
    }

    fn problem_notes(&self) -> Vec<Note> {
        let mut notes = Vec::new();
        if let Some(cause) = &self.counts.failure {
            let hint = "correct this, and repeat the command";
            notes.push(Note::with_hint("failure", "the run gave up", hint).because(cause));
        }
        notes.extend(self.groups.newer_note());
        notes.extend(self.groups.problem_notes());
        notes.extend_from_slice(&self.other_problems);
        notes
    }

    /// The problem if neither the namespace nor any container has known the service.
    fn unknown_service_note(&self, workload: &Workload, report: &RunReport) -> Option<Note> {
        if !workload.unknown_service || self.has_containers {
            return None;
        }
        let service = workload.service.as_ref()?;
        let text = format!("neither the conscience nor any of the containers names {service}");
        let hint = if report.unlisted.is_empty() {
            "check its spelling. If the name is right, no container of the list is left there"
        } else {
            "if the service had an ID, only this ID finds its containers"
        };
        Some(Note::with_hint("service", text, hint))
    }

    /// The first line of the report.
    fn head(&self, verdict: Verdict) -> String {
        let Counts { done, left, outcomes, dry_run, .. } = &self.counts;
        let total = done + left;

        let mut parts = Vec::new();
        let mut reached = 0;
        for (outcome, words) in GOOD_OUTCOMES {
            if let Some(&count) = outcomes.get(outcome) {
                reached += count;
                // An unlisted ID can be another name of the service.
                let may_be_there = outcome == "elsewhere" && !self.counts.unlisted.is_empty();
                let words = if may_be_there { "on other or unlisted services" } else { words };
                parts.push(format!("{} {words}", grouped(count)));
            }
        }
        // A container whose only problem is an index counts by its outcome, and not as left.
        if total > reached {
            parts.push(format!("{} left", grouped(total - reached)));
        }
        let details = if_any(parts.len(), |_| format!(": {}", parts.join(", ")));
        let unindexed = if_any(reached.saturating_sub(*done), |count| {
            format!("; an index was not corrected for {}", grouped(count))
        });

        let newer = if_any(self.groups.newer_count(), |count| {
            format!("; {} may have lost writes", grouped(count))
        });

        let containers = agree(total, "container", "containers");
        let time = if *dry_run { "a dry run".to_owned() } else { rounded(self.start.elapsed()) };
        format!("{verdict}: {containers} in {time}{details}{newer}{unindexed}\n")
    }

    /// Prints the report, with these further `keys` if it is JSON.
    pub(super) fn print(self, keys: &impl Serialize) -> Result<Verdict, Failure> {
        #[derive(Serialize)]
        struct Json<'a, T> {
            #[serde(flatten)]
            counts: &'a Counts,
            #[serde(flatten)]
            keys: T,
        }

        let problems = self.problem_notes();
        let verdict = if !problems.is_empty() {
            Verdict::NOT_OK
        } else if self.counts.stopped {
            Verdict::OPEN
        } else if self.counts.dry_run {
            Verdict::PLANNED
        } else {
            Verdict::DONE
        };
        let mut report = Report::new(self.command, verdict, self.head(verdict))
            .notes(problems.into_iter().map(Note::problem))
            .notes(self.groups.renamed_notes())
            .notes(self.groups.earlier_notes())
            .notes(self.groups.restarted_note())
            .notes(down_proxies_note(self.namespace, &self.groups.down_proxies))
            .notes(self.groups.old_copy_notes())
            .notes(self.advice);
        report.earlier_notes = self.risks;
        report.insists = true;

        let json = Json { counts: &self.counts, keys };
        let format = self.args.report.format;
        let mut spool = self.spool;
        if format == Format::Json && !is_quiet() {
            let object = report::to_line(&report.json(&json));
            print_with(|out| write_with_containers(out, &object, &mut spool))?;
        } else {
            // The lines of a dry run are on standard output, so its report goes to standard error.
            report.print(&json, format, self.args.dry_run)?;
            print_with(|out| {
                spool.rewind()?;
                io::copy(spool.get_mut(), out)?;
                Ok(())
            })?;
        }
        Ok(verdict)
    }

    /// Prints the report of a command that ends with it.
    pub(super) fn finish(self, keys: &impl Serialize) -> Result<Verdict, Failure> {
        self.print(keys).and_then(or_interrupted)
    }
}

/// The line of a container in a dry run. These lines are a list for --list.
fn list_line(handled: &Handled, path: Option<&str>) -> String {
    let path = path.map_or_default(|path| format!("{path}: "));
    let name = handled.name.as_ref().map_or_default(|name| format!("{name}: "));
    let sequence = handled.sequence.map_or_default(|number| format!(".{number}"));
    let container = format!("{}{sequence}", handled.container);
    let comment = format!("{path}{name}{}", handled.outcome);
    to_line(&container, &comment)
}

/// Writes a JSON object with the further key `containers`, whose entries are in the spool.
fn write_with_containers(
    out: &mut dyn Write,
    object: &str,
    spool: &mut BufWriter<SpooledTempFile>,
) -> io::Result<()> {
    let unclosed = object.trim_end().trim_suffix('}');
    // The first byte is the comma before the first entry.
    spool.seek(io::SeekFrom::Start(1))?;
    write!(out, r#"{unclosed},"containers":["#)?;
    io::copy(spool.get_mut(), out)?;
    out.write_all(b"]}\n")
}

/// The verdict, or the failure for an interrupt that has left containers.
pub(super) fn or_interrupted(verdict: Verdict) -> Result<Verdict, Failure> {
    if let Some(signal) = interrupt()
        && !verdict.is_ok()
    {
        return Err(Failure::interrupted(signal, "interrupted: repeat the command"));
    }
    Ok(verdict)
}

/// A note about the containers of a service that has left the conscience.
fn unlisted_note((service, &count): (&String, &usize)) -> Note {
    let containers = agree(count, "container is", "containers are");
    let text = format!("{containers} still on {service}, which the conscience doesn't list");
    let from = quoted_option("--from", service);
    let hint = format!("if this service is dead, run `meta0 meta2 move {from}` with the same list");
    Note::with_hint("unlisted", text, hint).warning()
}

/// A note about the indexes of which a replica was skipped. `failures` has the reason for each
/// service.
fn skipped_note(failures: &BTreeMap<String, String>) -> Option<Note> {
    let failure = failures.values().next()?;
    let services = first_names(failures.keys());
    let hints = [
        "a dead meta2 service needs no index",
        "for the others, start the rdir service, and run `meta0 meta2 index VOLUME`",
        "just before that, create a lost replica with `curl -X POST \
         'http://RDIR/v1/rdir/meta2/create?vol=SERVICE'`",
    ];
    let text = format!("a replica of the index of {services} may be out of date");
    Some(Note::new("index", text).because(failure).hints(hints))
}
