//! `meta0 plan apply`: the mapping after a plan, or after some of its waves.

use clap::{Args, ValueHint};

use crate::args::{FormatArgs, Hidden, ServicesArgs, WaveArgs, at_least};
use crate::commands::plan::{PlanFileArgs, finish};
use crate::failure::Failure;
use crate::output::Output;
use crate::planning::{PlanFiles, assumed_cluster};
use crate::report::Verdict;

const HELP: &str = "\
Example: write the mapping after the first wave, whole or only the changed bases:
  meta0 plan apply plan.json --mapping mapping.json --waves 1 -o after.json
  meta0 plan apply plan.json --mapping mapping.json --waves 1 -o part.json --partial";

/// Write a file with the mapping after a plan, or after its first waves.
#[derive(Debug, Args)]
#[command(after_long_help = HELP)]
pub(crate) struct ApplyArgs {
    #[command(flatten)]
    file: PlanFileArgs,

    #[command(flatten)]
    _services: Hidden<ServicesArgs>,

    /// Number of waves to apply [default: all]
    #[arg(long, value_name = "N", value_parser = at_least(0), allow_negative_numbers = true)]
    waves: Option<usize>,

    /// Write the mapping, in the format of `meta0_force`. - is standard output; the report
    /// then goes to standard error
    #[arg(short, long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    #[arg(help_heading = "Output")]
    output: Output,

    /// Write only the changed bases, for a merge by meta0
    #[arg(long, help_heading = "Output", hide_short_help = true)]
    partial: bool,

    #[command(flatten)]
    report: FormatArgs,
}

pub(super) fn run(mut args: ApplyArgs) -> Result<Verdict, Failure> {
    args.file.fetch(None)?;
    let no_plan = WaveArgs::default();
    let files = PlanFiles::new(args.file.mapping()?, Some(&args.output), args.partial, &no_plan);
    let files = files.checked_against(&args.file.inputs())?;
    let (plan, before) = args.file.read_to_apply()?;

    let total = plan.waves().len();
    let waves = args.waves.unwrap_or(total);
    if waves > total {
        return Err(Failure::new(format!("--waves {waves}: the plan has only {total}")));
    }
    let (applied, _) = plan.split_at(&before, waves)?;
    let after = before.apply(&applied)?;

    let cluster = assumed_cluster(&before, &after)?;
    let staged = files.stage(&applied, (&before, &cluster), &after)?;
    let noun = if total == 1 { "wave" } else { "waves" };
    let title = format!("applied {waves} of {total} {noun}");
    finish("plan apply", &title, &applied, &[], staged, args.report.format)
}
