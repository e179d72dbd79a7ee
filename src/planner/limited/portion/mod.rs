//! Takes a portion of the complete plan: its repairs, and then the moves of the fullest services.
//!
//! Moves that are chosen one night at a time can use up those that a later night needs, and the
//! last night then has to crowd bases. After a portion, the rest of the complete plan is still a
//! minimal plan. So the next plan can end as well.
//!
//! Any set of [`steps`] is safe for the bases, but not for the loads. A step that takes a load
//! beyond its bounds is taken only in a *path*, with further steps that bring the load back.

mod steps;

use std::ops::Range;

use self::steps::{Step, Steps, Swap, compact};
use super::draft::Draft;
use super::fullest::Fullest;
use super::invalid::InvalidBase;
use super::loads::Loads;
use crate::planner::flow::{self, Bases};
use crate::planner::task::Task;
use crate::util::{Lists, Place};

/// The number of steps among which a path chooses its next one, and the number of paths that may
/// fail in a pass. The limit keeps the time linear in the number of steps.
const TRIES: usize = 32;

/// Makes steps of the `complete` flow in a new draft, as far as there are moves. Returns whether
/// no move was spent on less than the most urgent repair, or on less than one misplaced replica.
pub(super) fn take_portion(
    task: &Task<'_>,
    draft: &mut Draft<'_>,
    complete: &Bases<'_>,
    fullest: Fullest,
) -> bool {
    let steps = Steps::new(task, draft, complete);
    let repairs = steps.list.partition_point(|step| step.repair.is_some());
    let misplaced = draft.loads.tree_to_bands().total_deficit();

    let mut portion = Portion::new(&steps, draft);
    portion.take_all(0..repairs, Choice::Repair);
    let repaired = portion.is_taken[..repairs].iter().filter(|&&is_taken| is_taken).count();
    if repaired == draft.invalid.len() {
        let others = repairs..steps.list.len();
        portion.relieve(others.clone(), fullest, &task.waiting);
        if portion.moves_left > 0 {
            portion.take_all(others, Choice::Direct);
        }
    }

    for step in portion.taken.iter().map(|&index| &steps.list[index]) {
        if let Some(repair) = step.repair {
            draft.repair_as(repair, steps.repaired_row(step, complete));
        } else {
            let Swap { from, to, .. } = steps.swaps_of(step)[0];
            draft.make_move(flow::Swap { base: step.base(), from, to });
        }
    }

    let moves = draft.max_moves - draft.moves_left;
    if repaired == draft.invalid.len() {
        return draft.loads.tree_to_bands().total_deficit() + moves <= misplaced;
    }
    let most_urgent = draft.invalid[..repaired].iter();
    let needed: usize = most_urgent.clone().map(|base| usize::from(base.needed)).sum();
    let done = draft.invalid.iter().filter(|base| base.moves.is_some());
    needed == moves && done.map(InvalidBase::rank).eq(most_urgent.map(InvalidBase::rank))
}

/// The steps that a pass may take.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Choice {
    /// Only repairs, so that no move is spent on room while other repairs need none.
    Repair,
    /// Those from a service that has to lose replicas to a service that has to gain some.
    Direct,
    Any,
}

/// How far a service has got in its steps. It passes them three times: for direct steps within the
/// quotas of their receivers, for all direct steps, and for any step.
#[derive(Debug, Clone, Copy, Default)]
struct Sender {
    pass: u8,
    next: usize,
    failures: usize,
}

/// The steps that are taken so far, and their result.
struct Portion<'s> {
    steps: &'s Steps,
    /// Indices of steps, in the order in which they were taken.
    taken: Vec<usize>,
    is_taken: Vec<bool>,
    loads: Loads,
    /// The replicas that each service loses in the remaining steps, less those that it gains.
    surplus: Vec<i64>,
    moves_left: usize,
    moves_left_by_base: Vec<usize>,
    /// Whether each base still needs its repair, which comes before its other steps.
    is_invalid: Vec<bool>,
    /// For each node, the steps across its border. Built for the first path.
    borders: Vec<Border>,
}

/// The steps that change the load of a node, the earliest last. Some may be taken already.
#[derive(Debug, Clone, Default)]
struct Border {
    outward: Vec<u32>,
    inward: Vec<u32>,
}

