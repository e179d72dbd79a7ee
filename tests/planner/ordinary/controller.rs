//! A controller that takes each next step gets through ordinary events without a person.

use std::assert_matches;
use std::num::NonZeroU16;
use std::ops::Range;

use itertools::Itertools;
use meta0::files::{RulesFile, Setup};
use meta0::review::{Advice, Concern, Objection, Relevance, Review, Wish};
use meta0::{BootstrapOptions, PrefixMapping, RebalanceOptions, Rules, Service, Topology};
use rand::rngs::StdRng;
use rand::seq::{IndexedRandom, index};
use rand::{RngExt, SeedableRng};
use serde_json::json;

use super::cases;
use super::guide::Controller;
use crate::domains::put_locked;
use crate::figures;
use crate::instance::Cluster;
use crate::notation::{self, digits, topology};

fn rebalance(setup: &Setup) -> Review {
    setup.review(&Wish::rebalance()).unwrap()
}

/// Carries out the next step, which has to move replicas. The night after it has nothing to do.
fn advance(setup: &mut Setup, case: &str) {
    let review = setup.review(&Wish::rebalance()).unwrap();
    let plan = review.next_step().unwrap_or_else(|objection| panic!("{objection}: {case}"));
    assert!(plan.moves() > 0, "{case}");
    assert_eq!(plan.warnings(&setup.mapping, &setup.topology).unwrap(), [], "{case}");
    setup.mapping = setup.mapping.apply(plan).unwrap();

    let review = setup.review(&Wish::rebalance()).unwrap();
    let plan = review.next_step().unwrap_or_else(|objection| panic!("{objection}: {case}"));
    assert!(plan.is_empty(), "{case}");
}

/// The racks by site of some clusters.
const SHAPES: [&[usize]; 11] =
    [&[1], &[2], &[3], &[4], &[5], &[1, 1], &[2, 1], &[2, 2], &[4, 2], &[1, 1, 1], &[2, 2, 2]];

#[test]
fn a_controller_gets_through_a_growth_and_a_dead_host() {
    for ((seed, mut rng), &racks) in cases(1_400).zip(SHAPES.iter().cycle()) {
        // A rack has to hold its replicas on different hosts, without the closed and the dead one.
        let least_hosts = match racks {
            [1] => 4,
            [2] | [1, 1] => 3,
            _ => 2,
        };
        let hosts_per_rack = rng.random_range(least_hosts..=least_hosts + 2);
        let mut cluster = Cluster::regular(racks, hosts_per_rack, rng.random_range(1..=3));
        // In half of the clusters with two sites, one is a backup.
        let has_backup = racks.len() == 2 && rng.random();
        let file: RulesFile = serde_json::from_value(if has_backup {
            json!({"at_most": {"s1": 1}})
        } else {
            json!({})
        })
        .unwrap();
        let rules = file.rules().unwrap();
        let first = BootstrapOptions::new(rules).seed(seed);
        let capped =
            |cluster: &Cluster| crate::notation::weighed(&file, &cluster.topology()).unwrap();
        let mapping = PrefixMapping::bootstrap(&capped(&cluster), digits(2), &first).unwrap();
        let old_hosts = index::sample(&mut rng, racks.iter().sum::<usize>() * hosts_per_rack, 2);
        let closed = cluster.host(old_hosts.index(0));
        let dead = cluster.host(old_hosts.index(1));
        cluster.grow_evenly();

        let free = RebalanceOptions::new(rules);
        for (state, topology, options) in [
            ("free", capped(&cluster), free.clone()),
            ("locked", put_locked(capped(&cluster), &closed), free.clone()),
            ("held", capped(&cluster), free.hold(&closed)),
        ] {
            let case = format!("seed {seed}, {racks:?}, {closed:?} {state}");
            let mut setup = Setup::new(topology, mapping.clone(), options);
            advance(&mut setup, &case);

            setup.topology = setup.topology.with_down_named(&dead).unwrap();
            advance(&mut setup, &format!("{case}, {dead:?} dead"));
            let left = dead.iter().flat_map(|service| setup.mapping.managed_bases(service));
            assert_eq!(left.count(), 0, "{case}");
        }
    }
}

