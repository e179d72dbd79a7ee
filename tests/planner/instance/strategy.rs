//! Instances as a proptest strategy. One that fails shrinks to fewer bases, services, rules and
//! holds, and to lower limits.

use std::cell::{Cell, RefCell};
use std::fmt;

use proptest::prelude::*;
use proptest::strategy::{NewTree, ValueTree};
use proptest::test_runner::{TestError, TestRunner};

use super::draw::{Draw, Fit};
use super::{Instance, Size};
use crate::depth;

/// Runs a test on instances, and panics with the smallest one that fails.
///
/// `cases` is the number of instances in a deep run. The test also gets a seed for its own choices.
#[track_caller]
pub(crate) fn for_all(cases: u32, instances: Instances, test: impl FnMut(Instance, u64)) {
    run_samples(depth::cases(cases), 0, instances, test);
}

/// The same for a property of the core, which has [more cases](depth::core_config) in a quick run.
/// Half as many [ordinary](Instance::ordinary) instances come first.
#[track_caller]
pub(crate) fn for_all_core(cases: u32, instances: Instances, test: impl FnMut(Instance, u64)) {
    let cases = depth::core_config(cases).cases;
    run_samples(cases, cases / 2, instances, test);
}

#[track_caller]
fn run_samples(
    cases: u32,
    ordinary: u32,
    mut instances: Instances,
    mut test: impl FnMut(Instance, u64),
) {
    let samples = first_seeds().map(|first| (first, ordinary, cases));
    let rare_cases = rare_seeds(instances.rare).map(|seed| (seed, 0, 1));
    for (first, ordinary, others) in samples.chain(rare_cases) {
        instances.next_seed = Cell::new(first);
        instances.ordinary_left = Cell::new(ordinary);
        let config = ProptestConfig { cases: ordinary + others, ..depth::seeded() };
        if let Err(error) = run(config, &instances, &mut test) {
            panic!("{error}");
        }
    }
}

pub(super) fn run(
    config: ProptestConfig,
    instances: &Instances,
    test: impl FnMut(Instance, u64),
) -> Result<(), TestError<Box<Case>>> {
    let config = ProptestConfig { max_shrink_iters: 5000, ..config };
    let test = RefCell::new(test);
    TestRunner::new(config).run(instances, |case| {
        test.borrow_mut()(case.instance, case.seed);
        Ok(())
    })
}

/// The seed of the first case in the sample that `META0_SEED` selects.
pub(crate) fn first_seed() -> u64 {
    u64::from(depth::seed()) << 32
}

/// The first seed of each sample of this run. A quick run always has the sample 0 too, so that no
/// `META0_SEED` leaves a test without cases of some kind.
fn first_seeds() -> impl Iterator<Item = u64> {
    let fixed = (!depth::is_deep() && first_seed() != 0).then_some(0);
    fixed.into_iter().chain([first_seed()])
}

/// The seeds of the cases of a test, if each sample has `count` of them.
pub(crate) fn seeds(count: u32) -> impl Iterator<Item = u64> {
    first_seeds().flat_map(move |first| first..first + u64::from(count))
}

/// Seeds of cases that are too rare for a quick sample. A deep one needs no such help.
pub(crate) fn rare_seeds(seeds: &[u64]) -> impl Iterator<Item = u64> {
    depth::pick(seeds, &[]).iter().copied()
}

/// Instances whose rules can be satisfied.
pub(crate) fn satisfiable(size: Size) -> Instances {
    Instances {
        size,
        other_size: None,
        fit: Fit::Satisfiable,
        has_max_loads: false,
        is_mostly_default: false,
        counts: |_, _| true,
        rare: &[],
        ordinary_left: Cell::new(0),
        next_seed: Cell::new(first_seed()),
    }
}

/// Instances whose rules may be impossible to satisfy.
pub(crate) fn instances(size: Size) -> Instances {
    Instances { fit: Fit::Any, ..satisfiable(size) }
}

