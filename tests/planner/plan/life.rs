//! The life of a cluster: hosts join, die and are drained, and weights and replicas change, also while
//! a plan is half done. Each state on the way is recounted.

mod cluster;
mod recount;

use std::cell::RefCell;
use std::collections::BTreeMap;

use meta0::files::Setup;
use meta0::review::{Concern, Review, Wish};
use meta0::{BootstrapOptions, Plan, PrefixMapping};
use proptest::collection::vec;
use proptest::option;
use proptest::prelude::*;

use self::cluster::{Cluster, Incident, clusters, incidents};
use crate::notation::digits;
use crate::plan::is_up;
use crate::{depth, figures};

#[derive(Debug, Clone)]
enum Event {
    Incident(Incident),
    /// A new plan replaces the stored one, and this part of its waves is carried out.
    Plan {
        max_moves: Option<usize>,
        per_wave: usize,
        per_cent: usize,
    },
    Continue {
        per_cent: usize,
    },
    Undo {
        per_cent: usize,
    },
}

fn events() -> impl Strategy<Value = Event> {
    let part = || prop_oneof![0..100_usize, Just(100)];
    let plans = (option::of(5..200_usize), 10..200_usize, part());
    prop_oneof![
        6 => incidents().prop_map(Event::Incident),
        4 => plans.prop_map(|(max_moves, per_wave, per_cent)| Event::Plan { max_moves, per_wave, per_cent }),
        1 => part().prop_map(|per_cent| Event::Continue { per_cent }),
        1 => part().prop_map(|per_cent| Event::Undo { per_cent }),
    ]
}

/// How often each kind of case has occurred.
type Tally = BTreeMap<&'static str, usize>;

struct Life<'a> {
    cluster: Cluster,
    mapping: PrefixMapping,
    /// The file of the latest plan.
    stored: Option<String>,
    tally: &'a mut Tally,
}

impl Life<'_> {
    fn play(&mut self, event: &Event) {
        let topology = self.cluster.topology();
        let stored = self.stored.as_ref().map(|file| Plan::from_json(file).unwrap());
        match (event, stored) {
            (Event::Incident(incident), _) => self.cluster.suffer(incident),
            (&Event::Plan { max_moves, per_wave, per_cent }, _) => {
                let Some(plan) = self.plan(max_moves, per_wave) else { return };
                self.stored = Some(plan.to_json());
                self.carry_out(&plan, per_cent, "planned moves");
            }
            (&Event::Continue { per_cent }, Some(plan)) => {
                let (rest, _) = plan.rest_on(&self.mapping, &topology).unwrap();
                self.carry_out(&rest, per_cent, "continued moves");
            }
            (&Event::Undo { per_cent }, Some(plan)) => {
                let (undo, _) = plan.undo_on(&self.mapping, &topology).unwrap();
                self.carry_out(&undo, per_cent, "undone moves");
            }
            (Event::Continue { .. } | Event::Undo { .. }, None) => {}
        }
    }

    fn count(&mut self, kind: &'static str, cases: usize) {
        *self.tally.entry(kind).or_default() += cases;
    }

    /// `None` if too few hosts are left for the rules.
    fn plan(&mut self, max_moves: Option<usize>, per_wave: usize) -> Option<Plan> {
        let topology = self.cluster.topology();
        let mut options = self.cluster.options();
        if let Some(limit) = max_moves {
            options = options.max_moves(limit);
        }
        let setup = Setup::new(topology.clone(), self.mapping.clone(), options);
        let review = setup.review(&Wish::rebalance()).ok()?;
        if let Some(limit) = max_moves {
            self.judge_night(&review, limit);
        }

        if recount::has_weaker_state(&self.mapping, &review.plan) {
            assert!(review.find(Concern::Waves).is_some_and(|drawback| drawback.is_warning));
            self.count("weaker states with a warning", 1);
        }
        let plan = review.plan.clone().max_per_wave(per_wave, &self.mapping, &topology);
        assert!(plan.waves().all(|wave| wave.len() <= per_wave));
        if plan != review.plan {
            recount::assert_danger_goes_first(&self.mapping, &plan, &topology);
        }
        Some(plan)
    }

    fn judge_night(&mut self, review: &Review, limit: usize) {
        let Review { plan, after, options, .. } = review;
        let target = plan.target(&review.topology);
        let down_before = recount::lost_replicas(&self.mapping, &target, options);
        let down = recount::lost_replicas(after, &target, options);
        // The lost replicas of a base are replaced together, so a few moves can stay unused.
        let unused = limit - plan.moves();
        let dead = self.mapping.dead_bases(&target);
        let copies =
            plan.changes().filter(|change| change.is_move() && !dead.contains(&change.base));
        assert_eq!(down, down_before.saturating_sub(copies.count()), "lost replicas come first");
        assert!(down == 0 || unused < options.get_rules().replicas().into());
        self.count("lost replicas that a limit could replace", down_before.min(limit));

        // A limit ends within at most one base.
        let grown = recount::grown_sizes(&self.mapping, after);
        let wanted = usize::from(options.get_rules().replicas());
        assert!(grown.iter().filter(|&&size| size != wanted).count() <= 1, "{grown:?}");
        self.count("nights that add replicas", usize::from(!grown.is_empty()));
    }

    fn carry_out(&mut self, plan: &Plan, per_cent: usize, kind: &'static str) {
        plan.verify(&self.mapping, &self.cluster.topology()).unwrap();
        recount::assert_exchanges_are_safe(&self.mapping, plan);
        self.count(kind, plan.moves());
        self.mapping = self.mapping.apply_waves(plan, plan.waves().len() * per_cent / 100).unwrap();
    }
}

