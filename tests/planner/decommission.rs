//! `decommission` against the oracle and the worked examples, and its properties.

mod strategies;

use itertools::Itertools;
use meta0::{
    Base, BootstrapOptions, DecommissionError, DecommissionOptions, Digits, Level, Plan,
    PrefixMapping, Rules, Tolerance, Topology,
};

use crate::examples::vectors::vectors;
use crate::instance::{Instance, Leavers, Size, for_all, for_all_core, satisfiable};
use crate::judge::{self, Caps};
use crate::notation::{
    self, base, decommissioning, digits, mapping, rebalancing, rules, show, topology,
};
use crate::oracle::{self, DecommissionCost};
use crate::{bands, domains, figures};

/// The input of a decommission.
struct Request<'a> {
    mapping: &'a PrefixMapping,
    topology: &'a Topology,
    services: Vec<&'a str>,
    /// The bases that the services lose. `None` means all their bases.
    bases: Option<&'a [Base]>,
    rules: Rules,
    tolerance: Tolerance,
}

impl<'a> Request<'a> {
    fn drawn(instance: &'a Instance, leavers: &'a Leavers) -> Self {
        Self {
            mapping: &instance.mapping,
            topology: &instance.topology,
            services: leavers.services.iter().map(String::as_str).collect(),
            bases: leavers.bases.as_deref(),
            rules: instance.rules,
            tolerance: instance.tolerance,
        }
    }

    fn options(&self) -> DecommissionOptions {
        let options = decommissioning(self.rules).tolerance(self.tolerance);
        match self.bases {
            Some(bases) => options.bases(bases.iter().copied()),
            None => options,
        }
    }

    fn plan(&self) -> Result<Plan, DecommissionError> {
        self.mapping.decommission(self.topology, &self.services, &self.options())
    }

    /// The answer of the oracle. `None` if the decommission is impossible.
    fn least_cost(&self) -> Option<DecommissionCost> {
        let Self { mapping, topology, rules, tolerance, bases, .. } = *self;
        oracle::least_decommission(mapping, topology, rules, tolerance, &self.services, bases)
    }

    /// Panics unless the plan replaces exactly the requested replicas, within the rules. Returns the
    /// recounted cost of the plan.
    #[track_caller]
    fn judge(&self, plan: &Plan) -> DecommissionCost {
        let Self { mapping, topology, rules, tolerance, .. } = *self;
        let before = mapping.resolve(topology);
        let after = mapping.apply(plan).expect("a plan for this mapping").resolve(topology);
        judge::assert_max_loads_kept(&before, &after, topology);
        assert_eq!(plan.moves(), judge::moves_between(&before, &after));

        // Services that lose only some bases keep their shares.
        let drained = if self.bases.is_none() { self.services.clone() } else { Vec::new() };
        let kept = bands::Kept::of(plan, mapping, topology, rules);
        let caps = Caps::keeping(topology, before.digits(), rules, drained.clone(), &kept);
        for base in before.digits().bases() {
            self.judge_base(base, &before, &after, &caps);
        }

        let remaining = domains::drained(topology, drained);
        let distance = judge::distance_keeping(&after, &remaining, rules, tolerance, &kept);
        DecommissionCost { moves: plan.moves() as u64, service_distance: distance.services }
    }

