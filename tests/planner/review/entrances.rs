//! Equal input gets the same answer through each entrance of the library, also after serde.

use std::fmt::Debug;

use itertools::Itertools;
use meta0::files::{RulesFile, Setup, with_digits};
use meta0::review::{Concern, Mistake, Objection, Review, Wish};
use meta0::{
    BootstrapOptions, CheckOptions, DecommissionOptions, Level, PrefixMapping, RebalanceError,
    RebalanceOptions, Rules, Service, Topology,
};
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::instance::seeds;
use crate::notation::{digits, filled, topology};
use crate::{depth, figures};

const SIZES: [&str; 4] = ["960 GB", "1 TB", "4 TB", "7.68 TB"];

/// One cluster and its rules, as JSON that people write.
#[derive(Debug)]
struct Input {
    services: Vec<Value>,
    mapping: PrefixMapping,
    rules: Value,
}

impl Input {
    fn draw(rng: &mut StdRng) -> Self {
        let racks = rng.random_range(1..=5);
        let has_sizes = rng.random();
        let mut services = (0..rng.random_range(8..=12))
            .map(|host| {
                let location = format!("r{}.h{host}.d", host % racks);
                let mut service = json!({"address": format!("s{host}"), "location": location});
                if has_sizes {
                    service["size"] = json!(SIZES.choose(rng));
                }
                service
            })
            .collect_vec();
        let replicas = rng.random_range(2..=5);
        let first = BootstrapOptions::new(Rules::new(replicas).unwrap()).seed(rng.random());
        let mut mapping =
            PrefixMapping::bootstrap(&typed(&services[1..]), digits(1), &first).unwrap();

        let mut rules = json!({});
        let mut happens = || rng.random_ratio(1, 5);
        let is_retired = happens();
        if is_retired {
            // The mapping in memory still has the name of this service.
            let drain = RebalanceOptions::new(Rules::new(replicas).unwrap()).drain(["s7"]);
            mapping =
                mapping.apply(&mapping.rebalance(&typed(&services[1..]), &drain).unwrap()).unwrap();
            services.remove(7);
            rules["drained"] = json!(["s7"]);
        } else if happens() {
            rules["drained"] = json!(["s1"]);
        }
        if happens() {
            services[1]["up"] = json!(false);
            if happens() || happens() {
                rules["held"] = json!(["s1"]);
            }
        }
        if happens() {
            services[0].as_object_mut().unwrap().remove("size");
        }
        if happens() {
            let base = digits(1).base(3).unwrap();
            let row = mapping.services_of(base).chain(["s0"]).map(str::to_owned).collect_vec();
            mapping.assign_services(base, row).unwrap();
        }
        if happens() {
            rules["at_most"] = json!({"rack": 4});
        }
        if happens() {
            rules["replicas"] = json!(rng.random_range(2..=5));
        }
        Self { services, mapping, rules }
    }

    fn options(&self) -> RebalanceOptions {
        let mut rules = Rules::default();
        if let Some(replicas) = self.rules["replicas"].as_u64() {
            rules = rules.with_replicas(replicas.try_into().unwrap()).unwrap();
        }
        if !self.rules["at_most"].is_null() {
            rules = rules.at_most(Level::Rack, 4).unwrap();
        }
        let names = |key| self.rules[key][0].as_str();
        RebalanceOptions::new(rules).drain(names("drained")).hold(names("held"))
    }
}

/// The cluster as a program builds it, one service after another.
fn typed(services: &[Value]) -> Topology {
    services.iter().fold(Topology::new([]).unwrap(), |cluster, entry| {
        let text = |key: &str| entry[key].as_str();
        let mut service =
            Service::new(text("address").unwrap(), text("location").unwrap().parse().unwrap());
        if let Some(size) = text("size") {
            service = service.with_size(size.parse().unwrap());
        }
        cluster.with(service.with_up(entry["up"] != false)).unwrap()
    })
}

/// A value after a round trip through serde, which has to be equal.
fn stored<T: Serialize + DeserializeOwned + PartialEq + Debug>(value: &T) -> T {
    let read = serde_json::from_str(&serde_json::to_string(value).unwrap()).unwrap();
    assert_eq!(*value, read);
    read
}

fn rules_file(rules: Value) -> RulesFile {
    serde_json::from_value(rules).unwrap()
}

