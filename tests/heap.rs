//! The heap that each operation takes beyond its input and its output stays
//! within the limit that its documentation gives. That of a reader follows the size of the job.

#[path = "../benches/case/mod.rs"]
mod case;
#[expect(dead_code, reason = "there are no random cases here")]
#[path = "../src/util/depth.rs"]
mod depth;
#[path = "../benches/fixture/mod.rs"]
mod fixture;

use std::thread;
use std::time::Duration;

use case::Case;
use itertools::Itertools;
use meta0::files::RulesFile;
use meta0::meta2::{Event, Maintenance, Operation};
use meta0::questions::ScenarioFile;
use meta0::run::{Call, RunOptions};
use meta0::{Digits, MissingLocation, Plan, Topology, read_services};
use serde_json::{Value, json};

/// Bytes: for each 16 replicas of the table, each service (those that join or
/// are gone included), each change of the plan, and a constant.
#[derive(Clone, Copy)]
struct Limit {
    replicas_16: usize,
    service: usize,
    change: usize,
    constant: usize,
}

/// The number of cases that run at the same time.
const THREADS: usize = 2;

const NOTHING: Limit = Limit { replicas_16: 0, service: 0, change: 0, constant: 4 << 10 };

/// The limit of the operations whose names begin so; the first that fits.
const LIMITS: [(&str, Limit); 29] = [
    ("bootstrap", Limit { replicas_16: 1, service: 100, ..NOTHING }),
    ("check", Limit { service: 200, ..NOTHING }),
    ("compare", Limit { replicas_16: 16 * 40, service: 1600, ..NOTHING }),
    ("outlive", Limit { replicas_16: 16 * 24, service: 1600, ..NOTHING }),
    // Their clusters grow tenfold, and are counted once.
    ("rebalance-limited", Limit { replicas_16: 16 * 120, service: 8000, ..NOTHING }),
    (
        "rebalance-join-tenfold",
        Limit { replicas_16: 16 * 11, service: 8000, change: 80, ..NOTHING },
    ),
    ("rebalance-curve", Limit { replicas_16: 16 * 32, service: 1600, ..NOTHING }),
    ("rebalance", Limit { replicas_16: 16 * 11, service: 800, change: 80, ..NOTHING }),
    ("decommission", Limit { replicas_16: 16 * 6, service: 1000, change: 80, ..NOTHING }),
    ("explain-base", Limit { service: 400, ..NOTHING }),
    ("explain", Limit { replicas_16: 16 * 2, service: 400, ..NOTHING }),
    ("lose-any", Limit { replicas_16: 16 * 56, service: 200, ..NOTHING }),
    ("lose-restart", Limit { replicas_16: 16 * 16, service: 1000, ..NOTHING }),
    ("lose", Limit { replicas_16: 16 * 16, service: 1600, ..NOTHING }),
    ("scenario", Limit { replicas_16: 16 * 16, service: 1600, ..NOTHING }),
    ("apply-inverse", Limit { service: 64, change: 8, ..NOTHING }),
    ("apply-diff", Limit { service: 100, change: 40, ..NOTHING }),
    ("apply-partial", Limit { replicas_16: 16 * 4, service: 100, ..NOTHING }),
    ("apply-progress", Limit { replicas_16: 16 * 24, service: 200, ..NOTHING }),
    ("plan-read", Limit { replicas_16: 16 * 18, service: 400, constant: 16 << 10, ..NOTHING }),
    ("plan-write-streamed", Limit { service: 200, constant: 132 << 10, ..NOTHING }),
    // The text grows while it is written, so a part of it exists twice.
    ("plan-write", Limit { replicas_16: 16 * 12, service: 200, ..NOTHING }),
    ("plan-verify", Limit { replicas_16: 16 * 18, service: 800, constant: 512 << 10, ..NOTHING }),
    ("apply-capped-waves", Limit { service: 600, change: 128, ..NOTHING }),
    ("apply", Limit { service: 64, ..NOTHING }),
    ("from-rows", Limit { replicas_16: 16 * 4, service: 100, constant: 580 << 10, ..NOTHING }),
    ("read-json", Limit { replicas_16: 16 * 4, service: 100, constant: 516 << 10, ..NOTHING }),
    ("write-json-streamed", Limit { service: 132, constant: 132 << 10, ..NOTHING }),
    ("write-json", Limit { service: 132, ..NOTHING }),
];

