//! The program takes a safer plan if it needs no more moves, and hints at it if it needs few more.

use std::fs;

use itertools::Itertools;
use meta0::{Plan, PrefixMapping, RebalanceOptions, Rules, Tolerance, Topology};

use super::clusters::{mapping_of_nine_hosts, nine_hosts_with_low_maximum};
use super::follow::follow;
use super::run::{notes, report};
use crate::notation::{digits, filled, topology};
use crate::program::{cluster_files, meta0};
use crate::{depth, judge, oracle};

/// Whether each base has at most one replica in the site `b`.
fn survives_loss_of_b(mapping: &PrefixMapping) -> bool {
    mapping.iter().all(|(_, row)| row.filter(|name| name.starts_with('b')).count() < 2)
}

fn after_plain_rebalance(mapping: &PrefixMapping, cluster: &Topology) -> PrefixMapping {
    let plan = mapping.rebalance(cluster, &RebalanceOptions::new(Rules::default())).unwrap();
    mapping.apply(&plan).unwrap()
}

#[test]
fn a_safer_plan_with_the_same_moves_is_taken_under_the_same_rules() {
    let services = nine_hosts_with_low_maximum();
    let cluster = topology(&services);
    let rules = Rules::default();
    let mappings_at_risk = (0..200)
        .map(mapping_of_nine_hosts)
        .filter(|mapping| !survives_loss_of_b(&after_plain_rebalance(mapping, &cluster)))
        .take(depth::pick(2, 20))
        .collect_vec();
    assert!(!mappings_at_risk.is_empty());

    for (index, before) in mappings_at_risk.iter().enumerate() {
        let limit = if index % 2 == 0 { "" } else { "--max-moves 9" };
        let (folder, input) = cluster_files(&services, before);
        let mut command = meta0(&format!("rebalance {input} {limit} --strict --plan p.json -o -"));
        let output = command.current_dir(&folder).assert().success().get_output().clone();

        let after = PrefixMapping::from_json(output.stdout, digits(1)).unwrap();
        judge::assert_valid_and_balanced(&after, &cluster, rules, Tolerance::ZERO);
        assert!(survives_loss_of_b(&after));

        let plan = Plan::from_json(fs::read(folder.path().join("p.json")).unwrap()).unwrap();
        assert_eq!(before.apply(&plan).unwrap().digest(), after.digest());
        let least_moves = oracle::least_moves(before, &cluster, rules, Tolerance::ZERO);
        assert_eq!(plan.moves() as u64, least_moves);
        assert!(plan.verify(before, &cluster).unwrap().is_minimal());
        assert_eq!(plan.target(&cluster).at_most().count(), 0, "the plan adds no caps");
    }
}

#[test]
fn a_site_that_one_move_makes_harmless_has_a_hint() {
    let services = "a=x.r.h1.v b=y.r.h2.v c=z.r.h3.v d=x.r.h4.v";
    for (bases_at_risk, has_hint) in [(1, true), (8, false)] {
        // These bases have two replicas in the site `x`.
        let rows = (0..bases_at_risk).map(|base| format!("{base}: a d b")).join(" | ");
        let (folder, input) = cluster_files(services, &filled(1, &["a", "b", "c"], &rows));
        let command = format!("rebalance {input} --tolerance 100%");
        let first = report(folder.path(), &command);
        assert_eq!(first["verdict"], "ok");

        let note = notes(&first).iter().find(|note| note["about"] == "vital_site");
        assert_eq!(note.is_some(), has_hint);
        let Some(note) = note else { continue };
        for next in follow(&command, note["hint"].as_str().unwrap()) {
            assert_eq!(report(folder.path(), &next)["after"]["tolerated"]["site"], 1);
        }
    }
}
