//! `meta0 plan waves`: a mapping file for each wave, and one that undoes it.

use std::path::PathBuf;

use clap::{Args, ValueHint};

use crate::args::{FormatArgs, Hidden, ServicesArgs};
use crate::commands::plan::{Json, PlanFileArgs};
use crate::failure::Failure;
use crate::output::write_folder;
use crate::planning::{WrittenFile, emptied_note};
use crate::report::{PlanCounts, Report, Verdict};
use crate::text::note::Note;
use crate::text::words::escaped;

const HELP: &str = "\
Example:
  meta0 plan waves plan.json --mapping mapping.json --dir waves";

/// Write two mapping files for each wave: one makes its changes, one undoes them.
///
/// Each file has only the bases that the wave changes: wave-0001.json as they are after the wave,
/// and wave-0001.rollback.json as they are before it. Both have the format of `meta0_force`.
#[derive(Debug, Args)]
#[command(after_long_help = HELP)]
pub(crate) struct WavesArgs {
    #[command(flatten)]
    file: PlanFileArgs,

    #[command(flatten)]
    _services: Hidden<ServicesArgs>,

    /// New or empty folder for the files
    #[arg(long, value_name = "DIR", value_hint = ValueHint::DirPath, help_heading = "Output")]
    dir: PathBuf,

    #[command(flatten)]
    report: FormatArgs,
}

pub(super) fn run(mut args: WavesArgs) -> Result<Verdict, Failure> {
    args.file.fetch(None)?;
    let (plan, before) = args.file.read_to_apply()?;

    let mut files = Vec::new();
    let mut contents = Vec::new();
    for (place, wave) in plan.wave_partials(&before)?.enumerate() {
        let name = format!("wave-{:04}", place + 1);
        for (kind, path, partial) in [
            ("wave", format!("{name}.json"), wave.forward),
            ("rollback", format!("{name}.rollback.json"), wave.rollback),
        ] {
            let emptied = partial.unsaid().to_vec();
            files.push(WrittenFile { kind, path: path.clone(), emptied });
            contents.push((path, partial.into_json().unwrap_or_else(|| "{}".to_owned())));
        }
    }
    write_folder("--dir", &args.dir, &contents)?;

    let dir = escaped(&args.dir.to_string_lossy());
    let text = format!("{plan}\n{} files written to {dir}\n", files.len());
    let report =
        Report::new("plan waves", Verdict::DONE, text).notes(files.iter().filter_map(file_note));
    let json = Json { plan: PlanCounts::new(&plan), files: &files, foreign: &[] };
    report.print(&json, args.report.format, false)
}

/// A note about the bases that lose their last replica, which the file can't express.
fn file_note(file: &WrittenFile) -> Option<Note> {
    let note = emptied_note(&file.emptied)?;
    Some(Note { text: format!("{}: {}", file.path, note.text), ..note })
}
