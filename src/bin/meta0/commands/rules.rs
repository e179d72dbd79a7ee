//! `meta0 rules`: a rules file.

use clap::{Args, ValueHint};

use crate::args::{Hidden, ListArgs, RuleArgs, name, order};
use crate::failure::Failure;
use crate::output::{Output, Staged};
use crate::report::Verdict;

const EVERYDAY: &str = "rules namespace proxy digits replicas min-dist level degradation at-most \
                        max-load spread tolerance drain hold hold-base remove output";

const HELP: &str = "\
Example: keep the rules of a namespace with a drained rack, then use them:
  meta0 rules --digits 4 --replicas 3 --min-dist 2 --drain par1.r01 -o rules.json
  meta0 rebalance --services services.json --mapping mapping.json --rules rules.json

Example: add a drained host to that file:
  meta0 rules --rules rules.json --drain par1.r02.h01 -o rules.json

Example: remove the host from the file, after it has left the namespace:
  meta0 rules --rules rules.json --remove par1.r02.h01 -o rules.json";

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

    /// Take a service, location or base out of the file of --rules. Can be repeated
    #[arg(long, value_name = "NAME", value_parser = name())]
    remove: Vec<String>,

    /// Write the file instead of printing it. It can be the same file as --rules
    #[arg(short, long, value_name = "FILE", value_hint = ValueHint::FilePath, default_value = "-")]
    #[arg(hide_default_value = true)]
    output: Output,
}

pub(crate) fn run(mut args: RulesArgs) -> Result<Verdict, Failure> {
    args.rules.read_file_without(&args.remove)?;
    if !args.remove.is_empty() && args.rules.file.is_none() {
        return Err(Failure::new("--remove needs a rules file").hint("add --rules FILE"));
    }
    // Reports invalid rules and bases now, not when the file is used.
    args.rules.to_rules()?;
    args.rules.held_bases(args.rules.digits())?;
    let mut file = Staged::default();
    file.add("rules", Some(&args.output), |out| out.write_all(args.rules.to_text().as_bytes()))?;
    file.commit()?;
    Ok(Verdict::DONE)
}
