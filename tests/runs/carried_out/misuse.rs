//! Callers that mix up namespaces or runs, or lose calls.

use std::assert_matches;
use std::time::Duration;

use meta0::Plan;
use meta0::proxy::{Answer, Request};
use meta0::run::{Call, Next, Run, RunError, RunOptions};

use super::examples::{mapping, moving, options, run};
use super::player::{Outcome, Player};
use crate::namespace::{self, Settings};

fn plan() -> Plan {
    mapping(2, "").diff(&mapping(2, "00: a b d"), None).unwrap()
}

#[track_caller]
fn next_call(run: &mut Run) -> Call {
    let Next::Send(call) = run.next(Duration::ZERO) else { panic!("no call") };
    call
}

#[test]
fn a_plan_for_another_namespace_is_refused_before_any_request() {
    let mut refused = Run::new(&plan().with_namespace("PROD"), &RunOptions::new("LAB"));
    let error = RunError::OtherNamespace { plan: "PROD".into(), namespace: "LAB".into() };
    assert_eq!(error.to_string(), "the plan is for the namespace PROD, not LAB");
    assert_eq!(refused.next(Duration::ZERO), Next::Done(Err(error)));

    let mut player = moving("00: a b d", Settings::default());
    player.stage.plan = plan().with_namespace("NS");
    assert!(run(&mut player, &options()).unwrap().is_complete());
}

#[test]
fn the_answer_to_a_call_of_another_run_is_ignored() {
    let [mut run, mut other] = [(); 2].map(|()| Run::new(&plan(), &options()));
    let (own, foreign) = (next_call(&mut run), next_call(&mut other));
    assert_eq!(own, foreign);
    let digits = |it: &str| Answer::Properties([("ns.meta1_digits".into(), it.into())].into());
    run.answer(&foreign, digits("3"));
    assert_matches!(run.next(Duration::ZERO), Next::Wait(_));

    // A clone stands for its call.
    let clone = own.clone();
    drop(own);
    assert_matches!(run.next(Duration::from_secs(3600)), Next::Wait(_));
    run.answer(&clone, digits("2"));
    assert_eq!(next_call(&mut run).proxy(), 1);
}

/// Sends each request. A call that `is_lost` is then dropped, or else gets `instead` as its answer.
/// Returns the result, and the time and path of each request.
fn play(
    is_lost: impl Fn(usize, &Request) -> bool,
    instead: Option<&Answer>,
) -> (Outcome, Vec<(Duration, String)>) {
    let Player { mut stage, .. } = moving("00: a b d", Settings::default());
    let (mut run, mut sent) = (Run::new(&stage.plan, &options()), Vec::new());
    let namespace = &mut stage.namespace;
    let start = namespace.now();
    loop {
        let now = namespace.now().saturating_sub(start);
        assert!(now < Duration::from_secs(3600), "the run doesn't end");
        match run.next(now) {
            Next::Send(call) => {
                let (path, body) = (call.path(), call.body().unwrap_or_default());
                let (proxy, method) = (call.proxy(), call.method());
                let reply =
                    namespace.send(namespace::Request { proxy, method, path: &path, body: &body });
                let reply = namespace.receive(reply);
                if !is_lost(sent.len(), call.request()) {
                    run.answer(&call, call.request().answer(reply.http, reply.body.as_bytes()));
                } else if let Some(answer) = instead {
                    run.answer(&call, answer.clone());
                }
                sent.push((now, path));
            }
            Next::Wait(time) => namespace.pass(time),
            Next::Confirm(_) => {}
            Next::Done(outcome) => return (outcome, sent),
        }
    }
}

#[test]
fn a_dropped_call_counts_as_one_without_an_answer() {
    let none = Answer::none("the call was dropped");
    let (_, sent) = play(|_, _| false, None);
    for route in ["admin/copy", "admin/meta0_force", "admin/remove"] {
        let lost = sent.iter().position(|(_, path)| path.contains(route)).unwrap();
        let dropped = play(|number, _| number == lost, None);
        assert!(dropped.0.as_ref().unwrap().is_complete(), "{route}: {:?}", dropped.0);
        assert_eq!(dropped, play(|number, _| number == lost, Some(&none)), "{route}");
    }
}

#[test]
fn a_run_ends_even_if_calls_are_always_dropped() {
    assert_matches!(play(|_, _| true, None).0, Err(RunError::Proxy { proxy: 0, .. }));
    let (outcome, _) = play(|_, request| matches!(request, Request::Status { .. }), None);
    assert!(outcome.unwrap().has_problems());
}
