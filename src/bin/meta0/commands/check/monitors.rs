//! The result of a check for monitoring systems.

use std::fmt::Display;

use anstream::adapter::strip_str;
use meta0::{BreachKind, Level, PrefixMapping, ServiceLoad};

use crate::failure::Failure;
use crate::report::{Report, Verdict, is_quiet, named_levels, print_text};

/// The exit status of a Nagios plugin that could not check.
pub(crate) const UNKNOWN: u8 = 3;

fn print(text: &str, to_stderr: bool) -> Result<(), Failure> {
    if is_quiet() { Ok(()) } else { print_text(text, to_stderr) }
}

/// A text without colours, and without the bar that begins the figures of a plugin.
fn plain(text: &str) -> String {
    strip_str(text).to_string().replace('|', "/")
}

pub(super) fn print_unknown(failure: &Failure) -> Result<Verdict, Failure> {
    print(&format!("META0 UNKNOWN - {}\n", plain(&failure.reason())), false)?;
    Ok(Verdict::NOT_OK.with_status(UNKNOWN))
}

/// Prints the lines of a Nagios plugin. The verdict has its status.
pub(super) fn print_status(report: &Report<'_>, to_stderr: bool) -> Result<Verdict, Failure> {
    let state = report.judged.state;
    let stopped = state.without_quorum() + state.count(BreachKind::Missing);
    let (word, status) = match () {
        () if stopped > 0 => ("CRITICAL", 2),
        () if !report.verdict.is_ok() => ("WARNING", 1),
        () => ("OK", 0),
    };
    let lines = plain(&report.problems().join("\n"));
    let (first, more) = lines.split_once('\n').unwrap_or((&lines, ""));
    let first =
        first.strip_prefix(report.verdict.word).unwrap_or(first).trim_start_matches([':', ' ']);
    let figures = format!(
        "without_quorum={stopped};;0;0 dead={};;0;0 unavailable={};;;0 outside_band={};;;0",
        state.dead(),
        state.count(BreachKind::Unavailable),
        state.outside_band().unwrap_or(0),
    );
    let text = format!("META0 {word} - {first} | {figures}\n{more}");
    print(&format!("{}\n", text.trim_end()), to_stderr)?;
    Ok(report.verdict.with_status(status))
}

/// Gauges in the text format of Prometheus.
struct Metrics<'a> {
    namespace: Option<&'a str>,
    text: String,
}

type Labels = Vec<(&'static str, String)>;

impl Metrics<'_> {
    fn add<T: Display>(
        &mut self,
        name: &str,
        help: &str,
        values: impl Iterator<Item = (Labels, T)>,
    ) {
        let mut lines = vec![format!("# HELP meta0_{name} {help}\n# TYPE meta0_{name} gauge\n")];
        lines.extend(values.map(|(labels, value)| {
            let labels = labels.iter().map(|(key, text)| (*key, &**text));
            let labels = self.namespace.map(|it| ("oio_namespace", it)).into_iter().chain(labels);
            let labels: Vec<_> =
                labels.map(|(key, it)| format!("{key}=\"{}\"", label_value(it))).collect();
            let labels =
                if labels.is_empty() { String::new() } else { format!("{{{}}}", labels.join(",")) };
            format!("meta0_{name}{labels} {value}\n")
        }));
        self.text.extend(lines);
    }

    /// A gauge without labels. It has no sample if its value is unknown.
    fn add_one(&mut self, name: &str, help: &str, value: Option<impl Display>) {
        self.add(name, help, value.into_iter().map(|value| (Vec::new(), value)));
    }
}

fn label_value(label: &str) -> String {
    label.replace('\\', r"\\").replace('"', r#"\""#).replace('\n', r"\n")
}

/// Prints the metrics. The verdict has status 0, so that a script always publishes them.
pub(super) fn print_metrics(
    report: &Report<'_>,
    mapping: &PrefixMapping,
    to_stderr: bool,
) -> Result<Verdict, Failure> {
    let (state, topology) = (report.judged.state, report.judged.topology);
    let mut metrics =
        Metrics { namespace: report.asked.named.namespace.as_deref(), text: String::new() };
    metrics.add_one("ok", "1 if the check passes.", Some(u8::from(report.verdict.is_ok())));
    metrics.add_one("bases", "Bases of the namespace.", Some(mapping.digits().count()));
    let crowded = report.spreads.map(|spreads| spreads.now.crowded().len());
    metrics.add_one("crowded_bases", "Bases that are less spread than possible.", crowded);
    metrics.add_one(
        "replicas_outside_band",
        "Replicas above or below fair loads.",
        state.outside_band(),
    );
    let kinds = BreachKind::ALL.into_iter();
    let kinds = kinds.map(|kind| (vec![("kind", kind.name().to_owned())], state.count(kind)));
    metrics.add("breaches", "Breaches of the rules, by kind.", kinds);
    let tolerated =
        |level: Level| Some((vec![("level", level.to_string())], state.tolerated(level)?));
    let tolerated = named_levels(topology).filter_map(tolerated);
    metrics.add(
        "tolerated_losses",
        "Domains that can fail while every base keeps its quorum.",
        tolerated,
    );
    let labels = |load: &ServiceLoad| {
        let location = load.location().map(ToString::to_string).unwrap_or_default();
        vec![("service", load.name().to_owned()), ("location", location)]
    };
    let loads = || state.loads().iter();
    metrics.add(
        "service_replicas",
        "Replicas on a service.",
        loads().map(|it| (labels(it), it.load())),
    );
    let up = loads().map(|it| (labels(it), u8::from(it.is_up())));
    metrics.add("service_up", "1 if a service is listed and up.", up);
    print(&metrics.text, to_stderr)?;
    Ok(report.verdict.with_status(0))
}
