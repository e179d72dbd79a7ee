//! What is said of a base and of a load, against plans and plain recounts.

use std::collections::BTreeSet;

use itertools::Itertools;
use meta0::parts::Ratio;
use meta0::questions::{Cost, ExplainedBase, Obstacle, Replica, ServiceState};
use meta0::{
    Base, BootstrapOptions, CheckOptions, Level, PrefixMapping, RebalanceOptions, Rules, Service,
    Tolerance, Topology,
};

use crate::domains;
use crate::instance::{Instance, Size, for_all, satisfiable};
use crate::judge;
use crate::notation::{base, digits, filled, mapping, topology};

/// The mapping with a base on one service more, and on another one less.
fn exchanged(mapping: &PrefixMapping, base: Base, to: &str, from: Option<&str>) -> PrefixMapping {
    let stay = mapping.services_of(base).filter(|name| Some(*name) != from);
    let names = stay.chain([to]).map(str::to_owned).collect_vec();
    let mut mapping = mapping.clone();
    mapping.assign_services(base, names.iter().map(String::as_str)).unwrap();
    mapping
}

/// How many moves it takes when the base has to be on a service: one, and what a rebalance
/// has to move then, whichever service the base gives up.
fn forced(instance: &Instance, base: &ExplainedBase, to: &str) -> usize {
    let Instance { mapping, rules, tolerance, .. } = instance;
    let options = RebalanceOptions::new(*rules).tolerance(*tolerance).hold_bases([base.base()]);
    let moves = base.replicas().iter().map(|from| {
        let mapping = exchanged(mapping, base.base(), to, Some(from.name()));
        let plan = Instance { mapping, ..instance.clone() }.rebalance(&options);
        plan.filter(|plan| plan.shortfall().is_none()).map_or(usize::MAX, |plan| 1 + plan.moves())
    });
    moves.min().unwrap()
}

#[test]
fn one_move_is_what_it_takes_to_force_a_base_there() {
    let (mut ones, mut more) = (0, 0);
    for_all(600, satisfiable(Size::SMALL), |mut instance, seed| {
        let options = BootstrapOptions::new(instance.rules).seed(seed);
        let digits = instance.mapping.digits();
        instance.mapping = PrefixMapping::bootstrap(&instance.topology, digits, &options).unwrap();
        let Instance { topology, mapping, rules, tolerance, .. } = &instance;
        let options = RebalanceOptions::new(*rules).tolerance(*tolerance);
        let base = digits.base(usize::try_from(seed).unwrap() % digits.count()).unwrap();
        let base = mapping.explain_base(topology, base, &options).unwrap();
        assert!(base.is_sound());
        for other in base.alternatives() {
            let is_available = topology.service(other.service()).unwrap().is_available();
            match other.cost() {
                Cost::Never => assert!(!is_available, "{other}"),
                Cost::OneMove { instead_of } => {
                    let from = instead_of.as_deref();
                    let after = exchanged(mapping, base.base(), other.address(), from);
                    judge::assert_valid_and_balanced(&after, topology, *rules, *tolerance);
                    assert_eq!(forced(&instance, &base, other.address()), 1, "{other}");
                    ones += 1;
                }
                _ => {
                    assert!(forced(&instance, &base, other.address()) >= 2, "{other}");
                    more += 1;
                }
            }
        }
    });
    assert_if_deep!(ones > 500 && more > 500, "{ones} and {more}");
}

/// How far each load is from its band, of services and of domains.
fn distances(mapping: &PrefixMapping, topology: &Topology, options: &CheckOptions) -> Vec<u64> {
    let report = mapping.check(topology, options);
    let known = report.loads().iter().filter(|load| load.is_available());
    let services = known.map(|load| load.band().unwrap().distance(load.load()));
    let domains = Level::ALL.into_iter().flat_map(|level| report.domain_loads(level));
    services.chain(domains.map(|load| load.band().unwrap().distance(load.load()))).collect()
}