#[test]
#[ignore = "plans 65,536 bases for each limit; `.ci/run` runs it"]
fn every_operation_stays_within_its_limit() {
    let with_limit = |case: Case| {
        let place = LIMITS.iter().position(|(name, _)| case.name.starts_with(name));
        (case, place.expect("every operation has a limit"))
    };
    let cases = case::all().into_iter().map(with_limit);
    // A quick run has one case for each limit.
    let cases =
        cases.unique_by(|&(case, limit)| depth::pick(LIMITS[limit].0, case.name)).collect_vec();
    let judge_some = |first| {
        for &(case, limit) in cases.iter().skip(first).step_by(THREADS) {
            judge(case, LIMITS[limit].1);
        }
    };
    // Each thread counts its own allocations.
    thread::scope(|scope| {
        for first in 0..THREADS {
            scope.spawn(move || judge_some(first));
        }
    });
}

/// Runs an operation at all its sizes and holds its peak against its limit. A quick run has only the
/// first size.
#[track_caller]
fn judge(case: Case, limit: Limit) {
    for (name, size) in case.inputs().take(depth::pick(1, usize::MAX)) {
        let run = (case.make)(size);
        let mut output = None;
        let heap = allocation_counter::measure(|| output = Some(run()));
        let changes = output.as_ref().and_then(|output| output.downcast_ref::<Plan>());
        let changes = changes.map_or(0, |plan| plan.changes().len());
        let replicas = Digits::MAX.count() * usize::from(size.replicas);
        let services = size.services * 5 / 4;
        let allowed = limit.replicas_16 * replicas / 16
            + limit.service * services
            + limit.change * changes
            + limit.constant;
        let left = usize::try_from(heap.bytes_current).unwrap_or(0);
        let beyond = usize::try_from(heap.bytes_max).map_or(usize::MAX, |peak| peak - left);
        assert!(beyond <= allowed, "{name}: {beyond} bytes beyond its output, {allowed} allowed");
    }
}

