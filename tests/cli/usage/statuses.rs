//! The command line: what goes where, and with which exit status.

use crate::program::{THREE, answer, assert_refused, complaint, folder_with, meta0, not_found};

#[test]
fn the_version_is_that_of_the_package() {
    let version = format!("meta0 {}\n", env!("CARGO_PKG_VERSION"));
    assert_eq!(answer(&mut meta0("--version"), 0), version);
}

#[test]
fn the_words_of_openio_directory_lead_to_ours() {
    for (arguments, wanted) in [
        ("bootstrap --check --services x", "`meta0 check`"),
        ("decommission a:1 --meta0-timeout=5", "--timeout"),
        ("restore dump.json", "`meta0 plan undo`"),
        ("drain r01", "`meta0 rebalance --drain SERVICE`"),
    ] {
        let text = complaint(&mut meta0(arguments), 2);
        assert!(text.contains("hint: ") && text.contains(wanted), "{arguments}: {text}");
    }
    let text = complaint(&mut meta0("check --colour"), 2);
    assert!(!text.contains("hint: "), "{text}");
}

#[test]
fn completions_know_the_options() {
    for shell in ["bash", "elvish", "fish", "powershell", "zsh"] {
        let script = answer(&mut meta0(&format!("completions {shell}")), 0);
        assert!(script.contains("min-dist") && script.contains("max-load"), "{shell}");
    }
}

#[test]
fn a_bootstrapped_mapping_checks_clean() {
    let (_folder, mapping) = folder_with("mapping.json", "");
    for (services, rules) in [
        ("@services-12.conscience.json", "--min-dist 3"),
        ("@services-18-uneven.openio.json", "--digits 3 --min-dist 4 --degradation auto"),
        ("@services-96-with-ids.openio.json", "--replicas 5 --level rack --degradation 2"),
        ("@services-1000-some-ids.conscience.json", "--digits 2 --balanced-level site"),
    ] {
        let common = format!("--services {services} {rules}");
        let made = answer(meta0(&format!("bootstrap {common}")).arg("-o").arg(&mapping), 0);
        assert!(made.starts_with("OK: "), "{made}");
        let checked = answer(meta0(&format!("check {common} --mapping")).arg(&mapping), 0);
        assert!(checked.starts_with("OK: "), "{checked}");
    }
}

#[test]
fn a_mapping_at_fault_is_status_1() {
    for arguments in [
        "--services @services-12.conscience.json \
         --mapping @mapping-12-slices.digits2.json --digits 2 --min-dist 2",
        "--services @services-96-with-ids.openio.json \
         --mapping @mapping-96-slices-proxy-order.digits4.json --min-dist 2",
        // The rules are kept: only the loads are unfair.
        "--services @services-18-uneven.openio.json \
         --mapping @mapping-18-uneven-slices.digits2.json --digits 2 --level site",
    ] {
        let report = answer(&mut meta0(&format!("check {arguments}")), 1);
        assert!(report.starts_with("NOT OK: "), "{report}");
    }
}

