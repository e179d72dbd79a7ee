//! Notices that OpenIO has renamed a file, or that a database has lost its data.
//!
//! A database whose files are all renamed starts anew, and looks healthy. So a job compares its
//! looks, and the directory tells later runs of the [`Damage`].

use super::facts::{Depth, Facts, Memory, only};
use crate::plan::{Peers, has_quorum};
use crate::proxy::Fetch;
use crate::run::report::{Damage, Hindrance};

impl Memory {
    /// Adds a look to what is known of the files. Fails if the database has lost its data.
    pub(in crate::run) fn watch_files(&mut self, facts: &Facts) -> Result<(), Hindrance> {
        let Some(row) = facts.row.known() else { return Ok(()) };
        let lead = facts.lead();
        // Only a new file lacks the name of the receiver.
        let is_unmarked = lead.as_ref().is_some_and(|it| it.content.receiver.is_none());
        self.follow_check(facts, is_unmarked);
        self.holders.retain(|service| row.contains(service));
        // Clients can take a new database past the old version, and a single replica has no version.
        let is_new = is_unmarked && self.has_announced && !self.renamed.is_empty()
            || lead.as_ref().is_some_and(|it| {
                it.content.is_new()
                    && *row == only(it.master)
                    && matches!(self.damage, Some(Damage::Checking(_)))
            });
        let has_fallen = |service: &String| {
            facts.lacks_file(service)
                || is_unmarked && facts.content(service).is_some_and(|it| it.writes < self.writes)
        };
        let holders: Peers = &self.holders | &(row & &facts.holders());
        if let Some(service) = self.renamed.first().or(self.holders.first()).cloned()
            && (is_new || !holders.is_empty() && holders.iter().all(has_fallen))
        {
            self.renamed.extend(self.holders.clone());
            return Err(Hindrance::Damaged { service });
        }
        self.holders = holders;
        // Only a version that a majority has can't be rolled back.
        if let Some(lead) = lead.filter(|_| has_quorum(row, |it| facts.is_current(it))) {
            self.writes = self.writes.max(lead.content.writes);
        }
        Ok(())
    }

    /// Forgets the files of a container that a client has deleted.
    pub(in crate::run) fn forget_files(&mut self) {
        (self.holders, self.renamed, self.writes) = (Peers::new(), Peers::new(), 0);
        (self.fetching, self.damage) = (None, None);
    }

    /// Finds the result of a fetch, whose answer tells none.
    fn follow_check(&mut self, facts: &Facts, is_unmarked: bool) {
        let has_fetched = |fetch| !matches!(fetch, Fetch::Unlogged | Fetch::Never);
        self.fetchers.extend(facts.services(|it| has_fetched(it.history.fetch)));
        let Some((source, heir)) = &self.fetching else { return };
        let fetch = facts.history(heir).fetch;
        let has_failed = fetch == Fetch::Failed || is_unmarked;
        if facts.lacks_file(source) || has_failed && facts.history(source).has_resigned {
            self.renamed.insert(source.clone());
        }
        if facts.depth == Depth::Master && fetch != Fetch::Running {
            self.checked.take_if(|_| fetch == Fetch::Failed);
            self.passed.extend(
                self.checked
                    .clone()
                    .filter(|it| fetch == Fetch::FromMaster && facts.master.known() == Some(it)),
            );
            self.fetching = None;
        }
    }
}
