//! Plans and hints while a site is absent, and hints for rules that are hard to satisfy. Each test
//! runs the program on a small fixed cluster.

use itertools::Itertools;
use meta0::{BootstrapOptions, Level, PrefixMapping, Rules};

use super::follow::follow;
use super::run::{report, text};
use crate::notation::{digits, filled, topology};
use crate::program::cluster_files;

/// Three sites with two hosts each.
const SITES: &str = "a=x.r.h1.v b=x.r.h2.v c=y.r.h1.v d=y.r.h2.v e=z.r.h1.v f=z.r.h2.v";

fn one_in_each_site() -> PrefixMapping {
    let options = BootstrapOptions::new(Rules::default().at_most(Level::Site, 1).unwrap());
    PrefixMapping::bootstrap(&topology(SITES), digits(1), &options).unwrap()
}

#[test]
fn the_hint_for_an_absent_site_moves_only_what_has_to_leave() {
    let without_z = SITES.split(" e=").next().unwrap();
    for (services, command) in [
        (SITES, "decommission a --down z"),
        (SITES, "rebalance --drain a --down z"),
        (without_z, "rebalance --drain a --at-most site=1 --unknown evacuate"),
    ] {
        let (folder, input) = cluster_files(services, &one_in_each_site());
        let command = format!("{command} {input}");
        let first = text(folder.path(), &command);
        let mut hints = first.lines().filter_map(|line| line.strip_prefix("  hint: "));
        let hint = hints.find(|hint| hint.contains("--hold")).expect(&first);

        // Only the 8 bases of `a` move.
        let second = report(folder.path(), &follow(&command, hint)[0]);
        assert_eq!(second["moves"], 8, "{first}");
        assert!(second["losses"].is_null(), "{first}");
        assert_eq!(second["drawbacks"][0]["concern"], "waiting");
    }
}

#[test]
fn a_base_that_stays_does_not_block_a_repair_despite_an_absent_site() {
    // Base 0 is invalid, and is not on `a`. The other 15 bases have to leave `a`.
    for invalid_row in ["0: b c d", "0: b c"] {
        let (folder, input) = cluster_files(SITES, &filled(1, &["a", "c", "e"], invalid_row));
        for command in ["decommission a", "rebalance --drain a --hold z --tolerance 100%"] {
            let command = format!("{command} {input} --down z --at-most site=1");
            let answer = report(folder.path(), &command);
            assert_eq!(answer["moves"], 15, "{command}: {answer}");
            assert_eq!(answer["minimal"], true, "{command}: {answer}");
        }
    }
}

#[test]
fn the_hint_for_an_impossible_degradation_still_survives_as_many_losses() {
    // Six racks with two hosts each.
    let services = (0..12).map(|host| format!("s{host}=r{}.h{host}.v", host / 2)).join(" ");
    let (folder, _) = cluster_files(&services, &PrefixMapping::new(digits(1)));
    let command =
        "bootstrap --services s.json --digits 1 --replicas 7 --level rack --degradation 2";
    let refusal = report(folder.path(), command);

    let next = &follow(command, refusal["error"]["hint"].as_str().unwrap())[0];
    assert_eq!(report(folder.path(), next)["after"]["tolerated"]["rack"], 2);
}

#[test]
fn new_hosts_that_outlive_a_loss_have_the_maximum_load_of_their_site() {
    let (folder, input) = cluster_files(SITES, &one_in_each_site());
    let answer = report(folder.path(), &format!("outlive 1 site {input} --max-load z=4"));
    let ways = answer["ways"].as_array().unwrap();
    let way = ways.iter().find(|way| way["rules"]["replicas"] == 3).unwrap();
    // The site `z` needs four services for its 16 replicas, and has two.
    assert_eq!(way["additions"][0]["services"], 2);
}

#[test]
fn a_report_lacks_the_hints_that_would_fail() {
    let (folder, input) = cluster_files(SITES, &filled(1, &["a", "c", "d"], "0: a c e"));
    for (command, wrong_hint) in [
        ("rebalance --add x.r.h3.v", "--plan"),
        ("decommission a --base 1", "rebalance --drain"),
        ("rebalance --level site --drain a --drain c --drain e --weight a=9", "times the load"),
    ] {
        let printed = text(folder.path(), &format!("{command} {input}"));
        assert!(!printed.starts_with("error"), "{printed}");
        assert!(!printed.contains(wrong_hint), "{printed}");
    }
}

/// Only two services can get replicas, so the drain has to wait.
#[test]
fn a_hint_restores_quorums_although_the_drain_does_not_fit() {
    let (folder, input) = cluster_files(SITES, &filled(1, &["a", "c", "d"], "0: a c e"));
    let input = format!("{input} --down y --down f");
    let printed = text(folder.path(), &format!("decommission a {input}"));
    assert!(printed.contains("`meta0 rebalance --drain a` restores their quorum"), "{printed}");

    let repair = report(folder.path(), &format!("rebalance --drain a {input}"));
    assert_eq!(repair["moves"], 31, "{repair}");
}
