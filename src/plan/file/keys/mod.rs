//! The keys of a plan file, and their conversion from and to a [`Plan`].

mod goal;

use std::collections::BTreeMap;
use std::num::{NonZeroU16, NonZeroU32};

use serde::{Deserialize, Deserializer, Serialize};
use serde_json::json;

use super::PlanFileError;
use super::values::{
    AliasMap, BaseName, ByName, Digest, DigitCount, Fraction, LevelName, Name, Object, Set,
    SkippedStep, Weight,
};
use super::waves::Waves;
use crate::cluster::{AtMost, Base, Bytes, Digits, MinDist, Prefix};
use crate::mapping::Alias;
use crate::placement::{RulesInForce, ShareKind, ShortBases};
use crate::plan::schedule::Schedule;
use crate::plan::{Digests, Origin, Plan, Proof, Settings};
use crate::proof::{Certificate, CountedBands};

/// Declares [`Keys`]. Each field is an `Option` of its type: `None` is an absent key, not null.
macro_rules! keys {
    ($($(#[$doc:meta])* $key:ident: $type:ty,)*) => {
        /// The keys of a plan file, in their order. The command decides which of them a plan has,
        /// and an optional key with its default value is left out.
        ///
        /// The last three are only read here. [`Plan::write_json`] streams them, so that it needs
        /// no copy of the changes.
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
    format: Format,
    command: Command,
    namespace: Name,
    base_size: Bytes,
    digits: DigitCount,
    replicas: u16,
    min_dist: MinDist,
    level: LevelName,
    degradation: u16,
    at_most: Object<AtMost>,
    bare_caps: Object<AtMost>,
    floors: bool,
    prices: bool,
    spread: bool,
    tolerance: Fraction,
    weight: ByName<Weight>,
    max_load: ByName<NonZeroU32>,
    at_most_in: ByName<NonZeroU16>,
    closed: Set<Name>,
    closed_at: ByName<u32>,
    opened: Set<Name>,
    /// By the number of replicas.
    short: Vec<Set<BaseName>>,
    drained: Set<Name>,
    held: Set<Name>,
    counts_held: bool,
    capped_shares: bool,
    held_bases: Set<BaseName>,
    leaving: Set<Name>,
    bases: Set<BaseName>,
    strategy: StrategyName,
    domain_bands: bool,
    max_moves: usize,
    max_moves_per_base: usize,
    renamed: AliasMap,
    copies: bool,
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
    /// Stored plans can have a list of requests, which no run uses.
    #[serde(skip_serializing)]
    steps: Vec<SkippedStep>,
}

/// Reads the value of a key that is present. It can be null only if `T` allows this.
fn present<'de, T: Deserialize<'de>, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<T>, D::Error> {
    T::deserialize(deserializer).map(Some)
}

#[derive(Serialize, Deserialize)]
enum Format {
    #[serde(rename = "meta0-plan/1")]
    First,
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
            PlanFileError::new("", concat!("key \"", stringify!($key), "\" is missing"))
        })
    };
}

use take;

