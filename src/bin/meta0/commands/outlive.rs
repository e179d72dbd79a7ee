//! `meta0 outlive`: changes with which a cluster survives a loss.

use clap::{Args, value_parser};
use meta0::{CheckOptions, Level, Rules, Way};
use serde::Serialize;
use serde_json::{Value, json};

use crate::args::{FormatArgs, InputArgs, PageArgs, level, order, require_level};
use crate::failure::Failure;
use crate::output::reject_overwrites;
use crate::report::{Cell, Report, Risk, Section, Snapshot, Table, Verdict};
use crate::words::{caps_text, if_any, plural};

const HELP: &str = "\
Example: how can the cluster survive the loss of any site? Of any 2 racks?
  meta0 outlive 1 site --services services.json --mapping mapping.json --min-dist 2
  meta0 outlive 2 racks --services services.json --mapping mapping.json --min-dist 2";

/// Find the smallest changes with which the cluster survives a loss.
///
/// The report lists changes of rules, replicas or services, those without new services first, then
/// those with the fewest moves.
/// After each of them, no base loses its quorum, whichever domains fail. No plan is written.
#[derive(Debug, Args)]
#[command(after_long_help = HELP)]
#[command(mut_args(|option| order(option, "INPUT html")))]
pub(crate) struct OutliveArgs {
    /// Number of domains that fail together
    #[arg(value_name = "N", value_parser = value_parser!(u16).range(1..))]
    losses: u16,

    /// Their level
    #[arg(value_name = "LEVEL", value_parser = level())]
    lost: Level,

    #[command(flatten)]
    input: InputArgs,

    #[command(flatten)]
    page: PageArgs,

    #[command(flatten)]
    report: FormatArgs,
}

pub(crate) fn run(mut args: OutliveArgs) -> Result<Verdict, Failure> {
    args.input.open()?;
    reject_overwrites(&args.input.inputs(), &args.page.outputs())?;
    let (rule_args, level, losses) = (&args.input.rules, args.lost, args.losses);
    let rules = rule_args.to_rules()?;
    let (cluster, mapping, inspection) = args.input.inspect_for_question()?;
    let cluster = &cluster.topology;
    require_level(cluster, level)?;
    let options = rule_args.options(rules, (&mapping, cluster), &inspection.kept)?;
    let ways = mapping
        .ways_to_outlive(cluster, level, losses, &options)
        .map_err(|error| Failure::because("no answer", &error))?;
    let outlived = Outlived { risk: Risk::new((&mapping, cluster), level, losses), ways: &ways };
    let check = CheckOptions::new(rules).tolerance(rule_args.tolerance());
    let check = args.page.is_requested().then(|| mapping.check(cluster, &check));
    let mut report = outlived.report(rules).warnings(&inspection.warnings);
    report.cluster = check.as_ref().map(|it| Snapshot::new("now", it, (&mapping, cluster)).into());
    report.publish(&outlived, args.report.format, &args.page)
}

#[derive(Debug, Serialize)]
struct Outlived<'a> {
    /// The worst loss now.
    #[serde(flatten)]
    risk: Risk,
    ways: &'a [Way],
}

impl Outlived<'_> {
    const fn verdict(&self) -> Verdict {
        match self.risk {
            _ if self.ways.is_empty() => Verdict::NOT_OK,
            Risk { stopped: 0, without_quorum: 0, .. } => Verdict::OK,
            _ => Verdict::AT_RISK,
        }
    }

    /// The first two lines of the report: the risk, and whether a change prevents it.
    fn head(&self) -> String {
        let Risk { level, losses, stopped: at_risk, without_quorum, .. } = self.risk;
        let lost = plural(losses, level);
        let risk = match at_risk {
            0 => format!("no loss of {lost} can stop a base now"),
            bases => {
                let (bases, share) = (plural(bases, "base"), self.risk.share());
                format!("the loss of {lost} can stop {bases} now, with {share}")
            }
        };
        let stopped =
            if_any(without_quorum, |bases| format!("; {} already stopped", plural(bases, "base")));
        let ways = match (self.ways, at_risk) {
            ([], _) => {
                "no change was found that prevents this: too many services or bases are held or \
                 put-locked, or even twice the services are too few"
            }
            (_, 0) => "each of these changes keeps it so:",
            _ => "each of these changes prevents this:",
        };
        format!("{}: {risk}{stopped}\n{ways}\n", self.verdict())
    }

    /// The report. `rules` are the current ones.
    fn report<'a>(&self, rules: Rules) -> Report<'a> {
        let mut report = Report::new("outlive", self.verdict().as_finding(), self.head());
        report.risks.push(("", self.risk));
        if !self.ways.is_empty() {
            let words = "After each of these changes, the loss stops no base. No plan for these \
                         changes has fewer moves.";
            let table =
                Table::new([">moves", ">removals", "change"]).rows(self.ways.iter().map(|way| {
                    let plan = way.outlook().plan();
                    [
                        Cell::new(plan.moves()),
                        Cell::positive(plan.removals()),
                        Cell::new(changes(way, rules)),
                    ]
                }));
            report.sections = vec![
                Section::new("Changes", words).table("Rules and services", table),
                Section::plain("proven: no plan for these changes has fewer moves\n"),
            ];
        }
        report
    }
}

/// The new services of a way, and the options that differ from the current rules.
fn changes(way: &Way, old: Rules) -> String {
    let new = way.outlook().rules();
    let (new_keys, old_keys) = (json!(new), json!(old));
    // A way never changes the level, but its default depends on the minimum distance.
    let keys = new_keys.as_object().into_iter().flatten().rev();
    let differing = keys.filter(|&(key, value)| key != "level" && old_keys.get(key) != Some(value));
    let option = |(key, value): (&String, &Value)| {
        let value = match value {
            // This cap allows everything. It only overrides the caps of a rules file.
            Value::Object(caps) if caps.is_empty() => format!("{}={}", Level::Site, new.replicas()),
            Value::Object(_) => caps_text(new, []),
            value => value.to_string(),
        };
        format!("--{} {value}", key.replace('_', "-"))
    };
    let options: Vec<_> = differing.map(option).collect();
    let mut changes: Vec<_> = way.additions().iter().map(ToString::to_string).collect();
    changes.extend((!options.is_empty()).then(|| options.join(" ")));
    if changes.is_empty() { "only a rebalance".to_owned() } else { changes.join(", ") }
}
