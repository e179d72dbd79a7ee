//! The default rules: replicas are as far apart as the cluster allows, and no plan gives up data.

use itertools::{Itertools, iproduct};
use meta0::operations::{ReplaceError, ReplaceOptions};
use meta0::parts::ServicesOf;
use meta0::{
    BootstrapError, BootstrapOptions, CheckOptions, DeadBases, DecommissionError,
    DecommissionOptions, Digits, Level, MissingBases, Plan, PrefixMapping, RebalanceError,
    RebalanceOptions, Rules, Service, Topology,
};

use crate::default_caps::{self, Staying};
use crate::instance::{Instance, Size, for_all, for_all_core, satisfiable};
use crate::judges::excess;
use crate::notation::{self, decommissioning, digits, filled, mapping, rebalancing, topology};
use crate::restricted::next_plan;
use crate::{domains, figures, judge};

const LEVELS: [Level; 3] = [Level::Site, Level::Rack, Level::Host];

fn bootstrap(topology: &Topology, digits: Digits, rules: Rules) -> PrefixMapping {
    let ready = domains::without_unready(topology);
    PrefixMapping::bootstrap(&ready, digits, &BootstrapOptions::new(rules)).unwrap()
}

fn caps(plan: &Plan) -> [u16; 3] {
    LEVELS.map(|level| plan.rules().unwrap().cap(level))
}

/// The number of sites, racks and hosts that can fail while some services keep their quorum.
fn survived(row: &[&Service]) -> [usize; 3] {
    LEVELS.map(|level| {
        let sizes =
            domains::group(row, level).into_iter().map(|members| members.len()).sorted().rev();
        let lost = sizes.scan(0, |lost, size| {
            *lost += size;
            Some(*lost)
        });
        lost.take_while(|lost| 2 * (row.len() - lost) > row.len()).count()
    })
}

/// Whether a mapping exists in which each base survives these losses. A mapping survives what its weakest
/// base does. Up to 6 replicas, the caps that allow this are the loosest ones that guarantee it.
fn can_survive(losses: [usize; 3], instance: &Instance, staying: &Staying) -> bool {
    let Instance { topology, mapping, rules, .. } = instance;
    let mut capped = notation::rules(rules.replicas(), 1);
    for (level, losses) in LEVELS.into_iter().zip(losses) {
        match default_caps::tolerating(capped, level, losses.try_into().unwrap()) {
            Some(tighter) => capped = tighter,
            None => return false,
        }
    }
    default_caps::fits(topology, mapping.num_bases(), capped, staying)
}

/// The losses that the weakest base survives at each level.
fn survived_by(mapping: &PrefixMapping, topology: &Topology) -> [usize; 3] {
    let of_base = |(_, names): (_, ServicesOf<'_>)| {
        survived(&names.map(|name| domains::find(topology, name).unwrap()).collect_vec())
    };
    let all = mapping.iter().map(of_base).collect_vec();
    [0, 1, 2].map(|level| all.iter().map(|losses| losses[level]).min().unwrap())
}

/// Without limits, the best mapping has the best row in each base.
fn best_row(instance: &Instance) -> [usize; 3] {
    let available = domains::available(instance.topology.services());
    let rows = available.into_iter().combinations(instance.rules.replicas().into());
    let apart = rows.filter(|row| domains::group(row, Level::Volume).len() == row.len());
    apart.map(|row| survived(&row)).max().unwrap()
}

