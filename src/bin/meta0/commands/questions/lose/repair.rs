//! The part of the report of a loss that is about its repair.

use meta0::DeadBases;
use meta0::questions::Loss;
use meta0::review::{Concern, Review};

use super::{Json, LoseArgs, Outage};
use crate::failure::Failure;
use crate::report::{
    Assessment, Copies, Fact, Medium, PlanCounts, Report, ReviewKeys, Snapshot, Tables, Verdict,
    survived_losses,
};
use crate::text::note::{About, KEEP_OPTIONS, Note, Severity};
use crate::text::words::repeated_option;

impl LoseArgs {
    /// Adds the repair to the report of a loss, and publishes the report.
    pub(super) fn publish_with_repair<'a>(
        &'a self,
        mut report: Report<'a>,
        outage: &Outage<'a>,
        repair: &'a Review,
    ) -> Result<Verdict, Failure> {
        let Outage { loss, mapping, before: topology, .. } = *outage;
        let repaired = &repair.safety.check_after;
        let survived = survived_losses(repaired, topology);
        let mut repair_facts = vec![Fact::new("repaired", format!("survives {survived}"))];
        let mut subject = Snapshot::new("after the repair", repaired, (&repair.after, topology));
        subject.sizes = &repair.topology;
        let assessment = Assessment {
            before: Some(Snapshot::new("before", &loss.before, (mapping, topology))),
            subject,
            ..Assessment::of_plan("lose", repair, mapping, &self.input.rules)
        };
        repair_facts.extend(Fact::list("traffic", assessment.copies.filter(Copies::are_any)));
        for fact in repair_facts {
            report.facts.push(if self.report.all { fact } else { fact.only(Medium::Page) });
        }
        report.lacks_advice =
            repair.drawbacks.iter().any(|drawback| !drawback.proposals.is_empty());
        let command = self.repair_hint(loss);
        add_repair(&mut report, &assessment, command, self.report.all);

        let repaired_loss = loss.clone().repaired_by(repair);
        let json = Json {
            loss: Some(&repaired_loss),
            plan: Some(PlanCounts::new(&repair.plan)),
            copies: assessment.copies,
            data: Some(assessment.data()),
            repair: Some(repair.verdict),
            review: Some(ReviewKeys::new(repair)),
            restart: None,
        };
        report.publish(&json, self.report.format, &self.page)
    }

    /// The command that plans the repair of a loss.
    fn repair_hint(&self, loss: &Loss) -> String {
        let down = repeated_option("--down", &self.what);
        // A rebalance rejects dead bases unless it is told what to do with them.
        let needs_answer =
            self.input.confirm.dead == DeadBases::Refuse && loss.meanwhile.dead() > 0;
        let dead = if needs_answer { " --dead recreate" } else { "" };
        format!("`meta0 rebalance {down}{dead}` shows the whole repair{KEEP_OPTIONS}")
    }
}

/// Adds the repair to the report of its loss. Without `all`, the text has only its size, its
/// findings, and the `command` that shows the rest.
fn add_repair<'a>(report: &mut Report<'a>, repair: &Assessment<'a>, command: String, all: bool) {
    if let Some(line) = repair.plan_line() {
        report.head = format!("{}repair: {line}\n", report.head);
    }
    report.head.extend(fit_line(repair));
    report.head.extend(repair.room_line().map(|line| format!("after the repair: {line}")));

    let mut repair_report = repair.report(all);
    let mut command = Some(command);
    for note in repair_report.notes {
        let mut note = Note { text: format!("with the repair, {}", note.text), ..note };
        let is_serious = note.severity != Severity::Note;
        if let Some(command) = command.take_if(|_| is_serious) {
            note.hints.insert(0, command.into());
            report.notes.push(note.with_best_hints(1));
        } else if note.about == About::Concern(Concern::Absent) {
            // The line about the repair implies that the lost domain is emptied.
            report.notes.push(note.minor());
        } else {
            report.notes.push(note.with_best_hints(0));
        }
    }
    if let Some(command) = command
        && !repair.review.plan.is_empty()
    {
        report.outcome.push(format!("next: {command}"));
    }

    if all {
        // The loss has its own lines for these.
        repair_report
            .facts
            .retain(|fact| !["added", "survives", "  before", "traffic"].contains(&fact.title()));
        report.facts.extend(repair_report.facts.into_iter().map(|fact| fact.only(Medium::Text)));
    }
    if let (Some(lost), Some(repaired)) = (&mut report.cluster, repair_report.cluster) {
        lost.earlier.push(lost.latest);
        lost.latest = repaired.latest;
        lost.details = repaired.details;
        if !all && let Some(details) = &mut lost.details {
            details.tables = Tables::None;
        }
    }
}

/// Whether the repair fits on the disks, if their free space is known.
fn fit_line(repair: &Assessment<'_>) -> Option<String> {
    let review = repair.review;
    let disks = repair.data().fullest_disk?;
    let shortfall = review.plan.shortfall().and_then(|shortfall| shortfall.unsatisfiable.as_ref());
    if shortfall.is_some_and(|proof| proof.lacks_space) {
        return Some("the whole repair doesn't fit on the disks\n".to_owned());
    }
    let (verb, bound) = match (review.find(Concern::Overfill), disks.is_exact) {
        _ if review.plan.is_empty() => return None,
        (None, true) => ("fits", ""),
        (None, false) => ("fits", "at most "),
        (Some(_), true) => ("doesn't fit", ""),
        (Some(_), false) => ("may not fit", "up to "),
    };
    Some(format!(
        "the repair {verb} on the disks: the fullest gets {bound}{}% full\n",
        disks.worst.percent
    ))
}
