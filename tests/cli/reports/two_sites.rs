//! Reports on a main site with a smaller second one: the harm first, and one thing to do.

use std::fs;

use meta0::{BootstrapOptions, PrefixMapping, Rules};
use serde_json::Value;
use tempfile::TempDir;

use crate::NO_CAPS;
use crate::notation::{digits, rules, topology};
use crate::program::{cluster_files, meta0};

/// The share of `far` is less than one replica of each base, so some bases are only in `main`.
const SITES: &str = "m1=main.r1.h1.v m2=main.r1.h2.v m3=main.r2.h3.v m4=main.r2.h4.v \
                     m5=main.r3.h5.v f1=far.r4.h6.v f2=far.r4.h7.v";

/// The number of bases that are only in `main`.
const EXPOSED: u64 = 3;

/// A cluster in files, with its first mapping for rules without caps.
struct Cluster {
    folder: TempDir,
    input: &'static str,
}

impl Cluster {
    fn new(services: &str) -> Self {
        let options = BootstrapOptions::new(rules(3, 1));
        let mapping = PrefixMapping::bootstrap(&topology(services), digits(1), &options).unwrap();
        let (folder, input) = cluster_files(services, &mapping);
        fs::write(
            folder.path().join("r.json"),
            r#"{"at_most": {"site": 3, "rack": 3, "host": 3}}"#,
        )
        .unwrap();
        Self { folder, input }
    }

    /// The report or the error of a command, and its status.
    fn run(&self, command: &str) -> (String, i32) {
        let is_first = command.starts_with("bootstrap");
        let input = if is_first { "--services s.json --digits 1" } else { self.input };
        let (name, options) = command.split_once(' ').unwrap_or((command, ""));
        let output = meta0(&format!("{name} {NO_CAPS} {options} {input}"))
            .current_dir(&self.folder)
            .output()
            .unwrap();
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        (text, output.status.code().unwrap())
    }

    fn text(&self, command: &str) -> String {
        self.run(command).0
    }

    fn json(&self, command: &str) -> Value {
        let text = self.text(&format!("{command} --format json"));
        serde_json::from_str(text.lines().next().unwrap()).unwrap()
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.folder.path().join(name)).unwrap()
    }
}

fn hints(text: &str) -> Vec<&str> {
    text.lines().filter_map(|line| line.strip_prefix("  hint: ")).collect()
}

#[test]
fn a_loss_of_data_is_the_first_finding_of_a_mapping() {
    let cluster = Cluster::new(SITES);
    for command in ["bootstrap", "check"] {
        let (text, status) = cluster.run(command);
        let loss = format!("the loss of site main would destroy {EXPOSED} bases");
        assert!(status == 0 && text.lines().next().unwrap().ends_with(&loss), "{text}");
        assert!(hints(&text)[0].contains("--at-most site=auto"), "{text}");
        assert!(text.starts_with("OK, BUT "), "{text}");
        // The same loss stops far more bases than it destroys.
        assert!(text.contains("site main would stop 16 bases"), "{text}");
        let report = cluster.json(command);
        assert_eq!(report["finding"], "ok_but");
    }
    let capped = cluster.json("bootstrap --at-most site=2");
    assert_eq!(capped["spread_after"]["confined"]["site"], 0);
}

#[test]
fn a_plan_leaves_out_what_was_true_before_except_a_preventable_loss_of_data() {
    let cluster = Cluster::new(SITES);
    let [short, whole] = ["rebalance", "rebalance --all"].map(|command| cluster.text(command));
    assert!(short.starts_with("OK, BUT the loss of site main would destroy 3 "), "{short}");
    assert_eq!(cluster.json("rebalance --strict")["ok"], true);
    assert!(!short.contains("would stop") && short.contains("\nmore: --all "), "{short}");
    assert!(whole.contains("would stop") && !whole.contains("\nmore: "), "{whole}");
}

#[test]
fn a_warning_about_the_input_changes_the_first_word_and_fails_a_strict_plan() {
    let cluster = Cluster::new("a=x.r.h1.v b=y.r.h2.v c=z.r.h3.v");
    let command = "rebalance --add r.h4.v";
    let (text, status) = cluster.run(command);
    assert!(status == 0 && text.starts_with("OK, BUT r.h4.v "), "{text}");
    let report = cluster.json(command);
    assert_eq!(report["finding"], "ok_but");
    assert_eq!(cluster.run(&format!("{command} --strict")).1, 1);
}

#[test]
fn a_loss_without_a_repair_is_no_plain_ok_and_has_the_cure() {
    let cluster = Cluster::new("a=x.r.h1.v b=y.r.h2.v c=z.r.h3.v");
    let (text, status) = cluster.run("lose x --at-most site=1");
    let answer = "OK, BUT: without x, every base keeps its quorum, but no repair is possible\n";
    assert!(status == 0 && text.starts_with(answer), "{text}");
    assert!(text.contains("\nproblem: no repair is possible: "), "{text}");
    assert_eq!(hints(&text)[0], hints(&cluster.text("rebalance --down x --at-most site=1"))[0]);
}

