//! Single runs: plans of the planner, the checks before the first change, and slow or stuck bases.

use std::assert_matches;
use std::time::Duration;

use itertools::Itertools;
use meta0::run::{Hindrance, Run, RunError, RunOptions, RunReport};
use meta0::{DecommissionOptions, Plan, PrefixMapping, RebalanceOptions, Rules};

use super::judge::{self, Way};
use super::moment::Moment;
use super::player::{Outcome, Player};
use super::schedule::Incident;
use super::stage::{ADDRESSES, Stage, topology};
use crate::depth;
use crate::namespace::{Faults, Namespace, PROXIES, Release, Request, Set, Settings};
use crate::notation::filled;

const SERVICES: usize = 6;

/// All bases are on `a`, `b` and `c`, except those of `others`.
pub(super) fn mapping(digits: u8, others: &str) -> PrefixMapping {
    let mut mapping = filled(digits, &ADDRESSES[..3], "");
    for row in others.split_terminator('|') {
        let (base, services) = row.split_once(':').unwrap();
        let base = crate::notation::base(mapping.digits(), base.trim());
        let services = services.split_whitespace().map(|name| format!("{name}:1"));
        mapping.assign_services(base, services.collect_vec().iter().map(String::as_str)).unwrap();
    }
    mapping
}

pub(super) fn player(before: &PrefixMapping, plan: Plan, settings: Settings) -> Player {
    Player::new(Stage::of_plan(SERVICES, before, plan, settings), 0)
}

/// A player whose plan gives bases of two digits these rows.
pub(super) fn moving(rows: &str, settings: Settings) -> Player {
    let before = mapping(2, "");
    player(&before, before.diff(&mapping(2, rows), None).unwrap(), settings)
}

pub(super) fn options() -> RunOptions {
    RunOptions::new("NS").proxies(PROXIES)
}

pub(super) fn run(player: &mut Player, options: &RunOptions) -> Outcome {
    player.play(options, &[]).unwrap().unwrap()
}

/// Runs a plan to its end, and judges each base.
#[track_caller]
pub(super) fn complete(player: &mut Player, options: RunOptions, ends_back: bool) -> RunReport {
    let report = run(player, &options.back(ends_back)).unwrap();
    assert!(report.is_complete(), "{report:?}");
    assert!(player.watch.risk.is_none(), "{:?}", player.watch.risk);
    let Stage { namespace, subjects, .. } = &mut player.stage;
    for subject in subjects {
        judge::finished(
            namespace,
            &mut player.watch,
            subject,
            Way { ends_back, removes_kept: false },
        )
        .unwrap();
    }
    report
}

/// The error of a run that has to end before it changes anything.
#[track_caller]
fn refusal(mut player: Player) -> RunError {
    let state = |Stage { namespace, subjects, .. }: &Stage| {
        let files = subjects.iter().cartesian_product(0..SERVICES);
        let files = files.map(|(subject, service)| namespace.file(subject.base, service).cloned());
        (namespace.mapping(), files.collect_vec())
    };
    let before = state(&player.stage);
    let error = run(&mut player, &options()).unwrap_err();
    assert!(state(&player.stage) == before, "{error}");
    error
}

#[test]
fn growth_drain_and_removal_of_replicas_go_forward_and_back() {
    let (before, cluster) = (mapping(1, ""), topology(SERVICES, Set::EMPTY));
    let rules = |replicas| Rules::new(replicas).unwrap();
    let plans = [
        before
            .rebalance(&cluster, &RebalanceOptions::new(rules(3)))
            .unwrap()
            .max_per_live_service(3, &before, &cluster),
        before.decommission(&cluster, ["a:1"], &DecommissionOptions::new(rules(3))).unwrap(),
        before.rebalance(&cluster, &RebalanceOptions::new(rules(2))).unwrap(),
    ];
    for plan in plans {
        let mut player = player(&before, plan, Settings::default());
        player.writes = 30;
        complete(&mut player, options().batch(6), false);
        complete(&mut player, options().batch(6), true);
        assert_eq!(player.stage.namespace.mapping(), before);
    }
}

