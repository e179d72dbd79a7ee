//! `explain_base` states for each other service how many moves would put the base there. The tests
//! compare these costs with plans, and with a trial of every single move.

use itertools::Itertools;
use meta0::questions::{Alternative, Cost, ExplainedBase, Obstacle, ServiceState};
use meta0::{
    Base, BootstrapOptions, Level, PrefixMapping, RebalanceOptions, Service, Tolerance, Topology,
};

use crate::bands::Kept;
use crate::instance::{Instance, Size, for_all, satisfiable};
use crate::notation::{self, filled, mapping, rebalancing, topology};
use crate::{domains, figures, judge};

/// The base that a seed selects.
fn choose_base(mapping: &PrefixMapping, seed: u64) -> Base {
    let index = usize::try_from(seed).unwrap() % mapping.num_bases();
    mapping.digits().base(index).unwrap()
}

/// The mapping in which a base has gained the service `to`, and has lost the service `from`.
fn moved(mapping: &PrefixMapping, base: Base, to: &str, from: Option<&str>) -> PrefixMapping {
    let staying = mapping.services_of(base).filter(|name| Some(*name) != from);
    let mut after = mapping.clone();
    after.assign_services(base, staying.chain([to]).collect_vec()).unwrap();
    after
}

/// The fewest moves that put a base on a service: the move itself, and those of the rebalance after
/// it. Each replica is tried as the one that moves. `usize::MAX` if no rebalance is complete.
fn moves_to_force(instance: &Instance, explained: &ExplainedBase, to: &str) -> usize {
    let Instance { mapping, rules, tolerance, .. } = instance;
    let base = explained.base;
    let options = rebalancing(*rules).tolerance(*tolerance).hold_bases([base]);
    assert!(!explained.replicas.is_empty());

    let mut fewest = usize::MAX;
    for replica in &explained.replicas {
        let mapping = moved(mapping, base, to, Some(&replica.name));
        let forced = Instance { mapping, ..instance.clone() };
        if let Some(plan) = forced.rebalance(&options)
            && plan.shortfall().is_none()
        {
            fewest = fewest.min(1 + plan.moves());
        }
    }
    fewest
}

#[test]
fn in_a_balanced_mapping_each_cost_is_that_of_forcing_the_base_onto_the_service() {
    let mut one_move = 0;
    let mut more_moves = 0;
    for_all(600, satisfiable(Size::SMALL), |mut instance, seed| {
        let options = BootstrapOptions::new(instance.rules).seed(seed);
        let digits = instance.mapping.digits();
        instance.mapping = PrefixMapping::bootstrap(&instance.topology, digits, &options).unwrap();

        let Instance { topology, mapping, rules, tolerance, .. } = &instance;
        let options = rebalancing(*rules).tolerance(*tolerance);
        let base = choose_base(mapping, seed);
        let explained = mapping.explain_base(topology, base, &options).unwrap();
        assert!(explained.is_sound);

        for alternative in &explained.alternatives {
            let service = topology.service(alternative.service).unwrap();
            let to = &alternative.address;
            match &alternative.cost {
                Cost::Never => assert!(!service.is_available(), "{alternative}"),
                Cost::OneMove { instead_of } => {
                    let after = moved(mapping, explained.base, to, instead_of.as_deref());
                    judge::assert_valid_and_balanced(&after, topology, *rules, *tolerance);
                    assert_eq!(moves_to_force(&instance, &explained, to), 1, "{alternative}");
                    one_move += 1;
                }
                _ => {
                    assert!(moves_to_force(&instance, &explained, to) >= 2, "{alternative}");
                    more_moves += 1;
                }
            }
        }
    });
    figures::coverage("one move", one_move);
    figures::coverage("more moves", more_moves);
}

