//! The search for files before a first mapping, on namespaces that are too large to simulate.

use std::assert_matches;
use std::cell::RefCell;
use std::collections::BTreeSet;
use std::time::Duration;

use itertools::Itertools;
use meta0::proxy::Request;
use meta0::run::{Next, Run, RunError, RunOptions};
use serde_json::{Value, json};

use crate::depth;

/// Checks a namespace with 4 digits and a single meta0 that looks new. `status` is the answer of a
/// service about any file. Returns the objection, and the number of requests.
fn check(services: usize, status: impl Fn(&str) -> Value) -> (Option<RunError>, usize) {
    check_with(services, |name, _| status(name), "")
}

/// `status` also gets the path. A request fails with 400 if its path ends with `failing`, unless that
/// is empty.
fn check_with(
    services: usize,
    status: impl Fn(&str, &str) -> Value,
    failing: &str,
) -> (Option<RunError>, usize) {
    let listed =
        (0..services).map(|n| json!({"addr": format!("s{n}:1"), "score": 9})).collect_vec();
    let mut run = Run::check_empty_list(&RunOptions::new("NS"));
    let mut now = Duration::ZERO;
    let mut requests = 0;
    loop {
        let call = match run.next(now) {
            Next::Send(call) => call,
            Next::Wait(time) => {
                now += time;
                continue;
            }
            Next::Done(result) => return (result.err(), requests),
            Next::Confirm(preview) => panic!("{preview}"),
        };
        let path = call.path();
        if !failing.is_empty() && path.ends_with(failing) {
            let error = br#"{"status": 400, "message": "Bad request"}"#;
            run.answer(&call, call.request().answer(400, error));
            continue;
        }
        let body = match call.request() {
            _ if path.ends_with("type=meta2") => {
                json!([{"addr": "h:1", "score": 9, "tags": {"tag.service_id": "NS-meta2-1"}}])
            }
            _ if path.ends_with("type=rawx") => json!([{"addr": "10.0.0.1:6200", "score": 0}]),
            Request::Config => json!({"ns.meta1_digits": "4"}),
            Request::Meta0Services => json!([{"addr": "m:1", "score": 9}]),
            Request::Meta2(_) => json!(listed),
            Request::Info { .. } => json!({"replication": "QUORUM", "version": "7.0.1"}),
            Request::Has { services, .. } => services
                .iter()
                .map(|name| (name.clone(), json!({"status": status(name, &path)})))
                .collect(),
            _ => json!({"properties": {}, "system": {"version:main.meta1": "1:0"}}),
        };
        requests += 1;
        run.answer(&call, call.request().answer(200, body.to_string().as_bytes()));
    }
}

fn no_file() -> Value {
    json!({"status": 431, "message": "Container not found : (2) No such file or directory"})
}

#[test]
fn the_only_file_of_a_namespace_is_found_in_its_last_base() {
    let status = |name: &str, path: &str| {
        if name == "s2:1" && path.contains("cid=FFFF") { json!({"status": 200}) } else { no_file() }
    };

    let (objection, requests) = check_with(3, status, "");

    assert_matches!(objection, Some(RunError::LostMapping { base, .. }) if base.index() == 0xFFFF);
    assert!(requests <= 65_536 + 3 + 12, "{requests}");
}

#[test]
fn each_base_and_each_of_many_services_is_asked_with_a_bounded_number_of_requests() {
    let bases = RefCell::new(BTreeSet::new());
    let status = |_: &str, path: &str| {
        bases.borrow_mut().insert(path.split_once("cid=").unwrap().1[..4].to_owned());
        json!({"status": 431})
    };
    // Each request of a larger cluster has 16 answers to parse.
    let services = depth::pick(17, 1_000);
    let (objection, requests) = check_with(services, status, "");
    assert_eq!((objection, bases.borrow().len()), (None, 65_536));
    assert!(requests <= 65_536 + 2 * services.div_ceil(16) + services + 12, "{requests}");

    let of_last = |name: &str| if name == "s9:1" { json!({"status": 200}) } else { no_file() };
    let (objection, _) = check(1_000, of_last);
    assert_matches!(objection, Some(RunError::LostMapping { service, .. }) if service == "s9:1");
}

#[test]
fn an_error_does_not_show_that_a_service_has_no_file() {
    let errors = [
        json!({"status": 7, "message": "Read timeout"}),
        json!({"status": 431, "message": "Container not found : (5) Input/output error"}),
        json!("no status"),
    ];
    for error in errors {
        let (objection, _) =
            check(3, |name| if name == "s1:1" { error.clone() } else { no_file() });
        assert_matches!(objection, Some(RunError::UnseenMeta1 { .. }), "{error}: {objection:?}");
    }
}

/// The bases are those of `_RDIR/NS-meta2-1` and of `_RDIR/10.0.0.1:6200`.
#[test]
fn a_namespace_without_containers_is_known_by_the_references_of_its_indexes() {
    for used in ["E8F5", "C4D3"] {
        let has_file =
            |name: &str, path: &str| name == "s2:1" && path.contains(&format!("cid={used}"));
        let status = |name: &str, path: &str| {
            if has_file(name, path) { json!({"status": 200}) } else { no_file() }
        };

        let (objection, _) = check_with(3, status, "");

        assert_matches!(objection, Some(RunError::LostMapping { base, .. }) if base.to_string() == used);
    }
}

#[test]
fn a_request_that_is_rejected_skips_no_check() {
    for failing in ["/config", "type=meta2", "type=rawx"] {
        let (objection, _) = check_with(3, |_, _| no_file(), failing);
        assert_matches!(objection, Some(RunError::Proxy { .. }), "{failing}: {objection:?}");
    }
}