#[test]
fn a_repair_without_enough_room_takes_bases_from_three_of_five_to_four_of_four() {
    let before = filled(1, &ADDRESSES[..5], "");
    let dead: Set = [3, 4].into_iter().collect();
    let closed = meta0::Service::new("x:1", "x.v0".parse().unwrap()).with_put_locked(true);
    let cluster = topology(SERVICES, dead).with(closed).unwrap();
    let plan = before.rebalance(&cluster, &RebalanceOptions::default()).unwrap();
    for release in Release::SUPPORTED {
        let mut player = player(&before, plan.clone(), Settings { release, ..Settings::default() });
        ADDRESSES[3..5].iter().for_each(|address| player.stage.namespace.stop(address));
        player.stage.dead = dead;
        player.writes = 30;
        assert_eq!(complete(&mut player, options(), false).done, 32);
        assert_eq!(
            player.stage.namespace.mapping(),
            filled(1, &[0, 1, 2, 5].map(|id| ADDRESSES[id]), "")
        );
    }
}

#[test]
fn bases_of_four_digits_move_on_each_supported_release() {
    // With `2211`, the base `1122` shows whether the keys are swapped. Equal rows don't show it.
    let telling = "1122: d e f |";
    for others in depth::pick(vec![telling], vec![telling, ""]) {
        let before = mapping(4, others);
        let plan =
            before.diff(&mapping(4, &format!("{others} 12AB: b c d | AB12: a b e")), None).unwrap();
        for release in depth::pick(vec![Release::Master], Release::SUPPORTED.to_vec()) {
            let mut player =
                player(&before, plan.clone(), Settings { release, ..Settings::default() });
            assert_eq!(complete(&mut player, options(), false).done, 2);
        }
    }
}

#[test]
fn a_namespace_with_other_digits_is_refused() {
    let mut player = moving("12: b c d", Settings::default());
    player.stage.namespace = Namespace::new(ADDRESSES, &mapping(3, ""), Settings::default());
    assert_matches!(refusal(player), RunError::OtherDigits { .. });
}

#[test]
fn a_namespace_without_replication_is_refused() {
    let player = moving("12: b c d", Settings { has_replication: false, ..Settings::default() });
    assert_matches!(refusal(player), RunError::NoReplication { .. });
}

#[test]
fn an_error_page_passes_no_check() {
    let old = Settings { release: Release::V5_2_2, ..Settings::default() };
    for settings in [Settings { has_replication: false, ..Settings::default() }, old] {
        for (first, pages) in (0..20).cartesian_product(1..5).step_by(depth::pick(13, 1)) {
            let gaps = std::iter::once(first).chain([1; 4]).take(pages);
            let incidents = gaps.map(|gap| (gap, Incident::PageInstead(502))).collect_vec();
            let outcome = moving("12: b c d", settings).play(&options(), &incidents);
            assert_matches!(outcome, Ok(Some(Err(_))), "{incidents:?}: {outcome:?}");
        }
    }
}

#[test]
fn the_empty_list_of_a_damaged_meta0_is_not_taken_for_the_mapping() {
    for intact_lists in 0..3 {
        let mut player = moving("12: b c d", Settings::default());
        player.intact_lists = intact_lists;
        let message = match run(&mut player, &options()) {
            Ok(report) => report.failure.unwrap(),
            Err(error) => error.to_string(),
        };
        assert!(message.contains("m0:1 can't read its table"), "{message}");
        let Stage { namespace, subjects, .. } = &player.stage;
        assert!(namespace.file(subjects[0].base, 0).is_some());
    }
}

#[test]
fn old_releases_are_refused_by_name() {
    for release in [Release::V4_2, Release::V4_7, Release::V5_2_2] {
        let error = refusal(moving("12: b c d", Settings { release, ..Settings::default() }));
        let is_named =
            matches!(&error, RunError::OldVersion { version, .. } if version == release.name());
        assert!(is_named, "{error}");
    }
}

#[test]
fn swapped_keys_are_refused_even_if_the_plan_fits_the_list() {
    // The proxy is older than the services, and the plan was made from its list.
    let (listed, real) = (mapping(4, "AB12: d e f"), mapping(4, "12AB: d e f"));
    let plan = listed.diff(&mapping(4, "AB12: a e f"), None).unwrap();
    let (release, reported_release) = (Release::V4_7, Some(Release::V4_8));
    let settings = Settings { release, reported_release, ..Settings::default() };
    let mut player = player(&listed, plan, settings);
    player.stage.namespace = Namespace::new(ADDRESSES, &real, settings);
    assert_matches!(refusal(player), RunError::SwappedKeys);
}