fn live(cluster: Cluster, events: &[Event], tally: &mut Tally) {
    let options = BootstrapOptions::new(cluster.options().get_rules());
    let mapping = PrefixMapping::bootstrap(&cluster.topology(), digits(2), &options).unwrap();
    let mut life = Life { cluster, mapping, stored: None, tally };
    for event in events {
        life.play(event);
    }
}

/// A life with the kinds of cases that a few random ones can lack.
const FULL_LIFE: [Event; 8] = [
    Event::Incident(Incident::Death(0)),
    Event::Plan { max_moves: Some(20), per_wave: 10, per_cent: 100 },
    Event::Incident(Incident::Join(0)),
    Event::Plan { max_moves: None, per_wave: 10, per_cent: 50 },
    Event::Continue { per_cent: 90 },
    Event::Undo { per_cent: 100 },
    Event::Incident(Incident::Replicas),
    Event::Plan { max_moves: Some(40), per_wave: 10, per_cent: 100 },
];

#[test]
fn danger_ends_first_and_the_way_is_as_safe_as_its_ends() {
    let tally = RefCell::new(Tally::new());
    live(Cluster::new(2, &[4; 6], 3, true), &FULL_LIFE, &mut tally.borrow_mut());
    proptest!(depth::config(800), |(cluster in clusters(), events in vec(events(), 1..14))| {
        live(cluster, &events, &mut tally.borrow_mut());
    });
    for (kind, cases) in tally.into_inner() {
        figures::coverage(kind, cases);
    }
}

/// Two sites of 12 hosts with a backup site, after some incidents. Also returns their mapping.
fn two_sites_after(incidents: &[Incident]) -> (Cluster, PrefixMapping) {
    let mut cluster = Cluster::new(2, &[4; 6], 3, true);
    let options = BootstrapOptions::new(cluster.options().get_rules());
    let mapping = PrefixMapping::bootstrap(&cluster.topology(), digits(2), &options).unwrap();
    for incident in incidents {
        cluster.suffer(incident);
    }
    (cluster, mapping)
}

#[test]
fn one_night_replaces_a_host_that_dies_during_any_change() {
    use Incident::{Death, Drain, Join, Replicas};
    for change in [&[Drain(4), Drain(5), Drain(6)][..], &[Join(0), Join(1)], &[Replicas]] {
        let (cluster, before) = two_sites_after(&[change, &[Death(0)]].concat());
        let topology = cluster.topology();
        let lost = |mapping| recount::lost_replicas(mapping, &topology, &cluster.options());
        let limit = lost(&before) * 5 / 4;

        let night = before.rebalance(&topology, &cluster.options().max_moves(limit)).unwrap();
        let after_night = before.apply(&night).unwrap();
        assert_eq!(lost(&after_night), 0, "{change:?}");
        assert!(!recount::fatal_domains(&after_night).contains("s1"), "{change:?}");

        let whole = before.rebalance(&topology, &cluster.options()).unwrap();
        let divided = whole.max_per_wave(limit, &before, &topology);
        assert_eq!(lost(&before.apply_waves(&divided, 1).unwrap()), 0, "{change:?}");
    }
}

/// Only the new hosts have room. They are in one rack, which can't get both copies of every base.
#[test]
fn bases_that_have_lost_two_replicas_are_repaired_while_those_with_one_wait() {
    use Incident::{Death, Join};
    let mut cluster = Cluster::new(1, &[2, 2, 2, 4, 3, 3, 4], 5, true);
    let options = BootstrapOptions::new(cluster.options().get_rules());
    let before = PrefixMapping::bootstrap(&cluster.topology(), digits(2), &options).unwrap();
    for incident in [Join(0), Join(0), Death(6), Death(10)] {
        cluster.suffer(&incident);
    }
    let topology = cluster.topology();
    let lost_two = |mapping: &PrefixMapping| {
        let down = mapping.iter().map(|(_, row)| row.filter(|name| !is_up(&topology, name)));
        down.map(Iterator::count).filter(|&lost| lost == 2).count()
    };
    let night = before.rebalance(&topology, &cluster.options().max_moves(37)).unwrap();
    assert_eq!(lost_two(&before) - lost_two(&before.apply(&night).unwrap()), 18);
}

#[test]
fn no_way_to_five_replicas_makes_the_backup_site_vital() {
    let (cluster, before) = two_sites_after(&[Incident::Replicas]);
    let all = cluster.options();
    for options in [
        all.clone().max_moves(25),
        all.clone().max_moves(1),
        all.clone().max_moves_per_base(1),
        all,
    ] {
        let plan = before.rebalance(&cluster.topology(), &options).unwrap();
        assert!(!plan.is_empty());
        for waves in 1..=plan.waves().len() {
            let state = before.apply_waves(&plan, waves).unwrap();
            assert!(!recount::fatal_domains(&state).contains("s1"), "{options:?}");
        }
    }
}

#[test]
fn no_rack_is_vital_while_larger_hosts_replace_old_ones() {
    use Incident::{Drain, Join, Weight};
    let renewal = (0..6).flat_map(|rack| [Drain(4 * rack), Join(rack), Weight(24 + rack, 4)]);
    let (cluster, before) = two_sites_after(&renewal.collect::<Vec<_>>());
    let plan = before.rebalance(&cluster.topology(), &cluster.options()).unwrap();
    assert!(plan.waves().len() > 1);
    recount::assert_exchanges_are_safe(&before, &plan);
}
