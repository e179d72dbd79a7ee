//! `meta0 grow`: the moves of several extensions.

use clap::Args;
use meta0::CheckOptions;
use meta0::input::Naming;
use meta0::questions::{PreparedScenario, RoundFile, RoundRebalance, Scenario};

use crate::args::{InputArgs, PageArgs, ReportArgs, order};
use crate::cluster::planned::parse_pattern;
use crate::cluster::topology::restricted;
use crate::commands::rounds::{Source, play};
use crate::failure::Failure;
use crate::output::reject_overwrites;
use crate::report::{Snapshot, Verdict};

const HELP: &str = "\
Example: add a rack, then a second one:
  meta0 grow \"par1.r09.h{1..4}.d{1,2}\" \"rbx2.r09.h{1..4}.d{1,2}\" \\
    --services services.json --mapping mapping.json";

/// Show the moves of adding services in several steps.
///
/// The mapping is rebalanced as it is, and again after each step. No plan is written.
#[derive(Debug, Args)]
#[command(after_long_help = HELP)]
#[command(mut_args(|option| order(option, "INPUT html format")))]
pub(crate) struct GrowArgs {
    /// Locations of the new services of one step: par1.r09.h{1..4}.d{1,2}
    #[arg(required = true, value_name = "LOCATIONS", value_parser = parse_pattern)]
    steps: Vec<String>,

    #[command(flatten)]
    input: InputArgs,

    #[command(flatten)]
    page: PageArgs,

    #[command(flatten)]
    report: ReportArgs,
}

pub(crate) fn run(mut args: GrowArgs) -> Result<Verdict, Failure> {
    args.input.open()?;
    reject_overwrites(&args.input.inputs(), &args.page.outputs())?;
    args.input.cluster.add(&args.steps);

    let InputArgs { rules, confirm, .. } = &args.input;
    // This checks the rules too, so that errors name the options and not the keys of a rules file.
    let (cluster, setup) = args.input.setup()?;
    restricted(&setup)?;
    let warnings = args.input.warnings(&cluster, &setup)?;

    let file =
        rules.for_cluster(Naming { cluster: &cluster.topology, mapping: Some(&setup.mapping) });
    let round_files = round_files(&args.steps);
    let PreparedScenario { scenario, rounds, .. } =
        Scenario::of_files(&file, &round_files, &cluster.topology, Some(setup.mapping.clone()))?;
    let mut scenario = scenario.dead(confirm.dead).missing(confirm.missing);
    let outputs = (&args.page, args.report);
    let mut played = play(&mut scenario, (&rounds, &round_files), outputs, None)?;

    let end = (scenario.mapping(), scenario.topology());
    let sizes = cluster.unresized.as_ref().unwrap_or(&setup.topology);
    let check = setup.mapping.check(sizes, &CheckOptions::new(setup.options.get_rules()));
    let before = Snapshot::new("before", &check, (&setup.mapping, sizes));
    played.add_room(before, end);
    played.report(Source::Steps(&args.steps), &warnings, cluster.notes, end, outputs, None)
}

/// A round that rebalances the mapping as it is, and then a round for each step.
fn round_files(steps: &[String]) -> Vec<RoundFile> {
    let mut rounds = vec![rebalance_round("first a rebalance".to_owned(), Vec::new())];
    for step in steps {
        rounds.push(rebalance_round(format!("+ {step}"), vec![step.clone()]));
    }
    rounds
}

/// A round that adds services at these locations, and rebalances without a limit.
fn rebalance_round(name: String, locations: Vec<String>) -> RoundFile {
    let mut round = RoundFile::default();
    round.name = name;
    round.add = locations;
    round.rebalance = Some(RoundRebalance::All(true));
    round
}
