//! What the log of an election tells about the file of a service.
//!
//! The log has the last events, the latest first, each as `TIME:OLD_STATE:EVENT:NEW_STATE`.

/// The number of events that a log has room for.
const LENGTH: usize = 32;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct History {
    /// The sequence number of its node in `ZooKeeper`, which the answer has next to the log.
    pub(crate) id: Option<i64>,
    pub(crate) fetch: Fetch,
    /// Whether the service was the master, and gave that role up by leaving the election. A service
    /// also leaves when it renames its file.
    pub(crate) has_resigned: bool,
    /// Whether it has not followed a master since it last joined the election.
    pub(crate) has_won_at_once: bool,
    /// The service has run since this time on its own clock, and has lost no session with `ZooKeeper` as
    /// a master. The log of a slave doesn't show such a loss.
    pub(crate) unbroken_since: u64,
    /// Whether the log is full, so that the service may have run since an earlier time.
    pub(crate) is_truncated: bool,
    /// The number of its nodes in the unbroken part of the log. `None` if the log is full.
    pub(crate) joins: Option<u32>,
    /// The time at which its election first had a result, in the unbroken part of the log.
    pub(crate) settled_at: Option<u64>,
    /// The same, since its latest node.
    pub(crate) resettled_at: Option<u64>,
    /// The time of its latest successful fetch, in the unbroken part of the log.
    pub(crate) fetched_at: Option<u64>,
    /// The time of the latest event.
    pub(crate) latest: u64,
}

/// The latest attempt of a service to fetch the file of a master.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Fetch {
    /// There is no log.
    #[default]
    Unlogged,
    Never,
    Running,
    Failed,
    /// It has worked, and the service has followed that master ever since.
    FromMaster,
    /// It has worked, and the service has looked for a master since.
    Earlier,
}

/// An entry of the log.
struct Transition<'a> {
    time: Option<u64>,
    old_state: &'a str,
    event: &'a str,
    new_state: &'a str,
}

impl<'a> Transition<'a> {
    fn parse(entry: &'a str) -> Option<Self> {
        let mut parts = entry.split(':');
        let time = parts.next()?.parse().ok();
        let old_state = parts.next()?;
        let event = parts.next()?;
        let new_state = parts.next()?;
        Some(Self { time, old_state, event, new_state })
    }

    /// Whether the service has created a node in `ZooKeeper`.
    fn is_join(&self) -> bool {
        self.event == "CREATE_OK"
    }

    fn time_of_result(&self) -> Option<u64> {
        self.time.filter(|_| matches!(self.new_state, "SLAVE" | "MASTER" | "FAILED"))
    }
}

impl History {
    pub(super) fn read(log: &[String]) -> Self {
        if log.is_empty() {
            return Self::default();
        }
        let transitions: Vec<_> = log.iter().filter_map(|entry| Transition::parse(entry)).collect();
        // A restart empties the log. So any entry shows that its service has run ever since.
        let unbroken = || transitions.iter().take_while(|entry| entry.event != "DISCONNECTED");
        let is_truncated = unbroken().count() >= LENGTH;
        let since_latest_node = unbroken().take_while(|entry| !entry.is_join());
        let mut fetches = unbroken().filter(|entry| entry.event == "SYNC_OK");
        let mut states = transitions.iter().map(|entry| entry.new_state);
        Self {
            id: None,
            fetch: latest_fetch(&transitions),
            has_resigned: has_resigned(&transitions),
            has_won_at_once: states.find(|state| matches!(*state, "CREATING" | "ASKING" | "SLAVE"))
                == Some("CREATING"),
            unbroken_since: unbroken().filter_map(|entry| entry.time).last().unwrap_or(u64::MAX),
            is_truncated,
            joins: (!is_truncated)
                .then(|| unbroken().map(|entry| u32::from(entry.is_join())).sum()),
            settled_at: unbroken().filter_map(Transition::time_of_result).last(),
            resettled_at: since_latest_node.filter_map(Transition::time_of_result).last(),
            fetched_at: fetches.find_map(|entry| entry.time),
            latest: transitions.first().and_then(|transition| transition.time).unwrap_or(0),
        }
    }