#[test]
fn a_decommission_with_many_warnings_is_only_planned_and_names_the_refill() {
    let cluster = Cluster::new(SITES);
    let command = "decommission h6 --down h1 --down h3 --dead leave";
    let text = cluster.text(command);
    assert!(text.contains("the next plan fills far.r4.h6 again"), "{text}");
    let report = cluster.json("decommission h6 --down h1");
    assert_eq!(report["finding"], "planned");
}

#[test]
fn a_comparison_counts_the_destroyed_bases_of_both_rules() {
    let cluster = Cluster::new(SITES);
    let command = "compare --from-rules r.json --at-most main=2,far=1";
    let report = cluster.json(command);
    let destroyed = &report["destroyed"][0];
    assert_eq!([&destroyed["now"], &destroyed["from"], &destroyed["to"]], [EXPOSED, EXPOSED, 0]);
    // The old rules don't get the new caps.
    assert_eq!([&report["from"]["moves"], &report["to"]["moves"]], [0, EXPOSED]);
    assert!(cluster.text(command).starts_with("OK: the loss of one site would destroy 3 "));
}

#[test]
fn a_loss_has_the_warnings_of_its_repair_and_the_command_for_the_rest() {
    let cluster = Cluster::new(SITES);
    let text = cluster.text("lose h6 h7");
    assert_eq!(text.matches("warning: with the repair").count(), 2, "{text}");
    let command = hints(&text).pop().unwrap().split('`').nth(1).unwrap();
    let repair = cluster.json(command.strip_prefix("meta0 ").unwrap());
    assert_eq!(repair["drawbacks"], cluster.json("lose h6 h7")["drawbacks"]);
}

#[test]
fn a_hint_asks_about_the_level_that_the_user_has_named() {
    let cluster = Cluster::new("a=x.r.h1.v b=x.r.h2.v c=y.r.h3.v");
    for (name, level) in [("x", "site"), ("x.r", "rack")] {
        let text = cluster.text(&format!("lose {name}"));
        assert!(hints(&text)[0].starts_with(&format!("`meta0 outlive 1 {level}`")), "{text}");
    }
}

#[test]
fn the_place_of_new_services_does_not_depend_on_names() {
    for (large, small) in [("a", "b"), ("b", "a")] {
        let services = format!("s1={large}.r.h1.v s2={large}.r.h2.v s3={small}.r.h3.v");
        let way = Cluster::new(&services).json("outlive 1 rack")["ways"][0].take();
        // A second rack in the small site would make this site vital.
        assert_eq!(way["additions"][0]["domain"], large);
        assert_eq!(way["warnings"], Value::Array(Vec::new()));
    }
}

#[test]
fn a_refusal_for_caps_and_loads_has_one_addition() {
    let text = Cluster::new(SITES).text("bootstrap --min-dist 2 --at-most site=1 --max-load 8");
    assert_eq!(hints(&text)[0], "add 1 site with 5 hosts in 3 racks, 1 volume per host");
}

#[test]
fn an_advised_host_has_the_limit_and_the_weight_that_the_rules_give_it() {
    let cluster = Cluster::new("a=x.r.h1.v b=x.r.h2.v c=y.r.h3.v");
    let rules = "--level cluster --max-load 16 --max-load h1=15 --max-load y=16 --weight x=2.5";
    let way = cluster.json(&format!("outlive 1 rack {rules}"))["ways"][0].take();
    let services = way["report"]["services"].as_array().unwrap();
    let planned = |service: &&Value| service["addr"].as_str().unwrap().starts_with("imagined:");
    let locations = services.iter().filter(planned).map(|service| &service["location"]);
    let added: Vec<_> = locations.map(|name| format!("--add {}", name.as_str().unwrap())).collect();

    let tried = cluster.json(&format!("rebalance {rules} --at-most rack=1 {}", added.join(" ")));
    let limits = |services: &[Value]| -> Vec<_> {
        let limit = |service: &Value| (service["weight"].clone(), service["max_load"].clone());
        services.iter().map(limit).collect()
    };
    assert_ne!(added.len(), 0);
    assert_eq!(limits(services), limits(tried["after"]["services"].as_array().unwrap()));
}

#[test]
fn locations_without_a_volume_come_before_any_advice_to_add_hosts() {
    let cluster = Cluster::new("10.0.0.1:1=dc.r.n1 10.0.0.2:1=dc.r.n2 10.0.0.3:1=dc.r.n3");
    for command in [
        "bootstrap --min-dist 2",
        "rebalance --min-dist 2",
        "decommission n1 --min-dist 2",
        "outlive 1 host",
        "lose --any 1",
        "lose --temporary",
    ] {
        let text = cluster.text(command);
        assert!(hints(&text)[0].starts_with("append the volume"), "{command}: {text}");
    }
}

