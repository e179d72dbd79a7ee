//! The state of the solver, and its main loop.

use super::bases::{Bases, Short};
use super::by_service::BasesByService;
use super::copies::Copies;
use super::invariants::{debug_check_bases, debug_check_tree, debug_count_moves};
use super::load_tree::LoadTree;
use super::path::Path;
use super::random::Random;
use super::sorted_services::{Layer, SortedServices};
use super::{BLOCKED, Cost};
use crate::planner::caps::{CappedDomain, Caps, EvenFloors};
use crate::planner::room::FullDomains;
use crate::util::{Node, Place};

/// The kinds of caps that paths usually try. The strictest come first, so a path crowds a base only
/// if no other path is left.
pub(super) const USUAL_CAP_KINDS: [CapKind; 3] = [CapKind::Floors, CapKind::Even, CapKind::Rules];

/// See [`Solver::patience`].
const PATIENCE: usize = 64;

/// An unfinished flow. The [module](super) describes the algorithm.
#[derive(Debug)]
pub(crate) struct Solver<'a> {
    pub(crate) caps: &'a Caps,
    /// The even caps; `None` if they are those of the rules.
    pub(crate) even: Option<&'a Caps>,
    pub(crate) floors: &'a [EvenFloors],
    /// See [`TieBreakers::hosts`].
    pub(super) hosts: &'a [u16],
    /// See [`TieBreakers::fair`].
    pub(super) fair: Vec<FairLoad>,
    /// See [`TieBreakers::has_urgent_copies`].
    pub(super) has_urgent_copies: bool,
    /// See [`TieBreakers::waiting`].
    pub(super) waiting: &'a [bool],
    /// Whether paths give waiting bases no further move at the moment.
    pub(crate) spares_waiting: bool,
    /// Whether few copies between sites are preferred. False if there is one site, or one service
    /// in each.
    pub(super) saves_traffic: bool,
    /// The caps that searches and paths keep at the moment.
    pub(crate) cap_kind: CapKind,
    pub(super) crowding: Crowding,
    pub(crate) random: Random,
    pub(crate) bases: Bases<'a>,
    pub(crate) tree: LoadTree,
    /// The bases that lack replicas.
    pub(crate) short: Vec<Short>,
    /// Built by the first search that needs it. Many plans need none.
    pub(super) by_service: Option<BasesByService>,
    /// The former `by_service`, after bases have changed outside of a path. Most of it can be
    /// reused.
    outdated_by_service: Option<BasesByService>,
    /// The layer of each node. [`Layer::NONE`] if no tight path leads to the node, or if the round
    /// has closed it.
    pub(super) layers: Vec<Layer>,
    /// The next arc that each node tries in this round.
    pub(super) cursors: Vec<Cursor>,
    /// The nodes that the last search reached, in that order.
    pub(super) queue: Vec<Node>,
    pub(super) path: Path,
    /// The services that the current search can still reach.
    pub(super) candidates: SortedServices,
    /// The full domains of the base that was looked at last.
    pub(crate) full_domains: FullDomains,
    /// The copies between sites of the base that was looked at last.
    pub(super) copies: Copies,
    /// The domains in which every base has reached the cap. Empty until a search is long.
    pub(super) sealed: Vec<CappedDomain>,
    /// The hash table of the vacancies that lead nowhere. Empty without any.
    pub(super) dead_ends: Vec<u16>,
    /// No tight arc has a higher [surcharge](super::prices), or saves more.
    pub(super) max_surcharge: isize,
    /// A search leaves a service after so many of its bases in a row have reached nothing.
    pub(super) patience: usize,
    /// The number of bases that the current search has looked at.
    pub(super) visits: usize,
    /// The maximum number of services that a base may hold and did not hold before.
    pub(crate) max_moves_per_base: usize,
}

