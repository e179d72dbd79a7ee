//! Prints the preview, the errors and the result of `meta0 plan run`.

use std::fmt::Display;
use std::io::{self, Write};
use std::time::Duration;

use meta0::proxy::{Step, StepKind};
use meta0::review::Concern;
use meta0::run::{Preview, Retention, Risk, RunError, RunMark, RunReport};
use serde::Serialize;

use super::{COMMAND, RunArgs};
use crate::args::Format;
use crate::commands::plan::{CLOSED_RECEIVERS, NEW_PLAN};
use crate::failure::Failure;
use crate::live::running::{
    STOP_FOR_REPAIR, conf_note, deregister_hint, down_proxies_note, killed_hint, mark_note,
    unflushed_notes, unnamed_hints,
};
use crate::live::stale::{down_meta0_note, empty_list_note, is_about_empty_list, stale_meta0_note};
use crate::live::{
    Namespace, PLAN_AGAIN, Proxy, leftover_notes, newer_clause, only_file_hints, rounded,
    stuck_notes,
};
use crate::output::{is_quiet, print_text, print_with};
use crate::report::{Report, Verdict};
use crate::system::terminal::wrap;
use crate::text::note::{Note, to_text};
use crate::text::words::{
    agree, escaped, first_bases, first_names, grouped, if_any, plural, quoted, repeated_option,
    some_bases,
};

/// The requests that a dry run prints by default.
const CHANGING: [StepKind; 5] =
    [StepKind::Copy, StepKind::Fetch, StepKind::SetPeers, StepKind::Link, StepKind::Remove];

