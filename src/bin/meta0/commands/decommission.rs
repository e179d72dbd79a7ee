//! `meta0 decommission`: moves the replicas of some services away, and nothing else.

use std::collections::BTreeSet;

use clap::Args;
use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use meta0::{
    Base, DecommissionError, DecommissionOptions, Naming, Plan, RebalanceOptions, Service,
    Strategy, Topology,
};

use crate::args::{
    InputArgs, Inspection, Inspector, PlanArgs, name, order, reject_held_and_drained,
};
use crate::failure::Failure;
use crate::input::{Placement, bases};
use crate::notes::locations::unlock_hint;
use crate::notes::plan::refill_note;
use crate::planning::{PlanContext, PlanFiles, Planned};
use crate::report::Verdict;
use crate::topology::with_changed;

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
#[command(mut_args(|option| order(option, "INPUT base output plan html")))]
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
    let rule_args = &args.input.rules;
    let files = PlanFiles::from_args(&args.plan, &args.input)?;
    let rules = rule_args.to_rules()?;
    let (cluster, before) = args.input.read()?;
    let topology = &cluster.topology;
    let naming = Naming { cluster: topology, mapping: Some(&before) };
    let leavers = naming.all("", &args.leavers)?;
    let mut drained = rule_args.drained(naming)?;
    let held = rule_args.held(naming)?;
    // Without --base, the leaving services count as drained, even if they keep dead bases.
    drained.extend(leavers.iter().filter(|_| args.base.is_none()).cloned());
    let emptied = naming.services("", &[&leavers[..], &drained].concat())?;
    reject_held_and_drained(topology, &emptied, &naming.services("", &held)?)?;
    let named = [&leavers[..], &drained, &held].concat();
    let (mut leaving, Inspection { kept: mut left, stopped, .. }) =
        bases_to_move(&args, (&before, topology), &leavers, &named)?;
    let rules = args.plan.effective_rules(rules, (&before, topology))?;
    let plan = |(mapping, cluster): Placement<'_>, rules, bases: &Option<Vec<Base>>| {
        let options = DecommissionOptions::new(rules)
            .tolerance(rule_args.tolerance())
            .strategy(args.strategy)
            .drain(&drained)
            .hold(&held);
        let options = bases.iter().cloned().fold(options, DecommissionOptions::bases);
        mapping.decommission(cluster, &leavers, &options)
    };
    let unlock = |service: Service| service.with_put_locked(false);
    let refused = |error, leaving: &_| {
        let has_room = !matches!(error, DecommissionError::NowhereToGo { .. });
        let failure = args.plan.explain_failure(refused(error, topology, &drained));
        let options = RebalanceOptions::new(rules).drain(&leavers).drain(&drained).hold(&held);
        if has_room {
            failure
        } else if plan(
            (&before, &with_changed(topology, topology.by_location(), unlock)),
            rules,
            leaving,
        )
        .is_ok()
        {
            failure.hint(unlock_hint())
        } else if before.rebalance(topology, &options).is_ok_and(|plan| !plan.is_empty()) {
            failure.hint("`meta0 rebalance --drain` moves other replicas to make room")
        } else {
            failure
        }
    };
    let mut changed = Vec::new();
    let replan = |immovable: &[Base]| {
        if !immovable.is_empty() {
            changed.retain(|base| !immovable.contains(base));
            leaving = Some(changed.clone());
        }
        let made =
            plan((&before, topology), rules, &leaving).map_err(|error| refused(error, &leaving))?;
        changed = made.changed_bases().collect();
        Ok::<_, Failure>(made)
    };
    let (made, immovable) =
        stopped.plan_around((&before, topology), false, |plan| Some(plan), replan)?;
    let refill = refill_note(&args.leavers, rule_args, naming)?;
    let mut stay = stopped.note(&immovable, (&before, topology), rules);
    if let (false, Some(note)) = (immovable.is_empty(), &mut stay) {
        note.hint = Some("`meta0 rebalance --drain` restores the quorum first".to_owned());
    }
    left.extend(immovable);
    left.sort_unstable();
    reject_held(&made, &rule_args.held_bases(before.digits())?)?;
    let context = PlanContext {
        input: &args.input,
        args: &args.plan,
        files,
        leavers: leavers.iter().filter(|_| args.base.is_none()).cloned().collect(),
        cluster,
        mapping: before,
        stopped,
        options: RebalanceOptions::new(rules)
            .tolerance(rule_args.tolerance())
            .drain(&drained)
            .hold(&held)
            .hold_bases(left),
    };
    let placement = (&context.mapping, &context.cluster.topology);
    let replan = |rules| plan(placement, rules, &leaving).map_err(|error| error.to_string());
    let (options, notes) = (&context.options, stay.into_iter().chain(refill).collect());
    let planned = Planned { plan: made, options, replan: &replan, is_restricted: true, notes };
    context.deliver("decommission", planned)
}

fn refused(error: DecommissionError, cluster: &Topology, drained: &[String]) -> Failure {
    match error {
        DecommissionError::NowhereToGo { .. } => Failure::impossible("no plan", &error),
        error => Failure::from_library("no plan", error, cluster, drained),
    }
}

fn reject_held(plan: &Plan, held: &[Base]) -> Result<(), Failure> {
    match plan.changes().find(|change| held.binary_search(&change.base).is_ok()) {
        Some(change) => {
            let base = change.base.first_prefix();
            Err(Failure::new(format!("base {base} is held, but has to move"))
                .hint("name the bases to move with --base, or leave out --hold-base"))
        }
        None => Ok(()),
    }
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
    let inspector = Inspector {
        confirm: args.input.confirm,
        rules: &args.input.rules,
        cluster,
        mapping: before,
        named: named_services,
    };
    let inspection = inspector.inspect(|base| is_named(base) && is_leaving(base));
    inspection.reject_warnings()?;
    let dead = &inspection.kept;
    if !dead.is_empty() {
        let all = || before.digits().bases().filter(|base| is_leaving(*base)).collect();
        named.get_or_insert_with(all).retain(|base| dead.binary_search(base).is_err());
    }
    Ok((named, inspection))
}
