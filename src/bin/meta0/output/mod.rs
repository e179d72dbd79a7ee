//! Writes files and standard output, and checks that no output replaces an input.
//!
//! Files are written completely or not at all. [`Staged::add`] writes to a temporary file next to
//! the output, and [`Staged::commit`] renames it at the end of a run. Pipes and devices can't be
//! replaced, so they are written at once.

mod conflicts;
mod folder;

use std::ffi::OsString;
use std::fmt;
use std::fs::{self, File, Metadata, OpenOptions};
use std::io::{self, BufWriter, IsTerminal, Write};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

use meta0::Base;
use serde::Serialize;
use tempfile::{Builder, NamedTempFile};

pub(crate) use self::conflicts::{Named, reject_overwrites, reject_shared_stdin};
use self::folder::PlacedFolder;
pub(crate) use self::folder::StagedFolder;
use crate::failure::{Failure, Kind};
use crate::system::signals::{interrupt, watch_interrupts};
use crate::system::terminal;
use crate::text::note::Note;
use crate::text::words::escaped;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Output {
    Stdout,
    File(PathBuf),
}

impl From<OsString> for Output {
    fn from(path: OsString) -> Self {
        if path == "-" || path == "/dev/stdout" { Self::Stdout } else { Self::File(path.into()) }
    }
}

impl fmt::Display for Output {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Stdout => f.write_str("standard output"),
            Self::File(path) => escaped(&path.to_string_lossy()).fmt(f),
        }
    }
}

/// An output that waits for [`Staged::commit`].
#[derive(Debug)]
struct StagedFile<'a> {
    kind: &'static str,
    output: &'a Output,
    /// `None` if the output is already written.
    temporary: Option<Temporary>,
}

/// A temporary file, and the path that it gets.
#[derive(Debug)]
struct Temporary {
    file: NamedTempFile,
    path: PathBuf,
}

/// The output files of a command, by their kind, such as `plan`.
#[derive(Debug, Default)]
#[must_use = "only `commit` writes the files"]
pub(crate) struct Staged<'a> {
    files: Vec<StagedFile<'a>>,
    /// It is in its place already, since the files can be in it.
    pub(crate) folder: Option<PlacedFolder>,
    /// The bases that lose their last replica. A mapping file can't express this.
    pub(crate) emptied: Vec<Base>,
    /// Lines about the files, for the report.
    pub(crate) notes: Vec<Note>,
    /// The command to run next, as a line of the text.
    pub(crate) next: Option<String>,
}

impl<'a> Staged<'a> {
    /// Writes an output to a temporary file, if the user named one.
    pub(crate) fn add(
        &mut self,
        kind: &'static str,
        output: Option<&'a Output>,
        content: impl FnOnce(&mut dyn Write) -> io::Result<()>,
    ) -> Result<(), Failure> {
        let Some(output) = output else { return Ok(()) };
        // A page is written in thousands of small pieces, so it needs a buffer.
        let buffered = |out: &mut dyn Write| {
            let mut out = BufWriter::new(out);
            content(&mut out)?;
            out.flush()
        };
        let result = match output {
            Output::Stdout => {
                terminal::end_progress();
                ignore_closed_pipe(to_stdout(buffered)).map(|()| None)
            }
            Output::File(path) => stage_file(path, buffered),
        };
        let temporary = result.map_err(|error| cant_write(output, &error))?;
        self.files.push(StagedFile { kind, output, temporary });
        Ok(())
    }

    /// The kind of each file, and the output that the user named.
    pub(crate) fn files(&self) -> impl Iterator<Item = (&'static str, &'a Output)> {
        self.files.iter().map(|file| (file.kind, file.output))
    }

    /// Whether a file goes to standard output. The report then goes to standard error.
    pub(crate) fn use_stdout(&self) -> bool {
        self.files().any(|(_, output)| *output == Output::Stdout)
    }

    /// A line for each file, such as `plan written to plan.json`, and the next command. `nothing`
    /// is the text if there is no file.
    pub(crate) fn describe(&self, nothing: &str) -> String {
        let mut lines: Vec<_> =
            self.files().map(|(kind, output)| format!("{kind} written to {output}")).collect();
        if lines.is_empty() {
            lines.push(nothing.to_owned());
        }
        if let Some(next) = &self.next {
            lines.push(next.clone());
        }
        lines.join("\n")
    }

