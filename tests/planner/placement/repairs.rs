//! A replica that is down is replaced if any service has room for it.

use std::assert_matches;
use std::num::NonZeroU32;

use itertools::Itertools;
use meta0::reports::BreachKind;
use meta0::{
    Base, BootstrapOptions, Level, Plan, PrefixMapping, RebalanceError, RebalanceOptions, Rules,
    Service, Topology,
};
use rand::rngs::StdRng;
use rand::seq::{IndexedRandom, index};
use rand::{RngExt, SeedableRng};

use crate::instance::{Cluster, seeds};
use crate::judges::excess::{self, Freedom};
use crate::notation::{self, digits, filled, topology, with_services};
use crate::{depth, domains, figures, judge};

/// Dead hosts in a cluster whose other hosts have little room.
#[derive(Debug)]
struct Outage {
    topology: Topology,
    mapping: PrefixMapping,
    /// They state the caps of all levels, or of none.
    rules: Rules,
    dead_hosts: usize,
}

impl Outage {
    fn draw(seed: u64) -> Self {
        let rng = &mut StdRng::seed_from_u64(seed);
        let replicas = *[3, 3, 5].choose(rng).unwrap();
        let racks = rng.random_range(3..=5);
        let cluster =
            Cluster::regular(&[racks], rng.random_range(2..=3) + usize::from(replicas / 5), 1)
                .topology();
        let mut rules = Rules::new(replicas).unwrap();
        let first = BootstrapOptions::new(rules).seed(seed);
        let mapping = PrefixMapping::bootstrap(
            &cluster,
            digits(if rng.random_ratio(1, 6) { 2 } else { 1 }),
            &first,
        )
        .unwrap();
        if rng.random_ratio(1, 4) {
            rules = rules.in_force(&cluster, mapping.digits()).to_rules();
        }

        let dead_hosts = rng.random_range(1..=2);
        let dead = index::sample(rng, cluster.services().len(), dead_hosts).into_vec();
        let (locks, spare) =
            (rng.random_range(0..3), rng.random_range(1..=mapping.num_bases() / 8));
        let limited = cluster.services().iter().enumerate().map(|(index, service)| {
            let load =
                mapping.managed_bases(service.address()).count() + rng.random_range(0..=spare);
            let max_load = NonZeroU32::new(load.try_into().unwrap()).filter(|_| locks != 2);
            let is_locked = !dead.contains(&index) && rng.random_ratio(locks, 4);
            service
                .clone()
                .with_up(!dead.contains(&index))
                .with_put_locked(is_locked)
                .with_max_load(max_load)
        });
        Self { topology: with_services(&cluster, limited), mapping, rules, dead_hosts }
    }

    fn is_down(&self, name: &str) -> bool {
        !domains::find(&self.topology, name).unwrap().is_up()
    }

    fn count_down(&self, mapping: &PrefixMapping, base: Base) -> usize {
        mapping.services_of(base).filter(|name| self.is_down(name)).count()
    }

    /// The fewest replicas that any plan leaves down.
    fn fewest_down(&self) -> usize {
        let stays = |_, name: &str| domains::find(&self.topology, name).unwrap().is_put_locked();
        let mut open = domains::available(self.topology.services());
        open.retain(|service| !service.is_put_locked());
        let has_caps = self.rules.get_at_most(Level::Rack).is_some();
        let rules = if has_caps { self.rules } else { notation::rules(self.rules.replicas(), 1) };
        excess::unplaced(
            &self.mapping,
            &self.topology,
            &Freedom { in_force: rules, bare: rules, open, stays: &stays },
        )
    }

    fn rebalance(&self, topology: &Topology) -> Result<Plan, RebalanceError> {
        self.mapping.rebalance(topology, &RebalanceOptions::new(self.rules))
    }
}

