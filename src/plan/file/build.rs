//! Makes a plan of the values in a file.

use serde_json::json;

use super::FORMAT;
use super::error::Invalid;
use super::object::{Command, List, Name, Object, OfObject, StrategyName};
use super::path::Path;
use super::waves::BaseName;
use crate::cluster::{Base, Digits, Prefix, Rules, RulesError, RulesObject};
use crate::mapping::change::RawChange;
use crate::plan::{Origin, Plan, Proof, Weights};
use crate::proof::{DecommissionOptions, Goal, RebalanceOptions, Strategy};
use crate::util::PlanName;

/// Takes the value of a key. It is an error if the key is missing.
macro_rules! take {
    ($object:ident.$key:ident) => {
        $object.$key.take().ok_or_else(|| {
            Invalid::new(Path::default(), concat!("key \"", stringify!($key), "\" is missing"))
        })
    };
}

/// The keys of plans for any command that are read after the goal.
const OF_ALL: [&str; 10] = [
    "copies",
    "digest",
    "digest_after",
    "lower_bound",
    "minimal",
    "moves",
    "namespace",
    "removals",
    "renamed",
    "starting_empty",
];

impl Object {
    /// Makes the plan.
    pub(super) fn into_plan(mut self) -> Result<Plan, Invalid> {
        let format = take!(self.format)?;
        if format != FORMAT {
            return Err(Invalid::other_format(&format));
        }
        let command = take!(self.command)?;
        let digits = take!(self.digits)?;
        let is_custom = self.strategy.is_some();
        let origin = self.origin(command, digits)?;
        let is_planned = matches!(origin, Origin::Goal(_));
        let weights = if is_planned { self.weight.take() } else { None };
        self.refuse_rest(command)?;
        let proof = self.proof(command, is_custom)?;
        let digests = (take!(self.digest)?.0, take!(self.digest_after)?.0);
        let (names, mut changes, ends) = take!(self.waves)?.into_named();
        to_bases(&mut changes, &ends, digits)?;
        take!(self.steps)?;
        let plan = Plan::of_waves(digits, names, changes, ends, digests, origin);
        let plan = plan.with_aliases(self.renamed.take().map_or_else(Vec::new, |it| it.0));
        let plan = plan.with_weights(weights.map_or(Weights::none(), |it| Weights(it.0)));
        let plan = if self.copies == Some(false) { plan.without_copies() } else { plan };
        let plan = self.namespace.iter().fold(plan, |plan, name| plan.with_namespace(&name.0));
        let plan = proof.into_iter().fold(plan, Plan::with_proof);
        let starting_empty = bases(self.starting_empty.take(), "starting_empty", digits)?;
        let plan =
            plan.with_starting_empty(&starting_empty.unwrap_or_default()).map_err(|base| {
                let message = format!("the plan doesn't change base {base}");
                Invalid::new(Path::key("starting_empty"), message)
            })?;
        self.refuse_miscounts(&plan)?;
        Ok(plan)
    }

    fn origin(&mut self, command: Command, digits: Digits) -> Result<Origin, Invalid> {
        let goal = match command {
            Command::Rebalance => Goal::Rebalance(self.rebalance(digits)?),
            Command::Decommission => self.decommission(digits)?,
            Command::Diff => return Ok(Origin::Diff),
            Command::Undo => return Ok(Origin::Undo),
            Command::Part => return Ok(Origin::Part),
        };
        Ok(Origin::Goal(Box::new(goal)))
    }

    fn rules(&mut self) -> Result<Rules, Invalid> {
        let rules = RulesObject {
            replicas: take!(self.replicas)?,
            min_dist: take!(self.min_dist)?,
            level: Some(take!(self.level)?),
            degradation: take!(self.degradation)?,
            at_most: take!(self.at_most)?.0,
            spread: self.spread.take().unwrap_or_default(),
        };
        rules
            .try_into()
            .map_err(|error: RulesError| Invalid::new(Path::key(error.key()), error.to_string()))
    }

    /// The drained services and the held ones.
    fn services(&mut self) -> Result<(Vec<String>, Vec<String>), Invalid> {
        let (drained, held) = (names(take!(self.drained)?), names(take!(self.held)?));
        if let Some(service) = held.iter().find(|name| drained.binary_search(name).is_ok()) {
            let message = format!("{service:?} is both held and drained: expected one of the two");
            return Err(Invalid::new(Path::key("held"), message));
        }
        Ok((drained, held))
    }

    fn rebalance(&mut self, digits: Digits) -> Result<RebalanceOptions, Invalid> {
        let (drained, held) = self.services()?;
        let mut options = RebalanceOptions::new(self.rules()?)
            .tolerance(take!(self.tolerance)?)
            .drain(drained)
            .hold(held)
            .hold_bases(bases(self.held_bases.take(), "held_bases", digits)?.unwrap_or_default());
        options.max_moves = self.max_moves.take();
        Ok(match self.max_moves_per_base.take() {
            Some(most) => options.max_moves_per_base(most),
            None => options,
        })
    }

