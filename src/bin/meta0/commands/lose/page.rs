//! The web pages of `meta0 lose`.

use meta0::{CheckOptions, Loss, PrefixMapping, RollingRestart, Rules, WorstLosses};

use crate::commands::lose::report::{
    Lost, emptied, restart_table, table_of, worst_head, worst_tables,
};
use crate::input::Placement;
use crate::page::{LossEffects, Page, Rows, Section, State, loads};
use crate::report::{Checks, Fact, Verdict};

impl Page {
    pub(crate) fn of_lost(lost: &Lost<'_>, mapping: &PrefixMapping) -> Self {
        let mut page = Self::new("lose", lost.verdict, &lost.head());
        page.sections.extend(lost.restart.map(restart));
        if let Some(loss) = lost.loss {
            page.add_facts(lost.facts(loss));
            page.add_facts(repair(lost, loss));
            page.add_loss(lost, loss, mapping);
        }
        page
    }

    /// Adds the cluster before the loss, after it, and after the repair.
    fn add_loss(&mut self, report: &Lost<'_>, loss: &Loss, mapping: &PrefixMapping) {
        let topology = report.topology;
        let services: Vec<_> = loss.services().filter_map(|name| topology.find(name)).collect();
        let now = LossEffects::new((mapping, topology));
        let meanwhile = LossEffects::new((mapping, &topology.with_down(&services)));
        let mut states = vec![
            State::new("before", loss.before(), &now),
            State::new("after the loss", loss.meanwhile(), &meanwhile),
        ];
        let after = loss.plan().and_then(|plan| mapping.apply(plan).ok());
        if let (Some(repair), Some(mapping), Some(after)) = (&report.repair, after, loss.after()) {
            let then = LossEffects::new((&mapping, topology));
            states.push(State::new("after the repair", after, &then));
            self.add_states(states);
            self.add_sections(repair, &[("before", now), ("after", then)]);
        } else {
            self.add_states(states);
            let checks = Checks { topology, before: Some(loss.before()), state: loss.meanwhile() };
            self.sections.push(loads(checks, &[("before", now), ("after", meanwhile)]));
        }
    }

    pub(crate) fn of_worst(
        verdict: Verdict,
        losses: &WorstLosses,
        (mapping, topology): Placement<'_>,
        rules: Rules,
    ) -> Self {
        let mut page = Self::new("lose", verdict, &worst_head(verdict, losses));
        let captions = ["Worst losses", "Mildest losses"];
        let tables = captions.into_iter().zip(worst_tables(losses));
        let tables = tables.map(|(caption, table)| Rows::new(caption, &table));
        page.sections.push(Section {
            title: "Bases that stop",
            tables: tables.collect(),
            ..Section::default()
        });
        let state = mapping.check(topology, &CheckOptions::new(rules));
        page.add_cluster("now", &state, (mapping, topology));
        page
    }
}

/// The result of the repair, or why none is possible.
fn repair(report: &Lost<'_>, loss: &Loss) -> Vec<Fact> {
    let plan = report.repair.iter().map(|repair| {
        repair.head().into_iter().chain(emptied(loss)).collect::<Vec<_>>().join("; ")
    });
    let proof = loss.meanwhile().unsatisfiable().map(|proof| format!("not possible: {proof}"));
    plan.chain(proof).map(|text| Fact::new("repair", text)).collect()
}

fn restart(restart: &RollingRestart) -> Section {
    let mut tables = Vec::new();
    if restart.rounds().len() > 0 {
        tables.push(Rows::new("Rounds", &restart_table(restart, true)));
    }
    if !restart.never().is_empty() {
        let table = table_of(&restart.level().to_string(), restart.never());
        tables.push(Rows::new("In no round", &table));
    }
    Section {
        title: "Restart",
        words: "Those of one round can restart together, and every base keeps its quorum. Each of the \
                others stops bases whenever it restarts.",
        tables,
        ..Section::default()
    }
}
