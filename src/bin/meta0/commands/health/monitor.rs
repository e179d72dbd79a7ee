//! Reports for monitors: the lines of a Nagios plugin, and gauges for Prometheus.

use std::fmt::Display;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;
use std::{process, thread};

use anstream::adapter::strip_str;
use clap::ValueEnum;
use meta0::run::{Hindrance, Run, RunProgress};

use crate::args::Format;
use crate::failure::Failure;
use crate::output::{is_quiet, print_text};
use crate::report::Verdict;
use crate::system::terminal::hide_progress;
use crate::text::words::{escaped, grouped, if_any, plural};

/// The time of a whole plugin. After 60 s, Nagios kills it, and reports CRITICAL.
const PLUGIN_TIME: Duration = Duration::from_secs(50);

/// The time of one of its requests, so that the report can name a proxy that hangs.
const PLUGIN_REQUEST_TIME: Duration = Duration::from_secs(35);

/// The exit status of a plugin that could not check.
const UNKNOWN: u8 = 3;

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

    pub(crate) const fn is_for_monitor(self) -> bool {
        matches!(self, Self::Nagios | Self::Prometheus)
    }

    /// Hides the progress if cron or a monitor reads the output. Makes a plugin end in time, unless the
    /// user has stated the `timeout` of a request.
    pub(crate) fn prepare(self, is_cron: bool, timeout: &mut Option<Duration>) {
        if self == Self::Nagios && timeout.is_none() {
            *timeout = Some(PLUGIN_REQUEST_TIME);
            // Without this thread, each request still ends in time.
            _ = thread::Builder::new().spawn(end_plugin_in_time);
        }
        if is_cron || self.is_for_monitor() {
            hide_progress();
        }
    }

    /// Tells the monitor that a command has failed. `gauge` is the one that says whether all is
    /// well.
    pub(crate) fn fail(
        self,
        failure: Failure,
        gauge: Gauge,
        namespace: Option<&str>,
    ) -> Result<Verdict, Failure> {
        match self {
            Self::Nagios => print_unknown(&failure.reason()),
            Self::Prometheus => {
                let mut metrics = Metrics::new(namespace);
                metrics.gauge(gauge).sample(&[], 0);
                print(&metrics.text(), false)?;
                Err(failure)
            }
            Self::Text | Self::Json => Err(failure),
        }
    }
}

/// The progress of an audit, and what it waits for.
static AUDIT_STATE: Mutex<Option<(RunProgress, Option<Hindrance>)>> = Mutex::new(None);

/// Records how far an audit is, so that a plugin can say why it has no result in time.
pub(crate) fn note_audit(run: &Run) {
    let state = Some((run.progress(), run.obstacle()));
    *AUDIT_STATE.lock().unwrap_or_else(PoisonError::into_inner) = state;
}

fn cause_of_delay(audit: Option<&(RunProgress, Option<Hindrance>)>) -> String {
    match audit {
        Some((_, Some(obstacle))) => obstacle.to_string(),
        Some((progress, None)) if progress.parts_done > 0 => {
            let seen = grouped(progress.parts_done);
            format!("the audit has seen only {seen} of {}", plural(progress.parts, "base"))
        }
        _ => "a proxy or a service may hang".to_owned(),
    }
}

fn end_plugin_in_time() {
    thread::sleep(PLUGIN_TIME);
    let cause = cause_of_delay(AUDIT_STATE.lock().unwrap_or_else(PoisonError::into_inner).as_ref());
    let seconds = PLUGIN_TIME.as_secs();
    let reason = format!("no result within {seconds} s: {cause}. --timeout lifts this limit");
    _ = print_unknown(&reason);
    process::exit(UNKNOWN.into());
}

fn print(text: &str, to_stderr: bool) -> Result<(), Failure> {
    if is_quiet() { Ok(()) } else { print_text(text, to_stderr) }
}

/// Removes colours, and the `|` that Nagios takes for the start of the performance data.
fn for_nagios(text: &str) -> String {
    strip_str(text).to_string().replace('|', "/")
}

/// Prints the line of a plugin that could not check. Returns a verdict with its exit status.
pub(crate) fn print_unknown(reason: &str) -> Result<Verdict, Failure> {
    print(&format!("META0 UNKNOWN - {}\n", for_nagios(reason)), false)
        .map_err(|failure| failure.with_status(UNKNOWN))?;
    Ok(Verdict::NOT_OK.with_status(UNKNOWN))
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
    /// Whether a monitor stays silent.
    pub(crate) fn is_ok(&self) -> bool {
        self.verdict.is_ok() && !self.is_critical
    }

    /// Returns a verdict with the exit status of the plugin.
    pub(crate) fn print(&self, to_stderr: bool) -> Result<Verdict, Failure> {
        let (word, status) = if self.is_critical {
            ("CRITICAL", 2)
        } else if self.is_ok() {
            ("OK", 0)
        } else {
            ("WARNING", 1)
        };
        // The performance data belongs at the end of the first line.
        let lines = for_nagios(&self.lines.join("\n"));
        let (first, more) = lines.split_once('\n').unwrap_or((&lines, ""));
        let text = format!("META0 {word} - {first} | {}\n{more}", self.figures);
        print(&format!("{}\n", text.trim_end()), to_stderr)?;
        Ok(self.verdict.with_status(status))
    }
}

/// A metric of Prometheus.
#[derive(Clone, Copy)]
pub(crate) struct Gauge {
    /// The name, without `meta0_`.
    name: &'static str,
    help: &'static str,
}

impl Gauge {
    pub(crate) const fn new(name: &'static str, help: &'static str) -> Self {
        Self { name, help }
    }
}

/// Gauges in the text format of Prometheus.
pub(crate) struct Metrics<'a> {
    namespace: Option<&'a str>,
    /// Each line has its newline.
    lines: Vec<String>,
    /// The name of the last gauge.
    name: &'static str,
}

impl<'a> Metrics<'a> {
    pub(crate) const fn new(namespace: Option<&'a str>) -> Self {
        Self { namespace, lines: Vec::new(), name: "" }
    }

    /// Begins a gauge.
    pub(crate) fn gauge(&mut self, Gauge { name, help }: Gauge) -> &mut Self {
        self.name = name;
        self.lines.push(format!("# HELP meta0_{name} {help}\n"));
        self.lines.push(format!("# TYPE meta0_{name} gauge\n"));
        self
    }

    /// Adds a sample to the last gauge.
    pub(crate) fn sample(&mut self, labels: &[(&str, &str)], value: impl Display) {
        let mut all_labels = Vec::new();
        if let Some(namespace) = self.namespace {
            all_labels.push(label("oio_namespace", namespace));
        }
        all_labels.extend(labels.iter().map(|(key, text)| label(key, text)));
        let braces = if_any(all_labels.len(), |_| format!("{{{}}}", all_labels.join(",")));
        self.lines.push(format!("meta0_{}{braces} {value}\n", self.name));
    }

    fn text(&self) -> String {
        self.lines.concat()
    }

    /// Returns the verdict with status 0, so that a script always publishes the gauges.
    pub(crate) fn print(&self, verdict: Verdict, to_stderr: bool) -> Result<Verdict, Failure> {
        print(&self.text(), to_stderr)?;
        Ok(verdict.with_status(0))
    }
}

/// A label of a sample: `key="text"`.
fn label(key: &str, text: &str) -> String {
    let text = escaped(text).replace('\\', r"\\").replace('"', r#"\""#);
    format!("{key}=\"{text}\"")
}
