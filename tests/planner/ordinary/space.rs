//! Usable space, slips in weights, and losses of data, as a program that embeds the library sees them.

use meta0::files::RulesFile;
use meta0::review::{Concern, Relevance, Review, Verdict, Wish};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde::Serialize;
use serde_json::{Value, json};

use crate::notation::{digits, short_json};

/// A list of hosts with one disk each. The sites take turns.
fn list(key: &str, sizes: &[impl Serialize], num_sites: usize) -> String {
    let service = |(n, size)| json!({"address": format!("{n}"), "location": format!("s{}.r.h{n}.d", n % num_sites), key: size});
    sizes.iter().enumerate().map(service).collect::<Value>().to_string()
}

fn rules(mut keys: Value) -> RulesFile {
    keys["digits"] = json!(2);
    serde_json::from_value(keys).unwrap()
}

/// The rebalance of a first mapping, after the list has changed.
fn rebalance(rules: &RulesFile, old_list: &str, new_list: &str) -> Review {
    let mapping = short_json(&rules.bootstrap(old_list).unwrap().after);
    rules.apply(new_list, &mapping).unwrap().review(&Wish::rebalance()).unwrap()
}

#[test]
fn the_usable_space_is_in_use_when_the_first_disk_is_full() {
    let rules = rules(json!({"weight_from": "size", "at_most": {"site": 1}}));
    for seed in 0..40 {
        let mut random = StdRng::seed_from_u64(seed);
        let unit = [0.25, 1.0, 960.0, 1e12, 1e18][random.random_range(0..5)];
        let count = random.random_range(4..12);
        let sizes: Vec<_> =
            (0..count).map(|_| unit * f64::from(random.random_range(1..18))).collect();
        let review = rules.bootstrap(&list("size", &sizes, 4)).unwrap();

        let text = short_json(&review.after);
        let load = |n: usize| text.matches(&format!("\"{n}\"")).map(|_| 1.0).sum::<f64>();
        let base_size = (0..count).map(|n| sizes[n] / load(n)).fold(f64::MAX, f64::min);
        let usable: f64 = (0..count).map(|n| base_size * load(n)).sum();
        let total: f64 = sizes.iter().sum();

        let space = review.safety.check_after.usable_space(&review.topology).unwrap();
        let figures = [
            (space.usable, usable),
            (space.room, usable / 3.0),
            (space.total, total),
            (space.percent, 100.0 * usable / total),
        ];
        for (figure, recounted) in figures {
            assert!((figure.to_f64() / recounted - 1.0).abs() < 1e-9, "seed {seed}: {space}");
        }
        let note = review.find(Concern::Load).filter(|note| note.text.contains("first"));
        let unusable = format!(", so {}% of", 100.0 - (100.0 * usable / total).round());
        assert!(note.is_none_or(|note| note.text.contains(&unusable)), "{note:?}");
    }
}

#[test]
fn advice_that_keeps_more_replicas_names_the_smaller_room() {
    let services = list("weight", &[6; 6], 1);
    let rules = rules(json!({}));
    let mut mapping = rules.bootstrap(&services).unwrap().after;
    mapping
        .assign_services(mapping.digits().base(0).unwrap(), ["0", "1", "2", "3", "4", "5"])
        .unwrap();
    let setup = rules.apply(&services, &short_json(&mapping)).unwrap();
    let review = setup.review(&Wish::rebalance()).unwrap();
    let advice = review.advice_against(review.find(Concern::Removals).unwrap()).unwrap();
    let room = "this leaves room for 6 weight units of data instead of 12";
    assert_eq!(advice.side_effect.as_deref(), Some(room));
}

#[test]
fn a_maximum_load_that_fills_a_neighbour_is_named_as_the_cause() {
    // The services 0 and 3 share the 256 replicas of their site.
    let rules = rules(json!({"max_load": {"0": 16}}));
    let review = rules.bootstrap(&list("size", &[4; 6], 3)).unwrap();
    let note = &review.find(Concern::Load).unwrap().text;
    assert!(note.contains("fills up first, so 47% of the disk space"), "{note}");
    assert!(note.contains("the maximum loads give"), "{note}");
}

/// The room after a bootstrap of hosts with equal disks, by their numbers in each rack.
fn room_and_note(hosts: &[usize]) -> (f64, Option<String>) {
    let locations = hosts
        .iter()
        .enumerate()
        .flat_map(|(rack, &count)| (0..count).map(move |host| format!("r{rack}.h{host}.d")));
    let list: Value =
        locations.map(|at| json!({"address": at, "location": at, "weight": 4})).collect();
    let mut rules = rules(json!({"min_dist": 3}));
    rules.digits = Some(digits(3));
    let review = rules.bootstrap(&list.to_string()).unwrap();
    let space = review.safety.check_after.usable_space(&review.topology).unwrap();
    (space.room.to_f64(), review.find(Concern::Load).map(|note| note.text.clone()))
}

