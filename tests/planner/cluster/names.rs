//! `Naming` finds names in an index. A plain search of all services judges it.

use std::collections::BTreeSet;

use itertools::Itertools;
use meta0::files::RulesFile;
use meta0::input::Naming;
use meta0::review::{Drawback, Slip};
use meta0::{Level, Location, MissingLocation, PrefixMapping, Service, Topology, read_services};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use serde_json::json;

use crate::depth;
use crate::notation::{base, digits, topology};

/// Parts that differ only in what the index ignores.
const PARTS: [&str; 7] = ["a", "A", "b", "a-b", "a-b-c", "all", " a"];

/// The IP address, the parts of the location, and the slot of a service.
type Row = (u8, Vec<&'static str>, &'static str);

fn rows() -> impl Strategy<Value = Vec<Row>> {
    vec((0..3_u8, vec(select(&PARTS[..]), 4), select(&["s1", "s2"][..])), 1..8)
}

fn cluster_of(rows: &[Row]) -> Topology {
    let entry = |(port, (ip, parts, slot)): (usize, &Row)| {
        // A list trims the start of a location.
        let tags = json!({"tag.loc": format!("x{}", parts.join(".")), "tag.slots": format!("meta1, {slot}")});
        json!({"addr": format!("10.0.0.{ip}:{port}"), "score": 1, "tags": tags})
    };
    let list = json!(rows.iter().enumerate().map(entry).collect_vec());
    Topology::new(read_services(list.to_string(), MissingLocation::Refuse).unwrap()).unwrap()
}

/// The ports of the services that a name stands for, which are their places in the rows.
fn found(cluster: &Topology, name: &str) -> BTreeSet<usize> {
    let services = Naming { cluster, mapping: None }.services(&[name.to_owned()]);
    let address = |index| cluster.service(index).unwrap().address();
    let port = |index| address(index).split_once(':').unwrap().1.parse().unwrap();
    services.unwrap_or_default().into_iter().map(port).collect()
}

proptest! {
    #![proptest_config(depth::config(1000))]

    #[test]
    fn a_name_stands_for_the_services_that_a_search_finds(rows in rows()) {
        let cluster = cluster_of(&rows);
        let matching = |is_meant: &dyn Fn(&Row) -> bool| rows.iter().positions(is_meant).collect();
        for (ip, parts, slot) in &rows {
            prop_assert_eq!(found(&cluster, &format!("10.0.0.{ip}")), matching(&|row| row.0 == *ip));
            prop_assert_eq!(found(&cluster, slot), matching(&|row| row.2 == *slot));
            for end in [&parts[1..2], &parts[1..3], &parts[2..], &parts[3..]] {
                let has_end = |row: &Row| row.1[1..].windows(end.len()).contains(&end);
                prop_assert_eq!(found(&cluster, &format!("*.{}", end.join("."))), matching(&has_end));
            }
        }
    }
}

#[test]
fn a_service_that_joins_a_mapping_is_found_by_its_ip_address() {
    let cluster = &topology("10.0.0.1:1=h1.d");
    let mut mapping = PrefixMapping::new(digits(1));
    let find =
        |mapping: &PrefixMapping| Naming { cluster, mapping: Some(mapping) }.find("::2").unwrap();
    mapping.assign_services(base(digits(1), "0"), ["[::2]:1"]).unwrap();
    assert_eq!(find(&mapping), ["[::2]:1"]);
    mapping.assign_services(base(digits(1), "1"), ["10.0.0.1:1", "[0::2]:2"]).unwrap();
    assert_eq!(find(&mapping), ["[0::2]:2", "[::2]:1"]);
}

#[test]
fn a_pattern_keeps_its_known_names_after_thousands_of_unknown_ones() {
    let cluster = &topology("a=r.h500.d b=r.h2000.d");
    let mut patterns = (0..12).map(|rack| format!("r{rack}.h{{1..1000}}")).collect_vec();
    patterns.push("r.h{1..1000}".to_owned());
    let mut file: RulesFile = serde_json::from_value(json!({"drained": patterns})).unwrap();
    let gone = file.setup(cluster, PrefixMapping::new(digits(0))).unwrap().gone;
    assert!(gone.contains(&"r0.h7".to_owned()) && gone.contains(&"r11.h1000".to_owned()));
    file.remove_names(&gone);
    assert_eq!(file.drained, ["r.h500"]);
}

#[test]
fn an_unknown_name_gets_the_location_that_it_resembles() {
    let cluster = &topology("a=r.h1-example-net.d b=r.h2.d c=r.store3.d");
    let naming = Naming { cluster, mapping: None };
    for (name, location) in [
        ("h1", "r.h1-example-net"),
        ("H2", "r.h2"),
        ("h2.example.net", "r.h2"),
        ("r.sotre3", "r.store3"),
    ] {
        assert_eq!(*naming.all(&[name.to_owned()]).unwrap_err().similar, [location], "{name}");
    }
}

#[test]
fn the_end_of_a_location_is_found_in_any_alphabet() {
    // In a whole text, this letter is lowered by its neighbours.
    let cluster = &topology("a=dc.Σ1.h1.d b=dc.Σ2.h2.d");
    assert_eq!(Naming { cluster, mapping: None }.find("Σ1").unwrap(), ["dc.Σ1"]);
}

#[test]
fn racks_that_look_the_same_get_a_warning() {
    let are_alike = |racks: [&str; 2]| {
        let service = |rack| Service::new(rack, Location::new(["dc", rack, "h", "d"]).unwrap());
        let warnings = Drawback::of_locations(&Topology::new(racks.map(service)).unwrap(), &[]);
        warnings.iter().any(|warning| warning.slip == Some(Slip::TwoSpellings(Level::Rack)))
    };
    for other in ["zü\u{A0}-10", "zü  -10", "zü\u{200B}-10", "zu\u{308}-10", "zü–10", "ZÜ-0010"]
    {
        assert!(are_alike(["zü-10", other]), "{other:?}");
    }
    assert!(are_alike(["r01", "r1"]));
    for racks in [["r10", "r1"], ["r100", "r10"], ["r101", "r11"], ["r0", "r"], ["zü", "zu"]] {
        assert!(!are_alike(racks), "{racks:?}");
    }
}
