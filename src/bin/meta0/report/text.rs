//! The report as text and as JSON.

use meta0::{Base, BreachKind, CheckReport, Digits, Level, Rules, Spread, Tolerance};
use serde::Serialize;

use crate::args::{ReportArgs, RulesSource};
use crate::failure::Failure;
use crate::notes::to_text;
use crate::output::print_if_quiet;
use crate::report::answer::Answer;
use crate::report::facts::Fact;
use crate::report::head::counted;
use crate::report::loads::Loads;
use crate::report::moves::{self, PlanCounts};
use crate::report::verdict::Verdict;
use crate::report::{Checks, Report};
use crate::safety::{Crowding, Losses};
use crate::terminal::{BAD, STRONG};
use crate::words::grouped;

impl Report<'_> {
    pub(crate) fn print(&self, args: &ReportArgs, to_stderr: bool) -> Result<Verdict, Failure> {
        print_if_quiet(&to_text(self.removals().filter(|note| note.hint.is_some())))?;
        for line in self.drawbacks() {
            print_if_quiet(&format!("{BAD}note:{BAD:#} {line}\n"))?;
        }
        let found = Object::new(self);
        let answer = Answer::new(self.command, self.verdict, &found).warnings(self.warnings);
        let answer = Answer { notes: &self.notes, ..answer };
        answer.print(args.format, to_stderr, || self.text(args.all))
    }

    /// The report as text. `all` shows all rows of the tables.
    pub(crate) fn text(&self, all: bool) -> String {
        let mut lines = self.head();
        let hints = self.hints().into_iter();
        lines.extend(hints.map(|hint| format!("{STRONG}hint:{STRONG:#} {hint}")));
        lines.extend(Some(self.outcome.clone()).filter(|outcome| !outcome.is_empty()));
        let mut parts = vec![lines.join("\n") + "\n", Fact::lines(self.facts())];
        parts.extend(breaches(self.checks));
        if let Some(plan) = self.plan.filter(|plan| !plan.is_empty()) {
            let level = self.levels().next().unwrap_or(Level::Volume);
            parts.push(moves::text(&moves::pairs(plan, self.checks.topology, level), level, all));
        }
        let domains = self.levels().map(|level| Loads::for_domains(self.checks, level));
        let loads = domains.chain([Loads::for_services(self.checks)]);
        parts.extend(loads.map(|loads| loads.text(all)));
        if parts.iter().any(|part| part.contains(['░', '▓'])) {
            parts.push("█ in the band  ░ missing  ▓ too many\n".to_owned());
        }
        parts.join("\n")
    }
}

/// For each kind of breach, the numbers before and after a plan, and a few examples.
fn breaches(checks: Checks<'_>) -> impl Iterator<Item = String> {
    checks.breaches().map(move |(kind, source)| {
        let title = match checks.before.filter(|before| before.count(kind) > 0) {
            Some(before) => {
                let (was, is) = (counted(before, kind), grouped(checks.state.count(kind)));
                format!("{STRONG}{kind}{STRONG:#}: {was} before, {is} after")
            }
            None => format!("{BAD}{kind}{BAD:#}: {}", counted(checks.state, kind)),
        };
        format!("{title}\n{}", examples(source, kind))
    })
}

/// The examples of a kind of breach, a line each, and the number of others.
fn examples(state: &CheckReport, kind: BreachKind) -> String {
    let examples = state.examples(kind);
    let lines = examples.iter().map(|example| format!("  {example}\n"));
    let rest = match state.count(kind).saturating_sub(examples.len() as u64) {
        0 => None,
        more => Some(format!("  and {} more\n", grouped(more))),
    };
    lines.chain(rest).collect()
}

#[derive(Debug, Serialize)]
pub(crate) struct Object<'a> {
    digits: Digits,
    #[serde(flatten)]
    rules: Rules,
    #[serde(skip_serializing_if = "Option::is_none")]
    tolerance: Option<Tolerance>,
    #[serde(skip_serializing_if = "Option::is_none")]
    kept: Option<&'a RulesSource>,
    /// The drained services, as the user named them.
    #[serde(skip_serializing_if = "<[String]>::is_empty")]
    drained: &'a [String],
    /// The held services, as the user named them.
    #[serde(skip_serializing_if = "<[String]>::is_empty")]
    held: &'a [String],
    #[serde(skip_serializing_if = "<[Base]>::is_empty")]
    held_bases: &'a [Base],
    bases: usize,
    before: Option<&'a CheckReport>,
    /// The check on the cluster after the plan, in which drained services are unavailable.
    after: Option<&'a CheckReport>,
    #[serde(skip_serializing_if = "Option::is_none")]
    spread_before: Option<&'a Spread>,
    #[serde(skip_serializing_if = "Option::is_none")]
    spread_after: Option<&'a Spread>,
    #[serde(flatten)]
    plan: Option<PlanCounts>,
    #[serde(skip_serializing_if = "Option::is_none")]
    losses: Option<&'a Losses>,
    #[serde(skip_serializing_if = "Option::is_none")]
    crowding: Option<&'a Crowding>,
}

impl<'a> Object<'a> {
    pub(crate) fn new(report: &'a Report<'_>) -> Self {
        let (rule_args, Checks { before, state, .. }) = (report.rule_args, report.checks);
        // `check` alone reports on the current mapping.
        let is_new = report.command != "check";
        Self {
            digits: rule_args.digits(),
            rules: report.rules,
            tolerance: Some(rule_args.tolerance())
                .filter(|&tolerance| tolerance != Tolerance::ZERO),
            kept: rule_args.loaded.as_ref(),
            drained: &rule_args.drain,
            held: &rule_args.hold,
            held_bases: report.held_bases,
            bases: rule_args.digits().count(),
            before: if is_new { before } else { Some(state) },
            after: is_new.then_some(state),
            spread_before: report
                .spreads
                .and_then(|it| if is_new { it.before.as_ref() } else { Some(&it.now) }),
            spread_after: report.spreads.filter(|_| is_new).map(|it| &it.now),
            plan: report.plan.map(PlanCounts::new),
            losses: report.losses,
            crowding: report.crowding,
        }
    }
}
