//! What the log of an election tells about the file of a service.
//!
//! The log has the last 32 events, the latest first, each as `TIME:OLD_STATE:EVENT:NEW_STATE`.

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct History {
    pub(crate) fetch: Fetch,
    /// Whether the service was the master, and gave that role up by leaving the election. A service
    /// also leaves when it renames its file.
    pub(crate) has_resigned: bool,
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
    old_state: &'a str,
    event: &'a str,
    new_state: &'a str,
}

impl<'a> Transition<'a> {
    fn parse(entry: &'a str) -> Option<Self> {
        let mut parts = entry.split(':');
        let _time = parts.next()?;
        let old_state = parts.next()?;
        let event = parts.next()?;
        let new_state = parts.next()?;
        Some(Self { old_state, event, new_state })
    }
}

impl History {
    pub(super) fn read(log: &[String]) -> Self {
        if log.is_empty() {
            return Self { fetch: Fetch::Unlogged, has_resigned: false };
        }
        let transitions: Vec<_> = log.iter().filter_map(|entry| Transition::parse(entry)).collect();
        Self { fetch: latest_fetch(&transitions), has_resigned: has_resigned(&transitions) }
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
            assert_eq!(History::read(&log), History { fetch, has_resigned }, "{log:?}");
        }
    }
}
