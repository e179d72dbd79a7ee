//! `meta0 lose`: the effects of losing services, the worst losses, and rolling restarts.

use clap::Args;
use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use meta0::files::Setup;
use meta0::parts::{Naming, ServiceIndex};
use meta0::questions::{Harm, Loss, LossOptions, RollingRestart, WorstOptions};
use meta0::review::{self, Review, Wish};
use meta0::{CheckOptions, Level, PrefixMapping, Topology};
use serde::Serialize;

use crate::args::{Dead, InputArgs, PageArgs, ReportArgs, at_least, name, order, require_level};
use crate::cluster::topology::with_changed;
use crate::failure::Failure;
use crate::input::Placement;
use crate::output::reject_overwrites;
use crate::report::{
    Assessment, Cell, ClusterView, Copies, Fact, Medium, PlanCounts, Report, ReviewKeys, Section,
    Snapshot, Table, Verdict, Worst, fitting, losses_table, outlive_hint, survived_losses,
};
use crate::system::terminal::BAD;
use crate::text::note::Note;
use crate::text::words::{agree, first_names, if_any, plural, sorted_names};

/// The help of `--level`. In this command, the option also chooses the domains that fail.
const LEVEL: &str =
    "Level of --any and --temporary [default: host], and of equal loads after the repair";

const HELP: &str = "\
Example: what happens if a rack fails? Which 2 hosts would be the worst loss?
  meta0 lose par1.r01 --services services.json --mapping mapping.json --min-dist 2
  meta0 lose --any 2 --services services.json --mapping mapping.json

Example: in which order can the hosts of a site restart, so that no base stops?
  meta0 lose par1 --temporary --services services.json --mapping mapping.json

Services that are already down are counted as if they failed now.

The exit status is 1 if a base can lose its quorum.";

/// Show which bases stop if services fail, and what repairs the mapping.
///
/// No file is written, except by --html and --svg.
#[derive(Debug, Args)]
#[command(after_long_help = HELP)]
#[command(mut_args(|option| order(option, "any temporary INPUT level html format")))]
#[command(mut_arg("level", |level| level.help(LEVEL).long_help(LEVEL)))]
pub(crate) struct LoseArgs {
    /// Services that fail: addresses, IDs or locations
    #[arg(value_name = "SERVICE", required_unless_present_any = ["any", "temporary"])]
    #[arg(value_parser = name())]
    what: Vec<String>,

    /// Find the N hosts whose loss stops most bases. --level chooses racks, sites or volumes
    /// instead
    #[arg(long, value_name = "N", value_parser = at_least(1), allow_negative_numbers = true)]
    #[arg(conflicts_with_all = ["what", "temporary", "all"])]
    any: Option<usize>,

    /// Which damage counts with --any
    #[arg(long, value_parser = harm(), default_value = "without-quorum", requires = "any")]
    harm: Harm,

    /// Plan a restart: which hosts can restart together while every base keeps its quorum
    #[arg(long)]
    temporary: bool,

    #[command(flatten)]
    input: InputArgs,

    /// List every base that loses replicas
    #[arg(long, help_heading = "Output", conflicts_with = "any")]
    list: bool,

    #[command(flatten)]
    page: PageArgs,

    #[command(flatten)]
    report: ReportArgs,
}

fn harm() -> impl TypedValueParser<Value = Harm> {
    PossibleValuesParser::new([
        PossibleValue::new("without-quorum").help("Bases that lose their quorum"),
        PossibleValue::new("dead").help("Bases that lose all replicas"),
    ])
    .try_map(|text| text.parse::<Harm>())
}

/// The keys of the JSON for a loss or a restart.
#[derive(Default, Serialize)]
struct Json<'a> {
    #[serde(flatten)]
    loss: Option<&'a Loss>,
    #[serde(flatten)]
    plan: Option<PlanCounts>,
    #[serde(flatten)]
    copies: Option<Copies>,
    #[serde(skip_serializing_if = "Option::is_none")]
    repair: Option<review::Verdict>,
    #[serde(flatten)]
    review: Option<ReviewKeys<'a>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    restart: Option<&'a RollingRestart>,
}

