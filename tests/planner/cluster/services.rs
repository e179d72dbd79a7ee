//! Lists of services, and the topologies they form: every shape, every refusal.

mod naive;

use std::error::Error;

use meta0::{MissingLocation, Service, Topology, read_services};
use serde_json::{Value, json};

use crate::instance::{Instance, Size, for_all, instances, satisfiable};
use crate::notation::with_services;

#[track_caller]
fn read(text: &str) -> Vec<Service> {
    read_services(text, MissingLocation::Refuse).unwrap().into_iter().collect()
}

/// The message of a refusal, and of what it comes from.
#[track_caller]
fn refusal(text: &str) -> String {
    let error = read_services(text, MissingLocation::Refuse).unwrap_err();
    match error.source() {
        Some(source) => format!("{error}: {source}"),
        None => error.to_string(),
    }
}

#[test]
fn the_three_shapes_say_the_same() {
    let service = Service::new("10.0.0.1:6001", "s.r.h.v".parse().unwrap());
    let wanted = [service.with_id("one").with_score(7)];
    let conscience = r#"[{"addr": "10.0.0.1:6001", "score": 7, "scores": {"score.put": 1},
        "tags": {"tag.loc": "s.r.h.v", "tag.service_id": "one", "tag.up": true, "stat.cpu": 9},
        "ns": "OPENIO", "type": "meta1"}]"#;
    let listed = r#"[{"Type": "meta1", "Addr": "10.0.0.1:6001", "Service Id": "one",
        "Volume": "/v", "Location": "s.r.h.v", "Slots": "meta1", "Up": true, "Score": 7}]"#;
    let own = serde_json::to_string(&wanted).unwrap();
    for text in [conscience, listed, &own, &format!("\u{FEFF}{own}")] {
        assert_eq!(read(text), wanted, "{text}");
    }
    assert_eq!(serde_json::from_str::<Vec<Service>>(&own).unwrap(), wanted);
}

/// A service as a cluster has it: its place in the list, its service ID, whether it is up, and
/// its scores and locks for new replicas and for reading.
#[derive(Debug, Clone, Copy)]
struct Seen {
    place: u8,
    id: Option<&'static str>,
    up: bool,
    scores: [u8; 2],
    locks: [bool; 2],
}

impl Seen {
    const fn sound(place: u8) -> Self {
        Self { place, id: None, up: true, scores: [50, 60], locks: [false, false] }
    }

    fn address(self) -> String {
        format!("10.0.0.{}:6001", self.place)
    }

    fn location(self) -> String {
        format!("rack1.host{}.disk1", self.place)
    }

    fn by_conscience(self) -> Value {
        let Self { scores: [put, get], locks: [put_lock, get_lock], .. } = self;
        let mut entry = json!({
            "addr": self.address(), "score": put, "scores": {"score.put": put, "score.get": get},
            "tags": {
                "tag.loc": self.location(), "tag.slots": "meta1", "tag.up": self.up,
                "tag.lock": put_lock || get_lock, "tag.putlock": put_lock, "tag.getlock": get_lock,
            },
        });
        if let Some(id) = self.id {
            entry["tags"]["tag.service_id"] = id.into();
        }
        entry
    }

    fn by_command_line(self) -> Value {
        let Self { scores: [put, get], locks, .. } = self;
        let [put_lock, get_lock] = locks.map(|lock| if lock { "True" } else { "False" });
        json!({
            "Type": "meta1", "Addr": self.address(), "Service Id": self.id.unwrap_or("n/a"),
            "Volume": "n/a", "Location": self.location(), "Slots": "meta1", "Up": self.up,
            "Score": put, "Scores": format!("put={put} get={get}"),
            "Locked": locks != [false, false], "Locks": format!("put={put_lock} get={get_lock}"),
        })
    }
}