#[test]
fn a_rebalance_leaves_as_few_replicas_down_as_a_plain_flow() {
    let (mut partial, mut further) = (0, 0);
    for seed in seeds(depth::pick(120, 6_000)) {
        let outage = Outage::draw(seed);
        let Outage { topology, mapping, rules, dead_hosts } = &outage;
        let plan = match outage.rebalance(topology) {
            Ok(plan) => plan,
            // Stated caps stay hard, and no base has room under them.
            Err(RebalanceError::Unsatisfiable(error))
                if error.capacity < rules.replicas().into() =>
            {
                continue;
            }
            Err(error) => panic!("seed {seed}: {error}"),
        };
        let stored = Plan::from_json(plan.to_json()).unwrap();
        assert!(stored.verify(mapping, topology).unwrap().is_minimal(), "seed {seed}");
        let after = mapping.apply(&plan).unwrap();
        judge::assert_max_loads_kept(mapping, &after, topology);

        let bases = mapping.digits().bases().collect_vec();
        let left: usize = bases.iter().map(|&base| outage.count_down(&after, base)).sum();
        let fewest = outage.fewest_down();
        // With two dead hosts, the flow can repair half a base. A run can't.
        assert!(
            left == fewest || (*dead_hosts > 1 && left > fewest),
            "seed {seed}: {left}, not {fewest}"
        );
        further += left - fewest;
        let Some(needed) = plan.shortfall().and_then(|left| left.max_load) else { continue };
        partial += 1;

        let is_partial = |max_load: u64| {
            let max_load = NonZeroU32::new(max_load.try_into().unwrap());
            let raise =
                |service: &Service| service.clone().with_max_load(service.max_load().max(max_load));
            let plan = outage
                .rebalance(&with_services(topology, topology.services().iter().map(raise)))
                .unwrap();
            judge::lacks_room(&plan)
        };
        assert_eq!([needed - 1, needed].map(is_partial), [true, false], "seed {seed}");
    }
    figures::coverage("partial", partial);
    figures::quality("further replicas down, with two dead hosts", further);
}

/// `e` has room for two replicas, and `f` for one. Base 9 needs both.
#[test]
fn the_bases_with_the_fewest_replicas_up_get_the_room() {
    let cluster = topology("a=h1<16 b=h2<16 c=h3<16 d=h4<14 e=h5<14 f=h6<2 x=h7!down y=h8!down");
    let before = filled(
        1,
        &["a", "b", "c", "d", "e"],
        "0: a b c d x | 1: a b c d x | 9: a b c x y | A: a b c f x",
    );
    let plan = before.rebalance(&cluster, &RebalanceOptions::new(Rules::new(5).unwrap())).unwrap();
    let after = before.apply(&plan).unwrap();
    let base = before.digits().base(9).unwrap();
    assert!(after.services_of(base).all(|name| name < "x"), "{plan}");
}

/// Each base needs `b` and `c`. A flow for each base that finds room only on `b` would take hours.
#[test]
fn room_that_completes_no_base_is_not_offered_to_each_in_turn() {
    let topology = notation::topology("a=h1.v b=h2.v<3 c=h3.v<2 x=h4.v!down y=h5.v!down");
    let mapping = notation::filled(4, &["a", "x", "y"], "");
    let plan = mapping.rebalance(&topology, &RebalanceOptions::new(notation::rules(3, 1))).unwrap();
    assert_eq!((plan.moves(), plan.shortfall().unwrap().without_room.len()), (4, 65_534));
}

#[test]
fn a_drain_waits_if_the_room_is_needed_for_a_dead_host() {
    let cluster = topology("a=h1<12 b=h2<4 c=h3 x=h4!down");
    let rows = (0..16).map(|base| format!("{base:X}: {}", if base < 12 { "c" } else { "x" }));
    let before = notation::mapping(1, &rows.collect_vec().join("|"));
    let options = RebalanceOptions::new(Rules::new(1).unwrap())
        .dead(meta0::DeadBases::Recreate)
        .drain(["c", "a"]);
    let plan = before.rebalance(&cluster, &options).unwrap();
    assert!(plan.changes().all(|change| change.from == Some("x")) && plan.moves() == 4, "{plan}");
    let left = plan.shortfall().unwrap();
    assert_eq!((left.without_room.len(), left.max_load), (0, Some(16)));
    assert_eq!(left.report.count(BreachKind::Unavailable), 0);
}

#[test]
fn without_a_replica_that_is_down_too_little_room_is_an_error() {
    let before = filled(1, &["c"], "");
    let options = RebalanceOptions::new(Rules::new(1).unwrap()).drain(["c"]);
    let refused = before.rebalance(&topology("a=h1<4 b=h2<4 c=h3"), &options);
    assert_matches!(refused, Err(RebalanceError::Unsatisfiable(error)) if error.max_load == Some(8));
}
