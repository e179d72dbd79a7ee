//! `meta0 meta2` on a model of a namespace with containers, behind HTTP.

mod volumes;

use std::fs;
use std::io::Write;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use itertools::Itertools;
use meta0::Base;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::cli::together::together;
use crate::namespace::{
    Deletion, Fate, Namespace, RDIRS, Request, Sequel, Server, Settings, container_name,
};
use crate::notation::{digits, filled};
use crate::program::{complaint, meta0, program};
use crate::terminal::{read_until, terminal};

/// A namespace with 16 containers on `a`, `b` and `c`, and a folder with its rules file.
struct Lab {
    server: Server,
    folder: TempDir,
}

fn base(index: usize) -> Base {
    digits(1).base(index).unwrap()
}

impl Lab {
    fn new() -> Self {
        let settings = Settings { has_containers: true, ..Settings::default() };
        let mut namespace =
            Namespace::new(["d:1", "e:1"], &filled(1, &["a:1", "b:1", "c:1"], ""), settings);
        digits(1).bases().for_each(|base| namespace.write(0, base).unwrap());
        namespace.fill_indexes(&digits(1).bases().collect_vec());
        let server = Server::start(namespace, Duration::from_millis(5));
        // A folder in memory may lack extended attributes.
        let folder = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
        let rules = json!({"namespace": "NS", "proxies": [server.address(0), server.address(1)]});
        fs::write(folder.path().join("rules.json"), rules.to_string()).unwrap();
        Self { server, folder }
    }

    fn meta2(&self, arguments: &str) -> assert_cmd::Command {
        let mut command = meta0(&super::confirmed(&format!("meta2 {arguments}")));
        command
            .current_dir(&self.folder)
            .env("META0_RULES", "rules.json")
            .timeout(Duration::from_mins(2));
        command
    }

    /// A command to start in the background.
    fn process(&self, arguments: &str) -> Command {
        let mut command = program();
        command.arg("meta2").args(arguments.split(' ')).current_dir(&self.folder);
        command.env("META0_RULES", "rules.json").env("NO_COLOR", "1");
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
        command
    }

    #[track_caller]
    fn stdout(&self, arguments: &str, status: i32) -> String {
        String::from_utf8(self.meta2(arguments).assert().code(status).get_output().stdout.clone())
            .unwrap()
    }

    #[track_caller]
    fn json(&self, arguments: &str, status: i32) -> Value {
        serde_json::from_str(&self.stdout(&format!("{arguments} --format json"), status)).unwrap()
    }

    fn write(&self, name: &str, bytes: impl AsRef<[u8]>) -> PathBuf {
        let path = self.folder.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&path, bytes).unwrap();
        path
    }

    /// The number of containers on a service. Each has all writes, right indexes and no other file.
    #[track_caller]
    fn count_on(&self, address: &str) -> usize {
        let mut namespace = self.server.namespace();
        for base in digits(1).bases() {
            let (row, state) = (namespace.row(base), namespace.describe(base));
            assert_eq!(
                (row.len(), namespace.holders(base), namespace.lost(base)),
                (3, row, 0),
                "{state}"
            );
            assert!((0..RDIRS).all(|rdir| namespace.indexed(rdir, base) == row), "{state}");
        }
        let service = namespace.id(address);
        digits(1).bases().filter(|base| namespace.row(*base).has(service)).count()
    }

    fn wait_for(&self, route: &str, requests: usize) {
        for _ in 0..6000 {
            if self.server.requests(route) >= requests {
                return;
            }
            thread::sleep(Duration::from_millis(10));
        }
        panic!("too few requests for {route}");
    }
}

#[test]
fn a_service_is_emptied_and_the_report_says_how_to_make_sure() {
    let lab = Lab::new();
    let report = lab.json("move --from a:1", 0);
    assert_eq!((&report["finding"], &report["outcomes"]), (&json!("done"), &json!({"moved": 16})));
    let names =
        report["containers"].as_array().unwrap().iter().map(|it| it["name"].as_str().unwrap());
    assert!(names.sorted().eq(digits(1).bases().map(|it| format!("shop/{}", container_name(it)))));
    assert_eq!(lab.count_on("a:1"), 0);
    let report = lab.stdout("move --from a:1", 0);
    assert!(report.contains("0 containers") && report.contains("meta2 index"), "{report}");
    assert_eq!(lab.json("move --from a:1", 0)["containers"], json!([]));
}

