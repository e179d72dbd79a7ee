//! Notes about a plan: what users should know before they carry it out.

use std::collections::BTreeSet;
use std::{iter, slice};

use meta0::{
    BreachKind, CheckOptions, CheckReport, Level, Naming, Plan, PrefixMapping, RebalanceOptions,
    ReplaceError, Service, ServiceIndex, ServiceLoad, Shares,
};

use crate::args::RuleArgs;
use crate::cluster::topology::takes_replicas;
use crate::failure::Failure;
use crate::notes::pairs::pair_note;
use crate::safety::Transition;
use crate::safety::stopped::StoppedBases;
use crate::text::note::{LAST_COPIES, Note, REMOVALS};
use crate::text::words::{agree, plural, quoted_option, repeated_option, some_bases};

/// The maximum number of waves after which the tolerated losses are checked.
const WAVES: usize = 8;

/// The notes about a plan. `checks` are those of the cluster before and after it.
pub(crate) fn plan_notes(
    transition: &Transition<'_>,
    stopped: &StoppedBases,
    checks: [&CheckReport; 2],
) -> Vec<Note> {
    let notes = [
        empty_starts_note(transition.plan),
        last_copies_note(transition.plan, stopped),
        waves_note(transition, checks),
        load_rise_note(transition, checks),
        pair_note(transition, checks[1]),
    ];
    notes.into_iter().flatten().collect()
}

/// A note if a plan removes replicas. `was` is the check before it. A user who is adding replicas
/// and forgets `--replicas` would remove them again, so the note then has a hint, unless
/// the namespace `has_run` that explains them.
pub(crate) fn removals_note(
    transition: &Transition<'_>,
    was: &CheckReport,
    rule_args: &RuleArgs,
    has_run: bool,
) -> Option<Note> {
    let removals = Some(transition.plan.removals()).filter(|&removals| removals > 0)?;
    let text = format!("this plan removes {}", plural(removals, "replica"));
    let (wanted, excess) = (transition.rules.replicas(), was.count(BreachKind::Excess));
    if excess == 0 {
        return Some(Note::new(REMOVALS, text));
    }
    let text = format!("{text}: {} more than {wanted}", agree(excess, "base has", "bases have"));
    if rule_args.replicas.is_some() || has_run {
        return Some(Note::new(REMOVALS, text));
    }
    let most = transition.before.0.iter().map(|(_, services)| services.len()).max()?;
    let hint =
        format!("use --replicas {most} to keep them, or --replicas {wanted} to confirm this");
    Some(Note::with_hint(REMOVALS, text + ", and --replicas is not given", hint))
}

/// A note about bases without a quorum that the plan copies from their last replicas. These
/// replicas may lack the latest writes.
fn last_copies_note(plan: &Plan, stopped: &StoppedBases) -> Option<Note> {
    let mut bases: Vec<_> = stopped.with_replica().collect();
    if !bases.is_empty() {
        let changed: BTreeSet<_> = plan.changed_bases().collect();
        bases.retain(|base| changed.contains(base));
    }
    let copied = "copied from the last replicas that are up, which can be older than those on \
                  services that are down";
    let text = some_bases(&bases, &format!("base is {copied}"), &format!("bases are {copied}"))?;
    Some(Note::with_hint(LAST_COPIES, text, "if these services can return soon, wait for them"))
}

/// A note about the dead bases that start empty.
fn empty_starts_note(plan: &Plan) -> Option<Note> {
    let bases: Vec<_> = plan.starting_empty().collect();
    let start = some_bases(
        &bases,
        "base starts empty on new services",
        "bases start empty on new services",
    )?;
    let their = if bases.len() == 1 { "Its" } else { "Their" };
    Some(Note::new("dead", format!("{start}. {their} old copies keep the data")))
}

/// A note if the cluster survives less between two waves than before and after the plan. This
/// happens while bases get more replicas: a base with 4 replicas survives no more losses than one
/// with 3.
fn waves_note(transition: &Transition<'_>, checks: [&CheckReport; 2]) -> Option<Note> {
    let Transition { rules, plan, before: (mapping, cluster), .. } = *transition;
    if !plan.changes().any(|change| change.from.is_none()) {
        return None;
    }
    let survived = |level| checks.map(|check| check.tolerated(level)).into_iter().min().flatten();
    if Level::ALL.into_iter().all(|level| survived(level) < Some(1)) {
        return None;
    }
    (1..plan.waves().len().min(WAVES)).find_map(|waves| {
        let between = mapping.apply_waves(plan, waves).ok()?;
        let check = between.check(cluster, &CheckOptions::new(rules));
        let level = Level::ALL.into_iter().find(|&it| check.tolerated(it) < survived(it))?;
        let text = format!(
            "after wave {waves}, the cluster survives the loss of fewer {level}s than before and after \
             the plan"
        );
        Some(Note::with_hint("waves", text, "carry out all waves without a long break"))
    })
}

