//! What commands say about runs, failing proxies and destroyed bases.

use std::fs;
use std::io::Write;
use std::process::Stdio;
use std::thread;
use std::time::Duration;

use serde_json::Value;

use super::{Lab, moves_to_finish};
use crate::namespace::{Fate, Reply};
use crate::notation::{base, digits, filled};
use crate::program::{assert_refused, complaint, names_in, program};
use crate::terminal::{read_until, terminal};

/// Answers that no proxy gives, each with words that explain it.
fn bad_answers() -> [(Reply, &'static str); 6] {
    let reply = |http, body: &str| Reply::new(http, body.to_owned());
    [
        (Reply::page(502), "a web page"),
        (Reply::page(503), "a web page"),
        (Reply::page(200), "a web page"),
        (reply(302, ""), "redirect"),
        (reply(401, "Unauthorized"), "login"),
        (reply(200, r#"{"message":"maintenance"}"#), "unreadable"),
    ]
}

impl Lab {
    /// Gives this reply to the requests of some proxies whose route begins with `route`.
    fn spoil(&self, proxies: &'static [usize], route: &'static str, reply: Reply) {
        self.server.before_request(move |_, request| {
            let is_spoilt = proxies.contains(&request.proxy) && request.route().starts_with(route);
            if is_spoilt { Fate::Answered(reply.clone()) } else { Fate::Served }
        });
    }
}

fn subjects(report: &Value) -> Vec<&str> {
    let notes = report["notes"].as_array().into_iter().flatten();
    notes.map(|note| note["about"].as_str().unwrap()).collect()
}

#[test]
fn an_answer_that_is_not_of_openio_is_explained_and_never_saved() {
    let lab = Lab::new();
    for (reply, words) in bad_answers() {
        for route in ["", "conscience/list", "admin/meta0_list"] {
            lab.spoil(&[0, 1], route, reply.clone());
            let text = complaint(&mut lab.live("dump saved"), 2);
            assert!(text.contains(words), "{route}: {text}");
            assert!(!names_in(lab.path()).iter().any(|name| name == "saved"));
        }
    }
}

#[test]
fn the_next_proxy_takes_over_and_the_failing_one_is_reported() {
    let lab = Lab::new();
    let mut hanging = Reply::page(504);
    hanging.takes = Duration::from_mins(5);
    for reply in bad_answers().map(|(reply, _)| reply).into_iter().chain([hanging.clone()]) {
        lab.spoil(&[0], "", reply);
        let report = lab.json("check --fail-on proxy", 1);
        assert!(subjects(&report).contains(&"proxy") && report["bases"] == 16, "{report}");
    }
    lab.spoil(&[0], "admin/meta0_list", hanging);
    lab.live("dump saved").assert().code(0);
    lab.json("check --fail-on proxy", 1);
    lab.spoil(&[0], "conscience/list", Reply::page(502));
    assert_eq!(subjects(&lab.json("audit", 1)), ["proxy"]);
    let metrics = lab.stdout("check --format prometheus", 0);
    let proxies = metrics.lines().filter(|line| line.starts_with("meta0_proxy_up"));
    assert!(proxies.map(|line| line.rsplit(' ').next().unwrap()).eq(["1", "0"]), "{metrics}");
}

#[test]
fn a_command_that_only_reads_has_a_time_limit() {
    let (lab, mut hanging) = (Lab::new(), Reply::page(504));
    hanging.takes = Duration::from_mins(5);
    lab.spoil(&[0, 1], "", hanging);
    assert!(complaint(&mut lab.live("check --timeout 200ms"), 2).contains("timeout"));
}

#[test]
fn a_run_goes_on_through_the_next_proxy_and_counts_no_page_as_a_flush() {
    for (reply, _) in [2, 5].map(|at| bad_answers()[at].clone()) {
        let lab = Lab::with_plan_to_finish();
        let mut has_begun = false;
        lab.server.before_request(move |_, request| {
            has_begun |= request.route() == "cache/flush/high";
            if has_begun && request.proxy == 0 {
                Fate::Answered(reply.clone())
            } else {
                Fate::Served
            }
        });
        let report = lab.report("", 1);
        assert_eq!(report["done"], moves_to_finish(), "{report}");
        assert_eq!(report["unflushed"], Value::from([0]), "{report}");
    }
}

#[test]
fn a_run_names_a_dead_proxy_and_the_way_to_go_on() {
    let lab = Lab::growing();
    lab.spoil(&[1], "", Reply::page(502));
    let text = complaint(&mut lab.run(""), 2);
    assert!(text.contains(&lab.server.address(1)) && text.contains("--proxy"), "{text}");
}

#[test]
fn an_error_page_does_not_make_a_service_look_down() {
    let lab = Lab::growing();
    lab.spoil(&[0, 1], "forward/info", Reply::page(400));
    assert_refused(&mut lab.run(""), 2, "not an answer of OpenIO");
    lab.assert_no_changing_request();
}

#[test]
fn other_commands_know_of_a_run() {
    let lab = Lab::growing();
    lab.write("other.json", &lab.read("plan.json"));
    let run = lab.hang_at("admin/leave");
    let refusal = complaint(&mut lab.live("plan run other.json"), 2);
    assert!(refusal.contains("plan.json") && !refusal.contains("wait for its end"), "{refusal}");
    assert!(lab.stdout("plan run other.json --dry-run", 0).contains("under way"));
    assert!(complaint(&mut lab.live("audit --repair"), 2).contains("under way"));
    assert_eq!(lab.stdout("check --cron --fail-on rules", 0), "");
    lab.stdout("check --cron --fail-on rules --down e:1", 1);
    for command in ["check", "rebalance", "audit"] {
        let report = lab.json(command, 0);
        assert_eq!(subjects(&report).iter().filter(|it| **it == "running").count(), 1, "{report}");
        assert!(report["notes"].to_string().contains("plan.json --settle"), "{report}");
    }
    let text = lab.stdout("rebalance --plan next.json", 0);
    assert!(!text.contains("--replicas 4") && !text.contains("next:"), "{text}");
    assert!(text.contains("wait for its end") && !text.contains("meta0 rebalance"), "{text}");
    let text = lab.stdout("rebalance --down a:1", 0);
    assert!(text.contains("SIGTERM") && !text.contains("wait for its end"), "{text}");
    drop(run);
}

#[test]
fn a_run_that_was_killed_on_this_machine_is_interrupted_at_once() {
    let lab = Lab::with_plan_to_finish();
    lab.write("other.json", &lab.read("plan.json"));
    drop(lab.hang_at("admin/has"));
    assert!(subjects(&lab.json("audit", 0)).contains(&"interrupted"));
    assert!(subjects(&lab.json("plan run other.json", 0)).contains(&"interrupted"));
}

#[test]
fn an_audit_for_cron_is_silent_until_a_service_is_down() {
    let lab = Lab::new();
    assert_eq!(lab.stdout("audit --cron", 0), "");
    lab.server.namespace().stop("b:1");
    let report = lab.stdout("audit --cron", 1);
    assert!(report.starts_with("NOT OK: 1 service is down (b:1)"), "{report}");
}

#[test]
fn a_finished_run_leaves_no_mark() {
    let lab = Lab::growing();
    lab.report("", 0);
    let report = lab.json("check", 0);
    assert!(!subjects(&report).iter().any(|subject| ["running", "interrupted"].contains(subject)));
}

#[test]
fn from_files_bases_with_one_replica_more_lead_to_settle() {
    let lab = Lab::new();
    let mut mapping = filled(1, &["a:1", "b:1", "c:1"], "");
    mapping.assign_services(base(digits(1), "3"), ["a:1", "b:1", "c:1", "d:1"]).unwrap();
    lab.write("mapping.json", &mapping.to_json());
    let files = "--services services.json --mapping mapping.json --digits 1";
    assert!(lab.stdout(&format!("check {files} --cron"), 1).contains("--settle"));
    let text = lab.stdout(&format!("rebalance {files} --plan plan.json"), 0);
    assert!(
        text.starts_with("OK, BUT") && text.contains("--settle") && !text.contains("next:"),
        "{text}"
    );
}

#[test]
fn a_plan_warns_of_bases_that_a_run_will_not_move() {
    let lab = Lab::new();
    let text = lab.stdout("decommission a:1 --down c:1 --plan plan.json", 0);
    assert!(
        text.contains("16 bases") && text.contains("have to wait for a peer that is down (c:1)"),
        "{text}"
    );
}

#[test]
fn an_audit_tells_monitors_of_a_destroyed_base() {
    let lab = Lab::new();
    (0..20).for_each(|_| lab.write_to_all_bases());
    assert!(lab.stdout("audit --format nagios", 0).starts_with("META0 OK - "));
    lab.send("POST", &format!("admin/leave?type=meta1&cid={}", base(digits(1), "3").cid()), "");
    for service in ["a:1", "b:1", "c:1"] {
        lab.server.namespace().delete_file(base(digits(1), "3"), service);
    }
    let report = lab.json("audit", 1);
    assert_eq!(
        (&report["destroyed"], &report["unused"]),
        (&["3000"].into(), &Value::Array(vec![]))
    );
    lab.live("audit --repair").assert().code(1);
    assert!(lab.stdout("audit --format nagios", 2).starts_with("META0 CRITICAL - "));
    let metrics = lab.stdout("audit --format prometheus", 0);
    assert!(metrics.contains("meta0_audit_bases{oio_namespace=\"NS\",state=\"destroyed\"} 1\n"));
    lab.spoil(&[0, 1], "admin/get_properties", Reply::error(503, 503, "busy"));
    assert_eq!(lab.json("audit", 1)["unseen"], Value::from(["3000"]));
}

#[test]
fn monitors_hear_of_each_failure() {
    let lab = Lab::new();
    let names = |text: String| {
        let samples = text.lines().filter(|line| !line.starts_with('#'));
        samples.map(|line| line.rsplit_once(' ').unwrap().0.to_owned()).collect::<Vec<_>>()
    };
    let healthy = names(lab.stdout("check --format prometheus", 0));
    let broken = lab.stdout("check --format prometheus --down a:1 --down b:1 --down d:1", 0);
    assert_eq!(names(broken), healthy);
    lab.spoil(&[0, 1], "", Reply::page(502));
    for (command, gauge) in [("check", "meta0_ok"), ("audit", "meta0_audit_ok")] {
        let metrics = lab.stdout(&format!("{command} --format prometheus"), 2);
        assert!(metrics.ends_with(&format!("{gauge}{{oio_namespace=\"NS\"}} 0\n")), "{metrics}");
        for more in ["", "--unheard-of"] {
            let line = lab.stdout(&format!("{command} --format nagios {more}"), 3);
            assert!(line.starts_with("META0 UNKNOWN - ") && line.lines().count() == 1, "{line}");
        }
    }
}

#[test]
fn labels_have_no_control_characters() {
    let lab = Lab::new();
    let mut command =
        lab.meta0("check --format prometheus --services services.json --mapping mapping.json");
    let output =
        command.args(["--digits", "1", "--namespace", "A\u{1B}[2J\r\t\"B"]).output().unwrap();
    let metrics = String::from_utf8(output.stdout).unwrap();
    assert!(
        metrics.contains("meta0_ok{") && metrics.chars().all(|it| it == '\n' || !it.is_control())
    );
}

#[test]
fn monitors_name_dead_meta0_services_with_or_without_a_majority() {
    let lab = Lab::new();
    for dead in [&["m1:1"][..], &["m1:1", "m2:1"]] {
        lab.server.before_request(move |_, request| match request.parameter("id") {
            Some(id) if dead.contains(&&*id) => Fate::Answered(Reply::error(503, 2, "refused")),
            _ => Fate::Served,
        });
        for command in ["check --cron --fail-on rules,proxy,stale_meta0", "audit --cron"] {
            assert_eq!(lab.json(command, 1)["down_meta0"], Value::from(dead));
            assert!(lab.stdout(command, 1).contains("m1:1"));
        }
    }
}

/// Two containers can have the same host name, and different folders at the same path.
#[test]
fn a_run_with_the_same_path_in_another_folder_is_refused() {
    let (lab, aside) = (Lab::growing(), tempfile::tempdir().unwrap());
    let _run = lab.hang_at("admin/copy");
    fs::rename(lab.path(), &aside).unwrap();
    fs::create_dir(lab.path()).unwrap();
    // The copy of the journal has no lock.
    for name in ["plan.json", "plan.json.journal"] {
        fs::copy(aside.path().join(name), lab.path().join(name)).unwrap();
        assert!(complaint(&mut lab.run(""), 2).contains("under way"));
    }
}

#[test]
fn another_plan_with_the_path_of_a_running_one_is_refused() {
    let lab = Lab::growing();
    lab.stdout("decommission a:1 --plan other.json", 0);
    let _run = lab.hang_at("admin/copy");
    lab.write("plan.json", &lab.read("other.json"));
    fs::remove_file(lab.path().join("plan.json.journal")).unwrap();
    assert!(complaint(&mut lab.run(""), 2).contains("under way"));
}

/// What a slow command prints on standard error, if that is a terminal of this type.
fn progress_of(arguments: &str, term: &str) -> String {
    let (lab, mut delay) = (Lab::new(), Duration::from_millis(1200));
    lab.server.before_request(move |_, _| {
        thread::sleep(std::mem::take(&mut delay));
        Fate::Served
    });
    let (mut person, screen) = terminal();
    let mut run = program()
        .args(arguments.split(' '))
        .args(["--namespace", "NS", "--proxy", &lab.server.address(0)])
        .env("TERM", term)
        .stdout(Stdio::null())
        .stderr(screen.try_clone().unwrap())
        .spawn()
        .unwrap();
    assert!(run.wait().unwrap().success());
    (&screen).write_all(b"\0").unwrap();
    read_until(&mut person, "\0").replace('\0', "")
}

#[test]
fn cron_and_monitors_get_no_progress() {
    for arguments in ["audit --cron", "audit --format nagios", "check --cron --fail-on rules"] {
        assert_eq!(progress_of(arguments, "xterm"), "", "{arguments}");
    }
}

#[test]
fn a_dumb_terminal_gets_no_escape_sequences() {
    assert!(progress_of("audit", "xterm").contains('\x1B'));
    assert!(!progress_of("audit", "dumb").contains('\x1B'));
}

#[test]
fn a_repair_says_how_many_files_it_deletes_before_it_asks() {
    let lab = Lab::new();
    for name in ["3", "4"] {
        let route = format!("admin/copy?type=meta1&cid={}", base(digits(1), name).cid());
        lab.send("POST", &route, r#"{"from":"a:1","to":"d:1"}"#);
    }
    let (mut person, screen) = terminal();
    let mut run = program()
        .args(["audit", "--repair", "--namespace", "NS", "--proxy", &lab.server.address(0)])
        .stdin(screen.try_clone().unwrap())
        .stderr(screen)
        .spawn()
        .unwrap();
    let seen = read_until(&mut person, "[y/N]");
    writeln!(person, "n").unwrap();
    read_until(&mut person, "\0");
    assert_eq!(run.wait().unwrap().code(), Some(2));
    assert!(seen.contains("will delete 2 stray files"), "{seen}");
}

#[test]
#[ignore = "takes a minute"]
fn a_plugin_ends_before_nagios_kills_it() {
    let lab = Lab::new();
    // No request times out, but together they take minutes.
    lab.server.before_request(|_, _| {
        thread::sleep(Duration::from_secs(20));
        Fate::Served
    });
    let mut check = lab
        .meta0(&format!("check --format nagios --namespace NS --proxy {}", lab.server.address(0)));

    let output = check.timeout(Duration::from_secs(60)).assert().code(3).get_output().clone();

    assert!(output.stdout.starts_with(b"META0 UNKNOWN - no result within 50 s"), "{output:?}");
}

#[test]
#[ignore = "takes a minute"]
fn an_audit_that_is_too_long_for_a_plugin_says_how_far_it_is() {
    let lab = Lab::new();
    // No request is slow enough to count as hanging.
    lab.server.before_request(|_, request| {
        if request.route() == "admin/has" {
            thread::sleep(Duration::from_secs(4));
        }
        Fate::Served
    });
    let mut audit = lab.live("audit --format nagios --jobs 1");

    let output = audit.timeout(Duration::from_secs(60)).assert().code(3).get_output().clone();

    let line = String::from_utf8(output.stdout).unwrap();
    assert!(line.contains(" of 16 bases") && !line.contains("hang"), "{line}");
}
