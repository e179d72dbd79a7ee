//! `meta0 plan`: the commands for plan files, and the input and output that they share.

mod apply;
mod rest_undo;
mod run;

mod show;
mod status;
mod verify;

use std::collections::BTreeSet;

use clap::{Arg, Args, Subcommand, ValueHint};
use meta0::{Base, Change, Location, Plan, PrefixMapping, Service, Topology};
use serde::Serialize;

use self::rest_undo::Direction;
use crate::args::{Format, Hidden, RuleArgs, missing_input};
use crate::failure::Failure;
use crate::input::{FileKind, Input};
use crate::output::{Named, Staged, reject_shared_stdin};
use crate::planning::{NO_FILE_WRITTEN, WrittenFile};
use crate::report::{PlanCounts, Report, Verdict};
use crate::text::words::{agree, first_bases, quoted_path};

const HELP: &str = "\
Example: write a plan, verify it, and carry it out:
  meta0 rebalance --services services.json --mapping mapping.json \\
    --drain 10.0.1.1:6111 --plan plan.json
  meta0 plan verify plan.json --services services.json --mapping mapping.json
  meta0 plan run plan.json --namespace OPENIO --proxy http://10.0.0.1:6006";

/// The first hint for a mapping that somebody else has changed.
const NEW_PLAN: &str = "make a new plan with `meta0 rebalance --plan NEW`. It also finishes the \
                        bases that have a replica too many";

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
    /// If somebody else changed the mapping, the bases that the plan could harm stay as they are.
    /// The report names them.
    #[command(after_long_help = rest_undo::REST_HELP)]
    Rest(rest_undo::RestUndoArgs),
    /// Plan the rollback to the mapping before a plan.
    ///
    /// Replicas return to the services that had them. With --services, the report names the
    /// services that are down.
    #[command(after_long_help = rest_undo::UNDO_HELP)]
    Undo(rest_undo::RestUndoArgs),
}

pub(crate) fn run(args: PlanCommandArgs) -> Result<Verdict, Failure> {
    match args.command {
        PlanCommand::Show(args) => show::run(&args),
        PlanCommand::Verify(args) => verify::run(args),
        PlanCommand::Run(args) => run::run(&args),
        PlanCommand::Status(args) => status::run(args),
        PlanCommand::Apply(args) => apply::run(args),
        PlanCommand::Rest(args) => rest_undo::run(args, Direction::Rest),
        PlanCommand::Undo(args) => rest_undo::run(args, Direction::Undo),
    }
}

/// The hint for a plan that fills services which should get no replicas.
const CLOSED_RECEIVERS: &str = "make a new plan, unless these services are meant to get replicas";

/// A plan file and a mapping.
#[derive(Debug, Args)]
#[command(mut_args(show_namespace))]
pub(super) struct PlanFileArgs {
    /// Plan file; - is standard input
    #[arg(id = "made_plan", value_name = "PLAN", value_hint = ValueHint::FilePath)]
    pub(super) plan: Input,

    /// A plan file has its own rules, but not the weights of the services.
    #[command(flatten)]
    pub(super) rules: Hidden<RuleArgs>,

    /// Mapping that the plan was made for; - is standard input
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, help_heading = "Input")]
    mapping: Option<Input>,
}

fn show_namespace(option: Arg) -> Arg {
    let is_used = matches!(option.get_long(), Some("namespace" | "proxy"));
    if is_used { option.hide(false) } else { option }
}

impl PlanFileArgs {
    pub(super) const fn inputs(&self) -> [Named<'_, Input>; 2] {
        [("PLAN", Some(&self.plan)), ("--mapping", self.mapping.as_ref())]
    }

    /// Fetches the mapping and `services` from the namespace, unless a file is named for the
    /// mapping.
    pub(super) fn fetch(&mut self, services: Option<&mut Option<Input>>) -> Result<(), Failure> {
        if self.mapping.is_some() {
            return Ok(());
        }
        let mut rules = self.rules.0.clone().unwrap_or_default();
        rules.read_file()?;
        rules.fetch(services, Some(&mut self.mapping))?;
        self.rules.0.get_or_insert_default().live.states = rules.live.states;
        Ok(())
    }

    pub(super) fn mapping(&self) -> Result<&Input, Failure> {
        self.mapping.as_ref().ok_or_else(|| missing_input("--mapping", FileKind::MAPPING))
    }

    pub(super) fn read(&self) -> Result<(Plan, PrefixMapping), Failure> {
        reject_shared_stdin(&self.inputs())?;
        let plan = self.plan.read_plan()?;
        let file = self.mapping()?;
        let mapping = file.read_mapping(plan.digits(), known_services(&plan).as_ref())?;
        reject_other_mapping(&plan, file, &mapping)?;
        Ok((plan, mapping))
    }

