//! `meta0 lose`: the effects of losing services, the worst losses, and rolling restarts.

mod repair;
mod restart;

use clap::Args;
use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use meta0::files::Setup;
use meta0::input::Naming;
use meta0::parts::ServiceIndex;
use meta0::questions::{Harm, Loss, LossOptions, RollingRestart, WorstOptions};
use meta0::review::{self, Setting, Wish};
use meta0::rules::LoadLevel;
use meta0::{CheckOptions, DeadBases, Level, PrefixMapping, Rules, Topology};
use serde::Serialize;

use crate::args::Cluster;
use crate::args::{
    Format, InputArgs, PageArgs, ReportArgs, RuleArgs, at_least, name, order, require_level,
};
use crate::cluster::topology::{domain_level, restricted, with_changed};
use crate::failure::Failure;
use crate::failure::advice::Wording;
use crate::input::Placement;
use crate::output::reject_overwrites;
use crate::report::{
    ClusterView, Copies, Data, Fact, Medium, PlanCounts, Report, ReviewKeys, Section, Snapshot,
    Verdict, Worst, loss_title, outlive_hint, survived_losses,
};
use crate::text::note::{Hint, Note};
use crate::text::selection::Detail;
use crate::text::words::{agree, first_names, fitting, if_any, plural};

/// The help of `--level`. In this command, the option also chooses the domains that fail.
const LEVEL: &str =
    "Level of --any and --temporary [default: host], and of equal loads after the repair";

const HELP: &str = "\
Example: what happens if a rack fails? Which 2 hosts would be the worst loss?
  meta0 lose par1.r01 --services services.json --mapping mapping.json
  meta0 lose --any 2 --services services.json --mapping mapping.json

Example: plan a rolling restart of a site, during which every base stays available:
  meta0 lose par1 --temporary --services services.json --mapping mapping.json

Services that are already down are counted as if they failed now.

The exit status is 1 if a base can lose its quorum.";

/// Show which bases become unavailable if services fail, and what the repair costs.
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

    /// Find the N hosts whose loss makes most bases unavailable. --level chooses racks, sites or
    /// volumes instead
    #[arg(long, value_name = "N", value_parser = at_least(1), allow_negative_numbers = true)]
    #[arg(conflicts_with_all = ["what", "temporary", "all"])]
    any: Option<usize>,

    /// Which bases --any counts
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
    #[serde(flatten)]
    data: Option<Data>,
    #[serde(skip_serializing_if = "Option::is_none")]
    repair: Option<review::Verdict>,
    #[serde(flatten)]
    review: Option<ReviewKeys<'a>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    restart: Option<&'a RollingRestart>,
}

/// A loss, with the mapping and the cluster that it happens to.
struct Outage<'a> {
    loss: &'a Loss,
    mapping: &'a PrefixMapping,
    before: &'a Topology,
    /// The cluster in which the lost services are down.
    after: &'a Topology,
    /// The number of lost services that are down already.
    already_down: usize,
}

impl Outage<'_> {
    fn verdict(&self) -> Verdict {
        if self.loss.hurt(Harm::WithoutQuorum) > 0 || self.loss.hurt(Harm::Dead) > 0 {
            Verdict::NOT_OK
        } else if self.already_down > 0 && !self.loss.bases.is_empty() {
            // The loss is real, at least in part: bases run with fewer replicas now.
            Verdict::AT_RISK
        } else {
            Verdict::OK
        }
    }
}

pub(crate) fn run(mut args: LoseArgs) -> Result<Verdict, Failure> {
    args.input.open()?;
    reject_overwrites(&args.input.inputs(), &args.page.outputs())?;
    let (list, mut setup) = args.input.setup()?;
    let unreachable = args.input.add_unreachable(&mut setup);
    let mut list = args.input.for_question(list, &setup)?;
    list.warnings.extend(unreachable);

    let placement = (&setup.mapping, &restricted(&setup)?);
    let rules = setup.options.get_rules();
    match args.any {
        Some(count) => args.lose_any(placement, rules, &list, count),
        None if args.temporary => args.restart(placement, rules, &list),
        None => args.lose(placement, &setup, &list),
    }
}

