//! `meta0 lose`: the effects of losing services, the worst losses, and rolling restarts.

mod page;
mod report;

use std::collections::BTreeSet;

use clap::Args;
use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use meta0::{
    Base, Harm, Level, Loss, LossOptions, Naming, PrefixMapping, RebalanceOptions, ServiceIndex,
    WorstOptions,
};

use self::report::{Lost, worst_text};
use crate::args::{Dead, InputArgs, PageArgs, ReportArgs, at_least, name, order, require_level};
use crate::failure::Failure;
use crate::input::Placement;
use crate::notes::Note;
use crate::output::reject_overwrites;
use crate::page::Page;
use crate::report::{Answer, Checks, Report, Verdict};
use crate::safety::{Losses, Transition, with_up};
use crate::stopped::StoppedBases;
use crate::words::plural;

/// The help of `--level`, which has another meaning here besides that of the rule.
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
#[command(mut_args(|option| order(option, "any temporary INPUT level html")))]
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

pub(crate) fn run(mut args: LoseArgs) -> Result<Verdict, Failure> {
    args.input.open()?;
    reject_overwrites(&args.input.inputs(), &args.page.outputs())?;
    let rule_args = &args.input.rules;
    let (cluster, mapping, inspection) = args.input.inspect(&[])?;
    let warnings = &inspection.warnings;
    let topology = &rule_args.restrict(&cluster.topology, Some(&mapping))?;
    let held = rule_args.held_bases(mapping.digits())?;
    match args.any {
        Some(count) => args.lose_any((&mapping, topology), warnings, count),
        None if args.temporary => args.restart((&mapping, topology), warnings),
        None => args.lose((&mapping, topology), warnings, &held),
    }
}

impl LoseArgs {
    fn lose_any(
        &self,
        on: Placement<'_>,
        warnings: &[Note],
        count: usize,
    ) -> Result<Verdict, Failure> {
        let level = self.input.rules.typed_level.unwrap_or(Level::Host);
        require_level(on.1, level)?;
        let domains = on.1.domains(level).len();
        if count > domains {
            return Err(Failure::new(format!(
                "--any {count}: the cluster has only {}",
                plural(domains, level)
            )));
        }
        let rules = self.input.rules.get()?;
        let options = WorstOptions::new(level, count).harm(self.harm);
        let losses = on.0.worst_losses(on.1, &options);
        let verdict = Verdict::ok_if(losses.at_most() == 0);
        self.page.report(
            &Answer::new("lose", verdict, &losses).warnings(warnings),
            self.report.format,
            || Page::of_worst(verdict, &losses, on, rules),
            || worst_text(verdict, &losses),
        )
    }

    fn lose(
        &self,
        on: Placement<'_>,
        warnings: &[Note],
        held_bases: &[Base],
    ) -> Result<Verdict, Failure> {
        let (mapping, topology) = on;
        let rules = self.input.rules.get()?;
        let services = Naming { cluster: topology, mapping: None }.services("", &self.what)?;
        // The effects of a loss that has already happened are those on the cluster before.
        let is_down = |it: &&ServiceIndex| !topology.services()[it.index()].is_up();
        let already_down = services.iter().filter(is_down).count();
        let topology = &with_up(topology, &services);
        let rest = topology.with_down(&services);
        let stopped = StoppedBases::new((mapping, &rest));
        let dead = stopped.dead.iter().filter(|_| self.input.confirm.dead == Dead::Leave);
        let mut held_bases: BTreeSet<_> = held_bases.iter().chain(dead).copied().collect();
        let find_loss = |immovable: &[Base]| {
            let held_bases = held_bases.iter().chain(immovable).copied();
            let options = LossOptions::new(rules).hold_bases(held_bases);
            self.loss((mapping, topology), &services, options)
        };
        let (loss, immovable) =
            stopped.plan_around((mapping, &rest), true, Loss::plan, find_loss)?;
        held_bases.extend(&immovable);
        let held_bases = &held_bases.into_iter().collect::<Vec<_>>()[..];
        let hurt = [Harm::WithoutQuorum, Harm::Dead].map(|harm| loss.hurt(harm));
        let verdict = match hurt {
            [0, 0] if already_down > 0 && !loss.bases().is_empty() => Verdict::AT_RISK,
            _ => Verdict::ok_if(hurt == [0, 0]),
        };
        let is_restricted = !held_bases.is_empty() || topology.put_locked().next().is_some();
        let replan = |rules| {
            let options = RebalanceOptions::new(rules)
                .tolerance(self.input.rules.tolerance())
                .hold_bases(held_bases.iter().copied());
            mapping.rebalance(&rest, &options).map_err(|error| error.to_string())
        };
        let losses = loss.plan().and_then(|plan| {
            let (after, target) = (mapping.apply(plan).ok()?, plan.target(&rest));
            let (before, after) = ((mapping, &rest), (&after, &target));
            Losses::new(&Transition {
                rules,
                plan,
                before,
                after,
                checks: [None; 2],
                replan: &replan,
            })
        });
        let repair = loss.plan().zip(loss.after()).map(|(plan, after)| {
            let verdict = Verdict::for_plan(plan, after, losses.is_some(), is_restricted);
            let checks = Checks { topology, before: Some(loss.before()), state: after };
            Report {
                held_bases,
                plan: Some(plan),
                losses: losses.as_ref(),
                notes: stopped.note(&immovable, (mapping, &rest), rules).into_iter().collect(),
                ..Report::new("lose", verdict, checks, &self.input.rules, rules)
            }
        });
        let (loss, list) = (Some(&loss), self.list);
        let found = Lost { verdict, topology, loss, already_down, repair, restart: None, list };
        self.report(&found, mapping, warnings)
    }

    fn restart(
        &self,
        (mapping, topology): Placement<'_>,
        warnings: &[Note],
    ) -> Result<Verdict, Failure> {
        let level = self.input.rules.typed_level.unwrap_or(Level::Host);
        require_level(topology, level)?;
        let (services, loss) = if self.what.is_empty() {
            (topology.by_location().to_vec(), None)
        } else {
            let services = Naming { cluster: topology, mapping: None }.services("", &self.what)?;
            let options = LossOptions::new(self.input.rules.get()?).temporary();
            let loss = self.loss((mapping, topology), &services, options)?;
            (services, Some(loss))
        };
        let restart = mapping.rolling_restart(topology, &services, level);
        let verdict = Verdict::ok_if(restart.never().is_empty());
        let (loss, restart, list) = (loss.as_ref(), Some(&restart), self.list);
        let found = Lost { verdict, topology, loss, already_down: 0, repair: None, restart, list };
        self.report(&found, mapping, warnings)
    }

    fn report(
        &self,
        lost: &Lost<'_>,
        mapping: &PrefixMapping,
        warnings: &[Note],
    ) -> Result<Verdict, Failure> {
        let found = lost.found();
        let notes = lost.repair.as_ref().map_or(&[][..], |repair| &repair.notes);
        let answer = Answer { notes, ..Answer::new("lose", lost.verdict, &found) };
        let answer = answer.warnings(warnings);
        let (page, text) = (|| Page::of_lost(lost, mapping), || lost.text(self.report.all));
        self.page.report(&answer, self.report.format, page, text)
    }

    fn loss(
        &self,
        (mapping, topology): Placement<'_>,
        services: &[ServiceIndex],
        options: LossOptions,
    ) -> Result<Loss, Failure> {
        mapping
            .lose(topology, services, &options.tolerance(self.input.rules.tolerance()))
            .map_err(|error| Failure::unmet("no repair is possible", &error))
    }
}
