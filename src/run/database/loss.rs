//! Notices that OpenIO has renamed a file, or that a database has lost its data.
//!
//! A database whose files are all renamed starts anew, and looks healthy. So a job compares its
//! looks, and the directory tells later runs of the [`Damage`].

use super::facts::{Depth, Facts, Lead, Stray, only};
use super::memory::{Memory, Succession};
use crate::plan::course::{Peers, has_quorum};
use crate::proxy::Fetch;
use crate::run::report::{Damage, Hindrance};

impl Memory {
    /// Adds a look to what is known of the files. Fails if the database has lost its data.
    pub(in crate::run) fn watch_files(&mut self, facts: &Facts) -> Result<(), Hindrance> {
        let Some(row) = facts.row.known() else { return Ok(()) };
        let lead = facts.lead();
        // Only a new file lacks the name of the receiver.
        let is_unmarked = lead.as_ref().is_some_and(|lead| lead.content.receiver.is_none());
        self.follow_check(facts, is_unmarked);
        self.follow_current(facts, lead.as_ref());
        self.holders.retain(|service| row.contains(service));
        let holders = &self.holders | &(row & &facts.holders());
        let has_fallen = |service: &String| {
            let is_older = facts.content(service).is_some_and(|own| own.writes < self.writes);
            facts.lacks_file(service) || (is_unmarked && is_older)
        };
        let have_all_fallen = !holders.is_empty() && holders.iter().all(has_fallen);
        let is_new = lead.as_ref().is_some_and(|lead| self.is_new_database(lead, row));
        if (is_new || have_all_fallen)
            && let Some(service) = self.renamed.first().or(self.holders.first()).cloned()
        {
            self.renamed.extend(self.holders.clone());
            return Err(Hindrance::Damaged { service });
        }
        self.holders = holders;
        // Only a version that a majority has can't be rolled back.
        if let Some(lead) = lead
            && has_quorum(row, |peer| facts.is_current(peer))
        {
            self.writes = self.writes.max(lead.content.writes);
        }
        Ok(())
    }

    /// Records whose files can be removed unread, once their services have left the row.
    fn follow_current(&mut self, facts: &Facts, lead: Option<&Lead<'_>>) {
        // The master has lost writes, which a service that has left may still have.
        if lead.is_some_and(|lead| lead.content.writes < self.writes) {
            self.current.clear();
        }
        self.current.retain(|service| facts.has_file(service) && facts.content(service).is_none());
        self.current.extend(facts.replicas.keys().filter(|peer| facts.is_current(peer)).cloned());
    }

    /// Records the stray files that are to be kept, or renamed. The next look may not show this again.
    pub(in crate::run) fn watch_strays(&mut self, facts: &Facts) {
        for (service, stray) in &facts.strays {
            match stray {
                Stray::Newer(table) => {
                    self.kept.insert(service.clone());
                    self.newer.insert(service.clone(), table.clone());
                }
                Stray::Earlier => {
                    self.kept.insert(service.clone());
                    self.earlier.insert(service.clone());
                }
                Stray::Renamed => _ = self.renamed_outside.insert(service.clone()),
                Stray::Superseded | Stray::Hidden | Stray::Unknown(_) => {}
            }
        }
    }

    /// Whether the master has lost what a run has stored in it. The versions can hide this: clients
    /// can take a new database past the old version, and a single replica has no version.
    fn is_new_database(&self, lead: &Lead<'_>, row: &Peers) -> bool {
        let has_lost_receiver =
            self.has_announced && !self.renamed.is_empty() && lead.content.receiver.is_none();
        let was_checking = matches!(self.damage, Some(Damage::Checking(_)));
        let has_lost_peers = was_checking && *row == only(lead.master) && lead.content.is_new();
        has_lost_receiver || has_lost_peers
    }

    /// Forgets the files of a container that a client has deleted.
    pub(in crate::run) fn forget_files(&mut self) {
        self.was_deleted = true;
        self.forget_logs();
        self.holders.clear();
        self.renamed.clear();
        self.writes = 0;
        self.fetching = None;
        self.damage = None;
    }

    /// Finds the result of a fetch, whose answer tells none.
    fn follow_check(&mut self, facts: &Facts, is_unmarked: bool) {
        let has_fetched = |fetch| !matches!(fetch, Fetch::Unlogged | Fetch::Never);
        self.fetchers.extend(facts.services(|replica| has_fetched(replica.history.fetch)));
        let Some(Succession { source, heir }) = &self.fetching else { return };
        let fetch = facts.history(heir).fetch;
        // A source that renames its file leaves the election, and can have a new file already.
        let has_failed = fetch == Fetch::Failed || is_unmarked;
        let has_resigned = facts.history(source).has_resigned && !self.is_source_ending;
        if facts.lacks_file(source) || (has_failed && has_resigned) {
            self.renamed.insert(source.clone());
        }
        if facts.depth < Depth::Master || fetch == Fetch::Running {
            return;
        }
        self.fetching = None;
        match fetch {
            Fetch::Failed => self.checked = None,
            Fetch::FromMaster if self.checked.as_ref() == facts.master.known() => {
                self.passed.extend(self.checked.clone());
            }
            _ => {}
        }
    }
}
