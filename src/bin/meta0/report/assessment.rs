//! The report of the commands that check or make a mapping: `check`, `bootstrap`, the planning
//! commands, and the repair in `lose`.

use std::collections::BTreeMap;
use std::num::NonZeroU16;

use meta0::review::{Concern, Drawback, Review};
use meta0::{
    Base, BreachKind, CheckReport, Digits, Naming, Plan, PrefixMapping, Rules, ServiceLoad, Spread,
    Tolerance,
};
use serde::Serialize;

use crate::args::{RuleArgs, RulesSource};
use crate::failure::advice::Wording;
use crate::live::stale::{down_meta0_note, stale_meta0_note};
use crate::notes::plan::drawback_note;
use crate::report::cluster::{ClusterView, Details, Snapshot};
use crate::report::copies::Copies;
use crate::report::outage::Outage;
use crate::report::review::ReviewKeys;
use crate::report::sentences::{
    ReducedBases, have, kept_data, proof_lines, rules_text, stopped_phrases, survived_losses,
    uneven_loads, weights_text,
};
use crate::report::verdict::Verdict;
use crate::report::{Checks, Fact, Medium, PlanCounts, Report};
use crate::system::terminal::STRONG;
use crate::text::note::{Note, to_text};
use crate::text::words::{agree, escaped, first_bases, first_names, grouped, if_any, plural};

