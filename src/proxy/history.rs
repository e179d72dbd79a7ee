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

impl History {
    pub(super) fn read(log: &[String]) -> Self {
        let events = log.iter().filter_map(|entry| {
            let mut parts = entry.split(':').skip(1);
            Some((parts.next()?, parts.next()?, parts.next()?))
        });
        let mut is_slave_since = true;
        let fetch = events.clone().find_map(|(_, event, new)| {
            is_slave_since &= new == "SLAVE";
            match event {
                "SYNC_OK" if is_slave_since => Some(Fetch::FromMaster),
                "SYNC_OK" => Some(Fetch::Earlier),
                "SYNC_KO" => Some(Fetch::Failed),
                _ => (new == "SYNCING").then_some(Fetch::Running),
            }
        });
        let as_master = events.into_iter().find(|(old, _, new)| [*old, *new].contains(&"MASTER"));
        Self {
            fetch: fetch.unwrap_or(if log.is_empty() { Fetch::Unlogged } else { Fetch::Never }),
            has_resigned: as_master.is_some_and(|(_, event, _)| event == "LEAVE_REQ"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Fetch, History};

    #[test]
    fn a_fetch_is_from_the_master_only_until_the_next_election_or_fetch() {
        let (done, left) = ("1:SYNCING:SYNC_OK:SLAVE", "0:MASTER:LEAVE_REQ:LEAVING");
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
