//! `meta0 grow`: the moves of several extensions.

use std::iter;

use clap::Args;
use meta0::parts::Naming;
use meta0::questions::{RoundFile, RoundRebalance};

use crate::args::{FormatArgs, InputArgs, Locations, PageArgs, order};
use crate::cluster::locations::location_mistakes;
use crate::commands::rounds::{play, prepare};
use crate::failure::Failure;
use crate::output::reject_overwrites;
use crate::report::Verdict;

const HELP: &str = "\
Example: add a rack, then a second one:
  meta0 grow 'par1.r09.h{1..4}.d{1,2}' 'rbx2.r09.h{1..4}.d{1,2}' \\
    --services services.json --mapping mapping.json --min-dist 2";

/// Show the moves of several extensions, one after the other.
///
/// The mapping is rebalanced as it is, and again after each step. No plan is written.
#[derive(Debug, Args)]
#[command(after_long_help = HELP)]
#[command(mut_args(|option| order(option, "INPUT html format")))]
pub(crate) struct GrowArgs {
    /// Locations of the new services of one step: par1.r09.h{1..4}.d{1,2}
    #[arg(required = true, value_name = "LOCATIONS")]
    steps: Vec<Locations>,

    #[command(flatten)]
    input: InputArgs,

    #[command(flatten)]
    page: PageArgs,

    #[command(flatten)]
    report: FormatArgs,
}

pub(crate) fn run(mut args: GrowArgs) -> Result<Verdict, Failure> {
    args.input.open()?;
    reject_overwrites(&args.input.inputs(), &args.page.outputs())?;
    args.input.cluster.add(&args.steps);
    let InputArgs { rules, confirm, .. } = &args.input;
    let (cluster, mapping) =
        args.input.cluster.read_with(rules, args.input.mapping()?, rules.digits())?;
    // This checks the rules too, so that errors name the options and not the keys of a rules file.
    let setup = rules.setup(rules.weigh(&cluster, Some(&mapping))?, mapping.clone())?;
    rules.restrict(&cluster.topology, Some(&mapping))?;
    let mut warnings = cluster.warnings.clone();
    warnings.extend(confirm.inspect(&setup));
    warnings.extend(location_mistakes(&cluster.topology));
    let steps = args.steps.iter().map(|step| (format!("+ {step}"), vec![step.to_string()]));
    // The first round adds no services.
    let rounds = iter::once(("now".to_owned(), Vec::new())).chain(steps).map(|(name, add)| {
        let mut round = RoundFile::default();
        (round.name, round.add, round.rebalance) = (name, add, Some(RoundRebalance::All(true)));
        round
    });
    let naming = Naming { cluster: &cluster.topology, mapping: Some(&mapping) };
    warnings.extend(rules.obsolete_note(naming));
    let file = rules.to_file_for(naming);
    let (mut scenario, rounds) =
        prepare(&file, &rounds.collect::<Vec<_>>(), &cluster, Some(mapping), confirm.dead)?;
    let played = play(&mut scenario, rounds)?;
    played.report("grow", &warnings, &scenario, &args.page, args.report.format)
}
