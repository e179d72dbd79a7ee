//! `meta0 plan run`: carries out a plan on a running namespace.

use std::fmt::Display;
use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, ValueHint};
use meta0::Plan;
use meta0::proxy::{Step, StepKind};
use meta0::run::{Preview, Run, RunError, RunMark, RunOptions, RunReport};
use percent_encoding::percent_decode_str;
use serde::de::{Deserializer, IgnoredAny, SeqAccess, Visitor};
use serde::{Deserialize, Serialize};

use crate::args::{DEFAULT_NAMESPACE, Format, FormatArgs, TargetArgs, at_least, up_to};
use crate::failure::Failure;
use crate::input::Input;
use crate::live::running::{conf_note, mark_note, unflushed_notes};
use crate::live::stale::{stale_meta0_note, unseen_meta0_note};
use crate::live::{
    Driver, Event, Namespace, ONLY_FILE, REPAIRED, YES, confirm, duration, is_killed,
    leftover_notes, own_mark, rounded, stuck_notes, unix_time,
};
use crate::output::{is_quiet, print_text, print_with};
use crate::planning::Journal;
use crate::report::{Report, Verdict};
use crate::system::signals::interrupt;
use crate::system::terminal::wrap;
use crate::text::note::{LAST_COPIES, Note, to_text};
use crate::text::words::{agree, escaped, first_bases, grouped, if_any, plural, some_bases};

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
#[command(mut_arg("namespace", |it| it.help(NAMESPACE).help_heading(None)))]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag")]
pub(crate) struct RunArgs {
    /// Plan file, written with or without --steps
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

    /// Begin no change after this time, such as 2h or 30m
    #[arg(long = "for", value_name = "TIME", value_parser = duration, help_heading = "Parts")]
    limit: Option<Duration>,

    /// Only wave N, counted from 1
    #[arg(long, value_name = "N", value_parser = at_least(1), help_heading = "Parts")]
    wave: Option<usize>,

    /// Take back the changes that the plan has made
    #[arg(long, help_heading = "Parts")]
    back: bool,

    /// Begin no change: only finish half-done ones, or take them back with --back
    #[arg(long, help_heading = "Parts")]
    settle: bool,

    /// Also remove the old copies of bases that were restored, started empty or reduced to one replica
    #[arg(long, help_heading = "Safety")]
    remove_kept: bool,

    #[arg(long, help = REPAIRED, help_heading = "Safety", hide_short_help = true)]
    repaired: bool,

    /// Go on if somebody else changed replicas that the plan doesn't move
    #[arg(long, help_heading = "Safety")]
    allow_changed: bool,

    /// Confirm that all clients are stopped. Required to take back a base that started empty, and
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
        return Err(Failure::new("the plan has to be a file: its journal is written beside it"));
    }
    let file = Input::File(args.plan.clone());
    let plan = file.read_large_plan()?;
    let mut live = args.target.read()?;
    // The user has to name the namespace or a proxy. A plan file alone never causes a request.
    live.require("plan run")?;
    live.namespace = Some(namespace_name(&file, &plan, live.namespace.as_ref())?);
    let (namespace, mark) = (live.find("plan run")?, own_mark(&args.plan, unix_time()));
    let sites = namespace.topology();
    let has_sites = sites.is_some();
    let options = sites.into_iter().fold(args.options(&namespace), RunOptions::sites);
    // A dry run only tells of another run.
    let options = if args.dry_run { options } else { options.mark(mark.clone()) };
    let waves = plan.waves().len();
    let subject = Reporter { args, namespace: &namespace, waves, mark, has_sites };
    let (event, mut driver) = check(&plan, options, &namespace, args.jobs);
    drop(plan);
    let preview = match event {
        Event::Preview(preview) => preview,
        Event::End(result) => {
            return result.map_err(|error| subject.refusal(&error)).map(|_| Verdict::DONE);
        }
    };
    if let Some(note) = unseen_meta0_note(&preview) {
        return Err(Failure::before_any_change(note));
    }
    if args.dry_run {
        return subject.print_dry_run(&preview, driver.run.steps());
    }
    let mut journal = Journal::open(&args.plan)?;
    confirm(args.yes, |asks| subject.print_preview(&preview, asks))?;
    journal.begin()?;
    let report = driver.carry_out(args.limit).map_err(|error| {
        _ = journal.end(false);
        subject.refusal(&error)
    })?;
    let is_half_changed = report.stuck.iter().any(|stuck| stuck.half_changed);
    if !is_half_changed && report.failure.is_none() {
        // An error is harmless: the journal then still marks the plan as interrupted.
        _ = journal.end(!report.stopped && args.wave.is_none());
    }
    let verdict = subject.print(&preview, &report, driver.start.elapsed())?;
    interrupt().filter(|_| !verdict.is_ok()).map_or(Ok(verdict), |signal| {
        Err(Failure::interrupted(signal, "interrupted: the same command continues"))
    })
}

