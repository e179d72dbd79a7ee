//! The bases that take part in a selection, in groups of interchangeable bases.

use crate::planner::flow::Bases;
use crate::planner::limited::draft::{Draft, Repair};
use crate::util::{MappingIndex, Place};

/// A base that takes part.
#[derive(Debug, Clone, Copy)]
pub(super) struct Member {
    pub(super) base: u16,
    /// The number of moves that the base still needs; `None` if it can't move without a repair.
    pub(super) missing: Option<u16>,
    /// The number of moves of its complete repair.
    pub(super) needed: u16,
    /// The repair that the base can choose.
    pub(super) repair: Option<Repair>,
    /// Whether the caller wants this repair. Other repairs only serve to make room.
    pub(super) is_wanted: bool,
}

impl Member {
    const fn valid(base: u16) -> Self {
        Self { base, missing: Some(0), needed: 0, repair: None, is_wanted: false }
    }
}

/// Interchangeable bases, and their decision.
#[derive(Debug)]
pub(super) struct Group<'m> {
    /// There is at least one member.
    pub(super) members: &'m [Member],
    /// The services of the movable replicas.
    pub(super) places: Vec<Place>,
    /// Whether the group takes its repair at the moment.
    pub(super) is_repaired: bool,
    /// Whether the group took its repair in the best pass so far.
    pub(super) is_selected: bool,
    /// The value of the repair minus its price.
    pub(super) profit: i64,
}

impl<'m> Group<'m> {
    fn new(members: &'m [Member], bases: &Bases<'_>) -> Self {
        let base = usize::from(members[0].base);
        // Until its repair starts, a base has an empty row, but its own services have its load.
        let places = match members[0].missing {
            Some(_) => bases.movable(base).collect(),
            None => bases.distinct_own(base).collect(),
        };
        Self { members, places, is_repaired: false, is_selected: false, profit: 0 }
    }

    pub(super) const fn is_wanted(&self) -> bool {
        self.members[0].is_wanted
    }
}

/// Members with the same key are interchangeable.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct GroupKey<'b> {
    names_before: &'b [MappingIndex],
    row: &'b [Place],
    missing: Option<u16>,
}

impl<'b> GroupKey<'b> {
    #[inline]
    fn of(member: &Member, bases: &'b Bases<'_>) -> Self {
        let base = usize::from(member.base);
        Self {
            names_before: bases.before.names(base),
            row: bases.row(base),
            missing: member.missing,
        }
    }
}

/// The bases that can move or be repaired.
pub(super) fn list_members(draft: &Draft<'_>, wanted: &[Repair]) -> Vec<Member> {
    let bases = &draft.solver.bases;
    let num_bases = bases.changed.len();
    let mut members: Vec<_> = (0..=u16::MAX).take(num_bases).map(Member::valid).collect();
    for invalid in &draft.invalid {
        let member = &mut members[usize::from(invalid.base)];
        member.missing = invalid.moves.map(|moves| invalid.needed - moves);
        member.needed = invalid.needed;
    }

    // Each base can choose its complete repair, unless the caller wants another repair of it.
    for repair in draft.pending(|base| Some(base.needed)) {
        members[usize::from(draft.base_of(repair).base)].repair = Some(repair);
    }
    for &repair in wanted {
        let member = &mut members[usize::from(draft.base_of(repair).base)];
        member.repair = Some(repair);
        member.is_wanted = true;
    }

    let can_move = |member: &Member| bases.movable(member.base.into()).next().is_some();
    members.retain(|member| member.repair.is_some() || can_move(member));
    members
}

/// Divides the members into groups of at most `max_size` interchangeable bases.
pub(super) fn divide<'m>(
    draft: &Draft<'_>,
    members: &'m mut [Member],
    max_size: usize,
) -> Vec<Group<'m>> {
    let bases = &draft.solver.bases;
    let key = |member: &Member| GroupKey::of(member, bases);
    // Groups of one base need no order.
    if max_size > 1 {
        members.sort_by_key(key);
    }
    let classes = members.chunk_by(|a, b| key(a) == key(b));
    let chunks = classes.flat_map(|class| class.chunks(max_size));
    chunks.map(|chunk| Group::new(chunk, bases)).collect()
}
