//! Tests the reader of lists of services, on examples in its three formats: that of the conscience,
//! that of the `openio` command line, and the crate's own.

mod invalid;
mod naive;

use meta0::{MissingLocation, Service, read_services};
use serde_json::{Value, json};

use crate::instance::{Instance, Size, for_all, instances};
use crate::notation::with_services;

#[track_caller]
fn read(text: &str) -> Vec<Service> {
    read_services(text, MissingLocation::Refuse).unwrap().into_iter().collect()
}

/// The same service in the slot that OpenIO gives each service of its type.
fn in_slot(service: &Service) -> Service {
    let mut entry = json!(service);
    entry["slots"] = json!("meta1");
    serde_json::from_value(entry).unwrap()
}

#[test]
fn the_three_formats_give_the_same_service() {
    let service = Service::new("10.0.0.1:6001", "s.r.h.v".parse().unwrap());
    let expected = [in_slot(&service.with_id("one").with_score(7))];
    let conscience = r#"[{"addr": "10.0.0.1:6001", "score": 7, "scores": {"score.put": 1},
        "tags": {"tag.loc": "s.r.h.v", "tag.service_id": "one", "tag.up": true, "stat.cpu": 9,
            "tag.slots": "meta1"},
        "ns": "OPENIO", "type": "meta1"}]"#;
    let command_line = r#"[{"Type": "meta1", "Addr": "10.0.0.1:6001", "Service Id": "one",
        "Volume": "/v", "Location": "s.r.h.v", "Slots": "meta1", "Up": true, "Score": 7}]"#;
    let own = serde_json::to_string(&expected).unwrap();
    for text in [conscience, command_line, &own, &format!("\u{FEFF}{own}")] {
        assert_eq!(read(text), expected, "{text}");
    }
    assert_eq!(serde_json::from_str::<Vec<Service>>(&own).unwrap(), expected);
}

/// The state of a service in OpenIO, from which the tests write both of OpenIO's formats.
#[derive(Debug, Clone, Copy)]
struct State {
    host: u8,
    id: Option<&'static str>,
    is_up: bool,
    put_score: u8,
    get_score: u8,
    locks: Locks,
}

#[derive(Debug, Clone, Copy, Default)]
struct Locks {
    put: bool,
    get: bool,
}

impl State {
    fn healthy(host: u8) -> Self {
        Self { host, id: None, is_up: true, put_score: 50, get_score: 60, locks: Locks::default() }
    }

    fn address(self) -> String {
        format!("10.0.0.{}:6001", self.host)
    }

    fn location(self) -> String {
        format!("rack1.host{}.disk1", self.host)
    }

    fn conscience_entry(self) -> Value {
        let Self { is_up, put_score, get_score, locks, .. } = self;
        let mut entry = json!({
            "addr": self.address(),
            "score": put_score,
            "scores": {"score.put": put_score, "score.get": get_score},
            "tags": {
                "tag.loc": self.location(),
                "tag.slots": "meta1",
                "tag.up": is_up,
                "tag.lock": locks.put || locks.get,
                "tag.putlock": locks.put,
                "tag.getlock": locks.get,
            },
        });
        if let Some(id) = self.id {
            entry["tags"]["tag.service_id"] = id.into();
        }
        entry
    }

    fn command_line_entry(self) -> Value {
        let Self { id, is_up, put_score, get_score, locks, .. } = self;
        let word = |is_locked| if is_locked { "True" } else { "False" };
        json!({
            "Type": "meta1",
            "Addr": self.address(),
            "Service Id": id.unwrap_or("n/a"),
            "Volume": "n/a",
            "Location": self.location(),
            "Slots": "meta1",
            "Up": is_up,
            "Score": put_score,
            "Scores": format!("put={put_score} get={get_score}"),
            "Locked": locks.put || locks.get,
            "Locks": format!("put={} get={}", word(locks.put), word(locks.get)),
        })
    }
}

/// Lists a service between two healthy ones in each format, and reads the lists.
#[track_caller]
fn assert_read_in_each_format(state: State, expected: &Service) {
    let cluster = [State::healthy(1), state, State::healthy(3)];
    let conscience = json!(cluster.map(State::conscience_entry));
    let services = read(&conscience.to_string());
    assert_eq!(services[1], in_slot(expected));

    let command_line = json!(cluster.map(State::command_line_entry));
    assert_eq!(read(&command_line.to_string()), services);
    assert_eq!(read(&json!(services).to_string()), services);
}

