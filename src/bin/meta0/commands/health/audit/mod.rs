//! `meta0 audit`: compares the mapping of a running namespace with the files that exist.

mod findings;

use clap::Args;
use meta0::Service;
use meta0::run::{Audit, Preview, Run, RunError, RunReport};
use serde::Serialize;

use self::findings::{
    destroyed_note, failing_note, file_count, file_findings, other_peers_note, summary,
    unseen_note, versions_note, worst_problem,
};
use crate::args::{Format, RuleArgs, order, up_to};
use crate::commands::health::monitor::{Gauge, Metrics, MonitorFormat, PluginStatus, note_audit};
use crate::failure::Failure;
use crate::live::running::{mark_note, proxy_notes};
use crate::live::stale::{
    down_meta0_note, empty_list_note, is_about_empty_list, stale_meta0_note, unseen_meta0_note,
};
use crate::live::{
    Driver, Event, Namespace, ProgressBar, REPAIRED, YES, confirm, leftover_notes, newer_clause,
    stuck_notes, unix_time,
};
use crate::output::{is_quiet, print_text};
use crate::report::{Report, Verdict};
use crate::system::terminal::{self, wrap};
use crate::text::note::{About, Note, to_text};
use crate::text::words::{escaped, grouped, if_any, plural};

const HELP: &str = "\
Without --repair, nothing is changed. An audit compares no versions: a copy that has missed writes
catches up at the next write or election of its base.

--repair also reads the peers that each copy stores, which a killed run can leave wrong. Up to
OpenIO 7, this starts the election of each base that is in use.

--repair reads each stray file, and keeps it if a data table has a higher version than on the
master. Later writes to the base can hide this. OpenIO up to 7.x doesn't show a stray file, so there
it is always kept.

Exit status:
  0  all files are where the mapping says, or were repaired
  1  files are missing or stray, a base is destroyed or stuck as damaged, a meta0 service is out
     of date or down, a disk fails, or some services or proxies did not answer
  2  the namespace can't be read
--format nagios and prometheus have the statuses of `meta0 check`.";

/// Compare the mapping of a running namespace with the files that its services have.
///
/// The report lists missing files, files on services outside the mapping, and destroyed or unused bases.
#[derive(Debug, Args)]
#[command(after_long_help = HELP)]
#[command(mut_args(|option| order(option, "namespace proxy rules repair remove-kept yes cron format")))]
#[command(mut_args(hide_rules))]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag")]
pub(crate) struct AuditArgs {
    #[command(flatten)]
    rules: RuleArgs,

    /// Make services fetch their missing files, correct the peers that they store, and remove the stray
    /// files except kept copies
    #[arg(long, help_heading = "Repair")]
    repair: bool,

    #[arg(short, long, help = YES, requires = "repair", help_heading = "Repair")]
    yes: bool,

    /// Also remove the kept copies, which may have the only copy of some writes. Compare the files
    /// first, as docs/recovery.md shows
    ///
    /// These are stray files that are newer than their base or unreadable, and those of bases that were
    /// restored, started empty, declared repaired, reduced to one replica, or given other services without
    /// a copy. Before a file goes that was kept after restarts, the slaves fetch from the master
    #[arg(long, requires = "repair", help_heading = "Repair")]
    remove_kept: bool,

    #[arg(long, requires = "repair", help = REPAIRED)]
    #[arg(help_heading = "Repair", hide_short_help = true)]
    repaired: bool,

    /// Maximum number of requests at the same time
    #[arg(long, value_name = "N", default_value_t = 8, help_heading = "Other options")]
    #[arg(value_parser = up_to(9999))]
    jobs: u16,

    /// Print nothing if the exit status is 0
    #[arg(long, conflicts_with = "repair", help_heading = "Output")]
    cron: bool,

    /// Format of the report
    #[arg(long, value_enum, default_value_t, help_heading = "Output")]
    format: MonitorFormat,
}

fn hide_rules(option: clap::Arg) -> clap::Arg {
    if option.get_help_heading() == Some("Rules") { option.hide(true) } else { option }
}

#[derive(Serialize)]
struct Json<'a> {
    namespace: &'a str,
    down: &'a [String],
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    stale_meta0: &'a [String],
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    down_meta0: &'a [String],
    #[serde(flatten)]
    audit: &'a Audit,
    #[serde(skip_serializing_if = "Option::is_none")]
    repair: Option<&'a RunReport>,
}

