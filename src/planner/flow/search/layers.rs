//! Finds the layers: a breadth-first search from the sources along tight arcs.
//!
//! The candidates of this search are the unreached services, so their layer is [`Layer::NONE`].

use crate::planner::flow::solver::{Cursor, Solver};
use crate::planner::flow::sorted_services::Layer;
use crate::planner::flow::vacancy::Vacancy;
use crate::util::{Node, Place};

/// Up to this total deficit, a search follows the load tree after each service, so that it can end
/// early. With a larger deficit, it completes each step first, since many paths need many arcs.
const FEW_PATHS: usize = 4;

impl Solver<'_> {
    /// Finds the layer of each node that tight arcs lead to. Stops after the first step that
    /// reaches a deficit. Returns whether there is one.
    pub(crate) fn find_layers(&mut self) -> bool {
        self.start_search();
        let mut unreached_deficit = self.tree.total_deficit();
        let needs_few_paths = unreached_deficit <= FEW_PATHS;

        // A step starts from the nodes `step_start..step_end` of the queue, and appends the next.
        let mut step_start = 0;
        for step in 0.. {
            if self.reach_along_tree(step_start) {
                return true;
            }
            let step_end = self.queue.len();
            // Short bases are sources too, but they are not nodes, so the queue lacks them.
            if step == 0 {
                self.reach_from_short_bases();
            }

            for index in step_start..step_end {
                let node = self.queue[index];
                let Some(place) = self.as_place(node) else { continue };
                let first_new = self.queue.len();
                self.reach_from_place(place, self.layers[node.index()].next_step());
                if needs_few_paths {
                    self.reach_along_tree(first_new);
                }
                let new_deficit = self.tree.deficit_of(&self.queue[first_new..]);
                unreached_deficit -= new_deficit;
                // Once all deficits are reached, the round needs no further nodes.
                if new_deficit > 0 && unreached_deficit == 0 {
                    return true;
                }
            }

            if self.queue.len() == step_end {
                break;
            }
            step_start = step_end;
        }
        false
    }

    /// Forgets the last search, and puts the nodes with excess in the first layer.
    fn start_search(&mut self) {
        self.layers.fill(Layer::NONE);
        self.queue.clear();
        self.sealed.clear();
        self.dead_ends.clear();
        self.visits = 0;
        self.find_max_surcharge();

        let tree = &self.tree;
        self.candidates.fill(self.caps, |place| {
            let key = (Layer::NONE, tree.potential[place.index()]);
            let is_source = tree.excess[place.index()] > 0;
            if is_source { None } else { Some(key) }
        });
        for node in 0..self.tree.nodes.len() {
            if self.tree.excess[node] > 0 {
                self.reach(Node::new(node), Layer::FIRST);
            }
        }
    }

    fn reach(&mut self, node: Node, layer: Layer) {
        self.layers[node.index()] = layer;
        self.queue.push(node);
        // A reached service leaves the candidates, so no later base looks at it again.
        if let Some(place) = self.as_place(node) {
            self.candidates.remove(place);
        }
    }

    /// Follows the load tree from the nodes in the queue, from index `start` on. Returns whether
    /// one of these nodes, or of those that they reach, has a deficit.
    fn reach_along_tree(&mut self, start: usize) -> bool {
        let mut has_deficit = false;
        let mut head = start;
        while let Some(&node) = self.queue.get(head) {
            head += 1;
            if self.tree.excess[node.index()] < 0 {
                has_deficit = true;
            }

            let next_layer = self.layers[node.index()].next_hop();
            let parent = self.tree.parent(node);
            if parent.is_some() && self.is_unreached(parent) && self.tree.cost_up(node) == 0 {
                self.reach(parent, next_layer);
            }
            for index in 0..self.tree.children(node).len() {
                let child = self.tree.children(node)[index];
                if self.is_unreached(child) && self.tree.cost_down(child) == 0 {
                    self.reach(child, next_layer);
                }
            }
        }
        has_deficit
    }

    /// Whether each tight arc through a base costs 1. Before the first change, no base can return to an own service.
    const fn has_only_plain_moves(&self) -> bool {
        !self.bases.is_any_changed && self.max_surcharge == 0
    }

    /// Reaches the services that bases with too few replicas could get.
    fn reach_from_short_bases(&mut self) {
        if self.has_only_plain_moves() && !self.candidates.has((Layer::NONE, 1)) {
            return;
        }
        for index in 0..self.short.len() {
            let base = self.short[index].base;
            self.reach_offers(Vacancy::of_short_base(base), Layer::FIRST.next_step());
        }
    }

    /// Reaches the services that could replace the service at `place` in its bases.
    fn reach_from_place(&mut self, place: Place, layer: Layer) {
        let price = self.potential(place) + 1;
        // Returning here saves building the index.
        if self.has_only_plain_moves() && !self.candidates.has((Layer::NONE, price)) {
            return;
        }
        self.index_bases();

        let mut cursor = Cursor::START;
        let mut removed_at_last_check = None;
        let mut in_vain = 0;
        while let Some(vacancy) = self.next_vacancy(place, &mut cursor, Layer::NONE) {
            // The remaining bases may have nothing left to reach. Checking this again is worth its
            // time only after a service has left the candidates.
            let removed = self.candidates.removed();
            if removed_at_last_check != Some(removed) {
                removed_at_last_check = Some(removed);
                in_vain = 0;
                if !self.may_lead_to(place, Layer::NONE) {
                    return;
                }
            }
            in_vain += 1;
            if in_vain > self.patience {
                return;
            }
            self.count_visit();
            self.reach_offers(vacancy, layer);
            cursor.index += 1;
        }
    }

    /// Reaches the services that could fill a vacancy.
    fn reach_offers(&mut self, vacancy: Vacancy, layer: Layer) {
        self.unless_dead_end(vacancy, |solver| {
            for surcharge in solver.surcharges(vacancy) {
                let vacancy = vacancy.at(surcharge);
                if !solver.prepare_offers(vacancy, Layer::NONE) {
                    continue;
                }
                // All offers are reached, so their order needs no random seed.
                while let Some(place) = solver.next_offer(vacancy, Layer::NONE, 0) {
                    solver.reach(place.into(), layer);
                }
            }
            None::<()>
        });
    }
}
