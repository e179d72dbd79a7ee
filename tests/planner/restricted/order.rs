//! One order of moves: a limited plan is the first part of the complete plan, and waves follow the same
//! order. The clusters are ordinary ones, with safe and poor mappings, holds and tight maximum loads.

use std::collections::BTreeSet;

use itertools::Itertools;
use meta0::files::Setup;
use meta0::review::{Concern, Wish};
use meta0::{
    BootstrapOptions, DeadBases, Plan, PrefixMapping, RebalanceOptions, Rules, Service, Tolerance,
    Topology,
};
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

use crate::bands::{Bands, Distance, Kept};
use crate::instance::{Cluster, seeds};
use crate::judges::order::{danger, find_overload, least_dangers, peak_overload};
use crate::notation::{digits, mapping, topology, with_services};
use crate::{depth, domains, figures, judge};

/// A change of a cluster with the default caps, and its complete plan.
struct Case {
    seed: u64,
    mapping: PrefixMapping,
    topology: Topology,
    options: RebalanceOptions,
    complete: Plan,
}

/// Neighbours in the list share their bases, as after OpenIO's bootstrap.
pub(crate) fn sliced(topology: &Topology, replicas: usize) -> PrefixMapping {
    let services = topology.services().iter().sorted_by_key(|service| service.location());
    let names = services.map(Service::address).collect_vec();
    let row = |first: usize| (first..first + replicas).map(|index| names[index % names.len()]);
    PrefixMapping::from_rows(digits(2), digits(2).bases().map(|base| (base, row(base.index()))))
        .unwrap()
}

fn with_max_load(topology: &Topology, max_load: u64) -> Topology {
    let limit = u32::try_from(max_load).unwrap().try_into().ok();
    with_services(
        topology,
        topology.services().iter().map(|service| service.clone().with_max_load(limit)),
    )
}

fn cases(deep: u32) -> impl Iterator<Item = (Case, StdRng)> {
    seeds(depth::cases(deep).max(12)).map(case_of)
}

fn case_of(seed: u64) -> (Case, StdRng) {
    let mut rng = StdRng::seed_from_u64(seed);
    (Case::draw(seed, &mut rng), rng)
}

impl Case {
    fn draw(seed: u64, rng: &mut StdRng) -> Self {
        let shapes: [&[usize]; 5] = [&[3], &[4], &[6], &[2, 2], &[1, 1, 1]];
        let mut cluster = Cluster::regular(
            shapes.choose(rng).unwrap(),
            rng.random_range(3..=4),
            rng.random_range(1..=2),
        );
        let old = cluster.topology();
        let names = old.services().iter().map(Service::address).collect_vec();
        let mapping = match rng.random_range(0..4) {
            0 | 1 => cluster.bootstrap(digits(2), seed),
            2 => sliced(&old, 3),
            _ => {
                let rows = digits(2)
                    .bases()
                    .map(|base| (base, names.sample(rng, 3).copied().collect_vec()));
                PrefixMapping::from_rows(digits(2), rows).unwrap()
            }
        };
        let hosts = rand::seq::index::sample(rng, 9, 4).into_iter();
        let [dead, also_dead, drained, held] =
            hosts.map(|host| cluster.host(host)).collect_array().unwrap();
        let mut sometimes = |names: Vec<String>, one_in| {
            if rng.random_ratio(1, one_in) { names } else { Vec::new() }
        };
        let dead = [sometimes(dead, 3), sometimes(also_dead, 6)].concat();
        let options =
            RebalanceOptions::default().drain(sometimes(drained, 3)).hold(sometimes(held, 4));
        let replicas = if rng.random_ratio(1, 6) { 5 } else { 3 };
        let options = options.rules(Rules::new(replicas).unwrap()).dead(DeadBases::Leave);
        for _ in 0..rng.random_range(0..=3) {
            cluster.add_any_host(rng);
        }

        let mut topology = cluster.topology().with_down_named(dead).unwrap();
        if rng.random_ratio(1, 3) {
            let after = mapping.apply(&mapping.rebalance(&topology, &options).unwrap()).unwrap();
            let highest = judge::loads(&after, &topology).into_iter().max().unwrap();
            // The shares count the replicas of dead bases too.
            let spare =
                [0, 0, 1, 5].choose(rng).unwrap() + mapping.dead_bases(&topology).len() as u64;
            topology = with_max_load(&topology, highest + spare);
        }
        let complete = mapping.rebalance(&topology, &options).unwrap();
        Self { seed, mapping, topology, options, complete }
    }