/// The seeds are consecutive. So a test that records how often each kind of case occurs sees the
/// same cases in each run.
#[derive(Debug)]
pub(crate) struct Instances {
    size: Size,
    other_size: Option<OtherSize>,
    fit: Fit,
    has_max_loads: bool,
    is_mostly_default: bool,
    /// Whether an instance with its seed is a case.
    counts: fn(&Instance, u64) -> bool,
    rare: &'static [u64],
    /// The number of ordinary cases that come before the others.
    ordinary_left: Cell<u32>,
    next_seed: Cell<u64>,
}

/// The size of the instances whose seed is a multiple of `period`.
#[derive(Debug, Clone, Copy)]
struct OtherSize {
    period: u64,
    size: Size,
}

impl Instances {
    /// Gives one of every `period` instances another size.
    pub(crate) fn every(self, period: u64, size: Size) -> Self {
        Self { other_size: Some(OtherSize { period, size }), ..self }
    }

    /// Draws maximum loads for every instance.
    pub(crate) fn with_max_loads(self) -> Self {
        Self { has_max_loads: true, ..self }
    }

    /// Gives five of seven instances [default rules](Instance::with_default_rules).
    pub(crate) fn mostly_default(self) -> Self {
        Self { is_mostly_default: true, ..self }
    }

    /// Skips the instances that fail a test, such as those without a plan. They don't count as cases.
    pub(crate) fn only(self, counts: fn(&Instance, u64) -> bool) -> Self {
        Self { counts, ..self }
    }

    /// Adds the cases with these [seeds](rare_seeds) to a quick run.
    pub(crate) fn with_rare(self, rare: &'static [u64]) -> Self {
        Self { rare, ..self }
    }

    fn draw(&self, seed: u64) -> Instance {
        let instance = self.draw_stated(seed);
        if self.is_mostly_default && seed % 7 < 5 {
            instance.with_default_rules(seed)
        } else {
            instance
        }
    }

    fn draw_stated(&self, seed: u64) -> Instance {
        if self.ordinary_left.get() > 0 {
            return Instance::ordinary(seed);
        }
        let size = match self.other_size {
            Some(other) if seed.is_multiple_of(other.period) => other.size,
            _ => self.size,
        };
        let mut draw = Draw::new(seed, size);
        draw.has_max_loads = self.has_max_loads;
        draw.instance(self.fit)
    }
}

#[derive(Clone)]
pub(crate) struct Case {
    pub(super) instance: Instance,
    seed: u64,
}

impl fmt::Debug for Case {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "\n{:?}let seed = {};\n// {:?}", self.instance, self.seed, self.instance.picks)
    }
}

impl Strategy for Instances {
    type Tree = Shrinker;
    type Value = Box<Case>;

    fn new_tree(&self, _: &mut TestRunner) -> NewTree<Self> {
        let current = loop {
            let seed = self.next_seed.replace(self.next_seed.get() + 1);
            let instance = self.draw(seed);
            if (self.counts)(&instance, seed) {
                break Case { instance, seed };
            }
        };
        self.ordinary_left.update(|left| left.saturating_sub(1));
        Ok(Shrinker { current, failed: None, untried: Vec::new(), fit: self.fit })
    }
}

/// Tries the simpler forms of an instance, and continues with the first one that fails too.
pub(crate) struct Shrinker {
    current: Case,
    /// The smallest instance that has failed.
    failed: Option<Instance>,
    /// Its simpler forms. The last one is the next to try.
    untried: Vec<Instance>,
    fit: Fit,
}

impl ValueTree for Shrinker {
    type Value = Box<Case>;

    fn current(&self) -> Box<Case> {
        Box::new(self.current.clone())
    }

    /// Proptest calls this if the current instance has failed.
    fn simplify(&mut self) -> bool {
        self.untried = self.current.instance.simpler();
        self.untried.reverse();
        if self.fit == Fit::Satisfiable {
            self.untried.retain(Instance::is_satisfiable);
        }
        self.failed = Some(self.current.instance.clone());
        self.complicate()
    }

    /// Proptest calls this if the current instance has passed.
    fn complicate(&mut self) -> bool {
        if let Some(next) = self.untried.pop() {
            self.current.instance = next;
            return true;
        }
        if let Some(smallest) = self.failed.take() {
            self.current.instance = smallest;
        }
        false
    }
}
