//! `meta0 meta2 rebuild`: brings missing and stale copies of containers up to date.

use clap::{ArgGroup, Args};
use meta0::meta2::Operation;

use super::tally::Tally;
use super::{CommonArgs, LIST_ALL, NamedArgs, list_help, warnings};
use crate::args::name;
use crate::failure::Failure;
use crate::report::Verdict;
use crate::text::note::Note;
use crate::text::words::plural;

const COMMAND: &str = "meta2 rebuild";

/// Bring missing and stale copies of containers up to date.
///
/// A service fetches its file from the master, if all services of the container are up.
/// No file is removed. The report names the containers that have no file anywhere, and the
/// moves that are half done.
#[derive(Debug, Args)]
#[command(group(ArgGroup::new("which").args(["service", "containers", "list"]).required(true).multiple(true)))]
#[command(after_long_help = list_help())]
pub(super) struct RebuildArgs {
    /// Only the containers of the service with this address, ID or location
    #[arg(long, value_name = "SERVICE", value_parser = name())]
    service: Option<String>,

    #[command(flatten)]
    named: NamedArgs,

    #[command(flatten)]
    common: CommonArgs,
}

pub(super) fn run(
    RebuildArgs { service, named, common }: &RebuildArgs,
) -> Result<Verdict, Failure> {
    let namespace = common.target.read()?.find(COMMAND)?;
    let containers = named.read(&namespace)?;
    let operation = Operation::Rebuild { service: service.clone() };
    let run = common.maintenance(operation, &common.options(&namespace).repaired(named.repaired));
    let incomplete = containers
        .is_none()
        .then(|| Note::with_hint("index", "an index can be incomplete", LIST_ALL));
    let checked = common.check(run, containers, &namespace)?;
    let (workload, notes) = (checked.workload.clone(), warnings(&checked.workload));
    common.confirm(
        &format!("{} to check", plural(workload.total, "container")),
        None,
        &namespace,
        &notes,
    )?;
    let mut tally = Tally::new(COMMAND, common, &namespace, notes);
    tally.carry_out(checked, None)?;
    tally.advise(incomplete);
    tally.advise(named.empty_note(&workload));
    tally.finish(&workload)
}
