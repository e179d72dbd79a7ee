//! Notes about the rules themselves: what they allow, and whether they are those of the mapping.

use super::shares::{makes_loads_unequal, unequal_loads};
use crate::check::{CheckOptions, CheckReport, Spread};
use crate::cluster::{Digits, Level, MinDist, Rules, Service, Topology};
use crate::impact::{DomainsLost, Harm, WorstOptions};
use crate::placement::Shares;
use crate::review::case::Case;
use crate::review::drawback::LossKind;
use crate::review::guards::SEARCH_STEPS;
use crate::review::{Concern, Drawback, Proposal, Review, Setting};
use crate::util::plural;

impl Drawback {
    /// The drawbacks that rules have without any plan: unequal shares, and hosts whose loss harms
    /// bases. Drained services must be unavailable in the topology, as for the check and the
    /// spread.
    ///
    /// Their proposals are not planned, and can be less safe. A review of
    /// [`Wish::check`](crate::review::Wish::check) has the same drawbacks, with advice.
    #[must_use]
    pub fn of_rules(
        topology: &Topology,
        digits: Digits,
        rules: Rules,
        check: &CheckReport,
        spread: &Spread,
    ) -> Vec<Self> {
        let host = vital_host(topology, rules, check, spread);
        let loads = unequal_loads(topology, digits, rules, check);
        [host, loads].into_iter().flatten().collect()
    }
}

/// The note that the rules let the loss of one host harm bases of a clean mapping.
fn vital_host(
    topology: &Topology,
    rules: Rules,
    check: &CheckReport,
    spread: &Spread,
) -> Option<Drawback> {
    let destroys = spread.confined(Level::Host) > 0;
    // Two replicas need both hosts for a quorum, wherever they are.
    let is_avoidable = rules.cap(Level::Host) > 1 && (destroys || rules.replicas() > 2);
    let is_vital = check.is_clean() && check.tolerated(Level::Host) == Some(0);
    if !is_avoidable || !is_vital || !has_level(topology, Level::Host) {
        return None;
    }
    let harm = if destroys { "destroy" } else { "stop" };
    let note = Drawback::note(Concern::VitalHost, format!("the loss of one host can {harm} bases"));
    if !topology.can_keep(rules.min_dist(MinDist::HOST)) {
        return Some(note);
    }
    let effect = "puts the replicas of a base on different hosts";
    let apart = Proposal::new([Setting::MinDist(MinDist::HOST)], effect).at(Level::Host);
    Some(note.with_proposals([apart]))
}

/// Whether some location has this level.
pub(in crate::review) fn has_level(topology: &Topology, level: Level) -> bool {
    topology.domains(level).iter().any(|domain| domain.name() != "-")
}

