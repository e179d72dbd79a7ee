//! The errors that a command prints, with hints and the exit status.

pub(crate) mod max_loads;

use std::error::Error;
use std::fmt::Display;
use std::io::Write;
use std::iter;
use std::num::NonZeroU16;
use std::process::ExitCode;

use meta0::{
    AnyError, ApplyError, BootstrapError, DecommissionError, InputError, Level, RebalanceError,
    Remedy, ReplaceError, Rules, Topology, Unsatisfiable,
};
use serde::Serialize;

use crate::cluster::locations::{
    ALL_LOCKED, UNLOCK, are_all_locked, level_remedy, shared_location_as_cause,
};
use crate::failure::max_loads::{MaxLoads, too_low};
use crate::system::terminal::{self, wrap};
use crate::text::note::Note;
use crate::text::words::{caps_text, quoted};

/// One or more errors that end the program.
#[derive(Debug)]
pub(crate) struct Failure {
    kind: Kind,
    status: u8,
    problems: Vec<Note>,
    rejected_name: Option<RejectedName>,
}

/// The cause of a failure, for programs. `docs/formats.md` lists the names, which must not change.
#[derive(Debug, Clone, Copy, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Kind {
    /// An argument is unknown, missing or malformed.
    Usage,
    /// An input can't be read, or has the wrong format.
    Input,
    /// An output can't be written.
    Output,
    /// The input looks like a mistake.
    Mistake,
    /// Any other failure with status 2.
    Rejected,
    /// A result is impossible, or a claim is wrong.
    Impossible,
    /// A signal has stopped the command.
    Interrupted,
}

/// A name that was not found, and the option that gave it. The option is empty for an argument.
/// The best hint depends on the command, so `main` chooses it.
#[derive(Debug)]
pub(crate) enum RejectedName {
    Service { option: String, name: String },
    Base { option: String, name: String },
}

impl Failure {
    /// Wrong usage, or a file that can't be read or written: status 2.
    pub(crate) fn new(message: impl Into<String>) -> Self {
        Self::from_notes(vec![Note::new("", message)]).of_kind(Kind::Rejected)
    }

    /// Input that looks like a mistake: status 2.
    pub(crate) const fn from_notes(problems: Vec<Note>) -> Self {
        Self { kind: Kind::Mistake, status: 2, problems, rejected_name: None }
    }

    /// A failure with status 2 whose text is `what`, an error and its sources.
    pub(crate) fn because(what: impl Display, error: &dyn Error) -> Self {
        Self::new(format!("{what}: {}", with_sources(error)))
    }

    /// Like [`Self::because`], but with status 1: a result is impossible, or a claim is wrong.
    pub(crate) fn impossible(what: impl Display, error: &dyn Error) -> Self {
        Self { kind: Kind::Impossible, status: 1, ..Self::because(what, error) }
    }

    /// The failure after a signal.
    pub(crate) fn interrupted(signal: usize, message: &str) -> Self {
        // The status that shells report for a program that a signal ended.
        let status = u8::try_from(128 + signal).unwrap_or(u8::MAX);
        Self { kind: Kind::Interrupted, status, ..Self::new(message) }
    }

    /// Sets the kind. The status stays.
    pub(crate) fn of_kind(self, kind: Kind) -> Self {
        Self { kind, ..self }
    }

    /// The text of the first error.
    pub(crate) fn reason(&self) -> String {
        self.problems.first().map(|problem| problem.text.clone()).unwrap_or_default()
    }

    /// Whether the status is 1.
    pub(crate) const fn is_impossible(&self) -> bool {
        self.status == 1
    }

    /// Records the name that caused the error.
    pub(crate) fn caused_by(self, name: RejectedName) -> Self {
        Self { rejected_name: Some(name), ..self }
    }

    pub(crate) const fn rejected_name(&self) -> Option<&RejectedName> {
        self.rejected_name.as_ref()
    }

    /// Adds what to do about the last error.
    pub(crate) fn hint(mut self, hint: impl Into<String>) -> Self {
        if let Some(problem) = self.problems.last_mut() {
            problem.hint = Some(hint.into());
        }
        self
    }

