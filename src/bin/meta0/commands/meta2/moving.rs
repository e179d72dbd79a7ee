//! `meta0 meta2 move`: moves containers off a service.

use clap::Args;
use meta0::meta2::{Operation, Workload};
use meta0::review::Concern;

use super::tally::Tally;
use super::{CommonArgs, LIST_ALL, NamedArgs, warnings};
use crate::args::name;
use crate::failure::Failure;
use crate::live::running::conf_note;

use crate::report::Verdict;
use crate::text::note::Note;
use crate::text::words::{escaped, plural, quoted};

const COMMAND: &str = "meta2 move";

/// Move containers off a meta2 service.
///
/// Each container gets its new service before it loses the old service. After any stop, the same
/// command continues. Ctrl-C stops at a clean point.
#[derive(Debug, Args)]
pub(super) struct MoveArgs {
    /// Service to move containers from: its address or ID, or a location or IP address with no
    /// other meta2 service
    #[arg(long, value_name = "SERVICE", value_parser = name())]
    from: String,

    /// The receiver [default: the namespace chooses one for each container]
    #[arg(long, value_name = "SERVICE", value_parser = name())]
    to: Option<String>,

    #[command(flatten)]
    named: NamedArgs,

    #[command(flatten)]
    common: CommonArgs,

    /// Copy single replicas, which empties a container whose file is damaged
    #[arg(long, help_heading = "Safety", hide_short_help = true)]
    restore: bool,
    /// Also remove or overwrite old copies that may have data that exists nowhere else. Compare the files
    /// first, as docs/recovery.md shows
    #[arg(long, help_heading = "Safety", hide_short_help = true)]
    remove_kept: bool,

    /// Confirm that all clients are stopped. OpenIO 4 needs this to move a single replica
    #[arg(long, help_heading = "Safety", hide_short_help = true)]
    clients_stopped: bool,
}

pub(super) fn run(args: &MoveArgs) -> Result<Verdict, Failure> {
    let MoveArgs { from, to, named, common, restore, remove_kept, clients_stopped } = args;
    let namespace = common.target.read()?.find(COMMAND)?;
    let containers = named.read(&namespace)?;
    let uses_index = containers.is_none();
    let options = common
        .options(&namespace)
        .proxy_addresses(namespace.proxy_addresses())
        .restore(*restore)
        .remove_kept(*remove_kept)
        .clients_stopped(*clients_stopped)
        .repaired(named.repaired);
    let run = common.maintenance(Operation::Move { from: from.clone(), to: to.clone() }, &options);
    let checked = common.check(run, containers, &namespace)?;
    let workload = checked.workload.clone();
    if let Some(receiver) = &workload.receiver
        && workload.down.contains(receiver)
    {
        let text = format!("the receiver {} is down. Nothing was changed", escaped(receiver));
        return Err(Failure::new(text).hint("name another receiver, or leave --to out"));
    }

    let mut risks = warnings(&workload, *restore);
    risks.extend(conf_note(&namespace));

    if *remove_kept {
        let text = "--remove-kept removes old copies that may have data that exists nowhere else";
        risks.push(Note::new(Concern::LastCopies, text).warning());
    }
    // --from can be a location, so the name that the run has found is preferred.
    let source = workload.service.as_ref().unwrap_or(from);
    let files = format!("the files of the moved containers on {}", escaped(source));
    common.confirm(&work_text(source, &workload), Some(&files), &namespace, &risks)?;

    let mut tally = Tally::new(COMMAND, common, &namespace, risks);
    tally.carry_out(checked, None)?;
    if uses_index {
        tally.add_advice([incomplete_note(source, &workload)]);
    }
    tally.add_advice(named.empty_note(&workload));
    tally.finish(&workload)
}

/// What is about to happen, such as `3 containers to move off A to B`.
fn work_text(source: &str, workload: &Workload) -> String {
    let containers = plural(workload.total, "container");
    let text = format!("{containers} to move off {}", escaped(source));
    match &workload.receiver {
        Some(receiver) => format!("{text} to {}", escaped(receiver)),
        None => text,
    }
}

/// A note that the service may hold containers that its index lacks, and how to find them.
fn incomplete_note(service: &String, workload: &Workload) -> Note {
    let text = format!(
        "the index of {service} can be incomplete, so the service may still hold containers"
    );
    let mut note = Note::new("index", text);
    if workload.down.contains(service) {
        return note.hint(LIST_ALL);
    }
    if workload.open_source {
        let name = quoted(service);
        note = note.hint(format!("set its score to 0 with `openio cluster lock meta2 {name}`"));
    }
    let index = "before you wipe the disk, run `meta0 meta2 index VOLUME` there and this command \
                 in turn, until the volume has 0 containers";
    note.hint(index)
}