pub(crate) fn run(mut args: LoseArgs) -> Result<Verdict, Failure> {
    args.input.open()?;
    reject_overwrites(&args.input.inputs(), &args.page.outputs())?;
    let unreachable = args.input.add_unreachable()?;
    let (Setup { topology, mapping, .. }, mut warnings) = args.input.setup_for_question()?;
    warnings.extend(unreachable);
    let placement = (&mapping, &args.input.rules.restrict(&topology, Some(&mapping))?);
    match args.any {
        Some(count) => args.lose_any(placement, &warnings, count),
        None if args.temporary => args.restart(placement, &warnings),
        None => args.lose(placement, &topology, &warnings),
    }
}

impl LoseArgs {
    /// The level of --any and --temporary.
    fn level(&self, topology: &Topology) -> Result<Level, Failure> {
        let level = self.input.rules.typed_level.unwrap_or(Level::Host);
        require_level(topology, level).map(|()| level)
    }

    /// Reports the worst losses of `count` domains.
    fn lose_any(
        &self,
        (mapping, topology): Placement<'_>,
        warnings: &[Note],
        count: usize,
    ) -> Result<Verdict, Failure> {
        let level = self.level(topology)?;
        let domains = topology.domains(level).len();
        if count > domains {
            let domains = plural(domains, level);
            return Err(Failure::new(format!("--any {count}: the cluster has only {domains}")));
        }
        let options = CheckOptions::new(self.input.rules.to_rules()?);
        let check = self.page.is_requested().then(|| mapping.check(topology, &options));
        let losses =
            mapping.worst_losses(topology, &WorstOptions::new(level, count).harm(self.harm));
        let worst = Worst::new((mapping, topology), losses);
        let mut report = worst.report();
        report.cluster =
            check.as_ref().map(|it| Snapshot::new("now", it, (mapping, topology)).into());
        report.warnings(warnings).publish(&worst, self.report.format, &self.page)
    }

    /// Reports the loss of the named services, and its repair. `listed` is the cluster without drains
    /// and holds.
    fn lose(
        &self,
        (mapping, topology): Placement<'_>,
        listed: &Topology,
        warnings: &[Note],
    ) -> Result<Verdict, Failure> {
        let InputArgs { rules, confirm, .. } = &self.input;
        let services = Naming { cluster: topology, mapping: None }.services("", &self.what)?;
        // Services that are already down count as if they failed now.
        let down = services.iter().filter(|it| !topology.services()[it.index()].is_up()).count();
        let topology = &with_changed(topology, &services, |it| it.with_up(true));
        let (loss, rest) =
            (self.loss((mapping, topology), &services)?, topology.with_down(&services));
        let setup = rules.setup(listed.with_down(&services), mapping.clone())?;
        let setup = if confirm.dead == Dead::Leave { setup } else { setup.recreate_dead_bases() };
        let repair = setup.review(&Wish::rebalance());
        let mut report =
            self.loss_report(&loss, down, mapping, [topology, &rest]).warnings(warnings);
        let mut json = Json { loss: Some(&loss), ..Json::default() };
        match &repair {
            Ok(review @ Review { plan, after, safety, .. }) => {
                let survived = survived_losses(&safety.check_after, topology);
                report.facts.push(Fact::new("", format!("after the repair: {survived}")));
                let assessment = Assessment {
                    before: Some(Snapshot::new("before", loss.before(), (mapping, topology))),
                    subject: Snapshot::new(
                        "after the repair",
                        &safety.check_after,
                        (after, topology),
                    ),
                    ..Assessment::of_plan("lose", review, mapping, rules)
                };
                (json.plan, json.copies) = (Some(PlanCounts::new(plan)), assessment.copies);
                (json.review, json.repair) = (Some(ReviewKeys::new(review)), Some(review.verdict));
                add_repair(&mut report, &assessment, self.report.all);
            }
            Err(reason) if loss.meanwhile().unsatisfiable().is_none() => {
                return Err(Failure::impossible("no repair is possible", reason));
            }
            Err(reason) => {
                let hints = Failure::refused(reason, &setup, &[], &rules.max_load).into_hints();
                let note = Note::new("repair", "no repair is possible").because(reason.to_string());
                report.notes.push(note.hints(hints).problem());
            }
        }
        let repaired = repair.as_ref().ok().map(|review| loss.clone().repaired_by(review));
        json.loss = repaired.as_ref().or(json.loss);
        report.publish(&json, self.report.format, &self.page)
    }

