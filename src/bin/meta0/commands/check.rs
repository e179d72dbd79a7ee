//! `meta0 check`: the problems of a mapping.

use std::collections::BTreeSet;
use std::fmt::{Display, Write as _};

use anstream::adapter::strip_str;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use clap::{Args, ValueEnum};
use meta0::{
    Breach, BreachKind, CheckOptions, CheckReport, Level, Naming, Preview, ServiceLoad, Topology,
};
use serde::Serialize;

use crate::args::{Format, InputArgs, PageArgs, Unknown, hide, order};
use crate::failure::Failure;
use crate::notes::meta0::unseen_meta0_note;
use crate::notes::services::{service_notes, unknown_services_note};
use crate::notes::to_text;
use crate::output::{Staged, is_quiet, print_text, reject_overwrites};
use crate::planning::EXAMPLES;
use crate::report::{Assessment, ReducedBases, Report, Snapshot, Verdict, to_line};
use crate::safety::Spreads;
use crate::topology::named_levels;
use crate::words::{escaped, if_any};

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

The exit status is 1 if a base is invalid, a load is outside its band, or a meta0 service of a
running namespace is out of date. --fail-on chooses other conditions. With --format nagios, it is
2 if a base has no quorum, and 3 after any error. With --format prometheus, it is 0 whenever the
metrics are printed.";

/// Check whether a mapping is valid and balanced.
///
/// The report lists invalid bases, loads outside their bands, and for each level how many domains
/// can fail while every base keeps its quorum.
#[derive(Debug, Args)]
#[command(after_long_help = HELP)]
#[command(mut_args(|option| order(option, "INPUT list fail-on cron html")))]
#[command(mut_args(|option| hide(option, &["hold", "hold-base"])))]
pub(crate) struct CheckArgs {
    #[command(flatten)]
    input: InputArgs,

    /// List all problems of these kinds on standard output, one per line: base, kind, services and
    /// domains, separated by tabs. The report then goes to standard error
    #[arg(long, value_name = "KIND", value_delimiter = ',', value_parser = kind())]
    #[arg(help_heading = "Output")]
    list: Vec<ListedKind>,

    /// Exit with status 1 only for these problems, separated by commas. Without this option, all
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
    format: CheckFormat,

    /// Show all services and domains in the tables
    #[arg(long, help_heading = "Output")]
    all: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, ValueEnum)]
enum CheckFormat {
    /// Text for people
    #[default]
    Text,
    /// One JSON object for programs
    Json,
    /// Metrics for the text file collector of Prometheus
    Prometheus,
    /// The lines and the exit status of a Nagios plugin
    Nagios,
}

