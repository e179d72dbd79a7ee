//! `meta0 plan run`: carries out a plan on a running namespace.

mod namespace_name;
mod reporter;

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, ValueHint};
use meta0::Plan;
use meta0::run::{Preview, Run, RunError, RunOptions};

use self::namespace_name::namespace_name;
use self::reporter::Reporter;
use crate::args::{FormatArgs, TargetArgs, at_least, up_to};
use crate::failure::Failure;
use crate::input::Input;
use crate::live::stale::unseen_meta0_note;
use crate::live::{
    Driver, Event, Namespace, NamespaceArgs, REPAIRED, YES, confirm, duration, is_killed, own_mark,
    unix_time,
};
use crate::planning::Journal;
use crate::report::Verdict;
use crate::system::signals::interrupt;

const COMMAND: &str = "plan run";

const HELP: &str = "\
Example: preview the run, then start it:
  meta0 plan run plan.json --namespace OPENIO --proxy http://10.0.0.1:6006 --dry-run
  meta0 plan run plan.json --namespace OPENIO --proxy http://10.0.0.1:6006

After any stop, the same command continues. Ctrl-C stops at a clean point.

Exit status:
  0    done
  1    changes are left: the time is up, or bases are stuck
  2    not started: nothing was changed
  130  interrupted; 129 and 143 for the other signals";

const NAMESPACE: &str =
    "Namespace, if the plan file doesn't name it. Without --proxy, the proxy comes from sds.conf";

/// Carry out a plan on a running namespace.
///
/// Each base gets its new service before it loses an old service. A copy is removed only when the
/// other copies are known to be up to date. Only the proxies that you name are contacted.
#[derive(Debug, Args)]
#[command(after_long_help = HELP)]
#[command(mut_arg("namespace", |option| option.help(NAMESPACE).help_heading(None)))]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag")]
pub(crate) struct RunArgs {
    /// Plan file
    #[arg(id = "made_plan", value_name = "PLAN", value_hint = ValueHint::FilePath)]
    plan: PathBuf,

    #[command(flatten)]
    target: TargetArgs,

    /// Check the namespace, print the requests that would change it, and change nothing
    #[arg(long)]
    dry_run: bool,

    /// With --dry-run, print all requests, and all prefixes of each link
    #[arg(long, requires = "dry_run", hide_short_help = true)]
    all: bool,

    #[arg(short, long, help = YES)]
    yes: bool,

    /// Start no new change after this time, such as 2h or 30m
    #[arg(long = "for", value_name = "TIME", value_parser = duration, help_heading = "Parts")]
    limit: Option<Duration>,

    /// Only wave N, counted from 1
    #[arg(long, value_name = "N", value_parser = at_least(1), help_heading = "Parts")]
    wave: Option<usize>,

    /// Roll back the changes that the plan has made
    #[arg(long, help_heading = "Parts")]
    back: bool,

    /// Start no new change: only finish half-done ones, or roll them back with --back
    #[arg(long, help_heading = "Parts")]
    settle: bool,

    /// Restore bases without a quorum from a replica that may lack the latest writes.
    /// Also copy single replicas, which empties a base whose file is damaged
    #[arg(long, help_heading = "Safety")]
    restore: bool,
    /// Also remove the kept copies of the plan's bases, which may have the only copy of some writes.
    /// Compare the files first, as docs/recovery.md shows
    #[arg(long, help_heading = "Safety")]
    remove_kept: bool,

    #[arg(long, help = REPAIRED, help_heading = "Safety", hide_short_help = true)]
    repaired: bool,

    /// Go on if somebody else changed replicas that the plan doesn't move, unless a base could come to harm
    #[arg(long, help_heading = "Safety")]
    allow_changed: bool,

    /// Confirm that all clients are stopped. Required to roll back a base that started empty, and
    /// to move a single replica on OpenIO 4
    #[arg(long, help_heading = "Safety")]
    clients_stopped: bool,

    /// Maximum number of requests at the same time
    #[arg(long, value_name = "N", default_value_t = 8, help_heading = "Pace")]
    #[arg(value_parser = up_to(9999))]
    jobs: u16,

    /// Usual number of bases that begin a change together
    #[arg(long, value_name = "N", default_value_t = 200, help_heading = "Pace")]
    #[arg(value_parser = at_least(1))]
    batch: usize,

    /// How long to wait for a service that stops answering. A database without progress is stuck
    /// after at most this time + 4 min + --timeout
    #[arg(long, value_name = "TIME", default_value = "60s", help_heading = "Pace")]
    #[arg(value_parser = duration)]
    patience: Duration,

    #[command(flatten)]
    report: FormatArgs,
}

