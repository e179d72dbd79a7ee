//! The keys of a plan file, and their conversion from and to a [`Plan`].

use std::num::{NonZeroU16, NonZeroU32};

use serde::{Deserialize, Deserializer, Serialize};
use serde_json::json;

use super::FORMAT;
use super::error::{Invalid, Path};
use super::values::{
    AliasMap, BaseName, ByName, Digest, DigitCount, Fraction, LevelName, Name, Object, Set,
    SkippedStep, Weight,
};
use super::waves::Waves;
use crate::cluster::{AtMost, Base, Digits, MinDist, Prefix, Rules, RulesError, RulesObject};
use crate::mapping::RawChange;
use crate::options::{DecommissionOptions, RebalanceOptions, Strategy};
use crate::plan::{Origin, Plan, Proof, Settings};
use crate::proof::{Certificate, Goal};
use crate::util::PlanIndex;

/// Declares [`Keys`]. Each field is an `Option` of its type: `None` is an absent key, not null.
macro_rules! keys {
    ($($(#[$doc:meta])* $key:ident: $type:ty,)*) => {
        /// The keys of a plan file, in their order. The command decides which of them a plan has.
        ///
        /// The last three are only read here. [`Plan::write_json`] streams them, so that it needs
        /// no copy of the changes and steps.
        #[derive(Default, Serialize, Deserialize)]
        #[serde(default, deny_unknown_fields)]
        pub(super) struct Keys {
            $(
                $(#[$doc])*
                #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "present")]
                $key: Option<$type>,
            )*
        }
    };
}

keys! {
    format: String,
    command: Command,
    /// Written only if it was given, since earlier releases reject the key.
    namespace: Name,
    digits: DigitCount,
    replicas: u16,
    min_dist: MinDist,
    level: LevelName,
    degradation: u16,
    at_most: Object<AtMost>,
    /// Written only if it is true, since earlier releases reject the key.
    spread: bool,
    tolerance: Fraction,
    /// Written only if the weights differ, since release 0.1.0 rejects the key.
    weight: ByName<Weight>,
    /// Written only if there are any, like the next: earlier releases reject both keys.
    max_load: ByName<NonZeroU32>,
    at_most_in: ByName<NonZeroU16>,
    drained: Set<Name>,
    held: Set<Name>,
    held_bases: Set<BaseName>,
    leaving: Set<Name>,
    bases: Set<BaseName>,
    strategy: StrategyName,
    max_moves: usize,
    max_moves_per_base: usize,
    renamed: AliasMap,
    /// Written only if it is false, since release 0.1.0 rejects the key.
    copies: bool,
    /// Written only if there are any, since release 0.1.0 rejects the key.
    starting_empty: Set<BaseName>,
    digest: Digest,
    digest_after: Digest,
    moves: usize,
    removals: usize,
    lower_bound: Option<usize>,
    minimal: bool,
    #[serde(skip_serializing)]
    certificate: Option<Object<Certificate>>,
    #[serde(skip_serializing)]
    waves: Waves,
    #[serde(skip_serializing)]
    steps: Vec<SkippedStep>,
}

/// Reads the value of a key that is present. It can be null only if `T` allows this.
fn present<'de, T: Deserialize<'de>, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<T>, D::Error> {
    T::deserialize(deserializer).map(Some)
}

#[derive(Clone, Copy, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Command {
    Rebalance,
    Decommission,
    Diff,
    Undo,
    Part,
}

/// The strategy of a decommission, if it is not the optimal one.
#[derive(Clone, Copy, Serialize, Deserialize)]
enum StrategyName {
    #[serde(rename = "fewest bases")]
    FewestBases,
    #[serde(rename = "most availability")]
    MostAvailability,
    #[serde(rename = "custom")]
    Custom,
}

/// Takes the value of a key. It is an error if the key is missing.
macro_rules! take {
    ($object:ident.$key:ident) => {
        $object.$key.take().ok_or_else(|| {
            Invalid::new(Path::default(), concat!("key \"", stringify!($key), "\" is missing"))
        })
    };
}

/// The keys that plans of every command can have, and that are still unread after the goal.
const COMMON_KEYS: [&str; 10] = [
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

impl Keys {
    /// The keys of a plan, except for the last three.
    pub(super) fn new(plan: &Plan) -> Self {
        let aliases =
            plan.replaced_names().map(|(id, address)| (Name(id.into()), Name(address.into())));
        let mut keys = Self {
            format: Some(FORMAT.to_owned()),
            namespace: plan.namespace.clone().map(Name),
            digits: Some(DigitCount(plan.digits)),
            weight: ByName::some(plan.weights().map(|(address, it)| (address, Weight(it)))),
            max_load: ByName::some(plan.max_loads()),
            at_most_in: ByName::some(plan.at_most()),
            renamed: Some(AliasMap(aliases.collect())).filter(|it| !it.0.is_empty()),
            copies: (!plan.has_copies).then_some(false),
            starting_empty: Some(base_set(plan.starting_empty())).filter(|it| !it.0.is_empty()),
            digest: Some(Digest(plan.before)),
            digest_after: Some(Digest(plan.after)),
            moves: Some(plan.moves()),
            removals: Some(plan.removals()),
            lower_bound: Some(plan.lower_bound()),
            minimal: Some(plan.is_minimal()),
            ..Self::default()
        };
        keys.command = Some(match &plan.origin {
            Origin::Goal(goal) => keys.set_goal(goal, plan.proof.is_some()),
            Origin::Diff => Command::Diff,
            Origin::Undo => Command::Undo,
            Origin::Part => Command::Part,
        });
        keys
    }

    /// Sets the keys of a goal, and returns its command.
    fn set_goal(&mut self, goal: &Goal, has_proof: bool) -> Command {
        let rules = RulesObject::from(goal.rules());
        self.replicas = Some(rules.replicas);
        self.min_dist = Some(rules.min_dist);
        self.level = rules.level.map(LevelName);
        self.degradation = Some(rules.degradation);
        self.at_most = Some(Object(rules.at_most));
        self.spread = rules.spread.then_some(true);
        self.tolerance = Some(Fraction(goal.tolerance()));
        match goal {
            Goal::Rebalance(options) => {
                self.drained = Some(name_set(&options.drain));
                self.held = Some(name_set(&options.hold));
                self.held_bases =
                    Some(base_set(options.hold_bases.clone())).filter(|it| !it.0.is_empty());
                self.max_moves = options.get_max_moves();
                self.max_moves_per_base = options.get_max_moves_per_base();
                Command::Rebalance
            }
            Goal::Decommission { services, options } => {
                self.drained = Some(name_set(&options.drain));
                self.held = Some(name_set(&options.hold));
                self.leaving = (*services != options.drain).then(|| name_set(services));
                self.bases = options.bases.clone().map(base_set);
                self.strategy = match options.strategy {
                    _ if has_proof => None,
                    Strategy::Optimal => Some(StrategyName::Custom),
                    Strategy::FewestBases => Some(StrategyName::FewestBases),
                    Strategy::MostAvailability => Some(StrategyName::MostAvailability),
                };
                Command::Decommission
            }
        }
    }

    /// Builds the plan, and rejects values that contradict each other.
    pub(super) fn into_plan(mut self) -> Result<Plan, Invalid> {
        let format = take!(self.format)?;
        if format != FORMAT {
            return Err(Invalid::other_format(&format));
        }
        let command = take!(self.command)?;
        let DigitCount(digits) = take!(self.digits)?;
        let has_strategy = self.strategy.is_some();
        let origin = self.origin(command, digits)?;
        let has_goal = matches!(origin, Origin::Goal(_));
        let settings = if has_goal { self.settings() } else { Settings::NONE };
        self.check_unused_keys(command)?;
        let proof = self.proof(has_goal && !has_strategy)?;
        let digests = (take!(self.digest)?.0, take!(self.digest_after)?.0);
        let (names, mut changes, ends) = take!(self.waves)?.into_sorted();
        prefixes_to_indices(&mut changes, &ends, digits)?;
        take!(self.steps)?;
        let aliases = self.renamed.take().into_iter().flat_map(|it| it.0);
        let mut plan = Plan {
            aliases: aliases.map(|(name, address)| (name.0, address.0)).collect(),
            settings,
            has_copies: self.copies != Some(false),
            namespace: self.namespace.take().map(|name| name.0),
            proof: proof.map(Box::new),
            ..Plan::from_waves(digits, names, changes, ends, digests, origin)
        };
        plan.starting_empty = self.starting_empty(&plan)?;
        self.check_counts(&plan)?;
        Ok(plan)
    }

    fn settings(&mut self) -> Settings {
        Settings {
            weights: ByName::take(&mut self.weight).map(|(name, it)| (name, it.0)).collect(),
            max_loads: ByName::take(&mut self.max_load).collect(),
            caps: ByName::take(&mut self.at_most_in).collect(),
        }
    }

    /// The bases that start empty. The plan must change each of them.
    fn starting_empty(&mut self, plan: &Plan) -> Result<Vec<u16>, Invalid> {
        let Some(bases) = to_bases(self.starting_empty.take(), "starting_empty", plan.digits)?
        else {
            return Ok(Vec::new());
        };
        let is_changed = plan.changed_flags();
        if let Some(base) = bases.iter().find(|base| !is_changed[base.index()]) {
            let message = format!("the plan doesn't change base {base}");
            return Err(Invalid::new(Path::key("starting_empty"), message));
        }
        Ok(bases.into_iter().map(Base::number).collect())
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
            level: Some(take!(self.level)?.0),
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
        let (drained, held) = (to_names(take!(self.drained)?), to_names(take!(self.held)?));
        if let Some(service) = held.iter().find(|name| drained.binary_search(name).is_ok()) {
            let message = format!("{service:?} is both held and drained: expected one of the two");
            return Err(Invalid::new(Path::key("held"), message));
        }
        Ok((drained, held))
    }

    fn rebalance(&mut self, digits: Digits) -> Result<RebalanceOptions, Invalid> {
        let (drained, held) = self.services()?;
        let mut options = RebalanceOptions::new(self.rules()?)
            .tolerance(take!(self.tolerance)?.0)
            .drain(drained)
            .hold(held)
            .hold_bases(
                to_bases(self.held_bases.take(), "held_bases", digits)?.unwrap_or_default(),
            );
        options.max_moves = self.max_moves.take();
        Ok(match self.max_moves_per_base.take() {
            Some(most) => options.max_moves_per_base(most),
            None => options,
        })
    }

    fn decommission(&mut self, digits: Digits) -> Result<Goal, Invalid> {
        let mut options =
            DecommissionOptions::new(self.rules()?).tolerance(take!(self.tolerance)?.0);
        let (drained, held) = self.services()?;
        let services = self.leaving.take().map_or_else(|| drained.clone(), to_names);
        let stays = |name: &&String| drained.binary_search(name).is_err();
        if let Some(bases) = to_bases(self.bases.take(), "bases", digits)? {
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

    /// The bound and its certificate. A file has both if `is_wanted`, and otherwise neither.
    fn proof(&mut self, is_wanted: bool) -> Result<Option<Proof>, Invalid> {
        let (bound, certificate) = (take!(self.lower_bound)?, take!(self.certificate)?);
        let (key, message) = match (bound, certificate) {
            (Some(lower_bound), Some(Object(certificate))) if is_wanted => {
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

    /// Rejects keys that belong to another command. Reading the goal has taken those of this
    /// command.
    fn check_unused_keys(&self, command: Command) -> Result<(), Invalid> {
        let rest = serde_json::to_value(self).expect("the keys are texts");
        let mut rest = rest.as_object().into_iter().flat_map(|rest| rest.keys());
        let Some(key) = rest.find(|key| !COMMON_KEYS.contains(&&***key)) else { return Ok(()) };
        let message = format!("a plan of command {} can't have this key", json!(command));
        Err(Invalid::new(Path::key(key), message))
    }

    /// Rejects summary values that disagree with the waves and the bound.
    fn check_counts(&mut self, plan: &Plan) -> Result<(), Invalid> {
        let counts = [
            ("moves", take!(self.moves)?, plan.moves()),
            ("removals", take!(self.removals)?, plan.removals()),
        ];
        for (key, claimed, count) in counts {
            if claimed != count {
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
fn prefixes_to_indices(
    changes: &mut [RawChange<PlanIndex>],
    ends: &[usize],
    digits: Digits,
) -> Result<(), Invalid> {
    for (at, change) in changes.iter_mut().enumerate() {
        let Some(base) = base_starting_at(Prefix::new(change.base), digits) else {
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
fn base_starting_at(prefix: Prefix, digits: Digits) -> Option<Base> {
    Some(Base::of(prefix, digits)).filter(|base| base.first_prefix() == prefix)
}

fn not_a_base(path: Path, digits: Digits) -> Invalid {
    let message = format!("this is not a base of {digits} digits: expected its first prefix");
    Invalid::new(path, message)
}

fn to_bases(
    list: Option<Set<BaseName>>,
    key: &str,
    digits: Digits,
) -> Result<Option<Vec<Base>>, Invalid> {
    let Some(Set(prefixes)) = list else { return Ok(None) };
    let bases = prefixes.into_iter().map(|BaseName(prefix)| {
        base_starting_at(prefix, digits).ok_or_else(|| not_a_base(Path::key(key), digits))
    });
    bases.collect::<Result<_, _>>().map(Some)
}

fn to_names(Set(names): Set<Name>) -> Vec<String> {
    names.into_iter().map(|Name(name)| name.into()).collect()
}

fn name_set(names: &[String]) -> Set<Name> {
    Set(names.iter().map(|name| Name(name.as_str().into())).collect())
}

fn base_set(bases: impl IntoIterator<Item = Base>) -> Set<BaseName> {
    Set(bases.into_iter().map(|base| BaseName(base.first_prefix())).collect())
}
