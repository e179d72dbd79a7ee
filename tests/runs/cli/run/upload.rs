//! The first mapping of a namespace, and meta0 services that miss it.

use itertools::Itertools;
use meta0::PrefixMapping;
use serde_json::json;

use super::{LINK_TIME, Lab};
use crate::depth;
use crate::namespace::{Fate, Namespace, Reply, Request, Server, Settings};
use crate::notation::{base, digits, filled};
use crate::program::{complaint, meta0};

const SERVICES: [&str; 4] = ["10.0.1.1:1", "10.0.1.2:1", "10.0.1.3:1", "10.0.1.4:1"];

fn without_a_mapping() -> Lab {
    let empty = PrefixMapping::new(digits(1));
    let namespace = Namespace::new(SERVICES, &empty, Settings::default());
    let server = Server::start(namespace, LINK_TIME);
    server.namespace().settings.lists_all_prefixes = depth::is_deep();
    Lab { server, folder: tempfile::tempdir().unwrap() }
}

#[test]
fn a_first_mapping_is_uploaded_once() {
    let lab = without_a_mapping();
    lab.server.namespace().settings.lists_all_prefixes = true;
    assert!(complaint(&mut lab.live("check"), 2).contains("has no mapping yet"));
    assert!(lab.stdout("bootstrap", 0).contains("nothing changed"));
    let unconfirmed =
        format!("bootstrap --upload --namespace NS --proxy {}", lab.server.address(0));
    assert!(complaint(&mut meta0(&unconfirmed), 2).contains("add --yes"));
    lab.assert_no_changing_request();
    assert!(lab.stdout("bootstrap --upload -o first.json", 0).contains("within a minute"));
    assert_eq!(lab.server.namespace().mapping().to_json(), lab.read("first.json").trim_end());
    assert!(complaint(&mut lab.live("bootstrap --upload"), 2).contains("has a mapping already"));
    assert_eq!(lab.server.requests("admin/meta0_force"), 1);
}

#[test]
fn the_empty_list_of_a_damaged_meta0_allows_no_upload_and_leads_to_recovery() {
    let lab = Lab::growing();
    lab.server.namespace().deregister_meta0(0);
    lab.server.namespace().damage_meta0(1);
    let commands = ["check", "audit", "audit --repair", "bootstrap --upload"];
    for mut command in commands.map(|name| lab.live(name)).into_iter().chain([lab.run("")]) {
        let error = complaint(&mut command, 2);
        assert!(error.contains("the meta0 m1:1 can't read its table"), "{error}");
        assert!(error.contains("docs/recovery.md") && !error.contains("--upload"), "{error}");
    }
    lab.assert_no_changing_request();
}

#[test]
fn one_meta0_of_three_does_not_show_that_a_namespace_is_new() {
    let lab = without_a_mapping();
    lab.server.before_request(|_, request| match request.parameter("id").as_deref() {
        Some("m1:1" | "m2:1") => Fate::Answered(Reply::error(503, 2, "Connection refused")),
        _ => Fate::Served,
    });
    for command in ["check", "audit", "bootstrap --upload"] {
        let error = complaint(&mut lab.live(command), 2);
        assert!(error.contains("may have a mapping") && !error.contains("--upload"), "{error}");
    }
    lab.assert_no_changing_request();
}

/// meta0 answers as a new one does, like a single meta0 that has lost its file.
#[test]
fn one_file_on_a_meta1_service_allows_no_upload() {
    let lab = without_a_mapping();
    lab.server.before_request(|namespace, request| {
        if request.route() == "admin/has" && namespace.base_of(request) == digits(1).base(15) {
            let body = r#"{"10.0.1.4:1": {"status": {"status": 200, "message": "OK"}}}"#;
            return Fate::Answered(Reply::new(200, body.to_owned()));
        }
        Fate::Served
    });
    for command in ["check", "audit", "bootstrap --upload"] {
        let error = complaint(&mut lab.live(command), 2);
        assert!(error.contains("10.0.1.4:1 has the file of base F000"), "{error}");
        assert!(error.contains("docs/recovery.md") && !error.contains("--upload"), "{error}");
    }
    lab.assert_no_changing_request();
}

