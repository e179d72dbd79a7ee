//! A base that has lost all its files gets no empty ones, which would hide the loss from an audit.

use itertools::iproduct;
use meta0::Base;
use meta0::run::{Audit, Run, RunOptions, RunReport};

use super::examples::{mapping, options, player, run};
use super::judge::kind_of;
use super::player::Player;
use crate::namespace::{Release, Set, Settings};

/// The plan moves the bases `A` and `B`. The others have this number of containers each, and `A` has
/// no file.
fn destroyed_among(containers: usize, release: Release) -> (Player, Base) {
    among(16, containers, release)
}

/// The same, if only the last `used` bases have containers.
fn among(used: usize, containers: usize, release: Release) -> (Player, Base) {
    let before = mapping(1, "");
    let plan = before.diff(&mapping(1, "A: b c d | B: b c d"), None).unwrap();
    let settings = Settings { release, has_short_links: true, ..Settings::default() };
    let mut player = player(&before, plan, settings);
    let (base, namespace) = (player.stage.subjects[0].base, &mut player.stage.namespace);
    for other in before.digits().bases().skip(16 - used).filter(|other| *other != base) {
        (0..containers).for_each(|_| namespace.write(0, other).unwrap());
    }
    for service in ["a:1", "b:1", "c:1"] {
        namespace.stop(service);
    }
    for service in ["a:1", "b:1", "c:1"] {
        namespace.delete_file(base, service);
        namespace.start(service);
    }
    namespace.events.clear();
    (player, base)
}

fn repair(player: &mut Player, options: &RunOptions) -> (Audit, RunReport) {
    let namespace = &player.stage.namespace;
    let mut run = Run::audit(namespace.mapping().digits(), namespace.listed(), options);
    let report = player.drive(&mut run, &[]).unwrap().unwrap().unwrap();
    (player.preview.take().unwrap().audit.unwrap(), report)
}

#[test]
fn a_repair_does_not_touch_it_and_each_audit_reports_it() {
    for release in Release::SUPPORTED {
        let (mut player, base) = destroyed_among(20, release);
        for _ in 0..2 {
            let (audit, report) = repair(&mut player, &options());

            assert_eq!(audit.destroyed, [base], "{release:?}");
            assert_eq!((report.done, report.other_peers), (0, vec![]), "{release:?}");
            assert_eq!(player.stage.namespace.holders(base), Set::EMPTY, "{release:?}");
        }
    }
}

#[test]
fn a_plan_moves_it_only_when_its_data_is_given_up() {
    for release in Release::SUPPORTED {
        let (mut player, base) = destroyed_among(20, release);

        let report = run(&mut player, &options()).unwrap();

        assert_eq!((report.done, report.left), (1, 1), "{release:?}");
        assert!(report.stuck.iter().map(|it| kind_of(&it.reason)).eq(["destroyed"]), "{report}");
        assert_eq!(repair(&mut player, &options()).0.destroyed, [base], "{release:?}");
        assert!(run(&mut player, &options().repaired(true)).unwrap().is_complete(), "{release:?}");
    }
}

#[test]
fn a_plan_moves_an_unused_base_if_the_others_have_few_containers() {
    for containers in [0, 3] {
        let (mut player, _) = destroyed_among(containers, Release::Master);

        assert!(run(&mut player, &options()).unwrap().is_complete(), "{containers}");
    }
}

#[test]
fn a_plan_refuses_it_exactly_if_the_audit_calls_it_destroyed() {
    let mut verdicts = [0, 0];
    for (used, containers) in iproduct!([5, 7, 10, 16], [3, 9, 20, 110]) {
        let (mut player, base) = among(used, containers, Release::Master);
        let is_destroyed = repair(&mut player, &options()).0.destroyed.contains(&base);

        let report = run(&mut player, &options()).unwrap();

        let is_refused = report.stuck.iter().any(|stuck| stuck.base == base);
        assert_eq!(is_refused, is_destroyed, "{used} bases with {containers} containers");
        verdicts[usize::from(is_refused)] += 1;
    }
    assert!(!verdicts.contains(&0), "{verdicts:?}");
}