    fn limited(&self, max_moves: usize) -> Plan {
        self.mapping.rebalance(&self.topology, &self.options.clone().max_moves(max_moves)).unwrap()
    }

    /// Some limits, ascending.
    fn limits(&self, rng: &mut StdRng) -> Vec<usize> {
        let all = self.complete.moves();
        [all / 8, all / 2, all, all]
            .map(|most| rng.random_range(0..=most))
            .into_iter()
            .sorted()
            .collect()
    }

    /// The bands of the judge. `None` if holds keep the complete plan from reaching them.
    fn bands(&self) -> Option<Bands> {
        let Self { mapping, topology, complete, .. } = self;
        let rules = self.options.get_rules();
        let remaining = domains::drained(topology, complete.drained());
        let kept = Kept::of(complete, mapping, topology, rules);
        let bands = Bands::keeping(&remaining, mapping.digits(), rules, Tolerance::ZERO, &kept)?;
        let loads = judge::loads(&mapping.apply(complete).unwrap(), topology);
        (bands.distance(&loads) == Distance::ZERO).then_some(bands)
    }
}

#[test]
fn a_larger_limit_gives_a_longer_part_of_the_same_plan() {
    let mut unused = 0;
    // With this seed, a repair of an earlier stage makes room for those of the last stage.
    for (case, mut rng) in cases(1_500).chain([case_of(87_059_455_241_356_428)]) {
        let mut shorter = BTreeSet::new();
        let plans = case
            .limits(&mut rng)
            .into_iter()
            .map(|limit| (limit, case.limited(limit)))
            .collect_vec();
        for (limit, plan) in &plans {
            let changes = BTreeSet::from_iter(plan.changes());
            assert!(shorter.is_subset(&changes), "seed {}, limit {limit}", case.seed);
            plan.verify(&case.mapping, &case.topology).unwrap();
            shorter = changes;

            // Only a ring of full services is made together, or two replicas of a base with the moves for
            // their room.
            let left = limit - plan.moves();
            let allowed = usize::from(case.options.get_rules().replicas() == 5) * 12;
            assert!(left <= allowed || judge::has_max_loads(&case.topology), "seed {}", case.seed);
            unused += left;
        }
        assert!(shorter.is_subset(&case.complete.changes().collect()), "seed {}", case.seed);
    }
    figures::quality("moves that the limits leave unused", unused);
}

#[test]
fn a_series_has_the_moves_of_the_complete_plan() {
    let mut nights = 0;
    for (case, mut rng) in cases(1_000) {
        let Case { seed, mut mapping, topology, options, complete } = case;
        let mut nightly = options.max_moves((complete.moves() / rng.random_range(2..=6)).max(30));
        // Two further replicas of a base can be made only together.
        if rng.random_ratio(1, 4) && nightly.get_rules().replicas() == 3 {
            nightly = nightly.max_moves_per_base(1);
        }
        let mut moves = 0;
        loop {
            let plan = mapping.rebalance(&topology, &nightly).unwrap();
            moves += plan.moves();
            mapping = mapping.apply(&plan).unwrap();
            nights += 1;
            if plan.is_minimal() {
                break;
            }
            assert!(!plan.is_empty(), "seed {seed}: the series stalls");
        }
        assert_eq!(moves, complete.moves(), "seed {seed}");
    }
    figures::coverage("nights", nights);
}