#[test]
fn each_state_of_a_service_is_the_same_in_each_format() {
    let healthy = State::healthy(2);
    let location = healthy.location().parse().unwrap();
    let service = Service::new(healthy.address(), location).with_score(50);
    assert_read_in_each_format(healthy, &service);

    let down = State { is_up: false, put_score: 0, get_score: 0, ..healthy };
    assert_read_in_each_format(down, &service.clone().with_up(false).with_score(0));

    let put_locked = State { put_score: 0, locks: Locks { put: true, get: false }, ..healthy };
    assert_read_in_each_format(put_locked, &service.clone().with_score(60).with_put_locked(true));

    let locked = State { get_score: 0, locks: Locks { put: true, get: true }, ..put_locked };
    assert_read_in_each_format(locked, &service.clone().with_score(0));

    let with_id = State { id: Some("one"), ..healthy };
    assert_read_in_each_format(with_id, &service.with_id("one"));
}

#[test]
fn absent_values_get_defaults() {
    let text = r#"[{"Addr": "a", "Location": "h.v", "Service Id": "n/a", "Score": "n/a", "Up": "n/a"},
        {"addr": "b", "tags": {"tag.loc": "h.w"}}, {"address": "c", "location": "h.x"}]"#;
    let services = read(text);
    assert!(services.iter().all(|service| service.is_up() && service.id().is_none()));
    assert_eq!(services.iter().map(Service::score).collect::<Vec<_>>(), [0, 0, 100]);
}

#[test]
fn a_missing_location_can_be_taken_from_the_address() {
    let text = r#"[{"addr": "10.0.0.1:6001", "score": 7}, {"addr": "10.0.0.2:6001", "tags": {}}]"#;
    let list = read_services(text, MissingLocation::UseHost).unwrap();
    let services = list.services();
    assert_eq!(services[0].location().to_string(), "10-0-0-1.6001");
    assert_eq!(services[0].location().distance(services[1].location()), 2);
}

#[test]
fn white_space_around_a_value_is_ignored() {
    let clean = r#"[{"Addr": "a:1", "Service Id": "one", "Location": "h.v", "Score": "7"}]"#;
    let padded = clean.replace(": \"", ": \" ").replace("\",", "\\t\",");
    assert!(padded.contains("\" a:1\\t\""));
    assert_eq!(read(&padded), read(clean));
}

#[test]
fn the_key_id_of_command_lines_before_2018_is_read_as_the_address() {
    let text = r#"[{"Type": "meta1", "Id": "10.0.0.1:6001", "Volume": "/v", "Location": "h.v",
        "Slots": "meta1", "Up": true, "Score": 7}]"#;
    assert_eq!(
        read(text),
        [in_slot(&Service::new("10.0.0.1:6001", "h.v".parse().unwrap()).with_score(7))]
    );
}

#[test]
fn services_of_other_types_are_passed_over_and_counted() {
    let text = r#"[{"Type": "account", "Addr": "a", "Score": 7}, {"type": "rawx"},
        {"Type": "meta1", "Addr": "a", "Location": "h.v", "Score": 7}]"#;
    let list = read_services(text, MissingLocation::Refuse).unwrap();
    assert_eq!(list.services().len(), 1);
    assert_eq!(list.passed_over(), 2);
    assert_eq!(list.without_score(), 0);
    assert!(list.other_types().eq([("account", 1), ("rawx", 1)]));
}

#[test]
fn the_slots_give_the_type_of_an_entry_without_a_type() {
    for (slots, other_type) in [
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
        // The slots count for the first two entries. The third one has a type.
        assert!(list.other_types().eq(other_type.map(|name| (name, 2))), "{slots}");
        assert_eq!(list.services().len() + list.passed_over(), 3, "{slots}");
    }
}

/// The score that the reader gives a service, and whether this service is put-locked.
#[derive(Debug, PartialEq)]
enum Score {
    Unlocked(i64),
    PutLocked(i64),
}

impl Score {
    fn of(service: &Service) -> Self {
        if service.is_put_locked() {
            Self::PutLocked(service.score())
        } else {
            Self::Unlocked(service.score())
        }
    }
}

#[test]
fn the_put_score_replaces_a_missing_score_and_a_put_locked_service_has_its_get_score() {
    // The values of `score`, `score.put` and `score.get`, as JSON.
    for (score, put, get, expected) in [
        ("7", "null", "null", Score::Unlocked(7)),
        ("7", "3", "5", Score::Unlocked(7)),
        ("null", "3", "5", Score::Unlocked(3)),
        ("\"n/a\"", "0", "0", Score::Unlocked(0)),
        ("null", "null", "5", Score::Unlocked(0)),
        ("0", "0", "5", Score::PutLocked(5)),
        ("null", "0", "5", Score::PutLocked(5)),
    ] {
        // The second service is needed since a list without any score is refused.
        let text = format!(
            r#"[{{"addr": "a", "tags": {{"tag.loc": "h.v"}}, "score": {score},
                "scores": {{"score.put": {put}, "score.get": {get}}}}},
                {{"addr": "b", "tags": {{"tag.loc": "h.w"}}, "score": 9}}]"#
        );
        let list = read_services(&text, MissingLocation::Refuse).unwrap();
        assert_eq!(list.services().len(), 2);
        assert_eq!(Score::of(&list.services()[0]), expected, "{text}");

        let has_no_score = score == "null" && put == "null";
        assert_eq!(list.without_score(), usize::from(has_no_score), "{text}");
    }
}

