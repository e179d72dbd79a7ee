//! The requests of OpenIO's clients: their form in HTTP, and their answers.

use std::assert_matches;
use std::collections::BTreeMap;
use std::time::Duration;

use itertools::Itertools;
use meta0::proxy::{
    AdminRequest as Admin, Answer, Database, DirectoryRequest as Directory, LinkedService,
    Meta0Request as Meta0, Reference, Request,
};
use meta0::{Digits, MissingLocation, PrefixMapping};
use proptest::prelude::*;
use serde_json::{Value, json};

fn map(key: &str, value: &str) -> BTreeMap<String, String> {
    [(key.to_owned(), value.to_owned())].into()
}

fn database() -> Database {
    Digits::MAX.base(0xAF).unwrap().into()
}

fn reference() -> Reference {
    Reference::named("shop", "cats")
}

fn linked(service_type: &str, host: &str) -> LinkedService {
    LinkedService {
        seq: 1,
        service_type: service_type.into(),
        host: host.into(),
        args: String::new(),
    }
}

/// Every request of its kind, with `text` wherever a caller can put one.
fn admin_requests(text: &str) -> Vec<Admin> {
    let it = || text.to_owned();
    let db = || Database::new(text, Reference::Cid(it())).on([text, text]);
    vec![
        Admin::ElectionStatus(db()),
        Admin::ElectionLeave(db()),
        Admin::ElectionPing(db()),
        Admin::ElectionSync(db()),
        Admin::ElectionDebug(db()),
        Admin::HasBase(db()),
        Admin::GetProperties(db()),
        Admin::SetProperties {
            database: db(),
            user: map(text, text),
            system: map(text, text),
            flush: true,
        },
        Admin::SetPeers { database: db(), peers: vec![it(), "a".into()] },
        Admin::CopyBaseFrom { database: db(), from: "a".into(), to: it() },
        Admin::CopyBaseTo { database: db(), to: it() },
        Admin::RemoveBase(db()),
        Admin::VacuumBase(db()),
        Admin::ProxyFlushHighCache,
        Admin::ProxyFlushLowCache,
        Admin::ProxyGetCacheStatus,
        Admin::ProxyGetLiveConfig,
        Admin::ProxySetLiveConfig { settings: map(text, text) },
        Admin::ServiceGetLiveConfig { service: it() },
        Admin::ServiceSetLiveConfig { service: it(), settings: map(text, text) },
        Admin::ServiceGetInfo { service: it() },
        Admin::ServiceFlushCache { service: it() },
        Admin::ServiceReloadLb { service: it() },
        Admin::ServiceBalanceElections {
            service: it(),
            max: 5,
            inactivity: Duration::from_secs(9),
        },
    ]
}

fn directory_requests(text: &str, flag: bool) -> Vec<Directory> {
    let it = || text.to_owned();
    let named = || Reference::named(text, text);
    let services = linked(text, text);
    vec![
        Directory::Create { account: it(), name: it(), properties: map(text, text) },
        Directory::List { reference: named(), service_type: flag.then(it) },
        Directory::Has(Reference::Cid(it())),
        Directory::Delete { reference: named(), force: flag },
        Directory::GetProperties { reference: named(), keys: Vec::new() },
        Directory::SetProperties { reference: named(), properties: map(text, text), flush: flag },
        Directory::DelProperties { reference: named(), keys: vec![it()] },
        Directory::Link { reference: named(), service_type: it(), autocreate: flag },
        Directory::Unlink { reference: named(), service_type: it() },
        Directory::Renew { reference: named(), service_type: it() },
        Directory::Force { reference: named(), services, replace: flag, autocreate: flag },
    ]
}

fn requests(text: &str) -> Vec<Request> {
    let meta0 = [
        Meta0::List { digits: Digits::try_from(1).unwrap() },
        Meta0::Force { mapping: PrefixMapping::new(Digits::try_from(1).unwrap()) },
        Meta0::Services { without_location: MissingLocation::Refuse },
        Meta0::ServicesWithStats { without_location: MissingLocation::Refuse },
    ];
    let admin = admin_requests(text).into_iter().map(Request::from);
    let directory = directory_requests(text, true).into_iter().map(Request::from);
    admin.chain(directory).chain(meta0.map(Request::from)).collect()
}

