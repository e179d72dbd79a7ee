//! `meta0 audit`: compares the mapping of a running namespace with the files that exist.

use std::collections::{BTreeMap, BTreeSet};

use clap::Args;
use meta0::run::{Audit, Preview, Run, RunError, RunReport};
use meta0::{Base, Service};
use serde::Serialize;

use crate::args::{Format, RuleArgs, order, up_to};
use crate::commands::health::monitor::{Gauge, Metrics, MonitorFormat, PluginStatus};
use crate::failure::Failure;
use crate::live::running::{mark_note, proxy_notes};
use crate::live::stale::{down_meta0_note, stale_meta0_note, unseen_meta0_note};
use crate::live::{
    Driver, Event, FIND_RENAMED, Namespace, ProgressBar, REPAIRED, YES, confirm, leftover_notes,
    stuck_notes, unix_time,
};
use crate::output::{is_quiet, print_text};
use crate::report::{Report, Verdict, fitting};
use crate::system::terminal::{self, wrap};
use crate::text::note::{Note, to_text};
use crate::text::words::{
    agree, escaped, first_bases, first_names, grouped, if_any, plural, some_bases,
};

const HELP: &str = "\
Without --repair, nothing is changed. An audit compares no versions: a copy that has missed writes
catches up at the next write or election of its base.

Exit status:
  0  all files are where the mapping says, or were repaired
  1  files are missing or stray, a base is destroyed or stuck as damaged, a meta0 service is out
     of date or down, a disk fails, or some services or proxies did not answer
  2  the namespace can't be read
--format nagios and prometheus have the statuses of `meta0 check`.";

/// The maximum number of services that get a line of their own.
const LINES: usize = 10;

/// Compare the mapping of a running namespace with the files that its services have.
///
/// The report lists missing files, files on services outside the mapping, and destroyed or unused bases.
#[derive(Debug, Args)]
#[command(after_long_help = HELP)]
#[command(mut_args(|option| order(option, "namespace proxy rules repair yes cron format")))]
#[command(mut_args(hide_rules))]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag")]
pub(crate) struct AuditArgs {
    #[command(flatten)]
    rules: RuleArgs,

    /// Make services fetch their missing files, and remove stray ones
    #[arg(long, help_heading = "Repair")]
    repair: bool,

    #[arg(short, long, help = YES, requires = "repair", help_heading = "Repair")]
    yes: bool,

    /// Also remove the stray files that may have the only copy of some writes: the files of bases
    /// that were restored, started empty, reduced to one replica, or given other services without a copy
    #[arg(long, requires = "repair", help_heading = "Repair")]
    remove_kept: bool,

