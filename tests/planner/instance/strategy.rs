//! Instances as a proptest strategy. One that fails shrinks to fewer bases, services, rules and
//! holds, and to lower limits.

use std::cell::{Cell, RefCell};
use std::{env, fmt};

use itertools::Itertools;
use meta0::{Digits, PrefixMapping, Rules, Service, Tolerance};
use proptest::prelude::*;
use proptest::strategy::{NewTree, ValueTree};
use proptest::test_runner::{TestError, TestRunner};

use super::draw::Draw;
use super::{Instance, Size};
use crate::depth;
use crate::notation;

/// Runs a test on instances, and panics with the smallest one that fails. The test also gets a seed
/// for its own choices. `cases` is their number in a deep run.
#[track_caller]
#[expect(clippy::needless_pass_by_value, reason = "it uses up the seeds")]
pub(crate) fn for_all(cases: u32, instances: Instances, test: impl FnMut(Instance, u64)) {
    if let Err(error) = run(cases, &instances, test) {
        panic!("{error}");
    }
}

pub(super) fn run(
    cases: u32,
    instances: &Instances,
    test: impl FnMut(Instance, u64),
) -> Result<(), TestError<Box<Case>>> {
    let config = ProptestConfig { max_shrink_iters: 5000, ..depth::config(cases) };
    let test = RefCell::new(test);
    TestRunner::new(config).run(instances, |case| {
        test.borrow_mut()(case.instance, case.seed);
        Ok(())
    })
}

/// Instances whose rules can be satisfied.
pub(crate) fn satisfiable(size: Size) -> Instances {
    let first = env::var("META0_SEED").map_or(0, |seed| seed.parse::<u64>().unwrap() << 32);
    Instances {
        size,
        other_size: None,
        is_satisfiable: true,
        has_max_loads: false,
        next_seed: Cell::new(first),
    }
}

/// Instances whose rules may be impossible to satisfy.
pub(crate) fn instances(size: Size) -> Instances {
    Instances { is_satisfiable: false, ..satisfiable(size) }
}

/// The seeds are consecutive. So a test that asserts how often each kind of case occurs sees the
/// same cases in each run.
#[derive(Debug)]
pub(crate) struct Instances {
    size: Size,
    other_size: Option<(u64, Size)>,
    is_satisfiable: bool,
    has_max_loads: bool,
    next_seed: Cell<u64>,
}

impl Instances {
    /// Gives every `n`th instance another size.
    pub(crate) fn every(self, n: u64, size: Size) -> Self {
        Self { other_size: Some((n, size)), ..self }
    }

    /// Draws maximum loads for every instance.
    pub(crate) fn with_max_loads(self) -> Self {
        Self { has_max_loads: true, ..self }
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
        let seed = self.next_seed.replace(self.next_seed.get() + 1);
        let other_size = self.other_size.filter(|(n, _)| seed.is_multiple_of(*n));
        let size = other_size.map_or(self.size, |(_, size)| size);
        let mut draw = Draw::new(seed, size);
        draw.has_max_loads = self.has_max_loads;
        let instance = if self.is_satisfiable { draw.satisfiable() } else { draw.any() };
        let current = Case { instance, seed };
        let is_satisfiable = self.is_satisfiable;
        Ok(Shrinker { current, failed: None, untried: Vec::new(), is_satisfiable })
    }
}

/// Tries the simpler forms of an instance, and continues with the first one that fails too.
pub(crate) struct Shrinker {
    current: Case,
    /// The smallest instance that has failed.
    failed: Option<Instance>,
    untried: Vec<Instance>,
    is_satisfiable: bool,
}

impl ValueTree for Shrinker {
    type Value = Box<Case>;

    fn current(&self) -> Box<Case> {
        Box::new(self.current.clone())
    }

    fn simplify(&mut self) -> bool {
        let simpler = simpler(&self.current.instance).into_iter().rev();
        self.untried = simpler.filter(|it| !self.is_satisfiable || it.is_satisfiable()).collect();
        self.failed = Some(self.current.instance.clone());
        self.complicate()
    }

    fn complicate(&mut self) -> bool {
        let has_next = !self.untried.is_empty();
        if let Some(next) = self.untried.pop().or_else(|| self.failed.take()) {
            self.current.instance = next;
        }
        has_next
    }
}

/// The instances that are one step simpler, the largest steps first.
fn simpler(instance: &Instance) -> Vec<Instance> {
    let Instance { topology, mapping, rules, picks, .. } = instance;
    let rows = mapping.iter().map(|(_, row)| row.collect_vec()).collect_vec();
    let with_rows = |rows: &[Vec<&str>]| {
        let digits = Digits::try_from(u8::try_from(rows.len().ilog(16)).unwrap()).unwrap();
        let mapping = PrefixMapping::from_rows(digits, digits.bases().zip(rows)).unwrap();
        Instance { mapping, ..instance.clone() }
    };
    let without_name = |name: &str| {
        let others = rows.iter().map(|row| row.iter().copied().filter(|it| *it != name).collect());
        with_rows(&others.collect_vec())
    };
    let with_services = |services: Vec<Service>| {
        let topology = notation::with_services(topology, services);
        Instance { picks: picks.clone().within(&topology), topology, ..instance.clone() }
    };
    let mut all = Vec::new();
    if rows.len() > 1 {
        let count = rows.len() / 16;
        all.extend(rows.chunks(count).enumerate().map(|(at, rows)| Instance {
            picks: picks.clone().of_bases(at * count, count),
            ..with_rows(rows)
        }));
    }
    let services = topology.services();
    if services.len() > 1 {
        all.extend(services.iter().cloned().combinations(services.len() - 1).map(with_services));
    }
    all.extend(mapping.names().map(without_name));
    let is_used = |service: &Service| service.id().is_some_and(|id| mapping.names().contains(id));
    let plain = |service: &Service| Service::new(service.address(), service.location().clone());
    all.push(with_services(
        services.iter().map(|it| if is_used(it) { it.clone() } else { plain(it) }).collect(),
    ));
    for at in services.iter().positions(|it| it.max_load().is_some()) {
        let mut services = services.to_vec();
        services[at] = services[at].clone().with_max_load(None);
        all.push(with_services(services));
    }
    for (name, _) in topology.at_most() {
        let topology = topology.with_at_most(topology.at_most().filter(|it| it.0 != name)).unwrap();
        all.push(Instance { topology, ..instance.clone() });
    }
    all.extend(picks.simpler().into_iter().map(|picks| Instance { picks, ..instance.clone() }));
    let other_rules = [
        Rules::new(rules.replicas()),
        Ok(rules.spread(false)),
        rules.with_replicas(rules.replicas() - 1),
    ];
    all.extend(
        other_rules.into_iter().flatten().map(|rules| Instance { rules, ..instance.clone() }),
    );
    all.push(Instance { tolerance: Tolerance::ZERO, ..instance.clone() });
    all.retain(|it| it != instance);
    all
}