#[test]
fn a_service_is_unavailable_when_it_is_not_up() {
    for (up, expected) in [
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
            assert_eq!(service.is_up(), expected, "{text}");
            assert_eq!(service.is_available(), expected, "{text}");
            assert!(service.score() > 0);
        }
    }
}

#[test]
fn locks_count_only_without_a_get_score() {
    for (score, scores, locks, expected) in [
        ("0", "put=0 get=90", "put=False get=False", Score::PutLocked(90)),
        ("50", "put=50 get=50", "put=True get=False", Score::Unlocked(50)),
        ("0", "put=0 get=0", "put=True get=False", Score::Unlocked(0)),
        ("0", "n/a", "put=True get=False", Score::PutLocked(Service::DEFAULT_SCORE)),
        ("0", "n/a", "put=True get=True", Score::Unlocked(0)),
        ("0", "n/a", "put=True", Score::Unlocked(0)),
        ("0", "n/a", "unreadable", Score::Unlocked(0)),
        ("50", "n/a", "put=True get=False", Score::Unlocked(50)),
        ("n/a", "put=0 get=90", "n/a", Score::PutLocked(90)),
        ("n/a", "put=20 get=90", "n/a", Score::Unlocked(20)),
    ] {
        let text = format!(
            r#"[{{"Addr": "a", "Location": "h.v", "Score": "{score}", "Scores": "{scores}",
                "Locks": "{locks}"}}]"#
        );
        assert_eq!(Score::of(&read(&text)[0]), expected, "{text}");
    }
}

#[test]
fn serde_and_the_reader_use_the_defaults_of_new() {
    let service = Service::new("a", "h.v".parse().unwrap());
    let text = r#"{"address":"a","location":"h.v"}"#;
    assert_eq!(serde_json::from_str::<Service>(text).unwrap(), service);
    assert_eq!(
        serde_json::to_string(&service).unwrap(),
        r#"{"address":"a","location":"h.v","score":100}"#
    );
    assert_eq!(read(&format!("[{text}]")), [service]);
}

#[test]
fn the_states_and_the_weight_of_a_service_are_written_and_read_back() {
    let service = Service::new("a", "h.v".parse().unwrap()).with_score(3).with_id("x");

    let down = service.with_up(false);
    let json = serde_json::to_string(&down).unwrap();
    assert_eq!(json, r#"{"address":"a","id":"x","location":"h.v","score":3,"up":false}"#);
    assert_eq!(serde_json::from_str::<Service>(&json).unwrap(), down);

    let locked = down.with_up(true).with_put_locked(true);
    let json = serde_json::to_string(&locked).unwrap();
    assert_eq!(json, r#"{"address":"a","id":"x","location":"h.v","score":3,"put_locked":true}"#);
    assert_eq!(read(&format!("[{json}]")), vec![locked.clone()]);

    let heavy = locked.with_put_locked(false).with_weight(65_535.try_into().unwrap());
    let json = serde_json::to_string(&heavy).unwrap();
    assert_eq!(json, r#"{"address":"a","id":"x","location":"h.v","score":3,"weight":65535}"#);
    assert_eq!(serde_json::from_str::<Service>(&json).unwrap(), heavy);
    assert_eq!(read(&format!("[{json}]")), [heavy]);
}

#[test]
fn serde_refuses_an_invalid_weight() {
    for weight in ["0", "65536", "-1", "1.5", "\"2\"", "null"] {
        let json = format!(r#"{{"address":"a","location":"h.v","weight":{weight}}}"#);
        let error = serde_json::from_str::<Service>(&json).unwrap_err().to_string();
        assert!(error.contains("expected the weight of a service, a whole number from 1 to 65535"));
    }
}

#[test]
fn serde_refuses_an_empty_address() {
    let json = r#"{"address":"","location":"h.v"}"#;
    let error = serde_json::from_str::<Service>(json).unwrap_err().to_string();
    assert!(error.starts_with("invalid value: string \"\", expected the address of a service"));
}

#[test]
fn bytes_and_text_give_the_same_services() {
    let text = "\u{FEFF}[{\"addr\": \"é:1\", \"score\": 1, \"tags\": {\"tag.loc\": \"h.v\"}}]";
    let list = read_services(text.as_bytes(), MissingLocation::Refuse).unwrap();
    assert_eq!(list.services(), read(text));
}

#[test]
fn a_written_topology_is_read_back_unchanged() {
    for_all(300, instances(Size::SMALL), |instance, _| {
        let Instance { topology, .. } = instance.with_put_locked();
        let json = serde_json::to_string(&topology).unwrap();
        assert_eq!(with_services(&topology, read(&json)), topology);
        assert_eq!(serde_json::from_str::<meta0::Topology>(&json).unwrap(), topology);
    });
}
