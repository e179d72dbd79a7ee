//! A dead service returns with the best file of a database.
//!
//! In other schedules a majority of the files survives, so the row has each write of a dropped
//! service. Here `a` dies, and the other files lose writes. The [watch](super::watch) fails each
//! request that destroys the last copy of a write.

use std::time::Duration;

use itertools::iproduct;
use meta0::Base;
use meta0::meta2::{Container, Maintenance, Operation};
use meta0::run::{Run, RunOptions};
use proptest::prelude::*;
use proptest::sample::select;
use serde_json::{Value, json};

use super::draining::Runs;
use super::examples::{mapping, options, player, run};
use super::judge::Verdict;
use super::moment::Moment;
use super::operator::CALM;
use super::player::Player;
use super::schedule::{Incident, legs};
use super::stage::Stage;
use crate::depth;
use crate::namespace::{Damage, Deletion, Id, Namespace, Release, Request, Sequel, Set, Settings};

/// The service `a`.
const DEAD: Id = 0;

/// What happens to the other files while `a` is away.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Loss {
    Nothing,
    /// `c` was behind, and `b` loses its file.
    Older,
    EmptyBeforeRepair,
    EmptyAfterRepair,
    /// The repair is stuck as `may_be_damaged`. The files become empty, and are declared repaired.
    DeclaredRepaired,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Command {
    /// The plan or the move that replaces `a` by `d`.
    Replace,
    /// The opposite, whose copy would overwrite the file on `a`.
    Back,
    Audit,
}

struct Story {
    player: Player,
    base: Base,
}

impl Story {
    fn of_base(loss: Loss, release: Release) -> Self {
        Self::new(loss, Settings { release, ..Settings::default() })
    }

    fn of_container(loss: Loss, release: Release) -> Self {
        Self::new(loss, Settings { release, has_containers: true, ..Settings::default() })
    }

    /// `a` dies, is replaced, and returns.
    fn new(loss: Loss, settings: Settings) -> Self {
        let mut story = Self::until_repair(loss, settings);
        story.run(Command::Replace, &options().repaired(loss == Loss::DeclaredRepaired));
        if loss == Loss::EmptyAfterRepair {
            story.empty_live_files();
        }
        assert!(!story.player.stage.namespace.row(story.base).has(DEAD));
        story.namespace().start("a:1");
        story
    }

    fn until_repair(loss: Loss, settings: Settings) -> Self {
        let before = mapping(1, "");
        let plan = before.diff(&mapping(1, "A: b c d"), None).unwrap();
        let player = player(&before, plan, Settings { has_short_links: true, ..settings });
        let base = player.stage.subjects[0].base;
        let mut story = Self { player, base };
        if loss == Loss::Older {
            story.namespace().stop("c:1");
        }
        story.write(5);
        story.namespace().stop("a:1");
        match loss {
            Loss::Nothing => story.write(1),
            Loss::Older => {
                story.namespace().delete_file(base, "b:1");
                story.namespace().start("c:1");
            }
            Loss::EmptyBeforeRepair => story.empty_live_files(),
            Loss::EmptyAfterRepair => {}
            Loss::DeclaredRepaired => {
                story.damage_live_files();
                let result = story.run(Command::Replace, &options());
                assert!(result.to_string().contains("damaged"), "{result}");
                story.empty_live_files();
                // New writes hide the loss from a comparison of versions.
                story.write(10);
            }
        }
        story
    }

    fn namespace(&mut self) -> &mut Namespace {
        &mut self.player.stage.namespace
    }

    fn write(&mut self, count: usize) {
        for _ in 0..count {
            self.player.stage.namespace.write(0, self.base).unwrap();
        }
    }

    fn damage_live_files(&mut self) {
        let namespace = &mut self.player.stage.namespace;
        for service in (namespace.row(self.base) & namespace.up()).iter() {
            namespace.damage_file(self.base, service, Damage::Visible);
        }
    }

    fn empty_live_files(&mut self) {
        self.damage_live_files();
        self.player.stage.namespace.query_all_pages(self.base);
    }

