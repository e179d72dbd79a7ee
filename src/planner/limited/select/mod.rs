//! Selects the repairs that make the best use of the moves and of the room in the loads.
//!
//! The selection is an integer program in which only the loads and the moves connect the bases.
//! With [`prices`] in place of their bounds, each base can decide alone ([`chooser`]). Its possible
//! sets of services form a matroid, so a greedy choice finds the cheapest set. The base takes its
//! repair if the repair is worth its price. Valid bases take part too, since they can make room.
//!
//! The bases decide in turn, equal bases in [`groups`], and the prices follow each decision. So
//! equally good repairs are mixed in the proportion that the loads need. The result is only a
//! proposal: no guarantee depends on it.

mod chooser;
mod groups;
mod prices;

use std::cmp::Reverse;

use self::chooser::Chooser;
use self::groups::{Group, divide, list_members};
use self::prices::{Prices, Scale};
use super::draft::{Draft, Repair};

/// Equal bases decide in groups. The moves to one service are divided among this many groups.
const GROUPS_PER_SERVICE: usize = 128;

/// The number of passes is this number divided by the square root of the number of groups. With
/// more groups, the prices get more corrections within one pass.
const EFFORT: usize = 1536;

/// The maximum number of passes.
const MAX_PASSES: usize = 64;

/// Repairs, the most profitable first. The first `count` of them are selected.
#[derive(Debug)]
pub(super) struct Selection {
    pub(super) repairs: Vec<Repair>,
    pub(super) count: usize,
}

/// The place of a group in a selection. The highest priority comes first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Priority {
    /// Other repairs are only a reserve, in case the selected ones leave moves and room.
    is_selected: bool,
    profit: i64,
}

impl Selection {
    /// The repairs that are selected or wanted.
    fn new(mut groups: Vec<Group<'_>>) -> Self {
        groups.retain(|group| group.is_selected || group.is_wanted());
        groups.sort_by_key(|group| {
            Reverse(Priority { is_selected: group.is_selected, profit: group.profit })
        });
        let members = groups.iter().flat_map(|group| group.members);
        let selected = groups.iter().filter(|group| group.is_selected);
        Self {
            repairs: members.filter_map(|member| member.repair).collect(),
            count: selected.map(|group| group.members.len()).sum(),
        }
    }
}

/// Selects as many `wanted` repairs as possible, and other repairs that make room for them.
pub(super) fn select(draft: &Draft<'_>, wanted: &[Repair]) -> Selection {
    let open: Vec<_> = draft.solver.caps.open().collect();
    let replicas = count_moving_replicas(draft, wanted);
    let group_size = 1 + replicas / (GROUPS_PER_SERVICE * open.len().max(1));
    let mut members = list_members(draft, wanted);
    let mut groups = divide(draft, &mut members, group_size);

    let scale = Scale { replicas: signed(replicas), step: signed(group_size) };
    let prices = Prices::new(&draft.loads, signed(draft.moves_left), scale);
    let mut chooser = Chooser::new(draft, prices, open);

    // Long rows make each decision slow.
    let effort_of_pass = groups.len().isqrt().max(draft.solver.bases.width);
    let passes = EFFORT.div_ceil(effort_of_pass).min(MAX_PASSES);
    let mut best_score = i64::MIN;
    for pass in 0..passes {
        let repaired = chooser.decide_all(&mut groups);
        let beyond_bounds = chooser.prices.update_multipliers();

        // Few groups can oscillate, so the last pass need not be the best. Each pass of the first
        // quarter replaces the one before, whatever its score.
        let score = signed(repaired) - 2 * beyond_bounds;
        if score >= best_score || pass < passes / 4 {
            best_score = score;
            for group in &mut groups {
                group.is_selected = group.is_repaired;
            }
        }
    }
    Selection::new(groups)
}

/// An estimate of the number of replicas that the wanted repairs move or drop.
fn count_moving_replicas(draft: &Draft<'_>, wanted: &[Repair]) -> usize {
    let moves: usize = wanted.iter().map(|&repair| draft.price(repair)).sum();
    // A repair without a move changes the loads too, since it drops a replica.
    let drops = wanted.iter().filter(|&&repair| draft.price(repair) == 0).count();
    moves.min(draft.moves_left) + drops
}

fn signed(number: usize) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}