/// The plan, the step and the objection, or the refusal.
fn answer(setup: &Setup) -> Value {
    let review = match setup.review(&Wish::rebalance()) {
        Ok(review) => review,
        Err(refusal) => return json!(refusal.error.to_string()),
    };
    // The reason for a missing size names its place in a list.
    let objection = review.objection().map(|objection| match objection {
        Objection::Mistake(mistake) => mistake.fact(),
        other => other.to_string(),
    });
    json!([review.plan, review.next_step().ok(), objection, review.drawbacks])
}

fn has_other_replicas(review: &Review) -> bool {
    review.mistakes.iter().any(|mistake| matches!(mistake, Mistake::OtherReplicas { .. }))
}

#[test]
fn each_entrance_gives_the_same_plan_or_the_same_objection() {
    let (mut plain_plans, mut refused, mut gone) = (0, 0, 0);
    for seed in seeds(depth::cases(4_000)) {
        let input = Input::draw(&mut StdRng::seed_from_u64(seed));
        let (cluster, options, mapping) = (typed(&input.services), input.options(), &input.mapping);
        let file = rules_file(input.rules.clone());
        let list = json!(input.services);
        let read = with_digits::serialize(mapping, serde_json::value::Serializer).unwrap();
        let read = with_digits::deserialize(read).unwrap();
        assert_eq!(read, *mapping);

        let setup = Setup::new(cluster.clone(), mapping.clone(), options.clone());
        let of_files = file.apply(&list.to_string(), &mapping.to_json()).unwrap();
        let expected = answer(&setup);
        let services = Topology::new(stored(&cluster.services().to_vec())).unwrap();
        for (entrance, other) in [
            ("stored", Setup::new(stored(&cluster), read.clone(), stored(&options))),
            ("stored services", Setup::new(services, read.clone(), stored(&of_files.options))),
            (
                "serde",
                Setup::new(serde_json::from_value(list).unwrap(), read.clone(), options.clone()),
            ),
            ("typed", stored(&file).setup(&cluster, mapping.clone()).unwrap()),
            ("stored list", file.setup(&stored(&of_files.topology), read.clone()).unwrap()),
            ("files", of_files),
        ] {
            // The options of a setup lack the names that are gone.
            if entrance != "stored services" || input.rules["drained"][0] != "s7" {
                assert_eq!(answer(&other), expected, "{entrance}, seed {seed}: {input:?}");
            }
        }

        let result = mapping.rebalance(&cluster, &options);
        assert_eq!(result, read.rebalance(&stored(&cluster), &stored(&options)), "seed {seed}");
        let Ok(review) = setup.review(&Wish::rebalance()) else { continue };
        let is_stated = !input.rules["replicas"].is_null();
        assert!(
            is_stated || review.approved_plan().map_or(0, meta0::Plan::removals) == 0,
            "seed {seed}"
        );
        match result {
            Err(RebalanceError::OtherReplicas { .. }) => {
                assert!(has_other_replicas(&review), "seed {seed}");
                refused += 1;
            }
            Err(RebalanceError::UnknownService { service }) => {
                assert_eq!(review.find(Concern::Gone).unwrap().names, [service], "seed {seed}");
                gone += 1;
            }
            // A review leaves out the bases that would get no master.
            Ok(plan) if review.options.get_hold_bases().is_empty() => {
                assert!(plan == review.plan && !has_other_replicas(&review), "seed {seed}");
                plain_plans += 1;
            }
            other => assert!(other.is_ok(), "seed {seed}: {other:?}"),
        }
        let check = setup.review(&Wish::check()).unwrap().safety.check_before;
        let plain = mapping.check(&cluster, &CheckOptions::new(options.get_rules()));
        assert_eq!(
            plain.rules().to_rules().replicas(),
            check.rules().to_rules().replicas(),
            "seed {seed}"
        );
    }
    figures::coverage("plain plans", plain_plans);
    figures::coverage("refused for their replicas", refused);
    figures::coverage("with a name that is gone", gone);
}

#[test]
fn an_assigned_topology_gets_the_weights_and_limits_of_the_rules() {
    for seed in seeds(depth::cases(1_500)) {
        let rng = &mut StdRng::seed_from_u64(seed);
        let Input { mut services, mapping, mut rules } = Input::draw(rng);
        // The rules have the sizes, and the list has none.
        let sizes = services.iter_mut().filter_map(|service| {
            let size = service.as_object_mut()?.remove("size")?;
            Some((service["address"].as_str()?.to_owned(), size))
        });
        rules["size"] = sizes.collect();
        for (key, value) in [
            ("weight", json!({"r0": 2})),
            ("max_load", json!({"*": 14, "s0": 3})),
            ("at_most", json!({"r0": 4})),
            ("drained", json!(["s0"])),
        ] {
            if rng.random() {
                rules[key] = value;
            }
        }
        let file = rules_file(rules);
        let (before, after) = (typed(&services[1..]), typed(&services));
        let expected = answer(&file.setup(&after, mapping.clone()).unwrap());

        let mut setup = file.setup(&before, mapping).unwrap();
        let joined = setup.topology.with(typed(&services[..1]).services()[0].clone()).unwrap();
        for assigned in [stored(&joined), after] {
            setup.topology = assigned;
            assert_eq!(answer(&setup), expected, "seed {seed}: {file:?}");
        }
    }
}

