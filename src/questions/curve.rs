//! The curve of a rebalance: the result of each limit on moves.

use std::fmt;

use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize};

use crate::cluster::{PREFIXES, Topology};
use crate::mapping::PrefixMapping;
use crate::options::RebalanceOptions;
use crate::planner::{RebalanceError, Solved, Tally, Task, order};
use crate::proof::Goal;
use crate::util::{Limit, distinct_sorted};

/// The summary of a curve has this many equal steps.
const STEPS: usize = 10;

/// The length of the longest bar, in characters.
const LONGEST_BAR: usize = 40;

/// The result of each [maximum number of moves](RebalanceOptions::max_moves), on the way to a valid and
/// balanced mapping.
///
/// Prints its [summary](Curve::summary) as a table, with a bar for the misplaced replicas. Serializes as an
/// object with the key `points`. Each point has `moves`, `invalid` and `misplaced`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Curve {
    /// A point for each limited plan, from no moves to the complete plan. Moves that are only made together
    /// have no point between them.
    #[serde(deserialize_with = "ascending")]
    pub points: Vec<CurvePoint>,
}

/// Reads the points of a curve. They must start at 0 moves, and ascend.
fn ascending<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<CurvePoint>, D::Error> {
    let points = Vec::<CurvePoint>::deserialize(deserializer)?;
    // No mapping has more replicas. Larger numbers would overflow in the table.
    let largest = points.iter().flat_map(|point| [point.moves, point.misplaced]).max();
    let most = PREFIXES * Limit::Replicas.max();
    if let Some(number) = largest.filter(|number| *number > most) {
        return Err(D::Error::custom(format!("expected at most {most}, not {number}")));
    }

    let starts_at_zero = points.first().is_some_and(|first| first.moves == 0);
    if starts_at_zero && points.is_sorted_by(|point, next| point.moves < next.moves) {
        return Ok(points);
    }
    Err(D::Error::custom("expected ascending points from 0 moves on"))
}

/// The problems that a limited plan leaves.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct CurvePoint {
    /// The number of moves of the plan.
    pub moves: usize,
    /// The number of invalid bases.
    pub invalid: usize,
    /// The number of replicas that have to move until every load is in its band, if each could go to any
    /// service.
    pub misplaced: usize,
}

impl PrefixMapping {
    /// Computes the result of a [rebalance](PrefixMapping::rebalance) for each
    /// [maximum number of moves](RebalanceOptions::max_moves). Limits on moves in the options are ignored.
    ///
    /// # Errors
    ///
    /// The errors of a rebalance.
    ///
    /// # Examples
    ///
    /// Two new hosts need 16 replicas. After 10 moves, 6 are still misplaced:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let six_hosts = Topology::new((1..=6).map(host))?;
    /// let curve = mapping.rebalance_curve(&six_hosts, &RebalanceOptions::new(rules))?;
    /// assert_eq!(curve.moves(), 16);
    /// assert_eq!(curve.after(10).misplaced, 6);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn rebalance_curve(
        &self,
        topology: &Topology,
        options: &RebalanceOptions,
    ) -> Result<Curve, RebalanceError> {
        let goal = Goal::Rebalance(self.options_of_plan(topology, options)?);
        let Solved { task, solution, .. } =
            Task::repairing(self, topology, &goal)?.solved(usize::MAX);
        let changes = solution.changes;
        let mut tally = Tally::new(&task);
        let mut points = vec![CurvePoint::of(&tally)];
        order(&task.cluster(), &changes).for_each_portion(|portion| {
            portion.for_each(|index| tally.add(changes[index]));
            // A removal is no move, so each limit allows it.
            points.pop_if(|last| last.moves == tally.moves);
            points.push(CurvePoint::of(&tally));
        });
        Ok(Curve { points })
    }
}

impl CurvePoint {
    fn of(tally: &Tally<'_>) -> Self {
        Self { moves: tally.moves, invalid: tally.invalid, misplaced: tally.misplaced() }
    }
}

impl Curve {
    /// The number of moves of the complete plan.
    #[must_use]
    pub fn moves(&self) -> usize {
        self.points.last().map_or(0, |point| point.moves)
    }

    /// The result of the plan with this maximum number of moves.
    #[must_use]
    pub fn after(&self, moves: usize) -> CurvePoint {
        let allowed = self.points.partition_point(|point| point.moves <= moves);
        self.points[..allowed].last().copied().unwrap_or_default()
    }

    /// A few points, ascending: one for each tenth of the moves, and the first one after which no further
    /// base becomes valid.
    #[must_use]
    pub fn summary(&self) -> Vec<CurvePoint> {
        let at_steps = (0..=STEPS).map(|step| self.after(self.moves() * step / STEPS));
        let repaired = self.points.iter().min_by_key(|point| point.invalid).copied();
        let limits = distinct_sorted(at_steps.chain(repaired).map(|point| point.moves));
        limits.into_iter().map(|moves| self.after(moves)).collect()
    }
}

impl fmt::Display for Curve {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let rows = self.summary();
        let max_misplaced = rows.iter().map(|point| point.misplaced).max().unwrap_or_default();
        writeln!(f, "{:>9}  {:>13}  {:>9}", "moves", "invalid bases", "misplaced")?;
        for CurvePoint { moves, invalid, misplaced } in rows {
            let bar_length = (misplaced * LONGEST_BAR).div_ceil(max_misplaced.max(1));
            let bar = "█".repeat(bar_length);
            let line = format!("{moves:>9}  {invalid:>13}  {misplaced:>9}  {bar}");
            writeln!(f, "{}", line.trim_end())?;
        }
        Ok(())
    }
}
