//! `meta0 plan`: the commands for plan files.

mod apply;
mod files;
mod rest_undo;
mod run;
mod runner;
mod show;
mod status;
mod verify;
mod waves;

use clap::{Args, Subcommand};

use crate::failure::Failure;
use crate::report::Verdict;

const HELP: &str = "\
Example: write a plan, verify it, and carry it out:
  meta0 rebalance --services services.json --mapping mapping.json --min-dist 2 \\
    --drain 10.0.1.1:6111 --plan plan.json
  meta0 plan verify plan.json --services services.json --mapping mapping.json
  meta0 plan run plan.json --namespace OPENIO --proxy http://10.0.0.1:6006";

/// Show, verify, carry out, continue or undo a plan file.
#[derive(Debug, Args)]
#[command(after_long_help = HELP)]
pub(crate) struct PlanCommandArgs {
    #[command(subcommand)]
    command: PlanCommand,
}

#[derive(Debug, Subcommand)]
enum PlanCommand {
    Show(show::ShowArgs),
    Verify(verify::VerifyArgs),
    Run(run::RunArgs),
    Status(status::StatusArgs),
    Apply(apply::ApplyArgs),
    /// Plan the remaining changes of a plan.
    ///
    /// Bases that somebody else changed stay as they are. The report names them.
    #[command(after_long_help = rest_undo::REST_HELP)]
    Rest(rest_undo::RestUndoArgs),
    /// Plan the way back to the mapping before a plan.
    ///
    /// Replicas return to the services that had them. With --services, the report names those that
    /// are down.
    #[command(after_long_help = rest_undo::UNDO_HELP)]
    Undo(rest_undo::RestUndoArgs),
    Waves(waves::WavesArgs),
    Runner(runner::RunnerArgs),
}

pub(crate) fn run(args: PlanCommandArgs) -> Result<Verdict, Failure> {
    match args.command {
        PlanCommand::Show(args) => show::run(&args),
        PlanCommand::Verify(args) => verify::run(args),
        PlanCommand::Run(args) => run::run(&args),
        PlanCommand::Status(args) => status::run(args),
        PlanCommand::Apply(args) => apply::run(args),
        PlanCommand::Rest(args) => rest_undo::run(args, false),
        PlanCommand::Undo(args) => rest_undo::run(args, true),
        PlanCommand::Waves(args) => waves::run(args),
        PlanCommand::Runner(args) => runner::run(&args),
    }
}
