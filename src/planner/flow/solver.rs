//! The state of the solver, its main loop, and the arcs that lead through a base.
//!
//! An arc through a base replaces one of its services. For one base, all services that aren't its own
//! have the same cost. So a tight arc can only end at a service with one potential, the *price*, or at
//! an own service whose potential is lower by 1. No domain around the new service may be full after
//! the old one has left.

use std::cell::OnceCell;
use std::ops::RangeInclusive;

use super::bases::Bases;
use super::invariants::{debug_check_bases, debug_check_tree, debug_count_moves};
use super::load_tree::LoadTree;
use super::random::Random;
use super::sorted_services::{Layer, SortedServices};
use crate::planner::caps::{CappedDomain, Caps, Floors};
use crate::planner::room::FullDomains;
use crate::util::{Lists, Node, Place};

/// An unfinished flow. The [module](super) describes the algorithm.
#[derive(Debug)]
pub(crate) struct Solver<'a> {
    pub(crate) caps: &'a Caps,
    /// The even caps; `None` if they are those of the rules.
    pub(crate) even: Option<&'a Caps>,
    pub(crate) floors: &'a [Floors],
    pub(super) hosts: &'a [u16],
    pub(super) fair: Vec<RangeInclusive<i64>>,
    /// The caps that searches and paths keep at the moment.
    pub(crate) cap_kind: CapKind,
    pub(super) crowding: Crowding,
    pub(crate) random: Random,
    pub(crate) bases: Bases<'a>,
    pub(crate) tree: LoadTree,
    /// The bases that lack replicas, each with the number that it lacks.
    pub(crate) short: Vec<(u32, u16)>,
    /// Built by the first search that needs it. Many plans need none.
    pub(super) by_service: Option<BasesByService>,
    /// The former `by_service`, after bases have changed outside of a path. Most of it can be
    /// reused.
    pub(super) outdated: Option<BasesByService>,
    /// The layer of each node; none if no tight path leads to it.
    pub(super) layer: Vec<Layer>,
    /// The arcs that each node still has to try.
    pub(super) cursor: Vec<Cursor>,
    /// The nodes that the last search reached, in that order.
    pub(super) queue: Vec<Node>,
    pub(super) path: Path,
    /// The services that the current search can still reach.
    pub(super) candidates: SortedServices,
    /// The full domains of the base that was looked at last.
    pub(crate) full_domains: FullDomains,
    /// The [sealed](super::sealed) domains, as far as the current search knows them.
    pub(super) sealed: Vec<CappedDomain>,
    /// The number of bases that the current search has looked at.
    pub(super) visits: usize,
    /// The maximum number of services that a base may hold and did not hold before.
    pub(crate) max_moves_per_base: usize,
}

impl<'a> Solver<'a> {
    /// Creates a solver. The bases must keep as many own services as the rules allow. `short` has
    /// the bases that then lack replicas, each with the number that it lacks.
    pub(crate) fn new(
        caps: &'a Caps,
        TieBreakers { even, floors, hosts, fair, random }: TieBreakers<'a>,
        bases: Bases<'a>,
        tree: LoadTree,
        short: Vec<(u32, u16)>,
    ) -> Self {
        Self {
            caps,
            even,
            floors,
            hosts,
            fair,
            cap_kind: CapKind::Rules,
            crowding: Crowding::default(),
            random,
            bases,
            short,
            by_service: None,
            outdated: None,
            layer: vec![Layer::NONE; tree.nodes.len()],
            cursor: vec![Cursor::START; tree.nodes.len()],
            tree,
            queue: Vec::new(),
            path: Path::default(),
            candidates: SortedServices::default(),
            full_domains: FullDomains::default(),
            sealed: Vec::new(),
            visits: 0,
            max_moves_per_base: usize::MAX,
        }
    }

    /// Moves replicas until no source is left. Returns the bases, and the potentials of the nodes,
    /// which prove that no flow is cheaper. The replicas must fit under the limits of the nodes.
    pub(crate) fn run(self, mixing: Mixing) -> (Bases<'a>, Vec<i64>) {
        self.try_run(mixing).expect("a task has room for its replicas")
    }

