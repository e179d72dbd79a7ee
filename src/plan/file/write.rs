//! Writes a plan with one change or step on each line, so that people can read and compare plans.
//! The steps of many moves are never in memory together.

use std::cell::Cell;
use std::io::{self, BufWriter, Write};

use serde::ser::{Serialize, Serializer};
use serde_json::ser::Formatter;
use serde_json::value::to_raw_value;

use super::FORMAT;
use super::object::{
    ByName, Command, Digest, List, Name, Nullable, Object, OfObject, StrategyName,
};
use super::waves::BaseName;
use crate::cluster::{Base, Rules, RulesObject};
use crate::plan::{Origin, Plan, Wave};
use crate::proof::{Certificate, DecommissionOptions, Goal, RebalanceOptions, Strategy};
use crate::proxy::Step;

pub(super) fn write(
    plan: &Plan,
    steps: impl Iterator<Item = Step>,
    out: impl Write,
) -> io::Result<()> {
    let mut out = BufWriter::with_capacity(super::PIECE, out);
    let object = Document::new(plan, Rest::new(plan, Steps(Cell::new(Some(steps)))));
    object.serialize(&mut serde_json::Serializer::with_formatter(&mut out, Lines::default()))?;
    out.write_all(b"\n")?;
    out.flush()
}

pub(super) fn text(plan: &Plan) -> String {
    let mut text = Vec::new();
    write(plan, std::iter::empty(), &mut text).expect("a vector takes whatever is written");
    String::from_utf8(text).expect("names were strings, and all else is ASCII")
}

impl Serialize for Plan {
    /// Writes the object of [`Plan::to_json`].
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        Document::new(self, Rest::new(self, [(); 0])).serialize(serializer)
    }
}

pub(super) fn summary(plan: &Plan) -> impl Serialize {
    #[derive(serde::Serialize)]
    struct Sizes {
        waves: Vec<usize>,
    }
    Document::new(plan, Sizes { waves: plan.waves().map(|wave| wave.len()).collect() })
}

/// The keys of [`Object`], and others after them.
#[derive(serde::Serialize)]
struct Document<T> {
    #[serde(flatten)]
    object: Object,
    #[serde(flatten)]
    rest: T,
}

impl<T> Document<T> {
    fn new(plan: &Plan, rest: T) -> Self {
        Self { object: Object::new(plan), rest }
    }
}

/// The last keys of a plan.
#[derive(serde::Serialize)]
struct Rest<'a, S> {
    certificate: Option<&'a Certificate>,
    waves: Waves<'a>,
    steps: S,
}

impl<'a, S> Rest<'a, S> {
    fn new(plan: &'a Plan, steps: S) -> Self {
        Self { certificate: plan.certificate(), waves: Waves(plan), steps }
    }
}

impl Object {
    /// All keys except certificate, waves and steps.
    fn new(plan: &Plan) -> Self {
        let weights = plan.weights().map(|(address, weight)| (address.into(), weight));
        let object = Self {
            format: Some(FORMAT.to_owned()),
            command: Some(command(plan.origin())),
            namespace: plan.namespace().map(|name| Name(name.to_owned())),
            digits: Some(plan.digits()),
            weight: Some(ByName(weights.collect())).filter(|weights| !weights.0.is_empty()),
            renamed: Some(ByName(plan.aliases().to_vec())).filter(|names| !names.0.is_empty()),
            copies: (!plan.has_copies()).then_some(false),
            starting_empty: Some(bases(plan.starting_empty())).filter(|bases| !bases.0.is_empty()),
            digest: Some(Digest(plan.digest())),
            digest_after: Some(Digest(plan.digest_afterwards())),
            moves: Some(plan.moves()),
            removals: Some(plan.removals()),
            lower_bound: Some(Nullable(plan.lower_bound())),
            minimal: Some(plan.is_minimal()),
            ..Self::default()
        };
        match plan.goal() {
            Some(Goal::Rebalance(options)) => object.with_rebalance(options),
            Some(Goal::Decommission { services, options }) => {
                object.with_decommission(services, options, plan.certificate().is_some())
            }
            None => object,
        }
    }