#[test]
fn no_mapping_survives_more_losses_than_a_default_result() {
    let mut limited = 0;
    let mut outdone = 0;
    let mut test = |instance: Instance, seed: u64| {
        let rules = Rules::new(instance.rules.replicas()).unwrap();
        let topology = Topology::new(instance.topology.services().to_vec()).unwrap();
        let mut instance =
            Instance { topology: domains::without_unready(&topology), rules, ..instance };
        let digits = instance.mapping.digits();
        // Held replicas can be anywhere. Those of a first mapping are in nobody's way.
        let has_holds = seed % 4 < 2;
        if has_holds {
            instance.mapping = bootstrap(&instance.topology, digits, rules);
        }
        let instance = if seed.is_multiple_of(4) { instance.with_put_locked() } else { instance };
        let held = if seed % 4 == 1 { instance.some_services() } else { Vec::new() };
        let Instance { topology, mapping, .. } = &instance;

        let first = PrefixMapping::bootstrap(topology, digits, &BootstrapOptions::new(rules));
        let plan = mapping.rebalance(topology, &rebalancing(rules).hold(&held)).unwrap();
        // A closed service has at most the replicas that it had.
        let closed = topology.services().iter().filter(|service| domains::is_closed(service));
        let closed = closed.map(Service::address);
        let results = [
            (first.ok(), default_caps::held(&PrefixMapping::new(digits), topology, closed.clone())),
            (mapping.apply(&plan).ok(), default_caps::held(mapping, topology, closed.chain(held))),
        ];
        for (result, staying) in results {
            let Some(result) = result else { continue };
            let own = survived_by(&result, topology);
            let bare = default_caps::bare(topology, result.num_bases(), rules, &staying);
            let caps = LEVELS.map(|level| (level, domains::cap(bare, level))).into();
            let has_excess = excess::of_mapping(&result, topology, &caps) > 0;
            let mut better =
                iproduct!(0..3, 0..3, 0..3).map(<[usize; 3]>::from).filter(|losses| *losses > own);
            let better = better.find(|&losses| can_survive(losses, &instance, &staying));
            // The excess counts all levels alike: see the known gap below. `placement::prices` judges it.
            assert!(better.is_none() || has_excess, "{own:?}, and {better:?}");
            outdone += u32::from(better.is_some());
            if staying.is_empty() && !judge::has_max_loads(topology) {
                assert_eq!(own, best_row(&instance));
            } else {
                limited += u32::from(own < best_row(&instance));
            }
        }
    };
    for_all_core(2_000, satisfiable(Size::TINY), &mut test);
    for_all(4_000, satisfiable(Size::SMALL), &mut test);
    for_all(4_000, satisfiable(Size::SMALL).with_max_loads(), &mut test);
    figures::coverage("limited", limited);
    figures::quality("results with an excess that survive less than another mapping", outdone);
}

/// Three replicas in site `x` and two in the rack of site `y` are the same excess. No base survives the loss of a
/// site anyway, so the first would be safer.
#[test]
fn known_gap_an_excess_in_a_rack_costs_as_much_as_a_harmless_one_in_a_site() {
    let cluster =
        topology("a=x.r0.h.v b=x.r1.h.v c=x.r2.h.v d=y.r.h0.v e=y.r.h1.v f=z.r.h.v!locked");
    let first = bootstrap(&cluster, digits(1), Rules::new(4).unwrap());
    assert_eq!(survived_by(&first, &cluster), [0, 0, 1]);
    assert_eq!(survived_by(&filled(1, &["a", "b", "c", "d"], ""), &cluster), [0, 1, 1]);
}

#[test]
fn a_rebalance_after_a_bootstrap_or_a_rebalance_moves_nothing() {
    for_all_core(2_000, satisfiable(Size::SMALL), |instance, seed| {
        let mut instance = instance.with_default_rules(seed);
        if seed.is_multiple_of(4) {
            instance = instance.with_put_locked();
        }
        let Instance { topology, mapping, rules, .. } = &instance;
        let first =
            PrefixMapping::bootstrap(topology, mapping.digits(), &BootstrapOptions::new(*rules));
        let options = rebalancing(*rules);
        if let Ok(first) = first {
            assert_eq!(first.rebalance(topology, &options).unwrap().moves(), 0);
        }
        if let Ok(plan) = mapping.rebalance(topology, &options)
            && let Some(next) = next_plan(&plan, &mapping.apply(&plan).unwrap(), topology, &options)
        {
            assert_eq!(next.moves(), 0);
        }
    });
}

