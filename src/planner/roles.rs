//! The role of each replica and base in a plan.

use super::ids::Ids;
use crate::mapping::least_up;
use crate::util::{Id, Place};

/// The role of a replica in a plan.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Role {
    /// It may stay or move.
    Own,
    /// It has to stay.
    Fixed,
    /// It has to leave.
    Leaving,
}

/// The numbers of replicas that a base has before the plan. Repeated ones count once.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Counts {
    pub(crate) all: usize,
    pub(crate) up: usize,
    pub(crate) fixed: usize,
    pub(crate) fixed_up: usize,
    pub(crate) leaving: usize,
}

impl Counts {
    #[inline]
    pub(crate) fn add(&mut self, role: Role, is_up: bool) {
        let is_fixed = role == Role::Fixed;
        self.all += 1;
        self.up += usize::from(is_up);
        self.fixed += usize::from(is_fixed);
        self.fixed_up += usize::from(is_fixed && is_up);
        self.leaving += usize::from(role == Role::Leaving);
    }

    /// The minimum number of replicas on services that are up after the plan, if the base should
    /// have `replicas`.
    pub(crate) fn least_up(self, replicas: usize) -> usize {
        least_up(self.all, self.up, self.fixed - self.fixed_up, replicas)
    }
}

/// The roles of replicas and bases.
#[derive(Debug)]
pub(crate) struct Roles {
    /// The role of the replicas of each ID.
    of_id: Vec<Role>,
    /// The place of each name whose replicas may stay or move; none for other names. Empty if there
    /// are no such names.
    pub(crate) own_place: Vec<Place>,
    /// The place of each name whose replicas have to stay, in the same form.
    pub(crate) fixed_place: Vec<Place>,
    /// Whether each base is *still*: none of its replicas moves. Empty if no base is.
    still: Vec<bool>,
    /// Whether a base gets at most as many replicas as leave it.
    pub(crate) refills_only: bool,
}

impl Roles {
    /// In a decommission, `refills_only` is true, and no role is [`Role::Own`].
    pub(crate) fn new(ids: &Ids, of_id: Vec<Role>, still: Vec<bool>, refills_only: bool) -> Self {
        let own_place = places(ids, &of_id, Role::Own);
        let fixed_place = places(ids, &of_id, Role::Fixed);
        Self { of_id, own_place, fixed_place, still, refills_only }
    }

    /// The role of an ID, in bases that are not still.
    pub(crate) fn of(&self, id: Id) -> Role {
        self.of_id[id.index()]
    }

    /// Whether an ID may have a replica after the plan.
    pub(crate) fn stays(&self, id: Id) -> bool {
        self.of(id) != Role::Leaving
    }

    /// Whether none of the replicas of a base moves.
    pub(crate) fn is_still(&self, base: usize) -> bool {
        self.still.get(base).copied().unwrap_or(false)
    }

    /// The still bases, ascending.
    pub(crate) fn still(&self) -> impl Iterator<Item = usize> + '_ {
        let still = self.still.iter().enumerate();
        still.filter(|(_, is_still)| **is_still).map(|(base, _)| base)
    }
}

/// The place of each name with this role; none for other names. Empty if no ID has the role.
fn places(ids: &Ids, of_id: &[Role], role: Role) -> Vec<Place> {
    if !of_id.contains(&role) {
        return Vec::new();
    }
    let place = |&id: &Id| if of_id[id.index()] == role { ids.place(id) } else { Place::NONE };
    ids.of_names.iter().map(place).collect()
}