    /// The report of a loss, without its repair. `down` of the services are already down.
    /// `clusters` are those before and after the loss.
    fn loss_report<'a>(
        &self,
        loss: &'a Loss,
        down: usize,
        mapping: &'a PrefixMapping,
        clusters: [&'a Topology; 2],
    ) -> Report<'a> {
        let verdict = match [Harm::WithoutQuorum, Harm::Dead].map(|harm| loss.hurt(harm)) {
            [0, 0] if down > 0 && !loss.bases().is_empty() => Verdict::AT_RISK,
            hurt => Verdict::ok_if(hurt == [0, 0]),
        };
        let effects = effects(loss);
        let names = fitting_names(&self.what, loss.services().len());
        let text = format!("without {names}, {}", effects[0]);
        let already = if_any(down, |down| {
            agree(down, "of these services is", "of these services are") + " down already; "
        });
        let head = format!("{verdict}: {}\n", fitting(already + &text, text));
        let mut report = Report::new("lose", verdict, head);
        if !verdict.is_ok() {
            let mut problems = effects.into_iter().map(|text| Note::new("loss", text).problem());
            let level = lost_level(clusters[0], loss);
            let hint = level.map(|level| outlive_hint(1, level));
            report.notes.extend(problems.next().map(|worst| worst.hints(hint)));
            report.notes.extend(problems);
        }
        self.add_loss(&mut report, loss, down, mapping, clusters);
        for (lacking, bases) in loss.short() {
            let lack = agree(bases, "base lacks", "bases lack");
            report.facts.push(Fact::new("short", format!("{lack} {}", plural(lacking, "replica"))));
        }
        let states = [("before", loss.before()), ("after", loss.meanwhile())];
        let states = states
            .map(|(when, it)| format!("{when} the loss: {}", survived_losses(it, clusters[0])));
        report.facts.extend(Fact::list("survives", states));
        report
    }

    /// Adds the lost services, the bases of --list, and the pictures before and after the loss.
    fn add_loss<'a>(
        &self,
        report: &mut Report<'a>,
        loss: &'a Loss,
        down: usize,
        mapping: &'a PrefixMapping,
        [before, after]: [&'a Topology; 2],
    ) {
        let already = match down {
            0 => String::new(),
            all if all == loss.services().len() => ", already down".to_owned(),
            some => format!(", {some} of them already down"),
        };
        let (services, bases) =
            (plural(loss.services().len(), "service"), plural(loss.bases().len(), "base"));
        report
            .facts
            .push(Fact::new("lost", format!("{services} with replicas of {bases}{already}")));
        if self.list {
            let lines = loss.bases().iter().map(|base| format!("{base}\n"));
            report.sections.push(Section::plain(lines.collect::<String>()));
        }
        report.cluster = Some(ClusterView {
            earlier: vec![Snapshot::new("before", loss.before(), (mapping, before))],
            latest: Snapshot::new("after the loss", loss.meanwhile(), (mapping, after)),
            details: None,
        });
    }

    /// Reports the rounds in which the named services, or all, can restart.
    fn restart(
        &self,
        (mapping, topology): Placement<'_>,
        warnings: &[Note],
    ) -> Result<Verdict, Failure> {
        let level = self.level(topology)?;
        let named = Naming { cluster: topology, mapping: None }.services("", &self.what)?;
        let find_loss = || self.loss((mapping, topology), &named);
        let loss = (!self.what.is_empty()).then(find_loss).transpose()?;
        let services = if loss.is_some() { &named } else { topology.by_location() };
        let (restart, rest) =
            (mapping.rolling_restart(topology, services, level), topology.with_down(&named));
        let verdict = Verdict::ok_if(restart.never().is_empty());
        let mut report = Report::new(
            "lose",
            verdict,
            format!(
                "{verdict}: {}\n",
                restart_head(&restart, &self.what, mapping.bases_without_quorum(topology).len())
            ),
        );
        if let Some(loss) = &loss {
            self.add_loss(&mut report, loss, 0, mapping, [topology, &rest]);
            report.facts.extend(Fact::list("at once", effects(loss)));
            report.facts.extend(no_repair(loss));
        }
        report.sections.push(restart_section(&restart, self.report.all));
        let json = Json { loss: loss.as_ref(), restart: Some(&restart), ..Json::default() };
        report.warnings(warnings).publish(&json, self.report.format, &self.page)
    }

    fn loss(
        &self,
        (mapping, topology): Placement<'_>,
        services: &[ServiceIndex],
    ) -> Result<Loss, Failure> {
        let options = LossOptions::new(self.input.rules.to_rules()?).temporary();
        mapping
            .lose(topology, services, &options.tolerance(self.input.rules.tolerance()))
            .map_err(|error| Failure::impossible("no repair is possible", &error))
    }
}

