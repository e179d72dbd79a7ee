//! The curve of a rebalance: the best result for each number of moves.
//!
//! `src/planner/limited/curve.rs` describes the algorithm, and why no plan is better.

use std::fmt;

use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize};

use crate::cluster::{PREFIXES, Topology};
use crate::mapping::PrefixMapping;
use crate::options::RebalanceOptions;
use crate::planner::limited::curve::Milestone;
use crate::planner::{RebalanceError, Task};
use crate::proof::{Certificate, Goal};
use crate::util::{Limit, distinct_sorted, plural};

/// The printed curve has a row for each of its points, and for this many equal steps.
const STEPS: usize = 10;

/// The length of the longest bar, in characters.
const LONGEST_BAR: usize = 40;

/// The best result of any plan for each number of moves, on the way to a valid and balanced
/// mapping.
///
/// The best result has the most valid bases. Among equal ones, it has the fewest *misplaced*
/// replicas: those that still have to move before all loads are in their bands, if each could go to
/// any service.
///
/// A plan with a maximum number of moves first restores quorums, and replaces the replicas that
/// are down. So while there are invalid bases, it may leave more of them
/// than the curve shows.
///
/// Prints as a table with a bar for the misplaced replicas. Serializes as an object with the keys
/// `to_revive`, `moves_to_revive` and `points`. Each point has `moves`, `to_mend`, `misplaced`,
/// `price` and `certificate`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Curve {
    /// The number of bases without a quorum that still have a replica on a service that is up.
    ///
    /// A plan with a maximum number of moves restores their quorum first. 0 if services or bases
    /// are held, since these bases are not counted then.
    pub to_revive: usize,
    /// The number of moves that restore the quorum of these bases.
    pub moves_to_revive: usize,
    /// The points after which each further move achieves less, from no moves to the complete plan.
    /// Between two points, the curve is a straight line.
    #[serde(deserialize_with = "ascending")]
    pub points: Vec<CurvePoint>,
}

/// Reads the points of a curve. They must start at 0 moves, and ascend.
fn ascending<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<CurvePoint>, D::Error> {
    let points = Vec::<CurvePoint>::deserialize(deserializer)?;
    // No mapping has more replicas. Larger numbers would overflow between two points.
    let largest = points.iter().flat_map(|point| [point.moves, point.misplaced, point.price]).max();
    let most = PREFIXES * Limit::Replicas.max();
    if let Some(number) = largest.filter(|number| *number > most) {
        return Err(D::Error::custom(format!("expected at most {most}, not {number}")));
    }

    let starts_at_zero = points.first().is_some_and(|first| first.moves == 0);
    // Only the last point can have the price 0, since no improvement follows it.
    let ascends = points.is_sorted_by(|point, next| point.moves < next.moves && point.price > 0);
    if starts_at_zero && ascends {
        return Ok(points);
    }
    Err(D::Error::custom("expected ascending points from 0 moves on, each with a price above 0"))
}

/// The problems that are left after a number of moves.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct CurvePoint {
    /// The number of moves.
    pub moves: usize,
    /// The number of invalid bases that moves can still make valid.
    pub to_mend: usize,
    /// The number of misplaced replicas: see [`Curve`].
    pub misplaced: usize,
    /// The number of moves of the next improvement: one more valid base or, if all are valid, one
    /// less misplaced replica. 0 if nothing is left.
    pub price: usize,
    /// The proof of the curve from this point to the next. Present if all bases are valid and
    /// nothing is held.
    ///
    /// For every plan that makes all bases valid, the [bound](Certificate::lower_bound) of this
    /// certificate is at most `moves + price * misplaced`. Here, `price` is the largest difference
    /// between the numbers of two services.
    pub certificate: Option<Certificate>,
}