/// Whether a base may be on a service after an exchange: no domain around it is over its cap,
/// and no load is further from its band.
fn may_exchange(instance: &Instance, base: Base, to: &str, from: Option<&str>) -> bool {
    let Instance { topology, mapping, rules, tolerance, .. } = instance;
    let after = exchanged(mapping, base, to, from);
    let place = topology.find(to).unwrap();
    let known = after.services_of(base).filter_map(|name| topology.find(name)).collect_vec();
    let (caps, near) = (instance.caps(), domains::find(topology, to).unwrap());
    let keeps_caps = Level::ALL.into_iter().all(|level| {
        let domain = topology.domain_of(level, place);
        let inside = known.iter().filter(|other| topology.domain_of(level, **other) == domain);
        let count = inside.count();
        judge::Rule::ALL
            .iter()
            .filter_map(|&rule| caps.by(rule, level, near))
            .all(|cap| count <= cap)
    });
    let options = CheckOptions::new(*rules).tolerance(*tolerance);
    let [before, after] = [mapping, &after].map(|it| distances(it, topology, &options));
    keeps_caps && before.iter().zip(after).all(|(before, after)| after <= *before)
}

#[test]
fn every_exchange_is_tried_whatever_is_wrong_with_a_mapping() {
    for_all(600, satisfiable(Size::SMALL), |instance, seed| {
        let mut instance = instance.with_put_locked();
        instance.mapping = instance.mapping.resolve(&instance.topology);
        let Instance { topology, mapping, rules, tolerance, .. } = &instance;
        // Those that are unavailable, down or unknown stay as well where they are held.
        let held = if seed % 2 == 0 { instance.some_services() } else { Vec::new() };
        let options = RebalanceOptions::new(*rules).tolerance(*tolerance).hold(held.clone());
        let place = usize::try_from(seed).unwrap() % mapping.num_bases();
        let base = mapping.digits().base(place).unwrap();
        let explained = match mapping.explain_base(topology, base, &options) {
            Ok(explained) => explained,
            // Held services can leave the others no room under their maximum loads.
            Err(error) => return assert_eq!(mapping.rebalance(topology, &options), Err(error)),
        };
        let names = mapping.services_of(base).collect_vec();
        if !names.iter().all_unique() {
            return;
        }
        assert!(explained.replicas().iter().map(Replica::name).eq(names.iter().copied()));
        assert_eq!(
            explained.alternatives().len(),
            topology.services().len()
                - names.iter().filter(|name| topology.find(name).is_some()).count()
        );
        let service = |name: &str| topology.find(name).and_then(|it| topology.service(it));
        let is_held =
            |name: &str| held.contains(&name) || service(name).is_some_and(Service::is_put_locked);
        let is_up = |name: &str| service(name).is_some_and(Service::is_up);
        let count = |has: &dyn Fn(&str) -> bool| names.iter().filter(|name| has(name)).count();
        let most = usize::from(rules.replicas());
        // No copy that is up goes for one that is held and down, and no quorum is lost.
        let [up, held_up] = [count(&is_up), count(&|it| is_held(it) && is_up(it))];
        let held_down = count(&is_held) - held_up;
        let quorum = if 2 * up > names.len() { held_down + 1 } else { 0 };
        let lacking_up = up.min(most).max(quorum).saturating_sub(held_up);
        let lacking = lacking_up.max(most.saturating_sub(count(&is_held)));
        for other in explained.alternatives() {
            let service = topology.service(other.service()).unwrap();
            let is_open = service.is_available() && !is_held(other.address()) && lacking > 0;
            let may = |from| may_exchange(&instance, base, other.address(), from);
            let first = if names.len() < usize::from(rules.replicas()) {
                may(None).then_some(None)
            } else {
                names
                    .iter()
                    .filter(|it| !is_held(it))
                    .find(|from| may(Some(**from)))
                    .map(|it| Some(*it))
            };
            let said = match other.cost() {
                Cost::OneMove { instead_of } => Some(instead_of.as_deref()),
                _ => None,
            };
            assert_eq!(said, first.filter(|_| is_open), "{other}");
            assert_eq!(*other.cost() == Cost::Never, !is_open, "{other}");
            let blames_loads =
                matches!(other.obstacle(), Some(Obstacle::AtBandEnd | Obstacle::Unbalances));
            assert!(!blames_loads || names.len() <= count(&is_held) + lacking, "{other}");
        }
    });
}