/// The keys that plans of every command can have, and that are still unread after the goal.
const COMMON_KEYS: [&str; 11] = [
    "base_size",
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
        let weights = plan.weights().map(|(address, weight)| (address, Weight(weight)));
        let mut keys = Self {
            format: Some(Format::First),
            namespace: plan.namespace.clone().map(Name),
            base_size: plan.base_size,
            digits: Some(DigitCount(plan.digits)),
            weight: ByName::unless_empty(weights),
            max_load: ByName::unless_empty(plan.max_loads()),
            at_most_in: ByName::unless_empty(plan.at_most()),
            closed: name_set_unless_empty(plan.settings.closed.keys()),
            closed_at: ByName::unless_empty(
                plan.settings
                    .closed
                    .iter()
                    .filter_map(|(address, load)| Some((&**address, (*load)?))),
            ),
            opened: name_set_unless_empty(plan.settings.opened.iter()),
            short: short_sets(plan),
            counts_held: (plan.settings.shares != ShareKind::Plain).then_some(true),
            capped_shares: (plan.settings.shares == ShareKind::HeldAndCapped).then_some(true),
            renamed: alias_map_unless_empty(plan),
            copies: if plan.has_copies { None } else { Some(false) },
            starting_empty: base_set_unless_empty(plan.starting_empty()),
            digest: Some(Digest(plan.before)),
            digest_after: Some(Digest(plan.after)),
            moves: Some(plan.moves()),
            removals: Some(plan.removals()),
            lower_bound: Some(plan.lower_bound()),
            minimal: Some(plan.is_minimal()),
            ..Self::default()
        };
        if let Some(rules) = plan.rules() {
            keys.set_rules(rules);
        }
        keys.command = Some(match &plan.origin {
            Origin::Goal(goal) => keys.set_goal(goal, plan.proof.as_deref()),
            Origin::Diff => Command::Diff,
            Origin::Undo => Command::Undo,
            Origin::Part => Command::Part,
        });
        keys
    }

    /// Builds the plan, and rejects values that contradict each other.
    pub(super) fn into_plan(mut self) -> Result<Plan, PlanFileError> {
        take!(self.format)?;
        let command = take!(self.command)?;
        let DigitCount(digits) = take!(self.digits)?;

        // Reading the goal takes its keys, among them the strategy.
        let has_strategy = self.strategy.is_some();
        let (origin, rules) = self.origin(command, digits)?;
        let has_goal = matches!(origin, Origin::Goal(_));
        let settings = rules.map_or(Ok(Settings::NONE), |rules| self.settings(rules, digits))?;
        let bands = self.counted_bands(command);
        self.check_unused_keys(command)?;
        let needs_proof = has_goal && !has_strategy;
        let proof = self.proof(needs_proof, bands)?;

        let Digest(before) = take!(self.digest)?;
        let Digest(after) = take!(self.digest_after)?;
        let (names, mut schedule) = take!(self.waves)?.into_sorted();
        prefixes_to_indices(&mut schedule, digits)?;

        let mut plan = Plan {
            aliases: self.aliases(),
            settings,
            has_copies: self.copies.unwrap_or(true),
            namespace: self.namespace.take().map(|Name(name)| name),
            base_size: self.base_size,
            proof: proof.map(Box::new),
            ..Plan::from_waves(digits, names, schedule, Digests { before, after }, origin)
        };
        plan.starting_empty = self.starting_empty(&plan)?;
        self.check_counts(&plan)?;
        Ok(plan)
    }

    fn aliases(&mut self) -> Vec<Alias> {
        let Some(AliasMap(aliases)) = self.renamed.take() else { return Vec::new() };
        aliases.into_iter().map(|(Name(id), Name(address))| (id, address)).collect()
    }

    fn settings(&mut self, rules: RulesInForce, digits: Digits) -> Result<Settings, PlanFileError> {
        let names = |set: Option<Set<Name>>| {
            set.into_iter().flat_map(|Set(names)| names).map(|Name(name)| name)
        };
        let mut closed: BTreeMap<_, _> =
            names(self.closed.take()).map(|name| (name, None)).collect();
        closed.extend(ByName::take(&mut self.closed_at).map(|(name, load)| (name, Some(load))));
        let mut short = ShortBases::NONE;
        for (replicas, bases) in (0..=u16::MAX).zip(self.short.take().unwrap_or_default()) {
            short.0.extend(
                to_bases(bases, "short", digits)?.into_iter().map(|base| (base.number(), replicas)),
            );
        }
        let weights = ByName::take(&mut self.weight);
        Ok(Settings {
            closed,
            opened: names(self.opened.take()).collect(),
            short,
            weights: weights.map(|(address, Weight(weight))| (address, weight)).collect(),
            max_loads: ByName::take(&mut self.max_load).collect(),
            caps: ByName::take(&mut self.at_most_in).collect(),
            rules: Some(rules),
            shares: match (self.counts_held.take(), self.capped_shares.take()) {
                (Some(true), Some(true)) => ShareKind::HeldAndCapped,
                (Some(true), _) => ShareKind::Held,
                _ => ShareKind::Plain,
            },
        })
    }

    /// The bases that start empty. The plan must change each of them.
    fn starting_empty(&mut self, plan: &Plan) -> Result<Vec<u16>, PlanFileError> {
        let Some(prefixes) = self.starting_empty.take() else { return Ok(Vec::new()) };
        let bases = to_bases(prefixes, "starting_empty", plan.digits)?;
        let is_changed = plan.changed_flags();
        if let Some(base) = bases.iter().find(|base| !is_changed[base.index()]) {
            let message = format!("the plan doesn't change base {base}");
            return Err(PlanFileError::new("starting_empty", message));
        }
        Ok(bases.into_iter().map(Base::number).collect())
    }

    /// Only a decommission takes the key, so that other commands reject it.
    fn counted_bands(&mut self, command: Command) -> CountedBands {
        let is_decommission = matches!(command, Command::Decommission);
        match self.domain_bands.take_if(|_| is_decommission) {
            Some(false) => CountedBands::OfServices,
            Some(true) | None => CountedBands::All,
        }
    }

    /// The bound and its certificate. A file has both if `is_wanted`, and otherwise neither.
    fn proof(
        &mut self,
        is_wanted: bool,
        bands: CountedBands,
    ) -> Result<Option<Proof>, PlanFileError> {
        let bound = take!(self.lower_bound)?;
        let certificate = take!(self.certificate)?;
        let invalid = |key, message| Err(PlanFileError::new(key, message));
        match (bound, certificate) {
            (Some(lower_bound), Some(Object(certificate))) if is_wanted => {
                Ok(Some(Proof { certificate, lower_bound, bands }))
            }
            (Some(_), Some(_)) => {
                invalid("lower_bound", "expected null: this strategy has no proof")
            }
            (None, None) if is_wanted => {
                invalid("lower_bound", "expected a bound and its certificate")
            }
            (None, None) => Ok(None),
            (Some(_), None) | (None, Some(_)) => {
                invalid("certificate", "expected both a bound and a certificate, or null for both")
            }
        }
    }

    /// Rejects keys that belong to another command. Reading the goal has taken those of this
    /// command.
    fn check_unused_keys(&self, command: Command) -> Result<(), PlanFileError> {
        // Serializing skips the keys that are absent or taken.
        let unread = serde_json::to_value(self).expect("the keys are texts");
        for (key, _) in unread.as_object().into_iter().flatten() {
            if !COMMON_KEYS.contains(&key.as_str()) {
                let message = format!("a plan of command {} can't have this key", json!(command));
                return Err(PlanFileError::new(key, message));
            }
        }
        Ok(())
    }

    /// Rejects summary values that disagree with the waves and the bound.
    fn check_counts(&mut self, plan: &Plan) -> Result<(), PlanFileError> {
        let moves = take!(self.moves)?;
        let removals = take!(self.removals)?;
        check_count("moves", moves, plan.moves())?;
        check_count("removals", removals, plan.removals())?;

        let is_minimal = plan.is_minimal();
        if take!(self.minimal)? != is_minimal {
            let message = format!("expected {is_minimal}, according to the bound and the moves");
            return Err(PlanFileError::new("minimal", message));
        }
        Ok(())
    }
}

