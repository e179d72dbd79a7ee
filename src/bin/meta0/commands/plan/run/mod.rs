//! `meta0 plan run`: carries out a plan on a running namespace.

mod report;

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, ValueHint, value_parser};
use meta0::{Plan, Run, RunOptions};
use percent_encoding::percent_decode_str;
use serde::Deserialize;
use serde::de::{Deserializer, IgnoredAny, SeqAccess, Visitor};

use self::report::Subject;
use crate::args::{DEFAULT_NAMESPACE, FormatArgs, NamespaceArgs, RuleArgs, at_least, file};
use crate::failure::Failure;
use crate::input::Input;
use crate::live::{Driver, Event, Namespace, confirm};
use crate::output::interrupt;
use crate::planning::Journal;
use crate::report::Verdict;
use crate::words::escaped;

const HELP: &str = "\
Example: look at what it would do, then do it:
  meta0 plan run plan.json --namespace OPENIO --proxy http://10.0.0.1:6006 --dry-run
  meta0 plan run plan.json --namespace OPENIO --proxy http://10.0.0.1:6006

After any stop, the same command continues. Ctrl-C stops at a clean point.

Exit status:
  0    done
  1    changes are left: the time is up, or bases are stuck
  2    not started: nothing was changed
  130  interrupted";

const PROXY: &str = "A proxy, as HOST:PORT or its URL. Name every proxy of the namespace: each has a cache to flush";

const NAMESPACE: &str =
    "Namespace, if the plan file doesn't name it. Without --proxy, its proxy is that of sds.conf";

/// Carry out a plan on a running namespace.
///
/// Each base gets its new service before it loses an old one, and no copy is given up before the
/// others were seen to be up to date. Only the proxies that you name are contacted.
#[derive(Debug, Args)]
#[command(after_long_help = HELP)]
#[command(mut_arg("proxy", |it| it.help(PROXY).help_heading(None)))]
#[command(mut_arg("namespace", |it| it.help(NAMESPACE).help_heading(None)))]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag")]
pub(crate) struct RunArgs {
    /// Plan file. It needs no steps
    #[arg(id = "made_plan", value_name = "PLAN", value_hint = ValueHint::FilePath)]
    plan: PathBuf,

    #[command(flatten)]
    named: NamespaceArgs,

    /// Rules file that names the namespace and its proxies [default: `$META0_RULES`]
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, value_parser = file())]
    rules: Option<Input>,

    /// Check the namespace, print the requests, and change nothing
    #[arg(long)]
    dry_run: bool,

    /// Don't ask before the first change
    #[arg(short, long)]
    yes: bool,

    /// Begin no change after this time, such as 2h or 30m
    #[arg(long = "for", value_name = "TIME", value_parser = duration, help_heading = "Parts")]
    limit: Option<Duration>,

    /// Only wave N, counted from 1
    #[arg(long, value_name = "N", value_parser = at_least(1), help_heading = "Parts")]
    wave: Option<usize>,

    /// Take back what is done of the plan
    #[arg(long, help_heading = "Parts")]
    back: bool,

    /// Begin no change: only finish half-done ones, or take them back with --back
    #[arg(long, help_heading = "Parts")]
    settle: bool,

    /// Also remove the old copies of bases that were restored or started empty
    #[arg(long, help_heading = "Safety")]
    remove_kept: bool,

    /// Go on if somebody else changed replicas that the plan doesn't move
    #[arg(long, help_heading = "Safety")]
    allow_changed: bool,

    /// Maximum number of requests at the same time
    #[arg(long, value_name = "N", default_value_t = 8, help_heading = "Pace")]
    #[arg(value_parser = value_parser!(u16).range(1..=9999))]
    jobs: u16,

    /// Usual number of bases that begin a change together
    #[arg(long, value_name = "N", default_value_t = 200, help_heading = "Pace")]
    #[arg(value_parser = at_least(1))]
    batch: usize,

    /// How long to wait for a service that stops answering
    #[arg(long, value_name = "TIME", default_value = "60s", help_heading = "Pace")]
    #[arg(value_parser = duration)]
    patience: Duration,

    /// Maximum time of one request
    #[arg(long, value_name = "TIME", default_value = "70s", help_heading = "Pace")]
    #[arg(value_parser = duration)]
    timeout: Duration,

    #[command(flatten)]
    shape: FormatArgs,
}

/// Parses a time with units, or a number of seconds.
fn duration(text: &str) -> Result<Duration, &'static str> {
    let time = text.parse().map(Duration::from_secs).or_else(|_| humantime::parse_duration(text));
    let time = time.ok().filter(|time| !time.is_zero() && *time <= Duration::from_hours(24 * 28));
    time.ok_or("expected a time above 0 and up to 28 days, such as 90s, 30m or 2h")
}