/// Makes the checks of a run. The mark of a run that was killed on this machine doesn't fail them.
fn check(plan: &Plan, options: RunOptions, namespace: &Namespace, jobs: u16) -> (Event, Driver) {
    let check = |options: &RunOptions| {
        let mut driver = Driver::new(Run::new(plan, options), namespace, jobs);
        (driver.until_event(|_| {}), driver)
    };
    match check(&options) {
        (Event::End(Err(RunError::Running { mark })), _) if is_killed(&mark) => {
            check(&options.killed(mark))
        }
        checked => checked,
    }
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
            .repaired(self.repaired)
            .allow_changed(self.allow_changed)
            .clients_stopped(self.clients_stopped);
        self.wave.into_iter().fold(options, |options, wave| options.wave(wave - 1))
    }
}

/// The name of the namespace, from the arguments, the plan or its steps. Fails if they differ.
fn namespace_name(file: &Input, plan: &Plan, given: Option<&String>) -> Result<String, Failure> {
    // The default name in steps is not the user's choice, so a given name overrides it.
    let counts = |name: &String| name != DEFAULT_NAMESPACE || given.is_none();
    let in_file = match plan.namespace() {
        Some(name) => Some(name.to_owned()),
        None => file.read_plan_as::<Steps>()?.and_then(Steps::namespace).filter(counts),
    };
    match (in_file, given) {
        (Some(own), Some(given)) if own != *given => {
            let (own, given) = (escaped(&own), escaped(given));
            Err(Failure::new(format!("{file} is for the namespace {own}, not {given}")))
        }
        (own, given) => own.or_else(|| given.cloned()).ok_or_else(|| {
            Failure::new(format!("{file} doesn't name its namespace")).hint("add --namespace NS")
        }),
    }
}

/// The first step of a plan file.
#[derive(Deserialize)]
struct Steps {
    #[serde(deserialize_with = "first_step")]
    steps: Option<StepRoute>,
}

#[derive(Deserialize)]
struct StepRoute {
    route: String,
}

impl Steps {
    fn namespace(self) -> Option<String> {
        let route = self.steps?.route;
        let name = route.strip_prefix("/v3.0/")?.split('/').next()?;
        Some(percent_decode_str(name).decode_utf8().ok()?.into_owned())
    }
}

fn first_step<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<StepRoute>, D::Error> {
    struct First;

    impl<'de> Visitor<'de> for First {
        type Value = Option<StepRoute>;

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

const COMMAND: &str = "plan run";

/// The requests that a dry run prints by default.
const CHANGING: [StepKind; 5] =
    [StepKind::Copy, StepKind::Fetch, StepKind::SetPeers, StepKind::Link, StepKind::Remove];

/// Prints the preview, the errors and the result of a run.
struct Reporter<'a> {
    args: &'a RunArgs,
    namespace: &'a Namespace,
    /// The number of waves of the plan.
    waves: usize,
    mark: RunMark,
    /// Whether the run knows the sites of the services.
    has_sites: bool,
}

#[derive(Serialize)]
struct Json<'a> {
    namespace: &'a str,
    back: bool,
    dry_run: bool,
    #[serde(flatten)]
    preview: &'a Preview,
    #[serde(flatten)]
    report: Option<&'a RunReport>,
    /// The number of requests of a dry run.
    #[serde(skip_serializing_if = "Option::is_none")]
    requests: Option<usize>,
}

