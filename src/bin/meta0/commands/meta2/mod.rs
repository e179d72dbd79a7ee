//! `meta0 meta2`: the commands for containers, and the arguments and the steps that they share.

mod groups;
mod index;
mod moving;
mod rebuild;
mod tally;
mod volume;

use std::num::NonZeroU32;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use clap::{Args, Subcommand, ValueHint};
use meta0::meta2::{Maintenance, Operation, Workload};
use meta0::review::Concern;
use meta0::run::{Risk, RunError, RunOptions};

use crate::args::{FormatArgs, TargetArgs, up_to, whole};
use crate::failure::Failure;
use crate::input::Input;
use crate::input::containers::{ALL_CONTAINERS, Containers};
use crate::live::running::unnamed_hints;
use crate::live::{
    Driver, Namespace, REPAIRED, YES, confirm, duration, only_file_hints, unix_time,
};
use crate::output::{is_quiet, print_text};
use crate::report::Verdict;
use crate::system::terminal::wrap;
use crate::text::note::{Note, to_text};
use crate::text::words::{agree, escaped, quoted};

const HELP: &str = "\
A container is ACCOUNT/NAME, its ID of 64 hex digits, or ID.SEQ. NS/ACCOUNT/NAME and NS|ID, which
OpenIO prints, work too. The commands contact the proxies that you name, and the rdir services of
the namespace.

Exit status:
  0    done
  1    containers are left: the time is up, or they are stuck, lost, stray or not supported
  2    not started: nothing was changed
  130  interrupted; 129 and 143 for the other signals";

const SERVICES: &str = "`openio cluster list meta2` has the addresses and the IDs";

const NAMESPACE: &str = "Namespace. Without --proxy, the proxy comes from sds.conf";

/// Move, rebuild or index containers.
#[derive(Debug, Args)]
#[command(after_long_help = HELP)]
pub(crate) struct Meta2Args {
    #[command(subcommand)]
    command: Meta2Command,
}

#[derive(Debug, Subcommand)]
enum Meta2Command {
    #[command(after_long_help = HELP)]
    Move(moving::MoveArgs),
    #[command(after_long_help = HELP)]
    Rebuild(rebuild::RebuildArgs),
    #[command(after_long_help = HELP)]
    Index(index::IndexArgs),
}

pub(crate) fn run(args: Meta2Args) -> Result<Verdict, Failure> {
    match args.command {
        Meta2Command::Move(args) => moving::run(&args),
        Meta2Command::Rebuild(args) => rebuild::run(&args),
        Meta2Command::Index(args) => index::run(&args),
    }
}

/// The hint if an index may lack containers, and their volume can't be read.
const LIST_ALL: &str = "to be sure, repeat the command with `--list all.txt`. \"A host is dead\" \
                        of docs/daily.md shows how to list all containers";

/// The containers of a move or a rebuild.
#[derive(Debug, Args)]
struct NamedArgs {
    /// Containers [default: all that the index of the service lists]
    #[arg(value_name = "CONTAINER")]
    containers: Vec<String>,

    /// File with a container on each line. Lines that begin with # are comments; - is standard input
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    list: Option<Input>,

    #[arg(long, help = REPAIRED, help_heading = "Safety", hide_short_help = true)]
    repaired: bool,
}

impl NamedArgs {
    /// `None` if no container is named. An empty file is an empty list, and doesn't stand for all.
    fn read(&self, namespace: &Namespace) -> Result<Option<Containers>, Failure> {
        if self.containers.is_empty() && self.list.is_none() {
            return Ok(None);
        }
        Containers::read(&self.containers, self.list.as_ref(), &namespace.name).map(Some)
    }

    /// A note if the file of --list has led to no container.
    fn empty_note(&self, workload: &Workload) -> Option<Note> {
        if workload.total > 0 {
            return None;
        }
        let list = self.list.as_ref()?;
        let text = format!("the list is empty: {list} names no container");
        Some(Note::with_hint("list", text, "the command that wrote the list may have failed"))
    }
}

#[derive(Debug, Args)]
#[command(mut_arg("namespace", |option| option.help(NAMESPACE).help_heading(None)))]
struct CommonArgs {
    #[command(flatten)]
    target: TargetArgs,

    /// Print what would become of each container, and change nothing
    #[arg(long)]
    dry_run: bool,

    #[arg(short, long, help = YES)]
    yes: bool,

    /// Start no more containers after this time, such as 2h or 30m
    #[arg(long = "for", value_name = "TIME", value_parser = duration, help_heading = "Pace")]
    limit: Option<Duration>,

    /// Maximum number of requests at the same time
    #[arg(long, value_name = "N", default_value_t = 8, help_heading = "Pace")]
    #[arg(value_parser = up_to(9999))]
    jobs: u16,

