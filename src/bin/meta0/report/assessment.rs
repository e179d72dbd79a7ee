//! The report of the commands that check or make a mapping: `check`, `bootstrap`, the planning
//! commands, and the repair in `lose`.

use std::collections::BTreeMap;
use std::num::NonZeroU16;

use meta0::{
    Base, BreachKind, CheckReport, Digits, Level, MinDist, Naming, Plan, Rules, ServiceLoad,
    Shares, Spread, Tolerance,
};
use serde::Serialize;

use crate::args::{RuleArgs, RulesSource};
use crate::cluster::topology::has_level;
use crate::live::stale::{down_meta0_note, stale_meta0_note};
use crate::report::cluster::{ClusterView, Details, Snapshot};
use crate::report::copies::Copies;
use crate::report::outage::Outage;
use crate::report::sentences::{
    ReducedBases, have, kept_data, proof_lines, rules_text, stopped_phrases, survived_losses,
    uneven_loads, weights_text,
};
use crate::report::verdict::Verdict;
use crate::report::{Checks, Fact, Medium, PlanCounts, Report};
use crate::safety::{Crowding, Losses, Spreads};
use crate::system::terminal::STRONG;
use crate::text::note::{LAST_COPIES, Note, REMOVALS, VITAL_SITE, to_text};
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
    /// The held bases, in ascending order.
    pub(crate) held_bases: &'a [Base],
    pub(crate) reduced: ReducedBases,
    pub(crate) plan: Option<&'a Plan>,
    /// The proven minimum of moves.
    pub(crate) bound: Option<usize>,
    pub(crate) copies: Option<Copies>,
    pub(crate) losses: Option<&'a Losses>,
    pub(crate) crowding: Option<&'a Crowding>,
    pub(crate) spreads: Option<&'a Spreads>,
    /// The command that repairs some of the problems that the plan leaves.
    pub(crate) repair: Option<String>,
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
    ) -> Self {
        Self {
            command,
            verdict,
            before: None,
            subject,
            rule_args,
            rules,
            held_bases: &[],
            reduced: ReducedBases::default(),
            plan: None,
            bound: None,
            copies: None,
            losses: None,
            crowding: None,
            spreads: None,
            repair: None,
            warnings: &[],
            notes: Vec::new(),
            stale_meta0: &[],
            down_meta0: &[],
            proxies: Vec::new(),
            run: None,
        }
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
            details: Some(Details { plan: self.plan, level: self.rules.get_level(), all }),
        });
        let drawbacks: Vec<_> = self.drawbacks().iter().map(|line| Note::new("", line)).collect();
        let unconfirmed = self.note(REMOVALS).filter(|note| note.hint.is_some());
        report.if_quiet = to_text(unconfirmed.into_iter().chain(&drawbacks));
        report.warnings(self.warnings).notes(self.all_notes())
    }

    /// All notes, also those that are among the first lines of the text.
    pub(crate) fn all_notes(&self) -> Vec<Note> {
        self.run.iter().chain(&self.proxies).chain(&self.notes).cloned().collect()
    }

    /// The keys of the JSON.
    pub(crate) fn json(&self) -> impl Serialize {
        let (rule_args, Checks { before, state, .. }) = (self.rule_args, self.checks());
        let spread_before = self.spreads.and_then(|spreads| spreads.before.as_ref());
        let spread = self.spreads.map(|spreads| &spreads.now);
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
            held_bases: self.held_bases,
            bases: rule_args.digits().count(),
            before: if is_new { before } else { Some(state) },
            after: is_new.then_some(state),
            spread_before: if is_new { spread_before } else { spread },
            spread_after: spread.filter(|_| is_new),
            plan: self.plan.map(|plan| PlanCounts::with_bound(plan, self.bound)),
            copies: self.copies,
            losses: self.losses,
            crowding: self.crowding,
            stale_meta0: self.stale_meta0,
            down_meta0: self.down_meta0,
        }
    }

    fn checks(&self) -> Checks<'a> {
        self.subject.checks_since(self.before)
    }

    /// The first lines of the report.
    fn head(&self) -> Vec<String> {
        let Self { verdict, plan, .. } = *self;
        let state = self.checks().state;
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
                    && (plan.shortfall().is_some() || !self.held_bases.is_empty()) =>
            {
                "no change is possible: ".to_owned()
            }
            Some(_) if !state.is_clean() => "the services have no replica to move: ".to_owned(),
            Some(_) => "no change is needed: ".to_owned(),
        };
        lines[0].insert_str(0, &prefix);
        let risks = self.host_risk().into_iter().chain(self.note(VITAL_SITE).map(|it| &*it.text));
        lines[0].extend(
            risks.zip([", but ", ", and "]).map(|(risk, word)| word.to_owned() + &escaped(risk)),
        );
        let drawbacks = self.drawbacks();
        let are_first = state.is_clean() && !drawbacks.is_empty();
        let place = if are_first { 0 } else { lines.len() };
        lines.splice(place..place, drawbacks);
        lines.splice(0..0, self.note(REMOVALS).map(|note| note.text.clone()));
        lines[0].insert_str(0, &format!("{verdict}{} ", if are_first { "" } else { ":" }));
        let (unmatched, _) = self.drains();
        lines[0] += &if_any(unmatched.len(), |_| {
            format!("; the drain of {} matches no service", first_names(&unmatched))
        });
        lines.splice(1..1, self.run.iter().map(|note| escaped(&note.text)));
        lines.extend(self.notes.iter().filter(|note| note.about == LAST_COPIES).map(|note| {
            let hint = note.hint.iter().map(|hint| format!(": {hint}"));
            note.text.clone() + &hint.collect::<String>()
        }));
        lines.extend(plan.into_iter().flat_map(|plan| proof_lines(plan, self.bound)));
        lines
    }

    /// The drained names that match no service, and the others.
    fn drains(&self) -> (Vec<&String>, Vec<&String>) {
        let (mapping, cluster) = self.before.unwrap_or(self.subject).placement;
        let obsolete = self.rule_args.obsolete(Naming { cluster, mapping: Some(mapping) });
        self.rule_args.drain.iter().partition(|name| obsolete.contains(name))
    }

    /// The harm that the loss of a host does to a mapping which keeps its rules, if these allow
    /// several replicas of a base on a host. A drawback of the plan comes first.
    fn host_risk(&self) -> Option<&'static str> {
        let Checks { topology, state, .. } = self.checks();
        let is_at_risk = state.is_clean()
            && has_level(topology, Level::Host)
            && state.tolerated(Level::Host) == Some(0);
        if !is_at_risk || self.rules.cap(Level::Host) == 1 || !self.drawbacks().is_empty() {
            return None;
        }
        if self.spreads.is_some_and(|it| it.now.confined(Level::Host) > 0) {
            return Some("the loss of one host can destroy bases");
        }
        // Two replicas need both hosts for a quorum, wherever they are.
        (self.rules.replicas() > 2).then_some("the loss of one host can stop bases")
    }

    /// The hint for [`Self::host_risk`], if the cluster has enough hosts.
    fn host_hint(&self) -> Option<String> {
        self.host_risk()?;
        let Checks { topology, state, .. } = self.checks();
        let unavailable = state.loads().iter().filter(|it| !it.is_available());
        let target =
            topology.drained(&unavailable.filter_map(ServiceLoad::service).collect::<Vec<_>>());
        Shares::new(&target, self.rule_args.digits(), self.rules.min_dist(MinDist::HOST)).ok()?;
        Some("--min-dist 2 requires different hosts for the replicas of a base".to_owned())
    }

    fn meta0_notes(&self) -> impl Iterator<Item = Note> {
        stale_meta0_note(self.stale_meta0).into_iter().chain(down_meta0_note(self.down_meta0))
    }

    /// The note with a subject.
    fn note(&self, about: &str) -> Option<&Note> {
        self.notes.iter().find(|note| note.about == about)
    }

    /// A line for each way in which the cluster is less safe after the plan.
    fn drawbacks(&self) -> Vec<String> {
        let losses = self.losses.into_iter().flat_map(Losses::lines);
        losses.chain(self.crowding.into_iter().flat_map(Crowding::lines)).collect()
    }

    /// Commands and options that would help.
    pub(crate) fn hints(&self) -> Vec<String> {
        let notes = self
            .run
            .iter()
            .chain(&self.proxies)
            .chain([REMOVALS, VITAL_SITE].into_iter().filter_map(|it| self.note(it)));
        let mut hints: Vec<_> =
            notes.filter_map(|note| note.hint.as_deref().map(escaped)).collect();
        hints.dedup();
        hints.extend(self.meta0_notes().filter_map(|note| note.hint));
        hints.extend(self.outage().map(|outage| outage.hint(self.checks().state, self.warnings)));
        hints.extend(self.losses.into_iter().flat_map(Losses::hints));
        hints.extend(self.crowding.map(|crowding| crowding.hint().to_owned()));
        hints.extend(self.host_hint());
        hints.extend(self.repair.iter().map(|command| format!("`{command}` repairs more")));
        hints
    }

    /// The problems of a mapping, at least one line: bases without a quorum or with too few
    /// replicas, other invalid bases, and loads.
    pub(crate) fn problems(&self) -> Vec<String> {
        let state = self.checks().state;
        let stopped = stopped_phrases(state);
        let has_quorum = stopped.is_empty();
        let running: Vec<_> = stopped.into_iter().chain(self.reduced.phrases()).collect();
        let loads = state.unsatisfiable().map_or_else(
            || uneven_loads(state),
            |proof| {
                let meanwhile = if self.plan.is_some() { " while services are away" } else { "" };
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
        let data = self.spreads.map(|it| kept_data(&it.now, state, topology));
        let data_before =
            self.spreads.and_then(|it| Some(kept_data(it.before.as_ref()?, before?, topology)));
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
            ("data", data.clone().unwrap_or_default()),
            ("  before", data_before.filter(|it| Some(it) != data.as_ref()).unwrap_or_default()),
            ("spread", self.crowded().unwrap_or_default()),
            ("traffic", copies.map(|it| it.to_string()).unwrap_or_default()),
        ];
        let facts = facts.into_iter().filter(|(_, text)| !text.is_empty());
        let facts = facts.map(|(title, text)| match title {
            // The readers of a page can't open the rules file.
            "file" => Fact::new(title, text).only(Medium::Text),
            _ => Fact::new(title, text),
        });
        facts.chain(Fact::from_notes(&self.notes)).collect()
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
        let spreads = self.spreads.filter(|_| self.checks().state.unsatisfiable().is_none())?;
        let now = spreads.now.crowded().len();
        let mut text = match now {
            0 => "no base is crowded".to_owned(),
            bases => agree(bases, "base is crowded", "bases are crowded"),
        };
        let has_caps = self.checks().before.is_some_and(|it| it.unsatisfiable().is_none());
        let before = spreads.before.as_ref().filter(|_| has_caps).map(|it| it.crowded().len());
        text.extend(before.filter(|&it| it != now).map(|it| format!(", {} before", grouped(it))));
        if now > 0 && !self.rules.is_spread() {
            text += "; a rebalance with --spread repairs this";
        }
        Some(text)
    }

    /// The held services, as the user named them, and the held bases.
    fn held(&self) -> String {
        let bases = if_any(self.held_bases.len(), |count| {
            format!("{}: {}", plural(count, "base"), first_bases(self.held_bases))
        });
        let mut held = vec![first_names(&self.rule_args.hold), bases];
        held.retain(|names| !names.is_empty());
        held.join("; ")
    }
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
    #[serde(skip_serializing_if = "Option::is_none")]
    losses: Option<&'a Losses>,
    #[serde(skip_serializing_if = "Option::is_none")]
    crowding: Option<&'a Crowding>,
    #[serde(skip_serializing_if = "<[String]>::is_empty")]
    stale_meta0: &'a [String],
    #[serde(skip_serializing_if = "<[String]>::is_empty")]
    down_meta0: &'a [String],
}
