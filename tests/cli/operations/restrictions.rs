//! What a plan is restricted to, and what the report says of what is left.

use std::collections::BTreeMap;
use std::fs;

use meta0::PrefixMapping;
use serde_json::{Value, json};

use crate::NO_CAPS;
use crate::depth;
use crate::notation::{digits, mapping, short_json, topology};
use crate::program::{
    THREE, answer, assert_refused, circle, complaint, folder_with, list, meta0, names_in, services,
};

const DAMAGED: &str = "rebalance --digits 2 --min-dist 2 --missing place --unknown evacuate \
    --services @services-12-one-down.conscience.json \
    --mapping @mapping-12-dead-and-unknown.digits2.json";

/// The options of a cluster with a mapping of slices: 256 bases, or 65,536 in a deep run.
fn cluster() -> &'static str {
    depth::pick(
        "--services @services-12.conscience.json --digits 2",
        "--services @services-96-with-ids.openio.json",
    )
}

/// The same with its mapping.
fn slices() -> String {
    let name = depth::pick("12-slices.digits2", "96-slices-proxy-order.digits4");
    format!("{} --mapping @mapping-{name}.json", cluster())
}

/// The report of a run, as JSON.
fn report_of(arguments: &str, status: i32) -> Value {
    serde_json::from_str(&answer(&mut meta0(&format!("{arguments} --format json")), status))
        .unwrap()
}

