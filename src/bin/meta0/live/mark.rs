//! The marks of runs on this machine. A run locks its journal, so a free lock shows that it has
//! ended.

use std::fmt::Write as _;
use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use gethostname::gethostname;
use meta0::run::RunMark;
use sha2::{Digest, Sha256};

/// The mark of a run that begins at this time. Like its journal, it is the same for all links to
/// the plan.
pub(crate) fn own_mark(plan: &Path, time: u64) -> RunMark {
    let plan = plan.canonicalize().unwrap_or_else(|_| plan.to_owned());
    let mut mark = RunMark::new(plan.to_string_lossy(), gethostname().to_string_lossy(), time);
    let folder = plan.parent().and_then(folder_id).unwrap_or_default();
    let plan_digest = digest(&plan).unwrap_or_default();
    mark.fingerprint = Some(format!("{plan_digest} {folder}"));
    mark
}

/// The device and the inode of a folder. Equal paths lead to one journal only in the same folder.
#[cfg(unix)]
fn folder_id(folder: &Path) -> Option<String> {
    use std::os::unix::fs::MetadataExt;
    let metadata = folder.metadata().ok()?;
    Some(format!("{}:{}", metadata.dev(), metadata.ino()))
}

#[cfg(not(unix))]
fn folder_id(_: &Path) -> Option<String> {
    None
}

/// The SHA-256 hash of a file, in hex.
pub(crate) fn digest(path: &Path) -> io::Result<String> {
    let mut file = File::open(path)?;
    let mut hash = Sha256::new();
    let mut piece = vec![0; 64 << 10];
    while let size @ 1.. = file.read(&mut piece)? {
        hash.update(&piece[..size]);
    }

    let mut hex = String::new();
    for byte in hash.finalize() {
        write!(hex, "{byte:02x}").expect("a string takes any text");
    }
    Ok(hex)
}

/// The path of the journal of a plan file, or of a link to it.
pub(crate) fn journal_path(plan: &Path) -> PathBuf {
    let mut name = plan.file_name().unwrap_or_default().to_owned();
    name.push(".journal");
    plan.with_file_name(name)
}

/// Whether a run was on this machine, and its process is gone. A journal that can't be opened
/// shows nothing.
pub(crate) fn is_killed(mark: &RunMark) -> bool {
    let plan = Path::new(&mark.plan);
    let journal = journal_path(plan);
    let is_unlocked =
        journal.is_file() && File::open(journal).is_ok_and(|file| file.try_lock_shared().is_ok());
    // Another machine can have another plan at the same path.
    is_unlocked && mark.is_same_plan(&own_mark(plan, mark.time))
}
