//! A maximum load, a hold or a put lock costs only the safety that it has to.

use std::num::NonZeroU32;

use itertools::Itertools;
use meta0::operations::ReplaceOptions;
use meta0::reports::BreachKind;
use meta0::{
    BootstrapOptions, CheckOptions, DecommissionOptions, Digits, Level, Plan, PrefixMapping,
    RebalanceOptions, Rules, Service, Strategy, Topology,
};
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

use crate::default_caps::{self, Staying};
use crate::instance::{Size, for_all_core, satisfiable, seeds};
use crate::judges::excess::{self, Excess, Freedom};
use crate::notation::{self, digits, topology};
use crate::{depth, domains, figures, judge};

fn bootstrap(topology: &Topology, digits: Digits, rules: Rules) -> PrefixMapping {
    PrefixMapping::bootstrap(topology, digits, &BootstrapOptions::new(rules)).unwrap()
}

#[test]
fn a_bootstrap_exceeds_the_bare_caps_as_little_as_any_mapping() {
    let mut exceeded = 0;
    for_all_core(3_000, satisfiable(Size::SMALL).with_max_loads(), |instance, seed| {
        let instance = if seed % 3 == 0 { instance.with_put_locked() } else { instance };
        let topology = domains::without_unready(
            &Topology::new(instance.topology.services().to_vec()).unwrap(),
        );
        let rules = Rules::new(instance.rules.replicas()).unwrap();
        let empty = PrefixMapping::new(instance.mapping.digits());
        let Ok(first) =
            PrefixMapping::bootstrap(&topology, empty.digits(), &BootstrapOptions::new(rules))
        else {
            return;
        };

        let locked = default_caps::held(&empty, &topology, []);
        let bare = default_caps::bare(&topology, empty.num_bases(), rules, &locked);
        let mut open = domains::available(topology.services());
        open.retain(|service| !service.is_put_locked());
        let in_force = default_caps::in_force(&topology, empty.num_bases(), rules, &locked);
        let freedom = Freedom { in_force, bare, open, stays: &|_, _| false };
        let excess = excess::of_mapping(&first, &topology, bare);
        assert_eq!(Some(excess), excess::least(&empty, &topology, &freedom));
        assert!(first.check(&topology, &CheckOptions::new(rules)).is_clean());
        exceeded += u32::from(excess != [0; 3]);
    });
    figures::coverage("exceeded", exceeded);
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Operation {
    Rebalance,
    Decommission,
    Replace,
}

/// A cluster whose last failure domain is small, and a change under a limit there.
#[derive(Debug)]
struct Squeeze {
    /// The cluster before the change, without limits.
    old: Topology,
    topology: Topology,
    options: RebalanceOptions,
    operation: Operation,
    /// A service that is down or has to leave.
    leaver: Option<String>,
    digits: Digits,
    rules: Rules,
    limit: Limit,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Limit {
    Hold,
    PutLock,
    MaxLoad,
}

/// The service that joins for a replacement.
const NEW: &str = "new";

impl Squeeze {
    fn draw(seed: u64) -> Self {
        let rng = &mut StdRng::seed_from_u64(seed);
        let digits = digits(if rng.random_ratio(1, 4) { 2 } else { 1 });
        let rules = Rules::new(*[3, 3, 4, 5].choose(rng).unwrap()).unwrap();
        let (mut services, small) = draw_services(rules, rng);
        let old = Topology::new(services.clone()).unwrap();
        let operation = *[
            Operation::Rebalance,
            Operation::Rebalance,
            Operation::Decommission,
            Operation::Replace,
        ]
        .choose(rng)
        .unwrap();
        let leaver = (operation != Operation::Rebalance || rng.random_bool(0.7))
            .then(|| if rng.random_bool(0.7) { small } else { rng.random_range(0..=small) });
        let mut options = RebalanceOptions::new(rules);
        if let Some(leaver) = leaver.filter(|_| rng.random()) {
            services[leaver] = services[leaver].clone().with_up(false);
        } else if let Some(leaver) = leaver {
            options = options.drain([services[leaver].address()]);
        }
        if rng.random_ratio(1, 5) {
            options = options.tolerance("10%".parse().unwrap());
        }

        // The services of the small domain are the last ones.
        let free = (small..services.len()).filter(|&index| Some(index) != leaver).collect_vec();
        let bases = u32::try_from(digits.count()).unwrap();
        let limit =
            *[Limit::Hold, Limit::PutLock, Limit::MaxLoad, Limit::MaxLoad].choose(rng).unwrap();
        for &index in &free {
            let share = bases / u32::try_from(free.len()).unwrap();
            let max_load = NonZeroU32::new(rng.random_range(share / 2..share));
            match limit {
                Limit::Hold => options = options.hold([services[index].address()]),
                Limit::PutLock => services[index] = services[index].clone().with_put_locked(true),
                Limit::MaxLoad => services[index] = services[index].clone().with_max_load(max_load),
            }
        }
        if operation == Operation::Replace || rng.random_ratio(1, 4) {
            let neighbour = services.choose(rng).unwrap().location().tokens().take(2).join(".");
            let new = Service::new(NEW, format!("{neighbour}.{NEW}.v").parse().unwrap());
            services.push(new.with_max_load(NonZeroU32::new(rng.random_range(0..bases))));
        }
        let leaver = leaver.map(|leaver| services[leaver].address().to_owned());
        Self {
            old,
            topology: Topology::new(services).unwrap(),
            options,
            operation,
            leaver,
            digits,
            rules,
            limit,
        }
    }

    fn plan(&self, mapping: &PrefixMapping) -> Option<Plan> {
        let Self { topology, options, leaver, .. } = self;
        match self.operation {
            Operation::Rebalance => mapping.rebalance(topology, options).ok(),
            Operation::Decommission => {
                let options = DecommissionOptions::new(self.rules)
                    .tolerance(options.get_tolerance())
                    .hold(options.get_hold());
                mapping.decommission(topology, leaver, &options).ok()
            }
            Operation::Replace => mapping
                .replace(topology, [(leaver.as_ref()?, NEW)], &ReplaceOptions::new(options.clone()))
                .ok(),
        }
    }

    /// The excess after the plan, and the least one. `None` if there is no plan.
    fn excesses(&self, mapping: &PrefixMapping) -> Option<[Excess; 2]> {
        let plan = self.plan(mapping)?;
        plan.verify(mapping, &self.topology).unwrap();
        let remaining = domains::drained(&self.topology, self.leaver.as_deref());
        let held: Staying = default_caps::held(
            mapping,
            &remaining,
            self.options.get_hold().iter().map(String::as_str),
        );
        let bare = default_caps::bare(&remaining, mapping.num_bases(), self.rules, &held);

        let mut open = domains::available(remaining.services());
        open.retain(|service| !held.contains_key(service.address()));
        let moves_others = self.operation != Operation::Decommission;
        let stays = |_, name: &str| {
            held.contains_key(name) || (!moves_others && Some(name) != self.leaver.as_deref())
        };
        let freedom = Freedom {
            in_force: notation::rules(self.rules.replicas(), 1),
            bare,
            open,
            stays: &stays,
        };
        let after = mapping.apply(&plan).unwrap();
        // `placement::repairs` judges the plans that lack room.
        if self.leaver.iter().any(|leaver| after.managed_bases(leaver).next().is_some())
            || judge::lacks_room(&plan)
        {
            return None;
        }
        Some([
            excess::of_mapping(&after, &remaining, bare),
            excess::least(mapping, &remaining, &freedom).unwrap(),
        ])
    }
}

/// Three to five sites or racks with one service on each host, and the index at which the last one begins.
fn draw_services(rules: Rules, rng: &mut StdRng) -> (Vec<Service>, usize) {
    let has_sites = rng.random_bool(0.4);
    let weights: &[u16] = if rng.random_ratio(1, 3) { &[1, 2, 4] } else { &[1] };
    let mut sizes = vec![rng.random_range(3..=6), rng.random_range(2..=4), rng.random_range(2..=3)];
    for _ in 3..rng.random_range(3..=rules.replicas().max(4)) {
        sizes.insert(2, rng.random_range(1..=3));
    }
    let mut text = Vec::new();
    for (domain, size) in sizes.iter().copied().enumerate() {
        for host in 0..size {
            let rack =
                if has_sites { format!("s{domain}.r{}", host % 2) } else { format!("s.r{domain}") };
            text.push(format!("a{domain}{host}={rack}.h{host}.v*{}", weights.choose(rng).unwrap()));
        }
    }
    (topology(&text.join(" ")).services().to_vec(), sizes.iter().rev().skip(1).sum())
}

/// Panics unless each plan leaves the least excess, if `is_exact` says so. Records the other plans.
fn assert_least_excess(
    start: impl Fn(&Squeeze) -> PrefixMapping,
    is_exact: impl Fn(&Squeeze) -> bool,
) {
    let mut exceeded = 0;
    let mut inexact = Inexact::default();
    for seed in seeds(depth::pick(60, 6_000)) {
        let squeeze = Squeeze::draw(seed);
        let Some([excess, least]) = squeeze.excesses(&start(&squeeze)) else { continue };
        if is_exact(&squeeze) {
            assert_eq!(excess, least, "seed {seed}");
            exceeded += usize::from(least != [0; 3]);
        } else {
            inexact.plans += 1;
            inexact.above_least += usize::from(excess != least);
            inexact.excess += excess.iter().sum::<usize>();
            inexact.least += least.iter().sum::<usize>();
        }
    }
    figures::coverage("exceeded", exceeded);
    figures::quality("with replicas that can't move", inexact);
}

/// Sums of the excess at all levels, for plans in which it depends on the replicas that can't move.
#[derive(Debug, Default, PartialEq)]
struct Inexact {
    plans: usize,
    above_least: usize,
    excess: usize,
    least: usize,
}

#[test]
fn a_change_of_a_safe_mapping_leaves_the_least_excess() {
    assert_least_excess(
        |squeeze| bootstrap(&squeeze.old, squeeze.digits, squeeze.rules),
        |squeeze| squeeze.limit != Limit::MaxLoad || squeeze.operation != Operation::Decommission,
    );
}

#[test]
fn a_change_of_a_poor_mapping_leaves_the_least_excess() {
    let by_hosts = |squeeze: &Squeeze| {
        let by_hosts = squeeze.old.services().iter().enumerate().map(|(host, service)| {
            Service::new(service.address(), format!("h{host}.v").parse().unwrap())
        });
        bootstrap(&Topology::new(by_hosts).unwrap(), squeeze.digits, squeeze.rules)
    };
    assert_least_excess(by_hosts, |squeeze| {
        squeeze.limit == Limit::MaxLoad && squeeze.operation != Operation::Decommission
    });
}

/// Racks of 4, 2 and 2 hosts. The last one has room for 14 of 16 bases.
const TIGHT: &str =
    "a=r1.h1.v b=r1.h2.v c=r1.h3.v d=r1.h4.v e=r2.h5.v f=r2.h6.v g=r3.h7.v<7 h=r3.h8.v<7";

fn exposed(mapping: &PrefixMapping, topology: &Topology) -> usize {
    mapping.bases_at_risk(topology, Level::Rack, 1).count()
}

#[test]
fn check_fails_for_a_mapping_that_spends_the_looser_cap_on_equal_loads() {
    let cluster = topology(TIGHT);
    let even = bootstrap(&cluster, digits(1), Rules::default().at_most(Level::Rack, 2).unwrap());
    assert_eq!(exposed(&even, &cluster), 8);
    assert!(!even.check(&cluster, &CheckOptions::default()).is_clean());

    let plan = even.rebalance(&cluster, &RebalanceOptions::default()).unwrap();
    assert_eq!((plan.moves(), exposed(&even.apply(&plan).unwrap(), &cluster)), (6, 2));
}

/// The loads are right, but 14 bases have one replica in `r3` and two in one other rack.
#[test]
fn a_base_that_misses_a_floor_is_invalid_and_a_rebalance_repairs_it() {
    let cluster = topology(&TIGHT.replace("e=r2.h5.v", "e=r2.h5.v i=r2.h9.v j=r2.h10.v"));
    let rows =
        ["a b g", "e f h", "c d h", "i j g"].into_iter().cycle().take(14).chain(["c d i", "j e a"]);
    let rows = rows.enumerate().map(|(base, row)| format!("{base:X}: {row}"));
    let poor = notation::mapping(1, &rows.collect_vec().join("|"));
    let options = CheckOptions::default().tolerance("30%".parse().unwrap());
    let report = poor.check(&cluster, &options);
    assert_eq!((report.count(BreachKind::BelowFloor), report.breaches()), (14, 14));
    assert_eq!(report.above_bare_caps(), 16);

    let plan = poor.rebalance(&cluster, &RebalanceOptions::default()).unwrap();
    let report = poor.apply(&plan).unwrap().check(&cluster, &options);
    assert_eq!((report.is_clean(), report.above_bare_caps()), (true, 2));
    assert!(plan.verify(&poor, &cluster).unwrap().is_minimal());
}

#[test]
fn a_plan_file_has_the_bare_caps_that_its_proof_needs() {
    let cluster = topology(TIGHT);
    let first = bootstrap(&topology(&TIGHT.replace("<7", "")), digits(1), Rules::default());
    let plan = first.rebalance(&cluster, &RebalanceOptions::default()).unwrap();
    assert!(
        Plan::from_json(plan.to_json()).unwrap().verify(&first, &cluster).unwrap().is_minimal()
    );

    let mut json: serde_json::Value = serde_json::from_str(&plan.to_json()).unwrap();
    assert_eq!(json["bare_caps"], serde_json::json!({"rack": 1}));
    json["bare_caps"]["rack"] = 2.into();
    assert!(Plan::from_json(json.to_string()).is_err());
    json.as_object_mut().unwrap().remove("bare_caps");
    assert!(Plan::from_json(json.to_string()).is_err());
    json.as_object_mut().unwrap().remove("floors");
    assert!(Plan::from_json(json.to_string()).unwrap().verify(&first, &cluster).is_err());
}

#[test]
fn the_rules_of_a_goal_give_the_same_shares_until_a_cap_is_set() {
    let cluster = topology(TIGHT);
    let first = bootstrap(&topology(&TIGHT.replace("<7", "")), digits(1), Rules::default());
    let plan = first.rebalance(&cluster, &RebalanceOptions::default()).unwrap();
    let after = first.apply(&plan).unwrap();
    let is_clean = |rules| after.check(&cluster, &CheckOptions::new(rules)).is_clean();

    let rules = plan.goal().unwrap().rules();
    assert!(is_clean(rules));
    // Stored rules in force have their bare caps, and so a default cap for this level.
    let in_force = serde_json::to_value(plan.rules().unwrap()).unwrap();
    assert_eq!(in_force["bare_caps"], serde_json::json!({"rack": 1}));
    assert_eq!(serde_json::from_value::<Rules>(in_force).unwrap(), rules);
    assert!(!is_clean(rules.at_most(Level::Rack, 2).unwrap()));
}

#[test]
fn each_strategy_fills_the_small_rack_first() {
    let unlimited = topology(&TIGHT.replace("<7", ""));
    let first = bootstrap(&unlimited, digits(1), Rules::default());
    let cluster = topology(&TIGHT.replace("<7", "<13"));
    for strategy in [Strategy::Optimal, Strategy::FewestBases, Strategy::MostAvailability] {
        let plan =
            first.decommission(&cluster, ["h"], &DecommissionOptions::default().strategy(strategy));
        assert_eq!(exposed(&first.apply(&plan.unwrap()).unwrap(), &cluster), 3, "{strategy:?}");
    }
    let plan =
        first.decommission_with(&cluster, ["h"], &DecommissionOptions::default(), |_| Some(0));
    assert_eq!(exposed(&first.apply(&plan.unwrap()).unwrap(), &cluster), 3);
}

/// The even cap of the site `s1` is 1, and so below its bare cap.
#[test]
fn each_strategy_keeps_an_even_cap_below_the_bare_cap() {
    let cluster = topology(
        "a=s2.r0.h0.v b=s2.r0.h1.v c=s2.r2.h2.v d=s1.r1.h3.v<4 e=s1.r2.h4.v<8 f=s1.r0.h5.v<2 g=s2.r0.h6.v<4",
    );
    let rows =
        (0..16).map(|base| format!("{base:X}: a g {}", if base % 2 == 0 { "f" } else { "d" }));
    let first = notation::mapping(1, &rows.collect_vec().join("|"));
    let options = DecommissionOptions::new(Rules::default().spread(true));
    let greedy = options.clone().strategy(Strategy::FewestBases);
    for plan in [
        first.decommission(&cluster, ["a"], &greedy).unwrap(),
        first.decommission_with(&cluster, ["a"], &options, |_| Some(0)).unwrap(),
    ] {
        assert_eq!(plan.verify(&first, &cluster).unwrap().moves(), 16);
    }
}