#[test]
fn the_json_of_a_plan_key_by_key() {
    let (folder, _) = folder_with("m.json", r#"{"0000": ["a:1", "b:1"]}"#);
    let rules = "--services - --mapping m.json --digits 0 --replicas 2 --format json";
    let run = |command: &str| {
        let mut command = meta0(&format!("{command} {rules} --at-most rack=2,host=2"));
        answer(command.write_stdin(THREE).current_dir(&folder), 0)
    };
    let state = |services: [String; 3], domains: [String; 4]| {
        let [site, rack, host, volume] = domains;
        format!(
            "{{\"breaches\":{{\"dead\":0,\"without_quorum\":0,\"missing\":0,\"short\":0,\"excess\":0,\"duplicate\":0,\"unknown\":0,\
             \"unavailable\":0,\"too_close\":0,\"degradation\":0,\"crowded\":0}},\"examples\":{{}},\
             \"unsatisfiable\":null,\"outside_band\":0,\"domains_outside_band\":0,\
             \"tolerated\":{{\"site\":0,\"rack\":0,\"host\":0,\"volume\":0}},\"services\":[{}],\
             \"domains\":{{\"site\":[{site}],\"rack\":[{rack}],\"host\":[{host}],\
             \"volume\":[{volume}]}}}}",
            services.join(",")
        )
    };
    let service = |name: char, place: &str, score: u8, load: u8, [floor, ceil]: [u8; 2]| {
        let drained = if ceil == 0 { "\"drained\":true," } else { "" };
        format!(
            "{{\"addr\":\"{name}:1\",\"location\":\"{place}\",\"score\":{score},{drained}\"up\":true,\
             \"load\":{load},\"floor\":{floor},\"ceil\":{ceil}}}"
        )
    };
    let domains = |loads: &[(&str, u8, [u8; 2])]| {
        let domain = |(name, load, [floor, ceil]): &(&str, u8, [u8; 2])| {
            format!(
                "{{\"name\":\"{name}\",\"load\":{load},\"unavailable\":0,\"floor\":{floor},\
                 \"ceil\":{ceil}}}"
            )
        };
        loads.iter().map(domain).collect::<Vec<_>>().join(",")
    };
    let before = state(
        [
            service('a', "r1.h1.d1", 9, 1, [0, 1]),
            service('b', "r1.h1.d2", 9, 1, [0, 1]),
            service('c', "r2.h1.d1", 9, 0, [0, 1]),
        ],
        [
            domains(&[("-", 2, [2, 2])]),
            domains(&[("r1", 2, [1, 2]), ("r2", 0, [0, 1])]),
            domains(&[("r1.h1", 2, [1, 2]), ("r2.h1", 0, [0, 1])]),
            domains(&[("r1.h1.d1", 1, [0, 1]), ("r1.h1.d2", 1, [0, 1]), ("r2.h1.d1", 0, [0, 1])]),
        ],
    );
    let after = state(
        [
            service('a', "r1.h1.d1", 9, 1, [1, 1]),
            service('b', "r1.h1.d2", 9, 0, [0, 0]),
            service('c', "r2.h1.d1", 9, 1, [1, 1]),
        ],
        [
            domains(&[("-", 2, [2, 2])]),
            domains(&[("r1", 1, [1, 1]), ("r2", 1, [1, 1])]),
            domains(&[("r1.h1", 1, [1, 1]), ("r2.h1", 1, [1, 1])]),
            domains(&[("r1.h1.d1", 1, [1, 1]), ("r1.h1.d2", 0, [0, 0]), ("r2.h1.d1", 1, [1, 1])]),
        ],
    );
    let empty = "this plan gives 1 replica to the empty host r2.h1";
    assert_eq!(
        run("decommission b:1"),
        format!(
            "{{\"command\":\"decommission\",\"ok\":true,\"finding\":\"ok\",\
             \"digits\":0,\
             \"replicas\":2,\"min_dist\":1,\
             \"level\":\"cluster\",\"degradation\":0,\
         \"at_most\":{{\"site\":2,\"rack\":2,\"host\":2}},\"stated_caps\":[\"rack\",\"host\"],\"bases\":1,\"before\":{before},\
             \"after\":{after},\
             \"spread_before\":{{\"crowded\":0,\"confined\":{{\"site\":1,\"rack\":1,\"host\":1,\"volume\":0}}}},\
             \"spread_after\":{{\"crowded\":0,\"confined\":{{\"site\":1,\"rack\":0,\"host\":0,\"volume\":0}}}},\
             \"space_before\":{{\"usable\":2.0,\"total\":3.0,\"percent\":66.66666666666667,\"unit\":null,\"room\":1.0}},\
             \"space_after\":{{\"usable\":2.0,\"total\":2.0,\"percent\":100.0,\"unit\":null,\"room\":1.0}},\
             \"moves\":1,\"removals\":0,\"moved_bases\":1,\"multi_move_bases\":0,\
             \"lower_bound\":1,\"minimal\":true,\"waves\":1,\"drawbacks\":[{{\"concern\":\"empty_host\",\
         \"is_warning\":false,\"relevance\":\"normal\",\"bases\":0,\"names\":[\"r2.h1\"],\
         \"text\":\"{empty}\",\"obstacle\":null}},{{\"concern\":\"drain\",\
             \"is_warning\":false,\"relevance\":\"normal\",\"bases\":0,\"names\":[\"b:1\"],\"text\":\"the next plan fills b:1 again\",\
             \"obstacle\":null}}],\"advice\":[],\
             \"notes\":[{{\"severity\":\"note\",\"about\":\"empty_host\",\"text\":\"{empty}\"}},\
         {{\"severity\":\"note\",\"about\":\"drain\",\"text\":\
             \"the next plan fills b:1 again\",\"hint\":\"`meta0 rules --rules rules.json --drain b:1 -o rules.json` \
             stores the drain; then add --rules rules.json to each command\"}}]}}\n",
        )
    );
    let still = run("rebalance");
    let start = "{\"command\":\"rebalance\",\"ok\":true,\"finding\":\"ok\",\
             \"digits\":0,";
    assert!(still.starts_with(start), "{still}");
    let end = "\"moves\":0,\"removals\":0,\"moved_bases\":0,\"multi_move_bases\":0,\"lower_bound\":0,\
               \"minimal\":true,\"waves\":0,\"drawbacks\":[],\"advice\":[],\"notes\":[]}";
    assert!(still.contains(end), "{still}");
}

#[test]
fn what_is_left_is_written_and_told() {
    let folder = tempfile::tempdir().unwrap();
    let arguments = format!("{DAMAGED} --max-moves 50 -o new.json --all");
    let report = answer(meta0(&arguments).current_dir(&folder), 0);
    assert!(report.starts_with("PARTLY: ") && report.contains("\n50 moves of "), "{report}");
    for number in [" at least 394 moves\n", "344 more moves "] {
        assert!(report.contains(number), "{number}: {report}");
    }
    assert!(report.contains("\nmissing: 4 bases before, "), "{report}");
    assert_eq!(names_in(folder.path()), ["new.json"]);

    fs::remove_file(folder.path().join("new.json")).unwrap();
    let strict = answer(meta0(&format!("{arguments} --strict")).current_dir(&folder), 1);
    assert_eq!(strict.lines().next(), report.lines().next());
    assert!(strict.contains("\nnote: --strict rejects this plan\n"), "{strict}");
    assert_eq!(names_in(folder.path()), ["new.json"], "a strict run writes what it can");
}

#[test]
fn a_curve_has_the_result_of_each_limit_and_writes_nothing() {
    let (plan, curve) = (report_of(DAMAGED, 0), report_of(&format!("{DAMAGED} --curve"), 0));
    assert_eq!(curve["moves"], plan["moves"]);
    let points = curve["points"].as_array().unwrap();
    assert_eq!(points[0]["moves"], 0);
    assert_eq!(points.last().unwrap()["misplaced"], 0);
    let text = answer(&mut meta0(&format!("{DAMAGED} --curve")), 0);
    assert!(text.starts_with("394 moves "), "{text}");
    assert_refused(
        &mut meta0(&format!("{DAMAGED} --curve --max-moves 9")),
        2,
        "cannot be used with",
    );
}

#[test]
fn strict_is_no_matter_when_nothing_is_left() {
    let rebalance = format!("rebalance {} --min-dist 2 --strict", slices());
    let report = report_of(&rebalance, 0);
    assert_eq!(report["minimal"], true);
    report_of(&format!("{rebalance} --max-moves 200000"), 0);
}

#[test]
fn no_base_moves_more_than_it_may() {
    let free = report_of(DAMAGED, 0);
    assert!(free["multi_move_bases"].as_u64() > Some(0), "{free}");
    let report = report_of(&format!("{DAMAGED} --max-moves-per-base 1"), 0);
    assert_eq!((&report["multi_move_bases"], &report["minimal"]), (&json!(0), &json!(false)));
    assert_eq!(report["moves"], report["moved_bases"]);
    let none = report_of(&format!("{DAMAGED} --max-moves 0"), 0);
    assert_eq!((&none["moves"], &none["waves"]), (&json!(0), &json!(0)));
}

/// Two bases have to exchange replicas, since all services have their maximum load.
#[test]
fn a_limit_that_allows_no_change_names_one_that_does() {
    let hosts = ["a:1=h0.v0", "b:1=h0.v1", "c:1=h1.v0", "d:1=h1.v1"].join(" ");
    let row = |base| match base {
        0 => ["a:1", "b:1"],
        1 => ["c:1", "d:1"],
        _ if base % 2 == 0 => ["a:1", "c:1"],
        _ => ["b:1", "d:1"],
    };
    let rows = digits(1).bases().map(|base| (base, row(base.index())));
    let mapping = PrefixMapping::from_rows(digits(1), rows).unwrap();
    let (folder, path) = folder_with("m.json", &short_json(&mapping));
    let list = json!(topology(&hosts).services()).to_string();
    fs::write(path.with_file_name("s.json"), list).unwrap();
    let run = |limit: &str| {
        let rules = "--digits 1 --replicas 2 --min-dist 2 --max-load 8 --format json";
        let files = "--services s.json --mapping m.json";
        let mut command = meta0(&format!("rebalance {files} {rules} {limit}"));
        serde_json::from_str::<Value>(&answer(command.current_dir(&folder), 0)).unwrap()
    };
    let is_limit = |note: &&Value| note["about"] == "limit";
    let stuck = run("--max-moves 1");
    assert_eq!(stuck["moves"], 0);
    let note = stuck["notes"].as_array().unwrap().iter().find(is_limit).unwrap();
    let hint = note["hint"].as_str().unwrap().split(" allows").next().unwrap();
    assert_eq!(hint, "--max-moves 2");
    assert_eq!(run(hint)["moves"], 2);
}

/// `OpenIO` rejects every change while a base is missing.
#[test]
fn bases_that_stay_missing_are_noted() {
    let rows = circle(1, "a b c d", 2);
    let mapping = PrefixMapping::from_rows(digits(1), rows.iter().skip(1)).unwrap();
    let (folder, path) = folder_with("m.json", &short_json(&mapping));
    fs::write(path.with_file_name("s.json"), list("a b c d")).unwrap();
    let files = "--services s.json --mapping m.json --digits 1 --replicas 2 --missing place";
    for (plan, is_left) in [
        ("decommission a:1", true),
        ("rebalance --drain a:1 --hold-base 0", true),
        ("rebalance --drain a:1", false),
    ] {
        let report = answer(meta0(&format!("{plan} {files}")).current_dir(&folder), 0);
        let note = "1 base will still be missing";
        assert_eq!(report.contains(note), is_left, "{report}");
    }
}

/// The base has 2 of 4 replicas up. Without a master, no service can leave it, so it isn't valid with
/// fewer replicas either.
#[test]
fn a_base_that_openio_can_not_change_stays_and_is_named() {
    let mapping = mapping(1, "2: a:1 b:1 c:1 d:1 | 5: a:1 b:1 e:1 f:1");
    let (folder, path) = folder_with("m.json", &short_json(&mapping));
    fs::write(path.with_file_name("s.json"), list("a b c!down d!down e f")).unwrap();
    let run = |mapping: &str, replicas: u8| -> Value {
        let files = format!("--services s.json --mapping {mapping} -o after-{mapping}");
        let hold = "--missing place --hold-base 5";
        let rules = format!("--digits 1 --replicas {replicas} {hold} --format json");
        let mut command = meta0(&format!("rebalance {files} {rules}"));
        serde_json::from_str(&answer(command.current_dir(&folder), 0)).unwrap()
    };
    let stopped = |report: &Value| report["after"]["breaches"]["without_quorum"].as_u64();
    let fewer = run("m.json", 2);
    assert_eq!((&fewer["finding"], stopped(&fewer)), (&json!("partly"), Some(1)));
    assert_eq!(fewer["held_bases"], json!(["2000", "5000"]));
    let notes = fewer["notes"].as_array().unwrap();
    let note = notes.iter().find(|note| note["about"] == "without_quorum").unwrap();
    assert!(note["hint"].as_str().unwrap().contains("--replicas 4"), "{note}");
    assert_eq!(stopped(&run("m.json", 4)), Some(0));
    let later = run("after-m.json", 2);
    assert_eq!((&later["held_bases"], stopped(&later)), (&json!(["5000"]), Some(0)));
}

/// A dead base can only start empty on all its services at once.
#[test]
fn a_dead_base_is_not_partly_recreated() {
    let (folder, path) = folder_with("m.json", &short_json(&circle(1, "a b c d x y", 2)));
    fs::write(path.with_file_name("s.json"), list("a b c d x!down y!down")).unwrap();
    let files = "--services s.json --digits 1 --replicas 2 --dead recreate --format json";
    let run = |mapping: &str, limit: u8| -> Value {
        let limit = format!("--max-moves-per-base {limit} -o after-{mapping}");
        let mut command = meta0(&format!("rebalance {files} --mapping {mapping} {limit}"));
        serde_json::from_str(&answer(command.current_dir(&folder), 0)).unwrap()
    };
    let first = run("m.json", 1);
    let dead = |report: &Value| report["after"]["breaches"]["dead"].as_u64();
    assert!(dead(&first) > Some(0) && first["moves"].as_u64() > Some(0), "{first}");
    let second = run("after-m.json", 1);
    assert_eq!((dead(&second), &second["moves"]), (dead(&first), &json!(0)));
    let hint = second["notes"][0]["hint"].as_str().unwrap();
    assert!(hint.starts_with("--max-moves-per-base 2 allows the first ones, "), "{hint}");
    assert_eq!(dead(&run("after-m.json", 2)), Some(0));
}

#[test]
fn held_services_keep_what_they_have() {
    let arguments = format!("{DAMAGED} --hold par1.r02.h02 --hold 10.0.3.1:6111");
    let report = report_of(&arguments, 0);
    let held = ["10.0.2.2:6111", "10.0.2.2:6112", "10.0.3.1:6111"];
    let (before, after) = (services(&report["before"]), services(&report["after"]));
    for addr in held {
        assert_eq!(before[addr]["load"], after[addr]["load"], "{addr}");
    }
    let text = answer(meta0(&arguments).arg("--all"), 0);
    assert!(text.contains(" 3 held services (10.0.2.2:6111, "), "{text}");
    let both = format!("{DAMAGED} --hold par1.r01 --drain 10.0.1.1:6111");
    let text = complaint(&mut meta0(&both), 2);
    assert!(text.contains("10.0.1.1:6111 can't be both held and drained"), "{text}");
}

#[test]
fn held_bases_keep_their_services() {
    let held = |options: &str| {
        let folder = tempfile::tempdir().unwrap();
        let arguments = format!("{DAMAGED} {options} --all --plan p.json");
        let text = answer(meta0(&arguments).current_dir(&folder), 0);
        let plan = fs::read_to_string(folder.path().join("p.json")).unwrap();
        (text, plan)
    };
    let (_, free) = held("");
    let is_in = |plan: &str, base: &str| plan.contains(&format!("\"base\":\"{base}\""));
    assert!(is_in(&free, "0000") && is_in(&free, "0300"), "both are to change");
    let (text, plan) = held("--hold-base 00,03");
    assert!(!is_in(&plan, "0000") && !is_in(&plan, "0300"), "{plan}");
    assert!(text.starts_with("PARTLY: "), "{text}");
    assert!(text.contains("note: 2 held bases can't change"), "{text}");
    assert!(text.contains("\nheld      2 bases: 0000, 0300\n"), "{text}");
    assert_eq!(held("--hold-base 0300 --hold-base 00").0, text, "in any order, by any name");
    let report = report_of(&format!("{DAMAGED} --hold-base 00,03"), 0);
    assert_eq!(report["held_bases"], json!(["0000", "0300"]));
    assert_eq!(report_of(DAMAGED, 0).get("held_bases"), None);
    report_of(&format!("{DAMAGED} --hold-base 00,03 --strict"), 1);
    let text = complaint(&mut meta0(&format!("{DAMAGED} --hold-base 123")), 2);
    assert!(text.starts_with("error: --hold-base: \"123\" is not a base of 2 digits"), "{text}");
}

#[test]
fn a_tolerance_saves_moves() {
    let moves = |options: &str| {
        let report = report_of(&format!("rebalance {} --drain par1.r01 {options}", slices()), 0);
        assert_eq!(report["after"]["outside_band"], 0);
        report["moves"].as_u64().unwrap()
    };
    assert!(moves("--tolerance 10%") <= moves(""));
    let uneven = "rebalance --services @services-18-uneven.openio.json --digits 2 --level site \
        --mapping @mapping-18-uneven-slices.digits2.json";
    let moves =
        |options: &str| report_of(&format!("{uneven} {NO_CAPS} {options}"), 0)["moves"].as_u64();
    assert!(moves("--tolerance 1/2") < moves(""));
}

#[test]
fn no_service_receives_more_in_a_wave_than_it_may() {
    let folder = tempfile::tempdir().unwrap();
    let arguments = format!("{DAMAGED} --max-per-service 3 --plan p.json");
    meta0(&arguments).current_dir(&folder).assert().success();
    let plan = fs::read_to_string(folder.path().join("p.json")).unwrap();
    let plan: Value = serde_json::from_str(&plan).unwrap();
    let mut loads = BTreeMap::<_, usize>::new();
    for (wave, changes) in plan["waves"].as_array().unwrap().iter().enumerate() {
        for change in changes.as_array().unwrap().iter().filter(|change| change["to"].is_string()) {
            *loads.entry((wave, change["to"].to_string())).or_default() += 1;
        }
    }
    assert_eq!(loads.values().max(), Some(&3), "{loads:?}");
}

#[test]
fn bases_come_one_by_one_or_by_commas() {
    let decommission = format!("decommission par1.r01 {}", slices());
    let [first, second] = depth::pick(["00", "01"], ["0000", "0001"]);
    let both = format!("{first},{second}");
    let moves = |bases: &[&str]| {
        let mut command = meta0(&format!("{decommission} --format json"));
        for base in bases {
            command.args(["--base", base]);
        }
        let report: Value = serde_json::from_str(&answer(&mut command, 0)).unwrap();
        (report["moves"].as_u64().unwrap(), report["moved_bases"].as_u64().unwrap())
    };
    assert_eq!(moves(&[&both]), moves(&[second, first]));
    assert_eq!(moves(&[&both]).1, 2);
    assert_eq!(moves(&[""]), (0, 0), "an empty list is none");
    assert_eq!(moves(&["", first]), moves(&[first]));
    let text = complaint(&mut meta0(&format!("{decommission} --base {first},xyz")), 2);
    let rest = depth::pick(
        "2 digits: expected 2 digits in hex, or 4 that end with zeros",
        "4 digits: expected 4 hex digits",
    );
    let error = format!("error: --base: \"xyz\" is not a base of {rest}\n");
    assert!(text.starts_with(&error), "{text}");
}

#[test]
fn a_second_decommission_does_not_refill_the_first() {
    let folder = tempfile::tempdir().unwrap();
    let first = format!("decommission par1.r01 {} -o new.json", slices());
    answer(meta0(&first).current_dir(&folder), 0);
    for drained in ["--drained", "--drain"] {
        let second = format!("decommission par1.r02 {drained} par1.r01 {}", cluster());
        let mut command = meta0(&format!("{second} --mapping new.json --format json"));
        let report = answer(command.current_dir(&folder), 0);
        let report: Value = serde_json::from_str(&report).unwrap();
        for service in services(&report["after"]).values() {
            let location = service["location"].as_str().unwrap();
            if location.starts_with("par1.r01.") || location.starts_with("par1.r02.") {
                assert_eq!(service["load"], 0, "{service}");
            }
        }
    }
}

#[test]
fn strategies_choose_the_takers() {
    for strategy in ["optimal", "fewest-bases", "most-availability"] {
        let arguments = format!("decommission par1.r01 {} --strategy {strategy}", slices());
        let report = report_of(&arguments, 0);
        assert_eq!(report["moves"], depth::pick(256, 24_576));
        assert_eq!(report["lower_bound"].is_null(), strategy != "optimal");
    }
}

#[test]
fn a_decommission_leaves_what_else_is_wrong() {
    let (base, counts) =
        depth::pick(("00", "256 bases before, 255"), ("0000", "65,536 bases before, 65,535"));
    let arguments = format!("decommission par1.r01 --base {base} {} --min-dist 2 --all", slices());
    let report = answer(&mut meta0(&arguments), 0);
    assert!(report.starts_with("PLANNED: after 3 moves of 1 base in 3 waves, "), "{report}");
    // A rebalance would not take this base off the rack.
    assert!(!report.contains("`meta0 rebalance"), "{report}");
    assert!(report.contains(&format!("\ntoo_close: {counts} after\n")), "{report}");
    answer(&mut meta0(&format!("{arguments} --strict")), 1);
}

#[test]
fn no_rebalance_is_recommended_for_dead_bases() {
    let services = "a b c d!down";
    let (folder, path) = folder_with("m.json", &short_json(&circle(1, "a b c d", 1)));
    fs::write(path.with_file_name("s.json"), list(services)).unwrap();
    let files = "--services s.json --mapping m.json --digits 1 --replicas 1";
    let mut command = meta0(&format!("decommission a:1 {files} --dead leave"));
    let report = answer(command.current_dir(&folder), 0);
    assert!(report.starts_with("PLANNED: after 4 moves "), "{report}");
    assert!(!report.contains("`meta0 rebalance`"), "{report}");
}