/// What all messages about one run need to know.
pub(super) struct Reporter<'a> {
    pub(super) args: &'a RunArgs,
    pub(super) namespace: &'a Namespace,
    /// The number of waves of the plan.
    pub(super) waves: usize,
    /// The mark of this run.
    pub(super) mark: RunMark,
    /// Whether the run knows the sites of the services.
    pub(super) has_sites: bool,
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
    pub(super) fn refusal(&self, error: &RunError) -> Failure {
        match error {
            RunError::Proxy { proxy, message } => self.proxy_refusal(*proxy, message),
            RunError::Running { mark } => {
                // The conscience can list a dead service as up for minutes, so both cases get a hint.
                nothing_changed(error)
                    .hint(format!("if a service is down, don't wait: {STOP_FOR_REPAIR}"))
                    .hint("otherwise repeat the command after that run")
                    .hint(killed_hint(mark))
                    .hint("the mark of a killed run expires after 5 minutes")
            }
            RunError::OtherDigits { namespace: digits, .. } => {
                nothing_changed(error).hint(format!("make a new plan with --digits {digits}"))
            }
            RunError::OtherMapping { foreign } => {
                let new_plan = format!(
                    "{NEW_PLAN}. Only if a run of this plan was killed, first add --settle to this command"
                );
                let mut hints = vec![&*new_plan, "if cron repeats this command, remove its line"];
                if self.args.back {
                    hints.push("`meta0 plan undo` plans the part of the rollback that is safe");
                }
                if foreign.is_empty() {
                    hints.push("--allow-changed goes on with this plan");
                }
                nothing_changed(error).hints(hints)
            }
            RunError::StaleMeta0 { services } => {
                let hints = stale_meta0_note(services).map(|note| note.hints);
                nothing_changed(error).hints(hints.unwrap_or_default())
            }
            RunError::ReceiverDigits { service, namespace, .. } => nothing_changed(error).hint(format!(
                "set ns.meta1_digits={namespace} in the sds.conf of {service}, restart this service, \
                 and repeat the command"
            )),
            RunError::ResolverCache { services } => {
                nothing_changed(error).hints(self.cache_hints(services))
            }
            RunError::UnnamedProxies { addresses } => {
                nothing_changed(error).hints(unnamed_hints(self.namespace, addresses))
            }
            _ if is_about_empty_list(error) => Failure::before_any_change(empty_list_note(error)),
            RunError::WaveOrder { wave } => {
                let number = wave + 1;
                let text = format!("wave {} has to come first", grouped(number));
                nothing_changed(text).hint(format!("use --wave {number}"))
            }
            _ => nothing_changed(error),
        }
    }

    /// How to turn the cache of some services off. A restart while a host is dead would cost quorums.
    ///
    /// The setting only stops new entries, and the old ones never expire. So a flush has to follow.
    fn cache_hints(&self, services: &[String]) -> [String; 4] {
        let proxy = &self.namespace.proxies[0];
        let url = |route| quoted(format!("{proxy}/v3.0/forward/{route}?id=SERVICE"));
        let turn_off = format!(r#"curl -d '{{"resolver.cache.enabled":"off"}}' {}"#, url("config"));
        let flush = format!("curl -d '' {}", url("flush"));
        [
            format!(
                "set resolver.cache.enabled=off in the sds.conf of every meta1 service, also of one \
                 that is down. The setting is on for {}",
                services.join(", ")
            ),
            format!("apply this to each running SERVICE without a restart: `{turn_off}`"),
            format!("then empty its cache, which still has the old mapping: `{flush}`"),
            "repeat the command".to_owned(),
        ]
    }

    /// The failure for the proxy at this place of the list.
    fn proxy_refusal(&self, place: usize, message: &str) -> Failure {
        let Namespace { name, proxies, .. } = self.namespace;
        let mut hints = vec![format!("check that this is a proxy of the namespace {name}")];
        if let Some(other) = proxies.iter().find(|proxy| **proxy != proxies[place]) {
            let omit = "to go on without it, name only the others with --proxy. Restart the \
                        omitted proxy before clients use it again. Until then, the services that use \
                        it can't receive bases";
            hints.push(omit.to_owned());
            hints.push(format!(
                "if it is dead, and the conscience lists it, also {}",
                deregister_hint("IP:PORT", other)
            ));
        }
        nothing_changed(format!("{}: {message}", proxies[place])).hints(hints)
    }

    /// What the run will do, and its risks.
    fn preview(&self, preview: &Preview) -> String {
        let noun = if self.args.settle { "half-done change" } else { "change" };
        let changes = plural(preview.changes, noun);
        let of_wave = match self.args.wave {
            Some(wave) => format!(" of wave {} of {}", grouped(wave), grouped(self.waves)),
            None => String::new(),
        };
        let verb = if self.args.back { "roll back" } else { "make" };
        let name = escaped(&self.namespace.name);
        let proxies = agree(self.namespace.proxies.len(), "proxy", "proxies");
        let made_before = if self.args.back || preview.done_before == 0 {
            String::new()
        } else {
            format!("; {} made before", grouped(preview.done_before))
        };
        let risks = to_text(&self.risks(preview));
        format!(
            "{changes}{of_wave} to {verb} in the namespace {name}, through {proxies}{made_before}\n\
             {risks}"
        )
    }

    /// The risks that the checks have found, and those of the options.
    fn risks(&self, preview: &Preview) -> Vec<Note> {
        let mut notes = Vec::new();
        for (risk, text) in preview.risks() {
            notes.extend(self.risk_note(preview, risk, text));
        }
        notes.extend(conf_note(self.namespace));
        notes.extend(preview.lacks_statistics.then(no_statistics_note));
        if !self.has_sites {
            let unchecked = if self.args.allow_changed { ", and no cap is checked" } else { "" };
            let text = format!(
                "the list of services can't be read, so lost replicas are copied from any \
                 site{unchecked}"
            );
            notes.push(Note::new("sites", text));
        }
        if self.args.remove_kept {
            let text =
                "--remove-kept removes old copies that may have data that exists nowhere else";
            notes.push(Note::new(Concern::LastCopies, text).warning());
        }
        notes
    }

    /// The note for a risk of the preview.
    fn risk_note(&self, preview: &Preview, risk: Risk, text: String) -> Option<Note> {
        let note = match risk {
            Risk::Returning | Risk::Single if !self.args.clients_stopped => {
                let hint = "these bases change only with --clients-stopped";
                Note::with_hint(Concern::LastCopies, text, hint).warning()
            }
            Risk::Restored if !self.args.restore => {
                let hints =
                    ["start their services", "otherwise these bases change only with --restore"];
                Note::new(Concern::LastCopies, text).hints(hints).warning()
            }
            Risk::Restored | Risk::StartingEmpty | Risk::Returning | Risk::Single => {
                Note::new(Concern::LastCopies, text).warning()
            }
            Risk::OnlyFile => Note::new(Concern::LastCopies, text)
                .hints(only_file_hints(self.args.restore))
                .warning(),
            Risk::Foreign => Note::with_hint(risk.name(), text, NEW_PLAN),
            Risk::ClosedReceivers => Note::with_hint(risk.name(), text, CLOSED_RECEIVERS).warning(),
            Risk::FullReceivers => Note::with_hint(risk.name(), text, PLAN_AGAIN).warning(),
            Risk::Hanging => {
                let hint = "kill such a service, or make the conscience list it as down";
                Note::with_hint(risk.name(), text, hint)
            }
            Risk::Mark => {
                let mark = preview.mark.as_ref()?;
                // An earlier run of the same plan is no risk: this run continues it.
                if mark.is_same_plan(&self.mark) {
                    return None;
                }
                mark_note(mark, !preview.down.is_empty())
            }
            _ => Note::new(risk.name(), text),
        };
        Some(note)
    }

    /// Prints the preview on standard error. With `--quiet` and no question to follow, prints only
    /// the risks for data.
    pub(super) fn print_preview(&self, preview: &Preview, asks: bool) -> Result<(), Failure> {
        let text = if asks {
            let preview = self.preview(preview);
            format!("{preview}the run will delete the files of the services that leave a base\n")
        } else if is_quiet() {
            to_text(self.risks(preview).iter().filter(|note| note.is_warning()))
        } else {
            self.preview(preview)
        };
        print_text(&wrap(text, true), true)
    }

    /// Prints the preview and the requests of a dry run. The JSON has only their number.
    pub(super) fn print_dry_run(
        &self,
        preview: &Preview,
        steps: impl Iterator<Item = Step>,
    ) -> Result<Verdict, Failure> {
        if self.args.report.format == Format::Json || is_quiet() {
            let requests = steps.map(|step| self.proxies_for(&step).len()).sum();
            let json = Json { requests: Some(requests), ..self.json(preview, None) };
            let mut report = Report::new(COMMAND, Verdict::OK, String::new());
            report.earlier_notes = self.risks(preview);
            return report.print(&json, Format::Json, false);
        }

        let head = format!("dry run: {}", self.preview(preview));
        print_text(&wrap(head, false), false)?;
        print_with(|out| {
            for step in steps {
                if self.args.all || CHANGING.contains(&step.kind()) {
                    self.write_step(out, &step)?;
                }
            }
            if !self.args.all {
                writeln!(out, "--all adds the other requests, and the prefixes of each link")?;
            }
            Ok(())
        })?;
        Ok(Verdict::OK)
    }

    /// The proxies that get a request. Each has its own cache, so a flush goes to all.
    fn proxies_for(&self, step: &Step) -> &[Proxy] {
        let proxies = &self.namespace.proxies;
        if step.kind() == StepKind::Flush { proxies } else { &proxies[..1] }
    }

    /// Writes a line for each proxy that gets the request of a step.
    fn write_step(&self, out: &mut dyn Write, step: &Step) -> io::Result<()> {
        let query = step.query().map_or_default(|query| format!("?{query}"));
        let body = if step.kind() == StepKind::Link && !self.args.all {
            format!(" ({}: {})", plural(step.bases().len(), "base"), first_bases(step.bases()))
        } else {
            step.body().map_or_default(|body| format!(" {}", escaped(body)))
        };
        for proxy in self.proxies_for(step) {
            writeln!(out, "{} {proxy}{}{query}{body}", step.method(), step.route())?;
        }
        Ok(())
    }

    /// Prints the result of a run that took this time.
    pub(super) fn print_result(
        &self,
        preview: &Preview,
        report: &RunReport,
        time: Duration,
    ) -> Result<Verdict, Failure> {
        let verdict = if report.has_problems() {
            Verdict::NOT_OK
        } else if report.is_complete() {
            Verdict::DONE
        } else {
            Verdict::OPEN
        };
        let done = self.done_text(report);
        let stuck = if_any(report.stuck.len(), |count| {
            format!("; {} stuck", agree(count, "base is", "bases are"))
        });
        let foreign = if_any(preview.foreign.len(), |count| {
            format!("; {} left out", agree(count, "base is", "bases are"))
        });
        let short = if_any(report.under_replicated.len(), |count| {
            format!("; {} under-replicated", agree(count, "base is", "bases are"))
        });
        let next = if verdict == Verdict::OPEN { ". The same command continues" } else { "" };
        let newer = newer_clause(report);
        let head =
            format!("{verdict}: {done} in {}{newer}{short}{stuck}{foreign}{next}\n", rounded(time));

        let problems = self.problems(preview, report).into_iter().map(Note::problem);
        let mut result = Report::new(COMMAND, verdict, head)
            .notes(problems)
            .notes(under_replicated_note(report))
            .notes(down_proxies_note(self.namespace, &report.down_proxies))
            .notes((report.lacks_statistics && !preview.lacks_statistics).then(no_statistics_note))
            .notes(leftover_notes(report));
        result.earlier_notes = self.risks(preview);
        result.insists = true;
        result.print(&self.json(preview, Some(report)), self.args.report.format, false)
    }

    /// How many changes the run has made, or taken back.
    fn done_text(&self, report: &RunReport) -> String {
        let made = if self.args.back { "taken back" } else { "made" };
        match report.done + report.left {
            0 if report.stopped || report.has_problems() => "no change was left to make".to_owned(),
            0 => "no change was left to make; the replicas were checked".to_owned(),
            total if report.left == 0 => format!("{} {made}", plural(total, "change")),
            total => format!("{} of {} {made}", grouped(report.done), plural(total, "change")),
        }
    }

    fn problems(&self, preview: &Preview, report: &RunReport) -> Vec<Note> {
        let mut notes = Vec::new();
        if let Some(cause) = &report.failure {
            notes.push(failure_note(cause, preview));
        }
        notes.extend(stuck_notes(&report.stuck, &report.down_in_directory));

        let half_changed = report.stuck.iter().filter(|stuck| stuck.half_changed);
        let bases: Vec<_> = half_changed.map(|stuck| stuck.base).collect();
        if let Some(text) = some_bases(&bases, "base is half changed", "bases are half changed") {
            let hint = "keep the plan file: a repeat finishes these bases. If a service is gone for good, its repair does";
            notes.push(Note::with_hint("half_changed", text, hint));
        }
        notes.extend(unflushed_notes(self.namespace, report));
        notes
    }
}

