//! The keys that have the goal of a plan: its rules, services, bases and limits.

use super::{Command, Keys, StrategyName, base_set, base_set_unless_empty, take, to_bases};
use crate::cluster::{Digits, Level, Rules, RulesError, RulesObject};
use crate::options::{DecommissionOptions, RebalanceOptions, Strategy};
use crate::placement::{ExcessRule, RulesInForce};
use crate::plan::file::PlanFileError;
use crate::plan::file::values::{Fraction, LevelName, Name, Object, Set};
use crate::plan::{Origin, Proof};
use crate::proof::{CountedBands, Goal};

/// The services that a goal drains and holds, each ascending.
struct GoalServices {
    drained: Vec<String>,
    held: Vec<String>,
}

impl Keys {
    pub(super) fn set_rules(&mut self, in_force: RulesInForce) {
        let rules = RulesObject::from(in_force);
        self.replicas = rules.replicas;
        self.min_dist = Some(rules.min_dist);
        self.level = rules.level.map(LevelName);
        self.degradation = Some(rules.degradation);
        self.at_most = Some(Object(rules.at_most));
        self.bare_caps = (!rules.bare_caps.is_empty()).then_some(Object(rules.bare_caps));
        self.floors = in_force.has_floors().then_some(true);
        self.prices = in_force.has_prices().then_some(true);
        self.spread = rules.spread.then_some(true);
    }

    /// Sets the other keys of a goal, and returns its command.
    pub(super) fn set_goal(&mut self, goal: &Goal, proof: Option<&Proof>) -> Command {
        self.tolerance = Some(Fraction(goal.tolerance()));
        match goal {
            Goal::Rebalance(options) => {
                self.drained = Some(name_set(&options.drain));
                self.held = Some(name_set(&options.hold));
                self.held_bases = base_set_unless_empty(options.hold_bases.clone());
                self.max_moves = options.get_max_moves();
                self.max_moves_per_base = options.get_max_moves_per_base();
                Command::Rebalance
            }
            Goal::Decommission { services, options } => {
                self.drained = Some(name_set(&options.drain));
                self.held = Some(name_set(&options.hold));
                // Without this key, the services that leave are the drained ones.
                if *services != options.drain {
                    self.leaving = Some(name_set(services));
                }
                self.bases = options.bases.clone().map(base_set);
                if proof.is_some_and(|proof| proof.bands == CountedBands::OfServices) {
                    self.domain_bands = Some(false);
                }
                // A reader expects a proof exactly if the file names no strategy.
                if proof.is_none() {
                    self.strategy = Some(match options.strategy {
                        Strategy::Optimal => StrategyName::Custom,
                        Strategy::FewestBases => StrategyName::FewestBases,
                        Strategy::MostAvailability => StrategyName::MostAvailability,
                    });
                }
                Command::Decommission
            }
        }
    }

    /// The origin of the plan, and the rules of its goal.
    pub(super) fn origin(
        &mut self,
        command: Command,
        digits: Digits,
    ) -> Result<(Origin, Option<RulesInForce>), PlanFileError> {
        let read_goal = match command {
            Command::Rebalance => Self::rebalance,
            Command::Decommission => Self::decommission,
            Command::Diff => return Ok((Origin::Diff, None)),
            Command::Undo => return Ok((Origin::Undo, None)),
            Command::Part => return Ok((Origin::Part, None)),
        };
        let rules = self.rules()?;
        let goal = read_goal(self, rules.for_goal(), digits)?;
        Ok((Origin::Goal(Box::new(goal)), Some(rules)))
    }

