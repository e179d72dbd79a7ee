//! Bases without a quorum, and plans that leave out those that OpenIO can't change.
//!
//! OpenIO changes a base only if it can elect a master. A base without a quorum is *immovable* if
//! the plan gives it no way to such an election.

use std::collections::BTreeSet;

use meta0::{Base, Plan, Rules, WithoutSteps};

use crate::input::Placement;
use crate::text::note::Note;
use crate::text::words::some_bases;

/// The maximum number of plans that are tried before all bases without a quorum are left out.
const TRIES: usize = 4;

/// The bases of a mapping that have services, but no quorum. All lists are in ascending order.
#[derive(Debug, Default)]
pub(crate) struct StoppedBases {
    pub(crate) all: Vec<Base>,
    /// The bases without a replica that is up.
    pub(crate) dead: Vec<Base>,
    /// The bases with so few replicas up that no plan can change them.
    pub(crate) stuck: Vec<Base>,
}

impl StoppedBases {
    pub(crate) fn new((mapping, cluster): Placement<'_>) -> Self {
        let all = mapping.bases_without_quorum(cluster);
        if all.is_empty() {
            return Self::default();
        }
        Self { all, dead: mapping.dead_bases(cluster), stuck: mapping.stuck_bases(cluster) }
    }

    /// The bases that still have a replica to copy.
    pub(crate) fn with_replica(&self) -> impl Iterator<Item = Base> {
        self.all.iter().copied().filter(|base| self.dead.binary_search(base).is_err())
    }

    /// Calls `replan` until its plan changes no immovable base. Returns the last result and the
    /// immovable bases. `replan` gets the bases to leave out, and `plan_in` finds the plan in its
    /// result.
    ///
    /// If one base is left out, another immovable one can take its moves. So if the plan
    /// `is_complete`, all bases that it leaves without a quorum are left out at once.
    pub(crate) fn plan_around<T, E>(
        &self,
        (mapping, cluster): Placement<'_>,
        is_complete: bool,
        plan_in: impl Fn(&T) -> Option<&Plan>,
        mut replan: impl FnMut(&[Base]) -> Result<T, E>,
    ) -> Result<(T, Vec<Base>), E> {
        let (mut candidates, mut immovable, mut tries) = (self.all.clone(), Vec::new(), 0);
        loop {
            let made = replan(&immovable)?;
            let Some(plan) = plan_in(&made).filter(|_| !candidates.is_empty()) else {
                return Ok((made, immovable));
            };
            let mut blocked = plan.bases_without_steps(mapping, cluster).unwrap_or_default();
            blocked.retain(|(_, reason)| *reason == WithoutSteps::NoElection);
            let is_blocked = |base: &Base| blocked.binary_search_by_key(base, |it| it.0).is_ok();
            if !candidates.iter().any(is_blocked) {
                return Ok((made, immovable));
            }
            tries += 1;
            let after = is_complete.then(|| mapping.apply(plan).ok()).flatten();
            let left = after.map(|after| after.bases_without_quorum(cluster)).unwrap_or_default();
            immovable.extend(candidates.extract_if(.., |base| {
                tries == TRIES || is_blocked(base) || left.binary_search(base).is_ok()
            }));
            immovable.sort_unstable();
        }
    }

    /// A note about the bases that stay as they are: the stuck ones and the `immovable` ones.
    pub(crate) fn note(
        &self,
        immovable: &[Base],
        (mapping, cluster): Placement<'_>,
        rules: Rules,
    ) -> Option<Note> {
        let bases = Vec::from_iter(BTreeSet::from_iter([immovable, &self.stuck].concat()));
        let text = some_bases(
            &bases,
            "base has too few replicas up to elect a master, and stays as it is",
            "bases have too few replicas up to elect a master, and stay as they are",
        )?;
        // A base with too many replicas needs a new one for its quorum before it can lose others.
        let is_repairable = |base: &Base| immovable.contains(base) && !self.stuck.contains(base);
        let replicas = self.with_replica().filter(is_repairable);
        let most =
            replicas.filter_map(|base| mapping.services_of(base).len().try_into().ok()).max();
        let is_possible = |&most: &u16| {
            most > rules.replicas()
                && rules.with_replicas(most).is_ok_and(|rules| cluster.remedies(rules).is_empty())
        };
        let first = most.filter(is_possible);
        let first = first.map(|most| format!("first restore quorums with --replicas {most}, or "));
        let hint = first.unwrap_or_default() + "bring back one of the services";
        Some(Note::with_hint("without_quorum", text, hint))
    }
}