    /// Renames all temporary files to their paths, unless the program was interrupted before.
    pub(crate) fn commit(self) -> Result<(), Failure> {
        fail_if_interrupted()?;
        for staged in self.files {
            let Some(Temporary { file, path }) = staged.temporary else { continue };
            file.persist(&path).map_err(|error| cant_write(path.display(), &error.error))?;
            sync_name(&path);
        }
        if let Some(folder) = self.folder {
            folder.keep();
        }
        Ok(())
    }
}

/// Writes to standard output. On a terminal, it adds a missing newline at the end.
fn to_stdout(content: impl FnOnce(&mut dyn Write) -> io::Result<()>) -> io::Result<()> {
    IS_STDOUT_USED.store(true, Ordering::Relaxed);
    let mut stdout = io::stdout().lock();
    if !stdout.is_terminal() {
        return content(&mut stdout);
    }
    let mut text = Vec::new();
    content(&mut text)?;
    if text.last().is_some_and(|&last| last != b'\n') {
        text.push(b'\n');
    }
    stdout.write_all(&text)
}

pub(crate) fn cant_write(what: impl fmt::Display, error: &io::Error) -> Failure {
    Failure::because(format_args!("can't write {what}"), error).of_kind(Kind::Output)
}

/// Writes a temporary file next to `path`. A pipe or a device is written at once, and gives `None`.
fn stage_file(
    path: &Path,
    content: impl FnOnce(&mut dyn Write) -> io::Result<()>,
) -> io::Result<Option<Temporary>> {
    // Replaces the file that a link points to, not the link.
    let path = fs::canonicalize(path).unwrap_or_else(|_| path.to_owned());
    // The rename would find a bad name only after other files have been replaced.
    let old = match fs::metadata(&path) {
        Ok(old) => Some(old),
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        Err(_) if names_folder(&path) => {
            return Err(io::Error::other("this is the name of a folder"));
        }
        Err(_) => None,
    };
    if old.as_ref().is_some_and(|old| !old.is_file()) {
        let mut file = OpenOptions::new().write(true).open(&path)?;
        ignore_closed_pipe(content(&mut file))?;
        return Ok(None);
    }

    let folder = folder_of(&path);
    let mut file = temporary_in(folder, 0o666)?.tempfile_in(folder)?;
    if let Some(old) = old {
        copy_access(&old, file.as_file())?;
    }
    content(&mut file as &mut NamedTempFile<File>)?;
    // Otherwise a crash of the machine can leave an empty file in place of the old one.
    sync(file.as_file())?;
    Ok(Some(Temporary { file, path }))
}

/// Waits until a file is on its disk, if its file system supports this.
pub(crate) fn sync(file: &File) -> io::Result<()> {
    use io::ErrorKind::{InvalidInput, PermissionDenied, ReadOnlyFilesystem, Unsupported};
    file.sync_all().or_else(|error| match error.kind() {
        InvalidInput | PermissionDenied | ReadOnlyFilesystem | Unsupported => Ok(()),
        _ => Err(error),
    })
}

/// Waits until the name of a file is on its disk. Errors are ignored, since not every folder can be
/// opened or synced.
pub(crate) fn sync_name(path: &Path) {
    let _ = File::open(folder_of(path)).and_then(|folder| folder.sync_all());
}

/// Gives a file the owner, the group and the mode of the one that it replaces.
fn copy_access(old: &Metadata, new: &File) -> io::Result<()> {
    #[cfg(unix)]
    {
        use std::os::unix::fs::{MetadataExt, fchown};
        // Only root may give a file away. Other users can still keep a group of theirs.
        let group = Some(old.gid());
        if fchown(new, Some(old.uid()), group).is_err() {
            let _ = fchown(new, None, group);
        }
    }
    // This comes last, since a change of the owner clears some bits of the mode.
    new.set_permissions(old.permissions())
}

/// Prepares a temporary file or folder in `folder`. The umask applies to `mode`, as for any new
/// file.
fn temporary_in(folder: &Path, mode: u32) -> io::Result<Builder<'static, 'static>> {
    if !folder.is_dir() {
        let message = format!("there is no folder {}", folder.display());
        return Err(io::Error::new(io::ErrorKind::NotFound, message));
    }
    let mut builder = Builder::new();
    builder.prefix(".meta0-");
    #[cfg(unix)]
    builder.permissions(std::os::unix::fs::PermissionsExt::from_mode(mode));
    #[cfg(not(unix))]
    let _ = mode;
    watch_interrupts();
    Ok(builder)
}

