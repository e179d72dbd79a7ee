//! A run looks at the disks, and measures the size of a base.

use std::time::Duration;

use itertools::Itertools;
use meta0::input::Bytes;
use meta0::proxy::{self, Answer, Meta0Request};
use meta0::run::{Call, Hindrance, Next, Preview, Run, RunOptions, RunReport};
use meta0::{PrefixMapping, RebalanceOptions, Topology};
use serde_json::{Map, json};

use super::examples::{complete, mapping, moving, options, player, run};
use super::player::Player;
use crate::namespace::{Namespace, Request, Settings};
use crate::notation::{filled, topology};

const MOVES: &str = "10: b c d | 20: b c e | 30: b c d | 40: b c e";

fn reads_space(call: &Call) -> bool {
    matches!(call.request(), proxy::Request::Meta0(Meta0Request::ServicesWithStats { .. }))
}

/// Runs the plan of a player. `intercept` sees each request first, and can answer it.
fn drive(
    player: &mut Player,
    options: &RunOptions,
    mut intercept: impl FnMut(&mut Namespace, &Call) -> Option<Answer>,
) -> (Preview, RunReport) {
    let mut run = Run::new(&player.stage.plan, options);
    let namespace = &mut player.stage.namespace;
    let mut shown = Preview::default();
    loop {
        match run.next(namespace.now()) {
            Next::Send(call) => {
                let answer = intercept(namespace, &call).unwrap_or_else(|| {
                    let (path, body) = (call.path(), call.body().unwrap_or_default());
                    let request = Request {
                        proxy: call.proxy(),
                        method: call.method(),
                        path: &path,
                        body: &body,
                    };
                    let reply = namespace.request(request);
                    call.request().answer(reply.http, reply.body.as_bytes())
                });
                run.answer(&call, answer);
            }
            Next::Wait(time) => namespace.pass(time),
            Next::Confirm(preview) => shown = *preview,
            Next::Done(result) => return (shown, result.unwrap()),
        }
    }
}

fn stuck_at_full_disks(report: &RunReport) -> Vec<String> {
    let describe = |stuck: &meta0::run::StuckBase| match &stuck.reason {
        Hindrance::FullDisk { service, .. } if !stuck.half_changed => {
            format!("{} {service}", stuck.base)
        }
        reason => panic!("{reason}"),
    };
    report.stuck.iter().map(describe).collect()
}

#[test]
fn a_run_leaves_out_the_moves_to_a_full_disk_until_it_has_space_again() {
    let mut player = moving(MOVES, Settings::default());
    player.stage.namespace.set_free_space("d:1", 4);
    let (preview, report) = drive(&mut player, &options(), |_, call| {
        assert!(!call.body().unwrap_or_default().contains("d:1"), "{call:?}");
        None
    });
    assert_eq!(preview.full_receivers, ["d:1"]);
    assert_eq!((report.done, report.left), (2, 2));
    assert_eq!(stuck_at_full_disks(&report), ["10 d:1", "30 d:1"]);

    player.stage.namespace.set_free_space("d:1", 5);
    assert_eq!(drive(&mut player, &options(), |_, _| None).1.done, 2);
}

#[test]
fn a_run_sees_a_disk_fill_up_and_asks_at_most_once_a_minute() {
    let mut player = moving(MOVES, Settings::default());
    let mut readings = Vec::new();
    let (preview, report) = drive(&mut player, &options().batch(1).jobs(1), |namespace, call| {
        if reads_space(call) {
            readings.push(namespace.now());
        } else if readings.len() == 1 && call.path().contains("admin/has") {
            namespace.set_free_space("e:1", 4);
            namespace.pass(Duration::from_secs(60));
        }
        None
    });
    assert!(preview.full_receivers.is_empty());
    assert!(stuck_at_full_disks(&report).contains(&"40 e:1".to_owned()), "{report:?}");
    assert!(
        readings.iter().tuple_windows().all(|(one, next)| *next >= *one + Duration::from_secs(60))
    );
}

