//! Finds out whether a plan makes the cluster less safe, and which rules would prevent this. There
//! are two ways: the cluster survives fewer losses ([`Losses`]), or bases move closer together
//! ([`Crowding`]).
//!
//! The current mapping can be safer than its rules require, and a minimal plan keeps only what they
//! require. To say what stricter rules cost, the program plans with them too.

mod domains;

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::fmt;

use meta0::{
    BreachKind, CheckOptions, CheckReport, DomainsLost, Goal, Harm, Level, Plan, PrefixMapping,
    Rules, Spread, Topology, WorstLosses, WorstOptions,
};
use serde::Serialize;

use self::domains::{dispensable, newly_vital, with_caps};
use crate::input::Placement;
use crate::price::load_price;
use crate::topology::{are_all_up, with_up};
use crate::words::{agree, caps_text, escaped, grouped, if_any, plural};

/// The maximum number of steps of a search for the worst loss. A loss that stops bases is found
/// early, and further steps only find a worse one.
pub(crate) const SEARCH_STEPS: u64 = 4_000_000;

/// A plan with the cluster before and after it.
#[derive(Clone, Copy)]
pub(crate) struct Transition<'a> {
    pub(crate) rules: Rules,
    pub(crate) plan: &'a Plan,
    pub(crate) before: Placement<'a>,
    pub(crate) after: Placement<'a>,
    /// The checks before and after the plan, if they are known.
    pub(crate) checks: [Option<&'a CheckReport>; 2],
    pub(crate) replan: Replan<'a>,
}

/// Makes a plan again, with other rules and caps of domains. The error is a sentence.
pub(crate) type Replan<'a> = &'a dyn Fn(Rules, &Topology) -> Result<Plan, String>;

/// The losses that the cluster survives before a plan, but not after it.
#[derive(Debug, Serialize)]
pub(crate) struct Losses {
    /// The coarsest level first. There is at least one.
    levels: Vec<ToleranceDrop>,
    /// Why no caps prevent the first of these losses.
    obstacle: Option<String>,
    kept_by: Option<Prevention>,
    /// Whether some services are down. They count as up here.
    #[serde(skip)]
    is_damaged: bool,
}

/// A level at which the cluster survives fewer losses after a plan than before: fewer domains can
/// fail, or the loss of certain ones stops bases.
#[derive(Debug, Serialize)]
pub(crate) struct ToleranceDrop {
    level: Level,
    before: u32,
    /// `None` if some base has no quorum even without a loss.
    after: Option<u32>,
    /// If `before` is 0, the domains whose loss stopped no base before. The worst comes first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    domains: Vec<String>,
    /// The number of bases without a quorum after the worst of these losses.
    bases: u32,
    /// Whether this is certainly the worst loss.
    #[serde(skip)]
    is_exact: bool,
}

/// Rules that prevent the losses.
#[derive(Debug, Serialize)]
struct Prevention {
    /// The coarsest level at which the rules prevent them.
    level: Level,
    rules: Rules,
    /// The value of `--at-most`, which also has the caps of named domains.
    at_most: String,
    moves: usize,
    /// The number of moves of the original plan.
    #[serde(skip)]
    instead_of: usize,
    /// What the rules do to the loads, as the end of a sentence.
    #[serde(skip)]
    loads: String,
}

impl Losses {
    /// Compares the cluster before and after a plan. `None` if the cluster survives as much as
    /// before.
    pub(crate) fn new(transition: &Transition<'_>) -> Option<Self> {
        let Transition { rules, before, after, checks: [was, is], .. } = *transition;
        let checks = [check_undamaged(before, rules, was), check_undamaged(after, rules, is)];
        let levels = compare(&checks, [before, after]);
        let finest = levels.last()?.level;
        let is_damaged = before.1.services().iter().any(|service| !service.is_up());
        let mut losses = Self { levels, obstacle: None, kept_by: None, is_damaged };
        // If no cap can prevent the loss for sites, one may still do so for racks or hosts.
        for level in Level::ALL.into_iter().filter(|&level| level <= finest) {
            match transition.prevention_from(level, &checks, &losses.levels) {
                Ok(prevention) => {
                    losses.obstacle = losses.obstacle.filter(|_| level > losses.levels[0].level);
                    losses.kept_by = Some(prevention);
                    break;
                }
                Err(obstacle) => losses.obstacle = losses.obstacle.or(Some(obstacle)),
            }
        }
        Some(losses)
    }

