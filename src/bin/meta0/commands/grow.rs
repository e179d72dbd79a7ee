//! `meta0 grow`: the moves of several extensions.

use std::iter;

use clap::Args;
use meta0::{ExpectedOutcome, Round};

use crate::args::{FormatArgs, GivenArgs, Locations, PageArgs, order};
use crate::failure::Failure;
use crate::likely_mistakes;
use crate::note::Note;
use crate::output::distinct;
use crate::report::Verdict;
use crate::rounds::{Start, play};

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
    let (cluster, mapping, doubts) = args.given.examine(&[])?;
    let mut doubts = doubts.notes;
    let mistakes = likely_mistakes::in_locations(&cluster.topology).into_iter();
    doubts.extend(mistakes.map(|text| Note::new("location", text)));
    let steps = args.steps.iter().map(|step| (format!("+ {step}"), step.locations.clone()));
    // Nothing joins in the first round.
    let steps = iter::once(("now".to_owned(), Vec::new())).chain(steps);
    let (names, joins): (Vec<_>, Vec<_>) = steps.unzip();
    let given = &args.given;
    let start = Start::new(&cluster.topology, &joins, mapping, &given.rules, given.answers.dead)?;
    let rounds = names.into_iter().enumerate().map(|(place, name)| {
        (name, start.join(place, Round::new()).rebalance(), ExpectedOutcome::default())
    });
    let rounds = rounds.collect();
    let mut scenario = start.scenario;
    let played = play(&mut scenario, rounds)?;
    played.report("grow", &doubts, &scenario, &args.page, args.shape.format)
}
