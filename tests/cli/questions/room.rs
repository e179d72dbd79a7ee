//! If the sizes are known, whatever changes the room for data says so, and says where to buy.

use std::fs;

use itertools::Itertools;
use serde_json::{Value, json};

use super::assumptions::Cluster;
use crate::program::{answer, meta0};

/// Hosts with one disk of 2 TB each, by their numbers in the domains `x`, `y` and so on of a column.
fn hosts(column: &str, counts: &[usize]) -> String {
    let domains = counts.iter().zip(["x", "y", "z", "w"]);
    let rows = domains.flat_map(|(&count, domain)| {
        (1..=count).map(move |host| format!("{domain}{host}:1,{domain},{domain}{host},2\n"))
    });
    format!("address,{column},host,tb\n{}", rows.format(""))
}

const ON_RACKS: &str = "--level cluster --min-dist 3 --weight-from tb";

/// The lines below the first hint that contains `words`.
#[track_caller]
fn below_hint(report: &str, words: &str) -> Vec<String> {
    let is_hint = |line: &&str| line.contains("hint: ") && line.contains(words);
    let mut lines = report.lines().skip_while(|line| !is_hint(line));
    assert!(lines.next().is_some(), "{report}");
    lines.map_while(|line| line.strip_prefix("    ")).map(str::to_owned).collect()
}

#[test]
fn the_repair_of_a_loss_has_the_room_of_its_rebalance() {
    let list = hosts("rack", &[1, 1, 1, 1]);
    let room = "room for 2 TB of data (before: 2.67 TB)\n";
    let sized = Cluster::new(&list, ON_RACKS);
    sized.assert_says("lose x", 0, room);
    sized.assert_says("rebalance --down x", 0, room);
    assert!(!Cluster::new(&list, "--min-dist 3").text("lose x", 0).contains("room"));
}

#[test]
fn the_hint_for_a_dead_host_has_the_room_after_the_repair() {
    let list = hosts("rack", &[2, 2, 2]);
    let report = Cluster::new(&list, ON_RACKS).text("check --down x1", 1);
    let room = "but this leaves room for 2 TB of data instead of 4 TB";
    assert_eq!(below_hint(&report, "plans the repair"), [room]);

    for rules in ["--min-dist 3", "--level cluster --min-dist 2"] {
        let without_sizes = Cluster::new(&list, rules).text("check --down x1", 1);
        assert!(!without_sizes.contains("this leaves"), "{without_sizes}");
    }
}

#[test]
fn a_hint_has_its_price_in_room_and_its_risk() {
    let list = hosts("site", &[4, 4, 2]);
    let fewer_replicas = |sizes: &str| {
        let rules = format!("--replicas 5 --at-most site=2,rack=2 {sizes}");
        let report = Cluster::new(&list, &rules).with_options("--replicas 3").text("rebalance", 0);
        below_hint(&report, "--at-most site=auto")
    };
    let [risk, price] = &fewer_replicas("--weight-from tb")[..] else { panic!("not two lines") };
    assert_eq!(price, "but this leaves room for 4 TB of data instead of 6.4 TB");
    assert_eq!(fewer_replicas(""), [risk.as_str()]);
}

#[test]
fn a_remedy_has_the_room_of_its_plan() {
    let cluster = Cluster::new(&hosts("rack", &[2, 2, 2]), ON_RACKS);
    let lines = below_hint(&cluster.text("rebalance --drain x", 1), "--min-dist 2");
    let room = "but this leaves room for 2.67 TB of data instead of 4 TB";
    assert_eq!(lines.last().unwrap(), room);
    cluster.with_options("--min-dist 2").assert_says("rebalance --drain x", 0, "room for 2.67 TB");
}

#[test]
fn a_hint_for_more_room_has_its_gain() {
    let list = hosts("rack", &[5]).replace("x1,2", "x1,4");
    let cluster = Cluster::new(&list, "--level host --weight-from tb");
    cluster.assert_says("check", 0, ", and makes room for 4 TB of data instead of 3.2 TB, with ");
}

#[test]
fn a_hint_with_another_purpose_names_no_gain() {
    let list = hosts("rack", &[1, 1, 1]).replace("x1,2", "x1,1");
    let purchase = Cluster::new(&list, ON_RACKS).text("rebalance --drain x", 1);

    let list = hosts("rack", &[2, 2, 2]);
    let cluster = Cluster::new(&list.replace("x2:1,x,x2,2\n", ""), ON_RACKS);
    fs::write(cluster.folder.path().join("s"), list).unwrap();
    let end_of_hold = cluster.text("check --hold x", 1);
    let rules = cluster.text("outlive 1 rack", 0);

    for (report, hint) in [(purchase, "add 1 rack"), (end_of_hold, "--hold"), (rules, "only a")] {
        let mut lines = below_hint(&report, hint);
        lines.extend(report.lines().filter(|line| line.contains("hint: ")).map(str::to_owned));
        assert!(lines.iter().all(|line| !line.contains("room")), "{report}");
    }
}