    #[track_caller]
    fn judge_base(
        &self,
        base: Base,
        before: &PrefixMapping,
        after: &PrefixMapping,
        caps: &Caps<'_>,
    ) {
        let old = before.services_of(base).unique().collect_vec();
        let new = after.services_of(base).unique().collect_vec();
        assert_eq!(new.len(), old.len(), "base {base} keeps its number of replicas");

        let is_selected = self.bases.is_none_or(|bases| bases.contains(&base));
        let must_leave = |name: &&str| is_selected && self.services.contains(name);
        for name in old.iter().filter(|name| !must_leave(name)) {
            assert!(new.contains(name), "base {base} stays on {name}");
        }
        if old.iter().any(must_leave) {
            assert!(!new.iter().any(must_leave), "base {base} leaves the services");
            let known = |name: &&str| domains::find(self.topology, name);
            let staying =
                old.iter().filter(|name| !must_leave(name)).filter_map(known).collect_vec();
            // Without the leaving services, a default cap can be tighter than the one that the base had.
            if judge::crowded_by(&[], &staying, caps).is_empty() {
                assert_eq!(judge::judge_row(after.services_of(base), caps), Ok(()), "base {base}");
            }
            let services = new.iter().filter_map(known).collect_vec();
            assert_eq!(judge::crowded_by(&staying, &services, caps), [].into(), "base {base}");
        }
    }
}

#[test]
fn the_vectors_have_their_proven_costs() {
    for vector in vectors() {
        let Some(wanted) = vector.expected.and_then(|expected| expected.decommission) else {
            continue;
        };
        let request = Request {
            mapping: &vector.mapping,
            topology: &vector.topology,
            services: wanted.services.iter().map(String::as_str).collect(),
            bases: wanted.bases.as_deref(),
            rules: vector.rules,
            tolerance: Tolerance::default(),
        };
        let plan = request.plan();
        let cost = plan.as_ref().ok().map(|plan| request.judge(plan));
        assert_eq!(cost, wanted.cost, "{}: {:?}", vector.name, plan.err());
    }
}

/// Whether the decommission that a seed draws has a plan with changes.
fn has_changes(instance: &Instance, seed: u64) -> bool {
    Request::drawn(instance, &instance.leavers(seed)).plan().is_ok_and(|plan| !plan.is_empty())
}

#[expect(clippy::needless_pass_by_value, reason = "a property gets its instance")]
fn assert_matches_oracle(instance: Instance, seed: u64) {
    let leavers = instance.leavers(seed);
    let request = Request::drawn(&instance, &leavers);
    let plan = request.plan();
    let least = request.least_cost();
    // `placement::prices` judges a repair.
    if plan.as_ref().is_ok_and(judge::lacks_room) {
        return assert_eq!(least, None, "{leavers:?}");
    }
    let cost = plan.as_ref().ok().map(|plan| request.judge(plan));
    assert_eq!(cost, least, "{leavers:?}: {:?}", plan.err());
}

#[test]
fn the_loads_are_as_close_to_their_bands_as_the_oracles() {
    let small = satisfiable(Size::SMALL).every(3, Size::TINY).mostly_default();
    for_all_core(4_000, small.only(has_changes), assert_matches_oracle);
    for_all(
        100,
        satisfiable(Size::MIDDLE).mostly_default().only(has_changes),
        assert_matches_oracle,
    );
}

#[test]
fn the_oracle_confirms_each_refusal_and_each_empty_plan() {
    let small = satisfiable(Size::SMALL).every(3, Size::TINY).mostly_default();
    let idle = small.only(|instance, seed| !has_changes(instance, seed));
    for_all(12_800, idle.with_rare(&[15_617]), assert_matches_oracle);
}

#[test]
fn unknown_replicas_are_replaced_although_spread_and_a_maximum_load_keep_the_others() {
    let topology = &topology("a=v0*2 b=s2.r0.h0.v0<6 c=r1.h0.v0 d=r0.h1.v0 e=h2.v0*3");
    let rows = "0: b e | 1: e | 2: d e | 3: b e x | 4: b d | 5: e | 6: b d | 7: b d x | 8: d e x | 9: b e | \
                A: b d | B: b | C: b x | D: b e x | E: d | F: d e x";
    let request = Request {
        mapping: &mapping(1, rows),
        topology,
        services: vec!["d", "x"],
        bases: Some(&["3", "7", "8", "D"].map(|name| base(digits(1), name))),
        rules: Rules::new(3).unwrap().level(Level::Host).spread(true),
        tolerance: Tolerance::ZERO,
    };
    assert_eq!(request.least_cost(), None);
    let plan = request.plan().unwrap();
    assert_eq!(plan.changes().map(|change| change.from).collect_vec(), [Some("x"); 3]);
}