#[test]
fn no_limit_changes_the_default_caps_of_a_plan() {
    let mut loosened = 0;
    for_all_core(4_000, satisfiable(Size::SMALL), |instance, seed| {
        let instance = instance.with_default_rules(seed);
        let Instance { topology, mapping, rules, .. } = &instance;
        let held = instance.some_services();
        let drained = instance.near_one().filter(|name| !held.contains(name));
        let options = rebalancing(*rules).hold(&held).drain(drained);
        let remaining = domains::drained(topology, drained);
        let staying = default_caps::held(mapping, &remaining, held.iter().copied());
        // The default caps never cause a refusal.
        let plan = match mapping.rebalance(topology, &options) {
            Ok(plan) => plan,
            Err(RebalanceError::Unsatisfiable(error)) if error.max_load.is_some() => return,
            Err(_) => {
                let uncapped = default_caps::best(*rules, |_| false);
                return assert!(mapping.rebalance(topology, &options.rules(uncapped)).is_err());
            }
        };
        // A repair holds the drained service too.
        if judge::lacks_room(&plan) {
            return;
        }
        let bare = default_caps::bare(&remaining, mapping.num_bases(), *rules, &staying);
        let bare = LEVELS.map(|level| bare.stated_cap(level));
        assert_eq!(LEVELS.map(|level| plan.rules().unwrap().bare_cap(level)), bare);
        let of_goal = plan.goal().unwrap().rules();
        let again = mapping.rebalance(topology, &options.rules(of_goal)).unwrap();
        // A goal states the caps that limits haven't loosened, and these can change the other bare caps.
        assert!(
            plan == again
                || (of_goal != plan.rules().unwrap().to_rules() && plan.rules() != again.rules())
        );
        loosened += usize::from(bare != caps(&plan));
    });
    figures::coverage("loosened", loosened);
}

#[test]
fn default_caps_leave_each_freed_replica_a_place() {
    let mut planned = 0;
    for_all(8_000, satisfiable(Size::SMALL), |instance, _| {
        let Instance { topology, mapping, rules, .. } = &instance;
        let decommission =
            |rules| mapping.decommission(topology, instance.near_one(), &decommissioning(rules));
        match decommission(Rules::new(rules.replicas()).unwrap()) {
            Ok(plan) => planned += u32::from(!plan.is_empty()),
            Err(DecommissionError::Unsatisfiable(error)) if error.max_load.is_some() => {}
            // The caps have room for R replicas. Looser ones for a few larger bases would weaken all others.
            Err(_) if mapping.iter().any(|(_, row)| row.len() > rules.replicas().into()) => {}
            Err(error) => {
                assert!(decommission(notation::rules(rules.replicas(), 1)).is_err(), "{error}");
            }
        }
    });
    figures::coverage("planned", planned);
}

const RACKS: &str = "a=r1.h1.v b=r1.h2.v c=r2.h3.v d=r2.h4.v e=r3.h5.v f=r3.h6.v";

#[test]
fn the_caps_loosen_without_a_rack_and_tighten_when_it_returns() {
    let cluster = topology(RACKS);
    let options = RebalanceOptions::default();
    let first = bootstrap(&cluster, digits(1), Rules::default());

    let drain = first.rebalance(&cluster, &options.clone().drain(["r3"])).unwrap();
    assert_eq!((caps(&drain), drain.moves()), ([3, 2, 1], 16));
    let hold = first
        .rebalance(&cluster.with_down_named(["r3"]).unwrap(), &options.clone().hold(["r3"]))
        .unwrap();
    assert_eq!((caps(&hold), hold.moves()), ([3, 1, 1], 0));
    let back = first.apply(&drain).unwrap().rebalance(&cluster, &options).unwrap();
    assert_eq!((caps(&back), back.moves()), ([3, 1, 1], 16));
}

#[test]
fn a_decommission_counts_the_replicas_that_are_down() {
    let cluster = topology(RACKS).with_down_named(["r3"]).unwrap();
    let options = DecommissionOptions::default();
    let spread = filled(1, &["a", "c", "e"], "");
    assert_eq!(caps(&spread.decommission(&cluster, ["a"], &options).unwrap()), [3, 1, 1]);

    // The rack that is down has 16 replicas again, but none of the base that needs room.
    let crowded = filled(1, &["b", "c", "e"], "0: a b c | 1: b e f");
    assert_eq!(caps(&crowded.decommission(&cluster, ["a"], &options).unwrap()), [3, 2, 1]);
}

