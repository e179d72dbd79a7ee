//! `meta0 check`: the problems of a mapping.

use std::collections::BTreeSet;

use clap::builder::{PossibleValuesParser, TypedValueParser};
use clap::{Args, ValueEnum};
use meta0::files::{RulesFile, Setup};
use meta0::reports::{Breach, BreachKind, ServiceLoad};
use meta0::review::{Concern, Mistake, Review, Wish};
use meta0::run::Preview;
use meta0::{CheckOptions, CheckReport, Level, PrefixMapping, Rules, RulesInForce, Topology};
use serde::Serialize;

use crate::args::no_effect::ignored_note;
use crate::args::{Cluster, Format, InputArgs, PageArgs, Unknown, hide, order};
use crate::cluster::states::RELIEVE;
use crate::cluster::topology::{named_levels, selected};
use crate::commands::health::monitor::{Gauge, Metrics, MonitorFormat, PluginStatus};
use crate::failure::Failure;
use crate::input::Placement;
use crate::live::running::{proxy_notes, run_note};
use crate::live::stale::unseen_meta0_note;
use crate::live::unix_time;
use crate::notes::services::{service_notes, unknown_services_note};
use crate::notes::sizes::size_column_note;
use crate::output::{Staged, print_text, reject_overwrites};
use crate::report::{Assessment, Report, Snapshot, Verdict, to_line};
use crate::text::note::{About, Note, Severity, to_text};
use crate::text::words::{agree, escaped};

const HELP: &str = "\
Example: are the replicas as far apart as the cluster allows, and the loads even?
  meta0 check --services services.json --mapping mapping.json

Example: can the cluster lose any site?
  meta0 check --services services.json --mapping mapping.json --at-most site=1

Example: list the bases to repair first:
  meta0 check --services services.json --mapping mapping.json --quiet \\
    --list dead,without_quorum > broken.txt

Example: a line for cron, which prints nothing while all replicas are up and valid:
  meta0 check --services services.json --mapping mapping.json \\
    --cron --fail-on rules

The exit status is 1 if a base is invalid, a load is outside its band, a meta0 service of a
running namespace is out of date or down, or a proxy fails. --fail-on chooses other conditions.
With --format nagios, it is 2 if a base has no quorum, and 3 after any error. With --format
prometheus, it is 0 unless there is an error.";

/// Check whether a mapping is valid and balanced.
///
/// The report lists invalid bases, loads outside their bands, and for each level how many domains
/// can fail while every base keeps its quorum.
#[derive(Debug, Args)]
#[command(after_long_help = HELP)]
#[command(mut_args(|option| order(option, "INPUT down drain list fail-on cron html format")))]
#[command(mut_args(|option| hide(option, &["hold", "hold-base"])))]
pub(crate) struct CheckArgs {
    #[command(flatten)]
    input: InputArgs,

    /// List all problems of these kinds on standard output, one per line: base, kind, services and
    /// domains, separated by tabs. The report then goes to standard error
    #[arg(long, value_name = "KIND", value_delimiter = ',', value_parser = kind())]
    #[arg(help_heading = "Output")]
    list: Vec<ListedKind>,

    /// Exit with status 1 only for these problems, separated by commas. By default, all problems
    /// count
    #[arg(long, value_name = "FINDING", value_enum, value_delimiter = ',')]
    #[arg(help_heading = "Output")]
    fail_on: Vec<Finding>,

    /// Print a few lines if the exit status is 1, if a disk is nearly full, or if limits keep
    /// replicas closer together than the default caps. Otherwise print nothing
    #[arg(long, help_heading = "Output", conflicts_with = "all")]
    cron: bool,

    #[command(flatten)]
    page: PageArgs,

    /// Format of the report
    #[arg(long, value_enum, default_value_t, help_heading = "Output")]
    format: MonitorFormat,

    /// Show all findings and hints, and all services and domains in the tables
    #[arg(long, help_heading = "Output")]
    all: bool,
}

