//! `meta0 grow`: the moves of several extensions.

use std::iter;

use clap::Args;
use meta0::{Naming, RoundFile, RoundRebalance};

use crate::args::{FormatArgs, GivenArgs, Locations, PageArgs, examine, order};
use crate::failure::Failure;
use crate::notes::Note;
use crate::notes::locations::in_locations;
use crate::output::distinct;
use crate::report::Verdict;
use crate::rounds::{play, prepare};

const HELP: &str = "\
Example: add a rack, then a second one:
  meta0 grow 'par1.r09.h{1..4}.d{1,2}' 'rbx2.r09.h{1..4}.d{1,2}' \\
    --services services.json --mapping mapping.json --min-dist 2";

/// Show the moves of several extensions, one after the other.
///
/// The mapping is rebalanced as it is, and again after each step. No plan is written.
#[derive(Debug, Args)]
#[command(after_long_help = HELP)]
#[command(mut_args(|option| order(option, "INPUT html")))]
pub(crate) struct GrowArgs {
    /// Locations of the new services of one step: par1.r09.h{1..4}.d{1,2}
    #[arg(required = true, value_name = "LOCATIONS")]
    steps: Vec<Locations>,

    #[command(flatten)]
    given: GivenArgs,

    #[command(flatten)]
    page: PageArgs,

    #[command(flatten)]
    shape: FormatArgs,
}

pub(crate) fn run(mut args: GrowArgs) -> Result<Verdict, Failure> {
    args.given.open()?;
    distinct(&args.given.inputs(), &args.page.outputs())?;
    args.given.cluster.add(&args.steps);
    let GivenArgs { rules, answers, .. } = &args.given;
    let (cluster, mapping) = args.given.cluster.read_with(args.given.mapping()?, rules.digits())?;
    let doubts = examine(*answers, rules, &rules.weigh(&cluster, Some(&mapping))?, &mapping, &[])?;
    // These errors name options, and those of the library name keys.
    rules.get()?;
    rules.held_and_drained(&cluster.topology, Some(&mapping))?;
    let mut doubts = doubts.notes;
    let mistakes = in_locations(&cluster.topology).into_iter();
    doubts.extend(mistakes.map(|text| Note::new("location", text)));
    let steps = args.steps.iter().map(|step| (format!("+ {step}"), vec![step.to_string()]));
    // Nothing joins in the first round.
    let rounds = iter::once(("now".to_owned(), Vec::new())).chain(steps).map(|(name, add)| {
        let mut round = RoundFile::default();
        (round.name, round.add, round.rebalance) = (name, add, Some(RoundRebalance::All(true)));
        round
    });
    let file = rules.to_file_for(Naming { cluster: &cluster.topology, mapping: Some(&mapping) });
    let (mut scenario, rounds) =
        prepare(&file, &rounds.collect::<Vec<_>>(), &cluster, Some(mapping), answers.dead)?;
    let played = play(&mut scenario, rounds)?;
    played.report("grow", &doubts, &scenario, &args.page, args.shape.format)
}
