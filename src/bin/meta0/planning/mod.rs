//! What all planning commands do: ask the library for its review, write the files, and report.

mod difference;
mod files;
mod journal;

use meta0::review::{Concern, Review, ReviewError, Wish};
use meta0::{BreachKind, Setup};

pub(crate) use self::difference::Difference;
pub(crate) use self::files::{
    NO_FILE_WRITTEN, PlanFiles, WrittenFile, assumed_cluster, emptied_note, no_steps_notes,
};
pub(crate) use self::journal::{Journal, interrupted_note};
use crate::args::{InputArgs, PlanArgs, Unknown, reject};
use crate::failure::Failure;
use crate::input::Cluster;
use crate::live::running::run_note;
use crate::live::unix_time;
use crate::notes::services::{service_notes, unknown_services_note};
use crate::output::Output;
use crate::report::{Assessment, Verdict};
use crate::system::parallel::both;
use crate::text::note::Note;

/// The arguments of a planning command, and the input that they name.
#[derive(Debug)]
pub(crate) struct PlanContext<'a> {
    input: &'a InputArgs,
    args: &'a PlanArgs,
    files: PlanFiles<'a>,
    pub(crate) cluster: Cluster,
    pub(crate) setup: Setup,
    /// The notes of the command.
    pub(crate) notes: Vec<Note>,
}

impl<'a> PlanContext<'a> {
    pub(crate) fn new(input: &'a InputArgs, args: &'a PlanArgs) -> Result<Self, Failure> {
        let (files, (cluster, setup)) = (PlanFiles::from_args(args, input)?, input.setup()?);
        Ok(Self { input, args, files, cluster, setup, notes: Vec::new() })
    }

    /// Reviews a wish that empties `leavers`. Fails if the input looks like a mistake.
    pub(crate) fn review(&self, wish: Wish, leavers: &[String]) -> Result<Review, Failure> {
        let Self { input, setup, .. } = self;
        let result = setup.review(&wish.keep_tolerance(self.args.keep_tolerance));
        let mistakes = match &result {
            Ok(review) => &review.mistakes[..],
            Err(refusal) if matches!(&refusal.error, ReviewError::Input(it) if it.key.is_empty()) => {
                &[]
            }
            Err(refusal) => &refusal.mistakes,
        };
        reject(&input.confirm.warnings(&input.rules, setup, mistakes))?;
        result.map_err(|refusal| Failure::refused(*refusal, setup, leavers, &input.rules.max_load))
    }

    /// Writes the requested files, and prints the report. A plan that is not OK gets only its page.
    pub(crate) fn deliver(
        &self,
        command: &'static str,
        mut review: Review,
    ) -> Result<Verdict, Failure> {
        let Self {
            input: InputArgs { rules: rule_args, confirm, cluster, .. }, args, files, ..
        } = self;
        let mark = rule_args.live.compare_meta0().mark;
        // A run explains extra replicas better than a forgotten option.
        review.advice.retain(|it| it.concern != Concern::Removals || mark.is_none());
        let before @ (mapping, topology) = (&self.setup.mapping, &review.topology);
        review.plan = args.waves.arrange(review.plan, before);
        let (plan, was, rules) =
            (&review.plan, &review.safety.check_before, review.options.get_rules());
        let is_acceptable = Verdict::for_plan(review.verdict).is_ok();
        let has_excess = was.count(BreachKind::Excess) > 0;
        let run = (has_excess || mark.is_some())
            .then(|| run_note(mark.as_ref(), mapping, rules.replicas()))
            .flatten();
        let is_early = mark.map_or(run.is_some() && rule_args.replicas.is_none(), |mark| {
            has_excess || mark.is_running(unix_time())
        });
        let describe = || {
            let mut all = Assessment::of_review(command, &review, mapping, rule_args);
            let verdict =
                if is_early && all.verdict == Verdict::OK { Verdict::OK_BUT } else { all.verdict };
            (all.verdict, all.run) = (if args.strict { verdict.strict() } else { verdict }, run);
            // A replacement of only the old services has no certificate, but a verification counts
            // its bound.
            if command == "replace" && all.bound.is_none() && plan.goal().is_some() {
                all.bound = plan.verify(mapping, topology).ok().and_then(|it| it.lower_bound());
            }
            all.notes = service_notes(&self.cluster, rule_args.at_most.as_ref(), rules);
            let unknown = unknown_services_note(was, review.options.get_drain());
            all.notes.extend(unknown.filter(|_| confirm.unknown == Unknown::Refuse));
            all.notes.extend_from_slice(&self.notes);
            (all.report(args.report.all), all)
        };
        let stage = || is_acceptable.then(|| files.stage(plan, before, &review.after));
        let ((mut report, assessment), staged) = both(describe, stage);
        let mut staged = staged.transpose()?.unwrap_or_default();
        staged.next.take_if(|_| is_early);
        report.stage_page(&args.page, &mut staged)?;
        if !is_acceptable && args.page.is_requested() {
            staged.notes.push("no other file written".to_owned());
        }
        let can_write = is_acceptable && !cluster.has_added();
        report.advice.push(staged.describe(if can_write {
            NO_FILE_WRITTEN
        } else {
            "no file written"
        }));
        let to_stderr = files.outputs().iter().any(|(_, it)| *it == Some(&Output::Stdout));
        report.print(&assessment.json(), args.report.format, to_stderr)?;
        staged.commit().map(|()| assessment.verdict)
    }
}
