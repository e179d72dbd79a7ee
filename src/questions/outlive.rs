//! Changes with which every base survives a loss.
//!
//! # The problem
//!
//! Bases should keep their quorum if a site or other domain is lost. This module finds out what to
//! change for this, and what it costs: some moves, more replicas, a looser rule, or more services.
//!
//! # Algorithm
//!
//! 1. If a base has too few replicas to survive the loss, it gets `2 * losses + 1`. With one
//!    replica in each domain, this leaves a quorum.
//! 2. A cap guarantees that every base keeps its quorum. If the cluster can
//!    satisfy it, this is one way. The way states this cap only if the default caps don't do as much.
//! 3. With more replicas, a domain can hold more of a base, which may save more moves than the new
//!    replicas need: a rack can hold one of 4 replicas, and two of 5. The next higher cap is tried.
//!    A still higher cap is not tried: it needs `2 * losses` more replicas, and saves at most one move in
//!    each domain that holds so many replicas of the base. There are fewer than `2 * losses` of
//!    these. It can still be cheaper by chance, if its fair shares are nearer to the present loads.
//! 4. If the cluster can't satisfy the cap of step 2, fewer replicas are tried too, and each
//!    [remedy](Topology::remedies) with which bases still survive the loss. With fewer or more
//!    replicas, fewer new services may be enough: 4 replicas need four sites to survive the loss of
//!    one, and 3 or 5 replicas need three. On request, the caps of named domains grow with the replicas of step 1.
//! 5. If the replicas of a way don't fit under the maximum loads, it gets new hosts that make room.
//! 6. The cost of each way is that of a rebalance with its rules, on the cluster with its new
//!    services. If these fit into several places, the safest place is taken.

use std::cell::LazyCell;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt;
use std::num::NonZeroU16;

use serde::Serialize;

use crate::cluster::{Level, MinDist, Rules, Topology};
use crate::files::Setup;
use crate::mapping::PrefixMapping;
use crate::options::RebalanceOptions;
use crate::placement::Addition;
use crate::planner::RebalanceError;
use crate::proof::Goal;
use crate::questions::comparison::Outlook;
use crate::review::{Concern, Exposure};

type NamedCaps = BTreeMap<Box<str>, NonZeroU16>;

/// A change with which every base survives a loss.
///
/// Prints as an [`Outlook`] with the new services. Serializes as an outlook with the key
/// `additions`, and `at_most_in` if it [raises named caps](PrefixMapping::ways_to_outlive).
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Way {
    additions: Vec<Addition>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    at_most_in: NamedCaps,
    #[serde(flatten)]
    outlook: Outlook,
}

impl Way {
    /// The new services that this needs.
    #[must_use]
    pub fn additions(&self) -> &[Addition] {
        &self.additions
    }

    /// The rules, the plan to a mapping that keeps them, and this mapping.
    #[must_use]
    pub const fn outlook(&self) -> &Outlook {
        &self.outlook
    }

    fn cost(&self) -> Cost {
        Cost { new_services: Addition::total(&self.additions), moves: self.outlook.plan.moves() }
    }

    /// Whether a domain may hold more of a base than a cap of the `old` rules allows.
    fn raises_cap_of(&self, old: Rules) -> bool {
        let mut capped =
            Level::ALL.into_iter().filter(|&level| old.stated_cap(level) < old.replicas());
        capped.any(|level| self.outlook.report.rules().cap(level) > old.stated_cap(level))
    }

    /// Whether the result survives fewer losses. A weaker state between two waves doesn't count.
    fn survives_less_than(&self, now: &Exposure) -> bool {
        let report = &self.outlook.report;
        Level::ALL.into_iter().any(|level| report.tolerated(level) < now.tolerated(level))
    }

    /// The kind and the size of the worst warning. No warning sorts first, and then the mildest.
    fn risk(&self) -> (Option<(Reverse<Concern>, u64)>, bool) {
        let worst = self.outlook.warnings.first();
        (worst.map(|worst| (Reverse(worst.concern), worst.bases)), self.outlook.has_new_loss)
    }
}

impl fmt::Display for Way {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.outlook)?;
        for addition in &self.additions {
            write!(f, ", with {addition}")?;
        }
        Ok(())
    }
}

/// What a way costs. The cheapest way is listed first, and new services outweigh moves.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Cost {
    new_services: usize,
    moves: usize,
}

