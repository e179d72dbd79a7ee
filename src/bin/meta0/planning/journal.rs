//! The journal that `meta0 plan run` keeps next to a plan.
//!
//! A run finds the state of each base in the namespace. The journal only locks out a second run,
//! and tells other commands that bases may be half changed. A dump of the mapping doesn't show
//! this, and only the plan file can finish these bases or take them back.
//!
//! The journal is next to the file itself, so all symbolic links to a plan share it. Earlier
//! releases wrote it next to the link. A run takes such a journal over.

use std::collections::BTreeMap;
use std::fs::{self, File, TryLockError};
use std::io::{self, ErrorKind, Read, Seek, Write};
use std::iter;
use std::path::{Path, PathBuf};

use same_file::is_same_file;
use serde::Deserialize;

use crate::failure::Failure;
use crate::input::Input;
use crate::live::{digest, journal_path};
use crate::output::{Output, sync, sync_name};
use crate::text::note::Note;
use crate::text::words::quoted_path;

/// The first word of a journal. Its second line is [`BEGUN`] or [`CLEAN`].
const FORMAT: &str = "meta0-journal/2";

/// The first word of a journal of an earlier release. It has a line for each event of each step.
const OLD_FORMAT: &str = "meta0-journal/1";

const BEGUN: &str = "begun";
const CLEAN: &str = "clean";

/// The maximum number of symbolic links that lead to a file, as on Linux.
const LINKS: usize = 40;

/// The locked journal of a run.
pub(crate) struct Journal {
    locked: LockedFile,
    /// The digest of the plan file.
    digest: String,
    /// Whether an earlier run may have left bases half changed.
    was_interrupted: bool,
    /// The locked journals next to links to the plan.
    of_links: Vec<LockedFile>,
}

/// A journal file. It is locked as long as it is open.
struct LockedFile {
    file: File,
    path: PathBuf,
}

impl Journal {
    /// Locks the journal of a plan. Fails if it belongs to another plan that may be unfinished.
    pub(crate) fn open(plan: &Path) -> Result<Self, Failure> {
        let digest = digest(plan).map_err(|error| {
            Failure::because(format_args!("can't read {}", plan.display()), &error)
        })?;
        // Only the plan can finish half-changed bases, so it has to survive a crash of the machine.
        // Another program may have just written it.
        File::open(plan).and_then(|file| sync(&file)).map_err(|error| {
            Failure::because(format_args!("can't sync {}", plan.display()), &error)
        })?;

        let mut paths = journal_paths(plan);
        let path = paths.pop().expect("a plan has a journal");
        let opened =
            File::options().read(true).write(true).create(true).truncate(false).open(&path);
        let file = opened.map_err(|error| unwritable(&path, &error))?;
        let locked = LockedFile::new(file, path)?;
        let mut was_interrupted = locked.was_interrupted(&digest)?;

        // This keeps the other journals that exist. The journal itself is already locked.
        paths.retain(|other| is_same_file(other, &locked.path).is_ok_and(|is_same| !is_same));
        let mut of_links = Vec::new();
        for path in paths {
            let opened = File::options().read(true).write(true).open(&path);
            let file = opened.map_err(|error| unwritable(&path, &error))?;
            let of_link = LockedFile::new(file, path)?;
            was_interrupted |= of_link.was_interrupted(&digest)?;
            of_links.push(of_link);
        }
        Ok(Self { locked, digest, was_interrupted, of_links })
    }

    /// Records that bases may be half changed from here on.
    pub(crate) fn begin(&mut self) -> Result<(), Failure> {
        self.write(BEGUN)?;
        // The plan is in the same folder.
        sync_name(&self.locked.path);
        // This journal has their state now. One that stays only causes a needless warning.
        for of_link in &self.of_links {
            let _ = fs::remove_file(&of_link.path);
        }
        Ok(())
    }

