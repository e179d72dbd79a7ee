//! Plans and hints beside an absent site, and hints for rules that are hard to satisfy.

use itertools::Itertools;
use meta0::{BootstrapOptions, Level, PrefixMapping, Rules};

use super::hints::{follow, report, text};
use crate::notation::{digits, filled, topology};
use crate::program::cluster_files;

const SITES: &str = "a=x.r.h1.v b=x.r.h2.v c=y.r.h1.v d=y.r.h2.v e=z.r.h1.v f=z.r.h2.v";

fn one_in_each_site() -> PrefixMapping {
    let options = BootstrapOptions::new(Rules::default().at_most(Level::Site, 1).unwrap());
    PrefixMapping::bootstrap(&topology(SITES), digits(1), &options).unwrap()
}

#[test]
fn the_hint_beside_an_absent_site_moves_only_what_has_to_leave() {
    let unlisted = SITES.split(" e=").next().unwrap();
    for (services, command) in [
        (SITES, "decommission a --down z"),
        (SITES, "rebalance --drain a --down z"),
        (unlisted, "rebalance --drain a --at-most site=1 --unknown evacuate"),
    ] {
        let (folder, input) = cluster_files(services, &one_in_each_site());
        let command = format!("{command} {input}");
        let first = text(folder.path(), &command);
        let mut hints = first.lines().filter_map(|line| line.strip_prefix("  hint: "));
        let hint = hints.find(|hint| hint.contains("--hold")).expect(&first);
        let second = report(folder.path(), &follow(&command, hint)[0]);
        assert!(second["moves"] == 8 && second["losses"].is_null(), "{first}");
        assert_eq!(second["drawbacks"][0]["concern"], "waiting");
    }
}

#[test]
fn a_base_that_stays_does_not_block_a_repair_beside_an_absent_site() {
    for stray in ["0: b c d", "0: b c"] {
        let (folder, input) = cluster_files(SITES, &filled(1, &["a", "c", "e"], stray));
        for command in ["decommission a", "rebalance --drain a --hold z --tolerance 100%"] {
            let said =
                report(folder.path(), &format!("{command} {input} --down z --at-most site=1"));
            assert!(said["moves"] == 15 && said["minimal"] == true, "{command}: {said}");
        }
    }
}

#[test]
fn a_degradation_that_its_cap_forbids_gets_caps_that_keep_it() {
    let services = (0..12).map(|at| format!("s{at}=r{}.h{at}.v", at / 2)).join(" ");
    let (folder, _) = cluster_files(&services, &PrefixMapping::new(digits(1)));
    let command =
        "bootstrap --services s.json --digits 1 --replicas 7 --level rack --degradation 2";
    let next = follow(command, report(folder.path(), command)["error"]["hint"].as_str().unwrap());
    assert_eq!(report(folder.path(), &next[0])["after"]["tolerated"]["rack"], 2);
}

#[test]
fn new_hosts_that_outlive_a_loss_have_the_maximum_load_of_their_site() {
    let (folder, input) = cluster_files(SITES, &one_in_each_site());
    let said = report(folder.path(), &format!("outlive 1 site {input} --max-load z=4"));
    let way = said["ways"].as_array().unwrap().iter().find(|it| it["rules"]["replicas"] == 3);
    assert_eq!(way.unwrap()["additions"][0]["services"], 2);
}

#[test]
fn a_report_lacks_the_hints_that_would_fail() {
    let (folder, input) = cluster_files(SITES, &filled(1, &["a", "c", "d"], "0: a c e"));
    for (command, wrong) in [
        ("rebalance --add x.r.h3.v", "--plan"),
        ("decommission a --base 1", "--drain"),
        ("decommission a --down y --down f", "restores"),
        ("rebalance --level site --drain a --drain c --drain e --weight a=9", "times the load"),
    ] {
        let said = text(folder.path(), &format!("{command} {input}"));
        assert!(!said.starts_with("error") && !said.contains(wrong), "{said}");
    }
}
