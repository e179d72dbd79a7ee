//! A safer plan is taken if it costs nothing, and hinted at if it costs little.

use std::fs;

use itertools::Itertools;
use meta0::{BootstrapOptions, Plan, PrefixMapping, RebalanceOptions, Rules, Tolerance};

use super::hints::{follow, report};
use crate::notation::{digits, filled, topology};
use crate::program::{cluster_files, meta0};
use crate::{depth, judge, oracle};

/// Whether each base has at most one replica in the site `b`.
fn survives_b(mapping: &PrefixMapping) -> bool {
    mapping.iter().all(|(_, row)| row.filter(|name| name.starts_with('b')).count() < 2)
}

/// A lower maximum in the site `m` raises the share of `b` a little above one replica of each base.
#[test]
fn a_safer_plan_with_the_same_moves_is_taken_under_the_same_rules() {
    let hosts =
        (0..9).map(|at| format!("{0}{at}={0}.r.h{at}.v", if at < 6 { 'm' } else { 'b' })).join(" ");
    let (limited, rules) = (hosts.replace("h0.v", "h0.v<3"), Rules::default());
    let cluster = topology(&limited);
    let bootstrap = |seed| {
        PrefixMapping::bootstrap(
            &topology(&hosts),
            digits(1),
            &BootstrapOptions::new(rules).seed(seed),
        )
        .unwrap()
    };
    let is_harmed = |it: &PrefixMapping| {
        !survives_b(
            &it.apply(&it.rebalance(&cluster, &RebalanceOptions::new(rules)).unwrap()).unwrap(),
        )
    };
    let harmed = (0..200).map(bootstrap).filter(is_harmed).take(depth::pick(2, 20)).collect_vec();
    assert!(!harmed.is_empty());
    for (before, limit) in harmed.iter().zip(["", "--max-moves 9"].iter().cycle()) {
        let (folder, input) = cluster_files(&limited, before);
        let mut command = meta0(&format!("rebalance {input} {limit} --strict --plan p.json -o -"));
        let output = command.current_dir(&folder).assert().success().get_output().clone();
        let after = PrefixMapping::from_json(output.stdout, digits(1)).unwrap();
        judge::assert_valid_and_balanced(&after, &cluster, rules, Tolerance::ZERO);
        let plan = Plan::from_json(fs::read(folder.path().join("p.json")).unwrap()).unwrap();
        assert!(survives_b(&after) && before.apply(&plan).unwrap().digest() == after.digest());
        assert_eq!(
            plan.moves() as u64,
            oracle::least_moves(before, &cluster, rules, Tolerance::ZERO)
        );
        assert!(plan.verify(before, &cluster).unwrap().is_minimal());
        assert_eq!(plan.target(&cluster).at_most().count(), 0);
    }
}

#[test]
fn a_site_that_one_move_makes_harmless_has_a_hint() {
    let services = "a=x.r.h1.v b=y.r.h2.v c=z.r.h3.v d=x.r.h4.v";
    let rows = |count| (0..count).map(|base| format!("{base}: a d b")).join(" | ");
    for (at_risk, is_hinted) in [(1, true), (8, false)] {
        let (folder, input) = cluster_files(services, &filled(1, &["a", "b", "c"], &rows(at_risk)));
        let command = format!("rebalance {input} --tolerance 100%");
        let first = report(folder.path(), &command);
        let note =
            first["notes"].as_array().into_iter().flatten().find(|it| it["about"] == "vital_site");
        assert_eq!((note.is_some(), first["verdict"].as_str()), (is_hinted, Some("ok")));
        for next in note.into_iter().flat_map(|it| follow(&command, it["hint"].as_str().unwrap())) {
            assert_eq!(report(folder.path(), &next)["after"]["tolerated"]["site"], 1);
        }
    }
}
