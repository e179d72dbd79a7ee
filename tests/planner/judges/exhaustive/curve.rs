//! The least work that each number of moves can leave.

use itertools::Itertools;
use meta0::{Base, PrefixMapping, Service};

use super::choices::{Choice, Choices};
use crate::bands::Bands;
use crate::domains;
use crate::instance::Instance;
use crate::judge::{self, Caps};

/// The maximum number of comparisons between reached and balanced loads.
const MAX_COMPARISONS: usize = 100_000;

/// The least work that is left after some number of moves.
pub(crate) struct Left {
    /// The fewest repairs that are left if quorums come first.
    pub(crate) repairs: Repairs,
    /// The fewest invalid bases that are left if quorums don't come first.
    pub(crate) to_mend: usize,
    /// The fewest replicas that are on the wrong service. `None` if the moves can't make every base
    /// valid.
    pub(crate) misplaced: Option<usize>,
}

/// Numbers of bases that need repair. The first field counts most.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Repairs {
    /// The bases that have no quorum, but a replica that is up.
    pub(crate) to_revive: usize,
    /// The bases that are invalid.
    pub(crate) to_mend: usize,
}

/// The numbers of moves that repair one base.
#[derive(Clone, Copy)]
struct RepairCost {
    /// To restore its quorum. `None` if it has a quorum, or no replica that is up.
    quorum: Option<usize>,
    /// To make it valid, which also gives it a quorum.
    validity: usize,
}

/// What is left after each number of moves, from 0 until the mapping is balanced. `None` if there
/// is too much to try.
///
/// Only results whose loads satisfy `is_allowed` count.
pub(crate) fn curve(instance: &Instance, is_allowed: impl Fn(&[u64]) -> bool) -> Option<Vec<Left>> {
    let Instance { topology, mapping, rules, tolerance, .. } = instance;
    let before = &mapping.resolve(topology);
    let caps = instance.caps();
    let choices = Choices::unrestricted(before, &caps)?;
    let bands = Bands::new(topology, before.digits(), *rules, *tolerance)?;

    let bases = before.digits().bases();
    let by_base = bases.map(|base| choices.of(base, rules.replicas().into())).collect_vec();
    let mut reached = choices.reached(&by_base);
    let balanced = choices.balanced(&bands);
    if reached.len() * balanced.len() > MAX_COMPARISONS {
        return None;
    }
    reached.retain(|reached| is_allowed(&reached.loads));

    let rate = |loads| misplaced_among(loads, &balanced).expect("balanced loads exist");
    let results = reached.iter().map(|reached| (reached.moves, rate(&reached.loads))).collect_vec();
    let complete = results.iter().filter(|(_, misplaced)| *misplaced == 0);
    let moves_to_balance = complete.map(|(moves, _)| *moves).min()?;

    let costs = repair_costs(before, &caps, &by_base);
    let costs_of_validity =
        costs.iter().map(|&cost| RepairCost { quorum: None, ..cost }).collect_vec();
    let left_after = |max_moves: u64| {
        let affordable = results.iter().filter(|(moves, _)| *moves <= max_moves);
        let max_moves = usize::try_from(max_moves).unwrap();
        Left {
            repairs: fewest_repairs_left(&costs, max_moves),
            to_mend: fewest_repairs_left(&costs_of_validity, max_moves).to_mend,
            misplaced: affordable.map(|(_, misplaced)| *misplaced).min(),
        }
    };
    Some((0..=moves_to_balance).map(left_after).collect())
}

/// The fewest replicas that have to go to other services to balance the loads of an instance.
/// `None` if there is too much to try.
pub(crate) fn misplaced(instance: &Instance) -> Option<usize> {
    let Instance { topology, mapping, rules, tolerance, .. } = instance;
    let before = &mapping.resolve(topology);
    let caps = instance.caps();
    let choices = Choices::unrestricted(before, &caps)?;
    let bands = Bands::new(topology, before.digits(), *rules, *tolerance)?;
    misplaced_among(&judge::loads(before, topology), &choices.balanced(&bands))
}

/// The number of replicas that the services lack, compared with the nearest `balanced` loads.
fn misplaced_among(loads: &[u64], balanced: &[Vec<u64>]) -> Option<usize> {
    let lacking = |goals: &Vec<u64>| -> u64 {
        goals.iter().zip(loads).map(|(goal, load)| goal.saturating_sub(*load)).sum()
    };
    let fewest = balanced.iter().map(lacking).min()?;
    Some(fewest.try_into().unwrap())
}

fn repair_costs(
    before: &PrefixMapping,
    caps: &Caps<'_>,
    choices_by_base: &[Vec<Choice>],
) -> Vec<RepairCost> {
    let mut costs = Vec::new();
    for (base, choices) in before.digits().bases().zip(choices_by_base) {
        let fewest_moves = choices.iter().map(|choice| choice.moves).min().unwrap();
        let quorum = moves_to_quorum(before, caps, base);
        costs.push(RepairCost { quorum, validity: fewest_moves.try_into().unwrap() });
    }
    costs
}

/// The fewest new services that restore the quorum of a base. `None` if it has a quorum, or no
/// replica that is up.
fn moves_to_quorum(mapping: &PrefixMapping, caps: &Caps<'_>, base: Base) -> Option<usize> {
    let is_up = |name: &&str| domains::find(caps.topology, name).is_some_and(Service::is_up);
    let replicas = mapping.services_of(base).unique().count();
    let up = mapping.services_of(base).unique().filter(is_up).count();
    if up == 0 || 2 * up > replicas {
        return None;
    }
    let wanted = usize::from(caps.rules.replicas());
    // The search starts at 1, since no service can leave the base unless another one joins it.
    (1..=wanted).find(|new| {
        let up_after = up + new;
        // Each new service replaces one that is down, and surplus services that are down leave too.
        let replicas_after = replicas.min(wanted).max(up_after);
        2 * up_after > replicas_after
    })
}

/// Tries all ways to divide the moves between the bases. This is a knapsack problem.
fn fewest_repairs_left(costs: &[RepairCost], max_moves: usize) -> Repairs {
    // For each number of moves, the fewest repairs that they leave among the bases so far.
    let mut fewest = vec![Repairs::default(); max_moves + 1];
    for cost in costs {
        let of_others = fewest.clone();
        for moves in 0..=max_moves {
            // The base stays as it is.
            let mut best = of_others[moves];
            best.to_revive += usize::from(cost.quorum.is_some());
            best.to_mend += 1;
            // The base gets its quorum, and stays invalid.
            if let Some(rest) = cost.quorum.and_then(|quorum| moves.checked_sub(quorum)) {
                let others = of_others[rest];
                best = best.min(Repairs { to_mend: others.to_mend + 1, ..others });
            }
            // The base becomes valid.
            if let Some(rest) = moves.checked_sub(cost.validity) {
                best = best.min(of_others[rest]);
            }
            fewest[moves] = best;
        }
    }
    fewest[max_moves]
}
