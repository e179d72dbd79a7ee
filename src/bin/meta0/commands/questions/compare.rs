//! `meta0 compare`: costs and benefits of other rules.

use clap::{Args, ValueHint};
use meta0::parts::Naming;
use meta0::questions::{Comparison, Outlook};
use meta0::reports::{Band, ServiceLoad};
use meta0::review::Review;
use meta0::{CheckReport, Level, Plan, Rules, Topology};
use serde::Serialize;

use crate::args::{FormatArgs, InputArgs, PageArgs, RuleArgs, default_rules_file, file, order};
use crate::cluster::topology::named_levels;
use crate::failure::advice::Wording;
use crate::failure::{Failure, Kind};
use crate::input::{Input, Placement};
use crate::notes::plan::drawback_note;
use crate::output::reject_overwrites;
use crate::report::{
    Cell, Fact, Medium, Report, Risk, Section, Snapshot, Table, Verdict, max_load_text,
    rules_lines, weights_text,
};
use crate::text::note::Note;
use crate::text::words::{caps_text, if_any, plural, quoted_path};

const HELP: &str = "\
Example: what do 2 more replicas cost, and what do they give?
  meta0 rules --digits 4 --replicas 3 --min-dist 2 -o rules.json
  meta0 compare --rules rules.json --replicas 5 --services services.json --mapping mapping.json";

/// Compare the costs and benefits of other rules.
///
/// The report shows the moves, the losses that the cluster survives, and the loads, for the old
/// rules and the new ones. Each set of rules has its own weights. No plan is written.
#[derive(Debug, Args)]
#[command(after_long_help = HELP)]
#[command(mut_args(|option| order(option, "from-rules INPUT level degradation at-most format")))]
pub(crate) struct CompareArgs {
    /// File with the old rules. All other options give the new rules [default: `$META0_RULES`, or
    /// else the file of --rules]
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, value_parser = file())]
    #[arg(help_heading = "Rules")]
    from_rules: Option<Input>,

    #[command(flatten)]
    input: InputArgs,

    #[command(flatten)]
    page: PageArgs,

    #[command(flatten)]
    report: FormatArgs,
}

impl CompareArgs {
    /// The file with the old rules. Without --from-rules, they are the rules that are in force.
    fn old_rules_file(&self) -> Result<Input, Failure> {
        let file = self.from_rules.clone().or_else(|| default_rules_file().map(Input::File));
        file.or_else(|| self.input.rules.file.clone()).ok_or_else(|| {
            Failure::new("the old rules are missing: --rules <FILE> or --from-rules <FILE>").of_kind(Kind::Usage).hints([
                "`meta0 rules -o rules.json` stores the old rules, with the options of the bootstrap",
                "then add --rules rules.json, and the options that change",
            ])
        })
    }
}

/// Reads the file of the old rules, and that of the new rules if there is one. Either can have the
/// digits and `location_from_address`, since they belong to the namespace.
fn read_rules(from_file: &Input, to: &mut RuleArgs) -> Result<RuleArgs, Failure> {
    let from = RuleArgs::read(from_file)?;
    to.read_file()?;
    if let (Some(old), Some(new)) = (from.digits, to.digits)
        && old != new
    {
        return Err(Failure::new(format!(
            "{from_file} has {old} digits, but the new rules have {new}: a namespace can't change \
             them"
        )));
    }
    to.digits = to.digits.or(from.digits);
    to.location_from_address = to.location_from_address.or(from.location_from_address);
    to.wants_stats = from.weighs_by_stats();
    Ok(from)
}

pub(crate) fn run(mut args: CompareArgs) -> Result<Verdict, Failure> {
    let from_file = &args.old_rules_file()?;
    let from = read_rules(from_file, &mut args.input.rules)?;
    args.input.fetch()?;
    let mut inputs = args.input.inputs().to_vec();
    inputs.push(("--from-rules", Some(from_file)));
    reject_overwrites(&inputs, &args.page.outputs())?;
    let rules = [from.to_rules()?, args.input.rules.to_rules()?];
    // The cluster is read without the new weights, which the old rules must not get.
    let to = args.input.rules.clone();
    (args.input.rules.weight, args.input.rules.weight_from) = (Vec::new(), None);
    let (cluster, mapping) = args.input.read()?;
    let naming = Naming { cluster: &cluster.topology, mapping: Some(&mapping) };
    let confirm = args.input.confirm;
    let setup = |rules: &RuleArgs| {
        rules
            .setup(rules.weigh(&cluster, Some(&mapping))?, mapping.clone())
            .map(|it| confirm.apply(it))
    };
    let (old, new) = (setup(&from)?, setup(&to)?);
    let (old_cluster, new_cluster) = (&old.topology, &new.topology);
    let review = &args.input.rebalance(&new)?;
    let mut warnings = cluster.warnings.clone();
    warnings.extend(confirm.warnings(&new, &review.mistakes));
    warnings.extend(from.obsolete_note(naming).into_iter().chain(cluster.obsolete.clone()));
    // Both sets of rules can be from one file.
    warnings.dedup_by(|one, other| one.text == other.text);
    let comparison = &old.compare(review).map_err(|error| Failure::because("no answer", &error))?;
    let compared = Compared {
        comparison,
        review,
        risk: Risks::new((&mapping, old_cluster), (&review.after, new_cluster)),
        from: Side { rule_args: &from, rules: rules[0], cluster: old_cluster },
        to: Side { rule_args: &to, rules: rules[1], cluster: new_cluster },
    };
    warnings.extend(restrictions_note(from_file, &from, &to));
    let mut report = compared.report(from_file).warnings(&warnings);
    let check = comparison.to().report();
    report.cluster =
        Some(Snapshot::new("with the new rules", check, (&review.after, new_cluster)).into());
    report.publish(&compared, args.report.format, &args.page)
}