    #[arg(long, requires = "repair", help = REPAIRED, help_heading = "Repair", hide_short_help = true)]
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

const OK: Gauge = Gauge("audit_ok", "1 if the audit finds no problem.");

pub(crate) fn run(mut args: AuditArgs) -> Result<Verdict, Failure> {
    args.format.prepare(args.cron);
    let result = audit(&mut args);
    result.or_else(|it| args.format.fail(it, (OK, args.rules.live.namespace.as_deref())))
}

fn audit(args: &mut AuditArgs) -> Result<Verdict, Failure> {
    if args.repair && matches!(args.format, MonitorFormat::Nagios | MonitorFormat::Prometheus) {
        return Err(Failure::new("--repair needs --format text or json"));
    }
    args.rules.read_file()?;
    let mut namespace = args.rules.connect("audit")?;
    let services = namespace.services(false)?.read_topology()?;
    let options = namespace
        .options()
        .jobs(args.jobs.into())
        .remove_kept(args.remove_kept)
        .repaired(args.repaired);
    let services = services.services().iter().map(Service::address);
    let run = Run::audit(args.rules.digits(), services, &options);
    let mut driver = Driver::new(run, &namespace, args.jobs);
    let preview = survey(&mut driver, &namespace)?;
    let meta0 = stale_meta0_note(&preview.stale_meta0).or_else(|| unseen_meta0_note(&preview));
    let disks = failing_note(&preview);
    let Preview { audit, down, changes, stale_meta0, down_meta0, mark, .. } = preview;
    let audit = audit.unwrap_or_default();
    let is_running = mark.as_ref().is_some_and(|it| it.is_running(unix_time()));
    let mut findings = [
        findings(&audit, &down),
        disks.into_iter().chain(meta0).chain(down_meta0_note(&down_meta0)).collect(),
        proxy_notes(&namespace),
    ]
    .concat();
    // A base that moves has a file outside the mapping before its first link and after its second.
    findings.retain(|note| !(is_running && note.about == "stray"));
    let (summary, run) = (summary(&audit, &namespace.name), mark.as_ref().map(mark_note));
    let problems = findings.iter().cloned().map(Note::problem);
    let notes: Vec<_> = problems.chain(run.clone()).collect();
    let json = Json {
        namespace: &namespace.name,
        down: &down,
        stale_meta0: &stale_meta0,
        down_meta0: &down_meta0,
        audit: &audit,
        repair: None,
    };
    if !args.repair || changes == 0 && stale_meta0.is_empty() && !is_running {
        let verdict = Verdict::ok_if(findings.is_empty());
        let next =
            (changes > audit.stranded.len() + audit.damaged.len() && run.is_none()).then(|| {
                "next: --repair fetches the missing files, and removes the stray ones".to_owned()
            });
        let head = match worst(&findings, &down) {
            Some(worst) => format!("{verdict}: {worst}\n{summary}\n"),
            None => format!("{verdict}: {summary}\n"),
        };
        return match args.format {
            MonitorFormat::Nagios => plugin_status(&audit, verdict, summary, &notes).print(false),
            MonitorFormat::Prometheus => metrics(&json, verdict).print(verdict, false),
            _ if args.cron && verdict.is_ok() => Ok(verdict),
            format => {
                let mut report = Report::new("audit", verdict, head).notes(notes);
                report.outcome.extend(next);
                report.notes.extend(args.repair.then(versions_note));
                report.print(&json, format.plain(), false)
            }
        };
    }
    if let Some(note) = run.filter(|_| is_running) {
        return Err(Failure::before_any_change(note));
    }
    confirm(args.yes, |asks| {
        let text = format!("{summary}\n{}{}", to_text(&notes), effects(&json, args.remove_kept));
        if asks || !is_quiet() { print_text(&wrap(text, true), true) } else { Ok(()) }
    })?;
    let report = driver.carry_out(None).map_err(|error| refusal(&error, &namespace))?;
    print_repair(&Json { repair: Some(&report), ..json }, &report, changes, args.format.plain())
}

/// A line for each kind of change that a repair makes. The deletions are next to the question.
fn effects(Json { audit, stale_meta0, .. }: &Json<'_>, remove_kept: bool) -> String {
    let stray = audit.stray.values().flatten();
    let stray = stray.filter(|base| audit.stranded.binary_search(base).is_err()).count();
    let kept = if remove_kept { "even" } else { "except" };
    let kept = format!(", {kept} those that may have the only copy of some writes");
    let line = |verb, count: usize, noun, end: &str| {
        if_any(count, |_| format!("the repair will {verb} {}{end}\n", plural(count, noun)))
    };
    line("update", stale_meta0.len(), "meta0 service", "")
        + &line("fetch", file_count(&audit.missing), "missing file", "")
        + &line("delete", stray, "stray file", &kept)
}

/// Prints the result of a repair that was to change this number of bases.
fn print_repair(
    json: &Json<'_>,
    report: &RunReport,
    changes: usize,
    format: Format,
) -> Result<Verdict, Failure> {
    let Json { audit, stale_meta0, .. } = json;
    let verdict = match () {
        () if !audit.destroyed.is_empty() => Verdict::NOT_OK,
        () if report.is_complete() && audit.unseen.is_empty() => Verdict::DONE,
        () if report.stopped && !report.has_problems() => Verdict::OPEN,
        () => Verdict::NOT_OK,
    };
    let failure = report.failure.iter().map(|cause| Note::new("failure", "gave up").because(cause));
    let notes = failure
        .chain(destroyed_note(audit))
        .chain(stuck_notes(&report.stuck, &report.down_in_directory));
    let unseen = findings(audit, json.down).into_iter().filter(|note| note.about == "unseen");
    let notes: Vec<_> =
        notes.chain(unseen).map(Note::problem).chain(leftover_notes(report)).collect();
    let (done, all) = (grouped(report.done), plural(changes, "base"));
    let is_updated = !stale_meta0.is_empty() && report.failure.is_none() && !report.stopped;
    let updated = if is_updated { "; meta0 is up to date" } else { "" };
    let text = format!("{verdict}: {done} of {all} repaired{updated}\n");
    Report::new("audit", verdict, text)
        .notes(notes)
        .notes([versions_note()])
        .print(json, format, false)
}

fn file_count(files: &BTreeMap<String, Vec<Base>>) -> usize {
    files.values().map(Vec::len).sum()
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

fn plugin_status(audit: &Audit, verdict: Verdict, summary: String, notes: &[Note]) -> PluginStatus {
    let files = [("missing", file_count(&audit.missing)), ("stray", file_count(&audit.stray))];
    let figures = states(audit).into_iter().chain(files).map(|(key, it)| format!("{key}={it};;;0"));
    let lost = [&audit.destroyed, &audit.stranded, &audit.endangered];
    PluginStatus {
        verdict,
        is_critical: !audit.damaged.is_empty() || lost.iter().any(|bases| !bases.is_empty()),
        lines: notes.iter().map(|note| escaped(&note.sentence())).chain([summary]).collect(),
        figures: figures.collect::<Vec<_>>().join(" "),
    }
}

fn metrics<'a>(json: &Json<'a>, verdict: Verdict) -> Metrics<'a> {
    let mut metrics = Metrics::new(Some(json.namespace));
    metrics.gauge(OK).sample(&[], u8::from(verdict.is_ok()));
    metrics.gauge(Gauge("audit_bases", "Bases that lack files or were not seen, by state."));
    for (state, bases) in states(json.audit) {
        metrics.sample(&[("state", state)], bases);
    }
    metrics.gauge(Gauge("audit_files", "Files that are missing or stray."));
    metrics.sample(&[("kind", "missing")], file_count(&json.audit.missing));
    metrics.sample(&[("kind", "stray")], file_count(&json.audit.stray));
    metrics
}

