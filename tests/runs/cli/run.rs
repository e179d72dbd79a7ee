//! `meta0 plan run` on a model of a namespace behind HTTP, from the dumps of that namespace to the
//! end.

mod daily;
mod disks;
mod kept;
mod live;
mod process;
mod proxies;
mod real;
mod receivers;
mod sites;
mod upload;
mod watching;

use std::fs;
use std::io::Write;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::thread;
use std::time::Duration;

use itertools::Itertools;
use meta0::{Plan, PrefixMapping};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use tempfile::TempDir;

use super::confirmed;
use crate::depth;
use crate::namespace::{Fate, Namespace, PROXIES, Reply, Request, Server, Settings};
use crate::notation::{base, digits, filled};
use crate::program::{answer, assert_refused, complaint, meta0, names_in, program, with_steps};
use crate::terminal::{read_until, terminal};

const LINK_TIME: Duration = Duration::from_millis(20);

/// Plans a growth from three services to five: 18 moves in 3 waves.
const GROWTH: &str = "rebalance --digits 1 --replicas 3 --min-dist 2 --max-per-service 3 \
                      --services services.json --mapping mapping.json --plan plan.json";

/// Plans the moves of two bases off `a:1`, in one wave.
const TWO_MOVES: &str = "decommission a:1 --base 0,1 --digits 1 --replicas 3 --min-dist 2 \
                         --services services.json --mapping mapping.json --plan plan.json";

/// Plans for a test that runs all moves. Each further wave makes a run wait for seconds, so only a
/// deep run takes the growth.
fn plan_to_finish() -> &'static str {
    depth::pick(TWO_MOVES, GROWTH)
}

/// The number of moves of [`plan_to_finish`].
fn moves_to_finish() -> usize {
    depth::pick(2, 18)
}

/// The routes that change a namespace.
const CHANGING: [&str; 5] =
    ["admin/set_properties", "admin/copy", "admin/meta0_force", "admin/leave", "admin/remove"];

/// The mapping of each namespace at first.
fn before() -> PrefixMapping {
    filled(1, &["a:1", "b:1", "c:1"], "")
}

/// A namespace with a write in each base, and a folder with its dumps.
struct Lab {
    server: Server,
    folder: TempDir,
}

impl Lab {
    fn new() -> Self {
        let namespace = Namespace::new(["d:1", "e:1"], &before(), Settings::default());
        let server = Server::start(namespace, LINK_TIME);
        // A run reads the list after each link, so a quick run lists one prefix of each base.
        server.namespace().settings.lists_all_prefixes = depth::is_deep();
        let lab = Self { server, folder: tempfile::tempdir().unwrap() };
        lab.write_to_all_bases();
        lab.write("services.json", &lab.send("GET", "conscience/list?type=meta1", ""));
        lab.write("mapping.json", &lab.send("GET", "admin/meta0_list", ""));
        lab
    }

    /// With the plan of a growth in `plan.json`.
    fn growing() -> Self {
        let lab = Self::new();
        answer(&mut lab.meta0(&format!("{GROWTH} --namespace NS")), 0);
        lab
    }

    /// With the result of [`plan_to_finish`] in `plan.json`.
    fn with_plan_to_finish() -> Self {
        let lab = Self::new();
        answer(&mut lab.meta0(&format!("{} --namespace NS", plan_to_finish())), 0);
        lab
    }

    fn path(&self) -> &Path {
        self.folder.path()
    }