#[test]
fn in_any_mapping_a_cost_is_one_move_exactly_if_a_single_move_is_allowed() {
    for_all(600, satisfiable(Size::SMALL), |instance, seed| {
        let mut instance = instance.with_put_locked();
        instance.mapping = instance.mapping.resolve(&instance.topology);
        let Instance { topology, mapping, rules, tolerance, .. } = &instance;
        let held = if seed % 2 == 0 { instance.some_services() } else { Vec::new() };
        let options = rebalancing(*rules).tolerance(*tolerance).hold(held.clone());
        let base = choose_base(mapping, seed);
        let plan = mapping.rebalance(topology, &options);
        let explained = match mapping.explain_base(topology, base, &options) {
            Ok(explained) => explained,
            // Held services can leave the others no room under their maximum loads.
            Err(error) => return assert_eq!(plan, Err(error)),
        };

        let row = mapping.services_of(base).collect_vec();
        if !row.iter().all_unique() {
            return;
        }
        let plan = plan.unwrap();
        let kept = Kept::of(&plan, mapping, topology, *rules);
        let trial = Trial { instance: &instance, base, row, kept, held };
        assert_lists_every_service(&explained, &trial);
        // A repair that lacks room has other bands than the judge.
        if judge::lacks_room(&plan) {
            return;
        }
        for alternative in explained.alternatives {
            assert_has_cost_of_trial(&alternative, &trial);
            assert_blames_loads_only_without_excess(&alternative, &trial);
        }
    });
}

/// The services of the base are its replicas, and all other services are alternatives.
fn assert_lists_every_service(explained: &ExplainedBase, trial: &Trial<'_>) {
    let topology = &trial.instance.topology;
    assert_eq!(
        explained.replicas.iter().map(|replica| replica.name.as_str()).collect_vec(),
        trial.row
    );
    let known = trial.row.iter().filter(|name| topology.find(name).is_some()).count();
    assert_eq!(explained.alternatives.len(), topology.services().len() - known);
}

/// The cost is `Never` exactly if the service can't get the base. Otherwise, it is `OneMove`
/// exactly if a single move is allowed, and names the first such move.
fn assert_has_cost_of_trial(alternative: &Alternative, trial: &Trial<'_>) {
    let service = trial.instance.topology.service(alternative.service).unwrap();
    let to = &alternative.address;
    let single_move = trial.first_single_move(to);
    let receives = service.is_available() && !domains::is_closed(service) && !trial.is_held(to);
    let is_open = receives && trial.unheld_places() > 0;

    let cost = alternative.cost.clone();
    if !is_open {
        assert_eq!(cost, Cost::Never, "{alternative}");
    } else if let Some(single_move) = single_move {
        assert_eq!(cost, single_move, "{alternative}");
    } else {
        assert!(!matches!(cost, Cost::Never | Cost::OneMove { .. }), "{alternative}");
    }
}

/// Loads are never the obstacle for a base that has more replicas than it has after a rebalance.
fn assert_blames_loads_only_without_excess(alternative: &Alternative, trial: &Trial<'_>) {
    if matches!(alternative.obstacle, Some(Obstacle::AtBandEnd | Obstacle::Unbalances)) {
        let held = trial.count(|name| trial.is_held(name));
        assert!(trial.row.len() <= held + trial.unheld_places(), "{alternative}");
    }
}

/// Tries the single moves of one base, by the definitions of the rules.
struct Trial<'a> {
    instance: &'a Instance,
    base: Base,
    /// The services of the base.
    row: Vec<&'a str>,
    /// The services that the options hold.
    held: Vec<&'a str>,
    kept: Kept,
}