#[test]
fn a_disk_that_the_plan_has_opened_gets_its_bases() {
    let before = mapping(1, "");
    let listed = topology("a:1=h0.v b:1=h1.v c:1=h2.v");
    let full = meta0::Service::new("d:1", "h3.v".parse().unwrap()).with_free_space(4);
    let cluster = listed.with(full.with_max_load(2.try_into().ok())).unwrap();
    let plan = before.rebalance(&cluster, &RebalanceOptions::default()).unwrap();
    let mut player = player(&before, plan, Settings::default());
    player.stage.namespace.set_free_space("d:1", 4);
    assert_eq!(complete(&mut player, options(), false).done, 2);
}

#[test]
fn a_rollback_fills_no_full_disk() {
    let mut player = moving("10: b c d", Settings::default());
    complete(&mut player, options(), false);
    player.stage.namespace.set_free_space("a:1", 0);
    assert_eq!(stuck_at_full_disks(&run(&mut player, &options().back(true)).unwrap()), ["10 a:1"]);
}

#[test]
fn a_run_without_statistics_goes_on_and_says_so() {
    let mut player = moving(MOVES, Settings::default());
    let (preview, report) = drive(&mut player, &options(), |_, call| {
        reads_space(call)
            .then(|| call.request().answer(503, br#"{"status": 503, "message": "no conscience"}"#))
    });
    assert!(preview.lacks_statistics && !preview.has_risks());
    assert!(report.lacks_statistics && report.is_complete());
}

/// Measures a namespace in which `files` gives the number of services with a file of each base, and a file has
/// `pages` of 1000 bytes. Also returns the number of bases that were read.
fn measure(
    mapping: &PrefixMapping,
    files: fn(usize) -> usize,
    pages: Option<u32>,
) -> (Option<Bytes>, usize) {
    let cluster: Topology = topology("a=h1.v b=h2.v c=h3.v d=h4.v e=h5.v");
    let mut run = Run::measure_bases(mapping, &cluster, &options());
    let mut reads = 0;
    loop {
        let call = match run.next(Duration::ZERO) {
            Next::Send(call) => call,
            Next::Confirm(preview) => return (preview.base_size, reads),
            next => panic!("{next:?}"),
        };
        let body = match call.request() {
            proxy::Request::Has { base, services, .. } => {
                let status = |place| if place < files(base.index()) { 200 } else { 431 };
                let answers = services.iter().enumerate();
                json!(
                    answers
                        .map(|(place, name)| (
                            name.clone(),
                            json!({"status": {"status": status(place)}})
                        ))
                        .collect::<Map<_, _>>()
                )
            }
            proxy::Request::Properties { .. } => {
                reads += 1;
                let mut system = json!({"version:main.users": "2:0"});
                if let Some(pages) = pages {
                    system["stats.page_count"] = json!(pages.to_string());
                    system["stats.page_size"] = json!("1000");
                }
                json!({"properties": {}, "system": system})
            }
            request => panic!("{request:?}"),
        };
        run.answer(&call, call.request().answer(200, body.to_string().as_bytes()));
    }
}

#[test]
fn the_size_of_a_base_is_the_mean_of_16_bases_of_which_those_without_a_file_are_empty() {
    let three = filled(2, &["a", "b", "c"], "");
    assert_eq!(measure(&three, |_| 3, Some(8)), (Some(Bytes(8000)), 16));
    assert_eq!(
        measure(&three, |base| if base < 64 { 2 } else { 0 }, Some(8)),
        (Some(Bytes(2000)), 4)
    );
    assert_eq!(measure(&three, |_| 0, Some(8)), (Some(Bytes(0)), 0));
}

#[test]
fn no_base_is_read_whose_files_are_single_or_no_majority() {
    let three = filled(2, &["a", "b", "c"], "");
    assert_eq!(
        measure(&three, |base| if base < 64 { 3 } else { 1 }, Some(8)),
        (Some(Bytes(8000)), 4)
    );
    assert_eq!(measure(&filled(2, &["a"], ""), |base| usize::from(base < 64), Some(8)), (None, 0));
    assert_eq!(measure(&filled(2, &["a", "b", "c", "d", "e"], ""), |_| 2, Some(8)), (None, 0));
}

#[test]
fn a_version_without_sizes_gets_one_read() {
    assert_eq!(measure(&filled(2, &["a", "b", "c"], ""), |_| 3, None), (None, 1));
}