#[test]
fn a_cluster_is_the_same_in_each_shape() {
    let sound = Seen::sound(2);
    let service = Service::new(sound.address(), sound.location().parse().unwrap()).with_score(50);
    for (state, wanted) in [
        (sound, service.clone()),
        (Seen { up: false, scores: [0, 0], ..sound }, service.clone().with_up(false).with_score(0)),
        (
            Seen { scores: [0, 60], locks: [true, false], ..sound },
            service.clone().with_score(60).with_put_locked(true),
        ),
        (Seen { scores: [0, 0], locks: [true, true], ..sound }, service.clone().with_score(0)),
        (Seen { id: Some("one"), ..sound }, service.clone().with_id("one")),
    ] {
        let cluster = [Seen::sound(1), state, Seen::sound(3)];
        let by_conscience = read(&json!(cluster.map(Seen::by_conscience)).to_string());
        assert_eq!(by_conscience[1], wanted);
        assert_eq!(read(&json!(cluster.map(Seen::by_command_line)).to_string()), by_conscience);
        assert_eq!(read(&json!(by_conscience).to_string()), by_conscience);
    }
}

#[test]
fn what_is_absent_is_no_crash() {
    let text = r#"[{"Addr": "a", "Location": "h.v", "Service Id": "n/a", "Score": "n/a", "Up": "n/a"},
        {"addr": "b", "tags": {"tag.loc": "h.w"}}, {"address": "c", "location": "h.x"}]"#;
    let services = read(text);
    assert!(services.iter().all(|service| service.is_up() && service.id().is_none()));
    assert_eq!(services.iter().map(Service::score).collect::<Vec<_>>(), [0, 0, 100]);
    let text = r#"[{"addr": "10.0.0.1:6001", "score": 7}, {"addr": "10.0.0.2:6001", "tags": {}}]"#;
    let list = read_services(text, MissingLocation::UseHost).unwrap();
    let services = list.services();
    assert_eq!(services[0].location().to_string(), "10-0-0-1.6001");
    assert_eq!(services[0].location().distance(services[1].location()), 2);
}

#[test]
fn white_space_around_a_text_does_not_count() {
    let clean = r#"[{"Addr": "a:1", "Service Id": "one", "Location": "h.v", "Score": "7"}]"#;
    let padded = clean.replace(": \"", ": \" ").replace("\",", "\\t\",");
    assert!(padded.contains("\" a:1\\t\""));
    assert_eq!(read(&padded), read(clean));
}

#[test]
fn command_lines_before_2018_call_the_address_id() {
    let text = r#"[{"Type": "meta1", "Id": "10.0.0.1:6001", "Volume": "/v", "Location": "h.v",
        "Slots": "meta1", "Up": true, "Score": 7}]"#;
    assert_eq!(read(text), [Service::new("10.0.0.1:6001", "h.v".parse().unwrap()).with_score(7)]);
}

#[test]
fn services_of_other_types_are_passed_over_and_counted() {
    let text = r#"[{"Type": "account", "Addr": "a", "Score": 7}, {"type": "rawx"},
        {"Type": "meta1", "Addr": "a", "Location": "h.v", "Score": 7}]"#;
    let list = read_services(text, MissingLocation::Refuse).unwrap();
    assert_eq!((list.services().len(), list.passed_over(), list.without_score()), (1, 2, 0));
    assert!(list.other_types().eq([("account", 1), ("rawx", 1)]));
}

#[test]
fn slots_tell_the_type_where_nothing_else_does() {
    for (slots, other) in [
        ("rawx", Some("rawx")),
        ("rawx-even", Some("rawx")),
        ("fast, rdir", Some("rdir")),
        ("meta1", None),
        ("meta1,meta1-eu", None),
        ("rawx,meta1", None),
        ("eu", None),
        ("rawxeu", None),
        ("n/a", None),
    ] {
        let text = format!(
            r#"[{{"addr": "a", "score": 7, "tags": {{"tag.loc": "h.v", "tag.slots": "{slots}"}}}},
                {{"Addr": "b", "Score": 7, "Location": "h.w", "Slots": "{slots}"}},
                {{"Type": "meta1", "Addr": "c", "Score": 7, "Location": "h.x", "Slots": "{slots}"}}]"#
        );
        let list = read_services(&text, MissingLocation::Refuse).unwrap();
        assert!(list.other_types().eq(other.map(|other| (other, 2))), "{slots}");
        assert_eq!(list.services().len() + list.passed_over(), 3, "{slots}");
    }
}