impl<'a> Solver<'a> {
    /// Creates a solver. The bases must keep as many own services as they can without a price. `short` has
    /// the bases that then lack replicas, each with the number that it lacks.
    pub(crate) fn new(
        caps: &'a Caps,
        ties: TieBreakers<'a>,
        bases: Bases<'a>,
        tree: LoadTree,
        short: Vec<Short>,
    ) -> Self {
        Self {
            caps,
            even: ties.even,
            floors: ties.floors,
            hosts: ties.hosts,
            fair: ties.fair,
            has_urgent_copies: ties.has_urgent_copies,
            waiting: ties.waiting,
            spares_waiting: false,
            saves_traffic: (2..caps.places()).contains(&caps.sites.all().count()),
            cap_kind: CapKind::Rules,
            crowding: Crowding::default(),
            random: ties.random,
            bases,
            short,
            by_service: None,
            outdated_by_service: None,
            layers: vec![Layer::NONE; tree.nodes.len()],
            cursors: vec![Cursor::START; tree.nodes.len()],
            tree,
            queue: Vec::new(),
            path: Path::default(),
            candidates: SortedServices::default(),
            full_domains: FullDomains::default(),
            copies: Copies::default(),
            sealed: Vec::new(),
            dead_ends: Vec::new(),
            max_surcharge: 0,
            patience: usize::MAX,
            visits: 0,
            max_moves_per_base: usize::MAX,
        }
    }

    /// Moves replicas until no source is left. Returns the bases, and the potentials of the nodes,
    /// which prove that no flow is cheaper. The replicas must fit under the limits of the nodes.
    pub(crate) fn run(mut self, mixing: Mixing) -> (Bases<'a>, Vec<Cost>) {
        debug_check_tree(&self.tree, &self.short);
        let has_broken_bases = self.bases.is_any_changed;
        if self.has_urgent_copies {
            self.place_urgent_copies();
        }

        // At potential 0, only paths that need no move are tight.
        // No tight arc then leads to an unreached node, and reduced costs are integers. So the raise is at least 1.
        let raise = self.take_tight_paths().unwrap_or(1);

        let mut passes = 1;
        if self.has_source() {
            self.raise_by(raise);
            if raise == 1 {
                passes = self.move_directly(mixing);
                // Large repairs leave many paths, which would undo the local copies of the direct moves.
                if has_broken_bases && self.saves_traffic {
                    self.take_runnable_paths(&[CapKind::Local]);
                }
            }
            self.take_shortest_paths();
        }
        // Without limits, penalty arcs lead from every source to a deficit.
        assert!(!self.has_source(), "a task has room for its replicas");

        self.break_ties(mixing, passes);
        debug_check_tree(&self.tree, &self.short);
        debug_check_bases(&self.bases, &self.tree, self.caps);
        (self.bases, self.tree.potential)
    }

    /// Takes replicas from the sources to the deficits, as far as paths exist. Returns what is left.
    pub(crate) fn fill_rooms(&mut self) -> Option<Overflow> {
        self.ignore_spread();
        self.take_shortest_paths();
        let lacking = self.short.iter().map(|short| i64::from(short.lacking));
        let replicas = lacking.chain(self.tree.excess.iter().map(|&excess| excess.max(0))).sum();
        let full = self.queue.iter().filter_map(|&node| self.as_place(node)).collect();
        (replicas > 0).then_some(Overflow { replicas, full })
    }

    /// Gives some more short bases as many replicas as the deficits allow. Returns those that stay short. The
    /// paths may change the services of other bases, but not their number. No node may have an excess.
    pub(crate) fn fill_turn(&mut self, short: Vec<Short>) -> Vec<Short> {
        // The new sources have the potential 0, and no arc from them may have a negative reduced cost.
        let highest = self.tree.potential.iter().copied().max().unwrap_or(0);
        self.tree.potential.iter_mut().for_each(|potential| *potential -= highest);
        self.short = short;
        self.fill_rooms();
        std::mem::take(&mut self.short)
    }

    /// Takes tight paths and raises potentials, until no source is left or none reaches a deficit.
    fn take_shortest_paths(&mut self) {
        loop {
            let known_raise = self.take_tight_paths();
            if !self.has_source() {
                return;
            }
            let raise = known_raise.unwrap_or_else(|| self.lowest_raise(1));
            debug_assert!(raise > 0, "the search missed a tight arc");
            if raise == BLOCKED {
                return;
            }
            self.raise_by(raise);
        }
    }

    /// Takes paths of tight arcs until none is left. Returns the next raise if it has been computed.
    ///
    /// With prices, a search that finds no path looks at most replicas. So the first searches give up early, and
    /// a raise above 0 shows that no further one is needed.
    fn take_tight_paths(&mut self) -> Option<Cost> {
        let attempts = if self.caps.prices.is_empty() { &[][..] } else { &[PATIENCE, usize::MAX] };
        for &patience in attempts {
            (self.patience, self.spares_waiting) = (patience, self.sparing_turns()[0]);
            let has_failed = self.take_rounds(self.strictest_cap_kind());
            (self.patience, self.spares_waiting) = (usize::MAX, false);
            self.sealed.clear();
            if has_failed && let raise @ 1.. = self.lowest_raise(0) {
                return Some(raise);
            }
        }
        self.take_all_paths(&USUAL_CAP_KINDS);
        None
    }

