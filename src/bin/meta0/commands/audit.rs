//! `meta0 audit`: compares the mapping of a running namespace with the files that exist.

use std::collections::BTreeMap;

use clap::{Args, value_parser};
use meta0::{Audit, Preview, Run, RunError, RunReport, Service};
use serde::Serialize;

use crate::args::{FormatArgs, Hidden, LocationArgs, RuleArgs, order};
use crate::failure::Failure;
use crate::live::{
    Driver, Event, Namespace, ProgressBar, TIMEOUT, confirm, leftover_notes, stuck_notes,
};
use crate::notes::meta0::{stale_meta0_note, unseen_meta0_note};
use crate::notes::{Note, to_text};
use crate::output::{is_quiet, print_text};
use crate::report::{Report, Verdict};
use crate::terminal::{self, wrap};
use crate::words::{agree, escaped, first_bases, first_names, grouped, plural, some_bases};

const HELP: &str = "\
Without --repair, nothing is changed. Don't repair while a plan runs.

Exit status:
  0  all files are where the mapping says, or were repaired
  1  files are missing or stray, a meta0 service is out of date, or some services did not answer
  2  the namespace can't be read";

/// The maximum number of services that get a line of their own.
const LINES: usize = 10;

const UNCOMPARED: &str = "OpenIO doesn't show what a stray file contains. If the mapping was ever \
                          changed without copying the bases, save these files first";

/// Compare the mapping of a running namespace with the files that its services have.
///
/// The report lists missing files, files on services outside the mapping, and unused bases.
#[derive(Debug, Args)]
#[command(after_long_help = HELP)]
#[command(mut_args(|option| order(option, "namespace proxy rules repair yes")))]
#[command(mut_args(hide_rules))]
pub(crate) struct AuditArgs {
    #[command(flatten)]
    rules: RuleArgs,

    #[command(flatten)]
    _location: Hidden<LocationArgs>,

    /// Make services fetch their missing files, and remove stray ones
    #[arg(long, help_heading = "Repair")]
    repair: bool,

    /// Don't ask before the repair
    #[arg(short, long, requires = "repair", help_heading = "Repair")]
    yes: bool,

    /// Also remove the old copies of bases that were restored or started empty
    #[arg(long, requires = "repair", help_heading = "Repair")]
    remove_kept: bool,

    /// Maximum number of requests at the same time
    #[arg(long, value_name = "N", default_value_t = 8, help_heading = "Other options")]
    #[arg(value_parser = value_parser!(u16).range(1..=9999))]
    jobs: u16,

    #[command(flatten)]
    report: FormatArgs,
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
    #[serde(flatten)]
    audit: &'a Audit,
    #[serde(skip_serializing_if = "Option::is_none")]
    repair: Option<&'a RunReport>,
}

pub(crate) fn run(mut args: AuditArgs) -> Result<Verdict, Failure> {
    args.rules.read_file()?;
    let namespace = args.rules.connect("audit")?;
    let services = namespace.services()?.read_topology()?;
    let options = namespace.options().jobs(args.jobs.into()).remove_kept(args.remove_kept);
    let services = services.services().iter().map(Service::address);
    let run = Run::audit(args.rules.digits(), services, &options);
    let mut driver = Driver::new(run, &namespace.proxies, args.jobs, TIMEOUT);
    let preview = survey(&mut driver, &namespace)?;
    let meta0 = stale_meta0_note(&preview.stale_meta0).or_else(|| unseen_meta0_note(&preview));
    let Preview { audit, down, changes, stale_meta0, .. } = preview;
    let audit = audit.unwrap_or_default();
    let findings: Vec<_> = meta0.into_iter().chain(findings(&audit, &down)).collect();
    let problems: String = findings.iter().map(|note| note.labelled("problem")).collect();
    let summary = summary(&audit, &namespace.name);
    let format = args.report.format;
    let json = Json {
        namespace: &namespace.name,
        down: &down,
        stale_meta0: &stale_meta0,
        audit: &audit,
        repair: None,
    };
    if !args.repair || changes == 0 && stale_meta0.is_empty() {
        let verdict = Verdict::ok_if(findings.is_empty());
        let next = (changes > audit.stranded.len())
            .then_some("next: --repair fetches the missing files, and removes the stray ones\n");
        let text = format!("{verdict}: {summary}\n{problems}{}", next.unwrap_or_default());
        return Report::new("audit", verdict, text).notes(findings).print(&json, format, false);
    }
    confirm(args.yes, |asks| {
        let warning = (!audit.stray.is_empty()).then(|| Note::new("stray", UNCOMPARED));
        let text = format!("{summary}\n{problems}{}", to_text(&warning));
        if asks || !is_quiet() { print_text(&wrap(text, true), true) } else { Ok(()) }
    })?;
    let report = driver.carry_out(None).map_err(|error| refusal(&error, &namespace))?;
    let verdict = match () {
        () if report.is_complete() && audit.unseen.is_empty() => Verdict::DONE,
        () if report.stopped && !report.has_problems() => Verdict::OPEN,
        () => Verdict::NOT_OK,
    };
    let failure = report.failure.iter().map(|it| Note::new("failure", format!("gave up: {it}")));
    let notes: Vec<_> =
        failure.chain(stuck_notes(&report)).chain(leftover_notes(&report)).collect();
    let (done, all) = (grouped(report.done), plural(changes, "base"));
    let is_updated = !stale_meta0.is_empty() && report.failure.is_none() && !report.stopped;
    let updated = if is_updated { "; meta0 is up to date" } else { "" };
    let text = format!("{verdict}: {done} of {all} repaired{updated}\n{}", to_text(&notes));
    let json = Json { repair: Some(&report), ..json };
    Report::new("audit", verdict, text).notes(notes).print(&json, format, false)
}

/// Reads the state of all bases, and shows the progress.
fn survey(driver: &mut Driver, namespace: &Namespace) -> Result<Preview, Failure> {
    terminal::end_progress();
    let mut bar = ProgressBar::new("base");
    match driver.until_event(|run| bar.show(run.progress())) {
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

fn summary(audit: &Audit, namespace: &str) -> String {
    let count = |files: &BTreeMap<_, Vec<_>>| files.values().map(Vec::len).sum::<usize>();
    format!(
        "{} and {} in the {} of {}; {} never used",
        plural(count(&audit.missing), "missing file"),
        plural(count(&audit.stray), "stray file"),
        plural(audit.bases, "base"),
        escaped(namespace),
        agree(audit.unused.len(), "base was", "bases were"),
    )
}

/// The problems, the worst first.
fn findings(audit: &Audit, down: &[String]) -> Vec<Note> {
    let mut notes = Vec::new();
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
