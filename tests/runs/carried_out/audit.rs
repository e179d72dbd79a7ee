//! An audit of a model of a namespace, judged by the files on its disks.

use std::collections::BTreeMap;
use std::time::Duration;

use meta0::Base;
use meta0::run::{Audit, Call, Hindrance, Next, Retention, Run, RunOptions, RunReport};
use proptest::prelude::*;
use proptest::sample::{select, subsequence};

use crate::depth;
use crate::namespace::{Faults, Namespace, Release, Request, Set, Settings};
use crate::notation::{digits, filled};

const SERVICES: [&str; 5] = ["a:1", "b:1", "c:1", "d:1", "e:1"];
/// The mapping has all bases on this many of the first services. A file on another one is stray.
const REPLICAS: usize = 3;

fn base(index: usize) -> Base {
    digits(1).base(index).unwrap()
}

fn send(namespace: &mut Namespace, route: &str, base: Base, body: &str) {
    let path = &format!("/v3.0/NS/admin/{route}?type=meta1&cid={}", base.cid());
    let reply = namespace.request(Request { proxy: 0, method: "POST", path, body });
    namespace.pass(reply.takes);
    assert!(reply.http < 300, "{}", reply.body);
}

/// A namespace with 16 bases. Each entry of `used` creates a container in its base.
fn namespace(settings: Settings, used: &[usize]) -> Namespace {
    let mut namespace = Namespace::new(SERVICES, &filled(1, &SERVICES[..REPLICAS], ""), settings);
    for &index in used {
        _ = namespace.write(0, base(index));
    }
    namespace
}

