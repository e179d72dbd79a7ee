//! `meta0 rules`: a rules file.

use clap::Args;

use crate::args::{Hidden, ListArgs, RuleArgs, order};
use crate::failure::Failure;
use crate::output::print;
use crate::report::Verdict;

const EVERYDAY: &str =
    "digits replicas min-dist level degradation at-most spread tolerance drain hold hold-base";

const HELP: &str = "\
Example: keep the rules of a namespace with a drained rack, then use them:
  meta0 rules --digits 4 --replicas 3 --min-dist 2 --drain par1.r01 > rules.json
  meta0 rebalance --services services.json --mapping mapping.json --rules rules.json";

/// Print a rules file, which other commands read with --rules.
///
/// With such a file, no run forgets --digits or fills a drained service again.
#[derive(Debug, Args)]
#[command(after_long_help = HELP)]
#[command(mut_args(|option| order(option, EVERYDAY)))]
pub(crate) struct RulesArgs {
    #[command(flatten)]
    rules: RuleArgs,

    #[command(flatten)]
    _services: Hidden<ListArgs>,
}

pub(crate) fn run(mut args: RulesArgs) -> Result<Verdict, Failure> {
    args.rules.read_file()?;
    // Reports invalid rules and bases now, not when the file is used.
    args.rules.get()?;
    args.rules.held_bases(args.rules.digits())?;
    let text = serde_json::to_string_pretty(&args.rules.to_file());
    print((text.expect("keys are strings") + "\n").as_bytes())?;
    Ok(Verdict::DONE)
}