    fn decommission(&mut self, digits: Digits) -> Result<Goal, Invalid> {
        let mut options = DecommissionOptions::new(self.rules()?).tolerance(take!(self.tolerance)?);
        let (drained, held) = self.services()?;
        let services = self.leaving.take().map_or_else(|| drained.clone(), names);
        let stays = |name: &&String| drained.binary_search(name).is_err();
        if let Some(bases) = bases(self.bases.take(), "bases", digits)? {
            options = options.bases(bases);
        } else if let Some(service) = services.iter().find(stays) {
            let message = format!("{service:?} loses all its bases: expected it in \"drained\"");
            return Err(Invalid::new(Path::key("leaving"), message));
        }
        let options = options.drain(drained).hold(held).strategy(match self.strategy.take() {
            None | Some(StrategyName::Custom) => Strategy::Optimal,
            Some(StrategyName::FewestBases) => Strategy::FewestBases,
            Some(StrategyName::MostAvailability) => Strategy::MostAvailability,
        });
        Ok(Goal::Decommission { services, options })
    }

    /// The bound and its certificate. A file has both or neither.
    fn proof(&mut self, command: Command, has_strategy: bool) -> Result<Option<Proof>, Invalid> {
        let (bound, certificate) = (take!(self.lower_bound)?.0, take!(self.certificate)?.0);
        let is_wanted =
            matches!(command, Command::Rebalance | Command::Decommission) && !has_strategy;
        let (key, message) = match (bound, certificate) {
            (Some(lower_bound), Some(OfObject(certificate))) if is_wanted => {
                return Ok(Some(Proof { certificate, lower_bound }));
            }
            (None, None) if !is_wanted => return Ok(None),
            (Some(_), None) | (None, Some(_)) => {
                ("certificate", "expected both a bound and a certificate, or null for both")
            }
            (None, None) => ("lower_bound", "expected a bound and its certificate"),
            (Some(_), Some(_)) => ("lower_bound", "expected null: this strategy has no proof"),
        };
        Err(Invalid::new(Path::key(key), message))
    }

    /// Rejects a key that is left after the goal was read, except for those of all plans.
    fn refuse_rest(&self, command: Command) -> Result<(), Invalid> {
        let rest = serde_json::to_value(self).expect("the keys are texts");
        let mut rest = rest.as_object().into_iter().flat_map(|rest| rest.keys());
        let Some(key) = rest.find(|key| !OF_ALL.contains(&&***key)) else { return Ok(()) };
        let message = format!("a plan of command {} can't have this key", json!(command));
        Err(Invalid::new(Path::key(key), message))
    }

    fn refuse_miscounts(&mut self, plan: &Plan) -> Result<(), Invalid> {
        let counts = [
            ("moves", take!(self.moves)?, plan.moves()),
            ("removals", take!(self.removals)?, plan.removals()),
        ];
        for (key, said, count) in counts {
            if said != count {
                let message = format!("expected {count}, the number in the waves");
                return Err(Invalid::new(Path::key(key), message));
            }
        }
        let is_minimal = plan.is_minimal();
        if take!(self.minimal)? == is_minimal {
            Ok(())
        } else {
            let message = format!("expected {is_minimal}, according to the bound and the moves");
            Err(Invalid::new(Path::key("minimal"), message))
        }
    }
}

/// Replaces the first prefix of each base by its index.
fn to_bases(
    changes: &mut [RawChange<PlanName>],
    ends: &[usize],
    digits: Digits,
) -> Result<(), Invalid> {
    for (at, change) in changes.iter_mut().enumerate() {
        let Some(base) = base(Prefix::new(change.base), digits) else {
            let wave = ends.partition_point(|&end| end <= at);
            let start = wave.checked_sub(1).map_or(0, |before| ends[before]);
            let path = Path::key("waves").at(wave).at(at - start).then("base");
            return Err(not_a_base(path, digits));
        };
        change.base = base.number();
    }
    Ok(())
}

/// The base with this first prefix.
fn base(prefix: Prefix, digits: Digits) -> Option<Base> {
    Some(Base::of(prefix, digits)).filter(|base| base.first_prefix() == prefix)
}

fn not_a_base(path: Path, digits: Digits) -> Invalid {
    let message = format!("this is not a base of {digits} digits: expected its first prefix");
    Invalid::new(path, message)
}

fn bases(
    list: Option<List<BaseName>>,
    key: &str,
    digits: Digits,
) -> Result<Option<Vec<Base>>, Invalid> {
    let Some(List(prefixes)) = list else { return Ok(None) };
    let bases = prefixes.into_iter().map(|BaseName(prefix)| {
        base(prefix, digits).ok_or_else(|| not_a_base(Path::key(key), digits))
    });
    bases.collect::<Result<_, _>>().map(Some)
}

fn names(List(names): List<Name>) -> Vec<String> {
    names.into_iter().map(|Name(name)| name).collect()
}