#[test]
fn a_list_may_have_comments_any_line_ends_and_any_encoding() {
    let lab = Lab::new();
    let (id, name) = (|it| base(it).cid(), container_name(base(12)));
    let text = format!(
        "\u{FEFF}# title\r\n\r\n {}\r{}.1 # a/b\nshop/{name}\n{}",
        id(10).to_lowercase(),
        id(11),
        id(10)
    );
    let utf16 = text.encode_utf16().flat_map(u16::to_be_bytes).collect_vec();
    for bytes in [text.as_bytes(), &utf16] {
        lab.write("list", bytes);
        assert_eq!(lab.json("rebuild --list list", 0)["outcomes"], json!({"intact": 4}));
    }
    lab.meta2("move --from a:1 --to d:1 --list -").write_stdin(text).assert().code(0);
    assert_eq!(lab.count_on("d:1"), 3);
    lab.write("list", "# none\n");
    assert_eq!(lab.json("move --from a:1 --list list", 0)["total"], 0);
    assert!(lab.stdout("rebuild --list list", 0).contains("the list is empty"));
}

#[test]
fn a_wrong_list_or_service_changes_nothing() {
    let lab = Lab::new();
    lab.write("list", b"# Caf\xE9\n");
    assert_eq!(lab.json("move --from a:1 --list list", 0)["total"], 0);
    let first = base(1).cid() + "\n";
    for (bytes, wanted) in [
        ([first.as_bytes(), b"Name\n"].concat(), "line 2"),
        ([first.as_bytes(), b"shop/caf\xE9"].concat(), "not UTF-8"),
        (b"\"shop/photos\"".to_vec(), "quotes"),
        (b"+------+\n| Name |".to_vec(), "table"),
        (format!("photos 3 {first}").into_bytes(), "-c CID"),
        (format!("OTHER|{first}").into_bytes(), "namespace is OTHER"),
        (vec![b'a'; 5000], "limit of 4,096 bytes"),
        (b"\x1F\x8B\x08".to_vec(), "line 1"),
    ] {
        lab.write("list", bytes);
        let error = complaint(&mut lab.meta2("move --from a:1 --list list"), 2);
        assert!(error.contains(wanted), "{error}");
    }
    lab.server.namespace().stop("e:1");
    for (arguments, wanted) in [
        ("move --from a:2", "a:2"),
        ("move --from a:1 --to a:1", "to leave"),
        ("move --from a:1 --to e:1", "is down"),
        ("move --from a:1 photos", "ACCOUNT/NAME"),
        ("move --from a:1 --namespace OTHER", "OTHER"),
        ("rebuild", "--service"),
    ] {
        let error = complaint(&mut lab.meta2(arguments), 2);
        assert!(error.contains(wanted), "{error}");
    }
    assert_eq!(lab.count_on("a:1"), 16);
}

#[test]
fn a_dry_run_prints_a_list_and_a_terminal_gets_a_question() {
    let lab = Lab::new();
    lab.write("list", lab.stdout("move --from a:1 --dry-run", 0));
    assert_eq!(lab.process("move --from a:1 --list list").status().unwrap().code(), Some(2));
    for (answer, status, left) in [("n\n", 2, 16), ("y\n", 0, 0)] {
        let (mut person, screen) = terminal();
        let mut run = lab
            .process("move --from a:1 --list list")
            .stdin(screen.try_clone().unwrap())
            .stderr(screen)
            .spawn()
            .unwrap();
        let seen = read_until(&mut person, "[y/N]");
        assert!(seen.contains("16 containers") && seen.contains("will delete"), "{seen}");
        person.write_all(answer.as_bytes()).unwrap();
        read_until(&mut person, "\0");
        assert_eq!((run.wait().unwrap().code(), lab.count_on("a:1")), (Some(status), left));
    }
}

#[test]
fn a_signal_or_the_time_stops_a_move_at_a_clean_point() {
    let lab = Lab::new();
    lab.server.before_request(|_, request| {
        thread::sleep(Duration::from_millis(if request.route() == "admin/copy" { 300 } else { 0 }));
        Fate::Served
    });
    assert_eq!(lab.json("move --from a:1 --jobs 1 --for 100ms", 1)["finding"], "open");
    let (left, copies) = (lab.count_on("a:1"), lab.server.requests("admin/copy"));
    assert!((2..16).contains(&left), "{left}");
    let mut run = lab.process("move --from a:1 --jobs 1 --yes").spawn().unwrap();
    lab.wait_for("admin/copy", copies + 1);
    kill_process(Pid::from_child(&run), Signal::TERM).unwrap();
    assert_eq!(run.wait().unwrap().code(), Some(143));
    assert!((1..left).contains(&lab.count_on("a:1")));
}