pub(super) fn run(args: &RunArgs) -> Result<Verdict, Failure> {
    if args.plan.as_os_str() == "-" {
        return Err(Failure::new(
            "the plan has to be a file: its journal is written into the same folder",
        ));
    }
    let file = Input::File(args.plan.clone());
    let plan = file.read_plan()?;
    let rules = args.target.read_rules()?;
    let namespace = find_namespace(rules.live.clone(), &file, &plan)?;
    let mark = own_mark(&args.plan, unix_time());

    let sites = namespace.topology().map(|cluster| rules.close(&cluster));
    let has_sites = sites.is_some();
    let mut options = args.options(&namespace);
    if let Some(mut sites) = sites {
        // Only this option makes whole moves in a mapping that may have newer rules than the plan.
        if args.allow_changed {
            sites = rules.cap(&plan, &sites)?;
        }
        options = options.sites(sites);
    }
    // A dry run leaves no mark. It only reports the mark of another run.
    if !args.dry_run {
        options = options.mark(mark.clone());
    }
    let waves = plan.waves().len();
    let reporter = Reporter { args, namespace: &namespace, waves, mark, has_sites };

    let (event, mut driver) = check(&plan, options, &namespace, args.jobs);
    // A plan can be large, and the run has all that it needs.
    drop(plan);
    let preview = match event {
        Event::Preview(preview) => preview,
        Event::End(Ok(_)) => return Ok(Verdict::DONE),
        Event::End(Err(error)) => return Err(reporter.refusal(&error)),
    };
    if let Some(note) = unseen_meta0_note(&preview) {
        return Err(Failure::before_any_change(note));
    }
    if args.dry_run {
        return reporter.print_dry_run(&preview, driver.run.steps());
    }
    carry_out(args, &mut driver, &preview, &reporter)
}

/// Asks the user, makes the changes and prints the result. The journal records whether the run has
/// come to a clean end.
fn carry_out(
    args: &RunArgs,
    driver: &mut Driver,
    preview: &Preview,
    reporter: &Reporter<'_>,
) -> Result<Verdict, Failure> {
    let mut journal = Journal::open(&args.plan)?;
    confirm(args.yes, |asks| reporter.print_preview(preview, asks))?;
    journal.begin()?;

    // An error of `Journal::end` is harmless: the journal then still marks the plan as interrupted.
    let report = match driver.carry_out(args.limit) {
        Ok(report) => report,
        Err(error) => {
            journal.end(false).ok();
            return Err(reporter.refusal(&error));
        }
    };
    let is_half_changed = report.stuck.iter().any(|stuck| stuck.half_changed);
    if !is_half_changed && report.failure.is_none() {
        let has_seen_all = !report.stopped && args.wave.is_none();
        journal.end(has_seen_all).ok();
    }

    let verdict = reporter.print_result(preview, &report, driver.start.elapsed())?;
    // A signal doesn't matter if the run has finished anyway.
    if let Some(signal) = interrupt()
        && !verdict.is_ok()
    {
        return Err(Failure::interrupted(signal, "interrupted: the same command continues"));
    }
    Ok(verdict)
}

/// Makes the checks of a run. The mark of a run that was killed on this machine doesn't fail them.
fn check(plan: &Plan, options: RunOptions, namespace: &Namespace, jobs: u16) -> (Event, Driver) {
    let check_with = |options: &RunOptions| {
        let mut driver = Driver::new(Run::new(plan, options), namespace, jobs);
        let event = driver.until_event(|_| {});
        (event, driver)
    };
    match check_with(&options) {
        (Event::End(Err(RunError::Running { mark })), _) if is_killed(&mark) => {
            check_with(&options.killed(mark))
        }
        checked => checked,
    }
}

/// The namespace on which the plan of this file runs.
fn find_namespace(
    mut live: NamespaceArgs,
    file: &Input,
    plan: &Plan,
) -> Result<Namespace, Failure> {
    // The user has to name the namespace or a proxy. A plan file alone never causes a request.
    live.require(COMMAND)?;
    live.namespace = Some(namespace_name(file, plan, live.namespace.as_deref())?);
    live.find(COMMAND)
}

impl RunArgs {
    fn options(&self, namespace: &Namespace) -> RunOptions {
        let options = namespace
            .options()
            .proxy_addresses(namespace.proxy_addresses())
            .jobs(self.jobs.into())
            .batch(self.batch)
            .patience(self.patience)
            .back(self.back)
            .settle(self.settle)
            .restore(self.restore)
            .remove_kept(self.remove_kept)
            .repaired(self.repaired)
            .allow_changed(self.allow_changed)
            .clients_stopped(self.clients_stopped);
        match self.wave {
            // The user counts waves from 1, and the library from 0.
            Some(wave) => options.wave(wave - 1),
            None => options,
        }
    }
}
