//! Counts what becomes of the containers, and prints the report. Its memory doesn't grow with them.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, BufWriter, Seek, Write};
use std::time::Instant;

use meta0::meta2::{ContainerOutcome as Outcome, Handled};
use meta0::{Retention, RunReport};
use serde::Serialize;
use tempfile::SpooledTempFile;

use super::{Checked, CommonArgs, refusal};
use crate::args::Format;
use crate::failure::Failure;
use crate::input::containers::to_line;
use crate::live::{Namespace, Stuck, rounded, stuck_hint};
use crate::notes::running::unflushed_notes;
use crate::notes::{Note, to_text};
use crate::output::{is_quiet, print_text, print_with};
use crate::report::{Report, Verdict};
use crate::signals::interrupt;
use crate::words::{agree, grouped, if_any, plural, quoted_option};

/// The number of different problems that the text has, and of containers that it names for each.
const PROBLEMS: usize = 10;
const NAMED: usize = 3;

/// The number of bytes of JSON that stay in memory.
const IN_MEMORY: usize = 1 << 20;

/// The containers with the same problem.
#[derive(Default)]
struct Group {
    count: usize,
    first: Vec<String>,
}

impl Group {
    fn add(&mut self, handled: &Handled) {
        self.count += 1;
        let name = handled.name.as_ref().unwrap_or(&handled.container);
        self.first.extend((self.count <= NAMED).then(|| name.clone()));
    }

    fn text(&self, fact: impl std::fmt::Display) -> String {
        let more =
            if_any(self.count - self.first.len(), |more| format!(" and {} more", grouped(more)));
        format!("{} ({}{more}): {fact}", plural(self.count, "container"), self.first.join(", "))
    }
}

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
}

