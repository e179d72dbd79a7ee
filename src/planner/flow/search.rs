//! The search for shortest paths, in three parts:
//!
//! - [`Solver::find_layers`] is a breadth-first search from the sources along tight arcs.
//! - [`Solver::take_paths`] is a depth-first search along these layers. It applies each step at once,
//!   and undoes it when it backtracks. So a path that passes a base twice sees the base after its
//!   first step. A node from which no path continues is closed for the rest of the round. Each node
//!   tries each of its arcs once.
//! - [`Solver::lowest_raise`] and [`Solver::raise_by`] raise potentials if no deficit was reached.

use super::solver::{Cursor, Hop, Path, Solver, Stage, Vacancy};
use super::sorted_services::Layer;
use crate::util::{Node, Place};

/// Up to this total deficit, a search follows the load tree after each service, so that it can end
/// early. With a larger deficit, it completes each step first, since many paths need many arcs.
const FEW_PATHS: usize = 4;

impl Solver<'_> {
    /// Finds the layer of each node that tight arcs lead to. Stops after the first step that
    /// reaches a deficit. Returns whether there is one.
    pub(crate) fn find_layers(&mut self) -> bool {
        self.layer.fill(Layer::NONE);
        self.queue.clear();
        self.sealed.clear();
        self.visits = 0;
        let tree = &self.tree;
        // Each reached service leaves the candidates, so no later base looks at it again.
        self.candidates.fill(self.caps, |place| {
            let potential = tree.potential[place.index()];
            (tree.excess[place.index()] <= 0).then_some((Layer::NONE, potential))
        });
        for node in 0..self.tree.nodes.len() {
            if self.tree.excess[node] > 0 {
                self.reach(Node::new(node), Layer::FIRST);
            }
        }
        let (mut start, mut lacking) = (0, self.tree.total_deficit());
        let are_few = lacking <= FEW_PATHS;
        for step in 0.. {
            if self.reach_along_tree(start) {
                return true;
            }
            let end = self.queue.len();
            // Short bases are sources too, but they are not nodes, so the queue lacks them.
            if step == 0 {
                self.reach_from_short_bases();
            }
            for index in start..end {
                let (node, known) = (self.queue[index], self.queue.len());
                let Some(place) = self.as_place(node) else { continue };
                self.reach_from_place(place, self.layer[node.index()].next_step());
                if are_few {
                    self.reach_along_tree(known);
                }
                // All deficits are reached, so the round needs no further nodes.
                let reached = self.tree.deficit_of(&self.queue[known..]);
                lacking -= reached;
                if reached > 0 && lacking == 0 {
                    return true;
                }
            }
            if self.queue.len() == end {
                break;
            }
            start = end;
        }
        false
    }

    fn reach(&mut self, node: Node, layer: Layer) {
        self.layer[node.index()] = layer;
        self.queue.push(node);
        if let Some(place) = self.as_place(node) {
            self.candidates.remove(place);
        }
    }

    /// Follows the load tree from the nodes in the queue, from index `start` on. Returns whether a
    /// deficit was reached.
    fn reach_along_tree(&mut self, start: usize) -> bool {
        let mut found = false;
        let mut head = start;
        while let Some(&node) = self.queue.get(head) {
            head += 1;
            found |= self.tree.excess[node.index()] < 0;
            let layer = self.layer[node.index()].next_hop();
            let is_new = |solver: &Self, node: Node| solver.layer[node.index()] == Layer::NONE;
            let parent = self.tree.parent(node);
            if parent.is_some() && is_new(self, parent) && self.tree.cost_up(node) == 0 {
                self.reach(parent, layer);
            }
            for index in 0..self.tree.children(node).len() {
                let child = self.tree.children(node)[index];
                if is_new(self, child) && self.tree.cost_down(child) == 0 {
                    self.reach(child, layer);
                }
            }
        }
        found
    }

    /// Reaches the services that bases with too few replicas could get.
    fn reach_from_short_bases(&mut self) {
        // No base can return to an own service, so each arc costs 1 and is tight only at potential
        // 1.
        if !self.bases.is_any_changed && !self.candidates.has((Layer::NONE, 1)) {
            return;
        }
        for index in 0..self.short.len() {
            let base = self.short[index].0 as usize;
            let vacancy = Vacancy { base, leaving: Place::NONE, price: 1 };
            self.reach_from_base(vacancy, Layer::FIRST.next_step());
        }
    }

    /// Reaches the services that could replace this one in its bases.
    fn reach_from_place(&mut self, place: Place, layer: Layer) {
        let price = self.potential(place) + 1;
        // Before the first change, all arcs cost 1. Returning here saves building the index.
        if !self.bases.is_any_changed && !self.candidates.has((Layer::NONE, price)) {
            return;
        }
        self.index_bases();
        let mut cursor = Cursor::START;
        let mut checked_at = None;
        while let Some(vacancy) = self.next_vacancy(place, &mut cursor, Layer::NONE) {
            // A tight arc needs an unreached service whose potential differs by at most 1. The
            // answer changes only when a service is reached.
            if checked_at != Some(self.candidates.removed()) {
                checked_at = Some(self.candidates.removed());
                if !self.may_lead_to(place, Layer::NONE) {
                    return;
                }
            }
            self.count_visit();
            self.reach_from_base(vacancy, layer);
            cursor.index += 1;
        }
    }

    /// Whether a tight arc through some base could lead from a service to a layer.
    fn may_lead_to(&mut self, place: Place, layer: Layer) -> bool {
        let here = self.potential(place);
        self.candidates.has_near(layer, here) && !self.is_cut_off(place, layer, here - 1..=here + 1)
    }

    /// Reaches the services that a base could hold.
    fn reach_from_base(&mut self, vacancy: Vacancy, layer: Layer) {
        if self.prepare_offers(vacancy, Layer::NONE) {
            while let Some(place) = self.next_offer(vacancy, Layer::NONE, 0) {
                self.reach(place.into(), layer);
            }
        }
    }

    /// Takes paths along the layers, and returns their number. At most `max` start at a node with
    /// excess. A path that `accept` rejects is undone. If `accept` rejects no path, at least one is
    /// taken.
    pub(crate) fn take_paths(
        &mut self,
        max: usize,
        mut accept: impl FnMut(&Path) -> bool,
    ) -> usize {
        let mut taken = 0;
        let (layer, tree) = (&self.layer, &self.tree);
        self.candidates.fill(self.caps, |place| {
            let here = layer[place.index()];
            here.is_after_a_step().then_some((here, tree.potential[place.index()]))
        });
        self.cursor.fill(Cursor::START);
        for index in 0..self.queue.len() {
            let node = self.queue[index];
            // The sources are at the front of the queue.
            if self.layer[node.index()] != Layer::FIRST {
                break;
            }
            while self.tree.excess[node.index()] > 0 && taken < max {
                self.path.0.push((node, Hop::Source));
                if !self.follow(&mut accept) {
                    break;
                }
                self.tree.excess[node.index()] -= 1;
                taken += 1;
            }
        }
        let mut short = std::mem::take(&mut self.short);
        for (base, lacking) in &mut short {
            while *lacking > 0 && self.follow_from_base(*base, &mut accept) {
                *lacking -= 1;
                taken += 1;
            }
        }
        short.retain(|(_, lacking)| *lacking > 0);
        self.short = short;
        taken
    }

    /// Takes a path that gives a short base one more replica. Returns whether there is one.
    fn follow_from_base(&mut self, base: u32, accept: &mut dyn FnMut(&Path) -> bool) -> bool {
        let vacancy = Vacancy { base: base as usize, leaving: Place::NONE, price: 1 };
        while let Some(next) = self.swap(vacancy, Layer::FIRST.next_step()) {
            self.path.0.push(next);
            if self.follow(accept) {
                return true;
            }
        }
        false
    }

    /// Continues the current path to a deficit, and returns whether it is taken. Otherwise the path
    /// is undone.
    fn follow(&mut self, accept: &mut dyn FnMut(&Path) -> bool) -> bool {
        while let Some(&(node, hop)) = self.path.0.last() {
            if self.tree.excess[node.index()] < 0 {
                if !accept(&self.path) {
                    while let Some((node, hop)) = self.path.0.pop() {
                        self.undo(node, hop);
                    }
                    return false;
                }
                self.tree.excess[node.index()] += 1;
                self.commit();
                return true;
            }
            if let Some(next) = self.advance(node) {
                self.path.0.push(next);
            } else {
                // A dead end. Closing it keeps later paths of this round from exploring it again.
                self.close(node);
                self.undo(node, hop);
                self.path.0.pop();
            }
        }
        false
    }

    /// Ends the current path, and records the new services of its bases.
    fn commit(&mut self) {
        let path = self.path.0.drain(..);
        let Some(by_service) = &mut self.by_service else { return };
        for (node, hop) in path {
            if let Hop::Swap { base, .. } = hop {
                by_service.add(Place::new(node.index()), base);
            }
        }
    }

    /// Closes a node from which no path continues.
    fn close(&mut self, node: Node) {
        self.layer[node.index()] = Layer::NONE;
        if let Some(place) = self.as_place(node) {
            self.candidates.remove(place);
        }
    }

    /// Reverts the hop by which the current path reached `node`.
    fn undo(&mut self, node: Node, hop: Hop) {
        match hop {
            Hop::Source => {}
            Hop::Swap { base, from } => {
                let place = self.as_place(node).expect("a base holds services");
                self.bases.replace(base as usize, place, from);
            }
            Hop::Up { child } => self.tree.flow[child.index()] -= 1,
            Hop::Down => self.tree.flow[node.index()] += 1,
        }
    }

    /// Takes the next arc from a node along the layers, if there is one.
    fn advance(&mut self, node: Node) -> Option<(Node, Hop)> {
        let layer = self.layer[node.index()];
        let at = node.index();
        while self.cursor[at].stage == Stage::Tree
            && self.cursor[at].index as usize <= self.tree.children(node).len()
        {
            let index = self.cursor[at].index;
            // The cursor stays at a successful arc, since the next path may use it too.
            if let Some(next) = self.advance_in_tree(node, layer.next_hop(), index) {
                return Some(next);
            }
            self.cursor[at].index += 1;
        }
        let place = self.as_place(node)?;
        // Without an index, the search followed no arc from a service through a base.
        self.by_service.as_ref()?;
        self.advance_from_place(place, layer.next_step())
    }

    /// Tries an arc of the load tree: index 0 leads to the parent, and the others to the children.
    fn advance_in_tree(&mut self, node: Node, layer: Layer, index: u32) -> Option<(Node, Hop)> {
        let Some(child) = index.checked_sub(1) else {
            let parent = self.tree.parent(node);
            let leads = parent.is_some()
                && self.layer[parent.index()] == layer
                && self.tree.cost_up(node) == 0;
            return leads.then(|| {
                self.tree.flow[node.index()] += 1;
                (parent, Hop::Up { child: node })
            });
        };
        let child = *self.tree.children(node).get(child as usize)?;
        if self.layer[child.index()] == layer && self.tree.cost_down(child) == 0 {
            self.tree.flow[child.index()] -= 1;
            return Some((child, Hop::Down));
        }
        None
    }

    /// Finds the next base that can replace this service by one in a layer, and changes it.
    fn advance_from_place(&mut self, place: Place, layer: Layer) -> Option<(Node, Hop)> {
        let mut cursor = self.cursor[place.index()];

        let mut is_checked = false;
        let next = loop {
            let Some(vacancy) = self.next_vacancy(place, &mut cursor, layer) else { break None };
            if let Some(next) = self.swap(vacancy, layer) {
                break Some(next);
            }
            // After the first failure, test once whether any of the remaining bases can succeed.
            if !std::mem::replace(&mut is_checked, true) && !self.may_lead_to(place, layer) {
                break None;
            }
            self.count_visit();
            cursor.index += 1;
        };

        self.cursor[place.index()] = cursor;
        next
    }

    /// Gives a base a service in a layer, in place of the one that leaves.
    fn swap(&mut self, vacancy: Vacancy, layer: Layer) -> Option<(Node, Hop)> {
        if !self.prepare_offers(vacancy, layer) {
            return None;
        }
        // A fixed start would give the bases of one service the same new partner.
        let start = self.random.below(1 << 16);
        let to = self.next_offer(vacancy, layer, start)?;
        let base = u32::try_from(vacancy.base).expect("at most 65,536 bases");
        self.replace(base, vacancy.leaving, to);
        Some((to.into(), Hop::Swap { base, from: vacancy.leaving }))
    }

    /// Replaces a service of a base, and records that the base has changed.
    fn replace(&mut self, base: u32, from: Place, to: Place) {
        let at = base as usize;
        // From now on, the lists of unchanged bases skip this base. Its services have to find it
        // among their changed bases.
        if let Some(by_service) = &mut self.by_service
            && !self.bases.is_changed(at)
        {
            for place in self.bases.movable(at) {
                by_service.add(place, base);
            }
        }
        self.bases.replace(at, from, to);
    }

    /// Raises the potentials of all unreached nodes.
    pub(crate) fn raise_by(&mut self, step: i64) {
        for (potential, layer) in self.tree.potential.iter_mut().zip(&self.layer) {
            if *layer == Layer::NONE {
                *potential += step;
            }
        }
    }

    /// The lowest reduced cost of an arc from a reached to an unreached node; `None` if there is no
    /// such arc. It is at least 1, since all tight arcs were followed. So the search ends when it
    /// finds a 1.
    pub(crate) fn lowest_raise(&mut self) -> Option<i64> {
        let mut step = i64::MAX;
        for index in 0..self.short.len() {
            if step > 1 {
                let base = self.short[index].0 as usize;
                self.lower_from_base(Vacancy { base, leaving: Place::NONE, price: 1 }, &mut step);
            }
        }
        for index in 0..self.queue.len() {
            if step > 1 {
                self.lower_from_node(self.queue[index], &mut step);
            }
        }
        (step != i64::MAX).then_some(step)
    }

    /// Lowers `step` to the cheapest arc from a node.
    fn lower_from_node(&mut self, node: Node, step: &mut i64) {
        let parent = self.tree.parent(node);
        if parent.is_some() && self.layer[parent.index()] == Layer::NONE {
            *step = self.tree.cost_up(node).min(*step);
        }
        for &child in self.tree.children(node) {
            if self.layer[child.index()] == Layer::NONE {
                *step = self.tree.cost_down(child).min(*step);
            }
        }
        let Some(place) = self.as_place(node) else { return };
        let here = self.potential(place);
        // A change of a base costs at least -1, so an arc to potential `p` has a reduced cost of at
        // least `here - 1 - p`. Only potentials above `low` can lower the step.
        let low = (here - 1).saturating_sub(*step);
        let Some(nearest) = self.candidates.highest_between(Layer::NONE, low, here + 1) else {
            return;
        };
        if self.is_cut_off(place, Layer::NONE, low..=here + 1) {
            return;
        }
        // No base of this service has a cheaper arc, so the loop can stop at this value.
        let least = (here - 1 - nearest).max(1);
        self.index_bases();
        let by_service = self.by_service.as_ref().expect("found above");
        for base in by_service.all_of(place, &self.bases) {
            if *step <= least {
                break;
            }
            if self.bases.holds(base as usize, place) {
                self.lower_from_base(self.vacancy(base, place), step);
            }
        }
    }

    /// Lowers `step` to the cheapest arc that fills a vacancy.
    fn lower_from_base(&mut self, vacancy: Vacancy, step: &mut i64) {
        let Vacancy { base, leaving, price } = vacancy;
        let may_move = self.may_move(base, leaving);
        if !may_move && self.bases.lost(base).all(|own| self.layer[own.index()] != Layer::NONE) {
            return;
        }
        self.bases.find_full_domains(base, leaving, self.caps, &mut self.full_domains);
        // Returning to an own service is no move, so it costs 1 less than a new service.
        let cost = |own: Place| price - 1 - self.potential(own);
        let is_new = |own: Place| self.layer[own.index()] == Layer::NONE;
        while let Some(own) =
            self.find_returnable(base, |own| is_new(own) && (1..*step).contains(&cost(own)))
        {
            *step = cost(own);
        }
        if !may_move {
            return;
        }
        // This loop also finds own services, but overestimates their cost by 1. The loop above had
        // their real cost.
        let mut below = price;
        while let Some(potential) =
            self.candidates.highest_between(Layer::NONE, price - *step, below)
        {
            if self.candidates.pick((Layer::NONE, potential), &self.full_domains, 0).is_some() {
                *step = price - potential;
            }
            below = potential;
        }
    }
}
