//! An audit of a model of a namespace, judged by the files on its disks.

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use meta0::Base;
use meta0::run::{Audit, Hindrance, Next, Retention, Run, RunOptions, RunReport};
use proptest::prelude::*;
use proptest::sample::{select, subsequence};
use proptest::test_runner::RngSeed;

use crate::depth;
use crate::namespace::{Faults, Namespace, Release, Request, Settings};
use crate::notation::{digits, filled};

const SERVICES: [&str; 5] = ["a:1", "b:1", "c:1", "d:1", "e:1"];

fn base(index: usize) -> Base {
    digits(1).base(index).unwrap()
}

fn send(namespace: &mut Namespace, route: &str, base: Base, body: &str) {
    let path = &format!("/v3.0/NS/admin/{route}?type=meta1&cid={}", base.cid());
    let reply = namespace.request(Request { proxy: 0, method: "POST", path, body });
    namespace.pass(reply.takes);
    assert!(reply.http < 300, "{}", reply.body);
}

/// Bases on the first three services, of which some are used.
fn namespace(settings: Settings, used: &[usize]) -> Namespace {
    let mut namespace = Namespace::new(SERVICES, &filled(1, &SERVICES[..3], ""), settings);
    for &index in used {
        _ = namespace.write(0, base(index));
    }
    namespace
}

fn add_stray(namespace: &mut Namespace, base: Base) {
    send(namespace, "copy", base, r#"{"from":"a:1","to":"d:1"}"#);
}

/// Answers a run until it has found or repaired all.
fn play(run: &mut Run, namespace: &mut Namespace) -> ControlFlow<RunReport, Audit> {
    loop {
        match run.next(namespace.now()) {
            Next::Send(call) => {
                let (path, body) = (&call.path(), &call.body().unwrap_or_default());
                let reply =
                    namespace.request(Request { proxy: 0, method: call.method(), path, body });
                namespace.pass(reply.takes);
                run.answer(&call, call.request().answer(reply.http, reply.body.as_bytes()));
            }
            Next::Wait(time) => namespace.pass(time),
            Next::Confirm(preview) => return ControlFlow::Continue(preview.audit.unwrap()),
            Next::Done(result) => return ControlFlow::Break(result.unwrap()),
        }
    }
}

fn repair(namespace: &mut Namespace, options: &RunOptions) -> RunReport {
    let mut run = Run::audit(digits(1), SERVICES, options);
    assert!(play(&mut run, namespace).is_continue());
    play(&mut run, namespace).break_value().unwrap()
}

#[test]
fn a_base_without_files_is_destroyed_if_all_others_have_many_containers() {
    for (containers, is_destroyed) in [(3, false), (20, true)] {
        let used: Vec<_> = (1..16).flat_map(|index| vec![index; containers]).collect();
        let mut namespace = namespace(Settings::default(), &used);
        let mut run = Run::audit(digits(1), SERVICES, &RunOptions::new("NS"));
        let audit = play(&mut run, &mut namespace).continue_value().unwrap();
        let mut lists = [audit.destroyed, audit.unused];
        lists.rotate_left(is_destroyed.into());
        assert_eq!(lists, [vec![], vec![base(0)]]);
    }
}

#[test]
fn stray_files_that_can_be_a_whole_database_stay_until_they_are_given_up() {
    let mut namespace = namespace(Settings::default(), &[0]);
    add_stray(&mut namespace, base(0));
    send(&mut namespace, "copy", base(0), r#"{"from":"a:1","to":"e:1"}"#);
    let report = repair(&mut namespace, &RunOptions::new("NS"));
    assert!(report.old_copies.iter().map(|it| it.reason).eq([Retention::Kept; 2]), "{report:?}");
    assert_eq!(namespace.holders(base(0)).len(), 5);
    assert!(repair(&mut namespace, &RunOptions::new("NS").remove_kept(true)).is_complete());
    assert_eq!(namespace.holders(base(0)).len(), 3);
}

proptest! {
    #![proptest_config(ProptestConfig {
        rng_seed: RngSeed::Fixed(0),
        ..depth::config(1000)
    })]

    #[test]
    fn an_audit_sees_the_disks_and_its_repair_loses_nothing(
        (seed, release) in (any::<u64>(), select(&Release::SUPPORTED[..])),
        used in subsequence((0..16).collect::<Vec<_>>(), 1..12),
        strays in prop::collection::vec(0..12_usize, 0..4),
        deleted in prop::collection::vec((0..12_usize, 0..3_usize), 0..14),
        behind in prop::option::of(0..3_usize),
        down in prop::option::weighted(0.3, 0..5_usize),
    ) {
        let mut namespace = namespace(Settings { seed, release, ..Settings::default() }, &used);
        let pick = |at: usize| base(used[at % used.len()]);
        for &at in &strays {
            add_stray(&mut namespace, pick(at));
        }
        if let Some(service) = behind {
            namespace.stop(SERVICES[service]);
            for &index in &used {
                _ = namespace.write(0, base(index));
            }
            namespace.start(SERVICES[service]);
        }
        // Otherwise the elections would replace the files at once.
        for &index in &used {
            send(&mut namespace, "leave", base(index), "");
        }
        for &(at, service) in &deleted {
            namespace.delete_file(pick(at), SERVICES[service]);
        }
        if let Some(service) = down {
            namespace.stop(SERVICES[service]);
        }
        namespace.settings.faults = Faults { failed_fetches: 10, ..Faults::default() };
        let before = namespace.clone();

        let mut run = Run::audit(digits(1), SERVICES, &RunOptions::new("NS"));
        let audit = play(&mut run, &mut namespace).continue_value().unwrap();
        // Beside a base without files, an audit reads bases that have all theirs, as a client does.
        let is_read = |base: &Base| {
            !audit.unused.is_empty() && down.is_none_or(|it| it >= 3) && before.holders(*base).has(0)
                && !audit.differing().contains(base)
        };
        for base in digits(1).bases() {
            prop_assert_eq!(namespace.holders(base), before.holders(base));
            prop_assert!(is_read(&base) || namespace.describe(base) == before.describe(base));
        }
        let mut expected = [BTreeMap::<_, Vec<_>>::new(), BTreeMap::new()];
        for base in digits(1).bases() {
            let seen = |service: usize| Some(service) != down && before.holders(base).has(service);
            for service in (0..5).filter(|&service| Some(service) != down) {
                let is_stray = service >= 3 && seen(service);
                if is_stray || service < 3 && !seen(service) && (0..3).any(seen) {
                    let bases = expected[usize::from(is_stray)].entry(SERVICES[service].to_owned());
                    bases.or_default().push(base);
                }
            }
        }
        prop_assert_eq!([audit.missing.clone(), audit.stray.clone()], expected);

        let surveyed = namespace.clone();
        let report = play(&mut run, &mut namespace).break_value().unwrap();
        for base in digits(1).bases() {
            let found = namespace.describe(base);
            prop_assert_eq!(namespace.lost(base), before.lost(base), "{}", found);
            let is_alone = down.is_some_and(|service| service < 3) || audit.stranded.contains(&base);
            if is_alone || !audit.differing().contains(&base) {
                prop_assert_eq!(found, surveyed.describe(base));
            } else if down.is_none() && report.stuck.iter().all(|stuck| stuck.base != base) {
                prop_assert_eq!(namespace.holders(base), namespace.row(base), "{}", found);
                let writes = |service| namespace.file(base, service).unwrap().writes.clone();
                prop_assert_eq!([writes(1), writes(2)], [writes(0), writes(0)], "{}", found);
            }
        }
        let stuck: Vec<_> = report.stuck.iter().map(|stuck| stuck.base).collect();
        prop_assert!(down.is_some() || stuck == audit.stranded, "{report:?}");
    }
}