impl Cost {
    /// Whether this has fewer moves than each of the ways that need no more new services.
    fn saves_moves(self, ways: &[Way]) -> bool {
        let mut others = ways.iter().map(Way::cost);
        others.all(|other| self.new_services < other.new_services || self.moves < other.moves)
    }
}

/// The loss that every base has to survive: that of any `losses` domains of a level.
#[derive(Clone, Copy)]
struct Failure {
    level: Level,
    losses: u16,
}

impl Failure {
    /// The rules with this number of replicas, and a cap with which every base survives the
    /// failure. `None` if the replicas are too few.
    fn safe_rules(self, rules: Rules, replicas: u16) -> Option<Rules> {
        let rules = rules.with_replicas(replicas).ok()?;
        rules.tolerating(self.level, self.losses).ok()
    }

    /// The fewest replicas that allow a higher cap than `rules` can have. `None` if no domain
    /// fails, or if no rules can have so many replicas.
    fn replicas_for_next_cap(self, rules: Rules) -> Option<u16> {
        let spare = rules.replicas() - rules.quorum();
        let cap = spare.checked_div(self.losses)?;
        let lost_replicas = (u32::from(cap) + 1) * u32::from(self.losses);
        u16::try_from(2 * lost_replicas + 1).ok()
    }
}

impl PrefixMapping {
    /// Finds the smallest changes with which every base keeps its quorum if any `losses` domains of
    /// a level fail.
    ///
    /// They are sorted by the number of new services, then by the number of moves, and then by
    /// their warnings. Exception: a way comes last if it raises a cap, and its result survives fewer
    /// losses than the mapping does now.
    ///
    /// The plan of each way is that of a [review](Setup::review) of a rebalance, with the rules of the way
    /// and all other options as given. New services are [like those of the cluster](Addition::planned).
    ///
    /// The caps of named domains grow with the replicas, if that saves new services. So to follow a way,
    /// take its rules and the [caps of its plan](crate::Plan::at_most).
    ///
    /// A way without moves, and with the rules of the options, means that every base survives the
    /// loss already, and still does after the next plan. The list is empty if too many services or
    /// bases are held, if more domains fail than there are available services, or if the maximum
    /// loads need more services than a topology can have. Bases without a quorum
    /// that no plan can change don't count.
    ///
    /// # Errors
    ///
    /// The errors of a rebalance, except unsatisfiable rules.
    ///
    /// # Examples
    ///
    /// To survive the loss of two hosts, a base needs 5 replicas, and so a fifth host:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let ways = mapping.ways_to_outlive(&cluster, Level::Host, 2, &RebalanceOptions::new(rules))?;
    /// assert_eq!(ways[0].outlook().rules.replicas(), 5);
    /// assert_eq!(ways[0].additions()[0].to_string(), "1 more host");
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn ways_to_outlive(
        &self,
        topology: &Topology,
        level: Level,
        losses: u16,
        options: &RebalanceOptions,
    ) -> Result<Vec<Way>, RebalanceError> {
        let failure = Failure { level, losses };
        let mut setup =
            Setup::new(topology.clone(), self.clone(), self.options_of_plan(topology, options)?);
        let options = &setup.options.clone();
        let drained: Vec<_> =
            options.get_drain().iter().flat_map(|name| topology.select(name)).collect();
        let target = topology.drained(&drained);
        let candidates = candidates_with_grown_caps(&target, options.get_rules(), failure);

        let mut ways = Vec::new();
        for Candidate { rules, must_save_moves, named_caps, .. } in candidates {
            let caps = if named_caps.is_empty() { topology.named_caps() } else { &named_caps };
            let topology = &topology.clone().with_named_caps(caps.clone());
            let target = topology.drained(&drained);
            let mut placed = Vec::new();
            for additions in target.placements(rules, self.digits()) {
                // A lower bound can rule out the candidate without the time of a plan.
                if must_save_moves {
                    let new_services = Addition::total(&additions);
                    let moves = self.moves_at_least(rules, options);
                    let lowest_cost = Cost { new_services, moves };
                    if !lowest_cost.saves_moves(&ways) {
                        continue;
                    }
                }

                let Some(larger) = topology.with_additions(&additions) else { continue };
                let rules = self.fewest_rules(&larger, rules, options, failure);
                setup.topology = larger.clone();
                setup.options = options.clone().rules(rules);
                let Some(outlook) = Outlook::of_setup(&setup)? else { continue };
                // A repair has kept the number of replicas. With held services or bases, the plan may not make every
                // base survive.
                let has_rules =
                    outlook.plan.rules().is_none_or(|kept| kept.replicas() == rules.replicas());
                if has_rules && self.survives(&outlook, &larger, failure) {
                    placed.push(Way { additions, at_most_in: named_caps.clone(), outlook });
                }
            }

            let rank = |way: &Way| (Addition::domain_count(&way.additions), way.risk(), way.cost());
            if let Some(way) = placed.into_iter().min_by_key(rank)
                && (!must_save_moves || way.cost().saves_moves(&ways))
            {
                ways.push(way);
            }
        }
        let now = LazyCell::new(|| Exposure::new(self, topology));
        ways.sort_by_key(|way| {
            let is_weaker = way.raises_cap_of(options.get_rules()) && way.survives_less_than(&now);
            (is_weaker, way.cost(), way.risk())
        });
        Ok(ways)
    }