    fn with_rules(self, rules: Rules) -> Self {
        let RulesObject { replicas, min_dist, level, degradation, at_most, spread } = rules.into();
        Self {
            replicas: Some(replicas),
            min_dist: Some(min_dist),
            level,
            degradation: Some(degradation),
            at_most: Some(OfObject(at_most)),
            spread: spread.then_some(true),
            ..self
        }
    }

    fn with_rebalance(self, options: &RebalanceOptions) -> Self {
        Self {
            tolerance: Some(options.get_tolerance()),
            drained: Some(names(options.get_drain())),
            held: Some(names(options.get_hold())),
            held_bases: Some(bases(options.get_hold_bases().iter().copied()))
                .filter(|bases| !bases.0.is_empty()),
            max_moves: options.get_max_moves(),
            max_moves_per_base: options.get_max_moves_per_base(),
            ..self.with_rules(options.get_rules())
        }
    }

    fn with_decommission(
        self,
        services: &[String],
        options: &DecommissionOptions,
        is_proven: bool,
    ) -> Self {
        let drained = options.get_drain();
        let strategy = match options.get_strategy() {
            _ if is_proven => None,
            Strategy::Optimal => Some(StrategyName::Custom),
            Strategy::FewestBases => Some(StrategyName::FewestBases),
            Strategy::MostAvailability => Some(StrategyName::MostAvailability),
        };
        Self {
            tolerance: Some(options.get_tolerance()),
            drained: Some(names(drained)),
            held: Some(names(options.get_hold())),
            leaving: (services != drained).then(|| names(services)),
            bases: options.get_bases().map(|it| bases(it.iter().copied())),
            strategy,
            ..self.with_rules(options.get_rules())
        }
    }
}

fn names(names: &[String]) -> List<Name> {
    List(names.iter().cloned().map(Name).collect())
}

fn bases(bases: impl Iterator<Item = Base>) -> List<BaseName> {
    List(bases.map(|base| BaseName(base.first_prefix())).collect())
}

const fn command(origin: &Origin) -> Command {
    match origin {
        Origin::Goal(goal) => match **goal {
            Goal::Rebalance(_) => Command::Rebalance,
            Goal::Decommission { .. } => Command::Decommission,
        },
        Origin::Diff => Command::Diff,
        Origin::Undo => Command::Undo,
        Origin::Part => Command::Part,
    }
}

struct Waves<'a>(&'a Plan);

impl Serialize for Waves<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.0.waves().map(Changes))
    }
}

struct Changes<'a>(Wave<'a>);

impl Serialize for Changes<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.0.changes())
    }
}

/// Steps, each made when it is written. They can be written once.
struct Steps<I>(Cell<Option<I>>);

impl<I: Iterator<Item = Step>> Serialize for Steps<I> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        // A raw value stays on one line, even if it has arrays.
        let line = |step| to_raw_value(&step).expect("a step is an object of texts and numbers");
        serializer.collect_seq(self.0.take().into_iter().flatten().map(line))
    }
}

/// Writes each element of an array on its own line, and an empty array as `[]`.
#[derive(Debug, Default)]
struct Lines {
    is_empty: bool,
}

impl Formatter for Lines {
    fn begin_array<W: ?Sized + Write>(&mut self, out: &mut W) -> io::Result<()> {
        self.is_empty = true;
        out.write_all(b"[")
    }

    fn begin_array_value<W: ?Sized + Write>(&mut self, out: &mut W, first: bool) -> io::Result<()> {
        self.is_empty = false;
        out.write_all(if first { b"\n" } else { b",\n" })
    }

    fn end_array<W: ?Sized + Write>(&mut self, out: &mut W) -> io::Result<()> {
        let is_empty = std::mem::take(&mut self.is_empty);
        out.write_all(if is_empty { b"]" } else { b"\n]" })
    }
}