#[test]
fn a_service_that_is_down_and_has_lost_all_bases_does_not_change_a_plan() {
    let cluster = topology("a=h1.d b=h2.d c=h3.d d=h4.d e=h5.d f=h6.d g=h7.d");
    let first = filled(2, &["a", "b", "c"], "");
    let drain = first.decommission(&cluster, ["a"], &DecommissionOptions::default()).unwrap();
    let in_memory = first.apply(&drain).unwrap();
    let read = PrefixMapping::from_json(in_memory.to_json(), digits(2)).unwrap();
    let cluster = cluster.with_up("a", false).unwrap();
    let options = RebalanceOptions::default();
    assert_eq!(in_memory.rebalance(&cluster, &options), read.rebalance(&cluster, &options));
}

#[test]
fn default_options_keep_five_replicas_in_each_operation() {
    let cluster = topology("a=h1.d b=h2.d c=h3.d d=h4.d e=h5.d f=h6.d");
    let mapping = filled(1, &["a", "b", "c", "d", "e"], "");
    let plans = [
        mapping.rebalance(&cluster, &serde_json::from_str("{}").unwrap()).unwrap(),
        mapping.decommission(&cluster, ["a"], &DecommissionOptions::default()).unwrap(),
        mapping
            .replace(
                &cluster,
                [("a", "f")],
                &meta0::operations::ReplaceOptions::new(RebalanceOptions::default()),
            )
            .unwrap(),
    ];
    for plan in plans {
        let after = mapping.apply(&plan).unwrap();
        assert!(plan.moves() > 0 && after.iter().all(|(_, row)| row.len() == 5), "{plan}");
        assert!(after.check(&cluster, &CheckOptions::default()).is_valid());
    }
    assert_ne!(RebalanceOptions::default(), RebalanceOptions::new(Rules::new(3).unwrap()));
}

#[test]
fn serde_rejects_the_keys_of_a_service_that_it_would_misread() {
    for key in ["is_up", "size_tb"] {
        let list = json!([{"address": "a", "location": "h.d", key: false}]);
        let errors = [
            serde_json::from_value::<Topology>(list.clone()).unwrap_err(),
            serde_json::from_value::<Vec<Service>>(list).unwrap_err(),
        ];
        assert!(errors.iter().all(|error| error.to_string().contains(key)), "{errors:?}");
    }
}

#[test]
fn a_weight_counts_in_the_unit_of_the_sizes() {
    let list = json!([{"address": "a", "location": "h1.d", "size": "4 TB"}, {"address": "b", "location": "h2.d", "size": "7.68 TB"}]);
    let cluster = serde_json::from_value::<Topology>(list).unwrap();
    let cluster = cluster.with_weight("a", 8.try_into().unwrap()).unwrap();
    assert!(stored(&cluster).services().iter().map(|service| service.weight().get()).eq([25, 24]));
}

#[test]
fn the_gaps_of_a_list_are_compared_and_stored() {
    let current = topology("a=h1.d b=h2.d");
    let listed = current.without_named(["b"]).unwrap();
    for with_gaps in [listed.with_states_of(&current).unwrap(), listed.clone().with_skipped_rows()]
    {
        assert_ne!(stored(&with_gaps), listed);
    }
}

#[test]
fn a_drain_wins_over_a_hold_only_for_a_service_that_is_down() {
    let cluster = topology("a=r1.h1.d b=r1.h2.d c=r2.h3.d d=r3.h4.d e=r4.h5.d");
    let mapping = filled(1, &["a", "c", "d"], "");
    let options = RebalanceOptions::default().drain(["a"]).hold(["r1"]);
    let refused = mapping.rebalance(&cluster, &options);
    assert_eq!(refused, Err(RebalanceError::HeldAndDrained { service: "a".into() }));
    let plan = mapping.rebalance(&cluster.with_down_named(["a"]).unwrap(), &options).unwrap();
    assert!(plan.held().eq(["b"]) && mapping.apply(&plan).unwrap().managed_bases("a").count() == 0);
}
