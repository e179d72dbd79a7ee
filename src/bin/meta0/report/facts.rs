//! The lines with a title in the report of a review: its input, and what the cluster survives.

use meta0::Base;
use meta0::reports::{BreachKind, Spread, UsableSpace};
use meta0::review::Review;

use crate::args::RuleArgs;
use crate::cluster::added::added_text;
use crate::report::copies::Copies;
use crate::report::data::Data;
use crate::report::sentences::{
    divided_levels, kept_data, rules_lines, survived_losses, weights_text,
};
use crate::report::{Checks, Fact, Medium};
use crate::text::words::{agree, first_bases, first_names, grouped, if_any, plural};

/// The maximum number of breaches that are shown as examples.
const MAX_EXAMPLES: usize = 2;

/// The values from which the facts of a review are made.
pub(super) struct Facts<'a> {
    pub(super) review: &'a Review,
    pub(super) checks: Checks<'a>,
    pub(super) rule_args: &'a RuleArgs,
    pub(super) weight_source: Option<&'a str>,
    /// The drained names that match a service.
    pub(super) drained: &'a [String],
    pub(super) held_bases: &'a [Base],
    pub(super) copies: Option<Copies>,
    pub(super) data: &'a Data,
    /// The usable space, unless the first lines have it.
    pub(super) space: Option<UsableSpace>,
}

impl Facts<'_> {
    pub(super) fn all(&self) -> Vec<Fact> {
        let Self { review, rule_args, .. } = *self;
        let topology = self.checks.topology;
        let rules = rules_lines(review.rules().to_rules(), topology, rule_args);

        let mut facts = vec![Fact::new("cluster", self.cluster())];
        facts.extend(Fact::list("rules", rules));
        if let Some(file) = &rule_args.loaded {
            // The readers of a page can't open the rules file.
            facts.push(Fact::new("file", file).only(Medium::Text));
        }
        facts.extend(Fact::list("added", added_text(topology, Some(self.checks.state))));
        if !self.drained.is_empty() {
            facts.push(Fact::new("drained", first_names(self.drained)));
        }
        facts.extend(Fact::list("held", self.held()));
        facts.extend(Fact::list("weights", weights_text(topology, self.weight_source)));

        facts.extend(self.survived_losses());
        facts.extend(self.kept_data());
        if let Some(crowded) = self.crowded() {
            facts.push(Fact::new("spread", crowded));
        }
        if let Some(copies) = self.copies
            && copies.are_any()
        {
            facts.push(Fact::new("traffic", copies));
        }
        facts.extend(self.data.facts(rule_args.base_size_source()));

        // A page has a table of all breaches instead.
        let examples = Fact::list("example", self.examples());
        facts.extend(examples.into_iter().map(|example| example.only(Medium::Text)));
        facts
    }

    /// The size of the cluster: `12 services (2 unavailable), 256 bases (2 digits)`.
    fn cluster(&self) -> String {
        let topology = self.checks.topology;
        let service_count = topology.services().len();
        let services = plural(service_count, "service");
        let unavailable = service_count - topology.available();
        // The check of a mapping counts its drained services as unavailable.
        let loads = self.checks.before.unwrap_or(self.checks.state).loads().iter();
        let drained = loads.filter(|load| load.drained && load.up).count();
        let mut states = Vec::new();
        for (count, state) in
            [(drained, "drained"), (unavailable.saturating_sub(drained), "unavailable")]
        {
            if count > 0 {
                states.push(format!("{} {state}", grouped(count)));
            }
        }
        let unavailable = if_any(states.len(), |_| format!(" ({})", states.join(", ")));
        let digits = self.review.plan.digits();
        let origin = if digits == self.rule_args.digits() { "" } else { ", as in the mapping" };
        let bases = plural(digits.count(), "base");
        let space = self.space.map_or_default(|space| format!(", {}", space.summary(None)));
        format!(
            "{services}{unavailable}, {bases} ({}{origin}){space}",
            plural(digits.get(), "digit")
        )
    }

    /// The held services, as the user named them, and the held bases.
    fn held(&self) -> Vec<String> {
        let Self { rule_args, held_bases, .. } = self;
        let mut lines = Vec::new();
        if !rule_args.merged.held.is_empty() {
            lines.push(first_names(&rule_args.merged.held));
        }
        if !held_bases.is_empty() {
            let bases = plural(held_bases.len(), "base");
            lines.push(format!("{bases}: {}", first_bases(held_bases)));
        }
        lines
    }

    fn survived_losses(&self) -> Vec<Fact> {
        let Checks { topology, before, state } = self.checks;
        let lines = vec![survived_losses(state, topology)];
        let lines_before = before.map(|before| vec![survived_losses(before, topology)]);
        fact_with_change("survives", lines, lines_before)
    }

    fn kept_data(&self) -> Vec<Fact> {
        let Checks { topology, before, state } = self.checks;
        let safety = &self.review.safety;
        let mut lines = kept_data(&safety.spread_after, state, topology);
        let is_safe =
            |spread: &Spread| divided_levels(topology).all(|level| spread.confined(level) == 0);
        if before.is_some() && is_safe(&safety.spread_before) && !is_safe(&safety.spread_after) {
            lines[0] += ", none before";
            return fact_with_change("data", lines, None);
        }
        let lines_before = before
            .is_some()
            .then(|| kept_data(&safety.spread_before, &safety.check_before, topology));
        fact_with_change("data", lines, lines_before)
    }

    /// The number of crowded bases, if there are or were any. If the rules can't be satisfied,
    /// crowding is not defined.
    fn crowded(&self) -> Option<String> {
        let Checks { before, state, .. } = self.checks;
        if state.unsatisfiable().is_some() {
            return None;
        }

        let safety = &self.review.safety;
        let crowded = safety.spread_after.crowded().len();
        let can_compare = before.is_some() && safety.check_before.unsatisfiable().is_none();
        let crowded_before =
            if can_compare { safety.spread_before.crowded().len() } else { crowded };
        if crowded == 0 && crowded_before == 0 {
            return None;
        }

        let before = if crowded_before == crowded {
            String::new()
        } else {
            format!(" ({} before)", grouped(crowded_before))
        };
        Some(match crowded {
            0 => format!("no base is crowded{before}"),
            bases => {
                let are_crowded = agree(bases, "base is crowded", "bases are crowded");
                format!("{are_crowded}{before}: the replicas could be further apart")
            }
        })
    }

    /// The first breach of the worst kinds.
    fn examples(&self) -> Vec<String> {
        let state = self.checks.state;
        let examples = BreachKind::ALL.into_iter().filter_map(|kind| state.examples(kind).first());
        examples.take(MAX_EXAMPLES).map(|breach| self.checks.example(breach)).collect()
    }
}

/// The lines of a fact after a plan. Below them, the first line before the plan, if they differ.
fn fact_with_change(
    title: &str,
    lines: Vec<String>,
    lines_before: Option<Vec<String>>,
) -> Vec<Fact> {
    let changed_lines = lines_before.filter(|before| *before != lines).unwrap_or_default();
    let mut facts = Fact::list(title, lines);
    if let Some(line) = changed_lines.first() {
        facts.push(Fact::new("  before", line));
    }
    facts
}
