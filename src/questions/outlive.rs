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
//! 2. A cap guarantees that every base keeps its quorum ([`Rules::tolerating`]). If the cluster can
//!    satisfy it, this is one way.
//! 3. With more replicas, a domain can hold more of a base, which may save more moves than the new
//!    replicas need: a rack can hold one of 4 replicas, and two of 5. The next higher cap is tried.
//!    A still higher cap saves nothing: it needs `2 * losses` more replicas, and saves at most one
//!    move in each domain that holds so many replicas of the base. There are fewer than
//!    `2 * losses` of these.
//! 4. If the cluster can't satisfy the cap of step 2, fewer replicas are tried too, and each
//!    [remedy](Topology::remedies) with which bases still survive the loss. With fewer or more
//!    replicas, fewer new services may be enough: 4 replicas need four sites to survive the loss of
//!    one, and 3 or 5 replicas need three.
//! 5. If the replicas of a way don't fit under the maximum loads, it gets new hosts that make room.
//! 6. The cost of each way is that of a rebalance with its rules, on the cluster with its new
//!    services.

use std::fmt;

use serde::Serialize;

use crate::cluster::{Digits, Level, Rules, Topology};
use crate::files::Setup;
use crate::mapping::PrefixMapping;
use crate::options::RebalanceOptions;
use crate::placement::{Addition, Shares};
use crate::planner::RebalanceError;
use crate::proof::Goal;
use crate::questions::comparison::Outlook;

/// A change with which every base survives a loss.
///
/// Prints as an [`Outlook`] with the new services. Serializes as an outlook with the key
/// `additions`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Way {
    additions: Vec<Addition>,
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
}

impl fmt::Display for Way {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.outlook)?;
        self.additions.iter().try_for_each(|addition| write!(f, ", with {addition}"))
    }
}

impl Setup {
    /// Like [`PrefixMapping::ways_to_outlive`], with the plans of the command line.
    ///
    /// # Errors
    ///
    /// The errors of a rebalance, except unsatisfiable rules.
    pub fn ways_to_outlive(&self, level: Level, losses: u16) -> Result<Vec<Way>, RebalanceError> {
        let options = self.current_options();
        self.mapping.ways(&self.topology, (level, losses), &options, |topology, options| {
            let mut other = self.clone();
            other.topology = topology.clone();
            other.options = options.clone();
            Ok(Outlook::reviewed(&other.rebalanced()?))
        })
    }
}

impl PrefixMapping {
    /// Finds the smallest changes with which every base keeps its quorum if any `losses` domains of
    /// a level fail.
    ///
    /// They are sorted by the number of new services, then by the number of moves.
    ///
    /// The plan of each way is that of [`PrefixMapping::rebalance`], with the rules of the way and
    /// all other options as given. New services are added with [`Topology::imagine`].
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
    pub fn ways_to_outlive(
        &self,
        topology: &Topology,
        level: Level,
        losses: u16,
        options: &RebalanceOptions,
    ) -> Result<Vec<Way>, RebalanceError> {
        self.ways(topology, (level, losses), options, |it, options| Outlook::new(self, it, options))
    }

    fn ways(
        &self,
        topology: &Topology,
        (level, losses): (Level, u16),
        options: &RebalanceOptions,
        plan: impl Fn(&Topology, &RebalanceOptions) -> Result<Outlook, RebalanceError>,
    ) -> Result<Vec<Way>, RebalanceError> {
        let drained: Vec<_> =
            options.get_drain().iter().flat_map(|name| topology.select(name)).collect();
        let (target, mut ways) = (topology.drained(&drained), Vec::new());
        for candidate in candidates(&target, options.get_rules(), level, losses) {
            let Candidate { rules, additions, must_save_moves } =
                candidate.with_room(&target, self.digits());
            let saves = |moves| {
                let mut rivals = ways.iter().filter(|way: &&Way| {
                    Addition::total(&way.additions) <= Addition::total(&additions)
                });
                rivals.all(|way| moves < way.outlook.plan().moves())
            };
            if must_save_moves && !saves(self.moves_at_least(topology, rules, options)) {
                continue;
            }
            let Some(larger) = topology.with_additions(&additions) else { continue };
            let options = options.clone().rules(rules);
            match plan(&larger, &options) {
                // With held services or bases, the plan may not make every base survive.
                Ok(outlook) if self.survives(&outlook, &larger, (level, losses.into())) => {
                    if !must_save_moves || saves(outlook.plan().moves()) {
                        ways.push(Way { additions, outlook });
                    }
                }
                Ok(_) | Err(RebalanceError::Unsatisfiable(_)) => {}
                Err(error) => return Err(error),
            }
        }
        ways.sort_by_key(|way| (Addition::total(&way.additions), way.outlook.plan().moves()));
        Ok(ways)
    }