/// Reads the state of all bases, and shows the progress.
fn survey(driver: &mut Driver, namespace: &Namespace) -> Result<Preview, Failure> {
    terminal::end_progress();
    let mut bar = ProgressBar::new("base");
    match driver.until_event(|run| bar.show(run.progress(), || run.obstacle())) {
        Event::Preview(preview) if preview.audit.as_ref().is_some_and(|it| it.bases > 0) => {
            Ok(*preview)
        }
        Event::End(Err(error)) => Err(refusal(&error, namespace)),
        _ => Err(namespace.without_mapping()),
    }
}

fn refusal(error: &RunError, namespace: &Namespace) -> Failure {
    match error {
        RunError::Proxy { proxy, message } => {
            Failure::new(format!("no audit: {}: {message}", namespace.proxies[*proxy]))
        }
        error => Failure::because("no audit", error),
    }
}

/// The worst problem, unless the numbers of files show it.
fn worst(findings: &[Note], down: &[String]) -> Option<String> {
    let is_counted =
        |note: &&Note| ["missing", "stray", "endangered", "stranded"].contains(&note.about);
    let note = findings.iter().find(|note| !is_counted(note))?;
    Some(match note.about {
        "unseen" if !down.is_empty() => {
            format!(
                "{} down ({})",
                agree(down.len(), "service is", "services are"),
                first_names(down)
            )
        }
        "destroyed" => "bases are destroyed".to_owned(),
        _ => escaped(&fitting(note.sentence(), &note.text)),
    })
}

fn summary(audit: &Audit, namespace: &str) -> String {
    let empty = match audit.destroyed.len() {
        0 => agree(audit.unused.len(), "base was", "bases were") + " never used",
        bases => agree(bases, "base has", "bases have") + " no file",
    };
    format!(
        "{} and {} in the {} of {}; {empty}",
        plural(file_count(&audit.missing), "missing file"),
        plural(file_count(&audit.stray), "stray file"),
        plural(audit.bases, "base"),
        escaped(namespace),
    )
}

/// The limit of a repair. It reads only the bases that have a missing or a stray file.
fn versions_note() -> Note {
    Note::new("versions", "a copy that has missed writes stays behind until its base is used")
        .because("an audit compares no versions")
}

fn failing_note(preview: &Preview) -> Option<Note> {
    let (about, text) = preview.risks().into_iter().find(|(about, _)| *about == "failing")?;
    Some(Note::with_hint(about, text, "repair the disk, or plan with --drain to empty the service"))
}

fn destroyed_note(audit: &Audit) -> Option<Note> {
    let bases = some_bases(&audit.destroyed, "base has no file", "bases have no file")?;
    let reason =
        "they are destroyed, since the other bases have too many containers for any to be unused";
    let hint =
        "otherwise restore the files from a backup, before a client creates such a base anew";
    Some(Note::new("destroyed", bases).hints([FIND_RENAMED, hint]).because(reason))
}

/// The problems, the worst first.
fn findings(audit: &Audit, down: &[String]) -> Vec<Note> {
    let mut notes = Vec::from_iter(destroyed_note(audit));
    let damaged = stuck_notes(&audit.damaged, &BTreeSet::new())
        .into_iter()
        .map(|note| Note { about: "damaged", ..note });
    notes.extend(damaged.map(|note| note.hint("an audit needs --repair too")));
    let (one, several) =
        ("base has files only outside the mapping", "bases have files only outside the mapping");
    let hint = "save these files: clients don't reach their data. A repair leaves them alone";
    notes.extend(
        some_bases(&audit.stranded, one, several).map(|it| Note::with_hint("stranded", it, hint)),
    );
    let one = "base has files on no majority of its services";
    let several = "bases have files on no majority of their services";
    let hint = "repair them while all their services are up";
    notes.extend(
        some_bases(&audit.endangered, one, several)
            .map(|it| Note::with_hint("endangered", it, hint)),
    );
    for (about, files) in [("missing", &audit.missing), ("stray", &audit.stray)] {
        notes.extend(files.iter().take(LINES).map(|(service, bases)| {
            let count = plural(bases.len(), format!("{about} file"));
            Note::new(about, format!("{} has {count} ({})", escaped(service), first_bases(bases)))
        }));
        if let Some(more @ 1..) = files.len().checked_sub(LINES) {
            let have = agree(more, "more service has", "more services have");
            notes.push(Note::with_hint(
                about,
                format!("{have} {about} files"),
                "--format json lists all",
            ));
        }
    }
    let silent = match down {
        [] => "some requests failed".to_owned(),
        down => format!("{} did not answer", first_names(down)),
    };
    let hint = format!("{silent}: repeat the audit when all services are up");
    let (one, several) =
        ("base was not seen on all its services", "bases were not seen on all their services");
    notes.extend(
        some_bases(&audit.unseen, one, several).map(|it| Note::with_hint("unseen", it, hint)),
    );
    notes
}
