//! The commands: a file for each, with its arguments, its run and its report.

mod change;
mod diff;
mod dump;
pub(crate) mod health;
mod meta2;
mod plan;
mod questions;
mod rounds;
mod rules;
pub(crate) mod usage;

use std::ffi::OsString;

use clap::builder::Styles;
use clap::{ArgMatches, Args, Command, CommandFactory, Error, FromArgMatches, Parser};

use self::change::{bootstrap, decommission, rebalance, replace};
use self::health::{audit, check};
use self::questions::{compare, explain, lose, outlive};
use self::rounds::{grow, scenario};
use self::usage::help::with_groups;
use self::usage::{completions, man};
use crate::failure::Failure;
use crate::report::Verdict;
use crate::system::terminal::{BAD, STRONG};
use crate::text::selection::Detail;

/// The colours of the help. There is no yellow, which is hard to read on white.
const STYLES: Styles = Styles::styled().error(BAD).invalid(BAD).valid(STRONG);

const MAIN_HELP: &str = "\
Examples:
  openio cluster list meta1 -f json > services.json
  openio directory dump > mapping.json
  meta0 check --services services.json --mapping mapping.json
  meta0 rebalance --services services.json --mapping mapping.json

Terms:
  base     one meta1 database: all containers whose IDs begin with the same hex digits
  replica  one copy of a base on one service
  level    site, rack, host or volume
  domain   failure domain: one site, rack, host or volume
  band     target range of the load of a service or domain
  move     copy of a replica to a service that did not hold the base
  wave     changes that can run at the same time

Names of services:
  10.0.1.1:6111  an address or a service ID
  10.0.1.1       all services on this IP address
  par1.r01       all services at this location
  r01            the same, if only one location has this suffix
  *.d2           all locations with this suffix
  meta1-ssd      all services in this slot
  \"h{1..4}\"      each name that the braces stand for

A later option replaces an earlier one, unless its help says that it can be repeated.

A list of services is JSON, CSV or a table; other files are JSON. Text is UTF-8 or UTF-16.
Exit status:
  0  all is well
  1  the mapping has problems, or the rules can't be satisfied
  2  wrong usage, input that looks like a mistake, or a file that can't be read or written";

/// Plan which meta1 services of an OpenIO SDS namespace hold its bases.
///
/// `meta0` reads a list of services and a mapping, from files or from a running namespace. It
/// reports problems, plans changes and carries them out. It contacts only a namespace that you
/// name.
#[derive(Debug, Parser)]
// Without `bin_name`, the help on Windows would name `meta0.exe`.
#[command(name = "meta0", bin_name = "meta0")]
#[command(version, after_long_help = MAIN_HELP, styles = STYLES)]
#[command(subcommand_required = true, arg_required_else_help = true)]
// Users append the options of a hint to their command, which may have them already.
#[command(args_override_self = true)]
pub(crate) struct Cli {
    /// Print only warnings and errors, and set the exit status
    #[arg(short, long, global = true, help_heading = "Output", hide_short_help = true)]
    #[arg(display_order = 99)]
    pub(crate) quiet: bool,
}

/// A command with its arguments.
pub(crate) type Run = Box<dyn FnOnce() -> Result<Verdict, Failure>>;

/// Reads the arguments of a command, and returns the command with them.
type Parse = dyn Fn(&mut ArgMatches) -> Result<Run, Error>;

/// A command of the program. Its options are added only when they are needed.
struct Definition {
    name: &'static str,
    add_options: fn(Command) -> Command,
    parse: Box<Parse>,
}

fn command<A: Args + 'static>(
    name: &'static str,
    run: fn(A) -> Result<Verdict, Failure>,
) -> Definition {
    let parse = move |matches: &mut ArgMatches| {
        let args = A::from_arg_matches_mut(matches)?;
        Ok(Box::new(move || run(args)) as Run)
    };
    Definition { name, add_options: A::augment_args, parse: Box::new(parse) }
}

/// All commands. `usage/help.rs` gives each its place in the help.
fn commands() -> impl Iterator<Item = Definition> {
    [
        command("bootstrap", bootstrap::run),
        command("check", check::run),
        command("rebalance", rebalance::run),
        command("decommission", decommission::run),
        command("diff", diff::run),
        command("explain", explain::run),
        command("lose", lose::run),
        command("replace", replace::run),
        command("compare", compare::run),
        command("outlive", outlive::run),
        command("grow", grow::run),
        command("scenario", |args| scenario::run(&args)),
        command("plan", plan::run),
        command("audit", audit::run),
        command("meta2", meta2::run),
        command("dump", dump::run),
        command("rules", rules::run),
        command("completions", |args| completions::run(&args, program(None))),
        command("man", |args| man::run(&args, program(None))),
    ]
    .into_iter()
}

/// The definition of one command, or of all. Defining all options takes half as long as a plan.
fn program(only: Option<&str>) -> Command {
    let mut program = Cli::command();
    for definition in commands() {
        if only.is_none_or(|name| definition.name == name) {
            let command = (definition.add_options)(Command::new(definition.name));
            program = program.subcommand(ignore_case(command));
        }
    }
    with_groups(program)
}

/// Lets all options with a list of words accept them in any letter case.
fn ignore_case(command: Command) -> Command {
    let command = command.mut_args(|option| {
        let has_value = option.get_action().takes_values();
        option.ignore_case(has_value)
    });
    command.mut_subcommands(ignore_case)
}

/// The options of the program, and the command that the arguments name.
pub(crate) struct Parsed {
    pub(crate) cli: Cli,
    /// How much an error of the command says.
    pub(crate) detail: Detail,
    pub(crate) run: Run,
}

pub(crate) fn parse(arguments: &[OsString]) -> Result<Parsed, Error> {
    // If the first argument names a command, the parser needs no other command.
    let mut names = commands().map(|command| command.name);
    let only = names.find(|&name| arguments.get(1).is_some_and(|word| word == name));
    let mut matches = program(only).try_get_matches_from(arguments)?;

    let (name, mut command_matches) = matches.remove_subcommand().expect("a command is required");
    let command =
        commands().find(|command| command.name == name).expect("the program has no others");
    let cli = Cli::from_arg_matches(&matches)?;
    let detail = match command_matches.try_get_one::<bool>("all") {
        Ok(Some(&all)) => Detail::by_option(all),
        _ => Detail::SHORT,
    };
    let run = (command.parse)(&mut command_matches)?;
    Ok(Parsed { cli, detail, run })
}
