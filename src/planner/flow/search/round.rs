//! A round: a depth-first search along the layers, which takes paths from sources to deficits.
//!
//! The search applies each arc at once, and undoes it when it backtracks. So a path that passes a
//! base twice sees the base after its first step. A node from which no path continues is closed for
//! the rest of the round. Each node tries each of its arcs until the arc fails once.

use crate::planner::flow::bases::Short;
use crate::planner::flow::path::{Arrival, Waypoint};
use crate::planner::flow::solver::{Cursor, Solver, Stage};
use crate::planner::flow::sorted_services::{Layer, SEEDS};
use crate::planner::flow::vacancy::Vacancy;
use crate::util::{Node, Place};

impl Solver<'_> {
    /// Takes at least one path along the layers, and returns their number.
    pub(crate) fn take_paths(&mut self) -> usize {
        self.start_round();
        self.take_paths_from_nodes() + self.take_paths_from_short_bases()
    }

    /// Makes the services that a step can lead to the candidates, and resets the cursors.
    fn start_round(&mut self) {
        self.candidates.fill(self.caps, |place| {
            let layer = self.layers[place.index()];
            let key = (layer, self.tree.potential[place.index()]);
            layer.is_after_a_step().then_some(key)
        });
        self.cursors.fill(Cursor::START);
        self.dead_ends.clear();
    }

    /// Takes paths from the nodes with excess, and returns their number.
    fn take_paths_from_nodes(&mut self) -> usize {
        let mut taken = 0;
        for index in 0..self.queue.len() {
            let node = self.queue[index];
            // The sources are at the front of the queue.
            if self.layers[node.index()] != Layer::FIRST {
                break;
            }
            while self.tree.excess[node.index()] > 0 {
                self.path.waypoints.push(Waypoint { node, arrival: Arrival::Source });
                if !self.complete_path() {
                    break;
                }
                self.tree.excess[node.index()] -= 1;
                taken += 1;
            }
        }
        taken
    }

    /// Takes paths from the bases that lack replicas, and returns their number.
    fn take_paths_from_short_bases(&mut self) -> usize {
        let mut taken = 0;
        let mut short = std::mem::take(&mut self.short);
        for Short { base, lacking } in &mut short {
            while *lacking > 0 && self.take_path_from_base(*base) {
                *lacking -= 1;
                taken += 1;
            }
        }
        short.retain(|short| short.lacking > 0);
        self.short = short;
        taken
    }

    /// Takes a path that gives a short base one more replica. Returns whether there is one.
    fn take_path_from_base(&mut self, base: u32) -> bool {
        let vacancy = Vacancy::of_short_base(base);
        while let Some(first) = self.fill_vacancy(vacancy, Layer::FIRST.next_step()) {
            self.path.waypoints.push(first);
            if self.complete_path() {
                return true;
            }
        }
        false
    }

    /// Continues the current path to a deficit, and returns whether the path is taken. Otherwise
    /// the path is undone.
    fn complete_path(&mut self) -> bool {
        while let Some(&last) = self.path.waypoints.last() {
            let node = last.node;
            if self.tree.excess[node.index()] < 0 {
                self.tree.excess[node.index()] += 1;
                self.commit_path();
                return true;
            }

            if let Some(next) = self.advance(node) {
                self.path.waypoints.push(next);
            } else {
                // A dead end. Closing it keeps later paths of this round from exploring it again.
                self.close(node);
                self.undo_arrival(last);
                self.path.waypoints.pop();
            }
        }
        false
    }

    /// Ends the current path, and records the new services of its bases.
    fn commit_path(&mut self) {
        if let Some(by_service) = &mut self.by_service {
            for waypoint in &self.path.waypoints {
                if let Arrival::Swap { base, .. } = waypoint.arrival {
                    by_service.add(Place::new(waypoint.node.index()), base);
                }
            }
        }
        self.path.waypoints.clear();
    }

    /// Reverts the arc by which the current path reached a node.
    fn undo_arrival(&mut self, waypoint: Waypoint) {
        match waypoint.arrival {
            Arrival::Source => {}
            Arrival::Swap { base, from } => {
                let place = self.as_place(waypoint.node).expect("a base holds services");
                self.bases.replace(base as usize, place, from);
            }
            Arrival::Up { child } => self.tree.flow[child.index()] -= 1,
            Arrival::Down => self.tree.flow[waypoint.node.index()] += 1,
        }
    }

    /// Closes a node from which no path continues.
    fn close(&mut self, node: Node) {
        self.layers[node.index()] = Layer::NONE;
        if let Some(place) = self.as_place(node) {
            self.candidates.remove(place);
        }
    }

    /// Takes the next arc from a node along the layers, if there is one.
    fn advance(&mut self, node: Node) -> Option<Waypoint> {
        let layer = self.layers[node.index()];
        if self.cursors[node.index()].stage == Stage::Tree
            && let Some(next) = self.advance_in_tree(node, layer.next_hop())
        {
            return Some(next);
        }

        let place = self.as_place(node)?;
        // Without an index, the search followed no arc from a service through a base.
        if self.by_service.is_some() {
            self.advance_through_base(place, layer.next_step())
        } else {
            None
        }
    }

    /// Takes the next tight arc of the load tree from a node to a layer.
    fn advance_in_tree(&mut self, node: Node, layer: Layer) -> Option<Waypoint> {
        loop {
            let next = match self.cursors[node.index()].index as usize {
                0 => self.advance_to_parent(node, layer),
                arc => {
                    let child = *self.tree.children(node).get(arc - 1)?;
                    self.advance_to_child(child, layer)
                }
            };
            // The cursor stays at a successful arc, since the next path may use it too.
            if next.is_some() {
                return next;
            }
            self.cursors[node.index()].index += 1;
        }
    }

    /// Takes the arc from a node to its parent, if the arc is tight and leads to `layer`.
    fn advance_to_parent(&mut self, child: Node, layer: Layer) -> Option<Waypoint> {
        let parent = self.tree.parent(child);
        let is_in_layer = parent.is_some() && self.layers[parent.index()] == layer;
        if !is_in_layer || self.tree.cost_up(child) != 0 {
            return None;
        }
        self.tree.flow[child.index()] += 1;
        Some(Waypoint { node: parent, arrival: Arrival::Up { child } })
    }

    /// Takes the arc to a node from its parent, if the arc is tight and leads to `layer`.
    fn advance_to_child(&mut self, child: Node, layer: Layer) -> Option<Waypoint> {
        if self.layers[child.index()] != layer || self.tree.cost_down(child) != 0 {
            return None;
        }
        self.tree.flow[child.index()] -= 1;
        Some(Waypoint { node: child, arrival: Arrival::Down })
    }

    /// Finds the next base that can replace the service at `place` by a service in a layer, and
    /// changes this base.
    fn advance_through_base(&mut self, place: Place, layer: Layer) -> Option<Waypoint> {
        let mut cursor = self.cursors[place.index()];
        let mut is_first_base = true;
        let next = loop {
            let Some(vacancy) = self.next_vacancy(place, &mut cursor, layer) else { break None };
            if let Some(next) = self.fill_vacancy(vacancy, layer) {
                break Some(next);
            }
            // After the first failure, test once whether any of the remaining bases can succeed.
            if is_first_base && !self.may_lead_to(place, layer) {
                break None;
            }
            is_first_base = false;
            self.count_visit();
            cursor.index += 1;
        };
        self.cursors[place.index()] = cursor;
        next
    }

    /// Gives a base a service in a layer, in place of the service that leaves.
    fn fill_vacancy(&mut self, vacancy: Vacancy, layer: Layer) -> Option<Waypoint> {
        let to = self.unless_dead_end(vacancy, |solver| solver.draw_offer(vacancy, layer))?;
        let base = u32::try_from(vacancy.base).expect("at most 65,536 bases");
        let from = vacancy.leaving;
        self.list_as_changed(base);
        self.bases.replace(vacancy.base, from, to);
        Some(Waypoint { node: to.into(), arrival: Arrival::Swap { base, from } })
    }

    fn draw_offer(&mut self, vacancy: Vacancy, layer: Layer) -> Option<Place> {
        self.surcharges(vacancy).find_map(|surcharge| {
            let vacancy = vacancy.at(surcharge);
            if !self.prepare_offers(vacancy, layer) {
                return None;
            }
            // A fixed seed would give the bases of one service the same new partner.
            let seed = self.random.below(SEEDS);
            self.next_offer(vacancy, layer, seed)
        })
    }

    /// Prepares the index for the first change of a base. After this change, the lists of unchanged
    /// bases skip the base. So its services have to find it among their changed bases.
    fn list_as_changed(&mut self, base: u32) {
        if let Some(by_service) = &mut self.by_service
            && !self.bases.is_changed(base as usize)
        {
            for place in self.bases.movable(base as usize) {
                by_service.add(place, base);
            }
        }
    }
}
