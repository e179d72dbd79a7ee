//! The namespace and the plan of a schedule, as they are when the first run begins.

use std::time::Duration;

use itertools::Itertools;
use meta0::{Base, Digits, Plan, PrefixMapping, Service, Topology};
use serde_json::json;

use super::schedule::{Past, Schedule, Sequel, Shape, State};
use crate::namespace::{Dice, Namespace, Request, Set, Settings};

/// The addresses of the services, by their number.
pub(super) const ADDRESSES: [&str; 9] =
    ["a:1", "b:1", "c:1", "d:1", "e:1", "f:1", "g:1", "h:1", "i:1"];

/// The state of a base when the plan is made.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    /// A majority of its services is up.
    Healthy,
    WithoutQuorum,
    Dead,
    Renumbered,
    Missing,
    /// Another order of requests has begun to move it.
    Halfway,
}

/// A base that the plan changes.
#[derive(Debug, Clone, Copy)]
pub(super) struct Subject {
    pub(super) base: Base,
    pub(super) kind: Kind,
    pub(super) old: Set,
    pub(super) new: Set,
    /// Whether it had a write before the first run.
    pub(super) was_used: bool,
}

pub(super) struct Stage {
    pub(super) namespace: Namespace,
    pub(super) plan: Plan,
    pub(super) subjects: Vec<Subject>,
    pub(super) dead: Set,
}

impl Stage {
    pub(super) fn new(schedule: &Schedule, has_trace: bool) -> Self {
        let digits = Digits::try_from(schedule.digits).unwrap();
        let dead = match &schedule.state {
            // At least one more service stays up than a base has replicas.
            State::Dead { services, .. } => services.iter().copied().unique().take(3).collect(),
            _ => Set::EMPTY,
        };
        // The bases are not the first ones, whose keys are the same when they are swapped.
        let bases = (0..digits.count()).rev().step_by(5).map(|index| digits.base(index).unwrap());
        let subjects = schedule.bases.iter().zip(bases).enumerate();
        let subjects: Vec<_> = subjects
            .map(|(place, (shape, base))| Subject::new(schedule, shape, place, base, dead))
            .collect();
        let mut before = PrefixMapping::new(digits);
        for base in digits.bases() {
            let subject = subjects.iter().find(|subject| subject.base == base);
            let row = subject.map_or((0..schedule.replicas).collect(), |subject| subject.old);
            if !row.is_empty() {
                before.assign_services(base, names(row)).unwrap();
            }
        }
        let mut settings = Settings {
            seed: schedule.seed.into(),
            release: schedule.release,
            has_short_links: !schedule.has_whole_links,
            ..Settings::default()
        };
        if schedule.drain.is_some() {
            (settings.has_containers, settings.link_time) = (true, Duration::from_millis(35));
        }
        let mut namespace = Namespace::new(&ADDRESSES[..schedule.services()], &before, settings);
        if schedule.drain.is_some() {
            namespace.fill_indexes(&subjects.iter().map(|subject| subject.base).collect_vec());
        }
        namespace.trace = has_trace.then(String::new);
        let plan = plan(schedule, &before, &subjects, dead);
        let mut stage = Self { namespace, plan, subjects, dead };
        stage.play_past(schedule);
        match &schedule.state {
            State::Renumbered(services) => stage.renumber(&before, services),
            State::Halfway(requests) => stage.replace_in_one_step(schedule, *requests),
            _ => {}
        }
        let Self { namespace, subjects, .. } = &mut stage;
        for subject in subjects {
            subject.was_used = !namespace.acknowledged(subject.base).is_empty();
        }
        namespace.events.clear();
        stage
    }

    /// A plan for a namespace in which each base that changes has a write.
    pub(super) fn of_plan(
        services: usize,
        before: &PrefixMapping,
        plan: Plan,
        settings: Settings,
    ) -> Self {
        let mut namespace = Namespace::new(&ADDRESSES[..services], before, settings);
        let after = before.apply(&plan).unwrap();
        let subject = |base| {
            namespace.write(0, base).unwrap();
            let (old, new) = (namespace.row(base), namespace.set(after.services_of(base)));
            Subject { base, kind: Kind::Healthy, old, new, was_used: true }
        };
        let subjects = plan.changed_bases().map(subject).collect();
        Self { namespace, plan, subjects, dead: Set::EMPTY }
    }

