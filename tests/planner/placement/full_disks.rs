//! A nearly full disk gets no further bases, through each entrance.

use std::assert_matches;

use itertools::Itertools;
use meta0::files::{RulesFile, Setup};
use meta0::input::ServiceList;
use meta0::review::{Concern, Mistake, Objection, Wish};
use meta0::{
    BootstrapOptions, CheckOptions, DecommissionOptions, MissingLocation, PrefixMapping,
    RebalanceOptions, Service, read_services,
};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde_json::json;

use crate::instance::{Cluster, seeds};
use crate::notation::{digits, filled, topology, with_services};
use crate::{depth, figures};

#[test]
fn no_plan_gives_a_nearly_full_disk_more_bases_and_each_verifies_without_the_statistics() {
    let (mut spared, mut empty) = (0, 0);
    for seed in seeds(depth::cases(3_000)) {
        let rng = &mut StdRng::seed_from_u64(seed);
        let mut cluster = Cluster::regular(&[rng.random_range(1..=4)], rng.random_range(4..=5), 1);
        let mapping = cluster.bootstrap(digits(1), seed);
        cluster.add_host(0);
        cluster.add_host(0);
        let roomy = cluster.topology().with_up("h0d0", rng.random()).unwrap();
        let mut with_space =
            |service: &Service| service.clone().with_free_space(rng.random_range(0..25));
        let listed =
            with_services(&roomy, roomy.services().iter().map(&mut with_space).collect_vec());
        let full = listed.services().iter().filter(|service| service.low_space().is_some());
        let load = |mapping: &PrefixMapping, service: &Service| {
            mapping.managed_bases(service.address()).count()
        };

        let options = RebalanceOptions::default().drain(["h0d0"]);
        let rebalance = mapping.rebalance(&listed, &options).ok();
        let review =
            Setup::new(listed.clone(), mapping.clone(), options).review(&Wish::rebalance());
        assert_eq!(review.ok().map(|review| review.plan), rebalance, "seed {seed}");
        let decommission = mapping.decommission(&listed, ["h0d0"], &DecommissionOptions::default());
        for plan in rebalance.iter().chain(&decommission) {
            let after = mapping.apply(plan).unwrap();
            for service in full.clone() {
                assert!(load(&after, service) <= load(&mapping, service), "seed {seed}: {service}");
                spared += 1;
                empty += usize::from(load(&mapping, service) == 0);
            }
            for later in [&roomy, &listed] {
                assert!(plan.verify(&mapping, later).unwrap().is_minimal(), "seed {seed}");
            }
        }
        if let Ok(first) =
            PrefixMapping::bootstrap(&listed, digits(1), &BootstrapOptions::default())
        {
            assert!(full.clone().all(|service| load(&first, service) == 0), "seed {seed}");
            assert!(first.check(&listed, &CheckOptions::default()).is_clean(), "seed {seed}");
        }
    }
    figures::coverage("spared", spared);
    figures::coverage("empty", empty);
}

#[test]
fn each_form_of_list_has_the_free_space() {
    let forms = [
        json!({"addr": "a:1", "score": 9, "tags": {"tag.loc": "h.d", "stat.space": 4.99}}),
        json!({"Addr": "a:1", "Score": 9, "Location": "h.d", "Stats": "stat.io=1e-05 stat.space=4.0"}),
        json!(Service::new("a:1", "h.d".parse().unwrap()).with_free_space(4)),
    ];
    let mut lists = forms
        .map(|entry| read_services(json!([entry]).to_string(), MissingLocation::Refuse).unwrap())
        .to_vec();
    let row = [("address", "a:1"), ("location", "h.d"), ("Stats", "stat.space=4")];
    let row = row.map(|(key, cell)| (key, cell.to_owned())).to_vec();
    lists.push(ServiceList::from_rows(vec![(2, row)], MissingLocation::Refuse.into()).unwrap());
    assert!(lists.iter().all(|list| list.services()[0].low_space() == Some(4)), "{lists:?}");
}

#[test]
fn a_namespace_says_which_services_of_a_file_are_full_or_in_another_rack() {
    let sheet = topology("a=r1.h1.d b=r1.h2.d c=r2.h3.d d=r2.h4.d e=r3.h5.d f=r3.h6.d");
    let live = topology("a=x.h1.d b=y.h2.d c=y.h3.d d=y.h4.d e=z.h5.d f=z.h6.d");
    let live = with_services(
        &live,
        live.services().iter().map(|service| service.clone().with_free_space(3)),
    );
    let cluster = sheet.with_states_of(&live).unwrap();
    assert_eq!(cluster.services()[0].low_space(), Some(3));
    let setup = Setup::new(cluster, filled(0, &["a", "c", "e"], ""), RebalanceOptions::default());
    assert_eq!(setup.review(&Wish::check()).unwrap().find(Concern::Location).unwrap().names, ["b"]);
}

#[test]
fn a_service_without_a_location_delays_no_repair_and_gets_no_replica() {
    let cluster = Cluster::regular(&[4], 2, 1);
    let mut rules = RulesFile::default();
    rules.store_locations(&cluster.topology());
    let live = cluster.topology().with(Service::new("new", "h.d".parse().unwrap())).unwrap();
    let setup = rules
        .setup(&live.with_up("h0d0", false).unwrap(), cluster.bootstrap(digits(2), 0))
        .unwrap();
    let review = setup.review(&Wish::rebalance()).unwrap();
    assert_matches!(review.objection(), Some(Objection::Mistake(Mistake::NoLocation { .. })));
    let after = setup.mapping.apply(review.next_step().unwrap()).unwrap();
    assert_eq!(["h0d0", "new"].map(|name| after.managed_bases(name).count()), [0, 0]);
}