#[test]
fn an_empty_list_of_bases_means_none() {
    let topology = topology("a=h1 b=h2 c=h3 d=h4");
    let mapping = mapping(0, ": a b c");
    let options = decommissioning(notation::rules(3, 1)).bases([]);
    assert!(mapping.decommission(&topology, &["a"], &options).unwrap().is_empty());
    let options = decommissioning(notation::rules(3, 1));
    let plan = mapping.decommission(&topology, &["a"], &options).unwrap();
    assert_eq!(show(&mapping.apply(&plan).unwrap()), ": b c d");
}

#[test]
fn only_the_named_bases_move() {
    let topology = topology("a=h1 b=h2");
    let mapping = mapping(1, "0: a | 1: a | 2: b");
    let rules = notation::rules(1, 1);
    let options = decommissioning(rules).bases([base(digits(1), "1")]);
    let plan = mapping.decommission(&topology, &["a"], &options).unwrap();
    assert_eq!(show(&mapping.apply(&plan).unwrap()), "0: a | 1: b | 2: b");
}

#[test]
fn a_second_drain_never_refills_the_first() {
    let mut planned = 0;
    for_all_core(3_000, satisfiable(Size::SMALL), |instance, _| {
        let Instance { topology, mapping, rules, .. } = instance;
        let [first, .., second] = topology.services() else { return };
        let first = first.address();
        let second = second.address();

        let options = decommissioning(rules);
        let Ok(plan) = mapping.decommission(&topology, &[first], &options) else { return };
        let after = mapping.apply(&plan).unwrap();

        let options = options.drain([first]);
        let Ok(plan) = after.decommission(&topology, &[second], &options) else { return };
        let after = after.apply(&plan).unwrap();
        assert_eq!(after.managed_bases(first).count(), 0);
        assert_eq!(after.managed_bases(second).count(), 0);
        planned += u32::from(!plan.is_empty());
    });
    figures::coverage("planned", planned);
}

#[test]
fn a_whole_rack_leaves_at_once() {
    // Four racks, each with three hosts of two volumes.
    let service = |index| format!("a{index:02}=r{}.h{}.v{}", index / 6, index % 6 / 2, index % 2);
    let topology = topology(&(0..24).map(service).join(" "));
    let rules = rules(3, 3);
    let empty = PrefixMapping::new(digits(1));
    let filling = empty.rebalance(&topology, &rebalancing(rules)).unwrap();
    let rack = topology.in_location("r1");
    let request = Request {
        mapping: &empty.apply(&filling).unwrap(),
        topology: &topology,
        services: rack.iter().map(|index| topology.services()[index.index()].address()).collect(),
        bases: None,
        rules,
        tolerance: Tolerance::default(),
    };
    let plan = request.plan().unwrap();
    assert_eq!(plan.moves(), 12);
    assert_eq!(Some(request.judge(&plan)), request.least_cost());
}

/// 24 services hold 3 × 65,536 replicas. A host with two of them leaves, and its rack stays.
#[test]
fn a_host_of_a_full_namespace_ends_empty_and_its_bases_stay_in_three_racks() {
    let service = |index| format!("a{index:02}=r{}.h{}.v{}", index / 6, index % 6 / 2, index % 2);
    let topology = topology(&(0..24).map(service).join(" "));
    let rules = rules(3, 3).cluster_level();
    let options = BootstrapOptions::new(rules);
    let before = PrefixMapping::bootstrap(&topology, Digits::MAX, &options).unwrap();

    let leavers = ["a00", "a01"];
    let plan = before.decommission(&topology, leavers, &decommissioning(rules)).unwrap();
    let after = before.apply(&plan).unwrap();

    assert_eq!(plan.moves(), 2 * 8192);
    let rack = |name: &str| name[1..].parse::<u8>().unwrap() / 6;
    for ((base, old), (_, new)) in before.iter().zip(&after) {
        let new = new.collect_vec();
        assert!(new.len() == 3 && new.iter().copied().map(rack).all_unique(), "{base}: {new:?}");
        assert!(old.clone().all(|name| new.contains(&name) != leavers.contains(&name)), "{base}");
    }
    // The 22 other services share the replicas: 196,608 / 22 = 8,936.7.
    let loads = after.iter().flat_map(|(_, row)| row).counts();
    assert_eq!(loads.values().minmax().into_option(), Some((&8936, &8937)));
}

