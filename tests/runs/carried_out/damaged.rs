//! A run makes no database worse, in all small cases of damaged files.
//!
//! Each case has a *control*: the same namespace, which clients read and no plan changes. The judge
//! compares the writes and the whole files of both. It counts the cases that need an [`Excuse`].

use std::collections::BTreeMap;

use itertools::{Itertools, iproduct};
use meta0::Base;
use meta0::meta2::{Container, Maintenance, Operation};
use meta0::run::RunOptions;
use serde_json::{Value, json};

use super::draining::Runs;
use super::examples::{mapping, options, player};
use super::judge::{Verdict, fail};
use super::player::Player;
use super::schedule::Incident;
use super::stage::{ADDRESSES, Stage, Subject};
use crate::namespace::Damage::{self, Header, Hidden, Silent, Visible};
use crate::namespace::{Id, Namespace, Release, Set, Settings, Writes};
use crate::{depth, figures};

use self::Peer::{Behind, Dead, Up};

/// The rows of a database before the first plan, and after each plan.
type Rows = &'static [&'static str];

const MOVE: Rows = &["a b c", "b c d"];
const THREE_PLANS: Rows = &["a b c", "b c d", "b d e", "d e f"];
const TO_ONE: Rows = &["a b c", "c"];
const SINGLE: Rows = &["a", "d"];
const OTHER_CHANGES: [Rows; 6] = [
    &["a b c", "c d e"],
    &["a b c", "b c"],
    &["a b", "b d"],
    &["a b", "a b d"],
    &["a b", "b"],
    &["a", "a d"],
];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Peer {
    Up(Option<Damage>),
    Behind(Option<Damage>),
    Dead,
}

#[derive(Debug, Clone)]
struct Case {
    rows: Rows,
    peers: Vec<Peer>,
    master: Id,
    release: Release,
    is_container: bool,
    /// The chance in percent that a client writes before a request.
    writes: u8,
    /// Whether the operator adds `--restore`, whatever the files are like.
    restores: bool,
    /// What happens to the first run, after a number of requests.
    incident: Option<(usize, Incident)>,
}

/// The limits that the manual states. In each, no order of requests is safe.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Excuse {
    /// The only file that is up fails the check of its copy. The operator has added
    /// `--restore` without looking at the file.
    OnlyFile,
    /// All files fail the quick check, and OpenIO checks each while it replaces the first.
    AllFiles,
    /// The replicas are reduced to files with unseen damage: the release lacks the full check, or the
    /// two peers that are up have no heir but the kept file.
    Unchecked,
}

/// What the commands of a case have told.
#[derive(Default)]
struct Told {
    is_done: bool,
    /// Previews, reports and results of containers.
    json: Vec<Value>,
}

impl Told {
    fn all(&self, key: &str) -> String {
        self.json.iter().filter_map(|it| it.get(key)).join("")
    }
}

fn live_row(namespace: &Namespace, base: Base) -> Set {
    namespace.row(base) & namespace.up()
}

/// The acknowledged writes that clients can't reach.
fn lost(namespace: &Namespace, base: Base) -> Writes {
    namespace.acknowledged(base) - &namespace.on_disks(base, live_row(namespace, base))
}

/// The damage of each file that has these writes.
fn files(namespace: &Namespace, base: Base, services: Set, writes: &Writes) -> Vec<Option<Damage>> {
    let files = services.iter().filter_map(|service| namespace.file(base, service));
    files.filter(|it| (writes.clone() - &it.writes).is_empty()).map(|it| it.damage).collect()
}

fn count_whole(files: &[Option<Damage>]) -> usize {
    files.iter().filter(|damage| damage.is_none()).count()
}

impl Case {
    fn new(rows: Rows, peers: &[Peer], master: Id) -> Self {
        let (peers, release) = (peers.to_vec(), Release::Master);
        Self {
            rows,
            peers,
            master,
            release,
            is_container: false,
            writes: 0,
            restores: false,
            incident: None,
        }
    }

