//! A plan fits on the disks. The judge counts the bytes of a simulated cluster.

use std::collections::BTreeMap;

use itertools::{Itertools, iproduct};
use meta0::files::{RulesFile, Setup};
use meta0::input::Bytes;
use meta0::review::{Concern, Review, Wish};
use meta0::{
    BootstrapOptions, MissingLocation, Plan, PrefixMapping, RebalanceOptions, Service, Topology,
    read_services,
};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde_json::json;

use crate::instance::seeds;
use crate::notation::digits;
use crate::{depth, figures};

const GB: u64 = 1_000_000_000;

#[derive(Debug, Clone)]
struct Disk {
    host: String,
    location: String,
    services: Vec<String>,
    size: u64,
    /// The bytes that are no bases.
    other: u64,
    is_up: bool,
}

#[derive(Debug, Clone)]
struct World {
    disks: Vec<Disk>,
    base: u64,
    rules: RulesFile,
    first: PrefixMapping,
}

impl Disk {
    fn new(rack: u64, host: u64, volume: u64, services: u64, size: u64) -> Self {
        let address = |port| format!("10.0.{rack}.{host}:6{volume}{port}");
        Self {
            host: format!("dc.r{rack}.h{rack}{host}"),
            location: format!("dc.r{rack}.h{rack}{host}.d{volume}"),
            services: (0..services).map(address).collect(),
            size,
            other: 0,
            is_up: true,
        }
    }

    fn load(&self, mapping: &PrefixMapping) -> u64 {
        self.services.iter().map(|name| mapping.managed_bases(name).count() as u64).sum()
    }
}

impl World {
    /// Three racks of two hosts, with disks of 1000 GB that are 64% full of 128 bases.
    fn even() -> Self {
        Self::of(
            iproduct!(1..=3, 1..=2)
                .map(|(rack, host)| Disk::new(rack, host, 1, 1, 1000 * GB))
                .collect(),
            5 * GB,
        )
    }

    fn of(disks: Vec<Disk>, base: u64) -> Self {
        let mut rules = RulesFile::default();
        rules.digits = Some(digits(2));
        rules.base_size = Some(Bytes(base));
        let mut world = Self { disks, base, rules, first: PrefixMapping::new(digits(2)) };
        let cluster = world.listed(&world.first);
        world.first =
            PrefixMapping::bootstrap(&cluster, digits(2), &BootstrapOptions::default()).unwrap();
        world
    }

    /// No disk is nearly full at first. Then a host dies, is drained, or joins.
    fn random(rng: &mut StdRng) -> Self {
        let mut disks = Vec::new();
        for rack in 1..=rng.random_range(3..=4) {
            for (host, volume) in
                iproduct!(1..=rng.random_range(2..=3), 1..=rng.random_range(1..=2))
            {
                let services = if rng.random_ratio(1, 8) { 2 } else { 1 };
                disks.push(Disk::new(
                    rack,
                    host,
                    volume,
                    services,
                    [700, 960, 1920][rng.random_range(0..3)] * GB,
                ));
            }
        }
        let mut world = Self::of(disks, 1);
        let largest = world
            .disks
            .iter()
            .map(|disk| disk.size / disk.load(&world.first).max(1))
            .min()
            .unwrap();
        world.base = largest * rng.random_range(20..90) / 100;
        world.rules.base_size = Some(Bytes(world.base));
        for disk in &mut world.disks {
            let left = disk.size * 94 / 100 - disk.load(&world.first) * world.base;
            disk.other = left * rng.random_range(0..=100) / 100;
        }
        let host = world.disks[rng.random_range(0..world.disks.len())].host.clone();
        match rng.random_range(0..3) {
            0 => world.disks.iter_mut().for_each(|disk| disk.is_up = disk.host != host),
            1 => world.rules.drained.push(host),
            _ => world.disks.push(Disk {
                other: rng.random_range(0..900) * GB,
                ..Disk::new(1, 9, 1, 1, 960 * GB)
            }),
        }
        world
    }

    fn used(&self, disk: &Disk, mapping: &PrefixMapping) -> u64 {
        disk.other + disk.load(mapping) * self.base
    }