    /// The first loss, as a sentence.
    pub(crate) fn lines(&self) -> Vec<String> {
        let Some(first) = self.levels.first() else { return Vec::new() };
        let damage = if self.is_damaged { " (services that are down count as up)" } else { "" };
        vec![format!("{first}{damage}")]
    }

    /// The option that prevents the losses, or why there is none.
    pub(crate) fn hints(&self) -> Vec<String> {
        let obstacle = self.obstacle.iter();
        let obstacle = obstacle.map(|obstacle| format!("no --at-most prevents this: {obstacle}"));
        obstacle
            .chain(self.kept_by.iter().map(|prevention| prevention.describe(&self.levels)))
            .collect()
    }
}

/// The levels at which the cluster survives fewer losses after a plan, the coarsest first.
pub(crate) fn new_losses(
    rules: Rules,
    before: Placement<'_>,
    after: Placement<'_>,
) -> Vec<ToleranceDrop> {
    let checks = [before, after].map(|placement| check_undamaged(placement, rules, None));
    compare(&checks, [before, after])
}

/// Compares the cluster before and after a plan, whose checks are known.
fn compare(
    [was, is]: &[Cow<'_, CheckReport>; 2],
    placements @ [_, (mapping, cluster)]: [Placement<'_>; 2],
) -> Vec<ToleranceDrop> {
    let loss = |level| {
        let (before, after) = (was.tolerated(level)?, is.tolerated(level));
        if after < Some(before) {
            let target = with_up(cluster, cluster.by_location());
            let losses = worst_loss((mapping, &target), level, before, SEARCH_STEPS);
            let (bases, is_exact) = (losses.hurt_already() + stopped(&losses), losses.is_exact());
            return Some(ToleranceDrop {
                level,
                before,
                after,
                domains: Vec::new(),
                bases,
                is_exact,
            });
        }
        let vital =
            (after == Some(0)).then(|| newly_vital(placements, level, Harm::WithoutQuorum))?;
        let (bases, domains) = (vital.first()?.1, vital.into_iter().map(|it| it.0).collect());
        Some(ToleranceDrop { level, before, after, domains, bases, is_exact: true })
    };
    Level::ALL.into_iter().filter_map(loss).collect()
}

/// The worst loss of `count` domains of a level, or of all if there are fewer.
pub(crate) fn worst_loss(
    (mapping, cluster): Placement<'_>,
    level: Level,
    count: u32,
    max_steps: u64,
) -> WorstLosses {
    let domains = cluster.domains(level).len();
    let count = usize::try_from(count).map_or(domains, |count| count.min(domains));
    let options = WorstOptions::new(level, count).examples(1).max_steps(max_steps);
    mapping.worst_losses(cluster, &options)
}

/// The number of bases that the worst loss stops.
pub(crate) fn stopped(losses: &WorstLosses) -> u32 {
    losses.worst().first().map_or(0, DomainsLost::hurt)
}

impl Transition<'_> {
    /// The spreads before and after the plan. They are equal if nothing changes.
    pub(crate) fn spreads(&self, is_unchanged: bool) -> Spreads {
        let spread = |(mapping, cluster): Placement<'_>| mapping.spread(cluster, self.rules);
        let before = spread(self.before);
        let now = if is_unchanged { before.clone() } else { spread(self.after) };
        Spreads { before: Some(before), now }
    }

    /// Plans with caps that keep the tolerance of a level and of all finer ones.
    fn prevention_from(
        &self,
        coarsest: Level,
        [was, is_now]: &[Cow<'_, CheckReport>; 2],
        lost: &[ToleranceDrop],
    ) -> Result<Prevention, String> {
        let levels = Level::ALL.into_iter().filter(|&level| level >= coarsest);
        // If the plan removes replicas, no cap can keep every tolerance. So the wanted numbers are
        // lowered, except for the loss that the report names.
        let most = u32::from(self.rules.replicas() - self.rules.quorum());
        let first = lost.iter().find(|loss| loss.level >= coarsest).map(|loss| loss.level);
        let wanted = |level| {
            let losses = was.tolerated(level)?;
            Some(if Some(level) == first { losses } else { losses.min(most) })
        };
        let rules = tolerating_rules(self.rules, wanted, levels.clone())?;
        let open = levels.clone().filter(|&level| was.tolerated(level) == Some(0));
        let cluster = &keeping_domains(self.before, rules, Harm::WithoutQuorum, open);
        let at_most = caps_text(rules, cluster.at_most());
        if most == 0 && lost.iter().any(|loss| loss.level >= coarsest && !loss.domains.is_empty()) {
            return Err(format!(
                "a base with {} survives no loss",
                plural(rules.replicas(), "replica")
            ));
        }
        let plan = (self.replan)(rules, cluster)?;
        let prevention = Prevention {
            level: coarsest,
            rules,
            at_most,
            moves: plan.moves(),
            instead_of: self.plan.moves(),
            loads: load_price(self.plan, &plan, self.before),
        };
        // After a complete rebalance without holds, every base keeps the caps.
        if let Some(Goal::Rebalance(options)) = plan.goal()
            && options.get_hold().is_empty()
            && options.get_hold_bases().is_empty()
            && plan.is_minimal()
            && plan.shortfall().is_none()
        {
            return Ok(prevention);
        }
        let after = self.before.0.apply(&plan).map_err(|error| error.to_string())?;
        let is = check_undamaged((&after, self.after.1), rules, None);
        if plan.is_empty() && !self.plan.is_empty() && !is.is_clean() {
            return Err("with such a cap, no change is possible".to_owned());
        }
        let leaves_more = is.breaches() > is_now.breaches();
        let is_lost = |level| match wanted(level) {
            Some(0) if is.tolerated(level) == Some(0) => {
                !newly_vital([self.before, (&after, self.after.1)], level, Harm::WithoutQuorum)
                    .is_empty()
            }
            wanted => is.tolerated(level) < wanted,
        };
        if leaves_more || levels.into_iter().any(is_lost) {
            return Err(if is.count(BreachKind::Short) > 0 {
                "with such a cap, some bases would lack replicas after the plan".to_owned()
            } else if leaves_more {
                "with such a cap, the plan would leave more problems".to_owned()
            } else {
                "replicas that would have to move can't move".to_owned()
            });
        }
        Ok(prevention)
    }
}

/// The rules and the cluster with caps for `--keep-tolerance`: the cluster then keeps its quorums and
/// its data in the same losses as `before`. The error says why no caps do.
pub(crate) fn keeping_tolerance(
    rules: Rules,
    before: Placement<'_>,
) -> Result<(Rules, Topology), String> {
    let (was, spread) =
        (check_undamaged(before, rules, None), spread_undamaged(before, rules, None));
    let rules = tolerating_rules(rules, |level| was.tolerated(level), Level::ALL.into_iter())?;
    let rules = data_keeping_rules(rules, &spread);
    let open = Level::ALL.into_iter().filter(|&level| was.tolerated(level) == Some(0));
    let cluster = keeping_domains(before, rules, Harm::WithoutQuorum, open);
    let open = Level::ALL.into_iter().filter(|&level| spread.confined(level) > 0);
    Ok((rules, keeping_domains((before.0, &cluster), rules, Harm::Dead, open)))
}

/// The cluster with caps for the domains of some levels whose loss harms no base `before`.
fn keeping_domains(
    before: Placement<'_>,
    rules: Rules,
    harm: Harm,
    levels: impl Iterator<Item = Level>,
) -> Topology {
    let domains: BTreeSet<_> = levels.flat_map(|level| dispensable(before, level, harm)).collect();
    with_caps(before.1, rules, harm, &domains)
}

/// Adds caps with which the cluster survives the wanted number of losses of some levels. The error
/// says why no caps do.
fn tolerating_rules(
    rules: Rules,
    wanted: impl Fn(Level) -> Option<u32>,
    mut levels: impl Iterator<Item = Level>,
) -> Result<Rules, String> {
    levels.try_fold(rules, |rules, level| {
        let losses = wanted(level).unwrap_or_default();
        let kept =
            u16::try_from(losses).ok().and_then(|losses| rules.tolerating(level, losses).ok());
        kept.ok_or_else(|| {
            let replicas = plural(rules.replicas(), "replica");
            let now = plural(losses, level);
            format!("a base with {replicas} can't survive the loss of {now}, as it does now")
        })
    })
}

impl fmt::Display for ToleranceDrop {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { level, before, domains, bases, is_exact, .. } = self;
        let named = domains.first().map(|name| format!("{level} {}", escaped(name)));
        let lost = named.unwrap_or_else(|| plural(*before, level));
        let at_least = if *is_exact { "" } else { "at least " };
        let bases = plural(*bases, "base");
        let more = if_any(domains.len().saturating_sub(1), |more| {
            format!(
                "; {} vital too",
                agree(more, &format!("more {level} is"), &format!("more {level}s are"))
            )
        });
        write!(
            f,
            "the loss of {lost} can stop {at_least}{bases} after this plan, and none before{more}"
        )
    }
}

impl Prevention {
    /// The option, the losses that it prevents, and its cost.
    fn describe(&self, losses: &[ToleranceDrop]) -> String {
        let of = match losses.first() {
            Some(first) if first.level < self.level => format!(" for {}s", self.level),
            _ => String::new(),
        };
        let moves = plural(self.moves, "move");
        let moves = match self.instead_of {
            0 if self.moves == 0 => "no move".to_owned(),
            others if others == self.moves => format!("the same {moves}"),
            others => format!("{moves} instead of {}", grouped(others)),
        };
        format!("--at-most {} prevents this{of}, with {moves}{}", self.at_most, self.loads)
    }
}

/// Checks a mapping as if all services were up.
///
/// Users often rebalance while a service is down. The cluster may then survive no further loss,
/// before or after the plan, and a plain check would miss that the plan harms other bases. So
/// services that are down count as up here. Bases with unlisted services, or with none, are
/// ignored.
///
/// `known` is the plain check. It is the result if nothing is damaged.
pub(crate) fn check_undamaged<'a>(
    (mapping, cluster): Placement<'_>,
    rules: Rules,
    known: Option<&'a CheckReport>,
) -> Cow<'a, CheckReport> {
    let check = |mapping: &PrefixMapping, cluster: &Topology| {
        Cow::Owned(mapping.check(cluster, &CheckOptions::new(rules)))
    };
    if are_all_up(cluster) {
        let check = known.map_or_else(|| check(mapping, cluster), Cow::Borrowed);
        if check.count(BreachKind::Missing) == 0 && check.count(BreachKind::Unknown) == 0 {
            return check;
        }
    }
    let patched = patched((mapping, cluster));
    check(patched.as_ref().unwrap_or(mapping), &with_up(cluster, cluster.by_location()))
}