    /// `None` if the master can't be in the election.
    fn set_up(&self) -> Option<(Player, Base)> {
        let [before, after] = [0, 1].map(|at| mapping(1, &format!("A: {}", self.rows[at])));
        let settings = Settings {
            release: self.release,
            has_containers: self.is_container,
            has_short_links: true,
            ..Settings::default()
        };
        let mut player = player(&before, before.diff(&after, None).unwrap(), settings);
        let (base, namespace) = (player.stage.subjects[0].base, &mut player.stage.namespace);
        let behind = self.peers.iter().positions(|it| matches!(it, Behind(_)));
        behind.clone().for_each(|it| namespace.stop(ADDRESSES[it]));
        namespace.write(0, base).ok()?;
        self.peers.iter().positions(|it| *it == Dead).for_each(|it| namespace.stop(ADDRESSES[it]));
        for (service, peer) in self.peers.iter().enumerate() {
            if let Up(Some(damage)) | Behind(Some(damage)) = peer {
                namespace.damage_file(base, service, *damage);
            }
        }
        let is_possible = namespace.crown(base, self.master) || self.peers.len() == 1;
        behind.for_each(|it| namespace.start(ADDRESSES[it]));
        if self.writes > 0 {
            // The control has the same clients, whose first write can make a master check its file.
            namespace.write(0, base).ok();
        }
        player.writes = self.writes;
        player.watch.may_restore = self.restores;
        is_possible.then_some((player, base))
    }

    /// Runs the plan of the player once.
    fn command(
        &self,
        player: &mut Player,
        options: &RunOptions,
        incident: Option<(usize, Incident)>,
        told: &mut Told,
    ) -> Verdict<()> {
        let outcome = if self.is_container {
            let container: Container = player.stage.subjects[0].base.cid().parse().unwrap();
            let operation = Operation::Move { from: "a:1".into(), to: Some("d:1".into()) };
            let mut runs = Runs::of([Maintenance::new(operation, options, 0).of([container])]);
            let outcome = player.drive(&mut runs, incident.as_slice())?;
            told.json.extend(runs.handled.iter().map(|it| json!(it)));
            outcome
        } else {
            player.play(options, incident.as_slice())?
        };
        let report = outcome.and_then(Result::ok);
        told.json.extend([json!(player.preview), json!(report)]);
        told.is_done = report.is_some_and(|it| it.is_complete());
        Ok(())
    }

    /// Runs the plans in turn. The operator repeats a command that fails, and then checks the files if a
    /// hint says so.
    fn carry_out(&self, player: &mut Player) -> Verdict<Told> {
        let (mut told, mut incident) = (Told::default(), self.incident);
        let options = || options().restore(self.restores);
        for row in &self.rows[1..] {
            let Stage { namespace, plan, .. } = &mut player.stage;
            *plan = namespace.mapping().diff(&mapping(1, &format!("A: {row}")), None).unwrap();
            self.command(player, &options(), incident.take(), &mut told)?;
            if !told.is_done {
                self.command(player, &options(), None, &mut told)?;
            }
            for _ in 0..2 {
                let (base, namespace) = (player.stage.subjects[0].base, &player.stage.namespace);
                let files = files(
                    namespace,
                    base,
                    live_row(namespace, base),
                    &namespace.acknowledged(base),
                );
                let reasons = told.all("stuck") + &told.all("reason");
                if !told.is_done && reasons.contains("may_be_damaged") && count_whole(&files) > 0 {
                    self.command(player, &options().repaired(true), None, &mut told)?;
                }
            }
            if !told.is_done {
                break;
            }
        }
        Ok(told)
    }

