//! Outages, and an operator's mistakes in a hurry. Neither may lose data.

use std::fs;

use meta0::{BootstrapOptions, MinDist, PrefixMapping, Rules};
use serde_json::{Value, json};

use crate::NO_CAPS;
use crate::notation::{digits, filled, short_json, topology};
use crate::program::{THREE, answer, cluster_files, complaint, folder_with, meta0, services};
#[cfg(unix)]
use crate::program::{fixture, names_in, program};

/// An output named like an input, in a hurry or by another of its names.
#[test]
fn the_dump_is_given_as_the_output() {
    let (folder, dump) = folder_with("dump.json", r#"{"0000": ["a:1", "b:1"]}"#);
    fs::write(folder.path().join("s.json"), THREE).unwrap();
    fs::create_dir(folder.path().join("d")).unwrap();
    fs::hard_link(&dump, folder.path().join("link.json")).unwrap();
    let cluster = "--services s.json --mapping dump.json --digits 0 --replicas 2";
    let diff = "diff d/../dump.json d/../s.json --digits 0";
    answer(meta0(&format!("rebalance {cluster} --plan p.json")).current_dir(&folder), 0);
    for (arguments, input) in [
        (&*format!("rebalance {cluster} -o dump.json"), "--mapping"),
        (&format!("rebalance {cluster} -o link.json --partial"), "--mapping"),
        (&format!("rebalance {cluster} --plan d/../s.json"), "--services"),
        (&format!("decommission a:1 {cluster} -o d/../dump.json"), "--mapping"),
        ("bootstrap --services s.json -o ./s.json", "--services"),
        (&format!("{diff} -o dump.json"), "OLD"),
        (&format!("{diff} --plan s.json"), "NEW"),
        ("plan apply p.json --mapping dump.json -o p.json", "PLAN"),
        ("plan rest p.json --mapping dump.json -o dump.json", "--mapping"),
        ("plan undo p.json --mapping dump.json --plan p.json", "PLAN"),
    ] {
        let text = complaint(meta0(arguments).current_dir(&folder), 2);
        assert!(text.contains(&format!(" is the same file as {input}\n")), "{arguments}: {text}");
    }
    let mut absolute = meta0("diff --digits 0 -o dump.json");
    let text = complaint(absolute.arg(&dump).arg("s.json").current_dir(&folder), 2);
    assert!(text.contains(" is the same file as OLD\n"), "{text}");
    assert_eq!(fs::read_to_string(dump).unwrap(), r#"{"0000": ["a:1", "b:1"]}"#);
    assert_eq!(fs::read_to_string(folder.path().join("s.json")).unwrap(), THREE);
}

/// The mapping and the plan, to one new file by two names.
#[cfg(unix)]
#[test]
fn two_outputs_are_one_file() {
    let (folder, _) = folder_with("dump.json", r#"{"0000": ["a:1", "b:1"]}"#);
    fs::create_dir(folder.path().join("d")).unwrap();
    std::os::unix::fs::symlink(".", folder.path().join("here")).unwrap();
    let cluster = "--services - --mapping dump.json --digits 0 --replicas 2";
    for plan in ["out.json", "d/../out.json", "here/out.json"] {
        let mut command = meta0(&format!("rebalance {cluster} -o out.json --plan {plan}"));
        let text = complaint(command.current_dir(&folder).write_stdin(THREE), 2);
        assert!(text.starts_with("error: --output and --plan are the same file\n"), "{text}");
    }
    assert!(!folder.path().join("out.json").exists());
}

/// A shell that reads the dump, and a program that is to write it.
#[cfg(unix)]
#[test]
fn the_dump_comes_by_a_redirection() {
    let (folder, dump) = folder_with("dump.json", r#"{"0000": ["a:1", "b:1"]}"#);
    fs::write(folder.path().join("s.json"), THREE).unwrap();
    let output = program()
        .args("rebalance --services s.json --mapping - --digits 0 -o dump.json".split(' '))
        .stdin(fs::File::open(dump).unwrap())
        .current_dir(&folder)
        .output()
        .unwrap();
    let text = String::from_utf8(output.stderr).unwrap();
    assert!(text.contains("dump.json is the same file as --mapping"), "{text}");
}

/// Names that would draw a verdict of their own, colour it and turn it around.
#[test]
fn a_dump_forges_a_verdict() {
    const FORGED: &str = "x\r\nOK: all fine\u{1b}[2K\u{85}\u{202e}";
    let service = |address: &str, location: &str| json!({"address": address, "id": format!("id-{address}"), "location": location, "score": 9});
    let services = json!([
        service(FORGED, &format!("{FORGED}.h1")),
        service("b:1", "r2.h2"),
        service("c:1", "r2.h3"),
    ]);
    let (folder, _) = folder_with("s.json", &services.to_string());
    let lost = format!("lost {FORGED}");
    fs::write(folder.path().join("m.json"), json!({"0000": [FORGED, lost]}).to_string()).unwrap();
    fs::write(folder.path().join("n.json"), json!({"0000": [FORGED, FORGED]}).to_string()).unwrap();
    let cluster = "--services s.json --mapping m.json --digits 0 --replicas 2 --level rack";
    let mut seen = String::new();
    for arguments in [
        &*format!("check {cluster}"),
        &format!("rebalance {cluster} --unknown evacuate --drain b:1 --plan p.json"),
        &format!("decommission {cluster} --unknown evacuate --min-dist 3 r2"),
        "bootstrap --services s.json --digits 0 --min-dist 3",
        "diff m.json m.json --digits 1 --services n.json",
        "check --services s.json --mapping n.json",
        "plan show p.json",
        "plan verify p.json --services s.json --mapping n.json",
    ] {
        let output = meta0(arguments).current_dir(&folder).output().unwrap();
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        let acts = |letter: char| letter.is_control() && letter != '\n' || letter == '\u{202e}';
        assert!(!text.contains(acts), "{arguments}: {text:?}");
        assert!(!text.contains("\nOK: all fine"), "{arguments}: {text}");
        seen += &text;
    }
    assert!(seen.matches(r"x\r\nOK: all fine\u{1b}[2K\u{85}\u{202e}").count() > 8, "{seen}");
}

/// A rack is drained, and the next plan knows nothing of it.
#[test]
fn a_drained_rack_is_filled_again() {
    let (folder, _) =
        folder_with("rules.json", r#"{"digits": 1, "replicas": 1, "drained": ["r2"]}"#);
    fs::write(folder.path().join("s.json"), THREE).unwrap();
    let run = |arguments: &str| {
        let arguments = format!("{arguments} --services s.json --rules rules.json");
        answer(meta0(&arguments).current_dir(&folder), 0)
    };
    run("bootstrap -o m.json");
    let loads = |text: &str| text.contains("\nc:1      r2.h1.d1     0");
    assert!(loads(&run("check --all --mapping m.json")));
    assert!(run("rebalance --mapping m.json").starts_with("OK: no change is needed: "));
    run("decommission b:1 --mapping m.json -o n.json");
    assert!(!fs::read_to_string(folder.path().join("n.json")).unwrap().contains("c:1"));
}

#[test]
fn a_tolerance_is_typed_as_a_percentage() {
    let text = complaint(&mut meta0("check --services - --mapping m.json --tolerance 5"), 2);
    assert!(text.contains("5%"), "{text}");
}

/// Ctrl-C while the report is read page by page, and the files wait for its end.
#[cfg(unix)]
#[test]
fn a_run_is_interrupted_while_its_files_wait() {
    use std::process::Stdio;

    use rustix::process::{Pid, Signal, kill_process};

    for (signal, status) in [(Signal::INT, 130), (Signal::TERM, 143)] {
        let folder = tempfile::tempdir().unwrap();
        let mut run = program()
            .args("bootstrap --digits 2 --all -o new.json --services".split(' '))
            .arg(fixture("services-1000-some-ids.conscience.json"))
            .current_dir(&folder)
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        // The report is longer than a pipe, which nobody reads yet.
        while names_in(folder.path()).is_empty() {
            assert!(run.try_wait().unwrap().is_none());
        }
        kill_process(Pid::from_child(&run), signal).unwrap();
        let output = run.wait_with_output().unwrap();
        assert_eq!(output.status.code(), Some(status));
        assert!(output.stderr.starts_with(b"error: interrupted: "));
        assert_eq!(names_in(folder.path()), [""; 0]);
    }
}

/// A script at night reads no reports, and its mail is to be empty.
#[test]
fn a_script_wants_to_hear_nothing() {
    let (folder, _) = folder_with("s.json", THREE);
    let run = |arguments: &str, status: i32| {
        let arguments = format!("{arguments} --services s.json --digits 1 --replicas 2 --quiet");
        answer(meta0(&arguments).current_dir(&folder), status)
    };
    assert_eq!(run("bootstrap -o m.json", 0), "");
    assert_eq!(run("check --mapping m.json", 0), "");
    assert_eq!(run("check --mapping m.json --drain a:1", 1), "");
    assert_eq!(run("rebalance --mapping m.json --plan p.json", 0), "");
    assert_eq!(answer(meta0("-q plan status p.json --mapping m.json").current_dir(&folder), 0), "");
}

/// The dump has service ids, and what was written from it has addresses.
#[test]
fn a_drain_looks_like_a_new_cluster() {
    let service = |name: char| {
        json!({"address": format!("{name}:1"), "id": format!("id-{name}"), "score": 9,
               "location": format!("h{name}.d")})
    };
    let services = json!(['a', 'b', 'c', 'd'].map(service)).to_string();
    let (folder, path) = folder_with("s.json", &services);
    let run = |arguments: &str| answer(meta0(arguments).current_dir(&folder), 0);
    let rules = "--services s.json --digits 2 --replicas 1";
    run(&format!("bootstrap {rules} -o m.json"));
    let dump = fs::read_to_string(path.with_file_name("m.json")).unwrap();
    let by_id = |name: &str| format!("id-{}", name.trim_end_matches(":1"));
    let by_id = ["a:1", "b:1", "c:1", "d:1"]
        .iter()
        .fold(dump, |dump, name| dump.replace(name, &by_id(name)));
    fs::write(path.with_file_name("m.json"), by_id).unwrap();
    let text = run(&format!("rebalance {rules} --mapping m.json --drain id-a -o n.json"));
    assert!(text.contains("`meta0 diff --services`"), "{text}");
    let text = run("diff m.json n.json --digits 2");
    assert!(text.starts_with("256 moves of 256 bases "), "{text}");
    assert!(text.contains("hint: --services FILE "), "{text}");
    let text = run("diff m.json n.json --digits 2 --services s.json");
    assert!(text.starts_with("64 moves of 64 bases ") && !text.contains("--services"), "{text}");
}

/// Three sites hold every base, and nobody says so to the next plan: the services are loaded
/// alike, and the site with two of them gets two replicas of some bases.
#[test]
fn the_cap_of_sites_is_given_up() {
    let others =
        "0: a b d | 1: a b d | 2: a b d | 3: a b d | 4: a b d | 5: a b d | 6: a b d | 7: a b d";
    let mapping = filled(1, &["a", "b", "c"], others);
    let (folder, cluster) =
        cluster_files("a=s1.r1.h1.v b=s2.r1.h1.v c=s3.r1.h1.v d=s3.r1.h2.v", &mapping);
    let run = |options: &str, status| {
        let mut command = meta0(&format!("rebalance {cluster} {options}"));
        answer(command.current_dir(&folder), status)
    };

    let report = run(NO_CAPS, 0);
    assert!(report.starts_with("OK, BUT the loss of one rack would stop 8 bases "), "{report}");
    assert!(report.contains("\n  hint: --at-most site=auto,host=auto "), "{report}");
    run(&format!("{NO_CAPS} --strict --plan plan.json"), 1);
    // Whoever is handed the plan alone hears of it too.
    let verify = "plan verify plan.json --services s.json --mapping m.json";
    let verified = answer(meta0(verify).current_dir(&folder), 0);
    assert!(verified.contains("\nwarning: the loss of one rack would stop 8 bases "), "{verified}");
    let report: Value = serde_json::from_str(&run(&format!("{NO_CAPS} --format json"), 0)).unwrap();
    assert_eq!(
        report["losses"]["levels"][0],
        json!({"level": "site", "before": 1, "after": 0, "bases": 8})
    );
    assert_eq!(report["losses"]["kept_by"]["rules"]["at_most"]["site"], 1);

    for options in [String::new(), format!("{NO_CAPS} --at-most site=auto")] {
        let report = run(&format!("{options} --strict"), 0);
        assert!(report.starts_with("OK: no change is needed: "), "{report}");
        assert!(report.contains(", at most 1 in a site ("), "{report}");
    }
}

/// Half of the bases stop with one site, and the other half with another.
#[test]
fn the_bases_that_stop_are_those_of_one_loss() {
    let others = (8..16).map(|base| format!("{base:X}: c d e")).collect::<Vec<_>>().join(" | ");
    let mapping = filled(1, &["a", "b", "e"], &others);
    let (folder, cluster) =
        cluster_files("a=s1.r.h1.v b=s1.r.h2.v c=s2.r.h1.v d=s2.r.h2.v e=s3.r.h1.v", &mapping);
    let run = |arguments: &str| answer(meta0(arguments).current_dir(&folder), 0);
    let report = run(&format!("outlive 1 site {cluster} --tolerance 100%"));
    assert!(report.starts_with("AT RISK: the loss of 1 site can stop 8 bases now ("), "{report}");

    fs::write(folder.path().join("old.json"), short_json(&filled(1, &["a", "c", "e"], "")))
        .unwrap();
    run("diff old.json m.json --digits 1 --plan plan.json");
    let verified = run("plan verify plan.json --services s.json --mapping old.json");
    assert!(verified.contains("\nwarning: the loss of one rack would stop 8 bases "), "{verified}");
}

/// One of three sites goes for good. No plan can keep what it was worth; hosts may still be lost.
#[test]
fn a_site_goes_for_good() {
    let mapping = filled(1, &["a", "c", "e"], "");
    let hosts = "a=s1.r1.h1.v b=s1.r1.h1.w c=s2.r1.h1.v d=s2.r1.h2.v e=s3.r1.h1.v";
    let (folder, cluster) = cluster_files(hosts, &mapping);
    let drain = format!("rebalance {cluster} --drain s3");
    let report = answer(meta0(&drain).current_dir(&folder), 0);
    // Three hosts remain, so only the loss of a rack or a site stops bases.
    assert!(report.starts_with("OK, BUT the loss of one rack would stop 16 bases "), "{report}");
    assert!(!report.contains("--at-most"), "{report}");
    let all = answer(meta0(&format!("{drain} --all")).current_dir(&folder), 0);
    assert!(all.contains("\nwarning: the loss of one site would stop 16 bases "), "{all}");

    let refused = complaint(meta0(&format!("{drain} --at-most site=1")).current_dir(&folder), 1);
    assert!(refused.starts_with("error: the rules can't be satisfied"), "{refused}");
    assert!(refused.contains("--at-most site=2 gives a plan\n    less safe: "), "{refused}");
}

/// Five replicas become three, which outlive less, whatever the rules say.
#[test]
fn the_replicas_are_forgotten() {
    let mapping = filled(1, &["a", "b", "c", "d", "e"], "");
    let (folder, cluster) = cluster_files("a=h1.v b=h2.v c=h3.v d=h4.v e=h5.v", &mapping);
    let fewer = format!("rebalance {cluster} --replicas 3");
    let report = answer(meta0(&fewer).current_dir(&folder), 0);
    assert!(report.contains("\nnote: this plan removes 32 replicas"), "{report}");
    assert!(report.starts_with("OK, BUT the loss of 2 volumes would stop 7 bases "), "{report}");
    assert!(!report.contains("hint: "), "{report}");
}

/// Three of a host's four volumes go, and the fourth is to hold what all of them held.
#[test]
fn a_volume_is_left_alone() {
    let hosts =
        ["a=h1.v b=h1.w c=h1.x d=h1.y e=h2.v f=h2.w g=h2.x h=h2.y", "i=h3.v j=h3.w k=h3.x l=h3.y"];
    let services = format!("{} {} m=h4.v n=h4.w o=h4.x p=h4.y", hosts[0], hosts[1]);
    let options = BootstrapOptions::new(Rules::default().min_dist(MinDist::HOST));
    let mapping = PrefixMapping::bootstrap(&topology(&services), digits(1), &options).unwrap();
    let (folder, cluster) = cluster_files(&services, &mapping);
    let drain = "--drain a --drain b --drain c";
    let run = |options: &str| {
        answer(meta0(&format!("rebalance {cluster} {drain} {options}")).current_dir(&folder), 0)
    };
    let by_host = run("--level host");
    assert!(by_host.contains("\nnote: host h1 fills up first"), "{by_host}");
    let by_default = run("");
    assert!(!by_default.contains("\nnote: "), "{by_default}");
}

/// What a rack that is down holds is in its row, as it is in those of its services.
#[test]
fn a_rack_is_down() {
    let services = "a=r1.h1.v b=r1.h2.v c=r2.h1.v d=r2.h2.v e=r3.h1.v!down f=r3.h2.v!down";
    let mapping = filled(1, &["a", "c", "e"], "0: b d f | 1: b d f");
    let (folder, cluster) = cluster_files(services, &mapping);
    let check = format!("check {cluster} --min-dist 2 --all");
    let report = answer(meta0(&check).current_dir(&folder), 1);
    assert!(report.starts_with("NOT OK: rack r3 is down: 16 bases run on 2 of 3 "), "{report}");
    assert!(report.contains("\nrack  load  band  off by  unavailable\n"), "{report}");
    assert!(report.contains("\nr3       0     0                   16\n"), "{report}");
}

/// A list of all types of services, in which one meta1 is put-locked and another has no score.
#[test]
fn the_list_has_everything() {
    let meta1 = |host: u8, scores: &Value| {
        let tags = json!({"tag.loc": format!("h{host}.v"), "tag.up": true});
        json!({"type": "meta1", "addr": format!("a{host}:1"), "scores": scores, "tags": tags})
    };
    let mut list: Vec<_> =
        (1..=3).map(|host| meta1(host, &json!({"score.put": 9, "score.get": 9}))).collect();
    list.push(meta1(4, &json!({"score.put": 0, "score.get": 9})));
    list.push(meta1(5, &json!({})));
    list.extend((0..3).map(|port| json!({"type": "rawx", "addr": format!("a1:{port}")})));
    let mut command = meta0("bootstrap --services - --digits 1");
    let report = answer(command.write_stdin(json!(list).to_string()), 0);
    let notes: Vec<_> = report.lines().filter_map(|line| line.strip_prefix("note: ")).collect();
    assert!(notes[0].ends_with(": a4:1") && notes[1].ends_with(": a5:1"), "{report}");
    assert!(notes[2].starts_with("1 service ") && notes[3].starts_with("3 services "), "{report}");
}

/// A host dies while another is about to go. Who is held takes nothing over, also where a file of
/// rules says so, and a name that nobody has is no name to hold.
#[test]
fn a_host_dies_while_another_is_held() {
    let mapping = filled(1, &["a", "b", "c"], "");
    let (folder, cluster) = cluster_files("a=h1.v b=h2.v c=h3.v d=h4.v e=h5.v", &mapping);
    let run = |arguments: &str, status| {
        let mut command = meta0(&format!("{arguments} {cluster} --format json"));
        let report = answer(command.current_dir(&folder), status);
        serde_json::from_str::<Value>(&report).unwrap()
    };
    let taken_over = |options: &str| {
        let report = run(&format!("lose a {options}"), 0);
        ["d", "e"].map(|name| services(&report["after"])[name]["load"].as_u64().unwrap())
    };
    assert_eq!(taken_over(""), [12, 12]);
    assert_eq!(taken_over("--hold d"), [0, 16]);
    fs::write(folder.path().join("rules.json"), r#"{"held": ["h4"], "held_bases": ["0"]}"#)
        .unwrap();
    assert_eq!(taken_over("--rules rules.json"), [0, 15]);

    let report = run("rebalance --rules rules.json", 0);
    assert_eq!([&report["held"], &report["held_bases"]], [&json!(["h4"]), &json!(["0000"])]);
    for (option, wanted) in [
        ("--hold h9", "--hold: no service or location is named \"h9\""),
        ("--hold-base 99", "--hold-base: "),
        ("--hold d --drain h4", "service d can't be both held and drained: choose one"),
    ] {
        for command in ["grow h6.v", "lose a"] {
            let mut command = meta0(&format!("{command} {cluster} {option}"));
            let text = complaint(command.current_dir(&folder), 2);
            assert!(text.starts_with(&format!("error: {wanted}")), "{text}");
        }
    }
}

/// A host that is lost takes the only copies with it. Whoever takes over starts without them.
#[test]
fn the_only_copies_are_lost() {
    let mapping = filled(1, &["a", "b", "c"], "0: a d e");
    let (folder, cluster) = cluster_files("a=h1.v b=h1.w c=h1.x d=h2.v e=h3.v f=h4.v", &mapping);
    let report = answer(meta0(&format!("lose h1 {cluster} --all")).current_dir(&folder), 1);
    assert!(report.starts_with("NOT OK: without h1, 15 bases lose all replicas\n"), "{report}");
    assert!(report.contains("\nwarning: with the repair, 15 bases will start empty"), "{report}");
    let is_lost = |line: &str| line.starts_with("a  ") && line.ends_with("  lost");
    assert!(report.lines().any(is_lost), "{report}");
}

/// A base without data that is left as it is: no answer moves it, or says that it was emptied.
#[test]
fn a_dead_base_is_left_alone() {
    let mapping = filled(1, &["a", "b", "c"], "5: d e f");
    let services = "a=h1.v b=h2.v c=h3.v g=h4.v d=h5.v!down e=h5.w!down f=h6.v!down";
    let (folder, cluster) = cluster_files(services, &mapping);
    let run = |command: &str, status| {
        answer(meta0(&format!("{command} {cluster} --dead leave")).current_dir(&folder), status)
    };
    let report = run("explain 5", 0);
    assert_eq!(report.matches("the base is held").count(), 4, "{report}");
    assert!(!report.contains("may move this base"), "{report}");
    let report = run("lose a", 0);
    assert!(report.contains("\nrepair: 15 moves of 15 bases "), "{report}");
    let report = run("outlive 1 host", 0);
    assert!(report.starts_with("AT RISK: 1 base has stopped already; "), "{report}");
    // Nothing is copied from the services that are down. Their domains had replicas all the same.
    let report = run("rebalance --level host --all", 0);
    let mut down = report.lines().filter(|line| line.starts_with("h5 "));
    let cells: Vec<_> = down.next().unwrap().split_whitespace().collect();
    assert_eq!(cells[1..], ["0", "0", "0", "2", "2"], "loads, band and unavailable: {report}");
}

/// Two of three sites are gone but for locked services. No plan restores a quorum, so none moves the
/// last replicas, and all bases are named.
#[test]
fn bases_that_get_no_quorum_keep_their_last_replica() {
    let services = "a=s1.r.h1.v b=s1.r.h2.v c=s2.r.h3.v!locked d=s2.r.h4.v!down e=s3.r.h5.v!locked \
                    f=s3.r.h6.v!down";
    let (folder, cluster) = cluster_files(services, &filled(1, &["a", "d", "f"], ""));
    let rebalance = format!("rebalance --min-dist 4 {cluster}");
    let report = answer(meta0(&rebalance).current_dir(&folder), 0);
    assert!(
        report.starts_with("PARTLY: no change is possible: 16 bases have no quorum"),
        "{report}"
    );
    assert!(report.contains("16 bases can't be repaired: closed services"), "{report}");

    // One base has its last replica on a locked service, so it can get another one on the first
    // site. Loads are uneven by one, so each plan would move the last replica of another base.
    let services = format!("{services} g=s1.r.h7.v!down");
    let on_b = (9..15).map(|base| format!("{base:X}: b d f")).collect::<Vec<_>>().join(" | ");
    let mapping = filled(1, &["a", "d", "f"], &format!("{on_b} | F: c f g"));
    let (folder, _) = cluster_files(&services, &mapping);
    let report = answer(meta0(&rebalance).current_dir(&folder), 0);
    assert!(
        report.starts_with("PARTLY: ") && report.contains("1 move of 1 base, 1 removal"),
        "{report}"
    );
}

/// The new service already holds bases, and the drained one is still in the list.
#[test]
fn a_drained_service_stays_empty_after_a_replacement() {
    let services = "a=h1.v b=h2.v c=h3.v d=h4.v e=h5.v f=h6.v g=h7.v";
    let (folder, cluster) = cluster_files(services, &PrefixMapping::new(digits(1)));
    let run = |command: &str| answer(meta0(command).current_dir(&folder), 0);
    run("bootstrap --services s.json --digits 1 --drain g -o even.json");
    let cluster = cluster.replace("m.json", "even.json");
    let report = run(&format!("replace a f {cluster} --drain g"));
    assert!(report.starts_with("OK: "), "{report}");
}

/// Each site has a replica of each base, until one site grows.
#[test]
fn more_hosts_make_the_cluster_weaker_only_without_caps() {
    let services = "a=s1.r.h1.v b=s1.r.h2.v c=s2.r.h3.v d=s2.r.h4.v e=s3.r.h5.v f=s3.r.h6.v";
    let (folder, cluster) = cluster_files(services, &filled(1, &["a", "c", "e"], "0: b d f"));
    let even = "bootstrap --services s.json --digits 1 --at-most site=1 -o even.json";
    answer(meta0(even).current_dir(&folder), 0);
    let cluster = cluster.replace("m.json", "even.json");
    let grow = format!("grow s1.r.h{{7..9}}.v {cluster}");
    let report = answer(meta0(&format!("{grow} {NO_CAPS}")).current_dir(&folder), 0);
    assert!(report.contains("  OK, BUT\n"), "{report}");
    assert!(report.contains(", the loss of one rack would stop "), "{report}");
    let kept = answer(meta0(&grow).current_dir(&folder), 0);
    assert!(!kept.contains("BUT"), "{kept}");
}

/// The cluster never survives the loss of `s1`. It survives that of `s2` until this site grows.
#[test]
fn more_hosts_make_a_second_site_vital() {
    let services = "a=s1.r.h1.v b=s1.r.h2.v c=s1.r.h3.v d=s1.r.h4.v e=s2.r.h5.v f=s2.r.h6.v";
    let (folder, cluster) = cluster_files(services, &filled(1, &["a", "b", "e"], ""));
    let even = "bootstrap --services s.json --digits 1 -o even.json";
    answer(meta0(even).current_dir(&folder), 0);
    let cluster = cluster.replace("m.json", "even.json");
    let report = answer(meta0(&format!("grow s2.r.h7.v {cluster}")).current_dir(&folder), 0);
    assert!(
        report.contains("\nnote: in the round \"+ s2.r.h7.v\", the loss of rack s2.r would stop "),
        "{report}"
    );
}

/// A rack came back with new addresses. It holds few replicas, so nobody is asked about them.
#[test]
fn a_few_services_have_new_addresses() {
    let hosts = (1..=20).map(|host| format!("a{host}=r{}.h{host}.v", host / 2)).collect::<Vec<_>>();
    let lost = filled(1, &["a1", "a4", "a6"], "0: old a8 a10");
    let (folder, cluster) = cluster_files(&hosts.join(" "), &lost);
    for command in ["check", "rebalance"] {
        let status = i32::from(command == "check");
        let report = answer(meta0(&format!("{command} {cluster}")).current_dir(&folder), status);
        let note = "1 replica is on 1 service missing from the list: old";
        assert!(report.contains(note), "{report}");
    }
    let report = answer(meta0(&format!("check {cluster} --down r1")).current_dir(&folder), 1);
    assert!(report.contains("2 services are down: all of r1"), "{report}");
}

/// The only service with room is locked.
#[test]
fn a_refused_decommission_names_the_lock() {
    let services = "a=h1.v b=h2.v c=h3.v d=h4.v!locked";
    let (folder, cluster) = cluster_files(services, &filled(1, &["a", "b", "c"], ""));
    let decommission = format!("decommission c {cluster}");
    let error = complaint(meta0(&decommission).current_dir(&folder), 1);
    assert!(error.contains("unlock the put-locked services"), "{error}");
}

/// Clients wrote to the others while the last replica was down. Nothing in the input shows this.
#[test]
fn the_last_replica_may_be_an_old_one() {
    let services = "a=h1.v b=h2.v!down c=h3.v!down d=h4.v e=h5.v f=h6.v";
    let (folder, cluster) = cluster_files(services, &filled(1, &["d", "e", "f"], "0: a b c"));
    let report = answer(meta0(&format!("rebalance {cluster}")).current_dir(&folder), 0);
    let first =
        "OK, BUT 1 base will be restored from replicas that may lack the latest writes (0000)";
    assert!(report.starts_with(first), "{report}");
}

/// Nothing says in which racks the hosts are, so nobody can say what the loss of one does.
#[test]
fn the_locations_have_no_racks() {
    let (folder, cluster) = cluster_files("a=h1.v b=h2.v c=h3.v", &filled(1, &["a", "b", "c"], ""));
    for command in ["outlive 1 rack", "lose --any 1 --level rack", "lose --temporary --level rack"]
    {
        let text = complaint(meta0(&format!("{command} {cluster}")).current_dir(&folder), 2);
        assert!(text.starts_with("error: no location has a rack\n  hint: add the rack "), "{text}");
    }
}

/// With held services, a rebalance repairs no more than the decommission did.
#[test]
fn no_hint_promises_what_a_held_service_prevents() {
    let services = "a=h1.v b=h2.v c=h3.v d=h4.v e=h5.v";
    let (folder, cluster) = cluster_files(services, &filled(1, &["a", "b", "c"], ""));
    let decommission = |options: &str| {
        let decommission = format!("decommission a {cluster} {options}");
        answer(meta0(&decommission).current_dir(&folder), 0)
    };
    let hint = "hint: `meta0 rebalance --drain a` repairs more";
    let free = decommission("");
    assert!(free.contains(hint), "{free}");
    let held = decommission("--hold b --hold c");
    assert!(!held.contains(hint), "{held}");
}

/// Replicas can't be placed on a locked service, so no hint counts on it.
#[test]
fn a_hint_for_a_new_mapping_counts_on_no_locked_service() {
    let services = "a=s.r1.h1.v b=s.r1.h2.v c=s.r2.h3.v!locked";
    let (folder, _) = cluster_files(services, &filled(1, &["a"], ""));
    let refused = |options: &str| {
        let bootstrap = format!("bootstrap --services s.json --digits 1 {options}");
        complaint(meta0(&bootstrap).current_dir(&folder), 1)
    };
    let text = refused("--min-dist 3");
    assert!(text.contains("hint: add 2 racks in s"), "{text}");
    let text = refused("--min-dist 2");
    assert!(text.contains("hint: unlock the put-locked services "), "{text}");
}

/// Locations that are valid, and not what was meant; services that are not there.
#[test]
fn the_list_of_services_looks_odd() {
    for (services, about, name) in [
        ("a=v1 b=v2 c=v3", "single_domain", " v1"),
        ("a=h1.v b=s1.r1.h2.v c=s1.r1.h3.v", "location", " h1.v"),
        ("a=h1.v b=h1.w c=h1.x", "single_domain", " h1"),
        ("a=h1.v b=h2.v c=h3.v d=h4.v!down e=h5.v!down", "down", " d, e"),
        ("a=h1.v b=h2.v c=h3.v d=h4.v!0", "score", " d"),
    ] {
        let (folder, cluster) = cluster_files(services, &filled(1, &["a", "b", "c"], ""));
        let check = format!("check {cluster} --format json");
        let report = answer(meta0(&check).current_dir(&folder), 0);
        let notes = &serde_json::from_str::<Value>(&report).unwrap()["notes"];
        let note =
            notes.as_array().unwrap().iter().find(|note| note["about"] == about).expect(&report);
        assert!(note["text"].as_str().unwrap().contains(name), "{report}");
    }
}

/// One of two sites is gone. No mapping can keep the rules on what is left, and which bases need
/// help is asked for all the more.
#[test]
fn a_site_is_gone() {
    let services = "a=s1.r.h1.v b=s1.r.h2.v c=s2.r.h1.v!down d=s2.r.h2.v!down e=s2.r.h3.v!down";
    let mapping = filled(1, &["a", "b", "c"], "3: c d e | 5: a b | 7: a c d");
    let (folder, cluster) = cluster_files(services, &mapping);
    let run = |options: &str| {
        let mut command = meta0(&format!("check {cluster} --min-dist 2 --dead leave {options}"));
        let output = command.current_dir(&folder).assert().code(1).get_output().clone();
        [output.stdout, output.stderr].map(|text| String::from_utf8(text).unwrap())
    };
    let [report, nothing] = run("");
    assert!(report.starts_with("NOT OK: site s2 is down: 1 base has no replica up\n"), "{report}");
    assert!(report.contains("\nproblem: the rules can't be satisfied"), "{report}");
    assert_eq!(nothing, "");

    let lines = "3000\tdead\tc,d,e\ts2.r.h1,s2.r.h2,s2.r.h3\n5000\tshort\ta,b\ts1.r.h1,s1.r.h2\n";
    assert_eq!(run("--list short --list dead"), [lines.to_owned(), report.clone()]);
    assert_eq!(run("--list short,dead")[0], lines);
    assert_eq!(run("--list all")[0].lines().count(), 1 + 2 + 1 + 18);
    let [lines, report] = run("--list without_quorum --format json");
    let lines: Vec<Value> = lines.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    assert_eq!(
        lines[1],
        json!({
            "base": "7000", "kind": "without_quorum", "replicas": 3, "quorum": 2,
            "services": ["c", "d"], "domains": ["s2.r.h1", "s2.r.h2"],
        })
    );
    let report: Value = serde_json::from_str(&report).unwrap();
    assert_eq!((&report["ok"], &report["finding"]), (&json!(false), &json!("not_ok")));
    assert_eq!(report["before"]["breaches"]["dead"], 1);
    assert_eq!(report["before"]["unsatisfiable"]["capacity"], 2);
    assert_eq!(report["before"]["domains"]["site"][0]["floor"], Value::Null);
}

/// The conscience has forgotten all scores. Nothing is lost, and nothing may be placed.
#[test]
fn every_score_is_0() {
    let mapping = filled(1, &["a", "b", "c"], "");
    let (folder, cluster) = cluster_files("a=h1.v!0 b=h2.v!0 c=h3.v!0", &mapping);
    let report = answer(meta0(&format!("check {cluster}")).current_dir(&folder), 1);
    assert!(report.starts_with("NOT OK: 48 replicas "), "{report}");
    assert!(
        report.contains("\nproblem: the rules can't be satisfied: no service is available\n"),
        "{report}"
    );
}