    /// Puts a better remedy before the hint of the last error.
    pub(crate) fn first_hint(self, hint: &str) -> Self {
        let others = self.problems.last().and_then(|problem| problem.hint.as_deref());
        let others = others.map(|it| format!(". Otherwise, {it}")).unwrap_or_default();
        self.hint(format!("{hint}{others}"))
    }

    /// Puts a fact before the first error.
    pub(crate) fn with_fact(mut self, fact: impl Display) -> Self {
        if let Some(problem) = self.problems.first_mut() {
            problem.text.insert_str(0, &format!("{fact}, but "));
        }
        self
    }

    /// Puts an option or a file name before each error, unless it is empty.
    pub(crate) fn prefixed(mut self, option: &str) -> Self {
        if !option.is_empty() {
            for problem in &mut self.problems {
                problem.text.insert_str(0, &format!("{option}: "));
            }
        }
        self
    }

    /// Prints the errors on standard error, and returns the exit status.
    pub(crate) fn print(&self) -> ExitCode {
        terminal::end_progress();
        let text = self.problems.iter().map(|problem| problem.labelled("error")).collect();
        // If this fails, the error can't be reported anywhere.
        let _ = anstream::stderr().lock().write_all(wrap(text, true).as_bytes());
        ExitCode::from(self.status)
    }

    /// The object for `--format json`. Several errors have one line each in its texts.
    pub(crate) fn json(&self) -> impl Serialize {
        #[derive(Serialize)]
        struct Json {
            ok: bool,
            error: Details,
        }
        #[derive(Serialize)]
        struct Details {
            kind: Kind,
            message: String,
            hint: Option<String>,
        }
        let texts: Vec<_> = self.problems.iter().map(|it| it.text.as_str()).collect();
        let hints: Vec<_> = self.problems.iter().filter_map(|it| it.hint.as_deref()).collect();
        let hint = Some(hints.join("\n")).filter(|hint| !hint.is_empty());
        Json { ok: false, error: Details { kind: self.kind, message: texts.join("\n"), hint } }
    }

    /// The failure for an error of the argument parser. Without a `hint`, it has the parser's tip.
    pub(crate) fn from_usage(error: &clap::Error, hint: Option<&str>) -> Self {
        let text = error.to_string();
        let paragraph = text.split("\n\n").next().unwrap_or_default();
        let lines: Vec<_> =
            paragraph.trim_start_matches("error: ").lines().map(str::trim).collect();
        let tip = text.lines().find_map(|line| line.trim().strip_prefix("tip: "));
        let failure = Self::new(lines.join(" ")).of_kind(Kind::Usage);
        hint.or(tip).into_iter().fold(failure, Self::hint)
    }

    /// The failure for an error of the library. Its text begins with `what`. `drained` are the
    /// services that the operation can't use, and `max_loads` are those that the user gave.
    pub(crate) fn from_library<'a>(
        what: &str,
        error: impl Into<AnyError>,
        cluster: &Topology,
        drained: impl IntoIterator<Item = &'a String>,
        max_loads: &MaxLoads,
    ) -> Self {
        match error.into() {
            AnyError::Bootstrap(BootstrapError::Unsatisfiable(proof))
            | AnyError::Decommission(DecommissionError::Unsatisfiable(proof))
            | AnyError::Rebalance(RebalanceError::Unsatisfiable(proof))
            | AnyError::Replace(
                ReplaceError::Rebalance(RebalanceError::Unsatisfiable(proof))
                | ReplaceError::Decommission(DecommissionError::Unsatisfiable(proof)),
            ) => Self::unsatisfiable(&proof, cluster, drained, max_loads),
            AnyError::Replace(ReplaceError::Decommission(
                error @ DecommissionError::NowhereToGo { .. },
            )) => Self::impossible(what, &error)
                .hint("leave out --only: other replicas can then move to make room"),
            AnyError::Decommission(error @ DecommissionError::Stranded { .. }) => {
                Self::because(what, &error).hint("use --strategy optimal")
            }
            error => Self::because(what, &error),
        }
    }

    /// The failure for rules that the cluster can't satisfy, with a hint that says what would help.
    fn unsatisfiable<'a>(
        error: &Unsatisfiable,
        cluster: &Topology,
        drained: impl IntoIterator<Item = &'a String>,
        max_loads: &MaxLoads,
    ) -> Self {
        let mut failure = Self::impossible("the rules can't be satisfied", error);
        let drained: Vec<_> = drained.into_iter().flat_map(|name| cluster.select(name)).collect();
        let (listed, cluster) = (cluster, cluster.drained(&drained));
        if let Some(needed) = error.max_load {
            let low = too_low(max_loads, &cluster, needed);
            failure.problems[0].text += &low.text;
            return failure.hint(format!("use {}, or add services", low.options));
        }
        if error.capacity == 0 {
            return failure.hint(if are_all_locked(listed) {
                format!("{ALL_LOCKED}. {UNLOCK}")
            } else {
                "every service is down, drained or has score 0".to_owned()
            });
        }
        let remedies = cluster.remedies(error.rules);
        if let Some(unnamed) = error.domains.iter().find(|domain| domain.name == "-") {
            return failure.hint(missing_level_hint(
                &cluster,
                unnamed.level,
                &remedies,
                error.rules,
            ));
        }
        if let Some(mistake) = shared_location_as_cause(&cluster, error.rules) {
            return failure.hint(mistake);
        }
        // Fewer replicas would help too, but the next plan would then delete copies.
        let is_safe = |remedy: &&Remedy| !matches!(remedy, Remedy::Replicas(_));
        let options =
            remedies.iter().filter(is_safe).map(|remedy| option(remedy, error.rules, &cluster));
        match &options.collect::<Vec<_>>()[..] {
            [] => failure,
            [one] => failure.hint(format!("this would help: {one}")),
            [all @ .., last] => {
                failure.hint(format!("any of these would help: {}, or {last}", all.join(", ")))
            }
        }
    }
}

