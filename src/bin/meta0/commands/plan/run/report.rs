//! What `meta0 plan run` says before and after a run.

use std::time::Duration;

use meta0::{Base, Preview, RunError, RunReport, Step, StepKind};
use serde::Serialize;

use crate::commands::plan::run::RunArgs;
use crate::failure::Failure;
use crate::live::{Namespace, of_stuck, remarks, rounded};
use crate::note::{LAST_COPIES, Note};
use crate::output::print_with;
use crate::report::{Answer, Format, Verdict, is_quiet, print_if_quiet, print_text, to_text};
use crate::terminal::wrap;
use crate::words::{agree, escaped, first_bases, first_names, grouped, if_any, plural};

const COMMAND: &str = "plan run";

/// The run that a report is about.
pub(super) struct Subject<'a> {
    pub(super) args: &'a RunArgs,
    pub(super) namespace: &'a Namespace,
    /// The number of waves of the plan.
    pub(super) waves: usize,
}

#[derive(Serialize)]
struct Found<'a> {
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

impl Subject<'_> {
    fn found<'a>(&'a self, preview: &'a Preview, report: Option<&'a RunReport>) -> Found<'a> {
        let RunArgs { back, dry_run, .. } = *self.args;
        Found { namespace: &self.namespace.name, back, dry_run, preview, report, requests: None }
    }

    /// The failure for a run that did not begin.
    pub(super) fn refusal(&self, error: &RunError) -> Failure {
        let text = match error {
            RunError::Proxy { proxy, message } => {
                format!("{}: {message}", self.namespace.proxies[*proxy])
            }
            RunError::WaveOrder { wave } => format!("wave {} has to come first", grouped(wave + 1)),
            error => error.to_string(),
        };
        let failure = Failure::new(format!("{text}. Nothing was changed"));
        let anew = "run it with --settle if it was interrupted. Then `meta0 plan rest` plans what is \
                    left, and `meta0 plan undo` the way back";
        match error {
            RunError::Proxy { .. } => failure.hint(format!(
                "check that this is a proxy of the namespace {}",
                self.namespace.name
            )),
            RunError::OtherDigits { namespace, .. } => {
                failure.hint(format!("make a new plan with --digits {namespace}"))
            }
            RunError::OtherMapping { foreign } if foreign.is_empty() => {
                failure.hint(format!("--allow-changed goes on with this plan. Otherwise, {anew}"))
            }
            RunError::OtherMapping { .. } => failure.hint(anew),
            RunError::WaveOrder { wave } => failure.hint(format!("use --wave {}", wave + 1)),
            _ => failure,
        }
    }

    /// What the run will do, and its risks.
    fn preview(&self, preview: &Preview) -> String {
        let Self { args, namespace, waves } = *self;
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
        let of_bases = |about, bases: &[Base], [one, several]: [&str; 2], more: &str| {
            let text =
                format!("{} ({}){more}", agree(bases.len(), one, several), first_bases(bases));
            (!bases.is_empty()).then(|| Note::new(about, text))
        };
        let down = agree(preview.down.len(), "service is", "services are");
        let down = format!("{down} down: {}", first_names(&preview.down));
        let kept = "--remove-kept removes old copies that may have data that exists nowhere else";
        let notes = [
            (!preview.down.is_empty()).then(|| Note::new("down", down)),
            of_bases(
                LAST_COPIES,
                &preview.restored,
                ["base has no quorum", "bases have no quorum"],
                ". Each is restored from a replica that may lack the latest writes",
            ),
            of_bases(
                LAST_COPIES,
                &preview.starting_empty,
                ["dead base starts empty", "dead bases start empty"],
                "",
            ),
            of_bases(
                LAST_COPIES,
                &preview.returning,
                ["base returns to its old copies", "bases return to their old copies"],
                ". Clients will not see what was written since the empty start. Stop them first, or \
                 save the old files: a request during the link can overwrite these",
            ),
            of_bases(
                "blocked",
                &preview.blocked,
                ["base can't change", "bases can't change"],
                " with the services that are up",
            ),
            of_bases(
                "foreign",
                &preview.foreign,
                ["base is left out", "bases are left out"],
                ", since somebody else made changes there",
            ),
            self.namespace.is_of_conf.then(|| {
                let text =
                    "only the proxy of sds.conf is flushed: clients of others can get errors";
                Note::with_hint("proxies", text, "name every proxy with --proxy")
            }),
            self.args.remove_kept.then(|| Note::new(LAST_COPIES, kept)),
        ];
        notes.into_iter().flatten().collect()
    }

    /// Prints the preview on standard error. With `--quiet`, only a question has it, and otherwise
    /// only the risks for data are printed.
    pub(super) fn print_preview(&self, preview: &Preview, asks: bool) -> Result<(), Failure> {
        if is_quiet() && !asks {
            return print_if_quiet(&to_text(
                self.risks(preview).iter().filter(|it| it.is_urgent()),
            ));
        }
        print_text(&wrap(self.preview(preview), true), true)
    }

    pub(super) fn print_dry_run(
        &self,
        preview: &Preview,
        steps: impl Iterator<Item = Step>,
    ) -> Result<Verdict, Failure> {
        let proxies = |step: &Step| {
            &self.namespace.proxies
                [..if step.kind() == StepKind::Flush { self.namespace.proxies.len() } else { 1 }]
        };
        if self.args.shape.format == Format::Json || is_quiet() {
            let requests = Some(steps.map(|step| proxies(&step).len()).sum());
            let (found, notes) =
                (Found { requests, ..self.found(preview, None) }, self.risks(preview));
            let answer = Answer { notes: &notes, ..Answer::new(COMMAND, Verdict::OK, &found) };
            return answer.print(Format::Json, false, String::new);
        }
        print_text(&wrap(format!("dry run: {}", self.preview(preview)), false), false)?;
        print_with(|out| {
            for step in steps {
                let query = step.query().map(|query| format!("?{query}")).unwrap_or_default();
                let body =
                    step.body().map(|body| format!(" {}", escaped(body))).unwrap_or_default();
                for proxy in proxies(&step) {
                    writeln!(out, "{} {proxy}{}{query}{body}", step.method(), step.route())?;
                }
            }
            Ok(())
        })?;
        Ok(Verdict::OK)
    }

    /// Prints the result of a run that took this time.
    pub(super) fn print(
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
        let (problems, remarks) = (self.problems(report), remarks(report));
        print_if_quiet(&to_text(&problems))?;
        let text = || {
            let made = if self.args.back { "taken back" } else { "made" };
            let done = match preview.changes {
                0 if report.stopped => "no change was left to make".to_owned(),
                0 => "no change was left to make; the replicas were checked".to_owned(),
                all if report.left == 0 => format!("{} {made}", plural(all, "change")),
                all => format!("{} of {} {made}", grouped(report.done), plural(all, "change")),
            };
            let stuck = if_any(report.stuck.len(), |stuck| {
                format!("; {} stuck", agree(stuck, "base is", "bases are"))
            });
            let next = if verdict == Verdict::OPEN { ". The same command continues" } else { "" };
            let problems: String = problems.iter().map(|note| note.after("problem")).collect();
            format!(
                "{verdict}: {done} in {}{stuck}{next}\n{problems}{}",
                rounded(time),
                to_text(&remarks)
            )
        };
        let (found, notes) = (
            self.found(preview, Some(report)),
            [self.risks(preview), problems.clone(), remarks.clone()].concat(),
        );
        Answer { notes: &notes, ..Answer::new(COMMAND, verdict, &found) }.print(
            self.args.shape.format,
            false,
            text,
        )
    }

    fn problems(&self, report: &RunReport) -> Vec<Note> {
        let again = "correct this, and repeat the command";
        let mut notes: Vec<_> = report
            .failure
            .iter()
            .map(|it| Note::with_hint("failure", format!("the run gave up: {it}"), again))
            .collect();
        notes.extend(of_stuck(report));
        let half: Vec<_> =
            report.stuck.iter().filter(|it| it.half_changed).map(|it| it.base).collect();
        if !half.is_empty() {
            let text = format!(
                "{} half changed ({})",
                agree(half.len(), "base is", "bases are"),
                first_bases(&half)
            );
            notes.push(Note::with_hint(
                "half_changed",
                text,
                "keep the plan file: only a run of it finishes them",
            ));
        }
        notes.extend(report.unflushed.iter().map(|&proxy| {
            let text = format!(
                "{} was not flushed, so its clients can get errors",
                self.namespace.proxies[proxy]
            );
            Note::with_hint("unflushed", text, "restart this proxy, or repeat the command")
        }));
        notes
    }
}