fn add_stray(namespace: &mut Namespace, base: Base) {
    send(namespace, "copy", base, r#"{"from":"a:1","to":"d:1"}"#);
}

/// Sends one request of a run, and gives it the answer. Returns the time that the request takes.
fn exchange(run: &mut Run, namespace: &mut Namespace, call: &Call) -> Duration {
    let path = &call.path();
    let body = &call.body().unwrap_or_default();
    let reply = namespace.request(Request { proxy: 0, method: call.method(), path, body });
    run.answer(call, call.request().answer(reply.http, reply.body.as_bytes()));
    reply.takes
}

/// Answers a run until it asks for a confirmation, or ends.
fn play(run: &mut Run, namespace: &mut Namespace) -> Next {
    loop {
        let time = match run.next(namespace.now()) {
            Next::Send(call) => exchange(run, namespace, &call),
            Next::Wait(time) => time,
            pause => return pause,
        };
        namespace.pass(time);
    }
}

/// The first half of an audit, which only looks.
#[track_caller]
pub(super) fn survey(run: &mut Run, namespace: &mut Namespace) -> Audit {
    let Next::Confirm(preview) = play(run, namespace) else { panic!("no preview") };
    preview.audit.unwrap()
}

/// The second half of an audit, which repairs.
#[track_caller]
fn finish(run: &mut Run, namespace: &mut Namespace) -> RunReport {
    let Next::Done(result) = play(run, namespace) else { panic!("a second preview") };
    result.unwrap()
}

fn repair(namespace: &mut Namespace, options: &RunOptions) -> RunReport {
    let mut run = Run::audit(digits(1), SERVICES, options);
    survey(&mut run, namespace);
    finish(&mut run, namespace)
}

/// The audit of a namespace in which base 0 has no file, and each other base has some containers.
fn audit_with(containers: usize) -> Audit {
    let used: Vec<_> = (1..16).flat_map(|index| vec![index; containers]).collect();
    let mut run = Run::audit(digits(1), SERVICES, &RunOptions::new("NS"));
    survey(&mut run, &mut namespace(Settings::default(), &used))
}

#[test]
fn a_base_without_files_is_unused_if_the_others_have_few_containers() {
    let audit = audit_with(3);
    assert_eq!(audit.unused, [base(0)]);
    assert_eq!(audit.destroyed, []);
}

#[test]
fn a_base_without_files_is_destroyed_if_the_others_have_many_containers() {
    let audit = audit_with(20);
    assert_eq!(audit.unused, []);
    assert_eq!(audit.destroyed, [base(0)]);
}

#[test]
fn stray_files_that_can_be_a_whole_database_stay_until_they_are_given_up() {
    let mut namespace = namespace(Settings::default(), &[0]);
    add_stray(&mut namespace, base(0));
    send(&mut namespace, "copy", base(0), r#"{"from":"a:1","to":"e:1"}"#);
    let report = repair(&mut namespace, &RunOptions::new("NS"));
    assert!(
        report.old_copies.iter().map(|copy| copy.reason).eq([Retention::Kept; 2]),
        "{report:?}"
    );
    assert_eq!(namespace.holders(base(0)).len(), 5);
    assert!(repair(&mut namespace, &RunOptions::new("NS").remove_kept(true)).is_complete());
    assert_eq!(namespace.holders(base(0)).len(), 3);
}

/// A namespace with random damage. Services are given by their index.
#[derive(Debug, Clone)]
struct Case {
    seed: u64,
    release: Release,
    /// The bases that have a container.
    used: Vec<usize>,
    /// The used bases that get a stray file: see [`Case::used_base`].
    strays: Vec<usize>,
    /// The files that are deleted: a used base, and a service.
    deleted: Vec<(usize, usize)>,
    /// A service that misses a write in each used base.
    behind: Option<usize>,
    /// A service that is down during the audit.
    down: Option<usize>,
}

prop_compose! {
    fn cases()(
        seed in any::<u64>(),
        release in select(&Release::SUPPORTED[..]),
        used in subsequence((0..16).collect::<Vec<_>>(), 1..12),
        strays in prop::collection::vec(0..12_usize, 0..4),
        deleted in prop::collection::vec((0..12_usize, 0..REPLICAS), 0..14),
        behind in prop::option::of(0..REPLICAS),
        down in prop::option::weighted(0.3, 0..SERVICES.len()),
    ) -> Case {
        Case { seed, release, used, strays, deleted, behind, down }
    }
}

proptest! {
    #![proptest_config(depth::config(1000))]

    #[test]
    fn an_audit_sees_the_disks_and_its_repair_loses_nothing(case in cases()) {
        let mut namespace = case.namespace();
        let before = namespace.clone();
        let mut run = Run::audit(digits(1), SERVICES, &RunOptions::new("NS"));

        let audit = survey(&mut run, &mut namespace);
        case.assert_survey_changes_nothing(&audit, &before, &namespace);
        case.assert_survey_matches_disks(&audit, &before);

        let surveyed = namespace.clone();
        let report = finish(&mut run, &mut namespace);
        for base in digits(1).bases() {
            assert_eq!(namespace.lost(base), before.lost(base), "{}", namespace.describe(base));
        }
        case.assert_repaired(&audit, &report, &surveyed, &namespace);
    }
}

impl Case {
    /// A position in `used`, which wraps around.
    fn used_base(&self, position: usize) -> Base {
        base(self.used[position % self.used.len()])
    }

    fn is_peer_down(&self) -> bool {
        self.down.is_some_and(|service| service < REPLICAS)
    }

    fn namespace(&self) -> Namespace {
        let settings = Settings { seed: self.seed, release: self.release, ..Settings::default() };
        let mut namespace = namespace(settings, &self.used);
        for &position in &self.strays {
            add_stray(&mut namespace, self.used_base(position));
        }
        if let Some(service) = self.behind {
            namespace.stop(SERVICES[service]);
            for &index in &self.used {
                _ = namespace.write(0, base(index));
            }
            namespace.start(SERVICES[service]);
        }
        // Otherwise the elections would replace the deleted files at once.
        for &index in &self.used {
            send(&mut namespace, "leave", base(index), "");
        }
        for &(position, service) in &self.deleted {
            namespace.delete_file(self.used_base(position), SERVICES[service]);
        }
        if let Some(service) = self.down {
            namespace.stop(SERVICES[service]);
        }
        namespace.settings.faults = Faults { failed_fetches: 10, ..Faults::default() };
        namespace
    }

    #[track_caller]
    fn assert_survey_changes_nothing(&self, audit: &Audit, before: &Namespace, after: &Namespace) {
        // If some base has no files, an audit reads the bases that have all theirs, as a client
        // does. Such a read may start an election.
        let reads_bases = !audit.unused.is_empty() && !self.is_peer_down();
        for base in digits(1).bases() {
            assert_eq!(after.holders(base), before.holders(base));
            let has_all_files = before.holders(base).has(0) && !audit.differing().contains(&base);
            if !(reads_bases && has_all_files) {
                assert_eq!(after.describe(base), before.describe(base));
            }
        }
    }

    /// The audit lists the missing and the stray files of all services that are up.
    #[track_caller]
    fn assert_survey_matches_disks(&self, audit: &Audit, disks: &Namespace) {
        let mut missing: BTreeMap<String, Vec<Base>> = BTreeMap::new();
        let mut stray: BTreeMap<String, Vec<Base>> = BTreeMap::new();
        let up = (0..SERVICES.len()).filter(|&service| Some(service) != self.down);
        for base in digits(1).bases() {
            let has_file = |service: usize| disks.holders(base).has(service);
            let a_peer_has_file = up.clone().any(|service| service < REPLICAS && has_file(service));
            for service in up.clone() {
                let address = SERVICES[service].to_owned();
                let is_peer = service < REPLICAS;
                if is_peer && !has_file(service) && a_peer_has_file {
                    missing.entry(address).or_default().push(base);
                } else if !is_peer && has_file(service) {
                    stray.entry(address).or_default().push(base);
                }
            }
        }
        assert_eq!(audit.missing, missing);
        assert_eq!(audit.stray, stray);
    }

    /// A repair changes only the bases that need it. If all services are up, it repairs all of
    /// these except the stranded ones.
    #[track_caller]
    fn assert_repaired(
        &self,
        audit: &Audit,
        report: &RunReport,
        before: &Namespace,
        after: &Namespace,
    ) {
        for base in digits(1).bases() {
            let state = after.describe(base);
            let needs_repair = audit.differing().contains(&base);
            let is_whole = (0..REPLICAS).all(|peer| before.holders(base).has(peer));
            if !needs_repair && is_whole {
                // The repair reads the peers of these copies, which may start an election.
                assert_eq!(after.holders(base), before.holders(base), "{state}");
            } else if !needs_repair || self.is_peer_down() || audit.stranded.contains(&base) {
                assert_eq!(state, before.describe(base));
            } else if self.down.is_none() {
                // Older releases can't compare a stray file.
                let kept =
                    if self.release < Release::Master { before.holders(base) } else { Set::EMPTY };
                assert_eq!(after.holders(base), after.row(base) | kept, "{state}");
                let writes_of = |service| &after.file(base, service).unwrap().writes;
                assert_eq!(writes_of(1), writes_of(0), "{state}");
                assert_eq!(writes_of(2), writes_of(0), "{state}");
            }
        }
        if self.down.is_none() {
            let stuck: Vec<_> = report.stuck.iter().map(|stuck| stuck.base).collect();
            assert_eq!(stuck, audit.stranded, "{report:?}");
        }
    }
}

#[test]
fn a_repair_leaves_kept_copies_and_half_done_changes() {
    let mut namespace = namespace(Settings::default(), &[1, 2]);
    let kept = base(1);
    let growing = base(2);
    send(&mut namespace, "set_properties", kept, r#"{"system":{"sys.meta0.kept":"d:1"}}"#);
    let four_peers = r#"{"system":{"sys.peers":"a:1,b:1,c:1,d:1"}}"#;
    send(&mut namespace, "set_properties", growing, four_peers);
    add_stray(&mut namespace, kept);
    add_stray(&mut namespace, growing);

    let report = repair(&mut namespace, &RunOptions::new("NS"));
    assert_eq!(report.stuck[0].base, growing);
    assert_eq!(report.stuck[0].reason, Hindrance::OtherPeers);
    assert_eq!(report.old_copies[0].reason, Retention::Kept);
    assert_eq!(namespace.holders(kept).len(), 4);
    assert_eq!(namespace.holders(growing).len(), 4);

    repair(&mut namespace, &RunOptions::new("NS").remove_kept(true));
    assert_eq!(namespace.holders(kept).len(), 3);
    assert_eq!(namespace.holders(growing).len(), 4);
}

#[test]
fn a_repair_that_is_stopped_before_it_begins_is_not_done() {
    let mut namespace = namespace(Settings::default(), &[1]);
    add_stray(&mut namespace, base(1));
    let mut run = Run::audit(digits(1), SERVICES, &RunOptions::new("NS"));
    survey(&mut run, &mut namespace);

    let Next::Send(flush) = run.next(namespace.now()) else { panic!("no request") };
    exchange(&mut run, &mut namespace, &flush);
    let Next::Send(first_look) = run.next(namespace.now()) else { panic!("no request") };
    run.stop();
    exchange(&mut run, &mut namespace, &first_look);

    let report = finish(&mut run, &mut namespace);
    assert_eq!(report.done, 0);
    assert_eq!(report.left, 1);
    assert!(report.stopped);
}
