//! All that can be known of a database with five services, as sets of bits.

use crate::plan::course::{Course, Peers};
use crate::proxy::{Fetch, History};
use crate::run::database::trail::{Logs, Returns, Trails};
use crate::run::database::{
    Content, Copied, Depth, Effect, Fact, Facts, Goal, Kind, Late, Memory, Notice, Presence, Raise,
    Replica, Stray, Version,
};
use crate::run::report::{Hindrance, NewerTable};

/// One bit for each of the services `a` to `e`.
pub(super) type Set = u8;

pub(super) const SERVICES: usize = 5;

pub(super) fn set(names: impl IntoIterator<Item: AsRef<str>>) -> Set {
    let letters = names.into_iter().flat_map(|name| name.as_ref().bytes().collect::<Vec<_>>());
    letters.fold(0, |set, letter| set | 1 << (letter - b'a'))
}

pub(super) fn name(service: usize) -> String {
    "abcde"[service..=service].to_owned()
}

pub(super) fn peers(set: Set) -> Peers {
    (0..SERVICES).filter(|service| set >> service & 1 == 1).map(name).collect()
}

/// What a look has shown of one service.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Seen {
    /// It has the file of the master, and the same election.
    Current,
    /// It has an old file with the first row of the plan, and is in the election with these peers.
    Outdated,
    /// It has a file that could not be read, and isn't in the election.
    Unread,
    Empty,
    Dead,
    /// It has stopped during the run.
    Stopped,
    Ahead,
}

pub(super) const SEEN: [Seen; 7] = [
    Seen::Current,
    Seen::Outdated,
    Seen::Unread,
    Seen::Empty,
    Seen::Dead,
    Seen::Stopped,
    Seen::Ahead,
];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Pending {
    Peers(Set),
    File(usize),
    Anything,
}

#[derive(Debug, Clone, Copy, Default)]
#[expect(clippy::struct_excessive_bools, reason = "each varies by itself")]
pub(super) struct Circumstances {
    pub(super) is_row_unknown: bool,
    pub(super) is_directory_silent: bool,
    pub(super) is_unflushed: bool,
    pub(super) late: Option<Pending>,
    /// The kept copies that the database names, and those that only the job knows.
    pub(super) kept: [Set; 2],
    /// Whether those that the database names are kept after restarts.
    pub(super) are_kept_after_restarts: bool,
    pub(super) copied: Set,
    /// The receivers that were not seen to load the base.
    pub(super) unloaded: Set,
    /// The services whose files have passed the check, if they are the master.
    pub(super) checked: Set,
    /// The receiver that the database names.
    pub(super) receiver: Option<usize>,
    /// The list that all services had at an earlier look.
    pub(super) last_seen: Option<Set>,
    pub(super) is_raised: bool,
    /// The services that have restarted since the database got a fourth peer.
    pub(super) restarted: Set,
    /// The services with a resolver cache, and those whose settings were not read.
    pub(super) caches: [Set; 2],
    /// Whether the look has compared no file outside the row.
    pub(super) are_strays_unasked: bool,
    /// The services that the job has seen leave as current peers.
    pub(super) seen_leaving: Set,
    /// A container has files from the start, and never goes on without its dead services.
    pub(super) is_container: bool,
    pub(super) permissions: Permissions,
}

#[derive(Debug, Clone, Copy, Default)]
#[expect(clippy::struct_excessive_bools, reason = "each varies by itself")]
pub(super) struct Permissions {
    pub(super) remove_kept: bool,
    pub(super) clients_stopped: bool,
    pub(super) is_unannounced: bool,
    pub(super) lacks_restore: bool,
}

/// A master, which is current.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Master {
    pub(super) service: usize,
    /// The peers in its file.
    pub(super) stored: Set,
    /// The peers of its election.
    pub(super) cached: Set,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct World<'a> {
    pub(super) kind: Kind,
    pub(super) rows: &'a [Set],
    pub(super) row: Set,
    pub(super) target: Set,
    pub(super) master: Option<Master>,
    pub(super) seen: [Seen; SERVICES],
    pub(super) also: Circumstances,
}