#[test]
fn a_load_is_what_a_recount_says() {
    for_all(400, satisfiable(Size::SMALL), |instance, _| {
        let Instance { topology, mapping, rules, tolerance, .. } = &instance;
        let options = RebalanceOptions::new(*rules).tolerance(*tolerance);
        let mapping = &mapping.resolve(topology);
        let report = mapping.check(topology, &CheckOptions::new(*rules).tolerance(*tolerance));
        for load in report.loads() {
            let explained = mapping.explain_load(topology, load.name(), &options).unwrap();
            let bases = mapping.managed_bases(load.name()).collect_vec();
            assert_eq!((explained.bases(), explained.band()), (&*bases, load.band()));
            for partner in explained.partners() {
                let theirs: BTreeSet<_> = mapping.managed_bases(partner.name()).collect();
                assert_eq!(partner.bases(), bases.iter().filter(|it| theirs.contains(it)).count());
            }
            let others = bases.iter().flat_map(|base| mapping.services_of(*base));
            let others = others.filter(|name| *name != load.name()).unique().count();
            assert_eq!(explained.partners().len(), others);
            for (portion, next) in explained.portions().iter().tuple_windows() {
                assert_eq!(portion.share(), next.replicas());
            }
            if let Some(last) = explained.portions().last() {
                assert_eq!(last.share(), explained.share());
            }
            for portion in explained.portions() {
                // Who has less than the others can't hold more.
                let is_at_max_load = serde_json::to_value(portion).unwrap()["at_max_load"] == true;
                assert_eq!(
                    portion.full().is_some() || is_at_max_load,
                    portion.share() < portion.water()
                );
                if is_at_max_load && portion.level().is_none() {
                    let most =
                        domains::find(topology, load.name()).and_then(Service::max_load).unwrap();
                    assert_eq!(portion.share(), Ratio::whole(most.get().into()));
                }
                let Some(full) = portion.full() else { continue };
                let domains = topology.domains(full.level);
                let place = domains.iter().position(|domain| domain.name() == full.name).unwrap();
                let shares =
                    meta0::reports::Shares::new(topology, mapping.digits(), *rules).unwrap();
                let most = mapping.num_bases() as u64 * u64::from(full.cap);
                assert_eq!(shares.domains(full.level)[place], Ratio::whole(most));
            }
        }
    });
}

#[test]
fn the_load_of_a_domain_is_that_of_a_check() {
    let mut unavailable = 0;
    for_all(200, satisfiable(Size::SMALL), |instance, _| {
        let Instance { topology, mapping, rules, .. } = &instance;
        let report = mapping.check(topology, &CheckOptions::new(*rules));
        for load in Level::ALL.into_iter().flat_map(|level| report.domain_loads(level)) {
            let options = RebalanceOptions::new(*rules);
            let Ok(explained) = mapping.explain_load(topology, load.name(), &options) else {
                continue;
            };
            if explained.level() == Some(load.level()) {
                assert_eq!(explained.unavailable(), load.unavailable(), "{load}");
                assert_eq!(explained.load() - explained.unavailable(), load.load(), "{load}");
                unavailable += load.unavailable();
            }
        }
    });
    assert_if_deep!(unavailable > 50, "{unavailable}");
}

