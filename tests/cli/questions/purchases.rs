//! A report says where to buy, and its figures are true.

use std::fs;

use super::assumptions::Cluster;
use crate::program::{answer, folder_with, meta0};

const SIZES: &str = "address,site,host,size
a:1,big,a,3.84 TB
b:1,big,b,3.84 TB
c:1,mid,c,3.84 TB
d:1,small,d,960 GB
";

const BY_SIZE: &str = "--level cluster --min-dist 2 --at-most site=1 --weight-from size";

#[test]
fn the_site_that_fills_up_first_is_named_with_the_rule_and_in_the_picture() {
    let cluster = Cluster::new(SIZES, BY_SIZE);
    cluster.assert_says("check", 0, " site small fills up first, 4 times as fast as others");
    cluster.assert_says(
        "check",
        0,
        "at_most site=1 gives 33% of the replicas to 8% of the space\n",
    );
    let picture = cluster.text("check --svg -", 0);
    assert_eq!(picture.matches(r#"<g class="fullest"><title>"#).count(), 1, "{picture}");
    assert!(picture.contains(r#"<g class="fullest"><title>d:1 "#), "{picture}");

    // A purchase elsewhere gains nothing.
    let elsewhere = cluster.text("rebalance --add mid.all.e.d --weight e=960GB", 0);
    assert!(elsewhere.contains(" site small fills up first"), "{elsewhere}");
    assert!(elsewhere.contains("highest   16.7 bases per weight 1 in site small, "), "{elsewhere}");
}

#[test]
fn the_figures_before_a_plan_depend_only_on_the_old_mapping() {
    let cluster = Cluster::new(SIZES, BY_SIZE).with_options("--at-most site=2");
    for change in ["", "--down small", "--add small.all.e.d"] {
        cluster.assert_says(&format!("rebalance {change}"), 0, "; before: 16.7, 8 times\n");
    }
}

#[test]
fn a_weight_can_have_the_units_of_its_column() {
    let cluster = Cluster::new(SIZES, BY_SIZE);
    let with =
        |weight: &str, status| cluster.text(&format!("rebalance --weight a={weight}"), status);
    assert_eq!(with("1920GB", 0), with("1.92", 0));
    assert!(with("1TiB", 2).contains("hint: write 1.099511627776, without a unit"));
    Cluster::with_three_sites().assert_says("check --weight a:1=960GB", 2, "have none");
}

#[test]
fn a_bootstrap_names_the_option_for_an_ignored_column_of_sizes() {
    let bootstrap = |list: &str, options: &str| {
        let command = format!("bootstrap --services - --digits 1 {options}");
        answer(meta0(&command).write_stdin(list), 0)
    };
    assert!(bootstrap(SIZES, "--at-most site=1").contains("hint: --weight-from size "));
    assert!(!bootstrap(SIZES, BY_SIZE).contains("--weight-from"));
    assert!(!bootstrap(&SIZES.replace("960 GB", "3.84 TB"), "").contains("--weight-from"));
}

#[test]
fn a_blank_weight_is_a_warning() {
    let check = |list: &str, options: &str| {
        let command = format!("bootstrap --services - --digits 1 --replicas 1 {options}");
        answer(meta0(&command).write_stdin(list), 0)
    };
    let warning = "warning: 1 service has a blank weight, which counts as 1: b:1";
    for blank in ["", "n/a"] {
        let list = format!("address,location,weight\na:1,a.d,4000\nb:1,b.d,{blank}\n");
        assert!(check(&list, "").contains(warning));
        assert!(!check(&list, "--weight b:1=4000").contains("blank"));
    }
    let json = r#"[{"address": "a:1", "location": "a.d", "weight": 4}, {"address": "b:1", "location": "b.d"KEY}]"#;
    assert!(check(&json.replace("KEY", r#", "weight": null"#), "").contains(warning));
    assert!(!check(&json.replace("KEY", ""), "").contains("blank"));
}

#[test]
fn a_loss_during_an_outage_is_compared_with_both_states() {
    let cluster = Cluster::new(SIZES, BY_SIZE);
    let cause = "1 service is down: all of small. With the others, a base can have at most 2";
    cluster.assert_says("rebalance --down small", 1, cause);
    let looser = cluster.with_options("--at-most site=2");
    looser.assert_says("rebalance --down small", 0, " (16 now, none before the outage)");
}

#[test]
fn a_replacement_says_if_the_rules_keep_replicas_off_the_new_service() {
    let cluster = Cluster::new(SIZES, BY_SIZE);
    for only in ["", "--only"] {
        let command = format!("replace a:1 mid.all.e.d --add mid.all.e.d {only}");
        cluster.assert_says(
            &command,
            0,
            "other services than the new ones get 8 of the 8 replicas",
        );
    }
}

#[test]
fn the_hint_for_an_id_that_hides_a_rack_can_be_followed() {
    let list = "id,address,rack,host\n1,a:1,1,a\n2,b:1,1,b\n3,c:1,2,c\n4,d:1,3,d\n";
    let (folder, path) = folder_with("s", list);
    let drain = |status| {
        let command = "bootstrap --services s --digits 1 --replicas 1 --drain 1";
        let output = meta0(command).current_dir(&folder).output().unwrap();
        assert_eq!(output.status.code(), Some(status));
        String::from_utf8(output.stderr).unwrap()
    };
    assert!(drain(2).contains("rename the key or column of the IDs"));
    fs::write(path, list.replacen("id", "row", 1)).unwrap();
    drain(0);
}
