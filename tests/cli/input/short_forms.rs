//! Lists and rules as people have them: bare host names, one volume of every host, numbers as texts.

use std::fs;

use serde_json::{Value, json};

use crate::program::{answer, complaint, folder_with, meta0};

/// Four hosts with two services each.
fn list(location: impl Fn(usize, usize) -> String) -> String {
    let services = (0..8).map(|at| (at / 2, at % 2)).map(|(host, volume)| {
        json!({"Addr": format!("10.0.0.{host}:600{volume}"), "Location": location(host, volume), "Score": 9})
    });
    services.collect::<Value>().to_string()
}

#[test]
fn bare_host_names_can_be_taken_as_hosts() {
    let (folder, _) = folder_with("s.json", &list(|host, _| format!("node-{host}")));
    let command = "bootstrap --services s.json --digits 1 --min-dist 2";
    let error = complaint(meta0(command).current_dir(&folder), 1);
    assert!(error.contains("--location-from-address"), "{error}");
    let command = format!("{command} --location-from-address --drain node-3");
    let report = answer(meta0(&command).current_dir(&folder), 0);
    assert!(report.contains("on different hosts"), "{report}");
}

#[test]
fn one_volume_of_every_host_can_be_named() {
    let (folder, path) = folder_with("s.json", &list(|host, volume| format!("n{host}.d{volume}")));
    let command = "bootstrap --services s.json --digits 1 -o m.json --drain";
    assert!(
        complaint(meta0(&format!("{command} d1")).current_dir(&folder), 2)
            .contains("put *. before")
    );
    answer(meta0(&format!("{command} *.d1")).current_dir(&folder), 0);
    let mapping = fs::read_to_string(path.with_file_name("m.json")).unwrap();
    assert!(mapping.contains(":6000") && !mapping.contains(":6001"));
}

#[test]
fn a_number_can_be_a_text_and_a_wrong_one_names_its_key() {
    let (folder, path) = folder_with("r.json", r#"{"digits": "1", "replicas": " 5 "}"#);
    let rules = answer(meta0("rules --rules r.json").current_dir(&folder), 0);
    assert_eq!(serde_json::from_str::<Value>(&rules).unwrap(), json!({"digits": 1, "replicas": 5}));
    fs::write(path, r#"{"replicas": 2.5}"#).unwrap();
    let error = complaint(meta0("rules --rules r.json").current_dir(&folder), 2);
    assert!(error.contains("replicas is 2.5: expected a whole number"), "{error}");
}

#[test]
fn proxies_can_be_one_text() {
    let (folder, path) = folder_with("r.json", r#"{"proxy": "p1:6006, p2:6006"}"#);
    let rules = answer(meta0("rules --rules r.json").current_dir(&folder), 0);
    let expected = json!({"proxies": ["http://p1:6006", "http://p2:6006"]});
    assert_eq!(serde_json::from_str::<Value>(&rules).unwrap(), expected);
    fs::write(path, r#"{"proxies": 6006}"#).unwrap();
    let error = complaint(meta0("rules --rules r.json").current_dir(&folder), 2);
    assert!(
        error.contains("proxies: ") && error.contains("expected a list of HOST:PORT"),
        "{error}"
    );
}

#[test]
fn the_list_in_the_hint_for_a_wrong_file_can_be_read() {
    let (folder, path) = folder_with("wrong.json", r#"{"hosts": 3}"#);
    let run = |options: &str| {
        let mut command =
            meta0(&format!("bootstrap --digits 1 --replicas 1 --format json {options}"));
        command.current_dir(&folder).output().unwrap()
    };
    for options in ["", "--services absent.json", "--services wrong.json", "--services ."] {
        let error: Value = serde_json::from_slice(&run(options).stdout).unwrap();
        let hint = error["error"]["hint"].as_str().unwrap();
        fs::write(path.with_file_name("s.json"), &hint[hint.find('[').unwrap()..]).unwrap();
        assert_eq!(run("--services s.json").status.code(), Some(0), "{hint}");
    }
}
