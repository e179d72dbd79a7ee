//! What all planning commands do: ask the library for its review, write the files, and report.

mod difference;
mod files;
mod journal;

use itertools::Itertools;
use meta0::files::Setup;
use meta0::reports::BreachKind;
use meta0::review::{Concern, Mistake, Refusal, Review, ReviewError, Wish};
use meta0::run::RunMark;

pub(crate) use self::difference::Difference;
use self::files::PEER_DOWN;
pub(crate) use self::files::{
    NO_FILE_WRITTEN, PLAN, PlanFiles, WrittenFile, assumed_cluster, blocked_notes,
};
pub(crate) use self::journal::{Journal, interrupted_note};
use crate::args::Cluster;
use crate::args::{InputArgs, PlanArgs, Unknown, reject};
use crate::failure::Failure;
use crate::failure::advice::SAME_INPUT;
use crate::live::running::run_note;
use crate::live::unix_time;
use crate::notes::services::{service_notes, unknown_services_note};
use crate::notes::sizes::unstored_sizes_note;
use crate::output::{Output, Staged};
use crate::report::{Assessment, Report, Verdict};
use crate::system::parallel::both;
use crate::text::note::{KEEP_OPTIONS, Note};
use crate::text::words::quoted_name;

/// The arguments of a planning command, and the input that they name.
#[derive(Debug)]
pub(crate) struct PlanContext<'a> {
    input: &'a InputArgs,
    args: &'a PlanArgs,
    files: PlanFiles<'a>,
    pub(crate) cluster: Cluster,
    pub(crate) setup: Setup,
    /// The mark of a run in the namespace.
    mark: Option<RunMark>,
    /// What looks like a mistake in the input, but can do no harm in this command.
    pub(crate) warnings: Vec<Note>,
    /// The notes of the command.
    pub(crate) notes: Vec<Note>,
}

impl<'a> PlanContext<'a> {
    pub(crate) fn new(input: &'a InputArgs, args: &'a PlanArgs) -> Result<Self, Failure> {
        let files = PlanFiles::from_args(args, input)?;
        let (cluster, mut setup) = input.setup()?;
        let mark = input.rules.live.compare_meta0().mark;
        if let Some(mark) = &mark {
            setup = setup.with_mark(mark, mark.is_running(unix_time()));
        }
        Ok(Self {
            input,
            args,
            files,
            cluster,
            setup,
            mark,
            warnings: Vec::new(),
            notes: Vec::new(),
        })
    }

    const fn writes_file(&self) -> bool {
        self.args.output.is_some() || self.args.waves.plan.is_some()
    }

    /// Reviews a wish that empties `leavers`. Fails if the input looks like a mistake.
    pub(crate) fn review(&mut self, wish: &Wish, leavers: &[String]) -> Result<Review, Failure> {
        let writes_file = self.writes_file();
        let Self { input, setup, .. } = self;
        let result = setup.review(wish);

        // Digits that can't be checked are only a guess. It matters if a file gets these digits.
        let is_harmless = |mistake: &Mistake| {
            !writes_file && matches!(mistake, Mistake::FewerDigits { fits, .. } if fits.get() == 0)
        };
        let (harmless, harmful): (Vec<_>, Vec<_>) =
            mistakes_of(&result).iter().cloned().partition(is_harmless);
        reject(&input.confirm.warnings(setup, &harmful))?;

        if let Ok(review) = &result {
            self.warnings = self.cluster.location_warnings(&review.drawbacks);
        }
        self.warnings.extend(input.confirm.warnings(setup, &harmless));
        result.map_err(|refusal| {
            Failure::refused(&refusal, setup, leavers, input.rules.limits())
                .with_list_warnings(&self.cluster.notes)
        })
    }