impl PrefixMapping {
    /// Computes the best result of a [rebalance](PrefixMapping::rebalance) for each number of
    /// moves. Limits on moves in the options are ignored.
    ///
    /// The last point is the complete plan. A plan with [`RebalanceOptions::max_moves`] usually
    /// reaches the curve, but this is not guaranteed: for example, the best moves may take a load
    /// further from its band until later moves correct it.
    ///
    /// # Errors
    ///
    /// The errors of a rebalance.
    ///
    /// # Examples
    ///
    /// Two new hosts need 16 replicas. After the best 10 moves, 6 are still misplaced:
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
        let task = Task::new(self, topology, Goal::Rebalance(options.clone()))?;
        let (to_revive, moves_to_revive) = task.to_revive();
        let mut points = Vec::new();
        for (Milestone { moves, short, misplaced, price }, certificate) in task.milestones() {
            points.push(CurvePoint { moves, to_mend: short, misplaced, price, certificate });
        }
        Ok(Curve { to_revive, moves_to_revive, points })
    }
}

impl Curve {
    /// The number of moves of the complete plan.
    #[must_use]
    pub fn moves(&self) -> usize {
        self.points.last().map_or(0, |point| point.moves)
    }

    /// The best result with at most this many moves. No plan with as many moves is better.
    ///
    /// [`CurvePoint::moves`] of the result is the number of moves that have an effect. The result
    /// is exact at every point of the curve, and whenever all bases are valid. Otherwise, there may
    /// be more misplaced replicas.
    #[must_use]
    pub fn after(&self, moves: usize) -> CurvePoint {
        // The first point has 0 moves, so `next` is at least 1.
        let next = self.points.partition_point(|point| point.moves <= moves);
        let from = &self.points[next - 1];
        let Some(to) = self.points.get(next) else { return from.clone() };
        let further_moves = moves - from.moves;
        let improvements = further_moves / from.price;

        // If all bases are valid, moves that are too few for one more improvement have no effect.
        if from.to_mend == 0 {
            let moves = from.moves + improvements * from.price;
            let misplaced = from.misplaced.saturating_sub(improvements);
            return CurvePoint { moves, misplaced, ..from.clone() };
        }

        let to_mend = from.to_mend.saturating_sub(improvements).max(to.to_mend);
        // If the remaining moves are too few for one more base, they may repair an expensive base
        // in place of cheaper ones.
        let remaining_moves = further_moves % from.price;
        let margin = 2 * (from.price - 1) * remaining_moves;
        // A move corrects at most one misplaced replica. This gives two lower bounds.
        let since_point = (from.misplaced + from.moves).saturating_sub(moves + margin);
        let since_start = self.points[0].misplaced.saturating_sub(moves);
        CurvePoint { moves, to_mend, misplaced: since_point.max(since_start), ..from.clone() }
    }

    /// The results that are printed, ascending by moves.
    fn rows(&self) -> Vec<CurvePoint> {
        let all_moves = self.moves();
        let at_points = self.points.iter().map(|point| point.moves);
        let at_steps = (0..=STEPS).map(|step| all_moves * step / STEPS);
        let budgets = distinct_sorted(at_points.chain(at_steps));
        budgets.into_iter().map(|moves| self.after(moves)).collect()
    }
}

impl fmt::Display for Curve {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.to_revive > 0 {
            let bases = plural(self.to_revive, "base");
            let moves = plural(self.moves_to_revive, "move");
            writeln!(f, "the quorum of {bases} is restored first, with {moves}")?;
        }

        let rows = self.rows();
        let max_misplaced = rows.iter().map(|point| point.misplaced).max().unwrap_or_default();
        writeln!(f, "{:>9}  {:>13}  {:>9}", "moves", "invalid bases", "misplaced")?;
        for CurvePoint { moves, to_mend, misplaced, .. } in rows {
            let bar_length = (misplaced * LONGEST_BAR).div_ceil(max_misplaced.max(1));
            let bar = "█".repeat(bar_length);
            let line = format!("{moves:>9}  {to_mend:>13}  {misplaced:>9}  {bar}");
            writeln!(f, "{}", line.trim_end())?;
        }
        Ok(())
    }
}