pub(super) struct Tally<'a> {
    command: &'static str,
    args: &'a CommonArgs,
    namespace: &'a Namespace,
    start: Instant,
    /// The time from which --for counts.
    limit_start: Instant,
    counts: Counts,
    /// `None` stands for all problems after the first ones.
    problems: BTreeMap<Option<Outcome>, Group>,
    half_changed: Group,
    unindexed: Option<(String, Group)>,
    old_copies: BTreeMap<(String, Retention), Group>,
    /// The notes that were shown before the run, further problems, and the last notes of the report.
    risks: Vec<Note>,
    troubles: Vec<Note>,
    advice: Vec<Note>,
    /// The JSON of the containers, each with a comma before it.
    json: BufWriter<SpooledTempFile>,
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
            problems: BTreeMap::new(),
            half_changed: Group::default(),
            unindexed: None,
            old_copies: BTreeMap::new(),
            risks,
            troubles: Vec::new(),
            advice: Vec::new(),
            json: BufWriter::new(tempfile::spooled_tempfile(IN_MEMORY)),
        }
    }

    pub(super) const fn count_limit_from(&mut self, start: Instant) {
        self.limit_start = start;
    }

    pub(super) fn advise(&mut self, notes: impl IntoIterator<Item = Note>) {
        self.advice.extend(notes);
    }

    /// Carries out a run, unless an earlier one was stopped. `volume` has its containers.
    pub(super) fn carry_out(
        &mut self,
        checked: Checked,
        volume: Option<&str>,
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
        let report = report.map_err(|error| refusal(&error, self.namespace))?;
        self.troubles.extend(unflushed_notes(self.namespace, &report));
        let RunReport { done, left, stopped, failure, .. } = report;
        let unread = list_error.get().map(|error| format!("can't read the containers: {error}"));
        let counts = &mut self.counts;
        (counts.done, counts.left, counts.stopped) =
            (counts.done + done, counts.left + left, stopped);
        counts.failure = counts.failure.take().or(failure).or(unread).or(unwritten);
        Ok(())
    }

    /// Fails with the reason if the container can't be printed.
    fn add(&mut self, handled: &Handled, volume: Option<&str>) -> Result<(), String> {
        #[derive(Serialize)]
        struct Json<'a> {
            #[serde(flatten)]
            handled: &'a Handled,
            #[serde(skip_serializing_if = "Option::is_none")]
            volume: Option<&'a str>,
        }
        let outcome = &handled.outcome;
        let json = serde_json::to_value(outcome).unwrap_or_default();
        *self
            .counts
            .outcomes
            .entry(json["outcome"].as_str().unwrap_or("").to_owned())
            .or_default() += 1;
        self.group(handled);
        if is_quiet()
            || matches!(outcome, Outcome::Intact | Outcome::Indexed) && !handled.is_problem()
        {
            Ok(())
        } else if self.args.report.format == Format::Json {
            let written = self.json.write_all(b",");
            let written = written.and_then(|()| {
                Ok(serde_json::to_writer(&mut self.json, &Json { handled, volume })?)
            });
            written.map_err(|error| format!("can't write a temporary file: {error}"))
        } else if self.args.dry_run {
            // These lines are a list for --list.
            let name =
                handled.name.iter().map(|name| format!("{name}: ")).collect::<Vec<_>>().concat();
            let sequence = handled.sequence.map(|it| format!(".{it}")).unwrap_or_default();
            let line =
                to_line(&format!("{}{sequence}", handled.container), &format!("{name}{outcome}"));
            print_text(&line, false).map_err(|failure| failure.reason())
        } else {
            Ok(())
        }
    }

    fn group(&mut self, handled: &Handled) {
        let mut outcome = handled.outcome.clone();
        if let Outcome::Stuck { half_changed: half_changed @ true, .. } = &mut outcome {
            *half_changed = false;
            self.half_changed.add(handled);
        }
        if let Some(key) = Some(outcome).filter(Outcome::is_problem).map(Some) {
            let has_room = self.problems.len() < PROBLEMS || self.problems.contains_key(&key);
            self.problems.entry(key.filter(|_| has_room)).or_default().add(handled);
        }
        if let Some(failure) = &handled.index_failure {
            self.unindexed
                .get_or_insert_with(|| (failure.clone(), Group::default()))
                .1
                .add(handled);
        }
        for (service, reason) in &handled.old_copies {
            self.old_copies.entry((service.clone(), *reason)).or_default().add(handled);
        }
    }

    fn problem_notes(&self) -> Vec<Note> {
        let repeat = "correct this, and repeat the command";
        let failure = self.counts.failure.iter();
        let mut notes: Vec<_> = failure
            .map(|it| Note::with_hint("failure", format!("the run gave up: {it}"), repeat))
            .collect();
        notes.extend(self.problems.iter().rev().map(|(outcome, group)| match outcome {
            Some(outcome) => Note::with_hint("containers", group.text(outcome), hint(outcome)),
            None => Note::with_hint(
                "containers",
                group.text("other problems"),
                "--format json lists all",
            ),
        }));
        if self.half_changed.count > 0 {
            let text = self.half_changed.text("may be half changed");
            notes.push(Note::with_hint("half_changed", text, "the same command finishes them"));
        }
        notes.extend(self.unindexed.iter().map(|(failure, group)| {
            Note::with_hint(
                "index",
                group.text(format!("an index was not corrected: {failure}")),
                "correct this. Then repeat the command, and run `meta0 meta2 index` on the volumes",
            )
        }));
        [notes, self.troubles.clone()].concat()
    }

    fn old_copy_notes(&self) -> impl Iterator<Item = Note> {
        self.old_copies.iter().take(PROBLEMS).map(|((service, reason), group)| {
            let hint = match reason {
                Retention::Kept => "it may have data that exists nowhere else: save it".to_owned(),
                _ => format!(
                    "when all their services are up, `meta0 meta2 move {} CONTAINER…` removes it",
                    quoted_option("--from", service)
                ),
            };
            Note::with_hint(
                "old_copies",
                group.text(format!("{service} may still have an old file")),
                hint,
            )
        })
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
            ("deleted", "deleted before"),
        ];
        let parts = words
            .iter()
            .filter_map(|(key, word)| Some(format!("{} {word}", grouped(*outcomes.get(*key)?))));
        let parts: Vec<_> =
            parts.chain((*left > 0).then(|| format!("{} left", grouped(*left)))).collect();
        let parts = if_any(parts.len(), |_| format!(": {}", parts.join(", ")));
        let all = agree(done + left, "container", "containers");
        let time = if *dry_run { "a dry run".to_owned() } else { rounded(self.start.elapsed()) };
        format!("{verdict}: {all} in {time}{parts}\n")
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
        let notes: Vec<_> = self.old_copy_notes().chain(self.advice.clone()).collect();
        let mut text = self.head(verdict);
        text.extend(problems.iter().map(|note| note.labelled("problem")));
        let mut report = Report::new(self.command, verdict, text + &to_text(&notes));
        report.if_quiet = to_text(&problems);
        report.notes = [self.risks, problems, notes].concat();
        let keys = Json { counts: &self.counts, keys };
        if format != Format::Json || is_quiet() {
            // The lines of a dry run are on standard output.
            return report.print(&keys, format, self.args.dry_run);
        }
        let head = report.json(&keys);
        let head = head.trim_end().strip_suffix('}').unwrap_or(&head);
        let mut spool = self.json;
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

fn hint(outcome: &Outcome) -> String {
    let hint = match outcome {
        Outcome::Unknown => "check the names: they depend on the letter case",
        Outcome::Stray => {
            "--remove-stray removes their entries. Unless they are moving there, `meta0 meta2 move \
             --from SERVICE CONTAINER…` removes the files. --format json lists all"
        }
        Outcome::Orphan => {
            "no command removes these files, since they may be the only data: save or delete them. \
             --format json lists all"
        }
        Outcome::Lost => "restore the files from a backup. --format json lists all",
        Outcome::Sharded | Outcome::OtherSequence => "use the tools of OpenIO for these",
        Outcome::Uninitialized => "repeat the command. If this stays, the container has no data",
        Outcome::OnReceiver => "repeat the command with another --to, or without it",
        Outcome::NoReceiver { .. } => "add or unlock a meta2 service, or name one with --to",
        Outcome::Busy { from } => {
            let from = quoted_option("--from", from);
            return format!(
                "wait for its end, or finish it with `meta0 meta2 move {from} CONTAINER…`. Then repeat the command"
            );
        }
        Outcome::Stuck { reason, .. } => {
            return stuck_hint(Stuck::Containers, reason, &BTreeSet::new());
        }
        _ => "repeat the command",
    };
    hint.to_owned()
}
