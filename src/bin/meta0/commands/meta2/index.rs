//! `meta0 meta2 index`: adds the containers on the volumes of this machine to their indexes.

use std::path::PathBuf;
use std::thread;
use std::time::{Duration, Instant};

use clap::{Args, ValueHint};
use meta0::meta2::{Operation, Workload};
use serde::Serialize;

use super::tally::{Tally, or_interrupted};
use super::{Checked, CommonArgs};
use crate::failure::Failure;
use crate::input::volume::{Leftovers, Paths, Volume};
use crate::live::{Namespace, duration};
use crate::report::Verdict;
use crate::system::signals::interrupt;
use crate::text::note::Note;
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
#[command(mut_arg("rate", |it| it.default_value("3000")))]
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

pub(super) fn run(args: &IndexArgs) -> Result<Verdict, Failure> {
    let start = Instant::now();
    let first = args.round(true, start)?;
    let Some(interval) = args.interval else { return or_interrupted(first) };
    let is_over =
        || interrupt().is_some() || args.common.limit.is_some_and(|it| start.elapsed() >= it);
    loop {
        let end = Instant::now() + interval;
        while !is_over() && Instant::now() < end {
            thread::sleep(TICK);
        }
        if is_over() {
            return Ok(Verdict::DONE);
        }
        if let Err(failure) = args.round(false, start) {
            _ = failure.print();
        }
    }
}

impl IndexArgs {
    /// Indexes all volumes once, and prints the report. `start` is that of the command.
    fn round(&self, is_first: bool, start: Instant) -> Result<Verdict, Failure> {
        let common = &self.common;
        // A daemon goes on without a volume that fails.
        let passes =
            |failure: Failure| if is_first { Err(failure) } else { Ok(_ = failure.print()) };
        let mut volumes = Vec::new();
        for path in &self.volumes {
            Volume::open(path).map(|volume| volumes.push(volume)).or_else(passes)?;
        }
        let namespace = self.namespace(&volumes)?;
        let (mut runs, mut json) = (Vec::new(), Vec::new());
        for volume in &volumes {
            let checked = self.check(volume, &namespace).map(|(checked, leftovers)| {
                let workload = checked.workload.clone();
                json.push(VolumeJson { volume: &volume.name, workload, leftovers });
                runs.push((checked, volume));
            });
            checked.or_else(passes)?;
        }
        let total: usize = json.iter().map(|it| it.workload.total).sum();
        if is_first {
            let what = format!(
                "{} on {} to index",
                plural(total, "container"),
                plural(volumes.len(), "volume")
            );
            let entries = self.remove_stray.then_some("the index entries of stray files");
            common.confirm(&what, entries, &namespace, &[])?;
        }
        let mut tally = Tally::new(COMMAND, common, &namespace, Vec::new());
        if !is_first {
            tally.count_limit_from(start);
        }
        for (checked, volume) in runs {
            tally.carry_out(checked, Some(volume))?;
        }
        tally.complain(json.iter().filter_map(VolumeJson::problem));
        tally.advise(json.iter().flat_map(VolumeJson::notes));
        tally.print(&Json { volumes: json })
    }

    /// Counts the files of a volume, and begins a run on them.
    fn check(
        &self,
        volume: &Volume,
        namespace: &Namespace,
    ) -> Result<(Checked, Leftovers), Failure> {
        let (common, (containers, leftovers)) = (&self.common, volume.crawl()?);
        let operation =
            Operation::Index { service: volume.service.clone(), remove_stray: self.remove_stray };
        let run = common.maintenance(operation, &common.options(namespace));
        Ok((common.check(run, Some(containers), namespace)?, leftovers))
    }

    /// The namespace of all volumes. The arguments must not name another one.
    fn namespace(&self, volumes: &[Volume]) -> Result<Namespace, Failure> {
        let mut live = self.common.target.read()?;
        for Volume { name, namespace, .. } in volumes {
            let wanted = live.namespace.get_or_insert_with(|| namespace.clone());
            if wanted != namespace {
                let [name, own, wanted] = [name, namespace, wanted].map(|it| escaped(it));
                return Err(Failure::new(format!(
                    "{name} belongs to the namespace {own}, not {wanted}"
                ))
                .hint("use one command for each namespace"));
            }
        }
        live.find(COMMAND)
    }
}

impl VolumeJson<'_> {
    /// A sentence about some files of the volume, if there are any.
    fn has(&self, Paths { count, first }: &Paths, one: &str, several: &str) -> Option<String> {
        let (files, some) = (agree(*count, one, several), first_names(first.iter().take(2)));
        (*count > 0).then(|| format!("{} has {files}, such as {some}", self.volume))
    }

    fn problem(&self) -> Option<Note> {
        let text = self.has(&self.leftovers.broken_links, "broken link", "broken links")?;
        let hint = "the targets may have containers: mount their disks, or delete the links";
        Some(Note::with_hint("broken_links", text, hint))
    }

    fn notes(&self) -> impl Iterator<Item = Note> {
        let Leftovers { other_files, set_aside, renamed, .. } = &self.leftovers;
        let others =
            self.has(other_files, "file that is no container", "files that are no containers");
        let aside =
            self.has(set_aside, "file in its folder orphans", "files in its folder orphans");
        let hint = "no service uses these files, so they don't count. Save those that you need \
                    before you wipe the disk";
        let aside = aside.map(|text| Note::with_hint("set_aside", text, hint));
        let renamed = self.has(renamed, "damaged file", "damaged files");
        let hints = [
            "their containers count while the directory names this service",
            "`meta0 meta2 rebuild` fetches whole files. Save the damaged files of containers that it \
             calls lost",
        ];
        let renamed = renamed.map(|text| Note::new("renamed", text).hints(hints));
        renamed.into_iter().chain(aside).chain(others.map(|text| Note::new("other_files", text)))
    }
}