/// The spread of a mapping as if all services were up, like [`check_undamaged`]. `known` is the
/// spread with the real services.
pub(crate) fn spread_undamaged<'a>(
    (mapping, cluster): Placement<'_>,
    rules: Rules,
    known: Option<&'a Spread>,
) -> Cow<'a, Spread> {
    let are_listed = mapping.names().all(|name| cluster.find(name).is_some());
    if let Some(known) = known.filter(|_| are_listed && are_all_up(cluster)) {
        return Cow::Borrowed(known);
    }
    let patched = (!are_listed).then(|| patched((mapping, cluster))).flatten();
    Cow::Owned(
        patched.as_ref().unwrap_or(mapping).spread(&with_up(cluster, cluster.by_location()), rules),
    )
}

/// Adds caps that keep the replicas of a base from all being in one domain, at the levels where no
/// base is so confined `before`.
fn data_keeping_rules(rules: Rules, before: &Spread) -> Rules {
    // A cap at one level holds for the finer ones too.
    let level = Level::ALL.into_iter().find(|&level| before.confined(level) == 0);
    let cap = rules.replicas() - 1;
    let is_open = |level: &Level| Level::ALL.iter().all(|it| it > level || rules.cap(*it) > cap);
    level.filter(is_open).and_then(|level| rules.at_most(level, cap).ok()).unwrap_or(rules)
}

