//! Counts what becomes of the containers, and prints the report. Its memory doesn't grow with them.

use std::collections::BTreeMap;
use std::io::{self, BufWriter, Seek, Write};
use std::time::Instant;

use meta0::meta2::{ContainerOutcome as Outcome, Handled, Workload};
use meta0::run::RunReport;
use serde::Serialize;
use tempfile::SpooledTempFile;

use super::groups::Groups;
use super::{Checked, CommonArgs, refusal};
use crate::args::Format;
use crate::failure::Failure;
use crate::input::containers::to_line;
use crate::input::volume::{CORRUPTED, Volume};
use crate::live::running::unflushed_notes;
use crate::live::{Namespace, rounded};
use crate::output::{is_quiet, print_text, print_with};
use crate::report::{Report, Verdict};
use crate::system::signals::interrupt;
use crate::text::note::Note;
use crate::text::words::{agree, escaped, first_names, grouped, if_any};

/// The number of bytes of a report that stay in memory.
const IN_MEMORY: usize = 1 << 20;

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
}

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
    groups: Groups,
    /// The notes that were shown before the run, further problems, and the last notes of the report.
    risks: Vec<Note>,
    troubles: Vec<Note>,
    advice: Vec<Note>,
    /// The end of the report: the JSON of each container after a comma, or a line for each stray file.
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
            groups: Groups::new(namespace),
            risks,
            troubles: Vec::new(),
            advice: Vec::new(),
            spool: BufWriter::new(tempfile::spooled_tempfile(IN_MEMORY)),
        }
    }

    pub(super) const fn count_limit_from(&mut self, start: Instant) {
        self.limit_start = start;
    }

    pub(super) fn advise(&mut self, notes: impl IntoIterator<Item = Note>) {
        self.advice.extend(notes);
    }

    pub(super) fn complain(&mut self, problems: impl IntoIterator<Item = Note>) {
        self.troubles.extend(problems);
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
        let mut unwritten = None;
        let report = driver.carry_out(limit, |handled| {
            unwritten = unwritten.take().or(self.add(handled, volume).err());
            unwritten.is_none()
        });
        let report = report.map_err(|error| refusal(&error, &driver.run, self.namespace))?;
        self.groups.index_faults.extend(driver.run.index_faults());
        self.groups.down_meta1.extend(report.down_in_directory.iter().cloned());
        self.troubles.extend(unflushed_notes(self.namespace, &report));
        self.troubles.extend(self.unknown_service(&workload).filter(|_| !report.stopped));
        self.advice.extend(skipped_note(&report.skipped_indexes));
        let RunReport { done, left, stopped, failure, skipped_indexes, .. } = report;
        let unread = list_error.get().map(|error| format!("can't read the containers: {error}"));
        let (counts, left) =
            (&mut self.counts, left.saturating_sub(std::mem::take(&mut self.uncounted)));
        (counts.done, counts.left, counts.stopped) =
            (counts.done + done, counts.left + left, stopped);
        counts.skipped_indexes.extend(skipped_indexes);
        counts.failure = counts.failure.take().or(failure).or(unread).or(unwritten);
        Ok(())
    }

    /// Fails with the reason if the container can't be printed.
    fn add(&mut self, handled: &Handled, volume: Option<&Volume>) -> Result<(), String> {
        #[derive(Serialize)]
        struct Json<'a> {
            #[serde(flatten)]
            handled: &'a Handled,
            #[serde(skip_serializing_if = "Option::is_none")]
            volume: Option<&'a str>,
            #[serde(skip_serializing_if = "Option::is_none")]
            path: Option<String>,
        }
        let (outcome, path) = (&handled.outcome, volume.and_then(|it| it.take_path(handled)));
        // No service uses a renamed file, so it counts only while the directory names its service.
        let is_renamed = path.as_ref().is_some_and(|path| path.ends_with(CORRUPTED));
        if is_renamed && matches!(outcome, Outcome::Stray | Outcome::Orphan) {
            self.uncounted += 1;
            return Ok(());
        }
        let json = serde_json::to_value(outcome).unwrap_or_default();
        let word = json["outcome"].as_str().unwrap_or("");
        *self.counts.outcomes.entry(word.to_owned()).or_default() += 1;
        self.groups.add(handled, volume);
        let volume = volume.map(|volume| volume.name.as_str());
        let no_room = |error: io::Error| format!("can't write a temporary file: {error}");
        if is_quiet()
            || matches!(outcome, Outcome::Intact | Outcome::Indexed) && !handled.is_problem()
        {
            Ok(())
        } else if self.args.report.format == Format::Json {
            let written = self.spool.write_all(b",");
            let written = written.and_then(|()| {
                Ok(serde_json::to_writer(&mut self.spool, &Json { handled, volume, path })?)
            });
            written.map_err(no_room)
        } else if self.args.dry_run {
            // These lines are a list for --list.
            let name = path
                .iter()
                .chain(&handled.name)
                .map(|name| format!("{name}: "))
                .collect::<Vec<_>>()
                .concat();
            let sequence = handled.sequence.map(|it| format!(".{it}")).unwrap_or_default();
            let line =
                to_line(&format!("{}{sequence}", handled.container), &format!("{name}{outcome}"));
            print_text(&line, false).map_err(|failure| failure.reason())
        } else if let (Some(path), Outcome::Stray | Outcome::Orphan) = (path, outcome) {
            writeln!(self.spool, "{word}: {}", escaped(&path)).map_err(no_room)
        } else {
            Ok(())
        }
    }

    fn problem_notes(&self) -> Vec<Note> {
        let failure = self.counts.failure.iter().map(|failure| {
            let hint = "correct this, and repeat the command";
            Note::with_hint("failure", "the run gave up", hint).because(failure)
        });
        failure.chain(self.groups.problem_notes()).chain(self.troubles.clone()).collect()
    }

    /// The problem if neither the namespace nor any container has known the service.
    fn unknown_service(&self, workload: &Workload) -> Option<Note> {
        let others = ["elsewhere", "unknown", "deleted"];
        let is_unused = self.counts.outcomes.keys().all(|it| others.contains(&it.as_str()));
        let service =
            workload.service.as_ref().filter(|_| workload.unknown_service && is_unused)?;
        let text = format!("neither the conscience nor any of the containers names {service}");
        let hint =
            "check its spelling. If the name is right, no container of the list is left there";
        Some(Note::with_hint("service", text, hint))
    }

    /// The first line of the report.
    fn head(&self, verdict: Verdict) -> String {
        let Counts { done, left, outcomes, dry_run, .. } = &self.counts;
        let words = [
            ("moved", "moved"),
            ("rebuilt", "rebuilt"),
            ("indexed", "indexed"),
            ("intact", "intact"),
            ("cleared", "with an old file removed"),
            ("elsewhere", "not on the service"),
            ("deleted", "deleted by clients"),
        ];
        let mut parts: Vec<_> =
            words.iter().filter_map(|(key, word)| Some((*outcomes.get(*key)?, *word))).collect();
        // A container whose only problem is an index counts by its outcome.
        let reached: usize = parts.iter().map(|(count, _)| count).sum();
        parts.extend(Some(((done + left).saturating_sub(reached), "left")).filter(|it| it.0 > 0));
        let parts: Vec<_> =
            parts.iter().map(|(count, word)| format!("{} {word}", grouped(*count))).collect();
        let parts = if_any(parts.len(), |_| format!(": {}", parts.join(", ")));
        let unindexed = if_any(reached.saturating_sub(*done), |count| {
            format!("; an index was not corrected for {}", grouped(count))
        });
        let all = agree(done + left, "container", "containers");
        let time = if *dry_run { "a dry run".to_owned() } else { rounded(self.start.elapsed()) };
        format!("{verdict}: {all} in {time}{parts}{unindexed}\n")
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
        let (problems, format) = (self.problem_notes(), self.args.report.format);
        let verdict = match () {
            () if !problems.is_empty() => Verdict::NOT_OK,
            () if self.counts.stopped => Verdict::OPEN,
            () => Verdict::DONE,
        };
        let notes = self.groups.renamed_notes().chain(self.groups.old_copy_notes());
        let notes: Vec<_> = notes.chain(self.advice.clone()).collect();
        let problems = problems.into_iter().map(Note::problem);
        let mut report =
            Report::new(self.command, verdict, self.head(verdict)).notes(problems).notes(notes);
        report.earlier_notes = self.risks;
        report.insists = true;
        let keys = Json { counts: &self.counts, keys };
        let mut spool = self.spool;
        if format != Format::Json || is_quiet() {
            // The lines of a dry run are on standard output.
            report.print(&keys, format, self.args.dry_run)?;
            print_with(|out| {
                spool.rewind().and_then(|()| io::copy(spool.get_mut(), out)).map(drop)
            })?;
            return Ok(verdict);
        }
        let head = report.json(&keys);
        let head = head.trim_end().strip_suffix('}').unwrap_or(&head);
        print_with(|out| {
            spool.seek(io::SeekFrom::Start(1))?;
            write!(out, r#"{head},"containers":["#)?;
            io::copy(spool.get_mut(), out)?;
            out.write_all(b"]}\n")
        })?;
        Ok(verdict)
    }

    /// Prints the report of a command that ends with it.
    pub(super) fn finish(self, keys: &impl Serialize) -> Result<Verdict, Failure> {
        self.print(keys).and_then(or_interrupted)
    }
}

/// The verdict, or the failure for an interrupt that has left containers.
pub(super) fn or_interrupted(verdict: Verdict) -> Result<Verdict, Failure> {
    let failure = |signal| Err(Failure::interrupted(signal, "interrupted: repeat the command"));
    interrupt().filter(|_| !verdict.is_ok()).map_or(Ok(verdict), failure)
}

fn skipped_note(failures: &BTreeMap<String, String>) -> Option<Note> {
    let (services, failure) = (first_names(failures.keys()), failures.values().next()?);
    let hints = [
        "a dead meta2 service needs no index",
        "for the others, start the rdir service, and run `meta0 meta2 index VOLUME`",
        "just before that, create a lost replica with `curl -X POST \
         'http://RDIR/v1/rdir/meta2/create?vol=SERVICE'`",
    ];
    let text = format!("a replica of the index of {services} may be out of date");
    Some(Note::new("index", text).because(failure).hints(hints))
}
