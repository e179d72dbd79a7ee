//! `meta0 check`: the problems of a mapping.

use std::collections::BTreeSet;

use clap::builder::{PossibleValuesParser, TypedValueParser};
use clap::{Args, ValueEnum};
use meta0::files::Setup;
use meta0::parts::Naming;
use meta0::reports::{Breach, BreachKind, ServiceLoad};
use meta0::review::{Review, Wish};
use meta0::{CheckOptions, CheckReport, Level, PrefixMapping, Topology};
use serde::Serialize;

use crate::args::no_effect::ignored_note;
use crate::args::{Format, InputArgs, PageArgs, RuleArgs, Unknown, hide, order};
use crate::cluster::topology::named_levels;
use crate::commands::health::monitor::{Gauge, Metrics, MonitorFormat, PluginStatus};
use crate::failure::Failure;
use crate::live::running::{proxy_notes, run_note};
use crate::live::stale::unseen_meta0_note;
use crate::live::unix_time;
use crate::notes::services::{service_notes, unknown_services_note};
use crate::output::{Staged, print_text, reject_overwrites};
use crate::report::{Assessment, Report, Snapshot, Verdict, to_line};
use crate::text::note::{Severity, to_text};
use crate::text::words::escaped;

const HELP: &str = "\
Example: can the cluster lose any site?
  meta0 check --services services.json --mapping mapping.json --min-dist 2 \\
    --level site --degradation 1

Example: does any site have more than 2 replicas of a base?
  meta0 check --services services.json --mapping mapping.json --at-most site=2

Example: list the bases to repair first:
  meta0 check --services services.json --mapping mapping.json --quiet \\
    --list dead,without_quorum > broken.txt

Example: a line for cron, which prints nothing while all replicas are up and valid:
  meta0 check --services services.json --mapping mapping.json --min-dist 2 \\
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

    /// Print nothing if the exit status is 0, and a few lines otherwise
    #[arg(long, help_heading = "Output", conflicts_with = "all")]
    cron: bool,

    #[command(flatten)]
    page: PageArgs,

    /// Format of the report
    #[arg(long, value_enum, default_value_t, help_heading = "Output")]
    format: MonitorFormat,

    /// Show all services and domains in the tables
    #[arg(long, help_heading = "Output")]
    all: bool,
}

impl CheckArgs {
    /// Whether one of these problems gives status 1.
    fn is_failed(&self, found: &[Finding]) -> bool {
        found.iter().any(|finding| self.fail_on.is_empty() || self.fail_on.contains(finding))
    }