    /// Writes the requested files, and prints the report. A plan that is not OK gets only its page.
    pub(crate) fn deliver(
        &self,
        command: &'static str,
        mut review: Review,
    ) -> Result<Verdict, Failure> {
        let Self { input, args, files, .. } = self;
        let before = (&self.setup.mapping, &review.topology);
        review.plan = args.waves.arrange(review.plan, before);
        let is_acceptable = Verdict::for_plan(review.verdict).is_ok();

        let describe = || {
            let assessment = self.assessment(command, &review);
            (assessment.report(args.report.all), assessment)
        };
        let stage = || {
            if !is_acceptable {
                return Ok(Staged::default());
            }
            files.stage(&review.plan, before, &review.after)
        };
        let ((mut report, assessment), staged) = both(describe, stage);
        let mut staged = staged?;
        // The plan has to wait for the end of the other run.
        if review.find(Concern::Running).is_some() {
            staged.next = None;
        }
        report.stage_page(&args.page, &mut staged)?;

        // The text names --plan and --output only if they would write a file.
        let can_write = is_acceptable && !input.cluster.has_added();
        let without_files = if can_write { NO_FILE_WRITTEN } else { "no file written" };
        report.outcome.push(staged.describe(without_files));
        if !is_acceptable && args.page.is_requested() {
            report.outcome.push("no other file written".to_owned());
        }

        let to_stderr = files.outputs().iter().any(|(_, output)| *output == Some(&Output::Stdout));
        // The review has its own warning about the bases that have to wait.
        let notes = staged.notes.iter().filter(|note| note.about != PEER_DOWN).cloned();
        report.notes.extend(notes);
        if args.strict {
            report = self.strict(report, &review);
        }
        staged.commit()?;
        report.print(&assessment.json(), args.report.format, to_stderr)
    }

    /// Applies `--strict` to a report. If its plan fails, a note says how to go on.
    fn strict<'r>(&self, report: Report<'r>, review: &Review) -> Report<'r> {
        // The library knows nothing of the warnings about a table.
        let is_list_clean = !self.cluster.notes.iter().any(Note::is_warning);
        if review.is_repair() && is_list_clean {
            return report;
        }
        let report = report.strict();
        if report.passes() || !Verdict::for_plan(review.verdict).is_ok() {
            return report;
        }

        let repair = review.repair().filter(|repair| is_list_clean && !repair.services.is_empty());
        let repair = repair.map(|repair| {
            let names = repair.services.iter().map(|name| quoted_name(name)).join(" ");
            let options = &self.setup.options;
            let is_limited = options.get_max_moves().or(options.get_max_moves_per_base()).is_some();
            let others = if is_limited { SAME_INPUT } else { KEEP_OPTIONS };
            format!("`meta0 decommission {names}` only replaces the replicas that are down, and passes{others}")
        });
        let note = Note::new("strict", "--strict rejects this plan").hints(repair);
        report.notes([note.hint("leave out --strict if you accept the plan as it is")])
    }

    fn assessment<'r>(&'r self, command: &'static str, review: &'r Review) -> Assessment<'r> {
        let InputArgs { rules: rule_args, confirm, .. } = self.input;
        let Review { plan, topology, options, safety, .. } = review;
        let mapping = &self.setup.mapping;
        let mut assessment = Assessment::of_plan(command, review, mapping, rule_args);
        if let Some((before, sizes)) =
            assessment.before.as_mut().zip(self.cluster.unresized.as_ref())
        {
            before.sizes = sizes;
        }
        if self.mark.is_some() || safety.check_before.count(BreachKind::Excess) > 0 {
            assessment.run =
                run_note(self.mark.as_ref(), (mapping, topology), options.get_rules().replicas());
        }
        // A replacement of only the old services has no certificate, but a verification counts its
        // bound.
        if command == "replace" && assessment.bound.is_none() && plan.goal().is_some() {
            let verified = plan.verify(mapping, topology).ok();
            assessment.bound = verified.and_then(|verified| verified.lower_bound());
        }

        let mut notes = service_notes(&self.cluster, review);
        if confirm.unknown == Unknown::Refuse
            && let Some(note) = unknown_services_note(&safety.check_before, options.get_drain())
        {
            notes.push(note);
        }
        notes.extend_from_slice(&self.notes);
        if self.writes_file() {
            let list = self.input.cluster.services().ok();
            notes.extend(list.and_then(|list| unstored_sizes_note(&self.cluster, list, rule_args)));
        }
        let weight_source = self.cluster.weight_credit.as_deref();
        let is_strict = self.args.strict && !review.is_repair();
        Assessment { notes, weight_source, warnings: &self.warnings, is_strict, ..assessment }
    }
}

/// The mistakes in the input of a review, whether it has a plan or not.
pub(crate) fn mistakes_of(result: &Result<Review, Box<Refusal>>) -> &[Mistake] {
    match result {
        Ok(review) => &review.mistakes,
        Err(refusal) => match &refusal.error {
            // A wrong name is reported before any mistake.
            ReviewError::Input(_) => &[],
            _ => &refusal.mistakes,
        },
    }
}