    /// Whether every base keeps its quorum after a plan and a loss. Bases that have no quorum even
    /// without the loss don't count: the plan can't change them.
    fn survives(
        &self,
        outlook: &Outlook,
        topology: &Topology,
        (level, losses): (Level, u32),
    ) -> bool {
        outlook.report().tolerated(level).map_or_else(
            || {
                let after = self.apply(outlook.plan()).expect("the plan is for this mapping");
                let at_risk = |losses| after.bases_at_risk(topology, level, losses);
                at_risk(losses).eq(at_risk(0))
            },
            |survived| survived >= losses,
        )
    }

    /// A lower bound on the moves of a rebalance: those that give each base enough replicas. 0 if
    /// the options can leave a base with fewer.
    fn moves_at_least(
        &self,
        topology: &Topology,
        rules: Rules,
        options: &RebalanceOptions,
    ) -> usize {
        let goal = Goal::Rebalance(options.clone());
        if goal.limits_moves() || goal.may_miss_bands() || topology.put_locked().next().is_some() {
            return 0;
        }
        self.rows().map(|row| usize::from(rules.replicas()).saturating_sub(row.len())).sum()
    }
}

/// Rules with which every base survives the loss, and the new services that they need.
struct Candidate {
    rules: Rules,
    additions: Vec<Addition>,
    /// Whether the candidate counts only if it needs fewer moves than all earlier ones.
    must_save_moves: bool,
}

impl Candidate {
    /// The same rules with enough new services for the maximum loads.
    fn with_room(self, topology: &Topology, digits: Digits) -> Self {
        let fits = |larger| Shares::new(&larger, digits, self.rules).is_ok();
        if !topology.has_max_loads() || topology.with_additions(&self.additions).is_some_and(fits) {
            return self;
        }
        Self { additions: topology.additions_for_loads(self.rules, digits.count()), ..self }
    }
}

impl From<Rules> for Candidate {
    fn from(rules: Rules) -> Self {
        Self { rules, additions: Vec::new(), must_save_moves: false }
    }
}

/// The rules and new services to try, by steps 1 to 4 of the algorithm.
fn candidates(topology: &Topology, rules: Rules, level: Level, losses: u16) -> Vec<Candidate> {
    let least = 2 * u32::from(losses) + 1;
    // Each replica needs a service of its own.
    let Some(least) = u16::try_from(least)
        .ok()
        .filter(|&least| usize::from(least) <= 2 * topology.available() + 1)
    else {
        return Vec::new();
    };
    let with = |replicas: u16| rules.with_replicas(replicas).ok()?.tolerating(level, losses).ok();
    let Some(requested) = with(rules.replicas().max(least)) else { return Vec::new() };
    let cap = (requested.replicas() - requested.quorum()).checked_div(losses);
    let replicas = cap.map(|cap| 2 * (u32::from(cap) + 1) * u32::from(losses) + 1);
    let more = replicas.and_then(|replicas| with(u16::try_from(replicas).ok()?));
    let feasible_more = more.filter(|rules| topology.can_keep(*rules)).map(Candidate::from);
    if topology.can_keep(requested) {
        let more = feasible_more.map(|more| Candidate { must_save_moves: true, ..more });
        return [requested.into()].into_iter().chain(more).collect();
    }
    let fewer = (least..requested.replicas()).rev().filter_map(with);
    let feasible_fewer = fewer.clone().filter(|rules| topology.can_keep(*rules)).take(1);
    let mut ways: Vec<_> = feasible_fewer.map(Candidate::from).chain(feasible_more).collect();
    let enlarged = |rules: Rules| {
        let additions = (!topology.can_keep(rules)).then(|| topology.additions(rules));
        additions.map(|additions| Candidate { additions, ..rules.into() })
    };
    let needed = Addition::total(&topology.additions(requested));
    let fewer = fewer.filter_map(enlarged).min_by_key(|way| Addition::total(&way.additions));
    let others = fewer.into_iter().chain(more.and_then(enlarged));
    ways.extend(others.filter(|way| Addition::total(&way.additions) < needed));
    let looser = topology.looser(requested).into_iter();
    let looser = looser.filter(|(rules, _)| rules.tolerated(level) >= losses);
    ways.extend(looser.map(|(rules, _)| rules.into()));
    ways.push(Candidate { additions: topology.additions(requested), ..requested.into() });
    ways
}
