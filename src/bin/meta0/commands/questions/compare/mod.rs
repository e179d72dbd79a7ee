//! `meta0 compare`: costs and benefits of other rules.

mod table;

use clap::{Args, ValueHint};
use meta0::files::RulesFile;
use meta0::questions::Comparison;
use meta0::review::{Concern, Relevance, Review};
use meta0::{Level, Rules, RulesInForce, Topology};
use serde::Serialize;

use self::table::Destroyed;
use crate::args::Cluster;
use crate::args::{InputArgs, PageArgs, ReportArgs, RuleArgs, default_rules_file, file, order};
use crate::cluster::added::added_text;
use crate::cluster::topology::named_levels;
use crate::failure::Failure;
use crate::input::{FileKind, Input, Placement};
use crate::notes::plan::first_line_text;
use crate::output::{reject_overwrites, reject_shared_stdin};
use crate::report::{
    Assessment, Fact, Medium, Report, Risk, RoomChange, Snapshot, Verdict, max_load_text,
    rules_lines, weights_text,
};
use crate::text::note::{About, Note};
use crate::text::selection::Detail;
use crate::text::words::{caps_text, escaped, grouped, if_any, plural, quoted_path};

const HELP: &str = "\
Example: what do 2 more replicas cost, and what do they give?
  meta0 compare --replicas 5 --services services.json --mapping mapping.json";

/// Compare the costs and benefits of other rules.
///
/// The report shows the moves, the losses that the cluster survives, and the loads, for the old
/// rules and the new ones. Each set of rules has its own weights. No plan is written.
#[derive(Debug, Args)]
#[command(after_long_help = HELP)]
#[command(mut_args(|option| order(option, "from-rules INPUT level degradation at-most format")))]
pub(crate) struct CompareArgs {
    /// File with the old rules. All other options give the new rules [default: `$META0_RULES`, the
    /// file of --rules, or else the default rules]
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, value_parser = file())]
    #[arg(help_heading = "Rules")]
    from_rules: Option<Input>,

    #[command(flatten)]
    input: InputArgs,

    #[command(flatten)]
    page: PageArgs,

    #[command(flatten)]
    report: ReportArgs,
}

impl CompareArgs {
    /// The file with the old rules. Without --from-rules, they are the rules that are in force.
    fn old_rules_file(&self) -> Option<Input> {
        let file = self.from_rules.clone().or_else(|| default_rules_file().map(Input::File));
        file.or_else(|| self.input.rules.file.clone())
    }
}

/// Reads the file of the old rules, and that of the new rules if there is one. Either can have the
/// digits and `location_from_address`, since they belong to the namespace.
fn read_rules(from_file: Option<&Input>, to: &mut RuleArgs) -> Result<RuleArgs, Failure> {
    let from = from_file.map(RuleArgs::read).transpose()?.unwrap_or_default();
    to.read_file()?;
    if let (Some(from_file), Some(old), Some(new)) =
        (from_file, from.merged.digits, to.merged.digits)
        && old != new
    {
        return Err(Failure::new(format!(
            "{from_file} has {old} digits, but the new rules have {new}: a namespace can't change \
             them"
        )));
    }
    to.merged.digits = to.merged.digits.or(from.merged.digits);
    to.merged.location_from_address =
        to.merged.location_from_address.or(from.merged.location_from_address);
    to.wants_stats = from.weighs_by_stats();
    Ok(from)
}