impl From<ApplyError> for Failure {
    fn from(error: ApplyError) -> Self {
        Self::because("the plan does not fit the mapping", &error)
    }
}

impl From<InputError> for Failure {
    fn from(error: InputError) -> Self {
        let failure = Self::new(error.reason).prefixed(&error.key);
        if !error.similar.is_empty() {
            let similar: Vec<_> = error.similar.iter().map(quoted).collect();
            return failure.hint(format!("did you mean {}?", similar.join(" or ")));
        }
        let option = error.key;
        let name = error.unknown.map(|name| RejectedName::Service { option, name: name.into() });
        Self { rejected_name: name, ..error.hint.into_iter().fold(failure, Self::hint) }
    }
}

/// The hint if rules can't be satisfied with locations that lack a level. It names the looser rules
/// too, since the cluster may really have too few domains of this level.
fn missing_level_hint(
    cluster: &Topology,
    level: Level,
    remedies: &[Remedy],
    rules: Rules,
) -> String {
    let is_rule = |remedy: &&Remedy| !matches!(remedy, Remedy::Replicas(_) | Remedy::Services(_));
    let looser = remedies
        .iter()
        .find(is_rule)
        .map(|it| format!(". Otherwise use {}", option(it, rules, cluster)));
    let remedy = level_remedy(cluster, level);
    format!(
        "services without a {level} count as one {level}; {remedy}{}",
        looser.unwrap_or_default()
    )
}

/// A remedy as an option, if there is one for it.
fn option(remedy: &Remedy, rules: Rules, cluster: &Topology) -> String {
    match remedy {
        Remedy::AtMost { level, cap } => {
            // A cap of all replicas is no rule, but it has to override that of a rules file.
            match caps_text(rules.at_most(*level, *cap).unwrap_or(rules), cluster.at_most()) {
                caps if caps.is_empty() => format!("--at-most {level}={cap}"),
                caps => format!("--at-most {caps}"),
            }
        }
        Remedy::AtMostIn { domain, cap } => {
            let raised = |(name, old)| {
                (name, NonZeroU16::new(*cap).filter(|_| name == domain).unwrap_or(old))
            };
            format!("--at-most {}", caps_text(rules, cluster.at_most().map(raised)))
        }
        Remedy::MinDist(min_dist) => format!("--min-dist {min_dist}"),
        Remedy::Degradation(lost) => format!("--degradation {lost}"),
        remedy => remedy.to_string(),
    }
}

/// An error and its sources: `can't read x: not found`.
fn with_sources(error: &dyn Error) -> String {
    let chain = iter::successors(Some(error), |&error| error.source());
    chain.map(ToString::to_string).collect::<Vec<_>>().join(": ")
}