    /// Chooses among the flows of minimum cost. The direct moves took `passes` passes.
    fn break_ties(&mut self, mixing: Mixing, passes: usize) {
        let moves = debug_count_moves(&self.bases);

        self.uncrowd(mixing);
        self.spare_waiting_bases();
        if mixing == Mixing::Free && self.bases.is_any_changed {
            self.level_loads();
        }
        // Several passes give bases second moves on purpose, to mix the services.
        if passes == 1 {
            self.spread_second_moves();
        }
        if mixing == Mixing::Free && self.bases.is_any_changed {
            self.save_traffic();
        }
        self.separate_pairs();

        debug_assert!(!self.has_source(), "breaking ties left a source");
        debug_assert_eq!(moves, debug_count_moves(&self.bases), "a tie was not free");
    }

    /// Stops preferring the even caps, the floors, bases that don't wait, and copies within sites.
    /// The number of moves doesn't depend on them.
    pub(crate) const fn ignore_spread(&mut self) {
        self.even = None;
        self.floors = &[];
        self.waiting = &[];
        self.saves_traffic = false;
    }

    /// Replaces the load tree. Bases may have changed since the last path.
    pub(crate) fn set_tree(&mut self, tree: LoadTree) {
        self.layers.resize(tree.nodes.len(), Layer::NONE);
        self.cursors.resize(tree.nodes.len(), Cursor::START);
        self.tree = tree;
        self.outdate_index();
    }

    /// Takes paths of tight arcs until none is left, under each kind of caps in turn. The last one
    /// has to be the rules. If sources are left, the layers show what they reach.
    pub(crate) fn take_all_paths(&mut self, cap_kinds: &[CapKind]) {
        self.take_paths_in_turns(cap_kinds, self.sparing_turns());
    }

    /// The same without further moves of waiting bases.
    pub(super) fn take_runnable_paths(&mut self, cap_kinds: &[CapKind]) {
        self.take_paths_in_turns(cap_kinds, &self.sparing_turns()[..1]);
    }

    fn take_paths_in_turns(&mut self, cap_kinds: &[CapKind], sparing_turns: &[bool]) {
        for &cap_kind in cap_kinds {
            if !self.differs(cap_kind) {
                continue;
            }
            for &spares_waiting in sparing_turns {
                self.spares_waiting = spares_waiting;
                self.take_rounds(cap_kind);
            }
        }
        self.spares_waiting = false;
    }

    /// Takes rounds of paths that keep one kind of caps, until a round has no path. Returns whether the last search
    /// reached no deficit.
    fn take_rounds(&mut self, cap_kind: CapKind) -> bool {
        self.cap_kind = cap_kind;
        while self.has_source() {
            if !self.find_layers() {
                return true;
            }
            // A base that already exceeds these caps can block every path of the layers. The next
            // search would find the same layers, and the loop would never end.
            if self.take_paths() == 0 {
                break;
            }
            if cap_kind > CapKind::Even {
                self.crowding.may_have_grown = true;
            }
        }
        false
    }

    /// Whether a kind of caps needs its own search: false if the next looser kind is the same.
    pub(crate) const fn differs(&self, cap_kind: CapKind) -> bool {
        match cap_kind {
            CapKind::Local => self.saves_traffic,
            CapKind::Floors => !self.floors.is_empty(),
            CapKind::Even | CapKind::Former => self.even.is_some(),
            CapKind::Rules => true,
        }
    }

    /// Whether a base lacks a replica, or a node has excess.
    pub(crate) fn has_source(&self) -> bool {
        !self.short.is_empty() || self.tree.excess.iter().any(|&excess| excess > 0)
    }

    /// The service of a node, if it is one.
    pub(super) fn as_place(&self, node: Node) -> Option<Place> {
        (node.index() < self.caps.places()).then(|| Place::new(node.index()))
    }

    pub(super) fn potential(&self, place: Place) -> Cost {
        self.tree.potential[place.index()]
    }

    /// Whether a base that loses the service `leaving` may get one that it did not hold before.
    #[inline]
    pub(crate) fn may_move(&self, base: usize, leaving: Place) -> bool {
        let is_restricted = self.max_moves_per_base < self.bases.width || self.spares_waiting;
        !is_restricted || self.may_move_despite_restrictions(base, leaving)
    }

