//! Bases with more replicas than the rules want: a run has left them, or a plan removes them.

use crate::check::BreachKind;
use crate::review::case::Case;
use crate::review::{Concern, Drawback, Proposal, Review, Setting};
use crate::util::plural;

impl Case<'_> {
    /// Warns of another run. While the mapping is still changing, a plan soon stops fitting it.
    pub(super) fn running(&self, review: &Review) -> Option<Drawback> {
        if self.wish.is_check() {
            return None;
        }
        // A half-changed base has one replica too many.
        let has_excess = review.safety.check_before.count(BreachKind::Excess) > 0;
        let warning = |text: &str| Drawback::new(Concern::Running, text);
        match &self.shared.run {
            Some(run) if run.is_running => Some(warning("a run is under way").because(&run.mark)),
            Some(run) if has_excess => Some(warning("a run was interrupted").because(&run.mark)),
            None if has_excess && self.options.rules.get_replicas().is_none() => {
                Some(warning(&self.signs_of_run()?))
            }
            _ => None,
        }
    }

    /// The sentence about the bases with one replica too many. `None` unless there are some, and
    /// more bases have the wanted number.
    fn signs_of_run(&self) -> Option<String> {
        let replicas = usize::from(self.options.rules.replicas());
        let bases_with = |size| self.mapping.rows().filter(|row| row.len() == size).count();
        let joined = bases_with(replicas + 1);
        if joined == 0 || joined >= bases_with(replicas) {
            return None;
        }
        let bases = plural(joined, "base");
        let have = if joined == 1 { "has" } else { "have" };
        Some(format!(
            "{bases} {have} one replica more, as when a run is under way or was interrupted"
        ))
    }

    /// Removals are only a note if somebody has chosen the number of replicas.
    pub(super) fn removals(&self, review: &Review) -> Option<Drawback> {
        if review.plan.removals() == 0 {
            return None;
        }
        let bases = review.safety.check_before.count(BreachKind::Excess);
        let removals = plural(review.plan.removals(), "replica");
        let note = Drawback::new(Concern::Removals, format!("this plan removes {removals}"));
        if bases == 0 {
            return Some(note.mild_if(true));
        }

        let subject = plural(bases, "base");
        let have = if bases == 1 { "has" } else { "have" };
        let wanted = self.options.rules.replicas();
        let note = note.because(format!("{subject} {have} more than {wanted}")).with_bases(bases);
        // A run explains extra replicas better than a forgotten option.
        if self.options.rules.get_replicas().is_some() || self.shared.run.is_some() {
            return Some(note.mild_if(true));
        }

        // A user who adds replicas step by step, and forgets the option, would remove them again.
        let max_replicas = self.mapping.rows().map(<[_]>::len).max();
        let settings = max_replicas.and_then(|replicas| self.more_replicas(replicas));
        let keep = settings.map(|settings| Proposal::new(settings, "keeps these replicas"));
        Some(note.with_proposals(keep))
    }

    /// The settings for this number of replicas, if it is more than the rules want.
    pub(super) fn more_replicas(&self, replicas: usize) -> Option<Vec<Setting>> {
        let rules = self.options.rules;
        let replicas = u16::try_from(replicas).ok()?;
        if replicas <= rules.replicas() {
            return None;
        }
        let mut settings = vec![Setting::Replicas(replicas)];
        // The degradation `auto` of a rules file would grow with the replicas.
        if rules.get_degradation() > 0 {
            settings.push(Setting::Degradation(rules.get_degradation()));
        }
        Some(settings)
    }
}
