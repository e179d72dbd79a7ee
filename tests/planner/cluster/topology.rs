//! Tests which lists of services form a topology, and that each edit of a random topology gives the
//! same result as a new topology of the edited list.

use std::num::NonZeroU16;

use meta0::{Service, Topology};

use crate::instance::{Size, for_all, satisfiable};
use crate::notation::with_services;

fn service(address: &str, id: &str) -> Service {
    Service::new(address, "h.v".parse().unwrap()).with_id(id)
}

#[track_caller]
fn refusal(services: impl IntoIterator<Item = Service>) -> String {
    Topology::new(services).unwrap_err().to_string()
}

#[test]
fn two_services_with_the_same_name_are_refused() {
    assert_eq!(
        refusal([service("a", "1"), service("a", "2")]),
        "two services have the address \"a\": list each once"
    );
    assert_eq!(
        refusal([service("a", "1"), service("b", "1")]),
        "services a and b both have the service ID \"1\": expected one service for each ID"
    );
    assert_eq!(
        refusal([service("a", "1"), service("b", "a")]),
        "services a and b both have the service ID \"a\": expected one service for each ID"
    );
}

#[test]
fn a_service_may_have_its_own_address_as_id() {
    assert!(Topology::new([service("a", "a"), service("b", "b")]).is_ok());
}

#[test]
fn a_service_without_an_address_is_refused() {
    assert_eq!(
        refusal([service("", "1"), service("b", "2")]),
        "the service at location h.v has no address"
    );
}

#[test]
fn more_than_65_535_services_are_refused() {
    let numbered = |number: u32| Service::new(number.to_string(), "h.v".parse().unwrap());
    assert_eq!(
        refusal((0..65_536).map(numbered)),
        "the limit of 65,535 services is exceeded: the list has 65536"
    );
}

#[test]
fn an_edited_topology_equals_the_topology_of_the_edited_list() {
    for_all(300, satisfiable(Size::SMALL), |instance, seed| {
        let topology = &instance.topology;
        let services = topology.services();
        let service = &services[usize::try_from(seed).unwrap() % services.len()];

        assert_removes_and_adds(topology, service);
        assert_edits_by_name(topology, service, service.address());
        if let Some(id) = service.id() {
            assert_edits_by_name(topology, service, id);
        }
    });
}

fn assert_removes_and_adds(topology: &Topology, service: &Service) {
    let index = topology.find(service.address()).unwrap();
    let without = topology.without(&[index, index]);
    assert!(without.with_score(service.address(), 1).is_err());

    // A topology remembers the cap of a domain that is gone, for its return. Setting the caps again
    // drops this cap.
    let without_stale_caps = without.with_at_most(without.at_most()).unwrap();
    let others = topology.services().iter().filter(|other| *other != service).cloned();
    assert_eq!(without_stale_caps, with_services(topology, others));

    assert_eq!(without.with(service.clone()).unwrap(), *topology);
    assert!(topology.with(service.clone()).is_err());
    assert_eq!(topology.without(&[]), *topology);
    assert_eq!(topology.without(topology.by_location()).services(), []);
}

/// `name` is the address or the ID of the service.
fn assert_edits_by_name(topology: &Topology, service: &Service, name: &str) {
    let rebuilt_with = |edited: Service| {
        let mut services = topology.services().to_vec();
        let position = services.iter().position(|other| other == service).unwrap();
        services[position] = edited;
        with_services(topology, services)
    };

    let scored = topology.with_score(name, -7).unwrap();
    assert_eq!(scored, rebuilt_with(service.clone().with_score(-7)));

    let down = topology.with_up(name, false).unwrap();
    assert_eq!(down, rebuilt_with(service.clone().with_up(false)));
    assert_eq!(down.with_up(name, service.is_up()).unwrap(), *topology);

    let locked = topology.with_put_locked(name, true).unwrap();
    assert_eq!(locked, rebuilt_with(service.clone().with_put_locked(true)));

    let weight = NonZeroU16::new(9).unwrap();
    let heavy = topology.with_weight(name, weight).unwrap();
    assert_eq!(heavy, rebuilt_with(service.clone().with_weight(weight)));
    assert_eq!(heavy, topology.with_weight_named([name], weight).unwrap());
}