#[test]
fn no_other_part_of_the_plan_leaves_less_danger() {
    let mut in_danger = 0;
    for (case, mut rng) in cases(1_500).filter(|(case, _)| !judge::has_max_loads(&case.topology)) {
        let Case { seed, mapping, topology, complete, .. } = &case;
        let least = least_dangers(mapping, complete, topology);
        for limit in case.limits(&mut rng) {
            let plan = case.limited(limit);
            let left = danger(&mapping.apply(&plan).unwrap(), topology);
            assert_eq!(left, least[plan.moves()], "seed {seed}, limit {limit}");
            in_danger += usize::from(left > least[complete.moves()]);
        }
    }
    figures::coverage("plans that leave bases in danger", in_danger);
}

#[test]
fn loads_keep_their_limits_after_each_wave_and_each_limited_plan() {
    let mut judged = 0;
    let mut rings = 0;
    // The limited plan of the first seed ends above a band, and other moves come forward before the urgent ones.
    // In that of the second, the shortest ring has two changes of one base.
    for (case, mut rng) in cases(1_500).chain([375, 87_059_455_241_356_661].map(case_of)) {
        let Some(bands) = case.bands() else { continue };
        let Case { seed, mapping, topology, options, complete } = &case;
        let per_base = mapping.rebalance(topology, &options.clone().max_moves_per_base(1)).unwrap();
        let limited = case.limited(rng.random_range(0..=complete.moves()));
        for plan in [complete.clone(), limited, per_base] {
            let small = plan.clone().max_per_wave(rng.random_range(30..60), mapping, topology);
            let gentle =
                plan.clone().max_per_live_service(rng.random_range(1..8), mapping, topology);
            for plan in [plan, small, gentle] {
                assert_eq!(find_overload(mapping, &plan, topology, &bands), None, "seed {seed}");
                // A ring of full services has to begin somewhere.
                let overload = peak_overload(mapping, &plan, topology);
                assert!(overload <= 1, "seed {seed}: {overload}");
                rings += overload;
                plan.verify(mapping, topology).unwrap();
            }
        }
        judged += usize::from(judge::has_max_loads(topology));
    }
    figures::coverage("cases with maximum loads", judged);
    figures::quality("plans that exceed a maximum within a wave", rings);
}

impl Case {
    fn assert_curve_at(&self, limits: Vec<usize>) {
        let Self { seed, mapping, topology, options, complete } = self;
        let curve = mapping.rebalance_curve(topology, options).unwrap();
        assert_eq!(curve.moves(), complete.moves());
        let remaining = domains::drained(topology, complete.drained());
        let kept = Kept::of(complete, mapping, topology, options.get_rules());
        let caps =
            judge::Caps::keeping(&remaining, mapping.digits(), options.get_rules(), [], &kept);
        for limit in limits {
            let (point, plan) = (curve.after(limit), self.limited(limit));
            let after = mapping.apply(&plan).unwrap();
            let invalid = judge::count_invalid_by(&after, &caps);
            assert_eq!(
                (point.moves, point.invalid),
                (plan.moves(), invalid),
                "seed {seed}, limit {limit}"
            );
            if let Some(bands) = self.bands() {
                assert_eq!(
                    point.misplaced as u64,
                    bands.misplaced(&judge::loads(&after, topology)),
                    "seed {seed}"
                );
            }
        }
    }
}

#[test]
fn a_curve_has_the_result_of_each_limit() {
    for (case, mut rng) in cases(500) {
        case.assert_curve_at(case.limits(&mut rng));
    }
}

#[test]
fn a_curve_counts_the_invalid_bases_if_a_hold_and_maximum_loads_force_an_excess() {
    let mut cluster = Cluster::regular(&[1, 1, 1], 3, 2);
    let mapping = sliced(&cluster.topology(), 3);
    cluster.add_host(2);
    let topology = with_max_load(&cluster.topology(), 62);
    let options = RebalanceOptions::default().drain(cluster.host(1)).hold(cluster.host(6));
    let complete = mapping.rebalance(&topology, &options).unwrap();
    Case { seed: 0, mapping, topology, options, complete }.assert_curve_at(vec![32]);
}