    fn write(&self, name: &str, text: &str) {
        fs::write(self.path().join(name), text).unwrap();
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path().join(name)).unwrap()
    }

    /// Sends a request that has to succeed, and returns the body of its reply.
    #[track_caller]
    fn send(&self, method: &str, route: &str, body: &str) -> String {
        let path = &format!("/v3.0/NS/{route}");
        let reply = self.server.namespace().request(Request { proxy: 0, method, path, body });
        assert!(reply.http < 300, "{route}: {}", reply.body);
        reply.body
    }

    fn meta0(&self, arguments: &str) -> assert_cmd::Command {
        let mut command = meta0(&confirmed(arguments));
        command.current_dir(self.path()).timeout(Duration::from_mins(2));
        command
    }

    /// The arguments that name `plan.json` and all proxies, followed by `more`.
    fn arguments(&self, more: &str) -> String {
        let proxies = (0..PROXIES).map(|it| format!("--proxy http://{}", self.server.address(it)));
        format!("plan.json {} {more}", proxies.format(" "))
    }

    fn run(&self, more: &str) -> assert_cmd::Command {
        self.meta0(&format!("plan run {}", self.arguments(more)))
    }

    /// The report of a run that ends with this status.
    #[track_caller]
    fn report(&self, more: &str, status: i32) -> Value {
        let run = self.run(&format!("{more} --format json")).assert().code(status);
        serde_json::from_slice(&run.get_output().stdout).unwrap()
    }

    /// A run to start in the background.
    fn process(&self) -> Command {
        let mut command = self.unconfirmed();
        command.arg("--yes");
        command
    }

    /// The same without `--yes`.
    fn unconfirmed(&self) -> Command {
        let mut command = program();
        command.args(["plan", "run"]).args(self.arguments("").split_whitespace());
        command.current_dir(self.path()).env("NO_COLOR", "1");
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
        command
    }

    /// Starts a run, and returns when it waits for a route that doesn't answer.
    fn hang_at(&self, route: &'static str) -> Hanging<'_> {
        let mut late = Reply::error(503, 503, "busy");
        late.takes = Duration::from_secs(60);
        self.server.before_request(move |_, request| {
            if request.route() == route { Fate::Answered(late.clone()) } else { Fate::Served }
        });
        let mut hanging = Hanging { run: self.process().spawn().unwrap(), server: &self.server };
        while self.server.requests(route) == 0 {
            assert_eq!(hanging.run.try_wait().unwrap(), None);
            thread::sleep(Duration::from_millis(5));
        }
        hanging
    }

    /// The mapping after all of `plan.json`.
    fn planned(&self) -> PrefixMapping {
        before().apply(&Plan::from_json(self.read("plan.json")).unwrap()).unwrap()
    }

    #[track_caller]
    fn write_to_all_bases(&self) {
        let mut namespace = self.server.namespace();
        for base in digits(1).bases() {
            let result = namespace.write(base.index() % PROXIES, base);
            assert_eq!(result, Ok(()), "{}", namespace.describe(base));
        }
    }

    /// The namespace has this mapping, all writes, and no other files. Each base takes a write.
    #[track_caller]
    fn assert_at(&self, mapping: &PrefixMapping) {
        self.write_to_all_bases();
        let namespace = self.server.namespace();
        assert_eq!(namespace.mapping(), *mapping);
        for base in digits(1).bases() {
            let found = (namespace.lost(base), namespace.holders(base));
            assert_eq!(found, (0, namespace.row(base)), "{}", namespace.describe(base));
        }
    }

    #[track_caller]
    fn assert_no_changing_request(&self) {
        assert_eq!(CHANGING.map(|route| self.server.requests(route)), [0; CHANGING.len()]);
    }
}

/// A run that waits for an answer. It is killed when this is dropped, and all routes answer again.
struct Hanging<'a> {
    run: Child,
    server: &'a Server,
}

impl Drop for Hanging<'_> {
    fn drop(&mut self) {
        _ = self.run.kill();
        _ = self.run.wait();
        self.server.before_request(|_, _| Fate::Served);
    }
}

#[test]
fn a_namespace_grows_by_a_plan() {
    let lab = Lab::growing();
    let file: Value = serde_json::from_str(&lab.read("plan.json")).unwrap();
    assert_eq!(file["namespace"], "NS");
    let report = lab.report("", 0);
    let expected = json!({
        "command": "plan run", "ok": true, "finding": "done", "namespace": "NS", "back": false,
        "dry_run": false, "changes": 18, "done_before": 0, "down": [], "restored": [],
        "starting_empty": [], "returning": [], "blocked": [], "foreign": [], "done": 18, "left": 0,
        "stopped": false, "failure": null, "stuck": [], "old_copies": [], "unflushed": [],
        "slow_copies": 0, "notes": [],
    });
    assert_eq!(report, expected);
    assert_eq!(lab.server.requests("admin/copy"), 18);
    lab.assert_at(&lab.planned());
}

