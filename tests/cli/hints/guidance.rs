//! Notes, hints and plan summaries say what is true of the input, and lead to the next command.

use std::assert_matches;
use std::fs;

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::program::{answer, complaint, meta0, shorten};

const INPUT: &str = "--services s.json --mapping m.json --digits 1";

/// Two services on each of these hosts. `H` and `D` in `location` stand for host and volume.
fn list(hosts: impl Iterator<Item = u8>, location: &str) -> String {
    let service = |host: u8, disk: u8| {
        let location = location.replace('H', &format!("h{host}")).replace('D', &format!("d{disk}"));
        json!({"address": format!("10.0.0.{host}:600{disk}"), "location": location})
    };
    json!(hosts.flat_map(|host| [service(host, 1), service(host, 2)]).collect::<Vec<_>>())
        .to_string()
}

/// A folder with the services of 5 hosts and a mapping of 16 bases.
fn cluster(location: &str) -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("s.json"), list(1..=5, location)).unwrap();
    run(&folder, "bootstrap --services s.json --digits 1 -o m.json");
    shorten(&folder, "m.json", 1);
    folder
}

/// All that a command prints, if it accepts its input.
fn run(folder: &TempDir, arguments: &str) -> String {
    let output = meta0(arguments).current_dir(folder).output().unwrap();
    let text = String::from_utf8([output.stderr, output.stdout].concat()).unwrap();
    assert_matches!(output.status.code(), Some(0 | 1), "{arguments}: {text}");
    text
}

#[test]
fn reports_name_no_domain_that_the_locations_lack() {
    for (location, level) in [("HD", "host"), ("H.D", "rack"), ("rH.H.D", "site")] {
        let folder = cluster(location);
        let commands = ["check", "check --degradation 1", "rebalance", "explain 10.0.0.1:6001"];
        let commands = commands.map(|command| format!("{command} {INPUT}"));
        let bootstrap = "bootstrap --services s.json --digits 1".to_owned();
        for command in commands.into_iter().chain([bootstrap]) {
            let report = run(&folder, &format!("{command} --level {level}"));
            for wrong in ["@ -", "whose loss", "1 @ can stop", "for 1 @"] {
                assert!(!report.contains(&wrong.replace('@', level)), "{command}: {report}");
            }
        }
    }
}

#[test]
fn a_plan_shows_its_namespace_weights_and_held_services() {
    let folder = cluster("H.D");
    let options = "--namespace PROD --hold h2 --weight h3=7 --plan p.json";
    for command in ["decommission h1", "rebalance --drain h1"] {
        run(&folder, &format!("{command} {INPUT} {options}"));
        let shown = run(&folder, "plan show p.json");
        for wanted in ["PROD", "10.0.0.2:6002", "7 for 10.0.0.3:6001, 10.0.0.3:6002"] {
            assert!(shown.contains(wanted), "{wanted}: {shown}");
        }
    }
}

#[test]
fn a_plan_shows_the_bases_that_start_empty() {
    let folder = cluster("H.D");
    let down = "--down h1 --down h2 --down h3 --dead recreate";
    run(&folder, &format!("rebalance {INPUT} {down} --plan p.json"));
    let plan: Value =
        serde_json::from_slice(&fs::read(folder.path().join("p.json")).unwrap()).unwrap();
    let shown = run(&folder, "plan show p.json");
    let line = shown.lines().find(|line| line.starts_with("dead ")).expect(&shown);
    for base in plan["starting_empty"].as_array().unwrap() {
        assert!(line.contains(base.as_str().unwrap()), "{shown}");
    }
}

#[test]
fn a_plan_shows_new_addresses_and_all_waves_on_request() {
    let folder = cluster("H.D");
    run(
        &folder,
        &format!("rebalance {INPUT} --drain h1 --drain h2 --max-per-wave 1 --plan p.json"),
    );
    assert!(!run(&folder, "plan show p.json").contains("wave 17"));
    assert!(run(&folder, "plan show p.json --all").contains("wave 17"));
    let moved = list(1..=5, "H.D").replace("10.0.0.1:6001", "10.0.0.1:7001");
    fs::write(folder.path().join("s.json"), moved).unwrap();
    run(&folder, &format!("replace 10.0.0.1:6001 10.0.0.1:7001 --no-copy {INPUT} --plan q.json"));
    assert!(run(&folder, "plan show q.json").contains("new addresses"));
}

