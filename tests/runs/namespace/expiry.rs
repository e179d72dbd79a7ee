//! Elections that nobody uses expire, and later their logs do.

use std::time::Duration;

use super::Namespace;
use super::database::Member;

/// The time after the last request at which all services leave an election.
pub(crate) const ELECTION_LIFE: Duration = Duration::from_hours(4);

/// The time after the last request at which they forget it.
pub(crate) const LOG_LIFE: Duration = Duration::from_mins(270);

impl Namespace {
    pub(super) fn expire_elections(&mut self) {
        if self.now < ELECTION_LIFE {
            return;
        }
        for database in &mut self.databases {
            let idle = self.now.saturating_sub(database.used_at);
            if idle < ELECTION_LIFE {
                continue;
            }
            // The times of logs are milliseconds.
            self.log_time = self.log_time.max(self.now.as_secs() * 1000);
            // The slaves leave first, and no request has made the master leave.
            while let Some(&last) = database.queue.last() {
                database.dequeue(last);
                database.member(last).has_resigned = false;
            }
            if idle >= LOG_LIFE {
                database.members_mut().for_each(|member| *member = Member::default());
            }
        }
    }
}