impl<'s> Portion<'s> {
    fn new(steps: &'s Steps, draft: &Draft<'_>) -> Self {
        let bases = draft.solver.bases.changed.len();
        let mut portion = Self {
            steps,
            taken: Vec::new(),
            is_taken: vec![false; steps.list.len()],
            loads: draft.loads.clone(),
            surplus: vec![0; draft.solver.caps.places()],
            moves_left: draft.moves_left,
            moves_left_by_base: vec![draft.solver.max_moves_per_base; bases],
            is_invalid: vec![false; bases],
            borders: Vec::new(),
        };
        for swap in &steps.swaps {
            portion.shift_surplus(swap.to, swap.from);
        }
        for invalid in &draft.invalid {
            portion.is_invalid[usize::from(invalid.base)] = true;
        }
        portion
    }

    /// Takes the paths that start with one of these steps, those of the `preferred` steps first.
    fn take_all(&mut self, starts: Range<usize>, preferred: Choice) {
        let mut first = starts.start;
        for equals in self.steps.list[starts.clone()].chunk_by(|a, b| a.rank == b.rank) {
            let of_rank = first..first + equals.len();
            first = of_rank.end;
            // In a random order alone, some services would get several times their part.
            let mut quotas = self.quotas(equals);
            self.take_paths(of_rank.clone(), preferred, Some(&mut quotas));
            self.take_paths(of_rank, preferred, None);
        }
        self.take_paths(starts, Choice::Any, None);
    }

    /// Takes paths that start with one of these steps, each from the service that is then the fullest.
    /// None starts in a `waiting` base.
    fn relieve(&mut self, starts: Range<usize>, mut fullest: Fullest, waiting: &[bool]) {
        let steps = self.steps;
        let places = self.surplus.len();
        let mut quotas = self.quotas(&steps.list[starts.clone()]);
        let with_sender = starts.filter_map(|index| {
            let step = &steps.list[index];
            let from = steps.swaps_of(step)[0].from;
            let can_start = from.is_some() && waiting.get(step.base()) != Some(&true);
            can_start.then(|| (from.index(), compact(index)))
        });
        let by_sender = Lists::sorted(places, with_sender, 0);

        let mut senders = vec![Sender::default(); places];
        for place in Place::all(places).filter(|place| self.surplus[place.index()] > 0) {
            fullest.push(place, self.loads.of(place.into()));
        }
        while self.moves_left > 0
            && let Some((place, queued_load)) = fullest.first()
        {
            let index = place.index();
            // The path of another service may have changed the load.
            let is_outdated = queued_load != self.loads.of(place.into());
            let goes_on =
                is_outdated || self.send(&mut senders[index], by_sender.get(index), &mut quotas);
            // Without a surplus, it could only pass replicas on, which takes two moves for one.
            let stays = goes_on && self.surplus[index] > 0;
            fullest.update_first(stays.then(|| self.loads.of(place.into())));
        }
    }

    /// Takes the next path that starts with one of the steps of a service. Returns whether it could.
    fn send(&mut self, sender: &mut Sender, starts: &[u32], quotas: &mut [u64]) -> bool {
        let steps = self.steps;
        while sender.pass < 3 {
            let Some(&start) = starts.get(sender.next) else {
                *sender = Sender { pass: sender.pass + 1, ..Sender::default() };
                continue;
            };
            sender.next += 1;
            let start = start as usize;
            let quota = &mut quotas[steps.swaps_of(&steps.list[start])[0].to.index()];
            let choice = if sender.pass < 2 { Choice::Direct } else { Choice::Any };
            if (sender.pass == 0 && *quota == 0) || !self.can_take(start, choice) {
                continue;
            }
            if self.take_path(start, choice, sender.failures < TRIES) {
                *quota = quota.saturating_sub(1);
                return true;
            }
            sender.failures += 1;
        }
        false
    }

    /// Divides the remaining moves among the services, as these steps divide their moves.
    fn quotas(&self, steps: &[Step]) -> Vec<u64> {
        let mut quotas = vec![0; self.surplus.len()];
        for receiver in steps.iter().flat_map(|step| self.steps.receivers(step)) {
            quotas[receiver.index()] += 1;
        }
        let total = quotas.iter().sum::<u64>().max(1);
        for quota in &mut quotas {
            *quota = (*quota * self.moves_left as u64).div_ceil(total);
        }
        quotas
    }

    /// One pass over some steps. With `quotas`, only so many paths start with a move to a service.
    fn take_paths(&mut self, starts: Range<usize>, choice: Choice, mut quotas: Option<&mut [u64]>) {
        let steps = self.steps;
        let mut failures = 0;
        for start in starts {
            let receivers = || steps.receivers(&steps.list[start]);
            let is_used_up = |quotas: &[u64]| receivers().any(|to| quotas[to.index()] == 0);
            if !self.can_take(start, choice) || quotas.as_deref().is_some_and(is_used_up) {
                continue;
            }
            if !self.take_path(start, choice, failures < TRIES) {
                failures += 1;
            } else if let Some(quotas) = &mut quotas {
                receivers().for_each(|to| quotas[to.index()] -= 1);
            }
        }
    }