impl Case<'_> {
    pub(super) fn rule_notes(&self, review: &Review) -> Vec<Drawback> {
        let Review { target, safety, .. } = review;
        let rules = self.options.rules;
        let mut notes = Vec::new();
        // A warning about hosts or volumes already names the loss.
        let is_warned = safety.losses.iter().any(|loss| loss.level >= Level::Host);
        if !is_warned
            && let Some(note) = vital_host(target, rules, &safety.check_after, &safety.spread_after)
        {
            // A plan that makes a host vital has a warning instead.
            notes.push(self.with_worst_host(note, review).unchanged_if(self.wish.has_moves()));
        }
        if let Some(note) = unequal_loads(target, self.mapping.digits(), rules, &safety.check_after)
        {
            let is_news = note.ignores_weights() || self.is_about_shares(review);
            notes.push(note.unchanged_if(!is_news));
        }

        if self.wish.is_check() {
            // Other rules change nothing until a rebalance applies them.
            let rebalance = self.as_rebalance();
            for proposal in notes.iter_mut().flat_map(|note| &mut note.proposals) {
                proposal.settings = Setting::merged(rebalance.as_slice(), &proposal.settings);
            }
            // This note comes afterwards, since its rules fit the mapping without a rebalance.
            if let Some(note) = self.other_rules(review) {
                notes.push(note);
            }
        }

        let has_vital_host = notes.iter().any(|note| note.concern == Concern::VitalHost);
        if self.wish.is_bootstrap()
            && !has_vital_host
            && let Some(note) = degradation(review)
        {
            notes.push(note);
        }
        notes
    }

    /// Whether unequal shares are news. With sizes, each report has the room for data, so it also says
    /// where to buy, unless a check has problems. Without sizes, the mapping has no problem, and any
    /// plan has caused these shares or tries a purchase.
    fn is_about_shares(&self, review: &Review) -> bool {
        if !self.wish.has_moves() {
            return review.is_clean();
        }
        let is_purchase = self.topology.services().iter().any(Service::is_imagined);
        self.topology.has_sizes()
            || (review.is_clean() && (is_purchase || makes_loads_unequal(review)))
    }

    /// The note about a vital host, with the name and the harm of the worst one.
    fn with_worst_host(&self, note: Drawback, review: &Review) -> Drawback {
        let is_confined = review.safety.spread_after.confined(Level::Host) > 0;
        let harm = if is_confined { Harm::Dead } else { Harm::WithoutQuorum };
        match review.exposure.worst_loss(self.exposure(), Level::Host, harm) {
            Some(loss) => Drawback { text: loss.effect(), ..note }.about(&loss),
            None => note,
        }
    }

    /// Rules with which a valid mapping is balanced too. A user who forgets an option of the
    /// bootstrap sees uneven loads, and no cause.
    fn other_rules(&self, review: &Review) -> Option<Drawback> {
        if review.is_clean() || !review.safety.check_after.is_valid() {
            return None;
        }
        let fits = |settings: &Vec<Setting>| {
            self.with(settings).is_some_and(|other| is_clean_with(review, other.options.rules))
        };
        let settings = self.likely_rules().into_iter().find(fits)?;
        let text = "the mapping is valid and balanced under other rules";
        let proposal = Proposal::new(settings, "makes this check pass");
        Some(Drawback::note(Concern::OtherRules, text).with_proposals([proposal]))
    }

    /// The options that the rules lack, and that change the fair shares and loosen no cap. Single
    /// options come first.
    fn likely_rules(&self) -> Vec<Vec<Setting>> {
        let rules = self.options.rules;
        let mut distances = Vec::new();
        if rules.get_min_dist() == MinDist::default() {
            distances.extend([MinDist::HOST, MinDist::RACK, MinDist::SITE].map(Setting::MinDist));
        }

        let mut others = Vec::new();
        // A degradation is a cap for the level, so another level would move it.
        if !rules.states_level() && rules.get_degradation() == 0 {
            for level in Level::ALL.into_iter().rev() {
                let overrides_weights = self.topology.has_weights() && level > rules.get_level();
                if !overrides_weights {
                    others.push(Setting::Level(Some(level)));
                }
            }
            others.push(Setting::Level(None));
        }
        if rules.get_at_most(Level::Site).is_none()
            && let Ok(capped) = rules.tolerating(Level::Site, 1)
            && capped != rules
        {
            others.push(Setting::caps(capped, &self.topology));
        }

        let singles = distances.iter().chain(&others);
        let mut candidates: Vec<_> = singles.map(|setting| vec![setting.clone()]).collect();
        for distance in &distances {
            for other in &others {
                candidates.push(vec![distance.clone(), other.clone()]);
            }
        }
        candidates
    }
}

/// Whether the mapping of a review passes the check with other rules.
fn is_clean_with(review: &Review, rules: Rules) -> bool {
    let Review { after, target, options, safety, .. } = review;
    // The bands rule out most rules, and are faster than a check.
    let Ok(shares) = Shares::of_mapping(after, target, (rules, options.tolerance), &[]) else {
        return false;
    };
    let is_balanced = safety.check_after.loads().iter().all(|load| {
        load.service().is_none_or(|service| shares.service_band(service).distance(load.load()) == 0)
    });
    let check = CheckOptions::new(rules).tolerance(options.tolerance);
    is_balanced && after.check(target, &check).is_clean()
}

/// A new mapping that survives fewer losses than its replicas allow. OpenIO's own bootstrap
/// survives that many.
fn degradation(review: &Review) -> Option<Drawback> {
    let Review { after, target, options, safety, .. } = review;
    let rules = options.rules;
    let level = rules.get_level();
    let losses = rules.replicas() - rules.quorum();
    let survives = safety.check_after.tolerated(level) >= Some(losses.into());
    if survives || rules.get_degradation() > 0 || !has_level(target, level) {
        return None;
    }

    let count = target.domains(level).len().min(losses.into());
    let search = WorstOptions::new(level, count).examples(1).max_steps(SEARCH_STEPS);
    let worst = after.worst_losses(target, &search);
    let bases = worst.worst().first().map_or(0, DomainsLost::hurt);

    let at_least = if worst.is_exact() { "" } else { "at least " };
    let domains = if losses == 1 {
        format!("one {level}")
    } else {
        plural(losses.into(), &level.to_string())
    };
    let text =
        format!("the loss of {domains} would stop {at_least}{}", plural(bases.into(), "base"));
    let effect = format!("lets every base survive the loss of {domains}");
    let proposal = Proposal::new([Setting::Degradation(losses)], effect).at(level);
    let loss = LossKind { level, domains: losses.into(), harm: Harm::WithoutQuorum };
    let note = Drawback::note(Concern::Degradation, text);
    Some(note.with_loss(loss).with_bases(bases).with_proposals([proposal]))
}
