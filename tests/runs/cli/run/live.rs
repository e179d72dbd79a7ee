//! Commands that read a running namespace in place of files.

use std::fs;

use serde_json::{Value, json};

use super::{GROWTH, LINK_TIME, Lab, before, moves_to_finish, plan_to_finish};
use crate::cli::together::together;
use crate::namespace::{Fate, Namespace, Release, Reply, Server, Settings};
use crate::notation::{base, digits, filled};
use crate::program::{answer, assert_refused, complaint, names_in};

impl Lab {
    /// A command whose rules file, named by the environment, has the namespace and its proxies.
    pub(super) fn live(&self, arguments: &str) -> assert_cmd::Command {
        let proxies = [0, 1].map(|proxy| self.server.address(proxy));
        let rules = json!({"namespace": "NS", "proxies": proxies, "min_dist": 2});
        self.write("rules.json", &rules.to_string());
        let mut command = self.meta0(arguments);
        command.env("META0_RULES", "rules.json");
        command
    }

    #[track_caller]
    pub(super) fn json(&self, arguments: &str, status: i32) -> Value {
        let output = self.live(&format!("{arguments} --format json")).assert().code(status);
        serde_json::from_slice(&output.get_output().stdout).unwrap()
    }

    pub(super) fn stdout(&self, arguments: &str, status: i32) -> String {
        let output = self.live(arguments).assert().code(status);
        String::from_utf8(output.get_output().stdout.clone()).unwrap()
    }
}

#[test]
fn two_commands_change_a_namespace() {
    let lab = Lab::new();
    let report = lab.stdout("rebalance --drain a:1 --plan plan.json", 0);
    assert!(report.contains("input: services, mapping and digits of the namespace NS"), "{report}");
    assert!(report.contains("next: `meta0 plan run plan.json`"), "{report}");
    assert_eq!(lab.json("plan verify plan.json", 0)["ok"], true);
    assert_eq!(lab.json("plan status plan.json", 1)["finding"], "open");
    lab.assert_no_changing_request();
    lab.live("plan run plan.json").assert().code(0);
    lab.assert_at(&lab.planned());
    assert_eq!(lab.json("plan status plan.json", 0)["finding"], "done");
    lab.live("plan undo plan.json --plan undo.json").assert().code(0);
    lab.live("plan run undo.json").assert().code(0);
    lab.assert_at(&before());
}

#[test]
fn a_namespace_and_its_dump_give_the_same_answers() {
    let lab = Lab::new();
    lab.live("dump saved").assert().code(0);
    assert!(!lab.read("saved/rules.json").contains("127.0.0.1"));
    let files =
        "--services saved/services.json --mapping saved/mapping.json --rules saved/rules.json";
    for command in ["rebalance", "decommission a:1", "lose a:1", "explain 3", "replace a:1 d:1"] {
        let [live, saved] = [String::new(), files.to_owned()].map(|input| {
            let output = lab.live(&format!("{command} {input} --format json")).output().unwrap();
            // A hint names the rules file that the command has read.
            let text = String::from_utf8(output.stdout).unwrap().replace("saved/rules", "rules");
            let mut report: Value = serde_json::from_str(&text).unwrap();
            let keys = report.as_object_mut().unwrap();
            assert_eq!(keys.remove("input").is_some(), input.is_empty());
            keys.retain(|_, value| value.get("file").is_none());
            report
        });
        assert_eq!(live, saved, "{command}");
    }
}

#[test]
fn a_dump_fills_the_working_directory() {
    let (lab, empty) = (Lab::new(), tempfile::tempdir().unwrap());
    let dump = format!("dump . --namespace NS --proxy {}", lab.server.address(0));
    answer(lab.meta0(&dump).current_dir(&empty), 0);
    assert_eq!(names_in(empty.path()), ["mapping.json", "rules.json", "services.json"]);
    assert_refused(lab.meta0(&dump).current_dir(&empty), 2, "is not empty");
}