    /// Records the end of a run that left no base half changed. After an interrupted run, the
    /// journal becomes clean only if this run has seen all bases.
    pub(crate) fn end(&mut self, has_seen_all: bool) -> Result<(), Failure> {
        if has_seen_all || !self.was_interrupted { self.write(CLEAN) } else { Ok(()) }
    }

    fn write(&mut self, state: &str) -> Result<(), Failure> {
        let text = format!("{FORMAT} {}\n{state}\n", self.digest);
        self.locked.overwrite(&text).map_err(|error| cant_write(&self.locked.path, &error))
    }
}

impl LockedFile {
    /// Locks a journal. Fails if another process has locked it.
    fn new(file: File, path: PathBuf) -> Result<Self, Failure> {
        match file.try_lock() {
            Ok(()) => Ok(Self { file, path }),
            Err(TryLockError::Error(error)) => Err(unwritable(&path, &error)),
            Err(TryLockError::WouldBlock) => Err(Failure::new(format!(
                "another process is carrying out this plan: it has locked {}",
                path.display()
            ))),
        }
    }

    /// Whether the last run was interrupted. Fails if that run was of a plan with another digest.
    fn was_interrupted(&self, digest: &str) -> Result<bool, Failure> {
        let mut start = Vec::new();
        let result = (&self.file).take(200).read_to_end(&mut start);
        result.map_err(|error| unwritable(&self.path, &error))?;
        let start = String::from_utf8_lossy(&start);
        let words: Vec<_> = start.split_whitespace().collect();

        // A new journal is empty. In the old format, the third word is that of the first event.
        let [_format, plan_digest, state, ..] = words[..] else { return Ok(false) };
        if state == CLEAN {
            return Ok(false);
        }
        if plan_digest != digest {
            let text = format!("the journal {} belongs to another plan", self.path.display());
            let hint = "if that plan is finished or taken back, remove the journal. If not, rename \
                        one of the two plans";
            return Err(Failure::new(text).hint(hint));
        }
        Ok(true)
    }

    /// Replaces the content, and waits until it is on the disk.
    fn overwrite(&mut self, text: &str) -> io::Result<()> {
        self.file.rewind()?;
        self.file.write_all(text.as_bytes())?;
        self.file.set_len(text.len() as u64)?;
        self.file.sync_all()
    }
}

fn unwritable(path: &Path, error: &io::Error) -> Failure {
    cant_write(path, error).hint("it has to be in the folder of the plan")
}

fn cant_write(path: &Path, error: &io::Error) -> Failure {
    Failure::because(format_args!("can't write the journal {}", path.display()), error)
}

/// The places for a journal: next to each symbolic link that leads to a plan, and last next to the
/// file itself.
fn journal_paths(plan: &Path) -> Vec<PathBuf> {
    let paths = iter::successors(Some(plan.to_owned()), |link| link_target(link)).take(LINKS + 1);
    paths.map(|path| journal_path(&path)).collect()
}

/// The path that a symbolic link points to. `None` if this is no link.
fn link_target(link: &Path) -> Option<PathBuf> {
    let target = fs::read_link(link).ok()?;
    Some(link.parent()?.join(target))
}

/// A note if the plan of a file was interrupted, or is being carried out.
pub(crate) fn interrupted_note(plan: &Input) -> Option<Note> {
    let Input::File(path) = plan else { return None };
    journal_note(path, "")
}

/// Like [`interrupted_note`], for a plan file that a command would replace.
pub(super) fn replaced_plan_note(plan: &Output) -> Option<Note> {
    let Output::File(path) = plan else { return None };
    journal_note(path, "give --plan another file. Then ")
}

