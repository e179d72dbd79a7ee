//! Raises the potentials after a search that reached no deficit, so that another arc becomes tight.
//!
//! The candidates are still those of this search: the unreached services.

use crate::planner::flow::cost_of;
use crate::planner::flow::invariants::debug_check_arcs;
use crate::planner::flow::solver::Solver;
use crate::planner::flow::sorted_services::Layer;
use crate::planner::flow::vacancy::Vacancy;
use crate::planner::flow::{BLOCKED, Cost};
use crate::util::{Node, Place};

impl Solver<'_> {
    /// Raises the potentials of all unreached nodes.
    pub(crate) fn raise_by(&mut self, raise: Cost) {
        for (potential, layer) in self.tree.potential.iter_mut().zip(&self.layers) {
            if *layer == Layer::NONE {
                *potential += raise;
            }
        }
        debug_check_arcs(&self.tree);
    }

    /// The lowest reduced cost of an arc from a reached to an unreached node; [`BLOCKED`] if there is no such arc.
    /// None costs less than `least`, which is 1 if the search has followed all tight arcs.
    pub(crate) fn lowest_raise(&mut self, least: Cost) -> Cost {
        let mut raise = BLOCKED;
        self.dead_ends.clear();
        for &node in &self.queue {
            self.lower_by_tree(node, &mut raise);
        }
        for index in 0..self.short.len() {
            if raise <= least {
                break;
            }
            let base = self.short[index].base;
            self.lower_by_vacancy(Vacancy::of_short_base(base), &mut raise);
        }
        if raise > least {
            self.lower_by_bases(least, &mut raise);
        }
        raise
    }

    /// Lowers `raise` to the cheapest arc of the load tree from a node.
    fn lower_by_tree(&self, node: Node, raise: &mut Cost) {
        let parent = self.tree.parent(node);
        if parent.is_some() && self.is_unreached(parent) {
            *raise = self.tree.cost_up(node).min(*raise);
        }
        for &child in self.tree.children(node) {
            if self.is_unreached(child) {
                *raise = self.tree.cost_down(child).min(*raise);
            }
        }
    }

    /// Lowers `raise` to the cheapest arc from a reached service through one of its bases.
    fn lower_by_bases(&mut self, least: Cost, raise: &mut Cost) {
        let most = self.highest_price().min(self.max_surcharge + 1);
        let mut bounds = vec![BLOCKED; self.caps.places()];
        for (place, bound) in Place::all(bounds.len()).zip(&mut bounds) {
            if !self.is_unreached(place.into()) {
                let by_offset = self.offsets(most);
                let all =
                    by_offset.filter_map(|offset| self.lower_bound(place, offset, least, *raise));
                *bound = all.fold(BLOCKED, Cost::min);
            }
        }

        let lowest_bound = bounds.iter().copied().fold(BLOCKED, Cost::min);
        for base in 0..self.bases.changed.len() {
            if *raise <= lowest_bound {
                return;
            }
            for cell in 0..self.bases.width {
                let place = self.bases.row(base)[cell];
                let may_lower = bounds.get(place.index()).is_some_and(|bound| bound < raise);
                if may_lower && !self.bases.before.is_fixed(base, cell, place) {
                    self.lower_by_vacancy(self.vacancy(base, place), raise);
                }
            }
        }
    }

    /// A lower bound on the arcs from a service through its bases, with one of the [offsets](Solver::offsets). `None` if
    /// none of them can lower the raise.
    fn lower_bound(
        &mut self,
        place: Place,
        offset: Cost,
        least: Cost,
        raise: Cost,
    ) -> Option<Cost> {
        let key = self.potential(place) + offset;
        // The moves of a change cost at least -1, so an arc to the key `p` has a reduced cost of at
        // least `key - 1 - p`. So arcs to `too_low` and below can't lower the raise.
        let too_low = key - 1 - raise;
        // They cost at most 1, so an arc to `too_high` or above would cost less than any arc.
        let too_high = key + 2 - least;
        let nearest = self.candidates.highest_between(Layer::NONE, too_low, too_high)?;
        if self.is_cut_off(place, Layer::NONE, too_low..=too_high) {
            return None;
        }
        Some((key - 1 - nearest).max(least))
    }

    /// Lowers `raise` to the cheapest arc that fills a vacancy.
    fn lower_by_vacancy(&mut self, vacancy: Vacancy, raise: &mut Cost) {
        self.unless_dead_end(vacancy, |solver| {
            solver.lower_by_surcharges(vacancy, raise);
            None::<()>
        });
    }

    fn lower_by_surcharges(&mut self, vacancy: Vacancy, raise: &mut Cost) {
        let Vacancy { base, leaving, .. } = vacancy;
        let may_move = self.may_move(base, leaving);
        let may_return = self.bases.lost(base).any(|service| self.is_unreached(service.into()));
        for surcharge in self.lowest_surcharge(vacancy)..=self.highest_price() {
            // The potentials make up for at most `max_surcharge`, and the other costs for less than half a unit.
            if surcharge > self.max_surcharge
                && 2 * *raise < cost_of(2 * (surcharge - self.max_surcharge) - 1)
            {
                return;
            }
            let Vacancy { price, .. } = vacancy.at(surcharge);
            let nearest = self.candidates.highest_between(Layer::NONE, price - *raise, price + 1);
            if !may_return && (!may_move || nearest.is_none()) {
                continue;
            }
            self.bases.find_full_domains(base, leaving, self.caps, &mut self.full_domains);
            self.bases.close_dearer_domains(
                base,
                (leaving, surcharge),
                self.caps,
                &mut self.full_domains,
            );
            self.lower_by_own_services(vacancy.at(surcharge), raise);
            if may_move {
                self.lower_by_new_services(price, raise);
            }
        }
    }

    /// Lowers `raise` to the cheapest arc that returns a base to a service outside `full_domains`.
    fn lower_by_own_services(&self, vacancy: Vacancy, raise: &mut Cost) {
        let reduced_cost = |service: Place| vacancy.return_price() - self.potential(service);
        loop {
            let is_cheaper = |service: Place| {
                self.is_unreached(service.into()) && (0..*raise).contains(&reduced_cost(service))
            };
            let Some(service) = self.find_returnable(vacancy.base, is_cheaper) else { return };
            *raise = reduced_cost(service);
        }
    }

    /// Lowers `raise` to the cheapest arc to a new service outside `full_domains`. This also finds
    /// own services, but overestimates their cost by 1, so they can't make the raise too low.
    fn lower_by_new_services(&mut self, price: Cost, raise: &mut Cost) {
        // The higher the potential, the cheaper the arc. So the potentials are tried downwards.
        let mut too_high = price + 1;
        while let Some(potential) =
            self.candidates.highest_between(Layer::NONE, price - *raise, too_high)
        {
            if self.candidates.pick((Layer::NONE, potential), &self.full_domains, 0).is_some() {
                *raise = price - potential;
            }
            too_high = potential;
        }
    }
}
