//! `meta0 plan runner` prints a program that carries plans out: here on a stand-in namespace,
//! behind HTTP, from the dumps of that namespace to the end.

use std::path::Path;
use std::process::{Child, Command, Output, Stdio};
use std::time::Duration;
use std::{fs, thread};

use meta0::{Plan, PrefixMapping, Topology};
use serde_json::Value;
use tempfile::TempDir;

use super::{answer, complaint, meta0};
use crate::namespace::{Namespace, Server, Summary};
use crate::notation::{filled, mapping, topology};

/// How long a link takes: long enough for two of them to overlap if they are sent at once.
const LINK_TIME: Duration = Duration::from_millis(20);

/// Whether there is a Python to run the program.
#[expect(clippy::print_stderr, reason = "a test that is passed over says so")]
fn has_python() -> bool {
    let version = Command::new("python3").arg("--version").output();
    let is_there = version.is_ok_and(|output| output.status.success());
    if !is_there {
        eprintln!("note: there is no python3 here, so no plan was carried out");
    }
    is_there
}

/// A namespace with data in each base, and a folder with its dumps and the program.
struct Lab {
    server: Server,
    folder: TempDir,
}

impl Lab {
    fn new(services: &Topology, mapping: &PrefixMapping, down: &[&str]) -> Self {
        let held = mapping.iter().filter(|(_, row)| row.len() > 0).map(|(base, _)| base);
        let mut namespace = Namespace::new(services, mapping, 2).filled(held);
        for service in down {
            namespace.stop(service);
        }
        let lab = Self {
            server: Server::start(namespace, LINK_TIME),
            folder: tempfile::tempdir().unwrap(),
        };
        lab.dump();
        // The same tries, with shorter pauses between them.
        let main = "if __name__ ==";
        let quick = "PAUSES, LINK_TIME = tuple(it / 20 for it in PAUSES), LINK_TIME / 5";
        let runner =
            answer(&mut meta0("plan runner"), 0).replace(main, &format!("{quick}\n{main}"));
        fs::write(lab.path().join("carry-out.py"), runner).unwrap();
        lab
    }

    fn path(&self) -> &Path {
        self.folder.path()
    }

    /// What a proxy answers of the services and the mapping.
    fn dump(&self) {
        for (name, route, query) in [
            ("services.json", "/v3.0/NS/conscience/list", "type=meta1"),
            ("mapping.json", "/v3.0/NS/admin/meta0_list", ""),
        ] {
            let (_, json) = self.server.namespace().request(0, "GET", route, query, "");
            fs::write(self.path().join(name), json.to_string()).unwrap();
        }
    }

    /// Plans with steps, and writes `plan.json`.
    fn plan(&self, command: &str) {
        let files = "--services services.json --mapping mapping.json";
        let plan = "--plan plan.json --steps --namespace NS --max-per-service 3";
        let command = format!("{command} {files} {plan}");
        answer(meta0(&command).current_dir(self.path()), 0);
    }

    fn runner(&self, plan: &str) -> Command {
        let mut runner = Command::new("python3");
        runner.current_dir(self.path()).args(["carry-out.py", plan]);
        for proxy in 0..2 {
            runner.arg("--proxy").arg(format!("http://{}", self.server.address(proxy)));
        }
        runner
    }

    #[track_caller]
    fn carry_out(&self, plan: &str) -> Output {
        let output = self.runner(plan).output().unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        output
    }

    /// Starts the runner, and kills it after a number of requests of a kind.
    fn kill_runner_after(&self, number: usize, route: &str) {
        let mut runner: Child = self.runner("plan.json").stderr(Stdio::null()).spawn().unwrap();
        while self.requests(route) < number && runner.try_wait().unwrap().is_none() {
            thread::sleep(Duration::from_millis(1));
        }
        runner.kill().unwrap();
        runner.wait().unwrap();
    }

    /// What doesn't work after a client has written to all bases.
    fn summary(&self) -> Summary {
        self.server.namespace().summary()
    }

    /// How many requests of a kind came.
    fn requests(&self, route: &str) -> usize {
        self.server.namespace().requests().get(route).copied().unwrap_or_default()
    }
}

const RULES: &str = "--digits 1 --replicas 3 --min-dist 2";

