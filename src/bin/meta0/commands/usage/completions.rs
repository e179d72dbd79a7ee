//! `meta0 completions`: the script that completes arguments in a shell.

use clap::{Args, Command};

use crate::failure::Failure;
use crate::output::print_with;
use crate::report::Verdict;

const HELP: &str = "\
Example:
  meta0 completions bash > ~/.local/share/bash-completion/completions/meta0";

/// Print a completion script for a shell.
#[derive(Debug, Args)]
#[command(after_long_help = HELP)]
pub(crate) struct CompletionsArgs {
    shell: clap_complete::Shell,
}

pub(crate) fn run(args: &CompletionsArgs, mut program: Command) -> Result<Verdict, Failure> {
    // The generator panics if it can't write, so it writes to memory.
    let mut script = Vec::new();
    clap_complete::generate(args.shell, &mut program, "meta0", &mut script);
    print_with(|out| out.write_all(&script))?;
    Ok(Verdict::DONE)
}