    /// Like [`Solver::run`], but `None` if the limits of the nodes leave no room.
    pub(crate) fn try_run(mut self, mixing: Mixing) -> Option<(Bases<'a>, Vec<i64>)> {
        if mixing == Mixing::None {
            self.ignore_spread();
        }
        debug_check_tree(&self.tree, &self.short);
        let cap_kinds = [CapKind::Floors, CapKind::Even, CapKind::Rules];
        // At potential 0, only paths that need no move are tight.
        self.take_all_paths(&cap_kinds);
        let mut passes = 1;
        if self.has_source() {
            // No tight arc leads to an unreached node, and reduced costs are integers. So the raise
            // is at least 1.
            self.raise_by(1);
            debug_check_tree(&self.tree, &self.short);
            passes = self.move_directly(mixing);
            self.take_all_paths(&cap_kinds);
        }
        while self.has_source() {
            // Without limits, penalty arcs lead from every source to a deficit.
            let step = self.lowest_raise()?;
            debug_assert!(step > 0, "the search missed a tight arc");
            self.raise_by(step);
            debug_check_tree(&self.tree, &self.short);
            self.take_all_paths(&cap_kinds);
        }
        self.break_ties(mixing, passes);
        debug_check_tree(&self.tree, &self.short);
        debug_check_bases(&self.bases, &self.tree, self.caps);
        Some((self.bases, self.tree.potential))
    }

    /// Chooses among the flows of minimum cost. The direct moves took `passes` passes.
    fn break_ties(&mut self, mixing: Mixing, passes: usize) {
        let moves = debug_count_moves(&self.bases);
        self.uncrowd(mixing);
        if mixing == Mixing::Free && self.bases.is_any_changed {
            self.level_loads();
        }
        // Several passes give bases second moves on purpose, to mix the services.
        if passes == 1 {
            self.spread_second_moves();
        }
        self.separate_pairs();
        debug_assert!(!self.has_source(), "breaking ties left a source");
        debug_assert_eq!(moves, debug_count_moves(&self.bases), "a tie was not free");
    }

    /// Stops preferring the even caps and the floors. The number of moves doesn't depend on them.
    pub(crate) const fn ignore_spread(&mut self) {
        (self.even, self.floors) = (None, &[]);
    }

    /// Replaces the load tree. Bases may have changed since the last path.
    pub(crate) fn set_tree(&mut self, tree: LoadTree) {
        self.layer.resize(tree.nodes.len(), Layer::NONE);
        self.cursor.resize(tree.nodes.len(), Cursor::START);
        self.tree = tree;
        self.outdate_index();
    }

    /// Takes paths of tight arcs until none is left, under each kind of caps in turn. The last one
    /// has to be the rules. If sources are left, the layers show what they reach.
    pub(crate) fn take_all_paths(&mut self, cap_kinds: &[CapKind]) {
        for &cap_kind in cap_kinds {
            if !self.differs(cap_kind) {
                continue;
            }
            self.cap_kind = cap_kind;
            // A base that already exceeds these caps can block every path of the layers. The loop
            // would then never end without the test for 0 paths.
            while self.has_source()
                && self.find_layers()
                && self.take_paths(usize::MAX, |_| true) > 0
            {
                self.crowding.may_have_grown |= cap_kind > CapKind::Even;
            }
        }
    }

    /// Whether a kind of caps needs its own search: false if the next looser kind is the same.
    pub(crate) const fn differs(&self, cap_kind: CapKind) -> bool {
        match cap_kind {
            CapKind::Floors => !self.floors.is_empty(),
            CapKind::Even | CapKind::Former => self.even.is_some(),
            CapKind::Rules => true,
        }
    }

    pub(crate) fn has_source(&self) -> bool {
        !self.short.is_empty() || self.tree.excess.iter().any(|&excess| excess > 0)
    }

    /// The service of a node, if it is one.
    pub(super) fn as_place(&self, node: Node) -> Option<Place> {
        (node.index() < self.caps.places()).then(|| Place::new(node.index()))
    }

    pub(super) fn potential(&self, place: Place) -> i64 {
        self.tree.potential[place.index()]
    }

    /// Whether a base that loses the service `leaving` may get one that it did not hold before.
    pub(crate) fn may_move(&self, base: usize, leaving: Place) -> bool {
        // Replacing a new service only redirects a move, so it is allowed at the limit too.
        self.max_moves_per_base >= self.bases.width
            || self.bases.moves(base) < self.max_moves_per_base
            || leaving.is_some() && self.bases.cost(base, leaving) == 1
    }

    /// Builds or updates `by_service`, unless it is up to date.
    pub(super) fn index_bases(&mut self) {
        if self.by_service.is_none() {
            let updated = self.outdated.take().map(|old| old.updated(&self.bases));
            let new = || BasesByService::new(&self.bases, self.caps.places(), self.random.split());
            self.by_service = Some(updated.unwrap_or_else(new));
        }
    }

    /// Marks the bases by service as outdated. Call this if bases change outside of a path.
    pub(crate) fn outdate_index(&mut self) {
        if self.by_service.is_some() {
            self.outdated = self.by_service.take();
        }
    }

