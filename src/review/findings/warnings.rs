//! The warnings that don't follow from the loss of a domain: data that a plan gives up, and changes
//! that a run can't make.

use std::collections::BTreeSet;

use crate::check::{BreachKind, ServiceLoad};
use crate::cluster::{Base, Level};
use crate::plan::WithoutSteps;
use crate::review::case::Case;
use crate::review::guards::Exposure;
use crate::review::{Concern, Drawback, Proposal, Review, Setting};
use crate::util::{Shown, first_few, grouped, plural};

/// The maximum number of changes of a base after which the tolerated losses are checked.
const WAVES: usize = 8;

impl Case<'_> {
    pub(super) fn warnings(&self, review: &Review) -> Vec<Drawback> {
        // A first mapping has no data to lose, and no run.
        if self.wish.is_bootstrap() {
            return Vec::new();
        }
        let starting_empty = review.plan.starting_empty();
        let warnings = [
            Drawback::about_bases(
                Concern::EmptyStart,
                starting_empty,
                "will start empty on new services, and only old copies have the data",
            ),
            self.new_bases(review),
            self.evacuation(review),
            self.without_quorum(review),
            missing(review),
            self.running(review),
            self.removals(review),
            self.last_copies(review),
            self.waves(review),
        ];
        warnings.into_iter().flatten().collect()
    }

    fn new_bases(&self, review: &Review) -> Option<Drawback> {
        let missing = self.mapping.missing_bases();
        let placed = missing.filter(|&base| review.after.services_of(base).len() > 0);
        Drawback::about_bases(Concern::NewBases, placed, "that the mapping lacks will start empty")
    }

    /// Warns if the plan empties several hosts with over a quarter of the replicas, only because
    /// their scores are 0. All scores are 0 for a while after a restart of the conscience.
    fn evacuation(&self, review: &Review) -> Option<Drawback> {
        let Review { plan, safety, .. } = review;
        let leaving_or_held = self.leaving_or_held();
        let mut intended = self.addresses(&leaving_or_held);
        intended.extend(plan.drained());
        let is_locked = |load: &&ServiceLoad| {
            let has_score_0 = load.up && !load.is_available() && !load.drained;
            has_score_0 && load.load > 0 && !intended.contains(&load.name())
        };
        let loads = safety.check_before.loads();
        let locked: Vec<_> = loads.iter().filter(is_locked).collect();

        // To lock one host is the usual way to empty it.
        let services = locked.iter().filter_map(|load| load.service);
        let hosts: BTreeSet<_> =
            services.map(|service| self.topology.domain_at(Level::Host, service)).collect();
        let replicas: u64 = locked.iter().map(|load| load.load).sum();
        let all_replicas: u64 = loads.iter().map(|load| load.load).sum();
        if hosts.len() < 2 || 4 * replicas <= all_replicas {
            return None;
        }

        // A limited plan only begins to empty them. A decommission leaves them alone.
        let names: Vec<_> = locked.iter().map(|load| load.name().to_owned()).collect();
        let left = self.load(&safety.check_after, &names);
        let has_begun = left < replicas && plan.shortfall().is_some();
        if left > 0 && !has_begun {
            return None;
        }
        let services = plural(names.len(), "service");
        let text = format!("{services} would be emptied because their score is 0");
        let held =
            format!("they hold {} of {}", grouped(replicas), plural(all_replicas, "replica"));
        let unlock = Proposal::new([Setting::UnlockScore(names.clone())], "keeps them in use");
        let warning = Drawback::warning(Concern::Evacuation, text).because(held);
        Some(warning.with_names(names).with_proposals([unlock]))
    }

    fn without_quorum(&self, review: &Review) -> Option<Drawback> {
        let mut bases = BTreeSet::from_iter(self.mapping.stuck_bases(&self.topology));
        bases.extend(&review.immovable);
        let predicate = "can't be changed, since too few replicas are up to elect a master";
        let warning = Drawback::about_bases(Concern::WithoutQuorum, bases, predicate)?;

        let effect = "restores their quorum first";
        let mut proposals = Vec::new();
        if !self.wish.is_check()
            && let Some(rebalance) = self.as_rebalance()
        {
            proposals.push(Proposal::new([rebalance], effect));
        }
        // A base with too many replicas needs a new one for its quorum before it can lose others.
        let sizes = review.immovable.iter().map(|&base| self.mapping.services_of(base).len());
        if let Some(max_replicas) = sizes.max()
            && let Some(settings) = self.more_replicas(max_replicas)
        {
            proposals.push(Proposal::new(settings, effect));
        }
        Some(warning.with_proposals(proposals))
    }

    /// The settings for this number of replicas, if it is more than the rules want.
    fn more_replicas(&self, replicas: usize) -> Option<Vec<Setting>> {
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

    /// Warns of another run. While the mapping is still changing, a plan soon stops fitting it.
    fn running(&self, review: &Review) -> Option<Drawback> {
        if self.wish.is_check() {
            return None;
        }
        // A half-changed base has one replica too many.
        let has_excess = review.safety.check_before.count(BreachKind::Excess) > 0;
        let warning = |text: &str| Drawback::warning(Concern::Running, text);
        match &self.shared.run {
            Some(run) if run.is_running => Some(warning("a run is under way").because(&run.mark)),
            Some(run) if has_excess => Some(warning("a run was interrupted").because(&run.mark)),
            None if has_excess && !self.states_replicas => Some(warning(&self.signs_of_run()?)),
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
    fn removals(&self, review: &Review) -> Option<Drawback> {
        if review.plan.removals() == 0 {
            return None;
        }
        let bases = review.safety.check_before.count(BreachKind::Excess);
        let removals = plural(review.plan.removals(), "replica");
        let note = Drawback::note(Concern::Removals, format!("this plan removes {removals}"));
        if bases == 0 {
            return Some(note);
        }

        let subject = plural(bases, "base");
        let have = if bases == 1 { "has" } else { "have" };
        let wanted = self.options.rules.replicas();
        let note = note.because(format!("{subject} {have} more than {wanted}")).with_bases(bases);
        // A run explains extra replicas better than a forgotten option.
        if self.states_replicas || self.shared.run.is_some() {
            return Some(note);
        }

        // A user who adds replicas step by step, and forgets the option, would remove them again.
        let max_replicas = self.mapping.rows().map(<[_]>::len).max();
        let settings = max_replicas.and_then(|replicas| self.more_replicas(replicas));
        let keep = settings.map(|settings| Proposal::new(settings, "keeps these replicas"));
        Some(Drawback { is_warning: true, ..note }.with_proposals(keep))
    }

    fn last_copies(&self, review: &Review) -> Option<Drawback> {
        let mut restored = self.mapping.bases_to_revive(&self.topology);
        restored.retain(|&base| self.mapping.services_of(base).ne(review.after.services_of(base)));
        let predicate = "will be restored from replicas that may lack the latest writes";
        Drawback::about_bases(Concern::LastCopies, restored, predicate)
    }

    /// Warns if the cluster survives fewer losses between two waves than before and after the plan.
    fn waves(&self, review: &Review) -> Option<Drawback> {
        let plan = &review.plan;
        // Exchanges keep the count of each domain between its ends. That is enough, unless the quorum
        // changes, or a base can spare both a domain with two replicas and a further one.
        let is_resized =
            || plan.changes().any(|change| change.from.is_none() || change.to.is_none());
        if plan.waves().len() < 2 || (self.options.rules.replicas() < 7 && !is_resized()) {
            return None;
        }

        // The weakest base decides, whichever wave leaves it in this state.
        let plan = &plan.in_layers();
        let level = (1..plan.waves().len().min(WAVES)).find_map(|waves| {
            let between = self.mapping.apply_waves(plan, waves).ok()?;
            Exposure::new(&between, &self.topology)
                .weaker_level([self.exposure(), &review.exposure])
        })?;
        let text = format!(
            "between two waves, the cluster tolerates fewer {level} failures than before and after the plan"
        );
        Some(Drawback::warning(Concern::Waves, text))
    }
}

fn missing(review: &Review) -> Option<Drawback> {
    if review.plan.is_empty() {
        return None;
    }
    let predicate = "will still be missing, so OpenIO rejects all changes";
    Drawback::about_bases(Concern::Missing, review.after.missing_bases(), predicate)
}

/// The changes that have to wait for a peer, among those that a run can't make now.
pub(super) fn waiting(blocked: Vec<(Base, WithoutSteps)>) -> Option<Drawback> {
    let mut peers = BTreeSet::new();
    let mut bases = 0_u64;
    for (_, reason) in blocked {
        if let WithoutSteps::PeerDown { service } = reason {
            peers.insert(service);
            bases += 1;
        }
    }
    if bases == 0 {
        return None;
    }
    let waiting = plural(bases, "base");
    let down = first_few(peers.iter().map(|peer| Shown(peer)), 1);
    let text = format!("the changes of {waiting} have to wait for a peer that is down ({down})");
    Some(Drawback::warning(Concern::Waiting, text).with_bases(bases).with_names(peers))
}