#[test]
fn a_shift_between_two_racks_is_a_note() {
    let mut cluster = Cluster::regular(&[2], 2, 1);
    cluster.add_host(1);
    let mapping = cluster.bootstrap(digits(2), 0);
    (0..3).for_each(|_| cluster.add_host(0));
    let review = rebalance(&Setup::new(cluster.topology(), mapping, RebalanceOptions::default()));
    let loss = review.find(Concern::LargerLoss).unwrap();
    assert_eq!((loss.bases, review.safety.grown[0].before), (224, 51));
    assert!(review.approved_plan().is_ok() && loss.relevance == Relevance::Normal);
}

#[test]
fn a_backup_site_that_becomes_vital_is_a_note_with_its_cap() {
    let mut cluster = Cluster::regular(&[1, 1], 3, 1);
    (0..3).for_each(|_| cluster.add_host(0));
    let mapping = cluster.bootstrap(digits(2), 0);
    cluster.add_host(1);
    let review = rebalance(&Setup::new(cluster.topology(), mapping, RebalanceOptions::default()));
    assert!(review.approved_plan().is_ok());
    let advice = review.advice_against(review.find(Concern::QuorumLoss).unwrap()).unwrap();
    assert_eq!(json!(advice.proposal.settings), json!([{"at_most": [{}, {"s1": 1}]}]));
}

#[test]
fn a_worst_loss_that_stops_more_than_twice_as_many_bases_needs_a_person() {
    let racks = "a=r1.h1.v b=r1.h2.v c=r1.h3.v d=r2.h4.v e=r2.h5.v f=r3.h6.v";
    let limited = |max_load: u8| topology(&format!("{racks}<{max_load}"));
    let mapping =
        PrefixMapping::bootstrap(&limited(14), digits(1), &BootstrapOptions::default()).unwrap();
    let review = |max_load| {
        rebalance(&Setup::new(limited(max_load), mapping.clone(), RebalanceOptions::default()))
    };
    assert_eq!(review(12).find(Concern::LargerLoss).unwrap().bases, 4);
    assert_eq!(review(12).objection(), None);
    let review = review(11);
    let loss = review.find(Concern::LargerLoss).unwrap();
    assert_eq!(review.next_step(), Err(Objection::Drawback(Box::new(loss.clone()))));
}

#[test]
fn a_loss_that_follows_the_loads_is_a_note_of_the_short_report() {
    for (hosts_per_rack, is_dead) in [3, 4, 10].into_iter().cartesian_product([false, true]) {
        let cluster = Cluster::regular(&[2], hosts_per_rack, 1);
        let mapping = cluster.bootstrap(digits(2), 0);
        let mut setup = Setup::new(cluster.topology(), mapping, RebalanceOptions::default());
        if is_dead {
            setup.topology = setup.topology.with_down_named(cluster.host(0)).unwrap();
        } else {
            setup.options = setup.options.drain(cluster.host(0));
        }
        let review = setup.review(&Wish::rebalance()).unwrap();
        assert!(review.approved_plan().is_ok(), "{review:?}");
        let loss = review.find(Concern::LargerLoss).unwrap();
        assert!(loss.bases > 128 && loss.relevance == Relevance::Normal, "{review:?}");
    }
}

#[test]
fn a_host_that_is_down_and_held_is_a_quiet_step_unless_bases_have_stopped() {
    let cluster = Cluster::regular(&[1], 5, 1);
    let rebooting = |hosts: Vec<String>| {
        let topology = cluster.topology().with_down_named(&hosts).unwrap();
        let options = RebalanceOptions::default().hold(hosts);
        rebalance(&Setup::new(topology, cluster.bootstrap(digits(1), 0), options))
    };
    let review = rebooting(cluster.host(0));
    assert!(review.next_step().unwrap().is_empty() && review.objection().is_none());
    let review = rebooting([cluster.host(0), cluster.host(1)].concat());
    assert!(review.next_step().is_err() && review.objection().is_some());
}