#[test]
fn another_mapping_is_refused() {
    for others in ["12: d e f", "34: d e f"] {
        let mut player = moving("12: b c d", Settings::default());
        player.stage.namespace =
            Namespace::new(ADDRESSES, &mapping(2, others), Settings::default());
        assert_matches!(refusal(player), RunError::OtherMapping { .. });
    }
}

#[test]
fn a_silent_proxy_is_refused() {
    for silent in 0..PROXIES {
        let mut player = moving("12: b c d", Settings::default());
        player.silent_proxy = Some(silent);
        assert_matches!(refusal(player), RunError::Proxy { proxy, .. } if proxy == silent);
    }
}

fn with_slow_copies(late_copies: u8) -> Player {
    let faults = Faults { slow_copies: 100, late_copies, ..Faults::default() };
    moving("12: b c d", Settings { faults, ..Settings::default() })
}

#[test]
fn a_slow_copy_that_arrives_is_not_repeated() {
    let mut player = with_slow_copies(100);
    assert_eq!(complete(&mut player, options(), false).slow_copies, 1);
    assert_eq!(player.watch.copies.len(), 1);
}

#[test]
fn a_slow_copy_is_not_repeated_while_it_can_arrive_and_the_message_names_the_setting() {
    let mut player = with_slow_copies(0);
    let report = run(&mut player, &options()).unwrap();
    let mut copies = player.watch.copies.iter().tuple_windows();
    assert!(copies.all(|(first, next)| *next >= *first + Duration::from_secs(60)));
    let [stuck] = &report.stuck[..] else { panic!("{report:?}") };
    assert_matches!(stuck.reason, Hindrance::SlowCopy { .. });
    assert!(stuck.reason.to_string().contains("proxy.outgoing.timeout.common"));
    player.stage.namespace.write(0, stuck.base).unwrap();
}

#[test]
fn a_stuck_base_does_not_stop_the_others() {
    let mut player = moving("12: b c d | 34: b c e | 56: b c f", Settings::default());
    player.stage.namespace.stop("d:1");
    let report = run(&mut player, &options().batch(1)).unwrap();
    let Stage { namespace, subjects, .. } = &mut player.stage;
    assert!(!report.is_complete());
    assert!(report.stuck.iter().map(|stuck| stuck.base).eq([subjects[0].base]));
    for (subject, ends_back) in subjects.iter().zip([true, false, false]) {
        judge::finished(
            namespace,
            &mut player.watch,
            subject,
            Way { ends_back, removes_kept: false },
        )
        .unwrap();
    }
}

#[test]
fn a_base_is_left_alone_while_a_peer_that_stays_is_down() {
    let mut player = moving("12: b c d | 34: a b d", Settings::default());
    player.stage.namespace.stop("c:1");
    let report = run(&mut player, &options()).unwrap();
    let [stuck] = &report.stuck[..] else { panic!("{report:?}") };
    assert_eq!(stuck.reason, Hindrance::Down { service: "c:1".to_owned() });
    assert_eq!((report.done, stuck.half_changed, player.watch.copies.len()), (1, false, 1));
    player.stage.namespace.start("c:1");
    complete(&mut player, options(), false);
}

#[test]
fn a_plan_made_from_the_empty_list_of_a_damaged_meta0_is_refused() {
    let plan =
        PrefixMapping::new(mapping(2, "").digits()).diff(&mapping(2, "12: d e f"), None).unwrap();
    let mut player = moving("12: b c d", Settings::default());
    (player.stage.plan, player.intact_lists) = (plan, 0);
    assert_eq!(refusal(player), RunError::DamagedMeta0 { service: "m0:1".to_owned() });
}

#[test]
fn a_run_that_is_asked_to_stop_leaves_no_base_half_changed() {
    for requests in (0..100).step_by(depth::pick(13, 1)) {
        let mut player = moving("12: b c d | 34: b c e | 56: b c f", Settings::default());
        player.play(&options().batch(1), &[(requests, Incident::Stop)]).unwrap().unwrap().unwrap();
        let Stage { namespace, subjects, .. } = &mut player.stage;
        for subject in subjects {
            let ends_back = namespace.row(subject.base) == subject.old;
            let verdict = judge::finished(
                namespace,
                &mut player.watch,
                subject,
                Way { ends_back, removes_kept: false },
            );
            assert!(verdict.is_ok(), "after {requests} requests: {verdict:?}");
        }
    }
}