/// The note about the bases that still lack a replica, since a service is down.
fn under_replicated_note(report: &RunReport) -> Option<Note> {
    let down = &report.down_in_mapping;
    if down.is_empty() {
        return None;
    }
    let text = some_bases(
        &report.under_replicated,
        "base is under-replicated",
        "bases are under-replicated",
    )?;
    let are = agree(down.len(), "service is", "services are");
    let mut note =
        Note::new("under_replicated", text).because(format!("{are} down ({})", first_names(down)));
    if report.stopped {
        note = note.hint("if this plan is their repair, continue it now");
    }
    let options = repeated_option("--down", down);
    let repair = format!("`meta0 rebalance {options} --plan NEW` plans their repair");
    note = note.hint(repair);
    // The note on kept copies doesn't ask for the repeat that other old copies need.
    if report.old_copies.iter().any(|copies| copies.reason == Retention::Kept) {
        note = note.hint("if a service returns first, repeat this run to give it the new peers");
    }
    Some(note.warning())
}

/// The note that a run gave up. If its checks found a fault of meta0, that is the likely cause.
fn failure_note(cause: &str, preview: &Preview) -> Note {
    let note = Note::new("failure", "the run gave up").because(cause);
    let fault = stale_meta0_note(&preview.stale_meta0).or(down_meta0_note(&preview.down_meta0));
    match fault {
        Some(fault) => note.hints(fault.hints).hint("then repeat the command"),
        None => note.hint("correct this, and repeat the command"),
    }
}

fn nothing_changed(reason: impl Display) -> Failure {
    Failure::new(format!("{reason}. Nothing was changed"))
}

fn no_statistics_note() -> Note {
    Note::new(
        "space",
        "the conscience gives no statistics, so the run can't see a nearly full disk",
    )
}