/// The note for an interrupted plan. Its first hint begins with `hint_start`.
fn journal_note(plan: &Path, hint_start: &str) -> Option<Note> {
    // The journal of the file itself comes first.
    for journal in journal_paths(plan).iter().rev() {
        let state = match unfinished_state(journal, plan) {
            Ok(Some(state)) => state,
            Ok(None) => continue,
            Err(error) if is_absent(&error) => continue,
            // On Windows, the lock of a live run causes an error too.
            Err(error) => return Some(unreadable_note(journal, plan, &error, hint_start)),
        };
        let text =
            format!("{}: this plan {state}, and some bases may be half changed", plan.display());
        let settle = format!("`meta0 plan run {} --settle`", quoted_path(plan));
        let hints = [
            format!("{hint_start}finish them with {settle}, or add --back to roll them back"),
            format!("if the bases are all right, remove {}", quoted_path(journal)),
        ];
        return Some(Note::new("interrupted", text).hints(hints));
    }
    None
}

/// Whether an error shows that a file doesn't exist.
fn is_absent(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        ErrorKind::NotFound | ErrorKind::NotADirectory | ErrorKind::InvalidFilename
    )
}

/// The note for a plan whose state is unknown.
fn unreadable_note(journal: &Path, plan: &Path, error: &io::Error, hint_start: &str) -> Note {
    let text = format!("{}: this plan may be running or interrupted", plan.display());
    let reason = format!("can't compare it with {}: {error}", journal.display());
    let hint = format!("{hint_start}wait for the end of its run, or make both files readable");
    Note::with_hint("interrupted", text, hint).because(reason)
}

/// The state of a plan in words, if this journal belongs to the plan and shows an unfinished run.
fn unfinished_state(journal: &Path, plan: &Path) -> io::Result<Option<String>> {
    let text = fs::read_to_string(journal)?;
    let mut lines = text.lines();
    let header = lines.next().and_then(|line| line.split_once(' '));
    let Some((format, plan_digest)) = header else { return Ok(None) };
    if plan_digest != digest(plan)? {
        return Ok(None);
    }
    Ok(match format {
        FORMAT if lines.next() == Some(BEGUN) => Some("is running or was interrupted".to_owned()),
        OLD_FORMAT => {
            let wave = interrupted_wave(&fs::read(plan)?, lines);
            wave.map(|wave| format!("was interrupted in wave {}", wave.saturating_add(1)))
        }
        _ => None,
    })
}

/// The waves of the steps in a plan file.
#[derive(Deserialize)]
struct Steps {
    steps: Vec<Step>,
}

#[derive(Deserialize)]
struct Step {
    wave: usize,
}

/// The state of a step in a journal of the old format.
#[derive(Clone, Copy, PartialEq, Eq)]
enum StepState {
    NotBegun,
    Begun,
    Done,
}

#[derive(Default)]
struct WaveState {
    has_begun_step: bool,
    has_unfinished_step: bool,
}

/// The first wave of a plan that has begun and is not finished. `events` are the lines of a journal
/// of the old format.
fn interrupted_wave<'a>(plan: &[u8], events: impl Iterator<Item = &'a str>) -> Option<usize> {
    let Steps { steps } = serde_json::from_slice(plan).ok()?;
    let states = step_states(steps.len(), events);

    let mut waves = BTreeMap::<_, WaveState>::new();
    for (step, state) in steps.into_iter().zip(states) {
        let wave = waves.entry(step.wave).or_default();
        wave.has_begun_step |= state != StepState::NotBegun;
        wave.has_unfinished_step |= state != StepState::Done;
    }
    let (number, _) =
        waves.into_iter().find(|(_, wave)| wave.has_begun_step && wave.has_unfinished_step)?;
    Some(number)
}

/// The state of each step after these events. An event is a word and the number of a step.
fn step_states<'a>(step_count: usize, events: impl Iterator<Item = &'a str>) -> Vec<StepState> {
    let mut states = vec![StepState::NotBegun; step_count];
    for event in events {
        let Some((word, number)) = event.split_once(' ') else { continue };
        let Ok(number) = number.parse::<usize>() else { continue };
        let Some(state) = states.get_mut(number) else { continue };
        match word {
            "back" => *state = StepState::NotBegun,
            "done" | "skipped" => *state = StepState::Done,
            _ if *state == StepState::NotBegun => *state = StepState::Begun,
            _ => {}
        }
    }
    states
}