/// The last rack has a replica of each base, and the first one nearly has.
#[test]
fn the_first_place_that_a_note_names_gains_most_from_a_disk() {
    let hosts = [4, 2, 2, 9];
    let note = room_and_note(&hosts).1.unwrap();
    assert!(note.starts_with("rack r1, rack r0 and rack r2 fill up first"), "{note}");
    assert!(room_and_note(&[4, 3, 2, 9]).0 > 1.1 * room_and_note(&[5, 2, 2, 9]).0);
}

#[test]
fn a_slip_in_a_weight_is_not_approved() {
    let rules = rules(json!({}));
    let with_first = |weight: Option<u16>| {
        let mut weights = [Some(4000); 6];
        weights[0] = weight;
        list("weight", &weights, 1)
    };
    for slip in [None, Some(1), Some(4), Some(400)] {
        let review = rebalance(&rules, &with_first(Some(4000)), &with_first(slip));
        assert!(review.approved_plan().is_err(), "{slip:?}");
        assert_eq!(review.find(Concern::OddWeight).unwrap().names, ["0"]);
    }
    assert_eq!(rules.bootstrap(&with_first(Some(4))).unwrap().verdict, Verdict::OkBut);

    // Real disks differ, and a weight that is in effect needs no second warning.
    for (old, new) in [(4000, 960), (4000, 18_000), (4, 4)] {
        let review = rebalance(&rules, &with_first(Some(old)), &with_first(Some(new)));
        assert!(review.approved_plan().is_ok(), "{review:?}");
    }
}

#[test]
fn a_new_service_in_another_unit_is_a_warning_only_when_it_gets_its_first_replicas() {
    let rules = rules(json!({}));
    let old_list = list("weight", &[4000; 6], 1);
    let growth = |new_weight: u16, down: &[&str]| {
        let mapping = short_json(&rules.bootstrap(&old_list).unwrap().after);
        let new_list = list("weight", &[4000, 4000, 4000, 4000, 4000, 4000, new_weight], 1);
        let mut setup = rules.apply(&new_list, &mapping).unwrap();
        setup.topology = setup.topology.with_down_named(down).unwrap();
        setup.review(&Wish::rebalance()).unwrap()
    };
    let is_warning = |review: &Review| Some(review.find(Concern::OddWeight)?.is_warning);
    assert_eq!(is_warning(&growth(40, &[])), Some(true));
    assert_eq!(is_warning(&growth(400, &[])), None);

    // The share of the weight 4 is less than one replica.
    for review in [growth(4, &[]), growth(40, &["0"])] {
        assert_eq!(is_warning(&review), Some(false), "{review:?}");
        assert_eq!(review.find(Concern::OddWeight).unwrap().relevance, Relevance::Normal);
        assert!(review.approved_plan().is_ok(), "{review:?}");
    }
}

#[test]
fn a_plan_shows_a_preventable_loss_of_data_that_it_does_not_change() {
    let in_one_site =
        |n: usize| (format!("{n:02X}00"), json!([0, 2, 4].map(|host| (host + n % 2).to_string())));
    let mapping = (0..256).map(in_one_site).collect::<Value>().to_string();
    let loose = rules(json!({"at_most": {"site": 3, "rack": 3}}));
    let setup = loose.apply(&list("weight", &[1; 6], 2), &mapping).unwrap();
    let review = setup.review(&Wish::rebalance()).unwrap();
    let loss = review.find(Concern::LooseCap).unwrap();
    assert_eq!((loss.bases, loss.relevance), (128, Relevance::Main));
    assert!(review.approved_plan().unwrap().is_empty());
}

#[test]
fn advice_is_less_safe_only_if_its_loss_is_larger_than_the_present_one() {
    let services = list("weight", &[3, 2, 3, 2, 3, 2], 2);
    let uncapped = json!({"site": 3, "rack": 3});
    let by_weight = rules(json!({"at_most": uncapped}));
    let by_host = rules(json!({"level": "host", "at_most": uncapped}));
    for (present, is_less_safe) in [(&by_host, true), (&by_weight, false)] {
        let mapping = short_json(&present.bootstrap(&services).unwrap().after);
        let review =
            by_host.apply(&services, &mapping).unwrap().review(&Wish::rebalance()).unwrap();
        let advice = review.advice_against(review.find(Concern::Load).unwrap()).unwrap();
        assert_eq!(advice.risks[0].is_warning, is_less_safe, "{:?}", advice.risks);
    }
}