#[test]
fn the_namespace_comes_from_the_plan_its_steps_or_the_option() {
    let lab = Lab::new();
    let assert_is_for_ns = || {
        assert_eq!(lab.report("--dry-run", 0)["namespace"], "NS");
        let text = complaint(&mut lab.run("--namespace OTHER"), 2);
        assert!(text.contains("NS") && text.contains("OTHER"), "{text}");
    };
    answer(&mut lab.meta0(&format!("{} --namespace NS", plan_to_finish())), 0);
    assert_is_for_ns();

    answer(&mut lab.meta0(plan_to_finish()), 0);
    let unnamed = lab.read("plan.json");
    let steps_for = |name| json!([{"route": format!("/v3.0/{name}/admin/has")}]);
    lab.write("plan.json", &with_steps(&unnamed, &steps_for("NS")));
    assert_is_for_ns();

    // The default namespace of steps gives way to the option.
    for plan in [with_steps(&unnamed, &steps_for("OPENIO")), unnamed] {
        lab.write("plan.json", &plan);
        assert_eq!(lab.report("--dry-run --namespace NS", 0)["namespace"], "NS");
    }
    let text = complaint(&mut lab.run(""), 2);
    assert!(text.contains("--namespace"), "{text}");
    lab.assert_no_changing_request();
}

#[test]
#[ignore = "waits 65 s for late requests; `.ci/deep` runs it"]
fn a_killed_run_protects_its_plan_and_is_continued() {
    let lab = Lab::growing();
    let plan = lab.read("plan.json");
    drop(lab.hang_at("admin/remove"));
    let text = complaint(&mut lab.meta0(GROWTH), 2);
    assert!(text.contains("plan.json.journal"), "{text}");
    assert_eq!(lab.read("plan.json"), plan);

    let report = lab.report("", 0);
    assert_ne!(report["done_before"], 0);
    lab.assert_at(&lab.planned());
    answer(&mut lab.meta0(GROWTH), 0);
}

#[test]
fn a_second_run_is_locked_out() {
    let lab = Lab::growing();
    let _first = lab.hang_at("admin/copy");
    let text = complaint(&mut lab.run(""), 2);
    assert!(text.contains("locked plan.json.journal"), "{text}");
}

#[test]
fn a_dry_run_prints_the_requests_and_changes_nothing() {
    let lab = Lab::growing();
    let files = names_in(lab.path());
    let short = answer(&mut lab.run("--dry-run"), 0);
    assert!(short.matches("/admin/copy?").count() == 18 && short.len() < 18 * 1000, "{short}");
    let text = answer(&mut lab.run("--dry-run --all"), 0);
    let requests = text.lines().filter(|it| it.starts_with("GET ") || it.starts_with("POST "));
    let requests = requests.collect_vec();
    assert_eq!(requests.iter().filter(|line| line.contains("/admin/copy?")).count(), 18);
    let report = lab.report("--dry-run", 0);
    assert_eq!((&report["dry_run"], &report["requests"]), (&json!(true), &json!(requests.len())));
    assert_eq!(names_in(lab.path()), files);
    lab.assert_no_changing_request();
}

#[test]
fn waves_go_in_their_order() {
    let lab = Lab::growing();
    let text = complaint(&mut lab.run("--wave 2"), 2);
    assert!(text.contains("--wave 1"), "{text}");
    assert_refused(&mut lab.run("--wave 3"), 2, "wave 1 has to come first");
    lab.assert_no_changing_request();

    assert_eq!(lab.report("--wave 1", 0)["done"], 6);
    let apply = "plan apply plan.json --mapping mapping.json --waves 1 -o first.json";
    answer(&mut lab.meta0(apply), 0);
    lab.assert_at(&PrefixMapping::from_json(lab.read("first.json"), digits(1)).unwrap());
    assert_eq!(lab.report("--wave 2 --dry-run", 0)["changes"], 6);
}

