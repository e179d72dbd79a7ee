//! `meta0 decommission`: moves the replicas of some services away, and nothing else.

use std::collections::BTreeSet;

use clap::Args;
use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use meta0::{
    Base, DecommissionError, DecommissionOptions, Naming, Plan, RebalanceOptions, Rules, Service,
    Strategy, Topology,
};

use crate::args::{
    InputArgs, Inspection, Inspector, PlanArgs, name, order, reject_held_and_drained,
};
use crate::cluster::locations::unlock_hint;
use crate::cluster::topology::with_changed;
use crate::failure::Failure;
use crate::input::{Placement, bases};
use crate::notes::plan::refill_note;
use crate::planning::{PlanContext, PlanFiles, Planned};
use crate::report::Verdict;
use crate::text::words::repeated_option;

const HELP: &str = "\
Examples: first look at the result, then write the plan:
  meta0 decommission par1.r01 --services services.json --mapping mapping.json --min-dist 2
  meta0 decommission par1.r01 --services services.json --mapping mapping.json --min-dist 2 \\
    --plan plan.json --namespace OPENIO

Next: carry out the plan. Name every proxy of the namespace:
  meta0 plan run plan.json --proxy http://10.0.0.1:6006 --proxy http://10.0.0.2:6006

`meta0 rebalance --drain` also empties services. It repairs and balances the rest of the mapping
too, which takes more moves.

Keep the emptied services in --drain or in the rules file. Otherwise the next rebalance fills them
again.";

/// Move the replicas of some services away, and nothing else.
///
/// Each replica goes to a service that the rules allow, so that loads end up closest to their
/// bands. If a replica can't go anywhere, the error names its base and the reason. Problems of
/// other bases remain.
#[derive(Debug, Args)]
#[command(after_long_help = HELP)]
#[command(mut_args(|option| order(option, "INPUT down base output partial plan html format")))]
pub(crate) struct DecommissionArgs {
    /// Services to empty: addresses, IDs or locations. For single bases, add --base
    #[arg(required = true, value_name = "SERVICE", value_parser = name())]
    leavers: Vec<String>,

    #[command(flatten)]
    input: InputArgs,

    /// Move only these bases, separated by commas [default: all]
    #[arg(long, value_name = "BASE", value_delimiter = ',', help_heading = "Limits")]
    #[arg(value_parser = name())]
    base: Option<Vec<String>>,

    /// How to choose the new service of each replica
    #[arg(long, value_parser = strategy(), default_value = "optimal", help_heading = "Limits")]
    strategy: Strategy,

    #[command(flatten)]
    plan: PlanArgs,
}

fn strategy() -> impl TypedValueParser<Value = Strategy> {
    PossibleValuesParser::new([
        PossibleValue::new("optimal").help("All loads together end up closest to their bands"),
        PossibleValue::new("fewest-bases").help("The service with the fewest bases"),
        PossibleValue::new("most-availability").help("The service with the most room in its band"),
    ])
    .try_map(|text| text.parse::<Strategy>())
}

pub(crate) fn run(mut args: DecommissionArgs) -> Result<Verdict, Failure> {
    args.input.open()?;
    let (task, mut bases) = Decommission::new(&args)?;
    let (context, rule_args) = (&task.context, &args.input.rules);
    let before @ (mapping, _) = (&context.mapping, &context.cluster.topology);
    let rules = context.options.get_rules();
    let mut changed = Vec::new();
    let replan = |immovable: &[Base]| {
        if !immovable.is_empty() {
            changed.retain(|base| !immovable.contains(base));
            bases = Some(changed.clone());
        }
        let plan = context.attempt(|cluster, rules| {
            let plan = task.plan(cluster, rules, bases.as_deref());
            plan.map_err(|error| task.failure(error, (cluster, rules), bases.as_deref()))
        })?;
        changed = plan.changed_bases().collect();
        Ok::<_, Failure>(plan)
    };
    let (plan, immovable) = context.stopped.plan_around(before, false, |it| Some(it), replan)?;
    reject_held(&plan, &rule_args.held_bases(mapping.digits())?)?;

    let mut notes = Vec::from_iter(context.stopped.note(&immovable, before, rules));
    if let Some(note) = notes.first_mut().filter(|_| !immovable.is_empty()) {
        note.hint = Some(format!("{} restores the quorum first", task.drain_command()));
    }
    notes.extend(refill_note(&args.leavers, rule_args, context.naming())?);
    let replan = &|rules, cluster: &Topology| {
        task.plan(cluster, rules, bases.as_deref()).map_err(|it| it.to_string())
    };
    let options = &context.options.clone().hold_bases(immovable);
    context.deliver("decommission", Planned { plan, options, replan, is_restricted: true, notes })
}

/// The input of a decommission.
struct Decommission<'a> {
    context: PlanContext<'a>,
    /// The exact names of the leaving services.
    leavers: Vec<String>,
    strategy: Strategy,
}