#[test]
fn a_score_is_that_for_new_bases_where_no_other_is_said() {
    // `score`, `score.put` and `score.get`; then the score, and whether it is put-locked.
    let cases = [
        (["7", "null", "null"], 7, false),
        (["7", "3", "5"], 7, false),
        (["null", "3", "5"], 3, false),
        (["\"n/a\"", "0", "0"], 0, false),
        (["null", "null", "5"], 0, false),
        (["0", "0", "5"], 5, true),
        (["null", "0", "5"], 5, true),
    ];
    for ([score, put, get], wanted, is_put_locked) in cases {
        let text = format!(
            r#"[{{"addr": "a", "tags": {{"tag.loc": "h.v"}}, "score": {score},
                "scores": {{"score.put": {put}, "score.get": {get}}}}},
                {{"addr": "b", "tags": {{"tag.loc": "h.w"}}, "score": 9}}]"#
        );
        let list = read_services(&text, MissingLocation::Refuse).unwrap();
        let [service, _] = list.services() else { panic!("two services") };
        assert_eq!((service.score(), service.is_put_locked()), (wanted, is_put_locked), "{text}");
        let has_none = [score, put] == ["null", "null"];
        assert_eq!(list.without_score(), usize::from(has_none), "{text}");
    }
}

#[test]
fn a_service_is_unavailable_when_it_is_not_up() {
    for (up, wanted) in [
        ("true", true),
        ("false", false),
        (r#""True""#, true),
        (r#""False""#, false),
        ("null", true),
        (r#""n/a""#, true),
    ] {
        let text = format!(
            r#"[{{"addr": "a", "score": 9, "tags": {{"tag.loc": "h.v", "tag.up": {up}}}}},
                {{"Addr": "b", "Score": 9, "Location": "h.w", "Up": {up}}},
                {{"address": "c", "location": "h.x", "up": {up}}}]"#
        );
        for service in read(&text) {
            assert_eq!((service.is_up(), service.is_available()), (wanted, wanted), "{text}");
            assert!(service.score() > 0);
        }
    }
}

#[test]
fn locks_count_only_without_the_score_for_reading() {
    // `Score`, `Scores` and `Locks`; then the score, and whether it is put-locked.
    for ([score, scores, locks], wanted) in [
        (["0", "put=0 get=90", "put=False get=False"], (90, true)),
        (["50", "put=50 get=50", "put=True get=False"], (50, false)),
        (["0", "put=0 get=0", "put=True get=False"], (0, false)),
        (["0", "n/a", "put=True get=False"], (Service::DEFAULT_SCORE, true)),
        (["0", "n/a", "put=True get=True"], (0, false)),
        (["0", "n/a", "put=True"], (0, false)),
        (["0", "n/a", "unreadable"], (0, false)),
        (["50", "n/a", "put=True get=False"], (50, false)),
        (["n/a", "put=0 get=90", "n/a"], (90, true)),
        (["n/a", "put=20 get=90", "n/a"], (20, false)),
    ] {
        let text = format!(
            r#"[{{"Addr": "a", "Location": "h.v", "Score": "{score}", "Scores": "{scores}",
                "Locks": "{locks}"}}]"#
        );
        let service = &read(&text)[0];
        assert_eq!((service.score(), service.is_put_locked()), wanted, "{text}");
    }
}