impl World<'_> {
    pub(super) fn all(&self, states: &[Seen]) -> Set {
        let services = (0..SERVICES).filter(|&service| states.contains(&self.seen[service]));
        services.fold(0, |set, service| set | 1 << service)
    }

    pub(super) fn course(&self) -> Course {
        let waves = self.rows.len() - 1;
        Course {
            rows: self.rows.iter().map(|row| peers(*row)).collect(),
            waves: (0..waves).collect(),
            senders: vec![None; waves],
            has_copies: self.kind != Kind::Readdress,
        }
    }

    pub(super) fn goal<'a>(&self, course: &'a Course) -> Goal<'a> {
        let Permissions { remove_kept, clients_stopped, is_unannounced, lacks_restore } =
            self.also.permissions;
        Goal {
            course,
            kind: self.kind,
            needed: course.fewest_services(),
            target: peers(self.target),
            original: &course.rows[0],
            former: peers(0b11111),
            has_check_types: true,
            has_local_reads: true,
            is_advancing: true,
            may_abandon: !is_unannounced && !self.also.is_container,
            is_lazy: !self.also.is_container,
            fears_caches: !self.also.is_container,
            restore: !lacks_restore,
            remove_kept,
            clients_stopped,
        }
    }

    fn replica(&self, service: usize) -> Replica {
        let stored = self.master.map_or(self.row, |master| master.stored);
        let cached = self.master.map_or(0, |master| master.cached);
        let with_file = |stored: Set, cached: Set, version| Replica {
            presence: Presence::WithFile,
            history: History { fetch: Fetch::FromMaster, ..History::default() },
            election: Fact::Known(
                (cached.count_ones() > 1 && cached >> service & 1 == 1).then(|| peers(cached)),
            ),
            content: Fact::Known(Content {
                peers: Some(peers(stored)),
                kept: peers(self.also.kept[0]),
                kept_after_restarts: peers(if self.also.are_kept_after_restarts {
                    self.also.kept[0]
                } else {
                    0
                }),
                receiver: self.also.receiver.map(name),
                notice: Notice::default(),
                writes: 0,
                is_frozen: false,
                version: if self.master.is_some() { Fact::Known(version) } else { Fact::Unknown },
            }),
        };
        let idle = |presence| Replica { election: Fact::Known(None), ..Replica::new(presence) };
        match self.seen[service] {
            Seen::Current => with_file(stored, cached, Version::Same),
            Seen::Ahead => with_file(stored, cached, Version::Ahead),
            Seen::Outdated => with_file(self.rows[0], self.rows[0], Version::Behind),
            Seen::Unread => idle(Presence::WithFile),
            Seen::Empty => idle(Presence::WithoutFile),
            Seen::Dead => Replica::new(Presence::Silent { is_awaited: false, is_dead: true }),
            Seen::Stopped => Replica::new(Presence::Silent { is_awaited: false, is_dead: false }),
        }
    }

    fn stray(&self, service: usize) -> Option<Stray> {
        if self.row >> service & 1 == 1 || self.also.are_strays_unasked {
            return None;
        }
        match self.seen[service] {
            Seen::Current | Seen::Outdated => Some(Stray::Superseded),
            Seen::Ahead => Some(Stray::Newer(NewerTable {
                table: String::new(),
                version: 2,
                master_version: 1,
            })),
            Seen::Unread => Some(Stray::Unknown(Hindrance::NoMaster)),
            Seen::Empty | Seen::Dead | Seen::Stopped => None,
        }
    }

    fn trails(&self) -> Trails {
        let mut trails = Trails::default();
        let mut logs = Logs::new();
        for service in (0..SERVICES).filter(|_| self.also.restarted != 0) {
            let unbroken_since = u64::from(self.also.restarted >> service & 1);
            trails.begin(&name(service), Some(0), 0);
            logs.insert(
                name(service),
                Some(History { id: Some(0), unbroken_since, ..History::default() }),
            );
        }
        let master = self.master.map(|master| name(master.service));
        trails.follow(&logs, &Returns::new(), master.as_ref());
        trails
    }

    pub(super) fn facts(&self) -> Facts {
        let also = self.also;
        let effect = |pending| match pending {
            Pending::Peers(set) => Effect::Peers(peers(set)),
            Pending::File(service) => Effect::File(name(service)),
            Pending::Anything => Effect::Unknown,
        };
        let late = also.late.map(|pending| Late { request: "", effect: effect(pending) });
        let checked = self.master.filter(|master| also.checked >> master.service & 1 == 1);
        Facts {
            row: if also.is_row_unknown { Fact::Unknown } else { Fact::Known(peers(self.row)) },
            silent_directory: also.is_directory_silent.then(|| "meta0".to_owned()),
            hanging_meta0: also.is_directory_silent.then(|| "meta0".to_owned()),
            replicas: (0..SERVICES).map(|service| (name(service), self.replica(service))).collect(),
            is_flushed: !also.is_unflushed,
            hanging: Peers::new(),
            unloaded: peers(also.unloaded & self.row),
            without_proxy: Peers::new(),
            strays: (0..SERVICES)
                .filter_map(|service| Some((name(service), self.stray(service)?)))
                .collect(),
            caches: (0..SERVICES)
                .filter(|service| also.caches[1] >> service & 1 == 0)
                .map(|service| (name(service), also.caches[0] >> service & 1 == 1))
                .collect(),
            depth: Depth::Master,
            master: self.master.map_or(Fact::Unknown, |master| Fact::Known(name(master.service))),
            late: late.into_iter().collect(),
            memory: Memory {
                copies: peers(also.copied).into_iter().map(|peer| (peer, Copied::Done)).collect(),
                checked: checked.map(|master| name(master.service)),
                had_fourth_peer: also.restarted != 0,
                trails: self.trails(),
                kept: peers(also.kept[1]),
                current: peers(also.seen_leaving),
                lists: (0..SERVICES)
                    .filter_map(|service| Some((name(service), [peers(also.last_seen?)].into())))
                    .collect(),
                raise: if also.is_raised { Raise::Done } else { Raise::Due },
                ..Memory::default()
            },
        }
    }
}

