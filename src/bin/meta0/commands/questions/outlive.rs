//! `meta0 outlive`: changes with which a cluster survives a loss.

use clap::Args;
use meta0::files::Setup;
use meta0::questions::Way;
use meta0::{CheckOptions, CheckReport, Level, Rules, Topology};
use serde::Serialize;
use serde_json::{Value, json};

use crate::args::{FormatArgs, InputArgs, PageArgs, level, order, require_level, up_to};
use crate::failure::Failure;
use crate::failure::advice::risk_text;
use crate::output::reject_overwrites;
use crate::report::{
    Cell, Fact, Medium, Report, Risk, Section, Snapshot, Table, Verdict, load_change,
};
use crate::text::note::{Hint, Note};
use crate::text::words::{agree, caps_text, if_any, plural};

const HELP: &str = "\
Example: how can the cluster survive the loss of any site? Of any 2 racks?
  meta0 outlive 1 site --services services.json --mapping mapping.json --min-dist 2
  meta0 outlive 2 racks --services services.json --mapping mapping.json --min-dist 2";

/// Find the smallest changes with which the cluster survives a loss.
///
/// The report lists changes of rules, replicas or services, and their effect on the loads. Changes
/// without new services come first, then changes with the fewest moves. After any listed change, no
/// base loses its quorum, whichever domains fail. No plan is written.
#[derive(Debug, Args)]
#[command(after_long_help = HELP)]
#[command(mut_args(|option| order(option, "INPUT html format")))]
pub(crate) struct OutliveArgs {
    /// Number of domains that fail together
    #[arg(value_name = "N", value_parser = up_to(u16::MAX))]
    losses: u16,

    /// Level of these domains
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
    let (setup, warnings) = args.input.setup_for_question()?;
    let (Setup { topology: cluster, mapping, options, .. }, rules) =
        (&setup, rule_args.to_rules()?);
    require_level(cluster, level)?;
    let ways = setup
        .ways_to_outlive(level, losses)
        .map_err(|error| Failure::because("no answer", &error))?;
    let target = rule_args.restrict(cluster, Some(mapping))?;
    let holds = !options.get_hold().is_empty() || !options.get_hold_bases().is_empty();
    let obstacle = if target.available() < losses.into() {
        "even twice the services are too few"
    } else if holds || target.put_locked().next().is_some() {
        "too many services or bases are held or put-locked"
    } else {
        "the maximum loads leave no room"
    };
    let risk = Risk::new((mapping, cluster), level, losses);
    let outlived = Outlived { risk, ways: &ways, cluster, obstacle };
    let check = CheckOptions::new(rules).tolerance(rule_args.tolerance());
    let check = mapping.check(cluster, &check);
    let mut report = outlived.report(rules, &check).warnings(&warnings);
    report.cluster = Some(Snapshot::new("now", &check, (mapping, cluster)).into());
    report.publish(&outlived, args.report.format, &args.page)
}

#[derive(Debug, Serialize)]
struct Outlived<'a> {
    /// The worst loss now.
    #[serde(flatten)]
    risk: Risk,
    ways: &'a [Way],
    #[serde(skip)]
    cluster: &'a Topology,
    /// The reason if there is no way.
    #[serde(skip)]
    obstacle: &'static str,
}

