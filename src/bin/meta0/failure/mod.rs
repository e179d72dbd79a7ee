//! The errors that a command prints, with hints and the exit status.

pub(crate) mod advice;

use std::error::Error;
use std::fmt::Display;
use std::io::Write;
use std::iter;
use std::process::ExitCode;

use meta0::review::{Refusal, ReviewError};
use meta0::{
    ApplyError, DecommissionError, InputError, Level, Naming, RebalanceError, ReplaceError, Setup,
    Shares, Unsatisfiable,
};
use serde::Serialize;

use crate::cluster::locations::{
    ALL_LOCKED, UNLOCK, are_all_locked, level_remedy, shared_location_as_cause,
};
use crate::cluster::topology::with_host_locations;
use crate::failure::advice::{MaxLoads, Wording, too_low};
use crate::system::terminal::{self, wrap};
use crate::text::note::Note;
use crate::text::words::quoted;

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

    /// The failure for a wish without a plan. It would empty `leavers`.
    pub(crate) fn refused(
        refusal: Refusal,
        setup: &Setup,
        leavers: &[String],
        max_loads: &MaxLoads,
    ) -> Self {
        use ReplaceError::{Decommission, Rebalance};
        let Setup { topology: listed, mapping, options, .. } = setup;
        let naming = Naming { cluster: listed, mapping: Some(mapping) };
        let drained = naming.services("", &[options.get_drain(), leavers].concat());
        let cluster = &listed.drained(&drained.unwrap_or_default());
        let input = Wording { cluster, rules: options.get_rules(), max_loads };
        let mut ways: Vec<_> = refusal.advice.iter().map(|it| input.alternative(it)).collect();
        match refusal.error {
            ReviewError::Operation(
                Rebalance(RebalanceError::Unsatisfiable(proof))
                | Decommission(DecommissionError::Unsatisfiable(proof)),
            ) => Self::unsatisfiable(&proof, setup, input, ways),
            ReviewError::Operation(Decommission(error @ DecommissionError::NowhereToGo { .. })) => {
                ways.push("more services that can get replicas".to_owned());
                Self::impossible("no plan", &error).helped_by(&ways)
            }
            ReviewError::Input(error) if error.key == "keep_tolerance" => {
                Self::new(error.reason).prefixed("--keep-tolerance").helped_by(&ways)
            }
            ReviewError::Input(error) => error.into(),
            error => Self::because("no plan", &error).helped_by(&ways),
        }
    }

    /// The failure for rules that the cluster can't satisfy. `ways` are the options that help.
    fn unsatisfiable(
        error: &Unsatisfiable,
        Setup { topology: listed, mapping, .. }: &Setup,
        Wording { cluster, max_loads, .. }: Wording<'_>,
        mut ways: Vec<String>,
    ) -> Self {
        let mut failure = Self::impossible("the rules can't be satisfied", error);
        if let Some(needed) = error.max_load {
            failure.problems[0].text += &too_low(max_loads, cluster, needed).text;
            ways.push("more services".to_owned());
            return failure.helped_by(&ways);
        }
        if error.capacity == 0 {
            return failure.hint(if are_all_locked(listed) {
                format!("{ALL_LOCKED}. {UNLOCK}")
            } else {
                "every service is down, drained or has score 0".to_owned()
            });
        }
        let unnamed = error.domains.iter().find(|domain| domain.name == "-").map(|it| it.level);
        let is_enough = |hosts| Shares::new(&hosts, mapping.digits(), error.rules).is_ok();
        let fits = with_host_locations(cluster).is_none_or(is_enough);
        let unnamed = unnamed.filter(|&level| fits || level != Level::Host).map(|level| {
            format!(
                "services without a {level} count as one {level}; {}",
                level_remedy(cluster, level)
            )
        });
        if let Some(mut mistake) =
            unnamed.or_else(|| shared_location_as_cause(cluster, error.rules))
        {
            mistake.extend(ways.first().map(|way| format!(". Otherwise this would help: {way}")));
            return failure.hint(mistake);
        }
        // The last remedy adds services.
        ways.extend(cluster.remedies(error.rules).last().map(ToString::to_string));
        failure.helped_by(&ways)
    }

    fn helped_by(self, ways: &[String]) -> Self {
        match ways {
            [] => self,
            [one] => self.hint(format!("this would help: {one}")),
            [all @ .., last] => {
                self.hint(format!("any of these would help: {}, or {last}", all.join(", ")))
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

/// An error and its sources: `can't read x: not found`.
fn with_sources(error: &dyn Error) -> String {
    let chain = iter::successors(Some(error), |&error| error.source());
    chain.map(ToString::to_string).collect::<Vec<_>>().join(": ")
}
