//! `meta0 outlive`: changes with which a cluster survives a loss.

use clap::Args;
use itertools::Itertools;
use meta0::files::Setup;
use meta0::questions::Way;
use meta0::reports::Addition;
use meta0::{CheckOptions, CheckReport, Level, RebalanceOptions, Rules, Topology};
use serde::Serialize;

use crate::args::{InputArgs, PageArgs, ReportArgs, level, order, require_level, up_to};
use crate::cluster::topology::restricted;
use crate::failure::Failure;
use crate::failure::advice::risk_lines;
use crate::output::reject_overwrites;
use crate::report::{Medium, Mention, Report, Risk, RoomChange, Snapshot, Verdict, load_change};
use crate::text::hardware::{purchase, trial};
use crate::text::note::{Hint, Note};
use crate::text::selection::Detail;
use crate::text::words::{agree, if_any, joined_caps, plural};

const HELP: &str = "\
Example: how can the cluster survive the loss of any site? Of any 2 racks?
  meta0 outlive 1 site --services services.json --mapping mapping.json
  meta0 outlive 2 racks --services services.json --mapping mapping.json";

/// Find the smallest changes with which the cluster survives a loss.
///
/// The report lists changes of rules, replicas or services, and their effect on the loads. Changes
/// without new services come first, then changes with the fewest moves. Looser rules that are less
/// safe come last. After any listed change, no base loses its quorum, whichever domains fail. No
/// plan is written.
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
    report: ReportArgs,
}

pub(crate) fn run(mut args: OutliveArgs) -> Result<Verdict, Failure> {
    args.input.open()?;
    reject_overwrites(&args.input.inputs(), &args.page.outputs())?;
    let (list, setup) = args.input.setup_for_question()?;
    let Setup { topology: cluster, mapping, options, .. } = &setup;
    let rule_args = &args.input.rules;
    let rules = options.get_rules();
    require_level(cluster, args.lost)?;

    let ways = mapping
        .ways_to_outlive(cluster, args.lost, args.losses, options)
        .map_err(|error| Failure::because("no answer", &error))?;
    let target = restricted(&setup)?;
    let obstacle = obstacle(&target, options, args.losses);
    let risk = Risk::new((mapping, cluster), args.lost, args.losses);
    let outlived = Outlived { risk, ways: &ways, cluster, obstacle };

    let check_options = CheckOptions::new(rules).tolerance(rule_args.tolerance());
    let check = mapping.check(cluster, &check_options);
    let mut report = outlived.report(rules, &check).warnings(&list.warnings).notes(list.notes);
    report.cluster = Some(Snapshot::new("now", &check, (mapping, cluster)).into());
    report.detail(Detail::by_option(args.report.all)).publish(
        &outlived,
        args.report.format,
        &args.page,
    )
}

/// The reason to give if no change survives the loss. `target` is the cluster with its drains and
/// holds.
fn obstacle(target: &Topology, options: &RebalanceOptions, losses: u16) -> &'static str {
    let has_holds = !options.get_hold().is_empty() || !options.get_hold_bases().is_empty();
    if target.available() < losses.into() {
        "more domains fail than there are services"
    } else if has_holds || target.put_locked().next().is_some() {
        "too many services or bases are held or put-locked"
    } else {
        "the maximum loads leave no room"
    }
}