    /// Services die, and a new plan replaces them, by former services of each base if possible.
    pub(super) fn plan_again(&mut self, schedule: &Schedule, sequel: &Sequel) {
        let Self { namespace, subjects, .. } = self;
        let row = subjects[0].new.iter().collect_vec();
        let dead: Set = sequel.dying.iter().map(|place| row[place % row.len()]).collect();
        namespace.begin_plan();
        names(dead).for_each(|address| namespace.stop(address));
        for subject in &mut *subjects {
            let (former, old) = (subject.old, subject.new);
            // Of a base without dead services, the first one leaves.
            let staying = (old - dead).iter().skip(usize::from((old & dead).is_empty()));
            let others = former.iter().chain(0..schedule.services());
            let receivers = others.filter(|service| !(old | dead).has(*service));
            let new = staying.chain(receivers).unique().take(old.len()).collect();
            let was_used = !namespace.acknowledged(subject.base).is_empty();
            *subject = Subject { kind: Kind::of(old, dead), old, new, was_used, ..*subject };
        }
        self.plan = plan(schedule, &namespace.mapping(), subjects, dead);
        self.dead = dead;
    }

    /// Clients write, some replicas miss writes or lose their file, and the dead services stop.
    fn play_past(&mut self, schedule: &Schedule) {
        let Self { namespace, subjects, dead, .. } = self;
        let mut stale = None;
        for (Subject { base, old, .. }, shape) in subjects.iter().zip(&schedule.bases) {
            let Some(last) = old.iter().last().filter(|_| shape.past != Past::Unused) else {
                continue;
            };
            namespace.write(0, *base).unwrap();
            match shape.past {
                Past::Stale => stale = stale.or(Some((*base, ADDRESSES[last]))),
                Past::FileLost if old.len() > 2 && dead.is_empty() => {
                    namespace.delete_file(*base, ADDRESSES[last]);
                }
                _ => {}
            }
        }
        if let Some((base, address)) = stale {
            namespace.stop(address);
            namespace.write(1, base).ok();
        }
        for address in names(*dead) {
            namespace.stop(address);
        }
        if let Some((_, address)) = stale.filter(|(_, it)| !dead.has(namespace.id(it))) {
            namespace.start(address);
        }
    }

    /// Gives services new addresses. Only the subjects are in the plan, so that it stays small.
    fn renumber(&mut self, before: &PrefixMapping, services: &[usize]) {
        let held = self.subjects.iter().fold(Set::EMPTY, |all, subject| all | subject.old);
        let held = held.iter().collect_vec();
        let services = services.iter().map(|place| ADDRESSES[held[place % held.len()]]).unique();
        let pairs = services.map(|old| (old, old.replace(":1", ":2"))).collect_vec();
        for (old, new) in &pairs {
            self.namespace.renumber(old, new);
        }
        let is_subject = |base: &Base| self.subjects.iter().any(|subject| subject.base == *base);
        let others = before.digits().bases().filter(|base| !is_subject(base)).collect_vec();
        self.plan = before.readdress(pairs).unwrap().without_bases(before, &others).unwrap();
        let after = before.apply(&self.plan).unwrap();
        for subject in &mut self.subjects {
            subject.new = self.namespace.set(after.services_of(subject.base));
        }
        self.subjects.retain(|subject| subject.old != subject.new);
    }

    /// Sends the first requests of the order that replaces a peer in one step, while clients write.
    fn replace_in_one_step(&mut self, schedule: &Schedule, requests: usize) {
        let (mut before_link, mut after_link) = (Vec::new(), Vec::new());
        let mut linked = PrefixMapping::new(self.plan.digits());
        for &Subject { base, old, new, .. } in &self.subjects {
            let cid = base.cid();
            let admin = |route, services: Set, body: String| {
                let mut path = format!("/v3.0/NS/admin/{route}?type=meta1&cid={cid}");
                if !services.is_empty() {
                    path = format!("{path}&service_id={}", names(services).join(","));
                }
                (0, "POST", path, body)
            };
            let peers = json!({"system": {"sys.peers": names(new).join(",")}});
            before_link.push(admin("set_properties", Set::EMPTY, peers.to_string()));
            after_link.push(admin("leave", old | new, String::new()));
            let from = names(old - new).chain(names(old)).next();
            for to in names(new - old) {
                let body = json!({"from": from, "to": to});
                before_link.push(admin("copy", Set::EMPTY, body.to_string()));
                let path = format!("/v3.0/NS/reference/show?cid={cid}&service_id={to}");
                after_link.push((0, "GET", path, String::new()));
            }
            after_link
                .extend((old - new).iter().map(|it| admin("remove", Set::of(it), String::new())));
            after_link.push(admin("status", Set::EMPTY, String::new()));
            linked.assign_services(base, names(new)).unwrap();
        }
        let rows = if schedule.has_whole_links { linked.to_json() } else { short_link(&linked) };
        let link = (0, "POST", "/v3.0/NS/admin/meta0_force".to_owned(), rows);
        let flushes = [0, 1].map(|it| (it, "POST", "/v3.0/cache/flush/high".into(), String::new()));
        let all = before_link.into_iter().chain([link]).chain(flushes).chain(after_link);
        let mut dice = Dice::new(schedule.seed.into());
        for (proxy, method, path, body) in all.take(requests) {
            if self.namespace.request(Request { proxy, method, path: &path, body: &body }).http
                > 404
            {
                break;
            }
            if dice.chance(schedule.writes) {
                let base = self.subjects[dice.below(self.subjects.len())].base;
                self.namespace.write(dice.below(2), base).ok();
            }
        }
    }
}

