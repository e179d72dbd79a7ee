//! The volume of a meta2 service on this machine. Nothing here opens or changes a file.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use meta0::meta2::{Container, Handled};
use serde::Serialize;
use walkdir::{DirEntry, WalkDir};

use crate::failure::{Failure, Kind};
use crate::input::containers::Containers;
use crate::text::words::escaped;

/// The folders of a volume that have no databases.
const SKIPPED: [&str; 2] = ["tmp", "lost+found"];

/// The folder to which the crawler of OpenIO moves stray files. No service reads them there.
const ORPHANS: &str = "orphans";

/// The endings of the journals of a database.
const JOURNALS: [&str; 3] = [".meta2-journal", ".meta2-wal", ".meta2-shm"];

/// The ending that a service adds to a damaged file.
pub(crate) const CORRUPTED: &str = ".corrupted";

/// The number of leftovers of each kind that are named.
const NAMED: usize = 10;

pub(crate) struct Volume {
    path: PathBuf,
    /// The path, as reports show it.
    pub(crate) name: String,
    pub(crate) namespace: String,
    pub(crate) service: String,
    pending: Arc<Mutex<Vec<Pending>>>,
}

/// A container that a run has taken and not yet handled.
struct Pending {
    container: Container,
    /// The path of its file.
    path: String,
}

/// The files of a volume that are no usable databases.
#[derive(Debug, Default, Serialize)]
pub(crate) struct Leftovers {
    pub(crate) other_files: Paths,
    /// The damaged files that the service has renamed.
    pub(crate) renamed: Paths,
    /// The files in the folder `orphans`.
    pub(crate) set_aside: Paths,
    /// The symbolic links without a target. The target can be a disk that isn't mounted.
    pub(crate) broken_links: Paths,
}

#[derive(Debug, Default, Serialize)]
pub(crate) struct Paths {
    pub(crate) count: usize,
    pub(crate) first: Vec<String>,
}

impl Paths {
    fn add(&mut self, path: String) {
        self.count += 1;
        if self.count <= NAMED {
            self.first.push(path);
        }
    }
}

impl Volume {
    /// Reads the attributes that a service gives its volume when it starts.
    pub(crate) fn open(path: &Path) -> Result<Self, Failure> {
        let name = path.to_string_lossy().into_owned();
        let kind = attribute(path, "user.server.type")?;
        if kind != "meta2" {
            let fact = format!("is a volume of {}, not of meta2", escaped(&kind));
            return Err(not_a_volume(&name, &fact));
        }
        let namespace = attribute(path, "user.server.ns")?;
        let service = attribute(path, "user.server.id")?;
        Ok(Self { path: path.to_owned(), name, namespace, service, pending: Arc::default() })
    }

    /// All files in the order of their names. A service follows symbolic links, so this does too.
    fn files(&self) -> impl Iterator<Item = io::Result<File>> + Send + use<> {
        let walk = WalkDir::new(&self.path).follow_links(true).sort_by_file_name();
        let entries = walk.into_iter().filter_entry(|entry| !is_skipped(entry));
        let orphans = self.path.join(ORPHANS);
        entries.filter_map(move |entry| match entry {
            Ok(entry) => File::of(&entry, &orphans).map(Ok),
            Err(error) => File::of_error(error).transpose(),
        })
    }

    /// Counts the databases. They are listed again when a run needs them, since clients create and
    /// delete containers meanwhile.
    pub(crate) fn crawl(&self) -> Result<(Containers, Leftovers), Failure> {
        let mut count = 0;
        let mut leftovers = Leftovers::default();
        for file in self.files() {
            match file.map_err(|error| unreadable(&self.name, &error))? {
                File::Database(..) => count += 1,
                File::Renamed(container, path) => {
                    if container.is_some() {
                        count += 1;
                    }
                    leftovers.renamed.add(path);
                }
                File::SetAside(path) => leftovers.set_aside.add(path),
                File::BrokenLink(path) => leftovers.broken_links.add(path),
                File::Other(path) => leftovers.other_files.add(path),
            }
        }
        Ok((Containers::new(count, self.containers()), leftovers))
    }

    /// Lists the containers, and keeps the path of each for [`Self::take_path`].
    fn containers(&self) -> impl Iterator<Item = io::Result<Container>> + Send + use<> {
        let pending = Arc::clone(&self.pending);
        self.files().filter_map(move |file| match file {
            Ok(File::Database(container, path) | File::Renamed(Some(container), path)) => {
                let mut pending = pending.lock().unwrap_or_else(PoisonError::into_inner);
                pending.push(Pending { container: container.clone(), path });
                Some(Ok(container))
            }
            Ok(_) => None,
            Err(error) => Some(Err(error)),
        })
    }