impl LoseArgs {
    /// The level of --any and --temporary.
    fn level(&self, topology: &Topology) -> Result<Level, Failure> {
        let level = match self.input.rules.typed.level {
            Some(LoadLevel::Domains(level)) => level,
            Some(LoadLevel::Cluster) | None => Level::Host,
        };
        require_level(topology, level)?;
        Ok(level)
    }

    /// Reports the worst losses of `count` domains.
    fn lose_any(
        &self,
        (mapping, topology): Placement<'_>,
        rules: Rules,
        list: &Cluster,
        count: usize,
    ) -> Result<Verdict, Failure> {
        let level = self.level(topology)?;
        let domains = topology.domains(level).len();
        if count > domains {
            let domains = plural(domains, level);
            return Err(Failure::new(format!("--any {count}: the cluster has only {domains}")));
        }

        // Only the picture of a page needs the check.
        let options = CheckOptions::new(rules);
        let check = self.page.is_requested().then(|| mapping.check(topology, &options));
        let losses =
            mapping.worst_losses(topology, &WorstOptions::new(level, count).harm(self.harm));
        let worst = Worst::new((mapping, topology), losses);
        let mut report = worst.report();
        report.cluster =
            check.as_ref().map(|check| Snapshot::new("now", check, (mapping, topology)).into());
        report.warnings(&list.warnings).notes(list.notes.clone()).publish(
            &worst,
            self.report.format,
            &self.page,
        )
    }

    /// Reports the loss of the named services, and its repair. The cluster of `current` has no
    /// drains and holds.
    fn lose(
        &self,
        (mapping, topology): Placement<'_>,
        current: &Setup,
        list: &Cluster,
    ) -> Result<Verdict, Failure> {
        let InputArgs { rules, confirm, .. } = &self.input;
        let services = Naming { cluster: topology, mapping: None }.services(&self.what)?;
        // Services that are already down count as if they failed now.
        let is_down = |service: &&ServiceIndex| !topology.services()[service.index()].is_up();
        let already_down = services.iter().filter(is_down).count();
        let before = &with_changed(topology, &services, |service| service.with_up(true));
        let after = &before.with_down(&services);
        let loss = &self.loss((mapping, before), current.options.get_rules(), &services)?;
        let outage = Outage { loss, mapping, before, after, already_down };

        // The question is what a loss for good would cost, so dead bases need no confirmation.
        let dead =
            if confirm.dead == DeadBases::Refuse { DeadBases::Recreate } else { confirm.dead };
        let mut setup = current.clone().with_answers(dead, confirm.missing);
        setup.topology = setup.topology.with_down(&services);
        let mut repair = setup.review(&self.repair_wish());
        let caveat = match &repair {
            // A mistake in the input matters more, since it may change the answer.
            _ if !list.warnings.is_empty() => None,
            Ok(review) if review.verdict == review::Verdict::Ok => None,
            Ok(_) => Some("the repair has drawbacks"),
            Err(_) => Some("no repair is possible"),
        };
        let report = self.loss_report(&outage, current, caveat);
        let mut report = report.warnings(&list.warnings).notes(list.notes.clone());
        report.title = loss_title(topology, &services);
        match &mut repair {
            Ok(review) => self.publish_with_repair(report, &outage, review),
            // If the remaining services can satisfy the rules, the refusal is an error.
            Err(refusal) if loss.meanwhile.unsatisfiable().is_none() => {
                let failure = Failure::impossible("no repair is possible", refusal);
                Err(failure.with_fact(self.answer(loss)))
            }
            Err(refusal) => {
                // If all bases still work, the repair is the only decision. A hold is no repair.
                let do_all_work = loss.hurt(Harm::WithoutQuorum) == 0;
                if do_all_work {
                    let is_hold = |setting: &Setting| matches!(setting, Setting::Hold(_));
                    refusal.advice.retain(|advice| !advice.proposal.settings.iter().any(is_hold));
                }
                let hints = Failure::refused(refusal, &setup, &[], rules.limits()).into_hints();
                let note =
                    Note::new("repair", "no repair is possible").because(refusal.to_string());
                let shown = if do_all_work { 2 } else { 1 };
                let note = note.hints(hints).with_best_hints(shown).problem();
                report.notes.push(note);
                let json = Json { loss: Some(loss), ..Json::default() };
                report.publish(&json, self.report.format, &self.page)
            }
        }
    }