/// What a command knows about a mapping, and about the plan that leads to it.
#[derive(Debug)]
pub(crate) struct Assessment<'a> {
    pub(crate) command: &'static str,
    pub(crate) verdict: Verdict,
    /// The mapping before the plan.
    pub(crate) before: Option<Snapshot<'a>>,
    /// The mapping that the report is about.
    pub(crate) subject: Snapshot<'a>,
    /// The rules as the user gave them.
    pub(crate) rule_args: &'a RuleArgs,
    /// The rules of the result, which --keep-tolerance can make stricter.
    pub(crate) rules: Rules,
    pub(crate) spread: &'a Spread,
    pub(crate) review: Option<&'a Review>,
    pub(crate) drawbacks: Vec<Drawback>,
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
    /// An assessment without a plan or notes.
    pub(crate) fn new(
        command: &'static str,
        verdict: Verdict,
        subject: Snapshot<'a>,
        rule_args: &'a RuleArgs,
        rules: Rules,
        spread: &'a Spread,
    ) -> Self {
        Self {
            command,
            verdict,
            before: None,
            subject,
            rule_args,
            rules,
            spread,
            review: None,
            drawbacks: Vec::new(),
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
    pub(crate) fn of_review(
        command: &'static str,
        review: &'a Review,
        mapping: &'a PrefixMapping,
        rule_args: &'a RuleArgs,
    ) -> Self {
        let Review { plan, safety, after, topology, options, .. } = review;
        let subject = Snapshot::new("after", &safety.check_after, (after, topology));
        let (verdict, rules) = (Verdict::for_plan(review.verdict), options.get_rules());
        Self {
            before: Some(Snapshot::new("before", &safety.check_before, (mapping, topology))),
            review: Some(review),
            drawbacks: review.drawbacks.clone(),
            bound: plan.lower_bound(),
            copies: Copies::new(plan, (mapping, topology)),
            ..Self::new(command, verdict, subject, rule_args, rules, &safety.spread_after)
        }
    }

    fn plan(&self) -> Option<&'a Plan> {
        self.review.map(|review| &review.plan)
    }

    fn held_bases(&self) -> &'a [Base] {
        self.review.map_or(&[], |review| review.options.get_hold_bases())
    }

    /// The report. With `all`, its text has all rows of the tables.
    pub(crate) fn report(&self, all: bool) -> Report<'a> {
        let mut report = Report::new(self.command, self.verdict, self.head().join("\n") + "\n");
        let hints = self.hints().into_iter();
        report.advice = hints.map(|hint| format!("{STRONG}hint:{STRONG:#} {hint}")).collect();
        report.facts = self.facts();
        report.cluster = Some(ClusterView {
            earlier: Vec::from_iter(self.before),
            latest: self.subject,
            details: Some(Details { plan: self.plan(), level: self.rules.get_level(), all }),
        });
        let mut notes = Vec::from_iter(self.unconfirmed());
        notes.extend(self.texts(is_unsafe).into_iter().map(|text| Note::new("", text)));
        report.if_quiet = to_text(&notes);
        report.warnings(self.warnings).notes(self.all_notes())
    }

    /// All notes, also those that are among the first lines of the text.
    pub(crate) fn all_notes(&self) -> Vec<Note> {
        let own = self.run.iter().chain(&self.proxies).chain(&self.notes).cloned();
        own.chain(self.notes_about(|it| !is_unsafe(it) && it != Concern::Unfinished)).collect()
    }

    /// The keys of the JSON.
    pub(crate) fn json(&self) -> impl Serialize {
        let (rule_args, Checks { before, state, .. }) = (self.rule_args, self.checks());
        let spread_before = self.review.map(|review| &review.safety.spread_before);
        let spread = Some(self.spread);
        // `check` reports on the current mapping, and the other commands on a new one.
        let is_new = self.command != "check";
        Json {
            digits: rule_args.digits(),
            rules: self.rules,
            at_most_in: self.checks().topology.at_most().collect(),
            tolerance: rule_args.tolerance.filter(|&tolerance| tolerance != Tolerance::ZERO),
            kept: rule_args.loaded.as_ref(),
            drained: &rule_args.drain,
            held: &rule_args.hold,
            held_bases: self.held_bases(),
            bases: rule_args.digits().count(),
            before: if is_new { before } else { Some(state) },
            after: is_new.then_some(state),
            spread_before: if is_new { spread_before } else { spread },
            spread_after: spread.filter(|_| is_new),
            plan: self.plan().map(|plan| PlanCounts::with_bound(plan, self.bound)),
            copies: self.copies,
            review: self.review.map(ReviewKeys::new),
            stale_meta0: self.stale_meta0,
            down_meta0: self.down_meta0,
        }
    }

    fn checks(&self) -> Checks<'a> {
        self.subject.checks_since(self.before)
    }

    /// The first lines of the report.
    fn head(&self) -> Vec<String> {
        let (verdict, plan, state) = (self.verdict, self.plan(), self.checks().state);
        let mut lines =
            if state.is_clean() && self.meta0_notes().next().is_none() && self.proxies.is_empty() {
                vec!["every base is valid, every load is in its band".to_owned()]
            } else {
                self.problems()
            };
        let prefix = match plan {
            None => String::new(),
            Some(plan) if !plan.is_empty() => format!("after {plan}, "),
            Some(plan) if plan.shortfall().is_some_and(|left| left.moves() > 0) => {
                "the limits allow no change: ".to_owned()
            }
            Some(plan)
                if !state.is_clean()
                    && (plan.shortfall().is_some() || !self.held_bases().is_empty()) =>
            {
                "no change is possible: ".to_owned()
            }
            Some(_) if !state.is_clean() => "the services have no replica to move: ".to_owned(),
            Some(_) => "no change is needed: ".to_owned(),
        };
        lines[0].insert_str(0, &prefix);
        let risks = self.texts(|it| matches!(it, Concern::VitalHost | Concern::VitalSite));
        lines[0] += &if_any(risks.len(), |_| format!(", but {}", risks.join(", and ")));
        let mut worst = self.texts(|it| it.is_grave() || it == Concern::Removals);
        if let Some(removals) = worst.last_mut().filter(|_| self.unconfirmed().is_some()) {
            *removals += ", and --replicas is not given";
        }
        let crowding = self.texts(|it| it == Concern::Crowding);
        if worst.is_empty() && state.is_clean() { &mut worst } else { &mut lines }.extend(crowding);
        let is_but = state.is_clean() && !self.texts(is_unsafe).is_empty();
        if !is_but {
            // Bases that have stopped are worse than those that can.
            worst.insert(if state.without_quorum() > 0 { 0 } else { worst.len() }, lines.remove(0));
        }
        lines.insert(0, format!("{verdict}{} {}", if is_but { "" } else { ":" }, worst.join("; ")));
        let (unmatched, _) = self.drains();
        lines[0] += &if_any(unmatched.len(), |_| {
            format!("; the drain of {} matches no service", first_names(&unmatched))
        });
        lines.splice(1..1, self.run.iter().map(|note| escaped(&note.text)));
        lines.extend(self.texts(|it| it == Concern::LastCopies));
        lines.extend(plan.into_iter().flat_map(|plan| proof_lines(plan, self.bound)));
        lines
    }

    /// The drained names that match no service, and the others.
    fn drains(&self) -> (Vec<&String>, Vec<&String>) {
        let (mapping, cluster) = self.before.unwrap_or(self.subject).placement;
        let obsolete = self.rule_args.obsolete(Naming { cluster, mapping: Some(mapping) });
        self.rule_args.drain.iter().partition(|name| obsolete.contains(name))
    }

    /// The note about removals, if they may come from a forgotten option.
    fn unconfirmed(&self) -> Option<Note> {
        self.notes_about(|it| it == Concern::Removals).pop().filter(|note| note.hint.is_some())
    }

    fn texts(&self, is_wanted: fn(Concern) -> bool) -> Vec<String> {
        self.drawbacks.iter().filter(|it| is_wanted(it.concern)).map(ToString::to_string).collect()
    }

    /// Some drawbacks, each with its hint.
    fn notes_about(&self, is_wanted: impl Fn(Concern) -> bool) -> Vec<Note> {
        let wording =
            Wording { cluster: self.checks().topology, rules: self.rules, max_loads: &[] };
        let advice = self.review.map_or(&[][..], |review| &review.advice);
        let wanted = self.drawbacks.iter().filter(|it| is_wanted(it.concern));
        wanted.map(|it| drawback_note(it, advice, wording)).collect()
    }

    fn meta0_notes(&self) -> impl Iterator<Item = Note> {
        stale_meta0_note(self.stale_meta0).into_iter().chain(down_meta0_note(self.down_meta0))
    }

    /// Commands and options that would help.
    pub(crate) fn hints(&self) -> Vec<String> {
        let notes = self.run.iter().chain(&self.proxies);
        let mut hints: Vec<_> = notes.filter_map(|it| it.hint.as_deref().map(escaped)).collect();
        hints.extend(self.meta0_notes().filter_map(|note| note.hint));
        hints.extend(self.outage().map(|outage| outage.hint(self.checks().state, self.warnings)));
        let urgent = self.drawbacks.iter().filter(|it| is_urgent(it.concern));
        for (Drawback { concern, obstacle, .. }, note) in urgent.zip(self.notes_about(is_urgent)) {
            let none = if *concern == Concern::Crowding {
                "--spread can't prevent"
            } else {
                "no --at-most prevents"
            };
            hints.extend(obstacle.iter().map(|obstacle| format!("{none} this: {obstacle}")));
            hints.extend(note.hint.as_deref().map(escaped));
        }
        hints.dedup();
        hints
    }

    /// The problems of a mapping, at least one line: bases without a quorum or with too few
    /// replicas, other invalid bases, and loads.
    pub(crate) fn problems(&self) -> Vec<String> {
        let state = self.checks().state;
        let stopped = stopped_phrases(state);
        let has_quorum = stopped.is_empty();
        let reduced = ReducedBases::new(self.subject.placement, self.rules.replicas(), state);
        let running: Vec<_> = stopped.into_iter().chain(reduced.phrases()).collect();
        let loads = state.unsatisfiable().map_or_else(
            || uneven_loads(state),
            |proof| {
                let meanwhile = if self.review.is_some() { " while services are away" } else { "" };
                Some(format!("the rules can't be satisfied{meanwhile}: {proof}"))
            },
        );
        let groups = [running, self.invalid(state), loads.into_iter().collect()];
        let lines = groups.iter().filter(|group| !group.is_empty()).map(|group| group.join(", "));
        let mut lines: Vec<_> = lines.collect();
        // Bases without a quorum are worse than a meta0 service that is down.
        let place = usize::from(!has_quorum && self.stale_meta0.is_empty());
        lines.splice(place..place, self.meta0_notes().map(|note| escaped(&note.text)));
        lines.splice(0..0, self.proxies.iter().map(|note| escaped(&note.text)));
        if lines.is_empty() {
            lines.push(plural(state.breaches(), "problem"));
        }
        if has_quorum {
            let rest = if state.is_valid() { "is valid" } else { "has a quorum" };
            lines[0] += &["; every base ", rest].concat();
        }
        if let Some(outage) = self.outage() {
            lines[0].insert_str(0, &format!("{outage}: "));
        }
        lines
    }

    /// The services that are down or missing from the list. Only `check` names them: the other
    /// commands report on a new mapping.
    fn outage(&self) -> Option<Outage> {
        (self.command == "check").then(|| Outage::new(self.checks())).flatten()
    }

    /// The problems of bases that have enough replicas.
    fn invalid(&self, state: &CheckReport) -> Vec<String> {
        let (level, lost) = (self.rules.get_level(), self.rules.get_degradation());
        let lost = plural(lost, level);
        let kinds = [
            (BreachKind::Excess, "too many replicas".to_owned()),
            (BreachKind::Duplicate, "a service twice".to_owned()),
            (BreachKind::TooClose, "replicas too close together".to_owned()),
            (BreachKind::Crowded, "too many replicas in one domain".to_owned()),
            (BreachKind::Degradation, format!("no quorum after some loss of {lost}")),
        ];
        let kinds = kinds.into_iter().filter(|(kind, _)| state.count(*kind) > 0);
        let mut phrases: Vec<_> =
            kinds.map(|(kind, what)| format!("{} {what}", have(state.count(kind)))).collect();
        // Replicas on services that are down are counted as missing.
        let is_emptied = |load: &&ServiceLoad| load.is_up() && !load.is_available();
        let emptied: u64 = state.loads().iter().filter(is_emptied).map(ServiceLoad::load).sum();
        if emptied > 0 {
            let are = agree(emptied, "replica is", "replicas are");
            phrases.push(are + " on services that are up, but unavailable");
        }
        phrases
    }

    fn facts(&self) -> Vec<Fact> {
        let (rule_args, Checks { topology, before, state }) = (self.rule_args, self.checks());
        let survived = |state| survived_losses(state, topology);
        let data = kept_data(self.spread, state, topology);
        let safety = self.review.map(|review| &review.safety);
        let data_before = safety.map(|it| kept_data(&it.spread_before, &it.check_before, topology));
        let copies = self.copies.filter(Copies::are_any);
        let facts = [
            ("cluster", self.cluster()),
            ("mapping", self.mapping()),
            ("rules", rules_text(self.rules, topology, rule_args.tolerance())),
            ("file", rule_args.loaded.as_ref().map(ToString::to_string).unwrap_or_default()),
            ("drained", first_names(self.drains().1)),
            ("held", self.held()),
            ("weights", weights_text(topology, rule_args).unwrap_or_default()),
            ("survives", survived(state)),
            ("  before", before.map(survived).unwrap_or_default()),
            ("data", data.clone()),
            ("  before", data_before.filter(|it| *it != data).unwrap_or_default()),
            ("spread", self.crowded().unwrap_or_default()),
            ("traffic", copies.map(|it| it.to_string()).unwrap_or_default()),
        ];
        let facts = facts.into_iter().filter(|(_, text)| !text.is_empty());
        let facts = facts.map(|(title, text)| match title {
            // The readers of a page can't open the rules file.
            "file" => Fact::new(title, text).only(Medium::Text),
            _ => Fact::new(title, text),
        });
        let notes = [self.notes.clone(), self.notes_about(|it| !is_urgent(it))].concat();
        facts.chain(Fact::from_notes(&notes)).collect()
    }

    fn cluster(&self) -> String {
        let topology = self.checks().topology;
        let services = topology.services().len();
        let count = plural(services, "service");
        match services - topology.available() {
            0 => count,
            down => format!("{count}, {} unavailable", grouped(down)),
        }
    }

    fn mapping(&self) -> String {
        let digits = self.rule_args.digits();
        let bases = plural(digits.count(), "base");
        format!("{bases} ({})", plural(digits.get(), "digit"))
    }

    /// The number of crowded bases. `None` if the rules can't be satisfied, since crowding is not
    /// defined then.
    fn crowded(&self) -> Option<String> {
        let now =
            self.checks().state.unsatisfiable().is_none().then_some(self.spread.crowded().len())?;
        let mut text = match now {
            0 => "no base is crowded".to_owned(),
            bases => agree(bases, "base is crowded", "bases are crowded"),
        };
        let safety = self.review.map(|review| &review.safety);
        let worse = safety.map_or(0, |it| it.crowded);
        text += &if_any(worse, |bases| format!(" ({} of them by this plan)", grouped(bases)));
        let before = safety.filter(|it| it.check_before.unsatisfiable().is_none());
        let before = before.map(|it| it.spread_before.crowded().len());
        text.extend(before.filter(|&it| it != now).map(|it| format!(", {} before", grouped(it))));
        let is_free = self.held().is_empty() && self.checks().topology.put_locked().count() == 0;
        if now > 0 && is_free && !self.rules.is_spread() {
            text += "; a rebalance with --spread repairs this";
        }
        Some(text)
    }

    /// The held services, as the user named them, and the held bases.
    fn held(&self) -> String {
        let bases = if_any(self.held_bases().len(), |count| {
            format!("{}: {}", plural(count, "base"), first_bases(self.held_bases()))
        });
        let mut held = vec![first_names(&self.rule_args.hold), bases];
        held.retain(|names| !names.is_empty());
        held.join("; ")
    }
}

/// Whether a drawback turns `OK` into `OK, BUT`.
const fn is_unsafe(concern: Concern) -> bool {
    matches!(
        concern,
        Concern::DataLoss | Concern::QuorumLoss | Concern::Waiting | Concern::Crowding
    )
}

/// Whether a drawback and its hint are in the head of the text, and not among its notes.
fn is_urgent(concern: Concern) -> bool {
    use Concern::{Limit, Missing, Unfinished, Waves, WithoutQuorum};
    concern <= Unfinished && !matches!(concern, WithoutQuorum | Missing | Waves | Limit)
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
    review: Option<ReviewKeys<'a>>,
    #[serde(skip_serializing_if = "<[String]>::is_empty")]
    stale_meta0: &'a [String],
    #[serde(skip_serializing_if = "<[String]>::is_empty")]
    down_meta0: &'a [String],
}