impl Kind {
    fn of(row: Set, dead: Set) -> Self {
        match row - dead {
            up if up.is_majority_of(row) => Self::Healthy,
            Set::EMPTY => Self::Dead,
            _ => Self::WithoutQuorum,
        }
    }
}

impl Subject {
    fn new(schedule: &Schedule, shape: &Shape, place: usize, base: Base, dead: Set) -> Self {
        let (replicas, services) = (schedule.replicas, schedule.services());
        let ring = (0..services).map(|step| (shape.first + step) % services);
        let held = replicas.saturating_add_signed(shape.surplus).max(1);
        let mut old: Set = ring.clone().take(held).collect();
        let kind = match schedule.state {
            State::Missing(count) if place < count => Kind::Missing,
            State::Renumbered(_) => Kind::Renumbered,
            State::Halfway(_) => Kind::Halfway,
            _ => Kind::of(old, dead),
        };
        let moves =
            if shape.is_only_resized && held != replicas { 0 } else { 1 + shape.more_moves };
        let leaving = match kind {
            Kind::Missing | Kind::Dead => held,
            // That order takes two rounds if a majority leaves.
            Kind::Halfway => held.saturating_sub(replicas) + moves.min(1),
            _ => held.saturating_sub(replicas) + moves,
        };
        let leaving = if kind == Kind::Halfway { leaving.min(held / 2) } else { leaving };
        // Dead services leave first, and as many as it takes for a majority that is up.
        let order = ring.clone().take(held).sorted_by_key(|service| !dead.has(*service));
        let leaving = leaving.max((old & dead).len().saturating_sub((replicas - 1) / 2));
        let staying = order.skip(leaving).collect_vec();
        let fresh = ring.skip(held).filter(|service| !dead.has(*service));
        let new = staying.into_iter().chain(fresh).chain((old - dead).iter()).unique();
        let new = new.take(replicas).collect();
        if kind == Kind::Missing {
            old = Set::EMPTY;
        }
        Self { base, kind, old, new, was_used: false }
    }
}

/// The body of a link with only the first prefix of each base.
pub(super) fn short_link(rows: &PrefixMapping) -> String {
    let bases = rows.digits().bases().filter(|base| rows.services_of(*base).len() > 0);
    let row = |base: Base| {
        format!(r#""{}":["{}"]"#, base.first_prefix(), rows.services_of(base).join(r#"",""#))
    };
    format!("{{{}}}", bases.map(row).join(","))
}

/// Reads a `meta0_list` with only the first prefix of each base. The library takes longer, since it
/// goes through all prefixes.
pub(super) fn short_list(body: &str, digits: Digits) -> PrefixMapping {
    let mut mapping = PrefixMapping::new(digits);
    for row in body.split(']').filter(|row| row.len() > 2) {
        let mut words = row.split('"').skip(1).step_by(2);
        let prefix = usize::from_str_radix(words.next().unwrap(), 16).unwrap();
        mapping.assign_services(digits.base(prefix / digits.siblings()).unwrap(), words).unwrap();
    }
    mapping
}

fn names(services: Set) -> impl Iterator<Item = &'static str> + Clone {
    services.iter().map(|service| ADDRESSES[service])
}

/// Services on hosts of their own.
pub(super) fn topology(services: usize, down: Set) -> Topology {
    let service = |id: usize| {
        Service::new(ADDRESSES[id], format!("h{id}.v0").parse().unwrap()).with_up(!down.has(id))
    };
    Topology::new((0..services).map(service)).unwrap()
}

fn plan(schedule: &Schedule, before: &PrefixMapping, subjects: &[Subject], dead: Set) -> Plan {
    let mut after = before.clone();
    for subject in subjects {
        after.assign_services(subject.base, names(subject.new)).unwrap();
    }
    let plan = before.diff(&after, None).unwrap();
    match schedule.state {
        State::Dead { .. } => plan.starting_on(before, &topology(schedule.services(), dead)),
        State::Healthy if schedule.wave > 0 => {
            plan.max_per_wave(schedule.wave, before, &topology(schedule.services(), dead))
        }
        _ => plan,
    }
}