    /// The short text has no hints for the repair, so none are planned for it.
    fn repair_wish(&self) -> Wish {
        let has_hints =
            self.report.all || self.report.format == Format::Json || self.page.is_requested();
        if has_hints { Wish::rebalance() } else { Wish::rebalance().without_advice() }
    }

    /// The level of the one domain that fails: the level that the user has named, or else the
    /// finest that has all lost services. `None` if the cluster has no other such domain.
    fn lost_level(&self, topology: &Topology, loss: &Loss) -> Option<Level> {
        let names = Naming { cluster: topology, mapping: None }.all(&self.what).ok()?;
        let typed = match names.as_slice() {
            [name] => domain_level(topology, name),
            _ => None,
        };
        let level = typed.or_else(|| common_level(topology, loss))?;
        (topology.domains(level).len() > 1).then_some(level)
    }

    /// Reports the rounds in which the named services, or all, can restart.
    fn restart(
        &self,
        (mapping, topology): Placement<'_>,
        rules: Rules,
        list: &Cluster,
    ) -> Result<Verdict, Failure> {
        let level = self.level(topology)?;
        let named = Naming { cluster: topology, mapping: None }.services(&self.what)?;
        let loss = if self.what.is_empty() {
            None
        } else {
            Some(self.loss((mapping, topology), rules, &named)?)
        };
        let services = if self.what.is_empty() { topology.by_location() } else { &named };
        let restart = mapping.rolling_restart(topology, services, level);

        let verdict = Verdict::ok_if(restart.never.is_empty());
        let stopped = mapping.bases_without_quorum(topology).len();
        let head = format!("{verdict}: {}\n", restart::head(&restart, &self.what, stopped));
        let mut report = Report::new("lose", verdict, head);
        report.notes.extend(restart::refusal_note(&restart, (mapping, topology), services));

        // For comparison, the report shows what happens if the named services all stop at once.
        let after = &topology.with_down(&named);
        if let Some(loss) = &loss {
            let outage = Outage { loss, mapping, before: topology, after, already_down: 0 };
            self.add_outage(&mut report, &outage, "restarts");
            let at_once =
                effects(loss).into_iter().map(|effect| format!("if all restart at once, {effect}"));
            report.facts.extend(at_once.map(Fact::continued));
            report.facts.extend(no_repair_fact(loss));
        }
        report.sections.push(restart::section(&restart, self.report.all));
        let json = Json { loss: loss.as_ref(), restart: Some(&restart), ..Json::default() };
        report.warnings(&list.warnings).notes(list.notes.clone()).publish(
            &json,
            self.report.format,
            &self.page,
        )
    }

    /// The worst effect of a loss: `without r1, every base keeps its quorum`.
    fn answer(&self, loss: &Loss) -> String {
        format!(
            "without {}, {}",
            fitting_names(&self.what, loss.services().len()),
            effects(loss)[0]
        )
    }