    /// Maximum number of containers in a second
    #[arg(long, value_name = "N", help_heading = "Pace")]
    #[arg(value_parser = parse_rate)]
    rate: Option<NonZeroU32>,

    /// How long to wait for a service that stops answering. A database without progress is stuck
    /// after at most this time + 4 min + --timeout
    #[arg(long, value_name = "TIME", default_value = "60s", help_heading = "Pace")]
    #[arg(value_parser = duration)]
    patience: Duration,

    #[command(flatten)]
    report: FormatArgs,
}

fn parse_rate(text: &str) -> Result<NonZeroU32, &'static str> {
    whole(text).map_err(|_| "expected a whole number above 0")
}

/// A run that has passed its checks.
struct Checked {
    driver: Driver<Maintenance>,
    workload: Workload,
    /// See [`Containers::error`].
    list_error: Arc<OnceLock<String>>,
}

impl CommonArgs {
    fn options(&self, namespace: &Namespace) -> RunOptions {
        namespace.options().jobs(self.jobs.into()).patience(self.patience)
    }

    fn maintenance(&self, operation: Operation, options: &RunOptions) -> Maintenance {
        let run = Maintenance::new(operation, options, unix_time()).dry_run(self.dry_run);
        match self.rate {
            Some(rate) => run.rate(rate),
            None => run,
        }
    }

    /// Begins a run on some containers, or else on those of an index.
    fn check(
        &self,
        mut run: Maintenance,
        containers: Option<Containers>,
        namespace: &Namespace,
    ) -> Result<Checked, Failure> {
        let mut list_error = Arc::default();
        if let Some(containers) = containers {
            list_error = Arc::clone(&containers.error);
            run = run.of(containers);
        }
        let mut driver = Driver::new(run, namespace, self.jobs);
        let workload = driver.check().map_err(|error| refusal(&error, &driver.run, namespace))?;
        Ok(Checked { driver, workload, list_error })
    }

    /// Says what is about to happen, such as `3 containers to index`. Without `--yes`, then says what
    /// the run `deletes`, and asks.
    fn confirm(
        &self,
        work: &str,
        deletes: Option<&str>,
        namespace: &Namespace,
        risks: &[Note],
    ) -> Result<(), Failure> {
        let name = escaped(&namespace.name);
        let proxies = agree(namespace.proxies.len(), "proxy", "proxies");
        let prefix = if self.dry_run { "dry run: " } else { "" };
        let preview = format!(
            "{prefix}{work} in the namespace {name}, through {proxies}\n{}",
            to_text(risks)
        );
        confirm(self.yes || self.dry_run, |asks| {
            let text = match deletes {
                Some(data) if asks => format!("{preview}the run will delete {data}\n"),
                _ if is_quiet() && !asks => to_text(risks.iter().filter(|note| note.is_warning())),
                _ => preview,
            };
            print_text(&wrap(text, true), true)
        })
    }
}

/// The notes that a person reads before the question.
fn warnings(workload: &Workload, has_restore: bool) -> Vec<Note> {
    let note = |(risk, text)| match risk {
        Risk::OnlyFile => {
            Note::new(Concern::LastCopies, text).hints(only_file_hints(has_restore)).warning()
        }
        Risk::Source => {
            let service = quoted(workload.service.as_deref().unwrap_or_default());
            Note::with_hint(
                risk.name(),
                text,
                format!("run `openio cluster lock meta2 {service}` first"),
            )
        }
        _ => Note::new(risk.name(), text),
    };
    workload.warnings().into_iter().map(note).collect()
}

/// The failure for a run that did not begin.
fn refusal(error: &RunError, run: &Maintenance, namespace: &Namespace) -> Failure {
    let note = Note::new("", error.to_string());
    let note = match error {
        RunError::Proxy { proxy, message } => {
            let hint = format!("check that this is a proxy of the namespace {}", namespace.name);
            Note::with_hint("", format!("{}: {message}", namespace.proxies[*proxy]), hint)
        }
        RunError::NoSuchService { .. } => {
            let use_list = "to empty a dead service that was removed from the conscience, add \
                            `--list all.txt`";
            note.hint(SERVICES).hint(use_list).hints(ALL_CONTAINERS.lines())
        }
        RunError::UnnamedProxies { addresses } => note.hints(unnamed_hints(namespace, addresses)),
        RunError::InvalidOperation { .. } => note.hint(SERVICES),
        RunError::NoIndex { .. } => {
            let remedies = groups::index_hints(&run.index_faults());
            let use_list =
                "with `--list all.txt`, a move or a rebuild reads no index and no volume";
            note.hints(remedies).hint(use_list).hints(ALL_CONTAINERS.lines())
        }
        _ => note,
    };
    Failure::before_any_change(note)
}
