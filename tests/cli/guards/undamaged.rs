//! What could be lost before a plan is seen also while a service is down.

use std::fs;

use meta0::{BootstrapOptions, Level, PrefixMapping, Rules, Service, Topology};
use proptest::collection::vec;
use proptest::prelude::*;
use serde_json::{Value, json};

use crate::NO_CAPS;
use crate::depth;
use crate::notation::{digits, filled, short_json, topology};
use crate::program::{answer, complaint, folder_with, meta0};

/// Whether every base keeps its quorum whichever domain of a level is lost, were all services up.
fn survives_any(mapping: &PrefixMapping, services: &[Service], level: Level) -> bool {
    let domain = |name: &str| {
        let service = services.iter().find(|service| service.address() == name).unwrap();
        service.location().tokens().take(level.index() + 1).collect::<Vec<_>>().join(".")
    };
    mapping.iter().all(|(_, row)| {
        let domains: Vec<_> = row.map(domain).collect();
        let left = |lost: &String| domains.iter().filter(|domain| *domain != lost).count();
        domains.iter().all(|lost| left(lost) > domains.len() / 2)
    })
}

/// A service at a site, on a host of its own.
fn service(site: usize, host: usize) -> Service {
    Service::new(format!("{site}{host}:1"), format!("s{site}.r.h{host}.v").parse().unwrap())
}

proptest! {
    #![proptest_config(depth::config(48))]

    /// Three replicas on three sites; then services join, one goes down, and nobody gives the rules.
    #[test]
    fn one_service_that_is_down_hides_no_lost_tolerance(
        sites in vec(1_usize..4, 3..5),
        joins in vec(0_usize..3, 1..5),
        down in 0_usize..16,
    ) {
        let hosts = sites.iter().enumerate().flat_map(|(site, &hosts)| (0..hosts).map(move |host| (site, host)));
        let mut services: Vec<_> = hosts.map(|(site, host)| service(site, host)).collect();
        let apart = Rules::default().at_most(Level::Site, 1).unwrap();
        let before = PrefixMapping::bootstrap(
            &Topology::new(services.clone()).unwrap(), digits(1), &BootstrapOptions::new(apart),
        ).unwrap();
        services.extend(joins.iter().enumerate().map(|(at, &site)| service(site, 5 + at)));
        let down = down % services.len();
        services[down] = services[down].clone().with_up(false);

        let (folder, path) = folder_with("m.json", &short_json(&before));
        fs::write(path.with_file_name("s.json"), json!(services).to_string()).unwrap();
        let rebalance = &format!("rebalance --services s.json --mapping m.json --digits 1 {NO_CAPS} -o n.json --format json");
        let report: Value = serde_json::from_str(&answer(meta0(rebalance).current_dir(&folder), 0)).unwrap();
        let after = fs::read(path.with_file_name("n.json")).unwrap();
        let after = PrefixMapping::from_json(after, digits(1)).unwrap();

        let is_lost = |&level: &Level| {
            survives_any(&before, &services, level) && !survives_any(&after, &services, level)
        };
        let lost: Vec<_> = Level::ALL.into_iter().filter(is_lost).map(|level| json!(level)).collect();
        let levels = report["losses"]["levels"].as_array().cloned().unwrap_or_default();
        let told: Vec<_> = levels.iter().map(|loss| loss["level"].clone()).collect();
        prop_assert_eq!(&told, &lost);
        prop_assert_eq!(report["finding"] == "ok", lost.is_empty());
    }
}

/// Three sites hold every base, one disk is down, and nobody gives the rules.
#[test]
fn a_disk_that_is_down_switches_no_warning_off() {
    let others = "0: a b d | 1: a b d | 2: a b d | 3: a b d | 4: a b e | 5: a b e";
    let mapping = filled(1, &["a", "b", "c"], others);
    let (folder, path) = folder_with("m.json", &short_json(&mapping));
    let services = "a=s1.r1.h1.v b=s2.r1.h1.v c=s3.r1.h1.v d=s3.r1.h2.v e=s3.r1.h3.v!down";
    let services = json!(topology(services).services()).to_string();
    fs::write(path.with_file_name("s.json"), services).unwrap();
    let run = |options: &str, status| {
        let cluster = "--services s.json --mapping m.json --digits 1";
        let mut command = meta0(&format!("rebalance {cluster} {NO_CAPS} {options}"));
        command.current_dir(&folder);
        if options.contains("quiet") {
            complaint(&mut command, status)
        } else {
            answer(&mut command, status)
        }
    };
    let report = run("", 0);
    assert!(report.starts_with("OK, BUT "), "{report}");
    run("--strict", 1);
    let warning = run("--quiet", 0);
    let losses = warning.strip_prefix("warning: ").unwrap().lines().next().unwrap();
    assert!(report.starts_with(&format!("OK, BUT {losses}")), "{warning}");

    let report = run("--at-most site=auto --strict --format json", 0);
    let report: Value = serde_json::from_str(&report).unwrap();
    assert_eq!(
        (&report["after"]["tolerated"]["site"], &report["at_most"]["site"]),
        (&json!(1), &json!(1))
    );
}