#[test]
fn a_tolerated_load_is_no_fault() {
    let (_folder, mapping) = folder_with("mapping.json", r#"{"0000":["a:1","b:1"]}"#);
    let check = |more: &str| {
        let rules =
            "check --services - --digits 0 --replicas 2 --level rack --at-most rack=2,host=2";
        let mut command = meta0(&format!("{rules} {more} --mapping"));
        command.arg(&mapping).write_stdin(THREE);
        command
    };
    answer(&mut check(""), 1);
    answer(&mut check("--tolerance 100%"), 0);
}

#[test]
fn rules_that_cant_be_met_are_status_1() {
    let text =
        complaint(meta0("bootstrap --services - --digits 1 --min-dist 3").write_stdin(THREE), 1);
    assert!(
        text.contains("add 1 rack with 1 host of 2 volumes\n")
            && text.contains("--min-dist 1 gives a plan\n    less safe"),
        "{text}"
    );
    let bootstrap = "bootstrap --services - --digits 1 --degradation 1 --level rack";
    let text = complaint(meta0(bootstrap).write_stdin(THREE), 1);
    assert!(
        text.contains("add 1 rack with 1 host of 2 volumes\n")
            && text.contains("--degradation 0 gives a plan\n    less safe"),
        "{text}"
    );
    let down = r#"[{"addr": "a:1", "score": 9, "tags": {"tag.loc": "h1.d1", "tag.up": false}}]"#;
    assert_refused(
        meta0("bootstrap --services - --digits 1").write_stdin(down),
        1,
        "1 service is down",
    );
}

#[test]
fn usage_is_status_2() {
    for (arguments, wanted) in [
        ("bootstrap", "--services <FILE>"),
        ("check --services x", "--mapping <FILE>"),
        ("bootstrap --services - --replicas -1", "expected a whole number, 1 to 32"),
        ("bootstrap --services - --degradation -1", "expected a whole number, 0 to 65535, or auto"),
        ("rebalance --max-moves 99999999999", "expected a whole number, 0 to 4294967295"),
        ("rebalance --max-moves-per-base -1", "expected a whole number, 0 to 4294967295"),
        ("diff - x --max-per-service 0", "expected a whole number, 1 to 4294967295"),
        ("check --tolerance -1", "\"-1\" is not a tolerance"),
        ("decommission --services x --mapping y", "<SERVICE>..."),
        ("decommission a --strategy best", "[possible values: optimal, fewest-bases, most-avail"),
        ("bootstrap --services - --replicas 0", "expected 1 or more"),
        ("bootstrap --services - --digits 5", "5 is not a number of digits: expected 0 to 4"),
        ("bootstrap --services - --min-dist 9", "expected 1 to 4"),
        (
            "bootstrap --services - --level room",
            "[possible values: cluster, site, rack, host, volume]",
        ),
        ("bootstrap --services - --degradation some", "invalid value 'some'"),
        ("bootstrap --services - --format yaml", "[possible values: text, json]"),
        (
            "check --services - --mapping -",
            "error: --services and --mapping can't both be standard input\n  \
             hint: give a file for one of them\n",
        ),
    ] {
        let text = complaint(&mut meta0(arguments), 2);
        assert!(text.contains(wanted), "{arguments}: {text}");
    }
}

#[test]
fn unreadable_input_is_named() {
    let folder = tempfile::tempdir().unwrap();
    let services = folder.path().join("s.json");
    let complain = |content: &[u8]| {
        std::fs::write(&services, content).unwrap();
        let mut command = meta0("bootstrap --services");
        let text = complaint(command.arg("s.json").current_dir(&folder), 2);
        text.strip_prefix("error: ").unwrap().to_owned()
    };
    let source = "  hint: `openio cluster list meta1 -f json`";
    let text = complain(b"[{]");
    let start = "s.json: the list of services is not JSON at byte 2: key must be a string at line 1 \
                 column 3 (first line: [{])";
    assert!(text.starts_with(&format!("{start}\n{source}")), "{text}");
    assert_eq!(
        complain(br#"[{"addr": "10.0.0.1:6001", "score": 3}]"#),
        "s.json: service 10.0.0.1:6001 has no location\n  \
         hint: give each service a location; CSV can also have the columns site, rack and host\n  \
         hint: --location-from-address uses the host of the address instead\n"
    );
    assert_eq!(
        complain(br#"[{"addr": "a:1", "tags": {"tag.loc": "a..b"}}]"#),
        "s.json: service a:1 has an invalid location: location \"a..b\" has an empty part\n"
    );
    assert!(complain(b"[]").starts_with(&format!("s.json has no services\n{source}")));
    std::fs::remove_file(&services).unwrap();
    let text = complaint(meta0("check --mapping x --services").arg(&services), 2);
    assert!(
        text.starts_with("error: can't read ")
            && text.contains(&format!("s.json: {}", not_found()))
    );
    assert!(text.contains(source), "{text}");
}

#[test]
fn an_unreadable_mapping_is_named() {
    let complain = |mapping: &str, digits: u8| {
        let (folder, _) = folder_with("m.json", mapping);
        let arguments = format!("check --services - --mapping m.json --digits {digits}");
        complaint(meta0(&arguments).current_dir(&folder).write_stdin(THREE), 2)
    };
    let text = complain(r#"{"0000":["a:1"],"0001":["b:1"]}"#, 3);
    assert!(text.starts_with("error: m.json: prefixes 0000 and 0001 of base \"000\""), "{text}");
    assert!(text.contains("\n  hint: --digits "), "{text}");
    let text = complain(r#"{"0000":["a:1"],"0000":["b:1"]}"#, 4);
    assert!(text.starts_with("error: m.json: key \"0000\" at byte "), "{text}");
    assert!(text.contains("\n  hint: `openio directory dump` prints such a mapping"));
}

#[test]
fn a_mapping_that_is_no_text_is_named() {
    let source = "hint: `openio directory dump` prints such a mapping\n";
    let (folder, mapping) = folder_with("m.json", "");
    let check = |mapping: &str, input: &[u8]| {
        let arguments = "check --services @services-12.conscience.json --mapping";
        let mut command = meta0(arguments);
        complaint(command.arg(mapping).current_dir(&folder).write_stdin(input), 2)
    };
    let text = b"{\"0000\":[\"a\"],7,\"\xFF\"}";
    std::fs::write(&mapping, text).unwrap();
    for (name, path) in [("m.json", "m.json"), ("standard input", "-")] {
        let text = check(path, text);
        assert!(text.starts_with(&format!("error: {name} is not UTF-8 in line 1")), "{text}");
    }
    std::fs::remove_file(&mapping).unwrap();
    let text = check("m.json", b"");
    assert!(
        text.starts_with(&format!("error: can't read m.json: {}", not_found()))
            && text.ends_with(source)
    );
}

#[test]
fn a_host_may_stand_for_a_location() {
    let services = r#"[{"addr": "10.0.0.1:1", "score": 1}, {"addr": "10.0.0.2:1", "score": 1}]"#;
    let arguments = "bootstrap --services - --digits 0 --replicas 2 --min-dist 2";
    assert_refused(meta0(arguments).write_stdin(services), 2, "has no location");
    let mut command = meta0(&format!("{arguments} --location-from-address --all"));
    let report = answer(command.write_stdin(services), 0);
    assert!(report.contains("10.0.0.1:1  10-0-0-1.1     1"), "{report}");
}
