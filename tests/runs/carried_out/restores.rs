//! A base without a quorum is restored only on request.

use meta0::run::Hindrance;

use super::examples::{complete, mapping, options, player, run};
use super::player::Player;
use crate::namespace::{Release, Settings};

/// `c` misses writes to the base `A0`, and then `a` and `b` stop. The base `B0` has other services.
fn with_survivor_behind(release: Release) -> Player {
    let before = mapping(2, "B0: c d e");
    let plan = before.diff(&mapping(2, "A0: c d e | B0: c d f"), None).unwrap();
    let mut player = player(&before, plan, Settings { release, ..Settings::default() });
    let (base, namespace) = (player.stage.subjects[0].base, &mut player.stage.namespace);
    namespace.stop("c:1");
    namespace.write(0, base).unwrap();
    namespace.stop("a:1");
    namespace.stop("b:1");
    namespace.start("c:1");
    player
}

#[test]
fn by_default_it_waits_for_its_services_and_the_other_bases_move() {
    for release in Release::SUPPORTED {
        let mut player = with_survivor_behind(release);
        let base = player.stage.subjects[0].base;
        let before = player.stage.namespace.describe(base);

        let report = run(&mut player, &options()).unwrap();

        assert_eq!((report.done, report.left), (1, 2), "{release:?}");
        let [stuck] = &report.stuck[..] else { panic!("{report}") };
        assert_eq!((stuck.base, &stuck.reason), (base, &Hindrance::Unrestored));
        assert_eq!(stuck.restart, ["a:1", "b:1"]);
        let namespace = &mut player.stage.namespace;
        assert_eq!(namespace.describe(base), before);
        assert_eq!(namespace.leftovers(base), [""; 0]);

        namespace.start("a:1");
        namespace.start("b:1");
        complete(&mut player, options(), false);
        assert!(player.watch.excused().is_empty());
    }
}

#[test]
fn a_restore_loses_what_the_survivor_lacks() {
    let mut player = with_survivor_behind(Release::Master);
    player.watch.may_restore = true;

    complete(&mut player, options().restore(true), false);

    assert_eq!(player.stage.namespace.lost(player.stage.subjects[0].base), 1);
}
