//! A plan is killed anywhere, a host may die, and a second plan runs. Then the first plan is used again.

use itertools::Itertools;
use meta0::run::{Run, RunError, RunOptions, RunReport};
use meta0::{
    BootstrapOptions, Digits, Level, Plan, PrefixMapping, RebalanceOptions, Rules, Service,
    Topology,
};
use proptest::prelude::*;
use proptest::sample::select;

use super::examples::{mapping, moving, options, run};
use super::judge;
use super::moment::Moment;
use super::operator::CALM;
use super::player::Player;
use super::schedule::Incident;
use super::stage::{ADDRESSES, Kind, Stage, Subject};
use crate::depth;
use crate::namespace::{Id, Namespace, Release, Set, Settings};
use crate::notation::filled;

/// The first mapping has one service on each host. The other services are second disks.
const HOSTS: usize = 6;

/// A way to use the first plan again, in either direction.
#[derive(Debug, Clone, Copy)]
enum Reuse {
    Repeat,
    AllowChanged,
    Settle,
    /// Its rest or its undo, as a plan of its own.
    Derive,
}

#[derive(Debug, Clone)]
struct Story {
    /// Of the first mapping, the first plan and the second plan.
    replicas: [u16; 3],
    /// The number of requests after which each plan is killed.
    kills: [Option<usize>; 2],
    dying_host: Option<usize>,
    /// Whether the first plan is settled before the second is made.
    settles: bool,
    /// Each with whether it goes back.
    reuses: Vec<(Reuse, bool)>,
}

fn stories() -> impl Strategy<Value = Story> {
    let other_replicas = select(vec![[3, 5, 3], [5, 3, 3], [3, 3, 4], [3, 3, 5], [3, 5, 5]]);
    let replicas = prop_oneof![Just([3; 3]), other_replicas];
    let kills = [0.8, 0.4].map(|chance| prop::option::weighted(chance, 0..600_usize));
    let reuse = select(vec![Reuse::Settle, Reuse::AllowChanged, Reuse::Derive, Reuse::Repeat]);
    let reuses = prop::collection::vec((reuse, any::<bool>()), 1..=3);
    (replicas, kills, prop::option::weighted(0.8, 0..HOSTS), reuses).prop_map(
        |(replicas, kills, dying_host, reuses)| Story {
            replicas,
            kills,
            dying_host,
            settles: false,
            reuses,
        },
    )
}

fn cluster(services: usize, up: Set) -> Topology {
    let service = |id: Id| {
        let location = format!("h{}.v{id}", id % HOSTS).parse().unwrap();
        Service::new(ADDRESSES[id], location).with_up(up.has(id))
    };
    Topology::new((0..services).map(service)).unwrap()
}

fn rules(replicas: u16) -> Rules {
    Rules::new(replicas).unwrap().at_most(Level::Host, 1).unwrap().cluster_level()
}

fn is_on_distinct_hosts(row: Set) -> bool {
    row.iter().map(|service| service % HOSTS).all_unique()
}

/// A namespace in which clients write to all bases.
struct Lab {
    player: Player,
}

impl Lab {
    fn new(replicas: u16) -> Self {
        let digits = Digits::try_from(1).unwrap();
        let hosts = cluster(HOSTS, (0..HOSTS).collect());
        let options = BootstrapOptions::new(rules(replicas));
        Self::with(&PrefixMapping::bootstrap(&hosts, digits, &options).unwrap())
    }

    fn with(first: &PrefixMapping) -> Self {
        let settings = Settings { has_short_links: true, ..Settings::default() };
        let no_plan = first.diff(first, None).unwrap();
        let mut stage = Stage::of_plan(ADDRESSES.len(), first, no_plan, settings);
        for base in first.digits().bases() {
            stage.namespace.write(0, base).unwrap();
            let old = stage.namespace.row(base);
            stage.subjects.push(Subject {
                base,
                kind: Kind::Healthy,
                old,
                new: old,
                was_used: true,
            });
        }
        let mut player = Player::new(stage, 0);
        player.writes = 5;
        Self { player }
    }

    const fn namespace(&self) -> &Namespace {
        &self.player.stage.namespace
    }

    fn today(&self) -> Topology {
        cluster(ADDRESSES.len(), self.namespace().up())
    }

    fn rows(&self) -> Vec<Set> {
        self.player
            .stage
            .subjects
            .iter()
            .map(|subject| self.namespace().row(subject.base))
            .collect()
    }

    fn run(&mut self, plan: &Plan, options: RunOptions, kill: Option<usize>) {
        let incidents = Vec::from_iter(kill.map(|requests| (requests, Incident::Kill)));
        let mut run = Run::new(plan, &options.batch(4).sites(self.today()));
        self.player.drive(&mut run, &incidents).unwrap();
        self.player.pass(CALM).unwrap();
    }