const SENT: &str = r#"POST /v3.0/NS/admin/status?BASE
POST /v3.0/NS/admin/leave?BASE
POST /v3.0/NS/admin/ping?BASE
POST /v3.0/NS/admin/sync?BASE
POST /v3.0/NS/admin/debug?BASE
POST /v3.0/NS/admin/has?BASE
POST /v3.0/NS/admin/get_properties?BASE
POST /v3.0/NS/admin/set_properties?BASE&flush=1 {"properties":{"x":"x"},"system":{"sys.x":"x"}}
POST /v3.0/NS/admin/set_properties?BASE {"system":{"sys.peers":"a,x"}}
POST /v3.0/NS/admin/copy?BASE {"from":"a","to":"x"}
POST /v3.0/NS/admin/copy?BASE {"to":"x"}
POST /v3.0/NS/admin/remove?BASE
POST /v3.0/NS/admin/vacuum?BASE
POST /v3.0/cache/flush/high
POST /v3.0/cache/flush/low
GET /v3.0/cache/status
GET /v3.0/config
POST /v3.0/config {"x":"x"}
GET /v3.0/forward/config?id=x
POST /v3.0/forward/config?id=x {"x":"x"}
GET /v3.0/forward/info?id=x
POST /v3.0/forward/flush?id=x
POST /v3.0/forward/reload?id=x
POST /v3.0/forward/balance-masters?id=x&max=5&inactivity=9
POST /v3.0/NS/reference/create?acct=x&ref=x {"properties":{"x":"x"}}
GET /v3.0/NS/reference/show?acct=x&ref=x&type=x
GET /v3.0/NS/reference/show?cid=x
POST /v3.0/NS/reference/destroy?acct=x&ref=x&force=1
POST /v3.0/NS/reference/get_properties?acct=x&ref=x []
POST /v3.0/NS/reference/set_properties?acct=x&ref=x&flush=1 {"properties":{"x":"x"}}
POST /v3.0/NS/reference/del_properties?acct=x&ref=x ["x"]
POST /v3.0/NS/reference/link?acct=x&ref=x&type=x&autocreate=1
POST /v3.0/NS/reference/unlink?acct=x&ref=x&type=x
POST /v3.0/NS/reference/renew?acct=x&ref=x&type=x
POST /v3.0/NS/reference/force?acct=x&ref=x&type=x&replace=1&autocreate=1 {"args":"","host":"x","seq":1,"type":"x"}
GET /v3.0/NS/admin/meta0_list
POST /v3.0/NS/admin/meta0_force {}
GET /v3.0/NS/conscience/list?type=meta1
GET /v3.0/NS/conscience/list?type=meta1&full=1"#;

#[test]
fn each_request_has_its_method_path_and_body() {
    for (request, line) in requests("x").iter().zip_eq(SENT.lines()) {
        let parts = [request.method().to_owned(), request.path("NS")];
        let sent = parts.into_iter().chain(request.body()).join(" ");
        assert_eq!(sent, line.replace("BASE", "type=x&cid=x&service_id=x,x"));
    }
}

