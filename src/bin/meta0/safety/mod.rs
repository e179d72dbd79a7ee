//! The options that keep a plan from making the cluster less safe, and their cost. There are two
//! ways: the cluster survives fewer losses ([`Losses`]), or bases move closer together
//! ([`Crowding`]). To say what stricter rules cost, the program plans with them too. If they cost
//! nothing, it takes their plan.

pub(crate) mod price;
pub(crate) mod stopped;

use meta0::{
    BreachKind, CheckReport, Confined, DomainsLost, Goal, Harm, Level, Plan, RebalanceOptions,
    Rules, RulesError, Safety, Spread, ToleranceDrop, Topology, WorstLosses, WorstOptions,
};
use serde::Serialize;

use crate::cluster::topology::are_all_up;
use crate::input::Placement;
use crate::safety::price::load_price;
use crate::text::words::{caps_text, grouped, plural};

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
    pub(crate) safety: &'a Safety,
    /// The options by which the safety was judged.
    pub(crate) options: &'a RebalanceOptions,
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
    /// The safer plan under the original rules, if it costs nothing.
    #[serde(skip)]
    free: Option<Plan>,
}

impl Losses {
    /// `None` if the cluster survives as much as before.
    pub(crate) fn new(transition: &Transition<'_>) -> Option<Self> {
        let levels = transition.safety.losses.clone();
        let finest = levels.last()?.level;
        let is_damaged = !are_all_up(transition.before.1);
        let mut losses = Self { levels, obstacle: None, kept_by: None, is_damaged };
        // If no cap can prevent the loss for sites, one may still do so for racks or hosts.
        for level in Level::ALL.into_iter().filter(|&level| level <= finest) {
            match transition.prevention_from(level) {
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

    /// A safer plan that costs nothing.
    pub(crate) fn free(&self) -> Option<Plan> {
        self.kept_by.as_ref()?.free.clone()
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
    /// Another plan under the rules of this one, if it costs nothing and has no further drawback.
    /// Also returns whether it has fewer drawbacks.
    pub(crate) fn for_free(&self, other: &Plan) -> Option<(Plan, bool)> {
        let (mapping, cluster) = self.before;
        let plan = self.plan.with_changes_of(other, mapping, cluster)?;
        let blocked =
            |plan: &Plan| plan.bases_without_steps(mapping, cluster).ok().map(|it| it.len());
        let safety = plan.safety(mapping, cluster, self.options).ok()?;
        let [old, new] = [self.safety, &safety].map(|it| {
            let stops = Level::ALL.map(|level| it.losses.iter().any(|loss| loss.level == level));
            let destroys =
                Level::ALL.map(|level| it.confined.iter().any(|loss| loss.level == level));
            [&stops[..], &destroys, &[it.crowded > 0]].concat()
        });
        let is_no_worse = new.iter().zip(&old).all(|(new, old)| new <= old);
        (is_no_worse && blocked(&plan) <= blocked(self.plan)).then_some((plan, new != old))
    }

    /// Like [`Self::for_free`], but only a plan with fewer drawbacks.
    fn safer(&self, other: &Plan) -> Option<Plan> {
        self.for_free(other).and_then(|(plan, is_safer)| is_safer.then_some(plan))
    }

    /// Plans with caps that keep the tolerance of a level and of all finer ones.
    fn prevention_from(&self, coarsest: Level) -> Result<Prevention, String> {
        let (mapping, mut cluster, mut rules) = (self.before.0, self.before.1.clone(), self.rules);
        let first = self.safety.losses.iter().map(|loss| loss.level).find(|&it| it >= coarsest);
        for level in Level::ALL.into_iter().filter(|&level| level >= coarsest) {
            match mapping.keep_tolerance(&cluster, rules, level, Harm::WithoutQuorum) {
                Ok(kept) => (rules, cluster) = kept,
                // If the plan removes replicas, no cap can keep every tolerance. So as much as
                // possible is enough, except for the loss that the report names.
                Err(RulesError::TooMuchDegradation { most, .. }) if Some(level) != first => {
                    rules = rules.tolerating(level, most).unwrap_or(rules);
                }
                Err(error) => return Err(too_few_replicas(error, level)),
            }
        }
        let plan = (self.replan)(rules, &cluster)?;
        // After a complete rebalance without holds, every base keeps the caps.
        let is_complete = matches!(plan.goal(), Some(Goal::Rebalance(options))
            if options.get_hold().is_empty() && options.get_hold_bases().is_empty());
        if !is_complete || !plan.is_minimal() || plan.shortfall().is_some() {
            self.check_prevention(&plan, (rules, &cluster), coarsest)?;
        }
        let (at_most, instead_of) = (caps_text(rules, cluster.at_most()), self.plan.moves());
        let loads = load_price(self.plan, &plan, self.before);
        Ok(Prevention {
            level: coarsest,
            rules,
            at_most,
            moves: plan.moves(),
            instead_of,
            loads,
            free: self.safer(&plan),
        })
    }

    /// Fails unless another plan keeps the tolerance from a level on, and leaves no more problems.
    fn check_prevention(
        &self,
        plan: &Plan,
        (rules, capped): (Rules, &Topology),
        coarsest: Level,
    ) -> Result<(), String> {
        let safety = plan.safety(self.before.0, capped, &self.options.clone().rules(rules));
        let Safety { losses, check_after: is, .. } = safety.map_err(|it| it.to_string())?;
        if plan.is_empty() && !self.plan.is_empty() && !is.is_clean() {
            return Err("with such a cap, no change is possible".to_owned());
        }
        let leaves_more = is.breaches() > self.safety.check_after.breaches();
        let most = Some(u32::from(rules.replicas() - rules.quorum()));
        let is_lost = losses.iter().any(|loss| loss.level >= coarsest && loss.after < most);
        if leaves_more || is_lost {
            return Err(obstacle(&is, leaves_more).to_owned());
        }
        Ok(())
    }
}

/// Why a plan with caps doesn't help. `is` is the check after it.
fn obstacle(is: &CheckReport, leaves_more: bool) -> &'static str {
    if is.count(BreachKind::Short) > 0 {
        "with such a cap, some bases would lack replicas after the plan"
    } else if leaves_more {
        "with such a cap, the plan would leave more problems"
    } else {
        "replicas that would have to move can't move"
    }
}

/// The rules and the cluster with caps for `--keep-tolerance`: the cluster then keeps its quorums and
/// its data in the same losses as before. The error says why no caps do.
pub(crate) fn keeping_tolerance(
    rules: Rules,
    (mapping, cluster): Placement<'_>,
) -> Result<(Rules, Topology), String> {
    let mut losses = [Harm::WithoutQuorum, Harm::Dead]
        .into_iter()
        .flat_map(|harm| Level::ALL.map(|it| (it, harm)));
    losses.try_fold((rules, cluster.clone()), |(rules, cluster), (level, harm)| {
        mapping
            .keep_tolerance(&cluster, rules, level, harm)
            .map_err(|it| too_few_replicas(it, level))
    })
}

fn too_few_replicas(error: RulesError, level: Level) -> String {
    let RulesError::TooMuchDegradation { degradation, replicas, .. } = error else {
        return error.to_string();
    };
    let (replicas, now) = (plural(replicas, "replica"), plural(degradation, level));
    format!("a base with {replicas} can't survive the loss of {now}, as it does now")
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
    /// A sentence for lost data, and one for crowded bases.
    #[serde(skip)]
    lines: Vec<String>,
    #[serde(skip)]
    hint: String,
    /// The safer plan under the original rules, if it costs nothing.
    #[serde(skip)]
    pub(crate) free: Option<Plan>,
}

impl Crowding {
    /// `None` if the bases are spread as well as before.
    pub(crate) fn new(transition: &Transition<'_>) -> Option<Self> {
        let Transition { rules, plan, before: (mapping, cluster), safety, replan, .. } =
            *transition;
        let (option, other) = match safety.confined.first() {
            _ if safety.crowded > 0 => {
                ("--spread".to_owned(), Some(replan(rules.spread(true), cluster)))
            }
            Some(Confined { level, .. }) => {
                let (kept, capped) =
                    mapping.keep_tolerance(cluster, rules, *level, Harm::Dead).ok()?;
                let other = (rules.replicas() > 1).then(|| replan(kept, &capped));
                (format!("--at-most {}", caps_text(kept, capped.at_most())), other)
            }
            None => return None,
        };
        let hint = match &other {
            Some(Ok(other)) => {
                let (moves, loads) =
                    (cost(plan, other), load_price(plan, other, transition.before));
                format!("{option} prevents this, with {moves}{loads}")
            }
            Some(Err(obstacle)) => format!("{option} can't prevent this: {obstacle}"),
            None => "a base needs 2 replicas to keep its data if a replica is lost".to_owned(),
        };
        // The first line is that of the losses, if there are any.
        let lines = safety.to_string();
        let lines = lines.lines().skip(safety.losses.len().min(1)).map(str::to_owned).collect();
        let other = other.and_then(Result::ok);
        let (moves_without, free) =
            (other.as_ref().map(all_moves), other.and_then(|it| transition.safer(&it)));
        let confined = safety.confined.last().cloned();
        Some(Self { bases: safety.crowded, confined, moves_without, lines, hint, free })
    }

    pub(crate) fn lines(&self) -> Vec<String> {
        self.lines.clone()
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

/// The moves of another plan, compared with those of `plan`.
pub(crate) fn cost(plan: &Plan, other: &Plan) -> String {
    let moves = plural(all_moves(other), "move");
    let in_all = if all_moves(other) > other.moves() { " in all" } else { "" };
    match all_moves(plan) {
        same if same == all_moves(other) => format!("the same {moves}{in_all}"),
        fewer => format!("{moves}{in_all} instead of {}", grouped(fewer)),
    }
}
