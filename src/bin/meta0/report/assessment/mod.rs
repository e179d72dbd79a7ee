//! The report of a review, for the commands that check or make a mapping: `check`, `bootstrap`, the
//! planning commands, and the repair in `lose`.

mod head;

use std::collections::BTreeMap;
use std::num::NonZeroU16;

use meta0::input::Naming;
use meta0::reports::{Spread, UsableSpace};
use meta0::review::{Advice, Concern, Drawback, Relevance, Review};
use meta0::{Base, CheckReport, Digits, Level, Plan, PrefixMapping, Rules, Tolerance};
use serde::Serialize;

use crate::args::{RuleArgs, RulesSource};
use crate::cluster::warnings::location_notes;
use crate::failure::advice::Wording;
use crate::live::stale::{down_meta0_note, stale_meta0_note};
use crate::notes::holds::stored_hold_hint;
use crate::notes::plan::{drawback_note, plain_note};
use crate::notes::services::SINGLE_DOMAIN;
use crate::report::cluster::{ClusterView, Details, Snapshot, Tables};
use crate::report::copies::Copies;
use crate::report::data::Data;
use crate::report::facts::Facts;
use crate::report::outage::Outage;
use crate::report::problems::Problems;
use crate::report::review::{ReviewKeys, advice_against};
use crate::report::verdict::Verdict;
use crate::report::worst::outlive_hint;
use crate::report::{Checks, PlanCounts, Report};
use crate::text::note::{About, Hint, Note};
use crate::text::selection::Detail;
use crate::text::words::{agree, first_bases, first_n, plural, quoted_option, repeated_option};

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
    /// The rules as the user gave them.
    pub(crate) rule_args: &'a RuleArgs,
    /// The column or tag with the weights.
    pub(crate) weight_source: Option<&'a str>,
    /// The proven minimum of moves.
    pub(crate) bound: Option<usize>,
    pub(crate) copies: Option<Copies>,
    /// What looks like a mistake in the input.
    pub(crate) warnings: &'a [Note],
    pub(crate) notes: Vec<Note>,
    /// The meta0 services that are out of date, and those that are down.
    pub(crate) stale_meta0: &'a [String],
    pub(crate) down_meta0: &'a [String],
    /// The problems of the input of a check: proxies that fail, and stray prefixes.
    pub(crate) input_problems: Vec<Note>,
    /// The note about a run that is under way or was interrupted.
    pub(crate) run: Option<Note>,

    /// Whether warnings have only the hints that lead to a plan which passes `--strict`.
    pub(crate) is_strict: bool,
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
            weight_source: None,
            bound: None,
            copies: None,
            warnings: &[],
            notes: Vec::new(),
            stale_meta0: &[],
            down_meta0: &[],
            input_problems: Vec::new(),
            run: None,
            is_strict: false,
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
        self.review.rules().to_rules()
    }

    fn checks(&self) -> Checks<'a> {
        self.subject.checks_since(self.before)
    }

    /// The report. With `all`, its text has all findings and tables.
    pub(crate) fn report(&self, all: bool) -> Report<'a> {
        let findings = self.findings();
        let has_but = self.caveat(&findings).is_some();
        let verdict = if has_but { self.verdict.with_but() } else { self.verdict };
        let room_line = self.room_line();
        let head = self.head(&findings).into_text()
            + self.gain_line().as_deref().unwrap_or_default()
            + room_line.as_deref().unwrap_or_default()
            + self.dip_line().as_deref().unwrap_or_default();
        let mut report = Report::new(self.command, verdict, head);
        let facts = Facts {
            review: self.review,
            checks: self.checks(),
            rule_args: self.rule_args,
            weight_source: self.weight_source,
            drained: &self.drains().matched,
            held_bases: self.held_bases(),
            copies: self.copies,
            data: &self.data(),
            space: self.subject.sized_space().filter(|_| room_line.is_none()),
        };
        report.facts = facts.all();
        let tables = if all { Tables::All } else { Tables::Short };
        report.cluster = Some(ClusterView {
            earlier: self.before.into_iter().collect(),
            latest: self.subject,
            details: Some(Details { plan: self.plan(), options: &self.review.options, tables }),
        });
        report.notes(findings).warnings(self.warnings).detail(Detail::by_option(all))
    }

    pub(crate) fn data(&self) -> Data {
        let Review { plan, topology, .. } = self.review;
        if self.command == "bootstrap" {
            return Data::of_cluster(topology);
        }
        let (mapping, _) = self.before.unwrap_or(self.subject).placement;
        Data::new(plan, (mapping, topology))
    }

    /// The room for data, if it belongs in the first lines. A check changes nothing.
    pub(crate) fn room_line(&self) -> Option<String> {
        if self.is_check() { None } else { self.subject.room_since(self.before)?.line() }
    }

    /// The line about a lack of room between the waves. With the figures of the disks, these say more.
    fn dip_line(&self) -> Option<String> {
        let (mapping, topology) =
            self.before.filter(|before| before.sized_space().is_some())?.placement;
        let lowest = self.review.plan.lowest_space(mapping, topology)?;
        let has_figures = self.data().fullest_disk.is_some_and(|disks| disks.is_exact);
        (!has_figures).then(|| format!("between the waves: {}\n", lowest.room_since(None)))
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
            digits: self.review.plan.digits(),
            rules: self.rules(),
            stated_caps: rule_args.capped_levels(),
            at_most_in: topology.at_most().collect(),
            tolerance: rule_args.merged.tolerance.filter(|&tolerance| tolerance != Tolerance::ZERO),
            kept: rule_args.loaded.as_ref(),
            drained: &rule_args.merged.drained,
            held: &rule_args.merged.held,
            held_bases: self.held_bases(),
            bases: self.review.after.num_bases(),
            before: if is_new { before } else { Some(state) },
            after: is_new.then_some(state),
            spread_before: if is_new { spread_before } else { Some(&safety.spread_after) },
            spread_after: is_new.then_some(&safety.spread_after),
            space_before: if is_new { self.before } else { Some(self.subject) }
                .and_then(Snapshot::space),
            space_after: self.subject.space().filter(|_| is_new),
            plan: self.plan().map(|plan| PlanCounts::with_bound(plan, self.bound)),
            copies: self.copies,
            data: self.data(),
            review: ReviewKeys::new(self.review),
            stale_meta0: self.stale_meta0,
            down_meta0: self.down_meta0,
        }
    }

    /// All findings except the mistakes of the input, the most important first.
    pub(crate) fn findings(&self) -> Vec<Note> {
        let mut problems = Vec::new();
        let mut warnings = Vec::new();
        let mut notes = Vec::new();
        for drawback in &self.review.drawbacks {
            match drawback.concern {
                // These are the hints of the first problem, or among the notes about the input.
                Concern::Unfinished | Concern::NewDomain | Concern::Location | Concern::Gone => {}
                Concern::Limit | Concern::Hold => problems.push(self.note_for(drawback).problem()),
                _ if drawback.is_warning => warnings.push(self.note_for(drawback)),
                _ => notes.push(self.note_for(drawback)),
            }
        }
        notes.extend(location_notes(&self.review.drawbacks, self.checks().topology));
        problems.extend(self.problem_notes());
        warnings.sort_by_key(|warning| warning.relevance);
        notes.sort_by_key(|note| note.relevance);
        // An absent site is the cause of the losses of a plan, and its hint prevents them.
        if let Some(absent) =
            notes.iter().position(|note| note.about == About::Concern(Concern::Absent))
            && self.plan().is_some()
            && !warnings.is_empty()
        {
            warnings.insert(1, notes.remove(absent));
        }

        // If the review has a drawback about the run, the loop above has added its note.
        if let Some(run) = &self.run
            && self.review.find(Concern::Running).is_none()
        {
            notes.insert(0, run.clone());
        }

        // Wrong locations can be the cause of the notes about losses and loads.
        let is_cause = |note: &Note| note.is_warning() || note.about == About::Other(SINGLE_DOMAIN);
        let (mut causes, other_notes): (Vec<_>, Vec<_>) =
            self.notes.iter().cloned().partition(is_cause);
        causes.extend(self.restrictions());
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
        let note = self.hinted_note(drawback);
        let is_dead_end = self.is_strict && drawback.is_warning && note.hints.is_empty();
        note.hints(is_dead_end.then_some("no option ends this warning"))
    }

    fn hinted_note(&self, drawback: &Drawback) -> Note {
        let Self { review, rule_args, .. } = *self;
        let helps = |advice: &&Advice| {
            !self.is_strict || !drawback.is_warning || review.is_nearer_to_approval(advice)
        };
        let note =
            drawback_note(drawback, review.advice_against(drawback).filter(helps), &self.wording());
        match drawback.concern {
            Concern::Hold => match stored_hold_hint(drawback, review, rule_args) {
                Some(hint) => plain_note(drawback).hint(hint),
                None => note,
            },
            Concern::Room => {
                let choices = review.advice.iter().filter(|advice| advice.concern == Concern::Room);
                plain_note(drawback)
                    .hints(choices.filter(helps).map(|advice| self.wording().hint(advice)))
            }
            // The note about a run names the command that finishes it.
            Concern::Running => self.run.clone().map_or(note, Note::warning),
            Concern::NoSize => {
                let option = quoted_option("--weight", &format!("{}=N", drawback.names[0]));
                note.hint(rule_args.storing_hint("--services FILE", "the sizes"))
                    .hint(format!("or give the size as an option: {option}"))
            }
            Concern::Overfill if review.topology.weight_unit().is_none() => {
                note.hint(rule_args.storing_hint("--services FILE", "the sizes of the disks"))
            }
            Concern::Refill => note.hint(
                rule_args.storing_hint(&repeated_option("--drain", &drawback.names), "the drain"),
            ),
            _ => note.hints(self.outlive_hint(drawback)),
        }
    }

    /// The hint for the main loss, if no cap prevents it. Only new services or replicas can then.
    fn outlive_hint(&self, drawback: &Drawback) -> Option<String> {
        let has_advice = self.review.advice_against(drawback).is_some();
        // Services that are absent or locked have better hints, and so have problems.
        let has_other_cause = [Concern::Absent, Concern::Evacuation, Concern::Unfinished]
            .into_iter()
            .any(|concern| self.review.find(concern).is_some());
        // `outlive` needs a mapping, which a bootstrap may not have written.
        let is_first_mapping = self.command == "bootstrap";
        if drawback.relevance != Relevance::Main
            || has_advice
            || has_other_cause
            || is_first_mapping
        {
            return None;
        }
        // A rebalance has its drains among its options.
        let emptied = if matches!(self.command, "decommission" | "replace") {
            let mut names = self.review.options.get_drain().to_vec();
            names.retain(|name| !self.rule_args.merged.drained.contains(name));
            names
        } else {
            Vec::new()
        };
        Some(outlive_hint(1, drawback.lost_level()?, &emptied))
    }

    fn wording(&self) -> Wording<'a> {
        Wording {
            cluster: self.checks().topology,
            options: &self.review.options,
            limits: self.rule_args.limits(),
        }
    }

    pub(crate) fn problems(&self) -> Problems {
        let meta0_notes = [stale_meta0_note(self.stale_meta0), down_meta0_note(self.down_meta0)];
        let meta0_notes = meta0_notes.into_iter().flatten().collect();
        let new_cap = self.review.find(Concern::NewDomain).map(Drawback::fact);
        Problems::new(self.subject, self.rules(), self.plan(), new_cap)
            .with_namespace(self.input_problems.clone(), meta0_notes)
    }

    /// The problems, with the hints for the mapping below the first one that is about it.
    fn problem_notes(&self) -> Vec<Note> {
        let causes = self.outage().map_or_default(|outage| outage.notes());
        let mut hints = self.repair_hints();
        // To fill a new domain, or to wait until it is ready: these are equal choices.
        let drain = advice_against(self.review, Concern::NewDomain);
        if let Some(drain) = drain {
            hints.insert(hints.len().min(1), self.wording().hint(drain));
        }
        self.problems().into_notes(causes, hints, 1 + usize::from(drain.is_some()))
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

    /// What repairs the mapping, the best first.
    fn repair_hints(&self) -> Vec<Hint> {
        let repair = advice_against(self.review, Concern::Unfinished);
        if let Some(outage) = self.outage() {
            return outage.hints(self.subject.check, self.warnings, repair);
        }

        // A run explains the problems, and its own hint says to wait.
        if self.is_check()
            && self.run.as_ref().is_some_and(|run| run.about == About::Concern(Concern::Running))
        {
            return Vec::new();
        }

        let mut hints = Vec::new();
        if let Some(repair) = repair {
            hints.push(self.wording().hint(repair));
        }
        if let Some(plan) = self.plan()
            && let Some(shortfall) = plan.shortfall()
            && shortfall.moves > 0
            && !plan.is_empty()
        {
            let more = agree(shortfall.moves, "more move is", "more moves are");
            hints.push(
                format!("carry out this plan, and plan again: at least {more} needed").into(),
            );
        }
        hints
    }

    /// Notes about the holds that leave work undone.
    fn restrictions(&self) -> Vec<Note> {
        let Some(shortfall) = self.plan().and_then(Plan::shortfall) else { return Vec::new() };
        let mut lines = Vec::new();
        // A repair without enough room holds services too, and has its own warning.
        let has_holds = !self.review.options.get_hold().is_empty();
        if has_holds && !shortfall.held.is_empty() {
            let services = plural(shortfall.held.len(), "held service");
            let names = first_n(3, shortfall.held.iter());
            lines.push(format!("no replica can leave or join {services} ({names})"));
        }
        // So have the bases without a quorum.
        let holds_bases = !self.rule_args.merged.held_bases.is_empty()
            || self.review.find(Concern::WithoutQuorum).is_none();
        if holds_bases && !shortfall.held_bases.is_empty() {
            let bases = plural(shortfall.held_bases.len(), "held base");
            let prefixes = first_bases(&shortfall.held_bases);
            lines.push(format!("{bases} can't change ({prefixes})"));
        }
        lines.into_iter().map(|text| Note::new("held", text)).collect()
    }

    fn drains(&self) -> Drains {
        let (mapping, cluster) = self.before.unwrap_or(self.subject).placement;
        let naming = Naming { cluster, mapping: Some(mapping) };
        let drained = &self.rule_args.merged.drained;
        let obsolete = self.review.find(Concern::Gone).map_or(&[][..], |gone| &gone.names);
        let is_obsolete = |name: &String| obsolete.binary_search(name).is_ok();
        let names = |name: &String| {
            if is_obsolete(name) { vec![name.clone()] } else { naming.expand(name) }
        };
        let (unmatched, matched) = drained.iter().flat_map(names).partition(is_obsolete);
        Drains { matched, unmatched }
    }
}

/// The drained names, by whether they match a service.
struct Drains {
    matched: Vec<String>,
    unmatched: Vec<String>,
}

#[derive(Debug, Serialize)]
struct Json<'a> {
    digits: Digits,
    /// The rules in force.
    #[serde(flatten)]
    rules: Rules,
    /// The levels whose caps are no defaults.
    stated_caps: Vec<Level>,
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
    #[serde(skip_serializing_if = "Option::is_none")]
    space_before: Option<UsableSpace>,
    #[serde(skip_serializing_if = "Option::is_none")]
    space_after: Option<UsableSpace>,
    #[serde(flatten)]
    plan: Option<PlanCounts>,
    #[serde(flatten)]
    copies: Option<Copies>,
    #[serde(flatten)]
    data: Data,
    #[serde(flatten)]
    review: ReviewKeys<'a>,
    #[serde(skip_serializing_if = "<[String]>::is_empty")]
    stale_meta0: &'a [String],
    #[serde(skip_serializing_if = "<[String]>::is_empty")]
    down_meta0: &'a [String],
}
