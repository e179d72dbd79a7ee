//! `meta0 rebalance`: the plan, its files, its report.

use std::fs;
use std::path::Path;

use meta0::{BootstrapOptions, PrefixMapping, Rules};
use serde_json::{Value, json};

use crate::notation::{digits, short_json, topology};
use crate::program::{answer, complaint, folder_with, meta0, names_in, services};

const DAMAGED: &str = "--digits 2 --min-dist 2 --services @services-12-one-down.conscience.json";
const MAPPING: &str = "--missing place --unknown evacuate \
    --mapping @mapping-12-dead-and-unknown.digits2.json";

fn report_of(arguments: &str) -> Value {
    let mut command = meta0(&format!("rebalance {arguments} --format json"));
    serde_json::from_str(&answer(&mut command, 0)).unwrap()
}

fn mapping_in(path: &Path) -> PrefixMapping {
    let text = fs::read_to_string(path).unwrap();
    PrefixMapping::from_json(&text, "2".parse().unwrap()).unwrap()
}

#[test]
fn a_damaged_mapping_is_made_whole() {
    let folder = tempfile::tempdir().unwrap();
    let mut command =
        meta0(&format!("rebalance {DAMAGED} {MAPPING} -o new.json --plan plan.json --all"));
    let report = answer(command.current_dir(&folder), 0);
    assert!(
        report.starts_with("OK, BUT 4 bases that the mapping lacks will start empty"),
        "{report}"
    );
    for line in [
        "394 moves of 256 bases in 8 waves; proven: no plan has fewer moves",
        "mapping written to new.json",
        "plan written to plan.json",
        "missing: 4 bases before, 0 after",
        "  before  no further failure: 2 bases have no quorum",
    ] {
        assert!(report.lines().any(|other| other == line), "{line}: {report}");
    }
    let check = format!("check {DAMAGED} --mapping new.json");
    answer(meta0(&check).current_dir(&folder), 0);

    let again = format!("rebalance {DAMAGED} --mapping new.json -o newer.json --plan p.json");
    let report = answer(meta0(&again).current_dir(&folder), 0);
    assert!(report.starts_with("OK: no change is needed: "), "{report}");
    assert!(
        report.contains("\nmapping written to newer.json\nplan written to p.json\n"),
        "{report}"
    );
    let read = |name: &str| fs::read_to_string(folder.path().join(name)).unwrap();
    assert_eq!(read("newer.json"), read("new.json"));
    assert_eq!(serde_json::from_str::<Value>(&read("p.json")).unwrap()["moves"], 0);
    let part = format!("rebalance {DAMAGED} --mapping new.json -o part.json --partial");
    answer(meta0(&part).current_dir(&folder), 0);
    assert_eq!(read("part.json"), "{}", "an older file is not taken for the answer");
}

/// A drain raises the load of the services that stay. More replicas raise all loads, as wanted.
#[test]
fn only_a_rise_beyond_that_of_all_loads_is_noted() {
    let cluster =
        topology("a=s1.r.h1.v b=s1.r.h2.v c=s2.r.h3.v d=s2.r.h4.v e=s3.r.h5.v f=s3.r.h6.v");
    let apart = BootstrapOptions::new(Rules::new(3).unwrap().min_dist("4".parse().unwrap()));
    let mapping = PrefixMapping::bootstrap(&cluster, digits(1), &apart).unwrap();
    let (folder, path) = folder_with("m.json", &short_json(&mapping));
    fs::write(path.with_file_name("s.json"), json!(cluster.services()).to_string()).unwrap();
    let rebalance = |options: &str| {
        let files = "--services s.json --mapping m.json --digits 1 --min-dist 2";
        answer(meta0(&format!("rebalance {files} {options}")).current_dir(&folder), 0)
    };
    let rises = |report: &str| report.contains(" grows from ");
    let report = rebalance("--drain a --drain b --drain c");
    assert!(rises(&report) && report.contains("(and 2 others too)"), "{report}");
    let report = rebalance("--replicas 5 --max-moves-per-base 1");
    assert!(!rises(&report), "{report}");
    // With 4 replicas on 3 sites, no cap helps.
    assert!(!report.contains("hint: --at-most"), "{report}");
}