/// A mapping in which damaged bases can't affect a check: each gets the services of an intact base.
/// A base is damaged if it has no services or an unlisted one. `None` if no base is intact.
fn patched((mapping, cluster): Placement<'_>) -> Option<PrefixMapping> {
    let unlisted: Vec<_> = mapping.names().filter(|name| cluster.find(name).is_none()).collect();
    let (intact, broken): (Vec<_>, Vec<_>) = mapping.digits().bases().partition(|&base| {
        let mut services = mapping.services_of(base);
        services.len() > 0 && services.all(|name| !unlisted.contains(&name))
    });
    let mut patched = mapping.clone();
    let services = mapping.services_of(*intact.first()?);
    for base in broken {
        patched.assign_services(base, services.clone()).ok()?;
    }
    Some(patched)
}

/// The spread of a mapping. After a change, also the one before it.
#[derive(Debug)]
pub(crate) struct Spreads {
    pub(crate) before: Option<Spread>,
    pub(crate) now: Spread,
}

/// What a plan does to the spread of bases, if it makes it worse.
#[derive(Debug, Serialize)]
pub(crate) struct Crowding {
    /// The number of bases that are crowded after the plan, and more so than before.
    bases: usize,
    /// The finest level at which some bases have all replicas in one domain, and none had before.
    confined: Option<Confined>,
    /// The number of moves with a rule that prevents this: `spread`, or a cap if no base is
    /// crowded. `None` if there is no such plan.
    moves_without: Option<usize>,
    #[serde(skip)]
    hint: String,
}

