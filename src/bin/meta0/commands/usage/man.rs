//! `meta0 man`: the manual pages.

use std::fs;
use std::path::PathBuf;

use clap::{Args, Command, ValueHint};

use crate::failure::Failure;
use crate::output::cant_write;
use crate::report::Verdict;

const HELP: &str = "\
Example:
  meta0 man man1";

/// Write the manual pages, one for each command.
#[derive(Debug, Args)]
#[command(after_long_help = HELP)]
pub(crate) struct ManArgs {
    /// Folder for the pages; it is created if it is missing
    #[arg(value_hint = ValueHint::DirPath)]
    dir: PathBuf,
}

pub(crate) fn run(ManArgs { dir }: &ManArgs, program: Command) -> Result<Verdict, Failure> {
    let written = fs::create_dir_all(dir).and_then(|()| clap_mangen::generate_to(program, dir));
    written.map_err(|error| cant_write(dir.display(), &error))?;
    Ok(Verdict::DONE)
}