/// Three racks of three hosts. The third is drained, which needs a person, and `dead` services are down.
fn blocked(dead: &[&str]) -> Setup {
    let cluster = Cluster::regular(&[3], 3, 1);
    let topology = cluster.topology().with_down_named(dead).unwrap();
    Setup::new(
        topology,
        cluster.bootstrap(digits(2), 0),
        RebalanceOptions::default().drain(["s0.r2"]),
    )
}

#[test]
fn a_blocked_rebalance_leaves_the_repair_and_shows_its_objection() {
    let setup = blocked(&["h0d0"]);
    let review = rebalance(&setup);
    let step = review.next_step().unwrap();
    assert!(step.changes().all(|change| change.from == Some("h0d0")));
    assert_eq!(step.moves(), setup.mapping.managed_bases("h0d0").count());
    assert_matches!(review.objection(), Some(Objection::Drawback(loss)) if loss.concern == Concern::QuorumLoss);
    assert!(rebalance(&blocked(&[])).next_step().is_err());
}

#[test]
fn a_repair_keeps_the_limit_on_moves() {
    let mut setup = blocked(&["h0d0"]);
    setup.options = setup.options.max_moves(10);
    setup.topology = notation::with_services(
        &setup.topology,
        setup
            .topology
            .services()
            .iter()
            .cloned()
            .chain([Service::new("odd", "s0.R1.h.v".parse().unwrap())]),
    );
    let review = rebalance(&setup);
    assert!(review.objection().is_some());
    assert_eq!(review.next_step().unwrap().moves(), 10);
}

#[test]
fn few_things_stop_a_repair() {
    let is_stopped = |setup: &Setup| rebalance(setup).next_step().is_err();
    let dead_host = || blocked(&["h0d0"]);
    assert!(!is_stopped(&dead_host()));
    assert!(is_stopped(&blocked(&["s0.r0"])), "a whole rack");
    assert!(!is_stopped(&blocked(&["h0d0", "h3d0"])), "some bases have no quorum");
    assert!(!is_stopped(&dead_host().with_mark("a killed run", false)));
    assert!(is_stopped(&dead_host().with_mark("another run", true)));

    let mut planned = dead_host();
    planned.topology = planned.topology.imagine(["s0.r0.new.v".parse().unwrap()]).unwrap();
    assert!(is_stopped(&planned), "a cluster that doesn't exist");
    let mut truncated = dead_host();
    truncated.topology = truncated.topology.without_named(["h3d0"]).unwrap();
    assert!(is_stopped(&truncated), "a mistake");
}