#[test]
fn what_gets_nothing_new_says_why() {
    let topology = topology(
        "a=h1.d1 b=h1.d2 c=h2.d1 d=h3.d1!down e=h4.d1!0 f=h5.d1!locked g=h6.d1 h=h7.d1 i=h8.d1",
    );
    let mapping = filled(1, &["a", "c", "gone"], "");
    let rules = Rules::new(3).unwrap().min_dist("2".parse().unwrap());
    let options = RebalanceOptions::new(rules).drain(["g"]).hold(["h"]);
    let options = options.tolerance(Tolerance::new(1, 1).unwrap());
    let first = base(digits(1), "0");
    let explained = mapping.explain_base(&topology, first, &options).unwrap();
    assert_eq!((explained.up(), explained.quorum(), explained.is_sound()), (2, 2, false));
    assert_eq!(explained.replicas()[2].state(), ServiceState::Unknown);
    let text = explained.alternatives().iter().join("\n");
    assert_eq!(
        text,
        "b: at most 1 in host h1; 1 move, from a\nd: down\ne: unavailable\n\
         f: put-locked\ng: drained\nh: held\ni: 1 move, from a"
    );
    let held = mapping.explain_base(&topology, first, &options.hold_bases([first])).unwrap();
    assert_eq!(held.alternatives()[0].obstacle(), Some(&Obstacle::BaseHeld));
}

#[test]
fn the_domain_that_may_hold_least_is_in_the_way() {
    let topology = topology("a=s1.r1.h1.d1 b=s1.r1.h2.d1 c=s2.r1.h1.d1 d=s1.r1.h3.d1");
    let mapping = filled(1, &["a", "b"], "");
    let options = RebalanceOptions::new(Rules::new(2).unwrap().min_dist("4".parse().unwrap()));
    let explained = mapping.explain_base(&topology, base(digits(1), "0"), &options).unwrap();
    // Its rack has as many replicas as a base is to have, which is no cap of its own.
    let text = explained.alternatives().iter().join("\n");
    assert_eq!(text, "d: at most 1 in site s1; at least 2 moves\nc: 1 move, from a");
}

#[test]
fn what_is_held_is_not_given_up() {
    let topology = topology("a=h1.v!0 b=h2.v c=h3.v d=h4.v!down");
    let options = RebalanceOptions::new(Rules::new(2).unwrap());
    let explain = |row: &str, options: &RebalanceOptions| {
        let mapping = mapping(0, row);
        mapping.explain_base(&topology, base(digits(0), ""), options).unwrap()
    };
    let c = |explained: &ExplainedBase| {
        explained.alternatives().iter().find(|it| it.address() == "c").unwrap().to_string()
    };
    for held in ["a", "d", "gone"] {
        let row = format!(": {held} b");
        assert_eq!(c(&explain(&row, &options)), format!("c: 1 move, from {held}"));
        let explained = explain(&row, &options.clone().hold([held]));
        let replica = explained.replicas().iter().find(|it| it.name() == held).unwrap();
        assert!(replica.is_held() && replica.to_string().ends_with("held"), "{replica}");
        assert!(!c(&explained).contains("in place of"), "{explained}");
    }
    let held = options.clone().hold(["a", "b"]);
    assert_eq!(c(&explain(": a b", &held)), "c: all replicas of the base are held");
}

#[test]
fn a_base_with_too_many_replicas_gets_no_others() {
    let topology = topology("a=h1.v b=h2.v c=h3.v d=h4.v");
    let mapping = filled(1, &["a", "b"], "0: a b c | 1: c d | 2: c d | 3: c d | 4: c d | 5: c d");
    let options = RebalanceOptions::new(Rules::new(2).unwrap());
    let explained = mapping.explain_base(&topology, base(digits(1), "0"), &options).unwrap();
    assert_eq!(explained.alternatives()[0].obstacle(), Some(&Obstacle::Excess));
}

#[test]
fn a_base_keeps_its_quorum_beside_held_services_that_are_down() {
    let topology = topology("a=h1.v b=h2.v c=h3.v d=h4.v!down e=h5.v!down f=h6.v");
    let mapping = filled(1, &["a", "b", "c", "d", "e"], "");
    let options = RebalanceOptions::new(Rules::new(1).unwrap()).hold(["d", "e"]);
    let explained = mapping.explain_base(&topology, base(digits(1), "0"), &options).unwrap();
    // The base needs three replicas up, so a replica can go to `f`, and none has to be removed.
    let cost = Cost::OneMove { instead_of: Some("a".to_owned()) };
    assert_eq!(explained.alternatives()[0].cost(), &cost);
}