#[test]
fn an_upload_needs_half_of_the_meta1_services() {
    let lab = without_a_mapping();
    SERVICES[1..].iter().for_each(|service| lab.server.namespace().stop(service));
    let error = complaint(&mut lab.live("bootstrap --upload --replicas 1"), 2);
    assert!(error.contains("only 1 of 4 meta1 services answer"), "{error}");
    assert!(error.contains("`openio cluster deregister meta1 "), "{error}");
    lab.assert_no_changing_request();

    lab.server.namespace().start(SERVICES[1]);
    lab.write("sheet.csv", "address,location\n10.0.1.1:1,h1.d\n10.0.1.2:1,h2.d\n");
    lab.live("bootstrap --upload --services sheet.csv --replicas 1").assert().code(0);
}

#[test]
fn only_listed_addresses_are_uploaded() {
    let lab = without_a_mapping();
    let upload = |address: &str| {
        lab.write("sheet.csv", &format!("address,location\n10.0.1.1:1,h1.d\n{address},h2.d\n"));
        lab.live("bootstrap --upload --services sheet.csv --replicas 1")
    };
    for unlisted in ["node1:6111", "10.0.1.2:2"] {
        let error = complaint(&mut upload(unlisted), 2);
        assert!(error.contains(unlisted) && !error.contains("10.0.1.1:1"), "{error}");
    }
    lab.assert_no_changing_request();
    upload("10.0.1.2:1").assert().code(0);
}

/// Asserts that the service `10.0.1.2:1` may be in a first mapping only together with another one.
fn assert_upload_needs_a_peer(lab: &Lab) {
    lab.write("sheet.csv", "address,location\n10.0.1.1:1,h1.d\n10.0.1.2:1,h2.d\n");
    let upload = "bootstrap --upload --services sheet.csv";
    let down = "1 meta1 service is down: 10.0.1.2:1";
    let error = complaint(&mut lab.live(&format!("{upload} --replicas 1")), 2);
    assert!(error.contains("8 bases would have no service") && error.contains(down), "{error}");
    assert!(error.contains("`openio cluster deregister meta1 "), "{error}");
    lab.assert_no_changing_request();

    let report = lab.stdout(&format!("{upload} --replicas 2"), 0);
    let first_line = format!("OK, BUT 16 bases have no quorum, and take no writes: {down}\n");
    assert!(report.starts_with(&first_line), "{report}");
    assert!(report.split("hint: ").nth(1).unwrap().starts_with("start the services"), "{report}");
    assert!(report.contains("survives  no further failure"), "{report}");
    assert!(report.contains("`meta0 rebalance --down 10.0.1.2:1 "), "{report}");
    assert_eq!(lab.server.namespace().mapping(), filled(1, &SERVICES[..2], ""));
}

#[test]
fn an_upload_needs_a_service_that_is_listed_as_up_for_each_base() {
    let lab = without_a_mapping();
    lab.server.before_request(|_, request| {
        if request.route() != "conscience/list" || !request.path.contains("meta1") {
            return Fate::Served;
        }
        let entry =
            |addr| json!({"addr": addr, "score": 9, "tags": {"tag.up": addr != SERVICES[1]}});
        Fate::Answered(Reply::new(200, json!(SERVICES.map(entry)).to_string()))
    });
    assert_upload_needs_a_peer(&lab);
}

#[test]
fn an_upload_needs_a_service_that_answers_for_each_base() {
    let lab = without_a_mapping();
    lab.server.before_request(|_, request| match request.parameter("id").as_deref() {
        Some("10.0.1.2:1") => Fate::Answered(Reply::error(503, 2, "Connection refused")),
        _ => Fate::Served,
    });
    assert_upload_needs_a_peer(&lab);
}

#[test]
fn an_upload_names_a_service_that_is_down_although_all_bases_have_a_quorum() {
    let lab = without_a_mapping();
    lab.server.namespace().stop(SERVICES[0]);
    let rows = SERVICES.iter().zip(1..).map(|(address, host)| format!("{address},h{host}.d\n"));
    lab.write("sheet.csv", &format!("address,location\n{}", rows.format("")));
    let report = lab.stdout("bootstrap --upload --services sheet.csv", 0);
    assert!(report.starts_with("OK, BUT 1 meta1 service is down: 10.0.1.1:1\n"), "{report}");
    assert!(report.contains("survives  no failure: the loss of one "), "{report}");
}

