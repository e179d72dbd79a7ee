//! Rejects arguments that name the same file or stream twice.

use std::path::{Path, PathBuf};
use std::{fs, io};

use same_file::Handle;

use super::{Output, folder_of};
use crate::failure::Failure;
use crate::input::Input;

/// The name of an argument, and its value if it is given.
pub(crate) type Named<'a, T> = (&'a str, Option<&'a T>);

/// Fails if two inputs are standard input, which can be read only once.
pub(crate) fn reject_shared_stdin(inputs: &[Named<'_, Input>]) -> Result<(), Failure> {
    let mut from_stdin = inputs.iter().filter(|(_, input)| *input == Some(&Input::Stdin));
    match (from_stdin.next(), from_stdin.next()) {
        (Some((first, _)), Some((second, _))) => {
            Err(Failure::new(format!("{first} and {second} can't both be standard input"))
                .hint("give a file for one of them"))
        }
        _ => Ok(()),
    }
}

/// Fails if an output would replace an input or another output.
pub(crate) fn reject_overwrites(
    inputs: &[Named<'_, Input>],
    outputs: &[Named<'_, Output>],
) -> Result<(), Failure> {
    // Only a regular file can be replaced.
    let mut input_files = Vec::new();
    for &(name, input) in inputs {
        if let Some(target @ Target::File(_)) = input.and_then(Target::from_input) {
            input_files.push((name, target));
        }
    }

    let mut earlier: Vec<(&str, Target)> = Vec::new();
    for &(name, output) in outputs {
        let Some(output) = output else { continue };
        let Some(target) = Target::from_output(output) else { continue };
        if let Some((input, _)) = input_files.iter().find(|(_, file)| *file == target) {
            return Err(Failure::new(format!("{name} {output} is the same file as {input}"))
                .hint(format!("give {name} another file")));
        }
        if let Some((other, _)) = earlier.iter().find(|(_, other)| *other == target) {
            return Err(Failure::new(format!("{other} and {name} are the same file"))
                .hint("give another file to one of them"));
        }
        earlier.push((name, target));
    }
    Ok(())
}

/// What a path refers to. Two paths of one file have equal targets, since links are followed.
#[derive(Debug, PartialEq, Eq)]
enum Target {
    /// A regular file.
    File(Handle),
    /// A pipe, a device, or a file that doesn't exist yet, with its absolute path.
    Path(PathBuf),
    /// Standard output, if it isn't redirected to a regular file.
    Stdout,
}

impl Target {
    fn from_input(input: &Input) -> Option<Self> {
        match input {
            Input::Stdin => Self::from_stream(Handle::stdin()),
            Input::File(path) => Self::from_path(path),
            Input::Text { .. } => None,
        }
    }

    fn from_output(output: &Output) -> Option<Self> {
        match output {
            Output::Stdout => Self::from_stream(Handle::stdout()).or(Some(Self::Stdout)),
            Output::File(path) => Self::from_path(path),
        }
    }

    /// The regular file that a stream is redirected to, if it is.
    fn from_stream(stream: io::Result<Handle>) -> Option<Self> {
        let stream = stream.ok()?;
        let is_file = stream.as_file().metadata().is_ok_and(|metadata| metadata.is_file());
        is_file.then_some(Self::File(stream))
    }

    /// `None` if the folder doesn't exist. Writing the file reports this error later.
    fn from_path(path: &Path) -> Option<Self> {
        // A pipe must not be opened here: if it is closed again, its writer fails.
        if path.is_file()
            && let Ok(file) = Handle::from_path(path)
        {
            return Some(Self::File(file));
        }
        if let Ok(absolute) = fs::canonicalize(path) {
            return Some(Self::Path(absolute));
        }
        // The file may not exist yet.
        let folder = fs::canonicalize(folder_of(path)).ok()?;
        Some(Self::Path(folder.join(path.file_name()?)))
    }
}