#[test]
fn a_stated_cap_replaces_its_default_and_other_rules_only_tighten() {
    let cluster = topology(RACKS);
    let in_force =
        |rules: Rules| LEVELS.map(|level| rules.in_force(&cluster, digits(1)).cap(level));
    let rules = Rules::default();
    assert_eq!(in_force(rules.at_most(Level::Rack, 2).unwrap()), [3, 2, 1]);
    assert_eq!(in_force(rules.at_most(Level::Rack, 3).unwrap()), [3, 3, 1]);
    assert_eq!(in_force(rules.min_dist(2.try_into().unwrap())), [3, 1, 1]);
    assert_eq!(in_force(rules.level(Level::Host).degradation(1).unwrap()), [3, 1, 1]);
}

#[test]
fn a_level_that_divides_nothing_follows_a_stated_cap() {
    let caps = |services, level| {
        let rules = Rules::default().at_most(level, 2).unwrap();
        LEVELS.map(|level| rules.in_force(&topology(services), digits(1)).cap(level))
    };
    assert_eq!(caps("a=x.r.h1.v b=x.r.h2.v c=y.r.h3.v d=z.r.h4.v", Level::Site), [2, 2, 1]);
    assert_eq!(caps("a=x.r.h1.v b=x.q.h2.v c=y.r.h3.v d=z.r.h4.v", Level::Site), [2, 1, 1]);
    assert_eq!(caps("a=r1.h1.v b=r1.h1.w c=r2.h2.v d=r3.h3.v", Level::Rack), [3, 2, 2]);
    // A host that is down still divides its rack.
    assert_eq!(caps("a=r1.h1.v b=r1.h2.v!down c=r2.h3.v d=r3.h4.v", Level::Rack), [3, 2, 1]);
}

#[test]
fn a_bootstrap_is_refused_exactly_if_unready_services_would_allow_tighter_caps() {
    let mut refused = 0;
    for_all_core(3_000, satisfiable(Size::SMALL).mostly_default(), |instance, _| {
        let Instance { topology, mapping, rules, .. } = &instance;
        let ready =
            topology.services().iter().map(|service| service.clone().with_up(true).with_score(1));
        let [now, ready] = [topology, &notation::with_services(topology, ready)].map(|topology| {
            let rules =
                default_caps::in_force(topology, mapping.num_bases(), *rules, &Staying::new());
            LEVELS.map(|level| default_caps::most_in(rules, level))
        });
        let bootstrap = |topology| {
            PrefixMapping::bootstrap(topology, mapping.digits(), &BootstrapOptions::new(*rules))
        };
        let is_refused = matches!(bootstrap(topology), Err(BootstrapError::NotReady { .. }));
        assert_eq!(is_refused, ready.iter().zip(now).any(|(&ready, now)| ready < now));
        assert!(bootstrap(&domains::without_unready(topology)).is_ok());
        refused += u32::from(is_refused);
    });
    figures::coverage("refused", refused);
}

/// Five replicas survive either a site, with two in a rack, or two racks, with three in a site.
#[test]
fn the_loss_of_a_site_counts_before_that_of_two_racks() {
    let cluster =
        topology("a=s1.r1.h.v b=s1.r2.h.v c=s1.r3.h.v d=s2.r.h1.v e=s2.r.h2.v f=s3.r.h.v");
    let rules = Rules::new(5).unwrap().in_force(&cluster, digits(1));
    assert_eq!(LEVELS.map(|level| rules.cap(level)), [2, 2, 1]);
}