#[test]
fn the_last_host_of_a_rack_is_repaired_after_the_others() {
    let mut setup = blocked(&[]);
    for host in ["h0d0", "h3d0", "h6d0"] {
        setup.topology = setup.topology.with_down_named([host]).unwrap();
        setup.mapping = setup.mapping.apply(rebalance(&setup).next_step().unwrap()).unwrap();
        assert_eq!(setup.mapping.managed_bases(host).count(), 0);
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Event {
    Growth,
    PutLock,
    Drain,
    Death,
    Reboot,
}

/// A cluster without rules, and the controller of the guide.
struct Life {
    services: Vec<Service>,
    controller: Controller,
    replicas: usize,
    disks: usize,
}

impl Life {
    fn draw(rng: &mut StdRng) -> Self {
        let mapping = PrefixMapping::new(digits(if rng.random_ratio(1, 8) { 2 } else { 1 }));
        let disks = rng.random_range(1..=2);
        let replicas = *[3, 3, 4, 5].choose(rng).unwrap();
        let mut life =
            Self { services: Vec::new(), controller: Controller::new(mapping), replicas, disks };
        for (site, &racks) in SHAPES.choose(rng).unwrap().iter().enumerate() {
            for rack in 0..racks {
                for _ in 0..rng.random_range(1..=4) {
                    life.add_host(&format!("s{site}.r{rack}"), rng);
                }
            }
        }
        while life.open_hosts().len() < replicas + 2 {
            life.add_host("s0.r0", rng);
        }
        let options = BootstrapOptions::new(Rules::new(replicas.try_into().unwrap()).unwrap());
        let digits = life.controller.mapping.digits();
        life.controller.mapping =
            PrefixMapping::bootstrap(&life.topology(), digits, &options).unwrap();
        life.controller.max_moves = usize::MAX;
        life.controller.grace = 1;
        life
    }

    fn add_host(&mut self, rack: &str, rng: &mut StdRng) {
        let host = self.services.len() / self.disks;
        let weight = NonZeroU16::new(rng.random_range(1..=2)).unwrap();
        for disk in 0..self.disks {
            let location = format!("{rack}.h{host}.d{disk}").parse().unwrap();
            self.services
                .push(Service::new(format!("h{host}d{disk}"), location).with_weight(weight));
        }
    }

    fn topology(&self) -> Topology {
        Topology::new(self.services.clone()).unwrap()
    }

    /// The services of each host that can get replicas.
    fn open_hosts(&self) -> Vec<Range<usize>> {
        let is_open = |service: &Service| {
            service.is_up()
                && !service.is_put_locked()
                && !self.controller.rules.drained.iter().any(|name| name == service.address())
        };
        let firsts = (0..self.services.len()).step_by(self.disks);
        firsts
            .filter(|&first| is_open(&self.services[first]))
            .map(|first| first..first + self.disks)
            .collect()
    }

    /// Lets an event happen, and returns the services of its host.
    fn undergo(&mut self, event: Event, rng: &mut StdRng) -> Range<usize> {
        let host = self.open_hosts().choose(rng).unwrap().clone();
        let names = self.services[host.clone()]
            .iter()
            .map(|service| service.address().to_owned())
            .collect_vec();
        match event {
            Event::Growth => {
                let known =
                    self.services.choose(rng).unwrap().location().tokens().take(2).join(".");
                let any = format!("s{}.r{}", rng.random_range(0..3), rng.random_range(0..3));
                self.add_host(if rng.random_bool(0.8) { &known } else { &any }, rng);
            }
            Event::Drain => self.controller.rules.drained.extend(names),
            Event::PutLock => self.edit(host.clone(), |service| service.with_put_locked(true)),
            Event::Death | Event::Reboot => {
                self.edit(host.clone(), |service| service.with_up(false));
            }
        }
        host
    }

    fn edit(&mut self, host: Range<usize>, edit: impl Fn(Service) -> Service) {
        for service in &mut self.services[host] {
            *service = edit(service.clone());
        }
    }

    fn replicas_down(&self) -> usize {
        let down = self.services.iter().filter(|service| !service.is_up());
        down.map(|service| self.controller.mapping.managed_bases(service.address()).count()).sum()
    }

    /// Takes a step, and returns its moves.
    fn step(&mut self) -> usize {
        let moves = self.controller.step(&self.topology()).unwrap();
        assert!(self.controller.mapping.iter().all(|(_, row)| row.len() == self.replicas));
        moves
    }

    fn objection(&self) -> Option<Objection> {
        self.controller.question.as_ref()?.objection()
    }

    /// Says yes to the cost of new default caps, if that is the question. Returns whether advice has this answer:
    /// with put locks, it can lack it.
    fn accept_room(&mut self) -> Option<bool> {
        let is_room = |objection| matches!(objection, Objection::Drawback(warning) if warning.concern == Concern::Room);
        let review =
            self.controller.question.clone().filter(|_| self.objection().is_some_and(is_room))?;
        let is_yes = |advice: &&Advice| {
            advice.concern == Concern::Room && advice.review.plan.moves() == review.plan.moves()
        };
        let Some(yes) = review.advice.iter().find(is_yes) else {
            return Some(false);
        };
        assert!(self.controller.follow(yes));
        self.step();
        assert!(!self.objection().is_some_and(is_room));
        Some(true)
    }
}

/// What a controller has met.
#[derive(Default)]
struct Tally {
    repairs: u32,
    refused_growths: u32,
    less_safe_growths: u32,
    quiet_reboots: u32,
    accepted: u32,
    unanswerable: u32,
}

/// Takes a controller through 12 random events. No replica is down after its time of grace.
fn live(seed: u64, rng: &mut StdRng, tally: &mut Tally) {
    use Event::{Death, Drain, Growth, PutLock, Reboot};
    let mut life = Life::draw(rng);
    let mut was_blocked = false;
    for night in 0..12 {
        let fits = life.controller.mapping.coarser_digits();
        assert!(fits.is_none_or(|fits| fits.get() == 0), "seed {seed}, night {night}");
        let can_close = life.open_hosts().len() > life.replicas;
        let all = [Growth, Growth, PutLock, Drain, Death, Death, Reboot];
        let event = *if can_close { &all[..] } else { &[Growth] }.choose(rng).unwrap();
        let host = life.undergo(event, rng);
        let case = |life: &Life| {
            format!("seed {seed}, night {night}, {event:?}: {:?}", life.controller.question)
        };

        if matches!(event, Death | Reboot) {
            let down = life.replicas_down();
            life.step();
            assert_eq!(life.replicas_down(), down, "{}", case(&life));
            // An empty host is no outage, so problems that the last plan has left are a question now.
            assert!(was_blocked || down == 0 || life.objection().is_none(), "{}", case(&life));
            tally.quiet_reboots += u32::from(!was_blocked && down > 0);
        }
        if event == Reboot {
            life.edit(host, |service| service.with_up(true));
        }
        life.step();
        assert_eq!(life.replicas_down(), 0, "{}", case(&life));

        let objection = life.objection();
        let has_moves =
            life.controller.question.as_ref().is_some_and(|review| !review.plan.is_empty());
        if matches!(event, Growth | PutLock) && has_moves && !was_blocked {
            let Some(Objection::Drawback(warning)) = &objection else { panic!("{}", case(&life)) };
            // With more than three replicas, a small new site can get two of them on one host.
            let is_less_safe = life.replicas > 3 && warning.concern.is_grave();
            assert!(warning.concern == Concern::Room || is_less_safe, "{}", case(&life));
            tally.refused_growths += u32::from(!is_less_safe);
            tally.less_safe_growths += u32::from(is_less_safe);
        }
        was_blocked = objection.is_some();
        tally.repairs += u32::from(was_blocked && event == Death);
    }
    // A cap that is stated also limits repairs, so the person answers at the end.
    let answer = life.accept_room();
    tally.accepted += u32::from(answer == Some(true));
    tally.unanswerable += u32::from(answer == Some(false));
}

#[test]
fn no_base_is_short_after_the_step_that_follows_a_dead_host() {
    let mut tally = Tally::default();
    for (seed, mut rng) in cases(2_400) {
        live(seed, &mut rng, &mut tally);
    }
    figures::coverage("repairs despite an objection", tally.repairs);
    figures::coverage("reboots without a question", tally.quiet_reboots);
    figures::coverage("answers that last", tally.accepted);
    figures::quality("questions about the room without a yes", tally.unanswerable);
    figures::quality("growths refused as less safe", tally.less_safe_growths);
    figures::quality("growths refused for the room", tally.refused_growths);
}

/// Under the bare caps, a base whose other replicas fill the only open rack has no room.
#[test]
fn put_locks_leave_no_replica_down() {
    live(420, &mut StdRng::seed_from_u64(420), &mut Tally::default());
}

/// This cluster shrinks to three services, so all bases are alike. The flow of the next growth then
/// happens to change whole groups of 16.
#[test]
fn a_growth_of_three_services_does_not_look_like_fewer_digits() {
    live(121, &mut StdRng::seed_from_u64(121), &mut Tally::default());
}

/// A growth gives every second base of its order to one service, and a dead host then leaves no other difference.
#[test]
fn a_growth_of_six_services_does_not_look_like_fewer_digits() {
    let seed = 87_059_455_241_357_364;
    live(seed, &mut StdRng::seed_from_u64(seed), &mut Tally::default());
}

/// A counterexample: the default caps of a small new site make this growth less safe, so it needs a person.
#[test]
fn a_growth_with_more_than_three_replicas_can_need_a_person() {
    let mut tally = Tally::default();
    live(34, &mut StdRng::seed_from_u64(34), &mut tally);
    assert!(tally.less_safe_growths > 0);
}
