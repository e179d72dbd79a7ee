//! The two reasons to choose another cap: a stated cap costs safety, or a default cap costs the room.

use itertools::Itertools;

use super::shares::{fair_space, fullest_place};
use crate::cluster::{Level, Rules};
use crate::impact::Harm;
use crate::placement::RulesInForce;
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
                && self.in_force(given.default_cap(level)).cap(level) < given.stated_cap(level)
        };
        let levels: Vec<_> = Rules::CAPPED_LEVELS.into_iter().filter(is_loose).collect();
        if levels.is_empty() {
            return None;
        }
        let default = self.in_force(levels.iter().copied().fold(given, Rules::default_cap));
        let (note, effect) = preventable_loss(review, default.to_rules())?;
        let stated = named_caps("stated", &levels, |level| given.stated_cap(level));
        let caps = Setting::level_caps(levels.iter().map(|&level| (level, None)));
        let note = note.because(format!("{stated} looser than the default"));
        Some(note.with_proposals([Proposal::new(self.in_rebalance(caps), effect)]))
    }

    /// Warns if the default caps of sites and racks cost more than half of the room, and the plan
    /// is a bootstrap or lowers the room. A tiny third rack does this, since it gets every base.
    pub(super) fn costly_caps(&self, review: &Review) -> Option<Drawback> {
        let lowers_room = || match (review.final_space(), review.present_space()) {
            (Some(after), Some(before)) => after.room < before.room,
            _ => self.wish.is_bootstrap(),
        };
        let in_force = review.rules();
        if review.plan.is_empty() || !self.has_tight_default(in_force) || !lowers_room() {
            return None;
        }
        let cost = self.cost_of_defaults(in_force)?;
        let place = fullest_place(&review.target, self.mapping.digits(), in_force);
        let reason = format!(
            "{} too tight for {}",
            named_caps("default", &cost.levels, |level| in_force.bare_cap(level)),
            place.as_deref().unwrap_or("the sizes of the domains")
        );
        let looser = cost.levels.iter().map(|&level| (level, Some(cost.looser.stated_cap(level))));
        let even = Proposal::new([Setting::level_caps(looser)], "evens out the loads");
        let warning = Drawback::new(Concern::Room, format!("there is {}", cost.room));
        Some(
            warning
                .because(reason)
                .with_proposals([even])
                .with_proposals(self.acceptance(in_force)),
        )
    }

    /// The levels of sites and racks that have their default caps.
    fn default_levels(&self) -> impl DoubleEndedIterator<Item = Level> + use<> {
        let given = self.options.rules;
        [Level::Site, Level::Rack]
            .into_iter()
            .filter(move |&level| given.get_at_most(level).is_none())
    }

    fn has_tight_default(&self, in_force: RulesInForce) -> bool {
        self.default_levels().any(|level| in_force.bare_cap(level) < in_force.replicas())
    }

    /// `None` unless the default caps of sites and racks cost more than half of the room.
    fn cost_of_defaults(&self, in_force: RulesInForce) -> Option<Cost> {
        let given = self.options.rules;
        let cluster = self.open_topology();
        let digits = self.mapping.digits();
        let space_with =
            |rules: Rules| fair_space(&cluster, digits, rules.in_force(&cluster, digits));
        let mut looser = self
            .default_levels()
            .fold(given, |rules, level| rules.with_cap(level, given.replicas()));
        let space = fair_space(&cluster, digits, in_force)?;
        let whole = space_with(looser)?;
        if space.room.times(2) >= whole.room {
            return None;
        }

        // Racks fail more often than sites, so they get the tighter cap.
        let leaves_half =
            |rules| space_with(rules).is_some_and(|space| space.room.times(2) >= whole.room);
        for level in self.default_levels().rev() {
            looser = looser.with_cap(level, looser.smallest_cap(level, leaves_half));
        }
        let is_too_tight = |&level: &Level| looser.stated_cap(level) > in_force.bare_cap(level);
        Some(Cost {
            room: format!("{}{}", space.room_instead_of(&whole)?, space.assumption()),
            levels: self.default_levels().filter(is_too_tight).collect(),
            looser,
        })
    }

    /// States the default caps of sites and racks. `None` under a limit, where no stated cap means the same.
    fn acceptance(&self, in_force: RulesInForce) -> Option<Proposal> {
        if in_force.bare().is_some() {
            return None;
        }
        let binds = |&level: &Level| match level {
            Level::Site => in_force.cap(level) < in_force.replicas(),
            _ => in_force.cap(level) < in_force.cap(Level::Site),
        };
        let caps =
            self.default_levels().filter(binds).map(|level| (level, Some(in_force.cap(level))));
        Some(Proposal::new([Setting::level_caps(caps)], "accepts this trade-off for safety"))
    }
}

/// What default caps cost.
struct Cost {
    /// The room with them and without them, in words.
    room: String,
    /// The levels whose caps are too tight.
    levels: Vec<Level>,
    /// The rules that leave half of the room, and give up the least.
    looser: Rules,
}

/// The start of a sentence: `the stated cap rack=2 is`.
fn named_caps(kind: &str, levels: &[Level], cap: impl Fn(Level) -> u16) -> String {
    let caps = levels.iter().map(|&level| format!("{level}={}", cap(level))).join(",");
    if levels.len() == 1 {
        format!("the {kind} cap {caps} is")
    } else {
        format!("the {kind} caps {caps} are")
    }
}

/// The worst loss after a plan that some rules would prevent, and the words for this effect. A loss
/// of data comes first, and then the likeliest loss.
pub(super) fn preventable_loss(review: &Review, rules: Rules) -> Option<(Drawback, String)> {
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
            return Some((Drawback::new(Concern::LooseCap, loss.effect()).about(&loss), effect));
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