impl CheckArgs {
    /// A note about the options of the command line that have no effect on a check.
    fn ignored_note(&self) -> Option<Note> {
        let RulesFile { held, held_bases, .. } = &self.input.rules.typed;
        let typed = [("--hold", !held.is_empty()), ("--hold-base", !held_bases.is_empty())];
        ignored_note("a check", &typed)
    }

    /// The input of the review. Its holds are only for its advice, so the report leaves them out, and a
    /// wrong one is no error.
    fn setup(&mut self) -> Result<(Cluster, Setup), Failure> {
        let (mut cluster, mapping) = self.input.read()?;
        let InputArgs { rules, confirm, .. } = &mut self.input;
        let has_holds = !rules.merged.held.is_empty() || !rules.merged.held_bases.is_empty();
        let with_holds =
            has_holds.then(|| rules.setup(&mut cluster, mapping.clone(), *confirm).ok());
        rules.merged.held.clear();
        rules.merged.held_bases.clear();
        let setup = match with_holds.flatten() {
            Some(setup) => setup,
            None => rules.setup(&mut cluster, mapping, *confirm)?,
        };
        // A monitor runs every few minutes, and has no use for bytes.
        let is_monitor = self.cron || self.format.is_for_monitor();
        let measures = rules.live.has_given_mapping && (!is_monitor || setup.needs_base_size());
        Ok((cluster, if measures { rules.measured(setup) } else { setup }))
    }

    /// The verdict on a mapping in this state, with these problems. Only the problems of --fail-on
    /// give status 1.
    fn verdict(&self, review: &Review, found: &[Finding]) -> Verdict {
        if review.safety.check_after.is_clean() && found.is_empty() {
            Verdict::for_plan(review.verdict)
        } else if found.iter().any(|&finding| self.counts(finding)) {
            Verdict::NOT_OK
        } else {
            Verdict::OK_BUT
        }
    }

    /// Monitors print no hint, so no repair is planned for them.
    fn wish(&self) -> Wish {
        let has_hints = !self.format.is_for_monitor() || self.page.is_requested();
        if has_hints { Wish::check() } else { Wish::check().without_advice() }
    }

    fn counts(&self, finding: Finding) -> bool {
        self.fail_on.is_empty() || self.fail_on.contains(&finding)
    }

    /// A note about the services that only the mapping names, unless --unknown or a warning already
    /// deals with them.
    fn unknown_note(&self, review: &Review, warnings: &[Note]) -> Option<Note> {
        let is_confirmed = self.input.confirm.unknown == Unknown::Evacuate;
        if is_confirmed
            || warnings.iter().any(|note| note.about == About::Breach(BreachKind::Unknown))
        {
            return None;
        }
        unknown_services_note(&review.safety.check_after, review.options.get_drain())
    }

    /// The kinds to list, in the order of a report.
    fn listed_kinds(&self) -> Vec<BreachKind> {
        let lists_all = self.list.contains(&None);
        let is_listed = |kind: &BreachKind| lists_all || self.list.contains(&Some(*kind));
        BreachKind::ALL.into_iter().filter(is_listed).collect()
    }

    /// Checks the mapping again, with every breach as an example.
    fn all_breaches(&self, (mapping, topology): Placement<'_>, rules: Rules) -> CheckReport {
        let options = CheckOptions::new(rules).tolerance(self.input.rules.tolerance());
        mapping.check(topology, &options.examples(usize::MAX))
    }

    /// Prints the report in the chosen format, writes its page, and prints the lines of --list.
    fn publish(&self, assessment: &Assessment<'_>, is_running: bool) -> Result<Verdict, Failure> {
        let mut report = assessment.report(self.all);
        let mut files = Staged::default();
        report.stage_page(&self.page, &mut files)?;
        report.outcome.push(files.describe(""));

        let kinds = self.listed_kinds();
        let to_stderr = !kinds.is_empty() || files.use_stdout();
        files.commit()?;
        let alerts = self.alerts(assessment);
        let status = || plugin_status(assessment, &alerts);
        let verdict = match self.format {
            MonitorFormat::Prometheus => {
                metrics(assessment, &status(), is_running).print(assessment.verdict, to_stderr)?
            }
            MonitorFormat::Nagios => status().print(to_stderr)?,
            _ if self.cron && assessment.verdict.is_ok() && alerts.is_empty() => assessment.verdict,
            MonitorFormat::Text if self.cron => print_for_cron(assessment, &alerts, to_stderr)?,
            format => report.print(&assessment.json(), format.plain(), to_stderr)?,
        };

        if !kinds.is_empty() {
            self.print_list(&kinds, assessment)?;
        }
        Ok(verdict)
    }