#[test]
fn a_plan_shows_what_services_give_and_get_and_each_change_on_request() {
    let folder = cluster("H.D");
    fs::write(
        folder.path().join("a.json"),
        r#"{"0000": ["a"], "1000": ["a", "b"], "2000": ["b"]}"#,
    )
    .unwrap();
    fs::write(
        folder.path().join("b.json"),
        r#"{"0000": ["b"], "1000": ["b"], "2000": ["b", "c"]}"#,
    )
    .unwrap();
    let diff = "diff a.json b.json --digits 1 --missing place --max-per-wave 2 --plan p.json";
    run(&folder, diff);
    let text = |more: &str| run(&folder, &format!("plan show p.json {more}"));
    let words = |more| text(more).split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(words("").ends_with("service gives gets a 2 0 b 0 1 c 0 1"), "{}", text(""));
    assert!(words("--all").ends_with("1 1000 a - 1 2000 - c 2 0000 a b"), "{}", text("--all"));

    let [short, all] = ["--format json", "--format json --all"]
        .map(|more| serde_json::from_str::<Value>(&text(more)).unwrap());
    assert_eq!(short["services"][0], json!({"addr": "a", "gives": 2, "gets": 0}));
    assert_eq!(short.get("changes"), None);
    assert_eq!(all["changes"][0], json!({"wave": 1, "base": "1000", "from": "a", "to": null}));
}

#[test]
fn a_dash_is_a_stream_except_for_rules() {
    let folder = cluster("H.D");
    let mut command = meta0("rebalance --services - --mapping m.json --digits 1 --plan - -q");
    let plan = answer(command.write_stdin(list(1..=6, "H.D")).current_dir(&folder), 0);
    answer(meta0("plan show -").write_stdin(plan), 0);
    let error = complaint(meta0(&format!("check {INPUT} --rules -")).current_dir(&folder), 2);
    assert!(error.contains("not standard input"), "{error}");
}

#[test]
fn a_rejected_value_leads_to_the_option_that_was_meant() {
    let folder = cluster("H.D");
    for (arguments, wanted) in [
        ("check --min-dist host", "`--min-dist 2`"),
        ("check --min-dist=Racks", "`--min-dist 3`"),
        ("check --level 2", "`--level host`"),
        ("check --balanced-level 4", "`--min-dist 4`"),
        ("check --degradation rack", "`--level rack --degradation 1`"),
        ("check --tolerance 5", "5%"),
        ("check --at-most 2", "`--at-most site=2`"),
        ("check --spread=rack", "`--at-most rack=1`"),
        ("check --weight h1=0", "`--drain h1`"),
        ("check --weight tag.size", "`--weight-from tag.size`"),
        ("check --digits 256", "`--digits 2`"),
        ("check --format html", "--html FILE"),
        ("check --fail-on too_close", "`--fail-on rules`"),
        ("rebalance --max-moves 10%", "--tolerance 10%"),
        ("rebalance --drain A", "--base A"),
        ("rebalance --drain h1,h2", "repeat --drain"),
        ("rebalance --drain d1", "put *. before"),
        ("rebalance --hold A000", "`--hold-base A000`"),
        ("rebalance --hold-base h1", "--hold takes"),
        ("decommission h1 --base h2", "without --base"),
        ("lose 2 hosts", "--any 2"),
        ("lose host", "--any 1 --level host"),
        ("lose A000", "`meta0 explain A000`"),
        ("outlive host 1", "`meta0 outlive 1 rack`"),
    ] {
        let error = complaint(meta0(&format!("{arguments} {INPUT}")).current_dir(&folder), 2);
        assert!(error.contains(wanted), "{arguments}: {error}");
    }
}

#[test]
fn a_check_names_an_unlisted_host_and_a_command_that_repairs_it() {
    for confirmation in ["", "--unknown evacuate"] {
        let folder = cluster("H.D");
        fs::write(folder.path().join("s.json"), list(2..=5, "H.D")).unwrap();
        let report = run(&folder, &format!("check {INPUT} {confirmation}"));
        assert!(report.contains("NOT OK: host 10.0.0.1 is missing from the list"), "{report}");
        let hint = report.lines().find(|line| line.contains("plans the repair")).expect(&report);
        let repair = hint.split('`').nth(1).unwrap().strip_prefix("meta0 ").unwrap();
        assert!(run(&folder, repair).contains("every base is valid"));
        assert!(folder.path().join("repair.json").exists());
    }
}