impl Outlived<'_> {
    const fn verdict(&self) -> Verdict {
        match self.risk {
            _ if self.ways.is_empty() => Verdict::NOT_OK,
            Risk { stopped: 0, without_quorum: 0, .. } => Verdict::OK,
            _ => Verdict::AT_RISK,
        }
    }

    /// The risk now, as a sentence.
    fn risk_text(&self) -> String {
        let Risk { level, losses, stopped, .. } = self.risk;
        let lost = plural(losses, level);
        match stopped {
            0 if self.risk.without_quorum > 0 => {
                let have = agree(self.risk.without_quorum, "base has", "bases have");
                format!("{have} stopped already; no loss of {lost} can stop another one now")
            }
            0 if self.ways.is_empty() => {
                format!("no loss of {lost} can stop a base now, but no rules guarantee this")
            }
            0 => format!("no loss of {lost} can stop a base now"),
            bases => {
                let share = self.risk.share();
                format!("the loss of {lost} can stop {} now, with {share}", plural(bases, "base"))
            }
        }
    }

    /// The first lines of the text and of the page: the risk, and whether a change prevents it. The
    /// page names a change, since it has no hints.
    fn heads(&self, rules: Rules) -> [String; 2] {
        let effect = if self.risk.stopped == 0 { "keeps it so" } else { "prevents this" };
        let none = format!("no change was found that {effect}: {}", self.obstacle);
        let lines = match self.ways.first() {
            None => [none.clone(), none],
            Some(first) => [
                format!("each change below {effect}; proven: no plan for it has fewer moves"),
                format!("the smallest change that {effect}: {}", changes_in_words(first, rules)),
            ],
        };
        lines.map(|line| format!("{}: {}\n{line}\n", self.verdict(), self.risk_text()))
    }

    /// Two facts of the page for each way: the change, and its price in load.
    fn facts(&self, rules: Rules, now: &CheckReport) -> impl Iterator<Item = Fact> {
        let facts = self.ways.iter().zip(1..).flat_map(move |(way, number)| {
            let moves = plural(way.outlook().plan().moves(), "move");
            let change = format!("{}, with {moves}", changes_in_words(way, rules));
            let loads = load_change(now, way.outlook().report());
            let loads = loads.map(|text| Fact::new("  loads", text));
            [Fact::new(format!("change {number}"), change)].into_iter().chain(loads)
        });
        facts.map(|fact| fact.only(Medium::Page))
    }

    /// A way with its moves, its risks, and its price in load.
    fn hint(&self, way: &Way, rules: Rules, now: &CheckReport) -> Hint {
        let outlook = way.outlook();
        let plan = outlook.plan();
        let removals =
            if_any(plan.removals(), |count| format!(" and {}", plural(count, "removal")));
        let changes = changes(way, rules, self.cluster);
        let mut caveats: Vec<_> = outlook.warnings().iter().map(risk_text).collect();
        caveats.extend(load_change(now, outlook.report()));
        Hint {
            text: format!("{changes}, with {}{removals}", plural(plan.moves(), "move")),
            caveats,
        }
    }

    /// The report. `rules` are the current ones, and `now` is the check with them.
    fn report<'a>(&self, rules: Rules, now: &CheckReport) -> Report<'a> {
        let [head, page_head] = self.heads(rules);
        let mut report = Report::new("outlive", self.verdict().as_finding(), head);
        report.page_head = Some(page_head);
        report.facts.extend(self.facts(rules, now));
        report.risks.push(("", self.risk));
        let hints = self.ways.iter().map(|way| self.hint(way, rules, now));
        let risk = Note::new("loss", self.risk_text()).hints(hints);
        let is_safe = self.risk.stopped == 0 && self.risk.without_quorum == 0;
        report.notes.push(if is_safe { risk } else { risk.problem() });
        if self.risk.stopped > 0 && self.risk.without_quorum > 0 {
            let text =
                agree(self.risk.without_quorum, "base has", "bases have") + " stopped already";
            report.notes.push(Note::new("not_counted", text).problem());
        }
        if !self.ways.is_empty() {
            let words = "After each of these changes, the loss stops no base. No plan for these \
                         changes has fewer moves.";
            let table =
                Table::new([">moves", ">removals", "change"]).rows(self.ways.iter().map(|way| {
                    let plan = way.outlook().plan();
                    [
                        Cell::new(plan.moves()),
                        Cell::positive(plan.removals()),
                        Cell::new(changes(way, rules, self.cluster)),
                    ]
                }));
            let section = Section::new("Changes", words).table("Rules and services", table);
            // The text has the same in its hints.
            report.sections.push(section.text(String::new()));
        }
        report
    }
}

/// The new services of a way, and the options that differ from the current rules.
fn changes(way: &Way, old: Rules, cluster: &Topology) -> String {
    let new = way.outlook().rules();
    let (new_keys, old_keys) = (json!(new), json!(old));
    // A way never changes the level, but its default depends on the minimum distance.
    let keys = new_keys.as_object().into_iter().flatten().rev();
    let differing = keys.filter(|&(key, value)| key != "level" && old_keys.get(key) != Some(value));
    let option = |(key, value): (&String, &Value)| {
        let value = match value {
            // This cap allows everything. It only overrides the caps of a rules file.
            Value::Object(caps) if caps.is_empty() && cluster.at_most().next().is_none() => {
                format!("{}={}", Level::Site, new.replicas())
            }
            Value::Object(_) => caps_text(new, cluster.at_most()),
            value => value.to_string(),
        };
        format!("--{} {value}", key.replace('_', "-"))
    };
    let options: Vec<_> = differing.map(option).collect();
    with_additions(way, (!options.is_empty()).then(|| options.join(" ")))
}

/// Like [`changes`], for readers who don't know the options.
fn changes_in_words(way: &Way, old: Rules) -> String {
    let new = way.outlook().rules();
    let (apart, lost) =
        (new.get_min_dist().level(), plural(new.get_degradation(), new.get_level()));
    let degradation = match new.get_degradation() {
        0 => "no rule for degradation".to_owned(),
        _ => format!("a quorum after the loss of {lost}"),
    };
    let rules = [
        (new.replicas() != old.replicas(), plural(new.replicas(), "replica") + " of each base"),
        (new.get_min_dist() != old.get_min_dist(), format!("replicas on different {apart}s")),
        (new.get_degradation() != old.get_degradation(), degradation),
    ];
    let caps = Level::ALL.map(|level| {
        let text = match new.get_at_most(level) {
            Some(cap) => format!("at most {} of a base in a {level}", plural(cap, "replica")),
            None => format!("any number of replicas of a base in a {level}"),
        };
        (new.get_at_most(level) != old.get_at_most(level), text)
    });
    let changed = rules.into_iter().chain(caps).filter(|(is_changed, _)| *is_changed);
    with_additions(way, changed.map(|(_, text)| text))
}

/// The new services of a way, followed by its changes of rules.
fn with_additions(way: &Way, rules: impl IntoIterator<Item = String>) -> String {
    let changes: Vec<_> = way.additions().iter().map(ToString::to_string).chain(rules).collect();
    if changes.is_empty() { "only a rebalance".to_owned() } else { changes.join(", ") }
}
