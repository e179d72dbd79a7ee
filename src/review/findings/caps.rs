//! The two reasons to choose another cap: a stated cap costs safety, or a default cap costs the room.

use itertools::Itertools;

use super::shares::fair_space;
use crate::cluster::{Level, Rules};
use crate::impact::Harm;
use crate::review::case::Case;
use crate::review::drawback::LossKind;
use crate::review::{Concern, Drawback, Proposal, Review, Setting};
use crate::util::plural;

impl Case<'_> {
    /// The worst loss that harms bases only because stated caps are looser than the default ones.
    pub(super) fn loose_cap(&self, review: &Review) -> Option<Drawback> {
        let given = self.options.rules;
        let is_loose = |&level: &Level| {
            given.get_at_most(level).is_some()
                && self.in_force(given.default_cap(level)).cap(level) < given.cap(level)
        };
        let levels: Vec<_> = Rules::CAPPED_LEVELS.into_iter().filter(is_loose).collect();
        if levels.is_empty() {
            return None;
        }
        let default = self.in_force(levels.iter().copied().fold(given, Rules::default_cap));
        let (note, effect) = preventable_loss(review, default)?;

        let reason = format!("{} looser than the default", named_caps("stated", &levels, given));
        let caps = Setting::level_caps(levels.iter().map(|&level| (level, None)));
        Some(note.because(reason).with_proposals([Proposal::new(self.in_rebalance(caps), effect)]))
    }

    /// Warns if the default caps of sites and racks cost more than half of the room, and the plan
    /// is a bootstrap or lowers the room. A tiny third rack does this, since it gets every base.
    pub(super) fn costly_caps(&self, review: &Review) -> Option<Drawback> {
        let given = self.options.rules;
        let in_force = review.rules();
        let mut levels = vec![Level::Site, Level::Rack];
        levels.retain(|&level| given.get_at_most(level).is_none());
        let is_capped = |&level: &Level| in_force.cap(level) < in_force.replicas();
        let lowers_room = || match (review.final_space(), review.present_space()) {
            (Some(after), Some(before)) => after.room < before.room,
            _ => self.wish.is_bootstrap(),
        };
        if review.plan.is_empty() || !levels.iter().any(is_capped) || !lowers_room() {
            return None;
        }

        let space_with = |rules| fair_space(&review.target, self.mapping.digits(), rules);
        let mut looser =
            levels.iter().fold(given, |rules, &level| rules.with_cap(level, given.replicas()));
        let [space, whole] = [space_with(in_force)?, space_with(looser)?];
        if space.room.times(2) >= whole.room {
            return None;
        }

        // The caps that leave half of the room, and give up the least. Racks fail more often than sites.
        let leaves_half =
            |rules| space_with(rules).is_some_and(|space| space.room.times(2) >= whole.room);
        for &level in levels.iter().rev() {
            looser = looser.with_cap(level, looser.smallest_cap(level, leaves_half));
        }
        levels.retain(|&level| looser.cap(level) > in_force.cap(level));

        let fact = format!("there is {}{}", space.room_instead_of(&whole)?, space.assumption());
        let place =
            review.safety.check_after.highest_load(&review.target).and_then(|load| load.place);
        let reason = format!(
            "{} too tight for {}",
            named_caps("default", &levels, in_force),
            place.as_deref().unwrap_or("the sizes of the domains")
        );
        let caps =
            Setting::level_caps(levels.iter().map(|&level| (level, Some(looser.cap(level)))));
        let warning = Drawback::warning(Concern::Room, fact).because(reason);
        Some(warning.with_proposals([Proposal::new([caps], "evens out the loads")]))
    }
}

/// The start of a sentence: `the stated cap rack=2 is`.
fn named_caps(kind: &str, levels: &[Level], rules: Rules) -> String {
    let caps = levels.iter().map(|&level| format!("{level}={}", rules.cap(level))).join(",");
    if levels.len() == 1 {
        format!("the {kind} cap {caps} is")
    } else {
        format!("the {kind} caps {caps} are")
    }
}

/// The worst loss after a plan that some rules would prevent, and the words for this effect. A loss
/// of data comes first, and then the likeliest loss.
fn preventable_loss(review: &Review, rules: Rules) -> Option<(Drawback, String)> {
    let exposure = &review.exposure;
    let levels = || Rules::CAPPED_LEVELS.into_iter().rev();
    for harm in [Harm::Dead, Harm::WithoutQuorum] {
        let harmless = rules.replicas() - harm.needed(rules.replicas());
        for level in levels().filter(|&level| rules.most_in(level) <= harmless) {
            let Some(loss) = exposure.worst_loss(exposure, level, harm) else { continue };
            let effect = match harm {
                Harm::Dead => format!("keeps the loss of one {level} from destroying data"),
                Harm::WithoutQuorum => format!("lets every base survive the loss of one {level}"),
            };
            return Some((Drawback::note(Concern::LooseCap, loss.effect()).about(&loss), effect));
        }
    }

    levels().find_map(|level| {
        let domains = exposure.tolerated(level)? + 1;
        if domains > rules.tolerated(level).into() {
            return None;
        }
        let loss = LossKind { level, domains, harm: Harm::WithoutQuorum };
        let note = Drawback::of_loss(loss, None, &review.after, &review.target);
        let subject = plural(domains, level);
        Some((
            Drawback { concern: Concern::LooseCap, ..note },
            format!("lets every base survive the loss of {subject}"),
        ))
    })
}