    /// Reads the files for a command that applies the plan. Fails if somebody edited its changes.
    pub(super) fn read_to_apply(&self) -> Result<(Plan, PrefixMapping), Failure> {
        let (plan, before) = self.read()?;
        let after = before
            .apply(&plan)
            .map_err(|error| Failure::impossible("the plan does not fit the mapping", &error))?;
        if after.digest() == plan.digest_afterwards() {
            return Ok((plan, before));
        }
        let message =
            format!("{}: its changes don't lead to the mapping of `digest_after`", self.plan);
        Err(Failure::new(message).hint("somebody edited the file: make a new plan"))
    }
}

/// The services that a plan knows by both ID and address, so that a mapping can use either name.
/// `None` if there are none.
pub(super) fn known_services(plan: &Plan) -> Option<Topology> {
    let service = |(id, address)| Service::new(address, Location::of_host(address)).with_id(id);
    let services: Vec<_> = plan.replaced_names().map(service).collect();
    if services.is_empty() { None } else { Topology::new(services).ok() }
}

/// Fails if a mapping has none of the services of a plan, or lacks bases whose replicas it moves.
pub(super) fn reject_other_mapping(
    plan: &Plan,
    file: &Input,
    mapping: &PrefixMapping,
) -> Result<(), Failure> {
    reject_other_cluster(plan, file, mapping.names())?;

    let mut missing = BTreeSet::new();
    for change in plan.changes() {
        if is_move(&change) && mapping.services_of(change.base).len() == 0 {
            missing.insert(change.base);
        }
    }
    if missing.is_empty() {
        return Ok(());
    }
    let missing = Vec::from_iter(missing);
    let are = agree(missing.len(), "base of the plan is", "bases of the plan are");
    let examples = first_bases(&missing);
    let text = format!("{are} missing from {file} ({examples}): is it a truncated dump?");
    Err(Failure::new(text).hint("dump the mapping again"))
}

/// Whether a change is neither an addition nor a removal.
const fn is_move(change: &Change<'_>) -> bool {
    change.from.is_some() && change.to.is_some()
}

/// Fails if a file has none of the services of a plan. `names` are the services of the file.
pub(super) fn reject_other_cluster<'a>(
    plan: &Plan,
    file: &Input,
    names: impl Iterator<Item = &'a str>,
) -> Result<(), Failure> {
    let names: BTreeSet<_> = names.collect();
    let is_known = |name: Option<&str>| name.is_some_and(|name| names.contains(name));
    // Only moves count. The file may lack the service of an addition or a removal for a good
    // reason.
    let mut moves = plan.changes().filter(is_move).peekable();
    let has_moves = moves.peek().is_some();
    if !has_moves || moves.any(|change| is_known(change.from) || is_known(change.to)) {
        return Ok(());
    }
    Err(Failure::new(format!("{file} has none of the services of the plan"))
        .hint("the plan is probably for another cluster: use files of the same cluster"))
}

/// A hint with the command that lists all changes since the plan was made.
pub(super) fn diff_hint(plan: &Plan, mapping: &Input) -> String {
    let file = match mapping {
        Input::File(path) => quoted_path(path),
        _ => "NOW".to_owned(),
    };
    format!(
        "`meta0 diff OLD {file} --digits {} --plan -` lists all changes since the plan was made. \
         OLD is the mapping that it was made for",
        plan.digits()
    )
}

/// The keys of the JSON for the commands that write files.
#[derive(Debug, Serialize)]
pub(super) struct Json<'a> {
    #[serde(flatten)]
    pub(super) plan: PlanCounts,
    pub(super) files: &'a [WrittenFile],
    /// The bases that somebody else changed.
    #[serde(skip_serializing_if = "<[Base]>::is_empty")]
    pub(super) foreign: &'a [Base],
}

/// Reports a plan that is derived from another one, and commits its files. `title` describes the
/// plan, as in `rollback`. `foreign` are the bases that somebody else changed.
pub(super) fn finish(
    command: &'static str,
    title: &str,
    plan: &Plan,
    foreign: &[Base],
    staged: Staged<'_>,
    format: Format,
) -> Result<Verdict, Failure> {
    let mut files = Vec::new();
    for (kind, output) in staged.files() {
        let emptied = if kind == "mapping" { staged.emptied.clone() } else { Vec::new() };
        files.push(WrittenFile { kind, path: output.to_string(), emptied });
    }
    let json = Json { plan: PlanCounts::new(plan), files: &files, foreign };
    let mut report = Report::new(command, Verdict::DONE, format!("{title}: {plan}\n"));
    report.outcome.push(staged.describe(NO_FILE_WRITTEN));
    report.print_and_commit(&json, format, staged)
}