/// A note about bases that are still missing after a plan. If the namespace lacks them too, and not
/// only the file, it rejects the plan.
pub(crate) fn missing_note(plan: &Plan, after: &PrefixMapping) -> Option<Note> {
    let missing: Vec<_> = after.missing_bases().collect();
    let text = some_bases(
        &missing,
        "base is missing after this plan",
        "bases are missing after this plan",
    )?;
    let text = text + ". OpenIO rejects all changes until every base has services";
    let hint = "`meta0 rebalance --missing place` without limits and --hold-base places these \
        bases";
    (!plan.is_empty()).then(|| Note::with_hint("missing", text, hint))
}

/// A note if the limits on moves are too low for any move. Some moves are only possible together:
/// otherwise a load gets worse, or a dead base gets only some of its services. `replan` makes the
/// same plan with other options, to find limits that are enough.
pub(crate) fn limit_note(
    plan: &Plan,
    options: &RebalanceOptions,
    replan: impl Fn(RebalanceOptions) -> Result<Plan, ReplaceError>,
) -> Option<Note> {
    let left = plan.shortfall()?.moves();
    let (all, per_base) = (options.get_max_moves(), options.get_max_moves_per_base());
    if !plan.is_empty() || all == Some(0) || per_base == Some(0) {
        return None;
    }
    let more = iter::successors(Some(1), |more| Some(more * 2)).take_while(|more| more / 2 < left);
    let mut raised = more.flat_map(|more| {
        let both = (all.map(|limit| limit + more), per_base.map(|limit| limit + more));
        match both {
            (Some(_), Some(_)) => vec![(both.0, None), (None, both.1), both],
            one => vec![one],
        }
    });
    let allows = |&(all, per_base): &(Option<usize>, Option<usize>)| {
        let options = all.into_iter().fold(options.clone(), RebalanceOptions::max_moves);
        let options = per_base.into_iter().fold(options, RebalanceOptions::max_moves_per_base);
        replan(options).is_ok_and(|plan| !plan.is_empty())
    };
    let (all, per_base) = raised.find(allows)?;
    let all = all.map(|limit| format!("--max-moves {limit}"));
    let per_base = per_base.map(|limit| format!("--max-moves-per-base {limit}"));
    let limits = all.into_iter().chain(per_base).collect::<Vec<_>>().join(" ");
    let text = "some moves have to be made together";
    Some(Note::with_hint("limit", text, format!("{limits} allows the first ones")))
}

/// A note if the next rebalance would fill emptied services again: those that are available and not
/// in `--drain`.
pub(crate) fn refill_note(
    emptied: &[String],
    rules: &RuleArgs,
    naming: Naming<'_>,
) -> Result<Option<Note>, Failure> {
    let drained = naming.services("", &rules.drained(naming)?)?;
    let mut names = Vec::new();
    for name in emptied {
        let services = naming.services("", slice::from_ref(name))?;
        let mut left = services.iter().filter(|service| drained.binary_search(service).is_err());
        if left.any(|&service| naming.cluster.service(service).is_some_and(takes_replicas)) {
            names.push(name.as_str());
        }
    }
    Ok((!names.is_empty()).then(|| {
        let options = repeated_option("--drain", &names);
        let them = if names.len() == 1 { names[0] } else { "these services" };
        let text = format!("the next rebalance fills {them} again");
        Note::with_hint("drain", text, format!("{options} prevents this"))
    }))
}