    /// Returns the next base in which a service of a layer might replace this one.
    /// [`Solver::prepare_offers`] decides whether one can. The cursor stays at the returned base.
    ///
    /// Unchanged bases come before changed ones, so that few bases move twice. They are skipped if
    /// the layer has no service left at their price.
    pub(super) fn next_vacancy(
        &mut self,
        place: Place,
        cursor: &mut Cursor,
        layer: Layer,
    ) -> Option<Vacancy> {
        let by_service =
            self.by_service.as_ref().expect("the search has found the bases by service");
        let price = self.tree.potential[place.index()] + 1;
        if cursor.stage == Stage::Tree {
            *cursor = Cursor { stage: Stage::Unchanged, index: 0 };
        }
        if cursor.stage == Stage::Unchanged {
            let has_service = self.candidates.has((layer, price));
            let bases = if has_service { by_service.unchanged(place, &self.bases) } else { &[] };
            while let Some(&base) = bases.get(cursor.index as usize) {
                let base = base as usize;
                if !self.bases.is_changed(base) && self.bases.holds(base, place) {
                    return Some(Vacancy { base, leaving: place, price });
                }
                cursor.index += 1;
            }
            *cursor = Cursor { stage: Stage::Changed, index: 0 };
        }
        let changed = &by_service.changed[place.index()];
        while let Some(&base) = changed.get(cursor.index as usize) {
            if self.bases.holds(base as usize, place) {
                return Some(self.vacancy(base, place));
            }
            cursor.index += 1;
        }
        None
    }

    /// The vacancy that a base has if it loses the service `leaving`.
    pub(super) fn vacancy(&self, base: u32, leaving: Place) -> Vacancy {
        let base = base as usize;
        // The new service costs a move. If `leaving` is new too, its move is saved.
        let price = self.potential(leaving) + 1 - self.bases.cost(base, leaving);
        Vacancy { base, leaving, price }
    }

    /// Prepares [`Solver::next_offer`]: finds the full domains of a base. Returns false without
    /// doing so if the layer has no service for this base.
    pub(super) fn prepare_offers(&mut self, vacancy: Vacancy, layer: Layer) -> bool {
        let Vacancy { base, leaving, price } = vacancy;
        let has_other = self.candidates.has((layer, price)) && self.may_move(base, leaving);
        if !has_other && self.find_lost(base, |own| self.is_at(own, layer, price - 1)).is_none() {
            return false;
        }
        self.find_full_domains(base, leaving, self.cap_kind);
        true
    }

    /// The next service of a layer that can fill a vacancy. `start` selects the first one to try.
    pub(super) fn next_offer(
        &mut self,
        vacancy: Vacancy,
        layer: Layer,
        start: usize,
    ) -> Option<Place> {
        let is_there = |own| self.is_at(own, layer, vacancy.price - 1);
        let own = self.find_returnable(vacancy.base, is_there);
        if own.is_some() || !self.may_move(vacancy.base, vacancy.leaving) {
            return own;
        }
        self.candidates.pick((layer, vacancy.price), &self.full_domains, start)
    }

    fn is_at(&self, place: Place, layer: Layer, potential: i64) -> bool {
        self.layer[place.index()] == layer && self.potential(place) == potential
    }

    /// The first own service that the base has lost and that passes a test.
    fn find_lost(&self, base: usize, is_wanted: impl Fn(Place) -> bool) -> Option<Place> {
        if !self.bases.is_changed(base) {
            return None;
        }
        self.bases.own(base).find(|&own| is_wanted(own) && !self.bases.holds(base, own))
    }

    /// Like [`Self::find_lost`], but skips services in `full_domains`, which must be those of
    /// `base`.
    pub(super) fn find_returnable(
        &self,
        base: usize,
        is_wanted: impl Fn(Place) -> bool,
    ) -> Option<Place> {
        self.find_lost(base, |own| is_wanted(own) && self.full_domains.allows(own))
    }
}

/// The preferences that break ties between equally good moves.
#[derive(Debug, Clone)]
pub(crate) struct TieBreakers<'a> {
    /// The even caps; `None` if they are those of the rules.
    pub(crate) even: Option<&'a Caps>,
    pub(crate) floors: &'a [Floors],
    /// The number of the host of each place. Empty if there are no floors.
    pub(crate) hosts: &'a [u16],
    /// The share of each place without its fixed replicas, rounded. Empty without a tolerance.
    pub(crate) fair: Vec<RangeInclusive<i64>>,
    pub(crate) random: Random,
}

