//! A controller repairs each base by itself: those that need a person delay no others.

use std::assert_matches;
use std::num::NonZeroU32;

use itertools::Itertools;
use meta0::files::Setup;
use meta0::review::{Concern, Mistake, Objection, Relevance, Review, Setting, Wish};
use meta0::{Base, PrefixMapping, RebalanceOptions, Service, Topology};
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::{IndexedRandom, IteratorRandom};

use super::cases;
use super::guide::Controller;
use crate::instance::Cluster;
use crate::notation::{digits, with_services};
use crate::{domains, figures};

fn rebalance(topology: &Topology, mapping: &PrefixMapping, options: RebalanceOptions) -> Review {
    Setup::new(topology.clone(), mapping.clone(), options).review(&Wish::rebalance()).unwrap()
}

/// Hosts with one service each, of which at most one in a rack of three dies.
struct Life {
    topology: Topology,
    mapping: PrefixMapping,
    max_moves: usize,
}

impl Life {
    fn draw(rng: &mut StdRng) -> Self {
        let cluster = Cluster::regular(&[rng.random_range(3..=5)], rng.random_range(3..=4), 1);
        let mapping =
            cluster.bootstrap(digits(if rng.random_ratio(1, 8) { 2 } else { 1 }), rng.random());
        let topology = cluster.topology();
        let share = 3 * mapping.num_bases() / topology.services().len() + 1;
        let max_load = rng.random_bool(0.6).then(|| share + rng.random_range(0..=share / 3));
        let max_load = max_load.and_then(|load| NonZeroU32::new(load.try_into().unwrap()));
        let limited =
            topology.services().iter().map(|service| service.clone().with_max_load(max_load));
        let max_moves = rng.random_range(1..=share);
        Self { topology: with_services(&topology, limited), mapping, max_moves }
    }

    /// Lets a host die, unless it is the last one of its rack.
    fn kill(&mut self, rng: &mut StdRng) {
        let up = self.topology.services().iter().filter(|service| service.is_up()).collect_vec();
        let victim = up.choose(rng).unwrap();
        if domains::count_near(&up, victim, meta0::Level::Rack) > 1 {
            self.topology = self.topology.with_down_named([victim.address()]).unwrap();
        }
    }

    /// A run is killed after a base has got its new service, and before it has lost the old one.
    fn crash(&mut self, rng: &mut StdRng) {
        let base = self.mapping.digits().bases().choose(rng).unwrap();
        let row = self.mapping.services_of(base).map(str::to_owned).collect_vec();
        if row.len() == 3
            && let Some(new) = self.with_room(base).choose(rng)
        {
            self.mapping
                .assign_services(base, row.into_iter().chain([new.address().to_owned()]))
                .unwrap();
        }
    }

    /// The services that can take a replica of a base.
    fn with_room(&self, base: Base) -> Vec<Service> {
        let has_room = |service: &&Service| {
            let load = self.mapping.managed_bases(service.address()).count();
            service.is_up()
                && service.max_load().is_none_or(|max_load| load < max_load.get() as usize)
                && !self.mapping.services_of(base).contains(service.address())
        };
        self.topology.services().iter().filter(has_room).cloned().collect()
    }

    /// The bases with two of three replicas up.
    fn short_bases(&self) -> Vec<Base> {
        let is_up = |name: &&str| domains::find(&self.topology, name).unwrap().is_up();
        let short = self
            .mapping
            .iter()
            .filter(|(_, row)| row.len() == 3 && row.clone().filter(is_up).count() == 2);
        short.map(|(base, _)| base).collect()
    }
}