    /// What a monitor warns of, although no plan fails for it.
    fn alerts(&self, assessment: &Assessment<'_>) -> Vec<String> {
        let exposed =
            exposure_line(assessment.subject.check).filter(|_| self.counts(Finding::Rules));
        let full = assessment.review.find(Concern::NearlyFull);
        let full = full.filter(|_| self.counts(Finding::Rules) || self.counts(Finding::Loads));
        exposed
            .into_iter()
            .chain(full.map(|note| format!("{}; {RELIEVE}", escaped(&note.text))))
            .collect()
    }

    /// Prints a line for each breach of these kinds.
    fn print_list(&self, kinds: &[BreachKind], assessment: &Assessment<'_>) -> Result<(), Failure> {
        let (mapping, topology) = assessment.subject.placement;
        let rules = assessment.review.options.get_rules();
        let breaches = self.all_breaches((mapping, topology), rules);
        let mut text = String::new();
        for breach in kinds.iter().flat_map(|&kind| breaches.examples(kind)) {
            let line = Line::new(breach, topology, rules.get_level());
            text += &match self.format.plain() {
                Format::Text => line.text(),
                Format::Json => to_line(&line),
            };
        }
        print_text(&text, false)
    }
}

/// A kind of breach, or `None` for `all`.
type ListedKind = Option<BreachKind>;

fn kind() -> impl TypedValueParser<Value = ListedKind> {
    let names = BreachKind::ALL.map(BreachKind::name).into_iter().chain(["all"]);
    PossibleValuesParser::new(names).map(|text| text.parse().ok())
}

/// The problems that `--fail-on` can name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Finding {
    /// Bases without a replica that is up
    Dead,
    /// Bases without a quorum, dead bases included
    #[value(name = "without_quorum", alias = "no-quorum", alias = "without-quorum")]
    WithoutQuorum,
    /// Invalid bases
    Rules,
    /// Loads outside their bands
    Loads,
    /// A meta0 service that is out of date or down
    #[value(name = "stale_meta0", alias = "stale-meta0")]
    StaleMeta0,
    /// A proxy that doesn't answer
    Proxy,
}

/// The problems of a mapping. `is_changing` says that a run explains its loads, and its invalid
/// bases.
fn mapping_findings(state: &CheckReport, is_changing: bool) -> Vec<Finding> {
    let mut found = Vec::new();
    // A missing base has no replica at all.
    let has_missing = state.count(BreachKind::Missing) > 0;
    if has_missing || state.count(BreachKind::Dead) > 0 {
        found.push(Finding::Dead);
    }
    if has_missing || state.count(BreachKind::WithoutQuorum) > 0 {
        found.push(Finding::WithoutQuorum);
    }
    if (!state.is_valid() && !is_changing) || state.unsatisfiable().is_some() {
        found.push(Finding::Rules);
    }
    let is_uneven =
        state.outside_band().unwrap_or(0) > 0 || state.domains_outside_band().unwrap_or(0) > 0;
    if is_uneven && !is_changing {
        found.push(Finding::Loads);
    }
    found
}

/// The problems of the meta0 services and the proxies of a running namespace.
fn namespace_findings(meta0: &Preview, proxy_notes: &[Note]) -> Vec<Finding> {
    let mut found = Vec::new();
    if !meta0.stale_meta0.is_empty() || !meta0.down_meta0.is_empty() {
        found.push(Finding::StaleMeta0);
    }
    if !proxy_notes.is_empty() {
        found.push(Finding::Proxy);
    }
    found
}