/// From 3 to 5 replicas, bases have 4 for a while, and then two of three sites can hold them.
#[test]
fn what_a_plan_leaves_behind_is_noted() {
    let hosts = (0..12).map(|at| format!("{at}:1=s{}.r{at}.h{at}.v", at / 4)).collect::<Vec<_>>();
    let cluster = topology(&hosts.join(" "));
    let apart = BootstrapOptions::new(Rules::default().min_dist("4".parse().unwrap()));
    let three = PrefixMapping::bootstrap(&cluster, digits(1), &apart).unwrap();
    let (folder, path) = folder_with("m.json", &short_json(&three));
    let report = |services: &Topology, command: &str| {
        fs::write(path.with_file_name("s.json"), json!(services.services()).to_string()).unwrap();
        let files = "--services s.json --mapping m.json --digits 1";
        answer(meta0(&format!("{command} {files}")).current_dir(&folder), 0)
    };
    let five = report(&cluster, "rebalance --replicas 5 --at-most site=2");
    assert!(
        five.contains("between two waves, the cluster tolerates fewer site failures"),
        "{five}"
    );
    let same = report(&cluster, "rebalance --drain 0:1 --min-dist 4");
    assert!(!same.contains("between two waves"), "{same}");
    let other = report(&cluster, "replace 0:1 1:1 --min-dist 4");
    assert!(other.contains("the next plan fills 0:1 again"), "{other}");

    let services: Vec<_> = three.services_of(digits(1).base(0).unwrap()).collect();
    let dead = services.iter().fold(cluster.clone(), |all, name| all.with_up(name, false).unwrap());
    let empty = report(&dead, "rebalance --dead recreate --min-dist 2");
    assert!(empty.starts_with("OK, BUT 2 bases will start empty on new services"), "{empty}");

    let sites: Vec<_> = (0..5).map(|at| format!("{at}:1")).collect();
    let rows = digits(1).bases().map(|base| (base, sites.iter().map(String::as_str)));
    let five = PrefixMapping::from_rows(digits(1), rows).unwrap();
    fs::write(&path, short_json(&five)).unwrap();
    let down = sites[1..].iter().fold(cluster, |all, name| all.with_up(name, false).unwrap());
    let stuck = report(&down, "rebalance --replicas 5");
    assert!(stuck.starts_with("PARTLY: "), "{stuck}");
    let wanted = "16 bases can't be changed, since too few replicas";
    assert!(stuck.contains(wanted), "{stuck}");
}

/// A base with one live replica loses all data with it, and no copy can leave the host.
#[test]
fn the_last_live_copies_are_not_forgotten() {
    let cluster = topology("a:1=h1.v b:1=h2.v c:1=h3.v d:1=h4.v e:1=h5.v f:1=h6.v");
    let down = ["b:1", "c:1"].iter().fold(cluster, |all, name| all.with_up(name, false).unwrap());
    let last = filled(1, &["a:1", "d:1", "e:1"], "0: a:1 b:1 c:1");
    let (folder, path) = folder_with("m.json", &short_json(&last));
    fs::write(path.with_file_name("s.json"), json!(down.services()).to_string()).unwrap();
    let report = |command: &str, status| {
        let files = "--services s.json --mapping m.json --digits 1 --min-dist 2";
        answer(meta0(&format!("{command} {files}")).current_dir(&folder), status)
    };
    let loss = report("lose a:1", 1);
    assert!(loss.starts_with("NOT OK: "), "{loss}");
    let held = report("replace a:1 f:1 --hold-base 0", 0);
    assert!(held.starts_with("PARTLY: "), "{held}");
}

/// What is held keeps its problems, and no hint or curve says otherwise.
#[test]
fn with_a_held_service_no_report_promises_more() {
    let cluster = topology(
        "a:1=s1.r.h1.v b:1=s1.r.h2.v c:1=s2.r.h3.v d:1=s2.r.h4.v e:1=s3.r.h5.v f:1=s3.r.h6.v",
    );
    let apart = BootstrapOptions::new(Rules::default().min_dist("4".parse().unwrap()));
    let mapping = PrefixMapping::bootstrap(&cluster, digits(1), &apart).unwrap();
    let (folder, path) = folder_with("m.json", &short_json(&mapping));
    fs::write(path.with_file_name("s.json"), json!(cluster.services()).to_string()).unwrap();
    let rebalance = |options: &str| {
        let files = "--services s.json --mapping m.json --digits 1 --min-dist 2 --drain c:1";
        answer(meta0(&format!("rebalance {files} {options}")).current_dir(&folder), 0)
    };
    let free = rebalance(NO_CAPS);
    assert!(free.contains("hint: --at-most site="), "{free}");
    // With such a cap, nothing could leave c:1.
    let held = rebalance(&format!("{NO_CAPS} --hold d:1"));
    assert!(!held.contains("hint: --at-most"), "{held}");
    assert!(rebalance("--curve").contains(" make every base valid and every load balanced\n"));
    let curve = rebalance("--curve --hold d:1");
    assert!(!curve.contains("every base valid"), "{curve}");
}