impl Reporter<'_> {
    fn json<'a>(&'a self, preview: &'a Preview, report: Option<&'a RunReport>) -> Json<'a> {
        let RunArgs { back, dry_run, .. } = *self.args;
        Json { namespace: &self.namespace.name, back, dry_run, preview, report, requests: None }
    }

    /// The failure for a run that did not begin.
    fn refusal(&self, error: &RunError) -> Failure {
        let failure = |text: &dyn Display| Failure::new(format!("{text}. Nothing was changed"));
        let anew = [
            "if the run of this plan was interrupted, run it with --settle",
            "then `meta0 plan rest` plans what is left, and `meta0 plan undo` the way back",
        ];
        let Namespace { name, proxies, .. } = self.namespace;
        match error {
            RunError::Proxy { proxy, message } => {
                let mut hints = vec![format!("check that this is a proxy of the namespace {name}")];
                let without = "to go on without it, name only the others with --proxy. Restart the \
                               omitted proxy before clients use it again";
                hints.extend((proxies.len() > 1).then(|| without.to_owned()));
                failure(&format!("{}: {message}", proxies[*proxy])).hints(hints)
            }
            RunError::Running { mark } => {
                let expires = "the mark of a killed run expires after 5 minutes";
                failure(error).hints(mark_note(mark).hint(expires).hints)
            }
            RunError::OtherDigits { namespace, .. } => {
                failure(error).hint(format!("make a new plan with --digits {namespace}"))
            }
            RunError::OtherMapping { foreign } if foreign.is_empty() => failure(error)
                .hints(["--allow-changed goes on with this plan"].into_iter().chain(anew)),
            RunError::OtherMapping { .. } => failure(error).hints(anew),
            RunError::StaleMeta0 { services } => failure(error)
                .hints(stale_meta0_note(services).into_iter().flat_map(|note| note.hints)),
            RunError::WaveOrder { wave } => {
                let text = format!("wave {} has to come first", grouped(wave + 1));
                failure(&text).hint(format!("use --wave {}", wave + 1))
            }
            _ => failure(error),
        }
    }

    /// What the run will do, and its risks.
    fn preview(&self, preview: &Preview) -> String {
        let Self { args, namespace, waves, .. } = *self;
        let wave =
            args.wave.map(|wave| format!(" of wave {} of {}", grouped(wave), grouped(waves)));
        let verb = if args.back { "take back" } else { "make" };
        let half = if args.settle { "half-done change" } else { "change" };
        let done = if_any(preview.done_before, |done| format!("; {} made before", grouped(done)));
        let line = format!(
            "{}{} to {verb} in the namespace {}, through {}{}\n",
            plural(preview.changes, half),
            wave.unwrap_or_default(),
            escaped(&namespace.name),
            agree(namespace.proxies.len(), "proxy", "proxies"),
            if args.back { "" } else { &done },
        );
        line + &to_text(&self.risks(preview))
    }

    fn risks(&self, preview: &Preview) -> Vec<Note> {
        let note = |(field, text)| match field {
            "returning" | "single" if !self.args.clients_stopped => {
                let hint = "these bases change only with --clients-stopped";
                Some(Note::with_hint(LAST_COPIES, text, hint).warning())
            }
            "restored" | "starting_empty" | "returning" | "single" => {
                Some(Note::new(LAST_COPIES, text).warning())
            }
            "only_file" => Some(Note::new(LAST_COPIES, text).hints(ONLY_FILE).warning()),
            "hanging" => Some(Note::with_hint(
                field,
                text,
                "kill such a service, or make the conscience list it as down",
            )),
            "mark" => {
                preview.mark.as_ref().filter(|it| !it.is_same_plan(&self.mark)).map(mark_note)
            }
            _ => Some(Note::new(field, text)),
        };
        let mut notes: Vec<_> = preview.risks().into_iter().filter_map(note).collect();
        notes.extend(conf_note(self.namespace));
        let no_sites =
            "the list of services can't be read, so lost replicas are copied from any site";
        notes.extend((!self.has_sites).then(|| Note::new("sites", no_sites)));
        let kept = "--remove-kept removes old copies that may have data that exists nowhere else";
        notes.extend(self.args.remove_kept.then(|| Note::new(LAST_COPIES, kept).warning()));
        notes
    }

    /// Prints the preview on standard error. With `--quiet` and no question to follow, prints only
    /// the risks for data.
    fn print_preview(&self, preview: &Preview, asks: bool) -> Result<(), Failure> {
        let text = if is_quiet() && !asks {
            to_text(self.risks(preview).iter().filter(|note| note.is_warning()))
        } else if asks {
            self.preview(preview)
                + "the run will delete the files of the services that leave a base\n"
        } else {
            self.preview(preview)
        };
        print_text(&wrap(text, true), true)
    }

    fn print_dry_run(
        &self,
        preview: &Preview,
        steps: impl Iterator<Item = Step>,
    ) -> Result<Verdict, Failure> {
        let proxies = |step: &Step| {
            &self.namespace.proxies
                [..if step.kind() == StepKind::Flush { self.namespace.proxies.len() } else { 1 }]
        };
        if self.args.report.format == Format::Json || is_quiet() {
            let requests = Some(steps.map(|step| proxies(&step).len()).sum());
            let mut report = Report::new(COMMAND, Verdict::OK, String::new());
            report.earlier_notes = self.risks(preview);
            return report.print(
                &Json { requests, ..self.json(preview, None) },
                Format::Json,
                false,
            );
        }
        print_text(&wrap(format!("dry run: {}", self.preview(preview)), false), false)?;
        print_with(|out| {
            for step in steps.filter(|step| self.args.all || CHANGING.contains(&step.kind())) {
                let query = step.query().map(|query| format!("?{query}")).unwrap_or_default();
                let body = if step.kind() == StepKind::Link && !self.args.all {
                    format!(
                        " ({}: {})",
                        plural(step.bases().len(), "base"),
                        first_bases(step.bases())
                    )
                } else {
                    step.body().map(|body| format!(" {}", escaped(body))).unwrap_or_default()
                };
                for proxy in proxies(&step) {
                    writeln!(out, "{} {proxy}{}{query}{body}", step.method(), step.route())?;
                }
            }
            if !self.args.all {
                writeln!(out, "--all adds the other requests, and the prefixes of each link")?;
            }
            Ok(())
        })?;
        Ok(Verdict::OK)
    }

    /// Prints the result of a run that took this time.
    fn print(
        &self,
        preview: &Preview,
        report: &RunReport,
        time: Duration,
    ) -> Result<Verdict, Failure> {
        let verdict = match () {
            () if report.has_problems() => Verdict::NOT_OK,
            () if report.is_complete() => Verdict::DONE,
            () => Verdict::OPEN,
        };
        let made = if self.args.back { "taken back" } else { "made" };
        let done = match report.done + report.left {
            0 if report.stopped || report.has_problems() => "no change was left to make".to_owned(),
            0 => "no change was left to make; the replicas were checked".to_owned(),
            all if report.left == 0 => format!("{} {made}", plural(all, "change")),
            all => format!("{} of {} {made}", grouped(report.done), plural(all, "change")),
        };
        let stuck = if_any(report.stuck.len(), |stuck| {
            format!("; {} stuck", agree(stuck, "base is", "bases are"))
        });
        let next = if verdict == Verdict::OPEN { ". The same command continues" } else { "" };
        let head = format!("{verdict}: {done} in {}{stuck}{next}\n", rounded(time));
        let problems = self.problems(report).into_iter().map(Note::problem);
        let mut result =
            Report::new(COMMAND, verdict, head).notes(problems).notes(leftover_notes(report));
        result.earlier_notes = self.risks(preview);
        result.insists = true;
        result.print(&self.json(preview, Some(report)), self.args.report.format, false)
    }

    fn problems(&self, report: &RunReport) -> Vec<Note> {
        let gave_up =
            Note::with_hint("failure", "the run gave up", "correct this, and repeat the command");
        let mut notes = Vec::from_iter(report.failure.as_ref().map(|cause| gave_up.because(cause)));
        notes.extend(stuck_notes(&report.stuck, &report.down_in_directory));
        let half: Vec<_> =
            report.stuck.iter().filter(|it| it.half_changed).map(|it| it.base).collect();
        let half = some_bases(&half, "base is half changed", "bases are half changed");
        let hint = "keep the plan file: only a run of this plan finishes these bases";
        notes.extend(half.map(|text| Note::with_hint("half_changed", text, hint)));
        notes.extend(unflushed_notes(self.namespace, report));
        notes
    }
}