pub(crate) fn run(mut args: CompareArgs) -> Result<Verdict, Failure> {
    let from_file = args.old_rules_file();
    let from_file = from_file.as_ref();
    let mut from = read_rules(from_file, &mut args.input.rules)?;
    args.input.fetch()?;
    let mut inputs = args.input.inputs().to_vec();
    inputs.push(("--from-rules", from_file));
    reject_overwrites(&inputs, &args.page.outputs())?;

    reject_shared_stdin(&inputs)?;

    // Each set of rules can take its weights from another column, and so reads the list for itself.
    let list = args.input.cluster.services()?.buffered(FileKind::SERVICES)?;
    *args.input.cluster.services_mut() = Some(list);
    let to = &args.input.rules;
    from.merged.digits = to.merged.digits;
    from.merged.location_from_address = to.merged.location_from_address;
    from.live.states.clone_from(&to.live.states);
    let (mut cluster, mapping) = args.input.read()?;
    let has_same_list = from.merged.weight_from == to.merged.weight_from;
    let mut old_cluster =
        if has_same_list { cluster.clone() } else { args.input.cluster.read(&from)? };
    let old = to.measured(from.setup(&mut old_cluster, mapping.clone(), args.input.confirm)?);
    let new = to.measured(to.setup(&mut cluster, mapping, args.input.confirm)?);
    let mapping = &new.mapping;
    let review = &args.input.rebalance(&new)?;

    let mut warnings = args.input.warnings(&cluster, &new)?;
    // Both sets of rules can be from one file.
    let is_new = |note: &Note| warnings.iter().all(|other| other.text != note.text);
    warnings.extend(old_cluster.obsolete.take().filter(is_new));
    warnings.extend(from_file.and_then(|file| restrictions_note(file, &from, to)));

    let comparison = &old.compare(review).map_err(|error| Failure::because("no answer", &error))?;
    let planned = (&review.after, &new.topology);
    let check = &comparison.to.report;
    let mut after = Snapshot::new("with the new rules", check, planned);
    let mut before = Snapshot::new("now", &comparison.now, (mapping, &old.topology));
    // Sizes that one set of rules lacks, or takes from another column, describe the same disks.
    let had_sizes = before.sized_space().is_some();
    if had_sizes && after.sized_space().is_none() {
        after.sizes = &old.topology;
    } else if !had_sizes || old_cluster.weight_source != cluster.weight_source {
        before.sizes = cluster.unresized.as_ref().unwrap_or(&new.topology);
    }
    let [old_rules, new_rules] = comparison.rules().map(RulesInForce::to_rules);
    let compared = Compared {
        space: after.room_since(Some(before)),
        comparison,
        review,
        findings: Assessment::of_plan("compare", review, mapping, to).findings(),
        destroyed: Destroyed::all(comparison, (mapping, &new.topology)),
        risk: Risks::new((mapping, &old.topology), planned),
        from: Side {
            rule_args: &from,
            rules: old_rules,
            cluster: &old.topology,
            listed: &old_cluster,
        },
        to: Side { rule_args: to, rules: new_rules, cluster: &new.topology, listed: &cluster },
    };
    let mut report = compared.report(from_file).warnings(&warnings).notes(cluster.notes.clone());
    report.facts.extend(Fact::list("added", added_text(&new.topology, Some(check))));
    report.cluster = Some(after.into());
    report.detail(Detail::by_option(args.report.all)).publish(
        &compared,
        args.report.format,
        &args.page,
    )
}

/// One rule of a set of rules.
struct Setting {
    name: &'static str,
    /// Whether an option or a file gives the value. Otherwise it is the default.
    is_given: bool,
    value: String,
}

/// A set of rules, and the cluster with its weights.
#[derive(Debug, Clone, Copy)]
struct Side<'a> {
    rule_args: &'a RuleArgs,
    /// The rules in force.
    rules: Rules,
    cluster: &'a Topology,
    listed: &'a Cluster,
}