impl<'a> Decommission<'a> {
    /// Reads the input. Also returns the bases to move, or `None` for all bases of the services.
    fn new(args: &'a DecommissionArgs) -> Result<(Self, Option<Vec<Base>>), Failure> {
        let input = &args.input;
        let (files, rules) = (PlanFiles::from_args(&args.plan, input)?, input.rules.to_rules()?);
        let (mut cluster, mapping) = input.read()?;
        let uncapped = args.plan.keep_tolerance.then(|| cluster.topology.clone());
        let rules = args.plan.effective_rules(rules, &mapping, &mut cluster.topology)?;
        let before @ (_, topology) = (&mapping, &cluster.topology);
        let naming = Naming { cluster: topology, mapping: Some(&mapping) };
        let named = naming.all("", &args.leavers)?;
        let (drained, held) = (input.rules.drained(naming)?, input.rules.held(naming)?);
        let emptied = [&named[..], &drained].concat();
        reject_held_and_drained(
            topology,
            &naming.services("", &emptied)?,
            &naming.services("", &held)?,
        )?;
        let (bases, Inspection { kept, stopped, .. }) =
            bases_to_move(args, before, &named, &[&emptied[..], &held].concat())?;
        // Without --base, the leaving services count as drained, even if they keep dead bases.
        let leavers = if args.base.is_none() { named.clone() } else { Vec::new() };
        let options = RebalanceOptions::new(rules);
        let options = options.tolerance(input.rules.tolerance()).hold(held).hold_bases(kept);
        let options = options.drain(drained).drain(&leavers);
        let context = PlanContext {
            input,
            args: &args.plan,
            files,
            leavers,
            cluster,
            uncapped,
            mapping,
            stopped,
            options,
            is_partial: true,
        };
        Ok((Self { context, leavers: named, strategy: args.strategy }, bases))
    }

    fn plan(
        &self,
        cluster: &Topology,
        rules: Rules,
        bases: Option<&[Base]>,
    ) -> Result<Plan, DecommissionError> {
        let PlanContext { mapping, options, .. } = &self.context;
        let options = DecommissionOptions::new(rules)
            .tolerance(options.get_tolerance())
            .strategy(self.strategy)
            .drain(options.get_drain())
            .hold(options.get_hold());
        let options =
            bases.map(<[_]>::to_vec).into_iter().fold(options, DecommissionOptions::bases);
        mapping.decommission(cluster, &self.leavers, &options)
    }

    /// The rebalance that empties the same services.
    fn drain_command(&self) -> String {
        format!("`meta0 rebalance {}`", repeated_option("--drain", &self.leavers))
    }

    /// The failure for an error of the planner. If a replica has no room, the hint says what makes
    /// some.
    fn failure(
        &self,
        error: DecommissionError,
        (topology, rules): (&Topology, Rules),
        bases: Option<&[Base]>,
    ) -> Failure {
        let PlanContext { input, mapping, options, .. } = &self.context;
        let drained = options.get_drain();
        if !matches!(error, DecommissionError::NowhereToGo { .. }) {
            return Failure::from_library(
                "no plan",
                error,
                topology,
                drained,
                &input.rules.max_load,
            );
        }
        let failure = Failure::impossible("no plan", &error);
        let unlocked =
            with_changed(topology, topology.by_location(), |it| it.with_put_locked(false));
        let rebalance = RebalanceOptions::new(rules)
            .drain(&self.leavers)
            .drain(drained)
            .hold(options.get_hold());
        if self.plan(&unlocked, rules, bases).is_ok() {
            failure.hint(unlock_hint())
        } else if mapping.rebalance(topology, &rebalance).is_ok_and(|plan| !plan.is_empty()) {
            failure.hint(format!("{} moves other replicas to make room", self.drain_command()))
        } else {
            failure
        }
    }
}

fn reject_held(plan: &Plan, held: &[Base]) -> Result<(), Failure> {
    let Some(change) = plan.changes().find(|it| held.binary_search(&it.base).is_ok()) else {
        return Ok(());
    };
    Err(Failure::new(format!("base {} is held, but has to move", change.base.first_prefix()))
        .hint("name the bases to move with --base, or leave out --hold-base"))
}

/// Returns the bases to move, or `None` for all bases of the services, and the checks of the input.
/// Fails if the input looks like a mistake.
fn bases_to_move(
    args: &DecommissionArgs,
    (before, cluster): Placement<'_>,
    leavers: &[String],
    named_services: &[String],
) -> Result<(Option<Vec<Base>>, Inspection), Failure> {
    let named = args.base.as_ref().map(|names| bases("--base", names, before.digits()));
    let mut named = named.transpose()?;
    let known = leavers.iter().flat_map(|name| cluster.select(name));
    let known = known.filter_map(|service| cluster.service(service)).map(Service::address);
    let leaving: BTreeSet<_> = known.chain(leavers.iter().map(String::as_str)).collect();
    let is_leaving = |base| before.services_of(base).any(|name| leaving.contains(name));
    let is_named = |base| named.as_ref().is_none_or(|named| named.binary_search(&base).is_ok());
    let InputArgs { confirm, ref rules, .. } = args.input;
    let inspector = Inspector { confirm, rules, cluster, mapping: before, named: named_services };
    let inspection = inspector.inspect(|base| is_named(base) && is_leaving(base));
    inspection.reject_warnings()?;
    let dead = &inspection.kept;
    if !dead.is_empty() {
        let all = || before.digits().bases().filter(|base| is_leaving(*base)).collect();
        named.get_or_insert_with(all).retain(|base| dead.binary_search(base).is_err());
    }
    Ok((named, inspection))
}