#[test]
fn the_json_has_the_counts_of_the_plan() {
    let report = report_of(&format!("{DAMAGED} {MAPPING}"));
    let keys = ["moves", "moved_bases", "multi_move_bases", "lower_bound", "minimal", "waves"];
    assert!(keys.iter().all(|key| !report[key].is_null()), "{report}");
    assert_eq!(report["moves"], report["lower_bound"]);
    assert_eq!((&report["minimal"], &report["command"]), (&json!(true), &json!("rebalance")));
    assert_eq!(report["before"]["breaches"]["unknown"], 128);
    assert_eq!(report["after"]["breaches"]["unknown"], 0);
    assert_eq!(report["after"]["outside_band"], 0);
    let gone = "10.0.9.1:6111";
    assert_eq!(
        *services(&report["before"])[gone],
        json!({
            "addr": gone, "location": null, "score": 0, "up": false, "load": 64, "floor": 0,
            "ceil": 0,
        })
    );
    assert!(!services(&report["after"]).contains_key(gone), "{report}");
}

#[test]
fn the_plan_and_the_partial_mapping_lead_to_the_whole_one() {
    let folder = tempfile::tempdir().unwrap();
    let services = "--services @services-18-uneven.openio.json --digits 2 --min-dist 4";
    let old = "--mapping @mapping-18-uneven-slices.digits2.json";
    let run = |options: &str| {
        let mut command = meta0(&format!("rebalance {services} {old} {options}"));
        answer(command.current_dir(&folder), 0);
    };
    run("-o whole.json --plan plan.json --max-per-service 3");
    run("-o part.json --partial");
    let whole = mapping_in(&folder.path().join("whole.json"));
    let part = mapping_in(&folder.path().join("part.json"));
    let mut merged = mapping_in(&crate::program::fixture("mapping-18-uneven-slices.digits2.json"));
    let mut stepped = merged.clone();
    for base in part.digits().bases().filter(|base| part.services_of(*base).len() > 0) {
        merged.assign_services(base, part.services_of(base)).unwrap();
    }
    assert_eq!(merged, whole);

    let plan = fs::read_to_string(folder.path().join("plan.json")).unwrap();
    let plan: Value = serde_json::from_str(&plan).unwrap();
    assert_eq!(plan["digest"], format!("{:016x}", stepped.digest()));
    assert_eq!(plan["digest_after"], format!("{:016x}", whole.digest()));
    for change in plan["waves"].as_array().unwrap().iter().flat_map(|wave| wave.as_array().unwrap())
    {
        let [base, from, to] = ["base", "from", "to"].map(|key| change[key].as_str().unwrap());
        let base = meta0::Base::parse(base, stepped.digits()).unwrap();
        let row: Vec<_> = stepped.services_of(base).map(str::to_owned).collect();
        let row = row.iter().map(|name| if name == from { to } else { name });
        stepped.assign_services(base, row).unwrap();
    }
    assert_eq!(stepped, whole);
}

#[test]
fn a_location_drains_all_that_is_there() {
    let cluster = "--services @services-96-with-ids.openio.json";
    let folder = tempfile::tempdir().unwrap();
    let run = |command: &str| {
        answer(meta0(&format!("{command} {cluster} --digits 2")).current_dir(&folder), 0)
    };
    run("bootstrap -o m.json");
    let json =
        run("rebalance --mapping m.json --drain par1.r01 --drain oio-meta1-096 --format json");
    let report: Value = serde_json::from_str(&json).unwrap();
    let (before, after) = (services(&report["before"]), services(&report["after"]));
    let emptied = after.values().filter(|service| service["ceil"] == 0);
    let emptied: Vec<_> = emptied.map(|service| service["location"].as_str().unwrap()).collect();
    assert_eq!(emptied.len(), 13);
    assert!(emptied[..12].iter().all(|location| location.starts_with("par1.r01.")), "{emptied:?}");
    assert_eq!(emptied[12], "rbx2.r04.h06.d2");
    assert!(after.values().all(|service| service["ceil"] != 0 || service["load"] == 0));
    assert!(before.values().all(|service| service["score"] != 0), "the cluster is as it is");
}

#[test]
fn a_service_that_nobody_knows_is_refused() {
    let mut command = meta0(&format!("rebalance {DAMAGED} {MAPPING} --drain 10.9.9.9:1"));
    let refused = complaint(&mut command, 2);
    let wanted = "error: --drain: no service or location is named \"10.9.9.9:1\"\n";
    assert!(refused.starts_with(wanted), "{refused}");
}

#[test]
fn rules_that_cant_be_met_write_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let arguments = format!("rebalance {DAMAGED} {MAPPING} --min-dist 4 -o new.json --plan p.json");
    let text = complaint(meta0(&arguments).current_dir(&folder), 1);
    assert!(text.starts_with("error: the rules can't be satisfied"), "{text}");
    assert_eq!(names_in(folder.path()), [""; 0]);
}