/// Whether each breach is caused by the extra replica that a base has during a move. `report` has
/// every breach as an example.
fn are_moving(report: &CheckReport, mapping: &PrefixMapping, replicas: u16) -> bool {
    use BreachKind::{Crowded, Degradation, Excess, TooClose};
    let mut breaches = BreachKind::ALL.into_iter().flat_map(|kind| report.examples(kind));
    breaches.all(|breach| {
        matches!(breach.kind(), Excess | TooClose | Crowded | Degradation)
            && mapping.services_of(breach.base()).len() == usize::from(replicas) + 1
    })
}

const OK: Gauge = Gauge::new("ok", "1 if --format nagios says OK, and 0 otherwise.");

pub(crate) fn run(mut args: CheckArgs) -> Result<Verdict, Failure> {
    args.format.prepare(args.cron, &mut args.input.rules.live.timeout);
    let result = check(&mut args);
    result.or_else(|failure| {
        args.format.fail(failure, OK, args.input.rules.live.namespace.as_deref())
    })
}

fn check(args: &mut CheckArgs) -> Result<Verdict, Failure> {
    // This comes before the rules file is read: its holds are meant for other commands.
    let ignored = args.ignored_note();
    args.input.open()?;
    let meta0 = args.input.rules.live.compare_meta0();
    let proxies = args.input.rules.live.contacted().map_or_default(proxy_notes);
    reject_overwrites(&args.input.inputs(), &args.page.outputs())?;

    let (cluster, mut setup) = args.setup()?;
    let rule_args = &args.input.rules;
    if let Some(mark) = &meta0.mark {
        setup = setup.with_mark(mark, mark.is_running(unix_time()));
    }
    let topology = &setup.topology.drained(&selected(&setup.topology, setup.options.get_drain()));
    let review = &setup
        .review(&args.wish())
        .map_err(|refusal| Failure::refused(&refusal, &setup, &[], rule_args.limits()))?;

    // The check has left stray prefixes out, so they are a problem of their own.
    let is_stray = |mistake: &Mistake| matches!(mistake, Mistake::StrayPrefixes { .. });
    let (strays, mistakes): (Vec<_>, Vec<_>) = review.mistakes.iter().cloned().partition(is_stray);
    let [strays, mistakes] =
        [strays, mistakes].map(|some| args.input.confirm.warnings(&setup, &some));
    let warnings = [cluster.location_warnings(&review.drawbacks), mistakes].concat();
    let mapping = &review.after;
    let state = &review.safety.check_after;
    let rules = review.options.get_rules();

    let is_running = meta0.mark.as_ref().is_some_and(|mark| mark.is_running(unix_time()));
    let is_changing = is_running
        && are_moving(&args.all_breaches((mapping, topology), rules), mapping, rules.replicas());
    let mut found = mapping_findings(state, is_changing);
    found.extend(namespace_findings(&meta0, &proxies));
    found.extend(strays.iter().map(|_| Finding::Rules));

    let mut notes = service_notes(&cluster, review);
    notes.extend(args.unknown_note(review, &warnings));
    notes.extend(size_column_note(&cluster, topology));
    notes.extend(ignored);
    notes.extend(unseen_meta0_note(&meta0));
    let subject = Snapshot::new("now", state, (mapping, topology));
    let assessment = Assessment {
        verdict: args.verdict(review, &found),
        weight_source: cluster.weight_credit.as_deref(),
        warnings: &warnings,
        notes,
        stale_meta0: &meta0.stale_meta0,
        down_meta0: &meta0.down_meta0,
        input_problems: proxies.into_iter().chain(strays.into_iter().map(Note::problem)).collect(),
        run: run_note(meta0.mark.as_ref(), (mapping, topology), rules.replicas()),
        ..Assessment::of_mapping("check", review, subject, rule_args)
    };
    args.publish(&assessment, is_running)
}

/// A line of `--list`: a breach and its domains.
#[derive(Debug, Serialize)]
struct Line<'a> {
    #[serde(flatten)]
    breach: &'a Breach,
    /// The domain that has too many replicas, or else the domains of the services, in ascending
    /// order.
    domains: Vec<&'a str>,
}

