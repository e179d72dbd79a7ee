//! `meta0 plan verify`: whether the claims of a plan are true.

use clap::{Arg, Args};
use meta0::RebalanceOptions;
use meta0::parts::Naming;
use meta0::plans::{Verified, VerifyError};
use meta0::proof::Goal;
use meta0::review::{Drawback, ToleranceDrop};
use serde::Serialize;

use crate::args::{ClusterArgs, FormatArgs, Locations};
use crate::commands::plan::{PlanFileArgs, reject_other_cluster};
use crate::failure::Failure;
use crate::output::reject_shared_stdin;
use crate::report::{Report, Verdict};
use crate::text::note::Note;
use crate::text::words::{grouped, if_any};

const HELP: &str = "\
Example:
  meta0 plan verify plan.json --services services.json --mapping mapping.json

The exit status is 0 only if every claim of the plan is true.";

/// Verify the claims of a plan, without trusting the program that made it.
///
/// The command applies the changes, checks the result, and computes the fewest possible moves from
/// the plan's certificate. Use the services and the mapping that the plan was made for.
#[derive(Debug, Args)]
#[command(after_long_help = HELP)]
#[command(mut_arg("add", |add| add.hide(true).value_parser(reject_added)))]
#[command(mut_args(show_weights))]
pub(crate) struct VerifyArgs {
    #[command(flatten)]
    file: PlanFileArgs,

    #[command(flatten)]
    cluster: ClusterArgs,

    #[command(flatten)]
    report: FormatArgs,
}

/// Shows the options for weights and locations in the help. The plan file has all other rules.
fn show_weights(option: Arg) -> Arg {
    match option.get_long() {
        Some("rules") => option.hide(false).help("Rules file with the weights of the services"),
        Some("weight" | "weight-from" | "location-from-address") => option.hide(false),
        _ => option,
    }
}

fn reject_added(_: &str) -> Result<Locations, &'static str> {
    Err("a plan is verified with real services only")
}

/// The hints for the steps of an earlier release.
const OUTDATED: [&str; 2] = [
    "`meta0 plan run` doesn't use them",
    "`meta0 plan rest PLAN --mapping FILE --services FILE --plan NEW --steps` writes new ones",
];

pub(super) fn run(mut args: VerifyArgs) -> Result<Verdict, Failure> {
    args.file.fetch(Some(args.cluster.services_mut()))?;
    let mut rules = args.file.rules.0.clone().unwrap_or_default();
    let [plan, mapping] = args.file.inputs();
    let services = args.cluster.input();
    reject_shared_stdin(&[plan, services, mapping, rules.input()])?;
    rules.read_file()?;
    let (plan, text) = args.file.plan.read_plan_and_text()?;
    let (cluster, mapping) = args.cluster.read_with(&rules, args.file.mapping()?, plan.digits())?;
    let cluster = &rules.weigh(&cluster, Some(&mapping))?;
    let obsolete = rules.obsolete_note(Naming { cluster, mapping: Some(&mapping) });
    let names = cluster.services().iter().flat_map(|it| it.id().into_iter().chain([it.address()]));
    if let (_, Some(file)) = services {
        reject_other_cluster(&plan, file, names)?;
    }
    let verified = plan.verify(&mapping, cluster).map_err(|error| {
        let failure = Failure::impossible("not verified", &error);
        match error {
            VerifyError::Weight { .. } => {
                failure.hint("use --weight, --weight-from and --rules as for the plan")
            }
            VerifyError::Closed { .. }
            | VerifyError::Lacking { .. }
            | VerifyError::Remains { .. }
            | VerifyError::NotReached { .. }
            | VerifyError::NotClosest => {
                failure.hint("use the list of services that the plan was made for")
            }
            _ => failure,
        }
    })?;
    let steps = match plan.verify_steps(text, &mapping, cluster) {
        Err(error) if error.has_outdated_steps() => None,
        steps => Some(steps.map_err(|error| {
            let hint = "somebody edited the steps, or other services are up now. `meta0 plan \
                rest` writes new steps";
            Failure::impossible("steps not verified", &error).hint(hint)
        })?),
    };
    let options = RebalanceOptions::new(plan.goal().map(Goal::rules).unwrap_or_default());
    let losses = plan.safety(&mapping, cluster, &options)?.losses;
    let warnings = plan.warnings(&mapping, cluster)?;
    let verdict = if warnings.is_empty() { Verdict::OK } else { Verdict::OK_BUT };
    let steps_line = if_any(steps.unwrap_or(0), |steps| {
        format!("steps: all {} belong to the plan\n", grouped(steps))
    });
    let mut report = Report::new("plan verify", verdict, format!("{verified}\n{steps_line}"));
    let warning =
        |drawback: &Drawback| Note::new(drawback.concern.name(), &drawback.text).warning();
    report.notes.extend(warnings.iter().map(warning));
    let outdated = "the steps in the file are outdated, and can lose writes";
    report.notes.extend(steps.is_none().then(|| Note::new("steps", outdated).hints(OUTDATED)));
    let json =
        Json { verified, steps: steps.unwrap_or(0), outdated_steps: steps.is_none(), losses };
    report.warnings(obsolete.as_slice()).print(&json, args.report.format, false)
}

#[derive(Debug, Serialize)]
struct Json {
    #[serde(flatten)]
    verified: Verified,
    /// The number of steps in the file.
    steps: usize,
    /// Whether the file has the steps of an earlier release.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    outdated_steps: bool,
    losses: Vec<ToleranceDrop>,
}