    /// Adds what has left a full log since an earlier reading. That reading has to overlap with this one.
    pub(crate) fn continuing(self, earlier: &Self) -> Self {
        if !self.is_truncated || self.unbroken_since > earlier.latest {
            return self;
        }
        Self {
            unbroken_since: earlier.unbroken_since,
            is_truncated: earlier.is_truncated,
            settled_at: earlier.settled_at.or(self.settled_at),
            fetched_at: self.fetched_at.or(earlier.fetched_at),
            ..self
        }
    }
}

fn latest_fetch(latest_first: &[Transition<'_>]) -> Fetch {
    let mut is_slave_since = true;
    for transition in latest_first {
        is_slave_since &= transition.new_state == "SLAVE";
        match transition.event {
            "SYNC_OK" if is_slave_since => return Fetch::FromMaster,
            "SYNC_OK" => return Fetch::Earlier,
            "SYNC_KO" => return Fetch::Failed,
            _ if transition.new_state == "SYNCING" => return Fetch::Running,
            _ => {}
        }
    }
    Fetch::Never
}

fn has_resigned(latest_first: &[Transition<'_>]) -> bool {
    for transition in latest_first {
        if transition.old_state == "MASTER" || transition.new_state == "MASTER" {
            return transition.event == "LEAVE_REQ";
        }
    }
    false
}

#[cfg(test)]
mod tests {
    use super::{Fetch, History};

    #[test]
    fn a_fetch_is_from_the_master_only_until_the_next_election_or_fetch() {
        let done = "1:SYNCING:SYNC_OK:SLAVE";
        let left = "0:MASTER:LEAVE_REQ:LEAVING";
        for (log, fetch, has_resigned) in [
            (&[done, left][..], Fetch::FromMaster, true),
            (&["2:SLAVE:SYNC_REQ:SYNCING", done], Fetch::Running, false),
            (&["3:SYNCING:SYNC_KO:SLAVE", done], Fetch::Failed, false),
            (&["1:SYNCING:SYNC_OK:LISTING"], Fetch::Earlier, false),
            (&["3:CHECKING_SLAVES:GETVERS_OK:MASTER", done, left], Fetch::Earlier, false),
            (&["1:MASTER:LEFT_SELF:CREATING", "other"], Fetch::Never, false),
        ] {
            let log: Vec<_> = log.iter().map(ToString::to_string).collect();
            let history = History::read(&log);
            assert_eq!((history.fetch, history.has_resigned), (fetch, has_resigned), "{log:?}");
        }
    }

    #[test]
    fn a_full_log_keeps_the_beginning_of_a_reading_that_overlaps() {
        let read = |times: std::ops::Range<u64>| {
            let log = times.rev().map(|time| format!("{time}:SLAVE:LEFT_MASTER:LISTING"));
            History::read(&Vec::from_iter(log))
        };
        let full = read(20..52);
        for (earlier, since, is_truncated) in [(read(1..21), 1, false), (read(1..20), 20, true)] {
            let history = full.continuing(&earlier);
            assert_eq!((history.unbroken_since, history.is_truncated), (since, is_truncated));
            assert_eq!(history.joins, None);
        }
    }

    #[test]
    fn a_log_counts_back_to_the_end_of_a_session() {
        let (joined, lost) = ("7:NONE:NONE:CREATING", "5:MASTER:DISCONNECTED:NONE");
        for (log, times) in [
            (&["9:ASKING:MASTER_OK:SLAVE", joined][..], (7, Some(9), None)),
            (&[joined, lost, "3:SYNCING:SYNC_OK:SLAVE"], (7, None, None)),
            (&["8:SYNCING:SYNC_OK:SLAVE", joined, lost], (7, Some(8), Some(8))),
            (&["8:SYNCING:SYNC_KO:SLAVE", joined], (7, Some(8), None)),
            (&[lost, "1:NONE:NONE:CREATING"], (u64::MAX, None, None)),
        ] {
            let log: Vec<_> = log.iter().map(ToString::to_string).collect();
            let history = History::read(&log);
            assert_eq!(
                (history.unbroken_since, history.settled_at, history.fetched_at),
                times,
                "{log:?}"
            );
        }
    }
}
