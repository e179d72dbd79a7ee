//! `meta0 plan verify`: whether the claims of a plan are true.

use clap::{Arg, Args};
use meta0::plans::{Verified, VerifyError};
use meta0::proof::Goal;
use meta0::review::Concern;
use meta0::review::ToleranceDrop;
use meta0::{Plan, PrefixMapping, RebalanceOptions, Topology};
use serde::Serialize;

use crate::args::Cluster;
use crate::args::RuleArgs;
use crate::args::{ClusterArgs, ConfirmArgs, FormatArgs};
use crate::commands::plan::{PlanFileArgs, reject_other_cluster};
use crate::failure::Failure;

use crate::notes::plan::plain_note;
use crate::output::reject_shared_stdin;
use crate::report::{Report, Verdict};
use crate::text::note::{About, Hint, Note, Role};
use crate::text::selection::Detail;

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

fn reject_added(_: &str) -> Result<String, &'static str> {
    Err("a plan is verified with real services only")
}

pub(super) fn run(mut args: VerifyArgs) -> Result<Verdict, Failure> {
    args.file.fetch(Some(args.cluster.services_mut()))?;
    let mut rules = args.file.rules.0.clone().unwrap_or_default();
    let [plan_input, mapping_input] = args.file.inputs();
    let services_input = args.cluster.input();
    reject_shared_stdin(&[plan_input, services_input, mapping_input, rules.input()])?;
    rules.read_file()?;

    let plan = args.file.plan.read_plan()?;
    let (mut cluster, mapping) =
        args.cluster.read_with(&rules, args.file.mapping()?, plan.digits())?;
    let topology = &weighed_as_planned(&plan, rules, &mut cluster, &mapping)?;
    if let (_, Some(file)) = services_input {
        reject_other_cluster(&plan, file, service_names(topology))?;
    }

    let verified =
        plan.verify(&mapping, topology).map_err(|error| not_verified(&error, &cluster.notes))?;

    let options = RebalanceOptions::new(plan.goal().map_or_default(Goal::rules));
    let losses = plan.safety(&mapping, topology, &options)?.losses;
    let warnings = plan.warnings(&mapping, topology)?;
    let json = Json { verified, losses };

    let verdict = if warnings.is_empty() { Verdict::OK } else { Verdict::OK_BUT };
    let others = warnings.iter().filter(|warning| warning.concern != Concern::Location);
    let report = Report::new("plan verify", verdict, format!("{}\n", json.verified))
        .notes(others.map(plain_note))
        .warnings(&cluster.location_warnings(&warnings))
        .notes(cluster.notes)
        .detail(Detail::SHORT);
    report.warnings(cluster.obsolete.as_slice()).print(&json, args.report.format, false)
}

/// The IDs and the addresses of all services.
fn service_names(topology: &Topology) -> impl Iterator<Item = &str> {
    topology
        .services()
        .iter()
        .flat_map(|service| service.id().into_iter().chain([service.address()]))
}

/// The failure for a claim that is not true. Its hint names the input that may have changed.
fn not_verified(error: &VerifyError, list_notes: &[Note]) -> Failure {
    let failure = Failure::impossible("not verified", error);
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
        VerifyError::Certificate { .. } => {
            let columns = list_notes.iter().filter(|note| note.about == About::Other("columns"));
            let hints = columns.filter(|note| note.role == Role::Fact).take(1).map(|note| {
                Hint::from("if the plan was made without one of these columns, remove it")
                    .with_remark(&note.text)
            });
            failure.hints(hints.chain(["use the locations that the plan was made for".into()]))
        }
        _ => failure,
    }
}

#[derive(Debug, Serialize)]
struct Json {
    #[serde(flatten)]
    verified: Verified,
    losses: Vec<ToleranceDrop>,
}

/// The cluster with the weights of the rules. A plan has its own weights, so sizes count only if the
/// rules give some services other weights than the plan has without them.
fn weighed_as_planned(
    plan: &Plan,
    mut rules: RuleArgs,
    listed: &mut Cluster,
    mapping: &PrefixMapping,
) -> Result<Topology, Failure> {
    rules.merged.digits = Some(plan.digits());
    rules.merged.held.clear();
    rules.merged.held_bases.clear();
    let weigh = |rules: &RuleArgs, listed: &mut Cluster| {
        rules.setup(listed, mapping.clone(), ConfirmArgs::default()).map(|setup| setup.topology)
    };
    let with_sizes = weigh(&rules, listed)?;
    if rules.merged.weight_from.is_some() {
        return Ok(with_sizes);
    }

    rules.merged.size.clear();
    let mut bare = Cluster { topology: listed.topology.without_sizes(), ..Cluster::without_list() };
    let differs = |topology: &Topology| {
        let weighted = topology.services().iter().filter(|service| service.weight().get() > 1);
        topology.has_weights()
            && weighted.map(|service| (service.address(), service.weight())).ne(plan.weights())
    };
    Ok(weigh(&rules, &mut bare).ok().filter(|topology| !differs(topology)).unwrap_or(with_sizes))
}