/// A set of rules, and the cluster with its weights.
#[derive(Debug, Clone, Copy)]
struct Side<'a> {
    rule_args: &'a RuleArgs,
    rules: Rules,
    cluster: &'a Topology,
}

impl Side<'_> {
    /// The rules and the weights in words.
    fn lines(self) -> Vec<String> {
        let mut lines = rules_lines(self.rules, self.cluster, self.rule_args.tolerance());
        lines.extend(
            weights_text(self.cluster, self.rule_args).map(|text| format!("weights {text}")),
        );
        lines
    }

    /// The name of each rule, whether it is given, and its value.
    fn values(self) -> [(&'static str, bool, String); 9] {
        let Self { rule_args, rules, cluster } = self;
        let level =
            if rules.is_cluster_level() { "cluster".into() } else { rules.get_level().to_string() };
        let caps = caps_text(rules, cluster.at_most());
        let caps = if caps.is_empty() { "none".to_owned() } else { caps };
        let has_weights = !rule_args.weight.is_empty() || rule_args.weight_from.is_some();
        [
            ("replicas", rule_args.replicas.is_some(), rules.replicas().to_string()),
            ("min_dist", rule_args.min_dist.is_some(), rules.get_min_dist().to_string()),
            ("level", rule_args.level.is_some(), level),
            ("degradation", rule_args.degradation.is_some(), rules.get_degradation().to_string()),
            ("at_most", rule_args.at_most.is_some(), caps),
            (
                "max_load",
                !rule_args.max_load.is_empty(),
                max_load_text(cluster).unwrap_or("none".to_owned()),
            ),
            ("spread", rule_args.spread.is_some(), rules.is_spread().to_string()),
            ("tolerance", rule_args.tolerance.is_some(), rule_args.tolerance().to_string()),
            ("weight", has_weights, weights_text(cluster, rule_args).unwrap_or("equal".to_owned())),
        ]
    }
}

/// The worst loss of one domain, now and after the plan for the new rules.
#[derive(Debug, Clone, Copy, Serialize)]
struct Risks {
    now: Risk,
    to: Risk,
}

impl Risks {
    /// The risks at the coarsest level at which they differ. If they differ nowhere, those at the
    /// coarsest level with several domains.
    fn new(now: Placement<'_>, to: Placement<'_>) -> Self {
        let at = |level| Self { now: Risk::new(now, level, 1), to: Risk::new(to, level, 1) };
        let levels = named_levels(now.1).filter(|&level| now.1.domains(level).len() > 1);
        let all: Vec<_> = levels.map(at).collect();
        let changed = all.iter().find(|risks| risks.now.stopped != risks.to.stopped);
        changed.or(all.first()).copied().unwrap_or_else(|| at(Level::Volume))
    }
}

/// What the command reports.
#[derive(Debug, Serialize)]
struct Compared<'a> {
    #[serde(flatten)]
    comparison: &'a Comparison,
    risk: Risks,
    #[serde(skip)]
    review: &'a Review,
    #[serde(skip)]
    from: Side<'a>,
    #[serde(skip)]
    to: Side<'a>,
}