#[test]
fn a_container_that_a_client_deletes_during_its_move_is_not_linked_again() {
    let lab = Lab::new();
    lab.server.before_request(|namespace, request| {
        if request.route() == "admin/copy" {
            let deletion =
                Deletion::Planned { requests: 1, takes: Duration::ZERO, sequel: Sequel::Deleted };
            namespace.reference(base(1)).deletion = Some(deletion);
        }
        Fate::Served
    });
    let report = lab.json(&format!("move --from a:1 --to d:1 {}", base(1).cid()), 0);
    assert_eq!(report["containers"][0]["outcome"], "deleted");
    assert!(lab.server.namespace().holders(base(1)).is_empty());
    assert_eq!(lab.server.requests("reference/force"), 0);
}

#[test]
fn an_index_that_fails_keeps_the_entry_for_the_next_run() {
    let lab = Lab::new();
    let fails = |request: Request<'_>| request.route().ends_with("push");
    lab.server
        .before_request(move |_, it| if fails(it) { Fate::RequestLost } else { Fate::Served });
    let report = lab.stdout("move --from a:1", 1);
    assert!(report.contains(": 16 moved; an index was not corrected for 16\n"), "{report}");
    lab.server.before_request(|_, _| Fate::Served);
    assert_eq!(lab.json("move --from a:1", 0)["outcomes"], json!({"elsewhere": 16}));
    assert_eq!(lab.count_on("a:1"), 0);
}

#[test]
fn a_rebuild_names_the_containers_without_a_file() {
    let lab = Lab::new();
    for (index, service) in [(1, "a:1"), (2, "a:1"), (2, "b:1"), (2, "c:1")] {
        let mut namespace = lab.server.namespace();
        let service = namespace.id(service);
        namespace.delete_file_unnoticed(base(index), service);
    }
    let report = lab.stdout("rebuild --service b:1", 1);
    assert!(report.contains("1 rebuilt") && report.contains(&container_name(base(2))), "{report}");
    assert_eq!(lab.json("rebuild --service b:1", 1)["outcomes"], json!({"intact": 15, "lost": 1}));
}

#[test]
fn the_lines_of_openio_and_of_a_dry_run_are_read() {
    let lab = Lab::new();
    let (name, id) = (container_name(base(1)), base(2).cid());
    lab.write("list", format!("NS/shop/{name}\nNS|{id}\n{id}.2\nshop/none\n"));
    let command = "move --from a:1 --to d:1 --list list --dry-run";
    let lines = lab.stdout(command, 1);
    lab.write("list", &lines);
    assert!(lab.stdout(command, 1).lines().sorted().eq(lines.lines().sorted()), "{lines}");
    assert_eq!(
        lab.json(command, 1)["outcomes"],
        json!({"moved": 2, "other_sequence": 1, "unknown": 1})
    );
}

#[test]
fn a_doubtful_receiver_gets_warnings_and_a_misspelled_source_is_no_success() {
    let (lab, id) = (Lab::new(), base(1).cid());
    lab.server.namespace().start("b:0");
    let run = lab.meta2(&format!("move --from a:1 --to b:0 {id}")).assert().code(1);
    let preview = String::from_utf8_lossy(&run.get_output().stderr);
    assert!(preview.contains("score 0") && preview.contains("same host as b:1"), "{preview}");
    assert_eq!(
        lab.json(&format!("move --from a:2 --patience 1s {id}"), 1)["unknown_service"],
        true
    );
    assert_eq!(lab.count_on("a:1"), 16);
}

#[test]
fn a_source_gets_a_warning_unless_it_is_locked_or_down() {
    let (lab, id) = (Lab::new(), base(1).cid());
    lab.server.namespace().start("b:0");
    lab.server.namespace().stop("f:1");
    for (source, is_open) in [("a:1", true), ("b:0", false), ("f:1", false)] {
        let run = lab.meta2(&format!("move --from {source} --patience 1s {id}")).output().unwrap();
        let preview = String::from_utf8_lossy(&run.stderr);
        let hint = format!("`openio cluster lock meta2 {source}` first");
        assert_eq!(preview.contains(&hint), is_open, "{preview}");
    }
}

#[test]
fn a_move_and_a_rebuild_keep_their_rate() {
    let lab = Lab::new();
    for command in ["move --dry-run --from", "rebuild --service"] {
        let start = Instant::now();
        lab.stdout(&format!("{command} a:1 --rate 30"), 0);
        assert!(start.elapsed() >= Duration::from_millis(500));
    }
}

