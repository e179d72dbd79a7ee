//! The lines with a title in the report of a review: its input, and what the cluster survives.

use meta0::Base;
use meta0::plans::Shortfall;
use meta0::reports::BreachKind;
use meta0::review::Review;

use crate::args::RuleArgs;
use crate::report::copies::Copies;
use crate::report::sentences::{kept_data, rules_lines, survived_losses, weights_text};
use crate::report::{Checks, Fact, Medium};
use crate::text::words::{agree, first_bases, first_names, grouped, plural};

/// The maximum number of breaches that are shown as examples.
const EXAMPLES: usize = 2;

pub(super) struct Facts<'a> {
    pub(super) review: &'a Review,
    pub(super) checks: Checks<'a>,
    pub(super) rule_args: &'a RuleArgs,
    /// The drained names that match a service.
    pub(super) drained: &'a [&'a String],
    pub(super) held_bases: &'a [Base],
    pub(super) copies: Option<Copies>,
}

impl Facts<'_> {
    pub(super) fn all(&self) -> Vec<Fact> {
        let Self { review, rule_args, .. } = *self;
        let topology = self.checks.topology;
        let rules = rules_lines(review.options.get_rules(), topology, rule_args.tolerance());
        // The readers of a page can't open the rules file, and have a table of all breaches.
        let file = rule_args.loaded.iter().map(|file| Fact::new("file", file).only(Medium::Text));
        let examples = Fact::list("example", self.examples());
        let groups = [
            vec![Fact::new("cluster", self.cluster())],
            Fact::list("rules", rules),
            file.collect(),
            Fact::list("drained", (!self.drained.is_empty()).then(|| first_names(self.drained))),
            Fact::list("held", self.held()),
            Fact::list("weights", weights_text(topology, rule_args)),
            self.survived_losses(),
            self.kept_data(),
            Fact::list("spread", self.crowded()),
            Fact::list("limit", self.budget()),
            Fact::list("traffic", self.copies.filter(Copies::are_any)),
            examples.into_iter().map(|example| example.only(Medium::Text)).collect(),
        ];
        groups.into_iter().flatten().collect()
    }

    fn cluster(&self) -> String {
        let topology = self.checks.topology;
        let services = topology.services().len();
        let unavailable = match services - topology.available() {
            0 => String::new(),
            count => format!(" ({} unavailable)", grouped(count)),
        };
        let digits = self.rule_args.digits();
        let bases =
            format!("{} ({})", plural(digits.count(), "base"), plural(digits.get(), "digit"));
        format!("{}{unavailable}, {bases}", plural(services, "service"))
    }

    /// The held services, as the user named them, and the held bases.
    fn held(&self) -> Vec<String> {
        let Self { rule_args, held_bases, .. } = self;
        let mut lines = Vec::new();
        if !rule_args.hold.is_empty() {
            lines.push(first_names(&rule_args.hold));
        }
        if !held_bases.is_empty() {
            lines.push(format!(
                "{}: {}",
                plural(held_bases.len(), "base"),
                first_bases(held_bases)
            ));
        }
        lines
    }

    fn survived_losses(&self) -> Vec<Fact> {
        let Checks { topology, before, state } = self.checks;
        let now = vec![survived_losses(state, topology)];
        changed("survives", now, before.map(|before| vec![survived_losses(before, topology)]))
    }

    fn kept_data(&self) -> Vec<Fact> {
        let Checks { topology, before, state } = self.checks;
        let safety = &self.review.safety;
        let before =
            before.map(|_| kept_data(&safety.spread_before, &safety.check_before, topology));
        changed("data", kept_data(&safety.spread_after, state, topology), before)
    }

    /// The number of crowded bases, if there are or were any. If the rules can't be satisfied,
    /// crowding is not defined.
    fn crowded(&self) -> Option<String> {
        let Checks { before, state, .. } = self.checks;
        let safety = &self.review.safety;
        let now = safety.spread_after.crowded().len();
        let before = before.filter(|_| safety.check_before.unsatisfiable().is_none());
        let before = before.map_or(now, |_| safety.spread_before.crowded().len());
        let text = match now {
            _ if state.unsatisfiable().is_some() => return None,
            0 if before == 0 => return None,
            0 => "no base is crowded".to_owned(),
            bases => agree(bases, "base is crowded", "bases are crowded"),
        };
        Some(if before == now { text } else { format!("{text}, {} before", grouped(before)) })
    }

    /// What the moves of a limited plan achieve, and what is proven about other plans.
    fn budget(&self) -> Vec<String> {
        let budget = self.review.plan.shortfall().and_then(Shortfall::budget);
        let sentences = budget.map(ToString::to_string).unwrap_or_default();
        sentences.split_terminator("; ").map(str::to_owned).collect()
    }

    /// The first breach of the worst kinds.
    fn examples(&self) -> Vec<String> {
        let first = |kind| self.checks.state.examples(kind).first();
        BreachKind::ALL
            .into_iter()
            .filter_map(first)
            .take(EXAMPLES)
            .map(ToString::to_string)
            .collect()
    }
}

/// The lines of a fact after a plan. Below them, the first line before the plan, if they differ.
fn changed(title: &str, now: Vec<String>, before: Option<Vec<String>>) -> Vec<Fact> {
    let before = before.filter(|before| *before != now);
    let before = before.and_then(|lines| lines.into_iter().next());
    let mut facts = Fact::list(title, now);
    facts.extend(before.map(|line| Fact::new("  before", line)));
    facts
}