/// Rejects a key that claims another number than was counted in the waves.
fn check_count(key: &str, claimed: usize, counted: usize) -> Result<(), PlanFileError> {
    if claimed != counted {
        let message = format!("expected {counted}, the number in the waves");
        return Err(PlanFileError::new(key, message));
    }
    Ok(())
}

/// Replaces the first prefix of each base by its index.
fn prefixes_to_indices(schedule: &mut Schedule, digits: Digits) -> Result<(), PlanFileError> {
    for (index, change) in schedule.changes.iter_mut().enumerate() {
        let Some(base) = base_starting_at(Prefix::new(change.base), digits) else {
            let path = path_of_change(index, &schedule.ends);
            return Err(not_a_base(&path, digits));
        };
        change.base = base.number();
    }
    Ok(())
}

/// The path of the base of the change with this index among all changes. `ends` has the end of each wave.
fn path_of_change(index: usize, ends: &[usize]) -> String {
    let wave = ends.partition_point(|&end| end <= index);
    let start = if wave == 0 { 0 } else { ends[wave - 1] };
    format!("waves[{wave}][{}].base", index - start)
}

/// The base with this first prefix.
fn base_starting_at(prefix: Prefix, digits: Digits) -> Option<Base> {
    let base = Base::of(prefix, digits);
    (base.first_prefix() == prefix).then_some(base)
}

fn not_a_base(path: &str, digits: Digits) -> PlanFileError {
    let message = format!("this is not a base of {digits} digits: expected its first prefix");
    PlanFileError::new(path, message)
}

/// The bases with the first prefixes that `key` lists.
fn to_bases(
    Set(prefixes): Set<BaseName>,
    key: &str,
    digits: Digits,
) -> Result<Vec<Base>, PlanFileError> {
    let to_base =
        |BaseName(prefix)| base_starting_at(prefix, digits).ok_or_else(|| not_a_base(key, digits));
    prefixes.into_iter().map(to_base).collect()
}

fn base_set(bases: impl IntoIterator<Item = Base>) -> Set<BaseName> {
    Set(bases.into_iter().map(|base| BaseName(base.first_prefix())).collect())
}

fn base_set_unless_empty(bases: impl IntoIterator<Item = Base>) -> Option<Set<BaseName>> {
    let set = base_set(bases);
    if set.0.is_empty() { None } else { Some(set) }
}

fn alias_map_unless_empty(plan: &Plan) -> Option<AliasMap> {
    if plan.aliases.is_empty() {
        return None;
    }
    let aliases =
        plan.replaced_names().map(|(id, address)| (Name(id.into()), Name(address.into())));
    Some(AliasMap(aliases.collect()))
}

fn name_set_unless_empty<'a>(names: impl Iterator<Item = &'a Box<str>>) -> Option<Set<Name>> {
    let set = Set(names.cloned().map(Name).collect());
    if set.0.is_empty() { None } else { Some(set) }
}

/// The short bases with no replica after the plan, then those with one, and so on.
fn short_sets(plan: &Plan) -> Option<Vec<Set<BaseName>>> {
    let ShortBases(short) = &plan.settings.short;
    let with = |count| short.iter().filter(move |(_, replicas)| **replicas == count);
    let set = |count| base_set(with(count).map(|(&base, _)| plan.base(base)));
    Some((0..=*short.values().max()?).map(set).collect())
}
