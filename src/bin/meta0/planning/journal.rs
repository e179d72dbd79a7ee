//! The journal that `meta0 plan run` keeps beside a plan.
//!
//! A run finds the state of each base in the namespace. The journal only locks out a second run,
//! and tells other commands that bases may be half changed. A dump of the mapping doesn't show
//! this, and only the plan file can finish these bases or take them back.
//!
//! The journal is beside the file itself, so all symbolic links to a plan share it. Earlier releases
//! wrote it beside the link. A run takes such a journal over.

use std::collections::BTreeMap;
use std::fs::{self, File, TryLockError};
use std::io::{self, Read, Seek, Write};
use std::iter;
use std::path::{Path, PathBuf};

use same_file::is_same_file;
use serde::Deserialize;

use crate::failure::Failure;
use crate::input::Input;
use crate::live::digest;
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
    file: File,
    path: PathBuf,
    /// The digest of the plan file.
    digest: String,
    /// Whether an earlier run may have left bases half changed.
    was_interrupted: bool,
    /// The locked journals beside links to the plan.
    beside_links: Vec<(File, PathBuf)>,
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
        let options =
            File::options().read(true).write(true).create(true).truncate(false).open(&path);
        let file = options.map_err(|error| unwritable(&path, &error))?;
        let mut was_interrupted = lock(&file, &path, &digest)?;
        let mut beside_links = Vec::new();
        // The lock of the journal itself is already taken.
        paths.retain(|other| is_same_file(other, &path).is_ok_and(|is_same| !is_same));
        for path in paths {
            let options = File::options().read(true).write(true).open(&path);
            let file = options.map_err(|error| unwritable(&path, &error))?;
            was_interrupted |= lock(&file, &path, &digest)?;
            beside_links.push((file, path));
        }
        Ok(Self { file, path, digest, was_interrupted, beside_links })
    }

    /// Records that bases may be half changed from here on.
    pub(crate) fn begin(&mut self) -> Result<(), Failure> {
        self.write(BEGUN)?;
        // The plan is in the same folder.
        sync_name(&self.path);
        // This journal has their state now. One that stays only causes a needless warning.
        for (_, path) in &self.beside_links {
            _ = fs::remove_file(path);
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
        let mut write = || {
            self.file.rewind()?;
            self.file.write_all(text.as_bytes())?;
            self.file.set_len(text.len() as u64)?;
            self.file.sync_all()
        };
        write().map_err(|error| cant_write(&self.path, &error))
    }
}

/// Locks a journal, and returns whether its run was interrupted. Fails if that run was of a plan
/// with another digest.
fn lock(file: &File, path: &Path, digest: &str) -> Result<bool, Failure> {
    match file.try_lock() {
        Ok(()) => {}
        Err(TryLockError::Error(error)) => return Err(unwritable(path, &error)),
        Err(TryLockError::WouldBlock) => {
            let path = path.display();
            return Err(Failure::new(format!(
                "another process is carrying out this plan: it has locked {path}"
            )));
        }
    }
    let mut start = Vec::new();
    file.take(200).read_to_end(&mut start).map_err(|error| unwritable(path, &error))?;
    let start = String::from_utf8_lossy(&start);
    let words: Vec<_> = start.split_whitespace().collect();
    let was_interrupted = words.get(2).is_some_and(|&state| state != CLEAN);
    if was_interrupted && words[1] != digest {
        let text = format!("the journal {} belongs to another plan", path.display());
        return Err(Failure::new(text).hint(
            "if that plan is finished or taken back, remove the journal. If not, rename one of the \
             two plans",
        ));
    }
    Ok(was_interrupted)
}

fn unwritable(path: &Path, error: &io::Error) -> Failure {
    cant_write(path, error).hint("it has to be beside the plan")
}

fn cant_write(path: &Path, error: &io::Error) -> Failure {
    Failure::because(format_args!("can't write the journal {}", path.display()), error)
}

/// The places for a journal: beside each symbolic link that leads to a plan, and last beside the
/// file itself.
fn journal_paths(plan: &Path) -> Vec<PathBuf> {
    let target = |link: &PathBuf| Some(link.parent()?.join(fs::read_link(link).ok()?));
    let paths = iter::successors(Some(plan.to_owned()), target).take(LINKS + 1);
    paths.map(|path| path.with_added_extension("journal")).collect()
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

/// The note for an interrupted plan. Its hint begins with `first`.
fn journal_note(path: &Path, first: &str) -> Option<Note> {
    journal_paths(path).iter().rev().find_map(|journal| note_of(journal, path, first))
}

/// Like [`journal_note`], for one journal of the plan.
fn note_of(journal: &Path, path: &Path, first: &str) -> Option<Note> {
    let text = fs::read_to_string(journal).ok()?;
    let mut lines = text.lines();
    let (format, plan_digest) = lines.next()?.split_once(' ')?;
    if plan_digest != digest(path).ok()? {
        return None;
    }
    let state = match format {
        FORMAT if lines.next()? == BEGUN => "is running or was interrupted".to_owned(),
        OLD_FORMAT => format!(
            "was interrupted in wave {}",
            interrupted_wave(&fs::read(path).ok()?, lines)? + 1
        ),
        _ => return None,
    };
    let plan = path.display();
    let text = format!("{plan}: this plan {state}, and some bases may be half changed");
    let settle = format!("`meta0 plan run {} --settle`", quoted_path(path));
    let hints = [
        format!("{first}finish them with {settle}, or add --back to take them back"),
        format!("if the bases are all right, remove {}", quoted_path(journal)),
    ];
    Some(Note::new("interrupted", text).hints(hints))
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

/// The wave of a plan in which some steps are done or begun, and others not. `lines` are the events
/// in a journal of steps.
fn interrupted_wave<'a>(plan: &[u8], lines: impl Iterator<Item = &'a str>) -> Option<usize> {
    let Steps { steps } = serde_json::from_slice(plan).ok()?;
    // Whether each step is begun, and whether it is done.
    let mut states = vec![(false, false); steps.len()];
    for line in lines {
        let Some((word, number)) = line.split_once(' ') else { continue };
        let state = number.parse().ok().and_then(|number: usize| states.get_mut(number));
        let Some(state) = state else { continue };
        *state = match word {
            "back" => (false, false),
            "done" | "skipped" => (true, true),
            _ => (true, state.1),
        };
    }
    let mut waves = BTreeMap::<_, [bool; 2]>::new();
    for (Step { wave }, (is_begun, is_done)) in steps.into_iter().zip(states) {
        let [has_begun, has_open] = waves.entry(wave).or_default();
        *has_begun |= is_begun;
        *has_open |= !is_done;
    }
    waves.into_iter().find(|(_, state)| *state == [true, true]).map(|(wave, _)| wave)
}