#[test]
fn no_base_with_a_quorum_and_room_is_short_after_a_step_that_has_moves_left() {
    let (mut with_objection, mut without_room) = (0, 0);
    for (seed, mut rng) in cases(1_500) {
        let mut life = Life::draw(&mut rng);
        for night in 0..10 {
            match rng.random_range(0..8) {
                0 => life.kill(&mut rng),
                1 => (0..2).for_each(|_| life.kill(&mut rng)),
                2 => life.crash(&mut rng),
                _ => {}
            }
            let mut controller = Controller::new(life.mapping.clone());
            (controller.max_moves, controller.grace) = (life.max_moves, 0);
            let moves = controller.step(&life.topology).unwrap();
            let case = format!("seed {seed}, night {night}: {:?}", controller.question);

            let stopped = life.mapping.bases_without_quorum(&life.topology);
            let needs_person =
                |base| stopped.contains(&base) || life.mapping.services_of(base).len() > 3;
            let step = life.mapping.diff(&controller.mapping, None).unwrap();
            assert!(!step.changed_bases().any(needs_person), "{case}");
            life.mapping = controller.mapping;
            assert!(moves <= life.max_moves, "{case}");
            if moves < life.max_moves {
                let short = life.short_bases();
                assert!(short.iter().all(|&base| life.with_room(base).is_empty()), "{case}");
                assert!(short.is_empty() || controller.question.is_some(), "{case}");
                without_room += short.len();
            }
            with_objection += usize::from(moves > 0 && controller.question.is_some());
        }
    }
    figures::coverage("steps despite an objection", with_objection);
    figures::coverage("bases without room", without_room);
}

/// Four racks of eight hosts, in which the first `dead` services of the base 0 are down.
fn with_dead_hosts(dead: usize) -> (Topology, PrefixMapping) {
    let cluster = Cluster::regular(&[4], 8, 1);
    let mapping = cluster.bootstrap(digits(2), 0);
    let names = mapping.iter().next().unwrap().1.take(dead).collect_vec();
    (cluster.topology().with_down_named(names).unwrap(), mapping.clone())
}

#[test]
fn the_objection_names_the_bases_without_a_quorum_that_a_step_leaves_out() {
    let (topology, mapping) = with_dead_hosts(2);
    let review = rebalance(&topology, &mapping, RebalanceOptions::default());
    let stopped = mapping.bases_without_quorum(&topology);
    assert_eq!(review.repair().unwrap().left_out, stopped);
    let Some(Objection::Drawback(objection)) = review.objection() else { panic!("{review:?}") };
    assert_eq!((objection.concern, objection.bases), (Concern::LastCopies, stopped.len() as u64));
    let after = mapping.apply(review.next_step().unwrap()).unwrap();
    assert_eq!(after.bases_without_quorum(&topology), stopped);
}

#[test]
fn dead_bases_stop_a_repair_only_if_the_list_lacks_their_services() {
    let (topology, mapping) = with_dead_hosts(3);
    let review = rebalance(&topology, &mapping, RebalanceOptions::default());
    assert_matches!(review.objection(), Some(Objection::Mistake(Mistake::DeadBases { .. })));
    assert!(review.approved_plan().is_err() && review.next_step().unwrap().moves() > 0);

    let up = topology.services().iter().filter(|service| service.is_up());
    let truncated = Topology::new(up.cloned()).unwrap();
    assert!(rebalance(&truncated, &mapping, RebalanceOptions::default()).next_step().is_err());
}

#[test]
fn a_rack_that_is_down_gets_the_advice_to_hold_it_even_if_the_plan_is_as_safe() {
    let cluster = Cluster::regular(&[5], 3, 1);
    let topology = cluster.topology().with_down_named(["s0.r1"]).unwrap();
    let review =
        rebalance(&topology, &cluster.bootstrap(digits(2), 0), RebalanceOptions::default());
    let note = review.find(Concern::Absent).unwrap();
    assert!(review.safety.is_kept() && note.relevance != Relevance::Minor);
    let settings = &review.advice_against(note).unwrap().proposal.settings;
    assert_eq!(settings[..], [Setting::Hold(vec!["s0.r1".to_owned()])]);
}