impl Compared<'_> {
    fn changes(&self) -> Vec<Survival> {
        survived_losses(self.comparison, self.to.cluster)
    }

    /// Both verdicts have exit status 0, since the command only answers a question.
    fn verdict(&self) -> Verdict {
        let is_worse = self.changes().iter().any(|change| change.is_worse);
        let is_ok = !is_worse && Verdict::for_plan(self.review.verdict) == Verdict::OK;
        if is_ok { Verdict::OK } else { Verdict::OK_BUT }
    }

    /// The first lines of the report: what the cluster survives with the new rules, and their price.
    fn head(&self) -> String {
        let verdict = self.verdict();
        let new = self.comparison.to();
        let changes = self.changes();
        let warning = self.review.drawbacks.iter().find(|drawback| drawback.is_warning);
        let change = changes.iter().find(|change| change.is_worse).or(changes.first());
        let first = match (warning, change) {
            (Some(warning), _) => format!("{verdict} {warning}"),
            (_, Some(Survival { text, subject, is_worse: true })) => {
                format!("{verdict} {subject} less: {text}")
            }
            _ if !new.report().is_clean() => format!("{verdict} problems remain"),
            (_, Some(Survival { text, subject, .. })) => {
                format!("{verdict}: {subject} more: {text}")
            }
            (_, None) => format!("{verdict}: the cluster survives the same losses"),
        };
        let plan = new.plan();
        let moves =
            if plan.is_empty() { "no move".to_owned() } else { plural(plan.moves(), "move") };
        let removals =
            if_any(plan.removals(), |count| format!(" and {}", plural(count, "removal")));
        format!("{first}\nthe change costs {moves}{removals}\n")
    }

    /// The warnings of the plan for the new rules, with their hints.
    fn warnings(&self) -> impl Iterator<Item = Note> {
        let Review { drawbacks, advice, topology, options, .. } = self.review;
        let wording = Wording { cluster: topology, options, max_loads: &[] };
        let warnings = drawbacks.iter().filter(|drawback| drawback.is_warning);
        warnings.map(move |warning| drawback_note(warning, advice, wording))
    }

    /// A note about the old rules that fall back to their defaults, since the new ones omit them.
    fn omissions_note(&self, from_file: &Input) -> Option<Note> {
        let pairs = self.from.values().into_iter().zip(self.to.values());
        let omitted = pairs.filter_map(|((name, was_given, old), (_, is_given, new))| {
            (was_given && !is_given && old != new)
                .then(|| format!("{name} is {new} instead of {old}"))
        });
        let omitted: Vec<_> = omitted.collect();
        let them = if omitted.len() == 1 { "it" } else { "them" };
        let reason = format!("the new rules don't repeat {them}");
        let hint = match (from_file, &self.to.rule_args.file) {
            (Input::File(path), None) => {
                Some(format!("--rules {} starts from the old rules", quoted_path(path)))
            }
            _ => None,
        };
        let note = Note::new("rules", omitted.join(", ")).because(reason).hints(hint);
        (!omitted.is_empty()).then_some(note)
    }

    /// The report. `from_file` has the old rules.
    fn report<'a>(&self, from_file: &Input) -> Report<'a> {
        let mut report = Report::new("compare", self.verdict().as_finding(), self.head());
        report.notes.extend(self.warnings().chain(self.omissions_note(from_file)));
        report.risks = vec![("now, ", self.risk.now), ("with the new rules, ", self.risk.to)];
        let mut survived: Vec<_> = self.changes().into_iter().map(|change| change.text).collect();
        if survived.is_empty() {
            survived.push("the same losses as with the old rules".to_owned());
        }
        let risks = report.risks.iter().map(|(when, risk)| format!("{when}{risk}"));
        let facts = &mut report.facts;
        facts.extend(Fact::list("old rules", self.from.lines()));
        facts.extend(Fact::list("new rules", self.to.lines()));
        facts.extend(Fact::list("costs", costs(self.comparison)));
        facts.extend(Fact::list("survives", survived));
        facts.extend(Fact::list("risk", risks).into_iter().map(|it| it.only(Medium::Text)));

        let words = "0..1 means that the rules guarantee 0, and this mapping survives 1. A new mapping \
                     is a bootstrap with the new rules, which ignores the current mapping.";
        let checks = [self.comparison.now(), self.comparison.to().report()];
        let has_stopped = checks.iter().any(|check| check.tolerated(Level::Volume).is_none());
        let none = if has_stopped { "none         some bases have no quorum\n" } else { "" };
        let legend = format!(
            "0..1         the rules guarantee 0; this mapping survives 1\n{none}\
             new mapping  a bootstrap with the new rules, which ignores the current mapping\n"
        );
        let results = table(self.comparison, self.to.cluster);
        report.sections.push(Section::new("Costs and benefits", words).table("Results", results));
        report.sections.push(Section::plain(legend));
        report
    }
}

/// A note if only the old rules drain or hold something.
fn restrictions_note(from_file: &Input, from: &RuleArgs, to: &RuleArgs) -> Option<Note> {
    let has_any = |rules: &RuleArgs| {
        !rules.drain.is_empty() || !rules.hold.is_empty() || !rules.hold_base.is_empty()
    };
    (has_any(from) && !has_any(to)).then(|| {
        let text = format!("only the old rules, {from_file}, drain or hold services or bases");
        let hint = "--drain, --hold and --hold-base do the same for the new rules";
        Note::with_hint("rules", text, hint)
    })
}