impl CheckArgs {
    /// Whether there is a problem that gives status 1.
    fn is_failed(&self, state: &CheckReport, is_stale: bool) -> bool {
        let all = Finding::value_variants();
        let counted = if self.fail_on.is_empty() { all } else { &self.fail_on };
        counted.iter().any(|finding| finding.is_in(state, is_stale))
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
    /// A meta0 service that is out of date
    #[value(name = "stale_meta0", alias = "stale-meta0")]
    StaleMeta0,
}

impl Finding {
    fn is_in(self, state: &CheckReport, is_stale: bool) -> bool {
        let has = |kind| state.count(kind) > 0;
        match self {
            Self::Dead => has(BreachKind::Dead) || has(BreachKind::Missing),
            Self::WithoutQuorum => has(BreachKind::WithoutQuorum) || has(BreachKind::Missing),
            Self::Rules => !state.is_valid() || state.unsatisfiable().is_some(),
            Self::Loads => [state.outside_band(), state.domains_outside_band()]
                .into_iter()
                .flatten()
                .any(|replicas| replicas > 0),
            Self::StaleMeta0 => is_stale,
        }
    }
}

pub(crate) fn run(args: CheckArgs) -> Result<Verdict, Failure> {
    match args.format {
        CheckFormat::Nagios => check(args).or_else(|failure| print_unknown(&failure)),
        _ => check(args),
    }
}

fn check(mut args: CheckArgs) -> Result<Verdict, Failure> {
    let format = if args.format == CheckFormat::Json { Format::Json } else { Format::Text };
    let has_file = args.input.mapping().is_ok();
    args.input.open()?;
    let is_live = !has_file && args.input.rules.live.is_given();
    let meta0 = if is_live {
        args.input.rules.live.find("check")?.compare_meta0()
    } else {
        Preview::default()
    };
    let is_stale = !meta0.stale_meta0.is_empty();
    // These rules have no effect on a check, so the report leaves them out.
    (args.input.rules.hold, args.input.rules.hold_base) = (Vec::new(), Vec::new());
    reject_overwrites(&args.input.inputs(), &args.page.outputs())?;
    let rule_args = &args.input.rules;
    let (cluster, mapping, inspection) = args.input.inspect(&[])?;
    let topology = &rule_args.restrict(&cluster.topology, Some(&mapping))?;
    let rules = rule_args.to_rules()?;
    let options = CheckOptions::new(rules).tolerance(rule_args.tolerance()).examples(EXAMPLES);
    let state = mapping.check(topology, &options);
    let verdict = match state.is_clean() && !is_stale {
        false if !args.is_failed(&state, is_stale) => Verdict::OK_BUT,
        is_clean => Verdict::ok_if(is_clean),
    };
    let subject = Snapshot::new("now", &state, (&mapping, topology));
    let is_asked = args.input.confirm.unknown == Unknown::Evacuate
        || inspection.warnings.iter().any(|note| note.about == "unknown");
    let naming = Naming { cluster: topology, mapping: Some(&mapping) };
    let unknown = unknown_services_note(&state, &rule_args.drained(naming)?).filter(|_| !is_asked);
    let spreads = Spreads { before: None, now: mapping.spread(topology, rules) };
    let assessment = Assessment {
        spreads: Some(&spreads),
        reduced: ReducedBases::new((&mapping, topology), rules.replicas(), &state),
        warnings: &inspection.warnings,
        notes: service_notes(&cluster, rules)
            .into_iter()
            .chain(unknown)
            .chain(unseen_meta0_note(&meta0))
            .collect(),
        stale_meta0: &meta0.stale_meta0,
        ..Assessment::new("check", verdict, subject, rule_args, rules)
    };
    let (mut report, mut files) = (assessment.report(args.all), Staged::default());
    report.stage_page(&args.page, &mut files)?;
    report.advice.push(files.describe(""));
    let kinds = args.listed_kinds();
    let to_stderr = !kinds.is_empty() || files.use_stdout();
    let verdict = match args.format {
        CheckFormat::Prometheus => print_metrics(&assessment, to_stderr)?,
        CheckFormat::Nagios => print_status(&assessment, to_stderr)?,
        _ if args.cron && verdict.is_ok() => verdict,
        _ if args.cron => cron_report(&assessment).print(&assessment.json(), format, to_stderr)?,
        _ => report.print(&assessment.json(), format, to_stderr)?,
    };
    files.commit()?;
    if !kinds.is_empty() {
        let all = mapping.check(topology, &options.examples(usize::MAX));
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

/// The short report of `--cron`.
fn cron_report<'a>(assessment: &Assessment<'_>) -> Report<'a> {
    // The problems already include the breaches, so warnings about them are left out.
    let is_found = |kind| assessment.subject.check.count(kind) > 0;
    let others = assessment.warnings.iter().filter(|it| !it.about.parse().is_ok_and(is_found));
    let mut text = assessment.problems().join("\n") + "\n" + &to_text(others);
    text.extend(assessment.hints().iter().map(|hint| format!("hint: {hint}\n")));
    let notes = [assessment.warnings, &assessment.notes].concat();
    Report::new("check", assessment.verdict, text).notes(notes)
}

/// The exit status of a Nagios plugin that could not check.
pub(crate) const UNKNOWN: u8 = 3;

fn print(text: &str, to_stderr: bool) -> Result<(), Failure> {
    if is_quiet() { Ok(()) } else { print_text(text, to_stderr) }
}

/// Removes colours, and the `|` that Nagios takes for the start of the performance data.
fn plain(text: &str) -> String {
    strip_str(text).to_string().replace('|', "/")
}

fn print_unknown(failure: &Failure) -> Result<Verdict, Failure> {
    print(&format!("META0 UNKNOWN - {}\n", plain(&failure.reason())), false)?;
    Ok(Verdict::NOT_OK.with_status(UNKNOWN))
}

/// Prints the lines of a Nagios plugin. Returns a verdict with the plugin's exit status.
fn print_status(assessment: &Assessment<'_>, to_stderr: bool) -> Result<Verdict, Failure> {
    let state = assessment.subject.check;
    let stopped = state.without_quorum() + state.count(BreachKind::Missing);
    let (word, status) = match () {
        () if stopped > 0 => ("CRITICAL", 2),
        () if !assessment.verdict.is_ok() => ("WARNING", 1),
        () => ("OK", 0),
    };
    let lines = plain(&assessment.problems().join("\n"));
    let (first, more) = lines.split_once('\n').unwrap_or((&lines, ""));
    let figures = format!(
        "without_quorum={stopped};;0;0 dead={};;0;0 unavailable={};;;0 outside_band={};;;0",
        state.dead(),
        state.count(BreachKind::Unavailable),
        state.outside_band().unwrap_or(0),
    );
    let text = format!("META0 {word} - {first} | {figures}\n{more}");
    print(&format!("{}\n", text.trim_end()), to_stderr)?;
    Ok(assessment.verdict.with_status(status))
}

/// Gauges in the text format of Prometheus.
struct Metrics<'a> {
    namespace: Option<&'a str>,
    text: String,
    /// The name of the last gauge.
    name: &'static str,
}

