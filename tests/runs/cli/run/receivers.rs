//! Services that should take no part in a move.

use serde_json::json;

use super::Lab;
use crate::namespace::{Fate, Release, Reply};
use crate::notation::digits;
use crate::program::{answer, complaint};

#[test]
fn a_receiver_with_other_digits_is_refused_but_a_sender_is_not() {
    let lab = Lab::growing();
    let misconfigure = |service: &'static str| {
        lab.server.before_request(move |_, request| {
            if request.route() == "forward/config" && request.parameter("id").unwrap() == service {
                return Fate::Answered(Reply::new(200, r#"{"ns.meta1_digits": "4"}"#.to_owned()));
            }
            Fate::Served
        });
    };
    for release in [Release::Master, Release::V6] {
        lab.server.namespace().settings.release = release;
        misconfigure("e:1");
        let error = complaint(&mut lab.run(""), 2);
        assert!(error.contains("e:1 has ns.meta1_digits=4"), "{error}");
    }
    lab.assert_no_changing_request();
    misconfigure("a:1");
    lab.run("--dry-run").assert().code(0);
}

#[test]
fn services_that_a_removal_can_crash_are_refused_by_name() {
    let lab = Lab::growing();
    let set_caches = |caching: &'static [&str]| {
        lab.server.before_request(move |_, request| {
            let is_on = match request.route() {
                "config" => true,
                "forward/config" => caching.contains(&&*request.parameter("id").unwrap()),
                _ => return Fate::Served,
            };
            let cache = if is_on { "on" } else { "off" };
            let settings = json!({"ns.meta1_digits": "1", "resolver.cache.enabled": cache});
            Fate::Answered(Reply::new(200, settings.to_string()))
        });
    };
    set_caches(&["a:1", "e:1"]);
    for options in ["", "--back", "--settle", "--dry-run"] {
        let error = complaint(&mut lab.run(options), 2);
        assert!(error.contains("every meta1 service") && error.contains(" a:1, e:1\n"), "{error}");
        // A cache that is still on would fill again after its flush.
        let (_, after_setting) = error.split_once("/forward/config?id=SERVICE").unwrap();
        assert!(after_setting.contains("/forward/flush?id=SERVICE"), "{error}");
    }
    lab.assert_no_changing_request();
    set_caches(&[]);
    lab.run("--dry-run").assert().code(0);
}

#[test]
fn bases_can_leave_a_service_with_unknown_settings() {
    let lab = Lab::growing();
    lab.server.before_request(|_, request| {
        if request.route() == "forward/config" && request.parameter("id").unwrap() == "a:1" {
            return Fate::Answered(Reply::error(500, 500, "Internal error"));
        }
        Fate::Served
    });

    let report = lab.report("", 1);

    // Their old files stay, since a removal could crash the service.
    assert_eq!(lab.server.namespace().mapping(), lab.planned());
    assert_eq!(report["stuck"][0]["reason"]["service"], "a:1");
    let mut namespace = lab.server.namespace();
    let service = namespace.id("a:1");
    assert!(digits(1).bases().all(|base| namespace.holders(base).has(service)));
}

#[test]
fn a_receiver_that_the_rules_have_drained_since_is_named() {
    let lab = Lab::growing();
    lab.write("rules.json", r#"{"drained": ["a:1", "gone:1", "e:1"]}"#);
    assert!(lab.report("--dry-run", 0).get("closed_receivers").is_none());
    assert_eq!(lab.report("--dry-run --rules rules.json", 0)["closed_receivers"], json!(["e:1"]));

    let rest =
        "plan rest plan.json --services services.json --mapping mapping.json --rules rules.json";
    let text = answer(&mut lab.meta0(rest), 0);
    assert!(text.contains("warning: 9 replicas go to") && text.contains("(e:1)"), "{text}");
}
