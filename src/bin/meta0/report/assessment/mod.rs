//! The report of a review, for the commands that check or make a mapping: `check`, `bootstrap`, the
//! planning commands, and the repair in `lose`.

use std::collections::BTreeMap;
use std::num::NonZeroU16;

use meta0::parts::Naming;
use meta0::reports::Spread;
use meta0::review::{self, Concern, Drawback, Review};
use meta0::{Base, CheckReport, Digits, Plan, PrefixMapping, Rules, Tolerance};
use serde::Serialize;

use crate::args::{RuleArgs, RulesSource};
use crate::failure::advice::Wording;
use crate::live::stale::{down_meta0_note, stale_meta0_note};
use crate::notes::plan::drawback_note;
use crate::report::cluster::{ClusterView, Details, Snapshot};
use crate::report::copies::Copies;
use crate::report::facts::Facts;
use crate::report::outage::Outage;
use crate::report::problems::Problems;
use crate::report::review::{ReviewKeys, advice_against};
use crate::report::sentences::proof_text;
use crate::report::verdict::Verdict;
use crate::report::{Checks, PlanCounts, Report, fitting};
use crate::text::note::{Hint, Note};
use crate::text::words::{agree, escaped, first_bases, first_n, plural};

const CLEAN: &str = "every base is valid, every load is in its band";

/// What a command knows about a mapping, and about the plan that leads to it.
#[derive(Debug)]
pub(crate) struct Assessment<'a> {
    pub(crate) command: &'static str,
    pub(crate) verdict: Verdict,
    pub(crate) review: &'a Review,
    /// The mapping before the plan. `None` for a check and a bootstrap, whose reports have no plan.
    pub(crate) before: Option<Snapshot<'a>>,
    /// The mapping that the report is about.
    pub(crate) subject: Snapshot<'a>,
    /// The rules as the user gave them. With --keep-tolerance, those of the review are stricter.
    pub(crate) rule_args: &'a RuleArgs,
    /// The proven minimum of moves.
    pub(crate) bound: Option<usize>,
    pub(crate) copies: Option<Copies>,
    /// What looks like a mistake in the input.
    pub(crate) warnings: &'a [Note],
    pub(crate) notes: Vec<Note>,
    /// The meta0 services that are out of date, and those that are down.
    pub(crate) stale_meta0: &'a [String],
    pub(crate) down_meta0: &'a [String],
    /// The notes about proxies that fail, and about a run that is under way or was interrupted.
    pub(crate) proxies: Vec<Note>,
    pub(crate) run: Option<Note>,
}

impl<'a> Assessment<'a> {
    /// The assessment of a mapping, without a plan or notes.
    pub(crate) fn of_mapping(
        command: &'static str,
        review: &'a Review,
        subject: Snapshot<'a>,
        rule_args: &'a RuleArgs,
    ) -> Self {
        Self {
            command,
            verdict: Verdict::for_plan(review.verdict),
            review,
            before: None,
            subject,
            rule_args,
            bound: None,
            copies: None,
            warnings: &[],
            notes: Vec::new(),
            stale_meta0: &[],
            down_meta0: &[],
            proxies: Vec::new(),
            run: None,
        }
    }

    /// The assessment of a plan for `mapping`.
    pub(crate) fn of_plan(
        command: &'static str,
        review: &'a Review,
        mapping: &'a PrefixMapping,
        rule_args: &'a RuleArgs,
    ) -> Self {
        let Review { plan, safety, after, topology, .. } = review;
        let subject = Snapshot::new("after", &safety.check_after, (after, topology));
        Self {
            before: Some(Snapshot::new("before", &safety.check_before, (mapping, topology))),
            bound: plan.lower_bound(),
            copies: Copies::new(plan, (mapping, topology)),
            ..Self::of_mapping(command, review, subject, rule_args)
        }
    }