/// The plans: their kind, and their rows.
const PLANS: [(Kind, &[&str]); 8] = [
    (Kind::Move, &["abc", "bcd", "cde"]),
    (Kind::Move, &["abc", "ab", "b", "d"]),
    (Kind::Move, &["abcd", "bcde"]),
    (Kind::StartEmpty, &["abc", "de"]),
    (Kind::Return, &["de", "abc"]),
    (Kind::Readdress, &["abc", "cde"]),
    (Kind::Repair, &["abc"]),
    (Kind::Move, &["abc", "ab"]),
];

/// The usual circumstances, and each of the others by itself.
fn circumstances(lists: &[Set]) -> Vec<Circumstances> {
    let usual = Circumstances::default();
    let all = 0b11111;
    let allowed = |permissions| Circumstances { permissions, ..usual };
    let none = Permissions::default();
    let mut list = vec![
        usual,
        Circumstances { are_strays_unasked: true, seen_leaving: 0b00001, ..usual },
        Circumstances { is_container: true, ..usual },
        Circumstances { receiver: Some(3), ..usual },
        Circumstances { receiver: Some(3), checked: all, ..usual },
        Circumstances { receiver: Some(3), checked: all, restarted: 0b00100, ..usual },
        Circumstances { is_container: true, copied: all, kept: [0, all], ..usual },
        Circumstances { is_row_unknown: true, ..usual },
        Circumstances { is_directory_silent: true, copied: all, is_raised: true, ..usual },
        Circumstances { is_unflushed: true, copied: all, checked: all, is_raised: true, ..usual },
        Circumstances { caches: [0b00101, 0b11010], ..usual },
        Circumstances { kept: [all, 0], ..usual },
        Circumstances { kept: [0, all], ..usual },
        Circumstances { kept: [all, 0], ..allowed(Permissions { remove_kept: true, ..none }) },
        Circumstances {
            kept: [all, 0],
            are_kept_after_restarts: true,
            ..allowed(Permissions { remove_kept: true, ..none })
        },
        Circumstances { copied: all, ..allowed(Permissions { is_unannounced: true, ..none }) },
        Circumstances { copied: all, ..allowed(Permissions { lacks_restore: true, ..none }) },
        allowed(Permissions { lacks_restore: true, ..none }),
        Circumstances { copied: all, checked: all, is_raised: true, ..usual },
        Circumstances { unloaded: 0b01000, checked: all, is_raised: true, ..usual },
        allowed(Permissions { clients_stopped: true, ..none }),
    ];
    list.extend(lists[..2.min(lists.len())].iter().map(|&seen| Circumstances {
        last_seen: Some(seen),
        copied: all,
        ..usual
    }));
    let late = [Pending::Anything, Pending::File(0), Pending::File(3)].into_iter();
    let late = late.chain(lists.iter().map(|list| Pending::Peers(*list)));
    list.extend(late.map(|late| Circumstances {
        late: Some(late),
        checked: all,
        copied: all,
        is_raised: true,
        ..allowed(Permissions { clients_stopped: true, ..none })
    }));
    list
}