#[test]
fn a_stored_plan_means_its_own_caps() {
    let cluster = topology(RACKS);
    let crowded = filled(0, &["a", "b", "c"], "");
    let plan = crowded.rebalance(&cluster, &RebalanceOptions::default()).unwrap();
    let json: serde_json::Value = serde_json::from_str(&plan.to_json()).unwrap();
    assert_eq!(json["at_most"], serde_json::json!({"site": 3, "rack": 1, "host": 1}));

    // A file without caps has none, although the cluster allows some.
    let loose = crowded.rebalance(&cluster, &RebalanceOptions::new(notation::rules(3, 1))).unwrap();
    let mut json: serde_json::Value = serde_json::from_str(&loose.to_json()).unwrap();
    json["at_most"] = serde_json::json!({});
    let stored = Plan::from_json(json.to_string()).unwrap();
    assert_eq!(caps(&stored), [3, 3, 3]);
    assert!(stored.verify(&crowded, &cluster).is_ok());
    assert!(!crowded.check(&cluster, &CheckOptions::default()).is_valid());
}

#[test]
fn no_operation_starts_a_base_empty_unasked() {
    let mut refused = 0;
    for_all(4_000, satisfiable(Size::SMALL), |instance, _| {
        let Instance { topology, mapping, rules, .. } = &instance;
        let is_up = |name| domains::find(topology, name).is_some_and(Service::is_up);
        let is_new = mapping.iter().all(|(_, row)| row.len() == 0);
        let gives_up_data = |plan: &Plan| {
            let mut receiving = plan.changes().filter(|change| change.to.is_some());
            !is_new && receiving.any(|change| !mapping.services_of(change.base).any(is_up))
        };

        let options = RebalanceOptions::new(*rules);
        let rebalance = |options: &RebalanceOptions| mapping.rebalance(topology, options).ok();
        let asked = rebalance(&rebalancing(*rules)).unwrap();
        assert_eq!(rebalance(&options), Some(asked).filter(|plan| !gives_up_data(plan)));
        refused += u32::from(rebalance(&options).is_none());

        let names = mapping.names().take(2).collect_vec();
        for dead in [DeadBases::Refuse, DeadBases::Leave] {
            let options = options.clone().dead(dead);
            let decommission = mapping.decommission(
                topology,
                &names,
                &DecommissionOptions::new(*rules).dead(dead),
            );
            let replacements = [false, true].map(|only| {
                let options = ReplaceOptions::new(options.clone()).only(only);
                mapping.replace(topology, names.iter().zip(instance.near_one()), &options).ok()
            });
            let plans = [rebalance(&options), decommission.ok()].into_iter().chain(replacements);
            assert!(!plans.flatten().any(|plan| gives_up_data(&plan)), "{dead:?}");
        }
    });
    figures::coverage("refused", refused);
}

#[test]
fn dead_and_missing_bases_are_errors_that_name_them() {
    let cluster = topology("a=h1.v!down b=h2.v c=h3.v");
    let options = RebalanceOptions::new(Rules::new(1).unwrap());
    let first = notation::base(digits(1), "7");

    let dead = filled(1, &["b"], "7: a | 9: a");
    let error = RebalanceError::DeadBases { count: 2, first };
    assert_eq!(dead.rebalance(&cluster, &options), Err(error.clone()));
    assert_eq!(
        dead.replace(&cluster, [("a", "c")], &ReplaceOptions::new(options.clone())),
        Err(ReplaceError::Rebalance(error))
    );
    let left = dead
        .replace(
            &cluster,
            [("a", "c")],
            &ReplaceOptions::new(options.clone().dead(DeadBases::Leave)),
        )
        .unwrap();
    assert!(dead.apply(&left).unwrap().services_of(first).eq(["a"]));

    let truncated = mapping(1, "0: b | 1: b | 2: b | 3: b | 4: b | 5: b | 6: b");
    let error = RebalanceError::MissingBases { count: 9, first };
    assert_eq!(truncated.rebalance(&cluster, &options), Err(error));
    assert_eq!(
        truncated
            .rebalance(&cluster, &options.clone().missing(MissingBases::Place))
            .unwrap()
            .moves(),
        9
    );
    assert_eq!(PrefixMapping::new(digits(1)).rebalance(&cluster, &options).unwrap().moves(), 16);
}