    /// The report, or the result for the container, as JSON.
    fn disturb(
        &mut self,
        command: Command,
        options: &RunOptions,
        incidents: &[(Moment, Incident)],
    ) -> Verdict<Value> {
        let Stage { namespace, plan, .. } = &self.player.stage;
        if namespace.settings.has_containers {
            let [from, to] = if command == Command::Back { ["d:1", "a:1"] } else { ["a:1", "d:1"] };
            let operation = Operation::Move { from: from.into(), to: Some(to.into()) };
            let container: Container = self.base.cid().parse().unwrap();
            let mut runs = Runs::of([Maintenance::new(operation, options, 0).of([container])]);
            self.player.drive_through(&mut runs, incidents)?;
            return Ok(json!(runs.handled.first()));
        }
        let mut run = match command {
            Command::Replace => Run::new(plan, options),
            Command::Back => Run::new(plan, &options.clone().back(true)),
            Command::Audit => Run::audit(plan.digits(), namespace.listed(), options),
        };
        let outcome = self.player.drive_through(&mut run, incidents)?;
        Ok(json!(outcome.and_then(Result::ok)))
    }

    #[track_caller]
    fn run(&mut self, command: Command, options: &RunOptions) -> Value {
        self.disturb(command, options, &[]).unwrap()
    }

    fn has_old_file(&self) -> bool {
        self.player.stage.namespace.holders(self.base).has(DEAD)
    }