/// Sums up the repair in the report of its loss: its size, its findings, and its table.
fn add_repair<'a>(report: &mut Report<'a>, repair: &Assessment<'a>, all: bool) {
    report.head.extend(repair.plan_line().map(|line| format!("repair: {line}\n")));
    let mut whole = repair.report(all);
    let prefixed = |note: Note| Note { text: format!("with the repair, {}", note.text), ..note };
    report.notes.extend(whole.notes.into_iter().map(prefixed));
    report.facts.extend(Fact::list("traffic", repair.copies.filter(Copies::are_any)));
    if all {
        // The loss has its own lines about what the cluster survives, and about the traffic.
        whole.facts.retain(|fact| !["survives", "  before", "traffic"].contains(&fact.title()));
        report.facts.extend(whole.facts.into_iter().map(|fact| fact.only(Medium::Text)));
    }
    if let (Some(lost), Some(repaired)) = (&mut report.cluster, whole.cluster) {
        lost.earlier.push(lost.latest);
        lost.latest = repaired.latest;
        lost.details = repaired.details;
    }
}

/// The names of the lost services, or their number if the names are too long for the first line.
fn fitting_names(names: &[String], services: usize) -> String {
    const ROOM: usize = 40;
    let names = first_names(names);
    if names.chars().count() <= ROOM { names } else { plural(services, "service") }
}

/// The finest level at which the lost services are all in one domain, unless this is the only one.
fn lost_level(topology: &Topology, loss: &Loss) -> Option<Level> {
    let services: Vec<_> = loss.services().filter_map(|name| topology.find(name)).collect();
    let is_one = |&level: &Level| {
        let domain = |service| topology.domain_of(level, service);
        services.windows(2).all(|pair| domain(pair[0]) == domain(pair[1]))
    };
    let finest = Level::ALL.into_iter().rev().find(is_one)?;
    (topology.domains(finest).len() > 1).then_some(finest)
}

/// The fact of a page that says why no repair is possible.
fn no_repair(loss: &Loss) -> Option<Fact> {
    let proof = loss.meanwhile().unsatisfiable()?;
    Some(Fact::new("repair", format!("not possible: {proof}")).only(Medium::Page))
}

