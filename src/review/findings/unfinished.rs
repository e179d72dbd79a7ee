//! What a plan leaves undone, and the limits on moves that cause this.

use crate::check::{BreachKind, CheckReport};
use crate::cluster::Level;
use crate::plan::Plan;
use crate::review::case::Case;
use crate::review::{Concern, Drawback, Proposal, Review, Setting};
use crate::util::plural;

/// The numbers by which advice raises a limit on moves. If they are too small, it drops the limit.
const RAISES: [usize; 3] = [1, 2, 4];

impl Case<'_> {
    /// The note that the result has problems, with a rebalance that may repair them.
    pub(super) fn unfinished(&self, review: &Review) -> Option<Drawback> {
        if review.is_clean() {
            // The loads are even among the free services, but the held ones don't have their own shares.
            let moves = plural(least_moves(&review.plan.shortfall()?.report), "move");
            let text = format!("the hold leaves at least {moves} for later");
            return Some(Drawback::new(Concern::Unfinished, text));
        }
        let problem = worst_problem(&review.safety.check_after);
        if self.wish.is_check() {
            let note =
                Drawback::new(Concern::Unfinished, "the mapping has problems").because(problem);
            let repair =
                self.as_rebalance().map(|setting| Proposal::new([setting], "repairs the mapping"));
            return Some(note.with_proposals(repair));
        }
        let note = Drawback::new(Concern::Unfinished, "the mapping has problems after this plan")
            .because(problem);
        // A rebalance would empty a site that is down, and that is no repair.
        if let Some(rebalance) = self.as_rebalance()
            && self.down_domains(Level::Site).is_empty()
        {
            return Some(note.with_proposals([Proposal::new([rebalance], "repairs more")]));
        }
        Some(note)
    }

    /// Limits above 0 that allow no move. Some moves are only made together: otherwise a service
    /// exceeds its maximum load, or a base stays less safe than before and after the complete plan.
    pub(super) fn limit(&self, plan: &Plan) -> Option<Drawback> {
        let moves_left = plan.shortfall()?.moves;
        let max_moves = self.options.max_moves;
        let max_per_base = self.options.max_moves_per_base;
        let forbids_moves = max_moves == Some(0) || max_per_base == Some(0);
        if !plan.is_empty() || moves_left == 0 || forbids_moves {
            return None;
        }

        // A limit that allows the complete plan is not too low.
        let low_max_moves = max_moves.filter(|&limit| limit < moves_left);
        let text = "the next moves have to be made together";
        let mut proposals = higher_limits(low_max_moves, max_per_base);
        proposals.push(Proposal::new([Setting::NoLimit], "allows the remaining moves"));
        Some(Drawback::new(Concern::Limit, text).with_proposals(proposals))
    }
}

/// Proposals to raise the limits that are given, the smallest raise first. Each raise applies to
/// each limit alone, and then to both.
fn higher_limits(max_moves: Option<usize>, max_per_base: Option<usize>) -> Vec<Proposal> {
    let effect = "allows the first ones";
    let mut proposals = Vec::new();
    for raise in RAISES {
        let mut raised = Vec::new();
        if let Some(limit) = max_moves {
            raised.push(Setting::MaxMoves(limit + raise));
        }
        if let Some(limit) = max_per_base {
            raised.push(Setting::MaxMovesPerBase(limit.saturating_add(raise)));
        }
        for limit in &raised {
            proposals.push(Proposal::new([limit.clone()], effect));
        }
        if raised.len() > 1 {
            proposals.push(Proposal::new(raised, effect));
        }
    }
    proposals
}

/// A lower bound on the moves that a mapping with problems needs.
fn least_moves(check: &CheckReport) -> u64 {
    let (mut above, mut below) = (0, 0);
    for load in check.loads() {
        let Some(band) = load.band else { continue };
        above += load.load.saturating_sub(band.ceil);
        below += band.floor.saturating_sub(load.load);
    }
    above.max(below).max(1)
}

/// The worst problem of a mapping that is not clean.
fn worst_problem(check: &CheckReport) -> String {
    if let Some(kind) = BreachKind::ALL.into_iter().find(|&kind| check.count(kind) > 0) {
        return match check.examples(kind).first() {
            Some(breach) if check.count(kind) == 1 => breach.to_string(),
            Some(breach) => format!("{breach} (one of {})", plural(check.count(kind), "such case")),
            None => format!("bases are invalid ({})", kind.name()),
        };
    }
    match check.outside_band().max(check.domains_outside_band()) {
        Some(replicas) => format!("loads miss their bands by {}", plural(replicas, "replica")),
        None => "the rules can't be satisfied".to_owned(),
    }
}