    /// The report of a loss, without its repair. `current` is the setup before the loss. A `caveat` about
    /// the repair follows a good answer.
    fn loss_report<'a>(
        &self,
        outage: &Outage<'a>,
        current: &Setup,
        caveat: Option<&str>,
    ) -> Report<'a> {
        let Outage { loss, before: topology, already_down, .. } = *outage;
        let mut verdict = outage.verdict();
        let mut answer = self.answer(loss);
        if let Some(caveat) = caveat.filter(|_| verdict.is_plain_ok()) {
            verdict = verdict.with_but();
            answer = format!("{answer}, but {caveat}");
        }
        let already = if_any(already_down, |count| {
            format!(
                "; {} down already",
                agree(count, "of these services is", "of these services are")
            )
        });
        let head = format!("{verdict}: {}\n", fitting(answer.clone() + &already, answer));
        let mut report =
            Report::new("lose", verdict, head).detail(Detail::by_option(self.report.all));

        if !verdict.is_ok() {
            // The effects are in the order of their hints: destroyed bases, then stopped ones.
            let level = self.lost_level(topology, loss);
            let mut hints = Vec::new();
            if loss.hurt(Harm::Dead) > 0 {
                hints.extend(
                    level.and_then(|level| rebalance_hint(current, level, &self.input.rules)),
                );
            }
            hints.extend(level.map(|level| Hint::from(outlive_hint(1, level, &[]))));
            let mut hints = hints.into_iter();
            for effect in effects(loss) {
                report.notes.push(Note::new("loss", effect).hints(hints.next()).problem());
            }
        }

        self.add_outage(&mut report, outage, "lost");
        let short = loss.short().into_iter().map(|(lacking, bases)| {
            format!("{} would lack {}", plural(bases, "base"), plural(lacking, "replica"))
        });
        report.facts.extend(Fact::list("short", short));
        report.facts.push(Fact::new("survives", survived_losses(&loss.meanwhile, topology)));
        report.facts.push(Fact::new("  before", survived_losses(&loss.before, topology)));
        report
    }

    /// Adds the lost services, the bases of --list, and the pictures before and after the loss.
    fn add_outage<'a>(&self, report: &mut Report<'a>, outage: &Outage<'a>, title: &str) {
        let Outage { loss, mapping, before, after, already_down } = *outage;
        let already = match already_down {
            0 => String::new(),
            count if count == loss.services().len() => ", already down".to_owned(),
            count => format!(", {count} of them already down"),
        };
        let services = plural(loss.services().len(), "service");
        let bases = plural(loss.bases.len(), "base");
        let lost = format!("{services} with replicas of {bases}{already}");
        report.facts.push(Fact::new(title, lost));

        if self.list {
            let lines = loss.bases.iter().map(|base| format!("{base}\n"));
            report.sections.push(Section::plain(lines.collect::<String>()));
        }
        report.cluster = Some(ClusterView {
            earlier: vec![Snapshot::new("before", &loss.before, (mapping, before))],
            latest: Snapshot::new("after the loss", &loss.meanwhile, (mapping, after)),
            details: None,
        });
    }

    /// The effects of losing these services, without a repair.
    fn loss(
        &self,
        (mapping, topology): Placement<'_>,
        rules: Rules,
        services: &[ServiceIndex],
    ) -> Result<Loss, Failure> {
        let options = LossOptions::new(rules).temporary();
        mapping
            .lose(topology, services, &options.tolerance(self.input.rules.tolerance()))
            .map_err(|error| Failure::impossible("no repair is possible", &error))
    }
}

/// The hint with a rebalance after which the loss of one domain of a level destroys no base.
fn rebalance_hint(current: &Setup, level: Level, rule_args: &RuleArgs) -> Option<Hint> {
    let review = current.review(&Wish::check()).ok()?;
    let advice = review
        .advice
        .iter()
        .find(|advice| advice.review.safety.spread_after.confined(level) == 0)?;
    let wording =
        Wording { cluster: &review.topology, options: &review.options, limits: rule_args.limits() };
    let hint = wording.hint(advice);
    Some(Hint { text: format!("before this happens, {}", hint.text), ..hint })
}

/// The names of the lost services, or their number if the names are too long for the first line.
fn fitting_names(names: &[String], services: usize) -> String {
    const ROOM: usize = 40;
    let names = first_names(names);
    if names.chars().count() <= ROOM { names } else { plural(services, "service") }
}

/// The finest level at which the lost services are all in one domain.
fn common_level(topology: &Topology, loss: &Loss) -> Option<Level> {
    let services: Vec<_> = loss.services().filter_map(|name| topology.find(name)).collect();
    let is_one_domain = |&level: &Level| {
        let domain = |service| topology.domain_of(level, service);
        services.array_windows().all(|&[first, second]| domain(first) == domain(second))
    };
    Level::ALL.into_iter().rev().find(is_one_domain)
}

/// The fact of a page that says why no repair is possible.
fn no_repair_fact(loss: &Loss) -> Option<Fact> {
    let proof = loss.meanwhile.unsatisfiable()?;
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
        effects.push(match loss.before.without_quorum() {
            0 => "every base keeps its quorum".to_owned(),
            already => {
                let have = agree(already, "base has", "bases have");
                format!("no base loses its quorum; {have} none already")
            }
        });
    }
    effects
}
