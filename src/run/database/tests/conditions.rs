//! The conditions of the guarded requests. They share no code with the permits.

use super::world::{Master, Pending, SERVICES, Seen, Set, World};
use crate::run::database::Kind;

fn is_majority(some: Set, all: Set) -> bool {
    2 * (some & all).count_ones() > all.count_ones()
}

fn is_near(one: Set, other: Set) -> bool {
    (one ^ other).count_ones() <= 1
}

fn is_single(list: Set) -> bool {
    list.is_power_of_two()
}

impl World<'_> {
    fn up(&self) -> Set {
        !self.all(&[Seen::Dead, Seen::Stopped])
    }

    fn empty(&self) -> Set {
        self.all(&[Seen::Empty])
    }

    fn holders(&self) -> Set {
        self.up() & !self.empty() & 0b11111
    }

    /// The services that were seen with the version of a master.
    fn current(&self) -> Set {
        if self.master.is_some() { self.all(&[Seen::Current]) } else { 0 }
    }

    /// The stored and the cached peers of a master that can write.
    fn lists_of_master(&self) -> Option<[Set; 2]> {
        let Master { service: master, stored, cached } = self.master?;
        let has_left = is_single(cached)
            && (self.row.count_ones() > 2 || stored != cached && stored >> master & 1 == 1);
        (is_majority(self.up(), cached) && !has_left).then_some([stored, cached])
    }

    /// The row, and each list with which a service takes part or will.
    fn lists(&self) -> Vec<Set> {
        let mut lists = vec![self.row];
        lists.extend(self.lists_of_master().into_iter().flatten());
        let stored = self.master.map_or(self.row, |master| master.stored);
        let cached = self.master.map_or(0, |master| master.cached);
        let cached = if is_single(cached) { 0 } else { cached };
        let fresh = self.all(&[Seen::Current, Seen::Ahead]);
        let users = [(stored, fresh), (cached, fresh), (self.rows[0], self.all(&[Seen::Outdated]))];
        lists.extend(users.iter().filter(|(list, users)| list & users != 0).map(|(list, _)| list));
        lists
    }

    /// The services whose files may have writes of their own.
    fn kept(&self) -> Set {
        let peers = self.master.map_or(0, |master| master.stored);
        (self.also.kept[0] | self.also.kept[1]) & !self.empty() & !(peers & self.current())
    }

    /// The services that were neither read with an older file, nor seen to leave as current peers.
    fn maybe_newer(&self) -> Set {
        let older = self.all(&[Seen::Current, Seen::Outdated]);
        let read = if self.also.are_strays_unasked { 0 } else { older };
        !(read | self.also.seen_leaving)
    }

    /// Whether no late request can overwrite one of these peers, or bring back a list that fails a
    /// test.
    fn is_quiet(&self, peers: Set, is_harmless: impl Fn(Set) -> bool) -> bool {
        !self.also.is_row_unknown
            && self.also.late.is_none_or(|late| match late {
                Pending::Peers(list) => is_harmless(list),
                Pending::File(service) => peers >> service & 1 == 0,
                Pending::Anything => false,
            })
    }

    fn is_quiet_for_step(&self, new: Set) -> bool {
        self.is_quiet(new, |late| {
            late == new || is_near(late, new) && !is_single(late) && !is_single(new)
        })
    }

    fn is_quiet_for_leap(&self, new: Set) -> bool {
        self.is_quiet(new, |late| late == new)
    }

    /// No service is dropped while a receiver that stays and is up hasn't loaded the base.
    fn serves_clients(&self, new: Set) -> bool {
        self.row & !new == 0 || self.also.unloaded & self.row & new & self.up() == 0
    }

    /// The new list differs by one service from every list in use, those of silent peers included.
    /// To drop a peer, a majority of the others has the version of the master.
    fn is_step(&self, new: Set) -> bool {
        let lists = self.lists();
        let given_up = self.all(&[Seen::Dead]) & !self.rows[self.rows.len() - 1];
        let unseen = self.row & new & self.all(&[Seen::Unread, Seen::Dead, Seen::Stopped]);
        let joined = self.rows.windows(2).rfind(|change| {
            let is_between = self.row == change[0] | change[1] && !self.rows.contains(&self.row);
            self.row == change[0] || is_between
        });
        let staying = joined.map_or(self.row, |change| change[1]);
        let unseen = unseen & staying;
        let given_up = if self.row & !staying & self.up() == 0 { given_up } else { 0 };
        let is_known = self.also.last_seen.is_some_and(|list| is_near(list, new));
        let ready = lists.iter().fold(self.also.copied & self.holders(), |all, list| all | list);
        self.is_quiet_for_step(new)
            && new & !ready == 0
            && self.keeps_enough(new)
            && self.serves_clients(new)
            && self.has_inherited(new)
            && self.keeps_no_restarted_peer(new)
            && !(is_single(new) && self.also.is_unflushed)
            && (unseen & !given_up == 0 || is_known || lists.contains(&new))
            && lists.iter().all(|list| is_near(*list, new))
            && (lists.iter().all(|list| list & !new == 0) || is_majority(self.current(), new))
            && self.survives_old_row(new)
    }

    /// A live peer is dropped only if as many services remain as some row of the plan has.
    fn keeps_enough(&self, new: Set) -> bool {
        self.row & !new & self.up() == 0
            || self.rows.iter().any(|row| row.count_ones() <= new.count_ones())
    }

    /// Whether no row that a silent directory may have can take writes by itself.
    fn survives_old_row(&self, new: Set) -> bool {
        let has_single = is_single(new) || self.lists().iter().any(|list| is_single(*list));
        let leaving = !self.target & !self.all(&[Seen::Dead]);
        let begins = self.row != self.target && self.rows.contains(&self.row);
        !self.also.is_directory_silent
            || !(has_single || begins && is_majority(leaving, self.rows[0]))
    }

    fn is_way_back(&self, new: Set) -> bool {
        self.kind == Kind::Return
            && self.also.permissions.clients_stopped
            && Some(&new) == self.rows.last()
            && is_majority(self.up(), new)
            && self.holders() & new != 0
            && self.is_quiet_for_leap(new)
    }

    /// `kept` are the kept copies that the database names afterwards.
    pub(super) fn may_store(&self, new: Set, kept: Set) -> bool {
        let Some([stored, cached]) = self.lists_of_master() else { return false };
        let is_ahead = self.also.is_raised || self.also.permissions.clients_stopped;
        let is_step = self.is_step(new) && (!is_single(cached) || is_single(new) || is_ahead);
        let unseen = (stored | cached) & !self.empty() & !(self.row & self.current());
        let follows_leap = new == self.row
            && self.is_quiet_for_leap(new)
            && is_majority(self.current(), new)
            && (self.kind == Kind::Readdress
                || cached & !new & self.up() == 0 && unseen & !kept == 0);
        self.is_way_back(new)
            || self.kept() & !kept == 0 && (new == stored || is_step || follows_leap)
    }

    /// `kept` are the copies that the directory names as kept before the link.
    pub(super) fn may_link(&self, new: Set, kept: Set) -> bool {
        let row = self.row;
        let up = self.up();
        let empty = self.empty();
        let follows_master = self.lists_of_master().is_some_and(|[stored, cached]| {
            new == cached && is_near(stored, cached) && is_majority(self.current(), new)
        });
        let is_unused = !self.also.is_container
            && is_near(row, new)
            && self.keeps_enough(new)
            && self.serves_clients(new)
            && is_majority(empty, row)
            && self.holders() & row == 0
            && new & !row & !empty == 0
            && self.survives_old_row(new);
        let is_readdressed = self.kind == Kind::Readdress
            && Some(&new) == self.rows.last()
            && self.holders() & row & !new == 0
            && is_majority(up, new);
        self.is_step(new)
            || (follows_master || is_unused) && self.is_quiet_for_step(new)
            || (self.may_abandon(new, kept) || is_readdressed) && self.is_quiet_for_leap(new)
            || self.is_way_back(new) && row & !kept == 0
    }

    /// The two exceptions: the database is restored, or starts empty.
    fn may_abandon(&self, new: Set, kept: Set) -> bool {
        let row = self.row;
        let survivors = self.row & self.up();
        let is_lost = !is_majority(survivors, row)
            && row & self.all(&[Seen::Stopped]) == 0
            && !self.also.permissions.is_unannounced
            && !self.also.is_container
            && row & !survivors & !kept == 0;
        if survivors == 0 {
            let is_repeated = row & !self.also.kept[1] == 0;
            return is_lost
                && self.kind == Kind::StartEmpty
                && !self.also.is_directory_silent
                && (self.holders() & new == 0 || is_repeated);
        }
        let mut seen = self.seen;
        for service in (0..SERVICES).filter(|service| survivors >> service & 1 == 0) {
            seen[service] = Seen::Dead;
        }
        let known = World { seen, ..*self }.lists().into_iter().fold(0, |all, list| all | list);
        let unused = if survivors & !self.empty() == 0 { self.empty() } else { 0 };
        let ready = row | self.also.copied & self.holders() | known | unused;
        is_lost && !self.also.permissions.lacks_restore && survivors & new != 0 && new & !ready == 0
    }

    pub(super) fn may_copy(&self, from: Set, to: Set) -> bool {
        let has_master = self.lists_of_master().is_some();
        let senders = self.row & if has_master { self.current() } else { self.holders() };
        let is_kept = (self.kept() | self.maybe_newer()) & to != 0
            || senders & self.all(&[Seen::Unread]) != 0
            || !has_master && self.all(&[Seen::Ahead, Seen::Unread]) & to != 0;
        self.is_quiet(to, |late| late & to == 0)
            && self.up() & to != 0
            && self.lists().iter().all(|list| list & to == 0)
            && senders & from != 0
            && !(is_single(self.row) && self.also.permissions.lacks_restore)
            && (!has_master || is_single(self.row) || senders & !from != 0)
            && (self.empty() & to != 0 || !is_kept || self.is_given_up(to))
            && (self.empty() & to != 0 || !has_master || !self.needs_fetches(to))
    }

    pub(super) fn may_fetch(&self, heir: Set) -> bool {
        let is_settled =
            self.is_quiet_for_step(self.row) && self.lists_of_master() == Some([self.row; 2]);
        // A master that has not restarted is about to end its election with a peer that it has dropped.
        let is_ending = self.also.restarted != 0
            && self.master.is_some_and(|master| self.also.restarted >> master.service & 1 == 0)
            && self
                .lists_of_master()
                .is_some_and(|[stored, cached]| stored != cached && stored & !cached == 0);
        (is_settled || is_ending)
            && self.master.is_some_and(|master| 1 << master.service != heir)
            && self.row & self.current() & heir != 0
            && self.master.is_some_and(|master| {
                self.also.restarted >> master.service & 1 == 0 || self.also.restarted & heir != 0
            })
    }

    /// A move drops no service while a slave that stays has restarted, and has not fetched since.
    fn keeps_no_restarted_peer(&self, new: Set) -> bool {
        let master = self.master.map_or(0, |master| 1 << master.service);
        let is_drop = self.kind == Kind::Move
            && self.row & !new != 0
            && self.lists_of_master() == Some([self.row; 2]);
        !is_drop || self.also.restarted & self.current() & self.row & self.target & !master == 0
    }

    /// A move drops a service only after a check of the master. That master is the dropped service, if
    /// this service is up to date.
    fn has_inherited(&self, new: Set) -> bool {
        let leaver = self.row & !new;
        let master = self.master.map_or(0, |master| 1 << master.service);
        let is_end_of_move = self.kind == Kind::Move
            && new == self.target
            && self.lists_of_master() == Some([self.row; 2])
            && self.also.receiver.is_some_and(|receiver| {
                self.rows.array_windows().any(|&[before, after]| {
                    let is_joined = before | 1 << receiver == self.row && before != self.row;
                    is_joined && after == new
                })
            });
        !is_end_of_move
            || is_single(new)
            || self.also.checked & master != 0 && (leaver == master || leaver & self.current() == 0)
    }

    pub(super) fn may_remove(&self, service: Set) -> bool {
        self.is_quiet(service, |_| false)
            && self.row & service == 0
            && (self.also.caches[0] | self.also.caches[1]) & service == 0
            && !(is_single(self.row) && self.also.is_unflushed)
            && self.lists_of_master() == Some([self.row; 2])
            && self.row & !self.current() == 0
            && ((self.kept() | self.maybe_newer()) & service == 0 || self.is_given_up(service))
            && !self.needs_fetches(service)
    }

    /// Whether a file is kept after restarts, and a slave has yet to fetch. In these worlds, none has fetched.
    fn needs_fetches(&self, service: Set) -> bool {
        let master = self.master.map_or(0, |master| 1 << master.service);
        let is_kept =
            self.also.are_kept_after_restarts && self.kept() & self.holders() & service != 0;
        is_kept && self.row & self.current() & !master != 0
    }

    fn is_given_up(&self, service: Set) -> bool {
        let wanted = if self.kind == Kind::Return { self.rows[self.rows.len() - 1] } else { 0 };
        self.also.permissions.remove_kept && service & wanted == 0
    }
}
