//! The first lines of an assessment: the verdict with the fact that matters most, and the plan.

use meta0::Plan;
use meta0::questions::Harm;
use meta0::reports::BreachKind;
use meta0::review::{self, Concern, Drawback, Relevance, WorstLoss};

use super::Assessment;
use crate::notes::plan::first_line_text;
use crate::report::sentences::{has_replicas_down, proof_text, worst_harm};
use crate::text::note::{About, Note};
use crate::text::words::{escaped, first_n, fitting, plural};

const CLEAN: &str = "every base is valid, every load is in its band";

/// The first lines of a report.
pub(super) struct Head {
    /// The verdict, with the fact that matters most.
    headline: String,
    detail: Option<String>,
}

impl Head {
    pub(super) fn into_text(self) -> String {
        match self.detail {
            Some(detail) => format!("{}\n{detail}\n", self.headline),
            None => self.headline + "\n",
        }
    }
}

impl Assessment<'_> {
    /// The first lines: the verdict with the fact that matters most, and the plan with its proof.
    pub(super) fn head(&self, findings: &[Note]) -> Head {
        let verdict = self.verdict;
        if let Some(caveat) = self.caveat(findings) {
            let headline = format!("{} {caveat}", verdict.with_but());
            return Head { headline, detail: self.plan_line().or_else(|| Some(CLEAN.to_owned())) };
        }
        let warning = findings.first().filter(|worst| worst.is_warning());
        if let Some(worst) = warning.or(self.warnings.first())
            && self.is_headline(worst)
        {
            // `OK, BUT` and the warning form one sentence.
            let colon = if self.review.verdict == review::Verdict::OkBut { "" } else { ":" };
            let warning = escaped(&first_line_text(worst));
            return Head {
                headline: format!("{verdict}{colon} {warning}"),
                detail: self.plan_line(),
            };
        }
        match self.plan() {
            Some(plan) => self.plan_head(plan),
            None => self.mapping_head(),
        }
    }

    /// The line about the loss that a plan makes harmless. It is the reason for the moves of a repair.
    pub(super) fn gain_line(&self) -> Option<String> {
        let WorstLoss { level, harm, before, .. } = self.review.safety.prevented.as_ref()?;
        let verb = if *harm == Harm::Dead { "destroy" } else { "stop" };
        let harm_in = |count: u32| format!("{verb} {}", plural(count, "base"));

        // The review counts the services that are down as up.
        let start = self.before.filter(|start| has_replicas_down(start.check));
        let now = start.map_or(*before, |start| worst_harm(start.placement, *level, *harm));
        let risk = match now {
            0 => format!("could {} before the outage", harm_in(*before)),
            _ => format!("can {} now", harm_in(now)),
        };
        let condition =
            if has_replicas_down(self.subject.check) { ", once all services are up" } else { "" };
        Some(format!(
            "safer: the loss of one {level} {risk}, and none after this plan{condition}\n"
        ))
    }

    /// Whether a warning matters more than the problems that a plan leaves.
    pub(super) fn is_headline(&self, warning: &Note) -> bool {
        // A check can also fail for its namespace, which the review doesn't know.
        if self.review.verdict == review::Verdict::OkBut && self.verdict.is_ok() {
            return true;
        }
        let concern = match warning.about {
            About::Concern(concern) => concern,
            About::Breach(BreachKind::Dead) => Concern::EmptyStart,
            _ => return false,
        };
        concern.is_grave() && self.review.find(concern).is_some()
    }

    /// What turns a plain `OK` into `OK, BUT`, although it is no warning.
    pub(super) fn caveat(&self, findings: &[Note]) -> Option<String> {
        if !self.verdict.is_plain_ok() {
            return None;
        }
        let loose_cap =
            self.review.find(Concern::LooseCap).filter(|note| note.relevance == Relevance::Main);
        if let Some(loss) = loose_cap.filter(|loss| loss.destroys_bases()) {
            return Some(escaped(loss.fact()));
        }
        // A mistake in the input takes the first line, since it may be the cause of the rest.
        if !self.warnings.is_empty() || findings.iter().any(Note::is_warning) {
            return None;
        }
        let unmatched = self.drains().unmatched;
        if !unmatched.is_empty() {
            let names = first_n(2, unmatched.iter());
            return Some(format!("the drain of {names} matches no service"));
        }
        Some(escaped(loose_cap?.fact()))
    }

    /// The head of a report without a plan: the worst problem, after its cause if both fit.
    fn mapping_head(&self) -> Head {
        let problems = self.problems();
        let state = problems.worst().unwrap_or(CLEAN);
        let text = match self.outage() {
            Some(outage) if problems.is_worst_about_mapping() => {
                fitting(format!("{outage}: {state}"), state)
            }
            _ => state.to_owned(),
        };
        let data_at_risk = self.review.find(Concern::DataAtRisk);
        let detail = match (problems.reassurance(), data_at_risk) {
            (Some(reassurance), Some(risk)) => Some(format!("{reassurance}, but {risk}")),
            (reassurance, _) => reassurance.map(str::to_owned),
        };
        Head { headline: format!("{}: {text}", self.verdict), detail }
    }

    /// The head of a report with a plan: the state of the mapping after the plan, and the proof.
    fn plan_head(&self, plan: &Plan) -> Head {
        let verdict = self.verdict;
        let problems = self.problems();
        let postponed = self.review.find(Concern::Unfinished).map(Drawback::fact);
        let state = problems.worst().or(postponed).unwrap_or(CLEAN);
        let proof = proof_text(plan, self.bound);
        if plan.is_empty() {
            let reason = self.why_empty(plan);
            let text = fitting(format!("{reason}: {state}"), reason);
            return Head { headline: format!("{verdict}: {text}"), detail: proof };
        }

        // If the size of the plan doesn't fit into the first line, it moves to the second.
        let without_size = format!("after this plan, {state}");
        let text = fitting(format!("after {plan}, {state}"), &without_size);
        let detail = if text == without_size { self.plan_line() } else { proof };
        Head { headline: format!("{verdict}: {text}"), detail }
    }

    /// The size of the plan, and what is proven about it.
    pub(crate) fn plan_line(&self) -> Option<String> {
        let plan = self.plan()?;
        let size = if plan.is_empty() { self.why_empty(plan).to_owned() } else { plan.to_string() };
        match proof_text(plan, self.bound) {
            Some(proof) => Some(format!("{size}; {proof}")),
            None => Some(size),
        }
    }

    fn why_empty(&self, plan: &Plan) -> &'static str {
        if self.subject.check.is_clean() {
            let is_postponed = plan.shortfall().is_some();
            return if is_postponed { "no change is needed now" } else { "no change is needed" };
        }
        match plan.shortfall() {
            Some(shortfall) if shortfall.moves > 0 => "the limits allow no change",
            None if self.held_bases().is_empty() => "the services have no replica to move",
            _ => "no change is possible",
        }
    }
}