impl Metrics<'_> {
    /// Begins a gauge.
    fn gauge(&mut self, name: &'static str, help: &str) -> &mut Self {
        self.name = name;
        _ = writeln!(self.text, "# HELP meta0_{name} {help}\n# TYPE meta0_{name} gauge");
        self
    }

    /// Adds a sample to the last gauge, unless its value is unknown.
    fn sample(&mut self, labels: &[(&str, &str)], value: Option<impl Display>) {
        let Some(value) = value else { return };
        let escape = |it: &str| it.replace('\\', r"\\").replace('"', r#"\""#).replace('\n', r"\n");
        let namespace = self.namespace.map(|name| ("oio_namespace", name));
        let labels =
            namespace.iter().chain(labels).map(|(key, it)| format!("{key}=\"{}\"", escape(it)));
        let labels = labels.collect::<Vec<_>>().join(",");
        let labels = if_any(labels.len(), |_| format!("{{{labels}}}"));
        _ = writeln!(self.text, "meta0_{}{labels} {value}", self.name);
    }
}

/// Prints the metrics. The verdict has status 0, so that a script always publishes them.
fn print_metrics(assessment: &Assessment<'_>, to_stderr: bool) -> Result<Verdict, Failure> {
    let Snapshot { check, placement: (mapping, topology), .. } = assessment.subject;
    let namespace = assessment.rule_args.live.namespace.as_deref();
    let mut metrics = Metrics { namespace, text: String::new(), name: "" };
    let is_ok = u8::from(assessment.verdict.is_ok());
    metrics.gauge("ok", "1 if the check passes.").sample(&[], Some(is_ok));
    metrics.gauge("bases", "Bases of the namespace.").sample(&[], Some(mapping.digits().count()));
    metrics.gauge("crowded_bases", "Bases that are less spread than possible.");
    metrics.sample(&[], assessment.spreads.map(|spreads| spreads.now.crowded().len()));
    metrics.gauge("replicas_outside_band", "Replicas above or below fair loads.");
    metrics.sample(&[], check.outside_band());
    metrics.gauge("breaches", "Breaches of the rules, by kind.");
    for kind in BreachKind::ALL {
        metrics.sample(&[("kind", kind.name())], Some(check.count(kind)));
    }
    metrics.gauge("tolerated_losses", "Domains that can fail while every base keeps its quorum.");
    for level in named_levels(topology) {
        metrics.sample(&[("level", &level.to_string())], check.tolerated(level));
    }
    let mut per_service = |name, help, value: fn(&ServiceLoad) -> u64| {
        metrics.gauge(name, help);
        for load in check.loads() {
            let location = load.location().map(ToString::to_string).unwrap_or_default();
            metrics.sample(&[("service", load.name()), ("location", &location)], Some(value(load)));
        }
    };
    per_service("service_replicas", "Replicas on a service.", ServiceLoad::load);
    per_service("service_up", "1 if a service is listed and up.", |load| load.is_up().into());
    print(&metrics.text, to_stderr)?;
    Ok(assessment.verdict.with_status(0))
}