    /// Runs a plan, and kills it at a [named request](Moment::At).
    fn kill_at(&mut self, plan: &Plan, requests: &str) {
        let kill = (Moment::At(requests.to_owned()), Incident::Kill);
        assert_eq!(
            self.player.drive_through(&mut Run::new(plan, &options()), &[kill]).unwrap(),
            None
        );
    }

    /// Makes a plan from the present mapping, and runs it.
    fn rebalance(&mut self, replicas: u16, kill: Option<usize>) -> Plan {
        let goal = RebalanceOptions::new(rules(replicas));
        let plan = self.namespace().mapping().rebalance(&self.today(), &goal).unwrap();
        // A half-changed base can have two of its four peers on the dead host.
        self.player.watch.may_restore = true;
        self.run(&plan, options().restore(true), kill);
        plan
    }

    fn reuse(&mut self, old: &Plan, reuse: Reuse, is_back: bool) {
        let directed = options().back(is_back);
        match reuse {
            Reuse::Repeat => self.run(old, directed, None),
            Reuse::AllowChanged => self.run(old, directed.allow_changed(true), None),
            Reuse::Settle => self.run(old, directed.settle(true), None),
            Reuse::Derive => {
                let derive = if is_back { Plan::undo_on } else { Plan::rest_on };
                let (plan, _) = derive(old, &self.namespace().mapping(), &self.today()).unwrap();
                self.run(&plan, options(), None);
            }
        }
    }

    /// Repairs all that an audit finds.
    fn audit(&mut self) -> RunReport {
        let digits = self.namespace().mapping().digits();
        let mut audit = Run::audit(digits, self.namespace().listed(), &options());
        self.player.drive(&mut audit, &[]).unwrap().unwrap().unwrap()
    }

    /// Each base has this number of replicas, and all its copies know each other.
    fn assert_healthy(&mut self, replicas: u16) {
        self.assert_keeps_writes();
        let namespace = &mut self.player.stage.namespace;
        for base in namespace.mapping().digits().bases() {
            let row = namespace.row(base);
            let state = namespace.describe(base);
            assert_eq!(row.len(), usize::from(replicas), "{state}");
            assert_eq!(namespace.holders(base) & namespace.up(), row, "{state}");
            assert!(
                row.iter().all(|peer| namespace.file(base, peer).unwrap().peers == row),
                "{state}"
            );
            assert_eq!(namespace.write(0, base), Ok(()), "{state}");
        }
    }

    fn assert_keeps_writes(&mut self) {
        let Player { stage, watch, .. } = &mut self.player;
        assert!(watch.risk.is_none(), "{:?}", watch.risk);
        for subject in &stage.subjects {
            judge::keeps_writes(&stage.namespace, watch, subject.base).unwrap();
        }
    }
}

impl Story {
    /// Returns the namespace after both plans, and the first plan.
    fn begin(&self) -> (Lab, Plan) {
        let mut lab = Lab::new(self.replicas[0]);
        let old = lab.rebalance(self.replicas[1], self.kills[0]);
        if let Some(host) = self.dying_host {
            for address in ADDRESSES.iter().skip(host).step_by(HOSTS) {
                lab.player.stage.namespace.stop(address);
            }
        }
        if self.settles {
            lab.reuse(&old, Reuse::Settle, false);
        }
        _ = lab.rebalance(self.replicas[2], self.kills[1]);
        (lab, old)
    }
}

fn for_all_stories(cases: u32, test: impl Fn(&Story)) {
    let cases = super::number_in("META0_SCHEDULES").unwrap_or_else(|| depth::pick(4, cases));
    let result = super::runner(cases, 0).run(&stories(), |story| {
        test(&story);
        Ok(())
    });
    result.unwrap();
}

#[test]
fn an_old_plan_takes_no_needed_replica_and_breaks_no_rule() {
    for_all_stories(800, |story| {
        let (mut lab, old) = story.begin();
        // A plan means a base to have each number between its two ends.
        let intended = story.replicas[0].min(story.replicas[1]);
        for &(reuse, is_back) in &story.reuses {
            let old_rows = lab.rows();
            lab.reuse(&old, reuse, is_back);
            for (old, new) in old_rows.into_iter().zip(lab.rows()) {
                assert!(new.len() >= old.len().min(intended.into()), "{old:?} becomes {new:?}");
                assert!(is_on_distinct_hosts(new) || !is_on_distinct_hosts(old), "{new:?}");
            }
        }
        lab.assert_keeps_writes();
    });
}

