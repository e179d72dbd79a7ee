//! A run that stops ends soon, and its report is whole.

use std::time::Duration;

use meta0::run::{Next, Run, RunError, RunMark, RunOptions};

use super::containers;
use super::defect::Defect;
use super::draining::Runs;
use super::examples::{mapping, moving, options};
use super::moment::Moment;
use super::schedule::Incident;
use super::stage::{ADDRESSES, Stage};
use crate::depth;
use crate::namespace::{Request, Settings};

/// The number of time-outs for which a run waits if meta0 has no master. Two of them belong to its checks.
fn waits(options: RunOptions, incidents: &[(Moment, Incident)]) -> u64 {
    let mut player = moving("A0: b c d", Settings::default());
    player.stage.namespace.defects.is_meta0_masterless = true;
    let options = options.mark(RunMark::new("plan", "here", 0));
    let mut run = meta0::run::Run::new(&player.stage.plan, &options);
    let report = player.drive_through(&mut run, incidents).unwrap().unwrap().unwrap();
    assert_eq!((report.done, report.left), (0, 1));
    assert_eq!(player.struck, incidents.len());
    let namespace = &player.stage.namespace;
    namespace.now().as_secs() / namespace.settings.election_timeout.as_secs()
}

#[test]
fn a_stopped_run_waits_only_for_the_request_that_is_under_way() {
    let stop = (Moment::At("list, compare meta0".to_owned()), Incident::Stop);
    assert_eq!(waits(options(), &[stop]), 3);
}

#[test]
fn a_run_that_has_given_up_on_meta0_stores_no_mark() {
    assert_eq!(waits(options().patience(Duration::from_secs(5)), &[]), 4);
}

#[test]
fn a_stop_after_a_receiver_has_failed_does_not_hide_its_copy_of_a_container() {
    let base = containers::base(0);
    let play = |incidents: &[_]| {
        let mut player = containers::player(1);
        let mut runs = Runs::of([containers::moving("a:1", None)]);
        let report = player.drive(&mut runs, incidents).unwrap().unwrap().unwrap();
        (player, report, runs.handled)
    };
    let (calm, ..) = play(&[]);
    let new_peers = calm.stage.namespace.row(base) - calm.stage.subjects[0].old;
    let receiver = new_peers.iter().next().unwrap();
    let link = calm.routes.iter().position(|route| route == "reference/force").unwrap();
    let failure = (link, Incident::Defect(Defect::Stopped(receiver)));
    let later_requests = play(&[failure]).0.routes.len() - link;

    for gap in (1..later_requests).step_by(depth::pick(7, 1)) {
        let (player, report, handled) = play(&[failure, (gap, Incident::Stop)]);
        assert!(player.stage.namespace.holders(base).has(receiver));
        let is_named = handled.iter().any(|it| it.old_copies.contains_key(ADDRESSES[receiver]));
        assert!(is_named, "{gap}: {handled:?}");
        assert_eq!(report.done + report.left, 1, "{gap}");
        assert!(report.done == 1 || report.stopped, "{gap}");
    }
}

#[test]
fn of_two_runs_that_begin_together_only_one_goes_on() {
    // The other run has seen no mark. It stores its own after this many further turns.
    for delay in 0..3 {
        let Stage { mut namespace, plan, .. } = moving("12: b c d", Settings::default()).stage;
        let mut run = Run::new(&plan, &options().mark(RunMark::new("own", "here", 1000)));
        let (mut rival, mut turns) = (None, 0);
        let result = loop {
            match run.next(namespace.now()) {
                Next::Send(call) => {
                    let (path, body) = (call.path(), call.body().unwrap_or_default());
                    let request =
                        Request { proxy: 0, method: call.method(), path: &path, body: &body };
                    let reply = namespace.request(request);
                    run.answer(&call, call.request().answer(reply.http, reply.body.as_bytes()));
                    if rival.is_none() && body.contains("sys.meta0.run") {
                        rival = Some((path, body.replace("own", "other")));
                    }
                }
                Next::Wait(time) => namespace.pass(time),
                Next::Confirm(_) => {}
                Next::Done(result) => break result,
            }
            if let Some((path, body)) = &rival {
                if turns == delay {
                    namespace.request(Request { proxy: 0, method: "POST", path, body });
                }
                turns += 1;
            }
        };
        assert!(
            matches!(&result, Err(RunError::Running { mark }) if mark.plan == "other"),
            "{result:?}"
        );
        assert_eq!(namespace.mapping(), mapping(2, ""));
    }
}