/// What the command reports.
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
    /// Whether every base has a quorum now, and keeps it after the loss.
    const fn is_safe(&self) -> bool {
        self.risk.stopped == 0 && self.risk.without_quorum == 0
    }

    const fn verdict(&self) -> Verdict {
        if self.ways.is_empty() {
            Verdict::NOT_OK
        } else if self.is_safe() {
            Verdict::OK
        } else {
            Verdict::AT_RISK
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
                format!("the loss of {lost} can stop {} now ({share})", plural(bases, "base"))
            }
        }
    }

    /// The first lines of the report: the risk, and whether a change prevents it.
    fn head(&self, rules: Rules, medium: Medium) -> String {
        let effect =
            if self.risk.stopped == 0 { "keeps the cluster this safe" } else { "prevents this" };
        let remedy = match self.ways.first() {
            None => format!("no change was found that {effect}: {}", self.obstacle),
            // The picture of a page has no hints, so it names a change here.
            Some(way) if matches!(medium, Medium::Page) => {
                format!(
                    "the smallest change that {effect}: {}",
                    changes_in_words(way, rules, self.cluster)
                )
            }
            Some(_) => {
                format!("each hint below {effect}; proven: its rules allow no fewer moves")
            }
        };
        format!("{}: {}\n{remedy}\n", self.verdict(), self.risk_text())
    }

    /// A way with its moves, its risks, and its price in load.
    fn hint(&self, way: &Way, rules: Rules, current: &CheckReport) -> Hint {
        let outlook = way.outlook();
        let plan = &outlook.plan;
        let removals =
            if_any(plan.removals(), |count| format!(" and {}", plural(count, "removal")));
        let options = changed_options(way, rules, self.cluster);
        let changes =
            with_additions(way, self.cluster, (!options.is_empty()).then(|| options.clone()));
        let mut text = format!("{changes}, with {}{removals}", plural(plan.moves(), "move"));
        let planned = way.additions().iter().flat_map(Addition::planned);
        let grown = Topology::new(self.cluster.services().iter().chain(planned.clone()).cloned());
        let mut loads = None;
        if let Ok(grown) = grown {
            loads = load_change(current, &outlook.report, &grown);
            let [before, after] =
                [current, &outlook.report].map(|check| check.usable_space(&grown));
            let change = RoomChange::new(before, after, &grown);
            if let Some(room) = change.and_then(|change| change.text(Mention::Price)) {
                if outlook.rules.replicas() == rules.replicas() {
                    loads = loads.map(|change| format!("{change}, which leaves {room}"));
                } else {
                    // This is the main cost of replicas, whether the sizes are known or not.
                    text = format!("{text}: {room}");
                }
            }
        }
        let has_sizes = current.usable_space(self.cluster).is_some_and(|space| space.has_sizes);
        let hint = Hint::from(text).with_prices(risk_lines(&outlook.warnings));
        Hint { remark: trial(planned, self.cluster, &options), ..hint.with_loads(loads, has_sizes) }
    }

    /// The report. `rules` are the current ones, and `current` is the check with them.
    fn report<'a>(&self, rules: Rules, current: &CheckReport) -> Report<'a> {
        let head = self.head(rules, Medium::Text);
        let mut report = Report::new("outlive", self.verdict(), head);
        report.page_head = Some(self.head(rules, Medium::Page));
        report.risks.push(("", self.risk));

        let hints = self.ways.iter().map(|way| self.hint(way, rules, current));
        let risk = Note::new("loss", self.risk_text()).hints(hints);
        report.notes.push(if self.is_safe() { risk } else { risk.problem() });
        // If the loss stops no further base, the text of the risk has this number already.
        if self.risk.stopped > 0 && self.risk.without_quorum > 0 {
            let text =
                agree(self.risk.without_quorum, "base has", "bases have") + " stopped already";
            report.notes.push(Note::new("not_counted", text).problem());
        }
        report
    }
}

/// The options of a way that differ from the current rules.
fn changed_options(way: &Way, old: Rules, cluster: &Topology) -> String {
    let new = way.outlook().rules;
    let mut options = Vec::new();
    if new.replicas() != old.replicas() {
        options.push(format!("--replicas {}", new.replicas()));
    }
    if new.get_min_dist() != old.get_min_dist() {
        options.push(format!("--min-dist {}", new.get_min_dist()));
    }
    if new.get_degradation() != old.get_degradation() {
        options.push(format!("--degradation {}", new.get_degradation()));
    }
    let levels =
        Level::ALL.into_iter().filter(|&level| new.get_at_most(level) != old.get_at_most(level));
    let named = way.outlook().plan.at_most().filter(|cap| !cluster.at_most().contains(cap));
    let caps = joined_caps(levels.map(|level| (level, new.get_at_most(level))), named);
    if !caps.is_empty() {
        options.push(format!("--at-most {caps}"));
    }
    options.join(" ")
}

/// The changes of a way, for readers who don't know the options.
fn changes_in_words(way: &Way, old: Rules, cluster: &Topology) -> String {
    let new = way.outlook().rules;
    let mut changes = Vec::new();
    if new.replicas() != old.replicas() {
        changes.push(plural(new.replicas(), "replica") + " of each base");
    }
    if new.get_min_dist() != old.get_min_dist() {
        changes.push(format!("replicas on different {}s", new.get_min_dist().level()));
    }
    if new.get_degradation() != old.get_degradation() {
        changes.push(match new.get_degradation() {
            0 => "no rule for degradation".to_owned(),
            losses => format!("a quorum after the loss of {}", plural(losses, new.get_level())),
        });
    }
    for level in Level::ALL {
        if new.get_at_most(level) != old.get_at_most(level) {
            changes.push(match new.get_at_most(level) {
                Some(cap) => format!("at most {} of a base in a {level}", plural(cap, "replica")),
                None => format!("the default cap for {level}s"),
            });
        }
    }
    for ((name, cap), (_, old_cap)) in way.outlook().plan.at_most().zip(cluster.at_most()) {
        if cap != old_cap {
            changes.push(format!("at most {} of a base in {name}", plural(cap.get(), "replica")));
        }
    }
    with_additions(way, cluster, changes)
}

/// The new services of a way, followed by its changes of rules.
fn with_additions(
    way: &Way,
    cluster: &Topology,
    rules: impl IntoIterator<Item = String>,
) -> String {
    let mut changes = Vec::new();
    if !way.additions().is_empty() {
        changes.push(format!("add {}", purchase(way.additions(), cluster)));
    }
    changes.extend(rules);
    if changes.is_empty() { "only a rebalance".to_owned() } else { changes.join(", ") }
}
