//! `meta0 plan status`: which changes of a plan are done.

use clap::Args;

use crate::args::{FormatArgs, Hidden, ServicesArgs};
use crate::commands::plan::{NEW_PLAN, PlanFileArgs, diff_hint};
use crate::failure::Failure;
use crate::planning::interrupted_note;
use crate::report::{Report, Verdict};
use crate::text::note::Note;

const HELP: &str = "\
Example:
  openio directory dump > mapping-now.json
  meta0 plan status plan.json --mapping mapping-now.json

Exit status:
  0  all changes are done
  1  changes are left
  2  changes are left, and somebody else changed the mapping too, or a file can't be read";

/// Show which changes of a plan are done.
#[derive(Debug, Args)]
#[command(after_long_help = HELP)]
#[command(mut_arg("mapping", |mapping| mapping.help("Current mapping; - is standard input")))]
pub(crate) struct StatusArgs {
    #[command(flatten)]
    file: PlanFileArgs,

    #[command(flatten)]
    _services: Hidden<ServicesArgs>,

    #[command(flatten)]
    report: FormatArgs,
}

pub(super) fn run(mut args: StatusArgs) -> Result<Verdict, Failure> {
    args.file.fetch(None)?;
    let (plan, mapping) = args.file.read()?;
    let progress = plan.progress(&mapping);

    let verdict = Verdict::for_progress(&progress);
    let mut report = Report::new("plan status", verdict, format!("{verdict}: {progress}\n"));
    if !progress.is_on_the_way() {
        let text = "somebody else has changed the mapping";
        let new_plan = if progress.is_done() { None } else { Some(NEW_PLAN) };
        let diff = diff_hint(&plan, args.file.mapping()?);
        report.notes.push(Note::new("foreign", text).hints(new_plan).hint(diff));
    }
    let warning = interrupted_note(&args.file.plan);
    report.warnings(warning.as_slice()).print(&progress, args.report.format, false)
}
