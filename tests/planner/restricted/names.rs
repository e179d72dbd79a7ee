//! Which services the names in `hold`, `drain` and `decommission` select, on one fixed cluster.

use meta0::{PrefixMapping, Topology};

use crate::notation::{self, decommissioning, mapping, rebalancing, topology};

/// Services on two sites, and `f`, whose address is also its location. The ID of `e` is also the
/// name of a site.
fn cluster() -> Topology {
    topology("a=s1.r1.h1.v1 b=s1.r1.h1.v2 c=s1.r2.h1.v1 d=s2.r1.h1.v1 e#s2=s2.r2.h1.v1 f#id-f=f")
}

/// The cluster has no services `dead` and `s1`, but it has a site `s1`.
fn mapping_with_unknown_names() -> PrefixMapping {
    mapping(0, ": dead s1 a")
}

#[test]
fn a_name_is_an_address_an_id_a_location_or_a_name_in_the_mapping() {
    let topology = cluster();
    let mapping = mapping_with_unknown_names();
    for (names, wanted) in [
        (&[][..], &[][..]),
        (&["b", "a", "b"], &["a", "b"]),
        (&["id-f", "s1.r1"], &["a", "b", "f"]),
        (&["dead", "d"], &["d", "dead"]),
        (&["f"], &["f"]),
        (&["s1.r1", "dead", "id-f"], &["a", "b", "dead", "f"]),
    ] {
        let options = rebalancing(notation::rules(3, 1)).drain(names.iter().copied());
        let plan = mapping.rebalance(&topology, &options.hold(["c"])).unwrap();
        assert!(plan.drained().eq(wanted.iter().copied()), "{names:?}");
        assert!(plan.held().eq(["c"]));
        assert_eq!(plan.inverse().drained().len(), 0);
        assert_eq!(plan.inverse().held().len(), 0);
    }
}

#[test]
fn an_unknown_or_ambiguous_name_is_refused() {
    let topology = cluster();
    let mapping = mapping_with_unknown_names();
    for (names, wanted) in [
        (["a", "zz:1"], "no service or location is named \"zz:1\""),
        (
            ["a", "s1.r3"],
            "no service or location is named \"s1.r3\": name a location from its start, as in site.rack.host",
        ),
        (
            ["a", "s1"],
            "\"s1\" is both a name that only the mapping has and a location of 3 services: name a \
             service by its address, and a location by its parts",
        ),
        (
            ["a", "s2"],
            "\"s2\" is both the service e and a location of 2 services: name a service by its \
             address, and a location by its parts",
        ),
    ] {
        let options = rebalancing(notation::rules(3, 1)).drain(names);
        let refused = mapping.rebalance(&topology, &options).unwrap_err();
        assert_eq!(refused.to_string(), wanted);

        let options = decommissioning(notation::rules(3, 1));
        let refused = mapping.decommission(&topology, &names, &options).unwrap_err();
        assert_eq!(refused.to_string(), wanted);
    }
}
