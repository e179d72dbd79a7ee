//! Enumerates what can be known of a database with five services, and checks each decision and each
//! permit against conditions in independent code.

mod conditions;
mod world;

use std::collections::BTreeSet;

use self::world::{SERVICES, World, for_each_world, name, peers, set};
use super::permit::{CopyFile, FetchFile, Link, RemoveFile, StorePeers};
use super::situation::situation;
use super::{Action, KeptCopies, decide};
use crate::cluster::Digits;
use crate::proxy::{DatabaseId, Request};
use crate::util::depth;

/// The largest step between worlds at which the sample has each kind of case.
const DEEP_STEP: usize = 211;

/// Panics unless the request of an action meets its condition. Returns its route, if it needs a permit.
fn judge(world: &World<'_>, action: Action) -> Option<&'static str> {
    let base = DatabaseId::Base(Digits::MAX.base(0)?);
    let request = match action {
        Action::StorePeers(permit) => permit.request(base),
        Action::Copy(permit) => permit.request(base),
        Action::Fetch(permit) => permit.request(base),
        Action::Remove(permit) => permit.request(base),
        Action::Link(permit) => {
            assert!(
                world.may_link(set(permit.new_row()), set(permit.kept())),
                "{permit:?} in {world:?}"
            );
            return Some("admin/meta0_force");
        }
        Action::Create(_) => {
            assert!(!world.also.is_container, "{world:?}");
            return None;
        }
        _ => return None,
    };
    let request = request.into_parts().0;
    let holds = match &request {
        Request::SetPeers { peers, kept, .. } => {
            let named = |entries: &Vec<_>| set(KeptCopies::read(entries.clone()).services);
            world.may_store(set(peers), kept.as_ref().map_or(world.also.kept[0], named))
        }
        Request::SetFinalPeers { peers, .. } => world.may_store(set(peers), world.also.kept[0]),
        Request::Copy { from, to, .. } => world.may_copy(set([from]), set([to])),
        Request::Fetch { service, .. } => world.may_fetch(set([service])),
        Request::Remove { service, .. } => world.may_remove(set([service])),
        _ => false,
    };
    assert!(holds, "{request:?} in {world:?}");
    Some(request.action())
}

/// Judges the decision in every `step`th world. Each request and each situation has to occur,
/// unless the sample is that of a quick run.
fn check_decisions(step: usize) {
    let mut requests = BTreeSet::new();
    let mut situations = BTreeSet::new();
    for_each_world(step, |world| {
        let facts = world.facts();
        let course = world.course();
        let goal = world.goal(&course);
        let actions = decide(&facts, &goal).actions;
        requests.extend(actions.into_iter().filter_map(|action| judge(world, action)));
        let situation = format!("{:?}", situation(&facts, &goal, &peers(world.row)));
        situations.insert(situation.split('(').next().unwrap().to_owned());
    });
    if step > DEEP_STEP {
        return;
    }
    assert_eq!(requests.len(), 5, "{requests:?}");
    // These worlds are examined, and none has a slave whose version hides other peers.
    situations.extend(["Unexamined", "SameVersionOtherPeers"].map(str::to_owned));
    let rows = include_str!("../mod.rs").lines().filter_map(|line| line.strip_prefix("//! | `"));
    let documented: BTreeSet<_> =
        rows.map(|row| row.split('`').next().unwrap().to_owned()).collect();
    assert_eq!(situations, documented);
}

/// Asks for every permit in every `step`th world, whatever a decision would do there.
fn check_permits(step: usize) {
    let mut granted = [0; 13];
    for_each_world(step, |world| {
        let facts = &world.facts();
        let course = world.course();
        let goal = &world.goal(&course);
        let mut grant = |check: usize, action: Result<Action, _>| {
            granted[check] +=
                usize::from(action.is_ok_and(|action| judge(world, action).is_some()));
        };
        let near = (0..SERVICES).map(|service| world.row ^ 1 << service);
        for next in near.chain(world.rows.iter().copied()).filter(|list| *list != 0).map(peers) {
            grant(0, StorePeers::check(facts, goal, &next).map(Action::StorePeers));
            grant(1, Link::check(facts, goal, &next).map(Action::Link));
            grant(2, Link::unused(facts, goal, &next).map(Action::Link));
            grant(3, Link::restore(facts, goal, &next).map(Action::Link));
        }
        for service in (0..SERVICES).map(name) {
            grant(4, CopyFile::check(facts, goal, &service).map(Action::Copy));
            grant(12, FetchFile::check(facts, &service).map(Action::Fetch));
            grant(5, RemoveFile::check(facts, goal, &service).map(Action::Remove));
        }
        grant(6, Link::to_master(facts).map(Action::Link));
        grant(7, Link::start_empty(facts, goal).map(Action::Link));
        grant(8, Link::readdress(facts, goal).map(Action::Link));
        grant(9, Link::back_to_data(facts, goal).map(Action::Link));
        grant(10, StorePeers::after_link(facts, goal).map(Action::StorePeers));
        grant(11, StorePeers::back_to_data(facts, goal).map(Action::StorePeers));
    });
    assert!(step > DEEP_STEP || !granted.contains(&0), "{granted:?}");
}

#[test]
fn decisions_meet_the_conditions() {
    check_decisions(depth::pick(20_011, 101));
}

#[test]
fn permits_meet_the_conditions() {
    check_permits(depth::pick(60_013, DEEP_STEP));
}

#[test]
#[ignore = "takes minutes; `.ci/search` runs it"]
fn many_decisions_meet_the_conditions() {
    check_decisions(11);
}

#[test]
#[ignore = "takes minutes; `.ci/search` runs it"]
fn many_permits_meet_the_conditions() {
    check_permits(37);
}
