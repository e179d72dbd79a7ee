//! `meta0 meta2 index`: adds the containers on the volumes of this machine to their indexes.

use std::path::PathBuf;
use std::thread;
use std::time::{Duration, Instant};

use clap::{Args, ValueHint};
use meta0::meta2::{Operation, Workload};
use serde::Serialize;

use super::tally::{Tally, or_interrupted};
use super::{Checked, CommonArgs};
use crate::commands::meta2::volume::{Leftovers, Paths, Volume};
use crate::failure::Failure;
use crate::live::{Namespace, duration};
use crate::report::Verdict;
use crate::system::signals::interrupt;
use crate::text::note::Note;
use crate::text::selection::Detail;
use crate::text::words::{agree, escaped, first_names, plural};

const COMMAND: &str = "meta2 index";

/// The maximum time between two checks for an interrupt.
const TICK: Duration = Duration::from_millis(100);

/// Add the containers on meta2 volumes to their indexes.
///
/// The attributes of each volume name its namespace and its service. The report names the files
/// that the directory doesn't assign to that service. Symbolic links are followed. No file is
/// changed.
#[derive(Debug, Args)]
#[command(mut_arg("rate", |option| option.default_value("3000")))]
pub(super) struct IndexArgs {
    /// Folders of meta2 services on this machine
    #[arg(value_name = "VOLUME", value_hint = ValueHint::DirPath, required = true)]
    volumes: Vec<PathBuf>,

    /// Remove the index entries of files that don't belong to their volume. The files stay
    #[arg(long)]
    remove_stray: bool,

    #[command(flatten)]
    common: CommonArgs,

    /// Repeat after a pause of this time, until a signal or the end of --for. The exit status is then 0
    #[arg(long, value_name = "TIME", value_parser = duration, help_heading = "Pace")]
    interval: Option<Duration>,
}

#[derive(Serialize)]
struct Json<'a> {
    volumes: Vec<VolumeJson<'a>>,
}

#[derive(Serialize)]
struct VolumeJson<'a> {
    volume: &'a str,
    #[serde(flatten)]
    workload: Workload,
    #[serde(flatten)]
    leftovers: Leftovers,
}

/// A round of the command. Only --interval leads to later rounds.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Round {
    First,
    Later,
}

impl Round {
    /// Handles the failure of one volume. It ends the first round. In a later round the command is
    /// a daemon, which goes on without this volume.
    fn skip_volume(self, failure: Failure) -> Result<(), Failure> {
        if self == Self::First {
            return Err(failure);
        }
        let _status = failure.print(Detail::All);
        Ok(())
    }
}

pub(super) fn run(args: &IndexArgs) -> Result<Verdict, Failure> {
    let start = Instant::now();
    let verdict = args.index_all(Round::First, start)?;
    let Some(interval) = args.interval else { return or_interrupted(verdict) };

    let is_over =
        || interrupt().is_some() || args.common.limit.is_some_and(|limit| start.elapsed() >= limit);
    loop {
        let pause_end = Instant::now() + interval;
        while !is_over() && Instant::now() < pause_end {
            thread::sleep(TICK);
        }
        if is_over() {
            return Ok(Verdict::DONE);
        }
        if let Err(failure) = args.index_all(Round::Later, start) {
            let _status = failure.print(Detail::All);
        }
    }
}