#[test]
fn a_namespace_grows_though_its_runner_is_killed() {
    if !has_python() {
        return;
    }
    let services = topology("a:1=h1.v b:1=h2.v c:1=h3.v d:1=h4.v e:1=h5.v");
    let lab = Lab::new(&services, &filled(1, &["a:1", "b:1", "c:1"], ""), &[]);
    lab.plan(&format!("rebalance {RULES}"));
    let plan = fs::read_to_string(lab.path().join("plan.json")).unwrap();
    let moves = Plan::from_json(&plan).unwrap().moves();
    assert_eq!(moves, 18);
    for copies in [1, 5, 11] {
        lab.kill_runner_after(copies, "admin/copy");
        assert_eq!(lab.summary().lost, []);
    }
    lab.carry_out("plan.json");
    assert_eq!(lab.summary(), Summary::default());
    // A step under way when its runner was killed is sent again, and no other.
    let copies = lab.requests("admin/copy");
    assert!((moves..moves + 3 * 8).contains(&copies), "{copies}");

    lab.dump();
    let status = "plan status plan.json --mapping mapping.json --format json";
    let status = answer(meta0(status).current_dir(lab.path()), 0);
    assert_eq!(serde_json::from_str::<Value>(&status).unwrap()["open"], 0);
    answer(
        meta0(&format!("check {RULES} --services services.json --mapping mapping.json"))
            .current_dir(lab.path()),
        0,
    );
}

#[test]
fn a_new_plan_does_not_replace_one_that_was_interrupted_in_a_wave() {
    if !has_python() {
        return;
    }
    let services = topology("a:1=h1.v b:1=h2.v c:1=h3.v d:1=h4.v e:1=h5.v");
    let lab = Lab::new(&services, &filled(1, &["a:1", "b:1", "c:1"], ""), &[]);
    lab.plan(&format!("rebalance {RULES}"));
    lab.kill_runner_after(1, "admin/copy");
    let again = format!(
        "rebalance {RULES} --services services.json --mapping mapping.json --plan plan.json"
    );
    let error = complaint(meta0(&again).current_dir(lab.path()), 2);
    assert!(error.contains("plan.json: this plan was interrupted in wave 1"), "{error}");
    lab.carry_out("plan.json");
    answer(meta0(&again).current_dir(lab.path()), 0);
}

#[test]
fn a_dead_service_is_replaced_and_cleared_when_it_returns() {
    if !has_python() {
        return;
    }
    let services = topology("a:1=h1.v b:1=h2.v c:1=h3.v d:1=h4.v");
    let lab = Lab::new(&services, &filled(1, &["a:1", "b:1", "c:1"], ""), &["a:1"]);
    lab.plan(&format!("rebalance {RULES}"));
    lab.carry_out("plan.json");
    assert_eq!(lab.summary(), Summary::default());

    lab.server.namespace().start("a:1");
    lab.carry_out("plan.json");
    let route = "/v3.0/NS/admin/has";
    let cid = "0".repeat(64);
    let query = format!("type=meta1&cid={cid}&service_id=a:1");
    let (_, has) = lab.server.namespace().request(0, "POST", route, &query, "");
    assert_eq!(has["a:1"]["status"]["status"], 431, "{has}");
}

#[test]
fn a_wave_is_finished_though_a_service_stops_after_its_link() {
    if !has_python() {
        return;
    }
    let services = topology("a:1=h1.v b:1=h2.v c:1=h3.v d:1=h4.v e:1=h5.v");
    for service in ["b:1", "e:1"] {
        let lab = Lab::new(&services, &filled(1, &["a:1", "b:1", "c:1"], ""), &[]);
        lab.plan(&format!("rebalance {RULES}"));
        lab.kill_runner_after(1, "admin/meta0_force");
        lab.server.namespace().stop(service);
        let wave = lab.runner("plan.json").args(["--wave", "1"]).output().unwrap();
        assert!(wave.status.success(), "{}", String::from_utf8_lossy(&wave.stderr));
        assert_eq!(lab.summary(), Summary::default(), "{service}");
    }
}

#[test]
fn a_base_whose_old_services_are_down_goes_forward() {
    if !has_python() {
        return;
    }
    let services = topology("a:1=h1.v b:1=h2.v c:1=h3.v d:1=h4.v e:1=h5.v");
    let lab = Lab::new(&services, &filled(1, &["a:1", "b:1", "c:1"], ""), &["a:1"]);
    lab.plan(&format!("rebalance {RULES} --max-moves 16"));
    lab.kill_runner_after(3, "admin/copy");
    lab.server.namespace().stop("b:1");
    let back = lab.runner("plan.json").arg("--back").output().unwrap();
    let message = String::from_utf8_lossy(&back.stderr);
    assert!(back.status.code() == Some(1) && message.contains("meta0 plan rest"), "{message}");
    lab.dump();
    let rest = "plan rest plan.json --mapping mapping.json --services services.json \
        --plan rest.json --steps --namespace NS";
    answer(meta0(rest).current_dir(lab.path()), 0);
    lab.carry_out("rest.json");
    assert_eq!(lab.summary(), Summary::default());
}