const OK: Gauge = Gauge::new("audit_ok", "1 if the audit finds no problem.");

pub(crate) fn run(mut args: AuditArgs) -> Result<Verdict, Failure> {
    args.format.prepare(args.cron, &mut args.rules.live.timeout);
    let result = audit(&mut args);
    result.or_else(|failure| args.format.fail(failure, OK, args.rules.live.namespace.as_deref()))
}

fn audit(args: &mut AuditArgs) -> Result<Verdict, Failure> {
    if args.repair && matches!(args.format, MonitorFormat::Nagios | MonitorFormat::Prometheus) {
        return Err(Failure::new("--repair needs --format text or json"));
    }
    args.rules.read_file()?;
    let mut namespace = args.rules.connect("audit")?;
    audit_namespace(args, &mut namespace, args.repair)
}

/// With `may_start_over`, a meta0 service with an empty list is updated, and the audit begins again.
fn audit_namespace(
    args: &AuditArgs,
    namespace: &mut Namespace,
    may_start_over: bool,
) -> Result<Verdict, Failure> {
    let mut driver = args.driver(namespace)?;
    let preview = read_state(&mut driver, namespace)?;
    let survey = Survey::new(preview, namespace);

    // An empty list can come from a meta0 service that has missed the first upload.
    let is_list_empty = survey.audit.bases == 0;
    if is_list_empty {
        let stale =
            stale_meta0_note(&survey.stale_meta0).ok_or_else(|| namespace.without_mapping())?;
        if !may_start_over {
            return Err(Failure::of_note(stale));
        }
    }

    if !args.repair {
        return survey.print(args);
    }
    if survey.is_running
        && let Some(note) = &survey.run
    {
        return Err(Failure::before_any_change(note.clone()));
    }

    let is_idle = survey.changes == 0 && survey.stale_meta0.is_empty();
    confirm(args.yes, |asks| {
        if (is_quiet() || is_idle) && !asks {
            return Ok(());
        }
        print_text(&wrap(survey.repair_preview(args.remove_kept), true), true)
    })?;
    let report = driver.carry_out(None).map_err(|error| refusal(&error, namespace))?;
    if is_list_empty && report.is_complete() {
        // The repair has updated meta0, but has seen no base.
        return audit_namespace(args, namespace, false);
    }
    if is_idle && report.other_peers.is_empty() && report.is_complete() {
        return survey.print(args);
    }
    survey.print_repair(&report, args.format.plain())
}

impl AuditArgs {
    /// A run that audits all services of the namespace. It has not begun.
    fn driver(&self, namespace: &mut Namespace) -> Result<Driver, Failure> {
        let (topology, _) = namespace.services(false)?.read_topology(None)?;
        let options = namespace
            .options()
            .jobs(self.jobs.into())
            .remove_kept(self.remove_kept)
            .repaired(self.repaired);
        let addresses = topology.services().iter().map(Service::address);
        let run = Run::audit(self.rules.digits(), addresses, &options);
        Ok(Driver::new(run, namespace, self.jobs))
    }
}

/// The state of a namespace before any repair.
struct Survey<'a> {
    namespace: &'a str,
    audit: Audit,
    /// The services that did not answer.
    down: Vec<String>,
    stale_meta0: Vec<String>,
    down_meta0: Vec<String>,
    /// The number of bases that a repair has to change.
    changes: usize,
    /// The problems, those of files first.
    findings: Vec<Note>,
    /// The note about a run of a plan, which is under way or was interrupted.
    run: Option<Note>,
    /// Whether this run is under way.
    is_running: bool,
}

