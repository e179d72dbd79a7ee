//! Crowded bases, lost data, and loads by capacity in the reports of the program.

use std::fs;

use meta0::PrefixMapping;
use meta0::files::RulesFile;
use meta0::input::DecimalWeight;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::NO_CAPS;
use crate::notation::{digits, topology};
use crate::program::{answer, assert_refused, cluster_files, meta0, services};

const TWO_SITES: &str = "a=x.r.h1.v b=x.r.h2.v c=y.r.h3.v d=y.r.h4.v";

/// A mapping whose bases take turns among some rows.
fn in_turn(rows: &[&[&str]]) -> PrefixMapping {
    PrefixMapping::from_rows(digits(1), digits(1).bases().zip(rows.iter().copied().cycle()))
        .unwrap()
}

fn report(folder: &TempDir, command: &str, status: i32) -> Value {
    let text = answer(meta0(&format!("{command} --format json")).current_dir(folder), status);
    serde_json::from_str(&text).unwrap()
}

fn loads(report: &Value) -> Vec<u64> {
    services(&report["after"]).values().map(|service| service["load"].as_u64().unwrap()).collect()
}

#[test]
fn crowded_bases_are_counted_and_only_the_rule_makes_them_invalid() {
    let (folder, cluster) =
        cluster_files(TWO_SITES, &in_turn(&[&["a", "b"], &["c", "d"], &["a", "c"], &["b", "d"]]));
    let check = format!("check {cluster} {NO_CAPS} --replicas 2");
    let confined = json!({"site": 8, "rack": 8, "host": 0, "volume": 0});
    assert_eq!(
        report(&folder, &check, 0)["spread_before"],
        json!({"crowded": 8, "confined": confined})
    );
    assert_eq!(
        report(&folder, &format!("{check} --spread"), 1)["before"]["breaches"]["crowded"],
        8
    );

    fs::write(folder.path().join("r.json"), r#"{"replicas": 2, "spread": true}"#).unwrap();
    let rebalance = format!("rebalance {cluster} {NO_CAPS} --rules r.json");
    let plan = report(&folder, &format!("{rebalance} --plan p.json"), 0);
    assert_eq!((&plan["moves"], &plan["spread_after"]["crowded"]), (&json!(8), &json!(0)));
    answer(meta0("plan verify p.json --services s.json --mapping m.json").current_dir(&folder), 0);
    assert_eq!(report(&folder, &format!("{rebalance} --spread=false"), 0)["moves"], 0);
}

#[test]
fn a_plan_that_has_to_crowd_bases_counts_them_and_the_rule_costs_moves() {
    // `b` and `d` have the full share. So the replicas of `old` go to `a`, in the site of `b`.
    let rows: [&[&str]; 2] = [&["old", "b"], &["c", "d"]];
    let (folder, cluster) = cluster_files(&format!("{TWO_SITES} old=y.r.h5.v"), &in_turn(&rows));
    let rebalance = format!("rebalance {cluster} {NO_CAPS} --replicas 2 --drain old");
    let plan = report(&folder, &rebalance, 0);
    assert_eq!((&plan["finding"], &plan["moves"]), (&json!("ok_but"), &json!(8)));
    assert_eq!(plan["spread_after"]["crowded"], 16);
    report(&folder, &format!("{rebalance} --strict"), 1);
    let spread = report(&folder, &format!("{rebalance} --strict --spread"), 0);
    assert_eq!((&spread["finding"], &spread["moves"]), (&json!("ok"), &json!(16)));
}

#[test]
fn a_plan_after_which_one_loss_destroys_data_is_not_ok_and_can_be_prevented() {
    let rows: [&[&str]; 2] = [&["a", "b", "d"], &["a", "c", "e"]];
    let hosts = "a=x.r.h1.v b=x.r.h2.v c=x.r.h3.v d=y.r.h4.v e=y.r.h5.v";
    let (folder, cluster) = cluster_files(hosts, &in_turn(&rows));
    let rebalance = format!("rebalance {cluster} {NO_CAPS} --drain e --strict");
    let plan = report(&folder, &rebalance, 1);
    assert_eq!(plan["spread_after"]["confined"]["rack"], 4);
    let kept = report(&folder, &format!("{rebalance} --at-most site=auto"), 0);
    assert_eq!(kept["spread_after"]["confined"]["site"], 0);
}

#[test]
fn the_level_cluster_gives_loads_by_weight_and_a_note_leads_to_it() {
    let (folder, _) = cluster_files("a=x.r.h1.v*3 b=x.r.h2.v*3 c=y.r.h3.v*2", &in_turn(&[&["a"]]));
    let bootstrap = "bootstrap --services s.json --digits 1 --replicas 1 --level host";
    let notes = report(&folder, bootstrap, 0)["notes"].to_string();
    assert!(notes.contains("--level cluster"), "{notes}");
    let by_weight = report(&folder, &format!("{bootstrap} --level cluster"), 0);
    assert_eq!((loads(&by_weight), &by_weight["level"]), (vec![6, 6, 4], &json!("cluster")));
    assert!(!by_weight["notes"].to_string().contains("weight"));
}

#[test]
fn a_note_on_unequal_loads_names_an_option_only_if_it_helps() {
    let note = |services: &str| {
        let (folder, _) = cluster_files(services, &in_turn(&[&["a"]]));
        let report =
            report(&folder, "bootstrap --services s.json --digits 1 --replicas 2 --level host", 0);
        report["notes"].as_array()?.iter().find(|note| note["about"] == "load").cloned()
    };
    let by_level = note("a=h1.v1 b=h1.v2 c=h1.v3 d=h2.v1 e=h2.v2 f=h2.v3 g=h3.v1").unwrap();
    assert!(by_level["hint"].as_str().unwrap().contains("--level cluster"));
    let by_cap = note("a=h1.v1 b=h1.v2 c=h1.v3 d=h2.v1").unwrap();
    assert!(
        by_cap["hint"].is_null()
            && by_cap["text"].as_str().unwrap().starts_with("host h2 fills up first")
    );
    assert_eq!(note("a=h1.v1 b=h2.v1 c=h3.v1"), None);
}

#[test]
fn decimal_weights_count_the_same_from_a_list_an_option_and_a_file() {
    let (folder, _) = cluster_files("a=h1.v b=h2.v c=h3.v", &in_turn(&[&["a"]]));
    let service = |(name, size): (&str, Value)| json!({"addr": name, "score": 9, "tags": {"tag.loc": format!("{name}.v"), "tag.size": size}});
    let list = [("a", json!(1.81929)), ("b", json!("1.81929")), ("c", json!(3.63858))].map(service);
    fs::write(folder.path().join("sizes.json"), json!(list).to_string()).unwrap();
    let rules =
        answer(&mut meta0("rules --level cluster --weight a=0.5 --weight b=.50 --weight c=1.0"), 0);
    fs::write(folder.path().join("r.json"), &rules).unwrap();
    for options in [
        "--services sizes.json --weight-from tag.size --level cluster",
        "--services s.json --weight a=0.5 --weight b=0.5 --level cluster",
        "--services s.json --rules r.json",
    ] {
        let command = format!("bootstrap --digits 1 --replicas 1 {options}");
        assert_eq!(loads(&report(&folder, &command, 0)), [4, 4, 8], "{options}");
    }
    let file: RulesFile = serde_json::from_str(&rules).unwrap();
    let weighed = crate::notation::weighed(&file, &topology("a=h1.v b=h2.v c=h3.v")).unwrap();
    assert!(weighed.services().iter().map(|it| it.weight().get()).eq([1, 1, 2]));
    assert!(file.rules().unwrap().is_cluster_level());
    for weight in ["0.0", "-1", "1,5", "1e3", ".", "NaN"] {
        assert_refused(&mut meta0(&format!("rules --weight a={weight}")), 2, "its weight above 0");
    }
}

#[test]
fn weights_that_do_not_fit_are_rounded() {
    let scaled = |texts: &[&str]| -> Vec<u16> {
        let weights: Vec<DecimalWeight> = texts.iter().map(|text| text.parse().unwrap()).collect();
        DecimalWeight::scale(&weights).iter().map(|weight| weight.get()).collect()
    };
    assert_eq!(scaled(&["3.63869", "1.81931"]), [65_535, 32_767]);
    assert_eq!(scaled(&["4000787030016", "2000398934017"]), [1000, 500]);
    assert_eq!(scaled(&["18446744073709551615.5", "0.000000000000000001"]), [65_535, 1]);
}