    /// The `rules` of a candidate without its cap for the failure, if the default cap is enough.
    fn fewest_rules(
        &self,
        topology: &Topology,
        rules: Rules,
        options: &RebalanceOptions,
        failure: Failure,
    ) -> Rules {
        if rules.get_at_most(failure.level) == options.rules.get_at_most(failure.level) {
            return rules;
        }
        let default = rules.default_cap(failure.level);
        let in_force = self.rules_in_force(topology, &options.clone().rules(default));
        // Whoever has stated a cap has chosen against the default, which can cost further moves.
        let is_as_cheap = options.rules.get_at_most(failure.level).is_none()
            || in_force.bare_cap(failure.level) == rules.stated_cap(failure.level);
        if is_as_cheap && in_force.tolerated(failure.level) >= failure.losses {
            default
        } else {
            rules
        }
    }

    /// Whether every base keeps its quorum after a plan and a failure. Bases that have no quorum
    /// even without the failure don't count: the plan can't change them.
    fn survives(&self, outlook: &Outlook, topology: &Topology, failure: Failure) -> bool {
        let losses = u32::from(failure.losses);
        if let Some(tolerated) = outlook.report.tolerated(failure.level) {
            return tolerated >= losses;
        }
        // The report has no number if a base is missing, or lacks its quorum already.
        let after = self.apply(&outlook.plan).expect("the plan is for this mapping");
        let at_risk = after.bases_at_risk(topology, failure.level, losses);
        let without_quorum = after.bases_at_risk(topology, failure.level, 0);
        at_risk.eq(without_quorum)
    }

    /// The moves that give each base that isn't held its replicas. A plan with fewer moves leaves bases
    /// short, which is no saving. 0 if the moves are limited.
    fn moves_at_least(&self, rules: Rules, options: &RebalanceOptions) -> usize {
        if Goal::Rebalance(options.clone()).limits_moves() {
            return 0;
        }
        let wanted = usize::from(rules.replicas());
        let lacking: usize = self.rows().map(|row| wanted.saturating_sub(row.len())).sum();
        lacking.saturating_sub(wanted * options.get_hold_bases().len())
    }
}

/// Rules with which every base survives the loss.
struct Candidate {
    rules: Rules,
    /// The number of new services that the caps of the rules need.
    new_services: usize,
    /// Whether the candidate counts only if it needs fewer moves than all earlier ones.
    must_save_moves: bool,
    /// Empty if the cluster keeps its named caps.
    named_caps: NamedCaps,
}

impl Candidate {
    /// A candidate without new services.
    const fn new(rules: Rules) -> Self {
        Self { rules, new_services: 0, must_save_moves: false, named_caps: NamedCaps::new() }
    }

    /// A candidate with the fewest new services with which the cluster can satisfy the rules.
    fn enlarged(topology: &Topology, rules: Rules) -> Self {
        Self { new_services: Addition::total(&topology.additions(rules)), ..Self::new(rules) }
    }
}

