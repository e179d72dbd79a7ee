//! The volume of a meta2 service on this machine. Nothing here opens or changes a file.

use std::io;
use std::path::{Path, PathBuf};

use meta0::meta2::Container;
use serde::Serialize;
use walkdir::{DirEntry, WalkDir};

use super::containers::Containers;
use crate::failure::{Failure, Kind};
use crate::words::escaped;

/// The folders of a volume that have no databases.
const SKIPPED: [&str; 2] = ["tmp", "lost+found"];

/// The endings of the journals beside a database.
const JOURNALS: [&str; 3] = [".meta2-journal", ".meta2-wal", ".meta2-shm"];

/// The number of other files that are named.
const NAMED: usize = 10;

pub(crate) struct Volume {
    path: PathBuf,
    /// The path, as reports show it.
    pub(crate) name: String,
    pub(crate) namespace: String,
    pub(crate) service: String,
}

/// The files of a volume that are no databases.
#[derive(Debug, Default, Serialize)]
pub(crate) struct OtherFiles {
    pub(crate) count: usize,
    pub(crate) first: Vec<String>,
}

impl Volume {
    /// Reads the attributes that a service gives its volume when it starts.
    pub(crate) fn open(path: &Path) -> Result<Self, Failure> {
        let name = path.to_string_lossy().into_owned();
        let invalid = |text: String| {
            let hint = "name the folder that a meta2 service was started with. A copy of it has these \
                        attributes only if it was made with `cp -a` or `rsync -X`";
            Failure::new(format!("{} {text}", escaped(&name))).of_kind(Kind::Input).hint(hint)
        };
        let attribute = |key: &str| match xattr::get_deref(path, key) {
            Ok(Some(value)) => {
                Ok(String::from_utf8_lossy(&value).trim_end_matches('\0').to_owned())
            }
            Ok(None) => Err(invalid(format!("has no attribute {key}"))),
            Err(error) => Err(unreadable(&name, &error)),
        };
        let kind = attribute("user.server.type")?;
        if kind != "meta2" {
            return Err(invalid(format!("is a volume of {}, not of meta2", escaped(&kind))));
        }
        let (namespace, service) = (attribute("user.server.ns")?, attribute("user.server.id")?);
        Ok(Self { path: path.to_owned(), name, namespace, service })
    }

    /// The regular files, in the order of their names. One that has just vanished is left out.
    fn files(&self) -> impl Iterator<Item = io::Result<DirEntry>> + Send + use<> {
        let is_skipped =
            |it: &DirEntry| it.depth() == 1 && SKIPPED.iter().any(|name| it.file_name() == *name);
        let all = WalkDir::new(&self.path).sort_by_file_name().into_iter();
        let all = all.filter_entry(move |it| !is_skipped(it)).map(|it| it.map_err(io::Error::from));
        all.filter(|entry| match entry {
            Ok(entry) => entry.file_type().is_file(),
            Err(error) => error.kind() != io::ErrorKind::NotFound,
        })
    }

    /// Counts the databases. They are listed again when a run needs them, since clients create and
    /// delete containers meanwhile.
    pub(crate) fn crawl(&self) -> Result<(Containers, OtherFiles), Failure> {
        let (mut count, mut others) = (0, OtherFiles::default());
        for entry in self.files() {
            let entry = entry.map_err(|error| unreadable(&self.name, &error))?;
            let path = entry.path().to_string_lossy();
            if container_of(&entry).is_some() {
                count += 1;
            } else if !JOURNALS.iter().any(|ending| path.ends_with(ending)) {
                others.count += 1;
                others.first.extend((others.count <= NAMED).then(|| path.into_owned()));
            }
        }
        let containers =
            self.files().filter_map(|entry| entry.map(|it| container_of(&it)).transpose());
        Ok((Containers::new(count, containers), others))
    }
}

/// The container of a file with the name `ID.SEQ.meta2`.
fn container_of(entry: &DirEntry) -> Option<Container> {
    entry.file_name().to_str()?.strip_suffix(".meta2").filter(|it| it.contains('.'))?.parse().ok()
}

fn unreadable(name: &str, error: &io::Error) -> Failure {
    Failure::because(format!("can't read {}", escaped(name)), error).of_kind(Kind::Input)
}
