//! One cluster gets the same mapping through each entrance of the program and of the library.

use std::fs;

use itertools::Itertools;
use meta0::files::RulesFile;
use meta0::questions::Scenario;
use meta0::review::Wish;
use meta0::{BootstrapOptions, MissingLocation, PrefixMapping, Service, Topology, read_services};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use serde_json::{Value, json};

use crate::depth;
use crate::notation::{digits, short_json};
use crate::program::meta0;

#[derive(Debug, Clone)]
struct Disk {
    address: String,
    location: String,
    gigabytes: u16,
}

/// Three to five racks with up to three hosts each.
fn disks() -> impl Strategy<Value = Vec<Disk>> {
    let sizes = select(vec![480, 960, 1920, 4000, 7680, 15_360]);
    vec(vec(sizes, 1..=3), 3..=5).prop_map(|racks| {
        let mut disks = Vec::new();
        for (rack, sizes) in racks.into_iter().enumerate() {
            for (host, gigabytes) in sizes.into_iter().enumerate() {
                let address = format!("10.0.{rack}.{host}:6001");
                disks.push(Disk {
                    address,
                    location: format!("r{rack}.h{rack}-{host}.d"),
                    gigabytes,
                });
            }
        }
        disks
    })
}

/// The three forms of JSON, each with its own way to write a size.
fn json_lists(disks: &[Disk]) -> [String; 3] {
    let list = |entry: fn(&Disk) -> Value| Value::from_iter(disks.iter().map(entry)).to_string();
    [
        list(|disk| {
            let tags = json!({"tag.loc": disk.location});
            json!({"addr": disk.address, "score": 90, "tags": tags, "size_gb": disk.gigabytes})
        }),
        list(|disk| {
            let size = format!("{} GB", disk.gigabytes);
            json!({"Addr": disk.address, "Score": 90, "Location": disk.location, "Capacity": size})
        }),
        list(|disk| {
            let size = f64::from(disk.gigabytes) / 1000.0;
            json!({"address": disk.address, "location": disk.location, "size_tb": size})
        }),
    ]
}

fn csv(disks: &[Disk]) -> String {
    let row = |disk: &Disk| format!("{};{};{}", disk.address, disk.location, disk.gigabytes);
    format!("Address;Location;Disk size (GB)\n{}\n", disks.iter().map(row).join("\n"))
}

fn without_sizes(disks: &[Disk]) -> String {
    let entry =
        |disk: &Disk| json!({"addr": disk.address, "score": 9, "tags": {"tag.loc": disk.location}});
    disks.iter().map(entry).collect::<Value>().to_string()
}

/// The mapping of services that have got their weights by hand.
fn expected(disks: &[Disk]) -> PrefixMapping {
    let service = |disk: &Disk| {
        let service = Service::new(&disk.address, disk.location.parse().unwrap());
        service.with_weight(disk.gigabytes.try_into().unwrap())
    };
    bootstrap(&Topology::new(disks.iter().map(service)).unwrap())
}

fn bootstrap(cluster: &Topology) -> PrefixMapping {
    PrefixMapping::bootstrap(cluster, digits(2), &BootstrapOptions::default()).unwrap()
}

/// Asserts that each entrance with rules makes this first mapping, and finds nothing to move in it.
fn assert_library_agrees(rules: &RulesFile, list: &str, expected: &PrefixMapping) {
    assert_eq!(&rules.bootstrap(list).unwrap().after, expected, "{list}");
    let cluster = Topology::new(read_services(list, rules.list_options()).unwrap()).unwrap();
    let first = Scenario::of_files(rules, &[], &cluster, None).unwrap();
    assert_eq!(first.scenario.mapping(), expected, "{list}");
    for setup in [rules.apply(list, &short_json(expected)), rules.setup(&cluster, expected.clone())]
    {
        assert_eq!(setup.unwrap().review(&Wish::rebalance()).unwrap().plan.moves(), 0, "{list}");
    }
}

proptest! {
    #![proptest_config(depth::config(200))]

    #[test]
    fn each_entrance_gives_the_same_mapping(disks in disks()) {
        let expected = expected(&disks);
        let folder = tempfile::tempdir().unwrap();
        let read = |name| fs::read_to_string(folder.path().join(name)).unwrap();
        let run = |command: &str, list: &str| {
            meta0(command).current_dir(&folder).write_stdin(list).assert().code(0);
        };
        let assert_program_agrees = |options: &str, list: &str| {
            run(&format!("bootstrap --services - {options} -o m.json"), list);
            assert_eq!(PrefixMapping::from_json(read("m.json"), digits(2)).unwrap(), expected, "{list}");
        };

        let plain_rules = serde_json::from_str(r#"{"digits": 2}"#).unwrap();
        assert_program_agrees("--digits 2", &csv(&disks));
        for list in json_lists(&disks) {
            assert_program_agrees("--digits 2", &list);
            assert_library_agrees(&plain_rules, &list, &expected);
            let cluster = Topology::new(read_services(&list, MissingLocation::Refuse).unwrap());
            assert_eq!(bootstrap(&cluster.unwrap()), expected, "{list}");
        }

        run("rules --services - --digits 2 -o r.json", &csv(&disks));
        assert_program_agrees("--rules r.json", &without_sizes(&disks));
        let stored = serde_json::from_str(&read("r.json")).unwrap();
        assert_library_agrees(&stored, &without_sizes(&disks), &expected);
    }
}