impl Trial<'_> {
    /// Whether a service keeps its replicas and gets no new ones, even if it is unavailable.
    fn is_held(&self, name: &str) -> bool {
        self.held.contains(&name)
    }

    fn is_up(&self, name: &str) -> bool {
        domains::find(&self.instance.topology, name).is_some_and(Service::is_up)
    }

    /// The number of services of the base that have a property.
    fn count(&self, has_property: impl Fn(&str) -> bool) -> usize {
        self.row.iter().filter(|name| has_property(name)).count()
    }

    /// The number of replicas that the base has after a rebalance on services that are not held.
    fn unheld_places(&self) -> usize {
        let wanted = usize::from(self.instance.rules.replicas());
        let up = self.count(|name| self.is_up(name));
        let held = self.count(|name| self.is_held(name));
        let held_up = self.count(|name| self.is_held(name) && self.is_up(name));
        let held_down = held - held_up;

        // A held replica that is down doesn't replace one that is up.
        let mut least_up = up.min(wanted);
        // A base that has a quorum keeps it.
        if 2 * up > self.row.len() {
            least_up = least_up.max(held_down + 1);
        }
        least_up.saturating_sub(held_up).max(wanted.saturating_sub(held))
    }

    /// The first allowed move that puts the base on a service. A base with too few replicas gains
    /// the service without losing another one.
    fn first_single_move(&self, to: &str) -> Option<Cost> {
        if self.row.len() < usize::from(self.instance.rules.replicas()) {
            return self.allows_move(to, None).then_some(Cost::OneMove { instead_of: None });
        }
        for &from in &self.row {
            if !self.is_held(from) && self.allows_move(to, Some(from)) {
                return Some(Cost::OneMove { instead_of: Some(from.to_owned()) });
            }
        }
        None
    }

    /// Whether a move keeps the caps around `to`, and takes no load further from its band.
    fn allows_move(&self, to: &str, from: Option<&str>) -> bool {
        let before = &self.instance.mapping;
        let after = moved(before, self.base, to, from);
        let old_distances = self.distances_from_bands(before);
        let new_distances = self.distances_from_bands(&after);
        let keeps_loads = old_distances.iter().zip(&new_distances).all(|(old, new)| new <= old);
        keeps_loads && self.keeps_caps_around(to, &after)
    }

    /// Whether no domain of a service has more replicas of the base than any rule allows.
    fn keeps_caps_around(&self, name: &str, mapping: &PrefixMapping) -> bool {
        let topology = &self.instance.topology;
        let caps = self.instance.caps_keeping(&self.kept);
        let service = domains::find(topology, name).unwrap();
        let index = topology.find(name).unwrap();
        let peers = mapping.services_of(self.base).filter_map(|peer| topology.find(peer));
        let peers = peers.collect_vec();

        for level in Level::ALL {
            let domain = topology.domain_of(level, index);
            let inside = peers.iter().filter(|&&peer| topology.domain_of(level, peer) == domain);
            let replicas = inside.count();
            for rule in judge::Rule::ALL {
                if caps.by(rule, level, service).is_some_and(|cap| replicas > cap) {
                    return false;
                }
            }
        }
        true
    }

    /// The distance of each available service and each domain from its band.
    fn distances_from_bands(&self, mapping: &PrefixMapping) -> Vec<u64> {
        let bands = self.instance.bands_keeping(&self.kept);
        bands.distances(&judge::loads(mapping, &self.instance.topology))
    }
}

fn explain_first_base(
    mapping: &PrefixMapping,
    topology: &Topology,
    options: &RebalanceOptions,
) -> ExplainedBase {
    let base = mapping.digits().base(0).unwrap();
    mapping.explain_base(topology, base, options).unwrap()
}

#[test]
fn a_service_that_gets_no_new_replicas_has_its_reason() {
    let topology = topology(
        "a=h1.d1 b=h1.d2 c=h2.d1 d=h3.d1!down e=h4.d1!0 f=h5.d1!locked g=h6.d1 h=h7.d1 i=h8.d1",
    );
    let mapping = filled(1, &["a", "c", "gone"], "");
    let rules = notation::rules(3, 2);
    let options = rebalancing(rules).drain(["g"]).hold(["h"]);
    let options = options.tolerance(Tolerance::new(1, 1).unwrap());

    let explained = explain_first_base(&mapping, &topology, &options);
    assert_eq!(explained.up(), 2);
    assert_eq!(explained.quorum(), 2);
    assert!(!explained.is_sound);
    assert_eq!(explained.replicas[2].state, ServiceState::Unknown);
    assert_eq!(
        explained.alternatives.iter().join("\n"),
        "b: at most 1 in host h1; 1 move, from a\nd: down\ne: unavailable\n\
         f: put-locked\ng: drained\nh: held\ni: 1 move, from a"
    );

    let options = options.hold_bases([explained.base]);
    let explained = explain_first_base(&mapping, &topology, &options);
    assert_eq!(explained.alternatives[0].obstacle, Some(Obstacle::BaseHeld));
}