impl Side<'_> {
    /// The rules and the weights in words.
    fn lines(self) -> Vec<String> {
        let mut lines = rules_lines(self.rules, self.cluster, self.rule_args);
        if let Some(weights) = weights_text(self.cluster, self.listed.weight_credit.as_deref()) {
            lines.push(format!("weights {weights}"));
        }
        lines
    }

    /// All rules, in the same order for both sides.
    fn settings(self) -> [Setting; 9] {
        let Self { rule_args, rules, cluster, listed } = self;
        let level =
            if rules.is_cluster_level() { "cluster".into() } else { rules.get_level().to_string() };
        let caps = caps_text(rules, cluster.at_most());
        let caps = if caps.is_empty() { "none".to_owned() } else { caps };
        let RulesFile { size, weight, weight_from, .. } = &rule_args.merged;
        let has_weights = !size.is_empty() || !weight.is_empty() || weight_from.is_some();
        let max_load = max_load_text(cluster).unwrap_or("none".to_owned());
        let weights =
            weights_text(cluster, listed.weight_credit.as_deref()).unwrap_or("equal".to_owned());
        let degradation = rules.get_degradation().to_string();
        let setting = |name, is_given, value| Setting { name, is_given, value };
        [
            setting("replicas", rule_args.merged.replicas.is_some(), rules.replicas().to_string()),
            setting(
                "min_dist",
                rule_args.merged.min_dist.is_some(),
                rules.get_min_dist().to_string(),
            ),
            setting("level", rule_args.merged.level.is_some(), level),
            setting("degradation", rule_args.merged.degradation.is_some(), degradation),
            setting("at_most", rule_args.merged.at_most.is_some(), caps),
            setting("max_load", !rule_args.merged.max_load.is_empty(), max_load),
            setting("spread", rule_args.merged.spread.is_some(), rules.is_spread().to_string()),
            setting(
                "tolerance",
                rule_args.merged.tolerance.is_some(),
                rule_args.tolerance().to_string(),
            ),
            setting("weight", has_weights, weights),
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
    fn new(current: Placement<'_>, planned: Placement<'_>) -> Self {
        let risks_at =
            |level| Self { now: Risk::new(current, level, 1), to: Risk::new(planned, level, 1) };
        let (_, cluster) = current;
        let levels = named_levels(cluster).filter(|&level| cluster.domains(level).len() > 1);
        let by_level: Vec<_> = levels.map(risks_at).collect();
        let changed = by_level.iter().find(|risks| risks.now.stopped != risks.to.stopped);
        changed.or(by_level.first()).copied().unwrap_or_else(|| risks_at(Level::Volume))
    }
}

/// What the command reports.
#[derive(Debug, Serialize)]
struct Compared<'a> {
    #[serde(flatten)]
    comparison: &'a Comparison,
    risk: Risks,
    destroyed: Vec<Destroyed>,
    #[serde(flatten)]
    space: Option<RoomChange>,
    /// Those of a rebalance with the new rules.
    #[serde(skip)]
    findings: Vec<Note>,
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

    /// The first lines of the report: what the cluster survives with the new rules, and their
    /// price.
    fn head(&self) -> String {
        let verdict = self.verdict();
        let new = &self.comparison.to;
        let changes = self.changes();
        let main = self.findings.iter().find(|note| note.relevance == Relevance::Main);
        let change = changes.iter().find(|change| change.is_worse).or(changes.first());
        let data = self.destroyed.iter().find(|loss| loss.now > 0 || loss.to > 0);
        let first = match (main, change, data) {
            (Some(main), _, _) if main.is_warning() => {
                format!("{verdict} {}", escaped(&first_line_text(main)))
            }
            (_, Some(Survival { text, subject, is_worse: true }), _) => {
                format!("{verdict} {subject} less safe: the cluster survives {text}")
            }
            _ if !new.report.is_clean() => format!("{verdict} problems remain"),
            (_, _, Some(loss)) => format!("{verdict}: {}", destroyed_text(loss)),
            (_, Some(Survival { text, subject, .. }), _) => {
                format!("{verdict}: {subject} safer: the cluster survives {text}")
            }
            (Some(main), None, _) if main.about == About::Concern(Concern::Load) => {
                format!("{verdict}: {}", main.text)
            }
            (_, None, _) => format!("{verdict}: the cluster survives the same losses"),
        };

        let plan = &new.plan;
        let moves =
            if plan.is_empty() { "no move".to_owned() } else { plural(plan.moves(), "move") };
        let removals =
            if_any(plan.removals(), |count| format!(" and {}", plural(count, "removal")));
        let space = self.space.and_then(RoomChange::line).unwrap_or_default();
        format!("{first}\nthe change costs {moves}{removals}\n{space}")
    }

    /// A note about the old rules that fall back to their defaults, since the new ones omit them.
    fn omissions_note(&self, from_file: Option<&Input>) -> Option<Note> {
        let mut omitted = Vec::new();
        for (old, new) in self.from.settings().into_iter().zip(self.to.settings()) {
            if old.is_given && !new.is_given && old.value != new.value {
                omitted.push(format!("{} is {} instead of {}", old.name, new.value, old.value));
            }
        }
        let reason = match omitted.len() {
            0 => return None,
            1 => "the new rules don't repeat it",
            _ => "the new rules don't repeat them",
        };

        let mut note = Note::new("rules", omitted.join(", ")).because(reason);
        if let Some(Input::File(path)) = from_file
            && self.to.rule_args.file.is_none()
        {
            note = note.hint(format!("--rules {} starts from the old rules", quoted_path(path)));
        }
        Some(note)
    }

    /// The report. `from_file` has the old rules.
    fn report<'a>(&self, from_file: Option<&Input>) -> Report<'a> {
        let mut report = Report::new("compare", self.verdict(), self.head());
        // Omitted rules can be the cause of the findings.
        report.notes.extend(self.omissions_note(from_file));
        report.notes.extend_from_slice(&self.findings);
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
        facts.extend(Fact::list("data", self.destroyed.iter().map(destroyed_text)));
        facts.extend(Fact::list("risk", risks).into_iter().map(|fact| fact.only(Medium::Text)));

        report.sections.extend(table::sections(self.comparison, &self.destroyed, self.to.cluster));
        report
    }
}

