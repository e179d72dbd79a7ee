//! The curve of a rebalance: the best result for each number of moves.
//!
//! `src/planner/limited/curve.rs` describes the algorithm, and why no plan is better.

use std::fmt;

use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize};

use crate::cluster::Topology;
use crate::mapping::PrefixMapping;
use crate::options::RebalanceOptions;
use crate::planner::{Milestone, RebalanceError, Task};
use crate::proof::{Certificate, Goal};
use crate::util::{distinct_sorted, plural};

/// The printed curve has a row for each of its points, and for this many equal steps.
const STEPS: usize = 10;

/// The length of the longest bar, in characters.
const BAR: usize = 40;

/// The best result of any plan for each number of moves, on the way to a valid and balanced
/// mapping.
///
/// The best result has the most valid bases. Among equal ones, it has the fewest *misplaced*
/// replicas: those that still have to move before all loads are in their bands, if each could go to
/// any service.
///
/// A plan with a maximum number of moves first restores the quorum of bases that still have a
/// replica on a service that is up. So while there are invalid bases, it may leave more of them
/// than the curve shows.
///
/// Prints as a table with a bar for the misplaced replicas. Serializes as an object with the keys
/// `to_revive`, `moves_to_revive` and `points`. Each point has `moves`, `to_mend`, `misplaced`,
/// `price` and `certificate`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Curve {
    to_revive: usize,
    moves_to_revive: usize,
    #[serde(deserialize_with = "ascending")]
    points: Vec<CurvePoint>,
}

/// Reads the points of a curve. They must start at 0 moves, and ascend.
fn ascending<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<CurvePoint>, D::Error> {
    let points = Vec::<CurvePoint>::deserialize(deserializer)?;
    let is_start = points.first().is_some_and(|first| first.moves == 0);
    // Only the last point can have the price 0, since no improvement follows it.
    let mut steps = points.windows(2);
    if is_start && steps.all(|pair| pair[0].moves < pair[1].moves && pair[0].price > 0) {
        return Ok(points);
    }
    Err(D::Error::custom("expected ascending points from 0 moves on, each with a price above 0"))
}

/// The problems that are left after a number of moves.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CurvePoint {
    moves: usize,
    to_mend: usize,
    misplaced: usize,
    price: usize,
    certificate: Option<Certificate>,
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
    pub fn rebalance_curve(
        &self,
        topology: &Topology,
        options: &RebalanceOptions,
    ) -> Result<Curve, RebalanceError> {
        let task = Task::new(self, topology, Goal::Rebalance(options.clone()))?;
        let (to_revive, moves_to_revive) = task.to_revive();
        let point = |(milestone, certificate)| {
            let Milestone { moves, short, misplaced, price } = milestone;
            CurvePoint { moves, to_mend: short, misplaced, price, certificate }
        };
        let points = task.milestones().into_iter().map(point).collect();
        Ok(Curve { to_revive, moves_to_revive, points })
    }
}

impl Curve {
    /// The number of bases without a quorum that still have a replica on a service that is up.
    ///
    /// A plan with a maximum number of moves restores their quorum first. 0 if services or bases
    /// are held, since these bases are not counted then.
    #[must_use]
    pub const fn to_revive(&self) -> usize {
        self.to_revive
    }

    /// The number of moves that restore the quorum of these bases.
    #[must_use]
    pub const fn moves_to_revive(&self) -> usize {
        self.moves_to_revive
    }

    /// The points after which each further move achieves less, from no moves to the complete plan.
    /// Between two points, the curve is a straight line.
    #[must_use]
    pub fn points(&self) -> &[CurvePoint] {
        &self.points
    }

    /// The number of moves of the complete plan.
    #[must_use]
    pub fn moves(&self) -> usize {
        self.points.last().map_or(0, CurvePoint::moves)
    }

    /// The best result with at most this many moves. No plan with as many moves is better.
    ///
    /// [`CurvePoint::moves`] of the result is the number of moves that have an effect. The result
    /// is exact at every point of the curve, and whenever all bases are valid. Otherwise, there may
    /// be more misplaced replicas.
    #[must_use]
    pub fn after(&self, moves: usize) -> CurvePoint {
        let next = self.points.partition_point(|point| point.moves <= moves);
        let from = &self.points[next - 1];
        let Some(to) = self.points.get(next) else { return from.clone() };
        let steps = (moves - from.moves) / from.price;
        if from.to_mend > 0 {
            let to_mend = from.to_mend.saturating_sub(steps).max(to.to_mend);
            // A move corrects at most one misplaced replica. If the remaining moves are too few for
            // one more base, they may repair an expensive base in place of cheaper ones.
            let over = 2 * (from.price - 1) * ((moves - from.moves) % from.price);
            let misplaced = (from.misplaced + from.moves).saturating_sub(moves + over);
            let misplaced = misplaced.max(self.points[0].misplaced.saturating_sub(moves));
            return CurvePoint { moves, to_mend, misplaced, ..from.clone() };
        }
        let moves = from.moves + steps * from.price;
        CurvePoint { moves, misplaced: from.misplaced.saturating_sub(steps), ..from.clone() }
    }
}

impl CurvePoint {
    /// The number of moves.
    #[must_use]
    pub const fn moves(&self) -> usize {
        self.moves
    }

    /// The number of invalid bases that moves can still make valid.
    #[must_use]
    pub const fn to_mend(&self) -> usize {
        self.to_mend
    }

    /// The number of misplaced replicas: see [`Curve`].
    #[must_use]
    pub const fn misplaced(&self) -> usize {
        self.misplaced
    }

    /// The number of moves of the next improvement: one more valid base or, if all are valid, one
    /// less misplaced replica. 0 if nothing is left.
    #[must_use]
    pub const fn price(&self) -> usize {
        self.price
    }

    /// The proof of the curve from this point to the next. Present if all bases are valid and
    /// nothing is held.
    ///
    /// For every plan that makes all bases valid, the [bound](Certificate::lower_bound) of this
    /// certificate is at most `moves + price * misplaced`. Here, `price` is the largest difference
    /// between the numbers of two services.
    #[must_use]
    pub const fn certificate(&self) -> Option<&Certificate> {
        self.certificate.as_ref()
    }
}

impl fmt::Display for Curve {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let all = self.moves();
        let steps = (0..=STEPS).map(|step| all * step / STEPS);
        let budgets = distinct_sorted(self.points.iter().map(CurvePoint::moves).chain(steps));
        let rows: Vec<_> = budgets.into_iter().map(|moves| self.after(moves)).collect();
        let most = rows.iter().map(CurvePoint::misplaced).max().unwrap_or_default().max(1);
        if self.to_revive > 0 {
            let bases = plural(self.to_revive as u64, "base");
            let moves = plural(self.moves_to_revive as u64, "move");
            writeln!(f, "the quorum of {bases} is restored first, with {moves}")?;
        }
        writeln!(f, "{:>9}  {:>13}  {:>9}", "moves", "invalid bases", "misplaced")?;
        rows.iter().try_for_each(|CurvePoint { moves, to_mend, misplaced, .. }| {
            let bar = "█".repeat((misplaced * BAR).div_ceil(most));
            let row = format!("{moves:>9}  {to_mend:>13}  {misplaced:>9}  {bar}");
            writeln!(f, "{}", row.trim_end())
        })
    }
}