    fn rules(&mut self) -> Result<RulesInForce, PlanFileError> {
        let rules = RulesObject {
            replicas: Some(take!(self.replicas)?),
            min_dist: take!(self.min_dist)?,
            level: Some(take!(self.level)?.0),
            degradation: take!(self.degradation)?,
            at_most: take!(self.at_most)?.0,
            spread: self.spread.take().unwrap_or_default(),
            ..RulesObject::default()
        };
        let invalid = |error: RulesError| PlanFileError::new(error.key(), error.to_string());
        // A plan means the caps that it has. Nothing is derived for it.
        let rules = rules.try_into().map(RulesInForce::stated).map_err(invalid)?;

        let Some(Object(bare_caps)) = self.bare_caps.take() else { return Ok(rules) };
        let excess = if self.prices.take() == Some(true) {
            ExcessRule::Prices
        } else if self.floors.take() == Some(true) {
            ExcessRule::Floors
        } else {
            ExcessRule::Shares
        };
        for (level, cap) in Level::ALL.into_iter().zip(bare_caps.by_level()) {
            // With prices, a plan can keep the default cap of one level, and exceed that of another.
            let too_high = match excess {
                ExcessRule::Prices if level < Level::Volume => {
                    rules.replicas().min(rules.cap(level) + 1)
                }
                _ => rules.to_rules().most_in(level),
            };
            if cap.is_some_and(|cap| cap == 0 || cap >= too_high) {
                let message = format!("expected a cap above 0 and below {level}={too_high}");
                return Err(PlanFileError::new("bare_caps", message));
            }
        }
        Ok(rules.with_bare_caps(bare_caps.by_level(), excess))
    }

    fn services(&mut self) -> Result<GoalServices, PlanFileError> {
        let drained = to_names(take!(self.drained)?);
        let held = to_names(take!(self.held)?);
        if let Some(service) = held.iter().find(|name| drained.binary_search(name).is_ok()) {
            let message = format!("{service:?} is both held and drained: expected one of the two");
            return Err(PlanFileError::new("held", message));
        }
        Ok(GoalServices { drained, held })
    }

    fn rebalance(&mut self, rules: Rules, digits: Digits) -> Result<Goal, PlanFileError> {
        let GoalServices { drained, held } = self.services()?;
        let Fraction(tolerance) = take!(self.tolerance)?;
        let held_bases = match self.held_bases.take() {
            Some(prefixes) => to_bases(prefixes, "held_bases", digits)?,
            None => Vec::new(),
        };

        let mut options = RebalanceOptions::new(rules)
            .tolerance(tolerance)
            .drain(drained)
            .hold(held)
            .hold_bases(held_bases);
        options.max_moves = self.max_moves.take();
        if let Some(limit) = self.max_moves_per_base.take() {
            options = options.max_moves_per_base(limit);
        }
        Ok(Goal::Rebalance(options))
    }

    fn decommission(&mut self, rules: Rules, digits: Digits) -> Result<Goal, PlanFileError> {
        let Fraction(tolerance) = take!(self.tolerance)?;
        let GoalServices { drained, held } = self.services()?;
        let leaving = self.leaving.take().map_or_else(|| drained.clone(), to_names);
        if let Some(service) = held.iter().find(|name| leaving.binary_search(name).is_ok()) {
            let message = format!("{service:?} is both held and leaving: expected one of the two");
            return Err(PlanFileError::new("held", message));
        }

        let mut options = DecommissionOptions::new(rules).tolerance(tolerance);
        let is_undrained = |name: &&String| drained.binary_search(name).is_err();
        if let Some(prefixes) = self.bases.take() {
            options = options.bases(to_bases(prefixes, "bases", digits)?);
        } else if let Some(service) = leaving.iter().find(is_undrained) {
            let message = format!("{service:?} loses all its bases: expected it in \"drained\"");
            return Err(PlanFileError::new("leaving", message));
        }

        let strategy = match self.strategy.take() {
            None | Some(StrategyName::Custom) => Strategy::Optimal,
            Some(StrategyName::FewestBases) => Strategy::FewestBases,
            Some(StrategyName::MostAvailability) => Strategy::MostAvailability,
        };
        let options = options.drain(drained).hold(held).strategy(strategy);
        Ok(Goal::Decommission { services: leaving, options })
    }
}

fn to_names(Set(names): Set<Name>) -> Vec<String> {
    names.into_iter().map(|Name(name)| name.into()).collect()
}

fn name_set(names: &[String]) -> Set<Name> {
    Set(names.iter().map(|name| Name(name.as_str().into())).collect())
}