/// Whether a path ends with a separator or a dot in place of the name of a file.
fn names_folder(path: &Path) -> bool {
    let text = path.as_os_str().as_encoded_bytes();
    path.file_name().is_none_or(|name| !text.ends_with(name.as_encoded_bytes()))
}

fn folder_of(path: &Path) -> &Path {
    match path.parent() {
        // The parent of a bare file name is empty.
        Some(folder) if folder != Path::new("") => folder,
        _ => Path::new("."),
    }
}

/// Writes to standard output, even with `--quiet`.
pub(crate) fn print_with(
    content: impl FnOnce(&mut dyn Write) -> io::Result<()>,
) -> Result<(), Failure> {
    Staged::default().add("", Some(&Output::Stdout), content)
}

static IS_STDOUT_USED: AtomicBool = AtomicBool::new(false);

/// Whether a report or a file has gone to standard output.
pub(crate) fn is_stdout_used() -> bool {
    IS_STDOUT_USED.load(Ordering::Relaxed)
}

static IS_QUIET: AtomicBool = AtomicBool::new(false);

/// Suppresses all reports, for `--quiet`.
pub(crate) fn be_quiet() {
    IS_QUIET.store(true, Ordering::Relaxed);
}

pub(crate) fn is_quiet() -> bool {
    IS_QUIET.load(Ordering::Relaxed)
}

/// Prints a text, even with `--quiet`.
pub(crate) fn print_text(text: &str, to_stderr: bool) -> Result<(), Failure> {
    print_to(to_stderr, |out| out.write_all(text.as_bytes()))
}

/// Prints an object as one line of JSON, without a copy in memory.
pub(crate) fn print_json(object: &impl Serialize, to_stderr: bool) -> Result<(), Failure> {
    print_to(to_stderr, |out| {
        let mut out = BufWriter::with_capacity(64 << 10, out);
        serde_json::to_writer(&mut out, object)?;
        out.write_all(b"\n")?;
        out.flush()
    })
}

fn print_to(
    to_stderr: bool,
    content: impl FnOnce(&mut dyn Write) -> io::Result<()>,
) -> Result<(), Failure> {
    terminal::end_progress();
    let (name, mut out): (_, Box<dyn Write>) = if to_stderr {
        ("standard error", Box::new(anstream::stderr().lock()))
    } else {
        IS_STDOUT_USED.store(true, Ordering::Relaxed);
        ("standard output", Box::new(anstream::stdout().lock()))
    };
    let result = content(&mut out).and_then(|()| out.flush());
    match ignore_closed_pipe(result) {
        // The status has to tell what the command did, even if its reader is gone.
        Err(error) if !is_closed_terminal(&error, to_stderr) => Err(cant_write(name, &error)),
        _ => Ok(()),
    }
}

/// Whether a write failed because the terminal of the stream was closed.
#[cfg(unix)]
fn is_closed_terminal(error: &io::Error, is_stderr: bool) -> bool {
    use std::os::unix::fs::FileTypeExt;

    use same_file::Handle;

    const EIO: i32 = 5;
    // `is_terminal` is false for a closed terminal. A faulty disk gives the same error for a file.
    let stream = if is_stderr { Handle::stderr() } else { Handle::stdout() };
    let metadata = stream.and_then(|stream| stream.as_file().metadata());
    let is_device = metadata.is_ok_and(|metadata| metadata.file_type().is_char_device());
    error.raw_os_error() == Some(EIO) && is_device
}

#[cfg(not(unix))]
const fn is_closed_terminal(_: &io::Error, _: bool) -> bool {
    false
}

/// The input that came from a namespace, in words. Every report ends with it.
pub(crate) static SOURCE: OnceLock<String> = OnceLock::new();

/// Ignores the error of a pipe whose reader has ended, as in `meta0 … | head`.
fn ignore_closed_pipe(result: io::Result<()>) -> io::Result<()> {
    match result {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        result => result,
    }
}

/// Fails if there was an interrupt.
pub(crate) fn fail_if_interrupted() -> Result<(), Failure> {
    match interrupt() {
        Some(signal) => Err(Failure::interrupted(signal, "interrupted: no file was written")),
        None => Ok(()),
    }
}