#[test]
fn a_proxy_that_reaches_no_meta0_is_not_blamed() {
    let lab = without_a_mapping();
    lab.server.before_request(|_, request| match request.route() {
        "admin/meta0_list" => Fate::Answered(Reply::error(503, 2, "Connection refused")),
        _ => Fate::Served,
    });
    let error = complaint(&mut lab.live("check"), 2);
    assert!(error.contains("start the meta0 services"), "{error}");
}

/// One meta0 misses the first link. While it is out of date, it answers each request for the mapping.
fn with_a_meta0_that_misses_the_upload() -> Lab {
    let lab = without_a_mapping();
    lab.server.namespace().drop_a_push(1);
    lab.server.before_request(|namespace, _| {
        namespace.replay_list(usize::from(namespace.is_stale(base(digits(1), "0"))));
        Fate::Served
    });
    lab
}

#[test]
fn an_upload_updates_a_meta0_that_has_missed_it() {
    let lab = with_a_meta0_that_misses_the_upload();
    lab.live("bootstrap --upload").assert().code(0);
    assert!(!lab.server.namespace().is_stale(base(digits(1), "0")));
    assert_eq!(lab.server.requests("admin/meta0_force"), 1);
}

#[test]
fn an_upload_names_a_meta0_that_is_down_and_writes_its_file() {
    let lab = without_a_mapping();
    lab.server.before_request(|_, request| match request.parameter("id").as_deref() {
        Some("m1:1") => Fate::Answered(Reply::error(503, 2, "Connection refused")),
        _ => Fate::Served,
    });
    let report = lab.stdout("bootstrap --upload -o first.json", 0);
    assert!(report.contains("warning: 1 meta0 service is down: m1:1"), "{report}");
    assert_eq!(lab.server.namespace().mapping().to_json(), lab.read("first.json").trim_end());
}

#[test]
fn the_empty_list_of_a_stale_meta0_allows_no_second_upload() {
    let lab = with_a_meta0_that_misses_the_upload();
    let first = filled(1, &SERVICES[..3], "");
    lab.send("POST", "admin/meta0_force", &first.to_json());

    let refusal = complaint(&mut lab.live("bootstrap --upload"), 2);
    assert!(refusal.contains("m1:1") && refusal.contains("audit --repair"), "{refusal}");
    assert!(complaint(&mut lab.live("audit"), 2).contains("out of date: m1:1"));
    assert_eq!(lab.json("audit --repair", 0)["bases"], 16);
    assert!(complaint(&mut lab.live("bootstrap --upload"), 2).contains("has a mapping already"));
    assert_eq!(lab.server.namespace().mapping(), first);
}

#[test]
#[ignore = "waits for 10 s"]
fn an_upload_names_a_meta0_that_it_cannot_update() {
    let lab = without_a_mapping();
    lab.server.namespace().drop_a_push(1);
    lab.server.before_request(|namespace, request| {
        namespace.replay_list(0);
        if request.route() == "admin/leave" { Fate::RequestLost } else { Fate::Served }
    });
    let report = lab.stdout("bootstrap --upload", 0);
    assert!(report.contains("warning: 1 meta0 service is out of date: m1:1"), "{report}");
}

#[test]
fn a_repair_gives_up_if_a_meta0_is_empty_again_after_its_update() {
    let lab = without_a_mapping();
    let first = filled(1, &SERVICES[..3], "").to_json();
    lab.server.before_request(move |namespace, request| {
        // Each audit begins with the list of the services.
        if request.route() == "conscience/list" && request.path.contains("meta1") {
            namespace.drop_a_push(1);
            let path = "/v3.0/NS/admin/meta0_force";
            namespace.request(Request { proxy: 0, method: "POST", path, body: &first });
            namespace.replay_list(usize::MAX);
        }
        if request.route() == "admin/leave" {
            namespace.replay_list(0);
        }
        Fate::Served
    });
    let error = complaint(&mut lab.live("audit --repair"), 2);
    assert_eq!(error.matches("the repair will update").count(), 1, "{error}");
    assert!(error.contains("error: 1 meta0 service is out of date: m1:1"), "{error}");
}
