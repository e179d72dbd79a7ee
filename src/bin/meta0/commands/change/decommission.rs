//! `meta0 decommission`: moves the replicas of some services away, and nothing else.

use clap::Args;
use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use meta0::Strategy;
use meta0::review::Wish;

use crate::args::bases;
use crate::args::{InputArgs, PlanArgs, name, order};
use crate::failure::Failure;
use crate::planning::PlanContext;
use crate::report::Verdict;

const HELP: &str = "\
Examples: first look at the result, then write the plan:
  meta0 decommission par1.r01 --services services.json --mapping mapping.json
  meta0 decommission par1.r01 --services services.json --mapping mapping.json \\
    --plan plan.json --namespace OPENIO

Next: carry out the plan. Name every proxy of the namespace:
  meta0 plan run plan.json --proxy http://10.0.0.1:6006 --proxy http://10.0.0.2:6006

`meta0 rebalance --drain` also empties services. It repairs and balances the rest of the mapping
too, which takes more moves.

Keep the emptied services in --drain or in the rules file. Otherwise the next plan fills them
again.";

/// Move the replicas of some services away, and nothing else.
///
/// Each replica goes to a service that the rules allow, so that loads end up closest to their
/// bands. If a replica can't go anywhere, the error names its base and the reason. Problems of
/// other bases remain.
#[derive(Debug, Args)]
#[command(after_long_help = HELP)]
#[command(mut_args(|option| order(option, "INPUT down base output partial plan html format")))]
pub(crate) struct DecommissionArgs {
    /// Services to empty: addresses, IDs or locations. For single bases, add --base
    #[arg(required = true, value_name = "SERVICE", value_parser = name())]
    leavers: Vec<String>,

    #[command(flatten)]
    input: InputArgs,

    /// Move only these bases, separated by commas [default: all]
    #[arg(long, value_name = "BASE", value_delimiter = ',', help_heading = "Limits")]
    #[arg(value_parser = name())]
    base: Option<Vec<String>>,

    /// How to choose the new service of each replica
    #[arg(long, value_parser = strategy(), default_value = "optimal", help_heading = "Limits")]
    strategy: Strategy,

    #[command(flatten)]
    plan: PlanArgs,
}

fn strategy() -> impl TypedValueParser<Value = Strategy> {
    PossibleValuesParser::new([
        PossibleValue::new("optimal").help("All loads together end up closest to their bands"),
        PossibleValue::new("fewest-bases").help("The service with the fewest bases"),
        PossibleValue::new("most-availability").help("The service with the most room in its band"),
    ])
    .try_map(|text| text.parse::<Strategy>())
}

pub(crate) fn run(mut args: DecommissionArgs) -> Result<Verdict, Failure> {
    args.input.open()?;
    let mut context = PlanContext::new(&args.input, &args.plan)?;
    let wish = Wish::decommission(&args.leavers).strategy(args.strategy);
    let review = match &args.base {
        Some(names) => {
            let bases = bases("--base", names, context.setup.mapping.digits())?;
            // The services keep their other bases, so they don't count as leavers.
            context.review(&wish.bases(bases), &[])?
        }
        None => context.review(&wish, &args.leavers)?,
    };
    context.deliver("decommission", review)
}