    fn judge(&self, player: &mut Player, base: Base) -> Verdict<Option<Excuse>> {
        let mut control = player.stage.namespace.clone();
        control.touch(base);
        let told = self.carry_out(player)?;
        let namespace = &mut player.stage.namespace;
        namespace.touch(base);
        let named = told.all("renamed");
        if (0..6).any(|it| named.contains(ADDRESSES[it]) && namespace.renamed(base, it).is_none()) {
            return fail("a report names a file that was not renamed", named);
        }
        let spared = control.acknowledged(base) - &lost(&control, base);
        let before = files(&control, base, live_row(&control, base), &spared);
        if !(lost(namespace, base) - &lost(&control, base)).is_empty() {
            return self.judge_loss(namespace, base, &told, &before, &spared).map(Some);
        }
        if spared.is_empty() {
            return Ok(None);
        }
        let is_movable = self.peers[1..].iter().all(|it| *it != Dead) && before.len() > 1;
        if is_movable && count_whole(&before) > 0 && !told.is_done {
            return fail("the hints don't finish a plan", told.all("stuck"));
        }
        self.judge_files(namespace, base, &before, &spared)
    }

    /// The run has lost writes that the control has `spared`, in files with the damage `before`.
    fn judge_loss(
        &self,
        namespace: &mut Namespace,
        base: Base,
        told: &Told,
        before: &[Option<Damage>],
        spared: &Writes,
    ) -> Verdict<Excuse> {
        let is_doomed = before.iter().all(|damage| *damage == Some(Visible));
        let is_warned = self.is_container || !told.all("only_file").is_empty();
        let excuse = match before {
            [_] if is_doomed && self.restores && is_warned => Excuse::OnlyFile,
            [_, _, ..] if is_doomed && (self.writes > 0 || !self.release.has_check_types()) => {
                Excuse::AllFiles
            }
            _ => return fail(super::judge::LOST_WRITES, namespace.describe(base)),
        };
        if told.is_done {
            return fail("a database that has lost its data is done", namespace.describe(base));
        }
        let is_saved = (0..6).filter(|it| told.all("renamed").contains(ADDRESSES[*it])).any(|it| {
            namespace.renamed(base, it).is_some_and(|it| (spared.clone() - &it.writes).is_empty())
        });
        if is_saved { Ok(excuse) } else { fail("no file in the report has the lost writes", "") }
    }

    fn judge_files(
        &self,
        namespace: &mut Namespace,
        base: Base,
        before: &[Option<Damage>],
        spared: &Writes,
    ) -> Verdict<Option<Excuse>> {
        let (row, whole) = (namespace.row(base), count_whole(before));
        let after = files(namespace, base, live_row(namespace, base), spared);
        let is_reduced = row.len() < self.peers.len();
        if is_reduced && row.len() == 1 && (namespace.holders(base) - row).is_empty() {
            return fail("a reduction to one replica keeps no old file", "");
        }
        if count_whole(&after) < if is_reduced { whole.min(1) } else { whole } {
            let on_disks = files(namespace, base, namespace.holders(base), spared);
            let is_unseen = after.contains(&Some(Hidden)) && self.peers.len() > 2;
            let is_kept_whole = on_disks.contains(&None);
            let lacks_full_check = !self.release.has_check_types();
            let is_pair = self.peers.iter().filter(|peer| **peer != Dead).count() == 2;
            if is_reduced
                && (lacks_full_check && (is_unseen || is_kept_whole)
                    || is_pair && row.len() == 1 && is_kept_whole)
            {
                return Ok(Some(Excuse::Unchecked));
            }
            return fail("fewer files are whole", namespace.describe(base));
        }
        let visible = |files: &[_]| files.iter().filter(|it| **it == Some(Visible)).count();
        if visible(&after) > visible(before) && !before.contains(&Some(Hidden)) {
            return fail("visible damage has spread", namespace.describe(base));
        }
        namespace.query_all_pages(base);
        if whole > 0 && !(lost(namespace, base) & spared).is_empty() {
            return fail("queries that meet the damage lose writes", namespace.describe(base));
        }
        Ok(None)
    }

    fn trace(&self) -> String {
        let (mut player, base) = self.set_up().unwrap();
        player.stage.namespace.trace = Some(String::new());
        let verdict = self.judge(&mut player, base);
        format!("{}{self:?}: {verdict:?}", player.stage.namespace.trace.unwrap())
    }
}

