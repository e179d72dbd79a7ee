//! What `meta0 explain` answers.

use serde_json::Value;

use crate::program::{answer, complaint, folder_with, meta0};

const CLUSTER: &str = "--services @services-1000-some-ids.conscience.json \
                       --mapping @mapping-1000-too-close.digits3.json --digits 3";

/// The SHA-256 of `AUTH_demo`, a zero byte and `photos`, as `sha256sum` has it.
const PHOTOS: &str = "326C14B0801B45038A19AC0BDE5A734E0997DB180926F9C5CFDC9CFFB8A0129F";

#[track_caller]
fn explain(arguments: &str) -> String {
    answer(&mut meta0(&format!("explain {arguments} {CLUSTER}")), 0)
}

#[track_caller]
fn object(arguments: &str) -> Value {
    serde_json::from_str(&explain(&format!("{arguments} --format json"))).unwrap()
}

#[test]
fn a_base_has_many_names() {
    let container = object("--container AUTH_demo/photos");
    assert_eq!((&container["container"], &container["base"]), (&PHOTOS.into(), &"3260".into()));
    for name in ["326", "326c", "3260", PHOTOS] {
        assert_eq!(object(name)["replicas"], container["replicas"], "{name}");
    }
    // par1.r02.h02.d4 has it, and a volume more of that host can't.
    let others = object("326 --at-most site=3,rack=3");
    let neighbour = others["alternatives"]
        .as_array()
        .unwrap()
        .iter()
        .find(|other| other["location"] == "par1.r02.h02.d1");
    let full = serde_json::json!({"level": "host", "name": "par1.r02.h02", "cap": 1});
    assert_eq!(neighbour.unwrap()["obstacle"]["full"], full);
}

#[test]
fn a_wide_cluster_has_a_row_for_each_reason() {
    let report = explain("326 --min-dist 4");
    assert!(report.starts_with("base      3260, 3 replicas, 3 up: "));
    let of_site = |line: &&str| line.contains("249  par1  ") && line.contains("1 in site par1");
    assert_eq!(report.lines().filter(of_site).count(), 1, "{report}");
    assert!(report.lines().count() < 20, "{report}");
    assert!(report.lines().all(|line| line.len() <= 100), "{report}");
    assert!(explain("326 --min-dist 4 --all").lines().count() > 1000);
}

#[test]
fn a_location_says_what_it_holds_and_why() {
    let rack = object("gra1.r03 --level rack");
    assert_eq!((&rack["level"], &rack["load"]), (&"rack".into(), &616.into()));
    assert_eq!(rack["bases"].as_array().unwrap().len(), 603);
    assert_eq!(
        (&rack["portions"][0]["level"], &rack["portions"][0]["full"]),
        (&"rack".into(), &Value::Null)
    );
    let report = explain("gra1.r03");
    assert!(
        report.contains("share     1,000 services share 12,288 replicas: 12.3 each\n"),
        "{report}"
    );
}

#[test]
fn a_name_that_is_no_base_or_two_things_is_refused() {
    let refused = complaint(&mut meta0(&format!("explain 12345 {CLUSTER}")), 2);
    assert!(refused.contains("\"12345\""), "{refused}");
    let refused = complaint(&mut meta0(&format!("explain 123 --drain nobody {CLUSTER}")), 2);
    assert!(refused.contains("no service or location is named \"nobody\""), "{refused}");
    let refused = complaint(&mut meta0(&format!("explain --container photos {CLUSTER}")), 2);
    assert!(refused.contains("AUTH_demo/photos"), "{refused}");
    let services = r#"[{"address": "a:1", "location": "cafe.h1"}]"#;
    let (_services, services) = folder_with("services.json", services);
    let (_mapping, mapping) = folder_with("mapping.json", r#"{"CAFE": ["a:1"]}"#);
    let mut command = meta0("explain cafe --replicas 1 --services");
    let refused = complaint(command.arg(services).arg("--mapping").arg(mapping), 2);
    assert!(refused.contains("\"cafe\" is both a base and a service"), "{refused}");
}