#[test]
fn a_finished_plan_is_taken_back() {
    let lab = Lab::with_plan_to_finish();
    lab.report("", 0);
    lab.write_to_all_bases();
    let report = lab.report("--back", 0);
    assert_eq!((&report["back"], &report["done"]), (&json!(true), &json!(moves_to_finish())));
    lab.assert_at(&before());
}

#[test]
fn a_run_stops_at_a_clean_point_when_its_time_is_up() {
    let lab = Lab::with_plan_to_finish();
    let report = lab.report("--for 1ms --batch 1", 1);
    assert_eq!((&report["finding"], &report["stopped"]), (&json!("open"), &json!(true)));
    assert_eq!((&report["done"], &report["left"]), (&json!(1), &json!(moves_to_finish() - 1)));
    let now = lab.server.namespace().mapping();
    assert!(now.iter().all(|(_, row)| row.len() == 3));
    lab.assert_at(&now);

    assert_eq!(lab.report("--for 1h", 0)["done"], report["left"]);
    lab.assert_at(&lab.planned());
}

#[test]
fn a_run_whose_time_is_up_estimates_the_rest() {
    let lab = Lab::growing();
    let run = lab.run("--for 1ms --batch 1").assert().code(1);
    let text = String::from_utf8_lossy(&run.get_output().stderr);
    assert!(text.contains(" left: about "), "{text}");
}

#[test]
fn a_changed_mapping_is_refused_unless_the_change_is_allowed_and_elsewhere() {
    let lab = Lab::new();
    let with = |rows| filled(1, &["a:1", "b:1", "c:1"], rows);
    let plan =
        |old, new| lab.write("plan.json", &with(old).diff(&with(new), None).unwrap().to_json());
    plan("0: a:1 b:1 e:1", "0: a:1 b:1 d:1");
    assert_refused(
        &mut lab.run("--namespace NS --allow-changed"),
        2,
        "1 base of the plan may not be as planned",
    );
    plan("1: a:1 b:1 e:1", "0: b:1 c:1 d:1 | 1: a:1 b:1 e:1");
    let text = complaint(&mut lab.run("--namespace NS"), 2);
    assert!(text.split("hint: ").nth(1).unwrap().contains("meta0 rebalance"), "{text}");
    assert!(text.contains("--allow-changed"), "{text}");
    lab.assert_no_changing_request();

    lab.report("--namespace NS --allow-changed", 0);
    lab.assert_at(&with("0: b:1 c:1 d:1"));
}

#[test]
fn a_stuck_base_is_status_1_and_does_not_stop_the_others() {
    let lab = Lab::new();
    let with = |rows| filled(1, &["a:1", "b:1", "c:1"], rows);
    let plan = before().diff(&with("0: b:1 c:1 e:1 | 1: b:1 c:1 d:1"), None).unwrap();
    lab.write("plan.json", &plan.to_json());
    lab.server.namespace().stop("e:1");
    let report = lab.report("--namespace NS --patience 1s", 1);
    let reason = json!({"kind": "down", "service": "e:1"});
    assert_eq!(report["stuck"], json!([{"base": "0000", "reason": reason, "half_changed": false}]));
    assert_eq!((&report["finding"], &report["left"]), (&json!("not_ok"), &json!(1)));
    lab.assert_at(&with("1: b:1 c:1 d:1"));
}

#[test]
fn without_a_terminal_a_change_needs_yes() {
    let lab = Lab::with_plan_to_finish();
    // As with `2>&1 | tee`, the input is a terminal.
    let (_person, screen) = terminal();
    let piped = lab.unconfirmed().stdin(screen).stderr(Stdio::piped()).output().unwrap();
    assert_eq!(piped.status.code(), Some(2));
    assert!(String::from_utf8_lossy(&piped.stderr).contains("hint: add --yes"));

    let repair = format!("audit --repair --namespace NS --proxy {}", lab.server.address(0));
    assert_refused(&mut meta0(&repair), 2, "add --yes");
    lab.assert_no_changing_request();
    assert!(lab.unconfirmed().arg("--dry-run").status().unwrap().success());
}