#[test]
fn statistics_can_be_weights_and_are_dumped() {
    let lab = Lab::new();
    let mut list: Vec<Value> = serde_json::from_str(&lab.read("services.json")).unwrap();
    for service in &mut list {
        service["tags"]["stat.space"] = json!(if service["addr"] == "a:1" { 80.5 } else { 40.25 });
    }
    lab.server.before_request(move |_, request| match request.parameter("full").as_deref() {
        Some("1") => Fate::Answered(Reply::new(200, json!(list).to_string())),
        _ => Fate::Served,
    });
    lab.json("rebalance --weight-from stat.space --plan plan.json", 0);
    let plan: Value = serde_json::from_str(&lab.read("plan.json")).unwrap();
    assert_eq!(plan["weight"], json!({"a:1": 2}));
    lab.json("plan verify plan.json --weight-from stat.space", 0);
    lab.write("old.json", r#"{"weight_from": "stat.space"}"#);
    lab.json("compare --from-rules old.json", 0);

    lab.live("dump saved").assert().code(0);
    assert!(lab.read("saved/services.json").contains("stat.space"));
}

#[test]
fn a_namespace_without_statistics_delays_no_plan() {
    let lab = Lab::new();
    lab.server.before_request(|_, request| match request.parameter("full") {
        Some(_) => Fate::Answered(Reply::error(503, 503, "no conscience")),
        None => Fate::Served,
    });
    assert!(lab.stdout("rebalance --all", 0).contains("the namespace gave no statistics"));
    lab.live("rebalance --weight-from stat.space").assert().code(2);
}

#[test]
fn files_keep_a_command_from_contacting_anything() {
    let lab = Lab::new();
    lab.live(GROWTH).assert().code(0);
    lab.live("plan status plan.json --mapping mapping.json").assert().code(1);
    lab.live("rules --drain a:1 -o rules.json").assert().code(0);
    assert!(lab.read("rules.json").contains("a:1") && lab.read("rules.json").contains("proxies"));
    let error = complaint(&mut lab.meta0("plan run plan.json"), 2);
    assert!(error.contains("needs a running namespace"), "{error}");
    let routes = ["config", "conscience/list", "admin/meta0_list"];
    assert_eq!(routes.map(|route| lab.server.requests(route)), [0; 3]);
}

#[test]
fn wrong_digits_and_names_are_refused() {
    let lab = Lab::growing();
    for (arguments, expected) in [
        ("check --digits 2", "has 1 digits, not 2"),
        ("plan run plan.json --namespace OTHER", "is for the namespace NS"),
    ] {
        let error = complaint(&mut lab.live(arguments), 2);
        assert!(error.contains(expected), "{error}");
    }
    let other = format!("check --namespace OTHER --proxy {}", lab.server.address(0));
    assert!(complaint(&mut lab.meta0(&other), 2).contains("proxy of the namespace OTHER"));
}

#[test]
fn a_namespace_alone_has_the_proxy_of_its_configuration() {
    let lab = Lab::new();
    fs::create_dir(lab.path().join(".oio")).unwrap();
    let address = lab.server.address(1);
    lab.write(".oio/sds.conf", &format!("\u{FEFF}# a note\r\n[NS]\r\nproxy = {address}\r\n"));
    let report = answer(lab.meta0("rebalance --namespace NS").env("HOME", lab.path()), 0);
    assert!(report.contains(&format!("http://{address} (from sds.conf)")), "{report}");
}

#[test]
fn the_configuration_of_the_system_hides_that_of_the_user() {
    let lab = Lab::new();
    fs::create_dir(lab.path().join(".oio")).unwrap();
    let [of_system, of_user] = [0, 1].map(|proxy| lab.server.address(proxy));
    lab.write("sds.conf", &format!("[NS]\nproxy={of_system}\n"));
    lab.write(".oio/sds.conf", &format!("[NS]\nproxy={of_user}\n"));
    let mut command = lab.meta0("rebalance --namespace NS");
    command.env("HOME", lab.path()).env("META0_TEST_ETC_OIO", lab.path());
    let report = answer(&mut command, 0);
    assert!(report.contains(&format!("http://{of_system} (from sds.conf)")), "{report}");
}

#[test]
fn the_configuration_can_name_a_fallback() {
    let lab = Lab::new();
    fs::create_dir(lab.path().join(".oio")).unwrap();
    let [first, second] = [0, 1].map(|proxy| lab.server.address(proxy));
    lab.write(".oio/sds.conf", &format!("[DEFAULT]\nProxy: {first};{second}\n[NS]\n"));
    lab.server.before_request(|_, request| match request.proxy {
        0 => Fate::Answered(Reply::page(502)),
        _ => Fate::Served,
    });
    lab.meta0("rebalance --namespace NS").env("HOME", lab.path()).assert().code(0);
}

#[test]
fn an_audit_finds_and_repairs_deleted_files() {
    let lab = Lab::new();
    assert_eq!(lab.json("audit", 0)["missing"], json!({}));
    // Otherwise the election would replace the files at once.
    lab.send("POST", &format!("admin/leave?type=meta1&cid={}", base(digits(1), "3").cid()), "");
    for service in ["a:1", "b:1"] {
        lab.server.namespace().delete_file(base(digits(1), "3"), service);
    }
    let report = lab.stdout("audit", 1);
    assert!(report.starts_with("NOT OK: 2 missing files and 0 stray files"), "{report}");
    assert!(report.contains("no majority") && report.contains("--repair"), "{report}");
    lab.assert_no_changing_request();
    assert_eq!(lab.json("audit --repair", 0)["repair"]["done"], 1);
    lab.live("audit").assert().code(0);
    lab.assert_at(&before());
}

#[test]
#[ignore = "waits for a minute"]
fn a_repair_names_a_newer_stray_file_and_how_to_get_its_data_back() {
    let lab = Lab::new();
    let base = base(digits(1), "3");
    {
        let mut namespace = lab.server.namespace();
        let peer = namespace.id("a:1");
        let mut file = namespace.file(base, peer).unwrap().clone();
        file.users = 77;
        let outsider = namespace.set(["d:1"]);
        namespace.restore_files(base, outsider, &file);
    }
    let report = lab.stdout("audit --repair", 1);
    assert!(report.lines().next().unwrap().contains("lost writes"), "{report}");
    assert!(report.contains("version 77") && report.contains("sqlite3"), "{report}");
}

#[test]
fn monitors_get_the_statuses_that_they_expect() {
    let lab = Lab::new();
    let cron = "check --cron --fail-on rules";
    assert_eq!(lab.stdout(cron, 0), "");
    assert!(lab.stdout(&format!("{cron} --down a:1"), 1).contains("is down"));
    for (options, status, word) in [
        ("--fail-on rules", 0, "OK"),
        ("--down a:1", 1, "WARNING"),
        ("--down a:1 --down b:1", 2, "CRITICAL"),
        ("--mapping none.json", 3, "UNKNOWN"),
    ] {
        let lines = lab.stdout(&format!("check --format nagios {options}"), status);
        assert!(lines.starts_with(&format!("META0 {word} - ")), "{lines}");
    }
    assert!(lab.stdout("check --format nagios --unheard-of", 3).contains("'--unheard-of'"));
    let metrics = lab.stdout("check --format prometheus --down a:1 --down b:1", 0);
    for sample in [
        r#"meta0_ok{oio_namespace="NS"} 0"#,
        r#"meta0_breaches{oio_namespace="NS",kind="without_quorum"} 16"#,
    ] {
        assert!(metrics.lines().any(|line| line == sample), "{metrics}");
    }
}

#[test]
fn a_host_that_has_gone_from_the_list_gets_a_note() {
    let lab = Lab::new();
    let rules = json!({"digits": "1", "drained": ["h8"], "held": ["h9"], "weight": {"h7": 2}});
    lab.write("old.json", &rules.to_string());
    let command = "rebalance --services services.json --mapping mapping.json --rules old.json";
    let report = answer(&mut lab.meta0(command), 0);
    assert!(report.contains("old.json names h7, h8"), "{report}");
    let error = complaint(&mut lab.meta0(&format!("{command} --drain h8")), 2);
    assert!(error.contains("no service or location"), "{error}");
}

/// A namespace in which one meta0 has missed a link.
fn with_stale_meta0() -> Lab {
    let lab = Lab::new();
    lab.server.namespace().drop_a_push(1);
    lab.send("POST", "admin/meta0_force", "{}");
    lab
}

#[test]
fn a_stale_meta0_is_reported_and_an_audit_updates_it() {
    let lab = with_stale_meta0();
    let [tolerant, check_json, audit_json, check, audit] = together([
        (lab.live("check --fail-on rules --format json"), 0),
        (lab.live("check --fail-on stale_meta0 --format json"), 1),
        (lab.live("audit --format json"), 1),
        (lab.live("check --fail-on stale_meta0"), 1),
        (lab.live("audit"), 1),
    ]);
    assert_eq!(tolerant.parse::<Value>().unwrap()["finding"], "ok_but");
    for (json, text) in [(check_json, check), (audit_json, audit)] {
        assert_eq!(json.parse::<Value>().unwrap()["stale_meta0"], json!(["m1:1"]));
        assert!(text.contains("m1:1"), "{text}");
    }
    lab.assert_no_changing_request();
    lab.live("audit --repair").assert().code(0);
    assert_eq!(lab.json("check --fail-on stale_meta0", 0).get("stale_meta0"), None);
}

#[test]
fn a_run_updates_a_stale_meta0_or_names_it() {
    let lab = with_stale_meta0();
    answer(&mut lab.meta0(&format!("{} --namespace NS", plan_to_finish())), 0);
    lab.server.before_request(|_, request| match request.route() {
        "admin/leave" => Fate::RequestLost,
        _ => Fate::Served,
    });
    let report = lab.report("--patience 1s", 1);
    assert!(report["failure"].as_str().unwrap().contains("m1:1"), "{report}");
    assert_eq!((&report["done"], lab.server.requests("admin/copy")), (&json!(0), 0));
    let notes = report["notes"].as_array().unwrap();
    let failure = notes.iter().find(|note| note["about"] == "failure").unwrap();
    assert!(failure["hint"].as_str().unwrap().contains("new addresses"), "{failure}");

    lab.server.before_request(|_, _| Fate::Served);
    assert_eq!(lab.report("", 0)["stale_meta0"], json!(["m1:1"]));
    lab.assert_at(&lab.planned());
}

#[test]
fn a_run_does_not_start_unless_it_can_compare_the_meta0_services() {
    let lab = Lab::growing();
    lab.server.before_request(|_, request| {
        if request.path.contains("meta0&") {
            Fate::Answered(Reply::page(502))
        } else {
            Fate::Served
        }
    });
    assert!(complaint(&mut lab.run(""), 2).contains("0 of 3 meta0"));
    lab.assert_no_changing_request();
}

#[test]
fn a_single_replica_on_openio_4_moves_only_with_a_confirmation() {
    let with = |rows| filled(1, &["a:1"], rows);
    let settings = Settings { release: Release::V4_8, ..Settings::default() };
    let server = Server::start(Namespace::new(["b:1"], &with(""), settings), LINK_TIME);
    let lab = Lab { server, folder: tempfile::tempdir().unwrap() };
    lab.write_to_all_bases();
    lab.write("plan.json", &with("").diff(&with("0: b:1"), None).unwrap().to_json());
    let report = lab.report("--namespace NS", 1);
    assert_eq!(report["single"], json!(["0000"]));
    assert_eq!(report["stuck"][0]["reason"]["kind"], "single_replica");
    assert_eq!(["admin/copy", "admin/meta0_force"].map(|it| lab.server.requests(it)), [0, 0]);

    let report = lab.report("--namespace NS --clients-stopped", 1);
    assert_eq!(report["stuck"][0]["reason"]["kind"], "unprobed");

    let preview = |more| lab.stdout(&format!("plan run plan.json --dry-run {more}"), 0);
    assert!(preview("--clients-stopped").contains("--restore"));
    assert!(!preview("--clients-stopped --restore").contains("--restore"));

    lab.report("--namespace NS --clients-stopped --restore", 0);
    lab.assert_at(&with("0: b:1"));
}

/// Makes the proxies fail to reach a service, which the conscience still lists as up.
fn kill_unnoticed(lab: &Lab, service: &'static str) {
    lab.server.before_request(move |_, request| match request.parameter("id") {
        Some(id) if id == service => Fate::Answered(Reply::error(503, 2, "refused")),
        _ => Fate::Served,
    });
}

#[test]
fn a_restart_is_not_approved_with_a_killed_service_that_is_listed_as_up() {
    let lab = Lab::new();
    lab.stdout("lose b:1 --temporary", 0);
    kill_unnoticed(&lab, "a:1");
    let report = lab.stdout("lose b:1 --temporary", 1);
    assert!(report.contains("1 service doesn't answer, and counts as down: a:1"), "{report}");
    lab.assert_no_changing_request();
}

#[test]
fn a_dead_meta0_neither_hides_a_dead_host_nor_gets_the_hints_of_a_meta1() {
    let lab = Lab::new();
    lab.stdout("decommission a:1 b:1 --plan plan.json", 0);
    kill_unnoticed(&lab, "m1:1");
    let check = lab.stdout("check --down c:1", 1);
    assert!(check.lines().next().unwrap().contains("2 of 3 replicas"), "{check}");

    let run = lab.stdout("plan run plan.json --patience 1s", 1);
    assert!(run.contains("m1:1 is down") && run.contains("A meta0 is gone"), "{run}");
    assert!(!run.contains("--drain"), "{run}");
}

#[test]
fn the_old_addresses_that_meta0_services_store_block_no_run() {
    let lab = Lab::with_plan_to_finish();
    lab.server.before_request(|namespace, request| {
        let is_about_meta0 = request.parameter("type").as_deref() == Some("meta0");
        if request.route() != "admin/get_properties" || !is_about_meta0 {
            return Fate::Served;
        }
        let mut reply = namespace.request(request);
        reply.body = reply.body.replace("m0:1,m1:1,m2:1", "x0:1,x1:1,x2:1");
        assert!(reply.body.contains("x0:1") || reply.body.contains("Only one service"));
        Fate::Answered(reply)
    });
    assert_eq!(lab.json("check --fail-on stale_meta0", 0).get("down_meta0"), None);
    assert_eq!(lab.report("", 0)["done"], moves_to_finish());
}

#[test]
fn with_a_file_of_services_the_namespace_says_what_is_down() {
    let lab = Lab::new();
    lab.server.namespace().stop("a:1");
    let down = |mapping: &str| {
        let report = lab.json(&format!("check --services services.json {mapping}"), 1);
        let services = crate::program::services(&report["before"]);
        services["a:1"]["up"] == false
    };
    assert!(down(""));
    assert!(!down("--mapping mapping.json"));
}

#[test]
fn a_file_that_lacks_a_service_which_is_up_and_holds_bases_is_a_mistake() {
    let mut mapping = before();
    mapping.assign_services(base(digits(1), "0"), ["a:1", "b:1", "d:1"]).unwrap();
    let server = Server::start(Namespace::new(["e:1"], &mapping, Settings::default()), LINK_TIME);
    let lab = Lab { server, folder: tempfile::tempdir().unwrap() };
    let list = lab.send("GET", "conscience/list?type=meta1", "");
    let mut list: Vec<Value> = serde_json::from_str(&list).unwrap();
    list.retain(|service| service["addr"] != "d:1");
    lab.write("short.json", &json!(list).to_string());

    assert_refused(&mut lab.live("rebalance --services short.json"), 2, "one of them is up");
    lab.server.namespace().stop("d:1");
    lab.stdout("rebalance --services short.json", 0);
}

#[test]
fn a_service_of_the_file_that_the_conscience_lacks_is_emptied_only_if_it_does_not_answer() {
    let lab = Lab::new();
    let lacking = lab.server.namespace().id("a:1");
    lab.server.namespace().deregister(lacking);
    let command = "rebalance --services services.json --strict";

    assert_refused(&mut lab.live(command), 2, "conscience agent");
    assert!(lab.stdout("check --services services.json", 1).contains("the conscience lacks a:1"));

    lab.server.namespace().stop("a:1");
    assert!(lab.stdout(command, 0).contains("moves"));
}