pub(super) fn run(args: &RunArgs) -> Result<Verdict, Failure> {
    if args.plan.as_os_str() == "-" {
        return Err(Failure::new("the plan has to be a file: its journal is written beside it"));
    }
    let file = Input::File(args.plan.clone());
    let plan = file.read_large_plan()?;
    let mut rules = RuleArgs { file: args.rules.clone(), ..RuleArgs::default() };
    rules.named = args.named.clone();
    // With a proxy on the command line, only a rules file that is named there too counts.
    if args.rules.is_some() || args.named.proxy.is_empty() {
        rules.read_file()?;
    }
    let named = rules.named;
    // The name in a plan file is no reason to contact a namespace.
    named.require("plan run")?;
    let name = Some(namespace_of(&file, &plan, named.namespace.as_ref())?);
    let namespace = NamespaceArgs { namespace: name, ..named }.find("plan run")?;
    let subject = Subject { args, namespace: &namespace, waves: plan.waves().len() };
    let run = Run::new(&plan, &args.options(&namespace));
    let mut driver = Driver::new(run, &namespace.proxies, args.jobs, args.timeout);
    drop(plan);
    let preview = match driver.until_event(|_| {}) {
        Event::Preview(preview) => preview,
        Event::End(result) => {
            return result.map_err(|error| subject.refusal(&error)).map(|_| Verdict::DONE);
        }
    };
    if args.dry_run {
        return subject.print_dry_run(&preview, driver.run.steps());
    }
    let mut journal = Journal::open(&args.plan)?;
    confirm(args.yes, |asks| subject.print_preview(&preview, asks))?;
    journal.begin()?;
    let report = driver.carry_out(args.limit).map_err(|error| subject.refusal(&error))?;
    let is_half_changed = report.stuck.iter().any(|stuck| stuck.half_changed);
    if !is_half_changed && report.failure.is_none() {
        // If this fails, the journal only goes on protecting the plan file.
        _ = journal.end(!report.stopped && args.wave.is_none());
    }
    let verdict = subject.print(&preview, &report, driver.start.elapsed())?;
    interrupt().filter(|_| !verdict.is_ok()).map_or(Ok(verdict), |signal| {
        Err(Failure::of_signal(signal, "interrupted: the same command continues"))
    })
}

impl RunArgs {
    fn options(&self, namespace: &Namespace) -> RunOptions {
        let options = namespace
            .options()
            .jobs(self.jobs.into())
            .batch(self.batch)
            .patience(self.patience)
            .back(self.back)
            .settle(self.settle)
            .remove_kept(self.remove_kept)
            .allow_changed(self.allow_changed);
        self.wave.into_iter().fold(options, |options, wave| options.wave(wave - 1))
    }
}

/// The namespace that is given, or that of the plan or of its steps. They have to agree.
fn namespace_of(file: &Input, plan: &Plan, given: Option<&String>) -> Result<String, Failure> {
    // Steps have a default, which the user may never have seen.
    let is_meant = |name: &String| name != DEFAULT_NAMESPACE || given.is_none();
    let of_file = match plan.namespace() {
        Some(name) => Some(name.to_owned()),
        None => file.read_plan_as::<Steps>()?.and_then(Steps::namespace).filter(is_meant),
    };
    match (of_file, given) {
        (Some(own), Some(given)) if own != *given => Err(Failure::new(format!(
            "{file} is for the namespace {}, not {}",
            escaped(&own),
            escaped(given)
        ))),
        (own, given) => own.or_else(|| given.cloned()).ok_or_else(|| {
            Failure::new(format!("{file} doesn't name its namespace")).hint("add --namespace NS")
        }),
    }
}

/// The first step of a plan file.
#[derive(Deserialize)]
struct Steps {
    #[serde(deserialize_with = "first_step")]
    steps: Option<Step>,
}

#[derive(Deserialize)]
struct Step {
    route: String,
}

impl Steps {
    fn namespace(self) -> Option<String> {
        let route = self.steps?.route;
        let name = route.strip_prefix("/v3.0/")?.split('/').next()?;
        Some(percent_decode_str(name).decode_utf8().ok()?.into_owned())
    }
}

fn first_step<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Step>, D::Error> {
    struct First;

    impl<'de> Visitor<'de> for First {
        type Value = Option<Step>;

        fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
            f.write_str("steps")
        }

        fn visit_seq<A: SeqAccess<'de>>(self, mut steps: A) -> Result<Self::Value, A::Error> {
            let first = steps.next_element()?;
            while steps.next_element::<IgnoredAny>()?.is_some() {}
            Ok(first)
        }
    }
    deserializer.deserialize_seq(First)
}