/// The steps of "A host is dead" in the manual.
#[test]
fn settling_a_new_plan_and_an_audit_heal_all_bases_of_a_killed_plan() {
    for_all_stories(800, |story| {
        let story = Story { kills: [story.kills[0], None], settles: true, ..story.clone() };
        let (mut lab, _) = story.begin();
        lab.audit();
        lab.assert_healthy(story.replicas[2]);
    });
}

/// The run is killed before its second link, and all other bases then get a fourth replica. The row
/// counts as complete, although its copies store only three peers.
#[test]
fn an_audit_repairs_the_peers_of_an_unsettled_row_that_a_raise_has_adopted() {
    for (release, restarts) in Release::SUPPORTED.into_iter().cartesian_product([false, true]) {
        let before = mapping(1, "");
        let old = before.diff(&mapping(1, "A: b c d"), None).unwrap();
        let base = old.changed_bases().next().unwrap();
        let mut lab = Lab::with(&before);
        lab.player.stage.namespace.settings.release = release;
        lab.kill_at(&old, "link, link");
        let raise = lab.namespace().mapping().diff(&filled(1, &ADDRESSES[..4], ""), None).unwrap();
        lab.run(&raise, options(), None);
        assert_eq!(lab.namespace().file(base, 1).unwrap().peers.len(), 3);
        if restarts {
            (0..4).for_each(|service| lab.player.stage.namespace.restart(service));
            lab.player.pass(CALM).unwrap();
        }

        let report = lab.audit();
        assert!(report.is_complete(), "{report:?}");
        assert_eq!((report.done, report.other_peers), (1, vec![base]));
        lab.assert_healthy(4);
        assert_eq!(lab.audit().other_peers, []);
    }
}

#[test]
fn a_plan_with_caps_is_settled_in_a_changed_mapping_with_or_without_locations() {
    let site = |id: Id| format!("s{}.r.h{id}.v", id % 2).parse().unwrap();
    let sites = Topology::new((0..4).map(|id| Service::new(ADDRESSES[id], site(id)))).unwrap();
    let rules = Rules::default().at_most(Level::Site, 2).unwrap();
    for (rules, has_sites) in [(rules, false), (rules.spread(true), true)] {
        let before = mapping(1, "");
        let drain = RebalanceOptions::new(rules).drain(["a:1"]);
        let old = before.rebalance(&sites, &drain).unwrap();
        let mut lab = Lab::with(&before);
        let kill = (Moment::At("link, flush".to_owned()), Incident::Kill);
        lab.player.drive_through(&mut Run::new(&old, &options().batch(4)), &[kill]).unwrap();
        let now = lab.namespace().mapping();
        let mut edited = now.clone();
        edited.assign_services(now.digits().base(15).unwrap(), ["a:1", "b:1", "e:1"]).unwrap();
        lab.run(&now.diff(&edited, None).unwrap(), options(), None);
        assert!(lab.rows().iter().any(|row| row.len() == 4));

        let settle = options().settle(true);
        let settle = if has_sites { settle.sites(sites.clone()) } else { settle };
        lab.player.drive(&mut Run::new(&old, &settle), &[]).unwrap();
        assert!(lab.rows().iter().all(|row| row.len() == 3));
    }
}

#[test]
fn a_repaired_base_with_both_services_of_an_old_move_is_left_alone_and_named() {
    let mut player = moving("12: b c d", Settings::default());
    let foreign = vec![player.stage.subjects[0].base];
    assert!(run(&mut player, &options()).unwrap().is_complete());

    player.stage.plan = mapping(2, "").diff(&mapping(2, "12: a c d"), None).unwrap();
    for is_back in [false, true] {
        let refusal = run(&mut player, &options().back(is_back).allow_changed(true));
        assert_eq!(refusal, Err(RunError::OtherMapping { foreign: foreign.clone() }));
        run(&mut player, &options().back(is_back).settle(true)).unwrap();
        assert_eq!(player.preview.take().unwrap().foreign, foreign);
        assert_eq!(player.stage.namespace.mapping(), mapping(2, "12: b c d"));
    }
}

#[test]
fn a_repair_does_not_wait_for_the_dead_receiver_of_an_earlier_plan() {
    let before = mapping(1, "");
    let mut lab = Lab::with(&before);
    lab.kill_at(&before.diff(&mapping(1, "A: a b i"), None).unwrap(), "link, store peers");
    lab.player.stage.namespace.stop("c:1");
    lab.player.stage.namespace.stop("i:1");

    let repaired = mapping(1, "A: a b d");
    let repair = lab.namespace().mapping().diff(&repaired, None).unwrap();
    lab.player.watch.may_restore = true;
    lab.run(&repair, options().restore(true), None);
    assert_eq!(lab.namespace().mapping(), repaired);
}
