//! A topology that goes through serde keeps what a rules file has given to it.

use itertools::Itertools;
use meta0::files::RulesFile;
use meta0::{MissingLocation, Service, Topology, read_services};
use serde_json::json;

use crate::notation::topology;

fn with_rules(rules: &str) -> Topology {
    let file: RulesFile = serde_json::from_str(rules).unwrap();
    let services = json!(topology("a=r1.h1.d b=r2.h2.d c=r2.h3.d d=r2.h4.d")).to_string();
    file.apply(&services, "{}").unwrap().topology
}

#[test]
fn a_stored_topology_grows_like_its_original() {
    let keys = [
        r#""at_most": {"r1": 1}"#,
        r#""max_load": {"r1": 9}"#,
        r#""weight": {"r1": 1.5, "r2": 4.5}"#,
    ];
    for keys in keys.into_iter().powerset() {
        let original = with_rules(&format!("{{{}}}", keys.join(","))).drained_named(["d"]).unwrap();
        let json = json!(original).to_string();
        let stored: Topology = serde_json::from_str(&json).unwrap();
        assert_eq!(stored, original);
        assert_eq!(serde_json::from_str::<Vec<Service>>(&json).unwrap(), original.services());
        let list = read_services(&json, MissingLocation::Refuse).unwrap();
        // The reader of lists takes the values in effect, and not where they are from.
        let in_effect = |service: &Service| {
            (service.to_string(), service.score(), service.weight(), service.max_load())
        };
        assert!(
            list.services().iter().map(in_effect).eq(original.services().iter().map(in_effect))
        );

        let grown =
            |topology: &Topology| format!("{:?}", topology.imagine(["r1.h9.d".parse().unwrap()]));
        assert_eq!(grown(&stored), grown(&original));
    }
}

#[test]
fn topologies_that_grow_differently_are_not_equal() {
    for key in ["weight", "max_load"] {
        let by_address = with_rules(&json!({key: {"a": 2}}).to_string());
        let by_rack = with_rules(&json!({key: {"r1": 2}}).to_string());
        assert_eq!(by_address.services(), by_rack.services());
        assert_ne!(by_address, by_rack);
        assert_eq!(json!(by_address), json!(by_address.services()));
    }
}

#[test]
fn an_invalid_entry_is_named() {
    let service = json!({"address": "a", "location": "h.d"});
    for entry in [json!({"address": "b"}), json!({"type": "rules", "at_most": {"h": 0}})] {
        let error = serde_json::from_value::<Topology>(json!([service, entry])).unwrap_err();
        assert!(error.to_string().starts_with("entry 1 "), "{error}");
    }
    for entry in [json!(7), service.clone()] {
        assert!(serde_json::from_value::<Topology>(json!([service, entry])).is_err());
    }
}

#[test]
fn rules_in_an_entry_of_their_own_are_read() {
    let original = with_rules(r#"{"at_most": {"r1": 1}}"#);
    let mut list = json!(original.services());
    list.as_array_mut().unwrap().push(json!({"type": "rules", "at_most": {"r1": 1}}));
    assert_eq!(serde_json::from_value::<Topology>(list).unwrap(), original);
}
