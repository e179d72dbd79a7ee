//! The input of a review, as an embedder has it: a list of services, a dump, rules and a wish.

use std::fmt;

use meta0::files::{RulesFile, Setup};
use meta0::review::{Refusal, Review, Wish};
use meta0::{DeadBases, PrefixMapping, Topology};

use crate::notation;

/// The answer of the library to a scene.
pub(super) type Outcome = Result<Review, Box<Refusal>>;

/// The operation of a wish.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Operation {
    Rebalance,
    Decommission,
    Replace,
    Bootstrap,
    Check,
}

impl Operation {
    pub(super) const ALL: [Self; 5] =
        [Self::Rebalance, Self::Decommission, Self::Replace, Self::Bootstrap, Self::Check];
}

/// The whole input of a review.
#[derive(Clone)]
pub(super) struct Scene {
    pub(super) seed: u64,
    pub(super) topology: Topology,
    pub(super) mapping: PrefixMapping,
    pub(super) rules: RulesFile,
    pub(super) max_moves: Option<usize>,
    pub(super) max_moves_per_base: Option<usize>,
    pub(super) recreates_dead_bases: bool,
    pub(super) operation: Operation,
    pub(super) wish: Wish,
}

impl Scene {
    /// The JSON of the list of services.
    pub(super) fn services(&self) -> String {
        serde_json::to_string(self.topology.services()).unwrap()
    }

    /// Reads the scene as the library reads files, and sets the options that files don't have.
    pub(super) fn setup(&self) -> Setup {
        // A dump without bases is no valid input, so a bootstrap gets its mapping afterwards.
        let placeholder = notation::filled(self.mapping.digits().get(), &["s0"], "");
        let is_empty = self.mapping.names().next().is_none();
        let dump = notation::short_json(if is_empty { &placeholder } else { &self.mapping });
        let mut setup = self.rules.apply(&self.services(), &dump).unwrap();
        if is_empty {
            setup.mapping = self.mapping.clone();
        }

        if let Some(limit) = self.max_moves {
            setup.options = setup.options.max_moves(limit);
        }
        if let Some(limit) = self.max_moves_per_base {
            setup.options = setup.options.max_moves_per_base(limit);
        }
        if self.recreates_dead_bases {
            setup.options = setup.options.dead(DeadBases::Recreate);
        }
        setup
    }

    pub(super) fn review(&self) -> Outcome {
        if self.operation == Operation::Bootstrap {
            return self.rules.bootstrap(&self.services());
        }
        self.setup().review(&self.wish)
    }
}

impl fmt::Display for Scene {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "seed: {}", self.seed)?;
        writeln!(f, "topology: {}", notation::show_topology(&self.topology))?;
        writeln!(f, "mapping: {}", notation::show(&self.mapping))?;
        writeln!(f, "rules: {}", serde_json::to_string(&self.rules).unwrap())?;
        writeln!(f, "limits: {:?}, per base {:?}", self.max_moves, self.max_moves_per_base)?;
        writeln!(f, "recreates dead bases: {}", self.recreates_dead_bases)?;
        writeln!(f, "wish: {:?}", self.wish)
    }
}