impl<'a> Line<'a> {
    fn new(breach: &'a Breach, topology: &'a Topology, level: Level) -> Self {
        if let Some(over_cap) = breach.rule().over_cap() {
            return Self { breach, domains: vec![&*over_cap.domain] };
        }
        let services = breach.services().iter().filter_map(|name| topology.find(name));
        let places: BTreeSet<_> =
            services.filter_map(|service| topology.domain_of(level, service)).collect();
        let domains =
            places.into_iter().map(|place| topology.domains(level)[place].name()).collect();
        Self { breach, domains }
    }

    /// The columns, separated by tabs: the prefix of the base, the kind, the services and the
    /// domains.
    fn text(&self) -> String {
        let base = self.breach.base().first_prefix();
        let kind = self.breach.kind();
        let services: Vec<_> = self.breach.services().iter().map(String::as_str).collect();
        format!("{base}\t{kind}\t{}\t{}\n", column(&services), column(&self.domains))
    }
}

/// Some names as a column of a line.
fn column(names: &[&str]) -> String {
    if names.is_empty() { "-".to_owned() } else { escaped(&names.join(",")) }
}

/// Prints the short report of `--cron`: the problems, the mistakes of the input, and the hints.
fn print_for_cron(
    assessment: &Assessment<'_>,
    alerts: &[String],
    to_stderr: bool,
) -> Result<Verdict, Failure> {
    // The problems already include the breaches, so warnings about them are left out.
    let check = assessment.subject.check;
    let is_found = |note: &Note| matches!(note.about, About::Breach(kind) if check.count(kind) > 0);
    let mistakes = assessment.warnings.iter().filter(|note| !is_found(note));
    let mistakes = mistakes.chain(assessment.notes.iter().filter(|note| note.is_warning()));
    let problems = [&problem_lines(assessment), alerts].concat().join("\n");

    let mut hints = Vec::new();
    let findings = assessment.findings();
    let problem_notes = findings.iter().filter(|note| note.severity == Severity::Problem);
    for hint in assessment.run.iter().chain(problem_notes).flat_map(|note| &note.hints) {
        hints.push(format!("hint: {}\n", escaped(&hint.text)));
        for caveat in hint.caveats() {
            hints.push(format!("  {}\n", escaped(caveat)));
        }
    }
    let text = format!("{problems}\n{}{}", to_text(mistakes), hints.concat());
    Report::new("check", assessment.verdict, text).print(&(), Format::Text, to_stderr)
}

/// The problems, and the run that may explain them.
fn problem_lines(assessment: &Assessment<'_>) -> Vec<String> {
    let run = assessment.run.iter().map(|note| escaped(&note.sentence()));
    assessment.monitor_lines().into_iter().chain(run).collect()
}

/// The warning of a monitor while bases exceed the bare caps.
fn exposure_line(check: &CheckReport) -> Option<String> {
    let bases = check.above_bare_caps();
    if bases == 0 {
        return None;
    }
    let rules = check.rules();
    let loosened = Level::ALL.into_iter().filter(|&level| rules.bare_cap(level) < rules.cap(level));
    let caps = |cap_of: fn(RulesInForce, Level) -> u16| {
        loosened
            .clone()
            .map(|level| format!("{level}={}", cap_of(rules, level)))
            .collect::<Vec<_>>()
            .join(",")
    };
    Some(format!(
        "{} the default cap {}, since maximum loads, disks or closed services leave too little room. Add room, or state \
         the less safe --at-most {} and rebalance",
        agree(bases, "base exceeds", "bases exceed"),
        caps(RulesInForce::bare_cap),
        caps(RulesInForce::cap),
    ))
}