/// The candidates, and those that need fewer new services because named caps grow.
fn candidates_with_grown_caps(
    topology: &Topology,
    rules: Rules,
    failure: Failure,
) -> Vec<Candidate> {
    let mut all = candidates(topology, rules, failure);
    let fewest = all.iter().map(|candidate| candidate.new_services).min().unwrap_or(0);
    let replicas = failure.losses.saturating_mul(2).saturating_add(1);
    if let Some(grown) = topology.with_grown_caps(rules.replicas(), replicas) {
        for candidate in candidates(&grown, rules, failure) {
            if candidate.rules.replicas() == replicas && candidate.new_services < fewest {
                all.push(Candidate { named_caps: grown.named_caps().clone(), ..candidate });
            }
        }
    }
    all
}

/// The rules and new services to try, by steps 1 to 4 of the algorithm.
fn candidates(topology: &Topology, rules: Rules, failure: Failure) -> Vec<Candidate> {
    if usize::from(failure.losses) > topology.available() {
        return Vec::new();
    }
    let Ok(min_replicas) = u16::try_from(2 * u32::from(failure.losses) + 1) else {
        return Vec::new();
    };

    let safe_rules = |replicas| failure.safe_rules(rules, replicas);
    let Some(requested) = safe_rules(rules.replicas().max(min_replicas)) else {
        return Vec::new();
    };
    let more_replicas = failure.replicas_for_next_cap(requested).and_then(safe_rules);

    if !topology.can_keep(requested) {
        let fewer_replicas: Vec<_> =
            (min_replicas..requested.replicas()).rev().filter_map(safe_rules).collect();
        let choices = Choices { requested, fewer_replicas, more_replicas };
        return choices.for_small_cluster(topology, failure);
    }

    let mut candidates = vec![Candidate::new(requested)];
    if let Some(rules) = more_replicas
        && topology.can_keep(rules)
    {
        candidates.push(Candidate { must_save_moves: true, ..Candidate::new(rules) });
    }
    candidates
}

/// Rules with which every base survives the loss, for different numbers of replicas.
struct Choices {
    /// The rules of steps 1 and 2.
    requested: Rules,
    /// The rules for each lower number of replicas, descending.
    fewer_replicas: Vec<Rules>,
    /// The rules of step 3.
    more_replicas: Option<Rules>,
}

impl Choices {
    /// The candidates of step 4, for a cluster that can't satisfy the requested rules.
    fn for_small_cluster(&self, topology: &Topology, failure: Failure) -> Vec<Candidate> {
        let mut candidates = Vec::new();
        if let Some(&rules) = self.fewer_replicas.iter().find(|&&rules| topology.can_keep(rules)) {
            candidates.push(Candidate::new(rules));
        }
        if let Some(rules) = self.more_replicas
            && topology.can_keep(rules)
        {
            candidates.push(Candidate::new(rules));
        }

        // Other numbers of replicas that need new services count only if they need fewer of them.
        let requested = Candidate::enlarged(topology, self.requested);
        for choices in [self.fewer_replicas.as_slice(), self.more_replicas.as_slice()] {
            if let Some(candidate) = least_enlarged(topology, choices)
                && candidate.new_services < requested.new_services
            {
                candidates.push(candidate);
            }
        }

        candidates.extend(self.looser(topology, failure).into_iter().map(Candidate::new));
        candidates.push(requested);
        candidates
    }

    /// The requested rules with one looser rule, which the cluster can satisfy. If that is never enough,
    /// the same with default caps in place of all stated ones.
    fn looser(&self, topology: &Topology, failure: Failure) -> Vec<Rules> {
        // A looser rule may have implied the cap for the failure.
        let safe = |rules: Rules| {
            failure.safe_rules(rules, rules.replicas()).filter(|&safe| topology.can_keep(safe))
        };
        let remedies = topology.looser(self.requested).into_iter();
        let looser: Vec<_> = remedies.filter_map(|(rules, _)| safe(rules)).collect();
        if !looser.is_empty() {
            return looser;
        }
        let limiting = Level::ALL
            .into_iter()
            .filter(|&level| self.requested.stated_cap(level) < self.requested.replicas());
        Vec::from_iter(safe(
            limiting.fold(self.requested.min_dist(MinDist::VOLUME), Rules::default_cap),
        ))
    }
}

/// Among the rules that need new services, the first that need the fewest.
fn least_enlarged(topology: &Topology, choices: &[Rules]) -> Option<Candidate> {
    choices
        .iter()
        .filter(|&&rules| !topology.can_keep(rules))
        .map(|&rules| Candidate::enlarged(topology, rules))
        .min_by_key(|candidate| candidate.new_services)
}
