//! The report as text and as JSON.

use meta0::{Base, BreachKind, CheckReport, Digits, Level, Rules, Spread, Tolerance};
use serde::Serialize;

use crate::args::{Kept, ReportArgs};
use crate::failure::Failure;
use crate::notes::to_text;
use crate::output::print_if_quiet;
use crate::report::answer::Answer;
use crate::report::facts::Fact;
use crate::report::head::counted;
use crate::report::loads::Loads;
use crate::report::moves::{self, PlanCounts};
use crate::report::verdict::Verdict;
use crate::report::{Judged, Report};
use crate::safety::{Crowding, Losses};
use crate::terminal::{BAD, STRONG};
use crate::words::grouped;

impl Report<'_> {
    pub(crate) fn print(&self, args: &ReportArgs, to_stderr: bool) -> Result<Verdict, Failure> {
        print_if_quiet(&to_text(self.removals().filter(|note| note.hint.is_some())))?;
        for line in self.drawbacks() {
            print_if_quiet(&format!("{BAD}note:{BAD:#} {line}\n"))?;
        }
        let found = Object::of(self);
        let answer = Answer::new(self.command, self.verdict, &found).doubts(self.doubts);
        let answer = Answer { notes: &self.notes, ..answer };
        answer.print(args.shape.format, to_stderr, || self.text(args.all))
    }

    /// The report as text. `all` shows all rows of the tables.
    pub(crate) fn text(&self, all: bool) -> String {
        let mut lines = self.head();
        let hints = self.hints().into_iter();
        lines.extend(hints.map(|hint| format!("{STRONG}hint:{STRONG:#} {hint}")));
        lines.extend(Some(self.outcome.clone()).filter(|outcome| !outcome.is_empty()));
        let mut parts = vec![lines.join("\n") + "\n", Fact::lines(self.facts())];
        parts.extend(breaches(self.judged));
        if let Some(plan) = self.plan.filter(|plan| !plan.is_empty()) {
            let level = self.levels().next().unwrap_or(Level::Volume);
            parts.push(moves::text(&moves::pairs(plan, self.judged.topology, level), level, all));
        }
        let domains = self.levels().map(|level| Loads::of_domains(self.judged, level));
        let loads = domains.chain([Loads::of_services(self.judged)]);
        parts.extend(loads.map(|loads| loads.text(all)));
        if parts.iter().any(|part| part.contains(['░', '▓'])) {
            parts.push("█ in the band  ░ missing  ▓ too many\n".to_owned());
        }
        parts.join("\n")
    }
}

/// For each kind of breach, the numbers before and after a plan, and a few examples.
fn breaches(judged: Judged<'_>) -> impl Iterator<Item = String> {
    judged.breaches().map(move |(kind, source)| {
        let title = match judged.before.filter(|before| before.count(kind) > 0) {
            Some(before) => {
                let (was, is) = (counted(before, kind), grouped(judged.state.count(kind)));
                format!("{STRONG}{kind}{STRONG:#}: {was} before, {is} after")
            }
            None => format!("{BAD}{kind}{BAD:#}: {}", counted(judged.state, kind)),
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
    kept: Option<&'a Kept>,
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
    pub(crate) fn of(report: &'a Report<'_>) -> Self {
        let (asked, Judged { before, state, .. }) = (report.asked, report.judged);
        // `check` alone reports on the current mapping.
        let is_new = report.command != "check";
        Self {
            digits: asked.digits(),
            rules: report.rules,
            tolerance: Some(asked.tolerance()).filter(|&tolerance| tolerance != Tolerance::ZERO),
            kept: asked.kept.as_ref(),
            drained: &asked.drain,
            held: &asked.hold,
            held_bases: report.held_bases,
            bases: asked.digits().count(),
            before: if is_new { before } else { Some(state) },
            after: is_new.then_some(state),
            spread_before: report
                .spreads
                .and_then(|it| if is_new { it.before.as_ref() } else { Some(&it.now) }),
            spread_after: report.spreads.filter(|_| is_new).map(|it| &it.now),
            plan: report.plan.map(PlanCounts::of),
            losses: report.losses,
            crowding: report.crowding,
        }
    }
}