/// The bases that a loss destroys now, and with the new rules.
fn destroyed_text(loss: &Destroyed) -> String {
    let now = if loss.now == 0 { "no base".to_owned() } else { plural(loss.now, "base") };
    let planned = if loss.to == 0 { "none".to_owned() } else { grouped(loss.to) };
    format!(
        "the loss of one {} would destroy {now} now, and {planned} with the new rules",
        loss.level
    )
}

/// A note if only the old rules drain or hold something.
fn restrictions_note(from_file: &Input, from: &RuleArgs, to: &RuleArgs) -> Option<Note> {
    let has_any = |rules: &RuleArgs| {
        let RulesFile { drained, held, held_bases, .. } = &rules.merged;
        !drained.is_empty() || !held.is_empty() || !held_bases.is_empty()
    };
    if !has_any(from) || has_any(to) {
        return None;
    }
    let text = format!("only the old rules, {from_file}, drain or hold services or bases");
    let hint = "--drain, --hold and --hold-base do the same for the new rules";
    Some(Note::with_hint("rules", text, hint))
}

/// The plan for the new rules, and the moves that the old ones need too.
fn costs(comparison: &Comparison) -> Vec<String> {
    let new = &comparison.to.plan;
    let mut costs = vec![new.to_string()];
    if new.is_minimal() && !new.is_empty() {
        costs.push("proven: no plan has fewer moves".to_owned());
    }
    match comparison.from.as_ref().map(|outlook| &outlook.plan) {
        None => costs.push("the cluster can't satisfy the old rules".to_owned()),
        Some(old) if old.is_empty() => {}
        Some(old) => {
            costs.push(format!(
                "with the old rules, a rebalance takes {}",
                plural(old.moves(), "move")
            ));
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

/// The subjects of a [`Survival`].
const BY_RULES: &str = "the new rules are";
const BY_MAPPING: &str = "the new mapping is";

/// An entry for each level at which the new rules guarantee more or less than the old ones, or at
/// which the mapping survives less than now.
fn survived_losses(comparison: &Comparison, cluster: &Topology) -> Vec<Survival> {
    let [old_rules, new_rules] = comparison.rules();
    let can_satisfy_old = comparison.from.is_some();
    let mut changes = Vec::new();
    for level in named_levels(cluster) {
        let current = comparison.now.tolerated(level);
        let Some(planned) = comparison.to.report.tolerated(level) else {
            // A base without a quorum lacks it at every level, so one entry is enough.
            let text = "no further failure: some bases have no quorum".to_owned();
            changes.push(Survival { text, subject: BY_MAPPING, is_worse: current.is_some() });
            break;
        };
        let current = current.unwrap_or(0);
        let old_guarantee = u32::from(old_rules.tolerated(level));
        let new_guarantee = u32::from(new_rules.tolerated(level));

        if can_satisfy_old && old_guarantee != new_guarantee {
            // With held services, a plan may not reach what the rules guarantee.
            let guaranteed = new_guarantee.min(planned);
            let loss = loss_text(level, guaranteed, planned);
            let text = format!("{loss} ({old_guarantee} with the old rules)");
            changes.push(Survival {
                text,
                subject: BY_RULES,
                is_worse: guaranteed < old_guarantee,
            });
        } else if planned < current || (planned > current && !can_satisfy_old) {
            let text = format!("{} ({current} now)", loss_text(level, planned, planned));
            changes.push(Survival { text, subject: BY_MAPPING, is_worse: planned < current });
        }
    }
    changes
}

/// A number of `survived` losses in words. The planned mapping survives `planned` losses, which can
/// be more than the rules guarantee.
fn loss_text(level: Level, survived: u32, planned: u32) -> String {
    match survived {
        0 if planned > 0 => format!("the loss of a {level} only by chance"),
        0 => format!("no loss of a {level}"),
        _ => format!("the loss of any {}", plural(survived, level)),
    }
}