#[test]
fn an_id_names_the_service() {
    let topology = topology("a#x=h1 b#y=h2 c#z=h3 d=h4");
    let mapping = mapping(0, ": a y c");
    let options = decommissioning(notation::rules(3, 1));
    for name in ["b", "y"] {
        let plan = mapping.decommission(&topology, &[name], &options).unwrap();
        assert_eq!(show(&mapping.apply(&plan).unwrap()), ": a c d", "{name}");
    }
}

#[test]
fn a_service_that_only_the_mapping_knows_is_decommissioned() {
    let topology = topology("a=h1 b=h2 c=h3");
    let mapping = mapping(0, ": a b dead");
    let options = decommissioning(notation::rules(3, 1));
    let plan = mapping.decommission(&topology, &["dead"], &options).unwrap();
    assert_eq!(show(&mapping.apply(&plan).unwrap()), ": a b c");
}

#[test]
fn a_replica_without_a_valid_place_is_an_error() {
    let topology = topology("a=h1.v1 b=h2.v1 c=h3.v1 d=h3.v2");
    let options = decommissioning(rules(3, 2));
    assert!(mapping(0, ": a b c").decommission(&topology, &["a"], &options).is_err());
    let plan = mapping(0, ": a b c").decommission(&topology, &["c"], &options).unwrap();
    assert_eq!(plan.moves(), 1);
}

#[test]
fn any_collection_of_strings_names_the_services() {
    let topology = topology("a=h1 b=h2 c=h3 d=h4 e=h5");
    let mapping = mapping(1, "0: a b c | 1: a b c");
    let options = decommissioning(notation::rules(3, 1));
    let plan = mapping.decommission(&topology, ["a"], &options).unwrap();
    assert_eq!(mapping.decommission(&topology, &["a".to_owned()], &options).unwrap(), plan);
    assert_eq!(mapping.decommission(&topology, vec!["a".to_owned()], &options).unwrap(), plan);
    assert_eq!(mapping.decommission(&topology, Some("a"), &options).unwrap(), plan);
}

#[test]
fn repeated_options_add_up() {
    let options = decommissioning(notation::rules(3, 1));
    let zero = base(digits(1), "0");
    let one = base(digits(1), "1");
    assert_eq!(options.clone().bases([zero]).bases([one]), options.clone().bases([zero, one]));

    let drains = options.drain(["d"]).drain(["e"]);
    assert_eq!(drains.get_drain(), ["d", "e"]);
    let topology = topology("a=h1 b=h2 c=h3 d=h4 e=h5");
    let mapping = mapping(1, "0: a b c | 1: a b c");
    assert!(mapping.decommission(&topology, ["a"], &drains).is_err());
}

#[test]
fn the_last_replica_that_is_up_is_moved_and_not_removed() {
    let topology = topology("a=h1.d b=h2.d!down c=h3.d!down d=h4.d e=h5.d");
    let before = mapping(0, ": a b c");
    let options = decommissioning(notation::rules(2, 1));
    let plan = before.decommission(&topology, ["a"], &options).unwrap();
    assert_eq!(plan.moves(), 1);
    assert_eq!(plan.removals(), 0);
    assert!(plan.is_minimal());
    plan.verify(&before, &topology).unwrap();
}