#[derive(Debug, Serialize)]
struct Confined {
    level: Level,
    /// If some bases were confined before, the domain that had none of them, and now has the most.
    #[serde(skip_serializing_if = "Option::is_none")]
    domain: Option<String>,
    bases: u64,
}

impl Crowding {
    /// Compares the bases before and after a plan. `None` if they are spread as well as before.
    pub(crate) fn new(transition: &Transition<'_>, spreads: &Spreads) -> Option<Self> {
        let Transition { rules, plan, before, after, .. } = *transition;
        let bases = if spreads.now.crowded().is_empty() || plan.is_empty() {
            0
        } else {
            after.0.bases_more_crowded_than(before.0, after.1, rules).len()
        };
        let was = spread_undamaged(before, rules, spreads.before.as_ref());
        let is = spread_undamaged(after, rules, Some(&spreads.now));
        let confined = |level| match [&was, &is].map(|spread| spread.confined(level)) {
            [_, 0] => None,
            [0, bases] => Some(Confined { level, domain: None, bases }),
            _ => {
                let (domain, bases) =
                    newly_vital([before, after], level, Harm::Dead).into_iter().next()?;
                Some(Confined { level, domain: Some(domain), bases: bases.into() })
            }
        };
        let mut levels: Vec<_> = Level::ALL.into_iter().filter_map(confined).collect();
        let cap = rules.replicas() - 1;
        let (option, other) = match levels.first() {
            _ if bases > 0 => {
                ("--spread".to_owned(), Ok((transition.replan)(rules.spread(true), before.1)))
            }
            Some(Confined { level, domain, .. }) => {
                let named = domain.iter().map(|_| *level);
                let cluster = &keeping_domains(before, rules, Harm::Dead, named);
                let capped =
                    rules.at_most(*level, cap).map(|it| if domain.is_some() { rules } else { it });
                let option =
                    format!("--at-most {}", caps_text(capped.unwrap_or(rules), cluster.at_most()));
                (option, capped.map(|rules| (transition.replan)(rules, cluster)))
            }
            None => return None,
        };
        let confined = levels.pop();
        let hint = match &other {
            Ok(Ok(other)) => {
                let (moves, loads) = (cost(plan, other), load_price(plan, other, before));
                format!("{option} prevents this, with {moves}{loads}")
            }
            Ok(Err(obstacle)) => format!("{option} can't prevent this: {obstacle}"),
            Err(_) => "a base needs 2 replicas to outlast the loss of one".to_owned(),
        };
        let moves_without = other.ok().and_then(Result::ok).as_ref().map(all_moves);
        Some(Self { bases, confined, moves_without, hint })
    }

    /// A sentence for lost data, and one for crowded bases.
    pub(crate) fn lines(&self) -> Vec<String> {
        let confined = self.confined.as_ref().map(|Confined { level, domain, bases }| {
            let have = agree(*bases, "base has", "bases have");
            let named = domain.as_ref().map(|name| format!("{level} {}", escaped(name)));
            let domain = named.unwrap_or_else(|| format!("one {level}"));
            format!(
                "{have} all replicas in {domain} after this plan, and none before: its loss \
                 destroys data"
            )
        });
        let crowded = (self.bases > 0).then(|| {
            let bases = plural(self.bases, "base");
            format!("this plan crowds {bases}: more replicas share a domain than after a bootstrap")
        });
        confined.into_iter().chain(crowded).collect()
    }

    /// The option that prevents the crowding and its cost, or why there is none.
    pub(crate) fn hint(&self) -> &str {
        &self.hint
    }
}

/// The number of moves of a plan. For a limited plan, the minimum for a complete one.
fn all_moves(plan: &Plan) -> usize {
    plan.lower_bound().unwrap_or(0).max(plan.moves())
}

fn cost(plan: &Plan, other: &Plan) -> String {
    let moves = plural(all_moves(other), "move");
    let in_all = if all_moves(other) > other.moves() { " in all" } else { "" };
    match all_moves(plan) {
        same if same == all_moves(other) => format!("the same {moves}{in_all}"),
        fewer => format!("{moves}{in_all} instead of {}", grouped(fewer)),
    }
}