#[test]
fn broken_and_missing_bases_work_again() {
    if !has_python() {
        return;
    }
    // Base 1 has lost its quorum, base 2 all replicas, and base 3 was never linked.
    let others = (4..16).map(|base| format!("{base:X}: c:1 d:1 e:1"));
    let others = others.collect::<Vec<_>>().join(" | ");
    let before = format!("0: a:1 c:1 d:1 | 1: a:1 b:1 c:1 | 2: a:1 b:1 | {others}");
    let services = topology("a:1=h1.v b:1=h2.v c:1=h3.v d:1=h4.v e:1=h5.v");
    let lab = Lab::new(&services, &mapping(1, &before), &["a:1", "b:1"]);
    lab.plan(&format!("rebalance {RULES} --missing place --dead recreate"));
    lab.carry_out("plan.json");
    let summary = lab.summary();
    assert_eq!((&summary.unreadable[..], &summary.unwritable[..]), (&[][..], &[][..]));
    let lost: Vec<_> = summary.lost.iter().map(ToString::to_string).collect();
    assert_eq!(lost, ["2"], "its replicas were all on services that are down");
}

#[test]
fn an_interrupted_change_goes_back() {
    if !has_python() {
        return;
    }
    let services = topology("a:1=h1.v b:1=h2.v c:1=h3.v d:1=h4.v");
    let before = filled(1, &["a:1", "b:1", "c:1"], "");
    let lab = Lab::new(&services, &before, &[]);
    lab.plan(&format!("rebalance {RULES} --drain a:1"));
    lab.runner("plan.json").args(["--wave", "1"]).output().unwrap();
    lab.dump();
    let undo = "plan undo plan.json --mapping mapping.json --services services.json \
        --plan undo.json --steps --namespace NS";
    let report = answer(meta0(undo).current_dir(lab.path()), 0);
    assert!(report.starts_with("way back: 3 moves of 3 bases in 1 wave\n"), "{report}");
    lab.carry_out("undo.json");
    assert_eq!(lab.summary(), Summary::default());
    lab.dump();
    let now = fs::read(lab.path().join("mapping.json")).unwrap();
    assert_eq!(PrefixMapping::from_json(now, before.digits()).unwrap(), before);
}

#[test]
fn the_way_back_keeps_the_old_copies_of_a_base_that_started_empty() {
    if !has_python() {
        return;
    }
    let services = topology("a:1=h1.v b:1=h2.v c:1=h3.v d:1=h4.v e:1=h5.v");
    let others = (1..16).map(|base| format!("{base:X}: c:1 d:1 e:1"));
    let others = others.collect::<Vec<_>>().join(" | ");
    let before = mapping(1, &format!("0: a:1 b:1 | {others}"));
    let lab = Lab::new(&services, &before, &["a:1", "b:1"]);
    lab.plan(&format!("rebalance {RULES} --dead recreate"));
    lab.carry_out("plan.json");
    for service in ["a:1", "b:1"] {
        lab.server.namespace().start(service);
    }
    lab.dump();
    let undo = "plan undo plan.json --mapping mapping.json --services services.json \
        --plan undo.json --steps --namespace NS";
    let report = answer(meta0(undo).current_dir(lab.path()), 0);
    let note = "1 base stays as it is, since the way back would overwrite old copies that have data \
                (0000)";
    assert!(report.starts_with("way back: no changes\n") && report.contains(note), "{report}");

    // With the old mapping, the old copies are in use again.
    let mut namespace = lab.server.namespace();
    namespace.request(0, "POST", "/v3.0/NS/admin/meta0_force", "", &before.to_json());
    for proxy in 0..2 {
        namespace.request(proxy, "POST", "/v3.0/cache/flush/high", "", "");
    }
    namespace.minute_passes();
    assert_eq!(namespace.summary().lost, []);
}

#[test]
fn the_rest_of_a_plan_leaves_out_what_a_service_that_is_down_would_get() {
    if !has_python() {
        return;
    }
    let services = topology("a:1=h1.v b:1=h2.v c:1=h3.v d:1=h4.v e:1=h5.v");
    let lab = Lab::new(&services, &filled(1, &["a:1", "b:1", "c:1"], ""), &[]);
    lab.plan(&format!("rebalance {RULES}"));
    lab.runner("plan.json").args(["--wave", "1"]).output().unwrap();
    lab.server.namespace().stop("e:1");
    lab.dump();
    let rest = "plan rest plan.json --mapping mapping.json --services services.json \
        --plan rest.json --steps --namespace NS";
    let report = answer(meta0(rest).current_dir(lab.path()), 0);
    assert!(report.contains(", since a service in the plan is down: e:1 ("), "{report}");
    lab.carry_out("rest.json");
    assert_eq!(lab.summary(), Summary::default());
}

/// The cases of the program itself, in its own language.
#[test]
fn the_tests_of_the_program_pass() {
    if !has_python() {
        return;
    }
    let tests = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/runner");
    let mut python = Command::new("python3");
    let output = python.args(["-B", "-m", "unittest"]).current_dir(tests).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}