/// Returns the number of cases with each excuse, and with none.
#[track_caller]
fn assert_all_hold(cases: impl IntoIterator<Item = Case>) -> BTreeMap<Option<Excuse>, usize> {
    let (mut excuses, mut failures) = (BTreeMap::new(), BTreeMap::<_, Vec<_>>::new());
    for case in cases {
        let Some((mut player, base)) = case.set_up() else { continue };
        match case.judge(&mut player, base) {
            Ok(excuse) => *excuses.entry(excuse).or_default() += 1,
            Err(breach) => failures.entry(breach.rule).or_default().push(case),
        }
    }
    let mut lines = failures.iter().map(|(rule, cases)| {
        let first = cases.iter().take(8).map(|it| format!("  {it:?}")).join("\n");
        format!("{}\n{} cases: {rule}\n{first}", cases[0].trace(), cases.len())
    });
    assert!(failures.is_empty(), "{}", lines.join("\n\n"));
    excuses
}

fn all_cases() -> impl Iterator<Item = Case> {
    let damages = [None, Some(Visible), Some(Hidden), Some(Header)];
    let states = [&damages.map(Up)[..], &damages.map(Behind), &[Dead]].concat();
    let of_bases = [MOVE, THREE_PLANS, TO_ONE, SINGLE].into_iter().chain(OTHER_CHANGES);
    let changes = of_bases.map(|rows| (rows, false)).chain([(MOVE, true), (SINGLE, true)]);
    changes.flat_map(move |(rows, is_container)| {
        let replicas = rows[0].split(' ').count();
        let peers = vec![states.clone(); replicas].into_iter().multi_cartesian_product();
        // A majority has each acknowledged write.
        let peers = peers.filter(|all| all.iter().filter(|it| matches!(it, Behind(_))).count() < 2);
        iproduct!(peers, 0..replicas, [Release::Master, Release::V6], [0, 100], [false, true])
            .filter(|(peers, master, ..)| matches!(peers[*master], Up(_)))
            .filter(move |(peers, .., restores)| {
                !restores || replicas == 1 || peers.contains(&Dead)
            })
            .map(move |(peers, master, release, writes, restores)| Case {
                release,
                is_container,
                writes,
                restores,
                ..Case::new(rows, &peers, master)
            })
    })
}

#[test]
fn the_losses_that_a_real_namespace_has_shown_do_not_occur() {
    let (whole, visible, hidden) = (Up(None), Up(Some(Visible)), Up(Some(Hidden)));
    let excuses = assert_all_hold([
        Case::new(THREE_PLANS, &[whole, whole, visible], 2),
        Case::new(THREE_PLANS, &[whole, visible, whole], 1),
        Case::new(MOVE, &[Dead, visible, Behind(None)], 1),
        Case::new(MOVE, &[whole, visible, visible], 0),
        Case::new(MOVE, &[whole, hidden, hidden], 0),
        Case::new(MOVE, &[visible; 3], 0),
        Case::new(TO_ONE, &[whole, whole, hidden], 0),
        Case::new(SINGLE, &[visible], 0),
        Case { release: Release::V6, ..Case::new(SINGLE, &[visible], 0) },
    ]);
    assert_eq!(excuses, [(None, 9)].into());
}

/// Runs the move of a single replica once. Returns the kind of its problem, if it has one.
fn problem_of(case: &Case, player: &mut Player, options: &RunOptions) -> Option<String> {
    let mut told = Told::default();
    case.command(player, options, None, &mut told).unwrap();
    let mut reasons = told.json.iter().flat_map(|it| [&it["reason"], &it["stuck"][0]["reason"]]);
    let kind = reasons.find_map(|reason| reason["kind"].as_str()).map(str::to_owned);
    assert_eq!(kind.is_none(), told.is_done);
    kind
}

/// Even a write can make OpenIO rename a damaged file.
#[test]
fn the_file_of_a_single_replica_is_changed_only_on_request() {
    let releases = [Release::Master, Release::V6];
    let damages = [None, Some(Visible), Some(Hidden)];
    for (release, is_container, damage) in iproduct!(releases, [false, true], damages) {
        let case = Case { release, is_container, ..Case::new(SINGLE, &[Up(damage)], 0) };
        let (mut player, _) = case.set_up().unwrap();
        let base = player.stage.subjects[0].base;
        let before = player.stage.namespace.file(base, 0).cloned();

        assert_eq!(problem_of(&case, &mut player, &options()).unwrap(), "unprobed", "{case:?}");
        assert_eq!(player.stage.namespace.file(base, 0), before.as_ref(), "{case:?}");
        assert!(!player.routes.iter().any(|route| route == "admin/vacuum"), "{case:?}");
    }
}