    /// The kinds to list, in the order of a report.
    fn listed_kinds(&self) -> Vec<BreachKind> {
        let is_listed =
            |kind: &BreachKind| self.list.iter().any(|listed| listed.is_none_or(|it| it == *kind));
        BreachKind::ALL.into_iter().filter(is_listed).collect()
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

/// The problems of a mapping. `is_changing` says that a run explains its loads, and its invalid bases.
fn findings(state: &CheckReport, is_changing: bool) -> Vec<Finding> {
    let has = |kind| state.count(kind) > 0 || state.count(BreachKind::Missing) > 0;
    let is_uneven =
        [state.outside_band(), state.domains_outside_band()].iter().any(|it| *it > Some(0));
    let all = [
        (Finding::Dead, has(BreachKind::Dead)),
        (Finding::WithoutQuorum, has(BreachKind::WithoutQuorum)),
        (Finding::Rules, !state.is_valid() && !is_changing || state.unsatisfiable().is_some()),
        (Finding::Loads, is_uneven && !is_changing),
    ];
    all.into_iter().filter_map(|(finding, is_found)| is_found.then_some(finding)).collect()
}

/// Whether each breach is caused by the extra replica that a base has during a move. `all` has every
/// breach as an example.
fn are_moving(all: &CheckReport, mapping: &PrefixMapping, replicas: u16) -> bool {
    use BreachKind::{Crowded, Degradation, Excess, TooClose};
    BreachKind::ALL.into_iter().flat_map(|kind| all.examples(kind)).all(|breach| {
        matches!(breach.kind(), Excess | TooClose | Crowded | Degradation)
            && mapping.services_of(breach.base()).len() == usize::from(replicas) + 1
    })
}

const OK: Gauge = Gauge("ok", "1 if the check passes.");

pub(crate) fn run(mut args: CheckArgs) -> Result<Verdict, Failure> {
    args.format.prepare(args.cron);
    let result = check(&mut args);
    result.or_else(|it| args.format.fail(it, (OK, args.input.rules.live.namespace.as_deref())))
}

fn check(args: &mut CheckArgs) -> Result<Verdict, Failure> {
    let format = args.format.plain();
    let RuleArgs { hold, hold_base, .. } = &args.input.rules;
    let typed = [("--hold", !hold.is_empty()), ("--hold-base", !hold_base.is_empty())];
    args.input.open()?;
    let meta0 = args.input.rules.live.compare_meta0();
    let proxies = args.input.rules.live.contacted().map(proxy_notes).unwrap_or_default();
    // Holds have no effect on a check, so the report leaves them out.
    let with_holds = args.input.rules.clone();
    args.input.rules.hold.clear();
    args.input.rules.hold_base.clear();
    reject_overwrites(&args.input.inputs(), &args.page.outputs())?;
    let rule_args = &args.input.rules;
    let (cluster, mut setup) = args.input.setup()?;
    if let Some(mark) = &meta0.mark {
        setup = setup.with_mark(mark.clone(), unix_time());
    }
    let warnings = [cluster.warnings.clone(), args.input.confirm.inspect(&setup)].concat();
    let topology = &rule_args.restrict(&cluster.topology, Some(&setup.mapping))?;
    let review = &review(setup, &with_holds)?;
    let Review { after: mapping, safety, options, .. } = review;
    let state = &safety.check_after;
    let rules = options.get_rules();
    let options = CheckOptions::new(rules).tolerance(rule_args.tolerance());
    let all = || mapping.check(topology, &options.examples(usize::MAX));
    let is_running = meta0.mark.as_ref().is_some_and(|mark| mark.is_running(unix_time()));
    let mut found = findings(state, is_running && are_moving(&all(), mapping, rules.replicas()));
    let is_current = meta0.stale_meta0.is_empty() && meta0.down_meta0.is_empty();
    found.extend((!is_current).then_some(Finding::StaleMeta0));
    found.extend((!proxies.is_empty()).then_some(Finding::Proxy));
    let verdict = match state.is_clean() && found.is_empty() {
        false if !args.is_failed(&found) => Verdict::OK_BUT,
        is_clean => Verdict::ok_if(is_clean),
    };
    let mut notes = service_notes(&cluster, rule_args.at_most.as_ref(), rules);
    let is_asked = args.input.confirm.unknown == Unknown::Evacuate
        || warnings.iter().any(|note| note.about == "unknown");
    if !is_asked {
        notes.extend(unknown_services_note(state, review.options.get_drain()));
    }
    notes.extend(ignored_note("a check", &typed));
    notes.extend(unseen_meta0_note(&meta0));
    let subject = Snapshot::new("now", state, (mapping, topology));
    let assessment = Assessment {
        verdict,
        warnings: &warnings,
        notes,
        stale_meta0: &meta0.stale_meta0,
        down_meta0: &meta0.down_meta0,
        proxies,
        run: run_note(meta0.mark.as_ref(), mapping, rules.replicas()),
        ..Assessment::of_mapping("check", review, subject, rule_args)
    };
    let (mut report, mut files) = (assessment.report(args.all), Staged::default());
    report.stage_page(&args.page, &mut files)?;
    report.outcome.push(files.describe(""));
    let kinds = args.listed_kinds();
    let to_stderr = !kinds.is_empty() || files.use_stdout();
    let verdict = match args.format {
        MonitorFormat::Prometheus => metrics(&assessment, is_running).print(verdict, to_stderr)?,
        MonitorFormat::Nagios => plugin_status(&assessment).print(to_stderr)?,
        _ if args.cron && verdict.is_ok() => verdict,
        _ if args.cron && format == Format::Text => print_for_cron(&assessment, to_stderr)?,
        _ => report.print(&assessment.json(), format, to_stderr)?,
    };
    files.commit()?;
    if !kinds.is_empty() {
        let all = all();
        let breaches = kinds.iter().flat_map(|&kind| all.examples(kind));
        let lines = breaches.map(|breach| Line::new(breach, topology, rules.get_level()));
        let lines = lines.map(|line| match format {
            Format::Text => line.text(),
            Format::Json => to_line(&line),
        });
        print_text(&lines.collect::<String>(), false)?;
    }
    Ok(verdict)
}

/// The review of the mapping. Its advice is for a rebalance, to which the holds of the rules apply.
fn review(mut setup: Setup, rules: &RuleArgs) -> Result<Review, Failure> {
    let naming = Naming { cluster: &setup.topology, mapping: Some(&setup.mapping) };
    // A wrong name is an error only in the commands that use it.
    let held = rules.held(naming).unwrap_or_default();
    let bases = rules.held_bases(rules.digits()).unwrap_or_default();
    setup.options = setup.options.hold(held).hold_bases(bases);
    setup.review(&Wish::check()).map_err(|refusal| Failure::refused(&refusal, &setup, &[], &[]))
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
        let domains = breach.rule().over_cap().map_or_else(
            || {
                let services = breach.services().iter().filter_map(|name| topology.find(name));
                let domains = services.filter_map(|service| topology.domain_of(level, service));
                let domains: BTreeSet<_> = domains.collect();
                domains.into_iter().map(|place| topology.domains(level)[place].name()).collect()
            },
            |over| vec![&*over.domain],
        );
        Self { breach, domains }
    }

    /// The columns, separated by tabs: the prefix of the base, the kind, the services and the
    /// domains.
    fn text(&self) -> String {
        let column = |names: Vec<&str>| match &names[..] {
            [] => "-".to_owned(),
            names => escaped(&names.join(",")),
        };
        let services = self.breach.services().iter().map(String::as_str).collect();
        let (base, kind) = (self.breach.base().first_prefix(), self.breach.kind());
        format!("{base}\t{kind}\t{}\t{}\n", column(services), column(self.domains.clone()))
    }
}

/// Prints the short report of `--cron`: the problems, the mistakes of the input, and the hints.
fn print_for_cron(assessment: &Assessment<'_>, to_stderr: bool) -> Result<Verdict, Failure> {
    // The problems already include the breaches, so warnings about them are left out.
    let is_found = |kind| assessment.subject.check.count(kind) > 0;
    let mistakes =
        assessment.warnings.iter().filter(|note| !note.about.parse().is_ok_and(is_found));
    let mut text = lines(assessment).join("\n") + "\n" + &to_text(mistakes);
    let problems = assessment.findings().into_iter();
    let problems = problems.filter(|note| note.severity == Severity::Problem);
    for hint in assessment.run.clone().into_iter().chain(problems).flat_map(|note| note.hints) {
        let caveats = hint.caveats.iter().map(|caveat| format!("  {}\n", escaped(caveat)));
        text.extend([format!("hint: {}\n", escaped(&hint.text))].into_iter().chain(caveats));
    }
    Report::new("check", assessment.verdict, text).print(&(), Format::Text, to_stderr)
}

/// The problems, and the run that may explain them.
fn lines(assessment: &Assessment<'_>) -> Vec<String> {
    let run = assessment.run.iter().map(|note| escaped(&note.sentence()));
    assessment.monitor_lines().into_iter().chain(run).collect()
}

fn plugin_status(assessment: &Assessment<'_>) -> PluginStatus {
    let state = assessment.subject.check;
    let stopped = state.without_quorum() + state.count(BreachKind::Missing);
    let figures = format!(
        "without_quorum={stopped};;0;0 dead={};;0;0 unavailable={};;;0 outside_band={};;;0",
        state.dead(),
        state.count(BreachKind::Unavailable),
        state.outside_band().unwrap_or(0),
    );
    let mut lines = lines(assessment);
    let hints = assessment.run.iter().flat_map(|note| &note.hints);
    lines.extend(hints.map(|hint| escaped(&hint.text)));
    PluginStatus { verdict: assessment.verdict, is_critical: stopped > 0, lines, figures }
}

/// Each gauge always has its samples: an alert doesn't fire for one that is absent.
fn metrics<'a>(assessment: &Assessment<'a>, is_running: bool) -> Metrics<'a> {
    let Snapshot { check, placement: (mapping, topology), .. } = assessment.subject;
    let live = &assessment.rule_args.live;
    let mut metrics = Metrics::new(live.namespace.as_deref());
    metrics.gauge(OK).sample(&[], u8::from(assessment.verdict.is_ok()));
    metrics.gauge(Gauge("bases", "Bases of the namespace.")).sample(&[], mapping.digits().count());
    metrics.gauge(Gauge("crowded_bases", "Bases that are less spread than possible."));
    metrics.sample(&[], assessment.review.safety.spread_after.crowded().len());
    metrics.gauge(Gauge("replicas_outside_band", "Replicas above or below fair loads."));
    metrics.sample(&[], check.outside_band().map_or("NaN".to_owned(), |it| it.to_string()));
    metrics.gauge(Gauge("breaches", "Breaches of the rules, by kind."));
    for kind in BreachKind::ALL {
        metrics.sample(&[("kind", kind.name())], check.count(kind));
    }
    metrics.gauge(Gauge(
        "tolerated_losses",
        "Domains that can fail while every base keeps its quorum.",
    ));
    for level in named_levels(topology) {
        metrics.sample(&[("level", &level.to_string())], check.tolerated(level).unwrap_or(0));
    }
    let mut per_service = |gauge, value: fn(&ServiceLoad) -> u64| {
        metrics.gauge(gauge);
        for load in check.loads() {
            let location = load.location().map(ToString::to_string).unwrap_or_default();
            metrics.sample(&[("service", load.name()), ("location", &location)], value(load));
        }
    };
    per_service(Gauge("service_replicas", "Replicas on a service."), ServiceLoad::load);
    per_service(Gauge("service_up", "1 if a service is listed and up."), |it| it.is_up().into());
    if let Some(namespace) = live.contacted() {
        metrics
            .gauge(Gauge("running", "1 if a plan is running."))
            .sample(&[], u8::from(is_running));
        metrics.gauge(Gauge("proxy_up", "1 if a proxy answers."));
        let silent = namespace.silent.iter().map(|it| (&it.proxy, 0));
        for (proxy, is_up) in namespace.proxies.iter().map(|proxy| (proxy, 1)).chain(silent) {
            metrics.sample(&[("proxy", &proxy.to_string())], is_up);
        }
    }
    metrics
}