#[test]
fn each_fault_of_an_index_gets_only_its_own_remedy() {
    let remedies = ["start or repair", "rdir bootstrap", "create the lost index"];
    for (fault, remedy) in remedies.into_iter().enumerate() {
        let lab = Lab::new();
        for rdir in &mut lab.server.namespace().rdirs {
            match fault {
                0 => rdir.is_down = true,
                1 => rdir.assigned_at = Duration::MAX,
                _ => rdir.indexes.clear(),
            }
        }
        let refusal = complaint(&mut lab.meta2("move --from a:1"), 2);
        // Named containers move without a problem in a namespace that has no indexes.
        let named = format!("move --from a:1 {}", base(1).cid());
        let report = (fault != 1).then(|| lab.stdout(&named, 1));
        for text in report.into_iter().chain([refusal]) {
            assert!(remedies.into_iter().filter(|it| text.contains(it)).eq([remedy]), "{text}");
        }
    }
}

#[test]
fn the_spaces_around_a_name_in_a_list_belong_to_the_name() {
    let (lab, name) = (Lab::new(), container_name(base(1)));
    lab.write("list", format!("shop/{name} \r\n shop/{name}\nshop/{name}\u{A0}\n"));
    assert_eq!(lab.json("move --from a:1 --list list", 1)["outcomes"], json!({"unknown": 3}));
    assert_eq!(lab.count_on("a:1"), 16);
}

#[test]
fn the_hint_for_an_unknown_container_has_only_the_guesses_that_fit() {
    let lab = Lab::new();
    let guesses = ["spaces", "letter case", "another namespace", "further column"];
    for (line, wanted) in [
        (&*"AB".repeat(32), None),
        ("1/2 ", Some("spaces")),
        ("Shop/2", Some("letter case")),
        ("1/2/3", Some("another namespace")),
        ("1/2,3", Some("further column")),
    ] {
        let output = lab.meta2("rebuild --list -").write_stdin(line).output().unwrap();
        let text = String::from_utf8(output.stdout).unwrap();
        assert!(text.contains("deleted"), "{text}");
        assert!(guesses.into_iter().filter(|it| text.contains(it)).eq(wanted), "{text}");
    }
}

#[test]
fn a_move_from_an_unknown_address_names_the_unlisted_services_of_the_containers() {
    let lab = Lab::new();
    lab.server.namespace().renumber("a:1", "f:1");
    let command = format!("move --from gone:1 {}", base(1).cid());
    let [json, text] = together(
        ["--format json", ""].map(|format| (lab.meta2(&format!("{command} {format}")), 1)),
    );
    assert_eq!(json.parse::<Value>().unwrap()["unlisted"], json!({"a:1": 1}));
    assert!(text.contains("--from a:1") && !text.contains("no container"), "{text}");
}

#[test]
#[ignore = "waits for two minutes"]
fn the_file_of_an_earlier_container_is_kept_without_an_alarm() {
    for is_created_again in [true, false] {
        let lab = Lab::new();
        {
            let mut namespace = lab.server.namespace();
            let peer = namespace.id("a:1");
            let mut file = namespace.file(base(1), peer).unwrap().clone();
            file.users = 77;
            if is_created_again {
                let sequel = Sequel::Recreated(namespace.row(base(1)));
                namespace.reference(base(1)).deletion =
                    Some(Deletion::Planned { requests: 0, takes: Duration::ZERO, sequel });
                namespace.advance_deletions();
            }
            let outsider = namespace.set(["d:1"]);
            namespace.restore_files(base(1), outsider, &file);
        }
        let report =
            lab.stdout(&format!("move --from d:1 {}", base(1).cid()), (!is_created_again).into());
        assert_eq!(report.contains("earlier container"), is_created_again, "{report}");
        assert_eq!(report.contains("lost writes"), !is_created_again, "{report}");
        assert_eq!(lab.server.namespace().holders(base(1)).len(), 4);
    }
}

#[test]
fn a_move_does_not_start_with_an_unnamed_proxy() {
    let lab = Lab::new();
    lab.server.namespace().listed_proxies = vec![("127.0.0.1:1".to_owned(), true)];

    let error = complaint(&mut lab.meta2("move --from a:1"), 2);

    assert!(error.contains("would not flush: 127.0.0.1:1"), "{error}");
    assert_eq!(lab.server.requests("admin/copy"), 0);
}