/// Four racks of two hosts, with 96 bases on each. The first host is drained, and others join.
fn drain_and_growth(new_racks: &[usize]) -> (PrefixMapping, Topology, RebalanceOptions) {
    let mut cluster = Cluster::regular(&[4], 2, 1);
    let mapping = cluster.bootstrap(digits(2), 0);
    for &rack in new_racks {
        cluster.add_host(rack);
    }
    (mapping, cluster.topology(), RebalanceOptions::default().drain(["h0d0"]))
}

#[test]
fn a_drained_host_is_empty_before_loads_are_balanced() {
    let (mapping, topology, options) = drain_and_growth(&[0, 0, 1, 1, 2, 2, 3, 3]);
    let plan = mapping.rebalance(&topology, &options).unwrap();
    let small = plan.clone().max_per_wave(32, &mapping, &topology);
    let gentle = plan.clone().max_per_live_service(4, &mapping, &topology);
    for plan in [plan, small, gentle] {
        assert!(plan.changes().take(96).all(|change| change.from == Some("h0d0")), "{plan}");
    }
}

#[test]
fn a_plain_growth_has_one_wave() {
    let (mapping, topology, _) = drain_and_growth(&[1]);
    let plan =
        mapping.rebalance(&with_max_load(&topology, 96), &RebalanceOptions::default()).unwrap();
    assert_eq!((plan.moves(), plan.waves().len()), (85, 1));
}

/// The successor is in another rack, so the neighbour of the drained host has to pass replicas on.
#[test]
fn moves_that_make_room_under_a_maximum_load_come_in_an_earlier_wave() {
    let (mapping, topology, options) = drain_and_growth(&[1]);
    let topology = with_max_load(&topology, 103);
    let review =
        Setup::new(topology.clone(), mapping.clone(), options).review(&Wish::rebalance()).unwrap();
    assert_eq!(peak_overload(&mapping, &review.plan, &topology), 0);
    assert!(review.find(Concern::Peak).is_none());
}

/// Each service has 64 bases and the maximum load 64, so all moves lie on rings.
#[test]
fn a_limit_does_not_divide_a_ring_of_full_services() {
    let topology = with_max_load(&Cluster::regular(&[3], 4, 1).topology(), 64);
    let names = topology
        .services()
        .iter()
        .sorted_by_key(|service| service.location())
        .map(Service::address)
        .collect_vec();
    let row = |base: usize| (0..3).map(|replica| names[(3 * base + replica) % 12]).collect_vec();
    let mapping = PrefixMapping::from_rows(
        digits(2),
        digits(2).bases().map(|base| (base, row(base.index()))),
    )
    .unwrap();
    let review = |limit| {
        let setup = Setup::new(
            topology.clone(),
            mapping.clone(),
            RebalanceOptions::default().max_moves(limit),
        );
        setup.review(&Wish::rebalance()).unwrap()
    };
    assert!(review(1).plan.is_empty() && review(1).find(Concern::Limit).is_some());
    for limit in 3..12 {
        let review = review(limit);
        assert!(review.plan.moves() + 3 > limit, "{limit}: {}", review.plan);
        assert_eq!(judge::loads(&review.after, &topology), [64; 12]);
        assert!(review.find(Concern::Peak).unwrap().is_warning, "no order avoids a load of 65");
    }
}

/// The dead host has one neighbour in its rack, and its successor is in another one.
#[test]
fn a_replica_that_is_down_does_not_wait_for_the_band_of_its_receiver() {
    let (mapping, topology, _) = drain_and_growth(&[1]);
    let topology = topology.with_down_named(["h0d0"]).unwrap();
    let setup = Setup::new(topology, mapping, RebalanceOptions::default().max_moves(96));
    let review = setup.review(&Wish::rebalance()).unwrap();
    assert_eq!(review.after.managed_bases("h0d0").count(), 0);

    let note = review.find(Concern::Peak).unwrap();
    assert!(!note.is_warning && note.bases > 104, "{note:?}");
    assert_eq!(note.bases, review.after.managed_bases("h4d0").count() as u64);
    assert!(review.next_step().is_ok());
}

