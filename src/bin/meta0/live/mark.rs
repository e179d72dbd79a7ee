//! The marks of runs on this machine. A run locks its journal, so a free lock shows that it has ended.

use std::fs::File;
use std::path::Path;

use gethostname::gethostname;
use meta0::RunMark;

/// The mark of a run that begins at this time. Like its journal, it is the same for all links to the plan.
pub(crate) fn own_mark(plan: &Path, time: u64) -> RunMark {
    let plan = plan.canonicalize().unwrap_or_else(|_| plan.to_owned());
    RunMark::new(plan.to_string_lossy(), gethostname().to_string_lossy(), time)
}

/// Whether a run was on this machine, and its process is gone. A journal that can't be opened shows nothing.
pub(crate) fn is_killed(mark: &RunMark) -> bool {
    let journal = Path::new(&mark.plan).with_added_extension("journal");
    mark.machine == gethostname().to_string_lossy()
        && journal.is_file()
        && File::open(journal).is_ok_and(|file| file.try_lock_shared().is_ok())
}