#[test]
fn a_service_is_the_same_by_new_and_by_serde() {
    let new = Service::new("a", "h.v".parse().unwrap());
    let text = r#"{"address":"a","location":"h.v"}"#;
    assert_eq!(serde_json::from_str::<Service>(text).unwrap(), new);
    assert_eq!(read(&format!("[{text}]")), vec![new.clone()]);
    assert_eq!(
        serde_json::to_string(&new).unwrap(),
        r#"{"address":"a","location":"h.v","score":100}"#
    );
    let down = new.with_score(3).with_id("x").with_up(false);
    let json = serde_json::to_string(&down).unwrap();
    assert_eq!(json, r#"{"address":"a","id":"x","location":"h.v","score":3,"up":false}"#);
    assert_eq!(serde_json::from_str::<Service>(&json).unwrap(), down);
    let locked = down.with_up(true).with_put_locked(true);
    let json = serde_json::to_string(&locked).unwrap();
    assert_eq!(json, r#"{"address":"a","id":"x","location":"h.v","score":3,"put_locked":true}"#);
    let locked = [locked];
    assert_eq!(read(&format!("[{json}]")), locked);
    let heavy = locked[0].clone().with_put_locked(false).with_weight(65_535.try_into().unwrap());
    let json = serde_json::to_string(&heavy).unwrap();
    assert_eq!(json, r#"{"address":"a","id":"x","location":"h.v","score":3,"weight":65535}"#);
    assert_eq!(serde_json::from_str::<Service>(&json).unwrap(), heavy);
    assert_eq!(read(&format!("[{json}]")), [heavy]);
    for weight in ["0", "65536", "-1", "1.5", "\"2\"", "null"] {
        let json = format!(r#"{{"address":"a","location":"h.v","weight":{weight}}}"#);
        let error = serde_json::from_str::<Service>(&json).unwrap_err().to_string();
        assert!(error.contains("expected the weight of a service, a whole number from 1 to 65535"));
    }
    let empty = serde_json::from_str::<Service>(r#"{"address":"","location":"h.v"}"#).unwrap_err();
    assert!(
        empty
            .to_string()
            .starts_with("invalid value: string \"\", expected the address of a service")
    );
}

#[test]
fn bytes_are_read_as_text_is() {
    let text = "\u{FEFF}[{\"addr\": \"é:1\", \"score\": 1, \"tags\": {\"tag.loc\": \"h.v\"}}]";
    let list = read_services(text.as_bytes(), MissingLocation::Refuse).unwrap();
    assert_eq!(list.services(), read(text));
    let error = read_services(b"[{\"addr\": \"\xFF\"}]", MissingLocation::Refuse).unwrap_err();
    assert_eq!(error.to_string(), "the list of services is not UTF-8 at byte 11");
    assert!(error.source().is_some());
}

#[test]
fn a_list_that_can_t_be_read_is_refused() {
    for (text, wanted) in [
        ("[{]", "the list of services is not JSON at byte 2: "),
        // What is no JSON is told of first, however far on.
        ("[1, {]", "the list of services is not JSON at byte 5: "),
        ("[] []", "the list of services is not JSON at byte 3: "),
        ("{\"a\": ]", "the list of services is not JSON at byte 6: "),
        (
            "{\"a\": [1]}",
            "the list of services is not an array: expected the output of the conscience",
        ),
        ("[1]", "entry 0 of the list is not an object"),
        (
            r#"[{"score": 1}]"#,
            "entry 0 of the list has no address: expected \"addr\", \"Addr\", \"Id\" or \
             \"address\"",
        ),
        (r#"[{"addr": "a", "tags": {"tag.loc": ""}}]"#, "service a has no location"),
        (
            r#"[{"addr": "a", "tags": {"tag.loc": "1.2.3.4.5"}}]"#,
            "service a has an invalid location: location \"1.2.3.4.5\" has 5 parts: \
             expected 1 to 4, site.rack.host.volume",
        ),
        (
            r#"[{"addr": "a", "tags": {"tag.loc": "r..v"}}]"#,
            "service a has an invalid location: location \"r..v\" has an empty part",
        ),
        (
            r#"[{"addr": "a", "Location": "h", "Score": 1.5}]"#,
            "service a has the score 1.5: expected a whole number",
        ),
        (
            r#"[{"addr": "a", "tags": {"tag.loc": "h", "tag.up": "yes"}}]"#,
            "the state \"up\" of service a is \"yes\": expected true or false",
        ),
        (
            r#"[{"addr": "a", "tags": {"tag.loc": "h"}, "scores": {"score.put": "high"}}]"#,
            "service a has the score \"high\": expected a whole number",
        ),
        (
            r#"[{"Addr": "a", "Location": "h", "Scores": "put=high get=9"}]"#,
            "service a has the score \"high\": expected a whole number",
        ),
        (
            r#"[{"Addr": "a", "Location": "h"}, {"Addr": "b", "Location": "i", "Score": "n/a"}]"#,
            "no service in the list has a score: expected \"score\", \"Score\" or \"Scores\"",
        ),
        (
            r#"[{"address": "a", "location": "h", "put_locked": 1}]"#,
            "\"put_locked\" of service a is 1: expected true or false",
        ),
        (
            r#"[{"address": "a", "location": "h", "weight": 0}]"#,
            "service a has the weight 0: expected a whole number, 1 to 65535",
        ),
        (
            r#"[{"addr": "a", "Location": "h", "Up": 1}]"#,
            "the state \"up\" of service a is 1: expected true or false",
        ),
    ] {
        assert!(refusal(text).starts_with(wanted), "{text}: {}", refusal(text));
    }
}

#[test]
fn two_services_of_one_name_form_no_topology() {
    let service = |address: &str, id: &str| {
        Service::new(address, "h.v".parse().unwrap()).with_id(id.to_owned())
    };
    let refusal =
        |services: [Service; 2]| Topology::new(services.to_vec()).unwrap_err().to_string();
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
    assert_eq!(
        refusal([service("", "1"), service("b", "2")]),
        "the service at location h.v has no address"
    );
    assert!(Topology::new(vec![service("a", "a"), service("b", "b")]).is_ok());
    let many = (0..65_536).map(|n| Service::new(format!("{n}"), "h.v".parse().unwrap()));
    let error = Topology::new(many).unwrap_err().to_string();
    assert_eq!(error, "the list has 65536 services: expected at most 65535");
}

#[test]
fn an_edited_topology_is_that_of_the_edited_list() {
    for_all(300, satisfiable(Size::SMALL), |instance, seed| {
        let Instance { topology, .. } = instance;
        let all = topology.services();
        let at = usize::try_from(seed).unwrap() % all.len();
        let service = &all[at];
        let index = topology.find(service.address()).unwrap();

        let rest = all.iter().filter(|other| *other != service).cloned();
        let without = topology.without(&[index, index]);
        // The cap of a domain that is gone stays for its return.
        assert_eq!(
            without.with_at_most(without.at_most()).unwrap(),
            with_services(&topology, rest)
        );
        assert_eq!(without.with(service.clone()).unwrap(), topology);
        assert!(topology.with(service.clone()).is_err());
        assert_eq!(topology.without(&[]), topology);
        assert!(topology.without(topology.by_location()).services().is_empty());

        let edited = |edit: &dyn Fn(Service) -> Service| {
            let edit = |(place, other): (usize, &Service)| {
                if place == at { edit(other.clone()) } else { other.clone() }
            };
            with_services(&topology, all.iter().enumerate().map(edit))
        };
        for name in [Some(service.address()), service.id()].into_iter().flatten() {
            let scored = topology.with_score(name, -7).unwrap();
            assert_eq!(scored, edited(&|service| service.with_score(-7)));
            let down = topology.with_up(name, false).unwrap();
            assert_eq!(down, edited(&|service| service.with_up(false)));
            assert_eq!(down.with_up(name, service.is_up()).unwrap(), topology);
            let locked = topology.with_put_locked(name, true).unwrap();
            assert_eq!(locked, edited(&|service| service.with_put_locked(true)));
            let heavy = topology.with_weight(name, 9.try_into().unwrap()).unwrap();
            assert_eq!(heavy, edited(&|service| service.with_weight(9.try_into().unwrap())));
            assert_eq!(heavy, topology.with_weight_named([name], 9.try_into().unwrap()).unwrap());
        }
        assert!(without.with_score(service.address(), 1).is_err());
    });
}

#[test]
fn a_topology_is_read_as_it_is_written() {
    for_all(300, instances(Size::SMALL), |instance, _| {
        let Instance { topology, .. } = instance.with_put_locked();
        let json = serde_json::to_string(&topology).unwrap();
        assert_eq!(with_services(&topology, read(&json)), topology);
    });
}
