//! Writes files to a folder that doesn't exist yet or is empty: all of them, or none.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use tempfile::TempDir;

use super::{cant_write, fail_if_interrupted, folder_of, sync, sync_name, temporary_in};
use crate::failure::Failure;

/// The files of a folder, in a temporary one.
pub(crate) struct StagedFolder {
    temporary: TempDir,
    dir: PathBuf,
    /// An existing folder is filled and not replaced. So it keeps its owner and its mode, and it can
    /// be the working directory, a link or a mount point.
    exists: bool,
    names: Vec<String>,
}

impl StagedFolder {
    /// `option` names `dir`. Fails if this is a file, or a folder that is not empty.
    pub(crate) fn new(option: &str, dir: &Path) -> Result<Self, Failure> {
        reject_used(option, dir)?;
        let exists = dir.is_dir();
        let parent = if exists { dir } else { folder_of(dir) };
        let temporary = temporary_in(parent, 0o777).and_then(|builder| builder.tempdir_in(parent));
        let temporary = temporary.map_err(|error| cant_write(dir.display(), &error))?;
        Ok(Self { temporary, dir: dir.to_owned(), exists, names: Vec::new() })
    }

    pub(crate) fn add(&mut self, name: String, text: &str) -> Result<(), Failure> {
        fail_if_interrupted()?;
        let write = |mut file: File| {
            file.write_all(text.as_bytes())?;
            // A dump is the backup for a recovery, so it has to survive a crash of the machine.
            sync(&file)
        };
        let result = File::create(self.temporary.path().join(&name)).and_then(write);
        self.names.push(name);
        result.map_err(|error| cant_write(self.dir.display(), &error))
    }

    /// Moves the files to their place.
    pub(crate) fn place(self) -> Result<PlacedFolder, Failure> {
        fail_if_interrupted()?;
        let dir = self.dir.clone();
        self.rename().map_err(|error| cant_write(dir.display(), &error))
    }

    fn rename(self) -> io::Result<PlacedFolder> {
        let Self { temporary, dir, exists, names } = self;
        let mut placed = PlacedFolder { files: Vec::new(), created: None };
        if exists {
            for name in names {
                fs::rename(temporary.path().join(&name), dir.join(&name))?;
                placed.files.push(dir.join(name));
            }
        } else {
            fs::rename(temporary.path(), &dir)?;
            // The temporary folder has become `dir`, so there is nothing to delete.
            let _ = temporary.keep();
            sync_name(&dir);
            placed.files = names.iter().map(|name| dir.join(name)).collect();
            placed.created = Some(dir);
        }
        if let Some(file) = placed.files.first() {
            sync_name(file);
        }
        Ok(placed)
    }
}

/// New files, which are removed again if the command fails.
#[derive(Debug)]
#[must_use = "only `keep` leaves the files"]
pub(crate) struct PlacedFolder {
    files: Vec<PathBuf>,
    /// The folder, if it is new too.
    created: Option<PathBuf>,
}

impl PlacedFolder {
    pub(crate) fn keep(mut self) {
        self.files.clear();
        self.created = None;
    }
}

impl Drop for PlacedFolder {
    fn drop(&mut self) {
        // The command reports the error that has caused this.
        for file in &self.files {
            let _ = fs::remove_file(file);
        }
        if let Some(dir) = &self.created {
            let _ = fs::remove_dir(dir);
        }
    }
}

fn reject_used(option: &str, dir: &Path) -> Result<(), Failure> {
    let is_empty = fs::read_dir(dir).map(|mut entries| entries.next().is_none());
    let problem = match is_empty {
        Ok(false) => "is not empty",
        Err(_) if dir.exists() => "is not a readable folder",
        Ok(true) | Err(_) => return Ok(()),
    };
    Err(Failure::new(format!("{} {problem}", dir.display()))
        .hint(format!("give {option} a new or empty folder")))
}