#[test]
fn options_that_are_not_set_are_not_sent() {
    for request in directory_requests("x", false) {
        let path = Request::from(request).path("NS");
        assert!(!path.contains("=1") && !path.contains("=0"), "{path}");
    }
    let system = map("sys.a", "1");
    let request = Request::from(Admin::SetProperties {
        database: database(),
        user: [].into(),
        system,
        flush: false,
    });
    assert_eq!(
        request.path("NS"),
        format!("/v3.0/NS/admin/set_properties?type=meta1&cid={:0<64}", "00AF")
    );
    assert_eq!(request.body().unwrap(), r#"{"properties":{},"system":{"sys.a":"1"}}"#);
}

fn answer(request: impl Into<Request>, status: u16, body: &Value) -> Answer {
    request.into().answer(status, body.to_string().as_bytes())
}

fn peer(status: u16, body: &Value) -> Value {
    json!({"status": {"status": status, "message": "m"}, "body": body})
}

#[test]
fn a_failed_peer_is_neither_master_nor_slave() {
    let empty = json!("");
    let body = json!({"a": peer(303, &empty), "b": peer(200, &empty), "c": peer(2, &empty)});
    let found = answer(Admin::ElectionStatus(database()), 200, &body);
    let Answer::Roles { masters, slaves, peers } = found else { panic!("{found:?}") };
    assert_eq!((masters, slaves, peers["c"].status), (vec!["b".into()], vec!["a".into()], 2));
    for request in [Admin::ElectionLeave, Admin::ElectionPing, Admin::ElectionSync] {
        assert_eq!(answer(request(database()), 200, &body), Answer::Peers(peers.clone()));
    }
}

#[test]
fn details_have_the_bodies_that_are_not_empty() {
    let cases = [
        (Admin::HasBase(database()), json!("/vol/00/00AF.meta1:17")),
        (Admin::RemoveBase(database()), json!({"deleted": false})),
        (Admin::ElectionDebug(database()), json!({"local": {"id": 4, "state": "MASTER"}})),
    ];
    for (request, data) in cases {
        let body = json!({"a": peer(200, &data), "b": peer(431, &json!("")), "c": peer(200, &Value::Null)});
        let found = answer(request, 200, &body);
        let Answer::Details { peers, bodies } = found else { panic!("{found:?}") };
        assert_eq!(peers.values().map(|peer| peer.status).collect_vec(), [200, 431, 200]);
        assert_eq!(bodies, [("a".to_owned(), data)].into());
    }
}

#[test]
fn a_write_that_a_peer_rejects_is_not_done() {
    let request = Request::from(Admin::SetPeers { database: database(), peers: vec!["a".into()] });
    assert_eq!(request.answer(204, b""), Answer::Done);
    assert_eq!(request.answer(200, b"{}"), Answer::Done);
    let found = answer(request, 200, &json!({"a": peer(431, &json!(""))}));
    assert_matches!(found, Answer::Peers(peers) if peers["a"].status == 431);
}

#[test]
fn settings_and_facts_are_read() {
    let service = || "a".to_owned();
    let found = answer(Admin::ServiceGetLiveConfig { service: service() }, 200, &json!({"k": "2"}));
    assert_eq!(found, Answer::Properties(map("k", "2")));

    let set = Request::from(Admin::ProxySetLiveConfig { settings: map("k", "2") });
    assert_eq!(set.answer(200, br#"{"k":false}"#), Answer::Accepted([("k".into(), false)].into()));
    assert_eq!(set.answer(204, b""), Answer::Done);

    let found =
        answer(Admin::ServiceGetInfo { service: service() }, 200, &json!({"cache": {"hot": 3}}));
    assert_matches!(found, Answer::Facts(facts) if facts["cache"]["hot"] == 3);

    let balance =
        Admin::ServiceBalanceElections { service: service(), max: 9, inactivity: Duration::MAX };
    assert_eq!(answer(balance, 200, &json!(4)), Answer::Released(4));

    let body = json!({"csm0": {"count": 1, "max": 2, "ttl": 3}, "meta1": {"count": 4, "max": 5, "ttl": 6}});
    let found = answer(Admin::ProxyGetCacheStatus, 200, &body);
    let Answer::Caches { high, low } = found else { panic!("{found:?}") };
    assert_eq!([high.count, high.max, high.ttl, low.count, low.max, low.ttl], [1, 2, 3, 4, 5, 6]);
}

#[test]
fn properties_are_read() {
    let body = json!({"properties": {"k": "v"}, "system": {"sys.peers": "a"}});
    assert_eq!(
        answer(Admin::GetProperties(database()), 200, &body),
        Answer::DatabaseProperties { user: map("k", "v"), system: map("sys.peers", "a") }
    );
    let request = Directory::GetProperties { reference: reference(), keys: Vec::new() };
    assert_eq!(
        answer(request, 200, &json!({"cid": "AF", "properties": {"k": "v"}})),
        Answer::ReferenceProperties { cid: Some("AF".into()), properties: map("k", "v") }
    );
}

#[test]
fn the_http_status_says_whether_a_reference_is_new() {
    let create = Request::from(Directory::Create {
        account: "a".into(),
        name: "b".into(),
        properties: [].into(),
    });
    assert_eq!(create.answer(201, b""), Answer::Created(true));
    assert_eq!(create.answer(202, b""), Answer::Created(false));
    assert_matches!(create.answer(200, b""), Answer::Unreadable { .. });
}

#[test]
fn only_the_status_406_means_that_a_reference_is_missing() {
    let has = |status, body| answer(Directory::Has(reference()), status, &body);
    assert_eq!(has(200, json!({"srv": []})), Answer::Exists(true));
    assert_eq!(has(404, json!({"status": 406, "message": "m"})), Answer::Exists(false));
    assert_matches!(has(404, json!({"status": 404})), Answer::Error { status: 404, .. });
    assert_matches!(has(200, json!({})), Answer::Unreadable { .. });
}

#[test]
fn the_services_of_a_reference_are_read() {
    let entry = |kind, host| json!([{"seq": 1, "type": kind, "host": host, "args": ""}]);
    let body = json!({
        "dir": entry("meta1", "a"), "srv": entry("meta2", "b"),
        "cid": "AF", "account": "shop", "name": "cats"
    });
    let expected = Answer::Reference {
        cid: Some("AF".into()),
        account: Some("shop".into()),
        name: Some("cats".into()),
        directory: vec![linked("meta1", "a")],
        linked: vec![linked("meta2", "b")],
    };
    let list = Directory::List { reference: reference(), service_type: None };
    assert_eq!(answer(list, 200, &body), expected);
    let link =
        Directory::Link { reference: reference(), service_type: "meta2".into(), autocreate: false };
    assert_eq!(answer(link, 200, &body["srv"]), Answer::Linked(vec![linked("meta2", "b")]));
}

#[test]
fn the_mapping_and_the_services_are_read() {
    let (digits, body) = (Digits::MAX, json!({"00AF": ["h:1"]}));
    let mapping = PrefixMapping::from_json(body.to_string(), digits).unwrap();
    assert_eq!(answer(Meta0::List { digits }, 200, &body), Answer::Mapping(mapping.clone()));
    assert_eq!(Request::from(Meta0::Force { mapping }).body(), Some(body.to_string()));

    let body = json!([{"addr": "h:1", "score": 80, "tags": {}}]);
    let list = |without_location| answer(Meta0::Services { without_location }, 200, &body);
    assert_matches!(list(MissingLocation::Refuse), Answer::Unreadable { .. });
    let found = list(MissingLocation::UseHost);
    assert_matches!(found, Answer::Services(list) if list.services()[0].score() == 80);
}

#[test]
fn every_request_reports_the_status_of_openio() {
    for request in requests("x") {
        let found = answer(request, 503, &json!({"status": 2, "message": "refused"}));
        assert_eq!(found, Answer::Error { status: 2, message: "refused".into() });
    }
}

/// The words of a path as a server reads them, and the separators between them.
fn parsed(path: &str) -> (Vec<String>, String) {
    let separators = ['/', '?', '&', '=', ','];
    let decode = |word: &str| {
        let mut parts = word.split('%');
        let mut bytes = parts.next().unwrap().as_bytes().to_vec();
        for part in parts {
            bytes.push(u8::from_str_radix(&part[..2], 16).unwrap());
            bytes.extend(part[2..].bytes());
        }
        String::from_utf8(bytes).unwrap()
    };
    (path.split(separators).map(decode).collect(), path.matches(separators).collect())
}

proptest! {
    #![proptest_config(crate::depth::seeded())]

    #[test]
    fn no_text_changes_a_route(text in r#"([/?&=,#%+ .;"\\\r\n\x00a2]|\PC){0,8}"#) {
        for (request, plain) in requests(&text).iter().zip(requests("x")) {
            let path = request.path(&text);
            prop_assert!(path.bytes().all(|it| it.is_ascii_graphic() && !b"#+;\\\"".contains(&it)));
            let (words, separators) = parsed(&plain.path("x"));
            let words = words.into_iter().map(|it| if it == "x" { text.clone() } else { it });
            prop_assert_eq!(parsed(&path), (words.collect(), separators));
            prop_assert_eq!(request.method(), plain.method());
            if let Some(body) = request.body() {
                prop_assert!(serde_json::from_str::<Value>(&body).is_ok() && !body.contains('\n'));
            }
        }
    }

    #[test]
    fn any_body_gives_an_answer(
        status in prop_oneof![200..205_u16, any::<u16>()],
        body in prop_oneof![
            any::<Vec<u8>>(),
            r#"([\[\]{}:,]|"(a|status|body|srv|)"|null|-1|1e999){0,12}"#.prop_map(String::into_bytes),
        ],
    ) {
        for request in requests("x") {
            let is_error = matches!(request.answer(status, &body), Answer::Error { .. });
            prop_assert_eq!(is_error, !(200..300).contains(&status));
        }
    }
}

#[test]
fn a_namespace_of_dots_is_no_dot_segment() {
    let path = |namespace| Request::List { digits: Digits::MAX }.path(namespace);
    for (namespace, segment) in [(".", "%2E"), ("..", "%2E%2E"), ("../a", "..%2Fa"), ("a.b", "a.b")]
    {
        assert_eq!(path(namespace), format!("/v3.0/{segment}/admin/meta0_list"));
    }
}

#[test]
fn only_failures_become_errors() {
    let request = Request::from(Admin::ProxyGetLiveConfig);
    let failures = [
        (request.answer(503, br#"{"status": 7, "message": "time-out"}"#), Some(7)),
        (request.answer(200, b"<html>"), None),
        (Answer::none("reset"), None),
    ];
    for (answer, status) in failures {
        let error = answer.clone().into_result().unwrap_err();
        assert_eq!((error.status(), error.answer()), (status, &answer));
        assert_eq!(meta0::AnyError::from(error).to_string(), answer.to_string());
    }
    for answer in [Answer::Done, Answer::Exists(false)] {
        assert_eq!(answer.clone().into_result(), Ok(answer));
    }
}

#[test]
fn accessors_give_the_data_of_an_answer() {
    let body = json!({"a": peer(303, &json!("")), "b": peer(200, &json!(""))});
    for request in [Admin::ElectionStatus, Admin::ElectionLeave, Admin::HasBase] {
        assert_eq!(answer(request(database()), 200, &body).peers().unwrap()["a"].status, 303);
    }
    assert_eq!(answer(Admin::ElectionStatus(database()), 200, &body).masters().unwrap(), ["b"]);
    let body = json!({"properties": {"k": "v"}, "system": {"sys.peers": "a"}});
    let found = answer(Admin::GetProperties(database()), 200, &body);
    assert_eq!(found.properties(), Some(&map("k", "v")));
    assert!(found.peers().is_none() && found.masters().is_none() && found.linked().is_none());
    assert_eq!(Answer::Linked(Vec::new()).linked(), Some(&[][..]));

    let mapping = PrefixMapping::new(Digits::MAX);
    assert_eq!(Answer::Mapping(mapping.clone()).into_mapping(), Some(mapping));
    let list = r#"[{"addr": "a:1", "score": 9, "tags": {"tag.loc": "h.d"}}]"#;
    let list = meta0::read_services(list, MissingLocation::Refuse).unwrap();
    assert_eq!(Answer::Services(list.clone()).into_services(), Some(list));
    assert_eq!((Answer::Done.into_mapping(), Answer::Done.into_services()), (None, None));
}