#[test]
fn a_hint_for_a_limited_plan_has_the_room_after_all_plans() {
    let cluster = Cluster::new(&hosts("rack", &[2, 2, 2]), ON_RACKS);
    cluster.assert_says(
        "rebalance --drain x --max-moves 1",
        1,
        " instead of 4 TB after all plans\n",
    );
}

#[test]
fn a_scenario_has_the_room_after_its_last_round() {
    let folder = Cluster::new(&hosts("rack", &[2, 2, 2]), ON_RACKS).folder;
    let rules = json!({"digits": 1, "level": "cluster", "min_dist": 3, "weight_from": "tb"});
    let rounds = json!([{"lose": ["x1"], "rebalance": true}]);
    let scenario = json!({"services": "s", "rules": rules, "rounds": rounds});
    fs::write(folder.path().join("story"), scenario.to_string()).unwrap();
    let report = answer(meta0("scenario story").current_dir(&folder), 0);
    assert!(
        report.contains(
            "\nroom for 2 TB of data (before: 4 TB); 40% of the disk space can't be used\n"
        ),
        "{report}"
    );
}

#[test]
fn a_scenario_shows_a_dip_of_the_room_between_its_rounds() {
    let folder = Cluster::new(&hosts("rack", &[2, 2, 2]), ON_RACKS).folder;
    let rules = json!({"digits": 1, "level": "cluster", "min_dist": 3, "weight_from": "tb"});
    let rounds = json!([{"name": "away", "drain": ["x1"], "rebalance": true},
        {"name": "back", "return": ["x1"], "rebalance": true}]);
    let scenario = json!({"services": "s", "rules": rules, "rounds": rounds});
    fs::write(folder.path().join("story"), scenario.to_string()).unwrap();
    let report =
        |format| answer(meta0(&format!("scenario story {format}")).current_dir(&folder), 0);

    let text = report("");
    let cell = |row| text.lines().find(|line| line.starts_with(row))?.split_whitespace().nth(3);
    assert_eq!(["round", "away", "back"].map(cell), ["room", "2", "4"].map(Some), "{text}");

    let json: Value = serde_json::from_str(&report("--format json")).unwrap();
    let spaces =
        ["/space_before", "/rounds/0/space_after", "/rounds/1/space_after", "/space_after"];
    let rooms = spaces.map(|key| json.pointer(key).unwrap()["room"].as_f64());
    assert_eq!(rooms, [4.0, 2.0, 4.0, 4.0].map(Some));
}

#[test]
fn equal_disks_get_the_note_where_to_buy() {
    let note = "note: rack z fills up first, so 25% of the disk space can't be used";
    Cluster::new(&hosts("rack", &[3, 3, 2]), ON_RACKS).assert_says("check", 0, note);
    let list = hosts("rack", &[3, 3, 3]);
    Cluster::new(&list, ON_RACKS).assert_says("decommission z1", 0, note);
    assert!(!Cluster::new(&list, "--min-dist 3").text("decommission z1", 0).contains("fills up"));
}

#[test]
fn a_larger_disk_that_gains_nothing_gets_the_note_where_to_buy() {
    let cluster = Cluster::new(&hosts("rack", &[2, 2, 1]), ON_RACKS);
    cluster.assert_says("rebalance --weight x1=6", 0, "note: rack z fills up first, so 57% ");
}

#[test]
fn a_growth_that_gains_nothing_gets_the_note_where_to_buy() {
    let list = hosts("rack", &[2, 2, 1]);
    let note = "note: rack z fills up first, so 50% ";
    Cluster::new(&list, ON_RACKS).assert_says("grow x.new.d", 0, note);
    assert!(!Cluster::new(&list, "--min-dist 3").text("grow x.new.d", 0).contains("fills up"));
}

#[test]
fn the_place_that_fills_up_first_has_the_figure_of_the_same_loads() {
    let list = |growth: &str| {
        format!("address,site,host,tb\na:1,x,a,8\nb:1,y,b,4\nc:1,z,c,1\nd:1,z,d,1\n{growth}")
    };
    let cluster = Cluster::new(&list(""), "--level cluster --at-most site=1 --weight-from tb");
    fs::write(cluster.folder.path().join("s"), list("e:1,z,e,4\n")).unwrap();

    // The held disk is full at 6 TB, and site y only at 12 TB.
    let report = cluster.text("rebalance --hold c:1", 0);
    assert!(report.contains("; 67% of the disk space can't be used\n"), "{report}");
    let note = "with fair loads, site y fills up first, so 33% ";
    assert!(report.contains(note), "{report}");
}