#[test]
fn a_repair_leaves_kept_copies_and_half_done_changes() {
    let (mut namespace, options) = (namespace(Settings::default(), &[1, 2]), RunOptions::new("NS"));
    let (kept, growing) = (base(1), base(2));
    send(&mut namespace, "set_properties", kept, r#"{"system":{"sys.meta0.kept":"d:1"}}"#);
    send(
        &mut namespace,
        "set_properties",
        growing,
        r#"{"system":{"sys.peers":"a:1,b:1,c:1,d:1"}}"#,
    );
    add_stray(&mut namespace, kept);
    add_stray(&mut namespace, growing);

    let report = repair(&mut namespace, &options);
    assert_eq!((report.stuck[0].base, &report.stuck[0].reason), (growing, &Hindrance::OtherPeers));
    assert_eq!(report.old_copies[0].reason, Retention::Kept);
    assert_eq!([kept, growing].map(|base| namespace.holders(base).len()), [4, 4]);
    repair(&mut namespace, &options.remove_kept(true));
    assert_eq!([kept, growing].map(|base| namespace.holders(base).len()), [3, 4]);
}

#[test]
fn a_repair_that_is_stopped_before_it_begins_is_not_done() {
    let mut namespace = namespace(Settings::default(), &[1]);
    add_stray(&mut namespace, base(1));
    let mut run = Run::audit(digits(1), SERVICES, &RunOptions::new("NS"));
    assert!(play(&mut run, &mut namespace).is_continue());
    // The flush, and the first look at the base.
    for is_last in [false, true] {
        let Next::Send(call) = run.next(namespace.now()) else { panic!("a request") };
        if is_last {
            run.stop();
        }
        let (path, body) = (&call.path(), "");
        let reply = namespace.request(Request { proxy: 0, method: call.method(), path, body });
        run.answer(&call, call.request().answer(reply.http, reply.body.as_bytes()));
    }
    let report = play(&mut run, &mut namespace).break_value().unwrap();
    assert_eq!((report.done, report.left, report.stopped), (0, 1, true));
}
