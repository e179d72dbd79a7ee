//! A run in a namespace with several sites.

use std::sync::{Arc, Mutex};

use serde_json::{Value, json};

use super::Lab;
use crate::namespace::{Fate, Reply};
use crate::notation::topology;
use crate::program::answer;

const SITES: &str = "a:1=x.r.h1.v b:1=y.r.h2.v c:1=z.r.h3.v d:1=x.r.h4.v e:1=y.r.h5.v";

/// A namespace with a plan that moves all bases from `a` to `d`, within their site.
fn exchanging() -> Lab {
    let lab = Lab::new();
    lab.write("services.json", &json!(topology(SITES).services()).to_string());
    let files = "--services services.json --mapping mapping.json --digits 1 --min-dist 4";
    let command = format!("decommission a:1 {files} --plan plan.json --namespace NS");
    answer(&mut lab.meta0(&command), 0);
    lab
}

/// Lets the conscience give this reply for its list of meta1 services. Returns the senders of all
/// copies from now on.
fn senders_with(lab: &Lab, list: Reply) -> Arc<Mutex<Vec<Value>>> {
    let senders = Arc::new(Mutex::new(Vec::new()));
    let seen = Arc::clone(&senders);
    lab.server.before_request(move |_, request| {
        if request.route() == "admin/copy" {
            let body: Value = serde_json::from_str(request.body).unwrap();
            seen.lock().unwrap().push(body["from"].clone());
        }
        let is_list = request.route() == "conscience/list" && request.path.contains("meta1");
        if is_list { Fate::Answered(list.clone()) } else { Fate::Served }
    });
    senders
}

#[test]
fn a_run_copies_from_the_service_that_leaves() {
    let lab = exchanging();
    let senders = senders_with(&lab, Reply::new(200, lab.read("services.json")));
    lab.report("--yes", 0);
    assert_eq!(*senders.lock().unwrap(), ["a:1"; 16]);
    lab.assert_at(&lab.planned());
}

#[test]
fn a_run_without_the_list_of_services_says_so() {
    let lab = exchanging();
    let senders = senders_with(&lab, Reply::error(503, 503, "busy"));
    let output = lab.run("--yes").assert().code(0).get_output().clone();
    assert!(String::from_utf8(output.stderr).unwrap().contains("from any site"));
    assert_eq!(*senders.lock().unwrap(), ["a:1"; 16]);
    lab.assert_at(&lab.planned());
}