    fn may_move_despite_restrictions(&self, base: usize, leaving: Place) -> bool {
        let has_limit = self.max_moves_per_base < self.bases.width;
        let is_at_limit = has_limit && self.bases.moves(base) >= self.max_moves_per_base;
        let is_spared = self.spares_waiting && leaving.is_some() && self.is_waiting(base);
        if !is_at_limit && !is_spared {
            return true;
        }
        // Replacing a new service only redirects a move, so it is allowed even then.
        leaving.is_some() && self.bases.cost(base, leaving) == 1
    }

    /// Builds or updates `by_service`, unless it is up to date.
    pub(super) fn index_bases(&mut self) {
        if self.by_service.is_some() {
            return;
        }
        let by_service = match self.outdated_by_service.take() {
            Some(outdated) => outdated.updated(&self.bases),
            None => BasesByService::new(&self.bases, self.caps.places(), self.random.split()),
        };
        self.by_service = Some(by_service);
    }

    /// Marks the bases by service as outdated. Call this if bases change outside of a path.
    pub(crate) fn outdate_index(&mut self) {
        if let Some(by_service) = self.by_service.take() {
            self.outdated_by_service = Some(by_service);
        }
    }
}

/// The replicas that find no room.
#[derive(Debug)]
pub(crate) struct Overflow {
    pub(crate) replicas: i64,
    /// The services that paths from these replicas reach. None of them has room.
    pub(crate) full: Vec<Place>,
}

/// The preferences that break ties between equally good moves.
#[derive(Debug, Clone)]
pub(crate) struct TieBreakers<'a> {
    /// The even caps; `None` if they are those of the rules.
    pub(crate) even: Option<&'a Caps>,
    pub(crate) floors: &'a [EvenFloors],
    /// The number of the host of each place. Empty if there are no floors.
    pub(crate) hosts: &'a [u16],
    /// By place. Empty if the bands leave no loads to level.
    pub(crate) fair: Vec<FairLoad>,
    /// Whether the plan has [urgent](super::urgent) copies, and may have other moves.
    pub(crate) has_urgent_copies: bool,
    /// Whether each base is [waiting](super::waiting). Empty if none is.
    pub(crate) waiting: &'a [bool],
    pub(crate) random: Random,
}

/// What an even load is for a service.
#[derive(Debug, Clone, Copy)]
pub(crate) struct FairLoad {
    /// The floor plus the ceiling of its share.
    pub(crate) twice_share: i64,
    pub(crate) weight: i64,
    /// The number of its fixed replicas.
    pub(crate) fixed: i64,
}

/// The effort that a complete flow makes to spread and mix the bases.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mixing {
    /// A base may get more moves than necessary, to mix services or because it is crowded.
    Free,
    /// Bases get as few moves as possible.
    FewMovesPerBase,
}

/// The caps that a change of a base has to keep. Each kind allows more than the one before.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum CapKind {
    /// Like `Floors`, and no change adds a copy between sites.
    Local,
    /// The even caps, and the [`EvenFloors`].
    Floors,
    /// The even caps.
    Even,
    /// In each domain, the even cap or the number of replicas before the plan, whichever is larger.
    Former,
    /// Only the caps of the rules.
    Rules,
}

/// What the solver knows about crowded bases.
#[derive(Debug, Default)]
pub(super) struct Crowding {
    /// The number of crowded bases before the direct moves, if they were counted.
    pub(super) crowded_at_first: Option<usize>,
    /// The number of bases below a floor before the direct moves.
    pub(super) below_floors_at_first: usize,
    /// Whether a path may have crowded a base.
    pub(super) may_have_grown: bool,
}

/// The next arc that a node tries.
#[derive(Debug, Clone, Copy)]
pub(super) struct Cursor {
    pub(super) stage: Stage,
    /// The index of the arc within its stage.
    pub(super) index: u32,
}

impl Cursor {
    pub(super) const START: Self = Self { stage: Stage::Tree, index: 0 };
}

/// The kinds of arcs from a node, in the order in which the node tries them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Stage {
    /// The arcs of the load tree: index 0 leads to the parent, and the others to the children.
    Tree,
    /// The arcs through the unchanged bases of a service.
    Unchanged,
    /// The arcs through the changed bases of a service.
    Changed,
}