/// The rack of the dead host has no room for all of its replicas, so some bases get a second one in
/// another rack.
#[test]
fn limited_steps_of_a_controller_empty_a_dead_host_under_maximum_loads() {
    let host =
        |n: u8| Service::new(format!("s{n}"), format!("dc.r{}.h{n}.d", n / 3).parse().unwrap());
    for max_load in [96, 110, 127] {
        let topology = with_max_load(&Topology::new((0..9).map(host)).unwrap(), max_load);
        let mut mapping =
            PrefixMapping::bootstrap(&topology, digits(2), &BootstrapOptions::default()).unwrap();
        let topology = topology.with_down_named(["s0"]).unwrap();
        for _ in 0..mapping.managed_bases("s0").count().div_ceil(5) {
            let options = RebalanceOptions::default().max_moves(5);
            let setup = Setup::new(topology.clone(), mapping.clone(), options);
            let review = setup.review(&Wish::rebalance()).unwrap();
            mapping = mapping.apply(review.next_step().unwrap()).unwrap();
            assert!(judge::loads(&mapping, &topology).iter().all(|&load| load <= max_load));
        }
        assert_eq!(mapping.managed_bases("s0").count(), 0, "{max_load}");
    }
}

/// With four replicas on three sites, the loss of one site stops a base. With three or five, none does.
#[test]
fn a_base_that_has_to_pass_a_weaker_state_is_finished_before_many_others_begin() {
    let cluster = Cluster::regular(&[1, 1, 1], 3, 1);
    let (mapping, topology) = (cluster.bootstrap(digits(2), 0), cluster.topology());
    let options = RebalanceOptions::new(Rules::new(5).unwrap());
    let with_four =
        |mapping: PrefixMapping| mapping.iter().filter(|(_, row)| row.len() == 4).count();

    let plan = mapping.rebalance(&topology, &options).unwrap();
    let small = plan.clone().max_per_wave(5, &mapping, &topology);
    let gentle = plan.clone().max_per_live_service(1, &mapping, &topology);
    for plan in [plan, small, gentle] {
        let counts = (1..plan.waves().len())
            .map(|waves| with_four(mapping.apply_waves(&plan, waves).unwrap()));
        assert!((1..=16).contains(&counts.max().unwrap()), "{plan}");
    }
    for (options, moves) in
        [(options.clone().max_moves(101), 100), (options.max_moves_per_base(1), 0)]
    {
        let plan = mapping.rebalance(&topology, &options).unwrap();
        assert_eq!((plan.moves(), with_four(mapping.apply(&plan).unwrap())), (moves, 0));
    }
}

/// `c` is at its maximum, and its bases also name it by its id. These entries leave no room when they go.
#[test]
fn a_second_name_of_a_full_service_makes_no_room_on_it() {
    let topology = topology(
        "a=h0.v0<12 b=s0.r2.h0.v0<12 c#c2=s0.r1.h0.v0<12 d#d2=h0.v0<12 \
         e=r2.h1.v0<12 f=r0.h0.v0<12 g=r0.h0.v0<12 h#h2=h1.v0<12",
    );
    let mapping = mapping(
        1,
        "0: b c f h y c2 | 1: c e g h x c2 | 2: b c d f z c2 | 3: a b e f z | \
         4: b d e f x d2 | 5: c d f h z c2 | 6: a b c h x c2 | 7: a b e h y h2 | \
         8: c e g h x c2 | 9: c e f h y c2 | A: a c g h y c2 | B: b c d h y c2 | \
         C: a b c f y c2 | D: c d g h y c2 | E: b c d g x c2 | F: b d e h z d2",
    );
    let options = RebalanceOptions::new(Rules::new(5).unwrap())
        .tolerance("1/5".parse().unwrap())
        .hold(["d", "h"])
        .hold_bases(digits(1).base(0xA))
        .max_moves_per_base(1);

    let plan = mapping.rebalance(&topology, &options).unwrap();
    plan.verify(&mapping, &topology).unwrap();
    let after = mapping.apply(&plan).unwrap();
    let on_c = after.iter().filter(|(base, _)| after.services_of(*base).any(|name| name == "c"));
    assert!(plan.moves() > 0 && on_c.count() <= 12, "{plan}");
}