    /// The command spares the file on `a`, which has writes that the row lacks.
    #[track_caller]
    fn assert_kept(&mut self, command: Command) -> Value {
        let result = self.run(command, &options());
        assert!(self.player.stage.namespace.lost(self.base) > 0);
        assert!(self.has_old_file());
        assert!(result.to_string().contains(r#""kept""#), "{result}");
        result
    }
}

#[test]
fn the_file_of_a_peer_that_was_down_at_a_declared_repair_is_kept() {
    for release in Release::SUPPORTED {
        Story::of_base(Loss::DeclaredRepaired, release).assert_kept(Command::Replace);
        Story::of_base(Loss::DeclaredRepaired, release).assert_kept(Command::Audit);
        Story::of_container(Loss::DeclaredRepaired, release).assert_kept(Command::Replace);
    }
}

#[test]
fn a_declared_repair_keeps_the_file_wherever_it_is_interrupted() {
    let incidents = [Incident::Kill, Incident::RequestLost, Incident::ReplyLost];
    let cases = iproduct!(0..110, incidents, [false, true]);
    for (requests, incident, has_containers) in cases.step_by(depth::pick(53, 1)) {
        let settings = Settings { has_containers, ..Settings::default() };
        let mut story = Story::until_repair(Loss::DeclaredRepaired, settings);
        let repaired = options().repaired(true);
        story.disturb(Command::Replace, &repaired, &[(Moment::After(requests), incident)]).unwrap();
        story.run(Command::Replace, &repaired);
        story.namespace().start("a:1");
        story.assert_kept(Command::Replace);
    }
}

#[test]
fn an_audit_keeps_a_stray_file_if_the_live_files_became_empty() {
    for loss in [Loss::EmptyBeforeRepair, Loss::EmptyAfterRepair] {
        Story::of_base(loss, Release::Master).assert_kept(Command::Audit);
    }
}

#[test]
fn each_audit_keeps_a_newer_stray_file_and_names_both_versions() {
    let mut story = Story::of_base(Loss::Older, Release::Master);
    for _ in 0..2 {
        let report = story.assert_kept(Command::Audit);
        let newer = report["newer_copies"]["a:1"].as_object().unwrap();
        assert!(newer.values().eq([&json!({"table": "users", "version": 7, "master_version": 2})]));
    }
}

#[test]
fn a_repeated_move_keeps_the_newer_file_of_a_container() {
    let handled = Story::of_container(Loss::Older, Release::Master).assert_kept(Command::Replace);
    assert_eq!(handled["newer_copies"]["a:1"]["version"], 7);
}

#[test]
fn a_run_that_finds_a_newer_file_is_not_complete() {
    let mut story = Story::of_base(Loss::Older, Release::Master);
    let report = run(&mut story.player, &options()).unwrap();
    assert!(report.stuck.is_empty());
    assert!(report.has_problems() && !report.is_complete());
}

#[test]
fn the_file_of_an_earlier_container_is_kept_and_not_called_newer() {
    let mut story = Story::of_container(Loss::Nothing, Release::Master);
    let namespace = &mut story.player.stage.namespace;
    let sequel = Sequel::Recreated(namespace.row(story.base));
    namespace.reference(story.base).deletion =
        Some(Deletion::Planned { requests: 0, takes: Duration::ZERO, sequel });
    namespace.advance_deletions();

    let handled = story.run(Command::Replace, &options());
    assert_eq!(handled["earlier_copies"], json!(["a:1"]));
    assert_eq!(handled["newer_copies"], Value::Null);
    assert!(story.has_old_file());
    story.run(Command::Replace, &options().remove_kept(true));
    assert!(!story.has_old_file());
}

#[test]
fn no_copy_overwrites_a_newer_file() {
    Story::of_base(Loss::Older, Release::Master).assert_kept(Command::Back);
    Story::of_container(Loss::Older, Release::Master).assert_kept(Command::Back);
}

/// The database can't name the kept file before its slaves have caught up, and then clients write.
#[test]
fn a_newer_file_stays_kept_if_a_run_is_killed_while_the_slaves_catch_up() {
    let mut story = Story::of_base(Loss::Older, Release::Master);
    let (base, namespace) = (story.base, story.namespace());
    let master = namespace.address(namespace.master(base).unwrap());
    let query = format!("type=meta1&cid={}&service_id={master}&local=1", base.cid());
    let path = &format!("/v3.0/NS/admin/vacuum?{query}");
    namespace.request(Request { proxy: 0, method: "POST", path, body: "" });

    let kill = (Moment::At("leave, status".to_owned()), Incident::Kill);
    story.disturb(Command::Audit, &options(), &[kill]).unwrap();
    assert_eq!(story.player.struck, 1);
    // The first write fails if the slaves are still behind, and brings them up to date.
    story.namespace().write(0, base).ok();
    story.write(10);
    story.assert_kept(Command::Audit);
}

#[test]
fn a_file_that_was_seen_to_be_newer_stays_kept_after_further_writes() {
    for command in [Command::Audit, Command::Replace, Command::Back] {
        let mut story = Story::of_base(Loss::Older, Release::Master);
        story.assert_kept(command);
        story.write(10);
        story.assert_kept(Command::Audit);
    }
}

#[test]
fn an_older_file_is_removed_by_one_command() {
    for command in [Command::Audit, Command::Replace] {
        let mut story = Story::of_base(Loss::Nothing, Release::Master);
        story.run(command, &options());
        assert!(!story.has_old_file(), "{command:?}");
    }
    let mut story = Story::of_container(Loss::Nothing, Release::Master);
    assert_eq!(story.run(Command::Replace, &options())["outcome"], "cleared");
}

#[test]
fn no_removal_crashes_a_meta1_service_that_has_a_resolver_cache() {
    let mut story = Story::of_base(Loss::Nothing, Release::Master);
    story.namespace().defects.caching = Set::of(DEAD);

    let audit = story.run(Command::Audit, &options().remove_kept(true));
    // The service is down when the run checks the settings.
    let mut player = story.player;
    let mut repeat = Run::new(&player.stage.plan, &options());
    player.most_down = 1;
    let incidents = [("settings", Incident::Down(0)), ("flush", Incident::Up)];
    let incidents = incidents.map(|(at, incident)| (Moment::At(at.to_owned()), incident));
    let report = player.drive_through(&mut repeat, &incidents).unwrap().unwrap().unwrap();

    for report in [audit, json!(report)] {
        assert_eq!(
            report["stuck"][0]["reason"],
            json!({"kind": "resolver_cache", "service": "a:1"})
        );
    }
    assert!(player.stage.namespace.up().has(DEAD));
    player.stage.namespace.defects.caching = Set::EMPTY;
    assert!(run(&mut player, &options()).unwrap().is_complete());
    assert!(!player.stage.namespace.holders(story.base).has(DEAD));
}

#[test]
fn the_resolver_cache_of_a_meta2_service_is_harmless() {
    let mut story = Story::of_container(Loss::Nothing, Release::Master);
    story.namespace().defects.caching = Set::of(DEAD);
    assert_eq!(story.run(Command::Replace, &options())["outcome"], "cleared");
}

#[test]
fn an_unreadable_file_stays_until_it_is_given_up() {
    let mut story = Story::of_base(Loss::Nothing, Release::Master);
    story.namespace().defects.unreadable = Set::of(DEAD);
    let report = story.run(Command::Audit, &options());
    assert!(report["stuck"].to_string().contains("a:1"), "{report}");
    assert!(story.has_old_file());
    story.run(Command::Audit, &options().remove_kept(true));
    assert!(!story.has_old_file());
}

#[test]
fn a_file_that_the_read_renames_is_reported() {
    let mut story = Story::of_base(Loss::Older, Release::Master);
    story.player.stage.namespace.damage_file(story.base, DEAD, Damage::Header);
    let report = story.run(Command::Audit, &options());
    assert_eq!(report["renamed"], json!({"a:1": [story.base]}));
}

/// Versions only count writes.
#[test]
fn later_writes_hide_a_newer_file() {
    let mut story = Story::of_base(Loss::Older, Release::Master);
    story.write(5);
    assert!(story.disturb(Command::Audit, &options(), &[]).is_err());
    assert!(!story.has_old_file());
}

/// These releases show no file outside an election.
#[test]
fn older_releases_keep_each_file_of_a_returned_service_until_it_is_given_up() {
    for release in Release::SUPPORTED.into_iter().filter(|it| *it < Release::Master) {
        for command in [Command::Audit, Command::Replace, Command::Back] {
            Story::of_base(Loss::Older, release).assert_kept(command);
        }
        for command in [Command::Replace, Command::Back] {
            Story::of_container(Loss::Older, release).assert_kept(command);
        }
        for mut story in
            [Story::of_base, Story::of_container].map(|new| new(Loss::Nothing, release))
        {
            story.run(Command::Replace, &options());
            assert!(story.has_old_file(), "{release:?}");
            story.run(Command::Replace, &options().remove_kept(true));
            assert!(!story.has_old_file(), "{release:?}");
        }
    }
}

#[test]
fn the_best_file_survives_random_faults_of_later_runs() {
    let losses = select(vec![
        (Loss::Older, false),
        (Loss::Older, true),
        (Loss::EmptyBeforeRepair, false),
        (Loss::EmptyAfterRepair, false),
        (Loss::DeclaredRepaired, false),
        (Loss::DeclaredRepaired, true),
    ]);
    let commands = select(vec![Command::Replace, Command::Back, Command::Audit]);
    let releases = select(&[Release::Master, Release::V6][..]);
    let schedules =
        (losses, releases, any::<u64>(), prop::collection::vec((commands, legs()), 1..4));
    let cases = super::number_in("META0_SCHEDULES").unwrap_or_else(|| depth::cases(2000));
    let result =
        super::runner(cases, 0).run(&schedules, |((loss, has_containers), release, seed, runs)| {
            let mut story =
                Story::new(loss, Settings { seed, release, has_containers, ..Settings::default() });
            let best = story.player.stage.namespace.file(story.base, DEAD).cloned();
            story.player.most_down = 1;
            for (command, leg) in runs {
                story.disturb(command, &options(), &leg.incidents).unwrap();
            }
            story.player.pass(CALM).unwrap();
            prop_assert_eq!(story.player.stage.namespace.file(story.base, DEAD), best.as_ref());
            Ok(())
        });
    result.unwrap();
}