    /// The path of the file that a run has handled. Call this once for each result.
    pub(crate) fn take_path(&self, handled: &Handled) -> Option<String> {
        let name = format!("{}.{}", handled.container, handled.sequence.unwrap_or(1));
        let container: Container = name.parse().ok()?;
        let mut pending = self.pending.lock().unwrap_or_else(PoisonError::into_inner);
        let place = pending.iter().position(|entry| entry.container == container)?;
        Some(pending.remove(place).path)
    }
}

/// A file of a volume, with its path.
enum File {
    Database(Container, String),
    /// The directory may still name the service. So this file stands for its container, unless the
    /// service has a new file.
    Renamed(Option<Container>, String),
    SetAside(String),
    BrokenLink(String),
    Other(String),
}

impl File {
    /// `None` for a folder or a journal.
    fn of(entry: &DirEntry, orphans: &Path) -> Option<Self> {
        let path = entry.path().to_string_lossy().into_owned();
        let is_journal = JOURNALS.iter().any(|ending| path.ends_with(ending));
        if !entry.file_type().is_file() || is_journal {
            return None;
        }
        if entry.path().starts_with(orphans) {
            return Some(Self::SetAside(path));
        }
        let Some(container) = container_of(entry) else { return Some(Self::Other(path)) };
        if !path.ends_with(CORRUPTED) {
            return Some(Self::Database(container, path));
        }
        let is_replaced = entry.path().with_extension("").exists();
        Some(Self::Renamed((!is_replaced).then_some(container), path))
    }

    /// The broken link that has caused an error in a listing. `None` if the error is harmless.
    fn of_error(error: walkdir::Error) -> io::Result<Option<Self>> {
        // The target of such a link is a folder that is being listed.
        if error.loop_ancestor().is_some() {
            return Ok(None);
        }
        // A file that can't be read may be a container, and a volume that is gone is not empty.
        if error.depth() == 0 || !is_not_found(&error) {
            return Err(error.into());
        }
        // Unless this is a link, a client has just deleted the file.
        let link = error.path().filter(|path| path.is_symlink());
        Ok(link.map(|link| Self::BrokenLink(link.to_string_lossy().into_owned())))
    }
}

/// The container of a file with the name `ID.SEQ.meta2`, or `ID.SEQ.meta2.corrupted`.
fn container_of(entry: &DirEntry) -> Option<Container> {
    let name = entry.file_name().to_str()?;
    let original_name = name.trim_suffix(CORRUPTED);
    let stem = original_name.strip_suffix(".meta2")?;
    let has_sequence = stem.contains('.');
    if has_sequence { stem.parse().ok() } else { None }
}

fn is_skipped(entry: &DirEntry) -> bool {
    entry.depth() == 1 && SKIPPED.iter().any(|name| entry.file_name() == *name)
}

/// An extended attribute of the folder of a volume.
#[cfg(unix)]
fn attribute(volume: &Path, key: &str) -> Result<String, Failure> {
    let name = volume.to_string_lossy();
    match xattr::get_deref(volume, key) {
        Ok(Some(value)) => Ok(String::from_utf8_lossy(&value).trim_end_matches('\0').to_owned()),
        Ok(None) => Err(not_a_volume(&name, &format!("has no attribute {key}"))),
        Err(error) => Err(unreadable(&name, &error)),
    }
}

#[cfg(not(unix))]
fn attribute(volume: &Path, _: &str) -> Result<String, Failure> {
    let error = io::Error::other("the attributes of a volume can be read only on Unix");
    Err(unreadable(&volume.to_string_lossy(), &error)
        .hint("run this command on the host of the meta2 service"))
}

/// The failure for a folder whose attributes are not those of a meta2 volume.
fn not_a_volume(name: &str, fact: &str) -> Failure {
    Failure::new(format!("{} {fact}", escaped(name))).of_kind(Kind::Input).hints([
        "name the folder that a meta2 service was started with",
        "a copy has these attributes only if it was made with `cp -a` or `rsync -X`",
    ])
}

fn is_not_found(error: &walkdir::Error) -> bool {
    error.io_error().is_some_and(|cause| cause.kind() == io::ErrorKind::NotFound)
}

fn unreadable(name: &str, error: &io::Error) -> Failure {
    Failure::because(format!("can't read {}", escaped(name)), error).of_kind(Kind::Input)
}
