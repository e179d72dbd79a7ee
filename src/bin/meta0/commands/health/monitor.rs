//! Reports for monitors: the lines of a Nagios plugin, and gauges for Prometheus.

use std::fmt::{Display, Write as _};

use anstream::adapter::strip_str;
use clap::ValueEnum;

use crate::args::Format;
use crate::failure::Failure;
use crate::output::{is_quiet, print_text};
use crate::report::Verdict;
use crate::system::terminal::hide_progress;
use crate::text::words::{escaped, if_any};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, ValueEnum)]
pub(crate) enum MonitorFormat {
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

impl MonitorFormat {
    /// The format of all other output.
    pub(crate) fn plain(self) -> Format {
        if self == Self::Json { Format::Json } else { Format::Text }
    }

    /// Hides the progress if cron or a monitor reads the output.
    pub(crate) fn prepare(self, is_cron: bool) {
        if is_cron || matches!(self, Self::Nagios | Self::Prometheus) {
            hide_progress();
        }
    }

    /// Tells the monitor that a command has failed. `gauge` is the one that says whether all is well.
    pub(crate) fn fail(
        self,
        failure: Failure,
        (gauge, namespace): (Gauge, Option<&str>),
    ) -> Result<Verdict, Failure> {
        match self {
            Self::Nagios => print_unknown(&failure.reason()),
            Self::Prometheus => {
                let mut metrics = Metrics::new(namespace);
                metrics.gauge(gauge).sample(&[], 0);
                print(&metrics.text, false).and(Err(failure))
            }
            Self::Text | Self::Json => Err(failure),
        }
    }
}

fn print(text: &str, to_stderr: bool) -> Result<(), Failure> {
    if is_quiet() { Ok(()) } else { print_text(text, to_stderr) }
}

/// Removes colours, and the `|` that Nagios takes for the start of the performance data.
fn plain(text: &str) -> String {
    strip_str(text).to_string().replace('|', "/")
}

/// Prints the line of a plugin that could not check. Returns a verdict with its exit status.
pub(crate) fn print_unknown(reason: &str) -> Result<Verdict, Failure> {
    print(&format!("META0 UNKNOWN - {}\n", plain(reason)), false)?;
    Ok(Verdict::NOT_OK.with_status(3))
}

/// The result of a Nagios plugin.
pub(crate) struct PluginStatus {
    pub(crate) verdict: Verdict,
    /// Whether clients fail, or data is lost.
    pub(crate) is_critical: bool,
    pub(crate) lines: Vec<String>,
    /// The performance data.
    pub(crate) figures: String,
}

impl PluginStatus {
    /// Returns a verdict with the exit status of the plugin.
    pub(crate) fn print(&self, to_stderr: bool) -> Result<Verdict, Failure> {
        let (word, status) = match () {
            () if self.is_critical => ("CRITICAL", 2),
            () if !self.verdict.is_ok() => ("WARNING", 1),
            () => ("OK", 0),
        };
        let lines = plain(&self.lines.join("\n"));
        let (first, more) = lines.split_once('\n').unwrap_or((&lines, ""));
        let text = format!("META0 {word} - {first} | {}\n{more}", self.figures);
        print(&format!("{}\n", text.trim_end()), to_stderr)?;
        Ok(self.verdict.with_status(status))
    }
}

/// The name of a gauge, without `meta0_`, and its description.
#[derive(Clone, Copy)]
pub(crate) struct Gauge(pub(crate) &'static str, pub(crate) &'static str);

/// Gauges in the text format of Prometheus.
pub(crate) struct Metrics<'a> {
    namespace: Option<&'a str>,
    text: String,
    /// The name of the last gauge.
    name: &'static str,
}

impl<'a> Metrics<'a> {
    pub(crate) const fn new(namespace: Option<&'a str>) -> Self {
        Self { namespace, text: String::new(), name: "" }
    }

    /// Begins a gauge.
    pub(crate) fn gauge(&mut self, Gauge(name, help): Gauge) -> &mut Self {
        self.name = name;
        _ = writeln!(self.text, "# HELP meta0_{name} {help}\n# TYPE meta0_{name} gauge");
        self
    }

    /// Adds a sample to the last gauge.
    pub(crate) fn sample(&mut self, labels: &[(&str, &str)], value: impl Display) {
        let escape = |it: &str| escaped(it).replace('\\', r"\\").replace('"', r#"\""#);
        let namespace = self.namespace.map(|name| ("oio_namespace", name));
        let labels =
            namespace.iter().chain(labels).map(|(key, it)| format!("{key}=\"{}\"", escape(it)));
        let labels = labels.collect::<Vec<_>>().join(",");
        let labels = if_any(labels.len(), |_| format!("{{{labels}}}"));
        _ = writeln!(self.text, "meta0_{}{labels} {value}", self.name);
    }

    /// Returns the verdict with status 0, so that a script always publishes the gauges.
    pub(crate) fn print(&self, verdict: Verdict, to_stderr: bool) -> Result<Verdict, Failure> {
        print(&self.text, to_stderr).map(|()| verdict.with_status(0))
    }
}