/// The repair leaves base F out, and keeps the replicas on `d`. The caller has held neither.
#[test]
fn a_repair_that_lacks_room_has_an_answer_without_holds() {
    let topology = topology("a=h1 b=h2 c=h3<4 d=h4<2 x=h5!down");
    let mapping = filled(1, &["a", "b", "x"], "1: a b d | 2: a b d | 3: a b d");
    let options = rebalancing(notation::rules(3, 1));
    let plan = mapping.rebalance(&topology, &options).unwrap();
    let last = mapping.digits().base(15).unwrap();
    assert!(judge::lacks_room(&plan) && !plan.changed_bases().contains(&last));

    let explained = mapping.explain_base(&topology, last, &options).unwrap();
    let obstacles = explained.alternatives.iter().map(|other| other.obstacle.clone()).collect_vec();
    assert_eq!(obstacles, [None, Some(Obstacle::AtBandEnd)]);
    for service in ["a", "b", "c", "d"] {
        let load = mapping.explain_load(&topology, service, &options).unwrap();
        assert_eq!(load.state, Some(ServiceState::Open));
    }
}

#[test]
fn the_full_domain_with_the_smallest_cap_is_the_obstacle() {
    let topology = topology("a=s1.r1.h1.d1 b=s1.r1.h2.d1 c=s2.r1.h1.d1 d=s1.r1.h3.d1");
    let mapping = filled(1, &["a", "b"], "");
    let options = rebalancing(notation::rules(2, 4));
    let explained = explain_first_base(&mapping, &topology, &options);
    // Both replicas are in the site and in the rack of `d`. The answer names the site.
    let text = explained.alternatives.iter().join("\n");
    assert_eq!(text, "d: at most 1 in site s1; at least 2 moves\nc: 1 move, from a");
}

#[test]
fn a_replica_on_a_held_service_does_not_move() {
    let topology = topology("a=h1.v!0 b=h2.v c=h3.v d=h4.v!down");
    let options = rebalancing(notation::rules(2, 1));
    let explain = |row: &str, options: &RebalanceOptions| {
        explain_first_base(&mapping(0, row), &topology, options)
    };
    let line_for_c = |explained: &ExplainedBase| {
        let alternatives = &explained.alternatives;
        alternatives.iter().find(|alternative| alternative.address == "c").unwrap().to_string()
    };

    // `a` has the score 0, `d` is down, and `gone` is unknown.
    for service in ["a", "d", "gone"] {
        let row = format!(": {service} b");
        assert_eq!(line_for_c(&explain(&row, &options)), format!("c: 1 move, from {service}"));

        let with_hold = explain(&row, &options.clone().hold([service]));
        assert!(!line_for_c(&with_hold).contains(&format!("from {service}")), "{with_hold}");
        let replica = with_hold.replicas.iter().find(|replica| replica.name == service).unwrap();
        assert!(replica.is_held, "{replica}");
        assert!(replica.to_string().ends_with("held"), "{replica}");
    }

    let all_held = explain(": a b", &options.hold(["a", "b"]));
    assert_eq!(line_for_c(&all_held), "c: all replicas of the base are held");
}

#[test]
fn a_base_with_too_many_replicas_gets_no_others() {
    let topology = topology("a=h1.v b=h2.v c=h3.v d=h4.v");
    let mapping = filled(1, &["a", "b"], "0: a b c | 1: c d | 2: c d | 3: c d | 4: c d | 5: c d");
    let options = rebalancing(notation::rules(2, 1));
    let explained = explain_first_base(&mapping, &topology, &options);
    assert_eq!(explained.alternatives[0].obstacle, Some(Obstacle::Excess));
}

#[test]
fn a_base_keeps_its_quorum_despite_held_services_that_are_down() {
    let topology = topology("a=h1.v b=h2.v c=h3.v d=h4.v!down e=h5.v!down f=h6.v");
    let mapping = filled(1, &["a"], "0: a b c d e");
    let options = rebalancing(notation::rules(1, 1)).hold(["d", "e"]);
    let explained = explain_first_base(&mapping, &topology, &options);
    // The base needs three replicas up, so a replica can go to `f`, and none has to be removed.
    let cost = Cost::OneMove { instead_of: Some("a".to_owned()) };
    assert_eq!(explained.alternatives[0].cost, cost);
}