/// Decides for both monitors whether they alert.
fn plugin_status(assessment: &Assessment<'_>, alerts: &[String]) -> PluginStatus {
    let state = assessment.subject.check;
    let stopped = state.without_quorum() + state.count(BreachKind::Missing);
    let figures = format!(
        "without_quorum={stopped};;0;0 dead={};;0;0 unavailable={};;;0 outside_band={};;;0",
        state.dead(),
        state.count(BreachKind::Unavailable),
        state.outside_band().unwrap_or(0),
    );
    let mut lines = problem_lines(assessment);
    let hints = assessment.run.iter().flat_map(|note| &note.hints);
    lines.extend(hints.map(|hint| escaped(&hint.text)));
    let mut verdict = assessment.verdict;
    // A plugin has no `OK, BUT`, and nobody reads the text of an `OK`.
    if !alerts.is_empty() {
        let place = if verdict.is_ok() { 0 } else { lines.len() };
        lines.splice(place..place, alerts.iter().cloned());
        verdict = verdict.failing();
    }
    PluginStatus { verdict, is_critical: stopped > 0, lines, figures }
}

/// Each gauge always has its samples: an alert doesn't fire for one that is absent.
fn metrics<'a>(
    assessment: &Assessment<'a>,
    status: &PluginStatus,
    is_running: bool,
) -> Metrics<'a> {
    let Snapshot { check, placement: (mapping, topology), .. } = assessment.subject;
    let live = &assessment.rule_args.live;
    let mut metrics = Metrics::new(live.namespace.as_deref());
    metrics.gauge(OK).sample(&[], u8::from(status.is_ok()));
    metrics
        .gauge(Gauge::new("bases", "Bases of the namespace."))
        .sample(&[], mapping.digits().count());
    metrics.gauge(Gauge::new("crowded_bases", "Bases that are less spread than possible."));
    metrics.sample(&[], assessment.review.safety.spread_after.crowded().len());
    metrics.gauge(Gauge::new("replicas_outside_band", "Replicas above or below fair loads."));
    match check.outside_band() {
        Some(replicas) => metrics.sample(&[], replicas),
        None => metrics.sample(&[], "NaN"),
    }

    metrics.gauge(Gauge::new("breaches", "Breaches of the rules, by kind."));
    for kind in BreachKind::ALL {
        metrics.sample(&[("kind", kind.name())], check.count(kind));
    }
    metrics.gauge(Gauge::new(
        "tolerated_losses",
        "Domains that can fail while every base keeps its quorum.",
    ));
    for level in named_levels(topology) {
        metrics.sample(&[("level", &level.to_string())], check.tolerated(level).unwrap_or(0));
    }

    let replicas = Gauge::new("service_replicas", "Replicas on a service.");
    add_service_gauge(&mut metrics, replicas, check, |load| Some(load.load));
    let up = Gauge::new("service_up", "1 if a service is listed and up.");
    add_service_gauge(&mut metrics, up, check, |service| Some(service.up.into()));
    metrics.gauge(Gauge::new("nearly_full_services", "Services with less than 5% free space."));
    metrics.sample(
        &[],
        assessment.review.find(Concern::NearlyFull).map_or(0, |note| note.names.len()),
    );
    let full = Gauge::new("service_disk_full_percent", "Used part of the disk of a service.");
    add_service_gauge(&mut metrics, full, check, |service| service.percent_full.map(u64::from));

    if let Some(namespace) = live.contacted() {
        metrics.gauge(Gauge::new("running", "1 if a plan is running."));
        metrics.sample(&[], u8::from(is_running));
        metrics.gauge(Gauge::new("proxy_up", "1 if a proxy answers."));
        for proxy in &namespace.proxies {
            metrics.sample(&[("proxy", &proxy.to_string())], 1);
        }
        for silent in &namespace.silent {
            metrics.sample(&[("proxy", &silent.proxy.to_string())], 0);
        }
    }
    metrics
}

/// Adds a gauge with a sample for each service. An unknown value is `NaN`.
fn add_service_gauge(
    metrics: &mut Metrics<'_>,
    gauge: Gauge,
    check: &CheckReport,
    value: fn(&ServiceLoad) -> Option<u64>,
) {
    metrics.gauge(gauge);
    for service in check.loads() {
        let location = service.location.as_ref().map_or_default(ToString::to_string);
        let value = value(service).map_or("NaN".to_owned(), |value| value.to_string());
        metrics.sample(&[("service", service.name()), ("location", &location)], value);
    }
}