#[test]
fn a_growth_names_its_step_and_what_remains() {
    let cluster = Cluster::new(SITES);
    let command = "grow main.r1.storage{10..13}.nvme0 third.r9.storage{14..22}.nvme0";
    let text = cluster.text(&format!("{command} --html p.html"));
    let lines: Vec<_> = text.lines().collect();
    assert!(
        lines[0].starts_with("OK, BUT in step 1, the loss of site main would destroy"),
        "{text}"
    );
    assert_eq!(lines[1], "after the last round, the loss of site main would destroy no base");

    let report = cluster.json(command);
    assert_eq!(report["finding"], "ok_but");
    assert!(
        cluster.read("p.html").contains(r#"<p class="verdict bad"><strong>OK, BUT</strong> in"#)
    );
}

#[test]
fn the_page_has_the_hints_of_the_text() {
    let cluster = Cluster::new(SITES);
    for command in ["bootstrap", "check", "decommission h6", "lose main", "outlive 1 site"] {
        let text = cluster.text(&format!("{command} --html p.html"));
        let page = cluster.read("p.html");
        assert_ne!(hints(&text).len(), 0, "{text}");
        assert!(hints(&text).iter().all(|hint| page.contains(hint)), "{text}");
    }
}

#[test]
fn a_balanced_result_has_a_table_of_domains_and_no_invented_address() {
    let cluster = Cluster::new(SITES);
    let text = cluster.text("rebalance --add far.r4.h8.v");
    assert!(!text.contains("\nservice ") && text.contains("\nfar.r4 "), "{text}");
    let whole = cluster.text("rebalance --add far.r4.h8.v --all");
    assert!(!whole.contains("imagined:") && whole.contains("\nfar.r4.h8.v "), "{whole}");
}

#[test]
fn a_check_calls_a_drained_service_drained() {
    let text = Cluster::new(SITES).text("check --drain h1 --all");
    assert!(text.starts_with("NOT OK: 7 replicas are on drained services"), "{text}");
    let row = text.lines().find(|line| line.starts_with("m1 ")).unwrap();
    assert!(row.contains(" drained "), "{text}");
    assert!(text.contains("is on m1, which is drained") && !text.contains("unavailable"), "{text}");
}

#[test]
fn a_restart_lists_every_host_of_a_round() {
    let hosts = (1..=7).map(|host| format!("s{host}=r{}.h{host}.v", host.clamp(5, 7) - 4));
    let services = hosts.collect::<Vec<_>>().join(" ");
    let options = BootstrapOptions::new(Rules::default().min_dist("3".parse().unwrap()));
    let mapping = PrefixMapping::bootstrap(&topology(&services), digits(1), &options).unwrap();
    let (folder, input) = cluster_files(&services, &mapping);
    let text = Cluster { folder, input }.text("lose --temporary");
    assert!((1..=7).all(|host| text.contains(&format!(".h{host}"))), "{text}");
}

#[test]
fn the_hint_of_a_refused_restart_fits_its_cause() {
    let cluster = Cluster::new(SITES);
    for (options, hint) in
        [("--down h1", "start it first"), ("--level site", "`meta0 outlive 1 site`")]
    {
        let (text, status) = cluster.run(&format!("lose --temporary {options}"));
        assert!(status == 1 && hints(&text)[0].starts_with(hint), "{text}");
    }
}

/// The services of `SITES` with these names are up, and have the score 0.
fn with_locked(names: &[&str]) -> Cluster {
    let cluster = Cluster::new(SITES);
    let mut services: Value = serde_json::from_str(&cluster.read("s.json")).unwrap();
    for service in services.as_array_mut().unwrap() {
        if names.iter().any(|name| service["address"] == *name) {
            service["score"] = 0.into();
        }
    }
    fs::write(cluster.folder.path().join("s.json"), services.to_string()).unwrap();
    cluster
}

#[test]
fn scores_of_0_on_several_hosts_are_no_order_to_empty_them() {
    let warns = |names: &[&str], command: &str| {
        let report = with_locked(names).json(command);
        let drawbacks = report["drawbacks"].as_array().unwrap();
        drawbacks.iter().any(|drawback| drawback["concern"] == "evacuation")
    };
    assert!(warns(&["m1", "m3"], "rebalance"));
    assert!(warns(&["m1", "m3"], "rebalance --max-moves 2"));
    assert_eq!(with_locked(&["m1", "m3"]).run("rebalance --strict").1, 1);

    assert!(!warns(&["m1"], "rebalance"));
    for intended in ["--drain h1", "--down h1", "--hold h1"] {
        assert!(!warns(&["m1", "m3"], &format!("rebalance {intended}")), "{intended}");
    }
    assert!(!warns(&["m1", "m3"], "decommission h5"));
}