impl IndexArgs {
    /// Indexes all volumes once, and prints the report. `start` is that of the command.
    fn index_all(&self, round: Round, start: Instant) -> Result<Verdict, Failure> {
        let mut volumes = Vec::new();
        for path in &self.volumes {
            match Volume::open(path) {
                Ok(volume) => volumes.push(volume),
                Err(failure) => round.skip_volume(failure)?,
            }
        }
        let namespace = self.namespace(&volumes)?;

        // All volumes are checked before any is indexed, so that one question covers them all.
        let mut runs = Vec::new();
        let mut summaries = Vec::new();
        for volume in &volumes {
            match self.check(volume, &namespace) {
                Ok((checked, leftovers)) => {
                    let workload = checked.workload.clone();
                    summaries.push(VolumeJson { volume: &volume.name, workload, leftovers });
                    runs.push((checked, volume));
                }
                Err(failure) => round.skip_volume(failure)?,
            }
        }
        if round == Round::First {
            self.confirm(&summaries, &namespace)?;
        }

        let mut tally = Tally::new(COMMAND, &self.common, &namespace, Vec::new());
        if round == Round::Later {
            tally.count_limit_from(start);
        }
        for (checked, volume) in runs {
            tally.carry_out(checked, Some(volume))?;
        }
        tally.add_problems(summaries.iter().filter_map(VolumeJson::problem));
        tally.add_advice(summaries.iter().flat_map(VolumeJson::notes));
        tally.print(&Json { volumes: summaries })
    }

    fn confirm(&self, volumes: &[VolumeJson<'_>], namespace: &Namespace) -> Result<(), Failure> {
        let total: usize = volumes.iter().map(|volume| volume.workload.total).sum();
        let containers = plural(total, "container");
        let work = format!("{containers} on {} to index", plural(volumes.len(), "volume"));
        let deletes = self.remove_stray.then_some("the index entries of stray files");
        self.common.confirm(&work, deletes, namespace, &[])
    }

    /// Counts the files of a volume, and begins a run on them.
    fn check(
        &self,
        volume: &Volume,
        namespace: &Namespace,
    ) -> Result<(Checked, Leftovers), Failure> {
        let (containers, leftovers) = volume.crawl()?;
        let operation =
            Operation::Index { service: volume.service.clone(), remove_stray: self.remove_stray };
        let run = self.common.maintenance(operation, &self.common.options(namespace));
        let checked = self.common.check(run, Some(containers), namespace)?;
        Ok((checked, leftovers))
    }

    /// The namespace of all volumes. The arguments must not name another one.
    fn namespace(&self, volumes: &[Volume]) -> Result<Namespace, Failure> {
        let mut live = self.common.target.read()?;
        for Volume { name, namespace, .. } in volumes {
            let wanted = live.namespace.get_or_insert_with(|| namespace.clone());
            if wanted != namespace {
                let text = format!(
                    "{} belongs to the namespace {}, not {}",
                    escaped(name),
                    escaped(namespace),
                    escaped(wanted)
                );
                return Err(Failure::new(text).hint("use one command for each namespace"));
            }
        }
        live.find(COMMAND)
    }
}

impl VolumeJson<'_> {
    /// A sentence about some files of the volume, if there are any.
    fn sentence(&self, paths: &Paths, one: &str, several: &str) -> Option<String> {
        if paths.count == 0 {
            return None;
        }
        let files = agree(paths.count, one, several);
        let examples = first_names(paths.first.iter().take(2));
        Some(format!("{} has {files}, such as {examples}", self.volume))
    }

    fn problem(&self) -> Option<Note> {
        let text = self.sentence(&self.leftovers.broken_links, "broken link", "broken links")?;
        let hint = "the targets may have containers: mount their disks, or delete the links";
        Some(Note::with_hint("broken_links", text, hint))
    }

    fn notes(&self) -> Vec<Note> {
        let Leftovers { other_files, set_aside, renamed, .. } = &self.leftovers;
        let mut notes = Vec::new();
        if let Some(text) = self.sentence(renamed, "damaged file", "damaged files") {
            let hints = [
                "their containers count while the directory names this service",
                "`meta0 meta2 rebuild` fetches intact files. Save the damaged files of containers \
                 that it calls lost",
            ];
            notes.push(Note::new("renamed", text).hints(hints));
        }
        if let Some(text) =
            self.sentence(set_aside, "file in its folder orphans", "files in its folder orphans")
        {
            let hint = "no service uses these files, so they don't count. Save those that you need \
                        before you wipe the disk";
            notes.push(Note::with_hint("set_aside", text, hint));
        }
        if let Some(text) =
            self.sentence(other_files, "file that is no container", "files that are no containers")
        {
            notes.push(Note::new("other_files", text));
        }
        notes
    }
}