    /// The list of the conscience while the disks hold the bases of a mapping.
    #[expect(clippy::cast_precision_loss, reason = "the sizes are below 2^53")]
    fn listed(&self, mapping: &PrefixMapping) -> Topology {
        let mut list = Vec::new();
        for disk in &self.disks {
            let free = 100.0 - 100.0 * self.used(disk, mapping) as f64 / disk.size as f64;
            let tags = json!({"tag.loc": disk.location, "tag.up": disk.is_up, "stat.space": free.max(0.0)});
            let size = format!("{} GB", disk.size / GB);
            list.extend(
                disk.services
                    .iter()
                    .map(|name| json!({"addr": name, "score": 80, "size": size, "tags": tags})),
            );
        }
        Topology::new(read_services(json!(list).to_string(), MissingLocation::Refuse).unwrap())
            .unwrap()
    }

    fn setup(&self, mapping: &PrefixMapping) -> Setup {
        self.rules.setup(&self.listed(mapping), mapping.clone()).unwrap()
    }

    fn review(&self) -> Review {
        self.setup(&self.first).review(&Wish::rebalance()).unwrap()
    }

    /// The per cent of the fullest disk that is up, rounded up.
    fn fullest(&self, mapping: &PrefixMapping) -> u32 {
        let up = self.disks.iter().filter(|disk| disk.is_up);
        up.map(|disk| (100 * self.used(disk, mapping)).div_ceil(disk.size))
            .max()
            .unwrap()
            .try_into()
            .unwrap()
    }

    /// The same before a plan for the first mapping, and after each of its waves.
    fn course(&self, plan: &Plan) -> Vec<u32> {
        (0..=plan.waves().len())
            .map(|waves| self.fullest(&self.first.apply_waves(plan, waves).unwrap()))
            .collect()
    }

    fn with_rules(mut self, rules: serde_json::Value) -> Self {
        self.rules.merge(&serde_json::from_value(rules).unwrap());
        self
    }
}

fn worlds(cases: u32) -> impl Iterator<Item = (u64, World)> {
    seeds(depth::cases(cases)).map(|seed| (seed, World::random(&mut StdRng::seed_from_u64(seed))))
}

fn quick_rebalance() -> Wish {
    Wish::rebalance().without_advice()
}

#[test]
fn no_disk_grows_past_95_percent_and_each_figure_is_that_of_a_recount() {
    let (mut limited, mut rings) = (0, 0);
    for (seed, world) in worlds(2_000) {
        let Ok(review) = world.setup(&world.first).review(&quick_rebalance()) else {
            assert!(world.disks.iter().all(|disk| disk.is_up), "seed {seed}: a repair is refused");
            continue;
        };
        let Review { plan, topology, .. } = &review;
        let course = world.course(plan);
        let worst = *course.iter().max().unwrap();
        assert!(worst <= 95, "seed {seed}: {course:?}");
        limited += usize::from(worst == 95);
        // Full disks that swap bases within one wave may get the new ones first.
        rings += usize::from(review.find(Concern::Overfill).is_some());

        let disks = plan.disk_use(&world.first, topology).unwrap();
        let figures = [disks.before, disks.worst, disks.after].map(|fill| fill.percent);
        assert_eq!(figures, [course[0], worst, course[course.len() - 1]], "seed {seed}");
        let highest =
            review.safety.check_after.loads().iter().filter_map(|load| load.percent_full).max();
        assert_eq!(highest, Some(figures[2]), "seed {seed}");

        let host_of = |name: &str| {
            &world
                .disks
                .iter()
                .find(|disk| disk.services.iter().any(|own| own == name))
                .unwrap()
                .host
        };
        let copies = plan.changes().filter_map(|change| change.to).counts_by(host_of);
        let recount = copies
            .values()
            .max()
            .map(|&most| [plan.moves(), most].map(|count| count as u64 * world.base));
        let transfer = plan.transfer(plan.base_size().unwrap(), Some(topology));
        assert_eq!(
            transfer.map(|transfer| [transfer.bytes.0, transfer.host_bytes.0]),
            recount,
            "seed {seed}"
        );

        let stored = Plan::from_json(plan.to_json()).unwrap();
        assert_eq!(stored, *plan, "seed {seed}");
        assert!(stored.verify(&world.first, &world.listed(&world.first)).is_ok(), "seed {seed}");
    }
    figures::coverage("limited", limited);
    figures::quality("plans that can pass 95% within a wave", rings);
}

