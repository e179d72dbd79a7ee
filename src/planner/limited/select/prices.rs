//! The prices of loads and moves, by the method of multipliers (Hestenes 1969).
//!
//! Each load has bounds, and so has the number of moves. The *price* of such an amount is its
//! multiplier, plus a rate for each unit beyond a bound. The price is negative if the amount should
//! rise. The *penalty* is the integral of the price, so it is convex.

use std::iter;

use crate::planner::limited::loads::Loads;
use crate::util::{Node, Place};

/// The value of a wanted repair, in the unit of prices.
pub(super) const REPAIR_VALUE: i64 = 1 << 20;

/// A value that only breaks ties. Each move costs at least this much. With far less, the prices of
/// the loads would hide it, and room for quorums would waste moves that later repairs need.
pub(super) const TIE_VALUE: i64 = REPAIR_VALUE >> 5;

/// The largest absolute price, so that no sum overflows.
const MAX_PRICE: i64 = REPAIR_VALUE << 8;

/// The size of a selection, which determines how fast the prices change.
#[derive(Debug, Clone, Copy)]
pub(super) struct Scale {
    /// About this many replicas will move.
    pub(super) replicas: i64,
    /// This many replicas move at a time.
    pub(super) step: i64,
}

impl Scale {
    /// The rate of an amount with this upper bound.
    fn rate(self, high: i64) -> i64 {
        // A high rate blocks single steps, and a low rate lets an amount stray far from its bounds.
        // The geometric mean of the step and the amount keeps both errors small.
        let amount = high.clamp(0, self.replicas);
        let geometric_mean = (amount * self.step).isqrt();
        REPAIR_VALUE / (2 * geometric_mean + 8 * self.step)
    }
}

/// A load, or the number of moves.
#[derive(Debug)]
struct Amount {
    /// The number of units above the upper bound; negative if there is room.
    above: i64,
    /// The distance between the bounds.
    width: i64,
    rate: i64,
    multiplier: i64,
    price: i64,
}

impl Amount {
    /// An amount of `units` with the bounds `low` and `high`. Its price is 0.
    fn new(units: i64, low: i64, high: i64, scale: Scale) -> Self {
        // A bound can be `i64::MAX`, and its product with the rate must not overflow.
        let high = high.min(u32::MAX.into());
        let rate = scale.rate(high);
        Self { above: units - high, width: high - low, rate, multiplier: 0, price: 0 }
    }

    /// Changes the amount, and returns the change of the penalty.
    fn add(&mut self, units: i64) -> i64 {
        let old_price = self.price;
        self.above += units;
        self.update_price();
        // The mean of both prices estimates the integral.
        units * (old_price + self.price) / 2
    }

    /// The upper bound can only make the price positive, and the lower bound only negative.
    fn update_price(&mut self) {
        let above_low = self.above + self.width;
        let for_high = (self.multiplier + self.rate * self.above).clamp(0, MAX_PRICE);
        let for_low = (self.multiplier + self.rate * above_low).clamp(-MAX_PRICE, 0);
        self.price = for_high + for_low;
    }

    /// The number of units above or below the bounds.
    fn beyond_bounds(&self) -> i64 {
        let below = -self.above - self.width;
        self.above.max(below).max(0)
    }
}

/// The prices of all nodes of the load tree. The root has no bounds, so it counts the moves.
#[derive(Debug)]
pub(super) struct Prices {
    amounts: Vec<Amount>,
    parents: Vec<Node>,
}

impl Prices {
    /// Starts with prices of 0, and without moves.
    pub(super) fn new(loads: &Loads, max_moves: i64, scale: Scale) -> Self {
        let (mut amounts, parents): (Vec<_>, Vec<_>) = loads
            .with_bounds()
            .map(|(load, bounds)| {
                (Amount::new(load, bounds.low, bounds.high, scale), bounds.parent)
            })
            .unzip();
        // The number of moves has no lower bound.
        let root = parents.len() - 1;
        amounts[root] = Amount::new(0, i32::MIN.into(), max_moves, scale);
        Self { amounts, parents }
    }

    const fn root(&self) -> usize {
        self.parents.len() - 1
    }

    pub(super) fn of_move(&self) -> i64 {
        TIE_VALUE + self.amounts[self.root()].price
    }

    /// The price of a replica on a service, including the domains around the service.
    pub(super) fn of_replica(&self, place: Place) -> i64 {
        nodes_around(&self.parents, place).map(|node| self.amounts[node].price).sum()
    }

    /// Adds moves, and returns their cost.
    pub(super) fn add_moves(&mut self, count: i64) -> i64 {
        let root = self.root();
        TIE_VALUE * count + self.amounts[root].add(count)
    }

    /// Adds replicas to a service, and returns their cost.
    pub(super) fn add_replicas(&mut self, place: Place, count: i64) -> i64 {
        let mut cost = 0;
        for node in nodes_around(&self.parents, place) {
            cost += self.amounts[node].add(count);
        }
        cost
    }

    /// Makes the prices the new multipliers. Returns the number of units beyond the bounds.
    pub(super) fn update_multipliers(&mut self) -> i64 {
        let mut beyond_bounds = 0;
        for amount in &mut self.amounts {
            amount.multiplier = amount.price;
            amount.update_price();
            beyond_bounds += amount.beyond_bounds();
        }
        beyond_bounds
    }
}

/// The nodes of a service and of its domains, without the root.
fn nodes_around(parents: &[Node], place: Place) -> impl Iterator<Item = usize> {
    let mut next = place.index();
    iter::from_fn(move || {
        let node = next;
        let parent = parents.get(node)?;
        if parent.is_none() {
            return None;
        }
        next = parent.index();
        Some(node)
    })
}
