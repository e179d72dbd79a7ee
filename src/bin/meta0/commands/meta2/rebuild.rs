//! `meta0 meta2 rebuild`: brings missing and stale copies of containers up to date.

use clap::{ArgGroup, Args};
use meta0::meta2::Operation;

use super::tally::Tally;
use super::{CommonArgs, LIST_ALL, NamedArgs, warnings};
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
#[command(group(selection()))]
pub(super) struct RebuildArgs {
    /// Only the containers of the service with this address, ID or location
    #[arg(long, value_name = "SERVICE", value_parser = name())]
    service: Option<String>,

    #[command(flatten)]
    named: NamedArgs,

    #[command(flatten)]
    common: CommonArgs,
}

/// A rebuild needs at least one argument that selects containers.
fn selection() -> ArgGroup {
    ArgGroup::new("which").args(["service", "containers", "list"]).required(true).multiple(true)
}

pub(super) fn run(args: &RebuildArgs) -> Result<Verdict, Failure> {
    let RebuildArgs { service, named, common } = args;
    let namespace = common.target.read()?.find(COMMAND)?;
    let containers = named.read(&namespace)?;
    let uses_index = containers.is_none();
    let options = common.options(&namespace).repaired(named.repaired);
    let run = common.maintenance(Operation::Rebuild { service: service.clone() }, &options);
    let checked = common.check(run, containers, &namespace)?;

    let workload = checked.workload.clone();
    let risks = warnings(&workload, false);
    let work = format!("{} to check", plural(workload.total, "container"));
    common.confirm(&work, None, &namespace, &risks)?;

    let mut tally = Tally::new(COMMAND, common, &namespace, risks);
    tally.carry_out(checked, None)?;
    if uses_index {
        tally.add_advice([Note::with_hint("index", "an index can be incomplete", LIST_ALL)]);
    }
    tally.add_advice(named.empty_note(&workload));
    tally.finish(&workload)
}
