//! `meta0 plan runner`: a script that starts `meta0 plan run`.

use std::env;

use clap::Args;
use serde_json::Value;

use crate::failure::Failure;
use crate::output::print_with;
use crate::report::Verdict;

const HELP: &str = "\
Example: replace a carry-out.py of an earlier release, which can lose writes:
  meta0 plan runner > carry-out.py
  python3 carry-out.py plan.json --proxy http://10.0.0.1:6006 --proxy http://10.0.0.2:6006";

/// Print a Python script that starts `meta0 plan run`.
///
/// The script is for programs that call carry-out.py. It never asks for confirmation, and its
/// --back rolls back only the changes that are half done.
#[derive(Debug, Args)]
#[command(after_long_help = HELP)]
pub(crate) struct RunnerArgs {}

pub(super) fn run(_: &RunnerArgs) -> Result<Verdict, Failure> {
    let executable = env::current_exe().ok();
    let program = executable.as_ref().and_then(|path| path.to_str()).unwrap_or("meta0");
    // A JSON string is also a Python string.
    let line = format!("PROGRAM = {}", Value::from(program));
    let script = include_str!("carry-out.py").replacen("PROGRAM = \"meta0\"", &line, 1);
    print_with(|out| out.write_all(script.as_bytes()))?;
    Ok(Verdict::DONE)
}