/// The effort that a complete flow makes to spread and mix the bases.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mixing {
    /// A base may get more moves than necessary, to mix services or because it is crowded.
    Free,
    /// Bases get as few moves as possible.
    FewMovesPerBase,
    /// No effort. This is the fastest.
    None,
}

/// The caps that a change of a base has to keep. Each kind allows more than the one before.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum CapKind {
    /// The even caps, and the [`Floors`].
    Floors,
    Even,
    /// In each domain, the even cap or the number of replicas before the plan, whichever is larger.
    Former,
    Rules,
}

/// What the solver knows about crowded bases.
#[derive(Debug, Default)]
pub(super) struct Crowding {
    /// The number of crowded bases before the direct moves, if they were counted.
    pub(super) at_first: Option<usize>,
    /// The number of bases below a floor before the direct moves.
    pub(super) below_floors: usize,
    /// Whether a path may have crowded a base.
    pub(super) may_have_grown: bool,
}

/// A cell of a base that needs a new service.
#[derive(Debug, Clone, Copy)]
pub(super) struct Vacancy {
    pub(super) base: usize,
    /// The service that leaves; none if the base lacks a replica.
    pub(super) leaving: Place,
    /// The potential of a new service at the end of a tight arc.
    pub(super) price: i64,
}

/// An unfinished path: its nodes, and how it reached each one.
#[derive(Debug, Default)]
pub(crate) struct Path(pub(super) Vec<(Node, Hop)>);

impl Path {
    /// The changes of bases on the path.
    pub(crate) fn swaps(&self) -> impl Iterator<Item = Swap> {
        self.0.iter().filter_map(|&(node, hop)| match hop {
            Hop::Swap { base, from } => {
                Some(Swap { base: base as usize, from, to: Place::new(node.index()) })
            }
            Hop::Source | Hop::Up { .. } | Hop::Down => None,
        })
    }
}

/// A change of a base from one service to another.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Swap {
    pub(crate) base: usize,
    pub(crate) from: Place,
    pub(crate) to: Place,
}

/// How a path reached a node.
#[derive(Debug, Clone, Copy)]
pub(super) enum Hop {
    /// The path starts at the node.
    Source,
    /// A base takes this service in place of another, or as an additional one.
    Swap { base: u32, from: Place },
    /// The path goes from a child to its parent.
    Up { child: Node },
    /// The path goes from a parent to its child.
    Down,
}

/// The arcs that a node tries next. The stages follow in this order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Stage {
    Tree,
    Unchanged,
    Changed,
}

/// The next arc that a node tries.
#[derive(Debug, Clone, Copy)]
pub(super) struct Cursor {
    pub(super) stage: Stage,
    pub(super) index: u32,
}

impl Cursor {
    pub(super) const START: Self = Self { stage: Stage::Tree, index: 0 };
}

/// An index from each service to its bases.
#[derive(Debug)]
pub(super) struct BasesByService {
    /// The bases of each service, in a random order. They are found on demand, since the paths of a
    /// drain rarely need them.
    all: OnceCell<Lists<u32>>,
    random: Random,
    /// The changed bases of each service. Some may have left it since.
    pub(super) changed: Vec<Vec<u32>>,
}

impl BasesByService {
    /// Finds the bases by service. `services` is the number of services.
    pub(super) fn new(bases: &Bases<'_>, services: usize, random: Random) -> Self {
        Self { all: OnceCell::new(), random, changed: vec![Vec::new(); services] }.updated(bases)
    }

    /// Rebuilds the lists of changed bases. The lists of unchanged bases are still valid.
    pub(super) fn updated(mut self, bases: &Bases<'_>) -> Self {
        self.changed.iter_mut().for_each(Vec::clear);
        for (base, _) in bases.all_changed() {
            for place in bases.movable(base) {
                self.add(place, u32::try_from(base).expect("at most 65,536 bases"));
            }
        }
        self
    }

    /// Adds a changed base to the bases of a service.
    pub(super) fn add(&mut self, place: Place, base: u32) {
        self.changed[place.index()].push(base);
    }

    /// The unchanged bases that hold a service, and some changed ones.
    #[inline]
    pub(super) fn unchanged(&self, place: Place, bases: &Bases<'_>) -> &[u32] {
        let order = || self.random.clone().order(bases.changed.len());
        self.all.get_or_init(|| bases.by_service(self.changed.len(), order())).get(place.index())
    }

    /// All bases that may hold a service.
    pub(super) fn all_of(&self, place: Place, bases: &Bases<'_>) -> Vec<u32> {
        let unchanged =
            self.unchanged(place, bases).iter().filter(|&&it| !bases.is_changed(it as usize));
        unchanged.chain(&self.changed[place.index()]).copied().collect()
    }
}