#[test]
fn a_series_with_fresh_statistics_ends_like_its_complete_plan() {
    let mut nights = 0;
    for (seed, world) in worlds(1_000) {
        let Ok(complete) = world.setup(&world.first).review(&quick_rebalance()) else { continue };
        let (mut mapping, mut moves) = (world.first.clone(), 0);
        while moves <= complete.plan.moves() {
            let mut setup = world.setup(&mapping);
            setup.options = setup.options.max_moves(complete.plan.moves() / 3 + 1);
            // A drain that doesn't fit is refused once no replica is missing.
            let Ok(night) = setup.review(&quick_rebalance()) else { break };
            if night.plan.is_empty() {
                break;
            }
            moves += night.plan.moves();
            mapping = night.after;
            nights += 1;
            assert!(world.fullest(&mapping) <= 95, "seed {seed}");
        }
        assert_eq!(moves, complete.plan.moves(), "seed {seed}");
        let in_one_rack = |mapping: &PrefixMapping| {
            let pairs = mapping
                .iter()
                .flat_map(|(_, row)| row.map(|name| name[..6].to_owned()).duplicates());
            pairs.count()
        };
        assert_eq!(in_one_rack(&mapping), in_one_rack(&complete.after), "seed {seed}");
    }
    figures::coverage("nights", nights);
}

#[test]
fn without_the_size_of_a_base_the_plan_is_unlimited_and_warns_of_each_overflow() {
    let (mut overflows, mut quiet) = (0, 0);
    for (seed, mut world) in worlds(2_000) {
        world.rules.base_size = None;
        let review = world.setup(&world.first).review(&quick_rebalance()).unwrap();
        let options = RebalanceOptions::default().drain(&world.rules.drained);
        let mut roomy = world.clone();
        roomy.base = 0;
        roomy.disks.iter_mut().for_each(|disk| disk.other = 0);
        assert_eq!(
            review.plan,
            world.first.rebalance(&roomy.listed(&world.first), &options).unwrap(),
            "seed {seed}"
        );

        let overflows_now = world.course(&review.plan).into_iter().any(|percent| percent > 95);
        let has_warning = review.find(Concern::Overfill).is_some();
        assert!(has_warning || !overflows_now, "seed {seed}");
        overflows += usize::from(overflows_now);
        quiet += usize::from(!has_warning);
    }
    figures::coverage("overflows", overflows);
    figures::coverage("quiet", quiet);
}

#[test]
fn the_bound_delays_no_repair() {
    let mut world = World::even();
    world.rules.base_size = None;
    world.disks[0].is_up = false;
    let review = world.review();
    assert_eq!(review.find(Concern::Overfill).unwrap().names, ["10.0.1.2:610"]);
    assert_eq!(review.next_step().unwrap().moves(), 128);
}

#[test]
fn only_a_maximum_for_the_service_or_its_host_replaces_the_limit_of_its_disk() {
    let outcome = |max_load| {
        let world = World::even().with_rules(json!({"drained": ["h11"], "max_load": max_load}));
        let review = world.review();
        (world.disks[1].load(&review.after), review.find(Concern::Overfill).is_some())
    };
    for wide in [json!(null), json!(256), json!({"r1": 256})] {
        assert_eq!(outcome(wide), (190, false));
    }
    assert_eq!(outcome(json!({"r1": 150})), (150, false));
    for own in [json!({"h12": 256}), json!({"10.0.1.2:610": 256})] {
        assert_eq!(outcome(own), (256, true));
    }
}

#[test]
fn no_advice_makes_a_disk_overflow() {
    let review =
        World::even().with_rules(json!({"drained": ["h11"], "max_load": {"h12": 150}})).review();
    assert!(review.find(Concern::QuorumLoss).is_some());
    assert!(review.advice.is_empty(), "{review:?}");
}

#[test]
fn a_nearly_full_disk_is_relieved_unless_other_data_alone_fills_it() {
    let load = |base: u64, other: u64| {
        let mut world = World::of(World::even().disks, base);
        world.disks[0].other = other;
        let review = world.review();
        assert_eq!(review.find(Concern::NearlyFull).unwrap().names, ["10.0.1.1:610"]);
        world.disks[0].load(&review.after)
    };
    assert_eq!(load(5 * GB, 330 * GB), 124);
    assert_eq!(load(GB / 100, 970 * GB), 128);
}

#[test]
fn the_advice_for_a_nearly_full_disk_relieves_it() {
    let mut world = World::even();
    world.rules.base_size = None;
    world.disks[0].other = 330 * GB;
    let review = world.review();
    assert!(review.approved_plan().unwrap().is_empty());
    let advice = review.advice_against(review.find(Concern::NearlyFull).unwrap()).unwrap();
    assert_eq!(world.fullest(&advice.review.after), 90);
}

