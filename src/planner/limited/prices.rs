//! The prices of loads and moves, by the method of multipliers (Hestenes 1969).
//!
//! Each load has bounds, and so has the number of moves. The *price* of such an amount is its
//! multiplier, plus a rate for each unit beyond a bound. The price is negative if the amount should
//! rise. The *penalty* is the integral of the price, so it is convex.

use std::iter;

use super::loads::Loads;
use crate::util::{Node, Place};

/// The value of a repair, in the unit of prices.
pub(super) const ONE: i64 = 1 << 20;

/// The largest absolute price, so that no sum overflows.
const MAX_PRICE: i64 = ONE << 8;

/// A value that only breaks ties. Each move costs at least this much.
pub(super) const LITTLE: i64 = ONE >> 7;

/// A load, or the number of moves.
#[derive(Debug, Default)]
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
    /// Changes the amount, and returns the change of the penalty.
    fn add(&mut self, units: i64) -> i64 {
        self.above += units;
        let at = |beyond: i64| self.multiplier + self.rate * beyond;
        let price =
            at(self.above).clamp(0, MAX_PRICE) + at(self.above + self.width).clamp(-MAX_PRICE, 0);
        units * (std::mem::replace(&mut self.price, price) + price) / 2
    }
}

/// The prices of all nodes of the load tree. The root has no bounds, so it counts the moves.
#[derive(Debug)]
pub(super) struct Prices {
    amounts: Vec<Amount>,
    parents: Vec<Node>,
}

impl Prices {
    /// Starts with prices of 0. About `scale` replicas will move, `step` of them at a time.
    pub(super) fn new(loads: &Loads, moves: i64, scale: i64, step: i64) -> Self {
        // A high rate blocks single steps, and a low rate lets an amount stray far from its bounds.
        // The geometric mean of the step and the amount keeps both errors small.
        let rate = |size: i64| ONE / (2 * (size.clamp(0, scale) * step).isqrt() + 8 * step);
        let amount = |now: i64, low: i64, high: i64| {
            let high = high.min(u32::MAX.into());
            Amount { above: now - high, width: high - low, rate: rate(high), ..Amount::default() }
        };
        let nodes =
            loads.with_bounds().map(|(load, it)| (amount(load, it.low, it.high), it.parent));
        let (mut amounts, parents): (Vec<_>, Vec<_>) = nodes.unzip();
        amounts[parents.len() - 1] = amount(0, i32::MIN.into(), moves);
        Self { amounts, parents }
    }

    pub(super) fn of_move(&self) -> i64 {
        LITTLE + self.amounts[self.parents.len() - 1].price
    }

    /// The price of a replica on a service, including the domains around the service.
    pub(super) fn of_replica(&self, place: Place) -> i64 {
        nodes_around(&self.parents, place).map(|node| self.amounts[node].price).sum()
    }

    /// Adds moves, and returns their cost.
    pub(super) fn add_moves(&mut self, count: i64) -> i64 {
        LITTLE * count + self.amounts[self.parents.len() - 1].add(count)
    }

    /// Adds replicas to a service, and returns their cost.
    pub(super) fn add_replicas(&mut self, place: Place, count: i64) -> i64 {
        nodes_around(&self.parents, place).map(|node| self.amounts[node].add(count)).sum()
    }

    /// Makes the prices the new multipliers. Returns the number of units beyond the bounds.
    pub(super) fn update(&mut self) -> i64 {
        let update = |it: &mut Amount| {
            it.multiplier = it.price;
            it.add(0);
            it.above.max(-it.above - it.width).max(0)
        };
        self.amounts.iter_mut().map(update).sum()
    }
}

/// The nodes of a service and of its domains, without the root.
fn nodes_around(parents: &[Node], place: Place) -> impl Iterator<Item = usize> {
    let mut node = place.index();
    iter::from_fn(move || {
        let parent = parents.get(node).filter(|it| it.is_some())?;
        Some(std::mem::replace(&mut node, parent.index()))
    })
}