/// Each master that has two of these lists, and then no master.
fn masters(lists: &[Set]) -> Vec<Option<Master>> {
    let mut masters = Vec::new();
    for (&stored, &cached) in itertools::iproduct!(lists, lists) {
        let first_peer = cached.trailing_zeros() as usize;
        let last_peer = cached.ilog2() as usize;
        for service in [first_peer, last_peer] {
            masters.push(Some(Master { service, stored, cached }));
        }
    }
    masters.push(None);
    masters.dedup();
    masters
}

/// Calls `visit` for every `step`th world.
///
/// The row and both lists of the master are any that the plan passes, with the joined ones. The master
/// is the first or the last of its peers, or there is none. Each other service is in any state.
pub(super) fn for_each_world(step: usize, mut visit: impl FnMut(&World<'_>)) {
    let mut skipped = 0;
    for (kind, rows) in PLANS {
        let rows: Vec<_> = rows.iter().map(|row| set([row])).collect();
        let mut lists = rows.clone();
        let joined = rows.array_windows().map(|[before, after]| before | after);
        lists.extend(joined.filter(|list| !rows.contains(list)));
        let masters = masters(&lists);
        let places = lists.iter().flat_map(|row| rows.iter().map(move |target| (*row, *target)));
        let places =
            places.filter(|(row, target)| kind != Kind::Move || (row ^ target).count_ones() <= 2);
        for (row, target) in places {
            for (master, also) in itertools::iproduct!(&masters, circumstances(&lists)) {
                // The master is current, so only the other services have a digit.
                let is_free = |&service: &usize| master.is_none_or(|own| own.service != service);
                let free: Vec<_> = (0..SERVICES).filter(is_free).collect();
                let states = free.iter().fold(1, |states, _| states * SEEN.len());
                while skipped < states {
                    let mut seen = [Seen::Current; SERVICES];
                    let mut number = skipped;
                    for &service in &free {
                        seen[service] = SEEN[number % SEEN.len()];
                        number /= SEEN.len();
                    }
                    visit(&World { kind, rows: &rows, row, target, master: *master, seen, also });
                    skipped += step;
                }
                skipped -= states;
            }
        }
    }
}