#[test]
fn on_a_terminal_a_run_asks_first() {
    let lab = Lab::with_plan_to_finish();
    let status_after = |reply: &str| {
        let (mut person, screen) = terminal();
        let mut run =
            lab.unconfirmed().stdin(screen.try_clone().unwrap()).stderr(screen).spawn().unwrap();
        let seen = read_until(&mut person, "[y/N] ");
        let changes = format!("{} changes", moves_to_finish());
        assert!(seen.contains(&changes) && seen.ends_with("[y/N] "), "{seen}");
        assert!(seen.contains("will delete"), "{seen}");
        lab.assert_no_changing_request();
        writeln!(person, "{reply}").unwrap();
        read_until(&mut person, "\0");
        run.wait().unwrap().code()
    };
    assert_eq!(["", "n", "y"].map(status_after), [Some(2), Some(2), Some(0)]);
    lab.assert_at(&lab.planned());
}

/// The runner of the second release has replaced `a:1` by `d:1` in the peers of base 0, and was
/// stopped before the link. Clients have written since.
fn left_by_the_released_runner() -> Lab {
    let lab = Lab::new();
    let plan = before().diff(&filled(1, &["a:1", "b:1", "c:1"], "0: b:1 c:1 d:1"), None).unwrap();
    let query = format!("type=meta1&cid={}", base(digits(1), "0").cid());
    let step = |kind: &str, action: &str, body: &str| {
        json!({
            "wave": 0, "base": "0000", "kind": kind, "method": "POST",
            "route": format!("/v3.0/NS/admin/{action}"), "query": query, "body": body,
        })
    };
    let peers = r#"{"system":{"sys.peers":"b:1,c:1,d:1"}}"#;
    let copy = r#"{"from":"a:1","to":"d:1"}"#;
    let steps = json!([
        step("set peers", "set_properties", peers),
        step("copy", "copy", copy),
        step("link", "meta0_force", r#"{"0000":["b:1","c:1","d:1"]}"#),
    ]);
    let file = with_steps(&plan.to_json(), &steps);
    let digest = Sha256::digest(&file).0.map(|byte| format!("{byte:02x}")).concat();
    lab.write("plan.json", &file);
    let events = "sent 0\ndone 0\nsent 1\ndone 1\n";
    lab.write("plan.json.journal", &format!("meta0-journal/1 {digest}\n{events}"));
    lab.send("POST", &format!("admin/set_properties?{query}"), peers);
    lab.send("POST", &format!("admin/copy?{query}"), copy);
    lab.write_to_all_bases();
    assert_refused(&mut lab.meta0(GROWTH), 2, "was interrupted in wave 1");
    lab
}

#[test]
#[ignore = "waits 65 s for late requests; `.ci/deep` runs it"]
fn a_plan_that_the_released_runner_left_is_finished() {
    let lab = left_by_the_released_runner();
    assert_eq!(lab.report("", 0)["done"], 1);
    lab.assert_at(&lab.planned());
    answer(&mut lab.meta0(GROWTH), 0);
}

#[test]
#[ignore = "waits 65 s for late requests; `.ci/deep` runs it"]
fn a_plan_that_the_released_runner_left_is_taken_back() {
    let lab = left_by_the_released_runner();
    lab.report("--back", 0);
    lab.assert_at(&before());
    answer(&mut lab.meta0(GROWTH), 0);
}

#[test]
#[ignore = "waits 65 s for late requests; `.ci/deep` runs it"]
fn the_report_of_a_restoration_asks_for_a_repeat_if_a_peer_returns() {
    let lab = Lab::new();
    let after = filled(1, &["a:1", "b:1", "c:1"], "3: b:1 c:1 d:1");
    lab.write("plan.json", &before().diff(&after, None).unwrap().to_json());
    lab.server.namespace().stop("a:1");
    lab.server.namespace().stop("c:1");
    let output = lab.run("--namespace NS --restore").assert().success().get_output().clone();
    let report = String::from_utf8(output.stdout).unwrap();
    assert!(report.contains("hint: if a service returns first, repeat this run"), "{report}");
}