    /// Takes a step, and the further steps that bring all loads within their bounds again. Returns
    /// false, and takes none, if they are not found.
    fn take_path(&mut self, start: usize, choice: Choice, may_continue: bool) -> bool {
        let first = self.taken.len();
        self.take(start);
        while !self.loads.are_within_bounds() {
            if may_continue && let Some(next) = self.next_step(first, choice) {
                self.take(next);
                continue;
            }
            while self.taken.len() > first {
                self.undo_last();
            }
            return false;
        }
        true
    }

    /// The best step that corrects a load. The current path begins at `first` in `taken`.
    fn next_step(&mut self, first: usize, choice: Choice) -> Option<usize> {
        let steps = self.steps;
        if self.borders.is_empty() {
            self.find_borders();
        }
        let path = &self.taken[first..];
        let swaps = path.iter().rev().flat_map(|&index| steps.swaps_of(&steps.list[index]));
        let mut places = swaps.flat_map(|swap| [swap.to, swap.from]);
        let (node, excess) = places.find_map(|place| self.loads.beyond_bounds(place))?;

        // The steps of this path stay listed, since it may be undone.
        let border = &mut self.borders[node.index()];
        let listed = if excess > 0 { &mut border.outward } else { &mut border.inward };
        let mut candidates = Vec::new();
        let mut open = 0;
        while open < TRIES
            && let Some(index) = listed.pop()
        {
            let index = index as usize;
            open += usize::from(!self.is_taken[index]);
            if !self.is_taken[index] || path.contains(&index) {
                candidates.push(index);
            }
        }
        listed.extend(candidates.iter().rev().copied().map(compact));

        candidates.retain(|&index| self.can_take(index, choice));
        candidates.into_iter().min_by_key(|&index| {
            self.take(index);
            let overload = self.loads.overload();
            self.undo_last();
            (steps.list[index].repair.is_none(), overload)
        })
    }

    fn find_borders(&mut self) {
        let Self { steps, loads, borders, .. } = self;
        borders.resize(loads.with_bounds().count(), Border::default());
        for (index, step) in steps.list.iter().enumerate().rev() {
            for &Swap { from, to, .. } in steps.swaps_of(step) {
                for node in loads.nodes_apart(from, to) {
                    borders[node.index()].outward.push(compact(index));
                }
                for node in loads.nodes_apart(to, from) {
                    borders[node.index()].inward.push(compact(index));
                }
            }
        }
    }

    fn can_take(&self, index: usize, choice: Choice) -> bool {
        let step = &self.steps.list[index];
        let is_affordable =
            step.moves() <= self.moves_left.min(self.moves_left_by_base[step.base()]);
        let is_ready = step.repair.is_some() || !self.is_invalid[step.base()];
        if !is_affordable || !is_ready || self.is_taken[index] {
            return false;
        }
        match choice {
            Choice::Repair => step.repair.is_some(),
            Choice::Direct => self.is_direct(step),
            Choice::Any => true,
        }
    }

    fn is_direct(&self, step: &Step) -> bool {
        let surplus = |place: Place| self.surplus.get(place.index());
        self.steps.swaps_of(step).iter().all(|swap| {
            surplus(swap.from).is_none_or(|&surplus| surplus > 0)
                && surplus(swap.to).is_none_or(|&surplus| surplus < 0)
        })
    }

    fn take(&mut self, index: usize) {
        let step = &self.steps.list[index];
        self.taken.push(index);
        self.is_taken[index] = true;
        self.is_invalid[step.base()] = false;
        self.moves_left -= step.moves();
        self.moves_left_by_base[step.base()] -= step.moves();
        for swap in self.steps.swaps_of(step) {
            self.loads.shift(swap.from, swap.to);
            self.shift_surplus(swap.from, swap.to);
        }
    }

    fn undo_last(&mut self) {
        let Some(index) = self.taken.pop() else { return };
        let step = &self.steps.list[index];
        self.is_taken[index] = false;
        self.is_invalid[step.base()] = step.repair.is_some();
        self.moves_left += step.moves();
        self.moves_left_by_base[step.base()] += step.moves();
        for swap in self.steps.swaps_of(step) {
            self.loads.shift(swap.to, swap.from);
            self.shift_surplus(swap.to, swap.from);
        }
    }

    fn shift_surplus(&mut self, from: Place, to: Place) {
        if let Some(surplus) = self.surplus.get_mut(from.index()) {
            *surplus -= 1;
        }
        if let Some(surplus) = self.surplus.get_mut(to.index()) {
            *surplus += 1;
        }
    }
}
