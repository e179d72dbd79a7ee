//! The guards: input that looks like a mistake, and plans that make a cluster less safe.

use itertools::Itertools;
use meta0::questions::Harm;
use meta0::{
    Base, BootstrapOptions, Level, Mistake, PrefixMapping, RebalanceOptions, Rules, Topology,
};

use crate::notation::{digits, filled, mapping, topology};

/// Hosts with one service each. The first `main` are named `m0`, `m1`, …, and the others `b0`, ….
fn sites(main: usize, backup: usize) -> Topology {
    let main = (0..main).map(|n| format!("m{n}=main.r.h{n}.d"));
    topology(&main.chain((0..backup).map(|n| format!("b{n}=backup.r.h{n}.d"))).join(" "))
}

fn options() -> RebalanceOptions {
    RebalanceOptions::new(Rules::default())
}

fn bootstrap(topology: &Topology) -> PrefixMapping {
    PrefixMapping::bootstrap(topology, digits(2), &BootstrapOptions::new(Rules::default())).unwrap()
}

/// The bases with at least this number of replicas on services whose names begin with a letter.
fn bases_with(mapping: &PrefixMapping, replicas: usize, letter: char) -> Vec<Base> {
    let count = |base| mapping.services_of(base).filter(|name| name.starts_with(letter)).count();
    mapping.digits().bases().filter(|&base| count(base) >= replicas).collect()
}

#[test]
fn a_list_cut_to_5_of_8_services_is_a_mistake_and_its_plan_names_the_empty_bases() {
    let all = (0..8).map(|n| format!("{}{n}=h{n}.d", if n < 5 { 'a' } else { 'x' })).collect_vec();
    let (whole, cut) = (topology(&all.join(" ")), topology(&all[..5].join(" ")));
    let mapping = bootstrap(&whole);
    let dead = bases_with(&mapping, 3, 'x');
    assert!(dead.len() > 1);
    assert_eq!(mapping.mistakes(&whole, &options()), []);

    let found = mapping.mistakes(&cut, &options());
    let [
        Mistake::UnknownServices { services, replicas, all, .. },
        Mistake::DeadBases { bases, .. },
    ] = &found[..]
    else {
        panic!("{found:?}")
    };
    assert_eq!((services.join(" "), *replicas, *all), ("x5 x6 x7".to_owned(), 3 * 96, 8 * 96));
    assert_eq!(*bases, dead);

    let plan = mapping.rebalance(&cut, &options()).unwrap();
    assert_eq!(plan.starting_empty().collect_vec(), dead);
    assert!(plan.to_string().ends_with(&format!("{} bases starting empty", dead.len())), "{plan}");
    let meant = options().drain(["x5", "x6", "x7"]).hold_bases(dead);
    assert_eq!(mapping.mistakes(&cut, &meant), []);
}

#[test]
fn a_truncated_dump_other_digits_and_other_replicas_are_mistakes() {
    let cluster = topology("a=h1 b=h2 c=h3 d=h4");
    let kinds = |mapping: &PrefixMapping| {
        let found = serde_json::to_value(mapping.mistakes(&cluster, &options())).unwrap();
        found.as_array().unwrap().iter().map(|it| it["kind"].as_str().unwrap()).join(" ")
    };
    assert_eq!(kinds(&filled(1, &["a", "b", "c"], "0: b c d")), "");
    assert_eq!(kinds(&mapping(1, "0: a b c | 1: b c d")), "missing_bases");
    assert_eq!(kinds(&filled(1, &["a", "b"], "0: b c d")), "other_replicas");
    let coarse = filled(1, &["a", "b", "c"], "0: b c d").to_json();
    assert_eq!(kinds(&PrefixMapping::from_json(coarse, digits(2)).unwrap()), "fewer_digits");
}

#[test]
fn a_plan_that_makes_a_site_vital_is_less_safe() {
    let (mapping, grown) = (bootstrap(&sites(6, 3)), sites(6, 4));
    let plan = mapping.rebalance(&grown, &options()).unwrap();
    let stopped = bases_with(&mapping.apply(&plan).unwrap(), 2, 'b').len();
    assert!(bases_with(&mapping, 2, 'b').is_empty() && stopped > 0);

    let safety = plan.safety(&mapping, &grown, &options()).unwrap();
    let loss = &safety.losses[0];
    assert!(!safety.is_kept());
    assert_eq!((loss.level, loss.bases as usize), (Level::Site, stopped));
    assert_eq!(loss.domains, ["backup"]);

    // A service that is down hides nothing.
    let damaged = grown.with_up("m0", false).unwrap();
    assert_eq!(plan.safety(&mapping, &damaged, &options()).unwrap().losses, safety.losses);
    assert!(plan.safety(&bootstrap(&grown), &grown, &options()).is_err());
}

#[test]
fn keep_tolerance_keeps_the_loss_of_a_site_harmless() {
    let mapping = bootstrap(&sites(6, 3));
    // A larger backup site would get majorities, and a larger main site whole bases.
    for (grown, harm, replicas, site) in
        [(sites(6, 4), Harm::WithoutQuorum, 2, 'b'), (sites(9, 3), Harm::Dead, 3, 'm')]
    {
        let judged = |topology: &Topology, rules| {
            let options = RebalanceOptions::new(rules);
            let plan = mapping.rebalance(topology, &options).unwrap();
            let is_harmless = bases_with(&mapping.apply(&plan).unwrap(), replicas, site).is_empty();
            assert!(plan.moves() > 0);
            (is_harmless, plan.safety(&mapping, topology, &options).unwrap().is_kept())
        };
        assert_eq!(judged(&grown, Rules::default()), (false, false), "{harm}");
        let (rules, capped) =
            mapping.keep_tolerance(&grown, Rules::default(), Level::Site, harm).unwrap();
        assert_eq!(judged(&capped, rules), (true, true), "{harm}");
    }
}