/// The numbers of bases that lose all replicas or their quorum: at least one sentence, the worst
/// first.
fn effects(loss: &Loss) -> Vec<String> {
    let stopped = loss.hurt(Harm::WithoutQuorum);
    let dead = loss.hurt(Harm::Dead);
    let mut effects = Vec::new();
    if dead > 0 {
        effects.push(agree(dead, "base loses", "bases lose") + " all replicas");
    }
    if stopped > 0 {
        let text = agree(stopped, "base loses its quorum", "bases lose their quorum");
        effects.push(if dead == 0 { text + "; each keeps a replica" } else { text });
    }
    if effects.is_empty() {
        effects.push(match loss.before().without_quorum() {
            0 => "every base keeps its quorum".to_owned(),
            already => {
                let have = agree(already, "base has", "bases have");
                format!("no base loses its quorum; {have} none already")
            }
        });
    }
    effects
}

/// The number of rounds, and the proof of their minimum. `named` are the services that restart,
/// unless all do. `stopped` bases have no quorum already.
fn restart_head(restart: &RollingRestart, named: &[String], stopped: usize) -> String {
    let (level, rounds) = (restart.level(), restart.rounds().len());
    let in_rounds = plural(rounds, "round");
    let (never, asked) = (restart.never().len(), first_names(named));
    let of = if_any(named.len(), |_| format!(" of {asked}"));
    let stops = format!("the restart of {}{of} stops bases", plural(never, level));
    let already = agree(stopped, "base has", "bases have") + " no quorum already";
    let restarts = match stopped {
        0 => format!("can restart in {in_rounds}, and no base stops"),
        _ => format!("can restart in {in_rounds}, but {already}"),
    };
    let head = match (never, rounds) {
        (0, _) if named.is_empty() => format!("all {level}s {restarts}"),
        (0, _) => format!("{asked} {restarts}"),
        (1, 0) if !named.is_empty() => format!("the restart of {asked} stops bases"),
        (_, 0) => stops,
        _ => format!("{stops}\nthe others can restart in {in_rounds}"),
    };
    let head = if stopped > 0 && never > 0 { format!("{head}\n{already}") } else { head };
    match restart.at_least() {
        _ if rounds == 0 => head,
        least if least == rounds => head + "\nproven: no plan has fewer rounds",
        least => format!("{head}\nproven: every plan has at least {}", plural(least, "round")),
    }
}

/// The rounds of a restart, and the domains that are in none. Without `all`, the text has only the
/// first domains of each.
fn restart_section(restart: &RollingRestart, all: bool) -> Section {
    let (level, never) = (restart.level().to_string(), restart.never());
    let [in_round, in_none] = if all { [usize::MAX; 2] } else { [4, 8] };
    let rounds = |most: usize| {
        let rows = restart.rounds().enumerate().map(|(place, round)| {
            let names = sorted_names(round);
            let more = if names.len() > most { " …" } else { "" };
            let shown = names[..most.min(names.len())].join(" ") + more;
            [Cell::new(place + 1), Cell::new(names.len()), Cell::new(shown)]
        });
        Table::new([">round", &*format!(">{level}s"), ""]).rows(rows)
    };
    let mut text =
        Vec::from_iter((restart.rounds().len() > 0).then(|| rounds(in_round).to_string()));
    if !never.is_empty() {
        let (shown, rest) = never.split_at(in_none.min(never.len()));
        let rest = if_any(rest.len(), |more| format!("and {more} more (--all shows them)\n"));
        text.push(format!(
            "{BAD}in no round{BAD:#}: each domain below stops bases whenever it restarts\n{}{rest}",
            losses_table(&level, shown)
        ));
    }
    let words = "Domains of one round can restart together, and every base keeps its quorum. Each \
        other domain stops bases whenever it restarts.";
    Section::new("Restart", words)
        .table("Rounds", rounds(usize::MAX))
        .table("In no round", losses_table(&level, never))
        .text(text.join("\n"))
}