/// The plan for the new rules, and the moves that the old ones need too.
fn costs(comparison: &Comparison) -> Vec<String> {
    let new = comparison.to().plan();
    let mut costs = vec![new.to_string()];
    if new.is_minimal() && !new.is_empty() {
        costs.push("proven: no plan has fewer moves".to_owned());
    }
    match comparison.from().map(Outlook::plan) {
        None => costs.push("the cluster can't satisfy the old rules".to_owned()),
        Some(old) if old.is_empty() => {}
        Some(old) => {
            costs.push(format!("the old rules need {} too", plural(old.moves(), "move")));
        }
    }
    costs
}

/// How the new rules change the survived losses at one level.
#[derive(Debug)]
struct Survival {
    text: String,
    /// What changes: the guarantee of the rules, or only the mapping.
    subject: &'static str,
    is_worse: bool,
}

/// An entry for each level at which the new rules guarantee more or less than the old ones, or at
/// which the mapping survives less than now.
fn survived_losses(comparison: &Comparison, cluster: &Topology) -> Vec<Survival> {
    let (by_rules, by_mapping) = ("the new rules guarantee", "the cluster survives");
    let mut losses = Vec::new();
    for level in named_levels(cluster) {
        let [old, new] = comparison.rules().map(|rules| u32::from(rules.tolerated(level)));
        let Some(then) = comparison.to().report().tolerated(level) else {
            let text = "nothing: some bases have no quorum".to_owned();
            let is_worse = comparison.now().tolerated(level).is_some();
            losses.push(Survival { text, subject: by_mapping, is_worse });
            break;
        };
        let now = comparison.now().tolerated(level).unwrap_or(0);
        let (survived, subject, source, other) = match comparison.from() {
            // With held services, a plan may not reach what the rules guarantee.
            Some(_) if old != new => (new.min(then), by_rules, "with the old rules", old),
            None if then != now => (then, by_mapping, "now", now),
            _ if then < now => (then, by_mapping, "now", now),
            _ => continue,
        };
        let text = match survived {
            0 if then > 0 => format!("no guarantee for the loss of one {level}"),
            0 => format!("the loss of one {level} can stop bases"),
            _ => format!("loss of any {}", plural(survived, level)),
        };
        let text = format!("{text} (survives {other} {source})");
        losses.push(Survival { text, subject, is_worse: survived < other });
    }
    losses
}

/// A mapping with its rules, and the plan that leads to it.
type Column<'a> = (Rules, Option<&'a Plan>, &'a CheckReport);

/// A column for each mapping, and a row for each value.
fn table(comparison: &Comparison, cluster: &Topology) -> Table {
    fn column(outlook: &Outlook) -> Column<'_> {
        (outlook.rules(), Some(outlook.plan()), outlook.report())
    }
    let columns = [
        Some((comparison.rules()[0], None, comparison.now())),
        comparison.from().map(column),
        Some(column(comparison.to())),
        comparison.anew().map(column),
    ];
    let mut rows = Vec::<Vec<_>>::new();
    let mut push = |title: &str, value: &dyn Fn(Column<'_>) -> String| {
        let values = columns.map(|column| column.map(value).unwrap_or_default());
        if values.iter().any(|value| !value.is_empty()) {
            rows.push([title.to_owned()].into_iter().chain(values).map(Cell::new).collect());
        }
    };
    let text = |number: Option<usize>| number.map(|it| it.to_string()).unwrap_or_default();
    push("moves", &|(_, plan, _)| text(plan.map(Plan::moves)));
    push("removals", &|(_, plan, _)| text(plan.map(Plan::removals).filter(|&it| it > 0)));
    push("problems", &|(_, _, report)| report.breaches().to_string());
    for level in named_levels(cluster) {
        let title = format!("{level}s that can fail");
        push(&title, &|(rules, _, report)| tolerated(rules.tolerated(level), report, level));
    }
    push("bases per service", &|(_, _, report)| loads(report).to_string());
    Table::new(["", ">now", ">old rules", ">new rules", ">new mapping"]).rows(rows)
}

/// The number of domains that can fail: `0..1` if the rules guarantee 0 and the mapping survives 1.
fn tolerated(guaranteed: u16, report: &CheckReport, level: Level) -> String {
    match report.tolerated(level) {
        None => "none".to_owned(),
        Some(found) if found > guaranteed.into() => format!("{guaranteed}..{found}"),
        Some(found) => found.to_string(),
    }
}

/// The smallest and the largest load of the available services.
fn loads(report: &CheckReport) -> Band {
    let available = || report.loads().iter().filter(|load| load.is_available());
    let loads = || available().map(ServiceLoad::load);
    Band { floor: loads().min().unwrap_or(0), ceil: loads().max().unwrap_or(0) }
}
