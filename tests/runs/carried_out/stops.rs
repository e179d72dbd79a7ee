//! A run that stops ends soon, and its report is whole.

use std::assert_matches;
use std::time::Duration;

use meta0::Plan;
use meta0::proxy::Answer;
use meta0::run::{Call, Next, Run, RunError, RunMark, RunOptions, RunReport};

use super::containers;
use super::defect::Defect;
use super::draining::Runs;
use super::examples::{mapping, moving, options};
use super::moment::{Moment, name_of};
use super::schedule::Incident;
use super::stage::{ADDRESSES, Stage};
use crate::depth;
use crate::namespace::{Namespace, Request, Settings};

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

/// A run whose requests a test delivers one by one.
struct Stepped {
    run: Run,
    result: Option<Result<RunReport, RunError>>,
    /// A request that is on its way.
    held: Option<Call>,
    has_linked: bool,
}

impl Stepped {
    fn new(plan: &Plan, name: &str) -> Self {
        let run = Run::new(plan, &options().mark(RunMark::new(name, "here", 1000)));
        Self { run, result: None, held: None, has_linked: false }
    }

    /// Delivers requests, until the run ends or `holds` keeps one back.
    fn go(&mut self, namespace: &mut Namespace, mut holds: impl FnMut(&Call) -> bool) {
        while self.result.is_none() {
            match self.held.take().map_or_else(|| self.run.next(namespace.now()), Next::Send) {
                Next::Send(call) if holds(&call) => return self.held = Some(call),
                Next::Send(call) => {
                    let (path, body) = (call.path(), call.body().unwrap_or_default());
                    let request =
                        Request { proxy: 0, method: call.method(), path: &path, body: &body };
                    let reply = namespace.request(request);
                    self.has_linked |= name_of(&call) == "link";
                    self.run
                        .answer(&call, call.request().answer(reply.http, reply.body.as_bytes()));
                }
                Next::Wait(time) => namespace.pass(time),
                Next::Confirm(_) => {}
                Next::Done(result) => self.result = Some(result),
            }
        }
    }
}

fn is_store(call: &Call) -> bool {
    name_of(call) == "record in meta0"
}

#[test]
fn a_host_name_vouches_only_for_a_single_listed_proxy() {
    let unnamed = |named: &[&str]| {
        let mut player = moving("12: b c d", Settings::default());
        player.stage.namespace.listed_proxies = vec![("p:1".into(), true), ("q:1".into(), true)];
        match player.play(&options().proxy_addresses(named), &[]).unwrap().unwrap() {
            Err(RunError::UnnamedProxies { addresses, .. }) => addresses.join(" "),
            result => format!("complete: {}", result.unwrap().is_complete()),
        }
    };
    assert_eq!(unnamed(&["p:1,q:1"]), "p:1 q:1");
    assert_eq!(unnamed(&["p:1,q:1", "p:1"]), "q:1");
    assert_eq!(unnamed(&["p:1,unlisted:1", "q:1"]), "complete: true");
}

#[test]
fn a_run_does_not_go_on_if_another_has_overtaken_the_store_of_its_mark() {
    let Stage { mut namespace, plan, .. } = moving("12: b c d", Settings::default()).stage;
    let [mut slow, mut quick] = ["slow", "quick"].map(|name| Stepped::new(&plan, name));
    slow.go(&mut namespace, is_store);
    quick.go(&mut namespace, |call| name_of(call) == "copy");

    slow.go(&mut namespace, |_| false);
    quick.go(&mut namespace, |_| false);

    assert_matches!(slow.result, Some(Err(RunError::Running { mark })) if mark.plan == "quick");
    assert!(!slow.has_linked && quick.result.unwrap().unwrap().is_complete());
    let mut next = Stepped::new(&plan, "next");
    next.go(&mut namespace, |_| false);
    assert!(next.result.unwrap().is_ok());
}

#[test]
fn a_run_that_cannot_read_the_marks_after_storing_its_own_changes_nothing() {
    let Stage { mut namespace, plan, .. } = moving("12: b c d", Settings::default()).stage;
    let mut blind = Stepped::new(&plan, "blind");
    let mut has_stored = false;
    while blind.result.is_none() {
        blind.go(&mut namespace, |call| {
            // Only the read that follows a store fails.
            std::mem::replace(&mut has_stored, is_store(call)) && name_of(call) == "compare meta0"
        });
        if let Some(call) = blind.held.take() {
            blind.run.answer(&call, Answer::none("lost"));
        }
    }

    assert!(blind.result.unwrap().unwrap().failure.unwrap().contains("mark"));
    assert_eq!(namespace.mapping(), mapping(2, ""));
}

#[test]
fn a_suspended_run_sends_no_link_once_another_run_has_begun() {
    let Stage { mut namespace, plan, .. } = moving("12: b c d", Settings::default()).stage;
    let mut suspended = Stepped::new(&plan, "first");
    suspended.go(&mut namespace, |call| call.path().contains("admin/copy"));
    namespace.pass(Duration::from_mins(6));
    let mut later = Stepped::new(&plan, "second");
    later.go(&mut namespace, |call| name_of(call) == "link");
    assert!(later.result.is_none() && !suspended.has_linked);

    suspended.go(&mut namespace, |_| false);

    let failure = suspended.result.unwrap().unwrap().failure.unwrap();
    assert!(failure.contains("second on here") && !suspended.has_linked, "{failure}");
    namespace.pass(Duration::from_mins(2));
    later.go(&mut namespace, |_| false);
    assert!(later.result.unwrap().unwrap().is_complete());
}