impl<'a> Survey<'a> {
    fn new(preview: Preview, namespace: &'a Namespace) -> Self {
        let meta0_note =
            stale_meta0_note(&preview.stale_meta0).or_else(|| unseen_meta0_note(&preview));

        let disk_note = failing_note(&preview);
        let Preview { audit, down, changes, stale_meta0, down_meta0, mark, .. } = preview;
        let audit = audit.unwrap_or_default();
        let is_running = mark.as_ref().is_some_and(|mark| mark.is_running(unix_time()));

        let mut findings = file_findings(&audit, &down);
        findings.extend(disk_note);
        findings.extend(meta0_note);
        findings.extend(down_meta0_note(&down_meta0));
        findings.extend(proxy_notes(namespace));
        if is_running {
            // A base that moves has a file outside the mapping before its first link and after its
            // second.
            findings.retain(|note| note.about != About::Other("stray"));
        }

        let run = mark.as_ref().map(|mark| mark_note(mark, !down.is_empty()));
        Self {
            namespace: &namespace.name,
            audit,
            down,
            stale_meta0,
            down_meta0,
            changes,
            findings,
            run,
            is_running,
        }
    }

    fn json<'b>(&'b self, repair: Option<&'b RunReport>) -> Json<'b> {
        Json {
            namespace: self.namespace,
            down: &self.down,
            stale_meta0: &self.stale_meta0,
            down_meta0: &self.down_meta0,
            audit: &self.audit,
            repair,
        }
    }

    /// The problems, and the run that may explain them.
    fn notes(&self) -> Vec<Note> {
        let problems = self.findings.iter().cloned().map(Note::problem);
        problems.chain(self.run.clone()).collect()
    }

    /// Prints the result of an audit that changes nothing.
    fn print(&self, args: &AuditArgs) -> Result<Verdict, Failure> {
        let verdict = Verdict::ok_if(self.findings.is_empty());
        let summary = summary(&self.audit, self.namespace);
        let json = self.json(None);
        match args.format {
            MonitorFormat::Nagios => {
                plugin_status(&self.audit, verdict, summary, &self.notes()).print(false)
            }
            MonitorFormat::Prometheus => metrics(&json, verdict).print(verdict, false),
            _ if args.cron && verdict.is_ok() => Ok(verdict),
            format => {
                let mut report = self.report(verdict, &summary);
                if args.repair {
                    report.notes.push(versions_note());
                }
                report.print(&json, format.plain(), false)
            }
        }
    }

    fn report(&self, verdict: Verdict, summary: &str) -> Report<'_> {
        let head = match worst_problem(&self.findings, &self.down) {
            Some(worst) => format!("{verdict}: {worst}\n{summary}\n"),
            None => format!("{verdict}: {summary}\n"),
        };
        let mut report = Report::new("audit", verdict, head).notes(self.notes());
        // These bases have hints of their own.
        let Audit { stranded, damaged, kept_after_restarts, .. } = &self.audit;
        let special_bases = stranded.len() + damaged.len() + file_count(kept_after_restarts);
        if self.changes > special_bases && self.run.is_none() {
            let next = "next: --repair fetches the missing files, and removes the stray files \
                        except kept copies";
            report.outcome.push(next.to_owned());
        }
        report
    }

    /// The findings, and a line for each kind of change that a repair makes. The deletions are
    /// last, so that they are next to the question.
    fn repair_preview(&self, remove_kept: bool) -> String {
        let audit = &self.audit;
        let updates = if_any(self.stale_meta0.len(), |count| {
            format!("the repair will update {}\n", plural(count, "meta0 service"))
        });
        let fetches = if_any(file_count(&audit.missing), |count| {
            format!("the repair will fetch {}\n", plural(count, "missing file"))
        });
        // A repair leaves the files of stranded bases alone.
        let stray = audit.stray.values().flatten();
        let deleted = stray.filter(|base| audit.stranded.binary_search(base).is_err()).count();
        let deletions = if_any(deleted, |count| {
            let files = plural(count, "stray file");
            let limit = if remove_kept {
                "even those that may have the only copy of some writes"
            } else {
                "except kept copies, and those that are newer than their base or can't be compared"
            };
            format!("the repair will delete {files}, {limit}\n")
        });
        let summary = summary(audit, self.namespace);
        let peers = "the repair will read all copies, and correct the peers that they store\n";
        format!("{summary}\n{}{updates}{peers}{fetches}{deletions}", to_text(&self.notes()))
    }

    /// Prints the result of a repair.
    fn print_repair(&self, report: &RunReport, format: Format) -> Result<Verdict, Failure> {
        let verdict = repair_verdict(&self.audit, report);
        let done = grouped(report.done);
        let bases = plural(report.done + report.left, "base");
        let is_updated =
            !self.stale_meta0.is_empty() && report.failure.is_none() && !report.stopped;
        let updated = if is_updated { "; meta0 is up to date" } else { "" };
        let newer = newer_clause(report);
        let head = format!("{verdict}: {done} of {bases} repaired{newer}{updated}\n");

        let mut problems = Vec::new();
        if let Some(cause) = &report.failure {
            problems.push(Note::new("failure", "gave up").because(cause));
        }
        problems.extend(destroyed_note(&self.audit));
        problems.extend(stuck_notes(&report.stuck, &report.down_in_directory));
        problems.extend(unseen_note(&self.audit, &self.down));

        let result = Report::new("audit", verdict, head)
            .notes(problems.into_iter().map(Note::problem))
            .notes(other_peers_note(report))
            .notes(leftover_notes(report))
            .notes([versions_note()]);

        result.print(&self.json(Some(report)), format, false)
    }
}