/// A note if the service `new` inherits the weight of the one that it replaces. Later commands need
/// this weight as an option.
pub(crate) fn weight_note(
    new: &String,
    rules: &RuleArgs,
    naming: Naming<'_>,
) -> Result<Option<Note>, Failure> {
    if rules.to_rules().map(|it| it.get_level() == Level::Volume && !it.is_cluster_level())? {
        // Weights have no effect.
        return Ok(None);
    }
    let services = naming.services("", slice::from_ref(new))?;
    let obsolete = rules.obsolete(naming);
    for (name, _) in rules.weight.iter().filter(|(name, _)| !obsolete.contains(name)) {
        let weighted = naming.services("--weight", slice::from_ref(name))?;
        if services.iter().any(|service| weighted.contains(service)) {
            return Ok(None);
        }
    }
    let services = services.iter().filter_map(|&service| naming.cluster.service(service));
    let services: Vec<_> = services.filter(|service| service.weight().get() > 1).collect();
    Ok((!services.is_empty() && rules.weight_from.is_none()).then(|| {
        // A planned service has no address, so it is named by its location.
        let option = |it: &&Service| {
            let location = it.location().to_string();
            let name = if it.is_imagined() { &location } else { it.address() };
            format!("{}={}", quoted_option("--weight", name), it.weight())
        };
        let options = services.iter().map(option).collect::<Vec<_>>().join(" ");
        let text = format!("{new} has the weight of the service that it replaces");
        Note::with_hint("weight", text, format!("{options} keeps it in later plans"))
    }))
}

/// A note about services whose load rises by more than half, and to more than 1.5 times the old
/// mean load. Both limits are scaled up if the plan adds replicas.
fn load_rise_note(transition: &Transition<'_>, [was, is]: [&CheckReport; 2]) -> Option<Note> {
    let load_of = |state: &CheckReport, name: &str| {
        let loads = state.loads();
        loads.binary_search_by(|load| load.name().cmp(name)).map_or(0, |at| loads[at].load())
    };
    let busy = || was.loads().iter().map(ServiceLoad::load).filter(|&load| load > 0);
    let (all, holders) = (busy().sum::<u64>(), busy().count() as u64);
    let new = is.loads().iter().map(ServiceLoad::load).sum::<u64>().max(all);
    let is_high = |after: u64| 2 * u128::from(after) * u128::from(holders) > 3 * u128::from(new);
    let is_raised = |before: u64, after: u64| {
        let [all, new, before, after] = [all, new, before, after].map(u128::from);
        before > 0 && 2 * after * all > 3 * before * new
    };
    let high = is.loads().iter().filter(|load| is_high(load.load()));
    let risen = high.filter(|load| is_raised(load_of(was, load.name()), load.load()));
    let risen: Vec<_> = risen.collect();
    let most = risen.iter().rev().max_by_key(|load| load.load())?;
    let count = match risen.len() {
        1 => String::new(),
        count => format!("the load of {count} services rises by more than half: "),
    };
    let (name, before, after) = (most.name(), load_of(was, most.name()), most.load());
    let available = transition.after.1.available() as u64;
    // Fewer services explain only a load near the new mean.
    let is_usual = u128::from(2 * most.load()) * u128::from(available) < u128::from(3 * new);
    let fewer =
        || format!("{holders} services had bases before, and only {available} are available");
    let (why, hint) = match high_load_cause(transition, most) {
        Some((why, hint)) => (Some(why), hint),
        None => ((is_usual && available < holders).then(fewer), None),
    };
    let why = why.map(|why| format!(", since {why}")).unwrap_or_default();
    let before = plural(before, "base");
    let text = format!("{count}{name} has {before} before and {after} after{why}");
    Some(Note { hint, ..Note::new("load", text) })
}

/// The reason for a high load, with a hint. Either the service has a large weight, or domains get
/// equal loads and its domain has few services.
fn high_load_cause(
    transition: &Transition<'_>,
    load: &ServiceLoad,
) -> Option<(String, Option<String>)> {
    let Transition { rules, plan, after: (_, target), .. } = *transition;
    if let Some(weight) = load.weight().filter(|&weight| weight > target.usual_weight()) {
        return Some((format!("its weight is {weight}"), None));
    }
    let (service, level) = (load.service()?, rules.get_level());
    let by_service = rules.level(Level::Volume);
    // `--level volume` is no help if it is in effect already, or if it would weaken a cap.
    if level == Level::Volume
        || rules.is_cluster_level()
        || by_service.cap(level) > rules.cap(level)
    {
        return None;
    }
    let shares = Shares::new(target, plan.digits(), by_service).ok()?;
    let alike = shares.service_bands().nth(service.index())?.ceil;
    let domain = &target.domains(level)[target.domain_of(level, service)?];
    let is_available = |&&index: &&ServiceIndex| target.services()[index.index()].is_available();
    let available = target.members(domain).iter().filter(is_available).count();
    (alike < load.load()).then(|| {
        let services = plural(available, "available service");
        let why =
            format!("all {level}s get equal loads, and {level} {} has {services}", domain.name());
        (why, Some("--level volume divides the load among all services".to_owned()))
    })
}