/// The answer of a namespace whose service `a` has this number of intact containers.
fn answer_about_containers(call: &Call, containers: usize) -> String {
    let (path, id) = (call.path(), |number: usize| format!("{number:064}"));
    if call.rdir().is_some() {
        let body: Value = serde_json::from_str(&call.body().unwrap()).unwrap();
        let first = body["marker"].as_str().map_or(0, |it| it.parse::<usize>().unwrap() + 1);
        let record = |number| json!({"container_url": id(number), "container_id": id(number)});
        let records: Value = (first..containers).take(1000).map(record).collect();
        return json!({"records": records}).to_string();
    }
    let cid = path.split_once("cid=").map_or(id(0), |(_, rest)| rest[..64].to_owned());
    let links =
        r#"[{"seq": 1, "type": "meta2", "host": "a"}, {"seq": 1, "type": "rdir", "host": "r"}]"#;
    match path.split('?').next().unwrap().rsplit('/').next().unwrap() {
        "config" => r#"{"ns.meta1_digits": "1"}"#.to_owned(),
        "list" => r#"[{"addr": "a"}]"#.to_owned(),
        "info" => r#"{"replication": "QUORUM", "version": "7.0.1"}"#.to_owned(),
        "show" => format!(r#"{{"cid": "{cid}", "srv": {links}}}"#),
        "get_properties" => {
            let system = json!({"sys.m2.init": "1", "version:main.admin": "1:0"});
            json!({"properties": {}, "system": system}).to_string()
        }
        _ => r#"{"a": {"status": {"status": 200}}}"#.to_owned(),
    }
}

#[test]
fn the_heap_of_a_run_on_containers_does_not_grow_with_their_number() {
    let [few, many] = depth::pick([2_000, 4_000], [3_000, 30_000]).map(|containers| {
        let heap = allocation_counter::measure(|| {
            let operation = Operation::Rebuild { service: Some("a".to_owned()) };
            let mut run = Maintenance::new(operation, &RunOptions::new("NS"), 0);
            loop {
                match run.next(Duration::ZERO) {
                    Event::Send(call) => {
                        let body = answer_about_containers(&call, containers);
                        run.answer(&call, call.request().answer(200, body.as_bytes()));
                    }
                    Event::Done(report) => return assert_eq!(report.unwrap().done, containers),
                    Event::Wait(_) => panic!("an answer was not understood"),
                    _ => {}
                }
            }
        });
        heap.bytes_max
    });
    assert!(many < few + few / 10 && many < 4 << 20, "{few} and {many} bytes");
}

/// Three services. The first has further `fields`, each followed by a comma.
fn list_with(fields: &str) -> String {
    let rest = |host| format!(r#""address": "h{host}:1", "location": "h{host}.d", "size": 2}}"#);
    format!("[{{{fields}{}, {{{}, {{{}]", rest(1), rest(2), rest(3))
}

/// Reads a file, and returns whether it is accepted.
type Reader = fn(&str) -> bool;

#[test]
fn a_large_value_that_is_ignored_or_refused_takes_no_more_heap_than_its_file() {
    let list: Reader = |text| read_services(text, MissingLocation::Refuse).is_ok();
    let topology: Reader = |text| serde_json::from_str::<Topology>(text).is_ok();
    let weights: Reader = |text| {
        let rules = r#"{"digits": 0, "weight_from": "size"}"#;
        serde_json::from_str::<RulesFile>(rules).unwrap().apply(text, "{}").is_ok()
    };
    let rules: Reader = |text| serde_json::from_str::<RulesFile>(text).is_ok();
    let plan: Reader = |text| Plan::from_json(text).is_ok();
    let scenario: Reader = |text| serde_json::from_str::<ScenarioFile>(text).is_ok();
    let round = |keys: &str| format!(r#"{{"services": "s", "rounds": [{{{keys}}}]}}"#);
    let cases = [
        (list, list_with(r#""notes": LARGE,"#), true),
        (list, list_with(r#""tags": {"notes": LARGE},"#), true),
        (list, list_with(r#""score": LARGE,"#), false),
        (list, "[0, LARGE]".to_owned(), false),
        (topology, list_with(r#""notes": LARGE,"#), false),
        (weights, list_with(r#""notes": LARGE,"#), true),
        (rules, r#"{"replicas": [LARGE]}"#.to_owned(), false),
        (rules, r#"{"drained": [LARGE]}"#.to_owned(), false),
        (rules, r#"{"weight": {"h1": LARGE}}"#.to_owned(), false),
        (plan, r#"{"format": "meta0-plan/1", "drained": [0, LARGE]}"#.to_owned(), false),
        (scenario, round(r#""rebalance": {"notes": LARGE, "max_moves": 1}"#), true),
        (scenario, round(r#""expect": {"clean": LARGE}"#), false),
    ];
    let objects = format!("[{}0]", r#"{"":0},"#.repeat(30_000));
    let keys = format!("{{{}}}", (0..20_000).map(|key| format!(r#""k{key}":0"#)).join(","));
    for (large, (read, form, is_valid)) in itertools::iproduct!([&objects, &keys], &cases) {
        let usual = allocation_counter::measure(|| _ = read(&form.replace("LARGE", "0")));
        let text = form.replace("LARGE", large);
        let heap = allocation_counter::measure(|| assert_eq!(read(&text), *is_valid, "{form}"));
        assert!(
            heap.bytes_max <= usual.bytes_max + text.len() as u64,
            "{form}: {} bytes",
            heap.bytes_max
        );
    }
}

#[test]
fn patterns_beyond_a_limit_are_not_expanded() {
    let patterns = |count| (0..8).map(|rack| format!("r{rack}.h{{1..{count}}}")).collect_vec();
    let cases = [
        (json!({}), json!({"add": patterns(500_000)}), false),
        (json!({}), json!({"add": patterns(60_000)}), false),
        (json!({}), json!({"lose": patterns(500_000)}), false),
        (json!({"drained": patterns(60_000)}), json!({}), false),
    ];
    for (mut rules, round, is_valid) in cases {
        rules["digits"] = 0.into();
        let file = json!({"services": "s", "rules": rules, "rounds": [round]}).to_string();
        let scenario: ScenarioFile = serde_json::from_str(&file).unwrap();
        let heap = allocation_counter::measure(|| {
            assert_eq!(scenario.play(|_| Ok(list_with(""))).is_ok(), is_valid, "{file}");
        });
        assert!(heap.bytes_max < 1 << 20, "{file}: {} bytes", heap.bytes_max);
    }
}