fn repair_verdict(audit: &Audit, report: &RunReport) -> Verdict {
    if !audit.destroyed.is_empty() {
        // No repair brings back a base without a file.
        Verdict::NOT_OK
    } else if report.is_complete() && audit.unseen.is_empty() {
        Verdict::DONE
    } else if report.stopped && !report.has_problems() {
        Verdict::OPEN
    } else {
        Verdict::NOT_OK
    }
}

/// The number of bases in each state that an audit reports.
fn states(audit: &Audit) -> [(&'static str, usize); 5] {
    [
        ("destroyed", audit.destroyed.len()),
        ("stranded", audit.stranded.len()),
        ("endangered", audit.endangered.len()),
        ("unseen", audit.unseen.len()),
        ("unused", audit.unused.len()),
    ]
}

/// The number of files of each kind. Those that are kept after restarts are stray too.
fn files(audit: &Audit) -> [(&'static str, usize); 3] {
    [
        ("missing", file_count(&audit.missing)),
        ("stray", file_count(&audit.stray)),
        ("kept_after_restarts", file_count(&audit.kept_after_restarts)),
    ]
}

fn plugin_status(audit: &Audit, verdict: Verdict, summary: String, notes: &[Note]) -> PluginStatus {
    let counts = states(audit).into_iter().chain(files(audit));
    let figures: Vec<_> = counts.map(|(key, count)| format!("{key}={count};;;0")).collect();
    let is_critical = !audit.damaged.is_empty()
        || !audit.destroyed.is_empty()
        || !audit.stranded.is_empty()
        || !audit.endangered.is_empty();
    let mut lines: Vec<_> = notes.iter().map(|note| escaped(&note.sentence())).collect();
    lines.push(summary);
    PluginStatus { verdict, is_critical, lines, figures: figures.join(" ") }
}

fn metrics<'a>(json: &Json<'a>, verdict: Verdict) -> Metrics<'a> {
    let mut metrics = Metrics::new(Some(json.namespace));
    metrics.gauge(OK).sample(&[], u8::from(verdict.is_ok()));
    metrics.gauge(Gauge::new("audit_bases", "Bases that lack files or were not seen, by state."));
    for (state, bases) in states(json.audit) {
        metrics.sample(&[("state", state)], bases);
    }
    metrics.gauge(Gauge::new("audit_files", "Files that are missing or stray."));
    for (kind, count) in files(json.audit) {
        metrics.sample(&[("kind", kind)], count);
    }
    metrics
}

/// Reads the state of all bases, and shows the progress.
fn read_state(driver: &mut Driver, namespace: &Namespace) -> Result<Preview, Failure> {
    terminal::end_progress();
    let mut bar = ProgressBar::new("base");
    let event = driver.until_event(|run| {
        bar.show(run.progress(), || run.obstacle());
        note_audit(run);
    });
    match event {
        Event::Preview(preview) => Ok(preview),
        Event::End(Err(error)) => Err(refusal(&error, namespace)),
        Event::End(Ok(_)) => Err(namespace.without_mapping()),
    }
}

fn refusal(error: &RunError, namespace: &Namespace) -> Failure {
    match error {
        RunError::Proxy { proxy, message } => {
            Failure::new(format!("no audit: {}: {message}", namespace.proxies[*proxy]))
        }
        _ if is_about_empty_list(error) => Failure::of_note(empty_list_note(error)),
        error => Failure::because("no audit", error),
    }
}