    fn plan(&self) -> Option<&'a Plan> {
        if self.before.is_some() { Some(&self.review.plan) } else { None }
    }

    fn is_check(&self) -> bool {
        self.command == "check"
    }

    fn held_bases(&self) -> &'a [Base] {
        if self.plan().is_some() { self.review.options.get_hold_bases() } else { &[] }
    }

    fn rules(&self) -> Rules {
        self.review.options.get_rules()
    }

    fn checks(&self) -> Checks<'a> {
        self.subject.checks_since(self.before)
    }

    /// The report. With `all`, its text has all tables.
    pub(crate) fn report(&self, all: bool) -> Report<'a> {
        let findings = self.findings();
        let mut report = Report::new(self.command, self.verdict, self.head(&findings).into_text());
        let facts = Facts {
            review: self.review,
            checks: self.checks(),
            rule_args: self.rule_args,
            drained: &self.drains().matched,
            held_bases: self.held_bases(),
            copies: self.copies,
        };
        report.facts = facts.all();
        report.cluster = Some(ClusterView {
            earlier: self.before.into_iter().collect(),
            latest: self.subject,
            details: Some(Details { plan: self.plan(), level: self.rules().get_level(), all }),
        });
        report.notes(findings).warnings(self.warnings)
    }

    /// The keys of the JSON.
    pub(crate) fn json(&self) -> impl Serialize {
        let rule_args = self.rule_args;
        let Checks { before, state, topology } = self.checks();
        let safety = &self.review.safety;
        // `check` reports on the current mapping, so its result goes under `before`. The other
        // commands report on a new mapping.
        let is_new = !self.is_check();
        let spread_before = if before.is_some() { Some(&safety.spread_before) } else { None };
        Json {
            digits: rule_args.digits(),
            rules: self.rules(),
            at_most_in: topology.at_most().collect(),
            tolerance: rule_args.tolerance.filter(|&tolerance| tolerance != Tolerance::ZERO),
            kept: rule_args.loaded.as_ref(),
            drained: &rule_args.drain,
            held: &rule_args.hold,
            held_bases: self.held_bases(),
            bases: rule_args.digits().count(),
            before: if is_new { before } else { Some(state) },
            after: is_new.then_some(state),
            spread_before: if is_new { spread_before } else { Some(&safety.spread_after) },
            spread_after: is_new.then_some(&safety.spread_after),
            plan: self.plan().map(|plan| PlanCounts::with_bound(plan, self.bound)),
            copies: self.copies,
            review: ReviewKeys::new(self.review),
            stale_meta0: self.stale_meta0,
            down_meta0: self.down_meta0,
        }
    }

    /// The first lines: the verdict with the fact that matters most, and the plan with its proof.
    fn head(&self, findings: &[Note]) -> Head {
        let verdict = self.verdict;
        if let Some(worst) = findings.first()
            && worst.is_warning()
            && self.is_headline(worst)
        {
            // `OK, BUT` and the warning form one sentence.
            let colon = if self.review.verdict == review::Verdict::OkBut { "" } else { ":" };
            let warning = escaped(&fitting(worst.sentence(), &worst.text));
            return Head {
                headline: format!("{verdict}{colon} {warning}"),
                detail: self.plan_line(),
            };
        }
        if verdict.word == Verdict::OK.word
            && let Some(caveat) = self.caveat()
        {
            let headline = format!("{verdict}: every base is valid, but {caveat}");
            return Head { headline, detail: self.plan_line() };
        }
        match self.plan() {
            Some(plan) => self.plan_head(plan),
            None => self.mapping_head(),
        }
    }

    /// Whether a warning matters more than the problems that a plan leaves.
    fn is_headline(&self, warning: &Note) -> bool {
        if self.review.verdict == review::Verdict::OkBut {
            return true;
        }
        let mut concerns = self.review.drawbacks.iter().map(|drawback| drawback.concern);
        concerns.any(|concern| concern.is_grave() && concern.name() == warning.about)
    }

    /// What the reader of a plain `OK` wouldn't expect.
    fn caveat(&self) -> Option<String> {
        if let Some(misread) = self.warnings.iter().find(|note| note.about == "location") {
            return Some(misread.text.clone());
        }
        let unmatched = self.drains().unmatched;
        if !unmatched.is_empty() {
            let names = first_n(2, unmatched.iter());
            return Some(format!("the drain of {names} matches no service"));
        }
        let concerns = [Concern::LargerLoss, Concern::VitalHost, Concern::VitalSite];
        let drawback = concerns.into_iter().find_map(|concern| self.review.find(concern))?;
        Some(drawback.to_string())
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
        let detail = problems.reassurance().map(str::to_owned);
        Head { headline: format!("{}: {text}", self.verdict), detail }
    }

    /// The head of a report with a plan: the state of the mapping after the plan, and the proof.
    fn plan_head(&self, plan: &Plan) -> Head {
        let verdict = self.verdict;
        let problems = self.problems();
        let state = problems.worst().unwrap_or(CLEAN);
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
            return "no change is needed";
        }
        match plan.shortfall() {
            Some(shortfall) if shortfall.moves() > 0 => "the limits allow no change",
            None if self.held_bases().is_empty() => "the services have no replica to move",
            _ => "no change is possible",
        }
    }

    /// All findings except the mistakes of the input, the most important first.
    pub(crate) fn findings(&self) -> Vec<Note> {
        let mut problems = Vec::new();
        let mut warnings = Vec::new();
        let mut notes = Vec::new();
        for drawback in &self.review.drawbacks {
            match drawback.concern {
                // These are the hints of the first problem.
                Concern::Unfinished | Concern::OtherRules => {}
                Concern::Limit => problems.push(self.note_for(drawback).problem()),
                // Whoever has chosen a degradation knows about it.
                Concern::Degradation if self.rule_args.degradation.is_some() => {}
                _ if drawback.is_warning => warnings.push(self.note_for(drawback)),
                _ => notes.push(self.note_for(drawback)),
            }
        }
        problems.extend(self.problem_notes());

        // If the review has a drawback about the run, the loop above has added its note.
        if let Some(run) = &self.run
            && self.review.find(Concern::Running).is_none()
        {
            notes.insert(0, run.clone());
        }

        // Wrong locations can be the cause of the notes about losses and loads.
        let is_cause = |note: &Note| note.is_warning() || note.about == "location";
        let (causes, other_notes): (Vec<_>, Vec<_>) =
            self.notes.iter().cloned().partition(is_cause);
        if self.puts_warnings_first(&warnings) {
            [warnings, problems, causes, notes, other_notes].concat()
        } else {
            [problems, warnings, causes, notes, other_notes].concat()
        }
    }

    /// Whether the warnings come before the problems.
    fn puts_warnings_first(&self, warnings: &[Note]) -> bool {
        // Bases that have stopped are worse than those that can, but lost data is the worst.
        let loses_data =
            self.review.drawbacks.iter().any(|drawback| drawback.concern < Concern::DataLoss);
        let has_stopped_bases = self.subject.check.without_quorum() > 0;
        if has_stopped_bases && !loses_data {
            return false;
        }
        warnings.first().is_some_and(|worst| self.is_headline(worst))
    }

    fn note_for(&self, drawback: &Drawback) -> Note {
        match &self.run {
            // The note about a run names the command that finishes it.
            Some(run) if drawback.concern == Concern::Running => run.clone().warning(),
            _ => drawback_note(drawback, &self.review.advice, self.wording()),
        }
    }

    fn wording(&self) -> Wording<'a> {
        Wording { cluster: self.checks().topology, options: &self.review.options, max_loads: &[] }
    }

    pub(crate) fn problems(&self) -> Problems {
        let meta0_notes = [stale_meta0_note(self.stale_meta0), down_meta0_note(self.down_meta0)];
        let meta0_notes = meta0_notes.into_iter().flatten().collect();
        Problems::new(self.subject, self.rules(), self.plan())
            .with_namespace(self.proxies.clone(), meta0_notes)
    }

    /// The problems, with the hints for the mapping below the first one that is about it.
    fn problem_notes(&self) -> Vec<Note> {
        let causes = self.outage().map(|outage| outage.sentences()).unwrap_or_default();
        self.problems().into_notes(causes, self.repair_hints())
    }

    /// The services that are down or missing from the list. Only `check` names them: the other
    /// commands report on a new mapping.
    pub(super) fn outage(&self) -> Option<Outage> {
        if self.is_check() { Outage::new(self.checks()) } else { None }
    }

    /// The lines for monitors: the problems, with the services that are down before the first one.
    pub(crate) fn monitor_lines(&self) -> Vec<String> {
        let mut lines = self.problems().lines();
        if let Some(outage) = self.outage() {
            lines[0].insert_str(0, &format!("{outage}: "));
        }
        lines
    }

    /// What repairs the mapping, or why the plan doesn't.
    fn repair_hints(&self) -> Vec<Hint> {
        let repair = advice_against(self.review, Concern::Unfinished);
        if let Some(outage) = self.outage() {
            return outage.hints(self.subject.check, self.warnings, repair);
        }

        let mut hints = self.other_rules_hints();
        if let Some(repair) = repair {
            hints.push(self.wording().hint(repair));
        }
        hints.extend(self.restrictions().into_iter().map(Hint::from));
        hints
    }

    /// The hints for a mapping that fails the check, but passes it with other rules.
    fn other_rules_hints(&self) -> Vec<Hint> {
        let Some(advice) = advice_against(self.review, Concern::OtherRules) else {
            return Vec::new();
        };
        let mut hint = self.wording().hint(advice);
        if let Some(drawback) = &advice.drawback {
            hint.text = format!("{drawback}: {}", hint.text);
        }
        if self.plan().is_some() {
            return vec![hint];
        }

        let store_rules = if self.rule_args.loaded.is_some() {
            "if these are your rules, store them in the rules file with `meta0 rules`"
        } else {
            "every command needs the rules of the bootstrap: `meta0 rules` stores them for \
             --rules FILE"
        };
        vec![hint, store_rules.into()]
    }

    /// The limits and holds that leave work undone.
    fn restrictions(&self) -> Vec<String> {
        let Some(plan) = self.plan() else { return Vec::new() };
        let Some(shortfall) = plan.shortfall() else { return Vec::new() };
        let mut lines = Vec::new();
        if shortfall.moves() > 0 && !plan.is_empty() {
            let more = agree(shortfall.moves(), "more move is", "more moves are");
            lines.push(format!("carry out this plan, and plan again: at least {more} needed"));
        }
        if !shortfall.held().is_empty() {
            let services = plural(shortfall.held().len(), "held or put-locked service");
            let names = first_n(3, shortfall.held().iter());
            lines.push(format!("no replica can leave or join {services} ({names})"));
        }
        if !shortfall.held_bases().is_empty() {
            let bases = plural(shortfall.held_bases().len(), "held base");
            let prefixes = first_bases(shortfall.held_bases());
            lines.push(format!("{bases} can't change ({prefixes})"));
        }
        lines
    }

    fn drains(&self) -> Drains<'a> {
        let (mapping, cluster) = self.before.unwrap_or(self.subject).placement;
        let obsolete = self.rule_args.obsolete(Naming { cluster, mapping: Some(mapping) });
        let drained = self.rule_args.drain.iter();
        let (unmatched, matched) = drained.partition(|name| obsolete.contains(name));
        Drains { matched, unmatched }
    }
}

/// The first lines of a report.
struct Head {
    /// The verdict, with the fact that matters most.
    headline: String,
    detail: Option<String>,
}

impl Head {
    fn into_text(self) -> String {
        match self.detail {
            Some(detail) => format!("{}\n{detail}\n", self.headline),
            None => self.headline + "\n",
        }
    }
}

/// The drained names, by whether they match a service.
struct Drains<'a> {
    matched: Vec<&'a String>,
    unmatched: Vec<&'a String>,
}

#[derive(Debug, Serialize)]
struct Json<'a> {
    digits: Digits,
    #[serde(flatten)]
    rules: Rules,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    at_most_in: BTreeMap<&'a str, NonZeroU16>,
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
    #[serde(flatten)]
    copies: Option<Copies>,
    #[serde(flatten)]
    review: ReviewKeys<'a>,
    #[serde(skip_serializing_if = "<[String]>::is_empty")]
    stale_meta0: &'a [String],
    #[serde(skip_serializing_if = "<[String]>::is_empty")]
    down_meta0: &'a [String],
}