#[test]
fn a_single_replica_leaves_a_full_volume_on_request() {
    let case = Case::new(SINGLE, &[Up(None)], 0);
    let (mut player, _) = case.set_up().unwrap();
    player.stage.namespace.defects.full.insert(0);

    assert_eq!(problem_of(&case, &mut player, &options().restore(true)), None);
}

#[test]
fn a_reduction_to_one_replica_never_overwrites_the_kept_file() {
    let damages = [Visible, Hidden, Silent];
    for (damage, master, release, writes) in iproduct!(damages, 0..2, Release::SUPPORTED, [0, 100])
    {
        let pair = Case::new(&["a b", "b"], &[Up(None), Up(Some(damage))], master);
        let case = Case { release, writes, ..pair };
        let (mut player, base) = case.set_up().unwrap();
        assert!(case.carry_out(&mut player).unwrap().is_done, "{case:?}");
        assert_eq!(player.stage.namespace.file(base, 0).unwrap().damage, None, "{case:?}");
    }
}

#[test]
fn a_copy_without_a_check_does_not_count_as_checked() {
    for is_container in [false, true] {
        let peers = [Up(Some(Visible)), Up(None), Up(None)];
        let case = Case { is_container, ..Case::new(MOVE, &peers, 0) };
        let (mut player, base) = case.set_up().unwrap();
        player.stage.namespace.defects.unchecking = (0..6).collect();
        if !is_container {
            // The load of another base spares this one an early fetch, which would need a second fetch.
            let Stage { namespace, plan, subjects, .. } = &mut player.stage;
            *plan = namespace.mapping().diff(&mapping(1, "A: b c d|B: b c d"), None).unwrap();
            subjects.push(Subject {
                base: namespace.mapping().digits().base(11).unwrap(),
                ..subjects[0]
            });
        }
        let mut told = Told::default();
        case.command(&mut player, &options(), None, &mut told).unwrap();
        assert!(told.is_done, "{case:?}");
        assert_eq!(player.stage.namespace.file(base, 3).unwrap().damage, None, "{case:?}");
    }
}

#[test]
fn no_database_ends_worse_than_its_control() {
    let excuses = assert_all_hold(all_cases().step_by(depth::pick(397, 1)));
    figures::quality("cases by excuse", excuses);
}

#[test]
fn a_whole_file_is_handed_on_wherever_the_run_is_killed_or_an_answer_is_lost() {
    let incidents = iproduct!(0..110, [Incident::Kill, Incident::ReplyLost, Incident::RequestLost]);
    let cases = iproduct!(incidents, [Visible, Hidden], [0, 100], [MOVE, TO_ONE]);
    let cases = cases.map(|(incident, damage, writes, rows)| Case {
        writes,
        incident: Some(incident),
        ..Case::new(rows, &[Up(None), Up(Some(damage)), Up(Some(damage))], 1)
    });
    assert!(assert_all_hold(cases.step_by(depth::pick(131, 1))).keys().eq([&None]));
}

/// The peer fetches the file of the master, unless OpenIO finds that damaged.
#[test]
fn a_restart_during_a_move_spreads_no_damage_that_the_full_check_finds() {
    let cases = iproduct!(20..80, 0..4, 0..3, [Visible, Hidden]);
    let cases = cases.map(|(request, restarting, damaged, damage)| {
        let peers = [0, 1, 2].map(|peer| Up((peer == damaged).then_some(damage)));
        Case {
            incident: Some((request, Incident::Restart(restarting))),
            ..Case::new(MOVE, &peers, 0)
        }
    });
    assert!(assert_all_hold(cases.step_by(depth::pick(37, 1))).keys().eq([&None]));
}