#[test]
fn an_empty_disk_without_space_for_one_base_gets_none() {
    let mut world = World::even();
    world.disks.push(Disk { other: 947 * GB, ..Disk::new(1, 9, 1, 1, 1000 * GB) });
    let review = world.review();
    assert!(review.approved_plan().unwrap().is_empty());
    assert!(review.plan.verify(&world.first, &world.listed(&world.first)).is_ok());
}

#[test]
fn a_drain_that_does_not_fit_blames_the_disks_and_advises_no_overflow() {
    let world = World::even().with_rules(json!({"drained": ["h11", "h21"], "max_load": 250}));
    let refusal = world.setup(&world.first).review(&Wish::rebalance()).unwrap_err();
    assert!(refusal.to_string().contains("free space"), "{refusal}");
    assert!(refusal.advice.is_empty());
    assert!(refusal.cluster_changes[0].review.find(Concern::Overfill).is_none());
}

#[test]
fn a_limited_plan_relieves_nearly_full_disks_first() {
    let mut world = World::even();
    world.rules.base_size = None;
    world.disks[5].other = 330 * GB;
    world.disks.extend((1..=3).map(|rack| Disk::new(rack, 9, 1, 1, 1000 * GB)));
    let mut setup = world.setup(&world.first);
    setup.options = setup.options.max_moves(32);
    assert_eq!(world.disks[5].load(&setup.review(&quick_rebalance()).unwrap().after), 128 - 32);
}

#[test]
fn a_monitor_needs_the_size_of_a_base_only_if_a_disk_could_limit_a_share() {
    let mut world = World::even();
    assert!(!world.setup(&world.first).needs_base_size());
    world.disks[0].is_up = false;
    assert!(world.setup(&world.first).needs_base_size());
}

#[test]
fn a_stored_plan_warns_of_new_maximums_and_of_disks_that_have_filled_up() {
    let mut world = World::even();
    world.disks.push(Disk::new(1, 9, 1, 1, 1000 * GB));
    let plan = world.review().plan;
    let concerns = |world: &World| {
        let warnings = plan.load_warnings(&world.first, &world.setup(&world.first).topology);
        warnings.into_iter().map(|warning| (warning.concern, warning.names.concat())).collect_vec()
    };
    let new = || "10.0.1.9:610".to_owned();
    assert_eq!(concerns(&world), []);
    assert_eq!(
        concerns(&world.clone().with_rules(json!({"max_load": {"h19": 9}}))),
        [(Concern::Peak, new())]
    );
    for other in [900, 970] {
        world.disks[6].other = other * GB;
        assert_eq!(concerns(&world), [(Concern::Overfill, new())]);
    }
}

#[test]
fn a_stored_topology_keeps_the_limits_of_its_disks() {
    let world = World::random(&mut StdRng::seed_from_u64(1));
    let topology = world.setup(&world.first).topology;
    assert_eq!(serde_json::from_value::<Topology>(json!(topology)).unwrap(), topology);
}

#[test]
fn no_size_makes_a_plan_panic() {
    let mapping = World::even().first;
    for (disk, base) in iproduct!(["0.000001 MB", "18000000000 PB", "3"], [0, 1, u64::MAX]) {
        let service = |name: &str| {
            let location = format!("{}.d", name.replace(['.', ':'], "-")).parse().unwrap();
            Service::new(name, location).with_size(disk.parse().unwrap()).with_free_space(50)
        };
        let cluster = Topology::new(mapping.names().map(service))
            .unwrap()
            .with_base_size(Bytes(base), &mapping);
        let setup = Setup::new(
            cluster,
            mapping.clone(),
            RebalanceOptions::default().drain(["10.0.1.1:610"]),
        );
        let fits = setup.review(&Wish::rebalance()).is_ok();
        assert!(fits || base > 0, "{disk}");
    }
}

#[test]
fn an_amount_of_data_needs_its_unit_and_is_stored_exactly() {
    let texts = ["9GB", " 1.5 gib ", "48K", "52428801 B", "0 MB", "999.7MB"];
    let read: BTreeMap<_, Bytes> =
        texts.into_iter().map(|text| (text, text.parse().unwrap())).collect();
    assert_eq!(
        texts.map(|text| read[text].to_string()),
        ["9 GB", "1.61 GB", "48 kB", "52.4 MB", "0 B", "1 GB"]
    );
    for bytes in read.into_values() {
        assert_eq!(serde_json::from_value::<Bytes>(json!(bytes)).unwrap(), bytes);
    }
    for text in ["50", "", "MB", "-1MB", "1 parsec", "99999 PB", "5é"] {
        assert!(text.parse::<Bytes>().is_err(), "{text}");
    }
}