#[test]
fn the_steps_of_a_plan_are_the_requests_of_a_run_in_which_all_goes_well() {
    // Which services a request names, and how often they are asked, depends on who is the master.
    let outline = |path: &str, body: &str| {
        let path = path.split("&service_id=").next().unwrap();
        // The name of a receiver comes with the times of election logs.
        let is_fixed = !path.contains("/copy") && !body.contains(r#""sys.meta0.copy":"d"#);
        // No step shows the requests for single meta0 services.
        let is_shown = !["/leave", "/forward/", "meta0&"].iter().any(|part| path.contains(part));
        is_shown.then(|| format!("{path} {}", if is_fixed { body } else { "" }))
    };
    let mut player = moving("12: b c d", Settings::default());
    player.sent = Some(Vec::new());
    // In the first 65 s of a run, a base waits for late links before its removal, and is read again.
    let delay = (Moment::At("compare meta0".to_owned()), Incident::Stall(65));
    let mut run = Run::new(&player.stage.plan, &RunOptions::new("NS").jobs(1));
    player.drive_through(&mut run, &[delay]).unwrap().unwrap().unwrap();
    let sent = player.sent.unwrap();
    let sent = sent.iter().filter_map(|[_, path, body]| outline(path, body)).dedup();
    // The delay makes the run read the mapping anew.
    let sent =
        sent.skip_while(|request| request.contains("/cache/flush/") || request.contains("list"));
    let (before, cluster) = (mapping(2, ""), topology(SERVICES, Set::EMPTY));
    let steps = player.stage.plan.steps(&before, &cluster, "NS").unwrap().filter_map(|step| {
        let path = [Some(step.route()), step.query()].into_iter().flatten().join("?");
        outline(&path, step.body().unwrap_or_default())
    });
    assert_eq!(sent.collect_vec(), steps.dedup().collect_vec());
}

#[test]
fn a_restoration_overwrites_the_file_of_its_receiver_unless_that_is_newer() {
    for is_newer in [false, true] {
        let mut player = moving("12: c d e", Settings::default());
        let (base, namespace) = (player.stage.subjects[0].base, &mut player.stage.namespace);
        if is_newer {
            namespace.stop("c:1");
        }
        namespace.write(0, base).unwrap();
        let path = format!("/v3.0/NS/admin/copy?type=meta1&cid={}", base.cid());
        let body = r#"{"from":"a:1","to":"d:1"}"#;
        namespace.request(Request { proxy: 0, method: "POST", path: &path, body });
        namespace.write(0, base).unwrap();
        namespace.stop("a:1");
        namespace.stop("b:1");
        namespace.start("c:1");
        let file = |player: &Player| player.stage.namespace.file(base, 3).cloned().unwrap();
        let before = file(&player);
        player.watch.may_restore = true;

        let report = run(&mut player, &options().restore(true)).unwrap();
        assert_eq!((report.is_complete(), file(&player) == before), (!is_newer, is_newer));
        if is_newer {
            assert_eq!(report.stuck[0].reason, Hindrance::Kept { service: "d:1".to_owned() });
            player.stage.namespace.start("a:1");
            player.stage.namespace.start("b:1");
            complete(&mut player, options(), false);
        }
        assert_eq!(player.stage.namespace.lost(base), 0);
    }
}

/// An older release needs many loads for each receiver.
#[test]
fn a_meta0_that_fails_during_the_checks_does_not_make_a_release_seem_older() {
    let loads = |lost_lists: &[(Moment, Incident)]| {
        let mut player = moving("12: b c d", Settings::default());
        let mut run = Run::new(&player.stage.plan, &options());
        assert!(
            player.drive_through(&mut run, lost_lists).unwrap().unwrap().unwrap().is_complete()
        );
        assert_eq!(player.preview.unwrap().meta0_failure.is_none(), lost_lists.is_empty());
        player.routes.iter().filter(|route| *route == "reference/show").count()
    };
    let lists = ["settings, settings, settings", "settings"];
    let lost_lists = lists.map(|names| (Moment::At(names.to_owned()), Incident::RequestLost));
    assert_eq!(loads(&lost_lists), loads(&[]));
}
