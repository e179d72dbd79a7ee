//! Tests the guards on examples: `mistakes` finds input that is probably wrong, and `safety` finds
//! plans that make a cluster less safe.

use itertools::Itertools;
use meta0::review::Mistake;
use meta0::{Base, BootstrapOptions, Level, PrefixMapping, RebalanceOptions, Topology};

use crate::notation::{digits, filled, mapping, topology};

/// Two sites with one service on each host: `m0`, `m1`, … in `main`, and `b0`, `b1`, … in `backup`.
fn sites(main_hosts: usize, backup_hosts: usize) -> Topology {
    let main = (0..main_hosts).map(|host| format!("m{host}=main.r.h{host}.d"));
    let backup = (0..backup_hosts).map(|host| format!("b{host}=backup.r.h{host}.d"));
    topology(&main.chain(backup).join(" "))
}

fn options() -> RebalanceOptions {
    RebalanceOptions::new(crate::notation::rules(3, 1))
}

/// A mapping of 256 bases with 3 replicas.
fn bootstrap(topology: &Topology) -> PrefixMapping {
    PrefixMapping::bootstrap(
        topology,
        digits(2),
        &BootstrapOptions::new(crate::notation::rules(3, 1)),
    )
    .unwrap()
}

/// The bases with at least this number of replicas on services whose names begin with a letter.
fn bases_with(mapping: &PrefixMapping, replicas: usize, letter: char) -> Vec<Base> {
    let count = |base| mapping.services_of(base).filter(|name| name.starts_with(letter)).count();
    mapping.digits().bases().filter(|&base| count(base) >= replicas).collect()
}

#[test]
fn a_truncated_list_of_services_is_a_mistake_and_its_plan_names_the_empty_bases() {
    let first_five = "a0=h0.d a1=h1.d a2=h2.d a3=h3.d a4=h4.d";
    let truncated = topology(first_five);
    let whole = topology(&format!("{first_five} x5=h5.d x6=h6.d x7=h7.d"));
    let mapping = bootstrap(&whole);
    let dead = bases_with(&mapping, 3, 'x');
    assert!(dead.len() > 1);
    assert_eq!(mapping.mistakes(&whole, &options()), []);

    let mistakes = mapping.mistakes(&truncated, &options());
    let [
        Mistake::UnknownServices { services, replicas, all, .. },
        Mistake::DeadBases { bases, .. },
    ] = &mistakes[..]
    else {
        panic!("{mistakes:?}")
    };
    // Each of the 8 services has 96 replicas.
    assert_eq!(services.join(" "), "x5 x6 x7");
    assert_eq!(*replicas, 3 * 96);
    assert_eq!(*all, 8 * 96);
    assert_eq!(*bases, dead);

    let recreate = options().dead(meta0::DeadBases::Recreate);
    assert_eq!(mapping.mistakes(&truncated, &recreate), mistakes[..1]);
    let plan = mapping.rebalance(&truncated, &recreate).unwrap();
    assert_eq!(plan.starting_empty().collect_vec(), dead);
    assert!(plan.to_string().ends_with(&format!("{} bases starting empty", dead.len())), "{plan}");

    let confirmed = options().drain(["x5", "x6", "x7"]).hold_bases(dead);
    assert_eq!(mapping.mistakes(&truncated, &confirmed), []);
}

#[test]
fn a_truncated_dump_other_digits_and_other_replicas_are_mistakes() {
    let cluster = topology("a=h1 b=h2 c=h3 d=h4");
    let kinds = |mapping: &PrefixMapping| {
        let mistakes = serde_json::to_value(mapping.mistakes(&cluster, &options())).unwrap();
        let mistakes = mistakes.as_array().unwrap();
        mistakes.iter().map(|mistake| mistake["kind"].as_str().unwrap()).join(" ")
    };

    let complete = filled(1, &["a", "b", "c"], "0: b c d");
    assert_eq!(kinds(&complete), "");
    assert_eq!(kinds(&mapping(1, "0: a b c | 1: b c d")), "missing_bases");
    assert_eq!(kinds(&filled(1, &["a", "b"], "0: b c d")), "other_replicas");

    let read_with_two_digits = PrefixMapping::from_json(complete.to_json(), digits(2)).unwrap();
    assert_eq!(kinds(&read_with_two_digits), "fewer_digits");
}

#[test]
fn a_plan_that_puts_quorums_into_the_backup_site_is_less_safe() {
    let before = bootstrap(&sites(6, 3));
    assert!(bases_with(&before, 2, 'b').is_empty());

    let grown = sites(6, 4);
    let plan = before.rebalance(&grown, &options()).unwrap();
    let quorums_in_backup = bases_with(&before.apply(&plan).unwrap(), 2, 'b').len();
    assert!(quorums_in_backup > 0);

    let safety = plan.safety(&before, &grown, &options()).unwrap();
    assert!(!safety.is_kept());
    let loss = &safety.losses[0];
    assert_eq!(loss.level, Level::Site);
    assert_eq!(loss.bases as usize, quorums_in_backup);
    assert_eq!(loss.domains, ["backup"]);

    // A service that is down doesn't change the losses.
    let damaged = grown.with_up("m0", false).unwrap();
    assert_eq!(plan.safety(&before, &damaged, &options()).unwrap().losses, safety.losses);

    let other_mapping = bootstrap(&grown);
    assert!(plan.safety(&other_mapping, &grown, &options()).is_err());
}

#[test]
fn advice_keeps_quorums_out_of_a_growing_backup_site() {
    let has_quorum_in_backup = |after: &PrefixMapping| !bases_with(after, 2, 'b').is_empty();
    assert_advice_prevents(&sites(6, 4), has_quorum_in_backup);
}

#[test]
fn advice_keeps_whole_bases_out_of_a_growing_main_site() {
    let has_whole_base_in_main = |after: &PrefixMapping| !bases_with(after, 3, 'm').is_empty();
    assert_advice_prevents(&sites(9, 3), has_whole_base_in_main);
}

/// Grows a cluster of 6 and 3 hosts. The usual plan has to expose bases to the harm, and the plan
/// of the first advice must not.
#[track_caller]
fn assert_advice_prevents(grown: &Topology, is_exposed: impl Fn(&PrefixMapping) -> bool) {
    let before = bootstrap(&sites(6, 3));
    let usual_plan = before.rebalance(grown, &options()).unwrap();
    assert!(usual_plan.moves() > 0);
    assert!(is_exposed(&before.apply(&usual_plan).unwrap()));
    assert!(!usual_plan.safety(&before, grown, &options()).unwrap().is_kept());

    let setup = meta0::files::Setup::new(grown.clone(), before, options());
    let review = setup.review(&meta0::review::Wish::rebalance()).unwrap();
    let capped = &review.advice[0].review;
    assert!(capped.plan.moves() > 0);
    assert!(!is_exposed(&capped.after));
    assert!(capped.safety.is_kept());
}
