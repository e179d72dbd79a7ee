//! `meta0`: the operations of the library on files, or on a running namespace.
//!
//! Each command turns its arguments into values of the library, calls one of its operations, prints
//! a report and writes the files that the user named. Most commands return these exit statuses:
//!
//! - 0: all is well.
//! - 1: the mapping has problems, or the rules can't be satisfied.
//! - 2: wrong usage, input that looks like a mistake, or a file that can't be read or written.
//!
//! # Folders
//!
//! Each folder uses only those before it in this list. `tests/project/architecture.rs` checks the
//! order.
//!
//! - `system/`: the terminal, signals and threads.
//! - `text/`: numbers and names in sentences, the type of a note, and which notes a text has.
//! - `cluster/`: queries on a list of services, and mistakes in its locations.
//! - `failure/`: errors, with their hints and exit statuses.
//! - `input/`: reads files.
//! - `output/`: writes files and standard output.
//! - `live/`: reads a running namespace, and sends the requests of a run.
//! - `args/`: the arguments that several commands share.
//! - `notes/`: notes about the services and about a plan.
//! - `report/`: reports as text, JSON and web pages.
//! - `planning/`: asks the library for a plan, and writes its files and its report.
//! - `commands/`: a file for each command.

mod args;
mod cluster;
mod commands;
#[cfg(test)]
#[path = "../../util/depth.rs"]
#[expect(dead_code, reason = "the properties of the core are elsewhere")]
mod depth;
mod failure;
mod input;
mod live;
mod notes;
mod output;
mod planning;
mod report;
mod system;
mod text;

use std::env;
use std::ffi::OsString;
use std::io::Write;
use std::process::ExitCode;

use crate::commands::health::monitor;
use crate::commands::usage::hints::{last_value, name_hint, usage_hint};
use crate::commands::{Cli, Parsed};
use crate::failure::Failure;
use crate::output::{Output, be_quiet, is_stdout_used, print_text};
use crate::report::to_line;
use crate::system::terminal::{self, STRONG};
use crate::text::selection::Detail;
use crate::text::words::escaped;

fn main() -> ExitCode {
    let arguments = arguments();
    let Parsed { cli: Cli { quiet }, detail, run } = match commands::parse(&arguments) {
        Ok(parsed) => parsed,
        Err(error) => return print_usage_error(&error, &arguments),
    };
    if quiet {
        be_quiet();
        terminal::hide_progress();
    } else {
        terminal::start_progress();
    }
    match run() {
        Ok(verdict) => verdict.status(),
        Err(failure) => {
            let failure = with_name_hint(failure, &arguments);
            print_as_json(&failure, &arguments);
            failure.print(detail)
        }
    }
}

/// Gives the failure for an unknown name the hints that suit the command, if there are any.
fn with_name_hint(failure: Failure, arguments: &[OsString]) -> Failure {
    match failure.rejected_name().and_then(|name| name_hint(name, arguments)) {
        Some(hints) => failure.hints(hints.lines()),
        None => failure,
    }
}

/// Prints an error of clap, which can also be the help or the version.
fn print_usage_error(error: &clap::Error, arguments: &[OsString]) -> ExitCode {
    // If printing fails, the error can't be reported anywhere.
    let _ = error.print();
    let hint = usage_hint(error, arguments);
    if let Some(hint) = &hint {
        let lines = hint.lines().map(|line| format!("\n{STRONG}hint:{STRONG:#} {line}"));
        let _ = writeln!(anstream::stderr(), "{}", lines.collect::<String>());
    }

    // The help and the version go to standard output.
    let is_wrong_usage = error.use_stderr();
    if is_wrong_usage {
        print_as_json(&Failure::from_usage(error, hint.as_deref()), arguments);
        // For a plugin of Nagios, status 2 would mean that data is at risk.
        if !is_stdout_used() && is_plugin(arguments) {
            return print_as_plugin(error);
        }
    }
    u8::try_from(error.exit_code()).map_or(ExitCode::FAILURE, ExitCode::from)
}

/// Prints the first line of an error of clap as the state UNKNOWN of Nagios.
fn print_as_plugin(error: &clap::Error) -> ExitCode {
    let text = error.to_string();
    let reason = text.lines().next().unwrap_or_default().trim_start_matches("error: ");
    match monitor::print_unknown(&escaped(reason)) {
        Ok(verdict) => verdict.status(),
        Err(failure) => failure.print(Detail::All),
    }
}

/// Whether the arguments ask for the format of Nagios. They may misspell `--format`.
fn is_plugin(arguments: &[OsString]) -> bool {
    match last_value(arguments, &["--format"]) {
        Some(format) => format.eq_ignore_ascii_case("nagios"),
        None => arguments.iter().any(|word| word.eq_ignore_ascii_case("nagios")),
    }
}

/// With `--format json`, prints a failure on standard output, unless this has other content.
fn print_as_json(failure: &Failure, arguments: &[OsString]) {
    let format = last_value(arguments, &["--format"]);
    let is_json = format.is_some_and(|format| format.eq_ignore_ascii_case("json"));
    // A pipe may lead to the meta0 service, which takes a wrong key for the prefix 0000.
    let is_for_mapping = last_value(arguments, &["--output", "-o", "-qo"])
        .is_some_and(|path| Output::from(OsString::from(path)) == Output::Stdout);
    if is_json && !is_for_mapping && !is_stdout_used() {
        // If this fails, standard error still has the message.
        let _ = print_text(&to_line(&failure.json()), false);
    }
}

/// The arguments, without --help after `help`: clap would reject it there.
fn arguments() -> Vec<OsString> {
    let mut arguments: Vec<_> = env::args_os().collect();
    let command: Vec<_> =
        arguments.iter().skip(1).take(2).filter_map(|word| word.to_str()).collect();
    if matches!(command[..], ["help", ..] | ["plan" | "meta2", "help"]) {
        arguments.retain(|word| word != "--help" && word != "-h");
    }
    arguments
}
